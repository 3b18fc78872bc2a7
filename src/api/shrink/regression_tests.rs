//! Builds regression tests that extend the user's scenario file. A test overrides only the fields that its
//! counterexample needs, so it picks up later changes to the cluster in that file.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_scenario::generate::with_files_renamed;
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_scenario::sweep::axis_labels;
use dynamo_sim_scenario::{Decode, Draft, Setting, diff, pretty_print, regression};
use dynamo_sim_search::exhaustive::PROBING_CLIENT;
use dynamo_sim_search::shrink::original_group_name;
use serde_json::{Value as Json, json};

use crate::api::files::overwrite_guard::is_same_path;
use crate::api::scenario::derived_source::DerivedSource;
use crate::api::{Error, Scenario, Status};

/// The fields of the user's file that describe the cluster rather than an experiment.
const CLUSTER_FIELDS: [&str; 6] = ["version", "store", "cluster", "addresses", "untested", "accept"];

/// A regression test that extends the scenario file `base`. Paths in `file` are relative to the directory of `base`.
pub(in crate::api) struct RegressionTest {
    base: PathBuf,
    file: Json,
}

impl Scenario {
    /// Returns the file that this scenario was loaded from, if it still exists with the same text.
    pub(in crate::api) fn source_file(&self) -> Option<&Path> {
        let has_same_text =
            |path: &&Path| Scenario::load(path).is_ok_and(|loaded| loaded.loader().text() == self.loader().text());
        self.file.as_deref().filter(|path| path.is_file()).filter(has_same_text)
    }

    /// Fails if a test would overwrite a file that it extends.
    pub(in crate::api) fn check_not_base(&self, path: &Path, is_test: bool) -> Result<(), Error> {
        let bases = self.loader().bases().into_iter().flatten().flat_map(|bases| bases.file_names()).map(Path::new);
        if self.file.as_deref().into_iter().chain(bases).any(|base| is_test && is_same_path(base, path)) {
            Err(Error::for_file(&path.to_string_lossy())(
                "cannot be overwritten because the test extends it; choose another name",
            ))
        } else {
            Ok(())
        }
    }

    /// Returns the user's file with the overrides and the axis values of `setting`.
    pub(super) fn draft_of(&self, setting: &Setting) -> Option<Draft<'_>> {
        let draft = Draft::read(self.loader(), &self.set).ok()?;
        Some(draft.combinations().find(|(values, _)| *values == axis_labels(&setting.values))?.1)
    }

    /// Converts `shrunk`, a standalone regression test for `setting`, into a test that extends the user's file.
    pub(in crate::api) fn test_from_shrunk(&self, setting: &Setting, shrunk: &Spec) -> Option<RegressionTest> {
        let draft = self.draft_of(setting)?;
        let mut target = draft.to_json();
        let before = draft.decode_with_all_defaults()?.encode();
        let after = shrunk.encode();
        apply_changes(&mut target, [&before, &after], &CLUSTER_FIELDS);
        target["about"] = after["about"].clone();
        target["expect"] = after["expect"].clone();
        let group_of = |client: &str| original_group_name(&setting.spec, client);
        self.build_test(&target, &group_of).or_else(|| {
            // The default `peer_timeout` is derived from the delays, which shrinking has changed.
            // Try again with the timeout set explicitly to the counterexample's value.
            let timeout = shrunk.cluster.coordination.peer_timeout.encode();
            target["cluster"]["coordination"]["peer_timeout"] = timeout;
            self.build_test(&target, &group_of)
        })
    }

    /// Converts a standalone counterexample of the exhaustive search into a test that extends the user's file.
    pub(in crate::api) fn test_from_counterexample(
        &self,
        counterexample: &str,
        groups: &BTreeMap<String, String>,
    ) -> Option<RegressionTest> {
        let mut target: Json = serde_json::from_str(counterexample).ok()?;
        let original = Draft::read(self.loader(), &self.set).ok()?.to_json();
        for field in CLUSTER_FIELDS.into_iter().filter(|field| original.get(field).is_some()) {
            target.as_object_mut()?.entry(field).or_insert_with(|| original[field].clone());
        }
        self.build_test(&target, &|client| groups.get(client).cloned())
    }

    /// Builds a test from the changes that turn the user's file into `target`. Returns `None` if there is no such file,
    /// or if the test does not fail.
    fn build_test(&self, target: &Json, group_of: &dyn Fn(&str) -> Option<String>) -> Option<RegressionTest> {
        let base = self.source_file()?;
        let original = Draft::read(self.loader(), &[]).ok()?.to_json();
        let mut file = json!({ "version": original["version"], "extends": base.file_name()?.to_str()? });
        file["about"] = target["about"].clone();
        mark_as_test(&mut file);
        let mut changes = diff::diff_from_base(&regression::inherited_fields(&original, target), target);
        changes.retain(|field, _| !["$schema", "origins", "expect", "accept"].contains(&field.as_str()));
        file.as_object_mut()?.extend(changes);
        file["expect"] = target["expect"].clone();
        dynamo_sim_scenario::extract(&mut file, &original, group_of);

        // If the test sets `within_region`, also set `between_regions`, so that the test still works if regions are
        // later added to the file that it extends.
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

    /// Creates a scenario from `text` that shares this scenario's data files, policies and memory limit.
    pub(in crate::api) fn derive(&self, text: &str) -> Scenario {
        let source = DerivedSource { name: "test.json".into(), text: text.into(), parent: self.shared_source() };
        Scenario::from_loader(source).max_memory(self.max_memory)
    }

    /// Returns whether the run of the scenario derived from `text` violates an expectation.
    pub(in crate::api) fn is_violated(&self, text: &str) -> bool {
        self.derive(text).run().is_ok_and(|run| run.status() == Status::Violated)
    }
}

/// Marks a standalone scenario as a regression test.
pub(in crate::api) fn mark_as_test(file: &mut Json) {
    file[regression::FIELD] = json!({});
}

/// Copies the fields that differ between two encoded scenarios from `after` into `target`, except those in `kept`.
pub(super) fn apply_changes(target: &mut Json, [before, after]: [&Json; 2], kept: &[&str]) {
    let names =
        [&*target, before, after].map(|json| json.as_object().into_iter().flatten().map(|(name, _)| name.clone()));
    for name in names.into_iter().flatten().collect::<Vec<_>>() {
        match name.as_str() {
            name if kept.contains(&name) || before[name] == after[name] => {}
            // Copy only the changed fields of `network`, since the scenario's `store` supplies defaults for some of
            // them.
            "network" => apply_changes(&mut target["network"], [&before["network"], &after["network"]], &[]),
            name => target[name] = after[name].clone(),
        }
    }
}

impl RegressionTest {
    /// Returns the test as the text of a file beside the one that it extends.
    pub(super) fn text(&self) -> String {
        self.file.to_string()
    }

    /// Returns the test as the text of a file in `directory`.
    pub(crate) fn text_in(&self, directory: &Path) -> String {
        let folder = relative_path(directory, self.base.parent().unwrap_or(Path::new("")));
        let relocate = |name: &str| if Path::new(name).has_root() { name.into() } else { format!("{folder}{name}") };
        let mut file = self.file.clone();
        file["extends"] = relocate(file["extends"].as_str().unwrap_or_default()).into();
        with_files_renamed(&pretty_print::format_pretty(&file), relocate)
    }

    /// Returns the cluster fields that the test overrides. Changing them in the base file has no effect on the test.
    fn overridden_settings(&self) -> Vec<String> {
        let mut paths = Vec::new();
        push_paths(&self.file["cluster"], "cluster", &mut paths);
        let items = |field: &str| self.file[field].as_array().into_iter().flatten();
        if items("script").any(sets_quorum) || items("clients").any(has_quorum) {
            paths.push("per-client quorums".into());
        }
        paths
    }
}

fn has_quorum(object: &Json) -> bool {
    ["n", "r", "w", "quorum"].iter().any(|field| object.get(field).is_some())
}

fn sets_quorum(step: &Json) -> bool {
    let Some(fields) = step.as_object() else { return false };
    step["client"] != PROBING_CLIENT && fields.values().any(has_quorum)
}

/// Returns a warning if some changes to the user's file would not carry over to the test. `extension` is `None` for a
/// standalone test, which has its own copy of the cluster.
pub(in crate::api) fn test_caveats(extension: Option<&RegressionTest>) -> Option<String> {
    let Some(test) = extension else {
        return Some(
            "the test contains its own copy of the cluster configuration, because the failure does not reproduce \
             when the test inherits from your file; apply your fix to that copy too"
                .into(),
        );
    };
    let mut caveats = Vec::new();
    let settings = test.overridden_settings();
    if !settings.is_empty() {
        caveats.push(format!(
            "the test overrides {}, so it is unaffected by changes to these values in the base file",
            truncated_list(settings.iter().map(String::as_str), 4)
        ));
    }
    if !test.file[regression::FIELD]["ring"].is_null() {
        caveats.push("the test depends on the ring layout, so it cannot pass if the nodes or tokens change".into());
    }
    (!caveats.is_empty()).then(|| caveats.join("; "))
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

/// Returns the relative path from one directory to another, with a forward slash after each component on any platform.
/// `from` need not exist yet.
fn relative_path(from: &Path, to: &Path) -> String {
    let [from, to] = [from, to].map(real_path);
    let shared = from.components().zip(to.components()).take_while(|(component, other)| component == other).count();
    let up = if shared == 0 { 0 } else { from.components().count() - shared };
    let down = to.components().skip(shared).filter(|component| *component != Component::RootDir);
    "../".repeat(up) + &String::from_iter(down.map(|component| format!("{}/", component.as_os_str().to_string_lossy())))
}

/// Returns the absolute path with symbolic links resolved, since `..` leaves the directory that a link points to.
fn real_path(path: &Path) -> PathBuf {
    let path = std::path::absolute(Path::new(".").join(path)).unwrap_or_else(|_| path.into());
    let resolve = |ancestor: &Path| Some(ancestor.canonicalize().ok()?.join(path.strip_prefix(ancestor).ok()?));
    path.ancestors().find_map(resolve).unwrap_or_else(|| path.clone())
}
