//! Validates nodes, ring, quorums, mechanisms, network and distributions.

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::protocol::{Counting, CrashVisibility, Deliver, Flush, HintHolder, HintsInFlight};
use dynamo_sim_core::ring::Spread;
use dynamo_sim_data::suggestion;

use super::RuleChecker;
use crate::analysis::guarantees::{has_writes, weakest_quorum};
use crate::analysis::quorums::{QuorumOverride, ReplicationFactors};
use crate::decode::defaults;
use crate::distributions::visit::{DistAt, distributions, outermost};
use crate::name_table::{MAX_NODES, NameTable, any_action};
use crate::spec::percentiles::{sparse_quantiles_warning, warn_default_max};
use crate::spec::{WorkersPer, *};
use crate::syntax::path_lookup;

pub(super) fn check(rules: &mut RuleChecker<'_>) {
    check_nodes(rules);
    check_ring(rules);
    check_replication(rules);
    check_hints(rules);
    check_admission(rules);
    check_mechanisms(rules);
    check_network(rules);
    check_distributions(rules);
}

fn check_nodes(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let name_table = rules.name_table;
    let (count, any_member) = match &spec.cluster.nodes {
        Nodes::Count(count) => (u64::from(*count), *count > 0),
        Nodes::List(list) => (
            list.iter().map(|entry| u64::from(entry.0.count)).sum(),
            list.iter().any(|entry| entry.0.member && entry.0.count > 0),
        ),
    };
    if count == 0 {
        rules.fail("cluster.nodes", "the cluster must have at least 1 node, got 0");
    } else if count > MAX_NODES {
        rules.fail("cluster.nodes", format!("too many nodes: the limit is {MAX_NODES}, got {count}"));
    } else if count + u64::from(spec.cluster.spares) > MAX_NODES {
        rules.fail(
            "cluster.spares",
            format!(
                "{} plus {} exceed the limit of {} nodes",
                pluralize(count, "node"),
                pluralize(spec.cluster.spares, "spare"),
                humanize::with_commas(MAX_NODES)
            ),
        );
    } else if !any_member {
        rules.fail("cluster.nodes", "at least one node must be a member of the ring");
    }
    if let Nodes::List(list) = &spec.cluster.nodes {
        for NodeEntry(node) in list {
            rules.require_positive(format!("cluster.nodes.{}.count", node.name), node.count);
        }
    }
    let mut names: Vec<&str> = name_table.node_names().collect();
    names.sort();
    for pair in names.windows(2).filter(|pair| pair[0] == pair[1]) {
        rules.fail("cluster.nodes", format!("duplicate node name {:?}", pair[0]));
    }
    for name in names.iter().filter(|name| matches!(**name, "all" | "clients" | "near")) {
        rules.fail("cluster.nodes", format!("{name:?} cannot be a node name because it is reserved as a selector"));
    }
    let regions = &spec.cluster.regions;
    for (index, region) in regions.iter().enumerate() {
        if regions[..index].contains(region) {
            rules.fail("cluster.regions", format!("duplicate region name \"{region}\""));
        }
    }
    if regions.is_empty() {
        rules.fail("cluster.regions", "at least one region is required");
    }
    if let Some(racks) = spec.cluster.racks.filter(|racks| (*racks as usize) < regions.len()) {
        rules.fail(
            "cluster.racks",
            format!(
                "each region requires at least one rack, got {} for {}",
                pluralize(racks, "rack"),
                pluralize(regions.len(), "region")
            ),
        );
    }
    if let Some(racks) = spec.cluster.racks.filter(|racks| u64::from(*racks) > MAX_NODES) {
        rules.fail("cluster.racks", format!("too many racks: the limit is {MAX_NODES}, got {racks}"));
    }
    for (path, message) in name_table.conflicts.clone() {
        rules.fail(path, message);
    }
}

fn check_ring(rules: &mut RuleChecker<'_>) {
    let members = rules.name_table.holders() as u64;
    let ring = &rules.spec.cluster.ring;
    let path = format!("cluster.ring.{}", ring.form());
    let (per_node, partitions) = ring.counts();
    if let Some(per_node) = per_node {
        rules.require_positive(format!("{path}.per_node"), per_node);
    }
    let (path, partitions) = match ring {
        Ring::Tokens(tokens) => return check_explicit_tokens(rules, tokens),
        Ring::Owners(owners) => {
            for (index, owner) in owners.iter().enumerate() {
                check_owner(rules, &format!("{path}.{index}"), owner);
            }
            (path, Some(owners.len() as u64))
        }
        _ => (format!("{path}.partitions"), partitions.map(u64::from)),
    };
    if let Some(partitions) = partitions.filter(|partitions| *partitions < members) {
        let partitions = pluralize(partitions, "partition");
        let members = pluralize(members, "member");
        rules.fail(path, format!("each member requires at least one partition, got {partitions} for {members}"));
    }
}

fn check_owner(rules: &mut RuleChecker<'_>, path: &str, name: &str) {
    if let Some(node) = rules.resolve_node(path, name) {
        let node = &rules.name_table.nodes[node];
        if !node.member || node.capacity <= 0.0 {
            let reason = if node.member { "has capacity 0" } else { "is not a member" };
            rules.fail(path, format!("node {name:?} {reason}, so it cannot own a range"));
        }
    }
}

fn check_explicit_tokens(rules: &mut RuleChecker<'_>, tokens: &Map<Vec<Token>>) {
    let mut token_owners: Vec<(Position, &str)> = Vec::new();
    for (name, positions) in tokens.iter() {
        let path = format!("cluster.ring.tokens.{name}");
        // A spare owns its tokens only once it has joined.
        if !is_spare(rules, name) {
            check_owner(rules, &path, name);
        }
        token_owners.extend(positions.iter().map(|token| (token.0, name)));
    }
    token_owners.sort();
    for pair in token_owners.windows(2).filter(|pair| pair[0].0 == pair[1].0) {
        rules.fail(
            format!("cluster.ring.tokens.{}", pair[1].1),
            format!("node {:?} already has a token at this position", pair[0].1),
        );
    }
    if token_owners.iter().all(|(_, name)| is_spare(rules, name)) {
        rules.fail(
            "cluster.ring.tokens",
            if token_owners.is_empty() {
                "at least one token is required"
            } else {
                "at least one member must have a token"
            },
        );
    }
}

fn is_spare(rules: &RuleChecker<'_>, name: &str) -> bool {
    rules
        .name_table
        .node(name)
        .map(|node| &rules.name_table.nodes[node])
        .is_some_and(|node| !node.member && node.capacity > 0.0)
}

fn check_replication(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let Replication { n, r, w, read_level, write_level, .. } = spec.cluster.replication;
    let is_regional = spec.cluster.replication.per_region.is_some();
    // Check only plain counts here. Consistency levels and per-region replication are validated in `levels`, so a level
    // is replaced by 1, which is always valid.
    let count_to_check = |count: u32, level: Option<Level>| if level.is_some() { 1 } else { count };
    if !is_regional || n > 0 {
        check_quorum(rules, "cluster.replication", n, count_to_check(r, read_level), count_to_check(w, write_level));
    }
    let holders = rules.name_table.holders();
    if n as usize > holders && !is_regional {
        let members = rules.name_table.nodes.iter().filter(|node| node.member).count();
        let member_count = pluralize(holders, if members == holders { "member" } else { "data-holding member" });
        rules.fail("cluster.replication.n", format!("replication factor {n} exceeds the cluster's {member_count}"));
    }
    let [reads, writes] = ReplicationFactors::new(spec, rules.name_table).required_responses(QuorumOverride::default());
    if reads.level.is_some() || writes.level.is_some() {
        return;
    }
    let w = w.max(writes.count);
    if r > 0 && w > 0 && u64::from(r) + u64::from(w) <= u64::from(n) {
        rules.warn_partial_quorum(
            "cluster.replication",
            format!(
                "partial quorum (R + W = {r} + {w} ≤ N = {n}): reads may be stale, so the properties `regular` and \
                 `linearizable` are not asserted"
            ),
        );
    }
    if w > 0 && w <= n / 2 {
        rules.warn_partial_quorum(
            "cluster.replication.w",
            format!("{w} is not a majority of the {n} replicas, so two writes may have no replica in common"),
        );
    }
}

/// Warns if the file configures or needs hints, but no node can ever store one.
fn check_hints(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let cluster = &rules.spec.cluster;
    let hints_configured = rules.tree.get("cluster").and_then(|cluster| cluster.get("hints")).is_some();
    let (.., is_strict) = weakest_quorum(rules.spec);
    let has_stand_ins = !is_strict || cluster.replication.stand_in_acks == Counting::Ignore;
    let hints_needed = (spec.chaos.is_some() || any_action(spec, Action::is_outage)) && has_writes(spec);
    let holders = rules.name_table.holders();
    if cluster.hints.as_on().is_none_or(|hints| hints.holder == HintHolder::Coordinator) {
        return;
    }
    if !has_stand_ins && hints_configured {
        rules.warn_unused_field(
            "cluster.hints",
            "has no effect because a strict quorum uses no stand-ins (fallback nodes) to store hints; set it to \
             {\"holder\":\"coordinator\"} to store hints on coordinators",
        );
    } else if has_stand_ins
        && (hints_configured || hints_needed)
        && holders == cluster.replication.n as usize
        && cluster.placement.spread != Spread::Partitions
    {
        rules.notice(
            NoticeKind::FieldEffect,
            "cluster.hints",
            format!(
                "no hints are stored: with N = {holders}, every node is a replica of every key, so no node can act \
                 as a stand-in (fallback node)"
            ),
        );
    }
}

/// Checks that `r` and `w` lie between 1 and `n`.
pub(super) fn check_quorum(rules: &mut RuleChecker<'_>, path: &str, n: u32, r: u32, w: u32) {
    rules.require_positive(format!("{path}.n"), n);
    for (field, value) in [("r", r), ("w", w)] {
        rules.require_positive(format!("{path}.{field}"), value);
        if n > 0 && value > n {
            rules.fail(format!("{path}.{field}"), format!("must be at most {path}.n ({n}), got {value}"));
        }
    }
}

fn check_admission(rules: &mut RuleChecker<'_>) {
    let admission = rules.spec.cluster.coordination.admission.to_config();
    match admission.limit {
        Some(limit) => rules.require_positive("cluster.coordination.admission.limit", limit),
        None if admission.queue.is_some() => rules.warn_unused_field(
            "cluster.coordination.admission.queue",
            "has no effect without `limit`, because requests never queue",
        ),
        None => {}
    }
    if let Some(timeout) = admission.timeout {
        rules.require_nonzero("cluster.coordination.admission.timeout", timeout);
    }
}

fn check_mechanisms(rules: &mut RuleChecker<'_>) {
    let cluster = &rules.spec.cluster;
    for (path, count) in [
        ("cluster.membership.fan_out", Some(cluster.membership.fan_out)),
        ("cluster.storage.workers", cluster.storage.workers.0),
        ("cluster.storage.write_workers", cluster.storage.write_workers.as_ref().and_then(|workers| workers.0)),
        ("cluster.storage.buffer.count", cluster.storage.buffer.as_on().map(|buffer| buffer.count)),
        ("cluster.storage.cache.count", cluster.storage.cache.as_on().map(|cache| cache.count)),
    ] {
        if let Some(count) = count {
            rules.require_positive(path, count);
        }
    }
    if cluster.storage.write_workers.is_some() && cluster.storage.workers_per != WorkersPer::Stage {
        rules.fail(
            "cluster.storage.write_workers",
            "requires separate workers for reads and writes; set `workers_per` to \"stage\"",
        );
    }
    let expires_for_cpu = cluster.storage.queue.limit.is_none() && cluster.cpu != Span::ZERO;
    if cluster.storage.queue.can_shed() && cluster.storage.read_write_workers() == [None; 2] && !expires_for_cpu {
        rules.warn_unused_field(
            "cluster.storage.queue",
            "has no effect with unlimited `workers`, because requests never queue",
        );
    }
    match &cluster.storage.background {
        Background::Slices { count } => rules.require_positive("cluster.storage.background.slices.count", *count),
        Background::Admission { slices, over, .. } => {
            rules.require_positive("cluster.storage.background.admission.slices", *slices);
            rules.require_nonzero("cluster.storage.background.admission.over", *over);
        }
        Background::Unlimited => {}
    }
    match &cluster.versioning {
        Versioning::VectorClock(clock) => {
            let max_entries = clock.max_entries.0.unwrap_or(u32::MAX);
            rules.require_positive("cluster.versioning.vector_clock.max_entries", max_entries);
        }
        Versioning::LastWriteWins(clock) => {
            rules.require_nonzero("cluster.versioning.last_write_wins.tick", clock.tick)
        }
        Versioning::Dotted(_) | Versioning::NewestSibling => {}
    }
    check_detector(rules);
    check_periods_and_limits(rules);
}

fn check_periods_and_limits(rules: &mut RuleChecker<'_>) {
    let cluster = &rules.spec.cluster;
    let restart_period = cluster
        .hints
        .as_on()
        .and_then(|hints| if let Deliver::Idle(idle) = hints.deliver { idle.restarted_every } else { None });
    let periods = [
        ("cluster.hints.deliver.restarted_every", restart_period),
        ("cluster.hints.scan_every", cluster.hints.as_on().and_then(|hints| hints.scan_every)),
        ("cluster.anti_entropy.every", cluster.anti_entropy.as_on().and_then(|repair| repair.every)),
        ("cluster.membership.gossip_every", cluster.membership.gossip_every.0),
        (
            "cluster.storage.flush",
            match cluster.storage.flush {
                Flush::Every(every) => Some(every),
                Flush::BeforeAck => None,
            },
        ),
        ("cluster.membership.handoff_ticks.every", cluster.membership.handoff_ticks.as_on().map(|ticks| ticks.every)),
        ("network.reconnect_every", rules.spec.network.reconnect_every.0),
        ("measure.bucket", Some(rules.spec.measure.bucket)),
        ("measure.load_window", Some(rules.spec.measure.load_window)),
    ];
    for (path, period) in periods {
        if let Some(period) = period {
            rules.require_nonzero(path, period);
        }
    }
    if let Some(ticks) = cluster.membership.handoff_ticks.as_on() {
        rules.require_positive("cluster.membership.handoff_ticks.partitions", ticks.partitions);
    }
    if let Some(max_siblings) = cluster.coordination.max_siblings.0 {
        rules.require_positive("cluster.coordination.max_siblings", max_siblings);
    }
    let network = &rules.spec.network;
    if network.reconnect_every.0.is_some()
        && network.connections.as_on().is_none()
        && rules.spec.expanded_store.is_none()
    {
        rules.warn_unused_field("network.reconnect_every", "has no effect without `connections`");
    }
    if let Some(repair) = cluster.anti_entropy.as_on().filter(|repair| repair.depth > 24) {
        rules.fail("cluster.anti_entropy.depth", format!("must be at most 24, got {}", repair.depth));
    }
    match cluster.hints_in_flight {
        HintsInFlight::Page { size } => rules.require_positive("cluster.hints_in_flight.page.size", size),
        HintsInFlight::Shared { count } => rules.require_positive("cluster.hints_in_flight.shared.count", count),
        HintsInFlight::Concurrent { count } => {
            rules.require_positive("cluster.hints_in_flight.concurrent.count", count)
        }
        _ => {}
    }
    let has_other_depth =
        cluster.anti_entropy.as_on().is_some_and(|repair| repair.depth != defaults::<AntiEntropy>().depth);
    if has_other_depth && cluster.reconciliation_policy().is_some() && rules.spec.expanded_store.is_none() {
        rules.warn_unused_field("cluster.anti_entropy.depth", "has no effect with a `reconciliation` policy");
    }
    if cluster.membership.fan_out > 1 && cluster.membership.peers_policy.is_some() {
        rules.warn_unused_field("cluster.membership.fan_out", "has no effect with a `peers` policy");
    }
    for (index, seed) in cluster.membership.seeds.iter().flatten().enumerate() {
        rules.resolve_node(&format!("cluster.membership.seeds.{index}"), seed);
    }
    let zero = DistSpec::Constant(Span::ZERO);
    let has_activity = !rules.spec.clients.is_empty() || !rules.spec.script.is_empty();
    if cluster.storage.read == zero && cluster.storage.write == zero && has_activity {
        rules.cx.notice(dynamo_sim_core::cluster::NoticeKind::Assumption, "disk latency is not modelled");
    }
}

fn check_detector(rules: &mut RuleChecker<'_>) {
    let cluster = &rules.spec.cluster;
    match &cluster.detector {
        Detector::Local { failures, retry_every } | Detector::Gossiped { failures, retry_every } => {
            let form = if matches!(cluster.detector, Detector::Local { .. }) { "local" } else { "gossiped" };
            rules.require_positive(format!("cluster.detector.{form}.failures"), *failures);
            rules.require_nonzero(format!("cluster.detector.{form}.retry_every"), *retry_every);
            warn_undetected_outage(rules, form);
        }
        Detector::Phi { window, heartbeat_every, .. } => {
            rules.require_positive("cluster.detector.phi.window", *window);
            rules.require_nonzero("cluster.detector.phi.heartbeat_every", *heartbeat_every);
        }
        Detector::Ping { every, timeout, failures, announce_every, needs_answer: _ } => {
            if let Some(period) = announce_every {
                rules.require_nonzero("cluster.detector.ping.announce_every", *period);
            }
            rules.require_nonzero("cluster.detector.ping.every", *every);
            rules.require_nonzero("cluster.detector.ping.timeout", *timeout);
            rules.require_positive("cluster.detector.ping.failures", *failures);
        }
        Detector::Perfect | Detector::Policy { .. } => {}
    }
}

/// Warns if the script has an outage that only unanswered requests could reveal to the detector `form`, but no client
/// sends any.
fn warn_undetected_outage(rules: &mut RuleChecker<'_>, form: &str) {
    let spec = rules.spec;
    let hides_crashes = spec.cluster.coordination.crashed_peers == CrashVisibility::Silent;
    let has_silent_outage = spec.script.iter().any(|step| match &step.action {
        Action::Crash(crash) => crash.silent || hides_crashes && !crash.announced,
        action => action.is_outage(),
    });
    let has_operations = !spec.clients.is_empty() || spec.script.iter().any(|step| step.action.operation().is_some());
    if has_silent_outage && !has_operations {
        rules.notice(
            NoticeKind::FieldEffect,
            "cluster.detector",
            format!(
                "an outage may go undetected, because `{form}` suspects a node only when requests to it go \
                 unanswered, and the scenario has no operations; add `clients`, or set the detector to \"phi\" or \
                 \"ping\", which send their own messages"
            ),
        );
    }
}

/// Checks that the weights have a finite sum, which sampling requires.
pub(super) fn check_finite_weights(rules: &mut RuleChecker<'_>, path: &str, weights: impl Iterator<Item = f64>) {
    if weights.sum::<f64>().is_infinite() {
        rules.fail(path, "the sum of the weights must be less than 1.8e308");
    }
}

fn check_network(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let name_table = rules.name_table;
    for (index, link) in spec.network.links.iter().enumerate() {
        let path = format!("network.links.{index}");
        for (end_index, end) in link.between.iter().flatten().enumerate() {
            rules.check_selector(&format!("{path}.between.{end_index}"), end, true);
        }
        if let Some(end) = &link.from {
            rules.check_selector(&format!("{path}.from"), end, true);
        }
        if let Some(end) = &link.to {
            rules.check_selector(&format!("{path}.to"), end, true);
        }
    }
    let has_region_delays = spec.network.between_regions.is_some() || spec.network.round_trips.is_some();
    if let Some((from, to)) = find_disconnected_regions(spec, name_table)
        && !has_region_delays
    {
        let links_single_nodes = |link: &Link| {
            link.delay.is_some() && link_endpoints(link).any(|end| selected_regions(name_table, end).is_none())
        };
        let (from, to) = (&name_table.regions[from], &name_table.regions[to]);
        let missing = format!("no delay is set from region {from:?} to region {to:?}");
        match spec.network.links.iter().position(links_single_nodes) {
            Some(link) => rules.fail(
                format!("network.links.{link}"),
                format!(
                    "{missing}: a link between individual nodes does not connect their regions; use \
                     \"region:{from}\" and \"region:{to}\""
                ),
            ),
            None => rules.fail("network.between_regions", format!("required because {missing}")),
        }
    }
}

fn link_endpoints(link: &Link) -> impl Iterator<Item = &Selector> {
    link.between.iter().flatten().chain(&link.from).chain(&link.to)
}

/// Returns the region indices of a selector, or `None` if it selects anything other than whole regions.
fn selected_regions(name_table: &NameTable, selector: &Selector) -> Option<Vec<usize>> {
    selector.0.iter().map(|term| region_index(name_table, term)).collect()
}

fn region_index(name_table: &NameTable, term: &Select) -> Option<usize> {
    match term {
        Select::Region(name) => name_table.regions.iter().position(|region| *region == name.0),
        _ => None,
    }
}

/// Returns a pair of regions with no route from the first to the second, if there is one.
fn find_disconnected_regions(spec: &Spec, name_table: &NameTable) -> Option<(usize, usize)> {
    let mut edges = Vec::new();
    for link in spec.network.links.iter().filter(|link| link.delay.is_some()) {
        let ends: Option<Vec<_>> = link_endpoints(link).map(|end| selected_regions(name_table, end)).collect();
        let Some([first, second]) = ends.as_deref() else { continue };
        for (&from, &to) in first.iter().flat_map(|from| second.iter().map(move |to| (from, to))) {
            edges.push((from, to));
            if link.between.is_some() {
                edges.push((to, from));
            }
        }
    }
    // All regions are connected if each is reachable from the first, and the first is reachable from each.
    let regions = name_table.regions.len();
    let reversed = edges.iter().map(|&(from, to)| (to, from));
    let unreachable = find_unreachable_region(regions, edges.iter().copied()).map(|to| (0, to));
    unreachable.or_else(|| find_unreachable_region(regions, reversed).map(|from| (from, 0)))
}

/// Returns a region that is not reachable from the first region along `edges`.
fn find_unreachable_region(regions: usize, edges: impl Iterator<Item = (usize, usize)> + Clone) -> Option<usize> {
    let mut reached: Vec<bool> = (0..regions).map(|region| region == 0).collect();
    for _ in 0..regions {
        for (from, to) in edges.clone() {
            reached[to] |= reached[from];
        }
    }
    reached.iter().position(|reached| !reached)
}

/// Checks distributions for mixtures whose weights are all 0, for infinite means, and for `by_leg` or `published` in
/// anything but a network delay.
fn check_distributions(rules: &mut RuleChecker<'_>) {
    for (path, dist, is_delay) in outermost(rules.spec, &rules.step_paths) {
        if let DistAt::Duration(dist) = dist {
            check_leg_forms(rules, &path, dist, is_delay, is_delay);
        } else if let DistAt::Size(dist) = dist {
            check_leg_forms(rules, &path, dist, false, false);
        }
    }
    for (path, dist) in distributions(rules.spec, &rules.step_paths) {
        match dist {
            DistAt::Duration(dist) => check_distribution(rules, &path, dist),
            DistAt::Size(dist) => check_distribution(rules, &path, dist),
        }
    }
}

fn check_distribution<T: Quantity>(rules: &mut RuleChecker<'_>, path: &str, dist: &DistSpec<T>) {
    match dist {
        DistSpec::Mixture(parts) if parts.iter().all(|part| part.weight == 0.0) => {
            rules.fail(path, "at least one weight must be greater than 0");
        }
        DistSpec::Mixture(parts) => check_finite_weights(rules, path, parts.iter().map(|part| part.weight)),
        DistSpec::Gamma(gamma) if gamma.is_nearly_normal() => {
            rules.notice(
                NoticeKind::Approximation,
                path,
                "this gamma distribution is so narrow that it is approximated by a normal distribution with the \
                 same mean and variance",
            );
        }
        DistSpec::Quantiles(quantiles) => {
            let as_percentiles = format!("{}percentiles", path.trim_end_matches(dist.form()));
            if let Some(node) = path_lookup::get(rules.tree, &as_percentiles) {
                warn_default_max::<T>(&as_percentiles, node, rules.cx);
            } else if let Some(warning) = quantiles.points.as_deref().and_then(sparse_quantiles_warning) {
                rules.notice(NoticeKind::Approximation, path, warning);
            }
        }
        DistSpec::Pareto(pareto) if pareto.shape <= 1.0 => {
            rules.notice(
                NoticeKind::FieldEffect,
                path,
                format!("the mean is infinite because shape {} is at most 1", pareto.shape),
            );
        }
        _ => {}
    }
}

fn check_leg_forms<T: Quantity>(
    rules: &mut RuleChecker<'_>,
    path: &str,
    dist: &DistSpec<T>,
    is_delay: bool,
    is_outermost: bool,
) {
    match dist {
        DistSpec::Published(_) if !is_delay => {
            rules.fail(format!("{path}.published"), "applies only to network delays; use another distribution here")
        }
        DistSpec::ByLeg(_) if !is_delay => rules.fail(format!("{path}.by_leg"), "applies only to network delays"),
        DistSpec::ByLeg(_) if !is_outermost => {
            rules.fail(
                format!("{path}.by_leg"),
                "must be the outermost distribution, or nested only in `shifted` or `scaled`",
            );
        }
        DistSpec::ByLeg(by_leg) => {
            for (leg, dist) in by_leg.iter() {
                if leg != "other" && Leg::named(leg).is_none() {
                    let hint = suggestion(leg, Leg::ALL.iter().map(|leg| leg.name()).chain(["other"]));
                    rules.fail(format!("{path}.by_leg.{leg}"), format!("unknown leg{hint}"));
                }
                check_leg_forms(rules, &format!("{path}.by_leg.{leg}"), dist, is_delay, false);
            }
            let missing: Vec<&str> =
                Leg::ALL.iter().map(|leg| leg.name()).filter(|leg| by_leg.get(leg).is_none()).collect();
            if by_leg.get("other").is_none() && !missing.is_empty() {
                rules.fail(
                    format!("{path}.by_leg"),
                    format!(
                        "some legs (message types) have no delay; add `other`, or a delay for each of {}",
                        missing.join(", ")
                    ),
                );
            }
        }
        DistSpec::Mixture(parts) => {
            for (index, part) in parts.iter().enumerate() {
                check_leg_forms(rules, &format!("{path}.mixture.{index}.of"), &part.of, is_delay, false);
            }
        }
        DistSpec::Shifted(shifted) => {
            check_leg_forms(rules, &format!("{path}.shifted.of"), &shifted.of, is_delay, is_outermost)
        }
        DistSpec::Scaled(scaled) => {
            check_leg_forms(rules, &format!("{path}.scaled.of"), &scaled.of, is_delay, is_outermost)
        }
        _ => {}
    }
}
