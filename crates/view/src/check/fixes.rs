//! Prices a fix by a comparison, and formats it with its effect and that price.

use dynamo_sim_campaign::aggregate::Record;
use dynamo_sim_campaign::harms::{CheckHarmKind, CheckHarmKindExt};
use dynamo_sim_compare::{Change, Regression, regressions};
use dynamo_sim_core::measure::humanize::{pluralize, with_commas};
use dynamo_sim_results::command::assignments;
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_search::check::{AffectedRuns, Cost, Effect, HarmCost, Overrides};
use serde_json::{Value as Json, json};

use crate::comparison::change_cells;

/// Returns whatever `compare` calls worse in the runs with a fix, which are the second side.
pub fn price(sides: [(&Spec, Vec<&Record>); 2]) -> Vec<Cost> {
    let cost = |Regression { row, harm, property }| {
        let harm = harm.map(|kind| harm_cost(kind, sides.each_ref().map(|(_, records)| &records[..])));
        let text = describe_cost(&row, harm, property.is_some());
        Cost { text, values: [row.old, row.new], measure: row.measure, unit: row.unit, harm, lost_guarantee: property }
    };
    regressions(sides.clone()).into_iter().map(cost).collect()
}

fn harm_cost(kind: CheckHarmKind, sides: [&[&Record]; 2]) -> HarmCost {
    let count = |record: &&Record| kind.events(&|metric| record.row.number(metric)).map_or(0, |events| events.count);
    let counts = sides.map(|records| Vec::from_iter(records.iter().map(count)));
    let [before, after] = counts.each_ref().map(|counts| counts.iter().filter(|count| **count > 0).count() as u64);
    HarmCost { kind, runs: AffectedRuns { before, after }, totals: counts.map(|counts| counts.iter().sum()) }
}

fn describe_cost(row: &Change, harm: Option<HarmCost>, loses_property: bool) -> String {
    let mut row = row.clone();
    (row.old_runs_with, row.new_runs_with) = (None, None);
    let [name, mut old, mut new, _] = change_cells(&row);
    match harm.map(|harm| harm.totals) {
        Some([before, after]) if after > before => (old, new) = (with_commas(before), with_commas(after)),
        _ if loses_property => return format!("{name} (no longer ruled out)"),
        _ => {}
    }
    let remark = if loses_property { ", no longer ruled out" } else { "" };
    format!("{name} ({old} → {new}{remark})")
}

/// Formats a fix, as in `fixed by --set r=2 (12 → 0 of 20 runs), but it worsens get P50 (1 ms → 3 ms)`.
pub(super) fn fix_line(overrides: &Overrides, effect: &Effect) -> String {
    let AffectedRuns { before, after } = effect.affected;
    let verb = if effect.is_complete() { "fixed" } else { "partly fixed" };
    let runs = pluralize(effect.seeds.clone().count(), "run");
    let others = match (effect.still_failing, effect.other_passing) {
        (Some(seed), _) => format!(", but seed {seed} still fails"),
        (None, 0) => String::new(),
        (None, passing) => format!(", and 0 of {}", pluralize(passing, "other failing seed")),
    };
    let line = format!("{verb} by{} ({before} → {after} of {runs}{others})", assignments(overrides));
    let costs = Vec::from_iter(effect.price.iter().map(|cost| cost.text.as_str()));
    if costs.is_empty() { line } else { format!("{line}, but it worsens {}", costs.join(", ")) }
}

pub(super) fn effect_to_json(effect: &Effect) -> Json {
    let harms = effect.price.iter().filter_map(|cost| cost.harm);
    let worsened = harms.clone().filter(|harm| harm.runs.after > harm.runs.before);
    let worsened =
        worsened.map(|harm| (harm.kind.key(), json!({ "before": harm.runs.before, "after": harm.runs.after })));
    let grown = harms.filter(|harm| harm.totals[1] > harm.totals[0]);
    let grown = grown.map(|harm| (harm.kind.key(), json!({ "before": harm.totals[0], "after": harm.totals[1] })));
    let lost_guarantees = effect.price.iter().filter_map(|cost| Some(cost.lost_guarantee?.name()));
    let price = effect.price.iter().map(|Cost { measure, unit, values: [before, after], .. }| {
        json!({ "measure": measure, "unit": unit, "before": before, "after": after })
    });
    json!({
        "seeds": { "first": effect.seeds.start(), "last": effect.seeds.end() },
        "before": effect.affected.before,
        "after": effect.affected.after,
        "is_complete": effect.is_complete(),
        "still_failing": effect.still_failing,
        "price": Json::from_iter(price),
        "worsened": Json::from_iter(worsened),
        "grown": Json::from_iter(grown),
        "lost_guarantees": Json::from_iter(lost_guarantees),
    })
}
