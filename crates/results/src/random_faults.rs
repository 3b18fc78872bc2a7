//! Describes how many random faults of each kind the runs had.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::cluster::{Action as Built, Step};
use dynamo_sim_core::measure::humanize::with_commas;
use dynamo_sim_core::protocol::Admin;
use dynamo_sim_scenario::build::{run_config, suppresses_faults};
use dynamo_sim_scenario::files::Files;
use dynamo_sim_scenario::spec::Spec;

/// The maximum number of seeds whose faults are counted, since each seed requires building a run configuration.
const COUNTED_SEEDS_MAX: usize = 100;

/// The key, singular and plural of each fault class in `chaos` and each cause in `failures`.
const NOUNS: [(&str, &str, &str); 14] = [
    ("crash", "crash", "crashes"),
    ("pause", "pause", "pauses"),
    ("slow", "slowdown", "slowdowns"),
    ("cut", "partition", "partitions"),
    ("link", "bad link", "bad links"),
    ("skew", "clock skew", "clock skews"),
    ("wipe", "wipe", "wipes"),
    ("join", "join", "joins"),
    ("leave", "leave", "leaves"),
    ("disk", "disk failure", "disk failures"),
    ("machine", "machine failure", "machine failures"),
    ("rack", "node down in a rack outage", "nodes down in rack outages"),
    ("region", "node down in a region outage", "nodes down in region outages"),
    ("burst", "node down in a correlated failure", "nodes down in correlated failures"),
];

pub(super) fn has_random_faults(spec: &Spec) -> bool {
    spec.duration.is_some() && (spec.chaos.is_some() || spec.failures.is_some())
}

/// Returns the [`NOUNS`] key of a generated step. Steps from `failures` are named after their cause.
fn fault_kind(step: &Step, is_chaos: bool) -> Option<&str> {
    match &step.action {
        Built::Fault(fault) if is_chaos => Some(fault.name()),
        Built::Fault(_) if step.turn.is_none() => Some(step.name.as_ref()?.rsplit_once('-')?.0),
        Built::Admin { command: Admin::Join(_), .. } if is_chaos => Some("join"),
        Built::Admin { command: Admin::Leave(_), .. } if is_chaos => Some("leave"),
        _ => None,
    }
}

/// Formats a line such as `random faults per run: 0–2 crashes (in 1 of 3 seeds), …`. Enabled classes are listed even
/// if they produced no faults.
pub(super) fn describe_random_faults(specs: &[&Spec], seeds: &[u64], files: &Files) -> Option<String> {
    let spec = *specs.iter().find(|spec| has_random_faults(spec))?;
    let counted_seeds = &seeds[..seeds.len().min(COUNTED_SEEDS_MAX)];
    let counts = count_faults_by_seed(spec, counted_seeds, files)?;
    let mut faults = Vec::new();
    for (kind, singular, plural) in NOUNS {
        if let Some(by_seed) = counts.get(kind) {
            faults.extend(format_count_range(by_seed, singular, plural));
        }
    }
    if faults.is_empty() {
        faults.push("none".into());
    }

    let mut subject = String::from("random faults");
    if seeds.len() > 1 {
        subject += " per run";
    }
    if counted_seeds.len() < seeds.len() {
        subject += &format!(" in the first {COUNTED_SEEDS_MAX} seeds");
    }
    if !specs.iter().all(|other| has_same_fault_model(spec, other)) {
        subject += " (for the first configuration that has any)";
    }
    let mut text = format!("{subject}: {}", faults.join(", "));
    let limits: Vec<String> = reached_limits(specs, counted_seeds, files).iter().map(u32::to_string).collect();
    if !limits.is_empty() {
        text += &format!("; faults that would exceed chaos.down_at_once ({}) were skipped", limits.join(" or "));
    }
    Some(text)
}

/// Returns the values of `chaos.down_at_once` that suppressed a fault in some setting.
fn reached_limits(specs: &[&Spec], seeds: &[u64], files: &Files) -> BTreeSet<u32> {
    let mut limits = BTreeSet::new();
    let mut checked: Vec<&Spec> = Vec::new();
    for spec in specs {
        let Some(chaos) = &spec.chaos else { continue };
        if limits.contains(&chaos.down_at_once) || checked.iter().any(|other| has_same_fault_model(spec, other)) {
            continue;
        }
        checked.push(spec);
        if suppresses_faults(spec, seeds, files) {
            limits.insert(chaos.down_at_once);
        }
    }
    limits
}

/// Counts the generated faults by kind and seed.
fn count_faults_by_seed(spec: &Spec, seeds: &[u64], files: &Files) -> Option<BTreeMap<String, Vec<u64>>> {
    let classes = spec.chaos.iter().flat_map(|chaos| chaos.classes());
    let mut counts = BTreeMap::from_iter(classes.map(|(class, ..)| (class.to_string(), vec![0; seeds.len()])));
    for (index, seed) in seeds.iter().enumerate() {
        let built = run_config(spec, *seed, files).ok()?;
        for (step_index, step) in built.config.steps.iter().enumerate().skip(spec.script.len()) {
            if let Some(kind) = fault_kind(step, step_index >= built.script_steps as usize) {
                counts.entry(kind.into()).or_insert_with(|| vec![0; seeds.len()])[index] += 1;
            }
        }
    }
    Some(counts)
}

/// Formats a range of counts, such as `0–3 crashes (at least one in 4 of 10 seeds)`.
fn format_count_range(by_seed: &[u64], singular: &str, plural: &str) -> Option<String> {
    let min = *by_seed.iter().min()?;
    let max = *by_seed.iter().max()?;
    let affected_seeds = by_seed.iter().filter(|count| **count > 0).count();
    Some(match (min, max) {
        (0, 0) => format!("no {plural}"),
        (1, 1) => format!("1 {singular}"),
        (0, _) => {
            format!("0–{} {plural} (at least one in {affected_seeds} of {} seeds)", with_commas(max), by_seed.len())
        }
        _ if min == max => format!("{} {plural}", with_commas(max)),
        _ => format!("{}–{} {plural}", with_commas(min), with_commas(max)),
    })
}

fn has_same_fault_model(spec: &Spec, other: &Spec) -> bool {
    spec.chaos == other.chaos
        && spec.failures == other.failures
        && spec.duration == other.duration
        && spec.cluster.nodes == other.cluster.nodes
}
