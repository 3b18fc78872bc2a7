//! Cuts, slow nodes and links that faults change.

use super::*;

#[test]
fn a_one_way_cut_stops_one_direction() {
    let mut network = Network::new(&Config::simple(3, Dist::Constant(MS)), 1);
    network.add_cut(FaultId(4), &one_way(0, 1));
    assert_eq!(network.send(ms(1), &write(0, 1, 1)), MessageFate::Lost(DropReason::Cut));
    assert_eq!(network.send(ms(1), &write(1, 0, 1)), MessageFate::Deliver(ms(2)));
    assert!(network.cut_between(node(0), node(1), NOBODY) && !network.cut_between(node(1), node(0), NOBODY));
    assert!(!network.reachable(node(0), node(1), NOBODY) && !network.reachable(node(1), node(0), NOBODY));
    assert!(network.reachable(node(0), node(2), NOBODY));
    network.remove_fault(ms(5), FaultId(4));
    assert_eq!(network.send(ms(5), &write(0, 1, 1)), MessageFate::Deliver(ms(6)), "it heals at the instant");
    assert_eq!(network.hits(FaultId(4)), 1, "the count outlives the fault");
    assert_eq!(network.totals().leg(Leg::WriteRequest).lost_by_cut, 1);
}

#[test]
fn a_bridge_sees_both_sides_and_a_ring_sees_its_neighbours() {
    let mut network = Network::new(&Config::simple(5, Dist::Constant(MS)), 1);
    let sides = CutSpec::Between(vec![EndpointSet::of_nodes([0, 1]), EndpointSet::of_nodes([3, 4])]);
    network.add_cut(FaultId(0), &sides);
    let reached = |network: &Network, from: u32| -> Vec<u32> {
        (0..5).filter(|to| network.reachable(node(from), node(*to), NOBODY)).collect()
    };
    assert_eq!(reached(&network, 0), [0, 1, 2]);
    assert_eq!(reached(&network, 2), [0, 1, 2, 3, 4]);
    assert_eq!(reached(&network, 4), [2, 3, 4]);
    network.remove_fault(ms(1), FaultId(0));
    for number in 0..5 {
        let far = EndpointSet::of_nodes([(number + 2) % 5, (number + 3) % 5]);
        network.add_cut(FaultId(1), &CutSpec::OneWay { from: EndpointSet::of_nodes([number]), to: far });
    }
    for number in 0..5 {
        let mut majority = [(number + 4) % 5, number, (number + 1) % 5];
        majority.sort();
        assert_eq!(reached(&network, number), majority, "each sees a majority, no two the same");
    }
    network.remove_fault(ms(2), FaultId(1));
    assert_eq!(reached(&network, 0).len(), 5, "all parts of a fault end together");
}

#[test]
fn a_message_on_its_way_is_cut_too_even_if_the_cut_heals_before_it_arrives() {
    let mut network = Network::new(&Config::simple(3, Dist::Constant(10 * MS)), 1);
    let passes = |network: &mut Network, now, sent_at, from, to| {
        network.passes_at_delivery(ms(now), ms(sent_at), (node(from), node(to), NOBODY), Leg::WriteRequest)
    };
    for (sent_at, to) in [(0, 1), (2, 1), (2, 2)] {
        assert_eq!(network.send(ms(sent_at), &write(0, to, sent_at)), MessageFate::Deliver(ms(sent_at + 10)));
    }
    network.add_cut(FaultId(0), &one_way(0, 1));
    assert!(!passes(&mut network, 10, 0, 0, 1), "the cut holds");
    network.remove_fault(ms(11), FaultId(0));
    assert!(!network.cut_between(node(0), node(1), NOBODY), "what is remembered does not hold any more");
    assert!(!passes(&mut network, 12, 2, 0, 1), "the cut has healed, and bit all the same");
    assert!(passes(&mut network, 12, 2, 0, 2) && passes(&mut network, 12, 2, 1, 0));
    assert!(passes(&mut network, 21, 11, 0, 1), "sent at the instant of healing");
    assert_eq!(network.hits(FaultId(0)), 2);
    assert_eq!(network.totals().all().lost_by_cut, 2);
    assert!(network.faults.has_no_cuts(), "a cut is forgotten when nothing can have met it");
    assert!(network.is_plain);
}

#[test]
fn a_cut_is_remembered_for_the_longest_message_also_one_of_a_script() {
    let mut network = Network::new(&Config::simple(2, Dist::Constant(MS)), 1);
    network.charge(Leg::WriteRequest, 100, MessageFate::Deliver(ms(500)));
    network.add_cut(FaultId(0), &one_way(0, 1));
    network.remove_fault(ms(10), FaultId(0));
    for (now, sent_at, passed) in [(100, 20, true), (499, 20, true), (500, 0, false), (501, 400, true)] {
        let passes = network.passes_at_delivery(ms(now), ms(sent_at), (node(0), node(1), NOBODY), Leg::WriteRequest);
        assert_eq!(passes, passed, "sent at {sent_at} ms, arrives at {now} ms");
        assert_eq!(network.faults.has_no_cuts(), now == 501, "the cut is remembered until 500 ms");
    }
}

#[test]
fn slow_nodes_and_links_multiply_and_count() {
    let mut network = Network::new(&Config::simple(4, Dist::Constant(2 * MS)), 1);
    network.set_slow(FaultId(0), &[NodeId(0), NodeId(1)], 10.0);
    assert_eq!(network.send(ms(0), &write(0, 2, 1)), MessageFate::Deliver(ms(20)));
    assert_eq!(network.send(ms(0), &write(2, 0, 1)), MessageFate::Deliver(ms(20)));
    assert_eq!(network.send(ms(0), &write(0, 1, 1)), MessageFate::Deliver(ms(20)), "one fault applies once");
    assert_eq!(network.send(ms(0), &write(2, 3, 1)), MessageFate::Deliver(ms(2)));
    assert_eq!(network.hits(FaultId(0)), 3);
    let worse = Degrade { slower: 3.0, extra: Dist::Constant(5 * MS), ..Degrade::default() };
    network.add_link_fault(FaultId(7), &one_way(0, 2), worse);
    assert_eq!(
        network.send(ms(0), &write(0, 2, 1)),
        MessageFate::Deliver(ms(65)),
        "factors multiply, then the extra is added"
    );
    assert_eq!(network.delay_of(&write(0, 2, 1)), Span::from_ms(65));
    assert_eq!(network.send(ms(0), &write(2, 0, 1)), MessageFate::Deliver(ms(20)), "the other direction is as it was");
    assert_eq!(network.hits(FaultId(7)), 1, "asking for a delay is no hit");
    network.remove_fault(ms(0), FaultId(0));
    network.remove_fault(ms(0), FaultId(7));
    assert_eq!(network.send(ms(0), &write(0, 2, 1)), MessageFate::Deliver(ms(2)));
    assert!(network.is_plain);
}

#[test]
fn what_a_link_fault_adds_is_independent_of_the_hops_of_the_way() {
    // Three hops; only one of them, each in turn, and what the fault adds take any time.
    let exponential = || Dist::Exponential { mean: MS as f64 };
    for slow in 0..3 {
        let delay = |hop: u32| if hop == slow { Delay::same(exponential()) } else { constant(0) };
        let wires = (0..3).map(|hop| LinkRule { delay: Some(delay(hop)), ..wire(hop, hop + 1, 0) });
        let config = Config { links: wires.collect(), ..spread_over(&[0, 1, 2, 3]) };
        let mut network = Network::new(&config, 1);
        for fault in 0..3 {
            network.add_link_fault(
                FaultId(fault),
                &one_way(0, 3),
                Degrade { extra: exponential(), ..Degrade::default() },
            );
        }
        let count = 20_000u32;
        let took = (0..u64::from(count)).map(|op| network.delay_of(&write(0, 3, op)).as_ms());
        let (sum, squares) = took.fold((0.0, 0.0), |(sum, squares), ms| (sum + ms, squares + ms * ms));
        let mean = sum / f64::from(count);
        let variance = squares / f64::from(count) - mean * mean;
        // Four exponentials have variance 4; were two of them one, it would be 6. The standard error is 0.06.
        assert!((variance - 4.0).abs() < 0.3, "hop {slow}: mean {mean}, variance {variance}");
    }
}

#[test]
fn a_lossy_link_fault_counts_what_it_and_not_the_link_itself_lost() {
    let mut config = Config::simple(3, Dist::Constant(MS));
    config.loss = 0.2;
    let mut alone = Network::new(&config, 4);
    let mut faulty = Network::new(&config, 4);
    let half = Degrade { loss: 0.5, ..Degrade::default() };
    faulty.add_link_fault(FaultId(0), &one_way(0, 1), half.clone());
    faulty.add_link_fault(FaultId(1), &one_way(0, 1), half.clone());
    faulty.add_link_fault(FaultId(2), &one_way(1, 0), half);
    for op in 0..20_000 {
        alone.send(ms(0), &write(0, 1, op));
        faulty.send(ms(0), &write(0, 1, op));
    }
    let (usual, all) = (alone.totals().all().lost_by_chance, faulty.totals().all().lost_by_chance);
    let hits = [0, 1, 2].map(|fault| faulty.hits(FaultId(fault)));
    assert_eq!(usual + hits[0] + hits[1], all);
    // Of what is left over, each fault takes half: 0.4 and 0.2 of all.
    assert!(hits[0].abs_diff(8_000) < 315 && hits[1].abs_diff(4_000) < 255 && hits[2] == 0, "{hits:?}");
}

#[test]
fn a_cut_never_parts_a_node_from_itself() {
    let mut network = Network::new(&Config::simple(2, Dist::Constant(MS)), 1);
    let all = || EndpointSet::of_regions([0]);
    network.add_cut(FaultId(0), &CutSpec::OneWay { from: all(), to: all() });
    assert_eq!(network.send(ms(1), &write(0, 0, 1)), MessageFate::Deliver(ms(1)));
    assert!(network.passes_at_delivery(ms(1), ms(1), (node(0), node(0), NOBODY), Leg::WriteRequest));
    assert!(network.reachable(node(0), node(0), NOBODY) && !network.reachable(node(0), node(1), NOBODY));
    assert_eq!(network.hits(FaultId(0)), 0);
}

#[test]
fn cuts_stop_exactly_the_messages_whose_way_they_overlap() {
    // Every message of a small world against every cut of it, by the definition: a cut from `begin` to `end`
    // stops what is on its way at any instant of it.
    let flight = 3;
    for (begin, end) in (0..8).flat_map(|begin| (begin + 1..9).map(move |end| (begin, end))) {
        let mut network = Network::new(&Config::simple(2, Dist::Constant(flight * MS)), 1);
        let mut stopped = 0;
        for now in 0..15u64 {
            if now == begin {
                network.add_cut(FaultId(0), &one_way(0, 1));
            }
            if now == end {
                network.remove_fault(ms(now), FaultId(0));
            }
            let overlaps = |sent_at: u64, until: u64| begin <= until && sent_at < end;
            let was_sent = |sent_at: u64| !(begin..end).contains(&sent_at);
            if let Some(sent_at) = now.checked_sub(flight).filter(|sent_at| was_sent(*sent_at)) {
                let passed =
                    network.passes_at_delivery(ms(now), ms(sent_at), (node(0), node(1), NOBODY), Leg::WriteRequest);
                assert_eq!(passed, !overlaps(sent_at, now), "sent at {sent_at}, cut from {begin} to {end}");
                stopped += u64::from(!passed);
            }
            let fate = network.send(ms(now), &write(0, 1, now));
            assert_eq!(
                fate == MessageFate::Lost(DropReason::Cut),
                !was_sent(now),
                "sent at {now}, cut from {begin} to {end}"
            );
            stopped += u64::from(!was_sent(now));
        }
        assert_eq!(network.hits(FaultId(0)), stopped);
        assert_eq!(network.totals().all().lost_by_cut, stopped);
    }
}
