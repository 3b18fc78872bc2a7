//! What a sample cannot show does not pass in silence.

use super::field_file;

const P99: &str = "--require get.latency.p99<50ms --force";

/// Reads need all three copies, and the node has one of half of the keys.
#[test]
fn failures_in_a_sample_violate_a_percentile() {
    let says = ["long-outage", "of gets failed", "it allows 1%"];
    field_file("sampled-p99", 40).exits(&format!("drill x.json long-outage=2min {P99}"), 1, &says);
}

#[test]
fn a_percentile_needs_a_drill_at_full_load_and_names_the_others() {
    let folder = field_file("sampled-p99", 20);
    let drill =
        "drill x.json none=1s long-outage=10s --set cluster.replication.r=one --require get.latency.p50<50ms --force";
    folder.exits(drill, 3, &["long-outage", "a sample does not measure latency"]);
    folder.exits(&format!("{drill} node-slow=1s"), 0, &["not judged in long-outage"]);
}

#[test]
fn a_zero_in_a_sample_passes_only_if_it_is_guaranteed() {
    let (folder, run) = (field_file("sample-loss", 300), "run x.json --set sample=20 --force");
    let inconclusive = ["none seen in a sample", "sample=null"];
    for expectation in [r#""metric":"lost.writes","equals":0"#, r#""property":"no_lost_acknowledged_writes""#] {
        let run = format!("{run} --set duration=10s --set expect=[{{{expectation}}}]");
        folder.exits(&run, 3, &inconclusive);
        folder.ok(&format!("{run} --set cluster.versioning=dotted"));
    }
    // 900 operations without a failure show 99.7 %.
    folder.ok(&format!(r#"{run} --set expect=[{{"metric":"ops.success","at_least":0.99}}]"#));
    folder.exits(&format!(r#"{run} --set expect=[{{"metric":"ops.success","at_least":0.999}}]"#), 3, &inconclusive);
}

#[test]
fn a_drill_that_samples_by_itself_passes_on_a_zero_and_says_so() {
    let drill = "drill x.json none=1s long-outage=10s --require hints.dropped<=0";
    field_file("sampled-p99", 20).exits(drill, 0, &["none seen in a sample"]);
}
