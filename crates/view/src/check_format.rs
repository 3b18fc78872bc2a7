//! Formats the per-seed results of `check` as text and JSON. The full report in `view::check` builds on these parts.

use std::fmt::Write;

use dynamo_sim_campaign::verdicts::ExpectationDecision;
use dynamo_sim_core::check::Property;
use dynamo_sim_core::measure::humanize::{occurrences, pluralize};
use dynamo_sim_scenario::Node;
use dynamo_sim_search::check::{Failure, Outcome, Row, Seeds, Violation};
use serde_json::{Value as Json, json};

/// Formats one line for each failing run of the most recently added seed. `replay` is the command to reproduce it.
pub fn lines_of_last(seeds: &Seeds, replay: &str) -> String {
    let first = seeds.failures.partition_point(|failure| failure.seed != seeds.last_seed);
    seeds.failures[first..].iter().map(|failure| failure_line(replay, failure)).collect()
}

fn failure_line(replay: &str, failure: &Failure) -> String {
    let more = match failure.violations.len() {
        1 => String::new(),
        count => format!(" (and {} more)", count - 1),
    };
    violation_line(failure, &failure.violations[0], &more, replay) + "\n"
}

/// Summarizes an interrupted check: the first failing runs, and the seeds that remain up to `last`. `replay` returns
/// the command that reproduces a seed.
pub fn interrupted_summary(seeds: &Seeds, last: u64, replay: &dyn Fn(u64) -> String) -> String {
    const SHOWN: usize = 3;
    let shown = seeds.failures.iter().take(SHOWN);
    let failures =
        shown.map(|failure| violation_line(failure, &failure.violations[0], "", &replay(failure.seed)) + "\n");
    let resume_hint = if seeds.last_seed < last {
        format!("; continue with --seeds {}..{last}", seeds.last_seed + 1)
    } else {
        String::new()
    };
    format!(
        "{}{} so far, {} failing{resume_hint}",
        String::from_iter(failures),
        pluralize(seeds.seeds, "seed"),
        seeds.failing_seeds
    )
}

/// Formats one violation of a run, followed by `suffix` and the replay command.
pub(super) fn violation_line(failure: &Failure, violation: &Violation, suffix: &str, replay: &str) -> String {
    let setting = if failure.setting.is_empty() { String::new() } else { format!(" ({})", failure.setting) };
    let times = violation.violations.map_or(String::new(), |count| format!(" violated {}", occurrences(count)));
    let seed = failure.seed;
    let name = &violation.what;
    let example = truncate_example(&violation.example);
    format!("seed {seed}{setting}: {name}{times}: {example}{suffix}; {replay}")
}

/// Formats the table of properties, followed by the remaining verdicts and the coverage points.
pub fn text(seeds: &Seeds, outcome: &Outcome) -> String {
    let paragraphs = [
        property_table(seeds, &|_| true),
        outcome.decisions.iter().map(decision_line).collect(),
        Vec::from_iter(inconclusive_line(seeds)),
        Vec::from_iter(coverage_line(seeds, outcome)),
    ];
    let paragraphs = paragraphs.iter().filter(|lines| !lines.is_empty());
    paragraphs.map(|lines| format!("\n{}\n", lines.join("\n"))).collect::<String>() + &totals_line(seeds) + "\n"
}

/// Formats a table of run counts for each property that `is_shown` accepts and that was asserted or violated.
pub(super) fn property_table(seeds: &Seeds, is_shown: &dyn Fn(&Property) -> bool) -> Vec<String> {
    let header = ["property", "asserted", "passed", "violated", "inconclusive", "violated where not guaranteed"];
    let mut table: Vec<[String; 6]> = vec![header.map(String::from)];
    for (property, row) in seeds.rows.iter().filter(|(property, row)| **row != Row::default() && is_shown(property)) {
        let numbers = [row.asserted, row.held, row.violated, row.unjudged, row.measured];
        let [a, b, c, d, e] = numbers.map(|number| number.to_string());
        table.push([property.name().to_string(), a, b, c, d, e]);
    }
    let widths: [usize; 6] = std::array::from_fn(|column| table.iter().map(|row| row[column].len()).max().unwrap_or(0));
    let line = |row: &[String; 6]| {
        let mut line = format!("{:1$}", row[0], widths[0]);
        row.iter().zip(widths).skip(1).for_each(|(cell, width)| _ = write!(line, "  {cell:>width$}"));
        line
    };
    if table.len() > 1 { table.iter().map(line).collect() } else { Vec::new() }
}

/// Formats the verdict on an expectation that spans several seeds.
pub(super) fn decision_line(evaluation: &ExpectationDecision) -> String {
    let Some(verdict) = evaluation.decision.status() else {
        return format!("{}: {}", evaluation.text, evaluation.reason);
    };
    let colon = if evaluation.reason.is_empty() { "" } else { ": " };
    format!("{}: {verdict}{colon}{}", evaluation.text, evaluation.reason)
}

pub(super) fn inconclusive_line(seeds: &Seeds) -> Option<String> {
    let (name, (_, reason)) = seeds.inconclusive.first_key_value()?;
    let reason = format!("{reason} (first in seed {})", seeds.first_inconclusive_seeds[name]);
    Some(match seeds.inconclusive.len() {
        1 => format!("`{name}` is inconclusive: {reason}"),
        count => format!("{count} expectations are inconclusive, including `{name}`: {reason}"),
    })
}

pub(super) fn coverage_line(seeds: &Seeds, outcome: &Outcome) -> Option<String> {
    const SHOWN: usize = 8;
    let total = seeds.coverage.len();
    let missing = &outcome.unreached;
    let mut line = format!("{} of {total} coverage points reached", total - missing.len());
    if !missing.is_empty() {
        let names: Vec<&str> = missing.iter().take(SHOWN).map(|point| point.name()).collect();
        let _ = write!(line, "; not reached: {}", names.join(", "));
    }
    if missing.len() > SHOWN {
        let _ = write!(line, " and {} more (see `--format json`)", missing.len() - SHOWN);
    }
    (total > 0).then_some(line)
}

pub(super) fn totals_line(seeds: &Seeds) -> String {
    let failing = if seeds.failing_seeds > 0 { format!(", {} failing", seeds.failing_seeds) } else { String::new() };
    format!("{}{failing}; digest {}", pluralize(seeds.seeds, "seed"), seeds.digest())
}

/// Returns the result of a check as JSON. `describe_seed` returns the command that reproduces a seed, and the faults
/// and settings sampled for it.
pub fn json(
    seeds: &Seeds,
    scenario: &str,
    outcome: &Outcome,
    notices: &[String],
    describe_seed: impl Fn(u64) -> (String, Vec<(String, Node)>),
) -> Json {
    let failing = seeds.failures.iter().map(|failure| {
        let broken = failure
            .violations
            .iter()
            .map(|broken| json!({ "what": broken.what, "violations": broken.violations, "example": broken.example }));
        let (replay, sampled) = describe_seed(failure.seed);
        json!({
            "seed": failure.seed,
            "setting": failure.setting,
            "digest": format!("{:032x}", failure.digest),
            "broken": broken.collect::<Vec<_>>(),
            "replay": replay,
            "drawn": sampled.into_iter().map(|(path, value)| (path, value.to_json())).collect::<Json>(),
        })
    });
    let properties = seeds.rows.iter().map(|(property, row)| {
        json!({
            "name": property.name(), "asserted": row.asserted, "held": row.held, "violated": row.violated,
            "not_judged": row.unjudged, "violated_where_not_guaranteed": row.measured,
        })
    });
    let marks = seeds.coverage.iter();
    let marks = marks.map(|(point, (runs, times))| (point.name(), json!({ "runs": runs, "times": times })));
    let expect = outcome
        .decisions
        .iter()
        .map(|ruling| json!({ "text": ruling.text, "held": ruling.decision.verdict(), "because": ruling.reason }));
    let unjudged = seeds
        .inconclusive
        .iter()
        .map(|(name, (runs, reason))| json!({ "what": name, "runs": runs, "because": reason }));
    json!({
        "format": 1,
        "scenario": scenario,
        "status": outcome.verdict.key(),
        "seeds": { "first": seeds.first_seed, "last": seeds.last_seed, "count": seeds.seeds, "failing": seeds.failing_seeds },
        "digest": seeds.digest(),
        "audited_runs": seeds.audited_runs,
        "failing": failing.collect::<Vec<_>>(),
        "properties": properties.collect::<Vec<_>>(),
        "expect": expect.collect::<Vec<_>>(),
        "not_judged": unjudged.collect::<Vec<_>>(),
        "left_out": outcome.omissions(),
        "marks": marks.collect::<Json>(),
        "marks_missing": outcome.unreached.iter().map(|point| point.name()).collect::<Vec<_>>(),
        "notices": notices,
    })
}

/// Returns the first line of `text`, truncated to 120 characters.
pub(super) fn truncate_example(text: &str) -> String {
    const LENGTH: usize = 120;
    let line = text.lines().next().unwrap_or("");
    match line.char_indices().nth(LENGTH) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_string(),
    }
}
