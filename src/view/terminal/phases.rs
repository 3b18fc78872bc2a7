//! The short table of a run: what clients got before, during and after the faults, and by group where groups differ.

use std::fmt::Write;

use super::{DIM, Verbosity, align, columns, paragraph, table};
use crate::encoding::Named;
use crate::kernel::sort;
use crate::measure::Metric;
use crate::measure::metrics::{MetricOp, Stat};
use crate::measure::wording::{brief, count, counted, share, significant};
use crate::results::overview::{RunOverview, exceeds};
use crate::results::summary::{SummaryOfRun, Value};

const PERCENTILES: [(Stat, &str); 3] = [(Stat::P50, "P50"), (Stat::P99, "P99"), (Stat::P999, "P99.9")];
/// An update has no columns, since it is a get and a put.
const OPS: [MetricOp; 3] = [MetricOp::Get, MetricOp::Put, MetricOp::Delete];
const COUNT: Metric = Metric::Count(MetricOp::Ops);
const SUCCESS: Metric = Metric::Success(MetricOp::Ops);
/// Fewer operations, such as those of a script, have no percentile and no share worth showing.
const OPERATIONS_MIN: f64 = 20.0;
const GROUPS_ON_A_SCREEN: usize = 4;

struct Row<'a> {
    label: String,
    metrics: &'a Named<Value>,
}

impl Row<'_> {
    fn get(&self, metric: &Metric) -> Option<f64> {
        self.metrics.get(&metric.column())?.number()
    }

    /// Whether this row's clients fare clearly worse than those of `other`.
    fn is_worse_than(&self, other: &Row<'_>) -> bool {
        let failures = |row: &Row<'_>| Some((1.0 - row.get(&SUCCESS)?, row.get(&COUNT)?));
        let stale = |row: &Row<'_>| row.get(&Metric::StaleFraction).zip(row.get(&Metric::Count(MetricOp::Get)));
        let shares = [failures(self).zip(failures(other)), stale(self).zip(stale(other))];
        let latencies = OPS.into_iter().flat_map(|op| [Stat::P50, Stat::P99].map(|stat| Metric::LatencyOk(op, stat)));
        shares.into_iter().flatten().any(|(own, other)| exceeds(own, other))
            || latencies.filter_map(|one| self.get(&one).zip(other.get(&one))).any(|(own, other)| own > 2.0 * other)
    }
}

/// The rows of client groups, and of regions that no group represents. The two kinds alternate, so that a truncated
/// table has the worst of both.
fn clients<'a>(groups: &'a Named<Named<Value>>, regions: &'a Named<Named<Value>>) -> Vec<Row<'a>> {
    let (mut rows, mut regions) = (differing_rows(groups, ""), differing_rows(regions, "region:"));
    let shown = [COUNT, SUCCESS, Metric::StaleFraction];
    regions.retain(|region| !rows.iter().any(|group| shown.iter().all(|one| group.get(one) == region.get(one))));
    for (at, region) in regions.into_iter().enumerate() {
        rows.insert((2 * at + 1).min(rows.len()), region);
    }
    rows
}

/// A row for each group or region, the worst first; none if they fare alike.
fn differing_rows<'a>(all: &'a Named<Named<Value>>, prefix: &str) -> Vec<Row<'a>> {
    let rows = || {
        let rows = all.0.iter().map(|(name, metrics)| Row { label: format!("  {prefix}{name}"), metrics });
        rows.filter(|row| row.get(&COUNT) >= Some(OPERATIONS_MIN))
    };
    let mut ranked = Vec::from_iter(rows().map(|row| (rows().filter(|other| row.is_worse_than(other)).count(), row)));
    if ranked.iter().all(|(better, _)| *better == 0) {
        return Vec::new();
    }
    // Failures are ranked first: failing clients have no latencies and no stale reads, so other clients would seem
    // worse.
    let tenths_failed = |row: &Row<'_>| (10.0 * (1.0 - row.get(&SUCCESS).unwrap_or(1.0))) as u8;
    sort::by_key(&mut ranked, |(better, row)| (std::cmp::Reverse((tenths_failed(row), *better)), row.label.clone()));
    ranked.into_iter().map(|(_, row)| row).collect()
}

/// How much longer a run must be for the P99.9 of its reads, if they are too few.
fn longer_for_p999(run: &SummaryOfRun) -> Option<String> {
    let (needed, reads) =
        (Metric::Latency(MetricOp::Get, Stat::P999).samples_needed(), run.metric(&Metric::Count(MetricOp::Get))?);
    let factor = (needed as f64 / reads).ceil();
    (factor > 1.0 && factor.is_finite()).then(|| format!(" (P99.9 needs {} × `duration`)", count(factor as u64)))
}

/// Writes the table. The detailed output has a longer table, and takes only the rows of groups from this one.
pub(super) fn phases(out: &mut String, run: &SummaryOfRun, overview: &RunOverview, verbosity: Verbosity, width: usize) {
    let mut rows = vec![Row { label: "whole run".into(), metrics: &run.metrics }];
    // The name of the step would be that of its own window, which lacks the operations that were under way.
    let faults = if run.faults.len() == 1 && overview.moved.is_none() { "fault" } else { "" };
    let (mut below, mut of_groups) = (1, clients(&run.clients, &overview.regions));
    for (phase, metrics) in ["before", "during", "after"].into_iter().filter_map(|at| Some((at, run.windows.get(at)?)))
    {
        if overview.operations.iter().any(|row| row.phase == phase) {
            rows.push(Row { label: format!("{phase} {faults}").trim_end().into(), metrics });
            let differing = if phase == "during" {
                clients(&overview.clients_during, &overview.regions_during)
            } else {
                Vec::new()
            };
            if !differing.is_empty() {
                (below, of_groups) = (rows.len(), differing);
            }
        }
    }
    if rows[0].get(&COUNT) < Some(OPERATIONS_MIN) || verbosity == Verbosity::Details && of_groups.is_empty() {
        return;
    }
    let more = of_groups.split_off(of_groups.len().min(verbosity.item_limit(GROUPS_ON_A_SCREEN))).len();
    rows.splice(below..below, of_groups);
    let mut text = table_text(&rows, PERCENTILES.len());
    if text.lines().any(|line| columns(line) > width) {
        text = table_text(&rows, PERCENTILES.len() - 1);
    }
    let _ = write!(out, "\n{text}");
    let notes = [
        Some(match overview.sample {
            1 => "latencies in ms, of successful operations".into(),
            sample => super::operations::sample_note(sample),
        }),
        text.contains('–').then(|| format!("– too few samples{}", longer_for_p999(run).unwrap_or_default())),
        (!overview.during.is_empty() && (faults.is_empty() || run.faults[0].in_warmup))
            .then(|| format!("during: {}", overview.during)),
        (more > 0).then(|| format!("{} with --details", counted(more, "more group"))),
    ];
    paragraph(out, "  ", 2, &Vec::from_iter(notes.into_iter().flatten()).join("; "), width, DIM);
}

/// Renders the rows with at most `percentiles` of the highest known percentiles for each kind of operation.
fn table_text(rows: &[Row<'_>], percentiles: usize) -> String {
    let mut shown = vec![("operations".to_string(), COUNT), ("success".into(), SUCCESS)];
    if rows[0].get(&Metric::StaleReads) > Some(0.0) {
        shown.push(("stale".into(), Metric::StaleFraction));
    }
    for op in OPS.into_iter().filter(|op| rows[0].get(&Metric::LatencyOk(*op, Stat::P50)).is_some()) {
        let first = shown.len();
        let all = PERCENTILES.iter().map(|(stat, name)| (name.to_string(), Metric::LatencyOk(op, *stat)));
        let known = Vec::from_iter(all.filter(|(_, metric)| rows.iter().any(|row| row.get(metric).is_some())));
        shown.extend_from_slice(&known[known.len().saturating_sub(percentiles)..]);
        shown[first].0.insert_str(0, &format!("{} ", op.word()));
    }
    let headings = shown.iter().map(|(heading, _)| heading.clone());
    let mut table = table(&Vec::from_iter([String::new()].into_iter().chain(headings)));
    for row in rows {
        let cells = shown.iter().map(|(_, metric)| match (row.get(metric), metric) {
            (None, _) => "–".into(),
            (Some(fraction), Metric::Success(_) | Metric::StaleFraction) => share(fraction),
            (Some(ms @ ..1.0), Metric::LatencyOk(..)) => brief(significant(ms, 3)),
            (Some(value), _) => brief(value),
        });
        table.add_row(Vec::from_iter([row.label.clone()].into_iter().chain(cells)));
    }
    align(&mut table, 1)
}
