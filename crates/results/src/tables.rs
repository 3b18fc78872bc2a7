//! Defines the columns, row order and number formats of the CSV files of runs and sweeps.

use std::borrow::Cow;
use std::io::{self, Write};

use dynamo_sim_campaign::advice::{Advice, COMPARED_OPS, COMPARED_PERCENTILES, PooledLatency, find_pooled};
use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_campaign::harms::{Harm, HarmKind};
use dynamo_sim_campaign::statistics::{Approximation, Cell, MedianInterval, Statistic, median_interval};
use dynamo_sim_campaign::{RunSummaries, Status};
use dynamo_sim_core::check::ExpectationResult;
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::share::LEVEL;
use dynamo_sim_core::measure::{DurationStats, Freshness, Metric, OpClass, RunMetrics, decimal};
use dynamo_sim_core::network::TrafficClass;
use dynamo_sim_data::encoding::round_for_storage;
use dynamo_sim_data::narration::step_name;
use dynamo_sim_data::{CsvWriter, metric_values, present_values, to_csv, to_strings};
use dynamo_sim_scenario::sweep::is_column;
use dynamo_sim_scenario::{Loaded, Setting};

const QUANTILES: [f64; 11] = [0.01, 0.1, 0.25, 0.5, 0.75, 0.9, 0.95, 0.99, 0.999, 0.9999, 1.0];

use dynamo_sim_scenario::show::POOLED_PREFIX;

/// The suffix of the column that is 1 if a percentile's interval is approximate, and 0 if not.
pub const APPROXIMATE_SUFFIX: &str = ".approximate";

/// The names of the outcomes for which latencies are stored separately.
pub(super) const OUTCOMES: [&str; 2] = ["ok", "failed"];

/// The round times after an acknowledgement at which freshness is reported: 0, 1, 2, 5 … 10 000 ms.
const AFTER_MS: [u64; 14] = [0, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000];

/// The steps within each power of ten at which freshness is reported for write-read pairs: 1, 1.2, 1.5, 2 … 7 ms, then
/// 10, 12, 15 ms, and so on. This is finer than `AFTER_MS`, because such pairs can be evaluated at any time.
const DECADE_STEPS: [u64; 8] = [10, 12, 15, 20, 30, 40, 50, 70];

/// Returns the round times after an acknowledgement that `staleness.csv` reports, besides those that show its shape.
fn staleness_times(freshness: &Freshness) -> Vec<Span> {
    if freshness.pairs() == 0 {
        return AFTER_MS.map(Span::from_ms).to_vec();
    }
    // From 10 us to 10 s.
    let decades = (0..6).scan(1_000, |unit: &mut u64, _| Some(std::mem::replace(unit, *unit * 10)));
    let steps = decades.flat_map(|unit| DECADE_STEPS.map(|step| Span(unit * step)));
    std::iter::once(Span::ZERO).chain(steps).chain([Span::from_ms(10_000)]).collect()
}

fn format_fraction([part, total]: [u64; 2]) -> String {
    if total == 0 { String::new() } else { decimal(part as f64 / total as f64) }
}

/// Builds `timeline.csv`, with one row per bucket. `divergent_keys` counts the keys whose live replicas differed at the
/// end of the bucket; it is empty if replicas were not compared.
pub fn timeline(config: &RunConfig, measured: &RunMetrics) -> Vec<u8> {
    let mut header = to_strings(&[
        "at_ms",
        "ops.rate_per_s",
        "get.success",
        "put.success",
        "get.latency.p99_ms",
        "put.latency.p99_ms",
    ]);
    header.extend(to_strings(&["stale.fraction", "hints.pending", "divergent_keys"]));
    header.extend(TrafficClass::ALL.iter().map(|class| format!("bytes.{}", class.name())));
    header.extend(to_strings(&["faults", "get.latency_ok.p99_ms", "put.latency_ok.p99_ms"]));
    let mut rows = vec![header];
    let sample = measured.sample();
    let is_full = measured.has_full_load();
    let divergent = measured.judged().map_or(&[][..], |judged| &judged.divergent_by_bucket);
    for (bucket, row) in measured.timeline().iter().enumerate() {
        // No operation starts after the load ends, so exclude the rest of that bucket.
        let until = measured.end().load_ended_at.filter(|end| row.at < *end && *end < row.to).unwrap_or(row.to);
        let seconds = until.since(row.at).as_secs();
        let rate = if seconds > 0.0 { decimal((row.started * sample) as f64 / seconds) } else { String::new() };
        let mut cells = vec![decimal(row.at.as_ms()), rate];
        cells.extend(row.ended.map(|[ended, ok]| format_fraction([ok, ended])));
        let in_ms = |ns: Option<u64>| match ns {
            Some(ns) if is_full => decimal(ns as f64 / 1e6),
            _ => String::new(),
        };
        cells.extend(row.p99.map(in_ms));
        let divergent = divergent.get(bucket).map_or(String::new(), u64::to_string);
        cells.extend([format_fraction(row.stale), row.hints_pending.to_string(), divergent]);
        cells.extend(row.bytes.iter().map(|bytes| if is_full { bytes.to_string() } else { String::new() }));
        cells.push(row.faults.iter().map(|step| step_name(config, *step)).collect::<Vec<_>>().join(" "));
        cells.extend(row.p99_ok.map(in_ms));
        rows.push(cells);
    }
    to_csv(rows)
}

/// Returns the latencies in the `all` window for each operation class and outcome that occurred, measured from the
/// intended start.
fn latencies(measured: &RunMetrics) -> impl Iterator<Item = ([&'static str; 2], Cow<'_, DurationStats>)> {
    let tally = measured.tally(0, None);
    // `tally` indexes its latencies by position in `OpClass::ALL`.
    let kinds = OpClass::ALL.iter().enumerate();
    let combinations =
        kinds.flat_map(|(kind, op)| (0..OUTCOMES.len()).map(move |outcome| (kind, op.as_str(), outcome)));
    let distributions = combinations
        .map(move |(kind, op, outcome)| ([op, OUTCOMES[outcome]], tally.latency(kind, Some(outcome), false)));
    distributions.filter(|(_, stats)| stats.count() > 0 && measured.has_full_load())
}

/// Builds `latency.csv`, with quantiles by operation and outcome. A quantile with too few samples has an empty cell.
pub fn latency(measured: &RunMetrics) -> Vec<u8> {
    let mut rows = vec![to_strings(&["op", "outcome", "quantile", "latency_ms", "samples"])];
    for (labels, stats) in latencies(measured) {
        let quantiles = quantile_cells(&QUANTILES, stats.count(), stats.max(), |q| stats.quantile(q));
        rows.extend(quantiles.map(|cells| [to_strings(&labels), cells.to_vec()].concat()));
    }
    to_csv(rows)
}

/// Returns a row per quantile, with the quantile, the latency in milliseconds and the sample count. The latency is
/// empty with fewer than 10/(1−q) samples.
pub(super) fn quantile_cells(
    levels: &[f64],
    count: u64,
    max: u64,
    value_at: impl Fn(f64) -> u64,
) -> impl Iterator<Item = [String; 3]> {
    levels.iter().map(move |&q| {
        let has_enough_samples = q == 1.0 || count as f64 * (1.0 - q) >= 10.0 - 1e-6;
        let ns = if q == 1.0 { max } else { value_at(q) };
        [decimal(q), if has_enough_samples { decimal(ns as f64 / 1e6) } else { String::new() }, count.to_string()]
    })
}

/// Builds `latency.hlog`: the full latency distributions as an HDR interval log in nanoseconds.
pub fn hlog(config: &RunConfig, measured: &RunMetrics) -> Vec<u8> {
    let from = core::time::Duration::from_nanos(config.warmup.0);
    let to = core::time::Duration::from_nanos(measured.end().load_ended_at.unwrap_or(measured.end().ended_at).0);
    let distributions = Vec::from_iter(latencies(measured));
    let tagged: Vec<_> = distributions.iter().map(|(labels, stats)| (labels.join("."), stats.histogram())).collect();
    dynamo_sim_data::write("latency in nanoseconds, from the intended start", from, to.saturating_sub(from), &tagged)
}

/// The columns of `staleness.csv`.
pub(super) const STALENESS_COLUMNS: [&str; 8] =
    ["after_ms", "fresh", "low", "high", "level", "independent", "reads", "follows_gap"];

/// Builds `staleness.csv` for a run.
pub fn staleness(measured: &RunMetrics) -> Vec<u8> {
    let mut rows = vec![to_strings(&STALENESS_COLUMNS)];
    rows.extend(freshness_rows(&measured.tally(0, None).freshness));
    to_csv(rows)
}

/// Returns the rows of `staleness.csv`: the fraction of fresh reads by time since the write, with its interval, the
/// confidence level, and the unit assumed independent (`pairs`, `writes` or `seeds`). Times with fewer than ten reads
/// are omitted. A sweep with one seed has no interval.
pub(super) fn freshness_rows(freshness: &Freshness) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    for point in freshness.curve(&staleness_times(freshness)) {
        let mut row = vec![decimal(point.age.as_ms()), decimal(point.fresh as f64 / point.reads as f64)];
        row.extend(point.band.map_or_else(Default::default, |band| {
            [decimal(band.low), decimal(band.high), decimal(LEVEL), band.unit.word().into()]
        }));
        row.extend([point.reads.to_string(), u8::from(point.follows_gap).to_string()]);
        rows.push(row);
    }
    rows
}

/// Writes `runs.csv`, with one row per run. A time that was never reached, such as `convergence.time`, is `inf` here
/// and in `summary.csv`, and `null` in JSON, which has no infinity.
///
/// # Errors
/// Fails if the run data cannot be read or the output cannot be written.
pub fn runs(
    loaded: &Loaded,
    aggregate: &Aggregate,
    summaries: &RunSummaries,
    judgements: &[ExpectationResult],
    out: &mut dyn Write,
) -> Result<(), String> {
    let columns = aggregate.metrics();
    let judgements = group_by_setting(loaded, judgements);
    let mut header = header(loaded, &["seed", "digest", "status"]);
    header.extend(columns.iter().map(Metric::column));
    header.extend(aggregate.unknown_columns().map(String::from));
    let mut writer = CsvWriter::new(out, header);

    let mut read_error = None;
    let visited = aggregate.for_each_run(|run, row| {
        let mut cells = of_setting(&loaded.settings[run.setting as usize]);
        let digest = if run.failed.is_some() { String::new() } else { format!("{:032x}", run.digest) };
        cells.extend([
            run.seed.to_string(),
            digest,
            summaries.run_status(run, &judgements[run.setting as usize]).key().to_string(),
        ]);
        match aggregate.unknown_numbers(run) {
            Ok(unknown) => writer.write_numbers(cells, &columns, &metric_values(&row.columns, &columns), &unknown),
            Err(error) => read_error = Some(error.to_string()),
        }
    });

    visited.map_err(|error| error.to_string())?;
    if let Some(error) = read_error {
        return Err(error);
    }
    writer.finish().map_err(|error| error.to_string())
}

/// Builds `summary.csv`, with one row per setting: each metric's median over the seeds, with its interval and
/// confidence level.
///
/// # Errors
/// Fails if the run data cannot be read.
pub fn summary(
    loaded: &Loaded,
    aggregate: &Aggregate,
    summaries: &RunSummaries,
    judgements: &[ExpectationResult],
) -> Result<Vec<u8>, String> {
    summary_rows(loaded, aggregate, summaries, judgements).map(to_csv).map_err(|error| error.to_string())
}

/// Returns the rows of `summary.csv`, header first.
pub(super) fn summary_rows(
    loaded: &Loaded,
    aggregate: &Aggregate,
    summaries: &RunSummaries,
    judgements: &[ExpectationResult],
) -> io::Result<Vec<Vec<String>>> {
    let columns = aggregate.metrics();
    let judgements = group_by_setting(loaded, judgements);
    let mut header = header(loaded, &["seeds", "broken"]);
    header.extend(columns.iter().flat_map(median_columns));
    let mut rows = vec![header];
    for setting in &loaded.settings {
        let runs = summaries.for_setting(setting.number);
        let verdicts = runs.iter().map(|run| summaries.run_status(run, &judgements[run.setting as usize]));
        let violated = verdicts.filter(|verdict| *verdict == Status::Violated).count();
        let seeds = runs.iter().filter(|run| run.failed.is_none()).count();
        rows.push([of_setting(setting), vec![seeds.to_string(), violated.to_string()]].concat());
    }
    aggregate.for_each_metric_column(&columns, |_, numbers| {
        for (index, row) in rows[1..].iter_mut().enumerate() {
            row.extend(median_cells(numbers.get(index).map_or(&[], Vec::as_slice)));
        }
    })?;
    Ok(rows)
}

/// Appends the harm columns to the rows of `summary.csv`.
pub(super) fn append_harms(rows: &mut [Vec<String>], harms: &[Harm]) {
    const COLUMNS: [&str; 6] = ["total", "operations", "runs_with", "fraction", "low", "high"];
    let Some((header, rows)) = rows.split_first_mut() else { return };
    for kind in HarmKind::ALL {
        let first = header.len();
        header.extend(COLUMNS.map(|column| format!("harms.{}.{column}", kind.key())));
        for row in rows.iter_mut() {
            row.resize(header.len(), String::new());
        }
        for harm in harms.iter().filter(|harm| harm.kind == kind) {
            let counts = [harm.total, harm.operations, harm.runs_with as u64].map(|count| count.to_string());
            rows[harm.setting][first..]
                .clone_from_slice(&[counts, [harm.fraction, harm.low, harm.high].map(format_estimate)].concat());
        }
    }
}

/// Appends columns for the pooled percentiles that any row has. `sources` gives the setting and window for each row
/// after the header.
pub(super) fn append_pooled(rows: &mut [Vec<String>], advice: &Advice, sources: &[(usize, &str)]) {
    let Some((header, rows)) = rows.split_first_mut() else { return };
    let with_failures = COMPARED_OPS.map(|op| (Some(op), COMPARED_PERCENTILES.map(|stat| op.latency_metric(stat))));
    let singles = COMPARED_OPS.into_iter().filter_map(|op| op.single_op());
    let successes_only = singles.map(|op| (None, COMPARED_PERCENTILES.map(|stat| Metric::LatencyOk(op, stat))));
    for (failing, metrics) in with_failures.into_iter().chain(successes_only) {
        let mut failed = vec![String::new(); rows.len()];
        for metric in metrics.into_iter().rev() {
            let mut found = Vec::new();
            for (setting, window) in sources {
                found.push(find_pooled(&advice.pooled_latencies[*setting], window, &metric));
            }
            if found.iter().all(Option::is_none) {
                continue;
            }
            let suffixes = ["", ".low", ".high", APPROXIMATE_SUFFIX];
            header.extend(suffixes.map(|suffix| format!("{POOLED_PREFIX}{}{suffix}", metric.column())));
            for (index, latency) in found.into_iter().enumerate() {
                let Some(latency) = latency else {
                    rows[index].extend(suffixes.map(|_| String::new()));
                    continue;
                };
                let (setting, _) = sources[index];
                rows[index].extend(pooled_cells(latency, advice.approximation(setting)));
                failed[index] = format_estimate(latency.failed.fraction());
            }
        }
        if let Some(op) = failing
            && failed.iter().any(|fraction| !fraction.is_empty())
        {
            header.push(format!("{POOLED_PREFIX}{}.failed.fraction", op.as_str()));
            for (row, fraction) in rows.iter_mut().zip(failed) {
                row.push(fraction);
            }
        }
    }
}

/// Returns the cells of a pooled percentile: its value, its interval, and whether the upper end is approximate.
fn pooled_cells(latency: &PooledLatency, approximation: Option<Approximation>) -> [String; 4] {
    let cell = Cell::new((latency.value, latency.interval), Statistic::Pooled)
        .or_approximate_high(latency.approximate_high, approximation);
    let [low, high, is_approximate] = match cell.interval {
        Some((low, high)) => [decimal(low), decimal(high), u8::from(cell.is_approximate).to_string()],
        None => Default::default(),
    };
    [decimal(latency.value), low, high, is_approximate]
}

/// Formats an estimate, rounded to significant digits.
fn format_estimate(value: f64) -> String {
    match round_for_storage(value) {
        whole if whole.fract() == 0.0 => format!("{whole}.0"),
        value => value.to_string(),
    }
}

/// Groups the judgements by setting, since scanning all of them for each run would be quadratic in the settings.
fn group_by_setting(loaded: &Loaded, judgements: &[ExpectationResult]) -> Vec<Vec<ExpectationResult>> {
    let mut groups = vec![Vec::new(); loaded.settings.len()];
    for judgement in judgements {
        groups[judgement.setting as usize].push(judgement.clone());
    }
    groups
}

/// Returns the axis names in order.
pub fn axes(loaded: &Loaded) -> Vec<String> {
    loaded.base.sweep.axes.iter().map(|axis| axis.name.to_string()).collect()
}

/// Returns the cells that identify a setting: its number, and its value or label on each axis.
pub fn of_setting(setting: &Setting) -> Vec<String> {
    let labels = setting.values.iter().map(|value| value.value.label());
    std::iter::once(setting.number.to_string()).chain(labels).collect()
}

/// Returns a header row: `setting`, the axes, and then `others`.
pub(super) fn header(loaded: &Loaded, others: &[&str]) -> Vec<String> {
    assert!(others.iter().all(|name| is_column(name)), "an axis may have the name of one of {others:?}");
    [to_strings(&["setting"]), axes(loaded), to_strings(others)].concat()
}

/// Returns the names of the four columns for a metric's median over seeds.
pub(super) fn median_columns(metric: &Metric) -> [String; 4] {
    ["", ".low", ".high", ".level"].map(|part| format!("{}{part}", metric.column()))
}

/// Returns the cells for `median_columns`: the median, its interval and the confidence level. Empty without values.
pub(super) fn median_cells(numbers: &[Option<f64>]) -> [String; 4] {
    let cells = |median_interval: MedianInterval| {
        [median_interval.median, median_interval.low, median_interval.high, median_interval.level].map(decimal)
    };
    median_interval(&present_values(numbers)).map_or_else(Default::default, cells)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn write_read_pairs_are_reported_at_finer_times() {
        let mut freshness = Freshness::default();
        freshness.record(Span::ZERO, dynamo_sim_core::kernel::SimTime::ZERO, true);
        let mut shown = staleness_times(&freshness);
        assert_eq!((shown.len(), shown[1]), (14, Span::from_ms(1)));
        freshness.record_threshold(dynamo_sim_core::measure::Threshold::From(Span::ZERO), 20);
        shown = staleness_times(&freshness);
        assert_eq!((shown.len(), shown[1], shown[49]), (50, Span(10_000), Span::from_ms(10_000)));
        assert!(shown.is_sorted() && AFTER_MS.iter().all(|ms| shown.contains(&Span::from_ms(*ms))));
    }
}
