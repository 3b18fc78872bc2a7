//! Tells the two zeros of a harm apart in a custom figure: none seen, and never.

use crate::check::expectation::Narrow;
use crate::plot::Drawing;
use crate::plot::facets::Naming;
use crate::scenario::show::custom::{Abscissa, CustomFigure};
use crate::view::figures::harms::{ZERO_LABELS, Zero, kind_of, never_note, zero_note};
use crate::view::figures::settings::Settings;

/// Adds the notes on zeros. Joined marks of a zero go onto strips below the axis, as in the standard curves.
pub(super) fn explain(drawing: &mut Drawing, figure: &CustomFigure, settings: &Settings) {
    if figure.x == Abscissa::Time || !figure.splits[0].is_empty() {
        return;
    }
    let of_whole_runs = figure.numbers().filter(|number| number.narrow == Narrow::default());
    let (kinds, all) =
        (Vec::from_iter(of_whole_runs.filter_map(|number| kind_of(&number.column))), Vec::from_iter(&settings.list));
    drawing.notes_mut().extend(zero_note(&all, &kinds));
    if let (Drawing::Facets(facets), &[kind]) = (drawing, &kinds[..])
        && facets.naming == Naming::End
    {
        let lines = facets.rows.iter_mut().flat_map(|row| &mut row.panels).flat_map(|panel| &mut panel.lines);
        for dot in lines.flat_map(|line| &mut line.dots) {
            let setting = dot.point.setting.and_then(|number| settings.numbered(number as usize));
            dot.shelf = setting.and_then(|setting| Zero::from_setting(setting, kind)).map(Zero::shelf);
        }
        facets.shelves = ZERO_LABELS.map(String::from).into();
        facets.notes.extend(never_note(&all, &kinds));
    }
}
