//! Builds a standalone scenario that demonstrates the most likely data loss.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_scenario::build::{Failure, FailureClass, domain_members};
use dynamo_sim_scenario::spec::{Mechanism, OrNever, Position, Spec};

use super::model::{RepairModel, quiet_detector};
use super::repairs::{RepairMilestone, RepairTimes};

/// The time of the first disk failure.
const FIRST_FAILURE: Span = Span::from_secs(1);

/// Builds a scenario in which failures of class `cause` destroy all owners of a range, at equal intervals within one
/// repair. Picks the largest of the ranges that need the fewest failures.
///
/// The scenario has a single key, which is copied almost instantly, unlike a real data volume. A failed node therefore
/// stays down until the loss, even if in reality its replacement would be running and still waiting for the key.
pub(super) fn build_loss_scenario(model: &RepairModel<'_>, cause: &FailureClass, repairs: &RepairTimes) -> Spec {
    let mut spec = Spec { failures: None, ..model.spec.clone() };
    // Background mechanisms do not change the outcome, and hours of them would make a trace slow.
    let cluster = &mut spec.cluster;
    cluster.anti_entropy = Mechanism::Off;
    cluster.detector = quiet_detector();
    cluster.membership.gossip_every = OrNever(None);

    let ranges = &model.ranges;
    let domains = domain_members(&model.name_table, cause.failure_domain);
    let mut node_domains = vec![0; ranges.owned.len()];
    for (index, nodes) in domains.iter().enumerate() {
        for &node in nodes {
            node_domains[node] = index;
        }
    }
    let ranked = ranges.all.iter().enumerate().map(|(index, range)| {
        (distinct_domains(&node_domains, ranges.owners(index)).len(), -range.data_fraction, index)
    });
    let (.., range) = ranked.reduce(|best, next| if next < best { next } else { best }).expect("a ring has a range");
    let owners = ranges.owners(range);
    let mut failures = Vec::new();
    let failed_domains = distinct_domains(&node_domains, owners);

    // Cap the window at half of `Span::MAX`, so that the times of later steps cannot overflow.
    let window = repairs
        .mean_downtime(cause, &domains[failed_domains[0]], RepairMilestone::OwnerSet)
        .min(Span::MAX.0 as f64 / 2.0);
    let unit = if window >= 100e9 { Span::from_secs(1) } else { Span::from_ms(1) };
    let failure_time = |position: usize| {
        FIRST_FAILURE + unit * (window * position as f64 / failed_domains.len() as f64 / unit.0 as f64).round() as u64
    };
    for (position, domain) in failed_domains.iter().enumerate() {
        let nodes = owners.iter().filter(|owner| node_domains[**owner] == *domain);
        failures.extend(nodes.map(|&node| {
            Failure::disk(
                failure_time(position),
                node,
                failure_time(failed_domains.len()) + FIRST_FAILURE - failure_time(position),
            )
        }));
    }
    spec.with_lost_key_script(Position(ranges.all[range].position), &failures)
}

/// Returns the distinct failure domains of `nodes`, in order of first appearance.
fn distinct_domains(node_domains: &[usize], nodes: &[usize]) -> Vec<usize> {
    let mut domains = Vec::new();
    for &node in nodes {
        if !domains.contains(&node_domains[node]) {
            domains.push(node_domains[node]);
        }
    }
    domains
}
