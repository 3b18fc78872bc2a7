//! Asks a user's policy for the peers of a gossip or anti-entropy round, and validates its choice.

use crate::kernel::ids::NodeId;
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::plugin::{Plugin, PolicyInstance};
use crate::protocol::policy::{Peer, PeerSelection, Round};

/// One node's instance of a peer selection policy, which is created on first use.
#[derive(Debug, Default)]
pub(super) struct PeerSelector {
    policy: Option<Box<PolicyInstance<dyn PeerSelection>>>,
    rounds: u64,
}

impl PeerSelector {
    /// Returns the policy's choice among `candidates`, which must be sorted. `purpose` identifies its random stream.
    pub(super) fn choose(
        &mut self,
        cx: &mut Context,
        plugin: &Plugin<dyn PeerSelection>,
        purpose: Purpose,
        period: Option<Span>,
        candidates: &[NodeId],
    ) -> Vec<NodeId> {
        if candidates.is_empty() {
            return Vec::new();
        }
        let policy = self.policy.get_or_insert_with(|| {
            let entity = u64::from(cx.disk.incarnation) << 32 | u64::from(cx.id.0);
            Box::new(plugin.instantiate(Stream::new(cx.shared.config.seed, purpose, entity)))
        });
        let peers: Vec<Peer> = candidates.iter().map(|&node| describe(cx, node)).collect();
        let number = period.map_or(self.rounds, |period| cx.now.0 / period.0);
        self.rounds += 1;
        let round = Round { own: describe(cx, cx.id), number, candidates: &peers };
        let chosen = policy.call(cx.now, |policy, policy_cx| policy.peers(policy_cx, &round));

        let mut is_chosen = vec![false; candidates.len()];
        for node in &chosen {
            let choice = || format!("chose node {} as a peer of node {}", node.0, cx.id.0);
            let Ok(index) = candidates.binary_search(node) else {
                policy.fail(&format!("{}, but it is not one of `candidates`", choice()))
            };
            if std::mem::replace(&mut is_chosen[index], true) {
                policy.fail(&format!("{} twice in one round", choice()));
            }
        }
        cx.out.record_change(|| NodeEvent::PeersChosen { peers: chosen.clone() });
        chosen
    }
}

fn describe(cx: &Context, node: NodeId) -> Peer {
    let spec = cx.shared.layout.config().nodes[node.index()];
    let is_seed = cx.shared.config.membership.seeds.contains(&node);
    Peer { node, region: spec.region, rack: spec.rack, is_seed, is_suspected: !cx.trusts(node) }
}
