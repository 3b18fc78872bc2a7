//! Compares the intervals in a figure's exported data with the marks in its image and in its key.

use crate::common::{Folder, Table, copy_fixtures, folder_with_scenario};

type Position = (f64, f64);

/// Distinguishes the band of a curve from the shade of a fault.
const BAND_OPACITY: &str = "0.16";

/// The error bars and texts of an SVG file that was written with `--text`.
struct Image {
    bars: Vec<Bar>,
    band_count: usize,
    texts: Vec<(Position, String)>,
}

struct Bar {
    ends: [Position; 2],
    is_dotted: bool,
    has_arrowhead: bool,
    /// The width of the mark at the lower end of a vertical bar.
    cap_width: f64,
}

fn attribute<'a>(element: &'a str, name: &str) -> &'a str {
    element.split(&format!(" {name}=\"")).nth(1).and_then(|rest| rest.split('"').next()).unwrap_or_default()
}

fn points(element: &str) -> Vec<Position> {
    let pairs = attribute(element, "points").split(' ').filter_map(|pair| pair.split_once(','));
    pairs.map(|(x, y)| (x.parse().unwrap(), y.parse().unwrap())).collect()
}

/// Returns whether a polyline is a small mark across the end of an error bar.
fn is_end_mark(outline: &[Position], end: Position) -> bool {
    let is_near = |point: &Position| (point.0 - end.0).abs() <= 8.0 && (point.1 - end.1).abs() <= 8.0;
    let (first, last) = (outline[0], outline[outline.len() - 1]);
    outline.iter().all(is_near) && (first.0 - last.0).abs().max((first.1 - last.1).abs()) >= 5.5
}

impl Image {
    fn parse(svg: &str) -> Image {
        let size: Vec<f64> = attribute(svg, "viewBox").split(' ').map(|number| number.parse().unwrap()).collect();
        let is_visible = |(x, y): Position| (0.0..=size[2]).contains(&x) && (0.0..=size[3]).contains(&y);
        let lines: Vec<&str> = svg.lines().filter(|line| line.starts_with("<polyline")).collect();
        let mut bars = Vec::new();
        let mut index = 0;
        while index + 2 < lines.len() {
            let [line, low, high] = [0, 1, 2].map(|offset| points(lines[index + offset]));
            if let [from, to] = line[..]
                && is_end_mark(&low, from)
                && is_end_mark(&high, to)
            {
                assert!(is_visible(from) && is_visible(to), "{}", lines[index]);
                let is_dotted = lines[index].contains("dasharray");
                let cap_width = (low[0].0 - low[low.len() - 1].0).abs();
                bars.push(Bar {
                    ends: [from, to],
                    is_dotted,
                    cap_width,
                    has_arrowhead: low.len() == 3 || high.len() == 3,
                });
                index += 2;
            }
            index += 1;
        }

        let mut texts = Vec::new();
        for line in svg.lines().filter(|line| line.starts_with("<text")) {
            let position = (attribute(line, "x").parse().unwrap(), attribute(line, "y").parse().unwrap());
            texts.push((position, line.split(['>', '<']).nth(2).unwrap().to_string()));
        }
        let band_count = svg.lines().filter(|line| attribute(line, "fill-opacity") == BAND_OPACITY).count();
        Image { bars, band_count, texts }
    }

    /// Returns whether a bar is a symbol of the key, which has its text right beside it.
    fn is_in_key(&self, Bar { ends: [from, to], .. }: &Bar) -> bool {
        let is_beside = |((x, y), _): &(Position, String)| (x - to.0 - 6.0).abs() < 0.2 && (y - to.1 - 4.0).abs() < 0.2;
        (to.0 - from.0 - 22.0).abs() < 0.2 && self.texts.iter().any(is_beside)
    }

    fn has_text(&self, part: &str) -> bool {
        self.texts.iter().any(|(_, text)| text.contains(part))
    }
}

/// The numbers of intervals in a figure's data.
#[derive(Default, Debug)]
struct Counts {
    all: usize,
    approximate: usize,
    unbounded: usize,
}

fn count_intervals(data: &Table) -> Counts {
    let mut counts = Counts::default();
    for row in data {
        for (column, low) in row {
            let Some(prefix) = column.strip_suffix("low").filter(|prefix| prefix.ends_with(['.', '_'])) else {
                continue;
            };
            let high = &row[&format!("{prefix}high")];
            if low != high {
                counts.all += 1;
                counts.unbounded += usize::from(high == "inf");
                counts.approximate += usize::from(row.get(&format!("{prefix}approximate")).is_some_and(|is| is == "1"));
            }
        }
    }
    counts
}

/// Draws a figure of the results in `out` without its title and notes.
fn draw(folder: &Folder, options: &str) -> (Image, Counts) {
    folder.run_ok(&format!("plot out {options} --text --no-title -o figure.svg"));
    folder.run_ok(&format!("plot out {options} --force -o figure.csv"));
    let counts = count_intervals(&folder.table("figure.csv"));
    assert!(counts.all > 0, "{options} has no intervals");
    (Image::parse(&folder.read("figure.svg")), counts)
}

#[track_caller]
fn assert_error_bars(folder: &Folder, options: &str) -> Counts {
    let (image, counts) = draw(folder, options);
    let (key, bars): (Vec<&Bar>, Vec<&Bar>) = image.bars.iter().partition(|bar| image.is_in_key(bar));
    let count = |bars: &[&Bar], is_match: fn(&Bar) -> bool| bars.iter().filter(|bar| is_match(bar)).count();
    assert_eq!((bars.len(), count(&bars, |bar| bar.is_dotted)), (counts.all, counts.approximate), "{options}");
    assert!(count(&bars, |bar| bar.has_arrowhead) >= counts.unbounded, "{options}: {counts:?}");

    let forms: [fn(&Bar) -> bool; 2] = [|bar| bar.is_dotted, |bar| bar.has_arrowhead];
    for is_form in forms {
        assert_eq!(count(&key, is_form), count(&bars, is_form).min(1), "{options}");
    }
    let plain_count = count(&key, |bar| !bar.is_dotted && !bar.has_arrowhead);
    assert_eq!(plain_count, usize::from(counts.all > counts.approximate), "{options}");
    counts
}

#[track_caller]
fn assert_written_intervals(folder: &Folder, options: &str) {
    let (image, counts) = draw(folder, options);
    let written = Vec::from_iter(image.texts.iter().map(|(_, text)| text).filter(|text| text.contains('–')));
    let count = |mark: char| written.iter().filter(|text| text.contains(mark)).count();
    assert_eq!((written.len(), count('~'), count('∞')), (counts.all, counts.approximate, counts.unbounded));
    assert_eq!([image.has_text("~:"), image.has_text("∞:")], [counts.approximate > 0, counts.unbounded > 0]);
}

/// Returns a sweep with bounded, approximate and, at 9,000 gets per second on 8.25 disks, unbounded intervals.
fn queue_sweep(options: &str) -> Folder {
    let folder = folder_with_scenario("curves/queue");
    let rates = r#"sweep.axes.rate.values=["3500/s","6500/s","9000/s"]"#;
    folder.run(&format!("sweep s.json --set {rates} {options} -q -o out"));
    folder
}

#[test]
#[ignore = "slow"]
fn figure_from_show_draws_approximate_and_unbounded_intervals() {
    let counts = assert_error_bars(&queue_sweep("--where order=least_outstanding"), "--figure tail");
    assert!(counts.all == 3 && counts.approximate > 0 && counts.unbounded > 0, "{counts:?}");
}

/// The medians differ by milliseconds, and their intervals by microseconds. A small marker is 6.4 pixels wide.
#[test]
#[ignore = "slow"]
fn caps_are_shorter_than_their_marker() {
    let folder = queue_sweep("--where order=least_outstanding");
    let (image, _) = draw(&folder, "--y get.latency.p50 --x rate --y-axis linear");
    let is_covered = |bar: &&Bar| !image.is_in_key(bar) && (bar.ends[0].1 - bar.ends[1].1).abs() < 4.0;
    let widths = Vec::from_iter(image.bars.iter().filter(is_covered).map(|bar| bar.cap_width));
    assert!(!widths.is_empty() && widths.iter().all(|width| *width < 6.4), "{widths:?}");
}

#[test]
#[ignore = "slow"]
fn every_kind_of_figure_shows_its_intervals_with_a_key() {
    let folder = queue_sweep("");
    let p999 = "--y get.latency.p999";
    for options in [
        "--figure tail",
        "--figure tail --y-axis linear",
        "--figure overview",
        "--figure scorecard",
        "--figure scorecard --width 84mm",
        "--figure throughput-latency",
        &format!("{p999} --x rate --by order"),
        &format!("{p999} --x order --by rate"),
        &format!("{p999} --x rate --by order --kind bars"),
        &format!("{p999} --x get.latency.p99"),
        &format!("{p999} --x rate --baseline order=latency"),
        &format!("{p999} --x rate --window during"),
    ] {
        let counts = assert_error_bars(&folder, options);
        assert!(counts.approximate > 0 && counts.unbounded > 0, "{options}: {counts:?}");
    }
    for kind in ["heatmap", "table"] {
        assert_written_intervals(&folder, &format!("{p999} --kind {kind}"));
    }

    let with_bound = queue_sweep("--require get.latency.p999<1s");
    for options in ["--figure throughput-latency", "--figure scorecard"] {
        assert!(assert_error_bars(&with_bound, options).unbounded > 0, "{options}");
    }
}

#[test]
#[ignore = "slow"]
fn figures_of_quorums_and_faults_show_their_intervals_with_a_key() {
    let folder = folder_with_scenario("curves/three-seeds");
    let fault = r#"script=[{"at":"3s","for":"1s","crash":"n1"}]"#;
    let axes = r#"sweep.axes={"r":[1,2,5],"w":[1,3]}"#;
    folder.run_ok(&format!("sweep s.json --set {fault} --set {axes} --set series=[\"ops.rate\"] -q -o out"));
    for name in ["trade-off", "quorums", "fault-trade-off", "fault-quorums", "fault-availability"] {
        assert_error_bars(&folder, &format!("--figure {name} --percentile 99"));
    }
    for options in ["--figure availability", "--figure stale-reads", "--figure failures", "--y quorum"] {
        assert_error_bars(&folder, options);
    }

    // The band of a curve is its interval.
    let (image, _) = draw(&folder, "--y ops.rate --x time --where w=1");
    assert_eq!((image.band_count, image.bars.len(), image.has_text("interval")), (3, 0, true));
}

#[test]
#[ignore = "slow"]
fn heat_map_rounds_upper_end_with_a_dozen_nines() {
    let folder = copy_fixtures(&["curves"]);
    let axes = r#"--set sweep.axes.trigger.values=["200ms","10s"] --set sweep.axes.rate.values=["120/s","170/s"]"#;
    folder.run_ok(&format!("sweep storm-map.json {axes} -q -o out"));
    let (image, _) = draw(&folder, "--figure map");
    let data = folder.table("figure.csv");
    assert!(data.iter().any(|row| row["y_high"].parse().is_ok_and(|high: f64| high > 0.999_999 && high < 1.0)));
    let written = Vec::from_iter(image.texts.iter().filter_map(|(_, text)| text.split_once('–')));
    assert_eq!(Vec::from_iter(written.iter().map(|(_, high)| *high)), ["100%"]);
}

#[test]
fn table_has_one_try_for_clients_that_never_retry() {
    let folder = folder_with_scenario("curves/storm");
    folder.run_ok("sweep s.json --seeds 1 -q -o out");
    folder.run_ok("plot out --figure numbers -o table.csv");
    let table = folder.table("table.csv");
    assert_eq!(table.iter().find(|row| row["remedy"] == "no retries").unwrap()["get.tries"], "1");
}
