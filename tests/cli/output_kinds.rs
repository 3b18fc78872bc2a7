//! Tests that `-o` replaces only a file of the kind being written.

use crate::common::folder;

const SCENARIO: &str = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 },
  "clients": [{ "arrival": { "trace": { "file": "trace.csv" } } }] }"#;
const TRACE: &str = "at_ms,op,key\n0,put,a\n50,get,a\n";
const MINE: &str = "timestamp,op,latency_ms\n1,read,3.6\n";

#[test]
fn other_kind_of_file_is_replaced_only_with_force() {
    let dir = folder(&[("s.json", SCENARIO), ("trace.csv", TRACE)]);
    dir.run_ok("run s.json -o r");
    let figure = "plot r --figure timeline";
    let formats =
        ["csv", "svg", "html", "mermaid", "perfetto", "edn"].map(|name| format!("trace s.json --format {name}"));
    let mut commands = vec![("report r", "csv")];
    commands.extend(["csv", "svg", "png", "pdf"].map(|extension| (figure, extension)));
    commands.extend(formats.iter().map(|command| (command.as_str(), "out")));
    for (command, extension) in commands {
        let name = format!("mine.{extension}");
        for content in [MINE, SCENARIO, &SCENARIO.replacen(' ', "\n", 1)] {
            dir.write(&name, content);
            dir.assert_refused(&format!("{command} -o {name}"), 2, "--force");
            assert_eq!(dir.read(&name), content, "{command}");
        }
        dir.run_ok(&format!("{command} -o {name} --force"));
        dir.run_ok(&format!("{command} -o {name}"));
    }
}

#[test]
fn input_of_the_run_is_never_replaced() {
    let dir = folder(&[("s.json", SCENARIO), ("trace.csv", TRACE)]);
    dir.run_ok("run s.json -o r");
    for command in ["plot r --figure timeline", "report r", "trace s.json --format csv"] {
        dir.assert_refused(&format!("{command} -o trace.csv --force"), 2, "trace.csv");
    }
    assert_eq!(dir.read("trace.csv"), TRACE);
}
