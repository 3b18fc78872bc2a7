//! Compares scripts by their behaviour, ignoring the order, names and notation of their steps.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};
use xxhash_rust::xxh3::xxh3_64;

use super::timeline::{Anchor, StepTime, Timeline};
use crate::decode::Decode;
use crate::name_table::{NameTable, step_indices};
use crate::spec::{Action, Spec, Step};

/// A step with more repetitions than this is not expanded into single events.
const MAX_EXPANDED_REPETITIONS: u32 = 10_000;

/// The behaviour of a script, as sorted hashes of its individual events.
pub struct Fingerprint {
    /// The faults with their selectors as written, such as `rack:r1`, so that the same experiment matches in a cluster
    /// of another size.
    faults: Vec<u64>,
    /// The faults as one event per affected node. A crash and its restart are a single event, as if the crash had a
    /// `for`.
    faults_by_node: Vec<u64>,
    /// The operations and commands that do not disrupt the cluster.
    others: Vec<u64>,
}

impl Fingerprint {
    /// Computes the fingerprint of a script, for comparison with that of another scenario. `common_name` maps each
    /// client group to the name that identifies it in both scenarios.
    pub fn new(spec: &Spec, common_name: &dyn Fn(&str) -> String) -> Fingerprint {
        let name_table = NameTable::of(spec);
        let events = EventEncoder::from_timeline(Timeline::new(spec, &name_table), common_name);
        let mut faults = Vec::new();
        let mut others = Vec::new();
        for (index, step) in spec.script.iter().enumerate() {
            let fields = events.encode_fields(index);
            let hashes = if is_fault(step) { &mut faults } else { &mut others };
            hashes.extend(
                events.repetition_starts(index).map(|begin| hash_json(&json!([events.encode_time(begin), fields]))),
            );
        }
        let mut hash_lists = [faults, events.faults_by_node(), others];
        for hashes in &mut hash_lists {
            hashes.sort();
        }
        let [faults, faults_by_node, others] = hash_lists;
        Fingerprint { faults, faults_by_node, others }
    }

    pub fn has_same_faults(&self, other: &Fingerprint) -> bool {
        self.faults == other.faults || self.faults_by_node == other.faults_by_node
    }

    pub fn has_same_other_steps(&self, other: &Fingerprint) -> bool {
        self.others == other.others
    }
}

/// Encodes the steps of a script as events that do not depend on their names.
struct EventEncoder<'a> {
    timeline: Timeline<'a>,
    /// For each step, a hash of its time and action, which is used in place of its name.
    step_hashes: Vec<u64>,
    /// Maps each client to a name that is the same in both compared scenarios. A scripted client whose first operation
    /// is the script's third in time order is called `#2`.
    client_names: BTreeMap<&'a str, String>,
    step_indices: BTreeMap<&'a str, usize>,
}

impl<'a> EventEncoder<'a> {
    fn from_timeline(timeline: Timeline<'a>, common_name: &dyn Fn(&str) -> String) -> EventEncoder<'a> {
        let spec = timeline.spec;
        let clients = spec.clients.iter().map(|group| (&*group.name, common_name(&group.name))).collect();
        let mut events =
            EventEncoder { timeline, step_hashes: Vec::new(), client_names: clients, step_indices: step_indices(spec) };
        for (index, step) in spec.script.iter().enumerate() {
            let begin = events.timeline.start(index);
            let anchor =
                if begin.anchor == Some(Anchor::StartOf(index)) { events.timeline.dependencies[index] } else { None };
            let when = match anchor {
                Some(awaited) => json!([events.step_hashes[awaited], step.awaits_recovery, step.plus.encode()]),
                None => events.encode_time(begin),
            };
            events.step_hashes.push(hash_json(&json!([when, step.action.name(), step.action.keys()])));
        }
        let mut operations: Vec<_> = spec.script.iter().enumerate().filter(|(_, step)| step.client.is_some()).collect();
        operations.sort_by_key(|(index, _)| (events.timeline.start(*index).earliest, events.step_hashes[*index]));
        for (rank, client) in operations.iter().filter_map(|(_, step)| step.client.as_deref()).enumerate() {
            events.client_names.entry(client).or_insert_with(|| format!("#{rank}"));
        }
        events
    }

    fn encode_time(&self, time: StepTime) -> Json {
        let identity = |step: usize| self.step_hashes.get(step);
        match time.anchor {
            None => json!(time.offset),
            Some(Anchor::StartOf(step)) => json!(["begin", identity(step), time.offset]),
            Some(Anchor::EndOf(step)) => json!(["end", identity(step), time.offset]),
        }
    }

    /// Returns the start time of each repetition of a step.
    fn repetition_starts(&self, index: usize) -> impl Iterator<Item = StepTime> {
        let repeat =
            self.timeline.spec.script[index].repeat.as_ref().filter(|repeat| repeat.times <= MAX_EXPANDED_REPETITIONS);
        let begin = self.timeline.start(index);
        let (every, times) = repeat.map_or((0, 1), |repeat| (repeat.every.0, repeat.times));
        (0..times).map(move |round| begin.plus(every.saturating_mul(round.into())))
    }

    /// Encodes the fields of a step that determine what it does, and for how long.
    fn encode_fields(&self, index: usize) -> Json {
        let step = &self.timeline.spec.script[index];
        let repeat = step.repeat.clone().filter(|repeat| repeat.times > MAX_EXPANDED_REPETITIONS);
        let for_ = step.for_;
        let in_turn = step.in_turn.clone();
        let draws = step.draws.clone();
        let mut fields = Step {
            for_,
            in_turn,
            draws,
            repeat,
            picks: step.picks.clone(),
            ..Step::at(Default::default(), step.action.clone())
        }
        .encode();
        fields["client"] = step.client.as_deref().and_then(|name| self.client_names.get(name)).cloned().into();
        let action = &mut fields[step.action.name()];
        if let Some(context) = action.get_mut("context") {
            let step = context.as_str().and_then(|name| self.step_indices.get(name));
            *context = step.map_or_else(|| context.clone(), |index| self.step_hashes[*index].into());
        }
        for selector in ["nodes", "between", "from", "to", "with"] {
            if let Some(selector) = action.get_mut(selector) {
                self.normalize_selector(selector);
            }
        }
        fields
    }

    /// Sorts the terms of selectors, and replaces client names by their common names.
    fn normalize_selector(&self, selector: &mut Json) {
        if let Json::Array(terms) = selector {
            for term in terms.iter_mut() {
                self.normalize_selector(term);
            }
            terms.sort_by_key(Json::to_string);
        } else if let Some(name) =
            selector.as_str().and_then(|text| self.client_names.get(text.strip_prefix("client:")?))
        {
            *selector = format!("client:{name}").into();
        }
    }

    fn faults_by_node(&self) -> Vec<u64> {
        let timeline = &self.timeline;
        let spec = self.timeline.spec;
        let mut hashes = Vec::new();
        let mut restarts = Vec::new();
        let mut paired_restarts = BTreeSet::new();
        for (index, step) in spec.script.iter().enumerate().filter(|(_, step)| is_fault(step)) {
            let mut fields = self.encode_fields(index);
            let Some(targets) = timeline.target_offsets(index) else {
                for fields in split_into_one_way_cuts(fields) {
                    hashes.extend(
                        self.repetition_starts(index).map(|begin| hash_json(&json!([self.encode_time(begin), fields]))),
                    );
                }
                continue;
            };
            fields["in_turn"] = Json::Null;
            fields["for"] = Json::Null;
            fields[step.action.name()]["nodes"] = Json::Null;
            let fields = hash_json(&fields);
            for (target, delay) in targets {
                for begin in self.repetition_starts(index).map(|begin| begin.plus(delay)) {
                    let scheduled_end = step.for_.map(|duration| begin.plus(duration.0));
                    let is_crash = matches!(step.action, Action::Crash(_));
                    let restart = if is_crash { timeline.restart_after(&target, index, begin) } else { None };
                    let restart = restart.filter(|restart| {
                        scheduled_end.is_none_or(|end| timeline.start(*restart).latest <= end.earliest)
                    });
                    let end = restart.map(|restart| timeline.start(restart)).or(scheduled_end);
                    let event = hash_json(&json!([
                        self.encode_time(begin),
                        end.map(|end| self.encode_time(end)),
                        fields,
                        target
                    ]));
                    paired_restarts.extend(restart);
                    if matches!(step.action, Action::Restart(_)) {
                        restarts.push((index, event))
                    } else {
                        hashes.push(event)
                    }
                }
            }
        }
        hashes
            .extend(restarts.into_iter().filter(|(index, _)| !paired_restarts.contains(index)).map(|(_, event)| event));
        hashes
    }
}

/// Returns whether a step is a fault. A restart counts, since it is another way to specify how long a crash lasts.
fn is_fault(step: &Step) -> bool {
    step.action.disturbs() || matches!(step.action, Action::Restart(_))
}

/// Splits a cut between groups into one cut per direction. Any other step is returned unchanged.
fn split_into_one_way_cuts(fields: Json) -> Vec<Json> {
    let Some(groups) = fields["cut"]["between"].as_array() else { return vec![fields] };
    let pairs = groups.iter().flat_map(|from| groups.iter().filter(move |to| *to != from).map(move |to| (from, to)));
    let one_way = |(from, to)| {
        let mut fields = fields.clone();
        fields["cut"] = json!({ "from": from, "to": to });
        fields
    };
    pairs.map(one_way).collect()
}

fn hash_json(json: &Json) -> u64 {
    let mut json = json.clone();
    json.sort_all_objects();
    xxh3_64(json.to_string().as_bytes())
}
