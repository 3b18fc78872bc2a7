//! Tests how the latency breakdown is stored in result files, shards and journals.

use dynamo_sim_core::cluster::run;
use dynamo_sim_core::measure::TailRecorder;

use super::slow_disk;
use crate::common::{assert_same_files, combined_output, config};

#[test]
fn sweep_is_byte_identical_across_jobs_shards_and_resume() {
    let place = slow_disk();
    let options =
        r#"disk.json --show tail --set duration=11s --set cluster.storage.read={"exponential":{"mean":"1ms"}}"#;
    let sweep = format!("sweep {options} --seeds 4");
    place.run_ok(&format!("{sweep} --jobs 1 -o whole"));
    let whole = place.files("whole");
    assert_eq!(place.table("whole/tail.csv").iter().find(|row| row["window"] == "all").unwrap()["operations"], "880");

    place.run_ok(&format!("{sweep} --shard 1/2 -o one"));
    place.run_ok(&format!("{sweep} --shard 2/2 -o two"));
    place.run_ok(&format!("merge {options} two one -o merged"));
    assert_same_files(&whole, &place.files("merged"));

    let journal = place.read("whole/journal.jsonl");
    place.write("resumed/journal.partial", String::from_iter(journal.split_inclusive('\n').take(2)));
    place.run_ok(&format!("{sweep} --jobs 3 --resume -o resumed"));
    assert_same_files(&whole, &place.files("resumed"));
}

#[test]
fn runs_without_breakdown_are_not_reused() {
    let place = slow_disk();
    place.run_ok("sweep disk.json --seeds 2 -o out");
    place.run_ok("sweep disk.json --seeds 3 --show tail -o out");
    assert_eq!(place.table("out/tail.csv").iter().find(|row| row["window"] == "all").unwrap()["operations"], "3000");

    place.run_ok("sweep disk.json --seeds 2 --shard 1/1 -o shard");
    place.assert_refused("merge disk.json shard --show tail", 2, "did not record tail");
}

#[test]
fn suggested_command_adds_only_the_breakdown() {
    let place = slow_disk();
    assert!(place.run_ok("run disk.json -o out").contains("--show tail"));
    let refusal = combined_output(&place.run("report out --text --show tail"));
    let (_, command) = refusal.split_once("to store it, run: dynamo-sim ").expect(&refusal);
    assert!(!place.run_ok(command).contains("--show tail"));

    let mut summary = place.json("out-more/summary.json");
    assert!(summary.as_object_mut().unwrap().remove("tail").is_some());
    assert_eq!(summary, place.json("out/summary.json"));
}

#[test]
fn recorded_size_at_most_doubles_for_tenfold_duration() {
    let text = r#"{ "version": 2, "cluster": { "nodes": 6 }, "clients": [ { "rate": "1000/s" } ] }"#;
    let [short, long] = ["5s", "50s"].map(|duration| {
        let config = config(text, &[("duration", duration)], 1);
        let mut recorder = TailRecorder::new(&config);
        let end = run(&config, &mut [&mut recorder]);
        let sums = recorder.finish(&config, &end);
        sums.groups
            .values()
            .flat_map(|group| group.buckets.values())
            .map(|bucket| bucket.component_times().len())
            .sum::<usize>()
    });
    assert!(short > 0 && long <= 2 * short, "{short} {long}");
}
