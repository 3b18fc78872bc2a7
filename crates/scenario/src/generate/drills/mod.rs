//! Generates drills, the standard operations and outages of a cluster, as the cases of an ordinary sweep. See
//! `docs/drills.md`.

mod context;
mod data_dependent;
mod full_load;
mod locations;
mod spare;

pub use context::DrillContext;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_data::{InputError, suggestion};
pub use locations::target_region;
use locations::{Locations, Target};
use serde_json::{Value as Json, json};

use crate::values::scalars::{duration_text, parse_duration};

/// The name of the sweep axis whose points are the drills.
const AXIS_NAME: &str = "drill";
/// The name of the baseline drill, in which nothing happens.
pub const BASELINE: &str = "none";

const WARMUP: Span = Span::from_secs(10);
/// The time at which a drill starts, after the warm-up and a fault-free period.
const START: Span = Span::from_secs(25);
/// How long the load continues after recovery.
const LOAD_AFTER_RECOVERY: Span = Span::from_secs(10);
/// The minimum cool-down, during which the last writes reach all replicas.
const MIN_SETTLE: Span = Span::from_secs(5);
/// The maximum length of a drill.
const MAX_LENGTH: Span = Span::from_secs(30 * 86_400);

/// The maximum number of locations at which one drill runs. Any others are only listed as not run.
const MAX_LOCATIONS: usize = 8;

/// The cost of simulating one second of one node's gossip, relative to the cost of simulating one client operation.
const GOSSIP_COST_PER_SECOND: f64 = 0.1;
/// Approximately how long a sampled drill simulates gossip. The cluster is quiescent for the rest of the drill.
const SAMPLED_GOSSIP_DURATION: Span = Span::from_secs(600);

/// The fields of a scenario that drills replace.
pub const REPLACED_FIELDS: [&str; 8] =
    ["warmup", "duration", "script", "chaos", "failures", "windows", "sample", "sweep"];

/// A drill, expressed as the overrides of its sweep point.
pub(crate) struct DrillCase {
    overrides: Json,
    /// The expected duration of the drill's load.
    duration: Span,
    /// The number of real operations per simulated one.
    sample: u32,
}

/// Generates a drill of the given length, or else of its default length. Fails with the reason if it does not apply.
type DrillGenerator = fn(&DrillContext<'_>, Option<Span>) -> Result<DrillCase, &'static str>;

/// Determines when a drill is included in the sweep.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Inclusion {
    Always,
    /// Runs unless the user requests other drills. If it does not apply, it is listed as not run.
    ByDefault,
    /// Runs by default, but is omitted silently if it does not apply, because another drill or the assumptions cover
    /// it.
    IfApplicable,
    /// Runs only on request, because its result says little if the load in the scenario is only an assumption.
    OnRequest,
}

const DRILLS: [(&str, Inclusion, Target, DrillGenerator); 15] = [
    (BASELINE, Inclusion::Always, Target::Cluster, full_load::baseline),
    ("node-down", Inclusion::ByDefault, Target::Node, full_load::node_down),
    ("node-killed", Inclusion::IfApplicable, Target::Node, full_load::node_killed),
    ("node-pause", Inclusion::ByDefault, Target::Node, full_load::node_pause),
    ("node-slow", Inclusion::ByDefault, Target::Node, full_load::node_slow),
    ("rolling-restart", Inclusion::ByDefault, Target::Region, full_load::rolling_restart),
    ("rack-down", Inclusion::ByDefault, Target::Rack, full_load::rack_down),
    ("region-down", Inclusion::ByDefault, Target::Region, full_load::region_down),
    ("region-cut", Inclusion::ByDefault, Target::Links, full_load::region_cut),
    ("double-load", Inclusion::OnRequest, Target::Cluster, full_load::double_load),
    ("hot-key", Inclusion::OnRequest, Target::Cluster, full_load::hot_key),
    ("streaming", Inclusion::IfApplicable, Target::Region, data_dependent::streaming),
    ("add-node", Inclusion::ByDefault, Target::Region, data_dependent::add_node),
    ("replace-node", Inclusion::ByDefault, Target::Region, data_dependent::replace_node),
    ("long-outage", Inclusion::ByDefault, Target::Region, data_dependent::long_outage),
];

/// Returns the names of all drills, in the order in which they run.
pub fn names() -> impl Iterator<Item = &'static str> + Clone {
    DRILLS.iter().map(|(name, ..)| *name)
}

/// The name of a requested drill, and its length if given.
pub(crate) type DrillRequest = (&'static str, Option<Span>);

/// Parses drill requests of the form `NAME` or `NAME=LENGTH`. Each name may appear only once.
pub fn parse<'a>(texts: impl IntoIterator<Item = &'a str>) -> Result<Vec<DrillRequest>, InputError> {
    let mut requested: Vec<DrillRequest> = Vec::new();
    for text in texts {
        let (name, length) = text.split_once('=').map_or((text, None), |(name, length)| (name, Some(length)));
        let Some(name) = names().find(|known| known.eq_ignore_ascii_case(name)) else {
            return Err(InputError::new(format!("unknown drill {name:?}{}", suggestion(name, names()))));
        };
        let error = |reason: String| InputError::new(reason).field(name);
        let length = length.map(parse_duration).transpose().map_err(error)?;
        if length.is_some_and(|length| !(Span::from_secs(1)..=MAX_LENGTH).contains(&length)) {
            return Err(error("duration out of range".into()).allowed("1s to 30d"));
        }
        if length.is_some() && name == "add-node" {
            return Err(error("does not accept a duration, because the drill runs until the data has moved".into()));
        }
        if requested.iter().any(|(known, _)| *known == name) {
            return Err(error("drill specified more than once".into()));
        }
        requested.push((name, length));
    }
    Ok(requested)
}

/// A generated scenario whose sweep runs the drills.
pub struct DrillSweep {
    pub text: String,
    /// The expected number of simulated operations for one seed of all drills.
    pub operations: f64,
    /// Operations per second at full load.
    pub rate: f64,
}

/// Builds the drill sweep from `file`, which is the JSON of the scenario that `subject` describes. `keep_expectations`
/// has one flag for each of the file's expectations; those that are kept must hold in every drill.
pub fn build_sweep(
    subject: &DrillContext<'_>,
    mut file: Json,
    keep_expectations: &[bool],
    requested: &[DrillRequest],
) -> Result<DrillSweep, InputError> {
    let mut points = Vec::new();
    let mut operations = 0.0;
    let locations = Locations::new(subject);
    let mut not_run = Vec::<(&str, Vec<String>)>::new();
    let mut skip =
        |name_at_location: String, reason: &'static str| match not_run.iter_mut().find(|(known, _)| *known == reason) {
            Some((_, skipped)) => skipped.push(name_at_location),
            None => not_run.push((reason, vec![name_at_location])),
        };
    for (name, inclusion, target, generator) in DRILLS {
        let request = requested.iter().find(|(known, _)| *known == name);
        if request.is_none()
            && inclusion != Inclusion::Always
            && (!requested.is_empty() || inclusion == Inclusion::OnRequest)
        {
            continue;
        }
        let mut cases = Vec::new();
        let mut inapplicable = Vec::new();
        for location in locations.for_target(target) {
            match generator(&location.subject, request.and_then(|(_, length)| *length)) {
                Ok(case) => cases.push((location.name, case)),
                Err(reason) => inapplicable.push((location.name, reason)),
            }
        }
        match inapplicable.first() {
            Some((_, reason)) if cases.is_empty() && request.is_some() => {
                return Err(
                    InputError::new(format!("this drill does not apply to the scenario ({reason})")).field(name)
                );
            }
            Some(_) if cases.is_empty() && inclusion == Inclusion::IfApplicable => {}
            Some((_, reason)) if cases.is_empty() => skip(name.into(), reason),
            _ => inapplicable.iter().for_each(|(location, reason)| skip(format!("{name} of {location}"), reason)),
        }
        if let Some(excess @ [_, ..]) = cases.get(MAX_LOCATIONS..) {
            let excess = truncated_list(excess.iter().map(|(location, _)| location.as_str()), 6);
            skip(format!("{name} of {excess}"), "too many places differ");
        }
        for (index, (location, case)) in cases.into_iter().take(MAX_LOCATIONS).enumerate() {
            let idle_rate = GOSSIP_COST_PER_SECOND * subject.members().count() as f64;
            let idle_duration =
                if case.sample > 1 { case.duration.min(SAMPLED_GOSSIP_DURATION) } else { case.duration };
            operations += subject.total_rate() / f64::from(case.sample) * case.duration.as_secs()
                + idle_rate * idle_duration.as_secs();
            let label = if index == 0 { name.into() } else { format!("{name}:{location}") };
            points.push(json!({ "label": label, "set": case.overrides }));
        }
    }
    let not_run = not_run.iter().map(|(reason, names)| format!("{} ({reason})", names.join(", ")));
    let not_run: Vec<String> =
        not_run.chain((!subject.spec.sweep.axes.is_empty()).then(|| "the axes of the file".into())).collect();
    let not_run = if not_run.is_empty() { String::new() } else { format!("Not run: {}.", not_run.join("; ")) };
    remove_faults(&mut file, keep_expectations);
    file["about"] = json!(not_run);
    file["settle"] = duration_json(subject.spec.settle.max(MIN_SETTLE));
    file["sweep"] = json!({ "axes": [{ "name": AXIS_NAME, "cases": true, "points": points }] });
    Ok(DrillSweep { text: crate::display::pretty_print::format_pretty(&file), operations, rate: subject.total_rate() })
}

/// Reduces a scenario file to the cluster under its steady load, and to the expectations in `keep_expectations`.
pub fn remove_faults(file: &mut Json, keep_expectations: &[bool]) {
    remove_fields(
        file,
        &[&REPLACED_FIELDS[..], &["name", "claims", "digest", "regression", "series", "show"]].concat(),
    );
    for group in file.get_mut("clients").and_then(Json::as_array_mut).into_iter().flatten() {
        remove_fields(group, &["start", "stop", "operations"]);
        if let Some(open) = group.pointer_mut("/arrival/open") {
            remove_fields(open, &["phases"]);
        }
    }
    if let Some(expect) = file.get_mut("expect").and_then(Json::as_array_mut) {
        let mut keep_expectations = keep_expectations.iter();
        expect.retain(|expectation| !expectation.is_null() && keep_expectations.next() == Some(&true));
        for expectation in expect.iter_mut() {
            remove_fields(expectation, &["claim"]);
        }
    }
    if let Some(measure) = file.get_mut("measure") {
        remove_fields(measure, &["bucket", "history"]);
    }
    file["warmup"] = duration_json(WARMUP);
    file["duration"] = duration_json(START);
}

fn remove_fields(object: &mut Json, fields: &[&str]) {
    if let Some(object) = object.as_object_mut() {
        object.retain(|name, _| !fields.contains(&name.as_str()));
    }
}

/// Encodes a duration as JSON, using hours or minutes if it is a whole number of at least two of them: `"2h"`,
/// `"90min"`.
fn duration_json(span: Span) -> Json {
    let units = [(3_600, "h"), (60, "min")].map(|(seconds, name)| (Span::from_secs(seconds).0, name));
    match units.into_iter().find(|(unit, _)| span.0 > *unit && span.0.is_multiple_of(*unit)) {
        Some((unit, name)) => json!(format!("{}{name}", span.0 / unit)),
        None => json!(duration_text(span)),
    }
}

/// Returns a `duration` value that continues the load until the cluster has recovered.
fn until_recovered(at_most: Span) -> Json {
    json!({ "after_recovery": duration_json(LOAD_AFTER_RECOVERY), "at_most": duration_json(at_most) })
}
