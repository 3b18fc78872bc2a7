//! Limits the size of import cycles: sets of files that all import each other, directly or transitively. A large cycle
//! hides a lower layer that should be extracted.

use std::collections::{BTreeMap, BTreeSet};

use crate::common::{read, source_files};

/// A module's path, starting with its crate unless that is the root crate.
type Module = Vec<String>;
type Imports = BTreeMap<Module, BTreeSet<Module>>;

const MAX_CYCLE_SIZE: usize = 4;

/// Accepted large cycles among a folder's entries: the folder, one member, the size and the reason.
const KNOWN_CYCLES: &[(&str, &str, usize, &str)] = &[
    ("cli", "output", 8, "a signal ends child processes and suites, which in turn ask whether one has come"),
    (
        "core/cluster",
        "environment",
        18,
        "the methods of the environment are spread over files, one for each kind of event",
    ),
    ("core/measure", "run_metrics", 9, "the methods of the measurements are spread over files, by family of metrics"),
    ("core/node", "context", 12, "the state machines of a node share one context, and one enum has all their messages"),
    ("results", "reader", 6, "the reader upgrades old results with the code that writes today's"),
    ("scenario", "spec", 5, "methods of a scenario resolve its names, levels and store"),
    ("view", "compare", 5, "a comparison has methods that print it, and the printers take a comparison"),
    ("view/figures", "settings", 5, "the settings of a sweep choose their own labels and styles"),
];

/// The inner crates.
const CRATES: [&str; 10] =
    ["campaign", "core", "data", "import", "plot", "results", "scenario", "search", "trace", "view"];

/// Expands a `use` tree into paths: `a::{b, c::d}` yields `a::b` and `a::c::d`.
fn expand_use_tree(tree: &str) -> Vec<Module> {
    let (mut open, mut path, mut paths) = (vec![Module::new()], Module::new(), Vec::new());
    for token in tree.replace("::", " ").replace('{', " { ").replace('}', " } ").replace(',', " , ").split_whitespace()
    {
        match token {
            "{" => open.push(path.clone()),
            "," | "}" => {
                paths.extend((path.len() > open.last().unwrap().len()).then(|| path.clone()));
                open.truncate(open.len() - usize::from(token == "}"));
                path.clone_from(open.last().unwrap());
            }
            segment => path.push(segment.into()),
        }
    }
    paths.extend((!path.is_empty()).then_some(path));
    paths
}

/// Returns the paths in a file's imports and expressions, excluding its tests.
fn referenced_paths(text: &str) -> Vec<Module> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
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
                paths.extend(expand_use_tree(tree.split(';').next().unwrap()));
            }
            None => rest += &format!(" {}", line.replace("pub(in crate", "")),
        }
    }
    let words = rest.split(|c: char| !c.is_alphanumeric() && !"_:".contains(c));
    paths.extend(
        words.filter(|word| word.starts_with("crate::") || word.starts_with("super::")).flat_map(expand_use_tree),
    );
    paths
}

fn is_crate_root(module: &Module) -> bool {
    matches!(&module[..], [name] if CRATES.contains(&name.as_str()))
}

/// Returns the imports of the modules whose path starts with `prefix`.
fn import_graph(prefix: &[String]) -> Imports {
    let mut texts = BTreeMap::new();
    for (path, file) in source_files() {
        let mut module = Module::from_iter(path.trim_end_matches(".rs").split('/').map(String::from));
        module.retain(|segment| !["mod", "lib"].contains(&segment.as_str()));
        if !module.iter().any(|segment| segment == "tests") {
            texts.insert(module, read(&file));
        }
    }
    let resolve = |importer: &Module, path: Module| {
        let ups = path.iter().take_while(|segment| *segment == "super").count();
        let mut target = match path[0].as_str() {
            "crate" => Module::from_iter(
                importer.first().filter(|name| CRATES.contains(&name.as_str())).into_iter().chain(&path[1..]).cloned(),
            ),
            _ => [&importer[..importer.len() - ups], &path[ups..]].concat(),
        };
        while !texts.contains_key(&target) {
            target.pop();
        }
        target
    };
    // Other crates are imported by aliases in a crate's root, so a path into one resolves to that root.
    let resolve_imports = |(importer, text): (&Module, &String)| {
        (
            importer.clone(),
            referenced_paths(text)
                .into_iter()
                .map(|path| resolve(importer, path))
                .filter(|target| target != importer && !is_crate_root(target))
                .collect(),
        )
    };
    texts.iter().filter(|(module, _)| module.starts_with(prefix)).map(resolve_imports).collect()
}

/// Returns the cycles of more than [`MAX_CYCLE_SIZE`] modules.
fn large_cycles(mut reaches: Imports) -> BTreeSet<Vec<Module>> {
    let modules: Vec<_> = reaches.keys().cloned().collect();
    for through in &modules {
        let beyond = reaches[through].clone();
        reaches
            .values_mut()
            .filter(|reachable| reachable.contains(through))
            .for_each(|reachable| reachable.extend(beyond.clone()));
    }
    let cycle = |module: &Module| {
        modules
            .iter()
            .filter(|other| reaches[module].contains(*other) && reaches[*other].contains(module))
            .cloned()
            .collect::<Vec<_>>()
    };
    modules.iter().map(cycle).filter(|cycle| cycle.len() > MAX_CYCLE_SIZE).collect()
}

#[test]
fn large_import_cycles_match_known_list() {
    let imports = import_graph(&[]);
    let folders = BTreeSet::from_iter(imports.keys().filter_map(|module| Some(module.split_last()?.1)));
    let (mut unknown, mut known_count) = (Vec::new(), 0);
    for folder in folders {
        let entry = |module: &Module| Some(vec![module.strip_prefix(folder)?.first()?.clone()]);
        let mut graph = Imports::new();
        for (importer, others) in imports.iter().filter_map(|(importer, others)| Some((entry(importer)?, others))) {
            graph.entry(importer).or_default().extend(others.iter().filter_map(entry));
        }
        for cycle in large_cycles(graph).into_iter().map(|cycle| cycle.concat()) {
            let is_known = |(name, member, size, _): &(&str, &str, usize, &str)| {
                *name == folder.join("/") && cycle.contains(&member.to_string()) && cycle.len() == *size
            };
            if KNOWN_CYCLES.iter().any(is_known) { known_count += 1 } else { unknown.push((folder.join("/"), cycle)) }
        }
    }
    assert!(unknown.is_empty(), "these import each other; move an item down: {unknown:?}");
    assert_eq!(known_count, KNOWN_CYCLES.len(), "a known cycle is gone: remove it from the list");
}

#[test]
fn campaign_is_layered_and_has_no_large_cycles() {
    let imports = import_graph(&["campaign".into()]);
    // The table in the module's documentation lists its layers from the top down.
    let page = read("crates/campaign/src/lib.rs");
    let layers: Vec<_> = page.lines().filter_map(|line| line.strip_prefix("//! | ")?.split('|').next()).collect();
    let layer = |name: &str| layers.iter().position(|row| row.contains(&format!("`{name}`"))).expect(name);
    for (importer, others) in imports.iter().filter(|(importer, _)| importer.len() > 1) {
        for other in
            others.iter().filter(|other| other.starts_with(&importer[..1]) && !other.starts_with(&importer[..2]))
        {
            assert!(
                other.get(1).is_some_and(|name| layer(name) > layer(&importer[1])),
                "{importer:?} imports {other:?}"
            );
        }
    }
    assert_eq!(large_cycles(imports), BTreeSet::new());
}

#[test]
fn scanner_finds_nested_imports_and_expression_paths() {
    let text = "//! crate::a\nuse crate::b::{c, d::{e, f}};\nfn g() { super::h::i(); }";
    let paths: Vec<_> = referenced_paths(text).iter().map(|path| path.join(" ")).collect();
    assert_eq!(paths, ["crate b c", "crate b d e", "crate b d f", "super h i"]);
}
