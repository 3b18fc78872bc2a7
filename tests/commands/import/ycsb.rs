//! Tests `import` of YCSB workload files.

use super::*;

const HEAD: &str = "# A workload\nrecordcount=500\noperationcount=900\nworkload=site.ycsb.workloads.CoreWorkload\n";

fn clients(properties: &str) -> Json {
    scenario_tree(&import(&[&format!("{HEAD}{properties}")]))["clients"][0].take()
}

#[test]
fn maps_update_to_put_and_read_modify_write_to_update() {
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
fn latest_distribution_without_inserts_is_fixed_zipf() {
    let fixed = import(&[HEAD, "requestdistribution=latest"]);
    let group = &scenario_tree(&fixed)["clients"][0];
    assert_eq!(json!([group["keys"], group["scrambled"]]), json!([{ "zipf": { "count": 500 } }, null]));
    assert!(fixed.not_simulated().iter().all(|finding| finding.subject != "keys of updates"));
    let moving = clients("requestdistribution=latest\ninsertproportion=0.05");
    assert_eq!(moving["keys"], json!({ "latest": { "count": 500 } }));
}

#[test]
fn accepts_mixed_separators_and_split_files() {
    let lines =
        [HEAD, "requestdistribution=hotspot", "hotspotdatafraction: 0.01", "hotspotopnfraction 0.99", "target: 5000"];
    let whole = lines.join("\n");
    let pasted = format!("{whole}\n{YAML}");
    for texts in [&lines[..], &[whole.as_str()], &[pasted.as_str()]] {
        let group = &scenario_tree(&import(texts))["clients"][0];
        assert_eq!(group["keys"], json!({ "hot": { "count": 500, "hot": 5, "share": 0.99 } }));
        assert_eq!(group["arrival"]["open"]["rate"], "5000/s");
    }
    assert_eq!(cluster(&[&pasted]), cluster(&[&whole, YAML]));
    let unused = import(&["target=5000\ntable: users\nhosts db1, \\\n  db2 db3"]);
    assert_eq!(finding_text(unused.not_simulated(), "unused properties"), "table, hosts");
    assert!(
        finding_text(import(&[HEAD, "scaling:\n  target: 80"]).not_simulated(), "skipped file")
            .contains("no supported content")
    );
    assert_eq!(clients("threadcount=2\ntarget=-1")["arrival"], "closed");
}

#[test]
fn backslash_escapes_follow_java_properties() {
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
fn consistency_levels_default_to_ycsb_bindings() {
    for (properties, option, levels) in [
        ("", None, ["quorum", "quorum"]),
        ("", Some("two"), ["two", "two"]),
        ("cassandra.readconsistencylevel=ALL", None, ["all", "quorum"]),
        ("scylla.local_dc=west", None, ["local_quorum", "local_quorum"]),
    ] {
        let texts = [SCHEMA, &format!("{HEAD}{properties}")];
        let import = try_import(&texts, |options| options.level = option.map(String::from)).unwrap();
        let replication = &scenario_tree(&import)["cluster"]["replication"];
        assert_eq!([&replication["r"], &replication["w"]], levels, "{properties}");
    }
    assert!(finding_text(import(&[HEAD]).assumed(), "write level").contains("0.17.0 uses ONE"));
}

#[test]
fn workload_combines_with_cluster_files_and_options() {
    let session = format!("$ cat workload\n{HEAD}$ cat cassandra.yaml\n{YAML}");
    assert_eq!(cluster(&[&session, SCHEMA, STATUS]), cluster(&[HEAD, YAML, SCHEMA, STATUS]));
    let properties = "recordcount=70\ntarget=5\ncassandra.readconsistencylevel=ALL\ncassandra.password=secret\n";
    let import = try_import(&[STATUS, HEAD, properties], |options| options.rate = Some("20/s".into())).unwrap();
    let tree = scenario_tree(&import);
    assert_eq!(tree["clients"][0]["arrival"]["open"]["rate"], "20/s");
    assert_eq!(tree["clients"][0]["keys"]["uniform"]["count"], 70);
    assert_eq!(tree["cluster"]["replication"]["r"], "all");
    assert!(
        tree["origins"]["clients.app.keys"].is_null()
            && import.assumed().iter().all(|finding| finding.subject != "keys")
    );
    assert_eq!(finding_text(import.not_simulated(), "unused properties"), "target, cassandra.password");
    assert_eq!(finding_text(import.not_simulated(), "set again later"), "recordcount");
    assert!(!format!("{import:?}").contains("secret"));
}

#[test]
fn unsupported_property_is_rejected_with_line_and_name() {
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
    folder(&[("workload", HEAD)]).assert_refused("run workload", 2, "dynamo-sim import");
}

#[test]
fn counts_accept_decimal_and_exponent_notation() {
    assert_eq!(clients("recordcount=1e4\nthreadcount=8.0"), clients("recordcount=10000\nthreadcount=8"));
}
