//! Collects what a check of a user's scenario reports besides its verdict: harms, tried faults and relevant properties.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use std::collections::BTreeMap;

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::runs::RunResult;
use dynamo_sim_core::check::{Property, PropertyResult};
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::version::Scheme;
use dynamo_sim_scenario::Setting;
use dynamo_sim_scenario::sweep::describe;
use serde::{Deserialize, Serialize};

use super::faults::TriedFaults;
use super::harm_amounts::MeasuredRun;
use super::harms::{CheckHarm, HarmTotals, HarmedRun};
use super::result::{has_quorum_at_end, is_liveness};

/// The harms, faults and relevant properties of one or more runs.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub struct Survey {
    /// The harms by setting number. Harms of different settings are never summed.
    harms: BTreeMap<u32, HarmTotals>,
    pub faults: TriedFaults,
    /// A bit for each property whose mechanism was in use in at least one run.
    relevant: u128,
    /// A bit for each guaranteed property that had a conclusive finding.
    guaranteed: u128,
    /// The first seed that violated each guaranteed property.
    violated: BTreeMap<Property, u64>,
}

const fn bit(property: Property) -> u128 {
    const { assert!(Property::ALL.len() <= 128) };
    1 << property as usize
}

impl Survey {
    /// Surveys a run and then drops its measurements to save memory. Returns `None` if the run kept none. `guaranteed`
    /// is indexed by property.
    pub fn extract(
        setting: &Setting,
        guaranteed: &[bool],
        config: &RunConfig,
        run: &mut RunResult,
        has_added_lost_disk: bool,
    ) -> Option<Survey> {
        let spec = &setting.spec;
        let measured = run.measured.as_ref()?;
        let faults = TriedFaults::from_run(spec, config, &run.end, measured);
        let harms = HarmTotals::from_run(
            describe(&setting.values),
            &MeasuredRun { spec, config, result: run, measured },
            &faults,
            has_added_lost_disk,
        );
        let mut survey = Survey { harms: BTreeMap::from([(setting.number, harms)]), faults, ..Survey::default() };
        let has_quorum = has_quorum_at_end(config, &run.end);
        for (&property, finding) in run.findings.iter().filter(|(property, _)| has_quorum || !is_liveness(**property)) {
            let is_guaranteed = guaranteed[property as usize] && !has_added_lost_disk;
            let is_violated = matches!(finding, PropertyResult::Violated { .. });
            if is_relevant(property, config, run) || is_guaranteed && is_violated {
                survey.relevant |= bit(property);
                if is_guaranteed && !matches!(finding, PropertyResult::NotJudged(_)) {
                    survey.guaranteed |= bit(property);
                    if is_violated {
                        survey.violated.insert(property, run.seed);
                    }
                }
            }
        }
        run.measured = None;
        Some(survey)
    }

    /// Merges in the survey of later runs.
    pub fn merge(&mut self, other: &Survey) {
        for (setting, harms) in &other.harms {
            self.harms.entry(*setting).or_default().merge(harms);
        }
        self.faults.merge(&other.faults);
        self.relevant |= other.relevant;
        self.guaranteed |= other.guaranteed;
        other.violated.iter().for_each(|(property, seed)| _ = self.violated.entry(*property).or_insert(*seed));
    }

    /// Returns whether a property's mechanism was in use in at least one run.
    pub fn is_relevant(&self, property: Property) -> bool {
        self.relevant & bit(property) != 0
    }

    /// Returns the guaranteed properties that were checked, each with the first seed that violated it, if any.
    pub fn guaranteed(&self) -> BTreeMap<Property, Option<u64>> {
        let checked = Property::ALL.iter().filter(|property| self.guaranteed & bit(**property) != 0);
        checked.map(|property| (*property, self.violated.get(property).copied())).collect()
    }

    /// Returns the harms that occurred, by kind and then by setting. `command` gives the command that repeats a seed.
    pub fn harms(&self, command: &dyn Fn(u64) -> String) -> Vec<CheckHarm> {
        let mut harms: Vec<CheckHarm> = self.harms.values().flat_map(|harms| harms.observed(command)).collect();
        harms.sort_by_key(|harm| harm.kind);
        harms
    }

    /// Returns the runs of a setting that had some harm, in seed order.
    pub(super) fn harmed_runs(&self, setting: u32) -> &[HarmedRun] {
        self.harms.get(&setting).map_or(&[], |harms| &harms.harmed_runs)
    }

    /// Returns the harms that no run could have shown, for lack of the necessary operations or replicas.
    pub fn untested_harms(&self) -> Vec<CheckHarmKind> {
        let is_tested = |kind: &CheckHarmKind| self.harms.values().any(|harms| harms.could_show(*kind));
        CheckHarmKind::always_reported().filter(|kind| !is_tested(kind)).collect()
    }

    /// Returns the number of runs that ended with differing replicas while repairs were still possible.
    pub fn unsettled_runs(&self) -> u64 {
        self.harms.values().map(|harms| harms.unsettled_runs).sum()
    }
}

/// Returns whether a run uses the mechanism that a property concerns.
fn is_relevant(property: Property, config: &RunConfig, run: &RunResult) -> bool {
    use Property::*;
    let node = &config.node;
    let has_timestamps = node.versioning.scheme == Scheme::LastWriteWins;
    match property {
        NewestWriteWins => has_timestamps,
        CausalityTracked | SiblingsBounded | DotsUnique | NoResurrectedSiblings | MergesKeepItems => !has_timestamps,
        PruningIsSafe | TruncationDropsOldest => {
            matches!(node.versioning.scheme, Scheme::VectorClock { max_entries: Some(_), .. })
        }
        HintsConserved | HintsFindOwners | HintsReachOwners | HintsAreHandedOver | RecoveryWaitsForHints => {
            node.hints.is_some()
        }
        ReadRepairIsSound | StaleReplicasAreRepaired => node.read_repair.is_some(),
        TreesAgree | SecondExchangeIsQuiet | ExchangesRepair => config.has_anti_entropy(),
        MinimalMovement | OwnershipKept | ReadyNodesAreWhole | RangesMoveWhole | MovesComplete => {
            !run.end.moves.is_empty()
        }
        _ => true,
    }
}
