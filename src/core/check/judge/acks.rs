//! Whether a coordinator's acknowledgement is honest: it is the only one, and W nodes hold the write.

use super::Judge;
use super::ground_truth::covers;
use super::replica_state::DiskView;
use crate::check::properties::Property;
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::measure::humanize::pluralize;
use crate::measure::metrics::LossCause;
use crate::protocol::config::{Counting, Quorum, QuorumSettingsId};
use crate::version::Version;
use smallvec::SmallVec;

impl Judge<'_> {
    /// A coordinator answers `ok`.
    pub(super) fn on_ok_response(
        &mut self,
        leader: NodeId,
        (op, attempt): (OpId, u16),
        (key, profile): (KeyId, QuorumSettingsId),
        version: Option<&Version>,
        disks: DiskView<'_>,
    ) {
        if self.conditions.has_active_faults()
            && let Some(open) = self.sessions.in_flight.get(op.session(), op).copied()
        {
            self.check_quorum_was_reachable(open.started_at, (leader, op), key, (profile, version.is_some()));
        }
        if let Some(version) = version {
            let truth = self.truth.key_mut(key);
            if let Some(write) = truth.find_mut(version) {
                write.profile = Some(profile);
            }
            if !truth.record_response(op, (leader, attempt)) {
                let node = self.node_name(leader);
                self.violated(Property::OneReplyPerRequest, &[node], || {
                    format!("{node} answered the same request twice")
                });
            }
            self.is_honest(leader, key, version, profile, disks);
        }
    }

    /// Whether only owners count for operations with these N, R and W; while nodes join or leave, nobody can say who
    /// they are. An operation with a larger N of its own reaches beyond them.
    pub(super) fn only_owners_count(&self, profile: QuorumSettingsId) -> bool {
        let config = &self.config.node;
        self.is_strict(profile)
            && self.replicas.has_static_membership
            && config.profiles[usize::from(profile.0)].n <= config.n
    }

    /// Whether answers of stand-ins do not count.
    pub(super) fn is_strict(&self, profile: QuorumSettingsId) -> bool {
        let quorum = self.config.node.profiles[usize::from(profile.0)].quorum;
        quorum == Quorum::Strict || self.config.node.stand_in_acks == Counting::Ignore
    }

    /// Whether any operation counts the answers of stand-ins.
    pub(super) fn hints_may_count(&self) -> bool {
        !(0..self.config.node.profiles.len()).all(|number| self.is_strict(QuorumSettingsId(number as _)))
    }

    /// At an ack, W distinct nodes hold the write durably; in a strict quorum as owners.
    fn is_honest(
        &mut self,
        leader: NodeId,
        key: KeyId,
        version: &Version,
        profile: QuorumSettingsId,
        disks: DiskView<'_>,
    ) {
        let strict = self.is_strict(profile);
        let only_owners = self.only_owners_count(profile);
        let profile = self.config.node.profiles[usize::from(profile.0)];
        if profile.copies_at_ack() == 0 {
            return self.may_be_nowhere(key, version);
        }
        let Some(write) = self.truth.key_mut(key).find(version) else { return };
        let owners = if only_owners { self.replicas.owners(key) } else { &[] };
        let counts = |holder: &NodeId| !only_owners || owners.contains(holder);
        // Nearly always those that have stored this very version are enough.
        if write.stored_by().filter(counts).count() >= usize::from(profile.w) {
            return;
        }
        let in_tables = self.replicas.holders(key).map(|(node, held)| (node, disks.durable_versions(node, key, held)));
        let mut held = SmallVec::<[_; 8]>::from_iter(in_tables);
        let mut holders = SmallVec::<[NodeId; 8]>::from_iter(write.stored_by());
        if !strict {
            held.extend(self.replicas.hints(key));
            holders.extend(write.extras.iter().flat_map(|rare| rare.hint_holders.iter().copied()));
        }
        for (node, versions) in held {
            if versions.iter().any(|held| covers(held, version, self.scheme)) {
                holders.push(node);
            }
        }

        let mut distinct = SmallVec::<[NodeId; 8]>::new();
        for holder in holders.into_iter().filter(counts) {
            if !distinct.contains(&holder) {
                distinct.push(holder);
            }
            if distinct.len() == usize::from(profile.w) {
                return;
            }
        }

        let node = self.node_name(leader);
        let key = self.key_name(key);
        let write = self.write_name(crate::protocol::operation::operation_of(version.write()));
        self.violated(Property::AcksAreHonest, &[node, key, write], || {
            let holders = pluralize(distinct.len(), "node");
            format!("{node} acknowledged a write of {key} with W = {}, but it is on {holders}", profile.w)
        });
    }

    /// A write is acknowledged at a level that needs no copy. If it has none and is lost, that is why.
    fn may_be_nowhere(&mut self, key: KeyId, version: &Version) {
        if !self.replicas.all_versions(key, |_| true).any(|held| covers(held, version, self.scheme)) {
            self.truth.key_mut(key).add_loss_cause(LossCause::NeverStored, version, &self.memo);
        }
    }
}
