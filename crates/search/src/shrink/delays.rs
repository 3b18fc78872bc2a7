//! Writes the random message delays of scripted operations into the scenario, as the `legs` of their steps.
//!
//! Another build may sample different numbers from the same seed. A failure whose delays are in the file still
//! reproduces there.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::cluster::{Interest, MessageOverride, Observation, Observer, RunConfig};
use dynamo_sim_core::kernel::{NodeId, OpId, SimTime, Span};
use dynamo_sim_core::network::{DropReason, Leg, MessageFate};
use dynamo_sim_core::node::Message;
use dynamo_sim_scenario::spec::{Action, Delete, Get, LegFates, Map, Name, Put, Seed, Spec, Step, Update};

use super::case::Case;
use super::record::Recorder;
use super::{Search, passes, script};

/// The maximum number of operations whose legs are written out. More would make the file unreadable.
const MAX_OPERATIONS: usize = 100;

/// The number of other seeds that must give the same outcome for a run to count as independent of its seed.
const EXTRA_SEED_COUNT: u64 = 16;

/// Writes out the delays of a failure that depends on its seed, provided that it still fails, and then drops the delays
/// that it does not need.
pub(super) fn make_explicit(search: &mut Search<'_>, case: &Case<'_>) {
    if search.is_spent() || !is_short_script(&search.best) || !depends_on_seed(case, &search.best) {
        return;
    }
    let Some(candidate) = case.prepare(&search.best) else { return };
    let Some(with_draws) = with_legs(case, &search.best, &candidate.built.config) else { return };
    // Prefer the version without the steps' `draws` fields. They may still be needed, because they also fix service
    // times and coordinators, which `legs` cannot set.
    if search.take_first([passes::without_draws(with_draws.clone()), with_draws]).is_none() {
        return;
    }
    let with_all_legs = search.best.clone();
    passes::simplify_network(search);
    passes::remove_fields(search, |path| ["/network/loss", "/network/duplicate"].contains(&path));
    passes::remove_faults(search);
    remove_legs(search);
    round_leg_delays(search);
    // Undo the simplifications if the result still depends on its seed, or if they changed the property's guarantee.
    // Replacing a lossy link by one scripted message loss must not make the property look guaranteed.
    if case.guarantee_for(&search.best) != case.guarantee_for(&with_all_legs) || depends_on_seed(case, &search.best) {
        search.revert_to(with_all_legs);
    }
}

/// Removes the faults that the explicit legs have made redundant, and then any operations that became unnecessary.
/// Returns whether it finished within the budget.
pub(super) fn remove_redundant_faults(search: &mut Search<'_>, case: &Case<'_>) -> bool {
    loop {
        let before = search.best.clone();
        passes::remove_faults(search);
        if search.best == before {
            return !search.is_spent();
        }
        if case.guarantee_for(&search.best) != case.guarantee_for(&before) {
            search.revert_to(before);
            return !search.is_spent();
        }
        super::sequences::remove_sequences(search);
    }
}

fn is_short_script(spec: &Spec) -> bool {
    spec.clients.is_empty()
        && spec.chaos.is_none()
        && spec.failures.is_none()
        && script::counts(spec).0 <= MAX_OPERATIONS
}

/// Returns whether any of several other seeds changes what clients observe or the verdicts on the expectations.
///
/// Conservatively returns true after cancellation, or if the scenario is not a short script.
pub(super) fn depends_on_seed(case: &Case<'_>, spec: &Spec) -> bool {
    let outcome = |offset: u64| {
        let (result, recorder) =
            case.run_and_record(&Spec { seed: Seed(spec.seed.0.wrapping_add(offset)), ..spec.clone() })?;
        let verdicts: Vec<_> = result.judgements.iter().map(|judgement| (judgement.verdict, judgement.value)).collect();
        Some((recorder.requests, verdicts, result.outcome.has_violated_step()))
    };
    if case.is_stopped() || !is_short_script(spec) {
        return true;
    }
    let baseline = outcome(0);
    (1..=EXTRA_SEED_COUNT).any(|offset| case.is_stopped() || outcome(offset) != baseline)
}

/// Returns the scenario with each operation naming the node that it contacted and the fates of its messages.
fn with_legs(case: &Case<'_>, spec: &Spec, config: &RunConfig) -> Option<Spec> {
    let mut recorder = Recorder::default();
    let mut log = FateLog::default();
    case.observe(config, &mut [&mut recorder, &mut log])?;
    let name = |node: NodeId| config.node_names[node.index()].clone();
    let mut spec = spec.clone();
    for (step, op) in &recorder.op_by_step {
        let Some((via, legs)) = via_and_legs_mut(&mut spec.script[*step as usize]) else { continue };
        let contacted = recorder.requests.iter().find(|request| request.op == *op).and_then(|request| request.via);
        *via = via.take().or(contacted.map(|node| Name(name(node))));
        let leg_entry = |(leg, fates): (Leg, FatesByNode)| {
            let by_node = fates.into_iter().map(|(node, fate)| (name(node), fate)).collect();
            (leg.name().to_string(), LegFates::ByNode(Map(by_node)))
        };
        *legs = log.0.remove(op).map(|fates| Map(fates.into_iter().map(leg_entry).collect()));
    }
    Some(spec)
}

fn via_and_legs_mut(step: &mut Step) -> Option<(&mut Option<Name>, &mut Option<Map<LegFates>>)> {
    match &mut step.action {
        Action::Get(Get { via, legs, .. })
        | Action::Put(Put { via, legs, .. })
        | Action::Delete(Delete { via, legs, .. })
        | Action::Update(Update { via, legs, .. }) => Some((via, legs)),
        _ => None,
    }
}

type FatesByNode = BTreeMap<NodeId, MessageOverride>;

/// The fate of the first message of each operation, by leg and replica. Legs are in order of first use.
#[derive(Default)]
struct FateLog(BTreeMap<OpId, Vec<(Leg, FatesByNode)>>);

impl Observer for FateLog {
    fn interest(&self) -> Interest {
        Interest { messages: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        let Observation::Sent { header, message, fate, .. } = observation else { return };
        let fate = match fate {
            MessageFate::Deliver(at) | MessageFate::Twice(at, _) => MessageOverride::Takes(at.since(now)),
            MessageFate::Lost(DropReason::Chance | DropReason::Script) => MessageOverride::Lost,
            // No need to script this loss, since the cut will drop the message again.
            MessageFate::Lost(DropReason::Cut) => return,
        };
        // A step's `legs` identify a message by its replica, which receives a request but sends a response.
        let is_response = matches!(header.leg, Leg::WriteAck | Leg::ReadResponse | Leg::ClientResponse)
            || matches!(message, Message::RepairAck { .. });
        let replica = if is_response { header.from } else { header.to };
        let Some(replica) = replica.as_node() else { return };
        if !header.op.is_scripted() {
            return;
        }
        let legs = self.0.entry(header.op).or_default();
        let index = legs.iter().position(|(leg, _)| *leg == header.leg).unwrap_or_else(|| {
            legs.push((header.leg, BTreeMap::new()));
            legs.len() - 1
        });
        legs[index].1.entry(replica).or_insert(fate);
    }
}

/// Returns a copy of the scenario in which `change` has replaced or dropped each per-node message fate. `change` also
/// receives the fate's index.
fn filter_map_fates(spec: &Spec, mut change: impl FnMut(usize, MessageOverride) -> Option<MessageOverride>) -> Spec {
    let mut spec = spec.clone();
    let mut index = 0;
    for (_, legs) in spec.script.iter_mut().filter_map(via_and_legs_mut) {
        let Some(Map(by_leg)) = legs else { continue };
        by_leg.retain_mut(|(_, fates)| {
            let LegFates::ByNode(Map(by_node)) = fates else { return true };
            by_node.retain_mut(|(_, fate)| {
                index += 1;
                change(index - 1, *fate).map(|changed| *fate = changed).is_some()
            });
            !by_node.is_empty()
        });
        legs.take_if(|legs| legs.is_empty());
    }
    spec
}

fn fate_count(spec: &Spec) -> usize {
    let mut count = 0;
    filter_map_fates(spec, |_, fate| {
        count += 1;
        Some(fate)
    });
    count
}

fn remove_legs(search: &mut Search<'_>) {
    search.take_away(fate_count(&search.best), |original, removed: &BTreeSet<usize>| {
        filter_map_fates(original, |index, fate| (!removed.contains(&index)).then_some(fate))
    });
}

fn round_leg_delays(search: &mut Search<'_>) {
    for target in 0..fate_count(&search.best) {
        if search.is_spent() {
            return;
        }
        let best = search.best.clone();
        search.take_first([10_000_000, 1_000_000, 100_000, 10_000, 1_000].map(|unit: u64| {
            filter_map_fates(&best, |index, fate| match fate {
                MessageOverride::Takes(span) if index == target => {
                    Some(MessageOverride::Takes(Span((span.0.saturating_add(unit / 2) / unit).max(1) * unit)))
                }
                _ => Some(fate),
            })
        }));
    }
}
