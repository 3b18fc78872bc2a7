//! Validates per-region replication, consistency levels, and the related read and driver settings.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::protocol::{Count, HintHolder, Quorum, Scope, TombstoneTtlStart, WriteCoordinator};
use dynamo_sim_data::suggestion;

use super::{RuleChecker, WRITE_COORDINATOR};
use crate::analysis::effects::quorum_overrides;
use crate::analysis::quorums::{QuorumOverride, QuorumRequirements, ReplicationFactors, max_responses};
use crate::overrides::paths;
use crate::spec::*;
use crate::syntax::json::Origin;

pub(super) fn check(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let replication = &spec.cluster.replication;
    if replication.per_region.is_some() && !check_per_region(rules) {
        return;
    }
    let overrides = QuorumOverride {
        r: (None, replication.read_level),
        w: (None, replication.write_level),
        ..QuorumOverride::default()
    };
    check_levels(rules, "cluster.replication", overrides);
    warn_unused_quorum_override(rules);
    for group in &spec.clients {
        check_levels(rules, &format!("clients.{}", group.name), QuorumOverride::from_group(group));
        check_level_choice(rules, group);
        check_driver(rules, group);
    }
    for (index, step) in spec.script.iter().enumerate() {
        if let Some(operation) = step.action.operation() {
            check_levels(
                rules,
                &format!("{}.{}", rules.step_paths[index], step.action.name()),
                QuorumOverride::from_operation(&operation),
            );
        } else if let Action::Replicate(change) = &step.action {
            check_replicate_step(rules, &format!("{}.replicate.n", rules.step_paths[index]), change);
        }
    }
    if rules.cx.is_empty() {
        check_quorum_requirements(rules);
        check_durable_writes(rules);
    }
    check_reads(rules);
    if let Some(length) = spec.cluster.coordination.busy_queue.0 {
        rules.require_positive("cluster.coordination.busy_queue", length);
    }
    if spec.cluster.deletes == (Deletes::Tombstone { keep: None, from: TombstoneTtlStart::AllHaveIt }) {
        rules.warn_unused_field(
            "cluster.deletes.tombstone.from",
            "has no effect while tombstones are kept forever; set `keep` to limit their lifetime",
        );
    }
}

fn check_region_names(rules: &mut RuleChecker<'_>, path: &str, per_region: &PerRegion) {
    let PerRegion::Named(named) = per_region else { return };
    let name_table = rules.name_table;
    for name in named.names().filter(|name| name_table.regions.iter().all(|region| region != name)) {
        let hint = suggestion(name, name_table.regions.iter().map(String::as_str));
        rules.fail(format!("{path}.{name}"), format!("unknown region {name:?}{hint}"));
    }
}

/// Checks that a new replication factor is in range and has the same form (total or per region) as the old one. Warns
/// if it is too small for the R or W of some operations.
fn check_replicate_step(rules: &mut RuleChecker<'_>, path: &str, change: &Replicate) {
    let spec = rules.spec;
    let name_table = rules.name_table;
    let (n, per_region) = change.replica_counts(&name_table.regions);
    if let Some(copies) = &change.per_region {
        check_region_names(rules, &format!("{path}.per_region"), copies);
    }
    let has_members = |(region, copies): (&String, &u32)| *copies > 0 && name_table.data_nodes_in(region) > 0;
    let nodes = name_table.nodes.iter().filter(|node| node.capacity > 0.0).count();
    if !(1..=u8::MAX.into()).contains(&n) {
        rules.fail(path, format!("the total number of replicas must be between 1 and 255, got {n}"));
    } else if change.per_region.is_none()
        && spec.cluster.replication.per_region.is_some()
        && name_table.regions.len() > 1
    {
        rules.fail(
            path,
            format!(
                "the cluster uses per-region replication factors; write {{\"per_region\": {n}}} for {n} replicas in \
             each region"
            ),
        );
    } else if change.per_region.is_some() && spec.cluster.replication.per_region.is_none() {
        rules.fail(path, "`cluster.replication.n` is not set per region; use a single replica count");
    } else if change.per_region.is_some() && !name_table.regions.iter().zip(&per_region).any(has_members) {
        rules.fail(path, "at least one region with members must have a replica");
    } else if change.per_region.is_none() && n as usize > nodes {
        rules.fail(path, format!("replication factor {n} exceeds the {} that can hold data", pluralize(nodes, "node")));
    } else {
        let requirements = QuorumRequirements::from_spec(spec, name_table);
        let counts = requirements
            .iter()
            .filter(|requirement| requirement.responses.level.is_none())
            .map(|requirement| requirement.responses.count);
        if let Some(count) = counts.max().filter(|count| *count > n) {
            rules.notice(
                NoticeKind::FieldEffect,
                path,
                format!(
                    "operations that require {count} responses will fail after this step; levels such as \"quorum\" \
                     adapt to the new N"
                ),
            );
        }
    }
}

/// Checks the per-region replication factors. Returns whether consistency levels can be computed from them.
fn check_per_region(rules: &mut RuleChecker<'_>) -> bool {
    const PATH: &str = "cluster.replication.n.per_region";
    let replication = &rules.spec.cluster.replication;
    let name_table = rules.name_table;
    let errors_before = rules.cx.problems().len();
    if let Some(copies) = &replication.per_region {
        check_region_names(rules, PATH, copies);
    }
    let mut placed = 0;
    for (region, copies) in name_table.regions.iter().zip(ReplicationFactors::new(rules.spec, name_table).per_region) {
        let holders = name_table.data_nodes_in(region) as u64;
        placed += holders.min(copies.into());
        if holders > 0
            && matches!(&replication.per_region, Some(PerRegion::Named(named)) if named.get(region).is_none())
        {
            rules.notice(
                NoticeKind::FieldEffect,
                PATH,
                format!("region {region:?} is not listed, so it holds no replicas"),
            );
        }
        if holders < copies.into() {
            let nodes = pluralize(holders, "node");
            rules.notice(
                NoticeKind::FieldEffect,
                PATH,
                format!(
                    "region {region:?} has only {nodes}, fewer than its replication factor; consistency levels still \
                     assume {copies} replicas"
                ),
            );
        }
    }
    if replication.n > u8::MAX.into() {
        rules.fail(PATH, format!("the total number of replicas must be at most 255, got {}", replication.n));
    } else if placed == 0 && rules.cx.problems().len() == errors_before {
        rules.fail(PATH, "at least one region with members must have a replica");
    }
    rules.cx.problems().len() == errors_before
}

/// Checks the consistency levels that the cluster, a group or a step sets.
fn check_levels(rules: &mut RuleChecker<'_>, path: &str, overrides: QuorumOverride) {
    let replicas = ReplicationFactors::new(rules.spec, rules.name_table);
    if overrides.n.is_some() && !replicas.per_region.is_empty() {
        rules.fail(format!("{path}.n"), "cannot be used with `cluster.replication.n.per_region`");
    }
    for (field, level) in [("r", overrides.r.1), ("w", overrides.w.1)] {
        let path = format!("{path}.{field}");
        for requirement in level.iter().flat_map(Level::requirements) {
            let available = max_responses(requirement, replicas.replica_counts(overrides.n));
            let is_sole_requirement = level == Some(Level::single(Count::Number(1), Scope::HintsToo));
            let lacks_regional_factors = replicas.per_region.is_empty() && rules.name_table.regions.len() > 1;
            match (requirement.of, requirement.count) {
                (Scope::HintsToo, _) if field == "r" => {
                    rules.fail(&path, "consistency level \"any\" applies only to writes")
                }
                (Scope::HintsToo, _) if !is_sole_requirement => rules.fail(
                    &path,
                    "\"hints_too\" (a hint counts as a replica) must be used alone and with a count of 1; use the \
                     level \"any\"",
                ),
                (Scope::EachRegion, _) if lacks_regional_factors => {
                    rules.fail(
                        &path,
                        "a per-region consistency level requires `cluster.replication.n` to be {\"per_region\": …}",
                    );
                }
                (_, Count::Number(0)) => rules.require_positive(&path, 0u32),
                (_, Count::Number(count)) if u32::from(count) > available => {
                    rules.fail(
                        &path,
                        format!("requires {count} responses, but only {} can respond", pluralize(available, "replica")),
                    );
                }
                _ => {}
            }
        }
    }
}

/// Checks the lists of levels from which a policy chooses.
fn check_level_choice(rules: &mut RuleChecker<'_>, group: &ClientGroup) {
    let Some(choice) = &group.levels else { return };
    let path = format!("clients.{}.levels", group.name);
    let overrides = QuorumOverride::from_group(group);
    let n = group.n.unwrap_or(rules.spec.cluster.replication.n);
    for (field, list, fixed) in [("r", &choice.r, overrides.r), ("w", &choice.w, overrides.w)] {
        if list.is_some() && fixed != (None, None) {
            rules.warn_unused_field(
                &format!("clients.{}.{field}", group.name),
                format!("has no effect when `levels.{field}` is set"),
            );
        }
        for &CandidateLevel(count, level) in list.iter().flatten() {
            let base = QuorumOverride { n: overrides.n, ..QuorumOverride::default() };
            match count {
                Some(count) if count > n => {
                    rules.fail(format!("{path}.{field}"), format!("must be at most n ({n}), got {count}"))
                }
                Some(count) => rules.require_positive(format!("{path}.{field}"), count),
                None if field == "r" => check_levels(rules, &path, QuorumOverride { r: (None, level), ..base }),
                None => check_levels(rules, &path, QuorumOverride { w: (None, level), ..base }),
            }
        }
    }
    if rules.spec.sample.is_some_and(|sample| sample > 1) {
        rules.notice(
            NoticeKind::Approximation,
            &path,
            "with `sample`, this policy sees only some of the requests; multiply any rate that it measures by `sample`",
        );
    }
}

/// Checks the constraints that involve the quorums of all operations together.
fn check_quorum_requirements(rules: &mut RuleChecker<'_>) {
    let cluster = &rules.spec.cluster;
    let requirements = QuorumRequirements::from_spec(rules.spec, rules.name_table);
    let holder = cluster.hints.as_on().map(|hints| hints.holder);
    if holder == Some(HintHolder::Coordinator) && requirements.writes.iter().any(|write| write.quorum == Quorum::Sloppy)
    {
        rules.fail(
            "cluster.hints.holder",
            "coordinators store hints only with a strict quorum; set `quorum` to \"strict\"",
        );
    }
    if requirements.writes.iter().any(|write| write.has_scope(Scope::Local))
        && cluster.coordination.write_coordinator != WriteCoordinator::Contacted
    {
        let message = "must be \"contacted\" when writes use a local consistency level, because a write could otherwise be \
             forwarded to another region";
        rules.fail(WRITE_COORDINATOR, message);
    } else if cluster.coordination.write_coordinator == WriteCoordinator::Contacted
        && paths::get(rules.tree, WRITE_COORDINATOR).is_none()
    {
        let text = format!("{WRITE_COORDINATOR} defaults to \"contacted\" when writes use a local consistency level");
        rules.cx.notice(NoticeKind::DerivedDefault, text);
    }
    if requirements.iter().any(|requirement| requirement.responses.level.is_some())
        && !requirements.intersect(&requirements.reads, &requirements.writes)
    {
        let is_local = requirements.iter().any(|requirement| requirement.has_scope(Scope::Local));
        let reason = if is_local { " (local quorums overlap only within a region)" } else { "" };
        let message = format!(
            "a read and a write may have no replica in common{reason}: reads may be stale, so the properties \
             `regular` and `linearizable` are not asserted"
        );
        rules.warn_partial_quorum("cluster.replication", message);
    }
}

/// Checks `dw`, and adds a notice if it makes writes wait for more than their W.
fn check_durable_writes(rules: &mut RuleChecker<'_>) {
    const PATH: &str = "cluster.replication.dw";
    let spec = rules.spec;
    let replication = &spec.cluster.replication;
    let Some(dw) = replication.dw else { return };
    if !(1..=replication.n).contains(&dw.resolve(replication.n)) {
        let message = format!("must be between 1 and n ({}), got {}", replication.n, dw.resolve(replication.n));
        return rules.fail(PATH, message);
    }

    let groups = spec.clients.iter().filter(|group| group.writes()).flat_map(QuorumOverride::all_from_group);
    let steps = spec.script.iter().filter(|step| !matches!(step.action, Action::Get(_)));
    let operations = steps.filter_map(|step| step.action.operation());
    let replicas = ReplicationFactors::new(spec, rules.name_table);
    let mut raised = BTreeSet::new();
    for overrides in groups.chain(operations.map(|operation| QuorumOverride::from_operation(&operation))) {
        let [_, declared] = replicas.declared_responses(overrides);
        let [_, required] = replicas.required_responses(overrides);
        if declared.level.is_some_and(|level| level.requirements().count() == Level::MAX_REQUIREMENTS) {
            let message = format!("cannot be combined with a `w` that lists {} requirements", Level::MAX_REQUIREMENTS);
            return rules.fail(PATH, message);
        }
        if declared.count < required.count {
            raised.insert((declared.count, required.count));
        }
    }
    if let Some((w, required)) = raised.first() {
        let message = format!(
            "writes with W = {w} still wait for {required} acknowledgements, so that W gains nothing; set `dw` to {w} \
             as well"
        );
        rules.notice(NoticeKind::FieldEffect, PATH, message);
    }
}

fn check_driver(rules: &mut RuleChecker<'_>, group: &ClientGroup) {
    let path = format!("clients.{}", group.name);
    let cluster = &rules.spec.cluster;
    if let FailuresKnown::ByEffects(driver) = &group.failures_known {
        rules.require_nonzero(format!("{path}.failures_known.by_effects.reconnect"), driver.reconnect);
    }
    check_hedge(rules, &format!("{path}.hedge"), group.hedge);
    if group.reads() {
        warn_late_hedge_delay(rules, &format!("{path}.hedge"), group.hedge, group.start, group.stop);
    }
    if let Some(Backoff { base, cap, .. }) = group.retry_rule.backoff {
        rules.require_nonzero(format!("{path}.retries.backoff.base"), base);
        if cap < base {
            rules.fail(format!("{path}.retries.backoff.cap"), format!("must be at least `base` ({base}), got {cap}"));
        }
    }
    if let Some(budget) = group.retry_rule.budget {
        rules.require_positive(format!("{path}.retries.budget.burst"), budget.burst);
    }
    let Routing::ClientDriven(polling) = &group.routing else { return };
    let coordinates_writes = cluster.versioning.keeps_one_version();
    if coordinates_writes && polling.among == Reach::Near {
        rules.notice(
            NoticeKind::FieldEffect,
            &format!("{path}.routing"),
            "`among` has no effect: it selects coordinator nodes, but these clients coordinate their own requests",
        );
    }
    if coordinates_writes && cluster.hints.as_on().is_some_and(|hints| hints.holder == HintHolder::Coordinator) {
        rules.notice(
            NoticeKind::FieldEffect,
            &format!("{path}.routing"),
            "these clients coordinate their own writes and cannot store hints, so their writes create no hints",
        );
    }
    let replicas = ReplicationFactors::new(rules.spec, rules.name_table);
    let mut responses =
        QuorumOverride::all_from_group(group).into_iter().flat_map(|overrides| replicas.required_responses(overrides));
    let is_local = responses.any(|required| required.level.is_some_and(|level| level.has_scope(Scope::Local)));
    if is_local && group.location == Location::Nowhere {
        rules.fail(
            format!("{path}.location"),
            "clients that act as coordinators must be located in a region to use a local consistency level",
        );
    }
}

fn check_reads(rules: &mut RuleChecker<'_>) {
    let reads = rules.spec.cluster.reads;
    if let ReadOrder::Latency { every, reset, tick, .. } = reads.order {
        for (field, span) in [("every", every), ("reset", reset), ("tick", tick)] {
            rules.require_nonzero(format!("cluster.reads.order.latency.{field}"), span);
        }
    }
    check_hedge(rules, "cluster.reads.hedge", reads.hedge);
    warn_fault_before_hedge_warmup(rules);
    if reads.ask != Fanout::All && rules.spec.clients.iter().any(|group| group.reads()) {
        warn_late_hedge_delay(rules, "cluster.reads.hedge", reads.hedge, Span::ZERO, None);
    }
    match reads.ask {
        Fanout::AtLeast(count) => rules.require_positive("cluster.reads.ask", count),
        Fanout::All if reads.hedge != Hedge::Never => {
            rules.warn_unused_field(
                "cluster.reads.hedge",
                "has no effect because reads already go to all replicas; set `ask` to \"needed\"",
            );
        }
        Fanout::All if reads.order != ReadOrder::List && !reads.digests => {
            rules.warn_unused_field(
                "cluster.reads.order",
                "has no effect because reads already go to all replicas; set `ask` to \"needed\"",
            );
        }
        Fanout::All | Fanout::Needed => {}
    }
}

/// Warns about a fault that starts before coordinators first compute their hedge delay from a latency percentile. Until
/// then they hedge only after half the timeout, unlike the coordinators of a cluster that has been running.
fn warn_fault_before_hedge_warmup(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let Hedge::Percentile(HedgePercentile { every, of: HedgeSamples::Reads, at_most: None, warm: false, .. }) =
        spec.cluster.reads.hedge
    else {
        return;
    };
    let hedges = spec.cluster.reads.ask != Fanout::All && spec.clients.iter().any(|group| group.reads());
    let is_early = |step: &Step| step.action.may_last() && step.at.is_some_and(|start| start < every);
    if let Some(index) = spec.script.iter().position(is_early)
        && hedges
    {
        let message = format!(
            "the fault starts before coordinators first compute the `cluster.reads.hedge` delay (at {every}), so \
             reads wait longer than in a warmed-up cluster; start the fault later"
        );
        rules.notice(NoticeKind::FieldEffect, &format!("{}.at", rules.step_paths[index]), message);
    }
}

/// Warns if a sender that reads from `start` to `stop` may have no percentile to hedge at for most of the measured time.
fn warn_late_hedge_delay(rules: &mut RuleChecker<'_>, path: &str, hedge: Hedge, start: Span, stop: Option<Span>) {
    let spec = rules.spec;
    let Hedge::Percentile(HedgePercentile { every, of, at_least, at_most, warm: false, .. }) = hedge else { return };
    let Some(end) = stop.into_iter().chain(spec.duration).min() else { return };
    // A scaled-down run has fixed delays. A minimum delay is a deliberate start for one that follows replies.
    let is_scaled_down = spec.sample.is_some_and(|factor| factor > 1);
    if is_scaled_down || every == Span::ZERO || of == HedgeSamples::Replies && at_least > Span::ZERO {
        return;
    }

    let computed_at = Span((start.0 / every.0 + 1).saturating_mul(every.0));
    let measured_from = start.max(spec.warmup);
    if measured_from < end && computed_at.0 > measured_from.0.midpoint(end.0) {
        let initial = match (of, at_most) {
            (HedgeSamples::Replies, _) => "zero",
            (HedgeSamples::Reads, Some(_)) => "`at_most` or half the timeout",
            (HedgeSamples::Reads, None) => "half the timeout",
        };
        let message = format!(
            "the delay is {initial} until the percentile is computed, as late as {computed_at} (`hedge.every`); lower \
             `hedge.every`, or set `warmup` to {computed_at} and lengthen the run"
        );
        rules.warn_unused_field(path, message);
    }
}

fn check_hedge(rules: &mut RuleChecker<'_>, path: &str, hedge: Hedge) {
    let Hedge::Percentile(HedgePercentile { at_least, at_most, every, half_life, of, warm, .. }) = hedge else {
        return;
    };
    if warm && path.starts_with("clients") {
        rules.fail(
            format!("{path}.warm"),
            "applies only to hedged reads sent by coordinators, not by clients; set the scenario's `warmup` instead",
        );
    }
    if of == HedgeSamples::Replies && path.starts_with("clients") {
        rules.fail(format!("{path}.of"), "only coordinators can observe replica responses; use `cluster.reads.hedge`");
    }
    rules.require_nonzero(format!("{path}.every"), every);
    rules.require_nonzero(format!("{path}.half_life"), half_life);
    if let Some(at_most) = at_most.filter(|at_most| *at_most < at_least) {
        rules.fail(format!("{path}.at_most"), format!("must not be less than `at_least` ({at_least}), got {at_most}"));
    }
}

/// Adds a notice if an override or an axis sets a cluster-wide N, R or W that no client group uses.
fn warn_unused_quorum_override(rules: &mut RuleChecker<'_>) {
    for ((groups, is_unused), field) in quorum_overrides(rules.spec).into_iter().zip(["n", "r", "w"]) {
        let path = format!("cluster.replication.{field}");
        let is_axis = rules.spec.sweep.axes.iter().any(|axis| axis.path.as_ref() == Some(&path));
        let is_set = || paths::get(rules.tree, &path).is_some_and(|node| matches!(node.origin, Origin::Command(_)));
        if is_unused && (is_axis || is_set()) {
            let group_path = format!("clients.{}.{field}", groups[0]);
            rules.notice(
                NoticeKind::FieldEffect,
                &path,
                format!("every client group overrides this with its own `{field}`; set {group_path} instead"),
            );
        }
    }
}
