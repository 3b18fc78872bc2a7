//! Verifies that a command has a verdict for every expectation in every setting, and for every step with an `expect`.
//!
//! The checklist is built from the scenario rather than from the verdicts. Any entry without a verdict therefore
//! becomes an [`Omission`], which every report lists, even if nobody anticipated its cause.

use std::collections::BTreeMap;

use dynamo_sim_core::check::{Expectation, ExpectationResult, Guarantee, Property, Subject};
use dynamo_sim_scenario::expectations::matches;
use dynamo_sim_scenario::generate::BASELINE;
use dynamo_sim_scenario::sweep::describe;
use dynamo_sim_scenario::{Loaded, Setting, exemption, spec};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::sampling_caveats::case_name;
use crate::runs::status::Status;

/// The cause of an omission, which determines whether it affects the status.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OmissionKind {
    /// There is no acceptable cause, so the result is inconclusive.
    #[serde(rename = "none")]
    Unexcused,
    /// The command cannot evaluate it. The result is inconclusive only if nothing else was evaluated.
    #[serde(rename = "design")]
    Unsupported,
    /// The user excluded it.
    #[serde(rename = "user")]
    ExcludedByUser,
    /// The combination of axis values is not a valid scenario.
    #[serde(rename = "invalid")]
    InvalidSetting,
}

/// A requested check that has no verdict.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Omission {
    /// The omitted expectation, step, setting or results directory.
    pub what: String,
    /// The settings that lack a verdict. Empty if the omission applies to all settings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<String>,
    pub because: String,
    /// The kind of cause: `design` if the command cannot evaluate it, `user` if the user excluded it, `invalid` for
    /// an invalid setting, or `none` if there is no acceptable cause, which makes the result inconclusive.
    pub excuse: OmissionKind,
}

impl Omission {
    pub fn new(what: &str, reason: &str, kind: OmissionKind) -> Omission {
        Omission { what: what.into(), settings: Vec::new(), because: reason.into(), excuse: kind }
    }

    /// Returns an omission for each script step that has an `expect`.
    pub fn for_steps(spec: &spec::Spec, reason: &str) -> Vec<Omission> {
        let name = |index, step: &spec::Step| {
            step.name.as_ref().map_or(format!("script.{index}"), |name| format!("step {name}"))
        };
        let steps = spec.script.iter().enumerate().filter(|(_, step)| step.expect.is_some());
        steps.map(|(index, step)| Omission::new(&name(index, step), reason, OmissionKind::Unsupported)).collect()
    }
}

/// How a command handles one expectation in one setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Handling {
    Evaluated,
    /// The command never evaluates such an expectation, for the given reason.
    Unsupported(&'static str),
    /// There is no verdict, and the command does not know why.
    Missing,
}

/// Describes which checklist entries a command evaluates.
pub struct CommandScope<'a> {
    /// Returns the handling for an expectation index and a setting number.
    pub handling: &'a dyn Fn(usize, u32) -> Handling,
    /// The reason why the command does not check script steps; `None` if it does.
    pub steps_skip_reason: Option<&'static str>,
    /// The items that the command removed from the user's scenario.
    pub removed: &'a [Omission],
}

/// The requested checks that have no verdict.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Checklist {
    pub omissions: Vec<Omission>,
    has_verdict: bool,
}

impl Checklist {
    /// Builds the checklist. `expectations` are those in the user's file, so they include `"all"` only if the user
    /// wrote it.
    pub fn new(loaded: &Loaded, expectations: &[Expectation], command: &CommandScope<'_>) -> Checklist {
        let mut checklist = Checklist { omissions: command.removed.to_vec(), has_verdict: false };
        for (index, (expectation, declared)) in expectations.iter().zip(&loaded.base.expect).enumerate() {
            checklist.add(&ExpectationEntries { loaded, expectation, declared }, &|setting| {
                (command.handling)(index, setting)
            });
        }
        let mut specs = loaded.settings.iter().map(|setting| &setting.spec);
        match command.steps_skip_reason {
            Some(reason) => {
                let skipped_steps = specs.flat_map(|spec| Omission::for_steps(spec, reason));
                checklist.omissions.extend(
                    BTreeMap::from_iter(skipped_steps.map(|omission| (omission.what.clone(), omission))).into_values(),
                );
            }
            None => checklist.has_verdict |= specs.any(|spec| spec.script.iter().any(|step| step.expect.is_some())),
        }
        if command.steps_skip_reason.is_none()
            && loaded.settings.iter().any(|setting| setting.spec.requires_different_ring())
        {
            checklist.omissions.push(Omission::new(
                "the regression test's original failure",
                RING_CHANGED_REASON,
                OmissionKind::Unexcused,
            ));
        }
        if checklist.has_verdict || !checklist.omissions.is_empty() {
            let reason = "an override removed this value from the sweep";
            checklist.omissions.extend(
                loaded.dropped_points.iter().map(|point| Omission::new(point, reason, OmissionKind::ExcludedByUser)),
            );
        }
        let skipped = loaded.skipped.iter();
        checklist.omissions.extend(
            skipped.map(|setting| {
                Omission::new(&describe(&setting.values), &setting.because, OmissionKind::InvalidSetting)
            }),
        );
        checklist
    }

    fn add(&mut self, entries: &ExpectationEntries<'_>, handling: &dyn Fn(u32) -> Handling) {
        let ExpectationEntries { loaded, declared, .. } = entries;
        let mut evaluated_count = 0;
        let mut omitted = BTreeMap::<_, Vec<&Setting>>::new();
        let mut inapplicable = None;
        for setting in loaded.settings.iter().filter(|setting| matches(&setting.values, declared.where_.as_ref())) {
            let handled = handling(setting.number);
            let cause = entries.inapplicable_reason(setting);
            let (reason, kind) = match (handled, cause) {
                (_, Some(cause)) => {
                    inapplicable = Some((cause, setting));
                    continue;
                }
                (Handling::Evaluated, _) if entries.setting_index(setting).is_some() => {
                    evaluated_count += 1;
                    continue;
                }
                (Handling::Unsupported(reason), _) => (reason.into(), OmissionKind::Unsupported),
                _ => entries
                    .unsupported_reason(setting)
                    .map_or((NO_RULE_REASON.into(), OmissionKind::Unexcused), |cause| {
                        (cause, OmissionKind::Unsupported)
                    }),
            };
            omitted.entry((kind, reason)).or_default().push(setting);
        }
        self.has_verdict |= evaluated_count > 0;
        if let Some((cause, setting)) = inapplicable
            && evaluated_count == 0
            && omitted.is_empty()
        {
            omitted.insert((OmissionKind::Unsupported, cause.into()), vec![setting]);
        }
        let is_omitted_everywhere = evaluated_count == 0 && omitted.len() == 1;
        self.omissions.extend(omitted.into_iter().map(|((kind, reason), settings)| Omission {
            what: entries.text(settings[0]),
            settings: if is_omitted_everywhere {
                Vec::new()
            } else {
                settings.iter().map(|setting| entries.setting_name(setting)).collect()
            },
            because: reason,
            excuse: kind,
        }));
    }

    /// Returns the command's status, given the status of its worst verdict.
    pub fn status(&self, verdict_status: Status) -> Status {
        let has = |kind| self.omissions.iter().any(|omission| omission.excuse == kind);
        let is_inconclusive = has(OmissionKind::Unexcused)
            || !self.has_verdict && has(OmissionKind::Unsupported) && !has(OmissionKind::ExcludedByUser);
        verdict_status.max(if is_inconclusive { Status::Inconclusive } else { Status::Passed })
    }
}

const RING_CHANGED_REASON: &str = "the ring has changed, so the test's keys may have different replicas; regenerate the test, or remove \
     `regression.ring` to accept this ring";

const NO_RULE_REASON: &str = "no rule produced a verdict (internal error)";

/// Returns the handling function of a command that supports every expectation and produced these judgements.
pub fn handling_from_judgements(judgements: &[ExpectationResult]) -> impl Fn(usize, u32) -> Handling + use<> {
    let evaluated = std::collections::BTreeSet::from_iter(
        judgements.iter().map(|judgement| (judgement.expectation, judgement.setting)),
    );
    move |index, setting| {
        if evaluated.contains(&(index as u32, setting)) { Handling::Evaluated } else { Handling::Missing }
    }
}

/// The checklist entries of one expectation.
struct ExpectationEntries<'a> {
    loaded: &'a Loaded,
    expectation: &'a Expectation,
    declared: &'a spec::Expectation,
}

impl ExpectationEntries<'_> {
    fn setting_index(&self, setting: &Setting) -> Option<usize> {
        self.expectation.settings.binary_search(&setting.number).ok()
    }

    fn text(&self, setting: &Setting) -> String {
        match &self.declared.property {
            Some(name) if self.declared.must == Some(spec::Must::Break) => format!("{name} breaks"),
            Some(name) => name.clone(),
            None => self.expectation.text(self.setting_index(setting).unwrap_or(0)),
        }
    }

    fn setting_name(&self, setting: &Setting) -> String {
        match self.loaded.base.sweep.axes[..] {
            [ref only] if only.cases => case_name(self.loaded, setting.number),
            _ => describe(&setting.values),
        }
    }

    /// Returns why the expectation does not apply to a setting that its `where` matches.
    fn inapplicable_reason(&self, setting: &Setting) -> Option<&'static str> {
        let Some(index) = self.setting_index(setting) else {
            return (case_name(self.loaded, setting.number) == BASELINE)
                .then_some("the expectation applies only to test cases that have a fault");
        };
        let Subject::Metric { query, versus, bounds, .. } = &self.expectation.subject else { return None };
        match versus {
            _ if bounds.iter().all(|bound| self.expectation.bound_at(bound, index).is_none()) => {
                Some("its per-setting list of bounds has no value for the settings being run")
            }
            Some(versus) if versus.settings[index] == Some(setting.number) && versus.query == *query => {
                Some("`versus` selects the same setting, which would be compared with itself")
            }
            _ => None,
        }
    }

    /// Returns why no command can evaluate the expectation in a setting.
    fn unsupported_reason(&self, setting: &Setting) -> Option<String> {
        let Some(index) = self.setting_index(setting) else {
            return exemption(self.declared, &setting.spec).map(|(field, _)| match field {
                "window" => "the window does not exist".into(),
                _ => "there is no fault for the metric to measure".into(),
            });
        };
        match &self.expectation.subject {
            Subject::Metric { versus: Some(versus), .. } if versus.settings[index].is_none() => {
                Some("the setting that `versus` selects was skipped as invalid".into())
            }
            Subject::Metric { .. } => {
                super::sampling_caveats::skip_reason(self.loaded, self.expectation, setting.number)
            }
            Subject::Property { properties, .. } if !properties[index].is_empty() => None,
            Subject::Property { is_all: true, .. } => {
                Some("`all` covers only the properties that this configuration guarantees, and there are none".into())
            }
            Subject::Property { .. } => {
                match setting.spec.guarantee(Property::from_name(self.declared.property.as_deref()?)?) {
                    Guarantee::CannotHold(reason) => Some(format!("the property cannot hold: {reason}")),
                    _ => None,
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use dynamo_sim_scenario::load;
    use dynamo_sim_scenario::source::Memory;

    use super::*;
    use crate::verdicts::expect::expectations;

    #[test]
    fn unexplained_missing_verdict_is_inconclusive() {
        let text = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [ { "rate": "9/s" } ],
            "expect": [ "get.count > 0" ], "sweep": { "axes": { "r": [1, 2, 3] } } }"#;
        let loaded = load(&Memory::new("a.json", text), &[]).unwrap();
        let status = |second: Handling| {
            let handling = |_, setting| if setting == 1 { second } else { Handling::Evaluated };
            let command = CommandScope { handling: &handling, steps_skip_reason: None, removed: &[] };
            let checklist = Checklist::new(&loaded, &expectations(&loaded).unwrap(), &command);
            (
                checklist.status(Status::Passed),
                checklist.omissions.into_iter().flat_map(|omission| omission.settings).collect::<Vec<_>>(),
            )
        };
        assert_eq!(status(Handling::Evaluated), (Status::Passed, vec![]));
        assert_eq!(status(Handling::Unsupported("it is so")), (Status::Passed, vec!["r=2".to_string()]));
        assert_eq!(status(Handling::Missing), (Status::Inconclusive, vec!["r=2".to_string()]));
    }
}
