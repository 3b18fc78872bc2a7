//! Tests arguments as Windows shells pass them: wildcards are not expanded, and `cmd` keeps single quotes.

use crate::common::{Folder, folder, json_files, scenario_text};

fn project() -> Folder {
    let scenario = scenario_text("folders/small").replace(r#""1s""#, r#""200ms""#);
    folder(&[("s[1]/b.json", &scenario), ("s[1]/a.json", &scenario), ("s[1]/.hidden.json", "{")])
}

#[test]
fn wildcards_expand_in_every_command() {
    let folder = project();
    for command in ["validate", "run", "check --as-is --seeds 1"] {
        let spelled_out = folder.run_ok(&format!("{command} s[1]/a.json s[1]/b.json"));
        for pattern in ["s[1]/*.json", "'s[1]/?.json'"] {
            assert_eq!(folder.run_ok(&format!("{command} {pattern}")).replace('\\', "/"), spelled_out);
        }
    }
    for shard in ["1/2", "2/2"] {
        folder.run_ok(&format!("sweep s[1]/a.* --seeds 2 --shard {shard}"));
    }
    folder.run_ok("merge s[1]/a.json results/a/shard-*");
    folder.assert_exit("replay 'results/a/run-1'", 0, &["Reproduced"]);
    folder.assert_refused("run s[1]/*.jsn", 2, "s[1]/*.jsn");
}

#[test]
fn wildcard_excludes_files_written_by_same_command() {
    let folder = project();
    // With a node count instead of names, `--test` would also try each test on two larger clusters.
    let options = r#"--exhaustive --faults 0 --set r=1 --set expect=["stale.reads=0"] --test
        --set cluster.nodes=["n1","n2","n3"]"#;
    folder.assert_exit(&format!("check s[1]/*.json {options} -o s[1]"), 1, &["2 violated", "b-stale-reads.json"]);
    assert_eq!(json_files(folder.join("s[1]")).len(), 3 + 2);
}

#[test]
#[cfg(unix)]
fn existing_file_with_wildcard_name_is_not_expanded() {
    let folder = project();
    folder.write("s[1]/*.json", folder.read("s[1]/a.json"));
    assert!(!folder.assert_exit("validate s[1]/*.json", 0, &[]).contains("a.json"));
}

#[test]
fn wildcard_matches_hidden_directory_only_after_literal_dot() {
    let scenario = scenario_text("folders/small");
    let folder = folder(&[("s/new/a.json", &scenario), ("s/.old/b.json", &scenario), ("s/.old/.git/c.json", "{")]);
    for pattern in ["s/*/*.json", "./s/../s/*/*.json", "s/**/*.json"] {
        assert!(!folder.assert_exit(&format!("validate {pattern}"), 0, &["a.json"]).contains("b.json"), "{pattern}");
    }
    for pattern in ["s/.old/*.json", "s/.o*/*.json", "s/.old/**/*.json"] {
        folder.assert_exit(&format!("validate {pattern}"), 0, &["b.json"]);
    }
}
