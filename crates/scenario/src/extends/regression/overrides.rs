//! Applies `--set clients.GROUP.FIELD` to the clients of a regression test that take this field from the base's group.
//!
//! The test has already been merged with its base, and stored results keep only the merged text. So the override is
//! redirected to the fields that were filled in.

use super::FIELD;
use super::groups::{GROUP_FIELDS, OPERATION_FIELDS};
use crate::source::Source;
use crate::syntax::json::{Node, Value};

/// The fields that only a client group can use, so that they are rightly without effect on scripted requests.
const GROUP_ONLY_FIELDS: [&str; 3] = ["retries", "levels", "data.counter.merge"];

/// Returns the paths in `test` that an override of `path` changes. That is `path` itself, unless it names an inherited
/// field of a group in the base.
pub(crate) fn target_paths(test: &Node, path: &str, source: &dyn Source) -> Vec<String> {
    inherited_paths(test, path, source).unwrap_or_else(|| vec![path.into()])
}

fn inherited_paths(test: &Node, path: &str, source: &dyn Source) -> Option<Vec<String>> {
    let links = test.get(FIELD)?.get_non_null("groups")?;
    let (group, field) = path.strip_prefix("clients.")?.split_once('.')?;
    let scripted_field = if field == "data.set.merge" { "merge" } else { field };
    let is_scripted = OPERATION_FIELDS.iter().any(|(_, fields)| fields.contains(&scripted_field));
    let is_inherited = GROUP_FIELDS.contains(&field.split('.').next()?);
    if !is_inherited || !(is_scripted || GROUP_ONLY_FIELDS.contains(&field)) || !is_base_group(group, source) {
        return None;
    }

    let is_linked = |client: Option<&Node>| {
        client.and_then(Node::as_text).and_then(|name| links.get(name)).and_then(Node::as_text) == Some(group)
    };
    let mut paths = Vec::new();
    for (index, step) in items(test, "script").iter().enumerate().filter(|(_, step)| is_linked(step.get("client"))) {
        for (kind, fields) in OPERATION_FIELDS {
            if step.get(kind).is_some() && fields.contains(&scripted_field) {
                paths.push(format!("script.{index}.{kind}.{scripted_field}"));
            }
        }
    }
    for (index, test_group) in items(test, "clients").iter().enumerate() {
        let name = test_group.get("name");
        if is_linked(name) || name.and_then(Node::as_text) == Some(group) {
            paths.push(format!("clients.{index}.{field}"));
        }
    }
    Some(paths)
}

/// Returns whether the base has a group called `name`. Stored results have no base, but their overrides were valid.
fn is_base_group(name: &str, source: &dyn Source) -> bool {
    let Some(Ok(bases)) = source.bases() else { return name.parse::<usize>().is_err() };
    bases.tested_groups.iter().any(|group| group == name)
}

fn items<'a>(tree: &'a Node, field: &str) -> &'a [Node] {
    match tree.get(field) {
        Some(Node { value: Value::List(items), .. }) => items,
        _ => &[],
    }
}
