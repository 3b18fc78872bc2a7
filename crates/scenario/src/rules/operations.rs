//! Validates clients and their operations (quorums, weights, keys and total count), and the parameters of chaos.

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::protocol::{Fanout, ReadOrder};

use super::RuleChecker;
use super::cluster::{check_finite_weights, check_quorum};
use crate::analysis::quorums::{QuorumOverride, ReplicationFactors};
use crate::spec::*;

/// The maximum number of operations in a run, 2^32. A session could not assign numbers to more.
pub(crate) const MAX_OPERATIONS: f64 = 4_294_967_296.0;

pub(super) fn check(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    for group in &spec.clients {
        check_client_group(rules, group);
        check_workload(rules, group);
        warn_shared_coordinator(rules, group);
    }
    for index in 0..spec.script.len() {
        check_step_quorum(rules, index);
        check_load_step(rules, index);
    }
    if let Some(chaos) = &spec.chaos {
        self::check_chaos(rules, chaos);
    }
    check_operation_count(rules);
}

fn check_client_group(rules: &mut RuleChecker<'_>, group: &ClientGroup) {
    let path = format!("clients.{}", group.name);
    rules.require_positive(format!("{path}.count"), group.count);
    rules.require_positive(format!("{path}.operations"), group.operations.0.unwrap_or(u64::MAX));
    check_quorum_override(rules, &path, QuorumOverride::from_group(group));
    let Mix { get, update, remove, put, delete, write_then_read } = group.mix;
    check_finite_weights(
        rules,
        &format!("{path}.mix"),
        [get, update, remove, put, delete, write_then_read].into_iter(),
    );
    if !matches!(group.arrival, Arrival::Trace(_)) && get + update + remove + put + delete + write_then_read <= 0.0 {
        rules.fail(format!("{path}.mix"), "at least one weight must be greater than 0");
    }
    let weights = [get, update, remove, put, delete, write_then_read];
    if let [only] = weights.into_iter().filter(|weight| *weight > 0.0).collect::<Vec<_>>()[..]
        && only < 1.0
    {
        let text = format!(
            "weights are relative, so the only non-zero weight ({only}) accounts for 100% of operations; add \
                 weights for the other operations"
        );
        rules.notice(NoticeKind::FieldEffect, &format!("{path}.mix"), &text);
    }
    if group.keys.count() == Some(0) {
        rules.fail(format!("{path}.keys"), "the number of keys must be at least 1, got 0");
    }
    if let KeyChoice::Hot(HotKeys { count, hot, .. }) = group.keys
        && !(1..=count).contains(&hot)
    {
        rules.fail(
            format!("{path}.keys.hot.hot"),
            format!("must be between 1 and the number of keys ({count}), got {hot}"),
        );
    }
    if let Arrival::Open(open) = &group.arrival {
        if open.rate.events <= 0.0 {
            rules.fail(format!("{path}.arrival.open.rate"), "must be greater than 0");
        }
        for (index, phase) in open.phases.iter().enumerate() {
            let path = format!("{path}.arrival.open.phases.{index}");
            rules.require_nonzero(format!("{path}.for"), phase.for_);
            rules.require_nonzero(format!("{path}.every"), phase.every.unwrap_or(Span::MAX));
        }
    }
    if let Some(stop) = group.stop
        && stop <= group.start
    {
        rules.fail(format!("{path}.stop"), format!("must be after `start` ({}), got {stop}", group.start));
    }
}

/// The maximum number of keys in a multi-get.
const MAX_FAN_OUT: u32 = 10_000;

/// Checks the fields that modify a group's `mix`, `keys` and `arrival`.
fn check_workload(rules: &mut RuleChecker<'_>, group: &ClientGroup) {
    let path = |field: &str| format!("clients.{}.{field}", group.name);
    if let Some(keys) = group.fan_out.filter(|keys| !(1..=MAX_FAN_OUT).contains(keys)) {
        rules.fail(path("fan_out"), format!("must be between 1 and {MAX_FAN_OUT}, got {keys}"));
    }
    if group.fan_out.is_some() && group.mix.get == 0.0 {
        rules.warn_unused_field(&path("fan_out"), "has no effect without `get` in the mix");
    }
    if group.scrambled && !matches!(group.keys, KeyChoice::Zipf(_)) {
        rules.warn_unused_field(&path("scrambled"), "has no effect unless `keys` is `zipf`");
    }
    if group.trace_rate.is_some_and(|rate| rate.events <= 0.0) {
        rules.fail(path("trace_rate"), "must be greater than 0, got 0".to_string());
    }
    for (field, is_set) in [
        ("spread_trace", group.spread_trace.is_some()),
        ("trace_rate", group.trace_rate.is_some()),
        ("trace_overlaps", group.trace_overlaps.is_some()),
    ] {
        if is_set && !matches!(group.arrival, Arrival::Trace(_)) {
            rules.warn_unused_field(&path(field), "has no effect unless `arrival` is a trace");
        }
    }
}

/// Warns if the sessions of a `client_driven` group share one coordinator that ranks replicas adaptively. It sees the
/// reads of all sessions, so it chooses replicas far better than independent clients could.
fn warn_shared_coordinator(rules: &mut RuleChecker<'_>, group: &ClientGroup) {
    let reads = &rules.spec.cluster.reads;
    let is_adaptive = !matches!(reads.order, ReadOrder::List | ReadOrder::Nearest | ReadOrder::Random);
    if is_adaptive && reads.ask != Fanout::All && group.count > 1 && matches!(group.routing, Routing::ClientDriven(_)) {
        let text = format!(
            "the {} sessions share the statistics that `cluster.reads.order` uses to rank replicas, so they choose \
             better than independent clients would; to model those, put each session in its own group",
            group.count
        );
        rules.notice(NoticeKind::Approximation, &format!("clients.{}.routing", group.name), text);
    }
}

/// Checks the quorum of a group or an operation. Values that it does not set are the cluster's.
fn check_quorum_override(rules: &mut RuleChecker<'_>, path: &str, overrides: QuorumOverride) {
    if overrides.n.is_none() && overrides.r == (None, None) && overrides.w == (None, None) {
        return;
    }
    let list_len = preference_list_len(rules, path, overrides.n);
    let base = &rules.spec.cluster.replication;
    let responses = ReplicationFactors::new(rules.spec, rules.name_table).required_responses(overrides);
    // Consistency levels are validated separately.
    let [r, w] = [(overrides.r, responses[0]), (overrides.w, responses[1])]
        .map(|((count, _), responses)| count.unwrap_or(responses.count.clamp(1, list_len.max(1))));
    let errors_before = rules.cx.problems().len();
    check_quorum(rules, path, list_len, r, w);
    let overlaps = |n: u32, r: u32, w: u32| u64::from(r) + u64::from(w) > u64::from(n);
    let are_counts = responses.iter().all(|responses| responses.level.is_none());
    if rules.cx.problems().len() == errors_before
        && are_counts
        && !overlaps(list_len, r, w)
        && overlaps(base.n, base.r, base.w)
    {
        rules.warn_partial_quorum(
            path,
            format!("partial quorum (R + W = {r} + {w} ≤ N = {list_len}): reads may be stale"),
        );
    }
}

/// Returns the length of the preference list for operations with this `n`. Reports an error if there are too few nodes.
fn preference_list_len(rules: &mut RuleChecker<'_>, path: &str, n: Option<u32>) -> u32 {
    let cluster_n = rules.spec.cluster.replication.n;
    let holders = rules.name_table.holders();
    let list_len = n.unwrap_or(cluster_n);
    if list_len > cluster_n && list_len as usize > holders {
        rules.fail(
            format!("{path}.n"),
            format!("replication factor {list_len} exceeds the cluster's {}", pluralize(holders, "member")),
        );
    }
    list_len
}

fn check_step_quorum(rules: &mut RuleChecker<'_>, index: usize) {
    let step = &rules.spec.script[index];
    let action = &step.action;
    let path = format!("{}.{}", rules.step_paths[index], action.name());
    let Some(Operation { n, r, w, .. }) = action.operation() else { return };
    let list_len = preference_list_len(rules, &path, *n);
    rules.require_positive(format!("{path}.n"), n.unwrap_or(1));
    for (field, value) in [("r", r), ("w", w)] {
        let Some(value) = *value else { continue };
        rules.require_positive(format!("{path}.{field}"), value);
        if value > list_len {
            rules.fail(format!("{path}.{field}"), format!("must be at most n ({list_len}), got {value}"));
        }
    }
}

/// The largest load factor. With a larger one, a run would not finish in practice.
const MAX_LOAD_FACTOR: f64 = 1e3;

fn check_load_step(rules: &mut RuleChecker<'_>, index: usize) {
    let spec = rules.spec;
    let Action::Load(LoadChange { factor, hot }) = spec.script[index].action else { return };
    let path = format!("{}.load", rules.step_paths[index]);
    let is_open = |group: &&ClientGroup| matches!(group.arrival, Arrival::Open(_));
    if !(0.0..=MAX_LOAD_FACTOR).contains(&factor) {
        rules.fail(format!("{path}.factor"), format!("must be between 0 and {MAX_LOAD_FACTOR}, got {factor}"));
    } else if factor == 1.0 && hot.0 == 0.0 {
        rules.fail(path, "this step does not change the load; set `factor` or `hot`");
    } else if factor != 1.0 && !spec.clients.iter().any(|group| is_open(&group)) {
        rules.fail(
            format!("{path}.factor"),
            "applies only to open-loop clients; to add load, define another client group with a later `start`",
        );
    } else if let Some(group) = spec.clients.iter().find(|group| factor != 1.0 && !is_open(group)) {
        rules.warn_unused_field(
            &format!("{path}.factor"),
            format!("has no effect on client group {}, which is not open-loop", group.name),
        );
    } else if let Some(group) = spec.clients.iter().find(|group| hot.0 > 0.0 && group.keys == KeyChoice::New) {
        rules.warn_unused_field(
            &format!("{path}.hot"),
            format!("has no effect on client group {}, because each of its writes uses a new key", group.name),
        );
    }
}

fn check_chaos(rules: &mut RuleChecker<'_>, chaos: &Chaos) {
    if let Some(crash) = chaos.crash.as_on() {
        let weights = [crash.disk.kept, crash.disk.tail_lost, crash.disk.lost];
        check_finite_weights(rules, "chaos.crash.disk", weights.into_iter());
        if weights.iter().all(|weight| *weight <= 0.0) {
            rules.fail("chaos.crash.disk", "at least one weight must be greater than 0");
        }
        if crash.scope.as_slice().is_empty() {
            rules.fail("chaos.crash.scope", r#"must list at least one of "node", "rack", "region" and "cluster""#);
        }
    }
    if let Some(cut) = chaos.cut.as_on() {
        let ShapeWeights { halves, isolate, one_way, bridge, majorities_ring } = cut.shapes;
        check_finite_weights(
            rules,
            "chaos.cut.shapes",
            [halves, isolate, one_way, bridge, majorities_ring].into_iter(),
        );
        if halves + isolate + one_way + bridge + majorities_ring <= 0.0 {
            rules.fail("chaos.cut.shapes", "at least one weight must be greater than 0");
        }
    }
    let from = chaos.from.unwrap_or(rules.spec.warmup);
    if let Some(to) = chaos.to.or(rules.spec.duration).filter(|to| *to <= from) {
        rules.fail(
            if chaos.to.is_some() { "chaos.to" } else { "chaos.from" },
            format!("the end of `chaos` ({to}) must be later than its start ({from})"),
        );
    }
}

/// Checks that the expected number of operations (`duration` × rate, including phases) does not exceed 2^32.
fn check_operation_count(rules: &mut RuleChecker<'_>) {
    let Some(duration) = rules.spec.duration else { return };
    let mut total = 0.0;
    let mut largest: Option<(f64, String)> = None;
    for group in &rules.spec.clients {
        let Arrival::Open(open) = &group.arrival else { continue };
        let stop = group.stop.unwrap_or(duration).min(duration);
        let active_secs = stop.0.saturating_sub(group.start.0) as f64 / 1e9;
        // The factors of overlapping phases multiply. The product of their means is a good enough estimate.
        let factor: f64 = open.phases.iter().map(|phase| mean_factor(phase, stop)).product();
        let mut operations =
            open.rate.per_second() * active_secs * factor / f64::from(rules.spec.sample.unwrap_or(1).max(1));
        if let Some(limit) = group.operations.0 {
            operations = operations.min(limit as f64 * f64::from(group.count));
        }
        operations *= group.operations_per_arrival();
        total += operations;
        if largest.as_ref().is_none_or(|(max, _)| operations > *max) {
            largest = Some((operations, format!("clients.{}.arrival.open.rate", group.name)));
        }
    }
    if let Some((_, path)) = largest
        && total > MAX_OPERATIONS
    {
        rules.fail(
            path,
            format!(
                "a `duration` of {duration} at this rate gives about {total:.3e} operations, but the limit is 2^32"
            ),
        );
    }
}

fn mean_factor(phase: &Phase, stop: Span) -> f64 {
    let rest = stop.0.saturating_sub(phase.from.0) as f64;
    let covered = match phase.every {
        Some(every) => rest * (phase.for_.0 as f64 / every.0.max(1) as f64).min(1.0),
        None => rest.min(phase.for_.0 as f64),
    };
    1.0 + (phase.factor - 1.0) * covered / (stop.0.max(1) as f64)
}
