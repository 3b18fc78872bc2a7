//! Warns if the imbalance of a placement policy comes mostly from the number of partitions.
//!
//! A policy that hashes each partition, as it would hash a key, gives a node a binomial number of them. With few
//! partitions, that noise hides the balance that the algorithm has with many keys.

use dynamo_sim_core::cluster::{Notice, NoticeKind, RunConfig};
use dynamo_sim_core::kernel::{normal_quantile, sqrt};
use dynamo_sim_core::measure::humanize::{round_significant, with_commas};
use dynamo_sim_core::measure::{LoadKind, Metric, RunMetrics, Scope};
use dynamo_sim_scenario::rules::MAX_PARTITIONS;

/// The noise in `ring.max_over_mean` that is too small to mention. A perfectly fair hash has no imbalance but noise, so
/// without this limit no number of partitions would be enough.
const NEGLIGIBLE_NOISE: f64 = 0.025;

pub(crate) fn notice(config: &RunConfig, measured: &RunMetrics) -> Option<Notice> {
    let partitions = config.placement.as_ref()?.policy_partitions()? as f64;
    let ring = &config.ring;
    let nodes = ring.initial_members.iter().filter(|node| ring.nodes[node.index()].capacity > 0.0).count() as f64;
    let replicas = f64::from(ring.replicas);
    if nodes <= replicas {
        return None;
    }

    // A node has each partition with probability `replicas / nodes`. The expected maximum of normal values is from Blom
    // 1958.
    let noise_cv = sqrt((nodes / replicas - 1.0) / partitions);
    let noise = noise_cv * normal_quantile((nodes - 0.375) / (nodes + 0.25));
    let value = |metric: Metric| measured.value(&metric, &Scope::default()).number();
    let imbalance = value(Metric::MaxOverMean(LoadKind::Ring))?;
    // A policy that deals the partitions out evenly has no such noise.
    let is_dealt_evenly = value(Metric::LoadCv(LoadKind::Ring))? < noise_cv / 2.0;
    if is_dealt_evenly || noise <= NEGLIGIBLE_NOISE || noise <= (imbalance - 1.0) / 2.0 {
        return None;
    }

    let excess = noise / NEGLIGIBLE_NOISE;
    let needed = ((partitions * excess * excess).ceil() as u64).next_power_of_two();
    let limit = if needed > MAX_PARTITIONS {
        format!(", but the limit is {}", with_commas(MAX_PARTITIONS))
    } else {
        String::new()
    };
    Some(Notice::new(
        NoticeKind::Approximation,
        format!(
            "cluster.ring.equal_partitions.partitions: ring.max_over_mean is {}, but hashing only {} partitions gives {} by \
         chance; measuring the balance of a placement by key needs {} partitions{limit}",
            round_significant(imbalance, 3),
            with_commas(partitions as u64),
            round_significant(1.0 + noise, 3),
            with_commas(needed)
        ),
    ))
}
