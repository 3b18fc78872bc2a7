//! The order in which a read prefers the replicas that it could ask.

use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::{Purpose, Stream, tag};
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::outputs::RequestHeader;
use crate::node::request::selector::{LeastOutstanding, Selector, TwoChoices};
use crate::node::request::snitch::{self, LatencyScores};
use crate::node::request::tally::Target;
use crate::node::request::{Requests, profile};
use crate::protocol::config::ReadOrder;
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::plugin::PolicyInstance;
use crate::protocol::policy::ReplicaSelection;

/// The latency that an unanswered read is recorded with, if reads have no timeout.
pub(super) const FALLBACK_TIMEOUT: Span = Span::from_secs(5);

impl Requests {
    /// Sorts `replicas` from the order of the preference list into the configured read order. Suspects go last, except
    /// when reads ask all replicas as in Dynamo.
    pub(super) fn sort_replicas(&mut self, cx: &mut Context, header: RequestHeader, replicas: &mut [Target]) {
        let RequestHeader { op, attempt, .. } = header;
        let shared = &*cx.shared;
        let order = shared.config.reads.order;
        match order {
            ReadOrder::List | ReadOrder::LeastOutstanding | ReadOrder::TwoChoices | ReadOrder::Policy => {}
            ReadOrder::Random => sort::insertion_sort_by_key(replicas, |replica| {
                shared.draws.bits(Purpose::ReadOrder, shared.draw_key(op), tag(0, replica.node.0, attempt))
            }),
            ReadOrder::Nearest | ReadOrder::Latency { .. } => {
                sort::insertion_sort_by_key(replicas, |replica| {
                    shared.geography.proximity_key(cx.id, op, replica.node)
                });
            }
        }
        if !cx.memory.detector.is_quiescent() && !shared.reads_as_dynamo {
            replicas.sort_by_key(|replica| !cx.trusts(replica.node) && !mutant::is(Mutant::SUSPECTS_NOT_ASKED_LAST));
        }
        if let ReadOrder::Latency { badness, every, reset, tick, .. } = order {
            let rules = snitch::SnitchConfig {
                update_interval: every,
                reset_interval: reset,
                resolution: tick,
                timeout: profile(cx, header.profile).timeout.unwrap_or(FALLBACK_TIMEOUT),
            };
            let scores = self.scores.get_or_insert_with(|| Box::new(LatencyScores::new(rules, cx.now)));
            scores.advance(cx.now);
            let trusted_count = replicas.partition_point(|replica| cx.trusts(replica.node));
            if snitch::sort_if_badness_exceeded(&mut replicas[..trusted_count], badness, |replica| {
                scores.score(replica.node)
            }) {
                cx.out.reach(CoveragePoint::OrderedByLatency);
            }
        } else if let Some(selector) = self.selector(cx, header) {
            let trusted_count = replicas.partition_point(|replica| cx.trusts(replica.node));
            if trusted_count > 0 {
                selector.rank(cx.now, &mut replicas[..trusted_count]);
            }
        }
        if let Some(choices) = cx.shared.scripted_choices(op)
            && order.is_unpredictable()
        {
            let rank = |node| choices.read_order.iter().position(|preferred| *preferred == node).unwrap_or(usize::MAX);
            sort::insertion_sort_by_key(replicas, |replica| (!cx.trusts(replica.node), rank(replica.node)));
        }
    }

    /// Returns the node's replica selector, which is created at its first use after each start. `None` if no policy
    /// orders the replicas.
    fn selector(&mut self, cx: &Context, header: RequestHeader) -> Option<&mut Selector> {
        if self.selector.is_none() {
            let config = &cx.shared.config;
            let new_stream = || {
                Stream::new(config.seed, Purpose::Selection, u64::from(cx.disk.incarnation) << 32 | u64::from(cx.id.0))
            };
            let policy: PolicyInstance<dyn ReplicaSelection> = match config.reads.order {
                ReadOrder::LeastOutstanding => {
                    PolicyInstance::new("least_outstanding", Box::new(LeastOutstanding), new_stream())
                }
                ReadOrder::TwoChoices => PolicyInstance::new("two_choices", Box::new(TwoChoices), new_stream()),
                ReadOrder::Policy => {
                    config.selection.as_ref().expect("the order has its policy").instantiate(new_stream())
                }
                ReadOrder::List | ReadOrder::Nearest | ReadOrder::Random | ReadOrder::Latency { .. } => return None,
            };
            let timeout = profile(cx, header.profile).timeout.unwrap_or(FALLBACK_TIMEOUT);
            self.selector = Some(Box::new(Selector::new(policy, timeout)));
        }
        self.selector.as_deref_mut()
    }
}
