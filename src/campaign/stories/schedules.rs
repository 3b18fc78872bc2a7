//! The sequences of operations that can violate each property.

use super::clients::Clients;
use super::scope::Traits;
use crate::check::Property;
use crate::scenario::spec::Data;
use crate::workload::OpKind;

/// The sessions of an execution: two that write, and one that only reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Session {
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
pub(crate) enum Next {
    /// After this operation has completed.
    AfterIt,
    /// Once this operation's messages have arrived, except for late ones.
    WhileUnderWay,
    /// Between the read and the write of this update.
    WithIt,
}

/// An operation of a schedule.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Operation {
    pub client: Session,
    pub kind: OpKind,
    pub next: Next,
}

impl Operation {
    /// Encodes the operation as a non-zero 24-bit number.
    pub(super) const fn code(self) -> u64 {
        (self.client as u64 + 1) << 16 | (self.kind as u64) << 8 | self.next as u64
    }
}

pub(super) type Schedule = Vec<Operation>;

const fn by(client: Session, kind: OpKind) -> Operation {
    Operation { client, kind, next: Next::AfterIt }
}

/// Returns the kinds of write that a session performs, excluding deletes.
fn writes_of(clients: &Clients, session: Session) -> Vec<Operation> {
    let group = &clients.role(session).group;
    let puts = group.shares().put + group.shares().write_then_read > 0.0;
    let kinds = [(puts, OpKind::Put), (group.updates(), OpKind::Update)];
    kinds.into_iter().filter_map(|(is_used, kind)| is_used.then_some(by(session, kind))).collect()
}

/// The writes that schedules begin with, grouped by pattern.
struct Beginnings {
    one_write: Vec<Schedule>,
    /// Two writes, by one session or by two.
    two_writes: Vec<Schedule>,
    /// A write between the read and the write of an update.
    concurrent_updates: Vec<Schedule>,
    deletes: Vec<Schedule>,
    /// A write that is still in flight when it is read.
    overlapping: Vec<Schedule>,
}

impl Beginnings {
    fn of(clients: &Clients, may_hide_writes: bool) -> Beginnings {
        let first = writes_of(clients, Session::Ann).first().copied().unwrap_or(by(Session::Ann, OpKind::Delete));
        let second = if clients.has_peers { Session::Ben } else { Session::Ann };
        let writers = &[Session::Ann, Session::Ben][..=usize::from(clients.has_peers)];
        let mut second_writes: Vec<_> = writers.iter().flat_map(|client| writes_of(clients, *client)).collect();
        // With exact clocks, an update depends only on what it reads, and not on its session.
        if !may_hide_writes && !clients.keep_their_nodes && clients.other_writer.is_none() {
            second_writes.retain(|second| *second != by(Session::Ben, OpKind::Update));
        }
        let mut competing_writes = writes_of(clients, second);
        // An update conflicts most strongly with another update.
        competing_writes.drain(..competing_writes.len().saturating_sub(1));
        if !clients.writer.group.updates() || !clients.may_overlap(second) {
            competing_writes.clear();
        }
        let deleter = if clients.other_writer.is_some() { Session::Ben } else { Session::Ann };
        let may_read_concurrently = clients.may_overlap(Session::Cleo);
        Beginnings {
            one_write: vec![vec![first]],
            two_writes: after(first, second_writes),
            concurrent_updates: after(
                Operation { next: Next::WithIt, ..by(Session::Ann, OpKind::Update) },
                competing_writes,
            ),
            deletes: Vec::from_iter(
                clients.role(deleter).group.deletes().then(|| vec![first, by(deleter, OpKind::Delete)]),
            ),
            overlapping: Vec::from_iter(
                may_read_concurrently.then(|| vec![Operation { next: Next::WhileUnderWay, ..first }]),
            ),
        }
    }
}

fn followed_by(schedules: &[Schedule], next: impl Fn(Operation) -> Option<Operation>) -> Vec<Schedule> {
    schedules.iter().filter_map(|schedule| Some([&schedule[..], &[next(*schedule.last()?)?]].concat())).collect()
}

/// Returns the schedules with which `clients` could violate `property`; none if they lack the necessary operations.
pub(super) fn schedules(property: Property, clients: &Clients, traits: Traits) -> Vec<Schedule> {
    let mut candidates = with_any_sessions(property, clients, traits);
    // Skip schedules that leave an optional role unused, since the clients without that role cover them.
    for (role, session) in [(&clients.other_writer, Session::Ben), (&clients.other_reader, Session::Cleo)] {
        candidates.retain(|schedule| role.is_none() || schedule.iter().any(|operation| operation.client == session));
    }
    candidates
}

fn with_any_sessions(property: Property, clients: &Clients, traits: Traits) -> Vec<Schedule> {
    use Property::*;
    let Beginnings { one_write, two_writes, concurrent_updates, deletes, overlapping } =
        Beginnings::of(clients, traits.hides_writes);
    let group = &clients.writer.group;
    let writers_read = clients.other_reader.is_none();
    let get = |session: Session| clients.role(session).group.reads().then_some(by(session, OpKind::Get));
    let read = |schedules: &[Schedule]| {
        followed_by(schedules, |last| {
            let is_by_writer = writers_read && (last.next == Next::AfterIt || group.count == 1);
            if is_by_writer { get(last.client).or(get(Session::Cleo)) } else { get(Session::Cleo) }
        })
    };
    let first_write = |session: Session| writes_of(clients, session).first().copied();
    let write =
        |schedules: &[Schedule]| followed_by(schedules, |last| first_write(last.client).or(first_write(Session::Ann)));
    // If no write can hide another, a second write adds nothing, as long as the key has an older value to read.
    let competing_writes = if !traits.hides_writes && group.preload {
        Vec::new()
    } else {
        [&two_writes[..], &concurrent_updates].concat()
    };
    let writes = [&one_write[..], &competing_writes, &deletes].concat();
    let two_reads = read(&read(&[&one_write[..], &overlapping].concat()));
    let second = if clients.has_peers { Session::Ben } else { Session::Ann };
    // A stale read makes a session lose the context of its own write.
    let own_read = followed_by(&one_write, |_| if traits.has_contexts { get(Session::Ann) } else { None });
    let write_read_write =
        followed_by(&own_read, |_| first_write(Session::Ann).filter(|write| write.kind == OpKind::Put));
    match property {
        Regular => read(&writes),
        MonotonicReads => two_reads,
        Linearizable => [read(&writes), two_reads, read(&concurrent_updates)].concat(),
        NoResurrectedDeletes | TombstonesWin => read(&deletes),
        // The write of another session may hide that of the first.
        ReadYourWrites => [
            followed_by(&writes, |last| get(last.client)),
            followed_by(&competing_writes, |last| if last.client != Session::Ann { get(Session::Ann) } else { None }),
        ]
        .concat(),
        NoLostAcknowledgedWrites if traits.hides_writes && !clients.has_peers => {
            [writes, write(&deletes), write_read_write].concat()
        }
        NoLostAcknowledgedWrites => [writes, write(&deletes)].concat(),
        MonotonicWrites => two_writes
            .into_iter()
            .filter(|schedule| schedule[1].client == Session::Ann)
            .chain(write_read_write)
            .collect(),
        WritesFollowReads => followed_by(&followed_by(&one_write, |_| get(second)), |_| first_write(second)),
        RecreatedKeysSurvive => write(&deletes),
        MergesKeepItems if matches!(group.data, Data::Blob(_)) => Vec::new(),
        MergesKeepItems => followed_by(&concurrent_updates, |_| Some(by(Session::Ann, OpKind::Update))),
        _ => [one_write, two_writes, concurrent_updates, deletes].concat(),
    }
}

fn after(first: Operation, second_operations: Vec<Operation>) -> Vec<Schedule> {
    second_operations.into_iter().map(|second| vec![first, second]).collect()
}
