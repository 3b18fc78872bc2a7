//! Parses requests for the latency breakdown: `tail` and `tail in WINDOW`.

use dynamo_sim_core::check::QueryFilter;
use dynamo_sim_data::InputError;

use super::custom_figure::OptionError;
use super::options::{FigureKind, FigureOptions};

pub(crate) const TAIL: &str = "tail";

/// Parses `tail` or `tail in WINDOW`, and returns the window, which defaults to `all`. Returns `None` for any other
/// name.
pub fn parse_window(text: &str) -> Result<Option<String>, InputError> {
    let Ok((name, mut narrow)) = QueryFilter::split(text) else { return Ok(None) };
    if !name.eq_ignore_ascii_case(TAIL) {
        return Ok(None);
    }
    let window = narrow.window.take().unwrap_or_else(|| "all".into());
    if narrow != QueryFilter::default() {
        return Err(InputError::new("`tail` can be filtered only by window, as in `tail in during`"));
    }
    Ok(Some(window))
}

/// Formats the name of the breakdown for `window`. This is the inverse of [`parse_window`].
pub fn format_name(window: &str) -> String {
    if window == "all" { TAIL.into() } else { format!("{TAIL} in {window}") }
}

/// Returns the window of a figure that plots the breakdown, or `None` for any other figure.
pub fn figure_window(options: &FigureOptions) -> Result<Option<String>, OptionError> {
    let mut windows = Vec::new();
    for name in &options.y {
        windows.extend(parse_window(name).map_err(|error| ("y", error))?);
    }
    let Some(window) = windows.pop() else { return Ok(None) };
    if options.y.len() > 1 {
        return Err(("y", InputError::new("`tail` cannot share a figure with other metrics")));
    }

    let unsupported = [
        ("x", options.x.is_some()),
        ("by", options.by.is_some()),
        ("kind", !matches!(options.kind()?, FigureKind::Markers | FigureKind::Bars)),
        ("baseline", !options.baseline.is_empty()),
        ("medians", options.medians),
        ("tail", options.tail),
    ];
    if let Some((field, _)) = unsupported.into_iter().find(|(_, is_given)| *is_given) {
        let error = InputError::new("does not apply to the stacked bars of `tail`");
        return Err((field, error.hint("use `where` to select settings, or see tail.csv for all values")));
    }
    match &options.window {
        None => Ok(Some(window)),
        Some(other) if window == "all" || window == *other => Ok(Some(other.clone())),
        Some(_) => Err(("window", InputError::new(format!("conflicts with `{}`", format_name(&window))))),
    }
}
