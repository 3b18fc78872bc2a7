//! Formats the harms that are counted only per run, such as lost writes, as columns or as sentences that list settings.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_campaign::harms::HarmKindExt;
use dynamo_sim_campaign::harms::{CheckHarmKind, Denominator, Harm};
use dynamo_sim_campaign::statistics::{Cell, Statistic};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_core::measure::humanize::{capitalize, pluralize, precise_percent};
use dynamo_sim_results::outcomes::{ALL_CLIENTS, Window};
use dynamo_sim_results::summary::{SettingSummary, SweepSummary};

use super::SheetColumn;
use super::labels::RowKey;
use crate::cell::{NO_DATA, cell_text};
use crate::harm_text::{AffectedRuns, format_per_run};

/// The maximum number of settings listed in one sentence.
const MAX_LISTED_SETTINGS: usize = 3;
/// If the listed settings take more than this many bytes in total, only the worst one is listed.
const MAX_LIST_LENGTH: usize = 75;

/// The total of one harm over all runs of a setting.
struct HarmTotal<'a> {
    setting: &'a SettingSummary,
    events: u64,
    affected_runs: Option<AffectedRuns>,
    is_lower_bound: bool,
    /// Whether `events` includes divergent keys that a longer run may repair.
    is_in_repair: bool,
}

/// Returns whether the count of a harm is only a lower bound, because the checker discarded session state.
pub(super) fn is_lower_bound(kind: CheckHarmKind, notices: &[Notice]) -> bool {
    kind == CheckHarmKind::OwnWritesMissed && notices.iter().any(|notice| notice.kind == NoticeKind::ForgottenSessions)
}

/// Returns the lost writes, stale reads or failures of a setting, if they were measured.
pub(super) fn headline_harm(sweep: &SweepSummary, setting: usize, kind: CheckHarmKind) -> Option<&Harm> {
    if !kind.is_headline() {
        return None;
    }
    let later = &sweep.harms[sweep.harms.partition_point(|harm| harm.setting < setting)..];
    later.iter().take_while(|harm| harm.setting == setting).find(|harm| harm.kind.to_check_kind() == kind)
}

pub(super) fn has_occurred_in_sweep(sweep: &SweepSummary, kind: CheckHarmKind) -> bool {
    sweep.harms.iter().any(|harm| harm.kind.to_check_kind() == kind && harm.total > 0)
        || sweep.settings.iter().any(|setting| setting.other_harms.get(kind.key()).is_some())
}

impl<'a> HarmTotal<'a> {
    fn new(sweep: &SweepSummary, setting: &'a SettingSummary, kind: CheckHarmKind) -> HarmTotal<'a> {
        let (events, affected_runs) = match headline_harm(sweep, setting.setting, kind) {
            Some(harm) => (harm.total, AffectedRuns::new(harm.runs_with, setting.runs)),
            None => (setting.other_harms.get(kind.key()).copied().unwrap_or(0), AffectedRuns::from_harm(setting, kind)),
        };
        let is_lower_bound = is_lower_bound(kind, &sweep.notice_kinds.notices(&setting.notices));
        match setting.keys_in_repair {
            Some(keys @ 1..) if kind == CheckHarmKind::Divergence => {
                HarmTotal { setting, events: events + keys, affected_runs: None, is_lower_bound, is_in_repair: true }
            }
            _ => HarmTotal { setting, events, affected_runs, is_lower_bound, is_in_repair: false },
        }
    }

    fn mean(&self) -> f64 {
        self.events as f64 / self.setting.runs.max(1) as f64
    }

    fn format_mean(&self) -> String {
        let qualifier = if self.is_lower_bound { "at least " } else { "" };
        let remark = if self.is_in_repair { " (repair in progress)" } else { "" };
        format!("{qualifier}{}{remark}", format_per_run(self.events as f64, self.setting.runs))
    }

    fn format_with_setting(&self) -> String {
        let runs = self.affected_runs.map_or(String::new(), |runs| format!(" ({})", runs.phrase()));
        format!("{} with {}{runs}", self.format_mean(), self.setting.name)
    }
}

/// Returns the harms that are counted only per run, and that occurred. Losses come first.
pub(crate) fn seen(sweep: &SweepSummary) -> Vec<CheckHarmKind> {
    let kinds = [CheckHarmKind::LostWrites].into_iter().chain(CheckHarmKind::non_headline());
    let mut kinds: Vec<_> = kinds.filter(|kind| has_occurred_in_sweep(sweep, *kind)).collect();
    kinds.sort_by_key(|kind| !matches!(kind, CheckHarmKind::LostWrites | CheckHarmKind::ShadowedWrites));
    kinds
}

/// Builds a column for each harm that occurred. Only the rows of whole runs have values.
pub(super) fn columns(sweep: &SweepSummary, keys: &[RowKey<'_>]) -> Vec<SheetColumn> {
    seen(sweep).into_iter().map(|kind| harm_column(sweep, keys, kind)).collect()
}

fn per_run_suffix(sweep: &SweepSummary) -> &'static str {
    if sweep.settings.iter().any(|setting| setting.runs > 1) { " per run" } else { "" }
}

/// Builds the column of a harm, as a fraction of the acknowledged writes or as a count per run.
fn harm_column(sweep: &SweepSummary, keys: &[RowKey<'_>], kind: CheckHarmKind) -> SheetColumn {
    let declaration = kind.declaration();
    let is_fraction = declaration.denominator == Denominator::AcknowledgedWrites;
    let (adjective, noun) = declaration.noun[1].rsplit_once(' ').unwrap_or_default();
    let unit = if is_fraction { "" } else { per_run_suffix(sweep) };
    let mut column = SheetColumn { name: vec![adjective.into(), format!("{noun}{unit}")], ..SheetColumn::default() };
    for metric in [&declaration.metric].into_iter().chain(&declaration.related) {
        column.queries.push(Query { metric: metric.clone(), narrow: QueryFilter::default() });
    }

    for key in keys {
        let RowKey { window: Window::Whole, setting: Some(index), clients: ALL_CLIENTS } = *key else {
            column.push(String::new(), None);
            continue;
        };
        let total = HarmTotal::new(sweep, &sweep.settings[index], kind);
        match headline_harm(sweep, index, CheckHarmKind::LostWrites) {
            None if is_fraction => column.push(NO_DATA.into(), None),
            _ if total.events == 0 && !total.setting.has_checker() => column.push(NO_DATA.into(), None),
            _ if total.events == 0 => {
                let zero = total.setting.annotate_zero(&declaration.metric, Cell::new((0.0, None), Statistic::Pooled));
                column.push(cell_text(&zero, &precise_percent), None);
            }
            Some(writes) if is_fraction => {
                let fraction = total.events as f64 / writes.operations.max(total.events) as f64;
                column.push_harm(precise_percent(fraction), Some(fraction), total.affected_runs);
            }
            _ if total.is_lower_bound || total.is_in_repair => {
                column.push_harm(total.format_mean(), None, total.affected_runs);
            }
            _ => column.push_harm(total.format_mean(), Some(total.mean()), total.affected_runs),
        }
    }
    column
}

/// Formats a sentence such as `Stale reads per run: 12 with R=1; also seen in 4 other settings.`, worst setting first.
/// Returns `None` if no setting had the harm.
pub(super) fn harm_sentence(sweep: &SweepSummary, kind: CheckHarmKind) -> Option<String> {
    if !has_occurred_in_sweep(sweep, kind) {
        return None;
    }
    let mut totals: Vec<_> = sweep.settings.iter().map(|setting| HarmTotal::new(sweep, setting, kind)).collect();
    totals.retain(|total| total.events > 0);
    totals.sort_by(|a, b| b.mean().total_cmp(&a.mean()));

    let phrases: Vec<_> = totals.iter().map(HarmTotal::format_with_setting).collect();
    let length: usize = phrases.iter().take(MAX_LISTED_SETTINGS).map(String::len).sum();
    let listed_count = phrases.len().min(if length > MAX_LIST_LENGTH { 1 } else { MAX_LISTED_SETTINGS });
    let listed = phrases[..listed_count].join(", ");
    let others = match phrases.len() - listed_count {
        0 => String::new(),
        count => format!("; also seen in {}", pluralize(count, "other setting")),
    };
    Some(format!("{}{}: {listed}{others}.", capitalize(kind.declaration().noun[1]), per_run_suffix(sweep)))
}
