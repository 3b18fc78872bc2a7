//! The scenarios of `scenarios/`, which are part of the program.

use super::source::Memory;

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("../../scenarios/", $name)))),*] };
}

/// Scenarios and the files that they name, in alphabetical order.
const FILES: &[(&str, &str)] = files! {
    "ablations.json"
    "background-work.json"
    "black-friday.json"
    "buffer-lost.json"
    "cart-split-brain.json"
    "ce-1-new-old-inversion.json"
    "ce-2-failed-write-visible.json"
    "ce-3-sloppy-stale-after-ack.json"
    "ce-4-quorum-member-loses-disk.json"
    "ce-5-skewed-clock.json"
    "ce-6-same-coordinator.json"
    "ce-7-read-one-write-all.json"
    "ce-8-truncated-clock.json"
    "chaos.json"
    "check.json"
    "clock-divergence.json"
    "clock-set-back.json"
    "e1-set-under-partition.json"
    "e4-sibling-explosion.json"
    "equal-stamps.json"
    "failure-detectors.json"
    "fast-reads.json"
    "figure-4.json"
    "figure-6.json"
    "figure-8.json"
    "flushes-in-turn.json"
    "garage.json"
    "gossip-rounds.json"
    "hint-exercise.json"
    "hint-limits.json"
    "hints-for-the-dead.json"
    "hints-of-a-leaver.json"
    "hints-wake-up.json"
    "join-under-load.json"
    "join-waits-for-the-disk.json"
    "lost-updates.json"
    "lww-skew.json"
    "mixed-capacity.json"
    "node-dies.json"
    "not-found-at-first.json"
    "nrw-tradeoff.json"
    "one-way-cut.json"
    "one-write.json"
    "order-statistics.json"
    "pbs-lnkd-disk.json"
    "pbs-lnkd-ssd.json"
    "pbs-wan.json"
    "pbs-ymmr.json"
    "phi-accrual.json"
    "presets.json"
    "quickstart.json"
    "quorum-choice.json"
    "rack-cut.json"
    "rack-loss.json"
    "racks-and-regions.json"
    "read-repair-modes.json"
    "rebuild-waits-for-the-disk.json"
    "replace-under-load.json"
    "replica-selection.json"
    "retries.json"
    "retry-storm.json"
    "ring-example.json"
    "seeds-heal-split-ring.json"
    "slowest-replica.json"
    "smallest.json"
    "stale-ring.json"
    "table-2.json"
    "thin-pipe.json"
    "three-regions.json"
    "three-zones.json"
    "tokens-and-repair.json"
    "tombstone-forgotten.json"
    "tombstone-grace.json"
    "trace-replay.csv"
    "trace-replay.json"
    "unavailable-at-once.json"
    "waits-for-hints.json"
    "without-anti-entropy.json"
    "write-buffer.json"
    "zone-down.json"
};

/// The names of all examples.
pub fn names() -> impl Iterator<Item = &'static str> + Clone {
    FILES.iter().filter_map(|(file, _)| file.strip_suffix(".json"))
}

/// The example of this name.
pub fn find(name: &str) -> Option<Memory> {
    let (_, text) = FILES.iter().find(|(file, _)| file.strip_suffix(".json") == Some(name))?;
    let mut example = Memory::new(name, text);
    let is_needed = |file: &str| file != format!("{name}.json") && text.contains(&format!("\"{file}\""));
    let needed = FILES.iter().filter(|(file, _)| is_needed(file));
    example.files = needed.map(|(file, text)| (file.to_string(), text.as_bytes().to_vec())).collect();
    Some(example)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::load;

    #[test]
    fn an_example_has_the_files_that_it_names() {
        let example = find("trace-replay").expect("it is there");
        assert_eq!(example.files.keys().collect::<Vec<_>>(), ["trace-replay.csv"]);
        assert!(load(&example, &[]).is_ok());
    }
}
