//! Derives scenarios from other scenarios: a single run of a sweep, or a scenario with some fields removed.

use std::path::Path;

use serde_json::Value as Json;

use crate::decode::{Decode, decoded};
use crate::spec::{Map, Seed, Seeds, Spec, Sweep};

impl Spec {
    /// Returns a standalone scenario for one run of this setting, without axes, claims, digest or name.
    pub fn single(&self, seed: u64) -> Spec {
        let sweep = Sweep { seeds: Seeds::Count(1), axes: Vec::new() };
        // `show` and `series` are dropped because they may refer to axes, or to faults and clients that the caller will
        // remove.
        let series = Vec::new();
        let show = None;
        let claims = Map(Vec::new());
        Spec { seed: Seed(seed), sweep, name: None, digest: None, claims, series, show, ..self.clone() }
    }

    /// Returns the fields that have non-default values, as JSON pointers such as `/cluster/replication/r`.
    pub fn said(&self) -> Vec<String> {
        let mut paths = Vec::new();
        collect_pointers(&self.encode(), "", &mut paths);
        paths
    }

    /// Returns the scenario with `fields` reset to their defaults, or `None` if one of them is required.
    pub fn without<'a>(&self, fields: impl IntoIterator<Item = &'a String>) -> Option<Spec> {
        let mut tree = self.encode();
        for (parent, name) in fields.into_iter().filter_map(|path| path.rsplit_once('/')) {
            if let Some(Json::Object(fields)) = tree.pointer_mut(parent) {
                fields.shift_remove(name);
            }
        }
        decoded(&tree)
    }

    /// Returns the scenario with its data file paths resolved against `folder`, so that it can be saved elsewhere.
    pub fn with_files_in(&self, folder: &Path) -> Spec {
        let mut tree = self.encode();
        rename_files(&mut tree, &mut |file| folder.join(file).to_string_lossy().into());
        decoded(&tree).expect("a file may have any name")
    }
}

/// Appends the JSON pointer of every object field below `value`, children before their parent.
fn collect_pointers(value: &Json, path: &str, paths: &mut Vec<String>) {
    match value {
        Json::Object(fields) => {
            for (name, value) in fields.iter().filter(|(name, _)| !name.contains(['/', '~'])) {
                let path = format!("{path}/{name}");
                collect_pointers(value, &path, paths);
                paths.push(path);
            }
        }
        Json::Array(list) => {
            for (index, value) in list.iter().enumerate() {
                collect_pointers(value, &format!("{path}/{index}"), paths);
            }
        }
        _ => {}
    }
}

pub(crate) fn rename_files(value: &mut Json, rename: &mut dyn FnMut(&str) -> String) {
    match value {
        Json::Object(fields) => {
            for (name, value) in fields {
                match value {
                    Json::String(file) if name == "file" => *file = rename(file),
                    value => rename_files(value, rename),
                }
            }
        }
        Json::Array(list) => list.iter_mut().for_each(|value| rename_files(value, rename)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load;
    use crate::source::Memory;
    use serde_json::json;

    #[test]
    fn spec_single_drops_sweep_and_keeps_setting_values() {
        let text = r#"{ "version": 2, "name": "x", "cluster": { "nodes": 5, "hints": null },
            "script": [ { "name": "a", "at": "1s", "inspect": { "node": "n1" } }, null ],
            "sweep": { "seeds": 3, "axes": [ { "name": "r", "path": "cluster.replication.r", "values": [1, 9, 3] } ] } }"#;
        let overrides = vec![("script.a.at".to_string(), "2s".to_string())];
        let loaded = load(&Memory::new("x.json", text), &overrides).expect("it is a scenario");
        // r = 9 is skipped, so the second setting is the third combination.
        let single = loaded.settings[1].spec.single(7);
        let expected = json!({ "version": 2, "seed": 7, "cluster": { "nodes": 5, "replication": { "r": 3 } },
            "script": [ { "name": "a", "at": "2s", "inspect": { "node": "n1" } } ] });
        assert_eq!(single.encode(), expected);
    }

    #[test]
    fn spec_without_resets_optional_fields_but_not_required_ones() {
        let text = r#"{ "version": 2, "cluster": { "nodes": 5, "replication": { "r": 1, "w": 3 } },
            "script": [ { "at": "1s", "client": "ann", "get": { "key": "K", "r": 1 } } ] }"#;
        let spec = load(&Memory::new("x.json", text), &[]).expect("it is a scenario").base;
        let paths = |predicate: &dyn Fn(&str) -> bool| {
            spec.said().into_iter().filter(|path| predicate(path)).collect::<Vec<_>>()
        };
        let reduced = spec.without(&paths(&|path| path.ends_with("/r"))).expect("both have defaults");
        assert_eq!((reduced.cluster.replication.r, reduced.cluster.replication.w), (2, 3));
        assert!(!reduced.said().contains(&"/script/0/get/r".to_string()));
        assert!(spec.without(&paths(&|path| path.ends_with("/key"))).is_none(), "a get is of a key");
    }
}
