//! What threatens properties in a configuration. What each property assumes is in `check::assumptions`.

mod lifetimes;
mod timestamps;

use std::collections::BTreeSet;
use std::rc::Rc;

use super::levels::{Demand, Demands, Replicas};
use super::name_table::{NameTable, NodeInfo, any_action, step_numbers};
use super::sharers::Sharers;
use super::spec::*;
use crate::check::assumptions::{Guarantee, Threat};
use crate::check::properties::Property;
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::protocol::config::{
    Conflicts, Counting, Deliver, Flush, Joins, KeptFrom, Leftovers, Pairs, Pending, Quorum, RepairMode, ReplacedNodes,
    WriteCoordinator,
};
use crate::protocol::disk::DiskFate;
use crate::protocol::level::Scope;
use crate::ring::Assignment;
use crate::ring::Spread;
use crate::version::{MergeRule, NextCounter};
use crate::workload::config::ContextRule;

/// Rounds of anti-entropy for each six peers, after which a replica of three has met one of the others, but once in
/// millions: two others, and each pair can be drawn from both ends.
const ROUNDS: u64 = 20;

/// Rounds of gossip after which everybody knows, but once in millions.
const GOSSIP_ROUNDS: u64 = 20;

/// Scans for hints after which each stand-in has looked for every owner again, also where one batch was lost.
const HINT_SCANS: u64 = 3;

/// R, W and N of the operations that a scenario has: its least R and W, its largest N, and whether
/// all of them are strict.
pub fn weakest_quorum(spec: &Spec) -> (u32, u32, u32, bool) {
    let demands = Demands::of(spec, &NameTable::of(spec));
    let least = |all: &[Demand]| all.iter().map(|one| one.answers.count).min().expect("there is a read and a write");
    let is_strict = demands.all().all(|demand| demand.quorum == Quorum::Strict);
    (least(&demands.reads), least(&demands.writes), demands.n(), is_strict)
}

/// Whether any client may write.
pub(super) fn has_writes(spec: &Spec) -> bool {
    spec.clients.iter().any(ClientGroup::writes) || any_action(spec, is_write)
}

fn is_write(action: &Action) -> bool {
    matches!(action, Action::Put(_) | Action::Delete(_) | Action::Update(_))
}

/// What the writes of a scenario carry. An update carries what it has just read.
fn contexts(facts: &Facts<'_>) -> Vec<ContextRule> {
    let puts = |group: &&ClientGroup| {
        let mix = &group.mix;
        [mix.put, mix.delete, mix.write_then_read].iter().any(|weight| *weight > 0.0)
    };
    let steps = facts.operations().filter_map(|step| match step.action.operation()?.context? {
        PutContext::Rule(rule) => Some(*rule),
        PutContext::Step(_) => Some(ContextRule::LastRead),
    });
    facts.groups().filter(puts).map(|group| group.context).chain(steps).collect()
}

/// A configuration as some clients that share keys have it, and what most threats ask of it.
struct Facts<'a> {
    spec: &'a Spec,
    clients: Sharers<'a>,
    name_table: Rc<NameTable>,
    demands: Demands<'a>,
    intersects: bool,
    /// Whether all operations need answers of owners.
    strict: bool,
    /// Whether the cluster is taken to go on after the run.
    is_endless: bool,
}

impl<'a> Facts<'a> {
    fn of(spec: &'a Spec) -> Vec<Facts<'a>> {
        let name_table = Rc::new(NameTable::of(spec));
        let all = Sharers::of(spec).into_iter().map(|clients| {
            let demands = Demands::of_sharers(spec, &name_table, &clients);
            let intersects = demands.meet(&demands.reads, &demands.writes);
            let strict = demands.all().all(Demand::needs_owners);
            let facts = Facts {
                spec,
                clients,
                name_table: Rc::clone(&name_table),
                demands,
                intersects,
                strict,
                is_endless: false,
            };
            Facts { intersects: intersects || facts.has_constant_keys(), ..facts }
        });
        all.collect()
    }

    fn groups(&self) -> impl Iterator<Item = &'a ClientGroup> {
        self.clients.groups.iter().copied()
    }

    /// Whether only other keys are written, and each owner keeps the initial values of these. Any owner is then a quorum.
    fn has_constant_keys(&self) -> bool {
        let is_written = self.groups().any(ClientGroup::writes) || self.operations().any(|step| is_write(&step.action));
        let has_gaps =
            || self.loses_data() || self.moves() || self.spec.failures.is_some() || self.has(Threat::CopiesChange);
        !is_written && has_writes(self.spec) && !has_gaps()
    }

    /// The operations of the script, if they are on these keys.
    fn operations(&self) -> impl Iterator<Item = &'a Step> {
        let steps = if self.clients.has_script { &self.spec.script[..] } else { &[] };
        steps.iter().filter(|step| step.action.is_operation())
    }

    /// Whether any client may delete a key. Without deletes there are no tombstones that could expire.
    fn deletes(&self) -> bool {
        self.groups().any(|group| group.mix.delete > 0.0 || matches!(group.arrival, Arrival::Trace(_)))
            || self.operations().any(|step| matches!(step.action, Action::Delete(_)))
    }

    fn name_table(&self) -> &NameTable {
        &self.name_table
    }

    fn has_levels(&self) -> bool {
        self.demands.all().any(|demand| demand.answers.level.is_some())
    }

    /// Whether the script does this, or chaos may.
    fn does(&self, scripted: fn(&Action) -> bool, drawn: fn(&Chaos) -> bool) -> bool {
        any_action(self.spec, scripted) || self.spec.chaos.as_ref().is_some_and(drawn)
    }

    /// Whether a write is acknowledged before it is safe from a crash.
    fn acks_early(&self) -> bool {
        let storage = &self.spec.cluster.storage;
        storage.flush != Flush::BeforeAck || storage.buffer != Mechanism::Off
    }

    /// Whether crashes lose what was acknowledged.
    fn loses_tails(&self) -> bool {
        self.acks_early()
            && self.does(|action| matches!(action, Action::Crash(_)), |chaos| chaos.crash != Mechanism::Off)
    }

    fn loses_data(&self) -> bool {
        let scripted = |action: &Action| match action {
            Action::Wipe(_) => true,
            Action::Crash(crash) => crash.disk == DiskFate::Lost,
            _ => false,
        };
        let is_lost = |chaos: &Chaos| chaos.crash.as_on().is_some_and(|crash| crash.disk.lost > 0.0);
        self.does(scripted, |chaos| chaos.wipe != Mechanism::Off) || self.spec.chaos.as_ref().is_some_and(is_lost)
    }

    fn leaves(&self) -> bool {
        self.does(|action| matches!(action, Action::Leave(_)), |chaos| chaos.leave != Mechanism::Off)
    }

    fn moves(&self) -> bool {
        let joins = |action: &Action| matches!(action, Action::Join(_) | Action::Replace(_));
        self.leaves() || self.does(joins, |chaos| chaos.join != Mechanism::Off)
    }

    /// Whether racks or regions have a say in preference lists.
    fn spreads_lists(&self) -> bool {
        let differ = |pair: &[NodeInfo]| (&pair[0].rack, &pair[0].region) != (&pair[1].rack, &pair[1].region);
        let cluster = &self.spec.cluster;
        (cluster.placement.spread.minds_racks() || cluster.replication.per_region.is_some())
            && self.name_table().nodes.windows(2).any(differ)
    }

    fn replaces_elsewhere(&self) -> bool {
        any_action(self.spec, |action| {
            let Action::Replace(replace) = action else { return false };
            self.name_table().in_different_racks(&replace.node, &replace.with).is_some()
        })
    }

    /// Whether messages are lost by chance, also when there are no faults.
    fn loses_messages(&self) -> bool {
        let network = &self.spec.network;
        network.loss.0 > 0.0 || network.links.iter().any(|link| link.loss.is_some_and(|loss| loss.0 > 0.0))
    }

    /// Whether messages or nodes suffer, though nobody is cut off.
    fn suffers(&self) -> bool {
        let scripted = |action: &Action| matches!(action, Action::Link(_) | Action::DiskError(_) | Action::Slow(_));
        let drawn = |chaos: &Chaos| chaos.link != Mechanism::Off || chaos.slow != Mechanism::Off;
        self.loses_messages() || self.does(scripted, drawn)
    }

    fn has_faults(&self) -> bool {
        self.loses_messages() || self.spec.failures.is_some() || self.does(Action::may_last, |_| true)
    }

    /// Whether a fault outlasts the work of the clients.
    fn is_unhealed(&self) -> bool {
        // A node that is replaced never comes back.
        if self.spec.failures.as_ref().is_some_and(Failures::replaces) {
            return true;
        }
        let restarts = any_action(self.spec, |action| matches!(action, Action::Restart(_)));
        self.spec.script.iter().any(|step| {
            let lasts_beyond = match (step.at, step.for_, self.spec.duration) {
                (Some(at), Some(lasts), Some(duration)) => at.0.saturating_add(lasts.0) > duration.0,
                _ => step.for_.is_none(),
            };
            let is_restarted = matches!(step.action, Action::Crash(_)) && restarts;
            step.action.may_last() && !matches!(step.action, Action::Skew(_)) && lasts_beyond && !is_restarted
        })
    }

    fn has_several_writers(&self) -> bool {
        // A session of an open group does not wait for its last answer, so it is concurrent with itself.
        let writers = |group: &ClientGroup| match group.arrival {
            Arrival::Open(_) | Arrival::Trace(_) if !group.one_at_a_time => u64::from(group.count.max(2)),
            _ => u64::from(group.count),
        };
        let sessions: u64 = self.groups().filter(|group| group.writes()).map(writers).sum();
        let steps = self.operations().filter(|step| is_write(&step.action));
        let scripted: BTreeSet<&str> = steps.filter_map(|step| step.client.as_deref()).collect();
        sessions + scripted.len() as u64 > 1 || self.clients.has_script && self.has_overlapping_scripted_writes()
    }

    /// Whether a script sends a write of a key while the one before may have no answer yet.
    fn has_overlapping_scripted_writes(&self) -> bool {
        let script = &self.spec.script;
        let places = step_numbers(self.spec);
        // A step that waits for a later one is an error, which another rule reports.
        let awaited = |at: &usize| places.get(&**script[*at].after.as_ref()?).copied().filter(|awaited| awaited < at);
        // Of each step: how many steps it waits for, and the first of them.
        let mut origins: Vec<(usize, usize)> = Vec::with_capacity(script.len());
        // The first follower of a step continues its chain. A search passes a whole chain in one move.
        let (mut chain_starts, mut has_follower) = (Vec::with_capacity(script.len()), vec![false; script.len()]);
        for at in 0..script.len() {
            let awaited = awaited(&at);
            origins.push(awaited.map_or((0, at), |awaited| (origins[awaited].0 + 1, origins[awaited].1)));
            let continued = awaited.filter(|awaited| !std::mem::replace(&mut has_follower[*awaited], true));
            chain_starts.push(continued.map_or(at, |awaited| chain_starts[awaited]));
        }
        let waits_for = |later: usize, earlier: usize| {
            let mut chain_ends = std::iter::successors(Some(later), |at| awaited(&chain_starts[*at]));
            chain_ends.any(|end| chain_starts[end] == chain_starts[earlier] && earlier <= end)
        };
        let write = |at: usize| {
            let (depth, first) = origins[at];
            Some((script[at].action.operation()?.key.as_str(), script[first].at?, depth, at))
        };
        let mut writes: Vec<_> =
            (0..script.len()).filter(|at| is_write(&script[*at].action)).filter_map(write).collect();
        sort::ascending(&mut writes);
        let coordination = &self.spec.cluster.coordination;
        let timeout = coordination.admission.longest_stay(coordination.timeout_of_puts()).unwrap_or(Span::MAX);
        writes.windows(2).any(|pair| {
            let ((key, earliest, depth, one), (next_key, next_earliest, _, next)) = (pair[0], pair[1]);
            let has_ended = depth == 0 && next_earliest.0.saturating_sub(earliest.0) >= timeout.0;
            key == next_key && !has_ended && !waits_for(next, one)
        })
    }

    /// Whether a join can take partitions from nodes other than those that it relieves.
    fn joiners_displace(&self) -> bool {
        let differ = |pair: &[NodeInfo]| pair[0].capacity != pair[1].capacity;
        matches!(self.spec.cluster.ring, Ring::EqualPartitions(_) | Ring::Owners(_))
            && self.does(|action| matches!(action, Action::Join(_)), |chaos| chaos.join != Mechanism::Off)
            && (self.spreads_lists() || self.name_table().nodes.windows(2).any(differ))
    }

    /// Whether some client merges by keeping one sibling, or as if the values were of another type.
    fn merges_drop_items(&self) -> bool {
        let of_step = |step: &Step| match &step.action {
            Action::Update(update) => Some(match update.merge {
                Some(UpdateMerge::Newest | UpdateMerge::First | UpdateMerge::Sum) => Data::Set(MergeRule::SetNewest),
                _ => Data::Set(MergeRule::SetUnion),
            }),
            _ => None,
        };
        let of_groups = self.groups().filter(|group| group.writes()).map(|group| group.data);
        let all = Vec::from_iter(of_groups.chain(self.operations().filter_map(of_step)));
        all.iter().any(|data| matches!(data.merge(), MergeRule::SetNewest | MergeRule::CounterNewest))
            || all.windows(2).any(|pair| std::mem::discriminant(&pair[0]) != std::mem::discriminant(&pair[1]))
    }

    fn has_writers(&self) -> bool {
        self.groups().any(ClientGroup::writes) || self.operations().any(|step| is_write(&step.action))
    }

    /// Whether a write may get a second coordinator. A client's retry follows a try that it has abandoned.
    fn coordinates_twice(&self) -> bool {
        self.has_writers() && (self.duplicates_messages() || self.forwards_again())
    }

    /// Whether a write may fail for its client and still take effect. No delay is taken to be below any timeout.
    fn abandons_writes(&self) -> bool {
        let cluster = &self.spec.cluster;
        let scripted =
            self.operations().filter(|step| is_write(&step.action)).filter_map(|step| step.action.operation());
        let of_groups = self.groups().filter(|group| group.writes()).map(|group| group.timeout.0.is_some());
        let may_fail = cluster.coordination.timeout_of_puts().is_some()
            || cluster.coordination.peer_timeout.0.is_some()
            || cluster.coordination.admission.timeout.0.is_some()
            || cluster.storage.queue.sheds()
            || self.has_faults()
            || self.moves();
        of_groups
            .chain(scripted.map(|operation| operation.timeout.as_ref().is_none_or(|own| own.0.is_some())))
            .any(|gives_up| gives_up || may_fail)
    }

    /// Whether what a read returns is then on so many replicas that the next read meets one of them.
    fn writes_back(&self) -> bool {
        let repair = self.spec.cluster.read_repair.as_on();
        repair.is_some_and(|repair| repair.mode == RepairMode::Blocking && repair.chance >= 1.0)
            && self.demands.meet(&self.demands.reads, &self.demands.reads)
    }

    /// The limit of vector clocks.
    fn entries_max(&self) -> Option<u32> {
        match &self.spec.cluster.versioning {
            Versioning::VectorClock(clock) => clock.max_entries.0,
            _ => None,
        }
    }

    /// Whether vector clocks lose entries: more write than they have room for, or nodes go on under new identities.
    fn prunes_clocks(&self) -> bool {
        let own = self.groups().filter(|group| matches!(group.routing, Routing::ClientDriven(_))).count();
        let only_owners_coordinate = self.demands.writes.iter().all(|write| write.quorum == Quorum::Strict)
            && self.spec.cluster.coordination.write_coordinator != WriteCoordinator::Contacted
            && !self.moves()
            && !self.has(Threat::CopiesChange)
            && self.spec.failures.is_none();
        let nodes = self.name_table().nodes.len();
        let actors = own + if only_owners_coordinate { nodes.min(self.demands.n() as usize) } else { nodes };
        self.entries_max().is_some_and(|max| actors > max as usize || self.loses_data() || self.loses_tails())
    }

    fn keeps_old_identity(&self) -> bool {
        match &self.spec.cluster.versioning {
            Versioning::VectorClock(clock) => !clock.new_id_after_wipe,
            Versioning::Dotted(dotted) => !dotted.new_id_after_wipe,
            Versioning::LastWriteWins(_) | Versioning::NewestSibling => false,
        }
    }

    /// Whether after all faults there are fewer rounds of anti-entropy than replicas need to meet: peers are drawn, and of
    /// more peers each is drawn more seldom.
    fn has_few_repairs(&self) -> bool {
        let cluster = &self.spec.cluster;
        let Some(repair) = cluster.anti_entropy.as_on() else { return false };
        let peers = self.name_table().nodes.len().saturating_sub(1) as u64;
        let partitions = match &cluster.ring {
            Ring::Owners(owners) => Some(owners.len() as u32),
            ring => ring.counts().1,
        };
        let rounds = match repair.pairs {
            // Three passes over all pairs of owners. Tokens make so many ranges that no run is long enough.
            Pairs::OneRange => partitions
                .map_or(u64::MAX, |count| 3 * u64::from(count) * u64::from(cluster.replication.n.saturating_sub(1))),
            Pairs::Random | Pairs::InTurn | Pairs::All => ROUNDS.max((ROUNDS * peers).div_ceil(6)),
        };
        repair.every.is_some_and(|every| self.settles_in(every) < rounds)
    }

    /// How long connections may stay stalled after the last cut or packet loss.
    fn longest_stall(&self) -> Span {
        let cuts = self.does(|action| matches!(action, Action::Cut(_)), |chaos| chaos.cut != Mechanism::Off);
        let links = self.does(|action| matches!(action, Action::Link(_)), |chaos| chaos.link != Mechanism::Off);
        let loses = links || self.loses_messages();
        let connections = self.spec.network.connections.as_on().filter(|rules| cuts || loses && rules.recovers_losses);
        connections.map_or(Span::ZERO, |rules| rules.longest_wait(self.spec.duration.unwrap_or(Span::MAX)))
    }

    /// The part of `settle` in which nodes are sure to reach each other.
    fn settling_time(&self) -> u64 {
        let distrust = self.spec.cluster.detector.announces_within().filter(|_| self.has_faults()).unwrap_or_default();
        self.spec.settle.0.saturating_sub(self.longest_stall().0).saturating_sub(distrust.0)
    }

    /// Rounds of this period while the cluster settles.
    fn settles_in(&self, every: Span) -> u64 {
        self.settling_time() / every.0.max(1)
    }

    /// Whether what was begun last, and all tries of it, has ended for everybody when the run ends.
    fn ends_requests(&self) -> bool {
        // A delete may be followed by a read that looks for its tombstone.
        let requests = if matches!(self.spec.cluster.deletes, Deletes::Tombstone { from: KeptFrom::AllHaveIt, .. }) {
            2
        } else {
            1
        };
        let coordination = &self.spec.cluster.coordination;
        coordination.admission.longest_stay(coordination.longest_timeout()).is_some_and(|timeout| {
            let tries = |group: &ClientGroup| {
                lifetimes::all_tries(group, group.timeout.0.map_or(timeout, |own| own.max(timeout)))
            };
            let last = self.groups().map(tries).max().unwrap_or(0);
            self.settling_time() > last.saturating_add(timeout.0.saturating_mul(requests))
        })
    }

    /// Whether the configuration has a threat.
    #[expect(clippy::too_many_lines, reason = "a table with a row for each threat")]
    fn has(&self, threat: Threat) -> bool {
        let cluster = &self.spec.cluster;
        let hints = cluster.hints.as_on();
        let last_write_wins = cluster.versioning.keeps_one_version();
        let vector_clock = matches!(cluster.versioning, Versioning::VectorClock(_));
        let has_next = |next| matches!(&cluster.versioning, Versioning::VectorClock(clock) if clock.next == next);
        let gossip_every = cluster.membership.gossip_every.0;
        use Threat::*;
        match threat {
            DisksLoseData => self.loses_data(),
            CrashesLoseAcked => self.loses_tails(),
            EarlyAcks => self.acks_early(),
            PartialQuorums => !self.intersects && !self.has_levels(),
            LevelsMiss => !self.intersects && self.has_levels(),
            NotFoundEarly => cluster.reads.not_found != NotFound::Counts,
            AcksWithoutCopy => self.demands.writes.iter().any(|write| write.has(Scope::HintsToo)),
            Cleanups => {
                let joins = self.does(|action| matches!(action, Action::Join(_)), |chaos| chaos.join != Mechanism::Off);
                (self.moves() || self.has(CopiesBeyondOwners))
                    && any_action(self.spec, |action| matches!(action, Action::Cleanup(_)))
                    || cluster.transfer.cleanup_before_leave && joins && self.leaves()
            }
            CopiesChange => any_action(self.spec, |action| matches!(action, Action::Replicate(_))),
            StrandedCopies => {
                let bans = cluster.membership.replaced_nodes == ReplacedNodes::Banned;
                self.moves() && cluster.transfer.leftovers == Leftovers::Kept
                    || bans && any_action(self.spec, |action| matches!(action, Action::Replace(_)))
            }
            CopiesBeyondOwners => self.demands.n() > cluster.replication.n && cluster.replication.per_region.is_none(),
            NoHintScans => hints.is_some_and(|hints| hints.scan_every.is_none()),
            PendingAwaited => self.moves() && cluster.replication.pending == Pending::Add,
            LossWhileMoving => self.moves() && self.loses_messages(),
            EmptyJoins => cluster.transfer.joins == Joins::Empty,
            SloppyQuorums => !self.strict,
            NoWriteBack => !self.writes_back(),
            SeveralWriters => self.has_several_writers(),
            CoordinatedTwice => self.coordinates_twice(),
            BlindWrites => contexts(self).contains(&ContextRule::None),
            OwnWritesUnseen => contexts(self).contains(&ContextRule::LastRead),
            SiblingsDiscarded => cluster.versioning == Versioning::NewestSibling,
            TimestampsDiscard => last_write_wins && self.has_updates(),
            TimestampsSkewed => self.has_skewed_timestamps(),
            TimestampsTie => self.has_tied_timestamps(),
            TimestampsCount => self.has_lamport_clocks(),
            TimestampsRenewed => self.renews_timestamps(),
            TimestampsDecide | TimestampsTrackNothing | TimestampsHaveNoDots => last_write_wins,
            NoTimestamps => !last_write_wins,
            ServerIds | FalseSiblings => vector_clock,
            ServerIdsOfSeveralWriters => vector_clock && self.has_several_writers(),
            ServerIdsOfLateWrites => vector_clock && (self.abandons_writes() || self.coordinates_twice()),
            WritesAbandoned => self.abandons_writes(),
            ServerIdsOfOwnWrites => vector_clock && (self.has(BlindWrites) || self.has(OwnWritesUnseen)),
            ServerIdsOfStaleReads => {
                vector_clock && (!self.strict || !self.intersects || self.moves() || self.has(NotFoundEarly))
            }
            ClocksTruncated => self.prunes_clocks(),
            ClocksNeverTruncated => self.entries_max().is_none(),
            ClocksMerged => has_next(NextCounter::Merged),
            ClocksFromContext => has_next(NextCounter::Context),
            OldIdentity => self.loses_data() && self.keeps_old_identity(),
            NoTombstones => cluster.deletes == Deletes::Remove,
            TombstonesExpire => self.forgets_deletes(),
            TombstonesExpireWhileMoving => self.forgets_deletes() && self.moves(),
            TombstonesExpireApart => {
                self.forgets_deletes()
                    && !self.has(NoTombstones)
                    && any_action(self.spec, |action| matches!(action, Action::Skew(_)))
            }
            FaultsStay => self.is_unhealed(),
            FaultsStayForHints => hints.is_some() && self.is_unhealed(),
            LossStays => self.loses_messages(),
            LossStaysForHints => hints.is_some() && self.loses_messages(),
            NoAntiEntropy => cluster.anti_entropy.as_on().is_none_or(|repair| repair.every.is_none()),
            FewRepairRounds => self.has_few_repairs(),
            NoHints => hints.is_none() && self.demands.all().any(|demand| demand.quorum == Quorum::Sloppy),
            // Where only owners count, no acknowledged write depends on a hint.
            HintsLimited => {
                let may_rest_on_hints = |write: &Demand| write.quorum == Quorum::Sloppy || write.has(Scope::HintsToo);
                hints.is_some_and(|hints| {
                    hints.ttl.is_some_and(|ttl| self.outlives(ttl)) || hints.max_per_node.is_some()
                }) && self.demands.all().any(may_rest_on_hints)
            }
            HintsThrottled => hints.is_some_and(|hints| hints.throttle.is_some()),
            FewHintScans => {
                let scans = |hints: &Hints, every: Span| match hints.deliver {
                    Deliver::Scan | Deliver::Recovery => HINT_SCANS,
                    Deliver::SecondScan => HINT_SCANS + 1,
                    // Requests come until the owner is trusted again, for which one more idle time is allowed.
                    Deliver::Idle(rule) => {
                        HINT_SCANS
                            + (rule.longest().map_or(Span::MAX, |wait| wait.min(Span::MAX)).0 + rule.idle.0)
                                .div_ceil(every.0.max(1))
                    }
                };
                let scans =
                    |hints: &Hints, every: Span| scans(hints, every) + hints.flush_every.0.div_ceil(every.0.max(1));
                hints.is_some_and(|it| it.scan_every.is_none_or(|every| self.settles_in(every) < scans(it, every)))
            }
            HintsOfLeavers => {
                hints.is_some() && self.moves() && self.guarantee(Property::ViewsConverge) != Guarantee::Guaranteed
            }
            NoGossip => gossip_every.is_none(),
            ChangesUntold => self.moves() && gossip_every.is_none(),
            NoSeeds => self.moves() && cluster.membership.seeds.as_ref().is_some_and(Vec::is_empty),
            FewGossipRounds => self.moves() && gossip_every.is_some_and(|every| self.settles_in(every) < GOSSIP_ROUNDS),
            Suffering => self.suffers(),
            MergesPickOne => !last_write_wins && self.merges_drop_items(),
            MergesByPolicy => {
                self.groups().any(|group| group.merge_policy.is_some())
                    || self
                        .operations()
                        .any(|step| matches!(&step.action, Action::Update(it) if it.merge_policy.is_some()))
            }
            Shedding => cluster.storage.queue.sheds(),
            ConnectionsStall => self.longest_stall() > Span::ZERO,
            SharedNodes => cluster.placement.spread == Spread::Partitions,
            RingsReclaimed => {
                self.moves()
                    && matches!(&cluster.ring, Ring::EqualPartitions(ring) if ring.assignment == Assignment::Claimed)
            }
            AdmissionLimited => cluster.coordination.admission.limit.0.is_some(),
            CpuQueues => cluster.cpu != Span::ZERO,
            ReachUnknown | DelaysUnbounded => cluster.detector != Detector::Perfect,
            ConflictsRefused => cluster.coordination.conflicts == Conflicts::Refused,
            OwnAckIgnored => cluster.replication.own_ack == Counting::Ignore,
            RequestsOpen => !self.ends_requests(),
            RegionsMove => self.moves() && cluster.replication.per_region.is_some(),
            ShortRegions => {
                let copies = Replicas::of(self.spec, &self.name_table).per_region;
                self.name_table
                    .regions
                    .iter()
                    .zip(copies)
                    .any(|(region, copies)| self.name_table.holders_in(region) < copies as usize)
            }
            MembersChange => self.moves(),
            MembersStay => !self.moves(),
            LeaversScatter => self.leaves() && matches!(cluster.ring, Ring::EqualPartitions(_) | Ring::Owners(_)),
            ReplacedElsewhere => self.spreads_lists() && self.replaces_elsewhere(),
            JoinersDisplace => self.joiners_displace(),
            Unconfirmed => !cluster.transfer.confirm,
            UnconfirmedWhileMoving => !cluster.transfer.confirm && self.moves(),
            Reshuffled => matches!(cluster.ring, Ring::Modulo),
            ReshuffledWhileMoving => self.has(Reshuffled) && self.moves(),
            FewNodes => {
                cluster.replication.per_region.is_none() && self.name_table().holders() < cluster.replication.n as usize
            }
        }
    }

    fn guarantee(&self, property: Property) -> Guarantee {
        property.standing_under(|threat| self.has(threat))
    }
}

impl Spec {
    /// Whether a property holds, may hold, or cannot hold under this configuration.
    pub fn guarantee(&self, property: Property) -> Guarantee {
        self.guarantees()(property)
    }

    /// Returns a function that says whether a property holds, may hold or cannot hold. The configuration is examined
    /// only once.
    pub(crate) fn guarantees(&self) -> impl Fn(Property) -> Guarantee {
        let threats = self.threats();
        move |property| property.standing_under(|threat| threats.has(threat))
    }

    /// Whether a property is guaranteed to the group of this name. Any other name stands for all clients.
    pub(crate) fn guarantees_to(&self, group: Option<&str>, property: Property) -> bool {
        let threats = self.threats();
        !property.threats().any(|threat| threats.reach(group, threat))
    }

    pub(crate) fn threats(&self) -> Threats<'_> {
        Threats(Facts::of(self))
    }
}

/// The threats of a scenario.
pub(crate) struct Threats<'a>(Vec<Facts<'a>>);

impl Threats<'_> {
    /// With those that need more time than the run has.
    pub fn in_the_long_run(mut self) -> Self {
        self.0.iter_mut().for_each(|facts| facts.is_endless = true);
        self
    }

    /// Whether `"all"` asserts a property: nothing threatens it, or only late writes, which most runs do not have.
    /// A policy is held to what it should do, though nothing guarantees that.
    pub fn is_asserted(&self, property: Property) -> bool {
        !property.threats().any(|threat| {
            !Threat::OF_LATE_WRITES.contains(&threat) && threat != Threat::MergesByPolicy && self.has(threat)
        })
    }

    /// Whether any client has a threat.
    pub fn has(&self, threat: Threat) -> bool {
        self.0.iter().any(|facts| facts.has(threat))
    }

    /// Whether the keys of the group of this name have a threat. Any other name stands for all clients.
    pub fn reach(&self, group: Option<&str>, threat: Threat) -> bool {
        let own = group.and_then(|name| self.0.iter().find(|facts| facts.groups().any(|group| *group.name == *name)));
        own.map_or_else(|| self.has(threat), |facts| facts.has(threat))
    }
}

#[cfg(test)]
mod tests {
    use super::super::load;
    use super::super::source::Memory;
    use super::*;

    fn guarantee(property: Property, cluster: &str) -> Guarantee {
        let text = format!(
            r#"{{ "version": 1, "duration": "1s", "settle": "1s", "cluster": {{ "nodes": 5, {cluster} }},
               "clients": [{{ "name": "u", "count": 2, "arrival": "closed" }}] }}"#
        );
        load(&Memory::new("x.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}")).base.guarantee(property)
    }

    #[test]
    fn scripted_writes_overlap_unless_one_waits_for_the_other() {
        let overlap = |second: &str, third: &str| {
            let put = |name: &str, when: &str| {
                format!(
                    r#"{{ "name": "{name}", {when}, "client": "ann", "put": {{ "key": "K", "value": "{name}" }} }}"#
                )
            };
            let steps = [put("a", r#""at": "0s""#), put("b", second), put("c", third)].join(", ");
            let text = format!(r#"{{ "version": 1, "cluster": {{ "nodes": 3 }}, "script": [{steps}] }}"#);
            let loaded = load(&Memory::new("x.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}"));
            Facts::of(&loaded.base)[0].has_overlapping_scripted_writes()
        };
        assert!(!overlap(r#""after": "a""#, r#""after": "b""#));
        assert!(!overlap(r#""at": "5s""#, r#""after": "b""#));
        assert!(overlap(r#""after": "a""#, r#""after": "a""#));
        assert!(overlap(r#""at": "5s""#, r#""at": "5001ms""#));
    }

    #[test]
    fn a_property_knows_what_it_assumes() {
        use Guarantee::{CannotHold, Guaranteed, NotGuaranteed};
        let regular = |replication: &str| {
            guarantee(Property::Regular, &format!(r#""versioning": "dotted", "replication": {{ {replication} }}"#))
        };
        assert_eq!(regular(r#""quorum": "strict""#), Guaranteed);
        assert_eq!(regular(r#""quorum": "sloppy""#), NotGuaranteed("the quorum is sloppy"));
        assert_eq!(regular(r#""r": 1"#), CannotHold("R + W is not greater than N"));
        let kept = |versioning: &str| {
            guarantee(Property::NoLostAcknowledgedWrites, &format!(r#""versioning": "{versioning}""#))
        };
        assert_eq!(kept("dotted"), Guaranteed);
        let of_clocks = kept("vector_clock");
        assert!(matches!(of_clocks, NotGuaranteed(why) if why.contains("with several writers")));
        assert!(matches!(kept("last_write_wins"), NotGuaranteed(why) if why.contains("updates")));
    }

    /// The guarantee where nodes, settle and script are these.
    fn in_time(property: Property, nodes: u32, settle: &str, cluster: &str, script: &str) -> Guarantee {
        let text = format!(
            r#"{{ "version": 1, "duration": "10s", "settle": "{settle}", "cluster": {{ "nodes": {nodes}, "spares": 1 {cluster} }},
               "clients": [{{ "name": "u", "count": 2, "arrival": "closed" }}], "script": [{script}] }}"#
        );
        load(&Memory::new("x.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}")).base.guarantee(property)
    }

    #[test]
    fn what_comes_about_in_the_end_needs_time_for_it() {
        use Guarantee::Guaranteed;
        let repair = r#", "anti_entropy": { "every": "1s" }"#;
        let converges = |nodes: u32, settle: &str, script: &str| {
            in_time(Property::Convergence, nodes, settle, repair, script) == Guaranteed
        };
        assert!(converges(6, "20s", ""));
        assert!(!converges(6, "19s", ""));
        assert!(!converges(49, "160s", "") && converges(49, "170s", ""), "many peers are met more seldom");
        let cut = |lasts| format!(r#"{{ "at": "1s", "cut": {{ "between": ["n1", "n2"] }}, "for": "{lasts}" }}"#);
        assert!(converges(6, "20s", &cut("9s")) && !converges(6, "20s", &cut("10s")), "a fault that outlasts the work");

        let crash = r#"{ "at": "1s", "crash": { "nodes": "n1" } }"#;
        let kept = in_time(Property::NoLostAcknowledgedWrites, 6, "20s", r#", "versioning": "dotted""#, crash);
        assert_eq!(kept, Guarantee::NotGuaranteed("a fault never heals"));

        let join = r#"{ "at": "1s", "join": { "node": "n6" } }"#;
        let gossip = r#", "membership": { "gossip_every": "2s" }"#;
        let views = |settle: &str| in_time(Property::ViewsConverge, 5, settle, gossip, join) == Guaranteed;
        assert!(views("40s") && !views("39s"));
        let kept = |transfer: &str| in_time(Property::OwnershipKept, 5, "40s", transfer, join);
        assert_eq!(kept(""), Guaranteed);
        assert_eq!(
            kept(r#", "transfer": { "confirm": false }"#),
            Guarantee::NotGuaranteed("transfers are not confirmed")
        );
        let still = in_time(Property::MinimalMovement, 5, "40s", gossip, "");
        assert_eq!(still, Guarantee::NotGuaranteed("no node joins or leaves"));
        assert_eq!(in_time(Property::MinimalMovement, 5, "40s", gossip, join), Guaranteed);

        // A client gives up after 2 s, the coordinator after 1 s.
        let clean = |settle: &str, coordination: &str| {
            in_time(Property::NothingLeaks, 5, settle, coordination, "") == Guaranteed
        };
        assert!(!clean("3s", "") && clean("3001ms", ""));
        assert!(!clean("1h", r#", "coordination": { "timeout": "never" }"#), "nobody ends what got no answer");
    }
}
