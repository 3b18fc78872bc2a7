//! `plot`: figures of results on disk.

use std::fs;
use std::path::{Path, PathBuf};

use clap::ValueEnum;

use super::out::{Stop, about, print_data, say};
use crate::report::OutputError;
use crate::report::figures;
use crate::report::plot::figure::Figure;
use crate::report::plot::{self, Sheet};
use crate::report::results::Results;
use crate::report::run_dir::write_new;
use crate::scenario::errors::nearest;

/// The file formats of figures.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Form {
    /// SVG
    Svg,
    /// PNG with twice the resolution
    Png,
    /// Both formats
    Both,
}

#[derive(Debug, clap::Args)]
pub(super) struct PlotArguments {
    /// Directories of results: of a run, of a sweep, or one that holds such
    #[arg(required = true, value_name = "DIR")]
    directories: Vec<PathBuf>,
    /// Output directory, instead of `figures` beside the results
    #[arg(short, long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// File format
    #[arg(long, value_enum, default_value_t = Form::Both)]
    format: Form,
    /// Only these figures
    #[arg(long, value_name = "NAME", num_args = 1.., value_delimiter = ',', conflicts_with = "y")]
    figure: Vec<String>,
    /// One figure instead: this metric of a sweep …
    #[arg(long, value_name = "METRIC", requires = "x")]
    y: Option<String>,
    /// … against this axis or metric
    #[arg(long, value_name = "AXIS|METRIC", requires = "y")]
    x: Option<String>,
    /// … with a line for each value on this axis
    #[arg(long, value_name = "AXIS", requires = "y")]
    by: Option<String>,
    /// Height on paper; else as high as the figure needs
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
    pub width: Option<f64>,
    /// Size of the smallest text; 9pt, and 7pt with --width
    #[arg(long, value_name = "LENGTH", value_parser = length)]
    font_size: Option<f64>,
    /// Without title and notes, which belong into a caption
    #[arg(long)]
    no_title: bool,
    /// Texts of SVG files stay texts, which need the reader's fonts
    #[arg(long)]
    text: bool,
}

/// Pixels, 96 to an inch.
fn length(text: &str) -> Result<f64, String> {
    const UNITS: [(&str, f64); 5] =
        [("mm", 96.0 / 25.4), ("cm", 96.0 / 2.54), ("in", 96.0), ("pt", 96.0 / 72.0), ("px", 1.0)];
    let split = UNITS.iter().find_map(|(unit, pixels)| Some((text.strip_suffix(unit)?, pixels)));
    let length = split.and_then(|(number, pixels)| Some(number.trim().parse::<f64>().ok()? * pixels));
    let length = length.filter(|length| (1.0..=10_000.0).contains(length));
    length.ok_or_else(|| "a length is a number with mm, cm, in, pt or px, like 84mm".into())
}

impl SheetArguments {
    /// Whether anything was asked for.
    pub fn is_given(&self) -> bool {
        self.width.is_some() || self.font_size.is_some() || self.no_title || self.text
    }

    /// The sheet for a figure, which has this width unless another was asked for.
    pub fn sheet(&self, width: f64, height: Option<f64>) -> Result<Sheet, String> {
        /// Widths of a drawing whose small text has 12 pixels, between which it can be read and made.
        const WIDTHS: std::ops::RangeInclusive<f64> = 240.0..=4_000.0;
        let free = Sheet::default();
        let text = self.font_size.unwrap_or(if self.width.is_some() { 7.0 * 96.0 / 72.0 } else { free.text });
        let sheet =
            Sheet { width: self.width.unwrap_or(width), height, text, has_title: !self.no_title, has_text: self.text };
        let in_mm = |width: &f64| (width * sheet.scale() * 25.4 / 96.0).ceil();
        if !WIDTHS.contains(&(sheet.width / sheet.scale())) {
            let (least, most) = (in_mm(WIDTHS.start()), in_mm(WIDTHS.end()));
            return Err(format!("--width: with this size of text it must be from {least}mm to {most}mm"));
        }
        if sheet.height.is_some_and(|height| height / sheet.scale() > *WIDTHS.end()) {
            return Err(format!("--height: with this size of text it must be at most {}mm", in_mm(WIDTHS.end())));
        }
        Ok(sheet)
    }
}

/// Draws and writes figures, and prints their paths.
pub(super) fn plot(arguments: &PlotArguments) -> Result<u8, Stop> {
    let sheet = arguments.sheet.sheet(Sheet::default().width, arguments.height)?;
    let mut found = Vec::new();
    for directory in &arguments.directories {
        found.extend(Results::open(directory)?);
    }
    // Everything is checked before anything is written.
    let mut jobs = Vec::new();
    for results in &found {
        let figures = chosen(arguments, results).map_err(about(&results.path().display().to_string()))?;
        jobs.push((results, figures));
    }
    each_figure_is_somewhere(arguments, &jobs)?;
    each_has_its_file(arguments, &jobs)?;
    each_has_room(&sheet, &jobs)?;
    let mut written = String::new();
    for (results, figures) in &jobs {
        for figure in figures {
            let paths = write(arguments, &sheet, results, figure)?;
            written.extend(paths.iter().map(|path| format!("{}\n", path.display())));
            if arguments.sheet.no_title {
                say(&format!("{}: {}. {} {}", figure.name, figure.title, figure.about, figure.notes.join(" ")));
            }
        }
        if let Some(omissions) = results.omissions() {
            say(&format!("{}: {omissions}", results.path().display()));
        }
        if arguments.figure.is_empty() && arguments.y.is_none() {
            say_absent(results, figures);
        }
    }
    print_data(written.as_bytes())
}

/// The requested figures that the results have.
fn chosen(arguments: &PlotArguments, results: &Results) -> Result<Vec<Figure>, String> {
    if let (Some(y), Some(x)) = (&arguments.y, &arguments.x) {
        return match results {
            Results::Sweep(sweep) => Ok(vec![figures::against(sweep, y, x, arguments.by.as_deref())?]),
            Results::Run(_) => Ok(Vec::new()),
        };
    }
    let mut all = figures::all(results);
    if !arguments.figure.is_empty() {
        all.retain(|figure| arguments.figure.contains(&figure.name));
    }
    Ok(all)
}

/// A requested figure that none of the results has is an error.
fn each_figure_is_somewhere(arguments: &PlotArguments, jobs: &[(&Results, Vec<Figure>)]) -> Result<(), String> {
    if arguments.y.is_some() && jobs.iter().all(|(_, figures)| figures.is_empty()) {
        return Err("--y and --x need results of a sweep; these are of one run".into());
    }
    for name in &arguments.figure {
        if jobs.iter().any(|(_, figures)| figures.iter().any(|figure| figure.name == *name)) {
            continue;
        }
        let mut known: Vec<String> = Vec::new();
        for (results, _) in jobs {
            known.extend(figures::all(results).into_iter().map(|figure| figure.name));
        }
        known.dedup();
        let hint = match nearest(name, known.iter().map(String::as_str)) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("there are {}", known.join(", ")),
        };
        return Err(format!("no figure `{name}` of these results; {hint}"));
    }
    Ok(())
}

/// A figure is never higher than it was asked to be.
fn each_has_room(sheet: &Sheet, jobs: &[(&Results, Vec<Figure>)]) -> Result<(), String> {
    let Some(height) = sheet.height else { return Ok(()) };
    for figure in jobs.iter().flat_map(|(_, figures)| figures) {
        let least = plot::height(figure, sheet);
        if least > height + 0.5 {
            return Err(format!("--height: {} needs {}mm", figure.name, (least * 25.4 / 96.0).ceil()));
        }
    }
    Ok(())
}

/// Figures of two results must not have the same path.
fn each_has_its_file(arguments: &PlotArguments, jobs: &[(&Results, Vec<Figure>)]) -> Result<(), String> {
    let mut taken: Vec<((PathBuf, String), &Path)> = Vec::new();
    for (results, figures) in jobs {
        for figure in figures {
            let place = place(arguments, results, figure);
            if let Some((_, other)) = taken.iter().find(|(known, _)| *known == place) {
                let (one, other, file) = (results.path().display(), other.display(), place.0.join(&place.1));
                return Err(format!("figures of {other} and {one} would both be {}", file.display()));
            }
            taken.push((place, results.path()));
        }
    }
    Ok(())
}

fn say_absent(results: &Results, figures: &[Figure]) {
    let is_absent = |name: &&str| !figures.iter().any(|figure| figure.name == *name);
    let absent: Vec<&str> = figures::names(results).into_iter().filter(is_absent).collect();
    if !absent.is_empty() {
        say(&format!("{}: nothing to show for {}", results.path().display(), absent.join(", ")));
    }
}

/// Writes a figure in the requested formats; returns the paths.
fn write(
    arguments: &PlotArguments,
    sheet: &Sheet,
    results: &Results,
    figure: &Figure,
) -> Result<Vec<PathBuf>, OutputError> {
    let (directory, stem) = place(arguments, results, figure);
    fs::create_dir_all(&directory)
        .map_err(|error| OutputError { path: directory.clone(), reason: error.to_string() })?;
    let mut paths = Vec::new();
    let mut keep = |extension: &str, bytes: &[u8]| {
        let path = directory.join(format!("{stem}.{extension}"));
        paths.push(path.clone());
        write_new(&path, bytes)
    };
    if arguments.format != Form::Png {
        keep("svg", &plot::svg(figure, sheet))?;
    }
    if arguments.format != Form::Svg {
        keep("png", &plot::png(figure, sheet))?;
    }
    Ok(paths)
}

/// The directory and the stem of the files of a figure.
fn place(arguments: &PlotArguments, results: &Results, figure: &Figure) -> (PathBuf, String) {
    let path = results.path();
    let beside = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let directory = arguments.out.clone().unwrap_or_else(|| beside.join("figures"));
    let stem = match results {
        Results::Run(run) => format!("run-{}-{}", run.summary["seed"], figure.name),
        Results::Sweep(_) => figure.name.clone(),
    };
    (directory, stem)
}
