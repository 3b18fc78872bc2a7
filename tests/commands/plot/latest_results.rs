//! Tests that, of several results of an edited scenario, the latest has the plain file names.

use crate::common::{Folder, folder, text};

/// With R=1, a get takes two client hops.
fn sweep_with_delay(place: &Folder, client_ms: u32) {
    let scenario = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "network": { "client": "DELAYms" },
        "clients": [{ "rate": "100/s", "mix": { "get": 1 } }], "sweep": { "seeds": 1, "axes": { "r": [1, 2] } } }"#;
    place.write("s.json", scenario.replace("DELAY", &client_ms.to_string()));
    place.run_ok("sweep s.json");
}

fn read_latency(place: &Folder, prefix: &str) -> f64 {
    place.table(&format!("results/s/figures/{prefix}scorecard.csv"))[0]["x"].parse::<f64>().unwrap().round()
}

#[test]
fn latest_sweep_has_the_plain_names() {
    let place = folder(&[]);
    sweep_with_delay(&place, 1);
    sweep_with_delay(&place, 2);
    let notes = text(&place.run("plot results/s --format csv").stderr);
    assert_eq!(["", "sweep-2-", "sweep-"].map(|prefix| read_latency(&place, prefix)), [4.0, 4.0, 2.0]);
    let advice: Vec<_> = notes.lines().filter(|line| line.contains("older than")).collect();
    assert!(advice.len() == 1 && advice[0].starts_with("results/s/sweep: "), "{notes}");

    place.run_ok("report results/s");
    assert_eq!(place.read("results/s/report.html"), place.read("results/s/sweep-2.html"));
    assert_ne!(place.read("results/s/report.html"), place.read("results/s/sweep.html"));
}

#[test]
fn plotting_only_the_latest_sweep_replaces_the_plain_files() {
    let place = folder(&[]);
    sweep_with_delay(&place, 1);
    place.run_ok("plot results/s/sweep --format csv");
    sweep_with_delay(&place, 2);
    place.run_ok("plot results/s/sweep-2 --format csv");
    assert_eq!(read_latency(&place, ""), 4.0);
}

#[test]
fn reverted_edit_makes_the_first_folder_the_latest_again() {
    let place = folder(&[]);
    for client_ms in [1, 2, 1] {
        sweep_with_delay(&place, client_ms);
    }
    place.run_ok("plot results/s --format csv");
    assert_eq!(["", "sweep-2-"].map(|prefix| read_latency(&place, prefix)), [2.0, 4.0]);
    let notes = text(&place.run("report results/s --text").stderr);
    assert!(notes.lines().count() == 1 && notes.contains("sweep-2 is"), "{notes}");
}
