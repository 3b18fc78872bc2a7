//! Turns decoding errors into messages that suggest a fix.
//!
//! Errors are fixed one at a time in a copy of the tree, and each fix is verified with the decoder. As a result, only
//! fixes that decode are suggested, each mistake yields one error, and the contents of a misnamed section are checked
//! too. A fixed tree is never run.

mod examples;
mod field_suggestions;
mod fix;
pub mod flags;
mod guessed_overrides;
mod idioms;
mod node_numbers;
mod reshape;
mod value_translation;

use std::cell::Cell;
use std::collections::BTreeSet;

use dynamo_sim_core::measure::humanize::capitalize;
use dynamo_sim_data::files::SHOWN_AT_MOST;
use fix::{Fix, format_fields, node_at};
use serde_json::Value as Json;

use crate::decode::Decode;
use crate::decode::unsupported_features::unsupported_feature_message;
use crate::defaults::with_defaults;
use crate::errors::{DecodeError, DecodeErrorKind, Errors};
use crate::metrics::requirement;
use crate::name_table::NameTable;
use crate::shorthand::{aliases, normalize};
use crate::spec::Spec;
use crate::syntax::json::{Node, Origin, Value};
use crate::syntax::schema_cursor::SchemaCursor;

/// The budget for trying out fixes in one scenario, in decoded JSON values. Each trial decodes the whole tree, so
/// without a limit a large file would take much longer to reject than a small one.
const MAX_WORK: u64 = 300_000;

/// The fixed cost of a trial, in JSON values, since it also decodes the defaults.
const TRIAL_OVERHEAD: u64 = 500;

const WINDOW_HINT: &str =
    r#"use the name of a fault, or define a window, as in `"windows": { "late": { "from": "5s", "to": "9s" } }`"#;

/// Records the errors of a tree that does not decode. Returns the fixed tree if every error was fixed using only values
/// that the user wrote.
pub(crate) fn report_with_fixes(tree: &Node, schema: &Json, cx: &mut Errors) -> Option<Node> {
    let errors = if tree.value_count() < MAX_WORK / 10 { Some(decode_errors(tree)) } else { None };
    let Some(errors) = errors.filter(|found| found.len() <= 5 * SHOWN_AT_MOST) else {
        Spec::decode(&with_defaults(tree), cx);
        return None;
    };
    let mut fixer =
        Fixer { schema, root: SchemaCursor::new(schema, [schema]), tree: tree.clone(), errors, work: Cell::new(0) };
    let mut explained = Vec::new();
    let mut unfixable = Vec::new();
    // Handle missing fields last: a field may only appear to be missing because it is misnamed.
    while let Some(error) = (fixer.errors.iter().filter(|error| !unfixable.contains(*error)))
        .min_by_key(|error| matches!(error.kind, DecodeErrorKind::MissingField(_)))
        .cloned()
    {
        if let Some(message) = fixer.fix_guess(&error) {
            explained.push((message, error));
            continue;
        }
        match fixer.find_fix(&error) {
            Some(trial) => {
                let advice = trial.fix.advice(&error.problem.origin, &fixer.tree);
                let message = match trial.example_field {
                    Some(field) => {
                        format!(
                            "unknown field; did you mean {field}? That field expects a different value: for \
                             example, {advice}"
                        )
                    }
                    None => trial.fix.message(&error, &fixer.tree),
                };
                explained.push((message, error));
                fixer.tree = trial.tree;
                fixer.errors = trial.errors;
            }
            None => unfixable.push(error),
        }
    }
    let remaining = fixer.errors.iter().filter(|error| !fixer.is_follow_on_error(error));
    explained.extend(remaining.map(|error| (fixer.fallback_message(error), error.clone())));
    explained.sort_by_key(|(_, error)| match error.problem.origin {
        Origin::File { start, .. } => start,
        _ => u32::MAX,
    });
    for (message, DecodeError { kind, segments, problem, .. }) in merge_repetitions(explained) {
        // Every point of an axis sets the same path, so report an unknown field there only once.
        let is_repeated =
            matches!(problem.origin, Origin::Point { .. }) && cx.unknown_fields().any(|path| path == problem.path);
        if !is_repeated {
            cx.decode_error_at(segments, kind, &problem.origin, message);
        }
    }
    if fixer.errors.is_empty() && !examples::contains_example(&fixer.tree) { Some(fixer.tree) } else { None }
}

/// Keeps the first error of each kind, with their count. Errors are of one kind if the decoder says the same about the
/// same field of several items of a list.
fn merge_repetitions(explained: Vec<(String, DecodeError)>) -> Vec<(String, DecodeError)> {
    let is_index = |segment: &String| segment.parse::<usize>().is_ok();
    let is_repetition = |first: &DecodeError, other: &DecodeError| {
        let mut segments = first.segments.iter().zip(&other.segments);
        first.problem.message == other.problem.message
            && first.segments.len() == other.segments.len()
            && first.segments != other.segments
            && segments.all(|(left, right)| left == right || is_index(left) && is_index(right))
    };
    let mut kinds: Vec<(String, DecodeError, usize)> = Vec::new();
    for (message, error) in explained {
        match kinds.iter_mut().find(|(_, first, _)| is_repetition(first, &error)) {
            Some((_, _, count)) => *count += 1,
            None => kinds.push((message, error, 1)),
        }
    }
    let with_count = |(message, error, count)| match count {
        1 => (message, error),
        _ => (format!("{message} (the first of {count} such errors)"), error),
    };
    kinds.into_iter().map(with_count).collect()
}

/// Deduplicates decoding errors across the combinations of a sweep, since many combinations share the same errors.
#[derive(Default)]
pub(crate) struct SweepErrors(BTreeSet<(String, String)>);

impl SweepErrors {
    /// Records the errors of a combination that does not decode, unless all of them occurred in earlier combinations.
    pub(crate) fn report(&mut self, tree: &Node, schema: &Json, cx: &mut Errors) {
        let seen_before = self.0.len();
        self.0.extend(decode_errors(tree).into_iter().map(|error| (error.problem.path, error.problem.message)));
        match self.0.len() - seen_before {
            0 => {}
            new_count if seen_before >= SHOWN_AT_MOST => cx.count_more(new_count),
            _ => _ = report_with_fixes(tree, schema, cx),
        }
    }

    pub(crate) fn has_errors(&self) -> bool {
        !self.0.is_empty()
    }
}

/// Lists an object's fields in parentheses, since an example shows only some of them.
fn field_list_hint(cursor: &SchemaCursor<'_>) -> String {
    let fields: Vec<_> = cursor.fields().map(|(name, _)| name.as_str()).collect();
    if fields.len() < 2 || cursor.is_choice() { String::new() } else { format!(" (fields: {})", fields.join(", ")) }
}

fn decode_errors(tree: &Node) -> Vec<DecodeError> {
    let mut cx = Errors::default();
    Spec::decode(&with_defaults(tree), &mut cx);
    cx.decode_errors()
}

struct Fixer<'a> {
    schema: &'a Json,
    root: SchemaCursor<'a>,
    /// The partially fixed scenario. Its remaining errors are in `errors`.
    tree: Node,
    errors: Vec<DecodeError>,
    work: Cell<u64>,
}

/// A fix that the decoder has accepted, and the resulting tree.
struct Trial {
    fix: Fix,
    tree: Node,
    errors: Vec<DecodeError>,
    /// Whether the fix has revealed errors nested inside the value.
    has_nested_errors: bool,
    /// The target field, if an example was substituted for a value that did not fit it.
    example_field: Option<String>,
}

impl Fixer<'_> {
    fn find_fix(&self, error: &DecodeError) -> Option<Trial> {
        let path = &error.segments[..];
        let ((name, parent), value) = path.split_last().zip(node_at(&self.tree, path))?;
        match error.kind {
            _ if self.work.get() > MAX_WORK || self.short_form_message(error).is_some() => None,
            DecodeErrorKind::UnknownField if unsupported_feature_message(name).is_some() => None,
            DecodeErrorKind::UnknownField => {
                let object = node_at(&self.tree, parent)?;
                let cursor = self.root.descend_path(parent);
                let replace = |values: Vec<Node>| {
                    self.best_fix(error, values.into_iter().map(|value| Fix::replace(parent, value)))
                };
                let translated = value_translation::translate_field(
                    &self.root,
                    object,
                    path,
                    &reshape::move_unit_to_value(name, value).0,
                );
                replace(reshape::convert_tagged_object(object, &cursor).into_iter().collect())
                    .or_else(|| self.best_fix(error, translated))
                    .or_else(|| self.relocate(error, value))
                    .or_else(|| {
                        replace(reshape::alternatives(object, &cursor)).filter(|trial| !trial.has_nested_errors)
                    })
            }
            DecodeErrorKind::Shape | DecodeErrorKind::Value if self.is_node_number(error) => {
                self.best_fix(error, self.name_nodes(path))
            }
            DecodeErrorKind::Shape | DecodeErrorKind::Value => {
                let variants = reshape::alternatives(value, &self.root.descend_path(path));
                let fixes = variants.into_iter().map(|value| Fix::replace(path, value));
                match self.best_fix(error, reshape::fix_region_node_counts(&self.tree, path).into_iter().chain(fixes)) {
                    Some(trial) if !trial.has_nested_errors => Some(trial),
                    // The user may have given a section the name of another section, such as `failures` for what should
                    // be `script`.
                    trial if error.kind == DecodeErrorKind::Shape && parent.is_empty() => {
                        self.relocate(error, value).or(trial)
                    }
                    trial => trial,
                }
            }
            DecodeErrorKind::MissingField(_) => None,
        }
    }

    /// Moves a field to the first candidate path for its name at which its value decodes.
    fn relocate(&self, error: &DecodeError, value: &Node) -> Option<Trial> {
        if self.repeated_field_message(error).is_some() {
            return None;
        }
        let (name, parent) = error.segments.split_last()?;
        let (name, value) = reshape::move_unit_to_value(name, value);
        let mut candidates = field_suggestions::candidate_paths(&self.root, parent, &name);
        candidates.retain(|path| *path != error.segments);
        let move_to = |path: &[String], value| Fix { from: error.segments.clone(), to: path.into(), value };
        let as_axis = reshape::convert_to_axis(&self.root, parent, &name, &value);
        if let Some(trial) = self.best_fix(error, as_axis.map(|axis| move_to(&["sweep".into(), "axes".into()], axis))) {
            return Some(trial);
        }
        for path in &candidates {
            let values =
                [value.clone()].into_iter().chain(reshape::alternatives(&value, &self.root.descend_path(path)));
            if let Some(trial) = self.best_fix(error, values.map(|value| move_to(path, value))) {
                return Some(trial);
            }
        }

        // The value decodes nowhere, so suggest an example for the most likely path.
        let path = candidates.first()?;
        if error.kind != DecodeErrorKind::UnknownField {
            return None;
        }
        let cursor = self.root.descend_path(path);
        let example = Some(examples::for_field(&cursor, path.last()?))
            .filter(|example| !examples::contradicts(example, &value))?;
        let trial = self.best_fix(error, [move_to(path, example)])?;
        Some(Trial {
            example_field: Some(format!(
                "`{}`{}",
                path.join(".").replace(field_suggestions::LIST_ITEM, "0"),
                field_list_hint(&cursor)
            )),
            ..trial
        })
    }

    /// Returns the first fix that leaves no errors in its value, or else the first that leaves only nested ones.
    fn best_fix(&self, error: &DecodeError, fixes: impl IntoIterator<Item = Fix>) -> Option<Trial> {
        let mut first = None;
        for trial in fixes.into_iter().filter_map(|fix| self.try_fix(error, fix)) {
            if !trial.has_nested_errors {
                return Some(trial);
            }
            first.get_or_insert(trial);
        }
        first
    }

    /// Counts the work of one more trial. Returns whether the budget allows it.
    fn charge_trial(&self) -> bool {
        self.work.set(self.work.get() + self.tree.value_count() + TRIAL_OVERHEAD);
        self.work.get() <= MAX_WORK
    }

    /// Returns whether `found` existed before the attempt to fix `target`, and is not `target` itself.
    fn is_preexisting_error(&self, found: &DecodeError, target: &DecodeError) -> bool {
        !is_same_error(target, found) && self.errors.iter().any(|old| is_same_error(old, found))
    }

    fn try_fix(&self, error: &DecodeError, fix: Fix) -> Option<Trial> {
        if !self.charge_trial() || self.has_unknown_location(&fix) {
            return None;
        }
        let old = node_at(&self.tree, &fix.from)?;
        let depth = fix.to.len();
        let fix = fix.with_missing_parents(&self.tree, &self.root);
        let mut tree = fix.apply(&self.tree, self.schema)?;
        normalize::normalize_tree(&mut tree, self.schema);
        let errors = decode_errors(&tree);
        let is_container = matches!(old.value, Value::Map(_) | Value::List(_));
        let is_nested = |new: &DecodeError| match new.kind {
            DecodeErrorKind::MissingField(_) => is_container,
            _ => {
                is_container
                    && new.segments.len() > depth
                    && new.problem.origin != old.origin
                    && new.problem.origin != error.problem.origin
            }
        };
        let new: Vec<_> = errors.iter().filter(|new| !self.is_preexisting_error(new, error)).collect();
        let has_nested_errors = !new.is_empty();
        if !new.into_iter().all(is_nested) {
            return None;
        }
        Some(Trial { fix, tree, errors, has_nested_errors, example_field: None })
    }

    /// Returns the names in the cluster, if the fields that define them decode.
    fn cluster_names(&self) -> Option<NameTable> {
        let mut tree = self.tree.clone();
        let Value::Map(sections) = &mut tree.value else { return None };
        sections.retain(|section| ["version", "cluster"].contains(&section.name.as_str()));
        let Value::Map(fields) = &mut tree.get_mut("cluster")?.value else { return None };
        fields.retain(|field| ["nodes", "spares", "regions", "racks"].contains(&field.name.as_str()));
        let spec = Spec::decode(&with_defaults(&tree), &mut Errors::default())?;
        Some(NameTable::of(&spec))
    }

    /// Returns whether a fix places clients in a nonexistent region or rack. The decoder accepts any name.
    fn has_unknown_location(&self, fix: &Fix) -> bool {
        let is_location = fix.to.last().is_some_and(|field| field == "location");
        let Some((prefix, name)) = fix.value.as_text().and_then(|text| text.split_once(':')) else { return false };
        is_location && self.cluster_names().is_some_and(|names| names.selector_prefix(name) != Some(prefix))
    }

    /// Returns the message for a client `location` that names a node. The user most likely wants the clients on that
    /// node's side of a network partition.
    fn node_as_location_message(&self, error: &DecodeError) -> Option<String> {
        let (field, group) = error.segments.split_last()?;
        let location = node_at(&self.tree, &error.segments)?.as_text()?;
        if field != "location" || self.cluster_names()?.node(location).is_none() {
            return None;
        }
        let name = node_at(&self.tree, group)?.get("name")?.as_text()?;
        Some(format!(
            "{}; to put these clients on one side of a network partition, list `client:{name}` in the `cut` step \
             instead",
            error.problem.message
        ))
    }

    /// Returns the message for an unknown field that was probably meant for a field of another object, if the file
    /// already sets that field. No move is suggested then: a less likely path would accept the value, but with a
    /// different meaning.
    fn repeated_field_message(&self, error: &DecodeError) -> Option<String> {
        let is_override = matches!(error.problem.origin, Origin::Command(_) | Origin::Point { .. });
        if error.kind != DecodeErrorKind::UnknownField || is_override {
            return None;
        }
        let (name, parent) = error.segments.split_last()?;
        let path = field_suggestions::candidate_paths(&self.root, parent, name).into_iter().next()?;
        let is_in_same_object = path.split_last().is_some_and(|(_, object)| object == parent);
        if is_in_same_object {
            return None;
        }
        let value = node_at(&self.tree, &error.segments)?;
        let existing = node_at(&self.tree, &path).filter(|node| !examples::is_example(node))?;
        let are_scalars = [value, existing].iter().all(|node| matches!(node.value, Value::Number(_) | Value::Text(_)));
        if !are_scalars {
            return None;
        }
        Some(format!(
            "unknown field; did you mean `{}`? That field is already set to {}",
            path.join("."),
            existing.to_json()
        ))
    }

    /// Returns whether `error` reports a missing field in an object that also has an unknown field. The unknown field
    /// is probably the missing one under a wrong name, so one error is enough.
    fn is_follow_on_error(&self, error: &DecodeError) -> bool {
        matches!(error.kind, DecodeErrorKind::MissingField(_))
            && !error.segments.is_empty()
            && self.errors.iter().any(|other| contains_unknown_field(error, other))
    }

    /// Explains why a value that looks like a short form is not a valid one.
    fn short_form_message(&self, error: &DecodeError) -> Option<String> {
        let (name, parent) = error.segments.split_last()?;
        if error.kind == DecodeErrorKind::UnknownField
            && let Some(object) = node_at(&self.tree, parent)
            && let Some(message) = aliases::error_message(&self.root.descend_path(parent), object, name)
        {
            return Some(message);
        }
        match &error.segments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["expect", _] => {
                let text = node_at(&self.tree, &error.segments)?.as_text()?;
                Some(if text.contains(requirement::OPERATOR_CHARS) {
                    requirement::parse(text).err()?.to_string()
                } else {
                    r#"expected a property such as "convergence" or a bound such as "convergence.time < 20s""#.into()
                })
            }
            ["expect", _, "window"] => Some(format!("{}; {WINDOW_HINT}", error.problem.message)),
            ["chaos", "faults"] => {
                let Value::Map(chaos) = &self.tree.get("chaos")?.value else { return None };
                Some(match crate::shorthand::short_forms::unlisted_class(chaos) {
                    Some(class) => format!(
                        "does not list {class:?}, although that fault class is configured; add it to the list or \
                         remove its configuration"
                    ),
                    None => r#"expected a complete list of fault classes, such as ["crash", "pause"]"#.into(),
                })
            }
            ["clients", _, "rate"] => Some("only one of `rate` and `arrival` may be set".into()),
            ["clients", _, name] if error.kind == DecodeErrorKind::UnknownField => {
                value_translation::ambiguous_weight_message(node_at(&self.tree, &error.segments[..2])?, name)
            }
            _ => None,
        }
    }

    /// Returns advice if the name of an unknown field, or a value of the wrong shape, is a known idiom of other tools.
    fn idiom_advice(&self, error: &DecodeError) -> Option<String> {
        let (name, parent) = error.segments.split_last()?;
        let value = node_at(&self.tree, &error.segments)?;
        if error.kind == DecodeErrorKind::UnknownField
            && let Some(advice) = value_translation::consistency_advice(&self.root.descend_path(parent), name, value)
        {
            return Some(advice);
        }
        idioms::advice_for(match (&error.kind, &value.value) {
            (DecodeErrorKind::UnknownField, _) => name,
            (DecodeErrorKind::Shape, Value::Text(word)) => word,
            (DecodeErrorKind::Shape, Value::Map(entries)) if entries.len() == 1 => &entries[0].name,
            (DecodeErrorKind::Shape, Value::Map(_) | Value::List(_)) => name,
            _ => return None,
        })
    }

    /// Returns an example for the field `name`, whose value has the wrong shape. If the decoder has suggested a variant,
    /// the example is of that variant, and is omitted if the variant's name is a valid value by itself.
    fn shape_example(&self, error: &DecodeError, cursor: &SchemaCursor<'_>, name: &str) -> Option<String> {
        let written = node_at(&self.tree, &error.segments)?;
        let (example, fields) = match error.suggested_variant.as_deref() {
            Some(variant) => {
                let bare_name = Node::new(Value::Text(variant.into()), written.origin.clone());
                if self.try_fix(error, Fix::replace(&error.segments, bare_name)).is_some() {
                    return None;
                }
                let variant = cursor.field_name(variant)?;
                (examples::for_field(&cursor.field(variant), variant).wrap_in(variant), String::new())
            }
            None => (examples::for_field(cursor, name), field_list_hint(cursor)),
        };
        if examples::contradicts(&example, written) {
            return None;
        }
        let advice = Fix::replace(&error.segments, example).advice(&error.problem.origin, &self.tree);
        Some(format!("for example, {advice}{fields}"))
    }

    /// Returns the message for an error that could not be fixed, with advice or an example where possible.
    fn fallback_message(&self, error: &DecodeError) -> String {
        let message = &error.problem.message;
        let cursor = self.root.descend_path(&error.segments);
        if let Some(advice) = self.idiom_advice(error) {
            return format!("{}; {advice}", message.split("; ").next().unwrap_or_default());
        }
        let specific = self.repeated_field_message(error).or_else(|| self.node_as_location_message(error));
        if let Some(message) = specific.or_else(|| self.node_number_message(error)) {
            return message;
        }
        let example = match (&error.kind, error.segments.split_last()) {
            (DecodeErrorKind::MissingField(name), _) => {
                let (name, value) = examples::for_missing_field(&cursor, name);
                Some(format!("for example, add `{}`", format_fields(&value.wrap_in(name))))
            }
            // For a number or a keyword, the message already says what is allowed.
            (DecodeErrorKind::Shape, Some((name, _)))
                if (cursor.has_type("object") || cursor.has_type("array")) && !cursor.has_type("integer") =>
            {
                self.shape_example(error, &cursor, name)
            }
            _ => None,
        };
        let full_message = example.map(|example| {
            if message.ends_with('?') {
                format!("{message} {}", capitalize(&example))
            } else {
                format!("{message}; {example}")
            }
        });
        self.short_form_message(error).or(full_message).unwrap_or_else(|| message.clone())
    }
}

fn contains_unknown_field(error: &DecodeError, other: &DecodeError) -> bool {
    other.kind == DecodeErrorKind::UnknownField
        && other.segments.split_last().is_some_and(|(_, parent)| parent == error.segments)
}

fn is_same_error(old: &DecodeError, new: &DecodeError) -> bool {
    old.problem.origin == new.problem.origin && old.problem.message == new.problem.message
}
