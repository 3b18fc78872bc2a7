//! A persistent set: a modified copy shares all unchanged subtrees with the original. It exists for speed and memory.
//!
//! Each write of a cart has a set of its own, one element larger or smaller than the last. The set is a binary trie
//! over the bits of its elements with short sorted lists as leaves. Its shape depends on the elements alone, so two
//! sets that grew from one are compared and merged in the time that their differences take (Okasaki and Gill, "Fast
//! Mergeable Integer Maps", 1998).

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
    halves: [Node; 2],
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
        let mut at = self.0.as_ref().filter(|root| nth < root.items())?;
        while let Branch(fork) = at
            && fork.bit >= 64
        {
            let before = fork.items[0] as usize;
            at = &fork.halves[usize::from(nth >= before)];
            nth -= if nth >= before { before } else { 0 };
        }
        match at {
            Leaf(leaf) => leaf
                .chunk_by(|element, next| unpack_item(*element) == unpack_item(*next))
                .nth(nth)
                .map(|same| unpack_item(same[0])),
            Branch(fork) => Some(unpack_item(fork.first)),
        }
    }

    /// Whether the set contains `element`.
    pub fn contains(&self, element: u128) -> bool {
        let Some(mut at) = self.0.as_ref() else { return false };
        loop {
            match at {
                Leaf(leaf) => return leaf.contains(&element),
                Branch(fork) => at = &fork.halves[half(element, fork.bit)],
            }
        }
    }

    /// The smallest element of the set that is at least `element`.
    pub fn lower_bound(&self, element: u128) -> Option<u128> {
        let mut at = self.0.as_ref()?;
        let mut behind = None;
        loop {
            match at {
                Leaf(leaf) => {
                    return leaf.iter().copied().find(|stored| *stored >= element).or_else(|| behind.map(Node::first));
                }
                Branch(fork) if element <= fork.first => return Some(fork.first),
                Branch(fork) if !fork.spans(element) => return behind.map(Node::first),
                Branch(fork) if half(element, fork.bit) == 1 => at = &fork.halves[1],
                Branch(fork) => (at, behind) = (&fork.halves[0], Some(&fork.halves[1])),
            }
        }
    }

    /// The elements that pair `item` with any tag, in ascending order.
    pub fn item_elements(&self, item: u64) -> impl Iterator<Item = u128> {
        let of_item = move |found: &u128| unpack_item(*found) == item;
        let next = move |last: &u128| self.lower_bound(last.checked_add(1)?).filter(of_item);
        std::iter::successors(self.lower_bound(min_element(item)).filter(of_item), next)
    }

    /// Adds an element.
    pub fn insert(&mut self, element: u128) {
        self.0 = Some(self.0.as_ref().map_or_else(|| Node::of(&[element]), |root| with(root, element)));
    }

    /// Removes an element, if it is there.
    pub fn remove(&mut self, element: u128) {
        self.0 = self.0.as_ref().and_then(|root| without(root, element));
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
            (Some(mine), None) => mine.each(&mut |element| visit(element, true)),
            (None, Some(theirs)) => theirs.each(&mut |element| visit(element, false)),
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
                self.each(&mut |element| all.push(element));
                Cow::Owned(all)
            }
        }
    }

    fn each(&self, visit: &mut impl FnMut(u128)) {
        match self {
            Leaf(leaf) => leaf.iter().for_each(|element| visit(*element)),
            Branch(fork) => fork.halves.iter().for_each(|half| half.each(visit)),
        }
    }

    /// Builds a subtree from sorted elements.
    fn of(elements: &[u128]) -> Node {
        match elements {
            [first, .., last] if elements.len() > LEAF_MAX => {
                let bit = highest_bit(first ^ last);
                let (lower, upper) = elements.split_at(elements.partition_point(|element| half(*element, bit) == 0));
                Node::two(bit, [lower, upper].map(Node::of))
            }
            _ => Leaf(elements.into()),
        }
    }

    /// Combines two subtrees whose elements first differ in `bit`. They become a single leaf if they fit.
    fn two(bit: u32, halves: [Node; 2]) -> Node {
        let len = halves[0].len() + halves[1].len();
        if len <= LEAF_MAX {
            return Node::of_parts([&halves[0].list(), &halves[1].list()]);
        }
        let items = halves.each_ref().map(|half| half.items() as u32);
        Branch(Rc::new(Fork { bit, len: len as u32, items, first: halves[0].first(), halves }))
    }

    /// Builds a subtree from slices whose concatenation is sorted.
    fn of_parts<const N: usize>(parts: [&[u128]; N]) -> Node {
        let mut all = SmallVec::<[u128; LEAF_MAX + 1]>::new();
        for part in parts {
            all.extend_from_slice(part);
        }
        Node::of(&all)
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

    /// Returns this subtree with the child at `place` replaced by `new`. It avoids reading the other child, which is
    /// seldom in the CPU cache.
    fn with_half(self: &Rc<Fork>, place: usize, new: Node) -> Node {
        if new.same(&self.halves[place]) {
            return Branch(Rc::clone(self));
        }
        let len = self.len as usize - self.halves[place].len() + new.len();
        let mut items = self.items;
        items[place] = new.items() as u32;
        let (first, halves) = match place {
            0 => (new.first(), [new, self.halves[1].clone()]),
            _ => (self.first, [self.halves[0].clone(), new]),
        };
        if len <= LEAF_MAX {
            return Node::two(self.bit, halves);
        }
        Branch(Rc::new(Fork { bit: self.bit, len: len as u32, items, first, halves }))
    }
}

/// The index of the highest set bit of `number`, which must not be 0.
fn highest_bit(number: u128) -> u32 {
    u128::BITS - 1 - number.leading_zeros()
}

/// The index of the child, 0 or 1, to which `element` belongs in a fork that branches on `bit`.
fn half(element: u128, bit: u32) -> usize {
    (element >> bit & 1) as usize
}

/// Combines two subtrees with disjoint prefixes under a new parent.
fn joined(left: &Node, right: &Node) -> Node {
    let halves = if left.first() < right.first() { [left, right] } else { [right, left] }.map(Node::clone);
    Node::two(highest_bit(left.first() ^ right.first()), halves)
}

/// Returns the subtree with `element` added. The subtree is reused if it already has the element.
fn with(node: &Node, element: u128) -> Node {
    match node {
        Leaf(leaf) => match leaf.binary_search(&element) {
            Ok(_) => node.clone(),
            Err(at) => Node::of_parts([&leaf[..at], &[element], &leaf[at..]]),
        },
        Branch(fork) if fork.spans(element) => {
            let place = half(element, fork.bit);
            fork.with_half(place, with(&fork.halves[place], element))
        }
        Branch(_) => joined(node, &Node::of(&[element])),
    }
}

/// Returns the subtree `node` with all elements of the leaf `list` added.
fn with_all(node: &Node, list: &Node) -> Node {
    // Two leaves usually have a common prefix that can be skipped, since newer elements are greater.
    let list = list.list();
    let alike = if let Leaf(leaf) = node { common_prefix(leaf, &list) } else { 0 };
    list[alike..].iter().fold(node.clone(), |all, element| with(&all, *element))
}

fn common_prefix(left: &[u128], right: &[u128]) -> usize {
    left.iter().zip(right).take_while(|(left, right)| left == right).count()
}

/// Returns the subtree without `element`, or `None` if that leaves it empty.
fn without(node: &Node, element: u128) -> Option<Node> {
    Some(match node {
        Leaf(leaf) => match leaf.binary_search(&element) {
            Ok(_) if leaf.len() == 1 => return None,
            Ok(at) => Node::of_parts([&leaf[..at], &leaf[at + 1..]]),
            Err(_) => node.clone(),
        },
        Branch(fork) => {
            let place = half(element, fork.bit);
            match without(&fork.halves[place], element) {
                Some(left) => fork.with_half(place, left),
                None => fork.halves[1 - place].clone(),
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
    let (Branch(outer), Branch(inner)) = (wide, narrow) else { return with_all(wide, narrow) };
    if !outer.spans(inner.first) {
        return joined(wide, narrow);
    }
    if outer.bit > inner.bit {
        let place = half(inner.first, outer.bit);
        return outer.with_half(place, union(&outer.halves[place], narrow));
    }
    let merged = [0, 1].map(|place| union(&outer.halves[place], &inner.halves[place]));
    let is_all = |fork: &&Rc<Fork>| fork.halves.iter().zip(&merged).all(|(half, merged)| half.same(merged));
    match [outer, inner].into_iter().find(is_all) {
        Some(fork) => Branch(Rc::clone(fork)),
        None => Node::two(outer.bit, merged),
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
            let halves = &outer.halves;
            let is_first = wide.same(left);
            for (place, half_of_wide) in halves.iter().enumerate() {
                let half_of_narrow = if inner.bit == outer.bit { &inner.halves[place] } else { narrow };
                if inner.bit != outer.bit && place != half(inner.first, outer.bit) {
                    half_of_wide.each(&mut |element| visit(element, is_first));
                } else if is_first {
                    differences(half_of_wide, half_of_narrow, visit);
                } else {
                    differences(half_of_narrow, half_of_wide, visit);
                }
            }
        }
        // One side is a leaf, or the prefixes are disjoint, so the subtrees are compared as sorted lists.
        _ => {
            let [left, right] = [left, right].map(|node| node.list());
            let alike = common_prefix(&left, &right);
            let [mut mine, mut theirs] = [&left[alike..], &right[alike..]];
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

    fn shared(elements: &BTreeSet<u128>) -> PersistentSet {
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
        fn it_is_a_sorted_set(common in elements(), one in elements(), other in elements()) {
            let grown = |own: &BTreeSet<u128>| {
                let mut set = shared(&common);
                own.iter().for_each(|&element| set.insert(element));
                (set, &common | own)
            };
            let ((mut mine, my_own), (theirs, their_own)) = (grown(&one), grown(&other));
            prop_assert_eq!(mine.cmp(&theirs), my_own.iter().cmp(&their_own));
            let mut apart = [BTreeSet::new(), BTreeSet::new()];
            mine.for_each_difference(&theirs, |element, is_mine| assert!(apart[usize::from(is_mine)].insert(element)));
            prop_assert_eq!(&apart, &[&their_own - &my_own, &my_own - &their_own]);
            mine.merge(&theirs);
            let all = &my_own | &their_own;
            prop_assert_eq!(mine.elements(), Vec::from_iter(all.iter().copied()));
            prop_assert_eq!((mine.len(), &mine), (all.len(), &shared(&all)), "its shape depends on its elements alone");
            let items: BTreeSet<u64> = all.iter().map(|element| unpack_item(*element)).collect();
            let by_place = (0..=mine.item_count()).filter_map(|nth| mine.nth_item(nth));
            prop_assert_eq!(by_place.collect::<Vec<_>>(), Vec::from_iter(items.iter().copied()));
            for element in (0..16).chain(all.iter().flat_map(|element| [*element, element ^ 1 << 64])) {
                prop_assert_eq!(mine.contains(element), all.contains(&element));
                prop_assert_eq!(mine.lower_bound(element), all.range(element..).next().copied());
                let of_item = all.iter().copied().filter(|other| unpack_item(*other) == unpack_item(element));
                prop_assert_eq!(mine.item_elements(unpack_item(element)).collect::<Vec<_>>(), of_item.collect::<Vec<_>>());
            }
            other.iter().for_each(|&element| mine.remove(element));
            prop_assert_eq!(&mine, &shared(&(&all - &other)), "nor on what it once had");
        }
    }

    #[test]
    fn a_merge_reuses_the_superset() {
        for (len, new) in [(1_000, 5_000), (1_000, 1_000), (20, 21), (60, 61)] {
            let less = shared(&BTreeSet::from_iter(0..len));
            let mut more = less.clone();
            more.insert(new);
            for [mut merged, other] in [[less.clone(), more.clone()], [more.clone(), less]] {
                merged.merge(&other);
                assert!(merged.0.expect("it has elements").same(more.0.as_ref().expect("it has elements")));
            }
        }
    }

    #[test]
    fn the_next_element_is_found_from_before_between_and_behind_all_others() {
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
