//! All metrics by subject, for users who look for a name.

use super::path_parts::PathPart;
use super::{
    AntiEntropyCount, AntiEntropyTotal, FailureReason, HintCount, HintTotal, LevelName, LevelSide, LoadKind, LossCause,
    MessageClass, Metric, MetricOp, RiskKind, SessionGuarantee, Stat, Topic, VisibilityQuantile,
};

/// What a metric is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Subject {
    Mechanism(Topic),
    Operations,
    Consistency,
    Durability,
    Resources,
    Simulation,
}

/// Some names under a heading.
#[doc(hidden)]
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Section {
    pub heading: String,
    /// Each name with a line about it.
    pub entries: Vec<(String, String)>,
}

/// The topics, the other subjects, and last what the free parts of the paths stand for.
#[doc(hidden)]
pub fn catalogue() -> Vec<Section> {
    use Subject::*;
    let topics = Topic::ALL.iter().copied().map(Mechanism);
    let subjects = topics.chain([Operations, Consistency, Durability, Resources, Simulation]);
    let mut sections = Vec::from_iter(subjects.map(Subject::section));
    sections.push(free_parts());
    sections
}

impl Subject {
    fn heading(self) -> String {
        match self {
            Subject::Mechanism(topic) => format!("{}: {}", topic.names().join(", "), topic.title()),
            Subject::Operations => "Operations".into(),
            Subject::Consistency => "Staleness and consistency".into(),
            Subject::Durability => "Durability and recovery".into(),
            Subject::Resources => "Resources".into(),
            Subject::Simulation => "Faults and the run".into(),
        }
    }

    fn section(self) -> Section {
        let mut entries = Vec::new();
        for ((path, _, meaning), subject) in Metric::rows().into_iter().zip(Metric::subjects()) {
            if subject != self {
                continue;
            }
            // The counts of these rows have little in common.
            match path.as_str() {
                "hints.<what>" => entries.extend(HintCount::ALL.iter().copied().map(hint_entry)),
                "anti_entropy.<what>" => entries.extend(AntiEntropyCount::ALL.iter().copied().map(anti_entropy_entry)),
                "hints.total.<what>" => {
                    entries
                        .extend(HintTotal::ALL.iter().map(|what| total_entry(Metric::HintsTotal(*what), what.count())));
                }
                "anti_entropy.total.<what>" => {
                    let totals = AntiEntropyTotal::ALL.iter();
                    entries.extend(totals.map(|what| total_entry(Metric::AntiEntropyTotal(*what), what.count())));
                }
                _ => entries.push((path, meaning.into())),
            }
        }
        crate::kernel::sort::by_key(&mut entries, |(path, _)| path.clone());
        Section { heading: self.heading(), entries }
    }
}

fn total_entry(total: Metric, count: Metric) -> (String, String) {
    (total.to_string(), format!("`{count}`, including `settle`."))
}

fn hint_entry(count: HintCount) -> (String, String) {
    let meaning = match count {
        HintCount::Created => "Hints stored, for writes or by read repair.",
        HintCount::Delivered => "Hints that their owner has acknowledged.",
        HintCount::Expired => "Hints that were discarded before delivery.",
        HintCount::Dropped => "Hints that were not stored for want of room.",
        HintCount::Lost => "Hints that were lost with a disk or in a crash.",
        HintCount::Duplicated => "Delivered hints that the owner had already.",
        HintCount::Pending => "Hints that are held at the end of the window.",
    };
    (Metric::Hints(count).to_string(), meaning.into())
}

fn anti_entropy_entry(count: AntiEntropyCount) -> (String, String) {
    let meaning = match count {
        AntiEntropyCount::Rounds => "Exchanges begun.",
        AntiEntropyCount::Hashes => "Hashes compared below the roots of the trees.",
        AntiEntropyCount::Keys => "Keys sent.",
        AntiEntropyCount::TreesRebuilt => "Trees rebuilt because their range changed.",
    };
    (Metric::AntiEntropy(count).to_string(), meaning.into())
}

fn free_parts() -> Section {
    let entries = vec![
        values_of(MetricOp::ALL),
        values_of(Stat::ALL),
        values_of(LoadKind::ALL),
        values_of(FailureReason::ALL),
        values_of(&LossCause::in_files()),
        values_of(SessionGuarantee::ALL),
        values_of(VisibilityQuantile::ALL),
        values_of(MessageClass::ALL),
        values_of(LevelSide::ALL),
        values_of(LevelName::ALL),
        values_of(RiskKind::ALL),
        ("<mark>".into(), "a name from `list --marks`".into()),
        ("T, K".into(), "a time such as 10ms; a number of versions".into()),
    ];
    Section { heading: "The free parts of these names".into(), entries }
}

fn values_of<Part: PathPart>(values: &[Part]) -> (String, String) {
    let words = Vec::from_iter(values.iter().map(Part::text));
    (Part::PLACE.into(), words.join(", "))
}
