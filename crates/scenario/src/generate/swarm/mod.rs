//! Prepares a scenario for `check`: adds faults if it has none, and samples a different configuration for each seed.
//!
//! Runs that differ only in their random numbers find only the bugs that one configuration exposes. So each seed also
//! samples the frequency and length of its faults and, in the built-in profile, the cluster's mechanisms (Groce, Zhang,
//! Eide, Chen, Regehr, "Swarm Testing", 2012). The sampled values are a function of the scenario and the seed. Each
//! field has its own random stream, so adding a field does not change the others. Values that the file sets are never
//! overridden.

mod chaos;
mod fault_kinds;
mod lost_disk;
mod pinned;
mod profile;
mod rare_settings;
mod sampler;
mod stores;

use std::borrow::Cow;

pub use chaos::CRASH_DISK_WEIGHTS;
use dynamo_sim_core::check::{Property, ViolatedPrecondition};
use dynamo_sim_core::kernel::Span;
pub use fault_kinds::{FaultKind, Remedy};
pub use pinned::PinnedField;
use sampler::FieldSampler;

use crate::decode::{Decode, defaults};
use crate::errors::Errors;
use crate::name_table::NameTable;
use crate::shorthand::short_forms::expand_path;
use crate::source::Source;
use crate::spec::{Chaos, Expectation, FaultSearch, Spec};
use crate::syntax::json::Node;
use crate::{Draft, Loaded};

/// The name that selects the built-in profile in place of a file name.
pub const BUILT_IN: &str = "@check";

/// The default time for a file's cluster to converge: ten rounds of hints or anti-entropy, whichever is slower by
/// default.
const DEFAULT_SETTLE: Span = dynamo_sim_core::measure::REPAIR_SETTLE_TIME;

/// The additions that `check` makes to a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Additions {
    /// Only the expectation that all properties hold, if the file expects none.
    Expectation,
    /// Everything in [`Additions::Expectation`], plus random faults if the file has none, and the values sampled for
    /// each seed.
    Chaos,
}

/// The rules by which a release generates the runs of `check`. Earlier ones remain so that stored runs can be repeated.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Generator {
    /// Before 0.15, all faults are independent.
    IndependentFaults,
    /// In 0.15, a file with its own faults gets no cool-down, and no client is cut off.
    FirstEpisodes,
    /// In 0.16, the wipes of a run may hit every node.
    UnlimitedWipes,
    /// In 0.17, no disk is lost unless the file says so, and `failures` turn the random faults off.
    NoAddedLostDisks,
    Current,
}

/// A generator of the per-seed scenarios that `check` simulates. The file is read once for all seeds.
#[derive(Clone)]
pub struct Swarm<'a> {
    draft: Draft<'a>,
    additions: Additions,
    is_built_in: bool,
    /// The command-line overrides, as path and value.
    overrides: Vec<(String, String)>,
    /// The scenario's configuration of random faults.
    chaos: Option<Chaos>,
    /// The length of the interval in which faults may start.
    chaos_duration: Span,
    chaos_start: Span,
    duration: Option<Span>,
    settle: Span,
    /// The names of the initial members.
    members: Vec<String>,
    has_spares: bool,
    /// Whether at least N + 1 members would remain after a random leave.
    may_shrink: bool,
    has_clients: bool,
    /// Whether the scenario has clients, and no faults other than those of `chaos`.
    is_fault_free: bool,
    chaos_added: bool,
    properties_added: bool,
    settle_replaced: bool,
    /// Whether a sweep axis sets any weight in `chaos.crash.disk`. The weights are relative, so `check` must then leave
    /// the others alone, or it would change the meaning of the swept ones.
    sweeps_disks: bool,
    sweeps_chaos: bool,
    /// `None` selects the faults of the releases before 0.15, so that their stored runs can be repeated.
    search: Option<FaultSearch>,
    own_seed: u64,
    /// The indices of the expectations for which some runs lose a disk.
    lost_disk_expectations: Vec<usize>,
}

/// Loads a scenario with the faults and settings that `check` samples for `seed`, which defaults to the scenario's own.
/// Also returns the seed that was used.
///
/// # Errors
/// Returns all errors in the scenario.
pub fn load(source: &dyn Source, overrides: &[(String, String)], seed: Option<u64>) -> Result<(Loaded, u64), Errors> {
    Swarm::read(source, overrides, Additions::Chaos)?.load_seed(seed)
}

impl<'a> Swarm<'a> {
    /// Reads a scenario and applies `overrides`, which are paths and values as for `--set`.
    ///
    /// # Errors
    /// Returns all errors that the scenario has before any values are sampled.
    pub fn read(
        source: &'a dyn Source,
        overrides: &[(String, String)],
        additions: Additions,
    ) -> Result<Swarm<'a>, Errors> {
        Swarm::read_for(Generator::Current, source, overrides, additions)
    }

    /// Like [`Swarm::read`], with the rules of any release.
    pub fn read_for(
        generator: Generator,
        source: &'a dyn Source,
        overrides: &[(String, String)],
        additions: Additions,
    ) -> Result<Swarm<'a>, Errors> {
        let mut draft = Draft::read(source, overrides)?;
        let Loaded { base, settings, .. } = draft.understand()?;
        let has_regions = settings.iter().any(|setting| NameTable::of(&setting.spec).regions.len() > 1);
        let properties_added = base.expect.iter().all(|expectation| expectation.property.is_none());
        if properties_added {
            draft.append("expect", &Expectation::of_property("all", None));
        }
        let is_fault_free = is_fault_free(&base) && (generator == Generator::Current || base.failures.is_none());
        let chaos_added = additions == Additions::Chaos && base.chaos.is_none() && is_fault_free;
        let has_chaos = additions == Additions::Chaos && (chaos_added || base.chaos.is_some());
        let may_lose_disk = has_chaos
            && generator == Generator::Current
            && source.name() != BUILT_IN
            && !lost_disk::is_ruled_out(&draft, &base);
        let lost_disk_expectations = if may_lose_disk { lost_disk::asking_expectations(&base) } else { Vec::new() };
        if chaos_added {
            draft.set("chaos", &defaults::<Chaos>().encode_node(), "added")?;
        }
        let needs_cool_down = match generator {
            Generator::UnlimitedWipes | Generator::NoAddedLostDisks | Generator::Current => !base.clients.is_empty(),
            Generator::IndependentFaults | Generator::FirstEpisodes => {
                chaos_added || is_fault_free && !Draft::read(source, &[])?.says("chaos")
            }
        };
        let lacks_settle = additions == Additions::Chaos && needs_cool_down && base.settle == Span::ZERO;
        let settle_replaced = lacks_settle && draft.says("settle");
        if lacks_settle {
            add_cool_down(&mut draft, &base)?;
        }
        let [sweeps_disks, sweeps_chaos] = ["chaos.crash.disk.", "chaos"].map(|prefix| sweeps_prefix(&base, prefix));
        let nodes = NameTable::of(&base).nodes;
        let members = Vec::from_iter(nodes.iter().filter(|node| node.member).map(|node| node.name.clone()));
        let chaos = base.chaos.or_else(|| chaos_added.then(defaults));
        let from = chaos.as_ref().and_then(|chaos| chaos.from).unwrap_or(base.warmup);
        let to = chaos.as_ref().and_then(|chaos| chaos.to).or(base.duration).unwrap_or(from);
        let is_built_in = source.name() == BUILT_IN;
        let search = (generator != Generator::IndependentFaults).then(|| FaultSearch {
            fixed: chaos::fixed_fields(&draft, is_built_in, sweeps_chaos),
            cuts_off_clients: generator >= Generator::UnlimitedWipes && (is_built_in || has_regions),
            // The built-in profile asserts only what holds however much data is lost.
            wipes_one_node: generator >= Generator::NoAddedLostDisks
                && !is_built_in
                && settings.iter().any(|setting| chaos::has_wipes(&setting.spec))
                && !chaos::specifies_wipes(&draft, sweeps_chaos),
        });
        Ok(Swarm {
            draft,
            additions,
            is_built_in,
            overrides: overrides.iter().map(|(path, value)| (expand_path(path), value.clone())).collect(),
            chaos,
            chaos_duration: Span(to.0.saturating_sub(from.0)),
            chaos_start: from,
            duration: base.duration,
            settle: base.settle,
            has_spares: nodes.len() > members.len(),
            may_shrink: members.len() > base.cluster.replication.n as usize + 1,
            members,
            has_clients: !base.clients.is_empty(),
            is_fault_free,
            chaos_added,
            properties_added,
            settle_replaced,
            sweeps_disks,
            sweeps_chaos,
            search,
            own_seed: base.seed.0,
            lost_disk_expectations,
        })
    }

    /// Implements [`load`].
    pub fn load_seed(&self, seed: Option<u64>) -> Result<(Loaded, u64), Errors> {
        let seed = seed.unwrap_or(self.own_seed);
        let mut loaded =
            if self.loses_disk(seed) { self.draft_with_lost_disk(seed)?.understand()? } else { self.loaded(seed)? };
        loaded.has_chaos_flag = true;
        Ok((loaded, seed))
    }

    /// Returns whether `check` added the expectation `all` because the file expects no property.
    pub fn has_added_properties(&self) -> bool {
        self.properties_added
    }

    /// Returns whether `check` replaced an explicit `settle` of zero.
    pub fn has_replaced_settle(&self) -> bool {
        self.settle_replaced
    }

    /// Returns whether the scenario has clients, but no random faults because it has faults of its own.
    pub fn has_only_own_faults(&self) -> bool {
        self.additions == Additions::Chaos && self.has_clients && self.chaos.is_none()
    }

    /// Returns whether a check is pointless unless some fault has an effect.
    pub fn expects_faults(&self) -> bool {
        let is_turned_off = self.chaos.as_ref().is_some_and(|chaos| chaos.enabled_class_names().is_empty());
        self.additions == Additions::Chaos && self.has_clients && !is_turned_off
    }

    /// Returns the notice that fault classes which the file does not mention are on by default. It must be computed
    /// before sampling, which adds fields for every enabled class.
    pub fn unnamed_classes_notice(&self) -> Option<String> {
        let notice = Chaos::implicit_classes_notice(&self.draft.tree)?;
        if self.additions != Additions::Chaos {
            return None;
        }
        (!self.is_built_in).then(|| format!("chaos: {notice}"))
    }

    /// Returns the seed that the scenario specifies.
    pub fn own_seed(&self) -> u64 {
        self.own_seed
    }

    /// Returns whether this is the built-in profile.
    pub fn is_built_in(&self) -> bool {
        self.is_built_in
    }

    /// Returns whether random faults were added because the file had no faults.
    pub fn has_added_chaos(&self) -> bool {
        self.chaos_added
    }

    /// Returns whether this is the built-in profile with all its fields sampled. Fields set on the command line are not
    /// sampled, which may make some states unreachable.
    pub fn is_whole_profile(&self) -> bool {
        self.is_built_in && self.additions == Additions::Chaos && self.overrides.is_empty()
    }

    /// Returns the values sampled for `seed`, as paths and values like those of `--set`.
    pub fn drawn(&self, seed: u64) -> Vec<(String, Node)> {
        let mut values = self.sample_fields(seed);
        if self.loses_disk(seed) {
            values.retain(|(path, _)| path != SEARCH_PATH);
            values.extend(self.lost_disk_fields(seed));
        }
        values
    }

    fn sample_fields(&self, seed: u64) -> Vec<(String, Node)> {
        let mut sampler = FieldSampler::new(seed, self.chaos_duration);
        if self.additions == Additions::Chaos {
            if self.is_built_in {
                profile::sample_cluster(&mut sampler);
                profile::sample_clients(&mut sampler);
                if !PACE_PATHS.iter().any(|path| self.is_overridden(path)) {
                    profile::sample_pace(&mut sampler);
                }
                profile::sample_fault_classes(&mut sampler);
                let is_register = sampler.stream("register").chance(0.15);
                if is_register {
                    profile::configure_as_register(&mut sampler);
                }
                profile::limit_linearizability_search(&mut sampler);
                match self.draft.store() {
                    Some(store) => stores::sample_for_store(&mut sampler, store, self.settle),
                    // Skip the extra settings if the command line overrides a `cluster` field. They depend on each
                    // other and on the rest of the cluster, so the override could make them invalid.
                    None if self.overrides.iter().any(|(path, _)| path.starts_with("cluster")) => {}
                    None => self.sample_extensions(&mut sampler, is_register),
                }
                if self.search.is_some() {
                    profile::sample_crash_scope(&mut sampler);
                }
                sampler.values.retain(|(path, _)| !self.is_overridden(path));
            }
            if let Some(chaos) = &self.chaos {
                for value in self.sample_chaos(&sampler, chaos) {
                    sampler.values.push((value.path(), value.encode()));
                }
                if let Some(search) = &self.search
                    && !self.draft.says(SEARCH_PATH)
                {
                    sampler.set(SEARCH_PATH, search);
                }
            }
        }
        sampler.values
    }

    /// Samples the fields that depend on the sampled cluster: rare settings, store mechanisms and the schedule.
    fn sample_extensions(&self, sampler: &mut FieldSampler, is_register: bool) {
        let may_vary = !self.overrides.iter().any(|(path, _)| path.starts_with("clients"))
            && !PACE_PATHS.iter().any(|path| self.is_overridden(path));
        if may_vary {
            let may_vary_replication = !stores::is_sampled(sampler);
            rare_settings::sample(sampler, is_register, may_vary_replication);
        }
        stores::sample(sampler, is_register);
        if may_vary {
            rare_settings::sample_schedule(sampler, is_register);
        }
        profile::skew_only_nodes(sampler);
    }

    /// Returns the decoded and validated scenario with the values sampled for `seed`.
    ///
    /// # Errors
    /// Returns all validation errors of the resulting scenario.
    pub fn loaded(&self, seed: u64) -> Result<Loaded, Errors> {
        self.draft(seed)?.understand()
    }

    /// Returns whether the scenario must be decoded again for each seed, with [`Swarm::loaded`]. That is so for the
    /// built-in profile, which also samples the cluster, and if a sweep axis sets `chaos`, which must happen after
    /// sampling. Otherwise [`Swarm::resample`] suffices, and all seeds have the same guarantees.
    pub fn decodes_each_seed(&self) -> bool {
        self.is_built_in || self.sweeps_chaos && self.additions == Additions::Chaos
    }

    /// Applies the values sampled for `seed` to a setting that was decoded for another seed.
    pub fn resample<'s>(&self, decoded: &'s Spec, seed: u64) -> Cow<'s, Spec> {
        let mut spec = Cow::Borrowed(decoded);
        if let Some(base_chaos) = self.chaos.as_ref()
            && self.additions == Additions::Chaos
            && !self.decodes_each_seed()
            && let Some(chaos) = &mut spec.to_mut().chaos
        {
            for value in &self.sample_chaos(&FieldSampler::new(seed, self.chaos_duration), base_chaos) {
                value.apply(chaos);
            }
        }
        if self.loses_disk(seed) {
            self.add_lost_disk(spec.to_mut(), seed);
        }
        spec
    }

    /// Returns the scenario with the crash disk weights that all seeds share, but without any seed-dependent values.
    pub fn base_draft(&self) -> Result<Draft<'a>, Errors> {
        let mut draft = self.draft.clone();
        if self.chooses_disk_weights() && self.chaos.as_ref().is_some_and(|chaos| chaos.crash.as_on().is_some()) {
            draft.set_encoded(&chaos::ChaosValue::DiskWeights.path(), &CRASH_DISK_WEIGHTS.encode_node(), "added")?;
        }
        Ok(draft)
    }

    /// Returns the scenario with the values sampled for `seed`, before decoding and validation. It lacks the added
    /// lost disk, which must withdraw no guarantee; [`Swarm::resample`] adds that.
    ///
    /// # Errors
    /// Fails if a sampled path cannot be resolved.
    pub fn draft(&self, seed: u64) -> Result<Draft<'a>, Errors> {
        let mut draft = self.draft.clone();
        for (path, value) in self.sample_fields(seed) {
            draft.set_encoded(&path, &value, &format!("seed {seed}"))?;
        }
        Ok(draft)
    }

    /// Returns whether the command line overrides this path, an ancestor or a descendant.
    fn is_overridden(&self, path: &str) -> bool {
        let is_ancestor =
            |outer: &str, inner: &str| inner.strip_prefix(outer).is_some_and(|rest| rest.starts_with('.'));
        self.overrides
            .iter()
            .any(|(overridden, _)| overridden == path || is_ancestor(overridden, path) || is_ancestor(path, overridden))
    }

    /// Returns whether `check` chooses the effect of crashes on disks, because the file leaves it unset.
    fn chooses_disk_weights(&self) -> bool {
        self.additions == Additions::Chaos
            && !self.is_built_in
            && !self.is_given("chaos.crash.disk")
            && !self.sweeps_disks
    }

    /// Returns whether the file or the command line sets a field of `chaos`.
    fn is_given(&self, path: &str) -> bool {
        // Before 0.15, setting an object on the command line, as in `chaos.crash=on`, also fixed all its defaults.
        self.draft.says(path) || self.search.is_none() && self.is_overridden(path)
    }
}

const SEARCH_PATH: &str = "fault_search";

/// The paths whose values depend on the pace of a run, that is, on its think time and duration. If the command line
/// sets one of them, the built-in profile keeps its default pace instead of sampling one.
const PACE_PATHS: [&str; 7] =
    ["duration", "warmup", "script", "windows", "clients.users.arrival", "chaos.from", "chaos.to"];

/// Gives the cluster time to recover after the load. Without it, a hint that will expire still counts as a copy.
fn add_cool_down(draft: &mut Draft<'_>, base: &Spec) -> Result<(), Errors> {
    draft.set("settle", &DEFAULT_SETTLE.encode_node(), "added")?;
    if base.expect.iter().any(needs_anti_entropy) {
        let settings = draft.understand()?.settings;
        let times = settings.iter().map(|setting| setting.spec.min_settle_for_repair());
        draft.set("settle", &times.fold(DEFAULT_SETTLE, Span::max).encode_node(), "added")?;
    }
    if !draft.says("measure.until_settled") {
        draft.set("measure.until_settled", &true.encode_node(), "added")?;
    }
    Ok(())
}

/// Returns whether an expectation names a property that requires time for anti-entropy.
fn needs_anti_entropy(expectation: &Expectation) -> bool {
    let Some(property) = expectation.property.as_deref().and_then(Property::from_name) else { return false };
    property.threats().any(|threat| threat == ViolatedPrecondition::FewRepairRounds)
}

/// Returns whether an axis sets a path that starts with `prefix`.
fn sweeps_prefix(base: &Spec, prefix: &str) -> bool {
    base.sweep.axes.iter().any(|axis| {
        let point_paths = axis.points.iter().flatten().flat_map(|point| point.set.iter().map(|(path, _)| path));
        point_paths.chain(axis.path.as_deref()).any(|path| path.starts_with(prefix))
    })
}

/// Returns whether a file has clients, and no faults in its script.
fn is_fault_free(base: &Spec) -> bool {
    let has_faults = base.script.iter().any(|step| step.action.is_fault());
    !base.clients.is_empty() && !has_faults
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::Memory;
    use crate::values::containers::Mechanism;

    const FILE: &str = r#"{ "version": 1, "duration": "10s", "cluster": { "nodes": 5 },
      "clients": [ { "name": "users", "arrival": "closed" } ] CHAOS }"#;

    fn read_swarm(source: &Memory) -> Swarm<'_> {
        Swarm::read(source, &[], Additions::Chaos).unwrap_or_else(|errors| panic!("{errors}"))
    }

    #[test]
    fn fault_free_file_gets_chaos_and_settle_time() {
        let source = Memory::new("x.json", &FILE.replace("CHAOS", ""));
        let swarm = read_swarm(&source);
        assert!(swarm.has_added_chaos());
        let loaded = swarm.loaded(3).unwrap_or_else(|errors| panic!("{errors}"));
        assert!(loaded.base.chaos.is_some() && loaded.base.settle == Span::from_secs(600));
        assert_eq!(loaded.base.expect.len(), 1);
        let as_is = Swarm::read(&source, &[], Additions::Expectation).unwrap_or_else(|errors| panic!("{errors}"));
        let loaded = as_is.loaded(3).unwrap_or_else(|errors| panic!("{errors}"));
        assert!(loaded.base.chaos.is_none() && loaded.base.settle == Span::ZERO && loaded.base.expect.len() == 1);
    }

    #[test]
    fn only_unset_fields_are_sampled() {
        let chaos = r#", "settle": "9s", "chaos": { "crash": { "every": "5s" }, "cut": "off", "wipe": "on" }"#;
        let source = Memory::new("x.json", &FILE.replace("CHAOS", chaos));
        let swarm = read_swarm(&source);
        assert!(!swarm.has_added_chaos());
        let (left, right) = (swarm.drawn(1), swarm.drawn(2));
        assert_eq!(left, swarm.drawn(1), "a seed draws one thing");
        assert_ne!(left, right);
        let paths: Vec<&str> = left.iter().map(|(path, _)| path.as_str()).collect();
        assert!(paths.contains(&"chaos.crash.for") && paths.contains(&"chaos.wipe.every"), "{paths:?}");
        assert!(!paths.contains(&"chaos.crash.every"), "the file says that");
        assert!(
            paths
                .iter()
                .all(|path| !path.starts_with("chaos.cut") && (path.starts_with("chaos.") || *path == SEARCH_PATH)),
            "{paths:?}"
        );
        let loaded = swarm.loaded(1).unwrap_or_else(|errors| panic!("{errors}"));
        assert_eq!(loaded.base.settle, Span::from_secs(9));
        assert!(matches!(loaded.base.chaos.expect("it has chaos").crash, Mechanism::On(_)));
    }

    #[test]
    fn resampling_matches_decoding_the_sampled_file() {
        let cases = [
            "",
            r#", "chaos": {}, "store": "cassandra-4.1""#,
            r#", "chaos": { "wipe": "on", "skew": { "for": "1s" }, "leave": "on", "cut": { "shapes": { "halves": 2 } } }"#,
            r#", "chaos": { "crash": { "disk": { "lost": 1 } }, "link": { "loss": 0.5 }, "down_at_once": 3 }"#,
            r#", "sweep": { "axes": [ { "name": "r", "path": "cluster.replication.r", "values": [1, 2, 9] } ] }"#,
        ];
        for case in cases {
            let source = Memory::new("x.json", &FILE.replace("CHAOS", case));
            let swarm = read_swarm(&source);
            assert!(!swarm.decodes_each_seed());
            let first = swarm.loaded(1).unwrap_or_else(|errors| panic!("{errors}")).settings;
            for seed in 2..8 {
                let decoded = swarm.loaded(seed).unwrap().settings;
                assert_eq!(decoded.len(), first.len());
                for (first, decoded) in first.iter().zip(&decoded).map(|(left, right)| (&left.spec, &right.spec)) {
                    assert_eq!(*swarm.resample(first, seed), *decoded, "{case}, {seed}");
                    assert_ne!(first, decoded);
                    let (before, now) = (first.guarantees(), decoded.guarantees());
                    assert!(Property::ALL.iter().all(|property| before(*property) == now(*property)), "{case}, {seed}");
                }
            }
        }
        let axis =
            r#", "chaos": {}, "sweep": { "axes": [ { "name": "e", "path": "chaos.crash.every", "values": ["1s"] } ] }"#;
        assert!(read_swarm(&Memory::new("x.json", &FILE.replace("CHAOS", axis))).decodes_each_seed());
    }

    /// Simulates nothing, because the configuration alone determines which properties are asserted.
    #[test]
    #[ignore = "slow"]
    fn built_in_profile_asserts_each_property_in_5_percent_of_seeds() {
        const SEEDS: u64 = 600;
        let source = Memory::new(BUILT_IN, include_str!("../../../../../scenarios/check.json"));
        let swarm = read_swarm(&source);
        let mut asserted = vec![0u64; Property::ALL.len()];
        let mut linearizable_count = 0;
        for seed in 1..=SEEDS {
            let base = swarm.loaded(seed).unwrap_or_else(|errors| panic!("seed {seed}: {errors}")).base;
            let threats = base.threats();
            for (property, asserted) in Property::ALL.iter().zip(&mut asserted) {
                *asserted += u64::from(threats.is_asserted(*property));
            }
            if seed == 200 {
                linearizable_count = asserted[Property::Linearizable as usize];
            }
        }
        let rarely_asserted: Vec<(&str, u64)> = Property::ALL
            .iter()
            .map(|property| property.name())
            .zip(asserted)
            .filter(|(_, n)| n * 20 < SEEDS)
            .collect();
        assert!(rarely_asserted.is_empty(), "asserted in so many of {SEEDS} seeds: {rarely_asserted:?}");
        assert!(linearizable_count >= 10, "a job of 200 seeds judges it {linearizable_count} times");
    }

    #[test]
    fn built_in_profile_is_valid_and_respects_overrides() {
        let source = Memory::new(BUILT_IN, include_str!("../../../../../scenarios/check.json"));
        let swarm = read_swarm(&source);
        for seed in 1..=50 {
            let loaded = swarm.loaded(seed).unwrap_or_else(|errors| panic!("seed {seed}: {errors}"));
            let built = crate::build::run_config(&loaded.settings[0].spec, seed, &loaded.files);
            built.unwrap_or_else(|error| panic!("seed {seed}: {error:?}"));
        }
        let set = [("cluster.replication.quorum", "strict"), ("chaos.crash", "off"), ("cluster.nodes", "9")];
        let set = set.map(|(path, value)| (path.to_string(), value.to_string()));
        let as_is = Swarm::read(&source, &[], Additions::Expectation).unwrap_or_else(|errors| panic!("{errors}"));
        assert!(swarm.is_whole_profile() && !as_is.is_whole_profile());
        let swarm = Swarm::read(&source, &set, Additions::Chaos).unwrap_or_else(|errors| panic!("{errors}"));
        assert!(!swarm.is_whole_profile(), "marks may be out of reach");
        let drawn = swarm.drawn(1);
        let is_overridden =
            |path: &str| set.iter().any(|(set, _)| path.starts_with(set.as_str()) || set.starts_with(path));
        assert!(drawn.iter().all(|(path, _)| !is_overridden(path)), "{drawn:?}");
        let base = swarm.loaded(1).unwrap_or_else(|errors| panic!("{errors}")).base;
        assert_eq!(crate::name_table::NameTable::of(&base).holders(), 9);
    }
}
