//! Paths into a scenario: `cluster.replication.r`, `script.p1.put.w`, `cluster.ring.*.per_node`.
//!
//! A sweep and `--set` change the tree before it is decoded, so that an error in such a value names the axis or the
//! option instead of a line. A path consists of field names and names of list members. Whether a field exists is
//! checked later, in decoding.

use serde_json::Value as Json;

use super::containers::member_name;
use super::errors::suggestion;
use super::input_error::InputError;
use super::json::{Entry, Node, Origin, Value, member};
use super::path_lookup::{default_at, is_field};
pub use super::path_lookup::{fields, get};
use super::short_forms::name_only_group;
use super::spec::forget_origins;
use super::spelling::respell_at;
use super::stores::Store;
use super::version;
#[doc(hidden)]
pub use crate::released::paths::*;

pub(super) type Setter = fn(&mut Node, &str, Node, &Json) -> Result<(), InputError>;

/// Sets the value at a path; `null` removes it. `schema` describes the omitted fields along the path. The value's
/// origin becomes "given", whatever `origins` said about the old value.
///
/// # Errors
/// A message that names the step at which the path cannot be followed.
pub fn set(tree: &mut Node, path: &str, value: Node, schema: &Json) -> Result<(), String> {
    Ok(set_as_given(tree, path, value, schema)?)
}

/// [`set`] with a typed error.
pub(super) fn set_as_given(tree: &mut Node, path: &str, mut value: Node, schema: &Json) -> Result<(), InputError> {
    let path = respell_at(path, &mut value, schema);
    forget_origins(tree, &path);
    set_as_spelled(tree, &path, value, schema)
}

/// Sets the value at a path, and keeps the entry in `origins` of the value that is replaced.
pub(super) fn vary(tree: &mut Node, path: &str, mut value: Node, schema: &Json) -> Result<(), InputError> {
    let path = respell_at(path, &mut value, schema);
    set_as_spelled(tree, &path, value, schema)
}

/// Sets the value at a path. Both must already be spelled as in the schema.
pub(super) fn set_as_spelled(tree: &mut Node, path: &str, value: Node, schema: &Json) -> Result<(), InputError> {
    let steps: Vec<&str> = path.split('.').collect();
    if steps.iter().any(|step| step.is_empty()) {
        return Err(InputError::new(format!("not a path: {path:?}"))
            .allowed("field names with dots, like cluster.replication.r"));
    }
    let of_store = Store::from_tree(tree).map_or(&Json::Null, Store::shared_defaults);
    // In version 1, `*` stands for the schema's default form even where a store has another.
    let with_defaults =
        if steps.contains(&"*") && version::is_second(tree) { Some(version::with_defaults(tree)) } else { None };
    // A field that only the schema's default form has still chooses that form.
    let has_rest = |form: &Node, at: usize| {
        form.as_text()
            .is_none_or(|form| is_field(schema, &[&steps[..at], &[form], &steps[at + 1..]].concat().join(".")))
    };
    let mut node = &mut *tree;
    for (at, step) in steps.iter().enumerate() {
        let above = steps[..at].join(".");
        let origin = value.origin.clone();
        // A mechanism that the store enables stays enabled, whatever the schema's default is.
        if node.value == Value::Null
            && *step != "*"
            && steps[..at].iter().fold(of_store, |json, step| &json[step]).is_object()
        {
            *node = Node::empty_map(origin.clone());
        }
        if node.value == Value::Null
            && *step == "*"
            && let Some(default) = with_defaults.as_ref().and_then(|tree| get(tree, &above))
            && has_rest(default, at)
        {
            *node = default.clone();
        }
        expand_shorthand(node, step, &above, &origin, schema, &steps[..at])?;
        let last = at + 1 == steps.len();
        node = match &mut node.value {
            Value::Map(entries) => {
                if *step == "*" && entries.len() != 1 {
                    return Err(InputError::new(format!("`{above}` has no single form for `*`")));
                }
                let position = entries.iter().position(|entry| *step == "*" || entry.name == *step);
                let position = position.unwrap_or_else(|| {
                    let node = Node::new(Value::Null, origin.clone());
                    entries.push(Entry { name: step.to_string(), origin: origin.clone(), node });
                    entries.len() - 1
                });
                if last {
                    entries[position].origin = origin;
                }
                &mut entries[position].node
            }
            Value::List(list) => {
                let Some(position) = member(list, step) else {
                    let names: Vec<String> = list.iter().enumerate().map(|(at, node)| list_name(at, node)).collect();
                    let hint = suggestion(step, names.iter().map(String::as_str));
                    return Err(InputError::new(format!("`{above}` has no member {step:?}{hint}")));
                };
                &mut list[position]
            }
            _ => unreachable!("a value that was opened up has fields or members"),
        };
    }
    *node = value;
    if let Some(Node { value: Value::Map(chaos), .. }) = tree.get_mut("chaos")
        && steps == ["chaos", "faults"]
    {
        super::short_forms::expand_faults(chaos);
    }
    name_only_group(tree);
    Ok(())
}

fn list_name(number: usize, node: &Node) -> String {
    node.as_text().map_or_else(|| member_name(number, node), str::to_string)
}

/// Expands a shorthand (a bare name, `"on"`, or an omitted value) into an object whose fields can be set.
fn expand_shorthand(
    node: &mut Node,
    step: &str,
    above: &str,
    origin: &Origin,
    schema: &Json,
    steps: &[&str],
) -> Result<(), InputError> {
    if node.value == Value::Null {
        let default = default_at(schema, steps);
        match default {
            // `*` means the variant that is present, including one that is present only by default.
            Some(default) if step == "*" => *node = Node::from_json(default, origin),
            Some(Json::String(text)) if text == "off" => *node = Node::new(Value::Text("off".into()), origin.clone()),
            _ if step == "*" => return Err(InputError::new(format!("`{above}` is not given, so `*` matches no form"))),
            _ => *node = Node::empty_map(origin.clone()),
        }
    }
    let Value::Text(text) = &node.value else {
        return match node.value {
            Value::Map(_) | Value::List(_) => Ok(()),
            _ => Err(InputError::new(format!("`{above}` is {}, which has no fields", node.brief()))),
        };
    };
    let text = text.clone();
    let origin = node.origin.clone();
    let fields = Node::empty_map(origin.clone());
    let is_node = steps.len() == 3 && steps[..2] == ["cluster", "nodes"];
    let is_form = |name: &&str| is_field(schema, &format!("{above}.{name}"));
    node.value = match text.as_str() {
        "off" => return Err(InputError::new(format!("`{above}` is \"off\" – set it to \"on\" or to an object first"))),
        "on" => Value::Map(Vec::new()),
        _ if is_node => {
            let name = Node::new(Value::Text(text), origin.clone());
            Value::Map(vec![Entry { name: "name".into(), origin, node: name }])
        }
        form if step == "*" || step == form => Value::Map(vec![Entry { name: text, origin, node: fields }]),
        // A file may write out a default form. One from an axis stays, since the point's label would be false.
        form if matches!(origin, Origin::File { .. }) && [form, step].iter().all(is_form) => Value::Map(Vec::new()),
        form if is_field(schema, &format!("{above}.{form}.{step}")) => {
            let error = InputError::new(format!("`{above}` is {form:?}, so the path needs that name"));
            return Err(error.hint(format!("write `{above}.{form}.{step}`")));
        }
        form => return Err(InputError::new(format!("`{above}` is {form:?}, which has no field {step:?}"))),
    };
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::errors::Errors;
    use super::super::json::{nearest_place, parse};
    use super::*;

    fn tree(text: &str) -> Node {
        parse(text, false, &mut Errors::default()).expect("the text is JSON")
    }

    fn after(text: &str, path: &str, value: &str) -> Result<String, InputError> {
        let mut changed = tree(text);
        set_as_given(&mut changed, path, tree(value), &super::super::schema())?;
        Ok(changed.to_json().to_string())
    }

    #[test]
    fn a_path_sets_the_whole_value_and_makes_what_is_missing() {
        let set = after(r#"{"cluster":{"nodes":5}}"#, "cluster.replication.r", "1");
        assert_eq!(set.as_deref(), Ok(r#"{"cluster":{"nodes":5,"replication":{"r":1}}}"#));
        let set = after(r#"{"script":[{"name":"p1","put":{}},{}]}"#, "script.p1.put.w", "3");
        assert_eq!(set.as_deref(), Ok(r#"{"script":[{"name":"p1","put":{"w":3}},{}]}"#));
        let set = after(r#"{"script":[{},{"expect":{}}]}"#, "script.1", "null");
        assert_eq!(set.as_deref(), Ok(r#"{"script":[{},null]}"#));
    }

    #[test]
    fn setting_a_field_expands_a_shorthand_into_an_object() {
        let ring = |ring: &str, path: &str| after(&format!(r#"{{"cluster":{{"ring":{ring}}}}}"#), path, "8");
        let expected = Ok(r#"{"cluster":{"ring":{"random_tokens":{"per_node":8}}}}"#.to_string());
        assert_eq!(ring(r#""random_tokens""#, "cluster.ring.*.per_node"), expected);
        assert_eq!(ring(r#"{"random_tokens":{}}"#, "cluster.ring.*.per_node"), expected);
        assert_eq!(ring(r#""random_tokens""#, "cluster.ring.random_tokens.per_node"), expected);
        assert_eq!(ring(r#""modulo""#, "cluster.ring.random_tokens.per_node"), expected);
        assert!(ring(r#""modulo""#, "cluster.ring.per_node").is_err());
        let set = after("{}", "cluster.ring.*.per_node", "8");
        assert_eq!(set.as_deref(), Ok(r#"{"cluster":{"ring":{"equal_partitions":{"per_node":8}}}}"#));
        let set = after(r#"{"cluster":{"hints":"on"}}"#, "cluster.hints.ttl", "\"1s\"");
        assert_eq!(set.as_deref(), Ok(r#"{"cluster":{"hints":{"ttl":"1s"}}}"#));
        let set = after(r#"{"cluster":{"nodes":["A"]}}"#, "cluster.nodes.A.capacity", "2");
        assert_eq!(set.as_deref(), Ok(r#"{"cluster":{"nodes":[{"name":"A","capacity":2}]}}"#));
    }

    #[test]
    fn an_invalid_path_is_reported_with_the_step_that_fails() {
        let off = after(r#"{"cluster":{"hints":"off"}}"#, "cluster.hints.ttl", "1");
        assert_eq!(off.unwrap_err().to_string(), "`cluster.hints` is \"off\" – set it to \"on\" or to an object first");
        assert!(after("{}", "cluster.storage.cache.count", "1").is_err(), "off by default is off");
        let of_store = after(r#"{"store":"riak-3"}"#, "network.connections.close_on_crash", "false");
        assert_eq!(of_store.as_deref(), Ok(r#"{"store":"riak-3","network":{"connections":{"close_on_crash":false}}}"#));
        let none = after(r#"{"script":[{"name":"p1"}]}"#, "script.p2.at", "1");
        assert_eq!(none.unwrap_err().to_string(), "`script` has no member \"p2\"; did you mean `p1`?");
        assert!(after(r#"{"cluster":{"nodes":5}}"#, "cluster.nodes.x", "1").is_err());
        assert!(after("{}", "a..b", "1").is_err());
    }

    #[test]
    fn fields_are_listed_with_their_paths() {
        let fields = fields(&super::super::schema());
        for path in ["duration", "cluster.replication.r", "cluster.ring.equal_partitions.per_node", "chaos.crash.every"]
        {
            assert!(fields.iter().any(|field| field == path), "{path} is among {fields:?}");
        }
        assert!(fields.len() < 400, "distributions are left out: {}", fields.len());
    }

    #[test]
    fn a_path_is_located_at_its_value_or_its_nearest_ancestor() {
        let tree = tree("{\"script\": [\n{\"name\": \"p1\",\n\"put\": {}}]}");
        assert_eq!(nearest_place(&tree, "script.p1.put.w").to_string(), ":3:8");
        assert_eq!(nearest_place(&tree, "script.0").to_string(), ":2:1");
    }
}
