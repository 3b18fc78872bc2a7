//! Carries notices through the released types, which hold them as lists of texts with a table of their kinds.

use crate::campaign::Results;
use crate::campaign::runs::notices::ineffective_faults::BEGINNING;
use crate::campaign::runs::region_timeline::RegionTimeline;
use crate::cluster::notice::{HasNotices, Notice, NoticeKind, NoticeKinds};
use crate::encoding::{Encoded, Json, Mismatch, Named};
use crate::results::summary::{SummaryOfRun, SummaryOfSweep};
use crate::scenario::Loaded;

dynamo_sim_core::has_notices!(Loaded, Results, RegionTimeline, SummaryOfRun, SummaryOfSweep);

impl RegionTimeline {
    /// The names of the faults without an effect, which journals have only in the text of a notice. If that list was
    /// truncated, its last item is no name.
    pub(crate) fn ineffective_faults(&self) -> impl Iterator<Item = &str> {
        self.notices.iter().filter_map(|text| text.strip_prefix(BEGINNING)).flat_map(|names| names.split(", "))
    }
}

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
