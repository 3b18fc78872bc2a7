//! Groups the notices and assumptions of a run or a sweep by how much they affect its conclusions.

use dynamo_sim_campaign::harms::few_seeds_warning;
use dynamo_sim_campaign::runs::{busy_resource, saturated_windows};
use dynamo_sim_campaign::verdicts::Omission;
use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSeverity, NoticeSubject};
use dynamo_sim_results::summary::{SingleRunSummary, SweepSummary};

use super::omissions::describe_omissions_by_effect;
use super::{ONE_WORKER_NOTICE, assumed_delays_notice};

/// The maximum number of assumed delays to list.
const MAX_LISTED_DELAYS: usize = 2;

/// The notices of a run or a sweep, grouped by severity. The fields are in display order.
#[derive(Default)]
pub(super) struct Caveats {
    /// Requested checks that have no verdict, for a reason that leaves the status as it is.
    pub omissions: Vec<String>,
    /// Notices that put expectations in doubt, and the other checks without a verdict.
    pub critical: Vec<String>,
    /// Warnings about the recommendation or a passing verdict.
    pub warnings: Vec<String>,
    /// Notices that weaken the conclusions. Those about behaviour that the simulator does not model come last, since
    /// they are long and common to many scenarios.
    pub limitations: Vec<String>,
    /// Assumptions that the setup line mentions only briefly.
    #[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "a page names all assumed delays"))]
    pub assumptions: Vec<String>,
    pub info: Vec<Notice>,
}

impl Caveats {
    pub(crate) fn from_run(run: &SingleRunSummary) -> Caveats {
        let has_latencies = run.overview.as_ref().is_none_or(|overview| overview.sessions > 0 && overview.sample == 1);
        let assumed =
            if has_latencies { assumption_notices(&run.assumed_delays, run.assumes_one_worker) } else { Vec::new() };

        let mut notices = run.typed_notices();
        if !run.left_out.is_empty() {
            notices.retain(|notice| notice.kind != NoticeKind::Skipped);
        }
        let has_queries = !run.expect.is_empty() || !run.columns.is_empty();
        let (minor, others): (Vec<Notice>, Vec<Notice>) =
            notices.into_iter().partition(|notice| is_implied_by_harm_count(notice, has_queries));
        let mut caveats = Caveats::from_notices(others.into_iter(), false);
        caveats.info.extend(minor);
        Caveats { assumptions: assumed, ..caveats }.with_omissions(&run.left_out)
    }

    pub(crate) fn from_sweep(sweep: &SweepSummary) -> Caveats {
        // The setup line already shows the number of seeds.
        let seed_warnings: Vec<_> =
            sweep.settings.iter().filter_map(|setting| few_seeds_warning(setting.runs)).collect();
        let answer_warnings =
            sweep.answer.iter().flat_map(|answer| answer.warnings.clone()).filter(|text| !seed_warnings.contains(text));
        let warnings: Vec<_> = answer_warnings.collect();
        let is_shown_elsewhere = |notice: &Notice| match notice.kind {
            // Views list skipped settings from the summary's `skipped` field instead.
            NoticeKind::Skipped => true,
            // The table of cases already shows how far each case has recovered.
            NoticeKind::Unrecovered if sweep.has_cases() => true,
            _ => warnings.contains(&notice.text) || seed_warnings.contains(&notice.text),
        };
        let has_queries = !sweep.expect.is_empty() || sweep.columns.iter().any(|column| column.asked);
        let (minor, others): (Vec<Notice>, Vec<Notice>) =
            (sweep.typed_notices().into_iter()).filter(|notice| !is_shown_elsewhere(notice)).partition(|notice| {
                is_irrelevant_to_case_table(sweep, notice) || is_implied_by_harm_count(notice, has_queries)
            });
        let has_other_overload = sweep.settings.iter().any(|setting| {
            let notices = sweep.notice_kinds.notices(&setting.notices);
            notices.iter().any(is_about_busy_disks) && !notices.iter().any(is_about_offered_load)
        });
        let mut caveats = Caveats::from_notices(others.into_iter(), has_other_overload);
        caveats.info.extend(minor);
        let assumed = assumption_notices(&sweep.assumed_delays(), sweep.assumes_one_worker);
        Caveats { warnings, assumptions: assumed, ..caveats }.with_omissions(&sweep.left_out)
    }

    fn with_omissions(mut self, omissions: &[Omission]) -> Caveats {
        let (unexcused, excused) = describe_omissions_by_effect(omissions);
        self.critical.splice(..0, unexcused);
        Caveats { omissions: excused, ..self }
    }

    /// `has_other_overload` means that a setting's disks are busy although its offered load is low, as during a fault.
    fn from_notices(notices: impl Iterator<Item = Notice>, has_other_overload: bool) -> Caveats {
        let (gaps, others): (Vec<Notice>, Vec<Notice>) = notices.partition(|notice| notice.kind == NoticeKind::Gap);
        let mut caveats = Caveats::default();
        // Notices about the offered load and about busy disks describe the same overload, so redundant ones become mere
        // info. If there is exactly one load notice, it is kept. Otherwise, the notice that the disks are saturated is
        // kept as a summary of the others.
        let load_notice_count = others.iter().filter(|notice| is_about_offered_load(notice)).count();
        let summary = others.iter().find(|notice| is_about_busy_disks(notice) && notice.kind == NoticeKind::Saturated);
        let has_summary = summary.is_some();
        let is_summary_mild = summary.is_some_and(|summary| saturated_windows(summary).is_none());
        let is_redundant = |notice: &Notice| match load_notice_count {
            1 if has_other_overload => {
                has_summary && is_about_busy_disks(notice) && notice.kind != NoticeKind::Saturated
            }
            1 => is_about_busy_disks(notice),
            _ if is_summary_mild && saturated_windows(notice).is_some() => false,
            _ => {
                has_summary
                    && (is_about_offered_load(notice)
                        || is_about_busy_disks(notice) && notice.kind != NoticeKind::Saturated)
            }
        };
        for notice in others.into_iter().chain(gaps) {
            match notice.kind.severity() {
                _ if is_redundant(&notice) => caveats.info.push(notice),
                NoticeSeverity::Critical => caveats.critical.push(notice.text),
                NoticeSeverity::Info => caveats.info.push(notice),
                _ => caveats.limitations.push(notice.text),
            }
        }
        caveats
    }

    /// Returns all caveats that affect the conclusions.
    #[cfg(feature = "cli")]
    pub(crate) fn significant(&self) -> impl Iterator<Item = &String> {
        self.critical.iter().chain(self.notes())
    }

    /// Returns the significant caveats that put no expectation in doubt.
    #[cfg(feature = "cli")]
    pub(crate) fn notes(&self) -> impl Iterator<Item = &String> {
        [&self.omissions, &self.warnings, &self.limitations].into_iter().flatten()
    }
}

fn is_about_busy_disks(notice: &Notice) -> bool {
    busy_resource(notice) == Some("disk")
}

fn is_about_offered_load(notice: &Notice) -> bool {
    notice.subject == Some(NoticeSubject::OfferedLoad)
}

/// Returns whether the notice only says that a harm was undercounted, because the checker discarded session state. That
/// is redundant where the count is printed with "at least". Expectations and requested metrics are printed without that
/// qualifier, so the notice is still needed if there are any (`has_queries`).
fn is_implied_by_harm_count(notice: &Notice, has_queries: bool) -> bool {
    notice.kind == NoticeKind::ForgottenSessions && !has_queries
}

fn assumption_notices(delays: &[String], has_one_worker: bool) -> Vec<String> {
    assumed_delays_notice(delays, MAX_LISTED_DELAYS)
        .into_iter()
        .chain(has_one_worker.then(|| ONE_WORKER_NOTICE.into()))
        .collect()
}

/// Returns whether the notice is unimportant because the sweep only produces a table of cases.
///
/// The legend of that table already says that sampled counts are rough, and the table shows no session guarantees.
/// An expectation or a bound could depend on either.
fn is_irrelevant_to_case_table(sweep: &SweepSummary, notice: &Notice) -> bool {
    let is_only_a_table = sweep.has_cases() && sweep.expect.is_empty() && sweep.answer.is_none();
    is_only_a_table
        && (notice.subject == Some(NoticeSubject::SampleSize) || notice.kind == NoticeKind::ForgottenSessions)
}
