//! Checks plurals and time units in user-facing text: help, the schema, example output and the manual.

use dynamo_sim_core::measure::humanize::{compact_number, duration_ms, percent};
use serde_json::Value as Json;

use crate::common::{combined_output, entries, folder, json_files, json_files_below, one_line, read, read_json, root};

/// Plural nouns that the program prints after a count, and that must not follow `1`.
const COUNTED_NOUNS: &str = "changes columns events expectations faults hints keys members messages nodes operations points \
                       ranges reads replicas requests runs seeds sessions settings siblings steps times trials writes";

fn trim_punctuation(word: &str) -> &str {
    word.trim_matches(|c: char| !c.is_alphanumeric())
}

/// Returns the wrong plurals and time units in `text`. Names in backticks are exempt, because users type them.
fn find_format_errors(text: &str) -> Vec<String> {
    let prose = text.replace("```", "");
    let prose: Vec<&str> = prose.split('`').step_by(2).collect();
    let prose = prose.join("CODE");
    let words: Vec<&str> = prose.split_whitespace().collect();
    let mut found = Vec::new();
    for (index, word) in words.iter().enumerate() {
        let rest = &words[index..];
        let mut report = |advice: &str| {
            found.push(format!(
                "\"{}\": {advice}",
                words[index.saturating_sub(3)..words.len().min(index + 6)].join(" ")
            ));
        };
        let noun = rest.iter().skip(1).find(|word| !["acknowledged", "failed", "lost", "more", "stale"].contains(word));
        let is_count = word.trim_start_matches('(') == "1" && !(index > 0 && ["=", "to"].contains(&words[index - 1]));
        if is_count
            && noun.is_some_and(|noun| {
                COUNTED_NOUNS.split(' ').any(|plural| trim_punctuation(noun).eq_ignore_ascii_case(plural))
            })
        {
            report("one is singular");
        }
        if word.trim_end_matches([',', ':', ';']).ends_with("000000ms") {
            report("use a unit that fits");
        }
    }
    found
}

#[track_caller]
fn assert_well_formatted(texts: impl IntoIterator<Item = (String, String)>) {
    let mut wrong = Vec::new();
    for (source, text) in texts {
        assert!(!text.is_empty(), "{source} has no text");
        wrong.extend(find_format_errors(&text).into_iter().map(|fault| format!("{source}: {fault}")));
    }
    wrong.dedup();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Runs each command and returns its output. Table cells are separated, so that a number is not mistaken for the count
/// of the words that follow it.
fn outputs(commands: impl IntoIterator<Item = String>) -> Vec<(String, String)> {
    let folder = folder(&[]);
    let output = |command: String| {
        let output = folder.run(&command);
        assert_ne!(output.status.code(), Some(2), "{command}: {}", combined_output(&output));
        (command, combined_output(&output).replace("  ", " | "))
    };
    commands.into_iter().map(output).collect()
}

#[test]
fn check_finds_wrong_plurals_and_time_units() {
    for wrong in ["missed 1 acknowledged writes,", "at 1860000.000000ms"] {
        assert_eq!(find_format_errors(wrong).len(), 1, "{wrong}");
    }
    assert_eq!(find_format_errors("Set `1 nodes`. With R = 1 reads are fast; 1 read, 11 reads."), [""; 0]);
}

#[test]
fn help_has_correct_plurals() {
    let help = one_line(&folder(&[]).run_ok("help"));
    let completions = folder(&[]).run_ok("completions elvish");
    let commands = completions.lines().filter_map(|line| line.trim().strip_prefix("&'dynamo-sim;")?.split_once('\''));
    let commands: Vec<&str> = commands.map(|(name, _)| name).filter(|name| !name.contains("help")).collect();
    assert!(commands.len() > 12 && commands.iter().all(|name| help.contains(name)), "{commands:?}");
    let lists = ["--help", "example --all", "list --marks"].map(String::from);
    assert_well_formatted(outputs(commands.iter().map(|name| format!("{name} --help")).chain(lists)));
}

fn collect_descriptions(schema: &Json, found: &mut Vec<(String, String)>) {
    found.extend(schema["description"].as_str().map(|text| ("the schema".into(), text.into())));
    let members = schema.as_object().into_iter().flat_map(|object| object.values());
    members.chain(schema.as_array().into_iter().flatten()).for_each(|inner| collect_descriptions(inner, found));
}

#[test]
fn schema_descriptions_have_correct_plurals() {
    let mut found = Vec::new();
    collect_descriptions(&dynamo_sim_scenario::schema(), &mut found);
    assert!(found.len() > 400, "{}", found.len());
    assert_well_formatted(found.into_iter().filter(|(_, text)| !text.is_empty()));
}

#[test]
fn example_descriptions_have_no_label_prefix_or_wrong_plurals() {
    let about = |file: &std::path::PathBuf| read_json(file)["about"].as_str().expect("it has one").to_string();
    for file in json_files(root().join("scenarios")) {
        let about = about(&file);
        let first = about.split(' ').next().unwrap_or_default();
        assert!(!(first.ends_with([':', ',']) && first.contains(|c: char| c.is_ascii_digit())), "{about}");
    }
    let all = json_files_below(root().join("scenarios"));
    assert_well_formatted(all.iter().map(|file| (file.display().to_string(), about(file))));
}

#[test]
#[ignore = "slow"]
fn example_output_has_correct_plurals_and_units() {
    let scripts = "ce-1-new-old-inversion ce-2-failed-write-visible ce-3-sloppy-stale-after-ack ce-6-same-coordinator \
                   cart-split-brain hint-exercise hints-for-the-dead one-write tombstone-grace";
    let verbs = ["run", "replay --setting 0", "trace --setting 0 --all --to 20s"];
    let of_scripts = scripts.split(' ').flat_map(|name| verbs.map(|verb| format!("{verb} {name}")));
    let others = [
        "run quickstart --set duration=32s --set settle=0s --set clients.shoppers.arrival.open.rate=50/s",
        "run chaos --seed 1 --history -o chaos",
        "history chaos/history.jsonl",
        "trace chaos --seed 1 --to 2s",
        "trace ce-3-sloppy-stale-after-ack --format mermaid",
        "run three-zones --seeds 2",
        "sweep chaos --seeds 1 --dry-run",
        "check --seeds 1..3",
        "check lost-updates --as-is --seeds 1 --format junit",
        "predict smallest --trials 1000 --all --ladder --set duration=1s",
        "shrink ce-3-sloppy-stale-after-ack --property regular --budget 1",
    ];
    assert_well_formatted(outputs(of_scripts.chain(others.map(String::from))));
}

#[test]
fn manual_has_correct_plurals_and_units() {
    let mut pages = ["docs", "docs/methods", "docs/reference"].map(|folder| entries(root().join(folder))).concat();
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    pages.extend(["README.md", "python/README.md"].map(|page| root().join(page)));
    assert!(pages.len() > 30, "{pages:?}");
    assert_well_formatted(pages.iter().map(|page| (page.display().to_string(), read(page).replace("  ", " | "))));
}

#[test]
fn glossary_lists_standard_synonyms() {
    let glossary = read(root().join("docs/glossary.md"));
    for (term, synonym) in [
        ("judge", "checker"),
        ("stand-in", "fallback node"),
        ("owner", "replica"),
        ("leg", "message type"),
        ("cut", "network partition"),
        ("setting", "configuration"),
        ("settle", "cool-down"),
        ("expectation", "assertion"),
    ] {
        assert!(glossary.contains(&format!("\n| {term} | {synonym}")), "{term} is also called {synonym}");
    }
}

#[test]
fn numbers_percentages_and_durations_are_formatted_compactly() {
    let numbers = [1.713204, 12.34, 0.00449, 123_456.7, 0.0, -1_234.0, 0.000_004];
    assert_eq!(numbers.map(compact_number), ["1.71", "12.3", "0.0045", "123,457", "0", "-1,234", "0.000004"]);
    assert_eq!([1.0, 0.999_999_9, 0.995, 0.000_001, 0.0].map(percent), ["100%", ">99.99%", "99.5%", "<0.01%", "0%"]);
    assert_eq!([0.0, 1.5, 10_000.0, 90_000.0, 1_800e3].map(duration_ms), ["0 s", "1.5 ms", "10 s", "90 s", "30 min"]);
}
