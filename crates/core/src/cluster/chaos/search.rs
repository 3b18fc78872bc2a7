//! Decides which fault classes a run has, and whether their faults are independent or come in episodes.

use super::FaultStream;
use super::episodes::{self, PlannedFault};
use super::{Candidates, ChaosConfig, Class, Domains};
use crate::kernel::ids::GroupId;
use crate::kernel::rng::Stream;

/// The fraction of runs whose faults are independent. They reach cases that no episode foresees.
const INDEPENDENT_CHANCE: f64 = 0.1;

/// The fraction of runs that leave out some classes, because one fault can hide the damage of another.
const SUBSET_CHANCE: f64 = 0.2;

/// Lets random faults depart from their [`ChaosConfig`] in order to find weaknesses, except in the values that the user
/// has fixed.
#[derive(Clone, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct Search {
    /// Whether [`ChaosConfig::present`] decides which classes occur.
    pub has_fixed_presence: bool,
    /// The classes whose faults always follow their `every`.
    pub fixed_rates: Vec<Class>,
    /// The classes whose faults always last as long as their `for` says.
    pub fixed_durations: Vec<Class>,
    /// Whether every crash samples its effect on the disk by the configured weights.
    pub has_fixed_disks: bool,
    /// Whether every network partition samples its shape by the configured weights.
    pub has_fixed_shapes: bool,
    /// The divisions of the cluster, such as into racks, of which a network partition may isolate one part.
    pub domains: Vec<Domains>,
    /// The regions. A network partition may separate one from the other nodes and from `clients`.
    pub regions: Domains,
    /// The client groups that can lose a region.
    pub clients: Vec<GroupId>,
}

/// The sources of a run's faults. A class that is in neither list does not occur.
#[derive(Default)]
pub(super) struct Plan {
    /// The classes whose faults follow their `every`.
    pub independent: Vec<Class>,
    /// The faults of the other classes, in chronological order.
    pub episodes: Vec<PlannedFault>,
}

impl Plan {
    /// Returns the plan of a run without a search, which follows the configuration exactly.
    pub(super) fn configured(config: &ChaosConfig, seed: u64) -> Plan {
        let is_present = |class: &Class| class.stream(seed).chance(config.present);
        Plan { independent: config.enabled_classes().filter(is_present).collect(), episodes: Vec::new() }
    }
}

impl Search {
    /// Samples the plan of a run.
    pub(super) fn plan(&self, config: &ChaosConfig, seed: u64, nodes: &Candidates) -> Plan {
        let mut stream = FaultStream::Plan.stream(seed);
        let is_independent = stream.chance(INDEPENDENT_CHANCE);
        let mut classes = self.allowed_classes(config, seed);
        if stream.chance(SUBSET_CHANCE) && !self.has_fixed_presence {
            classes.retain(|_| stream.chance(0.5));
        }
        if is_independent {
            return Plan { independent: classes, episodes: Vec::new() };
        }
        self.plan_episodes(config, nodes, classes, stream)
    }

    /// Returns the plan that replaces one which produced no fault: episodes of all allowed classes.
    pub(super) fn fallback_plan(&self, config: &ChaosConfig, seed: u64, nodes: &Candidates) -> Plan {
        let stream = FaultStream::Plan.stream(seed);
        self.plan_episodes(config, nodes, self.allowed_classes(config, seed), stream)
    }

    fn allowed_classes(&self, config: &ChaosConfig, seed: u64) -> Vec<Class> {
        if self.has_fixed_presence {
            Plan::configured(config, seed).independent
        } else {
            config.enabled_classes().collect()
        }
    }

    fn plan_episodes(&self, config: &ChaosConfig, nodes: &Candidates, classes: Vec<Class>, stream: Stream) -> Plan {
        let (independent, related): (Vec<_>, Vec<_>) =
            classes.into_iter().partition(|class| self.fixed_rates.contains(class));
        Plan { independent, episodes: episodes::sample(config, self, nodes, related, stream) }
    }
}
