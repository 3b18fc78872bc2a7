//! Renders `report --text --show TOPIC`: the header, the topic, and any violations.

use super::{Verbosity, expectations, facts, notes, opening, run, settings, sweep, tail, without_gaps};
use crate::check::Verdict;
use crate::results::settings_table::Column;
use crate::results::summary::{SummaryOfRun, SummaryOfSweep};
use crate::view::caveats::Caveats;
use crate::view::form;

/// The topics to print.
pub(crate) struct TopicView {
    pub columns: Vec<Column>,
    pub has_tail: bool,
}

impl TopicView {
    pub fn render_run(self, summary: &SummaryOfRun, width: usize) -> String {
        let mut out = String::new();
        opening::of_run(&mut out, summary, width);
        facts::write(&mut out, &settings::lines_of_run(&self.columns, &[]), width);
        if self.has_tail {
            tail::write(&mut out, &form::tail::run_tables(summary), width);
        }
        out.push('\n');

        let mut violations = summary.clone();
        violations.steps.retain(|step| step.held == Some(false));
        violations.expect.retain(|expectation| expectation.held == Verdict::Broken);
        run::steps(&mut out, &violations, Verbosity::Answer, width);
        expectations::of_run(&mut out, &violations, &[], Verbosity::Answer, width);
        finish(out, Caveats::of_run(summary), width)
    }

    pub fn render_sweep(self, summary: &SummaryOfSweep, is_choice: bool, width: usize) -> String {
        let mut summary = summary.as_shown().into_owned();
        let caveats = Caveats::of_sweep(&summary);
        let mut out = String::new();
        sweep::first_lines(&mut out, &summary, is_choice, width);
        out.push('\n');

        summary.columns = self.columns;
        summary.mechanisms.clear();
        if summary.settings.len() == 1 {
            settings::lines_of_sweep(&mut out, &summary, &[], width);
        } else {
            settings::only_asked(&mut out, &summary, false, width);
        }
        if self.has_tail {
            tail::write(&mut out, &form::tail::sweep_tables(&summary), width);
        }
        out.push('\n');

        sweep::violated_steps(&mut out, &summary, Verbosity::Answer, width);
        if !is_choice {
            let by_expectation = summary.expect.chunk_by(|left, right| left.expectation == right.expectation);
            let violated =
                by_expectation.filter(|verdicts| verdicts.iter().any(|verdict| verdict.held == Verdict::Broken));
            summary.expect = violated.flatten().cloned().collect();
            // The table of bounds is not printed, so it cannot stand in for their violations.
            summary.answer = None;
            expectations::of_sweep(&mut out, &summary, &[], Verbosity::Answer, width);
        }
        finish(out, caveats, width)
    }
}

/// Appends the warnings that invalidate the numbers.
fn finish(mut out: String, caveats: Caveats, width: usize) -> String {
    notes::write(&mut out, &Caveats { voiding: caveats.voiding, ..Caveats::default() }, Verbosity::Answer, width);
    without_gaps(&out)
}
