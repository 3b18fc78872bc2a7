//! Compares runs that this build has just simulated, and that are not stored.

use std::collections::BTreeMap;

use dynamo_sim_campaign::aggregate::Record;
use dynamo_sim_campaign::harms::{CheckHarmKind, guarantees};
use dynamo_sim_core::check::Property;
use dynamo_sim_scenario::spec::Spec;

use super::matching::SettingPair;
use super::run::StoredRun;
use super::setting::SettingComparison;
use super::side::StoredSetting;
use super::verdict::assign_verdicts;
use super::{Change, ChangeVerdict, DEFAULT_TOLERANCE};

/// A row that a comparison calls worse.
pub struct Regression {
    pub row: Change,
    /// The harm, if the row counts it for all clients.
    pub harm: Option<CheckHarmKind>,
    /// The property, if its guarantee is lost.
    pub property: Option<Property>,
}

/// Returns what is worse in the new runs than in the old, as `compare` would say of two sweeps of one setting. Each
/// side has its scenario, and its runs in the order of their seeds.
pub fn regressions(sides: [(&Spec, Vec<&Record>); 2]) -> Vec<Regression> {
    let settings = sides.each_ref().map(|(spec, _)| StoredSetting {
        index: 0,
        values: BTreeMap::new(),
        name: String::new(),
        spec: Some((*spec).clone()),
        has_placement: spec.cluster.placement.replicas_policy.is_none(),
        policy_write_spreads: Vec::new(),
        guarantees: guarantees(spec),
        notices: Vec::new(),
    });
    let runs = sides.map(|(_, records)| Vec::from_iter(records.into_iter().map(stored_run)));
    let pair = SettingPair { settings: settings.each_ref(), name: String::new(), swapped_regions: None };
    let mut comparison = SettingComparison::from_runs(None, pair, runs, DEFAULT_TOLERANCE);
    assign_verdicts(comparison.rows.iter_mut().collect(), DEFAULT_TOLERANCE);
    let second_tier = comparison.finish(comparison.second_tier.test_counts);

    let first_tier = comparison.rows.into_iter().map(|measurement| Regression {
        harm: measurement.overall_harm(),
        property: measurement.lost_property,
        row: measurement.row,
    });
    let second_tier = second_tier.into_iter().map(|row| Regression { row, harm: None, property: None });
    first_tier.chain(second_tier).filter(|regression| regression.row.verdict == ChangeVerdict::Worse).collect()
}

fn stored_run(record: &Record) -> StoredRun {
    let digest = format!("{:032x}", record.summary.digest);
    StoredRun::from_record(record.summary.seed, &digest, (record.row.clone(), record.distributions.clone()), false)
}
