//! Chooses the targets of an extended request. Extends the sloppy quorum of `quorum` with features of later stores:
//! consistency levels, pending replicas, skipping of suspects, and Riak's vnodes.

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::node::Context;
use crate::node::outputs::RequestHeader;
use crate::node::request::quorum::{self, Access, TargetRules};
use crate::node::request::quotas::QuotaSet;
use crate::node::request::tally::{LevelState, Target, Targets};
use crate::node::request::{profile, profile_on, target_rules, vnodes};
use crate::protocol::config::{Fanout, PendingReplicaPolicy, SuspectPolicy, Unavailable};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::level::Scope;
use crate::ring::Placement;

/// The targets of an extended request, and the quotas that their answers must meet.
pub(super) struct RequestPlan {
    pub targets: Targets,
    /// The index in the preference list at which the search for the next stand-in begins.
    pub next_stand_in: u16,
    pub level_state: Box<LevelState>,
}

/// Chooses the targets of a request. Returns `None` if the nodes that may be asked cannot meet its consistency level.
pub(super) fn plan(
    cx: &mut Context,
    placement: &Placement,
    header: RequestHeader,
    access: Access,
) -> Option<RequestPlan> {
    let config = &cx.shared.config;
    let ring = &placement.ring;
    // A level refers to the configured N, even if the ring has fewer owners.
    let configured = profile(cx, header.profile);
    let n = configured.n;
    let profile = if ring.has_vnodes() { configured } else { profile_on(cx, placement, header.profile) };
    let segment = cx.shared.keys.segment(header.key);
    let geography = &cx.shared.geography;
    let level = profile.level(access == Access::Write);
    let local_region = geography.region_of(cx.id, header.op);
    let quotas = || QuotaSet::new(level.quotas(config.copies(&configured), local_region), geography.regions.clone());
    let adds_pending = access == Access::Write && config.pending == PendingReplicaPolicy::Add;
    let pending_replicas = &if adds_pending { cx.pending_replicas(placement, segment) } else { SmallVec::new() }[..];
    let list = if ring.has_vnodes() {
        &vnodes::preference_list(ring, segment, profile.n, |node| cx.trusts(node) && !pending_replicas.contains(&node))
            [..]
    } else {
        ring.list(segment)
    };
    let rules = TargetRules { required: 0, ..target_rules(cx, list, profile, access) };
    let skips_suspects = config.coordination.suspects == SuspectPolicy::Skipped;
    let perfect_detector = rules.perfect_detector || skips_suspects && !mutant::is(Mutant::ASKS_SKIPPED_SUSPECTS);
    let mut plan = plan_with_pending(cx, TargetRules { perfect_detector, ..rules }, (quotas(), n), pending_replicas);
    if plan.is_none() && skips_suspects {
        plan = plan_with_pending(cx, rules, (quotas(), n), pending_replicas);
    }
    let mut plan = plan?;
    if ring.has_vnodes() {
        vnodes::assign_indices(&mut plan.targets);
        if access == Access::Read && config.reads.ask == Fanout::All {
            vnodes::sort_stand_ins_first(&mut plan.targets);
        }
        // Later stand-ins come from the list of distinct nodes, so the search begins after the owners in that list.
        plan.next_stand_in = ring.replicas_of(segment, profile.n.into()).len() as u16;
    }
    if !pending_replicas.is_empty() {
        cx.out.reach(CoveragePoint::PendingAdded);
    }
    Some(plan)
}

/// Builds a plan that includes the given pending replicas. Suspects are left out if the rules take them to be down.
fn plan_with_pending(
    cx: &Context,
    rules: TargetRules<'_>,
    (mut quotas, n): (QuotaSet, u8),
    pending_replicas: &[NodeId],
) -> Option<RequestPlan> {
    // A pending replica is needed in addition to the owners and their stand-ins, so it cannot serve as a stand-in.
    let owners = &rules.preference_list[..rules.n.min(rules.preference_list.len())];
    let pending_replicas = || pending_replicas.iter().copied().filter(|node| !owners.contains(node));
    let (mut targets, next_stand_in) =
        quorum::plan(rules, |node| cx.trusts(node) && pending_replicas().all(|other| other != node))?;
    let mut pending = SmallVec::new();
    for node in pending_replicas() {
        if cx.trusts(node) || !rules.perfect_detector {
            targets.push(quorum::make_target(rules, node, None));
            pending.push(node);
        }
        // As in Cassandra, the availability check of EACH_QUORUM ignores pending replicas. Its quotas are raised after
        // the check.
        quotas.add_pending(node, |scope| !matches!(scope, Scope::HintsToo | Scope::EachRegion));
    }
    let may_answer = |target: &Target| rules.unavailable == Unavailable::Tried || cx.trusts(target.node);
    if !quotas.has_scope(Scope::HintsToo) && !quotas.is_satisfied(&targets, may_answer) {
        return None;
    }
    for node in pending_replicas() {
        quotas.add_pending(node, |scope| scope == Scope::EachRegion);
    }
    let mut level_state = LevelState::new(quotas, n);
    level_state.pending = pending;
    Some(RequestPlan { targets, next_stand_in, level_state })
}
