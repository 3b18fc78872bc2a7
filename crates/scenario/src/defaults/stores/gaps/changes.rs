//! Detects the runs whose membership changes reach a gap.

use dynamo_sim_core::cluster::{Action, Fault, FaultResult, MembershipChangeResult, RunConfig};
use dynamo_sim_core::kernel::{NodeId, Span};
use dynamo_sim_core::measure::RunMetrics;
use dynamo_sim_core::network::{EndpointSet, PartitionSpec};
use dynamo_sim_core::protocol::Admin;

/// Cassandra's `internode_streaming_tcp_user_timeout`.
const STREAM_TIMEOUT: Span = Span::from_secs(300);

/// A membership change, and a crash, pause or network partition that was active during it.
struct Encounter<'a> {
    change: &'a MembershipChangeResult,
    command: Admin,
    ignored: &'a [NodeId],
    fault: &'a Fault,
    outage: &'a FaultResult,
}

impl Encounter<'_> {
    fn began_during_change(&self) -> bool {
        self.change.from < self.outage.from
    }

    /// Returns whether `node` was out of service when the command was issued.
    fn had_stopped(&self, node: NodeId) -> bool {
        let is_alone = |side: &EndpointSet| side.nodes == [node];
        let is_cut_off = self
            .fault
            .links()
            .iter()
            .any(|cut| matches!(cut, PartitionSpec::Between(sides) if sides.iter().any(is_alone)));
        !self.began_during_change() && (self.fault.nodes().contains(&node) || is_cut_off)
    }
}

/// Returns the changes that did not fail, since those have no end time.
fn surviving(run: &RunMetrics) -> impl Iterator<Item = &MembershipChangeResult> {
    run.end().moves.iter().filter(|change| !run.end().failed_changes.contains(&change.step))
}

fn any_encounter(config: &RunConfig, run: &RunMetrics, predicate: impl Fn(&Encounter<'_>) -> bool) -> bool {
    for change in surviving(run) {
        let Action::Admin { command, options, .. } = &config.steps[change.step as usize].action else { continue };
        for outage in &run.end().faults {
            let Action::Fault(fault) = &config.steps[outage.step as usize].action else { continue };
            let is_concurrent =
                change.to.is_none_or(|end| outage.from < end) && outage.to.is_none_or(|end| change.from < end);
            let encounter = Encounter { change, command: *command, ignored: &options.ignored, fault, outage };
            if fault.is_outage() && is_concurrent && predicate(&encounter) {
                return true;
            }
        }
    }
    false
}

/// Returns whether a change began before an earlier one had ended.
pub(super) fn overlap(_: &RunConfig, run: &RunMetrics) -> bool {
    let changes: Vec<&MembershipChangeResult> = surviving(run).collect();
    changes.windows(2).any(|pair| pair[0].to.is_none_or(|end| pair[1].from < end))
}

pub(super) fn survive_crash(config: &RunConfig, run: &RunMetrics) -> bool {
    any_encounter(config, run, |encounter| encounter.began_during_change() && encounter.fault.facts().crashes())
}

pub(super) fn meet_new_outage(config: &RunConfig, run: &RunMetrics) -> bool {
    any_encounter(config, run, |encounter| encounter.began_during_change())
}

pub(super) fn removes_stopped_node(_: &RunConfig, run: &RunMetrics) -> bool {
    surviving(run).any(|change| run.end().removals.contains(&change.step))
}

pub(super) fn outlasts_stream_timeout(config: &RunConfig, run: &RunMetrics) -> bool {
    any_encounter(config, run, |encounter| {
        let change_end = encounter.change.to.unwrap_or(run.end().ended_at);
        let end = encounter.outage.to.map_or(change_end, |end| end.min(change_end));
        let has_lasted = encounter.outage.from + STREAM_TIMEOUT <= end;
        encounter.began_during_change() && !encounter.fault.facts().crashes() && has_lasted
    })
}

/// Returns whether a node was running after a command had declared it dead.
pub(super) fn dead_node_runs(config: &RunConfig, run: &RunMetrics) -> bool {
    dead_node_returns(config, run) || ignores_live_node(config, run)
}

fn ignores_live_node(config: &RunConfig, run: &RunMetrics) -> bool {
    surviving(run).any(|change| {
        let Action::Admin { options, .. } = &config.steps[change.step as usize].action else { return false };
        let was_stopped = |node: &NodeId| {
            any_encounter(config, run, |encounter| encounter.change.step == change.step && encounter.had_stopped(*node))
        };
        !options.ignored.iter().all(was_stopped)
    })
}

fn dead_node_returns(config: &RunConfig, run: &RunMetrics) -> bool {
    any_encounter(config, run, |encounter| {
        let Some(end) = encounter.outage.to else { return false };
        let removed = match encounter.command {
            Admin::Join(_) => None,
            Admin::Leave(node) => run.end().removals.contains(&encounter.change.step).then_some(node),
            Admin::Replace { old, .. } => {
                encounter.change.to.is_none_or(|replaced_at| end < replaced_at).then_some(old)
            }
        };
        encounter.ignored.iter().copied().chain(removed).any(|node| encounter.had_stopped(node))
    })
}

/// Returns whether a leave or replacement was still pending at the end, while another node stayed crashed.
pub(super) fn departure_is_unfinished(config: &RunConfig, run: &RunMetrics) -> bool {
    any_encounter(config, run, |encounter| {
        let (Admin::Leave(node) | Admin::Replace { old: node, .. }) = encounter.command else { return false };
        let stays_crashed = encounter.fault.facts().crashes() && encounter.outage.to.is_none();
        encounter.change.to.is_none() && stays_crashed && encounter.fault.nodes().iter().any(|&other| other != node)
    })
}
