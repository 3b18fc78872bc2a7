//! The likeliest loss as a scenario of its own.

use super::model::{Model, quiet_detector};
use super::repairs::{Repairs, Until};
use crate::kernel::time::Span;
use crate::scenario::build::failures::{Failure, FailureClass, domains};
use crate::scenario::spec::{Mechanism, OrNever, Position, Spec};

/// When the first disk fails.
const BEGIN: Span = Span::from_secs(1);

/// The scenario in which failures of one class take the owners of a range, at equal intervals within a repair. Of the ranges
/// that need the fewest failures it is the largest.
///
/// One key cannot show how long a real volume takes to copy. So a node stays down until the loss, even if its replacement
/// had begun by then and had not yet received the key.
pub fn story(model: &Model<'_>, cause: &FailureClass, repairs: &Repairs) -> Spec {
    let mut spec = Spec { failures: None, ..model.spec.clone() };
    // Nothing in the background changes the outcome, and hours of it would make a trace slow.
    let cluster = &mut spec.cluster;
    cluster.anti_entropy = Mechanism::Off;
    cluster.detector = quiet_detector();
    cluster.membership.gossip_every = OrNever(None);

    let ranges = &model.ranges;
    let domains = domains(&model.name_table, cause.failure_domain);
    let mut domain_of = vec![0; ranges.owned.len()];
    for (at, nodes) in domains.iter().enumerate() {
        for &node in nodes {
            domain_of[node] = at;
        }
    }
    let ranked = ranges
        .all
        .iter()
        .enumerate()
        .map(|(at, range)| (distinct_domains(&domain_of, ranges.owners(at)).len(), -range.share, at));
    let (.., range) = ranked.reduce(|best, next| if next < best { next } else { best }).expect("a ring has a range");
    let owners = ranges.owners(range);
    let mut failures = Vec::new();
    let hit = distinct_domains(&domain_of, owners);

    // Half of the longest duration leaves room for the steps that follow.
    let window = repairs.down_for(cause, &domains[hit[0]], Until::Set).min(Span::MAX.0 as f64 / 2.0);
    let unit = if window >= 100e9 { Span::from_secs(1) } else { Span::from_ms(1) };
    let at = |turn: usize| BEGIN + unit * (window * turn as f64 / hit.len() as f64 / unit.0 as f64).round() as u64;
    for (turn, domain) in hit.iter().enumerate() {
        let nodes = owners.iter().filter(|owner| domain_of[**owner] == *domain);
        failures.extend(nodes.map(|&node| Failure::of_disk(at(turn), node, at(hit.len()) + BEGIN - at(turn))));
    }
    spec.losing_a_key(Position(ranges.all[range].position), &failures)
}

/// The domains of some nodes, each once, in the order of the nodes.
fn distinct_domains(domain_of: &[usize], nodes: &[usize]) -> Vec<usize> {
    let mut domains = Vec::new();
    for &node in nodes {
        if !domains.contains(&domain_of[node]) {
            domains.push(domain_of[node]);
        }
    }
    domains
}
