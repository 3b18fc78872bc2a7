//! The findings of an exhaustive check, as plain data and as JSON.
//!
//! `campaign::exhaustive` searches the executions, which the output calls "stories".

mod text;

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::verdicts::{Checklist, CommandScope, Handling, Omission, OmissionKind};
use dynamo_sim_core::check::Expectation;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_scenario::generate::{FaultKind, PinnedField};
use dynamo_sim_scenario::spec::{CrashScope, Routing, Spec};
use dynamo_sim_scenario::sweep::{axis_labels, describe};
use dynamo_sim_scenario::{Loaded, Setting, converted_json};
use dynamo_sim_search::Narration;
use dynamo_sim_search::exhaustive::{FaultKindSet, Goal, GoalOutcome, Limits, Scope, SearchOutcome};
use dynamo_sim_search::shrink::with_control_operations;
use serde_json::{Value as Json, json};

/// The result of an exhaustive check for one property in one setting. A story is one execution that the check explores.
#[doc(alias = "ExhaustiveFinding")]
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct StoryFinding {
    /// The name of the property, or of the metric that must be zero.
    pub property: String,
    /// A description of the setting, or empty if there is only one.
    pub setting: String,
    /// The effect on the verdict. A violation passes if no expectation forbids it.
    pub status: Status,
    /// The minimum number of faults needed to violate the property, or `None` if no explored execution violates it.
    pub faults: Option<u32>,
    /// No execution with up to this many faults violates the property.
    pub survives: Option<u32>,
    /// Why no execution could have violated the property, or a note that `fail_fast` ended its search.
    pub not_tested: Option<String>,
    /// The events of the counterexample, one sentence each.
    pub steps: Vec<String>,
    /// Why those events violate the property.
    pub cause: Option<String>,
    /// The counterexample as scenario text. It expects the property to hold, so it serves as a regression test.
    pub story: Option<String>,
    /// The shell command that replays the counterexample, once it has been written to a file.
    pub command: Option<String>,
    pub file_name: String,
    /// `story`, preceded by control operations on another key, which keep testing the property even if a fix makes the
    /// counterexample's own operations fail. Set only if the violation fails the check.
    pub with_control: Option<String>,
    /// The group of each client in `story`.
    pub client_groups: BTreeMap<String, String>,
    /// The shell command that writes `story` as a regression test.
    pub test_command: Option<String>,
    /// Whether the finding is listed even if nothing is wrong.
    pub(crate) is_listed: bool,
    /// Whether an expectation names the property explicitly.
    pub is_named: bool,
    /// The value on each axis.
    values: Json,
}

/// The accumulated results of an exhaustive check over all settings.
pub struct Report {
    pub name: String,
    pub limits: Limits,
    pub findings: Vec<StoryFinding>,
    pub notices: Vec<String>,
    /// The fields with which the scenario excludes a kind of fault.
    pub pinned_fields: Vec<PinnedField>,
    pub executions: u64,
    digest: xxhash_rust::xxh3::Xxh3Default,
    /// The fault kinds that occurred in some execution. [`FaultKind::Slow`] stands for late messages.
    tried_kinds: FaultKindSet,
    /// The fault kinds that every setting allows.
    allowed_kinds: Vec<FaultKind>,
    pub is_interrupted: bool,
    /// The properties whose search `fail_fast` ended early in some setting.
    unfinished: Vec<String>,
    /// The error that prevented writing the counterexamples.
    pub output_error: Option<String>,
    /// Other failures that the clusters can suffer, but that no execution covers.
    uncovered: BTreeSet<&'static str>,
    /// The owners of each key, if there is only one setting.
    key_owners: BTreeSet<Vec<String>>,
    has_one_setting: bool,
    /// How each expectation is handled, by setting number.
    handlings: BTreeMap<u32, Vec<Handling>>,
    /// The fault classes that `chaos` enables, collected from each setting in which the search can try none of its
    /// classes.
    untried_classes: BTreeSet<&'static str>,
    checklist: Checklist,
}

impl Report {
    pub fn new(loaded: &Loaded, limits: Limits) -> Report {
        Report {
            name: loaded.name.clone(),
            limits,
            findings: Vec::new(),
            notices: Vec::new(),
            pinned_fields: Vec::new(),
            executions: 0,
            digest: Default::default(),
            tried_kinds: FaultKindSet::default(),
            allowed_kinds: FaultKind::ALL.into(),
            is_interrupted: false,
            unfinished: Vec::new(),
            uncovered: BTreeSet::new(),
            key_owners: BTreeSet::new(),
            has_one_setting: loaded.settings.len() == 1,
            handlings: BTreeMap::new(),
            untried_classes: BTreeSet::new(),
            checklist: Checklist::default(),
            output_error: None,
        }
    }

    pub fn add(&mut self, setting: &Setting, scope: &Scope, search: SearchOutcome, narrations: Vec<Narration>) {
        self.executions += search.executions;
        self.digest.update(&search.digest.to_le_bytes());
        self.allowed_kinds.retain(|kind| {
            scope.fault_kinds().contains(*kind) || *kind == FaultKind::LostDisk && scope.has_lost_disk_elsewhere
        });
        self.tried_kinds = self.tried_kinds.union(search.tried_kinds);
        self.is_interrupted |= search.is_stopped;
        self.uncovered.extend(&scope.uncovered);
        if self.has_one_setting {
            for (index, case) in scope.cases.iter().enumerate() {
                self.key_owners.insert(case.owners().map(|position| scope.node_name(index, position).into()).collect());
            }
        }
        self.handlings.insert(setting.number, scope.handlings.clone());
        if self.limits.faults > 0 {
            self.untried_classes.extend(scope.untried_classes(setting.spec.chaos.as_ref()));
        }
        for notice in search_notices(&setting.spec, scope.inherits_clients) {
            if !self.notices.contains(&notice) {
                self.notices.push(notice);
            }
        }

        for ((goal, outcome), narration) in scope.goals.iter().zip(search.outcomes).zip(narrations) {
            let mut finding = self.build_finding(setting, goal, &outcome);
            if search.has_failed_fast && matches!(outcome, GoalOutcome::Survived(_)) {
                finding.not_tested = Some("--fail-fast stopped the search early".into());
                if !self.unfinished.contains(&finding.property) {
                    self.unfinished.push(finding.property.clone());
                }
            }
            // The search explores no execution if the scenario writes nothing. That is not a pass, even if no
            // expectation names a property.
            if search.executions == 0 {
                finding.status = Status::Inconclusive;
            }
            if let GoalOutcome::Violated { execution: story, spec, example } = outcome {
                let description = counterexample_about(&finding.property, story.faults);
                finding.story = Some(scope.render_file(&spec, goal, &description));
                if goal.is_asserted() {
                    finding.with_control = with_control_operations(&spec)
                        .map(|controlled| scope.render_file(&controlled, goal, &description));
                }
                finding.client_groups = scope.client_groups(&story);
                finding.steps = narration.steps;
                finding.cause = Some(narration.cause.unwrap_or(example));
            }
            self.findings.push(finding);
        }
    }

    fn build_finding(&self, setting: &Setting, goal: &Goal, outcome: &GoalOutcome) -> StoryFinding {
        let (faults, survives, not_tested) = match outcome {
            GoalOutcome::Violated { execution: story, .. } => (Some(story.faults), story.faults.checked_sub(1), None),
            GoalOutcome::Survived(faults) => (None, *faults, None),
            GoalOutcome::NotTested(reason) => (None, None, Some(reason.to_string())),
        };
        let status = match outcome {
            GoalOutcome::Violated { .. } if goal.is_asserted() => Status::Violated,
            GoalOutcome::NotTested(_) if goal.is_named() => Status::Inconclusive,
            GoalOutcome::Survived(faults) if *faults != Some(self.limits.faults) => Status::Inconclusive,
            GoalOutcome::Survived(_) if goal.must_break() => Status::Violated,
            _ => Status::Passed,
        };
        let suffix = if self.has_one_setting { String::new() } else { format!("-{}", setting.number) };
        let sanitize = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' };
        StoryFinding {
            property: goal.name(),
            setting: describe(&setting.values),
            status,
            faults,
            survives,
            not_tested,
            steps: Vec::new(),
            cause: None,
            story: None,
            with_control: None,
            client_groups: BTreeMap::new(),
            test_command: None,
            command: None,
            file_name: format!("{}{suffix}-{}.json", self.name, String::from_iter(goal.name().chars().map(sanitize))),
            is_listed: goal.is_always_reported() || faults.is_some(),
            is_named: goal.is_named(),
            values: setting.values.iter().map(|value| value.axis.clone()).zip(axis_labels(&setting.values)).collect(),
        }
    }

    /// Builds the checklist of requested checks after all settings have been added. `expectations` are those written
    /// by the user.
    pub fn finish(&mut self, loaded: &Loaded, expectations: &[Expectation]) {
        let reason = "the exhaustive search supports none of the faults that `chaos` enables";
        let classes = &self.untried_classes;
        let removed: Vec<_> = classes
            .iter()
            .map(|class| Omission::new(&format!("chaos.{class}"), reason, OmissionKind::Unexcused))
            .collect();
        let handling = |index: usize, setting: u32| self.handlings[&setting][index];
        let without_steps = Some("the exhaustive search replaces the script; use `run` to check the script");
        self.checklist = Checklist::new(
            loaded,
            expectations,
            &CommandScope { handling: &handling, steps_skip_reason: without_steps, removed: &removed },
        );
    }

    pub fn failure_count(&self) -> u64 {
        self.findings.iter().filter(|finding| finding.status == Status::Violated).count() as u64
    }

    /// Formats the line that reports a violation while the search is still running.
    pub fn violation_message(&self, setting: &Setting, goal: &Goal, faults: u32) -> String {
        let subject = text::format_subject(&goal.name(), &describe(&setting.values));
        format!("{}: found a violation of {subject} ({})", self.name, pluralize(faults, "fault"))
    }

    pub fn omissions(&self) -> &[Omission] {
        &self.checklist.omissions
    }

    pub fn status(&self) -> Status {
        self.checklist.status(self.findings.iter().map(|finding| finding.status).max().unwrap_or(Status::Inconclusive))
    }

    fn digest(&self) -> String {
        format!("{:032x}", self.digest.digest128())
    }

    fn tried_faults(&self) -> impl Iterator<Item = FaultKind> {
        self.allowed_kinds.iter().copied().filter(|kind| self.tried_kinds.contains(*kind))
    }

    /// Returns labels for the faults that no execution had. Slow nodes are always listed in some form, because the
    /// search models them only as late messages, and never as delays beyond a timeout.
    fn untried_faults(&self) -> Vec<&'static str> {
        let kinds = FaultKind::ALL.into_iter().filter(|kind| self.tried_faults().all(|tried| tried != *kind));
        let labels = kinds.map(|kind| match kind {
            FaultKind::Slow if !self.tried_kinds.contains(kind) => "late messages",
            FaultKind::Slow => "delays beyond a timeout",
            FaultKind::Link => "lost messages",
            other => other.label(),
        });
        labels.chain(self.uncovered.iter().copied()).collect()
    }

    pub fn json(&self) -> Json {
        let findings = self.findings.iter().map(|finding| {
            json!({
                "property": finding.property, "setting": finding.setting, "values": finding.values, "status": finding.status.key(),
                "faults": finding.faults, "survives": finding.survives, "not_tested": finding.not_tested, "steps": finding.steps,
                "cause": finding.cause, "command": finding.command,
                "story": finding.story.as_ref().and_then(|text| Some(converted_json(&serde_json::from_str(text).ok()?))),
            })
        });
        json!({
            "format": 1,
            "scenario": self.name,
            "status": self.status().key(),
            "stories": { "count": self.executions, "faults": self.limits.faults, "budget": self.limits.executions },
            "interrupted": self.is_interrupted,
            "digest": self.digest(),
            "findings": findings.collect::<Json>(),
            "faults": { "tried": self.tried_faults().map(|kind| kind.key()).collect::<Json>(), "not_tried": self.untried_faults() },
            "left_out": self.checklist.omissions,
            "notices": self.notices,
        })
    }
}

/// Returns notices about the parts of a scenario that the exhaustive search treats differently.
fn search_notices(spec: &Spec, inherits_clients: bool) -> impl Iterator<Item = String> {
    let has_fifo_links = spec.network.fifo || spec.network.links.iter().any(|link| link.fifo == Some(true));
    let has_client_coordinators = spec.clients.iter().any(|group| matches!(group.routing, Routing::ClientDriven(_)));
    let crash = spec.chaos.as_ref().and_then(|chaos| chaos.crash.as_on());
    let has_domain_crashes = crash.is_some_and(|crash| crash.scope.as_slice() != [CrashScope::Node]);
    let candidates = [
        (
            spec.clients.is_empty() && inherits_clients,
            "the scenario has no `clients`, so the search uses the clients and `chaos` of the file it `extends`",
        ),
        (
            spec.clients.is_empty() && !inherits_clients,
            "the scenario has no `clients`, so the search uses get, put, update and delete operations",
        ),
        (!spec.script.is_empty(), "the exhaustive search replaces the scenario's `script` with generated executions"),
        (
            has_domain_crashes,
            "the exhaustive search ignores `chaos.crash.scope`, and counts each crashed node as a fault",
        ),
        (has_fifo_links, "the exhaustive search can reorder late messages even on links with `fifo`"),
        (
            has_client_coordinators,
            "the exhaustive search uses a node as coordinator even for clients that coordinate their own requests",
        ),
    ];
    candidates.into_iter().filter(|(applies, _)| *applies).map(|(_, notice)| notice.into())
}

/// Returns the `about` text of a counterexample file.
fn counterexample_about(property: &str, faults: u32) -> String {
    format!("A test of {property}: a story with {}.", pluralize(faults, "fault"))
}

/// Returns whether `about` was generated by `counterexample_about`.
pub fn is_counterexample_about(about: &str) -> bool {
    let has_suffix = about.ends_with(" fault.") || about.ends_with(" faults.");
    about.starts_with("A test of ") && about.contains(": a story with ") && has_suffix
}
