//! Checks that a coordinator acknowledges a write only once, and only after W nodes have stored it.

use super::Checker;
use super::fates::Fate;
use super::ground_truth::covers;
use super::replica_state::DiskView;
use crate::check::properties::Property;
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::measure::humanize::pluralize;
use crate::protocol::config::{Counting, Quorum, QuorumSettingsId};
use crate::version::Version;
use smallvec::SmallVec;

impl Checker<'_> {
    #[inline(always)]
    pub(super) fn checks_reachability(&self) -> bool {
        self.is_requested(Property::AvailableWhenReachable) && self.fault_state.has_active_faults()
    }

    /// Runs the checks for a coordinator's `ok` response.
    pub(super) fn on_ok_response(
        &mut self,
        coordinator: NodeId,
        (op, attempt): (OpId, u16),
        (key, profile): (KeyId, QuorumSettingsId),
        version: Option<&Version>,
        disks: DiskView<'_>,
    ) {
        if self.checks_reachability()
            && let Some(in_flight) = self.sessions.in_flight.get(op.session(), op).copied()
        {
            self.check_quorum_was_reachable(in_flight.started_at, (coordinator, op), key, (profile, version.is_some()));
        }
        if let Some(version) = version {
            let truth = self.truth.key_mut(key);
            if let Some(write) = truth.find_mut(version) {
                write.profile = Some(profile);
            }
            if !truth.record_response(op, (coordinator, attempt)) {
                let node = self.node_name(coordinator);
                self.violated(Property::OneReplyPerRequest, &[node], || {
                    format!("{node} responded twice to the same request")
                });
            }
            self.check_ack_is_durable(coordinator, key, version, profile, disks);
        }
    }

    /// Returns whether only owners count towards this quorum. False if the membership or replication factor changes,
    /// which makes ownership ambiguous, or if the operation's larger N reaches beyond the owners.
    pub(super) fn only_owners_count(&self, profile: QuorumSettingsId) -> bool {
        let config = &self.config.node;
        self.is_strict(profile)
            && self.replicas.has_static_membership
            && config.profiles[usize::from(profile.0)].n <= config.n
    }

    /// Returns whether the quorum ignores responses from stand-ins.
    pub(super) fn is_strict(&self, profile: QuorumSettingsId) -> bool {
        let quorum = self.config.node.profiles[usize::from(profile.0)].quorum;
        quorum == Quorum::Strict || self.config.node.stand_in_acks == Counting::Ignore
    }

    /// Returns whether any quorum counts responses from stand-ins.
    pub(super) fn hints_may_count(&self) -> bool {
        !(0..self.config.node.profiles.len()).all(|index| self.is_strict(QuorumSettingsId(index as _)))
    }

    /// Checks that W distinct nodes (owners, for a strict quorum) durably store an acknowledged write.
    fn check_ack_is_durable(
        &mut self,
        coordinator: NodeId,
        key: KeyId,
        version: &Version,
        profile: QuorumSettingsId,
        disks: DiskView<'_>,
    ) {
        if self.config.node.profiles[usize::from(profile.0)].copies_at_ack() == 0 {
            return self.flag_if_never_stored(key, version);
        }
        if !self.is_requested(Property::AcksAreHonest) {
            return;
        }
        let strict = self.is_strict(profile);
        let only_owners = self.only_owners_count(profile);
        let profile = self.config.node.profiles[usize::from(profile.0)];
        let Some(write) = self.truth.key_mut(key).find(version) else { return };
        let owners = if only_owners { self.replicas.owners(key) } else { &[] };
        let counts_towards_quorum = |holder: &NodeId| !only_owners || owners.contains(holder);
        // Fast path: the nodes that stored this exact version nearly always suffice.
        if write.stored_by().filter(counts_towards_quorum).count() >= usize::from(profile.w) {
            return;
        }
        let in_tables =
            self.replicas.holders(key).map(|(node, stored)| (node, disks.durable_versions(node, key, stored)));
        let mut versions_by_node = SmallVec::<_, 8>::from_iter(in_tables);
        let mut holders = SmallVec::<NodeId, 8>::from_iter(write.stored_by());
        if !strict {
            versions_by_node.extend(self.replicas.hints(key));
            holders.extend(write.extras.iter().flat_map(|extras| extras.hint_holders.iter().copied()));
        }
        for (node, versions) in versions_by_node {
            if versions.iter().any(|copy| covers(copy, version, self.scheme)) {
                holders.push(node);
            }
        }

        let mut distinct = SmallVec::<NodeId, 8>::new();
        for holder in holders.into_iter().filter(counts_towards_quorum) {
            if !distinct.contains(&holder) {
                distinct.push(holder);
            }
            if distinct.len() == usize::from(profile.w) {
                return;
            }
        }

        let node = self.node_name(coordinator);
        let key = self.key_name(key);
        let write = self.write_name(crate::protocol::operation::operation_of(version.write()));
        self.violated(Property::AcksAreHonest, &[node, key, write], || {
            let holders = pluralize(distinct.len(), "node");
            format!("{node} acknowledged a write of {key} with W = {}, but the write is stored on {holders}", profile.w)
        });
    }

    /// Records `NeverStored` as the potential loss cause if a write was acknowledged at a consistency level that
    /// requires no copy, and has none.
    fn flag_if_never_stored(&mut self, key: KeyId, version: &Version) {
        if !self.replicas.all_versions(key, |_| true).any(|stored| covers(stored, version, self.scheme)) {
            self.record_fate(key, version, Fate::NeverStored);
        }
    }
}
