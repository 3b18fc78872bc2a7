//! The kinds of notices in formats that stored only their texts.

use crate::cluster::notice::{NoticeKind, NoticeKinds};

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
}
