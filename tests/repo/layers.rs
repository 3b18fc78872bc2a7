//! Checks the rules of `docs/architecture.md` that Cargo cannot: the layers inside the core crate, which keep the
//! protocol and the simulated environment independent of each other, and what each layer may not use.

use std::fs;
use std::path::{Path, PathBuf};

use crate::common::{read, root, rust_files_below, source_files};

/// The layers of the core from the top down. Modules in the same layer may import each other, except as listed in [`FORBIDDEN`].
const LAYERS: &[&[&str]] = &[
    &["check", "measure"],
    &["cluster"],
    &["workload", "staleness"],
    &["node", "network"],
    &["protocol"],
    &["version", "ring", "store"],
    &["kernel"],
];

/// `(importer, imported)` pairs that are forbidden although the layers allow them: the protocol and the network must
/// not know each other, and metrics and checkers access nodes only through `cluster::inspector`.
const FORBIDDEN: &[(&str, &str)] = &[
    ("node", "network"),
    ("network", "node"),
    ("network", "protocol"),
    ("check", "node"),
    ("measure", "node"),
    ("staleness", "node"),
];

/// The parts of `node` that the auditor may import, because it reads node inputs and outputs. It calls no protocol
/// code.
const AUDITOR_IMPORTS: &[&str] = &[
    "message::",
    "outputs::",
    "geography::Geography",
    "anti_entropy::{ExchangeMessage, ReconciliationMessage}",
    "members::detector::Rumour",
    "members::gossip::GossipMessage",
    "storage::admission::POLL_INTERVAL",
    "transfer::{LeftoverMessage, TransferMessage}",
];

fn layer(module: &str) -> usize {
    LAYERS
        .iter()
        .position(|layer| layer.contains(&module))
        .unwrap_or_else(|| panic!("{module} has no layer; give it one here"))
}

/// Returns the modules under `root` that a line refers to: `kernel` for `crate::kernel::time`, and both modules for
/// `crate::{node, ring}`.
fn referenced_modules(root: &str, line: &str) -> Vec<String> {
    let code = line.split("//").next().unwrap_or("");
    let mut names = Vec::new();
    for rest in code.split(root).skip(1) {
        let list = match rest.strip_prefix('{') {
            Some(braced) => {
                let mut depth = 1;
                let end = braced.find(|c: char| {
                    depth += i32::from(c == '{') - i32::from(c == '}');
                    depth == 0
                });
                split_top_level(&braced[..end.unwrap_or(braced.len())])
            }
            None => vec![rest],
        };
        for item in list {
            let name: String = item.trim().chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
            names.push(name);
        }
    }
    names
}

/// Splits at the commas outside nested braces.
fn split_top_level(list: &str) -> Vec<&str> {
    let (mut items, mut depth, mut start) = (Vec::new(), 0, 0);
    for (at, c) in list.char_indices() {
        match c {
            '{' => depth += 1,
            '}' => depth -= 1,
            ',' if depth == 0 => {
                items.push(&list[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    items.push(&list[start..]);
    items
}

#[test]
fn core_modules_import_from_their_own_layer_and_below() {
    let root = root().join("crates/core/src");
    let files = rust_files_below(&root);
    let mut violations = Vec::new();
    let mut import_count = 0;
    for file in files {
        let inner = file.strip_prefix(&root).unwrap();
        let module = inner.components().next().unwrap().as_os_str().to_str().unwrap().trim_end_matches(".rs");
        if module == "lib" {
            continue;
        }
        let own_layer = layer(module);
        let text = fs::read_to_string(&file).unwrap();
        // Unit tests may build their fixtures from scenario text.
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        for (number, line) in code.lines().enumerate() {
            for name in referenced_modules("crate::", line) {
                // Skip macros and items of the crate root, which are not modules.
                let Some(other_layer) = LAYERS.iter().position(|layer| layer.contains(&name.as_str())) else {
                    continue;
                };
                import_count += 1;
                let is_audited = inner.starts_with("check/audit")
                    && AUDITOR_IMPORTS.iter().any(|part| line.contains(&format!("crate::node::{part}")));
                if other_layer < own_layer || FORBIDDEN.contains(&(module, name.as_str())) && !is_audited {
                    violations.push(format!(
                        "{}:{}: `{module}` imports `{name}`: {}",
                        inner.display(),
                        number + 1,
                        line.trim()
                    ));
                }
            }
        }
    }
    assert!(import_count > 100, "the test reads imports: {import_count} found");
    assert!(violations.is_empty(), "imports against the layers:\n{}", violations.join("\n"));
}

/// Modules of `std` that are unavailable on targets without threads, clocks and processes, like wasm32-unknown-unknown.
const SYSTEM_MODULES: &[&str] = &["thread", "time", "process", "env"];
const STREAMS: &[&str] = &["print!(", "println!(", "dbg!(", "stdin()", "stdout()", "stderr()"];

#[test]
fn command_line_uses_only_public_api() {
    let mut used = Vec::new();
    for file in rust_files_below("src/cli") {
        // An import may span lines.
        let code: String = non_test_code(&file).lines().map(|line| line.split("//").next().unwrap()).collect();
        assert!(!code.contains("super::super") && !code.contains("dynamo_sim_"), "{}", file.display());
        used.extend(referenced_modules("crate::", &code));
    }
    assert!(used.iter().any(|name| name == "Scenario"), "{used:?}");
    used.retain(|name| {
        name == "api" || root().join("crates").join(name).is_dir() || LAYERS.concat().contains(&name.as_str())
    });
    used.retain(|name| !name.is_empty());
    assert!(used.is_empty(), "the command line reaches below the crate's root: {used:?}");
}

fn non_test_code(file: &Path) -> String {
    read(file).split("#[cfg(test)]\nmod tests {").next().unwrap().into()
}

/// Returns the source files whose module paths start with none of `prefixes`.
fn files_outside(prefixes: &[&str]) -> Vec<PathBuf> {
    let outside =
        source_files().into_iter().filter(|(path, _)| !prefixes.iter().any(|prefix| path.starts_with(prefix)));
    outside.map(|(_, file)| file).collect()
}

#[test]
fn only_cli_and_host_use_system_facilities() {
    // The host starts threads only if asked for more than one.
    let files = files_outside(&["cli/", "main.rs", "api/host.rs"]);
    assert!(files.len() > 100, "the test reads the library: {} files found", files.len());
    let mut violations = Vec::new();
    for file in files {
        let text = fs::read_to_string(&file).unwrap();
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        for (number, line) in code.lines().enumerate() {
            let line = line.split("//").next().unwrap_or("");
            let uses_system =
                referenced_modules("std::", line).iter().any(|name| SYSTEM_MODULES.contains(&name.as_str()));
            if uses_system || STREAMS.iter().any(|stream| line.contains(stream)) {
                violations.push(format!("{}:{}: {}", file.display(), number + 1, line.trim()));
            }
        }
    }
    assert!(
        violations.is_empty(),
        "it belongs in src/cli, which the feature `cli` can leave out:\n{}",
        violations.join("\n")
    );
}

/// Scenario fields that analyses must not read directly, because a scenario can express the same thing in other ways.
/// Analyses use `scenario::analysis::effects` instead. Each field is listed with the modules that may read it: those
/// that declare, check, build, edit or resolve it.
const RAW_FIELD_READERS: &[(&str, &[&str])] = &[
    (
        ".mix",
        &[
            "import",
            "scenario/build/clients.rs",
            "scenario/rules/operations.rs",
            "scenario/generate/swarm",
            "campaign/runs/sampling_error.rs",
        ],
    ),
    (".trace_contents", &["scenario/files"]),
    // `fit` copies the steps of normal operation verbatim, and drills are compared by their requested duration.
    (
        "step.for_",
        &[
            "scenario/build",
            "scenario/rules/timeline.rs",
            "scenario/display/step_descriptions.rs",
            "scenario/memory_estimate/load.rs",
            "search/shrink",
            "search/fit",
            "view/compare/setting.rs",
        ],
    ),
];

#[test]
fn analyses_use_scenario_effects_instead_of_raw_fields() {
    for (field, readers) in RAW_FIELD_READERS {
        let reads_field =
            |file: &PathBuf| read(file).split(field).skip(1).any(|rest| !rest.starts_with(char::is_alphabetic));
        assert!(rust_files_below("crates/scenario/src/analysis/effects").iter().any(reads_field), "{field}");
        let mut files = files_outside(&[*readers, &["core/", "scenario/spec", "scenario/analysis/effects"]].concat());
        files.retain(reads_field);
        assert!(files.is_empty(), "{files:?} read {field}: ask `scenario::analysis::effects`");
    }
}

#[test]
fn only_readers_recognise_old_encodings() {
    let files_containing = |text: &str| {
        let files = source_files().into_iter().filter(|(_, file)| read(file).contains(text));
        files.map(|(path, _)| path).collect::<Vec<_>>()
    };
    assert_eq!([files_containing("for:bound"), files_containing("is:rough")], [["results/journal/fact_queries.rs"]; 2]);
    assert_eq!(files_containing("starts_with(\"not tested"), ["results/legacy_text.rs"]);
}

/// What the views of runs and sweeps may import: stored values, metric definitions, formatting and plotting. Scenarios,
/// configurations and runs are excluded.
const ALLOWED_VIEW_IMPORTS: &[&str] = &[
    "campaign::Status",
    "campaign::advice::answer::",
    "campaign::advice::axes::CANDIDATES_AXIS",
    "campaign::statistics::estimate::MIN_SEEDS",
    "campaign::advice::evidence::BEFORE",
    "campaign::advice::frontier::Frontier",
    "campaign::advice::precision::",
    "campaign::harms::",
    "campaign::runs::notices::kind::",
    "campaign::statistics::level",
    "campaign::verdicts::checklist::Omission",
    "campaign::verdicts::checklist::{Omission, OmissionKind}",
    "campaign::verdicts::decision::Decision",
    "check::expectation::QueryFilter",
    "check::expectation::Query",
    "check::Verdict",
    "check::evaluate::median",
    "check::expectation::shown",
    "check::expectation::{Query, QueryFilter}",
    "results::lookup::",
    "results::rates::",
    "scenario::show::",
    "encoding::Named",
    "kernel::",
    "measure::Metric;",
    "measure::metrics::",
    "measure::number::",
    "measure::share::percent",
    "measure::humanize::",
    "plot::",
    "results::cases::",
    "results::settings_table::",
    "results::region_timelines::",
    "results::error::",
    "results::command::replay",
    "check::query::REGION",
    "scenario::expectations::NOT_GUARANTEED",
    "results::outcomes::",
    "results::overview::",
    "results::setup::Setup",
    "results::phases::",
    "results::provenance::program",
    "results::reader::",
    "results::summary::",
    "results::tables::POOLED",
    "scenario::errors::nearest",
    "scenario::input_error::InputError",
    "scenario::values::quantity::AxisUnit",
    "scenario::values::quantity::find_label",
    "scenario::values::quantity::same_label",
    "scenario::sweep::find_axis",
    "scenario::sweep::original_axis_name",
    "scenario::syntax::hashing::without_addresses",
    "scenario::text::escape_control_chars",
];

#[test]
fn run_and_sweep_views_use_only_stored_results() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("crates/view/src");
    let mut files = vec![root.join("terminal.rs"), root.join("cases.rs"), root.join("caveats.rs")];
    files.extend(
        ["terminal", "outcome_tables", "cases", "page", "figures"]
            .iter()
            .flat_map(|folder| rust_files_below(root.join(folder))),
    );
    // `nines` produces no runs.
    files.retain(|file| !file.to_string_lossy().contains("nines"));
    assert!(files.len() > 20, "the test reads the views: {} files found", files.len());
    let mut violations = Vec::new();
    for file in files {
        let text = fs::read_to_string(&file).unwrap();
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        for (number, line) in code.lines().enumerate() {
            let code = line.split("//").next().unwrap_or("").replace("dynamo_sim_core::", "crate::");
            let is_forbidden = |path: &str| {
                let module: String = path.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
                let is_in_other_crate = root.join("../..").join(&module).is_dir() && !module.is_empty()
                    || LAYERS.concat().contains(&module.as_str());
                is_in_other_crate && !ALLOWED_VIEW_IMPORTS.iter().any(|allowed| path.starts_with(allowed))
                    || path.contains("run_summary::")
            };
            if code.split("crate::").skip(1).any(is_forbidden) {
                violations.push(format!("{}:{}: {}", file.display(), number + 1, line.trim()));
            }
        }
    }
    assert!(violations.is_empty(), "store it in `results::summary`, and show that:\n{}", violations.join("\n"));
}

/// Accessors for per-run numbers and raw sweep table rows, from which a view could compute its own statistics.
const RAW_ROW_ACCESSORS: &[&str] = &[
    ".runs.rows(",
    ".runs.header(",
    ".settings.rows(",
    ".windows.rows(",
    ".differences.rows(",
    ".latency.rows(",
    ".histograms",
    "setting.runs.iter()",
    "for_each_run(",
    "RunContribution",
    "buckets::Buckets",
    "stored_median",
    "reduce(&",
];

#[test]
fn views_and_rankings_read_cells_and_distributions() {
    let mut files = rust_files_below("crates/view/src");
    files.retain(|file| !file.starts_with(root().join("crates/view/src/compare")));
    files.extend(["ranking.rs", "answer.rs"].map(|file| root().join("crates/campaign/src/advice").join(file)));
    let find_uses = |file: &Path, patterns: &[&str]| {
        // A chain of calls may span lines.
        let code: String = read(file).lines().map(|line| line.split("//").next().unwrap().trim()).collect();
        let code = code.split("#[cfg(test)]mod tests").next().unwrap().to_owned();
        patterns
            .iter()
            .filter(|pattern| code.contains(*pattern))
            .map(|pattern| format!("{}: {pattern}", file.display()))
            .collect::<Vec<_>>()
    };
    let violations: Vec<_> = files.iter().flat_map(|file| find_uses(file, RAW_ROW_ACCESSORS)).collect();
    assert!(violations.is_empty(), "ask `results::lookup` for a cell:\n{}", violations.join("\n"));
    assert!(
        find_uses(Path::new("crates/results/src/lookup/tables.rs"), RAW_ROW_ACCESSORS).len() > 2,
        "the test finds them where they belong"
    );
    // The pages' scripts must not choose a statistic themselves. To do so, they would need these result file columns.
    for script in ["page.js", "chooser.js", "numbers.js"] {
        let columns = ["pooled.", "latency_ok", "DATA.tables", ".average"];
        assert_eq!(find_uses(&Path::new("crates/view/src/page").join(script), &columns), [""; 0]);
    }
}

#[test]
fn import_scanner_recognizes_every_use_form() {
    assert_eq!(referenced_modules("crate::", "use crate::kernel::time::SimTime;"), ["kernel"]);
    assert_eq!(
        referenced_modules("crate::", "use crate::{network, node::{Node, Stats}, ring};"),
        ["network", "node", "ring"]
    );
    assert_eq!(
        referenced_modules("crate::", "    let x = crate::version::order(a, crate::store::Table::new());"),
        ["version", "store"]
    );
    assert!(referenced_modules("crate::", "// crate::cli is not imported here").is_empty());
}

#[test]
fn every_test_file_is_part_of_suite() {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    let mut files = rust_files_below(&tests);
    files.retain(|file| !["suite.rs", "mutants"].iter().any(|apart| file.starts_with(tests.join(apart))));
    for file in files {
        let module = if file.ends_with("mod.rs") { file.parent().unwrap() } else { &file };
        let parent = module.with_file_name(if module.parent() == Some(&tests) { "suite.rs" } else { "mod.rs" });
        let declaration = format!("mod {};", module.file_stem().unwrap().display());
        let is_declared = fs::read_to_string(&parent).unwrap().contains(&declaration);
        assert!(is_declared, "{} would never run: add it to {}", file.display(), parent.display());
    }
}
