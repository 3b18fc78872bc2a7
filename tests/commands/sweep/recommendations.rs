//! Tests the conclusions of a sweep: its harms, its Pareto frontier, and how it ranks the settings that meet its
//! bounds.

use dynamo_sim::{Fit, Frontier, Harm, HarmKind, Results, Scenario, Status, Sweep};
use serde_json::json;

use crate::common::{Folder, assert_has_all, assert_line, copy, first_lines, folder, one_line, root, search_size};

fn fixture(name: &str) -> Scenario {
    Scenario::load(root().join(format!("tests/data/advice/{name}.json"))).expect("it is there")
}

fn run_sweep(scenario: &Scenario) -> Sweep {
    scenario.sweep().expect("it is valid")
}

fn harm(results: &Results, setting: usize, kind: HarmKind) -> Harm {
    results.harms().into_iter().find(|harm| (harm.setting, harm.kind) == (setting, kind)).expect("it was measured")
}

fn frontier(results: &Results) -> Frontier {
    results.frontier().filter(|frontier| frontier.conclusive).expect("the settings are compared")
}

/// Returns the detailed terminal output without styles and line breaks.
fn plain_details(sweep: &Sweep) -> String {
    let text = sweep.details(100).expect("it can be read");
    let mut pieces = text.split('\u{1b}');
    let first = pieces.next().unwrap_or_default().to_string();
    one_line(&pieces.filter_map(|piece| piece.split_once('m')).fold(first, |all, (_, rest)| all + rest))
}

#[track_caller]
fn assert_shows(sweep: &Sweep, parts: &[&str]) {
    assert_has_all(&plain_details(sweep), parts);
}

fn setting_names(results: &Results, fit: Fit) -> Vec<String> {
    results.answer().expect("there are bounds").with(fit).map(|setting| setting.name.clone()).collect()
}

#[test]
#[ignore = "slow"]
fn writes_lost_in_minority_of_runs_affect_frontier() {
    let dir = folder(&[]);
    let sweep = fixture("one-copy-wins").seeds(100).validate().and_then(|plan| plan.sweep_into(dir.join("out")));
    let sweep = sweep.expect("it is valid");
    assert_eq!(sweep.settings()[0].metric("lost.writes"), Some(0.0), "the median hides them");
    let (one, three) = (harm(&sweep, 0, HarmKind::LostWrites), harm(&sweep, 1, HarmKind::LostWrites));
    assert_eq!((one.total, one.runs_with, one.runs), (25_687, 42, 100));
    assert_has_all(&one.text(), &["25,687 lost writes", "42 of 100"]);
    assert!((one.low - 0.064).abs() < 1e-3 && (one.high - 0.112).abs() < 1e-3, "{one:?}");
    assert_eq!((three.total, three.runs), (0, 100));
    assert_has_all(&three.text(), &["0 in 100", "3.62%"]);
    assert_eq!(frontier(&sweep).best, [0, 1]);
    assert_shows(&sweep, &["#0 copies=N1W1 25,687 42 of 100", "other settings: 0 in 100", "3.62%"]);
    let row = &dir.table("out/summary.csv")[0];
    assert_eq!([&row["harms.lost_writes.total"], &row["harms.lost_writes.runs_with"]], ["25687", "42"]);
    assert_eq!((row["harms.lost_writes.high"].parse(), &row["harms.stale_reads.total"][..]), (Ok(one.high), ""));
}

#[test]
#[ignore = "slow"]
fn rare_stale_reads_keep_overlapping_quorums_on_the_frontier() {
    let sweep = run_sweep(&fixture("rare-stale"));
    let stale = harm(&sweep, 0, HarmKind::StaleReads);
    assert!(stale.total > 0 && stale.is_rough() && stale.fraction < 1e-4, "{stale:?}");
    assert_eq!(frontier(&sweep).dominated, []);
    assert_shows(&sweep, &["~ approximate", "10 runs"]);
}

#[test]
#[ignore = "slow"]
fn no_setting_dominates_one_that_lost_fewer_writes() {
    for seeds in [8, 30] {
        let sweep = run_sweep(&fixture("copysets").seeds(seeds));
        let lost = |setting: u32| harm(&sweep, setting as usize, HarmKind::LostWrites).fraction;
        assert!(lost(2) > 0.0);
        for dominated in frontier(&sweep).dominated {
            assert!(dominated.by.iter().all(|by| lost(*by) <= 1.05 * lost(dominated.setting)), "{}", dominated.text);
            assert!(dominated.text.contains("rare"), "{}", dominated.text);
        }
    }
}

#[test]
#[ignore = "slow"]
fn higher_w_stays_on_frontier_without_observed_loss() {
    let short = fixture("durability").set("duration", "30d").expect("it is a field");
    let client_axis = short.clone().axis("w", "clients.app.w", [1, 2]).expect("it is a field");
    for (scenario, [faster, safer]) in [(short, ["N=3 R=2 W=1", "N=3 R=2 W=2"]), (client_axis, ["w=1", "w=2"])] {
        let sweep = run_sweep(&scenario);
        let found = frontier(&sweep);
        assert_eq!(found.best, [0, 1]);
        let trade_off = &found.trade_offs[0];
        assert_eq!((trade_off.setting, trade_off.by), (1, 0));
        assert!(trade_off.text.starts_with(faster), "{}", trade_off.text);
        assert_has_all(&trade_off.text, &[safer, "faster", "fewer write acknowledgements"]);
        assert_shows(&sweep, &[trade_off.text.as_str(), "0 in 8", "36.9%"]);
    }
}

#[test]
fn latency_is_compared_in_a_window_that_has_operations() {
    let sweep = run_sweep(&fixture("frontier-no-latency"));
    let found = frontier(&sweep);
    assert_eq!((found.window, &found.of[0][..], &found.best[..]), ("all", "get.latency.p99_ms", &[0][..]));
    let dominated = &found.dominated[0];
    assert_eq!((dominated.setting, &dominated.by[..]), (1, &[0][..]));
    assert_has_all(&dominated.text, &["N=4 R=3 W=3", "dominated by N=4 R=2 W=3", "get P99", "including failures"]);
    assert_has_all(&found.notes[0], &["whole run"]);
    assert_shows(&sweep, &[dominated.text.as_str(), found.notes[0].as_str()]);
}

#[test]
fn fewer_than_five_seeds_give_no_frontier() {
    let sweep = run_sweep(&fixture("frontier-no-latency").seeds(4));
    let found = sweep.frontier().expect("there are several settings");
    assert!(!found.conclusive && found.dominated.is_empty());
    assert_has_all(&found.statements[0], &["5 seeds", "4"]);
    assert_shows(&sweep, &[found.statements[0].as_str()]);
}

#[test]
fn table_shows_latency_of_compared_window() {
    // With R=3 a tenth of the reads time out while the node is down.
    let late = fixture("frontier-no-latency").overrides(
        [
            ("script.down.at", "3s"),
            ("script.down.for", "1s"),
            ("cluster.replication.n", "3"),
            ("cluster.replication.w", "2"),
        ]
        .map(|(path, value)| (path.into(), value.into())),
    );
    let sweep = run_sweep(&late);
    assert!(sweep.settings()[1].metric("get.latency.p99").is_some_and(|whole_run| whole_run > 500.0));
    assert_eq!(frontier(&sweep).window, "before");
    assert_shows(&sweep, &["latency is compared before the first fault"]);
    assert!(
        !plain_details(&sweep).replace("1,000 ops/s", "").contains(" 1,00"),
        "a timeout is in the table: {}",
        plain_details(&sweep)
    );
}

#[test]
#[ignore = "slow"]
fn settings_at_different_loads_do_not_dominate_each_other() {
    let rate = "clients.app.arrival.open.rate";
    let scenario = fixture("load-curve")
        .set("duration", "1500ms")
        .and_then(|short| short.axis("rate", rate, ["1000/s", "4500/s"]));
    let scenario = scenario.and_then(|scenario| scenario.require("get.latency.p50<4ms")).expect("it is valid").seeds(5);
    let sweep = run_sweep(&scenario);
    let answer = sweep.answer().expect("there is a bound");
    assert_eq!((sweep.frontier(), answer.best.len()), (None, 0));
    let fit_of = |setting| answer.settings.iter().find(|judged| judged.setting == setting).map(|judged| judged.fit);
    assert_eq!([fit_of(0), fit_of(1)], [Some(Fit::Meets), Some(Fit::Undecided)]);
    assert_has_all(&answer.statement, &["get.latency.p50 < 4 ms", "up to 1000/s", "undecided at 4500/s"]);
    let both = run_sweep(&scenario.axis("nodes", "cluster.nodes", [6, 12]).expect("it is a field"));
    let found = frontier(&both);
    assert!(found.statements[0].starts_with("On the frontier (rate=1000/s)"), "{found:?}");
    assert_eq!((found.statements.len(), found.best.len()), (2, 4), "the lighter load is faster, and dominates nothing");
    assert_eq!(both.answer().map(|answer| answer.best), Some(vec![0, 3]), "one for each load");
}

#[test]
fn large_sweep_caps_list_of_dominating_settings() {
    let tiny = r#"{ "version": 2, "duration": "100ms",
      "cluster": { "nodes": 3, "versioning": "dotted", "storage": { "workers": "unlimited" } },
      "clients": [ { "name": "users", "arrival": { "open": { "rate": "500/s" } }, "mix": { "get": 1 } } ] }"#;
    let delays = (1..=14).map(|step| format!("{step}ms"));
    let scenario = Scenario::from_text(tiny).and_then(|tiny| tiny.axis("delay", "cluster.storage.read", delays));
    let found = frontier(&run_sweep(&scenario.expect("it is valid").seeds(5)));
    assert_eq!((&found.best[..], found.dominated.len()), (&[0][..], 13));
    assert_eq!(found.dominated[12].by, (0..10).collect::<Vec<u32>>(), "all would be quadratic");
}

/// Returns `slo.json` reduced to one setting for each outcome.
fn reduced_slo_scenario() -> Scenario {
    let points = [[3, 1, 1], [3, 1, 2], [3, 2, 2]].map(|[n, r, w]| {
        let set = json!({ "cluster.replication.n": n, "cluster.replication.r": r, "cluster.replication.w": w });
        json!({ "label": format!("{n}/{r}/{w}"), "set": set })
    });
    fixture("slo").set("sweep.axes", json!([{ "name": "nrw", "points": points }])).expect("it is a field")
}

#[test]
#[ignore = "slow"]
fn summary_opens_with_cheapest_setting_that_meets_bounds() {
    let sweep = run_sweep(&reduced_slo_scenario());
    assert_eq!(setting_names(&sweep, Fit::Meets), ["N=3 R=1 W=2"]);
    assert_eq!(setting_names(&sweep, Fit::Fails), ["N=3 R=1 W=1", "N=3 R=2 W=2"]);
    assert_eq!(sweep.status(), Status::Violated, "the status follows each run");
    let details = anstream::adapter::strip_str(&sweep.details(100).expect("it can be read")).to_string();
    let opening = first_lines(2, &details);
    assert!(opening.starts_with("✗ slo"), "{details}");
    assert_has_all(&opening, &["2 of 3", "N=3 R=1 W=2", "cheapest", "all 3"]);
    assert_line(&details, &["pooled", "violated", "3 of 20"]);
    assert_shows(&sweep, &["above 0.1%", "above 20 ms"]);
    assert_shows(&sweep, &["✗ get.latency.p999 in down: violated in 1 of 3 settings", "expected < 20 ms"]);
    assert!(frontier(&sweep).best.contains(&1));
}

#[test]
#[ignore = "slow"]
fn too_few_seeds_give_only_provisional_recommendation() {
    let answer = run_sweep(&reduced_slo_scenario().seeds(2)).answer().expect("there are bounds");
    assert!(answer.best.is_empty(), "{answer:?}");
    assert_has_all(&answer.statement, &["2 seeds", "5", "so far", "N=3 R=1 W=2"]);
    assert_eq!(answer.with(Fit::Undecided).count(), 3);
}

#[test]
fn opening_old_sweeps_recomputes_frontier_and_recommendation() {
    for release in ["be0eea6", "1b82a3f", "format-3"] {
        let dir: Folder = folder(&[]);
        copy(&crate::common::released_path(release), dir.path());
        assert!(dir.read("sweep/summary.json").contains("is dominated by"), "{release}: by three seeds");
        let stored = Results::open(dir.join("sweep")).expect("it opens");
        assert!(stored.frontier().is_some_and(|frontier| !frontier.conclusive && frontier.dominated.is_empty()));
        // Merging recomputes everything from the individual runs.
        dir.run_ok("merge stored.json shard-1-of-2 shard-2-of-2 -o merged -q");
        let merged = Results::open(dir.join("merged")).expect("it opens");
        let counts = |results: &Results| -> Vec<_> {
            results.harms().iter().map(|harm| (harm.kind, harm.total, harm.operations, harm.runs_with)).collect()
        };
        assert_eq!((counts(&stored).len(), counts(&stored)), (6, counts(&merged)), "{release}");
        assert!(stored.answer().is_some() && stored.answer() == merged.answer(), "{release}");
    }
}

#[test]
#[ignore = "too slow for CI: hundreds of runs"]
fn choose_needs_under_a_fifth_of_full_sweep_runs() {
    let choice = fixture("slo").budget(80).choose().expect("it is valid");
    assert_eq!(choice.status(), Status::Passed);
    assert_eq!(setting_names(&choice, Fit::Meets), ["N=3 R=1 W=2"]);
    assert_eq!(choice.answer().and_then(|answer| Some(answer.choice()?.name.clone())).as_deref(), Some("N=3 R=1 W=2"));
    assert!(choice.digests().len() < 22 * 80 / 5, "{} runs", choice.digests().len());
}

#[test]
#[ignore = "slow: a search"]
fn nrw_tradeoff_example_has_four_dominated_settings() {
    let sweep = run_sweep(&Scenario::example("nrw-tradeoff").expect("it is built in").seeds(search_size(5, 8)));
    let name = |setting: u32| {
        sweep.settings()[setting as usize].values().iter().map(|(_, value)| &value[..]).collect::<String>()
    };
    let dominated = frontier(&sweep).dominated.into_iter();
    let dominated =
        dominated.map(|entry| [entry.setting].into_iter().chain(entry.by).map(name).collect::<Vec<_>>().join(" "));
    // A setting with N=3 cannot dominate one with N=2, because replicas are a cost.
    assert_eq!(dominated.collect::<Vec<_>>(), ["222 212", "323 313", "332 322", "333 313 323"]);
}

#[test]
#[ignore = "slow"]
fn ranking_by_siblings_prefers_fewer_unless_overridden() {
    // Blind writes to one key create siblings, but writes spread over many keys create hardly any.
    let folder = folder(&[(
        "s.json",
        r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3, "versioning": "dotted" }, "expect": ["ops.success > 50%"],
        "clients": [{ "name": "app", "count": 8, "rate": "200/s", "keys": 1 }],
        "sweep": { "seeds": 5, "axes": { "clients.app.keys": [1, 10000] } } }"#,
    )]);
    for (by, first) in [
        ("siblings.share(1)", 1),
        ("lowest siblings.share(1)", 0),
        ("highest siblings.mean", 0),
        ("clients.app.keys", 0),
    ] {
        let output = folder.command("sweep s.json -q -o out --force --by").arg(by).output().expect("it starts");
        assert_eq!(folder.json("out/summary.json")["answer"]["settings"][0]["setting"], first, "{by}: {output:?}");
        folder.run_ok("replay out");
    }
}
