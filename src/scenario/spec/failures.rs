//! Failure rates of single nodes (`docs/reference/failures.md`).

use super::super::decode::{object, words};
use super::super::names::{Name, Selector};
use super::super::numbers::Fraction;
use super::super::scalars::Size;
use super::distribution::DistSpec;
use super::faults::{Crash, Replace};
use super::script::Action;
use crate::kernel::time::Span;
use crate::protocol::disk::DiskFate;

object! {
    /// Independent failures of the initial members, each at its own rate.
    pub struct Failures {
        /// Failures that destroy a node's data.
        disk: Option<DiskFailures>,
        /// Failures that stop a node and keep its data.
        machine: Option<MachineFailures>,
        /// The size of one copy of all data, from which `nines` takes the time of a repair.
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

words! {
    /// How the data of a lost disk is restored.
    pub enum Repair {
        /// A new node in the same rack replaces the failed one, and its ranges are transferred.
        Replace = "replace",
        /// The node restarts with an empty disk, and anti-entropy fills it.
        AntiEntropy = "anti_entropy",
    }
}

impl Failures {
    /// Whether new nodes take the place of failed ones.
    pub fn replaces(&self) -> bool {
        self.disk.as_ref().is_some_and(|disk| disk.repair == Repair::Replace)
    }

    /// One action of each kind that the failures may become. They name no nodes.
    pub fn actions(&self) -> impl Iterator<Item = Action> {
        let crash = |disk| Action::Crash(Crash { nodes: Selector(Vec::new()), disk, announced: false });
        let replace = || Action::Replace(Replace { node: Name(String::new()), with: Name(String::new()), via: None });
        let disk = self.disk.as_ref().map(|_| crash(DiskFate::Lost));
        let machine = self.machine.as_ref().map(|_| crash(DiskFate::Kept));
        [disk, machine, self.replaces().then(replace)].into_iter().flatten()
    }
}
