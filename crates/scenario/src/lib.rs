//! Loads scenario files. No other module knows their format.
//!
//! The text is parsed into a tree with source locations (`syntax::json`), the tree is decoded into typed values
//! (`decode`, `spec`), and cross-field rules are checked (`rules`), all before the simulation starts. This layer does
//! not know how a run works.
//!
//! The format omits some features on purpose. Formulas are better tested in the code that generates a file, YAML and
//! TOML would each need their own error messages, and authors disagree about the order of N, R and W in `(3,2,2)`.

#![allow(missing_docs, reason = "an item whose name says it has no comment")]

pub mod analysis;
pub mod build;
mod cases;
mod decode;
mod defaults;
mod derived_defaults;
mod diagnostics;
mod display;
mod distributions;
mod errors;
pub mod expectations;
mod extends;
pub mod files;
pub mod generate;
pub mod memory_estimate;
pub mod metrics;
mod name_table;
mod overrides;
mod policies;
pub mod published_schema;
pub mod rules;
mod shorthand;
pub mod show;
pub mod source;
pub mod spec;
pub mod sweep;
mod syntax;
pub mod values;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use cases::exemption;
use decode::Definitions;
pub use decode::{Decode, decoded, defaults};
pub use defaults::stores::{Store, apply_store_defaults};
pub use defaults::version_1::converted_json;
pub use derived_defaults::peer_timeout::describe_change;
pub use diagnostics::fixes::flags;
pub use diagnostics::fixes::flags::FlagReplacement;
pub use display::pretty_print::format_pretty;
pub use display::step_descriptions::phase_name;
pub use display::{pretty_print, step_descriptions};
use dynamo_sim_core::check::Property;
use dynamo_sim_core::cluster::{Notice, NoticeKind};
pub use errors::Errors;
use errors::Problem;
pub use extends::regression::groups::extract;
pub use extends::{diff, regression, resolve_extends};
use files::Files;
use memory_estimate::Needs;
pub use name_table::NameTable;
pub use overrides::paths::fields;
pub use policies::{HASH_PREFIX, Parameters, PolicySet};
pub use published_schema::published_schema;
use serde_json::{Value as Json, json};
pub use shorthand::short_forms::{axis_name, expand_path, with_omitted_prefix};
use source::dialect::ShortFormRule;
use source::{Source, new_errors};
use spec::Spec;
use sweep::AxisValue;
use sweep::file_axes::FileAxes;
pub use syntax::hashing;
use syntax::hashing::{CompactText, Overrides};
pub use syntax::hashing::{hash_data_file, without_addresses};
pub use syntax::json::{MAX_BYTES, Node, Origin};

/// A parsed and validated scenario.
#[derive(Clone, Debug)]
pub struct Loaded {
    /// The scenario's name, under which results are stored.
    pub name: String,
    /// A one-line description of the scenario.
    pub about: String,
    /// The xxh3 hash of the text and overrides, ignoring whitespace and comments. Data files are hashed separately, in
    /// [`Files::hashes`].
    pub hash: u128,
    /// The scenario before any sweep axis is applied.
    pub base: Spec,
    /// One setting for each valid combination of axis points, or a single setting if there are no axes.
    pub settings: Vec<Setting>,
    /// The parsed data files that the scenario references.
    pub files: Files,
    /// Warnings that do not make the scenario invalid.
    pub notices: Vec<Notice>,
    /// Combinations that were skipped because they violate a rule.
    pub skipped: Vec<Skipped>,
    /// The axis points in the file that overrides have removed, formatted like `r=1`.
    pub dropped_points: Vec<String>,
    /// The source text.
    pub text: String,
    /// Whether the text is that of a shipped example.
    pub is_example: bool,
    /// Whether requests queue for one storage worker per node without the scenario asking for that: storage takes time,
    /// and `workers` is left at its default.
    pub assumes_one_worker: bool,
    /// Whether the scenario has the additions of `check` for one seed, as with `--chaos`.
    pub has_chaos_flag: bool,
    pub show_config: show::ShowConfig,
    overrides: Overrides,
}

impl Loaded {
    /// Returns the text that results store as `scenario.json`. It has the same hash as the source text.
    pub fn stored_text(&self) -> String {
        syntax::hashing::without_addresses(&self.text)
    }

    /// Returns whether the expectations come from `--require` rather than from the file.
    pub fn has_required_bounds(&self) -> bool {
        self.overrides.replaces_expectations
    }

    /// Returns the fields of `cluster` that the file sets explicitly, excluding store defaults and other defaults.
    pub fn explicit_cluster_fields(&self) -> Vec<String> {
        let Ok(Some(jsonc_parser::JsonValue::Object(mut file))) =
            jsonc_parser::parse_to_value(&self.text, &Default::default())
        else {
            return Vec::new();
        };
        file.take_object("cluster").into_iter().flatten().map(|(field, _)| field.to_string()).collect()
    }

    /// Returns the path and value of each user-supplied override, in order. Overrides of `show` are excluded.
    pub fn user_overrides(&self) -> &[(String, String)] {
        &self.overrides.user_supplied
    }

    /// Returns whether any overrides were applied, other than those of `show`.
    pub fn is_overridden(&self) -> bool {
        self.overrides != Overrides::default()
    }

    /// Returns whether `stored` is the hash that this or an earlier release computes for the text and overrides.
    pub fn has_hash(&self, stored: u128) -> bool {
        stored == self.hash || self.legacy_hashes().any(|hash| hash == stored)
    }

    /// Returns the hashes that earlier releases may have computed for the text and overrides.
    pub fn legacy_hashes(&self) -> impl Iterator<Item = u128> + use<> {
        self.overrides.legacy_hashes(&self.text).into_iter()
    }
}

/// A combination of axis points that was skipped because it violates a rule.
#[derive(Clone, Debug)]
pub struct Skipped {
    /// The value on each axis.
    pub values: Vec<AxisValue>,
    /// The offending field and the rule that it violates.
    pub because: String,
}

/// One configuration of a sweep: a valid combination of axis points.
#[derive(Clone, Debug)]
pub struct Setting {
    /// The zero-based index in sweep order. Skipped combinations are not numbered.
    pub number: u32,
    /// The value on each axis.
    pub values: Vec<AxisValue>,
    /// The scenario with these axis values applied.
    pub spec: Spec,
    /// Warnings that apply only to this setting.
    pub notices: Vec<Notice>,
    /// The estimated memory of the setting's runs.
    pub needs: Needs,
}

/// Loads a scenario and its data files, applying `overrides` (path and value pairs, as for `--set`).
///
/// # Errors
/// Returns all errors found, each with its source location, path and message.
pub fn load(source: &dyn Source, overrides: &[(String, String)]) -> Result<Loaded, Errors> {
    Draft::read(source, overrides)?.understand()
}

/// A scenario that has been parsed but not yet decoded, so its tree can still be modified.
#[derive(Clone)]
pub struct Draft<'a> {
    source: &'a dyn Source,
    /// The canonical form of the source text, used for hashing.
    compact_text: CompactText,
    tree: Node,
    schema: Arc<Json>,
    overrides: Overrides,
    /// The path and value of each override whose value contains a comma.
    comma_overrides: Vec<(String, String)>,
    file_axes: FileAxes,
}

impl<'a> Draft<'a> {
    /// Parses the text and applies the overrides.
    ///
    /// # Errors
    /// Fails if the text is not valid JSON or an override has an invalid path.
    pub fn read(source: &'a dyn Source, overrides: &[(String, String)]) -> Result<Draft<'a>, Errors> {
        let mut cx = new_errors(source);
        if !cx.is_empty() {
            return Err(cx);
        }
        let Some(mut tree) = syntax::json::parse(source.text(), source.comments(), &mut cx) else { return Err(cx) };
        if source::file_kind::is_result_file(&tree) {
            let message = "this is a result file, not a scenario; use the scenario.json in the results directory";
            cx.error(&Origin::Nowhere, message);
            return Err(cx);
        }
        let compact_text = CompactText::new(&tree);
        let schema = shared_schema();
        shorthand::normalize::normalize_tree(&mut tree, &schema);
        let file_axes = FileAxes::new(&tree, overrides, &schema);
        let mut draft = Draft {
            source,
            compact_text,
            tree,
            schema,
            overrides: Overrides::default(),
            comma_overrides: Vec::new(),
            file_axes,
        };
        for (path, value) in overrides {
            let origin = Origin::Command(format!("{path}={value}").into());
            let node = parse_override_value(value, &origin);
            draft.overrides.push(path, value, &node);
            let (mut field, node) = shorthand::aliases::resolve(path, node, &draft.tree, &draft.schema);
            if source.dialect().short_forms != ShortFormRule::Object {
                field = shorthand::short_forms::target_path(&node, &field, &draft.tree, &draft.schema);
            }
            if value.contains(',') {
                draft
                    .comma_overrides
                    .push((shorthand::normalize::normalize_path(&field, &draft.schema), value.clone()));
            }
            for target in extends::regression::overrides::target_paths(&draft.tree, &field, source) {
                if let Err(message) = apply_override(&mut draft.tree, &target, node.clone(), source, &draft.schema) {
                    cx.error_at(path.clone(), &origin, message);
                }
            }
            if path.split('.').next() != Some("show") {
                draft.overrides.user_supplied.push((path.clone(), value.clone()));
            }
        }
        shorthand::normalize::normalize_axes(&mut draft.tree, &draft.schema);
        if cx.is_empty() {
            return Ok(draft);
        }
        // Also collect decoding errors, so that everything is reported together.
        diagnostics::fixes::report_with_fixes(&draft.tree, &draft.schema, &mut cx);
        Err(cx)
    }

    /// Like [`Loaded::has_hash`], but does not read data files.
    pub fn has_hash(&self, stored: u128) -> bool {
        self.overrides.hash(&self.compact_text) == stored
            || self.overrides.legacy_hashes(self.source.text()).contains(&stored)
    }

    /// Returns whether the scenario sets a non-null value at `path`.
    pub fn says(&self, path: &str) -> bool {
        overrides::paths::get(&self.tree, path).is_some_and(|node| node.value != syntax::json::Value::Null)
    }

    /// Returns whether two paths refer to the same field, regardless of spelling.
    pub fn is_same_path(&self, left: &str, right: &str) -> bool {
        let [left, right] = [left, right].map(|path| shorthand::normalize::normalize_path(path, &self.schema));
        syntax::path_lookup::canonical_path(&self.tree, &left)
            == syntax::path_lookup::canonical_path(&self.tree, &right)
    }

    fn axis_rules(&self, axis: &spec::Axis) -> sweep::AxisRules {
        let is_version_1_axis = defaults::version_1::is_version_1(&self.tree) && self.file_axes.contains(axis);
        let dialect = self.source.dialect();
        let replaces_objects = match dialect.short_forms {
            ShortFormRule::Field => false,
            ShortFormRule::Object => true,
            ShortFormRule::ObjectInVersion1Axes => is_version_1_axis,
        };
        sweep::AxisRules {
            replaces_objects,
            switches: overrides::switches::SwitchRule::new(dialect, is_version_1_axis),
        }
    }

    /// Returns the store selected by the `store` field.
    pub fn store(&self) -> Option<defaults::stores::Store> {
        defaults::stores::Store::from_tree(&self.tree)
    }

    /// Formats the scenario as JSON text, with overrides applied and `store` replaced by that store's defaults.
    pub fn to_expanded_text(&self) -> String {
        display::pretty_print::format_pretty(
            &defaults::stores::apply_store_defaults(&self.tree).as_ref().unwrap_or(&self.tree).to_json(),
        )
    }

    /// Returns the scenario as JSON, with overrides applied and spelling normalized.
    pub fn to_json(&self) -> Json {
        self.tree.to_json()
    }

    /// Sets the value at `path`. `reason` identifies the source of the value in error messages.
    ///
    /// # Errors
    /// Fails if the path is invalid, for example because it descends into a scalar.
    pub fn set(&mut self, path: &str, value: &Node, reason: &str) -> Result<(), Errors> {
        self.set_with(overrides::paths::set_explicit, path, value, reason)
    }

    /// Sets a value that the program encoded itself, so its spelling needs no normalization.
    pub(crate) fn set_encoded(&mut self, path: &str, value: &Node, reason: &str) -> Result<(), Errors> {
        self.set_with(overrides::paths::set_normalized, path, value, reason)
    }

    fn set_with(
        &mut self,
        set: overrides::paths::Setter,
        path: &str,
        value: &Node,
        reason: &str,
    ) -> Result<(), Errors> {
        let origin = Origin::Point { axis: "check".into(), point: reason.into() };
        self.overrides.push(path, &value.to_json().to_string(), value);
        set(&mut self.tree, path, value.clone().moved_to(&origin), &self.schema).map_err(|message| {
            let mut cx = new_errors(self.source);
            cx.error_at(path.to_string(), &origin, message);
            cx
        })
    }

    /// Appends `item` to the top-level list named `list`.
    pub fn append(&mut self, list: &str, item: &impl Decode) {
        let item = item.encode_node();
        self.overrides.push(list, &item.to_json().to_string(), &item);
        let syntax::json::Value::Map(entries) = &mut self.tree.value else { return };
        match entries.iter_mut().find(|entry| entry.name == list).map(|entry| &mut entry.node) {
            Some(Node { value: syntax::json::Value::List(items), .. }) => items.push(item),
            Some(node) => *node = Node::new(syntax::json::Value::List(vec![item]), Origin::Nowhere),
            None => entries.push(syntax::json::Entry {
                name: list.to_string(),
                origin: Origin::Nowhere,
                node: Node::new(syntax::json::Value::List(vec![item]), Origin::Nowhere),
            }),
        }
    }

    /// Decodes the scenario without applying its axes or reading its data files. Returns `None` if decoding fails.
    pub fn decode_base(&self) -> Option<Spec> {
        decode_with_defaults(&self.tree, self.source).map(|(spec, _)| spec)
    }

    /// Decodes and validates the scenario, and reads its data files.
    ///
    /// # Errors
    /// Returns all errors found, each with its source location, path and message.
    pub fn understand(&self) -> Result<Loaded, Errors> {
        let mut cx = new_errors(self.source);
        match self.validate_into(&mut cx) {
            Some(loaded) if cx.is_empty() => Ok(loaded),
            _ => {
                let policies = self.source.policies();
                cx.rewrite_messages(|problem| policies.with_hint(&problem.message));
                extends::annotate_inherited_fields(&self.tree, self.source, &mut cx);
                Err(cx)
            }
        }
    }

    fn validate_into(&self, cx: &mut Errors) -> Option<Loaded> {
        let Draft { source, compact_text, tree, schema, overrides, comma_overrides: with_commas, file_axes } = self;
        let Some((mut base, with_defaults)) = decode_with_defaults(tree, *source) else {
            // If the errors have unambiguous fixes, validate the fixed tree too, to report rule violations in the same
            // pass.
            let mut fixed = Draft { tree: diagnostics::fixes::report_with_fixes(tree, schema, cx)?, ..self.clone() };
            shorthand::normalize::normalize_axes(&mut fixed.tree, schema);
            fixed.decode_base()?;
            for problem in fixed.understand().err()?.take_problems() {
                cx.error_at(problem.path, &problem.origin, problem.message);
            }
            return None;
        };
        if base.extends.is_some() {
            cx.error_in(
                tree,
                "extends",
                "can only be set in a file, because overrides are applied after base files are merged",
            );
        }
        sweep::check_axes(&base, tree, cx);
        diagnostics::sweep_warnings::warn_null_values(tree, cx);
        for bases in source.bases().into_iter().flatten() {
            diagnostics::sweep_warnings::warn_unused_seed(tree, &base.sweep, bases, cx);
            for notice in &bases.notices {
                cx.notice(NoticeKind::Input, notice);
            }
        }
        if !cx.is_empty() {
            return None;
        }
        let only_setting = base.sweep.axes.is_empty().then(|| (base.clone(), with_defaults.clone()));
        expectations::normalize_where_values(&mut base);
        if let Some(notice) = source.notice() {
            cx.notice(NoticeKind::Input, notice);
        }
        let comma_notices = with_commas.iter().filter_map(|(path, value)| {
            diagnostics::ambiguous_overrides::ambiguity_notice(path, value, || base.encode_node())
        });
        for notice in comma_notices {
            cx.notice(NoticeKind::Input, notice);
        }
        let mut files = Files::default();
        let ExpandedSweep { mut settings, notices, mut skipped } =
            expand_sweep(&base, only_setting, self, &mut files, cx)?;
        match base.sweep.axes[..] {
            [] => {
                let derived = &settings[0].spec.cluster;
                base.cluster.coordination.peer_timeout = derived.coordination.peer_timeout;
                base.cluster.read_repair.clone_from(&derived.read_repair);
            }
            _ => base.check_and_derive_timeouts(&with_defaults, *source),
        }
        derived_defaults::peer_timeout::add_notice(&settings, cx);
        let dropped_points = file_axes.dropped_points(&base.sweep.axes);
        sweep::rename_clashing_axes(&mut base, &mut settings, &mut skipped, cx);
        let shown = self.resolve_show(&base, &settings, cx);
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
            is_example: source.is_example(),
            has_chaos_flag: false,
            show_config: shown,
            overrides,
        };
        loaded.notices = cx.notices().to_vec();
        for (index, setting_notices) in notices.into_iter().enumerate() {
            loaded.settings[index].notices = setting_notices;
        }
        Some(loaded)
    }

    /// Resolves the `show` and `series` sections. An entry may refer to something that an override has removed, such as
    /// an axis. It is then dropped with a notice instead of an error, so that `--set sweep=null` works for any file.
    fn resolve_show(&self, base: &Spec, settings: &[Setting], cx: &mut Errors) -> show::ShowConfig {
        let (shown, errors) = show::ShowConfig::from_spec(base, settings, self.source);
        let is_overridden = self.overrides != Overrides::default();
        let original = if is_overridden && !errors.is_empty() { load(self.source, &[]).ok() } else { None };
        for (path, error) in errors {
            let is_valid_without_overrides = original.as_ref().is_some_and(|original| match path.split('.').next() {
                Some("show") => original.base.show == base.show,
                Some("series") => original.base.series == base.series && original.base.measure == base.measure,
                _ => false,
            });
            if is_valid_without_overrides {
                cx.notice(
                    NoticeKind::Remark,
                    format!(
                        "{} is ignored because the overrides make it invalid: {error}",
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
        let is_explicit = self.says("cluster.storage.workers") || self.says("cluster.storage.workers_per");
        let has_store = settings.iter().any(|setting| setting.spec.expanded_store.is_some());
        let mut storages = settings.iter().map(|setting| &setting.spec.cluster.storage);
        let is_varied = storages.clone().any(|storage| storage.workers != base.cluster.storage.workers);
        let zero_delay = spec::DistSpec::Constant(Default::default());
        let takes_time = storages.any(|storage| storage.read != zero_delay || storage.write != zero_delay);
        takes_time && !base.clients.is_empty() && !is_explicit && !has_store && !is_varied
    }
}

/// Decodes a scenario after applying the defaults of its store and format version. Also returns the resulting tree.
fn decode_with_defaults(tree: &Node, source: &dyn Source) -> Option<(Spec, Node)> {
    let with_defaults = defaults::with_defaults(tree);
    let cx = &mut Errors::default();
    let mut spec = Spec::decode(&with_defaults, cx)?;
    if !cx.is_empty() {
        return None;
    }
    defaults::spares::resolve(&mut spec);
    // No run needs the addresses, and scenarios that are generated from this one must not contain them.
    spec.addresses.0.clear();
    if let values::containers::Mechanism::On(repair) = &mut spec.cluster.read_repair {
        repair.derives_wait &= source.dialect().derives_repair_wait;
    }
    if source.dialect().derives_write_coordinator {
        derived_defaults::write_coordinator::derive_default(&mut spec, &with_defaults);
    }
    Some((spec, with_defaults))
}

/// Sets a field as `--set` does.
fn apply_override(tree: &mut Node, field: &str, value: Node, source: &dyn Source, schema: &Json) -> Result<(), String> {
    match overrides::switches::kept_settings_at(&value, field, tree, schema) {
        Some(kept) if source.dialect().keeps_switched_settings => {
            Ok(overrides::paths::set_keeping_provenance(tree, field, kept, schema)?)
        }
        _ => overrides::paths::set(tree, field, value, schema),
    }
}

/// Parses a command-line value as JSON, falling back to a plain string.
fn parse_override_value(text: &str, origin: &Origin) -> Node {
    let mut ignored_errors = Errors::default();
    match syntax::json::parse(text, false, &mut ignored_errors) {
        Some(node) => node.moved_to(origin),
        None => Node::new(syntax::json::Value::Text(text.to_string()), origin.clone()),
    }
}

struct ExpandedSweep {
    settings: Vec<Setting>,
    /// The notices of each setting, excluding those common to all settings.
    notices: Vec<Vec<Notice>>,
    skipped: Vec<Skipped>,
}

/// Decodes and validates every combination of axis points, skipping those that violate a rule. If there are no axes,
/// `only_setting` is the already decoded scenario.
fn expand_sweep(
    base: &Spec,
    mut only_setting: Option<(Spec, Node)>,
    draft @ &Draft { source, ref tree, ref schema, .. }: &Draft<'_>,
    files: &mut Files,
    cx: &mut Errors,
) -> Option<ExpandedSweep> {
    let mut settings = Vec::new();
    let mut notices = Vec::new();
    let mut skipped: Vec<Skipped> = Vec::new();
    let mut all_violations = new_errors(source);
    let mut common_violations: Option<Vec<Problem>> = None;
    let mut undecodable = diagnostics::fixes::SweepErrors::default();
    let mut shadowed =
        source.bases().and_then(|bases| diagnostics::sweep_warnings::ShadowTracker::new(tree, bases.as_ref().ok()?));
    for number in 0..sweep::size(&base.sweep) {
        let Some(mut combination) = draft.combination(number, &base.sweep, cx) else { continue };
        if let Some(shadowed) = &mut shadowed {
            shadowed.observe(&combination.tree);
        }
        let store = defaults::stores::Store::from_tree(&combination.tree);
        let Some((mut spec, with_defaults)) =
            only_setting.take().or_else(|| decode_with_defaults(&combination.tree, source))
        else {
            undecodable.report(&combination.tree, schema, cx);
            continue;
        };
        if !cx.is_empty() {
            continue;
        }
        let mut rules = new_errors(source);
        diagnostics::late_deadlines::warn(&spec, &combination.tree, &mut rules);
        combination.tree = with_defaults;
        rules::check(&spec, &combination.tree, &mut rules);
        if rules.is_empty() {
            spec.expanded_store = store;
            let memory = finalize_setting(&mut spec, &combination.tree, source, files, cx);
            for gap in store.iter().flat_map(|store| store.scenario_gap_notices(&spec)) {
                rules.add_notice(gap);
            }
            notices.push(rules.notices().to_vec());
            let number = settings.len() as u32;
            settings.push(Setting { needs: memory, number, values: combination.values, spec, notices: Vec::new() });
            continue;
        }
        let reason = &rules.problems()[0];
        let description = format!("{}: {}", reason.path, reason.message);
        if !combination.values.is_empty() {
            cx.notice(NoticeKind::Skipped, format!("skipped {}: {description}", sweep::describe(&combination.values)));
        }
        let problems = rules.take_problems();
        match &mut common_violations {
            Some(common_violations) => common_violations.retain(|problem| problems.contains(problem)),
            None => common_violations = Some(problems.clone()),
        }
        for problem in problems {
            all_violations.error_at(problem.path, &problem.origin, problem.message);
        }
        skipped.push(Skipped { values: combination.values, because: description });
    }
    if settings.is_empty() {
        // No combination is valid. Prefer the errors that all of them have, because any other error would on its own
        // only cause some combinations to be skipped.
        let reasons = common_violations
            .filter(|common_violations| !common_violations.is_empty())
            .unwrap_or_else(|| all_violations.take_problems());
        for problem in reasons {
            cx.error_at(problem.path, &problem.origin, problem.message);
        }
        return None;
    }
    if undecodable.has_errors() {
        return None;
    }
    if let Some(shadowed) = shadowed {
        shadowed.add_notices(cx);
    }
    expectations::check(base, tree, &settings, &skipped, cx);
    cases::check(base, tree, &settings, &skipped, cx);
    hoist_common_notices(&mut notices, cx);
    Some(ExpandedSweep { settings, notices, skipped })
}

/// Reads the data files of a valid setting and fills in derived defaults. Returns the setting's memory estimate.
fn finalize_setting(spec: &mut Spec, tree: &Node, source: &dyn Source, files: &mut Files, cx: &mut Errors) -> Needs {
    spec.mark_default_delays_assumed(tree);
    if overrides::paths::get(tree, "measure.bucket").is_none() {
        spec.measure.bucket = memory_estimate::default_bucket(spec);
    }
    files.read(spec, tree, source, cx);
    // Sessions can be checked only after reading the files, because a trace adds its own clients.
    rules::check_sessions(spec, tree, cx);
    if cx.is_empty() {
        spec.derive_timeouts(files);
    }
    let (bytes, path, description) =
        memory_estimate::estimate_with_files(&build::sample::scale_down(spec, files), files);
    let mut errors = new_errors(source);
    errors.error_in(tree, &path, Needs::message(bytes, &description));
    Needs { bytes, said: errors.to_string() }
}

/// Moves the notices that all settings share to the scenario, so that they are reported once.
fn hoist_common_notices(by_setting: &mut [Vec<Notice>], cx: &mut Errors) {
    let texts = by_setting.iter().map(|notices| BTreeSet::from_iter(notices.iter().map(|notice| notice.text.clone())));
    let common = texts.reduce(|common, texts| &common & &texts).unwrap_or_default();
    for notice in by_setting[0].iter().filter(|notice| common.contains(&notice.text)) {
        cx.add_notice(notice.clone());
    }
    for notices in by_setting.iter_mut() {
        notices.retain(|notice| !common.contains(&notice.text));
    }
}

/// Returns the cached schema. Building it takes longer than loading most scenarios, and `shrink` loads thousands.
#[expect(clippy::disallowed_types, reason = "it is a constant, not state")]
fn shared_schema() -> Arc<Json> {
    static SCHEMA: std::sync::LazyLock<Arc<Json>> = std::sync::LazyLock::new(|| Arc::new(schema()));
    SCHEMA.clone()
}

/// Returns the JSON Schema (draft 2020-12) for scenario files.
pub fn schema() -> Json {
    let mut defs = Definitions::default();
    let root = Spec::schema(&mut defs);
    let mut defs = defs.into_json();
    // Metric and property names are plain strings in the Rust types. List them here, so that editors can complete and
    // check them. Two kinds of metrics are matched by a pattern instead: those with an argument, such as
    // `fresh_at(10ms)`, and the many coverage points (`marks.*`).
    let metrics: Vec<String> = metrics::all_names().into_iter().filter(|name| !name.contains('(')).collect();
    for definition in ["Expectation", "Versus"] {
        defs[definition]["properties"]["metric"]["anyOf"] =
            json!([{ "enum": metrics }, { "pattern": "\\(|^marks\\." }]);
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
