//! Detects stale reads independently of the checker, and requires a cause for each.
//!
//! A read may miss an acknowledged write only if their quorums need not overlap, either quorum included a stand-in or
//! different owners, the shared replicas have since lost the write, or timestamps or clocks hide it.

use std::rc::Rc;

use smallvec::SmallVec;

use super::step::AuditContext;
use super::stored_versions::ShadowTable;
use crate::cluster::observation::FinishedOperation;
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::protocol::operation::{Outcome, operation_of};
use crate::ring::Placement;
use crate::store::InitialValues;
use crate::version::{Scheme, Version};
use crate::workload::OpKind;

/// Maximum acknowledged writes tracked per key.
const MAX_TRACKED_WRITES: usize = 32;

/// The replicas whose responses formed a reply.
#[derive(Clone)]
pub(super) struct ObservedQuorum {
    pub responders: SmallVec<NodeId, 4>,
    /// The first N nodes of the coordinator's preference list.
    pub owners: SmallVec<NodeId, 4>,
    /// Whether a response may come from a stand-in, which cannot see its node's other data.
    pub has_colocated_stand_in: bool,
    pub n: u8,
    /// The number of responses the configuration guarantees.
    pub required: u8,
}

struct AckedWrite {
    version: Version,
    sent_at: SimTime,
    acked_at: SimTime,
    /// When a superseding write was acknowledged.
    superseded_at: Option<SimTime>,
    /// Whether a later write includes this write's dot without superseding it.
    has_ambiguous_clock: bool,
    /// Under last write wins: the writes that were sent after the acknowledgement, until one superseded this write.
    later_writes: SmallVec<OpId, 2>,
    /// One quorum per acknowledging coordinator. Empty for an initial value.
    quorums: SmallVec<ObservedQuorum, 1>,
}

#[derive(Default)]
struct KeyHistory {
    acked: Vec<AckedWrite>,
    /// Send times of in-flight reads.
    reads: SmallVec<SimTime, 2>,
    /// When a truncated or merged clock was last acknowledged or read. Such clocks are not transitive.
    lossy_clock_at: Option<SimTime>,
    /// Whether writes were evicted from `acked`, possibly without being superseded.
    has_evicted_writes: bool,
    /// When the key's first delete was sent.
    deleted_at: Option<SimTime>,
}

struct InFlightOp {
    sent_at: SimTime,
    quorums: SmallVec<ObservedQuorum, 1>,
}

/// Tracks the acknowledged writes that reads must return.
#[derive(Default)]
pub(super) struct StaleReadAudit {
    keys: Map<KeyId, KeyHistory>,
    in_flight: Map<OpId, InFlightOp>,
    pub initial_values: Option<Rc<InitialValues>>,
    initial_placement: Option<Rc<Placement>>,
}

fn has_lossy_clock(version: &Version) -> bool {
    version.is_truncated() || !version.kept().is_empty()
}

impl StaleReadAudit {
    /// Returns whether this is the first placement of the run.
    pub(super) fn record_initial_placement(&mut self, placement: &Rc<Placement>) -> bool {
        let is_first = self.initial_placement.is_none();
        self.initial_placement.get_or_insert_with(|| Rc::clone(placement));
        is_first
    }

    pub(super) fn on_op_started(&mut self, now: SimTime, scheme: Scheme, op: OpId, kind: OpKind, key: KeyId) {
        if kind == OpKind::Update {
            return;
        }
        self.in_flight.insert(op, InFlightOp { sent_at: now, quorums: SmallVec::new() });
        let initial_values = if !self.keys.contains_key(&key) { self.initial_values.as_ref() } else { None };
        let history = self.keys.entry(key).or_default();
        if let Some(version) = initial_values.and_then(|values| values.get(key)).cloned() {
            let zero = SimTime::ZERO;
            let quorums = SmallVec::new();
            history.acked.push(AckedWrite {
                version,
                sent_at: zero,
                acked_at: zero,
                superseded_at: None,
                has_ambiguous_clock: false,
                later_writes: SmallVec::new(),
                quorums,
            });
        }
        if kind == OpKind::Get {
            history.reads.push(now);
        } else if kind == OpKind::Delete {
            history.deleted_at.get_or_insert(now);
        }
        if kind != OpKind::Get && scheme == Scheme::LastWriteWins {
            for acked in history.acked.iter_mut().filter(|acked| acked.superseded_at.is_none()) {
                acked.later_writes.push(op);
            }
        }
    }

    /// Records the quorum behind a coordinator's `ok` reply.
    pub(super) fn on_quorum(&mut self, op: OpId, quorum: ObservedQuorum) {
        if let Some(operation) = self.in_flight.get_mut(&op) {
            operation.quorums.push(quorum.clone());
        }
    }

    /// Audits a finished operation. Returns whether it was a stale read.
    pub(super) fn on_op_finished(
        &mut self,
        ctx: &AuditContext<'_>,
        finished: &FinishedOperation<'_>,
        tables: &[ShadowTable],
    ) -> bool {
        let Some(operation) = self.in_flight.remove(&finished.op) else { return false };
        let history = self.keys.entry(finished.key).or_default();
        if finished.read.iter().chain(finished.written).any(has_lossy_clock) {
            history.lossy_clock_at = Some(ctx.now);
        }
        if finished.kind != OpKind::Get {
            if let Some(version) = finished.written {
                history.on_ack(ctx, version, &operation);
            }
            return false;
        }
        history
            .reads
            .iter()
            .position(|sent_at| *sent_at == operation.sent_at)
            .map(|index| history.reads.swap_remove(index));
        if finished.outcome != Outcome::Ok {
            return false;
        }
        let must_be_visible = |acked: &&AckedWrite| {
            acked.acked_at <= operation.sent_at
                && acked.superseded_at.is_none_or(|superseded_at| superseded_at > operation.sent_at)
        };
        let mut is_stale = false;
        let mut is_certain = history.lossy_clock_at.is_none() && !history.has_evicted_writes;
        let name = ctx.names().key(finished.key);
        let read = finished.read.versions();
        for acked in history.acked.iter().filter(must_be_visible) {
            match history.is_missed(ctx, acked, read) {
                Some(true) => {
                    is_stale = true;
                    let is_hidden =
                        history.lossy_clock_at.is_some_and(|lossy_clock_at| lossy_clock_at >= acked.sent_at);
                    let asked_nobody = operation.quorums.is_empty() && ctx.protocol().reads.succeeds_without_replicas;
                    let has_cause = is_hidden
                        || asked_nobody
                        || is_miss_allowed(acked, &operation, finished, (tables, self.initial_placement.as_deref()));
                    let dot = ctx.names().dot(acked.version.dot());
                    require!(
                        ctx,
                        StaleReadsAreExplained,
                        has_cause,
                        "read {name} and missed an acknowledged write (ID {dot}), although the read and write \
                         quorums overlap"
                    );
                }
                Some(false) => {}
                None => is_certain = false,
            }
        }
        // A node that keeps its identity after a wipe reuses dots, so clocks cannot identify the write that was read.
        is_certain &= ctx.protocol().versioning.new_id_after_wipe;
        let is_reported_stale = finished.verdict.is_some_and(|verdict| verdict.is_stale());
        // Once its tombstone is reaped, an unacknowledged delete is visible only as missing data.
        if is_stale
            && !is_reported_stale
            && let Some(deleted_at) = history.deleted_at
        {
            is_certain &= ctx.config.min_tombstone_lifetime().is_none_or(|after| ctx.now.since(deleted_at) < after);
        }
        // An older tombstone shows a later delete to a read just as that delete's own tombstone would.
        let is_deleted = || history.acked.iter().any(|acked| acked.version.is_tombstone());
        is_certain &=
            is_reported_stale || !is_stale || !(finished.read.iter().any(Version::is_tombstone) && is_deleted());
        let (actual, reported) = if is_stale { ("stale", "fresh") } else { ("fresh", "stale") };
        require!(
            ctx,
            MetricsMatchHistory,
            !is_certain || is_reported_stale == is_stale,
            "made a {actual} read of {name} that the metrics counted as {reported}"
        );
        if is_certain { is_stale } else { is_reported_stale }
    }
}

impl KeyHistory {
    fn on_ack(&mut self, ctx: &AuditContext<'_>, version: &Version, operation: &InFlightOp) {
        let is_last_write_wins = ctx.scheme() == Scheme::LastWriteWins;
        for older in self.acked.iter_mut().filter(|older| older.superseded_at.is_none()) {
            if ctx.is_covered(&older.version, std::slice::from_ref(version)) {
                older.superseded_at = Some(ctx.now);
            } else if !is_last_write_wins && version.has_seen(older.version.dot()) {
                older.has_ambiguous_clock = true;
            }
        }
        let oldest_read = self.reads.iter().copied().min().unwrap_or(ctx.now);
        self.acked.retain(|acked| acked.superseded_at.is_none_or(|superseded_at| superseded_at > oldest_read));
        if self.acked.len() == MAX_TRACKED_WRITES {
            self.acked.remove(0);
            self.has_evicted_writes = true;
        }
        let version = version.clone();
        let quorums = operation.quorums.clone();
        self.acked.push(AckedWrite {
            version,
            sent_at: operation.sent_at,
            acked_at: ctx.now,
            superseded_at: None,
            has_ambiguous_clock: false,
            later_writes: SmallVec::new(),
            quorums,
        });
    }

    /// Returns whether `read` misses the write, or `None` if these two alone cannot decide it.
    fn is_missed(&self, ctx: &AuditContext<'_>, acked: &AckedWrite, read: &[Version]) -> Option<bool> {
        let written = &acked.version;
        let op = operation_of(acked.version.write());
        if read.iter().any(|version| version == written) {
            return Some(false);
        }
        if read.iter().any(|version| operation_of(version.write()) == op) {
            return None;
        }
        let is_covered = ctx.is_covered(written, read);
        if ctx.scheme() == Scheme::LastWriteWins {
            // A greater timestamp may belong to an earlier write.
            let is_behind = read.first().map_or(!written.is_tombstone(), |version| version.stamp() < written.stamp());
            // A smaller timestamp may belong to a later write.
            let is_later =
                |version: &Version| acked.later_writes.iter().rev().any(|&op| op == operation_of(version.write()));
            return (is_behind && !read.iter().any(is_later)).then_some(true);
        }
        // A delete is also visible through the absence of the deleted versions.
        let may_reflect_delete = written.is_tombstone() && !read.iter().any(|version| written.has_seen(version.dot()));
        let is_ambiguous = acked.has_ambiguous_clock
            || read.iter().any(|version| version.dot() == written.dot() || version.has_seen(written.dot()));
        if is_covered { Some(false) } else { if !may_reflect_delete && !is_ambiguous { Some(true) } else { None } }
    }
}

/// Returns whether the configuration allows the read to miss the write.
fn is_miss_allowed(
    acked: &AckedWrite,
    read: &InFlightOp,
    finished: &FinishedOperation<'_>,
    (tables, initial_placement): (&[ShadowTable], Option<&Placement>),
) -> bool {
    let initial_placement = if acked.version.is_initial() { initial_placement } else { None };
    let initial_quorum = initial_placement.map(|placement| {
        let ring = &placement.ring;
        let owners: SmallVec<NodeId, 4> =
            ring.replicas_of(finished.nodes.keys.segment(finished.key), ring.replicas()).into();
        ObservedQuorum {
            responders: owners.clone(),
            has_colocated_stand_in: false,
            n: owners.len() as u8,
            required: owners.len() as u8,
            owners,
        }
    });
    let has_lost = |node: &NodeId| {
        tables[node.index()]
            .get(finished.key)
            .and_then(|entry| entry.lost_at)
            .is_some_and(|lost_at| lost_at >= acked.sent_at)
    };
    let mut writes = acked.quorums.iter().chain(&initial_quorum).peekable();
    // A write that requires no replica may be acknowledged without a request.
    writes.peek().is_none() || writes.any(|write| read.quorums.iter().any(|read| may_miss(write, read, has_lost)))
}

/// Returns whether the `read` quorum may miss a write to the `write` quorum.
fn may_miss(write: &ObservedQuorum, read: &ObservedQuorum, has_lost: impl Fn(&NodeId) -> bool) -> bool {
    let mut common = write.responders.iter().filter(|node| read.responders.contains(node)).peekable();
    if read.has_colocated_stand_in || write.has_colocated_stand_in {
        return true;
    } else if common.peek().is_some() {
        // A coordinator does not serve its hints, but a coordinator holding only a hint is not a responder.
        return common.all(has_lost);
    }
    let have_owners_changed =
        !write.owners.iter().all(|owner| read.owners.contains(owner)) || write.owners.len() != read.owners.len();
    write.required + read.required <= write.n.max(read.n) || is_sloppy(write) || is_sloppy(read) || have_owners_changed
}

fn is_sloppy(quorum: &ObservedQuorum) -> bool {
    quorum.responders.iter().any(|node| !quorum.owners.contains(node))
}
