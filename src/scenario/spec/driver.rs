//! How clients retry, and how they learn of failures (`docs/stores.md`).

use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, choice, object, words};
use super::super::errors::Errors;
use super::super::json::{Node, Value};
use crate::kernel::time::Span;
use crate::protocol::operation::Outcome;
pub use crate::workload::config::RetryRule;
use crate::workload::config::RetryTo;

object! {
    /// Which failures a client retries, and where.
    pub struct Retries {
        /// Further attempts at most.
        times: u32 = 1,
        /// The outcomes that are retried.
        on: Vec<Outcome> = ["timeout", "too_few_replicas", "no_coordinator"],
        /// Where a retry goes: where a first attempt might, to the same node, or to one that has not been tried.
        to: RetryTo = "any",
    }
    check check_retries;
}

fn check_retries(retries: &Retries, node: &Node, cx: &mut Errors) {
    if retries.on.contains(&Outcome::Ok) {
        let origin = node.get("on").map_or(&node.origin, |on| &on.origin);
        cx.within("on", |cx| cx.error(origin, "\"ok\" is not a failure"));
    }
}

/// Retries as a file has them: their number, or an object with their rule too.
#[derive(Clone, Debug, PartialEq)]
pub struct WrittenRetries(pub u32, pub RetryRule);

impl Decode for WrittenRetries {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => {
                Retries::decode(node, cx).map(|Retries { times, on, to }| WrittenRetries(times, RetryRule { on, to }))
            }
            _ => u32::decode(node, cx).map(|times| WrittenRetries(times, RetryRule::default())),
        }
    }
    fn encode(&self) -> Json {
        match self.clone() {
            WrittenRetries(times, rule) if rule == RetryRule::default() => times.encode(),
            WrittenRetries(times, RetryRule { on, to }) => Retries { times, on, to }.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [u32::schema(defs), Retries::schema(defs)] })
    }
}

choice! {
    /// How clients learn that a node is down.
    pub enum FailuresKnown {
        /// They always know which nodes they can reach.
        at_once => AtOnce,
        /// As drivers do: a crashed node refuses a request, which then goes to another node; a paused or cut-off one is
        /// given up when a request has timed out.
        by_effects => ByEffects(ByEffects),
    }
}

object! {
    /// A driver that learns of failures by their effects.
    pub struct ByEffects {
        /// How often it tries to reconnect to a node that it has given up.
        reconnect: Span = "1s",
    }
}

words! {
    /// Which replicas a client that knows the ring contacts.
    pub enum Reach {
        /// Those of any region.
        All = "all",
        /// Those of its own region.
        Near = "near",
    }
}

words! {
    RetryTo { Any = "any", Same = "same", Next = "next" }
}
