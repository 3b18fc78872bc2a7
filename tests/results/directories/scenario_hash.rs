//! Tests that the scenario hash ignores whitespace and comments.

use serde_json::Value as Json;
use xxhash_rust::xxh3::xxh3_128;

use super::edit;
use crate::common::{Folder, copy, edit_sealed_manifest, folder, released_path, replace_result_file};

const COMPACT: &str =
    r#"{"version":2,"about":"a b // c","duration":"50ms","cluster":{"nodes":3},"clients":[{"rate":"100/s"}]}"#;

const COMMENTED: &str = r#"// A small cluster.
{
  "version": 2, "about": "a b // c", /* short */ "duration": "50ms",

  "cluster": { "nodes": 3, },
  "clients": [ { "rate": "100/s" } ]
}
"#;

fn scenario_hash(folder: &Folder, arguments: &str) -> Json {
    folder.run_ok(&format!("run {arguments} -o out --force"));
    folder.json("out/manifest.json")["scenario_hash"].clone()
}

#[test]
fn hash_equals_hash_of_compact_json() {
    let folder = folder(&[]);
    let expected = format!("{:032x}", xxh3_128(COMPACT.as_bytes()));
    for text in [COMPACT, COMMENTED, &COMMENTED.replace('\n', "\r"), &format!("\u{feff}{COMMENTED}")] {
        folder.write("a.jsonc", text);
        assert_eq!(scenario_hash(&folder, "a.jsonc"), expected, "{text}");
    }
    for (old, new) in [("50ms", "51ms"), ("a b", "a  b"), ("a b", "ab"), ("// c", "// d")] {
        folder.write("a.jsonc", COMMENTED.replace(old, new));
        assert_ne!(scenario_hash(&folder, "a.jsonc"), expected, "{new}");
    }
}

#[test]
fn hash_ignores_whitespace_in_bases_and_overrides() {
    let folder = folder(&[("a.jsonc", COMPACT), ("child.json", r#"{"extends":"a.jsonc"}"#)]);
    let before = scenario_hash(&folder, "child.json");
    folder.write("a.jsonc", COMMENTED);
    edit(&folder, "child.json", ":", " :\n");
    assert_eq!(scenario_hash(&folder, "child.json"), before);

    let compact = scenario_hash(&folder, r#"a.jsonc --set cluster={"nodes":4}"#);
    let spaced = ["run", "a.jsonc", "--set", r#"cluster={ "nodes": 4 }"#, "-o", "spaced"];
    crate::common::run(&spaced, folder.path());
    assert_eq!(folder.json("spaced/manifest.json")["scenario_hash"], compact);
}

#[cfg(unix)]
#[test]
fn interrupted_sweep_merges_and_resumes_after_reformatting() {
    let folder = folder(&[("a.jsonc", COMPACT)]);
    let sweep = "sweep a.jsonc --seeds 100000 -j 1 -o out";
    super::interrupt(&folder, sweep);
    let journal = folder.read("out/journal.partial");
    folder.write("a.jsonc", COMMENTED);

    folder.run_ok("merge a.jsonc out --partial -o partial");
    assert_eq!(folder.table("partial/runs.csv").len(), journal.lines().count() - 1);

    let resumed = super::interrupt(&folder, &format!("{sweep} --resume"));
    assert_eq!(crate::common::status(&resumed), 130);
    assert!(folder.read("out/journal.partial").starts_with(&journal));
}

#[test]
fn finished_sweep_is_extended_after_reformatting() {
    let folder = folder(&[("a.jsonc", COMPACT)]);
    folder.run_ok("sweep a.jsonc --seeds 2");
    folder.write("a.jsonc", COMMENTED);
    folder.run_ok("sweep a.jsonc --seeds 3");
    assert_eq!(folder.table("results/a/sweep/runs.csv").len(), 3);
}

#[test]
fn results_with_verbatim_text_hash_are_recognised() {
    let folder = folder(&[]);
    copy(&released_path("7936451"), folder.path());
    folder.run_ok("merge stored.json shard-1-of-2 shard-2-of-2 -o sweep");

    // Shards that were not recognised as merged would count as unfinished results.
    for name in ["shard-1-of-2", "shard-2-of-2", "sweep"] {
        copy(&folder.join(name), &folder.join(&format!("merged/{name}")));
    }
    folder.run_ok("compare merged merged");
}

#[test]
fn nines_result_with_legacy_hash_is_replaced_without_force() {
    let text = COMMENTED.replace(
        r#""version": 2,"#,
        r#""version": 2, "failures": { "disk": { "afr": 0.02, "replaced_after": "12h" }, "data": "1GB" },"#,
    );
    let earlier = format!(r#"{{ "scenario_hash": "{:032x}", "seed": 1 }}"#, xxh3_128(text.as_bytes()));
    folder(&[("a.jsonc", &text), ("out/nines.json", &earlier)]).run_ok("nines a.jsonc -o out");
}

#[test]
fn old_hash_that_covers_byte_order_mark_is_recognised() {
    let marked = format!("\u{feff}{COMPACT}");
    let folder = folder(&[("a.json", &marked)]);
    folder.run_ok("run a.json -o out");
    replace_result_file(&folder.join("out"), "scenario.json", &marked);
    let hash = format!("{:032x}", xxh3_128(marked.as_bytes()));
    edit_sealed_manifest(&folder.join("out"), |manifest| manifest["scenario_hash"] = hash.into());

    assert!(!folder.run_expecting("replay out", 0).contains("cannot be reconstructed"));
    folder.run_ok("run a.json -o out");
}
