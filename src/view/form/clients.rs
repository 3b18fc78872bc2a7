//! The groups and regions of clients that get rows of their own.

use super::measure::Measure;
use super::{Contents, OPERATIONS_MIN};
use crate::check::query::REGION;
use crate::measure::metrics::Stat;
use crate::measure::wording::counted;
use crate::results::outcomes::{CLASSES, Outcome, of_setting};
use crate::results::overview::exceeds;

/// Of more groups than this, only those that fared badly get rows.
const GROUPS_MAX: usize = 6;

/// The clients that get rows.
pub(super) struct Listed<'a> {
    /// Each name with the windows in which it has numbers.
    pub clients: Vec<(&'a str, Vec<&'static str>)>,
    /// Says which groups have none.
    pub note: Option<String>,
}

/// The file names its groups, so each has a row. Nobody has named the clients of a region, which have rows where they differ.
pub(super) fn listed<'a>(all: &'a [Outcome], windows: &[&'static str], contents: Contents) -> Listed<'a> {
    let mut names: Vec<&str> = Vec::new();
    for one in all.iter().filter(|one| !one.clients.is_empty()) {
        names.extend((!names.contains(&&one.clients[..])).then_some(&one.clients[..]));
    }
    let (regions, mut groups): (Vec<&str>, Vec<&str>) = names.into_iter().partition(|name| name.starts_with(REGION));
    let of = |name: &'a str| all.iter().filter(move |one| one.clients == name);
    let peers = |one: &'a Outcome| of_setting(all, one.setting).iter().filter(move |other| other.window == one.window);
    let where_they_differ = |names: &[&'a str]| {
        let is_worse = |one: &'a Outcome| {
            let mut others = peers(one).filter(|other| names.contains(&&other.clients[..]));
            others.any(|other| has_more_harm(one, other) || contents == Contents::Usual && is_slower(one, other))
        };
        let differ =
            |window: &&str| names.iter().flat_map(|name| of(name)).any(|one| one.window == *window && is_worse(one));
        Vec::from_iter(windows.iter().copied().filter(|window| contents == Contents::All || differ(window)))
    };
    let count = groups.len();
    if count > GROUPS_MAX && contents != Contents::All {
        let fared_badly =
            |one: &Outcome| one.is_harmed() || of_setting(all, one.setting).iter().any(|other| is_slower(one, other));
        groups.retain(|name| of(name).any(fared_badly));
    }
    let of_groups = if contents == Contents::Harms { where_they_differ(&groups) } else { windows.to_vec() };
    let is_a_group = |region: &'a Outcome| {
        let counts = |one: &Outcome| (one.count, one.failed, one.stale);
        peers(region).any(|one| groups.contains(&&one.clients[..]) && counts(one) == counts(region))
    };
    let (of_regions, regions) = (where_they_differ(&regions), regions.iter().filter(|name| !of(name).all(is_a_group)));
    let clients =
        groups.iter().map(|name| (*name, of_groups.clone())).chain(regions.map(|name| (*name, of_regions.clone())));
    Listed {
        clients: clients.filter(|(_, windows)| !windows.is_empty()).collect(),
        note: (groups.len() < count).then(|| format!("{} saw no harm", counted(count - groups.len(), "further group"))),
    }
}

impl<'a> Listed<'a> {
    /// The names in a window, after the empty one of all clients.
    pub fn in_window(&self, window: &str) -> Vec<&'a str> {
        let own = self.clients.iter().filter(|(_, windows)| windows.contains(&window));
        [""].into_iter().chain(own.map(|(name, _)| *name)).collect()
    }
}

fn has_more_harm(one: &Outcome, other: &Outcome) -> bool {
    let shares = |of: &Outcome| {
        [(of.failed, of.count), (of.stale, of.reads)]
            .map(|(part, all)| (all >= OPERATIONS_MIN).then(|| (part as f64 / all as f64, all as f64)))
    };
    shares(one).into_iter().zip(shares(other)).any(|(own, other)| own.zip(other).is_some_and(|(a, b)| exceeds(a, b)))
}

/// Whether P50 or P99 of some operation is at least twice that of the other outcome.
fn is_slower(one: &Outcome, other: &Outcome) -> bool {
    let each = CLASSES.into_iter().flat_map(|class| [Stat::P50, Stat::P99].map(|stat| Measure::Latency(class, stat)));
    each.filter_map(|measure| measure.value(one).zip(measure.value(other)))
        .any(|(own, other)| own >= 2.0 * other && own > 0.0)
}
