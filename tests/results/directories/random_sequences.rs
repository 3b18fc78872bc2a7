//! Runs random command sequences in one folder, and checks after each step that no file is lost and no regression
//! passes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use super::{Snapshot, edit, interrupt, project, snapshot, suggested_comparisons, suggested_force_options};
use crate::common::{Folder, TestRng, combined_output, copy, json_files, search_size, status};

/// A seed count so large that the sweep is still running when the test interrupts it. Every command with this count is
/// interrupted.
const ENDLESS_SEEDS: u32 = 5000;

#[derive(Clone, Copy, PartialEq)]
enum Step {
    Simulate,
    Interrupt,
    Check,
    Merge,
    Nines,
    Edit,
    CopyBaseline,
    Compare,
    FollowAdvice,
}

impl Step {
    /// Returns the steps that users typically take next. Uniform sampling would rarely reach a third command that
    /// depends on the first.
    fn likely_successors(self) -> &'static [Step] {
        match self {
            Step::Simulate => &[Step::CopyBaseline, Step::CopyBaseline, Step::Interrupt, Step::Edit],
            Step::Interrupt => &[Step::Simulate, Step::Simulate, Step::FollowAdvice],
            Step::Check => &[Step::Edit, Step::Check],
            Step::Merge => &[Step::Merge, Step::Edit, Step::Simulate],
            Step::Nines => &[Step::Nines, Step::Nines, Step::Edit],
            Step::Edit => &[Step::Simulate, Step::Simulate, Step::Simulate, Step::Interrupt, Step::Check],
            Step::CopyBaseline => &[Step::Edit],
            Step::Compare => &[Step::FollowAdvice, Step::Edit, Step::CopyBaseline],
            Step::FollowAdvice => &[Step::Simulate, Step::Compare],
        }
    }
}

/// A command that writes results.
#[derive(Clone)]
struct Simulation {
    subcommand: &'static str,
    scenarios: Vec<&'static str>,
    seeds: u32,
    overrides: &'static str,
    options: String,
}

impl Simulation {
    fn random(rng: &mut TestRng) -> Simulation {
        let verb = rng.pick(&["run", "run", "sweep", "sweep", "drill"]);
        let is_suite = verb == "run" && rng.between(0, 1) == 0;
        let scenarios = if is_suite { vec!["a", "b"] } else { vec!["a"] };
        Simulation { subcommand: verb, scenarios, seeds: 2, overrides: "", options: String::new() }
    }

    fn arguments(&self) -> String {
        let Simulation { subcommand: verb, seeds, overrides: set, options, .. } = self;
        let files: String = self.scenarios.iter().map(|name| format!(" {name}.json")).collect();
        let drill = if self.subcommand == "drill" { " node-pause=1s" } else { "" };
        format!("{verb}{files}{drill} --seeds {seeds} -j 1 {set} {options}")
    }

    fn results_name(&self, scenario: &str) -> String {
        if self.subcommand == "drill" { format!("{scenario}-drills") } else { scenario.into() }
    }

    /// Returns the folder that a plain `--force` replaces, according to the manual.
    fn default_folder(&self, scenario: &str) -> String {
        let kind = if self.subcommand == "run" && self.seeds == 1 { "run-1" } else { "sweep" };
        format!("results/{}/{kind}", self.results_name(scenario))
    }
}

struct User {
    folder: Folder,
    rng: TestRng,
    simulation: Simulation,
    log: Vec<String>,
    /// Output of the last command.
    last_output: String,
    /// Folders that a command asked to replace and that have not been replaced yet.
    replaceable_folders: BTreeSet<PathBuf>,
    /// Regression tests and files written by the user.
    protected_files: BTreeSet<PathBuf>,
    /// For each name from `Simulation::results_name`, whether the scenario had R = 2 (so that no read can be stale)
    /// when it last ran to completion.
    guarantees: BTreeMap<String, bool>,
    baseline: Option<BTreeMap<String, bool>>,
    regressions_compared: u32,
    refusals_followed: u32,
}

impl User {
    fn new(seed: u64) -> User {
        let folder = project();
        folder.write("results/notes.txt", "mine");
        fs::create_dir(folder.join("tests")).unwrap();
        let mut rng = TestRng::new(seed);
        User {
            protected_files: snapshot(folder.path()).into_keys().collect(),
            simulation: Simulation::random(&mut rng),
            folder,
            rng,
            log: Vec::new(),
            last_output: String::new(),
            replaceable_folders: BTreeSet::new(),
            guarantees: BTreeMap::new(),
            baseline: None,
            regressions_compared: 0,
            refusals_followed: 0,
        }
    }

    fn one_in(&mut self, cases: u64) -> bool {
        self.rng.between(1, cases) == 1
    }

    fn run_sequence(&mut self) -> Result<(), String> {
        let mut step = Step::Simulate;
        for _ in 0..self.rng.between(5, 10) {
            match step {
                Step::Simulate => {
                    let seeds = self.rng.pick(&[1, 2, 2, 2, 3]);
                    self.simulate_variant(seeds)?;
                }
                Step::Interrupt => self.simulate_variant(ENDLESS_SEEDS)?,
                Step::Check => self.check()?,
                Step::Merge => self.merge()?,
                Step::Nines => self.nines()?,
                Step::Edit => self.edit(),
                Step::CopyBaseline => self.copy_baseline(),
                Step::Compare => self.compare()?,
                Step::FollowAdvice => self.follow_advice()?,
            }
            step = self.next_step(step);
        }
        Ok(())
    }

    fn next_step(&mut self, last: Step) -> Step {
        if self.one_in(10) {
            self.rng.pick(&[Step::Merge, Step::Nines])
        } else if self.one_in(6) {
            self.rng.pick(&[Step::Simulate, Step::Interrupt, Step::Check, Step::Edit, Step::Compare])
        } else if self.refusal().is_some() {
            Step::FollowAdvice
        } else if last == Step::Simulate && self.baseline.is_some() {
            Step::Compare
        } else {
            self.rng.pick(last.likely_successors())
        }
    }

    fn simulate_variant(&mut self, seeds: u32) -> Result<(), String> {
        if self.one_in(6) {
            self.simulation = Simulation::random(&mut self.rng);
        }
        if seeds == ENDLESS_SEEDS || self.one_in(6) {
            self.simulation.overrides = self.rng.pick(&["", "--set cluster.nodes=5", "--set cluster.nodes=6"]);
        }
        self.simulation.seeds = seeds;
        self.simulation.options.clear();
        if self.one_in(6) {
            self.simulation.options = "--force".into();
            for scenario in &self.simulation.scenarios {
                self.replaceable_folders.insert(self.folder.join(&self.simulation.default_folder(scenario)));
            }
        }
        self.simulate().map(drop)
    }

    fn simulate(&mut self) -> Result<i32, String> {
        let status = self.execute(&self.simulation.arguments())?;
        for scenario in &self.simulation.scenarios {
            let has_finished = status == 0 || self.last_output.contains(&format!("→ results/{scenario}/"));
            if has_finished {
                let is_guaranteed = self.folder.read(&format!("{scenario}.json")).contains(r#""r": 2"#);
                self.guarantees.insert(self.simulation.results_name(scenario), is_guaranteed);
            }
        }
        Ok(status)
    }

    fn check(&mut self) -> Result<(), String> {
        let files = self.rng.pick(&["a.json", "a.json", "a.json b.json"]);
        let option = self.rng.pick(&["--test", "--test", ""]);
        let bug = self.rng.pick(&["r=1", "w=1"]);
        let before = json_files(self.folder.join("tests"));
        self.execute(&format!(
            r#"check {files} --exhaustive --faults 0 --set {bug} --set expect=["stale.reads=0"] {option} -o tests"#
        ))?;
        if option == "--test" {
            let after = json_files(self.folder.join("tests"));
            self.protected_files.extend(after.into_iter().filter(|path| !before.contains(path)));
        }
        Ok(())
    }

    /// Merges a new shard into a folder outside `results`, which may hold an earlier merge.
    fn merge(&mut self) -> Result<(), String> {
        let show = self.rng.pick(&["", "--show tail"]);
        let shard = format!("shards/{}", self.log.len());
        self.execute(&format!("sweep a.json --seeds 2 --shard 1/1 {show} -o {shard}"))?;
        let has_merged = self.execute(&format!("merge a.json {shard} -o {shard}-merged"))? == 0;
        if has_merged && self.folder.join(&format!("{shard}-merged/tail.csv")).exists() == show.is_empty() {
            return Err("merge does not have what its shard recorded".into());
        }
        self.execute(&format!("merge a.json {shard} -o merged"))?;
        // `follow_advice` knows only the commands of `Simulation`.
        self.last_output.clear();
        Ok(())
    }

    fn nines(&mut self) -> Result<(), String> {
        let options = self.rng.pick(&["", "--budget 10", "--budget 20", "--seed 2"]);
        let failures = r#"failures={"disk":{"afr":0.02,"replaced_after":"12h"},"data":"1GB"}"#;
        let status = self.execute(&format!("nines a.json --set {failures} {options}"))?;
        if [2, 4].contains(&status) { Err("nines is refused".into()) } else { Ok(()) }
    }

    fn edit(&mut self) {
        let file = format!("{}.json", self.rng.pick(&self.simulation.scenarios));
        let (old, new) = if self.one_in(5) {
            (r#""keys": "#, r#""keys":  "#)
        } else if self.folder.read(&file).contains(r#""r": 2"#) {
            (r#""r": 2"#, r#""r": 1"#)
        } else {
            (r#""r": 1"#, r#""r": 2"#)
        };
        edit(&self.folder, &file, old, new);
        self.log.push(format!("edit {file}: {new}"));
        self.last_output.clear();
    }

    fn copy_baseline(&mut self) {
        if self.baseline.is_some() {
            fs::remove_dir_all(self.folder.join("baseline")).unwrap();
        }
        copy(&self.folder.join("results"), &self.folder.join("baseline"));
        self.baseline = Some(self.guarantees.clone());
        self.log.push("cp -r results baseline".into());
    }

    fn compare(&mut self) -> Result<(), String> {
        let Some(baseline) = &self.baseline else {
            self.copy_baseline();
            return Ok(());
        };
        let has_regressed = baseline.iter().any(|(name, was_guaranteed)| *was_guaranteed && !self.guarantees[name]);
        let status = self.execute("compare baseline results")?;
        self.regressions_compared += u32::from(has_regressed);
        if has_regressed && status == 0 {
            return Err("compare is green after a lost guarantee".into());
        }
        Ok(())
    }

    /// Returns the folder that the last command refused to replace, and the rest of that message.
    fn refusal(&self) -> Option<(String, String)> {
        let (start, advice) = self.last_output.lines().find_map(|line| line.split_once(": contains "))?;
        suggested_force_options(advice)?;
        Some((start.rsplit(' ').next()?.into(), advice.into()))
    }

    fn follow_advice(&mut self) -> Result<(), String> {
        let comparisons = suggested_comparisons(&self.last_output);
        let status = if let Some((folder, advice)) = self.refusal() {
            self.refusals_followed += 1;
            if advice.contains("--resume to continue") && self.one_in(2) {
                self.simulation.options = "--resume".into();
            } else {
                self.simulation.options = suggested_force_options(&advice).unwrap().into();
                self.replaceable_folders.insert(self.folder.join(&folder));
            }
            if advice.contains("only this scenario") {
                self.simulation.scenarios.retain(|name| folder.starts_with(&format!("results/{name}/")));
            }
            self.simulate()?
        } else if let Some(advice) = self.last_output.lines().find(|line| line.contains("to resume, run")) {
            let kept = self.simulation.options.replace("--force", "").replace("--resume", "");
            self.simulation.options = if advice.contains("--resume") { kept + " --resume" } else { kept };
            self.simulate()?
        } else if !comparisons.is_empty() {
            let command = self.rng.pick(&comparisons);
            self.execute(&command)?
        } else {
            return self.compare();
        };
        if [2, 4].contains(&status) { Err("the advice does not work".into()) } else { Ok(()) }
    }

    fn execute(&mut self, arguments: &str) -> Result<i32, String> {
        let before = snapshot(self.folder.path());
        let is_endless = arguments.contains(&format!("--seeds {ENDLESS_SEEDS}"));
        let output = if is_endless { interrupt(&self.folder, arguments) } else { self.folder.run(arguments) };
        self.last_output = combined_output(&output);
        self.log.push(format!("{arguments}: exit {}", status(&output)));
        if status(&output) == 70 {
            return Err("the program has failed".into());
        }

        let after = snapshot(self.folder.path());
        for (path, bytes) in &before {
            if after.get(path) != Some(bytes) && !self.may_change(path, &before, &after) {
                return Err(format!("lost {}", path.strip_prefix(self.folder.path()).unwrap().display()));
            }
        }
        // An interrupted command replaces its folder only when it is resumed.
        self.replaceable_folders.retain(|folder| folder.join("journal.partial").exists());
        Ok(status(&output))
    }

    fn may_change(&self, path: &Path, before: &Snapshot, after: &Snapshot) -> bool {
        if self.protected_files.contains(path) || path.starts_with(self.folder.join("baseline")) {
            return false;
        }
        let folder = path.parent().unwrap();
        if self.replaceable_folders.contains(folder) {
            return true;
        }
        if path.ends_with("journal.partial") {
            return after.get(path).is_some_and(|journal| journal.starts_with(&before[path]));
        }
        if let Some(estimates) = before.get(&folder.join("nines.json")) {
            // Estimates without episodes may gain them.
            return serde_json::from_slice::<Json>(estimates).unwrap()["settings"][0]["check"].is_null();
        }
        let old_runs = finished_runs(before, folder);
        let new_runs = finished_runs(after, folder);
        let has_grown = old_runs.is_subset(&new_runs) && new_runs.len() > old_runs.len();
        // If only the scenario's whitespace changed, repeating the same runs may rewrite two files: `scenario.json`
        // gets the new text, and `manifest.json` gets the new hash of that file.
        let is_reformatted = (path.ends_with("scenario.json") || path.ends_with("manifest.json"))
            && old_runs == new_runs
            && stored_scenario(before, folder) == stored_scenario(after, folder);
        let has_gained_files = old_runs == new_runs
            && after.contains_key(path)
            && after
                .keys()
                .any(|new| new.parent() == Some(folder) && new.ends_with("tail.csv") && !before.contains_key(new));
        old_runs.is_empty() || has_grown || has_gained_files || is_reformatted || path.ends_with("report.partial")
    }
}

fn stored_scenario(files: &Snapshot, folder: &Path) -> Option<Json> {
    files.get(&folder.join("scenario.json")).map(|text| serde_json::from_slice(text).unwrap())
}

/// Returns the scenario hash and digest of each finished run in `folder`.
fn finished_runs(files: &Snapshot, folder: &Path) -> BTreeSet<String> {
    let Some(manifest) = files.get(&folder.join("manifest.json")) else { return BTreeSet::new() };
    let manifest: Json = serde_json::from_slice(manifest).unwrap();
    let digests = manifest["digests"].as_array().unwrap();
    digests.iter().map(|digest| format!("{} {digest}", manifest["scenario_hash"])).collect()
}

#[test]
#[ignore = "slow: a search"]
fn random_sequences_lose_no_files_and_pass_no_regressions() {
    let mut failures = Vec::new();
    let mut regressions_compared = 0;
    let mut refusals_followed = 0;
    for seed in 0..search_size(20, 300) {
        let mut user = User::new(seed);
        if let Err(error) = user.run_sequence() {
            failures.push(format!("sequence {seed}: {error}\n  {}\n{}", user.log.join("\n  "), user.last_output));
        }
        regressions_compared += user.regressions_compared;
        refusals_followed += user.refusals_followed;
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(regressions_compared > 0 && refusals_followed > 0, "{regressions_compared}, {refusals_followed}");
}
