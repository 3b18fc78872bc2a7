//! Writes the random message delays of scripted operations into the scenario, as the `legs` of their steps.
//!
//! Another build may draw different numbers from the same seed. A failure whose delays are in the file still reproduces
//! there.

use std::collections::{BTreeMap, BTreeSet};

use super::case::Case;
use super::record::Recorder;
use super::{Search, passes, script};
use crate::cluster::config::{LegFate, RunConfig};
use crate::cluster::observation::{Interest, Observation, Observer};
use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::network::{DropReason, Leg, MessageFate};
use crate::node::message::Message;
use crate::scenario::spec::{Action, Delete, Get, LegFates, Map, Name, Put, Seed, Spec, Step, Update};

/// With more operations than this, their legs would make the file unreadable.
const OPERATIONS_MAX: usize = 100;

/// Other seeds in which a run must come out the same to count as independent of its seed.
const OTHER_SEEDS: u64 = 16;

/// Writes out the delays of a failure that depends on its seed, provided that it still fails, and then drops the delays
/// that it does not need.
pub(super) fn write_out(search: &mut Search<'_>, case: &Case<'_>) {
    if search.is_spent() || !is_scripted(&search.best) || !depends_on_seed(case, &search.best) {
        return;
    }
    let Some(ready) = case.ready(&search.best) else { return };
    let Some(with_draws) = with_legs(case, &search.best, &ready.built.config) else { return };
    // Draws also decide service times and coordinators, which a step cannot set.
    if search.take_first([passes::without_draws(with_draws.clone()), with_draws]).is_none() {
        return;
    }
    let whole = search.best.clone();
    passes::plain_network(search);
    passes::leave_out(search, |path| ["/network/loss", "/network/duplicate"].contains(&path));
    passes::fewer_faults(search);
    fewer_legs(search);
    rounder_legs(search);
    // A lost leg in place of a lossy link must not make it look as if the property were guaranteed.
    if case.guarantee_in(&search.best) != case.guarantee_in(&whole) || depends_on_seed(case, &search.best) {
        search.go_back(whole);
    }
}

/// Removes the faults whose effect the written legs now have, and the operations that can go after them. Returns whether
/// the budget was enough for that.
pub(super) fn drop_replaced_faults(search: &mut Search<'_>, case: &Case<'_>) -> bool {
    loop {
        let before = search.best.clone();
        passes::fewer_faults(search);
        if search.best == before {
            return !search.is_spent();
        }
        if case.guarantee_in(&search.best) != case.guarantee_in(&before) {
            search.go_back(before);
            return !search.is_spent();
        }
        super::stretches::delete_all(search);
    }
}

fn is_scripted(spec: &Spec) -> bool {
    spec.clients.is_empty()
        && spec.chaos.is_none()
        && spec.failures.is_none()
        && script::counts(spec).0 <= OPERATIONS_MAX
}

/// Whether any of several other seeds changes what clients see or the verdicts on the expectations. After a stop it may.
pub(super) fn depends_on_seed(case: &Case<'_>, spec: &Spec) -> bool {
    let outcome = |offset: u64| {
        let (ran, recorder) = case.ran(&Spec { seed: Seed(spec.seed.0.wrapping_add(offset)), ..spec.clone() })?;
        let verdicts: Vec<_> = ran.judgements.iter().map(|judgement| (judgement.verdict, judgement.value)).collect();
        Some((recorder.requests, verdicts, ran.played.has_broken_step()))
    };
    if case.is_stopped() || !is_scripted(spec) {
        return true;
    }
    let usual = outcome(0);
    (1..=OTHER_SEEDS).any(|offset| case.is_stopped() || outcome(offset) != usual)
}

/// The scenario in which each operation names the node that it contacted and the fates of its messages.
fn with_legs(case: &Case<'_>, spec: &Spec, config: &RunConfig) -> Option<Spec> {
    let mut recorder = Recorder::default();
    let mut log = FateLog::default();
    case.observe(config, &mut [&mut recorder, &mut log])?;
    let name = |node: NodeId| config.node_names[node.index()].clone();
    let mut spec = spec.clone();
    for (step, op) in &recorder.of_steps {
        let Some((via, legs)) = via_and_legs(&mut spec.script[*step as usize]) else { continue };
        let contacted = recorder.requests.iter().find(|request| request.op == *op).and_then(|request| request.via);
        *via = via.take().or(contacted.map(|node| Name(name(node))));
        let of_leg = |(leg, fates): (Leg, FatesByNode)| {
            let by_node = fates.into_iter().map(|(node, fate)| (name(node), fate)).collect();
            (leg.name().to_string(), LegFates::ByNode(Map(by_node)))
        };
        *legs = log.0.remove(op).map(|fates| Map(fates.into_iter().map(of_leg).collect()));
    }
    Some(spec)
}

fn via_and_legs(step: &mut Step) -> Option<(&mut Option<Name>, &mut Option<Map<LegFates>>)> {
    match &mut step.action {
        Action::Get(Get { via, legs, .. })
        | Action::Put(Put { via, legs, .. })
        | Action::Delete(Delete { via, legs, .. })
        | Action::Update(Update { via, legs, .. }) => Some((via, legs)),
        _ => None,
    }
}

type FatesByNode = BTreeMap<NodeId, LegFate>;

/// The fate of the first message of each operation by leg and replica. Legs are in the order in which they were first used.
#[derive(Default)]
struct FateLog(BTreeMap<OpId, Vec<(Leg, FatesByNode)>>);

impl Observer for FateLog {
    fn interest(&self) -> Interest {
        Interest { messages: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        let Observation::Sent { header, message, fate, .. } = observation else { return };
        let fate = match fate {
            MessageFate::Deliver(at) | MessageFate::Twice(at, _) => LegFate::Takes(at.since(now)),
            MessageFate::Lost(DropReason::Chance | DropReason::Script) => LegFate::Lost,
            // No need to script this loss, since the cut will drop the message again.
            MessageFate::Lost(DropReason::Cut) => return,
        };
        // A script names the receiver of a request and the sender of an answer.
        let is_answer = matches!(header.leg, Leg::WriteAck | Leg::ReadResponse | Leg::ClientResponse)
            || matches!(message, Message::RepairAck { .. });
        let replica = if is_answer { header.from } else { header.to };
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

/// A copy of the scenario in which `change` has replaced or dropped each per-node message fate. `change` also receives
/// the fate's index.
fn with_fates(spec: &Spec, mut change: impl FnMut(usize, LegFate) -> Option<LegFate>) -> Spec {
    let mut spec = spec.clone();
    let mut number = 0;
    for (_, legs) in spec.script.iter_mut().filter_map(via_and_legs) {
        let Some(Map(by_leg)) = legs else { continue };
        by_leg.retain_mut(|(_, fates)| {
            let LegFates::ByNode(Map(by_node)) = fates else { return true };
            by_node.retain_mut(|(_, fate)| {
                number += 1;
                change(number - 1, *fate).map(|changed| *fate = changed).is_some()
            });
            !by_node.is_empty()
        });
        legs.take_if(|legs| legs.is_empty());
    }
    spec
}

fn fate_count(spec: &Spec) -> usize {
    let mut count = 0;
    with_fates(spec, |_, fate| {
        count += 1;
        Some(fate)
    });
    count
}

fn fewer_legs(search: &mut Search<'_>) {
    search.take_away(fate_count(&search.best), |whole, gone: &BTreeSet<usize>| {
        with_fates(whole, |number, fate| (!gone.contains(&number)).then_some(fate))
    });
}

fn rounder_legs(search: &mut Search<'_>) {
    for only in 0..fate_count(&search.best) {
        if search.is_spent() {
            return;
        }
        let best = search.best.clone();
        search.take_first([10_000_000, 1_000_000, 100_000, 10_000, 1_000].map(|unit: u64| {
            with_fates(&best, |number, fate| match fate {
                LegFate::Takes(span) if number == only => {
                    Some(LegFate::Takes(Span((span.0.saturating_add(unit / 2) / unit).max(1) * unit)))
                }
                _ => Some(fate),
            })
        }));
    }
}
