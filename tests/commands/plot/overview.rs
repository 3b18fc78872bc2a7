//! Tests the figure `overview`, and which figures `plot` recommends.

use crate::common::{Folder, copy_fixtures, folder, text};

/// A get takes two client hops, and with R=2 also two hops of 1 ms between nodes. A put takes 4 ms.
const CONSTANT: &str = r#"{ "version": 2, "duration": "3s", "cluster": { "nodes": 3 },
    "network": { "client": "1ms", "within_region": "1ms" },
    "clients": [{ "name": "a", "rate": "100/s", "mix": { "get": 1, "put": 1 } }] }"#;

fn sweep(scenario: &str) -> Folder {
    let place = copy_fixtures(&["curves"]);
    place.write("s.json", CONSTANT);
    place.run_ok(&format!("sweep {scenario} -o out"));
    place
}

/// Writes the data of the main figures, and returns their names in order.
fn recommended(place: &Folder) -> Vec<String> {
    let paths = place.run_ok("plot out --format csv -o .");
    paths.lines().map(|path| path.trim_start_matches("./").trim_end_matches(".csv").to_string()).collect()
}

/// Returns the points of the overview's line whose panel, vertical axis and name together have all `terms`.
fn line(place: &Folder, terms: &[&str]) -> Vec<[f64; 2]> {
    let mut points = Vec::new();
    for point in place.table("overview.csv") {
        let label = format!("{} {} {}.", point["panel"], point["y_label"], point["series"]);
        if terms.iter().all(|term| label.contains(term)) {
            // A label on the horizontal axis is no number.
            points.push(["x", "y"].map(|axis| (point[axis].parse().unwrap_or(f64::NAN) * 100.0).round() / 100.0));
        }
    }
    points
}

#[test]
fn first_figure_is_latency_against_r() {
    let place = sweep("s.json --axis r=1,2,3");
    assert_eq!(recommended(&place)[0], "overview");
    assert_eq!(line(&place, &["Get P50"]), [[1.0, 2.0], [2.0, 4.0], [3.0, 4.0]]);
    assert_eq!(line(&place, &["Put"]), [[0.0; 2]; 0]);
}

/// With R=W=1, each further replica is one more that a read may reach before the write.
#[test]
fn first_figure_has_stale_reads_against_n() {
    let place = sweep("by-n.json --seeds 2 --set sweep.axes.n.values=[2,7]");
    assert_eq!(recommended(&place)[0], "overview");
    let stale = line(&place, &["Stale reads"]);
    assert!(stale[0][0] == 2.0 && stale[1][0] == 7.0 && stale[1][1] > 1.5 * stale[0][1], "{stale:?}");
}

#[test]
fn overview_has_a_line_for_each_value_of_a_second_axis_and_a_row_for_each_phase() {
    let fault = r#"--set script=[{"at":"1s","for":"1s","link":{"from":"client:a","to":"all","slower":11}}]"#;
    let place = sweep(&format!("s.json {fault} --axis network.client=1ms,2ms,3ms --axis r=1,2"));
    assert_eq!(recommended(&place)[0], "overview");
    assert_eq!(line(&place, &["Before", "Get P50", "r=1"]), [[1.0, 2.0], [2.0, 4.0], [3.0, 6.0]]);
    assert_eq!(line(&place, &["During", "Get P50", "r=2"]), [[1.0, 14.0], [2.0, 26.0], [3.0, 38.0]]);
}

#[test]
fn overview_is_not_first_for_loads() {
    let disk = "--set storage.read=2ms --set storage.write=2ms";
    let names = recommended(&sweep(&format!("s.json {disk} --axis clients.a.rate=50/s,400/s")));
    assert_eq!(names[..2], ["throughput-latency", "overview"]);
}

#[test]
fn figures_with_equal_values_are_not_recommended() {
    let hedging = recommended(&sweep("hedging.json --seeds 1"));
    assert_eq!(hedging, ["overview", "scorecard"]);
    // The load axis changes neither throughput nor latency, but the number of siblings.
    assert_eq!(recommended(&sweep("siblings.json --set duration=5s"))[0], "overview");
}

/// With two replicas, a quorum write to a key of the crashed node fails, and so leaves nothing to sync.
#[test]
fn time_to_sync_is_not_recommended_where_failed_writes_explain_it() {
    let place = sweep("two-or-three.json --seeds 1");
    let names = recommended(&place);
    assert!(names.iter().all(|name| !name.contains("sync") && name != "convergence"), "{names:?}");
    assert!(line(&place, &["sync"]).is_empty());
    place.run_ok("plot out --figure sync-time-ms --format csv -o .");
    let failed = line(&place, &["n1 down", "Failed", "puts"]);
    assert!(failed[0][1] > 0.3 && failed[1] == [3.0, 0.0], "{failed:?}");
}

#[test]
fn overview_of_equal_settings_is_refused_with_a_reason() {
    let place = folder(&[("s.json", CONSTANT)]);
    place.run_ok("sweep s.json --axis network.client=1ms,1.01ms -o out");
    place.assert_refused("plot out --figure overview", 2, "differ");
}

#[test]
fn overview_that_exceeds_the_height_does_not_prevent_the_other_figures() {
    let fault = r#"--set script=[{"at":"1s","for":"1s","link":{"from":"client:a","to":"all","slower":11}}]"#;
    let place = sweep(&format!("s.json {fault} --axis network.client=1ms,2ms --axis w=1,2 --seeds 11"));
    let layout = "--width 84mm --height 53mm --no-title --format svg -o .";
    place.assert_exit(&format!("plot out {layout}"), 0, &["scorecard.svg", "overview needs a height"]);
    place.assert_refused(&format!("plot out --figure overview {layout}"), 2, "--height");
}

#[test]
fn one_word_among_numbers_keeps_the_overview_first() {
    let disk = "--set storage.read=2ms --set storage.write=2ms --set clients.a.rate=400/s";
    assert_eq!(recommended(&sweep(&format!("s.json {disk} --axis storage.workers=1,2,unlimited")))[0], "overview");
}

/// Returns the horizontal position of the first tick with this label.
fn tick_position(svg: &str, label: &str) -> f64 {
    let element = svg.split("<text ").find(|element| element.contains(&format!(">{label}</text>"))).expect(label);
    crate::common::advice::between(element, r#"x=""#, r#"""#).parse().unwrap()
}

#[test]
fn zero_does_not_prevent_a_logarithmic_axis() {
    let place = sweep("s.json --axis network.loss=0,0.001,0.01,0.1");
    place.run_ok("plot out --figure overview --format svg --text -o .");
    let svg = place.read("overview.svg");
    let [low, middle, high] = ["0.001", "0.01", "0.1"].map(|label| tick_position(&svg, label));
    assert!(((middle - low) / (high - middle) - 1.0).abs() < 0.02, "{low} {middle} {high}");
}

/// Failures are so rare that the interval of their rate is several times as long as the rate.
#[test]
fn interval_beyond_the_axis_is_explained() {
    for (axis, is_clipped) in [("network.loss=0,0.002", true), ("network.client=1ms,2ms", false)] {
        let place = sweep(&format!("s.json --seeds 3 --axis {axis}"));
        place.run_ok("plot out --figure overview --format svg --text -o .");
        assert_eq!(place.read("overview.svg").contains("beyond the axis"), is_clipped, "{axis}");
    }
}

/// Group `b` is cut off for the whole fault, and `a` is not affected.
#[test]
fn coupled_quorums_get_an_overview_that_names_the_worst_group() {
    let scenario = r#"{ "version": 2, "duration": "3s", "cluster": { "nodes": 3 },
        "network": { "client": "1ms", "within_region": "1ms" },
        "clients": [{ "name": "a", "rate": "200/s" }, { "name": "b", "rate": "200/s", "timeout": "10ms" }],
        "script": [{ "at": "1s", "for": "1s", "link": { "from": "client:b", "to": "all", "slower": 50 } }],
        "sweep": { "axes": [{ "name": "level", "points": [
            { "label": "one", "set": { "r": "one", "w": "one" } },
            { "label": "all", "set": { "r": "all", "w": "all" } }] }] } }"#;
    let place = folder(&[("s.json", scenario)]);
    place.run_ok("sweep s.json --seeds 1 -o out");
    let names = recommended(&place);
    assert!(names[0] == "overview" && names.iter().all(|name| !name.contains("quorums")), "{names:?}");
    let failed = line(&place, &["During", "Failed", "gets"]);
    assert!(failed.len() == 2 && failed.iter().all(|[_, rate]| (rate - 0.5).abs() < 0.1), "{failed:?}");
    place.assert_exit("plot out --figure overview --no-title -o .", 0, &["Worst off is b", "100%"]);

    place.run_ok("plot out --figure fault-quorums --format svg --text -o .");
    assert!(!place.read("fault-quorums.svg").contains("this line"));
}

/// With R=3, every get fails while n1 is down.
#[test]
fn latency_that_one_setting_lacks_is_not_called_unchanged() {
    let fault = r#"--set script=[{"at":"0s","crash":"n1"}] --set quorum=strict"#;
    let place = sweep(&format!("s.json {fault} --axis r=2,3"));
    let caption = place.assert_exit("plot out --figure overview --no-title --format svg -o .", 0, &[]);
    assert!(!caption.split("Unchanged:").skip(1).any(|unchanged| unchanged.contains("get P")), "{caption}");
}

#[test]
fn axis_of_one_group_among_several_names_it() {
    let place = sweep(
        r#"s.json --set clients=[{"name":"a","rate":"50/s"},{"name":"b","rate":"50/s"}] --axis clients.b.rate=50/s,400/s"#,
    );
    place.run_ok("plot out --figure throughput-latency --format svg --text -o .");
    assert!(place.read("throughput-latency.svg").contains("load: b.rate"));
    assert!(text(&place.run("report out --text").stdout).contains("  b.rate  "));
}

#[test]
fn setting_without_retries_has_one_try_per_operation() {
    let place = sweep("s.json --set network.loss=0.1 --set clients.a.timeout=50ms --axis clients.a.retries=0,2");
    recommended(&place);
    let tries = line(&place, &["Tries"]);
    assert!(tries[0] == [0.0, 1.0] && tries[1][1] > 1.1, "{tries:?}");
}

/// The wipe changes the maximum latency only by chance.
#[test]
fn maximum_that_no_setting_or_fault_changes_is_not_drawn() {
    let wipe = r#"--set script=[{"at":"1s","wipe":"n2"}] --set network.client={"exponential":{"mean":"1ms"}}"#;
    let place = sweep(&format!("s.json {wipe} --seeds 3 --axis anti_entropy.every=200ms,1s"));
    recommended(&place);
    assert_eq!(line(&place, &["max"]), [[0.0; 2]; 0]);
}
