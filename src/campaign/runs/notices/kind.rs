//! Which notices count as the same.

pub(crate) use crate::cluster::notice::{HasNotices, Notice, NoticeKind, NoticeKinds, Weight};

/// A key that is equal for notices that differ only in their numbers, or in the random faults that they list.
pub(crate) fn topic(notice: &Notice) -> String {
    match notice.kind {
        NoticeKind::IneffectiveFaults | NoticeKind::FewIneffectiveFaults => String::new(),
        _ => notice.text.replace(|c: char| c.is_ascii_digit() || c == ',' || c == '.', ""),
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
