//! The classes of random faults, and the settings that all of them have.

use super::{Candidates, ChaosConfig, FaultStream, Occurrence};
use crate::kernel::ids::NodeId;
use crate::kernel::rng::Stream;

/// A class of random faults. Its number identifies its random stream, and must never be reused for another class.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Class {
    Crash = 1,
    Pause = 2,
    Wipe = 3,
    Slow = 4,
    Cut = 5,
    Link = 6,
    Skew = 7,
    Join = 8,
    Leave = 9,
}

impl Class {
    pub const ALL: [Class; 9] = {
        use Class::*;
        [Crash, Pause, Wipe, Slow, Cut, Link, Skew, Join, Leave]
    };

    /// Returns the name of the class in scenario files and in the names of its steps.
    pub const fn name(self) -> &'static str {
        match self {
            Class::Crash => "crash",
            Class::Pause => "pause",
            Class::Wipe => "wipe",
            Class::Slow => "slow",
            Class::Cut => "cut",
            Class::Link => "link",
            Class::Skew => "skew",
            Class::Join => "join",
            Class::Leave => "leave",
        }
    }

    /// Returns whether the faults count towards [`ChaosConfig::down_at_once`].
    pub(super) const fn takes_node_down(self) -> bool {
        matches!(self, Class::Crash | Class::Pause | Class::Wipe)
    }

    /// Returns whether a scenario can set how long the faults last.
    pub const fn has_duration(self) -> bool {
        !matches!(self, Class::Wipe | Class::Join | Class::Leave)
    }

    /// Returns the class's random stream. Its first sample decides whether the class is present.
    pub(super) fn stream(self, seed: u64) -> Stream {
        FaultStream::Class(self).stream(seed)
    }
}

impl ChaosConfig {
    fn occurrence(&self, class: Class) -> Option<&Occurrence> {
        match class {
            Class::Crash => self.crash.as_ref().map(|crash| &crash.occurs),
            Class::Pause => self.pause.as_ref(),
            Class::Wipe => self.wipe.as_ref().map(|wipe| &wipe.occurs),
            Class::Slow => self.slow.as_ref().map(|slow| &slow.occurs),
            Class::Cut => self.cut.as_ref().map(|cut| &cut.occurs),
            Class::Link => self.link.as_ref().map(|link| &link.occurs),
            Class::Skew => self.skew.as_ref().map(|skew| &skew.occurs),
            Class::Join => self.join.as_ref(),
            Class::Leave => self.leave.as_ref(),
        }
    }

    pub(super) fn enabled_classes(&self) -> impl Iterator<Item = Class> {
        Class::ALL.into_iter().filter(|class| self.occurrence(*class).is_some())
    }

    /// Returns the settings of an enabled class.
    pub(super) fn occurrence_of(&self, class: Class) -> &Occurrence {
        self.occurrence(class).expect("the class is enabled")
    }

    /// Returns the nodes that an enabled class may affect.
    pub(super) fn eligible_nodes(&self, class: Class, nodes: &Candidates) -> Vec<NodeId> {
        self.occurrence_of(class).among.as_ref().unwrap_or(&nodes.members).clone()
    }

    /// Returns whether an enabled class can produce a fault in this cluster.
    pub(super) fn can_inject(&self, class: Class, nodes: &Candidates) -> bool {
        let eligible = self.eligible_nodes(class, nodes).len();
        let is_possible = match class {
            Class::Crash | Class::Pause | Class::Wipe => self.down_at_once > 0,
            Class::Cut | Class::Link => eligible > 1,
            Class::Slow | Class::Skew => true,
            Class::Join => !nodes.spares.is_empty(),
            Class::Leave => (nodes.members.len() + nodes.spares.len()) as u64 > u64::from(nodes.n) + 1,
        };
        is_possible && eligible > 0
    }
}
