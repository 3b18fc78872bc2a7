//! Validates a sweep axis with `"cases": true`. The points of such an axis are test cases, not alternatives to choose
//! from: every case must run, and a bound must hold in every case that it applies to.

use super::sweep::{AxisValue, describe};
use crate::errors::Errors;
use crate::expectations::{matches, numbered};
use crate::spec::{Expectation, Spec, Step};
use crate::syntax::json::Node;
use crate::{Setting, Skipped, metrics, rules};

/// Checks whether `case` lacks something that `expectation` needs, such as its window or a fault to measure. If so,
/// returns the field of the expectation that needs it, and the error to report if every case lacks it.
pub fn exemption(expectation: &Expectation, case: &Spec) -> Option<(&'static str, String)> {
    if !case.has_cases() {
        return None;
    }
    let metric = metrics::parse(expectation.metric.as_deref()?).ok()?;
    let has_disruption = case.script.iter().any(|step| step.action.disturbs());
    let is_random = case.chaos.is_some() || case.failures.is_some();
    let has_window = |name: &str| match name {
        _ if case.windows.get(name).is_some() || has_step(case, rules::defines_window, name) => true,
        "all" | "settle" => true,
        "before" | "during" | "after" => has_disruption || is_random,
        _ => name == "recovery" && has_disruption,
    };
    let is_fault_metric = metric.narrowing() == dynamo_sim_core::measure::FilterDimension::Step;
    let changes_membership = case.script.iter().any(|step| step.action.disturbs() && !step.action.is_fault());
    let has_faults = case.script.iter().any(|step| step.action.is_fault()) || is_random;
    if let Some(window) = expectation.window.as_ref().filter(|window| !has_window(window)) {
        return Some(("window", format!("no case defines the window \"{window}\"")));
    }
    if let Some(step) = expectation.step.as_ref().filter(|name| !has_step(case, |step| step.action.disturbs(), name)) {
        return Some(("step", format!("no case contains the fault \"{step}\"")));
    }
    let path = metric.to_string();
    let reason = if path.starts_with("movement.") && !changes_membership && !is_random {
        "changes the cluster membership"
    } else if is_fault_metric && !has_faults && !(changes_membership && path == "recovered.after") {
        "contains a fault"
    } else {
        return None;
    };
    Some(("metric", format!("`{path}` cannot be measured because no case {reason}")))
}

fn has_step(case: &Spec, predicate: fn(&Step) -> bool, name: &str) -> bool {
    case.script.iter().any(|step| predicate(step) && step.name.as_deref() == Some(name))
}

/// Reports two errors that would otherwise pass silently: a case that was skipped as invalid, and a bound that applies
/// to no case.
pub(crate) fn check(base: &Spec, tree: &Node, settings: &[Setting], skipped: &[Skipped], cx: &mut Errors) {
    let Some(axis) = base.sweep.axes.iter().find(|axis| axis.cases) else { return };
    let is_same_choice = |left: &[AxisValue], right: &[AxisValue]| {
        base.sweep.axes.iter().zip(left.iter().zip(right)).all(|(axis, (left, right))| axis.cases || left == right)
    };
    let has_sibling = |case: &&Skipped| settings.iter().any(|setting| is_same_choice(&setting.values, &case.values));
    if let Some(case) = skipped.iter().find(has_sibling) {
        let message = format!("every test case must be valid, but {} is not: {}", describe(&case.values), case.because);
        cx.error_in(tree, &format!("sweep.axes.{}", axis.name), message);
    }
    for (index, expectation) in numbered(tree, &base.expect) {
        let matching = settings.iter().filter(|setting| matches(&setting.values, expectation.where_.as_ref()));
        let exemptions: Option<Vec<_>> = matching.map(|setting| exemption(expectation, &setting.spec)).collect();
        if let Some((field, reason)) = exemptions.and_then(|exemptions| exemptions.into_iter().next()) {
            cx.error_in(tree, &format!("expect.{index}.{field}"), reason);
        }
    }
}
