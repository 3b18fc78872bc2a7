//! Finds the field and value for an override that guesses at a mechanism, such as `gossip=off` or `merkle_depth=4`.
//!
//! A guess is parsed as the name of a mechanism, followed by the name of one of its fields. Dots, dashes and
//! underscores are interchangeable. A fix is suggested only if it decodes.

use super::fix::node_at;
use super::{Fixer, decode_errors, field_suggestions, reshape};
use crate::errors::{DecodeError, DecodeErrorKind};
use crate::overrides::paths;
use crate::parse_override_value;
use crate::syntax::json::{Node, Origin, Value};
use crate::syntax::path_lookup::{canonical_path, is_field};

struct Mechanism {
    /// The names that users try, separated by spaces.
    names: &'static str,
    /// The path of the object that holds its fields, relative to `cluster`.
    path: &'static str,
    /// The fields that the user may mean by naming only the mechanism, most likely first. For example, `gossip=2s`
    /// means `gossip_every`.
    main_fields: &'static [&'static str],
    /// The path that enables or disables it, with the values for on and off.
    switch: Option<(&'static str, [&'static str; 2])>,
    /// A caveat to show when users enable or disable it.
    caveat: Option<&'static str>,
}

impl Mechanism {
    const fn new(names: &'static str, path: &'static str, main_fields: &'static [&'static str]) -> Mechanism {
        Mechanism { names, path, main_fields, switch: None, caveat: None }
    }

    const fn with_switch_at(self, path: &'static str, on: &'static str, off: &'static str) -> Mechanism {
        Mechanism { switch: Some((path, [on, off])), ..self }
    }

    const fn with_switch(self, on: &'static str, off: &'static str) -> Mechanism {
        let path = self.path;
        self.with_switch_at(path, on, off)
    }

    const fn caveat(self, caveat: &'static str) -> Mechanism {
        Mechanism { caveat: Some(caveat), ..self }
    }
}

const MECHANISMS: &[Mechanism] = &[
    Mechanism::new("hints hint hinted_handoff handoff", "hints", &[]).with_switch("on", "off"),
    Mechanism::new("read_repair readrepair", "read_repair", &["mode", "chance"]).with_switch("on", "off"),
    Mechanism::new(
        "anti_entropy antientropy aae merkle merkle_tree merkle_trees merkle_sync",
        "anti_entropy",
        &["every"],
    )
    .with_switch("on", "off"),
    Mechanism::new("repair", "anti_entropy", &["every"])
        .with_switch("on", "off")
        .caveat("`read_repair` and `hints` also repair replicas"),
    Mechanism::new("gossip membership membership_gossip", "membership", &["gossip_every", "mode"])
        .with_switch_at("membership.gossip_every", "1s", "never")
        .caveat("failure detection is configured separately, in `detector`"),
    Mechanism::new("detector failure_detector failure_detection", "detector", &[])
        .with_switch("local", r#"{"local":{"failures":1000000}}"#)
        .caveat(
            "the failure detector cannot be disabled, but it suspects no node if its `failures` threshold is very high",
        ),
    Mechanism::new("phi phi_accrual", "detector.phi", &["threshold"]).with_switch_at("detector", "phi", "local"),
    Mechanism::new("heartbeat heartbeat_interval", "detector.phi.heartbeat_every", &[]),
    Mechanism::new("sloppy sloppy_quorum quorum_sloppy", "replication.quorum", &[]).with_switch("sloppy", "strict"),
    Mechanism::new("strict strict_quorum quorum_strict", "replication.quorum", &[]).with_switch("strict", "sloppy"),
    Mechanism::new("replication", "replication", &["n", "quorum"]),
    Mechanism::new(
        "vnodes virtual_nodes vnodes_per_node tokens_per_node ring_vnodes ring_virtual_nodes ring_tokens",
        "ring",
        &["random_tokens.per_node", "*.per_node"],
    )
    .with_switch_at("ring.random_tokens.per_node", "128", "1"),
    Mechanism::new("partitions", "ring", &["*.partitions"]),
    Mechanism::new("ring partitioning", "ring", &[]),
    Mechanism::new("consistent_hashing", "ring", &[]).with_switch("random_tokens", "modulo"),
    Mechanism::new("rack_aware rack_awareness", "placement.spread", &[]).with_switch("racks", "nodes"),
    Mechanism::new("versioning clock clocks vector_clock vector_clocks vclock vclocks", "versioning", &[])
        .with_switch("vector_clock", "last_write_wins"),
    Mechanism::new("lww last_write_wins", "versioning.last_write_wins", &[]).with_switch_at(
        "versioning",
        "last_write_wins",
        "dotted",
    ),
    Mechanism::new("hedge hedging hedged_reads reads_hedge speculative_retry", "reads.hedge", &[])
        .with_switch("99p", "never"),
    Mechanism::new("tombstone tombstones tombstone_ttl", "deletes.tombstone", &["keep"]),
    Mechanism::new("write_buffer", "storage.buffer", &[]).with_switch("on", "off"),
    Mechanism::new("admission admission_control", "storage.background.admission", &["target"]).with_switch_at(
        "storage.background",
        "admission",
        "unlimited",
    ),
];

/// An override as the user wrote it.
struct Guess {
    path: Vec<String>,
    value: Node,
    /// The length of the prefix of `path` at which to remove the invalid override from the tree.
    invalid_depth: usize,
}

impl Guess {
    /// Returns the override that caused an error, unless the file or several overrides did.
    fn from_error(error: &DecodeError, tree: &Node) -> Option<Guess> {
        let is_override = |node: &Node| matches!(node.origin, Origin::Command(_) | Origin::Point { .. });
        let mut path = error.segments.clone();
        let mut value = node_at(tree, &path)?;
        let mut invalid_depth = path.len();
        while let Value::Map(entries) = &value.value {
            let overridden: Vec<_> = entries.iter().filter(|entry| is_override(&entry.node)).collect();
            let [entry] = overridden[..] else { return None };
            path.push(entry.name.clone());
            value = &entry.node;
            if entries.len() > 1 {
                invalid_depth = path.len();
            }
        }
        is_override(value).then(|| Guess { path, value: value.clone(), invalid_depth })
    }
}

/// Splits a name such as `merkle_depth` into a mechanism and a field name, which may be empty. If several mechanism
/// names match, the longest wins.
fn split_name(name: &str) -> Option<(&'static Mechanism, &str)> {
    let mut matches = Vec::new();
    for mechanism in MECHANISMS {
        for rest in mechanism.names.split(' ').filter_map(|prefix| name.strip_prefix(prefix)) {
            match rest {
                "" | "_enabled" => matches.push((mechanism, "")),
                _ => matches.extend(rest.strip_prefix('_').map(|field| (mechanism, field))),
            }
        }
    }
    matches.into_iter().min_by_key(|(_, field)| field.len())
}

/// Returns whether a value means on or off, or `None` for any other value.
pub(super) fn parse_on_off(value: &Node) -> Option<bool> {
    if let Value::Bool(is_on) = value.value {
        return Some(is_on);
    }
    match value.as_text()?.to_lowercase().as_str() {
        "on" | "true" | "yes" | "enabled" => Some(true),
        "off" | "false" | "no" | "disabled" | "none" | "never" => Some(false),
        _ => None,
    }
}

impl Fixer<'_> {
    /// Replaces the override that caused `error` by the intended one, and returns the error message.
    pub(super) fn fix_guess(&mut self, error: &DecodeError) -> Option<String> {
        let guess = Guess::from_error(error, &self.tree)?;
        let (name, value) = reshape::move_unit_to_value(&guess.path.join("_"), &guess.value);
        let (mechanism, field) = split_name(name.trim_start_matches("cluster_"))?;
        if !field.is_empty() && is_field(self.schema, &guess.path.join(".")) {
            return None;
        }

        let advice = match parse_on_off(&value) {
            Some(is_on) if field.is_empty() => self.fix_switch(error, &guess, mechanism, is_on)?,
            _ => {
                let candidates = self.candidate_paths(mechanism, field);
                candidates.iter().find_map(|path| self.try_override(error, &guess, path, &value))?
            }
        };
        let problem = match error.kind {
            DecodeErrorKind::UnknownField => "unknown field",
            _ => error.problem.message.split("; ").next().unwrap_or_default(),
        };
        Some(format!("{problem}; {advice}"))
    }

    fn fix_switch(&mut self, error: &DecodeError, guess: &Guess, mechanism: &Mechanism, is_on: bool) -> Option<String> {
        let (path, [on, off]) = mechanism.switch?;
        let (wanted, opposite) = if is_on { (on, off) } else { (off, on) };
        let value = parse_override_value(wanted, &guess.value.origin);
        let mut advice = self.try_override(error, guess, &format!("cluster.{path}"), &value)?;
        // An axis gets only one message for all its values, so mention the values for both on and off.
        if matches!(guess.value.origin, Origin::Point { .. }) {
            advice += &format!(" or `{opposite}`");
        }
        if let Some(caveat) = mechanism.caveat {
            advice += &format!("; {caveat}");
        }
        Some(advice)
    }

    /// Returns the paths that a field of a mechanism may refer to, most likely first.
    fn candidate_paths(&self, mechanism: &Mechanism, field: &str) -> Vec<String> {
        let object = format!("cluster.{}", mechanism.path);
        if field.is_empty() {
            let mut candidates = vec![object.clone()];
            candidates.extend(mechanism.main_fields.iter().map(|field| format!("{object}.{field}")));
            return candidates;
        }

        let segments: Vec<_> = object.split('.').map(String::from).collect();
        let mut candidates = Vec::new();
        // Prefer the scenario's current variant, since another variant would change more than this field.
        if self.root.descend_path(&segments).is_choice() {
            candidates.push(format!("{object}.*.{field}"));
        }
        let inner = field_suggestions::candidate_paths(&self.root, &segments, field)
            .into_iter()
            .filter(|path| path.starts_with(&segments));
        candidates.extend(inner.map(|path| path.join(".")));
        candidates
    }

    /// Replaces the guess by this override if that adds no error, and returns the corresponding advice.
    fn try_override(&mut self, error: &DecodeError, guess: &Guess, path: &str, value: &Node) -> Option<String> {
        if !self.charge_trial() {
            return None;
        }
        let mut tree = self.tree.clone();
        super::fix::remove(&mut tree, &guess.path[..guess.invalid_depth])?;
        paths::set(&mut tree, path, value.clone(), self.schema).ok()?;
        let remaining = decode_errors(&tree);
        if !remaining.iter().all(|found| self.is_preexisting_error(found, error)) {
            return None;
        }

        let text = value.as_text().map_or_else(|| value.to_json().to_string(), String::from);
        let advice = format!("set `{}` to `{text}`", canonical_path(&tree, path));
        self.tree = tree;
        self.errors = remaining;
        Some(advice)
    }
}
