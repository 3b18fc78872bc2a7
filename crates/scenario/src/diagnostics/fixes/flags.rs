//! Finds the override that an unknown flag such as `--nodes 7` stands for.

use serde_json::Value as Json;

use super::{examples, field_suggestions, reshape};
use crate::shorthand::short_forms::expand_path;
use crate::source::Memory;
use crate::syntax::json::{Node, Origin};
use crate::syntax::path_lookup::is_field;
use crate::syntax::schema_cursor::SchemaCursor;
use crate::{Draft, parse_override_value, shared_schema};

/// The scenario on which suggestions are tried. The user's own is unknown while the arguments are parsed.
const TRIAL_SCENARIO: &str =
    r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "1/s" }] }"#;

/// What to do instead of passing an unknown flag.
pub enum FlagReplacement {
    /// Pass `--set` or `--axis` with this argument.
    Override(&'static str, String),
    /// Add these JSON values to the scenario's expectations. An override would replace those that it has.
    Expectations(Vec<String>),
}

/// Returns the replacement for the flag `name`, if it names a field. `values` has one entry for each use of the flag.
pub fn suggest_override(name: &str, values: &[&str], allows_axis: bool) -> Option<FlagReplacement> {
    let schema = shared_schema();
    let root = SchemaCursor::new(&schema, [&*schema]);
    let path = if is_field(&schema, &expand_path(name)) {
        name.to_string()
    } else {
        let candidates = field_suggestions::candidate_paths(&root, &[], name);
        candidates.first()?.join(".").replace(field_suggestions::LIST_ITEM, "0")
    };
    if path.starts_with("script.") {
        return None;
    }
    let segments: Vec<String> = expand_path(&path).split('.').map(String::from).collect();
    let field = Field { path: &path, cursor: root.descend_path(&segments) };

    let mut items = Vec::new();
    for value in values {
        if value.contains(['{', '[']) { items.push(*value) } else { items.extend(value.split(',')) }
    }
    if segments == ["expect"] {
        let mut expectations = Vec::new();
        for item in items {
            match parse(item).to_json() {
                Json::Array(list) => expectations.extend(list.iter().map(Json::to_string)),
                expectation => expectations.push(expectation.to_string()),
            }
        }
        return Some(FlagReplacement::Expectations(expectations));
    }

    let list = Json::from_iter(items.iter().map(|item| parse(item).to_json())).to_string();
    let is_list = !items.iter().all(|item| field.accepts(item)) && field.accepts(&list);
    let (option, argument) = match items[..] {
        [] => ("--set", format!("{path}=VALUE")),
        _ if is_list => ("--set", format!("{path}={list}")),
        [item] => ("--set", format!("{path}={}", field.fix(item))),
        _ if allows_axis => {
            let points: Vec<String> = items.iter().map(|item| field.fix(item)).collect();
            ("--axis", format!("{path}={}", points.join(",")))
        }
        _ => ("--set", format!("{path}={}", items.join(","))),
    };
    Some(FlagReplacement::Override(option, argument))
}

fn parse(text: &str) -> Node {
    parse_override_value(text, &Origin::Command(text.into()))
}

struct Field<'a> {
    path: &'a str,
    cursor: SchemaCursor<'a>,
}

impl Field<'_> {
    fn accepts(&self, value: &str) -> bool {
        let source = Memory::new("", TRIAL_SCENARIO);
        let draft = Draft::read(&source, &[(self.path.into(), value.into())]);
        draft.is_ok_and(|draft| draft.decode_base().is_some())
    }

    /// Returns `value` in a form that the field accepts, such as `500/s` for a rate of `500`. Returns it unchanged if
    /// there is none, since the error that follows explains what is wrong with it.
    fn fix(&self, value: &str) -> String {
        let mut candidates = vec![value.to_string()];
        for node in reshape::alternatives(&parse(value), &self.cursor) {
            if !examples::contains_example(&node) {
                candidates.push(node.as_text().map_or_else(|| node.to_json().to_string(), String::from));
            }
        }
        candidates.into_iter().find(|candidate| self.accepts(candidate)).unwrap_or_else(|| value.into())
    }
}
