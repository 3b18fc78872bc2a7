//! Limits the size of import cycles: sets of files that all import each other, directly or transitively. A large cycle
//! hides a lower layer that should be extracted.

use std::collections::{BTreeMap, BTreeSet};

use super::imports::{Paths, inner_crates};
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
    ("view/figures", "settings", 5, "the settings of a sweep choose their own labels and styles"),
];

/// Returns the imports of the modules whose path starts with `prefix`.
fn import_graph(prefix: &[String]) -> Imports {
    let crates = inner_crates();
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
                importer.first().filter(|name| crates.contains(name)).into_iter().chain(&path[1..]).cloned(),
            ),
            _ => [&importer[..importer.len() - ups], &path[ups..]].concat(),
        };
        while !texts.contains_key(&target) {
            target.pop();
        }
        target
    };
    let resolve_imports = |(importer, text): (&Module, &String)| {
        // A module that lists the exports of its children does not depend on them.
        let Paths { mut used, exported } = Paths::of(text);
        used.extend(exported.into_iter().filter(|path| ["crate", "super"].contains(&path[0].as_str())));
        let targets = used.into_iter().map(|path| resolve(importer, path));
        let is_crate_root = |module: &Module| matches!(&module[..], [name] if crates.contains(name));
        (importer.clone(), targets.filter(|target| target != importer && !is_crate_root(target)).collect())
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
