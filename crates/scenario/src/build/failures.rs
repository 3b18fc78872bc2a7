//! Expands the `failures` section: samples node failures from the seed and appends them to the script as steps.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::FaultStream;
use dynamo_sim_core::kernel::{Dist, Span, VALUE_MAX, math};
use dynamo_sim_core::protocol::{DiskFate, RuleSet};
use dynamo_sim_data::InputError;

use super::distributions::build_checked_dist;
use crate::files::Files;
use crate::name_table::{NameTable, NodeInfo};
use crate::spec::{Action, Crash, FailureDomain, FailureEntry, Failures, Name, Replace, Select, Selector, Spec, Step};

/// The length of a year for annual failure rates and `nines`: 365 days.
pub const YEAR: Span = Span::from_secs(365 * 86_400);

/// The maximum number of failures in a run.
const MAX_FAILURES: usize = 1 << 17;
/// The maximum number of replacements in a run. Each is a separate node that exists from the start.
const MAX_REPLACEMENTS: usize = 1 << 10;

/// One kind of failure, with its rate and its duration.
#[derive(Clone, PartialEq, Debug)]
pub struct FailureClass {
    /// The path of the class within `failures`.
    pub name: String,
    pub failure_domain: FailureDomain,
    pub loses_disks: bool,
    /// The failure rate of each [domain](domain_members), per nanosecond.
    pub rate: f64,
    /// The time until the nodes are replaced or restarted, in nanoseconds.
    pub down_for: Dist,
}

/// The failure of one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The time since the start of the run.
    pub at: Span,
    /// The node that fails, as the index of an initial member. If that member has been replaced by then, its
    /// replacement fails instead.
    pub node: usize,
    pub loses_disk: bool,
    /// The time until the node is replaced or restarted.
    pub down_for: Span,
    /// The name for the failure's script step.
    pub cause: &'static str,
}

impl Failure {
    /// Creates a failure of the node's disk only.
    pub fn disk(at: Span, node: usize, down_for: Span) -> Failure {
        Failure { at, node, loses_disk: true, down_for, cause: "disk" }
    }

    /// Returns the time at which the node is replaced or restarted.
    pub fn end_time(&self) -> Span {
        self.at + self.down_for
    }
}

impl FailureClass {
    /// Returns all failure classes of the section, disks first.
    ///
    /// # Errors
    /// Fails with the path and the reason if a distribution is invalid.
    pub fn all_from_section(failures: &Failures, files: &Files) -> Result<Vec<FailureClass>, InputError> {
        failures.entries().into_iter().map(|entry| build_failure_class(files, entry)).collect()
    }

    /// Returns the step name for this class, and the random stream for the failure domain whose first node is
    /// `first_node`. Each class and domain has its own stream, so a sweep that varies the nodes or rates still draws
    /// the same random values for it.
    fn cause_and_stream(&self, first_node: usize) -> (&'static str, FaultStream) {
        let entry_index: u32 =
            self.name.split_once('.').and_then(|(_, entry_index)| entry_index.parse().ok()).unwrap_or(0);
        let (cause, kind_id) = match self.failure_domain {
            FailureDomain::Node if self.loses_disks => ("disk", 0),
            FailureDomain::Node => ("machine", 1),
            FailureDomain::Rack => ("rack", 2),
            FailureDomain::Region => ("region", 3),
            FailureDomain::Burst(_) => ("burst", 4),
        };
        (cause, FaultStream::Failures { class: kind_id + 8 * entry_index, first_node: first_node as u32 })
    }
}

fn build_failure_class(files: &Files, entry: FailureEntry<'_>) -> Result<FailureClass, InputError> {
    let down_for = build_checked_dist(&entry.downtime_path(), entry.downtime, None, files)?;
    let FailureEntry { name, failure_domain, loses_disks, mtbf, afr, .. } = entry;
    let rate = mtbf.map_or(afr.map_or(0.0, |afr| afr.0) / YEAR.0 as f64, |mtbf| 1.0 / mtbf.0 as f64);
    Ok(FailureClass { name, failure_domain, loses_disks, rate, down_for })
}

/// Groups the initial members into domains that fail independently. For bursts, the whole cluster is one domain.
pub fn domain_members(name_table: &NameTable, failure_domain: FailureDomain) -> Vec<Vec<usize>> {
    let mut members_by_domain = Vec::<Vec<usize>>::new();
    let mut domain_indices = BTreeMap::new();
    for (node_index, node) in name_table.nodes.iter().enumerate().filter(|(_, node)| node.member) {
        let key = match failure_domain {
            FailureDomain::Node => (&*node.name, ""),
            FailureDomain::Rack => (&*node.region, &*node.rack),
            FailureDomain::Region => (&*node.region, ""),
            FailureDomain::Burst(_) => ("", ""),
        };
        let domain_index = *domain_indices.entry(key).or_insert(members_by_domain.len());
        members_by_domain.resize(members_by_domain.len().max(domain_index + 1), Vec::new());
        members_by_domain[domain_index].push(node_index);
    }
    members_by_domain
}

/// A scenario whose `failures` section has been replaced by script steps.
pub struct ExpandedFailures {
    /// The scenario, with replacement nodes added to its nodes.
    pub spec: Spec,
    /// For each node, the index of the initial member whose slot it fills.
    pub slots: Vec<usize>,
    /// The name of each added step.
    pub causes: Vec<&'static str>,
}

/// Samples the failures between `warmup` and `duration` for `seed`, and returns the scenario with them as script steps.
///
/// # Errors
/// Fails if a distribution is invalid or there are too many failures.
pub fn expand_failures(spec: &Spec, seed: u64, files: &Files) -> Result<ExpandedFailures, InputError> {
    let (Some(section), Some(end)) = (&spec.failures, spec.duration) else {
        return Ok(script_failures(spec, &[], Span::MAX));
    };
    let classes = FailureClass::all_from_section(section, files)?;
    let name_table = NameTable::of(spec);
    let mut failures = Vec::new();
    let mut empty_bursts = 0;
    for class in &classes {
        for domain in domain_members(&name_table, class.failure_domain) {
            let (cause, stream) = class.cause_and_stream(domain[0]);
            let mut stream = stream.stream(seed);
            let mut at = spec.warmup;
            loop {
                at = at + Span(((-math::ln_1p(-stream.unit()) / class.rate) as u64).max(1));
                if at >= end {
                    break;
                }
                let down_for = Span((class.down_for.quantile(stream.unit()).round() as u64).clamp(1, VALUE_MAX));
                let loses_disk = class.loses_disks;
                let count_before = failures.len();
                for &node in &domain {
                    let is_hit = match class.failure_domain {
                        FailureDomain::Burst(fraction) => stream.chance(fraction),
                        _ => true,
                    };
                    if is_hit {
                        failures.push(Failure { at, node, loses_disk, down_for, cause });
                    }
                }
                empty_bursts += usize::from(failures.len() == count_before);
                if failures.len() + empty_bursts > MAX_FAILURES {
                    return Err(limit_error(MAX_FAILURES, "failures"));
                }
            }
        }
    }
    failures.sort_by_key(|failure| (failure.at, failure.node));
    if section.replaces_nodes() && failures.iter().filter(|failure| failure.loses_disk).count() > MAX_REPLACEMENTS {
        return Err(limit_error(MAX_REPLACEMENTS, "disk replacements"));
    }
    Ok(script_failures(spec, &failures, end))
}

fn limit_error(max: usize, noun: &str) -> InputError {
    let error = InputError::new(format!("this run would have more than {max} {noun}")).field("failures");
    error.hint("shorten `duration`, or use the `nines` command")
}

/// Returns the scenario with `failures` appended as script steps. They must be sorted by time. Failures that would last
/// beyond `end` are healed at `end`, and a failure of a node that is already down has no effect.
pub fn script_failures(spec: &Spec, failures: &[Failure], end: Span) -> ExpandedFailures {
    let mut writer = FailureScriptWriter::new(NameTable::of(spec), end);
    let replaces = spec.failures.as_ref().is_some_and(Failures::replaces_nodes);
    let original_nodes = writer.slots.len();
    let is_same_event = |left: &Failure, right: &Failure| {
        *right == Failure { node: right.node, ..*left } && !["disk", "machine"].contains(&left.cause)
    };
    for simultaneous in failures.chunk_by(is_same_event) {
        writer.add_replacements_before(simultaneous[0].at);
        writer.add_crash(simultaneous, replaces);
    }
    writer.add_replacements_before(end);
    let mut spec = if writer.slots.len() > original_nodes { writer.name_table.listed(spec) } else { spec.clone() };
    spec.failures = None;
    // An operator would repeat a replacement that the store fails, but these steps are fixed before the run.
    if replaces {
        spec.cluster.membership.rules = RuleSet::Dynamo;
    }
    let (causes, steps): (Vec<_>, Vec<_>) = writer.steps.into_iter().unzip();
    spec.script.extend(steps);
    ExpandedFailures { spec, slots: writer.slots, causes }
}

/// Tracks the state of each node through its failures, and generates the script steps.
struct FailureScriptWriter {
    name_table: NameTable,
    end: Span,
    /// For each node, the index of the initial member whose slot it fills.
    slots: Vec<usize>,
    /// For each node, the time after which it is up; `None` if it is dead or not a member.
    up_after: Vec<Option<Span>>,
    /// For each initial member, the node that now fills its slot.
    occupants: Vec<usize>,
    /// The time at which each dead node is to be replaced, and its slot.
    pending_replacements: Vec<(Span, usize)>,
    /// The steps so far, each with the cause of its failure.
    steps: Vec<(&'static str, Step)>,
}

impl FailureScriptWriter {
    fn new(name_table: NameTable, end: Span) -> FailureScriptWriter {
        let slots: Vec<usize> = (0..name_table.nodes.len()).collect();
        let up_after = name_table.nodes.iter().map(|node| node.member.then_some(Span::ZERO)).collect();
        FailureScriptWriter {
            name_table,
            end,
            occupants: slots.clone(),
            slots,
            up_after,
            pending_replacements: Vec::new(),
            steps: Vec::new(),
        }
    }

    fn node_name(&self, node: usize) -> Name {
        Name(self.name_table.nodes[node].name.clone())
    }

    /// Adds the steps for simultaneous failures, which differ only in their nodes.
    fn add_crash(&mut self, failures: &[Failure], replaces: bool) {
        let Failure { at, loses_disk, cause, .. } = failures[0];
        let until = failures[0].end_time().min(self.end);
        let is_permanent = replaces && loses_disk;
        let mut nodes = Vec::new();
        for failure in failures {
            let node = self.occupants[failure.node];
            if self.up_after[node].is_some_and(|up_after| at > up_after) {
                nodes.push(Select::Node(self.node_name(node)));
                self.up_after[node] = if !is_permanent { Some(until) } else { None };
                // The replacement is due 1 ns before `self.end` at the latest, because no step may start exactly at the
                // end.
                if is_permanent {
                    self.pending_replacements.push((until.min(self.end - Span(1)), failure.node));
                }
            }
        }
        if !nodes.is_empty() {
            let disk = if loses_disk { DiskFate::Lost } else { DiskFate::Kept };
            let crash = Action::Crash(Crash::new(Selector(nodes), disk));
            self.steps.push((cause, Step { for_: (!is_permanent).then(|| until - at), ..Step::at(at, crash) }));
        }
    }

    /// Adds a `replace` step for each replacement that is due before `before`. The command must be issued at a running
    /// member, so it is delayed while all members are down.
    fn add_replacements_before(&mut self, before: Span) {
        while let Some(next) = (0..self.pending_replacements.len()).min_by_key(|&next| self.pending_replacements[next])
        {
            // Issue the command at the member that has been running longest, since its view of the membership is the
            // most complete.
            let running = self.up_after.iter().enumerate().filter_map(|(node, after)| Some(((*after)?, node)));
            let Some((up_after, via)) = running.min() else { return };
            let (due, slot) = self.pending_replacements[next];
            let at = due.max(up_after + Span(1));
            if at >= before {
                return;
            }
            self.pending_replacements.swap_remove(next);
            let (old, new) = (self.occupants[slot], self.slots.len());
            let replacement = self.new_replacement(slot);
            self.name_table.nodes.push(replacement);
            self.slots.push(slot);
            self.up_after.push(Some(at));
            self.occupants[slot] = new;
            let replace =
                Replace { node: self.node_name(old), with: self.node_name(new), via: Some(self.node_name(via)) };
            self.steps.push(("replace", Step::at(at, Action::Replace(replace))));
        }
    }

    /// Creates a spare with the same location and capacity as the initial member `slot`. The replacements of `n3` are
    /// named `n3-2`, `n3-3` and so on.
    fn new_replacement(&self, slot: usize) -> NodeInfo {
        let original = &self.name_table.nodes[slot];
        // Names have at most 64 characters, so keep only 58 to leave room for the suffix.
        let mut names = (2..).map(|number| format!("{:.58}-{number}", original.name));
        let name = names.find(|name| self.name_table.node(name).is_none()).expect("there are more numbers than nodes");
        NodeInfo { name, member: false, ..original.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load;
    use crate::source::Memory;

    /// Formats the steps generated for `failures`, each given as (second, node, cause, seconds down).
    fn format_steps(repair: &str, failures: &[(u64, usize, &'static str, u64)]) -> Vec<String> {
        let text = format!(
            r#"{{ "version": 1, "cluster": {{ "nodes": 3 }},
                 "failures": {{ "disk": {{ "afr": 0.02, "replaced_after": "1h", "repair": "{repair}" }} }} }}"#
        );
        let spec = load(&Memory::new("x.json", &text), &[]).expect("it is valid").base;
        let failure = |&(at, node, cause, down_for): &(u64, usize, &'static str, u64)| Failure {
            at: Span::from_secs(at),
            node,
            loses_disk: cause == "disk",
            cause,
            down_for: Span::from_secs(down_for),
        };
        let spec = script_failures(&spec, &failures.iter().map(failure).collect::<Vec<_>>(), Span::from_secs(100)).spec;
        load(&Memory::new("x.json", &spec.to_string()), &[]).expect("the steps break no rule");
        let line = |step: &Step| {
            let at = step.at.expect("it has a time");
            match &step.action {
                Action::Crash(crash) => {
                    let duration = step.for_.map_or(String::new(), |duration| format!(" for {duration}"));
                    format!("{at} crash {} {:?}{duration}", crash.nodes.0[0], crash.disk())
                }
                Action::Replace(Replace { node, with, via: Some(via) }) => format!("{at} {node} to {with} via {via}"),
                other => panic!("{other:?}"),
            }
        };
        spec.script.iter().map(line).collect()
    }

    #[test]
    fn later_failures_of_a_replaced_node_hit_its_replacement() {
        assert_eq!(
            format_steps("replace", &[(1, 0, "disk", 10), (5, 0, "machine", 1), (20, 0, "disk", 10)]),
            ["1s crash n1 Lost", "11s n1 to n1-2 via n2", "20s crash n1-2 Lost", "30s n1-2 to n1-3 via n2"]
        );
    }

    #[test]
    fn replace_command_waits_for_running_member() {
        let steps = format_steps("replace", &[(1, 0, "disk", 10), (2, 1, "machine", 40), (3, 2, "machine", 20)]);
        assert_eq!(steps[3], "23.000000001s n1 to n1-2 via n3");
    }

    #[test]
    fn failures_overlap_and_are_healed_at_the_end() {
        assert_eq!(
            format_steps("anti_entropy", &[(80, 0, "disk", 10), (85, 1, "disk", 60)]),
            ["80s crash n1 Lost for 10s", "85s crash n2 Lost for 15s"]
        );
    }
}
