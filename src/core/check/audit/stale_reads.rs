//! Stale reads, found a second time, and each with a cause.
//!
//! A read may miss an acknowledged write only if their quorums need not overlap, if a stand-in or another set of owners
//! was in one of them, if the replicas in both have lost the write since, or if timestamps or clocks hide it.

use std::rc::Rc;

use smallvec::SmallVec;

use super::step::AuditContext;
use super::stored_versions::ShadowTable;
use crate::cluster::observation::Finished;
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::protocol::operation::{Outcome, operation_of};
use crate::ring::Placement;
use crate::store::InitialValues;
use crate::version::{Scheme, Version};
use crate::workload::OpKind;

/// The most acknowledged writes of a key that are remembered.
const REMEMBERED: usize = 32;

/// The replicas behind a reply.
#[derive(Clone)]
pub(super) struct ObservedQuorum {
    pub responders: SmallVec<[NodeId; 4]>,
    /// The first N of the coordinator's preference list.
    pub owners: SmallVec<[NodeId; 4]>,
    /// Whether an answer may be that of a stand-in, which does not see what else its node holds.
    pub has_colocated_stand_in: bool,
    pub n: u8,
    /// The answers that the configuration promises.
    pub required: u8,
}

/// An acknowledged write.
struct Acked {
    version: Version,
    sent_at: SimTime,
    acked_at: SimTime,
    /// When a write was acknowledged that replaces it.
    replaced_at: Option<SimTime>,
    /// A later write includes its dot without replacing it, so the clocks are ambiguous.
    is_doubtful: bool,
    /// One for each coordinator that acknowledged the operation; none for an initial value.
    quorums: SmallVec<[ObservedQuorum; 1]>,
}

#[derive(Default)]
struct Key {
    acked: Vec<Acked>,
    /// When the reads in progress were sent.
    reads: SmallVec<[SimTime; 2]>,
    /// When a truncated or merged clock was last acknowledged or read. Such clocks are not transitive.
    blurred_at: Option<SimTime>,
    /// Whether writes were forgotten that nothing has replaced.
    is_cut: bool,
    /// When its first delete was sent.
    deleted_at: Option<SimTime>,
}

struct Open {
    sent_at: SimTime,
    quorums: SmallVec<[ObservedQuorum; 1]>,
}

/// The acknowledged writes that reads must return.
#[derive(Default)]
pub(super) struct StaleReadAudit {
    keys: Map<KeyId, Key>,
    open: Map<OpId, Open>,
    pub initial_values: Option<Rc<InitialValues>>,
    initial: Option<Rc<Placement>>,
}

fn is_blurred(version: &Version) -> bool {
    version.is_truncated() || !version.kept().is_empty()
}

impl StaleReadAudit {
    /// Returns whether this is the first placement of the run.
    pub fn record_initial_placement(&mut self, placement: &Rc<Placement>) -> bool {
        let is_first = self.initial.is_none();
        self.initial.get_or_insert_with(|| Rc::clone(placement));
        is_first
    }

    pub fn on_op_started(&mut self, now: SimTime, op: OpId, kind: OpKind, key: KeyId) {
        if kind == OpKind::Update {
            return;
        }
        self.open.insert(op, Open { sent_at: now, quorums: SmallVec::new() });
        let first = if !self.keys.contains_key(&key) { self.initial_values.as_ref() } else { None };
        let known = self.keys.entry(key).or_default();
        if let Some(version) = first.and_then(|values| values.get(key)).cloned() {
            let zero = SimTime::ZERO;
            let quorums = SmallVec::new();
            known.acked.push(Acked {
                version,
                sent_at: zero,
                acked_at: zero,
                replaced_at: None,
                is_doubtful: false,
                quorums,
            });
        }
        if kind == OpKind::Get {
            known.reads.push(now);
        } else if kind == OpKind::Delete {
            known.deleted_at.get_or_insert(now);
        }
    }

    /// A coordinator has answered `ok`.
    pub fn on_quorum(&mut self, op: OpId, quorum: ObservedQuorum) {
        if let Some(open) = self.open.get_mut(&op) {
            open.quorums.push(quorum.clone());
        }
    }

    /// An operation has ended. Returns whether it is a stale read.
    pub fn on_op_finished(&mut self, at: &AuditContext<'_>, finished: &Finished<'_>, copies: &[ShadowTable]) -> bool {
        let Some(open) = self.open.remove(&finished.op) else { return false };
        let known = self.keys.entry(finished.key).or_default();
        if finished.read.iter().chain(finished.written).any(is_blurred) {
            known.blurred_at = Some(at.now);
        }
        if finished.kind != OpKind::Get {
            if let Some(version) = finished.written {
                known.on_ack(at, version, &open);
            }
            return false;
        }
        known.reads.iter().position(|sent_at| *sent_at == open.sent_at).map(|place| known.reads.swap_remove(place));
        if finished.outcome != Outcome::Ok {
            return false;
        }
        let is_due =
            |acked: &&Acked| acked.acked_at <= open.sent_at && acked.replaced_at.is_none_or(|at| at > open.sent_at);
        let mut is_stale = false;
        let mut is_sure = known.blurred_at.is_none() && !known.is_cut;
        let name = at.names().key(finished.key);
        let read = finished.read.versions();
        for acked in known.acked.iter().filter(is_due) {
            match known.is_missed(at, acked, read) {
                Some(true) => {
                    is_stale = true;
                    let is_hidden = known.blurred_at.is_some_and(|blurred_at| blurred_at >= acked.sent_at);
                    let has_cause = is_hidden || has_cause(acked, &open, finished, (copies, self.initial.as_deref()));
                    let dot = at.names().dot(acked.version.dot());
                    require!(
                        at,
                        StaleReadsAreExplained,
                        has_cause,
                        "read {name} without write {dot}, although their quorums overlap"
                    );
                }
                Some(false) => {}
                None => is_sure = false,
            }
        }
        // A node that keeps its identity after a wipe reuses dots, so clocks do not tell which write a read has.
        is_sure &= at.protocol().versioning.new_id_after_wipe;
        let is_counted = finished.verdict.is_some_and(|verdict| verdict.is_stale());
        // Once its tombstone is gone, a delete without an acknowledgement shows only by what the read lacks.
        if is_stale
            && !is_counted
            && let Some(deleted_at) = known.deleted_at
        {
            is_sure &= at.config.min_tombstone_lifetime().is_none_or(|after| at.now.since(deleted_at) < after);
        }
        // An older tombstone shows a later delete as well as its own tombstone would.
        let is_deleted = || known.acked.iter().any(|acked| acked.version.is_tombstone());
        is_sure &= is_counted || !is_stale || !(finished.read.iter().any(Version::is_tombstone) && is_deleted());
        let (is, counts) = if is_stale { ("stale", "fresh") } else { ("fresh", "stale") };
        require!(
            at,
            MetricsMatchHistory,
            !is_sure || is_counted == is_stale,
            "made a {is} read of {name} that counts as {counts}"
        );
        if is_sure { is_stale } else { is_counted }
    }
}

impl Key {
    fn on_ack(&mut self, at: &AuditContext<'_>, version: &Version, open: &Open) {
        let is_by_stamps = at.scheme() == Scheme::LastWriteWins;
        for older in self.acked.iter_mut().filter(|older| older.replaced_at.is_none()) {
            if at.is_covered(&older.version, std::slice::from_ref(version)) {
                older.replaced_at = Some(at.now);
            } else if !is_by_stamps && version.has_seen(older.version.dot()) {
                older.is_doubtful = true;
            }
        }
        let oldest_read = self.reads.iter().copied().min().unwrap_or(at.now);
        self.acked.retain(|acked| acked.replaced_at.is_none_or(|replaced_at| replaced_at > oldest_read));
        if self.acked.len() == REMEMBERED {
            self.acked.remove(0);
            self.is_cut = true;
        }
        let version = version.clone();
        let quorums = open.quorums.clone();
        self.acked.push(Acked {
            version,
            sent_at: open.sent_at,
            acked_at: at.now,
            replaced_at: None,
            is_doubtful: false,
            quorums,
        });
    }

    /// Whether a read lacks a write; `None` if that depends on more than the two.
    fn is_missed(&self, at: &AuditContext<'_>, acked: &Acked, read: &[Version]) -> Option<bool> {
        let written = &acked.version;
        let op = operation_of(acked.version.write());
        if read.iter().any(|version| version == written) {
            return Some(false);
        }
        if read.iter().any(|version| operation_of(version.write()) == op) {
            return None;
        }
        let is_covered = at.is_covered(written, read);
        if at.scheme() == Scheme::LastWriteWins {
            // A greater stamp may be that of an earlier write.
            let is_behind = read.first().map_or(!written.is_tombstone(), |version| version.stamp() < written.stamp());
            return is_behind.then_some(true);
        }
        // A delete also shows by the absence of what it deleted.
        let may_show = written.is_tombstone() && !read.iter().any(|version| written.has_seen(version.dot()));
        let is_ambiguous = acked.is_doubtful
            || read.iter().any(|version| version.dot() == written.dot() || version.has_seen(written.dot()));
        if is_covered { Some(false) } else { if !may_show && !is_ambiguous { Some(true) } else { None } }
    }
}

/// Whether the configuration allows that a read has missed a write.
fn has_cause(
    acked: &Acked,
    read: &Open,
    finished: &Finished<'_>,
    (copies, initial): (&[ShadowTable], Option<&Placement>),
) -> bool {
    let initial = if acked.version.is_initial() { initial } else { None };
    let first = initial.map(|placement| {
        let ring = &placement.ring;
        let owners: SmallVec<[NodeId; 4]> =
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
        copies[node.index()].get(finished.key).and_then(|copy| copy.lost_at).is_some_and(|at| at >= acked.sent_at)
    };
    let mut writes = acked.quorums.iter().chain(&first).peekable();
    // A write that needs no copy may be acknowledged without a request.
    writes.peek().is_none() || writes.any(|write| read.quorums.iter().any(|read| may_miss(write, read, has_lost)))
}

/// Whether a read with this quorum may miss a write with that one.
fn may_miss(write: &ObservedQuorum, read: &ObservedQuorum, has_lost: impl Fn(&NodeId) -> bool) -> bool {
    let mut common = write.responders.iter().filter(|node| read.responders.contains(node)).peekable();
    if read.has_colocated_stand_in || write.has_colocated_stand_in {
        return true;
    } else if common.peek().is_some() {
        // A coordinator that keeps a hint does not serve it, but then it is not among those that answered.
        return common.all(has_lost);
    }
    let have_moved =
        !write.owners.iter().all(|owner| read.owners.contains(owner)) || write.owners.len() != read.owners.len();
    write.required + read.required <= write.n.max(read.n) || is_sloppy(write) || is_sloppy(read) || have_moved
}

fn is_sloppy(quorum: &ObservedQuorum) -> bool {
    quorum.responders.iter().any(|node| !quorum.owners.contains(node))
}
