//! The results of a setting, and which of them can be trusted.

use super::Goal;
use super::episode::Harm;
use super::forcing::{FAILURES_MAX, REPAIRS_MAX};
use super::series::{EFFECTIVE_MIN, Series};
use crate::campaign::Status;
use crate::kernel::math;
use crate::kernel::time::Span;
use crate::scenario::build::failures::YEAR;
use crate::scenario::spec::Spec;

/// A small probability or share, with its 95 % interval.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct Risk {
    /// The estimate.
    pub value: f64,
    /// The lower end of the interval.
    pub low: f64,
    /// The upper end of the interval.
    pub high: f64,
}

impl Risk {
    /// The estimate as nines: 3 for 0.001.
    pub fn nines(&self) -> f64 {
        nines(self.value)
    }

    /// The interval of the nines, the lower end first.
    pub fn nines_interval(&self) -> (f64, f64) {
        (nines(self.high), nines(self.low))
    }

    /// Half of the interval, as a share of the estimate.
    pub fn precision(&self) -> f64 {
        (self.high - self.low) / 2.0 / self.value
    }
}

fn nines(share: f64) -> f64 {
    // The subtraction avoids a negative zero.
    0.0 - math::log10(share)
}

/// What is known of a harm.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Finding {
    /// It cannot happen: no disk fails, or writes need no owner.
    Impossible,
    /// The estimate cannot be trusted.
    Inconclusive,
    /// It can.
    Known(Risk),
}

/// The results of one setting.
#[derive(Clone, Debug)]
pub struct Row {
    /// The number of the setting.
    pub setting: u32,
    /// Each axis with its value here.
    pub values: Vec<(String, String)>,
    /// Indexed by [`Harm`].
    pub findings: [Finding; 4],
    /// Episodes with a loss in a year.
    pub losses_per_year: Option<f64>,
    /// The mean share of the data that such an episode loses.
    pub loss_size: Option<f64>,
    /// The bytes of one copy of all data; 0 if the scenario does not say.
    pub data: f64,
    /// The mean time from the failure of a disk until all copies are restored.
    pub repair_time: Option<Span>,
    /// The episodes that the estimates come from.
    pub episodes: u64,
    /// Those of them that were cut.
    pub unfinished: u64,
    /// The smallest effective sample size of a harm.
    pub effective: f64,
    /// The mean weight that is farthest from 1, and its standard error.
    pub mean_weight: Option<(f64, f64)>,
    /// The real seconds that a simulated second stands for.
    pub time_scale: f64,
    /// Why findings are inconclusive.
    pub doubts: Vec<String>,
    /// What else a reader should know.
    pub notes: Vec<String>,
    /// The likeliest loss as a scenario.
    pub story: Option<Spec>,
}

impl Default for Row {
    /// Before the first episode.
    fn default() -> Row {
        Row {
            setting: 0,
            values: Vec::new(),
            findings: [Finding::Impossible; 4],
            losses_per_year: None,
            loss_size: None,
            data: 0.0,
            repair_time: None,
            episodes: 0,
            unfinished: 0,
            effective: f64::INFINITY,
            mean_weight: None,
            time_scale: 1.0,
            doubts: Vec::new(),
            notes: Vec::new(),
            story: None,
        }
    }
}

impl Row {
    /// Inconclusive if some estimate cannot be trusted.
    pub fn status(&self) -> Status {
        if self.doubts.is_empty() { Status::Passed } else { Status::Inconclusive }
    }

    pub fn worst_status(rows: &[Row]) -> Status {
        rows.iter().map(Row::status).fold(Status::Passed, Status::max)
    }

    /// The estimate of a harm, if there is one that can be trusted.
    pub fn risk(&self, harm: Harm) -> Option<Risk> {
        match self.findings[harm as usize] {
            Finding::Known(risk) => Some(risk),
            Finding::Impossible | Finding::Inconclusive => None,
        }
    }

    /// Takes what a series has found.
    pub(super) fn add(&mut self, series: &Series, goal: &Goal) {
        self.episodes += series.episodes;
        self.unfinished += series.unfinished;
        series.harms.iter().for_each(|&harm| self.findings[harm as usize] = Finding::Inconclusive);
        let count = series.episodes;
        if series.unfinished > 0 {
            self.effective = 0.0;
            return self.doubts.push(format!(
                "{} of {count} episodes did not end within {REPAIRS_MAX} repair times or {FAILURES_MAX} failures: repairs \
                 stall, or nodes fail faster than they are repaired",
                series.unfinished
            ));
        }
        let (mean, error) = series.mean_weight();
        if self.mean_weight.is_none_or(|(other, _)| (mean - 1.0).abs() > (other - 1.0).abs()) {
            self.mean_weight = Some((mean, error));
        }
        let (mut unseen, mut uneven, mut rough) = (Vec::new(), Vec::new(), false);
        for &harm in &series.harms {
            let rate = series.rate(harm);
            self.effective = self.effective.min(rate.map_or(0.0, |rate| rate.effective));
            match rate {
                None => unseen.push(harm.words()),
                Some(rate) if rate.effective < EFFECTIVE_MIN => uneven.push(harm.words()),
                Some(rate) if series.has_fair_weights() => {
                    rough |= rate.error > goal.precision;
                    let [value, low, high] =
                        [1.0, 1.0 - rate.error, 1.0 + rate.error].map(|times| self.risk_of(harm, rate.value * times));
                    self.findings[harm as usize] = Finding::Known(Risk { value, low, high });
                }
                Some(_) => {}
            }
        }
        let more = "a larger --budget may help";
        if !series.has_fair_weights() {
            self.doubts.push(format!("the weights are too uneven: their mean is {mean:.2} instead of 1; {more}"));
        }
        if !unseen.is_empty() {
            self.doubts.push(format!("{}: none seen in {count} episodes; {more}", unseen.join(", ")));
        }
        if !uneven.is_empty() {
            self.doubts.push(format!(
                "{}: too few episodes or too uneven weights, the effective sample size is below {EFFECTIVE_MIN}; {more}",
                uneven.join(", ")
            ));
        }
        let note = "the budget was spent before the precision was reached".to_string();
        if rough && !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// The risk that follows from a rate in scaled time.
    fn risk_of(&self, harm: Harm, rate: f64) -> f64 {
        match harm {
            Harm::Loss | Harm::LostShare => -math::exp_m1(-self.per_year(rate)),
            Harm::Reads | Harm::Writes => rate.min(1.0),
        }
    }

    pub(super) fn per_year(&self, rate: f64) -> f64 {
        rate / self.time_scale * YEAR.0 as f64
    }
}
