//! The numbers of an outcome that a table can have, each with its heading and its cell.

use super::SheetColumn;
use crate::campaign::harms::CheckHarmKind;
use crate::check::expectation::{Narrow, Query};
use crate::measure::Metric;
use crate::measure::metrics::{MetricOp, OpClass, Stat};
use crate::measure::wording::{brief, count, share, significant};
use crate::results::numbers::{Cell, Statistic};
use crate::results::outcomes::{CLASSES, Outcome, PERCENTILES, WHOLE};
use crate::results::summary::SettingOfSweep;
use crate::view::cell::{NO_DATA, in_brackets, text};
use crate::view::percentile::name_of;

/// A smaller share of the operations of a single run is given as a count.
const SHARE_MIN: f64 = 0.001;

/// The outcome of a row, if its clients had operations, and its setting, unless it is of a single run. `None` leaves it blank.
type Row<'a> = Option<(Option<&'a Outcome>, Option<&'a SettingOfSweep>)>;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Measure {
    Count,
    Failed(OpClass),
    Stale,
    Latency(OpClass, Stat),
}

/// Whether a latency is within a tenth of what it was before the fault.
pub(in crate::view) fn is_as_before(ms: f64, before: f64) -> bool {
    (ms - before).abs() <= 0.1 * before
}

impl Measure {
    /// The harms that occur in these outcomes. If one kind of operation fails, the zeros of the others are news too.
    pub fn harms(all: &[&Outcome]) -> Vec<Measure> {
        let has_failures = all.iter().any(|one| one.failed > 0);
        let classes =
            CLASSES.into_iter().filter(|class| has_failures && all.iter().any(|one| one.of(*class).is_some()));
        let mut harms = Vec::from_iter(classes.map(Measure::Failed));
        // Early formats count the operations of a group only as a whole.
        if all.iter().any(|one| one.failed > 0 && one.operations.is_empty()) {
            harms = vec![Measure::Failed(MetricOp::Ops.into())];
        }
        harms.extend(all.iter().any(|one| one.stale > 0).then_some(Measure::Stale));
        harms
    }

    /// The percentiles for which any of these outcomes has the samples.
    pub fn latencies(all: &[&Outcome]) -> Vec<Measure> {
        let each = CLASSES.into_iter().flat_map(|class| PERCENTILES.map(|stat| Measure::Latency(class, stat)));
        each.filter(|measure| all.iter().any(|one| measure.value(one).is_some())).collect()
    }

    pub fn value(self, outcome: &Outcome) -> Option<f64> {
        match self {
            Measure::Count => Some(outcome.count as f64),
            Measure::Failed(class) => failures(outcome, class).map(|(failed, count)| failed as f64 / count as f64),
            Measure::Stale => (outcome.reads > 0).then(|| outcome.stale as f64 / outcome.reads as f64),
            Measure::Latency(class, stat) => latency(outcome, class, stat)?.value.ok(),
        }
    }

    /// `setting` is `None` for a single run.
    fn cell(self, outcome: &Outcome, setting: Option<&SettingOfSweep>) -> Option<String> {
        let value = self.value(outcome)?;
        Some(match (self, setting) {
            (Measure::Count, _) => count(outcome.count),
            (Measure::Failed(class), None) if value < SHARE_MIN => count(failures(outcome, class)?.0),
            (Measure::Stale, Some(setting)) => {
                let metric = &CheckHarmKind::StaleReads.declaration().metric;
                text(&setting.with_zero(metric, Cell::new((value, None), Statistic::Pooled)), &share)
            }
            (Measure::Failed(_) | Measure::Stale, _) if value == 0.0 => "0".into(),
            (Measure::Failed(_) | Measure::Stale, _) => share(value),
            (Measure::Latency(class, stat), _) => {
                let number = |ms: f64| brief(if ms < 1.0 { significant(ms, 3) } else { ms });
                number(value) + &in_brackets(&latency(outcome, class, stat)?, &number)
            }
        })
    }

    pub fn column(self, phase: &str, rows: &[Row<'_>]) -> SheetColumn {
        let word = |class: OpClass| class.word().replace('_', "-");
        let (subject, name) = match self {
            Measure::Count => (String::new(), "ops".into()),
            Measure::Failed(OpClass::Single(MetricOp::Ops)) => ("failed".into(), "ops".into()),
            Measure::Failed(class) => ("failed".into(), word(class) + "s"),
            Measure::Stale => (String::new(), "stale reads".into()),
            Measure::Latency(class, stat) => (word(class), name_of(stat)),
        };
        let cells =
            rows.iter().map(|row| row.map_or(Some(String::new()), |(outcome, setting)| self.cell(outcome?, setting)));
        let mut queries = Vec::new();
        for query in rows.iter().filter_map(|row| row.as_ref()?.0).flat_map(|one| self.queries(one, rows)) {
            queries.extend((!queries.contains(&query)).then_some(query));
        }
        let cells = cells.map(|cell| cell.unwrap_or_else(|| NO_DATA.into())).collect();
        SheetColumn { phase: phase.into(), subject, name: vec![name], cells, queries }
    }

    fn queries(self, outcome: &Outcome, rows: &[Row<'_>]) -> Vec<Query> {
        let metrics = match self {
            Measure::Count => vec![Metric::Count(MetricOp::Ops)],
            Measure::Failed(class) => vec![class.success()],
            Measure::Stale => vec![Metric::StaleFraction, Metric::StaleReads],
            Measure::Latency(class, stat) => {
                let mut alike =
                    rows.iter().filter_map(|row| row.as_ref()?.0).filter(|one| one.window == outcome.window);
                let has_failures = alike.any(|one| one.of(class).is_some_and(|it| it.failed > 0));
                let of_all = (!has_failures).then(|| class.latency(stat));
                class.single().map(|op| Metric::LatencyOk(op, stat)).into_iter().chain(of_all).collect()
            }
        };
        let window = (outcome.window != WHOLE).then(|| outcome.window.clone());
        let narrow =
            Narrow { window, client: Some(outcome.clients.clone()).filter(|it| !it.is_empty()), ..Narrow::default() };
        metrics.into_iter().map(|metric| Query { metric, narrow: narrow.clone() }).collect()
    }
}

/// The failed operations of a kind, and all of that kind.
fn failures(outcome: &Outcome, class: OpClass) -> Option<(u64, u64)> {
    let of_all = (class == MetricOp::Ops.into()).then_some((outcome.failed, outcome.count));
    of_all.or_else(|| outcome.of(class).map(|own| (own.failed, own.count)))
}

/// `None` where most operations fail, since the few others say little.
fn latency(outcome: &Outcome, class: OpClass, stat: Stat) -> Option<Cell> {
    outcome.of(class).filter(|own| own.failed_share() <= 0.5).map(|own| own.latency(stat))
}
