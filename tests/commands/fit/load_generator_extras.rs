//! Tests `fit` on load generator output that has more than latencies: other metrics, request phases and failures.
//!
//! The reports in `tests/data/fit/testers` were produced by the tools themselves against a local server. Expected
//! values
//! are the ones they print.

use dynamo_sim::{FitWarningKind, InputFile, Measurements};

use super::input_formats::{labelled_points, points};
use super::{compared, small};
use crate::common::assert_has_all;

pub(super) fn file(name: &str) -> String {
    crate::common::read(format!("tests/data/fit/testers/{name}"))
}

/// Asserts that `text` parses to `expected`, a quantile table whose rows are separated by spaces.
#[track_caller]
pub(super) fn is_read(label: &str, text: &str, expected: &str) {
    assert_eq!(labelled_points(label, text), points(&format!("quantile,{}", expected.replace(' ', "\n"))));
}

#[track_caller]
pub(super) fn refusal(label: &str, text: &str) -> String {
    Measurements::default().with(label, &InputFile::from_text("m", text)).unwrap_err().to_string()
}

#[track_caller]
pub(super) fn is_refused(label: &str, text: &str, expected: &str) {
    let error = refusal(label, text);
    assert!(error.contains(expected), "{error}");
}

/// Returns a table that repeats `rows` 20 times, which is enough only for a median.
fn table(head: &str, rows: &str) -> String {
    format!("{head}\n{}", format!("{rows}\n").repeat(20))
}

/// The reports cover 40 to 1,188 requests, too few for their highest percentiles.
#[test]
fn reports_are_read_as_printed_and_as_pasted() {
    for (name, label, expected) in [
        ("wrk2.txt", "get,unit:ms", "get_ms 50,7.75 75,9.8 90,12.23"),
        ("wrk2.txt", "put,tag:uncorrected", "put_ms 50,6.96 75,9.16 90,11.36"),
        ("hey-few.txt", "get", "get_ms 25,6 50,7.1 75,8.7"),
        ("vegeta.txt", "get", "get_us 50,7192 90,11795 95,13508"),
        ("scylla-bench-write.txt", "", "put_ns 50,3866623 90,6193151 95,7700479 99,18153471"),
        ("scylla-bench-mixed.txt", "get", "get_ns 50,3407871 90,4161535 95,4653055 99,6651903"),
        ("counts-with-an-exponent.txt", "", "put_ms 95,1.45 99,1.64"),
    ] {
        let text = file(name);
        is_read(label, &text, expected);
        is_read(label, &format!("$ ./load\n{text}").replace('\n', "\r\n> "), expected);
        is_refused(label, &text.repeat(2), "each run");
    }
    is_refused("get", &file("wrk-plain.txt"), "run it with --latency");
    is_refused("level:all", &file("scylla-bench-write.txt"), "it was measured at one");
    is_refused("", &file("scylla-bench-write.txt").replace(" write", " scan"), "m:4: Mode");
    is_refused("get", &file("vegeta.txt").replace(" 13.508ms", "\n13.508ms"), "m:3: each name");
    is_refused("get", r#"{"latencies": {"50th": 7, "99th": 18}}"#, "text report or CSV");
}

#[test]
#[ignore = "slow"]
fn percentiles_that_failures_may_decide_are_left_out_with_a_warning() {
    is_read("get", &file("hey-failing.txt"), "get_ms 10,5.3 25,6 50,7.3 75,9.5 90,13.2");
    is_read("get", &file("vegeta-failing.txt"), "get_us 50,7076");
    is_read("", &file("locust-failing.csv"), "get_ms,put_ms 50,8,12 66,10,14 75,11,16 80,12,17");
    is_read("", &file("no-errors.csv"), "put_ms 50,1.07 99,1.64");
    is_read("", &file("no-errors.csv").replace("0.00%", "1%"), "put_ms 50,1.07");
    is_refused("", &file("no-errors.csv").replace("0.00%", "30%"), "30.00% of the puts failed");
    let warns = |name| {
        compared(&small(), &file(name))
            .warnings()
            .iter()
            .any(|warning| warning.kind == FitWarningKind::MeasuredFailures)
    };
    assert_eq!(["locust-failing.csv", "locust-posts.csv"].map(warns), [true, false]);
}

/// 26 failures of 301 ms take 47 % of the time of 8 connections in 2.1 s, and wrk adds samples for that time. So its
/// P75 is 77 ms, where that of the successes is 9 ms.
#[test]
fn the_failures_of_wrk_count_by_the_time_that_they_may_have_taken() {
    let text = file("wrk-failing.txt");
    is_read("get", &text, "get_ms 50,8.9");
    is_read("get", &text.replace("responses: 26", "responses: 30"), "get_ms 50,8.9");
    is_read("get", &text.replace("responses: 26", "responses: 2"), "get_ms 50,8.9 75,76.75");
}

#[test]
fn the_percentiles_of_locust_are_rounded_and_its_names_tell_posts_apart() {
    let bucket = |text: &str| compared(&small(), text).series()[1].quantiles[0].bucket_ms;
    assert_eq!(bucket(&file("locust-fast.csv")), Some((0.5, 1.5)));
    let rows = "Type,Name,Request Count,Median Response Time\nPOST,/GetItem,900,8\nPOST,/kv,900,120\n";
    assert_eq!(bucket(rows), Some((115.0, 125.0)));
    is_read("", rows, "get_ms,put_ms 50,8,120");
    is_read("", &rows.replace("/kv", "/update"), "get_ms,put_ms 50,8,120");
    is_read("get,tag:/kv", rows, "get_ms 50,120");
    is_read("get", &rows.replace("POST,/GetItem", ",Aggregated"), "get_ms 50,120");
}

#[test]
fn only_whole_requests_count_in_the_tables_of_k6_hey_and_vegeta() {
    let column = |name, start: &str, index: usize, heading: &str| {
        let text = file(name);
        let cells = text.lines().filter(|row| row.starts_with(start)).map(|row| row.split(',').nth(index).unwrap());
        points(&format!("{heading}\n{}", Vec::from_iter(cells).join("\n")))
    };
    assert_eq!(points(&file("k6.csv")), column("k6.csv", "http_req_duration", 2, "get_ms"));
    assert_eq!(
        labelled_points("tag:http_req_waiting", &file("k6.csv")),
        column("k6.csv", "http_req_wait", 2, "get_ms")
    );
    assert_eq!(labelled_points("get,unit:s", &file("hey.csv")), column("hey.csv", "0", 0, "get_s"));
    is_refused("get,unit:ms", &file("hey.csv"), "writes units of 1s");
    let rows = "vus,1,9,,,\nhttp_req_duration,1,4,true,GET,404\nhttp_req_duration,1,0,false,GET,0\nhttp_req_duration,1,7,true,POST,201";
    is_read(
        "",
        &table("metric_name,timestamp,metric_value,expected_response,method,status", rows),
        "get_ms,put_ms 50,4,7",
    );
    let failed = "1700000000000000000,0,90000,0,0,refused,,,0,GET,http://a/,";
    is_read("", &table(failed, "1700000000000000000,200,4000000,0,1,,eA==,,1,GET,http://a/,eA=="), "get_ms 50,4");
}

#[test]
fn the_summary_of_k6_gives_the_requests_that_succeeded() {
    let successes = "    { expected_response:true }...: avg=4ms min=89µs med=900µs max=1m0s p(90)=5ms p(99.9)=1.2s\n";
    let text = format!(
        "  http_req_blocked.....: avg=1µs min=0s med=1µs max=9ms p(90)=2µs p(99.9)=3µs\n\
         ✓ http_req_duration....: avg=9ms min=0s med=1ms max=1m0s p(90)=7ms p(99.9)=30s\n{successes}\
           http_req_failed......: 2.00% 20 out of 1000\n  http_reqs............: 1000 99.5/s\n"
    );
    is_read("get", &text, "get_ms 50,0.9 90,5");
    is_read("get", &text.replace("2.00%", "0.00%").replace(": 1000 ", ": 10000 "), "get_ms 50,0.9 90,5 99.9,1200");
    is_read("get", &text.replace(successes, ""), "get_ms 50,1 90,7");
    is_refused("get", &text.replace("http_req_duration", "cql"), "`tag:NAME=FILE`");
    is_read("get,tag:cql", &text.replace("http_req_duration", "cql"), "get_ms 50,1 90,7");
}

#[test]
fn the_sub_results_of_jmeter_are_no_requests() {
    let rows = "1,40,Get user\n1,20,Get user-0\n1,20,Get user-1\n1,9,Get user-1-0\n1,7,Put shard-0";
    is_read("", &table("timeStamp,elapsed,label", rows), "get_ms,put_ms 50,40,7");
}

#[test]
fn a_table_with_several_candidates_is_refused_with_their_names() {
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
            &refusal("get,unit:ms", &text),
            &["m:1:", names[0].as_str(), names[1].as_str(), "`column:NAME=FILE`"],
        );
        is_read(&format!("get,unit:ms,column:{first}"), &text.replace("4,1", "4ms,1"), "get_ms 50,4");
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
        is_read("get", &table(head, "4,1"), "get_ms 50,4");
    }
}

#[test]
fn rows_of_different_metrics_are_not_pooled() {
    for head in ["metric,latency_ms", "name,value_ms", "phase,duration_ms"] {
        let text = table(head, "connect,1\nrequest,4");
        assert_has_all(&refusal("get", &text), &["\"connect\", \"request\"", "`tag:NAME=FILE`"]);
        is_read("get,tag:request", &text, "get_ms 50,4");
        assert_has_all(&refusal("get,tag:reqest", &text), &["tag", "\"reqest\""]);
    }
    is_read("get,tag:2", "threads,p50_ms\n1,2\n2,5\n", "get_ms 50,5");
    assert_has_all(&refusal("get", &table("latency_ms,frequency", "4,70")), &["m:1:", "count", "samples"]);
}

#[test]
fn percentages_timestamps_and_totals_are_no_latencies() {
    is_read("get", "Percentage served,Time in ms\n0,4.5\n50,11.6\n99,46\n", "get_ms 50,11.6 99,46");
    is_refused("get,unit:s", "mid point,percentile,count\n0.0015,58,58\n0.0025,96,38\n", "no latencies");
    is_read("get", "Samples: 900 with 2% failures\nquantile,ms\n0.5,4\n0.99,900\n", "get_ms 50,4");
    is_refused("get", &table("seconds", "1798691386"), "are they timestamps");
    is_refused("get", &table("id,took", "1,4"), "m:1: the column \"took\" has no unit");
    is_read("get", "Type,Name,p50_ms\nGET,/a,12\nPUT,/a,30\n,All,15\n", "get_ms 50,12");
}
