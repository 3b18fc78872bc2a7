//! Tests which measured percentiles `fit` uses. All readers share the rules for failures and for too few requests.

use dynamo_sim::{InputFile, Measurements};

use super::input_formats::labelled_points;
use super::load_generator_extras::{assert_parses, assert_rejected, parse_error, read_report};
use super::{parse_measurements, small};
use crate::common::assert_has_all;

/// Builds a report of `good` successful and `bad` timed-out requests, with a median of 2 ms and a P99 of 9 ms.
type Report = fn(usize, usize) -> String;

fn samples(head: &str, (good, bad): (usize, usize), row: impl Fn(usize, bool) -> String) -> String {
    let successes = (0..good).map(|number| row(if number % 50 == 49 { 9 } else { 2 }, true));
    format!("{head}{}\n", successes.chain((0..bad).map(|_| row(2000, false))).collect::<Vec<_>>().join("\n"))
}

fn percent(part: usize, rest: usize) -> f64 {
    100.0 * part as f64 / (part + rest) as f64
}

const REPORTS: [(&str, Report); 13] = [
    ("hey", |good, bad| {
        format!(
            "Latency distribution:\n 50% in 0.0020 secs\n 99% in 0.0090 secs\nStatus code distribution:\n [200] {good} responses\n\
             Error distribution:\n [{bad}] Get \"http://a/\": context deadline exceeded\n"
        )
    }),
    ("wrk", |good, bad| {
        format!(
            "Thread Stats\nLatency Distribution\n 50% 2.00ms\n 99% 9.00ms\n{} requests in 10.00s, 1MB read\n\
             Socket errors: connect 0, read 0, write 0, timeout {bad}\n",
            good + bad
        )
    }),
    ("vegeta", |good, bad| {
        format!(
            "Requests [total, rate] {}, 9\nLatencies [mean, 50, 99] 3ms, 2ms, 9ms\nSuccess [ratio] {:.2}%\n",
            good + bad,
            percent(good, bad)
        )
    }),
    ("k6", |good, bad| {
        format!(
            "http_req_duration...: med=3ms p(99)=2s\n {{ expected_response:true }}...: med=2ms p(99)=9ms\n\
             http_req_failed...: {:.2}%\nhttp_reqs...: {} 9/s\n",
            percent(bad, good),
            good + bad
        )
    }),
    ("cassandra-stress", |good, bad| {
        format!(
            "Latency median : 2.0 ms [READ: 2.0 ms]\nLatency 99th percentile : 9.0 ms [READ: 9.0 ms]\n\
             Total partitions : {good} [READ: {good}]\nTotal errors : {bad} [READ: {bad}]\n"
        )
    }),
    ("scylla-bench", |good, bad| {
        format!(
            "Mode: mixed\nTime (avg): 3s\nTotal ops: {good}\nTotal errors: {bad}\nc-o fixed read latency :\n 99.9th: 9ms\n 99th: 9ms\n median: 2ms\n"
        )
    }),
    ("latte", |good, bad| {
        format!(
            "Cycles [op] {}\nErrors [op] {bad}\nCYCLE LATENCY for read [ms] ══\n 50 2.000\n 99 9.000\n Max 9.000\n",
            good + bad
        )
    }),
    ("YCSB", |good, bad| {
        format!(
            "[READ], Operations, {good}\n[READ], 50thPercentileLatency(us), 2000\n[READ], 99thPercentileLatency(us), 9000\n\
             [READ], Return=OK, {good}\n[READ], Return=ERROR, {bad}\n"
        )
    }),
    ("go-ycsb", |good, bad| {
        let line = |name, count| format!("{name} - Takes(s): 9.0, Count: {count}, 50th(us): 2000, 99th(us): 9000\n");
        line("READ", good) + &line("READ_ERROR", bad)
    }),
    ("Locust", |good, bad| {
        format!(
            "Type,Name,Request Count,Failure Count,Median Response Time,95%,99%\nGET,/kv,{},{bad},2,3,9\n",
            good + bad
        )
    }),
    ("basho_bench", |good, bad| {
        let row = |second| format!("{second}0,10,{},2000,3000,9000,{bad}\n", good + bad);
        format!("elapsed,window,n,median,95th,99th,errors\n{}", String::from_iter((1..4).map(row)))
    }),
    ("a table of quantiles", |good, bad| {
        format!("Measured with {:.2}% failures\nquantile,ms,samples\n0.5,2,{good}\n0.99,9,{good}\n", percent(bad, good))
    }),
    ("a table of percentiles", |good, bad| format!("p50_ms,p99_ms,requests,errors\n2,9,{},{bad}\n", good + bad)),
];

const SAMPLES: [(&str, Report); 7] = [
    ("a table of samples", |good, bad| {
        samples("latency_ms,outcome\n", (good, bad), |ms, ok| format!("{ms},{}", if ok { "ok" } else { "timeout" }))
    }),
    ("JMeter", |good, bad| {
        samples("timeStamp,elapsed,label,success\n", (good, bad), |ms, ok| format!("1,{ms},Read user,{ok}"))
    }),
    ("the CSV of k6", |good, bad| {
        let head = "metric_name,timestamp,metric_value,expected_response,method\n";
        samples(head, (good, bad), |ms, ok| format!("http_req_duration,1,{ms},{ok},GET"))
    }),
    ("the CSV of vegeta", |good, bad| {
        let row = |ms, ok| format!("1700000000000000000,{},{ms}000000,0,0,,,,0,GET,http://a/,", 200 * u8::from(ok));
        samples("", (good, bad), row)
    }),
    ("the CSV of hey", |good, bad| {
        let row = |ms, ok| format!("{},0,0,{}", ms as f64 / 1e3, if ok { 200 } else { 504 });
        samples("response-time,Response-delay,Response-read,status-code\n", (good, bad), row)
    }),
    ("the raw data of YCSB", |good, bad| {
        let section = |name, counts| {
            samples(&format!("{name} latency raw data: op, timestamp(ms), latency(us)\n"), counts, |ms, _| {
                format!("{name},1,{ms}000")
            })
        };
        section("READ", (good, 0)) + &section("READ-FAILED", (0, bad))
    }),
    ("the raw data of go-ycsb", |good, bad| {
        let row = |ms, ok| format!("READ{},1,{ms}000", if ok { "" } else { "_ERROR" });
        samples("operation,timestamp_us,latency_us\n", (good, bad), row)
    }),
];

/// Returns whether the median and the P99 in `text` are used, or the error if it is rejected.
fn usable_percentiles(text: &str) -> Result<[bool; 2], String> {
    Measurements::default().with("get", &InputFile::from_text("m", text)).map_err(|error| error.to_string())?;
    let points = labelled_points("get", text).concat();
    Ok(["(0.5,", "(0.99,"].map(|fraction| points.contains(fraction)))
}

fn warnings(text: &str) -> Vec<&'static str> {
    let fit = small().fit(&parse_measurements(&[("get", text)]), &[]).unwrap();
    fit.warnings().iter().map(|warning| warning.kind.name()).collect()
}

#[test]
fn every_reader_drops_unreliable_percentiles() {
    let mut wrong = Vec::new();
    for (name, report) in REPORTS.into_iter().chain(SAMPLES) {
        for (good, bad, expected) in [
            (2_000, 0, Ok([true, true])),
            (2_000, 1, Ok([true, true])),
            (2_000, 20, Ok([true, false])),
            (1_000, 1_000, Err("distort every percentile")),
            (500, 0, Ok([true, false])),
            (5, 0, Err("at least 20")),
        ] {
            let found = usable_percentiles(&report(good, bad));
            if !expected.map_or_else(
                |message| found.as_ref().is_err_and(|value| value.contains(message)),
                |value| found == Ok(value),
            ) {
                wrong.push(format!("{name}, {good} and {bad}: {found:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn fast_failures_do_not_invalidate_percentiles() {
    let table = SAMPLES[0].1(2_000, 2_000);
    assert_eq!(usable_percentiles(&table.replace("2000,timeout", "1,refused")), Ok([true, true]));
    assert!(usable_percentiles(&table.replace("2000,timeout", ",timeout")).is_err());
    assert_eq!(usable_percentiles(&REPORTS[7].1(2_000, 2_000).replace("ERROR", "NOT_FOUND")), Ok([true, true]));
}

#[test]
fn real_reports_follow_failure_and_sample_size_rules() {
    assert_rejected("get", &read_report("hey-timed-out.txt"), "49.50% of the requests failed");
    assert_rejected("get", &read_report("k6-one-request.txt"), "1 request, but need at least 20");
    assert_parses("get", &read_report("wrk2-stalls.txt"), "get_ms 50,0.9");
    assert!(warnings(&read_report("wrk2-stalls.txt")).contains(&"measured_failures"));
}

/// By Little's law, 8 connections at 451 requests a second have a mean latency of at most 17.7 ms. wrk prints 25 ms, so
/// it must have added synthetic samples.
#[test]
#[ignore = "slow"]
fn synthetic_wrk_samples_warn() {
    let text = read_report("wrk-padded.txt");
    let warns = |text: &str| warnings(text).contains(&"synthetic_samples");
    assert_eq!(
        [&text, &text.replace("25.01ms", "17.80ms"), &read_report("wrk2.txt")].map(|report| warns(report)),
        [true, false, false]
    );
}

#[test]
fn columns_of_keys_timestamps_or_think_times_are_ignored() {
    let rows = |head: &str, row: &dyn Fn(usize, usize) -> String| {
        format!("{head}\n{}", String::from_iter((0..21).map(|number| row(number, 3 + number % 3) + "\n")))
    };
    for text in [
        rows("op,key,seconds", &|number, ms| format!("get,{},0.00{ms}", number * 91 % 17)),
        rows("db_latency_ms,think_ms", &|_, ms| format!("{ms},50")),
        rows("request_time,latency_ms", &|number, ms| format!("{}.44,{ms}", 1_700_000_000 + number)),
        rows("request_time,latency_ms", &|number, ms| format!("{},{ms}", number * number)),
    ] {
        assert_parses("get", &text, "get_ms 50,4");
    }
    let ambiguous = rows("request_time,latency_ms", &|_, ms| format!("{},{ms}", ms + 1));
    assert_has_all(&parse_error("get", &ambiguous), &["request_time", "latency_ms", "`column:NAME=FILE`"]);
}

#[test]
fn report_truncated_before_summary_is_rejected() {
    let stress = include_str!("../../data/fit/files/stress.txt").to_string();
    let latte = include_str!("../../data/fit/files/latte.txt").to_string();
    let ycsb = "Command line: -t\n2026-01-01 00:00:10:000 10 sec: 900 operations; 90 current ops/sec;\nEnd".to_string();
    for (text, end, tool) in [
        (read_report("scylla-bench-mixed.txt"), "Results", "scylla-bench"),
        (stress, "Results", "cassandra-stress"),
        (latte, "SUMMARY", "latte"),
        (ycsb, "End", "YCSB"),
        (read_report("hey-few.txt"), "Latency dist", "hey"),
        (read_report("wrk2.txt"), "  Thread Stats", "wrk"),
        (read_report("vegeta.txt"), "Latencies", "vegeta"),
    ] {
        assert_rejected("get", text.split(end).next().unwrap(), &format!("this {tool} output ends before the summary"));
    }
}

#[test]
fn report_truncated_before_failures_is_detected() {
    let text = read_report("hey-timed-out.txt");
    let before = |section| text.split(section).next().unwrap();
    assert_rejected("get", before("Error distribution"), "% of the requests failed");
    assert!(format!("{:?}", parse_measurements(&[("get", before("Status code"))])).contains("may be truncated"));
}
