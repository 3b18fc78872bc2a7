//! The violations that a judge has found, by property.

use std::collections::BTreeMap;

use super::DisplayName;
use crate::check::opportunities::Opportunities;
use crate::check::properties::Property;
use crate::cluster::observation::BacklogKind;
use crate::cluster::outcome::ViolationSite;
use crate::kernel::time::SimTime;
use crate::measure::humanize::timestamp;

/// How often each property was violated, with the first violation as an example.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Violations {
    found: BTreeMap<Property, Record>,
    /// The keys and nodes that the auditor has named in the example that it is about to add.
    pub(super) next_site: ViolationSite,
    pub(super) undecided: u64,
    pub(super) has_late_write: bool,
    pub(super) opportunities: Opportunities,
    /// Where work still waited at the end.
    pub(in crate::check) backlog: Option<BacklogKind>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Record {
    count: u64,
    example: String,
    site: ViolationSite,
}

impl Violations {
    /// Adds a violation of the run as a whole; `example` describes the first one of a property.
    pub(in crate::check) fn add(&mut self, property: Property, example: impl FnOnce() -> String) {
        self.add_at(property, None, &[], example);
    }

    /// Adds a violation with its time, unless it is one of the final state, and with the keys and nodes that it involves.
    #[cold]
    pub(in crate::check) fn add_at(
        &mut self,
        property: Property,
        at: Option<SimTime>,
        involved: &[DisplayName<'_>],
        example: impl FnOnce() -> String,
    ) {
        let first = || {
            let mut site = ViolationSite { at, ..std::mem::take(&mut self.next_site) };
            for name in involved {
                name.add_to_site(&mut site);
            }
            let when = at.map_or(String::new(), |at| format!("at {}: ", timestamp(at)));
            let example = when + site.description.insert(example()).as_str();
            Record { count: 0, example, site }
        };
        self.found.entry(property).or_insert_with(first).count += 1;
    }

    /// The site of the first violation of each property, by the property's name.
    pub fn sites(&self) -> BTreeMap<&'static str, ViolationSite> {
        self.found.iter().map(|(property, record)| (property.name(), record.site.clone())).collect()
    }

    /// Adds the violations that another observer has found. The examples found so far stay.
    pub fn merge(&mut self, other: Violations) {
        for (property, record) in other.found {
            let count = record.count;
            self.found.entry(property).or_insert(Record { count: 0, ..record }).count += count;
        }
    }

    /// Keys whose histories the checker could not decide within its budget.
    pub fn undecided(&self) -> u64 {
        self.undecided
    }

    /// Whether the run had a [late write](crate::check::assumptions::Threat::OF_LATE_WRITES).
    pub fn has_late_write(&self) -> bool {
        self.has_late_write
    }

    /// Which properties the run could have violated.
    pub fn opportunities(&self) -> Opportunities {
        self.opportunities
    }

    /// How often a property was violated, and the first violation; `None` if it held.
    pub fn of(&self, property: Property) -> Option<(u64, &str)> {
        self.found.get(&property).map(|record| (record.count, record.example.as_str()))
    }
}
