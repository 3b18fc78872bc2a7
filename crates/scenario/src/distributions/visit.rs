//! Lists every distribution of a scenario with its path, so that checks common to all distributions are written once.

use dynamo_sim_core::kernel::Span;

use crate::spec::{Action, Arrival, Chaos, ChaosLink, DistSpec, LinkFault, Quantity, Spec};
use crate::values::containers::Mechanism;
use crate::values::scalars::Size;

/// A distribution of durations or of sizes.
#[derive(Clone, Copy, Debug)]
pub(crate) enum DistAt<'a> {
    /// A distribution of durations.
    Duration(&'a DistSpec<Span>),
    /// A distribution of sizes.
    Size(&'a DistSpec<Size>),
}

/// Returns each top-level distribution with its path, and whether it is a network delay, which can vary by leg.
/// `step_paths` are the paths of the script's steps.
pub(crate) fn outermost<'a>(spec: &'a Spec, step_paths: &[String]) -> Vec<(String, DistAt<'a>, bool)> {
    let mut found: Vec<(String, DistAt<'_>, bool)> = Vec::new();
    let mut add = |path: String, dist, is_delay| found.push((path, dist, is_delay));
    let network = &spec.network;
    add("network.within_region".into(), DistAt::Duration(&network.within_region), true);
    for (name, delay) in [
        ("within_rack", &network.within_rack),
        ("between_regions", &network.between_regions),
        ("client", &network.client),
    ] {
        if let Some(delay) = delay {
            add(format!("network.{name}"), DistAt::Duration(delay), true);
        }
    }
    for (index, link) in network.links.iter().enumerate() {
        if let Some(delay) = &link.delay {
            add(format!("network.links.{index}.delay"), DistAt::Duration(delay), true);
        }
    }
    let storage = &spec.cluster.storage;
    add("cluster.storage.read".into(), DistAt::Duration(&storage.read), false);
    add("cluster.storage.write".into(), DistAt::Duration(&storage.write), false);
    if let Mechanism::On(cache) = &storage.cache {
        add("cluster.storage.cache.hit".into(), DistAt::Duration(&cache.hit), false);
    }
    for group in &spec.clients {
        let path = format!("clients.{}", group.name);
        if let Arrival::Closed(closed) = &group.arrival {
            add(format!("{path}.arrival.closed.think"), DistAt::Duration(&closed.think), false);
        }
        add(format!("{path}.read_after"), DistAt::Duration(&group.read_after), false);
        add(format!("{path}.value_size"), DistAt::Size(&group.value_size), false);
    }
    for (step, path) in spec.script.iter().zip(step_paths) {
        if let Some(plus) = &step.plus {
            add(format!("{path}.plus"), DistAt::Duration(plus), false);
        }
        if let Action::Link(LinkFault { extra: Some(extra), .. }) = &step.action {
            add(format!("{path}.link.extra"), DistAt::Duration(extra), true);
        }
    }
    for (class, _, durations) in spec.chaos.iter().flat_map(Chaos::classes) {
        for (field, dist) in durations {
            add(format!("chaos.{class}.{field}"), DistAt::Duration(dist), false);
        }
    }
    for entry in spec.failures.iter().flat_map(|failures| failures.entries()) {
        add(entry.downtime_path(), DistAt::Duration(entry.downtime), false);
    }
    if let Some(Chaos { link: Mechanism::On(ChaosLink { extra: Some(extra), .. }), .. }) = &spec.chaos {
        add("chaos.link.extra".into(), DistAt::Duration(extra), true);
    }
    found
}

/// Returns all distributions, including nested ones, with their paths.
pub(crate) fn distributions<'a>(spec: &'a Spec, step_paths: &[String]) -> Vec<(String, DistAt<'a>)> {
    let mut found = Vec::new();
    for (path, dist, _) in outermost(spec, step_paths) {
        match dist {
            DistAt::Duration(dist) => collect_nested(path, dist, &mut found, DistAt::Duration),
            DistAt::Size(dist) => collect_nested(path, dist, &mut found, DistAt::Size),
        }
    }
    found
}

fn collect_nested<'a, T: Quantity>(
    path: String,
    dist: &'a DistSpec<T>,
    found: &mut Vec<(String, DistAt<'a>)>,
    wrap: fn(&'a DistSpec<T>) -> DistAt<'a>,
) {
    let form = dist.form();
    let variant_path = if form.is_empty() { path.clone() } else { format!("{path}.{form}") };
    found.push((variant_path.clone(), wrap(dist)));
    match dist {
        DistSpec::Mixture(parts) => {
            for (index, part) in parts.iter().enumerate() {
                collect_nested(format!("{variant_path}.{index}.of"), &part.of, found, wrap);
            }
        }
        DistSpec::Shifted(shifted) => collect_nested(format!("{variant_path}.of"), &shifted.of, found, wrap),
        DistSpec::Scaled(scaled) => collect_nested(format!("{variant_path}.of"), &scaled.of, found, wrap),
        DistSpec::ByLeg(legs) => {
            for (leg, dist) in legs.iter() {
                collect_nested(format!("{variant_path}.{leg}"), dist, found, DistAt::Duration);
            }
        }
        _ => {}
    }
}
