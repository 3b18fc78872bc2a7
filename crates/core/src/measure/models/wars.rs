//! Monte Carlo simulation of the WARS model, which predicts staleness and latency from the four message legs between a
//! coordinator and N replicas (Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums", VLDB
//! 2012, §5.1).
//!
//! A trial is one write and one read of a key. The write reaches replica i after `W[i]`, and the ack takes `A[i]`. The
//! read request takes `R[i]`, and the response takes `S[i]`. The write completes at w_t, after W acks, and the read
//! starts t later. The read is stale if its first R responses are all stale; replica i is stale if w_t + t + `R[i]` <
//! `W[i]`. Each trial thus has a threshold T = min(`W[i]` - `R[i]`) - w_t over the first R responders, and is fresh
//! exactly when t >= T. One set of trials therefore yields the whole curve, for every R and W.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::math;
use crate::kernel::rng::{Purpose, Stream};
use crate::network::DelaySampler;

/// The delays of the four message legs between a coordinator and a replica.
#[derive(Clone, Debug)]
pub struct Legs {
    /// W: the write to the replica.
    pub write: DelaySampler,
    pub ack: DelaySampler,
    /// R: the read's request to the replica.
    pub read: DelaySampler,
    pub response: DelaySampler,
}

/// The position of a coordinator.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum CoordinatorPlace {
    /// At one of these location indices, chosen uniformly.
    Spots(Vec<u32>),
    /// At a random replica of the key.
    BesideReplica,
    /// At the first replica of the key.
    BesideFirst,
}

/// A class of clients, with its coordinators and operation weights.
#[derive(Clone, PartialEq, Debug)]
pub struct ClientClass {
    /// Where writes are coordinated.
    pub writes_from: CoordinatorPlace,
    /// Where reads are coordinated.
    pub reads_from: CoordinatorPlace,
    /// The relative weight of this class's writes.
    pub writes: f64,
    /// The relative weight of this class's reads, excluding reads of a session's own write.
    pub reads: f64,
    /// The fraction of writes that the writing session reads back.
    pub follows: f64,
    /// Whether a session always uses the same coordinator.
    pub is_sticky: bool,
}

/// The modelled cluster.
#[derive(Clone, Debug)]
pub struct Deployment {
    /// N: replicas of a key.
    pub n: usize,
    /// The distinct sets of leg delays.
    pub legs: Vec<Legs>,
    /// Indices into `legs`, by coordinator location and replica node.
    pub between: Vec<Vec<u32>>,
    /// The weighted preference lists, each of N nodes.
    pub lists: Vec<(f64, Vec<u32>)>,
    pub seats: Vec<ClientClass>,
}

impl Deployment {
    /// Creates a deployment with a single coordinator and one replica per entry in `legs`.
    pub fn of(legs: Vec<Legs>) -> Deployment {
        let n = legs.len();
        let place = || CoordinatorPlace::Spots(vec![0]);
        let seat = ClientClass {
            writes_from: place(),
            reads_from: place(),
            writes: 1.0,
            reads: 0.0,
            follows: 1.0,
            is_sticky: false,
        };
        let nodes: Vec<u32> = (0..n as u32).collect();
        Deployment { n, legs, between: vec![nodes.clone()], lists: vec![(1.0, nodes)], seats: vec![seat] }
    }

    /// Returns whether all coordinators and replicas are equivalent, so that trials need not choose any.
    fn is_uniform(&self) -> bool {
        self.legs.len() == 1
    }
}

/// A number and its standard error.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Estimate {
    pub value: f64,
    /// The standard error, or NaN if the sample is too small.
    pub error: f64,
}

/// One value per trial, in nanoseconds, sorted.
#[derive(Clone, PartialEq, Debug)]
pub struct Sample(Vec<u64>);

impl Sample {
    fn new(mut values: Vec<u64>) -> Sample {
        values.sort_unstable();
        Sample(values)
    }

    /// Returns the fraction of trials with a value of at most `ns`.
    pub fn share_up_to(&self, ns: u64) -> Estimate {
        let count = self.0.len() as f64;
        let share = self.0.partition_point(|value| *value <= ns) as f64 / count;
        Estimate { value: share, error: math::sqrt(share * (1.0 - share) / count) }
    }

    /// Returns the nearest-rank quantile `q`. The error is half the distance between the values one standard error
    /// below and above that rank (Woodruff 1952).
    pub fn quantile(&self, q: f64) -> Estimate {
        let count = self.0.len() as f64;
        let value_at = |rank: f64| self.0[(rank.ceil().clamp(1.0, count) - 1.0) as usize] as f64;
        let rank = q * count;
        let spread = math::sqrt(count * q * (1.0 - q));
        // The error estimate needs at least ten values in the tail.
        let has_enough_samples = (1.0 - q).min(q) * count >= 9.5;
        let error =
            if has_enough_samples { 0.5 * (value_at(rank + spread) - value_at(rank - spread)) } else { f64::NAN };
        Estimate { value: value_at(rank), error }
    }
}

/// The results of the trials.
#[derive(Clone, PartialEq, Debug)]
pub struct Prediction {
    reads: Vec<(usize, Sample)>,
    writes: Vec<(usize, Sample)>,
    waits: Vec<((usize, usize), Sample)>,
}

fn find_sample<K: PartialEq>(samples: &[(K, Sample)], quorum: K) -> &Sample {
    &samples.iter().find(|(key, _)| *key == quorum).expect("quorum was not simulated").1
}

/// Allocates an empty column for each distinct quorum.
fn columns<K: Ord>(mut quorums: Vec<K>, trials: usize) -> Vec<(K, Vec<u64>)> {
    quorums.sort();
    quorums.dedup();
    quorums.into_iter().map(|quorum| (quorum, Vec::with_capacity(trials))).collect()
}

impl Prediction {
    /// Returns the latencies of reads that wait for `r` responses.
    ///
    /// # Panics
    /// If no pair with this R was simulated.
    pub fn reads(&self, r: usize) -> &Sample {
        find_sample(&self.reads, r)
    }

    /// Returns the latencies of writes that wait for `w` acks.
    ///
    /// # Panics
    /// If no pair with this W was simulated.
    pub fn writes(&self, w: usize) -> &Sample {
        find_sample(&self.writes, w)
    }

    /// Returns the time after the acknowledgement at which reads become fresh.
    ///
    /// # Panics
    /// If this (R, W) pair was not simulated.
    pub fn waits(&self, r: usize, w: usize) -> &Sample {
        find_sample(&self.waits, (r, w))
    }
}

/// Returns all (R, W) pairs for `n` replicas.
pub fn all_pairs(n: usize) -> Vec<(usize, usize)> {
    (1..=n).flat_map(|r| (1..=n).map(move |w| (r, w))).collect()
}

/// Runs `trials` trials for the given (R, W) pairs. The random samples do not depend on `pairs`.
///
/// # Panics
/// If there are no trials, or R or W is 0 or more than N.
pub fn simulate(deployment: &Deployment, pairs: &[(usize, usize)], trials: usize, seed: u64) -> Prediction {
    let n = deployment.n;
    assert!(trials > 0, "at least one trial is required");
    assert!(pairs.iter().all(|&(r, w)| (1..=n).contains(&r) && (1..=n).contains(&w)), "R and W are 1 to N");
    let (rs, ws) = pairs.iter().copied().unzip::<_, _, Vec<usize>, Vec<usize>>();
    let mut reads = columns(rs, trials);
    let mut writes = columns(ws, trials);
    let mut waits = columns(pairs.to_vec(), trials);
    let mut rng = Stream::new(seed, Purpose::Prediction, 0);
    let participants = ParticipantSampler::new(deployment);
    let mut write_arrival = vec![0; n];
    let mut acks = vec![0; n];
    // (response time, write arrival minus read arrival) for each replica; later sorted by response time.
    let mut responses = vec![(0, 0); n];
    for _ in 0..trials {
        let (list, writer, reader) = participants.draw(&mut rng);
        let legs = |coordinator: &[u32], replica: usize| &deployment.legs[coordinator[list[replica] as usize] as usize];
        for (replica, (write_arrival, ack)) in write_arrival.iter_mut().zip(&mut acks).enumerate() {
            let legs = legs(writer, replica);
            *write_arrival = legs.write.sample(rng.bits());
            *ack = *write_arrival + legs.ack.sample(rng.bits());
        }
        for (replica, (response, write_arrival)) in responses.iter_mut().zip(&write_arrival).enumerate() {
            let legs = legs(reader, replica);
            let read_arrival = legs.read.sample(rng.bits());
            *response = (read_arrival + legs.response.sample(rng.bits()), *write_arrival as i64 - read_arrival as i64);
        }
        acks.sort_unstable();
        // The sort is stable, so that ties do not favour the freshest response.
        responses.sort_by_key(|response| response.0);
        // Replace each lag with the minimum over the responses so far.
        let mut min_lag = i64::MAX;
        for response in &mut responses {
            min_lag = min_lag.min(response.1);
            response.1 = min_lag;
        }
        for (r, column) in &mut reads {
            column.push(responses[*r - 1].0);
        }
        for (w, column) in &mut writes {
            column.push(acks[*w - 1]);
        }
        for ((r, w), column) in &mut waits {
            let wait = responses[*r - 1].1 - acks[*w - 1] as i64;
            column.push(wait.max(0) as u64);
        }
    }
    fn sorted<K>(columns: Vec<(K, Vec<u64>)>) -> Vec<(K, Sample)> {
        columns.into_iter().map(|(key, column)| (key, Sample::new(column))).collect()
    }
    Prediction { reads: sorted(reads), writes: sorted(writes), waits: sorted(waits) }
}

/// Cumulative weights for choosing a trial's preference list, writer and reader.
struct ParticipantSampler<'a> {
    deployment: &'a Deployment,
    lists: Vec<f64>,
    writers: Vec<f64>,
    readers: Vec<f64>,
}

impl<'a> ParticipantSampler<'a> {
    fn new(deployment: &'a Deployment) -> ParticipantSampler<'a> {
        ParticipantSampler {
            deployment,
            lists: cumulative_sums(&mut deployment.lists.iter().map(|list| list.0)),
            writers: cumulative_sums(&mut deployment.seats.iter().map(|seat| seat.writes)),
            readers: cumulative_sums(&mut deployment.seats.iter().map(|seat| seat.reads)),
        }
    }

    /// Samples a preference list, and returns it with the write and read coordinators' leg indices for each node.
    fn draw(&self, rng: &mut Stream) -> (&'a [u32], &'a [u32], &'a [u32]) {
        let deployment = self.deployment;
        if deployment.is_uniform() {
            return (&deployment.lists[0].1, &deployment.between[0], &deployment.between[0]);
        }
        let list = &deployment.lists[pick_weighted(&self.lists, rng)].1;
        let writer = &deployment.seats[pick_weighted(&self.writers, rng)];
        let follows = rng.chance(writer.follows);
        let reader = if follows { writer } else { &deployment.seats[pick_weighted(&self.readers, rng)] };
        let writes_from = pick_location(&writer.writes_from, list, rng);
        let reads_from = if follows && writer.is_sticky && writer.reads_from == writer.writes_from {
            writes_from
        } else {
            pick_location(&reader.reads_from, list, rng)
        };
        (list, &deployment.between[writes_from], &deployment.between[reads_from])
    }
}

fn cumulative_sums(weights: &mut dyn Iterator<Item = f64>) -> Vec<f64> {
    weights
        .scan(0.0, |sum, weight| {
            *sum += weight;
            Some(*sum)
        })
        .collect()
}

fn pick_location(place: &CoordinatorPlace, list: &[u32], rng: &mut Stream) -> usize {
    let choose =
        |candidates: &[u32], rng: &mut Stream| candidates[rng.below(candidates.len() as u64) as usize] as usize;
    match place {
        CoordinatorPlace::Spots(candidates) => choose(candidates, rng),
        CoordinatorPlace::BesideReplica => choose(list, rng),
        CoordinatorPlace::BesideFirst => list[0] as usize,
    }
}

/// Samples an index from cumulative weights.
fn pick_weighted(sums: &[f64], rng: &mut Stream) -> usize {
    let target = rng.unit() * sums.last().expect("weights are non-empty");
    sums.partition_point(|sum| *sum <= target).min(sums.len() - 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::dist::Dist;

    fn constant(write: u64, ack: u64, read: u64, response: u64) -> Legs {
        let delay = |ns| DelaySampler::of(&Dist::Constant(ns));
        Legs { write: delay(write), ack: delay(ack), read: delay(read), response: delay(response) }
    }

    #[test]
    fn trial_matches_hand_calculation() {
        // Replica 1 acks at 3, but the others respond to the read first. The write reaches replica 2 at 50, so reads
        // are stale until 50 - 3 - 1 = 46 after the ack.
        let legs = vec![constant(1, 2, 9, 9), constant(50, 1, 1, 1), constant(80, 1, 2, 1)];
        let outcome = simulate(&Deployment::of(legs), &all_pairs(3), 4, 1);
        let exact = |sample: &Sample| (sample.0[0], sample.0[3]);
        assert_eq!([1, 2, 3].map(|w| exact(outcome.writes(w)).0), [3, 51, 81]);
        assert_eq!([1, 2, 3].map(|r| exact(outcome.reads(r)).0), [2, 3, 18]);
        assert_eq!(exact(outcome.waits(1, 1)), (46, 46));
        assert_eq!(exact(outcome.waits(2, 1)), (46, 46), "the third lacks it longer");
        assert_eq!(exact(outcome.waits(3, 1)), (0, 0), "the first has it");
        assert_eq!(exact(outcome.waits(1, 2)), (0, 0), "W is over after it came to the second");
        assert_eq!(outcome.waits(1, 1).share_up_to(45).value, 0.0);
        assert_eq!(outcome.waits(1, 1).share_up_to(46).value, 1.0, "a tie is fresh");
    }

    #[test]
    fn tied_responses_do_not_favour_freshest() {
        // Reads are instantaneous, so the first responder has the write at ack time with probability 1/3.
        let write = DelaySampler::of(&Dist::Exponential { mean: 1e7 });
        let legs = (0..3).map(|_| Legs { write: write.clone(), ..constant(0, 0, 0, 0) }).collect();
        let fresh = simulate(&Deployment::of(legs), &all_pairs(3), 30_000, 1).waits(1, 1).share_up_to(0);
        assert!((fresh.value - 1.0 / 3.0).abs() < 4.0 * fresh.error, "{fresh:?}");
    }

    #[test]
    fn quantile_value_and_error_follow_rank() {
        let sample = Sample::new((1..=10_000).rev().collect());
        let median = sample.quantile(0.5);
        assert_eq!(median, Estimate { value: 5_000.0, error: 50.0 }, "√(10 000 · ½ · ½) ranks");
        assert_eq!(sample.quantile(0.999).value, 9_990.0);
        assert!(sample.quantile(0.9999).error.is_nan(), "one trial lies beyond");
        assert_eq!(sample.share_up_to(2_500).value, 0.25);
    }

    #[test]
    fn clients_are_sampled_by_weight() {
        // Writes take 1 from the first location and 2 from the second, which has three times the weight. N = 1.
        let legs = vec![constant(1, 0, 0, 0), constant(2, 0, 0, 0)];
        let seat = |location, writes| ClientClass {
            writes_from: CoordinatorPlace::Spots(vec![location]),
            reads_from: CoordinatorPlace::BesideFirst,
            writes,
            reads: 1.0,
            follows: 0.0,
            is_sticky: false,
        };
        let deployment = Deployment {
            n: 1,
            legs,
            between: vec![vec![0], vec![1]],
            lists: vec![(1.0, vec![0])],
            seats: vec![seat(0, 1.0), seat(1, 3.0)],
        };
        let outcome = simulate(&deployment, &[(1, 1)], 100_000, 3);
        let share = outcome.writes(1).share_up_to(1);
        assert!((share.value - 0.25).abs() < 4.0 * share.error, "{share:?}");
    }
}
