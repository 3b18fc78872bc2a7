//! Tests `fit` on tables of latencies measured at several consistency levels.

use serde_json::{Value as Json, json};

use super::report_readers::{assert_says, compared};

/// Returns the operation, level and lowest measured quantile of each series.
fn series(fit: &Json) -> Json {
    let all = fit["series"].as_array().unwrap();
    all.iter().map(|series| json!([series["op"], series["level"], series["quantiles"][0]["measured_ms"]])).collect()
}

#[test]
fn columns_r_and_w_give_a_series_for_each_level() {
    let fit = compared("", "N,R,W,get_p50_ms,put_p50_ms\n3,1,3,1,6\n3,3,1,4,2\n");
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
        assert_eq!(series(&compared("", &text)), json!(expected));
    }
}

#[test]
fn a_column_r_does_not_set_the_level_of_writes() {
    let text = "R,get_p50_ms,put_p50_ms\n3,4,2\n";
    assert_eq!(series(&compared("", text)), json!([["get", "3", 4.0], ["put", null, 2.0]]));
    assert_eq!(series(&compared("level:quorum=", text)), json!([["get", "3", 4.0], ["put", "quorum", 2.0]]));
}

#[test]
fn a_column_r_of_other_numbers_is_not_a_level() {
    for text in ["r,get_p50_ms\n0.93,2\n", "r,get_p50_ms\n1500,2\n", &format!("r_ms\n{}", "2\n".repeat(20))] {
        assert_eq!(series(&compared("get=", text)), json!([["get", null, 2.0]]), "{text}");
    }
}

#[test]
fn several_replication_factors_get_a_note() {
    assert_says(&compared("", "N,R,get_p50_ms\n3,1,1\n5,3,4\n")["notes"], "scenario's N");
}

#[test]
fn a_serial_row_is_skipped_and_the_others_are_used() {
    for (heading, serial) in [("consistency", "SERIAL"), ("cl", "local_serial"), ("R", "SERIAL")] {
        let fit = compared("", &format!("op,{heading},p50_ms\nread,ONE,1\nread,{serial},9\nread,QUORUM,2\n"));
        assert_eq!(series(&fit), json!([["get", "one", 1.0], ["get", "quorum", 2.0]]));
        assert_says(&fit["notes"], serial);
    }
}

#[test]
fn a_table_with_only_serial_rows_is_refused() {
    for text in ["level,read_p50_ms\nSERIAL,9\n", "R,W,read_p50_ms\nSERIAL,QUORUM,9\n"] {
        let folder = crate::common::measurement_files();
        folder.write("m", text);
        folder.refused("fit base.json --measured m --samples 4000", 2, "SERIAL");
    }
}
