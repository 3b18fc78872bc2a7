//! The standard operations for a cluster, written as the cases of an ordinary sweep (`docs/drills.md`).

mod long;
mod places;
mod short;
mod spare;
mod subject;

use serde_json::{Value as Json, json};

pub(crate) use places::target_region;
use places::{Locations, Target};
pub(crate) use subject::Subject;

use super::errors::suggestion;
use super::input_error::InputError;
use super::scalars::{duration_text, parse_duration};
use crate::kernel::time::Span;
use crate::measure::humanize::truncated_list;

/// The name of the axis.
const AXIS: &str = "drill";
/// The drill in which nothing happens.
pub(crate) const BASELINE: &str = "none";

const WARMUP: Span = Span::from_secs(10);
/// When a drill begins, after the warm-up and a time without faults.
const START: Span = Span::from_secs(25);
/// How long the load outlasts the recovery.
const AFTER: Span = Span::from_secs(10);
/// The least cool-down, in which the last writes reach all replicas.
const SETTLE: Span = Span::from_secs(5);
/// The longest drill.
const LENGTH_MAX: Span = Span::from_secs(30 * 86_400);

/// The most locations in which one drill is tried. Further locations are only listed.
const LOCATIONS_MAX: usize = 8;

/// The cost of simulating one second of one node's gossip, measured in operations.
const IDLE_OPERATIONS: f64 = 0.1;
/// About how long a sampled drill simulates gossip. The cluster is quiescent for the rest of the drill.
const ROUNDS_IN_SAMPLE: Span = Span::from_secs(600);

/// The fields of a scenario that drills replace.
pub(crate) const REPLACED: [&str; 8] =
    ["warmup", "duration", "script", "chaos", "failures", "windows", "sample", "sweep"];

/// A drill, expressed as the fields that its point of the sweep sets.
pub(super) struct DrillCase {
    set: Json,
    /// How long the drill's load is expected to last. `sample` is the number of real operations per simulated one.
    lasts: Span,
    sample: u32,
}

/// Writes a drill of the given length or of its default length, or returns why the drill does not apply.
type Writer = fn(&Subject<'_>, Option<Span>) -> Result<DrillCase, &'static str>;

/// When a drill runs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Runs {
    Always,
    /// The drill runs unless the user names other drills, and is listed if it does not apply.
    ByDefault,
    /// The drill runs by default, but is not listed if it does not apply: another drill or the assumptions stand for
    /// it.
    IfItApplies,
    /// The drill runs only if the user names it, because it says little at an assumed load.
    IfNamed,
}

const DRILLS: [(&str, Runs, Target, Writer); 15] = [
    (BASELINE, Runs::Always, Target::Cluster, short::none),
    ("node-down", Runs::ByDefault, Target::Node, short::node_down),
    ("node-killed", Runs::IfItApplies, Target::Node, short::node_killed),
    ("node-pause", Runs::ByDefault, Target::Node, short::node_pause),
    ("node-slow", Runs::ByDefault, Target::Node, short::node_slow),
    ("rolling-restart", Runs::ByDefault, Target::Region, short::rolling_restart),
    ("rack-down", Runs::ByDefault, Target::Rack, short::rack_down),
    ("region-down", Runs::ByDefault, Target::Region, short::region_down),
    ("region-cut", Runs::ByDefault, Target::Links, short::region_cut),
    ("double-load", Runs::IfNamed, Target::Cluster, short::double_load),
    ("hot-key", Runs::IfNamed, Target::Cluster, short::hot_key),
    ("streaming", Runs::IfItApplies, Target::Region, long::streaming),
    ("add-node", Runs::ByDefault, Target::Region, long::add_node),
    ("replace-node", Runs::ByDefault, Target::Region, long::replace_node),
    ("long-outage", Runs::ByDefault, Target::Region, long::long_outage),
];

/// The names of all drills, in the order in which they run.
pub(crate) fn names() -> impl Iterator<Item = &'static str> + Clone {
    DRILLS.iter().map(|(name, ..)| *name)
}

/// A drill that was asked for, and its length.
pub(crate) type Named = (&'static str, Option<Span>);

/// Reads `NAME` or `NAME=LENGTH`, each name once.
pub(crate) fn parse<'a>(texts: impl IntoIterator<Item = &'a str>) -> Result<Vec<Named>, InputError> {
    let mut requested: Vec<Named> = Vec::new();
    for text in texts {
        let (name, length) = text.split_once('=').map_or((text, None), |(name, length)| (name, Some(length)));
        let Some(name) = names().find(|known| known.eq_ignore_ascii_case(name)) else {
            return Err(InputError::new(format!("unknown drill {name:?}{}", suggestion(name, names()))));
        };
        let wrong = |why: String| InputError::new(why).field(name);
        let length = length.map(parse_duration).transpose().map_err(wrong)?;
        if length.is_some_and(|length| !(Span::from_secs(1)..=LENGTH_MAX).contains(&length)) {
            return Err(wrong("the length is out of range".into()).allowed("1s to 30d"));
        }
        if length.is_some() && name == "add-node" {
            return Err(wrong("takes no length: it lasts until the data has moved".into()));
        }
        if requested.iter().any(|(known, _)| *known == name) {
            return Err(wrong("is named twice".into()));
        }
        requested.push((name, length));
    }
    Ok(requested)
}

/// The drills of a scenario.
pub(crate) struct Written {
    pub text: String,
    /// The operations that one seed of all drills is expected to simulate.
    pub operations: f64,
    /// The operations a second at full load.
    pub rate: f64,
}

/// Builds the sweep from the subject's file. `keeps` says for each of the file's expectations whether it is kept as a
/// bound.
pub(crate) fn write(
    subject: &Subject<'_>,
    mut file: Json,
    keeps: &[bool],
    named: &[Named],
) -> Result<Written, InputError> {
    let mut points = Vec::new();
    let mut operations = 0.0;
    let places = Locations::new(subject);
    let mut not_run = Vec::<(&str, Vec<String>)>::new();
    let mut leave_out = |what: String, why: &'static str| match not_run.iter_mut().find(|(known, _)| *known == why) {
        Some((_, all)) => all.push(what),
        None => not_run.push((why, vec![what])),
    };
    for (name, runs, target, write) in DRILLS {
        let asked = named.iter().find(|(known, _)| *known == name);
        if asked.is_none() && runs != Runs::Always && (!named.is_empty() || runs == Runs::IfNamed) {
            continue;
        }
        let mut cases = Vec::new();
        let mut refused = Vec::new();
        for location in places.for_drill(target) {
            match write(&location.subject, asked.and_then(|(_, length)| *length)) {
                Ok(case) => cases.push((location.name, case)),
                Err(why) => refused.push((location.name, why)),
            }
        }
        match refused.first() {
            Some((_, why)) if cases.is_empty() && asked.is_some() => {
                return Err(InputError::new(format!("does not apply: {why}")).field(name));
            }
            Some(_) if cases.is_empty() && runs == Runs::IfItApplies => {}
            Some((_, why)) if cases.is_empty() => leave_out(name.into(), why),
            _ => refused.iter().for_each(|(location, why)| leave_out(format!("{name} of {location}"), why)),
        }
        if let Some(further @ [_, ..]) = cases.get(LOCATIONS_MAX..) {
            let further = truncated_list(further.iter().map(|(location, _)| location.as_str()), 6);
            leave_out(format!("{name} of {further}"), "too many places differ");
        }
        for (number, (location, case)) in cases.into_iter().take(LOCATIONS_MAX).enumerate() {
            let idle = IDLE_OPERATIONS * subject.members().count() as f64;
            let idle_for = if case.sample > 1 { case.lasts.min(ROUNDS_IN_SAMPLE) } else { case.lasts };
            operations += subject.rate() / f64::from(case.sample) * case.lasts.as_secs() + idle * idle_for.as_secs();
            let label = if number == 0 { name.into() } else { format!("{name}:{location}") };
            points.push(json!({ "label": label, "set": case.set }));
        }
    }
    let not_run = not_run.iter().map(|(why, names)| format!("{} ({why})", names.join(", ")));
    let not_run: Vec<String> =
        not_run.chain((!subject.spec.sweep.axes.is_empty()).then(|| "the axes of the file".into())).collect();
    let not_run = if not_run.is_empty() { String::new() } else { format!("Not run: {}.", not_run.join("; ")) };
    remove_faults(&mut file, keeps);
    file["about"] = json!(not_run);
    file["settle"] = span(subject.spec.settle.max(SETTLE));
    file["sweep"] = json!({ "axes": [{ "name": AXIS, "cases": true, "points": points }] });
    Ok(Written { text: super::layout::text(&file), operations, rate: subject.rate() })
}

/// Reduces a file to the cluster under its steady load, and to the expectations that `keeps` marks.
pub(crate) fn remove_faults(file: &mut Json, keeps: &[bool]) {
    remove_fields(file, &[&REPLACED[..], &["name", "claims", "digest", "regression", "series", "show"]].concat());
    for group in file.get_mut("clients").and_then(Json::as_array_mut).into_iter().flatten() {
        remove_fields(group, &["start", "stop", "operations"]);
        if let Some(open) = group.pointer_mut("/arrival/open") {
            remove_fields(open, &["phases"]);
        }
    }
    if let Some(expect) = file.get_mut("expect").and_then(Json::as_array_mut) {
        let mut keeps = keeps.iter();
        expect.retain(|expectation| !expectation.is_null() && keeps.next() == Some(&true));
        for expectation in expect.iter_mut() {
            remove_fields(expectation, &["claim"]);
        }
    }
    if let Some(measure) = file.get_mut("measure") {
        remove_fields(measure, &["bucket", "history"]);
    }
    file["warmup"] = span(WARMUP);
    file["duration"] = span(START);
}

fn remove_fields(object: &mut Json, fields: &[&str]) {
    if let Some(object) = object.as_object_mut() {
        object.retain(|name, _| !fields.contains(&name.as_str()));
    }
}

/// A duration in the largest unit that keeps it whole.
fn span(span: Span) -> Json {
    let units = [(3_600, "h"), (60, "min")].map(|(seconds, name)| (Span::from_secs(seconds).0, name));
    match units.into_iter().find(|(unit, _)| span.0 > *unit && span.0.is_multiple_of(*unit)) {
        Some((unit, name)) => json!(format!("{}{name}", span.0 / unit)),
        None => json!(duration_text(span)),
    }
}

/// A `duration` that continues the load until the cluster has recovered.
fn until_recovered(at_most: Span) -> Json {
    json!({ "after_recovery": span(AFTER), "at_most": span(at_most) })
}
