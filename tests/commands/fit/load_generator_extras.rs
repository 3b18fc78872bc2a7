//! Tests `fit` on load generator output that has more than latencies: other metrics, request phases and failures.
//!
//! The reports in `tests/data/fit/testers` were produced by the tools themselves against a local server. Expected
//! values are the ones they print.

use dynamo_sim::{FitWarningKind, InputFile, Measurements};

use super::input_formats::{labelled_points, points};
use super::{compare_measured, small};
use crate::common::assert_has_all;

pub(super) fn read_report(name: &str) -> String {
    crate::common::read(format!("tests/data/fit/testers/{name}"))
}

/// Asserts that `text` parses to `expected`, a quantile table whose rows are separated by spaces.
#[track_caller]
pub(super) fn assert_parses(label: &str, text: &str, expected: &str) {
    assert_eq!(labelled_points(label, text), points(&format!("quantile,{}", expected.replace(' ', "\n"))));
}

#[track_caller]
pub(super) fn parse_error(label: &str, text: &str) -> String {
    Measurements::default().with(label, &InputFile::from_text("m", text)).unwrap_err().to_string()
}

#[track_caller]
pub(super) fn assert_rejected(label: &str, text: &str, expected: &str) {
    let error = parse_error(label, text);
    assert!(error.contains(expected), "{error}");
}

/// Returns a table that repeats `rows` 20 times, which is enough only for a median.
fn table(head: &str, rows: &str) -> String {
    format!("{head}\n{}", format!("{rows}\n").repeat(20))
}

/// The reports cover 40 to 1,188 requests, too few for their highest percentiles.
#[test]
fn parses_reports_as_printed_and_as_pasted() {
    for (name, label, expected) in [
        ("wrk2.txt", "get,unit:ms", "get_ms 50,7.75 75,9.8 90,12.23"),
        ("wrk2.txt", "put,tag:uncorrected", "put_ms 50,6.96 75,9.16 90,11.36"),
        ("hey-few.txt", "get", "get_ms 25,6 50,7.1 75,8.7"),
        ("vegeta.txt", "get", "get_us 50,7192 90,11795 95,13508"),
        ("scylla-bench-write.txt", "", "put_ns 50,3866623 90,6193151 95,7700479 99,18153471"),
        ("scylla-bench-mixed.txt", "get", "get_ns 50,3407871 90,4161535 95,4653055 99,6651903"),
        ("counts-with-an-exponent.txt", "", "put_ms 95,1.45 99,1.64"),
    ] {
        let text = read_report(name);
        assert_parses(label, &text, expected);
        assert_parses(label, &format!("$ ./load\n{text}").replace('\n', "\r\n> "), expected);
        assert_rejected(label, &text.repeat(2), "each run");
    }
    assert_rejected("get", &read_report("wrk-plain.txt"), "run wrk with --latency");
    assert_rejected("level:all", &read_report("scylla-bench-write.txt"), "measured at consistency level one");
    assert_rejected("", &read_report("scylla-bench-write.txt").replace(" write", " scan"), "m:4: Mode");
    assert_rejected("get", &read_report("vegeta.txt").replace(" 13.508ms", "\n13.508ms"), "m:3: expected one latency");
    assert_rejected("get", r#"{"latencies": {"50th": 7, "99th": 18}}"#, "text report or CSV");
}

#[test]
#[ignore = "slow"]
fn percentiles_affected_by_failures_are_dropped_with_warning() {
    assert_parses("get", &read_report("hey-failing.txt"), "get_ms 10,5.3 25,6 50,7.3 75,9.5 90,13.2");
    assert_parses("get", &read_report("vegeta-failing.txt"), "get_us 50,7076");
    assert_parses("", &read_report("locust-failing.csv"), "get_ms,put_ms 50,8,12 66,10,14 75,11,16 80,12,17");
    assert_parses("", &read_report("no-errors.csv"), "put_ms 50,1.07 99,1.64");
    assert_parses("", &read_report("no-errors.csv").replace("0.00%", "1%"), "put_ms 50,1.07");
    assert_rejected("", &read_report("no-errors.csv").replace("0.00%", "30%"), "30.00% of the puts failed");
    let warns = |name| {
        compare_measured(&small(), &read_report(name))
            .warnings()
            .iter()
            .any(|warning| warning.kind == FitWarningKind::MeasuredFailures)
    };
    assert_eq!(["locust-failing.csv", "locust-posts.csv"].map(warns), [true, false]);
}

/// In this report, 26 failed requests of 301 ms each take 47 % of the time that 8 connections have in 2.1 s. wrk adds
/// synthetic samples for that time, so it prints a P75 of 77 ms, while the P75 of the successful requests is 9 ms.
#[test]
fn wrk_failures_are_weighted_by_possible_duration() {
    let text = read_report("wrk-failing.txt");
    assert_parses("get", &text, "get_ms 50,8.9");
    assert_parses("get", &text.replace("responses: 26", "responses: 30"), "get_ms 50,8.9");
    assert_parses("get", &text.replace("responses: 26", "responses: 2"), "get_ms 50,8.9 75,76.75");
}

#[test]
fn locust_percentiles_are_rounded_and_posts_classified_by_name() {
    let bucket = |text: &str| compare_measured(&small(), text).series()[1].quantiles[0].bucket_ms;
    assert_eq!(bucket(&read_report("locust-fast.csv")), Some((0.5, 1.5)));
    let rows = "Type,Name,Request Count,Median Response Time\nPOST,/GetItem,900,8\nPOST,/kv,900,120\n";
    assert_eq!(bucket(rows), Some((115.0, 125.0)));
    assert_parses("", rows, "get_ms,put_ms 50,8,120");
    assert_parses("", &rows.replace("/kv", "/update"), "get_ms,put_ms 50,8,120");
    assert_parses("get,tag:/kv", rows, "get_ms 50,120");
    assert_parses("get", &rows.replace("POST,/GetItem", ",Aggregated"), "get_ms 50,120");
}

#[test]
fn k6_hey_and_vegeta_tables_use_whole_request_latency() {
    let column = |name, start: &str, index: usize, heading: &str| {
        let text = read_report(name);
        let cells = text.lines().filter(|row| row.starts_with(start)).map(|row| row.split(',').nth(index).unwrap());
        points(&format!("{heading}\n{}", Vec::from_iter(cells).join("\n")))
    };
    assert_eq!(points(&read_report("k6.csv")), column("k6.csv", "http_req_duration", 2, "get_ms"));
    assert_eq!(
        labelled_points("tag:http_req_waiting", &read_report("k6.csv")),
        column("k6.csv", "http_req_wait", 2, "get_ms")
    );
    assert_eq!(labelled_points("get,unit:s", &read_report("hey.csv")), column("hey.csv", "0", 0, "get_s"));
    assert_rejected("get,unit:ms", &read_report("hey.csv"), "latencies in seconds");
    let rows = "vus,1,9,,,\nhttp_req_duration,1,4,true,GET,404\nhttp_req_duration,1,0,false,GET,0\nhttp_req_duration,1,7,true,POST,201";
    assert_parses(
        "",
        &table("metric_name,timestamp,metric_value,expected_response,method,status", rows),
        "get_ms,put_ms 50,4,7",
    );
    let failed = "1700000000000000000,0,90000,0,0,refused,,,0,GET,http://a/,";
    assert_parses("", &table(failed, "1700000000000000000,200,4000000,0,1,,eA==,,1,GET,http://a/,eA=="), "get_ms 50,4");
}

#[test]
fn k6_summary_uses_successful_requests() {
    let successes = "    { expected_response:true }...: avg=4ms min=89µs med=900µs max=1m0s p(90)=5ms p(99.9)=1.2s\n";
    let text = format!(
        "  http_req_blocked.....: avg=1µs min=0s med=1µs max=9ms p(90)=2µs p(99.9)=3µs\n\
         ✓ http_req_duration....: avg=9ms min=0s med=1ms max=1m0s p(90)=7ms p(99.9)=30s\n{successes}\
           http_req_failed......: 2.00% 20 out of 1000\n  http_reqs............: 1000 99.5/s\n"
    );
    assert_parses("get", &text, "get_ms 50,0.9 90,5");
    assert_parses(
        "get",
        &text.replace("2.00%", "0.00%").replace(": 1000 ", ": 10000 "),
        "get_ms 50,0.9 90,5 99.9,1200",
    );
    assert_parses("get", &text.replace(successes, ""), "get_ms 50,1 90,7");
    assert_rejected("get", &text.replace("http_req_duration", "cql"), "`tag:NAME=FILE`");
    assert_parses("get,tag:cql", &text.replace("http_req_duration", "cql"), "get_ms 50,1 90,7");
}

#[test]
fn jmeter_sub_results_are_ignored() {
    let rows = "1,40,Get user\n1,20,Get user-0\n1,20,Get user-1\n1,9,Get user-1-0\n1,7,Put shard-0";
    assert_parses("", &table("timeStamp,elapsed,label", rows), "get_ms,put_ms 50,40,7");
}

#[test]
fn ambiguous_latency_columns_are_rejected_by_name() {
    for head in [
        "total_ms,queue_delay_ms",
        "latency_ms,duration",
        "latency_ms,read_ms",
        "connect_ms,read_ms",
        "rows_read,took_ms",
        "ttime,seconds",
        "time_ms,threads",
        "duration_s,p99_ms",
    ] {
        let (text, (first, second)) = (table(head, "4,1"), head.split_once(',').unwrap());
        let names = [format!("{first:?}"), format!("{second:?}")];
        assert_has_all(
            &parse_error("get,unit:ms", &text),
            &["m:1:", names[0].as_str(), names[1].as_str(), "`column:NAME=FILE`"],
        );
        assert_parses(&format!("get,unit:ms,column:{first}"), &text.replace("4,1", "4ms,1"), "get_ms 50,4");
    }
    for head in [
        "latency_ms,connect_ms",
        "query_ms,timestamp_ms",
        "read_ms,scan_ms",
        "latency_ms,value",
        "get_ms,total_ms",
        "get_ms,wait_ms",
        "ms,thread",
        "client_latency_ms,connect_ms",
        "latency_ms,response_bytes",
    ] {
        assert_parses("get", &table(head, "4,1"), "get_ms 50,4");
    }
}

#[test]
fn rows_of_different_metrics_are_not_pooled() {
    for head in ["metric,latency_ms", "name,value_ms", "phase,duration_ms"] {
        let text = table(head, "connect,1\nrequest,4");
        assert_has_all(&parse_error("get", &text), &["\"connect\", \"request\"", "`tag:NAME=FILE`"]);
        assert_parses("get,tag:request", &text, "get_ms 50,4");
        assert_has_all(&parse_error("get,tag:reqest", &text), &["tag", "\"reqest\""]);
    }
    assert_parses("get,tag:2", "threads,p50_ms\n1,2\n2,5\n", "get_ms 50,5");
    assert_has_all(&parse_error("get", &table("latency_ms,frequency", "4,70")), &["m:1:", "count", "samples"]);
}

#[test]
fn percentages_timestamps_and_totals_are_not_latencies() {
    assert_parses("get", "Percentage served,Time in ms\n0,4.5\n50,11.6\n99,46\n", "get_ms 50,11.6 99,46");
    assert_rejected("get,unit:s", "mid point,percentile,count\n0.0015,58,58\n0.0025,96,38\n", "no latencies");
    assert_parses("get", "Samples: 900 with 2% failures\nquantile,ms\n0.5,4\n0.99,900\n", "get_ms 50,4");
    assert_rejected("get", &table("seconds", "1798691386"), "values are timestamps");
    assert_rejected("get", &table("id,took", "1,4"), "m:1: column \"took\" has no unit");
    assert_parses("get", "Type,Name,p50_ms\nGET,/a,12\nPUT,/a,30\n,All,15\n", "get_ms 50,12");
}
