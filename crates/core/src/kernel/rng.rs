//! Deterministic, independent sources of random numbers.
//!
//! Both sources are functions of the run's seed and a key. A [`Stream`] is sequential and serves one purpose and
//! entity, such as a group's arrivals or a node's gossip peers. A [`Keyed`] draw belongs to one message: a given
//! operation, leg and replica has the same delay in every setting, so R and W settings are compared using common random
//! numbers.

use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The purpose of a random draw. Discriminants must never change or be reused, because every digest depends on them.
/// A new purpose takes a number above the highest, and below 256.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u32)]
pub enum Purpose {
    /// Tokens and assignments of the ring; entity: node, or 0 for the whole ring.
    Placement = 1,
    /// Operation arrival times; entity: group.
    Arrival = 2,
    /// The session that receives an open-loop arrival; entity: group.
    Session = 3,
    /// The key of an operation; entity: session.
    Key = 4,
    /// The operation type; entity: session.
    Mix = 5,
    /// Sizes of values; entity: session.
    ValueSize = 6,
    /// The load balancer's choice of node; entity: session.
    Routing = 7,
    /// Think times, and the pause of `write_then_read`; entity: session.
    Think = 8,
    /// Gossip peers and phases; entity: node.
    Gossip = 9,
    /// Anti-entropy peers, ranges and phases; entity: node.
    AntiEntropy = 10,
    /// Random node selectors such as `2 of rack:r1`; entity: selector index.
    Selector = 11,
    /// Random faults; entity: class.
    Chaos = 12,
    /// Keyed: the delay of a message.
    Delay = 13,
    /// Keyed: whether a message is lost.
    Loss = 14,
    /// Keyed: whether a message is duplicated.
    Duplicate = 15,
    /// Keyed: the storage service time.
    Service = 16,
    /// Keyed: whether a read repairs.
    ReadRepair = 17,
    /// Keyed: whether a disk fails.
    DiskError = 18,
    /// The write coordinator within a preference list; entity: node.
    Coordinator = 19,
    /// Keys wiped by fraction; entity: number of the fault.
    Wipe = 20,
    /// The item that a `remove` deletes; entity: session.
    Item = 21,
    /// Phases of periodic tasks other than gossip and anti-entropy; entity: node.
    Phase = 22,
    /// `plus` of a script step; entity: step.
    Script = 23,
    /// The setting that `check` draws for a seed; entity: hash of the field's name.
    Swarm = 24,
    /// Trials of a prediction; entity: 0.
    Prediction = 25,
    /// Keyed: a replica's position in a random read order.
    ReadOrder = 30,
    /// Keyed: the replica that relays a write within its region.
    Relay = 31,
    /// Keyed: the jitter of a retry's backoff.
    Backoff = 32,
    /// Replica selection policies; entity: coordinator and incarnation.
    Selection = 33,
    /// Failure detection policies; entity: node and incarnation.
    Detection = 34,
    /// Merge policies; entity: group, or scripted operation.
    Merge = 35,
    /// The idle time before a range's hints are handed off; entity: stand-in and segment.
    Idleness = 38,
    /// The peers of a heartbeat gossip round; entity: node and round.
    Heartbeats = 39,
    /// Consistency level policies.
    Levels = 45,
    /// Reconciliation policies; entity: exchange and side.
    Reconciliation = 60,
    /// Peer selection policies of gossip; entity: node and incarnation.
    GossipPeers = 61,
    /// Peer selection policies of anti-entropy; entity: node and incarnation.
    AntiEntropyPeers = 62,
}

/// A sequential generator for one purpose and entity: ChaCha with 8 rounds.
#[derive(Clone, Debug)]
pub struct Stream(ChaCha8Rng);

impl Stream {
    /// Creates the stream for `purpose` and `entity` from the run's seed.
    pub fn new(seed: u64, purpose: Purpose, entity: u64) -> Stream {
        let mut key = [0u8; 32];
        key[..8].copy_from_slice(&seed.to_le_bytes());
        key[8..12].copy_from_slice(&(purpose as u32).to_le_bytes());
        key[16..24].copy_from_slice(&entity.to_le_bytes());
        Stream(ChaCha8Rng::from_seed(key))
    }

    /// Returns 64 random bits.
    pub fn bits(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a uniform number in [0, 1) with 53 random bits.
    pub fn unit(&mut self) -> f64 {
        unit(self.bits())
    }

    /// Returns an unbiased integer in [0, bound).
    ///
    /// # Panics
    /// If `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "bound must be positive");
        // Lemire's multiply with rejection.
        loop {
            let product = u128::from(self.bits()) * u128::from(bound);
            if product as u64 >= bound || product as u64 >= bound.wrapping_neg() % bound {
                return (product >> 64) as u64;
            }
        }
    }

    /// Returns true with the given probability.
    pub fn chance(&mut self, probability: f64) -> bool {
        self.unit() < probability
    }

    /// Shuffles `list` uniformly (Fisher–Yates).
    pub fn shuffle<T>(&mut self, list: &mut [T]) {
        for i in (1..list.len()).rev() {
            let j = self.below(i as u64 + 1) as usize;
            list.swap(i, j);
        }
    }
}

/// A stateless generator whose output is a function of a key.
#[derive(Clone, Copy, Debug)]
pub struct Keyed {
    /// The run's seed, mixed. For 16-byte inputs, XXH3 adds its seed to two secrets and XORs them into the input, so
    /// adjacent unmixed seeds would only swap draws between adjacent keys.
    key: u64,
}

impl Keyed {
    /// Creates the generator from the run's seed.
    pub const fn new(seed: u64) -> Keyed {
        Keyed { key: mix(seed) }
    }

    /// Returns 64 random bits for (`purpose`, `op`, `tag`); see [`tag`].
    #[inline]
    pub fn bits(self, purpose: Purpose, op: u64, tag: u64) -> u64 {
        let mut input = [0u8; 16];
        input[..8].copy_from_slice(&op.to_le_bytes());
        input[8..].copy_from_slice(&tag.to_le_bytes());
        xxh3_64_with_seed(&input, self.key ^ PURPOSE_KEYS[purpose as usize])
    }
}

/// Per-purpose keys that make purposes as independent as seeds. They are mixed twice, so that (seed 3, purpose 5)
/// differs from (seed 5, purpose 3).
const PURPOSE_KEYS: [u64; 256] = {
    let mut keys = [0; 256];
    let mut purpose = 0;
    while purpose < keys.len() {
        keys[purpose] = mix(mix(purpose as u64));
        purpose += 1;
    }
    keys
};

/// Maps neighbouring numbers to distant ones.
const fn mix(number: u64) -> u64 {
    derive(number, 1)
}

/// Derives the `number`-th further 64-bit value from `bits`, using SplitMix64 (Steele, Lea and Flood 2014).
pub const fn derive(bits: u64, number: u64) -> u64 {
    let bits = bits.wrapping_add(number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ bits >> 31
}

/// Packs the leg, replica and attempt that identify a message within an operation.
pub(crate) const fn tag(leg: u8, replica: u32, attempt: u16) -> u64 {
    (leg as u64) << 56 | (attempt as u64) << 32 | replica as u64
}

/// Maps 64 random bits to [0, 1).
pub(crate) fn unit(bits: u64) -> f64 {
    (bits >> 11) as f64 * (1.0 / (1u64 << 53) as f64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::{OpId, SessionId};
    use crate::kernel::math;

    #[test]
    fn keyed_draw_depends_only_on_key() {
        let draws = Keyed::new(1);
        let op = OpId::of_session(SessionId(3), 7).0;
        assert_eq!(draws.bits(Purpose::Delay, op, tag(1, 2, 0)), draws.bits(Purpose::Delay, op, tag(1, 2, 0)));
        assert_ne!(draws.bits(Purpose::Delay, op, tag(1, 2, 0)), draws.bits(Purpose::Delay, op, tag(1, 2, 1)));
        assert_ne!(draws.bits(Purpose::Delay, op, tag(1, 2, 0)), draws.bits(Purpose::Loss, op, tag(1, 2, 0)));
    }

    #[test]
    fn streams_do_not_interfere() {
        let mut alone = Stream::new(9, Purpose::Arrival, 0);
        let (mut left, mut right) = (Stream::new(9, Purpose::Arrival, 0), Stream::new(9, Purpose::Arrival, 1));
        for _ in 0..100 {
            let bits = alone.bits();
            assert_ne!(right.bits(), bits);
            assert_eq!(left.bits(), bits);
        }
    }

    /// Limit in standard deviations.
    const MAX_Z_SCORE: f64 = 4.5;
    const DRAWS: u64 = 200_000;

    /// Returns the z-score of the correlation between two draws. Uses exponential variates, because tail dependence
    /// matters most for the delays of one operation.
    fn correlation(pair: impl Fn(u64) -> (u64, u64)) -> f64 {
        let exponential = |bits| -math::ln((bits as f64 + 0.5) / (1u128 << 64) as f64) - 1.0;
        let sum: f64 = (0..DRAWS)
            .map(|i| {
                let (a, b) = pair(i);
                exponential(a) * exponential(b)
            })
            .sum();
        sum / math::sqrt(DRAWS as f64)
    }

    /// Returns the z-score of a chi-squared test on the top five bits of two draws, over a 32 by 32 grid.
    fn chi_squared_z_score(pair: impl Fn(u64) -> (u64, u64)) -> f64 {
        let mut cells = vec![0u32; 1024];
        for i in 0..DRAWS {
            let (a, b) = pair(i);
            cells[(a >> 59 << 5 | b >> 59) as usize] += 1;
        }
        let expected = DRAWS as f64 / 1024.0;
        let chi: f64 = cells.iter().map(|&n| (f64::from(n) - expected) * (f64::from(n) - expected) / expected).sum();
        (chi - 1023.0) / math::sqrt(2.0 * 1023.0)
    }

    /// Returns independence z-scores for each way in which two keys can be adjacent.
    fn adjacent_key_z_scores(seed: u64, bits: &dyn Fn(u64, Purpose, u64, u64) -> u64) -> Vec<(&'static str, f64)> {
        let op = |session: u64, number: u64| session << 32 | number;
        // 200 sessions take turns.
        let op_id = |i: u64| op(i % 200, i / 200);
        let base = |i: u64| bits(seed, Purpose::Delay, op_id(i), tag(1, 5, 0));
        let kinds: [(&'static str, &dyn Fn(u64) -> u64); 7] = [
            ("legs", &|i| bits(seed, Purpose::Delay, op_id(i), tag(2, 5, 0))),
            ("replicas", &|i| bits(seed, Purpose::Delay, op_id(i), tag(1, 6, 0))),
            ("attempts", &|i| bits(seed, Purpose::Delay, op_id(i), tag(1, 5, 1))),
            ("next operations", &|i| bits(seed, Purpose::Delay, op_id(i) + 1, tag(1, 5, 0))),
            ("sessions", &|i| bits(seed, Purpose::Delay, op_id(i) + (1 << 32), tag(1, 5, 0))),
            ("seeds", &|i| bits(seed + 1, Purpose::Delay, op_id(i), tag(1, 5, 0))),
            ("purposes", &|i| bits(seed, Purpose::Loss, op_id(i), tag(1, 5, 0))),
        ];
        let mut results = Vec::new();
        for (relation, other) in kinds {
            results.push((relation, correlation(|i| (base(i), other(i)))));
            results.push((relation, chi_squared_z_score(|i| (base(i), other(i)))));
        }
        results
    }

    #[test]
    fn adjacent_keys_give_independent_draws() {
        for seed in 1..=4 {
            for (relation, z) in
                adjacent_key_z_scores(seed, &|seed, purpose, op, tag| Keyed::new(seed).bits(purpose, op, tag))
            {
                assert!(
                    z.abs() < MAX_Z_SCORE,
                    "draws of neighbouring {relation}, seed {seed}: {z} standard deviations"
                );
            }
        }
    }

    #[test]
    fn streams_do_not_overlap() {
        let keys = (1..=64u64).flat_map(|seed| {
            let purposes = [Purpose::Arrival, Purpose::Chaos, Purpose::Swarm, Purpose::Prediction];
            purposes.into_iter().flat_map(move |purpose| (0..64).map(move |entity| (seed, purpose, entity)))
        });
        let mut draws: Vec<u64> = keys
            .flat_map(|(seed, purpose, entity)| {
                let mut stream = Stream::new(seed, purpose, entity);
                (0..64).map(move |_| stream.bits())
            })
            .collect();
        let count = draws.len();
        draws.sort_unstable();
        draws.dedup();
        assert_eq!(draws.len(), count, "64 bits, a million draws: none comes twice, wherever its stream is");
    }

    #[test]
    fn seeds_and_purposes_give_disjoint_draws() {
        // Poor seed mixing would yield the same set of draws, merely assigned to different keys.
        let draws_for = |seed: u64, purpose: Purpose| {
            (0..64u64).flat_map(move |session| {
                (0..16u64).flat_map(move |number| {
                    let op = session << 32 | number;
                    (0..16u8).map(move |leg| Keyed::new(seed).bits(purpose, op, tag(leg % 4, u32::from(leg / 4), 0)))
                })
            })
        };
        let purposes = [Purpose::Delay, Purpose::Loss, Purpose::Service];
        let mut draws: Vec<u64> =
            (1..=64).flat_map(|seed| purposes.into_iter().flat_map(move |purpose| draws_for(seed, purpose))).collect();
        let count = draws.len();
        draws.sort_unstable();
        draws.dedup();
        assert_eq!(draws.len(), count, "64 bits, three million draws: none comes twice");
    }

    #[test]
    fn independence_test_detects_weak_hash() {
        // One multiplication passes every test of a single draw.
        let weak_hash = |seed: u64, purpose: Purpose, op: u64, tag: u64| {
            (op ^ tag.rotate_left(13) ^ seed ^ (purpose as u64) << 40).wrapping_mul(0x9e37_79b9_7f4a_7c15)
        };
        let worst = adjacent_key_z_scores(1, &weak_hash).into_iter().map(|(_, z)| z.abs()).fold(0.0, f64::max);
        assert!(worst > 100.0, "one multiplication is not a hash, yet the worst is {worst}");
    }

    #[test]
    fn below_is_uniform() {
        let mut rng = Stream::new(4, Purpose::Chaos, 0);
        for bound in [1, 2, 3, 7, 100] {
            let mut counts = vec![0u32; bound as usize];
            for _ in 0..DRAWS {
                counts[rng.below(bound) as usize] += 1;
            }
            let share = 1.0 / bound as f64;
            let sd = math::sqrt(DRAWS as f64 * share * (1.0 - share));
            for count in counts {
                assert!((f64::from(count) - DRAWS as f64 * share).abs() <= MAX_Z_SCORE * sd, "{count} below {bound}");
            }
        }
        // Without rejection, half of the draws below 3/4 of 2^64 would fall on the multiples of three.
        let bound = 3 << 62;
        let low = (0..DRAWS).filter(|_| rng.below(bound).is_multiple_of(3)).count() as f64;
        assert!((low - DRAWS as f64 / 3.0).abs() < MAX_Z_SCORE * math::sqrt(DRAWS as f64 * 2.0 / 9.0), "{low} draws");
    }

    #[test]
    fn shuffle_is_uniform() {
        let mut rng = Stream::new(5, Purpose::Chaos, 0);
        let mut counts = std::collections::BTreeMap::new();
        for _ in 0..24_000 {
            let mut list = [0, 1, 2, 3];
            rng.shuffle(&mut list);
            *counts.entry(list).or_insert(0u32) += 1;
        }
        assert_eq!(counts.len(), 24, "four things have 24 orders");
        // The standard deviation of a count is 31.
        assert!(counts.values().all(|count| count.abs_diff(1_000) < 140), "{counts:?}");
    }

    /// Every run's digest depends on these values, so changing them changes all results.
    #[test]
    fn first_draws_match_golden_values() {
        let mut stream = Stream::new(42, Purpose::Arrival, 7);
        let first: Vec<String> = (0..4).map(|_| format!("{:016x}", stream.bits())).collect();
        assert_eq!(first, ["cf54a56cfc693655", "026900753f2aba4d", "ce6e9b9b0d54e809", "264e0cb51c9a2feb"]);
        let mut stream = Stream::new(42, Purpose::Key, 7);
        let first: Vec<u64> = (0..8).map(|_| stream.below(1_000)).collect();
        assert_eq!(first, [94, 538, 791, 279, 274, 850, 584, 2]);
        let op = OpId::of_session(SessionId(3), 9).0;
        let draws = Keyed::new(42);
        let draw = |replica| draws.bits(Purpose::Delay, op, tag(1, replica, 0));
        let first: Vec<String> = (0..4).map(|replica| format!("{:016x}", draw(replica))).collect();
        assert_eq!(first, ["f7050a9574a2f56d", "aad981571dbeedae", "a3b7eec35e83f650", "b87ba4c69e828f54"]);
        assert_eq!(draws.bits(Purpose::Loss, op, tag(255, u32::MAX, u16::MAX)), 0x5aca_1b82_c7f3_68e7);
        assert_eq!(Keyed::new(u64::MAX).bits(Purpose::DiskError, u64::MAX, 0), 0x3a22_63cc_c79e_6383);
        assert_eq!(unit(u64::MAX), 1.0 - f64::EPSILON / 2.0, "a draw is below 1");
    }
}
