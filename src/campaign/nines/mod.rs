//! Durability and availability by importance sampling (`docs/methods/nines.md`).
//!
//! Only episodes are simulated: from a first failure until all copies are restored, with further failures forced and
//! weighted. `forcing` draws them, `model` lets the protocol repair them, `episode` counts the harm, and `series`
//! turns that into rates.

mod episode;
mod forcing;
mod model;
mod quorums;
mod ranges;
mod row;
mod series;
mod story;
#[cfg(test)]
mod tests;

use std::ops::Range;

use crate::campaign::abort::Abort;
use crate::kernel::dist::Dist;
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::time::Span;
use crate::protocol::config::Quorum;
use crate::scenario::Setting;
use crate::scenario::build::failures::{Failure, FailureClass, FailureKind};
use crate::scenario::decode::defaults;
use crate::scenario::files::Files;
use crate::scenario::input_error::InputError;
use crate::scenario::spec::{Failures, Storage};
pub use episode::{Episode, Harm};
use forcing::{Aim, Draw, Forcing, REPAIRS_MAX, START};
use model::Model;
use quorums::Quorums;
pub use row::{Finding, Risk, Row};
use series::Series;

/// A scaled repair lasts so many nanoseconds divided by the precision: 300 s at 20 %. The protocol's timers add a few
/// seconds to it.
const SCALED_REPAIR: f64 = 60e9;
/// Episodes with one failure that measure the time of copying.
const PILOTS: u64 = 8;
/// The streams of episodes lie beyond those of `chaos` and of the failures of runs.
const STREAMS: u64 = 1 << 60;
/// The most episodes for one setting.
pub const BUDGET_MAX: u64 = 1 << 32;

/// How long to run.
#[derive(Clone, Copy, Debug)]
pub struct Goal {
    /// Half of the 95 % interval, as a share of the value.
    pub precision: f64,
    /// The most episodes for a setting.
    pub budget: u64,
    /// Draws the ring and the episodes.
    pub seed: u64,
}

/// Whoever simulates episodes.
pub trait Runner: Sync {
    /// The episodes of these numbers, in order.
    ///
    /// # Errors
    /// The work was given up.
    fn run(&self, numbers: Range<u64>, episode: &(dyn Fn(u64) -> Episode + Sync)) -> Result<Vec<Episode>, Abort>;

    /// Whether to cut the episodes in progress, since the work is given up.
    fn is_stopped(&self) -> bool;
}

/// A setting that is ready for its episodes.
pub struct Experiment<'a> {
    setting: &'a Setting,
    model: Model<'a>,
    /// In real time.
    classes: Vec<FailureClass>,
    goal: Goal,
}

/// How much faster than real time episodes go.
struct TimeScale {
    factor: f64,
    /// The mean time of copying in this scale.
    copy_time: f64,
}

impl<'a> Experiment<'a> {
    /// Checks a setting.
    ///
    /// # Errors
    /// It has no failure rates, or something that cannot be judged.
    pub fn new(setting: &'a Setting, files: &'a Files, goal: Goal) -> Result<Experiment<'a>, InputError> {
        let Some(failures) = &setting.spec.failures else {
            let example = r#""failures": {"disk": {"afr": 0.02, "replaced_after": "4h"}}"#;
            return Err(InputError::new(format!("`nines` needs failure rates, such as {example}")));
        };
        let classes = FailureClass::all(failures, files)?;
        if let Some(class) = classes.iter().find(|class| !class.down_for.mean().is_finite()) {
            let field = if class.kind == FailureKind::Disk { "disk.replaced_after" } else { "machine.back_after" };
            let error = InputError::new("`nines` needs a distribution with a finite mean");
            return Err(error.field(format!("failures.{field}")));
        }
        Ok(Experiment { setting, model: Model::new(&setting.spec, goal.seed, files)?, classes, goal })
    }

    /// Runs the episodes.
    ///
    /// # Errors
    /// Those of the runner.
    pub fn run(&self, runner: &dyn Runner) -> Result<Row, Abort> {
        let mut row = self.empty_row();
        let Some(TimeScale { factor, copy_time }) = self.calibrate(runner)? else {
            (row.findings, row.effective) = ([Finding::Inconclusive; 4], 0.0);
            row.doubts.push(self.why_never_restored());
            return Ok(row);
        };
        row.time_scale = factor;
        let scaled = |class: &FailureClass| FailureClass {
            kind: class.kind,
            rate: class.rate * factor,
            down_for: Dist::Scaled { by: 1.0 / factor, of: Box::new(class.down_for.clone()) },
        };
        let (classes, spec) = (self.classes.iter().map(scaled).collect::<Vec<_>>(), self.model.scaled(factor));
        let aims = aims(&classes, self.model.ranges.copies(), &self.model.quorums);
        let budget = self.goal.budget.div_ceil(aims.len() as u64);
        for (number, (aim, harms)) in (1..).zip(aims) {
            let forcing = Forcing { ranges: &self.model.ranges, classes: &classes, copy_time, aim };
            let episode = |episode: u64| {
                let mut stream = self.stream(number, episode);
                let seed = stream.bits();
                self.model.episode(&spec, &forcing.draw(&mut stream), seed, &|| runner.is_stopped())
            };
            let mut series = Series::new(harms, forcing.total_rate());
            let left = self.goal.budget - row.episodes;
            series.run(self.goal.precision, budget.min(left), |numbers| runner.run(numbers, &episode))?;
            row.add(&series, &self.goal);
            if harms.contains(&Harm::Loss) {
                let known = |harm| series.rate(harm).filter(|_| row.risk(harm).is_some()).map(|rate| rate.value);
                let (losses, shares) = (known(Harm::Loss), known(Harm::LostShare));
                row.losses_per_year = losses.map(|rate| row.per_year(rate));
                row.loss_size = losses.zip(shares).map(|(losses, shares)| shares / losses);
                let repair_time = series.repair_time().filter(|_| losses.is_some());
                row.repair_time = repair_time.map(|time| Span((time * factor) as u64));
                row.story = series.likeliest_loss().map(|loss| story::story(&self.model, loss, factor));
            }
        }
        Ok(row)
    }

    /// The draws of an episode; series 0 is that of the pilots.
    fn stream(&self, series: u64, episode: u64) -> Stream {
        Stream::new(self.goal.seed, Purpose::Chaos, STREAMS | series << 40 | episode)
    }

    /// Finds the time scale. `None` if the copies of a single disk are not restored.
    fn calibrate(&self, runner: &dyn Runner) -> Result<Option<TimeScale>, Abort> {
        let Some(disk) = self.classes.iter().find(|class| class.kind == FailureKind::Disk) else {
            return Ok(Some(TimeScale { factor: 1.0, copy_time: 0.0 }));
        };
        let factor_for =
            |copy: f64| ((disk.down_for.mean() + copy) * self.goal.precision / SCALED_REPAIR).round().max(1.0);
        let (guess, members) = (self.model.guessed_copy_time(), &self.model.ranges.members);
        let mut factor = factor_for(guess);
        loop {
            // The protocol's own timers get ten minutes.
            let horizon = Span((2.0 * REPAIRS_MAX * guess / factor + 600e9).min(Span::MAX.0 as f64 / 2.0) as u64);
            let spec = self.model.scaled(factor);
            let pilots = runner.run(0..PILOTS, &|number| {
                let node = members[number as usize * members.len() / PILOTS as usize];
                let draw =
                    Draw::single(Failure { at: START, node, kind: FailureKind::Disk, down_for: Span(1) }, horizon);
                self.model.episode(&spec, &draw, self.stream(0, number).bits(), &|| runner.is_stopped())
            })?;
            let Some(total) = pilots.iter().map(|pilot| pilot.length).sum::<Option<f64>>() else { return Ok(None) };
            let copy_time = total / PILOTS as f64;
            // Many sources copy faster than the guess, which leaves the scaled repair too short.
            let better = factor_for(copy_time * factor);
            if better * 1.25 >= factor {
                return Ok(Some(TimeScale { factor, copy_time }));
            }
            factor = better;
        }
    }

    fn why_never_restored(&self) -> String {
        let needs = match self.setting.spec.failures.as_ref().is_some_and(Failures::replaces) {
            true => "a replacement needs `cluster.membership.gossip_every`",
            false => "an empty node needs `cluster.anti_entropy.every`",
        };
        format!("an episode with a single failure did not end: its copies were not restored; {needs}")
    }

    fn empty_row(&self) -> Row {
        let values = self.setting.values.iter().map(|value| (value.axis.clone(), value.value.label()));
        let data = model::data(&self.setting.spec);
        Row { setting: self.setting.number, values: values.collect(), data, notes: self.notes(), ..Row::default() }
    }

    /// Where the estimate departs from what the scenario says.
    fn notes(&self) -> Vec<String> {
        let (spec, ranges) = (&self.setting.spec, &self.model.ranges);
        let (has_disks, has_data) = (self.classes[0].kind == FailureKind::Disk, model::data(spec) > 0.0);
        let (storage, instant): (&Storage, Storage) = (&spec.cluster.storage, defaults());
        let has_limits = spec.network.bandwidth.0.is_some()
            || spec.network.links.iter().any(|link| link.bandwidth.is_some())
            || (&storage.read, &storage.write) != (&instant.read, &instant.write);
        let mechanism =
            if spec.failures.as_ref().is_some_and(Failures::replaces) { "transfer" } else { "anti_entropy" };
        let unthrottled = format!("without `cluster.{mechanism}.throttle`, copying the data takes no time");
        let has_stand_ins = spec.cluster.replication.quorum == Quorum::Sloppy && ranges.members.len() > ranges.copies();
        let notes = [
            (has_disks && !has_data, "without `failures.data`, copying the data takes no time"),
            (has_disks && has_data && model::throttle(spec).is_none(), unthrottled.as_str()),
            (
                has_disks && has_data && has_limits,
                "only the throttle paces a repair here; bandwidth and the service times of storage do not",
            ),
            (
                has_stand_ins,
                "quorums are counted among a key's owners; with this sloppy quorum stand-ins answer in their place, so \
                 requests succeed but reads may miss data",
            ),
            (
                spec.chaos.is_some() || spec.script.iter().any(|step| step.action.is_fault()),
                "the faults of `script` and `chaos` are left out",
            ),
        ];
        notes.iter().filter(|(applies, _)| *applies).map(|(_, note)| note.to_string()).collect()
    }
}

/// The series of a setting. Failures of machines are usually far more common than those of disks, so episodes that are
/// forced towards an outage would hardly ever lose data.
fn aims(classes: &[FailureClass], copies: usize, quorums: &Quorums) -> Vec<(Aim, &'static [Harm])> {
    let all: &[Harm] = if quorums.writes_can_lack() { &Harm::ALL } else { &Harm::ALL[..3] };
    let loss = Aim { counts_machines: false, depth: copies };
    let outage = (Aim { counts_machines: true, depth: quorums.depth() }, &all[2..]);
    match classes {
        [only] if only.kind == FailureKind::Disk => vec![(loss, all)],
        [_] => vec![outage],
        _ => vec![(loss, &all[..2]), outage],
    }
}
