//! Decides which passed expectations get no line of their own and are only counted in the headline. Also explains why
//! an asserted property can fail, if the configuration does not guarantee it.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_campaign::harms::{CheckHarmKind, PropertyGuarantee};
use dynamo_sim_core::check::Query;
use dynamo_sim_core::check::QueryExt;
use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSubject};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_results::summary::{ExpectationKind, ExpectationSubject, ExpectationText};
use dynamo_sim_scenario::expectations::NOT_GUARANTEED;

/// The metrics that the output already shows.
pub(super) struct DisplayedMetrics<'a> {
    pub queries: &'a [Query],
    /// Whether the scenario declares its metrics of interest with `show`.
    pub is_declared: bool,
}

impl DisplayedMetrics<'_> {
    /// Returns whether a passed expectation needs no line of its own. That is so if it asserts a single property. For
    /// an expectation on a metric, it is so if the output already shows or implies the value, or if the scenario
    /// selects its metrics with `show`.
    pub(super) fn covers(
        &self,
        subject: Option<&ExpectationSubject>,
        words: Option<&ExpectationText>,
        value: Option<f64>,
    ) -> bool {
        match ExpectationKind::from_subject(subject) {
            ExpectationKind::ALL_HOLD | ExpectationKind::Breaks(_) => return false,
            ExpectationKind::Holds(_) => return true,
            ExpectationKind::Metric => {}
        }
        let query = words.and_then(|words| Query::as_written(&words.query).ok()?.checked().ok());
        // The output already lists every harm that occurred.
        let is_implied = |query: &Query| match query.metric {
            Metric::Success(_) => value == Some(1.0),
            Metric::StaleFraction => value == Some(0.0),
            ref metric => {
                let is_harm = matches!(metric, Metric::Lost(_)) || CheckHarmKind::from_metric(metric).is_some();
                is_harm && (value == Some(0.0) || query.narrow == Default::default())
            }
        };
        self.is_declared || query.is_some_and(|query| self.queries.contains(&query) || is_implied(&query))
    }
}

/// Returns `not guaranteed in this configuration: …` if the scenario asserts a property that it does not guarantee.
/// `guarantees` belong to the setting in question.
pub(super) fn unguaranteed_note(
    property: &str,
    guarantees: &[PropertyGuarantee],
    notices: &[Notice],
) -> Option<String> {
    let mut unguaranteed = notices.iter().filter(|notice| notice.kind == NoticeKind::Unguaranteed);
    let fallback_reasons = unguaranteed.find_map(|notice| match &notice.subject {
        Some(NoticeSubject::Property { name, reasons }) if name == property => Some(reasons.as_str()),
        _ => None,
    })?;
    let guarantee = guarantees.iter().find(|guarantee| guarantee.property == property && !guarantee.reasons.is_empty());
    let reasons = guarantee
        .map(|guarantee| guarantee.reasons.iter().map(|reason| &reason.text[..]).collect::<Vec<_>>().join("; "));
    Some(format!("{NOT_GUARANTEED}: {}", reasons.as_deref().unwrap_or(fallback_reasons)))
}
