//! Renders `report --text --show TOPIC`: the header, the topic, and any violations.

use dynamo_sim_core::check::Verdict;
use dynamo_sim_results::Column;
use dynamo_sim_results::summary::{SingleRunSummary, SweepSummary};

use super::{Verbosity, collapse_blank_lines, expectations, facts, header, metric_tables, notes, run, sweep, tail};
use crate::caveats::Caveats;
use crate::outcome_tables;

/// The topics to print.
pub struct TopicView {
    pub columns: Vec<Column>,
    pub has_tail: bool,
}

impl TopicView {
    pub fn render_run(self, summary: &SingleRunSummary, width: usize) -> String {
        let mut out = String::new();
        header::write_for_run(&mut out, summary, width);
        facts::write(&mut out, &metric_tables::run_metric_lines(&self.columns, &[]), width);
        if self.has_tail {
            tail::write(&mut out, &outcome_tables::tail::run_tables(summary), width);
        }
        out.push('\n');

        let mut violations = summary.clone();
        violations.steps.retain(|step| step.held == Some(false));
        violations.expect.retain(|expectation| expectation.held == Verdict::Broken);
        run::write_steps(&mut out, &violations, Verbosity::Summary, width);
        expectations::write_for_run(&mut out, &violations, &[], Verbosity::Summary, width);
        finish(out, Caveats::from_run(summary), width)
    }

    pub fn render_sweep(self, summary: &SweepSummary, is_choice: bool, width: usize) -> String {
        let mut summary = summary.for_display().into_owned();
        let caveats = Caveats::from_sweep(&summary);
        let mut out = String::new();
        sweep::write_header(&mut out, &summary, is_choice, width);
        out.push('\n');

        summary.columns = self.columns;
        summary.mechanisms.clear();
        summary.varying.clear();
        if summary.settings.len() == 1 {
            metric_tables::write_sweep_metrics(&mut out, &summary, &[], width);
        } else {
            metric_tables::write_requested_columns(&mut out, &summary, width);
        }
        if self.has_tail {
            tail::write(&mut out, &outcome_tables::tail::sweep_tables(&summary), width);
        }
        out.push('\n');

        sweep::write_violated_steps(&mut out, &summary, Verbosity::Summary, width);
        if !is_choice {
            let by_expectation = summary.expect.chunk_by(|left, right| left.expectation == right.expectation);
            let violated =
                by_expectation.filter(|verdicts| verdicts.iter().any(|verdict| verdict.held == Verdict::Broken));
            summary.expect = violated.flatten().cloned().collect();
            // With a recommendation, violations that the table of bounds already shows are omitted. That table is not
            // printed here, so remove the recommendation to list them all.
            summary.answer = None;
            expectations::write_for_sweep(&mut out, &summary, &[], Verbosity::Summary, width);
        }
        finish(out, caveats, width)
    }
}

/// Appends the warnings that invalidate the numbers.
fn finish(mut out: String, caveats: Caveats, width: usize) -> String {
    notes::write(&mut out, &Caveats { critical: caveats.critical, ..Caveats::default() }, Verbosity::Summary, width);
    collapse_blank_lines(&out)
}
