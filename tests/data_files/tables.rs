//! Tests the parsing of round-trip tables, samples, histogram logs and traces from other tools.

use dynamo_sim_core::cluster::texts;

use crate::common::data_files::{ROUND_TRIPS, SAMPLES, TRACE, config_debug_string, fixture_file, load_with_data};
use crate::common::{assert_terms, build_run_config, folder};

fn notices(scenario: &str, data: impl Into<Vec<u8>>) -> String {
    let all_notices = texts(&load_with_data(scenario, data).unwrap_or_else(|errors| panic!("{errors}")).notices);
    all_notices
        .into_iter()
        .filter(|notice| notice.contains(": data: ") || notice.contains(".trace: "))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Returns the time in milliseconds and the key of each trace operation. A looped trace gives two rounds.
fn operations(scenario: &str, data: impl Into<Vec<u8>>) -> Vec<(f64, String)> {
    let config = build_run_config(&load_with_data(scenario, data).unwrap_or_else(|errors| panic!("{errors}")), 0, 1);
    let dynamo_sim_core::workload::Arrival::Trace(trace) = &config.groups[0].arrival else { panic!("a trace") };
    let rounds = 0..if trace.period.is_some() { 2 } else { 1 };
    let rows = rounds.flat_map(|round| trace.rows.iter().map(move |row| (row, round)));
    rows.filter_map(|(row, round)| {
        Some((trace.time(row, round)?.as_ms(), config.keys.name(trace.keys[row.key as usize])))
    })
    .collect()
}

#[test]
fn messy_round_trip_tables_match_clean_table() {
    let clean = config_debug_string(ROUND_TRIPS, fixture_file("rtt-clean.csv"));
    assert!(clean.contains("106250000"), "half of 212.5 ms is in the run");
    for name in ["rtt-seconds.csv", "rtt-comment.csv", "rtt-dash.csv", "rtt-excel-de.csv"] {
        assert!(config_debug_string(ROUND_TRIPS, fixture_file(name)) == clean, "{name}");
        assert_eq!(notices(ROUND_TRIPS, fixture_file(name)), "", "{name}");
    }
}

#[test]
fn triangular_matrix_is_mirrored_and_duplicate_column_rejected() {
    let whole = "ms,london,tokyo,sydney\nlondon,,212.5,262.25\ntokyo,212.5,,105.4\nsydney,262.25,105.4,\n";
    assert!(
        config_debug_string(ROUND_TRIPS, fixture_file("rtt-half-zeros.csv")) == config_debug_string(ROUND_TRIPS, whole)
    );
    assert_terms(&notices(ROUND_TRIPS, fixture_file("rtt-half-zeros.csv")), &["opposite", "3"]);
    let error = load_with_data(ROUND_TRIPS, fixture_file("rtt-column-twice.csv")).expect_err("which one counts?");
    assert_terms(&error, &["data:1:", "column", "\"tokyo\""]);
}

#[test]
fn messy_sample_files_match_clean_file() {
    let clean = config_debug_string(SAMPLES, "0.5ms\n1.25ms\n");
    assert!(clean.contains("[500000, 1250000]"));
    for name in ["samples-micro.csv", "samples-numpy.csv", "samples-four-columns.csv", "samples-unit-in-brackets.csv"] {
        assert!(config_debug_string(SAMPLES, fixture_file(name)) == clean, "{name}");
    }
    let tagged = SAMPLES.replace("\"data\"", "\"data\", \"tag\": \"put_ms\"");
    assert!(config_debug_string(&tagged, "get_ms,put_ms\n7,0.5\n8,1.25\n") == clean);
    assert!(config_debug_string(SAMPLES, "500µs\r1250µs") == clean);
}

#[test]
fn trace_with_dates_starts_at_first_row() {
    let at = |times: &[f64]| times.iter().map(|ms| (*ms, "a".to_string())).collect::<Vec<_>>();
    for name in ["trace-epoch.csv", "trace-iso.csv"] {
        assert_eq!(operations(TRACE, fixture_file(name)), at(&[0.0, 250.0]), "{name}");
        assert!(notices(TRACE, fixture_file(name)).contains("first row"), "{name}");
    }
    let operations_with = |fields: &str| {
        operations(&TRACE.replace("\"data\"", &format!("\"data\", {fields}")), fixture_file("trace-iso.csv"))
    };
    assert_eq!(operations_with(r#""offset": "-100ms""#), at(&[150.0]));
    assert_eq!(operations_with(r#""offset": "-1777629599.9s""#), at(&[100.0, 350.0]));
    assert_eq!(operations_with(r#""loop": "400ms", "speed": 2"#), at(&[0.0, 125.0, 200.0, 325.0]));
    let later = TRACE.replace("\"arrival\"", "\"start\": \"500ms\", \"arrival\"");
    assert_eq!(operations(&later, fixture_file("trace-iso.csv")), at(&[500.0, 750.0]));
}

#[test]
fn group_without_operations_gets_error_or_notice() {
    let result = load_with_data(&TRACE.replace("\"data\"", "\"data\", \"offset\": \"-1h\""), "at,op,key\n1s,get,a\n");
    assert_terms(&result.expect_err("nothing runs"), &["clients.users.arrival.trace:", "1 in total", "`offset`"]);
    let rare = TRACE.replace(r#"{ "trace": { "file": "data" } }"#, r#"{ "open": { "rate": "1/d" } }"#);
    folder(&[("x.json", &rare)]).assert_exit("run x.json", 0, &["group `users` started no operations"]);
}

#[test]
fn trace_sizes_in_kb_and_quoted_keys_after_a_space_are_parsed() {
    assert!(
        config_debug_string(TRACE, fixture_file("trace-size-KB.csv"))
            == config_debug_string(TRACE, "at,op,key,size\n0s,put,a,500kB\n5ms,get,a,\n")
    );
    assert_eq!(operations(TRACE, fixture_file("trace-space-before-quote.csv")), [(0.0, "a".into()), (5.0, "a".into())]);
}

#[test]
fn exported_trace_replays_with_same_keys() {
    let folder = folder(&[("x.json", TRACE)]);
    folder.write("data", fixture_file("trace-key-with-space.csv"));
    let keys = |data: Vec<u8>| operations(TRACE, data).into_iter().map(|(_, key)| key).collect::<Vec<_>>();
    let exported = folder.run_ok("trace x.json --format csv");
    assert!(exported.contains(",'=x,"), "{exported}");
    assert_eq!(keys(exported.into_bytes()), ["basket one", "basket one", "=x", "größe", "user:1/a@b.c"]);
}

#[test]
fn file_hash_is_that_of_text_as_saved() {
    for text in ["1ms\n2ms\n", "\u{feff}1ms\n2ms\n", "1ms\r2ms\r"] {
        let hash = load_with_data(SAMPLES, text).expect("samples").files.hashes["data"];
        assert_eq!(hash, xxhash_rust::xxh3::xxh3_128(text.as_bytes()));
    }
}

#[test]
fn round_trip_table_uses_mean_column() {
    let folder = crate::common::copy_fixtures(&["fit"]);
    folder.run_ok("run mean-and-spread.json -o a");
    folder.write("mean-and-spread.csv", "src,dst,min,avg,max,mdev\neast,west,40,48,70,2\n");
    folder.run_ok("run mean-and-spread.json -o b");
}

#[test]
fn ycsb_log_is_in_microseconds_whether_or_not_the_scenario_converts_it() {
    let log = r#"{ "samples": { "file": "data" } }"#;
    let scaled = |by: u32| format!(r#"{{ "scaled": {{ "by": {by}, "of": {log} }} }}"#);
    for (delay, expected_ms) in [(log.to_string(), 2.0), (scaled(1_000), 2.0), (scaled(3), 6.0), (scaled(3_000), 6.0)] {
        let scenario = format!(
            r#"{{ "version": 2, "duration": "2s", "network": {{ "within_region": "0s" }},
              "cluster": {{ "nodes": 1, "replication": {{ "n": 1, "r": 1, "w": 1 }}, "storage": {{ "read": {delay}, "workers": 100 }} }},
              "clients": [ {{ "rate": "200/s", "mix": {{ "get": 1 }} }} ] }}"#
        );
        let dir = folder(&[("x.json", &scenario)]);
        dir.write("data", fixture_file("ycsb-shaped-2ms.hdr"));
        let run = dynamo_sim::Scenario::load(dir.join("x.json")).unwrap().run().unwrap();
        let median = run.metric("get.latency.p50").unwrap();
        assert!((median / expected_ms - 1.0).abs() < 0.2, "{delay}: {median}");
    }
}

#[test]
fn point_before_three_digits_is_refused_where_it_may_group_thousands() {
    for (scenario, table, readings) in [
        (SAMPLES, "host;latency_us\na;850\nb;1.250\n", ["data:3:", "\"1250\"", "\"1.25\""]),
        (TRACE, "at_ms;op;key;size_bytes\n0;put;a;1.500\n", ["data:2:", "\"1500\"", "\"1.5\""]),
        (TRACE, "at_ms,op,key,size\n0,put,a,20\n1,put,a,1.500\n", ["data:3:", "\"1500\"", "\"1.5\""]),
    ] {
        assert_terms(&load_with_data(scenario, table).expect_err(table), &readings);
    }
    for (other, expected) in [("0.5", "[500, 1250]"), ("0,5", "[500, 1250000]")] {
        assert!(config_debug_string(SAMPLES, format!("host;latency_us\na;{other}\nb;1.250\n")).contains(expected));
    }
}

#[test]
fn date_column_is_combined_with_the_time_of_day() {
    let longer = TRACE.replace("\"1s\"", "\"5s\"");
    for [before, after] in [["2026-05-01", "2026-05-02"], ["5/31/2026", "6/1/2026"], ["31.12.2026", "01.01.2027"]] {
        let table = format!("date,time,op,key\n{before},23:59:59.5,put,a\n{after},00:00:00.5,get,a\n");
        assert_eq!(operations(&longer, table), [(0.0, "a".into()), (1_000.0, "a".into())], "{before}");
    }
}
