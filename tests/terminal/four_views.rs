//! Tests on random sweeps that the terminal, the report, the overview and the tidy table have the same measures and
//! values, and that a harm in one group of one setting is on the default screen.

use std::collections::BTreeMap;

use dynamo_sim::Results;
use rayon::prelude::*;
use serde_json::{Value as Json, json};

use super::hidden_values::random_sweep;
use super::table_parser::{parse_entries, window};
use crate::common::{Folder, TestRng, combined_output, folder, one_line, search_size};
use crate::html::browser::embedded_data;

/// The values of the tidy table for all clients, by phase and measure, and then by setting.
type Tidy = BTreeMap<(String, String), BTreeMap<usize, f64>>;

/// A number or a range that the terminal prints.
struct Shown {
    heading: String,
    phase: String,
    settings: Vec<usize>,
    range: [f64; 2],
}

/// Sweeps `s.json`, and returns its screen at a width that wraps no table.
fn wide_screen(place: &Folder) -> String {
    place.run_ok("sweep s.json -o out -q");
    let styled = Results::open(place.join("out")).unwrap().text(400);
    let mut pieces = styled.split('\u{1b}');
    let first = pieces.next().unwrap();
    first.to_string() + &String::from_iter(pieces.map(|piece| piece.split_once('m').unwrap().1))
}

fn tidy_values(place: &Folder) -> Tidy {
    place.write("tidy.csv", Results::open(place.join("out")).unwrap().table_csv().unwrap());
    let mut tidy = Tidy::new();
    for row in place.table("tidy.csv").iter().filter(|row| row["client"].is_empty()) {
        let values = tidy.entry((row["phase"].clone(), row["measure"].clone())).or_default();
        values.extend(row["value"].parse().map(|value| (row["setting"].parse::<usize>().unwrap(), value)));
    }
    tidy
}

/// Returns the tidy table's name for a heading such as `get P99`. Grids rank failures as the slowest.
fn measure_name(heading: &str, has_grids: bool) -> Option<String> {
    Some(match heading.to_lowercase().split(' ').collect::<Vec<_>>()[..] {
        ["stale", "reads"] => "stale.fraction".into(),
        ["ops/s" | "throughput"] => "ops.throughput_per_s".into(),
        ["failed", "operations"] => "ops.failed.fraction".into(),
        ["failed", operations] => format!("{}.failed.fraction", operations.trim_end_matches('s')),
        [op @ ("get" | "put"), stat] => {
            let kind = if has_grids && stat != "max" { "latency" } else { "latency_ok" };
            format!("{op}.{kind}.{}_ms", stat.replace('.', ""))
        }
        _ => return None,
    })
}

fn strings(list: &Json) -> Vec<String> {
    serde_json::from_value(list.clone()).unwrap()
}

/// Returns the rows of the page's tables and grids, as lines of text.
fn page_lines(page: &Json) -> Vec<String> {
    let mut lines = Vec::new();
    for sheet in ["named", "seen", "others"].map(|key| &page[key]) {
        for (index, labels) in sheet["rows"].as_array().unwrap().iter().enumerate() {
            let columns = sheet["columns"].as_array().unwrap().iter();
            let cells = Vec::from_iter(columns.map(|column| column["cells"][index].as_str().unwrap())).join(" ");
            lines.extend((!cells.trim().is_empty()).then(|| format!("{} {cells}", strings(labels).join(" "))));
        }
        lines.extend(sheet["common"].as_str().map(String::from));
    }
    lines.extend(grids(page).concat().iter().map(|row| row.join(" ")));
    lines.iter().map(|line| one_line(line)).collect()
}

fn grids(page: &Json) -> Vec<Vec<Vec<String>>> {
    serde_json::from_value(page["seen"]["grids"][0].clone()).unwrap_or_default()
}

fn parse_range(text: &str) -> Option<[f64; 2]> {
    let number = text.split([' ', '*']).next()?.replace(',', "");
    let scale = if number.ends_with('%') { 0.01 } else { 1.0 };
    let ends: Vec<f64> = number.trim_end_matches('%').split('–').map(str::parse).collect::<Result<_, _>>().ok()?;
    (!text.contains("fail")).then(|| [scale * ends[0], scale * ends[ends.len() - 1]])
}

/// Reads the cells and margins of the grids, which the page and the terminal share.
fn grid_numbers(page: &Json, settings: &[Json]) -> Vec<Shown> {
    let mut shown = Vec::new();
    for grid in grids(page).iter().filter(|grid| !grid[0][0].contains("lost")) {
        let phase = window(grid[0][0].split_once(", ").map_or("", |(_, phase)| phase));
        let mut harm = if grid[0][0].contains("failed") { "failed operations" } else { "stale reads" };
        for (column, heading) in grid[0].iter().enumerate().skip(1) {
            if heading.starts_with("failed: ") {
                harm = "failed operations";
            }
            let w = heading.split_once("W=").map(|(_, w)| w);
            for row in &grid[1..] {
                let r = row[0].trim().strip_prefix("R=");
                let is_match = |setting: &usize| {
                    [("r", r), ("w", w)]
                        .iter()
                        .all(|(axis, value)| value.is_none_or(|value| settings[*setting]["values"][axis] == value))
                };
                let heading = match (r, w) {
                    (Some(_), Some(_)) => harm,
                    (Some(_), None) => heading,
                    (None, _) => row[0].trim(),
                };
                let Some(range) = row.get(column).and_then(|text| parse_range(text)) else { continue };
                let settings = (0..settings.len()).filter(is_match).collect();
                shown.push(Shown { heading: heading.into(), phase: phase.into(), settings, range });
            }
        }
    }
    shown
}

fn table_numbers(screen: &str, settings: &[Json], first_phase: &str) -> Vec<Shown> {
    let label = |setting: &Json| {
        let values = setting["values"].as_object().unwrap().values();
        Vec::from_iter(values.map(|value| value.as_str().unwrap())).join(" ")
    };
    let mut shown = Vec::new();
    for entry in parse_entries(screen) {
        let is_match = |setting: &usize| entry.is_collapsed() || entry.row[1] == label(&settings[*setting]);
        let settings = (0..settings.len()).filter(is_match).collect();
        let phase = if entry.phase.is_empty() { first_phase } else { window(&entry.phase) }.into();
        shown.extend(entry.range().map(|range| Shown { heading: entry.heading.clone(), phase, settings, range }));
    }
    shown
}

/// Asserts that the overview's points are those of the tidy table, and that it draws or names every heading.
fn check_overview(place: &Folder, tidy: &Tidy, shown: &[Shown], has_grids: bool, context: &str) {
    let drawn = place.run("plot out --figure overview -o f.csv");
    if !drawn.status.success() {
        return assert!(combined_output(&drawn).contains("differ"), "{context}");
    }
    let mut names = Vec::new();
    let mut panels = Vec::new();
    for point in place.table("f.csv") {
        let label = point["y_label"].split(" (").next().unwrap();
        let heading = match label.strip_suffix(" latency") {
            Some(op) => format!("{op} {}", point["series"]),
            None if label == "Failed operations" && point["series"].ends_with("ts") => {
                format!("failed {}", point["series"])
            }
            None => label.into(),
        };
        let Some(name) = measure_name(&heading, has_grids) else { continue };
        let phase = window(&point["panel"].to_lowercase());
        let Some(values) = tidy.get(&(phase.into(), name.clone())) else { panic!("{name} in {phase}\n{context}") };
        let (value, y) = (values[&point["setting"].parse().unwrap()], point["y"].parse::<f64>().unwrap());
        assert!((value - y).abs() <= 1e-4 * value, "{point:?}: {value}\n{context}");
        names.push(name);
        panels.push((label.to_lowercase(), phase));
    }

    let caption = place.assert_exit("plot out --figure overview --no-title --format svg -o .", 0, &[]).to_lowercase();
    for number in shown {
        let heading = number.heading.to_lowercase();
        let panel = if heading.starts_with("failed") { "failed" } else { heading.split(' ').next().unwrap() };
        let is_omitted = caption
            .split("not drawn, but")
            .nth(1)
            .is_some_and(|rest| rest.contains(panel) || rest.contains("throughput"));
        let is_drawn = measure_name(&heading, has_grids).is_none_or(|name| names.contains(&name));
        // A statistic may exist only in phases that have no panel. That of the whole run has only what the phases lack.
        let phases =
            Vec::from_iter(panels.iter().filter(|(label, _)| label.starts_with(panel)).map(|(_, phase)| *phase));
        let has_panel = number.phase != "all" && phases.contains(&&*number.phase);
        let is_in_other_phase = !phases.is_empty() && !has_panel && caption.contains("other phases");
        let is_named = caption.contains(&heading) || is_omitted || is_in_other_phase;
        assert!(is_drawn || is_named, "{heading} in {}: {caption}\n{context}", number.phase);
    }
}

/// Compares the views of the sweep for `seed`, and returns how many numbers were checked.
fn compare_views(seed: u64) -> usize {
    let mut rng = TestRng::new(seed);
    let mut file = random_sweep(&mut rng);
    file["duration"] = "4500ms".into();
    file["sweep"]["seeds"] = rng.pick(&[1, 2]).into();
    if seed.is_multiple_of(4) {
        file["sweep"]["axes"] = json!({ "r": [1, 3], "w": [1, 2] });
    }
    let place = folder(&[("s.json", &file.to_string())]);
    let screen = wide_screen(&place);
    let context = format!("seed {seed}: {file}\n{screen}");
    place.run_ok("report out -o page.html");
    let page = embedded_data(&place.read("page.html"));

    let lines: Vec<_> = screen.lines().map(one_line).collect();
    for line in page_lines(&page) {
        assert!(lines.contains(&line), "the page has {line}\n{context}");
    }
    let summary = place.json("out/summary.json");
    let settings = summary["settings"].as_array().unwrap();
    let has_grids = !grids(&page).is_empty();
    assert_eq!(has_grids, ["r", "w"].iter().all(|axis| !file["sweep"]["axes"][axis].is_null()), "{context}");
    let first_phase = if file["script"].is_null() { "all" } else { "before" };
    let shown = if has_grids { grid_numbers(&page, settings) } else { table_numbers(&screen, settings, first_phase) };

    let tidy = tidy_values(&place);
    // The margins of grids have two significant digits, and tables three.
    let tolerance = if has_grids { 1.051 } else { 1.006 };
    for Shown { heading, phase, settings, range: [low, high] } in &shown {
        let Some(name) = measure_name(heading, has_grids) else { continue };
        let values = tidy.get(&(phase.clone(), name));
        let values = Vec::from_iter(settings.iter().filter_map(|setting| values?.get(setting)));
        let agrees = values.iter().all(|value| (low / tolerance..=high * tolerance).contains(*value));
        assert!(!values.is_empty() && agrees, "{heading} in {phase}: {values:?}\n{context}");
    }
    check_overview(&place, &tidy, &shown, has_grids, &context);
    shown.len()
}

#[test]
#[ignore = "slow: a search"]
fn views_of_random_sweeps_agree() {
    let sweeps = search_size(10, 100);
    let numbers: usize = (0..sweeps).into_par_iter().map(compare_views).sum();
    assert!(numbers > 10 * sweeps as usize, "{numbers}");
}

/// No operation can finish within a microsecond.
#[test]
#[ignore = "slow: a search"]
fn harm_in_one_group_of_one_setting_is_on_the_screen() {
    (0..search_size(10, 100)).into_par_iter().for_each(|seed| {
        let mut file = random_sweep(&mut TestRng::new(seed));
        file["duration"] = "4500ms".into();
        file["clients"].as_array_mut().unwrap().push(json!({ "name": "z", "rate": "15/s" }));
        file["sweep"] = json!({ "axes": { "clients.z.timeout": ["1s", "1us", "2s"] } });
        let screen = wide_screen(&folder(&[("s.json", &file.to_string())]));
        assert!(
            screen.contains("`z`, with") && screen.contains("timeout=1us: 100% of"),
            "seed {seed}: {file}\n{screen}"
        );
    });
}
