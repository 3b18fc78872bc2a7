//! The custom policies of a user's program.

use std::fmt;
use std::sync::Arc;

use dynamo_sim_scenario::PolicySet;

use super::{
    FailureDetector, Levels, Merge, Parameters, PeerSelection, Reconciliation, ReplicaPlacement, ReplicaSelection,
};

/// A set of custom policies, each registered under a name that scenarios write as `"policy:NAME"`.
///
/// Pass them to a [`Scenario`](crate::Scenario::policies), or run the whole command line with them.
#[derive(Clone, Default, PartialEq)]
pub struct Policies(pub(in crate::api) PolicySet);

impl Policies {
    /// Creates an empty set of policies.
    ///
    /// `program` is the name of your program in the commands that reproduce a run. `code` is the source of your
    /// policies, or any text that changes with it. Results record its hash, so runs of different code are never merged
    /// or reused.
    pub fn new(program: &str, code: &str) -> Policies {
        Policies(PolicySet::new(program, code))
    }

    /// Registers a policy for `cluster.reads.order`.
    ///
    /// `new` is called for each instance, and once more to validate the parameters.
    ///
    /// # Panics
    /// Panics if the name is taken, or is not a letter followed by letters, digits, `_` and `-`.
    pub fn replica_selection<P: ReplicaSelection + 'static>(
        mut self,
        name: &str,
        new: impl Fn(&mut Parameters) -> P + Send + Sync + 'static,
    ) -> Policies {
        self.0.selections.register(name, Arc::new(move |parameters| Box::new(new(parameters))));
        self
    }

    /// Registers a policy for the `levels` of a client group. See [`replica_selection`](Policies::replica_selection)
    /// for details.
    pub fn levels<P: Levels + 'static>(
        mut self,
        name: &str,
        new: impl Fn(&mut Parameters) -> P + Send + Sync + 'static,
    ) -> Policies {
        self.0.levels.register(name, Arc::new(move |parameters| Box::new(new(parameters))));
        self
    }

    /// Registers a policy for `cluster.detector`. See [`replica_selection`](Policies::replica_selection) for details.
    pub fn failure_detector<P: FailureDetector + 'static>(
        mut self,
        name: &str,
        new: impl Fn(&mut Parameters) -> P + Send + Sync + 'static,
    ) -> Policies {
        self.0.detectors.register(name, Arc::new(move |parameters| Box::new(new(parameters))));
        self
    }

    /// Registers a policy for the `merge` of a set or of a scripted update. See
    /// [`replica_selection`](Policies::replica_selection) for details.
    pub fn merge<P: Merge + 'static>(
        mut self,
        name: &str,
        new: impl Fn(&mut Parameters) -> P + Send + Sync + 'static,
    ) -> Policies {
        self.0.merges.register(name, Arc::new(move |parameters| Box::new(new(parameters))));
        self
    }

    /// Registers a policy for `cluster.placement.replicas`. See [`replica_selection`](Policies::replica_selection) for
    /// details.
    pub fn placement<P: ReplicaPlacement + 'static>(
        mut self,
        name: &str,
        new: impl Fn(&mut Parameters) -> P + Send + Sync + 'static,
    ) -> Policies {
        self.0.placements.register(name, Arc::new(move |parameters| Box::new(new(parameters))));
        self
    }

    /// Registers a policy for `cluster.anti_entropy.reconciliation`. See
    /// [`replica_selection`](Policies::replica_selection) for details.
    pub fn reconciliation<P: Reconciliation + 'static>(
        mut self,
        name: &str,
        new: impl Fn(&mut Parameters) -> P + Send + Sync + 'static,
    ) -> Policies {
        self.0.reconciliations.register(name, Arc::new(move |parameters| Box::new(new(parameters))));
        self
    }

    /// Registers a policy for `cluster.membership.peers` and `cluster.anti_entropy.pairs`. See
    /// [`replica_selection`](Policies::replica_selection) for details.
    pub fn peer_selection<P: PeerSelection + 'static>(
        mut self,
        name: &str,
        new: impl Fn(&mut Parameters) -> P + Send + Sync + 'static,
    ) -> Policies {
        self.0.peer_selections.register(name, Arc::new(move |parameters| Box::new(new(parameters))));
        self
    }

    /// Rewrites a shell command of the simulator to call the user's program instead.
    pub(crate) fn rewrite_command(&self, command: &str) -> String {
        self.0.rewrite_command(command)
    }
}

impl fmt::Debug for Policies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
