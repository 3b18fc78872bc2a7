//! Tests table labels, renamed metrics and fault figures for scenarios that use measured data.

use crate::common::measurement_files;

#[test]
fn a_table_has_a_label_and_a_renamed_metric_keeps_its_unit() {
    let dir = measurement_files();
    dir.ok("sweep reads.json --axis r=1,2 --seeds 2 -o out");
    dir.ok("plot out --kind table -o read_times#1.tex");
    assert!(dir.read("read_times#1.tex").contains(r"\label{tab:read-times-1}"));
    for (name, label) in [("Median", "Median (ms)\n"), ("Median[ms]", "Median[ms]\n")] {
        dir.ok(&format!("plot out --y get.latency.p50 --rename get.latency.p50={name} --text -o a.svg"));
        assert!(dir.read("a.svg").replace('<', "\n").contains(label), "{label}");
    }
}

#[test]
#[ignore = "slow"]
fn cases_have_the_figures_by_phase_too() {
    let dir = measurement_files();
    let tables = [false, true].map(|are_cases| {
        let mut file = dir.json("faults.json");
        file["sweep"]["axes"][0]["cases"] = are_cases.into();
        dir.write("faults.json", file.to_string());
        dir.ok("sweep faults.json --seeds 2 -o out --force");
        dir.ok("plot out --figure fault-trade-off -o a.csv");
        dir.read("a.csv")
    });
    assert_eq!(tables[0], tables[1]);
    dir.refused("plot out --figure trade-off", 2, "cases");
}
