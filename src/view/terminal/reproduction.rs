//! The verdict of a replay of all runs of stored results.

use std::fmt::Write;

use super::{BOLD, RESET, YELLOW, paragraph, sign};
use crate::check::Verdict;
use crate::measure::wording::{count, counted, list};
use crate::results::compare::files::{Difference, Differences};
use crate::scenario::text::printable;

/// The most runs, and the most values, that the short screen lists.
const LISTED_MAX: usize = 5;

/// What a replay of all runs has found.
pub(crate) struct Reproduction {
    pub runs: usize,
    /// The setting and the seed of each run that has another digest now.
    pub other_runs: Vec<(u32, u64)>,
    /// Another build may measure the same run differently, so its numbers do not decide.
    pub is_same_build: bool,
    pub differences: Differences,
    /// The stored files that the replay has no counterpart of.
    pub left_out: Vec<String>,
    pub caveats: Vec<String>,
}

impl Reproduction {
    pub fn is_confirmed(&self) -> bool {
        self.other_runs.is_empty() && (self.differences.list.is_empty() || !self.is_same_build)
    }

    fn verdict(&self) -> String {
        let (runs, numbers) = (counted(self.runs, "run"), counted(self.differences.numbers, "number"));
        let differ = match self.differences.list.len() {
            1 => "1 value differs".into(),
            many => format!("{} values differ", count(many as u64)),
        };
        match self.other_runs.len() {
            0 if self.differences.list.is_empty() => format!("Reproduced: the digests of {runs} and all {numbers}."),
            0 if self.is_same_build => format!("Not reproduced: the digests of {runs} are the same, but {differ}."),
            0 => format!("Reproduced: the digests of {runs}. {differ}, which another build may measure differently."),
            other => format!("Not reproduced: another digest in {} of {runs}.", count(other as u64)),
        }
    }

    /// `name` stands before the verdict if several results are replayed.
    pub fn screen(&self, name: Option<&str>, has_details: bool, width: usize) -> String {
        let (color, mark) = sign(if self.is_confirmed() { Verdict::Held } else { Verdict::Broken });
        let (mut out, name) = (String::new(), name.map_or(String::new(), |name| format!("{}: ", printable(name))));
        paragraph(&mut out, &format!("{color}{mark}{RESET} "), 2, &(name + &self.verdict()), width, BOLD);
        let runs = self.other_runs.iter().map(|(setting, seed)| format!("--setting {setting} --seed {seed}"));
        let value = |Difference { place, stored, now }: &Difference| format!("{place}: stored {stored}, now {now}");
        // The numbers of other runs differ as a matter of course.
        let values = self.differences.list.iter().filter(|_| self.other_runs.is_empty()).map(value);
        let (lines, most) = (Vec::from_iter(runs.chain(values)), if has_details { usize::MAX } else { LISTED_MAX });
        lines.iter().take(most).for_each(|line| _ = writeln!(out, "    {}", printable(line)));
        if lines.len() > most {
            _ = writeln!(out, "    and {} more, with --details", count((lines.len() - most) as u64));
        }
        let files = || list(self.left_out.iter().map(String::as_str), LISTED_MAX);
        let left_out = (!self.left_out.is_empty()).then(|| format!("Not compared: {}.", printable(&files())));
        self.caveats.iter().chain(&left_out).for_each(|text| paragraph(&mut out, "  ", 2, text, width, YELLOW));
        out
    }
}
