//! Determines which consistency properties a configuration guarantees, by finding the preconditions that it violates
//! (`ViolatedPrecondition`s). The preconditions of each property are listed in `check::assumptions`.

mod faults;
mod lifetimes;
mod settling;
#[cfg(test)]
mod tests;
mod threats;
mod timestamps;
mod writers;

use std::rc::Rc;

use dynamo_sim_core::check::{Guarantee, Property, ViolatedPrecondition};
use dynamo_sim_core::protocol::{Quorum, RepairMode, WriteCoordinator};

use super::effects::key_sharing::KeySharingClients;
use super::effects::{Timeline, Timing};
use super::quorums::{QuorumRequirement, QuorumRequirements};
use crate::name_table::{NameTable, any_action};
use crate::spec::*;

/// Returns the smallest R, the smallest W and the largest N among the scenario's operations, and whether all of them
/// use strict quorums.
pub(crate) fn weakest_quorum(spec: &Spec) -> (u32, u32, u32, bool) {
    let requirements = QuorumRequirements::from_spec(spec, &NameTable::of(spec));
    let min_count = |requirements: &[QuorumRequirement]| {
        requirements.iter().map(|requirement| requirement.responses.count).min().expect("there is a read and a write")
    };
    let is_strict = requirements.iter().all(|requirement| requirement.quorum == Quorum::Strict);
    (min_count(&requirements.reads), min_count(&requirements.writes), requirements.max_n(), is_strict)
}

/// Returns whether any client may write.
pub(crate) fn has_writes(spec: &Spec) -> bool {
    spec.clients.iter().any(ClientGroup::writes) || any_action(spec, is_write)
}

fn is_write(action: &Action) -> bool {
    matches!(action, Action::Put(_) | Action::Delete(_) | Action::Update(_))
}

/// The configuration as seen by one set of clients that share keys, with the facts that most preconditions depend on.
struct KeySetFacts<'a> {
    spec: &'a Spec,
    clients: KeySharingClients<'a>,
    name_table: Rc<NameTable>,
    script: Rc<ScriptFacts>,
    timing: Rc<Timing<'a>>,
    requirements: QuorumRequirements<'a>,
    intersects: bool,
    /// Whether all operations need responses from owners.
    strict: bool,
    /// Whether the cluster is assumed to keep running after the simulated run ends.
    runs_forever: bool,
}

/// Facts that follow from the timing of the script.
struct ScriptFacts {
    heals: bool,
    has_overlapping_writes: bool,
    /// The latest end of any operation, in nanoseconds.
    operations_end: u64,
}

impl ScriptFacts {
    fn from_spec(spec: &Spec, name_table: &NameTable) -> ScriptFacts {
        let timeline = Timeline::new(spec, name_table);
        let operations = (0..spec.script.len()).filter(|index| spec.script[*index].action.is_operation());
        ScriptFacts {
            heals: timeline.all_faults_heal(),
            has_overlapping_writes: writers::has_overlapping_writes(spec, &timeline),
            operations_end: operations.map(|index| timeline.latest_end(index)).max().unwrap_or(0),
        }
    }
}

impl<'a> KeySetFacts<'a> {
    fn per_key_set(spec: &'a Spec) -> Vec<KeySetFacts<'a>> {
        let name_table = Rc::new(NameTable::of(spec));
        let script = Rc::new(ScriptFacts::from_spec(spec, &name_table));
        let timing = Rc::new(Timing::new(spec));
        let parts = KeySharingClients::partition(spec).into_iter().map(|clients| {
            let requirements = QuorumRequirements::for_clients(spec, &name_table, &clients);
            let intersects = requirements.intersect(&requirements.reads, &requirements.writes);
            let strict = requirements.iter().all(QuorumRequirement::needs_owners);
            let facts = KeySetFacts {
                spec,
                clients,
                name_table: Rc::clone(&name_table),
                script: Rc::clone(&script),
                timing: Rc::clone(&timing),
                requirements,
                intersects,
                strict,
                runs_forever: false,
            };
            KeySetFacts { intersects: intersects || facts.has_constant_keys(), ..facts }
        });
        parts.collect()
    }

    fn groups(&self) -> impl Iterator<Item = &'a ClientGroup> {
        self.clients.groups.iter().copied()
    }

    /// Returns whether these clients' keys always keep their initial values at every owner: the scenario has writes,
    /// but only to other keys, and no owner can lack a copy. Reading from any single owner is then as good as a quorum.
    fn has_constant_keys(&self) -> bool {
        let is_written = self.groups().any(ClientGroup::writes) || self.operations().any(|step| is_write(&step.action));
        !is_written && has_writes(self.spec) && !self.may_lack_copies()
    }

    fn may_lack_copies(&self) -> bool {
        self.may_lose_data()
            || self.changes_membership()
            || self.spec.failures.is_some()
            || self.has(ViolatedPrecondition::CopiesChange)
    }

    /// Returns the scripted operations, if they use these keys.
    fn operations(&self) -> impl Iterator<Item = &'a Step> {
        let steps = if self.clients.has_script { &self.spec.script[..] } else { &[] };
        steps.iter().filter(|step| step.action.is_operation())
    }

    fn name_table(&self) -> &NameTable {
        &self.name_table
    }

    fn has_levels(&self) -> bool {
        self.requirements.iter().any(|requirement| requirement.responses.level.is_some())
    }

    /// Returns whether reads write their result back to enough replicas that every later read contacts one of them.
    fn writes_back(&self) -> bool {
        let repair = self.spec.cluster.read_repair.as_on();
        repair.is_some_and(|repair| repair.mode == RepairMode::Blocking && repair.chance >= 1.0)
            && self.requirements.intersect(&self.requirements.reads, &self.requirements.reads)
    }

    /// Returns the maximum number of entries in a vector clock, if there is a limit.
    fn max_clock_entries(&self) -> Option<u32> {
        match &self.spec.cluster.versioning {
            Versioning::VectorClock(clock) => clock.max_entries.0,
            _ => None,
        }
    }

    /// Returns whether vector clocks may be truncated, because there are more writers than entries or nodes restart
    /// under new identities.
    fn prunes_clocks(&self) -> bool {
        let client_driven = self.groups().filter(|group| matches!(group.routing, Routing::ClientDriven(_))).count();
        let only_owners_coordinate = self.requirements.writes.iter().all(|write| write.quorum == Quorum::Strict)
            && self.spec.cluster.coordination.write_coordinator != WriteCoordinator::Contacted
            && !self.changes_membership()
            && !self.has(ViolatedPrecondition::CopiesChange)
            && self.spec.failures.is_none();
        let nodes = self.name_table().nodes.len();
        let actors =
            client_driven + if only_owners_coordinate { nodes.min(self.requirements.max_n() as usize) } else { nodes };
        self.max_clock_entries()
            .is_some_and(|max| actors > max as usize || self.may_lose_data() || self.loses_unflushed_writes())
    }

    fn keeps_old_identity(&self) -> bool {
        match &self.spec.cluster.versioning {
            Versioning::VectorClock(clock) => !clock.new_id_after_wipe,
            Versioning::Dotted(dotted) => !dotted.new_id_after_wipe,
            Versioning::LastWriteWins(_) | Versioning::NewestSibling => false,
        }
    }

    fn guarantee(&self, property: Property) -> Guarantee {
        property.standing_under(|threat| self.has(threat))
    }
}

impl Spec {
    /// Returns whether a property is guaranteed, may hold, or cannot hold under this configuration.
    pub fn guarantee(&self, property: Property) -> Guarantee {
        self.guarantees()(property)
    }

    /// Like [`Spec::guarantee`], but returns a closure, so that the configuration is analyzed only once.
    pub fn guarantees(&self) -> impl Fn(Property) -> Guarantee {
        let threats = self.threats();
        move |property| property.standing_under(|threat| threats.has(threat))
    }

    /// Returns whether a property is guaranteed for the named client group. `None` or an unknown name means all
    /// clients.
    pub fn is_guaranteed_for(&self, group: Option<&str>, property: Property) -> bool {
        let threats = self.threats();
        !property.threats().any(|threat| threats.affects_group(group, threat))
    }

    pub fn threats(&self) -> Threats<'_> {
        Threats(KeySetFacts::per_key_set(self))
    }
}

/// The property preconditions that a scenario violates.
pub struct Threats<'a>(Vec<KeySetFacts<'a>>);

impl Threats<'_> {
    /// Also includes violations that would take longer than the run to occur.
    pub fn including_long_term(mut self) -> Self {
        for facts in &mut self.0 {
            facts.runs_forever = true;
        }
        self
    }

    /// Returns whether the expectation `"property": "all"` checks `property`. It does if all of the property's
    /// preconditions hold, with two exceptions that are ignored. One is late writes (`ViolatedPrecondition::OF_LATE_WRITES`), which
    /// most runs do not have. The other is a user's policy (`ViolatedPrecondition::OF_POLICIES`), which is assumed to be correct.
    pub fn is_asserted(&self, property: Property) -> bool {
        !property.threats().any(|threat| {
            !ViolatedPrecondition::OF_LATE_WRITES.contains(&threat)
                && !ViolatedPrecondition::OF_POLICIES.contains(&threat)
                && self.has(threat)
        })
    }

    /// Returns whether a longer `settle` is all that is needed to guarantee `property`. If so, a run that violates the
    /// property merely ended too early.
    pub fn needs_only_longer_settle(&self, property: Property) -> bool {
        let mut present = property
            .threats()
            .filter(|threat| !ViolatedPrecondition::OF_POLICIES.contains(threat) && self.has(*threat))
            .peekable();
        present.peek().is_some() && present.all(|threat| ViolatedPrecondition::OF_A_SHORT_SETTLE.contains(&threat))
    }

    /// Returns whether `threat` applies to any client.
    pub fn has(&self, threat: ViolatedPrecondition) -> bool {
        self.0.iter().any(|facts| facts.has(threat))
    }

    /// Returns whether `threat` applies to the keys of the named group. `None` or an unknown name means all clients.
    pub fn affects_group(&self, group: Option<&str>, threat: ViolatedPrecondition) -> bool {
        let group_facts =
            group.and_then(|name| self.0.iter().find(|facts| facts.groups().any(|group| *group.name == *name)));
        group_facts.map_or_else(|| self.has(threat), |facts| facts.has(threat))
    }
}
