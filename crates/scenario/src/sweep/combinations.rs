//! Turns the combinations of a sweep into standalone scenarios.

use super::{AxisValue, Combination};
use crate::defaults::with_defaults;
use crate::errors::Errors;
use crate::spec::{Spec, Sweep};
use crate::syntax::json;
use crate::{Draft, decode_with_defaults, parse_override_value, rules, sweep};

/// Returns a setting's label on each axis. Unlike its number, these do not depend on which other settings are valid.
pub fn axis_labels(values: &[AxisValue]) -> Vec<String> {
    values.iter().map(|value| value.value.label()).collect()
}

impl<'a> Draft<'a> {
    pub fn combination(&self, index: u64, axes: &Sweep, cx: &mut Errors) -> Option<Combination> {
        sweep::combination_with_rules(index, axes, (&self.tree, &|axis| self.axis_rules(axis)), &self.schema, cx)
    }

    /// Returns each combination of axis points with its `axis_labels`, as a scenario without `sweep` and `expect`.
    pub fn combinations(&self) -> impl Iterator<Item = (Vec<String>, Draft<'a>)> {
        let base = self.decode_base();
        (0..base.as_ref().map_or(0, |base| sweep::size(&base.sweep))).filter_map(move |index| {
            let mut combination = self.combination(index, &base.as_ref()?.sweep, &mut Errors::default())?;
            if let json::Value::Map(entries) = &mut combination.tree.value {
                entries.retain(|entry| !["sweep", "expect"].contains(&entry.name.as_str()));
            }
            Some((axis_labels(&combination.values), Draft { tree: combination.tree, ..self.clone() }))
        })
    }

    /// Decodes the scenario with all defaults, reading only the files that the defaults depend on. Returns `None` if
    /// decoding fails.
    pub fn decode_with_all_defaults(&self) -> Option<Spec> {
        let (mut spec, tree) = decode_with_defaults(&self.tree, self.source)?;
        spec.check_and_derive_timeouts(&tree, self.source);
        Some(spec)
    }

    /// Like [`Draft::decode_with_all_defaults`], but also loads the traces that can be read.
    pub fn decode_with_traces(&self, files: &mut crate::Files) -> Option<Spec> {
        let mut spec = self.decode_with_all_defaults()?;
        files.read_traces(&mut spec, &self.tree, self.source, &mut Errors::default());
        Some(spec)
    }

    /// Loads the replica sets of `spec`, which was decoded from this draft. Returns whether its ring can be built.
    pub fn read_placement(&self, spec: &mut Spec, files: &mut crate::Files) -> bool {
        let tree = with_defaults(&self.tree);
        let mut errors = Errors::default();
        rules::check(spec, &tree, &mut errors);
        if errors.is_empty() {
            files.read_replica_sets(spec, &tree, self.source, &mut errors);
        }
        errors.is_empty() && spec.cluster.placement.replicas_policy.is_none()
    }

    /// Applies additional `--set` overrides.
    pub fn with_overrides(mut self, overrides: &[(String, String)]) -> Result<Draft<'a>, Errors> {
        for (path, value) in overrides {
            self.set(path, &parse_override_value(value, &crate::Origin::Nowhere), "experiment")?;
        }
        Ok(self)
    }
}
