//! Checks the rules of `docs/architecture.md` that Cargo cannot: the layers inside the core crate, which keep the
//! protocol and the simulated environment independent of each other, and what each layer may not use.

use std::fs;
use std::path::{Path, PathBuf};

use super::imports::{Paths, definition, inner_crates, module_file};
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
    "message",
    "outputs",
    "geography::Geography",
    "anti_entropy::ExchangeMessage",
    "anti_entropy::ReconciliationMessage",
    "members::detector::Rumour",
    "members::gossip::GossipMessage",
    "storage::admission::POLL_INTERVAL",
    "transfer::LeftoverMessage",
    "transfer::TransferMessage",
];

fn layer(module: &str) -> usize {
    LAYERS
        .iter()
        .position(|layer| layer.contains(&module))
        .unwrap_or_else(|| panic!("{module} has no layer; give it one here"))
}

/// Returns whether `path` is one of `prefixes`, or lies below one.
fn is_below_any(path: &[String], prefixes: &[&str]) -> bool {
    let path = path.join("::") + "::";
    prefixes.iter().any(|prefix| path.starts_with(&format!("{prefix}::")))
}

#[test]
fn core_modules_import_from_their_own_layer_and_below() {
    let root = root().join("crates/core/src");
    let mut violations = Vec::new();
    let mut import_count = 0;
    for file in rust_files_below(&root) {
        let inner = file.strip_prefix(&root).unwrap();
        let module = inner.components().next().unwrap().as_os_str().to_str().unwrap().trim_end_matches(".rs");
        if module == "lib" {
            continue;
        }
        for path in Paths::of(&read(&file)).all() {
            let ["crate", name, ..] = Vec::from_iter(path.iter().map(String::as_str))[..] else { continue };
            import_count += 1;
            let is_audited =
                inner.starts_with("check/audit") && name == "node" && is_below_any(&path[2..], AUDITOR_IMPORTS);
            if layer(name) < layer(module) || FORBIDDEN.contains(&(module, name)) && !is_audited {
                violations.push(format!("{}: `{module}` imports {}", inner.display(), path.join("::")));
            }
        }
    }
    assert!(import_count > 100, "the test reads imports: {import_count} found");
    assert!(violations.is_empty(), "imports against the layers:\n{}", violations.join("\n"));
}

/// Returns the path of an inner crate's item, starting with the crate's folder, if `path` names that crate.
fn in_inner_crate(path: &[String]) -> Option<Vec<String>> {
    let name = path[0].strip_prefix("dynamo_sim_")?;
    Some([&[name.to_string()], &path[1..]].concat())
}

/// Such an import would make `crate::kernel` work outside the core, and hide where a name comes from.
#[test]
fn no_crate_root_imports_a_module_of_another_crate() {
    let mut files = Vec::from_iter(inner_crates().iter().map(|name| root().join(format!("crates/{name}/src/lib.rs"))));
    files.push(root().join("src/lib.rs"));
    let mut modules = Vec::new();
    for file in files {
        let paths = Paths::of(&read(file)).all();
        modules.extend(paths.iter().filter_map(|path| in_inner_crate(path)).filter(|path| module_file(path).is_some()));
    }
    // The root crate publishes these three.
    assert_eq!(modules, [["core", "ring"], ["core", "store"], ["core", "version"]]);
}

/// Modules of `std` that are unavailable on targets without threads, clocks and processes, like wasm32-unknown-unknown.
const SYSTEM_MODULES: &[&str] = &["std::thread", "std::time", "std::process", "std::env"];
const STREAMS: &[&str] = &["print!(", "println!(", "dbg!(", "stdin()", "stdout()", "stderr()"];

#[test]
fn command_line_uses_only_the_crate_root() {
    let mut used = Vec::new();
    for file in rust_files_below("src/cli") {
        used.extend(Paths::of(&read(file)).all());
    }
    assert!(used.iter().any(|path| *path == ["crate", "Scenario"]), "{used:?}");
    used.retain(|path| in_inner_crate(path).is_some() || is_below_any(path, &["crate::api", "super::super"]));
    assert!(used.is_empty(), "the command line reaches below the crate's root: {used:?}");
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
        let text = read(&file);
        for path in Paths::of(&text).all().iter().filter(|path| is_below_any(path, SYSTEM_MODULES)) {
            violations.push(format!("{}: {}", file.display(), path.join("::")));
        }
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        for line in code.lines().map(|line| line.split("//").next().unwrap()) {
            if STREAMS.iter().any(|stream| line.contains(stream)) {
                violations.push(format!("{}: {}", file.display(), line.trim()));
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
            "compare/setting.rs",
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
/// configurations and runs are excluded. Each item is named by the module that defines it.
const ALLOWED_VIEW_IMPORTS: &[&str] = &[
    "campaign::advice::answer",
    "campaign::advice::axes::CANDIDATES_AXIS",
    "campaign::advice::bounds::BoundExt",
    "campaign::advice::evidence::BEFORE",
    "campaign::advice::frontier::Frontier",
    "campaign::advice::precision",
    "campaign::aggregate::slice::MetricSlice",
    "campaign::harms",
    "campaign::runs::notices::kind",
    "campaign::runs::series::FaultSpan",
    "campaign::runs::status",
    "campaign::statistics::cell",
    "campaign::statistics::estimate::MIN_SEEDS",
    "campaign::statistics::medians::level",
    "campaign::verdicts::checklist::Omission",
    "campaign::verdicts::checklist::OmissionKind",
    "campaign::verdicts::decision::Decision",
    "compare",
    "core::check::evaluate::Verdict",
    "core::check::evaluate::median",
    "core::check::expectation::Query",
    "core::check::expectation::QueryFilter",
    "core::check::expectation::shown",
    "core::check::query::QueryExt",
    "core::check::query::REGION_PREFIX",
    "core::cluster::critical_path::component",
    "core::cluster::notice",
    "core::kernel",
    "core::measure::humanize",
    "core::measure::metrics",
    "core::measure::number",
    "core::measure::samples::Samples",
    "core::measure::share::percent",
    "core::measure::sync::SyncState",
    "data::encoding::Named",
    "data::input_error::InputError",
    "data::suggestions::nearest",
    "data::text::escape_control_chars",
    "plot",
    "results::cases",
    "results::command::replay_command",
    "results::error",
    "results::lookup",
    "results::outcomes",
    "results::overview",
    "results::phases",
    "results::provenance::program",
    "results::rates",
    "results::reader",
    "results::region_timelines",
    "results::settings_table",
    "results::setup::Setup",
    "results::summary",
    "results::tables::POOLED",
    "scenario::expectations::NOT_GUARANTEED",
    "scenario::show",
    "scenario::sweep::find_axis",
    "scenario::sweep::original_axis_name",
    "scenario::syntax::hashing::without_addresses",
    "scenario::values::quantity::axis",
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
    let mut import_count = 0;
    let mut violations = Vec::new();
    for file in files {
        for path in Paths::of(&read(&file)).all().iter().filter_map(|path| in_inner_crate(path)) {
            let path = definition(&path);
            import_count += 1;
            if !is_below_any(&path, ALLOWED_VIEW_IMPORTS) || is_below_any(&path, &["results::summary::run_summary"]) {
                violations.push(format!("{}: {}", file.display(), path.join("::")));
            }
        }
    }
    assert!(import_count > 100, "the test reads imports: {import_count} found");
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
