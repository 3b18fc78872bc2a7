//! Turns the errors of decoding into messages that show what to write.
//!
//! Mistakes are mended one after another in a copy of the tree, and each mend is tried with the decoder. So a message
//! shows only what decodes, one mistake makes one error, and the inside of a misnamed section is checked as well. A
//! mended tree is never run.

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

/// How many JSON values all trials of one scenario may decode, so that a large file is refused as quickly as a small one.
const WORK_MAX: u64 = 300_000;

/// What a trial costs beside its values: the defaults are decoded too.
const WORK_OF_DEFAULTS: u64 = 500;

const WINDOWS: &str = r#"a window is a named fault, or one of `"windows": { "late": { "from": "5s", "to": "9s" } }`"#;

/// Records the errors of a tree that does not decode. Returns the mended tree if it keeps all that the user wrote.
pub(super) fn explain(tree: &Node, schema: &Json, cx: &mut Errors) -> Option<Node> {
    let mistakes = if tree.value_count() < WORK_MAX / 10 { Some(mistakes_of(tree)) } else { None };
    let Some(mistakes) = mistakes.filter(|all| all.len() <= 5 * SHOWN_AT_MOST) else {
        Spec::decode(&version::with_defaults(tree), cx);
        return None;
    };
    let mut mender =
        Mender { schema, root: Shapes::new(schema, [schema]), tree: tree.clone(), mistakes, work: Cell::new(0) };
    let mut explained = Vec::new();
    let mut unmended = Vec::new();
    // A field may only seem to be missing, because it has another name.
    while let Some(mistake) = (mender.mistakes.iter().filter(|mistake| !unmended.contains(*mistake)))
        .min_by_key(|mistake| matches!(mistake.kind, MistakeKind::MissingField(_)))
        .cloned()
    {
        if let Some(message) = mender.fix_guess(&mistake) {
            explained.push((message, mistake));
            continue;
        }
        match mender.mend(&mistake) {
            Some(trial) => {
                let advice = trial.mend.advice(&mistake.problem.origin, &mender.tree);
                let message = match trial.example_of {
                    Some(field) => {
                        format!("unknown field; did you mean {field}? It takes other values: for example, {advice}")
                    }
                    None => trial.mend.message(&mistake, &mender.tree),
                };
                explained.push((message, mistake));
                mender.tree = trial.tree;
                mender.mistakes = trial.mistakes;
            }
            None => unmended.push(mistake),
        }
    }
    let left = mender.mistakes.iter().filter(|mistake| !mender.follows_from_another(mistake));
    explained.extend(left.map(|mistake| (mender.with_example(mistake), mistake.clone())));
    sort::by_key(&mut explained, |(_, mistake)| match mistake.problem.origin {
        Origin::File { start, .. } => start,
        _ => u32::MAX,
    });
    for (message, Mistake { kind, steps, problem }) in explained {
        // All points of an axis have its path.
        let is_repeated =
            matches!(problem.origin, Origin::Point { .. }) && cx.unknown_fields().any(|path| path == problem.path);
        if !is_repeated {
            cx.mistake_at(steps, kind, &problem.origin, message);
        }
    }
    if mender.mistakes.is_empty() && !examples::occur_in(&mender.tree) { Some(mender.tree) } else { None }
}

/// The mistakes in the combinations of a sweep, most of which many combinations have in common.
#[derive(Default)]
pub(super) struct Combinations(BTreeSet<(String, String)>);

impl Combinations {
    /// Records the errors of a combination that does not decode, unless earlier ones had them all.
    pub fn explain(&mut self, tree: &Node, schema: &Json, cx: &mut Errors) {
        let known = self.0.len();
        self.0.extend(mistakes_of(tree).into_iter().map(|mistake| (mistake.problem.path, mistake.problem.message)));
        match self.0.len() - known {
            0 => {}
            new if known >= SHOWN_AT_MOST => cx.count_more(new),
            _ => _ = explain(tree, schema, cx),
        }
    }

    pub fn has_any(&self) -> bool {
        !self.0.is_empty()
    }
}

/// The fields of an object in brackets, since an example shows only some.
fn choices(shapes: &Shapes<'_>) -> String {
    let fields: Vec<_> = shapes.fields().map(|(name, _)| name.as_str()).collect();
    if fields.len() < 2 || shapes.is_choice() { String::new() } else { format!(" (fields: {})", fields.join(", ")) }
}

fn mistakes_of(tree: &Node) -> Vec<Mistake> {
    let mut cx = Errors::default();
    Spec::decode(&version::with_defaults(tree), &mut cx);
    cx.mistakes()
}

/// The `--set` that a flag such as `--nodes 7` may stand for, if the flag names a field.
#[cfg(feature = "cli")]
pub(crate) fn path_of_flag(name: &str, schema: &Json) -> Option<String> {
    let root = Shapes::new(schema, [schema]);
    let is_path = super::path_lookup::is_field(schema, &super::short_forms::long_path(name));
    let elsewhere = || Some(places::meant(&root, &[], name).first()?.join(".").replace(places::MEMBER, "0"));
    is_path.then(|| name.into()).or_else(elsewhere).filter(|path| !path.starts_with("script."))
}

struct Mender<'a> {
    schema: &'a Json,
    root: Shapes<'a>,
    /// The scenario with the mends so far, and the mistakes that it still has.
    tree: Node,
    mistakes: Vec<Mistake>,
    work: Cell<u64>,
}

/// A mend that the decoder has accepted.
struct Trial {
    mend: Mend,
    tree: Node,
    mistakes: Vec<Mistake>,
    /// Whether mistakes inside the value have come to light.
    has_inner_mistakes: bool,
    /// The field, if an example stands in the place of a value that did not fit it.
    example_of: Option<String>,
}

impl Mender<'_> {
    fn mend(&self, mistake: &Mistake) -> Option<Trial> {
        let steps = &mistake.steps[..];
        let ((name, above), value) = steps.split_last().zip(node_at(&self.tree, steps))?;
        match mistake.kind {
            _ if self.work.get() > WORK_MAX || self.about_short_form(mistake).is_some() => None,
            MistakeKind::UnknownField if not_modelled(name).is_some() => None,
            MistakeKind::UnknownField => {
                let object = node_at(&self.tree, above)?;
                let shapes = self.root.at(above);
                let replace =
                    |values: Vec<Node>| self.best(mistake, values.into_iter().map(|value| Mend::replace(above, value)));
                let translated =
                    meanings::translated(&self.root, object, steps, &reshape::with_unit_of_name(name, value).0);
                replace(reshape::untagged(object, &shapes).into_iter().collect())
                    .or_else(|| self.best(mistake, translated))
                    .or_else(|| self.relocate(mistake, value))
                    .or_else(|| replace(reshape::variants(object, &shapes)).filter(|trial| !trial.has_inner_mistakes))
            }
            MistakeKind::Shape | MistakeKind::Value => {
                let variants = reshape::variants(value, &self.root.at(steps));
                let mends = variants.into_iter().map(|value| Mend::replace(steps, value));
                match self.best(mistake, reshape::regions_with_nodes(&self.tree, steps).into_iter().chain(mends)) {
                    Some(trial) if !trial.has_inner_mistakes => Some(trial),
                    // A section may have the name of another, as a script that is called `failures`.
                    trial if mistake.kind == MistakeKind::Shape && above.is_empty() => {
                        self.relocate(mistake, value).or(trial)
                    }
                    trial => trial,
                }
            }
            MistakeKind::MissingField(_) => None,
        }
    }

    /// Moves a field to the first place that its name may mean and its value fits.
    fn relocate(&self, mistake: &Mistake, value: &Node) -> Option<Trial> {
        if self.about_repeated_field(mistake).is_some() {
            return None;
        }
        let (name, above) = mistake.steps.split_last()?;
        let (name, value) = reshape::with_unit_of_name(name, value);
        let mut places = places::meant(&self.root, above, &name);
        places.retain(|place| *place != mistake.steps);
        let to = |place: &[String], value| Mend { from: mistake.steps.clone(), to: place.into(), value };
        let as_axis = reshape::as_axis(&self.root, above, &name, &value);
        if let Some(trial) = self.best(mistake, as_axis.map(|axis| to(&["sweep".into(), "axes".into()], axis))) {
            return Some(trial);
        }
        for place in &places {
            let values = [value.clone()].into_iter().chain(reshape::variants(&value, &self.root.at(place)));
            if let Some(trial) = self.best(mistake, values.map(|value| to(place, value))) {
                return Some(trial);
            }
        }

        // The value fits nowhere, so the likeliest place gets an example.
        let place = places.first()?;
        if mistake.kind != MistakeKind::UnknownField {
            return None;
        }
        let shapes = self.root.at(place);
        let example =
            Some(examples::of(&shapes, place.last()?)).filter(|example| !examples::reverses(example, &value))?;
        let trial = self.best(mistake, [to(place, example)])?;
        Some(Trial {
            example_of: Some(format!("`{}`{}", place.join(".").replace(places::MEMBER, "0"), choices(&shapes))),
            ..trial
        })
    }

    /// The first mend that leaves its value without a mistake, or else the first that leaves only inner ones.
    fn best(&self, mistake: &Mistake, mends: impl IntoIterator<Item = Mend>) -> Option<Trial> {
        let mut first = None;
        for trial in mends.into_iter().filter_map(|mend| self.try_mend(mistake, mend)) {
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

    /// Whether an error was there before the attempt to fix `target`, and is not `target` itself.
    fn is_other_known_mistake(&self, found: &Mistake, target: &Mistake) -> bool {
        !is_same(target, found) && self.mistakes.iter().any(|old| is_same(old, found))
    }

    fn try_mend(&self, mistake: &Mistake, mend: Mend) -> Option<Trial> {
        if !self.charge_trial() || self.has_unknown_location(&mend) {
            return None;
        }
        let old = node_at(&self.tree, &mend.from)?;
        let depth = mend.to.len();
        let mend = mend.nested(&self.tree, &self.root);
        let mut tree = mend.applied_to(&self.tree, self.schema)?;
        spelling::respell(&mut tree, self.schema);
        let mistakes = mistakes_of(&tree);
        let has_inside = matches!(old.value, Value::Map(_) | Value::List(_));
        let is_inner = |new: &Mistake| match new.kind {
            MistakeKind::MissingField(_) => has_inside,
            _ => {
                has_inside
                    && new.steps.len() > depth
                    && new.problem.origin != old.origin
                    && new.problem.origin != mistake.problem.origin
            }
        };
        let new: Vec<_> = mistakes.iter().filter(|new| !self.is_other_known_mistake(new, mistake)).collect();
        let has_inner_mistakes = !new.is_empty();
        if !new.into_iter().all(is_inner) {
            return None;
        }
        Some(Trial { mend, tree, mistakes, has_inner_mistakes, example_of: None })
    }

    /// The names in the cluster, if that section decodes.
    fn cluster_names(&self) -> Option<NameTable> {
        let mut tree = self.tree.clone();
        let Value::Map(sections) = &mut tree.value else { return None };
        sections.retain(|section| ["version", "store", "cluster", "network"].contains(&section.name.as_str()));
        let spec = Spec::decode(&version::with_defaults(&tree), &mut Errors::default())?;
        Some(NameTable::of(&spec))
    }

    /// Whether a mend puts clients in a region or a rack that the cluster lacks. The decoder takes any name.
    fn has_unknown_location(&self, mend: &Mend) -> bool {
        let is_location = mend.to.last().is_some_and(|field| field == "location");
        let Some((prefix, name)) = mend.value.as_text().and_then(|text| text.split_once(':')) else { return false };
        is_location && self.cluster_names().is_some_and(|names| names.place_prefix(name) != Some(prefix))
    }

    /// Whoever locates clients at a node most likely wants them on its side of a cut.
    fn about_node_as_location(&self, mistake: &Mistake) -> Option<String> {
        let (field, group) = mistake.steps.split_last()?;
        let location = node_at(&self.tree, &mistake.steps)?.as_text()?;
        if field != "location" || self.cluster_names()?.node(location).is_none() {
            return None;
        }
        let name = node_at(&self.tree, group)?.get("name")?.as_text()?;
        Some(format!("{}; for a side of a cut, list `client:{name}` there instead", mistake.problem.message))
    }

    /// The message for an unknown field of a file whose likeliest place, in another object, already has a value. A less
    /// likely place would take it, but with another meaning.
    fn about_repeated_field(&self, mistake: &Mistake) -> Option<String> {
        let is_override = matches!(mistake.problem.origin, Origin::Command(_) | Origin::Point { .. });
        if mistake.kind != MistakeKind::UnknownField || is_override {
            return None;
        }
        let (name, above) = mistake.steps.split_last()?;
        let place = places::meant(&self.root, above, name).into_iter().next()?;
        let is_in_same_object = place.split_last().is_some_and(|(_, object)| object == above);
        if is_in_same_object {
            return None;
        }
        let written = node_at(&self.tree, &mistake.steps)?;
        let present = node_at(&self.tree, &place).filter(|node| !examples::is_example(node))?;
        let are_plain = [written, present].iter().all(|node| matches!(node.value, Value::Number(_) | Value::Text(_)));
        if !are_plain {
            return None;
        }
        Some(format!("unknown field; did you mean `{}`? That is already {}", place.join("."), present.to_json()))
    }

    /// Whether a field is missing from an object that has an unknown one, which was probably meant as that field.
    fn follows_from_another(&self, mistake: &Mistake) -> bool {
        matches!(mistake.kind, MistakeKind::MissingField(_))
            && !mistake.steps.is_empty()
            && self.mistakes.iter().any(|other| contains_unknown_field(mistake, other))
    }

    /// Why a value that looks like a short form is none.
    fn about_short_form(&self, mistake: &Mistake) -> Option<String> {
        match &mistake.steps.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["expect", _] => {
                let text = node_at(&self.tree, &mistake.steps)?.as_text()?;
                Some(if text.contains(requirement::SIGN_STARTS) {
                    requirement::parse(text).err()?.to_string()
                } else {
                    r#"neither a property nor a bound, like "convergence" or "convergence.time < 20s""#.into()
                })
            }
            ["expect", _, "window"] => Some(format!("{}; {WINDOWS}", mistake.problem.message)),
            ["chaos", "faults"] => {
                let Value::Map(chaos) = &self.tree.get("chaos")?.value else { return None };
                Some(match super::short_forms::unlisted_class(chaos) {
                    Some(class) => format!("leaves out {class:?}, which has fields; list it, or remove them"),
                    None => r#"needs a whole list of classes, like ["crash", "pause"]"#.into(),
                })
            }
            ["clients", _, "rate"] => Some("only one of `rate` and `arrival` may be given".into()),
            ["clients", _, name] if mistake.kind == MistakeKind::UnknownField => {
                meanings::unclear_share(node_at(&self.tree, &mistake.steps[..2])?, name)
            }
            _ => None,
        }
    }

    /// Advice on an idiom that the name of an unknown field, or a value of the wrong shape, stands for.
    fn idiom(&self, mistake: &Mistake) -> Option<String> {
        let name = mistake.steps.last()?;
        idioms::advice(match (&mistake.kind, &node_at(&self.tree, &mistake.steps)?.value) {
            (MistakeKind::UnknownField, _) => name,
            (MistakeKind::Shape, Value::Text(word)) => word,
            (MistakeKind::Shape, Value::Map(entries)) if entries.len() == 1 => &entries[0].name,
            (MistakeKind::Shape, Value::Map(_) | Value::List(_)) => name,
            _ => return None,
        })
    }

    /// The message of a mistake that could not be mended.
    fn with_example(&self, mistake: &Mistake) -> String {
        let message = &mistake.problem.message;
        let shapes = self.root.at(&mistake.steps);
        if let Some(advice) = self.idiom(mistake) {
            return format!("{}; {advice}", message.split("; ").next().unwrap_or_default());
        }
        if let Some(message) = self.about_repeated_field(mistake).or_else(|| self.about_node_as_location(mistake)) {
            return message;
        }
        let example = match (&mistake.kind, mistake.steps.split_last()) {
            (MistakeKind::MissingField(name), _) => {
                let (name, value) = examples::of_missing(&shapes, name);
                Some(format!("add, for example, `{}`", fields_text(&value.under(name))))
            }
            // The message of a number or a word already says what is allowed.
            (MistakeKind::Shape, Some((name, _)))
                if (shapes.has_type("object") || shapes.has_type("array")) && !shapes.has_type("integer") =>
            {
                let mend = Mend::replace(&mistake.steps, examples::of(&shapes, name));
                let fits =
                    node_at(&self.tree, &mistake.steps).is_none_or(|node| !examples::reverses(&mend.value, node));
                let advice = mend.advice(&mistake.problem.origin, &self.tree);
                fits.then(|| format!("for example, {advice}{}", choices(&shapes)))
            }
            _ => None,
        };
        let whole =
            example.map(|example| format!("{message}{} {example}", if message.ends_with('?') { " –" } else { ";" }));
        self.about_short_form(mistake).or(whole).unwrap_or_else(|| message.clone())
    }
}

fn contains_unknown_field(mistake: &Mistake, other: &Mistake) -> bool {
    other.kind == MistakeKind::UnknownField && other.steps.split_last().is_some_and(|(_, above)| above == mistake.steps)
}

fn is_same(old: &Mistake, new: &Mistake) -> bool {
    old.problem.origin == new.problem.origin && old.problem.message == new.problem.message
}
