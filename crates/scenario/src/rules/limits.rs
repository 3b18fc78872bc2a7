//! Fixed limits on the size of a run, which apply on every machine and are checked before anything is allocated.

use std::collections::BTreeSet;

use dynamo_sim_core::network::REGIONS_MAX;
use dynamo_sim_core::version::VALUE_BYTES_MAX;

use super::RuleChecker;
use crate::distributions::visit::{DistAt, distributions};
use crate::errors::Errors;
use crate::spec::*;
use crate::syntax::json::Node;

/// The maximum number of keys that client groups may declare by count.
pub(crate) const MAX_KEYS: u64 = 1 << 26;
/// The maximum total number of sessions.
pub const MAX_SESSIONS: u32 = 1 << 22;
/// The maximum number of partitions, or of tokens across all nodes.
pub const MAX_PARTITIONS: u64 = 1 << 20;
/// The maximum number of faults that repeated steps may generate.
const MAX_REPEATED_FAULTS: u64 = 1 << 20;

/// The maximum number of client groups.
const MAX_GROUPS: usize = 4_096;

/// Returns whether the lists of regions and client groups are short enough to validate, since some rules take quadratic
/// time. Reports an error if not.
pub(super) fn check_list_lengths(spec: &Spec, tree: &Node, cx: &mut Errors) -> bool {
    let node_regions: BTreeSet<&Name> = match &spec.cluster.nodes {
        Nodes::Count(_) => BTreeSet::new(),
        Nodes::List(nodes) => nodes.iter().filter_map(|node| node.0.region.as_ref()).collect(),
    };
    let lists = [
        ("cluster.regions", spec.cluster.regions.len(), "regions", REGIONS_MAX as usize),
        ("cluster.nodes", node_regions.len(), "regions", REGIONS_MAX as usize),
        ("clients", spec.clients.len(), "groups", MAX_GROUPS),
    ];
    let too_long = lists.into_iter().find(|(_, count, _, limit)| count > limit);
    if let Some((path, count, noun, limit)) = too_long {
        cx.error_in(tree, path, format!("too many {noun}: the limit is {limit}, got {count}"));
    }
    too_long.is_none()
}

pub(super) fn check(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let sessions = spec.clients.iter().map(|group| (format!("clients.{}.count", group.name), group.count));
    check_total(rules, "sessions", MAX_SESSIONS.into(), sessions.collect());
    let keys =
        spec.clients.iter().filter_map(|group| Some((format!("clients.{}.keys", group.name), group.keys.count()?)));
    // With sampling, keys are counted later, when the data files are read.
    if spec.sample.is_none_or(|sample| sample == 1) {
        check_total(rules, "keys", MAX_KEYS, keys.collect());
    }
    let steps = spec.script.iter().zip(&rules.step_paths);
    let times = steps.filter_map(|(step, path)| Some((format!("{path}.repeat.times"), step.repeat.as_ref()?.times)));
    let times = times.collect();
    check_total(rules, "repeated faults", MAX_REPEATED_FAULTS, times);
    check_ring_size(rules);
    for (path, dist) in distributions(spec, &rules.step_paths) {
        if let DistAt::Size(dist) = dist
            && let Some(bytes) = max_size_parameter(dist).filter(|bytes| *bytes > VALUE_BYTES_MAX)
        {
            rules.fail(path, format!("a message must be at most 2 GiB ({VALUE_BYTES_MAX} bytes), got {bytes} bytes"));
        }
    }
}

/// Checks the session limit after traces have added their sessions. Each script step may have its own session.
pub(crate) fn check_sessions(spec: &Spec, tree: &Node, cx: &mut Errors) {
    let group_sessions: u64 = spec.clients.iter().map(|group| u64::from(group.count)).sum();
    let sessions = group_sessions + spec.script.iter().filter(|step| step.client.is_some()).count() as u64;
    if sessions > MAX_SESSIONS.into() {
        cx.error_in(tree, "clients", format!("too many sessions: the limit is {MAX_SESSIONS}, got {sessions}"));
    }
}

/// Reports an error at the largest part if the parts add up to more than `limit`.
fn check_total(rules: &mut RuleChecker<'_>, noun: &str, limit: u64, parts: Vec<(String, u32)>) {
    let total: u64 = parts.iter().map(|(_, count)| u64::from(*count)).sum();
    if let Some((path, _)) = parts.into_iter().max_by_key(|(_, count)| *count)
        && total > limit
    {
        rules.fail(path, format!("too many {noun}: the limit is {limit}, got {total}"));
    }
}

fn check_ring_size(rules: &mut RuleChecker<'_>) {
    let nodes = rules.name_table.nodes.len() as u64;
    let ring = &rules.spec.cluster.ring;
    let form = ring.form();
    let (tokens, partitions) = ring.counts();
    if let Some(tokens) = tokens.map(|tokens| u64::from(tokens) * nodes).filter(|tokens| *tokens > MAX_PARTITIONS) {
        let message = format!("too many tokens: the limit is {MAX_PARTITIONS}, got {tokens} across {nodes} nodes");
        rules.fail(format!("cluster.ring.{form}.per_node"), message);
    }
    if let Some(partitions) = partitions.filter(|partitions| u64::from(*partitions) > MAX_PARTITIONS) {
        let message = format!("too many partitions: the limit is {MAX_PARTITIONS}, got {partitions}");
        rules.fail(format!("cluster.ring.{form}.partitions"), message);
    }
}

/// Returns the largest size among a distribution's parameters. Tail samples may be larger, and are truncated later.
fn max_size_parameter(dist: &DistSpec<Size>) -> Option<u64> {
    let sizes: &[Size] = match dist {
        DistSpec::Constant(size) => &[*size],
        DistSpec::Uniform(uniform) => &[uniform.max],
        DistSpec::Exponential(exponential) => return exponential.mean.map(|mean| mean.0),
        DistSpec::Normal(normal) => &[normal.mean],
        DistSpec::Lognormal(lognormal) => &[lognormal.median],
        DistSpec::Pareto(params) | DistSpec::Weibull(params) => &[params.scale],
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
