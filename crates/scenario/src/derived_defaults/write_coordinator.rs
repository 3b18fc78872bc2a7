//! Derives the default of `write_coordinator`. Writes with a local consistency level, such as `local_quorum`, are valid
//! only with the value `contacted`.

use dynamo_sim_core::protocol::{Scope, WriteCoordinator};

use crate::analysis::quorums::QuorumOverride;
use crate::errors::Errors;
use crate::overrides::paths;
use crate::rules::{self, WRITE_COORDINATOR};
use crate::spec::Spec;
use crate::syntax::json::{Node, Value};

/// Makes the contacted node coordinate writes if `write_coordinator` is not set and its default would violate a rule.
pub(crate) fn derive_default(spec: &mut Spec, tree: &Node) {
    if paths::get(tree, WRITE_COORDINATOR).is_some_and(|node| node.value != Value::Null) || !has_local_write_level(spec)
    {
        return;
    }
    // A local level may be configured without any write using it. Only validation can tell, so run it and look for the
    // error.
    let mut errors = Errors::default();
    rules::check(spec, tree, &mut errors);
    if errors.problems().iter().any(|problem| problem.path == WRITE_COORDINATOR) {
        spec.cluster.coordination.write_coordinator = WriteCoordinator::Contacted;
    }
}

fn has_local_write_level(spec: &Spec) -> bool {
    let step_overrides =
        spec.script.iter().filter_map(|step| Some(QuorumOverride::from_operation(&step.action.operation()?)));
    let overrides = spec.clients.iter().flat_map(QuorumOverride::all_from_group).chain(step_overrides);
    overrides
        .filter_map(|overrides| overrides.w.1)
        .chain(spec.cluster.replication.write_level)
        .any(|level| level.has_scope(Scope::Local))
}
