//! Generates a scenario of drills: standard outages and maintenance operations for a cluster.

use std::path::Path;
use std::sync::Arc;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::verdicts::{Omission, OmissionKind, expectations};
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::GroupId;
use dynamo_sim_core::measure::humanize::round_significant;
use dynamo_sim_core::measure::{Metric, MetricOp, Scope};
use dynamo_sim_core::workload::Arrival::Closed;
use dynamo_sim_scenario::generate::{DrillContext, REPLACED_FIELDS, drills, rewrite_with_overrides};
use dynamo_sim_scenario::spec::{Arrival, Expectation, Must};
use dynamo_sim_scenario::{Draft, Loaded, metrics};
use serde_json::Value as Json;

use crate::api::scenario::derived_source::DerivedSource;
use crate::api::{Error, Scenario};

/// The drills for a scenario's cluster, in the form of an ordinary sweep with an axis of cases.
///
/// # Examples
///
/// ```
/// use dynamo_sim::Scenario;
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "10/s" }]
/// }"#)?;
/// let drills = scenario.drills(&["node-down=10s"])?;
///
/// // The sweep has one setting for the drill, and one for the fault-free baseline.
/// assert_eq!(drills.scenario().validate()?.setting_count(), 2);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Drills {
    scenario: Scenario,
    /// The expected number of operations in all drills with one seed.
    operations: f64,
    /// The operations per second at full load.
    rate: f64,
}

impl Scenario {
    /// Returns the names of all drills.
    pub fn drill_names() -> impl Iterator<Item = &'static str> + Clone {
        drills::names()
    }

    /// Replaces the script, the times and the axes with drills. Bounds are kept, and must hold in each drill.
    ///
    /// `names` selects drills, as in `node-down` or `node-down=10min`. An empty list selects the default drills that
    /// apply to the cluster. See [`Drills`] for an example.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Memory`] if a run would exceed [`max_memory`](crate::Scenario::max_memory).
    /// - [`Error::Input`] if a named drill is unknown, malformed or does not apply, if the scenario has no clients or
    ///   has a trace that does not loop, or if an override sets a field that drills replace.
    /// - [`Error::Interrupted`] or [`Error::Bug`] if the short run that measures the clients' request rate is cancelled
    ///   or panics.
    pub fn drills(&self, names: &[&str]) -> Result<Drills, Error> {
        let requested = drills::parse(names.iter().copied()).map_err(|error| Error::input(error.to_string()))?;
        let is_replaced = |path: &str| REPLACED_FIELDS.iter().any(|field| path.split('.').next() == Some(field));
        if let Some((path, _)) = self.set.iter().find(|(path, _)| is_replaced(path)) {
            return Err(self.input_error(format!(
                "{path}: cannot be overridden because drills replace this field; to set a drill's length, append it \
                 to the drill's name, as in NAME=10min"
            )));
        }
        // Set aside the bounds from `--require`. They apply to the drills, so they must not be validated against the
        // file's own script.
        let (required, other_overrides): (Vec<_>, Vec<_>) =
            self.set.iter().cloned().partition(|(path, _)| path == "expect");
        let scenario = Scenario { set: other_overrides, ..self.clone() };
        let (loaded, _) = scenario.load_validated()?;
        scenario.require_steady_load(&loaded)?;
        let file = Draft::read(scenario.loader(), &scenario.set)?.to_json();
        let fault_free = scenario.fault_free_campaign(file.clone())?;
        let (config, _) = fault_free.config(0, fault_free.seeds.0).map_err(|reason| self.input_error(reason))?;
        let subject = DrillContext::new(
            &loaded.base,
            &fault_free.loaded.files,
            &config,
            scenario.client_rates(&fault_free, &config)?,
        );
        let is_kept: Vec<bool> =
            if required.is_empty() { loaded.base.expect.iter().map(is_bound).collect() } else { Vec::new() };
        let generated = drills::build_sweep(&subject, file, &is_kept, &requested)
            .map_err(|error| self.input_error(error.to_string()))?;
        let left_out = if required.is_empty() {
            omitted_expectations(&loaded).map_err(|reason| self.input_error(reason))?
        } else {
            self.omissions.clone()
        };
        let scenario = self.with_text(format!("{}-drills.json", loaded.name), generated.text).overrides(required);
        let scenario = Scenario { omissions: left_out, ..scenario };
        Ok(Drills { scenario, operations: generated.operations, rate: generated.rate })
    }

    fn require_steady_load(&self, loaded: &Loaded) -> Result<(), Error> {
        if loaded.base.clients.is_empty() {
            return Err(self.input_error(
                "clients: drills measure the impact on clients, so at least one client group is required".into(),
            ));
        }
        match loaded
            .base
            .clients
            .iter()
            .find(|group| matches!(&group.arrival, Arrival::Trace(trace) if trace.period.is_none()))
        {
            Some(group) => Err(self.input_error(format!(
                "clients.{}.arrival.trace: set `loop` so that the trace lasts for the whole drill",
                group.name
            ))),
            None => Ok(()),
        }
    }

    /// Returns a scenario with a new text and no overrides, which keeps the data files, policies, seeds and limits.
    fn with_text(&self, name: String, text: String) -> Scenario {
        let source = Arc::new(DerivedSource { name, text, parent: self.shared_source() });
        Scenario { set: Vec::new(), ..self.clone() }.with_source(source)
    }

    /// Plans a fault-free run of the cluster that lasts a few seconds.
    fn fault_free_campaign(&self, mut file: Json) -> Result<Campaign, Error> {
        drills::remove_faults(&mut file, &[]);
        file["warmup"] = "1s".into();
        file["duration"] = "4s".into();
        file["settle"] = "0s".into();
        self.with_text(self.loader().name().into(), file.to_string()).build_campaign()
    }

    /// Returns the operations per second of each client group. The rate of closed-loop clients depends on latency, so
    /// it is measured.
    fn client_rates(&self, fault_free: &Campaign, config: &RunConfig) -> Result<Vec<f64>, Error> {
        let configured = fault_free.loaded.base.clients.iter().map(|group| match &group.arrival {
            Arrival::Open(open) => Some(open.rate.per_second()),
            Arrival::Closed(_) | Arrival::Trace(_) => None,
        });
        if let Some(rates) = configured.clone().collect() {
            return Ok(rates);
        }
        let run = self.host.simulate(config, 0, &Default::default(), true, None)?;
        let measured = run.measured.expect("it has kept its numbers");
        let measured_rate = |number: u16| {
            let scope = Scope { client: Some(GroupId(number)), ..Scope::default() };
            let rate = measured.value(&Metric::Rate(MetricOp::Ops), &scope).number().unwrap_or(0.0);
            let group = &config.groups[usize::from(number)];
            match &group.arrival {
                // Sessions with long think times issue too few operations in this short run. Their latency is
                // negligible, so the rate follows from the think time.
                Closed { think } if think.mean() >= 1e9 => {
                    round_significant(f64::from(group.sessions) * 1e9 / think.mean(), 3)
                }
                _ => round_significant(rate / group.operations_per_arrival(), 3).max(1e-3),
            }
        };
        Ok(configured.zip(0..).map(|(rate, number)| rate.unwrap_or_else(|| measured_rate(number))).collect())
    }
}

/// Lists the expectations of a scenario that its drills omit, including those on script steps.
fn omitted_expectations(loaded: &Loaded) -> Result<Vec<Omission>, String> {
    const BECAUSE: &str = "drills check only bounds on metrics such as failures, lost writes and latency; other \
    expectations may depend on the script and sweep axes, which drills replace";
    let dropped = loaded.base.expect.iter().zip(expectations(loaded)?).filter(|(spec, _)| !is_bound(spec));
    let omitted =
        dropped.map(|(_, expectation)| Omission::new(&expectation.text(0), BECAUSE, OmissionKind::Unsupported));
    Ok(omitted.chain(Omission::for_steps(&loaded.base, BECAUSE)).collect())
}

/// Returns whether an expectation is a requirement that applies under any script. Other expectations describe the
/// effects of the file's own script.
fn is_bound(expectation: &Expectation) -> bool {
    let Expectation { window, step, where_, versus, along, at_least, above, at_most, below, equals, .. } = expectation;
    let is_built_in = |window: &str| ["all", "before", "during", "after", "settle", "recovery"].contains(&window);
    if step.is_some()
        || where_.is_some()
        || versus.is_some()
        || along.is_some()
        || !window.as_deref().is_none_or(is_built_in)
    {
        return false;
    }
    let is_general = !matches!(expectation.over, Some(dynamo_sim_core::check::SeedAggregation::Some));
    let Some(metric) = expectation.metric.as_deref().and_then(|path| metrics::parse(path).ok()) else {
        return is_general && expectation.must != Some(Must::Break);
    };
    let lower = at_least.is_some() || above.is_some();
    let upper = at_most.is_some() || below.is_some();
    let best = if metric.is_more_better() { 1.0 } else { 0.0 };
    let is_best =
        |value: &Option<_>| value.as_ref().is_some_and(|value| metrics::in_unit(metric.unit(), value) == Ok(best));
    let is_desirable = match equals {
        Some(equals) => equals.as_slice().iter().all(is_best),
        None => lower != upper && lower == metric.is_more_better(),
    };
    is_general && is_desirable && !matches!(metric, Metric::Nines(_)) && !metric.to_string().starts_with("movement.")
}

impl Drills {
    /// Returns the drills as a scenario, which can be used like any other.
    pub fn scenario(&self) -> &Scenario {
        &self.scenario
    }

    /// Returns sentences that describe the expectations that the drills omit.
    #[cfg(feature = "cli")]
    pub(crate) fn omissions(&self) -> Vec<String> {
        dynamo_sim_view::describe_omissions(&self.scenario.omissions)
    }

    /// Returns the drills as the text of a scenario file. If the file will be saved in another directory, `files_in`
    /// names the directory of its data files.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Scenario`] if the generated scenario cannot be read with its overrides.
    pub fn json(&self, files_in: Option<&Path>) -> Result<String, Error> {
        Ok(rewrite_with_overrides(self.scenario.loader(), &self.scenario.set, files_in)?)
    }

    /// Estimates the CPU seconds for one seed by timing the start of the first drill. `clock` returns the seconds since
    /// any fixed instant.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Scenario`], [`Error::Memory`] or [`Error::Input`] if the generated scenario does not
    /// [`validate`](Scenario::validate).
    pub fn cpu_seconds(&self, clock: &dyn Fn() -> f64) -> Result<f64, Error> {
        const TIMING_SECONDS: f64 = 0.3;
        let campaign = self.scenario.build_campaign()?;
        let (config, _) = campaign.config(0, campaign.seeds.0).map_err(|reason| self.scenario.input_error(reason))?;
        let start = clock();
        let simulated =
            dynamo_sim_campaign::runs::simulate_prefix(&config, &campaign.checks, |_| clock() - start > TIMING_SECONDS);
        let simulated = simulated.min(config.duration.unwrap_or(simulated)).as_ms() / 1e3;
        Ok((clock() - start) * self.operations / (self.rate * simulated).max(1.0))
    }
}
