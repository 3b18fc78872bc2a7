//! Tests how `plot --reference` parses its table and where it draws the curves.

use serde_json::json;

use super::label_overlap::assert_legible;
use super::publication::small_sweep;
use super::trade_offs::{drawings, fixture, run_sweep};
use crate::common::Folder;

/// Plots with `paper.csv` as the reference, and returns the given columns of the reference points.
fn reference_points(folder: &Folder, options: &str, columns: &[&str], message: &str) -> String {
    folder.assert_exit(&format!("plot {options} --reference paper.csv -o data.csv"), 0, &[message]);
    let rows = folder.table("data.csv");
    let reference_rows = rows.iter().filter(|row| row["setting"].is_empty());
    let points = reference_rows.map(|row| columns.iter().map(|column| &row[*column][..]).collect::<Vec<_>>().join(" "));
    points.collect::<Vec<_>>().join("; ")
}

#[test]
#[ignore = "slow"]
fn reference_file_accepts_units_and_table_dialects() {
    let folder = small_sweep();
    let (one_curve, two_curves) = ("reference 1 0.5; reference 20 0.07", "A 1 0.5; A 20 0.07; B 2 0.3; B 9 0.1");
    for (table, points, message) in [
        ("x (s),y\n0.001,0.5\n0.02,0.07\n", one_curve, ""),
        ("x,y\nus,%\n1000,50\n0.02s,7\n", one_curve, ""),
        ("1, 0.5\n20, 0.07\n", one_curve, "no header"),
        ("# digitised\n1ms 50%\n20ms 7%\n", one_curve, "no header"),
        ("x,y\n1,0.5\n5,NaN\n20,0.07\nTotal,0.57\n", one_curve, "1 point without"),
        ("A,,B,\nX,Y,X,Y\n1,0.5,2,0.3\n20,0.07,9,0.1\n", two_curves, "using line 1"),
        ("A,,B,\nX,Y,X,Y\n1,0.5,2,0.3\n,,9,0.1\n", "A 1 0.5; B 2 0.3; B 9 0.1", ""),
        ("x,y1,y2\n1,0.5,0.3\n", "reference 1 1 0.5; reference 2 1 0.3", ""),
        ("label,x,y\nA,1,0.5\nA,20,0.07\nB,2,0.3\nB,9,0.1\nTotal,32,0.97\n", two_curves, "summary rows"),
        ("x,y,system\n1,0.5,A\n2,0.3,B\n20,0.07,A\n9,0.1,B\n", two_curves, "for the curve names"),
        ("A;1;0,5\nA;20;0,07\nB;2;0,3\nB;9;0,1\n", two_curves, "series,x,y"),
        ("series,x,y\nA,1,0.5\nmean,2,0.3\nmean,9,0.1\n", "A 1 0.5; mean 2 0.3; mean 9 0.1", ""),
        ("x,y\n1,50\n", "reference 1 50", "exceeds 100%"),
    ] {
        folder.write("paper.csv", table);
        assert_eq!(
            reference_points(&folder, "s --figure trade-off-get", &["series", "x", "y"], message),
            points,
            "{table}"
        );
    }
    for (table, message) in [
        ("x (kB),y\n1,0.5\n", "paper.csv:2: x"),
        ("x,y\n1,0.5\n2,3ms\n", "paper.csv:3: y"),
        ("x,y\n5m,0.5\n", "5min"),
        ("w,x,y\n7,1,0.5\n", "no row of the file matches"),
        ("1,2,0.5\n2,3,0.4\n", "series,x,y"),
    ] {
        folder.write("paper.csv", table);
        folder.assert_refused("plot s --figure trade-off-get --reference paper.csv", 2, message);
    }
}

#[test]
fn reference_curve_is_drawn_on_top_in_matching_panel() {
    let mut scenario = fixture("vis", 1);
    scenario["duration"] = json!("1s");
    let folder = run_sweep(&scenario);
    // With R=1 or W=1 an operation takes no time, so the lines start at zero on a logarithmic axis.
    assert_legible(&drawings(&folder));
    folder.run_ok("plot out --figure trade-off-get --x-axis log --text -o curves.svg");
    assert!(folder.read("curves.svg").contains(">W=1</text>"));

    folder.write("paper.csv", "W,x,y\n1,0,0.6\n1,9,0.2\n2.0,1,0.3\n2.0,8,0.1\n3,0,0.1\n");
    let points = reference_points(
        &folder,
        "out --figure visibility",
        &["panel", "x"],
        "1 point not drawn, because no panel matches the given values of W",
    );
    assert_eq!(points, "N=3, W=1 0; N=3, W=1 9; N=3, W=2 1; N=3, W=2 8");
    folder.run_ok("plot out --figure visibility --where w=1 --reference paper.csv -o top.svg");
    let svg = folder.read("top.svg");
    let (below, _) = svg.split_once("dasharray=\"5 3\"").expect("the reference");
    assert_eq!(below.matches("stroke-width=\"4.5\"").count(), 2, "the lines of R=1 and R=2");

    folder.write("wars.csv", folder.run_ok("predict s.json --no-simulation --trials 100 --format csv"));
    folder.assert_exit(
        "plot out --figure visibility --reference wars.csv --no-title -o wars.svg",
        0,
        &["replicas coordinate"],
    );
}
