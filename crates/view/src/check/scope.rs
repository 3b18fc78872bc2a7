//! Says what the verdict of a check covers: its settings, and the faults that the scenario rules out.

use dynamo_sim_campaign::Status;
use dynamo_sim_core::measure::humanize::{pluralize, with_commas};
use dynamo_sim_scenario::generate::PinnedField;
use dynamo_sim_search::check::SettingVerdict;

use super::{Report, describe_remedy, wrap_with_label};

/// The label of the settings with each verdict, in the order of their rows.
const VERDICT_LABELS: [(Option<Status>, &str); 5] = [
    (Some(Status::Failed), "aborted"),
    (Some(Status::Violated), "failed"),
    (Some(Status::Inconclusive), "undecided"),
    (None, "untested"),
    (Some(Status::Passed), "passed"),
];

impl Report<'_> {
    /// Returns a row of settings for each verdict, with at most `limit` settings in each.
    pub(crate) fn setting_rows(&self, limit: usize) -> Vec<String> {
        let mut lines = Vec::new();
        for (status, label) in VERDICT_LABELS {
            let settings = self.outcome.settings.iter().filter(|verdict| verdict.status == status);
            let mut items: Vec<String> = settings.map(describe_setting).collect();
            if items.len() > limit {
                let more = items.split_off(limit).len();
                items.push(format!("and {more} more (see --details)"));
            }
            if !items.is_empty() {
                lines.extend(wrap_with_label(&format!("  {label:11}"), &items.join("; ")));
            }
        }
        lines
    }

    /// Returns the mean number of faults in a run.
    pub(super) fn faults_per_run(&self) -> f64 {
        let count = self.seeds.survey.as_ref().map_or(0, |survey| survey.faults.count);
        count as f64 / self.seeds.runs.max(1) as f64
    }

    pub(super) fn faults_per_run_text(&self) -> String {
        match self.faults_per_run() {
            mean if mean < 1.0 => "under 1 fault per run".into(),
            mean => format!("{} per run", pluralize(mean.round() as u64, "fault")),
        }
    }

    /// Returns the caveats about faults that the scenario leaves out. A failing check needs none.
    pub(super) fn scope_caveats(&self) -> Vec<String> {
        if self.is_built_in || matches!(self.outcome.verdict, Status::Violated | Status::Failed) {
            return Vec::new();
        }
        let mut caveats = Vec::from_iter(describe_pinned_fields(self.pinned_fields));
        // A driver may notice a network partition only after the run, but it fails over at once if nodes crash.
        if let Some(outage) = self.untried_faults.iter().find(|fault| fault.key == "region")
            && !self.unguaranteed.is_empty()
        {
            caveats.push(format!("The outage of each region is not tested ({}).", describe_remedy(&outage.remedy)));
        }
        caveats
    }
}

fn describe_setting(verdict: &SettingVerdict) -> String {
    match verdict.failing_runs {
        0 => verdict.name.clone(),
        failing => format!("{} in {} of {}", verdict.name, with_commas(failing), pluralize(verdict.runs, "run")),
    }
}

/// Says what a check does not try because the scenario sets `fields`.
pub(crate) fn describe_pinned_fields(fields: &[PinnedField]) -> Option<String> {
    let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
    for field in fields {
        match groups.iter_mut().find(|(untried, _)| *untried == field.untried) {
            Some((_, paths)) => paths.push(&field.path),
            None => groups.push((field.untried, vec![&field.path])),
        }
    }
    let items = Vec::from_iter(groups.iter().map(|(untried, paths)| format!("{untried} ({})", paths.join(", "))));
    let subject = match fields {
        [] => return None,
        [_] => "this field",
        _ => "these fields",
    };
    Some(format!("Remove {subject} from the scenario to also try {}.", items.join(", ")))
}
