//! Sets values by dotted path, such as `cluster.replication.r`, `script.p1.put.w` or `cluster.ring.*.per_node`.
//!
//! Sweeps and `--set` modify the tree before it is decoded, so an error in such a value names the axis or option
//! instead of a line. A path consists of field names and names of list items. Whether a field exists is checked later,
//! during decoding.

use dynamo_sim_data::{InputError, suggestion};
use serde_json::Value as Json;

use crate::defaults::stores::Store;
use crate::defaults::{version_1, with_defaults};
use crate::shorthand::normalize::normalize_at;
use crate::shorthand::short_forms::name_sole_client_group;
use crate::spec::invalidate_origins;
use crate::syntax::json::{Entry, Node, Origin, Value, find_item};
pub use crate::syntax::path_lookup::fields;
pub(crate) use crate::syntax::path_lookup::get;
use crate::syntax::path_lookup::{default_at, is_field};
use crate::values::containers::member_name;

pub(crate) type Setter = fn(&mut Node, &str, Node, &Json) -> Result<(), InputError>;

/// Sets the value at `path`, where `null` removes it. `schema` supplies the defaults of omitted fields along the path.
/// If the scenario's `origins` section says how the old value was obtained, that entry is removed, so the new value
/// counts as given by the user.
///
/// # Errors
/// Returns a message that names the segment at which the path cannot be followed.
pub(crate) fn set(tree: &mut Node, path: &str, value: Node, schema: &Json) -> Result<(), String> {
    Ok(set_explicit(tree, path, value, schema)?)
}

/// [`set`] with a typed error.
pub(crate) fn set_explicit(tree: &mut Node, path: &str, mut value: Node, schema: &Json) -> Result<(), InputError> {
    let path = normalize_at(path, &mut value, schema);
    invalidate_origins(tree, &path);
    set_normalized(tree, &path, value, schema)
}

/// Like `set_explicit`, but keeps the entry in the scenario's `origins` section that says how the old value was
/// obtained, such as measured or assumed.
pub(crate) fn set_keeping_provenance(
    tree: &mut Node,
    path: &str,
    mut value: Node,
    schema: &Json,
) -> Result<(), InputError> {
    let path = normalize_at(path, &mut value, schema);
    set_normalized(tree, &path, value, schema)
}

/// Sets the value at `path`. Both must already be normalized.
pub(crate) fn set_normalized(tree: &mut Node, path: &str, value: Node, schema: &Json) -> Result<(), InputError> {
    let segments: Vec<&str> = path.split('.').collect();
    if segments.iter().any(|segment| segment.is_empty()) {
        return Err(InputError::new(format!("invalid path {path:?}"))
            .allowed("dot-separated field names, such as cluster.replication.r"));
    }
    let store_defaults = Store::from_tree(tree).map_or(&Json::Null, Store::shared_defaults);
    let has_wildcard = segments.contains(&"*");
    let with_defaults = if has_wildcard && !version_1::is_version_1(tree) { Some(with_defaults(tree)) } else { None };
    let mut node = &mut *tree;
    for (index, segment) in segments.iter().enumerate() {
        let parent = segments[..index].join(".");
        let origin = value.origin.clone();
        // A mechanism that the store enables stays enabled, whatever the schema's default is.
        if node.value == Value::Null
            && *segment != "*"
            && segments[..index].iter().fold(store_defaults, |json, segment| &json[segment]).is_object()
        {
            *node = Node::empty_map(origin.clone());
        }
        if node.value == Value::Null
            && *segment == "*"
            && let Some(variant) = default_variant(with_defaults.as_ref(), &segments, index, schema, &origin)
        {
            *node = variant;
        }
        expand_shorthand(node, segment, &parent, &origin, schema, &segments[..index])?;
        let is_last = index + 1 == segments.len();
        node = match &mut node.value {
            Value::Map(entries) => {
                if *segment == "*" && entries.len() != 1 {
                    return Err(InputError::new(format!(
                        "`*` can be used only if `{parent}` has exactly one field; replace `*` with the field name"
                    )));
                }
                let position = entries.iter().position(|entry| *segment == "*" || entry.name == *segment);
                let position = position.unwrap_or_else(|| {
                    let node = Node::new(Value::Null, origin.clone());
                    entries.push(Entry { name: segment.to_string(), origin: origin.clone(), node });
                    entries.len() - 1
                });
                if is_last {
                    entries[position].origin = origin;
                }
                &mut entries[position].node
            }
            Value::List(list) => {
                let Some(position) = find_item(list, segment) else {
                    let names: Vec<String> =
                        list.iter().enumerate().map(|(index, node)| item_name(index, node)).collect();
                    let hint = suggestion(segment, names.iter().map(String::as_str));
                    return Err(InputError::new(format!("`{parent}` has no entry {segment:?}{hint}")));
                };
                &mut list[position]
            }
            _ => unreachable!("a value that was opened up has fields or members"),
        };
    }
    *node = value;
    if let Some(Node { value: Value::Map(chaos), .. }) = tree.get_mut("chaos")
        && segments == ["chaos", "faults"]
    {
        crate::shorthand::short_forms::expand_faults(chaos);
    }
    name_sole_client_group(tree);
    Ok(())
}

/// Returns the variant that the `*` at `index` matches if the file omits that choice, or `None` for the schema's default.
///
/// This is the default of the store or schema if it has the rest of the path, and otherwise version 1's. `with_defaults`
/// is `None` for a version 1 file, in which `*` ignores the store.
fn default_variant(
    with_defaults: Option<&Node>,
    segments: &[&str],
    index: usize,
    schema: &Json,
    origin: &Origin,
) -> Option<Node> {
    let parent = segments[..index].join(".");
    if let Some(tree) = with_defaults {
        let schema_default = default_at(schema, &segments[..index]).map(|default| Node::from_json(default, origin));
        let default = get(tree, &parent).filter(|node| node.value != Value::Null).cloned().or(schema_default)?;
        let Some(variant) = default.as_text() else { return Some(default) };
        if is_field(schema, &[&segments[..index], &[variant], &segments[index + 1..]].concat().join(".")) {
            return Some(default);
        }
    }
    version_1::default_at(&parent).map(|variant| Node::new(Value::Text(variant.into()), origin.clone()))
}

fn item_name(index: usize, node: &Node) -> String {
    node.as_text().map_or_else(|| member_name(index, node), str::to_string)
}

/// Expands a shorthand (a bare name, `"on"`, or an omitted value) into an object whose fields can be set.
fn expand_shorthand(
    node: &mut Node,
    segment: &str,
    parent: &str,
    origin: &Origin,
    schema: &Json,
    segments: &[&str],
) -> Result<(), InputError> {
    if node.value == Value::Null {
        let default = default_at(schema, segments);
        match default {
            // `*` means the variant that is present, including one that is present only by default.
            Some(default) if segment == "*" => *node = Node::from_json(default, origin),
            Some(Json::String(text)) if text == "off" => *node = Node::new(Value::Text("off".into()), origin.clone()),
            _ if segment == "*" => {
                return Err(InputError::new(format!(
                    "`*` can be used only if `{parent}` is already set; replace `*` with the field name"
                )));
            }
            _ => *node = Node::empty_map(origin.clone()),
        }
    }
    let Value::Text(text) = &node.value else {
        return match node.value {
            Value::Map(_) | Value::List(_) => Ok(()),
            _ => Err(InputError::new(format!("`{parent}` is {}, which has no fields", node.brief()))),
        };
    };
    let text = text.clone();
    let origin = node.origin.clone();
    let fields = Node::empty_map(origin.clone());
    let is_node = segments.len() == 3 && segments[..2] == ["cluster", "nodes"];
    let is_form = |name: &&str| is_field(schema, &format!("{parent}.{name}"));
    node.value = match text.as_str() {
        "off" => {
            return Err(InputError::new(format!("`{parent}` is \"off\"; set it to \"on\" or to an object first")));
        }
        "on" => Value::Map(Vec::new()),
        _ if is_node => {
            let name = Node::new(Value::Text(text), origin.clone());
            Value::Map(vec![Entry { name: "name".into(), origin, node: name }])
        }
        form if segment == "*" || segment == form => Value::Map(vec![Entry { name: text, origin, node: fields }]),
        // The path names a different variant than the current one. Replace a variant from the file, which may just
        // spell out the default. Keep one that an axis has set, or the point's label would be wrong.
        form if matches!(origin, Origin::File { .. }) && [form, segment].iter().all(is_form) => Value::Map(Vec::new()),
        form if is_field(schema, &format!("{parent}.{form}.{segment}")) => {
            let error = InputError::new(format!("`{parent}` is {form:?}, so the path must include that name"));
            return Err(error.hint(format!("write `{parent}.{form}.{segment}`")));
        }
        form => return Err(InputError::new(format!("`{parent}` is {form:?}, which has no field {segment:?}"))),
    };
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::errors::Errors;
    use crate::syntax::json::{nearest_place, parse};

    fn tree(text: &str) -> Node {
        parse(text, false, &mut Errors::default()).expect("the text is JSON")
    }

    fn apply_set(text: &str, path: &str, value: &str) -> Result<String, InputError> {
        let mut changed = tree(text);
        set_explicit(&mut changed, path, tree(value), &crate::schema())?;
        Ok(changed.to_json().to_string())
    }

    #[test]
    fn set_replaces_value_and_creates_parents() {
        let set = apply_set(r#"{"cluster":{"nodes":5}}"#, "cluster.replication.r", "1");
        assert_eq!(set.as_deref(), Ok(r#"{"cluster":{"nodes":5,"replication":{"r":1}}}"#));
        let set = apply_set(r#"{"script":[{"name":"p1","put":{}},{}]}"#, "script.p1.put.w", "3");
        assert_eq!(set.as_deref(), Ok(r#"{"script":[{"name":"p1","put":{"w":3}},{}]}"#));
        let set = apply_set(r#"{"script":[{},{"expect":{}}]}"#, "script.1", "null");
        assert_eq!(set.as_deref(), Ok(r#"{"script":[{},null]}"#));
    }

    #[test]
    fn setting_a_field_expands_a_shorthand_into_an_object() {
        let ring = |ring: &str, path: &str| apply_set(&format!(r#"{{"cluster":{{"ring":{ring}}}}}"#), path, "8");
        let expected = Ok(r#"{"cluster":{"ring":{"random_tokens":{"per_node":8}}}}"#.to_string());
        assert_eq!(ring(r#""random_tokens""#, "cluster.ring.*.per_node"), expected);
        assert_eq!(ring(r#"{"random_tokens":{}}"#, "cluster.ring.*.per_node"), expected);
        assert_eq!(ring(r#""random_tokens""#, "cluster.ring.random_tokens.per_node"), expected);
        assert_eq!(ring(r#""modulo""#, "cluster.ring.random_tokens.per_node"), expected);
        assert!(ring(r#""modulo""#, "cluster.ring.per_node").is_err());
        let set = apply_set("{}", "cluster.ring.*.per_node", "8");
        assert_eq!(set.as_deref(), Ok(r#"{"cluster":{"ring":{"equal_partitions":{"per_node":8}}}}"#));
        let set = apply_set(r#"{"cluster":{"hints":"on"}}"#, "cluster.hints.ttl", "\"1s\"");
        assert_eq!(set.as_deref(), Ok(r#"{"cluster":{"hints":{"ttl":"1s"}}}"#));
        let set = apply_set(r#"{"cluster":{"nodes":["A"]}}"#, "cluster.nodes.A.capacity", "2");
        assert_eq!(set.as_deref(), Ok(r#"{"cluster":{"nodes":[{"name":"A","capacity":2}]}}"#));
    }

    #[test]
    fn invalid_path_reports_failing_segment() {
        let off = apply_set(r#"{"cluster":{"hints":"off"}}"#, "cluster.hints.ttl", "1");
        assert_eq!(off.unwrap_err().to_string(), "`cluster.hints` is \"off\"; set it to \"on\" or to an object first");
        assert!(apply_set("{}", "cluster.storage.cache.count", "1").is_err(), "off by default is off");
        let with_store = apply_set(r#"{"store":"riak-3"}"#, "network.connections.close_on_crash", "false");
        assert_eq!(
            with_store.as_deref(),
            Ok(r#"{"store":"riak-3","network":{"connections":{"close_on_crash":false}}}"#)
        );
        let missing = apply_set(r#"{"script":[{"name":"p1"}]}"#, "script.p2.at", "1");
        assert_eq!(missing.unwrap_err().to_string(), "`script` has no entry \"p2\"; did you mean `p1`?");
        assert!(apply_set(r#"{"cluster":{"nodes":5}}"#, "cluster.nodes.x", "1").is_err());
        assert!(apply_set("{}", "a..b", "1").is_err());
    }

    #[test]
    fn fields_are_listed_with_their_paths() {
        let fields = fields(&crate::schema());
        for path in ["duration", "cluster.replication.r", "cluster.ring.equal_partitions.per_node", "chaos.crash.every"]
        {
            assert!(fields.iter().any(|field| field == path), "{path} is among {fields:?}");
        }
        assert!(fields.len() < 400, "distributions are left out: {}", fields.len());
    }

    #[test]
    fn location_falls_back_to_nearest_ancestor() {
        let tree = tree("{\"script\": [\n{\"name\": \"p1\",\n\"put\": {}}]}");
        assert_eq!(nearest_place(&tree, "script.p1.put.w").to_string(), ":3:8");
        assert_eq!(nearest_place(&tree, "script.0").to_string(), ":2:1");
    }
}
