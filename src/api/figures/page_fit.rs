//! Finds the figures that are too tall for a page, and the `--where` options that make them fit.

use dynamo_sim_results::command::quoted;
use dynamo_sim_view::figures;

use crate::api::{Figure, FigureChoice, Layout, PlotOptions, Results};

/// The text height of an A4 or Letter page.
const PAGE_HEIGHT_MM: f64 = 240.0;

/// Returns the printed height of a figure that has a printed width, if that exceeds a page and was not asked for.
fn excessive_height_mm(figure: &Figure, layout: &Layout) -> Option<f64> {
    let Layout { width: Some(_), height: None, .. } = layout.or(&figure.layout) else { return None };
    let height = figure.drawing.height(figure.render_options(layout).ok()?) * 25.4 / 96.0;
    (height > PAGE_HEIGHT_MM && figure.table().is_err()).then_some(height.ceil())
}

impl Results {
    /// Returns a note for each kind of figure that does not fit on a page.
    pub(super) fn oversize_notes(&self, drawn: &[Figure], options: &PlotOptions) -> Vec<String> {
        let mut notes = Vec::new();
        let mut kinds = Vec::new();
        for figure in drawn {
            let Some(height) = excessive_height_mm(figure, &options.layout) else { continue };
            let kind = figures::kind_name(figure.name());
            if kinds.contains(&kind) {
                continue;
            }
            kinds.push(kind);

            let remedy = match self.filters_that_fit(figure, options) {
                Some(filters) => {
                    let flags =
                        filters.iter().map(|(axis, value)| format!("--where {}", quoted(&format!("{axis}={value}"))));
                    format!("it fits with {}", Vec::from_iter(flags).join(" "))
                }
                None => "use a larger --width".into(),
            };
            notes.push(format!("{} is {height} mm tall, which exceeds a page; {remedy}", figure.name()));
        }
        notes
    }

    /// Returns further filters with which the figure fits: on one axis if possible, or else on the first few.
    fn filters_that_fit(&self, figure: &Figure, options: &PlotOptions) -> Option<Vec<(String, String)>> {
        let records = figure.drawing.data();
        let shown: Vec<_> = records.iter().filter_map(|record| figure.settings.get(record.setting? as usize)).collect();
        let mut filters = shown.first()?.values.0.clone();
        // A filter on an axis that has one already would select more settings, not fewer.
        filters.retain(|(axis, value)| {
            options.scope.only.iter().all(|(filtered, _)| !filtered.eq_ignore_ascii_case(axis))
                && shown.iter().any(|setting| setting.values.get(axis) != Some(value))
        });

        let choice = match &options.figures {
            FigureChoice::Metric { .. } | FigureChoice::Metrics { .. } => options.figures.clone(),
            FigureChoice::All | FigureChoice::Main | FigureChoice::Named(_) => {
                FigureChoice::Named(vec![figures::kind_name(figure.name()).into()])
            }
        };
        let fits = |added: &&[(String, String)]| {
            let mut scope = options.scope.clone();
            scope.only.extend_from_slice(added);
            let Ok(selected) = self.select_figures(&choice, &scope, true) else { return false };
            !selected.figures.is_empty()
                && selected.figures.iter().all(|figure| excessive_height_mm(figure, &options.layout).is_none())
        };
        let several = (2..=filters.len()).map(|count| &filters[..count]);
        filters.chunks(1).chain(several).find(fits).map(<[_]>::to_vec)
    }
}
