//! The sequences of operations that can violate each property.

use super::clients::Clients;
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
    /// So soon that both updates read the same version.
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
    pub(super) const fn code(self) -> u64 {
        (self.client as u64) << 16 | (self.kind as u64) << 8 | self.next as u64
    }
}

pub(super) type Schedule = Vec<Operation>;

const fn cue(client: Session, kind: OpKind) -> Operation {
    Operation { client, kind, next: Next::AfterIt }
}

/// The schedules that a cast can play, by what they have in common.
struct Repertoire {
    one_write: Vec<Schedule>,
    /// By one session or by two.
    two_writes: Vec<Schedule>,
    concurrent_updates: Vec<Schedule>,
    deletes: Vec<Schedule>,
    /// A write that is under way while it is read.
    overlapping: Vec<Schedule>,
}

impl Repertoire {
    fn of(cast: &Clients) -> Repertoire {
        let group = &cast.writer.group;
        let puts = group.shares().put + group.shares().write_then_read > 0.0;
        let kinds = [(puts, OpKind::Put), (group.updates(), OpKind::Update)];
        let kinds = Vec::from_iter(kinds.into_iter().filter_map(|(has, kind)| has.then_some(kind)));
        let first = cue(Session::Ann, kinds.first().copied().unwrap_or(OpKind::Delete));
        let writers = if cast.has_peers { &[Session::Ann, Session::Ben][..] } else { &[Session::Ann] };
        let seconds = |kinds: &[OpKind]| {
            let operations = writers.iter().flat_map(|client| kinds.iter().map(|kind| cue(*client, *kind)));
            Vec::from_iter(operations.map(|second| vec![first, second]))
        };
        let may_overlap = !group.one_at_a_time && (cast.has_peers || group.may_overlap());
        let update = |client, next| Operation { client, kind: OpKind::Update, next };
        let pair = vec![update(Session::Ann, Next::WithIt), update(writers[writers.len() - 1], Next::AfterIt)];
        let is_read_meanwhile = may_overlap || cast.other_reader.is_some();
        Repertoire {
            one_write: vec![vec![first]],
            two_writes: seconds(&kinds),
            concurrent_updates: Vec::from_iter((may_overlap && group.updates()).then_some(pair)),
            deletes: Vec::from_iter(group.deletes().then(|| vec![first, cue(Session::Ann, OpKind::Delete)])),
            overlapping: Vec::from_iter(
                is_read_meanwhile.then(|| vec![Operation { next: Next::WhileUnderWay, ..first }]),
            ),
        }
    }
}

fn followed_by(schedules: &[Schedule], next: impl Fn(Operation) -> Option<Operation>) -> Vec<Schedule> {
    schedules.iter().filter_map(|schedule| Some([&schedule[..], &[next(*schedule.last()?)?]].concat())).collect()
}

/// The schedules in which a cast could violate a property; none if it lacks the operations for that.
pub(super) fn schedules(property: Property, cast: &Clients, hides_writes: bool) -> Vec<Schedule> {
    use Property::*;
    let Repertoire { one_write, two_writes, concurrent_updates, deletes, overlapping } = Repertoire::of(cast);
    let (group, is_alone) = (&cast.writer.group, cast.other_reader.is_none());
    let read = |schedules: &[Schedule]| {
        let is_by_the_writer = |last: Operation| is_alone && (last.next == Next::AfterIt || !cast.has_peers);
        let reader = |last: Operation| if is_by_the_writer(last) { last.client } else { Session::Cleo };
        followed_by(schedules, |last| cast.reader().group.reads().then(|| cue(reader(last), OpKind::Get)))
    };
    let write =
        |schedules: &[Schedule]| followed_by(schedules, |last| Some(cue(last.client, two_writes.first()?[0].kind)));
    // If no write can hide another, a second one adds nothing, as long as the key has an older value to read.
    let rivals =
        if !hides_writes && group.preload { Vec::new() } else { [&two_writes[..], &concurrent_updates].concat() };
    let writes = [&one_write[..], &rivals, &deletes].concat();
    let two_reads = read(&read(&[&one_write[..], &overlapping].concat()));
    let second_reader = if cast.has_peers { Session::Ben } else { Session::Ann };
    let after_a_read = write(&followed_by(&one_write, |_| group.reads().then_some(cue(second_reader, OpKind::Get))));
    match property {
        Regular => read(&writes),
        MonotonicReads => two_reads,
        Linearizable => [read(&writes), two_reads, read(&concurrent_updates)].concat(),
        NoResurrectedDeletes | TombstonesWin => read(&deletes),
        // Only reads involve a second group.
        _ if !is_alone => Vec::new(),
        ReadYourWrites => read(&writes),
        NoLostAcknowledgedWrites => [writes, write(&deletes)].concat(),
        MonotonicWrites => two_writes.iter().filter(|schedule| schedule[1].client == Session::Ann).cloned().collect(),
        WritesFollowReads => after_a_read,
        RecreatedKeysSurvive => write(&deletes),
        MergesKeepItems if matches!(group.data, Data::Blob(_)) => Vec::new(),
        MergesKeepItems => followed_by(&concurrent_updates, |last| Some(cue(last.client, OpKind::Update))),
        _ => [one_write, two_writes, concurrent_updates, deletes].concat(),
    }
}
