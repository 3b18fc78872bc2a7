//! Tokens that are chosen to even out the shares of nodes, as Cassandra 4 and 5 do with
//! `allocate_tokens_for_local_replication_factor: 3`.
//!
//! The algorithm is not Cassandra's, but balances equally well (`docs/stores.md`). Nodes are added one by one. Each
//! token is the one of several random positions that leaves the smallest sum of squared shares. Each region is balanced
//! separately.

use std::collections::BTreeMap;

use super::layout::{Config, RingKind, generated_token_counts};
use crate::kernel::ids::NodeId;
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::sort;

/// The replication factor for which tokens are optimised, regardless of the keyspace's actual factor.
const COPIES: usize = 3;
/// The number of random positions that are tried for each token.
const CANDIDATES: usize = 32;
const CIRCLE: f64 = u64::MAX as f64;

/// Replaces the random tokens of a configuration by tokens chosen to balance ownership, like Cassandra's token
/// allocation. Explicit tokens are kept. Strategies whose ranges are not bounded by tokens are returned unchanged.
pub fn with_allocated_tokens(config: Config) -> Config {
    let mut tokens = match &config.kind {
        RingKind::RandomTokens { .. } => BTreeMap::new(),
        RingKind::Tokens(given) => given.clone(),
        _ => return config,
    };
    let counts = generated_token_counts(&config);
    let is_member = |node: NodeId| config.initial_members.contains(&node);
    let mut regions: BTreeMap<u32, Vec<NodeId>> = BTreeMap::new();
    for (node, spec) in (0..).map(NodeId).zip(&config.nodes).filter(|(_, spec)| spec.capacity > 0.0) {
        regions.entry(spec.region).or_default().push(node);
    }
    for nodes in regions.values().filter(|nodes| nodes.iter().any(|node| counts[node.index()] > 0)) {
        let rack = |node: NodeId| config.nodes[node.index()].rack;
        // The initial members get their tokens first, round robin over the racks. The spare nodes follow by id.
        let mut sizes: BTreeMap<u32, usize> = BTreeMap::new();
        let mut turns: Vec<(bool, usize, NodeId)> = Vec::new();
        for &node in nodes {
            let turn =
                if is_member(node) { *sizes.entry(rack(node)).and_modify(|size| *size += 1).or_default() } else { 0 };
            turns.push((!is_member(node), turn, node));
        }
        sort::ascending(&mut turns);
        // With exactly three racks, each rack holds one replica and is balanced separately. With more, replicas go to
        // distinct racks, and with fewer to distinct nodes.
        let are_apart = sizes.len() == COPIES;
        let has_racks = sizes.len() > COPIES;
        let mut circles: BTreeMap<u32, Circle> = BTreeMap::new();
        for (_, _, node) in turns {
            let (circle_id, copies) = if are_apart { (rack(node), 1) } else { (0, COPIES) };
            let circle = circles.entry(circle_id).or_insert_with(|| Circle::new(copies));
            let domain = if has_racks { rack(node) } else { node.0 };
            match (counts[node.index()], tokens.get(&node)) {
                (0, Some(given)) if is_member(node) => circle.add_given(domain, given),
                (0, _) => {}
                (count, _) => {
                    let mut stream = Stream::new(config.seed, Purpose::Placement, u64::from(node.0));
                    tokens.insert(node, circle.allocate(domain, count, &mut stream));
                }
            }
        }
    }
    Config { kind: RingKind::Tokens(tokens), ..config }
}

/// A token in a circular doubly linked list that is ordered by position.
#[derive(Clone, Copy)]
struct Token {
    at: u64,
    owner: usize,
    previous: usize,
    next: usize,
}

/// A node that takes part in token allocation.
struct Owner {
    /// The node's failure domain: its rack, or its own id if racks are ignored. No two replicas share a domain.
    domain: u32,
    tokens: u32,
    /// The fraction of the key space that the node stores, as primary or other replica.
    share: f64,
}

/// The token ring of a group of nodes that are balanced together. A position is the upper 64 bits of a token.
struct Circle {
    copies: usize,
    tokens: Vec<Token>,
    by_position: BTreeMap<u64, usize>,
    owners: Vec<Owner>,
    domains: Vec<u32>,
}

/// A node's index and its failure domain.
type Replica = (u32, u32);

/// The nodes that store a range, in clockwise order.
#[derive(Clone, Copy, PartialEq, Default)]
struct Replicas {
    all: [Replica; COPIES],
    count: usize,
}

impl Replicas {
    fn owners(&self) -> impl Iterator<Item = usize> {
        self.all[..self.count].iter().map(|(owner, _)| *owner as usize)
    }

    /// The replicas of the range before this one, which ends at a token of `first`.
    #[inline(always)]
    fn preceded_by(self, first: Replica, copies: usize) -> Replicas {
        let [nearest, two, three] = self.all;
        // A domain has one replica, so the first node replaces that of its own domain, or else the last.
        let (rest, count) = if nearest.1 == first.1 {
            ([two, three], self.count)
        } else if self.count > 1 && two.1 == first.1 {
            ([nearest, three], self.count)
        } else if self.count > 2 || self.count == copies {
            ([nearest, two], self.count)
        } else {
            ([nearest, two], self.count + 1)
        };
        let kept = |at: usize| if at + 1 < count { rest[at] } else { Replica::default() };
        Replicas { all: [first, kept(0), kept(1)], count }
    }
}

/// The changes in the nodes' shares of the key space, which may be negative.
struct Gains {
    /// The nodes with a change, in the order of their first.
    owners: Vec<usize>,
    by_owner: Vec<Option<f64>>,
}

impl Gains {
    #[inline(always)]
    fn add(&mut self, owner: usize, gain: f64) {
        match &mut self.by_owner[owner] {
            Some(sum) => *sum += gain,
            none => {
                *none = Some(gain);
                self.owners.push(owner);
            }
        }
    }

    #[inline(always)]
    fn add_to_each(&mut self, Replicas { all, count }: Replicas, gain: f64) {
        // A loop of a known length is unrolled.
        for (at, (owner, _)) in all.into_iter().enumerate() {
            if at < count {
                self.add(owner as usize, gain);
            }
        }
    }

    /// Takes all changes out.
    fn drain(&mut self) -> impl Iterator<Item = (usize, f64)> {
        self.owners.drain(..).filter_map(|owner| Some((owner, self.by_owner[owner].take()?)))
    }
}

impl Circle {
    fn new(copies: usize) -> Circle {
        Circle { copies, tokens: Vec::new(), by_position: BTreeMap::new(), owners: Vec::new(), domains: Vec::new() }
    }

    /// Adds a node whose tokens are not placed yet. Returns whether there are now more nodes than replicas, since only
    /// then can shares differ.
    fn add_owner(&mut self, domain: u32, tokens: u32) -> bool {
        self.owners.push(Owner { domain, tokens, share: 0.0 });
        if self.domains.len() < self.copies && !self.domains.contains(&domain) {
            self.domains.push(domain);
        }
        self.owners.len() > self.copies
    }

    fn add_given(&mut self, domain: u32, tokens: &[u128]) {
        self.add_owner(domain, tokens.len() as u32);
        for token in tokens {
            self.insert((token >> 64) as u64);
        }
    }

    /// Adds a node, chooses `count` tokens for it, and returns the tokens.
    fn allocate(&mut self, domain: u32, count: u32, stream: &mut Stream) -> Vec<u128> {
        let can_differ = self.add_owner(domain, count);
        self.count_shares();
        let all: u32 = self.owners.iter().map(|owner| owner.tokens).sum();
        let fair = self.domains.len() as f64 * f64::from(count) / f64::from(all);
        let mut chosen = Vec::new();
        let gains = &mut Gains { owners: Vec::new(), by_owner: vec![None; self.owners.len()] };
        for placed in 1..=count {
            let at = if can_differ {
                // The new node is credited with the share that its later tokens will bring. Otherwise its first token
                // would take too much.
                self.best_position(fair * f64::from(count - placed) / f64::from(count), stream, gains)
            } else {
                self.in_widest_gap(stream)
            };
            if can_differ {
                self.add_gains(at, gains);
                for (owner, gain) in gains.drain() {
                    self.owners[owner].share += gain;
                }
            }
            self.insert(at);
            chosen.push(u128::from(at) << 64 | u128::from(stream.bits()));
        }
        chosen
    }

    /// A random position in the middle third of the widest gap between tokens.
    fn in_widest_gap(&self, stream: &mut Stream) -> u64 {
        let Some(token) = self.tokens.iter().max_by_key(|token| self.length(token)) else { return stream.bits() };
        let third = self.length(token) / 3;
        token.at.wrapping_sub(third + stream.below(third.max(1)))
    }

    fn best_position(&self, credit: f64, stream: &mut Stream, gains: &mut Gains) -> u64 {
        let newcomer = self.owners.len() - 1;
        // Each squared share is divided by the node's number of tokens, so that the optimum gives twice the share to a
        // node with twice the tokens.
        let growth = |(owner, gain): (usize, f64)| {
            let share = self.owners[owner].share + if owner == newcomer { credit } else { 0.0 };
            gain * (2.0 * share + gain) / f64::from(self.owners[owner].tokens)
        };
        let candidates = (0..CANDIDATES).map(|_| stream.bits());
        let scored = candidates.map(|at| {
            self.add_gains(at, gains);
            (gains.drain().map(growth).sum::<f64>(), at)
        });
        scored.min_by(|left, right| left.0.total_cmp(&right.0)).expect("there are candidates").1
    }

    /// The length of the range that ends at a token.
    fn length(&self, token: &Token) -> u64 {
        token.at.wrapping_sub(self.tokens[token.previous].at).wrapping_sub(1)
    }

    /// The first token at or after a position.
    fn successor(&self, at: u64) -> Option<usize> {
        self.by_position.range(at..).next().or_else(|| self.by_position.first_key_value()).map(|(_, token)| *token)
    }

    /// Inserts a token at the position `at` for the most recently added node.
    fn insert(&mut self, at: u64) {
        let new = self.tokens.len();
        let (previous, next) = self.successor(at).map_or((new, new), |next| (self.tokens[next].previous, next));
        self.tokens.push(Token { at, owner: self.owners.len() - 1, previous, next });
        self.tokens[previous].next = new;
        self.tokens[next].previous = new;
        self.by_position.insert(at, new);
    }

    fn replica(&self, owner: usize) -> Replica {
        (owner as u32, self.owners[owner].domain)
    }

    /// The replicas of the range that ends at the token `first`: the owners clockwise from there, skipping each whose
    /// failure domain already has a replica.
    fn replicas(&self, first: usize) -> Replicas {
        let mut replicas = Replicas::default();
        let mut token = first;
        loop {
            let replica = self.replica(self.tokens[token].owner);
            if replicas.all[..replicas.count].iter().all(|other| other.1 != replica.1) {
                replicas.all[replicas.count] = replica;
                replicas.count += 1;
            }
            token = self.tokens[token].next;
            if replicas.count == self.domains.len() || token == first {
                return replicas;
            }
        }
    }

    /// Computes each node's share of the key space from scratch, unless the shares are up to date. Once there are more
    /// nodes than replicas, allocation updates them token by token.
    fn count_shares(&mut self) {
        if self.owners.iter().rev().nth(1).is_some_and(|last| last.share > 0.0) {
            return;
        }
        for owner in &mut self.owners {
            owner.share = 0.0;
        }
        for token in 0..self.tokens.len() {
            let length = self.length(&self.tokens[token]) as f64 / CIRCLE;
            if self.owners.len() > self.copies {
                for owner in self.replicas(token).owners() {
                    self.owners[owner].share += length;
                }
            }
        }
    }

    /// Adds to `gains` how the nodes' shares would change if the most recently added node got a token at `at`.
    fn add_gains(&self, at: u64, gains: &mut Gains) {
        let newcomer = self.owners.len() - 1;
        let copies = self.domains.len();
        let Some(mut first) = self.successor(at) else { return gains.add(newcomer, 1.0) };
        // Go counterclockwise through the ranges before the new token, until a range's replicas are unaffected.
        let mut before = self.replicas(first);
        let mut end = at;
        let mut after = before.preceded_by(self.replica(newcomer), copies);
        for _ in 0..self.tokens.len() {
            if before == after {
                break;
            }
            first = self.tokens[first].previous;
            let Token { at: start, owner, .. } = self.tokens[first];
            let length = end.wrapping_sub(start) as f64 / CIRCLE;
            gains.add_to_each(before, -length);
            gains.add_to_each(after, length);
            let replica = self.replica(owner);
            before = before.preceded_by(replica, copies);
            after = after.preceded_by(replica, copies);
            end = start;
        }
    }
}
