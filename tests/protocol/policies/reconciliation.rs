//! Tests policies that replace Merkle trees.

use dynamo_sim::{Entry, PlaybackOptions, Policies, PolicyContext, Reconciliation, Run, Scenario, Status, Turn};
use serde_json::{Value as Json, json};

use super::sync_examples::iblt::{Decoder, Encoder};
use super::sync_examples::{self, KeyList};
use crate::common::{assert_terms, search_size};

const HEADER: f64 = 48.0;

/// A stateless policy whose first message is empty. The function gets this side's entries and the message.
#[derive(Clone)]
struct ReceiveFn(fn(&[Entry], &[u8]) -> Turn, Vec<Entry>);

impl Reconciliation for ReceiveFn {
    fn load(&mut self, _cx: &mut PolicyContext, entries: Vec<Entry>) {
        self.1 = entries;
    }

    fn start(&mut self, _cx: &mut PolicyContext) -> Vec<u8> {
        Vec::new()
    }

    fn receive(&mut self, _cx: &mut PolicyContext, message: &[u8]) -> Turn {
        self.0(&self.1, message)
    }
}

fn policy(receive: fn(&[Entry], &[u8]) -> Turn) -> Policies {
    Policies::new("mine", "").reconciliation("mine", move |_| ReceiveFn(receive, Vec::new()))
}

fn turn(reply: Option<&[u8]>, send: &[Entry], request: &[Entry]) -> Turn {
    let mut turn = Turn::default();
    turn.reply = reply.map(Vec::from);
    turn.send = send.iter().map(|entry| entry.key).collect();
    turn.request = request.iter().map(|entry| entry.key).collect();
    turn
}

/// Two replicas of 200 keys in two ranges. After the `faults`, n1 begins one exchange.
fn pair(name: &str, faults: Json) -> Json {
    let mut script = faults;
    script.as_array_mut().unwrap().push(json!({ "at": "1s", "run": { "task": "anti_entropy", "node": "n1" } }));
    json!({
        "version": 2, "duration": "5s", "script": script, "network": { "within_region": "1ms" },
        "cluster": { "nodes": 2, "replication": { "n": 2, "r": 1, "w": 1 }, "read_repair": "off", "hints": "off",
            "ring": { "equal_partitions": { "partitions": 2 } }, "anti_entropy": { "every": "never", "reconciliation": name } },
        "clients": [{ "rate": "1/s", "keys": 200, "mix": { "get": 1 } }],
    })
}

fn wipe(node: &str, keys: std::ops::Range<u32>) -> Json {
    json!({ "at": "500ms", "wipe": { "nodes": node, "keys": Vec::from_iter(keys.map(|key| format!("k{key}"))) } })
}

fn scenario(file: &Json, policies: &Policies) -> Scenario {
    Scenario::from_text(&file.to_string()).unwrap().policies(policies)
}

fn run(file: &Json) -> Run {
    scenario(file, &sync_examples::policies()).run().unwrap()
}

fn metrics<const N: usize>(run: &Run, names: [&str; N]) -> [f64; N] {
    names.map(|name| run.metric(name).expect(name))
}

/// The offer and its acceptance list two ranges of 4 bytes. The list and the end of the exchange follow.
#[test]
fn key_list_costs_its_entries_and_four_headers() {
    let run = run(&pair("policy:key_list", json!([])));
    let expected = [200.0 * 24.0 + 2.0 * 8.0 + 4.0 * HEADER, 2.0, 0.0];
    assert_eq!(metrics(&run, ["anti_entropy.bytes", "anti_entropy.round_trips", "anti_entropy.keys"]), expected);
}

#[test]
fn examples_send_only_the_differing_keys_in_both_directions() {
    for name in ["merkle", "policy:key_list", "policy:iblt"] {
        let run = run(&pair(name, json!([wipe("n1", 1..8), wipe("n2", 8..31)])));
        let names = ["anti_entropy.keys", "anti_entropy.unneeded", "divergent_keys.end"];
        assert_eq!(metrics(&run, names), [30.0, 0.0, 0.0], "{name}");
    }
}

/// 72 differences need at least 72 symbols, and about 105. Batches double from 16, so 128 are sent in four of them.
#[test]
fn iblt_traffic_counts_every_symbol_sent() {
    let [iblt, list] = ["policy:iblt", "policy:key_list"].map(|name| run(&pair(name, json!([wipe("n2", 1..73)]))));
    let [iblt_bytes, round_trips] = metrics(&iblt, ["anti_entropy.bytes", "anti_entropy.round_trips"]);
    let transfer_and_ranges = list.metric("anti_entropy.bytes").unwrap() - 200.0 * 24.0 - HEADER;
    assert_eq!([iblt_bytes - transfer_and_ranges, round_trips], [128.0 * 33.0 + 7.0 * HEADER, 5.0]);
}

/// Returns the mean length of the shortest decodable prefix per difference, with half of them on each side.
fn symbols_per_difference(differences: usize, trials: u128) -> f64 {
    let mut symbols = 0;
    for trial in 0..trials {
        let side = |side: u128| {
            let mut bytes = [side as u8; Entry::BYTES];
            let entry = |index| {
                bytes[..16].copy_from_slice(&(trial << 64 | (index as u128) << 1 | side).to_be_bytes());
                Entry::from_bytes(bytes)
            };
            Encoder::new((0..differences / 2).map(entry).collect()).extend(2 * differences)
        };
        let (theirs, own) = (side(0), side(1));
        let mut decoder = Decoder::default();
        let mut length = 0;
        while !decoder.is_complete() {
            decoder.add(&theirs[length..=length], &own[length..=length]);
            length += 1;
        }
        assert_eq!([1, -1].map(|count| decoder.keys(count).len()), [differences / 2; 2]);
        symbols += length;
    }
    symbols as f64 / (differences as f64 * trials as f64)
}

/// Yang et al. 2024 give a limit of 1.35. An independent simulation of their code gives 1.44 and 1.38 at these sizes.
#[test]
fn iblt_needs_the_published_number_of_symbols() {
    for (differences, trials, expected) in [(100, 200, 1.44), (1_000, 30, 1.38), (10_000, 2, 1.36)] {
        let measured = symbols_per_difference(differences, trials);
        assert!((measured - expected).abs() < 0.03, "{differences}: {measured}");
    }
}

/// n1 has lost its keys, and n2 names them in a turn that is not the last.
#[test]
fn keys_named_in_earlier_turns_are_sent_once() {
    let offers = policy(|own, message| if message.is_empty() { turn(Some(b"."), own, &[]) } else { Turn::default() });
    let requests =
        policy(|own, message| if message.is_empty() { turn(Some(b"."), &[], own) } else { turn(None, own, own) });
    let both = policy(|own, message| turn(message.is_empty().then_some(b"."), own, own));
    // With `both`, n1 also sends the 170 keys that it still has, and n2 does not send those back.
    for (policies, wiped, expected) in [(offers, "n1", 200.0), (requests, "n2", 200.0), (both, "n1", 200.0)] {
        let mut file = pair("policy:mine", json!([wipe(wiped, 1..31)]));
        file["expect"] = json!(["exchanges_repair"]);
        let run = scenario(&file, &policies).run().unwrap();
        assert_eq!(metrics(&run, ["anti_entropy.keys", "divergent_keys.end"]), [expected, 0.0]);
        assert_eq!(run.status(), Status::Passed);
    }
}

/// The list of 200 entries is as long as three batches of 64, and one disk reads them in turn.
#[test]
fn long_message_takes_disk_time() {
    let sync_time = |read: &str| {
        let mut file = pair("policy:key_list", json!([wipe("n2", 1..2)]));
        file["cluster"]["storage"] = json!({ "read": read, "workers": 1 });
        file["clients"][0]["stop"] = json!("100ms");
        run(&file).metric("sync.time").unwrap()
    };
    // The transfer reads the missing key too.
    assert!((sync_time("100ms") - sync_time("0ms") - 400.0).abs() < 1e-6, "{}", sync_time("100ms"));
}

#[test]
fn lost_message_ends_exchange_and_duplicates_change_nothing() {
    let link = |effect: &str| json!({ "at": "1001500us", "for": "1s", "link": { "between": ["n1", "n2"], effect: 1 } });
    let names = ["anti_entropy.keys", "divergent_keys.end"];
    assert_eq!(metrics(&run(&pair("policy:iblt", json!([wipe("n2", 1..31), link("loss")]))), names), [0.0, 30.0]);
    assert_eq!(metrics(&run(&pair("policy:iblt", json!([wipe("n2", 1..31), link("duplicate")]))), names), [30.0, 0.0]);
}

/// A key list that never shows the entry with the largest key.
#[derive(Default)]
struct Forgetful(KeyList);

impl Reconciliation for Forgetful {
    fn load(&mut self, cx: &mut PolicyContext, mut entries: Vec<Entry>) {
        entries.pop();
        self.0.load(cx, entries);
    }

    fn start(&mut self, cx: &mut PolicyContext) -> Vec<u8> {
        self.0.start(cx)
    }

    fn receive(&mut self, cx: &mut PolicyContext, message: &[u8]) -> Turn {
        self.0.receive(cx, message)
    }
}

#[test]
fn policy_that_misses_a_key_violates_convergence() {
    let policies = sync_examples::policies().reconciliation("forgetful", |_| Forgetful::default());
    let run = |name| {
        let mut file = pair(name, json!([{ "at": "500ms", "wipe": "n2" }]));
        (file["settle"], file["expect"]) = (json!("5min"), json!(["all"]));
        file["cluster"]["anti_entropy"]["every"] = json!("2s");
        scenario(&file, &policies).run().unwrap()
    };
    assert_eq!(run("policy:key_list").status(), Status::Passed);
    let forgetful = run("policy:forgetful");
    assert_eq!((forgetful.status(), forgetful.metric("divergent_keys.end")), (Status::Violated, Some(1.0)));
    assert!(forgetful.text(100).contains("convergence") && !forgetful.text(100).contains("exchanges_repair"));
}

#[test]
fn invalid_policy_is_named_with_its_mistake() {
    for (policies, terms) in [
        (policy(|_, _| Turn::reply(Vec::new())), &["1000 messages"][..]),
        (policy(|_, _| Turn::reply(vec![0; 200_000_000])), &["256 MB"]),
        (
            policy(|_, _| turn(None, &[], &[Entry::from_bytes([7; 24])])),
            &["07070707070707070707070707070707", "ranges"],
        ),
        (policy(|_, _| panic!("oops")), &["panicked", "oops"]),
    ] {
        let message = scenario(&pair("policy:mine", json!([])), &policies).run().unwrap_err().to_string();
        assert_terms(&message, &[&["policy", "`mine`"], terms].concat());
        assert!(!message.contains("internal"), "{message}");
    }
}

/// With `one_range`, the two ranges are compared in separate exchanges. The policy smuggles a key from one to the other.
#[test]
#[expect(clippy::disallowed_types, reason = "the policy cheats with global state")]
fn key_of_another_range_is_refused() {
    static FIRST: std::sync::OnceLock<Entry> = std::sync::OnceLock::new();
    let policies = policy(|own, _| turn(None, &[*FIRST.get_or_init(|| own[0])], &[]));
    let mut file = pair("policy:mine", json!([]));
    file["script"] = json!([]);
    file["cluster"]["anti_entropy"] = json!({ "every": "1s", "pairs": "one_range", "reconciliation": "policy:mine" });
    assert_terms(&scenario(&file, &policies).run().unwrap_err().to_string(), &["`mine`", "ranges"]);
}

#[test]
fn repair_step_uses_policy_and_sample_is_refused() {
    let mut file = pair("policy:mine", json!([]));
    file["script"] = json!([{ "at": "1s", "repair": "n1" }]);
    let scenario = scenario(&file, &policy(|_, _| panic!("was asked")));
    assert_terms(&scenario.run().unwrap_err().to_string(), &["was asked"]);
    let error = scenario.set("sample", 10).and_then(|scenario| scenario.validate()).unwrap_err().to_string();
    assert_terms(&error, &["cluster.anti_entropy.reconciliation", "`sample`"]);
}

#[test]
fn trace_and_playback_show_message_sizes_and_replay_agrees() {
    let scenario = scenario(&pair("policy:iblt", json!([wipe("n2", 1..4)])), &sync_examples::policies());
    let lines = scenario.trace().unwrap().background(true).lines().unwrap();
    assert_eq!(
        lines.iter().filter(|line| line.contains("528 bytes")).count(),
        2,
        "16 symbols of 33 bytes, sent and received"
    );
    assert!(scenario.playback(&PlaybackOptions::default()).is_ok());
    assert!(scenario.playback_data().unwrap().contains("528 bytes"));
    assert_eq!(scenario.replay().unwrap().digest(), scenario.run().unwrap().digest());
}

#[test]
#[ignore = "slow"]
fn examples_pass_audited_checks_under_faults() {
    for name in ["policy:key_list", "policy:iblt"] {
        let file = json!({
            "version": 2, "duration": "10s", "settle": "5min", "expect": ["all", "convergence", "exchanges_repair"],
            "cluster": { "nodes": 6, "spares": 2, "hints": "off", "read_repair": "off", "replication": { "quorum": "strict" },
                "anti_entropy": { "every": "2s", "reconciliation": name } },
            "clients": [{ "count": 2, "rate": "50/s", "keys": 200, "mix": { "get": 2, "update": 3, "delete": 1 } }],
            "chaos": { "crash": "on", "cut": "on", "link": "on", "join": "on" },
        });
        let check = scenario(&file, &sync_examples::policies()).seeds(1..=search_size(20, 200)).check().unwrap();
        assert_eq!(check.status(), Status::Passed, "{name}: {}", check.text());
    }
}

#[test]
fn correct_policy_is_no_worse_than_merkle_trees_and_compares_no_hashes() {
    let sweep = |name| {
        let mut file = pair(name, json!([wipe("n2", 1..31)]));
        file["settle"] = json!("5min");
        file["cluster"]["anti_entropy"]["every"] = json!("2s");
        scenario(&file, &sync_examples::policies()).seeds(1..=6).sweep().unwrap()
    };
    let (merkle, list) = (sweep("merkle"), sweep("policy:key_list"));
    assert_eq!(merkle.compare(&list).unwrap().status(), Status::Passed);
    assert_eq!(list.settings()[0].metric("anti_entropy.total.hashes"), None);
}

#[test]
fn default_drills_skip_cases_that_need_sampling() {
    let mut file = pair("policy:iblt", json!([]));
    file["cluster"]["data"] = json!("100GB");
    file["cluster"]["transfer"] = json!({ "throttle": "24MiB/s" });
    let drills = scenario(&file, &sync_examples::policies()).drills(&[] as &[&str]).unwrap();
    assert!(drills.scenario().validate().is_ok());
}
