//! Bindings for figures, which the Python package can render again with different options.

use std::path::PathBuf;

use pyo3::prelude::*;

use dynamo_sim::{Error, Figure, FigureChoice, FigureEdits, FigureScope, InputFile, Layout, Results, write_file};

use crate::error::{to_output_error, without_gil};

#[pyclass(frozen)]
pub struct Drawing(pub Figure);

/// The options of `plot` that change a figure after it is built.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
struct RenderOptions {
    width: Option<String>,
    height: Option<String>,
    font_size: Option<String>,
    has_title: bool,
    title: Option<String>,
    text: bool,
    rename: Vec<String>,
    style: Vec<String>,
    x_axis: Option<String>,
    y_axis: Option<String>,
    references: Vec<PathBuf>,
}

impl RenderOptions {
    fn layout(&self) -> Result<Layout, Error> {
        let length = |text: &Option<String>| text.as_deref().map(Layout::length).transpose();
        let mut layout = Layout::default();
        layout.width = length(&self.width)?;
        layout.height = length(&self.height)?;
        layout.font_size = length(&self.font_size)?;
        layout.no_title = !self.has_title;
        layout.keep_text = self.text;
        Ok(layout)
    }

    fn into_edits(self) -> Result<FigureEdits, Error> {
        let mut edits = FigureEdits::default();
        edits.title = self.title;
        edits.rename = self.rename;
        edits.x_axis = self.x_axis;
        edits.y_axis = self.y_axis;
        edits.style = self.style;
        edits.references = self.references.iter().map(InputFile::load).collect::<Result<_, _>>()?;
        Ok(edits)
    }
}

#[pymethods]
impl Drawing {
    fn name(&self) -> &str {
        self.0.name()
    }

    /// Returns the figure's title, SVG, caption and CSV.
    fn parts(&self, py: Python<'_>) -> PyResult<(&str, String, String, Vec<u8>)> {
        let figure = &self.0;
        without_gil(py, || Ok((figure.title(), figure.svg(&Layout::default())?, figure.caption(), figure.csv())))
    }

    /// Writes the figure as `pdf`, `png`, `csv`, `md`, `tex` or otherwise SVG. Returns notices about the options.
    fn save(&self, py: Python<'_>, path: PathBuf, format: &str, options: RenderOptions) -> PyResult<Vec<String>> {
        let mut figure = self.0.clone();
        let (layout, notices) =
            without_gil(py, || Ok((options.layout()?, options.into_edits()?.apply([&mut figure])?)))?;
        figure.check_output(&path).map_err(|error| to_output_error(py, &error))?;
        without_gil(py, || {
            let bytes = match format {
                "pdf" => figure.pdf(&layout)?,
                "png" => figure.png(&layout)?,
                "csv" => figure.csv(),
                "md" => figure.markdown(&layout)?.into_bytes(),
                "tex" => figure.latex(&layout)?.into_bytes(),
                _ => figure.svg(&layout)?.into_bytes(),
            };
            write_file(path, bytes)?;
            Ok(notices)
        })
    }
}

/// The name of a figure, or the options `y`, `x`, `by`, `tail`, `kind` and `baseline` of a custom one.
#[derive(FromPyObject)]
pub enum FigureSelector {
    Named(String),
    Metric(Vec<String>, Option<String>, Option<String>, bool, Option<String>, Vec<(String, String)>, bool),
}

/// Builds the selected figures for the results in a directory, or all figures if `choice` is `None`.
#[pyfunction]
pub fn drawings(
    py: Python<'_>,
    directory: &str,
    choice: Option<FigureSelector>,
    only: Vec<(String, String)>,
    percentile: Option<String>,
    window: Option<String>,
    medians: bool,
) -> PyResult<Vec<Drawing>> {
    let mut scope = FigureScope::default();
    let choice = match choice {
        None => FigureChoice::All,
        Some(FigureSelector::Named(name)) => FigureChoice::Named(vec![name]),
        Some(FigureSelector::Metric(y, x, by, tail, kind, baseline, has_intervals)) => {
            scope.no_intervals = !has_intervals;
            scope.tail = tail;
            scope.kind = kind;
            scope.baseline = baseline;
            FigureChoice::Metrics { y, x, by }
        }
    };
    scope.only = only;
    scope.percentile = percentile;
    scope.window = window;
    scope.medians = medians;
    without_gil(py, || Ok(Results::open(directory)?.figures_with(&choice, &scope)?.into_iter().map(Drawing).collect()))
}
