//! The main per-seed choices of the built-in profile: the cluster, the clients, their pace, and the fault classes.

use dynamo_sim_core::kernel::{Span, pow};
use dynamo_sim_core::protocol::{
    Conflicts, Counting, Deliver, Flush, GossipMode, HeartbeatMode, Pairs, Quorum, RepairMode, StampClock, StandIns,
    Unavailable, WriteCoordinator,
};
use dynamo_sim_core::version::{MergeRule, NextCounter};
use dynamo_sim_core::workload::{ContextRule, LoadBalancingStrategy};

use super::sampler::{FieldSampler, exponential};
use super::stores::{is_enabled, set_json};
use crate::decode::defaults;
use crate::spec::*;
use crate::syntax::json::Node;

/// Enables a mechanism or a fault class with its defaults.
const ON: Mechanism<Map<Node>> = Mechanism::On(Map(Vec::new()));
const OFF: Mechanism<Map<Node>> = Mechanism::Off;

pub(super) fn sample_cluster(sampler: &mut FieldSampler) {
    let nodes = sampler.choose("cluster.nodes", &[(1, 5), (1, 6), (1, 7)]);
    let has_capacities = sampler.stream("capacities").chance(0.3);
    let nodes = if has_capacities { nodes_with_capacities(sampler, nodes) } else { Nodes::Count(nodes) };
    sampler.set("cluster.nodes", &nodes);
    sampler.choose_and_set("cluster.racks", &[(3, 1u32), (1, 2), (2, 3)]);
    let equal = EqualPartitions { per_node: Some(8), ..defaults() };
    sampler.choose_and_set(
        "cluster.ring",
        &[
            (4, Ring::EqualPartitions(equal)),
            (2, Ring::RandomTokens(RandomTokens { per_node: 8 })),
            (1, Ring::RandomTokensOverPartitions(RandomTokensOverPartitions { per_node: 4, partitions: 64 })),
        ],
    );
    sampler.choose_and_set("cluster.replication.quorum", &[(1, Quorum::Sloppy), (1, Quorum::Strict)]);
    let (r, w) = sampler.choose("quorum", &[(6, (2u32, 2u32)), (1, (1, 3)), (1, (3, 1)), (2, (2, 3))]);
    sampler.set("cluster.replication.r", &r);
    sampler.set("cluster.replication.w", &w);
    sampler.choose_and_set("cluster.replication.stand_in_acks", &[(4, Counting::Count), (1, Counting::Ignore)]);
    let clock = |next, max| {
        Versioning::VectorClock(VectorClock { next, max_entries: OrUnlimited(max), new_id_after_wipe: true })
    };
    let last_write_wins = |clock| Versioning::LastWriteWins(LastWriteWins { clock, ..defaults() });
    sampler.choose_and_set(
        "cluster.versioning",
        &[
            (12, Versioning::Dotted(defaults())),
            (3, clock(NextCounter::LocalMax, None)),
            (2, clock(NextCounter::LocalMax, Some(2))),
            (1, clock(NextCounter::Merged, None)),
            (4, last_write_wins(StampClock::Node)),
            (1, last_write_wins(StampClock::Client)),
            (1, last_write_wins(StampClock::Lamport)),
        ],
    );
    sample_coordination(sampler);
    sample_repair(sampler);
    let retry_every = Span::from_secs(1);
    let phi = Detector::Phi {
        threshold: 4.0,
        window: 1_000,
        heartbeat_every: Span::from_secs(1),
        longest_interval: None,
        heartbeats: HeartbeatMode::Direct,
    };
    sampler.choose_and_set(
        "cluster.detector",
        &[
            (6, Detector::Local { failures: 1, retry_every }),
            (2, Detector::Local { failures: 3, retry_every }),
            (3, Detector::Gossiped { failures: 1, retry_every }),
            (3, phi),
            (8, Detector::Perfect),
        ],
    );
    let modes = [(4, GossipMode::PushPull), (1, GossipMode::Push), (1, GossipMode::Pull)];
    sampler
        .choose_and_set("cluster.membership", &modes.map(|(weight, mode)| (weight, Membership { mode, ..defaults() })));
    let keep_for = Deletes::kept_for;
    sampler.choose_and_set(
        "cluster.deletes",
        &[(7, keep_for(None)), (2, keep_for(Some(Span::from_secs(10)))), (1, Deletes::Remove)],
    );
    let default_storage: Storage = defaults();
    let with_latency = Storage {
        read: exponential(Span::from_ms(1)),
        write: exponential(Span::from_ms(2)),
        ..default_storage.clone()
    };
    let flushes_late = Storage { flush: Flush::Every(Span::from_ms(500)), ..default_storage.clone() };
    let buffer = Mechanism::On(Buffer { count: 10, ..defaults() });
    let buffered = Storage { write: DistSpec::Constant(Span::from_ms(2)), buffer, ..default_storage.clone() };
    sampler.choose_and_set(
        "cluster.storage",
        &[(10, default_storage.clone()), (3, with_latency), (3, flushes_late), (1, buffered)],
    );
    sampler.choose_and_set("cluster.transfer", &[(2, defaults()), (1, Transfer { confirm: false, ..defaults() })]);
}

/// Returns a list of `nodes` nodes, each with its own sampled capacity.
fn nodes_with_capacities(sampler: &FieldSampler, nodes: u32) -> Nodes {
    Nodes::List((1..=nodes).map(|number| node_with_random_capacity(sampler, number)).collect())
}

fn node_with_random_capacity(sampler: &FieldSampler, number: u32) -> NodeEntry {
    let capacity = [0.5, 1.0, 1.0, 2.0][sampler.stream(&format!("capacity.n{number}")).below(4) as usize];
    NodeEntry(NodeSpec { capacity, ..NodeSpec::new(Name(format!("n{number}"))) })
}

/// Samples which node coordinates, and how requests that cannot succeed are handled.
fn sample_coordination(sampler: &mut FieldSampler) {
    let coordinated_by = |write_coordinator| Coordination { write_coordinator, ..defaults() };
    sampler.choose_and_set(
        "cluster.coordination",
        &[
            (8, defaults()),
            (3, coordinated_by(WriteCoordinator::First)),
            (3, coordinated_by(WriteCoordinator::Contacted)),
            (4, coordinated_by(WriteCoordinator::FastestReader)),
            (1, Coordination { conflicts: Conflicts::Refused, ..defaults() }),
        ],
    );
    sampler.choose_and_set("cluster.coordination.unavailable", &[(2, Unavailable::Tried), (1, Unavailable::AtOnce)]);
}

/// Samples hints, read repair and anti-entropy.
fn sample_repair(sampler: &mut FieldSampler) {
    let every = |seconds| Hints { scan_every: Some(Span::from_secs(seconds)), ..defaults() };
    sampler.choose_and_set(
        "cluster.hints",
        &[
            (6, Mechanism::On(every(2))),
            (6, Mechanism::On(Hints { deliver: Deliver::Recovery, ..every(5) })),
            (2, Mechanism::On(Hints { ttl: Some(Span::from_secs(2)), ..every(2) })),
            (1, Mechanism::On(Hints { max_per_node: Some(3), ..every(5) })),
            (3, Mechanism::On(Hints { recovered_node: RecoveredNode::Waits, ..every(3) })),
            (1, Mechanism::Off),
        ],
    );
    let repair = sampler.choose_and_set(
        "cluster.read_repair",
        &[
            (6, Mechanism::On(defaults())),
            (4, Mechanism::On(ReadRepair { mode: RepairMode::Blocking, ..defaults() })),
            (1, Mechanism::On(ReadRepair { chance: 0.3, ..defaults() })),
            (1, Mechanism::Off),
        ],
    );
    if repair != Mechanism::Off {
        sampler.choose_and_set("cluster.read_repair.stand_ins", &[(2, StandIns::Repaired), (1, StandIns::PassedOver)]);
    }
    let trees = |seconds, depth, pairs| {
        Mechanism::On(AntiEntropy { every: Some(Span::from_secs(seconds)), depth, pairs, ..defaults() })
    };
    sampler.choose_and_set(
        "cluster.anti_entropy",
        &[
            (5, trees(3, 4, Pairs::Random)),
            (5, trees(6, 2, Pairs::Random)),
            (4, trees(5, 4, Pairs::InTurn)),
            (1, Mechanism::Off),
        ],
    );
}

pub(super) fn sample_clients(sampler: &mut FieldSampler) {
    let count = sampler.choose("clients.users.keys", &[(1, 1), (1, 2), (2, 20)]);
    for group in ["users", "readers"] {
        sampler.set(&format!("clients.{group}.keys"), &KeyChoice::Uniform(KeyCount { count }));
    }
    let data = sampler.choose_and_set(
        "clients.users.data",
        &[
            (4, Data::Set(MergeRule::SetUnion)),
            (2, Data::Set(MergeRule::SetOrSet)),
            (3, Data::Blob(MergeRule::BlobNewest)),
            (1, Data::Counter(MergeRule::CounterSum)),
        ],
    );
    let contexts = [(6, ContextRule::LastSeen), (2, ContextRule::LastRead), (2, ContextRule::None)];
    sampler.choose_and_set("clients.users.context", &contexts);
    let polling = Polling { poll: Span::from_secs(5), ..defaults() };
    let first_node = Among::Of(Selector(vec![Select::Node(Name("n1".into()))]));
    sampler.choose_and_set(
        "clients.users.routing",
        &[
            (5, Routing::LoadBalancer(defaults())),
            (2, Routing::LoadBalancer(LoadBalancer { pick: LoadBalancingStrategy::Sticky, ..defaults() })),
            (1, Routing::LoadBalancer(LoadBalancer { among: first_node, ..defaults() })),
            (2, Routing::RingAware(polling.clone())),
            (2, Routing::ClientDriven(polling)),
        ],
    );
    sampler.set("clients.readers.data", &data);
    sampler.choose_and_set("clients.users.count", &[(6, 5u32), (2, 3), (2, 1)]);
    sampler.choose_and_set("clients.readers.count", &[(2, 1u32), (1, 3)]);
    sampler.choose_and_set("clients.users.retries", &[(2, 0u32), (1, 2)]);
}

/// The number of operations that each session of the built-in profile issues. `OPERATION_MS` is the assumed duration of
/// one operation, including timeouts.
const OPERATIONS_PER_SESSION: f64 = 200.0;
const OPERATION_MS: f64 = 5.0;

/// Samples the mean think time of sessions, from 0.1 to 300 ms with a median of about 40 ms. The run's duration is set
/// to the time that the sessions then need for their operations. So faults occur while sessions are active, and every
/// seed does the same amount of work.
pub(super) fn sample_pace(sampler: &mut FieldSampler) {
    let unit = sampler.stream("think").unit();
    let think_ms = 0.1 * pow(3_000.0, 1.0 - unit * unit);
    let think = exponential(Span::from_us((think_ms * 1_000.0) as u64));
    for group in ["users", "readers"] {
        let arrival = Arrival::Closed(ClosedArrival { think: think.clone() });
        sampler.set(&format!("clients.{group}.arrival"), &arrival);
    }
    sampler.chaos_duration = Span::from_ms((OPERATIONS_PER_SESSION * (think_ms + OPERATION_MS)) as u64);
    sampler.set("duration", &sampler.chaos_duration.clone());
}

/// Samples the fault classes and the effect of crashes on disks. The classes are fixed before the run, so that a
/// property can be asserted whenever the faults that would violate it are absent.
pub(super) fn sample_fault_classes(sampler: &mut FieldSampler) {
    sampler.set("chaos.present", &Fraction(1.0));
    let [crash, _, _, cut, _] = ["crash", "pause", "slow", "cut", "link"]
        .map(|class| sampler.choose_and_set(&format!("chaos.{class}"), &[(1, ON), (1, OFF)]).as_on().is_some());
    if cut {
        let nodes = Selector(vec![Select::All]);
        let nodes_and_clients = Selector(vec![Select::All, Select::Clients]);
        sampler.choose_and_set("chaos.cut.among", &[(3, nodes), (1, nodes_and_clients)]);
    }
    sampler.choose_and_set("chaos.skew", &[(1, ON), (3, OFF)]);
    // Data loss and membership changes void many guarantees, so most runs have neither.
    let loses_data = sampler.stream("loses_data").chance(0.25);
    if loses_data {
        sampler.choose_and_set("chaos.wipe", &[(1, ON), (1, OFF)]);
    }
    if sampler.stream("moves").chance(0.25) {
        sampler.set("cluster.spares", &2u32);
        sampler.set("chaos.join", &ON);
        sampler.set("chaos.leave", &ON);
    }
    if crash {
        let disk = |kept, tail_lost, lost| DiskWeights { kept, tail_lost, lost };
        let disks = if loses_data {
            [(2, disk(2.0, 2.0, 1.0)), (1, disk(1.0, 0.0, 1.0))]
        } else {
            [(2, disk(1.0, 0.0, 0.0)), (1, disk(1.0, 1.0, 0.0))]
        };
        sampler.choose_and_set("chaos.crash.disk", &disks);
        // Sometimes make crashes very brief, so that a restarted process receives responses to requests that it sent
        // before the crash.
        if sampler.stream("crash.brief").chance(0.2) {
            sampler.set("chaos.crash.for", &exponential(Span::from_ms(5)));
        }
    }
}

/// Lets the crashes of some runs take down whole racks, regions or clusters.
pub(super) fn sample_crash_scope(sampler: &mut FieldSampler) {
    if is_enabled(sampler, "chaos.crash") && sampler.stream("crash.has_scope").chance(0.15) {
        let domain =
            sampler.choose("crash.scope", &[(2, CrashScope::Rack), (1, CrashScope::Region), (1, CrashScope::Cluster)]);
        sampler.set("chaos.crash.scope", &OneOrMany::Many(vec![CrashScope::Node, domain]));
    }
}

/// Lowers the budget of the linearizability search if there are several writers. Linearizability is not asserted in
/// that case, yet a full search would take a third of the running time of `check`.
pub(super) fn limit_linearizability_search(sampler: &mut FieldSampler) {
    if sampler.get("clients.users.count") != Some(1u32) {
        sampler.set("measure.check_budget", &2_000u64);
    }
}

/// Configures everything that linearizable reads and session guarantees need: strict quorums, durable writes, reads
/// that write back, and one writer with one coordinator. Each of these is also sampled independently, but they would
/// coincide in only one of a thousand seeds.
pub(super) fn configure_as_register(sampler: &mut FieldSampler) {
    sampler.set("cluster.replication.quorum", &Quorum::Strict);
    if sampler.get("cluster.replication.r") == Some(1u32) {
        sampler.set("cluster.replication.r", &2u32);
    }
    sampler.set("cluster.versioning", &Versioning::Dotted(defaults()));
    sampler.set("cluster.read_repair", &Mechanism::On(ReadRepair { mode: RepairMode::Blocking, ..defaults() }));
    sampler.set("cluster.deletes", &Deletes::kept_for(None));
    sampler.set("clients.users.count", &1u32);
    sampler.set("clients.users.retries", &0u32);
    let contacted = Coordination { write_coordinator: WriteCoordinator::Contacted, ..defaults() };
    sampler.set("cluster.coordination", &contacted);
    if sampler.get("clients.users.context") == Some(ContextRule::None) {
        sampler.set("clients.users.context", &ContextRule::LastSeen);
    }
    let is_durable = |storage: Storage| storage.flush == Flush::BeforeAck && storage.buffer == Mechanism::Off;
    if !sampler.get("cluster.storage").is_some_and(is_durable) {
        sampler.set::<Storage>("cluster.storage", &defaults());
    }
    sampler.set("cluster.spares", &0u32);
    for class in ["wipe", "join", "leave"] {
        sampler.set(&format!("chaos.{class}"), &OFF);
    }
    if sampler.get::<DiskWeights>("chaos.crash.disk").is_some() {
        sampler.set("chaos.crash.disk", &DiskWeights { kept: 1.0, tail_lost: 0.0, lost: 0.0 });
    }
}

/// Restricts clock skew to the nodes. By default it also affects clients that timestamp their own writes, which would
/// change which seeds catch the deliberate bugs in `tests/mutants`. This is not called for a scenario with a `store`,
/// so there clients are skewed too.
pub(super) fn skew_only_nodes(sampler: &mut FieldSampler) {
    let Some(Versioning::LastWriteWins(timestamps)) = sampler.get("cluster.versioning") else { return };
    let skews_everyone = is_enabled(sampler, "chaos.skew") && sampler.get::<Node>("chaos.skew.among").is_none();
    if timestamps.clock == StampClock::Client && skews_everyone {
        let members = match sampler.get("cluster.nodes").expect("every seed draws its nodes") {
            Nodes::Count(count) => count as usize,
            Nodes::List(nodes) => nodes.len(),
        };
        set_json(sampler, "chaos.skew.among", (1..=members).map(|number| format!("n{number}")).collect());
    }
}
