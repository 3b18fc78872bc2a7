//! Formats the steps, the cause and the fix of a check's first violation.

use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_search::Diagnosis;
use serde_json::{Value as Json, json};

use super::{effect_to_json, fix_line, numbered_list, wrap_with_label};

const INDENT: &str = "            ";

const UNCONFIRMED_STEPS: &str =
    "the steps may omit faults, because no short script was found that repeats the violation";

/// `failing_runs` is the number of all runs with this violation.
pub(super) fn lines(diagnosis: &Diagnosis, failing_runs: usize) -> Vec<String> {
    let mut lines = numbered_list(&diagnosis.steps);
    if !diagnosis.has_all_faults {
        lines.extend(wrap_with_label("    ! ", UNCONFIRMED_STEPS));
    }
    lines.extend(wrap_with_label("    cause   ", &diagnosis.cause.text));
    if let Some((cure, effect)) = &diagnosis.cure {
        lines.extend(wrap_with_label(INDENT, &fix_line(&cure.overrides, effect)));
    }
    if diagnosis.mechanisms.len() > 1 {
        lines.extend(wrap_with_label("    causes  ", &mechanisms_text(diagnosis, failing_runs)));
    }
    lines
}

fn mechanisms_text(diagnosis: &Diagnosis, failing_runs: usize) -> String {
    let examined: usize = diagnosis.mechanisms.iter().map(|(_, seeds)| seeds.len()).sum();
    let items = diagnosis.mechanisms.iter().map(|(mechanism, seeds)| {
        format!("{} in {} (seed {})", mechanism.label(), pluralize(seeds.len(), "run"), seeds[0])
    });
    let scope = if examined < failing_runs { format!("of the first {examined} failing runs: ") } else { String::new() };
    scope + &Vec::from_iter(items).join(", ")
}

pub(super) fn to_json(diagnosis: &Diagnosis) -> Json {
    let fix = diagnosis.cure.as_ref().map(|(cure, effect)| {
        let set = Json::from_iter(cure.overrides.iter().cloned());
        json!({ "set": set, "remaining": cure.remaining, "effect": effect_to_json(effect) })
    });
    let mechanisms =
        diagnosis.mechanisms.iter().map(|(mechanism, seeds)| json!({ "mechanism": mechanism.label(), "seeds": seeds }));
    json!({
        "events": diagnosis.steps,
        "has_all_faults": diagnosis.has_all_faults,
        "cause": diagnosis.cause.text,
        "fix": fix,
        "mechanisms": Vec::from_iter(mechanisms),
    })
}
