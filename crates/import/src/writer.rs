//! Builds the JSON of an imported scenario, omitting the store's defaults, together with the import report.

use std::fmt::Display;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_scenario::spec::{Spec, ValueOrigin};
use dynamo_sim_scenario::values::duration_text;
use dynamo_sim_scenario::{Decode, Errors, Node, Origin, Store, apply_store_defaults};
use serde_json::{Value as Json, json};

use super::{Finding, Findings};

pub(super) struct ScenarioWriter {
    pub store: Store,
    pub findings: Findings,
    tree: Json,
}

impl ScenarioWriter {
    pub(crate) fn new(store: Store, findings: Findings) -> ScenarioWriter {
        ScenarioWriter { store, findings, tree: skeleton(store) }
    }

    pub(crate) fn to_json(&self) -> Json {
        let mut tree = self.tree.clone();
        if let Json::Object(fields) = &mut tree {
            fields.retain(|_, value| *value != json!({}));
        }
        tree
    }

    /// Sets a field, even to its default. The client group has the path `clients.0`.
    pub(crate) fn set(&mut self, path: &str, value: Json) {
        insert(&mut self.tree, path, value);
    }

    /// Sets a field unless the scenario means the same without it.
    pub(crate) fn set_unless_default(&mut self, path: &str, value: Json) {
        let baseline = skeleton(self.store);
        let mut modified = skeleton(self.store);
        insert(&mut modified, path, value.clone());
        if decode_spec(&modified).is_none_or(|modified| Some(modified) != decode_spec(&baseline)) {
            self.set(path, value);
        }
    }

    /// Records where the value at a path comes from.
    pub(crate) fn set_origin(&mut self, path: &str, origin: ValueOrigin) {
        self.tree["origins"][path] = origin.encode();
    }

    /// Reports an assumption, and records it as the origin of the value at a path.
    pub(crate) fn report_assumed_field(&mut self, subject: &str, path: &str, text: impl Display, option: &str) {
        self.set_origin(path, ValueOrigin::Assumed);
        self.report_assumed(subject, text, option);
    }

    /// Withdraws an assumption because a file supplies the value. Returns `false` if there was no assumption, because
    /// an option gave the value.
    pub(crate) fn retract_assumption(&mut self, subject: &str, path: &str) -> bool {
        self.findings.assumed.retain(|finding| finding.subject != subject);
        self.tree["origins"].as_object_mut().and_then(|origins| origins.shift_remove(path)).is_some()
    }

    /// Removes the assumptions that `overrides` have replaced. An assumption may suggest `--set` options as its
    /// `source`, and is removed if the user gave all of them.
    pub(crate) fn retract_overridden(&mut self, overrides: &[(String, String)]) {
        let is_given = |option: &str| overrides.iter().any(|(path, _)| option.starts_with(&format!("{path}=")));
        self.findings.assumed.retain(|finding| match finding.source.strip_prefix("--set ") {
            Some(options) => !options.split(" --set ").all(is_given),
            None => true,
        });
    }

    /// Returns the store's default for a cluster field.
    pub(crate) fn store_default(&self, path: &str) -> Json {
        self.store.defaults().pointer(&format!("/{}", path.replace('.', "/"))).cloned().unwrap_or_default()
    }

    /// Sets a field unless the value is its default, and reports the source.
    pub(crate) fn set_and_report(&mut self, subject: &str, path: &str, value: Json, source: impl Display) {
        self.report_taken(subject, format_value(&value), source);
        self.set_unless_default(path, value);
    }

    pub(crate) fn report_taken(&mut self, subject: &str, text: impl Display, source: impl Display) {
        self.findings.taken.push(new_finding(subject, text, source));
    }

    pub(crate) fn report_assumed(&mut self, subject: &str, text: impl Display, option: &str) {
        self.findings.assumed.push(new_finding(subject, text, option));
    }

    /// Reports a value as taken from an option if `is_given`, and otherwise as assumed.
    pub(crate) fn report_given_or_assumed(
        &mut self,
        is_given: bool,
        subject: &str,
        path: &str,
        text: impl Display,
        option: &str,
    ) {
        if is_given {
            self.report_taken(subject, text, option)
        } else {
            self.report_assumed_field(subject, path, text, option)
        }
    }

    pub(crate) fn report_not_simulated(&mut self, subject: &str, text: impl Display, source: impl Display) {
        self.findings.not_simulated.push(new_finding(subject, text, source));
    }
}

fn new_finding(subject: &str, text: impl Display, source: impl Display) -> Finding {
    Finding { subject: subject.into(), text: text.to_string(), source: source.to_string() }
}

/// Returns the fields that every imported scenario has, in output order.
fn skeleton(store: Store) -> Json {
    json!({
        "version": 2,
        "store": store.encode(),
        // Coordinators first compute their speculative retry delay after 5 s, so measure only from then on.
        "warmup": "5s",
        "duration": "30s",
        // Hints are delivered up to 20 s after a node is back.
        "settle": "30s",
        "cluster": { "nodes": 3 },
        "network": {},
        "clients": [{ "name": "app", "count": 12, "arrival": { "open": { "rate": "1000/s" } } }],
    })
}

/// Inserts a value at a dotted path. Does nothing if a parent field is a keyword such as `"off"`, since that overrides
/// the fields below it.
fn insert(tree: &mut Json, path: &str, value: Json) {
    let mut node = tree;
    for segment in path.split('.') {
        node = match node {
            Json::Array(groups) => &mut groups[0],
            Json::Object(_) | Json::Null => &mut node[segment],
            _ => return,
        };
    }
    *node = value;
}

/// Decodes a scenario with its store's defaults filled in; `None` if it is invalid.
fn decode_spec(tree: &Json) -> Option<Spec> {
    Spec::decode(&apply_store_defaults(&Node::from_json(tree, &Origin::Nowhere))?, &mut Errors::default())
}

pub(super) fn to_json(value: &impl Decode) -> Json {
    value.encode()
}

/// Formats a value, without quotes if it is a string.
pub(super) fn format_value(value: &Json) -> String {
    value.as_str().map_or_else(|| value.to_string(), String::from)
}

/// Formats a duration in the largest unit that divides it evenly.
pub(super) fn duration_json(span: Span) -> Json {
    const MINUTE: u64 = 60_000_000_000;
    let units = [(1_440 * MINUTE, "d"), (60 * MINUTE, "h"), (MINUTE, "min")];
    let whole = units.iter().find(|(unit, _)| span.0 > 0 && span.0.is_multiple_of(*unit));
    whole.map_or_else(|| duration_text(span), |(unit, name)| format!("{}{name}", span.0 / unit)).into()
}

/// Formats the first few names, followed by a count of the rest.
pub(super) fn format_list(names: impl IntoIterator<Item: Display>) -> String {
    const MAX_SHOWN: usize = 8;
    let names: Vec<String> = names.into_iter().map(|name| name.to_string()).collect();
    truncated_list(names.iter().map(String::as_str), MAX_SHOWN)
}
