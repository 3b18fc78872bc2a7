//! Collects the errors of a scenario, each with its source location, path and message.
//!
//! At most twenty errors are shown, and the rest are counted. Paths use the syntax of `--set` and sweep axes, so that
//! users can copy one to fix the error.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_data::files::SHOWN_AT_MOST;
use dynamo_sim_data::text::{escape_control_chars, lone_cr_to_lf};

use super::syntax::json::{Node, Origin, nearest_place};

/// The maximum lengths of a path and a message, in characters. A name or value in a file can be megabytes long.
const MAX_PATH_CHARS: usize = 200;
const MAX_MESSAGE_CHARS: usize = 2_000;

/// The maximum number of stored errors. Further errors are only counted.
const MAX_STORED_ERRORS: usize = 500;

/// One error in a scenario.
#[derive(Clone, Debug, PartialEq)]
pub struct Problem {
    /// The source location of the offending value.
    pub origin: Origin,
    /// The path of the field, or empty if the error concerns the whole file.
    pub path: String,
    /// A description of the error, with the value found and the values allowed.
    pub message: String,
}

/// The category of a decoding error.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum DecodeErrorKind {
    UnknownField,
    /// The object lacks this field. If it needs one of several alternative fields, this is the first of them.
    MissingField(String),
    /// The value has the wrong JSON type, or is not a variant of its choice.
    Shape,
    Value,
}

/// A decoding error, with the details needed to suggest a fix.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct DecodeError {
    pub kind: DecodeErrorKind,
    /// The path segments. `problem.path` cannot replace them: it may be shortened, and a segment may contain a dot.
    pub segments: Vec<String>,
    pub problem: Problem,
    /// The known variant that an unknown one resembles.
    pub suggested_variant: Option<String>,
}

/// Accumulates the errors and notices of one scenario, and tracks the path that is being decoded.
#[derive(Clone, Debug, Default)]
pub struct Errors {
    file: Arc<str>,
    text: Arc<str>,
    problems: Vec<Problem>,
    dropped_count: usize,
    details: Box<ErrorDetails>,
    /// The current path, as its concatenated segments and their start offsets: `cluster.r` is `("clusterr", [0, 7])`.
    /// Every decoded field pushes a segment, so one buffer avoids many allocations.
    path: (String, Vec<usize>),
}

/// A source map from the text merged by `extends` back to the original files.
#[derive(Debug, Default)]
pub struct SourceMap {
    /// The name and text of each file, starting with the scenario's own.
    pub(super) files: Vec<(String, String)>,
    /// Maps the start offset of a value or field name in the merged text to its file index and original location.
    pub(super) locations: BTreeMap<u32, (usize, Origin)>,
    /// The `clients` and `chaos` sections of the nearest base file that has clients. Each is a path and its JSON text,
    /// as for `--set`.
    pub workload: Vec<(String, String)>,
    /// The client groups in the base of a regression test.
    pub(super) tested_groups: Vec<String>,
    /// Warnings from merging the files.
    pub(super) notices: Vec<String>,
}

impl SourceMap {
    /// Returns the file names of the scenario and its bases.
    pub fn file_names(&self) -> impl Iterator<Item = &str> {
        self.files.iter().map(|(name, _)| name.as_str())
    }

    /// Returns the index of the file that a location in the merged text comes from.
    pub(super) fn file_index(&self, origin: &Origin) -> Option<usize> {
        let Origin::File { start, .. } = origin else { return None };
        Some(self.locations.get(start)?.0)
    }

    /// Maps a location in the merged text to the original file's name and text, and the location in that file.
    fn lookup(&self, origin: &Origin) -> Option<(&str, &str, &Origin)> {
        let Origin::File { start, .. } = origin else { return None };
        let (file, origin) = self.locations.get(start)?;
        Some((&self.files[*file].0, &self.files[*file].1, origin))
    }
}

/// State that is collected alongside the errors.
#[derive(Clone, Debug, Default)]
struct ErrorDetails {
    decode_errors: Vec<DecodeError>,
    bases: Option<Arc<SourceMap>>,
    /// The distinct notices, in the order in which they were recorded.
    notices: Vec<Notice>,
    seen_notices: BTreeSet<String>,
}

impl Errors {
    /// Creates an empty collection. `file` is the scenario's name in messages, and `text` its source.
    pub fn new(file: &str, text: &str) -> Errors {
        Errors { file: file.into(), text: lone_cr_to_lf(text).into(), ..Errors::default() }
    }

    /// Attaches the source map of a merged text.
    pub(super) fn with_bases(mut self, bases: Option<Arc<SourceMap>>) -> Errors {
        self.details.bases = bases;
        self
    }

    /// Resolves `origin` to a file name, that file's text, and the location in it. The file may be a base.
    pub fn locate<'a>(&'a self, origin: &'a Origin) -> (&'a str, &'a str, &'a Origin) {
        self.details.bases.as_ref().and_then(|bases| bases.lookup(origin)).unwrap_or((&self.file, &self.text, origin))
    }

    /// Returns whether no errors have been recorded.
    pub fn is_empty(&self) -> bool {
        self.problems.is_empty()
    }

    /// Returns whether the storage limit is reached, so that further errors are only counted.
    pub fn is_full(&self) -> bool {
        self.problems.len() >= MAX_STORED_ERRORS
    }

    /// Returns the errors in the order in which they were recorded.
    pub fn problems(&self) -> &[Problem] {
        &self.problems
    }

    /// Returns the paths of all unknown fields.
    pub fn unknown_fields(&self) -> impl Iterator<Item = &str> {
        let unknown = self.details.decode_errors.iter().filter(|error| error.kind == DecodeErrorKind::UnknownField);
        unknown.map(|error| error.problem.path.as_str())
    }

    /// Records a decoding error at the current path.
    pub(super) fn decode_error(&mut self, kind: DecodeErrorKind, origin: &Origin, message: String) {
        let (text, starts) = &self.path;
        let ends = starts.iter().copied().skip(1).chain([text.len()]);
        let segments = starts.iter().zip(ends).map(|(&start, end)| text[start..end].to_string());
        self.decode_error_at(segments.collect(), kind, origin, message);
    }

    pub(super) fn decode_error_at(
        &mut self,
        segments: Vec<String>,
        kind: DecodeErrorKind,
        origin: &Origin,
        message: String,
    ) {
        let index = self.problems.len();
        self.error_at(segments.join("."), origin, message);
        self.details.decode_errors.extend(self.problems.get(index).map(|new| DecodeError {
            kind,
            segments,
            problem: new.clone(),
            suggested_variant: None,
        }));
    }

    /// Records an error for an unknown variant of a choice, which may resemble a known one.
    pub(super) fn unknown_variant(&mut self, origin: &Origin, message: String, suggested: Option<&str>) {
        let index = self.details.decode_errors.len();
        self.decode_error(DecodeErrorKind::Shape, origin, message);
        if let Some(error) = self.details.decode_errors.get_mut(index) {
            error.suggested_variant = suggested.map(String::from);
        }
    }

    /// Returns all errors with their kinds. An error that was recorded without a kind, as by `error_at`, gets
    /// `DecodeErrorKind::Value`.
    pub(super) fn decode_errors(&self) -> Vec<DecodeError> {
        let mut classified = self.details.decode_errors.iter().peekable();
        let classify = |problem: &Problem| {
            classified.next_if(|error| error.problem == *problem).cloned().unwrap_or_else(|| DecodeError {
                kind: DecodeErrorKind::Value,
                segments: vec![problem.path.clone()],
                problem: problem.clone(),
                suggested_variant: None,
            })
        };
        self.problems.iter().map(classify).collect()
    }

    /// Returns the warnings, which do not make the scenario invalid.
    pub fn notices(&self) -> &[Notice] {
        &self.details.notices
    }

    /// Removes and returns all stored errors.
    pub(crate) fn take_problems(&mut self) -> Vec<Problem> {
        self.details.decode_errors.clear();
        std::mem::take(&mut self.problems)
    }

    /// Records an invalid value at the current path.
    pub fn error(&mut self, origin: &Origin, message: impl Into<String>) {
        self.decode_error(DecodeErrorKind::Value, origin, message.into());
    }

    /// Records an error at the current path, and returns `None` for the caller to propagate.
    pub fn refuse<T>(&mut self, origin: &Origin, message: impl Into<String>) -> Option<T> {
        self.error(origin, message);
        None
    }

    /// Records an error at `path`. Duplicates are dropped, because the settings of a sweep share most of their fields.
    pub(crate) fn error_at(&mut self, path: String, origin: &Origin, message: impl Into<String>) {
        if self.is_full() {
            self.dropped_count += 1;
            return;
        }
        let problem = Problem {
            origin: origin.clone(),
            path: escape_control_chars(&truncate_middle(path, MAX_PATH_CHARS)).into_owned(),
            message: escape_control_chars(&truncate_middle(message.into(), MAX_MESSAGE_CHARS)).into_owned(),
        };
        if !self.problems.contains(&problem) {
            self.problems.push(problem);
        }
    }

    /// Adds to the count of errors that were not stored.
    pub(crate) fn count_more(&mut self, errors: usize) {
        self.dropped_count += errors;
    }

    /// Records an error at `path`, looking up its source location in `tree`.
    pub(crate) fn error_in(&mut self, tree: &Node, path: &str, message: impl Into<String>) {
        // Locating a path searches each list along it, so it is skipped for errors that are only counted.
        let origin = if self.is_full() { &Origin::Nowhere } else { nearest_place(tree, path) };
        self.error_at(path.to_string(), origin, message);
    }

    /// Replaces the message of each error for which `rewrite` returns a new one.
    pub(super) fn rewrite_messages(&mut self, rewrite: impl Fn(&Problem) -> Option<String>) {
        for problem in &mut self.problems {
            problem.message = rewrite(problem).unwrap_or(std::mem::take(&mut problem.message));
        }
    }

    /// Records a notice, unless it is a duplicate.
    pub fn notice(&mut self, kind: NoticeKind, text: impl Into<String>) {
        self.add_notice(Notice::new(kind, text));
    }

    pub(super) fn add_notice(&mut self, mut notice: Notice) {
        notice.text = escape_control_chars(&notice.text).into_owned();
        if self.details.seen_notices.insert(notice.text.clone()) {
            self.details.notices.push(notice);
        }
    }

    /// Runs `inner` with `segment` appended to the current path.
    // This function is instantiated for each field of a scenario, so its body must stay small.
    pub fn within<T>(&mut self, segment: &str, inner: impl FnOnce(&mut Errors) -> T) -> T {
        self.push_segment(segment);
        let result = inner(self);
        self.pop_segment();
        result
    }

    #[inline(never)]
    fn push_segment(&mut self, segment: &str) {
        self.path.1.push(self.path.0.len());
        self.path.0.push_str(segment);
    }

    #[inline(never)]
    fn pop_segment(&mut self) {
        self.path.0.truncate(self.path.1.pop().expect("a step was entered"));
    }

    /// Renders the errors for a terminal, each with an excerpt of its source line.
    pub fn render(&self) -> String {
        use annotate_snippets::{AnnotationKind, Level, Renderer, Snippet};
        let renderer = Renderer::plain();
        let mut out = String::new();
        let mut previous_origin = None;
        for problem in self.problems.iter().take(SHOWN_AT_MOST) {
            let title = problem.title();
            let is_repeated_origin = previous_origin.replace(&problem.origin) == Some(&problem.origin);
            let (file, text, origin) = self.locate(&problem.origin);
            match origin {
                // Don't repeat the previous excerpt. For example, all errors in a data file point to the place where
                // the scenario names that file.
                Origin::File { .. } if is_repeated_origin => out.push_str(&format!("error: {title}")),
                Origin::File { start, end, .. } if (*end as usize) <= text.len() && !text.is_empty() => {
                    // Highlight only the first line, because quoting a whole object would bury the message.
                    let start = *start as usize;
                    let end = *end as usize;
                    let marked = text.get(start..end).unwrap_or("").chars().take(MAX_PATH_CHARS);
                    let end = start + marked.take_while(|c| *c != '\n').map(char::len_utf8).sum::<usize>();
                    let (excerpt_start, first_line, excerpt) = excerpt(text, start, end);
                    let group = Level::ERROR.primary_title(title.as_str()).element(
                        Snippet::source(excerpt)
                            .path(file)
                            .line_start(first_line)
                            .annotation(AnnotationKind::Primary.span(start - excerpt_start..end - excerpt_start)),
                    );
                    out.push_str(&renderer.render(&[group]));
                }
                origin => out.push_str(&format!("error: {file}{origin}: {title}")),
            }
            out.push('\n');
        }
        if let Some(summary) = self.omitted_summary() {
            out.push_str(&summary);
            out.push('\n');
        }
        out
    }

    fn omitted_summary(&self) -> Option<String> {
        let omitted = self.problems.len().saturating_sub(SHOWN_AT_MOST) + self.dropped_count;
        (omitted > 0).then(|| format!("{}: and {}", self.file, pluralize(omitted, "more error")))
    }
}

/// Returns the start offset, line number and text of the line around `start..end`. A file may be a single line of
/// several megabytes, so long lines are truncated near the range.
fn excerpt(text: &str, start: usize, end: usize) -> (usize, usize, &str) {
    const WIDTH: usize = 200;
    let line_start = text[..start].rfind('\n').map_or(0, |offset| offset + 1);
    let mut from = line_start.max(start.saturating_sub(WIDTH));
    while !text.is_char_boundary(from) {
        from += 1;
    }
    let mut to = text[end..].find('\n').map_or(text.len(), |offset| end + offset).min(end + WIDTH);
    while !text.is_char_boundary(to) {
        to -= 1;
    }
    let line_number = text.as_bytes()[..start].iter().filter(|byte| **byte == b'\n').count() + 1;
    (from, line_number, &text[from..to])
}

impl Problem {
    fn title(&self) -> String {
        if self.path.is_empty() { self.message.clone() } else { format!("{}: {}", self.path, self.message) }
    }
}

/// Formats one line per error: `file:line:col: path.to.field: message`.
impl fmt::Display for Errors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for problem in self.problems.iter().take(SHOWN_AT_MOST) {
            let (file, _, origin) = self.locate(&problem.origin);
            writeln!(f, "{file}{origin}: {}", problem.title())?;
        }
        if let Some(summary) = self.omitted_summary() {
            writeln!(f, "{summary}")?;
        }
        Ok(())
    }
}

impl std::error::Error for Errors {}

/// Replaces the middle of `text` with an ellipsis if it has more than `max_chars` characters.
fn truncate_middle(text: String, max_chars: usize) -> String {
    if text.len() <= max_chars || text.chars().count() <= max_chars {
        return text;
    }
    let byte_offset = |byte_offset: Option<(usize, char)>| byte_offset.map_or(0, |(offset, _)| offset);
    let head = byte_offset(text.char_indices().nth(max_chars / 2));
    let tail = byte_offset(text.char_indices().nth_back(max_chars / 2));
    format!("{}…{}", &text[..head], &text[tail..])
}

#[cfg(test)]
mod tests {
    use dynamo_sim_data::nearest;

    use super::*;

    #[test]
    fn error_shows_location_path_and_message() {
        let mut errors = Errors::new("a.json", "{\n  \"r\": 4\n}");
        let origin = Origin::File { line: 2, column: 8, start: 9, end: 10 };
        errors.within("cluster", |errors| errors.within("r", |errors| errors.error(&origin, "4 is more than n = 3")));
        assert_eq!(errors.to_string(), "a.json:2:8: cluster.r: 4 is more than n = 3\n");
        assert!(errors.render().contains("2 |   \"r\": 4"), "{}", errors.render());
    }

    #[test]
    fn huge_name_is_truncated() {
        let name = "x".repeat(10_000_000);
        assert_eq!(nearest(&name, ["replication"]), None);
        let mut errors = Errors::new("a.json", &name);
        let origin = Origin::File { line: 1, column: 1, start: 0, end: name.len() as u32 };
        errors.within(&name, |errors| errors.error(&origin, format!("not a word (got {name}, allowed others)")));
        let text = errors.to_string();
        assert!(text.len() < 2_500 && text.ends_with("x, allowed others)\n"), "{text}");
        assert!(errors.render().len() < 5_000);
    }

    #[test]
    fn errors_beyond_twenty_are_only_counted() {
        let mut errors = Errors::new("a.json", "");
        for i in 0..23 {
            errors.error(&Origin::Nowhere, format!("wrong {i}"));
        }
        assert_eq!(errors.to_string().lines().count(), 21);
        assert!(errors.to_string().ends_with("a.json: and 3 more errors\n"));
    }

    #[test]
    fn suggests_only_similar_names() {
        assert_eq!(nearest("replicaton", ["replication", "ring"]), Some("replication"));
        assert_eq!(nearest("colour", ["replication", "ring"]), None);
    }
}
