//! Tests that the first figure of a sweep shows what was asked, and that an option applies to the whole figure.

use crate::common::{Folder, combined_output, folder};
use crate::terminal::sweep_screen::GEO_CUT;

/// A get takes 2 ms with R=1 and 4 ms with R=2, and 10 ms more during the fault, which covers half of the run.
const SLOW_LINK: &str = r#"{ "version": 2, "duration": "4s", "cluster": { "nodes": 3, "replication": { "w": 1 } },
    "network": { "client": "1ms", "within_region": { "by_leg": { "write_request": "30ms", "other": "1ms" } } },
    "clients": [{ "name": "a", "rate": "600/s", "keys": 5, "mix": { "get": 9, "put": 1 } }],
    "script": [{ "at": "1s", "for": "2s", "link": { "from": "client:a", "to": "all", "slower": 11 } }] }"#;

/// One disk access in a hundred takes 50 ms, so a page of 100 keys is slow with a chance of 1 − 0.99¹⁰⁰ = 63 %.
const PAGES: &str = r#"{ "version": 2, "duration": "3s",
    "cluster": { "nodes": 3, "replication": { "r": 1 }, "reads": { "ask": "needed" }, "anti_entropy": "off",
        "storage": { "read": { "mixture": [{ "weight": 99, "of": "1ms" }, { "weight": 1, "of": "50ms" }] },
            "workers": "unlimited" } },
    "network": { "client": "1ms", "within_region": "1ms" },
    "clients": [{ "name": "web", "rate": "50/s", "fan_out": 10, "mix": { "get": 1 } }] }"#;

fn sweep(scenario: &str, options: &str) -> Folder {
    let place = folder(&[("s.json", scenario)]);
    place.run_ok(&format!("sweep s.json {options} -o out"));
    place
}

/// Returns the coordinate `axis` of the points whose labels have `term`.
fn coordinates(place: &Folder, file: &str, term: &str, axis: &str) -> Vec<f64> {
    let points = place.table(file).into_iter();
    let points =
        points.filter(|point| format!("{} {} {}", point["panel"], point["y_label"], point["series"]).contains(term));
    points.map(|point| point[axis].parse().unwrap()).collect()
}

#[test]
fn window_all_applies_to_both_axes() {
    let place = sweep(SLOW_LINK, "--axis r=1,2");
    place.run_ok("plot out --figure trade-off --percentile 99 --window all -o f.csv");
    let latencies = coordinates(&place, "f.csv", "raising R", "x");
    assert_eq!(Vec::from_iter(latencies.iter().map(|ms| ms.round())), [12.0, 14.0]);
    place.assert_refused("plot out --figure overview --window all", 2, "--window");
}

#[test]
fn option_that_a_figure_cannot_apply_is_refused() {
    let place = sweep(SLOW_LINK, "--axis r=1,2 --seeds 2");
    place.assert_refused("plot out --figure overview --medians", 2, "--medians");
    place.assert_refused("plot out --figure stale-reads --percentile 50", 2, "--percentile");
    place.assert_refused("plot out --figure overview --no-intervals", 2, "--no-intervals");
}

/// With N=3, Asia cannot reach two replicas during the cut, so only R=W=1 has no failures.
#[test]
fn setting_whose_operations_fail_is_struck_in_every_panel() {
    let place = sweep(GEO_CUT, "--where n=3");
    for drawing in super::trade_offs::drawings(&place) {
        let dynamo_sim_plot::Drawing::Facets(figure) = drawing else { continue };
        if figure.name.contains("trade-off") {
            assert!(figure.panels().count() > 0);
            for dot in figure.panels().flat_map(|panel| panel.dots()) {
                assert_eq!(dot.is_struck, dot.point.setting != Some(0), "{}: {dot:?}", figure.name);
            }
        }
    }
    place.run_ok("plot out --figure fault-trade-off --text -o f.svg");
    assert!(place.read("f.svg").contains("reads or writes fail"));
}

#[test]
fn first_figure_of_fan_out_has_the_median_of_a_page() {
    let place = sweep(PAGES, "--axis clients.web.fan_out=1,10,100");
    assert!(place.run_ok("plot out --format csv -o .").starts_with("./overview.csv"));
    let medians = coordinates(&place, "overview.csv", "Multi-get latency (ms) P50", "y");
    assert!(medians[0] < 6.0 && medians[2] > 50.0, "{medians:?}");
}

/// Hedging shortens only the slow reads, and most gets take 5 ms: two client hops, two between nodes, and the disk.
#[test]
fn overview_names_what_does_not_change() {
    let place = sweep(PAGES, "--axis reads.hedge=5ms,never");
    place.run_ok("plot out --figure overview --text --width 3000px -o f.svg");
    assert!(place.read("f.svg").contains("Unchanged: get P50 5 ms; multi-get P50 5 ms"));
}

#[test]
fn named_metrics_come_first_on_an_axis_of_percentages() {
    let point =
        |gets: u32| format!(r#"{{"label":"{gets}%","set":{{"clients.a.mix":{{"get":{gets},"put":{}}}}}}}"#, 100 - gets);
    let axis = format!(r#"[{{"name":"share","points":[{}]}}]"#, [5, 80, 99].map(point).join(","));
    let place = sweep(SLOW_LINK, &format!(r#"--set sweep.axes={axis} --set show={{"metrics":["get.count"]}}"#));
    place.run_ok("plot out --figure overview -o f.csv");
    let first = &place.table("f.csv")[0]["y_label"];
    assert!(first.contains("gets") && !first.contains("ms"), "{first}");
    assert_eq!(coordinates(&place, "f.csv", first, "x"), [0.05, 0.8, 0.99]);
    place.run_ok("plot out --figure overview --text -o f.svg");
    assert!(place.read("f.svg").contains(">80%<"));
}

#[test]
#[ignore = "slow"]
fn every_figure_that_plot_offers_can_be_drawn() {
    for (scenario, options) in [(SLOW_LINK, "--axis r=1,2,3 --seeds 2"), (GEO_CUT, "")] {
        let place = sweep(scenario, options);
        let output = combined_output(&place.run("plot out --format svg --text -o main"));
        let offered = output.lines().find_map(|line| line.split_once("draws more: ")).expect(&output).1;
        for name in offered.split(", ") {
            place.run_ok(&format!("plot out --figure {name} --format svg --text -o more"));
        }
        let figures = place.files("main").into_values().chain(place.files("more").into_values());
        assert!(figures.map(|bytes| String::from_utf8(bytes).unwrap()).all(|svg| {
            ["% of runs", "cannot be measured", "Only individual points"].iter().all(|text| !svg.contains(text))
        }));
    }
}

#[test]
fn table_without_intervals_has_the_same_values() {
    let place = sweep(PAGES, "--seeds 5 --axis r=1,2");
    let table = "plot out --kind table --y get.count --y get.latency.mean";
    place.run_ok(&format!("{table} -o full"));
    place.run_ok(&format!("{table} --no-intervals -o bare"));
    let [full, bare] = ["full", "bare"].map(|name| {
        let files = place.files(name);
        ["md", "tex"].map(|end| {
            String::from_utf8(files.iter().find(|(name, _)| name.ends_with(end)).unwrap().1.clone()).unwrap()
        })
    });
    let first_row = |markdown: &str| {
        Vec::from_iter(markdown.lines().nth(2).unwrap().split('|').map(|cell| cell.trim().to_string()))
    };
    let values = Vec::from_iter(first_row(&full[0]).iter().map(|cell| cell.split(" (").next().unwrap().to_string()));
    assert_ne!(first_row(&full[0]), values);
    assert_eq!(first_row(&bare[0]), values);
    assert!(full[1].contains("interval") && !bare[1].contains("interval"), "{}", bare[1]);
}
