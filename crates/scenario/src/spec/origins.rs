//! The `origins` section: the provenance of scenario values (see `docs/reference/file.md`). It does not affect runs.

use dynamo_sim_data::suggestion;

use super::super::decode::{Decode, words};
use super::super::errors::Errors;
use super::super::shared_schema;
use super::{Map, Spec};
use crate::syntax::json::{Node, Value};
use crate::syntax::path_lookup;

words! {
    /// Where a value comes from.
    pub enum ValueOrigin {
        /// The value was supplied by the user or a configuration file.
        Given = "given",
        /// The value was measured on the real cluster.
        Measured = "measured",
        /// The value was fitted to measured latencies by `fit`.
        Fitted = "fitted",
        /// The value is a guess.
        Assumed = "assumed",
    }
}

/// The delays that have a default. The others default to nothing or to `network.within_region`.
const DELAYS_WITH_DEFAULTS: [&str; 3] = ["network.within_region", "cluster.storage.read", "cluster.storage.write"];

const OTHER_DELAYS: [&str; 5] =
    ["network.within_rack", "network.between_regions", "network.round_trips", "network.client", "network.links"];

impl Spec {
    /// Returns the origin declared for `path` or for its nearest ancestor.
    pub fn value_origin(&self, path: &str) -> Option<ValueOrigin> {
        let ancestors = self.origins.iter().filter(|(ancestor, _)| is_within(path, ancestor));
        ancestors.max_by_key(|(ancestor, _)| ancestor.len()).map(|(_, origin)| *origin)
    }

    /// Returns the paths of the assumed delays, on which all latencies of a setting depend.
    pub fn assumed_delays(&self) -> Vec<&str> {
        let is_delay = |path: &str| {
            DELAYS_WITH_DEFAULTS
                .iter()
                .chain(&OTHER_DELAYS)
                .any(|delay| is_within(path, delay) || is_within(delay, path))
        };
        let assumed = self.origins.iter().filter(|(_, origin)| **origin == ValueOrigin::Assumed);
        assumed.map(|(path, _)| path).filter(|path| is_delay(path)).collect()
    }

    /// Marks each delay that `tree` leaves at its default as assumed, but only if the scenario describes a real
    /// cluster, which is taken to mean that it has a `store` or `origins` field. In any other scenario, the defaults
    /// are part of a hypothetical experiment.
    pub(crate) fn mark_default_delays_assumed(&mut self, tree: &Node) {
        let is_set = |path| path_lookup::get(tree, path).is_some_and(|node| node.value != Value::Null);
        if self.expanded_store.is_none() && !is_set("origins") {
            return;
        }
        for path in DELAYS_WITH_DEFAULTS {
            if !is_set(path) && self.value_origin(path).is_none() {
                self.origins.0.push((path.into(), ValueOrigin::Assumed));
            }
        }
    }
}

fn is_within(path: &str, ancestor: &str) -> bool {
    path.strip_prefix(ancestor).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// Removes the entries of the scenario's `origins` field that an override of `path` makes obsolete. The new value then
/// counts as given by the user, rather than as assumed or measured.
pub fn invalidate_origins(tree: &mut Node, path: &str) {
    let Some(Value::Map(entries)) = tree.get("origins").map(|node| &node.value) else {
        return;
    };
    // Changing only the spread leaves the median unchanged, so the origin still applies.
    if path.ends_with(".sigma") {
        return;
    }
    let changed = path_lookup::canonical_path(tree, path);
    let mut kept = entries.clone();
    kept.retain(|entry| {
        let canonical = path_lookup::canonical_path(tree, &entry.name);
        // Keep an entry that covers several delays, such as `network` or `cluster.storage`, if only one field within it
        // is overridden. The entry still applies to the other delays.
        let has_several_delays =
            DELAYS_WITH_DEFAULTS.iter().any(|delay| *delay != canonical && is_within(delay, &canonical));
        !(is_within(&canonical, &changed) || is_within(&changed, &canonical) && !has_several_delays)
    });
    if let Value::Map(fields) = &mut tree.value
        && let Some(origins) = fields.iter_mut().find(|field| field.name == "origins")
    {
        origins.node.value = Value::Map(kept);
    }
}

/// Reports unknown paths, because a misspelled path would leave an assumption unreported.
pub(super) fn check_origins(origins: &Map<ValueOrigin>, tree: &Node, cx: &mut Errors) {
    let Some(Value::Map(entries)) = tree.get("origins").map(|node| &node.value) else { return };
    let schema = shared_schema();
    for entry in entries.iter().filter(|entry| origins.get(&entry.name).is_some()) {
        if path_lookup::get(tree, &entry.name).is_none() && !path_lookup::is_field(&schema, &entry.name) {
            let hint = suggestion(&entry.name, path_lookup::fields(&schema).iter().map(String::as_str));
            cx.error_at("origins".into(), &entry.origin, format!("unknown field path {:?}{hint}", entry.name));
        }
    }
}

impl Map<ValueOrigin> {
    /// Sets the origin of a path.
    pub fn set(&mut self, path: &str, origin: ValueOrigin) {
        match self.0.iter_mut().find(|(existing, _)| existing == path) {
            Some((_, stored)) => *stored = origin,
            None => self.0.push((path.into(), origin)),
        }
    }

    /// Returns the path and value of an override that sets these origins.
    pub fn to_override(&self) -> (String, String) {
        ("origins".into(), self.encode().to_string())
    }
}

#[cfg(test)]
mod tests {
    use crate::errors::Errors;
    use crate::load;
    use crate::source::Memory;

    /// Loads a scenario and returns the assumed delays of each setting.
    fn load_assumed_delays(fields: &str, overrides: &[(&str, &str)]) -> Result<Vec<String>, Errors> {
        let text =
            format!(r#"{{ "version": 1, "cluster": {{ "nodes": 3, "storage": {{ "write": "0s" }} }}{fields} }}"#);
        let overrides: Vec<_> = overrides.iter().map(|(path, value)| (path.to_string(), value.to_string())).collect();
        let loaded = load(&Memory::new("a.json", &text), &overrides)?;
        Ok(loaded.settings.iter().map(|setting| setting.spec.assumed_delays().join(" ")).collect())
    }

    const ASSUMED_DELAY_FIELDS: &str = r#", "network": { "within_region": { "lognormal": { "median": "1ms", "sigma": 0.4 } } },
        "origins": { "network.within_region": "assumed", "cluster.storage.read": "given", "cluster.nodes": "assumed" }"#;

    #[test]
    fn override_or_axis_clears_assumed_origin() {
        let with = |path, value| load_assumed_delays(ASSUMED_DELAY_FIELDS, &[(path, value)]).unwrap();
        assert_eq!(with("network.loss", "0.1"), ["network.within_region"]);
        assert_eq!(with("network.within_region.*.sigma", "0.1"), ["network.within_region"]);
        assert_eq!(with("Network.within_region.*.median", "2ms"), [""]);
        assert_eq!(with("network", r#"{ "within_region": "2ms" }"#), [""]);
        assert_eq!(with("network", "{}"), ["network.within_region"], "it is at its default");
        let points = r#"[{ "label": "best", "set": {} }, { "label": "b", "set": { "network.within_region": "2ms" } }]"#;
        let [plain, fits] = ["delay", "fit"].map(|name| format!(r#"[{{ "name": "{name}", "points": {points} }}]"#));
        assert_eq!(with("sweep.axes", &plain), ["network.within_region", ""]);
        assert_eq!(with("sweep.axes", &fits), ["network.within_region"; 2]);
    }

    #[test]
    fn default_delays_are_assumed_only_for_a_real_cluster() {
        assert_eq!(load_assumed_delays("", &[]).unwrap(), [""]);
        assert_eq!(
            load_assumed_delays(r#", "store": "riak-3""#, &[]).unwrap(),
            ["network.within_region cluster.storage.read"]
        );
    }

    #[test]
    fn misspelled_path_is_rejected() {
        let error =
            load_assumed_delays(r#", "origins": { "network.within_regoin": "assumed" }"#, &[]).unwrap_err().to_string();
        assert!(error.contains("did you mean `network.within_region`?"), "{error}");
    }
}
