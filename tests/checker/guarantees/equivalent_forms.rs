//! Tests that equivalent forms of a scenario have the same guarantees, and that `compare` finds the same faults.

use std::collections::BTreeMap;

use dynamo_sim::Scenario;
use dynamo_sim_core::check::Property;
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Memory;
use serde_json::{Value as Json, json};

use super::generator::{self, one_in, pick};
use crate::common::{Folder, folder, load_file, search_size};
use crate::protocol::metamorphic::generator::CaseRng;

/// The `duration` of generated scenarios.
const LOAD_MS: u64 = 1_500;

/// The prefix of the note that `compare` prints for runs with different faults or loads.
const CONDITIONS_DIFFER: &str = "the runs differ in";

/// A scenario and the trace files that it refers to.
#[derive(Clone)]
struct Experiment {
    file: Json,
    traces: Vec<(String, String)>,
}

type Rewrite = fn(&mut CaseRng, &mut Experiment);

const REWRITES: [(&str, Rewrite); 8] = [
    ("a repeat written out", unroll_repeats),
    ("restart for for", use_explicit_restarts),
    ("after for at", use_relative_times),
    ("a trace for a mix", replace_mixes_with_traces),
    ("other units", convert_to_microseconds),
    ("other names", rename_steps_and_clients),
    ("another order", reverse_order),
    ("a preset expanded", expand_preset),
];

fn parse_ms(time: &Json) -> Option<u64> {
    time.as_str()?.strip_suffix("ms")?.parse().ok()
}

fn format_ms(ms: u64) -> Json {
    format!("{ms}ms").into()
}

fn array_mut<'a>(experiment: &'a mut Experiment, name: &str) -> &'a mut Vec<Json> {
    experiment.file[name].as_array_mut().expect("it is a list")
}

fn remove_field(object: &mut Json, field: &str) -> Option<Json> {
    object.as_object_mut().expect("it is an object").remove(field)
}

/// Generates a valid scenario with scripted operations and with faults that repeat, outlast the load or never end.
fn random_experiment(draws: &mut CaseRng) -> Experiment {
    let files = std::iter::repeat_with(|| {
        let target = draws.choose(&[Property::NoLostAcknowledgedWrites, Property::Linearizable, Property::Regular]);
        let mut file = generator::random_scenario(draws, target);
        let script = file["script"].as_array_mut().expect("it is a list");
        for _ in 0..draws.in_range(1..=3) {
            let mut step = pick(draws, generator::FAULTS);
            step["at"] = draws.duration_ms(0..=1_200).into();
            match draws.in_range(1..=8) {
                1 => {}
                2 => step["for"] = "3600000ms".into(),
                3 | 4 => {
                    (step["for"], step["repeat"]) =
                        (draws.duration_ms(50..=200).into(), json!({ "every": "200ms", "times": 2 }))
                }
                _ => step["for"] = draws.duration_ms(50..=400).into(),
            }
            script.push(step);
        }
        generator::add_operations(draws, script);
        script.iter_mut().enumerate().for_each(|(number, step)| step["name"] = format!("s{number}").into());
        file
    });
    let is_valid = |file: &Json| load(&Memory::new("drawn.json", &file.to_string()), &[]).is_ok();
    Experiment { file: files.take(2_000).find(is_valid).expect("some scenario is valid"), traces: Vec::new() }
}

fn unroll_repeats(_: &mut CaseRng, experiment: &mut Experiment) {
    let mut later = Vec::new();
    for step in array_mut(experiment, "script") {
        let Some(repeat) = remove_field(step, "repeat") else { continue };
        let mut second = step.clone();
        second["name"] = format!("{}_again", step["name"].as_str().unwrap()).into();
        second["at"] = format_ms(parse_ms(&step["at"]).unwrap() + parse_ms(&repeat["every"]).unwrap());
        later.push(second);
    }
    array_mut(experiment, "script").extend(later);
}

fn use_explicit_restarts(_: &mut CaseRng, experiment: &mut Experiment) {
    let (script, mut restarts) = (array_mut(experiment, "script"), Vec::new());
    // A restart would also end another crash that overlaps.
    if script.iter().any(|step| step.get("crash").is_some() && step.get("repeat").is_some()) {
        return;
    }
    for step in script.iter_mut().filter(|step| step.get("crash").is_some()) {
        let end = parse_ms(&step["at"]).zip(parse_ms(&step["for"])).map(|(at, duration)| at + duration);
        if let Some(end) = end.filter(|end| *end < LOAD_MS) {
            remove_field(step, "for");
            restarts.push(json!({ "at": format_ms(end), "restart": { "nodes": step["crash"]["nodes"] } }));
        }
    }
    script.extend(restarts);
}

fn use_relative_times(draws: &mut CaseRng, experiment: &mut Experiment) {
    generator::anchor_steps_to_faults(draws, array_mut(experiment, "script"));
}

fn replace_mixes_with_traces(draws: &mut CaseRng, experiment: &mut Experiment) {
    let mut traces = Vec::new();
    // Sequential trace rows may outlast a TTL of minutes, which a closed-loop group never does.
    let has_lifetime = experiment.file.to_string().contains("2min");
    for group in array_mut(experiment, "clients")
        .iter_mut()
        .filter(|group| !has_lifetime || group["arrival"]["open"].is_object())
    {
        traces.extend(generator::replace_mix_with_trace(draws, group));
    }
    experiment.traces.extend(traces);
}

fn convert_to_microseconds(_: &mut CaseRng, experiment: &mut Experiment) {
    fn convert(json: &mut Json) {
        match json {
            Json::Array(items) => items.iter_mut().for_each(convert),
            Json::Object(fields) => fields.values_mut().for_each(convert),
            _ => *json = parse_ms(json).map_or(json.clone(), |ms| format!("{}us", 1_000 * ms).into()),
        }
    }
    convert(&mut experiment.file);
}

fn rename_steps_and_clients(_: &mut CaseRng, experiment: &mut Experiment) {
    for name in ["script", "clients"] {
        for member in array_mut(experiment, name) {
            for field in ["name", "after", "client"] {
                if let Some(old) = member[field].as_str() {
                    member[field] = format!("other_{old}").into();
                }
            }
        }
    }
}

fn reverse_order(_: &mut CaseRng, experiment: &mut Experiment) {
    array_mut(experiment, "clients").reverse();
    // A step must follow the one that it waits for.
    let script = array_mut(experiment, "script");
    let waiting = Vec::from_iter(script.extract_if(.., |step| step.get("after").is_some()));
    script.reverse();
    script.extend(waiting);
}

fn expand_preset(_: &mut CaseRng, experiment: &mut Experiment) {
    let saved = experiment.save();
    if let Ok(text) = Scenario::load(saved.join("s.json")).and_then(|scenario| scenario.expanded()) {
        experiment.file = text.parse().expect("it is JSON");
    }
}

impl Experiment {
    fn save(&self) -> Folder {
        let saved = folder(&[("s.json", &self.file.to_string())]);
        self.traces.iter().for_each(|(name, text)| saved.write(name, text));
        saved
    }
}

/// Runs both experiments and returns their differences in guarantees and faults, or `None` if either is invalid.
fn differences(experiments: [&Experiment; 2]) -> Option<Vec<String>> {
    let saved = experiments.map(Experiment::save);
    let results = saved.each_ref().map(|saved| Scenario::load(saved.join("s.json"))?.run());
    let [Ok(old_run), Ok(new_run)] = results else { return None };
    let [old, new] = saved.each_ref().map(|saved| load_file(saved.join("s.json"), &[]).settings.remove(0).spec);
    let differing = Property::ALL.iter().filter(|property| old.guarantee(**property) != new.guarantee(**property));
    let guarantee_changes =
        differing.map(|&p| format!("{}: {:?}, then {:?}", p.name(), old.guarantee(p), new.guarantee(p)));
    let changes = old_run.compare(&new_run).expect("both are runs");
    // A trace that replaces a mix has the same operations at different times, so `compare` may note a different load. A
    // note about different faults is still wrong.
    let is_wrong = |note: &&String| {
        note.contains(CONDITIONS_DIFFER) && (experiments[1].traces.is_empty() || note.contains("faults"))
    };
    let lost = changes.rows.iter().filter_map(|row| row.lost_guarantee.clone());
    Some(guarantee_changes.chain(changes.notes.iter().filter(is_wrong).cloned()).chain(lost).collect())
}

fn search(pairs: std::ops::RangeInclusive<u64>) {
    let (mut found, mut compared, count) = (BTreeMap::new(), 0, pairs.clone().count());
    for number in pairs {
        let mut draws = CaseRng::new(number);
        let first = random_experiment(&mut draws);
        let (mut second, mut applied) = (first.clone(), Vec::new());
        for (index, (name, rewrite)) in REWRITES.into_iter().enumerate() {
            if index as u64 == number % 8 || one_in(&mut draws, 4) {
                rewrite(&mut draws, &mut second);
                applied.push(name);
            }
        }
        let Some(differences) = differences([&first, &second]) else { continue };
        compared += 1;
        found.extend(differences.first().map(|difference| (number, format!("{}: {difference}", applied.join(", ")))));
    }
    assert!(found.is_empty(), "{} of {compared} pairs differ: {found:#?}", found.len());
    assert!(21 * compared >= 20 * count, "only {compared} of {count} second spellings are valid");
}

#[test]
#[ignore = "slow: a search"]
fn equivalent_scenarios_have_same_guarantees_and_faults() {
    // Check that differences are detected at all; otherwise the search would pass vacuously.
    let file = json!({ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "10/s" }] });
    let healthy = Experiment { file, traces: Vec::new() };
    let mut crashing = healthy.clone();
    crashing.file["script"] = json!([{ "at": "100ms", "for": "100ms", "crash": "n1" }]);
    let found = differences([&healthy, &crashing]).expect("both scenarios are valid");
    assert!(found.iter().any(|difference| difference.contains(CONDITIONS_DIFFER)), "{found:?}");

    search(1..=search_size(21, 120));
}

#[test]
#[ignore = "too slow for CI: 4,000 runs"]
fn equivalent_scenarios_have_same_guarantees_and_faults_in_2100_seeds() {
    search(1_001..=3_100);
}
