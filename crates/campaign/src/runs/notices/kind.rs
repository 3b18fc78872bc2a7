//! Encodes the kinds and subjects of notices, and groups equivalent notices.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSubject};
use dynamo_sim_data::encoding::Named;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Returns a key that is equal for notices that differ only in their numbers, or in the faults or windows that they
/// list.
pub fn dedup_key(notice: &Notice) -> String {
    if let Some(resource) = busy_resource(notice) {
        let is_overall = notice.kind == NoticeKind::Saturated;
        return format!("{resource}:{is_overall}");
    }
    match notice.kind {
        NoticeKind::Unrecovered => "unrecovered".into(),
        NoticeKind::IneffectiveFaults | NoticeKind::FewIneffectiveFaults => String::new(),
        _ => notice.text.replace(|c: char| c.is_ascii_digit() || c == ',' || c == '.', ""),
    }
}

/// Returns the resource that a notice reports as saturated or nearly saturated.
pub fn busy_resource(notice: &Notice) -> Option<&str> {
    match notice.subject.as_ref()? {
        NoticeSubject::BusyResource(resource) | NoticeSubject::SaturatedResource { resource, .. } => Some(resource),
        _ => None,
    }
}

/// Returns the windows named by a saturation notice, or `None` for other notices.
pub fn saturated_windows(notice: &Notice) -> Option<&[String]> {
    match notice.subject.as_ref()? {
        NoticeSubject::SaturatedResource { windows, .. } => Some(windows),
        _ => None,
    }
}

/// Returns the key under which files list the notices with this subject: its name and fields, separated by colons.
fn subject_key(subject: &NoticeSubject) -> String {
    match subject {
        NoticeSubject::BusyResource(resource) => format!("busy_resource:{resource}"),
        NoticeSubject::SaturatedResource { resource, windows } => {
            format!("saturated_resource:{resource}:{}", windows.join(","))
        }
        NoticeSubject::OfferedLoad => "offered_load".into(),
        NoticeSubject::SampleSize => "sample_size".into(),
        NoticeSubject::FailuresWithoutDuration => "failures_without_duration".into(),
        NoticeSubject::Field(path) => format!("field:{path}"),
        NoticeSubject::Property { name, reasons } => format!("property:{name}:{reasons}"),
    }
}

fn parse_subject(key: &str) -> Option<NoticeSubject> {
    Some(match key.split_once(':').unwrap_or((key, "")) {
        ("busy_resource", resource) => NoticeSubject::BusyResource(resource.into()),
        ("saturated_resource", fields) => {
            let (resource, windows) = fields.split_once(':')?;
            let windows = windows.split_terminator(',').map(String::from).collect();
            NoticeSubject::SaturatedResource { resource: resource.into(), windows }
        }
        ("offered_load", _) => NoticeSubject::OfferedLoad,
        ("sample_size", _) => NoticeSubject::SampleSize,
        ("failures_without_duration", _) => NoticeSubject::FailuresWithoutDuration,
        ("field", path) => NoticeSubject::Field(path.into()),
        ("property", fields) => {
            let (name, reasons) = fields.split_once(':')?;
            NoticeSubject::Property { name: name.into(), reasons: reasons.into() }
        }
        _ => return None,
    })
}

const KEYS: [(NoticeKind, &str); 18] = [
    (NoticeKind::Unrecovered, "unrecovered"),
    (NoticeKind::Saturated, "saturated"),
    (NoticeKind::IneffectiveFaults, "ineffective_faults"),
    (NoticeKind::RoughRecovery, "rough_recovery"),
    (NoticeKind::Skipped, "skipped"),
    (NoticeKind::PartialQuorum, "partial_quorum"),
    (NoticeKind::Untested, "untested"),
    (NoticeKind::FewIneffectiveFaults, "few_ineffective_faults"),
    (NoticeKind::Gap, "gap"),
    (NoticeKind::OfOtherSettings, "of_other_settings"),
    (NoticeKind::Remark, "remark"),
    (NoticeKind::DerivedDefault, "derived_default"),
    (NoticeKind::Unguaranteed, "unguaranteed"),
    (NoticeKind::Assumption, "assumption"),
    (NoticeKind::IdleField, "idle_field"),
    (NoticeKind::Unnoticed, "unnoticed"),
    (NoticeKind::ForgottenSessions, "forgotten_sessions"),
    (NoticeKind::FailedOperations, "failed_operations"),
];

/// The kinds and subjects of notices, keyed by message. Result files list notices as plain strings, and store this
/// table beside those lists.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(from = "Named<Vec<String>>", into = "Named<Vec<String>>")]
pub struct NoticeKinds {
    kinds: BTreeMap<String, NoticeKind>,
    subjects: BTreeMap<String, NoticeSubject>,
}

impl NoticeKinds {
    /// Records the kind of a notice, and returns its text.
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
        let mut notice = Notice::new(self.kind_of(text), text.into());
        notice.subject = self.subjects.get(text).cloned();
        notice
    }

    /// Records the kinds and subjects of notices, and returns their texts.
    pub fn record_all(&mut self, notices: impl IntoIterator<Item = Notice>) -> Vec<String> {
        notices.into_iter().map(|notice| self.record(notice)).collect()
    }

    /// Returns the notices that have these texts.
    pub fn notices(&self, texts: &[String]) -> Vec<Notice> {
        texts.iter().map(|text| self.notice(text)).collect()
    }

    /// Iterates over the notices that have a subject.
    pub fn subjects(&self) -> impl Iterator<Item = (&str, &NoticeSubject)> {
        self.subjects.iter().map(|(notice, subject)| (notice.as_str(), subject))
    }

    /// Returns the recorded kind of a notice, or [`NoticeKind::Other`] if there is none.
    pub fn kind_of(&self, notice: &str) -> NoticeKind {
        self.kinds.get(notice).copied().unwrap_or(NoticeKind::Other)
    }

    /// Iterates over the notices whose kind is not [`NoticeKind::Other`].
    pub fn iter(&self) -> impl Iterator<Item = (&str, NoticeKind)> {
        self.kinds.iter().map(|(notice, kind)| (notice.as_str(), *kind))
    }
}

/// Lists the notices by kind and by subject.
impl From<NoticeKinds> for Named<Vec<String>> {
    fn from(kinds: NoticeKinds) -> Named<Vec<String>> {
        let mut stored = Vec::new();
        for (kind, key) in KEYS {
            let notices: Vec<String> =
                kinds.iter().filter(|(_, other)| *other == kind).map(|(text, _)| text.into()).collect();
            if !notices.is_empty() {
                stored.push((key.to_string(), notices));
            }
        }
        let mut by_subject = BTreeMap::<String, Vec<String>>::new();
        for (text, subject) in kinds.subjects() {
            by_subject.entry(subject_key(subject)).or_default().push(text.into());
        }
        stored.extend(by_subject);
        Named(stored)
    }
}

/// A kind from a later version is read as [`NoticeKind::Other`].
impl From<Named<Vec<String>>> for NoticeKinds {
    fn from(stored: Named<Vec<String>>) -> NoticeKinds {
        let mut kinds = NoticeKinds::default();
        for (kind, key) in KEYS {
            stored.get(key).into_iter().flatten().for_each(|text| _ = kinds.record_kind(kind, text.clone()));
        }
        for (key, texts) in &stored.0 {
            let Some(subject) = parse_subject(key) else { continue };
            for text in texts {
                kinds.record(kinds.notice(text).with_subject(subject.clone()));
            }
        }
        kinds
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dedup_key_ignores_numbers_and_fault_names() {
        let key = |kind, text: &str| dedup_key(&Notice::new(kind, text.into()));
        assert_eq!(key(NoticeKind::IneffectiveFaults, "a crash"), key(NoticeKind::IneffectiveFaults, "two cuts"));
        assert_eq!(key(NoticeKind::Other, "web waited 1,200.5 ms"), key(NoticeKind::Other, "web waited 7 ms"));
        assert_ne!(key(NoticeKind::Other, "web waited 7 ms"), key(NoticeKind::Other, "batch waited 7 ms"));
    }
}
