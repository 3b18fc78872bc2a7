//! Client-side merging of set and counter siblings, for runs with a merge policy, a merge observer or scripted clients.

use std::rc::Rc;

use crate::cluster::config::{Action, ScriptedKind, ScriptedOp};
use crate::cluster::environment::Environment;
use crate::cluster::observation::Observation;
use crate::kernel::rng::{Purpose, Stream};
use crate::protocol::plugin::PolicyInstance;
use crate::protocol::policy::{Merge, Sibling};
use crate::version::{MergeRule, SetValue, Value, Version, merge_values};
use crate::workload::config::Data;

use super::Clients;

impl Clients {
    /// Merges the siblings read by an update, using the client's policy or built-in rule, and notifies the observers.
    /// Returns `None` for blobs.
    #[inline(never)]
    pub(super) fn merge_siblings(
        &mut self,
        env: &mut Environment<'_>,
        slot: usize,
        siblings: &[Version],
    ) -> Option<Value> {
        let op = &self.operations[slot];
        let config = env.config;
        let merged = match op.step.map(|step| &config.steps[step as usize].action) {
            Some(Action::Operation(ScriptedOp { kind: ScriptedKind::Update { merge, policy, .. }, .. })) => {
                let rng = Stream::new(config.seed, Purpose::Merge, env.shared.draw_key(op.op));
                merge_with_policy_or_rule(
                    policy.as_ref().map(|policy| policy.instantiate(rng)).as_mut(),
                    *merge,
                    env,
                    siblings,
                )
            }
            _ => {
                let (Data::Set(rule) | Data::Counter(rule)) = config.groups[op.group.index()].data else { return None };
                merge_with_policy_or_rule(self.groups[op.group.index()].merge.as_deref_mut(), rule, env, siblings)
            }
        };
        if env.interest.merges {
            env.observe(&Observation::Merged { op: op.op, key: op.key, siblings, merged: &merged });
        }
        Some(merged)
    }
}

fn merge_with_policy_or_rule(
    policy: Option<&mut PolicyInstance<dyn Merge>>,
    rule: MergeRule,
    env: &mut Environment<'_>,
    versions: &[Version],
) -> Value {
    let Some(policy) = policy else { return merge_values(rule, versions) };
    let mut by_age: Vec<&Version> = versions.iter().collect();
    by_age.sort_by(|left, right| left.cmp_by_age(right));
    let siblings: Vec<Sibling> = by_age.into_iter().map(sibling_for_policy).collect();
    let items: Vec<u32> = policy.call(env.now, |policy, cx| policy.merge(cx, &siblings)).into_iter().collect();
    if let Some(item) = items.iter().find(|item| siblings.iter().all(|sibling| !sibling.items.contains(item))) {
        policy.fail(&format!("returned item {item}, which is not in any sibling"));
    }
    // The merged items affect no event, so mix them into the digest to expose a non-deterministic policy.
    env.digest
        .mix(items.iter().fold(0, |hash: u64, &item| hash.wrapping_mul(1_000_003).wrapping_add(u64::from(item) + 1)));
    Value::Set(Rc::new(SetValue::from_items(&items, 0, MergeRule::SetUnion)))
}

fn sibling_for_policy(version: &Version) -> Sibling {
    Sibling { items: version.value().items().into_iter().collect(), is_deleted: version.is_tombstone() }
}
