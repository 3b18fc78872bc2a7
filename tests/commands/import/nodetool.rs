//! Tests `import` of `nodetool` output.

use dynamo_sim::ring::{Layout, shares_any};
use serde_json::{Value as Json, json};

use super::{TABLE, cluster, finding_text, fixture, import, racks, scenario_tree, try_import};
use crate::common::{assert_has_all, config};

#[test]
fn each_row_is_imported_or_reported() {
    assert_eq!(racks(&fixture("status-stopped.txt")), "a b c a");
    assert_eq!(racks(&fixture("status-remarks.txt")), "a a a");
    assert_eq!(racks(&fixture("zero-token-node.txt")), "a b c");
    assert_eq!(import(&[&fixture("zero-token-node.txt")]).not_simulated()[0].source, "f:9");
    let names = ["analytics", "app"].map(|end| format!("aws-eu-central-1-production-{end}"));
    assert_eq!(cluster(&[&fixture("status-long-names.txt")])["regions"], json!(names));
    let error = try_import(&[&fixture("status-stopped.txt").replace("DS ", "down ")], |_| ()).unwrap_err();
    assert!(error.starts_with("f:8: invalid row"), "{error}");
    let error = try_import(&[&fixture("status-stopped.txt").replace("Rack", "Rack production")], |_| ()).unwrap_err();
    assert!(error.starts_with("f:6:") && error.contains("unknown column after `Rack`"), "{error}");
}

#[test]
fn partition_size_is_not_used_as_write_size() {
    let size = |given: Option<&str>| {
        let import =
            try_import(&[&fixture("wide-partitions.txt")], |options| options.value_size = given.map(String::from));
        scenario_tree(&import.unwrap())["clients"][0]["value_size"].take()
    };
    assert_eq!([size(None), size(Some("200B"))], [Json::Null, json!("200B")]);
}

#[test]
fn status_gives_data_size_and_token_ownership() {
    let shares = [49.1, 50.9, 55.0, 45.0, 50.0, 50.0];
    let row = |(index, share): (usize, &f64)| format!("UN 192.0.2.{index} 500 GiB 16 {share:.1}% id r{}\n", index / 2);
    let rows: String = shares.iter().enumerate().map(row).collect();
    let import = import(&[&format!("Datacenter: a\n-- Address Load Tokens Owns (effective) Host ID Rack\n{rows}")]);
    // Six nodes with 500 GiB each hold three replicas, so one replica has 1000 GiB, or about 1070 GB.
    assert_eq!(scenario_tree(&import)["cluster"]["data"], "1070GB");
    let twice =
        import.scenario().set("failures", r#"{ "machine": { "afr": 0.1, "back_after": "1h" }, "data": "1TB" }"#);
    let problems = twice.unwrap().validate().expect_err("the two sizes differ").problems();
    assert_eq!(problems[0].path, "failures.data");
    assert_has_all(&problems[0].message, &["`cluster.data`"]);
    let ring = config(import.scenario_json(), &[], 7).ring;
    let layout = Layout::new(ring.clone()).with_copies_per_region(&[3]);
    let actual = shares_any(&layout, &layout.initial_ring(&ring.initial_members), 3);
    assert!(
        layout.segments() == 96
            && actual.iter().zip(shares).all(|(actual, share)| (100.0 * actual - share).abs() < 0.05),
        "{actual:?}"
    );
}

#[test]
fn log_prefixes_before_nodetool_output_are_ignored() {
    let clean = fixture("status-two-centres.txt");
    let renamed = clean.replace("dc1", "east").replace("dc2", "west");
    assert_eq!(cluster(&[&fixture("status-with-timestamps.txt")]), cluster(&[&renamed]));
    let prefixed = |prefix: &str, text: &str| String::from_iter(text.lines().map(|line| format!("{prefix} {line}\n")));
    let unknown = "Jan  1 10:00:00 db1 sh[7]:";
    for prefix in [unknown, "db1:", "[pod/db-0/cassandra]", "2025-01-01T10:00:00+01:00 stdout F"] {
        assert_eq!(cluster(&[&prefixed(prefix, &clean)]), cluster(&[&clean]), "{prefix}");
    }
    // Prefixed text that cannot be parsed is either an error or listed in the report.
    let error = try_import(&[&clean, &prefixed(unknown, clean.lines().last().unwrap())], |_| ()).unwrap_err();
    assert!(error.contains("without a header"), "{error}");
    let header_line = (clean.lines().count() + 2).to_string();
    let both = import(&[&(clean + &prefixed(unknown, TABLE))]);
    assert_has_all(finding_text(both.not_simulated(), "not understood"), &[header_line.as_str()]);
}

#[test]
fn status_and_ring_assign_same_node_names() {
    let status = |rows: &[(&str, &str)]| {
        let table = |(name, address): &(&str, &str)| format!("UN {address} 1 GiB 1 ? id {name}\n");
        let region_rows = |name: &str| String::from_iter(rows.iter().filter(|row| row.0 == name).map(table));
        let header = "-- Address Load Tokens Owns Host ID Rack";
        format!("Datacenter: a\n{header}\n{}Datacenter: b\n{header}\n{}", region_rows("a"), region_rows("b"))
    };
    let machines = [("b", "192.0.2.2"), ("a", "192.0.2.10"), ("b", "192.0.2.1"), ("a", "192.0.2.9")];
    let row = |(token, (name, address)): (usize, &(&str, &str))| {
        format!("{address} {name} {name} Up Normal 1 GiB ? {token}\n")
    };
    let rows = String::from_iter(machines.iter().enumerate().map(row));
    let ring = format!("Address DC Rack Status State Load Owns Token\n{rows}");
    let [from_status, from_ring] = [status(&machines), ring].map(|text| scenario_tree(&import(&[&text])));
    let addresses = json!({ "n1": "192.0.2.9", "n2": "192.0.2.10", "n3": "192.0.2.1", "n4": "192.0.2.2" });
    assert_eq!([&from_status["addresses"], &from_ring["addresses"]], [&addresses; 2]);
    assert_eq!(from_status["cluster"]["nodes"], from_ring["cluster"]["nodes"]);
    assert_eq!(from_ring["cluster"]["ring"]["tokens"], json!({ "n1": [3], "n2": [1], "n3": [2], "n4": [0] }));
}

#[test]
fn local_levels_warn_if_replication_ignores_data_centres() {
    let schema = "CREATE KEYSPACE app WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};";
    let dir = crate::common::folder(&[("status.txt", super::STATUS), ("schema.cql", schema)]);
    let command = "import status.txt schema.cql --force";
    // West has two members, which may hold two of the three replicas.
    dir.assert_exit(&format!("{command} --level local_quorum"), 0, &["Warnings", "2 replicas in East", "1 of its 3"]);
    dir.assert_exit(&format!("{command} --write-level local_one"), 0, &["1 replica in west", "0 of its 3"]);

    for options in ["--level quorum", "--level local_quorum --copies 2"] {
        assert!(!dir.assert_exit(&format!("{command} {options}"), 0, &[]).contains("Warnings"), "{options}");
    }
}

#[test]
fn forced_line_breaks_are_ignored_and_garbled_headings_refused() {
    let clean = fixture("status-stopped.txt");
    for mark in ["\\", "<br>", " <br />"] {
        assert_eq!(racks(&clean.replace('\n', &format!("{mark}\n"))), racks(&clean), "{mark}");
    }
    for (open, close) in [("<pre>", "</pre>"), ("<pre><code>", "</code></pre>"), ("```\n", "```")] {
        assert_eq!(racks(&format!("{open}{}{close}", clean.trim_end())), racks(&clean), "{close}");
    }
    for heading in ["Rack*", "**Rack**", "RACK"] {
        let error = try_import(&[&clean.replace("Rack", heading)], |_| {}).err().unwrap();
        assert_has_all(&error.to_string(), &[heading, "`Rack`"]);
    }
}

#[test]
fn machine_that_is_listed_twice_is_refused() {
    let table = |centre: &str, rows: [(&str, &str); 2]| {
        let rows = rows.map(|(address, id)| format!("UN {address} 1 GiB 16 ? {} r1\n", id.replace('#', UUID_START)));
        format!("Datacenter: {centre}\n-- Address Load Tokens Owns Host ID Rack\n{}", rows.concat())
    };
    const UUID_START: &str = "00000000-0000-4000-8000-00000000000";
    let nodes = [("192.0.2.1", "#1"), ("192.0.2.2", "#2")];
    let without_ids = [("192.0.2.1", "id"), ("192.0.2.2", "id")];
    let redacted = [("x.x.x.1", "id"), ("x.x.x.2", "id")];
    let placeholders = [("192.0.2.1", "#0"); 2];
    for (first, second, node_count) in [
        (nodes, nodes, None),
        (nodes, without_ids, None),
        (nodes, [("192.0.2.8", "#8"), ("192.0.2.9", "#2")], None),
        (nodes, [("192.0.2.1", "#3"), ("192.0.2.2", "#4")], None),
        (redacted, redacted, Some(4)),
        (placeholders, placeholders, Some(4)),
    ] {
        let dir = crate::common::folder(&[("f", &(table("a", first) + &table("b", second)))]);
        let command = "import f --copies 1 -o c.json";
        match node_count {
            None => dir.assert_refused(command, 2, "listed at f:"),
            Some(count) => {
                dir.run_ok(command);
                assert_eq!(config(&dir.read("c.json"), &[], 1).ring.nodes.len(), count, "{second:?}");
            }
        }
    }
}

#[test]
fn tail_of_scylladb_extends_beyond_the_maximum_of_its_sample() {
    let table = "Percentile SSTables Read Latency\n50% 1 200\n99% 1 2000\nMin 1 9\nMax 1 3000\n";
    let dir = crate::common::folder(&[("f", table)]);
    dir.assert_exit("import f --store scylladb -o c.json", 0, &["256"]);
    let points = dir.json("c.json")["cluster"]["storage"]["read"]["quantiles"]["points"].take();
    // The tail falls from 1/100 to 1/257 over 1 ms, and so to 1/1000 after another ln(1000/257) / ln(2.57) = 1.439 ms.
    assert_eq!([&points[3], &points[5]], [&json!([0.996, "3ms"]), &json!([0.999, "4.439ms"])]);
}

#[test]
fn shares_of_a_table_with_missing_rows_do_not_give_the_replication_factor() {
    let rows: String = (1..=4).map(|host| format!("UN 192.0.2.{host} 600 GiB 16 25.0% id r1\n")).collect();
    let table = format!("Datacenter: a\n-- Address Load Tokens Owns (effective) Host ID Rack\n{rows}");
    for (last_line, replicas, is_assumed) in
        [("", 1, false), ("...", 3, true), ("[…]", 3, true), ("... (2 more nodes)", 3, true)]
    {
        let import = import(&[&format!("{table}{last_line}\n")]);
        assert_eq!(config(import.scenario_json(), &[], 1).ring.replicas, replicas);
        assert_eq!(import.assumed().iter().any(|finding| finding.subject == "copies"), is_assumed);
    }
}

const THREE_NODES: &str = "Datacenter: East
--  Address       Load     Tokens  Owns (effective)  Host ID                               Rack
UN  198.51.100.1  1.2 GiB  8       100.0%            00000000-0000-4000-8000-00000000000a  1a
UN  198.51.100.2  1.2 GiB  8       100.0%            00000000-0000-4000-8000-00000000000b  1b
UN  198.51.100.3  1.2 GiB  8       100.0%            00000000-0000-4000-8000-00000000000c  1c
";

#[test]
fn ascii_row_appended_to_utf16_is_refused() {
    let row = "UN  198.51.100.4  1.2 GiB  8       100.0%            00000000-0000-4000-8000-00000000000d  1d\n";
    let folder = crate::common::folder(&[]);
    for appended in [row.to_string(), format!(" {row}")] {
        let mut bytes: Vec<u8> = format!("\u{feff}{THREE_NODES}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        bytes.extend(appended.bytes());
        folder.write("status.txt", bytes);
        folder.assert_refused_with("import status.txt", 2, &["status.txt", "line 6"]);
    }
}

#[test]
fn one_rack_is_an_assumption_if_the_rack_column_is_cut_off() {
    let cut = Vec::from_iter(THREE_NODES.lines().map(|line| &line[..line.len().min(89)])).join("\n");
    let is_about_racks = |finding: &dynamo_sim::Finding| finding.subject.starts_with("racks");
    assert!(super::import(&[&cut]).assumed().iter().any(is_about_racks));
    assert!(!super::import(&[THREE_NODES]).assumed().iter().any(is_about_racks));
}
