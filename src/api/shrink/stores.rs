//! Writes a shrunk scenario in terms of the user's `store`, instead of spelling out the store's settings.

use dynamo_sim_scenario::spec::{FailuresKnown, Routing, Spec};
use dynamo_sim_scenario::{Decode, Setting};
use serde_json::{Value as Json, json};

use super::regression_tests::apply_changes;
use crate::api::Scenario;

impl Scenario {
    /// Returns the file of `shrunk`, a reduced run of `setting`. Returns `None` if the user's file names no store.
    pub(super) fn with_store(&self, setting: &Setting, shrunk: &Spec) -> Option<Json> {
        setting.spec.expanded_store?;
        let draft = self.draft_of(setting)?;
        let (original, before, after) = (draft.to_json(), draft.decode_with_all_defaults()?.encode(), shrunk.encode());
        let mut file = json!({ "version": after["version"], "store": original["store"] });
        file.as_object_mut()?.extend(after.as_object()?.clone());
        for section in ["cluster", "network"] {
            file[section] = original[section].clone();
            apply_changes(&mut file[section], [&before[section], &after[section]], &[]);
        }
        // An omitted field would get the store's default.
        let mut sections = ["", "/cluster", "/network"].map(String::from).to_vec();
        for (index, group) in shrunk.clients.iter().enumerate() {
            let fields = file["clients"][index].as_object_mut()?;
            for (field, value) in [
                ("routing", group.routing.encode()),
                ("failures_known", group.failures_known.encode()),
                ("context", group.context.encode()),
                ("timeout", group.timeout.encode()),
                ("retries", group.retries.into()),
            ] {
                fields.entry(field).or_insert(value);
            }
            // So would an omitted part of a field.
            if let Routing::RingAware(polling) = &group.routing {
                let (poll, among, order) = (polling.poll.encode(), polling.among.encode(), polling.order.encode());
                fields["routing"] = json!({ "ring_aware": { "poll": poll, "among": among, "order": order } });
            }
            if let FailuresKnown::ByEffects(rules) = &group.failures_known {
                let (reconnect, driver) = (rules.reconnect.encode(), rules.driver.encode());
                fields["failures_known"] = json!({ "by_effects": { "reconnect": reconnect, "driver": driver } });
            }
            if let Some(retries) = fields["retries"].as_object_mut() {
                retries.entry("times").or_insert(group.retries.into());
                retries.entry("on").or_insert(group.retry_rule.on.encode());
                retries.entry("to").or_insert(group.retry_rule.to.encode());
            }
            sections.push(format!("/clients/{index}"));
        }

        // `origins` only records which values came from the store.
        let behaviour = |mut file: Json| {
            file.as_object_mut().map(|fields| fields.shift_remove("origins"));
            file
        };
        let is_same = |file: &Json| {
            let loaded = self.derive(&file.to_string()).load_validated().ok();
            let encoded = loaded.and_then(|(loaded, _)| Some(loaded.settings.first()?.spec.encode()));
            encoded.map(behaviour) == Some(behaviour(after.clone()))
        };
        for section in &sections {
            let fields = file.pointer(section).and_then(Json::as_object).cloned().unwrap_or_default();
            let may_go = |(_, value): &(&String, &Json)| value.is_null() || section.starts_with("/clients");
            for (field, _) in fields.iter().filter(may_go) {
                let mut shorter = file.clone();
                shorter.pointer_mut(section)?.as_object_mut()?.shift_remove(field);
                if is_same(&shorter) {
                    file = shorter;
                }
            }
        }
        is_same(&file).then_some(file)
    }
}
