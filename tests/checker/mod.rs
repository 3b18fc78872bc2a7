//! The judge, the auditor and the checkers of histories reach the right verdicts.

mod covered_losses;
mod explanations;
mod guarantees;
mod histories;
mod history_of_runs;
mod judge;
mod judge_keeps;
mod judge_watched;
mod lost_writes;
mod overwrites;
mod profile;
mod read_back;
mod sessions;
mod statuses;
mod stories;
mod stranded_writes;
