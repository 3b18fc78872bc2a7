//! A set whose copies share all but the paths to what differs.
//!
//! Each write of a cart has a set of its own, one element larger or smaller than the last. The set is a binary trie over
//! the bits of its elements with short sorted lists as leaves. Its shape depends on the elements alone, so two sets that
//! grew from one are compared and merged in the time that their differences take (Okasaki and Gill, "Fast Mergeable
//! Integer Maps", 1998).

use std::borrow::Cow;
use std::cmp::Ordering;
use std::rc::Rc;

use smallvec::SmallVec;

/// The most elements in one list.
const FEW: usize = 40;

/// A set of pairs: an item in the upper half of the bits, a tag in the lower.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SharedSet(Option<Node>);

/// A handle of a part of a set.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Node {
    /// Up to [`FEW`] elements, in order; at least one.
    Few(Rc<[u128]>),
    Many(Rc<Fork>),
}
use Node::{Few, Many};

#[derive(PartialEq, Eq, Debug)]
struct Fork {
    /// The highest bit in which elements differ; those without it are the first half.
    bit: u32,
    len: u32,
    /// How many different items there are in each half.
    items: [u32; 2],
    first: u128,
    halves: [Node; 2],
}

/// The item of an element.
pub(super) fn item_of(element: u128) -> u64 {
    (element >> 64) as u64
}

/// The first element that an item can have.
pub(super) fn first_of(item: u64) -> u128 {
    u128::from(item) << 64
}

impl SharedSet {
    /// How many elements there are.
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |root| root.len())
    }

    /// How many different items there are.
    pub fn items(&self) -> usize {
        self.0.as_ref().map_or(0, |root| root.items())
    }

    /// An item by its place in the order of different ones.
    pub fn nth_item(&self, mut nth: usize) -> Option<u64> {
        let mut at = self.0.as_ref().filter(|root| nth < root.items())?;
        while let Many(fork) = at
            && fork.bit >= 64
        {
            let before = fork.items[0] as usize;
            at = &fork.halves[usize::from(nth >= before)];
            nth -= if nth >= before { before } else { 0 };
        }
        match at {
            Few(few) => few.chunk_by(|one, next| item_of(*one) == item_of(*next)).nth(nth).map(|same| item_of(same[0])),
            Many(fork) => Some(item_of(fork.first)),
        }
    }

    /// Whether it has an element.
    pub fn has(&self, element: u128) -> bool {
        let Some(mut at) = self.0.as_ref() else { return false };
        loop {
            match at {
                Few(few) => return few.contains(&element),
                Many(fork) => at = &fork.halves[half(element, fork.bit)],
            }
        }
    }

    /// The least element that is not less than this one.
    pub fn from(&self, element: u128) -> Option<u128> {
        let (mut at, mut behind) = (self.0.as_ref()?, None);
        loop {
            match at {
                Few(few) => return few.iter().copied().find(|own| *own >= element).or_else(|| behind.map(Node::first)),
                Many(fork) if element <= fork.first => return Some(fork.first),
                Many(fork) if !fork.spans(element) => return behind.map(Node::first),
                Many(fork) if half(element, fork.bit) == 1 => at = &fork.halves[1],
                Many(fork) => (at, behind) = (&fork.halves[0], Some(&fork.halves[1])),
            }
        }
    }

    /// The elements of an item.
    pub fn of_item(&self, item: u64) -> impl Iterator<Item = u128> {
        let of_item = move |found: &u128| item_of(*found) == item;
        let next = move |last: &u128| self.from(last.checked_add(1)?).filter(of_item);
        std::iter::successors(self.from(first_of(item)).filter(of_item), next)
    }

    /// Adds an element.
    pub fn add(&mut self, element: u128) {
        self.0 = Some(self.0.as_ref().map_or_else(|| Node::of(&[element]), |root| with(root, element)));
    }

    /// Removes an element, if it is there.
    pub fn remove(&mut self, element: u128) {
        self.0 = self.0.as_ref().and_then(|root| without(root, element));
    }

    /// Adds all elements of another set.
    pub fn merge(&mut self, other: &SharedSet) {
        self.0 = match (&self.0, &other.0) {
            (Some(mine), Some(theirs)) => Some(union(mine, theirs)),
            (mine, theirs) => mine.as_ref().or(theirs.as_ref()).cloned(),
        };
    }

    /// Visits the elements that only one of two sets has: those of each in order, with whether it is this one.
    pub fn differences(&self, other: &SharedSet, mut visit: impl FnMut(u128, bool)) {
        match (&self.0, &other.0) {
            (Some(mine), Some(theirs)) => differences(mine, theirs, &mut visit),
            (Some(mine), None) => mine.each(&mut |element| visit(element, true)),
            (None, Some(theirs)) => theirs.each(&mut |element| visit(element, false)),
            (None, None) => {}
        }
    }

    /// All elements, in order.
    pub fn elements(&self) -> Vec<u128> {
        self.0.as_ref().map_or_else(Vec::new, |root| root.list().into_owned())
    }
}

impl Ord for SharedSet {
    /// By the first element that differs, as sorted lists.
    fn cmp(&self, other: &SharedSet) -> Ordering {
        if self == other { Ordering::Equal } else { self.elements().cmp(&other.elements()) }
    }
}

impl PartialOrd for SharedSet {
    fn partial_cmp(&self, other: &SharedSet) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Node {
    fn len(&self) -> usize {
        match self {
            Few(few) => few.len(),
            Many(fork) => fork.len as usize,
        }
    }

    fn items(&self) -> usize {
        match self {
            Few(few) => few.chunk_by(|one, next| item_of(*one) == item_of(*next)).count(),
            Many(fork) if fork.bit < 64 => 1,
            Many(fork) => (fork.items[0] + fork.items[1]) as usize,
        }
    }

    fn first(&self) -> u128 {
        match self {
            Few(few) => few[0],
            Many(fork) => fork.first,
        }
    }

    /// All elements, in order.
    fn list(&self) -> Cow<'_, [u128]> {
        match self {
            Few(few) => Cow::Borrowed(few),
            Many(_) => {
                let mut all = Vec::with_capacity(self.len());
                self.each(&mut |element| all.push(element));
                Cow::Owned(all)
            }
        }
    }

    fn each(&self, visit: &mut impl FnMut(u128)) {
        match self {
            Few(few) => few.iter().for_each(|element| visit(*element)),
            Many(fork) => fork.halves.iter().for_each(|half| half.each(visit)),
        }
    }

    /// A node of these elements, which are in order.
    fn of(elements: &[u128]) -> Node {
        match elements {
            [first, .., last] if elements.len() > FEW => {
                let bit = highest(first ^ last);
                let (lower, upper) = elements.split_at(elements.partition_point(|element| half(*element, bit) == 0));
                Node::two(bit, [lower, upper].map(Node::of))
            }
            _ => Few(elements.into()),
        }
    }

    /// A node of two halves, whose elements differ first in this bit.
    fn two(bit: u32, halves: [Node; 2]) -> Node {
        let len = halves[0].len() + halves[1].len();
        if len <= FEW {
            return Node::of_parts([&halves[0].list(), &halves[1].list()]);
        }
        let items = halves.each_ref().map(|half| half.items() as u32);
        Many(Rc::new(Fork { bit, len: len as u32, items, first: halves[0].first(), halves }))
    }

    /// A node of these lists, one behind the other.
    fn of_parts<const N: usize>(parts: [&[u128]; N]) -> Node {
        let mut all = SmallVec::<[u128; FEW + 1]>::new();
        parts.into_iter().for_each(|part| all.extend_from_slice(part));
        Node::of(&all)
    }

    /// Whether both are handles of the same object.
    fn same(&self, other: &Node) -> bool {
        match (self, other) {
            (Few(one), Few(other)) => Rc::ptr_eq(one, other),
            (Many(one), Many(other)) => Rc::ptr_eq(one, other),
            _ => false,
        }
    }
}

impl Fork {
    /// Whether an element agrees with all of these above the bit.
    fn spans(&self, element: u128) -> bool {
        (element ^ self.first) >> self.bit <= 1
    }

    /// The node with another half. The half that stays is not read, since it is seldom in the caches.
    fn with_half(self: &Rc<Fork>, place: usize, new: Node) -> Node {
        if new.same(&self.halves[place]) {
            return Many(Rc::clone(self));
        }
        let len = self.len as usize - self.halves[place].len() + new.len();
        let mut items = self.items;
        items[place] = new.items() as u32;
        let (first, halves) = match place {
            0 => (new.first(), [new, self.halves[1].clone()]),
            _ => (self.first, [self.halves[0].clone(), new]),
        };
        if len <= FEW {
            return Node::two(self.bit, halves);
        }
        Many(Rc::new(Fork { bit: self.bit, len: len as u32, items, first, halves }))
    }
}

/// The highest bit of a number that is not 0.
fn highest(number: u128) -> u32 {
    u128::BITS - 1 - number.leading_zeros()
}

/// Which half of a node an element belongs to.
fn half(element: u128, bit: u32) -> usize {
    (element >> bit & 1) as usize
}

/// Two nodes whose elements have no half in common.
fn joined(one: &Node, other: &Node) -> Node {
    let halves = if one.first() < other.first() { [one, other] } else { [other, one] }.map(Node::clone);
    Node::two(highest(one.first() ^ other.first()), halves)
}

/// A node with one more element: the node itself if it has it.
fn with(node: &Node, element: u128) -> Node {
    match node {
        Few(few) => match few.binary_search(&element) {
            Ok(_) => node.clone(),
            Err(at) => Node::of_parts([&few[..at], &[element], &few[at..]]),
        },
        Many(fork) if fork.spans(element) => {
            let place = half(element, fork.bit);
            fork.with_half(place, with(&fork.halves[place], element))
        }
        Many(_) => joined(node, &Node::of(&[element])),
    }
}

/// A node with all elements of a list.
fn with_all(node: &Node, list: &Node) -> Node {
    // Two lists mostly begin alike, since newer elements are greater.
    let list = list.list();
    let alike = if let Few(few) = node { common_prefix(few, &list) } else { 0 };
    list[alike..].iter().fold(node.clone(), |all, element| with(&all, *element))
}

fn common_prefix(one: &[u128], other: &[u128]) -> usize {
    one.iter().zip(other).take_while(|(one, other)| one == other).count()
}

/// A node without an element; nothing if it was the last.
fn without(node: &Node, element: u128) -> Option<Node> {
    Some(match node {
        Few(few) => match few.binary_search(&element) {
            Ok(_) if few.len() == 1 => return None,
            Ok(at) => Node::of_parts([&few[..at], &few[at + 1..]]),
            Err(_) => node.clone(),
        },
        Many(fork) => {
            let place = half(element, fork.bit);
            match without(&fork.halves[place], element) {
                Some(left) => fork.with_half(place, left),
                None => fork.halves[1 - place].clone(),
            }
        }
    })
}

/// All elements of both: one of the two nodes itself if it has them all.
fn union(one: &Node, other: &Node) -> Node {
    if one.same(other) {
        return one.clone();
    }
    let (wide, narrow) = ordered(one, other);
    let (Many(outer), Many(inner)) = (wide, narrow) else { return with_all(wide, narrow) };
    if !outer.spans(inner.first) {
        return joined(wide, narrow);
    }
    if outer.bit > inner.bit {
        let place = half(inner.first, outer.bit);
        return outer.with_half(place, union(&outer.halves[place], narrow));
    }
    let merged = [0, 1].map(|place| union(&outer.halves[place], &inner.halves[place]));
    let is_all = |fork: &&Rc<Fork>| fork.halves.iter().zip(&merged).all(|(own, merged)| own.same(merged));
    match [outer, inner].into_iter().find(is_all) {
        Some(fork) => Many(Rc::clone(fork)),
        None => Node::two(outer.bit, merged),
    }
}

/// The node first whose elements differ in the higher bit; lists come last, the longer one before.
fn ordered<'a>(one: &'a Node, other: &'a Node) -> (&'a Node, &'a Node) {
    let width = |node: &Node| match node {
        Many(fork) => (Some(fork.bit), 0),
        Few(few) => (None, few.len()),
    };
    if width(one) >= width(other) { (one, other) } else { (other, one) }
}

/// Visits the elements that only one of two nodes has, with whether it is the first.
fn differences(one: &Node, other: &Node, visit: &mut impl FnMut(u128, bool)) {
    if one.same(other) {
        return;
    }
    let (wide, narrow) = ordered(one, other);
    match (wide, narrow) {
        (Many(outer), Many(inner)) if outer.spans(inner.first) => {
            let (halves, is_first) = (&outer.halves, wide.same(one));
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
        // Lists, or sets with little in common.
        _ => {
            let [one, other] = [one, other].map(|node| node.list());
            let alike = common_prefix(&one, &other);
            let [mut mine, mut theirs] = [&one[alike..], &other[alike..]];
            while let (Some(own), Some(other)) = (mine.first(), theirs.first()) {
                match own.cmp(other) {
                    Ordering::Less => visit(*own, true),
                    Ordering::Greater => visit(*other, false),
                    Ordering::Equal => {}
                }
                let (is_mine, is_theirs) = (own <= other, other <= own);
                (mine, theirs) = (&mine[usize::from(is_mine)..], &theirs[usize::from(is_theirs)..]);
            }
            mine.iter().for_each(|element| visit(*element, true));
            theirs.iter().for_each(|element| visit(*element, false));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn shared(elements: &BTreeSet<u128>) -> SharedSet {
        let mut set = SharedSet::default();
        elements.iter().for_each(|&element| set.add(element));
        set
    }

    /// Close and far ones, and few or many of them.
    fn elements() -> impl Strategy<Value = BTreeSet<u128>> {
        let element = prop_oneof![
            0..16u128,
            Just(u128::MAX),
            (0..90u128, 0..3u128).prop_map(|(high, low)| high << 64 | low),
            (0..3u128, 0..90u128).prop_map(|(high, low)| high << 64 | low)
        ];
        prop_oneof![
            proptest::collection::btree_set(element.clone(), 0..2 * FEW),
            proptest::collection::btree_set(element, 0..200)
        ]
    }

    proptest! {
        #[test]
        fn it_is_a_sorted_set(common in elements(), one in elements(), other in elements()) {
            let grown = |own: &BTreeSet<u128>| {
                let mut set = shared(&common);
                own.iter().for_each(|&element| set.add(element));
                (set, &common | own)
            };
            let ((mut mine, my_own), (theirs, their_own)) = (grown(&one), grown(&other));
            prop_assert_eq!(mine.cmp(&theirs), my_own.iter().cmp(&their_own));
            let mut apart = [BTreeSet::new(), BTreeSet::new()];
            mine.differences(&theirs, |element, is_mine| assert!(apart[usize::from(is_mine)].insert(element)));
            prop_assert_eq!(&apart, &[&their_own - &my_own, &my_own - &their_own]);
            mine.merge(&theirs);
            let all = &my_own | &their_own;
            prop_assert_eq!(mine.elements(), Vec::from_iter(all.iter().copied()));
            prop_assert_eq!((mine.len(), &mine), (all.len(), &shared(&all)), "its shape depends on its elements alone");
            let items: BTreeSet<u64> = all.iter().map(|element| item_of(*element)).collect();
            let by_place = (0..=mine.items()).filter_map(|nth| mine.nth_item(nth));
            prop_assert_eq!(by_place.collect::<Vec<_>>(), Vec::from_iter(items.iter().copied()));
            for element in (0..16).chain(all.iter().flat_map(|element| [*element, element ^ 1 << 64])) {
                prop_assert_eq!(mine.has(element), all.contains(&element));
                prop_assert_eq!(mine.from(element), all.range(element..).next().copied());
                let of_item = all.iter().copied().filter(|other| item_of(*other) == item_of(element));
                prop_assert_eq!(mine.of_item(item_of(element)).collect::<Vec<_>>(), of_item.collect::<Vec<_>>());
            }
            other.iter().for_each(|&element| mine.remove(element));
            prop_assert_eq!(&mine, &shared(&(&all - &other)), "nor on what it once had");
        }
    }

    #[test]
    fn what_has_all_is_not_built_again() {
        for (len, new) in [(1_000, 5_000), (1_000, 1_000), (20, 21), (60, 61)] {
            let less = shared(&BTreeSet::from_iter(0..len));
            let mut more = less.clone();
            more.add(new);
            for [mut merged, other] in [[less.clone(), more.clone()], [more.clone(), less]] {
                merged.merge(&other);
                assert!(merged.0.expect("it has elements").same(more.0.as_ref().expect("it has elements")));
            }
        }
    }

    #[test]
    fn the_next_element_is_found_from_before_between_and_behind_all_others() {
        let all: Vec<u128> = [70..170, 300..305, 600..800].into_iter().flatten().step_by(2).collect();
        let mut set = SharedSet::default();
        all.iter().for_each(|&element| set.add(element));
        for from in 0..1_100 {
            assert_eq!(set.from(from), all.iter().copied().find(|&element| element >= from), "from {from}");
        }
    }
}
