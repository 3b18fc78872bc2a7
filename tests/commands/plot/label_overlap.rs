//! Tests that no label in a figure overlaps another, leaves the sheet or is truncated.

use dynamo_sim_plot::{Align, Canvas, CanvasPoint, Color, Dashes, Drawing, Sheet, width};
use serde_json::json;

use super::trade_offs::{drawings, fixture, run_sweep};

/// A canvas that records each text with its bounding box: left, top, right, bottom.
#[derive(Default)]
struct TextBoxes(Vec<(String, [f64; 4])>);

/// Extent of DejaVu Sans above and below the baseline, in ems.
const ASCENT: f64 = 0.76;
const DESCENT: f64 = 0.21;

impl Canvas for TextBoxes {
    fn area(&mut self, _: &[CanvasPoint], _: Color) {}
    fn line(&mut self, _: &[CanvasPoint], _: Color, _: f64, _: Dashes) {}
    fn mark(&mut self, _: CanvasPoint, _: usize, _: bool, _: Color, _: Color) {}

    fn text(&mut self, text: &str, (x, y): CanvasPoint, align: Align, size: f64, _: Color) {
        let left = align.left(x, width(text, size));
        self.0.push((text.into(), [left, y - ASCENT * size, left + width(text, size), y + DESCENT * size]));
    }

    fn vertical_text(&mut self, text: &str, (x, y): CanvasPoint, size: f64, _: Color) {
        let half = width(text, size) / 2.0;
        self.0.push((text.into(), [x - ASCENT * size, y - half, x + DESCENT * size, y + half]));
    }
}

pub fn label_defects(drawing: &Drawing, sheet: &Sheet) -> Vec<String> {
    let (mut texts, mut flaws) = (TextBoxes::default(), Vec::new());
    let (total_width, total_height) = drawing.paint(sheet, &mut texts);
    for (number, (text, [left, top, right, bottom])) in texts.0.iter().enumerate() {
        if text.contains('…') || !(*left >= 0.0 && *top >= 0.0 && *right <= total_width && *bottom <= total_height) {
            flaws.push(format!("{text:?} is cut"));
        }
        let overlapped = texts.0[..number]
            .iter()
            .filter(|(_, bounds)| bounds[0] < *right && *left < bounds[2] && bounds[1] < *bottom && *top < bounds[3]);
        flaws.extend(overlapped.map(|(other, _)| format!("{text:?} lies on {other:?}")));
    }
    flaws.iter().map(|flaw| format!("{} at {:.0} px: {flaw}", drawing.caption().name, sheet.width)).collect()
}

/// Asserts that the labels have no defects at the sizes of a paper column, a slide and a screen.
#[track_caller]
pub fn assert_legible(drawings: &[Drawing]) {
    let sheet = |(mm, pt, has_title): (f64, f64, bool)| Sheet {
        width: mm * 96.0 / 25.4,
        text: pt / 0.75,
        has_title,
        ..Sheet::default()
    };
    let sheets = [(84.0, 7.0, false), (84.0, 7.0, true), (254.0, 14.0, false), (254.0, 9.0, true)].map(sheet);
    let defects: Vec<String> =
        drawings.iter().flat_map(|drawing| sheets.iter().flat_map(|sheet| label_defects(drawing, sheet))).collect();
    assert!(defects.is_empty(), "{}", defects.join("\n"));
}

#[test]
#[ignore = "slow"]
fn labels_are_legible_with_one_two_and_a_hundred_settings() {
    for (reads, writes, duration) in [(1, 1, "200ms"), (2, 1, "200ms"), (10, 10, "30ms")] {
        let mut scenario = fixture("curves", 1);
        (scenario["cluster"]["nodes"][0]["count"], scenario["duration"]) = (json!(10), json!(duration));
        for (axis, values) in [10..=10, 1..=reads, 1..=writes].into_iter().enumerate() {
            scenario["sweep"]["axes"][axis]["values"] = values.collect();
        }
        let all = drawings(&run_sweep(&scenario));
        let has = |name| all.iter().any(|drawing| drawing.caption().name == name);
        assert_eq!(["trade-off", "quorums", "visibility"].map(has), [reads > 1, reads > 1, true]);
        assert_legible(&all);
    }
}
