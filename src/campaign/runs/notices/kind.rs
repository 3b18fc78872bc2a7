//! How the kinds of notices are stored, and which notices count as the same.

pub(crate) use crate::cluster::notice::{HasNotices, Notice, NoticeKind, NoticeKinds, Weight};
use crate::encoding::{Encoded, Json, Mismatch, Named};

/// A key that is equal for notices that differ only in their numbers, or in the random faults that they list.
pub(crate) fn topic(notice: &Notice) -> String {
    match notice.kind {
        NoticeKind::IneffectiveFaults | NoticeKind::FewIneffectiveFaults => String::new(),
        _ => notice.text.replace("nearly ", "").replace(|c: char| c.is_ascii_digit() || c == ',' || c == '.', ""),
    }
}

const KEYS: [(NoticeKind, &str); 17] = [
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
];

/// The notices of each kind. A kind that only a later version knows is read as [`NoticeKind::Other`].
impl Encoded for NoticeKinds {
    fn encode(&self) -> Json {
        let of_kind = |(kind, key): (NoticeKind, &'static str)| {
            let notices = Vec::from_iter(self.iter().filter(|(_, listed)| *listed == kind).map(|(text, _)| text));
            (!notices.as_slice().is_empty()).then_some((key, notices))
        };
        KEYS.into_iter().filter_map(of_kind).collect()
    }

    fn decode(json: &Json) -> Result<NoticeKinds, Mismatch> {
        let stored = Named::<Vec<String>>::decode(json)?;
        let mut kinds = NoticeKinds::default();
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_ignores_numbers_and_the_names_of_faults() {
        let of = |kind, text: &str| topic(&Notice::new(kind, text.into()));
        assert_eq!(of(NoticeKind::IneffectiveFaults, "a crash"), of(NoticeKind::IneffectiveFaults, "two cuts"));
        assert_eq!(of(NoticeKind::Other, "web waited 1,200.5 ms"), of(NoticeKind::Other, "web waited 7 ms"));
        assert_ne!(of(NoticeKind::Other, "web waited 7 ms"), of(NoticeKind::Other, "batch waited 7 ms"));
    }
}
