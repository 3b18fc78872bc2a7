//! Writes the figures of results to files.

use std::fs;
use std::path::{Path, PathBuf};

use dynamo_sim_data::nearest;
use dynamo_sim_plot::Drawing;
use dynamo_sim_results::files::{NewFile, create_directory, output_error, replace_all, write_batch};
use dynamo_sim_scenario::show::BuiltIn;
use dynamo_sim_view::figures;

use super::output_paths::{self, Location};
use crate::api::files::overwrite_guard::{check_overwrite, check_own_output, check_same_kind};
use crate::api::{Error, Figure, FigureChoice, FigureEdits, FigureScope, Layout, Results};

/// The file formats of figures.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[non_exhaustive]
pub enum ImageFormat {
    /// SVG
    Svg,
    /// PNG with twice the resolution
    Png,
    /// SVG and PNG; for a table, CSV, Markdown and LaTeX
    #[default]
    Both,
    /// PDF with the font embedded
    Pdf,
    /// The data, with a row for each point
    Csv,
    /// Markdown, for a table
    #[cfg_attr(feature = "cli", value(alias = "md"))]
    Markdown,
    /// LaTeX with booktabs, for a table
    #[cfg_attr(feature = "cli", value(alias = "tex"))]
    Latex,
}

impl ImageFormat {
    /// Renders a figure, and returns the extension and content of each file.
    fn render(self, figure: &Figure, layout: &Layout) -> Result<Vec<(&'static str, Vec<u8>)>, Error> {
        Ok(match self {
            ImageFormat::Svg => vec![("svg", figure.svg(layout)?.into_bytes())],
            ImageFormat::Png => vec![("png", figure.png(layout)?)],
            ImageFormat::Both if figure.table().is_ok() => {
                let outputs = [ImageFormat::Csv, ImageFormat::Markdown, ImageFormat::Latex]
                    .map(|format| format.render(figure, layout));
                outputs.into_iter().collect::<Result<Vec<_>, _>>()?.concat()
            }
            ImageFormat::Both => {
                [ImageFormat::Svg.render(figure, layout)?, ImageFormat::Png.render(figure, layout)?].concat()
            }
            ImageFormat::Pdf => vec![("pdf", figure.pdf(layout)?)],
            ImageFormat::Csv => vec![("csv", figure.csv())],
            ImageFormat::Markdown => vec![("md", figure.markdown(layout)?.into_bytes())],
            ImageFormat::Latex => vec![("tex", figure.latex(layout)?.into_bytes())],
        })
    }

    /// Returns the format with this name or file extension.
    fn from_name(name: &str) -> Option<ImageFormat> {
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

    fn is_table_only(self) -> bool {
        matches!(self, ImageFormat::Markdown | ImageFormat::Latex)
    }
}

/// Options for [`plot_all`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct PlotOptions {
    /// The output directory; by default `figures` beside the results. A path that ends in `.svg`, `.png`, `.pdf`,
    /// `.csv`, `.md` or `.tex` is the file of a single figure, unless it is a directory already.
    pub out: Option<PathBuf>,
    /// The figures to draw. Those that are empty or flat are drawn only if they are named.
    pub figures: FigureChoice,
    /// The file formats.
    pub format: ImageFormat,
    /// Sizes and titles.
    pub layout: Layout,
    /// The settings and the latency percentile that the figures show.
    pub scope: FigureScope,
    /// Changes to labels and axes, and reference curves to add.
    pub edits: FigureEdits,
    /// Whether a figure may replace any file. Otherwise it replaces only an earlier figure, or a file of the same kind
    /// that `out` names.
    pub overwrite: bool,
}

impl PlotOptions {
    /// Returns these options with the kind defaulting to `table` if the output is LaTeX or Markdown. If `out` names a
    /// single file, `file_format` is the format that its extension implies.
    fn with_implied_table(&self, file_format: Option<ImageFormat>) -> PlotOptions {
        let mut options = self.clone();
        if file_format.unwrap_or(self.format).is_table_only() && !matches!(self.figures, FigureChoice::Named(_)) {
            options.scope.kind.get_or_insert("table".into());
        }
        options
    }

    /// Returns the path and format of the single output file, or `None` if `out` does not name a file.
    fn single_file(&self) -> Result<Option<(&Path, ImageFormat)>, Error> {
        let is_directory = |path: &Path| path.is_dir() || path.to_string_lossy().ends_with(std::path::is_separator);
        let Some(path) = self.out.as_deref().filter(|path| !is_directory(path)) else { return Ok(None) };
        let invalid = |reason: &str| Err(Error::input(format!("--out {}: {reason}", path.display())));
        let extension = path.extension().unwrap_or_default().to_string_lossy().to_lowercase();
        if ["eps", "jpg", "jpeg", "tiff"].contains(&extension.as_str()) {
            return invalid("the file extension must be .svg, .png, .pdf or .csv");
        }
        let Some(format) = ImageFormat::from_name(&extension) else { return Ok(None) };
        if ![format, ImageFormat::default()].contains(&self.format) {
            return invalid("the file extension conflicts with --format; omit --format");
        }
        Ok(Some((path, format)))
    }
}

/// The output of [`plot_all`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Plots {
    /// The paths of the files that were written.
    pub paths: Vec<PathBuf>,
    /// The captions of figures without titles, and notes on what could not be drawn.
    pub notes: Vec<String>,
}

impl Results {
    /// Writes all figures to a directory as SVG and PNG, and returns their paths.
    ///
    /// # Errors
    ///
    /// See [`plot_all`].
    pub fn plot(&self, directory: impl Into<PathBuf>) -> Result<Vec<PathBuf>, Error> {
        Ok(plot_all([self], &PlotOptions { out: Some(directory.into()), ..PlotOptions::default() })?.paths)
    }

    fn directory(&self) -> &Path {
        self.path().unwrap_or(Path::new(self.name()))
    }
}

/// Results, each with its selected figures.
type FiguresByResults<'a> = [(&'a Results, Vec<Figure>)];

/// Writes the figures of several results. Everything is validated before anything is written.
///
/// # Errors
///
/// - [`Error::Input`] if an option or edit is invalid, if a requested figure exists in none of the results, if `out`
///   names a file but there is not exactly one figure, if two figures would have the same path, or if a file would
///   overwrite an input, finished results or, without `overwrite`, a file of the user's.
/// - [`Error::Stored`] if a result file is missing, damaged or has changed.
/// - [`Error::Output`] if a directory or file cannot be written.
pub fn plot_all<'a>(results: impl IntoIterator<Item = &'a Results>, options: &PlotOptions) -> Result<Plots, Error> {
    let (file, file_format) = options.single_file()?.unzip();
    let options = &options.with_implied_table(file_format);
    let PlotOptions { format, layout, edits, .. } = options;
    layout.figure_sheet().map_err(Error::input)?;
    let mut notes = Vec::new();
    let mut selected = figures_to_plot(results, options, &mut notes)?;
    if options.figures.is_unnamed() {
        omit_oversized_overviews(&mut selected, layout, &mut notes);
    }
    notes.extend(edits.apply(selected.iter_mut().flat_map(|(_, figures)| figures))?);
    for (_, figures) in &mut selected {
        super::regroup_figures(figures);
    }

    let targets = output_paths::output_locations(
        &selected.iter().map(|(results, _)| *results).collect::<Vec<_>>(),
        options.out.as_deref(),
    );
    match file {
        Some(file) => require_single_figure(file, &selected)?,
        None => require_distinct_paths(&targets, &selected)?,
    }
    // Two tables in one paper need different LaTeX labels.
    for figure in selected.iter_mut().flat_map(|(_, figures)| figures) {
        if let (Drawing::Table(table), Some(stem)) = (&mut figure.drawing, file.and_then(Path::file_stem)) {
            table.name = stem.to_string_lossy().into();
        }
    }
    let format_of = |figure: &Figure| match (file_format, figure.format.as_deref().and_then(ImageFormat::from_name)) {
        (Some(from_extension), _) => from_extension,
        (None, Some(from_show)) if *format == ImageFormat::default() => from_show,
        (None, _) => *format,
    };
    for figure in selected.iter().flat_map(|(_, figures)| figures) {
        figure.render_options(layout)?;
        if format_of(figure).is_table_only() {
            figure.table()?;
        }
    }

    let references: Vec<_> = edits.references.iter().map(|reference| &reference.name).collect();
    let mut new_files = Vec::new();
    for ((results, rendered), location) in selected.iter().zip(&targets) {
        for figure in rendered {
            for (extension, bytes) in format_of(figure).render(figure, layout)? {
                let name = format!("{}.{extension}", figure.name());
                for path in file.map_or_else(|| location.paths(&name), |file| vec![file.into()]) {
                    check_overwrite(&path, &references)?;
                    results.check_output(&path)?;
                    match file {
                        _ if options.overwrite => {}
                        Some(_) => check_same_kind(&path, &bytes)?,
                        None => check_own_output(&path, &bytes)?,
                    }
                    new_files.push(NewFile::new(path, bytes.clone()));
                }
            }
            if layout.or(&figure.layout).no_title {
                notes.push(format!("{}: {}", figure.name(), figure.caption()));
            }
        }
        notes.extend(results.figure_notes(rendered, options, location)?);
    }

    for NewFile { path, .. } in &new_files {
        let directory = path.parent().unwrap_or(Path::new(""));
        let created = if options.out.is_some() { fs::create_dir_all(directory) } else { create_directory(directory) };
        created.map_err(output_error(directory))?;
    }
    match file {
        Some(_) => write_batch(&new_files)?,
        None => replace_all(&new_files)?,
    }
    Ok(Plots { paths: new_files.into_iter().map(|file| file.path).collect(), notes })
}

/// Builds the figures of each result. Fails if the options request a figure that no result has.
fn figures_to_plot<'a>(
    results: impl IntoIterator<Item = &'a Results>,
    options: &PlotOptions,
    notes: &mut Vec<String>,
) -> Result<Vec<(&'a Results, Vec<Figure>)>, Error> {
    let PlotOptions { figures: choice, scope, .. } = options;
    let mut selected = Vec::new();
    let mut deferred_errors = Vec::new();
    let mut all_results = Vec::from_iter(results);
    // A topic, such as `hints`, is drawn as one scorecard per result. Skip single runs if there is a sweep: its
    // scorecard makes theirs redundant, and `--out FILE` takes only one figure.
    if choice.has_only_topic_cards(scope) && all_results.iter().any(|results| results.is_sweep()) {
        all_results.retain(|results| results.is_sweep());
    }
    for results in all_results {
        // Users' scripts expect the files to exist, so pass `true` to include figures that have little data.
        match results.select_figures(choice, scope, true) {
            Ok(mut built) => {
                results.require_percentile_effect(&built.figures, options)?;
                if *choice == FigureChoice::All && scope.kind.is_none() {
                    results.omit_flat_figures(&mut built, scope)?;
                }
                notes.extend([built.notes, built.omitted].concat());
                if !built.others.is_empty() {
                    let (directory, names) = (results.directory().display(), built.others.join(", "));
                    notes.push(format!("{directory}: --all or --figure NAME draws more: {names}"));
                }
                selected.push((results, built.figures));
            }
            // A single run beside a sweep may lack the sweep's figures, so its error is deferred.
            Err(error) if !results.is_sweep() => deferred_errors.push(error),
            Err(error) => return Err(error),
        }
    }

    let is_empty = selected.iter().all(|(_, figures)| figures.is_empty());
    if is_empty && !deferred_errors.is_empty() {
        return Err(deferred_errors.remove(0));
    }
    notes.extend(deferred_errors.iter().map(Error::to_string));
    let window = scope.window.as_ref().filter(|name| *name != "all");
    if is_empty && window.is_some() && choice.is_unnamed() {
        return Err(Error::input(
            "--window: none of the built-in figures for these results can be restricted to a window; use --y to \
             plot a metric",
        ));
    }
    if is_empty && scope.medians && choice.is_unnamed() && selected.iter().any(|(results, _)| results.is_sweep()) {
        return Err(Error::input(
            "--medians: the built-in figures for these results pool the runs; use --y to plot a metric",
        ));
    }
    if (!scope.only.is_empty() || scope.percentile.is_some() || scope.medians)
        && !selected.iter().any(|(results, _)| results.is_sweep())
    {
        return Err(Error::input(
            "--medians, --where and --percentile require the results of a sweep, not of a single run",
        ));
    }
    require_each_figure(choice, scope, &selected)?;
    Ok(selected)
}

/// Removes each `overview` that does not fit the layout. Its size grows with the number of columns and phases, and must
/// not prevent the other figures.
fn omit_oversized_overviews(selected: &mut FiguresByResults<'_>, layout: &Layout, notes: &mut Vec<String>) {
    for (results, drawn) in selected {
        let Some(index) = drawn.iter().position(|figure| figure.name() == figures::OVERVIEW) else { continue };
        if let Err(error) = drawn[index].render_options(layout) {
            notes.push(format!("{}: not drawn: {error}", results.directory().display()));
            drawn.remove(index);
        }
    }
}

impl Results {
    /// Returns notes on the figures' names, their size, and what they lack.
    fn figure_notes(&self, drawn: &[Figure], options: &PlotOptions, location: &Location) -> Result<Vec<String>, Error> {
        let tables = self.tables()?;
        let is_all = options.figures.is_unnamed() && options.scope.kind.is_none();
        let mut notes = Vec::new();
        let prefix = &location.prefixes[0];
        if let Some(later) = &location.superseded_by {
            notes
                .push(format!("these results are older than {}; their figures begin with `{prefix}`", later.display()));
        }
        if options.figures != FigureChoice::All {
            notes.extend(self.oversize_notes(drawn, options));
        }
        notes.extend(tables.omissions());
        if is_all && options.scope.window.as_ref().is_some_and(|name| name != "all" || self.has_phases()) {
            let mut absent = figures::names(tables);
            absent.retain(|name| {
                BuiltIn::refuses_window(name) && !name.starts_with("latency") && !name.starts_with("fault-")
            });
            notes.push(format!("these figures cannot be restricted to a window: {}", absent.join(", ")));
        }
        if is_all && drawn.is_empty() {
            notes.push(figures::custom_figure_hint(tables));
        }
        Ok(notes.iter().map(|note| format!("{}: {note}", self.directory().display())).collect())
    }

    /// Fails if `--percentile` changes none of the drawn figures of a sweep.
    fn require_percentile_effect(&self, drawn: &[Figure], options: &PlotOptions) -> Result<(), Error> {
        let Some(requested) = options.scope.percentile.as_ref().filter(|_| self.is_sweep() && !drawn.is_empty()) else {
            return Ok(());
        };
        let percentile = Some(if requested.contains("50") { "99" } else { "50" }.into());
        let others = self.select_figures(&options.figures, &FigureScope { percentile, ..options.scope.clone() }, true);
        let is_same = |figures: &[Figure]| {
            figures.iter().map(|figure| &figure.drawing).eq(drawn.iter().map(|figure| &figure.drawing))
        };
        if others.is_ok_and(|others| is_same(&others.figures)) {
            return Err(Error::input("--percentile has no effect on these figures; omit it"));
        }
        Ok(())
    }
}

/// Fails if a requested figure exists in none of the results.
fn require_each_figure(
    choice: &FigureChoice,
    scope: &FigureScope,
    selected: &FiguresByResults<'_>,
) -> Result<(), Error> {
    let mut drawn = selected.iter().flat_map(|(_, figures)| figures);
    let missing = match choice {
        FigureChoice::All | FigureChoice::Main if scope.kind.is_some() && drawn.next().is_none() => {
            return Err(Error::input("a table of a single run requires --by with region, client, node or window"));
        }
        FigureChoice::Metric { .. } | FigureChoice::Metrics { .. } if drawn.next().is_none() => {
            return Err(Error::input(
                "--y and --x require the results of a sweep; for a single run, use --x with time, region, client, \
                 node or window",
            ));
        }
        FigureChoice::Named(names) => {
            let suffix = super::selection::name_suffix(scope.by.as_deref(), scope.window.as_deref());
            let stems = drawn.map(|figure| figure.name().strip_suffix(&suffix).unwrap_or(figure.name()));
            let shown = selected
                .iter()
                .flat_map(|(results, _)| results.configured_figures())
                .map(|figure| figure.name.as_str());
            names.iter().find(|name| !stems.clone().chain(shown.clone()).any(|stem| figures::matches_name(stem, name)))
        }
        _ => None,
    };
    let Some(name) = missing else { return Ok(()) };
    let mut known: Vec<String> = Vec::new();
    for (results, _) in selected {
        known.extend(
            results
                .select_figures(&FigureChoice::All, scope, true)?
                .figures
                .iter()
                .map(|figure| figure.name().to_string()),
        );
    }
    known.dedup();
    let tables = selected.first().map(|(results, _)| results.tables()).transpose()?;
    let prerequisite =
        tables.and_then(|tables| figures::case_sweep_limitation(tables, name)).or(figures::prerequisite(name));
    let hint = match (prerequisite, nearest(name, known.iter().map(String::as_str))) {
        (prerequisite, _) if known.is_empty() && !selected.is_empty() => {
            prerequisite.map_or(String::new(), |prerequisite| format!("{prerequisite}; "))
                + &figures::custom_figure_hint(selected[0].0.tables()?)
        }
        (Some(prerequisite), _) => prerequisite.into(),
        (None, Some(suggestion)) => format!("did you mean `{suggestion}`?"),
        (None, None) => format!("available: {}", known.join(", ")),
    };
    Err(Error::input(format!("these results have no figure `{name}`; {hint}")))
}

fn require_single_figure(file: &Path, selected: &FiguresByResults<'_>) -> Result<(), Error> {
    let names: Vec<&str> = selected.iter().flat_map(|(_, figures)| figures).map(Figure::name).collect();
    let with_figures = selected.iter().filter(|(_, figures)| !figures.is_empty());
    let directories: Vec<_> =
        with_figures.filter_map(|(results, _)| Some(results.path()?.display().to_string())).collect();
    let reason = match names.len() {
        1 => return Ok(()),
        count if directories.len() > 1 => format!(
            "a file can hold only one figure, but there are {count} from the results in {}; plot one of these \
             directories{}",
            directories.join(" and "),
            if count > directories.len() { " with --figure" } else { "" }
        ),
        0 => "these results have no figures".into(),
        count => format!(
            "a file can hold only one figure, but there are {count} ({}); choose one with --figure, or specify a \
             directory",
            names.join(", ")
        ),
    };
    Err(Error::input(format!("--out {}: {reason}", file.display())))
}

/// Fails if the figures of two results would have the same path.
fn require_distinct_paths(targets: &[Location], selected: &FiguresByResults<'_>) -> Result<(), Error> {
    let mut taken: Vec<(PathBuf, &Path)> = Vec::new();
    for ((results, figures), location) in selected.iter().zip(targets) {
        for file in figures.iter().flat_map(|figure| location.paths(figure.name())) {
            if let Some((_, other)) = taken.iter().find(|(path, _)| *path == file) {
                let source = results.directory().display();
                let other = other.display();
                return Err(Error::input(format!(
                    "figures from {other} and {source} would both be written to {}",
                    file.display()
                )));
            }
            taken.push((file, results.directory()));
        }
    }
    Ok(())
}
