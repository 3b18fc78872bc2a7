//! Fails an unsupervised join whose source crashes (`transfer.source_crash_fails_join`).
//!
//! A real stream breaks when its process dies, but survives a pause or a short network partition. A simulated node
//! cannot tell these cases apart, so the simulator decides.

use crate::kernel::ids::NodeId;
use crate::node::outputs::Input;
use crate::protocol::admin::Admin;
use crate::protocol::membership_rules::{Command, Failure, Sources};

use crate::cluster::environment::Environment;
use crate::cluster::event::Event;
use crate::cluster::membership::failures::Cause;
use crate::cluster::script::Script;

impl Script {
    /// Returns the pending joins that a source crash can fail, as (change id, joining node).
    fn fallible_joins(&self, env: &Environment<'_>) -> Vec<(u32, NodeId)> {
        let failures = env.config.node.membership_rules(Command::Join).failures.rule;
        if env.shared.changes.is_supervised || !failures.contains(&Failure::SourceCrashes) {
            return Vec::new();
        }
        let as_join = |&change: &u32| match self.commands.get(&change)? {
            &(Admin::Join(node), _) => Some((change, node)),
            _ => None,
        };
        self.pending_changes.keys().filter_map(as_join).collect()
    }

    /// Schedules a check of a joining node's sources for when it starts streaming, since a source may be down by then.
    pub(crate) fn schedule_source_check(&self, env: &mut Environment<'_>, node: NodeId) {
        if self.fallible_joins(env).iter().any(|&(_, joiner)| joiner == node)
            && let Some(starts_at) = env.nodes[node.index()].transfers().streaming_starts_at()
        {
            env.event_queue.schedule(starts_at.max(env.now), Event::CheckJoinSources);
        }
    }

    /// Fails each join that still needs a range from a crashed node.
    #[cold]
    pub(crate) fn fail_joins_with_crashed_source(&mut self, env: &mut Environment<'_>) {
        for (change, joiner) in self.fallible_joins(env) {
            let Some(source) = crashed_source(env, change, joiner) else { continue };
            let Some(move_index) = self.pending_changes.remove(&change) else { continue };
            let step = self.moves[move_index].step;
            env.dispatch(self, joiner, Input::Admin(Admin::Leave(joiner)));
            let cause = Cause { failure: Failure::SourceCrashes, node: source };
            self.record_failure(env, step, Admin::Join(joiner), &cause);
        }
    }
}

fn crashed_source(env: &mut Environment<'_>, change: u32, joiner: NodeId) -> Option<NodeId> {
    let placement = env.node_placement(joiner);
    let transition =
        placement.step.as_ref().filter(|transition| transition.changes == [change] && env.processes.is_up(joiner))?;
    let is_strict = env.config.node.membership_rules(Command::Join).sources.rule == Sources::Loser;
    let sources = env.nodes[joiner.index()].transfers().awaited_sources(env.now, joiner, transition, is_strict);
    sources.into_iter().find(|node| env.processes.is_down(*node) && !placement.leaving.contains(node))
}
