//! Tests that `plot` draws every setting, regardless of the names of the axes.

use serde_json::json;

use super::trade_offs::{fixture, number, run_sweep};

#[test]
fn balance_figure_finds_token_axis_by_path() {
    let folder = run_sweep(&fixture("vn", 1));
    folder.run_ok("plot out --all --format csv");
    let tokens: Vec<_> = folder.table("figures/balance.csv").iter().map(|mark| number(mark, "x")).collect();
    assert_eq!(tokens, [1.0, 4.0, 16.0, 64.0, 256.0].map(|per_node| 20.0 * per_node));
}

#[test]
fn plot_suggests_options_if_no_default_figure_applies() {
    let mut scenario = fixture("vn", 1);
    scenario["sweep"]["axes"] = json!([{ "name": "size", "path": "cluster.nodes", "values": [5, 20] }]);
    let folder = run_sweep(&scenario);
    folder.assert_exit("plot out --all", 0, &["ring-max-over-mean.svg"]);
    // Imitate results in an earlier format, which do not mark the columns that get a default figure (`leads`).
    let summary = folder.read("out/summary.json").replace(r#""leads": true"#, r#""leads": false"#);
    let summary = summary.replace(r#""varying":"#, r#""unknown":"#);
    crate::common::replace_result_file(&folder.join("out"), "summary.json", &summary);
    let output = folder.assert_exit("plot out", 0, &["--y ring.efficiency"]);
    let options = &output[output.find("--y").expect("it is said")..];
    folder.assert_refused("plot out --figure balance", 2, options);
    let files = folder.run_ok(&format!("plot out --format csv {options}")).lines().count();
    assert!(files > 1 && files == options.matches("--y").count(), "{output}");
}

#[test]
#[ignore = "slow"]
fn zero_staleness_settings_are_plotted_and_visibility_reaches_zero() {
    let folder = run_sweep(&fixture("two-centres", 1));
    folder.run_ok("plot out --all --format csv");
    assert_eq!(folder.table("figures/trade-off.csv").len(), 2 * 4, "two panels of four settings");
    // A write reaches the other region after 40 ms, and the next bin with ten reads follows soon.
    let last = folder.table("figures/visibility.csv").pop().expect("a point");
    assert!((40.0..60.0).contains(&number(&last, "x")) && number(&last, "y") == 0.0, "{last:?}");
    folder.assert_refused("plot out --figure balance", 2, "visibility");
}

#[test]
fn harm_is_drawn_against_an_axis_that_is_named_like_a_distribution() {
    let folder = run_sweep(&json!({
        "version": 2, "duration": "1s", "cluster": { "nodes": 3 },
        "clients": [{ "count": 4, "rate": "400/s", "keys": 2, "mix": { "update": 1 } }],
        "network": { "within_region": "5ms" },
        "sweep": { "axes": [{ "name": "siblings", "path": "cluster.versioning", "values": ["last_write_wins", "dotted"] }] }
    }));
    folder.run_ok("plot out --figure lost-writes -o f.csv");
    let drawn = Vec::from_iter(folder.table("f.csv").iter().map(|bar| number(bar, "y")));
    let stored = folder.table("out/summary.csv");
    assert_eq!(drawn, Vec::from_iter(stored.iter().map(|row| number(row, "harms.lost_writes.fraction"))));
    assert!(drawn[0] > 0.0);
}
