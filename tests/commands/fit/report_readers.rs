//! Tests how `fit` reads means, failures, not-found responses and consistency levels from load generator reports.

use dynamo_sim::{InputFile, Measurements, Scenario};
use serde_json::{Value as Json, json};

use crate::common::measurement_files;
use crate::common::read;

fn read_fixture(name: &str) -> String {
    read(format!("tests/data/measurements/{name}"))
}

/// Compares the base scenario with the report in `text`, and returns the result as JSON.
pub fn compare_report(label: &str, text: &str) -> Json {
    let scenario = Scenario::from_text(&read_fixture("base.json")).unwrap().set("clients.0.mix.update", 1).unwrap();
    // At a high rate the samples take little virtual time.
    let scenario = scenario.set("clients.0.rate", "10000/s").unwrap().set("clients.0.keys", 100).unwrap();
    let measured = Measurements::default().with(label.trim_end_matches('='), &InputFile::from_text("m", text)).unwrap();
    serde_json::from_str(&scenario.fit(&measured, &[]).unwrap().json()).unwrap()
}

/// Returns the highest quantile used for each operation.
fn highest_quantiles(fit: &Json) -> Json {
    let mut tails = json!({});
    for series in fit["series"].as_array().unwrap() {
        tails[series["op"].as_str().unwrap()] =
            series["quantiles"].as_array().unwrap().last().unwrap()["quantile"].clone();
    }
    tails
}

#[track_caller]
pub fn assert_json_contains(texts: &Json, expected: &str) {
    assert!(texts.to_string().contains(expected), "{texts}");
}

#[test]
#[ignore = "slow"]
fn fit_without_median_matches_measured_mean() {
    let dir = measurement_files();
    dir.run_ok("fit reads.json --measured ycsb-without-a-median.txt --free network,storage -o fitted.json");
    dir.run_ok("run fitted.json --set sweep=null --set duration=40s -o out");
    let mean = dir.json("out/summary.json")["metrics"]["get.latency.mean_ms"].as_f64().unwrap();
    assert!((mean / 2.0 - 1.0).abs() < 0.1, "{mean}");
}

#[test]
#[ignore = "slow"]
fn every_reader_parses_the_mean() {
    for text in [
        &read_fixture("ycsb-without-a-median.txt"),
        "READ - Takes(s): 9.0, Count: 9000, Avg(us): 2000, 99th(us): 9100\n",
        "Latency mean : 2.0 ms [READ: 2.0 ms]\nLatency median : 1.5 ms [READ: 1.5 ms]\n",
        "Mode: read\nTime (avg): 3s\nraw latency :\n 99.9th: 9ms\n mean: 2ms\n",
        "Average: 0.0020 secs\nLatency distribution:\n 99% in 0.0090 secs\n",
        "Thread Stats\nLatency 2.00ms 1.00ms 20.00ms 80.00%\nLatency Distribution\n 99% 9.00ms\n",
        "Latencies [mean, 50, 99] 2ms, 1ms, 9ms\n",
        "http_req_duration...: avg=2ms p(99)=9ms\n",
        "Type,Name,Request Count,Median Response Time,Average Response Time,Average Content Size\nGET,/kv,900,1,2,700\n",
        "read_avg_ms,write_avg_ms,avg_gc_ms,read_p99_ms\n2,5,7,9\n",
        "quantile,get_ms\nmean,2\np50,1\np99,5\n",
        "time,mean_ms,p99_ms\n10:00,1,9\n10:01,2,9\n10:02,7,9\n",
        "run,[READ] AverageLatency(us),[READ] 99thPercentileLatency(us)\na,2000,9000\n",
    ] {
        assert_eq!(compare_report("get=", text)["series"][0]["mean"]["measured_ms"], 2.0, "{text}");
    }
}

#[test]
fn mean_dominated_by_failures_or_stalls_is_dropped() {
    for text in [
        "Latencies [mean, 50, 90, max] 3ms, 1ms, 4ms, 2s\nSuccess [ratio] 99.90%\n",
        "Latencies [mean, 50, 99] 30ms, 1ms, 9ms\n",
    ] {
        let fit = compare_report("get=", text);
        assert!(fit["series"][0]["mean"].is_null(), "{text}");
        assert_json_contains(&fit["notes"], "the mean");
    }
}

#[test]
fn operation_without_usable_percentile_is_skipped() {
    let text = read_fixture("ycsb-with-few-updates.txt");
    let fit = compare_report("", &text);
    assert_eq!(highest_quantiles(&fit), json!({ "get": 0.95 }));
    assert_json_contains(&fit["notes"], "55 requests");
    let failing = compare_report("", &(text + "[UPDATE], Return=ERROR, 55\n"));
    assert_json_contains(&failing["warnings"], "50.00% of the puts failed");
    assert_eq!(highest_quantiles(&compare_report("", "op,p50_ms\nread,2\nwrite,0\n")), json!({ "get": 0.5 }));
    measurement_files().assert_refused("fit base.json --measured put=ycsb-with-few-updates.txt", 2, "55 requests");
}

#[test]
#[ignore = "slow"]
fn not_found_is_not_a_failure() {
    let rows = |head: &str, row: &str| format!("{head}\n{}", format!("{row}\n").repeat(1_000));
    for text in [
        read_fixture("hey-404.txt"),
        read_fixture("stress-none-found.txt"),
        "Requests [total] 2000\nLatencies [mean, 50, 99] 2ms, 1ms, 9ms\nSuccess [ratio] 60.00%\n\
         Status Codes [code:count] 200:1200  404:800\n"
            .into(),
        rows("latency_ms,status", "2,404"),
        rows("timeStamp,elapsed,label,responseCode,success", "1,2,Read,404,false"),
        rows("metric_name,timestamp,metric_value,expected_response,status", "http_req_duration,1,2,false,404"),
    ] {
        let fit = compare_report("get=", &text);
        assert_eq!(highest_quantiles(&fit), json!({ "get": 0.99 }), "{text}");
        assert!(!fit["warnings"].to_string().contains("measured_failures"), "{fit}");
    }
}

/// 500 s at 10,000/s are 5 million requests, although hey lists only a million responses. So 5,000 errors are 0.1 %, a
/// tenth of the requests above P99, and P99 is still usable. With 50,000 errors it is not.
#[test]
fn hey_error_rate_uses_total_request_count() {
    assert_eq!(highest_quantiles(&compare_report("get=", &read_fixture("hey-long.txt"))), json!({ "get": 0.99 }));
    assert_eq!(
        highest_quantiles(&compare_report("get=", &read_fixture("hey-long.txt").replace("[5000]", "[50000]"))),
        json!({ "get": 0.9 })
    );
}

#[test]
fn ambiguous_failures_warn_with_their_rate() {
    let idle = read_fixture("wrk2-idle.txt");
    let statuses =
        idle.replace("Socket errors: connect 0, read 0, write 0, timeout 5800", "Non-2xx or 3xx responses: 600");
    let rare = statuses.replace("6000 req", "6000000 req").replace("400 conn", "8 conn").replace("6.00ms", "1.20s");
    let k6 = "http_req_duration...: avg=2ms med=2ms p(99)=9ms\n { expected_response:true }...: avg=2ms med=2ms p(99)=9ms\n\
              http_req_failed...: 30.00%\nhttp_reqs...: 9000 9/s\n";
    for (text, share) in [(&*idle, "96.67%"), (&statuses, "10.00%"), (&rare, "0.01%"), (k6, "30.00%")] {
        let fit = compare_report("get=", text);
        assert_eq!(highest_quantiles(&fit), json!({ "get": 0.99 }), "{text}");
        assert_json_contains(&fit["warnings"], share);
    }
}

#[test]
fn percentiles_affected_by_retried_timeouts_are_dropped() {
    let results = read_fixture("stress-retried.txt");
    let log = "com.datastax.driver.core.exceptions.ReadTimeoutException: read timed out\n".repeat(450);
    assert_eq!(highest_quantiles(&compare_report("", &(log + &results))), json!({ "put": 0.99, "get": 0.5 }));
    assert_json_contains(&compare_report("", &results)["warnings"], "retries");
    assert_eq!(
        highest_quantiles(&compare_report("", &read_fixture("ycsb-f.txt"))),
        json!({ "get": 0.5, "update": 0.5, "put": 0.99 })
    );
}

#[test]
fn reads_level_from_pasted_command() {
    let stress = read_fixture("level-in-the-pasted-command.txt");
    for text in [
        stress.replace("cl=", "\\\n  cl="),
        stress,
        format!("$ ycsb run -p cassandra.readconsistencylevel=QUORUM\n{}", read_fixture("ycsb-without-a-median.txt")),
        "$ scylla-bench -consistency-level quorum\nTime (avg): 3s\nraw read latency :\n 99.9th: 9ms\n".into(),
        "$ latte run --consistency=QUORUM\nCYCLE LATENCY for read [ms] ══\n 50 2.000\n".into(),
    ] {
        assert_eq!(compare_report("", &text)["series"][0]["level"], "quorum", "{text}");
    }
}

fn failure_warnings(fit: &Json) -> usize {
    fit["warnings"].as_array().unwrap().iter().filter(|warning| warning["kind"] == "measured_failures").count()
}

#[test]
#[ignore = "slow"]
fn ignored_error_column_warns() {
    for (heading, cell, warnings) in [
        ("errors", "800", 1),
        ("error_rate", "0.4", 1),
        ("timeouts", "3", 1),
        ("errors", "0", 0),
        ("timeout_ms", "2000", 0),
        ("std_error", "0.1", 0),
        ("read_errors", "800", 0),
    ] {
        let fit = compare_report("", &format!("events,put_p50_ms,{heading}\n2000,2,{cell}\n"));
        assert_eq!(failure_warnings(&fit), warnings, "{heading}: {fit}");
    }
}

/// 180 s at 10,000/s are 1.8 million responses, of which hey keeps one million.
#[test]
fn hey_mean_is_dropped_above_a_million_responses() {
    let statuses = "Status code distribution:\n [200] 1000000 responses\n";
    for (total, statuses, mean) in [
        ("Total: 180.0000 secs", statuses, Json::Null),
        ("Total: 180.0000 secs", "", Json::Null),
        ("", statuses, Json::Null),
        ("Total: 100.0000 secs", statuses, json!(2.3)),
    ] {
        let text = format!(
            "{total}\nAverage: 0.0023 secs\nRequests/sec: 10000.0000\nLatency distribution:\n 99% in 0.0028 secs\n{statuses}"
        );
        assert_eq!(compare_report("get=", &text)["series"][0]["mean"]["measured_ms"], mean, "{text}");
    }
}

fn median_ms(fit: &Json) -> Json {
    let quantiles = fit["series"][0]["quantiles"].as_array().unwrap();
    quantiles.iter().find(|quantile| quantile["quantile"] == 0.5).unwrap()["measured_ms"].clone()
}

#[test]
fn ycsb_summary_uses_larger_of_found_and_not_found() {
    for (label, name, absent, median) in [
        ("", "READ-FAILED", 8000, 0.6),
        ("", "READ-NOT_FOUND", 8000, 0.6),
        ("", "READ-FAILED", 500, 1.2),
        ("tag:READ=", "READ-FAILED", 8000, 1.2),
        ("get,tag:READ-FAILED=", "READ-FAILED", 500, 0.6),
    ] {
        let text = format!(
            "[READ], Operations, 2000\n[READ], 50thPercentileLatency(us), 1200\n[READ], Return=OK, 2000\n\
             [READ], Return=NOT_FOUND, {absent}\n[{name}], Operations, {absent}\n[{name}], 50thPercentileLatency(us), 600\n"
        );
        let fit = compare_report(label, &text);
        assert_eq!((median_ms(&fit), failure_warnings(&fit)), (json!(median), 0), "{label} {text}");
        assert!(!fit["notes"].to_string().contains("reports failed requests"), "{fit}");
    }
}

/// 20 reads find their key in 1 ms, and 40 find none in 3 ms.
#[test]
fn not_found_samples_are_pooled_with_other_reads() {
    let raw = |name: &str, row: &str, count| {
        format!(
            "{name} latency raw data: op, timestamp(ms), latency(us)\n{}",
            format!("{name},1,{row}\n").repeat(count)
        )
    };
    for text in [
        raw("READ", "1000", 20)
            + "[READ], Return=OK, 20\n[READ], Return=NOT_FOUND, 40\n"
            + &raw("READ-FAILED", "3000", 40),
        raw("READ", "1000", 20) + &raw("READ-NOT_FOUND", "3000", 40),
        format!("get_ms,status\n{}", "1,OK\n3,NOT_FOUND\n3,NOT_FOUND\n".repeat(20)),
    ] {
        let fit = compare_report("", &text);
        assert_eq!((median_ms(&fit), failure_warnings(&fit)), (json!(3.0), 0), "{text}");
    }
}

#[test]
fn raw_ycsb_failures_are_limited_to_error_count() {
    let text = format!(
        "READ latency raw data: op, timestamp(ms), latency(us)\n{}[READ], Return=OK, 20\n[READ], Return=ERROR, 1\n\
         [READ], Return=NOT_FOUND, 39\nREAD-FAILED latency raw data: op, timestamp(ms), latency(us)\n{}",
        "READ,1,1000\n".repeat(20),
        "READ-FAILED,1,3000\n".repeat(40)
    );
    // Of the 59 answers, 39 took 3 ms.
    assert_eq!(median_ms(&compare_report("", &text)), 3.0);
}

/// 3 % of the writes failed, so their P95 is not reliable either. No read failed.
#[test]
fn each_stress_run_keeps_its_own_errors_and_mean() {
    let text = read_fixture("stress-two-runs.txt");
    let (writes, reads) = text.split_at(text.find("$ cassandra-stress read").unwrap());
    let series = |text: &str| compare_report("", text)["series"].as_array().unwrap().clone();
    let measured = |series: &Json| {
        let quantiles = series["quantiles"].as_array().unwrap().iter().map(|row| row["quantile"].clone());
        (series["op"].to_string(), Vec::from_iter(quantiles), series["mean"]["measured_ms"].clone())
    };
    let apart = [series(reads), series(writes)].concat();
    for together in [series(&text), series(&format!("{reads}\n{writes}"))] {
        let mut together = Vec::from_iter(together.iter().map(measured));
        together.sort_by(|left, right| left.0.cmp(&right.0));
        assert_eq!(together, Vec::from_iter(apart.iter().map(measured)));
    }
    assert!(highest_quantiles(&compare_report("", &text))["put"].as_f64() < Some(0.97));
}

#[test]
fn latencies_of_failed_requests_are_not_recommended() {
    let notes = compare_report("", &read_fixture("ycsb-failed.txt")).to_string();
    assert!(notes.contains("READ-FAILED") && !notes.contains("tag:TAG"), "{notes}");
}

#[test]
fn rows_without_latency_are_counted() {
    let rows: String = (0..200).map(|row| format!("read,1.{row:03}\n")).collect();
    let notes = compare_report("", &format!("op,latency_ms\n{rows}read,\nread,NaN\nread,n/a\n")).to_string();
    crate::common::assert_terms(&notes, &["3 rows", "line 202"]);
    let rows = rows.replace("read,", "2.5,");
    let notes = compare_report("", &format!("get_ms,put_ms\n{rows},2.1\n,2.2\n")).to_string();
    crate::common::assert_terms(&notes, &["2 rows", "line 202"]);
}

/// Runs `fit` on a scenario that sends gets and puts, and returns the operation and P99 of each series.
fn fitted_series(label: &str, text: &str, options: &str) -> Result<Vec<(String, f64)>, String> {
    let scenario = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 },
      "clients": [{ "rate": "10000/s", "keys": 100, "mix": { "get": 1, "put": 1 } }] }"#;
    let dir = crate::common::folder(&[("s.json", scenario), ("m", text)]);
    let output = dir.run(&format!("fit s.json --measured {label}m --format json {options}"));
    let fit: Json = serde_json::from_slice(&output.stdout).map_err(|_| crate::common::text(&output.stderr))?;
    let p99 = |series: &Json| series["quantiles"].as_array().unwrap().last().unwrap()["measured_ms"].as_f64().unwrap();
    let is_skip_noted = fit["notes"].to_string().contains("READ-MODIFY-WRITE");
    let series = fit["series"].as_array().unwrap();
    assert_eq!(is_skip_noted, text.contains("MODIFY") && series.iter().all(|series| series["op"] != "update"));
    Ok(series.iter().map(|series| (series["op"].as_str().unwrap().into(), p99(series))).collect())
}

#[test]
#[ignore = "slow"]
fn read_modify_write_is_never_fitted_as_a_put() {
    let summary = "[READ-MODIFY-WRITE], 99thPercentileLatency(us), 6540\n[UPDATE], 99thPercentileLatency(us), 3260\n";
    let go_ycsb = "READ_MODIFY_WRITE - Takes(s): 9.0, Count: 9000, 99th(us): 6540\n\
        UPDATE - Takes(s): 9.0, Count: 9000, 99th(us): 3260\n";
    let table = "run,[READ-MODIFY-WRITE] 99thPercentileLatency(us),[UPDATE] 99thPercentileLatency(us)\na,6540,3260\n";
    for text in [summary, go_ycsb, table] {
        assert_eq!(fitted_series("", text, ""), Ok(vec![("put".into(), 3.26)]), "{text}");
    }
    assert!(fitted_series("update=", summary, "").unwrap_err().contains("`mix`"));
    let with_updates = fitted_series("", summary, "--set clients.0.mix.update=1");
    assert_eq!(with_updates, Ok(vec![("update".into(), 6.54), ("put".into(), 3.26)]));
    // Other tools call a plain write an update.
    assert_eq!(fitted_series("", "op,p99_ms\nupdate,4\n", ""), Ok(vec![("put".into(), 4.0)]));
}

#[test]
fn every_part_of_a_label_counts() {
    let grid = "database,workload,read_p50_ms,read_p99_ms\nx,A,1.4,2.1\nx,B,1.2,1.9\ny,A,0.7,1.1\nz,B,0.6,1.0\n";
    for label in ["tag:x,tag:B=", "tag:B,tag:x="] {
        assert_eq!(fitted_series(label, grid, ""), Ok(vec![("get".into(), 1.9)]));
    }
    assert!(fitted_series("tag:y,tag:B=", grid, "").unwrap_err().contains("no row"));
    let summary = "[READ], 99thPercentileLatency(us), 6540\n[UPDATE], 99thPercentileLatency(us), 3260\n";
    for label in ["tag:READ,tag:UPDATE=", "get,put=", "level:one,level:all="] {
        assert!(fitted_series(label, summary, "").unwrap_err().contains("twice"), "{label}");
    }
}
