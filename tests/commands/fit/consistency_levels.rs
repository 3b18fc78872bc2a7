//! Tests `fit` on tables of latencies measured at several consistency levels.

use serde_json::{Value as Json, json};

use super::report_readers::{assert_json_contains, compare_report};

/// Returns the operation, level and lowest measured quantile of each series.
fn series(fit: &Json) -> Json {
    let all = fit["series"].as_array().unwrap();
    all.iter().map(|series| json!([series["op"], series["level"], series["quantiles"][0]["measured_ms"]])).collect()
}

#[test]
fn r_and_w_columns_give_one_series_per_level() {
    let fit = compare_report("", "N,R,W,get_p50_ms,put_p50_ms\n3,1,3,1,6\n3,3,1,4,2\n");
    assert_eq!(series(&fit), json!([["get", "1", 1.0], ["put", "3", 6.0], ["get", "3", 4.0], ["put", "1", 2.0]]));

    // Waiting for three replicas takes longer than waiting for one.
    let simulated = |index: usize| fit["series"][index]["quantiles"][0]["simulated_ms"].as_f64().unwrap();
    assert!(simulated(2) > simulated(0) && simulated(1) > simulated(3), "{fit}");
}

#[test]
fn samples_of_different_levels_are_not_pooled() {
    for (heading, low, high) in [("R", "1", "3"), ("read_consistency", "one", "all")] {
        let text = format!("{heading},get_ms\n{}", format!("{low},1\n{high},4\n").repeat(20));
        let mut expected = [json!(["get", low, 1.0]), json!(["get", high, 4.0])];
        expected.sort_by_key(Json::to_string);
        assert_eq!(series(&compare_report("", &text)), json!(expected));
    }
}

#[test]
fn r_column_does_not_set_write_level() {
    let text = "R,get_p50_ms,put_p50_ms\n3,4,2\n";
    assert_eq!(series(&compare_report("", text)), json!([["get", "3", 4.0], ["put", null, 2.0]]));
    assert_eq!(series(&compare_report("level:quorum=", text)), json!([["get", "3", 4.0], ["put", "quorum", 2.0]]));
}

#[test]
fn r_column_with_other_numbers_is_not_a_level() {
    for text in ["r,get_p50_ms\n0.93,2\n", "r,get_p50_ms\n1500,2\n", &format!("r_ms\n{}", "2\n".repeat(20))] {
        assert_eq!(series(&compare_report("get=", text)), json!([["get", null, 2.0]]), "{text}");
    }
}

#[test]
fn multiple_replication_factors_get_a_note() {
    assert_json_contains(&compare_report("", "N,R,get_p50_ms\n3,1,1\n5,3,4\n")["notes"], "scenario's N");
}

#[test]
fn serial_rows_are_skipped() {
    for (heading, serial) in [("consistency", "SERIAL"), ("cl", "local_serial"), ("R", "SERIAL")] {
        let fit = compare_report("", &format!("op,{heading},p50_ms\nread,ONE,1\nread,{serial},9\nread,QUORUM,2\n"));
        assert_eq!(series(&fit), json!([["get", "one", 1.0], ["get", "quorum", 2.0]]));
        assert_json_contains(&fit["notes"], serial);
    }
}

#[test]
fn table_with_only_serial_rows_is_rejected() {
    for text in ["level,read_p50_ms\nSERIAL,9\n", "R,W,read_p50_ms\nSERIAL,QUORUM,9\n"] {
        let folder = crate::common::measurement_files();
        folder.write("m", text);
        folder.assert_refused("fit base.json --measured m --samples 4000", 2, "SERIAL");
    }
}
