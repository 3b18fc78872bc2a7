//! Tests that traces, round-trip times and percentiles are read in the formats in which they are published.

use dynamo_sim::{Scenario, Status};
use dynamo_sim_core::cluster::texts;

use crate::common::data_files::{QUANTILES, ROUND_TRIPS, TRACE, config_debug_string, load_with_data};
use crate::common::{assert_terms, folder, root};

fn run_metric(scenario: &str, data: &str, metric: &str) -> f64 {
    let folder = folder(&[("data", data), ("x.json", scenario)]);
    Scenario::load(folder.join("x.json")).unwrap().run().unwrap().metric(metric).unwrap()
}

fn with_spread_trace(is_on: bool) -> String {
    TRACE.replace(r#""arrival""#, &format!(r#""spread_trace": {is_on}, "arrival""#))
}

#[test]
fn scenarios_with_published_trace_and_latency_formats_pass() {
    for name in ["trace-in-whole-seconds", "trace-with-repeats", "regions-with-long-names"] {
        let run = Scenario::load(root().join(format!("tests/data/workloads/{name}.json"))).unwrap().run().unwrap();
        assert_eq!(run.status(), Status::Passed, "{}", run.text(120));
    }
}

#[test]
fn whole_second_timestamps_are_spread_by_default() {
    let trace = |times: [u32; 4]| {
        format!("at_ms,op,key\n{},put,a\n{},get,a\n{},get,b\n{},get,c\n", times[0], times[1], times[2], times[3])
    };
    let even = config_debug_string(TRACE, trace([0, 250, 500, 750]));
    assert_eq!(config_debug_string(TRACE, trace([0; 4])), even);
    assert_eq!(config_debug_string(&with_spread_trace(true), trace([0, 0, 0, 1])), even);
    assert_ne!(config_debug_string(&with_spread_trace(false), trace([0; 4])), even);
    assert!(
        texts(&load_with_data(TRACE, trace([0; 4])).unwrap().notices)
            .iter()
            .any(|notice| notice.contains("spread_trace"))
    );
    for times in [[0, 0, 0, 1], [0, 0, 1_000, 2_000]] {
        assert_eq!(
            config_debug_string(TRACE, trace(times)),
            config_debug_string(&with_spread_trace(false), trace(times))
        );
    }
}

#[test]
fn cache_traces_are_read_with_or_without_a_header() {
    let clean = "at_ms,op,key,size,client\n0,get,n:a,0,1\n250,put,n:a,90,1\n500,update,n:b,8,2\n750,update,n:b,8,2\n";
    let twitter = "0,n:a,3,0,1,gets,0\r\n0,n:a,3,90,1,cas,60\r\n0,n:b,3,8,2,incr,0\r\n0,n:b,3,8,2,append,0";
    let named = format!("time_s,anonymized key,key size,value size,client id,operation,TTL\n{twitter}");
    let counted =
        "op_time,key,op,op_count,size,client\n0,n:a,GET_LEASE,1,0,1\n0,n:a,SET_LEASE,1,90,1\n0,n:b,DECR,2,8,2\n";
    for text in [twitter, &named, counted] {
        assert_eq!(config_debug_string(TRACE, text), config_debug_string(TRACE, clean), "{text}");
    }
    for count in ["0", "-1", "1.5", "", "10000001", "99999999999999999999999"] {
        let error = load_with_data(TRACE, format!("op_time,op_count,op,key\n0,{count},GET,a\n")).unwrap_err();
        assert!(error.contains("data:2"), "{error}");
    }
}

#[test]
fn small_timestamps_are_seconds_and_operations_may_be_letters() {
    let longer = TRACE.replace("1s", "9s");
    let text = "timestamp,op,key\n0,W,a\n2,R,a\n3.5,r,b\n";
    assert_eq!(
        config_debug_string(&longer, text),
        config_debug_string(&longer, "at,op,key\n0s,put,a\n2s,get,a\n3500ms,get,b\n")
    );
    let is_guessed =
        |text| texts(&load_with_data(&longer, text).unwrap().notices).concat().contains("assuming seconds");
    assert!(is_guessed(text) && !is_guessed("timestamp,op,key\n0,W,a\n2ms,R,a\n"));
}

#[test]
fn errors_use_file_column_names_and_report_missing_unit_once() {
    let error = load_with_data(TRACE, "time,op,key\n1,get,a\n2,get,a\n").unwrap_err();
    assert_terms(&error, &["data:2: time:", "\"1\"", "unit"]);
    assert!(!error.contains("data:3"), "{error}");
    let error = load_with_data(TRACE, "at,cmd,item\n1ms,x,a\n2ms,get,\n").unwrap_err();
    assert!(error.contains("data:2: cmd: unknown") && error.contains("data:3: item: must not be empty"), "{error}");
}

#[test]
fn trace_without_times_uses_group_rate() {
    let at_rate = TRACE.replace(r#""arrival""#, r#""trace_rate": "10/s", "arrival""#);
    let text = "key,op,size,op_count,key_size\n11,SET,82,1,40\n11,GET,82,2,40\n";
    let timed = "at_ms,op,key,size\n0,put,11,82\n100,get,11,82\n200,get,11,82\n";
    assert_eq!(config_debug_string(&at_rate, text), config_debug_string(TRACE, timed));
    assert_eq!(config_debug_string(&at_rate, timed.replace("00,", ",")), config_debug_string(TRACE, timed));
    assert!(load_with_data(TRACE, text).unwrap_err().contains("`trace_rate`"));
    assert!(load_with_data(&at_rate.replace("10/s", "0/s"), text).is_err());
}

#[test]
fn rows_waiting_for_their_client_get_notice_unless_overlapping() {
    let trace = |clients: u32| {
        let rows: String = (0..200).map(|row| format!("{row},get,a,{}\n", row % clients)).collect();
        format!("at_ms,op,key,client\n{rows}")
    };
    // A get takes over 10 ms. With 2 clients, each has a row every 2 ms, so rows must wait. With 50 clients, each has a
    // row only every 50 ms.
    let sequential =
        TRACE.replace(r#""cluster""#, r#""network": { "client": "5ms", "within_region": "1ms" }, "cluster""#);
    let overlapping = sequential.replace(r#""arrival""#, r#""trace_overlaps": true, "arrival""#);
    for (scenario, clients, waits) in [(&sequential, 2, true), (&sequential, 50, false), (&overlapping, 2, false)] {
        let folder = folder(&[("data", &trace(clients)), ("x.json", scenario)]);
        let text = Scenario::load(folder.join("x.json")).unwrap().run().unwrap().text(120);
        assert_eq!(text.contains("trace_overlaps"), waits, "{text}");
    }
    assert_eq!(run_metric(&overlapping, &trace(2), "get.latency.max"), 2.0 * (5.0 + 1.0));
    // Each put has seen the previous one, so it replaces it.
    let puts = "at_ms,op,key,client\n0,put,a,c\n100,put,a,c\n200,put,a,c\n300,get,a,c\n";
    assert_eq!(["siblings.max", "lost.writes"].map(|metric| run_metric(&overlapping, puts, metric)), [1.0, 0.0]);
}

#[test]
fn region_name_must_match_whole_word_of_one_label() {
    let regions = |names: &str| ROUND_TRIPS.replace(r#""london", "tokyo", "sydney""#, names);
    let rows = "North (Oslo) no-1,1,20,180\nNorth (Alta) no-10,20,1,200\nSouth (Lima) pe-1,184,200,1\n";
    let long = format!(",North (Oslo) no-1,North (Alta) no-10,South (Lima) pe-1\n{rows}");
    let codes = regions(r#""no-1", "pe-1""#);
    for text in [long.clone(), format!("ms,no-1,no-10,pe-1\n{rows}")] {
        assert_eq!(
            config_debug_string(&codes, text),
            config_debug_string(&codes, "ms,no-1,pe-1\nno-1,,180\npe-1,184,\n")
        );
    }
    let error = load_with_data(&regions(r#""north", "lima""#), long).unwrap_err();
    assert!(error.contains("Oslo") && error.contains("Alta") && !error.contains("Lima"), "{error}");
}

#[test]
fn rounded_fractions_may_repeat_in_tail() {
    let clean = config_debug_string(QUANTILES, "q,ms\n0,1\n0.999998,41\n1,44\n");
    assert_eq!(config_debug_string(QUANTILES, "q,ms\n0,1\n0.999998,40\n0.999998,41\n1,43\n1,44\n"), clean);
    assert!(load_with_data(QUANTILES, "q,ms\n0,1\n0.5,2\n0.5,3\n1,4\n").is_err());
}

/// At 100 MB/s a megabyte takes 10 ms, and nothing else takes time.
#[test]
fn first_recorded_size_sets_initial_value_size() {
    let scenario = r#"{ "version": 2, "duration": "1s", "network": { "within_region": "0s" },
        "cluster": { "nodes": 3, "storage": { "throughput": "100MB/s" } },
        "clients": [{ "name": "t", "value_size": "100kB", "arrival": { "trace": { "file": "data" } } }] }"#;
    for (sizes, ms) in [(["1000000", "5"], 10.0), (["0", "2000000"], 20.0), (["", ""], 1.0)] {
        let trace = format!("at_ms,op,key,size\n0,get,a,{}\n500,get,a,{}\n", sizes[0], sizes[1]);
        let mean = run_metric(scenario, &trace, "get.latency.mean");
        assert!((mean - ms).abs() < 0.01, "{sizes:?}: {mean}");
    }
}

/// A session has a row every 40 ms, so a pause of 1 s delays 25 of its 125 rows, although the median latency is 2 ms.
#[test]
fn rows_waiting_behind_stalled_row_get_warning() {
    let rows = String::from_iter((0..125).map(|row| format!("{},get,k{row},ann\n", 40 * row)));
    let healthy = r#"{ "version": 2, "duration": "5s", "cluster": { "nodes": 3 }, "script": [],
        "clients": [ { "arrival": { "trace": { "file": "t.csv" } } } ] }"#;
    let stalled = healthy.replace("[]", r#"[ { "at": "2s", "for": "1s", "pause": "all" } ]"#);
    let folder = crate::common::folder(&[("t.csv", &format!("at_ms,op,key,client\n{rows}"))]);
    for (scenario, waits) in [(healthy, false), (&stalled, true)] {
        folder.write("s.json", scenario);
        let text = crate::common::combined_output(&folder.run("run s.json --force"));
        assert_eq!(text.contains("trace_overlaps"), waits, "{text}");
    }
}
