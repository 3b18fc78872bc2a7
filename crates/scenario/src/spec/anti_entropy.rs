//! The field `cluster.anti_entropy`, and the policies that it may name (see `docs/reference/mechanisms.md`).

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{AntiEntropy, Pairs};
use serde_json::Value as Json;

use super::super::decode::{Decode, Definitions, object, words};
use super::super::errors::Errors;
use super::policy::{NamedPolicy, OrPolicy, Pluggable};
use crate::syntax::json::Node;
use crate::values::containers::{Mechanism, OrNever};
use crate::values::scalars::Throttle;

mod written {
    use super::*;

    object! {
        /// Replicas find and exchange the keys on which they differ.
        pub struct AntiEntropy {
            /// How often each node starts an exchange.
            every: Option<Span> as OrNever = "1min",
            /// Whether the peer is chosen at random or round robin. With `"all"`, a round is a repair that synchronizes
            /// all owners of the node's primary ranges. With `"one_range"`, a round compares one range with one peer,
            /// as in Riak.
            pairs: Pairs as OrPolicy<Pairs> and pairs_policy: Option<NamedPolicy> = "random",
            /// The number of levels below the root of a range's Merkle tree.
            depth: u8 = 10,
            /// How fast keys are sent.
            throttle: Option<f64> as Throttle = "unlimited",
            /// How two replicas find the keys on which they differ.
            reconciliation: Reconciliation as OrPolicy<Reconciliation> and policy: Option<NamedPolicy> = "merkle",
        }
    }
}

words! {
    /// How two replicas find the keys on which they differ.
    pub(crate) enum Reconciliation {
        /// They descend their Merkle trees.
        Merkle = "merkle",
    }
}

impl Pluggable for Reconciliation {
    const POLICY_PLACEHOLDER: Reconciliation = Reconciliation::Merkle;
}

impl Pluggable for Pairs {
    const POLICY_PLACEHOLDER: Pairs = Pairs::Random;
}

/// The policies that `cluster.anti_entropy` names.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AntiEntropyPolicies {
    /// Chooses the peers of a round.
    pub pairs: Option<NamedPolicy>,
    /// Finds the differing keys.
    pub reconciliation: Option<NamedPolicy>,
}

impl AntiEntropyPolicies {
    pub(crate) const PAIRS_PATH: &str = "cluster.anti_entropy.pairs";
    pub(crate) const RECONCILIATION_PATH: &str = "cluster.anti_entropy.reconciliation";
}

impl super::Cluster {
    /// Returns the policy that finds the differing keys, unless anti-entropy is off.
    pub(crate) fn reconciliation_policy(&self) -> Option<&NamedPolicy> {
        self.anti_entropy.as_on().and(self.anti_entropy_policies.reconciliation.as_ref())
    }

    /// Returns the policy that chooses the peers of anti-entropy, unless it is off or uses a built-in schedule.
    pub(crate) fn pairs_policy(&self) -> Option<&NamedPolicy> {
        let settings = self.anti_entropy.as_on().filter(|settings| settings.pairs == Pairs::POLICY_PLACEHOLDER);
        settings.and(self.anti_entropy_policies.pairs.as_ref())
    }
}

/// The file representation of `cluster.anti_entropy`, including its policies.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct AntiEntropyRepr(pub Mechanism<AntiEntropy>, pub AntiEntropyPolicies);

impl Decode for AntiEntropyRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let Mechanism::On(fields) = Mechanism::decode(node, cx)? else {
            return Some(AntiEntropyRepr(Mechanism::Off, AntiEntropyPolicies::default()));
        };
        let (settings, policies) = split(fields);
        Some(AntiEntropyRepr(Mechanism::On(settings), policies))
    }
    fn encode(&self) -> Json {
        match self.0 {
            Mechanism::On(settings) => Mechanism::On(join(settings, self.1.clone())).encode(),
            Mechanism::Off => self.0.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        Mechanism::<written::AntiEntropy>::schema(defs)
    }
}

/// The settings without any policy, as the generator of random scenarios writes them.
impl Decode for AntiEntropy {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        written::AntiEntropy::decode(node, cx).map(|fields| split(fields).0)
    }
    fn encode(&self) -> Json {
        join(*self, AntiEntropyPolicies::default()).encode()
    }
    fn schema(defs: &mut Definitions) -> Json {
        written::AntiEntropy::schema(defs)
    }
}

fn split(fields: written::AntiEntropy) -> (AntiEntropy, AntiEntropyPolicies) {
    let written::AntiEntropy { every, pairs, pairs_policy, depth, throttle, reconciliation: _, policy } = fields;
    (AntiEntropy { every, pairs, depth, throttle }, AntiEntropyPolicies { pairs: pairs_policy, reconciliation: policy })
}

fn join(settings: AntiEntropy, policies: AntiEntropyPolicies) -> written::AntiEntropy {
    let AntiEntropy { every, pairs, depth, throttle } = settings;
    let AntiEntropyPolicies { pairs: pairs_policy, reconciliation: policy } = policies;
    written::AntiEntropy { every, pairs, pairs_policy, depth, throttle, reconciliation: Reconciliation::Merkle, policy }
}
