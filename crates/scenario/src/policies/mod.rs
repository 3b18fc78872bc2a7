//! Registers the custom policies of a user's program, and resolves the names by which scenarios refer to them.

mod parameters;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{
    FailureDetector, Levels, Merge, PeerSelection, Plugin, Reconciliation, ReplicaPlacement, ReplicaSelection,
    catch_policy_panic,
};
use dynamo_sim_data::suggestion;
pub use parameters::Parameters;

use super::decode::Decode;
use super::errors::Errors;
use super::spec::{Action, AntiEntropyPolicies, Membership, NamedPolicy, Placement, Spec};
use super::syntax::hashing;
use super::syntax::json::{Node, Value};
use super::values::containers::member_name;
use super::values::names::parse_name;

/// The prefix that distinguishes a policy's hash from the hashes of data files.
pub const HASH_PREFIX: &str = "policy:";

const PROGRAM: &str = "dynamo-sim";

pub(crate) type Constructor<T> = Arc<dyn Fn(&mut Parameters) -> Box<T> + Send + Sync>;

/// The policies of one kind, by name.
pub struct Registry<T: ?Sized>(BTreeMap<String, Constructor<T>>);

/// The policies that a scenario may name.
#[derive(Clone)]
pub struct PolicySet {
    program: String,
    code_hash: u128,
    pub selections: Registry<dyn ReplicaSelection>,
    pub levels: Registry<dyn Levels>,
    pub detectors: Registry<dyn FailureDetector>,
    pub merges: Registry<dyn Merge>,
    pub placements: Registry<dyn ReplicaPlacement>,
    pub reconciliations: Registry<dyn Reconciliation>,
    pub peer_selections: Registry<dyn PeerSelection>,
}

impl PolicySet {
    pub fn new(program: &str, code: &str) -> PolicySet {
        PolicySet {
            program: program.into(),
            code_hash: hashing::hash_data_file(code),
            selections: Registry(BTreeMap::new()),
            levels: Registry(BTreeMap::new()),
            detectors: Registry(BTreeMap::new()),
            merges: Registry(BTreeMap::new()),
            placements: Registry(BTreeMap::new()),
            reconciliations: Registry(BTreeMap::new()),
            peer_selections: Registry(BTreeMap::new()),
        }
    }

    /// Rewrites a shell command of the simulator to call the user's program instead.
    pub fn rewrite_command(&self, command: &str) -> String {
        command.replacen(PROGRAM, &self.program, 1)
    }

    /// Validates the policies that a setting uses, and records their hashes.
    pub(super) fn check(&self, spec: &Spec, tree: &Node, hashes: &mut BTreeMap<String, u128>, cx: &mut Errors) {
        let mut validator = PolicyValidator { policies: self, tree, hashes, cx };
        let cluster = &spec.cluster;
        validator.check("cluster.reads.order", &self.selections, &cluster.order_policy, |_| None);
        validator.check(Placement::REPLICAS_PATH, &self.placements, &cluster.placement.replicas_policy, |_| None);
        validator.check(Membership::PEERS_PATH, &self.peer_selections, &cluster.membership.peers_policy, |_| None);
        let AntiEntropyPolicies { pairs, reconciliation } = &cluster.anti_entropy_policies;
        validator.check(AntiEntropyPolicies::PAIRS_PATH, &self.peer_selections, pairs, |_| None);
        validator.check(AntiEntropyPolicies::RECONCILIATION_PATH, &self.reconciliations, reconciliation, |_| None);
        validator.check("cluster.detector", &self.detectors, &cluster.detector_policy, |detector| {
            let is_valid = (1..=u128::from(Span::MAX.0)).contains(&detector.period().as_nanos());
            if is_valid {
                return None;
            }
            Some("the policy's period must be longer than 0s and at most 292 years")
        });
        for group in &spec.clients {
            validator.check(
                &format!("clients.{}.data.set.merge", group.name),
                &self.merges,
                &group.merge_policy,
                |_| None,
            );
            let policy = group.levels.as_ref().map(|levels| levels.by.clone());
            validator.check(&format!("clients.{}.levels.by", group.name), &self.levels, &policy, |_| None);
        }
        let Some(Value::List(steps)) = tree.get("script").map(|script| &script.value) else { return };
        let steps = steps.iter().enumerate().filter(|(_, step)| step.value != Value::Null);
        for (step, (index, node)) in spec.script.iter().zip(steps) {
            if let Action::Update(update) = &step.action {
                let path = format!("script.{}.update.merge", member_name(index, node));
                validator.check(&path, &self.merges, &update.merge_policy, |_| None);
            }
        }
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        self.selections
            .names()
            .chain(self.levels.names())
            .chain(self.detectors.names())
            .chain(self.merges.names())
            .chain(self.placements.names())
            .chain(self.reconciliations.names())
            .chain(self.peer_selections.names())
    }

    /// If `message` reports an unknown word that is the name of a policy, returns the message with a hint to write
    /// `policy:NAME`.
    pub(super) fn with_hint(&self, message: &str) -> Option<String> {
        let is_unknown_word = message.starts_with("unknown") && !message.starts_with("unknown policy");
        let name = self.names().find(|name| is_unknown_word && message.contains(&format!("{name:?}")))?;
        Some(format!("{message}; to use your custom policy, write \"policy:{name}\""))
    }
}

impl<T: ?Sized + 'static> Registry<T> {
    pub fn register(&mut self, name: &str, new: Constructor<T>) {
        let name = parse_name(name).unwrap_or_else(|reason| panic!("cannot register the policy: {reason}"));
        assert!(self.0.insert(name.0.clone(), new).is_none(), "two policies of one kind have the name {name}");
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Returns the plugin that constructs `policy` in a run, or `None` if no policy has its name.
    pub(super) fn plugin(&self, policy: &NamedPolicy) -> Option<Plugin<T>> {
        let new = Arc::clone(self.0.get(&policy.name.0)?);
        let parameters = policy.parameters.clone();
        Some(Plugin::new(&policy.name, &parameters.encode().to_string(), move || {
            new(&mut Parameters::new(&parameters))
        }))
    }
}

/// Validates the policies that one setting uses.
struct PolicyValidator<'a> {
    policies: &'a PolicySet,
    tree: &'a Node,
    hashes: &'a mut BTreeMap<String, u128>,
    cx: &'a mut Errors,
}

impl PolicyValidator<'_> {
    /// Validates one use of a policy. `validate` returns the error in an instance, if any.
    fn check<T: ?Sized + 'static>(
        &mut self,
        path: &str,
        registry: &Registry<T>,
        policy: &Option<NamedPolicy>,
        validate: impl Fn(&T) -> Option<&'static str>,
    ) {
        let Some(policy @ NamedPolicy { name, .. }) = policy else { return };
        let Some(new) = registry.0.get(&name.0) else {
            let hint = if self.policies.names().any(|other| other == name.0) {
                "; that policy is of another kind, and lacks the methods that this field needs".into()
            } else if registry.0.is_empty() {
                "; no custom policies are registered for this field: run the program that registers the policy, or \
                 pass its source to the Python package as `policies`"
                    .into()
            } else {
                suggestion(name, registry.names())
            };
            return self.cx.error_in(self.tree, path, format!("unknown policy {:?}{hint}", name.0));
        };
        self.hashes.insert(format!("{HASH_PREFIX}{name}"), self.policies.code_hash);
        let mut parameters = Parameters::new(&policy.parameters);
        match catch_policy_panic(name, || validate(&new(&mut parameters))) {
            Ok(error) => error.into_iter().for_each(|error| self.cx.error_in(self.tree, path, error)),
            Err(panic) => return self.cx.error_in(self.tree, path, panic),
        }
        for (parameter, problem) in parameters.problems() {
            self.cx.error_in(self.tree, &format!("{path}.{}.{parameter}", policy.variant_name()), problem);
        }
    }
}

/// The simulator itself has no policies.
impl Default for PolicySet {
    fn default() -> PolicySet {
        PolicySet::new(PROGRAM, "")
    }
}

impl<T: ?Sized> Clone for Registry<T> {
    fn clone(&self) -> Registry<T> {
        Registry(self.0.clone())
    }
}

/// Two sets of policies are equal if their code is equal.
impl PartialEq for PolicySet {
    fn eq(&self, other: &PolicySet) -> bool {
        self.code_hash == other.code_hash
    }
}

impl fmt::Debug for PolicySet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.names()).finish()
    }
}
