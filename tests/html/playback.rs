//! Tests playback pages (`trace --format html`): all views render, the buttons find anomalies, and playback ends.

use serde_json::{Value as Json, json};

use super::browser::{embedded_data, eval_in_page, eval_in_pages};
use crate::common::{Invocation, assert_usage_error, folder, json_files, run, text, three_owner_scenario};

/// Generates a playback page in a temporary folder, and returns its HTML.
fn playback_page(arguments: &[&str]) -> String {
    let folder = folder(&[]);
    let command = [&["trace"], arguments, &["--format", "html", "--out", "run.html"]].concat();
    let output = run(&command, folder.path());
    assert_eq!(
        (output.status.code(), text(&output.stdout).as_str()),
        (Some(0), "run.html\n"),
        "{}",
        text(&output.stderr)
    );
    folder.read("run.html")
}

/// Returns the initial content of the views, the anomaly that each button finds, and where playback ends.
const EXERCISE_SCRIPT: &str = r##"
  const player = await playback;
  const { run, space } = player;
  // The side views skip a drawing that is not later than their last one.
  let now = performance.now() + 1000;
  const draw = () => player.draw(now += 200);
  const painted = (sheet) => new Set(new Uint32Array(sheet.context.getImageData(0, 0, sheet.element.width, sheet.element.height).data.buffer)).size;
  draw();
  const opened = { space: painted(space.scene), strip: painted(player.strip.back), nodes: document.querySelectorAll(".ring .node").length, cards: document.querySelectorAll(".versions .card").length, log: document.querySelectorAll(".log li").length };
  const finds = [...document.querySelectorAll("[data-find]")].map((button) => {
    if (button.disabled) return [button.dataset.find, 0, ""];
    button.click(); draw();
    return [button.dataset.find, Number((button.querySelector("b") || { textContent: "1" }).textContent.replace(/,/g, "")), document.getElementById("moment").textContent];
  });
  if (player.at === run.end) player.go(0);
  const before = player.at;
  document.getElementById("step").click(); draw();
  const step = player.at > before;
  document.getElementById("back").click(); draw();
  document.getElementById("whole").click(); draw();
  player.go(0);
  document.getElementById("play").click();
  let frames = 0;
  for (; player.isPlaying && frames < 1000; frames += 1) player.draw(now += 100);
  return { opened, finds, step, frames, ended: player.at === run.end, wide: document.documentElement.scrollWidth <= innerWidth, lanes: run.lanes.map(({ name }) => name), caption: space.caption.textContent };
"##;

/// Generates a page and runs `exercise_page` on it.
fn exercise_playback(arguments: &[&str]) -> Json {
    exercise_page(&playback_page(arguments))
}

fn exercise_page(html: &str) -> Json {
    let seen = eval_in_page(html, EXERCISE_SCRIPT, &[]);
    assert_playback_works(&seen);
    seen
}

/// Asserts the conditions that every playback page must meet.
fn assert_playback_works(seen: &Json) {
    let opened = &seen["opened"];
    for view in ["nodes", "cards", "log"] {
        assert!(opened[view].as_u64() > Some(0), "{view} is empty: {seen}");
    }
    assert!(opened["space"].as_u64() > Some(8) && opened["strip"].as_u64() > Some(2), "pictures are empty: {seen}");
    assert_eq!((&seen["ended"], &seen["step"], &seen["wide"]), (&json!(true), &json!(true), &json!(true)), "{seen}");
    assert!(seen["frames"].as_u64() < Some(1000), "{seen}");
}

/// Returns the number of anomalies of a kind, and the page's description of the first.
fn anomalies<'a>(seen: &'a Json, kind: &str) -> (u64, &'a str) {
    let finds = seen["finds"].as_array().expect("a list");
    let entry = finds.iter().find(|find| find[0] == kind).expect("each kind has a button");
    (entry[1].as_u64().expect("a number"), entry[2].as_str().expect("a text"))
}

#[test]
#[ignore = "needs Chromium"]
fn playback_shows_stale_read_and_conflict_in_split_brain() {
    let seen = exercise_playback(&["cart-split-brain", "--where", "variant=missed"]);
    let (stale, description) = anomalies(&seen, "stale read");
    assert_eq!(stale, 1);
    assert!(
        description.contains("ben") && description.contains("STALE: misses an acknowledged write"),
        "{description}"
    );
    let (conflicts, description) = anomalies(&seen, "conflict");
    assert_eq!(conflicts, 1);
    assert!(description.contains("concurrent with"), "{description}");
    assert_eq!(seen["lanes"], json!(["ann", "A", "C", "B", "ben"]), "both sides of the cut, and clients beside them");
}

#[test]
fn multi_setting_page_opens_on_setting_with_anomaly() {
    let data = embedded_data(&playback_page(&["cart-split-brain"]));
    assert_eq!(data["settings"][0], json!([["variant", "with_context"]]), "the first has no conflict");
    assert_eq!(data["settings"][data["opens"].as_u64().expect("a number") as usize], json!([["variant", "missed"]]));
}

/// Returns a page's initial time and description, and the distance in lanes from each lost message to the nearest lane.
const OPENING_SCRIPT: &str = r##"
  const player = await playback;
  player.draw(1000);
  const { run, space, words } = player;
  const offLane = (y) => Math.min(...run.lanes.map((_, lane) => Math.abs(space.y(lane) - y))) / space.lane;
  const crosses = space.messages.filter((at) => words.isLost(at)).map((at) => offLane(space.arrow(at)[3]));
  return { at_ms: run.ms(player.at), moment: document.getElementById("moment").textContent, crosses };
"##;

#[test]
#[ignore = "needs Chromium"]
fn playback_opens_on_fault_effect_and_ends_lost_messages_between_lanes() {
    let cart = eval_in_page(&playback_page(&["cart-split-brain"]), OPENING_SCRIPT, &[]);
    assert!(cart["moment"].as_str().is_some_and(|description| description.contains("concurrent with")), "{cart}");
    let crosses = cart["crosses"].as_array().expect("a list");
    assert!(crosses.len() >= 3 && crosses.iter().all(|off| off.as_f64() > Some(0.49)), "{cart}");
    // Updates of hot keys conflict from the start; the cut begins at 20 s.
    let shop = eval_in_page(
        &playback_page(&["quickstart", "--set", "duration=31s", "--set", "settle=1s", "--set", "expect=null"]),
        OPENING_SCRIPT,
        &[],
    );
    assert!(shop["at_ms"].as_f64().is_some_and(|at| (20_000.0..21_000.0).contains(&at)), "{}", shop["at_ms"]);
    assert!(shop["moment"].as_str().is_some_and(|description| description.contains("STALE")), "{}", shop["moment"]);
}

#[test]
#[ignore = "needs Chromium"]
fn playback_renders_every_counterexample_scenario() {
    let files = json_files("scenarios");
    let names: Vec<&str> =
        files.iter().filter_map(|file| file.file_stem()?.to_str()).filter(|name| name.starts_with("ce-")).collect();
    assert!(names.len() >= 8, "{names:?}");
    let pages: Vec<String> = names.iter().map(|name| playback_page(&[name])).collect();
    eval_in_pages(&pages, EXERCISE_SCRIPT).iter().for_each(assert_playback_works);
}

#[test]
#[ignore = "needs Chromium"]
fn half_a_million_messages_fit_on_a_page() {
    let html = playback_page(&["quickstart"]);
    assert!(html.len() < 8_000_000, "{} bytes", html.len());
    let seen = exercise_page(&html);
    let (stale, description) = anomalies(&seen, "stale read");
    assert!(stale > 1_000 && description.contains("STALE: misses"), "{stale}: {description}");
    let caption = seen["caption"].as_str().expect("a text");
    assert!(caption.contains("too dense for arrows"), "{caption}");
}

/// For each versioning of a cart written on both sides of a partition, returns the version comparisons at each step,
/// what a client reads after the partition, and the final cart.
const CLOCKS_SCRIPT: &str = r##"
  await playback;
  const all = {};
  let now = 0;
  for (const input of document.querySelectorAll("input[name=clocks]")) {
    input.click();
    while (stage.player.run.values[0][1] !== input.value) await new Promise((done) => setTimeout(done, 5));
    const { player } = stage;
    const { run } = player;
    const look = [...run.operations.step].indexOf(run.steps.indexOf("look") + 1);
    const compared = new Set();
    player.go(0);
    for (let steps = 0; player.at < run.end && steps < 500; steps += 1) {
      player.step(1);
      player.draw(now += 200);
      const verdict = document.querySelector(".clocks p");
      if (verdict) compared.add(verdict.textContent);
    }
    const lost = !document.querySelector("[data-find='lost write']").disabled;
    all[input.value] = { seen: run.read(look).length, lost, compared: [...compared].join("\n"), cart: [...document.querySelectorAll(".card .value")].pop().textContent };
  }
  return all;
"##;

#[test]
#[ignore = "needs Chromium"]
fn playback_shows_siblings_with_vector_clocks_and_loss_with_lww() {
    let seen = eval_in_page(&playback_page(&["clock-divergence"]), CLOCKS_SCRIPT, &[]);
    let compared = |clocks: &str| seen[clocks]["compared"].as_str().expect("a text");
    for clocks in ["vector_clock", "dotted"] {
        let result = &seen[clocks];
        assert_eq!((&result["seen"], &result["lost"]), (&json!(2), &json!(false)), "{seen}");
        assert_eq!(result["cart"], "[bread, eggs, milk, tea]", "{seen}");
        assert!(compared(clocks).contains("Concurrent") && compared(clocks).contains("descends from"), "{seen}");
    }
    let result = &seen["last_write_wins"];
    assert_eq!(
        (&result["seen"], &result["lost"], &result["cart"]),
        (&json!(1), &json!(true), &json!("[eggs, milk, tea]"))
    );
    assert!(compared("last_write_wins").contains("its writer had never seen it"), "{seen}");
    assert!(!compared("last_write_wins").contains("Concurrent"), "{seen}");
}

/// For two settings, returns the verdicts on the recorded seeds and reads, and the stale fraction that the page shows.
const VISIBILITY_SCRIPT: &str = r##"
  await playback;
  const all = {};
  for (const quorum of ["1", "2"]) {
    const input = [...document.getElementsByName("quorum")].find(({ value }) => value === quorum);
    if (!input.checked) input.click();
    while (stage.player.run.values[0][1] !== quorum) await new Promise((done) => setTimeout(done, 1));
    const { visibility } = stage;
    const verdicts = [];
    for (const seed of DATA_SEEDS) {
      for (let read = 0; read < visibility.asked.reads.length; read += 3) {
        visibility.read = read;
        const { run, at } = await stage.play(stage.setting, seed);
        const says = visibility.verdict.querySelector("strong").textContent;
        verdicts.push([read, says, run.isStale([...run.operations.step].indexOf(visibility.asked.reads[read].step + 1)) ? "Stale" : "Fresh"]);
      }
    }
    await visibility.to(0);
    all[quorum] = { verdicts, share: document.getElementById("share").textContent, said: visibility.share.textContent, asked: visibility.asked };
  }
  return all;
"##;

#[test]
#[ignore = "needs Chromium"]
fn stale_read_rate_matches_model() {
    let axes = r#"sweep.axes=[{ "name": "quorum", "points": [{ "label": "1", "set": {} },
        { "label": "2", "set": { "cluster.replication.r": 2, "cluster.replication.w": 2 } }] }]"#;
    let html = playback_page(&["quorum-choice", "--set", axes, "--set", "script.crash=null", "--set", "expect=[]"]);
    let seen = eval_in_page(&html, &VISIBILITY_SCRIPT.replace("DATA_SEEDS", "[0, 1, 2, 3, 4, 5, 6, 7, 8, 9]"), &[]);
    let share = |read: &Json| read["stale"].as_f64().expect("a count") / read["ok"].as_f64().expect("a count");
    let partial_quorum = &seen["1"];
    let (reads, predicted) = (&partial_quorum["asked"]["reads"], &partial_quorum["asked"]["predicted"]);
    // The exact probability that the first read is stale is 1 − 0.43683 = 0.56317; see `results/reference/pbs.md`.
    for (read, exact) in [(0, 0.56317), (4, predicted[4].as_f64().expect("a number"))] {
        let (share, error) = (share(&reads[read]), (exact * (1.0 - exact) / 2_000.0_f64).sqrt());
        assert!((share - exact).abs() < 4.0 * error, "read {read}: {share}, expected {exact} ± {error}");
    }
    let shown = partial_quorum["share"].as_str().and_then(|text| text.strip_suffix(" %")?.parse::<f64>().ok());
    let shown = shown.unwrap_or_else(|| panic!("{} is no share", partial_quorum["share"]));
    assert!((shown - 100.0 * share(&reads[0])).abs() < 0.051, "{shown} % is {} rounded", share(&reads[0]));
    let verdicts = |quorum: &str| seen[quorum]["verdicts"].as_array().cloned().expect("a list");
    assert!(verdicts("1").iter().all(|row| row[1] == row[2]), "{seen}");
    for verdict in ["Stale", "Fresh"] {
        assert!(verdicts("1").iter().any(|row| row[1] == verdict), "no read is {verdict}");
    }
    assert!(verdicts("2").iter().all(|row| row[1] == "Fresh" && row[2] == "Fresh"), "{seen}");
    let reads = seen["2"]["asked"]["reads"].as_array().expect("a list");
    assert!(reads.iter().all(|read| read["stale"] == 0 && read["ok"] == 2_000), "R + W > N: {seen}");
    assert_eq!(seen["2"]["share"], "0 %");
}

/// A write and two reads, after a step that replaces `STEP`.
const STEP_THEN_WRITE_AND_READS: &str = r#"{ "version": 2, "settle": "5ms",
  "cluster": { "nodes": [{ "name": "X", "capacity": 0 }, "A", "B", "C"], "ring": { "owners": ["A", "B", "C"] }, "detector": "perfect",
    "replication": { "r": 1, "w": 1, "quorum": "strict" }, "coordination": { "write_coordinator": "contacted" }, "read_repair": "off" },
  "network": { "within_region": { "exponential": { "mean": "5ms" } }, "client": "0s" },
  "keys": { "K": { "first": "A", "value": "old" } },
  "script": [
    { "at": "0ms", STEP },
    { "name": "write", "at": "1ms", "client": "writer", "put": { "key": "K", "value": "new", "via": "X" } },
    { "after": "write", "client": "reader", "get": { "key": "K", "via": "X" }, "draws": "reader/1#0" },
    { "after": "write", "plus": "2ms", "client": "reader", "get": { "key": "K", "via": "X" }, "draws": "reader/1#0" } ] }"#;

#[test]
#[ignore = "slow"]
fn model_predicts_nothing_if_a_step_moves_replicas() {
    let visibility = |step: &str| {
        let folder = folder(&[("a.json", &STEP_THEN_WRITE_AND_READS.replace("STEP", step))]);
        folder.run_ok("trace a.json --format html --out run.html");
        embedded_data(&folder.read("run.html"))["visibility"][0].take()
    };
    assert!(visibility(r#""inspect": { "key": "K" }"#)["predicted"].is_array());

    // With a single replica, no read is stale.
    let single_copy = visibility(r#""replicate": { "n": 1 }"#);
    assert_eq!((&single_copy["reads"][0]["stale"], &single_copy["predicted"]), (&json!(0), &Json::Null));
    for step in [r#""run": { "task": "anti_entropy", "node": "A", "with": "B" }"#, r#""repair": { "nodes": "A" }"#] {
        assert_eq!(visibility(step)["predicted"], Json::Null, "{step}");
    }
}

/// A small cluster with a partition and a crash, whose replicas differ most of the time. Its first step is deliberately
/// named "plain", which is also the name of a column encoding in the page's data. The page must not confuse the two.
const BUSY: &str = r#"{
  "version": 1, "name": "busy", "duration": "2s", "settle": "1s", "cluster": { "nodes": 5 },
  "clients": [ { "name": "users", "count": 5, "arrival": { "open": { "rate": "150/s" } }, "keys": { "uniform": { "count": 5 } }, "mix": { "get": 0.5, "put": 0.5 } } ],
  "script": [
    { "name": "plain", "at": "500ms", "for": "600ms", "cut": { "between": [["n1", "n2"], ["n3", "n4", "n5"]] } },
    { "at": "800ms", "for": "300ms", "crash": { "nodes": "n4" } }
  ]
}"#;

/// Returns up to five cases in which the page shows other versions at a node than the trace recorded.
const VERSION_MISMATCHES_SCRIPT: &str = r##"
  const { run, words } = await playback;
  const wrong = [];
  for (const [at_ms, node, key, versions] of EXPECTED) {
    const at = Math.floor((Math.round(at_ms * 1e6)) / run.tick_ns);
    const lane = run.lanes.findIndex(({ name }) => name === node);
    const copy = run.copies(run.keys.indexOf(key)).findLast((one) => one.lane === lane && one.from <= at);
    const held = copy ? copy.versions.map((version) => words.clock(version)) : [];
    if (held.length !== versions.length || !held.every((clock) => versions.some((version) => version.endsWith(clock)))) wrong.push([at_ms, node, key, versions, held]);
  }
  return wrong.slice(0, 5);
"##;

#[test]
#[ignore = "needs Chromium"]
fn playback_versions_match_trace() {
    let folder = folder(&[]);
    std::fs::write(folder.path().join("busy.json"), BUSY).expect("it can be written");
    let output = run(&["trace", "busy.json", "--format", "html"], folder.path());
    assert_eq!(text(&output.stdout), "busy-1.html\n", "{}", text(&output.stderr));
    let trace = run(&["trace", "busy.json", "--all", "--format", "json", "--kind", "storage"], folder.path());
    let trace = text(&trace.stdout);
    let lines = trace.lines().map(|line| serde_json::from_str::<Json>(line).expect("it is JSON"));
    let mut stored: Vec<Json> = Vec::new();
    for line in lines.filter(|line| line["event"] == "applied") {
        let beside = line["beside"].as_array().cloned().unwrap_or_default();
        let versions: Vec<Json> = beside.into_iter().chain([line["version"].clone()]).collect();
        let id = json!([line["at_ms"], line["node"], line["key"]]);
        // Of several changes at one instant the last one counts.
        stored.retain(|entry| entry[0] != id[0] || entry[1] != id[1] || entry[2] != id[2]);
        stored.push(json!([id[0], id[1], id[2], versions]));
    }
    assert!(stored.len() > 300, "{} changes", stored.len());
    assert!(
        stored.iter().any(|entry| entry[3].as_array().is_some_and(|versions| versions.len() > 1)),
        "some have siblings"
    );
    let script = VERSION_MISMATCHES_SCRIPT.replace("EXPECTED", &json!(stored).to_string());
    assert_eq!(eval_in_page(&folder.read("busy-1.html"), &script, &[]), json!([]));
}

#[test]
fn options_inapplicable_to_html_are_rejected() {
    let folder = folder(&[]);
    let refused = |arguments: &[&str], parts: &[&str]| {
        assert_usage_error(&run(&[&["trace", "cart-split-brain"], arguments].concat(), folder.path()), parts);
    };
    refused(&["--format", "html", "--node", "A"], &["--node", "--format html"]);
    refused(&["--format", "html", "--key", "cart"], &["cart_123"]);
    refused(&["--format", "html", "--key", "new-ffffffff"], &["no events", "new-ffffffff"]);
    refused(&["--format", "html", "--from", "1000s"], &["--from", "end"]);
    refused(&["--setting", "0", "--out", "x.txt"], &["--out", "text", "json"]);
}

#[test]
#[ignore = "needs Chromium"]
fn ring_shows_walk_from_key_to_owners() {
    let script = r#"(await playback).draw(performance.now() + 1000);
      return [document.querySelectorAll(".token").length, [...document.querySelectorAll(".walk li")].map((step) => step.textContent).join(", ")];"#;
    let pages = [("0", "30deg"), ("0", "340deg"), ("1", "340deg")].map(|(setting, at)| {
        playback_page(&["ring-example", "--setting", setting, "--set", &format!("keys.k95.at={at}")])
    });
    let walks = [
        "◆ key 30°, A 40° owner 1, B 80° owner 2, A 120° skipped, C 160° owner 3",
        "◆ key 340°, B 340° owner 1, C 20° owner 2, A 40° owner 3",
        "◆ key 340°, C 20° owner 1, A 40° owner 2, B 80° owner 3",
    ];
    assert_eq!(eval_in_pages(&pages, script), walks.map(|walk| json!([9, walk])));
}

#[test]
#[ignore = "needs Chromium"]
fn ring_walk_matches_owners_after_join_and_leave() {
    let scenario = r#"{ "version": 1, "duration": "12s", "settle": "1s", "cluster": { "nodes": 6, "spares": 2 },
      "clients": [{ "name": "u", "count": 1, "arrival": { "open": { "rate": "5/s" } }, "keys": { "uniform": { "count": 60 } }, "mix": { "put": 1 } }],
      "script": [{ "at": "1s", "join": { "node": "n7" } }, { "at": "7s", "leave": { "node": "n2" } }] }"#;
    let script = r#"const { run, ring: { circle } } = await playback;
      return [...new Set(run.tokens.at)].map((at) => {
        const agrees = (_, key) => {
          const { owners } = run.preference(key, at);
          const met = circle.walk(points, run.tokens.keyFirst[key], owners).map(({ lane }) => lane);
          return String([...new Set(met)]) === String(owners);
        };
        const points = circle.pointsAfter(run.tokens.at.lastIndexOf(at) + 1);
        return run.keys.every(agrees) && points.length;
      });"#;
    let folder = folder(&[("ring.json", scenario)]);
    let pages = ["random_tokens", "random_tokens_over_partitions", "equal_partitions"].map(|kind| {
        playback_page(&[&folder.join("ring.json").to_string_lossy(), "--set", &format!("cluster.ring={kind}")])
    });
    let counts = [[6 * 128, 7 * 128, 6 * 128], [6 * 64, 7 * 64, 6 * 64], [6 * 32; 3]];
    assert_eq!(json!(eval_in_pages(&pages, script)), json!(counts));
}

#[test]
#[ignore = "needs Chromium"]
fn versions_of_teaching_examples_fit_their_panel() {
    let script = r#"const player = await playback;
      player.draw(performance.now() + 1000);
      const { scrollWidth, clientWidth, textContent } = player.versions.scroller;
      return [scrollWidth - clientWidth, textContent.includes("…")];"#;
    let pages = ["figure-3", "cart-split-brain", "clock-divergence"].map(|name| playback_page(&[name]));
    assert_eq!(eval_in_pages(&pages, script), vec![json!([0, false]); 3]);
}

/// Returns the key on which the playback page opens.
fn opening_key(scenario: &str, expect: &str) -> String {
    let invocation = Invocation::new("trace x.json --format html --out run.html", scenario, &[expect]);
    let html = invocation.assert_success().folder.read("run.html");
    let data = html.split(r#"id="data">"#).nth(1).and_then(|rest| rest.split("</script>").next()).expect("it has data");
    let data: Json = serde_json::from_str(data).expect("they are JSON");
    let run = &data["runs"][0][0];
    let as_index = |index: &Json| index.as_u64().expect("an index") as usize;
    run["keys"][as_index(&run["finds"]["key"][1][as_index(&run["opens"]["find"])])].as_str().expect("a name").into()
}

/// One of two updates of J is lost, and then a read of L is stale.
#[test]
fn playback_opens_on_key_of_violation() {
    let steps = r#"{ "at": "0s", "client": "ann", "update": { "key": "J", "add": "a", "via": "A" } },
      { "at": "1ms", "client": "bob", "update": { "key": "J", "add": "b", "via": "B" } },
      { "at": "1s", "client": "ann", "put": { "key": "L", "value": "v1", "via": "A", "w": 1, "reaches": [] } },
      { "at": "1100ms", "client": "ann", "get": { "key": "L", "via": "B", "r": 1 } }"#;
    assert_eq!(opening_key(&three_owner_scenario(steps), r#"expect=[{ "property": "read_your_writes" }]"#), "L");
    assert_eq!(opening_key(&three_owner_scenario(steps), "expect=[]"), "J");
}

#[test]
#[ignore = "needs Chromium"]
fn playback_opens_at_the_time_of_any_violation() {
    const SCENARIO: &str = r#"{ "version": 2, "duration": "2s", "settle": "0s",
      "cluster": { "nodes": 3, "replication": { "r": 1, "w": 1 }, "versioning": "last_write_wins", "hints": "off" },
      "network": { "within_region": { "exponential": { "mean": "20ms" } } },
      "clients": [ { "count": 3, "rate": "60/s", "keys": 2, "mix": { "get": 2, "update": 1 } } ],
      "script": [ { "at": "500ms", "skew": { "nodes": "n1", "by": "1s" } } ] }"#;
    let mut pages = Vec::new();
    let mut times = Vec::new();
    for property in dynamo_sim::Property::ALL.iter().map(|property| property.name()) {
        let folder = folder(&[("x.json", SCENARIO)]);
        let expect = format!(r#"--set expect=["{property}"]"#);
        // The terminal's report gives the time of the first violation.
        let report = text(&folder.run(&format!("replay x.json {expect}")).stdout);
        let Some((_, rest)) = report.split_once(&format!("{property}: violated")) else { continue };
        let Some((time, _)) = rest.split_once("\n      at ").and_then(|(_, rest)| rest.split_once(':')) else {
            continue;
        };
        // A violation of the final state has no time of its own.
        if time.starts_with("the end") {
            continue;
        }
        times.push(dynamo_sim::parse::duration(time).unwrap().as_secs_f64() * 1e3);
        folder.run_ok(&format!("trace x.json {expect} --format html -o x.html"));
        pages.push(folder.read("x.html"));
    }
    assert!(times.len() >= 4, "{times:?}");
    let opened = eval_in_pages(&pages, "const player = await playback; return player.run.ms(player.at);");
    for (opened, time) in opened.iter().zip(times) {
        assert!((opened.as_f64().unwrap() - time).abs() < 1.0, "opens at {opened} ms instead of {time} ms");
    }
}
