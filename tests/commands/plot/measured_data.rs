//! Tests table labels, renamed metrics and fault figures for scenarios that use measured data.

use crate::common::measurement_files;

#[test]
fn table_has_label_and_renamed_metric_keeps_unit() {
    let dir = measurement_files();
    dir.run_ok("sweep reads.json --axis r=1,2 --seeds 2 -o out");
    dir.run_ok("plot out --kind table -o read_times#1.tex");
    assert!(dir.read("read_times#1.tex").contains(r"\label{tab:read-times-1}"));
    for (name, label) in [("Median", "Median (ms)\n"), ("Median[ms]", "Median[ms]\n")] {
        dir.run_ok(&format!("plot out --y get.latency.p50 --rename get.latency.p50={name} --text -o a.svg"));
        assert!(dir.read("a.svg").replace('<', "\n").contains(label), "{label}");
    }
}

#[test]
#[ignore = "slow"]
fn case_axes_also_get_fault_figures() {
    let dir = measurement_files();
    let tables = [false, true].map(|are_cases| {
        let mut file = dir.json("faults.json");
        file["sweep"]["axes"][0]["cases"] = are_cases.into();
        dir.write("faults.json", file.to_string());
        dir.run_ok("sweep faults.json --seeds 2 -o out --force");
        dir.run_ok("plot out --figure fault-trade-off -o a.csv");
        dir.read("a.csv")
    });
    assert_eq!(tables[0], tables[1]);
    dir.assert_refused("plot out --figure trade-off", 2, "cases");
}
