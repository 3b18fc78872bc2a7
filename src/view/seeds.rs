//! What many seeds came to, in words and as JSON.

use std::fmt::Write;

use serde_json::{Value as Json, json};

use crate::campaign::seeds::{Outcome, Row, Seeds};
use crate::check::{Property, Verdict};
use crate::results::summary::held;
use crate::scenario::json::Node;

/// The line of each run that this seed has just added and that is broken; `replay` is the command that shows it.
pub fn lines_of_last(seeds: &Seeds, replay: &str) -> String {
    let mut out = String::new();
    for failure in seeds.failures.iter().rev().take_while(|failure| failure.seed == seeds.last_seed) {
        let setting = if failure.setting.is_empty() { String::new() } else { format!(" ({})", failure.setting) };
        let first = &failure.broken[0];
        let times = first.violations.map_or(String::new(), |times| match times {
            1 => " violated once".into(),
            times => format!(" violated {times} times"),
        });
        let more = match failure.broken.len() {
            1 => String::new(),
            many => format!(" (and {} more)", many - 1),
        };
        let example = short(&first.example);
        let line = format!("seed {}{setting}: {}{times}: {example}{more}; {replay}\n", failure.seed, first.what);
        out.insert_str(0, &line);
    }
    out
}

/// The table of properties, and what else there is to say.
pub fn text(seeds: &Seeds, outcome: &Outcome) -> String {
    let mut out = String::new();
    let asserted: Vec<(&Property, &Row)> = seeds.rows.iter().filter(|(_, row)| **row != Row::default()).collect();
    if !asserted.is_empty() {
        let header = ["property", "asserted", "passed", "violated", "inconclusive", "violated where not guaranteed"];
        let mut table: Vec<[String; 6]> = vec![header.map(String::from)];
        table.extend(asserted.iter().map(|(property, row)| {
            let numbers = [row.asserted, row.held, row.violated, row.unjudged, row.measured];
            let [a, b, c, d, e] = numbers.map(|number| number.to_string());
            [property.name().to_string(), a, b, c, d, e]
        }));
        let widths: [usize; 6] =
            std::array::from_fn(|column| table.iter().map(|row| row[column].len()).max().unwrap_or(0));
        out.push('\n');
        for row in &table {
            let _ = write!(out, "{:1$}", row[0], widths[0]);
            for (cell, width) in row.iter().zip(widths).skip(1) {
                let _ = write!(out, "  {cell:>width$}");
            }
            out.push('\n');
        }
    }
    for judgement in &outcome.judgements {
        let verdict = match judgement.verdict {
            Verdict::Held => "passed",
            Verdict::Broken => "violated",
            Verdict::NotJudged => "inconclusive",
        };
        let because = if judgement.because.is_empty() { "" } else { ": " };
        let _ = write!(out, "\n{}: {verdict}{because}{}", judgement.text, judgement.because);
    }
    if !outcome.judgements.is_empty() {
        out.push('\n');
    }
    if !seeds.unjudged.is_empty() {
        let (what, (_, because)) = seeds.unjudged.iter().next().expect("it is not empty");
        let _ = match seeds.unjudged.len() {
            1 => writeln!(out, "\ninconclusive: {what}: {because}"),
            many => writeln!(out, "\ninconclusive: {many} expectations, including {what}: {because}"),
        };
    }
    if !seeds.marks.is_empty() {
        let reached = seeds.marks.len() - outcome.missing.len();
        let _ = write!(out, "\n{reached} of {} coverage points reached", seeds.marks.len());
        if !outcome.missing.is_empty() {
            const SHOWN: usize = 8;
            let names: Vec<&str> = outcome.missing.iter().take(SHOWN).map(|mark| mark.name()).collect();
            let _ = write!(out, "; not reached: {}", names.join(", "));
            if outcome.missing.len() > SHOWN {
                let _ = write!(out, " and {} more, in `--format json`", outcome.missing.len() - SHOWN);
            }
        }
        out.push('\n');
    }
    let word = if seeds.seeds == 1 { "seed" } else { "seeds" };
    let (count, failing, digest) = (seeds.seeds, seeds.failing_seeds, seeds.digest());
    let _ = writeln!(out, "{count} {word}, {failing} failing; digest {digest}");
    out
}

/// The same as JSON. `about` gives for a seed the command that plays it again, and what it drew.
pub fn json(
    seeds: &Seeds,
    scenario: &str,
    outcome: &Outcome,
    notices: &[String],
    about: impl Fn(u64) -> (String, Vec<(String, Node)>),
) -> Json {
    let failing = seeds.failures.iter().map(|failure| {
        let broken = failure
            .broken
            .iter()
            .map(|broken| json!({ "what": broken.what, "violations": broken.violations, "example": broken.example }));
        let (replay, drawn) = about(failure.seed);
        json!({
            "seed": failure.seed,
            "setting": failure.setting,
            "digest": format!("{:032x}", failure.digest),
            "broken": broken.collect::<Vec<_>>(),
            "replay": replay,
            "drawn": drawn.into_iter().map(|(path, value)| (path, value.to_json())).collect::<Json>(),
        })
    });
    let properties = seeds.rows.iter().map(|(property, row)| {
        json!({
            "name": property.name(), "asserted": row.asserted, "held": row.held, "violated": row.violated,
            "not_judged": row.unjudged, "violated_where_not_guaranteed": row.measured,
        })
    });
    let marks = seeds.marks.iter();
    let marks = marks.map(|(mark, (runs, times))| (mark.name(), json!({ "runs": runs, "times": times })));
    let expect = outcome.judgements.iter().map(
        |judgement| json!({ "text": judgement.text, "held": held(judgement.verdict), "because": judgement.because }),
    );
    let unjudged =
        seeds.unjudged.iter().map(|(what, (runs, because))| json!({ "what": what, "runs": runs, "because": because }));
    json!({
        "format": 1,
        "scenario": scenario,
        "status": outcome.verdict.key(),
        "seeds": { "first": seeds.first_seed, "last": seeds.last_seed, "count": seeds.seeds, "failing": seeds.failing_seeds },
        "digest": seeds.digest(),
        "failing": failing.collect::<Vec<_>>(),
        "properties": properties.collect::<Vec<_>>(),
        "expect": expect.collect::<Vec<_>>(),
        "not_judged": unjudged.collect::<Vec<_>>(),
        "marks": marks.collect::<Json>(),
        "marks_missing": outcome.missing.iter().map(|mark| mark.name()).collect::<Vec<_>>(),
        "notices": notices,
    })
}

/// The beginning of an example, for one line.
fn short(text: &str) -> String {
    const LENGTH: usize = 120;
    let line = text.lines().next().unwrap_or("");
    match line.char_indices().nth(LENGTH) {
        Some((at, _)) => format!("{}…", &line[..at]),
        None => line.to_string(),
    }
}
