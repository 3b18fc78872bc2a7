//! Turns decoding errors into messages that suggest a fix.
//!
//! Errors are fixed one at a time in a copy of the tree, and each fix is verified with the decoder. As a result, only
//! fixes that decode are suggested, each mistake yields one error, and the contents of a misnamed section are checked
//! too. A fixed tree is never run.

mod examples;
mod guesses;
mod idioms;
mod meanings;
mod mend;
mod places;
mod reshape;

use std::cell::Cell;
use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::decode::Decode;
use super::errors::{Errors, Mistake, MistakeKind, SHOWN_AT_MOST};
use super::json::{Node, Origin, Value};
use super::name_table::NameTable;
use super::shapes::Shapes;
use super::spec::Spec;
use super::store_words::not_modelled;
use super::{requirement, spelling, version};
use crate::kernel::sort;
use mend::{Mend, fields_text, node_at};

/// The maximum number of JSON values decoded by all trials for a scenario, so that a large file is rejected as quickly
/// as a small one.
const WORK_MAX: u64 = 300_000;

/// The fixed cost of a trial, in JSON values, since it also decodes the defaults.
const WORK_OF_DEFAULTS: u64 = 500;

const WINDOWS: &str = r#"a window is a named fault, or one of `"windows": { "late": { "from": "5s", "to": "9s" } }`"#;

/// Records the errors of a tree that does not decode. Returns the fixed tree if it preserves all that the user wrote.
pub(super) fn explain(tree: &Node, schema: &Json, cx: &mut Errors) -> Option<Node> {
    let errors = if tree.value_count() < WORK_MAX / 10 { Some(mistakes_of(tree)) } else { None };
    let Some(errors) = errors.filter(|found| found.len() <= 5 * SHOWN_AT_MOST) else {
        Spec::decode(&version::with_defaults(tree), cx);
        return None;
    };
    let mut fixer = Mender {
        schema,
        root: Shapes::new(schema, [schema]),
        tree: tree.clone(),
        mistakes: errors,
        work: Cell::new(0),
    };
    let mut explained = Vec::new();
    let mut unfixable = Vec::new();
    // Handle missing fields last: a field may only appear to be missing because it is misnamed.
    while let Some(error) = (fixer.mistakes.iter().filter(|error| !unfixable.contains(*error)))
        .min_by_key(|error| matches!(error.kind, MistakeKind::MissingField(_)))
        .cloned()
    {
        if let Some(message) = fixer.fix_guess(&error) {
            explained.push((message, error));
            continue;
        }
        match fixer.mend(&error) {
            Some(trial) => {
                let advice = trial.mend.advice(&error.problem.origin, &fixer.tree);
                let message = match trial.example_of {
                    Some(field) => {
                        format!("unknown field; did you mean {field}? It takes other values: for example, {advice}")
                    }
                    None => trial.mend.message(&error, &fixer.tree),
                };
                explained.push((message, error));
                fixer.tree = trial.tree;
                fixer.mistakes = trial.mistakes;
            }
            None => unfixable.push(error),
        }
    }
    let remaining = fixer.mistakes.iter().filter(|error| !fixer.follows_from_another(error));
    explained.extend(remaining.map(|error| (fixer.with_example(error), error.clone())));
    sort::by_key(&mut explained, |(_, error)| match error.problem.origin {
        Origin::File { start, .. } => start,
        _ => u32::MAX,
    });
    for (message, Mistake { kind, steps: segments, problem }) in explained {
        // All points of an axis share its path.
        let is_repeated =
            matches!(problem.origin, Origin::Point { .. }) && cx.unknown_fields().any(|path| path == problem.path);
        if !is_repeated {
            cx.mistake_at(segments, kind, &problem.origin, message);
        }
    }
    if fixer.mistakes.is_empty() && !examples::occur_in(&fixer.tree) { Some(fixer.tree) } else { None }
}

/// Deduplicates decoding errors across the combinations of a sweep, since many combinations share the same errors.
#[derive(Default)]
pub(super) struct Combinations(BTreeSet<(String, String)>);

impl Combinations {
    /// Records the errors of a combination that does not decode, unless all of them occurred in earlier combinations.
    pub fn explain(&mut self, tree: &Node, schema: &Json, cx: &mut Errors) {
        let seen_before = self.0.len();
        self.0.extend(mistakes_of(tree).into_iter().map(|error| (error.problem.path, error.problem.message)));
        match self.0.len() - seen_before {
            0 => {}
            new_count if seen_before >= SHOWN_AT_MOST => cx.count_more(new_count),
            _ => _ = explain(tree, schema, cx),
        }
    }

    pub fn has_any(&self) -> bool {
        !self.0.is_empty()
    }
}

/// Lists an object's fields in parentheses, since an example shows only some of them.
fn choices(cursor: &Shapes<'_>) -> String {
    let fields: Vec<_> = cursor.fields().map(|(name, _)| name.as_str()).collect();
    if fields.len() < 2 || cursor.is_choice() { String::new() } else { format!(" (fields: {})", fields.join(", ")) }
}

fn mistakes_of(tree: &Node) -> Vec<Mistake> {
    let mut cx = Errors::default();
    Spec::decode(&version::with_defaults(tree), &mut cx);
    cx.mistakes()
}

/// Returns the `--set` path that an unknown flag such as `--nodes 7` may refer to, if the flag names a field.
#[cfg(feature = "cli")]
pub(crate) fn path_of_flag(name: &str, schema: &Json) -> Option<String> {
    let root = Shapes::new(schema, [schema]);
    let is_path = super::path_lookup::is_field(schema, &super::short_forms::long_path(name));
    let suggested_path = || Some(places::meant(&root, &[], name).first()?.join(".").replace(places::MEMBER, "0"));
    is_path.then(|| name.into()).or_else(suggested_path).filter(|path| !path.starts_with("script."))
}

struct Mender<'a> {
    schema: &'a Json,
    root: Shapes<'a>,
    /// The partially fixed scenario. Its remaining errors are in `errors`.
    tree: Node,
    mistakes: Vec<Mistake>,
    work: Cell<u64>,
}

/// A fix that the decoder has accepted, and the resulting tree.
struct Trial {
    mend: Mend,
    tree: Node,
    mistakes: Vec<Mistake>,
    /// Whether the fix has revealed errors nested inside the value.
    has_inner_mistakes: bool,
    /// The target field, if an example was substituted for a value that did not fit it.
    example_of: Option<String>,
}

impl Mender<'_> {
    fn mend(&self, error: &Mistake) -> Option<Trial> {
        let path = &error.steps[..];
        let ((name, parent), value) = path.split_last().zip(node_at(&self.tree, path))?;
        match error.kind {
            _ if self.work.get() > WORK_MAX || self.about_short_form(error).is_some() => None,
            MistakeKind::UnknownField if not_modelled(name).is_some() => None,
            MistakeKind::UnknownField => {
                let object = node_at(&self.tree, parent)?;
                let cursor = self.root.at(parent);
                let replace =
                    |values: Vec<Node>| self.best(error, values.into_iter().map(|value| Mend::replace(parent, value)));
                let translated =
                    meanings::translated(&self.root, object, path, &reshape::with_unit_of_name(name, value).0);
                replace(reshape::untagged(object, &cursor).into_iter().collect())
                    .or_else(|| self.best(error, translated))
                    .or_else(|| self.relocate(error, value))
                    .or_else(|| replace(reshape::variants(object, &cursor)).filter(|trial| !trial.has_inner_mistakes))
            }
            MistakeKind::Shape | MistakeKind::Value => {
                let variants = reshape::variants(value, &self.root.at(path));
                let fixes = variants.into_iter().map(|value| Mend::replace(path, value));
                match self.best(error, reshape::regions_with_nodes(&self.tree, path).into_iter().chain(fixes)) {
                    Some(trial) if !trial.has_inner_mistakes => Some(trial),
                    // A section may have the name of a different one, such as a script called `failures`.
                    trial if error.kind == MistakeKind::Shape && parent.is_empty() => {
                        self.relocate(error, value).or(trial)
                    }
                    trial => trial,
                }
            }
            MistakeKind::MissingField(_) => None,
        }
    }

    /// Moves a field to the first candidate path for its name at which its value decodes.
    fn relocate(&self, error: &Mistake, value: &Node) -> Option<Trial> {
        if self.about_repeated_field(error).is_some() {
            return None;
        }
        let (name, parent) = error.steps.split_last()?;
        let (name, value) = reshape::with_unit_of_name(name, value);
        let mut candidates = places::meant(&self.root, parent, &name);
        candidates.retain(|path| *path != error.steps);
        let move_to = |path: &[String], value| Mend { from: error.steps.clone(), to: path.into(), value };
        let as_axis = reshape::as_axis(&self.root, parent, &name, &value);
        if let Some(trial) = self.best(error, as_axis.map(|axis| move_to(&["sweep".into(), "axes".into()], axis))) {
            return Some(trial);
        }
        for path in &candidates {
            let values = [value.clone()].into_iter().chain(reshape::variants(&value, &self.root.at(path)));
            if let Some(trial) = self.best(error, values.map(|value| move_to(path, value))) {
                return Some(trial);
            }
        }

        // The value decodes nowhere, so suggest an example for the most likely path.
        let path = candidates.first()?;
        if error.kind != MistakeKind::UnknownField {
            return None;
        }
        let cursor = self.root.at(path);
        let example =
            Some(examples::of(&cursor, path.last()?)).filter(|example| !examples::reverses(example, &value))?;
        let trial = self.best(error, [move_to(path, example)])?;
        Some(Trial {
            example_of: Some(format!("`{}`{}", path.join(".").replace(places::MEMBER, "0"), choices(&cursor))),
            ..trial
        })
    }

    /// Returns the first fix that leaves no errors in its value, or else the first that leaves only nested ones.
    fn best(&self, error: &Mistake, fixes: impl IntoIterator<Item = Mend>) -> Option<Trial> {
        let mut first = None;
        for trial in fixes.into_iter().filter_map(|fix| self.try_mend(error, fix)) {
            if !trial.has_inner_mistakes {
                return Some(trial);
            }
            first.get_or_insert(trial);
        }
        first
    }

    /// Counts the work of one more trial. Returns whether the budget allows it.
    fn charge_trial(&self) -> bool {
        self.work.set(self.work.get() + self.tree.value_count() + WORK_OF_DEFAULTS);
        self.work.get() <= WORK_MAX
    }

    /// Returns whether `found` existed before the attempt to fix `target`, and is not `target` itself.
    fn is_other_known_mistake(&self, found: &Mistake, target: &Mistake) -> bool {
        !is_same(target, found) && self.mistakes.iter().any(|old| is_same(old, found))
    }

    fn try_mend(&self, error: &Mistake, fix: Mend) -> Option<Trial> {
        if !self.charge_trial() || self.has_unknown_location(&fix) {
            return None;
        }
        let old = node_at(&self.tree, &fix.from)?;
        let depth = fix.to.len();
        let fix = fix.nested(&self.tree, &self.root);
        let mut tree = fix.applied_to(&self.tree, self.schema)?;
        spelling::respell(&mut tree, self.schema);
        let errors = mistakes_of(&tree);
        let is_container = matches!(old.value, Value::Map(_) | Value::List(_));
        let is_nested = |new: &Mistake| match new.kind {
            MistakeKind::MissingField(_) => is_container,
            _ => {
                is_container
                    && new.steps.len() > depth
                    && new.problem.origin != old.origin
                    && new.problem.origin != error.problem.origin
            }
        };
        let new: Vec<_> = errors.iter().filter(|new| !self.is_other_known_mistake(new, error)).collect();
        let has_nested_errors = !new.is_empty();
        if !new.into_iter().all(is_nested) {
            return None;
        }
        Some(Trial { mend: fix, tree, mistakes: errors, has_inner_mistakes: has_nested_errors, example_of: None })
    }

    /// Returns the names in the cluster, if that section decodes.
    fn cluster_names(&self) -> Option<NameTable> {
        let mut tree = self.tree.clone();
        let Value::Map(sections) = &mut tree.value else { return None };
        sections.retain(|section| ["version", "store", "cluster", "network"].contains(&section.name.as_str()));
        let spec = Spec::decode(&version::with_defaults(&tree), &mut Errors::default())?;
        Some(NameTable::of(&spec))
    }

    /// Returns whether a fix places clients in a nonexistent region or rack. The decoder accepts any name.
    fn has_unknown_location(&self, fix: &Mend) -> bool {
        let is_location = fix.to.last().is_some_and(|field| field == "location");
        let Some((prefix, name)) = fix.value.as_text().and_then(|text| text.split_once(':')) else { return false };
        is_location && self.cluster_names().is_some_and(|names| names.place_prefix(name) != Some(prefix))
    }

    /// Returns the message for a client `location` that names a node. The user most likely wants the clients on that
    /// node's side of a network partition.
    fn about_node_as_location(&self, error: &Mistake) -> Option<String> {
        let (field, group) = error.steps.split_last()?;
        let location = node_at(&self.tree, &error.steps)?.as_text()?;
        if field != "location" || self.cluster_names()?.node(location).is_none() {
            return None;
        }
        let name = node_at(&self.tree, group)?.get("name")?.as_text()?;
        Some(format!("{}; for a side of a cut, list `client:{name}` there instead", error.problem.message))
    }

    /// Returns the message for an unknown field in a file whose most likely path, in another object, already has a
    /// value.
    /// A less likely path would accept the value, but with a different meaning.
    fn about_repeated_field(&self, error: &Mistake) -> Option<String> {
        let is_override = matches!(error.problem.origin, Origin::Command(_) | Origin::Point { .. });
        if error.kind != MistakeKind::UnknownField || is_override {
            return None;
        }
        let (name, parent) = error.steps.split_last()?;
        let path = places::meant(&self.root, parent, name).into_iter().next()?;
        let is_in_same_object = path.split_last().is_some_and(|(_, object)| object == parent);
        if is_in_same_object {
            return None;
        }
        let value = node_at(&self.tree, &error.steps)?;
        let existing = node_at(&self.tree, &path).filter(|node| !examples::is_example(node))?;
        let are_scalars = [value, existing].iter().all(|node| matches!(node.value, Value::Number(_) | Value::Text(_)));
        if !are_scalars {
            return None;
        }
        Some(format!("unknown field; did you mean `{}`? That is already {}", path.join("."), existing.to_json()))
    }

    /// Returns whether `error` is a missing field in an object with an unknown field, which was probably meant as that
    /// one.
    fn follows_from_another(&self, error: &Mistake) -> bool {
        matches!(error.kind, MistakeKind::MissingField(_))
            && !error.steps.is_empty()
            && self.mistakes.iter().any(|other| contains_unknown_field(error, other))
    }

    /// Explains why a value that looks like a short form is not a valid one.
    fn about_short_form(&self, error: &Mistake) -> Option<String> {
        match &error.steps.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["expect", _] => {
                let text = node_at(&self.tree, &error.steps)?.as_text()?;
                Some(if text.contains(requirement::SIGN_STARTS) {
                    requirement::parse(text).err()?.to_string()
                } else {
                    r#"neither a property nor a bound, like "convergence" or "convergence.time < 20s""#.into()
                })
            }
            ["expect", _, "window"] => Some(format!("{}; {WINDOWS}", error.problem.message)),
            ["chaos", "faults"] => {
                let Value::Map(chaos) = &self.tree.get("chaos")?.value else { return None };
                Some(match super::short_forms::unlisted_class(chaos) {
                    Some(class) => format!("leaves out {class:?}, which has fields; list it, or remove them"),
                    None => r#"needs a whole list of classes, like ["crash", "pause"]"#.into(),
                })
            }
            ["clients", _, "rate"] => Some("only one of `rate` and `arrival` may be given".into()),
            ["clients", _, name] if error.kind == MistakeKind::UnknownField => {
                meanings::unclear_share(node_at(&self.tree, &error.steps[..2])?, name)
            }
            _ => None,
        }
    }

    /// Returns advice if the name of an unknown field, or a value of the wrong shape, is a known idiom of other tools.
    fn idiom(&self, error: &Mistake) -> Option<String> {
        let name = error.steps.last()?;
        idioms::advice(match (&error.kind, &node_at(&self.tree, &error.steps)?.value) {
            (MistakeKind::UnknownField, _) => name,
            (MistakeKind::Shape, Value::Text(word)) => word,
            (MistakeKind::Shape, Value::Map(entries)) if entries.len() == 1 => &entries[0].name,
            (MistakeKind::Shape, Value::Map(_) | Value::List(_)) => name,
            _ => return None,
        })
    }

    /// Returns the message for an error that could not be fixed, with advice or an example where possible.
    fn with_example(&self, error: &Mistake) -> String {
        let message = &error.problem.message;
        let cursor = self.root.at(&error.steps);
        if let Some(advice) = self.idiom(error) {
            return format!("{}; {advice}", message.split("; ").next().unwrap_or_default());
        }
        if let Some(message) = self.about_repeated_field(error).or_else(|| self.about_node_as_location(error)) {
            return message;
        }
        let example = match (&error.kind, error.steps.split_last()) {
            (MistakeKind::MissingField(name), _) => {
                let (name, value) = examples::of_missing(&cursor, name);
                Some(format!("add, for example, `{}`", fields_text(&value.under(name))))
            }
            // For a number or a keyword, the message already says what is allowed.
            (MistakeKind::Shape, Some((name, _)))
                if (cursor.has_type("object") || cursor.has_type("array")) && !cursor.has_type("integer") =>
            {
                let fix = Mend::replace(&error.steps, examples::of(&cursor, name));
                let fits = node_at(&self.tree, &error.steps).is_none_or(|node| !examples::reverses(&fix.value, node));
                let advice = fix.advice(&error.problem.origin, &self.tree);
                fits.then(|| format!("for example, {advice}{}", choices(&cursor)))
            }
            _ => None,
        };
        let full_message =
            example.map(|example| format!("{message}{} {example}", if message.ends_with('?') { " –" } else { ";" }));
        self.about_short_form(error).or(full_message).unwrap_or_else(|| message.clone())
    }
}

fn contains_unknown_field(error: &Mistake, other: &Mistake) -> bool {
    other.kind == MistakeKind::UnknownField && other.steps.split_last().is_some_and(|(_, parent)| parent == error.steps)
}

fn is_same(old: &Mistake, new: &Mistake) -> bool {
    old.problem.origin == new.problem.origin && old.problem.message == new.problem.message
}
