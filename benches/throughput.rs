//! Benchmarks client operations per CPU second on the two reference cases.
//!
//! Each case runs the full protocol in three modes: with metrics and the checker (as users run it), with metrics only,
//! and without observers. A bare event loop is timed after each run, and each rate is also given as a fraction of that
//! loop's rate. Unlike the rates, these fractions are comparable between machines.
//!
//! `cargo bench --bench throughput` prints the median of five runs of each. `--once CASE SECONDS` simulates one case
//! once for that many virtual seconds and prints its operation count; `scripts/bench.sh` counts the instructions of
//! that run. A get and a put count as one operation each, and an update as two.

#![expect(clippy::disallowed_macros, reason = "a bench prints what it measured")]

use dynamo_sim_core::check::{Checker, CheckerOptions};
use dynamo_sim_core::cluster::{Observer, RunConfig, RunOutcome};
use dynamo_sim_core::kernel::{Digest, Dist, Due, EventQueue, SimTime, Span, derive};
use dynamo_sim_core::measure::{Histogram, Recorder};
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Memory;

const CASES: [(&str, &str); 2] =
    [("reference", include_str!("reference.json")), ("everything", include_str!("everything.json"))];

fn config(case: &str, text: &str, seconds: Option<&str>) -> RunConfig {
    let overrides: Vec<(String, String)> =
        seconds.map(|seconds| vec![("duration".to_string(), format!("{seconds}s"))]).into_iter().flatten().collect();
    let loaded = load(&Memory::new(&format!("{case}.json"), text), &overrides).expect("the case is a scenario");
    run_config(&loaded.settings[0].spec, 1, &loaded.files).expect("the case makes a run").config
}

/// The observers of a run: recorder and checker, only the recorder, or none.
const OBSERVER_MODES: [&str; 3] = ["judged", "measured", "no"];

fn simulate(config: &RunConfig, mode: &str) -> RunOutcome {
    let mut recorder = Recorder::new(config);
    let mut judge = Checker::new(config, CheckerOptions::default());
    judge.restrict_to([]);
    let mut observers: Vec<&mut dyn Observer> = match mode {
        "judged" => vec![&mut recorder, &mut judge],
        "measured" => vec![&mut recorder],
        _ => Vec::new(),
    };
    dynamo_sim_core::cluster::run(config, &mut observers)
}

fn operation_count(end: &RunOutcome) -> u64 {
    end.nodes.iter().map(|node| node.gets_coordinated + node.puts_coordinated).sum()
}

/// A request to a replica in the bare loop, or its response.
#[derive(Clone, Copy)]
struct BareMessage {
    session: usize,
    op: u64,
    copy: usize,
    is_response: bool,
}

/// Runs a bare event loop as an upper bound on throughput, and returns its operation count. The sessions of the
/// reference case query three replicas and wait for two, with a timeout, a digest and a histogram, but no protocol.
fn bare_loop() -> u64 {
    const OPERATIONS: u64 = 2_000_000;
    const KEYS: usize = 10_000;
    let delays = Dist::Exponential { mean: 1e6 }.compile();
    let (mut agenda, mut digest, mut latencies) = (EventQueue::new(), Digest::new(0), Histogram::<11>::default());
    let mut copies = vec![0; 3 * KEYS];
    // Each session's current operation, its start time and its response count. Sessions begin in a dummy operation 0
    // that already has one response, so the response scheduled below completes it and starts the first real operation.
    let mut sessions = [(0, SimTime::ZERO, 1); 200];
    for session in 0..sessions.len() {
        agenda.schedule(SimTime::ZERO, BareMessage { session, op: 0, copy: 0, is_response: true });
    }
    let mut started = 0;
    while started < OPERATIONS {
        let (now, seq, Due::Event(event)) = agenda.next().expect("sessions never end") else { continue };
        let BareMessage { session, op, copy, is_response: is_answer } = event;
        digest.record([now.0, seq, op, copy as u64]);
        let arrival = |replica: usize| now + Span(delays.sample(derive(seq << 2, replica as u64)));
        let (current, started_at, responses) = &mut sessions[session];
        if !is_answer {
            copies[copy] = op.max(copies[copy]);
            agenda.schedule(arrival(0), BareMessage { is_response: true, ..event });
        } else if op == *current && std::mem::replace(responses, 1) == 1 {
            latencies.record(now.since(*started_at).0);
            started += 1;
            sessions[session] = (started, now, 0);
            let key = derive(started, 7) as usize % KEYS;
            for replica in 0..3 {
                agenda.schedule(
                    arrival(replica),
                    BareMessage { session, op: started, copy: replica * KEYS + key, is_response: false },
                );
            }
            agenda.set_timer(now, Span::from_secs(1), (session, started), |&(session, op)| sessions[session].0 == op);
        }
    }
    std::hint::black_box((digest.finish(), latencies, copies));
    started
}

/// Returns the operations per CPU second of `work`, which returns its operation count.
fn ops_per_cpu_second(work: impl FnOnce() -> u64) -> f64 {
    let before = cpu_ns();
    work() as f64 * 1e9 / (cpu_ns() - before) as f64
}

fn median(mut values: [f64; 5]) -> f64 {
    values.sort_by(f64::total_cmp);
    values[2]
}

/// Returns the CPU time of this process in nanoseconds.
fn cpu_ns() -> u64 {
    let text = std::fs::read_to_string("/proc/self/schedstat").expect("a Linux kernel counts CPU time");
    text.split_whitespace().next().and_then(|first| first.parse().ok()).expect("its first word is a number")
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|argument| argument != "--bench").collect();
    if let [once, case, seconds] = &arguments[..]
        && once == "--once"
    {
        let (case, text) = CASES.iter().find(|(name, _)| name == case).expect("a case of this bench");
        let end = simulate(&config(case, text, Some(seconds)), "measured");
        println!("{}", operation_count(&end));
        return;
    }
    println!("case         observed  ops/CPU-s  bare loop  share  events/op  digest");
    for (case, text) in CASES {
        let config = config(case, text, None);
        for mode in OBSERVER_MODES {
            let mut end = None;
            let pairs = [(); 5].map(|()| {
                (
                    ops_per_cpu_second(|| operation_count(end.insert(simulate(&config, mode)))),
                    ops_per_cpu_second(bare_loop),
                )
            });
            let end = end.expect("it was played");
            println!(
                "{case:<12} {mode:<9} {:>9.0} {:>10.0} {:>6.3} {:>10.2}  {:032x}",
                median(pairs.map(|(full, _)| full)),
                median(pairs.map(|(_, bare)| bare)),
                median(pairs.map(|(full, bare)| full / bare)),
                end.events as f64 / operation_count(&end) as f64,
                end.digest
            );
        }
    }
}
