//! Warns about consistency levels that the imported cluster cannot meet even when it is healthy.

use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::analysis::QuorumRequirements;
use dynamo_sim_scenario::spec::Spec;

use super::Finding;

/// Returns a warning for the read and the write level if a key may have fewer local replicas than the level requires.
/// That can happen under SimpleStrategy, which ignores data centres.
pub(super) fn warnings(spec: &Spec) -> Vec<Finding> {
    if spec.cluster.replication.per_region.is_some() {
        return Vec::new();
    }

    let names = NameTable::of(spec);
    let holders: Vec<_> = names.regions.iter().map(|region| names.data_nodes_in(region) as u32).collect();
    let total_holders: u32 = holders.iter().sum();
    let demands = QuorumRequirements::from_spec(spec, &names);
    let mut warnings = Vec::new();
    for (subject, side) in [("read level", &demands.reads), ("write level", &demands.writes)] {
        'side: for demand in side {
            for quota in demands.quotas(demand).into_iter().flatten() {
                let Some(region) = quota.region else { continue };
                let remote_holders = total_holders - holders[region as usize];
                let fewest_local = demand.n.saturating_sub(remote_holders);
                if fewest_local < quota.count {
                    let text = format!(
                        "requires {} in {}, but the replication strategy ignores data centres, so a key may have \
                         {fewest_local} of its {} replicas there and requests can fail in a healthy cluster",
                        pluralize(quota.count, "replica"),
                        names.regions[region as usize],
                        demand.n,
                    );
                    let source = "use --copies to replicate per data centre, or choose a non-local level".into();
                    warnings.push(Finding { subject: subject.into(), text, source });
                    break 'side;
                }
            }
        }
    }
    warnings
}
