//! A circle is a set of files that all import each other, directly or through others. A large one hides a lower layer.

use std::collections::{BTreeMap, BTreeSet};

use crate::common::{read, root, rust_files_below};

/// A module by its path below `src/`.
type Module = Vec<String>;
type Imports = BTreeMap<Module, BTreeSet<Module>>;

const CIRCLE_MAX: usize = 4;

/// The larger circles among the entries of a folder: the folder, one entry, the size, and why the circle stays.
const KNOWN: &[(&str, &str, usize, &str)] = &[
    ("cli", "out", 8, "a signal ends child processes and suites, which in turn ask whether one has come"),
    (
        "core/cluster",
        "environment",
        18,
        "the methods of the environment are spread over files, one for each kind of event",
    ),
    ("core/measure", "measured", 9, "the methods of the measurements are spread over files, by family of metrics"),
    ("core/node", "context", 12, "the state machines of a node share one context, and one enum has all their messages"),
    ("results", "reader", 6, "the reader upgrades old results with the code that writes today's"),
    ("scenario", "spec", 6, "methods of a scenario resolve its names, levels and store"),
];

/// The roots of the crates below `src/`, beside the main one.
const CRATES: [&str; 3] = ["core", "data", "plot"];

/// The paths that a tree of `use` names: `a::{b, c::d}` names `a::b` and `a::c::d`.
fn paths_in(tree: &str) -> Vec<Module> {
    let (mut open, mut path, mut all) = (vec![Module::new()], Module::new(), Vec::new());
    for token in tree.replace("::", " ").replace('{', " { ").replace('}', " } ").replace(',', " , ").split_whitespace()
    {
        match token {
            "{" => open.push(path.clone()),
            "," | "}" => {
                all.extend((path.len() > open.last().unwrap().len()).then(|| path.clone()));
                open.truncate(open.len() - usize::from(token == "}"));
                path.clone_from(open.last().unwrap());
            }
            step => path.push(step.into()),
        }
    }
    all.extend((!path.is_empty()).then_some(path));
    all
}

/// The paths in a file's imports and expressions, without its tests and the paths that it keeps for released versions.
fn paths_of(text: &str) -> Vec<Module> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap().replace("#[doc(hidden)]\npub use ", "// ");
    let (mut paths, mut rest) = (Vec::new(), String::new());
    let mut lines = code.lines().map(|line| line.split("//").next().unwrap().trim());
    while let Some(line) = lines.next() {
        match line.split_once("use ").filter(|(before, _)| ["", "pub ", "pub(crate) ", "pub(super) "].contains(before))
        {
            Some((_, tree)) => {
                let mut tree = tree.to_string();
                while !tree.contains(';') {
                    tree += lines.next().unwrap();
                }
                paths.extend(paths_in(tree.split(';').next().unwrap()));
            }
            None => rest += &format!(" {}", line.replace("pub(in crate", "")),
        }
    }
    let words = rest.split(|c: char| !c.is_alphanumeric() && !"_:".contains(c));
    paths.extend(words.filter(|word| word.starts_with("crate::") || word.starts_with("super::")).flat_map(paths_in));
    paths
}

/// The imports of the modules whose path starts with `prefix`.
fn imports(prefix: &[String]) -> Imports {
    let mut texts = BTreeMap::new();
    for file in rust_files_below("src") {
        let path = file.strip_prefix(root().join("src")).unwrap().with_extension("");
        let mut module = Module::from_iter(path.iter().map(|step| step.display().to_string()));
        module.retain(|step| !["mod", "lib"].contains(&step.as_str()));
        // The adapter lies above all else, and `layers` says who may reach it.
        if !module.iter().any(|step| ["tests", "released"].contains(&step.as_str())) {
            texts.insert(module, read(&file));
        }
    }
    let resolve = |own: &Module, path: Module| {
        let ups = path.iter().take_while(|step| *step == "super").count();
        let mut target = match path[0].as_str() {
            "crate" => Module::from_iter(
                own.first().filter(|it| CRATES.contains(&it.as_str())).into_iter().chain(&path[1..]).cloned(),
            ),
            _ => [&own[..own.len() - ups], &path[ups..]].concat(),
        };
        while !texts.contains_key(&target) {
            target.pop();
        }
        target
    };
    let of = |(own, text): (&Module, &String)| {
        (own.clone(), paths_of(text).into_iter().map(|path| resolve(own, path)).filter(|it| it != own).collect())
    };
    texts.iter().filter(|(module, _)| module.starts_with(prefix)).map(of).collect()
}

/// The circles of more than [`CIRCLE_MAX`] modules.
fn large_circles(mut reaches: Imports) -> BTreeSet<Vec<Module>> {
    let modules: Vec<_> = reaches.keys().cloned().collect();
    for through in &modules {
        let beyond = reaches[through].clone();
        reaches.values_mut().filter(|own| own.contains(through)).for_each(|own| own.extend(beyond.clone()));
    }
    let circle = |one: &Module| {
        modules
            .iter()
            .filter(|other| reaches[one].contains(*other) && reaches[*other].contains(one))
            .cloned()
            .collect::<Vec<_>>()
    };
    modules.iter().map(circle).filter(|circle| circle.len() > CIRCLE_MAX).collect()
}

#[test]
fn the_large_circles_of_every_folder_are_the_known_ones() {
    let imports = imports(&[]);
    let folders = BTreeSet::from_iter(imports.keys().filter_map(|module| Some(module.split_last()?.1)));
    let (mut unknown, mut met) = (Vec::new(), 0);
    for folder in folders {
        let entry = |module: &Module| Some(vec![module.strip_prefix(folder)?.first()?.clone()]);
        let mut among = Imports::new();
        for (own, others) in imports.iter().filter_map(|(own, others)| Some((entry(own)?, others))) {
            among.entry(own).or_default().extend(others.iter().filter_map(entry));
        }
        for circle in large_circles(among).into_iter().map(|circle| circle.concat()) {
            let is_it = |(name, one, size, _): &(&str, &str, usize, &str)| {
                *name == folder.join("/") && circle.contains(&one.to_string()) && circle.len() == *size
            };
            if KNOWN.iter().any(is_it) { met += 1 } else { unknown.push((folder.join("/"), circle)) }
        }
    }
    assert!(unknown.is_empty(), "these import each other; move an item down: {unknown:?}");
    assert_eq!(met, KNOWN.len(), "a known circle is gone: remove it from the list");
}

#[test]
fn the_campaign_has_floors_and_no_circle_of_more_than_four_files() {
    let imports = imports(&["campaign".into()]);
    // The table of the folder's documentation lists the floors from the top down.
    let page = read("src/campaign/mod.rs");
    let floors: Vec<_> = page.lines().filter_map(|line| line.strip_prefix("//! | ")?.split('|').next()).collect();
    let floor = |name: &str| floors.iter().position(|row| row.contains(&format!("`{name}`"))).expect(name);
    for (own, others) in imports.iter().filter(|(own, _)| own.len() > 1) {
        for other in others.iter().filter(|other| other.starts_with(&own[..1]) && !other.starts_with(&own[..2])) {
            assert!(other.get(1).is_some_and(|name| floor(name) > floor(&own[1])), "{own:?} imports {other:?}");
        }
    }
    assert_eq!(large_circles(imports), BTreeSet::new());
}

#[test]
fn the_released_shapes_that_the_campaign_holds_do_not_lead_back_to_it() {
    let of_released = |path: &Module| path.starts_with(&["crate".into(), "released".into()]);
    let held: Vec<_> =
        rust_files_below("src/campaign").iter().flat_map(|file| paths_of(&read(file))).filter(of_released).collect();
    assert!(!held.is_empty() && held.iter().all(|path| path[2] == "shapes"), "{held:?}");
    for path in paths_of(&read("src/released/shapes.rs")) {
        assert!(path[0] == "std" || ["check", "measure"].contains(&path[1].as_str()), "{path:?}");
    }
}

#[test]
fn the_scanner_reads_nested_imports_and_paths_in_expressions() {
    let text = "//! crate::a\nuse crate::b::{c, d::{e, f}};\nfn g() { super::h::i(); }";
    let paths: Vec<_> = paths_of(text).iter().map(|path| path.join(" ")).collect();
    assert_eq!(paths, ["crate b c", "crate b d e", "crate b d f", "super h i"]);
}
