//! The file of a story of `check --exhaustive`: the user's cluster as the user has written it, with short delays.

use serde_json::{Value as Json, json};

use super::decode::Decode;
use super::name_table::NameTable;
use super::spec::{DistSpec, Spec};
use super::{Draft, layout};
use crate::kernel::time::Span;

/// The service times of a cluster, each as the object that has it and its field.
const SERVICE_TIMES: [(&str, &str); 5] =
    [("", "cpu"), ("/storage", "read"), ("/storage", "write"), ("/storage", "throughput"), ("/storage/cache", "hit")];

pub(crate) struct StoryFile(Json);

/// What a story expects of a property or a metric.
#[derive(Clone, Copy)]
pub(crate) enum Expected<'a> {
    Property(&'a str),
    Violation(&'a str),
    Zero(&'a str),
}

impl StoryFile {
    /// A message takes `hop`, and work in the background takes `slow`. `spec` is what the draft means.
    pub fn new(draft: &Draft<'_>, spec: &Spec, hop: Span, slow: Span) -> StoryFile {
        let kept = |from: &Json, fields: &[&str]| -> Json {
            fields.iter().filter_map(|field| Some((*field, from.get(field)?.clone()))).collect()
        };
        let file = draft.to_json();
        let mut json = kept(&file, &["version", "store", "seed", "cluster"]);
        for (above, field) in SERVICE_TIMES {
            json["cluster"].pointer_mut(above).and_then(Json::as_object_mut).map(|fields| fields.shift_remove(field));
        }
        let storage = &spec.cluster.storage;
        // A buffer holds a write for as long as the disk takes.
        if storage.buffer.as_on().is_some() && storage.write != DistSpec::Constant(Span::ZERO) {
            json["cluster"]["storage"]["write"] = slow.encode();
        }
        // A node that is back can be read before it has its hints, and one that has joined before it has its ranges.
        let names = NameTable::of(spec);
        let slow_legs =
            [("hint", spec.cluster.hints.as_on().is_some()), ("transfer", names.nodes.iter().any(|node| !node.member))];
        let slow_legs = slow_legs.iter().filter(|(_, is_used)| *is_used).map(|(leg, _)| (*leg, slow.encode()));
        let delay = |hop: Span| match slow_legs.clone().count() {
            0 => hop.encode(),
            _ => json!({ "by_leg": Json::from_iter(slow_legs.clone().chain([("other", hop.encode())])) }),
        };
        json["network"] = kept(&file["network"], &["connections", "reconnect_every"]);
        json["network"]["within_region"] = delay(hop);
        if names.regions.len() > 1 {
            json["network"]["between_regions"] = delay(hop * 2);
        }
        StoryFile(json)
    }

    pub fn without_script(&self) -> String {
        self.0.to_string()
    }

    /// The text with the times, the keys and the script of a story.
    pub fn with_script(&self, story: &Spec, expected: Expected<'_>, about: &str) -> String {
        let mut file = json!({ "version": self.0["version"], "about": about });
        let story = story.encode();
        for (field, value) in self.0.as_object().into_iter().flatten() {
            file[field] = value.clone();
        }
        for field in ["duration", "settle", "measure", "keys", "script"] {
            file[field] = story[field].clone();
        }
        file["expect"] = match expected {
            Expected::Property(name) => json!([name]),
            Expected::Violation(name) => json!([{ "property": name, "must": "break" }]),
            Expected::Zero(name) => json!([{ "metric": name, "equals": 0 }]),
        };
        layout::text(&file)
    }
}
