//! Which settings are worth having: those that no other beats in everything that counts.
//!
//! Latency is that before the first fault, if there are any: what fails while nodes are down counts as unavailability,
//! and the timeouts of those operations would hide how fast the others are. Smaller is better throughout. A difference
//! counts only if the interval of the median of the differences paired by seed lies on one side of zero, which with fewer
//! than nine seeds is if they all agree in sign. How sure that is depends on the seeds, and is said. Everything else is a
//! tie.

#[doc(hidden)]
pub use self::DominatedSetting as Dominated;
use super::fold::{Aggregate, Numbers};
use super::statistics::{level, middle, paired};
use crate::check::expectation::shown;
use crate::kernel::sort;
use crate::measure::Metric;
use crate::measure::metrics::{MetricOp, Stat, Unit};
use crate::measure::share::percent;
use crate::scenario::Loaded;
use crate::scenario::spec::Axis;

/// What a setting loses by comparison with another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Compared {
    Better,
    Tie,
    Worse,
}

fn compared(a: &[Option<f64>], b: &[Option<f64>]) -> Compared {
    match paired(a, b) {
        Some(difference) if difference.low > 0.0 => Compared::Worse,
        Some(difference) if difference.high < 0.0 => Compared::Better,
        _ => Compared::Tie,
    }
}

/// For each setting by place, the settings that are nowhere worse and somewhere better. Smaller numbers are better.
pub fn dominators(criteria: &[Numbers], settings: usize) -> Vec<Vec<usize>> {
    let dominates = |other: usize, one: usize| {
        let all = || criteria.iter().map(|numbers| compared(&numbers[other], &numbers[one]));
        other != one && all().all(|it| it != Compared::Worse) && all().any(|it| it == Compared::Better)
    };
    (0..settings).map(|one| (0..settings).filter(|other| dominates(*other, one)).collect()).collect()
}

/// The whole of a run.
const ALL: &str = "all";
/// The window before the first fault.
const BEFORE: &str = "before";
/// Column of the share of acknowledged writes that were lost.
const LOST: &str = "lost.fraction";

/// The window that latency is compared in.
fn calm(loaded: &Loaded, folded: &Aggregate) -> &'static str {
    let windows = loaded.settings.iter().flat_map(|setting| folded.windows(setting.number));
    let before: u64 = windows.filter(|(name, _)| *name == BEFORE).map(|(_, window)| window.seeds).sum();
    if before > 0 && before == folded.count() as u64 { BEFORE } else { ALL }
}

/// What settings are compared by.
#[derive(Clone, PartialEq, Debug)]
struct Criterion {
    /// How files call it.
    name: String,
    unit: Unit,
    numbers: Numbers,
}

/// A setting that another one beats.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DominatedSetting {
    /// Its number.
    pub setting: u32,
    /// Numbers of those that beat it.
    pub by: Vec<u32>,
    /// A sentence about it and the first of those, one on the frontier if there is one.
    pub text: String,
}

/// The settings that no other beats.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Frontier {
    /// What they are compared by, as files call it.
    pub of: Vec<String>,
    /// Their numbers.
    pub best: Vec<u32>,
    /// The others.
    pub dominated: Vec<DominatedSetting>,
    /// Which are the best, a sentence for each group of settings that are compared with one another.
    pub statements: Vec<String>,
    /// What to know of the comparison.
    pub notes: Vec<String>,
    /// The window that latency is of.
    pub window: &'static str,
}

/// Compares the settings of a sweep that is over. `None` if there is nothing to compare.
///
/// # Errors
/// A row cannot be read.
pub fn frontier(loaded: &Loaded, folded: &Aggregate) -> Result<Option<Frontier>, String> {
    let groups = groups(loaded);
    if groups.iter().all(|(_, members)| members.len() < 2) {
        return Ok(None);
    }
    let window = calm(loaded, folded);
    let (criteria, mut notes) = criteria(folded, window)?;
    if criteria.is_empty() || criteria[0].numbers.len() < loaded.settings.len() {
        return Ok(None);
    }
    let mut found = Frontier {
        of: criteria.iter().map(|criterion| criterion.name.clone()).collect(),
        best: Vec::new(),
        dominated: Vec::new(),
        statements: Vec::new(),
        notes: Vec::new(),
        window,
    };
    for (name, members) in &groups {
        if members.len() < 2 {
            continue;
        }
        let own: Vec<Criterion> = criteria
            .iter()
            .map(|criterion| Criterion {
                numbers: members.iter().map(|place| criterion.numbers[*place].clone()).collect(),
                ..criterion.clone()
            })
            .collect();
        let numbers: Vec<Numbers> = own.iter().map(|criterion| criterion.numbers.clone()).collect();
        let dominators = dominators(&numbers, members.len());
        let described: Vec<String> = members.iter().map(|place| described(loaded, *place)).collect();
        let is_best = |place: &usize| dominators[*place].is_empty();
        let best: Vec<&str> = (0..members.len()).filter(is_best).map(|place| described[place].as_str()).collect();
        let of = if name.is_empty() { String::new() } else { format!(" ({name})") };
        found.statements.push(match best.as_slice() {
            [] => format!("On the frontier{of}: none, each is beaten by another"),
            all if all.len() == members.len() => format!("On the frontier{of}: all of them, none beats another"),
            some => format!("On the frontier{of}: {}", some.join(", ")),
        });
        for (place, by) in dominators.iter().enumerate() {
            let number = |place: &usize| loaded.settings[members[*place]].number;
            let Some(first) = by.iter().find(|other| is_best(other)).or(by.first()) else {
                found.best.push(number(&place));
                continue;
            };
            let why = reasons(&own, place, *first);
            let text = format!("{} is dominated by {}: {why}", described[place], described[*first]);
            found.dominated.push(DominatedSetting {
                setting: number(&place),
                by: by.iter().map(number).collect(),
                text,
            });
        }
    }
    sort::ascending(&mut found.best);
    sort::by_key(&mut found.dominated, |one| one.setting);
    let count = folded.seeds().len();
    notes.push(match count {
        1 => "compared by one seed: differences may be chance".into(),
        _ => format!(
            "compared over {count} seeds: a difference counts if its interval, paired by seed, is off zero (level {} each)",
            percent(level(count))
        ),
    });
    found.notes = notes;
    Ok(Some(found))
}

/// In which numbers `other` is better than `one`, and how far the rest ties.
fn reasons(criteria: &[Criterion], one: usize, other: usize) -> String {
    let mut better = Vec::new();
    let mut ties = Vec::new();
    for criterion in criteria {
        let (own, others) = (&criterion.numbers[one], &criterion.numbers[other]);
        match compared(others, own) {
            Compared::Better => better.push(format!("{} {}", criterion.name, difference(own, others, criterion.unit))),
            Compared::Tie | Compared::Worse => ties.push(criterion.name.as_str()),
        }
    }
    let ties = if ties.is_empty() { String::new() } else { format!("; no clear difference in {}", ties.join(", ")) };
    format!("{}{ties}", better.join(", "))
}

/// The medians of two settings, the greater first, or how far they differ seed by seed where the medians do not show it.
fn difference(own: &[Option<f64>], others: &[Option<f64>], unit: Unit) -> String {
    let median = |numbers: &[Option<f64>]| {
        let known: Vec<f64> = numbers.iter().copied().flatten().collect();
        middle(&known).map_or(f64::NAN, |middle| brief(middle.median))
    };
    let (own_median, others_median) = (median(own), median(others));
    if own_median > others_median {
        return format!("{} against {}", shown(own_median, unit), shown(others_median, unit));
    }
    let paired = paired(own, others).map_or(f64::NAN, |difference| difference.median);
    format!("greater by {}", shown(brief(paired), unit))
}

/// Three digits that say something.
fn brief(value: f64) -> f64 {
    let scale = match value.abs() {
        size if size >= 100.0 => 1.0,
        size if size >= 10.0 => 10.0,
        size if size >= 1.0 => 100.0,
        size if size >= 0.001 => 10_000.0,
        _ => return value,
    };
    (value * scale).round() / scale
}

/// `n=3 r=1 w=2`.
fn described(loaded: &Loaded, place: usize) -> String {
    let values = loaded.settings[place].values.iter();
    values.map(|value| format!("{}={}", value.axis, value.value.label())).collect::<Vec<_>>().join(" ")
}

/// Whether an axis sets N, R or W.
fn is_of_replication(axis: &Axis) -> bool {
    let is = |path: &str| {
        ["replication", "replication.n", "replication.r", "replication.w"].iter().any(|end| path.ends_with(end))
    };
    let points = axis.points.iter().flatten();
    axis.path.as_deref().is_some_and(is) || points.flat_map(|point| point.set.names()).any(is)
}

/// Settings that are compared with one another, by place: those that agree in all axes other than N, R and W, if there
/// are such axes; else all. Each with what its members have in common.
fn groups(loaded: &Loaded) -> Vec<(String, Vec<usize>)> {
    let is_free: Vec<bool> = loaded.base.sweep.axes.iter().map(is_of_replication).collect();
    let all_free = !is_free.contains(&true);
    let mut groups: Vec<(String, Vec<usize>)> = Vec::new();
    for (place, setting) in loaded.settings.iter().enumerate() {
        let fixed = setting.values.iter().zip(&is_free).filter(|(_, is_free)| !all_free && !**is_free);
        let name: Vec<String> = fixed.map(|(value, _)| format!("{}={}", value.axis, value.value.label())).collect();
        let name = name.join(" ");
        match groups.iter_mut().find(|(known, _)| *known == name) {
            Some((_, members)) => members.push(place),
            None => groups.push((name, vec![place])),
        }
    }
    groups
}

/// What the settings of this sweep can be compared by, and what to know of it.
fn criteria(folded: &Aggregate, window: &str) -> Result<(Vec<Criterion>, Vec<String>), String> {
    const OPS: [MetricOp; 3] = [MetricOp::Get, MetricOp::Put, MetricOp::Update];
    const STATS: [(Stat, &str); 3] = [(Stat::P999, "P99.9"), (Stat::P99, "P99"), (Stat::P50, "the median")];
    let latencies = OPS.iter().flat_map(|op| STATS.map(|(stat, _)| Metric::Latency(*op, stat)));
    let metrics: Vec<Metric> = OPS.map(Metric::Success).into_iter().chain(latencies).collect();
    // All with one look at the rows. What has no metric is the unavailability.
    let mut wanted: Vec<(&str, Option<&Metric>)> = metrics.iter().map(|metric| (window, Some(metric))).collect();
    wanted.extend([(ALL, Some(&Metric::LostFraction)), (ALL, Some(&Metric::StaleFraction)), (ALL, None)]);
    let mut numbers = folded.some_columns(&wanted, |row, (window, metric)| match metric {
        Some(metric) => row.number_about(window, metric),
        None => row.unavailability,
    })?;
    let has_any = |numbers: &Numbers| numbers.iter().flatten().any(Option::is_some);
    let has_all = |numbers: &Numbers| numbers.iter().flatten().flatten().count() == folded.count();
    let mut found = Vec::new();
    let mut notes = Vec::new();
    if window != ALL {
        notes.push(
            "latency is compared before the first fault, staleness in all of the run, failures in the worst fault"
                .into(),
        );
    }
    let writes = if has_any(&numbers[1]) { 1 } else { 2 };
    let ops: Vec<usize> = [0, writes].into_iter().filter(|place| has_any(&numbers[*place])).collect();
    for place in ops {
        let first = OPS.len() + place * STATS.len();
        match (0..STATS.len()).find(|stat| has_all(&numbers[first + stat])) {
            Some(stat) => {
                if stat > 0 {
                    let (name, op) = (STATS[stat].1, OPS[place].word());
                    notes.push(format!("{name} of {op}s stands for their P99.9, as some runs have too few of them"));
                }
                let metric = &metrics[first + stat];
                let numbers = std::mem::take(&mut numbers[first + stat]);
                found.push(Criterion { name: metric.column(), unit: metric.unit(), numbers });
            }
            None => notes.push(format!("too few {}s in some runs to compare their latency", OPS[place].word())),
        }
    }
    // Most sweeps lose nothing, and need not say so of each pair.
    let is_worth_it = |name: &str, numbers: &Numbers| match name {
        LOST => numbers.iter().flatten().flatten().any(|number| *number > 0.0),
        _ => has_any(numbers),
    };
    let names = [LOST.into(), Metric::StaleFraction.column(), "unavailability".into()];
    let others = names.into_iter().zip(numbers.split_off(metrics.len()));
    for (name, numbers) in others.filter(|(name, all)| is_worth_it(name, all)) {
        found.push(Criterion { name, unit: Unit::Fraction, numbers });
    }
    Ok((found, notes))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one_seed(values: &[f64]) -> Numbers {
        values.iter().map(|value| vec![Some(*value)]).collect()
    }

    #[test]
    fn a_setting_that_is_nowhere_better_and_somewhere_worse_is_dominated() {
        // Fast and stale, slow and fresh, in between, and as fast as the first but more stale.
        let latency = one_seed(&[1.0, 9.0, 5.0, 1.0]);
        let stale = one_seed(&[0.5, 0.0, 0.1, 0.6]);
        assert_eq!(dominators(&[latency.clone(), stale.clone()], 4), [vec![], vec![], vec![], vec![0]]);
        // A third number in which the last is best saves it.
        let failed = one_seed(&[0.2, 0.2, 0.2, 0.1]);
        assert_eq!(dominators(&[latency, stale, failed], 4), vec![Vec::<usize>::new(); 4]);
    }

    #[test]
    fn what_does_not_agree_over_the_seeds_is_a_tie() {
        let seeds = |values: &[f64]| values.iter().map(|value| Some(*value)).collect::<Vec<_>>();
        // The second is faster with all three seeds, and more stale with one and less with two.
        let latency = vec![seeds(&[5.0, 6.0, 7.0]), seeds(&[4.0, 5.9, 6.0])];
        let stale = vec![seeds(&[0.1, 0.2, 0.3]), seeds(&[0.2, 0.1, 0.2])];
        assert_eq!(dominators(&[latency.clone(), stale], 2), [vec![1], vec![]]);
        // Faster with two of three seeds is a tie as well: nobody is beaten.
        let other = vec![seeds(&[5.0, 6.0, 7.0]), seeds(&[4.0, 6.1, 6.0])];
        assert_eq!(dominators(&[other], 2), vec![Vec::<usize>::new(); 2]);
        // With ten seeds the least and the greatest of the differences say nothing.
        let zeros = seeds(&[0.0; 10]);
        let mut mostly = seeds(&[-1.0; 10]);
        mostly[3] = Some(5.0);
        assert_eq!(dominators(&[vec![zeros.clone(), mostly.clone()]], 2), [vec![1], vec![]]);
        mostly[4] = Some(5.0);
        assert_eq!(dominators(&[vec![zeros, mostly]], 2), vec![Vec::<usize>::new(); 2]);
    }

    #[test]
    fn a_difference_that_medians_do_not_show_is_told_by_itself() {
        let seeds = |values: [f64; 3]| values.map(Some);
        let text = |own, others| difference(&seeds(own), &seeds(others), Unit::Ms);
        assert_eq!(text([8.0, 9.0, 9.5], [7.0, 7.5, 8.0]), "9ms against 7.5ms");
        assert_eq!(text([1001.2, 1001.3, 1001.4], [1001.0, 1001.1, 1001.1]), "greater by 0.2ms");
    }

    #[test]
    fn equal_settings_do_not_beat_each_other() {
        assert_eq!(dominators(&[one_seed(&[1.0, 1.0])], 2), vec![Vec::<usize>::new(); 2]);
        assert_eq!(dominators(&[vec![vec![Some(1.0)], vec![None]]], 2), vec![Vec::<usize>::new(); 2]);
    }
}
