//! The metric catalogue: all metric names grouped by subject, for users to browse.

use super::path_parts::PathPart;
use super::{
    AntiEntropyCount, AntiEntropyTotal, FailureReason, HintCount, HintTotal, LevelName, LevelSide, LoadKind, LossCause,
    MessageClass, Metric, MetricOp, RiskKind, SessionGuarantee, Stat, Topic, VisibilityQuantile,
};

/// The catalogue section that a metric belongs to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Subject {
    Mechanism(Topic),
    Operations,
    Consistency,
    Durability,
    Resources,
    Simulation,
}

/// A section of the catalogue.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Section {
    /// The title of the section.
    pub heading: String,
    /// Pairs of name and one-line description.
    pub entries: Vec<(String, String)>,
}

/// Returns a section per topic and per other subject, followed by a legend of the path placeholders.
pub fn catalogue() -> Vec<Section> {
    use Subject::*;
    let topics = Topic::ALL.iter().copied().map(Mechanism);
    let subjects = topics.chain([Operations, Consistency, Durability, Resources, Simulation]);
    let mut sections: Vec<_> = subjects.map(Subject::section).collect();
    sections.push(placeholder_section());
    sections
}

impl Subject {
    fn heading(self) -> String {
        match self {
            Subject::Mechanism(topic) => format!("{}: {}", topic.names().join(", "), topic.title()),
            Subject::Operations => "Operations".into(),
            Subject::Consistency => format!("{}: Staleness and consistency", Topic::Staleness.names().join(", ")),
            Subject::Durability => "Durability and recovery".into(),
            Subject::Resources => "Resources".into(),
            Subject::Simulation => "Faults and simulation".into(),
        }
    }

    fn section(self) -> Section {
        let mut entries = Vec::new();
        for ((path, _, description), subject) in Metric::rows().into_iter().zip(Metric::subjects()) {
            if subject != self {
                continue;
            }
            // These rows cover unrelated counters, so describe each counter separately.
            match path.as_str() {
                "hints.<what>" => entries.extend(HintCount::ALL.iter().copied().map(hint_entry)),
                "anti_entropy.<what>" => entries.extend(AntiEntropyCount::ALL.iter().copied().map(anti_entropy_entry)),
                "hints.total.<what>" => {
                    entries.extend(
                        HintTotal::ALL.iter().map(|total| total_entry(Metric::HintsTotal(*total), total.count())),
                    );
                }
                "anti_entropy.total.<what>" => {
                    let totals = AntiEntropyTotal::ALL.iter();
                    entries.extend(totals.map(|total| total_entry(Metric::AntiEntropyTotal(*total), total.count())));
                }
                _ => entries.push((path, description.into())),
            }
        }
        entries.sort_by_key(|(path, _)| path.clone());
        Section { heading: self.heading(), entries }
    }
}

fn total_entry(total: Metric, count: Metric) -> (String, String) {
    (total.to_string(), format!("Like `{count}`, but including the `settle` period."))
}

fn hint_entry(count: HintCount) -> (String, String) {
    let description = match count {
        HintCount::Created => "Hints stored for client writes or by read repair.",
        HintCount::Delivered => "Hints delivered to their target replica and acknowledged.",
        HintCount::Expired => "Hints discarded because they expired or their target replica left the ring.",
        HintCount::Dropped => "Hints that were not stored because the hint store was full.",
        HintCount::Lost => "Hints lost in a disk failure or a crash.",
        HintCount::Duplicated => "Delivered hints whose write the owner already had.",
        HintCount::Pending => "Hints still stored at the end of the window.",
    };
    (Metric::Hints(count).to_string(), description.into())
}

fn anti_entropy_entry(count: AntiEntropyCount) -> (String, String) {
    let description = match count {
        AntiEntropyCount::Rounds => "Anti-entropy exchanges started.",
        AntiEntropyCount::Hashes => "Merkle tree hashes compared, excluding the roots.",
        AntiEntropyCount::Keys => "Keys sent by anti-entropy.",
        AntiEntropyCount::TreesRebuilt => "Merkle trees rebuilt because their range changed.",
    };
    (Metric::AntiEntropy(count).to_string(), description.into())
}

fn placeholder_section() -> Section {
    let entries = vec![
        placeholder_entry(MetricOp::ALL),
        placeholder_entry(Stat::ALL),
        placeholder_entry(LoadKind::ALL),
        placeholder_entry(FailureReason::ALL),
        placeholder_entry(&LossCause::in_files()),
        placeholder_entry(SessionGuarantee::ALL),
        placeholder_entry(VisibilityQuantile::ALL),
        placeholder_entry(MessageClass::ALL),
        placeholder_entry(LevelSide::ALL),
        placeholder_entry(LevelName::ALL),
        placeholder_entry(RiskKind::ALL),
        ("<mark>".into(), "a rare state that runs count; see `list --marks`".into()),
        ("<name>".into(), "the name of your function".into()),
        ("T, K".into(), "T is a duration such as 10ms; K is a number of versions".into()),
    ];
    Section { heading: "Placeholders in metric names".into(), entries }
}

fn placeholder_entry<Part: PathPart>(values: &[Part]) -> (String, String) {
    let names: Vec<_> = values.iter().map(Part::text).collect();
    (Part::PLACE.into(), names.join(", "))
}
