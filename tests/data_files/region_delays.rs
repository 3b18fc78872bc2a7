//! Tests how tables of inter-region delays are recognized as one-way or round-trip times.

use crate::common::measurement_files;

#[test]
fn one_way_delays_are_not_halved() {
    for (table, status) in [
        (measurement_files().read("one-way-delays.csv").as_str(), 0),
        ("One-way delay (ms),east,west\neast,,40\nwest,40,\n", 0),
        ("# OWD between regions\nms,east,west\neast,,40\nwest,40,\n", 0),
        ("# One way takes half of these round trips\nms,east,west\neast,,40\nwest,40,\n", 1),
        ("1-way ms,east,west\neast,,40\nwest,40,\n", 0),
        ("# ping times; halve for one way\nms,east,west\neast,,40\nwest,40,\n", 1),
        ("from,to,one_way_ms,rtt_ms\neast,west,20,40\n", 1),
    ] {
        let folder = measurement_files();
        folder.write("one-way-delays.csv", table);
        folder.assert_exit("run one-way-delays.json", status, &[if status == 0 { "80 ms" } else { "40 ms" }]);
    }
}

#[test]
fn titles_mentioning_one_way_and_rtt_are_resolved_or_reported() {
    let folder = measurement_files();
    for (title, column, is_one_way, is_ambiguous) in [
        ("One-way delays in ms (half the round trip)", "latency_ms", true, false),
        ("One-way delays, not round trips", "latency_ms", true, false),
        ("Ping (RTT / 2)", "latency_ms", true, false),
        ("One-way delays, derived from ping", "latency_ms", true, true),
        ("Round trips (one way = RTT/2)", "latency_ms", false, true),
        ("For one way, halve the RTT", "latency_ms", false, true),
        ("RTT and one way", "one_way_ms", true, false),
        ("One way and RTT", "rtt_ms", false, false),
    ] {
        folder.write("one-way-delays.csv", format!("# {title}\nfrom,to,{column}\neast,west,40\nwest,east,40\n"));
        let (status, latency) = if is_one_way { (0, "80 ms") } else { (1, "40 ms") };
        let output = folder.assert_exit("run one-way-delays.json", status, &[latency]);
        assert_eq!(output.contains("`one_way`"), is_ambiguous, "{title}: {output}");
    }
}
