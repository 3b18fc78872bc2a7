//! Writes the figures of results into files.

use std::fs;
use std::path::{Path, PathBuf};

use super::inputs::protect_files;
use super::{Error, Figure, FigureChoice, FigureEdits, FigureScope, Layout, Results, figure_files, write_file};
use crate::plot::Drawing;
use crate::results::files::{NewFile, create_directory, failed, replace};
use crate::scenario::errors::nearest;
use crate::scenario::show::options::UNWINDOWED_FIGURES;
use crate::view::figures;

/// The file formats of figures.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[non_exhaustive]
pub enum ImageFormat {
    /// SVG
    Svg,
    /// PNG with twice the resolution
    Png,
    /// SVG and PNG; of a table, CSV, Markdown and LaTeX
    #[default]
    Both,
    /// PDF with the font embedded
    Pdf,
    /// The data, with a row for each mark
    Csv,
    /// Markdown, of a table
    #[cfg_attr(feature = "cli", value(alias = "md"))]
    Markdown,
    /// LaTeX with booktabs, of a table
    #[cfg_attr(feature = "cli", value(alias = "tex"))]
    Latex,
}

impl ImageFormat {
    /// The extension and the content of each file of a figure.
    fn files(self, figure: &Figure, layout: &Layout) -> Result<Vec<(&'static str, Vec<u8>)>, Error> {
        Ok(match self {
            ImageFormat::Svg => vec![("svg", figure.svg(layout)?.into_bytes())],
            ImageFormat::Png => vec![("png", figure.png(layout)?)],
            ImageFormat::Both if figure.table().is_ok() => {
                let all = [ImageFormat::Csv, ImageFormat::Markdown, ImageFormat::Latex]
                    .map(|format| format.files(figure, layout));
                all.into_iter().collect::<Result<Vec<_>, _>>()?.concat()
            }
            ImageFormat::Both => {
                [ImageFormat::Svg.files(figure, layout)?, ImageFormat::Png.files(figure, layout)?].concat()
            }
            ImageFormat::Pdf => vec![("pdf", figure.pdf(layout)?)],
            ImageFormat::Csv => vec![("csv", figure.csv())],
            ImageFormat::Markdown => vec![("md", figure.markdown(layout)?.into_bytes())],
            ImageFormat::Latex => vec![("tex", figure.latex(layout)?.into_bytes())],
        })
    }

    /// The format with this name or file extension.
    fn called(name: &str) -> Option<ImageFormat> {
        Some(match name {
            "svg" => ImageFormat::Svg,
            "png" => ImageFormat::Png,
            "pdf" => ImageFormat::Pdf,
            "csv" => ImageFormat::Csv,
            "md" | "markdown" => ImageFormat::Markdown,
            "tex" | "latex" => ImageFormat::Latex,
            _ => return None,
        })
    }

    fn is_of_tables(self) -> bool {
        matches!(self, ImageFormat::Markdown | ImageFormat::Latex)
    }
}

/// Options of [`plot_all`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct PlotOptions {
    /// The output directory; by default `figures` beside the results. A path that ends in `.svg`, `.png`, `.pdf`,
    /// `.csv`, `.md` or `.tex` is the file of a single figure, unless it is a directory already.
    pub out: Option<PathBuf>,
    /// The figures to draw.
    pub figures: FigureChoice,
    /// The file formats.
    pub format: ImageFormat,
    /// Sizes and titles.
    pub layout: Layout,
    /// The settings and the latency percentile that the figures show.
    pub scope: FigureScope,
    /// Changes to labels and axes, and reference curves to add.
    pub edits: FigureEdits,
}

impl PlotOptions {
    /// Whoever asks for LaTeX or Markdown wants a table. `of_file` is the format that the name of a single file gives.
    fn with_implied_table(&self, of_file: Option<ImageFormat>) -> PlotOptions {
        let mut options = self.clone();
        if of_file.unwrap_or(self.format).is_of_tables() && !matches!(self.figures, FigureChoice::Named(_)) {
            options.scope.kind.get_or_insert("table".into());
        }
        options
    }

    /// The file that `out` names, with its format; `None` if it is a directory.
    fn single_file(&self) -> Result<Option<(&Path, ImageFormat)>, Error> {
        let is_directory = |path: &Path| path.is_dir() || path.to_string_lossy().ends_with(std::path::is_separator);
        let Some(path) = self.out.as_deref().filter(|path| !is_directory(path)) else { return Ok(None) };
        let refused = |reason: &str| Err(Error::input(format!("--out {}: {reason}", path.display())));
        let extension = path.extension().unwrap_or_default().to_string_lossy().to_lowercase();
        if ["eps", "jpg", "jpeg", "tiff"].contains(&extension.as_str()) {
            return refused("the file of a figure must end in .svg, .png, .pdf or .csv");
        }
        let Some(format) = ImageFormat::called(&extension) else { return Ok(None) };
        if ![format, ImageFormat::default()].contains(&self.format) {
            return refused("its ending contradicts --format; leave that option out");
        }
        Ok(Some((path, format)))
    }
}

/// What [`plot_all`] has written.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Plots {
    /// The paths of the files that were written.
    pub paths: Vec<PathBuf>,
    /// The captions of figures without titles, and what could not be drawn.
    pub notes: Vec<String>,
}

impl Results {
    /// Writes all figures into a directory as SVG and PNG, and returns their paths.
    pub fn plot(&self, directory: impl Into<PathBuf>) -> Result<Vec<PathBuf>, Error> {
        Ok(plot_all([self], &PlotOptions { out: Some(directory.into()), ..PlotOptions::default() })?.paths)
    }

    fn directory(&self) -> &Path {
        self.path().unwrap_or(Path::new(self.name()))
    }
}

/// Results with their chosen figures.
type Drawings<'a> = [(&'a Results, Vec<Figure>)];

/// Writes the figures of several results. Everything is checked before anything is written.
pub fn plot_all<'a>(results: impl IntoIterator<Item = &'a Results>, options: &PlotOptions) -> Result<Plots, Error> {
    let (file, file_format) = options.single_file()?.unzip();
    let options = &options.with_implied_table(file_format);
    let PlotOptions { format, layout, edits, .. } = options;
    layout.figure_sheet().map_err(Error::input)?;
    let mut notes = Vec::new();
    let mut chosen = figures_to_plot(results, options, &mut notes)?;
    notes.extend(edits.apply(chosen.iter_mut().flat_map(|(_, figures)| figures))?);
    for (_, figures) in &mut chosen {
        super::figures::reunite(figures);
    }

    let targets =
        figure_files::targets(&chosen.iter().map(|(results, _)| *results).collect::<Vec<_>>(), options.out.as_deref());
    match file {
        Some(file) => require_single_figure(file, &chosen)?,
        None => require_distinct_paths(&targets, &chosen)?,
    }
    // Two tables of one paper need different labels.
    for figure in chosen.iter_mut().flat_map(|(_, figures)| figures) {
        if let (Drawing::Table(table), Some(stem)) = (&mut figure.drawing, file.and_then(Path::file_stem)) {
            table.name = stem.to_string_lossy().into();
        }
    }
    let format_of = |figure: &Figure| match (file_format, figure.format.as_deref().and_then(ImageFormat::called)) {
        (Some(of_file), _) => of_file,
        (None, Some(of_figure)) if *format == ImageFormat::default() => of_figure,
        (None, _) => *format,
    };
    for figure in chosen.iter().flat_map(|(_, figures)| figures) {
        figure.sheet(layout)?;
        if format_of(figure).is_of_tables() {
            figure.table()?;
        }
    }

    let references: Vec<_> = edits.references.iter().map(|reference| &reference.name).collect();
    let mut new_files = Vec::new();
    for ((results, drawn), (directory, prefix)) in chosen.iter().zip(&targets) {
        for figure in drawn {
            for (extension, bytes) in format_of(figure).files(figure, layout)? {
                let name = format!("{prefix}{}.{extension}", figure.name());
                let path = file.map_or_else(|| directory.join(name), Path::to_path_buf);
                protect_files(&path, &references)?;
                new_files.push(NewFile { path, bytes });
            }
            if layout.or(&figure.layout).no_title {
                notes.push(format!("{}: {}", figure.name(), figure.caption()));
            }
        }
        notes.extend(results.guide(drawn, options, prefix)?);
    }

    let mut paths = Vec::new();
    for NewFile { path, bytes } in new_files {
        let directory = path.parent().unwrap_or(Path::new(""));
        let made = if options.out.is_some() { fs::create_dir_all(directory) } else { create_directory(directory) };
        made.map_err(failed(directory))?;
        match file {
            Some(_) => write_file(&path, bytes)?,
            None => replace(&path, &bytes)?,
        }
        paths.push(path);
    }
    Ok(Plots { paths, notes })
}

/// The figures of each result. It is an error if the options ask for one that no result has.
fn figures_to_plot<'a>(
    results: impl IntoIterator<Item = &'a Results>,
    options: &PlotOptions,
    notes: &mut Vec<String>,
) -> Result<Vec<(&'a Results, Vec<Figure>)>, Error> {
    let PlotOptions { figures: choice, scope, .. } = options;
    let mut chosen = Vec::new();
    let mut refusals = Vec::new();
    let mut all_results = Vec::from_iter(results);
    // The card of a sweep makes those of single runs beside it redundant, and `--out FILE` takes only one figure.
    if choice.has_only_topic_cards(scope) && all_results.iter().any(|results| results.is_sweep()) {
        all_results.retain(|results| results.is_sweep());
    }
    for results in all_results {
        // Scripts rely on the files, so even a figure of little data is written.
        match results.chosen_figures(choice, scope, true) {
            Ok(drawn) => {
                notes.extend([drawn.notes, drawn.left_out, results.idle_options(&drawn.figures, options)].concat());
                chosen.push((results, drawn.figures));
            }
            // A single run beside a sweep may lack the sweep's figures, so its error is deferred.
            Err(error) if !results.is_sweep() => refusals.push(error),
            Err(error) => return Err(error),
        }
    }

    let is_empty = chosen.iter().all(|(_, figures)| figures.is_empty());
    if is_empty && !refusals.is_empty() {
        return Err(refusals.remove(0));
    }
    notes.extend(refusals.iter().map(Error::to_string));
    let window = scope.window.as_ref().filter(|name| *name != "all");
    if is_empty && window.is_some() && *choice == FigureChoice::All {
        return Err(Error::input(
            "--window: no built-in figure of these results can be narrowed to it; --y draws any number",
        ));
    }
    if (!scope.only.is_empty() || scope.percentile.is_some() || scope.medians)
        && !chosen.iter().any(|(results, _)| results.is_sweep())
    {
        return Err(Error::input("--medians, --where and --percentile need results of a sweep, not of a single run"));
    }
    require_each_figure(choice, scope, &chosen)?;
    Ok(chosen)
}

/// Of more figures than this, `plot` names the few to look at.
const LEADING_MAX: usize = 3;

impl Results {
    /// Which of the drawn figures to look at first, and what is missing from them. `prefix` begins their file names.
    fn guide(&self, drawn: &[Figure], options: &PlotOptions, prefix: &str) -> Result<Vec<String>, Error> {
        let tables = self.tables()?;
        let is_all = options.figures == FigureChoice::All && options.scope.kind.is_none();
        let mut notes = Vec::new();
        if is_all && drawn.len() > LEADING_MAX {
            let is_shown =
                |figure: &Figure| self.shown_figures().iter().any(|shown| figure.name().starts_with(&shown.name));
            let count = match drawn.iter().take_while(|figure| is_shown(figure)).count() {
                0 if self.is_sweep() => LEADING_MAX,
                shown => shown.max(1),
            };
            let names = drawn.iter().map(Figure::name).filter(|name| !figures::HALVES.contains(name)).take(count);
            notes.push(format!(
                "look first at {}",
                names.map(|name| format!("{prefix}{name}")).collect::<Vec<_>>().join(", ")
            ));
        }
        notes.extend(tables.omissions());
        if is_all && options.scope.window.as_ref().is_some_and(|name| name != "all") {
            let mut absent = figures::names(tables);
            absent.retain(|name| {
                UNWINDOWED_FIGURES.contains(name) && !name.starts_with("latency") && !name.starts_with("fault-")
            });
            notes.push(format!("cannot be narrowed to a window: {}", absent.join(", ")));
        }
        if is_all && drawn.is_empty() {
            notes.push(figures::custom_figure_hint(tables));
        }
        Ok(notes.iter().map(|note| format!("{}: {note}", self.directory().display())).collect())
    }

    /// Says which of the options `--percentile` and `--medians` change none of the drawn figures.
    fn idle_options(&self, drawn: &[Figure], options: &PlotOptions) -> Vec<String> {
        let scope = &options.scope;
        let other = scope.percentile.as_ref().map(|asked| if asked.contains("50") { "99" } else { "50" }.into());
        let variants = [
            ("--percentile", FigureScope { percentile: other, ..scope.clone() }),
            ("--medians", FigureScope { medians: false, ..scope.clone() }),
        ];
        let is_idle = |other: &FigureScope| {
            let Ok(others) = self.chosen_figures(&options.figures, other, true) else { return false };
            others.figures.iter().map(|figure| &figure.drawing).eq(drawn.iter().map(|figure| &figure.drawing))
        };
        let idle = variants.iter().filter(|(_, other)| other != scope && !drawn.is_empty() && is_idle(other));
        idle.map(|(option, _)| format!("{}: {option} changes none of these figures", self.directory().display()))
            .collect()
    }
}

/// Fails if a requested figure exists in none of the results.
fn require_each_figure(choice: &FigureChoice, scope: &FigureScope, chosen: &Drawings<'_>) -> Result<(), Error> {
    let mut drawn = chosen.iter().flat_map(|(_, figures)| figures);
    let missing = match choice {
        FigureChoice::All if scope.kind.is_some() && drawn.next().is_none() => {
            return Err(Error::input(
                "a table needs results of a sweep; for a single run, --by takes region, client, node or window",
            ));
        }
        FigureChoice::Metric { .. } | FigureChoice::Metrics { .. } if drawn.next().is_none() => {
            return Err(Error::input(
                "--y and --x need results of a sweep; for a single run, --x takes time, region, client, node or window",
            ));
        }
        FigureChoice::Named(names) => {
            let ending = super::figure_choice::name_ending(scope.by.as_deref(), scope.window.as_deref());
            let stems = drawn.map(|figure| figure.name().strip_suffix(&ending).unwrap_or(figure.name()));
            let shown =
                chosen.iter().flat_map(|(results, _)| results.shown_figures()).map(|figure| figure.name.as_str());
            names.iter().find(|name| !stems.clone().chain(shown.clone()).any(|stem| figures::matches_name(stem, name)))
        }
        _ => None,
    };
    let Some(name) = missing else { return Ok(()) };
    let mut known: Vec<String> = Vec::new();
    for (results, _) in chosen {
        known.extend(
            results
                .chosen_figures(&FigureChoice::All, scope, true)?
                .figures
                .iter()
                .map(|figure| figure.name().to_string()),
        );
    }
    known.dedup();
    let tables = chosen.first().map(|(results, _)| results.tables()).transpose()?;
    let needs = tables.and_then(|tables| figures::obstacle_of_cases(tables, name)).or(figures::prerequisite(name));
    let hint = match (needs, nearest(name, known.iter().map(String::as_str))) {
        (needs, _) if known.is_empty() && !chosen.is_empty() => {
            needs.map_or(String::new(), |needs| format!("{needs}; "))
                + &figures::custom_figure_hint(chosen[0].0.tables()?)
        }
        (Some(needs), _) => needs.into(),
        (None, Some(near)) => format!("did you mean `{near}`?"),
        (None, None) => format!("available: {}", known.join(", ")),
    };
    Err(Error::input(format!("these results have no figure `{name}`; {hint}")))
}

fn require_single_figure(file: &Path, chosen: &Drawings<'_>) -> Result<(), Error> {
    let names: Vec<&str> = chosen.iter().flat_map(|(_, figures)| figures).map(Figure::name).collect();
    let with_figures = chosen.iter().filter(|(_, figures)| !figures.is_empty());
    let directories: Vec<_> =
        with_figures.filter_map(|(results, _)| Some(results.path()?.display().to_string())).collect();
    let reason = match names.len() {
        1 => return Ok(()),
        count if directories.len() > 1 => format!(
            "a file holds one figure, but there are {count}, of the results in {}; plot one of these directories{}",
            directories.join(" and "),
            if count > directories.len() { " with --figure" } else { "" }
        ),
        0 => "these results have no figure".into(),
        count => format!(
            "a file holds one figure, but there are {count} ({}); choose one with --figure, or give a directory",
            names.join(", ")
        ),
    };
    Err(Error::input(format!("--out {}: {reason}", file.display())))
}

/// Fails if the figures of two results would have the same path.
fn require_distinct_paths(targets: &[(PathBuf, String)], chosen: &Drawings<'_>) -> Result<(), Error> {
    let mut taken: Vec<(PathBuf, &Path)> = Vec::new();
    for ((results, figures), (directory, prefix)) in chosen.iter().zip(targets) {
        for figure in figures {
            let file = directory.join(format!("{prefix}{}", figure.name()));
            if let Some((_, other)) = taken.iter().find(|(known, _)| *known == file) {
                let source = results.directory().display();
                let other = other.display();
                return Err(Error::input(format!("figures of {other} and {source} would both be {}", file.display())));
            }
            taken.push((file, results.directory()));
        }
    }
    Ok(())
}
