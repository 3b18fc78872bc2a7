//! The sequences of operations that can violate each property.

use dynamo_sim_core::check::Property;
use dynamo_sim_core::workload::{ContextRule, OpKind};
use dynamo_sim_scenario::spec::Data;

use super::clients::Clients;
use super::scope::ClusterTraits;

/// The maximum number of operations in an execution.
pub(super) const MAX_OPERATIONS: usize = 3;

/// The sessions of an execution: two that write, and one that only reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Session {
    Ann,
    Ben,
    Cleo,
}

impl Session {
    pub(super) const ALL: [Session; 3] = [Session::Ann, Session::Ben, Session::Cleo];

    pub const fn name(self) -> &'static str {
        match self {
            Session::Ann => "ann",
            Session::Ben => "ben",
            Session::Cleo => "cleo",
        }
    }
}

/// When the next operation begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NextStart {
    /// After this operation has completed.
    AfterCompletion,
    /// Once this operation's messages have arrived, except for late ones.
    WhileInFlight,
    /// Between the read and the write of this update.
    DuringUpdate,
}

/// An operation of a schedule.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Operation {
    pub client: Session,
    pub kind: OpKind,
    pub next: NextStart,
}

impl Operation {
    /// Encodes the operation as a non-zero 24-bit number.
    pub(super) const fn code(self) -> u64 {
        (self.client as u64 + 1) << 16 | (self.kind as u64) << 8 | self.next as u64
    }
}

pub(super) type Schedule = Vec<Operation>;

const fn sequential_operation(client: Session, kind: OpKind) -> Operation {
    Operation { client, kind, next: NextStart::AfterCompletion }
}

/// Returns the kinds of write that a session performs, excluding deletes.
fn session_writes(clients: &Clients, session: Session) -> Vec<Operation> {
    let group = &clients.role(session).group;
    let puts = group.normalized_mix().put + group.normalized_mix().write_then_read > 0.0;
    let kinds = [(puts, OpKind::Put), (group.updates(), OpKind::Update)];
    kinds.into_iter().filter_map(|(is_used, kind)| is_used.then_some(sequential_operation(session, kind))).collect()
}

/// The writes that schedules begin with, grouped by pattern.
struct WritePrefixes {
    one_write: Vec<Schedule>,
    /// Two writes, by one session or by two.
    two_writes: Vec<Schedule>,
    /// A write between the read and the write of an update.
    concurrent_updates: Vec<Schedule>,
    deletes: Vec<Schedule>,
    /// A write that is still in flight when it is read.
    overlapping: Vec<Schedule>,
}

impl WritePrefixes {
    fn new(clients: &Clients, may_hide_writes: bool) -> WritePrefixes {
        let first = session_writes(clients, Session::Ann)
            .first()
            .copied()
            .unwrap_or(sequential_operation(Session::Ann, OpKind::Delete));
        let second = if clients.has_second_writer { Session::Ben } else { Session::Ann };
        let writers = &[Session::Ann, Session::Ben][..=usize::from(clients.has_second_writer)];
        let mut second_writes: Vec<_> = writers.iter().flat_map(|client| session_writes(clients, *client)).collect();
        // If clocks track causality exactly, an update depends only on what it reads. An update by Ben would then
        // repeat the schedule with an update by Ann.
        if !may_hide_writes && !clients.has_sticky_session && clients.other_writer.is_none() {
            second_writes.retain(|second| *second != sequential_operation(Session::Ben, OpKind::Update));
        }
        let mut competing_writes = session_writes(clients, second);
        // Keep only the last kind of write, which is an update if the session makes any. That conflicts most strongly
        // with the first session's update.
        competing_writes.drain(..competing_writes.len().saturating_sub(1));
        if !clients.writer.group.updates() || !clients.may_overlap(second) {
            competing_writes.clear();
        }
        let deleter = if clients.other_writer.is_some() { Session::Ben } else { Session::Ann };
        let may_read_concurrently = clients.may_overlap(Session::Cleo);
        WritePrefixes {
            one_write: vec![vec![first]],
            two_writes: pair_with(first, second_writes),
            concurrent_updates: pair_with(
                Operation { next: NextStart::DuringUpdate, ..sequential_operation(Session::Ann, OpKind::Update) },
                competing_writes,
            ),
            deletes: Vec::from_iter(
                clients
                    .role(deleter)
                    .group
                    .deletes()
                    .then(|| vec![first, sequential_operation(deleter, OpKind::Delete)]),
            ),
            overlapping: Vec::from_iter(
                may_read_concurrently.then(|| vec![Operation { next: NextStart::WhileInFlight, ..first }]),
            ),
        }
    }
}

fn append_operation(schedules: &[Schedule], next: impl Fn(Operation) -> Option<Operation>) -> Vec<Schedule> {
    schedules.iter().filter_map(|schedule| Some([&schedule[..], &[next(*schedule.last()?)?]].concat())).collect()
}

/// Returns the schedules with which `clients` could violate `property`; none if they lack the necessary operations.
pub(super) fn schedules_for(property: Property, clients: &Clients, traits: ClusterTraits) -> Vec<Schedule> {
    let mut candidates = unfiltered_schedules(property, clients, traits);
    // Skip schedules that never use the separate writer or reader. The same schedules are tried for the combination of
    // clients that lacks that role.
    for (role, session) in [(&clients.other_writer, Session::Ben), (&clients.other_reader, Session::Cleo)] {
        candidates.retain(|schedule| role.is_none() || schedule.iter().any(|operation| operation.client == session));
    }
    candidates
}

fn unfiltered_schedules(property: Property, clients: &Clients, traits: ClusterTraits) -> Vec<Schedule> {
    use Property::*;
    let WritePrefixes { one_write, two_writes, concurrent_updates, deletes, overlapping } =
        WritePrefixes::new(clients, traits.may_hide_writes);
    let group = &clients.writer.group;
    let writers_read = clients.other_reader.is_none();
    let get =
        |session: Session| clients.role(session).group.reads().then_some(sequential_operation(session, OpKind::Get));
    let read = |schedules: &[Schedule]| {
        append_operation(schedules, |last| {
            let is_by_writer = writers_read && (last.next == NextStart::AfterCompletion || group.count == 1);
            if is_by_writer { get(last.client).or(get(Session::Cleo)) } else { get(Session::Cleo) }
        })
    };
    let first_write = |session: Session| session_writes(clients, session).first().copied();
    let write = |schedules: &[Schedule]| {
        append_operation(schedules, |last| first_write(last.client).or(first_write(Session::Ann)))
    };
    // If no write can hide another, a second write adds nothing, as long as the key has an older value to read.
    let competing_writes = if !traits.may_hide_writes && group.preload {
        Vec::new()
    } else {
        [&two_writes[..], &concurrent_updates].concat()
    };
    let writes = [&one_write[..], &competing_writes, &deletes].concat();
    let two_reads = read(&read(&[&one_write[..], &overlapping].concat()));
    let second = if clients.has_second_writer { Session::Ben } else { Session::Ann };
    // Write, read, write: if the read is stale, the second write's context lacks the session's own first write.
    let own_read = append_operation(&one_write, |_| if traits.has_contexts { get(Session::Ann) } else { None });
    let write_read_write =
        append_operation(&own_read, |_| first_write(Session::Ann).filter(|write| write.kind == OpKind::Put));
    // A delete removes only what its context covers, so its session may have to read the write first.
    let mut write_read_delete = Vec::new();
    for schedule in &deletes {
        let [write, delete] = schedule[..] else { continue };
        let has_seen_write = delete.client == write.client && group.context == ContextRule::LastSeen;
        if let Some(read) = get(delete.client).filter(|_| traits.has_contexts && !has_seen_write) {
            write_read_delete.push(vec![write, read, delete]);
        }
    }
    // An inexact clock depends on all earlier writes of its coordinator, so any sequence may lose a write.
    let three_operations = if traits.has_inexact_clocks { sequences_ending_in_write(clients) } else { Vec::new() };
    let has_delete = |schedule: &&Schedule| schedule.iter().any(|operation| operation.kind == OpKind::Delete);
    let three_with_delete = Vec::from_iter(three_operations.iter().filter(has_delete).cloned());
    match property {
        // A counter also depends on what its coordinator has stored or lost.
        MonotonicWrites | WritesFollowReads if traits.has_counting_timestamps => {
            [two_writes, deletes, three_operations].concat()
        }
        Regular => read(&writes),
        MonotonicReads => two_reads,
        Linearizable => [read(&writes), two_reads, read(&concurrent_updates)].concat(),
        NoResurrectedDeletes | TombstonesWin => {
            [read(&deletes), deletes, write_read_delete, three_with_delete].concat()
        }
        // The write of another session may hide that of the first.
        ReadYourWrites => [
            append_operation(&writes, |last| get(last.client)),
            append_operation(
                &competing_writes,
                |last| if last.client != Session::Ann { get(Session::Ann) } else { None },
            ),
        ]
        .concat(),
        NoLostAcknowledgedWrites if traits.may_hide_writes && !clients.has_second_writer => {
            [writes, write(&deletes), write_read_write, three_operations].concat()
        }
        NoLostAcknowledgedWrites => [writes, write(&deletes), three_operations].concat(),
        MonotonicWrites => {
            let mut schedules = [two_writes, deletes, write_read_write].concat();
            schedules.retain(|schedule| schedule[1].client == Session::Ann);
            schedules
        }
        WritesFollowReads => append_operation(&append_operation(&one_write, |_| get(second)), |_| first_write(second)),
        RecreatedKeysSurvive => [write(&deletes), three_with_delete].concat(),
        MergesKeepItems if matches!(group.data, Data::Blob(_)) => Vec::new(),
        MergesKeepItems => {
            append_operation(&concurrent_updates, |_| Some(sequential_operation(Session::Ann, OpKind::Update)))
        }
        Convergence | NoResurrectedSiblings if traits.may_repeat_clocks || traits.has_counting_timestamps => {
            [one_write, two_writes, concurrent_updates, deletes, three_operations].concat()
        }
        _ => [one_write, two_writes, concurrent_updates, deletes].concat(),
    }
}

/// Returns every sequence of three operations by the writing sessions that begins and ends with a write.
fn sequences_ending_in_write(clients: &Clients) -> Vec<Schedule> {
    let mut operations = Vec::new();
    for &session in &[Session::Ann, Session::Ben][..=usize::from(clients.has_second_writer)] {
        let group = &clients.role(session).group;
        operations.extend(session_writes(clients, session));
        for (is_used, kind) in [(group.deletes(), OpKind::Delete), (group.reads(), OpKind::Get)] {
            if is_used {
                operations.push(sequential_operation(session, kind));
            }
        }
    }
    let writes = Vec::from_iter(operations.iter().copied().filter(|operation| operation.kind != OpKind::Get));

    let mut schedules = Vec::new();
    for &first in writes.iter().filter(|write| write.client == Session::Ann) {
        for &second in &operations {
            schedules.extend(writes.iter().map(|&third| vec![first, second, third]));
        }
    }
    schedules
}

fn pair_with(first: Operation, second_operations: Vec<Operation>) -> Vec<Schedule> {
    second_operations.into_iter().map(|second| vec![first, second]).collect()
}
