//! Client driver behaviour: retries and failure detection (see `docs/stores.md`).

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::Outcome;
pub use dynamo_sim_core::workload::{Backoff, RetryPolicy};
use dynamo_sim_core::workload::{Jitter, ReplicaOrder, RetryBudgetConfig, RetryTarget, UnresponsiveLimits};
use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, choice, object, words};
use super::super::errors::Errors;
use crate::syntax::json::{Node, Value};
use crate::values::containers::Mechanism;

object! {
    /// Which failures a client retries, where and when.
    pub struct Retries {
        /// The maximum number of retries.
        times: u32 = 1,
        /// The outcomes that are retried.
        on: Vec<Outcome> = ["timeout", "too_few_replicas", "no_coordinator"],
        /// Where a retry is sent: to any node that a first attempt could use, to the same node, or to an untried node.
        to: RetryTarget = "any",
        /// The delay before each retry.
        backoff: Mechanism<Backoff> = "off",
        /// A limit on the retries and hedges of the whole group.
        budget: Mechanism<RetryBudget> = "off",
    }
    check check_retries;
}

object! {
    /// Exponential backoff.
    spells Backoff {
        /// The backoff before the first retry; it doubles with each further retry.
        base: Span = "50ms",
        /// The maximum delay.
        cap: Span = "2s",
        /// The actual delay: the backoff itself; uniform between half the backoff and the backoff; uniform between zero
        /// and the backoff; or uniform between `base` and three times the previous delay.
        jitter: Jitter = "full",
    }
}

object! {
    /// A token bucket: each retry or hedge takes a token, and is not sent without one.
    pub struct RetryBudget {
        /// The tokens that each get or put adds.
        ratio: f64 = 0.2,
        /// The initial and maximum number of tokens.
        burst: u32 = 10,
    }
}

impl Retries {
    fn into_rule(self) -> RetryPolicy {
        let budget = |&RetryBudget { ratio, burst }| RetryBudgetConfig {
            deposit: (ratio * RetryBudgetConfig::UNITS_PER_TOKEN as f64).round() as u64,
            burst,
        };
        let backoff = self.backoff.as_on().copied();
        let budget = self.budget.as_on().map(budget);
        RetryPolicy { on: self.on, to: self.to, backoff, budget }
    }

    fn from_rule(times: u32, RetryPolicy { on, to, backoff, budget }: RetryPolicy) -> Retries {
        let to_budget = |RetryBudgetConfig { deposit, burst }| RetryBudget {
            ratio: deposit as f64 / RetryBudgetConfig::UNITS_PER_TOKEN as f64,
            burst,
        };
        let budget = budget.map(to_budget).map_or(Mechanism::Off, Mechanism::On);
        Retries { times, on, to, backoff: backoff.map_or(Mechanism::Off, Mechanism::On), budget }
    }
}

fn check_retries(retries: &Retries, node: &Node, cx: &mut Errors) {
    if retries.on.contains(&Outcome::Ok) {
        let origin = node.get("on").map_or(&node.origin, |on| &on.origin);
        cx.within("on", |cx| cx.error(origin, "cannot retry on \"ok\" because it is not a failure"));
    }
}

/// The file representation of `retries`: a count, or an object that also sets the retry rule.
#[derive(Clone, Debug, PartialEq)]
pub struct RetriesRepr(pub u32, pub RetryPolicy);

impl Decode for RetriesRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => Retries::decode(node, cx).map(|retries| RetriesRepr(retries.times, retries.into_rule())),
            _ => u32::decode(node, cx).map(|times| RetriesRepr(times, RetryPolicy::default())),
        }
    }
    fn encode(&self) -> Json {
        match self.clone() {
            RetriesRepr(times, rule) if rule == RetryPolicy::default() => times.encode(),
            RetriesRepr(times, rule) => Retries::from_rule(times, rule).encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [u32::schema(defs), Retries::schema(defs)] })
    }
}

choice! {
    /// How clients learn that a node is down.
    pub enum FailuresKnown {
        /// Clients always know which nodes they can reach.
        at_once => AtOnce,
        /// Like real drivers: a killed node refuses a request, which is then sent to another node. A node that is
        /// paused, partitioned or powered off does not respond, so requests to it time out.
        by_effects => ByEffects(ByEffects),
    }
}

object! {
    /// A driver that detects failures from refused requests and timeouts.
    pub struct ByEffects {
        /// How often the driver tries to reconnect to a node that it has marked as down.
        reconnect: Span = "1s",
        /// When an unresponsive node is marked as down: at the first timeout, or as the named driver does.
        driver: DriverKind = "ideal",
    }
}

words! {
    /// When a driver marks an unresponsive node as down.
    pub enum DriverKind {
        /// At the first timeout, which no real driver does.
        Ideal = "ideal",
        /// The Java driver 4: after 35 s, or when more than 256 requests have timed out. With `two_choices` it also
        /// avoids slow replicas.
        Java4 = "java-4",
        /// The Java driver 3: after 30 s and one more timeout. Meanwhile at most 1,024 requests wait for the node.
        Java3 = "java-3",
        /// The Python driver: after 75 s.
        Python = "python",
    }
}

impl DriverKind {
    /// Returns the default request timeout of a real driver, or `None` for the ideal one.
    pub(crate) fn default_timeout(self) -> Option<Span> {
        match self {
            DriverKind::Ideal => None,
            DriverKind::Java4 => Some(Span::from_secs(2)),
            DriverKind::Java3 => Some(Span::from_secs(12)),
            DriverKind::Python => Some(Span::from_secs(10)),
        }
    }

    /// Returns the limits at which the driver marks a node as down, using its default settings: it sends a heartbeat
    /// after 30 s of silence, and the heartbeat has its own timeout.
    pub(crate) fn unresponsive_limits(self, timeout: Option<Span>) -> UnresponsiveLimits {
        let after = |seconds, extra| UnresponsiveLimits {
            max_silence: Span::from_secs(seconds) + extra,
            ..UnresponsiveLimits::default()
        };
        match self {
            DriverKind::Ideal => UnresponsiveLimits::default(),
            DriverKind::Java4 => UnresponsiveLimits { max_timed_out: Some(256), ..after(35, Span::ZERO) },
            DriverKind::Java3 => {
                UnresponsiveLimits { max_in_flight: Some(1_024), ..after(30, timeout.unwrap_or(Span::ZERO)) }
            }
            // The driver's thread polls every 30 s, so the heartbeat is sent after 30 to 60 s of silence, or 45 s on
            // average. Adding the heartbeat's timeout of 30 s gives 75 s.
            DriverKind::Python => after(75, Span::ZERO),
        }
    }
}

words! {
    /// Which replicas a ring-aware client contacts.
    pub enum Reach {
        /// Replicas in any region.
        All = "all",
        /// Replicas in the client's own region.
        Near = "near",
    }
}

words! {
    ReplicaOrder { Random = "random", List = "list", Nearest = "nearest", TwoChoices = "two_choices" }
    RetryTarget { Any = "any", Same = "same", Next = "next" }
    Jitter { None = "none", Equal = "equal", Full = "full", Decorrelated = "decorrelated" }
}
