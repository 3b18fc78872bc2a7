//! Prevents a regression test from passing only because the ring of its base scenario has changed.

use dynamo_sim_scenario::build::{current_roles, key_position};
use dynamo_sim_scenario::files::Files;
use dynamo_sim_scenario::spec::{Action, Nodes, Spec};
use dynamo_sim_scenario::{Decode, regression};
use serde_json::{Value as Json, json};

use crate::api::{Scenario, Status};

/// The seeds that are tried for each cluster size. They give other tokens and delays.
const OTHER_SEEDS: std::ops::Range<u64> = 1_001..1_011;

/// The number of seeds that a test runs with if it depends on a race, and therefore fails only in some runs.
const RACE_SEED_COUNT: u64 = 100;

/// The lowest fraction of failing runs at which `RACE_SEED_COUNT` seeds reliably include a failing one.
const MIN_FAILURE_RATE: f64 = 0.125;

/// The maximum number of keys to try as the key whose preference list identifies the test's nodes.
const MAX_ROLE_KEYS: usize = 4;

impl Scenario {
    /// Adds `roles` to a failing test, so that it fails on any ring. Roles identify the script's nodes by their
    /// position in a key's preference list instead of by name. If that does not work, the test records a digest of its
    /// ring instead, and is inconclusive on other rings.
    pub(in crate::api) fn guard_against_ring_changes(&self, mut test: Json) -> Option<Json> {
        let (loaded, _) = self.derive(&test.to_string()).load_validated().ok()?;
        let spec = &loaded.settings.first()?.spec;

        let keys = keys_for_roles(spec);
        for key in keys.iter().take(MAX_ROLE_KEYS) {
            let Some(mut candidate) = with_roles(&test, spec, &loaded.files, key, &keys) else { continue };
            if !self.is_violated(&candidate.to_string()) {
                continue;
            }
            let failure_rate = self.failure_rate_on_other_rings(&candidate, spec);
            if failure_rate < MIN_FAILURE_RATE {
                continue;
            }
            // The test depends on a race. Each node samples its own service times, so on another ring the race may
            // occur only with a different seed. Make the test run many seeds.
            if failure_rate < 1.0 {
                candidate["sweep"] = json!({ "seeds": RACE_SEED_COUNT });
            }
            return Some(candidate);
        }

        test[regression::FIELD]["ring"] = spec.ring_digest().encode();
        Some(test)
    }

    /// Returns a test's failure rate with other seeds and more nodes, or 0 if it never fails at one of the cluster
    /// sizes.
    fn failure_rate_on_other_rings(&self, test: &Json, spec: &Spec) -> f64 {
        let mut variants = vec![test.clone()];
        if let Nodes::Count(count) = spec.cluster.nodes {
            for larger in [count + 1, count * 2] {
                let mut variant = test.clone();
                variant["cluster"]["nodes"] = larger.into();
                variants.push(variant);
            }
        }

        let mut statuses = Vec::new();
        for mut variant in variants {
            let mut size_statuses = Vec::new();
            for seed in OTHER_SEEDS {
                variant["seed"] = seed.into();
                // A ring with explicit tokens is invalid at other sizes.
                if let Ok(run) = self.derive(&variant.to_string()).run() {
                    size_statuses.push(run.status());
                }
            }
            if !size_statuses.is_empty() && !size_statuses.contains(&Status::Violated) {
                return 0.0;
            }
            statuses.extend(size_statuses);
        }
        let failures = statuses.iter().filter(|status| **status == Status::Violated).count();
        failures as f64 / statuses.len().max(1) as f64
    }
}

/// Returns the keys that the script uses, most recently used first, or an empty list if `roles` cannot describe the
/// test. Ignores the `control-*` steps, which only exercise another key before any fault.
fn keys_for_roles(spec: &Spec) -> Vec<&String> {
    // Roles cannot express whether a joining node takes over the key.
    let has_join = spec.script.iter().any(|step| matches!(step.action, Action::Join(_)));
    if has_join || !spec.clients.is_empty() {
        return Vec::new();
    }
    let mut keys = Vec::new();
    for step in spec.script.iter().rev() {
        let is_control = step.name.as_ref().is_some_and(|name| name.starts_with("control-"));
        for key in step.action.keys() {
            if !is_control && !keys.contains(&key) {
                keys.push(key);
            }
        }
    }
    keys
}

/// Returns `test` with `roles` that identify its nodes by their position in the preference list of `key`. All `keys`
/// are moved to the ring position of `key`, so that they have the same replicas on any ring.
fn with_roles(test: &Json, spec: &Spec, files: &Files, key: &str, keys: &[&String]) -> Option<Json> {
    let script = spec.script.encode().to_string();
    let roles = current_roles(spec, files, key, |name| script.contains(&Json::from(name).to_string()));
    let mut fields = test.as_object()?.clone();
    if spec.roles.is_none() {
        let script_index = fields.keys().position(|field| field == "script")?;
        fields.shift_insert(script_index, "roles".into(), roles.encode());
    }
    let mut test = Json::from(fields);

    if keys.len() > 1 {
        let position = key_position(spec, files, key)?.encode();
        for &key in keys {
            let entry = &mut test["keys"][key];
            entry["at"] = position.clone();
            entry.as_object_mut()?.shift_remove("first");
        }
    }
    Some(test)
}
