//! Resolves and validates expectations: their metric and property names, the units of their bounds, and the sweep
//! settings that they apply to.

use dynamo_sim_core::check::{BoundKind, Comparison, Guarantee, Property, SeedAggregation, Tolerance};
use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSubject};
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::measure::{FilterDimension, Metric, Unit};
use dynamo_sim_data::{InputError, nearest, suggestion};

use super::errors::Errors;
use super::metrics::synonyms::nearest_by_words;
use super::spec::*;
use super::sweep::{AxisValue, describe, points_of, resolve_axis};
use super::syntax::json::Node;
use super::values::containers::OneOrMany;
use super::values::quantity::same_label;
use super::{Setting, Skipped};

/// A bound on a metric. It has one value, or a list with a value for each point of the sweep axis that the expectation
/// names in `along`. A `None` leaves its point unchecked.
#[derive(Clone, Debug, PartialEq)]
pub struct ResolvedBound {
    /// The comparison operator.
    pub kind: BoundKind,
    /// The values in the metric's unit: milliseconds, bytes or plain numbers.
    pub values: OneOrMany<Option<f64>>,
}

/// An expectation about a metric, with its metrics and bounds resolved.
#[derive(Clone, Debug, PartialEq)]
pub struct Resolved {
    pub metric: Metric,
    /// The other metric that `metric` is compared with, if any.
    pub versus: Option<Metric>,
    pub bounds: Vec<ResolvedBound>,
    /// The tolerance of `close_to`.
    pub within: Option<Tolerance>,
}

/// Returns the name, kind and value of each bound field of an expectation.
fn bound_fields(expectation: &Expectation) -> [(&'static str, BoundKind, &Option<Bounds>); 6] {
    [
        ("at_least", BoundKind::AtLeast, &expectation.at_least),
        ("at_most", BoundKind::AtMost, &expectation.at_most),
        ("above", BoundKind::Above, &expectation.above),
        ("below", BoundKind::Below, &expectation.below),
        ("equals", BoundKind::Equals, &expectation.equals),
        ("close_to", BoundKind::CloseTo, &expectation.close_to),
    ]
}

/// Resolves an expectation about a metric. Returns `Ok(None)` for an expectation about a property.
///
/// # Errors
/// Returns the name of each invalid field with an error message.
pub fn resolve(expectation: &Expectation) -> Result<Option<Resolved>, Vec<(String, String)>> {
    let Some(path) = &expectation.metric else { return Ok(None) };
    let mut errors: Vec<(String, String)> = Vec::new();
    let metric = super::metrics::parse(path).map_err(|message| vec![("metric".to_string(), message)])?;
    let mut unit = metric.unit();
    let mut versus_metric = None;
    if let Some(versus) = &expectation.versus {
        if let Some(path) = &versus.metric {
            match super::metrics::parse(path) {
                Ok(metric) => versus_metric = Some(metric),
                Err(message) => errors.push(("versus.metric".into(), message)),
            }
        }
        match versus.as_ {
            Comparison::Ratio => unit = Unit::Ratio,
            Comparison::Difference
                if versus_metric.as_ref().is_some_and(|versus_metric| versus_metric.unit() != unit) =>
            {
                errors.push(("versus.metric".into(), "a difference requires two metrics with the same unit".into()));
            }
            Comparison::Difference => {}
        }
    }
    let mut bounds = Vec::new();
    for (name, kind, bound) in bound_fields(expectation) {
        let Some(bound) = bound else { continue };
        let parse =
            |value: &Option<Scalar>| value.as_ref().map(|value| super::metrics::in_unit(unit, value)).transpose();
        let values = match bound {
            OneOrMany::One(value) => parse(value).map(OneOrMany::One),
            OneOrMany::Many(values) => values.iter().map(parse).collect::<Result<_, _>>().map(OneOrMany::Many),
        };
        match values {
            Ok(values) => bounds.push(ResolvedBound { kind, values }),
            Err(message) => errors.push((name.into(), message)),
        }
    }
    if bounds.is_empty() && errors.is_empty() {
        let names = bound_fields(expectation).map(|(name, ..)| name).join(", ");
        errors.push((String::new(), format!("a metric expectation requires a bound; add one of {names}")));
    }
    let within = expectation.within.as_ref().and_then(|within| {
        parse_within(within, unit).map_err(|error| errors.push(("within".into(), error.into()))).ok()
    });
    match (&expectation.close_to, &expectation.within) {
        (Some(_), None) => errors.push((
            "close_to".into(),
            "requires a tolerance in `within`, such as \"2%\", \"4se\" or a value in the metric's unit".into(),
        )),
        (None, Some(_)) => errors.push(("within".into(), "requires `close_to`".into())),
        _ => {}
    }
    if matches!(within, Some(Tolerance::StandardErrors(_))) && expectation.over != Some(SeedAggregation::Mean) {
        errors.push(("within".into(), "a tolerance in standard errors requires `over` to be \"mean\"".into()));
    }
    if errors.is_empty() { Ok(Some(Resolved { metric, versus: versus_metric, bounds, within })) } else { Err(errors) }
}

fn parse_within(within: &Scalar, unit: Unit) -> Result<Tolerance, InputError> {
    if let Scalar::Text(text) = within {
        for (suffix, factor) in [("%", 0.01), ("se", 1.0)] {
            if let Some(Ok(number)) = dynamo_sim_data::quantity::normalize_ascii(text)
                .strip_suffix(suffix)
                .map(super::values::numbers::parse_number)
            {
                let number = number * factor;
                return Ok(if suffix == "%" { Tolerance::Relative(number) } else { Tolerance::StandardErrors(number) });
            }
        }
    }
    let value = super::metrics::in_unit(unit, within).map_err(InputError::new)?;
    if value < 0.0 { Err(InputError::new("must not be negative")) } else { Ok(Tolerance::Absolute(value)) }
}

/// Rewrites each `where` to the spelling that the axes use: a field's path to the name of its axis, and `0.01s` to
/// `10ms`. This is done up front because a setting knows only its own point on each axis.
pub(super) fn normalize_where_values(base: &mut Spec) {
    let mut expectations = std::mem::take(&mut base.expect);
    for Expectation { where_, versus, .. } in &mut expectations {
        let conditions = where_.iter_mut().chain(versus.iter_mut().flat_map(|versus| &mut versus.where_));
        for (name, values) in conditions.flat_map(|condition| &mut condition.0) {
            *name = resolve_axis(name, base);
            let Some(points) = base.sweep.axes.iter().find(|axis| axis.name.0 == *name).map(points_of) else {
                continue;
            };
            let normalize = |value: &mut Scalar| *value = matching_point(value, &points).clone();
            match values {
                OneOrMany::One(value) => normalize(value),
                OneOrMany::Many(values) => values.iter_mut().for_each(normalize),
            }
        }
    }
    base.expect = expectations;
}

/// Returns the first point that denotes the same quantity as `selector`, as `10ms` does for `0.01s`. Returns `selector`
/// itself if a point matches it exactly, or if no point is equal to it.
fn matching_point<'a>(selector: &'a Scalar, points: &'a [Scalar]) -> &'a Scalar {
    if points.iter().any(|point| matches_point(selector, point)) {
        return selector;
    }
    points.iter().find(|point| same_label(&selector.label(), &point.label())).unwrap_or(selector)
}

/// Returns whether the setting with these axis `values` satisfies `condition`.
pub fn matches(values: &[AxisValue], condition: Option<&Where>) -> bool {
    condition.into_iter().flat_map(Map::iter).all(|(axis, selector)| {
        let value = values.iter().find(|value| value.axis == axis);
        value.is_some_and(|value| selector.as_slice().iter().any(|selector| matches_point(selector, &value.value)))
    })
}

/// Returns whether a value in a `where` matches an axis point, by value or by label.
fn matches_point(selector: &Scalar, point: &Scalar) -> bool {
    // Compare labels too, because a label such as "3" is parsed as a number when it is given in an override.
    selector.same_as(point) || selector.label() == point.label()
}

/// Finds the setting to compare `values` with, which differs only on the axes listed in `versus`.
pub fn counterpart<'a>(values: &[AxisValue], versus: &Versus, settings: &'a [Setting]) -> Option<&'a Setting> {
    settings.iter().find(|setting| {
        setting.values.iter().zip(values).all(|(candidate, current)| {
            match versus.where_.as_ref().and_then(|condition| condition.get(&candidate.axis)) {
                Some(selector) => selector.as_slice().iter().any(|selector| matches_point(selector, &candidate.value)),
                None => candidate == current,
            }
        })
    })
}

struct ExpectationValidator<'a> {
    tree: &'a Node,
    cx: &'a mut Errors,
    index: usize,
}

impl ExpectationValidator<'_> {
    fn fail(&mut self, field: &str, message: String) {
        let path = format!("expect.{}", self.index);
        let path = if field.is_empty() { path } else { format!("{path}.{field}") };
        self.cx.error_in(self.tree, &path, message);
    }
}

/// Validates all expectations against the known metrics and properties, the axes and the settings.
pub fn check(base: &Spec, tree: &Node, settings: &[Setting], skipped: &[Skipped], cx: &mut Errors) {
    let has_checker = settings.iter().all(|setting| setting.spec.measure.judge);
    for (index, expectation) in numbered(tree, &base.expect) {
        let mut checker = ExpectationValidator { tree, cx, index };
        if !has_checker {
            check_checker_not_required(&mut checker, expectation);
        }
        match resolve(expectation) {
            Ok(Some(resolved)) => {
                check_percentile(&mut checker, &resolved.metric);
                if expectation.versus.is_none() {
                    check_fraction_bounds(&mut checker, &resolved);
                }
            }
            Ok(None) => {}
            Err(errors) => errors.into_iter().for_each(|(field, message)| checker.fail(&field, message)),
        }
        match &expectation.property {
            Some(name) => check_property(&mut checker, name, expectation, settings),
            None => check_filters(&mut checker, expectation),
        }
        check_failure_rates(&mut checker, expectation, settings);
        check_along(&mut checker, base, expectation);
        let versus = expectation.versus.as_ref();
        let mut is_valid = check_where(&mut checker, base, "where", expectation.where_.as_ref());
        is_valid &= check_where(&mut checker, base, "versus.where", versus.and_then(|versus| versus.where_.as_ref()));
        if is_valid {
            check_settings(&mut checker, expectation, settings, skipped);
        }
    }
}

/// Warns about a percentile below 1, such as `p0.99`, where the user probably meant `p99`.
fn check_percentile(checker: &mut ExpectationValidator<'_>, metric: &Metric) {
    let name = metric.to_string();
    let Some((family, digits)) = name.split_once(".p0.") else { return };
    let digits = format!("{digits:0<2}");
    let intended = Metric::from_path(&format!("{family}.p{}.{:0<1}", &digits[..2], &digits[2..]));
    let hint = intended.map_or_else(String::new, |intended| format!("; did you mean `{intended}`?"));
    let text =
        format!("expect.{}: percentiles range from 0 to 100, so `{name}` is close to the minimum{hint}", checker.index);
    checker.cx.notice(dynamo_sim_core::cluster::NoticeKind::LowPercentile, text);
}

/// Warns about a bound above 1 on a fraction, which was probably intended as a percentage.
fn check_fraction_bounds(checker: &mut ExpectationValidator<'_>, resolved: &Resolved) {
    if resolved.metric.is_at_most_one() {
        for bound in &resolved.bounds {
            let Some(value) = bound.values.as_slice().iter().flatten().find(|value| **value > 1.0) else { continue };
            let outcome = if matches!(bound.kind, BoundKind::Below | BoundKind::AtMost) { "fail" } else { "pass" };
            let path = format!("expect.{}.{}", checker.index, bound.kind.word());
            let text = format!(
                "{path}: this metric is a fraction between 0 and 1, so the bound can never {outcome}; did you \
                     mean \"{value}%\"?"
            );
            checker.cx.notice(dynamo_sim_core::cluster::NoticeKind::FieldEffect, text);
        }
    }
}

/// Pairs each decoded expectation with its index in the file, which can differ because decoding drops `null` items.
pub fn numbered<'a, T>(tree: &Node, list: &'a [T]) -> Vec<(usize, &'a T)> {
    let indices: Vec<usize> = match tree.get("expect").map(|node| &node.value) {
        Some(super::syntax::json::Value::List(nodes)) => {
            (0..nodes.len()).filter(|index| nodes[*index].value != super::syntax::json::Value::Null).collect()
        }
        _ => (0..list.len()).collect(),
    };
    indices.into_iter().zip(list).collect()
}

/// Rejects expectations that need the checker when `measure.judge` is off. Only the checker knows what replicas hold
/// and what sessions have seen.
fn check_checker_not_required(checker: &mut ExpectationValidator<'_>, expectation: &Expectation) {
    let needs_checker =
        |path: &Option<String>| path.as_deref().and_then(Metric::from_path).is_some_and(|metric| metric.needs_judge());
    let versus = expectation.versus.as_ref().is_some_and(|versus| needs_checker(&versus.metric));
    let fields = [
        ("metric", needs_checker(&expectation.metric)),
        ("versus.metric", versus),
        ("property", expectation.property.is_some()),
    ];
    for (field, is_required) in fields {
        if is_required {
            checker
                .fail(field, "requires the consistency checker, which is disabled; set `measure.judge` to true".into());
        }
    }
}

/// Rejects a bound on a risk metric, such as the probability of data loss, if the `failures` section has no failure
/// that could cause it. The risk would be 0, and so meet any bound.
fn check_failure_rates(checker: &mut ExpectationValidator<'_>, expectation: &Expectation, settings: &[Setting]) {
    let versus = expectation.versus.as_ref().and_then(|versus| versus.metric.as_deref());
    for (field, path) in [("metric", expectation.metric.as_deref()), ("versus.metric", versus)] {
        let Some(Metric::Nines(risk)) = path.and_then(Metric::from_path) else { continue };
        let has_cause = |setting: &Setting| {
            setting.spec.failures.as_ref().is_some_and(|failures| failures.loses_disks() || !risk.is_loss())
        };
        if !settings.iter().filter(|setting| matches(&setting.values, expectation.where_.as_ref())).all(has_cause) {
            let what = if risk.is_loss() { "failures that destroy disks" } else { "failure rates" };
            checker.fail(field, format!("`{}` requires {what}, such as {}", risk.word(), Failures::EXAMPLE));
        }
    }
}

/// Returns whether `window` has no effect because `metric` is measured over the whole run.
pub fn is_window_ignored(window: &str, metric: &Metric) -> bool {
    window != "all" && metric.is_of_the_whole_run() && !metric.has_windows()
}

fn check_filters(checker: &mut ExpectationValidator<'_>, expectation: &Expectation) {
    if expectation.must.is_some() {
        checker.fail("must", "requires `property`".into());
    }
    let Some(metric) = expectation.metric.as_deref().and_then(Metric::from_path) else { return };
    let filters = [
        (
            "client",
            expectation.client.is_some(),
            FilterDimension::Client,
            "operation, staleness, session and sibling metrics",
        ),
        (
            "region",
            expectation.region.is_some(),
            FilterDimension::Client,
            "operation, staleness, session and sibling metrics",
        ),
        (
            "node",
            expectation.node.is_some(),
            FilterDimension::Node,
            "load, hint, queue, repair and data movement metrics",
        ),
        (
            "step",
            expectation.step.is_some(),
            FilterDimension::Step,
            "faults.hits, faults.failures, sync.time, recovery.time and recovered.after",
        ),
    ];
    for (field, is_set, scope, allowed_metrics) in filters {
        // Each metric supports at most one kind of filter. Metrics of background work, such as repairs, are filtered by
        // node.
        if is_set && metric.narrowing() != scope {
            checker.fail(
                field,
                format!("`{metric}` is not measured per {field}; this filter applies only to {allowed_metrics}"),
            );
        }
    }
    let versus = expectation.versus.as_ref();
    let versus_metric = versus.and_then(|versus| versus.metric.as_deref()).and_then(Metric::from_path);
    let windows = [
        ("window", &expectation.window, &metric),
        ("versus.window", &versus.and_then(|versus| versus.window.clone()), versus_metric.as_ref().unwrap_or(&metric)),
    ];
    for (field, window, metric) in windows {
        if let Some(window) = window.as_ref().filter(|window| is_window_ignored(window, metric)) {
            let path = format!("expect.{}.{field}", checker.index);
            checker.cx.notice(
                NoticeKind::IdleField,
                format!("{path}: \"{window}\" is ignored because `{metric}` is measured over the whole run"),
            );
        }
    }
    if metric.needs_node() && expectation.node.is_none() {
        checker.fail("metric", format!("`{metric}` is measured per node; add `node` to select one"));
    }
}

fn check_property(checker: &mut ExpectationValidator<'_>, name: &str, expectation: &Expectation, settings: &[Setting]) {
    for (field, _, bound) in bound_fields(expectation) {
        if bound.is_some() {
            checker.fail(field, "a bound applies only to a metric, not to a property".into());
        }
    }
    let metric_only_fields = [
        ("within", expectation.within.is_some()),
        ("versus", expectation.versus.is_some()),
        ("along", expectation.along.is_some()),
        ("region", expectation.region.is_some()),
        ("node", expectation.node.is_some()),
        ("step", expectation.step.is_some()),
    ];
    for (field, is_set) in metric_only_fields {
        if is_set {
            checker.fail(field, "requires `metric`".into());
        }
    }
    if name == "all" {
        if expectation.must == Some(Must::Break) {
            checker.fail("must", "cannot expect a violation of \"all\"; name a specific property".into());
        }
        return;
    }
    let Some(property) = Property::from_name(name) else {
        let known = || Property::ALL.iter().map(|property| property.name()).chain(["all"]);
        let hint = match nearest_by_words(name, known()).or_else(|| nearest(name, known())) {
Some(similar) => format!("; did you mean `{similar}`?"),
None => "; see docs/reference/properties.md for all properties, such as no_lost_acknowledged_writes, read_your_writes, \
     regular (no stale reads) and convergence".into(),
};
        checker.fail("property", format!("unknown property {name:?}{hint}"));
        return;
    };
    if expectation.must == Some(Must::Break) {
        return;
    }
    let matching: Vec<&Setting> =
        settings.iter().filter(|setting| matches(&setting.values, expectation.where_.as_ref())).collect();
    let mut reasons = Vec::new();
    for setting in &matching {
        match setting.spec.guarantee(property) {
            Guarantee::CannotHold(reason) => reasons.push(reason),
            Guarantee::NotGuaranteed(_) => {
                // List every violated precondition, because a run may exhibit any of them.
                let threats = setting.spec.threats();
                let reason = property
                    .threats()
                    .filter(|threat| threats.has(*threat))
                    .map(|threat| threat.reason())
                    .collect::<Vec<_>>()
                    .join("; ");
                checker.cx.add_notice(not_guaranteed_notice(name, &reason));
            }
            Guarantee::Guaranteed => {}
        }
    }
    // A sweep skips the settings in which the property cannot hold. It is an error only if no setting remains.
    if let Some(reason) = reasons.first()
        && reasons.len() == matching.len()
    {
        checker.fail(
            "property",
            format!(
                "property `{name}` cannot hold: {reason}; remove the expectation, or set `must` to \"break\" to \
                 expect a violation"
            ),
        );
    } else if let Some(reason) = reasons.first() {
        let text = format!(
            "property `{name}` is skipped in {} of {} configurations, where it cannot hold: {reason}",
            reasons.len(),
            matching.len()
        );
        // This kind lets reports that already list the affected settings leave the notice out.
        checker.cx.notice(NoticeKind::OfOtherSettings, text);
    }
}

fn check_along(checker: &mut ExpectationValidator<'_>, base: &Spec, expectation: &Expectation) {
    let axes = &base.sweep.axes;
    let axis = expectation.along.as_ref().and_then(|along| axes.iter().find(|axis| axis.name == *along));
    if let (Some(along), None) = (&expectation.along, axis) {
        let hint = suggestion(along, axes.iter().map(|axis| axis.name.0.as_str()));
        checker.fail("along", format!("unknown axis \"{along}\"{hint}"));
        return;
    }
    for (field, _, bound) in bound_fields(expectation) {
        let Some(OneOrMany::Many(values)) = bound else { continue };
        match axis {
            None => checker.fail(
                field,
                "a list of bounds requires `along`, the name of the sweep axis that has one point per bound".into(),
            ),
            Some(axis) if points_of(axis).len() != values.len() => {
                let points = points_of(axis).len();
                checker.fail(
                    field,
                    format!(
                        "expected one bound per point, got {} for the {} of axis \"{}\"",
                        pluralize(values.len(), "bound"),
                        pluralize(points, "point"),
                        axis.name
                    ),
                );
            }
            Some(_) => {}
        }
    }
}

fn check_where(checker: &mut ExpectationValidator<'_>, base: &Spec, field: &str, condition: Option<&Where>) -> bool {
    let mut is_valid = true;
    for (name, selector) in condition.into_iter().flat_map(Map::iter) {
        let Some(axis) = base.sweep.axes.iter().find(|axis| axis.name.0 == name) else {
            let hint = suggestion(name, base.sweep.axes.iter().map(|axis| axis.name.0.as_str()));
            checker.fail(&format!("{field}.{name}"), format!("unknown axis {name:?}{hint}"));
            is_valid = false;
            continue;
        };
        let points = points_of(axis);
        for selector in selector.as_slice() {
            if !points.iter().any(|point| matches_point(selector, point)) {
                let labels: Vec<String> = points.iter().map(Scalar::label).collect();
                let hint = suggestion(&selector.label(), labels.iter().map(String::as_str));
                checker.fail(
                    &format!("{field}.{name}"),
                    format!("axis {name:?} has no point {:?}{hint}", selector.label()),
                );
                is_valid = false;
            }
        }
    }
    is_valid
}

/// Checks that an expectation applies to at least one valid setting, and that a setting to compare it with exists.
fn check_settings(
    checker: &mut ExpectationValidator<'_>,
    expectation: &Expectation,
    settings: &[Setting],
    skipped: &[Skipped],
) {
    let condition = expectation.where_.as_ref();
    let matching: Vec<&Setting> = settings.iter().filter(|setting| matches(&setting.values, condition)).collect();
    if matching.is_empty() {
        let message = match skipped.iter().find(|setting| matches(&setting.values, condition)) {
            Some(Skipped { values, because: reason }) => {
                format!("matches only combinations that are invalid and skipped ({}): {reason}", describe(values))
            }
            None => "does not match any combination in the sweep".into(),
        };
        checker.fail("where", message);
        return;
    }
    if let Some(versus) = &expectation.versus
        && !matching.iter().any(|setting| counterpart(&setting.values, versus, settings).is_some())
    {
        checker.fail(
            "versus",
            format!(
                "cannot compare {} with the combination that `versus` selects, which is invalid and was skipped",
                describe(&matching[0].values)
            ),
        );
    }
}

pub const NOT_GUARANTEED: &str = "not guaranteed in this configuration";

/// Builds the notice for a property that is asserted but not guaranteed.
fn not_guaranteed_notice(property: &str, reasons: &str) -> Notice {
    Notice::new(NoticeKind::Unguaranteed, format!("property {property} is {NOT_GUARANTEED}: {reasons}"))
        .with_subject(NoticeSubject::Property { name: property.into(), reasons: reasons.into() })
}
