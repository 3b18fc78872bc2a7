//! The kinds of notices, by which sweeps group them and screens choose among them.

use std::collections::BTreeMap;

/// Something that a user should know about a scenario or its runs.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Notice {
    /// What it is about.
    pub kind: NoticeKind,
    /// The sentence.
    pub text: String,
    /// The facts in the sentence that other code depends on, if there are any.
    pub subject: Option<NoticeSubject>,
}

/// The facts that a notice states, for code that groups or filters notices. Unlike the kind, they do not change when a
/// sweep lowers the notice's weight.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum NoticeSubject {
    /// A resource, such as `disk`, was nearly saturated.
    BusyResource(String),
    /// A resource was saturated.
    SaturatedResource {
        /// The type of resource, such as `disk`.
        resource: String,
        /// The windows that the notice names, the worst first; empty for the whole run, or if they are unknown.
        windows: Vec<String>,
    },
    /// The offered load is predicted to need most or all of the disks' time.
    OfferedLoad,
    /// A sampled run is too small for precise numbers.
    SampleSize,
    /// The scenario has `failures` but no `duration`.
    FailuresWithoutDuration,
    /// The scenario field with this path.
    Field(String),
    /// A property that is asserted but not guaranteed.
    Property {
        /// The name of the property.
        name: String,
        /// Its violated preconditions, formatted for display.
        reasons: String,
    },
}

impl Notice {
    /// A notice of a kind.
    pub fn new(kind: NoticeKind, text: String) -> Notice {
        Notice { kind, text, subject: None }
    }

    /// Sets the subject.
    #[must_use]
    pub fn with_subject(self, subject: NoticeSubject) -> Notice {
        Notice { subject: Some(subject), ..self }
    }
}

impl From<String> for Notice {
    fn from(text: String) -> Notice {
        Notice::new(NoticeKind::Other, text)
    }
}

/// A type whose field `notices` is a list of texts. These methods keep the kinds as well.
pub trait HasNotices {
    /// Its own notices.
    fn typed_notices(&self) -> Vec<Notice>;
    /// The notices that a list of texts stands for, if they came from this value or one of its parts.
    fn typed(&self, texts: &[String]) -> Vec<Notice>;
    /// Appends notices to its own.
    fn add_notices(&mut self, notices: impl IntoIterator<Item = Notice>);
    /// The list of texts for one of its parts, such as a setting, which [`HasNotices::typed`] reads back.
    fn texts_for_part(&mut self, notices: impl IntoIterator<Item = Notice>) -> Vec<String>;
}

/// What a notice is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum NoticeKind {
    /// The load ended before the cluster had recovered from a fault.
    Unrecovered,
    /// A disk, CPU or link was saturated over a whole run, and not only in a window.
    Saturated,
    /// Some faults affected nothing, so the run has not tested them.
    IneffectiveFaults,
    /// A sample is too small to measure the time to recover, and perhaps other quantities.
    RoughRecovery,
    /// A combination of a sweep's axes makes no valid scenario.
    Skipped,
    /// Two quorums need not have a replica in common.
    PartialQuorum,
    /// A notice that nobody has classified.
    Other,
    /// Something that the scenario asks for did not happen, or could not be measured.
    Untested,
    /// A few of many faults affected nothing, as is usual for random ones.
    FewIneffectiveFaults,
    /// The run has reached a known difference between the model and its store.
    Gap,
    /// It concerns only settings other than those that the answer names.
    OfOtherSettings,
    /// It says how the scenario was understood.
    Remark,
    /// It gives the value of a default that depends on other fields.
    DerivedDefault,
    /// The scenario asserts a property that its configuration does not guarantee.
    Unguaranteed,
    /// It names a default of the model, which the line about what ran has in a few words.
    Assumption,
    /// A field has no effect. In a sweep that is no mistake if it has one in other settings.
    IdleField,
    /// A resource was saturated for a time, but no client noticed.
    Unnoticed,
    /// The violations of session guarantees are lower bounds.
    ForgottenSessions,
}

/// What a notice does to the answer, which decides where it stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum NoticeSeverity {
    /// It is the first of the warnings.
    Critical,
    /// It is a warning.
    Warning,
    /// It stands in the details.
    Info,
}

impl NoticeKind {
    /// A notice weakens the answer unless it is known to be harmless.
    pub fn severity(self) -> NoticeSeverity {
        use NoticeKind::*;
        match self {
            Untested | IneffectiveFaults => NoticeSeverity::Critical,
            Unrecovered | Saturated | RoughRecovery | Gap | IdleField | ForgottenSessions | Other => {
                NoticeSeverity::Warning
            }
            Skipped | PartialQuorum | OfOtherSettings | Remark | DerivedDefault | FewIneffectiveFaults
            | Unguaranteed | Assumption | Unnoticed => NoticeSeverity::Info,
        }
    }
}

/// The kind that each notice was given where it was made. Result files and the API list notices as texts, so the kinds
/// stand beside those lists.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct NoticeKinds {
    kinds: BTreeMap<String, NoticeKind>,
    subjects: BTreeMap<String, NoticeSubject>,
}

impl NoticeKinds {
    /// Records the kind of a notice, and returns the notice.
    pub fn record_kind(&mut self, kind: NoticeKind, notice: String) -> String {
        if kind != NoticeKind::Other {
            self.kinds.insert(notice.clone(), kind);
        }
        notice
    }

    /// Records the kind and the subject of a notice, and returns its text.
    pub fn record(&mut self, notice: Notice) -> String {
        if let Some(subject) = notice.subject {
            self.subjects.insert(notice.text.clone(), subject);
        }
        self.record_kind(notice.kind, notice.text)
    }

    /// Returns the notice with this text, with its recorded kind and subject.
    pub fn notice(&self, text: &str) -> Notice {
        Notice { kind: self.kind_of(text), text: text.into(), subject: self.subjects.get(text).cloned() }
    }

    /// The notices that have a subject.
    pub fn subjects(&self) -> impl Iterator<Item = (&str, &NoticeSubject)> {
        self.subjects.iter().map(|(notice, subject)| (notice.as_str(), subject))
    }

    /// The kind of a notice.
    pub fn kind_of(&self, notice: &str) -> NoticeKind {
        self.kinds.get(notice).copied().unwrap_or(NoticeKind::Other)
    }

    /// The notices whose kind is not [`NoticeKind::Other`].
    pub fn iter(&self) -> impl Iterator<Item = (&str, NoticeKind)> {
        self.kinds.iter().map(|(notice, kind)| (notice.as_str(), *kind))
    }
}

/// Implements `HasNotices` for types with the fields `notices` and `notice_kinds`.
#[doc(hidden)]
#[macro_export]
macro_rules! has_notices {
    ($type:ty) => {
        const _: () = {
            use $crate::cluster::notice::{HasNotices, Notice};

            impl HasNotices for $type {
                fn typed_notices(&self) -> Vec<Notice> {
                    self.typed(&self.notices)
                }
                fn typed(&self, texts: &[String]) -> Vec<Notice> {
                    texts.iter().map(|text| self.notice_kinds.notice(text)).collect()
                }
                fn add_notices(&mut self, notices: impl IntoIterator<Item = Notice>) {
                    let texts = self.texts_for_part(notices);
                    self.notices.extend(texts);
                }
                fn texts_for_part(&mut self, notices: impl IntoIterator<Item = Notice>) -> Vec<String> {
                    notices.into_iter().map(|notice| self.notice_kinds.record(notice)).collect()
                }
            }
        };
    };
}
