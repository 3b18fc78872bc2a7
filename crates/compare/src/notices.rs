//! Finds the notices that only the new side of a comparison has.

use std::collections::BTreeMap;

use dynamo_sim_campaign::runs::{dedup_key, without_numbers};
use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSubject};

/// Returns the notices in `new` that have no counterpart in `old`, ignoring the numbers in them.
///
/// Notices are matched by their kind and subject. If the sides come from different releases, the remaining notices are
/// then paired one to one by the field or property that they concern.
pub(super) fn added_notices<'a>(old: &[Notice], new: &'a [Notice], has_same_messages: bool) -> Vec<&'a Notice> {
    let mut added = unmatched(new, old);
    // An earlier release may have given the same sentence another kind.
    added.retain(|_, new| {
        !old.iter().any(|old| !has_same_messages && without_numbers(&old.text) == without_numbers(&new.text))
    });
    // A guarantee that both sides lack is not new, even if the reasons differ.
    let is_property = |notice: &Notice| matches!(notice.subject, Some(NoticeSubject::Property { .. }));
    added.retain(|_, new| !is_property(new) || !old.iter().any(|old| is_property(old) && topic(old) == topic(new)));
    if !has_same_messages {
        let mut removed = unmatched(old, new);
        remove_pairs(&mut removed, &mut added, |old, new| old == new);
        // Earlier versions left many notices unclassified.
        remove_pairs(&mut removed, &mut added, |old, _| NoticeKind::LEGACY.contains(&old));
    }
    new.iter().filter(|notice| added.contains_key(&match_key(notice))).collect()
}

/// Several notices of one kind may lack a subject, and then only their words tell them apart.
fn match_key(notice: &Notice) -> String {
    use NoticeKind::{FewIneffectiveFaults, IneffectiveFaults, Unrecovered};
    let lists_faults = matches!(notice.kind, Unrecovered | IneffectiveFaults | FewIneffectiveFaults);
    let mut key = dedup_key(notice);
    if notice.subject.is_none() && !lists_faults {
        key += &without_numbers(&notice.text);
    }
    key
}

/// Returns the notices that do not occur in `others`, keyed by [`match_key`].
fn unmatched<'a>(notices: &'a [Notice], others: &[Notice]) -> BTreeMap<String, &'a Notice> {
    let mut unmatched: BTreeMap<_, _> = notices.iter().map(|notice| (match_key(notice), notice)).collect();
    for other in others {
        unmatched.remove(&match_key(other));
    }
    unmatched
}

/// Removes each pair of an old and a new notice that have the same topic and matching kinds.
fn remove_pairs(
    old: &mut BTreeMap<String, &Notice>,
    new: &mut BTreeMap<String, &Notice>,
    kinds_match: impl Fn(NoticeKind, NoticeKind) -> bool,
) {
    new.retain(|_, notice| {
        let counterpart = old.iter().find(|(_, old)| kinds_match(old.kind, notice.kind) && topic(old) == topic(notice));
        let Some(key) = counterpart.map(|(key, _)| key.clone()) else { return true };
        old.remove(&key);
        false
    });
}

/// Returns the property or resource that a notice concerns, or the field path that its text begins with.
fn topic(notice: &Notice) -> Option<&str> {
    match &notice.subject {
        Some(
            NoticeSubject::Property { name, .. }
            | NoticeSubject::BusyResource(name)
            | NoticeSubject::SaturatedResource { resource: name, .. },
        ) => Some(name),
        _ => notice.text.split_once(": ").map(|(path, _)| path).filter(|path| !path.contains(' ')),
    }
}

#[cfg(test)]
mod tests {
    use NoticeKind::{Gap, IdleField, Other};

    use super::*;

    fn added(old: &[(NoticeKind, &str)], new: &[(NoticeKind, &str)], has_same_messages: bool) -> Vec<String> {
        let [old, new]: [Vec<_>; 2] =
            [old, new].map(|side| side.iter().map(|(kind, text)| Notice::new(*kind, text.to_string())).collect());
        added_notices(&old, &new, has_same_messages).into_iter().map(|notice| notice.text.clone()).collect()
    }

    #[test]
    fn same_messages_match_by_text_without_numbers() {
        let old = [(Other, "waited 5 ms"), (Gap, "no compaction")];
        let new = [(Other, "waited 70 ms"), (Gap, "no streaming")];
        assert_eq!(added(&old, &new, true), ["no streaming"]);
    }

    #[test]
    fn reworded_notices_match_by_kind_and_field() {
        let old = [(IdleField, "cluster.hints: idle"), (Gap, "nothing compacts")];
        let new = [(IdleField, "cluster.gossip: unused"), (IdleField, "cluster.hints: unused"), (Gap, "no compaction")];
        assert_eq!(added(&old, &new, false), ["cluster.gossip: unused"]);
        assert_eq!(added(&[(Gap, "a")], &[(Other, "b")], false), ["b"]);
    }

    #[test]
    fn old_notice_matches_only_one_new_notice() {
        assert_eq!(added(&[(Gap, "a")], &[(Gap, "a"), (Gap, "b")], false), ["b"]);
        assert_eq!(added(&[(Gap, "a")], &[(Gap, "b"), (Gap, "c")], false).len(), 1);
    }

    #[test]
    fn unclassified_old_notice_matches_any_kind() {
        assert_eq!(added(&[(Other, "settle: idle")], &[(IdleField, "settle: unused")], false), [""; 0]);
    }
}
