//! The sequences of operations that can violate each property.

use super::clients::Clients;
use super::scope::Traits;
use crate::check::Property;
use crate::scenario::spec::Data;
use crate::workload::OpKind;

/// Two sessions that write, and one that only reads.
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
    AfterIt,
    /// Once its messages have arrived, apart from late ones.
    WhileUnderWay,
    /// So soon that it comes between the read and the write of this update.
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
    /// A number of 24 bits that is not zero.
    pub(super) const fn code(self) -> u64 {
        (self.client as u64 + 1) << 16 | (self.kind as u64) << 8 | self.next as u64
    }
}

pub(super) type Schedule = Vec<Operation>;

const fn by(client: Session, kind: OpKind) -> Operation {
    Operation { client, kind, next: Next::AfterIt }
}

/// The writes of a value that a session does.
fn writes_of(clients: &Clients, session: Session) -> Vec<Operation> {
    let group = &clients.role(session).group;
    let puts = group.shares().put + group.shares().write_then_read > 0.0;
    let kinds = [(puts, OpKind::Put), (group.updates(), OpKind::Update)];
    kinds.into_iter().filter_map(|(has, kind)| has.then_some(by(session, kind))).collect()
}

/// The writes with which the schedules of some clients begin, by what they have in common.
struct Beginnings {
    one_write: Vec<Schedule>,
    /// By one session or by two.
    two_writes: Vec<Schedule>,
    /// A write between the read and the write of an update.
    concurrent_updates: Vec<Schedule>,
    deletes: Vec<Schedule>,
    /// A write that is under way while it is read.
    overlapping: Vec<Schedule>,
}

impl Beginnings {
    fn of(clients: &Clients, hides_writes: bool) -> Beginnings {
        let first = writes_of(clients, Session::Ann).first().copied().unwrap_or(by(Session::Ann, OpKind::Delete));
        let second = if clients.has_peers { Session::Ben } else { Session::Ann };
        let writers = &[Session::Ann, Session::Ben][..=usize::from(clients.has_peers)];
        let mut seconds: Vec<_> = writers.iter().flat_map(|client| writes_of(clients, *client)).collect();
        // With exact clocks, an update depends only on what it reads, and not on its session.
        if !hides_writes && !clients.keep_their_nodes && clients.other_writer.is_none() {
            seconds.retain(|second| *second != by(Session::Ben, OpKind::Update));
        }
        let mut rivals = writes_of(clients, second);
        // An update is the strongest rival of another.
        rivals.drain(..rivals.len().saturating_sub(1));
        if !clients.writer.group.updates() || !clients.may_overlap(second) {
            rivals.clear();
        }
        let deleter = if clients.other_writer.is_some() { Session::Ben } else { Session::Ann };
        let is_read_meanwhile = clients.may_overlap(Session::Cleo);
        Beginnings {
            one_write: vec![vec![first]],
            two_writes: after(first, seconds),
            concurrent_updates: after(Operation { next: Next::WithIt, ..by(Session::Ann, OpKind::Update) }, rivals),
            deletes: Vec::from_iter(
                clients.role(deleter).group.deletes().then(|| vec![first, by(deleter, OpKind::Delete)]),
            ),
            overlapping: Vec::from_iter(
                is_read_meanwhile.then(|| vec![Operation { next: Next::WhileUnderWay, ..first }]),
            ),
        }
    }
}

fn followed_by(schedules: &[Schedule], next: impl Fn(Operation) -> Option<Operation>) -> Vec<Schedule> {
    schedules.iter().filter_map(|schedule| Some([&schedule[..], &[next(*schedule.last()?)?]].concat())).collect()
}

/// The schedules in which some clients could violate a property; none if they lack the operations for that.
pub(super) fn schedules(property: Property, clients: &Clients, traits: Traits) -> Vec<Schedule> {
    let mut all = with_any_sessions(property, clients, traits);
    // The clients without a role have the schedules in which it does nothing.
    for (role, session) in [(&clients.other_writer, Session::Ben), (&clients.other_reader, Session::Cleo)] {
        all.retain(|schedule| role.is_none() || schedule.iter().any(|operation| operation.client == session));
    }
    all
}

fn with_any_sessions(property: Property, clients: &Clients, traits: Traits) -> Vec<Schedule> {
    use Property::*;
    let Beginnings { one_write, two_writes, concurrent_updates, deletes, overlapping } =
        Beginnings::of(clients, traits.hides_writes);
    let group = &clients.writer.group;
    let is_alone = clients.other_reader.is_none();
    let get = |session: Session| clients.role(session).group.reads().then_some(by(session, OpKind::Get));
    let read = |schedules: &[Schedule]| {
        followed_by(schedules, |last| {
            let is_by_the_writer = is_alone && (last.next == Next::AfterIt || group.count == 1);
            if is_by_the_writer { get(last.client).or(get(Session::Cleo)) } else { get(Session::Cleo) }
        })
    };
    let write_of = |session: Session| writes_of(clients, session).first().copied();
    let write =
        |schedules: &[Schedule]| followed_by(schedules, |last| write_of(last.client).or(write_of(Session::Ann)));
    // If no write can hide another, a second one adds nothing, as long as the key has an older value to read.
    let rivals = if !traits.hides_writes && group.preload {
        Vec::new()
    } else {
        [&two_writes[..], &concurrent_updates].concat()
    };
    let writes = [&one_write[..], &rivals, &deletes].concat();
    let two_reads = read(&read(&[&one_write[..], &overlapping].concat()));
    let second = if clients.has_peers { Session::Ben } else { Session::Ann };
    // A stale read takes the context of its own write from a session.
    let own_read = followed_by(&one_write, |_| if traits.has_contexts { get(Session::Ann) } else { None });
    let forgetful = followed_by(&own_read, |_| write_of(Session::Ann).filter(|write| write.kind == OpKind::Put));
    match property {
        Regular => read(&writes),
        MonotonicReads => two_reads,
        Linearizable => [read(&writes), two_reads, read(&concurrent_updates)].concat(),
        NoResurrectedDeletes | TombstonesWin => read(&deletes),
        // The write of another session may hide that of the first.
        ReadYourWrites => [
            followed_by(&writes, |last| get(last.client)),
            followed_by(&rivals, |last| if last.client != Session::Ann { get(Session::Ann) } else { None }),
        ]
        .concat(),
        NoLostAcknowledgedWrites if traits.hides_writes && !clients.has_peers => {
            [writes, write(&deletes), forgetful].concat()
        }
        NoLostAcknowledgedWrites => [writes, write(&deletes)].concat(),
        MonotonicWrites => {
            two_writes.into_iter().filter(|schedule| schedule[1].client == Session::Ann).chain(forgetful).collect()
        }
        WritesFollowReads => followed_by(&followed_by(&one_write, |_| get(second)), |_| write_of(second)),
        RecreatedKeysSurvive => write(&deletes),
        MergesKeepItems if matches!(group.data, Data::Blob(_)) => Vec::new(),
        MergesKeepItems => followed_by(&concurrent_updates, |_| Some(by(Session::Ann, OpKind::Update))),
        _ => [one_write, two_writes, concurrent_updates, deletes].concat(),
    }
}

fn after(first: Operation, seconds: Vec<Operation>) -> Vec<Schedule> {
    seconds.into_iter().map(|second| vec![first, second]).collect()
}
