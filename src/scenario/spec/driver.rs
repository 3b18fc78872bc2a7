//! How clients retry, and how they learn of failures (`docs/stores.md`).

use serde_json::{Value as Json, json};

use super::super::containers::Mechanism;
use super::super::decode::{Decode, Definitions, choice, object, words};
use super::super::errors::Errors;
use super::super::json::{Node, Value};
use crate::kernel::time::Span;
use crate::protocol::operation::Outcome;
pub use crate::workload::config::{Backoff, RetryRule};
use crate::workload::config::{Jitter, ReplicaOrder, RetryBudgetConfig, RetryTarget, UnresponsiveLimits};

object! {
    /// Which failures a client retries, where and when.
    pub struct Retries {
        /// Further attempts at most.
        times: u32 = 1,
        /// The outcomes that are retried.
        on: Vec<Outcome> = ["timeout", "too_few_replicas", "no_coordinator"],
        /// Where a retry goes: where a first attempt might, to the same node, or to one that has not been tried.
        to: RetryTarget = "any",
        /// A wait before each retry.
        backoff: Mechanism<Backoff> = "off",
        /// A limit on the retries and hedges of the whole group.
        budget: Mechanism<RetryBudget> = "off",
    }
    check check_retries;
}

object! {
    /// Exponential backoff.
    spells Backoff {
        /// The backoff of the first retry; it doubles with each further one.
        base: Span = "50ms",
        /// The longest wait.
        cap: Span = "2s",
        /// The wait is the backoff itself; uniform from half of it, or from zero, up to it; or uniform from `base` to three
        /// times the last wait.
        jitter: Jitter = "full",
    }
}

object! {
    /// A token bucket: each retry or hedge takes a token, and is not sent without one.
    pub struct RetryBudget {
        /// The tokens that each get or put adds.
        ratio: f64 = 0.2,
        /// The tokens at the start, and at most.
        burst: u32 = 10,
    }
}

impl Retries {
    fn rule(self) -> RetryRule {
        let budget = |&RetryBudget { ratio, burst }| RetryBudgetConfig {
            deposit: (ratio * RetryBudgetConfig::UNITS_PER_TOKEN as f64).round() as u64,
            burst,
        };
        let backoff = self.backoff.as_on().copied();
        let budget = self.budget.as_on().map(budget);
        RetryRule { on: self.on, to: self.to, backoff, budget }
    }

    fn from_rule(times: u32, RetryRule { on, to, backoff, budget }: RetryRule) -> Retries {
        let written = |RetryBudgetConfig { deposit, burst }| RetryBudget {
            ratio: deposit as f64 / RetryBudgetConfig::UNITS_PER_TOKEN as f64,
            burst,
        };
        let budget = budget.map(written).map_or(Mechanism::Off, Mechanism::On);
        Retries { times, on, to, backoff: backoff.map_or(Mechanism::Off, Mechanism::On), budget }
    }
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
            Value::Map(_) => Retries::decode(node, cx).map(|retries| WrittenRetries(retries.times, retries.rule())),
            _ => u32::decode(node, cx).map(|times| WrittenRetries(times, RetryRule::default())),
        }
    }
    fn encode(&self) -> Json {
        match self.clone() {
            WrittenRetries(times, rule) if rule == RetryRule::default() => times.encode(),
            WrittenRetries(times, rule) => Retries::from_rule(times, rule).encode(),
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
        /// As drivers do: a killed node refuses a request, which then goes to another node. One that is paused, cut off or
        /// without power is silent, and requests to it time out.
        by_effects => ByEffects(ByEffects),
    }
}

object! {
    /// A driver that learns of failures by their effects.
    pub struct ByEffects {
        /// How often it tries to reconnect to a node that it has given up.
        reconnect: Span = "1s",
        /// When it gives up a silent node: at the first timeout, or as one of these drivers does.
        driver: DriverKind = "ideal",
    }
}

words! {
    /// What a driver does with a node that is silent.
    pub enum DriverKind {
        /// It gives the node up at the first timeout, as no real driver does.
        Ideal = "ideal",
        /// The Java driver 4: after 35 s, or when more than 256 requests have timed out. With `two_choices` it also avoids
        /// slow replicas.
        Java4 = "java-4",
        /// The Java driver 3: after 30 s and one more timeout. Meanwhile at most 1,024 requests wait for the node.
        Java3 = "java-3",
        /// The Python driver: after 75 s.
        Python = "python",
    }
}

impl DriverKind {
    /// How long it waits for a response by default, if it is a real driver.
    pub(crate) fn timeout(self) -> Option<Span> {
        match self {
            DriverKind::Ideal => None,
            DriverKind::Java4 => Some(Span::from_secs(2)),
            DriverKind::Java3 => Some(Span::from_secs(12)),
            DriverKind::Python => Some(Span::from_secs(10)),
        }
    }

    /// By the defaults of each: a heartbeat follows 30 s of silence, and has a timeout of its own.
    pub(crate) fn patience(self, timeout: Option<Span>) -> UnresponsiveLimits {
        let after = |seconds, more| UnresponsiveLimits {
            max_silence: Span::from_secs(seconds) + more,
            ..UnresponsiveLimits::default()
        };
        match self {
            DriverKind::Ideal => UnresponsiveLimits::default(),
            DriverKind::Java4 => UnresponsiveLimits { max_timed_out: Some(256), ..after(35, Span::ZERO) },
            DriverKind::Java3 => {
                UnresponsiveLimits { max_in_flight: Some(1_024), ..after(30, timeout.unwrap_or(Span::ZERO)) }
            }
            // The driver's thread polls every 30 s, so the heartbeat is sent after 30 to 60 s. Its timeout is 30 s.
            DriverKind::Python => after(75, Span::ZERO),
        }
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
    ReplicaOrder { Random = "random", List = "list", Nearest = "nearest", TwoChoices = "two_choices" }
    RetryTarget { Any = "any", Same = "same", Next = "next" }
    Jitter { None = "none", Equal = "equal", Full = "full", Decorrelated = "decorrelated" }
}
