//! What screens and figures say, and how long they are.

use dynamo_sim::plot::figure::Figure;
use dynamo_sim::results::reader::Results;
use dynamo_sim::view::figures;

use super::SHOP;
use crate::common::{Folder, folder, one_line};

fn figure(place: &Folder, directory: &str, name: &str) -> Figure {
    let results = Results::read(&place.join(directory)).expect("they were written");
    figures::all(&results).into_iter().find(|figure| figure.name == name).expect("there is such a figure")
}

#[test]
#[ignore = "slow"]
fn the_answer_to_a_choice_among_many_fits_a_screen_and_the_rest_is_behind_a_flag() {
    let place = folder(&[("shop.json", SHOP)]);
    let choose = "choose shop.json --set cluster.nodes=5 --budget 10 --require get.latency.p50<20ms \
                  --require put.latency.p50<20ms --require stale.fraction<2% --require ops.success>=97%";
    let (screen, details) = (place.ok(choose), place.ok(&format!("{choose} --details")));
    assert!(screen.contains("21 settings") && screen.lines().count() <= 40, "{screen}");
    assert!((0..21).all(|setting| details.contains(&format!("#{setting} "))), "{details}");
    assert!(details.contains("95 % interval") && !details.contains("0.000000"), "{details}");
}

#[test]
fn a_sweep_tells_its_answer_from_the_verdicts_on_single_runs_and_calls_axes_as_its_scenario_does() {
    let axis = r#"--set sweep.axes=[{"name":"level","path":"cluster.replication.r","values":["one","quorum"]}]"#;
    let place = folder(&[("shop.json", SHOP)]);
    // No run has the 1,000 gets of a P99.
    let said =
        place.exits(&format!("sweep shop.json {axis} --seeds 8 --require get.latency.p99<1s"), 3, &["meets the bound"]);
    assert!(said.contains("The exit status goes by the values of single runs: ? get.latency.p99"), "{said}");
    let by_name = format!(
        "{axis} --set sweep.axes.level.path=cluster.reads.ask --set sweep.axes.level.values=[\"all\",\"needed\"]"
    );
    let said =
        place.exits(&format!("choose shop.json {by_name} --budget 5 --require ops.success>0.5"), 0, &["level=all"]);
    assert!(!said.contains("level_axis="), "{said}");
}

#[test]
fn a_run_counts_its_hedges_retries_and_shed_requests() {
    let place = folder(&[("shop.json", SHOP)]);
    let set = r#"--set clients.users.retries=2 --set clients.users.timeout=30ms --set clients.users.hedge=5ms
        --set cluster.storage={"read":"4ms","queue":{"limit":1}}"#;
    let screen = one_line(&place.ok(&format!("run shop.json -o out {}", one_line(set)))).replace(',', "");
    let metrics = &place.json("out/summary.json")["metrics"];
    let [hedges, refused] = ["hedges.sent", "queue.refused"].map(|name| metrics[name].as_u64().expect("it is counted"));
    assert!(hedges > 0 && refused > 0 && screen.contains(" retries "), "{screen}");
    assert!(
        screen.contains(&format!("hedges {hedges} sent")) && screen.contains(&format!("shed {refused} refused")),
        "{screen}"
    );
}

#[test]
fn the_rate_of_a_timeline_does_not_plunge_where_the_load_ends() {
    let place = folder(&[("shop.json", SHOP)]);
    // The run ends with the last timeout, in a bucket of its own; or the load ends in the middle of one.
    for (set, until) in [
        ("cluster.replication.r=3 --set cluster.coordination.timeout=300ms", 9.0),
        ("duration=2500ms --set settle=2s", 3.0),
    ] {
        place.ok(&format!("run shop.json --force -o out --set {set}"));
        let rates = figure(&place, "out", "timeline").panels[0].series[0].points.clone();
        assert!(
            rates.iter().filter(|point| point.x < until).all(|point| (point.y / 300.0 - 1.0).abs() < 0.3),
            "{rates:?}"
        );
    }
}

#[test]
fn a_curve_of_two_seeds_has_no_bands_and_one_of_five_has_them_everywhere() {
    let axis =
        r#"--set sweep.axes=[{"name":"rate","path":"clients.users.arrival.open.rate","values":["200/s","400/s"]}]"#;
    let place = folder(&[("shop.json", SHOP)]);
    for seeds in [2, 5] {
        place.ok(&format!("sweep shop.json {axis} --require get.latency.p50<20ms --seeds {seeds} -o out{seeds}"));
        let curve = figure(&place, &format!("out{seeds}"), "throughput-latency");
        let mut points = curve.panels.iter().flat_map(|panel| &panel.series[0].points);
        assert!(
            points.all(|point| point.y_interval.is_some_and(|(low, high)| low < high) == (seeds == 5)),
            "{curve:?}"
        );
    }
}

#[test]
fn failures_before_a_fault_and_a_recovery_that_waits_for_a_flush_are_explained() {
    let place = folder(&[("shop.json", SHOP)]);
    // A put takes 200 ms and needs every replica, so the crash fails most of those that began in the 100 ms before it.
    let slow = r#"--set network.within_region=100ms --set script.down.at=300ms --set cluster.replication.w=3
        --set clients.users.arrival.open.rate=8000/s --set duration=400ms --set clients.users.mix={"put":1}
        --set sweep.axes=[{"name":"r","path":"cluster.replication.r","values":[1,2]}]"#;
    let explained = "a fault fails some of those just before it";
    let bound = r#"--set expect=[{"metric":"put.latency.p99","window":"before","below":"1s"}]"#;
    place.exits(&format!("sweep shop.json --seeds 2 -o out {bound} {}", one_line(slow)), 1, &["% fail", explained]);
    place.ok("plot out --figure scorecard --format svg --text -o .");
    assert!(place.read("scorecard.svg").contains("Failures before any fault"));
    let flushed = r#"run shop.json --set cluster.storage.flush=10s --set settle=1min"#;
    place.exits(flushed, 0, &["all copies on disk after"]);
}
