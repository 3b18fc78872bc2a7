//! The table of a sweep: a row for each setting.
//!
//! A column has the window and the kind of average of the sentences around the table, so that their numbers agree.

use std::io;

use super::{DIM, Extent, align, answer, paragraph, table};
use crate::campaign::Results;
use crate::campaign::advice::answer::BoundFit;
use crate::campaign::advice::axes::is_of_fits;
use crate::campaign::advice::estimate::mean_and_error;
use crate::campaign::advice::evidence::{ALL, pooled_in};
use crate::campaign::advice::harms::HarmKind;
use crate::campaign::advice::latency::Latency;
use crate::campaign::advice::precision::LatencyEstimate;
use crate::check::Runs;
use crate::check::evaluate::median;
use crate::check::expectation::{Narrow, Query};
use crate::measure::Metric;
use crate::measure::metrics::{MetricOp, Stat, Unit};
use crate::measure::wording::{beside, brief, counted, share, significant};
use crate::results::tables::{axes, of_setting};
use crate::scenario::Loaded;
use crate::scenario::sweep::written_name;
use crate::view::IN_FLIGHT;

const SETTINGS_ON_A_SCREEN: usize = 20;

/// How the runs of a setting become one number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Average {
    Median,
    Mean,
    /// As in the answer.
    Verdict,
    /// With the reach of its interval.
    Precise,
    /// A harm, or a percentile of all runs together.
    Pooled,
}

struct Column {
    heading: String,
    cells: Vec<Option<String>>,
    average: Average,
}

/// The columns so far, each measuring something else.
struct Columns<'a> {
    results: &'a Results,
    columns: Vec<Column>,
    shown: Vec<Query>,
}

/// Writes the table with as many columns as fit. `ranked` is the metric that orders the settings.
pub(super) fn settings(
    out: &mut String,
    loaded: &Loaded,
    results: &Results,
    ranked: Option<&Query>,
    extent: Extent,
    width: usize,
) -> io::Result<()> {
    let header: Vec<String> =
        ["#"].into_iter().chain(axes(loaded).iter().map(|axis| written_name(axis))).map(String::from).collect();
    let named = header.len();
    let mut rows: Vec<Vec<String>> = std::iter::once(header).chain(loaded.settings.iter().map(of_setting)).collect();
    let mut order: Vec<usize> = (0..loaded.settings.len()).collect();
    if let Some(found) = &results.advice.answer {
        order = found.settings.iter().map(|one| one.setting).collect();
        rows[0][0].insert_str(0, "  ");
        found
            .settings
            .iter()
            .for_each(|one| rows[one.setting + 1][0].insert_str(0, &format!("{} ", answer::sign(one.fit).1)));
    }
    let seeds: Vec<usize> = loaded.settings.iter().map(|setting| results.kept.of(setting.number).len()).collect();
    if seeds.iter().any(|count| *count != seeds[0]) {
        let cells = std::iter::once("seeds".to_string()).chain(seeds.iter().map(usize::to_string));
        rows.iter_mut().zip(cells).for_each(|(row, cell)| row.push(cell));
    }
    // Two blanks between columns, and one before the first.
    let wide = |cells: &mut dyn Iterator<Item = &String>| {
        cells.flat_map(|cell| cell.lines()).map(|line| line.chars().count()).max().unwrap_or(0) + 2
    };
    let mut used = 1 + (0..rows[0].len()).map(|place| wide(&mut rows.iter().map(|row| &row[place]))).sum::<usize>();
    let (mut hidden, mut averages, mut fails_before) = (0, std::collections::BTreeSet::new(), false);
    for Column { heading, cells, average } in Columns::of(loaded, results, ranked)? {
        let cells = cells.into_iter().map(|cell| cell.unwrap_or_else(|| "–".into()));
        let cells: Vec<String> = std::iter::once(heading).chain(cells).collect();
        let own = wide(&mut cells.iter());
        if used + own > width {
            hidden += 1;
            continue;
        }
        used += own;
        averages.insert(average);
        fails_before |= cells[0].ends_with("in before") && cells.iter().any(|cell| cell.ends_with(" fail"));
        rows.iter_mut().zip(cells).for_each(|(row, cell)| row.push(cell));
    }
    let mut table = table(&rows[0]);
    // A screen has the first of the answer.
    let left_out = order.split_off(order.len().min(extent.of(SETTINGS_ON_A_SCREEN))).len();
    order.sort_unstable();
    table.add_rows(order.iter().map(|setting| &rows[setting + 1]));
    out.push_str(&align(&mut table, named));
    let averages = averages.into_iter().filter(|_| seeds.iter().any(|count| *count > 1)).map(|average| match average {
        Average::Median => "medians over the seeds",
        Average::Mean => "means of counts and shares",
        Average::Verdict => "* as in the verdicts",
        Average::Precise => "± of all runs together, with the reach of the 95 % interval",
        Average::Pooled => "† of all runs together",
    });
    let hidden = (hidden > 0).then(|| format!("{} in summary.csv and windows.csv", counted(hidden, "more column")));
    let left_out = (left_out > 0).then(|| format!("{} with --details", counted(left_out, "more setting")));
    let notes: Vec<String> =
        averages.chain(fails_before.then_some(IN_FLIGHT)).map(String::from).chain(hidden).chain(left_out).collect();
    if !notes.is_empty() {
        paragraph(out, "  ", 2, &notes.join("; "), width, DIM);
    }
    Ok(())
}

impl Columns<'_> {
    /// The most important first.
    fn of(loaded: &Loaded, results: &Results, ranked: Option<&Query>) -> io::Result<Vec<Column>> {
        let mut all = Columns { results, columns: Vec::new(), shown: Vec::new() };
        let latencies = &results.advice.latencies;
        all.precise();
        all.bounded();
        if let Some(Query { metric, narrow }) = ranked {
            all.of_rows(std::slice::from_ref(metric), narrow.window.as_deref().unwrap_or(ALL))?;
        }
        for query in results.kept.queries() {
            let value = |setting: u32, seed| results.kept.value(setting, seed, query).number();
            let settings = 0..results.advice.contenders.len() as u32;
            let numbers =
                settings.map(|setting| (0..results.kept.seeds(setting)).map(|seed| value(setting, seed)).collect());
            all.averaged(query.clone(), numbers.collect());
        }
        all.harms();
        // The pauses in the script of a fitted scenario are normal operation, so whole runs count.
        for stat in [Stat::P99, Stat::P50].into_iter().filter(|_| loaded.base.sweep.axes.iter().any(is_of_fits)) {
            all.of_rows(&[MetricOp::Get, MetricOp::Put].map(|op| Metric::Latency(op, stat)), ALL)?;
        }
        // Beside a bound in a window, the same metric of whole runs would mostly repeat it with other last digits.
        let compared = latencies.metrics.iter().filter(|metric| latencies.window != ALL || !all.has(metric));
        all.of_rows(&compared.cloned().collect::<Vec<_>>(), latencies.window)?;
        all.of_rows(&[MetricOp::Get, MetricOp::Put].map(|op| Metric::Latency(op, Stat::P99)), latencies.window)?;
        Ok(all.columns)
    }

    fn has(&self, metric: &Metric) -> bool {
        self.shown.iter().any(|query| query.metric == *metric)
    }

    fn add(&mut self, mut query: Query, average: Average, cells: Vec<Option<String>>) {
        query.narrow.window.take_if(|window| window == ALL);
        // A harm in whole runs has a column of its own, which no median may stand beside.
        let is_harm = query.narrow == Narrow::default()
            && matches!(
                query.metric,
                Metric::LostWrites
                    | Metric::LostFraction
                    | Metric::StaleReads
                    | Metric::StaleFraction
                    | Metric::Success(MetricOp::Ops)
            );
        let is_covered = is_harm && (average != Average::Verdict || query.metric.unit() == Unit::Count);
        if !is_covered && !self.shown.contains(&query) && cells.iter().any(Option::is_some) {
            let mark = if average == Average::Verdict { " *" } else { self.mark(average) };
            self.columns.push(Column { heading: heading(&query, mark), cells, average });
            self.shown.push(query);
        }
    }

    /// What tells a pooled column from one of medians, where there are several runs to pool.
    fn mark(&self, average: Average) -> &'static str {
        if average == Average::Pooled && self.results.kept.runs().len() > self.results.advice.contenders.len() {
            " †"
        } else {
            ""
        }
    }

    fn precise(&mut self) {
        let Some(precision) = &self.results.advice.precision else { return };
        let mut keys: Vec<(&str, &str)> = Vec::new();
        for latency in precision.settings.iter().flat_map(|setting| &setting.latencies) {
            if !keys.contains(&(&latency.metric, &latency.window)) {
                keys.push((&latency.metric, &latency.window));
            }
        }
        for (column, window) in keys {
            let cell = |one: &LatencyEstimate| match (one.failed, one.reach()) {
                (Some(failed), _) => failing(failed),
                (None, f64::INFINITY) => format!("{} ±∞", brief(one.value)),
                (None, reach) => format!("{} ±{}%", brief(one.value), significant(100.0 * reach, 2)),
            };
            let is_it = |one: &&LatencyEstimate| one.metric == column && one.window == window;
            let cells = precision.settings.iter().map(|setting| setting.latencies.iter().find(is_it).map(cell));
            if let Some(metric) = column.strip_suffix(Unit::Ms.suffix()).and_then(Metric::from_path) {
                self.add(in_window(&metric, window), Average::Precise, cells.collect());
            }
        }
    }

    fn bounded(&mut self) {
        let advice = &self.results.advice;
        let Some(answer) = &advice.answer else { return };
        for (at, requirement) in advice.requirements.iter().enumerate() {
            let (Some(query), Some(limit)) = (requirement.query(), requirement.bound.limit) else { continue };
            let unit = query.metric.unit();
            let mut cells = vec![None; answer.settings.len()];
            for setting in &answer.settings {
                // The heading has the unit.
                let shown = if matches!(unit, Unit::Fraction | Unit::Risk) { unit } else { Unit::Ratio };
                let BoundFit { value, failed, .. } = setting.bounds[at];
                cells[setting.setting] = value.map(|value| beside(value, limit, shown)).or(failed.map(failing));
            }
            self.add(query.clone(), Average::Verdict, cells);
        }
    }

    fn harms(&mut self) {
        let advice = &self.results.advice;
        let bounded = [Metric::LostFraction, Metric::StaleFraction, Metric::Success(MetricOp::Ops)];
        for (kind, metric) in HarmKind::ALL.into_iter().zip(bounded) {
            let harms = || advice.harms.iter().filter(|harm| harm.kind == kind);
            if harms().any(|harm| harm.total > 0) && !self.has(&metric) {
                let mut cells = vec![None; advice.contenders.len()];
                harms().for_each(|harm| cells[harm.setting] = Some(share(harm.fraction)));
                let heading = kind.words().replace(' ', "\n") + self.mark(Average::Pooled);
                self.columns.push(Column { heading, cells, average: Average::Pooled });
            }
        }
    }

    /// Pooled where the runs have stored enough latencies.
    fn of_rows(&mut self, metrics: &[Metric], window: &str) -> io::Result<()> {
        let cell =
            |one: &Latency| if one.value.is_finite() { brief(one.value) } else { failing(one.failed.fraction()) };
        for metric in metrics {
            let pooled =
                self.results.advice.pooled.iter().map(|latencies| pooled_in(latencies, window, metric).map(cell));
            let cells: Vec<Option<String>> = pooled.collect();
            if cells.iter().any(Option::is_some) {
                self.add(in_window(metric, window), Average::Pooled, cells);
                continue;
            }
            let columns = self.results.folded.some_columns(&[metric], |row, metric| row.number_about(window, metric));
            self.averaged(in_window(metric, window), columns.map_err(io::Error::other)?.remove(0));
        }
        Ok(())
    }

    /// A median would hide a count or a share that few runs have.
    fn averaged(&mut self, query: Query, numbers: Vec<Vec<Option<f64>>>) {
        let unit = query.metric.unit();
        let average = if matches!(unit, Unit::Count | Unit::Fraction) { Average::Mean } else { Average::Median };
        let cell = |seeds: &Vec<Option<f64>>| {
            let values = Some(seeds.iter().copied().flatten().collect::<Vec<f64>>()).filter(|all| !all.is_empty())?;
            let value = if average == Average::Mean { mean_and_error(&values).0 } else { median(&values) };
            Some(if unit == Unit::Fraction { share(value) } else { brief(value) })
        };
        let mut cells: Vec<Option<String>> = numbers.iter().map(cell).collect();
        cells.resize(self.results.advice.contenders.len(), None);
        self.add(query, average, cells);
    }
}

/// What stands for a percentile that failed operations reach.
fn failing(failed: f64) -> String {
    format!("{} fail", share(failed))
}

fn in_window(metric: &Metric, window: &str) -> Query {
    Query { metric: metric.clone(), narrow: Narrow { window: Some(window.into()), ..Narrow::default() } }
}

/// The path above its last part and unit, and below them what it is narrowed to.
fn heading(query: &Query, mark: &str) -> String {
    let path = query.metric.to_string();
    let unit = match query.metric.unit() {
        Unit::Ms => " ms",
        Unit::Bytes => " B",
        Unit::PerSecond => " /s",
        Unit::Count | Unit::Fraction | Unit::PerOp | Unit::Ratio | Unit::Risk => "",
    };
    let narrowing = crate::campaign::advice::bounds::subject(query)[path.len()..].replacen(' ', "\n", 1);
    match path.rfind('.').filter(|_| !path.contains('(')) {
        Some(dot) => format!("{}\n{}{unit}{mark}{narrowing}", &path[..dot], &path[dot + 1..]),
        None => format!("{path}{unit}{mark}{narrowing}"),
    }
}
