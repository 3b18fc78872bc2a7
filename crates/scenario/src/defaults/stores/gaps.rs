//! The features of each store that the model lacks. docs/reference/gaps.md lists these gaps, and a scenario or run that
//! is affected by one gets a notice.

mod changes;

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::{Action as RunAction, Fault, Notice, NoticeKind, NoticeSubject, RunConfig};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::{FailureReason, Metric, MetricOp, RunMetrics, Scope, Stat};
use dynamo_sim_core::network::PartitionSpec;
use dynamo_sim_core::protocol::{Admin, Deletes, DiskFate, Hedge, JoinMode, Scope as LevelScope, Task};
use dynamo_sim_core::workload::ContextRule;

use super::Store::{self, Cassandra41, Cassandra50, Riak3, ScyllaDb6};
use crate::analysis::effects::Timeline;
use crate::analysis::quorums::QuorumRequirements;
use crate::decode::Decode;
use crate::name_table::{NameTable, NodeInfo, any_action};
use crate::spec::{Action, Failures, PutContext, Ring, Spec, TokenChoice, Versioning};
use crate::values::names::Select;

/// How to detect that a gap affects a scenario or a run.
enum Trigger {
    /// The gap is not detected, because it affects every run or cannot be expressed in a scenario.
    None,
    Scenario(fn(&Spec) -> bool),
    Run(fn(&RunConfig, &RunMetrics) -> bool),
}

struct Gap {
    stores: &'static [Store],
    /// What the store does, and what the model does instead.
    description: &'static str,
    trigger: Trigger,
    /// The kind of its notice, which says what the gap can move towards a pass.
    kind: NoticeKind,
}

const CASSANDRA: &[Store] = &[Cassandra41, Cassandra50];
const SCYLLADB: &[Store] = &[ScyllaDb6];
const CASSANDRA_AND_SCYLLADB: &[Store] = &[Cassandra41, Cassandra50, ScyllaDb6];
const RIAK: &[Store] = &[Riak3];

const fn gap(stores: &'static [Store], sign: Trigger, what: &'static str) -> Gap {
    Gap { stores, description: what, trigger: sign, kind: NoticeKind::Gap }
}

impl Gap {
    /// Declares that the model is more favourable than the store.
    const fn doubting(self, kind: NoticeKind) -> Gap {
        Gap { kind, ..self }
    }
}

const GAPS: &[Gap] = &[
    gap(
        CASSANDRA,
        Trigger::Run(|_, run| run.stats(&Scope::default()).hints_unflushed_at_crash > 0),
        "a killed node loses the hints that it stored in the last 10 s; the model keeps them",
    )
    .doubting(NoticeKind::RecoveryGap),
    gap(
        CASSANDRA,
        Trigger::Run(|_, run| {
            run.stats(&Scope::default()).hints_created > 0
                && run.end().changes.iter().any(|change| matches!(change, Admin::Leave(_)))
        }),
        "a leaving node transfers its stored hints to another member; in the model, they stay on the leaving node",
    ),
    gap(
        CASSANDRA,
        Trigger::Scenario(restarts_without_disk),
        "a member that has lost its disk cannot restart and must be replaced; in the model, it restarts empty and \
         serves requests",
    )
    .doubting(NoticeKind::AvailabilityGap),
    gap(
        CASSANDRA,
        Trigger::Scenario(seed_joins),
        "a seed node joins without streaming any data; in the model, it streams data unless `transfer.joins` is \
         `empty`",
    )
    .doubting(NoticeKind::ConsistencyGap),
    gap(
        CASSANDRA,
        Trigger::Scenario(allocates_in_two_racks),
        "token allocation fails with three replicas in two racks, so a new node does not start; in the model, the \
         node joins",
    )
    .doubting(NoticeKind::MovementGap),
    gap(
        CASSANDRA,
        Trigger::Run(|_, run| !run.end().failed_changes.is_empty()),
        "a node whose join, decommission or replacement fails remains pending until it is resumed or stopped; in the \
         model, the change is cancelled",
    ),
    gap(
        CASSANDRA,
        Trigger::Run(changes::removes_stopped_node),
        "`removenode` streams without waiting, gives up a range whose source crashes, and stalls if its own node \
         crashes; in the model, it waits for `transfer.wait`, and other nodes take over",
    ),
    gap(
        CASSANDRA,
        Trigger::Run(changes::outlasts_stream_timeout),
        "a stream fails after 300 s without a response; in the model, it resumes when the fault ends",
    )
    .doubting(NoticeKind::MovementGap),
    gap(
        CASSANDRA,
        Trigger::Run(changes::overlap),
        "changes that do not refuse each other can stream at the same time; in the model, they take turns",
    ),
    gap(
        SCYLLADB,
        Trigger::Run(changes::dead_node_runs),
        "a node that a command removes, replaces or ignores is banned at once; in the model, it can return and serve \
         requests, unless its replacement is complete",
    )
    .doubting(NoticeKind::AvailabilityGap),
    gap(
        SCYLLADB,
        Trigger::Run(changes::meet_new_outage),
        "electing a topology coordinator takes time, and if a member is down when streaming ends, reads switch 30 s \
         before writes; in the model, elections are instant, and both switch after the 30 s",
    )
    .doubting(NoticeKind::MovementGap),
    gap(
        SCYLLADB,
        Trigger::Run(|_, run| !run.end().changes.is_empty() && metric_value(run, Metric::StaleReads) > 0.0),
        "a membership change streams by repair, so its sources also receive the writes that they lack; in the model, \
         sources receive nothing",
    ),
    gap(
        CASSANDRA,
        Trigger::Run(changes::departure_is_unfinished),
        "a removal does not wait for a range that has no live replica; the model waits, unless all \
         replicas of the range are being removed",
    ),
    gap(
        CASSANDRA_AND_SCYLLADB,
        Trigger::Scenario(|spec| spec.failures.as_ref().is_some_and(Failures::replaces_nodes)),
        "a replacement can fail and must then be repeated; if `failures` replaces nodes, membership changes follow \
         `\"rules\": \"dynamo\"`, so a replacement continues with other sources",
    ),
    gap(
        CASSANDRA_AND_SCYLLADB,
        Trigger::Scenario(|spec| tombstones_expire(spec) && has_repairs(spec)),
        "an expired tombstone is still streamed until it is compacted, so a repair may still delete the data that \
         it shadows; the model purges it immediately, which is the worst case",
    ),
    gap(
        CASSANDRA_AND_SCYLLADB,
        Trigger::Run(|_, run| run.stats(&Scope::default()).exchanges > 0),
        "a repair reads all data in its ranges, and Cassandra streams whole Merkle tree leaves; in the model, only \
         the data that differs has a cost",
    )
    .doubting(NoticeKind::RepairGap),
    gap(
        &Store::ALL,
        Trigger::None,
        "a write that fails on too many replicas returns a distinct error; in the model, it fails just as early but \
         counts as a `timeout`",
    ),
    gap(
        CASSANDRA_AND_SCYLLADB,
        Trigger::Run(reads_time_out_at_coordinators),
        "drivers retry some reads that time out at the coordinator; the model's drivers do not",
    ),
    gap(
        CASSANDRA,
        Trigger::Run(|config, run| {
            config.groups.iter().any(|group| group.driver.resends_gets)
                && metric_value(run, Metric::Failures(MetricOp::Ops, FailureReason::NoCoordinator)) > 0.0
        }),
        "when a node refuses a request, the Python driver tries the next node, as do the Java drivers for \
         idempotent requests; the model does so only with `retries`",
    ),
    gap(
        CASSANDRA,
        Trigger::Run(relays_through_queues),
        "a write from another data centre waits in the receiving node's queue before that node relays it to the other \
         local replicas; the model relays it immediately",
    )
    .doubting(NoticeKind::LatencyGap),
    gap(
        CASSANDRA,
        Trigger::Scenario(|spec| spec.cluster.coordination.propagates_deadline && skews_past_timeout(spec)),
        "a replica checks deadlines against its own clock, so it drops all requests from a node whose clock lags by \
         a full timeout; in the model, deadlines ignore `skew`",
    )
    .doubting(NoticeKind::AvailabilityGap),
    gap(
        SCYLLADB,
        Trigger::Run(|_, run| run.stats(&Scope::default()).queue_expired > 0),
        "the time until a replica receives a request does not count towards the request's deadline; in the model it \
         does, so requests can expire while the replica is paused or partitioned",
    ),
    gap(
        SCYLLADB,
        Trigger::Run(|_, run| {
            timeout_count(run, MetricOp::Put) > 0.0 && run.stats(&Scope::default()).hints_created > 0
        }),
        "a write that times out stores no hints for unresponsive replicas; the model stores hints for them",
    )
    .doubting(NoticeKind::RecoveryGap),
    gap(
        RIAK,
        Trigger::Run(|_, run| {
            metric_value(run, Metric::AdmissionRefused) > 0.0 || metric_value(run, Metric::QueueLengthMax) > 1e4
        }),
        "gets and puts are each limited to 50,000 concurrent requests, and a vnode refuses requests beyond 10,000; \
         in the model, gets and puts share one limit and vnodes have no limit",
    )
    .doubting(NoticeKind::AvailabilityGap),
    gap(
        CASSANDRA,
        Trigger::Run(|_, run| {
            timeout_count(run, MetricOp::Put) > 0.0 && metric_value(run, Metric::StorageUtilization) >= 0.95
        }),
        "a coordinator queues its local write again if it expires; the model does not, and fewer writes fail under \
         overload (at 110 % load, 41 % in the model and 48 % in a real cluster)",
    )
    .doubting(NoticeKind::AvailabilityGap),
    gap(
        CASSANDRA,
        Trigger::Run(|config, run| {
            matches!(config.node.reads.hedge, Hedge::Percentile(_))
                && metric_value(run, Metric::Count(MetricOp::Get)) > 0.0
                && metric_value(run, Metric::StorageUtilization) >= 0.75
        }),
        "at 80 % storage utilisation, speculative retries make the simulated queues unstable, so latencies vary \
         widely between seeds; in one test, the simulated P99 was about half that of a real cluster",
    )
    .doubting(NoticeKind::LatencyGap),
    gap(
        CASSANDRA_AND_SCYLLADB,
        Trigger::Run(saturates_connections),
        "Java drivers allow at most 1,024 requests in flight per node, and driver 3.x queues 256 more for up to 5 s; \
         the model has no such queue, and applies the limit only to unresponsive replicas when `driver` is `java-3`",
    )
    .doubting(NoticeKind::AvailabilityGap),
    gap(
        SCYLLADB,
        Trigger::Scenario(|spec| {
            QuorumRequirements::from_spec(spec, &NameTable::of(spec))
                .reads
                .iter()
                .any(|read| read.has_scope(LevelScope::EachRegion))
        }),
        "reads at `each_quorum` are rejected; the model serves them",
    )
    .doubting(NoticeKind::AvailabilityGap),
    gap(
        RIAK,
        Trigger::Scenario(|spec| matches!(spec.cluster.versioning, Versioning::VectorClock(_))),
        "without dotted version vectors, siblings that one put has replaced reappear if another put runs \
         concurrently; in the model they do not, so a contended key may have only a fifth as many siblings",
    )
    .doubting(NoticeKind::SiblingsGap),
    gap(
        RIAK,
        Trigger::Scenario(|spec| matches!(spec.cluster.versioning, Versioning::LastWriteWins(_))),
        "with `last_write_wins`, a vnode keeps the write that arrives last, so a late handoff can overwrite a newer \
         value; in the model, the highest timestamp wins, so clock skew loses writes instead. To model `allow_mult: \
         false`, set `versioning` to `newest_sibling`",
    )
    .doubting(NoticeKind::ConsistencyGap),
    gap(
        RIAK,
        Trigger::Run(|_, run| {
            let stats = run.stats(&Scope::default());
            stats.puts_closed > 0 && stats.forwarded > 0
        }),
        "a forwarded put waits for its timeout if its coordinator is killed; in the model, it ends as soon as the \
         coordinator crashes",
    )
    .doubting(NoticeKind::LatencyGap),
    gap(
        RIAK,
        Trigger::Run(late_replicas_fill_slots),
        "a get counts against the concurrency limit until all replicas have responded, so a slow replica makes \
         nodes refuse requests; in the model, it stops counting once the client has a response",
    )
    .doubting(NoticeKind::AvailabilityGap),
    gap(
        RIAK,
        Trigger::Run(|config, _| has_disk_error(config)),
        "a vnode error counts as a failed response to the request; unless the coordinator's own copy has failed, the model \
         asks a fallback node instead",
    )
    .doubting(NoticeKind::AvailabilityGap),
    gap(
        RIAK,
        Trigger::Scenario(has_blind_deletes),
        "a delete without a causal context first reads the current context; in the model, it replaces only the \
         versions that its client has seen",
    ),
    gap(
        RIAK,
        Trigger::Run(|config, run| {
            config
                .node
                .coordination
                .max_siblings
                .is_some_and(|max| metric_value(run, Metric::Siblings(Stat::Max)) > 1.5 * f64::from(max))
        }),
        "every vnode checks the sibling limit when it stores a put; in the model, only the coordinator checks it, \
         before queueing the put, so queued puts can each pass the check and together exceed the limit",
    ),
    gap(
        RIAK,
        Trigger::Run(|config, run| {
            config.node.cpu == Span::ZERO
                && metric_value(run, Metric::Rate(MetricOp::Ops)) > 1e3 * config.node_names.len() as f64
        }),
        "requests use CPU time, but no measurement is available; in the model, they use no CPU time unless you set \
         `cluster.cpu`",
    )
    .doubting(NoticeKind::LatencyGap),
    gap(
        RIAK,
        Trigger::Run(|_, run| run.stats(&Scope::default()).hints_delivered > 0),
        "a node runs at most two handoffs at a time, and they delay its requests; in the model, any number of \
         handoffs run alongside requests",
    )
    .doubting(NoticeKind::RecoveryGap),
    gap(
        RIAK,
        Trigger::Run(|config, run| {
            changes::survive_crash(config, run)
                && run.end().changes.iter().any(|change| matches!(change, Admin::Leave(_)))
        }),
        "only the leaving node hands off its partitions, so the leave stalls while that node is down; in the model, \
         other replicas complete the handoff",
    )
    .doubting(NoticeKind::MovementGap),
    gap(
        RIAK,
        Trigger::Run(changes::overlap),
        "joins and leaves that are staged together are committed as one plan, in which no partition moves twice; in \
         the model, they take turns, so more data moves",
    ),
    gap(
        &Store::ALL,
        Trigger::Run(|config, _| config.retransmits_lost_packets()),
        "TCP slows down after packet loss, and a large message spans many packets; the model omits both effects, so \
         it underestimates tail latency (in a test at 1 % loss, the real P99 was twice the simulated one)",
    )
    .doubting(NoticeKind::LatencyGap),
    gap(
        &Store::ALL,
        Trigger::Run(cuts_off_clients),
        "TCP retransmits messages that a network partition blocks between clients and nodes; the model drops them",
    ),
    gap(
        CASSANDRA_AND_SCYLLADB,
        Trigger::None,
        "compaction, garbage collection and size-dependent disk latency; approximate them with `slow` and `pause`",
    ),
    gap(
        CASSANDRA_AND_SCYLLADB,
        Trigger::None,
        "TTLs, batches, lightweight transactions, per-cell timestamps, retries at a lower consistency level",
    ),
    gap(CASSANDRA_AND_SCYLLADB, Trigger::None, "incremental repair and its segments, clock drift"),
    gap(
        CASSANDRA_AND_SCYLLADB,
        Trigger::None,
        "speculative retry in read repair and in the second read after a digest mismatch; requests that have to wait \
         for hint replay",
    ),
    gap(CASSANDRA_AND_SCYLLADB, Trigger::None, "limits on request bytes, and on hints that wait to be stored"),
    gap(
        CASSANDRA,
        Trigger::None,
        "any hint that times out repeats its whole page; in the model, only a wait for bandwidth does so, hints that \
         were acknowledged before that wait stay delivered, and scaled-down runs never repeat a page",
    ),
    gap(CASSANDRA, Trigger::None, "the limit of two concurrent hint delivery targets"),
    gap(
        CASSANDRA,
        Trigger::None,
        "version 4 of the Java driver reopens a connection on which more than 256 requests have timed out; the \
         model reopens only connections to unresponsive nodes",
    ),
    gap(
        CASSANDRA,
        Trigger::None,
        "gossip uses a dedicated connection; in the model, it shares a connection with requests, so their lost \
         packets delay it",
    ),
    gap(
        CASSANDRA,
        Trigger::None,
        "a join that skips the ranges of a node that is down (`consistent.rangemovement=false`)",
    ),
    gap(
        SCYLLADB,
        Trigger::Scenario(|_| true),
        "new keyspaces use tablets by default; the model places and moves replicas by token, as if tablets were \
         disabled",
    ),
    gap(
        SCYLLADB,
        Trigger::Scenario(tombstones_expire),
        "with tablets, a tombstone is kept until a repair by default; in the model, it expires as in `tombstone_gc` \
         mode `timeout`, so deleted values can reappear",
    ),
    gap(
        SCYLLADB,
        Trigger::None,
        "a ping waits for up to 22 s, so an unresponsive node is marked down after 22 to 24 s; the model marks it \
         down after 20 to 22 s, like a killed node",
    ),
    gap(
        SCYLLADB,
        Trigger::None,
        "if a digest differs after the reply, the coordinator reads the replicas again before it repairs them; the \
         model repairs them at once",
    ),
    gap(SCYLLADB, Trigger::None, "shards and heat-weighted load balancing"),
    gap(
        RIAK,
        Trigger::None,
        "with the leveled backend, if a read returns \"not found\" because two vnodes lack the key, they are not \
         repaired when another vnode later responds with the value; the model repairs them, as with Bitcask",
    ),
    gap(
        RIAK,
        Trigger::None,
        "`riak admin down`, `force-remove` and `force-replace`; in the model, a dead node counts as marked down once a \
         step removes or replaces it, and other replicas stream its partitions",
    ),
    gap(
        RIAK,
        Trigger::None,
        "a `w` above `dw` counts vnodes that have only received the write; in the model, it counts those that have \
         stored it",
    ),
    gap(
        RIAK,
        Trigger::None,
        "one vector clock entry per vnode, `node_confirms`, object size limits",
    ),
    gap(
        RIAK,
        Trigger::None,
        "clusters with fewer nodes than `n_val`; CRDTs other than client-merged sets and counters",
    ),
];

fn metric_value(run: &RunMetrics, metric: Metric) -> f64 {
    run.value(&metric, &Scope::default()).number().unwrap_or(0.0)
}

/// Returns the number of operations that timed out, excluding those that failed because their connection closed.
fn timeout_count(run: &RunMetrics, op: MetricOp) -> f64 {
    let stats = run.stats(&Scope::default());
    let closed = match op {
        MetricOp::Get => stats.gets_closed,
        MetricOp::Put => stats.puts_closed,
        _ => stats.gets_closed + stats.puts_closed,
    };
    let sample = run.value(&Metric::RunSample, &Scope::default()).number().unwrap_or(1.0);
    metric_value(run, Metric::Failures(op, FailureReason::Timeout)) - closed as f64 * sample
}

/// Returns whether clients may have received a coordinator's read timeout. That needs a client that waits longer than
/// its coordinator does.
fn reads_time_out_at_coordinators(config: &RunConfig, run: &RunMetrics) -> bool {
    let outwaits_coordinator = config.groups.iter().any(|group| {
        let coordinator = config.node.profiles[usize::from(group.profile.0)].timeout;
        coordinator.is_some_and(|coordinator| group.timeout.is_none_or(|timeout| timeout > coordinator))
    });
    outwaits_coordinator && timeout_count(run, MetricOp::Get) > 0.0
}

fn relays_through_queues(config: &RunConfig, run: &RunMetrics) -> bool {
    let stats = run.stats(&Scope::default());
    config.network.regions > 1 && stats.puts_coordinated > 0 && metric_value(run, Metric::StorageUtilization) >= 0.75
}

fn skews_past_timeout(spec: &Spec) -> bool {
    let Some(timeout) = spec.cluster.coordination.write_timeout() else { return false };
    any_action(spec, |action| {
        let Action::Skew(skew) = action else { return false };
        skew.by.0.unsigned_abs() >= timeout.0
            && skew.nodes.0.iter().any(|select| !matches!(select, Select::Client(_) | Select::Clients))
    })
}

/// Returns whether a driver may have reached its limit of requests in flight to one node. Either that many requests
/// timed out, as at an unresponsive node, or the mean number in flight (rate × latency, by Little's law) exceeds the
/// limit.
fn saturates_connections(config: &RunConfig, run: &RunMetrics) -> bool {
    const IN_FLIGHT_MAX: f64 = 1_024.0;
    let has_limit = config.groups.iter().any(|group| group.driver.unresponsive_limits.max_in_flight.is_some());
    let latency_s = metric_value(run, Metric::Latency(MetricOp::Ops, Stat::Mean)) / 1e3;
    let connections = (config.node_names.len() * config.groups.len()).max(1) as f64;
    has_limit && timeout_count(run, MetricOp::Ops) >= IN_FLIGHT_MAX
        || metric_value(run, Metric::Rate(MetricOp::Ops)) * latency_s > IN_FLIGHT_MAX * connections
}

/// Returns whether gets could occupy half of a node's request slots if each kept its slot until the last replica
/// responded, as in Riak. The estimate is rate × waiting time (Little's law). Source: `riak_kv_get_fsm`, which ends
/// after `waiting_read_repair`.
fn late_replicas_fill_slots(config: &RunConfig, run: &RunMetrics) -> bool {
    let Some(limit) = config.node.coordination.admission.limit else { return false };
    let end = run.end();
    let faults = end.faults.iter().filter(|fault| delays_responses(config, fault.step));
    let load_end = end.load_ended_at.or(config.duration).unwrap_or(end.ended_at);
    let lengths = faults.map(|fault| fault.to.map_or(load_end, |to| to.min(load_end)).0.saturating_sub(fault.from.0));
    let longest = Span(lengths.max().unwrap_or(0));
    let timeout = config.node.profiles[0].timeout.unwrap_or(Span::MAX);
    let wait_s = longest.min(timeout).as_secs().max(2.0 * config.network.delay_exceeded(0.5) / 1e9);
    metric_value(run, Metric::Rate(MetricOp::Get)) / config.node_names.len() as f64 * wait_s >= f64::from(limit) / 2.0
}

fn delays_responses(config: &RunConfig, step: u32) -> bool {
    let RunAction::Fault(fault) = &config.steps[step as usize].action else { return false };
    matches!(fault, Fault::Crash { silent: true, .. }) || fault.facts().pauses() || fault.facts().affects_messages()
}

/// Returns the nodes that may join through the script or chaos.
fn joining_nodes<'a>(spec: &'a Spec, name_table: &'a NameTable) -> impl Iterator<Item = &'a NodeInfo> {
    let has_random_joins = spec.chaos.as_ref().is_some_and(|chaos| chaos.join.as_on().is_some());
    let scripted = spec.script.iter().filter_map(|step| match &step.action {
        Action::Join(join) => Some(&name_table.nodes[name_table.node(&join.node)?]),
        _ => None,
    });
    scripted.chain(name_table.nodes.iter().filter(move |node| has_random_joins && !node.member))
}

/// Returns whether a seed node may join with data. Source: `StorageService.shouldBootstrap`.
fn seed_joins(spec: &Spec) -> bool {
    let is_seed = |node: &NodeInfo| spec.cluster.membership.seeds.iter().flatten().any(|seed| seed.0 == node.name);
    spec.cluster.transfer.joins == JoinMode::WithData && joining_nodes(spec, &NameTable::of(spec)).any(is_seed)
}

/// Returns whether a joining node needs allocated tokens in a region with two racks. Source:
/// `TokenAllocation.createStrategy`, which exempts the first node of a new rack.
fn allocates_in_two_racks(spec: &Spec) -> bool {
    let name_table = NameTable::of(spec);
    let is_refused = |joiner: &NodeInfo| {
        let members = name_table.nodes.iter().filter(|node| node.member && node.region == joiner.region);
        let racks: BTreeSet<&String> = members.map(|node| &node.rack).collect();
        let has_tokens = matches!(&spec.cluster.ring, Ring::Tokens(tokens) if tokens.get(&joiner.name).is_some());
        racks.len() == 2 && racks.contains(&joiner.rack) && !has_tokens
    };
    spec.cluster.placement.tokens == TokenChoice::Allocated && joining_nodes(spec, &name_table).any(is_refused)
}

fn has_disk_error(config: &RunConfig) -> bool {
    config.steps.iter().any(|step| step.action.is_fault_that(|facts| facts.fails_disk()))
}

/// Returns whether a network partition includes clients, and requests have timed out.
fn cuts_off_clients(config: &RunConfig, run: &RunMetrics) -> bool {
    let is_client_cut = |action: &RunAction| matches!(action, RunAction::Fault(fault) if fault.is_outage() && fault.links().iter().any(includes_clients));
    config.steps.iter().any(|step| is_client_cut(&step.action)) && timeout_count(run, MetricOp::Ops) > 0.0
}

fn includes_clients(cut: &PartitionSpec) -> bool {
    match cut {
        PartitionSpec::OneWay { from, to } => !from.groups.is_empty() || !to.groups.is_empty(),
        PartitionSpec::Between(sides) => sides.iter().any(|side| !side.groups.is_empty()),
    }
}

/// Returns whether a node may restart after a scripted crash whose effect on the disk satisfies `predicate`.
fn restarts_after(spec: &Spec, predicate: impl Fn(DiskFate) -> bool) -> bool {
    let name_table = NameTable::of(spec);
    let timeline = Timeline::new(spec, &name_table);
    let mut steps = spec.script.iter().enumerate();
    steps.any(
        |(i, step)| matches!(&step.action, Action::Crash(crash) if predicate(crash.disk()) && timeline.may_restart(i)),
    )
}

fn restarts_without_disk(spec: &Spec) -> bool {
    let crashes = spec.chaos.as_ref().and_then(|chaos| chaos.crash.as_on());
    restarts_after(spec, |disk| disk == DiskFate::Lost) || crashes.is_some_and(|crash| crash.disk.lost > 0.0)
}

fn has_repairs(spec: &Spec) -> bool {
    any_action(spec, starts_repair) || spec.cluster.anti_entropy.as_on().is_some_and(|repair| repair.every.is_some())
}

fn starts_repair(action: &Action) -> bool {
    match action {
        Action::Run(run) => run.task == Task::AntiEntropy,
        other => matches!(other, Action::Repair(_)),
    }
}

fn tombstones_expire(spec: &Spec) -> bool {
    let Deletes::Tombstone { keep: Some(keep), .. } = spec.cluster.deletes else { return false };
    let deletes = spec.clients.iter().any(|group| group.deletes())
        || any_action(spec, |action| matches!(action, Action::Delete(_)));
    deletes && spec.duration.is_none_or(|duration| keep < duration + spec.settle)
}

fn has_blind_deletes(spec: &Spec) -> bool {
    let none = PutContext::Rule(ContextRule::None);
    spec.clients.iter().any(|group| group.deletes())
        || spec.script.iter().any(|step| matches!(&step.action, Action::Delete(delete) if delete.context == none))
}

impl Store {
    pub fn name(self) -> String {
        self.encode().as_str().expect("a store is a word").to_string()
    }

    /// Returns the store's official name.
    fn title(self) -> &'static str {
        match self {
            Cassandra41 => "Cassandra 4.1",
            Cassandra50 => "Cassandra 5.0",
            ScyllaDb6 => "ScyllaDB 6",
            Riak3 => "Riak 3",
        }
    }

    fn notices(self, applies: impl Fn(&Trigger) -> bool) -> Vec<Notice> {
        let gaps = GAPS.iter().filter(|gap| gap.stores.contains(&self) && applies(&gap.trigger));
        let notice = |gap: &Gap| {
            Notice::new(gap.kind, format!("differs from {}: {}", self.title(), gap.description))
                .with_subject(NoticeSubject::Gap(gap.description.into()))
        };
        gaps.map(notice).collect()
    }

    /// Returns a notice for each gap that affects a scenario.
    pub(crate) fn scenario_gap_notices(self, spec: &Spec) -> Vec<Notice> {
        self.notices(|trigger| matches!(trigger, Trigger::Scenario(applies) if applies(spec)))
    }

    /// Returns a notice for each gap that affects a run, or none if the run models no store.
    pub fn run_gap_notices(config: &RunConfig, run: &RunMetrics) -> Vec<Notice> {
        let store = Store::ALL.into_iter().find(|store| config.store == Some(store.name()));
        let applies = |trigger: &Trigger| matches!(trigger, Trigger::Run(applies) if applies(config, run));
        store.map_or_else(Vec::new, |store| store.notices(applies))
    }

    /// Renders the table in docs/reference/gaps.md.
    pub fn gaps_table() -> String {
        let row = |gap: &Gap| {
            let names = [(Cassandra41, "Cassandra"), (ScyllaDb6, "ScyllaDB"), (Riak3, "Riak")];
            let names: Vec<&str> =
                names.iter().filter(|(store, _)| gap.stores.contains(store)).map(|entry| entry.1).collect();
            let notice = match gap.trigger {
                Trigger::None => "",
                Trigger::Scenario(_) => "scenario",
                Trigger::Run(_) => "run",
            };
            let doubt = gap.kind.doubt().map_or(String::new(), |_| format!("`{}`", gap.kind.name()));
            format!("| {} | {} | {notice} | {doubt} |\n", names.join(", "), gap.description)
        };
        format!(
            "| store | not modelled | notice | doubt |\n|---|---|---|---|\n{}",
            GAPS.iter().map(row).collect::<String>()
        )
    }
}
