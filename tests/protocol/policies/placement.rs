//! Tests placement policies and explicit replica sets.

#[path = "../../../examples/placement/policies.rs"]
mod examples;

use dynamo_sim::{NodeId, PlacementRequest, Policies, PolicyContext, ReplicaPlacement, Scenario, Status};
use dynamo_sim_core::kernel::SegmentId;
use serde_json::{Value as Json, json};

use crate::common::{assert_terms, config, folder, root, search_size};

struct PlaceFn<F>(F);

impl<F: FnMut(&PlacementRequest<'_>) -> Vec<Vec<NodeId>>> ReplicaPlacement for PlaceFn<F> {
    fn place(&mut self, _cx: &mut PolicyContext, request: &PlacementRequest<'_>) -> Vec<Vec<NodeId>> {
        self.0(request)
    }
}

fn policy(place: impl Fn(&PlacementRequest<'_>) -> Vec<Vec<NodeId>> + Clone + Send + Sync + 'static) -> Policies {
    Policies::new("mine", "").placement("mine", move |_| PlaceFn(place.clone()))
}

/// Returns a scenario with six members, two spares and 48 partitions.
fn file(replicas: Json, script: Json) -> Json {
    json!({
        "version": 2, "duration": "6s", "settle": "5min", "script": script,
        "cluster": { "nodes": 6, "spares": 2, "ring": { "equal_partitions": { "partitions": 48 } },
            "placement": { "replicas": replicas } },
        "clients": [{ "count": 2, "rate": "50/s", "keys": 200, "mix": { "get": 1, "update": 1 } }],
    })
}

fn scenario(file: &Json, policies: &Policies) -> Scenario {
    Scenario::from_text(&file.to_string()).unwrap().policies(policies)
}

#[test]
fn policy_with_lists_of_built_in_ring_gives_same_run() {
    let script = json!([{ "at": "1s", "join": "n7" }, { "at": "2s", "for": "1s", "crash": "n2" }, { "at": "4s", "leave": "n1" }]);
    let mut built_in = file(json!("ring"), script.clone());
    built_in["cluster"]["ring"] = json!({ "random_tokens_over_partitions": { "partitions": 48 } });
    let layout = config(&built_in.to_string(), &[], 1).layout();
    let copy = policy(move |request| {
        let ring = layout.initial_ring(&Vec::from_iter(request.members.iter().map(|member| member.node)));
        (0..48).map(|partition| ring.list(SegmentId(partition)).to_vec()).collect()
    });
    let [expected, actual] =
        [built_in, file(json!("policy:mine"), script)].map(|file| scenario(&file, &copy).run().unwrap());
    assert!(expected.metric("movement.keys") > Some(0.0));
    assert_eq!((actual.digest(), actual.csv().unwrap()), (expected.digest(), expected.csv().unwrap()));
}

#[test]
fn invalid_policy_is_named_with_its_mistake() {
    let same = |list: &'static [u32]| {
        policy(move |request| vec![list.iter().copied().map(NodeId).collect(); request.partitions])
    };
    static CALLS: std::sync::atomic::AtomicU32 = std::sync::atomic::AtomicU32::new(0);
    let impure = policy(|request| {
        let last = 2 + CALLS.fetch_add(1, std::sync::atomic::Ordering::Relaxed) % 2;
        vec![[0, 1, last].map(NodeId).into(); request.partitions]
    });
    for (policies, terms) in [
        (same(&[0, 1]), &["at least 3", "got 2"][..]),
        (same(&[0, 1, 1]), &["node 1", "twice"]),
        (same(&[0, 1, 6]), &["node 6", "members"]),
        (same(&[0, 1, 1_000]), &["node 1000", "members"]),
        (policy(|_| Vec::new()), &["48", "got 0"]),
        (impure, &["different", "same arguments"]),
        (policy(|_| dynamo_sim::fail_policy("has no idea")), &["has no idea"]),
        (policy(|_| panic!("oops")), &["panicked", "oops"]),
        // The list is valid until its first node leaves.
        (same(&[0, 1, 2]), &["node 0", "members"]),
    ] {
        let run = scenario(&file(json!("policy:mine"), json!([{ "at": "1s", "leave": "n1" }])), &policies).run();
        let message = run.expect_err("the run fails").to_string();
        assert_terms(&message, &[&["policy", "mine"], terms].concat());
        assert!(!message.contains("internal"), "{message}");
    }
}

#[test]
fn policy_gets_previous_replicas_and_is_not_called_for_replacement() {
    let sticky = policy(|request| {
        let Some(previous) = request.previous else { return vec![[0, 1, 2].map(NodeId).into(); request.partitions] };
        assert_eq!((request.members.len(), &previous[0][..]), (7, &[6, 1, 2].map(NodeId)[..]));
        previous.to_vec()
    });
    let script = json!([{ "at": "1s", "replace": { "node": "n1", "with": "n7" } }, { "at": "4s", "join": "n8" }]);
    let run = scenario(&file(json!("policy:mine"), script), &sticky).run().unwrap();
    // Only the replaced node's copy of each of the 200 keys moves.
    assert_eq!(run.metric("movement.total.reassigned"), Some(200.0));
}

#[test]
fn check_blames_policy_that_fails_at_join() {
    let forgetful = policy(|request| match request.previous {
        None => vec![[0, 1, 2].map(NodeId).into(); request.partitions],
        Some(_) => Vec::new(),
    });
    let file = file(json!("policy:mine"), json!([{ "at": "1s", "join": "n7" }]));
    let text = scenario(&file, &forgetful).seeds(1..=1).check().unwrap().text();
    assert!(text.contains("`mine`") && !text.contains("internal error"), "{text}");
}

/// A join to 10 nodes moves 1/11 of the replicas. Each of 3,200 partitions moves one with probability 3/11, so the
/// standard deviation of the fraction is 0.0026. The 20,000 keys add 0.001.
#[test]
fn rendezvous_hashing_moves_only_share_of_new_node() {
    let mut file = file(json!("policy:rendezvous"), json!([{ "at": "0s", "join": "spare" }]));
    file["cluster"]["nodes"] = json!(10);
    file["cluster"]["ring"]["equal_partitions"]["partitions"] = json!(3_200);
    file["clients"][0]["keys"] = json!(20_000);
    (file["settle"], file["expect"]) = (json!("0s"), json!(["minimal_movement"]));
    let run = scenario(&file, &examples::policies()).run().unwrap();
    let moved = run.metric("movement.reassigned").unwrap();
    assert!(run.status() == Status::Passed && (moved - 1.0 / 11.0).abs() < 0.009, "{moved}");
}

/// Returns the notice about too few partitions for a placement on 100 nodes, if there is one.
fn partition_notice(replicas: Json, partitions: usize, policies: &Policies) -> Option<String> {
    let file = json!({
        "version": 2, "duration": "10ms", "clients": [{ "rate": "100/s", "keys": 10 }],
        "cluster": { "nodes": 100, "ring": { "equal_partitions": { "partitions": partitions } },
            "placement": { "replicas": replicas } },
    });
    let run = scenario(&file, policies).run().unwrap();
    run.notices().iter().find(|notice| notice.contains("ring.max_over_mean")).cloned()
}

/// With 3,200 partitions, a node's share has a coefficient of variation of √((100/3 − 1) / 3,200) = 0.1005. The largest
/// of 100 normal values is 2.5 deviations high, which gives 1.25. A tenth of that excess takes 100 times the partitions,
/// and the next power of two is 2^19.
#[test]
fn hashing_few_partitions_gives_notice_with_number_needed() {
    let notice = partition_notice(json!("policy:rendezvous"), 3_200, &examples::policies()).unwrap();
    assert_terms(&notice, &["3,200", "1.25", "524,288"]);
}

#[test]
fn balance_that_is_not_noise_gives_no_notice_about_partitions() {
    // Deals the partitions out in turn to the first `nodes` nodes.
    let in_turn = |nodes: usize| {
        policy(move |request| {
            let list = |partition| Vec::from_iter((partition..partition + 3).map(|node| NodeId((node % nodes) as u32)));
            (0..request.partitions).map(list).collect()
        })
    };
    // Half of the nodes have all data, so the imbalance of 2 is four times the noise.
    for nodes in [100, 50] {
        assert_eq!(partition_notice(json!("policy:mine"), 3_250, &in_turn(nodes)), None, "{nodes} nodes");
    }
    assert_eq!(partition_notice(json!("ring"), 3_250, &in_turn(100)), None);
}

/// Cidon et al. 2013: if each node fails with probability 0.01, each set of three is lost with probability 0.01³.
#[test]
#[ignore = "slow"]
fn copysets_lose_data_as_their_number_predicts() {
    let example =
        Scenario::load(root().join("examples/placement/copysets.json")).unwrap().policies(&examples::policies());
    let nines = example.set("sweep.axes.nodes.values", "[300, 5000]").unwrap().nines().unwrap();
    for (setting, sets) in nines.settings().zip([100, 1_666, 500, 8_330]) {
        let ratio =
            setting.any_loss().unwrap().value / (1.0 - (0..sets).fold(1.0, |survives, _| survives * (1.0 - 1e-6)));
        assert!((ratio - 1.0).abs() < 0.05, "{:?}: {ratio}", setting.values());
    }
}

#[test]
#[ignore = "slow"]
fn examples_pass_audited_checks_with_joins_and_leaves() {
    for name in ["policy:copysets", "policy:rendezvous"] {
        let mut file = file(json!(name), json!([]));
        (file["chaos"], file["expect"]) = (json!({ "join": "on", "leave": "on" }), json!(["all"]));
        let check = scenario(&file, &examples::policies()).seeds(1..=search_size(20, 200)).check().unwrap();
        assert_eq!(check.status(), Status::Passed, "{name}: {}", check.text());
    }
}

/// In this seed, a suspected owner becomes the first stand-in while a read waits. It must not be asked in both roles.
#[test]
fn former_owner_is_asked_once_after_ring_change() {
    let mut file = file(json!("policy:copysets"), json!([]));
    (file["chaos"], file["expect"]) = (json!({ "join": "on", "leave": "on" }), json!(["all"]));
    let check = scenario(&file, &examples::policies()).seeds(124..=124).check().unwrap();
    assert_eq!(check.status(), Status::Passed, "{}", check.text());
}

const HALVES: [[&str; 3]; 2] = [["n1", "n2", "n3"], ["n4", "n5", "n6"]];

#[test]
fn sets_in_scenario_and_in_file_give_same_run() {
    let wipe = |nodes: [&str; 3]| json!([{ "at": "5900ms", "wipe": nodes }]);
    let dir = folder(&[
        ("plain.csv", "n1,n2,n3\nn4,n5,n6\n"),
        ("saved.csv", "\u{feff}set;a;b;c\r\n0;n1;n2;\"n3\"\r\n1;n4;n5;n6;\r\n"),
    ]);
    let run = |replicas: Json, nodes| {
        dir.write("s.json", file(replicas, wipe(nodes)).to_string());
        dir.run_ok("run s.json -o out --force");
        dir.run_ok("replay out");
        let summary = dir.json("out/summary.json");
        (summary["digest"].clone(), summary["metrics"]["lost.writes"].as_u64().unwrap())
    };
    let listed = run(json!({ "sets": HALVES }), HALVES[0]);
    assert!(listed.1 > 0 && run(json!({ "sets": HALVES }), ["n1", "n2", "n4"]).1 == 0);
    for name in ["plain.csv", "saved.csv"] {
        assert_eq!(run(json!({ "file": name }), HALVES[0]), listed, "{name}");
    }
}

#[test]
fn invalid_sets_and_unsupported_scenarios_are_refused() {
    let valid = file(json!({ "sets": HALVES }), json!([])).to_string();
    let dir = folder(&[("s.json", &valid), ("bad.csv", "n1,n2,n3\nn4,n5,n9\n"), ("empty.csv", "")]);
    dir.write("first.csv", "N1,N2,n9\nn4,n5,n6\n");
    for (set, parts) in [
        (r#"placement.replicas={"sets":[["n1","n2"]]}"#, &["sets.0", "2 nodes", "N is 3"][..]),
        (r#"placement.replicas={"sets":[["n1","n2","n2"]]}"#, &["n2", "twice"]),
        (r#"placement.replicas={"sets":[["n1","n2","n7"]]}"#, &["n7", "not a member"]),
        (r#"placement.replicas={"sets":[]}"#, &["at least one"]),
        (r#"placement.replicas={"file":"bad.csv"}"#, &["bad.csv", "2", "n9"]),
        (r#"placement.replicas={"file":"first.csv"}"#, &["first.csv", "N1"]),
        (r#"placement.replicas={"file":"empty.csv"}"#, &["empty.csv"]),
        (r#"script=[{"at":"1s","join":"n7"}]"#, &["join", "policy"]),
        ("ring=random_tokens", &["equal_partitions"]),
        ("store=riak-3", &["spread", "nodes"]),
    ] {
        dir.assert_refused_with(&format!("validate s.json --set {set}"), 2, parts);
    }
    dir.run_ok("validate s.json --set store=cassandra-4.1 --set n=3");
    dir.run_ok("validate s.json --set store=riak-3 --set placement.spread=nodes");
}

/// With three racks, n1 and n4 share one.
#[test]
fn compare_reports_sets_that_span_fewer_racks() {
    let dir = folder(&[("s.json", &file(json!({ "sets": HALVES }), json!([])).to_string())]);
    let sweep = "sweep s.json --seeds 6 --set racks=3 --set duration=1s --set settle=0s";
    dir.run_ok(&format!("{sweep} -o old"));
    dir.run_ok(&format!(r#"{sweep} -o new --set placement.replicas.sets.0=["n1","n2","n4"]"#));
    dir.assert_exit("compare old new", 1, &["fewer racks, 1 instead of 2", "racks with copies 3 2"]);
}

/// Each node has one token, and the tokens of a group of three are adjacent. Only two of the six ranges hold data.
#[test]
fn nines_ignores_ranges_without_data() {
    let tokens = json!({ "n1": [0], "n2": [1], "n3": [2], "n4": [1_i64 << 62], "n5": [(1_i64 << 62) + 1], "n6": [(1_i64 << 62) + 2] });
    let file = json!({ "version": 2, "cluster": { "nodes": 6, "ring": { "tokens": tokens } },
        "failures": { "burst": { "afr": 1, "share": 0.01, "replaced_after": "1h" }, "data": "1TB" } });
    let nines = scenario(&file, &Policies::default()).nines().unwrap();
    let risk = nines.settings().next().unwrap().any_loss().unwrap().value;
    assert!((risk / 2e-6 - 1.0).abs() < 0.01, "{risk}");
}

#[test]
fn comparison_knows_the_racks_of_a_policy() {
    // Nodes 0 and 3 share a rack, as do 1 and 4. Both lists span all three racks.
    let mut file = file(json!("policy:mine"), json!([]));
    file["duration"] = json!("100ms");
    file["settle"] = json!("0s");
    file["cluster"]["nodes"] = json!(7);
    file["cluster"]["racks"] = json!(3);
    file["cluster"]["replication"] = json!({ "n": 5, "r": 3, "w": 3 });
    let [old, new] = [[0, 3, 1, 4, 2], [0, 3, 6, 1, 2]]
        .map(|list| scenario(&file, &policy(move |request| vec![list.map(NodeId).into(); request.partitions])));
    let runs = old.run().unwrap().compare(&new.run().unwrap()).unwrap();
    let sweeps = old.seeds(2).sweep().unwrap().compare(&new.seeds(2).sweep().unwrap()).unwrap();
    for changes in [runs, sweeps] {
        let row = changes.rows.iter().find(|row| row.measure == "racks waited for").unwrap();
        assert_eq!((row.old, row.new, changes.status()), (Some(2.0), Some(1.0), Status::Violated));
    }
}
