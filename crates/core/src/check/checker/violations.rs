//! Collects a run's violations by property.

use std::collections::BTreeMap;

use super::{Anomaly, DisplayName, Loss};
use crate::check::opportunities::Opportunities;
use crate::check::properties::Property;
use crate::cluster::observation::BacklogKind;
use crate::cluster::outcome::ViolationSite;
use crate::kernel::ids::OpId;
use crate::kernel::time::SimTime;
use crate::measure::humanize::timestamp;

/// The violation count of each property, with the first violation as an example.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Violations {
    by_property: BTreeMap<Property, Record>,
    /// The keys and nodes named so far in the auditor's next example.
    pub(super) next_site: ViolationSite,
    /// The loss of each property's first violation, if that is a lost write.
    first_losses: BTreeMap<Property, Loss>,
    pub(super) lost_writes: BTreeMap<OpId, Loss>,
    pub(super) anomalies: Vec<Anomaly>,
    pub(super) hidden_losses: Vec<OpId>,
    pub(super) undecided: u64,
    pub(super) has_late_write: bool,
    pub(super) opportunities: Opportunities,
    /// The kind of work still queued at the end.
    pub(in crate::check) backlog: Option<BacklogKind>,
    /// Whether a restarted node was still down at the end, which the scenario alone does not show.
    pub(in crate::check) has_failed_start: bool,
    /// Whether so many nodes were down at the end that no replicas could be compared.
    pub(in crate::check) lacks_running_owners: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Record {
    count: u64,
    example: String,
    site: ViolationSite,
}

impl Violations {
    /// Records a whole-run violation. `example` is called only for a property's first violation.
    pub(in crate::check) fn add(&mut self, property: Property, example: impl FnOnce() -> String) {
        self.add_at(property, None, &[], example);
    }

    /// Records a violation with the keys and nodes involved. `at` is `None` for the final state.
    #[cold]
    pub(in crate::check) fn add_at(
        &mut self,
        property: Property,
        at: Option<SimTime>,
        involved: &[DisplayName<'_>],
        example: impl FnOnce() -> String,
    ) {
        let first_record = || {
            let mut site = ViolationSite { at, ..std::mem::take(&mut self.next_site) };
            for name in involved {
                name.add_to_site(&mut site);
            }
            let prefix = at.map_or(String::new(), |at| format!("at {}: ", timestamp(at)));
            let example = prefix + site.description.insert(example()).as_str();
            Record { count: 0, example, site }
        };
        self.by_property.entry(property).or_insert_with(first_record).count += 1;
    }

    /// Records a violation that consists of a lost write.
    pub(super) fn add_loss(
        &mut self,
        property: Property,
        (at, loss): (Option<SimTime>, &Loss),
        involved: &[DisplayName<'_>],
        example: impl FnOnce() -> String,
    ) {
        if !self.by_property.contains_key(&property) {
            self.first_losses.insert(property, loss.clone());
        }
        self.add_at(property, at, involved, example);
    }

    /// Returns how the write was lost, for each property whose first violation is a lost write.
    pub fn first_losses(&self) -> &BTreeMap<Property, Loss> {
        &self.first_losses
    }

    /// Returns the writes that the final state lacks, if the checker was asked to list them.
    pub fn lost_writes(&self) -> &BTreeMap<OpId, Loss> {
        &self.lost_writes
    }

    /// Returns the lost writes that a later write has covered up, if the checker was asked to list lost writes.
    pub fn hidden_losses(&self) -> &[OpId] {
        &self.hidden_losses
    }

    /// Returns each event that counts as a harm, if the checker was asked to list lost writes.
    pub fn anomalies(&self) -> &[Anomaly] {
        &self.anomalies
    }

    /// Returns the site of each property's first violation, by property name.
    pub fn sites(&self) -> BTreeMap<&'static str, ViolationSite> {
        self.by_property.iter().map(|(property, record)| (property.name(), record.site.clone())).collect()
    }

    /// Adds another observer's violations, keeping existing examples.
    pub fn merge(&mut self, other: Violations) {
        for (property, record) in other.by_property {
            let count = record.count;
            self.by_property.entry(property).or_insert(Record { count: 0, ..record }).count += count;
        }
    }

    /// Returns the number of keys whose linearizability was undecided within the budget.
    pub fn undecided(&self) -> u64 {
        self.undecided
    }

    /// Returns whether the run had a [late write](crate::check::assumptions::ViolatedPrecondition::OF_LATE_WRITES).
    pub fn has_late_write(&self) -> bool {
        self.has_late_write
    }

    /// Returns which properties the run could have violated.
    pub fn opportunities(&self) -> Opportunities {
        self.opportunities
    }

    /// Returns a property's violation count and first example, or `None` if it held.
    pub fn of(&self, property: Property) -> Option<(u64, &str)> {
        self.by_property.get(&property).map(|record| (record.count, record.example.as_str()))
    }
}
