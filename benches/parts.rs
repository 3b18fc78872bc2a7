//! Microbenchmarks for the event queue, random sampling, the digest and network sends.
//!
//! Targets for a pop and a push, with exponential delays on an idle machine: 15, 19 and 40 ns with 100, 10 000 and
//! 1 000 000 pending events. On a busy machine, compare with the binary heap that is measured alongside: 31, 56 and
//! 460 ns. A send takes 14 ns in a simple cluster, and twice as long with loss, a link rule, a network partition or a
//! bandwidth limit.

#![expect(clippy::disallowed_macros, clippy::disallowed_types, reason = "a bench tells the time")]

use std::hint::black_box;
use std::time::Instant;

use dynamo_sim_core::kernel::{
    Digest, Dist, Due, Endpoint, EventQueue, GroupId, Keyed, NodeId, Purpose, Queue, SimTime, Span, Stream,
};
use dynamo_sim_core::network::{Config, EndpointSet, Envelope, FaultId, Leg, LinkRule, Network, PartitionSpec};

/// Prints the nanoseconds per call: the median of as many batches as fit into a second, but at least five.
fn measure<T>(name: &str, mut call: impl FnMut() -> T) {
    const BATCH: u32 = 100_000;
    let started = Instant::now();
    let mut batches: Vec<f64> = Vec::new();
    while started.elapsed().as_millis() < 1_000 || batches.len() < 5 {
        let start = Instant::now();
        (0..BATCH).for_each(|_| {
            black_box(call());
        });
        batches.push(start.elapsed().as_nanos() as f64 / f64::from(BATCH));
    }
    batches.sort_by(f64::total_cmp);
    println!("{name:<32} {:>7.1} ns", batches[batches.len() / 2]);
}

/// Samples delays in advance, so that only the queue is measured.
fn sample_delays() -> Vec<u64> {
    let sampler = Dist::Exponential { mean: 1e6 }.compile();
    let mut rng = Stream::new(1, Purpose::Delay, 0);
    (0..1 << 16).map(|_| sampler.sample(rng.bits())).collect()
}

fn bench_queue() {
    let delays = sample_delays();
    for pending in [100u64, 10_000, 1_000_000] {
        let mut queue = Queue::new();
        for seq in 0..pending {
            queue.push(SimTime(delays[seq as usize & 0xffff]), seq, [seq; 4]);
        }
        let mut seq = pending;
        let mut step = || {
            let (time, _, payload) = queue.pop().expect("events are pending");
            queue.push(SimTime(time.0 + delays[seq as usize & 0xffff]), seq, payload);
            seq += 1;
        };
        // Warm up until the distribution of pending events is stationary.
        for _ in 0..2 * pending {
            step();
        }
        measure(&format!("queue/pop_push/{pending}"), &mut step);
        let mut heap = std::collections::BinaryHeap::new();
        for seq in 0..pending {
            heap.push(std::cmp::Reverse((delays[seq as usize & 0xffff], seq, [seq; 4])));
        }
        let mut seq = pending;
        measure(&format!("std_heap/pop_push/{pending}"), || {
            let std::cmp::Reverse((time, _, payload)) = heap.pop().expect("events are pending");
            heap.push(std::cmp::Reverse((time + delays[seq as usize & 0xffff], seq, payload)));
            seq += 1;
        });
    }
}

fn bench_agenda() {
    let delays = sample_delays();
    let mut agenda = EventQueue::<[u64; 8], u64>::new();
    for i in 0..1_000 {
        agenda.schedule(SimTime(delays[i as usize]), [i; 8]);
    }
    let (mut i, mut oldest_live) = (0usize, 0u64);
    measure("agenda/next_schedule_timer/1000", || {
        let (time, seq, due) = agenda.next().expect("events are pending");
        if let Due::Event(event) = due {
            agenda.schedule(SimTime(time.0 + delays[i & 0xffff]), event);
            // One event in seven sets a timeout, which soon becomes obsolete.
            if i % 7 == 0 {
                oldest_live = seq.saturating_sub(2_000);
                agenda.set_timer(time, Span::from_ms(500), seq, |&timer| timer >= oldest_live);
            }
            i += 1;
        }
    });
}

fn bench_sampling() {
    let rng = Keyed::new(1);
    let mut op = 0u64;
    measure("rng/keyed_bits", || {
        op += 1;
        rng.bits(Purpose::Delay, op, 5)
    });
    let mut stream = Stream::new(1, Purpose::Delay, 0);
    let bits: Vec<u64> = (0..1 << 12).map(|_| stream.bits()).collect();
    for (name, dist) in [
        ("exponential", Dist::Exponential { mean: 1e6 }),
        ("lognormal", Dist::Lognormal { median: 1e6, sigma: 1.0 }),
        ("gamma", Dist::Gamma { shape: 4.2, mean: 1e6 }),
        ("lnkd_ssd", Dist::lnkd_ssd()),
        ("quantiles", Dist::Quantiles(vec![(0.0, 1e5), (0.5, 1e6), (0.99, 4e6), (0.999, 9e6), (1.0, 2e7)])),
        ("uniform", Dist::Uniform { min: 5, max: 1_000_000 }),
    ] {
        let sampler = dist.compile();
        let mut i = 0;
        measure(&format!("sampler/{name}"), || {
            i = (i + 1) & 0xfff;
            sampler.sample(bits[i])
        });
    }
}

fn bench_digest() {
    let mut digest = Digest::new(100_000);
    let mut i = 0;
    measure("digest/record", || {
        i += 1;
        digest.record([i, i + 1, i + 2, i + 3]);
    });
}

const NODES: u32 = 100;

fn bench_send(name: &str, mut network: Network) {
    let mut op = 0u64;
    measure(name, || {
        op += 1;
        let from = op as u32 % NODES;
        let envelope = Envelope {
            from: Endpoint::node(NodeId(from)),
            to: Endpoint::node(NodeId((from + 1 + op as u32 * 7 % (NODES - 1)) % NODES)),
            group: GroupId(0),
            leg: Leg::ALL[op as usize % Leg::COUNT],
            op,
            replica: 2,
            attempt: 0,
            bytes: 1_000,
        };
        network.send(SimTime(op * 1_000), &envelope)
    });
}

fn bench_network() {
    let simple = || Config::simple(NODES, Dist::Exponential { mean: 1e6 });
    bench_send("send/simple", Network::new(&simple(), 1));
    bench_send("send/lossy", Network::new(&Config { loss: 0.01, ..simple() }, 1));
    let link = LinkRule {
        from: EndpointSet::of_nodes([0]),
        to: EndpointSet::of_nodes([1]),
        fifo: Some(true),
        ..LinkRule::default()
    };
    bench_send("send/one_link", Network::new(&Config { links: vec![link], ..simple() }, 1));
    let mut network = Network::new(&simple(), 1);
    network.add_cut(
        FaultId(0),
        &PartitionSpec::Between(vec![EndpointSet::of_nodes([0]), EndpointSet::of_nodes(1..NODES)]),
    );
    bench_send("send/one_cut", network);
    bench_send("send/bandwidth", Network::new(&Config { bandwidth: Some(1e8), ..simple() }, 1));
}

fn main() {
    bench_queue();
    bench_agenda();
    bench_sampling();
    bench_digest();
    bench_network();
}
