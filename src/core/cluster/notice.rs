//! The kinds of notices, by which sweeps group them and screens choose among them.

use std::collections::BTreeMap;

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
}

/// What a notice does to the answer, which decides where it stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Weight {
    /// It stands in the first lines.
    Voids,
    /// It stands directly below the answer.
    Weakens,
    /// It stands in the details.
    Informs,
}

impl NoticeKind {
    /// A notice weakens the answer unless it is known to be harmless.
    pub fn weight(self) -> Weight {
        use NoticeKind::*;
        match self {
            Untested | IneffectiveFaults => Weight::Voids,
            Unrecovered | Saturated | RoughRecovery | FewIneffectiveFaults | Gap | Other => Weight::Weakens,
            Skipped | PartialQuorum | OfOtherSettings | Remark | DerivedDefault => Weight::Informs,
        }
    }
}

/// The kind that each notice was given where it was made. Released types hold notices as lists of texts, so the kinds
/// travel beside those lists.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct NoticeKinds(BTreeMap<String, NoticeKind>);

impl NoticeKinds {
    /// Records the kind of a notice, and returns the notice.
    pub fn tag(&mut self, kind: NoticeKind, notice: String) -> String {
        if kind != NoticeKind::Other {
            self.0.insert(notice.clone(), kind);
        }
        notice
    }

    /// The kind of a notice.
    pub fn of(&self, notice: &str) -> NoticeKind {
        self.0.get(notice).copied().unwrap_or(NoticeKind::Other)
    }

    /// The notices whose kind is not [`NoticeKind::Other`].
    pub fn iter(&self) -> impl Iterator<Item = (&str, NoticeKind)> {
        self.0.iter().map(|(notice, kind)| (notice.as_str(), *kind))
    }

    /// Copies the kinds of some notices from another table.
    pub fn copy(&mut self, from: &NoticeKinds, notices: &[String]) {
        notices.iter().for_each(|notice| _ = self.tag(from.of(notice), notice.clone()));
    }
}
