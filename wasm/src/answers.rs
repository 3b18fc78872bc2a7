//! Requests and their answers. A page is the only one who asks, so a request that makes no sense is a bug.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use dynamo_sim::{Error, Host, Plan, Problem, Progress, Results, Scenario, Source};
use serde_json::{Value as Json, json};
use xxhash_rust::xxh3::xxh3_128;

/// Memory that a run may need, in bytes: a module has 4 GiB at most, and a page shares them with others.
const MEMORY: u64 = 1 << 30;
/// Settings whose runs are played side by side.
const PLAYBACK_SETTINGS: usize = 6;

/// A scenario that was typed into a page.
struct TypedScenario {
    name: String,
    text: String,
}

impl Source for TypedScenario {
    fn name(&self) -> &str {
        &self.name
    }
    fn comments(&self) -> bool {
        true
    }
    fn text(&self) -> &str {
        &self.text
    }
    /// It may have begun as the example of its name, and may name that one's files.
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        let found = Scenario::example(&self.name).ok().and_then(|example| example.source().file(name).ok());
        found.ok_or("a page reads no files; write the numbers into the scenario, or run it with the program".into())
    }
}

/// A page has one thread, and shows one share of all the work.
struct Page {
    report: fn(f64),
    done: AtomicUsize,
    total: AtomicUsize,
}

impl Host for Page {
    fn threads(&self) -> usize {
        1
    }

    fn progress(&self, progress: Progress<'_>) {
        match progress {
            Progress::Runs { done, total, .. } => {
                self.done.store(done, Relaxed);
                self.total.store(total, Relaxed);
            }
            Progress::Time(share) => {
                (self.report)((self.done.load(Relaxed) as f64 + share) / self.total.load(Relaxed) as f64)
            }
            _ => {}
        }
    }
}

/// The answer to a request, both in JSON. The field `do` says what is wanted; what is wrong with a scenario is in `errors`.
/// `progress` learns how much of the work is done, from 0 to 1.
///
/// # Panics
/// If the request is none.
pub fn answer(request: &[u8], progress: fn(f64)) -> String {
    let request: Json = serde_json::from_slice(request).expect("a request is JSON");
    let scenario = || scenario(&request).host(Arc::new(Page { report: progress, done: 0.into(), total: 1.into() }));
    let answer = match request["do"].as_str() {
        Some("begin") => Ok(begin()),
        Some("check") => {
            scenario().validate().map(|plan| json!({ "notices": plan.notices(), "runs": plan.run_count() }))
        }
        Some("run") => scenario().validate().and_then(|plan| match plan.run_count() {
            1 => results(&plan, &*plan.run()?),
            _ => results(&plan, &*plan.sweep()?),
        }),
        Some("play") => scenario().playback_of_first(PLAYBACK_SETTINGS).map(|page| json!({ "page": page })),
        Some("record") => record(&scenario(), Scenario::playback_data),
        Some("record_mechanisms") => record(&scenario(), Scenario::mechanism_data),
        other => panic!("there is no request {other:?}"),
    };
    answer.unwrap_or_else(|error| json!({ "errors": errors(&error) })).to_string()
}

/// What a page needs to begin with.
fn begin() -> Json {
    let example = |name| Some(json!({ "name": name, "text": Scenario::example(name).ok()?.source().text() }));
    json!({
        "program": dynamo_sim::program(),
        "schema": serde_json::from_str::<Json>(&dynamo_sim::schema()).expect("the schema is JSON"),
        "examples": Scenario::examples().filter_map(example).collect::<Vec<_>>(),
    })
}

/// One run for the live cluster: what happened, and what the checker says of it. No page is built, as a click waits for this.
fn record(scenario: &Scenario, recording: fn(&Scenario) -> Result<String, Error>) -> Result<Json, Error> {
    let results = scenario.run()?;
    Ok(json!({ "summary": String::from_utf8_lossy(&results.file("summary.json")?), "recording": recording(scenario)? }))
}

/// `seeds` is first and last seed, each as a text since JavaScript's numbers do not hold them all; without it the scenario
/// keeps its own.
fn scenario(request: &Json) -> Scenario {
    let [name, text] = ["name", "text"].map(|field| request[field].as_str().expect("a request has a scenario").into());
    let seed =
        |which: usize| request["seeds"][which].as_str().map(|text| text.parse::<u64>().expect("a seed is a number"));
    let scenario = Scenario::from_source(TypedScenario { name, text }).max_memory(MEMORY);
    seed(0).zip(seed(1)).into_iter().fold(scenario, |scenario, (first, last)| scenario.seeds(first..=last))
}

/// Each problem with its place, and with the first all of them as the command line prints them.
fn errors(error: &Error) -> Json {
    let place =
        |problem: Problem| json!({ "place": problem.position, "path": problem.path, "message": problem.message });
    let mut all: Vec<Json> = error.problems().into_iter().map(place).collect();
    match (all.first_mut(), error) {
        (Some(first), _) => first["text"] = json!(error.reason()),
        (None, Error::Memory { bytes, .. }) => {
            let gib = *bytes as f64 / f64::from(1 << 30);
            let message = format!("the run needs about {gib:.1} GiB of memory; a page has one, the program more");
            all.push(json!({ "message": message }));
        }
        (None, _) => all.push(json!({ "message": error.reason() })),
    }
    json!(all)
}

fn results(plan: &Plan, results: &Results) -> Result<Json, Error> {
    let digest = match results.digests().as_slice() {
        [one] => one.clone(),
        many => format!("{:032x}", xxh3_128(many.concat().as_bytes())),
    };
    let manifest: Json = serde_json::from_slice(&results.file("manifest.json")?).expect("a manifest is JSON");
    Ok(json!({
        "digest": digest, "summary": String::from_utf8_lossy(&results.file("summary.json")?), "page": results.report()?,
        "seeds": [plan.seeds().start().to_string(), plan.seeds().end().to_string()],
        "hasClients": plan.has_clients(), "manifest": manifest,
    }))
}
