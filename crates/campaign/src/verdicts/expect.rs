//! Resolves a scenario's expectations for evaluation, replacing axis names with setting numbers.

use dynamo_sim_scenario::spec::OneOrMany;
use std::collections::BTreeSet;

use dynamo_sim_core::check::{
    Bound, Expectation, Guarantee, Property, PropertyResult, Query, QueryFilter, REGION_PREFIX, Subject, Tolerance,
    Versus,
};
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::expectations::{Resolved, counterpart, matches};
use dynamo_sim_scenario::sweep::points_of;
use dynamo_sim_scenario::values::{Select, Selector};
use dynamo_sim_scenario::{Loaded, NameTable, Setting, exemption, expectations as written, spec};

use crate::runs::facts::RunFacts;
use crate::runs::result::RunResult;

/// Resolves all expectations of a valid scenario, in order.
///
/// # Errors
/// Fails if this build cannot evaluate an expectation. The message gives its index and the reason.
pub fn expectations(loaded: &Loaded) -> Result<Vec<Expectation>, String> {
    let numbered = loaded.base.expect.iter().enumerate();
    numbered
        .map(|(index, expectation)| resolve(loaded, expectation).map_err(|error| format!("expect.{index}: {error}")))
        .collect()
}

fn resolve(loaded: &Loaded, expectation: &spec::Expectation) -> Result<Expectation, InputError> {
    let matching = loaded.settings.iter().filter(|setting| matches(&setting.values, expectation.where_.as_ref()));
    let settings: Vec<&Setting> = matching.filter(|setting| exemption(expectation, &setting.spec).is_none()).collect();
    let axes = &loaded.base.sweep.axes;
    let axis = expectation.along.as_ref().and_then(|along| axes.iter().find(|axis| axis.name == *along));
    let points = axis.map_or_else(Vec::new, |axis| {
        let axis_points = points_of(axis);
        let value = |setting: &&Setting| {
            let value = setting.values.iter().find(|value| value.axis == axis.name.0)?;
            axis_points.iter().position(|point| point.same_as(&value.value)).map(|point| point as u32)
        };
        settings.iter().map(|setting| value(setting).expect("each setting is at a point of each axis")).collect()
    });
    let subject = match &expectation.property {
        Some(name) => resolve_property(name, expectation, &settings),
        None => resolve_metric(loaded, expectation, &settings)?,
    };
    let numbers = settings.iter().map(|setting| setting.number).collect();
    let accepted = expectation.accept.as_slice().iter().map(|doubt| doubt.0).collect();
    Ok(Expectation {
        accepted,
        subject,
        settings: numbers,
        points,
        over: expectation.over,
        claim: expectation.claim.clone(),
    })
}

/// Rewrites an expectation of a sweep so that it applies to a single run, with the bounds that it has in
/// `setting`. Returns `None` if the expectation compares settings, needs several seeds, or does not apply to this
/// setting.
pub fn for_single_run(
    declared: &spec::Expectation,
    expectation: &Expectation,
    setting: u32,
) -> Option<spec::Expectation> {
    if declared.versus.as_ref().is_some_and(|versus| versus.where_.is_some()) {
        return None;
    }
    let mut isolated = spec::Expectation { where_: None, along: None, over: None, claim: None, ..declared.clone() };
    let index = expectation.settings.iter().position(|other| *other == setting)?;
    match &expectation.subject {
        Subject::Metric { within: Some(Tolerance::StandardErrors(_)), .. } => return None,
        Subject::Property { properties, .. } if properties[index].is_empty() => return None,
        _ => {}
    }
    for bound in isolated.bounds_mut() {
        if let Some(OneOrMany::Many(values)) = bound {
            let value = values.get(*expectation.points.get(index)? as usize)?.clone()?;
            *bound = Some(OneOrMany::One(Some(value)));
        }
    }
    Some(isolated)
}

/// Resolves the properties to assert in each setting. `all` asserts those that the configuration guarantees. A named
/// property is asserted wherever it can hold.
fn resolve_property(name: &str, expectation: &spec::Expectation, settings: &[&Setting]) -> Subject {
    let must_break = expectation.must == Some(spec::Must::Break);
    let is_all = name == "all";
    let asserted = |setting: &&Setting| {
        let threats = setting.spec.threats();
        let can_hold = |property: Property| {
            !matches!(property.standing_under(|threat| threats.has(threat)), Guarantee::CannotHold(_))
        };
        let selected = Property::ALL.iter().filter(|property| {
            if is_all {
                threats.is_asserted(**property)
            } else {
                property.name() == name && (must_break || can_hold(**property))
            }
        });
        selected.copied().collect()
    };
    Subject::Property { properties: settings.iter().map(asserted).collect(), is_all, must_break }
}

/// Returns the properties that these expectations assert for a run.
pub fn asserted_properties<'a>(
    run: &RunResult,
    expectations: impl IntoIterator<Item = &'a Expectation>,
) -> Vec<Property> {
    let late_write = run.late_write();
    let mut asserted = Vec::new();
    for expectation in expectations {
        if let Subject::Property { properties, must_break: false, is_all } = &expectation.subject
            && let Some(index) = expectation.settings.iter().position(|setting| *setting == run.setting)
        {
            asserted.extend(properties[index].iter().filter(|property| !(*is_all && late_write.exempts(**property))));
        }
    }
    asserted
}

/// The result of checking one property in one run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Inspection {
    /// The property that was checked.
    pub property: Property,
    /// Whether the property held, was violated or was inconclusive.
    pub finding: PropertyResult,
    /// The reason why the property is not asserted; `None` if it is.
    pub not_asserted: Option<&'static str>,
}

impl Inspection {}

/// Lists the properties checked in a run, in the order of the reference manual, with a reason for each unasserted one.
pub fn inspections(loaded: &Loaded, expectations: &[Expectation], run: &RunResult) -> Vec<Inspection> {
    let asserted = asserted_properties(run, expectations);
    let setting = loaded.settings.iter().find(|setting| setting.number == run.setting);
    let guarantees = setting.map(|setting| setting.spec.guarantees());
    let mut inspections = Vec::new();
    for (&property, finding) in &run.findings {
        let mut not_asserted = None;
        if !asserted.contains(&property) {
            not_asserted = Some(match guarantees.as_ref().map(|guarantee| guarantee(property)) {
                Some(Guarantee::NotGuaranteed(reason) | Guarantee::CannotHold(reason)) => reason,
                Some(Guarantee::Guaranteed) | None => "no expectation asserts this property",
            });
        }
        inspections.push(Inspection { property, finding: finding.clone(), not_asserted });
    }
    inspections
}

fn resolve_metric(
    loaded: &Loaded,
    expectation: &spec::Expectation,
    settings: &[&Setting],
) -> Result<Subject, InputError> {
    let resolved = written::resolve(expectation).map_err(|error| InputError::new(format!("{error:?}")))?;
    let Resolved { metric, versus: other, bounds, within } =
        resolved.ok_or_else(|| InputError::new("expected a metric or a property"))?;
    let region = expectation.region.as_ref().map(|region| format!("{REGION_PREFIX}{region}"));
    let narrow = QueryFilter {
        window: expectation.window.as_ref().map(ToString::to_string),
        client: expectation.client.as_ref().map(ToString::to_string).or(region),
        nodes: resolve_nodes(loaded, expectation.node.as_ref())?,
        step: expectation.step.as_ref().map(ToString::to_string),
    };
    let query = Query { metric, narrow };
    let versus = match &expectation.versus {
        None => None,
        Some(versus) => {
            let mut narrow = query.narrow.clone();
            if let Some(window) = &versus.window {
                narrow.window = Some(window.to_string());
            }
            if let Some(client) = &versus.client {
                narrow.client = Some(client.to_string());
            }
            if versus.node.is_some() {
                narrow.nodes = resolve_nodes(loaded, versus.node.as_ref())?;
            }
            let metric = match other {
                Some(other) => other,
                None => query.metric.clone(),
            };
            let counterpart_number =
                |setting: &&Setting| counterpart(&setting.values, versus, &loaded.settings).map(|other| other.number);
            Some(Box::new(Versus {
                query: without_ignored_window(Query { metric, narrow }),
                settings: settings.iter().map(counterpart_number).collect(),
                comparison: versus.as_,
            }))
        }
    };
    let bounds = bounds.into_iter().map(|bound| Bound { kind: bound.kind, values: bound.values.as_slice().to_vec() });
    Ok(Subject::Metric { query: without_ignored_window(query), versus, bounds: bounds.collect(), within })
}

fn without_ignored_window(mut query: Query) -> Query {
    query.narrow.window.take_if(|window| written::is_window_ignored(window, &query.metric));
    query
}

/// Returns the names of the nodes that `selector` selects in any setting. If a node is selected in one setting but not
/// in another, returns the selector's terms instead, such as `rack:a`, for each run to resolve.
fn resolve_nodes(loaded: &Loaded, selector: Option<&Selector>) -> Result<Option<Vec<String>>, InputError> {
    let Some(selector) = selector else { return Ok(None) };
    let (mut names, mut unselected): (Vec<String>, BTreeSet<String>) = Default::default();
    // Settings may have different nodes. A name that a run does not know selects nothing in that run.
    for setting in &loaded.settings {
        let name_table = NameTable::of(&setting.spec);
        let selected = name_table.nodes_of(selector).ok_or_else(|| {
            InputError::new("`node` must select fixed nodes, not nodes chosen at random or by the ring")
        })?;
        for (index, node) in name_table.nodes.into_iter().enumerate() {
            if !selected.contains(&index) {
                unselected.insert(node.name);
            } else if !names.contains(&node.name) {
                names.push(node.name);
            }
        }
    }
    Ok(Some(if names.iter().any(|name| unselected.contains(name)) {
        selector.0.iter().filter_map(selector_text).collect()
    } else {
        names
    }))
}

fn selector_text(part: &Select) -> Option<String> {
    match part {
        Select::Node(name) => Some(name.to_string()),
        Select::Rack(name) => Some(format!("rack:{name}")),
        Select::Region(name) => Some(format!("{REGION_PREFIX}{name}")),
        _ => None,
    }
}
