//! Notices: warnings and remarks about a scenario or its runs. Sweeps group notices by kind, and the output uses the
//! kind to decide which to show.

/// A warning or remark for the user about a scenario or its runs.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Notice {
    /// The category of the notice.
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

impl From<&str> for Notice {
    fn from(text: &str) -> Notice {
        text.to_string().into()
    }
}

/// Returns the messages of these notices.
pub fn texts(notices: &[Notice]) -> Vec<String> {
    notices.iter().map(|notice| notice.text.clone()).collect()
}

/// The category of a notice.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoticeKind {
    /// The load ended before the cluster had recovered from a fault.
    Unrecovered,
    /// A disk, CPU or link was saturated over a whole run, not just in one window.
    Saturated,
    /// Some faults had no effect, so the run did not test them.
    IneffectiveFaults,
    /// A sampled run is too small to measure the recovery time, and possibly other metrics.
    RoughRecovery,
    /// A combination of a sweep's axes is not a valid scenario.
    Skipped,
    /// Two quorums are not guaranteed to overlap.
    PartialQuorum,
    /// An unclassified notice.
    Other,
    /// Something that the scenario asks for did not happen, or could not be measured.
    Untested,
    /// A small fraction of the faults had no effect, which is normal for random faults.
    FewIneffectiveFaults,
    /// The scenario or run is affected by a known difference between the model and the real store.
    Gap,
    /// The notice applies only to some settings of a sweep, such as those that were not recommended.
    OfOtherSettings,
    /// The notice explains how the scenario was interpreted.
    Remark,
    /// The notice reports a default value that depends on other fields.
    DerivedDefault,
    /// The scenario asserts a property that its configuration does not guarantee.
    Unguaranteed,
    /// The notice names a modelling default, which the run's summary line also mentions briefly.
    Assumption,
    /// A field has no effect. In a sweep, this is harmless if the field has an effect in other settings.
    IdleField,
    /// A resource was temporarily saturated, but no client was affected.
    Unnoticed,
    /// The counts of session guarantee violations are lower bounds.
    ForgottenSessions,
    /// So many operations failed that the stored latency percentiles, which include their times, mislead.
    FailedOperations,
}

/// How strongly a notice affects the results, which determines where it is shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoticeSeverity {
    /// Invalidates the results. Shown before all other warnings.
    Critical,
    /// Weakens the results. Shown as a warning.
    Warning,
    /// Shown with the details.
    Info,
}

impl NoticeKind {
    /// Returns the severity of this kind. A notice is at least a warning unless it is known to be harmless.
    pub fn severity(self) -> NoticeSeverity {
        use NoticeKind::*;
        match self {
            Untested | IneffectiveFaults => NoticeSeverity::Critical,
            Unrecovered | Saturated | RoughRecovery | Gap | IdleField | ForgottenSessions | Other => {
                NoticeSeverity::Warning
            }
            Skipped | PartialQuorum | OfOtherSettings | Remark | DerivedDefault | FewIneffectiveFaults
            | Unguaranteed | Assumption | Unnoticed | FailedOperations => NoticeSeverity::Info,
        }
    }
}
