//! What each seed of the built-in profile draws: its cluster, its clients, their pace, and the classes of faults.

use super::draws::{Draws, exponential};
use super::stores::{is_on, put};
use crate::kernel::math::pow;
use crate::kernel::time::Span;
use crate::protocol::config::HeartbeatMode;
use crate::protocol::config::{
    Conflicts, Counting, Deliver, Flush, GossipMode, Pairs, Quorum, RepairMode, StampClock, StandIns, Unavailable,
    WriteCoordinator,
};
use crate::scenario::decode::defaults;
use crate::scenario::json::Node;
use crate::scenario::spec::*;
use crate::version::{MergeRule, NextCounter};
use crate::workload::config::{ContextRule, Pick};

/// A mechanism or a class of faults with its defaults.
const ON: Mechanism<Map<Node>> = Mechanism::On(Map(Vec::new()));
const OFF: Mechanism<Map<Node>> = Mechanism::Off;

pub(super) fn draw_cluster(draws: &mut Draws) {
    let nodes = draws.choose("cluster.nodes", &[(1, 5), (1, 6), (1, 7)]);
    let has_capacities = draws.stream("capacities").chance(0.3);
    let nodes = if has_capacities { capacities(draws, nodes) } else { Nodes::Count(nodes) };
    draws.put("cluster.nodes", &nodes);
    draws.pick("cluster.racks", &[(3, 1u32), (1, 2), (2, 3)]);
    let equal = EqualPartitions { per_node: Some(8), ..defaults() };
    draws.pick(
        "cluster.ring",
        &[
            (4, Ring::EqualPartitions(equal)),
            (2, Ring::RandomTokens(RandomTokens { per_node: 8 })),
            (1, Ring::RandomTokensOverPartitions(RandomTokensOverPartitions { per_node: 4, partitions: 64 })),
        ],
    );
    draws.pick("cluster.replication.quorum", &[(1, Quorum::Sloppy), (1, Quorum::Strict)]);
    let (r, w) = draws.choose("quorum", &[(6, (2u32, 2u32)), (1, (1, 3)), (1, (3, 1)), (2, (2, 3))]);
    draws.put("cluster.replication.r", &r);
    draws.put("cluster.replication.w", &w);
    draws.pick("cluster.replication.stand_in_acks", &[(4, Counting::Count), (1, Counting::Ignore)]);
    let clock = |next, max| {
        Versioning::VectorClock(VectorClock { next, max_entries: OrUnlimited(max), new_id_after_wipe: true })
    };
    let newest = |clock| Versioning::LastWriteWins(LastWriteWins { clock, ..defaults() });
    draws.pick(
        "cluster.versioning",
        &[
            (12, Versioning::Dotted(defaults())),
            (3, clock(NextCounter::LocalMax, None)),
            (2, clock(NextCounter::LocalMax, Some(2))),
            (1, clock(NextCounter::Merged, None)),
            (4, newest(StampClock::Node)),
            (1, newest(StampClock::Client)),
            (1, newest(StampClock::Lamport)),
        ],
    );
    draw_requests(draws);
    draw_repair(draws);
    let retry_every = Span::from_secs(1);
    let phi = Detector::Phi {
        threshold: 4.0,
        window: 1_000,
        heartbeat_every: Span::from_secs(1),
        longest_interval: None,
        heartbeats: HeartbeatMode::Direct,
    };
    draws.pick(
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
    draws.pick("cluster.membership", &modes.map(|(weight, mode)| (weight, Membership { mode, ..defaults() })));
    let kept = Deletes::kept_for;
    draws.pick("cluster.deletes", &[(7, kept(None)), (2, kept(Some(Span::from_secs(10)))), (1, Deletes::Remove)]);
    let plain: Storage = defaults();
    let times = Storage { read: exponential(Span::from_ms(1)), write: exponential(Span::from_ms(2)), ..plain.clone() };
    let flushes_late = Storage { flush: Flush::Every(Span::from_ms(500)), ..plain.clone() };
    let buffer = Mechanism::On(Buffer { count: 10, ..defaults() });
    let buffered = Storage { write: DistSpec::Constant(Span::from_ms(2)), buffer, ..plain.clone() };
    draws.pick("cluster.storage", &[(10, plain.clone()), (3, times), (3, flushes_late), (1, buffered)]);
    draws.pick("cluster.transfer", &[(2, defaults()), (1, Transfer { confirm: false, ..defaults() })]);
}

/// A list of `nodes` nodes, each with its own drawn capacity.
fn capacities(draws: &Draws, nodes: u32) -> Nodes {
    Nodes::List((1..=nodes).map(|number| node_with_drawn_capacity(draws, number)).collect())
}

fn node_with_drawn_capacity(draws: &Draws, number: u32) -> NodeEntry {
    let capacity = [0.5, 1.0, 1.0, 2.0][draws.stream(&format!("capacity.n{number}")).below(4) as usize];
    NodeEntry(NodeSpec { capacity, ..NodeSpec::new(Name(format!("n{number}"))) })
}

/// Draws which node coordinates, and how requests that cannot succeed are handled.
fn draw_requests(draws: &mut Draws) {
    let by = |write_coordinator| Coordination { write_coordinator, ..defaults() };
    draws.pick(
        "cluster.coordination",
        &[
            (8, defaults()),
            (3, by(WriteCoordinator::First)),
            (3, by(WriteCoordinator::Contacted)),
            (4, by(WriteCoordinator::FastestReader)),
            (1, Coordination { conflicts: Conflicts::Refused, ..defaults() }),
        ],
    );
    draws.pick("cluster.coordination.unavailable", &[(2, Unavailable::Tried), (1, Unavailable::AtOnce)]);
}

/// Hints, read repair and anti-entropy.
fn draw_repair(draws: &mut Draws) {
    let every = |seconds| Hints { scan_every: Some(Span::from_secs(seconds)), ..defaults() };
    draws.pick(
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
    let repair = draws.pick(
        "cluster.read_repair",
        &[
            (6, Mechanism::On(defaults())),
            (4, Mechanism::On(ReadRepair { mode: RepairMode::Blocking, ..defaults() })),
            (1, Mechanism::On(ReadRepair { chance: 0.3, ..defaults() })),
            (1, Mechanism::Off),
        ],
    );
    if repair != Mechanism::Off {
        draws.pick("cluster.read_repair.stand_ins", &[(2, StandIns::Repaired), (1, StandIns::PassedOver)]);
    }
    let trees = |seconds, depth, pairs| {
        Mechanism::On(AntiEntropy { every: Some(Span::from_secs(seconds)), depth, pairs, ..defaults() })
    };
    draws.pick(
        "cluster.anti_entropy",
        &[
            (5, trees(3, 4, Pairs::Random)),
            (5, trees(6, 2, Pairs::Random)),
            (4, trees(5, 4, Pairs::InTurn)),
            (1, Mechanism::Off),
        ],
    );
}

pub(super) fn draw_clients(draws: &mut Draws) {
    let count = draws.choose("clients.users.keys", &[(1, 1), (1, 2), (2, 20)]);
    for group in ["users", "readers"] {
        draws.put(&format!("clients.{group}.keys"), &KeyChoice::Uniform(KeyCount { count }));
    }
    let data = draws.pick(
        "clients.users.data",
        &[
            (4, Data::Set(MergeRule::SetUnion)),
            (2, Data::Set(MergeRule::SetOrSet)),
            (3, Data::Blob(MergeRule::BlobNewest)),
            (1, Data::Counter(MergeRule::CounterSum)),
        ],
    );
    let contexts = [(6, ContextRule::LastSeen), (2, ContextRule::LastRead), (2, ContextRule::None)];
    draws.pick("clients.users.context", &contexts);
    let polling = Polling { poll: Span::from_secs(5), ..defaults() };
    let first = Among::Of(Selector(vec![Select::Node(Name("n1".into()))]));
    draws.pick(
        "clients.users.routing",
        &[
            (5, Routing::LoadBalancer(defaults())),
            (2, Routing::LoadBalancer(LoadBalancer { pick: Pick::Sticky, ..defaults() })),
            (1, Routing::LoadBalancer(LoadBalancer { among: first, ..defaults() })),
            (2, Routing::RingAware(polling.clone())),
            (2, Routing::ClientDriven(polling)),
        ],
    );
    draws.put("clients.readers.data", &data);
    draws.pick("clients.users.count", &[(6, 5u32), (2, 3), (2, 1)]);
    draws.pick("clients.readers.count", &[(2, 1u32), (1, 3)]);
    draws.pick("clients.users.retries", &[(2, 0u32), (1, 2)]);
}

/// The operations per session in the profile, and the time that one takes, including timeouts.
const OPERATIONS: f64 = 200.0;
const OPERATION_MS: f64 = 5.0;

/// Draws the think time of sessions, from 0.1 to 300 ms with a median of about 40, and a duration to match. Faults then
/// occur while sessions are active, and the amount of work is the same at any pace.
pub(super) fn draw_pace(draws: &mut Draws) {
    let unit = draws.stream("think").unit();
    let think_ms = 0.1 * pow(3_000.0, 1.0 - unit * unit);
    let think = exponential(Span::from_us((think_ms * 1_000.0) as u64));
    for group in ["users", "readers"] {
        let arrival = Arrival::Closed(ClosedArrival { think: think.clone() });
        draws.put(&format!("clients.{group}.arrival"), &arrival);
    }
    draws.chaos_for = Span::from_ms((OPERATIONS * (think_ms + OPERATION_MS)) as u64);
    draws.put("duration", &draws.chaos_for.clone());
}

/// Draws the classes of faults, and the effect of crashes on disks. The classes are fixed before the run, so that a
/// property can be asserted whenever the faults that would violate it are absent.
pub(super) fn draw_classes(draws: &mut Draws) {
    draws.put("chaos.present", &Fraction(1.0));
    let [crash, _, _, cut, _] = ["crash", "pause", "slow", "cut", "link"]
        .map(|class| draws.pick(&format!("chaos.{class}"), &[(1, ON), (1, OFF)]).as_on().is_some());
    if cut {
        let nodes = Selector(vec![Select::All]);
        let everybody = Selector(vec![Select::All, Select::Clients]);
        draws.pick("chaos.cut.among", &[(3, nodes), (1, everybody)]);
    }
    draws.pick("chaos.skew", &[(1, ON), (3, OFF)]);
    // Data loss and membership changes void many guarantees, so most runs have neither.
    let loses_data = draws.stream("loses_data").chance(0.25);
    if loses_data {
        draws.pick("chaos.wipe", &[(1, ON), (1, OFF)]);
    }
    if draws.stream("moves").chance(0.25) {
        draws.put("cluster.spares", &2u32);
        draws.put("chaos.join", &ON);
        draws.put("chaos.leave", &ON);
    }
    if crash {
        let disk = |kept, tail_lost, lost| DiskWeights { kept, tail_lost, lost };
        let disks = if loses_data {
            [(2, disk(2.0, 2.0, 1.0)), (1, disk(1.0, 0.0, 1.0))]
        } else {
            [(2, disk(1.0, 0.0, 0.0)), (1, disk(1.0, 1.0, 0.0))]
        };
        draws.pick("chaos.crash.disk", &disks);
        // A process that restarts immediately receives responses to the requests of its previous incarnation.
        if draws.stream("crash.brief").chance(0.2) {
            draws.put("chaos.crash.for", &exponential(Span::from_ms(5)));
        }
    }
}

/// With several writers linearizability is not asserted, and its search would take a third of the time of `check`.
pub(super) fn limit_search(draws: &mut Draws) {
    if draws.get("clients.users.count") != Some(1u32) {
        draws.put("measure.check_budget", &2_000u64);
    }
}

/// Configures everything that linearizable reads and session guarantees need: strict quorums, durable writes, reads
/// that write back, and one writer with one coordinator. Each of these is also drawn independently, but they would
/// coincide in only one of a thousand seeds.
pub(super) fn configure_as_register(draws: &mut Draws) {
    draws.put("cluster.replication.quorum", &Quorum::Strict);
    if draws.get("cluster.replication.r") == Some(1u32) {
        draws.put("cluster.replication.r", &2u32);
    }
    draws.put("cluster.versioning", &Versioning::Dotted(defaults()));
    draws.put("cluster.read_repair", &Mechanism::On(ReadRepair { mode: RepairMode::Blocking, ..defaults() }));
    draws.put("cluster.deletes", &Deletes::kept_for(None));
    draws.put("clients.users.count", &1u32);
    draws.put("clients.users.retries", &0u32);
    let contacted = Coordination { write_coordinator: WriteCoordinator::Contacted, ..defaults() };
    draws.put("cluster.coordination", &contacted);
    if draws.get("clients.users.context") == Some(ContextRule::None) {
        draws.put("clients.users.context", &ContextRule::LastSeen);
    }
    let is_safe = |storage: Storage| storage.flush == Flush::BeforeAck && storage.buffer == Mechanism::Off;
    if !draws.get("cluster.storage").is_some_and(is_safe) {
        draws.put::<Storage>("cluster.storage", &defaults());
    }
    draws.put("cluster.spares", &0u32);
    for class in ["wipe", "join", "leave"] {
        draws.put(&format!("chaos.{class}"), &OFF);
    }
    if draws.get::<DiskWeights>("chaos.crash.disk").is_some() {
        draws.put("chaos.crash.disk", &DiskWeights { kept: 1.0, tail_lost: 0.0, lost: 0.0 });
    }
}

/// Skews only the clocks of nodes, not those of clients that assign timestamps, so that each seeded bug stays in the
/// seeds that catch it. With a store, clients are skewed too.
pub(super) fn skew_only_nodes(draws: &mut Draws) {
    let Some(Versioning::LastWriteWins(timestamps)) = draws.get("cluster.versioning") else { return };
    let is_open = is_on(draws, "chaos.skew") && draws.get::<Node>("chaos.skew.among").is_none();
    if timestamps.clock == StampClock::Client && is_open {
        let members = match draws.get("cluster.nodes").expect("every seed draws its nodes") {
            Nodes::Count(count) => count as usize,
            Nodes::List(nodes) => nodes.len(),
        };
        put(draws, "chaos.skew.among", (1..=members).map(|number| format!("n{number}")).collect());
    }
}
