//! Tests that `-o` replaces only a file of the kind being written, and a default name only this program's output.

use crate::common::folder;

const SCENARIO: &str = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 },
  "clients": [{ "arrival": { "trace": { "file": "trace.csv" } } }] }"#;
const TRACE: &str = "at_ms,op,key\n0,put,a\n50,get,a\n";
const MINE: &str = "timestamp,op,latency_ms\n1,read,3.6\n";

#[test]
#[ignore = "slow"]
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

#[test]
#[ignore = "slow"]
fn default_name_replaces_only_own_output() {
    const PAGE: &[u8] = b"<!doctype html>\n<html lang=\"en\">\n<head>\n<title>Mine</title>\n";
    const SVG: &[u8] = br#"<svg xmlns="http://www.w3.org/2000/svg" width="9"></svg>"#;
    const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x01\0\0\0\x01\x08\x06\0\0\0";
    let dir = folder(&[("s.json", SCENARIO), ("trace.csv", TRACE)]);
    dir.run_ok("run s.json -o r");
    dir.run_ok("sweep s.json --axis r=1,2 --seeds 1 -o sweep");
    let cases: [(&str, &str, &[u8]); 12] = [
        ("report r", "r.html", PAGE),
        ("report sweep", "report.html", PAGE),
        ("report r --playback", "r-playback.html", PAGE),
        ("report r --playback -o named.html", "named-playback.html", PAGE),
        ("trace s.json --format html", "s-1.html", PAGE),
        ("plot r --figure timeline --format svg", "figures/run-1-timeline.svg", SVG),
        ("plot r --figure timeline --format svg -o paper", "paper/run-1-timeline.svg", SVG),
        ("plot r --figure timeline --format png", "figures/run-1-timeline.png", PNG),
        ("plot r --figure timeline --format pdf", "figures/run-1-timeline.pdf", b"%PDF-1.4\n1 0 obj\n<< >>\n"),
        ("plot r --figure timeline --format csv", "figures/run-1-timeline.csv", MINE.as_bytes()),
        ("plot sweep --y get.count --format markdown", "figures/get-count-table.md", b"| a |\n| - |\n"),
        ("plot sweep --y get.count --format latex", "figures/get-count-table.tex", b"% Notes\n"),
    ];
    for (command, name, content) in cases {
        dir.write(name, content);
        dir.assert_exit(command, 2, &[name]);
        assert_eq!(std::fs::read(dir.join(name)).unwrap(), content, "{command}");
        dir.run_ok(&format!("{command} --force"));
        dir.run_ok(command);
    }

    dir.write("r.html", PAGE);
    dir.run_ok("report r -o r.html");
    assert!(dir.read("r.html").len() > PAGE.len());
}

#[test]
fn fit_replaces_only_its_own_figure() {
    let scenario =
        r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "5000/s" }] }"#;
    let place = crate::common::folder(&[("s.json", scenario), ("m.csv", "quantile,get_ms\n0.5,2\n")]);
    place.run_ok("fit s.json --measured m.csv");
    place.run_ok("fit s.json --measured m.csv");
    place.write("s-compared.svg", "<svg/>");
    place.assert_refused("fit s.json --measured m.csv", 4, "--force");
    assert_eq!(place.read("s-compared.svg"), "<svg/>");
}
