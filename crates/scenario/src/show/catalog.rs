//! A catalog of the windows, clients, regions, nodes and steps that metric queries may refer to.

use std::collections::BTreeSet;

use dynamo_sim_core::check::Query;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::{Distribution, Metric, MetricOp};
use dynamo_sim_data::InputError;

use crate::name_table::NameTable;
use crate::rules::defines_window;
use crate::spec::{Arrival, Spec};

/// Runs with more regions than this store no per-region metrics by default, since each region adds histograms to every
/// line of the journal.
pub const MAX_STORED_REGIONS: usize = 32;

/// The built-in windows that exist if there are faults or membership changes.
pub const FAULT_PHASES: [&str; 4] = ["before", "during", "after", "recovery"];

/// The windows, clients, regions, nodes and steps that occur in at least one setting.
#[derive(Clone, Debug, Default)]
pub struct NameCatalog {
    pub groups: Vec<String>,
    scripted_clients: Vec<String>,
    pub regions: Vec<String>,
    pub nodes: Vec<String>,
    racks: Vec<String>,
    faults: Vec<String>,
    /// The faults that define windows. These lie within `during`.
    pub fault_windows: Vec<String>,
    other_windows: Vec<String>,
    /// The subset of `other_windows` that is declared in the `windows` field.
    pub declared_windows: Vec<String>,
    pub has_disruptions: bool,
    pub has_settle: bool,
    pub has_closed_clients: bool,
    /// The columns of a stored `summary.csv` or `windows.csv` that are not known metrics.
    pub other_columns: Vec<String>,
    /// The name and the path of each axis that sets one field, in stored results.
    pub axis_paths: Vec<(String, String)>,
    /// The longest `duration`.
    pub duration: Span,
    pub durations_differ: bool,
    /// Whether a stored sweep comes from an older build that did not record whole-run totals of repair work. Topics
    /// (named groups of metrics) then expand to the metrics that those builds had.
    pub lacks_repair_totals: bool,
    lacks_stored_groups: bool,
    lacks_stored_regions: bool,
    is_checker_disabled: bool,
}

/// Appends the `names` that are not yet in `known`.
fn extend_unique<'a>(known: &mut Vec<String>, names: impl IntoIterator<Item = &'a str>) {
    let was_empty = known.is_empty();
    // Fast path: settings usually have the same names in the same order, and there may be many.
    for (index, name) in names.into_iter().enumerate() {
        if was_empty
            || known.get(index).is_none_or(|existing| existing != name) && known.iter().all(|existing| existing != name)
        {
            known.push(name.into());
        }
    }
}

impl NameCatalog {
    pub fn add_spec(&mut self, spec: &Spec) {
        let names = NameTable::of(spec);
        extend_unique(&mut self.groups, names.groups.iter().map(String::as_str));
        extend_unique(&mut self.scripted_clients, names.scripted.iter().map(String::as_str));
        extend_unique(&mut self.regions, names.regions.iter().map(String::as_str));
        extend_unique(&mut self.nodes, names.node_names());
        let racks = BTreeSet::from_iter(names.racks.iter().map(|(rack, _)| rack.as_str()));
        extend_unique(&mut self.racks, racks);
        let named = || spec.script.iter().filter_map(|step| Some((step.name.as_deref()?, step)));
        extend_unique(&mut self.faults, named().filter(|(_, step)| step.action.disturbs()).map(|(name, _)| name));
        let (faults, others): (Vec<_>, Vec<_>) =
            named().filter(|entry| defines_window(entry.1)).partition(|entry| entry.1.action.may_last());
        extend_unique(&mut self.fault_windows, faults.into_iter().map(|(name, _)| name));
        extend_unique(&mut self.other_windows, others.into_iter().map(|(name, _)| name).chain(spec.windows.names()));
        extend_unique(&mut self.declared_windows, spec.windows.names());
        self.has_disruptions |=
            spec.chaos.is_some() || spec.failures.is_some() || spec.script.iter().any(|step| step.action.disturbs());
        let duration = spec.duration.unwrap_or_default();
        self.durations_differ |= ![Span::ZERO, duration].contains(&self.duration);
        self.duration = self.duration.max(duration);
        self.has_closed_clients |= spec.clients.iter().any(|group| matches!(group.arrival, Arrival::Closed { .. }));
        self.has_settle |= spec.settle > Span::ZERO;
        self.lacks_stored_groups |= names.groups.len() < 2;
        self.lacks_stored_regions |= !(2..=MAX_STORED_REGIONS).contains(&names.regions.len());
        self.is_checker_disabled |= !spec.measure.judge;
    }

    /// Adds the windows found in stored results, for a scenario that this build cannot load.
    pub fn add_windows<'a>(&mut self, names: impl Iterator<Item = &'a str>) {
        for name in names {
            extend_unique(&mut self.other_windows, [name]);
        }
    }

    /// Returns the windows that a figure compares side by side.
    pub fn compared_windows(&self) -> Vec<String> {
        let during = if self.fault_windows.is_empty() { vec!["during".into()] } else { self.fault_windows.clone() };
        let phases = [vec!["before".into()], during, vec!["after".into()]].concat();
        if !self.has_disruptions {
            return self.other_windows.clone();
        }
        phases.into_iter().chain(self.other_windows.clone()).collect()
    }

    pub fn check_window(&self, name: &str) -> Result<(), InputError> {
        let phases = if self.has_disruptions { &FAULT_PHASES[..] } else { &[] };
        let phases = phases.iter().copied();
        let named = self.fault_windows.iter().chain(&self.other_windows).map(String::as_str);
        check_known("window", name, &["all", "settle"].into_iter().chain(phases).chain(named).collect::<Vec<_>>())
    }

    /// Checks that every name in the query exists in at least one setting, and that runs can measure its metric.
    pub fn check_query(&self, Query { metric, narrow }: &Query) -> Result<(), InputError> {
        narrow.window.iter().try_for_each(|name| self.check_window(name))?;
        if let Some(name) = narrow.group() {
            check_known("group", name, &[&self.groups[..], &self.scripted_clients].concat()).map_err(|error| {
                if self.regions.iter().any(|region| region == name) {
                    InputError::new(format!("{name:?} is a region")).hint(format!("write `of region:{name}`"))
                } else if self.check_window(name).is_ok() {
                    InputError::new(format!("{name:?} is a window")).hint(format!("write `in {name}`"))
                } else {
                    error
                }
            })?;
        }
        narrow.region().iter().try_for_each(|name| check_known("region", name, &self.regions))?;
        narrow.nodes.iter().flatten().try_for_each(|selector| match selector.split_once(':') {
            Some(("rack", name)) => check_known("rack", name, &self.racks),
            Some(("region", name)) => check_known("region", name, &self.regions),
            _ if selector == "all" => Ok(()),
            _ => check_known("node", selector, &self.nodes),
        })?;
        narrow.step.iter().try_for_each(|name| check_known("fault", name, &self.faults))?;
        match metric {
            Metric::Nines(_) => Err(InputError::new(format!("`{metric}` is not measured by simulation runs"))
                .hint("use the `nines` command to compute it")),
            _ if metric.needs_judge() && self.is_checker_disabled => Err(InputError::new(format!(
                "`{metric}` requires the consistency checker, which is disabled; set `measure.judge` to true"
            ))),
            _ => Ok(()),
        }
    }

    /// Returns the query under which results store the value. If there is only one client group and no scripted client,
    /// the group's values are stored as those of all clients.
    pub fn stored_query(&self, query: &Query) -> Query {
        let mut query = query.clone();
        query.narrow.client.take_if(|name| self.scripted_clients.is_empty() && self.groups == [name.as_str()]);
        query
    }

    /// Returns whether each run of a sweep stores the samples for `query` by default.
    pub(crate) fn stores_samples_by_default(&self, query: &Query) -> bool {
        let Query { metric, narrow } = self.stored_query(query);
        narrow.client.is_none()
            && match (metric.pooled_from(), narrow.window.as_deref()) {
                (Some(Distribution::Latency(_) | Distribution::Visibility), None) => true,
                (Some(Distribution::Latency(class)), Some("before" | "during" | "after")) => {
                    !matches!(class.single_op(), Some(MetricOp::Delete | MetricOp::Ops))
                }
                _ => false,
            }
    }

    /// Returns whether this build stores the value of `query` by default.
    pub fn stores_by_default(&self, query: &Query) -> bool {
        let Query { metric, narrow } = &self.stored_query(query);
        let is_stored_here = match (narrow.group(), narrow.region(), narrow.window.as_deref()) {
            (.., Some("settle")) => self.has_settle && narrow.client.is_none() && metric.is_sliced(),
            (Some(group), ..) => {
                !self.lacks_stored_groups && self.groups.iter().any(|name| name == group) && metric.is_sliced()
            }
            (_, Some(_), _) => !self.lacks_stored_regions && !metric.needs_judge() && metric.is_sliced(),
            (.., Some(_)) => metric.is_sliced() || metric.is_headline(),
            // These checks are slow, so a run performs them only on request.
            _ => !matches!(
                metric,
                Metric::LinearizableViolations | Metric::LinearizableUndecided | Metric::AtomicityWidening(_)
            ),
        };
        is_stored_here && narrow.nodes.is_none() && narrow.step.is_none() && Metric::all().contains(metric)
    }
}

fn check_known(kind: &'static str, name: &str, known_names: &[impl AsRef<str>]) -> Result<(), InputError> {
    let names = || known_names.iter().map(AsRef::as_ref);
    if names().any(|candidate| candidate == name) { Ok(()) } else { Err(InputError::unknown(kind, name, names())) }
}
