//! Asking for a number: by window, group and region, over time, and in a scenario's `show`.

mod bounds;
mod cells;
mod censored_times;
mod consistent_views;
mod distributions;
mod edge_cases;
mod recount;
mod show;
mod slices;
mod time_series;

use crate::common::{Folder, folder, one_line, printed, read, root, run, status};

/// Each region sends 50 gets a second. From 2 s to 4 s, `ap` reaches one of three replicas.
const CUT: &str = r#"{ "version": 1, "duration": "6s",
  "cluster": { "nodes": 3, "regions": ["us", "eu", "ap"], "replication": { "quorum": "strict" } },
  "network": { "within_region": "1ms", "between_regions": "2ms" },
  "clients": [
    { "name": "west", "location": "region:us", "mix": { "get": 1 }, "arrival": { "open": { "rate": "50/s", "spacing": "even" } } },
    { "name": "east", "location": "region:ap", "mix": { "get": 1 }, "arrival": { "open": { "rate": "50/s", "spacing": "even" } } } ],
  "script": [ { "name": "cut", "at": "2s", "for": "2s", "cut": { "between": ["region:ap", ["region:us", "region:eu"]] } } ],
  "sweep": { "seeds": 2, "axes": [ { "name": "r", "path": "cluster.replication.r", "values": [1, 2] } ] } }"#;

/// [`CUT`] with further fields, which begin on its second line.
fn cut_with(fields: &str) -> String {
    CUT.replacen('\n', &format!("\n  {fields},\n"), 1)
}

fn with(name: &str) -> Folder {
    folder(&[(name, &read(root().join("tests/data/slices").join(name)))])
}

/// Runs a command whose arguments may be in single quotes, and returns what it says on one line.
#[track_caller]
fn says(folder: &Folder, command: &str, code: i32, parts: &[&str]) -> String {
    let pieces = command.split('\'').enumerate();
    let words =
        pieces.flat_map(|(at, piece)| if at % 2 == 1 { vec![piece] } else { piece.split_whitespace().collect() });
    let output = run(&Vec::from_iter(words), folder.path());
    let said = one_line(&printed(&output));
    assert!(status(&output) == code && parts.iter().all(|part| said.contains(part)), "{command}: {}", printed(&output));
    said
}

/// Runs the command with which a refusal ends.
#[track_caller]
fn follow_advice(folder: &Folder, refused: &str) {
    let said = says(folder, refused, 2, &["lack", "to store it: dynamo-sim "]);
    says(folder, said.rsplit("dynamo-sim ").next().expect("there is a command"), 0, &[]);
}

/// A column of the rows that have these cells.
fn numbers(folder: &Folder, file: &str, cells: &[(&str, &str)], column: &str) -> Vec<f64> {
    let rows = folder.table(file).into_iter().filter(|row| cells.iter().all(|(name, cell)| row[*name] == *cell));
    rows.filter_map(|row| row[column].parse().ok()).collect()
}

/// The heights of the marks that `plot` draws of the results in `out`, in the rows that have these cells.
#[track_caller]
fn drawn(folder: &Folder, options: &str, cells: &[(&str, &str)]) -> Vec<f64> {
    says(folder, &format!("plot out {options} -o drawn.csv"), 0, &[]);
    numbers(folder, "drawn.csv", cells, "y")
}

#[track_caller]
fn assert_near(found: &[f64], expected: &[f64], tolerance: f64) {
    let is_near = |(one, other): (&f64, &f64)| (one - other).abs() <= tolerance * other;
    assert!(found.len() == expected.len() && found.iter().zip(expected).all(is_near), "{found:?}, not {expected:?}");
}

/// The data that the report of the results in `out` embeds.
fn report_data(folder: &Folder) -> serde_json::Value {
    folder.ok("report out -o report.html");
    let page = folder.read("report.html");
    let data = page.split("application/json").nth(1).and_then(|rest| rest.split_once('>')?.1.split("</script>").next());
    serde_json::from_str(data.expect("the page has data")).expect("they are JSON")
}
