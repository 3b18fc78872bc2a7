//! Computes how long a failure lasts: the wait for a replacement plus the copy time. Copy times are measured in pilots,
//! which are simulations with one lost disk each.

use super::episode::{CopyTimes, mean};
use super::forcing::{Draw, REPAIRS_MAX, START};
use super::model::{self, Model};
use super::runner::{Runner, stream};
use crate::campaign::runs::abort::Abort;
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::scenario::build::failures::{Failure, FailureClass, domains};
use crate::scenario::spec::{FailureDomain, Spec};

/// The minimum length in nanoseconds of a time-scaled repair with its wait, unless the real repair is shorter. The
/// protocol's timers add a few seconds.
const SCALED_REPAIR: f64 = 300e9;
/// The minimum length in nanoseconds of the copying phase of a time-scaled repair, unless the real phase is shorter.
const SCALED_COPY: f64 = 60e9;
/// The maximum number of pilots. Rings with many ranges get fewer, since their pilots cost more and their nodes differ
/// less.
const PILOTS_MAX: usize = 16;
const PILOTS_MIN: usize = 3;
const RANGES_OF_ALL_PILOTS: usize = 1 << 12;

/// The milestone of a repair up to which a lost disk counts as down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Until {
    /// An average byte has been restored.
    Byte,
    /// The last range that the node shares with an average set of owners has been restored.
    Set,
    /// The node serves requests.
    Serving,
    /// The node serves requests and has all its data.
    Whole,
}

/// The measured repair times of a setting, in real (unscaled) nanoseconds.
#[derive(Clone, Debug)]
pub struct Repairs {
    /// The copy times of each node; `None` if the node holds no data, or no disk is ever lost.
    copies: Vec<Option<CopyTimes>>,
    replaces: bool,
    /// Whether nodes that lose their disks together are refilled sequentially.
    is_serial: bool,
    /// The mean wait for earlier replacements.
    queue: f64,
    /// The mean time from a failure that destroys disks until a node has all its data again. Uses failures of single
    /// disks if there are any.
    pub mean_repair: Option<f64>,
    /// The mean time to copy all of a node's data.
    pub mean_copy: f64,
    /// The factor by which the receiver's limit lengthens `mean_copy`.
    pub slowdown: f64,
    /// The number of real seconds per simulated second in a pilot.
    pub time_scale: f64,
}

/// The reason why copies are not restored.
#[derive(Clone, Copy, Debug)]
pub(super) enum NoRepair {
    ReplacementStalls,
    RefillStalls,
    FailuresTooFrequent,
}

impl std::fmt::Display for NoRepair {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        const STALLS: &str = "a pilot with a single failure did not end: its copies were not restored";
        match self {
            NoRepair::ReplacementStalls => write!(f, "{STALLS}; a replacement needs `cluster.membership.gossip_every`"),
            NoRepair::RefillStalls => write!(f, "{STALLS}; an empty node needs `cluster.anti_entropy.every`"),
            NoRepair::FailuresTooFrequent => {
                f.write_str("disks fail faster than the cluster can replace them, one at a time")
            }
        }
    }
}

type Measured = Result<Repairs, NoRepair>;

/// A cache of the repair times measured so far. Most settings of `choose` differ only in R and W, which do not affect
/// repairs.
#[derive(Default)]
pub struct KnownRepairs(Vec<(Spec, Measured)>);

impl KnownRepairs {
    /// Returns the cached repair times of an equivalent setting, or else runs the pilots.
    pub(super) fn get_or_measure(
        &mut self,
        model: &Model<'_>,
        classes: &[FailureClass],
        runner: &dyn Runner,
    ) -> Result<Measured, Abort> {
        let mut spec = model.spec.clone();
        let replication = &mut spec.cluster.replication;
        replication.r = 1;
        replication.w = 1;
        replication.read_level = None;
        replication.write_level = None;
        if let Some((_, cached)) = self.0.iter().rfind(|(other, _)| *other == spec) {
            return Ok(cached.clone());
        }
        let result = Repairs::from_pilots(model, classes, runner)?;
        self.0.push((spec, result.clone()));
        Ok(result)
    }
}

impl Repairs {
    fn from_pilots(model: &Model<'_>, classes: &[FailureClass], runner: &dyn Runner) -> Result<Measured, Abort> {
        let replaces = model.replaces();
        let is_throttled = model::throttle(&model.spec).is_some();
        let mut repairs = Repairs {
            copies: vec![None; model.ranges.owned.len()],
            replaces,
            // Ring changes take effect one at a time. Anti-entropy is slowed as much if the nodes share their sources.
            is_serial: replaces || is_throttled && model::data(&model.spec) > 0.0,
            queue: 0.0,
            mean_repair: None,
            mean_copy: 0.0,
            slowdown: 1.0,
            time_scale: 1.0,
        };
        let Some(first) = classes.iter().find(|class| class.loses_disks) else { return Ok(Ok(repairs)) };
        let waits = classes.iter().filter(|class| class.loses_disks).map(|class| class.down_for.mean());
        if !repairs.measure(model, waits.fold(f64::INFINITY, f64::min), runner)? {
            return Ok(Err(if replaces { NoRepair::ReplacementStalls } else { NoRepair::RefillStalls }));
        }
        if replaces {
            let Some(queue) = repairs.queue(model, classes) else {
                return Ok(Err(NoRepair::FailuresTooFrequent));
            };
            repairs.queue = queue;
        }
        let holding_domains = domains(&model.name_table, first.failure_domain)
            .into_iter()
            .filter(|nodes| repairs.held(nodes).count() > 0);
        repairs.mean_repair = Some(mean(holding_domains.map(|nodes| repairs.down_for(first, &nodes, Until::Whole))));
        Ok(Ok(repairs))
    }

    /// Returns the mean time for which a failure of this class keeps a node of `domain` down.
    pub fn down_for(&self, class: &FailureClass, domain: &[usize], milestone: Until) -> f64 {
        let wait = class.down_for.mean();
        let holders = self.held(domain).count();
        if !class.loses_disks || holders == 0 || milestone == Until::Serving && !self.replaces {
            return wait;
        }
        // On average a node waits for half of those that have failed with it.
        wait + self.queue
            + self.backlog(class, domain) / 2.0
            + mean(self.held(domain).map(|times| times[milestone as usize]))
    }

    /// Returns the time to refill the other nodes that fail together with a node of `domain`, if refills are
    /// sequential.
    pub fn backlog(&self, class: &FailureClass, domain: &[usize]) -> f64 {
        let holders = self.held(domain).count();
        if !class.loses_disks || !self.is_serial || holders == 0 {
            return 0.0;
        }
        chance(class) * (holders - 1) as f64 * mean(self.held(domain).map(|times| times[Until::Whole as usize]))
    }

    /// Returns the additional downtime of a single disk that fails while a node hit by `class` is queued for
    /// replacement. The disk is replaced after that node, whose wait is uniformly distributed up to the backlog.
    pub fn wait_behind(&self, class: &FailureClass, domains: &[Vec<usize>], milestone: Until) -> f64 {
        let squares: f64 = domains.iter().map(|domain| self.backlog(class, domain)).map(|time| time * time).sum();
        let total_downtime: f64 = domains.iter().map(|domain| self.down_for(class, domain, milestone)).sum();
        if self.replaces && squares > 0.0 { squares / 6.0 / total_downtime } else { 0.0 }
    }

    fn held<'a>(&'a self, nodes: &'a [usize]) -> impl Iterator<Item = CopyTimes> + 'a {
        nodes.iter().filter_map(|&node| self.copies[node])
    }

    /// Returns the mean wait of a replacement in a single-server queue (Pollaczek-Khinchine formula), or `None` if the
    /// queue is unstable.
    fn queue(&self, model: &Model<'_>, classes: &[FailureClass]) -> Option<f64> {
        let mut load = 0.0;
        let mut squares = 0.0;
        for class in classes.iter().filter(|class| class.loses_disks) {
            for domain in domains(&model.name_table, class.failure_domain) {
                let copy_times = || self.held(&domain).map(|times| times[Until::Whole as usize]);
                let probability = chance(class);
                let work = probability * copy_times().sum::<f64>();
                let variance = probability * (1.0 - probability) * copy_times().map(|time| time * time).sum::<f64>();
                load += class.rate * work;
                squares += class.rate * (work * work + variance);
            }
        }
        (load < 1.0).then(|| squares / 2.0 / (1.0 - load))
    }

    /// Measures copy times. Sorts the nodes by their amount of data into equal groups, and gives each group the times
    /// of its median node. `wait` is the shortest wait before a copy begins. Returns whether all pilots finished.
    fn measure(&mut self, model: &Model<'_>, wait: f64, runner: &dyn Runner) -> Result<bool, Abort> {
        let shares = model.ranges.shares();
        let mut holders: Vec<usize> = (0..shares.len()).filter(|&node| shares[node] > 0.0).collect();
        sort::by(&mut holders, |left, right| shares[*left].total_cmp(&shares[*right]));
        let count = (RANGES_OF_ALL_PILOTS / model.ranges.all.len()).clamp(PILOTS_MIN, PILOTS_MAX);
        let groups = count.min(holders.len());
        let median_nodes: Vec<usize> =
            (0..groups).map(|group| holders[(2 * group + 1) * holders.len() / groups / 2]).collect();
        let nodes: Vec<usize> = median_nodes.iter().copied().cycle().take(count).collect();

        // Many sources copy faster than the initial estimate, which would make the scaled copy too short relative to
        // the timers.
        let factor_for = |copy: f64| {
            ((wait + copy) / SCALED_REPAIR).min(copy / SCALED_COPY).min(model.factor_max(copy)).round().max(1.0)
        };
        self.time_scale = factor_for(model.guessed_copy_time());
        while self.time_scale > 1.0 {
            let Some(times) = pilots(model, &[median_nodes[groups / 2]], self.time_scale, runner)? else {
                return Ok(false);
            };
            let refined = factor_for(times[0][Until::Whole as usize]);
            let previous = self.time_scale;
            self.time_scale = refined.min(previous);
            if refined * 2.0 >= previous {
                break;
            }
        }
        let Some(times) = pilots(model, &nodes, self.time_scale, runner)? else { return Ok(false) };

        let limit = model.spec.failures.as_ref().and_then(|failures| failures.receiver_limit);
        for (rank, &node) in holders.iter().enumerate() {
            let group_times = || times.iter().skip(rank * groups / holders.len()).step_by(groups);
            let means: CopyTimes = std::array::from_fn(|milestone| mean(group_times().map(|times| times[milestone])));
            let time_at_limit = limit.map_or(0.0, |limit| shares[node] * model::data(&model.spec) / limit * 1e9);
            let slowdown = (time_at_limit / means[Until::Whole as usize]).max(1.0);
            self.copies[node] = Some(means.map(|time| time * slowdown));
        }
        self.mean_copy = mean(self.held(&holders).map(|times| times[Until::Whole as usize]));
        if limit.is_some() {
            self.slowdown = (self.mean_copy / mean(times.iter().map(|times| times[Until::Whole as usize]))).max(1.0);
        }
        Ok(true)
    }
}

/// Simulates the refill of each node and returns the times in real nanoseconds, or `None` if a refill does not finish.
fn pilots(
    model: &Model<'_>,
    nodes: &[usize],
    factor: f64,
    runner: &dyn Runner,
) -> Result<Option<Vec<CopyTimes>>, Abort> {
    // Allow ten more minutes for the protocol's unscaled timers.
    let horizon = 2.0 * REPAIRS_MAX * model.guessed_copy_time() / factor + 600e9;
    let scaled = model.scaled(factor, 1.0);
    let horizon = Span(horizon.min(Span::MAX.0 as f64 / 2.0) as u64);
    let pilots = runner.run(0..nodes.len() as u64, &|number| {
        let schedule = Draw::single(Failure::of_disk(START, nodes[number as usize], Span(1)), horizon);
        model.episode(&scaled, &schedule, stream(model.spec.seed.0, 0, number).bits(), &|| runner.is_stopped())
    })?;
    Ok(pilots.iter().map(|pilot| pilot.length.map(|_| pilot.copy.map(|time| time.max(1.0) * factor))).collect())
}

/// Returns the probability that a failure of this class hits a given node of its domain.
fn chance(class: &FailureClass) -> f64 {
    if let FailureDomain::Burst(probability) = class.failure_domain { probability } else { 1.0 }
}
