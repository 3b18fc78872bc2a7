//! Tests that the memory estimate rejects only scenarios that would not fit, and stays near measured peaks.

use dynamo_sim_scenario::memory_estimate::ALLOWED;

use crate::common::data_files::{TRACE, load_with_data};
use crate::common::{folder, load_text};

const CLOSED_LOOP: &str = r#"{ "version": 1, "duration": "200ms", "cluster": { "nodes": 3 },
    "clients": [{ "name": "u", "count": 2000, "arrival": "closed" }] }"#;

#[test]
fn oversized_multi_gets_are_rejected() {
    let expected = ["clients.u.fan_out", "requests in flight"];
    folder(&[("a.json", CLOSED_LOOP)]).assert_exit("validate a.json --set clients.u.fan_out=10000", 2, &expected);
}

#[test]
fn estimate_allows_for_single_client_touching_few_keys() {
    let folder = folder(&[("threads.properties", "recordcount=2000000\nthreadcount=1\n")]);
    folder.run_ok("import threads.properties -o a.json");
    // The run's measured peak is 171 MB, so the estimate must fit into twice that.
    folder.run_ok("validate a.json --max-memory 342MB");
}

#[test]
fn estimate_accounts_for_fields_that_scale_or_bound_memory() {
    let is_refused = |fields: &str| {
        let fields = format!("duration=1h {fields}").replace("u.", "clients.u.");
        let set: Vec<_> = fields.split(' ').filter_map(|field| field.split_once('=')).collect();
        load_text(CLOSED_LOOP, &set).settings[0].needs.bytes > ALLOWED
    };
    let open = r#"u.arrival={"open":{"rate":"1000/s"}} u.keys=new"#;
    for (fits, more) in [
        ("", "u.keys=new"),
        ("u.keys.uniform.count=100000", r#"u.mix={"put":1}"#),
        (open, r#"u.arrival.open.phases=[{"from":"0s","for":"1s","every":"10s","factor":500}]"#),
        (open, r#"script=[{"at":"1s","load":{"factor":50}}]"#),
        (r#"u.arrival={"open":{"rate":"100000/s"}} u.fan_out=100 duration=10s"#, "network.client=500ms"),
    ] {
        assert!(!is_refused(fits) && is_refused(&format!("{fits} {more}")), "{fits} with {more}");
    }
    let many = "u.keys.uniform.count=10000000";
    assert!(is_refused(many));
    for bound in [
        "u.operations=100",
        "u.stop=100ms",
        r#"u.arrival={"closed":{"think":"10s"}}"#,
        "u.one_at_a_time=true duration=10min",
        "cluster.storage.read=5ms",
        "cluster.cpu=5ms",
        r#"u.count=20 cluster.regions=["a","b","c"] network.between_regions=50ms"#,
        r#"u.keys={"zipf":{"count":10000000,"exponent":2}}"#,
    ] {
        assert!(!is_refused(&format!("{many} {bound}")), "{bound}");
    }
}

#[test]
fn trace_estimate_counts_only_replayed_rows() {
    let rows: String = (0..5_000).map(|row| format!("{row}ms,put,k{row}\n")).collect();
    let [part, whole] = ["1s", "5s"].map(|duration| {
        load_with_data(&TRACE.replace("1s", duration), format!("at,op,key\n{rows}")).unwrap().settings[0].needs.bytes
    });
    assert!((1_000..2_000).contains(&((whole - part) / 4_000)), "{part} and {whole}");
}

/// Compares estimates with measured peaks, which only Linux exposes in a file.
#[cfg(target_os = "linux")]
mod drawn {
    use std::process::{Command, Stdio};

    use dynamo_sim_core::kernel::{Purpose, Stream};
    use serde_json::{Value as Json, json};

    use crate::common::{Process, combined_output, folder, load_text, program, program_from_env, status, wait_until};

    #[test]
    #[ignore = "slow"]
    fn estimate_is_near_peaks_of_three_scenarios() {
        assert_estimates_near_peaks([5, 6, 9]);
    }

    #[test]
    #[ignore = "too slow for CI: forty runs of some seconds each"]
    fn estimate_is_near_peaks_of_forty_scenarios() {
        assert_estimates_near_peaks(100..140);
    }

    /// Asserts that each estimate is 0.5 to 4 times the measured peak. The default limit is 4 GiB, so this ensures that
    /// no run that needs under 1 GiB is rejected.
    #[allow(clippy::disallowed_macros, reason = "the manual quotes the extremes that it prints")]
    fn assert_estimates_near_peaks(seeds: impl IntoIterator<Item = u64>) {
        let is_off = |seed: &u64| {
            let text = random_scenario(*seed).to_string();
            let (estimate, peak) = (load_text(&text, &[]).settings[0].needs.bytes as f64, peak_rss(&text) as f64);
            println!("seed {seed}: {:.2} times the peak of {:.0} MB: {text}", estimate / peak, peak / 1e6);
            !(0.5..=4.0).contains(&(estimate / peak))
        };
        let off: Vec<u64> = seeds.into_iter().filter(is_off).collect();
        assert!(off.is_empty(), "the estimate is off for the seeds {off:?}");
    }

    #[test]
    fn estimate_is_near_peak_with_many_groups_regions_and_windows() {
        let text = crate::common::read("tests/data/growth/slices-large.json");
        let (estimate, peak) = (load_text(&text, &[]).settings[0].needs.bytes, peak_rss(&text));
        assert!(peak < 400_000_000 && (peak / 2..2 * peak).contains(&estimate), "{estimate} bytes for {peak}");
    }

    /// Returns the peak resident set size of a run in bytes. Uses the build in `DYNAMO_SIM` if that is set.
    fn peak_rss(text: &str) -> u64 {
        let folder = folder(&[("a.json", text)]);
        let mut command = program_from_env().map_or_else(|| program(&[], folder.path()), Command::new);
        command.args(["run", "a.json", "-q", "-o", "out", "--max-memory", "1TB"]).current_dir(folder.path());
        let mut process = Process::start(command.stdout(Stdio::null()).stderr(Stdio::piped()));
        let (file, mut peak) = (format!("/proc/{}/status", process.child.id()), 0);
        wait_until("the run ends", || {
            let status = std::fs::read_to_string(&file).unwrap_or_default();
            let kib = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"));
            peak = kib.map_or(peak, |kib| kib.trim().parse::<u64>().unwrap() << 10);
            process.has_ended()
        });
        let output = process.output();
        assert_eq!(status(&output), 0, "{text}\n{}", combined_output(&output));
        peak
    }

    fn pick<T: Clone>(draws: &mut Stream, among: &[T]) -> T {
        among[draws.below(among.len() as u64) as usize].clone()
    }

    /// Generates about 100,000 operations, which take a few times the program's base memory. Odd seeds are closed-loop.
    fn random_scenario(seed: u64) -> Json {
        let draws = &mut Stream::new(seed, Purpose::Placement, 0);
        let (groups, fan_out) = (pick(draws, &[1, 1, 4]), pick(draws, &[1, 1, 30, 1_000]));
        let arrivals = 100_000 / groups / fan_out;
        let count = pick(draws, &[100_000, 400_000, 2_000_000]);
        let keys = [
            json!({ "uniform": { "count": count } }),
            json!({ "sequential": { "count": count } }),
            json!({ "zipf": { "count": count, "exponent": 0.6 } }),
            json!({ "hot": { "count": count, "hot": 5_000, "share": 0.5 } }),
            if fan_out == 1 { json!("new") } else { json!({ "latest": { "count": count } }) },
        ];
        let write = pick(draws, &["update", "put", "delete", "write_then_read"]);
        let gets = if fan_out == 1 { pick(draws, &[0, 1, 4]) } else { 9 };
        let sessions = (arrivals / pick(draws, &[1, 10, 1_000])).max(1);
        let mut group = json!({ "count": sessions, "fan_out": fan_out, "keys": pick(draws, &keys),
            "mix": { "get": gets, write: 1 }, "hedge": pick(draws, &["never", "never", "never", "always"]),
            "routing": pick(draws, &["load_balancer", "ring_aware", "client_driven"]) });
        let (delay_us, regions) = (pick(draws, &[200, 2_000]), pick(draws, &[&["a"][..], &["a"], &["a", "b", "c"]]));
        let remote_us = 10 * delay_us;
        let duration_us = if seed % 2 == 1 {
            let trip_us = 4 * delay_us + if regions.len() > 1 { 2 * remote_us } else { 0 };
            let think_us = pick(draws, &[0, 0, 3]) * trip_us;
            group["arrival"] = json!({ "closed": { "think": format!("{think_us}us") } });
            arrivals / sessions * (trip_us + think_us)
        } else {
            let (duration_us, factor) = (pick(draws, &[10_000_u64, 200_000, 5_000_000]), pick(draws, &[1, 9]));
            let rate = format!("{}/s", arrivals * 4_000_000 / duration_us / (3 + factor));
            let phase = json!({ "from": "0s", "for": format!("{}us", duration_us / 4), "factor": factor });
            group["arrival"] = json!({ "open": { "rate": rate, "phases": [phase] } });
            duration_us
        };
        let named = |number| {
            group["name"] = json!(format!("u{number}"));
            group.clone()
        };
        json!({ "version": 1, "duration": format!("{duration_us}us"), "clients": (0..groups).map(named).collect::<Json>(),
            "store": pick(draws, &[None, None, Some("cassandra-4.1"), Some("riak-3")]),
            "cluster": { "nodes": pick(draws, &[6, 30]), "regions": regions,
                "replication": { "n": pick(draws, &[3, 3, 5]), "r": "quorum", "w": "quorum" } },
            "network": { "within_region": { "lognormal": { "median": format!("{delay_us}us"), "sigma": 0.4 } },
                "between_regions": format!("{remote_us}us") },
            "measure": { "judge": draws.chance(0.8) } })
    }
}
