//! Tests that each number in the mechanism lines equals a recount from the run's trace.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::measure::humanize::{compact_number, duration_ms, precise_percent, with_commas};
use serde_json::Value as Json;

use super::{inputs, topic_line};

// These constants describe `everything.json`: the times of its load and faults, and its 24 keys with 3 replicas each.
const LOAD_ENDS_MS: f64 = 130_000.0;
const JOIN_MS: f64 = 115_000.0;
const CUT_MS: std::ops::Range<f64> = 20_000.0..35_000.0;
const FAULTS_MS: std::ops::Range<f64> = 20_000.0..90_000.0;
const COPIES: f64 = 24.0 * 3.0;

struct Trace(Vec<Json>);

fn time_ms(event: &Json) -> f64 {
    event["at_ms"].as_f64().unwrap()
}

fn field<'a>(event: &'a Json, name: &str) -> &'a str {
    event[name].as_str().unwrap_or_default()
}

fn time_node_and_key(event: &Json) -> (u64, &str, &str) {
    (time_ms(event).to_bits(), field(event, "node"), field(event, "key"))
}

fn keys(message: &Json) -> Vec<&str> {
    let several = message["keys"].as_array().into_iter().flatten();
    several.chain([&message["key"]]).filter_map(Json::as_str).collect()
}

fn imbalance<'a>(nodes: impl Iterator<Item = &'a str>) -> String {
    let mut counts: BTreeMap<&str, f64> = BTreeMap::new();
    nodes.for_each(|node| *counts.entry(node).or_default() += 1.0);
    compact_number(counts.values().copied().fold(0.0, f64::max) * counts.len() as f64 / counts.values().sum::<f64>())
}

/// Formats the non-zero counts. Mechanism lines omit counts of zero.
fn format_nonzero<const N: usize>(counts: [usize; N]) -> Vec<String> {
    counts.into_iter().filter(|number| *number > 0).map(|number| with_commas(number as u64)).collect()
}

impl Trace {
    fn events(&self, name: &'static str) -> impl Iterator<Item = &Json> {
        self.0.iter().filter(move |event| event["event"] == name)
    }

    fn sent_messages(&self, words: &'static str) -> impl Iterator<Item = &Json> {
        self.events("sent").filter(move |message| field(message, "text").starts_with(words))
    }

    /// Returns the serving node of each replica read and write before the first fault. A coordinator serves itself
    /// without a message.
    fn serving_nodes(&self) -> Vec<&str> {
        let first_fault = self.0.iter().find(|event| field(event, "event").starts_with("fault")).map(time_ms).unwrap();
        let early = |name| self.events(name).filter(move |event| time_ms(event) < first_fault);
        let responses = early("sent").filter(|message| ["read_response", "write_ack"].contains(&field(message, "leg")));
        let responses = responses.filter(|message| !field(message, "text").starts_with("connection"));
        let mut nodes: Vec<_> = responses.map(|message| field(message, "from")).collect();
        nodes.extend(early("own_answer").chain(early("own_ack")).map(|event| field(event, "node")));
        nodes
    }

    fn ring(&self) -> Vec<String> {
        let mut held = BTreeSet::new();
        for event in &self.0 {
            let copy = (field(event, "node"), field(event, "key"));
            match field(event, "event") {
                "applied" => held.insert(copy),
                "removed" => held.remove(&copy),
                _ => false,
            };
        }
        let mut sent = Vec::new();
        for batch in self.sent_messages("transfer: sends") {
            sent.extend(keys(batch).into_iter().map(|key| (field(batch, "to"), key)));
        }
        let moved = BTreeSet::from_iter(sent.iter().filter(|(node, _)| *node == "n6")).len();
        let mut numbers = vec![
            imbalance(self.serving_nodes().into_iter()),
            imbalance(held.iter().map(|(node, _)| *node)),
            precise_percent(moved as f64 / COPIES),
            moved.to_string(),
            duration_ms(time_ms(self.events("change_in_place").next().unwrap()) - JOIN_MS),
        ];
        if sent.len() != moved {
            numbers.push(sent.len().to_string());
        }
        // The imbalances come last.
        numbers.rotate_left(2);
        numbers
    }

    fn stand_in_fraction(&self, ms: &std::ops::Range<f64>) -> f64 {
        let within = |name| self.events(name).filter(|event| ms.contains(&time_ms(event)));
        let request = |event: &Json, node: &str, kind: &str| format!("{} {} {kind}", event["op"], event[node]);
        let stand_in_requests = within("stand_in_asked");
        let sloppy =
            BTreeSet::from_iter(stand_in_requests.map(|event| request(event, "node", field(event, "operation"))));
        let reads = within("sent").filter(|message| message["leg"] == "read_request");
        let mut requests = BTreeSet::from_iter(reads.map(|message| request(message, "from", "get")));
        requests.extend(within("own_answer").map(|event| request(event, "node", "get")));
        requests.extend(within("coordinated").map(|event| request(event, "node", "put")));
        for write in self
            .sent_messages("write request")
            .filter(|write| ms.contains(&time_ms(write)) && field(write, "text").contains("as a hint"))
        {
            assert!(sloppy.contains(&request(write, "from", "put")), "{write}");
        }

        sloppy.len() as f64 / requests.len() as f64
    }

    fn quorum(&self) -> Vec<String> {
        // When a coordinator repairs itself, the trace has one event per sibling.
        let local = self.events("repair_sent").filter(|repair| repair["to"] == repair["node"]);
        let local: BTreeSet<_> = local.map(time_node_and_key).collect();
        let remote = self.events("repair_sent").filter(|repair| repair["to"] != repair["node"]).count();
        let hints: BTreeSet<_> = self.events("hint_stored").map(time_node_and_key).collect();
        let to_stand_ins = local.intersection(&hints).count()
            + self.sent_messages("read repair").filter(|repair| field(repair, "text").contains("as a hint")).count();
        let mut numbers = format_nonzero([local.len() + remote, to_stand_ins]);
        let fractions = [0.0..LOAD_ENDS_MS, FAULTS_MS].map(|ms| self.stand_in_fraction(&ms));
        if fractions[0] > 0.0 {
            numbers.splice(..0, fractions.map(precise_percent));
        }
        numbers
    }

    fn vector_clocks(&self) -> Vec<String> {
        let gets = self.events("finished").filter(|operation| operation["operation"] == "get");
        let siblings = gets.filter_map(|get| get["versions"].as_array().map(Vec::len));
        let siblings: Vec<_> = siblings.filter(|siblings| *siblings > 0).collect();
        let mean = siblings.iter().sum::<usize>() as f64 / siblings.len() as f64;
        let entries = self.events("coordinated").map(|put| {
            let words = field(put, "version").split([' ', '{']);
            BTreeSet::from_iter(words.filter_map(|word| Some(word.split_once(':')?.0))).len()
        });
        vec![compact_number(mean), siblings.iter().max().unwrap().to_string(), entries.max().unwrap().to_string()]
    }

    fn hints(&self) -> Vec<String> {
        let stored = |by: &str| self.events("hint_stored").filter(|hint| hint["by"] == by).count();
        let replaced: u64 = self.events("hint_stored").map(|hint| hint["replaced"].as_u64().unwrap()).sum();
        let delivered = self.events("hint_delivered").count();
        let expired = self.events("hint_dropped").filter(|hint| hint["why"] == "expired").count();
        let lost = self.events("hint_stored").count() - delivered - replaced as usize - expired;
        let mut numbers =
            format_nonzero([stored("write"), stored("read_repair"), delivered, replaced as usize, expired, lost]);
        if expired + lost == 0 {
            numbers.push(duration_ms(self.drain_ms()));
        }
        numbers
    }

    /// Returns the longest time from the end of an owner's fault until no hint for that owner remained.
    fn drain_ms(&self) -> f64 {
        let mut held: BTreeMap<&str, i64> = BTreeMap::new();
        let mut back_at = BTreeMap::new();
        let mut longest: f64 = 0.0;
        for event in &self.0 {
            let owner = field(event, "owner");
            match field(event, "event") {
                "hint_stored" => *held.entry(owner).or_default() += 1 - event["replaced"].as_i64().unwrap(),
                "hint_delivered" | "hint_dropped" => *held.entry(owner).or_default() -= 1,
                "fault_ends" if time_ms(event) == CUT_MS.end => {
                    back_at.extend(held.keys().map(|owner| (*owner, time_ms(event))))
                }
                "up" => _ = back_at.entry(field(event, "node")).or_insert(time_ms(event)),
                _ => continue,
            }
            if held.get(owner) == Some(&0)
                && let Some(back) = back_at.remove(owner)
            {
                longest = longest.max(time_ms(event) - back);
            }
        }
        longest
    }

    fn merkle(&self) -> Vec<String> {
        let exchanges = self.sent_messages("anti-entropy: root hashes").count();
        let hashes: u64 = self.events("hashes_compared").map(|level| level["hashes"].as_u64().unwrap()).sum();
        let sent: usize = self.sent_messages("anti-entropy: sends").map(|batch| keys(batch).len()).sum();
        let applied = self.events("applied").filter(|copy| copy["by"] == "anti_entropy");
        let needed: BTreeSet<_> = applied.map(time_node_and_key).collect();
        format_nonzero([exchanges, hashes as usize, sent, sent - needed.len(), self.events("round_skipped").count()])
    }

    fn gossip(&self) -> Vec<String> {
        let mut conditions = [0; 4];
        let mut detections = Vec::new();
        let mut longest_mistake: f64 = 0.0;
        for suspicion in self.events("suspected") {
            let (node, peer) = (field(suspicion, "node"), field(suspicion, "peer"));
            let has_just_started =
                self.events("up").any(|up| up["node"] == "n4" && node == "n4" && time_ms(up) == time_ms(suspicion));
            if has_just_started || [node, peer].contains(&"n6") && time_ms(suspicion) < JOIN_MS {
                continue;
            }
            let [down, up] =
                ["down", "up"].map(|name| self.events(name).find(|event| event["node"] == peer).map_or(0.0, time_ms));
            let mut wrong_since = time_ms(suspicion);
            if (down..up).contains(&time_ms(suspicion)) {
                conditions[usize::from(peer == "n3")] += 1;
                detections.push(time_ms(suspicion) - down);
                wrong_since = up;
            } else if CUT_MS.contains(&time_ms(suspicion)) && (node < "n3") != (peer < "n3") {
                conditions[2] += 1;
            } else if time_ms(suspicion) < LOAD_ENDS_MS {
                conditions[3] += 1;
            }
            let mut ends =
                self.events("trusted").filter(|trust| trust["node"] == node && trust["peer"] == peer).map(time_ms);
            longest_mistake = longest_mistake.max(ends.find(|end| *end >= time_ms(suspicion)).unwrap() - wrong_since);
        }
        let view_changes = self.events("view_changed").filter(|view| field(view, "text").contains("n6 joins"));
        let mean = detections.iter().sum::<f64>() / detections.len() as f64;
        let mut numbers = vec![duration_ms(mean), duration_ms(detections.into_iter().fold(0.0, f64::max))];
        numbers.extend(format_nonzero(conditions));
        numbers.extend([duration_ms(longest_mistake), duration_ms(time_ms(view_changes.last().unwrap()) - JOIN_MS)]);
        numbers
    }

    /// Counts the updates lost under last write wins. Each update's parent is the value that it read. An acknowledged
    /// update is lost unless it is the key's final value or an ancestor of that value.
    fn lost_updates(&self) -> Vec<String> {
        let value = |version: &Json| version.as_str().unwrap_or_default().split(' ').next().unwrap().to_string();
        let puts = || self.events("finished").filter(|operation| operation["operation"] == "put");
        let mut written = BTreeMap::new();
        for put in self.events("coordinated") {
            written.insert(field(put, "op"), value(&put["version"]));
        }
        let mut parents = BTreeMap::new();
        let mut last_read = String::new();
        for event in &self.0 {
            match (field(event, "event"), field(event, "operation")) {
                ("finished", "get") => last_read = value(&event["versions"][0]),
                ("started", "put") => {
                    parents.extend(written.get(field(event, "op")).map(|value| (value, last_read.clone())))
                }
                _ => {}
            }
        }
        let finals =
            BTreeMap::from_iter(self.events("applied").map(|copy| (field(copy, "key"), value(&copy["version"]))));
        let ancestors = finals.values().flat_map(|last| std::iter::successors(Some(last), |value| parents.get(value)));
        let kept = BTreeSet::from_iter(ancestors);
        format_nonzero([puts()
            .filter(|put| put["outcome"] == "ok" && !kept.contains(&written[field(put, "op")]))
            .count()])
    }
}

/// Extracts the numbers in `text`, each with its time unit. Skips the predicted imbalance and numbers of bytes,
/// because they cannot be recounted from a trace.
fn extract_numbers(text: &str) -> Vec<String> {
    let mut numbers: Vec<String> = Vec::new();
    let mut previous = "";
    for word in text.split(' ').map(|word| word.trim_matches(['(', ')', ',', ';'])) {
        if std::mem::replace(&mut previous, word) == "predicts" {
            continue;
        }
        if word.starts_with(|first: char| first.is_ascii_digit()) {
            numbers.push(word.into());
        } else if word == "B" {
            numbers.pop();
        } else if ["ms", "s"].contains(&word) {
            *numbers.last_mut().unwrap() += &format!(" {word}");
        }
    }
    numbers
}

/// Asserts that each mechanism line matches the trace, and returns the run's output.
fn assert_lines_match_trace(store: &str, has_vector_clocks: bool) -> String {
    let place = inputs();
    let screen = place.run_ok(&format!("run everything.json --set store={store} -o out --details"));
    let trace = place.run_ok("trace out --all --format json");
    let trace = Trace(trace.lines().map(|line| serde_json::from_str(line).unwrap()).collect());
    let recounts = [
        ("ring", trace.ring()),
        ("quorum", trace.quorum()),
        ("clocks", if has_vector_clocks { trace.vector_clocks() } else { trace.lost_updates() }),
        ("hints", trace.hints()),
        ("merkle", trace.merkle()),
        ("gossip", trace.gossip()),
    ];
    let wrong = recounts
        .iter()
        .filter(|(topic, recount)| recount.is_empty() || extract_numbers(&topic_line(&screen, topic)) != *recount);
    assert_eq!(Vec::from_iter(wrong), Vec::<&(&str, Vec<String>)>::new(), "{screen}");
    screen
}

#[test]
#[ignore = "slow"]
fn lines_match_trace_without_store() {
    assert!(topic_line(&assert_lines_match_trace("null", true), "quorum").contains("stand-ins"));
}

#[test]
#[ignore = "slow"]
fn riak_lines_match_trace_and_mention_fallbacks() {
    assert!(topic_line(&assert_lines_match_trace("riak-3", true), "quorum").contains("fallback vnodes"));
}

#[test]
#[ignore = "slow"]
fn cassandra_and_scylladb_lines_match_trace_without_stand_ins() {
    for store in ["cassandra-4.1", "cassandra-5.0", "scylladb-6"] {
        let screen = assert_lines_match_trace(store, false);
        assert!(!screen.contains("stand-in") && !screen.contains("siblings"), "{screen}");
    }
}
