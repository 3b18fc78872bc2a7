//! Tells the two zeros of a harm apart in a custom figure: none seen, and never.

use crate::check::expectation::Narrow;
use crate::plot::Drawing;
use crate::plot::facets::Naming;
use crate::plot::grids::Cell as GridCell;
use crate::scenario::show::custom::{Abscissa, CustomFigure};
use crate::view::figures::harms::{ZERO_LABELS, Zero, kind_of, never_note, zero_note};
use crate::view::figures::settings::Settings;

/// Adds the notes on zeros. Joined marks of a zero go onto strips below the axis, as in the standard curves,
/// and a cell names its kind of zero.
pub(super) fn explain(drawing: &mut Drawing, figure: &CustomFigure, settings: &Settings) {
    if figure.x == Abscissa::Time || !figure.splits[0].is_empty() {
        return;
    }
    let of_whole_runs = figure.numbers().filter(|number| number.narrow == Narrow::default());
    let (kinds, all) =
        (Vec::from_iter(of_whole_runs.filter_map(|number| kind_of(&number.column))), Vec::from_iter(&settings.list));
    drawing.notes_mut().extend(zero_note(&all, &kinds));
    let zero = |setting: u64, kind| Zero::from_setting(settings.numbered(setting as usize)?, kind);
    let name = |cell: &mut GridCell, kind| {
        let zero = zero(cell.setting, kind).filter(|_| cell.value == Some(0.0) && cell.detail.is_empty());
        zero.into_iter().for_each(|zero| cell.detail = ZERO_LABELS[zero.shelf()].into());
    };
    let of_y = kind_of(&figure.y[0].column).filter(|_| figure.y[0].narrow == Narrow::default());
    match (&mut *drawing, of_y) {
        (Drawing::Facets(facets), Some(kind)) if facets.naming == Naming::End && figure.y.len() == 1 => {
            for dot in facets.panels_mut().flat_map(|panel| &mut panel.lines).flat_map(|line| &mut line.dots) {
                dot.shelf = dot.point.setting.and_then(|setting| zero(setting, kind)).map(Zero::shelf);
            }
            facets.shelves = ZERO_LABELS.map(String::from).into();
        }
        (Drawing::Grids(map), Some(kind)) => {
            let grids = map.sections.iter_mut().flat_map(|section| &mut section.grids);
            grids.flat_map(|grid| &mut grid.cells).flatten().flatten().for_each(|cell| name(cell, kind));
        }
        (Drawing::Table(table), _) => {
            for (at, column) in table.columns.iter().enumerate() {
                let Some(kind) = column.name.split(" at ").next().and_then(kind_of) else { continue };
                table.rows.iter_mut().for_each(|row| name(&mut row.cells[at], kind));
            }
        }
        _ => return,
    }
    drawing.notes_mut().extend(never_note(&all, &kinds));
}
