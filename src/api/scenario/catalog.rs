//! The built-in example scenarios, embedded from `scenarios/`.

use dynamo_sim_scenario::source::Memory;

/// A file's stem (its name without `.json`) and text.
type ExampleFile = (&'static str, &'static str);

macro_rules! by_purpose {
    ($($purpose:literal: $($stem:literal)*;)*) => {
        &[$(($purpose, &[$(($stem, include_str!(concat!("../../../scenarios/", $stem, ".json")))),*])),*]
    };
}

const CATEGORIES: &[(&str, &[ExampleFile])] = by_purpose! {
    "Getting started":
        "tour" "quickstart" "smallest" "curves" "nrw-tradeoff" "chaos" "cart-split-brain" "node-dies";
    "Cookbook examples":
        "three-zones" "zone-down" "lost-updates" "without-anti-entropy" "one-write" "three-regions"
        "tokens-and-repair" "racks-and-regions" "riak-allow-mult" "fan-out" "anti-entropy-periods";
    "A real cluster and its measurements":
        "garage";
    "Faults under load":
        "black-friday" "rack-loss" "rack-cut" "join-under-load" "replace-under-load" "join-waits-for-the-disk"
        "rebuild-waits-for-the-disk" "one-way-cut" "seeds-heal-split-ring";
    "Counterexamples":
        "ce-1-new-old-inversion" "ce-2-failed-write-visible" "ce-3-sloppy-stale-after-ack"
        "ce-4-quorum-member-loses-disk" "ce-5-skewed-clock" "ce-6-same-coordinator" "ce-7-read-one-write-all"
        "ce-8-truncated-clock";
    "Other scripted scenarios":
        "hint-exercise" "hints-for-the-dead" "ring-example" "tombstone-forgotten" "tombstone-grace" "clock-divergence"
        "quorum-choice" "clock-set-back" "equal-stamps" "buffer-lost" "figure-3";
    "Comparing settings":
        "presets" "ablations" "slowest-replica" "e1-set-under-partition" "e4-sibling-explosion";
    "Options of individual mechanisms":
        "failure-detectors" "hint-limits" "hints-of-a-leaver" "hints-wake-up" "not-found-at-first"
        "unavailable-at-once" "waits-for-hints" "read-repair-modes" "write-buffer" "flushes-in-turn" "fast-reads"
        "background-work" "mixed-capacity" "stale-ring";
    "Tail latency and overload":
        "replica-selection" "retry-storm";
    "Clients and network":
        "ycsb" "retries" "trace-replay" "thin-pipe";
    "Curves with reference values":
        "pbs-lnkd-ssd" "pbs-lnkd-disk" "pbs-ymmr" "pbs-wan" "order-statistics" "phi-accrual" "figure-6"
        "figure-4" "gossip-rounds";
    "Experiments from the Dynamo paper": "paper-figure-4" "paper-figure-5" "paper-figure-6" "figure-8" "table-2" "paper-versions";
    "Random experiments to repeat with many seeds":
        "lww-skew" "check";
};

/// The data files that examples reference.
const DATA_FILES: &[(&str, &str)] = &[("trace-replay.csv", include_str!("../../../scenarios/trace-replay.csv"))];

fn files() -> impl Iterator<Item = &'static ExampleFile> {
    CATEGORIES.iter().flat_map(|(_, files)| *files)
}

/// Returns an example's name: the file stem without a numbered prefix such as `ce-3-`. Files keep the prefix because
/// users' commands contain their paths.
fn example_name(stem: &str) -> &str {
    let numbered = stem.strip_prefix("ce-").or_else(|| stem.strip_prefix('e')).and_then(|rest| rest.split_once('-'));
    numbered.filter(|(number, _)| number.parse::<u8>().is_ok()).map_or(stem, |(_, name)| name)
}

/// Returns the names of all examples, in alphabetical order.
pub(crate) fn names() -> impl Iterator<Item = &'static str> + Clone {
    let mut names: Vec<_> = stems().map(example_name).collect();
    names.sort_unstable();
    names.into_iter()
}

/// Returns the file stems of all examples, which [`find`] also accepts.
pub(crate) fn stems() -> impl Iterator<Item = &'static str> {
    files().map(|(stem, _)| *stem)
}

/// Returns each category with the names of its examples, starting with the introductory ones.
pub(crate) fn categories() -> impl Iterator<Item = (&'static str, Vec<&'static str>)> {
    CATEGORIES.iter().map(|(purpose, files)| (*purpose, files.iter().map(|(stem, _)| example_name(stem)).collect()))
}

/// Returns the earlier version of the built-in example `source` whose content is `text`. Returns `None` if `source` is
/// not an example, or if no release shipped that text for it.
pub(crate) fn find_earlier_version(source: &dyn dynamo_sim_scenario::source::Source, text: String) -> Option<Memory> {
    let hash = dynamo_sim_scenario::hash_data_file;
    let (stem, _) = files().find(|(_, text)| hash(text) == hash(source.text()))?;
    let line = format!("{stem} {:032x}", hash(&text));
    include_str!("earlier_examples.txt").lines().find(|entry| *entry == line)?;
    let mut earlier = Memory::new(source.stem(), &text);
    earlier.files = find(stem)?.files;
    Some(earlier)
}

/// Returns whether `text` is an unmodified example, ignoring line endings.
pub(crate) fn is_example(text: &str) -> bool {
    files().any(|(_, example)| example.lines().eq(text.lines()))
}

/// Looks up an example by name or file stem.
pub(crate) fn find(name: &str) -> Option<Memory> {
    let (_, text) = files().find(|(stem, _)| *stem == name || example_name(stem) == name)?;
    let mut example = Memory::new(name, text);
    let needed = DATA_FILES.iter().filter(|(file, _)| text.contains(&format!("\"{file}\"")));
    example.files = needed.map(|(file, text)| (file.to_string(), text.as_bytes().to_vec())).collect();
    Some(example)
}

/// Returns the source of the built-in profile.
pub(crate) fn profile() -> Memory {
    Memory::new(dynamo_sim_scenario::generate::BUILT_IN, include_str!("../../../scenarios/check.json"))
}

#[cfg(test)]
mod tests {
    use dynamo_sim_scenario::load;
    use dynamo_sim_scenario::source::Source;

    use super::*;

    #[test]
    fn example_includes_its_data_files() {
        let example = find("trace-replay").expect("it is there");
        assert_eq!(example.files.keys().collect::<Vec<_>>(), ["trace-replay.csv"]);
        assert!(load(&example, &[]).is_ok());
    }

    #[test]
    fn numbered_example_is_found_with_or_without_prefix() {
        for (stem, name) in [("ce-5-skewed-clock", "skewed-clock"), ("e4-sibling-explosion", "sibling-explosion")] {
            assert_eq!(find(stem).expect("it is there").text(), find(name).expect("it is there").text());
            assert!(names().any(|other| other == name) && names().all(|other| other != stem));
        }
        assert!(names().any(|name| name == "equal-stamps"));
        assert!(names().zip(names().skip(1)).all(|(previous, next)| previous < next), "no two have one name");
    }
}
