//! Tests of metric queries: by window, client group and region, over time, and in a scenario's `show` section.

mod approximate_ends;
mod bounds;
mod cells;
mod censored_times;
mod consistent_views;
mod deadlines;
mod distant_replicas;
mod distributions;
mod edge_cases;
mod recount;
mod show;
mod slices;
mod time_series;
mod user_metrics;

use crate::common::{Folder, combined_output, folder, one_line, read, root, run, status};

/// Two regions each send 50 gets per second. From 2 s to 4 s, `ap` can reach only one of the three replicas.
const CUT: &str = r#"{ "version": 1, "duration": "6s",
  "cluster": { "nodes": 3, "regions": ["us", "eu", "ap"], "replication": { "quorum": "strict" } },
  "network": { "within_region": "1ms", "between_regions": "2ms" },
  "clients": [
    { "name": "west", "location": "region:us", "mix": { "get": 1 }, "arrival": { "open": { "rate": "50/s", "spacing": "even" } } },
    { "name": "east", "location": "region:ap", "mix": { "get": 1 }, "arrival": { "open": { "rate": "50/s", "spacing": "even" } } } ],
  "script": [ { "name": "cut", "at": "2s", "for": "2s", "cut": { "between": ["region:ap", ["region:us", "region:eu"]] } } ],
  "sweep": { "seeds": 2, "axes": [ { "name": "r", "path": "cluster.replication.r", "values": [1, 2] } ] } }"#;

/// Returns `CUT` with extra fields inserted at its second line.
pub fn cut_with(fields: &str) -> String {
    CUT.replacen('\n', &format!("\n  {fields},\n"), 1)
}

fn slices_fixture(name: &str) -> Folder {
    folder(&[(name, &read(root().join("tests/data/slices").join(name)))])
}

/// Runs a command and asserts its exit code and that its output contains all `parts`. Arguments may be
/// single-quoted. Returns the output joined into one line.
#[track_caller]
pub fn assert_output(folder: &Folder, command: &str, code: i32, parts: &[&str]) -> String {
    let pieces = command.split('\'').enumerate();
    let words =
        pieces.flat_map(|(index, piece)| if index % 2 == 1 { vec![piece] } else { piece.split_whitespace().collect() });
    let output = run(&Vec::from_iter(words), folder.path());
    let text = one_line(&combined_output(&output));
    assert!(
        status(&output) == code && parts.iter().all(|part| text.contains(part)),
        "{command}: {}",
        combined_output(&output)
    );
    text
}

/// Asserts that a command is refused for lack of data, then runs the command that the error suggests.
#[track_caller]
fn follow_advice(folder: &Folder, refused: &str) {
    let output = assert_output(folder, refused, 2, &["do not include", "to store it, run: dynamo-sim "]);
    assert_output(folder, output.rsplit("dynamo-sim ").next().expect("there is a command"), 0, &[]);
}

/// Returns the numbers in `column` of a CSV file, from the rows that match all `cells`.
fn csv_column(folder: &Folder, file: &str, cells: &[(&str, &str)], column: &str) -> Vec<f64> {
    let rows = folder.table(file).into_iter().filter(|row| cells.iter().all(|(name, cell)| row[*name] == *cell));
    rows.filter_map(|row| row[column].parse().ok()).collect()
}

/// Plots the results in `out` as CSV, and returns the y values of the rows that match all `cells`.
#[track_caller]
pub fn plotted_values(folder: &Folder, options: &str, cells: &[(&str, &str)]) -> Vec<f64> {
    assert_output(folder, &format!("plot out {options} -o drawn.csv"), 0, &[]);
    csv_column(folder, "drawn.csv", cells, "y")
}

#[track_caller]
fn assert_near(found: &[f64], expected: &[f64], tolerance: f64) {
    let is_near = |(actual, target): (&f64, &f64)| (actual - target).abs() <= tolerance * target;
    assert!(found.len() == expected.len() && found.iter().zip(expected).all(is_near), "{found:?}, not {expected:?}");
}

/// Returns the JSON embedded in the HTML report of the results in `out`.
fn report_data(folder: &Folder) -> serde_json::Value {
    folder.run_ok("report out -o report.html");
    let page = folder.read("report.html");
    let data = page.split("application/json").nth(1).and_then(|rest| rest.split_once('>')?.1.split("</script>").next());
    serde_json::from_str(data.expect("the page has data")).expect("they are JSON")
}
