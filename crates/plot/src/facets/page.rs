//! The SVG groups from which the page's script reads a stack of panels, to zoom into it and to show its values.

use serde_json::{Value as Json, json};

use super::placed::{PlacedAxis, PlacedPanel};
use super::{Facets, Line, LineKind};
use crate::canvas::{Canvas, CanvasPoint};
use crate::escaped;
use crate::figure::{NumberFormat, Point, Scale};
use crate::svg::round_to_tenth;

impl Facets {
    /// Opens a group for the script. A grid has no such groups, since it cannot be zoomed.
    pub(super) fn open_group(&self, attributes: &dyn Fn() -> String, canvas: &mut dyn Canvas) {
        if self.is_stacked {
            canvas.open(attributes);
        }
    }

    pub(super) fn close_group(&self, canvas: &mut dyn Canvas) {
        if self.is_stacked {
            canvas.close();
        }
    }
}

/// Formats a `data-*` attribute that holds JSON.
fn json_attribute(name: &str, json: &Json) -> String {
    let json = json.to_string().replace('&', "&amp;").replace('<', "&lt;").replace('\'', "&#39;");
    format!("data-{name}='{json}'")
}

/// Returns the SVG attributes of an axis for the page's script: the format of its values, and lists of ticks for other
/// widths and zoom levels. Each list has about twice as many ticks as the one before, and the third is the one drawn.
pub(super) fn axis_attributes(placed: &PlacedAxis, label: &str) -> String {
    let ticks = [0.25, 0.5, 1.0, 2.0, 4.0].map(|zoom| {
        let ticks = placed.grid_ticks(zoom).into_iter();
        ticks.map(|tick| json!([round_to_tenth(tick.position), tick.text])).collect::<Vec<_>>()
    });
    let names = if let Scale::Names(names) = &placed.axis.scale { json!(names) } else { Json::Null };
    let form = if placed.axis.form == NumberFormat::Percent { "percent" } else { "plain" };
    let json = json!({ "label": label, "form": form, "names": names, "ticks": ticks });
    format!("class=\"ticks\" {}", json_attribute("axis", &json))
}

/// Returns the SVG attributes of a series: its name, and its points as `[x, y, left, top, interval of x, interval of y,
/// label, setting, approximate]`. The last names the coordinates whose intervals are approximate, such as `"y"`.
/// Missing values at the end of a point are omitted.
pub(super) fn series_attributes(placed: &PlacedPanel, line: &Line) -> String {
    let position = if line.kind == LineKind::Bars { PlacedPanel::bar_tip } else { PlacedPanel::dot_position };
    let points = line.dots.iter().map(|dot| point_data(&dot.point, position(placed, dot))).collect();
    let mark = match line.kind {
        LineKind::Markers => "dots",
        LineKind::Bars => "bars",
        _ => "line",
    };
    let name = escaped(&line.name);
    format!("class=\"series\" data-mark=\"{mark}\" data-series=\"{name}\" {}", json_attribute("points", &points))
}

/// Returns a point's values and pixel position as a JSON array, without trailing nulls.
fn point_data(point: &Point, at: CanvasPoint) -> Json {
    let [left, top] =
        if point.is_finite() { [Some(round_to_tenth(at.0)), Some(round_to_tenth(at.1))] } else { [None; 2] };
    let approximate = match (point.is_x_approximate, point.is_y_approximate) {
        (true, true) => Some("xy"),
        (true, false) => Some("x"),
        (false, true) => Some("y"),
        (false, false) => None,
    };
    let Point { x, y, x_interval, y_interval, label, setting, .. } = point;
    let mut data = json!([x, y, left, top, x_interval, y_interval, label, setting, approximate]);
    let values = data.as_array_mut().expect("point data is a JSON array");
    while values.last().is_some_and(Json::is_null) {
        values.pop();
    }
    data
}
