//! Groups the notices and assumptions of a run or a sweep by how much they affect its answer.

use super::{ONE_WORKER, assumed_delays};
use crate::campaign::advice::answer::Fit;
use crate::campaign::harms::total::{Harm, few_seeds};
use crate::campaign::harms::{CheckHarmKind, HarmKind, uncounted_losses};
use crate::campaign::runs::notices::kind::{HasNotices, Notice, NoticeKind, Weight};
use crate::check::Verdict;
use crate::measure::Metric;
use crate::measure::metrics::{Direction, Unit};
use crate::results::summary::{SettingOfSweep, SummaryOfRun, SummaryOfSweep};

/// The most assumed delays that are named.
const DELAYS_MAX: usize = 2;

/// The notices of results, grouped by severity. The fields are in the order in which they are displayed.
#[derive(Default)]
pub(super) struct Caveats {
    pub voiding: Vec<String>,
    /// The warnings of the answer, or else the warning that there are too few seeds.
    pub warnings: Vec<String>,
    /// Notices that weaken the answer. Gaps in the model come last, since they are long and common to many scenarios.
    pub weakening: Vec<String>,
    #[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "a page names all assumed delays"))]
    pub assumed: Vec<String>,
    pub informing: Vec<Notice>,
}

impl Caveats {
    pub fn of_run(run: &SummaryOfRun) -> Caveats {
        let has_latencies = run.overview.as_ref().is_none_or(|overview| overview.sessions > 0 && overview.sample == 1);
        let assumed =
            if has_latencies { assumption_notices(&run.assumed_delays, run.assumes_one_worker) } else { Vec::new() };
        let total = |kind| run.harm(kind).unwrap_or(0);
        let mut passed = run
            .expect
            .iter()
            .filter(|one| one.held == Verdict::Held && one.value.and_then(|it| it.number()) == Some(0.0));
        let losses = passed
            .find_map(|one| uncounted_losses(&Metric::from_path(one.subject.as_ref()?.metric.as_ref()?)?, &total));
        Caveats { assumed, warnings: Vec::from_iter(losses), ..Caveats::from_notices(run.typed_notices().into_iter()) }
    }

    pub fn of_sweep(sweep: &SummaryOfSweep) -> Caveats {
        let of_answer = sweep.answer.iter().flat_map(|answer| answer.warnings.clone());
        let warnings =
            Vec::from_iter(losses_beside_a_pass(sweep).into_iter().chain(of_answer).chain(too_few_seeds(sweep)));
        let is_said = |notice: &Notice| match notice.kind {
            // Views list skipped settings from the summary's `skipped` field instead.
            NoticeKind::Skipped => true,
            // The table of cases already shows how far each case has recovered.
            NoticeKind::Unrecovered if sweep.has_cases() => true,
            _ => warnings.contains(&notice.text),
        };
        let weighed = Caveats::from_notices(sweep.typed_notices().into_iter().filter(|notice| !is_said(notice)));
        Caveats { warnings, assumed: assumption_notices(&sweep.assumed_delays(), sweep.assumes_one_worker), ..weighed }
    }

    fn from_notices(notices: impl Iterator<Item = Notice>) -> Caveats {
        let (gaps, others): (Vec<Notice>, Vec<Notice>) = notices.partition(|notice| notice.kind == NoticeKind::Gap);
        let mut caveats = Caveats::default();
        for notice in others.into_iter().chain(gaps) {
            match notice.kind.weight() {
                Weight::Voids => caveats.voiding.push(notice.text),
                Weight::Informs => caveats.informing.push(notice),
                _ => caveats.weakening.push(notice.text),
            }
        }
        caveats
    }

    /// All caveats that affect the answer.
    #[cfg(feature = "cli")]
    pub fn affecting_answer(&self) -> impl Iterator<Item = &String> {
        [&self.voiding, &self.warnings, &self.weakening, &self.assumed].into_iter().flatten()
    }
}

fn assumption_notices(delays: &[String], has_one_worker: bool) -> Vec<String> {
    assumed_delays(delays, DELAYS_MAX).into_iter().chain(has_one_worker.then(|| ONE_WORKER.into())).collect()
}

/// Names the losses that a bound on lost writes omits, in the chosen setting or else in one that passed with none.
fn losses_beside_a_pass(sweep: &SummaryOfSweep) -> Option<String> {
    let chosen = sweep.answer.iter().flat_map(|answer| {
        answer.bounds.iter().filter_map(|bound| Some((*answer.best.first()?, bound.metric.as_ref()?)))
    });
    let passed = sweep
        .expect
        .iter()
        .filter(|one| sweep.answer.is_none() && one.held == Verdict::Held && one.value.number() == Some(0.0));
    let passed = passed.filter_map(|one| Some((one.setting, one.subject.as_ref()?.metric.as_ref()?)));
    chosen.chain(passed).find_map(|(setting, metric)| {
        let common = sweep.harms.iter().filter(|harm| harm.setting == setting);
        let all = common
            .map(|harm| (harm.kind.in_catalogue(), harm.total))
            .chain(sweep.settings.get(setting)?.other_damage());
        let all = Vec::from_iter(all);
        uncounted_losses(&Metric::from_path(metric)?, &|kind| all.iter().find(|it| it.0 == kind).map_or(0, |it| it.1))
    })
}

/// Warns that a harm may be absent only by chance. An answer that meets its bounds has its own warning, and the legend
/// of a table of cases names the seeds.
fn too_few_seeds(sweep: &SummaryOfSweep) -> Option<String> {
    let is_met = sweep.answer.iter().any(|answer| answer.with(Fit::Meets).next().is_some());
    // A scenario with `show` has no headline about absent harms, but a table or a grid may still show a zero.
    let is_stated = |harm: &&Harm| {
        !sweep.has_show
            || sweep.columns.iter().all(|one| !one.asked)
            || harm.kind == HarmKind::StaleReads
                && sweep.settings.windows(2).any(|two| two[0].r != two[1].r)
                && sweep.settings.windows(2).any(|two| two[0].w != two[1].w)
    };
    let unseen = sweep.harms.iter().filter(is_stated).filter(|harm| {
        harm.total == 0 && sweep.settings.get(harm.setting).is_some_and(|one| !one.rules_out(harm.kind.in_catalogue()))
    });
    let passed = sweep.expect.iter().filter(|one| one.held == Verdict::Held).filter_map(|one| {
        let (subject, setting) = (one.subject.as_ref()?, sweep.settings.get(one.setting)?);
        let is_guaranteed = || {
            setting.guarantees.iter().any(|own| own.guaranteed && Some(&*own.property) == subject.property.as_deref())
        };
        match &subject.metric {
            Some(metric) => is_chance_zero(metric, one.value.number(), setting),
            None => !subject.must_break && !is_guaranteed(),
        }
        .then_some(setting)
    });
    let asked = sweep.columns.iter().filter(|column| column.asked).flat_map(|column| {
        sweep
            .settings
            .iter()
            .zip(&column.cells)
            .filter(|(setting, cell)| is_chance_zero(&column.of, cell.value, setting))
            .map(|(setting, _)| setting)
    });
    let precise = sweep.settings.iter().filter(|_| sweep.precision.is_some());
    let runs = unseen.map(|harm| harm.runs).chain(passed.chain(asked).chain(precise).map(|setting| setting.runs));
    few_seeds(runs.min().filter(|runs| *runs > 1 && !is_met && !sweep.has_cases())?)
}

/// Whether a value says that a harm never happened although the configuration allows that harm.
fn is_chance_zero(path: &str, value: Option<f64>, setting: &SettingOfSweep) -> bool {
    let Some(metric) = Metric::from_path(path) else { return false };
    let counts = |kind: &CheckHarmKind| {
        kind.declaration().metric == metric || kind.declaration().related.as_ref() == Some(&metric)
    };
    let is_flawless = match (metric.direction(), metric.unit()) {
        (Direction::HigherIsWorse, Unit::Count | Unit::Fraction) => value == Some(0.0),
        (Direction::LowerIsWorse, Unit::Fraction) => value == Some(1.0),
        _ => false,
    };
    is_flawless && !CheckHarmKind::ALL.into_iter().filter(counts).any(|kind| setting.rules_out(kind))
}
