//! Failure rates of nodes, racks and regions, and of bursts (`docs/reference/failures.md`).

use super::super::containers::OneOrMany;
use super::super::decode::{object, words};
use super::super::names::{Name, Selector};
use super::super::numbers::Fraction;
use super::super::scalars::{Size, Throttle};
use super::distribution::DistSpec;
use super::faults::{Crash, Replace};
use super::script::Action;
use crate::kernel::time::Span;
use crate::protocol::disk::DiskFate;

object! {
    /// Failures of the initial members, alone and together.
    pub struct Failures {
        /// Failures that destroy a node's data.
        disk: Option<DiskFailures>,
        /// Failures that stop a node and keep its data.
        machine: Option<MachineFailures>,
        /// Failures of all nodes of a rack.
        rack: Option<OneOrMany<DomainFailures>>,
        /// Failures of all nodes of a region.
        region: Option<OneOrMany<DomainFailures>>,
        /// Failures of a share of all nodes together.
        burst: Option<OneOrMany<BurstFailures>>,
        /// How fast an empty node can take its data. Only `nines` reads it.
        receiver_limit: Option<f64> as Throttle = "unlimited",
        /// Another name of `cluster.data`.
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
    /// Failures of a share of all nodes together.
    pub struct BurstFailures {
        /// The mean time between bursts in the cluster.
        mtbf: Option<Span>,
        /// The bursts in 365 days.
        afr: Option<Fraction>,
        /// The chance that a burst hits a node.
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
    /// Each node with this chance.
    Burst(f64),
}

/// One entry of [`Failures`], of any kind.
#[derive(Clone, Debug)]
pub struct FailureEntry<'a> {
    /// Below `failures`: `disk`, or `rack.1` in a list.
    pub name: String,
    pub failure_domain: FailureDomain,
    pub mtbf: Option<Span>,
    pub afr: Option<Fraction>,
    pub loses_disks: bool,
    pub wait: &'a DistSpec<Span>,
}

impl FailureEntry<'_> {
    /// The path of the field that gives the time until the failed nodes are back or replaced.
    pub fn wait_path(&self) -> String {
        format!("failures.{}.{}", self.name, if self.loses_disks { "replaced_after" } else { "back_after" })
    }
}

/// The members of a field, each with its name.
fn named<'a, T>(field: &str, members: Option<&'a OneOrMany<T>>) -> Vec<(String, &'a T)> {
    match members {
        None => Vec::new(),
        Some(OneOrMany::One(only)) => vec![(field.into(), only)],
        Some(OneOrMany::Many(many)) => {
            many.iter().zip(0..).map(|(member, at)| (format!("{field}.{at}"), member)).collect()
        }
    }
}

impl Failures {
    /// For messages that ask for the section.
    pub const EXAMPLE: &'static str = r#""failures": {"disk": {"afr": 0.02, "replaced_after": "4h"}}"#;

    /// All kinds of failure, disk failures first.
    pub fn entries<'a>(&'a self) -> Vec<FailureEntry<'a>> {
        let mut all = Vec::new();
        let mut add = |name: &str, failure_domain, mtbf, afr, [back, replaced]: [Option<&'a DistSpec<Span>>; 2]| {
            let name = name.to_string();
            let loses_disks = replaced.is_some();
            all.extend(replaced.or(back).map(|wait| FailureEntry {
                name,
                failure_domain,
                mtbf,
                afr,
                loses_disks,
                wait,
            }));
        };
        if let Some(of) = &self.disk {
            add("disk", FailureDomain::Node, of.mtbf, of.afr, [None, Some(&of.replaced_after)]);
        }
        if let Some(of) = &self.machine {
            add("machine", FailureDomain::Node, of.mtbf, of.afr, [Some(&of.back_after), None]);
        }
        for (field, failure_domain, members) in
            [("rack", FailureDomain::Rack, &self.rack), ("region", FailureDomain::Region, &self.region)]
        {
            for (name, of) in named(field, members.as_ref()) {
                add(&name, failure_domain, of.mtbf, of.afr, [of.back_after.as_ref(), of.replaced_after.as_ref()]);
            }
        }
        for (name, of) in named("burst", self.burst.as_ref()) {
            let waits = [of.back_after.as_ref(), of.replaced_after.as_ref()];
            add(&name, FailureDomain::Burst(of.share.0), of.mtbf, of.afr, waits);
        }
        all
    }

    /// Whether some failure destroys data.
    pub fn loses_disks(&self) -> bool {
        self.entries().iter().any(|entry| entry.loses_disks)
    }

    /// Whether new nodes take the place of failed ones.
    pub fn replaces(&self) -> bool {
        self.disk.as_ref().map_or_else(|| self.loses_disks(), |disk| disk.repair == Repair::Replace)
    }

    /// One action of each kind that the failures may become. They name no nodes.
    pub fn actions(&self) -> impl Iterator<Item = Action> {
        let crash = |disk| Action::Crash(Crash { nodes: Selector(Vec::new()), disk, announced: false, silent: false });
        let mut actions = Vec::new();
        if self.loses_disks() {
            actions.push(crash(DiskFate::Lost));
        }
        if self.entries().iter().any(|entry| !entry.loses_disks) {
            actions.push(crash(DiskFate::Kept));
        }
        if self.replaces() {
            actions.push(Action::Replace(Replace { node: Name(String::new()), with: Name(String::new()), via: None }));
        }
        actions.into_iter()
    }
}
