//! Recovers structured data that older formats stored only as sentences. The phrases must match stored files, so they
//! must not change when current messages are reworded.

use dynamo_sim_campaign::runs::NoticeKinds;
use dynamo_sim_campaign::verdicts::Decision;
use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::cluster::{NoticeKind, NoticeSubject};

use super::summary::expectation_text::ExpectationText;
use super::summary::{SingleRunSummary, SweepSummary};

/// Returns the possible values of `--by`, most likely first, given the `order` text of a recommendation from before
/// format 13. For `lowest X`, this yields `lowest X` (right if X is a metric) and then `X` (right if X is an axis).
pub fn rankings_from_legacy_text(order: &str) -> impl Iterator<Item = &str> {
    let is_by_cost = order.starts_with("lowest N, then lowest R+W");
    let order = order.split(", then").next().filter(|order| !is_by_cost && !order.is_empty());
    let axis = ["lowest ", "highest ", "fewest ", "first listed "].iter().find_map(|start| order?.strip_prefix(start));
    order.into_iter().chain(axis)
}

/// Classifies notices from versions up to 0.6, which stored no kinds.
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
        kinds.record_kind(kind, text.clone());
    }
    kinds
}

/// Adds the subjects of notices in results before format 15 and journals before format 17.
pub(crate) fn add_subjects_from_legacy_text<'a>(
    kinds: &mut NoticeKinds,
    notices: impl IntoIterator<Item = &'a String>,
) {
    for text in notices {
        let mut notice = kinds.notice(text);
        if notice.subject.is_none() {
            notice.subject = subject_from_legacy_text(text);
        }
        if notice.kind == NoticeKind::Other && text.starts_with("violations of session guarantees") {
            notice.kind = NoticeKind::ForgottenSessions;
        }
        kinds.record(notice);
    }
}

fn subject_from_legacy_text(text: &str) -> Option<NoticeSubject> {
    for resource in ["disk", "CPU", "link", "coordinator"] {
        if text.contains(&format!("the {resource} is saturated")) {
            return Some(NoticeSubject::SaturatedResource { resource: resource.into(), windows: Vec::new() });
        }
        if text.contains(&format!("the {resource} is nearly saturated")) {
            return Some(NoticeSubject::BusyResource(resource.into()));
        }
    }
    if text.contains("the load alone takes") {
        Some(NoticeSubject::OfferedLoad)
    } else if text.starts_with("sample: ") {
        Some(NoticeSubject::SampleSize)
    } else if text.starts_with("failures: a run without `duration` has none") {
        Some(NoticeSubject::FailuresWithoutDuration)
    } else {
        let (name, reasons) = text.strip_prefix("property ")?.split_once(" can fail in this configuration: ")?;
        Some(NoticeSubject::Property { name: name.into(), reasons: reasons.into() })
    }
}

/// Fills in the fields that run summaries before format 15 have only as text.
pub(super) fn add_run_fields_from_legacy_text(run: &mut SingleRunSummary) {
    add_subjects_from_legacy_text(&mut run.notice_kinds, &run.notices);
    for expectation in &mut run.expect {
        expectation.short_reason = short_reason_from_legacy_text(&expectation.because, None);
        expectation.words.iter_mut().for_each(add_query_from_legacy_text);
    }
}

/// Fills in the fields that sweep summaries before format 15 have only as text.
pub(super) fn add_sweep_fields_from_legacy_text(sweep: &mut SweepSummary) {
    let setting_notices = sweep.settings.iter().flat_map(|setting| &setting.notices);
    add_subjects_from_legacy_text(&mut sweep.notice_kinds, sweep.notices.iter().chain(setting_notices));
    for expectation in &mut sweep.expect {
        let property = expectation.subject.as_ref().and_then(|subject| subject.property.as_deref());
        expectation.short_reason = short_reason_from_legacy_text(&expectation.because, property);
        expectation.words.iter_mut().for_each(add_query_from_legacy_text);
    }
}

fn short_reason_from_legacy_text(because: &str, property: Option<&str>) -> Option<String> {
    if let Some(name) = property {
        return because.strip_prefix(name)?.strip_prefix(" was ").map(String::from);
    }
    let value = because.strip_prefix("measured ")?;
    if value.contains(' ') { None } else { Some(String::new()) }
}

fn add_query_from_legacy_text(words: &mut ExpectationText) {
    words.query = words.measure.split(", ").next().unwrap_or_default().into();
}

/// Recovers the decision on an expectation from results up to format 10.
pub(crate) fn decision_from_legacy_text(verdict: Verdict, because: &str) -> Decision {
    if verdict == Verdict::Held && because.starts_with("not tested: ") { Decision::NotTested } else { verdict.into() }
}

/// Extracts the names of the ineffective faults from the notices of journals up to format 13. If the notice truncated
/// its list, the last item returned is the truncation text rather than a name.
pub(crate) fn ineffective_faults_from_legacy_text(notices: &[String]) -> Vec<String> {
    let lists = notices.iter().filter_map(|text| text.strip_prefix("faults that had no effect: "));
    lists.flat_map(|names| names.split(", ")).map(String::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn legacy_notices_are_classified() {
        for (text, kind) in [
            ("in 2 of 5 runs the load ends before the cluster has recovered from `a`", NoticeKind::Unrecovered),
            ("the disk of n1 was in use 93% of the time: latencies are those of its queue", NoticeKind::Saturated),
            ("n1 was in use 93% of the time in window a: latencies are those of its queue", NoticeKind::Other),
            ("faults that had no effect: crash-1", NoticeKind::IneffectiveFaults),
        ] {
            assert_eq!(kinds_from_legacy_text([&text.to_string()]).kind_of(text), kind, "{text}");
        }
    }
}
