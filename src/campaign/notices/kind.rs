//! How the kinds of notices are stored, and which notices count as the same.

pub(crate) use crate::cluster::notice::{NoticeKind, NoticeKinds, Weight};
use crate::encoding::{Encoded, Json, Mismatch, Named};

const KEYS: [(NoticeKind, &str); 12] = [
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
];

/// The notices of each kind. A kind that only a later version knows is read as [`NoticeKind::Other`].
impl Encoded for NoticeKinds {
    fn encode(&self) -> Json {
        let of_kind = |(kind, key): (NoticeKind, &'static str)| {
            let notices = Vec::from_iter(self.iter().filter(|(_, own)| *own == kind).map(|(text, _)| text));
            (!notices.as_slice().is_empty()).then_some((key, notices))
        };
        KEYS.into_iter().filter_map(of_kind).collect()
    }

    fn decode(json: &Json) -> Result<NoticeKinds, Mismatch> {
        let (stored, mut kinds) = (Named::<Vec<String>>::decode(json)?, NoticeKinds::default());
        for (kind, key) in KEYS {
            stored.get(key).into_iter().flatten().for_each(|text| _ = kinds.tag(kind, text.clone()));
        }
        Ok(kinds)
    }

    fn schema() -> Json {
        Named::<Vec<String>>::schema()
    }

    fn empty() -> Option<NoticeKinds> {
        Some(NoticeKinds::default())
    }

    fn is_empty(&self) -> bool {
        self.iter().next().is_none()
    }
}

/// A key that is equal for notices that differ only in their numbers, or in the random faults that they list.
pub(crate) fn topic(notice: &str, kinds: &NoticeKinds) -> String {
    match kinds.of(notice) {
        NoticeKind::IneffectiveFaults | NoticeKind::FewIneffectiveFaults => String::new(),
        _ => notice.replace(|c: char| c.is_ascii_digit() || c == ',' || c == '.', ""),
    }
}

/// Recognizes notices up to version 0.6, which stored no kinds. The phrases are those of stored files, and stay
/// however today's notices are worded.
pub(crate) fn kinds_from_legacy_text<'a>(notices: impl IntoIterator<Item = &'a String>) -> NoticeKinds {
    let mut kinds = NoticeKinds::default();
    for text in notices {
        let kind = match () {
            () if text.starts_with("skipped ") => NoticeKind::Skipped,
            () if text.contains("the load ends before the cluster has recovered") => NoticeKind::Unrecovered,
            () if text.ends_with("of the time: latencies are those of its queue") => NoticeKind::Saturated,
            () if text.contains("had no effect: ") => NoticeKind::IneffectiveFaults,
            () => NoticeKind::Other,
        };
        kinds.tag(kind, text.clone());
    }
    kinds
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notices_of_earlier_formats_get_their_kinds() {
        for (text, kind) in [
            ("in 2 of 5 runs the load ends before the cluster has recovered from `a`", NoticeKind::Unrecovered),
            ("the disk of n1 was in use 93% of the time: latencies are those of its queue", NoticeKind::Saturated),
            ("n1 was in use 93% of the time in window a: latencies are those of its queue", NoticeKind::Other),
            ("faults that had no effect: crash-1", NoticeKind::IneffectiveFaults),
        ] {
            assert_eq!(kinds_from_legacy_text([&text.to_string()]).of(text), kind, "{text}");
        }
    }

    #[test]
    fn a_stored_kind_does_not_depend_on_the_wording() {
        let mut kinds = NoticeKinds::default();
        let [one, other] = ["a crash", "two cuts"].map(|text| kinds.tag(NoticeKind::IneffectiveFaults, text.into()));
        let kinds = NoticeKinds::decode(&kinds.encode()).unwrap();
        assert_eq!(topic(&one, &kinds), topic(&other, &kinds));
        assert_eq!(topic("web waited 1,200.5 ms", &kinds), topic("web waited 7 ms", &kinds));
        assert_ne!(topic("web waited 7 ms", &kinds), topic("batch waited 7 ms", &kinds));
    }
}
