//! A new node beside the one that a drill hits.

use serde_json::{Value as Json, json};

use super::Subject;
use crate::kernel::sort;
use crate::scenario::decode::Decode;
use crate::scenario::spec::{Name, NodeEntry, NodeSpec, Nodes, Position, Ring, Token};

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
        set[format!("cluster.ring.tokens.{name}")] = fair_tokens(subject).encode();
    }
    (set, name)
}

/// As many tokens as the victim has, which take an equal share from the nodes of its rack, as an allocator does. Random
/// ones would decide the duration of the join.
fn fair_tokens(subject: &Subject<'_>) -> Vec<Token> {
    let Ring::Tokens(tokens) = &subject.spec.cluster.ring else { return Vec::new() };
    let of = |name: &str| tokens.get(name).into_iter().flatten().map(|token| token.0.0);
    let peers = subject.neighbours().filter(|node| node.rack == subject.victim.rack && node.capacity > 0.0);
    let peers: Vec<Vec<u128>> = peers.map(|node| of(&node.name).collect()).collect();
    let mut all: Vec<u128> = peers.concat();
    sort::ascending(&mut all);
    // A range as its start and its length. A single token has the whole ring.
    let range = |end: &u128| {
        let start = all[all.partition_point(|token| token < end).checked_sub(1).unwrap_or(all.len() - 1)];
        (start, end.wrapping_sub(start).wrapping_sub(1))
    };
    let longest_first = |own: &Vec<u128>| {
        let mut ranges: Vec<(u128, u128)> = own.iter().map(range).collect();
        sort::by_key(&mut ranges, |(_, length)| std::cmp::Reverse(*length));
        ranges
    };
    let ranges: Vec<Vec<(u128, u128)>> = peers.iter().map(longest_first).collect();
    let count = of(&subject.victim.name).count();
    let split = (0..count).flat_map(|rank| ranges.iter().filter_map(move |own| own.get(rank))).take(count);
    let split: Vec<&(u128, u128)> = split.collect();
    let covered: f64 = split.iter().map(|(_, length)| *length as f64 / u128::MAX as f64).sum();
    let part = (1.0 / (peers.len() + 1) as f64 / covered).min(0.9);
    let is_taken = |position: &u128| tokens.iter().any(|(_, own)| own.iter().any(|token| token.0.0 == *position));
    let token = |(start, length): &&(u128, u128)| {
        let mut free = (0..).map(|step| start.wrapping_add((*length as f64 * part) as u128).wrapping_add(step));
        Token(Position(free.find(|position| !is_taken(position)).expect("the ring has room")))
    };
    split.iter().map(token).collect()
}
