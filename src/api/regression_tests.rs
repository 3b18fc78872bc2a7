//! Regression tests that extend the user's file. They set only what their story needs, so they follow that file's cluster.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use serde_json::{Value as Json, json};

use super::derived_source::Derived;
use super::inputs::is_same_path;
use super::{Error, Scenario, Status};
use crate::campaign::shrink::requests::group_of_client;
use crate::campaign::stories::PROBING_CLIENT;
use crate::measure::humanize::truncated_list;
use crate::scenario::combinations::labels;
use crate::scenario::decode::Decode;
use crate::scenario::rewrite::with_files_renamed;
use crate::scenario::spec::Spec;
use crate::scenario::{Draft, Setting, extension, layout, regression};

/// The fields of the user's file that describe its cluster and no experiment.
const OF_THE_CLUSTER: [&str; 5] = ["version", "store", "cluster", "addresses", "untested"];

/// A test whose paths begin at the folder of its base.
pub(super) struct RegressionTest {
    base: PathBuf,
    file: Json,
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
        let group_of = |client: &str| group_of_client(&setting.spec, client);
        self.test_with(&wanted, &group_of).or_else(|| {
            // In version 2 this timeout follows the delays, which the story has replaced.
            let timeout = shrunk.cluster.coordination.peer_timeout.encode();
            wanted["cluster"]["coordination"]["peer_timeout"] = timeout;
            self.test_with(&wanted, &group_of)
        })
    }

    /// The test with a story of the exhaustive search, which is given as a file that stands alone.
    pub(super) fn test_of_story(&self, story: &str, groups: &BTreeMap<String, String>) -> Option<RegressionTest> {
        let mut wanted: Json = serde_json::from_str(story).ok()?;
        let written = Draft::read(self.sharing_source(), &self.set).ok()?.to_json();
        for field in OF_THE_CLUSTER.into_iter().filter(|field| written.get(field).is_some()) {
            wanted.as_object_mut()?.entry(field).or_insert_with(|| written[field].clone());
        }
        self.test_with(&wanted, &|client| groups.get(client).cloned())
    }

    /// The changes to the user's file that make it `wanted`; `None` if there is no such file, or the result does not fail.
    fn test_with(&self, wanted: &Json, group_of: &dyn Fn(&str) -> Option<String>) -> Option<RegressionTest> {
        let base = self.own_file()?;
        let written = Draft::read(self.sharing_source(), &[]).ok()?.to_json();
        let mut file = json!({ "version": written["version"], "extends": base.file_name()?.to_str()? });
        file["about"] = wanted["about"].clone();
        mark_as_test(&mut file);
        let mut changes = extension::changes(&regression::inherited(&written, wanted), wanted);
        changes.retain(|field, _| !["$schema", "origins", "expect"].contains(&field.as_str()));
        file.as_object_mut()?.extend(changes);
        file["expect"] = wanted["expect"].clone();
        regression::groups::extract(&mut file, &written, group_of);

        // A test with its own delays needs one for the regions that its base may gain.
        let network = file["network"].clone();
        let has_region_delays = !network["between_regions"].is_null() || !network["round_trips"].is_null();
        if !network["within_region"].is_null() && !has_region_delays {
            file["network"]["between_regions"] = network["within_region"].clone();
        }

        if !self.is_violated(&file.to_string()) {
            return None;
        }
        Some(RegressionTest { base: base.into(), file: self.guard_against_ring_changes(file)? })
    }

    /// A scenario beside this one.
    pub(super) fn neighbour(&self, text: &str) -> Scenario {
        let source = Derived { name: "test.json".into(), text: text.into(), of: self.source.clone() };
        Scenario::from_source(source).max_memory(self.max_memory)
    }

    /// Whether a scenario beside this one violates an expectation.
    pub(super) fn is_violated(&self, text: &str) -> bool {
        self.neighbour(text).run().is_ok_and(|run| run.status() == Status::Violated)
    }
}

/// Marks a scenario that stands alone as a regression test.
pub(super) fn mark_as_test(file: &mut Json) {
    file[regression::FIELD] = json!({});
}

/// Gives `written` the fields that differ between two encoded scenarios, except those that are `kept`.
fn take_changes(written: &mut Json, [before, after]: [&Json; 2], kept: &[&str]) {
    let names =
        [&*written, before, after].map(|json| json.as_object().into_iter().flatten().map(|(name, _)| name.clone()));
    for name in names.into_iter().flatten().collect::<Vec<_>>() {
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
        let items = |field: &str| self.file[field].as_array().into_iter().flatten();
        if items("script").any(sets_a_quorum) || items("clients").any(has_quorum) {
            paths.push("the clients' own quorums".into());
        }
        paths
    }
}

fn has_quorum(object: &Json) -> bool {
    ["n", "r", "w", "quorum"].iter().any(|field| object.get(field).is_some())
}

fn sets_a_quorum(step: &Json) -> bool {
    let Some(fields) = step.as_object() else { return false };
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
            truncated_list(settings.iter().map(String::as_str), 4)
        ));
    }
    if !test.file[regression::FIELD]["ring"].is_null() {
        limits.push("the test depends on the ring, so it cannot pass once the nodes or tokens change".into());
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
