//! Finds the load at which each bound starts to fail, in a sweep over load.

use std::collections::BTreeMap;

use dynamo_sim_core::measure::humanize::truncated_list;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::answer::{Answer, Bound, BoundFit, Fit};
use super::axes::Contender;
use super::load_axis::LoadPoint;

/// The load at which one bound starts to fail, with all other axes fixed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct LoadLimit {
    /// The index of the bound in [`Answer::bounds`].
    pub bound: usize,
    /// The setting with the highest load that meets the bound. Only loads below that of `beyond` count.
    pub within: Option<usize>,
    /// The setting with the lowest load that violates the bound.
    pub beyond: Option<usize>,
    /// The limit as a sentence.
    pub text: String,
}

/// A setting on a load curve, with its verdicts.
struct LoadStep<'a> {
    setting: usize,
    point: &'a LoadPoint,
    fits: &'a [BoundFit],
}

impl Contender {
    /// Returns whether the sweep's only axis is a numeric load axis.
    pub(super) fn has_only_load_axis(&self) -> bool {
        self.load_point.as_ref().is_some_and(|point| point.curve.is_empty())
    }
}

/// Returns the load limit of each bound, lowest first. If there are other axes, returns only the lowest limit for each
/// combination of their values.
pub(super) fn load_limits(answer: &Answer, contenders: &[Contender]) -> Vec<LoadLimit> {
    let mut curves: BTreeMap<&str, Vec<LoadStep<'_>>> = BTreeMap::new();
    for fit in &answer.settings {
        let Some(point) = &contenders[fit.setting].load_point else { continue };
        curves.entry(&point.curve).or_default().push(LoadStep { setting: fit.setting, point, fits: &fit.bounds });
    }
    let mut curves: Vec<Vec<LoadStep<'_>>> = curves.into_values().collect();
    curves.sort_by_key(|steps| steps.iter().map(|step| step.setting).min());
    let has_several_curves = curves.len() > 1;
    let mut limits = Vec::new();
    for mut steps in curves {
        steps.sort_by(|a, b| a.point.load.total_cmp(&b.point.load));
        let mut curve_limits: Vec<LoadLimit> =
            answer.bounds.iter().enumerate().filter_map(|(index, bound)| find_limit(&steps, index, bound)).collect();
        let position = |setting: Option<usize>| steps.iter().position(|step| Some(step.setting) == setting);
        curve_limits.sort_by_key(|limit| (position(limit.beyond).unwrap_or(usize::MAX), position(limit.within)));
        if has_several_curves {
            curve_limits.truncate(1);
            for limit in &mut curve_limits {
                limit.text = format!("{}: {}", steps[0].point.curve, limit.text);
            }
        }
        limits.extend(curve_limits);
    }
    limits
}

/// Finds the load at which the bound with this index starts to fail. Returns `None` if no load has a verdict or a
/// value.
fn find_limit(steps: &[LoadStep<'_>], index: usize, bound: &Bound) -> Option<LoadLimit> {
    // With too few seeds for any verdict, fall back on the point estimates.
    let is_provisional = steps.iter().all(|step| step.fits[index].fit == Fit::Undecided);
    let fit = |step: &LoadStep<'_>| {
        if is_provisional { provisional_fit(&step.fits[index], bound) } else { step.fits[index].fit }
    };
    let beyond = steps.iter().position(|step| fit(step) == Fit::Fails);
    let (below, above) = steps.split_at(beyond.unwrap_or(steps.len()));
    let within = below.iter().rposition(|step| fit(step) == Fit::Meets);
    let labels = |steps: &[LoadStep<'_>], wanted: Fit| {
        truncated_list(steps.iter().filter(|step| fit(step) == wanted).map(|step| step.point.label.as_str()), 4)
    };
    let verdict = match (within, beyond) {
        (None, None) => return None,
        _ if above.iter().any(|step| fit(step) == Fit::Meets) => {
            format!("is met only at {}", labels(steps, Fit::Meets))
        }
        (Some(within), Some(beyond)) => {
            format!("is first violated between {} and {}", steps[within].point.label, steps[beyond].point.label)
        }
        (Some(within), None) if within + 1 == steps.len() => {
            format!("is met up to the highest load, {}", steps[within].point.label)
        }
        (Some(within), None) => format!("is met up to {}", steps[within].point.label),
        (None, Some(0)) => format!("is violated even at the lowest load, {}", steps[0].point.label),
        (None, Some(beyond)) => format!("is violated starting at {}", steps[beyond].point.label),
    };
    let caveat = match labels(&below[within.map_or(0, |within| within + 1)..], Fit::Undecided) {
        _ if is_provisional => " (based on the runs so far)".into(),
        undecided if undecided.is_empty() => undecided,
        undecided => format!("; undecided at {undecided}"),
    };
    let [within, beyond] = [within, beyond].map(|index| Some(steps[index?].setting));
    Some(LoadLimit { bound: index, within, beyond, text: format!("{} {verdict}{caveat}", bound.text) })
}

/// Returns the verdict that the runs so far suggest. One violating run counts, as it does for an expectation.
fn provisional_fit(measured: &BoundFit, bound: &Bound) -> Fit {
    if measured.violated_runs > 0 {
        return Fit::Fails;
    }
    let value = measured.value.or(measured.failed.map(|_| f64::INFINITY));
    match value.zip(bound.limit) {
        Some((value, limit)) if value != limit && (value > limit) == bound.is_upper => Fit::Fails,
        Some(_) => Fit::Meets,
        None => Fit::Undecided,
    }
}

#[cfg(test)]
mod tests {
    use Fit::{Fails, Meets, Undecided};

    use super::*;

    /// Returns the text for an upper bound of 20, given its verdicts at loads of 1/s, 2/s and so on.
    fn limit_text(verdicts: &[(Fit, f64)]) -> Option<String> {
        let fit = |(fit, value): &(Fit, f64)| {
            [BoundFit {
                fit: *fit,
                value: Some(*value),
                low: None,
                high: None,
                violated_runs: 0,
                note: String::new(),
                failed: None,
            }]
        };
        let point = |load: usize| LoadPoint { load: load as f64, label: format!("{load}/s"), curve: String::new() };
        let (fits, points): (Vec<_>, Vec<_>) = verdicts.iter().map(fit).zip((1..).map(point)).unzip();
        let steps = (0..fits.len()).map(|setting| LoadStep { setting, point: &points[setting], fits: &fits[setting] });
        let bound = Bound {
            text: "b".into(),
            expectation: 0,
            metric: None,
            window: None,
            limit: Some(20.0),
            is_upper: true,
            comparison: None,
            scope: None,
        };
        find_limit(&steps.collect::<Vec<_>>(), 0, &bound).map(|limit| limit.text)
    }

    #[test]
    fn limit_text_matches_verdicts() {
        let (met, undecided, violated) = ((Meets, 10.0), (Undecided, 21.0), (Fails, 30.0));
        for (verdicts, text) in [
            (&[met, met, violated, violated][..], "b is first violated between 2/s and 3/s"),
            (&[met, undecided, violated], "b is first violated between 1/s and 3/s; undecided at 2/s"),
            (&[met, met], "b is met up to the highest load, 2/s"),
            (&[met, undecided], "b is met up to 1/s; undecided at 2/s"),
            (&[violated, violated], "b is violated even at the lowest load, 1/s"),
            (&[undecided, violated], "b is violated starting at 2/s; undecided at 1/s"),
            (&[violated, met, violated], "b is met only at 2/s"),
            (&[(Undecided, 19.0), undecided], "b is first violated between 1/s and 2/s (based on the runs so far)"),
        ] {
            assert_eq!(limit_text(verdicts).as_deref(), Some(text));
        }
    }
}
