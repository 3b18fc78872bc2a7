//! Tests the points and confidence bands of the timeline and the throughput-latency curve.

use dynamo_sim_plot::figure::Figure;
use dynamo_sim_results::reader::Results;

use crate::common::{Folder, SHOP, folder};

fn figure(dir: &Folder, directory: &str, name: &str) -> Figure {
    let results = Results::read(&dir.join(directory)).expect("they were written");
    super::charts(&results).into_iter().find(|figure| figure.name == name).expect("there is such a figure")
}

#[test]
fn timeline_rate_does_not_drop_at_end_of_load() {
    let dir = folder(&[("shop.json", SHOP)]);
    // In the first case, the last request times out after the load has ended, which adds a nearly empty time bucket. In
    // the second case, the load ends in the middle of a bucket.
    for (set, until) in [
        ("cluster.replication.r=3 --set cluster.coordination.timeout=300ms", 9.0),
        ("duration=2500ms --set settle=2s", 3.0),
    ] {
        dir.run_ok(&format!("run shop.json --force -o out --set {set}"));
        let rates = figure(&dir, "out", "timeline").panels[0].series[0].points.clone();
        assert!(
            rates.iter().filter(|point| point.x < until).all(|point| (point.y / 300.0 - 1.0).abs() < 0.3),
            "{rates:?}"
        );
    }
}

#[test]
fn load_curves_have_intervals_unless_there_is_one_seed() {
    let axis =
        r#"--set sweep.axes=[{"name":"rate","path":"clients.users.arrival.open.rate","values":["200/s","400/s"]}]"#;
    let dir = folder(&[("shop.json", SHOP)]);
    for seeds in [1, 2, 5] {
        dir.run_ok(&format!("sweep shop.json {axis} --require get.latency.p50<20ms --seeds {seeds} -o out{seeds}"));
        let curve = figure(&dir, &format!("out{seeds}"), "throughput-latency");
        let mut points = curve.panels.iter().flat_map(|panel| &panel.series[0].points);
        assert!(points.all(|point| point.y_interval.is_some_and(|(low, high)| low < high) == (seeds > 1)), "{curve:?}");
    }
}
