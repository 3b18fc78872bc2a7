//! Plots durability and availability in nines against a sweep axis.

use dynamo_sim_campaign::nines::{Bias, RiskOutcome, SettingRisks};
use dynamo_sim_core::measure::RiskKind;
use dynamo_sim_plot::figure::{Axis, Figure, NumberFormat, Panel, Point, Scale, SeriesStyle};

use super::common::{SERIES_MAX, axis, distinct, not_drawn_note, series, truncate_label, value_label};
use super::numeric_axis::NumericAxis;

/// Builds one figure per axis that has several values.
pub fn figures(scenario: &str, rows: &[SettingRisks]) -> Vec<Figure> {
    let labels = |axis: usize| distinct(rows.iter().map(|row| row.values[axis].1.as_str()));
    let varied: Vec<usize> = (0..rows[0].values.len()).filter(|&axis| labels(axis).len() > 1).collect();
    let figures = varied.iter().map(|&axis| {
        let other_axes: Vec<usize> = varied.iter().copied().filter(|&other| other != axis).collect();
        risk_figure(scenario, rows, axis, &labels(axis), &other_axes)
    });
    figures.filter(|figure| !figure.panels.is_empty()).collect()
}

/// Draws one panel per risk, and one line per combination of the other axes.
fn risk_figure(
    scenario: &str,
    rows: &[SettingRisks],
    axis_index: usize,
    labels: &[String],
    other_axes: &[usize],
) -> Figure {
    let name = &rows[0].values[axis_index].0;
    let swept = SweptAxis { index: axis_index, labels, numeric: NumericAxis::from_labels(name, labels) };
    let row_lines: Vec<String> = rows.iter().map(|row| line_name(row, other_axes)).collect();
    let names = distinct(row_lines.iter().map(String::as_str));

    let mut panels = Vec::new();
    for (kind, title) in panel_risks(rows) {
        let mut lines = Vec::new();
        for (color, name) in names.iter().take(SERIES_MAX).enumerate() {
            let members = rows.iter().zip(&row_lines).filter(|(_, line)| *line == name);
            let mut points: Vec<Point> = members.filter_map(|(row, _)| swept.point(row, kind)).collect();
            points.sort_by(|a, b| a.x.total_cmp(&b.x));
            let style = if swept.numeric.is_some() && points.len() > 1 { SeriesStyle::Line } else { SeriesStyle::Dots };
            if !points.is_empty() {
                lines.push(series(name, color, style, points));
            }
        }
        if !lines.is_empty() {
            panels.push(Panel {
                title: title.into(),
                y: axis("nines", Scale::Linear, NumberFormat::Plain),
                series: lines,
            });
        }
    }

    Figure {
        name: format!("nines-against-{name}"),
        title: format!("Nines vs. {name}"),
        about: format!("{scenario}: higher is safer; 3 nines means a risk of 0.001."),
        x: swept.axis(name),
        panels,
        shades: Vec::new(),
        notes: not_drawn_note(&names, SERIES_MAX).into_iter().chain(notes(rows)).collect(),
    }
}

fn line_name(row: &SettingRisks, axes: &[usize]) -> String {
    let values = axes.iter().map(|&axis| &row.values[axis]);
    values.map(|(axis, value)| value_label(axis, value)).collect::<Vec<_>>().join(", ")
}

/// Returns each panel's risk and title. Risks that are equal in all rows share a panel.
fn panel_risks(rows: &[SettingRisks]) -> Vec<(RiskKind, &'static str)> {
    let reads_match_writes = rows.iter().all(|row| row.risk(RiskKind::Reads) == row.risk(RiskKind::Writes));
    let mut risks = vec![
        (RiskKind::AnyLoss, "Chance of any loss in a year"),
        (RiskKind::LostShare, "Share of the data lost in a year"),
    ];
    let value = |row: &SettingRisks, kind| row.risk(kind).map(|risk| risk.value);
    if rows.iter().any(|row| value(row, RiskKind::LostWrite) != value(row, RiskKind::AnyLoss)) {
        risks.insert(0, (RiskKind::LostWrite, "Chance of losing an acknowledged write in a year"));
    }
    if reads_match_writes {
        risks.push((RiskKind::Reads, "Share of time without a quorum"));
    } else {
        risks.push((RiskKind::Reads, "Share of time without a read quorum"));
        risks.push((RiskKind::Writes, "Share of time without a write quorum"));
    }
    risks
}

/// The sweep axis on a figure's x-axis.
struct SweptAxis<'a> {
    index: usize,
    labels: &'a [String],
    numeric: Option<NumericAxis>,
}

impl SweptAxis<'_> {
    fn position(&self, label: &str) -> f64 {
        match &self.numeric {
            Some(numeric) => numeric.position_of_label(label).expect("all labels are numbers"),
            None => self.labels.iter().position(|known| known == label).expect("it is one of the labels") as f64,
        }
    }

    fn point(&self, row: &SettingRisks, kind: RiskKind) -> Option<Point> {
        let risk = row.risk(kind).filter(|risk| risk.value > 0.0)?;
        let mut point = Point { x: self.position(&row.values[self.index].1), y: risk.nines(), ..Point::default() };
        if risk.high > risk.low {
            point.y_interval = Some(risk.nines_interval());
        }
        let nines = risk.nines();
        point.label = match risk.bias {
            // Rounding a lower bound up would overstate it.
            Some(Bias::UpperBound) => Some(format!("≥ {:.1}", (10.0 * nines).floor() / 10.0)),
            Some(_) => Some(format!("{nines:.1}*")),
            None if self.numeric.is_none() => Some(format!("{nines:.1}")),
            None => None,
        };
        Some(point)
    }

    fn axis(&self, name: &str) -> Axis {
        let Some(numeric) = &self.numeric else {
            return axis(
                name,
                Scale::Names(self.labels.iter().map(|label| truncate_label(label)).collect()),
                NumberFormat::Plain,
            );
        };
        let positions = self.labels.iter().map(|label| self.position(label));
        let min = positions.clone().fold(f64::INFINITY, f64::min);
        let max = positions.fold(0.0, f64::max);
        let scale = if min > 0.0 && max >= 10.0 * min { Scale::Log } else { Scale::Linear };
        axis(numeric.label(), scale, NumberFormat::Plain)
    }
}

/// Returns caveats that the plotted points do not show.
fn notes(rows: &[SettingRisks]) -> Vec<String> {
    let mut has_inconclusive = false;
    let mut biases = Vec::new();
    for kind in RiskKind::ALL.iter().filter(|kind| !kind.is_count()) {
        for row in rows {
            let finding = &row.outcomes[*kind as usize];
            has_inconclusive |= *finding == RiskOutcome::Inconclusive;
            if let RiskOutcome::Estimated(risk) = finding {
                biases.extend(risk.bias);
            }
        }
    }

    let mut notes = Vec::new();
    if has_inconclusive {
        notes.push("Inconclusive estimates are not drawn.".into());
    }
    if biases.contains(&Bias::MayBeLow) {
        notes.push("*: the nines may be overestimated; see nines.json for details.".into());
    }
    if biases.contains(&Bias::UpperBound) {
        notes.push("≥: a lower bound, because failures overlap so often that some are counted twice.".into());
    }
    if rows.iter().any(|row| row.cross_check.is_some()) {
        notes.push(
            "Each interval is the 95 % interval from a cross-check by simulation, widened to include the computed \
             value."
                .into(),
        );
    }
    notes
}
