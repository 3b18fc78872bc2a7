//! The `failures` section: failure rates of nodes, racks, regions and bursts (see `docs/reference/failures.md`).

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::DiskFate;

use super::super::decode::{object, words};
use super::distribution::DistSpec;
use super::faults::{Crash, Replace};
use super::script::Action;
use crate::values::containers::OneOrMany;
use crate::values::names::{Name, Selector};
use crate::values::numbers::Fraction;
use crate::values::scalars::{Size, Throttle};

object! {
    /// Independent and correlated failures of the initial members.
    pub struct Failures {
        /// Failures that destroy a node's data.
        disk: Option<DiskFailures>,
        /// Failures that stop a node and keep its data.
        machine: Option<MachineFailures>,
        /// Failures of all nodes of a rack.
        rack: Option<OneOrMany<DomainFailures>>,
        /// Failures of all nodes of a region.
        region: Option<OneOrMany<DomainFailures>>,
        /// Simultaneous failures of a fraction of all nodes.
        burst: Option<OneOrMany<BurstFailures>>,
        /// The maximum rate at which an empty node receives its data. Only `nines` uses it.
        receiver_limit: Option<f64> as Throttle = "unlimited",
        /// An alias for `cluster.data`.
        data: Option<Size>,
    }
}

object! {
    /// Failures that destroy a node's data.
    pub struct DiskFailures {
        /// The mean time between failures of one node.
        mtbf: Option<Span>,
        /// The annual failure rate: failures of one node in 365 days.
        afr: Option<Fraction>,
        /// The time from the failure until an empty node runs in its place.
        replaced_after: DistSpec<Span>,
        /// How the empty node gets its data.
        repair: Repair = "replace",
    }
    exactly_one ["mtbf", "afr"];
}

object! {
    /// Failures that stop a node and keep its data.
    pub struct MachineFailures {
        /// The mean time between failures of one node.
        mtbf: Option<Span>,
        /// The annual failure rate: failures of one node in 365 days.
        afr: Option<Fraction>,
        /// The time from the failure until the node runs again.
        back_after: DistSpec<Span>,
    }
    exactly_one ["mtbf", "afr"];
}

object! {
    /// Failures of all nodes of a rack or of a region.
    pub struct DomainFailures {
        /// The mean time between failures of one rack or region.
        mtbf: Option<Span>,
        /// The annual failure rate: failures of one rack or region in 365 days.
        afr: Option<Fraction>,
        /// For an outage: the time until the nodes run again, with their data.
        back_after: Option<DistSpec<Span>>,
        /// For a loss of the disks: the time until empty nodes run in their place.
        replaced_after: Option<DistSpec<Span>>,
    }
    exactly_one ["mtbf", "afr"];
    exactly_one ["back_after", "replaced_after"];
}

object! {
    /// Simultaneous failures of a fraction of all nodes.
    pub struct BurstFailures {
        /// The mean time between bursts in the cluster.
        mtbf: Option<Span>,
        /// The annual rate: bursts in 365 days.
        afr: Option<Fraction>,
        /// The probability that a burst affects a given node.
        share: Fraction,
        /// For an outage: the time until the nodes run again, with their data.
        back_after: Option<DistSpec<Span>>,
        /// For a loss of the disks: the time until empty nodes run in their place.
        replaced_after: Option<DistSpec<Span>>,
    }
    exactly_one ["mtbf", "afr"];
    exactly_one ["back_after", "replaced_after"];
}

words! {
    /// How the data of a lost disk is restored.
    pub enum Repair {
        /// A new node in the same rack replaces the failed one, and its ranges are transferred.
        Replace = "replace",
        /// The node restarts with an empty disk, and anti-entropy fills it.
        AntiEntropy = "anti_entropy",
    }
}

/// The set of nodes that one failure takes down.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum FailureDomain {
    Node,
    Rack,
    Region,
    /// Each node fails with this probability.
    Burst(f64),
}

/// One entry of [`Failures`], of any kind.
#[derive(Clone, Debug)]
pub struct FailureEntry<'a> {
    /// The path below `failures`, such as `disk`, or `rack.1` for a list item.
    pub name: String,
    pub failure_domain: FailureDomain,
    pub mtbf: Option<Span>,
    pub afr: Option<Fraction>,
    pub loses_disks: bool,
    pub downtime: &'a DistSpec<Span>,
}

impl FailureEntry<'_> {
    /// Returns the path of the field that holds the time until the failed nodes recover or are replaced.
    pub fn downtime_path(&self) -> String {
        format!("failures.{}.{}", self.name, if self.loses_disks { "replaced_after" } else { "back_after" })
    }
}

/// Pairs each item of `field` with its name: `field` for a single item, or `field.INDEX` in a list.
fn named_items<'a, T>(field: &str, items: Option<&'a OneOrMany<T>>) -> Vec<(String, &'a T)> {
    match items {
        None => Vec::new(),
        Some(OneOrMany::One(single)) => vec![(field.into(), single)],
        Some(OneOrMany::Many(list)) => {
            list.iter().zip(0..).map(|(item, index)| (format!("{field}.{index}"), item)).collect()
        }
    }
}

impl Failures {
    /// An example of the section, for messages that ask the user to add it.
    pub const EXAMPLE: &'static str = r#""failures": {"disk": {"afr": 0.02, "replaced_after": "4h"}}"#;

    /// Returns all configured failures, starting with disk failures.
    pub fn entries<'a>(&'a self) -> Vec<FailureEntry<'a>> {
        let mut entries = Vec::new();
        let mut add =
            |name: &str, failure_domain, mtbf, afr, [back_after, replaced_after]: [Option<&'a DistSpec<Span>>; 2]| {
                let name = name.to_string();
                let loses_disks = replaced_after.is_some();
                entries.extend(replaced_after.or(back_after).map(|wait| FailureEntry {
                    name,
                    failure_domain,
                    mtbf,
                    afr,
                    loses_disks,
                    downtime: wait,
                }));
            };
        if let Some(config) = &self.disk {
            add("disk", FailureDomain::Node, config.mtbf, config.afr, [None, Some(&config.replaced_after)]);
        }
        if let Some(config) = &self.machine {
            add("machine", FailureDomain::Node, config.mtbf, config.afr, [Some(&config.back_after), None]);
        }
        for (field, failure_domain, configs) in
            [("rack", FailureDomain::Rack, &self.rack), ("region", FailureDomain::Region, &self.region)]
        {
            for (name, config) in named_items(field, configs.as_ref()) {
                add(
                    &name,
                    failure_domain,
                    config.mtbf,
                    config.afr,
                    [config.back_after.as_ref(), config.replaced_after.as_ref()],
                );
            }
        }
        for (name, config) in named_items("burst", self.burst.as_ref()) {
            let waits = [config.back_after.as_ref(), config.replaced_after.as_ref()];
            add(&name, FailureDomain::Burst(config.share.0), config.mtbf, config.afr, waits);
        }
        entries
    }

    /// Returns whether any failure destroys data.
    pub fn loses_disks(&self) -> bool {
        self.entries().iter().any(|entry| entry.loses_disks)
    }

    /// Returns whether failed nodes are replaced by new ones.
    pub fn replaces_nodes(&self) -> bool {
        self.disk.as_ref().map_or_else(|| self.loses_disks(), |disk| disk.repair == Repair::Replace)
    }

    /// Returns one placeholder action, without any nodes, for each kind of action that the failures may cause. This
    /// lets a test for actions in the script, such as "is there a crash?", cover `failures` too.
    pub fn placeholder_actions(&self) -> impl Iterator<Item = Action> {
        let crash = |disk| Action::Crash(Crash::new(Selector(Vec::new()), disk));
        let mut actions = Vec::new();
        if self.loses_disks() {
            actions.push(crash(DiskFate::Lost));
        }
        if self.entries().iter().any(|entry| !entry.loses_disks) {
            actions.push(crash(DiskFate::Kept));
        }
        if self.replaces_nodes() {
            actions.push(Action::Replace(Replace { node: Name(String::new()), with: Name(String::new()), via: None }));
        }
        actions.into_iter()
    }
}
