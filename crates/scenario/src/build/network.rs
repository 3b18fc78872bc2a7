//! Builds the network configuration from the `network` section: locations, delays and links.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_core::kernel::{Dist, Span};
use dynamo_sim_core::network::{ClientSite, Config, Delay, EndpointSet, LONGEST, LinkRule, NodePlace, Topology};
use dynamo_sim_core::protocol::WriteCoordinator;

use super::Builder;
use super::cluster::bytes_per_second;
use crate::files::Files;
use crate::spec::{ClientGroup, Location, Spec};
use crate::values::scalars::duration_text;

/// Returns a quantile of the slowest one-way delay between nodes, in nanoseconds, or `None` if the network is invalid.
pub(crate) fn slowest_delay(spec: &Spec, files: &Files, quantile: f64) -> Option<f64> {
    // Any seed will do: it affects which nodes a link connects, but not its delay.
    let mut builder = Builder::new(spec, 1, files);
    let mut network = builder.build_network();
    network.links.extend(builder.build_links());
    if !builder.errors.is_empty() || !dynamo_sim_core::network::check(&network).is_empty() {
        return None;
    }
    Some(Topology::new(&network).slowest_between_nodes(&network, quantile))
}

impl Builder<'_> {
    fn resolve_place(&self, region: &str, rack: &str) -> NodePlace {
        NodePlace { region: self.region_index(region).unwrap_or(0), rack: self.rack_index(region, rack).unwrap_or(0) }
    }

    /// Returns the location of each client group, followed by those of the scripted clients.
    pub(super) fn client_sites(&mut self) -> Vec<ClientSite> {
        let mut groups: Vec<ClientSite> = self.spec.clients.iter().map(|group| self.group_site(group)).collect();
        groups.extend(self.name_table.scripted.iter().map(|_| ClientSite::Nowhere));
        if groups.len() > usize::from(u16::MAX) {
            self.record_error(
                "clients",
                format!("too many client groups and scripted clients: the limit is 65,535, got {}", groups.len()),
            );
        }
        groups
    }

    fn group_site(&self, group: &ClientGroup) -> ClientSite {
        match &group.location {
            Location::Spread => ClientSite::Spread,
            Location::Nowhere => ClientSite::Nowhere,
            Location::Region(name) => ClientSite::Region(self.region_index(name).expect("the region is known")),
            Location::Rack(name) => {
                let (rack, region) =
                    self.name_table.racks.iter().find(|(rack, _)| *rack == name.0).expect("the rack is known");
                ClientSite::Rack(self.resolve_place(region, rack))
            }
        }
    }

    /// Builds the locations and delays. The scenario's explicit links come from [`Builder::build_links`].
    pub(super) fn build_network(&mut self) -> Config {
        let network = &self.spec.network;
        let nodes = self.name_table.nodes.iter().map(|node| self.resolve_place(&node.region, &node.rack)).collect();
        let groups = self.client_sites();
        let mut optional_delay = |name: &str, delay: &Option<_>| {
            delay.as_ref().map(|delay| self.build_delay(&format!("network.{name}"), delay))
        };
        let within_rack = optional_delay("within_rack", &network.within_rack);
        let between_regions = optional_delay("between_regions", &network.between_regions);
        let client = optional_delay("client", &network.client);
        Config {
            regions: self.name_table.regions.len() as u32,
            nodes,
            groups,
            within_region: self.build_delay("network.within_region", &network.within_region),
            within_rack,
            between_regions,
            client,
            links: self.round_trip_links(),
            loss: network.loss.0,
            duplicate: network.duplicate.0,
            bandwidth: bytes_per_second(&network.bandwidth),
            fifo: network.fifo,
            connections: network.connections.as_on().copied(),
            reconnect_every: network.reconnect_every.0,
        }
    }

    /// Returns a one-way link rule for each ordered pair of regions in the round-trip table.
    fn round_trip_links(&self) -> Vec<LinkRule> {
        let Some(file) = &self.spec.network.round_trips else { return Vec::new() };
        let delays = self.files.round_trips[&file.file]
            .one_way_delays(&self.name_table.regions)
            .expect("the table was checked")
            .delays;
        let link = |(from, to, one_way): (u32, u32, Span)| LinkRule {
            from: EndpointSet::of_regions([from]),
            to: EndpointSet::of_regions([to]),
            delay: Some(Delay::same(Dist::Constant(one_way.0))),
            ..LinkRule::default()
        };
        delays.into_iter().map(link).collect()
    }

    /// Adds notices for surprising delays between regions: direct links that are slower than a detour, writes that are
    /// needlessly forwarded to a remote region, and round trips that reach the peer timeout.
    pub(super) fn check_region_delays(&mut self, network: &Config) {
        /// The round-trip time from which another region counts as remote: 10 ms. Shorter ones, such as those between
        /// zones, are comparable to other delays.
        const MIN_REMOTE_RTT_NS: u64 = 10_000_000;
        if network.regions < 2 {
            return;
        }
        let topology = Topology::new(network);
        let name = |region: u32| &self.name_table.regions[region as usize];
        let mut notices = Vec::new();
        let detours = topology.detours();
        let gain = |&[from, via, to]: &[u32; 3]| {
            topology.mean_ns(from, to) - topology.mean_ns(from, via) - topology.mean_ns(via, to)
        };
        if let Some(best @ &[from, via, to]) = detours.iter().max_by_key(|detour| gain(detour)) {
            let direct = topology.mean_ns(from, to);
            notices.push(Notice::new(
                NoticeKind::FieldEffect,
                format!(
                    "network: {} of the links between regions would be faster via a third region, especially {} to {} \
                 (the direct link takes {}, and the route via {} takes {}); messages still use the direct link",
                    detours.len(),
                    name(from),
                    name(to),
                    format_ns(direct),
                    name(via),
                    format_ns(direct - gain(best)),
                ),
            ));
        }
        let regions: BTreeSet<u32> = network.nodes.iter().map(|place| place.region).collect();
        let pairs = regions.iter().flat_map(|&from| regions.range(from + 1..).map(move |&to| (from, to)));
        let round_trips = pairs.map(|(from, to)| (topology.mean_ns(from, to) + topology.mean_ns(to, from), from, to));
        let longest = round_trips.filter(|rtt| rtt.0 < LONGEST).max();
        if let Some((rtt, ..)) = longest.filter(|rtt| rtt.0 >= MIN_REMOTE_RTT_NS && self.forwards_writes_needlessly()) {
            notices.push(Notice::new(NoticeKind::FieldEffect, format!(
                "cluster.coordination.write_coordinator: \"any_of_list\" may forward a write to another region (round \
                 trip up to {}) even though W can be met locally; \"contacted\" never forwards writes, but more reads \
                 may be stale",
                format_ns(rtt)
            )));
        }
        if let Some(timeout) = self.spec.cluster.coordination.peer_timeout.0
            && let Some((rtt, from, to)) = longest
            && timeout.0 <= rtt
        {
            notices.push(Notice::new(NoticeKind::FieldEffect, format!(
                "cluster.coordination.peer_timeout: {timeout} is shorter than the round trip from {} to {} ({}), so remote \
                 replicas will time out (try {})",
                name(from),
                name(to),
                format_ns(rtt),
                format_ns((rtt + rtt / 2).next_multiple_of(50_000_000)),
            )));
        }
        self.notices.extend(notices);
    }

    /// Returns whether a node may forward a write to an owner in any region, although the replicas in a single region
    /// would be enough for W.
    fn forwards_writes_needlessly(&self) -> bool {
        let cluster = &self.spec.cluster;
        let regions = self.name_table.regions.len() as u32;
        let is_forwarded = |group: &crate::spec::ClientGroup| {
            let n = group.n.unwrap_or(cluster.replication.n);
            let w = group.w.unwrap_or(cluster.replication.w);
            let is_balanced = matches!(group.routing, crate::spec::Routing::LoadBalancer(_));
            group.writes() && is_balanced && w <= n / regions && self.name_table.holders() > n as usize
        };
        cluster.coordination.write_coordinator == WriteCoordinator::AnyOfList
            && self.spec.clients.iter().any(is_forwarded)
    }

    /// Builds the rules that override the defaults for specific links, in file order.
    pub(super) fn build_links(&mut self) -> Vec<LinkRule> {
        let mut rules = Vec::new();
        for (index, link) in self.spec.network.links.iter().enumerate() {
            let path = format!("network.links.{index}");
            let ends = match (&link.between, &link.from, &link.to) {
                (Some(ends), ..) => [("between.0", &ends[0]), ("between.1", &ends[1])],
                (None, Some(from), Some(to)) => [("from", from), ("to", to)],
                (None, ..) => unreachable!("a link has two ends"),
            };
            let [from, to] = ends.map(|(field, end)| self.resolve_endpoints(&format!("{path}.{field}"), end));
            rules.push(LinkRule {
                from,
                to,
                symmetric: link.between.is_some(),
                delay: link.delay.as_ref().map(|delay| self.build_delay(&format!("{path}.delay"), delay)),
                loss: link.loss.map(|loss| loss.0),
                duplicate: link.duplicate.map(|duplicate| duplicate.0),
                // On a link, "unlimited" overrides the bandwidth limit of its senders.
                bandwidth: link
                    .bandwidth
                    .as_ref()
                    .map(|bandwidth| bytes_per_second(bandwidth).unwrap_or(f64::INFINITY)),
                fifo: link.fifo,
            });
        }
        rules
    }
}

/// Formats a duration, rounded up to a microsecond.
fn format_ns(ns: u64) -> String {
    duration_text(Span(ns.next_multiple_of(1_000)))
}

#[cfg(test)]
mod tests {
    use dynamo_sim_core::kernel::{Endpoint, GroupId, NodeId};
    use dynamo_sim_core::network::{Leg, Network};

    use crate::build::{BuiltRun, run_config};
    use crate::errors::Errors;
    use crate::load;
    use crate::source::Memory;

    /// Builds a run with one node in each of `regions` and the given round-trip table.
    fn build_with_round_trips(regions: &[String], table: String) -> Result<BuiltRun, Errors> {
        let text = format!(
            r#"{{ "version": 1, "duration": "1s", "cluster": {{ "nodes": {}, "regions": {regions:?}, "replication": {{ "n": 2 }} }},
            "network": {{ "round_trips": {{ "file": "rtt.csv" }} }} }}"#,
            regions.len()
        );
        let mut memory = Memory::new("x.json", &text);
        memory.files.insert("rtt.csv".into(), table.into_bytes());
        let loaded = load(&memory, &[])?;
        Ok(run_config(&loaded.settings[0].spec, 1, &loaded.files).expect("it is a run"))
    }

    #[test]
    fn round_trip_is_mean_of_both_directions() {
        let regions: Vec<String> = (0..13).map(|region| format!("city-{region}")).collect();
        // Entries are in tenths of milliseconds. Many direct routes are slower than a detour through a third region.
        let entry = |from: usize, to: usize| (from * 911 + to * 577 + from * to * 37) % 2_000 + 1;
        let mut table = format!("ms,{}\n", regions.join(","));
        for (from, region) in regions.iter().enumerate() {
            let row = (0..13)
                .map(|to| if from == to { String::new() } else { format!("{:.1}", entry(from, to) as f64 / 10.0) });
            table.push_str(&format!("{region},{}\n", row.collect::<Vec<_>>().join(",")));
        }
        let built = build_with_round_trips(&regions, table).unwrap_or_else(|errors| panic!("{errors}"));
        let network = Network::new(&built.config.network, 1);
        let one_way_ns = |from: usize, to: usize| {
            let [from, to] = [from, to].map(|node| Endpoint::node(NodeId(node as u32)));
            network.sampler(&network.path(from, to, GroupId(0)), Leg::ReadRequest).sample(12_345)
        };
        for (from, to) in (0..13).flat_map(|from| (from + 1..13).map(move |to| (from, to))) {
            let mean_ns = (entry(from, to) + entry(to, from)) as u64 * 50_000;
            assert!((one_way_ns(from, to) + one_way_ns(to, from)).abs_diff(mean_ns) < 1_000, "{from} to {to}");
        }
        assert!(built.notices[0].text.contains("would be faster via a third region"), "{:?}", built.notices);
    }

    #[test]
    fn round_trip_table_errors_report_location() {
        let regions = ["a", "b"].map(String::from);
        let error_for =
            |table: &str| build_with_round_trips(&regions, table.into()).map(|_| ()).expect_err(table).to_string();
        assert_eq!(
            error_for("ms,a,b\na,,\nb,,\n"),
            "x.json:2:51: network.round_trips.file: rtt.csv:2: the round-trip time between \"a\" and \"b\" is missing\n"
        );
        assert!(error_for("ms,a,b\na,,-1\nb,9,\n").contains("rtt.csv:2: b: must not be negative"));
        let built = build_with_round_trips(&regions, "ms,a,b\na,,120\nb,100,\n".into()).expect("a table");
        let notices = dynamo_sim_core::cluster::texts(&built.notices);
        assert_eq!(
            notices,
            [
                "cluster.coordination.peer_timeout: 100ms is shorter than the round trip from a to b (110ms), so remote replicas \
              will time out (try 200ms)"
            ]
        );
    }
}
