//! The table of a sweep over cases, such as drills: what the clients of the worst region got in each.

mod assumed;

use std::fmt::Write;
use std::io;

use super::{DIM, Extent, RED, RESET, columns, paragraph};
use crate::campaign::Results;
use crate::campaign::advice::cases::candidates;
use crate::campaign::advice::sampling::Sampling;
use crate::campaign::course::{Course, Outage};
use crate::campaign::fold::Row;
use crate::measure::Metric;
use crate::measure::metrics::HintCount;
use crate::measure::wording::{count, counted, significant};
use crate::scenario::spec::{Action, Select, Selector, Spec};
use crate::scenario::{Loaded, Setting};

const ROWS_MAX: usize = 40;
/// Fewer failures are given as a count.
const FAILURES_FEW: u64 = 20;
/// Fewer reads or hints say little of a share or a duration.
const READS_FEW: u64 = 100;
const SAMPLED_FEW: u64 = 1_000;

/// The worst of a setting's regions and seeds.
#[derive(Default)]
struct Worst {
    outage: Outage,
    bucket_s: f64,
    /// During the fault and in the recovery: stale reads, and all.
    stale: [Option<(u64, u64)>; 2],
    /// Of reads and of writes, in nanoseconds.
    p99: [Option<u64>; 2],
    /// How long the load waited for a change or a recovery, in seconds.
    waited_s: f64,
    rows: Vec<Row>,
}

impl Worst {
    fn of(results: &Results, setting: &Setting) -> io::Result<Worst> {
        let mut worst = Worst::default();
        for run in results.folded.runs_of(setting.number) {
            let mut row = results.folded.row(run)?.into_owned();
            let sample = row.sample();
            row.course.take().inspect(|course| worst.add(course, sample));
            worst.rows.push(row);
        }
        Ok(worst)
    }

    fn add(&mut self, course: &Course, sample: u64) {
        self.outage = std::cmp::max_by_key(self.outage, course.outage(), |outage| outage.failed);
        self.bucket_s = course.bucket as f64 / 1e9;
        let last = course.faults.iter().map(|fault| fault.0).chain(course.recoveries.iter().map(|one| one.0)).max();
        self.waited_s = course.load_ends.saturating_sub(last.unwrap_or(0)) as f64 / 1e9;
        let (is_calm, few) = (course.faults.is_empty(), if sample > 1 { SAMPLED_FEW } else { READS_FEW });
        let share = |(stale, reads): &(u64, u64)| *stale as f64 / *reads as f64;
        for one in course.windows().filter(|one| is_calm || !["all", "before"].contains(&one.window.as_str())) {
            if one.operations >= READS_FEW || one.window == "during" {
                self.p99 = [self.p99[0].max(one.read_p99), self.p99[1].max(one.write_p99)];
            }
            let phase =
                [if is_calm { "all" } else { "during" }, "recovery"].iter().position(|name| *name == one.window);
            if let Some(stale) = phase.filter(|_| one.reads >= few).map(|phase| &mut self.stale[phase]) {
                *stale =
                    stale.iter().copied().chain([(one.stale, one.reads)]).max_by(|a, b| share(a).total_cmp(&share(b)));
            }
        }
    }

    fn most(&self, metric: Metric) -> Option<f64> {
        self.rows.iter().filter_map(|row| row.number(&metric)).reduce(f64::max)
    }

    fn sample(&self) -> u64 {
        self.rows.first().map_or(1, Row::sample)
    }

    fn failed(&self) -> String {
        let Outage { failed, share, buckets } = self.outage;
        match (failed, self.sample()) {
            (0, 1) => "0".into(),
            (0, _) => "none seen".into(),
            (1..FAILURES_FEW, 1) => count(failed),
            (1..FAILURES_FEW, sample) => format!("≈{}", rough((failed * sample) as f64)),
            _ => format!("{} for {}", percent(share), time(buckets as f64 * self.bucket_s)),
        }
    }

    fn stale(&self, phase: usize) -> String {
        match self.stale[phase] {
            None => "–".into(),
            // The rule of three.
            Some((0, reads)) if self.sample() > 1 => format!("<{}", percent(significant(3.0 / reads as f64, 1))),
            Some((stale, reads)) => percent(stale as f64 / reads as f64),
        }
    }

    /// How long the data moved and the cluster recovered, and what was left.
    fn recovered(&self, spec: &Spec) -> String {
        let (seconds, is_sampled) = (|metric| self.most(metric).map(|ms| ms / 1e3), self.sample() > 1);
        let never = format!("not within {}", time(self.waited_s));
        let has_few_hints = self.most(Metric::Hints(HintCount::Created)) < Some((SAMPLED_FEW * self.sample()) as f64);
        let recovered = seconds(Metric::RecoveredAfter);
        let moved = |took| format!("{} in {}", bytes(self.most(Metric::MovementBytes).unwrap_or(0.0)), time(took));
        let mut parts = vec![match (seconds(Metric::MovementTime), recovered) {
            (Some(f64::INFINITY), _) if spec.after_recovery.is_none() => return "still moving".into(),
            (Some(f64::INFINITY), _) | (None, Some(f64::INFINITY)) => never,
            (Some(took), None | Some(..60.0)) => moved(took),
            (Some(took), Some(_)) if is_sampled && has_few_hints => format!("{}, then hints", moved(took)),
            (Some(took), Some(f64::INFINITY)) => format!("{}, hints {never}", moved(took)),
            (Some(took), Some(more)) => format!("{}, hints {} more", moved(took), time(more)),
            (None, Some(..1.0)) => "<1 s".into(),
            (None, Some(took)) if is_sampled && has_few_hints => format!("≈{}", time(took)),
            (None, Some(took)) => time(took),
            (None, None) => String::new(),
        }];
        let amount = |number: f64, noun| match is_sampled {
            true => format!("≈{} {noun}s", rough(number)),
            false => counted(number, noun),
        };
        let some = |metric| self.most(metric).filter(|number| *number > 0.0);
        parts.extend(some(Metric::DivergentKeysEnd).map(|keys| format!("{} left", amount(keys, "key"))));
        parts.retain(|part| !part.is_empty());
        parts.join(", ")
    }
}

/// All settings, or of a choice those of its answer.
pub(super) fn of_sweep(
    out: &mut String,
    loaded: &Loaded,
    results: &Results,
    extent: Extent,
    width: usize,
) -> io::Result<()> {
    let advice = &results.advice;
    let is_choice = advice.sampling == Sampling::Choice && extent == Extent::Answer;
    let is_chosen = |cases: &Vec<usize>| advice.answer.iter().any(|answer| answer.best.contains(&cases[0]));
    let all = candidates(&advice.contenders).into_iter().filter(|cases| !is_choice || is_chosen(cases)).flatten();
    let mut shown: Vec<&Setting> = all.map(|setting| &loaded.settings[setting]).collect();
    let more = shown.split_off(shown.len().min(extent.of(ROWS_MAX))).len();
    if !shown.is_empty() {
        cases(out, loaded, results, &shown, width)?;
    }
    if more > 0 {
        let _ = writeln!(out, "  {DIM}--details prints {}{RESET}", counted(more, "more setting"));
    }
    Ok(())
}

/// The table of these settings, and what it takes to read it.
fn cases(out: &mut String, loaded: &Loaded, results: &Results, shown: &[&Setting], width: usize) -> io::Result<()> {
    let worst: Vec<Worst> = shown.iter().map(|setting| Worst::of(results, setting)).collect::<io::Result<_>>()?;
    let case = |setting: &Setting| results.advice.contenders[setting.number as usize].case.as_ref();
    let has_choices =
        shown.iter().any(|setting| case(setting).map(|case| &case.choice) != case(shown[0]).map(|case| &case.choice));
    let name = |setting: &Setting| match case(setting) {
        Some(case) if has_choices => format!("{} {}", case.name, case.label),
        case => case.map_or(String::new(), |case| case.label.clone()),
    };
    let mut rows = vec![
        ["", "", "failed", "stale", "stale in", "P99 ms", "", "recovered after"].map(String::from),
        ["", "", "", "during", "recovery", "read", "write", ""].map(String::from),
    ];
    for (setting, worst) in shown.iter().zip(&worst) {
        let [read, write] = worst.p99.map(|p99| p99.map_or("–".into(), |ns| rough(ns as f64 / 1e6)));
        let (name, spec) = (crate::scenario::text::printable(&name(setting)).to_string(), &setting.spec);
        rows.push([
            name,
            target(spec),
            worst.failed(),
            worst.stale(0),
            worst.stale(1),
            read,
            write,
            worst.recovered(spec),
        ]);
    }
    lines(out, &rows, width);
    out.push('\n');
    let lost = shown.iter().zip(&worst).filter_map(|(setting, worst)| {
        let lost = worst.most(Metric::LostWrites).filter(|lost| *lost > 0.0)?;
        let lost = if worst.sample() > 1 { format!("≈{}", rough(lost)) } else { count(lost as u64) };
        Some(format!("{lost} in {}", name(setting)))
    });
    let lost: Vec<String> = lost.collect();
    if !lost.is_empty() {
        paragraph(out, "  ", 4, &format!("Acknowledged writes lost: {}", lost.join("; ")), width, RED);
    }
    for (setting, worst) in shown.iter().zip(&worst) {
        assumed::repair(&setting.spec, worst.most(Metric::HintsPastWindow))
            .inspect(|text| paragraph(out, "  ", 4, &format!("{}: {text}", name(setting)), width, ""));
    }
    let samples: Vec<(&Spec, u64)> =
        shown.iter().zip(&worst).map(|(setting, worst)| (&setting.spec, worst.sample())).collect();
    let calm = shown.iter().zip(&worst).find(|(setting, _)| setting.spec.script.is_empty());
    let busiest = calm.and_then(|(_, worst)| {
        [Metric::CpuUtilization, Metric::StorageUtilization]
            .into_iter()
            .filter_map(|metric| worst.most(metric))
            .reduce(f64::max)
    });
    let seeds = worst.iter().map(|worst| worst.rows.len()).max().unwrap_or(0);
    let seeds = if seeds > 1 { format!(" and the worst of {seeds} seeds") } else { " in one run".into() };
    let legend = format!(
        "Each cell is the worst region{seeds}. P99 is of answered operations, in the worst phase. Keys that are left wait for a repair."
    );
    for text in [legend + &assumed::sampled(loaded, &samples), assumed::assumed(&shown[0].spec, &samples, busiest)] {
        paragraph(out, "  ", 2, &text, width, DIM);
    }
    Ok(())
}

/// Numbers stand on the right. The last column wraps.
fn lines(out: &mut String, rows: &[[String; 8]], width: usize) {
    let widths: [usize; 7] = std::array::from_fn(|at| rows.iter().map(|row| columns(&row[at])).max().unwrap_or(0));
    for row in rows {
        let mut line = String::new();
        for (at, (cell, room)) in row.iter().zip(widths).enumerate() {
            let gap = if at == 1 || at == 6 { " " } else { "  " };
            let _ = if at < 2 { write!(line, "{gap}{cell:<room$}") } else { write!(line, "{gap}{cell:>room$}") };
        }
        let indent = columns(&line) + 2;
        match &row[7] {
            last if last.is_empty() => _ = writeln!(out, "{}", line.trim_end()),
            last if indent + 15 > width => _ = writeln!(out, "{line}\n      {last}"),
            last => paragraph(out, &format!("{line}  "), indent, last, width, ""),
        }
    }
}

/// Whom the first step of a script hits, and for how long.
fn target(spec: &Spec) -> String {
    let whom = |Selector(parts): &Selector| match &parts[..] {
        [Select::Rack(name) | Select::Region(name)] => name.to_string(),
        [part] => part.to_string(),
        _ => counted(parts.len(), "node"),
    };
    let Some(step) = spec.script.iter().find(|step| step.action.disturbs()) else { return String::new() };
    let whom = match &step.action {
        Action::Crash(crash) => Some(whom(&crash.nodes)),
        Action::Pause(pause) => Some(whom(&pause.nodes)),
        Action::Slow(slow) => Some(whom(&slow.nodes)),
        Action::Cut(cut) => cut.between.iter().flatten().next().map(whom),
        _ => None,
    };
    let each = if step.in_turn.is_some() { " each" } else { "" };
    whom.into_iter().chain(step.for_.map(|length| time(length.as_secs()) + each)).collect::<Vec<_>>().join(" ")
}

/// With two significant digits.
fn rough(value: f64) -> String {
    let (value, scale) = match significant(value, 2) {
        value @ 1e9.. => (value / 1e9, " billion"),
        value @ 1e6.. => (value / 1e6, " million"),
        value => (value, ""),
    };
    match significant(value, 2) {
        value @ 10.0.. => format!("{}{scale}", count(value as u64)),
        value @ 1.0.. => format!("{value:.1}{scale}"),
        value => format!("{value}"),
    }
}

fn percent(share: f64) -> String {
    match share {
        0.0 => "0".into(),
        0.995.. if share < 1.0 => ">99%".into(),
        _ => format!("{}%", rough(100.0 * share)),
    }
}

fn time(seconds: f64) -> String {
    let (value, unit) = match seconds {
        ..=120.0 => return format!("{} s", if seconds < 1.0 { significant(seconds, 2) } else { seconds.round() }),
        ..5_400.0 => (seconds / 60.0, "min"),
        ..172_800.0 => (seconds / 3_600.0, "h"),
        _ => (seconds / 86_400.0, "d"),
    };
    format!("{} {unit}", significant(value, 2))
}

fn bytes(bytes: f64) -> String {
    let units = [(1e12, "TB"), (1e9, "GB"), (1e6, "MB"), (1e3, "kB")];
    let (size, unit) = units.into_iter().find(|(size, _)| bytes >= *size).unwrap_or((1.0, "B"));
    format!("{} {unit}", significant(bytes / size, 2))
}
