//! An exact Markov chain of the owners of one range and of the writes that they hold.
//!
//! Clients write whenever the running owners meet the level. A running owner gets a write from another at once, unless one
//! of its holders has lost its disk, and with that perhaps the hints. Then it gets it when the next disk is replaced.

use std::collections::{BTreeMap, BTreeSet};

/// A failure that comes and ends at constant rates, independently of all others.
#[derive(Clone, Copy)]
pub struct Part {
    /// The owners that it takes down, as bits.
    pub owners: u32,
    pub up_for: f64,
    pub down_for: f64,
    pub destroys: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    /// The parts that are down, as bits.
    down: u32,
    /// The holders of each kind of write, and whether it has lost its hints.
    writes: BTreeSet<(u32, bool)>,
}

/// The state after a part has failed or returned, and whether a write is lost by that.
fn turn(parts: &[Part], state: &State, at: usize, is_met: &dyn Fn(u32) -> bool) -> (State, bool) {
    let (part, down) = (parts[at], state.down ^ 1 << at);
    let all = parts.iter().fold(0, |all, part| all | part.owners);
    let running = (0..parts.len()).filter(|at| down >> at & 1 == 1).fold(all, |up, at| up & !parts[at].owners);
    let next = |&(holders, is_unhinted): &(u32, bool)| {
        let (holders, is_unhinted) = match (part.destroys, down >> at & 1 == 1) {
            (true, true) => (holders & !part.owners, is_unhinted || holders & part.owners != 0),
            (true, false) => (holders, false),
            (false, _) => (holders, is_unhinted),
        };
        (if is_unhinted || holders & running == 0 { holders } else { holders | running }, is_unhinted)
    };
    let mut writes: BTreeSet<(u32, bool)> = state.writes.iter().map(next).collect();
    let is_lost = writes.iter().any(|write| write.0 == 0);
    writes.retain(|write| write.0 != 0);
    writes.extend(is_met(running).then_some((running, false)));
    (State { down, writes }, is_lost)
}

/// How often a write is lost in a unit of time. `is_met` says whether some owners are enough for a write.
pub fn losses(parts: &[Part], is_met: &dyn Fn(u32) -> bool) -> f64 {
    let all = parts.iter().fold(0, |all, part| all | part.owners);
    let mut states = vec![State { down: 0, writes: BTreeSet::from([(all, false)]) }];
    let mut numbers = BTreeMap::from([(states[0].clone(), 0)]);
    // By state: where it is entered from and at which rate; the rates at which it is left, and left with a loss.
    let (mut inflows, mut outflows) = (vec![Vec::new()], Vec::new());
    while outflows.len() < states.len() {
        let (from, mut rates) = (outflows.len(), (0.0, 0.0));
        for (at, part) in parts.iter().enumerate() {
            let rate = 1.0 / if states[from].down >> at & 1 == 1 { part.down_for } else { part.up_for };
            let (next, is_lost) = turn(parts, &states[from], at, is_met);
            let to = *numbers.entry(next.clone()).or_insert_with(|| {
                states.push(next);
                inflows.push(Vec::new());
                states.len() - 1
            });
            inflows[to].push((from, rate));
            rates = (rates.0 + rate, rates.1 + if is_lost { rate } else { 0.0 });
        }
        outflows.push(rates);
    }
    // Gauss and Seidel, with the weight 1 for the healthy state. Each round takes in paths with more failures.
    let mut weights = vec![0.0; states.len()];
    weights[0] = 1.0;
    for _ in 0..12 {
        for to in 1..states.len() {
            weights[to] = inflows[to].iter().map(|&(from, rate)| weights[from] * rate).sum::<f64>() / outflows[to].0;
        }
    }
    weights.iter().zip(&outflows).map(|(weight, rates)| weight * rates.1).sum::<f64>() / weights.iter().sum::<f64>()
}
