//! The sequences of operations that can violate each property.

use super::cast::Cast;
use crate::check::Property;
use crate::scenario::spec::Data;
use crate::workload::OpKind;

/// Two sessions that write, and one that only reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Client {
    Ann,
    Ben,
    Cleo,
}

impl Client {
    pub const fn name(self) -> &'static str {
        match self {
            Client::Ann => "ann",
            Client::Ben => "ben",
            Client::Cleo => "cleo",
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

/// An operation of a plot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Cue {
    pub client: Client,
    pub kind: OpKind,
    pub next: Next,
}

impl Cue {
    pub(super) const fn code(self) -> u64 {
        (self.client as u64) << 16 | (self.kind as u64) << 8 | self.next as u64
    }
}

pub(super) type Plot = Vec<Cue>;

const fn cue(client: Client, kind: OpKind) -> Cue {
    Cue { client, kind, next: Next::AfterIt }
}

/// The plots that a cast can play, by what they have in common.
struct Repertoire {
    one_write: Vec<Plot>,
    /// By one session or by two.
    two_writes: Vec<Plot>,
    concurrent_updates: Vec<Plot>,
    deletes: Vec<Plot>,
    /// A write that is under way while it is read.
    overlapping: Vec<Plot>,
}

impl Repertoire {
    fn of(cast: &Cast) -> Repertoire {
        let group = &cast.writer.group;
        let puts = group.shares().put + group.shares().write_then_read > 0.0;
        let kinds = [(puts, OpKind::Put), (group.updates(), OpKind::Update)];
        let kinds = Vec::from_iter(kinds.into_iter().filter_map(|(has, kind)| has.then_some(kind)));
        let first = cue(Client::Ann, kinds.first().copied().unwrap_or(OpKind::Delete));
        let writers = if cast.has_peers { &[Client::Ann, Client::Ben][..] } else { &[Client::Ann] };
        let seconds = |kinds: &[OpKind]| {
            let cues = writers.iter().flat_map(|client| kinds.iter().map(|kind| cue(*client, *kind)));
            Vec::from_iter(cues.map(|second| vec![first, second]))
        };
        let may_overlap = !group.one_at_a_time && (cast.has_peers || group.may_overlap());
        let update = |client, next| Cue { client, kind: OpKind::Update, next };
        let pair = vec![update(Client::Ann, Next::WithIt), update(writers[writers.len() - 1], Next::AfterIt)];
        let is_read_meanwhile = may_overlap || cast.other_reader.is_some();
        Repertoire {
            one_write: vec![vec![first]],
            two_writes: seconds(&kinds),
            concurrent_updates: Vec::from_iter((may_overlap && group.updates()).then_some(pair)),
            deletes: Vec::from_iter(group.deletes().then(|| vec![first, cue(Client::Ann, OpKind::Delete)])),
            overlapping: Vec::from_iter(is_read_meanwhile.then(|| vec![Cue { next: Next::WhileUnderWay, ..first }])),
        }
    }
}

fn followed_by(plots: &[Plot], next: impl Fn(Cue) -> Option<Cue>) -> Vec<Plot> {
    plots.iter().filter_map(|plot| Some([&plot[..], &[next(*plot.last()?)?]].concat())).collect()
}

/// The plots in which a cast could violate a property; none if it lacks the operations for that.
pub(super) fn plots(property: Property, cast: &Cast, hides_writes: bool) -> Vec<Plot> {
    use Property::*;
    let Repertoire { one_write, two_writes, concurrent_updates, deletes, overlapping } = Repertoire::of(cast);
    let (group, is_alone) = (&cast.writer.group, cast.other_reader.is_none());
    let read = |plots: &[Plot]| {
        let is_by_the_writer = |last: Cue| is_alone && (last.next == Next::AfterIt || !cast.has_peers);
        let reader = |last: Cue| if is_by_the_writer(last) { last.client } else { Client::Cleo };
        followed_by(plots, |last| cast.reader().group.reads().then(|| cue(reader(last), OpKind::Get)))
    };
    let write = |plots: &[Plot]| followed_by(plots, |last| Some(cue(last.client, two_writes.first()?[0].kind)));
    // If no write can hide another, a second one adds nothing, as long as the key has an older value to read.
    let rivals =
        if !hides_writes && group.preload { Vec::new() } else { [&two_writes[..], &concurrent_updates].concat() };
    let writes = [&one_write[..], &rivals, &deletes].concat();
    let two_reads = read(&read(&[&one_write[..], &overlapping].concat()));
    let second_reader = if cast.has_peers { Client::Ben } else { Client::Ann };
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
        MonotonicWrites => two_writes.iter().filter(|plot| plot[1].client == Client::Ann).cloned().collect(),
        WritesFollowReads => after_a_read,
        RecreatedKeysSurvive => write(&deletes),
        MergesKeepItems if matches!(group.data, Data::Blob(_)) => Vec::new(),
        MergesKeepItems => followed_by(&concurrent_updates, |last| Some(cue(last.client, OpKind::Update))),
        _ => [one_write, two_writes, concurrent_updates, deletes].concat(),
    }
}
