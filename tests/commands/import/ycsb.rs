//! Workload files of YCSB.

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
    assert_eq!(clients("requestdistribution=latest")["keys"], json!({ "latest": { "count": 500 } }));
}

#[test]
fn a_workload_stands_beside_a_cluster_and_yields_to_options() {
    let session = format!("$ cat workload\n{HEAD}$ cat cassandra.yaml\n{YAML}");
    assert_eq!(cluster(&[&session, SCHEMA, STATUS]), cluster(&[YAML, SCHEMA, STATUS]));
    let own = "recordcount=70\ntarget=5\ncassandra.readconsistencylevel=ALL\ncassandra.password=secret\n";
    let import = try_import(&[STATUS, HEAD, own], |options| options.rate = Some("20/s".into())).unwrap();
    let tree = tree(&import);
    assert_eq!(tree["clients"][0]["arrival"]["open"]["rate"], "20/s");
    assert_eq!(tree["clients"][0]["keys"]["uniform"]["count"], 70);
    assert_eq!(tree["cluster"]["replication"]["r"], "all");
    assert!(tree["origins"]["clients.app.keys"].is_null() && import.assumed().iter().all(|one| one.subject != "keys"));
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
    ] {
        let error = try_import(&[&format!("{HEAD}{property}")], |_| ()).unwrap_err();
        assert!(error.contains(&format!("f:5: {}", property.split('=').next().unwrap())), "{error}");
    }
    folder(&[("workload", HEAD)]).refused("run workload", 2, "dynamo-sim import");
}
