//! Tests that following the advice printed by `check` has the promised effect.

use serde_json::Value as Json;

use crate::common::advice::{CRASH, between, project};
use crate::common::{assert_has_all, assert_line, combined_output};

const CHECK: &str = "check x.json --set clients.app.rate=20/s";
const MORE_SEEDS: &str = "--seeds";

/// Runs `check` and returns its advice for each fault class that it did not try.
fn untried_faults(options: &str) -> Json {
    let report: Json =
        serde_json::from_str(&project().run_ok(&format!("{CHECK} --format json --set accept=no_faults {options}")))
            .unwrap();
    report["faults"]["not_tried"].clone()
}

#[test]
#[ignore = "slow"]
fn advice_for_untried_fault_enables_it() {
    for cause in [
        &format!("--set {CRASH}"),
        r#"--set chaos={"present":0,"down_at_once":0,"faults":["link"]}"#,
        r#"--set cluster.spares=2 --set chaos.present=1 --set script=[{"at":"1s","crash":"n7"}]"#,
    ] {
        for (fault, advice) in untried_faults(&format!("--seeds 1 {cause}")).as_object().unwrap() {
            let advice = advice.as_str().unwrap();
            let remedy = match advice.strip_prefix(r#"in "script": "#) {
                Some(step) => format!("--set script=[{}]", step.replace(' ', "")),
                None if advice.starts_with("--set") => advice.replace('\'', ""),
                None => continue,
            };
            if let Some(next) = untried_faults(&format!("--seeds 1 {cause} {remedy}"))[fault].as_str() {
                assert!(next.contains(MORE_SEEDS) || next.contains("no effect"), "{cause} {remedy}: {next}");
            }
        }
    }
}

#[test]
fn untried_default_fault_suggests_more_seeds_or_dropping_as_is() {
    assert_has_all(&untried_faults("--seeds 1 --as-is")["pause"].to_string(), &["omit --as-is"]);
    // A run cannot have all five classes if each of its faults lasts to the end.
    let long = ["crash", "pause", "slow", "cut", "link"].map(|class| format!("--set chaos.{class}.for=1h")).join(" ");
    assert_has_all(&untried_faults(&format!("--seeds 1 {long}")).to_string(), &[MORE_SEEDS]);
    assert!(!untried_faults(&format!("--seeds 30 {long}")).to_string().contains(MORE_SEEDS));
}

#[test]
fn exhausted_search_suggests_fewer_faults_or_larger_budget() {
    let folder = project();
    let search = r#"check x.json --exhaustive --set expect=["no_lost_acknowledged_writes"] --set chaos.wipe=off"#;
    let output = folder.assert_exit(&format!("{search} --budget 5"), 3, &[]);
    folder.run_ok(&format!("{search} --budget 5 {}", between(&output, "or use ", ".")));
    folder.assert_exit(&format!("{search} --faults 0 --budget 1"), 3, &["raise --budget"]);
}

#[test]
fn suggested_drill_covers_untried_rack_or_region_failure() {
    for (domain, cluster) in [
        ("rack", "--set cluster.racks=3"),
        ("region", r#"--set cluster.regions=["us","eu"] --set network.between_regions=5ms"#),
    ] {
        let options = format!("--seeds 1 --set cluster.nodes=6 {cluster}");
        let advice = untried_faults(&format!("{options} --as-is"))[domain].to_string();
        let drill = between(&advice, "use the ", " drill");
        project().assert_exit(&format!("drill x.json {drill} {options} --set clients.app.rate=5/s"), 0, &[drill]);
    }
}

#[test]
fn suggests_exhaustive_after_pass_and_shrink_after_failure() {
    let folder = project();
    let sloppy = format!(r#"{CHECK} --set expect=["read_your_writes"] --set chaos=off --set clients.app.keys=1"#);
    folder.assert_exit(&format!("{sloppy} --seeds 1"), 0, &["--exhaustive"]);
    folder.run_ok(&format!("{sloppy} --exhaustive --faults 0"));

    let failed = folder.run(r#"check x.json --seeds 3 --set r=1 --set w=1 --set expect=["read_your_writes"]"#);
    let reduce = between(&combined_output(&failed), "reduce  dynamo-sim ", "\n").replace('\'', "");
    folder.assert_exit(&format!("{reduce} --budget 5"), 0, &["read_your_writes"]);
}

#[test]
fn more_seeds_find_cause_of_rare_harm() {
    const UNKNOWN: &str = "unknown";
    const BRIEF_CRASH: &str = r#"--set script=[{"at":"1s","for":"200ms","crash":"n1"}]"#;
    let check = format!("{CHECK} --details --set w=3 --set cluster.replication.quorum=strict {BRIEF_CRASH}");
    assert_line(&project().run_expecting(&format!("{check} --seeds 1"), 0), &[UNKNOWN, "rare", MORE_SEEDS]);
    assert!(!project().assert_exit(&format!("{check} --seeds 20"), 0, &["Failed operations"]).contains(UNKNOWN));
}
