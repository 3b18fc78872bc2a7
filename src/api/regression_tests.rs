//! Regression tests that extend the user's file. They set only what their story needs, so they follow that file's cluster.

use std::path::{Component, Path, PathBuf};

use serde_json::{Value as Json, json};

use super::derived_source::Derived;
use super::inputs::is_same_path;
use super::{Error, Scenario, Status};
use crate::campaign::stories::PROBING_CLIENT;
use crate::measure::wording::list;
use crate::scenario::build::current_roles;
use crate::scenario::combinations::labels;
use crate::scenario::decode::Decode;
use crate::scenario::rewrite::with_files_renamed;
use crate::scenario::spec::Spec;
use crate::scenario::{Draft, Setting, extension, layout};

/// The fields of the user's file that describe its cluster and no experiment.
const OF_THE_CLUSTER: [&str; 6] = ["version", "store", "cluster", "addresses", "origins", "untested"];

/// Seeds with other tokens and delays, on which a test is tried.
const OTHER_SEEDS: std::ops::Range<u64> = 1_001..1_021;

/// A test that fails with so many of those seeds does not depend on one ring.
const FAILING_SEEDS_MIN: usize = 3;

/// The seeds of such a test, unless it has failed with all other seeds.
const SEEDS_OF_A_RACE: u64 = 100;

/// A test whose paths begin at the folder of its base.
pub(super) struct RegressionTest {
    base: PathBuf,
    file: Json,
    /// Whether it also fails with other nodes in its roles.
    follows_the_ring: bool,
}

impl Scenario {
    /// The file that the user has written this scenario in, if it is still there.
    pub(super) fn own_file(&self) -> Option<&Path> {
        let is_it = |path: &&Path| Scenario::load(path).is_ok_and(|loaded| loaded.source.text() == self.source.text());
        self.file.as_deref().filter(|path| path.is_file()).filter(is_it)
    }

    /// A test cannot take the place of a file that it extends.
    pub(super) fn refuse_to_replace_a_base(&self, path: &Path, is_test: bool) -> Result<(), Error> {
        let bases = self.source.bases().into_iter().flatten().flat_map(|bases| bases.names()).map(Path::new);
        if self.file.as_deref().into_iter().chain(bases).any(|base| is_test && is_same_path(base, path)) {
            Err(Error::about(&path.to_string_lossy())("the test extends this file, so it needs another name"))
        } else {
            Ok(())
        }
    }

    /// The test with the story of `shrunk`, which is a regression test for `setting` that stands alone.
    pub(super) fn test_of_shrunk(&self, setting: &Setting, shrunk: &Spec) -> Option<RegressionTest> {
        let all = Draft::read(self.sharing_source(), &self.set).ok()?;
        let (_, draft) = all.combinations().find(|(values, _)| *values == labels(&setting.values))?;
        let mut wanted = draft.to_json();
        let before = draft.with_defaults()?.encode();
        let after = shrunk.encode();
        take_changes(&mut wanted, [&before, &after], &OF_THE_CLUSTER);
        wanted["about"] = after["about"].clone();
        wanted["expect"] = after["expect"].clone();
        self.test_with(&wanted).or_else(|| {
            // In version 2 this timeout follows the delays, which the story has replaced.
            let timeout = shrunk.cluster.coordination.peer_timeout.encode();
            wanted["cluster"]["coordination"]["peer_timeout"] = timeout;
            self.test_with(&wanted)
        })
    }

    /// The test with a story of the exhaustive search, which is given as a file that stands alone.
    pub(super) fn test_of_story(&self, story: &str) -> Option<RegressionTest> {
        let mut wanted: Json = serde_json::from_str(story).ok()?;
        let written = Draft::read(self.sharing_source(), &self.set).ok()?.to_json();
        for field in OF_THE_CLUSTER.into_iter().filter(|field| written.get(field).is_some()) {
            wanted.as_object_mut()?.entry(field).or_insert_with(|| written[field].clone());
        }
        self.test_with(&wanted)
    }

    /// The changes to the user's file that make it `wanted`; `None` if there is no such file, or the result does not fail.
    fn test_with(&self, wanted: &Json) -> Option<RegressionTest> {
        let base = self.own_file()?;
        let written = Draft::read(self.sharing_source(), &[]).ok()?.to_json();
        let mut file = json!({ "version": written["version"], "extends": base.file_name()?.to_str()? });
        file["about"] = wanted["about"].clone();
        file.as_object_mut()?.extend(extension::changes(&written, wanted));
        // The test keeps its own expectation, whatever becomes of that of its base.
        file.as_object_mut()?.shift_remove("expect");
        file["expect"] = wanted["expect"].clone();
        let mut candidates = self.with_roles(&file).into_iter().chain([file]);
        let mut file = candidates.find(|file| self.is_violated(&file.to_string()))?;

        let failing = self.failures_on_other_rings(&file);
        let follows_the_ring = failing >= FAILING_SEEDS_MIN;
        // Each node draws its own service times, so with other nodes in its roles a race may need another seed.
        if follows_the_ring && failing < OTHER_SEEDS.count() {
            file["sweep"] = json!({ "seeds": SEEDS_OF_A_RACE, "axes": null });
        }
        Some(RegressionTest { base: base.into(), file, follows_the_ring })
    }

    /// With how many of the other seeds a test fails; 0 unless its roles say all that it needs of the ring.
    fn failures_on_other_rings(&self, test: &Json) -> usize {
        // Roles do not tell whether a node that joins takes the key.
        let has_join = test["script"].as_array().into_iter().flatten().any(|step| step.get("join").is_some());
        if has_join || !test["roles"].is_object() {
            return 0;
        }
        let mut reseeded = test.clone();
        let mut failing = 0;
        for seed in OTHER_SEEDS {
            reseeded["seed"] = seed.into();
            failing += usize::from(self.is_violated(&reseeded.to_string()));
        }
        failing
    }

    /// A test that finds its nodes by the key of its story; `None` unless that is a script on one key.
    fn with_roles(&self, file: &Json) -> Option<Json> {
        let (loaded, _) = self.neighbour(&file.to_string()).loaded().ok()?;
        let spec = &loaded.settings.first()?.spec;
        let key = key_of_the_story(spec)?;
        let script = spec.script.encode().to_string();
        let roles = current_roles(spec, &loaded.files, &key, |name| script.contains(&Json::from(name).to_string()));

        let mut fields = file.as_object()?.clone();
        let script_index = fields.keys().position(|field| field == "script")?;
        fields.shift_insert(script_index, "roles".into(), roles.encode());
        let mut test = Json::from(fields);

        // The delay of a region that the base gains later would upset the story's timing.
        if spec.network.between_regions.is_none() && !file["network"]["within_region"].is_null() {
            test["network"]["between_regions"] = file["network"]["within_region"].clone();
        }
        Some(test)
    }

    /// A scenario beside this one.
    fn neighbour(&self, text: &str) -> Scenario {
        let source = Derived { name: "test.json".into(), text: text.into(), of: self.source.clone() };
        Scenario::from_source(source).max_memory(self.max_memory)
    }

    /// Whether a scenario beside this one violates an expectation.
    pub(super) fn is_violated(&self, text: &str) -> bool {
        self.neighbour(text).run().is_ok_and(|run| run.status() == Status::Violated)
    }
}

/// The only key of a script without load. Keys at one position count as one, and those of the control as none.
fn key_of_the_story(spec: &Spec) -> Option<String> {
    if !spec.clients.is_empty() {
        return None;
    }
    let mut keys = Vec::new();
    for step in &spec.script {
        if !step.name.as_ref().is_some_and(|name| name.starts_with("control-")) {
            keys.extend(step.action.keys().iter().map(ToString::to_string));
        }
    }
    let position = |key: &str| spec.keys.get(key).and_then(|key| key.at);
    let last = keys.pop()?;
    let are_one = keys.iter().all(|key| *key == last || position(key).is_some() && position(key) == position(&last));
    are_one.then_some(last)
}

/// Gives `written` the fields that differ between two encoded scenarios, except those that are `kept`.
fn take_changes(written: &mut Json, [before, after]: [&Json; 2], kept: &[&str]) {
    let names =
        [&*written, before, after].map(|json| json.as_object().into_iter().flatten().map(|(name, _)| name.clone()));
    for name in Vec::from_iter(names.into_iter().flatten()) {
        match name.as_str() {
            name if kept.contains(&name) || before[name] == after[name] => {}
            // A store has defaults for some of these fields.
            "network" => take_changes(&mut written["network"], [&before["network"], &after["network"]], &[]),
            name => written[name] = after[name].clone(),
        }
    }
}

impl RegressionTest {
    /// The text of a file in this directory.
    pub fn text_in(&self, directory: &Path) -> String {
        let folder = relative(directory, self.base.parent().unwrap_or(Path::new("")));
        let from_there = |name: &str| if Path::new(name).has_root() { name.into() } else { format!("{folder}{name}") };
        let mut file = self.file.clone();
        file["extends"] = from_there(file["extends"].as_str().unwrap_or_default()).into();
        with_files_renamed(&layout::text(&file), from_there)
    }

    /// What the test sets of the cluster, so that it does not follow its base there.
    fn own_settings(&self) -> Vec<String> {
        let mut paths = Vec::new();
        push_paths(&self.file["cluster"], "cluster", &mut paths);
        if self.file["script"].as_array().into_iter().flatten().any(sets_a_quorum) {
            paths.push("the clients' own quorums".into());
        }
        paths
    }
}

fn sets_a_quorum(step: &Json) -> bool {
    let Some(fields) = step.as_object() else { return false };
    let has_quorum = |action: &Json| ["n", "r", "w", "quorum"].iter().any(|field| action.get(field).is_some());
    step["client"] != PROBING_CLIENT && fields.values().any(has_quorum)
}

/// Where a test of a user's file does not follow that file, if anywhere. Without an extension, it has to stand alone.
pub(super) fn limits(extension: Option<&RegressionTest>) -> Option<String> {
    let Some(test) = extension else {
        return Some(
            "the test has a copy of the cluster, since its story does not fail on top of your file; mend that copy too"
                .into(),
        );
    };
    let mut limits = Vec::new();
    let settings = test.own_settings();
    if !settings.is_empty() {
        limits.push(format!(
            "the test sets {} itself, whatever its base has",
            list(settings.iter().map(String::as_str), 4)
        ));
    }
    if !test.follows_the_ring {
        limits.push("the test depends on the ring, so write it again when the nodes or tokens change".into());
    }
    (!limits.is_empty()).then(|| limits.join("; "))
}

fn push_paths(value: &Json, path: &str, paths: &mut Vec<String>) {
    match value {
        Json::Object(fields) => {
            fields.iter().for_each(|(name, field)| push_paths(field, &format!("{path}.{name}"), paths))
        }
        Json::Null => {}
        _ => paths.push(path.into()),
    }
}

/// The way from one directory to another, with a slash after each step on any system. The first need not exist yet.
fn relative(from: &Path, to: &Path) -> String {
    let [from, to] = [from, to].map(real_path);
    let shared = from.components().zip(to.components()).take_while(|(step, other)| step == other).count();
    let up = if shared == 0 { 0 } else { from.components().count() - shared };
    let down = to.components().skip(shared).filter(|step| *step != Component::RootDir);
    "../".repeat(up) + &String::from_iter(down.map(|step| format!("{}/", step.as_os_str().to_string_lossy())))
}

/// The absolute path without links, since `..` leaves the directory that a link leads to.
fn real_path(path: &Path) -> PathBuf {
    let path = std::path::absolute(Path::new(".").join(path)).unwrap_or_else(|_| path.into());
    let real = |known: &Path| Some(known.canonicalize().ok()?.join(path.strip_prefix(known).ok()?));
    path.ancestors().find_map(real).unwrap_or_else(|| path.clone())
}
