//! Handles the playground's JSON requests. They come only from the page's own scripts, so a malformed request is a bug.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use dynamo_sim::{Error, FigureChoice, FigureScope, Host, Layout, Plan, Problem, Progress, Results, Scenario, Source};
use dynamo_sim_data::text::decode;
use serde_json::{Value as Json, json};
use xxhash_rust::xxh3::xxh3_128;

/// The memory limit per run, in bytes. A module can address at most 4 GiB, which the page shares with others.
const MEMORY_LIMIT: u64 = 1 << 30;
/// The maximum number of settings whose runs are animated side by side.
const MAX_PLAYBACK_SETTINGS: usize = 6;

/// A scenario that was entered in the page.
struct PageSource {
    name: String,
    text: String,
    /// The files opened with the scenario, by file name. A browser does not reveal their directories.
    files: BTreeMap<String, Vec<u8>>,
    /// The path by which each file name was first requested, to detect two paths with the same file name.
    #[expect(clippy::disallowed_types, reason = "a source must be `Sync`, and no run sees this")]
    paths: std::sync::Mutex<BTreeMap<String, String>>,
}

impl Source for PageSource {
    fn name(&self) -> &str {
        &self.name
    }
    fn comments(&self) -> bool {
        true
    }
    fn text(&self) -> &str {
        &self.text
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        let file_name = name.rsplit(['/', '\\']).next().unwrap_or(name);
        let mut paths = self.paths.lock().expect("a page has one thread");
        let first_path = paths.entry(file_name.into()).or_insert(name.into());
        if first_path != name {
            return Err(format!(
                "the page identifies files by name only, so this file conflicts with {first_path}; rename one of them"
            ));
        }
        self.files.get(file_name).cloned().ok_or("this file has not been loaded; select it with Open".into())
    }
}

/// A single-threaded `Host` that reports the progress of all runs as one fraction.
struct PageHost {
    on_progress: fn(f64),
    done: AtomicUsize,
    total: AtomicUsize,
}

impl Host for PageHost {
    fn threads(&self) -> usize {
        1
    }

    fn progress(&self, progress: Progress<'_>) {
        match progress {
            Progress::Runs { done, total, .. } => {
                self.done.store(done, Relaxed);
                self.total.store(total, Relaxed);
            }
            Progress::Time(fraction) => {
                (self.on_progress)((self.done.load(Relaxed) as f64 + fraction) / self.total.load(Relaxed) as f64)
            }
            _ => {}
        }
    }
}

/// Handles a JSON request and returns the JSON response. The request's `do` field selects the operation. Scenario
/// errors are returned in `errors`. `progress` receives the completed fraction of the work, from 0 to 1.
///
/// # Panics
/// Panics if the request is malformed.
pub fn handle_request(request: &[u8], progress: fn(f64)) -> String {
    let request: Json = serde_json::from_slice(request).expect("a request is JSON");
    let scenario =
        || scenario(&request).host(Arc::new(PageHost { on_progress: progress, done: 0.into(), total: 1.into() }));
    let response = match request["do"].as_str() {
        Some("begin") => Ok(startup_data()),
        Some("decode") => Ok(decode_files(&request)),
        Some("check") => scenario().validate().map(|plan| {
            json!({
                "notices": plan.notices(), "seeds": seed_range(&plan), "settings": plan.setting_count(),
                "drawsFaults": scenario().check_draws_faults(),
            })
        }),
        Some("duration") => dynamo_sim::parse::duration(request["text"].as_str().unwrap_or_default())
            .map(|duration| json!({ "ms": duration.as_secs_f64() * 1e3 })),
        Some("write_out") => {
            let text = match request["setting"].as_u64() {
                Some(setting) => scenario().run_of_setting(setting as usize),
                None => scenario().run_of_check(),
            };
            text.map(|text| json!({ "text": text }))
        }
        Some("run") => with_results(&request, scenario, results_to_json).map(|mut answer| {
            // A script of a few operations is best seen as it goes, but one that only inspects has nothing to play.
            answer["opensPlayback"] = json!(answer["hasClients"] == false && scenario().playback_of_first(1).is_ok());
            answer
        }),
        Some("save") => with_results(&request, scenario, |_, results| export_figure(results, &request)),
        Some("properties") => check_properties(&scenario()),
        Some("play") => {
            let playback = scenario().playback_from(0, MAX_PLAYBACK_SETTINGS);
            playback.map(|(page, settings)| json!({ "page": page, "settings": settings }))
        }
        Some("record") => record(&scenario(), Scenario::playback_data),
        Some("record_mechanisms") => record(&scenario(), Scenario::mechanism_data),
        other => panic!("there is no request {other:?}"),
    };
    response.unwrap_or_else(|error| json!({ "errors": errors_to_json(&error, &request["name"]) })).to_string()
}

/// Returns the data that the page needs at startup: the version, the schema, and the examples that it can run.
fn startup_data() -> Json {
    let example = |name| {
        let example = Scenario::example(name).ok()?;
        let source = example.source();
        let text = example.source().text();
        // The page has no `nines`, which is all that a scenario with failure rates and no duration is for.
        let fields: Json = serde_json::from_str(text).expect("an example is JSON");
        if fields.get("failures").is_some() && fields.get("duration").is_none() {
            return None;
        }
        example.clone().max_memory(MEMORY_LIMIT).validate().ok()?;
        let file_names = text.split("\"file\":").skip(1).filter_map(|rest| rest.split('"').nth(1));
        let files = file_names
            .filter_map(|file| Some((file, String::from_iter(source.file(file).ok()?.into_iter().map(char::from)))));
        Some(json!({ "name": name, "text": text, "files": BTreeMap::from_iter(files) }))
    };
    json!({
        "program": dynamo_sim::program(),
        "schema": serde_json::from_str::<Json>(&dynamo_sim::schema()).expect("the schema is JSON"),
        "examples": Scenario::examples().filter_map(example).collect::<Vec<_>>(),
    })
}

/// Returns the summary and recording of one run, for the playground's interactive cluster view. Skips the HTML report,
/// because the user has just clicked and is waiting for the response.
fn record(scenario: &Scenario, recording: fn(&Scenario) -> Result<String, Error>) -> Result<Json, Error> {
    let results = scenario.run()?;
    Ok(json!({ "summary": String::from_utf8_lossy(&results.file("summary.json")?), "recording": recording(scenario)? }))
}

/// Builds the scenario of a request.
///
/// `seeds` holds the first and last seed as strings, since JavaScript numbers cannot represent every seed. Without it,
/// the scenario keeps its own seeds.
fn scenario(request: &Json) -> Scenario {
    let [name, text] = ["name", "text"].map(|field| request[field].as_str().expect("a request has a scenario").into());
    let seed =
        |index: usize| request["seeds"][index].as_str().map(|text| text.parse::<u64>().expect("a seed is a number"));
    let mut scenario =
        Scenario::from_source(PageSource { name, text, files: files(request), paths: Default::default() })
            .max_memory(MEMORY_LIMIT);
    // Axes in links from before 0.14 keep their meaning.
    if request["hasOldAxes"] == true {
        scenario = scenario.of_release(0, 13);
    }
    match (seed(0), seed(1)) {
        (Some(first), Some(last)) => scenario.seeds(first..=last),
        _ => scenario,
    }
}

/// Returns the `files` of a request, each of which is a string with one character per byte.
fn files(request: &Json) -> BTreeMap<String, Vec<u8>> {
    let bytes = |content: &Json| content.as_str().unwrap_or_default().chars().map(|byte| byte as u8).collect();
    request["files"].as_object().into_iter().flatten().map(|(name, content)| (name.clone(), bytes(content))).collect()
}

/// Returns the text of each of a request's files, or the error of the first that is not text.
fn decode_files(request: &Json) -> Json {
    let mut texts = BTreeMap::new();
    for (name, bytes) in files(request) {
        match decode(bytes, Scenario::MAX_BYTES) {
            Ok(decoded) => texts.insert(name, decoded.text),
            Err(error) => return json!({ "errors": [{ "message": error.in_file(&name).to_string() }] }),
        };
    }
    json!({ "texts": texts })
}

/// Converts an error to a list of problems with their positions. The first also carries the text of all of them, as the
/// command line prints it.
fn errors_to_json(error: &Error, name: &Json) -> Json {
    let mut entries = Vec::new();
    for Problem { file, position, path, message, .. } in error.problems() {
        let location = if *name == file { position } else { None };
        entries.push(json!({ "place": location, "path": path, "message": message }));
    }
    match (entries.first_mut(), error) {
        (Some(first), _) => first["text"] = json!(error.reason()),
        (None, Error::Memory { bytes, .. }) => {
            let gib = *bytes as f64 / f64::from(1 << 30);
            let message = format!(
                "the run needs about {gib:.1} GiB of memory, but the page is limited to 1 GiB; use the command-line \
                 program"
            );
            entries.push(json!({ "message": message }));
        }
        (None, _) => entries.push(json!({ "message": error.reason() })),
    }
    json!(entries)
}

fn seed_range(plan: &Plan) -> [String; 2] {
    [plan.seeds().start(), plan.seeds().end()].map(u64::to_string)
}

/// The request fields that identify a simulation, with its plan and results.
type CachedResults = ([Json; 5], Plan, Box<dyn Deref<Target = Results>>);

/// Calls `respond` with the results of a scenario. The latest results are cached, so that saving a figure does not
/// simulate them again.
fn with_results(
    request: &Json,
    scenario: impl Fn() -> Scenario,
    respond: impl Fn(&Plan, &Results) -> Result<Json, Error>,
) -> Result<Json, Error> {
    thread_local! {
        static LAST: Cell<Option<CachedResults>> = const { Cell::new(None) };
    }
    let key = ["name", "text", "files", "seeds", "hasOldAxes"].map(|field| request[field].clone());
    let cached = LAST.take().filter(|(cached_key, ..)| *cached_key == key && request["do"] != "run");
    let (key, plan, results) = cached.map_or_else(
        || {
            let plan = scenario().validate()?;
            let results: Box<dyn Deref<Target = Results>> =
                if plan.run_count() == 1 { Box::new(plan.run()?) } else { Box::new(plan.sweep()?) };
            Ok::<_, Error>((key, plan, results))
        },
        Ok,
    )?;
    let response = respond(&plan, &results);
    LAST.set(Some((key, plan, results)));
    response
}

/// Exports the named figure, or the table if none is named, in the format of the requested file extension.
fn export_figure(results: &Results, request: &Json) -> Result<Json, Error> {
    let mut scope = FigureScope::default();
    let layout = Layout::default();
    let choice = request["figure"].as_str().map_or(FigureChoice::All, |name| FigureChoice::Named(vec![name.into()]));
    scope.kind = (choice == FigureChoice::All).then(|| "table".into());
    let figures = results.figures_with(&choice, &scope)?;
    let Some(figure) = figures.iter().find(|figure| request["figure"] == figure.name()).or(figures.first()) else {
        return Ok(json!({ "errors": [{ "message": "these results have no data for this figure" }] }));
    };
    let text = match request["ending"].as_str() {
        Some("svg") => figure.svg(&layout)?,
        Some("md") => figure.markdown(&layout)?,
        Some("tex") => figure.latex(&layout)?,
        _ => String::from_utf8_lossy(&figure.csv()).into(),
    };
    Ok(json!({ "text": text }))
}

/// Checks the properties under random faults, like `check`.
fn check_properties(scenario: &Scenario) -> Result<Json, Error> {
    let check = scenario.check()?;
    let failing: Vec<_> = check.failing().iter().map(|run| run.seed.to_string()).collect();
    let text = anstream::adapter::strip_str(&check.text()).to_string();
    Ok(json!({
        "digest": format!("{:032x}", xxh3_128(format!("{} {failing:?}", check.status()).as_bytes())), "text": text,
        "status": check.status().to_string(), "failing": failing, "markdown": check.markdown(),
        "drawsFaults": scenario.check_draws_faults(),
    }))
}

fn results_to_json(plan: &Plan, results: &Results) -> Result<Json, Error> {
    let digest = match results.digests().as_slice() {
        [only] => only.clone(),
        many => format!("{:032x}", xxh3_128(many.concat().as_bytes())),
    };
    let manifest: Json = serde_json::from_slice(&results.file("manifest.json")?).expect("a manifest is JSON");
    Ok(json!({
        "digest": digest, "summary": String::from_utf8_lossy(&results.file("summary.json")?), "page": results.report()?,
        "seeds": seed_range(plan),
        "hasClients": plan.has_clients(), "manifest": manifest,
    }))
}
