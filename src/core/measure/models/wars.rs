//! The WARS model by Monte Carlo simulation: staleness and latency if only the four legs between a coordinator and N
//! replicas matter (Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums", VLDB 2012,
//! §5.1).
//!
//! A trial is a write and a read of one key. The write reaches replica i after `W[i]` and its ack returns after `A[i]`
//! more; the request of the read reaches it after `R[i]` and the response returns after `S[i]` more. The write ends at
//! w_t, when W acks have returned, and the read begins t later. It takes the first R responses, and is stale if all of
//! them are: that of replica i is if w_t + t + `R[i]` < `W[i]`. So each trial has a threshold T, the least `W[i]` -
//! `R[i]` among the first R minus w_t, and is fresh at t if and only if t is at least T: one sample gives a whole
//! curve, and the same draws serve all R and W.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::math;
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::sort;
use crate::network::DelaySampler;

#[doc(hidden)]
pub use crate::released::wars::*;

/// The legs between a coordinator and a replica.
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
    /// At a random one of these spots.
    Spots(Vec<u32>),
    /// At a random replica of the key.
    BesideReplica,
    /// At the first replica of the key.
    BesideFirst,
}

/// A kind of client: the coordinators and weights of its operations.
#[derive(Clone, PartialEq, Debug)]
pub struct Seat {
    /// The coordinators of its writes.
    pub writes_from: CoordinatorPlace,
    /// The coordinators of its reads.
    pub reads_from: CoordinatorPlace,
    /// The weight of its writes among all.
    pub writes: f64,
    /// The weight of its reads among those that follow no write of their own session.
    pub reads: f64,
    /// The share of its writes that it reads itself.
    pub follows: f64,
    /// Whether a session always uses the same coordinator.
    pub is_sticky: bool,
}

/// The cluster in which trials take place.
#[derive(Clone, Debug)]
pub struct Deployment {
    /// N: replicas of a key.
    pub n: usize,
    /// The distinct legs that there are.
    pub legs: Vec<Legs>,
    /// By spot of the coordinator and node of the replica, the number of the legs between them.
    pub between: Vec<Vec<u32>>,
    /// The lists of N nodes that keys may have, each with its weight.
    pub lists: Vec<(f64, Vec<u32>)>,
    pub seats: Vec<Seat>,
}

impl Deployment {
    /// A single coordinator with these legs to its replicas.
    pub fn of(legs: Vec<Legs>) -> Deployment {
        let n = legs.len();
        let lead = || CoordinatorPlace::Spots(vec![0]);
        let seat =
            Seat { writes_from: lead(), reads_from: lead(), writes: 1.0, reads: 0.0, follows: 1.0, is_sticky: false };
        let nodes: Vec<u32> = (0..n as u32).collect();
        Deployment { n, legs, between: vec![nodes.clone()], lists: vec![(1.0, nodes)], seats: vec![seat] }
    }

    /// Whether all coordinators and replicas are equivalent, so that none needs to be drawn.
    fn is_uniform(&self) -> bool {
        self.legs.len() == 1
    }
}

/// A number and its standard error.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Estimate {
    pub value: f64,
    /// Its standard error; NaN if the sample is too small to tell.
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

    /// The share of trials with at most so much.
    pub fn share_up_to(&self, ns: u64) -> Estimate {
        let count = self.0.len() as f64;
        let share = self.0.partition_point(|value| *value <= ns) as f64 / count;
        Estimate { value: share, error: math::sqrt(share * (1.0 - share) / count) }
    }

    /// The quantile q: the least value that at least so many trials do not exceed. The error is half the distance
    /// between the values one standard error of the rank to either side (Woodruff 1952).
    pub fn quantile(&self, q: f64) -> Estimate {
        let count = self.0.len() as f64;
        let at = |rank: f64| self.0[(rank.ceil().clamp(1.0, count) - 1.0) as usize] as f64;
        let rank = q * count;
        let spread = math::sqrt(count * q * (1.0 - q));
        // A tail of fewer than ten values is too small.
        let is_known = (1.0 - q).min(q) * count >= 9.5;
        let error = if is_known { 0.5 * (at(rank + spread) - at(rank - spread)) } else { f64::NAN };
        Estimate { value: at(rank), error }
    }
}

/// The results of the trials.
#[derive(Clone, PartialEq, Debug)]
pub struct Prediction {
    reads: Vec<(usize, Sample)>,
    writes: Vec<(usize, Sample)>,
    waits: Vec<((usize, usize), Sample)>,
}

fn sample_of<K: PartialEq>(samples: &[(K, Sample)], quorum: K) -> &Sample {
    &samples.iter().find(|(of, _)| *of == quorum).expect("it was asked for").1
}

/// An empty column for each different quorum.
fn columns<K: Ord>(mut quorums: Vec<K>, trials: usize) -> Vec<(K, Vec<u64>)> {
    sort::ascending(&mut quorums);
    quorums.dedup();
    quorums.into_iter().map(|quorum| (quorum, Vec::with_capacity(trials))).collect()
}

impl Prediction {
    /// The latency of reads that wait for `r` responses.
    ///
    /// # Panics
    /// If no pair with that R was asked for.
    pub fn reads(&self, r: usize) -> &Sample {
        sample_of(&self.reads, r)
    }

    /// The latency of writes that wait for `w` acks.
    ///
    /// # Panics
    /// If no pair with that W was asked for.
    pub fn writes(&self, w: usize) -> &Sample {
        sample_of(&self.writes, w)
    }

    /// The delay after the acknowledgement from which on a read is fresh.
    ///
    /// # Panics
    /// If this pair of R and W was not asked for.
    pub fn waits(&self, r: usize, w: usize) -> &Sample {
        sample_of(&self.waits, (r, w))
    }
}

/// Every R and W of an N.
pub fn all_pairs(n: usize) -> Vec<(usize, usize)> {
    (1..=n).flat_map(|r| (1..=n).map(move |w| (r, w))).collect()
}

/// Simulates `trials` trials for these pairs of R and W. The draws of a trial do not depend on the pairs.
///
/// # Panics
/// If there are no trials, or R or W is 0 or more than N.
pub fn simulate(deployment: &Deployment, pairs: &[(usize, usize)], trials: usize, seed: u64) -> Prediction {
    let n = deployment.n;
    assert!(trials > 0, "without trials nothing is known");
    assert!(pairs.iter().all(|&(r, w)| (1..=n).contains(&r) && (1..=n).contains(&w)), "R and W are 1 to N");
    let (rs, ws) = pairs.iter().copied().unzip::<_, _, Vec<usize>, Vec<usize>>();
    let mut reads = columns(rs, trials);
    let mut writes = columns(ws, trials);
    let mut waits = columns(pairs.to_vec(), trials);
    let mut random = Stream::new(seed, Purpose::Prediction, 0);
    let cast = Cast::of(deployment);
    let mut written = vec![0; n];
    let mut acks = vec![0; n];
    // Response time and what the replica lacks when the request is there, by replica; then in the order of responses.
    let mut answers = vec![(0, 0); n];
    for _ in 0..trials {
        let (list, writer, reader) = cast.draw(&mut random);
        let legs = |coordinator: &[u32], replica: usize| &deployment.legs[coordinator[list[replica] as usize] as usize];
        for (replica, (written, ack)) in written.iter_mut().zip(&mut acks).enumerate() {
            let legs = legs(writer, replica);
            *written = legs.write.sample(random.bits());
            *ack = *written + legs.ack.sample(random.bits());
        }
        for (replica, (answer, written)) in answers.iter_mut().zip(&written).enumerate() {
            let legs = legs(reader, replica);
            let asked = legs.read.sample(random.bits());
            *answer = (asked + legs.response.sample(random.bits()), *written as i64 - asked as i64);
        }
        acks.sort_unstable();
        // Of answers that come at once, the freshest is not the first by right: the sort keeps their order.
        answers.sort_by_key(|answer| answer.0);
        // The least of what the first so many lack.
        let mut least = i64::MAX;
        for answer in &mut answers {
            least = least.min(answer.1);
            answer.1 = least;
        }
        for (r, column) in &mut reads {
            column.push(answers[*r - 1].0);
        }
        for (w, column) in &mut writes {
            column.push(acks[*w - 1]);
        }
        for ((r, w), column) in &mut waits {
            let wait = answers[*r - 1].1 - acks[*w - 1] as i64;
            column.push(wait.max(0) as u64);
        }
    }
    fn sorted<K>(columns: Vec<(K, Vec<u64>)>) -> Vec<(K, Sample)> {
        columns.into_iter().map(|(key, column)| (key, Sample::new(column))).collect()
    }
    Prediction { reads: sorted(reads), writes: sorted(writes), waits: sorted(waits) }
}

/// The possible participants of a trial, with cumulative weights.
struct Cast<'a> {
    deployment: &'a Deployment,
    lists: Vec<f64>,
    writers: Vec<f64>,
    readers: Vec<f64>,
}

impl<'a> Cast<'a> {
    fn of(deployment: &'a Deployment) -> Cast<'a> {
        Cast {
            deployment,
            lists: running_sums(&mut deployment.lists.iter().map(|list| list.0)),
            writers: running_sums(&mut deployment.seats.iter().map(|seat| seat.writes)),
            readers: running_sums(&mut deployment.seats.iter().map(|seat| seat.reads)),
        }
    }

    /// The participants of a trial: the list of nodes, and the legs from the coordinators of write and read to each node.
    fn draw(&self, random: &mut Stream) -> (&'a [u32], &'a [u32], &'a [u32]) {
        let deployment = self.deployment;
        if deployment.is_uniform() {
            return (&deployment.lists[0].1, &deployment.between[0], &deployment.between[0]);
        }
        let list = &deployment.lists[pick(&self.lists, random)].1;
        let writer = &deployment.seats[pick(&self.writers, random)];
        let follows = random.chance(writer.follows);
        let reader = if follows { writer } else { &deployment.seats[pick(&self.readers, random)] };
        let writes_from = spot(&writer.writes_from, list, random);
        let reads_from = if follows && writer.is_sticky && writer.reads_from == writer.writes_from {
            writes_from
        } else {
            spot(&reader.reads_from, list, random)
        };
        (list, &deployment.between[writes_from], &deployment.between[reads_from])
    }
}

fn running_sums(weights: &mut dyn Iterator<Item = f64>) -> Vec<f64> {
    weights
        .scan(0.0, |sum, weight| {
            *sum += weight;
            Some(*sum)
        })
        .collect()
}

fn spot(lead: &CoordinatorPlace, list: &[u32], random: &mut Stream) -> usize {
    let any = |spots: &[u32], random: &mut Stream| spots[random.below(spots.len() as u64) as usize] as usize;
    match lead {
        CoordinatorPlace::Spots(spots) => any(spots, random),
        CoordinatorPlace::BesideReplica => any(list, random),
        CoordinatorPlace::BesideFirst => list[0] as usize,
    }
}

/// A random index by cumulative weights.
fn pick(sums: &[f64], random: &mut Stream) -> usize {
    let at = random.unit() * sums.last().expect("there is somebody to pick");
    sums.partition_point(|sum| *sum <= at).min(sums.len() - 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::dist::Dist;

    fn constant(write: u64, ack: u64, read: u64, response: u64) -> Legs {
        let line = |ns| DelaySampler::of(&Dist::Constant(ns));
        Legs { write: line(write), ack: line(ack), read: line(read), response: line(response) }
    }

    #[test]
    fn a_trial_by_hand() {
        // The first replica acks at 3. The read asks it at once and is answered by the others first: the second
        // lacks the write, which comes there at 50, until 50 - 3 - 1 = 46 after the ack.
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
    fn of_answers_that_come_at_once_the_freshest_is_not_the_first() {
        // Reads take no time: whoever answers first has the write at its ack with a chance of one in three.
        let write = DelaySampler::of(&Dist::Exponential { mean: 1e7 });
        let legs = (0..3).map(|_| Legs { write: write.clone(), ..constant(0, 0, 0, 0) }).collect();
        let fresh = simulate(&Deployment::of(legs), &all_pairs(3), 30_000, 1).waits(1, 1).share_up_to(0);
        assert!((fresh.value - 1.0 / 3.0).abs() < 4.0 * fresh.error, "{fresh:?}");
    }

    #[test]
    fn a_quantile_is_the_value_at_its_rank_and_its_error_that_of_the_rank() {
        let sample = Sample::new((1..=10_000).rev().collect());
        let median = sample.quantile(0.5);
        assert_eq!(median, Estimate { value: 5_000.0, error: 50.0 }, "√(10 000 · ½ · ½) ranks");
        assert_eq!(sample.quantile(0.999).value, 9_990.0);
        assert!(sample.quantile(0.9999).error.is_nan(), "one trial lies beyond");
        assert_eq!(sample.share_up_to(2_500).value, 0.25);
    }

    #[test]
    fn people_are_drawn_by_their_weights() {
        // Two spots: from the first the write takes 1, from the second 2; one seat is at each, the second three times
        // as busy. Lists of one node.
        let legs = vec![constant(1, 0, 0, 0), constant(2, 0, 0, 0)];
        let seat = |spot, writes| Seat {
            writes_from: CoordinatorPlace::Spots(vec![spot]),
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
