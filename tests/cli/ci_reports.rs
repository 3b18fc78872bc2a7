//! Tests that the Markdown and JUnit reports of each command agree with its exit status.

use std::process::Command;

use crate::commands::compare::compare_fixture;
use crate::common::{Folder, combined_output, status, tested_program, text};

/// Runs a shell script, and returns its exit status and output.
pub fn run_shell(folder: &Folder, script: &str) -> (i32, String) {
    let script = format!("PATH=$PROGRAMS:$PATH\n{script}");
    let mut bash = Command::new("bash");
    bash.args(["-ec", &script]).current_dir(folder.path()).env("PROGRAMS", tested_program().parent().unwrap());
    let output = bash.output().expect("bash starts");
    (status(&output), combined_output(&output))
}

#[test]
#[ignore = "slow"]
fn markdown_and_junit_reports_agree_with_the_exit_status() {
    let folder = compare_fixture("calm");
    let axis = r#"--set sweep.axes=[{"name":"r","path":"cluster.replication.r","values":[1,2]}]"#;
    for (command, expected) in [
        (r#"run s.json -o a --set expect=[{"metric":"get.count","at_least":1}]"#, 0),
        (r#"run s.json -o b --set expect=[{"metric":"get.count","equals":0}]"#, 1),
        ("sweep s.json -o c --seeds 5 --require get.latency.p9999<1s", 3),
        ("sweep s.json -o d --seeds 5 --require get.latency.p50<1ms --set cluster.replication.r=2", 1),
        (&format!("choose s.json --budget 5 --require stale.reads<=0 {axis}"), 0),
        ("choose s.json -o e --budget 5 --require get.latency.p50<1us", 1),
        ("compare c c", 0),
        ("compare c d", 1),
        ("compare a d", 3),
        ("compare c missing", 2),
        ("sweep s.json --dry-run", 2),
        ("drill missing.json", 2),
    ] {
        let [xml, markdown] = ["junit", "markdown"].map(|format| {
            let output = folder.run(&format!("{command} --format {format}"));
            assert_eq!(status(&output), expected, "{command}: {}", combined_output(&output));
            text(&output.stdout)
        });
        // A failure outranks an error, as the exit status 1 outranks 3.
        let worst = ["<failure ", "<error "].into_iter().position(|element| xml.contains(element));
        assert_eq!(worst, [None, Some(0), Some(1), Some(1)][expected as usize], "{command}: {xml}");
        assert!(xml.contains("<testcase ") && xml.contains(&dynamo_sim::program()), "{xml}");
        assert!(xml.lines().filter(|line| line.contains("<test")).all(|line| line.contains(" time=")), "{xml}");
        assert!(
            markdown.starts_with(["### ✅", "### ❌", "### ❌", "### ⚠️"][expected as usize]),
            "{command}: {markdown}"
        );
    }
    let (stale, xml) =
        (&folder.json("a/summary.json")["metrics"]["stale.reads"], folder.run_ok("run s.json --format junit"));
    assert!(xml.contains(r#"name="harm: stale reads""#) && xml.contains(&format!("{stale} stale reads")), "{xml}");
    let xml = text(&folder.run("sweep s.json -o f --seeds 7..8 --require get.count<1 --format junit").stdout);
    assert!(xml.contains(r#"<failure message="seed 7: "#), "{xml}");
    let command = &xml[xml.find("dynamo-sim replay f/").unwrap()..xml.find("</failure>").unwrap()];
    assert!(run_shell(&folder, command).1.contains(&folder.table("f/runs.csv")[0]["digest"]));
}
