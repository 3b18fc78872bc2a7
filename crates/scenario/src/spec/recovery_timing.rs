//! Timing that depends on cluster recovery: `after`, `in_turn` and `duration` (see `docs/reference/script.md`).

use dynamo_sim_core::kernel::Span;
use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, object, words};
use super::super::errors::Errors;
use crate::syntax::json::{Node, Value};
use crate::values::names::Name;
use crate::values::scalars::parse_duration;

object! {
    /// The moment at which the cluster has recovered from a step.
    pub struct AfterRecovery {
        /// The step to wait for. Recovery is complete once the step has ended, its nodes are no longer suspected, and
        /// no hints for it remain.
        recovered: Name,
    }
}

/// The file representation of `after`: a step name, and whether to wait for recovery from that step.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct AfterRepr(pub Option<Name>, pub bool);

impl Decode for AfterRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => AfterRecovery::decode(node, cx).map(|after| AfterRepr(Some(after.recovered), true)),
            _ => Name::decode(node, cx).map(|name| AfterRepr(Some(name), false)),
        }
    }
    fn absent() -> Option<Self> {
        Some(AfterRepr(None, false))
    }
    fn encode(&self) -> Json {
        match self.0.clone() {
            Some(recovered) if self.1 => AfterRecovery { recovered }.encode(),
            name => name.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [Name::schema(defs), AfterRecovery::schema(defs)] })
    }
}

object! {
    /// Keeps clients running until the cluster has recovered.
    pub struct UntilRecovered {
        /// Clients continue for this long after all steps have ended and the cluster has recovered from them.
        after_recovery: Span,
        /// Clients stop at this time at the latest.
        at_most: Span,
    }
}

/// The file representation of `duration`: the latest end of the load, and how long the load continues after recovery.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct DurationRepr(pub Option<Span>, pub Option<Span>);

impl Decode for DurationRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => UntilRecovered::decode(node, cx)
                .map(|until| DurationRepr(Some(until.at_most), Some(until.after_recovery))),
            _ => Span::decode(node, cx).map(|duration| DurationRepr(Some(duration), None)),
        }
    }
    fn absent() -> Option<Self> {
        Some(DurationRepr(None, None))
    }
    fn encode(&self) -> Json {
        match *self {
            DurationRepr(Some(at_most), Some(after_recovery)) => UntilRecovered { after_recovery, at_most }.encode(),
            DurationRepr(duration, _) => duration.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [Span::schema(defs), UntilRecovered::schema(defs)] })
    }
}

object! {
    /// A rolling fault, which affects its nodes one after another.
    pub struct InTurn {
        /// Whether the fault affects one node or one rack at a time.
        by: TurnBy = "node",
        /// The wait between the end of one turn and the start of the next: until the cluster has recovered, or a
        /// duration.
        wait: TurnWait = "recovered",
    }
}

words! {
    /// The unit that a rolling fault affects at a time.
    pub enum TurnBy {
        /// One node.
        Node = "node",
        /// The selected nodes of one rack.
        Rack = "rack",
    }
}

/// The wait between two turns of a rolling fault. `None` waits until the cluster has recovered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TurnWait(pub Option<Span>);

impl Decode for TurnWait {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.as_text() {
            Some("recovered") => Some(TurnWait(None)),
            Some(text) if !text.contains(|c: char| c.is_ascii_digit()) && parse_duration(text).is_err() => {
                super::super::decode::wrong(node, cx, "invalid wait", "\"recovered\" or a duration")
            }
            _ => Span::decode(node, cx).map(|wait| TurnWait(Some(wait))),
        }
    }
    fn encode(&self) -> Json {
        self.0.map_or(json!("recovered"), |wait| wait.encode())
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [{ "enum": ["recovered"] }, Span::schema(defs)] })
    }
}
