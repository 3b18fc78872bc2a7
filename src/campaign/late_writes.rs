//! Exempts runs with [late writes](Threat::OF_LATE_WRITES) from the properties that such writes can violate.
//!
//! Nearly every write can time out, so these properties are not guaranteed. But most runs have no late write, and
//! `"all"` still asserts the properties in those runs.

use super::facts::{Facts, JudgedRun};
use crate::check::assumptions::Threat;
use crate::check::expectation::{Expectation, Query, Subject};
use crate::check::judge::Violations;
use crate::check::{self, Finding, Judgement, Property, Runs};
use crate::cluster::config::RunConfig;
use crate::measure::MetricValue;
use crate::version::Scheme;

/// Whether a run had a late write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LateWrite {
    None,
    Some,
    /// Plain vector clocks let it do more harm.
    WithVectorClocks,
}

impl LateWrite {
    pub(super) fn in_run(config: &RunConfig, violations: Option<&Violations>) -> LateWrite {
        match (violations.is_some_and(Violations::has_late_write), config.node.versioning.scheme) {
            (false, _) => LateWrite::None,
            (true, Scheme::VectorClock { .. }) => LateWrite::WithVectorClocks,
            (true, Scheme::Dotted | Scheme::LastWriteWins) => LateWrite::Some,
        }
    }

    /// Whether `"all"` skips `property` in such a run.
    pub fn excuses(self, property: Property) -> bool {
        let acted: &[Threat] = match self {
            LateWrite::None => return false,
            LateWrite::Some => &[Threat::WritesAbandoned, Threat::CoordinatedTwice],
            LateWrite::WithVectorClocks => &Threat::OF_LATE_WRITES,
        };
        property.threats().any(|threat| acted.contains(&threat))
    }
}

pub(super) fn is_all(expectation: &Expectation) -> bool {
    matches!(expectation.subject, Subject::Property { is_all: true, .. })
}

/// Judges `"all"` in each of its settings, without the properties that a run is excused from.
pub(super) fn judge_all(expectation: &Expectation, runs: &dyn Runs) -> Vec<Judgement> {
    check::evaluate(std::slice::from_ref(expectation), &Excused(runs))
}

struct Excused<'a>(&'a dyn Runs);

impl Runs for Excused<'_> {
    fn seeds(&self, setting: u32) -> u32 {
        self.0.seeds(setting)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        self.0.value(setting, seed, query)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> Finding {
        let (finding, run) = (self.0.finding(setting, seed, property), JudgedRun { runs: self.0, setting, seed });
        if finding != Finding::Held && run.late_write().excuses(property) { Finding::Held } else { finding }
    }
}
