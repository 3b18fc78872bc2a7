//! The `expect` field of a script step: its expected result (see `docs/reference/script.md`).

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::Outcome;
use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, object, words, wrong};
use super::super::errors::Errors;
use super::cluster::ItemValue;
use super::script::Action;
use crate::syntax::json::{Node, Value};
use crate::values::containers::Map;
use crate::values::names::{Name, parse_name};

object! {
    /// The expected result of a step.
    pub struct StepExpect {
        /// How the operation or command ends. Default: `ok`.
        outcome: Option<Outcome>,
        /// The values that a `get` returns, in any order; `[]` means not found.
        values: Option<Vec<ItemValue>>,
        /// The versions that a `get` returns.
        versions: Option<Vec<VersionSpec>>,
        /// The clock that an operation returns.
        context: Option<Map<u64>>,
        /// The exact latency of an operation, or bounds.
        latency: Option<LatencyBound>,
        /// The coordinator of an operation.
        coordinator: Option<Name>,
        /// Whether a `get` is stale.
        stale: Option<bool>,
        /// `inspect` of a key: the number of replicas that hold each value, excluding stand-ins.
        copies: Option<Map<u32>>,
        /// `inspect` of a key: what each node holds.
        holders: Option<Map<Vec<ItemValue>>>,
        /// `inspect` of a key: the owners for which each stand-in holds a hint.
        hints: Option<Map<Vec<Name>>>,
        /// `inspect` of a key: the start of its preference list.
        list: Option<Vec<Name>>,
        /// `inspect` of a node: the members in its view.
        members: Option<Vec<Name>>,
        /// `inspect` of a node: the peers that it suspects.
        suspects: Option<Vec<Name>>,
    }
}

object! {
    /// An expected version.
    pub struct VersionSpec {
        /// The value.
        value: ItemValue,
        /// Its clock: `{"A": 2}`.
        clock: Option<Map<u64>>,
        /// Its dot: `"A:2"`.
        dot: Option<String>,
    }
    check check_version;
}

fn check_version(version: &VersionSpec, node: &Node, cx: &mut Errors) {
    let Some(dot) = &version.dot else { return };
    let parts = dot.split_once(':');
    if parts.is_none_or(|(name, count)| parse_name(name).is_err() || count.parse::<u64>().is_err()) {
        let field = node.get("dot").unwrap_or(node);
        cx.within("dot", |cx| wrong::<()>(field, cx, "invalid dot", "a node and a counter such as \"A:2\""));
    }
}

/// The expected latency of an operation, as an exact value or a range.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LatencyBound {
    /// The inclusive lower bound.
    pub at_least: Option<Span>,
    /// The inclusive upper bound.
    pub at_most: Option<Span>,
}

impl LatencyBound {
    /// Creates a bound that requires exactly this duration.
    pub fn exactly(span: Span) -> LatencyBound {
        LatencyBound { at_least: Some(span), at_most: Some(span) }
    }
}

object! {
    /// Bounds of a latency.
    pub struct LatencyBounds {
        /// The lower bound.
        at_least: Option<Span>,
        /// The upper bound.
        at_most: Option<Span>,
    }
}

impl Decode for LatencyBound {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => LatencyBounds::decode(node, cx)
                .map(|bounds| LatencyBound { at_least: bounds.at_least, at_most: bounds.at_most }),
            _ => Span::decode(node, cx).map(LatencyBound::exactly),
        }
    }
    fn encode(&self) -> Json {
        match self.at_least {
            Some(exact) if self.at_most == Some(exact) => exact.encode(),
            _ => LatencyBounds { at_least: self.at_least, at_most: self.at_most }.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [Span::schema(defs), LatencyBounds::schema(defs)] })
    }
}

/// Reports expectations that do not apply to this kind of action.
pub(super) fn check_expect(expect: &StepExpect, action: &Action, node: &Node, cx: &mut Errors) {
    let is_operation = action.is_operation();
    let is_command_outcome = action.is_command() && matches!(expect.outcome, Some(Outcome::Ok | Outcome::Refused));
    let is_get = matches!(action, Action::Get(_));
    let inspects_key = matches!(action, Action::Inspect(inspect) if inspect.key.is_some());
    let inspects_node = matches!(action, Action::Inspect(inspect) if inspect.node.is_some());
    let table = [
        (
            "outcome",
            expect.outcome.is_some(),
            is_operation || is_command_outcome,
            "operations, and as \"ok\" or \"refused\" to commands",
        ),
        ("values", expect.values.is_some(), is_get, "`get`"),
        ("versions", expect.versions.is_some(), is_get, "`get`"),
        ("context", expect.context.is_some(), is_operation, "operations"),
        ("latency", expect.latency.is_some(), is_operation, "operations"),
        ("coordinator", expect.coordinator.is_some(), is_operation, "operations"),
        ("stale", expect.stale.is_some(), is_operation, "operations"),
        ("copies", expect.copies.is_some(), inspects_key, "`inspect` with `key`"),
        ("holders", expect.holders.is_some(), inspects_key, "`inspect` with `key`"),
        ("hints", expect.hints.is_some(), inspects_key, "`inspect` with `key`"),
        ("list", expect.list.is_some(), inspects_key, "`inspect` with `key`"),
        ("members", expect.members.is_some(), inspects_node, "`inspect` with `node`"),
        ("suspects", expect.suspects.is_some(), inspects_node, "`inspect` with `node`"),
    ];
    for (name, is_set, is_allowed, applies_to) in table {
        if is_set && !is_allowed {
            let field = node.get("expect").and_then(|expect| expect.get(name)).unwrap_or(node);
            cx.within("expect", |cx| {
                cx.within(name, |cx| {
                    cx.error(
                        &field.origin,
                        format!("not valid in this `{}` step; it applies only to {applies_to}", action.name()),
                    )
                })
            });
        }
    }
}

words! {
    Outcome {
        Ok = "ok",
        Timeout = "timeout",
        TooFewReplicas = "too_few_replicas",
        NoCoordinator = "no_coordinator",
        Refused = "refused",
    }
}
