//! The default of `write_coordinator` where writes have a local level, which allows only one.

use super::errors::Errors;
use super::json::{Node, Value};
use super::levels::QuorumOverride;
use super::paths;
use super::rules::{self, WRITE_COORDINATOR};
use super::spec::Spec;
use crate::protocol::config::WriteCoordinator;
use crate::protocol::level::Scope;

/// Lets the contacted node coordinate, if the scenario names no coordinator and the usual one would break a rule.
pub(super) fn derive(spec: &mut Spec, tree: &Node) {
    if paths::get(tree, WRITE_COORDINATOR).is_some_and(|node| node.value != Value::Null) || !names_a_local_level(spec) {
        return;
    }
    // Only the rules know whether any write has that level.
    let mut errors = Errors::default();
    rules::check(spec, tree, &mut errors);
    if errors.problems().iter().any(|problem| problem.path == WRITE_COORDINATOR) {
        spec.cluster.coordination.write_coordinator = WriteCoordinator::Contacted;
    }
}

fn names_a_local_level(spec: &Spec) -> bool {
    let of_steps = spec.script.iter().filter_map(|step| Some(QuorumOverride::of_operation(&step.action.operation()?)));
    let overrides = spec.clients.iter().flat_map(QuorumOverride::all_of_group).chain(of_steps);
    overrides
        .filter_map(|overrides| overrides.w.1)
        .chain(spec.cluster.replication.write_level)
        .any(|level| level.has_scope(Scope::Local))
}
