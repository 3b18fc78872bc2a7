//! Warns about steps that have less effect than they appear to, where that is known before the run.
//!
//! The run itself reports faults that have no effect and commands that no node executes.

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{Command, Deliver, DiskFate, Fanout, Flush, Task};

use crate::rules::RuleChecker;
use crate::spec::*;

const SLOW_STORAGE: &str = "slow.storage";

pub(super) fn check(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    for (index, step) in spec.script.iter().enumerate() {
        for (field, reason) in
            ineffective_fields(&spec.cluster, &step.action).into_iter().chain(ineffective_picks(&spec.cluster, step))
        {
            // The other fields would be idle in a real cluster too.
            let kind = if field == SLOW_STORAGE { NoticeKind::InstantDisk } else { NoticeKind::IdleField };
            rules.notice(kind, &format!("{}.{field}", rules.step_paths[index]), reason);
        }
        if step.ignore_dead_nodes.is_some() && !spec.cluster.membership.rules.rules(Command::Removal).can_ignore_nodes()
        {
            let path = format!("{}.ignore_dead_nodes", rules.step_paths[index]);
            rules.notice(
                NoticeKind::IdleField,
                &path,
                "has no effect unless `cluster.membership.rules` is \"scylladb\"",
            );
        }
        let mut terms = fault_selectors(&step.action).into_iter().flat_map(|selector| &selector.0);
        if step.repeat.as_ref().is_some_and(|repeat| repeat.times > 1)
            && let Some(random_term) = terms.find(|term| matches!(term, Select::Some(..)))
        {
            let reason = format!(
                "the random selection `{random_term}` is made once per run and reused in every repetition; use \
                 `in_turn` or `chaos` to vary the nodes"
            );
            rules.notice(NoticeKind::FieldEffect, &format!("{}.repeat", rules.step_paths[index]), reason);
        }
    }
}

/// Returns the fields of an action that have no effect with this cluster configuration, each with the reason.
fn ineffective_fields(cluster: &Cluster, action: &Action) -> Vec<(&'static str, &'static str)> {
    let storage = &cluster.storage;
    let hints = cluster.hints.as_on();
    let rows = match action {
        Action::Run(run) if run.task == Task::Hints => vec![
            (hints.is_none(), "run.task", "has no effect because `cluster.hints` is off, so no node stores hints"),
            (run.with.is_some(), "run.with", "has no effect because hint delivery cannot be limited to one node"),
            (
                hints.is_some_and(|hints| hints.deliver == Deliver::SecondScan),
                "run.task",
                "with `cluster.hints.deliver` set to \"second_scan\", this task finds new hints but delivers them only \
                 the next time; run it twice",
            ),
        ],
        Action::Run(run) => {
            vec![(
                run.with.as_ref() == Some(&run.node),
                "run.with",
                "is the node that runs the task, so nothing is exchanged; choose another node",
            )]
        }
        Action::Crash(crash) if crash.written_disk == Some(DiskFate::TailLost) => vec![(
            storage.flush == Flush::BeforeAck,
            "crash.disk",
            "has the same effect as \"kept\" because writes are flushed before they are acknowledged \
             (`cluster.storage.flush` is \"before_ack\")",
        )],
        Action::Slow(slow) => {
            let is_instant = storage.throughput.0.is_none()
                && [&storage.read, &storage.write].iter().all(|time| **time == DistSpec::Constant(Span::ZERO));
            vec![(
                slow.storage != 1.0 && is_instant,
                SLOW_STORAGE,
                "has no effect because disk latency is not modelled; set `cluster.storage.read` and `write`",
            )]
        }
        _ => Vec::new(),
    };
    rows.into_iter().filter(|(applies, ..)| *applies).map(|(_, field, reason)| (field, reason)).collect()
}

/// Returns the `picks` of a step that have no effect, each with the reason. A pick fixes the outcome of a coordinator's
/// random choice, so it does nothing if the step involves no such choice.
fn ineffective_picks(cluster: &Cluster, step: &Step) -> Vec<(&'static str, &'static str)> {
    let Some(Picks { asks, forwards_to, read_repair }) = &step.picks else { return Vec::new() };
    let reads = matches!(step.action, Action::Get(_) | Action::Update(_));
    let has_order = cluster.reads.ask != Fanout::All && cluster.reads.order.is_unpredictable();
    let has_chance = cluster.read_repair.as_on().is_some_and(|repair| repair.chance > 0.0 && repair.chance < 1.0);
    let rows = [
        (
            !(asks.is_empty() || reads && has_order),
            "picks.asks",
            "has no effect unless the step is a read, `cluster.reads.ask` is not \"all\", and `cluster.reads.order` \
             is random or adaptive",
        ),
        (
            !forwards_to.is_empty() && matches!(step.action, Action::Get(_)),
            "picks.forwards_to",
            "has no effect because gets are never forwarded",
        ),
        (
            read_repair.is_some() && !(reads && has_chance),
            "picks.read_repair",
            "has no effect unless the step is a read and `read_repair.chance` is strictly between 0 and 1",
        ),
    ];
    rows.into_iter().filter(|(applies, ..)| *applies).map(|(_, field, reason)| (field, reason)).collect()
}

/// Returns the selectors of a fault.
fn fault_selectors(action: &Action) -> Vec<&Selector> {
    match action.targets() {
        Targets::Nodes(nodes) if action.is_fault() => vec![nodes],
        Targets::Links { between, from, to } => between.iter().flatten().chain(from).chain(to).collect(),
        Targets::Nodes(_) | Targets::None => Vec::new(),
    }
}
