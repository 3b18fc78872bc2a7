//! A new node beside the one that a drill hits.

use serde_json::{Value as Json, json};

use super::Subject;
use crate::scenario::decode::Decode;
use crate::scenario::spec::{Name, NodeEntry, NodeSpec, Nodes, Ring};

/// The fields that add a node like the victim, and its name. One that `joins` a ring of given tokens gets its own.
pub(super) fn with_spare(subject: &Subject<'_>, joins: bool) -> (Json, String) {
    let world = &subject.world;
    let mut names = (world.nodes.len() + 1..).map(|number| format!("n{number}"));
    let name = names.find(|name| world.node(name).is_none()).expect("there are numbers enough");
    let Nodes::List(mut nodes) = world.listed(subject.spec).cluster.nodes else { unreachable!("they were listed") };
    let like = nodes[world.node(&subject.victim.name).expect("it is a node")].0.clone();
    nodes.push(NodeEntry(NodeSpec { name: Name(name.clone()), member: false, ..like }));
    let mut set = json!({ "cluster.nodes": nodes.encode() });
    if subject.spec.cluster.spares > 0 {
        set["cluster.spares"] = json!(0);
    }
    if let (Ring::Tokens(_), true) = (&subject.spec.cluster.ring, joins) {
        // Random ones would decide the duration of the join.
        set["cluster.placement.tokens"] = json!("allocated");
    }
    (set, name)
}
