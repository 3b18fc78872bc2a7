//! Reads what earlier formats stored only in sentences. The phrases are those of stored files, and stay however today's
//! sentences are worded.

use crate::campaign::verdicts::ruling::Decision;
use crate::check::Verdict;
use crate::cluster::notice::{NoticeKind, NoticeKinds};

/// What `--by` may have been, the likeliest first, from the order of an answer before format 13. A metric is named with its
/// direction, and an axis without.
pub(crate) fn rankings_from_legacy_text(order: &str) -> impl Iterator<Item = &str> {
    let is_by_cost = order.starts_with("lowest N, then lowest R+W");
    let order = order.split(", then").next().filter(|order| !is_by_cost && !order.is_empty());
    let axis = ["lowest ", "highest ", "fewest ", "first listed "].iter().find_map(|start| order?.strip_prefix(start));
    order.into_iter().chain(axis)
}

/// Recognizes notices up to version 0.6, which stored no kinds.
pub(crate) fn kinds_from_legacy_text<'a>(notices: impl IntoIterator<Item = &'a String>) -> NoticeKinds {
    let mut kinds = NoticeKinds::default();
    for text in notices {
        let kind = if text.starts_with("skipped ") {
            NoticeKind::Skipped
        } else if text.contains("the load ends before the cluster has recovered") {
            NoticeKind::Unrecovered
        } else if text.ends_with("of the time: latencies are those of its queue") {
            NoticeKind::Saturated
        } else if text.contains("had no effect: ") {
            NoticeKind::IneffectiveFaults
        } else {
            NoticeKind::Other
        };
        kinds.tag(kind, text.clone());
    }
    kinds
}

/// The decision on an expectation in results up to format 10.
pub(crate) fn decision_from_legacy_text(verdict: Verdict, because: &str) -> Decision {
    if verdict == Verdict::Held && because.starts_with("not tested: ") { Decision::NotTested } else { verdict.into() }
}

/// The faults without an effect in journals up to format 13. If their list was truncated, its last item is no name.
pub(crate) fn ineffective_faults_from_legacy_text(notices: &[String]) -> Vec<String> {
    let lists = notices.iter().filter_map(|text| text.strip_prefix("faults that had no effect: "));
    lists.flat_map(|names| names.split(", ")).map(String::from).collect()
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
