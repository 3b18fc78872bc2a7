//! The section `failures`: failures of single nodes, drawn from the seed and written as steps of the script.

use super::distributions::checked;
use crate::kernel::dist::{Dist, VALUE_MAX};
use crate::kernel::math;
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::protocol::disk::DiskFate;
use crate::scenario::files::Files;
use crate::scenario::input_error::InputError;
use crate::scenario::spec::{Action, Crash, DistSpec, Failures, Fraction, Name, Replace, Select, Selector, Spec, Step};
use crate::scenario::world::{NodeInfo, World};

/// The year of an annual failure rate, and of nines: 365 days.
pub const YEAR: Span = Span::from_secs(365 * 86_400);

/// The most failures in one run.
const FAILURES_MAX: usize = 1 << 17;
/// The most replacements in one run. Each is a node of its own from the start.
const REPLACEMENTS_MAX: usize = 1 << 10;
/// The streams of nodes lie beyond those of the classes of `chaos`.
const STREAMS: u64 = 1 << 32;

/// What fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FailureKind {
    /// The node stops, and its data is lost.
    Disk,
    /// The node stops, and its data is kept.
    Machine,
}

/// How often one node has a kind of failure, and for how long.
#[derive(Clone, PartialEq, Debug)]
pub struct FailureClass {
    /// What fails.
    pub kind: FailureKind,
    /// Failures per nanosecond.
    pub rate: f64,
    /// Nanoseconds until the node is replaced or back.
    pub down_for: Dist,
}

/// One failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The time since the run began.
    pub at: Span,
    /// The index of an initial member. If it was replaced, its replacement fails.
    pub node: usize,
    /// What fails.
    pub kind: FailureKind,
    /// The time until the node is replaced or back.
    pub down_for: Span,
}

impl Failure {
    /// When the node is replaced or back.
    pub fn until(&self) -> Span {
        self.at + self.down_for
    }
}

impl FailureClass {
    /// The classes of a scenario, disks first.
    ///
    /// # Errors
    /// The path of a distribution that is invalid, and the reason.
    pub fn all(failures: &Failures, files: &Files) -> Result<Vec<FailureClass>, InputError> {
        let class = |kind, path: &str, mtbf: Option<Span>, afr: Option<Fraction>, down_for: &DistSpec<Span>| {
            let rate = mtbf.map_or(afr.map_or(0.0, |afr| afr.0) / YEAR.0 as f64, |mtbf| 1.0 / mtbf.0 as f64);
            Ok(FailureClass { kind, rate, down_for: checked(&format!("failures.{path}"), down_for, None, files)? })
        };
        let disk = failures.disk.iter();
        let disk = disk.map(|of| class(FailureKind::Disk, "disk.replaced_after", of.mtbf, of.afr, &of.replaced_after));
        let machine = failures.machine.iter();
        disk.chain(machine.map(|of| class(FailureKind::Machine, "machine.back_after", of.mtbf, of.afr, &of.back_after)))
            .collect()
    }

    /// A failure of this class, whose duration is drawn.
    pub fn failure(&self, at: Span, node: usize, stream: &mut Stream) -> Failure {
        let down_for = Span((self.down_for.quantile(stream.unit()).round() as u64).clamp(1, VALUE_MAX));
        Failure { at, node, kind: self.kind, down_for }
    }
}

/// The scenario of one seed, in which the failures between `warmup` and `duration` are steps of the script.
///
/// # Errors
/// A distribution is invalid, or there are too many failures.
pub fn without_failures(spec: &Spec, seed: u64, files: &Files) -> Result<Spec, InputError> {
    let (Some(section), Some(end)) = (&spec.failures, spec.duration) else {
        return Ok(Spec { failures: None, ..spec.clone() });
    };
    let (classes, world) = (FailureClass::all(section, files)?, World::of(spec));
    let too_many = |most: usize, what: &str| {
        let error = InputError::new(format!("more than {most} {what} in this run")).field("failures");
        error.hint("shorten `duration`, or use `nines`")
    };
    let mut failures = Vec::new();
    for node in (0..world.nodes.len()).filter(|&node| world.nodes[node].member) {
        for class in &classes {
            // Each node and class has a stream of its own, so settings with other nodes or rates share their draws.
            let mut stream = Stream::new(seed, Purpose::Chaos, (STREAMS << class.kind as u8) | node as u64);
            let mut at = spec.warmup;
            loop {
                at = at + Span(((-math::ln_1p(-stream.unit()) / class.rate) as u64).max(1));
                if at >= end {
                    break;
                }
                if failures.len() == FAILURES_MAX {
                    return Err(too_many(FAILURES_MAX, "failures"));
                }
                failures.push(class.failure(at, node, &mut stream));
            }
        }
    }
    sort::by_key(&mut failures, |failure| failure.at);
    if section.replaces() && failures.iter().filter(|one| one.kind == FailureKind::Disk).count() > REPLACEMENTS_MAX {
        return Err(too_many(REPLACEMENTS_MAX, "disks to replace"));
    }
    Ok(with_steps(spec, &failures, end).0)
}

/// The scenario with these failures as steps, in place of its section `failures`. They are in the order of time, and all
/// that last beyond `end` are healed there. A failure of a node that is down has no effect.
///
/// Replacements are added to the nodes. Also returns for each node the initial member in whose place it is.
pub fn with_steps(spec: &Spec, failures: &[Failure], end: Span) -> (Spec, Vec<usize>) {
    let mut timeline = Timeline::new(World::of(spec), end);
    let (replaces, given) = (spec.failures.as_ref().is_some_and(Failures::replaces), timeline.places.len());
    for failure in failures {
        timeline.replace_before(failure.at);
        timeline.fail(failure, replaces);
    }
    timeline.replace_before(end);
    let mut spec = if timeline.places.len() > given { timeline.world.listed(spec) } else { spec.clone() };
    spec.failures = None;
    spec.script.append(&mut timeline.steps);
    (spec, timeline.places)
}

/// Follows the nodes through their failures, and writes the steps.
struct Timeline {
    world: World,
    end: Span,
    /// By node: the initial member in whose place it is.
    places: Vec<usize>,
    /// By node: it runs after this time; `None` if it is no member, or dead.
    up_after: Vec<Option<Span>>,
    /// By initial member: the node that is in its place.
    occupants: Vec<usize>,
    /// When each dead node is to be replaced, and its place.
    due: Vec<(Span, usize)>,
    steps: Vec<Step>,
}

impl Timeline {
    fn new(world: World, end: Span) -> Timeline {
        let places: Vec<usize> = (0..world.nodes.len()).collect();
        let up_after = world.nodes.iter().map(|node| node.member.then_some(Span::ZERO)).collect();
        Timeline { world, end, occupants: places.clone(), places, up_after, due: Vec::new(), steps: Vec::new() }
    }

    fn name(&self, node: usize) -> Name {
        Name(self.world.nodes[node].name.clone())
    }

    fn fail(&mut self, failure: &Failure, replaces: bool) {
        let node = self.occupants[failure.node];
        if self.up_after[node].is_none_or(|up_after| failure.at <= up_after) {
            return;
        }
        let disk = if failure.kind == FailureKind::Disk { DiskFate::Lost } else { DiskFate::Kept };
        let crash =
            Action::Crash(Crash { nodes: Selector(vec![Select::Node(self.name(node))]), disk, announced: false });
        if replaces && failure.kind == FailureKind::Disk {
            self.up_after[node] = None;
            // No step begins at the end itself.
            self.due.push((failure.until().min(self.end - Span(1)), failure.node));
            self.steps.push(Step::at(failure.at, crash));
        } else {
            let until = failure.until().min(self.end);
            self.up_after[node] = Some(until);
            self.steps.push(Step { for_: Some(until - failure.at), ..Step::at(failure.at, crash) });
        }
    }

    /// Replaces the nodes that are due before a time. A command waits until some member runs.
    fn replace_before(&mut self, before: Span) {
        while let Some(next) = (0..self.due.len()).min_by_key(|&next| self.due[next]) {
            // The member that has been running longest has the most complete view.
            let running = self.up_after.iter().enumerate().filter_map(|(node, after)| Some(((*after)?, node)));
            let Some((up_after, via)) = running.min() else { return };
            let (due, place) = self.due[next];
            let at = due.max(up_after + Span(1));
            if at >= before {
                return;
            }
            self.due.swap_remove(next);
            let (old, new) = (self.occupants[place], self.places.len());
            let replacement = self.replacement_of(place);
            self.world.nodes.push(replacement);
            self.places.push(place);
            self.up_after.push(Some(at));
            self.occupants[place] = new;
            let replace = Replace { node: self.name(old), with: self.name(new), via: Some(self.name(via)) };
            self.steps.push(Step::at(at, Action::Replace(replace)));
        }
    }

    /// A spare like an initial member: `n3-2`, then `n3-3`.
    fn replacement_of(&self, place: usize) -> NodeInfo {
        let first = &self.world.nodes[place];
        // Names have at most 64 characters.
        let mut names = (2..).map(|number| format!("{:.58}-{number}", first.name));
        let name = names.find(|name| self.world.node(name).is_none()).expect("there are more numbers than nodes");
        NodeInfo { name, member: false, ..first.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::load;
    use crate::scenario::source::Memory;

    /// The steps of failures that are given as second, node, kind and seconds down.
    fn steps(repair: &str, failures: &[(u64, usize, FailureKind, u64)]) -> Vec<String> {
        let text = format!(
            r#"{{ "version": 1, "cluster": {{ "nodes": 3 }},
                 "failures": {{ "disk": {{ "afr": 0.02, "replaced_after": "1h", "repair": "{repair}" }} }} }}"#
        );
        let spec = load(&Memory::new("x.json", &text), &[]).expect("it is valid").base;
        let failure = |&(at, node, kind, down_for): &(u64, usize, FailureKind, u64)| Failure {
            at: Span::from_secs(at),
            node,
            kind,
            down_for: Span::from_secs(down_for),
        };
        let (spec, _) = with_steps(&spec, &failures.iter().map(failure).collect::<Vec<_>>(), Span::from_secs(100));
        load(&Memory::new("x.json", &spec.to_string()), &[]).expect("the steps break no rule");
        let line = |step: &Step| {
            let at = step.at.expect("it has a time");
            match &step.action {
                Action::Crash(crash) => {
                    let lasts = step.for_.map_or(String::new(), |lasts| format!(" for {lasts}"));
                    format!("{at} crash {} {:?}{lasts}", crash.nodes.0[0], crash.disk)
                }
                Action::Replace(Replace { node, with, via: Some(via) }) => format!("{at} {node} to {with} via {via}"),
                other => panic!("{other:?}"),
            }
        };
        spec.script.iter().map(line).collect()
    }

    #[test]
    fn a_replacement_inherits_the_failures_of_its_predecessor() {
        use FailureKind::{Disk, Machine};
        assert_eq!(
            steps("replace", &[(1, 0, Disk, 10), (5, 0, Machine, 1), (20, 0, Disk, 10)]),
            ["1s crash n1 Lost", "11s n1 to n1-2 via n2", "20s crash n1-2 Lost", "30s n1-2 to n1-3 via n2"]
        );
    }

    #[test]
    fn a_command_waits_until_a_member_runs() {
        use FailureKind::{Disk, Machine};
        let steps = steps("replace", &[(1, 0, Disk, 10), (2, 1, Machine, 40), (3, 2, Machine, 20)]);
        assert_eq!(steps[3], "23.000000001s n1 to n1-2 via n3");
    }

    #[test]
    fn failures_overlap_and_are_healed_at_the_end() {
        use FailureKind::Disk;
        assert_eq!(
            steps("anti_entropy", &[(80, 0, Disk, 10), (85, 1, Disk, 60)]),
            ["80s crash n1 Lost for 10s", "85s crash n2 Lost for 15s"]
        );
    }
}
