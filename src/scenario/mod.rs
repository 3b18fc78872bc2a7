//! Reads scenario files. No other code knows their format.
//!
//! Text becomes a tree with source locations (`json`), the tree becomes typed values (`decode`, `spec`), and rules
//! between fields are checked (`rules`), all before the first event. This layer does not know how a run works.

mod axis_notices;
pub mod build;
pub(crate) mod cases;
pub(crate) mod combinations;
mod commas;
pub mod containers;
pub mod decode;
mod distributions;
pub(crate) mod drills;
pub mod edit;
pub(crate) mod effects;
pub mod errors;
pub mod examples;
pub mod expectations;
pub(crate) mod extends;
pub(crate) mod extension;
mod file_axes;
pub(crate) mod file_kind;
pub mod files;
mod healthy;
pub(crate) mod identity;
pub mod json;
pub(crate) mod layout;
pub(crate) mod levels;
mod lost_key_script;
pub mod memory_estimate;
pub mod metrics;
pub(crate) mod mistakes;
pub mod name_table;
pub mod names;
mod nullable;
pub mod numbers;
mod path_lookup;
pub mod paths;
pub(crate) mod peer_timeout;
pub(crate) mod policies;
pub mod properties;
pub(crate) mod quantity;
pub(crate) mod regression;
pub(crate) mod requirement;
pub(crate) mod rewrite;
pub mod rules;
pub mod scalars;
mod shapes;
pub(crate) mod short_forms;
pub(crate) mod show;
pub mod source;
mod spares;
pub mod spec;
mod spelling;
pub(crate) mod step_words;
mod store_words;
pub(crate) mod stores;
pub(crate) mod story_file;
pub mod swarm;
pub mod sweep;
pub(crate) mod switches;
mod synonyms;
mod version;
pub mod visit;
mod write_coordinator;

use file_axes::FileAxes;
use std::collections::BTreeSet;
use std::sync::Arc;

pub use dynamo_sim_data::decimal;
pub(crate) use dynamo_sim_data::{input_error, text};
use serde_json::{Value as Json, json};

use decode::{Decode, Definitions};
use errors::{Errors, Problem};
use files::Files;

use identity::{CompactText, Overrides};
use json::{Node, Origin};
use memory_estimate::Needs;
pub(crate) use nullable::published_schema;
use source::{Source, errors_of};
use spec::Spec;
use sweep::AxisValue;

use crate::check::Property;
use crate::cluster::notice::{HasNotices, Notice, NoticeKind};
#[doc(hidden)]
pub use crate::released::scenario::*;

/// A scenario that was read and found free of errors.
#[derive(Clone, Debug)]
pub struct Loaded {
    /// The scenario's name, under which results are stored.
    pub name: String,
    /// A one-line description of the scenario.
    pub about: String,
    /// xxh3 of the text and the overrides, without whitespace and comments. [`Files::hashes`] has those of data files.
    pub hash: u128,
    /// The scenario without any axis.
    pub base: Spec,
    /// One setting for each combination of axes that breaks no rule; one without axes.
    pub settings: Vec<Setting>,
    /// The parsed data files that the scenario names.
    pub files: Files,
    /// Warnings that do not make the scenario invalid.
    pub notices: Vec<String>,
    /// Combinations that break a rule.
    pub skipped: Vec<Skipped>,
    /// The points of the file's axes that overrides have taken away, as in `r=1`.
    pub(crate) dropped_points: Vec<String>,
    /// The text as it was given.
    pub text: String,
    /// Whether requests queue for a single storage worker only because that is the default.
    pub(crate) assumes_one_worker: bool,
    pub(crate) shown: show::Shown,
    overrides: Overrides,
    /// The kinds of the notices of the scenario and of all its settings.
    pub(crate) notice_kinds: crate::cluster::notice::NoticeKinds,
}

impl Loaded {
    /// Whether its bounds come from `--require`, and not from the file.
    pub(crate) fn has_required_bounds(&self) -> bool {
        self.overrides.replaces_expectations
    }

    /// The fields of `cluster` that the file itself has, unlike those of its store and the defaults.
    pub(crate) fn written_cluster_fields(&self) -> Vec<String> {
        let Ok(Some(jsonc_parser::JsonValue::Object(mut file))) =
            jsonc_parser::parse_to_value(&self.text, &Default::default())
        else {
            return Vec::new();
        };
        file.take_object("cluster").into_iter().flatten().map(|(field, _)| field.to_string()).collect()
    }

    /// The path and value of each override that the user gave, in order.
    pub(crate) fn given_overrides(&self) -> &[(String, String)] {
        &self.overrides.given
    }

    /// Whether any overrides were applied to the text.
    pub(crate) fn is_overridden(&self) -> bool {
        self.overrides != Overrides::default()
    }

    /// Whether `stored` is the hash that this or an earlier version computes for the text and its overrides.
    pub(crate) fn has_hash(&self, stored: u128) -> bool {
        stored == self.hash || self.earlier_hashes().any(|hash| hash == stored)
    }

    /// The hashes that earlier versions may have given this text and these overrides.
    pub(crate) fn earlier_hashes(&self) -> impl Iterator<Item = u128> + use<> {
        self.overrides.earlier_hashes(&self.text).into_iter()
    }
}

/// A combination of axis points that was skipped because it breaks a rule.
#[derive(Clone, Debug)]
pub struct Skipped {
    /// The value on each axis.
    pub values: Vec<AxisValue>,
    /// The field, and the rule that it breaks.
    pub because: String,
}

/// One setting of the sweep.
#[derive(Clone, Debug)]
pub struct Setting {
    /// Its number from 0, in the order of the axes; combinations that were skipped have none.
    pub number: u32,
    /// The value on each axis.
    pub values: Vec<AxisValue>,
    /// The scenario in this setting.
    pub spec: Spec,
    /// Warnings that apply only to this setting.
    pub notices: Vec<String>,
    /// The estimated memory of the setting's runs.
    pub needs: Needs,
}

/// Reads a scenario and its data files, and applies `overrides` (path and value, as for `--set`).
///
/// # Errors
/// All errors, each with its source location, path and reason.
pub fn load(source: &dyn Source, overrides: &[(String, String)]) -> Result<Loaded, Errors> {
    Draft::read(source, overrides)?.understand()
}

/// A scenario that has been parsed but not yet decoded, so that its tree can still be changed.
#[derive(Clone)]
pub struct Draft<'a> {
    source: &'a dyn Source,
    /// The source's text in the form in which it is hashed.
    compact_text: CompactText,
    tree: Node,
    schema: Arc<Json>,
    overrides: Overrides,
    /// The path and the value of each override that has a comma.
    with_commas: Vec<(String, String)>,
    file_axes: FileAxes,
}

impl<'a> Draft<'a> {
    /// Parses the text and applies the overrides.
    ///
    /// # Errors
    /// The text is not JSON, or the path of an override cannot be followed.
    pub fn read(source: &'a dyn Source, overrides: &[(String, String)]) -> Result<Draft<'a>, Errors> {
        let mut cx = errors_of(source);
        if !cx.is_empty() {
            return Err(cx);
        }
        let Some(mut tree) = json::parse(source.text(), source.comments(), &mut cx) else { return Err(cx) };
        if file_kind::is_result_file(&tree) {
            let message = "this is a result file, not a scenario; results keep their scenario in scenario.json";
            cx.error(&Origin::Nowhere, message);
            return Err(cx);
        }
        let compact_text = CompactText::new(&tree);
        let schema = shared_schema();
        spelling::respell(&mut tree, &schema);
        let file_axes = FileAxes::new(&tree, overrides, &schema);
        let mut draft = Draft {
            source,
            compact_text,
            tree,
            schema,
            overrides: Overrides::default(),
            with_commas: Vec::new(),
            file_axes,
        };
        for (path, value) in overrides {
            let origin = Origin::Command(format!("{path}={value}").into());
            let node = command_value(value, &origin);
            draft.overrides.push(path, value, &node);
            let field = if source.is_before_0_11() {
                path.clone()
            } else {
                short_forms::path_for(&node, path, &draft.tree, &draft.schema)
            };
            if value.contains(',') {
                draft.with_commas.push((spelling::respell_path(&field, &draft.schema), value.clone()));
            }
            if let Err(message) = apply_override(&mut draft.tree, &field, node, source, &draft.schema) {
                cx.error_at(path.clone(), &origin, message);
            }
            if path.split('.').next() != Some("show") {
                draft.overrides.given.push((path.clone(), value.clone()));
            }
        }
        spelling::respell_axes(&mut draft.tree, &draft.schema);
        if cx.is_empty() {
            return Ok(draft);
        }
        // Decoding collects the other errors, so that all are reported together.
        mistakes::explain(&draft.tree, &draft.schema, &mut cx);
        Err(cx)
    }

    /// As [`Loaded::has_hash`], without reading data files.
    pub(crate) fn has_hash(&self, stored: u128) -> bool {
        self.overrides.hash(&self.compact_text) == stored
            || self.overrides.earlier_hashes(self.source.text()).contains(&stored)
    }

    /// Whether the scenario sets a value at this path.
    pub fn says(&self, path: &str) -> bool {
        paths::get(&self.tree, path).is_some_and(|node| node.value != json::Value::Null)
    }

    /// Whether two paths lead to the same field, however they are spelled.
    #[cfg(feature = "cli")]
    pub(crate) fn is_same_path(&self, left: &str, right: &str) -> bool {
        let [left, right] = [left, right].map(|path| spelling::respell_path(path, &self.schema));
        path_lookup::canonical(&self.tree, &left) == path_lookup::canonical(&self.tree, &right)
    }

    fn axis_rules(&self, axis: &spec::Axis) -> sweep::AxisRules {
        let is_of_version_1 = !version::is_second(&self.tree) && self.file_axes.has(axis);
        sweep::AxisRules {
            replaces_objects: self.source.is_before_0_11() || is_of_version_1 && !self.source.is_of_0_11(),
            switches: switches::SwitchRule::new(self.source, is_of_version_1),
        }
    }

    /// The store that the scenario names.
    pub(crate) fn store(&self) -> Option<stores::Store> {
        stores::Store::from_tree(&self.tree)
    }

    /// The scenario as JSON, with its overrides applied and `store` replaced by that store's defaults.
    pub(crate) fn expanded(&self) -> String {
        layout::text(&stores::expanded(&self.tree).as_ref().unwrap_or(&self.tree).to_json())
    }

    /// The scenario as JSON, with its overrides applied, in the spelling of the schema.
    pub(crate) fn to_json(&self) -> Json {
        self.tree.to_json()
    }

    /// Sets the value at a path. `why` names the source of the value in error messages.
    ///
    /// # Errors
    /// The path cannot be followed, for example because it leads into a value that has no fields.
    pub fn set(&mut self, path: &str, value: &Node, why: &str) -> Result<(), Errors> {
        self.set_by(paths::set_as_given, path, value, why)
    }

    /// Sets a value that the program itself has encoded, so its spelling needs no normalizing.
    pub(crate) fn set_encoded(&mut self, path: &str, value: &Node, why: &str) -> Result<(), Errors> {
        self.set_by(paths::set_as_spelled, path, value, why)
    }

    fn set_by(&mut self, set: paths::Setter, path: &str, value: &Node, why: &str) -> Result<(), Errors> {
        let origin = Origin::Point { axis: "check".into(), point: why.into() };
        self.overrides.push(path, &value.to_json().to_string(), value);
        set(&mut self.tree, path, value.clone().moved_to(&origin), &self.schema).map_err(|message| {
            let mut cx = errors_of(self.source);
            cx.error_at(path.to_string(), &origin, message);
            cx
        })
    }

    /// Adds a member to a list of the scenario.
    pub fn append(&mut self, list: &str, member: &impl Decode) {
        let member = member.encode_node();
        self.overrides.push(list, &member.to_json().to_string(), &member);
        let json::Value::Map(entries) = &mut self.tree.value else { return };
        match entries.iter_mut().find(|entry| entry.name == list).map(|entry| &mut entry.node) {
            Some(Node { value: json::Value::List(members), .. }) => members.push(member),
            Some(node) => *node = Node::new(json::Value::List(vec![member]), Origin::Nowhere),
            None => entries.push(json::Entry {
                name: list.to_string(),
                origin: Origin::Nowhere,
                node: Node::new(json::Value::List(vec![member]), Origin::Nowhere),
            }),
        }
    }

    /// Decodes the scenario without applying its axes or reading its files; `None` if it has errors.
    pub(crate) fn base(&self) -> Option<Spec> {
        decode_with_defaults(&self.tree, self.source).map(|(spec, _)| spec)
    }

    /// Decodes and checks the scenario, and reads its data files.
    ///
    /// # Errors
    /// All errors, each with its source location, path and reason.
    pub fn understand(&self) -> Result<Loaded, Errors> {
        let mut cx = errors_of(self.source);
        match self.understand_into(&mut cx) {
            Some(loaded) if cx.is_empty() => Ok(loaded),
            _ => {
                let policies = self.source.policies();
                cx.reword(|problem| policies.with_hint(&problem.message));
                extends::name_bases(&self.tree, self.source, &mut cx);
                Err(cx)
            }
        }
    }

    fn understand_into(&self, cx: &mut Errors) -> Option<Loaded> {
        let Draft { source, compact_text, tree, schema, overrides, with_commas, file_axes } = self;
        let Some((mut base, with_defaults)) = decode_with_defaults(tree, *source) else {
            // The rules between fields are checked in the same round, if it is clear what the file means.
            let mut mended = Draft { tree: mistakes::explain(tree, schema, cx)?, ..self.clone() };
            spelling::respell_axes(&mut mended.tree, schema);
            mended.base()?;
            for problem in mended.understand().err()?.take_problems() {
                cx.error_at(problem.path, &problem.origin, problem.message);
            }
            return None;
        };
        if base.extends.is_some() {
            cx.error_in(
                tree,
                "extends",
                "takes effect only where a file has it; overrides apply after files are merged",
            );
        }
        sweep::check_axes(&base, tree, cx);
        axis_notices::of_null_values(tree, cx);
        for bases in source.bases().into_iter().flatten() {
            axis_notices::of_an_unused_seed(tree, &base.sweep, bases, cx);
            for notice in &bases.notices {
                cx.notice(notice);
            }
        }
        if !cx.is_empty() {
            return None;
        }
        let only_setting = base.sweep.axes.is_empty().then(|| (base.clone(), with_defaults.clone()));
        expectations::normalize_where_values(&mut base);
        if let Some(notice) = source.notice() {
            cx.notice(notice);
        }
        let misread = with_commas.iter().filter_map(|(path, value)| commas::notice(path, value, || base.encode_node()));
        for notice in misread {
            cx.notice(notice);
        }
        let mut files = Files::default();
        let Expanded { mut settings, notices, mut skipped } = expand(&base, only_setting, self, &mut files, cx)?;
        match base.sweep.axes[..] {
            [] => base.cluster.coordination.peer_timeout = settings[0].spec.cluster.coordination.peer_timeout,
            _ => base.check_and_derive_peer_timeout(&with_defaults, *source),
        }
        peer_timeout::add_notice(&settings, cx);
        let dropped_points = file_axes.dropped_points(&base.sweep.axes);
        sweep::rename_clashing_axes(&mut base, &mut settings, &mut skipped, cx);
        let shown = self.shown(&base, &settings, cx);
        let name = base.name.as_ref().map_or_else(|| source.stem().to_string(), |name| name.to_string());
        // The description is printed, and a terminal would interpret control characters.
        let about = base.about.replace(char::is_control, " ");
        let hash = overrides.hash(compact_text);
        let text = source.text().to_string();
        let assumes_one_worker = self.assumes_one_worker(&base, &settings);
        let overrides = overrides.clone();
        let mut loaded = Loaded {
            name,
            about,
            hash,
            base,
            settings,
            files,
            notices: Vec::new(),
            skipped,
            dropped_points,
            text,
            assumes_one_worker,
            shown,
            overrides,
            notice_kinds: Default::default(),
        };
        loaded.add_notices(cx.typed_notices());
        for (setting, of_setting) in notices.into_iter().enumerate() {
            loaded.settings[setting].notices = loaded.texts_for_part(of_setting);
        }
        Some(loaded)
    }

    /// An override may take away what a file's `show` or `series` refers to. Such an entry is left out with a notice,
    /// so that `--set sweep=null` works for any file.
    fn shown(&self, base: &Spec, settings: &[Setting], cx: &mut Errors) -> show::Shown {
        let (shown, wrong) = show::Shown::from_spec(base, settings, self.source);
        let is_overridden = self.overrides != Overrides::default();
        let file = if is_overridden && !wrong.is_empty() { load(self.source, &[]).ok() } else { None };
        for (path, error) in wrong {
            let is_right_in_the_file = file.as_ref().is_some_and(|file| match path.split('.').next() {
                Some("show") => file.base.show == base.show,
                Some("series") => file.base.series == base.series && file.base.measure == base.measure,
                _ => false,
            });
            if is_right_in_the_file {
                cx.notice_of_kind(
                    NoticeKind::Remark,
                    &format!(
                        "{} is left out, since it does not fit the overrides",
                        path.split('.').take(3).collect::<Vec<_>>().join(".")
                    ),
                )
            } else {
                cx.error_in(&self.tree, &path, error.to_string())
            }
        }
        shown
    }

    fn assumes_one_worker(&self, base: &Spec, settings: &[Setting]) -> bool {
        let is_given = self.says("cluster.storage.workers") || self.says("cluster.storage.workers_per");
        let has_store = settings.iter().any(|setting| setting.spec.expanded_store.is_some());
        let mut storages = settings.iter().map(|setting| &setting.spec.cluster.storage);
        let is_varied = storages.clone().any(|storage| storage.workers != base.cluster.storage.workers);
        let instant = spec::DistSpec::Constant(Default::default());
        let takes_time = storages.any(|storage| storage.read != instant || storage.write != instant);
        takes_time && !base.clients.is_empty() && !is_given && !has_store && !is_varied
    }
}

/// Decodes a scenario with the defaults of its store and version. Also returns the tree that has these defaults.
fn decode_with_defaults(tree: &Node, source: &dyn Source) -> Option<(Spec, Node)> {
    let with_defaults = version::with_defaults(tree);
    let cx = &mut Errors::default();
    let mut spec = Spec::decode(&with_defaults, cx)?;
    if !cx.is_empty() {
        return None;
    }
    spares::resolve(&mut spec);
    spec.derives_peer_timeout = version::is_second(tree) && peer_timeout::is_omitted(&with_defaults);
    if !source.is_before_0_11() {
        write_coordinator::derive(&mut spec, &with_defaults);
    }
    Some((spec, with_defaults))
}

/// Sets a field as `--set` does.
fn apply_override(tree: &mut Node, field: &str, value: Node, source: &dyn Source, schema: &Json) -> Result<(), String> {
    match switches::kept_settings_at(&value, field, tree, schema) {
        Some(kept) if !source.is_before_0_14() => Ok(paths::vary(tree, field, kept, schema)?),
        _ => paths::set(tree, field, value, schema),
    }
}

/// Parses a command-line value as JSON, or else takes it as a string.
fn command_value(text: &str, origin: &Origin) -> Node {
    let mut nothing = Errors::default();
    match json::parse(text, false, &mut nothing) {
        Some(node) => node.moved_to(origin),
        None => Node::new(json::Value::Text(text.to_string()), origin.clone()),
    }
}

struct Expanded {
    settings: Vec<Setting>,
    /// The notices of each setting, without those that all have.
    notices: Vec<Vec<Notice>>,
    skipped: Vec<Skipped>,
}

/// Decodes every combination of the axes and checks its rules. Combinations that break a rule are skipped. Without axes,
/// `only_setting` is decoded already.
fn expand(
    base: &Spec,
    mut only_setting: Option<(Spec, Node)>,
    draft @ &Draft { source, ref tree, ref schema, .. }: &Draft<'_>,
    files: &mut Files,
    cx: &mut Errors,
) -> Option<Expanded> {
    let mut settings = Vec::new();
    let mut notices = Vec::new();
    let mut skipped: Vec<Skipped> = Vec::new();
    let mut broken = errors_of(source);
    let mut common: Option<Vec<Problem>> = None;
    let mut undecodable = mistakes::Combinations::default();
    let mut replaced = source.bases().and_then(|bases| axis_notices::Replaced::new(tree, bases.as_ref().ok()?));
    for number in 0..sweep::size(&base.sweep) {
        let Some(mut combination) = draft.combination(number, &base.sweep, cx) else { continue };
        if let Some(replaced) = &mut replaced {
            replaced.see(&combination.tree);
        }
        let store = stores::Store::from_tree(&combination.tree);
        let Some((mut spec, with_defaults)) =
            only_setting.take().or_else(|| decode_with_defaults(&combination.tree, source))
        else {
            undecodable.explain(&combination.tree, schema, cx);
            continue;
        };
        if !cx.is_empty() {
            continue;
        }
        combination.tree = with_defaults;
        let mut rules = errors_of(source);
        rules::check(&spec, &combination.tree, &mut rules);
        if rules.is_empty() {
            spec.expanded_store = store;
            let needs = complete(&mut spec, &combination.tree, source, files, cx);
            for gap in store.iter().flat_map(|store| store.gaps_of_scenario(&spec)) {
                rules.notice_of_kind(NoticeKind::Gap, &gap);
            }
            notices.push(rules.typed_notices());
            let number = settings.len() as u32;
            settings.push(Setting { needs, number, values: combination.values, spec, notices: Vec::new() });
            continue;
        }
        let reason = &rules.problems()[0];
        let because = format!("{}: {}", reason.path, reason.message);
        if !combination.values.is_empty() {
            cx.notice_of_kind(
                NoticeKind::Skipped,
                &format!("skipped {}: {because}", sweep::describe(&combination.values)),
            );
        }
        let problems = rules.take_problems();
        match &mut common {
            Some(common) => common.retain(|problem| problems.contains(problem)),
            None => common = Some(problems.clone()),
        }
        for problem in problems {
            broken.error_at(problem.path, &problem.origin, problem.message);
        }
        skipped.push(Skipped { values: combination.values, because });
    }
    if settings.is_empty() {
        // Errors common to all combinations are reported in preference, since an error of only some points would merely
        // skip them.
        let reasons = common.filter(|common| !common.is_empty()).unwrap_or_else(|| broken.take_problems());
        for problem in reasons {
            cx.error_at(problem.path, &problem.origin, problem.message);
        }
        return None;
    }
    if undecodable.has_any() {
        return None;
    }
    if let Some(replaced) = replaced {
        replaced.add_notices(cx);
    }
    expectations::check(base, tree, &settings, &skipped, cx);
    cases::check(base, tree, &settings, &skipped, cx);
    lift_common_notices(&mut notices, cx);
    Some(Expanded { settings, notices, skipped })
}

/// Reads the files of a valid setting, and fills in the defaults that depend on other fields. Returns its memory needs.
fn complete(spec: &mut Spec, tree: &Node, source: &dyn Source, files: &mut Files, cx: &mut Errors) -> Needs {
    spec.assume_default_delays(tree);
    if paths::get(tree, "measure.bucket").is_none() {
        spec.measure.bucket = memory_estimate::bucket(spec);
    }
    files.read(spec, tree, source, cx);
    // Traces bring clients of their own.
    rules::check_sessions(spec, tree, cx);
    if cx.is_empty() {
        spec.derive_peer_timeout(files);
    }
    let (bytes, path, what) = memory_estimate::estimate_with(&build::sample::simulated(spec, files), files);
    let mut said = errors_of(source);
    said.error_in(tree, &path, Needs::message(bytes, &what));
    Needs { bytes, said: said.to_string() }
}

/// Moves the notices that all settings share to the scenario, so that they are reported once.
fn lift_common_notices(by_setting: &mut [Vec<Notice>], cx: &mut Errors) {
    let texts = by_setting.iter().map(|notices| BTreeSet::from_iter(notices.iter().map(|notice| notice.text.clone())));
    let common = texts.reduce(|common, texts| &common & &texts).unwrap_or_default();
    for notice in by_setting[0].iter().filter(|notice| common.contains(&notice.text)) {
        cx.add_notice(notice.clone());
    }
    for notices in by_setting.iter_mut() {
        notices.retain(|notice| !common.contains(&notice.text));
    }
}

/// Making the schema takes longer than reading most scenarios, and `shrink` reads thousands.
#[expect(clippy::disallowed_types, reason = "it is a constant, not state")]
fn shared_schema() -> Arc<Json> {
    static SCHEMA: std::sync::LazyLock<Arc<Json>> = std::sync::LazyLock::new(|| Arc::new(schema()));
    SCHEMA.clone()
}

/// The JSON Schema (draft 2020-12) of a scenario file.
pub fn schema() -> Json {
    let mut defs = Definitions::default();
    let root = Spec::schema(&mut defs);
    let mut defs = defs.into_json();
    // Listing these names lets editors complete and check fields that are plain strings in the Rust types. Metrics with
    // parentheses have unboundedly many names, and coverage points are too numerous.
    let metrics: Vec<String> = metrics::paths().into_iter().filter(|name| !name.contains('(')).collect();
    for of in ["Expectation", "Versus"] {
        defs[of]["properties"]["metric"]["anyOf"] = json!([{ "enum": metrics }, { "pattern": "\\(|^marks\\." }]);
    }
    let properties = Property::ALL.iter().map(|property| property.name()).chain(["all"]);
    defs["Expectation"]["properties"]["property"]["enum"] = properties.collect();
    let mut schema = json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "A dynamo-sim scenario",
        "$ref": root["$ref"],
    });
    // The definitions are assigned directly, because `json!` would copy them.
    schema["$defs"] = defs;
    schema
}

dynamo_sim_core::has_notices!(Loaded);
