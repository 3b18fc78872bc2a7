//! Resolves the name `spare` in a `join` or `replace`, so that one script fits clusters of any size.

use std::collections::BTreeSet;

use crate::name_table::NameTable;
use crate::spec::{Action, Spec, Step};

pub(crate) const ANY_SPARE: &str = "spare";

/// Replaces each `spare`, in script order, with the first spare node that no other step adds. If none is left, the name
/// stays and validation reports it.
pub(crate) fn resolve(spec: &mut Spec) {
    let added = BTreeSet::from_iter(spec.script.iter_mut().filter_map(joining_node_name).map(|name| name.clone()));
    if !added.contains(ANY_SPARE) {
        return;
    }
    let names = NameTable::of(spec);
    if names.node(ANY_SPARE).is_some() {
        return;
    }

    let unused = names.nodes.iter().filter(|node| !node.member && !added.contains(&node.name));
    let placeholders = spec.script.iter_mut().filter_map(joining_node_name).filter(|name| *name == ANY_SPARE);
    for (placeholder, node) in placeholders.zip(unused) {
        placeholder.clone_from(&node.name);
    }
}

fn joining_node_name(step: &mut Step) -> Option<&mut String> {
    match &mut step.action {
        Action::Join(join) => Some(&mut join.node.0),
        Action::Replace(replace) => Some(&mut replace.with.0),
        _ => None,
    }
}
