//! The default, one-screen output of `check`: the verdict, harms seen by clients, and what was not tried.

use std::collections::BTreeSet;

use dynamo_sim_campaign::harms::{CLIENT_VISIBLE, CheckHarmKind, CheckHarmKindExt, ForbiddenHarm};
use dynamo_sim_campaign::nines::refers_to_nines;
use dynamo_sim_campaign::verdicts::{Decision, ExpectationDecision};
use dynamo_sim_campaign::{Status, StatusExt};
use dynamo_sim_core::check::{Expectation, Property, QueryFilter, Subject, Verdict};
use dynamo_sim_core::measure::humanize::{pluralize, precise_percent, truncated_list, with_commas};
use dynamo_sim_scenario::generate::{FaultKind, Remedy};
use dynamo_sim_search::check::{
    CheckHarm, CheckHarmExt, Failure, SIMULATOR_BUG, Seeds, Survey, UntriedFault, Violation,
};

use dynamo_sim_trace::explain::Symptom;

use super::{Report, fix_line, has_passed, join_paragraphs, wrap_with_label};
use crate::check_format::{coverage_line, totals_line, truncate_example};
use crate::omissions;
use crate::outcome_tables::DetailLevel;

/// The maximum number of lines in the summary: the height of a terminal, minus the usual notes and the throughput line
/// that the CLI adds.
const MAX_LINES: usize = 17;

/// The maximum number of violations in the summary.
pub const MAX_SHOWN_VIOLATIONS: usize = 3;

/// The maximum number of settings that the summary lists for each verdict.
const MAX_SHOWN_SETTINGS: usize = 12;

const OWN_FAULTS_NOTE: &str = "Only the scenario's own faults ran; --set chaos=on adds random ones.";

impl Report<'_> {
    /// Formats a summary of the check that fits on one screen.
    pub fn text(&self) -> String {
        let shown = self.seeds.violations().into_iter().take(MAX_SHOWN_VIOLATIONS);
        // A harm needs no line of its own if it explains a violation that is shown, and occurred in at least as many
        // runs. Otherwise several harms contribute to the violation, and each is listed, so that the run counts add up.
        let harm = |(name, runs): (&str, Vec<_>)| {
            self.harm_for_violation(name).filter(|harm| harm.runs_with >= runs.len() as u64)
        };
        let asserted: Vec<_> = shown.filter_map(harm).collect();
        let others: Vec<_> = self.worst_harms().filter(|harm| !asserted.contains(harm)).collect();
        let verdicts = self.short_verdict_lines();
        if self.user_expectation_count == 0 && !self.is_built_in {
            return self.survey_summary(&verdicts, &others);
        }
        let seen = wrap_row("also seen", others.into_iter().map(describe_harm).collect());
        join_paragraphs([[verdicts, self.fault_row(), seen, self.closing_lines()].concat()])
    }

    /// Formats the summary for a scenario without expectations, whose user wants to know what can go wrong, and why.
    fn survey_summary(&self, verdicts: &[String], harms: &[&CheckHarm]) -> String {
        let heading = "Seen, but not forbidden by any expectation (--details shows what to add to \"expect\"):";
        let heading = if self.seeds.failures.is_empty() { heading } else { "Also seen:" };
        let with_cause = |harm: &&CheckHarm| [vec![format!("  {}", describe_harm(harm))], cause_lines(harm)].concat();
        let mut harms: Vec<_> = harms.iter().map(with_cause).collect();
        let limits = [Vec::from_iter(self.unsettled_line()), self.fault_row(), self.closing_lines()].concat();
        let render = |harms: &[Vec<String>]| {
            let seen = harms.first().map(|_| heading.to_string()).into_iter().chain(harms.concat());
            join_paragraphs([verdicts.iter().cloned().chain(seen).collect(), limits.clone()])
        };
        // To fit the screen, the causes of the mildest harms, which come last, are dropped first.
        for index in (0..harms.len()).rev() {
            if render(&harms).lines().count() > MAX_LINES {
                harms[index].truncate(1);
            }
        }
        render(&harms)
    }

    /// Formats the verdict, and says if it covers no random faults.
    pub(crate) fn verdict_sentence(&self) -> String {
        let verdict = self.verdict_with_omissions();
        if self.has_only_own_faults && matches!(self.outcome.verdict, Status::Passed | Status::Inconclusive) {
            format!("{verdict} {OWN_FAULTS_NOTE}")
        } else {
            verdict
        }
    }

    fn verdict_with_omissions(&self) -> String {
        let omitted = self.outcome.omissions();
        let verdict = self.base_verdict();
        let is_conclusive = |ruling: &ExpectationDecision| ruling.decision != Decision::Inconclusive;
        let all_conclusive = self.seeds.inconclusive.is_empty() && self.outcome.decisions.iter().all(is_conclusive);
        match (self.outcome.verdict, omissions::inconclusive_reason(omitted)) {
            (Status::Inconclusive, Some(reason)) if all_conclusive => format!("Inconclusive: {reason}."),
            (Status::Passed, _) => {
                format!("{}{}.", verdict.trim_end_matches('.'), omissions::passed_verdict_suffix(omitted))
            }
            _ => verdict,
        }
    }

    fn base_verdict(&self) -> String {
        let runs = pluralize(self.seeds.runs, "run");
        let untested =
            self.outcome.decisions.iter().filter(|ruling| !has_passed(ruling)).map(|ruling| ruling.text.as_str());
        let untested = BTreeSet::from_iter(untested);
        match self.outcome.verdict.verdict() {
            Verdict::Held if !untested.is_empty() => {
                format!("No violation in {runs}, but not tested: {}.", truncated_list(untested, MAX_SHOWN_VIOLATIONS))
            }
            Verdict::Held => match self.user_expectation_count {
                _ if self.is_built_in => format!("Passed: the simulator's self-checks found no problems in {runs}."),
                0 => format!("Passed: the guarantees of this configuration held in {runs}."),
                1 => self.single_pass_sentence(&runs),
                2 => format!("Passed: both expectations were met in {runs}."),
                count => format!("Passed: all {count} expectations were met in {runs}."),
            },
            Verdict::NotJudged => {
                let unjudged = self.seeds.inconclusive.values().map(|(runs, _)| *runs).max();
                let prefix = unjudged
                    .filter(|count| *count < self.seeds.runs)
                    .map(|count| format!("{} of ", with_commas(count)));
                format!("Inconclusive: an expectation could not be evaluated in {}{runs}.", prefix.unwrap_or_default())
            }
            Verdict::Broken if self.outcome.verdict == Status::Failed => {
                if self.seeds.violations().iter().any(|(name, _)| *name == SIMULATOR_BUG) {
                    "Failed: a run ended with an internal error.".into()
                } else {
                    "Failed: a run ended with a policy error.".into()
                }
            }
            Verdict::Broken => match self.seeds.violations().first() {
                Some((name, failures)) => match self.harm_for_violation(name) {
                    Some(harm) if harm.runs_with == failures.len() as u64 => {
                        format!("Failed: {}.", describe_frequency(harm))
                    }
                    _ => format!("Failed: `{name}` was violated in {} of {runs}.", with_commas(failures.len() as u64)),
                },
                None if self.outcome.coverage_broken().is_empty() => {
                    format!("Failed: an expectation aggregated over all {runs} was violated.")
                }
                None => format!(
                    "Failed: the self-checks must trigger every rare event, but {runs} missed {}.",
                    truncated_list(self.outcome.coverage_broken().iter().map(|point| point.name()), 1)
                ),
            },
        }
    }

    /// Returns whether the exit status is 0 although a named property was not tested.
    pub(crate) fn is_untested(&self) -> bool {
        self.outcome.verdict == Status::Passed && !self.outcome.decisions.iter().all(has_passed)
    }

    pub(super) fn verdict_with_symbol(&self) -> String {
        format!(
            "{} {}",
            super::status_symbol(if self.is_untested() { Status::Inconclusive } else { self.outcome.verdict }),
            self.verdict_sentence()
        )
    }

    /// Returns sentences about what the verdict does not cover.
    pub fn caveats(&self) -> Vec<String> {
        [self.doubts(), self.notes()].concat()
    }

    /// Returns the caveats that keep an expectation from passing.
    fn doubts(&self) -> Vec<String> {
        let (mut doubts, _) = omissions::describe_omissions_by_effect(self.outcome.omissions());
        doubts.extend(self.outcome.doubts.iter().map(|notice| notice.text.clone()));
        doubts
    }

    fn notes(&self) -> Vec<String> {
        let (_, omissions) = omissions::describe_omissions_by_effect(self.outcome.omissions());
        let notes = self.asserted_properties_caveat().into_iter().chain(omissions).chain(self.scope_caveats());
        notes.chain(self.lost_disk_note()).collect()
    }

    /// Says which client-visible properties a pass covers if the configuration selected them, since a weak
    /// configuration guarantees few.
    fn asserted_properties_caveat(&self) -> Option<String> {
        let is_all = |expectation: &Expectation| matches!(expectation.subject, Subject::Property { is_all: true, .. });
        let asserts_all =
            self.user_expectation_count == 0 || self.expectations.iter().take(self.user_expectation_count).any(is_all);
        if !asserts_all || self.is_built_in || self.outcome.verdict != Status::Passed {
            return None;
        }
        let [mut asserted, mut unasserted, mut untested] = [const { Vec::new() }; 3];
        for property in CLIENT_VISIBLE {
            let name = property.name();
            match self.seeds.rows.get(&property).map_or(0, |row| row.asserted) {
                0 => unasserted.push(name.to_string()),
                _ if !self.seeds.has_tested(property) => untested.push(name.into()),
                runs if runs < self.seeds.runs => asserted.push(format!("{name} (in {})", pluralize(runs, "run"))),
                _ => asserted.push(name.into()),
            }
        }
        let lists = [("Asserted", asserted), ("Not asserted", unasserted), ("Not tested", untested)];
        let sentences = lists.into_iter().filter(|(_, names)| !names.is_empty());
        Some(Vec::from_iter(sentences.map(|(label, names)| format!("{label}: {}.", names.join(", ")))).join(" "))
    }

    /// Says how a pass covers lost disks. Without one, even a single replica loses no writes.
    fn lost_disk_note(&self) -> Option<String> {
        let expectations = &self.expectations[..self.user_expectation_count];
        let has_passed = self.outcome.verdict == Status::Passed && !self.is_untested() && !self.is_built_in;
        if !has_passed || !expectations.iter().any(is_about_lost_writes) {
            return None;
        }

        if let Some(untried) = self.untried_faults.iter().find(|fault| fault.key == FaultKind::LostDisk.key()) {
            return Some(format!(
                "No disk was lost, so the pass does not cover that ({}).",
                super::describe_remedy(&untried.remedy)
            ));
        }
        let Seeds { lost_disk_runs, runs, .. } = *self.seeds;
        if lost_disk_runs == 0 || lost_disk_runs == runs || expectations.iter().all(is_about_lost_writes) {
            return None;
        }
        Some(format!("{} of the runs test only whether writes survive a lost disk.", with_commas(lost_disk_runs)))
    }

    /// Returns one entry for each kind of harm: the entry of the setting in which that harm is worst.
    fn worst_harms(&self) -> impl Iterator<Item = &CheckHarm> {
        let by_kind = self.harms.chunk_by(|harm, other| harm.kind == other.kind);
        by_kind.filter_map(|harms| harms.iter().rev().max_by_key(|harm| harm.severity()))
    }

    /// Returns the harm that corresponds to the violated property or expectation called `name`.
    fn harm_for_violation(&self, name: &str) -> Option<&CheckHarm> {
        let mut matching = self
            .expectations
            .iter()
            .filter(|expectation| (0..expectation.settings.len()).any(|index| expectation.text(index) == name));
        let metric_kind = matching.find_map(|expectation| match &expectation.subject {
            Subject::Metric { query, .. } => CheckHarmKind::from_metric(&query.metric),
            Subject::Property { .. } => None,
        });
        let kind = metric_kind.or_else(|| CheckHarmKind::from_property(Property::from_name(name)?))?;
        self.worst_harms().filter(|harm| harm.kind.is_subsumed_by(kind)).max_by_key(|harm| (harm.runs_with, harm.total))
    }

    fn short_verdict_lines(&self) -> Vec<String> {
        let mut lines = wrap_with_label("", &self.verdict_with_symbol());
        let violations = self.seeds.violations();
        lines.extend(self.doubts().iter().flat_map(|text| wrap_with_label("  ! ", text)));
        lines.extend(self.notes().iter().flat_map(|text| wrap_with_label("  note ", text)));
        lines.extend(self.unguaranteed_lines());
        for (index, (name, runs)) in violations.iter().take(MAX_SHOWN_VIOLATIONS).enumerate() {
            let failure = runs[0].0;
            if index > 0 {
                let runs = with_commas(runs.len() as u64);
                let total_runs = pluralize(self.seeds.runs, "run");
                let seed = failure.seed;
                lines.push(format!("✗ {name}: violated in {runs} of {total_runs}, first with seed {seed}"));
            }
            // The failing seeds of the built-in profile were already printed during the check.
            if self.is_built_in {
                continue;
            }
            if index == 0 {
                lines.extend(self.first_seed_lines(runs[0]));
            }
            lines.extend(match self.diagnosis(index) {
                Some(_) => self.explanation_lines(index),
                None => self.undiagnosed_cause_lines(runs[0]),
            });
            lines.push(self.replay_line(failure.seed));
            lines.extend(self.shrink_line(runs[0]));
        }
        lines.extend(self.other_verdict_lines(DetailLevel::Standard));
        lines.extend(self.setting_rows(MAX_SHOWN_SETTINGS));
        lines
    }

    fn first_seed_lines(&self, (failure, violation): (&Failure, &Violation)) -> Vec<String> {
        let setting = if failure.setting.is_empty() { String::new() } else { format!(" ({})", failure.setting) };
        let is_property = Property::from_name(&violation.what).is_some();
        let heading = match self.diagnosis(0) {
            _ if self.forbids_harm(&violation.what) => violation.example.clone(),
            Some(_) if is_property => format!("{} is violated", violation.what),
            _ => format!("{}: {}", violation.what, truncate_example(&violation.example)),
        };
        wrap_with_label("    seed    ", &format!("{}{setting}: {heading}", failure.seed))
    }

    /// Gives the cause of the harm behind a violation that has no diagnosis, or says that it is unknown.
    fn undiagnosed_cause_lines(&self, (failure, violation): (&Failure, &Violation)) -> Vec<String> {
        let has_name =
            |limit: &&Expectation| (0..limit.settings.len()).any(|index| limit.text(index) == violation.what);
        let symptom = match (Property::from_name(&violation.what), self.expectations.iter().find(has_name)) {
            (Some(property), _) => Some(Symptom::of_property(property)),
            (None, Some(Expectation { subject: Subject::Metric { query, .. }, .. })) if violation.is_excess => {
                // The cause of a harm is found for all clients and the whole run.
                if query.narrow != QueryFilter::default() {
                    return wrap_with_label("    cause   ", "unknown");
                }
                Symptom::of_query(query)
            }
            (None, _) => None,
        };
        let kind = symptom.as_ref().and_then(Symptom::harm);
        let harms = self.worst_harms().filter(|harm| kind.is_some_and(|kind| harm.kind.is_subsumed_by(kind)));
        let reason = match harms.max_by_key(|harm| harm.severity()) {
            Some(harm) => return cause_lines(harm),
            None if failure.has_aborted => return Vec::new(),
            None if symptom.is_some() => "unknown",
            None => "unknown: only properties and harms are examined",
        };
        wrap_with_label("    cause   ", reason)
    }

    fn shrink_line(&self, (failure, violation): (&Failure, &Violation)) -> Option<String> {
        Some(format!("    reduce  {}", (self.shrink)(failure, violation)?))
    }

    fn replay_line(&self, seed: u64) -> String {
        format!("    repeat  {}", (self.replay)(seed))
    }

    /// Says which faults the runs had.
    fn fault_row(&self) -> Vec<String> {
        let Some(Survey { faults, .. }) = &self.seeds.survey else { return Vec::new() };
        let mut items = Vec::new();
        for (kind, runs) in &faults.runs {
            let runs = if items.is_empty() { pluralize(*runs, "run") } else { with_commas(*runs) };
            items.push(format!("{} in {runs}", kind.label()));
        }
        if items.is_empty() {
            items.push(if faults.all_had_no_effect() { "none had any effect" } else { "none" }.into());
            return wrap_row("faults", items);
        }
        items.push(self.faults_per_run_text());
        if faults.downtime.max_down > 0 {
            items.push(format!("up to {} down at once", pluralize(faults.downtime.max_down, "node")));
        }
        wrap_row("faults", items)
    }

    /// Lists what the check did not try, which the verdict therefore does not cover, and the totals.
    fn closing_lines(&self) -> Vec<String> {
        let mut untried: Vec<_> = self.untried_faults.iter().map(|fault| fault.description.clone()).collect();
        let needs_scope = |fault: &UntriedFault| matches!(fault.remedy, Remedy::CrashScope(_));
        if let Some(index) = self.untried_faults.iter().rposition(needs_scope) {
            untried[index] += " (see chaos.crash.scope)";
        }
        let mut lines = wrap_row("not tried", untried);
        if self.is_built_in {
            lines.extend(coverage_line(self.seeds, self.outcome));
        }
        lines.push(totals_line(self.seeds));
        lines
    }

    /// Warns about the expectations that passed although the configuration does not guarantee them.
    fn unguaranteed_lines(&self) -> Vec<String> {
        let shown = if self.outcome.verdict == Status::Passed { self.unguaranteed } else { &[] };
        let mut lines = Vec::new();
        for (index, (name, reason)) in shown.iter().enumerate() {
            let name = if self.user_expectation_count == 1 { "it" } else { name };
            let advice = if index + 1 == shown.len() { ". Try --exhaustive" } else { "" };
            let text = format!("this configuration does not guarantee {name}: {reason}{advice}");
            lines.extend(wrap_with_label("  note ", &text));
        }
        lines
    }

    /// Says that the only expectation was met.
    fn single_pass_sentence(&self, runs: &str) -> String {
        let expectation = self.expectations.iter().find(|expectation| !refers_to_nines(expectation));
        let property = self.named_properties().pop_first();
        let harm = expectation.and_then(|expectation| ForbiddenHarm::of(expectation, 0));
        let is_unscoped = harm.as_ref().is_some_and(ForbiddenHarm::is_unscoped);
        match (harm.and_then(|harm| harm.counted_kind()), property) {
            (Some(harm), _) if is_unscoped => format!("No {} in {runs}.", harm.words()),
            (_, Some(property)) => format!("{} was not violated in {runs}.", property.name()),
            (_, None) => format!("Passed: the expectation was met in {runs}."),
        }
    }

    /// Returns whether `name` is the text of an expectation that a harm never occurs.
    fn forbids_harm(&self, name: &str) -> bool {
        self.expectations.iter().any(|expectation| {
            let mut positions = (0..expectation.settings.len()).filter(|position| expectation.text(*position) == name);
            positions
                .any(|position| ForbiddenHarm::of(expectation, position).and_then(|harm| harm.counted_kind()).is_some())
        })
    }
}

/// Formats a labelled row of the summary. Returns no lines if there are no items.
fn wrap_row(label: &str, items: Vec<String>) -> Vec<String> {
    if items.is_empty() { Vec::new() } else { wrap_with_label(&format!("  {label:11}"), &items.join(", ")) }
}

fn describe_harm(harm: &CheckHarm) -> String {
    let fault_free_note = if harm.occurs_without_faults() == Some(true) { " even without faults" } else { "" };
    describe_frequency(harm) + fault_free_note
}

fn is_about_lost_writes(expectation: &Expectation) -> bool {
    match &expectation.subject {
        Subject::Metric { query, .. } => matches!(
            CheckHarmKind::from_metric(&query.metric),
            Some(CheckHarmKind::LostWrites | CheckHarmKind::LostItems)
        ),
        Subject::Property { properties, must_break, .. } => {
            !must_break && properties.iter().flatten().any(|property| *property == Property::NoLostAcknowledgedWrites)
        }
    }
}

/// Describes how often a harm occurred, as in `stale reads in 17 of 20 runs (4.2% of reads)`.
fn describe_frequency(harm: &CheckHarm) -> String {
    let setting = if harm.setting.is_empty() { String::new() } else { format!(" with {}", harm.setting) };
    let size = match harm.operations {
        // Reads that miss the client's own write are shown as a count. Their rate is relative only to reads that follow
        // such a write, so it would seem to contradict the overall stale read rate.
        Some(operations) if harm.kind != CheckHarmKind::OwnWritesMissed => {
            format!(
                "{} of {}s",
                precise_percent(harm.total as f64 / operations as f64),
                super::denominator_noun(harm.kind)
            )
        }
        _ => format!("{} in total", with_commas(harm.total)),
    };
    format!(
        "{}{setting} in {} of {} ({size})",
        harm.kind.words(),
        with_commas(harm.runs_with),
        pluralize(harm.runs, "run")
    )
}

fn cause_lines(harm: &CheckHarm) -> Vec<String> {
    let fix = harm.fix.iter().flat_map(|fix| wrap_with_label("            ", &fix_line(&fix.overrides, &fix.effect)));
    wrap_with_label("    cause   ", &harm.cause).into_iter().chain(fix).collect()
}
