//! Tests the GitHub workflow and the batch recipes in `examples/`, with mocks for Slurm and Kubernetes, and related CI
//! output.

use std::fs::remove_file;
use std::process::Command;

use crate::commands::compare::assert_none_worse;
use crate::common::{
    Folder, assert_same_files, combined_output, copy_fixtures, folder, read, root, status, tested_program,
};

const SCENARIO: &str = r#"{ "version": 1, "duration": "2s",
  "cluster": { "nodes": 3, "versioning": "dotted", "replication": { "r": 2, "w": 2, "quorum": "strict" } },
  "network": { "within_region": "20ms", "client": "1ms" }, "expect": [ { "metric": "lost.writes", "equals": 0 } ],
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "20/s" } }, "keys": { "uniform": { "count": 20 } }, "mix": { "write_then_read": 1 } } ] }"#;

/// Runs a script with `examples/RECIPE` as its `$0`. Returns its exit status and output.
fn run_shell(folder: &Folder, recipe: &str, script: &str) -> (i32, String) {
    let mut bash = Command::new("bash");
    // Unset the `GIT_*` variables. If the tests run in a git hook, they would point git to this repository.
    let script = format!("PATH=$PROGRAMS:$PATH; unset ${{!GIT_*}}\n{script}");
    bash.args(["-ec", &script]).arg(root().join("examples").join(recipe)).current_dir(folder.path());
    let output = bash.env("PROGRAMS", tested_program().parent().unwrap()).output().expect("bash starts");
    (status(&output), combined_output(&output))
}

/// Runs the workflow for a pull request that changes the shared base of two scenarios. Returns each step's exit status
/// and the job summary.
fn run_pull_request(base: Option<&str>, new: &str) -> (Vec<i32>, String) {
    let folder = folder(&[
        ("scenarios/steady.json", r#"{ "extends": "../cluster.json" }"#),
        ("scenarios/far.json", r#"{ "extends": "../cluster.json", "network": { "within_region": "30ms" } }"#),
    ]);
    base.inspect(|base| folder.write("cluster.json", base));
    let commit = "export GIT_CONFIG_GLOBAL=/dev/null; git init -q; git add .
        git -c user.name=test -c user.email=test@example.org commit -q --allow-empty -m change";
    assert_eq!(run_shell(&folder, "", commit).0, 0);
    folder.write("cluster.json", new);
    assert_eq!(run_shell(&folder, "", commit).0, 0);
    (run_workflow_steps(&folder, "SEEDS=5 FAULTS=0", |step| !step.contains("cargo")), folder.read("summary.md"))
}

/// Runs the workflow steps selected by `is_wanted`, and returns their exit statuses.
fn run_workflow_steps(folder: &Folder, extra_env: &str, is_wanted: fn(&&str) -> bool) -> Vec<i32> {
    let env = "BASE=cluster.json SCENARIOS=scenarios DRILLS=node-down=2s DRILL_SEEDS=5 RUNNER_TEMP=tmp GITHUB_STEP_SUMMARY=summary.md";
    let workflow = read("examples/github/cluster.yml");
    let bounds = workflow.lines().find_map(|line| line.strip_prefix("  DRILL_BOUNDS: ")).unwrap_or_default();
    let env = format!("{env} DRILL_BOUNDS='{bounds}'");
    let steps = workflow.split("run: |\n").skip(1).map(|rest| rest.split("\n      - ").next().unwrap());
    steps.filter(is_wanted).map(|step| run_shell(folder, "", &format!("{env} {extra_env}\n{step}")).0).collect()
}

#[test]
#[ignore = "slow"]
fn shrunk_regression_test_tracks_base_bug_in_workflow() {
    let folder = copy_fixtures(&["verdicts/ci"]);
    ["crash", "partition", "rolling", "steady"]
        .iter()
        .for_each(|name| remove_file(folder.join(&format!("scenarios/{name}.json"))).unwrap());
    let [good, buggy] = ["cluster.json", "cluster-buggy.json"].map(|name| folder.read(name));
    let checks = |base: &str, env: &str| {
        folder.write("cluster.json", base);
        run_workflow_steps(&folder, env, |step| step.contains("dynamo-sim check"))
    };
    // Neither this seed nor an exhaustive search without faults finds the bug.
    let quick = "SEEDS=2..2 FAULTS=0";
    assert_eq!(checks(&buggy, quick), [0, 0]);
    assert_eq!(checks(&buggy, "SEEDS=10..10 FAULTS=0"), [1, 0]);
    folder.run_ok("shrink scenarios/chaos.json --chaos --seed 10 --test -o scenarios/lost.json");
    assert_eq!(
        [&buggy, &good, &buggy].map(|base| checks(base, quick)),
        [[1, 0], [0, 0], [1, 0]],
        "{}",
        folder.read("summary.md")
    );
}

#[test]
#[ignore = "slow"]
fn workflow_passes_healthy_project_and_fails_sla_violation() {
    let step_statuses = |base: &str| {
        let folder = copy_fixtures(&["gates/project"]);
        folder.write("cluster.json", base);
        run_workflow_steps(&folder, "SCENARIOS=s SEEDS=5 FAULTS=1", |step| step.contains(r#""$SCENARIOS"/"#))
    };
    let healthy = read("tests/data/gates/project/cluster.json");
    assert_eq!(step_statuses(&healthy), [0, 0, 0]);
    assert_eq!(step_statuses(&healthy.replace("9ms", "90ms")), [1, 0, 0]);
}

#[test]
#[ignore = "slow"]
fn workflow_fails_pull_request_that_weakens_quorum() {
    let (statuses, summary) =
        run_pull_request(Some(SCENARIO), &SCENARIO.replace(r#""r": 2, "w": 2"#, r#""r": 1, "w": 1"#));
    assert_eq!(statuses, [0, 0, 1, 0, 0, 1, 1], "W=1 also loses writes with a disk: {summary}");
    assert!(summary.contains("### ❌ 2 scenarios: 2 worse."), "{summary}");
    for (row, verdict) in
        [("| stale reads |", "worse"), ("| get P50 |", "better"), ("| node-down: stale reads |", "worse")]
    {
        assert!(summary.lines().any(|line| line.starts_with(row) && line.contains(verdict)), "{row}\n{summary}");
    }
}

#[test]
#[ignore = "slow"]
fn workflow_passes_harmless_base_change() {
    let (statuses, summary) =
        run_pull_request(Some(SCENARIO), &SCENARIO.replace(r#""client": "1ms""#, r#""client": "900us""#));
    assert_eq!(statuses, [0; 7], "{summary}");
    assert_none_worse(&summary, 2);
}

#[test]
#[ignore = "slow"]
fn workflow_reports_missing_baseline_and_passes() {
    let (statuses, summary) = run_pull_request(None, SCENARIO);
    assert_eq!(statuses, [0; 7], "{summary}");
    assert!(summary.starts_with("The base branch has no cluster.json"), "{summary}");
    assert_eq!(summary.lines().filter(|line| line.starts_with("### ")).count(), 4, "{summary}");
}

#[test]
fn drill_step_fails_on_lost_acknowledged_writes() {
    // Updates of one key overlap, and last write wins keeps only one of them.
    for (versioning, status) in [("dotted", 0), ("last_write_wins", 1)] {
        let base = serde_json::json!({ "version": 2, "duration": "1s", "cluster": { "nodes": 3, "versioning": versioning },
            "network": { "client": "100ms" }, "clients": [{ "count": 2, "rate": "4/s", "keys": 1, "mix": { "update": 1 } }] });
        let folder = folder(&[("cluster.json", &base.to_string())]);
        assert_eq!(run_workflow_steps(&folder, "DRILL_SEEDS=1", |step| step.contains(r#"drill "$BASE""#)), [status]);
    }
}

#[test]
fn report_without_expectations_has_no_check_mark() {
    let folder = folder(&[("s.json", SCENARIO)]);
    assert!(folder.run_ok("run s.json --format markdown").starts_with("### ✅"));
    assert!(folder.run_ok("run s.json --format markdown --set expect=null -o untested").starts_with("### s\n"));
}

#[test]
fn policies_option_points_to_python_package() {
    for command in ["--policies mine.py run smallest", "run smallest --policies mine.py"] {
        folder(&[]).assert_refused(command, 2, "python -m dynamo_sim");
    }
}

/// Runs a recipe on a shortened `trade.json`, and asserts that it produces the same files as a local sweep.
fn run_recipe(recipe: &str, script: &str) -> Folder {
    let scenario = read("examples/trade.json").replace("500/s", "20/s").replace(r#""seeds": 10"#, r#""seeds": 2"#);
    let folder = folder(&[("trade.json", &scenario)]);
    let (status, output) = run_shell(&folder, recipe, script);
    assert_eq!(status, 0, "{output}");
    folder.run_ok("sweep trade.json -o local");
    assert_same_files(&folder.files("results/trade/sweep"), &folder.files("local"));
    folder
}

#[test]
#[cfg_attr(not(unix), ignore = "needs a shell")]
fn slurm_resubmission_passes_options_and_dependencies_to_merge_job() {
    let script = r#"
        squeue() { echo 7; }
        sbatch() {
          echo "$@" > last
          while [[ $1 == --* ]]; do [[ $1 == --array=* ]] && tasks=${1#*=}; shift; done
          for task in ${tasks//[,-]/ }; do SLURM_CPUS_PER_TASK=1 SLURM_ARRAY_TASK_ID=$task sh "$@" >&2; done
          echo '9;cluster'
        }
        SHARDS=2
        . "$0" trade.json --array=1
        . "$0" trade.json --array=2 --partition=all"#;
    let merge = run_recipe("slurm/submit.sh", script).read("last");
    assert!(merge.contains("--partition=all") && merge.contains("--dependency=afterany:7:9 "), "{merge}");
}

#[test]
#[cfg_attr(not(unix), ignore = "needs a shell")]
fn kubernetes_recipe_copies_scenario_in_and_results_out() {
    let script = r#"
        kubectl() {
          case $1 in
            apply) pod=$(sed -n 's/^ *- i=/i=/p'); for at in 0 1; do (cd work; JOB_COMPLETION_INDEX=$at sh -c "$pod"); done ;;
            cp) if [[ $2 == --* ]]; then cp -r "work/${3#*:}" "$4"; else cp "$2" "${3#*:/}"; fi ;;
            exec) (cd work; "${@:4}") ;;
            get) echo SuccessCriteriaMet Complete ;;
          esac
        }
        mkdir work
        SHARDS=2
        . "$0" image trade.json"#;
    run_recipe("kubernetes/run.sh", script);
}
