//! Totals of repair work. Regular counters stop when the workload ends, but much repair happens during `settle`, so
//! totals include that window.

use super::path_parts::{PathPart, part};
use super::{AntiEntropyCount, HintCount, Metric};

part! {
    /// A hint total, by origin or outcome.
    pub enum HintTotal "<what>" {
        ForWrites = "for_writes", ByReadRepair = "by_read_repair", Delivered = "delivered", Replaced = "replaced",
        Expired = "expired", Lost = "lost", Dropped = "dropped", PastWindow = "past_window",
    }
}
part! {
    /// A total of anti-entropy work.
    pub enum AntiEntropyTotal "<what>" {
        Rounds = "rounds", Skipped = "skipped", Hashes = "hashes", Keys = "keys", Unneeded = "unneeded",
    }
}

impl HintTotal {
    pub(super) fn count(self) -> Metric {
        match self {
            HintTotal::ForWrites => Metric::HintsForWrites,
            HintTotal::ByReadRepair => Metric::HintsByReadRepair,
            HintTotal::Delivered => Metric::Hints(HintCount::Delivered),
            HintTotal::Replaced => Metric::HintsReplaced,
            HintTotal::Expired => Metric::Hints(HintCount::Expired),
            HintTotal::Lost => Metric::Hints(HintCount::Lost),
            HintTotal::Dropped => Metric::Hints(HintCount::Dropped),
            HintTotal::PastWindow => Metric::HintsPastWindow,
        }
    }
}

impl AntiEntropyTotal {
    pub(super) fn count(self) -> Metric {
        match self {
            AntiEntropyTotal::Rounds => Metric::AntiEntropy(AntiEntropyCount::Rounds),
            AntiEntropyTotal::Skipped => Metric::AntiEntropySkipped,
            AntiEntropyTotal::Hashes => Metric::AntiEntropy(AntiEntropyCount::Hashes),
            AntiEntropyTotal::Keys => Metric::AntiEntropy(AntiEntropyCount::Keys),
            AntiEntropyTotal::Unneeded => Metric::AntiEntropyUnneeded,
        }
    }
}

impl Metric {
    /// If this is a total, returns the count that it sums over the windows `all` and `settle`.
    pub fn summed_count(&self) -> Option<Metric> {
        match self {
            Metric::HintsTotal(total) => Some(total.count()),
            Metric::AntiEntropyTotal(total) => Some(total.count()),
            Metric::AntiEntropyTotalBytes => Some(Metric::AntiEntropyBytes),
            Metric::ReadRepairTotal => Some(Metric::ReadRepairWrites),
            Metric::ReadRepairTotalToStandIns => Some(Metric::ReadRepairToStandIns),
            _ => None,
        }
    }
}
