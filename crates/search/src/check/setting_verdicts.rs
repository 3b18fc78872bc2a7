//! The verdict of a check on each setting of a sweep.

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::nines::refers_to_nines;
use dynamo_sim_campaign::runs::Status;
use dynamo_sim_campaign::verdicts::{Decision, ExpectationDecision};
use dynamo_sim_core::check::{Expectation, Subject};
use dynamo_sim_scenario::sweep::describe;

use super::Seeds;

/// The verdict on one setting.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SettingVerdict {
    pub name: String,
    /// `None` if no expectation applies to the setting, or if one was not tested there.
    pub status: Option<Status>,
    pub failing_runs: u64,
    pub runs: u64,
}

/// Returns the verdict on each setting, or none if there is only one. `expectations` are those that the user wrote.
pub(super) fn setting_verdicts(
    seeds: &Seeds,
    campaign: &Campaign,
    expectations: &[Expectation],
    decisions: &[ExpectationDecision],
) -> Vec<SettingVerdict> {
    if campaign.loaded.settings.len() < 2 {
        return Vec::new();
    }
    let mut verdicts = Vec::new();
    for setting in &campaign.loaded.settings {
        let number = setting.number;
        let failures = Vec::from_iter(seeds.failures.iter().filter(|failure| failure.setting_number == number));
        let has = |decision| decisions.iter().any(|entry| entry.setting == number && entry.decision == decision);
        let is_checked = expectations.is_empty() || expectations.iter().any(|entry| applies_to(entry, number));

        let status = if failures.iter().any(|failure| failure.has_aborted) {
            Some(Status::Failed)
        } else if !failures.is_empty() || has(Decision::Violated) {
            Some(Status::Violated)
        } else if seeds.inconclusive_settings.contains(&number) || has(Decision::Inconclusive) {
            Some(Status::Inconclusive)
        } else if has(Decision::NotTested) || !is_checked {
            None
        } else {
            Some(Status::Passed)
        };
        verdicts.push(SettingVerdict {
            name: describe(&setting.values),
            status,
            failing_runs: failures.len() as u64,
            runs: seeds.count(),
        });
    }
    verdicts
}

fn applies_to(expectation: &Expectation, setting: u32) -> bool {
    let Ok(position) = expectation.settings.binary_search(&setting) else { return false };
    match &expectation.subject {
        Subject::Property { properties, .. } => !properties[position].is_empty(),
        Subject::Metric { .. } => !refers_to_nines(expectation),
    }
}
