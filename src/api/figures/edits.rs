//! Edits figures for publication: labels, styles, axes and reference curves.

use std::collections::BTreeSet;

use dynamo_sim_core::measure::humanize::{pluralize, truncated_list};
use dynamo_sim_data::{InputError, nearest};
use dynamo_sim_plot::{DataRecord, Drawing, has_glyph};
use dynamo_sim_scenario::files::{Reference, read as read_reference};
use dynamo_sim_scenario::show::{AxisOverride, StyleOverride};
use dynamo_sim_view::figures::{parse_rename_rule, rename, restyle};

use super::reference_curves;
use crate::api::{Error, Figure, InputFile};

/// The maximum number of markers for one setting. A series with more points is treated as a curve.
const MAX_MARKERS: usize = 100;

/// Edits to figures, in the syntax of the options of `plot`.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct FigureEdits {
    /// Rules of the form `OLD=NEW`, each of which replaces a label or part of one. `OLD` may also be the name of a
    /// metric, which selects that metric's label.
    pub rename: Vec<String>,
    /// `LABEL=STYLE` for each label whose lines get another colour, marker or dash pattern, such as
    /// `hedged=green,square,dashed`.
    pub style: Vec<String>,
    /// The scale of the horizontal axis, its limits, or both: `log`, `0..50`, `log,0.01%..100%`.
    pub x_axis: Option<String>,
    /// The scale of the vertical axis, its limits, or both, in the syntax of `x_axis`.
    pub y_axis: Option<String>,
    /// Tables of `series,x,y` to draw as curves, or the CSV of a prediction for the figure `visibility`.
    pub references: Vec<InputFile>,
    /// A title that replaces that of the figure. It is an error to apply it to several figures.
    pub title: Option<String>,
}

impl FigureEdits {
    /// Applies the edits to the figures, and returns notices for the user.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if an edit or a reference file is malformed, if an edit applies to none of the figures,
    /// or if a title is given for several figures.
    pub fn apply<'a>(&self, figures: impl IntoIterator<Item = &'a mut Figure>) -> Result<Vec<String>, Error> {
        let mut figures = figures.into_iter().collect::<Vec<_>>();
        let mut notices = Vec::new();
        self.apply_to_axes(&mut figures)?;

        let styles = self.style.iter().map(|rule| StyleOverride::parse(rule).map_err(|error| error.field("--style")));
        let mut styles: Vec<StyleOverride> = styles.collect::<Result<_, _>>()?;
        restyle_all(&mut figures, &mut styles);
        for file in &self.references {
            notices.extend(add_reference(&mut figures, file)?.iter().map(|notice| format!("{}: {notice}", file.name)));
        }
        self.apply_renames(&mut figures, &mut notices)?;
        self.apply_title(&mut figures)?;
        // A rule may also refer to a line by its new name.
        restyle_all(&mut figures, &mut styles);
        if let Some(unused) = styles.first() {
            return Err(Error::input(format!("--style: {}", unknown_line_message(&unused.label, &mut figures))));
        }

        let labels = labels(&mut figures).concat();
        if let Some(character) = labels.chars().find(|character| !character.is_ascii() && !has_glyph(*character)) {
            notices.push(format!(
                "the built-in font has no glyph for {character:?}, so it is drawn as a box; to use the viewer's \
                 fonts, write an SVG file with --text"
            ));
        }
        Ok(notices)
    }

    fn apply_to_axes(&self, figures: &mut [&mut Figure]) -> Result<(), Error> {
        if self.x_axis.is_none() && self.y_axis.is_none() {
            return Ok(());
        }
        let outside_before: Vec<_> = figures.iter().map(|figure| count_clipped_markers(figure)).collect();
        for (direction, option, text) in [(0, "--x-axis", &self.x_axis), (1, "--y-axis", &self.y_axis)] {
            if let Some(text) = text {
                change_axes(figures, direction, text).map_err(|error| error.field(option))?;
            }
        }
        for (figure, before) in figures.iter_mut().zip(outside_before) {
            let count = count_clipped_markers(figure);
            if count > before {
                let note = format!("Not drawn: {} outside the axis limits.", pluralize(count, "point"));
                figure.drawing.notes_mut().push(note);
            }
        }
        Ok(())
    }

    fn apply_title(&self, figures: &mut [&mut Figure]) -> Result<(), Error> {
        let Some(title) = &self.title else { return Ok(()) };
        match figures {
            [] => Err(Error::input("--title: these results have no figures")),
            [figure] => {
                *figure.drawing.title_mut() = title.split_whitespace().collect::<Vec<_>>().join(" ");
                Ok(())
            }
            several => Err(Error::input(format!(
                "--title needs a single figure, but there are {} ({}); choose one with --figure or --y",
                several.len(),
                truncated_list(several.iter().map(|figure| figure.name()), 20)
            ))),
        }
    }

    fn apply_renames(&self, figures: &mut [&mut Figure], notices: &mut Vec<String>) -> Result<(), Error> {
        if self.rename.is_empty() {
            return Ok(());
        }
        let labels = labels(figures);
        let mut drawn_labels = Vec::new();
        for figure in figures.iter() {
            drawn_labels.extend(figure.drawing.in_seconds().labels_mut().into_iter().map(std::mem::take));
        }

        let mut rules = Vec::new();
        let mut rules_in_seconds = Vec::new();
        for rule in &self.rename {
            let mentions_seconds = SECONDS.iter().any(|unit| rule.contains(unit));
            match parse_rename_rule(rule, &drawn_labels) {
                Some(parsed) if mentions_seconds && parsed.0.contains("(s)") => {
                    rules_in_seconds.push(parsed);
                    continue;
                }
                _ => {}
            }
            let parsed = parse_rename_rule(rule, &labels)
                .or_else(|| parse_rename_rule(&with_step_label(rule, figures)?, &labels));
            match (parsed, rule.split_once(".=")) {
                (Some(parsed), _) => rules.push(parsed),
                // Only notes end in a full stop. Their wording changes between releases, which must not break a script.
                (None, Some((note, _))) => notices.push(format!(
                    "--rename: skipped the rule for \"{note}.\", because no figure has this note; it may have been \
                     reworded"
                )),
                (None, None) => return Err(unknown_label_error(rule, &drawn_labels)),
            }
        }
        for figure in figures {
            rename_in_seconds(&mut figure.drawing, &rules_in_seconds);
            rename(&mut figure.drawing, &rules);
        }
        Ok(())
    }
}

/// The ways in which a label may say that its axis is in seconds.
const SECONDS: [&str; 4] = ["(s)", "[s]", "(sec)", "seconds"];

/// Applies rules for labels that are drawn in seconds. An axis is converted for drawing only while its label says
/// `(ms)`, so a drawing that these rules change is converted for good.
fn rename_in_seconds(drawing: &mut Drawing, rules: &[(String, String)]) {
    let mut converted = drawing.in_seconds();
    let mut renamed = converted.clone();
    rename(&mut renamed, rules);
    if renamed.labels_mut() != converted.labels_mut() {
        *drawing = renamed;
    }
}

/// Rewrites a rule such as `step-0=outage` to use the label of that step.
fn with_step_label(rule: &str, figures: &[&mut Figure]) -> Option<String> {
    let (step, new) = rule.split_once('=')?;
    let label = figures.iter().find_map(|figure| figure.step_labels.get(step.trim()))?;
    Some(format!("{label}={new}"))
}

/// Applies the style changes, and removes from `changes` those that matched a line.
pub(in crate::api) fn restyle_all(figures: &mut [&mut Figure], changes: &mut Vec<StyleOverride>) {
    changes.retain(|change| {
        let mut has_matched = false;
        for figure in figures.iter_mut() {
            has_matched |= restyle(&mut figure.drawing, change);
        }
        !has_matched
    });
}

/// Counts the markers that lie beyond the limits of the axes.
fn count_clipped_markers(figure: &Figure) -> usize {
    let data: Vec<DataRecord> = figure.drawing.data();
    let mut count = 0;
    for line in data.chunk_by(|datum, next| datum.panel == next.panel && datum.series == next.series) {
        // The vertices of a curve are not markers, and a reader can see that the curve is clipped.
        let is_curve = line.len() > MAX_MARKERS && line.iter().all(|datum| datum.setting == line[0].setting);
        if !is_curve {
            count += line.iter().filter(|datum| datum.x.is_out_of_range || datum.y.is_out_of_range).count();
        }
    }
    count
}

/// Returns a message that no line has `label`, with a list of the existing labels.
pub(in crate::api) fn unknown_line_message(label: &str, figures: &mut [&mut Figure]) -> String {
    let names = figures.iter_mut().flat_map(|figure| figure.drawing.styles_mut()).filter(|(name, _)| !name.is_empty());
    match Vec::from_iter(BTreeSet::from_iter(names.map(|(name, _)| format!("{name:?}")))) {
        names if names.is_empty() => format!("no line is named {label:?}; these figures have no named lines"),
        names => {
            format!(
                "no line is named {label:?}; available lines: {}",
                truncated_list(names.iter().map(String::as_str), 20)
            )
        }
    }
}

fn labels(figures: &mut [&mut Figure]) -> Vec<String> {
    figures.iter_mut().flat_map(|figure| figure.drawing.labels_mut()).map(|label| label.clone()).collect()
}

fn unknown_label_error(rule: &str, labels: &[String]) -> Error {
    let Some((old, _)) = rule.rsplit_once('=') else {
        return Error::input(format!("--rename: expected OLD=NEW, got {rule:?}"));
    };
    let containing =
        labels.iter().map(String::as_str).filter(|label| label.contains(old)).min_by_key(|label| label.len());
    let suggestion = nearest(old, labels.iter().map(String::as_str)).or(containing);
    let suggestion = suggestion.map_or(String::new(), |suggestion| format!("did you mean {suggestion:?}? "));
    // Titles and notes are too long to list.
    let is_short =
        |label: &&String| label.chars().count() <= 60 && !label.ends_with('.') && label.contains(char::is_alphabetic);
    let mut seen = BTreeSet::new();
    let short: Vec<String> =
        labels.iter().filter(is_short).filter(|label| seen.insert(*label)).map(|label| format!("{label:?}")).collect();
    Error::input(format!(
        "--rename: unknown label {old:?}; {suggestion}available labels: {}",
        truncated_list(short.iter().map(String::as_str), 20)
    ))
}

/// Applies a scale or limits to the figures' axes. `direction` is 0 for horizontal axes, and 1 for vertical ones.
fn change_axes(figures: &mut [&mut Figure], direction: usize, text: &str) -> Result<(), InputError> {
    let change = AxisOverride::parse(text)?;
    let axes = figures.iter_mut().flat_map(|figure| std::mem::take(&mut figure.drawing.axes_mut()[direction]));
    let mut axes = axes.peekable();
    axes.peek().ok_or_else(|| InputError::new("none of the selected figures has a numeric axis in this direction"))?;
    axes.try_for_each(|axis| change.apply(axis))
}

/// Draws the reference curves of a file into the figures. Returns notices about what was guessed or skipped in the
/// file.
fn add_reference(figures: &mut [&mut Figure], file: &InputFile) -> Result<Vec<String>, Error> {
    let (reference, mut notices) = read_reference(&file.name, &file.text)?;
    let mut is_drawn = false;
    let mut first_error = None;
    for figure in figures.iter_mut() {
        figure.inputs.extend([file.name_and_hash()]);
        match reference_curves::add(&mut figure.drawing, &figure.settings, &reference) {
            Ok(None) => {}
            Ok(Some(remarks)) => {
                is_drawn = true;
                notices.extend(remarks.iter().map(|remark| format!("in {}, {remark}", figure.name())));
            }
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }
    let reason = match (first_error, reference) {
        _ if is_drawn => return Ok(notices),
        (Some(error), _) => return Err(error.in_file(&file.name).into()),
        (None, Reference::Curves(_)) => {
            "cannot draw the reference curves because none of the selected figures has two numeric axes"
        }
        (None, Reference::Predictions(_)) => {
            "a prediction can only be drawn on the `visibility` figure of a sweep with the same settings"
        }
    };
    Err(Error::for_file(&file.name)(reason))
}
