//! Preserves a mechanism's existing settings when an override, an axis or an extending file switches it `on`.
//!
//! In the axes and bases of version 1 files, and in an older [`Dialect`], `on` resets the settings instead.

use serde_json::Value as Json;

use super::paths;
use crate::shorthand::normalize;
use crate::source::Dialect;
use crate::spec::Chaos;
use crate::syntax::json::{Entry, Node, Value};
use crate::syntax::schema_cursor::SchemaCursor;

/// Returns the settings to keep if `value` switches on a mechanism that has settings in `existing`.
pub(crate) fn kept_settings(value: &Node, existing: &Node, shapes: &SchemaCursor<'_>) -> Option<Node> {
    let is_switch = shapes.is_type("Chaos") || shapes.allowed_keywords().any(|word| word == "on");
    if !is_switch || !is_on(value) {
        return None;
    }
    let mut kept = existing.clone();
    shapes.normalize(&mut kept);
    let Value::Map(entries) = &mut kept.value else { return None };

    // Drop settings that are equivalent to `off`, or the switch would have no effect.
    if shapes.is_type("AntiEntropy") {
        entries.retain(|entry| entry.name != "every" || entry.node.as_text() != Some("never"));
    } else if shapes.is_type("Chaos") && disables_all_faults(entries) {
        entries.retain(|entry| !Chaos::DEFAULT_CLASSES.contains(&entry.name.as_str()));
    }
    if entries.is_empty() { None } else { Some(kept) }
}

/// Like [`kept_settings`], for the mechanism at `path`.
pub(crate) fn kept_settings_at(value: &Node, path: &str, tree: &Node, schema: &Json) -> Option<Node> {
    if !is_on(value) {
        return None;
    }
    let path = normalize::normalize_path(path, schema);
    let shapes = path.split('.').fold(SchemaCursor::new(schema, [schema]), |shapes, segment| shapes.descend(segment));
    kept_settings(value, paths::get(tree, &path)?, &shapes)
}

fn is_on(value: &Node) -> bool {
    match &value.value {
        Value::Bool(is_on) => *is_on,
        Value::Text(text) => {
            text.eq_ignore_ascii_case("on") || value.origin.may_be_command_line() && text.eq_ignore_ascii_case("true")
        }
        Value::Null | Value::Number(_) | Value::List(_) | Value::Map(_) => false,
    }
}

fn disables_all_faults(chaos: &[Entry]) -> bool {
    let class = |name: &str| chaos.iter().find(|entry| entry.name == name && entry.node.value != Value::Null);
    let is_off = |entry: &Entry| entry.node.as_text() == Some("off");
    Chaos::DEFAULT_CLASSES.iter().all(|name| class(name).is_some_and(is_off))
        && Chaos::OPT_IN_CLASSES.iter().filter_map(|name| class(name)).all(is_off)
}

/// What `on` does to the existing settings of a mechanism.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SwitchRule {
    Keep,
    ResetInVersion1,
    ResetInDialect,
}

impl SwitchRule {
    pub(crate) fn new(dialect: Dialect, is_in_version_1_file: bool) -> SwitchRule {
        if is_in_version_1_file {
            SwitchRule::ResetInVersion1
        } else if !dialect.keeps_switched_settings {
            SwitchRule::ResetInDialect
        } else {
            SwitchRule::Keep
        }
    }

    /// Returns a warning that the settings at `path` are reset, or `None` if they are kept.
    pub(crate) fn reset_notice(self, path: &str) -> Option<String> {
        let reason = match self {
            SwitchRule::Keep => return None,
            SwitchRule::ResetInVersion1 => "because this is a version 1 file; version 2 keeps them",
            SwitchRule::ResetInDialect => "because this scenario was saved by a dynamo-sim release before 0.14",
        };
        Some(format!("`on` resets the settings of {path} to their defaults {reason}"))
    }
}
