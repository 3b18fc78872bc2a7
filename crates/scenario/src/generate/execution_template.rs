//! Generates the scenario file for an execution of `check --exhaustive`: the user's cluster as written, with short
//! delays.

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::kernel::Span;
use serde_json::{Value as Json, json};

use crate::Draft;
use crate::decode::Decode;
use crate::display::pretty_print;
use crate::name_table::NameTable;
use crate::spec::{DistSpec, Spec};

/// The service time fields of `cluster`, each as a JSON pointer to its parent object and a field name.
const SERVICE_TIMES: [(&str, &str); 5] =
    [("", "cpu"), ("/storage", "read"), ("/storage", "write"), ("/storage", "throughput"), ("/storage/cache", "hit")];

pub struct ExecutionTemplate(Json);

/// The expectation that a generated file states about a property or metric.
#[derive(Clone, Copy)]
pub enum ExpectedOutcome<'a> {
    Property(&'a str),
    Violation(&'a str),
    Zero(&'a str),
}

impl ExecutionTemplate {
    /// Creates the template. `hop` is the delay of a message within a region, and `slow` is the longer delay of hints,
    /// transfers and buffered disk writes. `spec` is the decoded form of `draft`.
    pub fn new(draft: &Draft<'_>, spec: &Spec, hop: Span, slow: Span) -> ExecutionTemplate {
        let pick_fields = |from: &Json, fields: &[&str]| -> Json {
            fields.iter().filter_map(|field| Some((*field, from.get(field)?.clone()))).collect()
        };
        let file = draft.to_json();
        let mut json = pick_fields(&file, &["version", "store", "seed", "cluster"]);
        for (parent, field) in SERVICE_TIMES {
            json["cluster"].pointer_mut(parent).and_then(Json::as_object_mut).map(|fields| fields.shift_remove(field));
        }
        let storage = &spec.cluster.storage;
        // Service times were removed above, but a write stays in the buffer only for as long as its disk write takes.
        // So keep a slow disk write if there is a buffer.
        if storage.buffer.as_on().is_some() && storage.write != DistSpec::Constant(Span::ZERO) {
            json["cluster"]["storage"]["write"] = slow.encode();
        }
        // Delay the messages (legs) that carry hints and transfers. A read can then reach a restarted node before its
        // hints do, and a joined node before its ranges do.
        let names = NameTable::of(spec);
        let slow_legs =
            [("hint", spec.cluster.hints.as_on().is_some()), ("transfer", names.nodes.iter().any(|node| !node.member))];
        let slow_legs = slow_legs.iter().filter(|(_, is_used)| *is_used).map(|(leg, _)| (*leg, slow.encode()));
        let delay = |hop: Span| match slow_legs.clone().count() {
            0 => hop.encode(),
            _ => json!({ "by_leg": Json::from_iter(slow_legs.clone().chain([("other", hop.encode())])) }),
        };
        json["network"] = pick_fields(&file["network"], &["connections", "reconnect_every"]);
        json["network"]["within_region"] = delay(hop);
        if names.regions.len() > 1 {
            json["network"]["between_regions"] = delay(hop * 2);
        }
        ExecutionTemplate(json)
    }

    pub fn without_script(&self) -> String {
        self.0.to_string()
    }

    /// Returns the file's text with the durations, keys and script of `execution`.
    pub fn with_script(&self, execution: &Spec, expected: ExpectedOutcome<'_>, about: &str) -> String {
        let mut file = json!({ "version": self.0["version"], "about": about });
        let execution = execution.encode();
        for (field, value) in self.0.as_object().into_iter().flatten() {
            file[field] = value.clone();
        }
        for field in ["duration", "settle", "measure", "keys", "script"] {
            file[field] = execution[field].clone();
        }
        file["expect"] = match expected {
            ExpectedOutcome::Property(name) => json!([name]),
            ExpectedOutcome::Violation(name) => json!([{ "property": name, "must": "break" }]),
            ExpectedOutcome::Zero(name) => json!([{ "metric": name, "equals": 0 }]),
        };

        // A fix to the cluster may leave a fault nothing to hit, and the file should then pass.
        let mut accepted = match &self.0["accept"] {
            Json::Array(names) => names.clone(),
            Json::Null => Vec::new(),
            name => vec![name.clone()],
        };
        let void_step = json!(NoticeKind::StepWithoutEffect.name());
        if !accepted.contains(&void_step) {
            accepted.push(void_step);
        }
        file["accept"] = accepted.into();
        pretty_print::format_pretty(&file)
    }
}
