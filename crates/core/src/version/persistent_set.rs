//! A persistent set: a modified copy shares all unchanged subtrees with the original. It exists for speed and memory.
//!
//! Each write to a cart creates a new set that differs from the last by one element. The set is a binary trie
//! over the bits of its elements with short sorted lists as leaves. Its shape depends only on its contents, so two
//! sets with a common ancestor are compared and merged in time proportional to their differences (Okasaki and Gill,
//! "Fast Mergeable Integer Maps", 1998).

use std::borrow::Cow;
use std::cmp::Ordering;
use std::rc::Rc;

use smallvec::SmallVec;

/// The maximum number of elements in a leaf of the trie.
const LEAF_MAX: usize = 40;

/// A persistent sorted set. Each element packs an item into its upper 64 bits and a tag into its lower 64 bits.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct PersistentSet(Option<Node>);

/// A reference-counted subtree of the trie.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Node {
    /// A leaf with 1 to [`LEAF_MAX`] elements, in ascending order.
    Leaf(Rc<[u128]>),
    Branch(Rc<Fork>),
}
use Node::{Branch, Leaf};

#[derive(PartialEq, Eq, Debug)]
struct Fork {
    /// The highest bit in which the elements of this subtree differ. Elements with a 0 there are in the first child.
    bit: u32,
    len: u32,
    /// The number of distinct items in each child, ignoring tags.
    items: [u32; 2],
    first: u128,
    children: [Node; 2],
}

/// Extracts the item from an element that packs an item and a tag.
pub(super) fn unpack_item(element: u128) -> u64 {
    (element >> 64) as u64
}

/// Packs `item` with the tag 0, which gives the smallest possible element of that item.
pub(super) fn min_element(item: u64) -> u128 {
    u128::from(item) << 64
}

impl PersistentSet {
    /// The number of elements. An item counts once for each of its tags.
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |root| root.len())
    }

    /// The number of distinct items, ignoring tags.
    pub fn item_count(&self) -> usize {
        self.0.as_ref().map_or(0, |root| root.items())
    }

    /// The distinct item with the index `nth` in ascending order, counted from 0.
    pub fn nth_item(&self, mut nth: usize) -> Option<u64> {
        let mut node = self.0.as_ref().filter(|root| nth < root.items())?;
        while let Branch(fork) = node
            && fork.bit >= 64
        {
            let before = fork.items[0] as usize;
            node = &fork.children[usize::from(nth >= before)];
            nth -= if nth >= before { before } else { 0 };
        }
        match node {
            Leaf(leaf) => leaf
                .chunk_by(|element, next| unpack_item(*element) == unpack_item(*next))
                .nth(nth)
                .map(|group| unpack_item(group[0])),
            Branch(fork) => Some(unpack_item(fork.first)),
        }
    }

    /// Whether the set contains `element`.
    pub fn contains(&self, element: u128) -> bool {
        let Some(mut node) = self.0.as_ref() else { return false };
        loop {
            match node {
                Leaf(leaf) => return leaf.contains(&element),
                Branch(fork) => node = &fork.children[child_index(element, fork.bit)],
            }
        }
    }

    /// The smallest element of the set that is at least `element`.
    pub fn lower_bound(&self, element: u128) -> Option<u128> {
        let mut node = self.0.as_ref()?;
        let mut next_subtree = None;
        loop {
            match node {
                Leaf(leaf) => {
                    return leaf
                        .iter()
                        .copied()
                        .find(|stored| *stored >= element)
                        .or_else(|| next_subtree.map(Node::first));
                }
                Branch(fork) if element <= fork.first => return Some(fork.first),
                Branch(fork) if !fork.spans(element) => return next_subtree.map(Node::first),
                Branch(fork) if child_index(element, fork.bit) == 1 => node = &fork.children[1],
                Branch(fork) => (node, next_subtree) = (&fork.children[0], Some(&fork.children[1])),
            }
        }
    }

    /// The elements that pair `item` with any tag, in ascending order.
    pub fn item_elements(&self, item: u64) -> impl Iterator<Item = u128> {
        let matches_item = move |found: &u128| unpack_item(*found) == item;
        let next = move |last: &u128| self.lower_bound(last.checked_add(1)?).filter(matches_item);
        std::iter::successors(self.lower_bound(min_element(item)).filter(matches_item), next)
    }

    /// Adds an element.
    pub fn insert(&mut self, element: u128) {
        self.0 = Some(self.0.as_ref().map_or_else(|| Node::from_sorted(&[element]), |root| insert_into(root, element)));
    }

    /// Removes an element, if it is there.
    pub fn remove(&mut self, element: u128) {
        self.0 = self.0.as_ref().and_then(|root| remove_from(root, element));
    }

    /// Adds all elements of another set.
    pub fn merge(&mut self, other: &PersistentSet) {
        self.0 = match (&self.0, &other.0) {
            (Some(mine), Some(theirs)) => Some(union(mine, theirs)),
            (mine, theirs) => mine.as_ref().or(theirs.as_ref()).cloned(),
        };
    }

    /// Calls `visit` for each element that only one of the two sets has, with `true` if that set is `self`. The
    /// elements of each set are visited in ascending order.
    pub fn for_each_difference(&self, other: &PersistentSet, mut visit: impl FnMut(u128, bool)) {
        match (&self.0, &other.0) {
            (Some(mine), Some(theirs)) => differences(mine, theirs, &mut visit),
            (Some(mine), None) => mine.visit_all(&mut |element| visit(element, true)),
            (None, Some(theirs)) => theirs.visit_all(&mut |element| visit(element, false)),
            (None, None) => {}
        }
    }

    /// All elements of the set, in ascending order.
    pub fn elements(&self) -> Vec<u128> {
        self.0.as_ref().map_or_else(Vec::new, |root| root.list().into_owned())
    }
}

impl Ord for PersistentSet {
    /// Compares the sets lexicographically, as sorted lists.
    fn cmp(&self, other: &PersistentSet) -> Ordering {
        if self == other { Ordering::Equal } else { self.elements().cmp(&other.elements()) }
    }
}

impl PartialOrd for PersistentSet {
    fn partial_cmp(&self, other: &PersistentSet) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Node {
    fn len(&self) -> usize {
        match self {
            Leaf(leaf) => leaf.len(),
            Branch(fork) => fork.len as usize,
        }
    }

    fn items(&self) -> usize {
        match self {
            Leaf(leaf) => leaf.chunk_by(|element, next| unpack_item(*element) == unpack_item(*next)).count(),
            Branch(fork) if fork.bit < 64 => 1,
            Branch(fork) => (fork.items[0] + fork.items[1]) as usize,
        }
    }

    fn first(&self) -> u128 {
        match self {
            Leaf(leaf) => leaf[0],
            Branch(fork) => fork.first,
        }
    }

    /// All elements of this subtree, in ascending order.
    fn list(&self) -> Cow<'_, [u128]> {
        match self {
            Leaf(leaf) => Cow::Borrowed(leaf),
            Branch(_) => {
                let mut all = Vec::with_capacity(self.len());
                self.visit_all(&mut |element| all.push(element));
                Cow::Owned(all)
            }
        }
    }

    fn visit_all(&self, visit: &mut impl FnMut(u128)) {
        match self {
            Leaf(leaf) => leaf.iter().for_each(|element| visit(*element)),
            Branch(fork) => fork.children.iter().for_each(|child| child.visit_all(visit)),
        }
    }

    /// Builds a subtree from sorted elements.
    fn from_sorted(elements: &[u128]) -> Node {
        match elements {
            [first, .., last] if elements.len() > LEAF_MAX => {
                let bit = highest_bit(first ^ last);
                let (lower, upper) =
                    elements.split_at(elements.partition_point(|element| child_index(*element, bit) == 0));
                Node::from_children(bit, [lower, upper].map(Node::from_sorted))
            }
            _ => Leaf(elements.into()),
        }
    }

    /// Combines two subtrees whose elements first differ in `bit`. They become a single leaf if they fit.
    fn from_children(bit: u32, children: [Node; 2]) -> Node {
        let len = children[0].len() + children[1].len();
        if len <= LEAF_MAX {
            return Node::from_slices([&children[0].list(), &children[1].list()]);
        }
        let items = children.each_ref().map(|child| child.items() as u32);
        Branch(Rc::new(Fork { bit, len: len as u32, items, first: children[0].first(), children }))
    }

    /// Builds a subtree from slices whose concatenation is sorted.
    fn from_slices<const N: usize>(parts: [&[u128]; N]) -> Node {
        let mut all = SmallVec::<u128, { LEAF_MAX + 1 }>::new();
        for part in parts {
            all.extend(part);
        }
        Node::from_sorted(&all)
    }

    /// Whether both subtrees point to one allocation.
    fn same(&self, other: &Node) -> bool {
        match (self, other) {
            (Leaf(leaf), Leaf(other)) => Rc::ptr_eq(leaf, other),
            (Branch(fork), Branch(other)) => Rc::ptr_eq(fork, other),
            _ => false,
        }
    }
}

impl Fork {
    /// Whether `element` has the prefix that all elements of this subtree share above the branching bit.
    fn spans(&self, element: u128) -> bool {
        (element ^ self.first) >> self.bit <= 1
    }

    /// Returns this subtree with the child at `side` replaced by `new`. It avoids reading the other child, which is
    /// seldom in the CPU cache.
    fn with_child(self: &Rc<Fork>, side: usize, new: Node) -> Node {
        if new.same(&self.children[side]) {
            return Branch(Rc::clone(self));
        }
        let len = self.len as usize - self.children[side].len() + new.len();
        let mut items = self.items;
        items[side] = new.items() as u32;
        let (first, children) = match side {
            0 => (new.first(), [new, self.children[1].clone()]),
            _ => (self.first, [self.children[0].clone(), new]),
        };
        if len <= LEAF_MAX {
            return Node::from_children(self.bit, children);
        }
        Branch(Rc::new(Fork { bit: self.bit, len: len as u32, items, first, children }))
    }
}

/// The index of the highest set bit of `number`, which must not be 0.
fn highest_bit(number: u128) -> u32 {
    u128::BITS - 1 - number.leading_zeros()
}

/// The index of the child, 0 or 1, to which `element` belongs in a fork that branches on `bit`.
fn child_index(element: u128, bit: u32) -> usize {
    (element >> bit & 1) as usize
}

/// Combines two subtrees with disjoint prefixes under a new parent.
fn join(left: &Node, right: &Node) -> Node {
    let children = if left.first() < right.first() { [left, right] } else { [right, left] }.map(Node::clone);
    Node::from_children(highest_bit(left.first() ^ right.first()), children)
}

/// Returns the subtree with `element` added. The subtree is reused if it already has the element.
fn insert_into(node: &Node, element: u128) -> Node {
    match node {
        Leaf(leaf) => match leaf.binary_search(&element) {
            Ok(_) => node.clone(),
            Err(index) => Node::from_slices([&leaf[..index], &[element], &leaf[index..]]),
        },
        Branch(fork) if fork.spans(element) => {
            let side = child_index(element, fork.bit);
            fork.with_child(side, insert_into(&fork.children[side], element))
        }
        Branch(_) => join(node, &Node::from_sorted(&[element])),
    }
}

/// Returns the subtree `node` with all elements of the leaf `list` added.
fn insert_all(node: &Node, list: &Node) -> Node {
    // Two leaves usually have a common prefix that can be skipped, since newer elements are greater.
    let list = list.list();
    let prefix_len = if let Leaf(leaf) = node { common_prefix(leaf, &list) } else { 0 };
    list[prefix_len..].iter().fold(node.clone(), |all, element| insert_into(&all, *element))
}

fn common_prefix(left: &[u128], right: &[u128]) -> usize {
    left.iter().zip(right).take_while(|(left, right)| left == right).count()
}

/// Returns the subtree without `element`, or `None` if that leaves it empty.
fn remove_from(node: &Node, element: u128) -> Option<Node> {
    Some(match node {
        Leaf(leaf) => match leaf.binary_search(&element) {
            Ok(_) if leaf.len() == 1 => return None,
            Ok(index) => Node::from_slices([&leaf[..index], &leaf[index + 1..]]),
            Err(_) => node.clone(),
        },
        Branch(fork) => {
            let side = child_index(element, fork.bit);
            match remove_from(&fork.children[side], element) {
                Some(remaining) => fork.with_child(side, remaining),
                None => fork.children[1 - side].clone(),
            }
        }
    })
}

/// The union of two subtrees. A subtree that contains the other is reused.
fn union(left: &Node, right: &Node) -> Node {
    if left.same(right) {
        return left.clone();
    }
    let (wide, narrow) = wider_first(left, right);
    let (Branch(outer), Branch(inner)) = (wide, narrow) else { return insert_all(wide, narrow) };
    if !outer.spans(inner.first) {
        return join(wide, narrow);
    }
    if outer.bit > inner.bit {
        let side = child_index(inner.first, outer.bit);
        return outer.with_child(side, union(&outer.children[side], narrow));
    }
    let merged = [0, 1].map(|side| union(&outer.children[side], &inner.children[side]));
    let equals_union = |fork: &&Rc<Fork>| fork.children.iter().zip(&merged).all(|(child, merged)| child.same(merged));
    match [outer, inner].into_iter().find(equals_union) {
        Some(fork) => Branch(Rc::clone(fork)),
        None => Node::from_children(outer.bit, merged),
    }
}

/// Returns the two subtrees with the wider first. A fork is wider than a leaf or a fork on a lower bit, and a longer
/// leaf is wider than a shorter leaf.
fn wider_first<'a>(left: &'a Node, right: &'a Node) -> (&'a Node, &'a Node) {
    let width = |node: &Node| match node {
        Branch(fork) => (Some(fork.bit), 0),
        Leaf(leaf) => (None, leaf.len()),
    };
    if width(left) >= width(right) { (left, right) } else { (right, left) }
}

/// Calls `visit` for each element that only one of two subtrees has, with `true` if the element is in `left`.
fn differences(left: &Node, right: &Node, visit: &mut impl FnMut(u128, bool)) {
    if left.same(right) {
        return;
    }
    let (wide, narrow) = wider_first(left, right);
    match (wide, narrow) {
        (Branch(outer), Branch(inner)) if outer.spans(inner.first) => {
            let children = &outer.children;
            let wide_is_left = wide.same(left);
            for (side, wide_child) in children.iter().enumerate() {
                let narrow_child = if inner.bit == outer.bit { &inner.children[side] } else { narrow };
                if inner.bit != outer.bit && side != child_index(inner.first, outer.bit) {
                    wide_child.visit_all(&mut |element| visit(element, wide_is_left));
                } else if wide_is_left {
                    differences(wide_child, narrow_child, visit);
                } else {
                    differences(narrow_child, wide_child, visit);
                }
            }
        }
        // One side is a leaf, or the prefixes are disjoint, so the subtrees are compared as sorted lists.
        _ => {
            let [left, right] = [left, right].map(|node| node.list());
            let prefix_len = common_prefix(&left, &right);
            let [mut mine, mut theirs] = [&left[prefix_len..], &right[prefix_len..]];
            while let (Some(element), Some(right)) = (mine.first(), theirs.first()) {
                match element.cmp(right) {
                    Ordering::Less => visit(*element, true),
                    Ordering::Greater => visit(*right, false),
                    Ordering::Equal => {}
                }
                let is_mine = element <= right;
                let is_theirs = right <= element;
                mine = &mine[usize::from(is_mine)..];
                theirs = &theirs[usize::from(is_theirs)..];
            }
            for element in mine {
                visit(*element, true);
            }
            for element in theirs {
                visit(*element, false);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn set_from(elements: &BTreeSet<u128>) -> PersistentSet {
        let mut set = PersistentSet::default();
        for &element in elements.iter() {
            set.insert(element);
        }
        set
    }

    /// Generates small and large sets, whose elements differ in low bits, high bits or both.
    fn elements() -> impl Strategy<Value = BTreeSet<u128>> {
        let element = prop_oneof![
            0..16u128,
            Just(u128::MAX),
            (0..90u128, 0..3u128).prop_map(|(high, low)| high << 64 | low),
            (0..3u128, 0..90u128).prop_map(|(high, low)| high << 64 | low)
        ];
        prop_oneof![
            proptest::collection::btree_set(element.clone(), 0..2 * LEAF_MAX),
            proptest::collection::btree_set(element, 0..200)
        ]
    }

    proptest! {
        #[test]
        fn matches_btree_set(common in elements(), my_extra in elements(), other in elements()) {
            let extend_common = |extra: &BTreeSet<u128>| {
                let mut set = set_from(&common);
                extra.iter().for_each(|&element| set.insert(element));
                (set, &common | extra)
            };
            let ((mut mine, my_model), (theirs, their_model)) = (extend_common(&my_extra), extend_common(&other));
            prop_assert_eq!(mine.cmp(&theirs), my_model.iter().cmp(&their_model));
            let mut only_in = [BTreeSet::new(), BTreeSet::new()];
            mine.for_each_difference(&theirs, |element, is_mine| assert!(only_in[usize::from(is_mine)].insert(element)));
            prop_assert_eq!(&only_in, &[&their_model - &my_model, &my_model - &their_model]);
            mine.merge(&theirs);
            let all = &my_model | &their_model;
            prop_assert_eq!(mine.elements(), all.iter().copied().collect::<Vec<_>>());
            prop_assert_eq!((mine.len(), &mine), (all.len(), &set_from(&all)), "shape must depend only on contents");
            let items: BTreeSet<u64> = all.iter().map(|element| unpack_item(*element)).collect();
            let by_index = (0..=mine.item_count()).filter_map(|nth| mine.nth_item(nth));
            prop_assert_eq!(by_index.collect::<Vec<_>>(), items.iter().copied().collect::<Vec<_>>());
            for element in (0..16).chain(all.iter().flat_map(|element| [*element, element ^ 1 << 64])) {
                prop_assert_eq!(mine.contains(element), all.contains(&element));
                prop_assert_eq!(mine.lower_bound(element), all.range(element..).next().copied());
                let matches_item = all.iter().copied().filter(|other| unpack_item(*other) == unpack_item(element));
                prop_assert_eq!(mine.item_elements(unpack_item(element)).collect::<Vec<_>>(), matches_item.collect::<Vec<_>>());
            }
            other.iter().for_each(|&element| mine.remove(element));
            prop_assert_eq!(&mine, &set_from(&(&all - &other)), "shape must not depend on removed elements");
        }
    }

    #[test]
    fn merge_reuses_superset() {
        for (len, new) in [(1_000, 5_000), (1_000, 1_000), (20, 21), (60, 61)] {
            let subset = set_from(&BTreeSet::from_iter(0..len));
            let mut superset = subset.clone();
            superset.insert(new);
            for [mut merged, other] in [[subset.clone(), superset.clone()], [superset.clone(), subset]] {
                merged.merge(&other);
                assert!(merged.0.expect("set is non-empty").same(superset.0.as_ref().expect("set is non-empty")));
            }
        }
    }

    #[test]
    fn lower_bound_matches_linear_search() {
        let all: Vec<u128> = [70..170, 300..305, 600..800].into_iter().flatten().step_by(2).collect();
        let mut set = PersistentSet::default();
        for &element in all.iter() {
            set.insert(element);
        }
        for from in 0..1_100 {
            assert_eq!(set.lower_bound(from), all.iter().copied().find(|&element| element >= from), "from {from}");
        }
    }
}
