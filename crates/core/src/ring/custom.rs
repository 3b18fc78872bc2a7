//! Replica placement that the user supplies, as a policy or as fixed lists, in place of the walk around the circle.
//!
//! The key space has equal partitions, as in strategy 3. The user gives the front of each partition's preference list,
//! and this module adds stand-ins.

use std::fmt::Debug;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

use super::Ring;
use super::layout::{Assignment, Config, Layout, PartitionCount, RingKind};
use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::rng::derive;

/// A user's policy, as the ring calls it.
pub(crate) trait Placer: Debug + Send + Sync + RefUnwindSafe {
    /// Returns the name and the parameters, which determine the policy's results.
    fn identity(&self) -> (&str, &str);

    /// Ends the run with an error of [`Placer::place`]. A ring that changes in mid-run has no caller to return it to.
    fn end_run(&self, error: String) -> !;

    /// Returns valid lists for the sorted `holders`, or a message that names the policy.
    fn place(
        &self,
        config: &Config,
        partitions: usize,
        holders: &[NodeId],
        previous: Option<&[Vec<NodeId>]>,
    ) -> Result<Vec<Vec<NodeId>>, String>;
}

impl PartialEq for dyn Placer {
    fn eq(&self, other: &dyn Placer) -> bool {
        self.identity() == other.identity()
    }
}

/// The source of a ring's preference lists, if they do not follow from its tokens.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct CustomPlacement {
    /// The front of each partition's preference list among the initial members.
    initial: Arc<[Vec<NodeId>]>,
    policy: Option<Arc<dyn Placer>>,
}

impl CustomPlacement {
    /// Creates a placement with one partition for each list. A list must not repeat a node.
    pub fn from_lists(lists: Vec<Vec<NodeId>>) -> CustomPlacement {
        CustomPlacement { initial: lists.into(), policy: None }
    }

    pub(crate) fn from_placer(policy: Arc<dyn Placer>, config: &Config) -> Result<CustomPlacement, String> {
        let layout = Layout::new(config.clone());
        let lists = layout.ask_policy(&*policy, &layout.holders_among(&config.initial_members), None)?;
        Ok(CustomPlacement { initial: lists.into(), policy: Some(policy) })
    }

    /// Returns the number of partitions if a policy places them, or `None` for fixed lists.
    pub fn policy_partitions(&self) -> Option<usize> {
        self.policy.as_ref().map(|_| self.initial.len())
    }

    /// Returns the kind that the ring's [`Config`] must have. Only its number of partitions has an effect.
    pub fn ring_kind(&self) -> RingKind {
        let by = PartitionCount::Partitions(self.initial.len() as u32);
        RingKind::EqualPartitions { by, assignment: Assignment::Striped }
    }

    /// Builds the ring of the sorted `members`, who follow those of `previous`.
    pub(super) fn ring(&self, layout: &Layout, members: Vec<NodeId>, previous: Option<&Ring>) -> Ring {
        let holders = layout.holders_among(&members);
        if let Some(previous) = previous.filter(|previous| previous.holders == holders) {
            return Ring { members, ..previous.clone() };
        }
        let is_initial = previous.is_none() && holders == layout.holders_among(&layout.config.initial_members);
        let lists = match (&self.policy, previous) {
            (Some(policy), _) if !is_initial => {
                &layout.ask_policy(&**policy, &holders, previous).unwrap_or_else(|error| policy.end_run(error))
            }
            (None, Some(previous)) => &replica_lists(previous),
            _ => &self.initial[..],
        };
        layout.ring_from_lists(members, holders, lists)
    }
}

impl Layout {
    fn holders_among(&self, members: &[NodeId]) -> Vec<NodeId> {
        let mut holders: Vec<NodeId> = members.iter().copied().filter(|member| self.holds_data(*member)).collect();
        holders.sort_unstable();
        holders
    }

    fn ask_policy(
        &self,
        policy: &dyn Placer,
        holders: &[NodeId],
        previous: Option<&Ring>,
    ) -> Result<Vec<Vec<NodeId>>, String> {
        let previous = previous.map(replica_lists);
        let mut lists = policy.place(&self.config, self.segments() as usize, holders, previous.as_deref())?;
        for list in &mut lists {
            list.truncate(self.list_length(holders.len()));
        }
        Ok(lists)
    }

    /// Builds a ring whose preference lists begin with the `holders` in `lists`.
    fn ring_from_lists(&self, members: Vec<NodeId>, holders: Vec<NodeId>, lists: &[Vec<NodeId>]) -> Ring {
        let length = self.list_length(holders.len());
        let mut preference_lists = Vec::with_capacity(lists.len() * length);
        for (partition, given) in lists.iter().enumerate() {
            let start = preference_lists.len();
            preference_lists.extend(given.iter().filter(|node| holders.binary_search(node).is_ok()).take(length));
            // Each partition takes its stand-ins from another point, which spreads the load of a failed node.
            let first = (derive(self.config.seed, partition as u64) % holders.len() as u64) as usize;
            for node in holders[first..].iter().chain(&holders[..first]) {
                if preference_lists.len() == start + length {
                    break;
                } else if !preference_lists[start..].contains(node) {
                    preference_lists.push(*node);
                }
            }
        }
        Ring {
            members,
            holders,
            token_source: Vec::new(),
            owners: preference_lists.iter().step_by(length).copied().collect(),
            replicas: self.config.replicas,
            list_length: length as u32,
            owners_max: length as u32,
            has_vnodes: false,
            preference_lists,
            range_ends: (0..self.segments()).map(SegmentId).collect(),
        }
    }
}

impl Ring {
    /// Returns the ring in which `new` has the place of `old` in every list.
    pub(super) fn with_substitute(&self, old: NodeId, new: NodeId) -> Ring {
        let mut ring = self.clone();
        for nodes in [&mut ring.members, &mut ring.holders, &mut ring.owners, &mut ring.preference_lists] {
            nodes.iter_mut().filter(|node| **node == old).for_each(|node| *node = new);
        }
        ring.members.sort_unstable();
        ring.holders.sort_unstable();
        ring
    }
}

fn replica_lists(ring: &Ring) -> Vec<Vec<NodeId>> {
    (0..ring.segments()).map(|segment| ring.replicas_of(SegmentId(segment), ring.replicas).to_vec()).collect()
}
