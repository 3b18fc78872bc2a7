//! Tests the `plot` options for publication: labels, axes, reference curves and PDF output.

#![allow(clippy::disallowed_methods, reason = "tests start a shell and Poppler")]

use std::process::Command;

use super::label_overlap::assert_legible;
use super::trade_offs::{drawings, number};
use crate::common::{self, Folder, PROGRAM, assert_golden, combined_output, folder, read, text};

/// Writes the sweep fixture to `s`. Its curves have points at 10, 30 and 90 ms, with 1 %, 0.2 % and no stale reads.
pub fn small_sweep() -> Folder {
    let folder = folder(&[]);
    super::write_sweep_fixture(&folder.join("s"));
    folder
}

pub fn run_tool(folder: &Folder, program: &str, arguments: &[&str]) -> String {
    let output = Command::new(program).args(arguments).current_dir(folder.path()).output().expect(program);
    assert!(output.status.success(), "{}", combined_output(&output));
    combined_output(&output)
}

#[test]
#[cfg_attr(not(unix), ignore = "needs a shell")]
fn cookbook_availability_matches_binomial_formula() {
    let page = read("docs/cookbook.md");
    let blocks = page.split_once("<!-- file: availability.json -->").expect("the recipe").1.split("```").skip(1);
    let blocks: Vec<&str> = blocks.step_by(2).filter_map(|block| Some(block.split_once('\n')?.1)).collect();
    let folder = folder(&[("availability.json", blocks[0]), ("binomial.awk", blocks[1])]);
    run_tool(&folder, "bash", &["-ec", &blocks[2].replace("dynamo-sim", "\"$0\""), PROGRAM]);
    let name = "figures/harms-failed-operations-fraction-against-p";
    assert_golden(
        "results/reference/availability.svg",
        &folder.read(&format!("results/availability/{name}.svg")),
        "UPDATE_GOLDEN=1 cargo test plot::",
    );
    common::copy(&folder.join("results/availability/sweep"), &folder.join("out"));
    assert_legible(&drawings(&folder));
    folder.run_ok("plot out --y harms.failed_operations.fraction --x p --reference binomial.csv --format csv");
    let rows = folder.table(&format!("{name}.csv"));
    let (formula, simulated): (Vec<_>, Vec<_>) = rows.iter().partition(|row| row["setting"].is_empty());
    assert_eq!(simulated.len(), 15);
    let mut misses = 0;
    for point in simulated {
        let at_p = formula.iter().filter(|row| row["x"] == point["x"]).nth(number(point, "r") as usize - 1);
        let expected = number(at_p.expect("a curve for each R"), "y");
        if point["y"] == "0" {
            assert!(expected * 5_000.0 < 1.0, "{expected} against {point:?}");
            continue;
        }
        let [y, low, high] = ["y", "y_low", "y_high"].map(|column| number(point, column));
        assert!((y - expected).abs() < high - low, "{expected} against {point:?}");
        misses += usize::from(!(low..high).contains(&expected));
    }
    assert!(misses <= 2, "of 13 intervals at 95 %, {misses} miss the formula");
}

#[test]
fn rename_replaces_whole_or_partial_labels_once() {
    let folder = small_sweep();
    let plot = "plot s --figure trade-off-get --format svg --text --rename W=1=W=2 --rename W=2=<both> --rename N=RF";
    let output = folder.command(plot).args(["--rename", "Stale reads=P(stale)"]).output().expect("it starts");
    let svg = folder.read("figures/trade-off-get.svg");
    for label in ["W=2", "&lt;both&gt;", "W=3", "RF=3: raising R", "P(stale)"] {
        assert_eq!(svg.matches(&format!(">{label}</text>")).count(), 1, "{label}: {}", text(&output.stderr));
    }
    assert!(svg.contains(">Stale reads vs."), "words within a sentence stay");
    folder.assert_exit("plot s --figure quorums --format pdf --rename R=読", 0, &["no glyph for '読'"]);
}

#[test]
fn points_outside_axis_limits_are_omitted_and_counted() {
    let folder = small_sweep();
    let marks = |options: &str, messages: &[&str]| {
        folder.assert_exit(&format!("plot s --figure trade-off-get --format svg --no-title {options}"), 0, messages);
        let svg = folder.read("figures/trade-off-get.svg");
        let marks = svg.lines().filter(|line| line.starts_with("<use xlink:href=\"#m"));
        marks.map(|mark| super::attribute(mark, "x")).collect::<Vec<f64>>()
    };
    for (scale, ratio) in [("log", 1.0), ("linear,0..100", 3.0)] {
        let x = marks(&format!("--x-axis {scale}"), &[]);
        assert!(((x[2] - x[1]) / (x[1] - x[0]) - ratio).abs() < 0.01, "{scale}: {x:?}");
    }
    assert_eq!(marks("--x-axis 20..", &["1 point outside the axis limits"]).len(), 2);
    assert_eq!(
        marks("--y-axis log,2%..100%", &["2 points outside the axis limits"]).len(),
        1,
        "the zero keeps its shelf"
    );
}

#[test]
fn reference_csv_accepts_spreadsheet_exports() {
    let folder = small_sweep();
    for table in ["series,x,y\n=a,1.5,0.02\n=a,40,0.005\n", "\u{feff}Y (%);X;Series\r\n2;1,5;=a\r\n0,5;40;=a\r\n\r\n"] {
        folder.write("paper.csv", table);
        folder.run_ok("plot s --figure trade-off-get,latency-get --reference paper.csv --format csv");
        for figure in ["trade-off-get", "latency-get"] {
            let rows = folder.table(&format!("figures/{figure}.csv"));
            let points =
                rows.iter().filter(|row| row["series"] == "'=a").map(|row| (number(row, "x"), number(row, "y")));
            let panels = if figure == "latency-get" { 3 } else { 1 };
            assert_eq!(points.collect::<Vec<_>>(), [(1.5, 0.02), (40.0, 0.005)].repeat(panels), "{table}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn inapplicable_option_is_rejected_before_writing() {
    let folder = small_sweep();
    super::write_run_fixture(&folder.join("r"));
    folder.write("word.csv", "x,y\n1,2\n2,many\n");
    folder.write("other.csv", "a,b\n1,2\n");
    folder.write("wars.csv", "n,r,w,source,metric,value\n5,1,1,predicted,fresh_at(0s),0.5\n");
    for (options, message) in [
        ("s --where q=1", "n, r, w"),
        ("s --where r=4", "1, 2, 3"),
        ("s --where r=1 --where w=2", "no setting matches all"),
        ("s --where r=3 --figure trade-off", "`scorecard`"),
        ("r --where r=1", "single run"),
        ("s --percentile 95", "50, 99 and 99.9"),
        ("s --all --rename nevr=0", r#"did you mean "never""#),
        ("s --figure trade-off --rename ops.success=Up", "\"Stale reads\""),
        ("s --all -o figures/all.pdf", "choose one with --figure"),
        ("s --figure quorums --format svg -o figures/grid.pdf", "conflicts with --format"),
        ("s --figure quorums -o figures/grid.eps", "extension must be"),
        ("s --all --rename never", "OLD=NEW"),
        ("s --all --x-axis square", "such as log,0.01%..100%"),
        ("s --all --x-axis 5..1", "greater than the lower limit"),
        ("s --all --y-axis log,0..1", "limit of 0"),
        ("s --figure quorums --y-axis log", "none of the selected figures"),
        ("s --all --reference word.csv", "word.csv:3: y"),
        ("s --all --reference other.csv", "series,x,y"),
        ("s --figure visibility --reference wars.csv", "the same settings"),
    ] {
        folder.assert_refused(&format!("plot {options}"), 2, message);
        assert!(!folder.join("figures").exists(), "{options}");
    }
}

#[test]
fn rename_supports_cyrillic_and_vietnamese_labels() {
    let folder = small_sweep();
    let rules = ["--y", "ops.success in cut", "--rename", "ops.success in cut=Успішність", "--rename", "r=Số lượt đọc"];
    let output = folder.command("plot s --x r --text -o paper/up.svg").args(rules).output().expect("it starts");
    assert_eq!(combined_output(&output).trim(), "paper/up.svg", "no letter is missing");
    let svg = folder.read("paper/up.svg");
    assert!(svg.contains(">Успішність<") && svg.contains(">Số lượt đọc<"));
}

#[test]
fn tiny_fractions_are_written_as_powers_of_ten() {
    let folder = small_sweep();
    folder.run_ok("plot s --figure trade-off-get --y-axis log,1e-15..1 --text -o tiny.svg");
    let svg = folder.read("tiny.svg");
    assert!(svg.contains(">10⁻¹²<") && svg.contains(">1<") && !svg.contains("0.0000"));
    assert!("×⁻⁰¹²³⁴⁵⁶⁷⁸⁹".chars().all(dynamo_sim_plot::has_glyph));
}

#[test]
fn pdf_output_is_deterministic() {
    let [first, second] = [small_sweep(), small_sweep()].map(|folder| {
        folder.run_ok("plot s --all --format pdf");
        folder.files("figures")
    });
    assert!(first["trade-off.pdf"].starts_with(b"%PDF-") && first == second);
}

#[test]
#[ignore = "needs pdffonts, pdfinfo and pdftotext of Poppler"]
fn poppler_finds_the_font_the_size_and_the_labels() {
    let folder = small_sweep();
    folder.run_ok("plot s --figure trade-off --format pdf --width 3in --height 4in --no-title -o .");
    let fonts = common::one_line(&run_tool(&folder, "pdffonts", &["trade-off.pdf"]));
    assert!(fonts.contains("DejaVuSans CID TrueType Identity-H yes yes yes"), "{fonts}");
    assert!(run_tool(&folder, "pdfinfo", &["trade-off.pdf"]).contains("216 x 288 pts"));
    let labels = run_tool(&folder, "pdftotext", &["trade-off.pdf", "-"]);
    for label in ["Stale reads", "N=3: raising W", "none seen", "R+W≤N"] {
        assert!(labels.contains(label) && !labels.contains("Error"), "{label}: {labels}");
    }
}

/// The sweep lists its request rates out of order. Each curve must still connect its points in order of increasing
/// rate.
#[test]
fn metric_against_metric_forms_curve_along_remaining_axis() {
    let scenario = r#"{ "version": 2, "duration": "2s", "cluster": { "nodes": 3, "replication": { "w": 1 } },
      "network": { "within_region": { "exponential": { "mean": "5ms" } } },
      "clients": [{ "name": "app", "rate": "100/s", "keys": 2 }],
      "sweep": { "seeds": 2, "axes": { "r": [1, 2], "clients.app.rate": ["400/s", "100/s", "200/s"] } } }"#;
    let folder = folder(&[("s.json", scenario)]);
    folder.run_ok("sweep s.json -o out");
    let plot = "plot out --y harms.stale_reads.fraction --x ops.throughput --by r --rename r=";
    folder.assert_exit(&format!("{plot} --no-title -o f.csv"), 0, &["rate", "100/s, 200/s, 400/s"]);
    let (marks, settings) = (folder.table("f.csv"), folder.table("out/summary.csv"));
    let along: Vec<_> = marks.iter().map(|row| format!("{} {}", row["series"], row["rate"])).collect();
    assert_eq!(along, ["1 100/s", "1 200/s", "1 400/s", "2 100/s", "2 200/s", "2 400/s"]);
    assert!(marks.iter().any(|mark| number(mark, "y") > 0.0));
    for mark in &marks {
        let setting = &settings[number(mark, "setting") as usize];
        assert_eq!(number(mark, "y"), number(setting, "harms.stale_reads.fraction"), "as in the table");
    }
    // A point with zero on the horizontal axis keeps its vertical position.
    folder.run_ok("sweep s.json -o strict --set cluster.replication.w=3 --set cluster.replication.quorum=strict");
    folder.run_ok("plot strict --y get.latency.p50 --x stale.fraction --by r --text --no-title -o f.svg");
    assert!(!folder.read("f.svg").contains(">never<") && !folder.read("f.svg").contains(">none seen<"));
}
