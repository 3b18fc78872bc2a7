//! Tests of delays, routes, loss and bandwidth through the network's public interface. Fault tests are in `faults`.

mod faults;

use super::*;
use crate::kernel::dist::Dist;
use crate::kernel::ids::SessionId;

const MS: u64 = 1_000_000;
const NO_GROUP: GroupId = GroupId(0);

fn ms(ms: u64) -> SimTime {
    SimTime(ms * MS)
}

fn node(index: u32) -> Endpoint {
    Endpoint::node(NodeId(index))
}

fn session(index: u32) -> Endpoint {
    Endpoint::client(SessionId(index))
}

fn constant(ms: u64) -> Delay {
    Delay::same(Dist::Constant(ms * MS))
}

/// Returns a 1000-byte write request between two nodes.
fn write(from: u32, to: u32, op: u64) -> Envelope {
    Envelope {
        from: node(from),
        to: node(to),
        group: NO_GROUP,
        leg: Leg::WriteRequest,
        op,
        replica: to,
        attempt: 0,
        bytes: 1_000,
    }
}

/// Returns a client request from a session to a node.
fn request(from: u32, group: u16, to: u32) -> Envelope {
    Envelope { from: session(from), group: GroupId(group), leg: Leg::ClientRequest, ..write(0, to, 1) }
}

/// Returns a configuration with one node per entry of `regions`, each in its own rack.
fn config_with_regions(regions: &[u32]) -> Config {
    let place = |(index, region): (usize, &u32)| NodePlace { region: *region, rack: index as u32 };
    Config {
        regions: regions.iter().max().map_or(1, |max| max + 1),
        nodes: regions.iter().enumerate().map(place).collect(),
        ..Config::simple(1, Dist::Constant(MS))
    }
}

fn link(from: EndpointSet, to: EndpointSet) -> LinkRule {
    LinkRule { from, to, symmetric: true, ..LinkRule::default() }
}

fn region_link(from: u32, to: u32, delay_ms: u64) -> LinkRule {
    LinkRule { delay: Some(constant(delay_ms)), ..link(EndpointSet::of_regions([from]), EndpointSet::of_regions([to])) }
}

fn exponential() -> Config {
    Config::simple(5, Dist::Exponential { mean: MS as f64 })
}

/// Sends writes from node 0 to nodes 1 and 2, one operation per second, and returns their delays.
fn delays(network: &mut Network) -> Vec<Option<u64>> {
    let mut delays = Vec::new();
    for op in 0..2_000 {
        let now = ms(op * 1_000);
        for to in [1, 2] {
            delays.push(match network.send(now, &write(0, to, op)) {
                MessageFate::Deliver(arrival) | MessageFate::Twice(arrival, _) => Some((arrival - now).0),
                MessageFate::Lost(_) => None,
            });
        }
    }
    delays
}

fn isolate(index: u32, node_count: u32) -> PartitionSpec {
    PartitionSpec::Between(vec![
        EndpointSet::of_nodes([index]),
        EndpointSet::of_nodes((0..node_count).filter(|other| *other != index)),
    ])
}

fn one_way(from: u32, to: u32) -> PartitionSpec {
    PartitionSpec::OneWay { from: EndpointSet::of_nodes([from]), to: EndpointSet::of_nodes([to]) }
}

#[test]
fn message_arrives_after_delay_and_is_counted() {
    let mut network = Network::new(&Config::simple(3, Dist::Constant(2 * MS)), 1);
    assert_eq!(network.send(ms(10), &write(0, 1, 7)), MessageFate::Deliver(ms(12)));
    assert!(network.passes_at_delivery(ms(12), ms(10), (node(0), node(1), NO_GROUP), Leg::WriteRequest));
    assert_eq!(network.send(ms(10), &write(0, 0, 7)), MessageFate::Deliver(ms(10)), "a node reaches itself at once");
    let counts = network.totals().leg(Leg::WriteRequest);
    assert_eq!((counts.messages, counts.bytes, counts.loopback, counts.lost()), (1, 1_000, 1, 0));
    assert_eq!(network.totals().class(TrafficClass::Foreground).messages, 1);
    assert_eq!(network.totals().class(TrafficClass::Gossip).messages, 0);
}

#[test]
fn most_specific_delay_wins() {
    let mut config = config_with_regions(&[0, 0, 0, 1, 1]);
    config.nodes[1].rack = config.nodes[0].rack;
    // Racks with equal numbers in different regions are different racks.
    config.nodes[3].rack = config.nodes[0].rack;
    config.within_region = constant(2);
    config.between_regions = Some(constant(50));
    let arrival = |config: &Config, from, to| Network::new(config, 1).send(SimTime::ZERO, &write(from, to, 1));
    assert_eq!(arrival(&config, 0, 1), MessageFate::Deliver(ms(2)), "without within_rack a rack is like its region");
    config.within_rack = Some(constant(1));
    assert_eq!(arrival(&config, 0, 1), MessageFate::Deliver(ms(1)));
    assert_eq!(arrival(&config, 0, 2), MessageFate::Deliver(ms(2)));
    assert_eq!(arrival(&config, 0, 3), MessageFate::Deliver(ms(50)));
    assert_eq!(arrival(&config, 3, 0), MessageFate::Deliver(ms(50)));

    config.links = vec![region_link(0, 1, 60), region_link(0, 0, 3)];
    assert_eq!(arrival(&config, 0, 3), MessageFate::Deliver(ms(60)), "a link is more specific than between_regions");
    assert_eq!(arrival(&config, 0, 1), MessageFate::Deliver(ms(3)), "and than within_rack");
    assert_eq!(arrival(&config, 3, 4), MessageFate::Deliver(ms(2)));

    let rule = |delay, from, to| LinkRule {
        delay: Some(constant(delay)),
        symmetric: false,
        ..link(EndpointSet::of_nodes([from]), EndpointSet::of_nodes([to]))
    };
    config.links.extend([rule(70, 0, 3), rule(80, 0, 3), region_link(0, 1, 61)]);
    assert_eq!(arrival(&config, 0, 3), MessageFate::Deliver(ms(80)), "of two links between nodes the later wins");
    assert_eq!(
        arrival(&config, 3, 0),
        MessageFate::Deliver(ms(61)),
        "the reverse direction uses the later region link"
    );
}

#[test]
fn later_link_keeps_fields_it_does_not_set() {
    let mut config = Config::simple(3, Dist::Constant(MS));
    let base_link = || link(EndpointSet::of_nodes([0]), EndpointSet::of_nodes([1]));
    config.links =
        vec![LinkRule { delay: Some(constant(9)), ..base_link() }, LinkRule { duplicate: Some(1.0), ..base_link() }];
    let mut network = Network::new(&config, 1);
    assert_eq!(network.send(SimTime::ZERO, &write(0, 1, 1)), MessageFate::Twice(ms(9), ms(9)));
    assert_eq!(network.send(SimTime::ZERO, &write(0, 2, 1)), MessageFate::Deliver(ms(1)));
}

#[test]
fn multi_hop_delay_is_sum_of_links() {
    let mut config = config_with_regions(&[0, 1, 2]);
    config.links = vec![region_link(0, 1, 30), region_link(1, 2, 40)];
    config.groups = vec![ClientSite::Region(0)];
    config.client = Some(constant(5));
    let mut network = Network::new(&config, 1);
    assert_eq!(network.send(SimTime::ZERO, &write(0, 2, 1)), MessageFate::Deliver(ms(70)));
    assert_eq!(network.send(SimTime::ZERO, &write(2, 0, 1)), MessageFate::Deliver(ms(70)));
    assert_eq!(network.send(SimTime::ZERO, &request(0, 0, 0)), MessageFate::Deliver(ms(5)));
    assert_eq!(
        network.send(SimTime::ZERO, &request(0, 0, 2)),
        MessageFate::Deliver(ms(75)),
        "the client delay is added"
    );
}

#[test]
fn hop_delays_are_independent() {
    let mut config = config_with_regions(&[0, 1, 2]);
    let exponential =
        || LinkRule { delay: Some(Delay::same(Dist::Exponential { mean: MS as f64 })), ..region_link(0, 1, 0) };
    let far = LinkRule { from: EndpointSet::of_regions([1]), to: EndpointSet::of_regions([2]), ..exponential() };
    config.links = vec![exponential(), far];
    let network = Network::new(&config, 3);
    let count = 40_000;
    let samples: Vec<f64> = (0..count).map(|op| network.delay_of(&write(0, 2, op)).as_ms()).collect();
    let mean = samples.iter().sum::<f64>() / count as f64;
    let variance = samples.iter().map(|x| (x - mean) * (x - mean)).sum::<f64>() / count as f64;
    // The sum of two independent exponentials has mean 2 and variance 2. Identical samples would give variance 4.
    assert!((mean - 2.0).abs() < 4.5 * (2.0 / count as f64).sqrt(), "mean {mean}");
    assert!((variance - 2.0).abs() < 0.1, "variance {variance}");
}

#[test]
fn delay_can_differ_per_leg() {
    let mut config = Config::simple(2, Dist::Constant(MS));
    config.within_region = constant(1).with_leg(Leg::WriteRequest, Dist::Constant(20 * MS));
    let mut network = Network::new(&config, 1);
    assert_eq!(network.send(SimTime::ZERO, &write(0, 1, 1)), MessageFate::Deliver(ms(20)));
    for leg in Leg::ALL.into_iter().filter(|leg| *leg != Leg::WriteRequest) {
        assert_eq!(network.send(SimTime::ZERO, &Envelope { leg, ..write(0, 1, 1) }), MessageFate::Deliver(ms(1)));
    }
}

#[test]
fn client_site_determines_region_and_delay() {
    let mut config = config_with_regions(&[0, 1, 2]);
    config.between_regions = Some(constant(40));
    config.client = Some(constant(3));
    config.groups = vec![
        ClientSite::Region(1),
        ClientSite::Spread,
        ClientSite::Nowhere,
        ClientSite::Rack(NodePlace { region: 2, rack: 2 }),
    ];
    let mut network = Network::new(&config, 1);
    let mut arrivals = |from, group| [0, 1, 2].map(|to| network.send(SimTime::ZERO, &request(from, group, to)));
    let near = |region: usize| {
        let mut fates = [MessageFate::Deliver(ms(43)); 3];
        fates[region] = MessageFate::Deliver(ms(3));
        fates
    };
    assert_eq!(arrivals(0, 0), near(1));
    for index in 0..6 {
        assert_eq!(arrivals(index, 1), near(index as usize % 3));
    }
    assert_eq!(arrivals(0, 2), [MessageFate::Deliver(ms(3)); 3]);
    assert_eq!(arrivals(0, 3), near(2));
    assert_eq!(network.region_of(session(4), GroupId(1)), Some(1));
    assert_eq!(network.region_of(session(4), GroupId(2)), None);
    assert_eq!(network.region_of(node(2), NO_GROUP), Some(2));
    let response = Envelope { from: node(0), to: session(1), leg: Leg::ClientResponse, ..request(1, 1, 0) };
    assert_eq!(network.send(SimTime::ZERO, &response), MessageFate::Deliver(ms(43)));
}

#[test]
fn links_and_cuts_apply_to_selected_clients() {
    let mut config = config_with_regions(&[0, 1]);
    config.between_regions = Some(constant(40));
    config.groups = vec![ClientSite::Spread, ClientSite::Nowhere];
    let alice = link(EndpointSet::of_groups([1]), EndpointSet::of_nodes([1]));
    config.links = vec![LinkRule { delay: Some(constant(7)), ..alice }];
    let mut network = Network::new(&config, 1);
    assert_eq!(network.send(SimTime::ZERO, &request(9, 1, 1)), MessageFate::Deliver(ms(7)));
    assert_eq!(network.send(SimTime::ZERO, &request(9, 1, 0)), MessageFate::Deliver(ms(1)));
    let split = PartitionSpec::Between(vec![EndpointSet::of_regions([0]), EndpointSet::of_regions([1])]);
    network.add_cut(FaultId(0), &split);
    let cut = MessageFate::Lost(DropReason::Cut);
    assert_eq!(network.send(SimTime::ZERO, &request(2, 0, 1)), cut, "session 2 is in region 0");
    assert_eq!(network.send(SimTime::ZERO, &request(3, 0, 0)), cut, "session 3 is in region 1");
    assert_eq!(network.send(SimTime::ZERO, &request(3, 0, 1)), MessageFate::Deliver(ms(1)));
    assert_eq!(
        network.send(SimTime::ZERO, &request(9, 1, 1)),
        MessageFate::Deliver(ms(7)),
        "a client without a region is on neither side"
    );
    assert_eq!(network.hits(FaultId(0)), 2);
}

#[test]
fn loss_and_duplication_match_configured_rates() {
    let mut config = Config::simple(2, Dist::Constant(MS));
    (config.loss, config.duplicate) = (0.1, 0.02);
    let mut network = Network::new(&config, 5);
    let sent = 100_000;
    for op in 0..sent {
        network.send(SimTime::ZERO, &write(0, 1, op));
    }
    let counts = network.totals().all();
    let (lost, duplicated) = (counts.lost_by_chance as f64, counts.duplicated as f64);
    // Within 4.5 standard deviations of the binomial.
    assert!((lost - 10_000.0).abs() < 4.5 * 9_000f64.sqrt(), "{lost} lost");
    assert!((duplicated - 1_800.0).abs() < 4.5 * 1_764f64.sqrt(), "{duplicated} arrived twice");
}

#[test]
fn duplicate_has_independent_delay() {
    let mut network = Network::new(&Config { duplicate: 1.0, ..exponential() }, 5);
    let count = 10_000;
    let mut product = 0.0;
    for op in 0..count {
        let MessageFate::Twice(first, second) = network.send(SimTime::ZERO, &write(0, 1, op)) else {
            unreachable!("every message arrives twice here")
        };
        product += (first.as_ms() - 1.0) * (second.as_ms() - 1.0) / count as f64;
    }
    assert!(product.abs() < 4.5 / (count as f64).sqrt(), "correlation {product}");
}

#[test]
fn every_copy_is_delivered_or_counted_as_lost() {
    let mut config = exponential();
    (config.loss, config.duplicate) = (0.05, 0.05);
    let mut network = Network::new(&config, 5);
    network.add_link_fault(
        FaultId(1),
        &PartitionSpec::OneWay { from: EndpointSet::of_nodes([0]), to: EndpointSet::of_regions([0]) },
        Degrade { loss: 0.1, duplicate: 0.1, ..Degrade::default() },
    );
    let mut arrivals = Vec::new();
    for op in 0..10_000u64 {
        let now = SimTime(op * 10_000);
        if op == 3_000 || op == 6_000 {
            network.add_cut(FaultId(0), &isolate(0, 5));
        }
        if op == 4_000 || op == 7_000 {
            network.remove_fault(now, FaultId(0));
        }
        let envelope = write(op as u32 % 5, (op / 5) as u32 % 5, op);
        match network.send(now, &envelope) {
            MessageFate::Deliver(arrival) if envelope.from != envelope.to => arrivals.push((arrival, now, envelope)),
            MessageFate::Twice(first, second) => arrivals.extend([(first, now, envelope), (second, now, envelope)]),
            _ => {}
        }
    }
    let mut delivered = 0;
    network.remove_fault(ms(100), FaultId(0));
    arrivals.sort_by_key(|(arrival, ..)| *arrival);
    let copies = arrivals.len() as u64;
    for (arrival, sent_at, envelope) in arrivals {
        let Envelope { from, to, leg, .. } = envelope;
        delivered += u64::from(network.passes_at_delivery(arrival, sent_at, (from, to, NO_GROUP), leg));
    }
    let counts = network.totals().all();
    assert_eq!(counts.messages + counts.loopback, 10_000);
    assert_eq!(counts.messages + counts.duplicated, delivered + counts.lost());
    assert!(delivered <= copies && counts.lost_by_cut > 0 && counts.lost_by_chance > 0 && counts.duplicated > 0);
    assert!(network.hits(FaultId(0)) == counts.lost_by_cut && network.hits(FaultId(1)) > 0);
}

#[test]
fn scripted_fates_are_counted() {
    let mut network = Network::new(&Config::simple(2, Dist::Constant(MS)), 1);
    network.charge(Leg::ReadRequest, 50, MessageFate::Deliver(ms(3)));
    network.charge(Leg::ReadRequest, 50, MessageFate::Lost(DropReason::Script));
    let counts = network.totals().leg(Leg::ReadRequest);
    assert_eq!((counts.messages, counts.bytes, counts.lost_by_script, counts.lost()), (2, 100, 1, 1));
}

#[test]
fn node_bandwidth_serialises_messages() {
    let mut config = Config::simple(3, Dist::Constant(MS));
    config.groups = vec![ClientSite::Nowhere];
    config.bandwidth = Some(1_000_000.0);
    let mut network = Network::new(&config, 1);
    // 1000 bytes at 1 MB/s take 1 ms, regardless of the receiver.
    assert_eq!(network.send(ms(0), &write(0, 1, 1)), MessageFate::Deliver(ms(2)));
    assert_eq!(network.send(ms(0), &write(0, 2, 1)), MessageFate::Deliver(ms(3)));
    assert_eq!(network.send(ms(0), &write(1, 2, 1)), MessageFate::Deliver(ms(2)), "another node has another pipe");
    assert_eq!(network.send(ms(0), &request(0, 0, 1)), MessageFate::Deliver(ms(1)), "clients are not limited");
    assert_eq!(network.send(ms(10), &write(0, 1, 1)), MessageFate::Deliver(ms(12)), "the pipe was idle");
    network.add_cut(FaultId(0), &one_way(0, 1));
    assert_eq!(network.send(ms(20), &write(0, 1, 1)), MessageFate::Lost(DropReason::Cut));
    assert_eq!(
        network.send(ms(20), &write(0, 2, 1)),
        MessageFate::Deliver(ms(23)),
        "a dropped message still consumes bandwidth"
    );
}

#[test]
fn link_bandwidth_is_shared_by_all_senders() {
    let mut config = config_with_regions(&[0, 0, 1, 2]);
    config.links = vec![LinkRule { bandwidth: Some(1_000_000.0), ..region_link(0, 1, 10) }, region_link(1, 2, 20)];
    let mut network = Network::new(&config, 1);
    assert_eq!(network.send(ms(0), &write(0, 2, 1)), MessageFate::Deliver(ms(11)));
    assert_eq!(network.send(ms(0), &write(1, 2, 1)), MessageFate::Deliver(ms(12)), "after the bytes of node 0");
    assert_eq!(network.send(ms(0), &write(0, 3, 1)), MessageFate::Deliver(ms(33)), "a route leads over the link");
    assert_eq!(
        network.send(ms(0), &write(2, 0, 1)),
        MessageFate::Deliver(ms(11)),
        "the reverse direction has its own pipe"
    );
    assert_eq!(network.send(ms(0), &write(0, 1, 1)), MessageFate::Deliver(ms(1)), "within the region it is not used");

    let mut config = Config::simple(3, Dist::Constant(MS));
    let narrow_link = link(EndpointSet::of_nodes([0, 1]), EndpointSet::of_nodes([2]));
    config.links = vec![LinkRule { bandwidth: Some(500_000.0), ..narrow_link }];
    let mut network = Network::new(&config, 1);
    assert_eq!(network.send(ms(0), &write(0, 2, 1)), MessageFate::Deliver(ms(3)));
    assert_eq!(network.send(ms(0), &write(1, 2, 1)), MessageFate::Deliver(ms(5)));
    assert_eq!(network.send(ms(0), &write(0, 1, 1)), MessageFate::Deliver(ms(1)));

    config.bandwidth = Some(1_000_000.0);
    config.links[0].bandwidth = Some(f64::INFINITY);
    let mut network = Network::new(&config, 1);
    for _ in 0..2 {
        assert_eq!(network.send(ms(0), &write(0, 2, 1)), MessageFate::Deliver(ms(1)), "a link may be unlimited");
    }
    assert_eq!(network.send(ms(0), &write(0, 1, 1)), MessageFate::Deliver(ms(2)));
}

#[test]
fn link_is_busy_only_while_transmitting() {
    let mut config = config_with_regions(&[0, 1, 2]);
    // 1 kB takes 1 ms on the first link and 10 ms on the second, which it reaches 1 ms after it was sent.
    config.links = vec![
        LinkRule { bandwidth: Some(1_000_000.0), ..region_link(0, 1, 10) },
        LinkRule { bandwidth: Some(100_000.0), ..region_link(1, 2, 20) },
    ];
    let mut network = Network::new(&config, 1);
    let busy_times = |network: &Network, half_ms: u64| {
        let all = network.busy(SimTime(half_ms * 500_000));
        all.into_iter().filter(|span| *span > Span::ZERO).collect::<Vec<_>>()
    };
    network.send(ms(0), &write(0, 2, 1));
    assert_eq!(busy_times(&network, 1), [Span::from_us(500)], "half a millisecond");
    assert_eq!(busy_times(&network, 4), [Span::from_ms(1), Span::from_ms(1)]);
    assert_eq!(busy_times(&network, 100), [Span::from_ms(1), Span::from_ms(10)]);
    network.send(ms(100), &write(0, 2, 2));
    assert_eq!(busy_times(&network, 201), [Span::from_us(1_500), Span::from_ms(10)]);
    assert_eq!(busy_times(&network, 300), [Span::from_ms(2), Span::from_ms(20)]);
}

#[test]
fn link_losses_are_independent_along_route() {
    let mut config = config_with_regions(&[0, 1, 2]);
    let lossy = |from, to| LinkRule { loss: Some(0.5), ..region_link(from, to, 10) };
    config.links = vec![lossy(0, 1), lossy(1, 2)];
    let mut network = Network::new(&config, 2);
    let mut lost = |to| {
        (0..10_000)
            .filter(|op| network.send(ms(0), &write(0, to, *op)) == MessageFate::Lost(DropReason::Chance))
            .count()
    };
    let (near, far) = (lost(1), lost(2));
    assert!(near.abs_diff(5_000) < 225, "{near} of 10 000 are lost on one link");
    assert!(far.abs_diff(7_500) < 195, "{far} of 10 000 are lost on two links");
}

#[test]
fn messages_reorder_unless_link_is_fifo() {
    let overtakes = |fifo, (from, to): (u32, u32)| {
        let mut config = exponential();
        config.fifo = fifo;
        config.duplicate = 0.1;
        let mut network = Network::new(&config, 1);
        let mut last = SimTime::ZERO;
        let mut overtaken = 0;
        for op in 0..1_000 {
            let (first, latest) = match network.send(SimTime(op * 1_000), &write(from, to, op)) {
                MessageFate::Deliver(arrival) => (arrival, arrival),
                MessageFate::Twice(first, second) => (first, first.max(second)),
                MessageFate::Lost(_) => unreachable!("nothing is lost here"),
            };
            overtaken += u32::from(first < last);
            last = last.max(latest);
        }
        overtaken
    };
    assert!(overtakes(false, (0, 1)) > 900);
    assert_eq!(overtakes(true, (0, 1)), 0);
    // Order is enforced per path.
    let mut config = exponential();
    config.links = vec![LinkRule { fifo: Some(true), ..link(EndpointSet::of_nodes([0]), EndpointSet::of_nodes([1])) }];
    let mut unordered = Network::new(&exponential(), 1);
    let mut ordered = Network::new(&config, 1);
    let mut delayed = 0;
    for op in 0..100 {
        assert_eq!(unordered.send(SimTime(op), &write(0, 2, op)), ordered.send(SimTime(op), &write(0, 2, op)));
        delayed +=
            u32::from(unordered.send(SimTime(op), &write(0, 1, op)) != ordered.send(SimTime(op), &write(0, 1, op)));
    }
    assert!(delayed > 50, "{delayed} of 100 had to wait");
}

#[test]
fn delays_are_unaffected_by_other_traffic_and_faults() {
    let baseline = delays(&mut Network::new(&exponential(), 9));
    assert!(baseline.iter().all(Option::is_some));
    assert_ne!(baseline, delays(&mut Network::new(&exponential(), 10)), "a different seed gives different delays");

    let mut lossy = exponential();
    (lossy.loss, lossy.duplicate) = (0.3, 0.3);
    let with_loss = delays(&mut Network::new(&lossy, 9));
    lossy.loss = 0.6;
    let with_more_loss = delays(&mut Network::new(&lossy, 9));
    assert!(with_loss.contains(&None));
    for ((baseline, lossy_delay), lossier_delay) in baseline.iter().zip(&with_loss).zip(&with_more_loss) {
        assert!(lossy_delay.is_none() || lossy_delay == baseline, "loss does not change a delay");
        assert!(
            lossier_delay.is_none() || lossier_delay == lossy_delay,
            "a higher loss rate drops a superset of messages"
        );
    }

    let mut busy = Network::new(&exponential(), 9);
    for op in 0..1_000 {
        busy.send(SimTime::ZERO, &write(3, 4, op));
    }
    busy.add_cut(FaultId(0), &one_way(3, 4));
    busy.set_slow(FaultId(1), &[NodeId(3)], 10.0);
    busy.add_link_fault(FaultId(2), &one_way(0, 1), Degrade::default());
    assert_eq!(delays(&mut busy), baseline);
    assert_eq!([0, 1, 2].map(|fault| busy.hits(FaultId(fault))), [0; 3], "no fault affected a message");
    busy.remove_fault(ms(0), FaultId(0));
    assert_eq!(delays(&mut busy), baseline);

    let mut larger = exponential();
    larger.nodes.extend([NodePlace { region: 0, rack: 0 }; 3]);
    larger.groups = vec![ClientSite::Spread; 4];
    assert_eq!(delays(&mut Network::new(&larger, 9)), baseline, "extra nodes and clients do not change delays");
}

#[test]
fn delays_match_distribution_and_are_uncorrelated() {
    let network = Network::new(&exponential(), 3);
    let count = 20_000;
    let samples = |leg, replica, attempt| -> Vec<f64> {
        let envelope = |op| Envelope { leg, replica, attempt, ..write(0, 1, op) };
        (0..count).map(|op| network.delay_of(&envelope(op)).as_ms()).collect()
    };
    let first = samples(Leg::WriteRequest, 1, 0);
    for leg in Leg::ALL {
        let mut sorted = samples(leg, 1, 0);
        sorted.sort_by(f64::total_cmp);
        // The Kolmogorov-Smirnov statistic, which exceeds 1.95 with probability 0.001.
        let distance = sorted.iter().enumerate().map(|(rank, delay)| {
            let below = 1.0 - crate::kernel::math::exp(-delay);
            (below - rank as f64 / count as f64).abs().max((below - (rank + 1) as f64 / count as f64).abs())
        });
        let distance = distance.fold(0.0, f64::max) * (count as f64).sqrt();
        assert!(distance < 1.95, "{}: {distance}", leg.name());
    }
    for other in [samples(Leg::WriteAck, 1, 0), samples(Leg::WriteRequest, 2, 0), samples(Leg::WriteRequest, 1, 1)] {
        // Mean and variance of an exponential are 1, so this is the correlation.
        let products = first.iter().zip(&other).map(|(a, b)| (a - 1.0) * (b - 1.0));
        let correlation = products.sum::<f64>() / count as f64;
        assert!(correlation.abs() < 4.5 / (count as f64).sqrt(), "correlation {correlation}");
    }
}

#[test]
fn huge_delays_saturate_without_overflow() {
    let mut config = config_with_regions(&[0, 1, 2]);
    config.links = vec![region_link(0, 1, Span::MAX.0 / MS), region_link(1, 2, Span::MAX.0 / MS)];
    config.bandwidth = Some(1e-300);
    let mut network = Network::new(&config, 1);
    network.set_slow(FaultId(0), &[NodeId(0)], 1e300);
    let MessageFate::Deliver(arrival) = network.send(ms(1), &write(0, 2, 1)) else {
        unreachable!("nothing is lost here")
    };
    assert!(arrival.0 > Span::MAX.0);
}
