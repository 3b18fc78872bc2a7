//! The full report of `check`: the verdict, harms seen by clients, violations, and the faults that were tried.

mod diagnosis;
mod fixes;
mod scope;
mod summary;

pub use summary::MAX_SHOWN_VIOLATIONS;

use dynamo_sim_campaign::StatusExt;
use dynamo_sim_campaign::harms::CheckHarmKindExt;
use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::harms::{CheckHarmKind, Denominator, wrong_rule_message};
use dynamo_sim_campaign::nines::refers_to_nines;
use dynamo_sim_campaign::verdicts::{Decision, ExpectationDecision};
use dynamo_sim_core::check::{Expectation, Property, Subject, Verdict};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::{capitalize, pluralize, precise_percent, truncated_list, with_commas};
use dynamo_sim_scenario::Decode;
use dynamo_sim_scenario::generate::{FaultKind, PinnedField, Remedy};
use dynamo_sim_search::Diagnosis;
use dynamo_sim_search::check::{
    CheckHarm, Failure, Fix, Outcome, Seeds, Survey, UntriedFault, Violation, is_cross_seed,
};
pub use fixes::price;
use fixes::{effect_to_json, fix_line};
pub(super) use scope::describe_pinned_fields;
use serde_json::{Value as Json, json};
use textwrap::core::display_width;

use super::check_format::{
    coverage_line, decision_line, inconclusive_line, property_table, totals_line, violation_line,
};
use super::outcome_tables::DetailLevel;
use super::wrap::wrap_words;

/// The width of the text output, in columns.
pub(super) const WIDTH: usize = 100;

/// The properties whose violation is visible to clients but is not reported as any kind of harm.
const NON_HARM_PROPERTIES: [Property; 6] = [
    Property::Linearizable,
    Property::MonotonicReads,
    Property::MonotonicWrites,
    Property::WritesFollowReads,
    Property::NoResurrectedSiblings,
    Property::RecreatedKeysSurvive,
];

/// A function that builds a shell command for one violation of a failing run, or returns `None` if no command applies.
pub(crate) type ViolationCommand<'a> = &'a dyn Fn(&Failure, &Violation) -> Option<String>;

/// The input to all report formats of a check.
pub struct Report<'a> {
    pub name: &'a str,
    pub is_built_in: bool,
    /// Whether random faults were added because the scenario has none.
    pub has_added_faults: bool,
    /// Whether the scenario's own faults have turned the random ones off.
    pub has_only_own_faults: bool,
    pub pinned_fields: &'a [PinnedField],
    pub has_sample: bool,
    /// A `settle` that shows whether replicas converge, if one is known and the scenario's is shorter.
    pub longer_settle: Option<Span>,
    pub seeds: &'a Seeds,
    pub outcome: &'a Outcome,
    pub expectations: &'a [Expectation],
    pub harms: &'a [CheckHarm],
    pub experiment_runs: u64,
    pub untried_faults: &'a [UntriedFault],
    /// The expectations that the configuration does not guarantee, each with the reason.
    pub unguaranteed: &'a [(String, &'static str)],
    /// Returns the command that reproduces a failing seed.
    pub replay: &'a dyn Fn(u64) -> String,
    /// Returns the command that shrinks a failing seed to a small scenario.
    pub shrink: ViolationCommand<'a>,
    /// Returns the command that writes a regression test.
    pub test: ViolationCommand<'a>,
    /// The number of expectations written by the user.
    pub user_expectation_count: usize,
    /// Explain the first occurrence of each of the most frequent violations, in their order.
    pub diagnoses: &'a [Option<Diagnosis>],
}

pub(super) fn status_symbol(status: Status) -> char {
    match status.verdict() {
        Verdict::Held => '✓',
        Verdict::NotJudged => '?',
        Verdict::Broken => '✗',
    }
}

impl Report<'_> {
    /// Formats the detailed report, with every setting and failing seed, the table of properties and the coverage
    /// points.
    pub fn details(&self) -> String {
        let harms = self.harms.iter().flat_map(harm_lines);
        let named = self.named_properties();
        let is_shown = |property: &Property| {
            named.contains(property) || self.seeds.survey.as_ref().is_none_or(|survey| survey.is_relevant(*property))
        };
        join_paragraphs([
            self.headline(),
            harms.chain(self.unasserted_violation_lines()).chain(self.absent_harm_lines()).collect(),
            self.verdict_lines(),
            self.setting_rows(usize::MAX),
            self.fault_lines(),
            property_table(self.seeds, &is_shown),
            coverage_line(self.seeds, self.outcome)
                .into_iter()
                .chain(self.audit_line())
                .chain([totals_line(self.seeds)])
                .collect(),
        ])
    }

    /// For each violated property, expectation or step, returns its name and the command that turns its first failing
    /// run into a test.
    pub fn test_commands(&self) -> Vec<(&str, String)> {
        let mut commands = Vec::new();
        for (name, runs) in self.seeds.violations() {
            let (failure, violation) = runs[0];
            if let Some(command) = (self.test)(failure, violation) {
                commands.push((name, command));
            }
        }
        commands
    }

    /// Formats only the harms and faults, for reports that show the verdicts elsewhere.
    pub(crate) fn survey_text(&self) -> String {
        let harms = self.harms.iter().flat_map(harm_lines);
        join_paragraphs([
            harms.chain(self.unasserted_violation_lines()).chain(self.absent_harm_lines()).collect(),
            self.fault_lines(),
        ])
    }

    /// Adds the harms and faults found in a user's scenario to the JSON result of a check.
    pub fn add_survey(&self, output: &mut Json) {
        let Some(survey) = &self.seeds.survey else { return };
        let harms = self.harms.iter().map(|harm| {
            let fix = harm.fix.as_ref().map(|Fix { overrides: set, runs, before, after, effect }| {
                let set: Json = set.iter().cloned().collect();
                json!({ "set": set, "runs": runs, "before": before, "after": after, "effect": effect_to_json(effect) })
            });
            let runs = harm.fault_free.runs;
            let amount = harm.fault_free.amount;
            let operations = harm.operations.map(|_| amount.operations);
            json!({
                "kind": harm.kind.key(), "setting": harm.setting, "runs_with": harm.runs_with, "runs": harm.runs,
                "total": harm.total, "operations": harm.operations, "cause": harm.cause, "seed": harm.seed,
                "command": harm.command, "assertion": harm.assertion, "gone_with": fix,
                "without_faults": { "runs": runs, "total": amount.events, "operations": operations },
            })
        });
        let settings = self.outcome.settings.iter().map(|verdict| {
            let status = verdict.status.map(Status::key);
            json!({ "setting": verdict.name, "status": status, "runs": verdict.runs, "failing": verdict.failing_runs })
        });
        output["settings"] = settings.collect();
        output["faults_added"] = self.has_added_faults.into();
        output["harms"] = harms.collect();
        output["explanation"] = self.diagnosis(0).map(diagnosis::to_json).into();
        output["test_commands"] = self.test_commands().into_iter().collect();
        output["experiment_runs"] = self.experiment_runs.into();
        output["harms_not_tested"] = survey.untested_harms().into_iter().map(CheckHarmKind::key).collect();
        output["unsettled_runs"] = survey.unsettled_runs().into();
        output["faults"] = json!({
            "tried": survey.faults.runs.iter().map(|(kind, runs)| (kind.key(), *runs)).collect::<Json>(),
            "per_run": self.faults_per_run(),
            "fixed": self.pinned_fields.iter().map(|field| field.path.as_str()).collect::<Json>(),
            "down_at_once": survey.faults.downtime.max_down,
            "share_of_time": survey.faults.faulty_fraction().unwrap_or(0.0),
            "not_tried": self.untried_faults.iter().map(|fault| (fault.key.as_str(), describe_remedy(&fault.remedy))).collect::<Json>(),
        });
    }

    fn headline(&self) -> Vec<String> {
        let mut lines = vec![self.verdict_with_symbol()];
        lines.extend(self.caveats());
        let fault_fraction = self.seeds.survey.as_ref().and_then(|survey| survey.faults.faulty_fraction());
        let fault_note =
            fault_fraction.map(|fraction| format!("Faults were active {} of the time.", precise_percent(fraction)));
        let all_had_no_effect = self.seeds.survey.as_ref().is_some_and(|survey| survey.faults.all_had_no_effect());
        let fault_note = fault_note.or_else(|| all_had_no_effect.then(|| "No fault had any effect.".into()));
        let advice = "To make a problem below fail the check, copy the `assert` line under it into \"expect\".";
        let notes: Vec<_> = fault_note.into_iter().chain((!self.harms.is_empty()).then(|| advice.into())).collect();
        lines.extend(Some(notes.join(" ")).filter(|line| !line.is_empty()));
        lines
    }

    /// Returns a note if the simulator ran its internal consistency checks (audits) in only some of the runs.
    fn audit_line(&self) -> Option<String> {
        let Seeds { audited_runs, runs, .. } = *self.seeds;
        if audited_runs < runs && self.outcome.verdict != Status::Failed {
            Some(format!(
                "The simulator's internal consistency checks ran in {} of {}.",
                with_commas(audited_runs),
                pluralize(runs, "run")
            ))
        } else {
            None
        }
    }

    fn unasserted_violation_lines(&self) -> Vec<String> {
        let Some(survey) = &self.seeds.survey else { return Vec::new() };
        let relevant = NON_HARM_PROPERTIES.iter().filter(|property| survey.is_relevant(**property));
        let runs = relevant.filter_map(|property| Some((property.name(), self.seeds.rows.get(property)?.measured)));
        let violated =
            runs.filter(|(_, runs)| *runs > 0).map(|(name, runs)| format!("{name} in {}", pluralize(runs, "run")));
        wrap_list("Violated, but not asserted:", violated.collect())
    }

    /// Lists the harms that did not occur, and the harms that could not have occurred.
    fn absent_harm_lines(&self) -> Vec<String> {
        let Some(survey) = &self.seeds.survey else { return Vec::new() };
        let mut untested = survey.untested_harms();
        let is_unseen = |kind: &CheckHarmKind| {
            !untested.contains(kind) && !self.harms.iter().any(|harm| harm.kind.is_subsumed_by(*kind))
        };
        let mut unseen: Vec<CheckHarmKind> = CheckHarmKind::always_reported().filter(is_unseen).collect();
        let mut lines = Vec::from_iter(self.unsettled_line());
        if !lines.is_empty() {
            for kinds in [&mut unseen, &mut untested] {
                kinds.retain(|kind| *kind != CheckHarmKind::Divergence);
            }
        }
        let labels = |kinds: Vec<CheckHarmKind>| kinds.into_iter().map(|kind| kind.words().to_string()).collect();
        let heading = if self.has_sample { "Not seen in the simulated sample of the load:" } else { "Not seen:" };
        lines.extend(wrap_list(heading, labels(unseen)));
        lines.extend(wrap_list("Not tested by this scenario:", labels(untested)));
        lines
    }

    fn unsettled_line(&self) -> Option<String> {
        let is_violated = |failure: &Failure| {
            failure.violations.iter().any(|violation| violation.what == Property::Convergence.name())
        };
        if self.seeds.failures.iter().any(is_violated) {
            return None;
        }
        let runs = pluralize(self.seeds.survey.as_ref().map(Survey::unsettled_runs).filter(|runs| *runs > 0)?, "run");
        let minutes = self.longer_settle.map(|settle| settle.0.div_ceil(Span::from_secs(60).0));
        let advice = minutes.map_or("raise it".into(), |minutes| format!("add --set settle={minutes}min"));
        Some(format!("`settle` was too short to check convergence in {runs}; {advice}"))
    }

    /// Returns the properties named by expectations that are evaluated per seed.
    fn named_properties(&self) -> BTreeSet<Property> {
        let named =
            self.expectations.iter().filter(|expectation| !is_cross_seed(expectation)).filter_map(|expectation| {
                match &expectation.subject {
                    Subject::Property { properties, is_all: false, .. } => Some(properties.iter().flatten().copied()),
                    _ => None,
                }
            });
        named.flatten().collect()
    }

    fn diagnosis(&self, rank: usize) -> Option<&Diagnosis> {
        self.diagnoses.get(rank)?.as_ref()
    }

    /// Explains the violation with this rank in frequency.
    pub(crate) fn explanation_lines(&self, rank: usize) -> Vec<String> {
        let failing_runs = self.seeds.violations().get(rank).map_or(0, |(_, runs)| runs.len());
        self.diagnosis(rank).map_or_else(Vec::new, |diagnosis| diagnosis::lines(diagnosis, failing_runs))
    }

    /// Lists the violations with all their seeds, then the inconclusive checks, then the checks that passed.
    fn verdict_lines(&self) -> Vec<String> {
        let violations = self.seeds.violations();
        let mut lines = Vec::new();
        for (rank, (name, runs)) in violations.iter().enumerate() {
            let total_runs = pluralize(self.seeds.runs, "run");
            lines.push(format!("✗ {name}: violated in {} of {total_runs}", with_commas(runs.len() as u64)));
            // The failing seeds of the built-in profile were already printed during the check.
            if self.is_built_in {
                continue;
            }
            for (index, (failure, violation)) in runs.iter().enumerate() {
                lines.push(violation_line(failure, violation, "", &(self.replay)(failure.seed)));
                if index == 0 {
                    lines.extend(self.explanation_lines(rank));
                }
            }
        }

        lines.extend(self.other_verdict_lines(DetailLevel::Full));
        lines
    }

    /// Lists what follows the violations: verdicts that span seeds, and the inconclusive and passed expectations.
    fn other_verdict_lines(&self, level: DetailLevel) -> Vec<String> {
        let is_full = level == DetailLevel::Full;
        let limit = if is_full { usize::MAX } else { MAX_SHOWN_VIOLATIONS };
        let violations = self.seeds.violations();
        let unpassed: Vec<_> = self.outcome.decisions.iter().filter(|ruling| !has_passed(ruling)).collect();
        let mut lines = Vec::new();
        for ruling in unpassed.iter().take(limit) {
            let sign = if ruling.decision.verdict() == Verdict::Broken { "✗ " } else { "? " };
            lines.extend(wrap_with_label(sign, &decision_line(ruling)));
        }
        if violations.len().max(unpassed.len()) > limit {
            lines.push("  use --details to see the rest".into());
        }
        lines.extend(inconclusive_line(self.seeds).iter().flat_map(|text| wrap_with_label("? ", text)));

        let is_unresolved = |name: &str| {
            violations.iter().any(|(violated, _)| *violated == name) || self.seeds.inconclusive.contains_key(name)
        };
        let passed = self.passed_expectations(&is_unresolved);
        if !passed.is_empty() && (is_full || self.outcome.verdict != Status::Passed) {
            lines.extend(wrap_with_label("✓ passed: ", &truncated_list(passed.iter().map(String::as_str), limit)));
        }
        let (bugs, passed_count) = self.self_check_lines(&is_unresolved);
        lines.extend(bugs);
        if is_full && passed_count > 0 {
            lines.push(format!("✓ simulator self-checks: {passed_count} passed"));
        }
        lines
    }

    /// Returns the names of the expectations that passed everywhere they apply. `is_unresolved` takes the name of an
    /// expectation, and returns whether it was violated or inconclusive.
    fn passed_expectations(&self, is_unresolved: &dyn Fn(&str) -> bool) -> BTreeSet<String> {
        let mut passed = BTreeSet::<String>::new();
        // A run in which the simulator panicked has checked nothing, so no expectation counts as passed.
        if self.outcome.verdict == Status::Failed {
            return passed;
        }

        for property in self.named_properties() {
            if self.seeds.rows.get(&property).is_some_and(|row| row.held > 0) {
                passed.insert(property.name().into());
            }
        }
        for expectation in self.expectations {
            let is_per_run = !is_cross_seed(expectation) && !refers_to_nines(expectation);
            if is_per_run && matches!(expectation.subject, Subject::Metric { .. }) {
                passed.extend((0..expectation.settings.len()).map(|index| expectation.text(index)));
            }
        }
        passed.retain(|name| !is_unresolved(name));

        // One expectation text may have several verdicts. It counts as passed only if all of them passed.
        let rulings = &self.outcome.decisions;
        passed.extend(rulings.iter().map(|ruling| ruling.text.clone()));
        for ruling in rulings.iter().filter(|ruling| !has_passed(ruling)) {
            passed.remove(&ruling.text);
        }
        passed
    }

    /// Reports on the properties that the configuration guarantees, which only a simulator bug can violate. Returns a
    /// line for each one that was violated although no expectation asserts it, and the number of properties that
    /// passed.
    fn self_check_lines(&self, is_unresolved: &dyn Fn(&str) -> bool) -> (Vec<String>, usize) {
        let guaranteed: BTreeMap<Property, Option<u64>> = match &self.seeds.survey {
            Some(survey) => survey.guaranteed(),
            None => {
                self.seeds.rows.iter().filter(|(_, row)| row.held > 0).map(|(property, _)| (*property, None)).collect()
            }
        };
        let others = || guaranteed.iter().filter(|(property, _)| !is_unresolved(property.name()));
        let lines: Vec<_> = others()
            .filter_map(|(property, seed)| {
                Some(format!("! {}: {}", wrong_rule_message(*property), (self.replay)((*seed)?)))
            })
            .collect();
        (lines, others().filter(|(_, seed)| seed.is_none()).count())
    }

    fn fault_lines(&self) -> Vec<String> {
        let Some(Survey { faults, .. }) = &self.seeds.survey else { return Vec::new() };
        let tried = faults.runs.iter().map(|(kind, runs)| format!("{} in {}", kind.label(), pluralize(*runs, "run")));
        let max_down = Some(faults.downtime.max_down).filter(|max_down| *max_down > 0 && !faults.runs.is_empty());
        let down = max_down.map(|max_down| format!("at most {} down at once", pluralize(max_down, "node")));
        let per_run = if faults.runs.is_empty() { None } else { Some(self.faults_per_run_text()) };
        let mut lines = wrap_list("Faults tried:", tried.chain(per_run).chain(down).collect());
        if lines.is_empty() && !faults.all_had_no_effect() {
            lines.push("No run had a fault.".into());
        }
        let mut by_remedy: Vec<(&Remedy, Vec<&str>)> = Vec::new();
        for fault in self.untried_faults {
            match by_remedy.iter_mut().find(|(existing, _)| **existing == fault.remedy) {
                Some((_, faults)) => faults.push(&fault.description),
                None => by_remedy.push((&fault.remedy, vec![&fault.description])),
            }
        }
        let untried = by_remedy.iter().map(|(advice, faults)| (faults.join(", "), describe_remedy(advice)));
        if !by_remedy.is_empty() {
            lines.push("Faults not tried, and how to add them:".into());
            lines.extend(untried.map(|(faults, advice)| format!("  {faults:18}  {advice}")));
        }
        lines
    }
}

pub(super) fn harm_lines(harm: &CheckHarm) -> Vec<String> {
    let setting = if harm.setting.is_empty() { String::new() } else { format!(" with {}", harm.setting) };
    let noun = denominator_noun(harm.kind);
    let amount = match harm.operations {
        Some(operations) => {
            let qualifier =
                if harm.kind == CheckHarmKind::OwnWritesMissed { " after the client's own write" } else { "" };
            let total = pluralize(operations, noun);
            format!(
                "{} of {total}{qualifier} ({})",
                with_commas(harm.total),
                precise_percent(harm.total as f64 / operations as f64)
            )
        }
        None => harm.kind.format_count(harm.total),
    };
    let runs = format!("{} of {}", with_commas(harm.runs_with), pluralize(harm.runs, "run"));
    let fix = harm.fix.as_ref().map(|fix| format!("          {}", fix_line(&fix.overrides, &fix.effect)));
    let lines = [
        Some(format!("{}{setting} in {runs}: {amount}{}", capitalize(harm.kind.words()), fault_free_suffix(harm))),
        Some(format!("  cause   {}", harm.cause)),
        fix,
        Some(format!("  repeat  {}", harm.command)),
        Some(format!("  assert  {}", harm.assertion)),
    ];
    lines.into_iter().flatten().collect()
}

/// Returns the noun for the denominator of a harm's rate.
fn denominator_noun(kind: CheckHarmKind) -> &'static str {
    match kind.declaration().denominator {
        Denominator::AcknowledgedWrites => "acknowledged write",
        Denominator::SuccessfulReads => "read",
        Denominator::Operations => "operation",
        Denominator::StoredData => "key",
    }
}

fn fault_free_suffix(harm: &CheckHarm) -> String {
    let runs = harm.fault_free.runs;
    let amount = harm.fault_free.amount;
    match (runs, amount.events, amount.operations) {
        (0, ..) => String::new(),
        (_, 0, _) => format!("; none in {} without faults", pluralize(runs, "run")),
        (.., 0) => "; also without faults".into(),
        (_, events, operations) => {
            format!("; also without faults ({})", precise_percent(events as f64 / operations as f64))
        }
    }
}

fn describe_remedy(remedy: &Remedy) -> String {
    match remedy {
        Remedy::MoreSeeds => "not generated by these seeds; try more --seeds".into(),
        Remedy::WithoutAsIs => "omit --as-is".into(),
        Remedy::Options(options) => options.clone(),
        Remedy::ChaosInterval(from, to) => format!("--set chaos.from={from} --set chaos.to={to}"),
        Remedy::CrashScope(scope) => format!("--set chaos.crash.scope={}", scope.encode().as_str().unwrap_or_default()),
        Remedy::Drill(name) => format!("use the {name} drill of `dynamo-sim drill`"),
        Remedy::NoEffect(FaultKind::Skew) => "no effect, because no outcome depended on a skewed clock".into(),
        Remedy::NoEffect(_) => "no effect, because no operation or data was affected".into(),
        Remedy::MoreNodes => "random network faults need at least 2 nodes".into(),
        Remedy::Step(step) => format!("in \"script\": {step}"),
        Remedy::CustomSteps => "add steps to \"script\"".into(),
    }
}

/// Wraps a heading and its items into lines. Returns no lines if there are no items.
pub(super) fn wrap_list(heading: &str, items: Vec<String>) -> Vec<String> {
    if items.is_empty() {
        return Vec::new();
    }
    let items: Vec<String> = items.iter().map(|item| format!("{item},")).collect();
    let items: Vec<&str> = items.iter().map(String::as_str).collect();
    let mut lines = wrap_indented(&format!("{heading} "), 2, &items);
    lines.last_mut().and_then(String::pop);
    lines
}

/// Formats `text` after `label`, wrapped to `WIDTH` with a hanging indent.
pub(super) fn wrap_with_label(label: &str, text: &str) -> Vec<String> {
    wrap_indented(label, display_width(label).max(2), &text.split(' ').collect::<Vec<_>>())
}

fn wrap_indented(label: &str, indent: usize, words: &[&str]) -> Vec<String> {
    let lines = wrap_words(words, [display_width(label), indent].map(|margin| WIDTH.saturating_sub(margin)));
    let indent = " ".repeat(indent);
    let margins = std::iter::once(label).chain(std::iter::repeat(indent.as_str()));
    margins.zip(lines).map(|(margin, line)| format!("{margin}{line}").trim_end().into()).collect()
}

/// Formats sentences as a numbered list.
pub(super) fn numbered_list(sentences: &[String]) -> Vec<String> {
    sentences
        .iter()
        .zip(1..)
        .flat_map(|(sentence, number)| wrap_with_label(&format!("    {number}. "), sentence))
        .collect()
}

/// Joins the non-empty paragraphs with blank lines.
pub(super) fn join_paragraphs(paragraphs: impl IntoIterator<Item = Vec<String>>) -> String {
    let texts = paragraphs.into_iter().filter(|lines| !lines.is_empty()).map(|lines| lines.join("\n") + "\n");
    Vec::from_iter(texts).join("\n")
}

fn has_passed(ruling: &ExpectationDecision) -> bool {
    ruling.decision == Decision::Passed
}
