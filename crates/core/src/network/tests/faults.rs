//! Tests of network partitions, slow nodes and link faults.

use super::*;

#[test]
fn one_way_cut_blocks_only_one_direction() {
    let mut network = Network::new(&Config::simple(3, Dist::Constant(MS)), 1);
    network.add_cut(FaultId(4), &one_way(0, 1));
    assert_eq!(network.send(ms(1), &write(0, 1, 1)), MessageFate::Lost(DropReason::Cut));
    assert_eq!(network.send(ms(1), &write(1, 0, 1)), MessageFate::Deliver(ms(2)));
    assert!(network.cut_between(node(0), node(1), NO_GROUP) && !network.cut_between(node(1), node(0), NO_GROUP));
    assert!(!network.reachable(node(0), node(1), NO_GROUP) && !network.reachable(node(1), node(0), NO_GROUP));
    assert!(network.reachable(node(0), node(2), NO_GROUP));
    network.remove_fault(ms(5), FaultId(4));
    assert_eq!(network.send(ms(5), &write(0, 1, 1)), MessageFate::Deliver(ms(6)), "healing takes effect immediately");
    assert_eq!(network.hits(FaultId(4)), 1, "the count outlives the fault");
    assert_eq!(network.totals().leg(Leg::WriteRequest).lost_by_cut, 1);
}

#[test]
fn bridge_and_ring_partitions_have_expected_reachability() {
    let mut network = Network::new(&Config::simple(5, Dist::Constant(MS)), 1);
    let sides = PartitionSpec::Between(vec![EndpointSet::of_nodes([0, 1]), EndpointSet::of_nodes([3, 4])]);
    network.add_cut(FaultId(0), &sides);
    let reachable_from = |network: &Network, from: u32| -> Vec<u32> {
        (0..5).filter(|to| network.reachable(node(from), node(*to), NO_GROUP)).collect()
    };
    assert_eq!(reachable_from(&network, 0), [0, 1, 2]);
    assert_eq!(reachable_from(&network, 2), [0, 1, 2, 3, 4]);
    assert_eq!(reachable_from(&network, 4), [2, 3, 4]);
    network.remove_fault(ms(1), FaultId(0));
    for index in 0..5 {
        let far = EndpointSet::of_nodes([(index + 2) % 5, (index + 3) % 5]);
        network.add_cut(FaultId(1), &PartitionSpec::OneWay { from: EndpointSet::of_nodes([index]), to: far });
    }
    for index in 0..5 {
        let mut majority = [(index + 4) % 5, index, (index + 1) % 5];
        majority.sort();
        assert_eq!(reachable_from(&network, index), majority, "each sees a majority, no two the same");
    }
    network.remove_fault(ms(2), FaultId(1));
    assert_eq!(reachable_from(&network, 0).len(), 5, "all parts of a fault end together");
}

#[test]
fn in_flight_message_is_dropped_even_if_cut_heals_first() {
    let mut network = Network::new(&Config::simple(3, Dist::Constant(10 * MS)), 1);
    let passes = |network: &mut Network, now, sent_at, from, to| {
        network.passes_at_delivery(ms(now), ms(sent_at), (node(from), node(to), NO_GROUP), Leg::WriteRequest)
    };
    for (sent_at, to) in [(0, 1), (2, 1), (2, 2)] {
        assert_eq!(network.send(ms(sent_at), &write(0, to, sent_at)), MessageFate::Deliver(ms(sent_at + 10)));
    }
    network.add_cut(FaultId(0), &one_way(0, 1));
    assert!(!passes(&mut network, 10, 0, 0, 1), "the cut holds");
    network.remove_fault(ms(11), FaultId(0));
    assert!(!network.cut_between(node(0), node(1), NO_GROUP), "a retained cut is no longer active");
    assert!(!passes(&mut network, 12, 2, 0, 1), "a healed cut still drops messages that were in flight");
    assert!(passes(&mut network, 12, 2, 0, 2) && passes(&mut network, 12, 2, 1, 0));
    assert!(passes(&mut network, 21, 11, 0, 1), "sent at the instant of healing");
    assert_eq!(network.hits(FaultId(0)), 2);
    assert_eq!(network.totals().all().lost_by_cut, 2);
    assert!(network.faults.has_no_cuts(), "a healed cut is discarded once no message can be affected");
    assert!(network.is_uniform);
}

#[test]
fn healed_cut_is_retained_until_last_arrival_even_if_scripted() {
    let mut network = Network::new(&Config::simple(2, Dist::Constant(MS)), 1);
    network.charge(Leg::WriteRequest, 100, MessageFate::Deliver(ms(500)));
    network.add_cut(FaultId(0), &one_way(0, 1));
    network.remove_fault(ms(10), FaultId(0));
    for (now, sent_at, passed) in [(100, 20, true), (499, 20, true), (500, 0, false), (501, 400, true)] {
        let passes = network.passes_at_delivery(ms(now), ms(sent_at), (node(0), node(1), NO_GROUP), Leg::WriteRequest);
        assert_eq!(passes, passed, "sent at {sent_at} ms, arrives at {now} ms");
        assert_eq!(network.faults.has_no_cuts(), now == 501, "the cut is remembered until 500 ms");
    }
}

#[test]
fn slowdowns_multiply_and_count_hits() {
    let mut network = Network::new(&Config::simple(4, Dist::Constant(2 * MS)), 1);
    network.set_slow(FaultId(0), &[NodeId(0), NodeId(1)], 10.0);
    assert_eq!(network.send(ms(0), &write(0, 2, 1)), MessageFate::Deliver(ms(20)));
    assert_eq!(network.send(ms(0), &write(2, 0, 1)), MessageFate::Deliver(ms(20)));
    assert_eq!(network.send(ms(0), &write(0, 1, 1)), MessageFate::Deliver(ms(20)), "one fault applies once");
    assert_eq!(network.send(ms(0), &write(2, 3, 1)), MessageFate::Deliver(ms(2)));
    assert_eq!(network.hits(FaultId(0)), 3);
    let degrade = Degrade { slower: 3.0, extra: Dist::Constant(5 * MS), ..Degrade::default() };
    network.add_link_fault(FaultId(7), &one_way(0, 2), degrade);
    assert_eq!(
        network.send(ms(0), &write(0, 2, 1)),
        MessageFate::Deliver(ms(65)),
        "factors multiply, then the extra is added"
    );
    assert_eq!(network.delay_of(&write(0, 2, 1)), Span::from_ms(65));
    assert_eq!(network.send(ms(0), &write(2, 0, 1)), MessageFate::Deliver(ms(20)), "the other direction is unaffected");
    assert_eq!(network.hits(FaultId(7)), 1, "querying a delay does not count as a hit");
    network.remove_fault(ms(0), FaultId(0));
    network.remove_fault(ms(0), FaultId(7));
    assert_eq!(network.send(ms(0), &write(0, 2, 1)), MessageFate::Deliver(ms(2)));
    assert!(network.is_uniform);
}

#[test]
fn extra_delay_is_independent_of_hop_delays() {
    // The route has three hops. Each in turn is the only one with a delay, apart from the faults' extra delays.
    let exponential = || Dist::Exponential { mean: MS as f64 };
    for slow_hop in 0..3 {
        let delay = |hop: u32| if hop == slow_hop { Delay::same(exponential()) } else { constant(0) };
        let region_links = (0..3).map(|hop| LinkRule { delay: Some(delay(hop)), ..region_link(hop, hop + 1, 0) });
        let config = Config { links: region_links.collect(), ..config_with_regions(&[0, 1, 2, 3]) };
        let mut network = Network::new(&config, 1);
        for fault in 0..3 {
            network.add_link_fault(
                FaultId(fault),
                &one_way(0, 3),
                Degrade { extra: exponential(), ..Degrade::default() },
            );
        }
        let count = 20_000u32;
        let delays = (0..u64::from(count)).map(|op| network.delay_of(&write(0, 3, op)).as_ms());
        let (sum, squares) = delays.fold((0.0, 0.0), |(sum, squares), ms| (sum + ms, squares + ms * ms));
        let mean = sum / f64::from(count);
        let variance = squares / f64::from(count) - mean * mean;
        // Four independent exponentials have variance 4; if two were identical, it would be 6. The standard error is
        // 0.06.
        assert!((variance - 4.0).abs() < 0.3, "hop {slow_hop}: mean {mean}, variance {variance}");
    }
}

#[test]
fn link_fault_hits_exclude_base_loss() {
    let mut config = Config::simple(3, Dist::Constant(MS));
    config.loss = 0.2;
    let mut baseline = Network::new(&config, 4);
    let mut faulty = Network::new(&config, 4);
    let half = Degrade { loss: 0.5, ..Degrade::default() };
    faulty.add_link_fault(FaultId(0), &one_way(0, 1), half.clone());
    faulty.add_link_fault(FaultId(1), &one_way(0, 1), half.clone());
    faulty.add_link_fault(FaultId(2), &one_way(1, 0), half);
    for op in 0..20_000 {
        baseline.send(ms(0), &write(0, 1, op));
        faulty.send(ms(0), &write(0, 1, op));
    }
    let (baseline_lost, total_lost) = (baseline.totals().all().lost_by_chance, faulty.totals().all().lost_by_chance);
    let hits = [0, 1, 2].map(|fault| faulty.hits(FaultId(fault)));
    assert_eq!(baseline_lost + hits[0] + hits[1], total_lost);
    // Each fault drops half of the remainder: 0.4 and 0.2 of all messages.
    assert!(hits[0].abs_diff(8_000) < 315 && hits[1].abs_diff(4_000) < 255 && hits[2] == 0, "{hits:?}");
}

#[test]
fn cut_never_drops_loopback_messages() {
    let mut network = Network::new(&Config::simple(2, Dist::Constant(MS)), 1);
    let all = || EndpointSet::of_regions([0]);
    network.add_cut(FaultId(0), &PartitionSpec::OneWay { from: all(), to: all() });
    assert_eq!(network.send(ms(1), &write(0, 0, 1)), MessageFate::Deliver(ms(1)));
    assert!(network.passes_at_delivery(ms(1), ms(1), (node(0), node(0), NO_GROUP), Leg::WriteRequest));
    assert!(network.reachable(node(0), node(0), NO_GROUP) && !network.reachable(node(0), node(1), NO_GROUP));
    assert_eq!(network.hits(FaultId(0)), 0);
}

#[test]
fn cut_drops_exactly_the_messages_in_flight_during_it() {
    // Check every message against every cut interval, using the definition: a cut from `begin` to `end` drops any
    // message in flight at any instant of that interval.
    let flight_ms = 3;
    for (begin, end) in (0..8).flat_map(|begin| (begin + 1..9).map(move |end| (begin, end))) {
        let mut network = Network::new(&Config::simple(2, Dist::Constant(flight_ms * MS)), 1);
        let mut dropped = 0;
        for now in 0..15u64 {
            if now == begin {
                network.add_cut(FaultId(0), &one_way(0, 1));
            }
            if now == end {
                network.remove_fault(ms(now), FaultId(0));
            }
            let overlaps = |sent_at: u64, until: u64| begin <= until && sent_at < end;
            let was_sent = |sent_at: u64| !(begin..end).contains(&sent_at);
            if let Some(sent_at) = now.checked_sub(flight_ms).filter(|sent_at| was_sent(*sent_at)) {
                let passed =
                    network.passes_at_delivery(ms(now), ms(sent_at), (node(0), node(1), NO_GROUP), Leg::WriteRequest);
                assert_eq!(passed, !overlaps(sent_at, now), "sent at {sent_at}, cut from {begin} to {end}");
                dropped += u64::from(!passed);
            }
            let fate = network.send(ms(now), &write(0, 1, now));
            assert_eq!(
                fate == MessageFate::Lost(DropReason::Cut),
                !was_sent(now),
                "sent at {now}, cut from {begin} to {end}"
            );
            dropped += u64::from(!was_sent(now));
        }
        assert_eq!(network.hits(FaultId(0)), dropped);
        assert_eq!(network.totals().all().lost_by_cut, dropped);
    }
}
