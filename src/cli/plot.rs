//! `plot`: figures of results on disk.

use std::path::PathBuf;

use super::out::{Stop, print_paths, say};
use crate::{FigureChoice, ImageFormat, Layout, PlotOptions, Results, plot_all};

#[derive(Debug, clap::Args)]
pub(super) struct PlotArguments {
    /// Results of runs or sweeps, or directories that contain them
    #[arg(required = true, value_name = "DIR")]
    directories: Vec<PathBuf>,
    /// Output directory [default: `figures` next to the results]
    #[arg(short, long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// File format
    #[arg(long, value_enum, default_value_t = ImageFormat::Both)]
    format: ImageFormat,
    /// Only these figures
    #[arg(long, value_name = "NAME", num_args = 1.., value_delimiter = ',', conflicts_with = "y")]
    figure: Vec<String>,
    /// Draw one custom figure: this metric of a sweep …
    #[arg(long, value_name = "METRIC", requires = "x")]
    y: Option<String>,
    /// … against this axis or metric
    #[arg(long, value_name = "AXIS|METRIC", requires = "y")]
    x: Option<String>,
    /// … with a line for each value on this axis
    #[arg(long, value_name = "AXIS", requires = "y")]
    by: Option<String>,
    /// Height on paper [default: what the figure needs]
    #[arg(long, value_name = "LENGTH", value_parser = length)]
    height: Option<f64>,
    #[command(flatten)]
    sheet: SheetArguments,
}

/// What figures are drawn for.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct SheetArguments {
    /// Width on paper, like 84mm, 3.3in, 240pt or 320px
    #[arg(long, value_name = "LENGTH", value_parser = length)]
    width: Option<f64>,
    /// Size of the smallest text [default: 9pt, or 7pt with --width]
    #[arg(long, value_name = "LENGTH", value_parser = length)]
    font_size: Option<f64>,
    /// Omit title and notes, and print them for use in a caption
    #[arg(long)]
    no_title: bool,
    /// Keep text in SVG files as text, which needs the reader's fonts
    #[arg(long)]
    text: bool,
}

/// Pixels, 96 to an inch.
fn length(text: &str) -> Result<f64, String> {
    const UNITS: [(&str, f64); 5] =
        [("mm", 96.0 / 25.4), ("cm", 96.0 / 2.54), ("in", 96.0), ("pt", 96.0 / 72.0), ("px", 1.0)];
    let text = text.trim().to_ascii_lowercase();
    let split = UNITS.iter().find_map(|(unit, pixels)| Some((text.strip_suffix(unit)?, pixels)));
    let length = split.and_then(|(number, pixels)| Some(crate::parse::number(number).ok()? * pixels));
    let length = length.filter(|length| (1.0..=10_000.0).contains(length));
    length.ok_or_else(|| "a length is a number with mm, cm, in, pt or px, like 84mm".into())
}

impl SheetArguments {
    pub fn layout(&self, height: Option<f64>) -> Layout {
        Layout { width: self.width, height, font_size: self.font_size, no_title: self.no_title, keep_text: self.text }
    }
}

/// Draws and writes figures, and prints their paths.
pub(super) fn plot(arguments: &PlotArguments) -> Result<u8, Stop> {
    let PlotArguments { directories, out, format, figure, y, x, by, height, sheet } = arguments;
    let figures = match y.clone().zip(x.clone()) {
        Some((y, x)) => FigureChoice::Metric { y, x, by: by.clone() },
        None if figure.is_empty() => FigureChoice::All,
        None => FigureChoice::Named(figure.clone()),
    };
    let found: Vec<Vec<Results>> = directories.iter().map(Results::open_all).collect::<Result<_, _>>()?;
    let options = PlotOptions { out: out.clone(), figures, format: *format, layout: sheet.layout(*height) };
    let plots = plot_all(found.iter().flatten(), &options)?;
    plots.notes.iter().for_each(|note| say(note));
    print_paths(plots.paths)
}
