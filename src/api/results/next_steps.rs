//! The follow-up commands that the command line suggests for stored results.

use std::path::Path;

use dynamo_sim_core::cluster::NoticeSubject;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_results::command::{assignments, quoted, replay_command};
use dynamo_sim_results::outcomes::{CLASSES, OPERATIONS_MIN, Outcome, PERCENTILES};
use dynamo_sim_results::summary::Summary;

use crate::api::{Nines, Policies, Results, Scenario};

/// The line width of piped output.
const MAX_LINE_WIDTH: usize = 100;

/// The minimum number of operations for suggesting `--show tail`. With fewer, a P99 is not meaningful.
const TAIL_HINT_OPERATIONS: u64 = 1_000;

/// A tail is worth explaining from this multiple of the median.
const LONG_TAIL_RATIO: f64 = 5.0;

fn has_long_tail(outcome: &Outcome) -> bool {
    CLASSES.into_iter().any(|class| {
        let [median, tails @ ..] = PERCENTILES.map(|stat| outcome.latency(class, stat).value.ok());
        tails.into_iter().any(|tail| tail.zip(median).is_some_and(|(tail, median)| tail > LONG_TAIL_RATIO * median))
    })
}

impl Results {
    /// Returns the suggested next commands. With details, there is also one for each of the first violating runs.
    pub(crate) fn next_step(&self, policies: &Policies, has_details: bool) -> String {
        let replays = self.violation_replay_commands().into_iter().map(|command| format!("Violated: {command}"));
        let steps = replays.chain([self.default_next_step(policies)]);
        let mut lines: Vec<_> = steps.take(if has_details { usize::MAX } else { 1 }).collect();
        lines.extend(self.topics_hint());
        if let Summary::Run(run) = &self.summary
            && run.outcomes.iter().any(|outcome| outcome.count >= OPERATIONS_MIN)
        {
            lines.push(format!("Timeline: dynamo-sim report {}", self.cli_argument()));
        }
        lines.extend(self.tail_hint());
        lines.join("\n")
    }

    /// Suggests the latency breakdown if the results lack it, and have enough operations for a tail.
    fn tail_hint(&self) -> Option<String> {
        let (verb, outcomes, is_sampled) = match &self.summary {
            Summary::Run(run) => ("run", &run.outcomes, run.metric(&Metric::RunSample).is_some()),
            Summary::Sweep(sweep) if sweep.has_cases() || self.manifest.is_choice() => return None,
            Summary::Sweep(sweep) if !sweep.outcomes.iter().any(has_long_tail) => return None,
            Summary::Sweep(sweep) => ("sweep", &sweep.outcomes, sweep.is_sampled),
        };
        let has_load = outcomes.iter().any(|outcome| outcome.count >= TAIL_HINT_OPERATIONS);
        if is_sampled || !has_load || self.stored_tail().is_some() {
            return None;
        }
        Some(format!("Tail: {verb} again with --show tail to see where the slowest requests spent their time"))
    }

    /// Suggests `--show` with the topics (groups of metrics) that this sweep has. Returns `None` for a sweep that only
    /// runs a script, for the results of `choose`, for drills and other cases, or if the user already used `--show`.
    fn topics_hint(&self) -> Option<String> {
        let Summary::Sweep(sweep) = &self.summary else { return None };
        let has_requested_metrics = sweep.columns.iter().any(|column| column.asked);
        if has_requested_metrics || sweep.is_script() || sweep.has_cases() || self.manifest.is_choice() {
            return None;
        }
        let (first, others) = sweep.topics.split_first()?;
        let mut line = format!("More: dynamo-sim report {} --text --show {first}", self.cli_argument());
        let mut alternatives = (1..=others.len()).rev().map(|count| format!("   (or {})", others[..count].join(", ")));
        line.extend(alternatives.find(|text| line.len() + text.len() <= MAX_LINE_WIDTH));
        Some(line)
    }

    /// Estimates durability and availability if the scenario was written for the `nines` command: it has `failures` but
    /// no `duration`, so its run has nothing to show. Returns `None` for any other scenario.
    pub(crate) fn fallback_nines(&self, policies: &Policies) -> Option<Nines> {
        let notices = match &self.summary {
            Summary::Run(run) => run.typed_notices(),
            Summary::Sweep(sweep) => sweep.typed_notices(),
        };
        let is_for_nines = notices.iter().any(|notice| notice.subject == Some(NoticeSubject::FailuresWithoutDuration));
        let has_more = match &self.summary {
            Summary::Run(run) => !run.steps.is_empty() || !run.expect.is_empty() || !run.columns.is_empty(),
            Summary::Sweep(sweep) => {
                !sweep.harms.is_empty() || !sweep.expect.is_empty() || sweep.columns.iter().any(|column| column.asked)
            }
        };
        (is_for_nines && !has_more).then(|| self.scenario(policies).ok()?.nines().ok())?
    }

    /// Returns the commands that repeat the first violating runs of a stored sweep.
    pub(in crate::api) fn violation_replay_commands(&self) -> Vec<String> {
        let (Summary::Sweep(sweep), Some(path)) = (&self.summary, self.path()) else { return Vec::new() };
        if self.manifest.is_choice() {
            return Vec::new();
        }
        let mut commands = Vec::new();
        for run in sweep.runs_to_replay() {
            let setting = if sweep.settings.len() > 1 { Some(run.setting) } else { None };
            commands.push(replay_command(path, &self.manifest, setting, run.seed));
        }
        commands
    }

    fn default_next_step(&self, policies: &Policies) -> String {
        let names = self.configured_figures().iter().map(|figure| figure.name.as_str()).collect::<Vec<_>>().join(",");
        match &self.summary {
            _ if !names.is_empty() => {
                format!("Draw: dynamo-sim plot {} --figure {}", self.cli_argument(), quoted(&names))
            }
            Summary::Run(_) => format!("Repeat: {}", self.replay_command(policies)),
            // The few operations of a script give nothing to draw.
            Summary::Sweep(sweep)
                if self.manifest.is_choice() || sweep.tail_latencies.is_empty() && !sweep.has_cases() =>
            {
                format!("Report: dynamo-sim report {}", self.cli_argument())
            }
            Summary::Sweep(_) => format!("Draw: dynamo-sim plot {}", self.cli_argument()),
        }
    }

    /// Returns a warning if `given`, which was read from the `scenario.json` of these results, lacks options or data
    /// files that the stored runs used.
    pub(crate) fn missing_options_note(&self, given: &Scenario) -> Option<String> {
        let policies = given.source().policies();
        let unset = self
            .manifest
            .overrides()
            .iter()
            .filter(|(path, _)| given.set.iter().all(|(given_path, _)| given_path != path));
        let mut options = assignments(&unset.cloned().collect::<Vec<_>>());
        let stored = self.scenario(&policies).ok();
        let (first, last) = self.manifest.provenance().header.seeds;
        let base = stored.as_ref().unwrap_or(given).load_validated().ok().map(|(loaded, _)| loaded.base);
        if given.seeds.is_none() && base.is_none_or(|base| base.sweep.seeds.bounds(base.seed.0) != (first, last)) {
            options += &if first == last { format!(" --seed {first}") } else { format!(" --seeds {first}..{last}") };
        }
        if stored.is_some_and(|stored| stored.chaos) && !given.chaos {
            options += " --chaos";
        }
        let data = self.manifest.data.iter().flatten().flat_map(|files| files.keys());
        let missing = data.filter(|file| given.loader().file(file).is_err()).map(String::as_str);
        let omitted: Vec<&str> = [options.trim()].into_iter().filter(|text| !text.is_empty()).chain(missing).collect();
        if omitted.is_empty() {
            return None;
        }

        let omitted = omitted.join(" and ");
        let command = self.replay_command(&policies);
        Some(format!(
            "the stored runs also used {omitted}, but running this file directly does not; use `{command}` to \
             reproduce a stored run"
        ))
    }

    fn replay_command(&self, policies: &Policies) -> String {
        policies.rewrite_command(&format!("dynamo-sim replay {}", self.cli_argument()))
    }

    /// Returns the command-line argument that names these results.
    fn cli_argument(&self) -> String {
        let path = self.path().unwrap_or(Path::new("")).to_string_lossy();
        // The bare name would refer to the built-in example.
        if Scenario::example(&path).is_ok() { format!("./{path}") } else { quoted(&path) }
    }
}
