//! A series of scenarios, called rungs, from the conditions of the WARS model up to the user's scenario. Each rung adds
//! one mechanism that the model leaves out (Bailis et al., "Probabilistically Bounded Staleness", §5.1 and §6).
//!
//! A rung is built by removing from the scenario the mechanisms of all rungs above it.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{Quorum, WriteCoordinator};
use dynamo_sim_core::workload::Spacing;
use dynamo_sim_scenario::spec::{
    AdmissionLimits, Among, Arrival, ClientGroup, DistSpec, Fraction, KeyChoice, LoadBalancer, Location, Mechanism,
    Mix, Name, NodeEntry, NodeSpec, Nodes, OpenArrival, OrNever, OrUnlimited, Rate, Routing, Select, Selector, Spec,
};
use dynamo_sim_scenario::values::parse_rate;
use dynamo_sim_scenario::{NameTable, defaults};

/// The mechanism that a rung adds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Rung {
    /// The network hop between clients and the nodes that they contact.
    ClientHop,
    /// Coordinators that are replicas, and operations that are forwarded to one.
    Routing,
    /// Message loss, duplication, ordering and bandwidth.
    Network,
    /// Service times, queues, caches and buffers.
    Storage,
    /// Shared keys and the rest of the clients' workload.
    Workload,
    /// Timeouts, retries and stand-ins.
    Timeouts,
    /// The script, random faults and gossip.
    Faults,
    /// Hinted handoff.
    Hints,
    /// Read repair.
    ReadRepair,
    /// Anti-entropy.
    AntiEntropy,
}

impl Rung {
    /// All rungs, lowest first.
    pub(crate) const ALL: [Rung; 10] = [
        Rung::ClientHop,
        Rung::Routing,
        Rung::Network,
        Rung::Storage,
        Rung::Workload,
        Rung::Timeouts,
        Rung::Faults,
        Rung::Hints,
        Rung::ReadRepair,
        Rung::AntiEntropy,
    ];

    /// Returns a short name for the mechanism that the rung adds.
    pub(crate) const fn brings(self) -> &'static str {
        match self {
            Rung::ClientHop => "client hop",
            Rung::Routing => "replicas coordinate",
            Rung::Network => "loss, order, pipes",
            Rung::Storage => "storage",
            Rung::Timeouts => "timeouts, stand-ins",
            Rung::Faults => "faults, gossip",
            Rung::Hints => "hints",
            Rung::ReadRepair => "read repair",
            Rung::AntiEntropy => "anti-entropy",
            Rung::Workload => "workload",
        }
    }

    /// Removes this rung's mechanism from `spec`. `full_spec` is the scenario with all rungs.
    fn remove_from(self, spec: &mut Spec, full_spec: &Spec, name_table: &NameTable) {
        match self {
            Rung::ClientHop if spec.clients.iter().any(is_client_driven) => {}
            Rung::ClientHop => spec.network.client = Some(DistSpec::Constant(Span::ZERO)),
            Rung::Routing => use_dedicated_coordinators(spec, full_spec, name_table),
            Rung::Network => simplify_network(spec),
            Rung::Storage => spec.cluster.storage = defaults(),
            Rung::Timeouts => disable_timeouts(spec),
            Rung::Faults => {
                spec.script.clear();
                spec.chaos = None;
                spec.failures = None;
                spec.cluster.membership.gossip_every = OrNever(None);
            }
            Rung::Hints => spec.cluster.hints = Mechanism::Off,
            Rung::ReadRepair => spec.cluster.read_repair = Mechanism::Off,
            Rung::AntiEntropy => spec.cluster.anti_entropy = Mechanism::Off,
            Rung::Workload => spec.clients.iter_mut().for_each(simplify_workload),
        }
    }
}

/// Returns the scenario without its expectations, and without the mechanisms of rung number `from` and all rungs above
/// it.
pub(crate) fn below(spec: &Spec, from: usize) -> Spec {
    let name_table = NameTable::of(spec);
    let mut reduced = Spec { expect: Vec::new(), series: Vec::new(), show: None, ..spec.clone() };
    for rung in Rung::ALL[from..].iter().rev() {
        rung.remove_from(&mut reduced, spec, &name_table);
    }
    reduced
}

/// Returns whether a group's clients coordinate their own requests. Their messages to the nodes are then the
/// coordinator-to-replica messages of the WARS model, not an extra client hop.
fn is_client_driven(group: &ClientGroup) -> bool {
    matches!(group.routing, Routing::ClientDriven(_))
}

/// Adds a coordinator-only node next to each data node that clients may contact, and routes clients to these nodes
/// instead. The clients lose their location, so they reach every coordinator as fast as a node in their own region.
fn use_dedicated_coordinators(spec: &mut Spec, full_spec: &Spec, name_table: &NameTable) {
    spec.cluster.coordination.write_coordinator = WriteCoordinator::Contacted;
    let mut coordinators = CoordinatorNodes { name_table, names: vec![None; name_table.nodes.len()] };
    let mut groups = Vec::new();
    for (group, original) in spec.clients.iter().zip(&full_spec.clients) {
        // A session that reads others' writes uses a different coordinator than the writer, perhaps in another region.
        let reads_own_writes = original.normalized_mix().write_then_read > 0.0;
        groups.extend(if is_client_driven(group) {
            vec![group.clone()]
        } else {
            coordinators.reroute(group, reads_own_writes)
        });
    }
    spec.clients = groups;
    if coordinators.names.iter().all(Option::is_none) {
        return;
    }
    *spec = name_table.listed(spec);
    let Nodes::List(nodes) = &mut spec.cluster.nodes else { unreachable!("nodes are listed") };
    for (node, name) in name_table.nodes.iter().zip(&coordinators.names) {
        nodes.extend(name.clone().map(|name| {
            let region = Some(Name(node.region.clone()));
            let rack = Some(Name(node.rack.clone()));
            NodeEntry(NodeSpec { region, rack, capacity: 0.0, ..NodeSpec::new(name) })
        }));
    }
    // List the regions explicitly, so that they keep their indices now that each node names its region.
    if name_table.regions.len() > 1 {
        spec.cluster.regions = name_table.regions.iter().cloned().map(Name).collect();
    }
    // A coordinator-only node gets the same link settings as its data node.
    for link in &mut spec.network.links {
        for end in link.between.iter_mut().flatten().chain(&mut link.from).chain(&mut link.to) {
            let added = end.0.iter().filter_map(|part| match part {
                Select::Node(name) => coordinators.names[name_table.node(name)?].clone().map(Select::Node),
                _ => None,
            });
            let added: Vec<Select> = added.collect();
            end.0.extend(added);
        }
    }
}

/// The coordinator-only nodes that are added to a scenario.
struct CoordinatorNodes<'a> {
    name_table: &'a NameTable,
    /// For each data node, the name of its coordinator-only node, if it has one.
    names: Vec<Option<Name>>,
}

impl CoordinatorNodes<'_> {
    /// Returns a routing to the coordinator-only counterparts of the members that satisfy `predicate`.
    fn route_to(&mut self, predicate: impl Fn(usize) -> bool) -> Routing {
        let nodes = &self.name_table.nodes;
        let mut contacted = Vec::new();
        for index in (0..nodes.len()).filter(|&index| nodes[index].member && predicate(index)) {
            let mut name = nodes[index].name.clone();
            if nodes[index].capacity > 0.0 {
                name = format!("beside-{}", index + 1);
                while self.name_table.node(&name).is_some() {
                    name.push('-');
                }
                self.names[index] = Some(Name(name.clone()));
            }
            contacted.push(Select::Node(Name(name)));
        }
        Routing::LoadBalancer(LoadBalancer { among: Among::Of(Selector(contacted)), ..defaults() })
    }

    /// Reroutes a group to coordinators that are not replicas. The group is split by region if it is spread over
    /// several and its sessions read their own writes.
    fn reroute(&mut self, group: &ClientGroup, reads_own_writes: bool) -> Vec<ClientGroup> {
        let name_table = self.name_table;
        let with_routing = |routing: Routing| ClientGroup { routing, location: Location::Nowhere, ..group.clone() };
        if let Routing::LoadBalancer(LoadBalancer { among: Among::Of(among), .. }) = &group.routing {
            // Nodes that are selected at random or by key are not known here, so all nodes are used in that case.
            let chosen = name_table.nodes_of(among);
            return vec![with_routing(
                self.route_to(|index| chosen.as_ref().is_none_or(|nodes| nodes.contains(&index))),
            )];
        }
        // A ring-aware client contacts a replica of its key, which may be any node, so it gets all coordinators.
        let is_ring_aware = matches!(group.routing, Routing::RingAware(_));
        let region = match &group.location {
            Location::Region(region) => Some(&region.0),
            Location::Rack(rack) => name_table.racks.iter().find(|(name, _)| *name == rack.0).map(|(_, region)| region),
            Location::Spread | Location::Nowhere => None,
        };
        if let Some(region) = region
            && !is_ring_aware
        {
            return vec![with_routing(self.route_to(|index| name_table.nodes[index].region == *region))];
        }
        if is_ring_aware || !reads_own_writes || group.location == Location::Nowhere || name_table.regions.len() < 2 {
            return vec![with_routing(self.route_to(|_| true))];
        }
        let regions = name_table.regions.len() as u32;
        let parts = name_table.regions.iter().enumerate().filter_map(|(region_index, region)| {
            // Each region has its share of the sessions, and of the rate.
            let count = (group.count + regions - 1 - region_index as u32) / regions;
            let mut part = with_routing(self.route_to(|index| name_table.nodes[index].region == *region));
            part.name = Name(format!("{}-{}", group.name, region_index + 1));
            part.count = count;
            if let Arrival::Open(open) = &mut part.arrival {
                open.rate = scale_rate(open.rate, f64::from(count) / f64::from(group.count));
            }
            (count > 0).then_some(part)
        });
        parts.collect()
    }
}

/// Scales a rate by `fraction`, rounded to nine decimals.
fn scale_rate(rate: Rate, fraction: f64) -> Rate {
    let rounded = parse_rate(&format!("{:.9}/s", rate.events * fraction)).expect("it is a rate");
    Rate { events: rounded.events, ..rate }
}

fn simplify_network(spec: &mut Spec) {
    let network = &mut spec.network;
    network.loss = Fraction(0.0);
    network.duplicate = Fraction(0.0);
    network.bandwidth = OrUnlimited(None);
    network.fifo = false;
    network.links.retain(|link| link.delay.is_some());
    for link in &mut network.links {
        link.loss = None;
        link.duplicate = None;
        link.bandwidth = None;
        link.fifo = None;
    }
}

fn disable_timeouts(spec: &mut Spec) {
    spec.cluster.coordination.timeout = OrNever(None);
    spec.cluster.coordination.put_timeout = None;
    spec.cluster.coordination.admission = AdmissionLimits::NONE;
    spec.cluster.coordination.peer_timeout = OrNever(None);
    spec.cluster.replication.quorum = Quorum::Strict;
    for group in &mut spec.clients {
        group.timeout = OrNever(None);
        group.retries = 0;
        group.quorum = None;
    }
}

/// Simplifies a group's workload so that each operation writes a new key and reads it immediately.
fn simplify_workload(group: &mut ClientGroup) {
    let arrival = match &group.arrival {
        Arrival::Open(open) => Arrival::Open(OpenArrival { phases: Vec::new(), ..open.clone() }),
        Arrival::Closed(closed) => Arrival::Closed(closed.clone()),
        Arrival::Trace(_) => {
            let rate = Rate { events: 1_000.0, per: Span::from_secs(1) };
            Arrival::Open(OpenArrival { rate, spacing: Spacing::Poisson, phases: Vec::new() })
        }
    };
    let ClientGroup { arrival, key_prefix, preload, read_after, data, value_size, context, one_at_a_time, .. } =
        ClientGroup::new(group.name.clone(), arrival);
    let mix = Mix { write_then_read: 1.0, ..defaults() };
    *group = ClientGroup {
        arrival,
        keys: KeyChoice::New,
        key_prefix,
        preload,
        mix,
        read_after,
        data,
        value_size,
        context,
        one_at_a_time,
        scrambled: false,
        fan_out: None,
        spread_trace: None,
        trace_rate: None,
        trace_overlaps: None,
        ..group.clone()
    };
}

#[cfg(test)]
mod tests {
    use dynamo_sim_scenario::source::Memory;
    use dynamo_sim_scenario::{Decode, load};
    use serde_json::json;

    use super::*;

    const FILE: &str = r#"{ "version": 1, "duration": "2s",
        "cluster": { "nodes": 4, "regions": ["e", "w"], "read_repair": { "mode": "blocking" }, "storage": { "read": "1ms" } },
        "network": { "between_regions": "40ms", "loss": 0.01,
          "links": [ { "between": ["n1", "n2"], "delay": "7ms" }, { "from": "n3", "to": "n4", "fifo": true } ] },
        "clients": [ { "name": "users", "count": 3, "arrival": { "open": { "rate": "300/s" } },
          "keys": "new", "mix": { "write_then_read": 1, "get": 1 } } ],
        "script": [ { "name": "down", "at": "1s", "crash": { "nodes": "n1" } } ],
        "show": { "metrics": ["get.count in down"] },
        "expect": [ { "metric": "get.count", "window": "down", "above": 1 } ] }"#;

    fn read(text: &str) -> Spec {
        load(&Memory::new("rung.json", text), &[]).unwrap_or_else(|errors| panic!("{errors}")).base
    }

    #[test]
    fn lowest_rung_matches_model_assumptions() {
        let lowest = below(&read(FILE), 0);
        let tree = lowest.encode();
        let coordinator = |n: u32, region: &str, rack: &str| json!({ "name": format!("beside-{n}"), "region": region, "rack": rack, "capacity": 0 });
        let beside = [("e", "r1"), ("w", "r2"), ("e", "r1"), ("w", "r2")].into_iter().zip(1..);
        let beside: Vec<_> = beside.map(|((region, rack), n)| coordinator(n, region, rack)).collect();
        assert_eq!(tree["cluster"]["nodes"].as_array().map(|nodes| &nodes[4..]), Some(&beside[..]));
        assert_eq!(
            tree["network"],
            json!({ "between_regions": "40ms", "client": "0s",
                "links": [ { "between": [["n1", "beside-1"], ["n2", "beside-2"]], "delay": "7ms" } ] })
        );
        let client_group = |n: u32, count: u32, rate: &str, among: [&str; 2]| {
            let mut group = json!({ "name": format!("users-{n}"), "arrival": { "open": { "rate": rate } }, "keys": "new",
                "mix": { "write_then_read": 1 }, "timeout": "never", "location": "nowhere",
                "routing": { "load_balancer": { "among": among } } });
            if count > 1 {
                group["count"] = json!(count);
            }
            group
        };
        let groups = [
            client_group(1, 2, "200/s", ["beside-1", "beside-3"]),
            client_group(2, 1, "100/s", ["beside-2", "beside-4"]),
        ];
        assert_eq!(tree["clients"], json!(groups));
        assert!(lowest.script.is_empty() && lowest.expect.is_empty() && lowest.cluster.storage == defaults());
        assert_eq!(lowest.cluster.coordination.write_coordinator, WriteCoordinator::Contacted);
        assert_eq!(lowest.cluster.read_repair, Mechanism::Off);
    }

    #[test]
    fn clients_that_read_writes_of_others_use_any_coordinator() {
        let lowest = below(&read(&FILE.replace(r#""write_then_read": 1, "get""#, r#""put": 1, "get""#)), 0);
        assert_eq!((lowest.clients.len(), lowest.clients[0].count), (1, 3), "no region has its own");
        let all = json!({ "load_balancer": { "among": ["beside-1", "beside-2", "beside-3", "beside-4"] } });
        assert_eq!(lowest.clients[0].routing.encode(), all);
    }

    #[test]
    fn rungs_round_trip_and_top_rung_equals_scenario() {
        let full_spec = read(FILE);
        for from in 0..=Rung::ALL.len() {
            let rung = below(&full_spec, from);
            assert_eq!(read(&rung.to_string()), rung);
        }
        assert_eq!(below(&full_spec, Rung::ALL.len()), Spec { expect: Vec::new(), show: None, ..full_spec });
    }
}
