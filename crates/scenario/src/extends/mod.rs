//! Implements `extends`, which defines a scenario as changes to a base file.
//!
//! The files are merged into one text before anything else reads them, so results, hashes and derived scenarios never
//! see a base. Only errors are mapped back to the file that defines the value.

pub mod diff;
pub mod regression;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use dynamo_sim_data::files::ParseCache;
use dynamo_sim_data::text;

use super::display::pretty_print;
use super::errors::{Errors, Problem, SourceMap};
use super::overrides::paths;
use super::overrides::switches::{SwitchRule, kept_settings};
use super::policies::PolicySet;
use super::shared_schema;
use super::shorthand::{aliases, short_forms};
use super::source::{Dialect, Source, allows_comments};
use super::spec::{invalidate_origins, percentiles};
use super::syntax::json::{self, Entry, MAX_BYTES, Node, Origin, Value};
use super::syntax::schema_cursor::SchemaCursor;

const FIELD: &str = "extends";
/// The maximum length of a chain of bases.
const MAX_BASES: usize = 8;
/// Fields that describe a single file. If `name` were inherited, all scenarios with the same base would write to the
/// same directory.
const NOT_INHERITED: [&str; 5] = ["$schema", "name", "about", "claims", "digest"];

impl SourceMap {
    /// Adds a tree parsed from the merged text to the source map.
    fn record_tree(&mut self, merged: &Node, locations: &LocationTree) {
        self.record_location(&merged.origin, &locations.value_location);
        let nodes: Vec<&Node> = match &merged.value {
            Value::List(list) => list.iter().collect(),
            Value::Map(entries) => {
                for (entry, child) in entries.iter().zip(&locations.children) {
                    self.record_location(&entry.origin, &child.name_location);
                }
                entries.iter().map(|entry| &entry.node).collect()
            }
            _ => Vec::new(),
        };
        for (node, child) in nodes.into_iter().zip(&locations.children) {
            self.record_tree(node, child);
        }
    }

    /// Warns about distributions whose percentiles come from several files, since an inherited tail is easily missed.
    fn warn_inherited_percentiles(&mut self, node: &Node, locations: &LocationTree, shapes: &SchemaCursor, path: &str) {
        // Lists are replaced as a whole, so their contents come from one file.
        let Value::Map(entries) = &node.value else { return };
        let fields = entries.iter().zip(&locations.children).filter(|(entry, _)| entry.node.value != Value::Null);
        if !shapes.is_percentiles() {
            for (entry, field_locations) in fields {
                let name = shapes.field_name(&entry.name).unwrap_or(&entry.name);
                let path = if path.is_empty() { name.into() } else { format!("{path}.{name}") };
                self.warn_inherited_percentiles(&entry.node, field_locations, &shapes.field(name), &path);
            }
            return;
        }

        let Some(top_file) = fields.clone().map(|(_, field_locations)| field_locations.value_location.0).min() else {
            return;
        };
        let mut inherited = Vec::new();
        for (entry, field_locations) in fields {
            let file = field_locations.value_location.0;
            if file != top_file {
                inherited.push(format!("`{}` ({}) from {}", entry.name, entry.node.brief(), self.files[file].0));
            }
        }
        if !inherited.is_empty() {
            let points = inherited.join(", ");
            self.notices.push(format!(
                "{path}: inherits {points}; set each percentile explicitly, or set it to `null` to remove it"
            ));
        }
    }

    fn record_location(&mut self, merged: &Origin, locations: &(usize, Origin)) {
        if let Origin::File { start, .. } = merged {
            self.locations.insert(*start, locations.clone());
        }
    }
}

/// The original locations of a value, its field name (if any) and its children, each with a file index.
#[derive(Clone)]
struct LocationTree {
    name_location: (usize, Origin),
    value_location: (usize, Origin),
    children: Vec<LocationTree>,
}

impl LocationTree {
    fn new(node: &Node, name: &Origin, file: usize) -> LocationTree {
        let parts = match &node.value {
            Value::List(list) => list.iter().map(|node| LocationTree::new(node, &node.origin, file)).collect(),
            Value::Map(entries) => {
                entries.iter().map(|entry| LocationTree::new(&entry.node, &entry.origin, file)).collect()
            }
            _ => Vec::new(),
        };
        LocationTree {
            name_location: (file, name.clone()),
            value_location: (file, node.origin.clone()),
            children: parts,
        }
    }
}

/// A source whose text is the result of merging a scenario with its bases.
struct MergedSource {
    inner: Arc<dyn Source + Send>,
    text: String,
    bases: Result<Arc<SourceMap>, Errors>,
}

/// Merges in the bases of `source`, if it has any. Merge errors are reported later, when the scenario is loaded.
pub fn resolve_extends(source: Arc<dyn Source + Send>) -> Arc<dyn Source + Send> {
    let mentions_extends =
        source.text().as_bytes().windows(FIELD.len()).any(|word| word.eq_ignore_ascii_case(FIELD.as_bytes()));
    let tree =
        if mentions_extends { json::parse(source.text(), source.comments(), &mut Errors::default()) } else { None };
    let Some(tree) = tree.filter(|tree| find_field(tree, FIELD).is_some()) else { return source };
    let (text, bases) = match merge_all(&*source, tree) {
        Ok((text, bases)) => (text, Ok(Arc::new(bases))),
        Err(errors) => (source.text().into(), Err(errors)),
    };
    Arc::new(MergedSource { inner: source, text, bases })
}

/// If an error message mentions a field that is inherited from a base, appends the name of that base. The user would
/// not find the field in their own file.
pub(super) fn annotate_inherited_fields(tree: &Node, source: &dyn Source, errors: &mut Errors) {
    let Some(Ok(bases)) = source.bases() else { return };
    errors.rewrite_messages(|Problem { origin, path, message }| {
        let objects = [Some(&path[..]), path.rsplit_once('.').map(|(parent, _)| parent)];
        let inherited = |name: &'_ str| {
            let node = objects.into_iter().find_map(|object| paths::get(tree, object?)?.get_non_null(name))?;
            let file =
                bases.file_index(&node.origin).filter(|file| Some(*file) > bases.file_index(origin).or(Some(0)))?;
            Some(format!(
                "{message}; `{name}` is inherited from {}; override it, or remove it with `\"{name}\": null`",
                bases.files[file].0
            ))
        };
        message.split('`').skip(1).step_by(2).find_map(inherited)
    });
}

fn find_field<'a>(tree: &'a Node, name: &str) -> Option<&'a Node> {
    let Value::Map(entries) = &tree.value else { return None };
    entries
        .iter()
        .find(|entry| entry.name.eq_ignore_ascii_case(name))
        .map(|entry| &entry.node)
        .filter(|node| node.value != Value::Null)
}

fn remove_fields(tree: &mut Node, names: &[&str]) {
    if let Value::Map(entries) = &mut tree.value {
        entries.retain(|entry| names.iter().all(|name| !entry.name.eq_ignore_ascii_case(name)));
    }
}

/// Resolves `path` relative to the directory of `file`. Avoids `Path::join`, because the result becomes part of the
/// merged text, which must use forward slashes on every platform.
fn resolve_relative(file: &str, path: &str) -> String {
    let folder = match file.rfind(['/', '\\']) {
        Some(end) if !Path::new(path).has_root() => &file[..=end],
        _ => "",
    };
    format!("{folder}{}", path.strip_prefix("./").unwrap_or(path))
}

/// Reads the chain of bases. Returns each tree with its path relative to the scenario's directory.
fn read_chain(
    source: &dyn Source,
    tree: Node,
    files: &mut Vec<(String, String)>,
) -> Result<Vec<(String, Node)>, Errors> {
    let mut chain = vec![(String::new(), tree)];
    loop {
        let (path, tree) = &chain[chain.len() - 1];
        let (name, text) = &files[files.len() - 1];
        let error_at = |field: &str, node: &Node, reason: String| {
            let mut errors = Errors::new(name, text);
            errors.error_at(field.into(), &node.origin, reason);
            errors
        };
        // Report duplicates now, because they would not appear in the merged text.
        if let Some((path, origin)) = find_duplicate_field(tree) {
            return Err(error_at(&path, &Node::new(Value::Null, origin.clone()), "duplicate field".into()));
        }
        let version = chain.iter().find_map(|(_, tree)| find_field(tree, "version"));
        if let Some(other) = find_field(tree, "version").filter(|other| Some(*other) != version) {
            let reason = format!(
                "must match the version of the file that extends {name}, because defaults differ between versions; \
                 set the version only in {name}"
            );
            return Err(error_at("version", other, reason));
        }
        let Some(base_node) = find_field(tree, FIELD) else { return Ok(chain) };
        let extends_error = |reason: String| error_at(FIELD, base_node, reason);
        let path = base_node
            .as_text()
            .filter(|path| !path.is_empty())
            .map(|base| resolve_relative(path, &base.replace('\\', "/")));
        let path = path.ok_or_else(|| {
            extends_error(format!("expected a single file path such as \"base.json\", got {}", base_node.brief()))
        })?;
        let bytes = source.file(&path).map_err(|reason| {
            extends_error(format!("{path}: {reason}; the path is relative to this file's directory"))
        })?;
        let text = text::decode(bytes, MAX_BYTES).map_err(|error| extends_error(error.in_file(&path).into()))?.text;
        let name = resolve_relative(source.name(), &path);
        if let Some(first) = files
            .iter()
            .position(|(_, seen_text)| *seen_text == text)
            .filter(|index| may_be_same_file(&files[*index].0, &name))
        {
            let cycle: Vec<_> = files[first..].iter().chain([&files[first]]).map(|(name, _)| name.as_str()).collect();
            return Err(extends_error(format!("circular inheritance: {}", cycle.join(" extends "))));
        }
        if chain.len() > MAX_BASES {
            return Err(extends_error(format!(
                "inheritance is too deep: a scenario may have at most {MAX_BASES} base files"
            )));
        }
        let mut errors = Errors::new(&name, &text);
        let base = json::parse(&text, allows_comments(&path), &mut errors);
        let base = match base {
            Some(base) if errors.is_empty() => base,
            _ => return Err(errors),
        };
        if !matches!(base.value, Value::Map(_)) {
            return Err(extends_error(format!("{path} must contain a JSON object, got {}", base.brief())));
        }
        files.push((name, text));
        chain.push((path, base));
    }
}

/// Returns the path and location of the first duplicate field.
fn find_duplicate_field(node: &Node) -> Option<(String, &Origin)> {
    let within =
        |segment: &str, node| find_duplicate_field(node).map(|(path, origin)| (format!("{segment}.{path}"), origin));
    let mut names = BTreeSet::new();
    match &node.value {
        Value::List(list) => list.iter().enumerate().find_map(|(index, node)| within(&index.to_string(), node)),
        Value::Map(entries) => {
            entries.iter().find_map(
                |Entry { name, origin, node }| {
                    if names.insert(name) { within(name, node) } else { Some((name.clone(), origin)) }
                },
            )
        }
        _ => None,
    }
}

/// Returns whether two paths may refer to the same file.
fn may_be_same_file(left: &str, right: &str) -> bool {
    let [left, right] = [left, right].map(|path| {
        path.split(['/', '\\']).filter(|segment| *segment != ".").fold(Vec::new(), |mut segments, segment| {
            if segment != ".." || segments.pop_if(|last| *last != "..").is_none() {
                segments.push(segment);
            }
            segments
        })
    });
    left.ends_with(&right) || right.ends_with(&left)
}

fn merge_all(source: &dyn Source, tree: Node) -> Result<(String, SourceMap), Errors> {
    let mut bases = SourceMap { files: vec![(source.name().into(), source.text().into())], ..SourceMap::default() };
    let chain = read_chain(source, tree, &mut bases.files)?;
    let schema = shared_schema();
    let version = chain.iter().find_map(|(_, tree)| find_field(tree, "version"));
    let rule = SwitchRule::new(source.dialect(), version.and_then(|version| version.to_json().as_f64()) == Some(1.0));
    let mut layers = chain.into_iter().enumerate().rev().map(|(file, (path, mut tree))| {
        remove_fields(&mut tree, &[FIELD]);
        aliases::replace_in_objects(&SchemaCursor::new(&schema, [&*schema]), &mut tree);
        if file > 0 {
            remove_fields(&mut tree, &NOT_INHERITED);
            rebase_data_files(&mut tree, false, &path);
        }
        (LocationTree::new(&tree, &tree.origin, file), tree)
    });
    let (mut locations, mut base) = layers.next().expect("a chain has the scenario itself");
    for (mut layer_locations, mut layer) in layers {
        if find_field(&base, "clients").is_some() {
            let as_override = |name: &str| Some((name.into(), find_field(&base, name)?.to_json().to_string()));
            bases.workload = ["clients", "chaos"].into_iter().filter_map(as_override).collect();
        }
        let shapes = SchemaCursor::new(&schema, [&*schema]);
        if let Some(origin) = find_field(&layer, regression::FIELD).map(|marker| marker.origin.clone()) {
            let file = layer_locations.value_location.0;
            let notices = regression::groups::fill_in(&mut layer, &base).map_err(|error| {
                let (name, text) = &bases.files[file];
                let mut errors = Errors::new(name, text);
                errors.error_at(format!("{}.groups", regression::FIELD), &origin, error.to_string());
                errors
            })?;
            bases.notices.extend(notices);
            bases.tested_groups.extend(regression::groups::names(&base));
            layer_locations = LocationTree::new(&layer, &layer.origin, file);
            keep_system_under_test((&mut base, &mut locations), &layer, &shapes);
        }
        resolve_switches((&mut base, &mut locations), &mut layer, (&shapes, ""), rule, &mut bases.notices);
        forget_replaced_origins(&mut base, &mut locations, &layer);
        merge((&mut base, &mut locations), (layer, layer_locations), &shapes);
    }
    bases.warn_inherited_percentiles(&base, &locations, &SchemaCursor::new(&schema, [&*schema]), "");
    let text = pretty_print::format_pretty(&base.to_json());
    json::parse(&text, false, &mut Errors::default()).inspect(|parsed| bases.record_tree(parsed, &locations));
    for (_, text) in &mut bases.files {
        *text = text::lone_cr_to_lf(text).into();
    }
    Ok((text, bases))
}

/// Removes the fields of `base` that the regression test `test` does not inherit.
fn keep_system_under_test((base, locations): (&mut Node, &mut LocationTree), test: &Node, shapes: &SchemaCursor) {
    retain_fields((base, locations), shapes, &|name| regression::INHERITED_FIELDS.contains(&name));

    let has_own_delays = find_field(test, "network").and_then(|network| find_field(network, "within_region")).is_some();
    let Value::Map(entries) = &mut base.value else { return };
    if has_own_delays && let Some(index) = entries.iter().position(|entry| entry.name.eq_ignore_ascii_case("network")) {
        let network = (&mut entries[index].node, &mut locations.children[index]);
        retain_fields(network, &shapes.field("network"), &|name| !regression::DELAY_FIELDS.contains(&name));
    }
}

/// Removes the fields that `keep` rejects. Unknown fields always stay, so that they are reported.
fn retain_fields(
    (object, locations): (&mut Node, &mut LocationTree),
    shapes: &SchemaCursor,
    keep: &dyn Fn(&str) -> bool,
) {
    let Value::Map(entries) = &mut object.value else { return };
    for index in (0..entries.len()).rev() {
        if shapes.field_name(&entries[index].name).is_some_and(|name| !keep(name)) {
            entries.remove(index);
            locations.children.remove(index);
        }
    }
}

/// Handles each mechanism that the extending file (`layer`) sets to `"on"` and that has settings in `base`. If `rule`
/// keeps the settings, `"on"` is replaced by an empty object, so that merging leaves them unchanged. Otherwise a notice
/// is added.
fn resolve_switches(
    (base, locations): (&mut Node, &mut LocationTree),
    layer: &mut Node,
    (shapes, path): (&SchemaCursor, &str),
    rule: SwitchRule,
    notices: &mut Vec<String>,
) {
    if let Some(kept) = kept_settings(layer, base, shapes) {
        if let Some(notice) = rule.reset_notice(path) {
            notices.push(format!("{FIELD}: {notice}"));
            return;
        }
        if kept != *base {
            *locations = LocationTree::new(&kept, &locations.name_location.1, locations.value_location.0);
            *base = kept;
        }
        layer.value = Value::Map(Vec::new());
    }

    let (Value::Map(inherited), Value::Map(entries)) = (&mut base.value, &mut layer.value) else { return };
    for entry in entries {
        let Some(name) = shapes.field_name(&entry.name) else { continue };
        let Some(index) = inherited.iter().position(|candidate| candidate.name.eq_ignore_ascii_case(name)) else {
            continue;
        };
        let path = if path.is_empty() { name.into() } else { format!("{path}.{name}") };
        let base = (&mut inherited[index].node, &mut locations.children[index]);
        resolve_switches(base, &mut entry.node, (&shapes.field(name), &path), rule, notices);
    }
}

/// Rewrites the data file paths in the base at `path` to be relative to the scenario's directory.
fn rebase_data_files(node: &mut Node, is_file: bool, path: &str) {
    let is_file_field = |name: &str| name.rsplit('.').next().is_some_and(|last| last.eq_ignore_ascii_case("file"));
    let is_file_axis = node.get("path").and_then(Node::as_text).is_some_and(is_file_field);
    match &mut node.value {
        Value::Text(file) if is_file => *file = resolve_relative(path, file),
        Value::List(list) => list.iter_mut().for_each(|node| rebase_data_files(node, is_file, path)),
        // Skip policies, whose parameters may also be called `file`.
        Value::Map(entries) => {
            entries.iter_mut().filter(|entry| entry.name != "policy").for_each(|Entry { name, node, .. }| {
                rebase_data_files(node, is_file_field(name) || is_file_axis && name == "values", path);
            })
        }
        _ => {}
    }
}

/// Removes the entries of the base's `origins` section for values that `layer` replaces. That section records how each
/// value was obtained, such as by measurement, which is no longer true of its replacement.
fn forget_replaced_origins(base: &mut Node, locations: &mut LocationTree, layer: &Node) {
    fn leaves(node: &Node, path: &str, out: &mut Vec<String>) {
        match &node.value {
            Value::Map(entries) => {
                entries.iter().for_each(|entry| leaves(&entry.node, &format!("{path}.{}", entry.name), out))
            }
            _ => out.push(path.trim_start_matches('.').into()),
        }
    }
    let Value::Map(entries) = &base.value else { return };
    let mut paths = Vec::new();
    let Some(index) = entries.iter().position(|entry| entry.name == "origins") else { return };
    leaves(layer, "", &mut paths);
    for path in &paths {
        invalidate_origins(base, path);
    }
    if let Some(origins) = base.get("origins") {
        locations.children[index] = LocationTree::new(
            origins,
            &locations.children[index].name_location.1,
            locations.children[index].value_location.0,
        );
    }
}

/// Returns whether two fields belong to different variants, that is, no object schema in `shapes` has both.
pub(super) fn are_different_variants(shapes: &SchemaCursor, left: &str, right: &str) -> bool {
    let [Some(first), Some(right)] = [left, right].map(|name| shapes.field_name(name)) else {
        return left != right && shapes.keyword_values("maxProperties").any(|max| max == 1);
    };
    shapes.keyword_values("properties").all(|fields| fields.get(first).is_none() || fields.get(right).is_none())
}

/// Returns whether the fields of both objects belong to the same variant.
fn are_same_variant(shapes: &SchemaCursor, left: &[Entry], right: &[Entry]) -> bool {
    // Comparing all pairs would be slow for a map with thousands of user-defined names, such as `keys`. Such names can
    // be variants only if the schema allows just one field, so skip them otherwise.
    let is_choice = shapes.keyword_values("maxProperties").any(|max| max == 1);
    let [left, right] = [left, right].map(|entries| {
        entries.iter().filter(|entry| is_choice || shapes.field_name(&entry.name).is_some()).collect::<Vec<_>>()
    });
    !right.iter().any(|entry| left.iter().any(|other| are_different_variants(shapes, &entry.name, &other.name)))
}

/// Returns the name that all spellings of a field share.
fn canonical_name(shapes: &SchemaCursor, name: &str) -> String {
    if shapes.is_percentiles() {
        percentiles::canonical_field_name(name)
    } else {
        shapes.field_name(name).unwrap_or(name).into()
    }
}

/// Merges `layer` into `base`. Objects merge field by field, unless they are different variants of a choice. Any other
/// value replaces the base's.
fn merge(
    (base, locations): (&mut Node, &mut LocationTree),
    (mut layer, mut layer_locations): (Node, LocationTree),
    shapes: &SchemaCursor,
) {
    // Expand short forms, such as a list of faults, into the objects that they abbreviate.
    let has_regions =
        shapes.is_type("RegionalCopies") && base.get("per_region").is_some() != layer.get("per_region").is_some();
    if has_regions {
        short_forms::expand(shapes, &mut layer);
        layer_locations = LocationTree::new(&layer, &layer_locations.name_location.1, layer_locations.value_location.0);
    }
    let lists_faults = |chaos: &Node| shapes.is_type("Chaos") && chaos.get("faults").is_some();
    let has_own_list = lists_faults(&layer);
    let is_short = has_regions || lists_faults(base) && !has_own_list;
    if is_short || matches!((&base.value, &layer.value), (Value::List(_) | Value::Number(_), Value::Map(_))) {
        short_forms::expand(shapes, base);
        *locations = LocationTree::new(base, &locations.name_location.1, locations.value_location.0);
    }
    match (&mut base.value, layer.value) {
        (Value::Map(base_entries), Value::Map(entries)) if are_same_variant(shapes, base_entries, &entries) => {
            // Errors about the object as a whole, such as a missing field, point to the extending file.
            locations.name_location = layer_locations.name_location;
            locations.value_location = layer_locations.value_location;
            // If a file has two spellings of one field, keep both so that the duplicate is reported.
            let name_of = |entry: &Entry| canonical_name(shapes, &entry.name);
            let mut unmatched = BTreeMap::<String, Vec<usize>>::new();
            for (position, entry) in base_entries.iter().enumerate().rev() {
                unmatched.entry(name_of(entry)).or_default().push(position);
            }
            for (entry, entry_locations) in entries.into_iter().zip(layer_locations.children) {
                let name = name_of(&entry);
                let candidates = unmatched.entry(name.clone()).or_default();
                // Prefer the entry with the same spelling. A base can have two entries for one percentile: `null` under
                // one spelling, and a value under another.
                let same_spelling = candidates.iter().position(|&position| base_entries[position].name == entry.name);
                let target = match same_spelling {
                    Some(index) => Some(candidates.remove(index)),
                    None => candidates.pop(),
                };
                match target {
                    Some(position) => {
                        let inner = shapes.field(&name);
                        base_entries[position].name = entry.name;
                        merge(
                            (&mut base_entries[position].node, &mut locations.children[position]),
                            (entry.node, entry_locations),
                            &inner,
                        );
                    }
                    None => {
                        base_entries.push(entry);
                        locations.children.push(entry_locations);
                    }
                }
            }
            // A `faults` list in the extending file disables every fault class that it omits, even one that has
            // settings in the base.
            if has_own_list && short_forms::unlisted_class(base_entries).is_some() {
                expand_faults(base_entries, locations);
            }
        }
        (_, value) => (base.value, *locations) = (value, layer_locations),
    }
}

/// Expands the `faults` list in a merged `chaos`. Unchanged fields keep their original locations.
fn expand_faults(chaos: &mut Vec<Entry>, locations: &mut LocationTree) {
    let mut before: Vec<_> = chaos.clone().into_iter().zip(locations.children.drain(..)).collect();
    short_forms::expand_faults(chaos);
    for entry in chaos {
        let kept = before.iter().position(|(old, _)| old.name == entry.name && old.node == entry.node);
        let new = || LocationTree::new(&entry.node, &entry.origin, locations.value_location.0);
        locations.children.push(kept.map_or_else(new, |index| before.remove(index).1));
    }
}

impl Source for MergedSource {
    fn name(&self) -> &str {
        self.inner.name()
    }
    fn text(&self) -> &str {
        &self.text
    }
    fn comments(&self) -> bool {
        self.inner.comments()
    }
    fn stem(&self) -> &str {
        self.inner.stem()
    }
    fn notice(&self) -> Option<&str> {
        self.inner.notice()
    }
    fn policies(&self) -> PolicySet {
        self.inner.policies()
    }
    fn parsed_files(&self) -> Option<&ParseCache> {
        self.inner.parsed_files()
    }
    fn bases(&self) -> Option<&Result<Arc<SourceMap>, Errors>> {
        Some(&self.bases)
    }
    fn dialect(&self) -> Dialect {
        self.inner.dialect()
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        self.inner.file(name)
    }
}
