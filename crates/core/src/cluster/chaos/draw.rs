//! Generates the random faults of a run from its seed, as script steps.

use std::collections::BTreeMap;

use crate::kernel::dist::{Dist, VALUE_MAX};
use crate::kernel::ids::NodeId;
use crate::kernel::rng::Stream;
use crate::kernel::time::{SimTime, Span};
use crate::network::{EndpointSet, PartitionSpec};
use crate::protocol::admin::Admin;
use crate::protocol::disk::DiskFate;
use crate::workload::mix::cumulative_thresholds;

use super::episodes::{PlannedFault, Role};
use super::outages::Outages;
use super::search::Plan;
use super::shapes::{cut_specs, isolate};
use super::{Candidates, ChaosConfig, Class, Crash, NetworkPartition, Scope, Search, Shape};
use crate::cluster::config::{Action, AdminOptions, Fault, Step, StepTrigger, WipeScope};

/// Samples the random faults for a seed, as script steps in chronological order. The steps are named `crash-1`,
/// `crash-2`, `cut-1`, and so on. Returns `None` if more than [`DRAWS_MAX`] samples are needed.
///
/// Crashes, pauses and wipes take precedence in that order. They are skipped if the node is already down, or if too
/// many nodes would be down at once. A slow node is not slowed again. A leave is skipped if fewer than N + 1 members
/// would remain.
///
/// # Panics
/// If the interval between faults is always 0, all disk outcome weights are 0, or the last member would leave. Scenario
/// validation checks the distributions.
pub fn draw(config: &ChaosConfig, seed: u64, nodes: &Candidates) -> Option<Vec<Step>> {
    draw_with_search(config, seed, nodes, None).map(|drawn| drawn.steps)
}

/// The random faults sampled for a run.
#[derive(Clone, Debug)]
pub struct DrawnFaults {
    /// The faults as script steps, in chronological order.
    pub steps: Vec<Step>,
    /// The number of independent crashes, pauses and wipes skipped because of [`ChaosConfig::down_at_once`].
    pub skipped: u32,
}

/// Samples random faults like [`draw`], and also counts those skipped because of [`ChaosConfig::down_at_once`]. With a
/// `search`, a run has no fault only if the values that the user has fixed allow none.
pub fn draw_with_search(
    config: &ChaosConfig,
    seed: u64,
    nodes: &Candidates,
    search: Option<&Search>,
) -> Option<DrawnFaults> {
    let generate = |plan: Plan| FaultGenerator::new(config, seed, nodes, search, &plan).generate();
    let Some(search) = search else { return generate(Plan::configured(config, seed)) };
    let drawn = generate(search.plan(config, seed, nodes))?;
    if drawn.steps.is_empty() { generate(search.fallback_plan(config, seed, nodes)) } else { Some(drawn) }
}

struct FaultGenerator<'a> {
    config: &'a ChaosConfig,
    seed: u64,
    nodes: &'a Candidates,
    search: Option<&'a Search>,
    plan: &'a Plan,
    /// The intervals in which a node is crashed, paused or wiped.
    down: Outages,
    /// The membership changes sampled so far. The flag is true for a join and false for a leave.
    membership: Vec<(SimTime, NodeId, bool)>,
    steps: Vec<(SimTime, Step)>,
    /// The number of faults sampled so far, including discarded ones.
    sample_count: u32,
    skipped: u32,
}

/// The maximum number of random faults sampled for one run.
pub const DRAWS_MAX: u32 = 1 << 17;

/// The fraction of a search's network partitions that isolate a failure domain, if the cluster has several.
const DOMAIN_CUT_CHANCE: f64 = 0.4;

/// The fraction of a search's network partitions that cut clients off from a region, if the cluster has several.
const CLIENT_CUT_CHANCE: f64 = 0.25;

impl<'a> FaultGenerator<'a> {
    fn new(
        config: &'a ChaosConfig,
        seed: u64,
        nodes: &'a Candidates,
        search: Option<&'a Search>,
        plan: &'a Plan,
    ) -> FaultGenerator<'a> {
        FaultGenerator {
            config,
            seed,
            nodes,
            search,
            plan,
            down: Outages::default(),
            membership: Vec::new(),
            steps: Vec::new(),
            sample_count: 0,
            skipped: 0,
        }
    }

    fn generate(mut self) -> Option<DrawnFaults> {
        self.sample_outages();
        self.sample_other_faults();
        self.sample_membership_changes();
        if self.sample_count > DRAWS_MAX {
            return None;
        }
        // The sort is stable, so simultaneous faults keep the order in which their classes were sampled.
        self.steps.sort_by_key(|&(at, _)| at);
        Some(DrawnFaults { steps: self.steps.into_iter().map(|(_, step)| step).collect(), skipped: self.skipped })
    }

    fn sample_outages(&mut self) {
        let config = self.config;
        if let Some(crash) = &config.crash {
            self.sample_faults(Class::Crash, |generator, stream, sampled| generator.crash(crash, stream, &sampled));
        }
        if config.pause.is_some() {
            self.sample_faults(Class::Pause, |generator, _, sampled| {
                generator.try_record_outage(&sampled).then(|| Fault::Pause { nodes: vec![sampled.node] })
            });
        }
        if let Some(wipe) = &config.wipe {
            let scope = || if wipe.fraction >= 1.0 { WipeScope::All } else { WipeScope::Fraction(wipe.fraction) };
            self.sample_faults(Class::Wipe, |generator, _, sampled| {
                generator.try_record_outage(&sampled).then(|| Fault::Wipe { nodes: vec![sampled.node], what: scope() })
            });
        }
    }

    fn crash(&mut self, crash: &Crash, stream: &mut Stream, sampled: &PlannedFault) -> Option<Fault> {
        let weights: Vec<f64> = crash.disk.iter().map(|&(_, weight)| weight).collect();
        let mut disk = crash.disk[weighted_index(stream, &weights)].0;
        if sampled.role == Role::Destroys && self.search.is_some_and(|search| !search.has_fixed_disks) {
            let is_allowed = |fate: &DiskFate| crash.disk.iter().any(|(other, weight)| other == fate && *weight > 0.0);
            disk = [DiskFate::Lost, DiskFate::TailLost].into_iter().find(is_allowed).unwrap_or(disk);
        }
        let announced = crash.announced > 0.0 && stream.chance(crash.announced);

        let scope = match &crash.scopes[..] {
            [] => &Scope::Node,
            [only] => only,
            scopes => &scopes[stream.below(scopes.len() as u64) as usize],
        };
        let nodes = match scope {
            Scope::Node => self.try_record_outage(sampled).then(|| vec![sampled.node])?,
            Scope::Domain(domains) => {
                let mut nodes = domains.iter().find(|domain| domain.contains(&sampled.node))?.clone();
                if let Some(among) = &crash.occurs.among {
                    nodes.retain(|node| among.contains(node));
                }
                self.try_record_domain_outage(&nodes, sampled).then_some(nodes)?
            }
        };
        Some(Fault::Crash { nodes, disk, announced, silent: false })
    }

    fn sample_other_faults(&mut self) {
        let config = self.config;
        if let Some(slow) = &config.slow {
            // Slowdown factors multiply, so slowing an already slow node would practically stop it.
            let mut slow_until: BTreeMap<NodeId, SimTime> = BTreeMap::new();
            self.sample_faults(Class::Slow, |_, _, sampled| {
                let slow_until = slow_until.entry(sampled.node).or_insert(SimTime::ZERO);
                let is_slow = sampled.start < *slow_until;
                if !is_slow {
                    *slow_until = sampled.end();
                }
                let fault = Fault::Slow { nodes: vec![sampled.node], storage: slow.storage, network: slow.network };
                (!is_slow).then_some(fault)
            });
        }
        if let Some(cut) = &config.cut {
            let eligible = config.eligible_nodes(Class::Cut, self.nodes);
            let mut shapes = cut.shapes.clone();
            shapes.retain(|(shape, weight)| shape.fits(eligible.len()) && *weight > 0.0);
            if shapes.is_empty() && eligible.len() > 1 && self.search.is_some_and(|search| !search.has_fixed_shapes) {
                shapes.push((Shape::Halves, 1.0));
            }
            if !shapes.is_empty() {
                self.sample_faults(Class::Cut, |generator, stream, sampled| {
                    let mut specs = generator
                        .targeted_cut(cut, &eligible, stream, &sampled)
                        .unwrap_or_else(|| shaped_cut(&shapes, eligible.clone(), stream, &sampled));
                    add_clients(&mut specs, cut, stream);
                    Some(Fault::Cut(specs))
                });
            }
        }
        if let Some(link) = &config.link {
            let eligible = config.eligible_nodes(Class::Link, self.nodes);
            if eligible.len() > 1 {
                self.sample_faults(Class::Link, |_, _, sampled| {
                    let others = eligible.iter().filter(|&&node| node != sampled.node).map(|node| node.0);
                    let mut others = EndpointSet::of_nodes(others);
                    others.groups.extend(&link.occurs.clients);
                    let ends = PartitionSpec::Between(vec![EndpointSet::of_nodes([sampled.node.0]), others]);
                    Some(Fault::Link { ends, degrade: link.degrade.clone() })
                });
            }
        }
        if let Some(skew) = &config.skew {
            self.sample_faults(Class::Skew, |_, stream, sampled| {
                let offset = sample(&skew.by, stream) as i64;
                let offset = if stream.chance(0.5) { offset } else { -offset };
                Some(Fault::Skew { nodes: vec![sampled.node], clients: Vec::new(), by: offset })
            });
        }
    }

    /// Returns a network partition that isolates an episode's victims or a failure domain. Only a search has those.
    fn targeted_cut(
        &self,
        cut: &NetworkPartition,
        eligible: &[NodeId],
        stream: &mut Stream,
        sampled: &PlannedFault,
    ) -> Option<Vec<PartitionSpec>> {
        let search = self.search.filter(|search| !search.has_fixed_shapes)?;
        // A spare that has joined would otherwise connect the sides.
        let mut nodes = eligible.to_vec();
        if cut.occurs.among.is_none() {
            nodes.extend(&self.nodes.spares);
        }
        if let Role::Isolates(victims) = &sampled.role {
            return isolate(victims, &nodes);
        }
        let may_cut_clients = cut.occurs.among.is_none() && search.regions.len() > 1;
        if may_cut_clients && stream.chance(CLIENT_CUT_CHANCE) {
            let mut specs = isolate(search.regions.iter().find(|region| region.contains(&sampled.node))?, &nodes)?;
            if let [PartitionSpec::Between(sides)] = &mut specs[..] {
                sides[1].groups.clone_from(&search.clients);
            }
            return Some(specs);
        }
        if search.domains.is_empty() || !stream.chance(DOMAIN_CUT_CHANCE) {
            return None;
        }
        let domains = &search.domains[stream.below(search.domains.len() as u64) as usize];
        isolate(domains.iter().find(|domain| domain.contains(&sampled.node))?, &nodes)
    }

    fn sample_membership_changes(&mut self) {
        let config = self.config;
        if config.join.is_some() {
            let mut spares = self.nodes.spares.iter();
            self.sample_actions(Class::Join, |generator, _, sampled| {
                let &node = spares.next()?;
                generator.membership.push((sampled.start, node, true));
                Some((Action::Admin { command: Admin::Join(node), via: node, options: AdminOptions::default() }, None))
            });
        }
        if config.leave.is_some() {
            self.sample_actions(Class::Leave, |generator, _, sampled| {
                let members = generator.members_at(sampled.start);
                let has_enough_members = members.len() as u64 > u64::from(generator.nodes.n) + 1;
                if !has_enough_members || !members.contains(&sampled.node) {
                    return None;
                }
                generator.membership.push((sampled.start, sampled.node, false));
                Some((
                    Action::Admin {
                        command: Admin::Leave(sampled.node),
                        via: sampled.node,
                        options: AdminOptions::default(),
                    },
                    None,
                ))
            });
        }
        // Each command is sent to a current member, which can be chosen only after all leaves have been sampled.
        let mut steps = std::mem::take(&mut self.steps);
        for (at, step) in &mut steps {
            if let Action::Admin { via, .. } = &mut step.action {
                *via = self.choose_contact_node(*at, *via);
            }
        }
        self.steps = steps;
    }

    fn sample_faults(
        &mut self,
        class: Class,
        mut fault: impl FnMut(&mut Self, &mut Stream, PlannedFault) -> Option<Fault>,
    ) {
        self.sample_actions(class, |generator, stream, sampled| {
            let duration = sampled.duration;
            fault(generator, stream, sampled).map(|fault| (Action::Fault(fault), Some(Dist::Constant(duration.0))))
        });
    }

    /// Adds a step for each fault of `class` that `action` accepts, in chronological order.
    fn sample_actions(
        &mut self,
        class: Class,
        mut action: impl FnMut(&mut Self, &mut Stream, PlannedFault) -> Option<(Action, Option<Dist>)>,
    ) {
        let mut stream = class.stream(self.seed);
        // Skip the sample that decided whether the class is present.
        stream.chance(self.config.present);
        let eligible = self.config.eligible_nodes(class, self.nodes);
        let is_independent = self.plan.independent.contains(&class) && !eligible.is_empty();
        let mut planned = self.plan.episodes.iter().filter(|fault| fault.class == class);
        let mut start = self.config.from;
        let mut count = 0u32;
        // Stop at the limit, because a run with more faults is rejected anyway.
        while self.sample_count <= DRAWS_MAX {
            let next = if is_independent {
                self.sample_count += 1;
                self.next_independent(class, start, &eligible, &mut stream)
            } else {
                planned.next().cloned()
            };
            let Some(sampled) = next else { return };
            start = sampled.start;
            if let Some((action, lasts)) = action(self, &mut stream, sampled) {
                count += 1;
                let name = Some(format!("{}-{count}", class.name()));
                let when = StepTrigger::At(start);
                self.steps.push((
                    start,
                    Step { name, when, lasts, repeat: None, turn: None, picks: None, action, expect: None },
                ));
            }
        }
    }

    /// Samples the fault that follows one which began at `previous`. Returns `None` if it would begin too late.
    fn next_independent(
        &self,
        class: Class,
        previous: SimTime,
        eligible: &[NodeId],
        stream: &mut Stream,
    ) -> Option<PlannedFault> {
        let occurrence = self.config.occurrence_of(class);
        assert!(occurrence.every.mean() > 0.0, "mean interval between faults must be positive");
        let start = SimTime(previous.0.saturating_add(sample(&occurrence.every, stream).max(1)));
        if start >= self.config.to {
            return None;
        }
        // A fault lasts at least 1 ns.
        let duration = Span(sample(&occurrence.lasts, stream).max(1)).min(self.config.to.since(start));
        let node = eligible[stream.below(eligible.len() as u64) as usize];
        Some(PlannedFault { class, start, duration, node, role: Role::Independent })
    }

    /// Records the target node as down for the duration of the fault. Returns false instead if the node is already
    /// down, or if too many nodes would be down at once.
    fn try_record_outage(&mut self, sampled: &PlannedFault) -> bool {
        let (from, to) = (sampled.start, sampled.end());
        let overlapping: Vec<_> = self.down.overlapping(from, to).collect();
        if overlapping.iter().any(|&(node, ..)| node == sampled.node) {
            return false;
        }
        // The number of concurrent outages peaks at the start of one of the faults.
        let down_count_at =
            |at: SimTime| overlapping.iter().filter(|&&(_, since, until)| since <= at && at <= until).count() as u64;
        let starts = overlapping.iter().map(|&(_, since, _)| since.max(from)).chain([from]);
        let peak = starts.map(down_count_at).max().unwrap_or(0);
        if peak + 1 > u64::from(self.config.down_at_once) {
            self.skipped += u32::from(sampled.role == Role::Independent);
            return false;
        }
        self.down.insert(sampled.node, from, to);
        true
    }

    /// Records the nodes of a failure domain as down. A domain alone may exceed the limit on concurrent outages, so this
    /// returns false only if it would also add to other outages, or if no outage is allowed at all.
    fn try_record_domain_outage(&mut self, nodes: &[NodeId], sampled: &PlannedFault) -> bool {
        let others: Vec<NodeId> = self.down.overlapping(sampled.start, sampled.end()).map(|(node, ..)| node).collect();
        if others.iter().any(|node| nodes.contains(node)) {
            return false;
        }
        let limit = self.config.down_at_once as usize;
        if limit == 0 || !others.is_empty() && others.len() + nodes.len() > limit {
            self.skipped += u32::from(sampled.role == Role::Independent);
            return false;
        }
        for &node in nodes {
            self.down.insert(node, sampled.start, sampled.end());
        }
        true
    }

    fn members_at(&self, at: SimTime) -> Vec<NodeId> {
        let mut members = self.nodes.members.clone();
        let mut changes: Vec<_> = self.membership.iter().filter(|&&(when, ..)| when <= at).collect();
        changes.sort_by_key(|&&(when, ..)| when);
        for &&(_, node, joins) in &changes {
            if joins {
                members.push(node);
            } else {
                members.retain(|&member| member != node);
            }
        }
        members
    }

    /// Chooses the member that receives the join or leave command for `target`. Prefers running members, and among
    /// those, seed nodes.
    fn choose_contact_node(&self, at: SimTime, target: NodeId) -> NodeId {
        let members = self.members_at(at);
        let is_down = |node: NodeId| self.down.overlapping(at, at).any(|(down, ..)| down == node);
        let others =
            || self.nodes.seeds.iter().chain(&members).filter(|&&node| node != target && members.contains(&node));
        let up = others().find(|&&node| !is_down(node));
        *up.or_else(|| others().next()).expect("a membership change requires another member")
    }
}

/// Samples a network partition of `nodes` from the weighted `shapes`.
fn shaped_cut(
    shapes: &[(Shape, f64)],
    mut nodes: Vec<NodeId>,
    stream: &mut Stream,
    sampled: &PlannedFault,
) -> Vec<PartitionSpec> {
    stream.shuffle(&mut nodes);
    // The front of the list becomes the smaller side, which an episode's other faults aim at.
    match &sampled.role {
        Role::Independent => {}
        Role::Isolates(victims) => nodes.sort_by_key(|node| !victims.contains(node)),
        Role::Related | Role::Destroys => nodes.sort_by_key(|node| *node != sampled.node),
    }
    let weights: Vec<f64> = shapes.iter().map(|&(_, weight)| weight).collect();
    cut_specs(shapes[weighted_index(stream, &weights)].0, &nodes)
}

/// Puts each client group that partitions may affect on a random side.
fn add_clients(specs: &mut [PartitionSpec], cut: &NetworkPartition, stream: &mut Stream) {
    for &group in &cut.occurs.clients {
        let spec = stream.below(specs.len() as u64) as usize;
        let side = match &mut specs[spec] {
            PartitionSpec::Between(groups) => {
                let side = stream.below(groups.len() as u64) as usize;
                &mut groups[side]
            }
            PartitionSpec::OneWay { from, to } => {
                if stream.chance(0.5) {
                    from
                } else {
                    to
                }
            }
        };
        side.groups.push(group);
    }
}

/// Samples a value through the quantile function. A sampling table is not worth compiling for so few samples.
pub(super) fn sample(dist: &Dist, stream: &mut Stream) -> u64 {
    // The cast to `u64` saturates, so a huge value cannot wrap around.
    (dist.quantile(stream.unit()).round() as u64).min(VALUE_MAX)
}

fn weighted_index(stream: &mut Stream, weights: &[f64]) -> usize {
    let thresholds = cumulative_thresholds(weights.iter().copied());
    let bits = stream.bits();
    thresholds.iter().find(|threshold| bits <= threshold.1).expect("thresholds cover the whole u64 range").0
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::chaos::{Link, Occurrence, Skew, Slow, Wipe};
    use crate::network::Degrade;

    fn draw(config: &ChaosConfig, seed: u64, nodes: &Candidates) -> Vec<Step> {
        super::draw(config, seed, nodes).expect("sample limit exceeded")
    }

    const MINUTE: SimTime = SimTime(60_000_000_000);

    impl Default for Crash {
        /// By default, every crash keeps the disk.
        fn default() -> Crash {
            Crash {
                occurs: Occurrence::default(),
                disk: vec![(DiskFate::Kept, 1.0)],
                announced: 0.0,
                scopes: Vec::new(),
            }
        }
    }

    impl Default for Slow {
        fn default() -> Slow {
            Slow { occurs: Occurrence::default(), storage: 10.0, network: 10.0 }
        }
    }

    impl Default for NetworkPartition {
        /// By default, all shapes are equally likely.
        fn default() -> NetworkPartition {
            NetworkPartition { occurs: Occurrence::default(), shapes: Shape::ALL.map(|shape| (shape, 1.0)).to_vec() }
        }
    }

    impl Default for Link {
        /// By default, a degraded link loses 5 % of its messages and duplicates 2 %.
        fn default() -> Link {
            let degrade = Degrade { loss: 0.05, duplicate: 0.02, ..Degrade::default() };
            Link { occurs: Occurrence::default(), degrade }
        }
    }

    impl Default for Skew {
        /// By default, the clock offset is exponential with a mean of 100 ms.
        fn default() -> Skew {
            Skew { occurs: Occurrence::default(), by: Dist::Exponential { mean: 100e6 } }
        }
    }

    impl Default for Wipe {
        fn default() -> Wipe {
            Wipe { occurs: Occurrence::default(), fraction: 1.0 }
        }
    }

    fn nodes() -> Candidates {
        Candidates {
            members: (0..7).map(NodeId).collect(),
            spares: vec![NodeId(8), NodeId(7)],
            seeds: vec![NodeId(1)],
            n: 3,
        }
    }

    /// Returns a configuration with crashes, pauses, slow nodes, partitions and degraded links.
    fn common_faults(from: SimTime, to: SimTime) -> ChaosConfig {
        ChaosConfig {
            from,
            to,
            present: 0.5,
            down_at_once: 1,
            crash: Some(Crash::default()),
            pause: Some(Occurrence::default()),
            slow: Some(Slow::default()),
            cut: Some(NetworkPartition::default()),
            link: Some(Link::default()),
            skew: None,
            wipe: None,
            join: None,
            leave: None,
        }
    }

    /// Returns a configuration in which every fault class occurs in every run.
    fn all_faults() -> ChaosConfig {
        ChaosConfig {
            present: 1.0,
            skew: Some(Skew::default()),
            wipe: Some(Wipe { fraction: 0.5, ..Wipe::default() }),
            join: Some(Occurrence::default()),
            leave: Some(Occurrence::default()),
            ..common_faults(SimTime(5_000_000_000), MINUTE)
        }
    }

    fn start_ns(step: &Step) -> u64 {
        match step.when {
            StepTrigger::At(at) => at.0,
            StepTrigger::After { .. } | StepTrigger::Recovered { .. } => {
                panic!("random faults have absolute start times")
            }
        }
    }

    fn duration_ns(step: &Step) -> u64 {
        match &step.lasts {
            Some(Dist::Constant(duration)) => *duration,
            other => panic!("expected a constant duration, got {other:?}"),
        }
    }

    fn steps_in_class<'a>(steps: &'a [Step], class: &'a str) -> impl Iterator<Item = &'a Step> {
        steps.iter().filter(move |step| step.name.as_ref().unwrap().rsplit_once('-').unwrap().0 == class)
    }

    /// Returns (node, start, end) for each crash, pause and wipe among the steps.
    fn outages(steps: &[Step]) -> Vec<(NodeId, u64, u64)> {
        let down = |step: &Step| match &step.action {
            Action::Fault(Fault::Crash { nodes, .. } | Fault::Pause { nodes } | Fault::Wipe { nodes, .. }) => {
                Some((nodes[0], start_ns(step), start_ns(step) + duration_ns(step)))
            }
            _ => None,
        };
        steps.iter().filter_map(down).collect()
    }

    #[test]
    fn steps_are_deterministic_and_sorted_by_time() {
        let steps = draw(&all_faults(), 1, &nodes());
        assert_eq!(steps, draw(&all_faults(), 1, &nodes()));
        assert_ne!(steps, draw(&all_faults(), 2, &nodes()));
        assert!(steps.is_sorted_by_key(start_ns));
        for class in ["crash", "pause", "wipe", "slow", "cut", "link", "skew", "join", "leave"] {
            let seen = (0..20).any(|seed| steps_in_class(&draw(&all_faults(), seed, &nodes()), class).next().is_some());
            assert!(seen, "{class} should occur");
        }
        let names: std::collections::BTreeSet<_> = steps.iter().map(|step| step.name.clone()).collect();
        assert_eq!(names.len(), steps.len(), "names are unique");
        assert_eq!(steps_in_class(&steps, "cut").next().unwrap().name.as_deref(), Some("cut-1"));
    }

    #[test]
    fn faults_stay_within_configured_interval() {
        let mut truncated = 0;
        for seed in 0..50 {
            for step in draw(&all_faults(), seed, &nodes()) {
                assert!(start_ns(&step) > 5_000_000_000 && start_ns(&step) < MINUTE.0);
                if matches!(step.action, Action::Fault(_)) {
                    assert!(
                        duration_ns(&step) > 0 && start_ns(&step) + duration_ns(&step) <= MINUTE.0,
                        "seed {seed}: {step:?}"
                    );
                    truncated += u32::from(start_ns(&step) + duration_ns(&step) == MINUTE.0);
                }
            }
        }
        assert!(truncated > 20, "some faults should be truncated at the end: {truncated}");
    }

    #[test]
    fn concurrent_outages_respect_limit() {
        for (limit, expected_peak) in [(0, 0), (1, 1), (2, 2), (3, 3)] {
            let mut peak = 0;
            for seed in 0..60 {
                let frequent = Occurrence { every: Dist::Exponential { mean: 3e9 }, ..Occurrence::default() };
                let config = ChaosConfig {
                    down_at_once: limit,
                    crash: Some(Crash { occurs: frequent.clone(), ..Crash::default() }),
                    pause: Some(frequent),
                    ..all_faults()
                };
                let outages = outages(&draw(&config, seed, &nodes()));
                for &(_, from, _) in &outages {
                    let down_nodes: Vec<NodeId> = outages
                        .iter()
                        .filter(|&&(_, since, until)| since <= from && from <= until)
                        .map(|down| down.0)
                        .collect();
                    let mut distinct = down_nodes.clone();
                    distinct.sort_unstable();
                    distinct.dedup();
                    assert_eq!(distinct.len(), down_nodes.len(), "seed {seed}: outages of one node must not overlap");
                    peak = peak.max(down_nodes.len() as u32);
                }
            }
            assert_eq!(peak, expected_peak, "peak outage count should equal the limit of {limit}");
        }
    }

    #[test]
    fn adding_a_class_does_not_change_the_faults_of_other_classes() {
        for seed in 0..20 {
            let full = draw(&all_faults(), seed, &nodes());
            let without = |config| draw(&config, seed, &nodes());
            let no_cuts = without(ChaosConfig { cut: None, ..all_faults() });
            let rest: Vec<Step> = full
                .iter()
                .filter(|step| steps_in_class(std::slice::from_ref(step), "cut").next().is_none())
                .cloned()
                .collect();
            assert_eq!(no_cuts, rest, "seed {seed}");
            let no_pauses = without(ChaosConfig { pause: None, wipe: None, leave: None, ..all_faults() });
            for class in ["crash", "slow", "cut", "link", "skew"] {
                assert!(steps_in_class(&no_pauses, class).eq(steps_in_class(&full, class)), "seed {seed}: {class}");
            }
        }
    }

    #[test]
    fn class_occurs_in_configured_fraction_of_runs() {
        let config = common_faults(SimTime::ZERO, SimTime(600_000_000_000));
        let count = (0..1000)
            .filter(|&seed| steps_in_class(&draw(&config, seed, &nodes()), "cut").next().is_some())
            .count() as f64;
        assert!((count - 500.0).abs() < 4.5 * 15.9, "half of the runs have cuts: {count}");
        assert!(draw(&ChaosConfig { present: 0.0, ..all_faults() }, 1, &nodes()).is_empty());
    }

    #[test]
    fn fault_frequency_and_duration_match_config() {
        let to = SimTime(100_000_000_000_000);
        let config = ChaosConfig { present: 1.0, crash: None, pause: None, ..common_faults(SimTime::ZERO, to) };
        let steps = draw(&config, 1, &nodes());
        let links: Vec<&Step> = steps_in_class(&steps, "link").collect();
        assert!((links.len() as f64 - 1e4).abs() < 450.0, "expected one fault per 10 s: {}", links.len());
        let mean = links.iter().map(|step| duration_ns(step) as f64).sum::<f64>() / links.len() as f64;
        assert!((mean - 3e9).abs() < 4.5 * 3e9 / 100.0, "expected a mean of 3 s: {mean}");
    }

    #[test]
    fn shapes_and_disk_outcomes_follow_weights() {
        let to = SimTime(20_000_000_000_000);
        let mut config = ChaosConfig { present: 1.0, pause: None, ..common_faults(SimTime::ZERO, to) };
        config.crash = Some(Crash {
            disk: vec![(DiskFate::Kept, 0.0), (DiskFate::Lost, 3.0), (DiskFate::TailLost, 1.0)],
            ..Crash::default()
        });
        let steps = draw(&config, 1, &nodes());
        let lost = |step: &&Step| matches!(step.action, Action::Fault(Fault::Crash { disk: DiskFate::Lost, .. }));
        let kept = |step: &Step| matches!(step.action, Action::Fault(Fault::Crash { disk: DiskFate::Kept, .. }));
        let (all, lost) = (
            steps_in_class(&steps, "crash").count() as f64,
            steps_in_class(&steps, "crash").filter(lost).count() as f64,
        );
        assert!((lost - 0.75 * all).abs() < 4.5 * (all * 0.1875).sqrt() && !steps.iter().any(kept), "{lost} of {all}");
        // The sizes of the sides identify the shape. A ring of majorities has one cut for each node.
        let mut counts = [0u32; 5];
        for step in steps_in_class(&steps, "cut") {
            let Action::Fault(Fault::Cut(specs)) = &step.action else { panic!("expected a cut") };
            counts[match specs.as_slice() {
                [PartitionSpec::OneWay { .. }] => 0,
                [PartitionSpec::Between(groups)] => match (groups[0].nodes.len(), groups[1].nodes.len()) {
                    (1, 6) => 1,
                    (3, 4) => 2,
                    (3, 3) => 3,
                    other => panic!("unexpected side sizes {other:?}"),
                },
                ring => {
                    assert_eq!(ring.len(), 7);
                    4
                }
            }] += 1;
        }
        let (total, p) = (f64::from(counts.iter().sum::<u32>()), 0.2);
        let sd = (total * p * (1.0 - p)).sqrt();
        assert!(counts.iter().all(|&n| (f64::from(n) - total * p).abs() < 4.5 * sd), "{counts:?}");
    }

    #[test]
    fn spares_join_in_order_and_enough_members_stay() {
        let frequent = Occurrence { every: Dist::Exponential { mean: 1e9 }, ..Occurrence::default() };
        let mut fewest = usize::MAX;
        for seed in 0..30 {
            let config = ChaosConfig { leave: Some(frequent.clone()), ..all_faults() };
            let (mut joined, mut members) = (vec![], nodes().members);
            let steps = draw(&config, seed, &nodes());
            let outages = outages(&steps);
            for step in &steps {
                let Action::Admin { command, via, .. } = &step.action else { continue };
                assert!(members.contains(via), "seed {seed}: commands must go to a member");
                let is_down = outages
                    .iter()
                    .any(|&(node, from, to)| node == *via && from <= start_ns(step) && start_ns(step) <= to);
                assert!(!is_down, "seed {seed}: commands must go to a running node");
                match command {
                    Admin::Join(node) => {
                        joined.push(*node);
                        members.push(*node);
                    }
                    Admin::Leave(node) => {
                        assert!(members.contains(node) && node != via, "seed {seed}: only another member leaves");
                        members.retain(|member| member != node);
                    }
                    Admin::Replace { .. } => panic!("random faults never replace nodes"),
                }
                assert!(members.len() >= 4, "seed {seed}: N + 1 members stay");
            }
            assert!(nodes().spares.starts_with(&joined), "seed {seed}: {joined:?}");
            fewest = fewest.min(members.len());
        }
        assert_eq!(fewest, 4, "frequent leaves should reach the minimum of N + 1 members");
    }

    #[test]
    fn faults_affect_only_the_listed_nodes_and_no_clients() {
        let pair = || Some(vec![NodeId(2), NodeId(5)]);
        let on_pair = Occurrence { among: pair(), ..Occurrence::default() };
        let config = ChaosConfig {
            crash: Some(Crash { occurs: on_pair.clone(), ..Crash::default() }),
            cut: Some(NetworkPartition { occurs: on_pair.clone(), ..NetworkPartition::default() }),
            link: Some(Link { occurs: on_pair, ..Link::default() }),
            ..all_faults()
        };
        let mut cuts = 0;
        for step in (0..20).flat_map(|seed| draw(&config, seed, &nodes())) {
            let specs = match &step.action {
                Action::Fault(Fault::Crash { nodes, .. }) => {
                    assert!(nodes == &[NodeId(2)] || nodes == &[NodeId(5)]);
                    continue;
                }
                Action::Fault(Fault::Cut(specs)) => specs.clone(),
                Action::Fault(Fault::Link { ends, .. }) => vec![ends.clone()],
                _ => continue,
            };
            cuts += 1;
            for spec in specs {
                let sets = match spec {
                    PartitionSpec::Between(groups) => groups,
                    PartitionSpec::OneWay { from, to } => vec![from, to],
                };
                let mut ends: Vec<NodeId> = sets.iter().flat_map(|set| set.nodes.clone()).collect();
                ends.sort_unstable();
                assert_eq!(Some(ends), pair());
                assert!(sets.iter().all(|set| set.groups.is_empty() && set.regions.is_empty()));
            }
        }
        assert!(cuts > 50, "expected partitions and degraded links: {cuts}");
    }

    #[test]
    fn clock_skew_has_both_signs() {
        let steps: Vec<Step> = (0..20).flat_map(|seed| draw(&all_faults(), seed, &nodes())).collect();
        let offset = |step: &Step| match step.action {
            Action::Fault(Fault::Skew { by, .. }) => by,
            _ => panic!("expected a skew fault"),
        };
        assert!(
            steps_in_class(&steps, "skew").any(|step| offset(step) > 0)
                && steps_in_class(&steps, "skew").any(|step| offset(step) < 0)
        );
    }
}
