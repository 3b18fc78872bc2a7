//! Compares scripts by their behaviour, ignoring the order, names and notation of their steps.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};
use xxhash_rust::xxh3::xxh3_64;

use super::timeline::{Anchor, StepTime, Timeline};
use crate::kernel::sort;
use crate::scenario::decode::Decode;
use crate::scenario::name_table::{NameTable, step_numbers};
use crate::scenario::spec::{Action, Spec, Step};

/// A step with more repetitions than this is not expanded into single events.
const REPETITIONS_MAX: u32 = 10_000;

/// The behaviour of a script, as sorted hashes of its individual events.
pub(crate) struct Fingerprint {
    /// The faults with their selectors unresolved, so that the same experiment matches in a cluster of another size.
    faults: Vec<u64>,
    /// The faults of each node, where a crash ends with its restart.
    faults_by_node: Vec<u64>,
    /// The operations and commands that do not disrupt the cluster.
    others: Vec<u64>,
}

impl Fingerprint {
    /// Computes the fingerprint of a script. `common_name` maps each client group to a name shared by both scenarios.
    pub fn of(spec: &Spec, common_name: &dyn Fn(&str) -> String) -> Fingerprint {
        let name_table = NameTable::of(spec);
        let events = Events::from_timeline(Timeline::of(spec, &name_table), common_name);
        let mut faults = Vec::new();
        let mut others = Vec::new();
        for (index, step) in spec.script.iter().enumerate() {
            let fields = events.fields(index);
            let hashes = if is_fault(step) { &mut faults } else { &mut others };
            hashes.extend(events.begins(index).map(|begin| hash(&json!([events.time(begin), fields]))));
        }
        let mut hash_lists = [faults, events.faults_by_node(), others];
        for hashes in &mut hash_lists {
            sort::ascending(hashes);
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
struct Events<'a> {
    timeline: Timeline<'a>,
    /// For each step, a hash of its time and action, which is used in place of its name.
    identities: Vec<u64>,
    /// The name that each client has in both scenarios. A scripted client is named by the number of its first
    /// operation.
    clients: BTreeMap<&'a str, String>,
    numbers: BTreeMap<&'a str, usize>,
}

impl<'a> Events<'a> {
    fn from_timeline(timeline: Timeline<'a>, common_name: &dyn Fn(&str) -> String) -> Events<'a> {
        let spec = timeline.spec;
        let clients = spec.clients.iter().map(|group| (&*group.name, common_name(&group.name))).collect();
        let mut events = Events { timeline, identities: Vec::new(), clients, numbers: step_numbers(spec) };
        for (index, step) in spec.script.iter().enumerate() {
            let begin = events.timeline.begin(index);
            let anchor =
                if begin.anchor == Some(Anchor::BeginOf(index)) { events.timeline.awaited[index] } else { None };
            let when = match anchor {
                Some(awaited) => json!([events.identities[awaited], step.awaits_recovery, step.plus.encode()]),
                None => events.time(begin),
            };
            events.identities.push(hash(&json!([when, step.action.name(), step.action.keys()])));
        }
        let mut operations: Vec<_> = spec.script.iter().enumerate().filter(|(_, step)| step.client.is_some()).collect();
        sort::by_key(&mut operations, |(index, _)| (events.timeline.begin(*index).earliest, events.identities[*index]));
        for (rank, client) in operations.iter().filter_map(|(_, step)| step.client.as_deref()).enumerate() {
            events.clients.entry(client).or_insert_with(|| format!("#{rank}"));
        }
        events
    }

    fn time(&self, time: StepTime) -> Json {
        let identity = |step: usize| self.identities.get(step);
        match time.anchor {
            None => json!(time.offset),
            Some(Anchor::BeginOf(step)) => json!(["begin", identity(step), time.offset]),
            Some(Anchor::EndOf(step)) => json!(["end", identity(step), time.offset]),
        }
    }

    /// Returns the start time of each repetition of a step.
    fn begins(&self, index: usize) -> impl Iterator<Item = StepTime> {
        let repeat = self.timeline.spec.script[index].repeat.as_ref().filter(|repeat| repeat.times <= REPETITIONS_MAX);
        let begin = self.timeline.begin(index);
        let (every, times) = repeat.map_or((0, 1), |repeat| (repeat.every.0, repeat.times));
        (0..times).map(move |round| begin.plus(every.saturating_mul(round.into())))
    }

    /// Encodes the fields of a step that determine what it does, and for how long.
    fn fields(&self, index: usize) -> Json {
        let step = &self.timeline.spec.script[index];
        let repeat = step.repeat.clone().filter(|repeat| repeat.times > REPETITIONS_MAX);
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
        fields["client"] = step.client.as_deref().and_then(|name| self.clients.get(name)).cloned().into();
        let action = &mut fields[step.action.name()];
        if let Some(context) = action.get_mut("context") {
            let step = context.as_str().and_then(|name| self.numbers.get(name));
            *context = step.map_or_else(|| context.clone(), |index| self.identities[*index].into());
        }
        for selector in ["nodes", "between", "from", "to", "with"] {
            if let Some(selector) = action.get_mut(selector) {
                self.normalize(selector);
            }
        }
        fields
    }

    /// Sorts the terms of selectors, and replaces client names by their common names.
    fn normalize(&self, selector: &mut Json) {
        if let Json::Array(terms) = selector {
            for term in terms.iter_mut() {
                self.normalize(term);
            }
            sort::by_key(terms, Json::to_string);
        } else if let Some(name) = selector.as_str().and_then(|text| self.clients.get(text.strip_prefix("client:")?)) {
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
            let mut fields = self.fields(index);
            let Some(targets) = timeline.turns(index) else {
                for fields in one_way_cuts(fields) {
                    hashes.extend(self.begins(index).map(|begin| hash(&json!([self.time(begin), fields]))));
                }
                continue;
            };
            fields["in_turn"] = Json::Null;
            fields["for"] = Json::Null;
            fields[step.action.name()]["nodes"] = Json::Null;
            let fields = hash(&fields);
            for (target, delay) in targets {
                for begin in self.begins(index).map(|begin| begin.plus(delay)) {
                    let scheduled_end = step.for_.map(|duration| begin.plus(duration.0));
                    let is_crash = matches!(step.action, Action::Crash(_));
                    let restart = if is_crash { timeline.restart_after(&target, index, begin) } else { None };
                    let restart = restart.filter(|restart| {
                        scheduled_end.is_none_or(|end| timeline.begin(*restart).latest <= end.earliest)
                    });
                    let end = restart.map(|restart| timeline.begin(restart)).or(scheduled_end);
                    let event = hash(&json!([self.time(begin), end.map(|end| self.time(end)), fields, target]));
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
fn one_way_cuts(fields: Json) -> Vec<Json> {
    let Some(groups) = fields["cut"]["between"].as_array() else { return vec![fields] };
    let pairs = groups.iter().flat_map(|from| groups.iter().filter(move |to| *to != from).map(move |to| (from, to)));
    let one_way = |(from, to)| {
        let mut fields = fields.clone();
        fields["cut"] = json!({ "from": from, "to": to });
        fields
    };
    pairs.map(one_way).collect()
}

fn hash(json: &Json) -> u64 {
    let mut json = json.clone();
    json.sort_all_objects();
    xxh3_64(json.to_string().as_bytes())
}
