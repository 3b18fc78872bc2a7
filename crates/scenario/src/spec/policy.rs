//! References to user-defined policies, written as an extra variant: `"policy:NAME"` or `{"policy:NAME":
//! {parameters}}`.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, form, words, wrong};
use super::super::errors::Errors;
use super::{Action, Scalar, Spec};
use crate::syntax::json::{Node, Value};
use crate::values::containers::Map;
use crate::values::names::{Name, parse_name};

const PREFIX: &str = "policy:";

/// A reference to a policy by name. Whether it is registered is checked together with the scenario's data files.
#[derive(Clone, Debug, PartialEq)]
pub struct NamedPolicy {
    /// The name under which the policy was registered.
    pub name: Name,
    /// The parameters passed to the policy.
    pub parameters: Map<Scalar>,
}

impl NamedPolicy {
    /// Returns the name that selects this policy in a scenario file and in dotted field paths.
    pub(crate) fn variant_name(&self) -> String {
        format!("{PREFIX}{}", self.name)
    }

    /// Returns the name and parameters if `node` is a policy reference.
    pub(super) fn split_reference(node: &Node) -> Option<(&str, Option<&Node>)> {
        let (form, parameters) = match &node.value {
            Value::Text(form) => (form, None),
            Value::Map(entries) if entries.len() == 1 => (&entries[0].name, Some(&entries[0].node)),
            _ => return None,
        };
        let (prefix, name) = form.split_at_checked(PREFIX.len())?;
        prefix.eq_ignore_ascii_case(PREFIX).then_some((name, parameters.filter(|node| node.value != Value::Null)))
    }
}

impl Decode for NamedPolicy {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let Some((name, parameters)) = NamedPolicy::split_reference(node) else {
            return wrong(node, cx, "invalid policy", r#""policy:NAME" or {"policy:NAME": {parameters}}"#);
        };
        let name = parse_name(name).map_err(|message| cx.error(&node.origin, message)).ok()?;
        let decode = |parameters| cx.within(&format!("{PREFIX}{name}"), |cx| Map::decode(parameters, cx));
        let parameters = parameters.map_or(Some(Map(Vec::new())), decode)?;
        Some(NamedPolicy { name, parameters })
    }
    fn encode(&self) -> Json {
        form(&self.variant_name(), self.parameters.encode())
    }
    fn schema(defs: &mut Definitions) -> Json {
        let pattern = format!("^{PREFIX}[A-Za-z][A-Za-z0-9_-]{{0,63}}$");
        let parameters = json!({ "type": ["object", "null"], "additionalProperties": { "type": ["number", "string", "boolean", "null"] } });
        defs.define("Policy", &|_| {
            json!({
                "description": "A custom policy registered by your program: policy:NAME, with optional parameters.",
                "oneOf": [
                    { "type": "string", "pattern": pattern },
                    { "type": "object", "minProperties": 1, "maxProperties": 1, "additionalProperties": false,
                      "patternProperties": { &pattern: parameters } },
                ],
            })
        })
    }
}

impl Spec {
    /// Returns the names of all policies that the scenario uses.
    pub fn policy_names(&self) -> BTreeSet<&str> {
        let group_policies = self.clients.iter().map(|group| &group.merge_policy);
        let step_policies = self.script.iter().filter_map(|step| match &step.action {
            Action::Update(update) => Some(&update.merge_policy),
            _ => None,
        });
        let cluster = &self.cluster;
        let cluster_policies = [
            &cluster.order_policy,
            &cluster.detector_policy,
            &cluster.placement.replicas_policy,
            &cluster.membership.peers_policy,
            &cluster.anti_entropy_policies.pairs,
            &cluster.anti_entropy_policies.reconciliation,
        ];
        let policies = cluster_policies.into_iter().chain(group_policies).chain(step_policies);
        let level_policies = self.clients.iter().flat_map(|group| &group.levels).map(|levels| &levels.by);
        policies.flatten().chain(level_policies).map(|policy| &*policy.name).collect()
    }
}

/// A built-in option that can be replaced by a user-defined policy.
pub(crate) trait Pluggable: Decode + Sized {
    /// The placeholder value used when a policy replaces the option.
    const POLICY_PLACEHOLDER: Self;
}

/// The file representation of a [`Pluggable`] option: a built-in variant or a policy.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct OrPolicy<T>(pub T, pub Option<NamedPolicy>);

impl<T: Pluggable> Decode for OrPolicy<T> {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match NamedPolicy::split_reference(node) {
            Some(_) => NamedPolicy::decode(node, cx).map(|policy| OrPolicy(T::POLICY_PLACEHOLDER, Some(policy))),
            None => T::decode(node, cx).map(|value| OrPolicy(value, None)),
        }
    }
    fn absent() -> Option<Self> {
        T::absent().map(|value| OrPolicy(value, None))
    }
    fn encode(&self) -> Json {
        match &self.1 {
            Some(policy) if self.0 == T::POLICY_PLACEHOLDER => policy.encode(),
            _ => self.0.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [T::schema(defs), NamedPolicy::schema(defs)] })
    }
}

words! {
    /// How the peers of a gossip round are chosen.
    pub enum GossipPeers {
        /// `fan_out` peers are chosen at random.
        Random = "random",
    }
}

impl Pluggable for GossipPeers {
    const POLICY_PLACEHOLDER: GossipPeers = GossipPeers::Random;
}
