//! Tests the trade-off curves, quorum grid, visibility curves and latency distribution of simulated sweeps. Also has
//! helpers shared by the other `plot` tests.

use std::collections::BTreeMap;

use dynamo_sim_plot::Drawing;
use dynamo_sim_plot::facets::Facets;
use dynamo_sim_plot::figure::Scale;
use dynamo_sim_plot::grids::Grids;
use dynamo_sim_results::reader::Results;
use serde_json::{Value as Json, json};

use super::label_overlap::assert_legible;
use crate::common::{Folder, folder, read_json};

pub fn fixture(name: &str, seeds: u64) -> Json {
    let mut scenario = read_json(format!("tests/data/figures/{name}.json"));
    scenario["sweep"]["seeds"] = json!(seeds);
    scenario
}

/// Runs a sweep. Returns a folder with the scenario in `s.json` and the results in `out`.
pub fn run_sweep(scenario: &Json) -> Folder {
    let folder = folder(&[("s.json", &scenario.to_string())]);
    folder.run_ok("sweep s.json -q -o out");
    folder
}

pub fn drawings(folder: &Folder) -> Vec<Drawing> {
    dynamo_sim_view::figures::drawings(&Results::read(&folder.join("out")).expect("they were written"))
}

pub fn number(row: &BTreeMap<String, String>, column: &str) -> f64 {
    row[column].parse().unwrap_or_else(|_| panic!("{column} of {row:?}"))
}

fn curves_and_grids(all: &[Drawing]) -> (&Facets, &Grids) {
    match ["trade-off", "quorums"].map(|name| all.iter().find(|drawing| drawing.caption().name == name)) {
        [Some(Drawing::Facets(curves)), Some(Drawing::Grids(grids))] => (curves, grids),
        found => panic!("{found:?}"),
    }
}

#[test]
#[ignore = "slow"]
fn each_setting_is_plotted_and_visibility_matches_the_prediction() {
    let mut scenario = fixture("curves", 2);
    scenario["duration"] = json!("300ms");
    let folder = run_sweep(&scenario);
    assert_legible(&drawings(&folder));
    folder.write("wars.csv", folder.run_ok("predict s.json --no-simulation --trials 4000 --after 2ms --format csv"));
    folder.run_ok("plot out --all --format csv --percentile 99 --reference wars.csv");
    let (marks, settings) = (folder.table("figures/trade-off.csv"), folder.table("out/summary.csv"));
    // The figure has one half for gets and one for puts. Each has a point for every R and W: 9 for N = 3, and 25 for N
    // = 5.
    assert_eq!(marks.len(), 2 * (9 + 25));
    for mark in &marks {
        let setting = &settings[number(mark, "setting") as usize];
        let (op, line) = if mark["panel"].ends_with('R') { ("get", "w") } else { ("put", "r") };
        assert_eq!(mark["series"], format!("{}={}", line.to_uppercase(), setting[line]));
        assert_eq!(number(mark, "x"), number(setting, &format!("pooled.{op}.latency.p99_ms")));
        assert_eq!(number(mark, "y"), number(setting, "harms.stale_reads.fraction"));
        let overlaps = number(mark, "r") + number(mark, "w") > number(mark, "n");
        assert_eq!([mark["overlap"] == "1", mark["guaranteed"] == "1", mark["y"] == "0"], [overlaps; 3]);
    }
    let points = folder.table("figures/visibility.csv");
    let (predicted, simulated): (Vec<_>, Vec<_>) = points.iter().partition(|point| point["series"] == "WARS model");
    assert_eq!(predicted.iter().filter(|point| point["x"] == "0").count(), 3 + 10, "each setting with R + W ≤ N");
    for cross in predicted {
        let is_same = |point: &&&BTreeMap<_, _>| ["setting", "x"].iter().all(|key| point[*key] == cross[*key]);
        let point = simulated.iter().find(is_same).expect("the line has that time");
        // The width of an interval is four standard errors.
        let width = number(point, "y_high") - number(point, "y_low");
        assert!((number(point, "y") - number(cross, "y")).abs() < width, "{point:?} against {cross:?}");
    }
}

#[test]
#[ignore = "slow"]
fn guaranteed_zero_staleness_is_distinguished_from_none_observed() {
    let folder = run_sweep(&fixture("rare", 2));
    let (all, settings) = (drawings(&folder), folder.table("out/summary.csv"));
    assert_legible(&all);
    let zero = |setting: u64| match ["n", "r", "w", "harms.stale_reads.total"]
        .map(|key| number(&settings[setting as usize], key))
    {
        [n, r, w, _] if r + w > n => Some(("never", "✓")),
        [.., 0.0] => Some(("none seen", "0")),
        _ => None,
    };
    assert!((0..18).any(|setting| zero(setting) == Some(("none seen", "0"))), "some zeros are luck");
    let (curves, grids) = curves_and_grids(&all);
    for dot in curves.panels().flat_map(|panel| panel.dots()) {
        let label = zero(dot.point.setting.expect("of a setting")).map(|(label, _)| label);
        assert_eq!(
            (dot.zero_band.map(|band| &curves.zero_bands[band][..]), dot.is_hollow),
            (label, label != Some("never"))
        );
    }
    let Drawing::Scorecard(card) = &all[0] else { panic!("the scorecard comes first") };
    for cell in grids.sections[0].grids.iter().flat_map(|grid| &grid.cells).flatten().flatten() {
        let labels = (&card.rows[cell.setting as usize].cells[2].text[..], &cell.text[..]);
        assert_eq!((cell.value == Some(0.0)).then_some(labels), zero(cell.setting));
    }
    // With N=3 and W=3 every zero is guaranteed, so the caption needs no caveat.
    let caption = folder.assert_exit(
        "plot out --figure quorums --format svg --no-title --where n=3 --where w=3",
        0,
        &["3 settings"],
    );
    assert!(!caption.contains("not a guarantee"), "{caption}");
}

#[test]
#[ignore = "slow"]
fn named_levels_sort_by_latency_and_overlap_is_no_guarantee() {
    let folder = run_sweep(&fixture("untidy", 1));
    let mut all = drawings(&folder);
    assert_legible(&all);
    assert_eq!([0, 1].map(|index| all[index].caption().name), ["fault-quorums", "fault-trade-off"]);
    all.drain(..2);
    assert_eq!([2, 3].map(|index| all[index].caption().name), ["quorums", "trade-off"]);
    let (curves, grids) = curves_and_grids(&all);
    assert_eq!(curves.x[0].scale, Scale::Log);
    for panel in curves.panels() {
        assert!(panel.guides.is_sorted_by_key(|guide| guide.x), "{:?}", panel.guides);
        assert_eq!(panel.guides.last().expect("a guide").label, "all†", "ALL fails while a node is down");
        assert!(
            panel.dots().all(|dot| dot.zero_band != Some(1))
                && panel.lines.iter().any(|line| line.name.ends_with("=all")),
            "{panel:?}"
        );
    }
    // Of six replicas, LOCAL_QUORUM reads two of one region's three. Only EACH_QUORUM and ALL writes must overlap them.
    let overlap: Vec<bool> =
        grids.sections[0].grids[0].cells[2].iter().flatten().map(|cell| cell.is_past_boundary).collect();
    assert_eq!(overlap, [false, false, false, false, true, true]);
    assert!(grids.legend.iter().any(|key| key.text.contains("does not guarantee")));
    folder.run_ok("plot out --figure visibility --format svg -o figures");
    assert!(folder.read("figures/visibility.svg").contains("Only individual points"));
}

#[test]
#[ignore = "slow"]
fn extra_axis_gives_one_figure_file_per_value() {
    let mut scenario = fixture("curves", 1);
    scenario["duration"] = json!("50ms");
    scenario["sweep"]["axes"][0] = json!({ "name": "x", "path": "network.client", "values": ["0s", "100us"] });
    let folder = run_sweep(&scenario);
    assert_legible(&drawings(&folder));
    let files = folder.run_ok("plot out --figure trade-off,trade-off-get --format csv -o f");
    assert_eq!(files, "f/trade-off-x-0s.csv\nf/trade-off-x-100us.csv\nf/trade-off-get.csv\n");
    assert!(folder.table("f/trade-off-x-100us.csv").iter().all(|mark| mark["x_axis"] == "100us"));
    assert_eq!(folder.run_ok("plot out --figure quorums --where x=0s --format csv -o f"), "f/quorums.csv\n");
}

#[test]
fn latency_distribution_matches_exponential_delay() {
    let folder = run_sweep(&json!({ "version": 2, "duration": "10s", "network": { "client": "0s" },
        "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 },
            "storage": { "read": { "exponential": { "mean": "1ms" } }, "workers": 64 } },
        "clients": [{ "name": "app", "arrival": { "open": { "rate": "1000/s" } }, "mix": { "get": 1 } }] }));
    folder.run_ok("run s.json -o one");
    folder.run_ok("plot out one --all --format csv");
    for file in ["latency-get", "run-1-latency"] {
        let points = folder.table(&format!("figures/{file}.csv"));
        let tail = points.iter().filter(|point| number(point, "y") < 0.1);
        assert!(tail.count() > 40, "{file} has more than a few quantiles");
        for point in &points {
            let slower = dynamo_sim_core::kernel::exp(-number(point, "x"));
            // Four standard errors of a count among 10,000 reads.
            assert!((number(point, "y") - slower).abs() < 4.0 * (slower / 1e4).sqrt(), "{point:?}: {slower}");
        }
    }
}
