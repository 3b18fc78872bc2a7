//! Estimates the CPU time of a plan on this machine by timing the start of some runs.

use dynamo_sim_campaign::aggregate::Record;
use dynamo_sim_campaign::runs::simulate_while;
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::{SimTime, Span};
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::spec::{Map, Spec};

use crate::api::{Error, Job, Plan};

/// How long a run is timed after its setup, in seconds.
const TIMING_SECONDS: f64 = 0.2;

/// A run that ends within this number of seconds is timed again, because the first attempt finds the caches cold.
const RETIME_BELOW_SECONDS: f64 = 0.02;

/// The maximum number of settings that are timed. Every other setting takes its cost per unit of work from the nearest
/// timed setting.
const MAX_TIMED_SETTINGS: usize = 8;

/// The expected cost of a sweep.
pub(in crate::api) struct Cost {
    /// The number of operations; `None` if it depends on latency.
    pub operations: Option<f64>,
    pub cpu_s: f64,
    /// The number of settings that were timed, which took `elapsed_s` seconds.
    pub timed_settings: usize,
    pub elapsed_s: f64,
}

/// The cost of one run, in seconds.
#[derive(Clone, Copy)]
struct RunCost {
    setup_s: f64,
    /// The seconds that `work` units take, excluding the setup.
    run_s: f64,
    work: f64,
}

/// Returns the quantity that a run's cost grows with: the operations before `until`, or the virtual milliseconds if the
/// operations are few or their number is unknown.
fn work_units(config: &RunConfig, until: SimTime) -> f64 {
    let end = config.duration.map_or(until, |duration| until.min(duration));
    match config.operations_before(end) {
        Some(operations) if config.operations_before(SimTime::MAX) >= Some(1e3) => operations,
        _ if end == SimTime::MAX => 1.0,
        _ => end.as_ms(),
    }
}

impl Cost {
    pub(crate) fn estimate(plan: &Plan, jobs: &[Job], clock: &dyn Fn() -> f64) -> Result<Cost, Error> {
        let campaign = &plan.campaign;
        let start = clock();
        let mut runs = vec![0.0; campaign.loaded.settings.len()];
        for job in jobs {
            runs[job.setting] += 1.0;
        }
        let settings: Vec<usize> = (0..runs.len()).filter(|&setting| runs[setting] > 0.0).collect();
        let timed_settings = settings.len().min(MAX_TIMED_SETTINGS);
        let mut cost = Cost { operations: Some(0.0), cpu_s: 0.0, timed_settings, elapsed_s: 0.0 };
        for part in 0..timed_settings {
            let part = &settings[part * settings.len() / timed_settings..(part + 1) * settings.len() / timed_settings];
            let sample = run_cost(plan, part[part.len() / 2], clock)?;
            for &setting in part {
                let (config, _) =
                    campaign.config(setting, campaign.seeds.0).map_err(|reason| plan.scenario.input_error(reason))?;
                let operations = config.operations_before(config.duration.unwrap_or(SimTime::MAX));
                cost.operations =
                    cost.operations.zip(operations).map(|(total, per_run)| total + runs[setting] * per_run);
                let scale = if sample.work > 0.0 { work_units(&config, SimTime::MAX) / sample.work } else { 1.0 };
                cost.cpu_s += runs[setting] * (sample.setup_s + sample.run_s * scale);
            }
        }
        Ok(Cost { elapsed_s: clock() - start, ..cost })
    }
}

/// Times the start of a run. Returns the seconds of setup, the seconds after the setup, and the virtual time reached
/// (`None` if the run finished).
fn time_run(plan: &Plan, config: &RunConfig, clock: &dyn Fn() -> f64) -> (f64, f64, Option<SimTime>) {
    let start = clock();
    let mut setup_end = None;
    let mut last = (0.0, SimTime::ZERO);
    let result = simulate_while(config, 0, &plan.campaign.checks, true, Vec::new(), &mut |now| {
        last = (clock(), now);
        last.0 - *setup_end.get_or_insert(last.0) < TIMING_SECONDS || now == SimTime::ZERO
    });
    let setup_end = setup_end.unwrap_or(start);
    let is_finished = result.map(|result| Record::from_run(config, &result)).is_some();
    if is_finished {
        (setup_end - start, clock() - setup_end, None)
    } else {
        (setup_end - start, last.0 - setup_end, Some(last.1))
    }
}

fn run_cost(plan: &Plan, setting: usize, clock: &dyn Fn() -> f64) -> Result<RunCost, Error> {
    let campaign = &plan.campaign;
    let measure = || {
        let start = clock();
        let (config, _) =
            campaign.config(setting, campaign.seeds.0).map_err(|reason| plan.scenario.input_error(reason))?;
        let build_s = clock() - start;
        let (setup_s, run_s, reached) = time_run(plan, &config, clock);
        Ok::<_, Error>((config, build_s + setup_s, run_s, reached))
    };
    let first = measure()?;
    let (config, setup_s, mut run_s, reached) =
        if first.1 + first.2 < RETIME_BELOW_SECONDS { measure()? } else { first };
    let total_work = work_units(&config, SimTime::MAX);
    if let Some((reached, duration)) = reached.zip(config.duration) {
        run_s *= total_work / work_units(&config, reached).max(total_work * 1e-9);
        let idle_time = (duration + config.settle).since(reached.max(duration));
        run_s += idle_seconds(plan, &campaign.loaded.settings[setting].spec, idle_time, clock)?;
    }
    Ok(RunCost { setup_s, run_s, work: total_work })
}

/// Estimates the seconds needed to simulate the cluster for the virtual `time`, without clients and faults.
fn idle_seconds(plan: &Plan, spec: &Spec, time: Span, clock: &dyn Fn() -> f64) -> Result<f64, Error> {
    if time == Span::ZERO {
        return Ok(0.0);
    }
    let clients = Vec::new();
    let script = Vec::new();
    let windows = Map(Vec::new());
    let idle = Spec { clients, script, windows, chaos: None, failures: None, settle: time, ..spec.clone() };
    let idle = Spec { duration: Some(Span(1)), warmup: Span::ZERO, ..idle };
    let built = run_config(&idle, plan.campaign.seeds.0, &plan.campaign.loaded.files)
        .map_err(|errors| plan.scenario.input_error(errors.join("\n")))?;
    let (_, seconds, reached) = time_run(plan, &built.config, clock);
    Ok(seconds * reached.map_or(1.0, |reached| time.as_ms() / reached.as_ms()))
}
