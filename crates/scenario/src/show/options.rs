//! Parses the figure options shared by `plot` and `show`.

use dynamo_sim_core::measure::OpClass;
use dynamo_sim_data::InputError;
use dynamo_sim_data::encoding::is_default;
use dynamo_sim_plot::figure::{Axis, Scale};
use dynamo_sim_plot::{STYLE_NAMES, Style};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::built_in::BuiltIn;
use super::custom_figure::OptionError;
use super::layout::{Layout, parse_length};
use crate::spec::Where;
use crate::spec::show::ShowFigure;
use crate::sweep::find_axis_by_dotted_path;
use crate::values::containers::OneOrMany;
use crate::values::numbers::parse_number;

/// A figure that the scenario requests. The fields are options of `plot`.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct FigureOptions {
    /// The stem of the figure's file names.
    pub name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub figure: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub y: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub x: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub window: Option<String>,
    /// The axes and values of `where`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<(String, String)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percentile: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rename: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub x_axis: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub y_axis: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub medians: bool,
    /// Whether a table omits its intervals. Since format 18.
    #[serde(default, skip_serializing_if = "is_default")]
    pub no_intervals: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub tail: bool,
    /// The kind of figure, such as `bars`. This field and those below it were added in version 12 of the results
    /// format.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// The axes and values of the baseline.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub baseline: Vec<(String, String)>,
    /// The name and text of each reference file, so that results can be plotted without the files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<(String, String)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub width: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub font_size: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub no_title: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub text: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub format: Option<String>,
}

impl FigureOptions {
    /// Returns the options that plot the tail of an operation's latency, with failures ranked last.
    pub fn latency_tail(class: OpClass) -> FigureOptions {
        FigureOptions { y: vec![format!("{}.latency", class.as_str())], tail: true, ..FigureOptions::default() }
    }

    /// Converts a built-in latency figure with `by` or `window` to the equivalent custom figure. Returns `None`
    /// otherwise.
    pub fn to_custom_latency_figure(&self, figure: &str) -> Option<FigureOptions> {
        if self.by.is_none() && self.window.is_none() {
            return None;
        }
        let y = match BuiltIn::from_name(figure)? {
            BuiltIn::Latency => vec!["get.latency_ok".into(), "put.latency_ok".into()],
            other => FigureOptions::latency_tail(other.latency_class()?).y,
        };
        Some(FigureOptions { figure: None, y, tail: true, ..self.clone() })
    }

    /// Replaces each reference to a sweep axis by its field path, such as `cluster.replication.r`, with the name of the
    /// axis. `axes` holds `(name, path)` pairs.
    pub fn resolve_axis_paths(&mut self, axes: &[(String, String)]) {
        let filter_axes = self.only.iter_mut().chain(&mut self.baseline).map(|(axis, _)| axis);
        for path in self.x.iter_mut().chain(&mut self.by).chain(filter_axes) {
            if let Some(name) = find_axis_by_dotted_path(path, axes) {
                *path = name.into();
            }
        }
    }

    pub fn kind(&self) -> Result<FigureKind, OptionError> {
        let Some(name) = &self.kind else { return Ok(FigureKind::Markers) };
        match name.to_lowercase().replace([' ', '-', '_'], "").as_str() {
            "bars" | "bar" => Ok(FigureKind::Bars),
            "heatmap" => Ok(FigureKind::Heatmap),
            "table" => Ok(FigureKind::Table),
            _ => Err(("kind", InputError::unknown("kind", name, ["bars", "heatmap", "table"]))),
        }
    }

    pub fn layout(&self) -> Result<Layout, OptionError> {
        let parse = |field, text: &Option<String>| {
            text.as_deref().map(parse_length).transpose().map_err(|error| (field, error))
        };
        let layout = Layout {
            width: parse("width", &self.width)?,
            height: parse("height", &self.height)?,
            font_size: parse("font_size", &self.font_size)?,
            no_title: self.no_title,
            keep_text: self.text,
        };
        layout.figure_sheet().map(|_| layout).map_err(|mut error| {
            let field = if error.take_field().as_deref() == Some("--height") { "height" } else { "width" };
            (field, error)
        })
    }

    /// Converts the figure at `index` in `show.figures`.
    pub(super) fn from_spec(figure: &ShowFigure, index: usize) -> FigureOptions {
        let mut options = FigureOptions {
            name: String::new(),
            figure: figure.figure.clone(),
            y: to_string_list(&figure.y),
            x: figure.x.clone(),
            by: figure.by.clone(),
            window: figure
                .window
                .as_ref()
                .map(ToString::to_string)
                .filter(|window| window != "all" || figure.figure.is_some()),
            only: to_axis_pairs(&figure.where_),
            percentile: figure.percentile.as_ref().map(|percentile| percentile.label()),
            rename: to_string_list(&figure.rename),
            x_axis: figure.x_axis.clone(),
            y_axis: figure.y_axis.clone(),
            medians: figure.medians == Some(true),
            no_intervals: figure.no_intervals == Some(true),
            tail: figure.tail == Some(true),
            kind: figure.kind.clone(),
            baseline: to_axis_pairs(&figure.baseline),
            references: Vec::new(),
            width: figure.width.clone(),
            height: figure.height.clone(),
            font_size: figure.font_size.clone(),
            no_title: figure.no_title == Some(true),
            text: figure.text == Some(true),
            format: figure.format.clone(),
        };
        options.name = match (&figure.name, &options.figure, &options.window) {
            (Some(name), ..) => name.to_string(),
            (None, Some(built_in), Some(window)) => format!("{built_in}-in-{window}"),
            (None, Some(built_in), None) if options.only.is_empty() && options.by.is_none() => built_in.clone(),
            _ => format!("figure-{}", index + 1),
        };
        let custom = match &options.figure {
            Some(figure) if options.y.is_empty() => options.to_custom_latency_figure(figure),
            _ => None,
        };
        custom.unwrap_or(options)
    }
}

/// How the values of a custom figure are displayed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FigureKind {
    Markers,
    Bars,
    Heatmap,
    Table,
}

/// The output formats that all figures support.
pub(crate) const FORMATS: [&str; 5] = ["svg", "png", "both", "pdf", "csv"];
/// The additional output formats of tables.
pub(crate) const TABLE_FORMATS: [&str; 2] = ["markdown", "latex"];

/// A style override for the series with a given label.
#[derive(Clone, Debug)]
pub struct StyleOverride {
    pub label: String,
    /// The indices of the colour, marker and dash pattern, each if specified.
    parts: [Option<usize>; 3],
}

impl StyleOverride {
    /// Parses a rule such as `LABEL=green,square,dashed`.
    pub fn parse(text: &str) -> Result<StyleOverride, InputError> {
        let syntax_error =
            || InputError::new("expected LABEL=STYLE, such as hedged=green,square,dashed").got(format!("{text:?}"));
        let (label, words) =
            text.rsplit_once('=').filter(|(label, _)| !label.trim().is_empty()).ok_or_else(syntax_error)?;
        let mut parts = [None; 3];
        for word in words.to_lowercase().split([',', ' ']).filter(|word| !word.is_empty()) {
            let found =
                (0..3).find_map(|part| Some((part, STYLE_NAMES[part].iter().position(|known| *known == word)?)));
            let (part, index) = found.ok_or_else(|| {
                let [colours, marks, dashes] = STYLE_NAMES.map(|words| words.join(", "));
                InputError::new(format!("unknown colour, marker or line style {word:?}"))
                    .hint(format!("expected a colour ({colours}), a marker ({marks}) or a line style ({dashes})"))
            })?;
            if parts[part].replace(index).is_some() {
                return Err(InputError::new("expected at most one colour, one marker and one line style")
                    .got(format!("{text:?}")));
            }
        }
        (parts != [None; 3]).then(|| StyleOverride { label: label.trim().into(), parts }).ok_or_else(syntax_error)
    }

    /// Applies the override to the style with the given index, updating the index in place.
    pub fn apply(&self, index: &mut usize) {
        let mut style = Style::from_index(*index);
        style.0 = std::array::from_fn(|part| self.parts[part].unwrap_or(style.0[part]));
        *index = style.index();
    }
}

/// Parses a percentile such as `99.9`, `P99.9` or `p999` into its spelling in metric names. Accepts only 50, 99 and
/// 99.9.
pub fn parse_percentile(text: &str) -> Result<&'static str, InputError> {
    let number = text.trim().trim_start_matches(['p', 'P']).trim_end_matches('%');
    match number.replace(',', ".").parse::<f64>() {
        Ok(99.9 | 999.0) => Ok("p999"),
        Ok(99.0) => Ok("p99"),
        Ok(50.0) => Ok("p50"),
        _ => Err(InputError::new("built-in figures support only the percentiles 50, 99 and 99.9")
            .hint("plot other percentiles by metric name, such as `get.latency.p95`")
            .got(format!("{text:?}"))),
    }
}

/// An override of the scale or limits of a figure's axis.
#[derive(Clone, Debug, Default)]
pub struct AxisOverride {
    pub is_log: Option<bool>,
    pub min: Option<f64>,
    pub max: Option<f64>,
}

impl AxisOverride {
    pub fn parse(text: &str) -> Result<AxisOverride, InputError> {
        let lower = text.trim().to_lowercase();
        let with_scale = ["log", "linear"].into_iter().find_map(|word| {
            Some((Some(word == "log"), lower.strip_prefix(word).or(lower.strip_suffix(word))?.trim_matches([',', ' '])))
        });
        let (is_log, limits) = with_scale.unwrap_or((None, &lower));
        if is_log.is_some() && limits.is_empty() {
            return Ok(AxisOverride { is_log, ..AxisOverride::default() });
        }
        let (min, max) = limits.split_once("..").ok_or_else(|| axis_syntax_error(text))?;
        let limit = |limit: &str| {
            if limit.is_empty() { Ok(None) } else { parse_number(limit).map(Some).map_err(|_| axis_syntax_error(text)) }
        };
        match (limit(min.trim())?, limit(max.trim())?) {
            (min, Some(max)) if min.unwrap_or(0.0) >= max => {
                Err(InputError::new("the upper limit must be greater than the lower limit").got(format!("{text:?}")))
            }
            (min, max) => Ok(AxisOverride { is_log, min, max }),
        }
    }
}

fn axis_syntax_error(text: &str) -> InputError {
    InputError::new("expected a scale (`log` or `linear`), limits in the axis unit, or both, such as log,0.01%..100%")
        .got(format!("{text:?}"))
}

/// Returns the error for a built-in figure that cannot be restricted to a window.
pub fn no_window_error(figure: &str) -> InputError {
    InputError::new(format!("`{figure}` cannot be restricted to a window"))
        .hint(format!("only these figures support windows: {}", BuiltIn::WINDOWED.map(BuiltIn::name).join(", ")))
}

fn to_string_list(texts: &Option<OneOrMany<String>>) -> Vec<String> {
    texts.as_ref().map_or(Vec::new(), |items| items.as_slice().to_vec())
}

/// Flattens a `where` filter into `(axis, value)` pairs.
fn to_axis_pairs(conditions: &Option<Where>) -> Vec<(String, String)> {
    let entries = conditions.iter().flat_map(|filter| filter.iter());
    entries.flat_map(|(axis, values)| values.as_slice().iter().map(move |value| (axis.into(), value.label()))).collect()
}

impl AxisOverride {
    /// Applies the scale and limits to `axis`.
    ///
    /// # Errors
    /// Fails if a logarithmic axis is given a limit of 0.
    pub fn apply(&self, axis: &mut Axis) -> Result<(), InputError> {
        axis.scale = self.is_log.map_or(axis.scale.clone(), |is_log| if is_log { Scale::Log } else { Scale::Linear });
        if axis.scale == Scale::Log && [self.min, self.max].contains(&Some(0.0)) {
            return Err(InputError::new(format!(
                "the logarithmic axis {:?} cannot have a limit of 0; add `linear,` before the limits",
                axis.label
            )));
        }
        // Drop a default limit if it contradicts the user's.
        axis.least = self.min.or(axis
            .least
            .filter(|least| (*least > 0.0 || self.is_log != Some(true)) && self.max.is_none_or(|most| *least < most)));
        axis.most = self.max.or(axis.most.filter(|most| self.min.is_none_or(|least| least < *most)));
        Ok(())
    }
}
