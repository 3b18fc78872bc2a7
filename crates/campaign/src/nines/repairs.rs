//! Computes how long a failure lasts: the wait for a replacement plus the copy time. Copy times are measured in pilots,
//! which are simulations with one lost disk each.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_scenario::build::{Failure, FailureClass, domain_members};
use dynamo_sim_scenario::spec::{FailureDomain, Spec};

use super::episode::{CopyTimes, mean};
use super::failure_sampler::{FIRST_FAILURE_TIME, FailureSchedule, MAX_REPAIR_TIMES};
use super::model::{self, RepairModel};
use super::runner::{EpisodeRunner, episode_stream};
use crate::runs::abort::Abort;

/// Time is compressed only so far that a repair, including the wait for a new disk, still takes this many nanoseconds.
/// That keeps it long compared with the few seconds that the protocol's timers add. A shorter real repair is not
/// compressed.
const MIN_SCALED_REPAIR_NS: f64 = 300e9;
/// Time is compressed only so far that copying a node's data still takes this many nanoseconds. A shorter real copy is
/// not compressed.
const MIN_SCALED_COPY_NS: f64 = 60e9;
/// The maximum number of pilots. Rings with many ranges get fewer, since their pilots cost more and their nodes differ
/// less.
const MAX_PILOTS: usize = 16;
const MIN_PILOTS: usize = 3;
const PILOT_RANGE_BUDGET: usize = 1 << 12;

/// The milestone of a repair up to which a lost disk counts as down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RepairMilestone {
    /// An average byte has been restored.
    AverageByte,
    /// The node has regained all ranges that it shares with one set of owners. The time is averaged over its sets.
    OwnerSet,
    /// The node serves requests.
    Serving,
    /// The node serves requests and has all its data.
    Complete,
}

/// The measured repair times of a setting, in real (unscaled) nanoseconds.
#[derive(Clone, Debug)]
pub(super) struct RepairTimes {
    /// The copy times of each node; `None` if the node holds no data, or no disk is ever lost.
    copy_times: Vec<Option<CopyTimes>>,
    replaces_nodes: bool,
    /// Whether nodes that lose their disks together are refilled sequentially.
    is_serial: bool,
    /// The mean wait for earlier replacements.
    mean_queue_wait: f64,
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
pub(super) enum RepairError {
    ReplacementStalls,
    RefillStalls,
    FailuresTooFrequent,
}

impl std::fmt::Display for RepairError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        const STALLS: &str = "a pilot run with a single failure never restored the lost replicas";
        match self {
            RepairError::ReplacementStalls => {
                write!(f, "{STALLS}; replacing a node requires `cluster.membership.gossip_every`")
            }
            RepairError::RefillStalls => {
                write!(f, "{STALLS}; refilling an empty node requires `cluster.anti_entropy.every`")
            }
            RepairError::FailuresTooFrequent => f.write_str(
                "disks fail faster than the cluster can replace them, because replacements run one at a time",
            ),
        }
    }
}

type RepairResult = Result<RepairTimes, RepairError>;

/// A cache of the repair times measured so far. Most settings of `choose` differ only in R and W, which do not affect
/// repairs.
#[derive(Default)]
pub struct RepairTimeCache(Vec<(Spec, RepairResult)>);

impl RepairTimeCache {
    /// Returns the cached repair times of an equivalent setting, or else runs the pilots.
    pub(super) fn get_or_measure(
        &mut self,
        model: &RepairModel<'_>,
        classes: &[FailureClass],
        runner: &dyn EpisodeRunner,
    ) -> Result<RepairResult, Abort> {
        let mut spec = model.spec.clone();
        let replication = &mut spec.cluster.replication;
        replication.r = 1;
        replication.w = 1;
        replication.dw = None;
        replication.read_level = None;
        replication.write_level = None;
        if let Some((_, cached)) = self.0.iter().rfind(|(other, _)| *other == spec) {
            return Ok(cached.clone());
        }
        let result = RepairTimes::from_pilots(model, classes, runner)?;
        self.0.push((spec, result.clone()));
        Ok(result)
    }
}

impl RepairTimes {
    fn from_pilots(
        model: &RepairModel<'_>,
        classes: &[FailureClass],
        runner: &dyn EpisodeRunner,
    ) -> Result<RepairResult, Abort> {
        let replaces = model.replaces_nodes();
        let mut repairs = RepairTimes {
            copy_times: vec![None; model.ranges.owned.len()],
            replaces_nodes: replaces,
            // Replacements are sequential because ring changes take effect one at a time. Refills by throttled
            // anti-entropy are just as slow if the nodes copy from the same sources.
            is_serial: replaces || model::data_bytes(&model.spec) > 0.0,
            mean_queue_wait: 0.0,
            mean_repair: None,
            mean_copy: 0.0,
            slowdown: 1.0,
            time_scale: 1.0,
        };
        let Some(first) = classes.iter().find(|class| class.loses_disks) else { return Ok(Ok(repairs)) };
        let waits = classes.iter().filter(|class| class.loses_disks).map(|class| class.down_for.mean());
        if !repairs.measure(model, waits.fold(f64::INFINITY, f64::min), runner)? {
            return Ok(Err(if replaces { RepairError::ReplacementStalls } else { RepairError::RefillStalls }));
        }
        if replaces {
            let Some(queue) = repairs.mean_queue_wait(model, classes) else {
                return Ok(Err(RepairError::FailuresTooFrequent));
            };
            repairs.mean_queue_wait = queue;
        }
        let holding_domains = domain_members(&model.name_table, first.failure_domain)
            .into_iter()
            .filter(|nodes| repairs.copy_times_for(nodes).count() > 0);
        repairs.mean_repair =
            Some(mean(holding_domains.map(|nodes| repairs.mean_downtime(first, &nodes, RepairMilestone::Complete))));
        Ok(Ok(repairs))
    }

    /// Returns the mean time for which a failure of this class keeps a node of `domain` down.
    pub(super) fn mean_downtime(&self, class: &FailureClass, domain: &[usize], milestone: RepairMilestone) -> f64 {
        let wait = class.down_for.mean();
        let holders = self.copy_times_for(domain).count();
        if !class.loses_disks || holders == 0 || milestone == RepairMilestone::Serving && !self.replaces_nodes {
            return wait;
        }
        // Nodes that fail together may be refilled one by one, so on average a node waits for half of the others.
        wait + self.mean_queue_wait
            + self.backlog(class, domain) / 2.0
            + mean(self.copy_times_for(domain).map(|times| times[milestone as usize]))
    }

    /// Returns the time to refill the other nodes that fail together with a node of `domain`, if refills are
    /// sequential.
    pub(super) fn backlog(&self, class: &FailureClass, domain: &[usize]) -> f64 {
        let holders = self.copy_times_for(domain).count();
        if !class.loses_disks || !self.is_serial || holders == 0 {
            return 0.0;
        }
        hit_probability(class)
            * (holders - 1) as f64
            * mean(self.copy_times_for(domain).map(|times| times[RepairMilestone::Complete as usize]))
    }

    /// Returns the additional downtime of a single disk that fails while a node hit by `class` is queued for
    /// replacement. The disk is replaced after that node, whose wait is uniformly distributed up to the backlog.
    pub(super) fn extra_queue_wait(
        &self,
        class: &FailureClass,
        domains: &[Vec<usize>],
        milestone: RepairMilestone,
    ) -> f64 {
        let squares: f64 = domains.iter().map(|domain| self.backlog(class, domain)).map(|time| time * time).sum();
        let total_downtime: f64 = domains.iter().map(|domain| self.mean_downtime(class, domain, milestone)).sum();
        if self.replaces_nodes && squares > 0.0 { squares / 6.0 / total_downtime } else { 0.0 }
    }

    fn copy_times_for<'a>(&'a self, nodes: &'a [usize]) -> impl Iterator<Item = CopyTimes> + 'a {
        nodes.iter().filter_map(|&node| self.copy_times[node])
    }

    /// Returns the mean wait of a replacement in a single-server queue (Pollaczek-Khinchine formula), or `None` if the
    /// queue is unstable.
    fn mean_queue_wait(&self, model: &RepairModel<'_>, classes: &[FailureClass]) -> Option<f64> {
        let mut load = 0.0;
        let mut squares = 0.0;
        for class in classes.iter().filter(|class| class.loses_disks) {
            for domain in domain_members(&model.name_table, class.failure_domain) {
                let copy_times = || self.copy_times_for(&domain).map(|times| times[RepairMilestone::Complete as usize]);
                let probability = hit_probability(class);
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
    fn measure(&mut self, model: &RepairModel<'_>, wait: f64, runner: &dyn EpisodeRunner) -> Result<bool, Abort> {
        let shares = model.ranges.node_data_fractions();
        let mut holders: Vec<usize> = (0..shares.len()).filter(|&node| shares[node] > 0.0).collect();
        holders.sort_by(|left, right| shares[*left].total_cmp(&shares[*right]));
        let count = (PILOT_RANGE_BUDGET / model.ranges.all.len()).clamp(MIN_PILOTS, MAX_PILOTS);
        let groups = count.min(holders.len());
        let median_nodes: Vec<usize> =
            (0..groups).map(|group| holders[(2 * group + 1) * holders.len() / groups / 2]).collect();
        let nodes: Vec<usize> = median_nodes.iter().copied().cycle().take(count).collect();

        // With several sources, copying is faster than the initial estimate, which would make the scaled copy too short
        // relative to the timers. Trial pilots therefore refine the time scale.
        let factor_for = |copy: f64| {
            ((wait + copy) / MIN_SCALED_REPAIR_NS)
                .min(copy / MIN_SCALED_COPY_NS)
                .min(model.max_time_scale(copy))
                .round()
                .max(1.0)
        };
        self.time_scale = factor_for(model.estimate_copy_time());
        while self.time_scale > 1.0 {
            let Some(times) = run_pilots(model, &[median_nodes[groups / 2]], self.time_scale, runner)? else {
                return Ok(false);
            };
            let refined = factor_for(times[0][RepairMilestone::Complete as usize]);
            let previous = self.time_scale;
            self.time_scale = refined.min(previous);
            if refined * 2.0 >= previous {
                break;
            }
        }
        let Some(times) = run_pilots(model, &nodes, self.time_scale, runner)? else { return Ok(false) };

        let limit = model.spec.failures.as_ref().and_then(|failures| failures.receiver_limit);
        for (rank, &node) in holders.iter().enumerate() {
            let group_times = || times.iter().skip(rank * groups / holders.len()).step_by(groups);
            let means: CopyTimes = std::array::from_fn(|milestone| mean(group_times().map(|times| times[milestone])));
            let time_at_limit = limit.map_or(0.0, |limit| shares[node] * model::data_bytes(&model.spec) / limit * 1e9);
            let slowdown = (time_at_limit / means[RepairMilestone::Complete as usize]).max(1.0);
            self.copy_times[node] = Some(means.map(|time| time * slowdown));
        }
        self.mean_copy = mean(self.copy_times_for(&holders).map(|times| times[RepairMilestone::Complete as usize]));
        if limit.is_some() {
            self.slowdown =
                (self.mean_copy / mean(times.iter().map(|times| times[RepairMilestone::Complete as usize]))).max(1.0);
        }
        Ok(true)
    }
}

/// Simulates the refill of each node and returns the times in real nanoseconds, or `None` if a refill does not finish.
fn run_pilots(
    model: &RepairModel<'_>,
    nodes: &[usize],
    factor: f64,
    runner: &dyn EpisodeRunner,
) -> Result<Option<Vec<CopyTimes>>, Abort> {
    // Allow ten more minutes for the protocol's unscaled timers.
    let horizon = 2.0 * MAX_REPAIR_TIMES * model.estimate_copy_time() / factor + 600e9;
    let scaled = model.scale_time(factor, 1.0);
    let horizon = Span(horizon.min(Span::MAX.0 as f64 / 2.0) as u64);
    let pilots = runner.run(0..nodes.len() as u64, &|number| {
        let schedule =
            FailureSchedule::single(Failure::disk(FIRST_FAILURE_TIME, nodes[number as usize], Span(1)), horizon);
        model.simulate_episode(&scaled, &schedule, episode_stream(model.spec.seed.0, 0, number).bits(), &|| {
            runner.is_stopped()
        })
    })?;
    Ok(pilots
        .iter()
        .map(|pilot| pilot.duration_ns.map(|_| pilot.copy_times.map(|time| time.max(1.0) * factor)))
        .collect())
}

/// Returns the probability that a failure of this class hits a given node of its domain.
fn hit_probability(class: &FailureClass) -> f64 {
    if let FailureDomain::Burst(probability) = class.failure_domain { probability } else { 1.0 }
}
