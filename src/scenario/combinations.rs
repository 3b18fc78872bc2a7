//! The settings of a sweep as scenarios of their own.

use super::errors::Errors;
use super::spec::{Spec, Sweep};
use super::sweep::{self, AxisValue, Combination};
use super::{Draft, command_value, decode_with_defaults, json};

/// The label of a setting on each axis. Unlike the setting's number, it does not depend on which others are valid.
pub(crate) fn labels(values: &[AxisValue]) -> Vec<String> {
    values.iter().map(|value| value.value.label()).collect()
}

impl<'a> Draft<'a> {
    pub(super) fn combination(&self, number: u64, axes: &Sweep, cx: &mut Errors) -> Option<Combination> {
        sweep::combination_of(number, axes, (&self.tree, &|axis| self.axis_rules(axis)), &self.schema, cx)
    }

    /// Each combination of the axes with its [`labels`], as a scenario without axes and expectations.
    pub(crate) fn combinations(&self) -> impl Iterator<Item = (Vec<String>, Draft<'a>)> {
        let base = self.base();
        (0..base.as_ref().map_or(0, |base| sweep::size(&base.sweep))).filter_map(move |number| {
            let mut combination = self.combination(number, &base.as_ref()?.sweep, &mut Errors::default())?;
            if let json::Value::Map(entries) = &mut combination.tree.value {
                entries.retain(|entry| !["sweep", "expect"].contains(&entry.name.as_str()));
            }
            Some((labels(&combination.values), Draft { tree: combination.tree, ..self.clone() }))
        })
    }

    /// Decodes the scenario with all defaults, and reads no more files than those need; `None` if it has errors.
    pub(crate) fn with_defaults(&self) -> Option<Spec> {
        let (mut spec, tree) = decode_with_defaults(&self.tree, self.source)?;
        spec.check_and_derive_peer_timeout(&tree, self.source);
        Some(spec)
    }

    /// As [`Draft::with_defaults`], with the contents of those traces that can be read.
    pub(crate) fn with_traces(&self, files: &mut super::Files) -> Option<Spec> {
        let mut spec = self.with_defaults()?;
        files.read_traces(&mut spec, &self.tree, self.source, &mut Errors::default());
        Some(spec)
    }

    /// Applies further `--set` options.
    pub(crate) fn with_overrides(mut self, overrides: &[(String, String)]) -> Result<Draft<'a>, Errors> {
        for (path, value) in overrides {
            self.set(path, &command_value(value, &super::Origin::Nowhere), "experiment")?;
        }
        Ok(self)
    }
}
