//! Converts a [`Figure`] to a stack of facets.

use super::{Dot, Facet, Facets, LabelPlacement, Line, LineKind, PanelRow};
use crate::figure::{Axis, Figure, Series, SeriesStyle};

/// A line with at most this many points gets a marker at each point.
const MAX_MARKERS_PER_LINE: usize = 26;

impl Facets {
    pub(crate) fn from_figure(figure: &Figure) -> Facets {
        let mut y_axes: Vec<Axis> = Vec::new();
        let mut rows = Vec::new();
        for panel in &figure.panels {
            // Panels with equal axes share a scale, so that they can be compared.
            let y_axis_index = y_axes.iter().position(|axis| *axis == panel.y).unwrap_or(y_axes.len());
            if y_axis_index == y_axes.len() {
                y_axes.push(panel.y.clone());
            }
            let lines = panel.series.iter().map(line).collect();
            let facet = Facet { y_axis_index, lines, shades: figure.shades.clone(), ..Facet::default() };
            rows.push(PanelRow { title: panel.title.clone(), panels: vec![facet] });
        }

        let mut stack = Facets {
            name: figure.name.clone(),
            title: figure.title.clone(),
            subtitle: figure.about.clone(),
            x: vec![figure.x.clone()],
            y: y_axes,
            is_stacked: true,
            has_axis_per_panel: false,
            legend: Vec::new(),
            rows,
            zero_bands: Vec::new(),
            label_placement: LabelPlacement::End,
            notes: figure.notes.clone(),
        };
        let entries = stack.line_legend_entries();
        if entries.len() > 1 {
            stack.legend = entries;
        }
        stack
    }
}

fn line(series: &Series) -> Line {
    let is_sparse = series.points.iter().filter(|point| point.is_finite()).count() <= MAX_MARKERS_PER_LINE;
    let has_flat_segments = series.points.iter().any(|point| point.x_interval.is_some());
    let kind = match series.mark {
        SeriesStyle::Line if is_sparse && !has_flat_segments => LineKind::MarkedSeries,
        SeriesStyle::Line => LineKind::Series,
        SeriesStyle::Step => LineKind::Step,
        SeriesStyle::Dots => LineKind::Markers,
        SeriesStyle::Bars => LineKind::Bars,
        SeriesStyle::Dashed => LineKind::Dashed,
    };
    let dots = series.points.iter().map(|point| Dot { is_hollow: series.pale, ..point.clone().into() }).collect();
    Line { name: series.name.clone(), style: series.color, is_pale: series.pale, kind, dots }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::figure::{NumberFormat, Panel, Point, Scale};
    use crate::legend::LegendSymbol;

    fn axis(label: &str) -> Axis {
        Axis { label: label.into(), scale: Scale::Linear, form: NumberFormat::Plain, least: None, most: None }
    }

    fn panel(y_label: &str, series: &[(&str, SeriesStyle, bool)]) -> Panel {
        let series = series.iter().map(|&(name, mark, pale)| Series {
            name: name.into(),
            color: name.len(),
            pale,
            mark,
            points: vec![Point::default()],
        });
        Panel { title: String::new(), y: axis(y_label), series: series.collect() }
    }

    fn stack(panels: Vec<Panel>) -> Facets {
        Facets::from_figure(&Figure {
            name: String::new(),
            title: String::new(),
            about: String::new(),
            x: axis("x"),
            panels,
            shades: Vec::new(),
            notes: Vec::new(),
        })
    }

    #[test]
    fn panels_with_equal_axes_share_one() {
        let stack = stack(vec![panel("a", &[]), panel("b", &[]), panel("a", &[])]);
        assert_eq!(stack.y, [axis("a"), axis("b")]);
        assert_eq!(Vec::from_iter(stack.panels().map(|panel| panel.y_axis_index)), [0, 1, 0]);
    }

    #[test]
    fn legend_lists_each_series_without_end_label_once() {
        use SeriesStyle::{Dots, Line};
        let series =
            [("a", Dots, true), ("a", Dots, false), ("bb", Dots, false), ("ccc", Line, false), ("dddd", Line, false)];
        let mut stack = stack(vec![panel("y", &series)]);
        let names = |stack: &Facets| Vec::from_iter(stack.legend.iter().map(|entry| entry.text.clone()));
        assert_eq!(names(&stack), ["a", "bb"]);
        assert_eq!(stack.legend[0].symbol, LegendSymbol::Sample { kind: LineKind::Markers, style: 1, is_pale: false });

        stack.use_legend();
        assert_eq!(names(&stack), ["a", "bb", "ccc", "dddd"]);
    }
}
