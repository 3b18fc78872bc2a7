//! The list of what a command was asked: every expectation of a scenario in every setting, and every step that expects something.
//!
//! The list is made from the scenario, and not from the verdicts. So whatever a command has no verdict on is an [`Omission`],
//! which every report names, also if nobody has thought of the reason.

use std::collections::BTreeMap;

use super::doubts::case_name;
use crate::campaign::runs::status::Status;
use crate::check::assumptions::Guarantee;
use crate::check::expectation::{Expectation, Subject};
use crate::check::{Judgement, Property};
use crate::encoding::{keyed, record};
use crate::scenario::cases::exemption;
use crate::scenario::drills::BASELINE;
use crate::scenario::expectations::matches;
use crate::scenario::sweep::describe;
use crate::scenario::{Loaded, Setting, spec};

/// Why an omission may leave the status as it is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Excuse {
    /// It may not: the result is inconclusive.
    None,
    /// The command cannot judge it. That is inconclusive only if nothing else was judged.
    Design,
    /// The user has left it out.
    User,
    /// It is a combination of the axes that makes no valid scenario.
    Invalid,
}

keyed!(Excuse, [Excuse::None, Excuse::Design, Excuse::User, Excuse::Invalid], Excuse::key);

impl Excuse {
    const fn key(self) -> &'static str {
        match self {
            Excuse::None => "none",
            Excuse::Design => "design",
            Excuse::User => "user",
            Excuse::Invalid => "invalid",
        }
    }
}

record! {
    /// Something that was asked, and has no verdict.
    #[derive(Clone, PartialEq, Eq, Debug)]
    pub(crate) struct Omission {
        /// An expectation, a step, a setting or a directory of results.
        pub what: String,
        /// The settings in which it has no verdict, if it has one in others.
        pub settings: Vec<String> [Sparse],
        pub because: String,
        /// `design`, `user`, `invalid`, or `none` if it makes the result inconclusive.
        pub excuse: Excuse,
    }
}

impl Omission {
    pub fn new(what: &str, because: &str, excuse: Excuse) -> Omission {
        Omission { what: what.into(), settings: Vec::new(), because: because.into(), excuse }
    }

    /// The steps of a script that expect something.
    pub fn of_steps(spec: &spec::Spec, because: &str) -> Vec<Omission> {
        let name =
            |at, step: &spec::Step| step.name.as_ref().map_or(format!("script.{at}"), |name| format!("step {name}"));
        let steps = spec.script.iter().enumerate().filter(|(_, step)| step.expect.is_some());
        steps.map(|(at, step)| Omission::new(&name(at, step), because, Excuse::Design)).collect()
    }
}

/// What a command does with one expectation in one setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Handling {
    Judged,
    /// The command never judges such an expectation, for this reason.
    Beyond(&'static str),
    /// There is no verdict, and the command does not know why.
    Missing,
}

/// A command, as far as the list needs to know it.
pub(crate) struct Command<'a> {
    /// Takes the numbers of an expectation and of a setting.
    pub handling: &'a dyn Fn(usize, u32) -> Handling,
    /// Why it does not judge the steps of a script, if it does not.
    pub without_steps: Option<&'static str>,
    /// What it has taken out of the user's scenario.
    pub removed: &'a [Omission],
}

/// The entries of the list that have no verdict.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Checklist {
    pub omissions: Vec<Omission>,
    is_any_judged: bool,
}

impl Checklist {
    /// `expectations` are those of the user's file, with `"all"` only if the user has written it.
    pub fn new(loaded: &Loaded, expectations: &[Expectation], command: &Command<'_>) -> Checklist {
        let mut checklist = Checklist { omissions: command.removed.to_vec(), is_any_judged: false };
        for (number, (expectation, written)) in expectations.iter().zip(&loaded.base.expect).enumerate() {
            checklist.add(&Entries { loaded, expectation, written }, &|setting| (command.handling)(number, setting));
        }
        let mut steps = loaded.settings.iter().map(|setting| &setting.spec);
        match command.without_steps {
            Some(because) => {
                let all = steps.flat_map(|spec| Omission::of_steps(spec, because));
                checklist
                    .omissions
                    .extend(BTreeMap::from_iter(all.map(|omission| (omission.what.clone(), omission))).into_values());
            }
            None => checklist.is_any_judged |= steps.any(|spec| spec.script.iter().any(|step| step.expect.is_some())),
        }
        if command.without_steps.is_none() && loaded.settings.iter().any(|setting| setting.spec.needs_another_ring()) {
            checklist.omissions.push(Omission::new("the original failure", RING_CHANGED, Excuse::None));
        }
        if checklist.is_any_judged || !checklist.omissions.is_empty() {
            let because = "the command leaves it out";
            checklist
                .omissions
                .extend(loaded.dropped_points.iter().map(|point| Omission::new(point, because, Excuse::User)));
        }
        let skipped = loaded.skipped.iter();
        checklist.omissions.extend(
            skipped.map(|setting| Omission::new(&describe(&setting.values), &setting.because, Excuse::Invalid)),
        );
        checklist
    }

    fn add(&mut self, entries: &Entries<'_>, handling: &dyn Fn(u32) -> Handling) {
        let Entries { loaded, written, .. } = entries;
        let mut judged = 0;
        let mut omitted = BTreeMap::<_, Vec<&Setting>>::new();
        let mut unasked = None;
        for setting in loaded.settings.iter().filter(|setting| matches(&setting.values, written.where_.as_ref())) {
            let handled = handling(setting.number);
            let why = entries.why_not_asked(setting);
            let (because, excuse) = match (handled, why) {
                (_, Some(why)) => {
                    unasked = Some((why, setting));
                    continue;
                }
                (Handling::Judged, _) if entries.place(setting).is_some() => {
                    judged += 1;
                    continue;
                }
                (Handling::Beyond(because), _) => (because.into(), Excuse::Design),
                _ => entries.obstacle(setting).map_or((NO_RULE.into(), Excuse::None), |why| (why, Excuse::Design)),
            };
            omitted.entry((excuse, because)).or_default().push(setting);
        }
        self.is_any_judged |= judged > 0;
        if let Some((why, setting)) = unasked
            && judged == 0
            && omitted.is_empty()
        {
            omitted.insert((Excuse::Design, why.into()), vec![setting]);
        }
        let is_whole = judged == 0 && omitted.len() == 1;
        self.omissions.extend(omitted.into_iter().map(|((excuse, because), settings)| Omission {
            what: entries.text(settings[0]),
            settings: if is_whole {
                Vec::new()
            } else {
                settings.iter().map(|setting| entries.name_of(setting)).collect()
            },
            because,
            excuse,
        }));
    }

    /// The status of a command whose worst verdict is `judged`.
    pub fn status(&self, judged: Status) -> Status {
        let has = |excuse| self.omissions.iter().any(|omission| omission.excuse == excuse);
        let is_open = has(Excuse::None) || !self.is_any_judged && has(Excuse::Design) && !has(Excuse::User);
        judged.max(if is_open { Status::Inconclusive } else { Status::Passed })
    }
}

const RING_CHANGED: &str = "the ring has changed, so the test's keys may have other replicas; \
    generate the test again, or remove `regression.ring` to accept this ring";

const NO_RULE: &str = "no rule gives it a verdict, which is a bug of the program";

/// The handling of a command that has these judgements, and takes any expectation.
pub(crate) fn handling_of(judgements: &[Judgement]) -> impl Fn(usize, u32) -> Handling + use<> {
    let judged = std::collections::BTreeSet::from_iter(
        judgements.iter().map(|judgement| (judgement.expectation, judgement.setting)),
    );
    move |number, setting| if judged.contains(&(number as u32, setting)) { Handling::Judged } else { Handling::Missing }
}

/// The entries of one expectation.
struct Entries<'a> {
    loaded: &'a Loaded,
    expectation: &'a Expectation,
    written: &'a spec::Expectation,
}

impl Entries<'_> {
    fn place(&self, setting: &Setting) -> Option<usize> {
        self.expectation.settings.binary_search(&setting.number).ok()
    }

    fn text(&self, setting: &Setting) -> String {
        match &self.written.property {
            Some(name) if self.written.must == Some(spec::Must::Break) => format!("{name} breaks"),
            Some(name) => name.clone(),
            None => self.expectation.text(self.place(setting).unwrap_or(0)),
        }
    }

    fn name_of(&self, setting: &Setting) -> String {
        match self.loaded.base.sweep.axes[..] {
            [ref only] if only.cases => case_name(self.loaded, setting.number),
            _ => describe(&setting.values),
        }
    }

    /// Why the expectation says nothing about a setting that its `where` allows.
    fn why_not_asked(&self, setting: &Setting) -> Option<&'static str> {
        let Some(place) = self.place(setting) else {
            return (case_name(self.loaded, setting.number) == BASELINE).then_some("it is about a fault");
        };
        let Subject::Metric { query, versus, bounds, .. } = &self.expectation.subject else { return None };
        match versus {
            _ if bounds.iter().all(|bound| self.expectation.bound_at(bound, place).is_none()) => {
                Some("it has no bound for any setting that runs")
            }
            Some(versus) if versus.settings[place] == Some(setting.number) && versus.query == *query => {
                Some("it would compare a setting with itself")
            }
            _ => None,
        }
    }

    /// Why no command can judge the expectation in a setting.
    fn obstacle(&self, setting: &Setting) -> Option<String> {
        let Some(place) = self.place(setting) else {
            return exemption(self.written, &setting.spec).map(|(field, _)| match field {
                "window" => "there is no such window".into(),
                _ => "no fault there gives it a value".into(),
            });
        };
        match &self.expectation.subject {
            Subject::Metric { versus: Some(versus), .. } if versus.settings[place].is_none() => {
                Some("the setting to compare with is invalid".into())
            }
            Subject::Metric { .. } => super::doubts::lacks_full_load(self.loaded, self.expectation, setting.number),
            Subject::Property { properties, .. } if !properties[place].is_empty() => None,
            Subject::Property { is_all: true, .. } => Some("no property is guaranteed".into()),
            Subject::Property { .. } => {
                match setting.spec.guarantee(Property::from_name(self.written.property.as_deref()?)?) {
                    Guarantee::CannotHold(why) => Some(format!("it cannot hold: {why}")),
                    _ => None,
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::campaign::verdicts::expect::expectations;
    use crate::scenario::load;
    use crate::scenario::source::Memory;

    #[test]
    fn a_verdict_that_is_missing_for_no_known_reason_is_inconclusive() {
        let text = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [ { "rate": "9/s" } ],
            "expect": [ "get.count > 0" ], "sweep": { "axes": { "r": [1, 2, 3] } } }"#;
        let loaded = load(&Memory::new("a.json", text), &[]).unwrap();
        let status = |second: Handling| {
            let handling = |_, setting| if setting == 1 { second } else { Handling::Judged };
            let command = Command { handling: &handling, without_steps: None, removed: &[] };
            let checklist = Checklist::new(&loaded, &expectations(&loaded).unwrap(), &command);
            (
                checklist.status(Status::Passed),
                checklist.omissions.into_iter().flat_map(|omission| omission.settings).collect::<Vec<_>>(),
            )
        };
        assert_eq!(status(Handling::Judged), (Status::Passed, vec![]));
        assert_eq!(status(Handling::Beyond("it is so")), (Status::Passed, vec!["r=2".to_string()]));
        assert_eq!(status(Handling::Missing), (Status::Inconclusive, vec!["r=2".to_string()]));
    }
}
