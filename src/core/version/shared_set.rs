//! A set whose copies share all but the paths to what differs.
//!
//! Each write of a cart has a set of its own, one element larger or smaller than the last. The set is a binary trie over
//! the bits of its elements with short sorted lists as leaves. Its shape depends on the elements alone, so two sets that
//! grew from one are compared and merged in the time that their differences take (Okasaki and Gill, "Fast Mergeable
//! Integer Maps", 1998).

use std::borrow::Cow;
use std::cmp::Ordering;
use std::rc::Rc;

/// The most elements in one list.
const FEW: usize = 32;

/// A set of pairs: an item in the upper half of the bits, a tag in the lower.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SharedSet(Option<Rc<Node>>);

#[derive(PartialEq, Eq, Debug)]
enum Node {
    /// Up to [`FEW`] elements, in order; at least one.
    Few(Vec<u128>),
    Many {
        /// The highest bit in which elements differ; those without it are the first half.
        bit: u32,
        len: u32,
        /// How many different items there are.
        items: u32,
        first: u128,
        halves: [Rc<Node>; 2],
    },
}
use Node::{Few, Many};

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
        while let Many { bit: 64.., halves, .. } = &**at {
            let before = halves[0].items();
            at = &halves[usize::from(nth >= before)];
            nth -= if nth >= before { before } else { 0 };
        }
        match &**at {
            Few(few) => few.chunk_by(|one, next| item_of(*one) == item_of(*next)).nth(nth).map(|same| item_of(same[0])),
            Many { first, .. } => Some(item_of(*first)),
        }
    }

    /// Whether it has an element.
    pub fn has(&self, element: u128) -> bool {
        self.from(element) == Some(element)
    }

    /// The least element that is not less than this one.
    pub fn from(&self, element: u128) -> Option<u128> {
        let (mut at, mut behind) = (self.0.as_deref()?, None);
        loop {
            match at {
                Few(few) => return few.get(few.partition_point(|own| *own < element)).copied().or(behind),
                Many { halves: [_, upper], .. } if upper.first() <= element => at = upper,
                Many { halves: [lower, upper], .. } => (at, behind) = (lower, Some(upper.first())),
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
        self.0 = Some(self.0.as_ref().map_or_else(|| Rc::new(Few(vec![element])), |root| with(root, element)));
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
            Many { len, .. } => *len as usize,
        }
    }

    fn items(&self) -> usize {
        match self {
            Few(few) => few.chunk_by(|one, next| item_of(*one) == item_of(*next)).count(),
            Many { items, .. } => *items as usize,
        }
    }

    fn first(&self) -> u128 {
        match self {
            Few(few) => few[0],
            Many { first, .. } => *first,
        }
    }

    /// All elements, in order.
    fn list(&self) -> Cow<'_, [u128]> {
        match self {
            Few(few) => Cow::Borrowed(few),
            Many { len, .. } => {
                let mut all = Vec::with_capacity(*len as usize);
                self.each(&mut |element| all.push(element));
                Cow::Owned(all)
            }
        }
    }

    fn each(&self, visit: &mut impl FnMut(u128)) {
        match self {
            Few(few) => few.iter().for_each(|element| visit(*element)),
            Many { halves, .. } => halves.iter().for_each(|half| half.each(visit)),
        }
    }

    /// A node of these elements, which are in order.
    fn of(elements: Vec<u128>) -> Rc<Node> {
        match &elements[..] {
            [first, .., last] if elements.len() > FEW => {
                let bit = highest(first ^ last);
                let (lower, upper) = elements.split_at(elements.partition_point(|element| half(*element, bit) == 0));
                Node::two(bit, [lower, upper].map(|half| Node::of(half.to_vec())))
            }
            _ => Rc::new(Few(elements)),
        }
    }

    /// A node of two halves, whose elements differ first in this bit.
    fn two(bit: u32, halves: [Rc<Node>; 2]) -> Rc<Node> {
        let len = halves[0].len() + halves[1].len();
        if len <= FEW {
            return Rc::new(Few([halves[0].list(), halves[1].list()].concat()));
        }
        let items = if bit < 64 { 1 } else { halves[0].items() + halves[1].items() };
        Rc::new(Many { bit, len: len as u32, items: items as u32, first: halves[0].first(), halves })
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

/// Whether an element agrees with all of a node above its bit.
fn belongs(element: u128, first: u128, bit: u32) -> bool {
    (element ^ first) >> bit <= 1
}

/// Two nodes whose elements have no half in common.
fn joined(one: &Rc<Node>, other: &Rc<Node>) -> Rc<Node> {
    let mut halves = [Rc::clone(one), Rc::clone(other)];
    halves.sort_by_key(|half| half.first());
    Node::two(highest(one.first() ^ other.first()), halves)
}

/// A node with one more element: the node itself if it has it.
fn with(node: &Rc<Node>, element: u128) -> Rc<Node> {
    match &**node {
        Few(few) => match few.binary_search(&element) {
            Ok(_) => Rc::clone(node),
            Err(at) => Node::of([&few[..at], &[element], &few[at..]].concat()),
        },
        Many { bit, first, halves, .. } if belongs(element, *first, *bit) => {
            let place = half(element, *bit);
            let grown = with(&halves[place], element);
            if Rc::ptr_eq(&grown, &halves[place]) { Rc::clone(node) } else { replaced(*bit, halves, place, grown) }
        }
        Many { .. } => joined(node, &Rc::new(Few(vec![element]))),
    }
}

/// A node with all elements of a list.
fn with_all(node: &Rc<Node>, list: &Node) -> Rc<Node> {
    list.list().iter().fold(Rc::clone(node), |all, element| with(&all, *element))
}

/// A node with another half.
fn replaced(bit: u32, halves: &[Rc<Node>; 2], place: usize, new: Rc<Node>) -> Rc<Node> {
    let mut halves = halves.clone();
    halves[place] = new;
    Node::two(bit, halves)
}

/// A node without an element; nothing if it was the last.
fn without(node: &Rc<Node>, element: u128) -> Option<Rc<Node>> {
    match &**node {
        Few(few) => match few.binary_search(&element) {
            Ok(_) if few.len() == 1 => None,
            Ok(at) => Some(Rc::new(Few([&few[..at], &few[at + 1..]].concat()))),
            Err(_) => Some(Rc::clone(node)),
        },
        Many { bit, halves, .. } => {
            let place = half(element, *bit);
            let Some(left) = without(&halves[place], element) else { return Some(Rc::clone(&halves[1 - place])) };
            let same = Rc::ptr_eq(&left, &halves[place]);
            Some(if same { Rc::clone(node) } else { replaced(*bit, halves, place, left) })
        }
    }
}

/// All elements of both: one of the two nodes itself if it has them all.
fn union(one: &Rc<Node>, other: &Rc<Node>) -> Rc<Node> {
    if Rc::ptr_eq(one, other) {
        return Rc::clone(one);
    }
    let (wide, narrow) = ordered(one, other);
    let Many { bit, first, halves, .. } = &**wide else { return with_all(wide, narrow) };
    match &**narrow {
        Few(_) => with_all(wide, narrow),
        Many { first: other, .. } if !belongs(*other, *first, *bit) => joined(wide, narrow),
        Many { bit: same, halves: theirs, .. } if same == bit => {
            let merged = [union(&halves[0], &theirs[0]), union(&halves[1], &theirs[1])];
            let is_all = |own: &[Rc<Node>; 2]| own.iter().zip(&merged).all(|(own, merged)| Rc::ptr_eq(own, merged));
            match [(wide, halves), (narrow, theirs)].into_iter().find(|(_, own)| is_all(own)) {
                Some((node, _)) => Rc::clone(node),
                None => Node::two(*bit, merged),
            }
        }
        Many { first: other, .. } => {
            let place = half(*other, *bit);
            let grown = union(&halves[place], narrow);
            if Rc::ptr_eq(&grown, &halves[place]) { Rc::clone(wide) } else { replaced(*bit, halves, place, grown) }
        }
    }
}

/// The node first whose elements differ in the higher bit; lists come last, the longer one before.
fn ordered<'a>(one: &'a Rc<Node>, other: &'a Rc<Node>) -> (&'a Rc<Node>, &'a Rc<Node>) {
    let width = |node: &Node| match node {
        Many { bit, .. } => (Some(*bit), 0),
        Few(few) => (None, few.len()),
    };
    if width(one) >= width(other) { (one, other) } else { (other, one) }
}

/// Visits the elements that only one of two nodes has, with whether it is the first.
fn differences(one: &Rc<Node>, other: &Rc<Node>, visit: &mut impl FnMut(u128, bool)) {
    if Rc::ptr_eq(one, other) {
        return;
    }
    let (wide, narrow) = ordered(one, other);
    match (&**wide, &**narrow) {
        (Many { bit, first, halves, .. }, Many { bit: same, first: other_first, halves: theirs, .. })
            if belongs(*other_first, *first, *bit) =>
        {
            let is_first = Rc::ptr_eq(wide, one);
            for place in 0..2 {
                let half_of_narrow = if same == bit { &theirs[place] } else { narrow };
                if same != bit && place != half(*other_first, *bit) {
                    halves[place].each(&mut |element| visit(element, is_first));
                } else if is_first {
                    differences(&halves[place], half_of_narrow, visit);
                } else {
                    differences(half_of_narrow, &halves[place], visit);
                }
            }
        }
        // Lists, or sets with little in common.
        _ => {
            let [one, other] = [one, other].map(|node| node.list());
            let [mut mine, mut theirs] = [&one[..], &other[..]];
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
            proptest::collection::btree_set(element.clone(), 0..24),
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
        for (len, new) in [(1_000, 5_000), (1_000, 1_000), (20, 21)] {
            let less = shared(&BTreeSet::from_iter(0..len));
            let mut more = less.clone();
            more.add(new);
            for [mut merged, other] in [[less.clone(), more.clone()], [more.clone(), less]] {
                merged.merge(&other);
                assert!(Rc::ptr_eq(&merged.0.expect("it has elements"), more.0.as_ref().expect("it has elements")));
            }
        }
    }
}
