//! Calls a replica placement policy for the ring, and validates its lists.

use std::sync::Arc;

use super::plugin::{self, Plugin};
use super::policy::{Member, PlacementRequest, ReplicaPlacement};
use crate::kernel::ids::NodeId;
use crate::kernel::rng::{Purpose, Stream};
use crate::ring::{Config, CustomPlacement, Placer};

/// The random stream of a policy. It lies above those of the built-in strategies.
const POLICY_STREAM: u64 = 1 << 34;

impl CustomPlacement {
    /// Asks a policy to place as many partitions as `config` has.
    ///
    /// # Errors
    /// Fails with a message that names the policy if it panics, is impure or returns invalid lists.
    pub fn from_policy(policy: Plugin<dyn ReplicaPlacement>, config: &Config) -> Result<CustomPlacement, String> {
        CustomPlacement::from_placer(Arc::new(policy), config)
    }
}

impl Placer for Plugin<dyn ReplicaPlacement> {
    fn identity(&self) -> (&str, &str) {
        Plugin::identity(self)
    }

    fn end_run(&self, error: String) -> ! {
        plugin::end_run(error)
    }

    fn place(
        &self,
        config: &Config,
        partitions: usize,
        holders: &[NodeId],
        previous: Option<&[Vec<NodeId>]>,
    ) -> Result<Vec<Vec<NodeId>>, String> {
        let member = |&node: &NodeId| {
            let spec = config.nodes[node.index()];
            Member { node, region: spec.region, rack: spec.rack, capacity: spec.capacity }
        };
        let members: Vec<Member> = holders.iter().map(member).collect();
        let n = holders.len().min(config.replicas as usize);
        let request = PlacementRequest { partitions, n, members: &members, previous };
        // Nodes share and recompute rings at will, so a policy that is not a pure function would make them disagree.
        let draws = Stream::new(config.seed, Purpose::Placement, POLICY_STREAM);
        let lists = self.call_pure(&draws, |policy, cx| policy.place(cx, &request))?;
        validate(&lists, &request, config.nodes.len()).map_err(|reason| self.failure(&reason))?;
        Ok(lists)
    }
}

/// Returns what is wrong with a policy's lists, as a phrase that follows the policy's name.
fn validate(lists: &[Vec<NodeId>], request: &PlacementRequest<'_>, node_count: usize) -> Result<(), String> {
    if lists.len() != request.partitions {
        return Err(format!(
            "must return a list for each of the {} partitions, got {}",
            request.partitions,
            lists.len()
        ));
    }
    // For each member, the last partition whose list has it.
    let mut last_seen = vec![None; node_count];
    for member in request.members {
        last_seen[member.node.index()] = Some(usize::MAX);
    }
    for (partition, list) in lists.iter().enumerate() {
        for node in list.iter().map(|node| node.index()) {
            let Some(Some(last)) = last_seen.get_mut(node) else {
                return Err(format!("placed partition {partition} on node {node}, which is not one of `members`"));
            };
            if std::mem::replace(last, partition) == partition {
                return Err(format!("placed partition {partition} on node {node} twice"));
            }
        }
        if list.len() < request.n {
            let (needed, got) = (request.n, list.len());
            return Err(format!("must list at least {needed} nodes for partition {partition}, got {got}"));
        }
    }
    Ok(())
}
