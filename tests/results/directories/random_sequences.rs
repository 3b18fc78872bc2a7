//! Runs random command sequences in one folder, and checks after each step that no file is lost and no regression
//! passes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use super::{Snapshot, advised_comparisons, advised_force, edit, interrupt, project, snapshot};
use crate::common::{Dice, Folder, copy, json_files, printed, search_size, status};

/// Seed count that marks a command to be interrupted.
const ENDLESS: u32 = 5000;

#[derive(Clone, Copy, PartialEq)]
enum Step {
    Simulate,
    Interrupt,
    Check,
    Edit,
    CopyBaseline,
    Compare,
    FollowAdvice,
}

impl Step {
    /// Returns the steps that users typically take next. Uniform sampling would rarely reach a third command that
    /// depends on the first.
    fn usual_successors(self) -> &'static [Step] {
        match self {
            Step::Simulate => &[Step::CopyBaseline, Step::CopyBaseline, Step::Interrupt, Step::Edit],
            Step::Interrupt => &[Step::Simulate, Step::Simulate, Step::FollowAdvice],
            Step::Check => &[Step::Edit, Step::Check],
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
    verb: &'static str,
    scenarios: Vec<&'static str>,
    seeds: u32,
    set: &'static str,
    options: String,
}

impl Simulation {
    fn draw(dice: &mut Dice) -> Simulation {
        let verb = dice.pick(&["run", "run", "sweep", "sweep", "drill"]);
        let is_suite = verb == "run" && dice.between(0, 1) == 0;
        let scenarios = if is_suite { vec!["a", "b"] } else { vec!["a"] };
        Simulation { verb, scenarios, seeds: 2, set: "", options: String::new() }
    }

    fn arguments(&self) -> String {
        let Simulation { verb, seeds, set, options, .. } = self;
        let files: String = self.scenarios.iter().map(|name| format!(" {name}.json")).collect();
        let drill = if self.verb == "drill" { " node-pause=1s" } else { "" };
        format!("{verb}{files}{drill} --seeds {seeds} -j 1 {set} {options}")
    }

    fn name_of_results(&self, scenario: &str) -> String {
        if self.verb == "drill" { format!("{scenario}-drills") } else { scenario.into() }
    }

    /// Returns the folder that a plain `--force` replaces, according to the manual.
    fn default_folder(&self, scenario: &str) -> String {
        let kind = if self.verb == "run" && self.seeds == 1 { "run-1" } else { "sweep" };
        format!("results/{}/{kind}", self.name_of_results(scenario))
    }
}

struct User {
    folder: Folder,
    dice: Dice,
    simulation: Simulation,
    log: Vec<String>,
    /// Output of the last command.
    message: String,
    /// Folders that a command asked to replace and that have not been replaced yet.
    given_up: BTreeSet<PathBuf>,
    /// Regression tests and files written by the user.
    own_files: BTreeSet<PathBuf>,
    /// Whether the scenario guaranteed fresh reads in its last completed run, keyed by results name.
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
        let mut dice = Dice::new(seed);
        User {
            own_files: snapshot(folder.path()).into_keys().collect(),
            simulation: Simulation::draw(&mut dice),
            folder,
            dice,
            log: Vec::new(),
            message: String::new(),
            given_up: BTreeSet::new(),
            guarantees: BTreeMap::new(),
            baseline: None,
            regressions_compared: 0,
            refusals_followed: 0,
        }
    }

    fn one_in(&mut self, cases: u64) -> bool {
        self.dice.between(1, cases) == 1
    }

    fn work(&mut self) -> Result<(), String> {
        let mut step = Step::Simulate;
        for _ in 0..self.dice.between(5, 10) {
            match step {
                Step::Simulate => {
                    let seeds = self.dice.pick(&[1, 2, 2, 2, 3]);
                    self.simulate_a_variant(seeds)?;
                }
                Step::Interrupt => self.simulate_a_variant(ENDLESS)?,
                Step::Check => self.check()?,
                Step::Edit => self.edit(),
                Step::CopyBaseline => self.copy_baseline(),
                Step::Compare => self.compare()?,
                Step::FollowAdvice => self.follow_advice()?,
            }
            step = self.step_after(step);
        }
        Ok(())
    }

    fn step_after(&mut self, last: Step) -> Step {
        if self.one_in(6) {
            self.dice.pick(&[Step::Simulate, Step::Interrupt, Step::Check, Step::Edit, Step::Compare])
        } else if self.refusal().is_some() {
            Step::FollowAdvice
        } else if last == Step::Simulate && self.baseline.is_some() {
            Step::Compare
        } else {
            self.dice.pick(last.usual_successors())
        }
    }

    fn simulate_a_variant(&mut self, seeds: u32) -> Result<(), String> {
        if self.one_in(6) {
            self.simulation = Simulation::draw(&mut self.dice);
        }
        if seeds == ENDLESS || self.one_in(6) {
            self.simulation.set = self.dice.pick(&["", "--set cluster.nodes=5", "--set cluster.nodes=6"]);
        }
        self.simulation.seeds = seeds;
        self.simulation.options.clear();
        if self.one_in(6) {
            self.simulation.options = "--force".into();
            for scenario in &self.simulation.scenarios {
                self.given_up.insert(self.folder.join(&self.simulation.default_folder(scenario)));
            }
        }
        self.simulate().map(drop)
    }

    fn simulate(&mut self) -> Result<i32, String> {
        let status = self.execute(&self.simulation.arguments())?;
        for scenario in &self.simulation.scenarios {
            let has_finished = status == 0 || self.message.contains(&format!("→ results/{scenario}/"));
            if has_finished {
                let is_guaranteed = self.folder.read(&format!("{scenario}.json")).contains(r#""r": 2"#);
                self.guarantees.insert(self.simulation.name_of_results(scenario), is_guaranteed);
            }
        }
        Ok(status)
    }

    fn check(&mut self) -> Result<(), String> {
        let files = self.dice.pick(&["a.json", "a.json", "a.json b.json"]);
        let option = self.dice.pick(&["--test", "--test", ""]);
        let bug = self.dice.pick(&["r=1", "w=1"]);
        let before = json_files(self.folder.join("tests"));
        self.execute(&format!(
            r#"check {files} --exhaustive --faults 0 --set {bug} --set expect=["stale.reads=0"] {option} -o tests"#
        ))?;
        if option == "--test" {
            let after = json_files(self.folder.join("tests"));
            self.own_files.extend(after.into_iter().filter(|path| !before.contains(path)));
        }
        Ok(())
    }

    fn edit(&mut self) {
        let file = format!("{}.json", self.dice.pick(&self.simulation.scenarios));
        let (old, new) = if self.one_in(5) {
            (r#""keys": "#, r#""keys":  "#)
        } else if self.folder.read(&file).contains(r#""r": 2"#) {
            (r#""r": 2"#, r#""r": 1"#)
        } else {
            (r#""r": 1"#, r#""r": 2"#)
        };
        edit(&self.folder, &file, old, new);
        self.log.push(format!("edit {file}: {new}"));
        self.message.clear();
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
        let (start, advice) = self.message.lines().find_map(|line| line.split_once(": holds "))?;
        advised_force(advice)?;
        Some((start.rsplit(' ').next()?.into(), advice.into()))
    }

    fn follow_advice(&mut self) -> Result<(), String> {
        let comparisons = advised_comparisons(&self.message);
        let status = if let Some((folder, advice)) = self.refusal() {
            self.refusals_followed += 1;
            if advice.contains("--resume continues") && self.one_in(2) {
                self.simulation.options = "--resume".into();
            } else {
                self.simulation.options = advised_force(&advice).unwrap().into();
                self.given_up.insert(self.folder.join(&folder));
            }
            if advice.contains("this scenario alone") {
                self.simulation.scenarios.retain(|name| folder.starts_with(&format!("results/{name}/")));
            }
            self.simulate()?
        } else if let Some(advice) = self.message.lines().find(|line| line.ends_with("continues it")) {
            let kept = self.simulation.options.replace("--force", "").replace("--resume", "");
            self.simulation.options = if advice.contains("--resume") { kept + " --resume" } else { kept };
            self.simulate()?
        } else if !comparisons.is_empty() {
            let command = self.dice.pick(&comparisons);
            self.execute(&command)?
        } else {
            return self.compare();
        };
        if [2, 4].contains(&status) { Err("the advice does not work".into()) } else { Ok(()) }
    }

    fn execute(&mut self, arguments: &str) -> Result<i32, String> {
        let before = snapshot(self.folder.path());
        let is_endless = arguments.contains(&format!("--seeds {ENDLESS}"));
        let output = if is_endless { interrupt(&self.folder, arguments) } else { self.folder.run(arguments) };
        self.message = printed(&output);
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
        self.given_up.retain(|folder| folder.join("journal.partial").exists());
        Ok(status(&output))
    }

    fn may_change(&self, path: &Path, before: &Snapshot, after: &Snapshot) -> bool {
        if self.own_files.contains(path) || path.starts_with(self.folder.join("baseline")) {
            return false;
        }
        let folder = path.parent().unwrap();
        if self.given_up.contains(folder) {
            return true;
        }
        if path.ends_with("journal.partial") {
            return after.get(path).is_some_and(|journal| journal.starts_with(&before[path]));
        }
        let old_runs = finished_runs(before, folder);
        let new_runs = finished_runs(after, folder);
        let has_grown = old_runs.is_subset(&new_runs) && new_runs.len() > old_runs.len();
        // Repeating the runs of a reformatted scenario stores its new text, and the hash of that file.
        let is_reformatted = (path.ends_with("scenario.json") || path.ends_with("manifest.json"))
            && old_runs == new_runs
            && stored_scenario(before, folder) == stored_scenario(after, folder);
        old_runs.is_empty() || has_grown || is_reformatted || path.ends_with("report.partial")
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
fn no_sequence_of_commands_loses_a_file_or_passes_a_regression() {
    let mut failures = Vec::new();
    let mut regressions_compared = 0;
    let mut refusals_followed = 0;
    for seed in 0..search_size(20, 300) {
        let mut user = User::new(seed);
        if let Err(error) = user.work() {
            failures.push(format!("sequence {seed}: {error}\n  {}\n{}", user.log.join("\n  "), user.message));
        }
        regressions_compared += user.regressions_compared;
        refusals_followed += user.refusals_followed;
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(regressions_compared > 0 && refusals_followed > 0, "{regressions_compared}, {refusals_followed}");
}
