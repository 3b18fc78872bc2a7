//! Generates a scenario of drills: standard outages and maintenance operations for a cluster.

use super::derived_source::Derived;
use crate::campaign::verdicts::checklist::{Excuse, Omission};
use crate::campaign::verdicts::expect::expectations;
use std::path::Path;
use std::sync::Arc;

use serde_json::Value as Json;

use super::{Error, Scenario};
use crate::campaign::Campaign;
use crate::cluster::config::RunConfig;
use crate::kernel::ids::GroupId;
use crate::measure::humanize::round_significant;
use crate::measure::metrics::MetricOp;
use crate::measure::{Metric, Scope};
use crate::scenario::drills::{self, REPLACED, Subject};
use crate::scenario::rewrite::rewritten;
use crate::scenario::spec::{Arrival, Expectation, Must};
use crate::scenario::{Draft, Loaded, metrics};
use crate::workload::config::Arrival::Closed;

/// The drills for a scenario's cluster: an ordinary sweep with an axis of cases.
#[derive(Clone, Debug)]
pub struct Drills {
    scenario: Scenario,
    /// The expected operations of all drills with one seed; `rate` is the operations per second at full load.
    operations: f64,
    rate: f64,
}

impl Scenario {
    /// The names of all drills.
    pub fn drill_names() -> impl Iterator<Item = &'static str> + Clone {
        drills::names()
    }

    /// Replaces the script, the times and the axes by drills. `names` selects drills, as `node-down` or
    /// `node-down=10min`; an empty list selects the default drills that apply to the cluster. Bounds stay, and must
    /// hold in each drill.
    ///
    /// # Errors
    /// The scenario is invalid or has no clients, or a named drill is unknown or does not apply.
    pub fn drills(&self, names: &[&str]) -> Result<Drills, Error> {
        let named = drills::parse(names.iter().copied()).map_err(|error| Error::input(error.to_string()))?;
        let is_replaced = |path: &str| REPLACED.iter().any(|field| path.split('.').next() == Some(field));
        if let Some((path, _)) = self.set.iter().find(|(path, _)| is_replaced(path)) {
            return Err(self.error(format!("{path}: drills replace this field; NAME=10min sets the length of one")));
        }
        // Bounds that were given for the drills are not checked against the script of the file.
        let (required, set): (Vec<_>, Vec<_>) = self.set.iter().cloned().partition(|(path, _)| path == "expect");
        let scenario = Scenario { set, ..self.clone() };
        let (loaded, _) = scenario.loaded()?;
        scenario.refuse_unsteady_load(&loaded)?;
        let file = Draft::read(scenario.sharing_source(), &scenario.set)?.to_json();
        let fault_free = scenario.fault_free(file.clone())?;
        let (config, _) = fault_free.config(0, fault_free.seeds.0).map_err(|reason| self.error(reason))?;
        let subject =
            Subject::new(&loaded.base, &fault_free.loaded.files, &config, scenario.rates(&fault_free, &config)?);
        let keeps: Vec<bool> =
            if required.is_empty() { loaded.base.expect.iter().map(is_bound).collect() } else { Vec::new() };
        let written = drills::write(&subject, file, &keeps, &named).map_err(|error| self.error(error.to_string()))?;
        let left_out =
            if required.is_empty() { left_out(&loaded).map_err(|why| self.error(why))? } else { self.left_out.clone() };
        let scenario = self.with_text(format!("{}-drills.json", loaded.name), written.text).overrides(required);
        let scenario = Scenario { left_out, ..scenario };
        Ok(Drills { scenario, operations: written.operations, rate: written.rate })
    }

    fn refuse_unsteady_load(&self, loaded: &Loaded) -> Result<(), Error> {
        if loaded.base.clients.is_empty() {
            return Err(self.error("clients: drills measure what clients get, and there are none".into()));
        }
        match loaded
            .base
            .clients
            .iter()
            .find(|group| matches!(&group.arrival, Arrival::Trace(trace) if trace.period.is_none()))
        {
            Some(group) => {
                Err(self.error(format!("clients.{}.arrival.trace: needs `loop` to outlast a drill", group.name)))
            }
            None => Ok(()),
        }
    }

    /// Returns a scenario with a new text and no overrides, which keeps the data files, policies, seeds and limits.
    fn with_text(&self, name: String, text: String) -> Scenario {
        let source = Arc::new(Derived { name, text, of: Arc::clone(&self.source) });
        Scenario { set: Vec::new(), ..self.clone() }.with_source(source)
    }

    /// Plans a run of a few seconds of the cluster without faults.
    fn fault_free(&self, mut file: Json) -> Result<Campaign, Error> {
        drills::remove_faults(&mut file, &[]);
        file["warmup"] = "1s".into();
        file["duration"] = "4s".into();
        file["settle"] = "0s".into();
        self.with_text(self.source.name().into(), file.to_string()).campaign()
    }

    /// The operations per second of each client group. The rate of closed-loop clients depends on latency, so it is
    /// measured.
    fn rates(&self, fault_free: &Campaign, config: &RunConfig) -> Result<Vec<f64>, Error> {
        let given = fault_free.loaded.base.clients.iter().map(|group| match &group.arrival {
            Arrival::Open(open) => Some(open.rate.per_second()),
            Arrival::Closed(_) | Arrival::Trace(_) => None,
        });
        if let Some(rates) = given.clone().collect() {
            return Ok(rates);
        }
        let run = self.host.simulate(config, 0, &Default::default(), true, None)?;
        let measured = run.measured.expect("it has kept its numbers");
        let of_group = |number: u16| {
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
        Ok(given.zip(0..).map(|(rate, number)| rate.unwrap_or_else(|| of_group(number))).collect())
    }
}

/// The expectations and the steps of a scenario that its drills do not have.
fn left_out(loaded: &Loaded) -> Result<Vec<Omission>, String> {
    const BECAUSE: &str = "drills replace the script and the axes, and keep only limits on harm and cost";
    let all = loaded.base.expect.iter().zip(expectations(loaded)?).filter(|(written, _)| !is_bound(written));
    let omitted = all.map(|(_, expectation)| Omission::new(&expectation.text(0), BECAUSE, Excuse::Design));
    Ok(omitted.chain(Omission::of_steps(&loaded.base, BECAUSE)).collect())
}

/// Whether an expectation is a requirement that applies under any script. Other expectations describe the effects of
/// the file's own script.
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
    let is_general = !matches!(expectation.over, Some(crate::check::expectation::Over::Some));
    let Some(metric) = expectation.metric.as_deref().and_then(|path| metrics::parse(path).ok()) else {
        return is_general && expectation.must != Some(Must::Break);
    };
    let lower = at_least.is_some() || above.is_some();
    let upper = at_most.is_some() || below.is_some();
    let best = if metric.is_more_better() { 1.0 } else { 0.0 };
    let is_best =
        |value: &Option<_>| value.as_ref().is_some_and(|value| metrics::in_unit(metric.unit(), value) == Ok(best));
    let is_on_the_good_side = match equals {
        Some(equals) => equals.as_slice().iter().all(is_best),
        None => lower != upper && lower == metric.is_more_better(),
    };
    is_general
        && is_on_the_good_side
        && !matches!(metric, Metric::Nines(_))
        && !metric.to_string().starts_with("movement.")
}

impl Drills {
    /// The drills as a scenario, which can be used like any other.
    pub fn scenario(&self) -> &Scenario {
        &self.scenario
    }

    /// A sentence for the expectations that the drills lack, if there are any.
    #[cfg(feature = "cli")]
    pub(crate) fn omissions(&self) -> Vec<String> {
        crate::view::omissions::sentences(&self.scenario.left_out)
    }

    /// The drills as the text of a scenario file. If the file will be saved in another directory, `files_in` names the
    /// directory of its data files.
    pub fn json(&self, files_in: Option<&Path>) -> Result<String, Error> {
        Ok(rewritten(self.scenario.sharing_source(), &self.scenario.set, files_in)?)
    }

    /// Estimates the CPU seconds of one seed from the beginning of the first drill. `clock` returns the seconds since
    /// any fixed moment.
    pub fn cpu_seconds(&self, clock: &dyn Fn() -> f64) -> Result<f64, Error> {
        const REHEARSAL: f64 = 0.3;
        let campaign = self.scenario.campaign()?;
        let (config, _) = campaign.config(0, campaign.seeds.0).map_err(|reason| self.scenario.error(reason))?;
        let since = clock();
        let seen =
            crate::campaign::runs::simulate::rehearse(&config, &campaign.checks, |_| clock() - since > REHEARSAL);
        let seen = seen.min(config.duration.unwrap_or(seen)).as_ms() / 1e3;
        Ok((clock() - since) * self.operations / (self.rate * seen).max(1.0))
    }
}
