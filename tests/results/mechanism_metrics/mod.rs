//! Tests of the metrics of the six mechanisms (topics) in terminal output, reports and figures.

mod ablation;
mod consistent_views;
mod edge_cases;
mod names;
mod recount;
mod repair;
mod summary_lines;
mod sweeps;

use serde_json::Value as Json;

use crate::common::{Folder, assert_line, copy_fixtures, has_line, one_line};

pub const TOPICS: [&str; 6] = ["ring", "quorum", "clocks", "hints", "merkle", "gossip"];

fn inputs() -> Folder {
    copy_fixtures(&["topics"])
}

/// Returns the text of a topic in a run's output, unwrapped, or an empty string if the topic is absent.
fn topic_line(screen: &str, topic: &str) -> String {
    let label = format!("  {topic}  ");
    let mut lines = screen.lines().skip_while(|line| !line.starts_with(&label));
    let Some(first) = lines.next() else { return String::new() };
    let rest: String = lines.take_while(|line| line.starts_with("     ")).collect();
    one_line(&format!("{}{rest}", &first[label.len()..]))
}

/// Parses the number that precedes `words` in `text`.
#[track_caller]
fn number_before(text: &str, words: &str) -> f64 {
    let (before, _) = text.split_once(words).unwrap_or_else(|| panic!("no {words:?} in {text:?}"));
    let number = before.trim_end().rsplit([' ', '(']).next().unwrap();
    number.replace(',', "").parse().unwrap_or_else(|_| panic!("no number before {words:?} in {text:?}"))
}

/// Asserts the state of the replicas at the end of a run, both in its summary and in its output.
#[track_caller]
pub fn assert_sync_state(summary: &Json, screen: &str, state: &str) {
    const BEHIND: &str = "not in sync";
    assert_eq!(summary["replicas"]["state"], state, "{screen}");
    match state {
        "caught_up" => {
            assert_eq!(summary["replicas"]["keys_behind"], 0, "{screen}");
            assert!(has_line(screen, &["Acknowledged writes", "in sync"]) && !has_line(screen, &[BEHIND]), "{screen}");
        }
        "catching_up" => assert_line(screen, &[BEHIND, "run ended"]),
        "stalled" => assert_line(screen, &[BEHIND, "background repair"]),
        _ => panic!("unknown state {state}"),
    }
}

/// Runs `report ARGUMENTS` and returns the JSON embedded in the HTML page.
fn page_data(place: &Folder, arguments: &str) -> Json {
    place.run_ok(&format!("report {arguments} -o page.html"));
    let page = place.read("page.html");
    let (_, data) = page.split_once(r#"<script type="application/json" id="data">"#).unwrap();
    serde_json::from_str(data.split_once("</script>").unwrap().0).unwrap()
}

/// Returns the value of a metric in each setting, from the columns that a summary lists under `key`.
#[track_caller]
fn column_values(summary: &Json, key: &str, metric: &str) -> Vec<f64> {
    let column = summary[key].as_array().unwrap().iter().find(|column| column["of"] == metric);
    let cells = column.unwrap_or_else(|| panic!("no column for {metric}"))["cells"].as_array().unwrap();
    cells.iter().map(|cell| cell["value"].as_f64().unwrap_or(f64::INFINITY)).collect()
}
