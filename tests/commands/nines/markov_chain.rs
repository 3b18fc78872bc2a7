//! An exact Markov chain of one range's owners and the writes that they hold, used as an oracle for `nines`.
//!
//! Clients write whenever the running owners meet the write level. A running owner receives a write from another at
//! once, unless one of the write's holders has lost its disk, and possibly the hints with it. In that case it receives
//! the write when the next disk is replaced.

use std::collections::{BTreeMap, BTreeSet};

/// A component that fails and recovers at constant rates, independently of all others.
#[derive(Clone, Copy)]
pub struct Component {
    /// Bitmask of the owners that its failure takes down.
    pub owners: u32,
    pub mean_uptime: f64,
    pub mean_downtime: f64,
    pub destroys_data: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    /// Bitmask of the components that are down.
    down: u32,
    /// For each group of writes with the same fate, the bitmask of the owners that hold them and whether their hints
    /// are lost.
    writes: BTreeSet<(u32, bool)>,
}

/// Returns the state after component `toggled` fails or recovers, and whether that loses a write.
fn transition(parts: &[Component], state: &State, toggled: usize, is_met: &dyn Fn(u32) -> bool) -> (State, bool) {
    let (part, down) = (parts[toggled], state.down ^ 1 << toggled);
    let all = parts.iter().fold(0, |all, part| all | part.owners);
    let running =
        (0..parts.len()).filter(|index| down >> index & 1 == 1).fold(all, |up, index| up & !parts[index].owners);
    let next = |&(holders, is_unhinted): &(u32, bool)| {
        let (holders, is_unhinted) = match (part.destroys_data, down >> toggled & 1 == 1) {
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

/// Returns the rate of write losses per unit of time. `is_met` tells whether a set of owners meets the write level.
pub fn loss_rate(parts: &[Component], is_met: &dyn Fn(u32) -> bool) -> f64 {
    let all = parts.iter().fold(0, |all, part| all | part.owners);
    let mut states = vec![State { down: 0, writes: BTreeSet::from([(all, false)]) }];
    let mut state_ids = BTreeMap::from([(states[0].clone(), 0)]);
    // For each state, `inflows` has the (source state, rate) of each transition into it. `outflows` has the total rate
    // of the transitions out of it, and the rate of those that lose a write.
    let (mut inflows, mut outflows) = (vec![Vec::new()], Vec::new());
    while outflows.len() < states.len() {
        let (from, mut rates) = (outflows.len(), (0.0, 0.0));
        for (index, part) in parts.iter().enumerate() {
            let rate = 1.0 / if states[from].down >> index & 1 == 1 { part.mean_downtime } else { part.mean_uptime };
            let (next, is_lost) = transition(parts, &states[from], index, is_met);
            let to = *state_ids.entry(next.clone()).or_insert_with(|| {
                states.push(next);
                inflows.push(Vec::new());
                states.len() - 1
            });
            inflows[to].push((from, rate));
            rates = (rates.0 + rate, rates.1 + if is_lost { rate } else { 0.0 });
        }
        outflows.push(rates);
    }
    // Gauss-Seidel iteration, with the healthy state's weight fixed at 1. Each round adds paths with more failures.
    let mut weights = vec![0.0; states.len()];
    weights[0] = 1.0;
    for _ in 0..12 {
        for to in 1..states.len() {
            weights[to] = inflows[to].iter().map(|&(from, rate)| weights[from] * rate).sum::<f64>() / outflows[to].0;
        }
    }
    weights.iter().zip(&outflows).map(|(weight, rates)| weight * rates.1).sum::<f64>() / weights.iter().sum::<f64>()
}
