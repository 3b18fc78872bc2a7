//! The planned runs of a sweep and their estimated cost.

use std::fmt::Write;
use std::path::Path;

use dynamo_sim_campaign::RoundPlanner;
use dynamo_sim_campaign::advice::Sampling;
use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_core::measure::humanize;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::protocol::Quorum;
use dynamo_sim_data::pretty;
use dynamo_sim_results::ReusableRuns;
use dynamo_sim_results::tables::{axes, of_setting};
use dynamo_sim_scenario::sweep::describe;
use dynamo_sim_view::terminal;
use serde_json::json;

use super::cost::Cost;
use crate::api::{Destination, Error, Host, Job, Plan, Shard, Threads};

/// The runs that a sweep or a shard would have, and an estimate of their cost on this machine.
pub struct DryRun<'a> {
    plan: &'a Plan,
    shard: Option<Shard>,
    /// The number of runs to simulate if the whole budget is used. `min_runs` counts only the first round.
    runs: usize,
    min_runs: usize,
    /// The number of runs that can be reused from finished results.
    reused_runs: usize,
    threads: usize,
    cost: Cost,
    may_end_early: bool,
}

impl Plan {
    /// Estimates the cost of the sweep or of one shard by timing the start of some runs. `clock` returns the seconds
    /// since any fixed instant, preferably in CPU time.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if a run cannot be configured, or if a shard is given for a sweep that adds seeds
    /// adaptively.
    pub fn dry_run(&self, shard: Option<Shard>, clock: &dyn Fn() -> f64) -> Result<DryRun<'_>, Error> {
        shard.map(|_| self.check_shardable()).transpose()?;
        self.estimate_dry_run(shard, None, clock)
    }

    /// Estimates the cost of the whole sweep, without the runs that it would reuse from finished results in
    /// `destination`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if a run cannot be configured.
    pub fn dry_run_into(
        &self,
        destination: impl Into<Destination>,
        clock: &dyn Fn() -> f64,
    ) -> Result<DryRun<'_>, Error> {
        self.estimate_dry_run(None, self.earlier_runs(&destination.into()), clock)
    }

    fn estimate_dry_run(
        &self,
        shard: Option<Shard>,
        earlier: Option<ReusableRuns>,
        clock: &dyn Fn() -> f64,
    ) -> Result<DryRun<'_>, Error> {
        let is_stored = |job: &Job| earlier.as_ref().is_some_and(|earlier| earlier.has(job.setting as u32, job.seed));
        let (stored, jobs): (Vec<Job>, Vec<Job>) =
            self.pending_jobs(shard, &Aggregate::default()).into_iter().partition(is_stored);
        let min_runs = self
            .next_round(shard, &Aggregate::default(), &mut RoundPlanner::default())?
            .iter()
            .filter(|job| !is_stored(job))
            .count();
        let cost = Cost::estimate(self, &jobs, clock)?;
        let threads = self.scenario.host.threads();
        Ok(DryRun {
            plan: self,
            shard,
            runs: jobs.len(),
            min_runs,
            reused_runs: stored.len(),
            threads,
            cost,
            may_end_early: false,
        })
    }
}

impl DryRun<'_> {
    /// Returns the estimated wall time in seconds. A sweep that adds seeds adaptively is assumed to use its whole
    /// budget.
    pub fn seconds(&self) -> f64 {
        // More threads than cores or runs are of no use.
        self.cost.cpu_s / self.threads.min(Threads(0).threads()).min(self.runs).max(1) as f64
    }

    /// Replaces the estimate using `cpu_seconds`, the cost of running all drills with one seed. The usual estimate is
    /// too high for drills, which stop once the cluster has recovered, long before their `duration`.
    pub(crate) fn with_drill_cost(self, cpu_seconds: f64) -> Self {
        let cpu_s = cpu_seconds * self.runs as f64 / self.plan.setting_count() as f64;
        DryRun { cost: Cost { cpu_s, timed_settings: 1, ..self.cost }, may_end_early: true, ..self }
    }

    fn min_seconds(&self) -> f64 {
        self.seconds() * self.min_runs as f64 / self.runs.max(1) as f64
    }

    /// Returns the plan as JSON, for results that would go to the directory `out`.
    pub fn json(&self, out: &Path) -> String {
        let loaded = &self.plan.campaign.loaded;
        let (first, last) = self.plan.campaign.seeds;
        let settings = loaded
            .settings
            .iter()
            .map(|setting| json!({ "setting": setting.number, "values": of_setting(setting)[1..] }));
        let skipped = loaded
            .skipped
            .iter()
            .map(|skipped| json!({ "values": describe(&skipped.values), "because": skipped.because }));
        pretty(&json!({
            "scenario": loaded.name, "axes": axes(loaded),
            "settings": settings.collect::<Vec<_>>(), "skipped": skipped.collect::<Vec<_>>(),
            "seeds": [first, last], "shard": self.shard.map(Shard::pair), "runs": self.runs,
            "operations": self.cost.operations.map(f64::round), "cpu_s_estimate": self.cost.cpu_s, "jobs": self.threads,
            "wall_s_estimate": self.seconds(), "out": out.display().to_string(),
            "runs_least": self.min_runs, "runs_stored": self.reused_runs, "wall_s_least_estimate": self.min_seconds(),
        }))
    }

    /// Returns the plan as text with ANSI styles, for results that would go to the directory `out`.
    pub fn text(&self, out: &Path) -> String {
        let DryRun { plan, runs, threads, cost, .. } = self;
        let (first, last) = plan.campaign.seeds;
        let mut text = format!("{}: dry run; no results are written\n\n{}", plan.name(), settings_table(plan));
        for skipped in &plan.campaign.loaded.skipped {
            let _ = writeln!(text, "  skipped {}: {}", describe(&skipped.values), skipped.because);
        }
        let seeds = if first == last { format!("seed {first}") } else { format!("seeds {first} to {last}") };
        let shard =
            self.shard.map(Shard::pair).map_or(String::new(), |(number, count)| format!(", shard {number} of {count}"));
        let (runs, qualifier, rule) = match plan.campaign.sampling {
            Sampling::Fixed => (runs.to_string(), "about", ""),
            Sampling::Choice => (format!("{} to {runs}", self.min_runs), "up to", " while a verdict is undecided"),
            Sampling::Precision { .. } => {
                (format!("{} to {runs}", self.min_runs), "up to", " until the precision is reached")
            }
        };
        let stored =
            if self.reused_runs > 0 { format!("; {} more already done", self.reused_runs) } else { String::new() };
        let settings = pluralize(plan.setting_count(), "setting");
        let _ = writeln!(text, "\n  runs        {runs} ({settings}, {seeds}{rule}{shard}){stored}");
        let operations = match cost.operations {
            Some(operations) if self.may_end_early => format!("up to {}", humanize::compact_number(operations)),
            Some(operations) => format!("{qualifier} {}", humanize::compact_number(operations)),
            None => "unknown, because the rate of closed-loop clients depends on latency".into(),
        };
        let _ = writeln!(text, "  operations  {operations}");
        let [cpu, wall] = [cost.cpu_s * 1e3, self.seconds() * 1e3].map(humanize::duration_ms);
        let timed = pluralize(cost.timed_settings, "setting");
        let elapsed = cost.elapsed_s;
        let _ = writeln!(
            text,
            "  CPU time    {qualifier} {cpu}, extrapolated from partial runs of {timed} (measured in {elapsed:.1} s)"
        );
        let min_wall = humanize::duration_ms(self.min_seconds() * 1e3);
        let wall = if self.min_runs < self.runs { format!("{min_wall} to {wall}") } else { wall };
        format!("{text}  wall time   about {wall}, running {threads} at a time\n  results     {}\n", out.display())
    }
}

/// Formats the settings of a sweep as a table, with one row each.
fn settings_table(plan: &Plan) -> String {
    let settings = plan.campaign.loaded.settings.iter();
    let rows: Vec<Vec<String>> = settings
        .zip(&plan.replication)
        .map(|(setting, replication)| {
            let quorum = match replication.quorum {
                Quorum::Strict => "strict",
                Quorum::Sloppy => "sloppy",
            };
            let quorums = [replication.n, replication.r, replication.w].map(|number| number.to_string());
            let mut cells = of_setting(setting);
            cells.extend(quorums);
            cells.extend([quorum.to_string(), replication.nodes.to_string()]);
            cells
        })
        .collect();
    let mut header = vec!["#".to_string()];
    header.extend(axes(&plan.campaign.loaded));
    header.extend(["N", "R", "W", "quorum", "nodes"].map(String::from));
    terminal::plan_table(&header, &rows)
}
