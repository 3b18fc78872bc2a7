//! Each case of a sweep over time: a strip for each drill.

use std::collections::BTreeMap;

use crate::plot::strips::{Group, Slice, Strip, Strips};
use crate::results::reader::{Row, SweepFiles};

/// A share of fewer operations is not drawn.
const OPERATIONS_FEW: f64 = 20.0;
/// Cases that last longer, in seconds, have an axis of their own in hours.
const SHORT: f64 = 3_600.0;
const MOST_STRIPS: usize = 30;

/// The cases of the answer, or else those of the first setting.
pub fn cases(sweep: &SweepFiles) -> Option<Strips> {
    let values = &sweep.values;
    let (cases, choices): (Vec<_>, Vec<_>) = values.axes.iter().partition(|axis| axis.cases);
    let first =
        values.settings.get(values.answer.as_ref().and_then(|answer| answer.best.first().copied()).unwrap_or(0))?;
    let labels = |setting: &crate::results::summaries::SettingOfSweep, of_cases: bool| -> Vec<String> {
        let own = values.axes.iter().zip(&setting.values.0).filter(|(axis, _)| axis.cases == of_cases);
        own.map(|(axis, (_, value))| if of_cases { value.clone() } else { format!("{}={value}", axis.name) }).collect()
    };
    let mut slices = slices(sweep);
    let shown = values.settings.iter().filter(|setting| labels(setting, false) == labels(first, false));
    let strips = shown.filter_map(|setting| {
        let slices = slices.remove(&(setting.setting as u64))?.into_values().collect();
        Some(Strip { label: labels(setting, true).join(" "), setting: setting.setting as u64, slices })
    });
    let mut strips: Vec<Strip> = strips.collect();
    let more = strips.len().saturating_sub(MOST_STRIPS);
    strips.truncate(MOST_STRIPS);
    let (short, mut long): (Vec<_>, Vec<_>) =
        strips.into_iter().partition(|strip| strip.slices.iter().all(|slice| slice.to <= SHORT));
    for slice in long.iter_mut().flat_map(|strip| &mut strip.slices) {
        (slice.from, slice.to) = (slice.from / 3_600.0, slice.to / 3_600.0);
    }
    let groups =
        [("Virtual time (s)", short), ("Virtual time (h)", long)].into_iter().filter(|(_, strips)| !strips.is_empty());
    let groups: Vec<Group> = groups.map(|(label, strips)| Group { x_label: label.into(), strips }).collect();
    let choice = if choices.is_empty() { String::new() } else { format!(", {}", labels(first, false).join(" ")) };
    let mut notes = vec!["Shares go by their square root, and P99 by its logarithm. Each P99 pools enough time to cover 1,000 answered reads.".to_string()];
    if sweep.settings.has("run.sample") {
        notes
            .push("Strips without P99 are of a sample of the keys and operations, which misses brief failures.".into());
    }
    notes.extend((more > 0).then(|| format!("Not drawn: {more} more.")));
    (!groups.is_empty()).then_some(Strips {
        name: "drills".into(),
        title: format!("What clients get in each {}", cases.first()?.name),
        about: format!("{}{choice}, seed {}. The worst region at each moment.", values.scenario, values.seeds.first()?),
        legend: ["fault or change", "recovery", "failed", "stale reads", "P99 of reads"].map(String::from),
        groups,
        notes,
    })
}

/// By setting, then by their beginning: the worst of the regions.
fn slices(sweep: &SweepFiles) -> BTreeMap<u64, BTreeMap<u64, Slice>> {
    let mut all: BTreeMap<u64, BTreeMap<u64, Slice>> = BTreeMap::new();
    let number = |row: &Row<'_>, column: &str| super::common::finite(row, column).unwrap_or(0.0);
    for row in sweep.timelines.rows() {
        let (from, to) = (number(&row, "at_ms"), number(&row, "to_ms"));
        let shade = ["fault", "recovery"].iter().position(|phase| *phase == row.text("phase"));
        let of_setting = all.entry(number(&row, "setting") as u64).or_default();
        let empty = Slice { from: from / 1e3, to: to / 1e3, shade, ..Slice::default() };
        let slice = of_setting.entry((from * 1e6) as u64).or_insert(empty);
        for (share, (part, whole)) in slice.shares.iter_mut().zip([("failed", "operations"), ("stale", "reads")]) {
            // Few operations are left where closed clients wait for failures.
            let (is_failed, part, whole) = (part == "failed", number(&row, part), number(&row, whole));
            if whole >= OPERATIONS_FEW || is_failed && part > 1.0 {
                *share = share.max(part / whole.max(part));
            }
        }
        slice.latency =
            slice.latency.into_iter().chain(super::common::finite(&row, "get.latency_ok.p99_ms")).reduce(f64::max);
    }
    all
}
