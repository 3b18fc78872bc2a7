//! The `plot` command: draws figures from stored results.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use super::output::{CliError, print_message, print_paths};
use crate::{
    FigureChoice, FigureEdits, FigureScope, ImageFormat, InputFile, Layout, PlotOptions, Results, plot_all, pluralize,
};

/// With more files than this, a terminal gets only their directory.
const LISTED_PATHS_MAX: usize = 6;

#[derive(Debug, clap::Args)]
pub(super) struct PlotArguments {
    /// Results of runs or sweeps, or directories that contain them
    #[arg(required = true, value_name = "DIR")]
    directories: Vec<PathBuf>,
    /// Output directory, or a file like fig.pdf or table.tex [default: `figures` next to the results]
    #[arg(short, long, value_name = "DIR|FILE")]
    out: Option<PathBuf>,
    /// Overwrite an output file even if it is of another kind, or was not written by this program
    #[arg(long)]
    force: bool,
    /// File format
    #[arg(long, value_enum, default_value_t = ImageFormat::Both)]
    format: ImageFormat,
    /// Draw only these figures
    #[arg(long, value_name = "NAME", num_args = 1.., value_delimiter = ',', conflicts_with = "y")]
    figure: Vec<String>,
    /// Draw every figure that has something to show [default: those of `show`, and for a sweep at most three more]
    #[arg(long, conflicts_with_all = ["figure", "y"])]
    all: bool,
    /// Draw a custom figure of a topic like hints, a metric like 'ops.success in cut of region:ap', or the CDF of
    /// 'get.latency'; may be repeated
    #[arg(long, value_name = "METRIC")]
    y: Vec<String>,
    /// Plot --y against this axis or metric, or `time` [default: the axis with the most values]
    #[arg(long, value_name = "AXIS|METRIC", requires = "y", conflicts_with_all = ["figure", "percentile"])]
    x: Option<String>,
    /// Draw one line per value on this axis, or per `region`, `client`, `node` or `window`
    #[arg(long, value_name = "AXIS")]
    by: Option<String>,
    /// Show the metrics as `bars`, a `heatmap` or a `table`. Without --y, the table has the same columns as the output
    /// of `sweep`, plus confidence intervals
    #[arg(long, value_name = "KIND", conflicts_with_all = ["figure", "percentile"])]
    kind: Option<String>,
    /// Normalize each metric to the setting with this value; may be repeated for several axes
    #[arg(long, value_name = "AXIS=VALUE", value_parser = super::parse_assignment, conflicts_with = "figure")]
    baseline: Vec<(String, String)>,
    /// Draw the tail of a distribution on logarithmic axes
    #[arg(long)]
    tail: bool,
    /// Use only the measurements in this window
    #[arg(long, value_name = "NAME")]
    window: Option<String>,
    /// Use only the settings with this value; may be repeated
    #[arg(long = "where", value_name = "AXIS=VALUE", value_parser = super::parse_assignment)]
    only: Vec<(String, String)>,
    /// Latency percentile: 50, 99 or 99.9 [default: the highest that is measured reliably]
    #[arg(long, value_name = "P", conflicts_with = "y")]
    percentile: Option<String>,
    /// Plot the median across runs instead of combining their samples or averaging them
    #[arg(long)]
    medians: bool,
    /// Omit the intervals from a table
    #[arg(long)]
    no_intervals: bool,
    /// Replace the title of a single figure
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// Replace a label; may be repeated
    #[arg(long, value_name = "OLD=NEW")]
    rename: Vec<String>,
    /// Colour, marker or dash pattern for a label, like hedged=green,square,dashed; may be repeated
    #[arg(long, value_name = "LABEL=STYLE")]
    style: Vec<String>,
    /// Scale of the horizontal axis, its limits, or both, like linear,0..50
    #[arg(long, value_name = "SCALE,A..B")]
    x_axis: Option<String>,
    /// Scale or limits of the vertical axis, like log,0.01%..100%
    #[arg(long, value_name = "SCALE,A..B")]
    y_axis: Option<String>,
    /// Add reference curves from a `series,x,y` table or the CSV output of `predict`; may be repeated
    #[arg(long, value_name = "FILE")]
    reference: Vec<PathBuf>,
    /// Printed height [default: as much as the figure needs]
    #[arg(long, value_name = "LENGTH", value_parser = Layout::length)]
    height: Option<f64>,
    #[command(flatten)]
    layout_args: LayoutArguments,
}

/// Options for the size and text of figures.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct LayoutArguments {
    /// Printed width, like 84mm, 3.3in, 240pt or 320px
    #[arg(long, value_name = "LENGTH", value_parser = Layout::length)]
    width: Option<f64>,
    /// Size of the smallest text [default: 9pt, or 7pt with --width; up to 14pt for widths of 200mm and more]
    #[arg(long, value_name = "LENGTH", value_parser = Layout::length)]
    font_size: Option<f64>,
    /// Omit title and notes, and print them for use in a caption
    #[arg(long)]
    no_title: bool,
    /// Keep text in SVG files as text, which relies on the viewer's fonts
    #[arg(long)]
    text: bool,
}

impl LayoutArguments {
    pub(super) fn layout(&self, height: Option<f64>) -> Layout {
        let mut layout = Layout::default();
        layout.width = self.width;
        layout.height = height;
        layout.font_size = self.font_size;
        layout.no_title = self.no_title;
        layout.keep_text = self.text;
        layout
    }
}

/// Draws and writes figures, and prints where they are.
pub(super) fn plot(arguments: &PlotArguments) -> Result<u8, CliError> {
    let PlotArguments { directories, out, format, figure, y, x, by, height, layout_args, .. } = arguments;
    let figures = match (&y[..], &figure[..]) {
        ([], []) if arguments.all => FigureChoice::All,
        ([], []) => FigureChoice::Main,
        ([], _) => FigureChoice::Named(figure.clone()),
        _ => FigureChoice::Metrics { y: y.clone(), x: x.clone(), by: by.clone() },
    };
    let results: Vec<Vec<Results>> = directories.iter().map(Results::open_all).collect::<Result<_, _>>()?;
    let scope = FigureScope {
        only: arguments.only.clone(),
        percentile: arguments.percentile.clone(),
        window: arguments.window.clone(),
        medians: arguments.medians,
        no_intervals: arguments.no_intervals,
        tail: arguments.tail,
        by: by.clone(),
        kind: arguments.kind.clone(),
        baseline: arguments.baseline.clone(),
    };
    let edits = FigureEdits {
        title: arguments.title.clone(),
        rename: arguments.rename.clone(),
        style: arguments.style.clone(),
        x_axis: arguments.x_axis.clone(),
        y_axis: arguments.y_axis.clone(),
        references: arguments.reference.iter().map(InputFile::load).collect::<Result<_, _>>()?,
    };
    let options = PlotOptions {
        out: out.clone(),
        figures,
        scope,
        edits,
        format: *format,
        layout: layout_args.layout(*height),
        overwrite: arguments.force,
    };
    let plots = plot_all(results.iter().flatten(), &options)?;
    let is_summary = plots.paths.len() > LISTED_PATHS_MAX && std::io::stdout().is_terminal();
    for paths in plots.paths.chunk_by(|left, right| left.parent() == right.parent()).filter(|_| is_summary) {
        let directory = paths[0].parent().unwrap_or(Path::new(""));
        print_message(&format!("wrote {} to {}", pluralize(paths.len(), "file"), directory.display()));
    }
    for note in &plots.notes {
        print_message(note);
    }
    print_paths(plots.paths.into_iter().filter(|_| !is_summary))
}
