//! The loss of writes that were acknowledged while some of their owners were down (`docs/methods/nines.md`).
//!
//! Such a loss has three steps. Some owners are `down`, at least one of them with its data. The others take a write, and a
//! `first` failure destroys some of them. Before that is repaired, the `rest` lose their disks.
//! An owner that returns meanwhile is no help, since its hint may have been on the first disk.

use std::collections::BTreeMap;

use super::covers::{Covers, FailingDomain, Form, Width, choose};
use super::episode::mean;
use super::model::Model;
use super::repairs::{Repairs, Until};
use crate::kernel::math;
use crate::measure::metrics::RiskKind;
use crate::protocol::config::Quorum;
use crate::protocol::level::Quota;
use crate::scenario::build::failures::{FailureClass, YEAR, domains};
use crate::scenario::spec::FailureDomain;

/// The maximum number of ways to split covers into the three steps, which limits the running time.
const SPLITS_MAX: usize = 1 << 20;

/// The numbers of nodes, racks and regions, in that order.
type Counts = [u32; 3];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Steps {
    down: Counts,
    /// The first failure: one part, or the nodes that one burst hits. `None` stands for any disk, namely that of the
    /// coordinator which holds the only hint.
    first: Option<(Width, u32)>,
    rest: Counts,
    /// Whether the `rest` alone still meet the write level. If so, they accept further writes, whose loss is counted by
    /// other steps that have the first failure in `down`. These steps then count only the losses in which an owner
    /// returns before the next failure.
    rest_meet_level: bool,
}

/// The ways in which a setting can lose a write that not all owners have.
pub struct ShortWrites {
    /// The failure classes that leave some nodes running, each with its domains.
    classes: Vec<(FailureClass, Vec<Vec<usize>>)>,
    /// For each sequence of steps, the number of ways in which it can occur.
    ways: BTreeMap<Steps, f64>,
    /// Whether the counts may include ways that cannot occur.
    pub is_upper_bound: bool,
}

/// The expected numbers of losses per year.
pub struct Losses {
    pub all: f64,
    /// The losses that need several disk-destroying failures, and therefore depend on the repair time.
    pub during_repairs: f64,
}

/// Decides whether a set of running owners is enough to accept some client's write.
struct Acceptance<'a> {
    levels: Vec<&'a [Quota]>,
    /// Whether stand-ins hold the missing copies. In that case the copies are lost together only if they share a rack
    /// or region.
    has_stand_ins: bool,
}

impl ShortWrites {
    /// `None` if there are too many ways.
    pub fn new(model: &Model<'_>, classes: &[FailureClass]) -> Option<ShortWrites> {
        let classes = classes.iter().map(|class| (class.clone(), domains(&model.name_table, class.failure_domain)));
        let classes: Vec<_> = classes.filter(|(class, all)| width(class) == Width::Node || all.len() > 1).collect();
        let mut short = ShortWrites { classes, ways: BTreeMap::new(), is_upper_bound: false };
        if short.classes.iter().all(|(class, _)| class.loses_disks) {
            return Some(short);
        }
        let members = model.ranges.members.len();
        let copies = model.ranges.copies();
        let shared = || short.classes.iter().filter(|(class, _)| width(class) != Width::Node);
        let largest = shared().flat_map(|(_, domains)| domains).map(Vec::len).max().unwrap_or(0);
        let cases = model.quorums.cases(RiskKind::Writes);
        let has_stand_ins = model.ranges.has_stand_ins && cases.iter().any(|case| case.quorum == Quorum::Sloppy);
        // A single stand-in, or one rack of them, can be down as well.
        let are_plenty = members >= copies + largest.max(2);
        short.is_upper_bound = has_stand_ins && (!are_plenty || shared().any(|(class, _)| class.loses_disks));
        let counted = cases.iter().filter(|case| case.quorum == Quorum::Strict || !are_plenty);
        let acceptance =
            Acceptance { levels: counted.flat_map(|case| &case.levels).map(Vec::as_slice).collect(), has_stand_ins };

        let has_regions = acceptance.levels.iter().copied().flatten().any(|quota| quota.region.is_some());
        let covers = Covers::count(&model.ranges, &short.parts(model, has_regions))?;
        short.is_upper_bound |= covers.are_upper_bounds;
        let mut splits = 0;
        for (form, count) in &covers.counts {
            short.add(form, *count, &acceptance, &mut splits)?;
        }
        Some(short)
    }

    /// For each node, the failure domains that contain it and can fail, widest first.
    fn parts(&self, model: &Model<'_>, has_regions: bool) -> Vec<Vec<FailingDomain>> {
        let mut parts = vec![Vec::new(); model.ranges.owned.len()];
        for (width, failure_domain) in [
            (Width::Region, FailureDomain::Region),
            (Width::Rack, FailureDomain::Rack),
            (Width::Node, FailureDomain::Node),
        ] {
            let can_fail = self.classes.iter().any(|(class, _)| self::width(class) == width);
            if can_fail {
                for domain in &domains(&model.name_table, failure_domain) {
                    let region = if has_regions { model.quorums.regions[domain[0]] } else { 0 };
                    for &node in domain {
                        parts[node].push(FailingDomain { width, region, name: domain[0] });
                    }
                }
            }
        }
        parts
    }

    /// Adds the ways in which the parts of `count` covers of this form can be split into the three steps.
    fn add(&mut self, form: &Form, count: f64, acceptance: &Acceptance<'_>, splits: &mut usize) -> Option<()> {
        let all = vec![true; form.parts.len()];
        if acceptance.levels.iter().any(|quotas| quotas.is_empty()) {
            *self
                .ways
                .entry(Steps { down: counts_by_width(form, &all), first: None, rest: [0; 3], rest_meet_level: false })
                .or_insert(0.0) += count;
        }
        for (holders, ways) in subsets(form, &all) {
            if holders == all || !acceptance.is_met(form, &holders) {
                continue;
            }
            let down: Vec<bool> = difference(&all, &holders);
            for (first, first_ways) in subsets(form, &holders) {
                *splits += 1;
                let first_part = match counts_by_width(form, &first) {
                    [nodes, 0, 0] if nodes > 0 => (Width::Node, nodes),
                    [0, 1, 0] => (Width::Rack, 1),
                    [0, 0, 1] => (Width::Region, 1),
                    _ => continue,
                };
                let rest: Vec<bool> = difference(&holders, &first);
                let rest_meet_level = acceptance.is_met(form, &rest);
                let steps = Steps {
                    down: counts_by_width(form, &down),
                    first: Some(first_part),
                    rest: counts_by_width(form, &rest),
                    rest_meet_level,
                };
                *self.ways.entry(steps).or_insert(0.0) += count * ways * first_ways;
            }
            if *splits > SPLITS_MAX {
                return None;
            }
        }
        Some(())
    }

    /// Whether any write can be acknowledged with fewer copies than owners.
    pub fn can_happen(&self) -> bool {
        !self.ways.is_empty()
    }

    /// The expected losses per year. `lag` is the nanoseconds that a returned owner needs to catch up, and `without`
    /// names a failure class to ignore.
    pub fn per_year(&self, repairs: &Repairs, lag: f64, without: Option<&str>) -> Losses {
        let mut all = FailureRates(Vec::new());
        let mut lost = FailureRates(Vec::new());
        let mut disk_rates = Vec::new();
        for (class, domains) in self.classes.iter().filter(|(class, _)| Some(class.name.as_str()) != without) {
            let law = FailureRate {
                width: width(class),
                burst: if let FailureDomain::Burst(chance) = class.failure_domain { Some(chance) } else { None },
                rate: class.rate,
                lasts: mean(domains.iter().map(|domain| repairs.down_for(class, domain, Until::Set))),
            };
            if class.loses_disks {
                lost.0.push(law);
                disk_rates.push(class.rate * domains.len() as f64);
            }
            all.0.push(law);
        }
        let of_any_disk: f64 = disk_rates.iter().sum();

        let rate = |(steps, ways): (&Steps, &f64)| {
            // Exclude overlaps in which all down nodes lost their disks: those also lose older data, and are counted as
            // such.
            let [with_outages, with_none] = [&all, &lost].map(|laws| laws.together(steps.down));
            let begins = (with_outages.rate - with_none.rate).max(0.0);
            let behind = (with_outages.time - with_none.time).max(0.0) + lag * begins;
            let returns = |window: f64| if behind > 0.0 { begins * window / (behind + begins * window) } else { 0.0 };
            let counted = |window: f64| if steps.rest_meet_level { returns(window) } else { 1.0 };
            ways * behind * steps.first.map_or(of_any_disk, |first| lost.rate_of_sequence(first, steps.rest, &counted))
        };
        // Each loss ends with a failure that destroys a disk.
        let per_year = |rate: f64| rate.min(of_any_disk) * YEAR.0 as f64;
        Losses {
            all: per_year(self.ways.iter().map(rate).sum()),
            during_repairs: per_year(self.ways.iter().filter(|(steps, _)| steps.rest != [0; 3]).map(rate).sum()),
        }
    }
}

impl Acceptance<'_> {
    fn is_met(&self, form: &Form, running: &[bool]) -> bool {
        let running = || (0..running.len()).filter(|&at| running[at]);
        let meets = |owners: &Vec<u32>, quotas: &[Quota]| {
            quotas.iter().all(|quota| {
                let counted = running().filter(|&at| quota.region.is_none_or(|region| region == form.parts[at].1));
                counted.map(|at| owners[at]).sum::<u32>() >= quota.count
            })
        };
        let is_level_met = form.owners.iter().any(|owners| self.levels.iter().any(|quotas| meets(owners, quotas)));
        running().any(|at| is_level_met || self.has_stand_ins && form.parts[at].0 != Width::Node)
    }
}

/// Enumerates the subsets of the parts selected by `among`. The nodes of a region are interchangeable, so subsets with
/// equally many of them are returned once, with their multiplicity.
fn subsets(form: &Form, among: &[bool]) -> Vec<(Vec<bool>, f64)> {
    let indices: Vec<usize> = (0..among.len()).filter(|&at| among[at]).collect();
    let mut all = vec![(vec![false; among.len()], 1.0)];
    for alike in indices.chunk_by(|left, right| are_interchangeable(form, left, right)) {
        let with = |(chosen, ways): &(Vec<bool>, f64), count: usize| {
            let mut chosen = chosen.clone();
            for &at in &alike[..count] {
                chosen[at] = true;
            }
            (chosen, ways * choose(alike.len(), count))
        };
        all = all.iter().flat_map(|begun| (0..=alike.len()).map(move |count| with(begun, count))).collect();
    }
    all
}

fn are_interchangeable(form: &Form, left: &usize, right: &usize) -> bool {
    form.parts[*left] == form.parts[*right]
        && form.parts[*left].0 == Width::Node
        && form.owners.iter().all(|owners| owners[*left] == owners[*right])
}

fn width(class: &FailureClass) -> Width {
    match class.failure_domain {
        FailureDomain::Node | FailureDomain::Burst(_) => Width::Node,
        FailureDomain::Rack => Width::Rack,
        FailureDomain::Region => Width::Region,
    }
}

/// How often a failure class takes down an average part, and for how long.
#[derive(Clone, Copy)]
struct FailureRate {
    width: Width,
    /// For a burst, the probability that it hits a given node.
    burst: Option<f64>,
    rate: f64,
    lasts: f64,
}

struct FailureRates(Vec<FailureRate>);

/// Statistics of several parts being down at the same time.
#[derive(Clone, Copy)]
struct Overlap {
    /// The share of time in which all the parts are down.
    time: f64,
    /// How often such an overlap begins, per nanosecond.
    rate: f64,
}

impl FailureRates {
    /// The overlap of `counts` parts while a burst holds each node down with probability `hit`.
    fn during(&self, counts: Counts, hit: f64) -> Overlap {
        let mut all = Overlap { time: 1.0, rate: 0.0 };
        for (width, count) in [Width::Node, Width::Rack, Width::Region].into_iter().zip(counts) {
            let matching = || self.0.iter().filter(|law| law.width == width && law.burst.is_none());
            let up = if width == Width::Node { 1.0 - hit } else { 1.0 };
            let odds: f64 = matching().map(|law| law.rate * law.lasts).sum();
            let time = (odds + (1.0 - up)) / (1.0 + odds);
            let rate = matching().map(|law| law.rate).sum::<f64>() * up / (1.0 + odds);
            for _ in 0..count {
                all = Overlap { time: all.time * time, rate: all.rate * time + all.time * rate };
            }
        }
        all
    }

    /// The overlap of `counts` parts, assuming at most one burst at a time.
    fn together(&self, counts: Counts) -> Overlap {
        let without_bursts = self.during(counts, 0.0);
        self.0.iter().filter_map(|law| Some((law, self.during(counts, law.burst?)))).fold(
            without_bursts,
            |all, (law, hit)| {
                let load = law.rate * law.lasts;
                let more = hit.time - without_bursts.time;
                let rate = all.rate + law.rate * more + load * (hit.rate - without_bursts.rate).max(0.0);
                Overlap { time: all.time + load * more, rate }
            },
        )
    }

    /// How often `count` parts of this width fail at once, and the `rest` fail before any of them is back. `counted`
    /// maps the time for which the first parts stay down to the share of these events that counts.
    fn rate_of_sequence(&self, (width, count): (Width, u32), rest: Counts, counted: &dyn Fn(f64) -> f64) -> f64 {
        let without_bursts = self.during(rest, 0.0);
        let all = self.together(rest);
        let others = f64::from(rest.iter().sum::<u32>());
        let follows = |window: f64| {
            // The rest take a while to fail one by one. This is exact for equal times, and for exponential ones up to two parts.
            let gathering = if without_bursts.rate > 0.0 {
                (others - 1.0) * others * without_bursts.time / without_bursts.rate
            } else {
                0.0
            };
            let one_by_one = if window > 0.0 { without_bursts.rate * window / (window + gathering) } else { 0.0 };
            if others == 0.0 { 1.0 } else { (window * (one_by_one + all.rate - without_bursts.rate)).min(1.0) }
        };
        let of_law = |law: &FailureRate| {
            let chance = law.burst.map_or(f64::from(count == 1), |chance| math::pow(chance, count.into()));
            law.rate * chance * follows(law.lasts) * counted(law.lasts)
        };
        self.0.iter().filter(|law| law.width == width).map(of_law).sum()
    }
}

fn difference(these: &[bool], those: &[bool]) -> Vec<bool> {
    these.iter().zip(those).map(|(left, right)| *left && !right).collect()
}

/// How many of the chosen parts are nodes, racks and regions.
fn counts_by_width(form: &Form, chosen: &[bool]) -> [u32; 3] {
    let of = |width| (0..chosen.len()).filter(|&at| chosen[at] && form.parts[at].0 == width).count() as u32;
    [Width::Node, Width::Rack, Width::Region].map(of)
}
