//! Formats a fix with its effect and its price.

use dynamo_sim_core::measure::humanize::{pluralize, with_commas};
use dynamo_sim_results::command::assignments;
use dynamo_sim_search::check::{AffectedRuns, Effect, Overrides, Problem};
use dynamo_sim_trace::explain::join_with_and;
use serde_json::{Value as Json, json};

/// Formats a fix, as in `fixed by --set r=2 (12 → 0 of 20 runs), but it adds failed operations (4 → 9)`.
pub(super) fn fix_line(overrides: &Overrides, effect: &Effect) -> String {
    let AffectedRuns { before, after } = effect.affected;
    let verb = if after == 0 { "fixed" } else { "partly fixed" };
    let runs = pluralize(effect.seeds.clone().count(), "run");
    let line = format!("{verb} by{} ({before} → {after} of {runs})", assignments(overrides));

    let mut prices = Vec::new();
    if !effect.lost_guarantees.is_empty() {
        let names = effect.lost_guarantees.iter().map(|property| property.name().to_string());
        prices.push(format!("gives up {}", join_with_and(names.collect())));
    }
    if !effect.worsened.is_empty() {
        let problems = effect.worsened.iter().map(|(problem, AffectedRuns { before, after })| match problem {
            Problem::Violation(property) => format!("violations of {} ({before} → {after})", property.name()),
            Problem::Harm(kind) => format!("{} ({before} → {after})", kind.words()),
        });
        prices.push(format!("adds {}", join_with_and(problems.collect())));
    }
    if !effect.grown.is_empty() {
        let harms = effect.grown.iter().map(|(kind, [before, after])| {
            format!("{} ({} → {} in all)", kind.words(), with_commas(*before), with_commas(*after))
        });
        prices.push(format!("raises {}", join_with_and(harms.collect())));
    }
    if prices.is_empty() { line } else { format!("{line}, but it {}", prices.join(", and ")) }
}

pub(super) fn effect_to_json(effect: &Effect) -> Json {
    let worsened = effect.worsened.iter().map(|(problem, runs)| {
        let name = match problem {
            Problem::Violation(property) => property.name(),
            Problem::Harm(kind) => kind.key(),
        };
        (name, json!({ "before": runs.before, "after": runs.after }))
    });
    let grown =
        effect.grown.iter().map(|(kind, [before, after])| (kind.key(), json!({ "before": before, "after": after })));
    json!({
        "seeds": { "first": effect.seeds.start(), "last": effect.seeds.end() },
        "before": effect.affected.before,
        "after": effect.affected.after,
        "worsened": Json::from_iter(worsened),
        "grown": Json::from_iter(grown),
        "lost_guarantees": Json::from_iter(effect.lost_guarantees.iter().map(|property| property.name())),
    })
}
