//! Renders the verdict after replaying all runs of stored results.

use dynamo_sim_campaign::StatusExt;
use std::fmt::Write;

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::verdicts::{Omission, OmissionKind};
use dynamo_sim_compare::{FileDiff, ValueMismatch};
use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list, with_commas};
use dynamo_sim_data::text::escape_control_chars;

use super::{BOLD, RESET, YELLOW, verdict_symbol, write_paragraph};

/// The maximum number of runs or values listed in the short output.
const LISTED_MAX: usize = 5;

/// The outcome of replaying all runs of one result.
pub struct Reproduction {
    pub runs: usize,
    /// The setting and seed of each run whose digest has changed.
    pub mismatched_runs: Vec<(u32, u64)>,
    /// Whether the replay ran on the build that stored the results. Another build may measure the same run differently,
    /// so differing values affect the verdict only if this is true.
    pub is_same_build: bool,
    pub differences: FileDiff,
    /// The stored files that have no counterpart in the replay.
    pub uncompared_files: Vec<String>,
    pub caveats: Vec<String>,
}

/// The replays of all results in a directory.
pub struct Replays {
    /// The directories of the finished results.
    names: Vec<String>,
    /// In the order of `names`. Shorter if the replay was interrupted.
    reproductions: Vec<Reproduction>,
    omissions: Vec<Omission>,
}

impl Replays {
    pub fn new(names: Vec<String>, omissions: Vec<Omission>) -> Replays {
        Replays { names, reproductions: Vec::new(), omissions }
    }

    pub fn add(&mut self, reproduction: Reproduction) {
        self.reproductions.push(reproduction);
    }

    /// Counts the results that were not reproduced, unfinished, not replayed, and reproduced.
    fn counts(&self) -> [usize; 4] {
        let confirmed = self.reproductions.iter().filter(|replay| replay.is_confirmed()).count();
        let unfinished = self.omissions.iter().filter(|omission| omission.excuse == OmissionKind::Unexcused).count();
        [self.reproductions.len() - confirmed, unfinished, self.names.len() - self.reproductions.len(), confirmed]
    }

    pub fn status(&self) -> Status {
        match self.counts() {
            [0, 0, 0, _] => Status::Passed,
            [0, ..] => Status::Inconclusive,
            _ => Status::Violated,
        }
    }

    pub fn render(&self, has_details: bool, width: usize) -> String {
        let mut out = String::new();
        let counts = self.counts();
        let is_suite = counts.iter().sum::<usize>() > 1;
        if is_suite {
            let (color, symbol) = verdict_symbol(self.status().verdict());
            let parts = counts.into_iter().zip(["not reproduced", "unfinished", "not replayed", "reproduced"]);
            let parts = parts.filter(|(count, _)| *count > 0).map(|(count, label)| format!("{count} {label}"));
            let text =
                format!("{}: {}.", pluralize(counts.iter().sum::<usize>(), "result"), Vec::from_iter(parts).join(", "));
            write_paragraph(&mut out, &format!("{color}{symbol}{RESET} "), 2, &text, width, BOLD);
        }
        for (name, reproduction) in self.names.iter().zip(&self.reproductions) {
            out += &reproduction.render(is_suite.then_some(name), has_details, width);
        }
        super::write_omissions(&mut out, &self.omissions, width);
        out
    }
}

impl Reproduction {
    fn is_confirmed(&self) -> bool {
        self.mismatched_runs.is_empty() && (self.differences.differences.is_empty() || !self.is_same_build)
    }

    fn verdict(&self) -> String {
        let runs = pluralize(self.runs, "run");
        let numbers = pluralize(self.differences.numbers_compared, "number");
        let difference = match self.differences.differences.len() {
            1 => "1 value differs".into(),
            count => format!("{} values differ", with_commas(count as u64)),
        };
        match self.mismatched_runs.len() {
            0 if self.differences.differences.is_empty() => {
                format!("Reproduced: the digests of {runs} and all {numbers} match.")
            }
            0 if self.is_same_build => format!("Not reproduced: the digests of {runs} match, but {difference}."),
            0 => {
                format!(
                    "Reproduced: the digests of {runs} match. {difference}, possibly because this build computes \
                     metrics differently from the same events."
                )
            }
            count => format!("Not reproduced: the digest differs in {} of {runs}.", with_commas(count as u64)),
        }
    }

    /// Renders the verdict and differences. `name` precedes the verdict if several results are replayed.
    fn render(&self, name: Option<&str>, has_details: bool, width: usize) -> String {
        let (color, symbol) = verdict_symbol(if self.is_confirmed() { Verdict::Held } else { Verdict::Broken });
        let mut out = String::new();
        let name = name.map_or(String::new(), |name| format!("{}: ", escape_control_chars(name)));
        write_paragraph(&mut out, &format!("{color}{symbol}{RESET} "), 2, &(name + &self.verdict()), width, BOLD);

        let mut lines: Vec<_> =
            self.mismatched_runs.iter().map(|(setting, seed)| format!("--setting {setting} --seed {seed}")).collect();
        // Runs with different digests are expected to have different values.
        if self.mismatched_runs.is_empty() {
            for ValueMismatch { location: place, stored, replayed: now } in &self.differences.differences {
                lines.push(format!("{place}: stored {stored}, now {now}"));
            }
        }
        let limit = if has_details { usize::MAX } else { LISTED_MAX };
        lines.iter().take(limit).for_each(|line| _ = writeln!(out, "    {}", escape_control_chars(line)));
        if lines.len() > limit {
            _ = writeln!(out, "    and {} more (see --details)", with_commas((lines.len() - limit) as u64));
        }

        for caveat in &self.caveats {
            write_paragraph(&mut out, "  ", 2, caveat, width, YELLOW);
        }
        if !self.uncompared_files.is_empty() {
            let files = truncated_list(self.uncompared_files.iter().map(String::as_str), LISTED_MAX);
            write_paragraph(
                &mut out,
                "  ",
                2,
                &format!("Not compared: {}.", escape_control_chars(&files)),
                width,
                YELLOW,
            );
        }
        out
    }
}
