//! Fixed limits on the size of a run, which apply on every machine and are checked before anything is allocated.

use std::collections::BTreeSet;

use super::Rules;
use crate::network::REGIONS_MAX;
use crate::scenario::errors::Errors;
use crate::scenario::json::Node;
use crate::scenario::spec::*;
use crate::scenario::visit::{DistAt, distributions};
use crate::version::VALUE_BYTES_MAX;

/// The most keys that client groups may declare by count.
pub(in crate::scenario) const KEYS: u64 = 1 << 26;
/// The most sessions of all groups together.
pub(crate) const SESSIONS: u32 = 1 << 22;
/// The most partitions, or tokens of all nodes together.
const PARTITIONS: u64 = 1 << 20;
/// The most faults that repeated steps may generate.
const FAULTS: u64 = 1 << 20;

/// The most client groups.
const GROUPS: usize = 4_096;

/// Whether the lists are short enough for rules that compare each member with all others.
pub(super) fn check_list_lengths(spec: &Spec, tree: &Node, cx: &mut Errors) -> bool {
    let of_nodes: BTreeSet<&Name> = match &spec.cluster.nodes {
        Nodes::Count(_) => BTreeSet::new(),
        Nodes::List(nodes) => nodes.iter().filter_map(|node| node.0.region.as_ref()).collect(),
    };
    let lists = [
        ("cluster.regions", spec.cluster.regions.len(), "regions", REGIONS_MAX as usize),
        ("cluster.nodes", of_nodes.len(), "regions", REGIONS_MAX as usize),
        ("clients", spec.clients.len(), "groups", GROUPS),
    ];
    let long = lists.into_iter().find(|(_, count, _, most)| count > most);
    if let Some((path, count, what, most)) = long {
        cx.error_in(tree, path, format!("{count} {what} (allowed at most {most})"));
    }
    long.is_none()
}

pub(super) fn check(rules: &mut Rules<'_>) {
    let spec = rules.spec;
    let sessions = spec.clients.iter().map(|group| (format!("clients.{}.count", group.name), group.count));
    check_total(rules, "sessions", SESSIONS.into(), sessions.collect());
    let keys =
        spec.clients.iter().filter_map(|group| Some((format!("clients.{}.keys", group.name), group.keys.count()?)));
    // The keys of a sample are counted when its files are read.
    if spec.sample.is_none_or(|sample| sample == 1) {
        check_total(rules, "keys", KEYS, keys.collect());
    }
    let steps = spec.script.iter().zip(&rules.steps);
    let times = steps.filter_map(|(step, path)| Some((format!("{path}.repeat.times"), step.repeat.as_ref()?.times)));
    let times = times.collect();
    check_total(rules, "repeated faults", FAULTS, times);
    ring(rules);
    for (path, dist) in distributions(spec, &rules.steps) {
        if let DistAt::Size(dist) = dist
            && let Some(bytes) = named(dist).filter(|bytes| *bytes > VALUE_BYTES_MAX)
        {
            rules.fail(path, format!("{bytes} bytes (allowed at most 2 GiB, {VALUE_BYTES_MAX}, a message)"));
        }
    }
}

/// Reports too many sessions once traces have added theirs. Each step of a script may have a session of its own.
pub(in crate::scenario) fn check_sessions(spec: &Spec, tree: &Node, cx: &mut Errors) {
    let of_groups: u64 = spec.clients.iter().map(|group| u64::from(group.count)).sum();
    let sessions = of_groups + spec.script.iter().filter(|step| step.client.is_some()).count() as u64;
    if sessions > SESSIONS.into() {
        cx.error_in(tree, "clients", format!("{sessions} sessions (allowed at most {SESSIONS})"));
    }
}

/// If the parts add up to more than `most`, reports an error at the largest part.
fn check_total(rules: &mut Rules<'_>, what: &str, most: u64, parts: Vec<(String, u32)>) {
    let total: u64 = parts.iter().map(|(_, count)| u64::from(*count)).sum();
    if let Some((path, _)) = parts.into_iter().max_by_key(|(_, count)| *count)
        && total > most
    {
        rules.fail(path, format!("{total} {what} (allowed at most {most})"));
    }
}

fn ring(rules: &mut Rules<'_>) {
    let nodes = rules.name_table.nodes.len() as u64;
    let ring = &rules.spec.cluster.ring;
    let form = ring.form();
    let (tokens, partitions) = ring.counts();
    if let Some(tokens) = tokens.map(|tokens| u64::from(tokens) * nodes).filter(|tokens| *tokens > PARTITIONS) {
        let message = format!("{tokens} tokens of {nodes} nodes (allowed at most {PARTITIONS})");
        rules.fail(format!("cluster.ring.{form}.per_node"), message);
    }
    if let Some(partitions) = partitions.filter(|partitions| u64::from(*partitions) > PARTITIONS) {
        let message = format!("{partitions} partitions (allowed at most {PARTITIONS})");
        rules.fail(format!("cluster.ring.{form}.partitions"), message);
    }
}

/// The largest size among the parameters of a distribution. Draws from its tail may be larger, and are truncated later.
fn named(dist: &DistSpec<Size>) -> Option<u64> {
    let sizes: &[Size] = match dist {
        DistSpec::Constant(size) => &[*size],
        DistSpec::Uniform(uniform) => &[uniform.max],
        DistSpec::Exponential(exponential) => return exponential.mean.map(|mean| mean.0),
        DistSpec::Normal(normal) => &[normal.mean],
        DistSpec::Lognormal(lognormal) => &[lognormal.median],
        DistSpec::Pareto(law) | DistSpec::Weibull(law) => &[law.scale],
        DistSpec::Gamma(gamma) => &[gamma.mean],
        DistSpec::Shifted(shifted) => &[shifted.by],
        DistSpec::Quantiles(quantiles) => {
            return quantiles.points.iter().flatten().map(|point| point.value.0).max();
        }
        // The parts of a mixture are checked individually; sizes from files and factors are truncated later.
        DistSpec::Mixture(_)
        | DistSpec::Samples(_)
        | DistSpec::Scaled(_)
        | DistSpec::Published(_)
        | DistSpec::ByLeg(_) => &[],
    };
    sizes.iter().map(|size| size.0).max()
}
