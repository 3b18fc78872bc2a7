//! Fast path of target selection. Usually all owners are healthy and count towards the quorum, so no stand-in is
//! needed.

use crate::kernel::ids::NodeId;
use crate::node::request::quorum::{TargetRules, make_target};
use crate::node::request::tally::{INLINE_TARGETS, Targets};
use crate::protocol::config::Counting;

/// Whether the first `n` nodes are all healthy, all count, are enough for a quorum, and fit without an allocation.
#[inline(always)]
pub(super) fn applies(rules: TargetRules<'_>, n: usize, healthy: &impl Fn(NodeId) -> bool) -> bool {
    (1..=INLINE_TARGETS).contains(&n)
        && n >= rules.required
        && rules.own_ack == Counting::Count
        && rules.preference_list[..n].iter().all(|&node| healthy(node))
}

/// Returns the first `n` nodes of the preference list as targets.
#[inline(always)]
pub(super) fn owners(rules: TargetRules<'_>, n: usize) -> Targets {
    let mut owners = [make_target(rules, rules.preference_list[0], None); INLINE_TARGETS];
    for (target, &node) in owners.iter_mut().zip(&rules.preference_list[..n]) {
        target.node = node;
    }
    Targets::inline_with_length(owners, n)
}
