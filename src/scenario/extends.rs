//! `extends`: a scenario that is written as changes to a base file.
//!
//! The files are merged into one text before anything else reads them, so results, hashes and derived scenarios know of no
//! base. Only errors are traced back to the file that has the value.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use super::errors::{Bases, Errors, Problem};
use super::json::{self, Entry, MAX_BYTES, Node, Origin, Value};
use super::policies::Policies;
use super::shapes::Shapes;
use super::source::{ParseCache, Source};
use super::spec::{forget_origins, percentiles};
use super::switches::{SwitchRule, kept_settings};
use super::{layout, paths, regression, shared_schema, short_forms, text};

const FIELD: &str = "extends";
/// The most bases below a scenario.
const BASES_MAX: usize = 8;
/// The fields that speak of one file. With the name of its base, each scenario of a folder would write to one directory.
const NOT_INHERITED: [&str; 5] = ["$schema", "name", "about", "claims", "digest"];

impl Bases {
    /// Records the places of a tree that was parsed from the merged text.
    fn trace(&mut self, merged: &Node, written: &Written) {
        self.add(&merged.origin, &written.place);
        let parts: Vec<&Node> = match &merged.value {
            Value::List(list) => list.iter().collect(),
            Value::Map(entries) => {
                for (entry, part) in entries.iter().zip(&written.parts) {
                    self.add(&entry.origin, &part.name);
                }
                entries.iter().map(|entry| &entry.node).collect()
            }
            _ => Vec::new(),
        };
        for (node, part) in parts.into_iter().zip(&written.parts) {
            self.trace(node, part);
        }
    }

    /// Warns about each distribution whose percentiles come from several files, since an inherited tail is easy to miss.
    fn note_inherited_percentiles(&mut self, node: &Node, written: &Written, shapes: &Shapes, path: &str) {
        // Lists are replaced as a whole, so their contents come from one file.
        let Value::Map(entries) = &node.value else { return };
        let fields = entries.iter().zip(&written.parts).filter(|(entry, _)| entry.node.value != Value::Null);
        if !shapes.is_percentiles() {
            for (entry, part) in fields {
                let name = shapes.field_name(&entry.name).unwrap_or(&entry.name);
                let path = if path.is_empty() { name.into() } else { format!("{path}.{name}") };
                self.note_inherited_percentiles(&entry.node, part, &shapes.field(name), &path);
            }
            return;
        }

        let Some(top_file) = fields.clone().map(|(_, part)| part.place.0).min() else { return };
        let mut inherited = Vec::new();
        for (entry, part) in fields {
            let file = part.place.0;
            if file != top_file {
                inherited.push(format!("`{}` ({}) from {}", entry.name, entry.node.brief(), self.files[file].0));
            }
        }
        if !inherited.is_empty() {
            let points = inherited.join(", ");
            self.notices.push(format!("{path}: inherits {points}; give each point a value, or `null` to remove it"));
        }
    }

    fn add(&mut self, merged: &Origin, written: &(usize, Origin)) {
        if let Origin::File { start, .. } = merged {
            self.places.insert(*start, written.clone());
        }
    }
}

/// The places of a value, of its name if it is a field, and of its parts, each with the number of its file.
#[derive(Clone)]
struct Written {
    name: (usize, Origin),
    place: (usize, Origin),
    parts: Vec<Written>,
}

impl Written {
    fn new(node: &Node, name: &Origin, file: usize) -> Written {
        let parts = match &node.value {
            Value::List(list) => list.iter().map(|node| Written::new(node, &node.origin, file)).collect(),
            Value::Map(entries) => entries.iter().map(|entry| Written::new(&entry.node, &entry.origin, file)).collect(),
            _ => Vec::new(),
        };
        Written { name: (file, name.clone()), place: (file, node.origin.clone()), parts }
    }
}

/// A scenario whose text is that of its files merged.
struct Merged {
    own: Arc<dyn Source + Send>,
    text: String,
    bases: Result<Arc<Bases>, Errors>,
}

/// The source with its bases merged in, if it names one. What is wrong with them is reported when the scenario is read.
pub(crate) fn resolved(source: Arc<dyn Source + Send>) -> Arc<dyn Source + Send> {
    let has_word =
        source.text().as_bytes().windows(FIELD.len()).any(|word| word.eq_ignore_ascii_case(FIELD.as_bytes()));
    let tree = if has_word { json::parse(source.text(), source.comments(), &mut Errors::default()) } else { None };
    let Some(tree) = tree.filter(|tree| field(tree, FIELD).is_some()) else { return source };
    let (text, bases) = match merge_all(&*source, tree) {
        Ok((text, bases)) => (text, Ok(Arc::new(bases))),
        Err(errors) => (source.text().into(), Err(errors)),
    };
    Arc::new(Merged { own: source, text, bases })
}

/// Adds to each error about a conflict with an inherited field where that comes from, since the user does not see it.
pub(super) fn name_bases(tree: &Node, source: &dyn Source, errors: &mut Errors) {
    let Some(Ok(bases)) = source.bases() else { return };
    errors.reword(|Problem { origin, path, message }| {
        let objects = [Some(&path[..]), path.rsplit_once('.').map(|(above, _)| above)];
        let inherited = |name: &'_ str| {
            let node = objects.into_iter().find_map(|object| paths::get(tree, object?)?.given(name))?;
            let file = bases.file_of(&node.origin).filter(|file| Some(*file) > bases.file_of(origin).or(Some(0)))?;
            Some(format!("{message}; `{name}` comes from {}, and `\"{name}\": null` removes it", bases.files[file].0))
        };
        message.split('`').skip(1).step_by(2).find_map(inherited)
    });
}

fn field<'a>(tree: &'a Node, name: &str) -> Option<&'a Node> {
    let Value::Map(entries) = &tree.value else { return None };
    entries
        .iter()
        .find(|entry| entry.name.eq_ignore_ascii_case(name))
        .map(|entry| &entry.node)
        .filter(|node| node.value != Value::Null)
}

fn without(tree: &mut Node, names: &[&str]) {
    if let Value::Map(entries) = &mut tree.value {
        entries.retain(|entry| names.iter().all(|name| !entry.name.eq_ignore_ascii_case(name)));
    }
}

/// A path that a file names, from the scenario's folder. It has slashes on any system, since it is part of the merged text.
fn beside(file: &str, path: &str) -> String {
    let folder = match file.rfind(['/', '\\']) {
        Some(end) if !Path::new(path).has_root() => &file[..=end],
        _ => "",
    };
    format!("{folder}{}", path.strip_prefix("./").unwrap_or(path))
}

/// Reads the chain of bases, each with its path from the scenario's folder.
fn read_chain(
    source: &dyn Source,
    tree: Node,
    files: &mut Vec<(String, String)>,
) -> Result<Vec<(String, Node)>, Errors> {
    let mut chain = vec![(String::new(), tree)];
    loop {
        let (path, tree) = &chain[chain.len() - 1];
        let (name, text) = &files[files.len() - 1];
        let refuse = |field: &str, node: &Node, reason: String| {
            let mut errors = Errors::new(name, text);
            errors.error_at(field.into(), &node.origin, reason);
            errors
        };
        // The merged text could not show it.
        if let Some((path, origin)) = repeated_field(tree) {
            return Err(refuse(&path, &Node::new(Value::Null, origin.clone()), "this field is given twice".into()));
        }
        let version = chain.iter().find_map(|(_, tree)| field(tree, "version"));
        if let Some(other) = field(tree, "version").filter(|other| Some(*other) != version) {
            let reason = "differs from that of the file that extends this one, and versions have other defaults";
            return Err(refuse("version", other, format!("{reason}; give it only here")));
        }
        let Some(named) = field(tree, FIELD) else { return Ok(chain) };
        let wrong = |reason: String| refuse(FIELD, named, reason);
        let path = named.as_text().filter(|path| !path.is_empty()).map(|base| beside(path, &base.replace('\\', "/")));
        let path = path
            .ok_or_else(|| wrong(format!("needs the path of one file, like \"base.json\", got {}", named.brief())))?;
        let bytes = source
            .file(&path)
            .map_err(|reason| wrong(format!("{path}: {reason}; the path begins at this file's folder")))?;
        let text = text::decode(bytes, MAX_BYTES).map_err(|error| wrong(error.in_file(&path).into()))?.text;
        let name = beside(source.name(), &path);
        if let Some(first) =
            files.iter().position(|(_, known)| *known == text).filter(|at| is_same(&files[*at].0, &name))
        {
            let cycle: Vec<_> = files[first..].iter().chain([&files[first]]).map(|(name, _)| name.as_str()).collect();
            return Err(wrong(format!("a cycle: {}", cycle.join(" extends "))));
        }
        if chain.len() > BASES_MAX {
            return Err(wrong(format!("a scenario may have at most {BASES_MAX} bases below it")));
        }
        let mut errors = Errors::new(&name, &text);
        let base = json::parse(&text, path.to_ascii_lowercase().ends_with(".jsonc"), &mut errors);
        let base = match base {
            Some(base) if errors.is_empty() => base,
            _ => return Err(errors),
        };
        if !matches!(base.value, Value::Map(_)) {
            return Err(wrong(format!("{path} must hold an object, got {}", base.brief())));
        }
        files.push((name, text));
        chain.push((path, base));
    }
}

/// The path and the place of the first field that its object has already.
fn repeated_field(node: &Node) -> Option<(String, &Origin)> {
    let within = |step: &str, node| repeated_field(node).map(|(path, origin)| (format!("{step}.{path}"), origin));
    let mut names = BTreeSet::new();
    match &node.value {
        Value::List(list) => list.iter().enumerate().find_map(|(number, node)| within(&number.to_string(), node)),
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

/// Whether two paths may lead to one file.
fn is_same(left: &str, right: &str) -> bool {
    let [left, right] = [left, right].map(|path| {
        path.split(['/', '\\']).filter(|step| *step != ".").fold(Vec::new(), |mut steps, step| {
            if step != ".." || steps.pop_if(|last| *last != "..").is_none() {
                steps.push(step);
            }
            steps
        })
    });
    left.ends_with(&right) || right.ends_with(&left)
}

fn merge_all(source: &dyn Source, tree: Node) -> Result<(String, Bases), Errors> {
    let mut bases = Bases { files: vec![(source.name().into(), source.text().into())], ..Bases::default() };
    let chain = read_chain(source, tree, &mut bases.files)?;
    let schema = shared_schema();
    let version = chain.iter().find_map(|(_, tree)| field(tree, "version"));
    let rule = SwitchRule::new(source, version.and_then(|version| version.to_json().as_f64()) == Some(1.0));
    let mut layers = chain.into_iter().enumerate().rev().map(|(file, (path, mut tree))| {
        without(&mut tree, &[FIELD]);
        if file > 0 {
            without(&mut tree, &NOT_INHERITED);
            move_data_files(&mut tree, false, &path);
        }
        (Written::new(&tree, &tree.origin, file), tree)
    });
    let (mut written, mut base) = layers.next().expect("a chain has the scenario itself");
    for (mut layer_written, mut layer) in layers {
        if field(&base, "clients").is_some() {
            let written = |name: &str| Some((name.into(), field(&base, name)?.to_json().to_string()));
            bases.workload = ["clients", "chaos"].into_iter().filter_map(written).collect();
        }
        let shapes = Shapes::new(&schema, [&*schema]);
        if let Some(origin) = field(&layer, regression::FIELD).map(|marker| marker.origin.clone()) {
            let file = layer_written.place.0;
            let notices = regression::groups::fill_in(&mut layer, &base).map_err(|error| {
                let (name, text) = &bases.files[file];
                let mut errors = Errors::new(name, text);
                errors.error_at(format!("{}.groups", regression::FIELD), &origin, error.to_string());
                errors
            })?;
            bases.notices.extend(notices);
            layer_written = Written::new(&layer, &layer.origin, file);
            keep_system_under_test((&mut base, &mut written), &layer, &shapes);
        }
        resolve_switches((&mut base, &mut written), &mut layer, (&shapes, ""), rule, &mut bases.notices);
        forget_replaced_origins(&mut base, &mut written, &layer);
        merge((&mut base, &mut written), (layer, layer_written), &shapes);
    }
    bases.note_inherited_percentiles(&base, &written, &Shapes::new(&schema, [&*schema]), "");
    let text = layout::text(&base.to_json());
    json::parse(&text, false, &mut Errors::default()).inspect(|parsed| bases.trace(parsed, &written));
    for (_, text) in &mut bases.files {
        *text = text::lone_cr_to_lf(text).into();
    }
    Ok((text, bases))
}

/// Removes the fields of `base` that the regression test `test` does not inherit.
fn keep_system_under_test((base, written): (&mut Node, &mut Written), test: &Node, shapes: &Shapes) {
    retain_fields((base, written), shapes, &|name| regression::INHERITED.contains(&name));

    let has_own_delays = field(test, "network").and_then(|network| field(network, "within_region")).is_some();
    let Value::Map(entries) = &mut base.value else { return };
    if has_own_delays && let Some(index) = entries.iter().position(|entry| entry.name.eq_ignore_ascii_case("network")) {
        let network = (&mut entries[index].node, &mut written.parts[index]);
        retain_fields(network, &shapes.field("network"), &|name| !regression::DELAYS.contains(&name));
    }
}

/// Unknown fields always stay, so that they are reported.
fn retain_fields((object, written): (&mut Node, &mut Written), shapes: &Shapes, keep: &dyn Fn(&str) -> bool) {
    let Value::Map(entries) = &mut object.value else { return };
    for index in (0..entries.len()).rev() {
        if shapes.field_name(&entries[index].name).is_some_and(|name| !keep(name)) {
            entries.remove(index);
            written.parts.remove(index);
        }
    }
}

/// Replaces each `on` in `layer` that keeps settings of the base by an empty object, which merges without a change.
fn resolve_switches(
    (base, written): (&mut Node, &mut Written),
    layer: &mut Node,
    (shapes, path): (&Shapes, &str),
    rule: SwitchRule,
    notices: &mut Vec<String>,
) {
    if let Some(kept) = kept_settings(layer, base, shapes) {
        if let Some(notice) = rule.reset_notice(path) {
            notices.push(format!("{FIELD}: {notice}"));
            return;
        }
        if kept != *base {
            *written = Written::new(&kept, &written.name.1, written.place.0);
            *base = kept;
        }
        layer.value = Value::Map(Vec::new());
    }

    let (Value::Map(inherited), Value::Map(entries)) = (&mut base.value, &mut layer.value) else { return };
    for entry in entries {
        let Some(name) = shapes.field_name(&entry.name) else { continue };
        let Some(index) = inherited.iter().position(|known| known.name.eq_ignore_ascii_case(name)) else { continue };
        let path = if path.is_empty() { name.into() } else { format!("{path}.{name}") };
        let base = (&mut inherited[index].node, &mut written.parts[index]);
        resolve_switches(base, &mut entry.node, (&shapes.field(name), &path), rule, notices);
    }
}

/// Gives the data files of the base at `path` their names from the scenario's folder.
fn move_data_files(node: &mut Node, is_file: bool, path: &str) {
    let is_of_file = |name: &str| name.rsplit('.').next().is_some_and(|last| last.eq_ignore_ascii_case("file"));
    let is_axis_of_files = node.get("path").and_then(Node::as_text).is_some_and(is_of_file);
    match &mut node.value {
        Value::Text(file) if is_file => *file = beside(path, file),
        Value::List(list) => list.iter_mut().for_each(|node| move_data_files(node, is_file, path)),
        // The parameter of a policy may also be called `file`.
        Value::Map(entries) => {
            entries.iter_mut().filter(|entry| entry.name != "policy").for_each(|Entry { name, node, .. }| {
                move_data_files(node, is_of_file(name) || is_axis_of_files && name == "values", path);
            })
        }
        _ => {}
    }
}

/// A value that the base calls measured is no longer so once it is replaced.
fn forget_replaced_origins(base: &mut Node, written: &mut Written, layer: &Node) {
    fn leaves(node: &Node, path: &str, all: &mut Vec<String>) {
        match &node.value {
            Value::Map(entries) => {
                entries.iter().for_each(|entry| leaves(&entry.node, &format!("{path}.{}", entry.name), all))
            }
            _ => all.push(path.trim_start_matches('.').into()),
        }
    }
    let Value::Map(entries) = &base.value else { return };
    let mut paths = Vec::new();
    let Some(at) = entries.iter().position(|entry| entry.name == "origins") else { return };
    leaves(layer, "", &mut paths);
    for path in &paths {
        forget_origins(base, path);
    }
    if let Some(origins) = base.get("origins") {
        written.parts[at] = Written::new(origins, &written.parts[at].name.1, written.parts[at].place.0);
    }
}

/// Fields are of different forms if no kind of object that may stand here has both.
pub(super) fn are_forms(shapes: &Shapes, left: &str, right: &str) -> bool {
    let [Some(first), Some(right)] = [left, right].map(|name| shapes.field_name(name)) else {
        return left != right && shapes.with("maxProperties").any(|most| most == 1);
    };
    shapes.with("properties").all(|fields| fields.get(first).is_none() || fields.get(right).is_none())
}

/// Whether no field of one object is of another form than a field of the other.
fn have_one_form(shapes: &Shapes, left: &[Entry], right: &[Entry]) -> bool {
    // An object may have thousands of free names, such as keys, which are forms only where it takes a single one.
    let is_choice = shapes.with("maxProperties").any(|most| most == 1);
    let [left, right] = [left, right].map(|entries| {
        entries.iter().filter(|entry| is_choice || shapes.field_name(&entry.name).is_some()).collect::<Vec<_>>()
    });
    !right.iter().any(|entry| left.iter().any(|known| are_forms(shapes, &entry.name, &known.name)))
}

/// Returns the name that all spellings of a field share.
fn canonical_name(shapes: &Shapes, name: &str) -> String {
    if shapes.is_percentiles() { percentiles::field_name(name) } else { shapes.field_name(name).unwrap_or(name).into() }
}

/// Objects merge field by field, unless they are different forms of a choice. Anything else replaces what the base has.
fn merge((base, written): (&mut Node, &mut Written), (mut layer, mut layer_written): (Node, Written), shapes: &Shapes) {
    // A short form, such as a list of faults, stands for an object.
    let has_regions =
        shapes.is("RegionalCopies") && base.get("per_region").is_some() != layer.get("per_region").is_some();
    if has_regions {
        short_forms::expand(shapes, &mut layer);
        layer_written = Written::new(&layer, &layer_written.name.1, layer_written.place.0);
    }
    let lists_faults = |chaos: &Node| shapes.is("Chaos") && chaos.get("faults").is_some();
    let has_own_list = lists_faults(&layer);
    let is_short = has_regions || lists_faults(base) && !has_own_list;
    if is_short || matches!((&base.value, &layer.value), (Value::List(_) | Value::Number(_), Value::Map(_))) {
        short_forms::expand(shapes, base);
        *written = Written::new(base, &written.name.1, written.place.0);
    }
    match (&mut base.value, layer.value) {
        (Value::Map(known), Value::Map(entries)) if have_one_form(shapes, known, &entries) => {
            // What the object as a whole lacks is reported in the scenario's own file.
            written.name = layer_written.name;
            written.place = layer_written.place;
            // Two spellings of one field must both stay, to be reported.
            let name_of = |entry: &Entry| canonical_name(shapes, &entry.name);
            let mut open = BTreeMap::<String, Vec<usize>>::new();
            for (at, entry) in known.iter().enumerate().rev() {
                open.entry(name_of(entry)).or_default().push(at);
            }
            for (entry, part) in entries.into_iter().zip(layer_written.parts) {
                let name = name_of(&entry);
                let candidates = open.entry(name.clone()).or_default();
                // A base may remove a percentile under one spelling and set it under another.
                let same_spelling = candidates.iter().position(|&at| known[at].name == entry.name);
                let target = match same_spelling {
                    Some(index) => Some(candidates.remove(index)),
                    None => candidates.pop(),
                };
                match target {
                    Some(at) => {
                        let inner = shapes.field(&name);
                        known[at].name = entry.name;
                        merge((&mut known[at].node, &mut written.parts[at]), (entry.node, part), &inner);
                    }
                    None => {
                        known.push(entry);
                        written.parts.push(part);
                    }
                }
            }
            // The file's list also switches off the classes that its base describes.
            if has_own_list && short_forms::unlisted_class(known).is_some() {
                expand_faults(known, written);
            }
        }
        (_, value) => (base.value, *written) = (value, layer_written),
    }
}

/// Expands the list of faults in a merged `chaos`. The fields that stay keep the files that they came from.
fn expand_faults(chaos: &mut Vec<Entry>, written: &mut Written) {
    let mut before: Vec<_> = chaos.clone().into_iter().zip(written.parts.drain(..)).collect();
    short_forms::expand_faults(chaos);
    for entry in chaos {
        let kept = before.iter().position(|(old, _)| old.name == entry.name && old.node == entry.node);
        let new = || Written::new(&entry.node, &entry.origin, written.place.0);
        written.parts.push(kept.map_or_else(new, |at| before.remove(at).1));
    }
}

impl Source for Merged {
    fn name(&self) -> &str {
        self.own.name()
    }
    fn text(&self) -> &str {
        &self.text
    }
    fn comments(&self) -> bool {
        self.own.comments()
    }
    fn stem(&self) -> &str {
        self.own.stem()
    }
    fn notice(&self) -> Option<&str> {
        self.own.notice()
    }
    fn policies(&self) -> Policies {
        self.own.policies()
    }
    fn parsed_files(&self) -> Option<&ParseCache> {
        self.own.parsed_files()
    }
    fn bases(&self) -> Option<&Result<Arc<Bases>, Errors>> {
        Some(&self.bases)
    }
    fn is_before_0_14(&self) -> bool {
        self.own.is_before_0_14()
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        self.own.file(name)
    }
}
