//! Token allocation that balances ownership across nodes, as Cassandra 4 and 5 do with
//! `allocate_tokens_for_local_replication_factor: 3`.
//!
//! The algorithm is not Cassandra's, but balances equally well (`docs/stores.md`). Nodes are added one by one. For each
//! token, it samples several positions and keeps the one that minimises the sum of squared ownership fractions. Each
//! region is balanced separately.

use std::collections::BTreeMap;

use super::layout::{Config, RingKind, generated_token_counts};
use crate::kernel::ids::NodeId;
use crate::kernel::rng::{Purpose, Stream};

/// The replication factor for which tokens are optimised, regardless of the keyspace's actual factor.
const REPLICATION_FACTOR: usize = 3;
/// The number of random positions that are tried for each token.
const CANDIDATES: usize = 32;
const RING_SIZE: f64 = u64::MAX as f64;

/// Replaces the random tokens of a configuration by tokens chosen to balance ownership, like Cassandra's token
/// allocation. Explicit tokens are kept. Strategies whose ranges are not bounded by tokens are returned unchanged.
pub fn with_allocated_tokens(config: Config) -> Config {
    let mut tokens = match &config.kind {
        RingKind::RandomTokens { .. } => BTreeMap::new(),
        RingKind::Tokens(explicit) => explicit.clone(),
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
        let mut rack_sizes: BTreeMap<u32, usize> = BTreeMap::new();
        let mut allocation_order: Vec<(bool, usize, NodeId)> = Vec::new();
        for &node in nodes {
            let round = if is_member(node) {
                *rack_sizes.entry(rack(node)).and_modify(|size| *size += 1).or_default()
            } else {
                0
            };
            allocation_order.push((!is_member(node), round, node));
        }
        allocation_order.sort();
        // With exactly three racks, each rack holds one replica and is balanced separately. With more, replicas go to
        // distinct racks, and with fewer to distinct nodes.
        let balance_per_rack = rack_sizes.len() == REPLICATION_FACTOR;
        let is_rack_aware = rack_sizes.len() > REPLICATION_FACTOR;
        let mut rings: BTreeMap<u32, TokenRing> = BTreeMap::new();
        for (_, _, node) in allocation_order {
            let (ring_id, replica_count) = if balance_per_rack { (rack(node), 1) } else { (0, REPLICATION_FACTOR) };
            let ring = rings.entry(ring_id).or_insert_with(|| TokenRing::new(replica_count));
            let domain = if is_rack_aware { rack(node) } else { node.0 };
            match (counts[node.index()], tokens.get(&node)) {
                (0, Some(explicit)) if is_member(node) => ring.add_explicit_tokens(domain, explicit),
                (0, _) => {}
                (count, _) => {
                    let mut stream = Stream::new(config.seed, Purpose::Placement, u64::from(node.0));
                    tokens.insert(node, ring.allocate(domain, count, &mut stream));
                }
            }
        }
    }
    Config { kind: RingKind::Tokens(tokens), ..config }
}

/// A token in a circular doubly linked list that is ordered by position.
#[derive(Clone, Copy)]
struct Token {
    position: u64,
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
struct TokenRing {
    replica_count: usize,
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
    all: [Replica; REPLICATION_FACTOR],
    count: usize,
}

impl Replicas {
    fn owners(&self) -> impl Iterator<Item = usize> {
        self.all[..self.count].iter().map(|(owner, _)| *owner as usize)
    }

    /// Returns the replicas of the preceding range, which ends at a token owned by `first`.
    #[inline(always)]
    fn preceded_by(self, first: Replica, replica_count: usize) -> Replicas {
        let [nearest, second, third] = self.all;
        // Each domain holds one replica, so `first` displaces the replica in its domain, or else the last replica.
        let (rest, count) = if nearest.1 == first.1 {
            ([second, third], self.count)
        } else if self.count > 1 && second.1 == first.1 {
            ([nearest, third], self.count)
        } else if self.count > 2 || self.count == replica_count {
            ([nearest, second], self.count)
        } else {
            ([nearest, second], self.count + 1)
        };
        let kept = |index: usize| if index + 1 < count { rest[index] } else { Replica::default() };
        Replicas { all: [first, kept(0), kept(1)], count }
    }
}

/// Per-node changes in ownership, which may be negative.
struct OwnershipDeltas {
    /// The affected nodes, in the order in which they first changed.
    owners: Vec<usize>,
    by_owner: Vec<Option<f64>>,
}

impl OwnershipDeltas {
    #[inline(always)]
    fn add(&mut self, owner: usize, delta: f64) {
        match &mut self.by_owner[owner] {
            Some(sum) => *sum += delta,
            none => {
                *none = Some(delta);
                self.owners.push(owner);
            }
        }
    }

    #[inline(always)]
    fn add_to_each(&mut self, Replicas { all, count }: Replicas, delta: f64) {
        // Iterating over the fixed-size array lets the compiler unroll the loop.
        for (index, (owner, _)) in all.into_iter().enumerate() {
            if index < count {
                self.add(owner as usize, delta);
            }
        }
    }

    /// Removes and returns all accumulated changes.
    fn drain(&mut self) -> impl Iterator<Item = (usize, f64)> {
        self.owners.drain(..).filter_map(|owner| Some((owner, self.by_owner[owner].take()?)))
    }
}

impl TokenRing {
    fn new(replica_count: usize) -> TokenRing {
        TokenRing {
            replica_count,
            tokens: Vec::new(),
            by_position: BTreeMap::new(),
            owners: Vec::new(),
            domains: Vec::new(),
        }
    }

    /// Adds a node whose tokens are not placed yet. Returns whether there are now more nodes than replicas, since only
    /// then can shares differ.
    fn add_owner(&mut self, domain: u32, tokens: u32) -> bool {
        self.owners.push(Owner { domain, tokens, share: 0.0 });
        if self.domains.len() < self.replica_count && !self.domains.contains(&domain) {
            self.domains.push(domain);
        }
        self.owners.len() > self.replica_count
    }

    fn add_explicit_tokens(&mut self, domain: u32, tokens: &[u128]) {
        self.add_owner(domain, tokens.len() as u32);
        for token in tokens {
            self.insert((token >> 64) as u64);
        }
    }

    /// Adds a node, chooses `count` tokens for it, and returns the tokens.
    fn allocate(&mut self, domain: u32, count: u32, stream: &mut Stream) -> Vec<u128> {
        let shares_can_differ = self.add_owner(domain, count);
        self.recompute_shares();
        let total_tokens: u32 = self.owners.iter().map(|owner| owner.tokens).sum();
        let fair_share = self.domains.len() as f64 * f64::from(count) / f64::from(total_tokens);
        let mut chosen = Vec::new();
        let deltas = &mut OwnershipDeltas { owners: Vec::new(), by_owner: vec![None; self.owners.len()] };
        for placed in 1..=count {
            let position = if shares_can_differ {
                // The new node is credited with the share that its later tokens will bring. Otherwise its first token
                // would take too much.
                self.best_position(fair_share * f64::from(count - placed) / f64::from(count), stream, deltas)
            } else {
                self.position_in_widest_gap(stream)
            };
            if shares_can_differ {
                self.add_deltas(position, deltas);
                for (owner, delta) in deltas.drain() {
                    self.owners[owner].share += delta;
                }
            }
            self.insert(position);
            chosen.push(u128::from(position) << 64 | u128::from(stream.bits()));
        }
        chosen
    }

    /// Returns a random position in the middle third of the widest gap between tokens.
    fn position_in_widest_gap(&self, stream: &mut Stream) -> u64 {
        let Some(token) = self.tokens.iter().max_by_key(|token| self.range_length(token)) else { return stream.bits() };
        let third = self.range_length(token) / 3;
        token.position.wrapping_sub(third + stream.below(third.max(1)))
    }

    fn best_position(&self, credit: f64, stream: &mut Stream, deltas: &mut OwnershipDeltas) -> u64 {
        let new_node = self.owners.len() - 1;
        // Each squared share is divided by the node's number of tokens, so that the optimum gives twice the share to a
        // node with twice the tokens.
        let cost_increase = |(owner, delta): (usize, f64)| {
            let share = self.owners[owner].share + if owner == new_node { credit } else { 0.0 };
            delta * (2.0 * share + delta) / f64::from(self.owners[owner].tokens)
        };
        let candidates = (0..CANDIDATES).map(|_| stream.bits());
        let scored = candidates.map(|position| {
            self.add_deltas(position, deltas);
            (deltas.drain().map(cost_increase).sum::<f64>(), position)
        });
        scored.min_by(|left, right| left.0.total_cmp(&right.0)).expect("there are candidates").1
    }

    /// Returns the length of the range that ends at a token.
    fn range_length(&self, token: &Token) -> u64 {
        token.position.wrapping_sub(self.tokens[token.previous].position).wrapping_sub(1)
    }

    /// Returns the first token at or after a position.
    fn successor(&self, position: u64) -> Option<usize> {
        self.by_position
            .range(position..)
            .next()
            .or_else(|| self.by_position.first_key_value())
            .map(|(_, token)| *token)
    }

    /// Inserts a token at `position` for the most recently added node.
    fn insert(&mut self, position: u64) {
        let new = self.tokens.len();
        let (previous, next) = self.successor(position).map_or((new, new), |next| (self.tokens[next].previous, next));
        self.tokens.push(Token { position, owner: self.owners.len() - 1, previous, next });
        self.tokens[previous].next = new;
        self.tokens[next].previous = new;
        self.by_position.insert(position, new);
    }

    fn replica(&self, owner: usize) -> Replica {
        (owner as u32, self.owners[owner].domain)
    }

    /// Returns the replicas of the range that ends at the token `first`: the owners clockwise from there, skipping each
    /// whose failure domain already has a replica.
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
    fn recompute_shares(&mut self) {
        if self.owners.iter().rev().nth(1).is_some_and(|last| last.share > 0.0) {
            return;
        }
        for owner in &mut self.owners {
            owner.share = 0.0;
        }
        for token in 0..self.tokens.len() {
            let range_length = self.range_length(&self.tokens[token]) as f64 / RING_SIZE;
            if self.owners.len() > self.replica_count {
                for owner in self.replicas(token).owners() {
                    self.owners[owner].share += range_length;
                }
            }
        }
    }

    /// Adds to `deltas` how the nodes' shares would change if the most recently added node got a token at `position`.
    fn add_deltas(&self, position: u64, deltas: &mut OwnershipDeltas) {
        let new_node = self.owners.len() - 1;
        let replica_count = self.domains.len();
        let Some(mut first) = self.successor(position) else { return deltas.add(new_node, 1.0) };
        // Go counterclockwise through the ranges before the new token, until a range's replicas are unaffected.
        let mut before = self.replicas(first);
        let mut end = position;
        let mut after = before.preceded_by(self.replica(new_node), replica_count);
        for _ in 0..self.tokens.len() {
            if before == after {
                break;
            }
            first = self.tokens[first].previous;
            let Token { position: start, owner, .. } = self.tokens[first];
            let range_length = end.wrapping_sub(start) as f64 / RING_SIZE;
            deltas.add_to_each(before, -range_length);
            deltas.add_to_each(after, range_length);
            let replica = self.replica(owner);
            before = before.preceded_by(replica, replica_count);
            after = after.preceded_by(replica, replica_count);
            end = start;
        }
    }
}
