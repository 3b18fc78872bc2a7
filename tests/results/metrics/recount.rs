//! Generates random scenarios and metric queries, recomputes each value from the run histories, and compares every
//! view with it.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::{assert_output, report_data};
use crate::common::{Folder, TestRng, combined_output, folder, one_line, run, search_size, status};

const SEEDS: u64 = 4;
const READ_QUORUMS: [&str; 2] = ["1", "3"];

struct Operation {
    kind: String,
    group: String,
    began_ns: u64,
    ms: f64,
    outcome: String,
}

fn parse_operations(history: &str) -> Vec<Operation> {
    let mut by_id = BTreeMap::new();
    for event in history.lines().map(|line| serde_json::from_str::<Json>(line).unwrap()) {
        let (Some(op), Some(at_ns)) = (event["op"].as_u64(), event["at_ns"].as_u64()) else { continue };
        let text = |key: &str| event[key].as_str().unwrap().split('/').next().unwrap().to_string();
        if event["event"] == "invoke" {
            let (kind, group) = (text("kind"), text("client"));
            by_id.insert(op, Operation { kind, group, began_ns: at_ns, ms: f64::INFINITY, outcome: String::new() });
        } else if event["event"] == "return" {
            let operation: &mut Operation = by_id.get_mut(&op).unwrap();
            (operation.ms, operation.outcome) = ((at_ns - operation.began_ns) as f64 / 1e6, text("outcome"));
        }
    }
    by_id.into_values().collect()
}

/// Generates a scenario with one key and a fault on a random node. The run's seed decides whether that node is a
/// replica of the key, so results differ between seeds. The window `mid` equals the second time-series bucket.
fn scenario(rng: &mut TestRng) -> Json {
    let (kind, fault) = rng.pick(&[
        ("pause", json!({ "nodes": "1 of all" })),
        ("crash", json!({ "nodes": "1 of all", "announced": true })),
        ("slow", json!({ "nodes": "1 of all", "storage": 60 })),
    ]);
    let mut script = vec![json!({ "name": "down", "at": "500ms", "for": "1500ms", kind: fault })];
    if rng.between(0, 1) == 1 {
        script
            .push(json!({ "name": "other", "at": "2200ms", "for": "200ms", "slow": { "nodes": "n2", "network": 2 } }));
    }
    let group = |name: &str, arrival: Json| json!({ "name": name, "count": 2, "arrival": arrival, "mix": { "get": 3, "put": 1 }, "keys": { "only": ["K"] } });
    json!({
        "version": 2, "duration": "3s",
        "cluster": { "nodes": rng.between(4, 7), "versioning": "last_write_wins", "replication": { "quorum": "strict" },
            "storage": { "read": "300us", "write": "100us", "workers": "unlimited" } },
        "clients": [
            group("closed", json!({ "closed": { "think": rng.pick(&["0ms", "1ms", "10ms"]) } })),
            group("open", json!({ "open": { "rate": rng.pick(&["10/s", "100/s", "400/s"]) } })) ],
        "script": script, "windows": { "mid": { "from": "1s", "to": "2s" } },
        "sweep": { "seeds": SEEDS, "axes": [{ "name": "r", "path": "cluster.replication.r", "values": [1, 3] }] }
    })
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Value {
    Number(f64),
    Failed(f64),
    Unknown,
}

impl Value {
    fn from_cell(cell: &Json) -> Value {
        cell["value"]
            .as_f64()
            .map(Value::Number)
            .or(cell["failed"].as_f64().map(Value::Failed))
            .unwrap_or(Value::Unknown)
    }

    /// Returns the value as a figure shows it. If so many operations fail that a percentile falls among them, the
    /// figure has no mark for it.
    fn as_plotted(self) -> Value {
        if let Value::Failed(_) = self { Value::Unknown } else { self }
    }

    /// Compares with a tolerance, because histograms have three significant digits.
    fn is_near(self, other: Value) -> bool {
        match (self, other) {
            (Value::Number(a), Value::Number(b)) | (Value::Failed(a), Value::Failed(b)) => (a - b).abs() <= 0.002 * b,
            _ => self == other,
        }
    }
}

#[derive(Clone, Copy)]
struct MetricQuery {
    op: &'static str,
    metric: &'static str,
    window: &'static str,
    group: &'static str,
}

impl MetricQuery {
    fn text(self) -> String {
        let part = |word: &str, name: &str| if name.is_empty() { String::new() } else { format!(" {word} {name}") };
        format!("{}.{}{}{}", self.op, self.metric, part("in", self.window), part("of", self.group))
    }

    fn recompute(self, runs: &[Vec<Operation>]) -> Value {
        let time = match self.window {
            "down" => 500..2_000,
            "mid" => 1_000..2_000,
            _ => 0..3_000,
        };
        let selected = runs.iter().flatten().filter(|operation| {
            ["ops", &operation.kind].contains(&self.op)
                && ["", &operation.group].contains(&self.group)
                && time.contains(&(operation.began_ns / 1_000_000))
        });
        if self.metric.starts_with("latency")
            && selected.clone().map(|operation| operation.outcome == "ok").max() == Some(false)
        {
            return Value::Failed(1.0);
        }
        let selected = selected.filter(|operation| operation.outcome == "ok" || !self.metric.starts_with("latency_ok"));
        let count = selected.clone().count() as f64;
        let count_outcome =
            |outcome: &str| selected.clone().filter(|operation| operation.outcome == outcome).count() as f64;
        let percent: usize = match self.metric {
            "count" => return Value::Number(count / runs.len() as f64),
            "failures.timeout" => return Value::Number(count_outcome("timeout") / runs.len() as f64),
            _ if count == 0.0 => return Value::Unknown,
            "success" => return Value::Number(count_outcome("ok") / count),
            "latency_ok.mean" => return Value::Number(selected.map(|operation| operation.ms).sum::<f64>() / count),
            percentile => percentile.rsplit(".p").next().unwrap().parse().unwrap(),
        };
        let mut times: Vec<_> =
            selected.clone().filter(|operation| operation.outcome == "ok").map(|operation| operation.ms).collect();
        times.sort_by(f64::total_cmp);
        match times.get((percent * count as usize).div_ceil(100) - 1) {
            None => Value::Failed(1.0 - count_outcome("ok") / count),
            Some(_) if (count as usize) * (100 - percent) < 1_000 => Value::Unknown,
            Some(ms) => Value::Number(*ms),
        }
    }
}

struct Case {
    folder: Folder,
    name: MetricQuery,
    /// Indexed by setting, then by seed.
    runs: [Vec<Vec<Operation>>; 2],
    errors: Vec<String>,
}

impl Case {
    fn new(draw: u64) -> Case {
        let mut rng = TestRng::new(draw);
        let metrics = "count success success failures.timeout latency.p50 latency.p90 latency.p99 latency_ok.p99 \
                       latency_ok.mean latency_sent.p50";
        let name = MetricQuery {
            op: rng.pick(&["get", "get", "put", "ops"]),
            metric: rng.pick(&metrics.split(' ').collect::<Vec<_>>()),
            window: rng.pick(&["", "down", "mid"]),
            group: rng.pick(&["", "", "closed", "open"]),
        };
        let mut file = scenario(&mut rng);
        let folder = folder(&[("plain.json", &file.to_string())]);
        let [any_time, any_group] =
            [MetricQuery { window: "", ..name }, MetricQuery { group: "", ..name }].map(MetricQuery::text);
        let ladder = ["latency.p50", "latency.p90", "latency.p99"].map(|metric| MetricQuery { metric, ..name }.text());
        file["show"] = json!({ "metrics": ladder, "figures": [{ "name": "own", "y": name.text() },
            { "y": any_time, "x": "window" }, { "y": any_group, "x": "client" }, { "y": any_time, "x": "time" }] });
        folder.write("s.json", file.to_string());
        let history = |r: &str, seed| {
            let options = format!("--where r={r} --seed {seed} --show '{}' -o r{r}-{seed}", name.text());
            assert_output(&folder, &format!("run s.json --history {options}"), 0, &[]);
            parse_operations(&folder.read(&format!("r{r}-{seed}/history.jsonl")))
        };
        let runs = READ_QUORUMS.map(|r| (1..=SEEDS).map(|seed| history(r, seed)).collect());
        assert_output(&folder, &format!("sweep s.json -o out --show '{}'", name.text()), 0, &[]);
        Case { folder, name, runs, errors: Vec::new() }
    }

    fn compare(&mut self, view: &str, found: Value, expected: Value) {
        if !found.is_near(expected) {
            self.errors.push(format!("{}, {view}: {found:?}, not {expected:?}", self.name.text()));
        }
    }

    fn cell(&self, results: &str, name: MetricQuery, setting: usize) -> Value {
        let summary = self.folder.json(&format!("{results}/summary.json"));
        let text =
            |entry: &Json| format!("{} {}", entry["of"].as_str().unwrap(), entry["narrowed"].as_str().unwrap_or(""));
        let column = summary["columns"].as_array().unwrap().iter().find(|entry| text(entry).trim() == name.text());
        Value::from_cell(&column.expect("it was asked for")["cells"][setting])
    }

    fn check_tables(&mut self) {
        for (setting, r) in READ_QUORUMS.into_iter().enumerate() {
            self.compare("table", self.cell("out", self.name, setting), self.name.recompute(&self.runs[setting]));
            let single_run = self.name.recompute(&self.runs[setting][..1]);
            self.compare("one run", self.cell(&format!("r{r}-1"), self.name, 0), single_run);
            let ladder = ["latency.p50", "latency.p90", "latency.p99"].map(|metric| {
                match self.cell("out", MetricQuery { metric, ..self.name }, setting) {
                    Value::Number(ms) => ms,
                    _ => f64::INFINITY,
                }
            });
            self.errors.extend((!ladder.is_sorted()).then(|| format!("percentiles fall: {ladder:?}")));
        }
    }

    /// Returns the output of `plot` and the value that it plots for each setting, at `x` if given.
    fn plot(&self, arguments: &[&str], x: Option<&str>) -> (String, [Value; 2]) {
        let output = run(&[&["plot", "--no-title", "-o", "p.csv"], arguments].concat(), self.folder.path());
        let text = one_line(&combined_output(&output));
        let mark = |r| {
            let rows = if status(&output) == 0 { self.folder.table("p.csv") } else { Vec::new() };
            // Further panels show the failures and stalls that explain a latency.
            let panel_rows = rows.iter().filter(|row| row["y_label"] == rows[0]["y_label"]);
            let mut panel_rows = panel_rows.filter(|row| row["r"] == r && x.is_none_or(|x| row["x"] == x));
            panel_rows.find_map(|row| row["y"].parse().ok()).map_or(Value::Unknown, Value::Number)
        };
        (text, READ_QUORUMS.map(mark))
    }

    fn check_figures(&mut self) {
        let name = self.name;
        let [whole, any_time, any_group] =
            [name, MetricQuery { window: "", ..name }, MetricQuery { group: "", ..name }].map(MetricQuery::text);
        let mut invocations = vec![(vec!["out", "--y", &whole], None), (vec!["out", "--figure", "own"], None)];
        if !name.window.is_empty() {
            invocations.push((vec!["out", "--y", &any_time, "--window", name.window], None));
            invocations.push((vec!["out", "--y", &any_time, "--x", "window"], Some(name.window)));
        }
        if !name.group.is_empty() {
            invocations.push((vec!["out", "--y", &any_group, "--x", "client"], Some(name.group)));
        }
        // Time series store no histograms, so their percentiles are medians over the runs instead of pooled values.
        // Compare only the other metrics.
        if name.window == "mid" && !name.metric.contains(".p") {
            invocations.push((vec!["out", "--y", &any_time, "--x", "time"], Some("1.5")));
        }
        for (arguments, x) in invocations {
            let (output, marks) = self.plot(&arguments, x);
            for (setting, mark) in marks.into_iter().enumerate() {
                let expected = name.recompute(&self.runs[setting]);
                self.compare(&arguments.join(" "), mark, expected.as_plotted());
                let hides_failures = matches!(expected, Value::Failed(_)) && !output.contains("% fail");
                self.errors.extend(hides_failures.then(|| format!("{arguments:?} has no failed share: {output}")));
            }
        }
    }

    fn check_report(&mut self) {
        let (data, name) = (report_data(&self.folder), self.name);
        let requested = data["asked"].as_array().unwrap().iter().find(|column| column["name"] == name.text()).unwrap();
        for setting in 0..2 {
            let (cell, expected) = (&requested["cells"][setting], name.recompute(&self.runs[setting]));
            // The page rounds the percentage to three digits, hence the tolerance.
            let percent = cell["text"].as_str().and_then(|text| text.strip_suffix("% fail")?.parse::<f64>().ok());
            let found = match (percent, expected) {
                (Some(percent), Value::Failed(share)) if (percent / share - 100.0).abs() < 0.5 => expected,
                _ => cell[0].as_f64().map_or(Value::from_cell(cell), Value::Number),
            };
            self.compare("report", found, expected);
        }
    }

    /// Checks `sweep` and `choose` with a bound just below the larger of the two settings' values.
    fn check_bounds(&mut self) {
        let (name, text) = (self.name, self.name.text());
        let values = [0, 1].map(|setting| name.recompute(&self.runs[setting]));
        let (is_time, more_is_better) =
            (name.metric.starts_with("latency"), ["count", "success"].contains(&name.metric));
        let numbers =
            values.into_iter().filter_map(|value| if let Value::Number(number) = value { Some(number) } else { None });
        let limit = numbers.reduce(f64::max).filter(|max| *max > 0.0).unwrap_or(1.0) * 0.99;
        let bound =
            format!("{text} {} {limit:.6}{}", if more_is_better { ">" } else { "<" }, if is_time { "ms" } else { "" });
        let is_beyond = |value: Value| match value {
            Value::Number(value) => (value > limit) != more_is_better,
            Value::Failed(_) | Value::Unknown => true,
        };
        let options = ["--require", &bound, "--by", &text, "-o", "bounded", "--force"];
        run(&[&["sweep", "plain.json"], &options[..]].concat(), self.folder.path());
        let answer = self.folder.json("bounded/summary.json")["answer"].clone();
        for (setting, value) in values.into_iter().enumerate() {
            if values.iter().any(|value| *value != Value::Unknown) {
                self.compare("--require", self.cell("bounded", name, setting), value);
            }
            let verdict =
                answer["settings"].as_array().unwrap().iter().find(|entry| entry["setting"] == setting).unwrap();
            if let (Some(checked), Value::Number(_)) = (verdict["bounds"][0]["value"].as_f64(), value) {
                self.compare("verdict", Value::Number(checked), value);
            }
        }
        if let ([Value::Number(a), Value::Number(b)], [first, second]) =
            (values, &answer["settings"].as_array().unwrap()[..])
            && first["fit"] == second["fit"]
            && !Value::Number(a).is_near(Value::Number(b))
        {
            let best = usize::from((b > a) == more_is_better);
            self.errors.extend((first["setting"] != best).then(|| format!("--by {text} ranks {a} and {b} wrongly")));
        }
        for (verb, seeds) in [("sweep", "--seeds"), ("choose", "--budget")] {
            let options = ["--require", &bound, "--show", &text, "-o", "judged", "--force"];
            run(&[&[verb, "plain.json", seeds, "6"], &options[..]].concat(), self.folder.path());
            let summary = self.folder.json("judged/summary.json");
            let met = summary["answer"]["settings"].as_array().unwrap().iter().filter(|entry| entry["fit"] == "meets");
            let passed = summary["expect"].as_array().unwrap().iter().filter(|entry| entry["held"] == true);
            for setting in met.chain(passed).map(|entry| entry["setting"].as_u64().unwrap() as usize) {
                let shown = self.cell("judged", name, setting);
                self.errors.extend(is_beyond(shown).then(|| format!("{verb} meets {bound} beside {shown:?}")));
            }
        }
    }

    /// Checks `summary.csv`, which has pooled percentiles and, for all other metrics, medians over the runs.
    fn check_files(&mut self) {
        let whole = MetricQuery { window: "", group: "", ..self.name };
        let pooled = MetricQuery { op: "get", metric: "latency.p50", ..whole };
        for (setting, row) in self.folder.table("out/summary.csv").into_iter().enumerate() {
            let number = |column: &str| row[column].parse().map_or(Value::Unknown, Value::Number);
            if let expected @ Value::Number(_) = pooled.recompute(&self.runs[setting]) {
                self.compare("summary.csv", number("pooled.get.latency.p50_ms"), expected);
            }
            let success = MetricQuery { metric: "success", ..whole };
            let run_success = |run| if let Value::Number(share) = success.recompute(run) { Some(share) } else { None };
            let mut shares: Vec<_> = self.runs[setting].chunks(1).filter_map(run_success).collect();
            shares.sort_by(f64::total_cmp);
            let median = Value::Number(shares[(shares.len() - 1) / 2].midpoint(shares[shares.len() / 2]));
            self.compare("median", number(&success.text()), median);
        }
    }

    /// Checks an extended sweep in which only the first runs recorded the metric. The results must behave as if no run
    /// had.
    fn check_extended_sweep(&mut self) {
        let name = self.name.text();
        assert_output(&self.folder, &format!("sweep plain.json -o grown --seeds 2 --show '{name}'"), 0, &[]);
        let [(_, grown), (output, fresh)] = ["grown", "fresh"].map(|out| {
            self.folder.run_ok(&format!("sweep plain.json -o {out}"));
            self.plot(&[out, "--y", &name], None)
        });
        for setting in 0..2 {
            self.compare("extended", grown[setting], fresh[setting]);
            if fresh[setting] != Value::Unknown && !output.to_lowercase().contains("medians") {
                self.compare("not asked for", fresh[setting], self.name.recompute(&self.runs[setting]));
            }
        }
    }
}

/// Set `NUMBER_DRAWS=500` for a wider search.
#[test]
#[expect(clippy::disallowed_methods, reason = "the variable only says how many cases are drawn")]
#[ignore = "slow: a search"]
fn all_views_of_random_metric_match_histories() {
    let mut errors = Vec::new();
    let last = std::env::var("NUMBER_DRAWS").map_or(search_size(1, 4), |draws| draws.parse().unwrap());
    // In case 194, a bucket has no operation from the group. In 312, one setting fails and the other has too few
    // samples.
    for draw in (1..=last).chain([194, 312]) {
        let mut case = Case::new(draw);
        let views = [
            Case::check_tables,
            Case::check_figures,
            Case::check_report,
            Case::check_bounds,
            Case::check_files,
            Case::check_extended_sweep,
        ];
        views.iter().for_each(|compare| compare(&mut case));
        errors.extend(case.errors.iter().map(|text| format!("draw {draw}: {text}")));
    }
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}
