//! Turns a counterexample into a regression test, which fails until the cluster is fixed.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_campaign::harms::{CheckHarmKind, ruled_out_by};
use dynamo_sim_core::check::Property;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_core::workload::ContextRule;
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::analysis::Timeline;
use dynamo_sim_scenario::spec::*;

use super::case::{Case, Target};
use super::requests::original_group_name;
use super::search::Verdict;
use super::{ShrinkResult, truncate_to_line};

/// The time reserved for the control operations before the first step of the counterexample.
const CONTROL_DURATION: Span = Span::from_secs(1);

/// The time allowed for the first control write to reach all replicas, so that weak or local levels read it too.
const REPLICATION_WAIT: Span = Span(250_000_000);

/// Builds the regression test. `smallest` has the user's own expectation, and `result` describes its violation.
pub(super) fn build_test(case: &Case<'_>, smallest: &Spec, result: &ShrinkResult) -> Spec {
    let suffix =
        if result.example.is_empty() { ".".into() } else { format!(", which had failed with: {}", result.example) };
    let about = truncate_to_line(&format!("A regression test for {}{suffix}", result.broken));
    let metric = smallest.expect.first().and_then(|expectation| Metric::from_path(expectation.metric.as_deref()?));
    let expect = match case.target {
        Target::Property(property) => vec![Expectation::of_property(property.name(), None)],
        Target::Metric if metric.is_some_and(|metric| ruled_out_by(&metric).is_some()) => smallest.expect.clone(),
        // Control operations would change the value of any other metric.
        Target::Metric | Target::Step(_) => return Spec { about, ..smallest.clone() },
    };
    // Some failures depend on the time since the start, or on nodes that have not talked to each other yet.
    let mut with_control = [with_control_operations(smallest), with_final_control(smallest)].into_iter().flatten();
    let with_control = with_control.find(|spec| case.verdict(&spec.to_string()) == Verdict::Fails);
    Spec { about, expect, ..with_control.unwrap_or_else(|| smallest.clone()) }
}

/// Returns whether the scenario's only expectation concerns the items of sets or counters, which depend on merges.
pub(super) fn concerns_merges(spec: &Spec) -> bool {
    let Some(expectation) = spec.expect.first() else { return false };
    let metric = expectation.metric.as_deref().and_then(Metric::from_path);
    let harm = metric.and_then(|metric| CheckHarmKind::from_metric(&metric));
    matches!(harm, Some(CheckHarmKind::ReturningDeletes | CheckHarmKind::LostItems))
        || expectation.property.as_deref() == Some(Property::MergesKeepItems.name())
}

/// Returns whether `test` concerns merges, but has puts of the values that a group of `original` had merged.
pub fn has_literal_merges(original: &Spec, test: &Spec) -> bool {
    let is_merging_client = |client: &Name| {
        let name = original_group_name(original, &client.0);
        let mut groups = original.clients.iter().filter(|group| Some(&group.name.0) == name.as_ref());
        groups.any(|group| group.updates() && matches!(group.data, Data::Set(_) | Data::Counter(_)))
    };
    let mut puts = test.script.iter().filter(|step| matches!(step.action, Action::Put(_)));
    concerns_merges(test) && puts.any(|put| put.client.as_ref().is_some_and(is_merging_client))
}

/// Prepends control operations, which exercise each kind of operation on another key before any fault.
///
/// A fix may make the operations of the counterexample fail, and then nothing else would test the property. Returns
/// `None` if the scenario has client groups or chaos.
pub fn with_control_operations(spec: &Spec) -> Option<Spec> {
    let shifted = spec.script.iter().map(|step| Step { at: step.at.map(|at| at + CONTROL_DURATION), ..step.clone() });
    let script = control_steps(spec, Span::ZERO)?.into_iter().chain(shifted).collect();
    Some(Spec { script, duration: spec.duration.map(|duration| duration + CONTROL_DURATION), ..spec.clone() })
}

/// Appends the control operations, after the last step has ended.
fn with_final_control(spec: &Spec) -> Option<Spec> {
    let names = NameTable::of(spec);
    let timeline = Timeline::new(spec, &names);
    let ends = (0..spec.script.len()).flat_map(|index| [timeline.start(index).earliest, timeline.latest_end(index)]);
    // A fault that stays has no end.
    let start = Span(ends.filter(|time| *time < u64::MAX).max()?.checked_add(CONTROL_DURATION.0)?);
    let script = [spec.script.clone(), control_steps(spec, start)?].concat();
    Some(Spec {
        script,
        duration: spec.duration.map(|duration| duration.max(start + CONTROL_DURATION)),
        ..spec.clone()
    })
}

fn control_steps(spec: &Spec, start: Span) -> Option<Vec<Step>> {
    if !spec.clients.is_empty() || spec.chaos.is_some() {
        return None;
    }
    let has_action = |kind: &str| spec.script.iter().any(|step| step.action.name() == kind);
    let name = |number: usize| Name(format!("control-{number}"));
    let key = String::from("control");
    let (n, r, w, read_level, write_level, quorum, timeout) = (None, None, None, None, None, None, None);
    let value = OneOrMany::One("v".to_string());
    let context = PutContext::Rule(ContextRule::LastSeen);
    #[rustfmt::skip]
    let [get, put, delete, update] = [
        Action::Get(Get { key: key.clone(), via: None, r, read_level, n, quorum, timeout, reaches: None, legs: None }),
        Action::Put(Put {
            key: key.clone(), value: value.clone(), via: None, w, write_level, n, quorum, timeout, reaches: None, legs: None, context: context.clone(),
        }),
        Action::Delete(Delete { key: key.clone(), via: None, w, write_level, n, quorum, timeout, reaches: None, legs: None, context }),
        Action::Update(Update {
            key: "control-set".into(), add: Some(value), remove: None, merge: None, merge_policy: None,
            via: None, r, read_level, w, write_level, timeout, n, quorum, legs: None,
        }),
    ];
    let optional = [delete, update].into_iter().filter(|action| has_action(action.name()));
    let control =
        [put.clone(), get.clone(), get, put].into_iter().chain(optional).enumerate().map(|(index, action)| {
            let step =
                Step { name: Some(name(index + 1)), client: Some(Name("zoe".into())), ..Step::at(start, action) };
            let plus = if index == 1 { Some(DistSpec::Constant(REPLICATION_WAIT)) } else { None };
            if index == 0 { step } else { Step { at: None, after: Some(name(index)), plus, ..step } }
        });
    Some(control.collect())
}
