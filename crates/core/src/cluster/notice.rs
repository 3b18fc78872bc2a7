//! Notices: doubts and notes about a scenario or its runs. Code depends only on the kind and the subject of a notice,
//! never on its text.

mod catalogue;

pub use catalogue::{Doubt, NoticeKind, NoticeSeverity};

/// A warning or remark for the user about a scenario or its runs.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Notice {
    /// The entry of the catalogue.
    pub kind: NoticeKind,
    /// The message shown to the user.
    pub text: String,
    /// The structured facts in the message, if other code depends on any.
    pub subject: Option<NoticeSubject>,
}

/// The structured facts of a notice, for code that groups or filters notices. Unlike the kind, they do not change when
/// a sweep lowers the notice's severity.
#[derive(Clone, PartialEq, Eq, Debug)]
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
    /// A sampled run is too small for precise results.
    SampleSize,
    /// The scenario has `failures` but no `duration`.
    FailuresWithoutDuration,
    /// The scenario field with this path.
    Field(String),
    /// A step of the script, or the first of several.
    Step {
        /// The name of the step.
        name: String,
        /// The windows that cannot depend on the step.
        unaffected_windows: Vec<String>,
    },
    /// A client group.
    Clients {
        /// The name of the group.
        name: String,
        /// The windows in which the group behaved as intended.
        unaffected_windows: Vec<String>,
        /// How many in a thousand of the group's operations are missing from the whole run.
        missing_per_mille: u32,
    },
    /// A known difference from the real store, identified by its description.
    Gap(String),
    /// A property that is asserted but not guaranteed.
    Property {
        /// The name of the property.
        name: String,
        /// Its violated preconditions, formatted for display.
        reasons: String,
    },
}

impl Notice {
    /// Creates a notice without a subject.
    pub fn new(kind: NoticeKind, text: impl Into<String>) -> Notice {
        Notice { kind, text: text.into(), subject: None }
    }

    /// Creates a notice about a scenario field. The text begins with its path.
    pub fn for_field(kind: NoticeKind, path: &str, message: &str) -> Notice {
        Notice::new(kind, format!("{path}: {message}")).with_subject(NoticeSubject::Field(path.into()))
    }

    /// Sets the subject.
    #[must_use]
    pub fn with_subject(self, subject: NoticeSubject) -> Notice {
        Notice { subject: Some(subject), ..self }
    }
}

/// Returns the messages of these notices.
pub fn texts(notices: &[Notice]) -> Vec<String> {
    notices.iter().map(|notice| notice.text.clone()).collect()
}
