//! Encodes the kinds and subjects of notices, and groups equivalent notices.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSubject};
use dynamo_sim_data::encoding::Named;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Returns a key that is equal for notices that report the same thing, perhaps with other numbers or windows.
pub fn dedup_key(notice: &Notice) -> String {
    let topic = match &notice.subject {
        _ if NoticeKind::LEGACY.contains(&notice.kind) => &without_numbers(&notice.text),
        Some(
            NoticeSubject::BusyResource(name)
            | NoticeSubject::SaturatedResource { resource: name, .. }
            | NoticeSubject::Field(name)
            | NoticeSubject::Gap(name)
            | NoticeSubject::Property { name, .. }
            | NoticeSubject::Step { name, .. }
            | NoticeSubject::Clients { name, .. },
        ) => name,
        Some(NoticeSubject::OfferedLoad | NoticeSubject::SampleSize | NoticeSubject::FailuresWithoutDuration)
        | None => "",
    };
    let kind =
        if notice.kind == NoticeKind::FewIneffectiveFaults { NoticeKind::IneffectiveFaults } else { notice.kind };
    format!("{}:{topic}", kind.name())
}

/// Removes the numbers from a notice of an earlier release, which only its text identifies.
pub fn without_numbers(text: &str) -> String {
    text.replace(|c: char| c.is_ascii_digit() || c == ',' || c == '.', "")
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
        NoticeSubject::Gap(description) => format!("gap:{description}"),
        NoticeSubject::Step { name, unaffected_windows } => format!("step:{name}:{}", unaffected_windows.join(",")),
        NoticeSubject::Clients { name, unaffected_windows, missing_per_mille } => {
            format!("clients:{name}:{missing_per_mille}:{}", unaffected_windows.join(","))
        }
    }
}

fn parse_windows(list: &str) -> Vec<String> {
    list.split_terminator(',').map(String::from).collect()
}

fn parse_subject(key: &str) -> Option<NoticeSubject> {
    Some(match key.split_once(':').unwrap_or((key, "")) {
        ("busy_resource", resource) => NoticeSubject::BusyResource(resource.into()),
        ("saturated_resource", fields) => {
            let (resource, windows) = fields.split_once(':')?;
            NoticeSubject::SaturatedResource { resource: resource.into(), windows: parse_windows(windows) }
        }
        ("gap", description) if !description.is_empty() => NoticeSubject::Gap(description.into()),
        ("step", fields) => {
            let (name, windows) = fields.split_once(':')?;
            NoticeSubject::Step { name: name.into(), unaffected_windows: parse_windows(windows) }
        }
        ("clients", fields) => {
            let (name, fields) = fields.split_once(':')?;
            let (missing, windows) = fields.split_once(':')?;
            NoticeSubject::Clients {
                name: name.into(),
                unaffected_windows: parse_windows(windows),
                missing_per_mille: missing.parse().ok()?,
            }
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
        let mut notice = Notice::new(self.kind_of(text), text);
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
        for kind in NoticeKind::all() {
            let key = kind.name();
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
        for kind in NoticeKind::all() {
            let key = kind.name();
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
        let key = |kind, text: &str| dedup_key(&Notice::new(kind, text));
        assert_eq!(key(NoticeKind::IneffectiveFaults, "a crash"), key(NoticeKind::IneffectiveFaults, "two cuts"));
        assert_eq!(key(NoticeKind::Other, "web waited 1,200.5 ms"), key(NoticeKind::Other, "web waited 7 ms"));
        assert_ne!(key(NoticeKind::Other, "web waited 7 ms"), key(NoticeKind::Other, "batch waited 7 ms"));
    }
}
