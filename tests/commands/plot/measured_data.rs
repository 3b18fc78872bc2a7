//! Figures and tables for a paper.

use crate::common::measurement_files;

#[test]
fn a_table_has_a_label_and_a_renamed_metric_keeps_its_unit() {
    let place = measurement_files();
    place.ok("sweep reads.json --axis r=1,2 --seeds 2 -o out");
    place.ok("plot out --kind table -o read_times#1.tex");
    assert!(place.read("read_times#1.tex").contains(r"\label{tab:read-times-1}"));
    for (name, label) in [("Median", "Median (ms)\n"), ("Median[ms]", "Median[ms]\n")] {
        place.ok(&format!("plot out --y get.latency.p50 --rename get.latency.p50={name} --text -o a.svg"));
        assert!(place.read("a.svg").replace('<', "\n").contains(label), "{label}");
    }
}

#[test]
#[ignore = "slow"]
fn cases_have_the_figures_by_phase_too() {
    let place = measurement_files();
    let tables = [false, true].map(|are_cases| {
        let mut file = place.json("faults.json");
        file["sweep"]["axes"][0]["cases"] = are_cases.into();
        place.write("faults.json", file.to_string());
        place.ok("sweep faults.json --seeds 2 -o out --force");
        place.ok("plot out --figure fault-trade-off -o a.csv");
        place.read("a.csv")
    });
    assert_eq!(tables[0], tables[1]);
    place.refused("plot out --figure trade-off", 2, "cases");
}
