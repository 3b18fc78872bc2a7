//! Draws the faults of a run from its seed, as steps of a script.

use std::collections::BTreeMap;

use crate::kernel::dist::{Dist, VALUE_MAX};
use crate::kernel::ids::NodeId;
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
use crate::network::{CutSpec, EndpointSet};
use crate::protocol::admin::Admin;
use crate::workload::mix::cumulative_thresholds;

use super::shapes::cut_specs;
use super::{Candidates, ChaosConfig, Occurrence, Shape};
use crate::cluster::config::{Action, Fault, Step, When, WipeWhat};

/// Draws the random faults for a seed, as script steps in order of time. The steps are named `crash-1`, `crash-2`,
/// `cut-1` … Returns `None` if that takes more than [`DRAWS_MAX`] draws.
///
/// Crashes, pauses and wipes take precedence in this order. Such a fault is left out if its node is down already, or if
/// too many nodes would be down at once. A slow node is not slowed again. A leave is left out if fewer than N + 1
/// members would remain.
///
/// # Panics
/// If the interval between faults is always 0, all weights of disks are 0, or the last member would leave. The scenario
/// checks the distributions.
pub fn draw(config: &ChaosConfig, seed: u64, nodes: &Candidates) -> Option<Vec<Step>> {
    draw_with_skip_count(config, seed, nodes).map(|drawn| drawn.steps)
}

/// The random faults that were drawn for a run.
#[derive(Clone, Debug)]
pub struct DrawnFaults {
    /// The faults as script steps, in order of time.
    pub steps: Vec<Step>,
    /// The number of crashes, pauses and wipes that were left out because of [`ChaosConfig::down_at_once`].
    pub skipped: u32,
}

/// Draws the random faults for a seed like [`draw`], and also counts the faults that were left out.
pub fn draw_with_skip_count(config: &ChaosConfig, seed: u64, nodes: &Candidates) -> Option<DrawnFaults> {
    let down = Vec::new();
    let membership = Vec::new();
    let steps = Vec::new();
    let mut plan = Plan { config, seed, nodes, down, membership, steps, drawn: 0, left_out: 0 };
    plan.draw_downs();
    plan.draw_others();
    plan.draw_membership();
    if plan.drawn > DRAWS_MAX {
        return None;
    }
    let mut steps = plan.steps;
    // The sort is stable, so simultaneous faults stay in the order in which their classes were drawn.
    sort::by_key(&mut steps, |&(at, _)| at);
    Some(DrawnFaults { steps: steps.into_iter().map(|(_, step)| step).collect(), skipped: plan.left_out })
}

struct Plan<'a> {
    config: &'a ChaosConfig,
    seed: u64,
    nodes: &'a Candidates,
    /// The intervals in which a node is crashed, paused or wiped, as (node, start, end).
    down: Vec<(NodeId, SimTime, SimTime)>,
    /// The membership changes drawn so far. The flag is true for a join and false for a leave.
    membership: Vec<(SimTime, NodeId, bool)>,
    steps: Vec<(SimTime, Step)>,
    /// The number of faults drawn so far, including faults that were discarded.
    drawn: u32,
    left_out: u32,
}

/// The maximum number of random faults that may be drawn for one run.
pub const DRAWS_MAX: u32 = 1 << 17;

/// The start, duration and target node that were drawn for one fault.
struct Draw {
    at: SimTime,
    lasts: Span,
    node: NodeId,
}

impl Plan<'_> {
    fn draw_downs(&mut self) {
        let config = self.config;
        if let Some(crash) = &config.crash {
            let weights: Vec<f64> = crash.disk.iter().map(|&(_, weight)| weight).collect();
            self.each((1, "crash"), &crash.occurs, |plan, stream, draw| {
                let disk = crash.disk[weighted(stream, &weights)].0;
                let announced = crash.announced > 0.0 && stream.chance(crash.announced);
                plan.goes_down(&draw).then(|| Fault::Crash { nodes: vec![draw.node], disk, announced, silent: false })
            });
        }
        if let Some(occurs) = &config.pause {
            self.each((2, "pause"), occurs, |plan, _, draw| {
                plan.goes_down(&draw).then(|| Fault::Pause { nodes: vec![draw.node] })
            });
        }
        if let Some(wipe) = &config.wipe {
            let what = || if wipe.fraction >= 1.0 { WipeWhat::All } else { WipeWhat::Fraction(wipe.fraction) };
            self.each((3, "wipe"), &wipe.occurs, |plan, _, draw| {
                plan.goes_down(&draw).then(|| Fault::Wipe { nodes: vec![draw.node], what: what() })
            });
        }
    }

    fn draw_others(&mut self) {
        let config = self.config;
        if let Some(slow) = &config.slow {
            // Slowdown factors multiply, so slowing a node that is slow already would practically stop it.
            let mut until: BTreeMap<NodeId, SimTime> = BTreeMap::new();
            self.each((4, "slow"), &slow.occurs, |_, _, draw| {
                let until = until.entry(draw.node).or_insert(SimTime::ZERO);
                let is_slow = draw.at < *until;
                if !is_slow {
                    *until = draw.at + draw.lasts;
                }
                let fault = Fault::Slow { nodes: vec![draw.node], storage: slow.storage, network: slow.network };
                (!is_slow).then_some(fault)
            });
        }
        if let Some(cut) = &config.cut {
            let among = self.among(&cut.occurs);
            let shapes: Vec<(Shape, f64)> =
                cut.shapes.iter().copied().filter(|(shape, weight)| shape.fits(among.len()) && *weight > 0.0).collect();
            let weights: Vec<f64> = shapes.iter().map(|&(_, weight)| weight).collect();
            if !shapes.is_empty() {
                self.each((5, "cut"), &cut.occurs, |_, stream, _| {
                    let mut order = among.clone();
                    stream.shuffle(&mut order);
                    let mut specs = cut_specs(shapes[weighted(stream, &weights)].0, &order);
                    for &group in &cut.occurs.clients {
                        let spec = stream.below(specs.len() as u64) as usize;
                        let side = match &mut specs[spec] {
                            CutSpec::Between(groups) => {
                                let side = stream.below(groups.len() as u64) as usize;
                                &mut groups[side]
                            }
                            CutSpec::OneWay { from, to } => {
                                if stream.chance(0.5) {
                                    from
                                } else {
                                    to
                                }
                            }
                        };
                        side.groups.push(group);
                    }
                    Some(Fault::Cut(specs))
                });
            }
        }
        if let Some(link) = &config.link {
            let among = self.among(&link.occurs);
            if among.len() > 1 {
                self.each((6, "link"), &link.occurs, |_, _, draw| {
                    let others = among.iter().filter(|&&node| node != draw.node).map(|node| node.0);
                    let mut others = EndpointSet::of_nodes(others);
                    others.groups.extend(&link.occurs.clients);
                    let ends = CutSpec::Between(vec![EndpointSet::of_nodes([draw.node.0]), others]);
                    Some(Fault::Link { ends, degrade: link.degrade.clone() })
                });
            }
        }
        if let Some(skew) = &config.skew {
            self.each((7, "skew"), &skew.occurs, |_, stream, draw| {
                let by = sample(&skew.by, stream) as i64;
                let by = if stream.chance(0.5) { by } else { -by };
                Some(Fault::Skew { nodes: vec![draw.node], clients: Vec::new(), by })
            });
        }
    }

    fn draw_membership(&mut self) {
        let config = self.config;
        if let Some(occurs) = &config.join {
            let mut spares = self.nodes.spares.iter();
            self.each_action((8, "join"), occurs, |plan, _, draw| {
                let &node = spares.next()?;
                plan.membership.push((draw.at, node, true));
                Some((Action::Admin { command: Admin::Join(node), via: node }, None))
            });
        }
        if let Some(occurs) = &config.leave {
            self.each_action((9, "leave"), occurs, |plan, _, draw| {
                let members = plan.members_at(draw.at);
                let enough = members.len() as u64 > u64::from(plan.nodes.n) + 1;
                if !enough || !members.contains(&draw.node) {
                    return None;
                }
                plan.membership.push((draw.at, draw.node, false));
                Some((Action::Admin { command: Admin::Leave(draw.node), via: draw.node }, None))
            });
        }
        // Each command is given at a current member. That member can be chosen only now, after all leaves have been
        // drawn.
        let mut steps = std::mem::take(&mut self.steps);
        for (at, step) in &mut steps {
            if let Action::Admin { via, .. } = &mut step.action {
                *via = self.via(*at, *via);
            }
        }
        self.steps = steps;
    }

    fn each(
        &mut self,
        class: (u64, &str),
        occurs: &Occurrence,
        mut fault: impl FnMut(&mut Self, &mut Stream, Draw) -> Option<Fault>,
    ) {
        self.each_action(class, occurs, |plan, stream, draw| {
            let lasts = draw.lasts;
            fault(plan, stream, draw).map(|fault| (Action::Fault(fault), Some(Dist::Constant(lasts.0))))
        });
    }

    /// Decides whether a class of faults occurs in this run, and if so draws its steps. `number` identifies the random
    /// stream of the class, and must never be reused for another class.
    fn each_action(
        &mut self,
        (number, name): (u64, &str),
        occurs: &Occurrence,
        mut action: impl FnMut(&mut Self, &mut Stream, Draw) -> Option<(Action, Option<Dist>)>,
    ) {
        let mut stream = Stream::new(self.seed, Purpose::Chaos, number);
        let among = self.among(occurs);
        if !stream.chance(self.config.present) || among.is_empty() {
            return;
        }
        assert!(occurs.every.mean() > 0.0, "faults of a class come at intervals above 0");
        let mut at = self.config.from;
        let mut count = 0u32;
        // Drawing stops at the limit, because a run with more faults is rejected anyway.
        while self.drawn <= DRAWS_MAX {
            self.drawn += 1;
            at = SimTime(at.0.saturating_add(sample(&occurs.every, &mut stream).max(1)));
            if at >= self.config.to {
                return;
            }
            // A fault lasts at least 1 ns.
            let lasts = Span(sample(&occurs.lasts, &mut stream).max(1)).min(self.config.to.since(at));
            let node = among[stream.below(among.len() as u64) as usize];
            if let Some((action, lasts)) = action(self, &mut stream, Draw { at, lasts, node }) {
                count += 1;
                let name = Some(format!("{name}-{count}"));
                let when = When::At(at);
                self.steps.push((
                    at,
                    Step { name, when, lasts, repeat: None, turn: None, picks: None, action, expect: None },
                ));
            }
        }
    }

    fn among(&self, occurs: &Occurrence) -> Vec<NodeId> {
        occurs.among.clone().unwrap_or_else(|| self.nodes.members.clone())
    }

    /// Records the drawn node as down for the duration of the fault. Returns false instead if the node is down already,
    /// or if too many nodes would be down at once.
    fn goes_down(&mut self, draw: &Draw) -> bool {
        let (from, to) = (draw.at, draw.at + draw.lasts);
        // A node that restarts at the same instant still counts as down.

        let overlapping: Vec<_> =
            self.down.iter().copied().filter(|&(_, since, until)| since <= to && from <= until).collect();
        if overlapping.iter().any(|&(node, ..)| node == draw.node) {
            return false;
        }
        // The number of nodes that are down together is greatest at the beginning of one of the faults.
        let at_once =
            |at: SimTime| overlapping.iter().filter(|&&(_, since, until)| since <= at && at <= until).count() as u64;
        let beginnings = overlapping.iter().map(|&(_, since, _)| since.max(from)).chain([from]);
        let most = beginnings.map(at_once).max().unwrap_or(0);
        if most + 1 > u64::from(self.config.down_at_once) {
            self.left_out += 1;
            return false;
        }
        self.down.push((draw.node, from, to));
        true
    }

    fn members_at(&self, at: SimTime) -> Vec<NodeId> {
        let mut members = self.nodes.members.clone();
        let mut changes: Vec<_> = self.membership.iter().filter(|&&(when, ..)| when <= at).collect();
        sort::by_key(&mut changes, |&&(when, ..)| when);
        for &&(_, node, joins) in &changes {
            if joins {
                members.push(node);
            } else {
                members.retain(|&member| member != node);
            }
        }
        members
    }

    /// Chooses the member that receives the command for the node `about` to join or leave. Members that are up are
    /// preferred, and seed nodes among them.
    fn via(&self, at: SimTime, about: NodeId) -> NodeId {
        let members = self.members_at(at);
        let is_down =
            |node: NodeId| self.down.iter().any(|&(down, since, until)| down == node && since <= at && at <= until);
        let others =
            || self.nodes.seeds.iter().chain(&members).filter(|&&node| node != about && members.contains(&node));
        let up = others().find(|&&node| !is_down(node));
        *up.or_else(|| others().next()).expect("a cluster that changes has another member")
    }
}

/// Draws a value through the quantile function. Compiling a sampling table would not pay for the few draws made here.
fn sample(dist: &Dist, stream: &mut Stream) -> u64 {
    // The cast to `u64` saturates, so a huge value cannot wrap around.
    (dist.quantile(stream.unit()).round() as u64).min(VALUE_MAX)
}

fn weighted(stream: &mut Stream, weights: &[f64]) -> usize {
    let parts = cumulative_thresholds(weights.iter().copied());
    let bits = stream.bits();
    parts.iter().find(|part| bits <= part.1).expect("the parts cover all positions").0
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::chaos::{Crash, Cut, Link, Skew, Slow, Wipe};
    use crate::network::Degrade;
    use crate::protocol::disk::DiskFate;

    fn draw(config: &ChaosConfig, seed: u64, nodes: &Candidates) -> Vec<Step> {
        super::draw(config, seed, nodes).expect("they are few")
    }

    const MINUTE: SimTime = SimTime(60_000_000_000);

    impl Default for Crash {
        /// By default, every crash keeps the disk.
        fn default() -> Crash {
            Crash { occurs: Occurrence::default(), disk: vec![(DiskFate::Kept, 1.0)], announced: 0.0 }
        }
    }

    impl Default for Slow {
        fn default() -> Slow {
            Slow { occurs: Occurrence::default(), storage: 10.0, network: 10.0 }
        }
    }

    impl Default for Cut {
        /// By default, all shapes are equally likely.
        fn default() -> Cut {
            Cut { occurs: Occurrence::default(), shapes: Shape::ALL.map(|shape| (shape, 1.0)).to_vec() }
        }
    }

    impl Default for Link {
        /// By default, a bad link loses 5 % of its messages and duplicates 2 %.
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

    /// A configuration with crashes, pauses, slow nodes, cuts and degraded links.
    fn common_faults(from: SimTime, to: SimTime) -> ChaosConfig {
        ChaosConfig {
            from,
            to,
            present: 0.5,
            down_at_once: 1,
            crash: Some(Crash::default()),
            pause: Some(Occurrence::default()),
            slow: Some(Slow::default()),
            cut: Some(Cut::default()),
            link: Some(Link::default()),
            skew: None,
            wipe: None,
            join: None,
            leave: None,
        }
    }

    /// A configuration in which every class of faults occurs in every run.
    fn everything() -> ChaosConfig {
        ChaosConfig {
            present: 1.0,
            skew: Some(Skew::default()),
            wipe: Some(Wipe { fraction: 0.5, ..Wipe::default() }),
            join: Some(Occurrence::default()),
            leave: Some(Occurrence::default()),
            ..common_faults(SimTime(5_000_000_000), MINUTE)
        }
    }

    fn at(step: &Step) -> u64 {
        match step.when {
            When::At(at) => at.0,
            When::After { .. } | When::Recovered { .. } => panic!("chaos names its times"),
        }
    }

    fn lasts(step: &Step) -> u64 {
        match &step.lasts {
            Some(Dist::Constant(lasts)) => *lasts,
            other => panic!("a fault of chaos lasts a time that is known: {other:?}"),
        }
    }

    fn of<'a>(steps: &'a [Step], class: &'a str) -> impl Iterator<Item = &'a Step> {
        steps.iter().filter(move |step| step.name.as_ref().unwrap().rsplit_once('-').unwrap().0 == class)
    }

    /// Returns (node, start, end) for each crash, pause and wipe among the steps.
    fn downs(steps: &[Step]) -> Vec<(NodeId, u64, u64)> {
        let down = |step: &Step| match &step.action {
            Action::Fault(Fault::Crash { nodes, .. } | Fault::Pause { nodes } | Fault::Wipe { nodes, .. }) => {
                Some((nodes[0], at(step), at(step) + lasts(step)))
            }
            _ => None,
        };
        steps.iter().filter_map(down).collect()
    }

    #[test]
    fn the_same_seed_draws_the_same_steps_in_order_of_time() {
        let steps = draw(&everything(), 1, &nodes());
        assert_eq!(steps, draw(&everything(), 1, &nodes()));
        assert_ne!(steps, draw(&everything(), 2, &nodes()));
        assert!(steps.is_sorted_by_key(at));
        for class in ["crash", "pause", "wipe", "slow", "cut", "link", "skew", "join", "leave"] {
            let seen = (0..20).any(|seed| of(&draw(&everything(), seed, &nodes()), class).next().is_some());
            assert!(seen, "{class} comes up");
        }
        let names: std::collections::BTreeSet<_> = steps.iter().map(|step| step.name.clone()).collect();
        assert_eq!(names.len(), steps.len(), "names are unique");
        assert_eq!(of(&steps, "cut").next().unwrap().name.as_deref(), Some("cut-1"));
    }

    #[test]
    fn everything_begins_after_from_and_ends_by_to() {
        let mut cut_short = 0;
        for seed in 0..50 {
            for step in draw(&everything(), seed, &nodes()) {
                assert!(at(&step) > 5_000_000_000 && at(&step) < MINUTE.0);
                if matches!(step.action, Action::Fault(_)) {
                    assert!(lasts(&step) > 0 && at(&step) + lasts(&step) <= MINUTE.0, "seed {seed}: {step:?}");
                    cut_short += u32::from(at(&step) + lasts(&step) == MINUTE.0);
                }
            }
        }
        assert!(cut_short > 20, "some faults would have lasted beyond the end: {cut_short}");
    }

    #[test]
    fn not_too_many_nodes_are_down_together() {
        for (limit, must_reach) in [(0, 0), (1, 1), (2, 2), (3, 3)] {
            let mut reached = 0;
            for seed in 0..60 {
                let often = Occurrence { every: Dist::Exponential { mean: 3e9 }, ..Occurrence::default() };
                let config = ChaosConfig {
                    down_at_once: limit,
                    crash: Some(Crash { occurs: often.clone(), ..Crash::default() }),
                    pause: Some(often),
                    ..everything()
                };
                let downs = downs(&draw(&config, seed, &nodes()));
                for &(_, from, _) in &downs {
                    let together: Vec<NodeId> = downs
                        .iter()
                        .filter(|&&(_, since, until)| since <= from && from <= until)
                        .map(|down| down.0)
                        .collect();
                    let mut apart = together.clone();
                    apart.sort_unstable();
                    apart.dedup();
                    assert_eq!(apart.len(), together.len(), "seed {seed}: no node goes down that is down");
                    reached = reached.max(together.len() as u32);
                }
            }
            assert_eq!(reached, must_reach, "at most {limit} are down, and at times so many are");
        }
    }

    #[test]
    fn adding_a_class_does_not_change_the_faults_of_other_classes() {
        for seed in 0..20 {
            let full = draw(&everything(), seed, &nodes());
            let without = |config| draw(&config, seed, &nodes());
            let no_cuts = without(ChaosConfig { cut: None, ..everything() });
            let rest: Vec<Step> =
                full.iter().filter(|step| of(std::slice::from_ref(step), "cut").next().is_none()).cloned().collect();
            assert_eq!(no_cuts, rest, "seed {seed}");
            let no_pauses = without(ChaosConfig { pause: None, wipe: None, leave: None, ..everything() });
            for class in ["crash", "slow", "cut", "link", "skew"] {
                assert!(of(&no_pauses, class).eq(of(&full, class)), "seed {seed}: {class}");
            }
        }
    }

    #[test]
    fn a_class_occurs_in_the_configured_share_of_runs() {
        let config = common_faults(SimTime::ZERO, SimTime(600_000_000_000));
        let count = (0..1000).filter(|&seed| of(&draw(&config, seed, &nodes()), "cut").next().is_some()).count() as f64;
        assert!((count - 500.0).abs() < 4.5 * 15.9, "half of the runs have cuts: {count}");
        assert!(draw(&ChaosConfig { present: 0.0, ..everything() }, 1, &nodes()).is_empty());
    }

    #[test]
    fn faults_come_as_often_and_for_as_long_as_the_profile_says() {
        let to = SimTime(100_000_000_000_000);
        let config = ChaosConfig { present: 1.0, crash: None, pause: None, ..common_faults(SimTime::ZERO, to) };
        let steps = draw(&config, 1, &nodes());
        let links: Vec<&Step> = of(&steps, "link").collect();
        assert!((links.len() as f64 - 1e4).abs() < 450.0, "one in 10 s: {}", links.len());
        let mean = links.iter().map(|step| lasts(step) as f64).sum::<f64>() / links.len() as f64;
        assert!((mean - 3e9).abs() < 4.5 * 3e9 / 100.0, "3 s in the mean: {mean}");
    }

    #[test]
    fn shapes_and_disks_come_by_their_weights() {
        let to = SimTime(20_000_000_000_000);
        let mut config = ChaosConfig { present: 1.0, pause: None, ..common_faults(SimTime::ZERO, to) };
        config.crash = Some(Crash {
            disk: vec![(DiskFate::Kept, 0.0), (DiskFate::Lost, 3.0), (DiskFate::TailLost, 1.0)],
            ..Crash::default()
        });
        let steps = draw(&config, 1, &nodes());
        let lost = |step: &&Step| matches!(step.action, Action::Fault(Fault::Crash { disk: DiskFate::Lost, .. }));
        let kept = |step: &Step| matches!(step.action, Action::Fault(Fault::Crash { disk: DiskFate::Kept, .. }));
        let (all, lost) = (of(&steps, "crash").count() as f64, of(&steps, "crash").filter(lost).count() as f64);
        assert!((lost - 0.75 * all).abs() < 4.5 * (all * 0.1875).sqrt() && !steps.iter().any(kept), "{lost} of {all}");
        // The sizes of the sides identify the shape. A ring of majorities has one cut for each node.
        let mut counts = [0u32; 5];
        for step in of(&steps, "cut") {
            let Action::Fault(Fault::Cut(specs)) = &step.action else { panic!("a cut cuts") };
            counts[match specs.as_slice() {
                [CutSpec::OneWay { .. }] => 0,
                [CutSpec::Between(groups)] => match (groups[0].nodes.len(), groups[1].nodes.len()) {
                    (1, 6) => 1,
                    (3, 4) => 2,
                    (3, 3) => 3,
                    other => panic!("no shape has {other:?}"),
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
        let often = Occurrence { every: Dist::Exponential { mean: 1e9 }, ..Occurrence::default() };
        let mut fewest = usize::MAX;
        for seed in 0..30 {
            let config = ChaosConfig { leave: Some(often.clone()), ..everything() };
            let (mut joined, mut members) = (vec![], nodes().members);
            let steps = draw(&config, seed, &nodes());
            let downs = downs(&steps);
            for step in &steps {
                let Action::Admin { command, via } = &step.action else { continue };
                assert!(members.contains(via), "seed {seed}: commands are said at a member");
                let is_down = downs.iter().any(|&(node, from, to)| node == *via && from <= at(step) && at(step) <= to);
                assert!(!is_down, "seed {seed}: which is up");
                match command {
                    Admin::Join(node) => {
                        joined.push(*node);
                        members.push(*node);
                    }
                    Admin::Leave(node) => {
                        assert!(members.contains(node) && node != via, "seed {seed}: only another member leaves");
                        members.retain(|member| member != node);
                    }
                    Admin::Replace { .. } => panic!("chaos replaces nothing"),
                }
                assert!(members.len() >= 4, "seed {seed}: N + 1 members stay");
            }
            assert!(nodes().spares.starts_with(&joined), "seed {seed}: {joined:?}");
            fewest = fewest.min(members.len());
        }
        assert_eq!(fewest, 4, "with so many leaves, at times no more than that stay");
    }

    #[test]
    fn faults_affect_only_the_listed_nodes_and_no_clients() {
        let pair = || Some(vec![NodeId(2), NodeId(5)]);
        let some = Occurrence { among: pair(), ..Occurrence::default() };
        let config = ChaosConfig {
            crash: Some(Crash { occurs: some.clone(), ..Crash::default() }),
            cut: Some(Cut { occurs: some.clone(), ..Cut::default() }),
            link: Some(Link { occurs: some, ..Link::default() }),
            ..everything()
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
                    CutSpec::Between(groups) => groups,
                    CutSpec::OneWay { from, to } => vec![from, to],
                };
                let mut ends: Vec<NodeId> = sets.iter().flat_map(|set| set.nodes.clone()).collect();
                ends.sort_unstable();
                assert_eq!(Some(ends), pair());
                assert!(sets.iter().all(|set| set.groups.is_empty() && set.regions.is_empty()));
            }
        }
        assert!(cuts > 50, "there were cuts and worse links: {cuts}");
    }

    #[test]
    fn clocks_go_wrong_both_ways() {
        let steps: Vec<Step> = (0..20).flat_map(|seed| draw(&everything(), seed, &nodes())).collect();
        let by = |step: &Step| match step.action {
            Action::Fault(Fault::Skew { by, .. }) => by,
            _ => panic!("a skew is a skew"),
        };
        assert!(of(&steps, "skew").any(|step| by(step) > 0) && of(&steps, "skew").any(|step| by(step) < 0));
    }
}
