//! Tests `import` of YCSB workload files.

use super::*;

const HEAD: &str = "# A workload\nrecordcount=500\noperationcount=900\nworkload=site.ycsb.workloads.CoreWorkload\n";

fn clients(properties: &str) -> Json {
    tree(&import(&[&format!("{HEAD}{properties}")]))["clients"][0].take()
}

#[test]
fn an_update_is_a_put_and_a_read_modify_write_an_update() {
    for (properties, mix) in [
        ("", json!({ "get": 0.95, "put": 0.05 })),
        ("readproportion = 50\r\nupdateproportion: 50 \r\n", json!({ "get": 0.5, "put": 0.5 })),
        ("updateproportion 0\ninsertproportion=.05", json!({ "get": 0.95, "put": 0.05 })),
        ("readproportion=0.5\nupdateproportion=0\nreadmodifywriteproportion=0.5", json!({ "get": 0.5, "update": 0.5 })),
    ] {
        assert_eq!(clients(properties)["mix"], mix, "{properties}");
    }
}

#[test]
fn keys_sizes_and_threads_follow_the_properties() {
    let zipfian = clients("requestdistribution=zipfian\nfieldcount=4\nfieldlength=500\nthreadcount=8");
    let fields = ["keys", "scrambled", "value_size", "count", "arrival"].map(|name| &zipfian[name]);
    assert_eq!(json!(fields), json!([{ "zipf": { "count": 500 } }, true, "2kB", 8, "closed"]));
    let hot = clients("requestdistribution=hotspot\ntarget=300");
    assert_eq!(hot["keys"], json!({ "hot": { "count": 500, "hot": 100, "share": 0.8 } }));
    assert_eq!(hot["arrival"], json!({ "open": { "rate": "300/s" } }));
}

#[test]
fn the_latest_distribution_is_a_fixed_zipf_without_inserts() {
    let fixed = import(&[HEAD, "requestdistribution=latest"]);
    let group = &tree(&fixed)["clients"][0];
    assert_eq!(json!([group["keys"], group["scrambled"]]), json!([{ "zipf": { "count": 500 } }, null]));
    assert!(fixed.not_simulated().iter().all(|finding| finding.subject != "keys of updates"));
    let moving = clients("requestdistribution=latest\ninsertproportion=0.05");
    assert_eq!(moving["keys"], json!({ "latest": { "count": 500 } }));
}

#[test]
fn separators_may_be_mixed_and_properties_may_have_files_of_their_own() {
    let lines =
        [HEAD, "requestdistribution=hotspot", "hotspotdatafraction: 0.01", "hotspotopnfraction 0.99", "target: 5000"];
    let whole = lines.join("\n");
    let pasted = format!("{whole}\n{YAML}");
    for texts in [&lines[..], &[whole.as_str()], &[pasted.as_str()]] {
        let group = &tree(&import(texts))["clients"][0];
        assert_eq!(group["keys"], json!({ "hot": { "count": 500, "hot": 5, "share": 0.99 } }));
        assert_eq!(group["arrival"]["open"]["rate"], "5000/s");
    }
    assert_eq!(cluster(&[&pasted]), cluster(&[&whole, YAML]));
    let unused = import(&["target=5000\ntable: users\nhosts db1, \\\n  db2 db3"]);
    assert_eq!(text_of(unused.not_simulated(), "unused properties"), "table, hosts");
    assert!(text_of(import(&[HEAD, "scaling:\n  target: 80"]).not_simulated(), "skipped file").contains("recognised"));
    assert_eq!(clients("threadcount=2\ntarget=-1")["arrival"], "closed");
}

#[test]
fn backslashes_mean_what_they_mean_to_java() {
    for properties in [
        "record\\\n  count = 7\\\r\n\t0",
        "# no \\\n! no \\\nrecordcount=70",
        "folder=C\\:\\\\\nrecordcount=70",
        "recordcount=70\nnote=\\\nrecordcount=9",
        "recordcount=\\u0037\\0",
    ] {
        assert_eq!(clients(properties)["keys"]["uniform"]["count"], 70, "{properties}");
    }
}

#[test]
fn requests_go_to_the_inserted_range() {
    for (properties, keys) in [
        ("insertstart=100", json!({ "uniform": { "count": 400 } })),
        ("insertstart=450\ninsertcount=50", json!({ "uniform": { "count": 50 } })),
        ("insertcount=50\nrecordcount=0", json!({ "uniform": { "count": 50 } })),
        ("insertcount=50\nrequestdistribution=hotspot", json!({ "hot": { "count": 50, "hot": 10, "share": 0.8 } })),
        ("insertcount=50\nrequestdistribution=latest", json!({ "zipf": { "count": 500 } })),
    ] {
        assert_eq!(clients(properties)["keys"], keys, "{properties}");
    }
}

#[test]
fn consistency_levels_default_to_those_of_the_ycsb_bindings() {
    for (properties, option, levels) in [
        ("", None, ["quorum", "quorum"]),
        ("", Some("two"), ["two", "two"]),
        ("cassandra.readconsistencylevel=ALL", None, ["all", "quorum"]),
        ("scylla.local_dc=west", None, ["local_quorum", "local_quorum"]),
    ] {
        let texts = [SCHEMA, &format!("{HEAD}{properties}")];
        let import = try_import(&texts, |options| options.level = option.map(String::from)).unwrap();
        let replication = &tree(&import)["cluster"]["replication"];
        assert_eq!([&replication["r"], &replication["w"]], levels, "{properties}");
    }
    assert!(text_of(import(&[HEAD]).assumed(), "write level").contains("0.17.0 uses one"));
}

#[test]
fn a_workload_combines_with_cluster_files_and_options_override_it() {
    let session = format!("$ cat workload\n{HEAD}$ cat cassandra.yaml\n{YAML}");
    assert_eq!(cluster(&[&session, SCHEMA, STATUS]), cluster(&[HEAD, YAML, SCHEMA, STATUS]));
    let properties = "recordcount=70\ntarget=5\ncassandra.readconsistencylevel=ALL\ncassandra.password=secret\n";
    let import = try_import(&[STATUS, HEAD, properties], |options| options.rate = Some("20/s".into())).unwrap();
    let tree = tree(&import);
    assert_eq!(tree["clients"][0]["arrival"]["open"]["rate"], "20/s");
    assert_eq!(tree["clients"][0]["keys"]["uniform"]["count"], 70);
    assert_eq!(tree["cluster"]["replication"]["r"], "all");
    assert!(
        tree["origins"]["clients.app.keys"].is_null()
            && import.assumed().iter().all(|finding| finding.subject != "keys")
    );
    assert_eq!(text_of(import.not_simulated(), "unused properties"), "target, cassandra.password");
    assert_eq!(text_of(import.not_simulated(), "set again later"), "recordcount");
    assert!(!format!("{import:?}").contains("secret"));
}

#[test]
fn what_cannot_be_simulated_is_refused_with_line_and_name() {
    for property in [
        "scanproportion=0.95",
        "requestdistribution=exponential",
        "workload=site.ycsb.workloads.TimeSeriesWorkload",
        "readproportion=NaN",
        "readproportion=0\nupdateproportion=0",
        "threadcount=0",
        "recordcount=",
        "recordcount=\\u37",
        "insertstart=500",
        "insertcount=51\ninsertstart=450",
    ] {
        let error = try_import(&[&format!("{HEAD}{property}")], |_| ()).unwrap_err();
        assert!(error.contains(&format!("f:5: {}", property.split('=').next().unwrap())), "{error}");
    }
    folder(&[("workload", HEAD)]).refused("run workload", 2, "dynamo-sim import");
}

#[test]
fn a_count_may_have_any_spelling() {
    assert_eq!(clients("recordcount=1e4\nthreadcount=8.0"), clients("recordcount=10000\nthreadcount=8"));
}
