//! Adds a spare node modelled on a drill's victim.

use serde_json::{Value as Json, json};

use super::DrillContext;
use crate::decode::Decode;
use crate::spec::{Name, NodeEntry, NodeSpec, Nodes, Ring};

/// Returns the overrides that add a spare node like the victim, and the new node's name. `joins` is true if the spare
/// will join the ring rather than replace a node. On a ring with explicit tokens, it then gets tokens that are
/// allocated to balance ownership.
pub(super) fn spare_node_overrides(subject: &DrillContext<'_>, joins: bool) -> (Json, String) {
    let name_table = &subject.name_table;
    let mut names = (name_table.nodes.len() + 1..).map(|number| format!("n{number}"));
    let name = names.find(|name| name_table.node(name).is_none()).expect("there are numbers enough");
    let Nodes::List(mut nodes) = name_table.listed(subject.spec).cluster.nodes else {
        unreachable!("they were listed")
    };
    let template = nodes[name_table.node(&subject.victim.name).expect("it is a node")].0.clone();
    nodes.push(NodeEntry(NodeSpec { name: Name(name.clone()), member: false, ..template }));
    let mut overrides = json!({ "cluster.nodes": nodes.encode() });
    if subject.spec.cluster.spares > 0 {
        overrides["cluster.spares"] = json!(0);
    }
    if let (Ring::Tokens(_), true) = (&subject.spec.cluster.ring, joins) {
        // With random tokens, chance would decide the duration of the join.
        overrides["cluster.placement.tokens"] = json!("allocated");
    }
    (overrides, name)
}
