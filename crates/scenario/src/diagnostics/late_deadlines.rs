//! Warns if propagated deadlines come only after the clients have given up.

use dynamo_sim_core::cluster::NoticeKind;

use crate::errors::Errors;
use crate::overrides::paths;
use crate::spec::{ClientGroup, Routing, Spec};
use crate::syntax::json::Node;

const PATH: &str = "cluster.coordination.propagates_deadline";

/// Adds a notice if the scenario itself, and not only its store, asks for deadlines that outlast a client's timeout.
/// `tree` is the scenario without defaults.
pub(crate) fn warn(spec: &Spec, tree: &Node, cx: &mut Errors) {
    let coordination = &spec.cluster.coordination;
    if !coordination.propagates_deadline || paths::get(tree, PATH).is_none() {
        return;
    }
    let admission_timeout = coordination.admission.to_config().timeout;
    let late_operations = |timeout, sends: fn(&ClientGroup) -> bool| {
        let groups =
            spec.clients.iter().filter(|group| sends(group) && !matches!(group.routing, Routing::ClientDriven(_)));
        let patience = groups.filter_map(|group| group.timeout.0).min()?;
        let deadline = [timeout, admission_timeout].into_iter().flatten().min();
        deadline.is_none_or(|deadline| patience < deadline).then_some(patience)
    };
    let gets = late_operations(coordination.timeout.0, ClientGroup::reads);
    let puts = late_operations(coordination.write_timeout(), ClientGroup::writes);
    let Some(patience) = gets.into_iter().chain(puts).min() else { return };
    cx.notice(NoticeKind::FieldEffect, format!(
        "{PATH}: clients give up after {patience}, before the coordinator's deadline, so replicas still do work that \
         nobody waits for; use --set cluster.coordination.timeout={patience}"
    ));
}
