//! Measures how far a register's history is from atomic: the minimum time by which its reads would have to start
//! earlier. This *widening* is 0 for an atomic history, and otherwise bounds the staleness of reads.
//!
//! Source: Delta-atomicity in Golab, Li and Shah, "Analyzing Consistency Properties for Fun and Profit" (2011),
//! computed as the maximum cost over pairs of zones (Gibbons and Korach 1997). A zone consists of a write and the reads
//! of its value. Zone A must precede zone B if `A.first_end < B.last_start`. The history is atomic if and only if no
//! two zones must each precede the other.

use super::Operation;
use super::models::RegisterCall;

/// The write of a value and its reads.
#[derive(Clone, Copy, Debug)]
struct Zone {
    /// When the write was invoked; −1 for the initial value.
    write_start: i128,
    first_end: i128,
    last_start: i128,
}

impl Zone {
    /// Returns how much earlier this zone's reads must start for the zone to precede `other`, or `None` if its write
    /// starts too late for that.
    fn cost_before(&self, other: &Zone) -> Option<i128> {
        (self.write_start <= other.first_end).then(|| self.last_start - other.first_end)
    }
}

/// The result of [`least_widening`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(alias = "DeltaAtomicity")]
pub enum Widening {
    /// The minimum sufficient widening, in the history's time unit.
    Enough(u64),
    /// No widening suffices: a read returned a value whose write had not begun.
    Never,
    /// The history is unsuitable: values do not identify writes (duplicates or compare-and-set), or an operation ends
    /// before it begins.
    CannotTell,
}

/// Returns the minimum widening that makes the history of one register atomic.
pub fn least_widening(initial: Option<i64>, history: &[Operation<RegisterCall>]) -> Widening {
    const NEVER: i128 = i128::MAX;
    let mut zones = vec![(initial, Zone { write_start: -1, first_end: -1, last_start: -1 })];
    for operation in history {
        if operation.returned.is_some_and(|returned| returned < operation.invoked) {
            return Widening::CannotTell;
        }
        match operation.input {
            RegisterCall::Write(value) => {
                let began = i128::from(operation.invoked);
                let ended = operation.returned.map_or(NEVER, i128::from);
                zones.push((value, Zone { write_start: began, first_end: ended, last_start: began }));
            }
            RegisterCall::Read(_) => {}
            RegisterCall::Cas { .. } => return Widening::CannotTell,
        }
    }
    zones.sort_by_key(|(value, _)| *value);
    if zones.windows(2).any(|pair| pair[0].0 == pair[1].0) {
        return Widening::CannotTell;
    }
    for operation in history {
        if let (RegisterCall::Read(value), Some(returned)) = (operation.input, operation.returned) {
            let Ok(index) = zones.binary_search_by_key(&value, |(value, _)| *value) else { return Widening::Never };
            let zone = &mut zones[index].1;
            if i128::from(returned) < zone.write_start {
                return Widening::Never;
            }
            zone.first_end = zone.first_end.min(i128::from(returned));
            zone.last_start = zone.last_start.max(i128::from(operation.invoked));
        }
    }
    // Only overlapping zones can conflict, so sweep over zones in order of their start.
    let mut zones: Vec<Zone> = zones.into_iter().map(|(_, zone)| zone).collect();
    zones.sort_by_key(|zone| zone.first_end.min(zone.last_start));
    let mut active: Vec<Zone> = Vec::new();
    let mut delta = 0;
    for zone in zones {
        active.retain(|other| other.first_end.max(other.last_start) >= zone.first_end.min(zone.last_start));
        for other in &active {
            if zone.first_end < other.last_start && other.first_end < zone.last_start {
                let costs = [zone.cost_before(other), other.cost_before(&zone)];
                // One order is always possible, since reads that ended before their write began were rejected above.
                delta = delta.max(costs.into_iter().flatten().min().expect("one of two writes began first"));
            }
        }
        active.push(zone);
    }
    Widening::Enough(u64::try_from(delta).expect("the difference of two times fits in u64"))
}

#[cfg(test)]
mod tests {
    use super::super::models::Register;
    use super::super::{HistoryVerdict, check};
    use super::*;
    use proptest::prelude::*;

    fn read(start: u64, end: u64, value: i64) -> Operation<RegisterCall> {
        Operation::new(start, end, RegisterCall::Read(Some(value)))
    }

    fn write(start: u64, end: u64, value: i64) -> Operation<RegisterCall> {
        Operation::new(start, end, RegisterCall::Write(Some(value)))
    }

    #[test]
    fn stale_read_is_widened_to_end_of_missed_write() {
        let history = [write(0, 10, 1), write(20, 30, 2), read(47, 50, 1)];
        assert_eq!(least_widening(None, &history), Widening::Enough(17));
        assert_eq!(least_widening(None, &history[..2]), Widening::Enough(0));
        assert_eq!(least_widening(None, &[read(0, 10, 1), write(11, 12, 1)]), Widening::Never);
        assert_eq!(
            least_widening(None, &[write(5, 6, 1), Operation::new(9, 12, RegisterCall::Read(None))]),
            Widening::Enough(3)
        );
    }

    /// Returns a copy of `history` in which every read starts `delta` earlier.
    fn widened(history: &[Operation<RegisterCall>], delta: u64) -> Vec<Operation<RegisterCall>> {
        let mut wider = history.to_vec();
        for operation in wider.iter_mut().filter(|operation| matches!(operation.input, RegisterCall::Read(_))) {
            operation.invoked = operation.invoked.saturating_sub(delta);
        }
        wider
    }

    /// Generates histories of up to eight operations on one register, with each value written at most once.
    fn histories() -> impl Strategy<Value = Vec<Operation<RegisterCall>>> {
        let operation = (any::<bool>(), 0_u64..40, 1_u64..12, 0_i64..4, 0_u8..8);
        prop::collection::vec(operation, 1..9).prop_map(|specs| {
            let mut written = 0;
            let build = |(is_read, start, duration, value, outcome): (bool, u64, u64, i64, u8)| {
                if is_read {
                    return Operation::new(start, start + duration, RegisterCall::Read((value > 0).then_some(value)));
                }
                written += 1;
                let input = RegisterCall::Write(Some(written));
                if outcome == 0 {
                    Operation::open(start, input)
                } else {
                    Operation::new(start, start + duration, input)
                }
            };
            specs.into_iter().map(build).collect()
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 1500, failure_persistence: None, ..ProptestConfig::default() })]
        #[test]
        fn least_widening_matches_linearizability_search(history in histories()) {
            let is_legal = |delta| check(&Register::default(), &widened(&history, delta), u64::MAX) == HistoryVerdict::Legal;
            match least_widening(None, &history) {
                Widening::Enough(delta) => {
                    prop_assert!(is_legal(delta), "{delta} is not enough");
                    prop_assert!(delta == 0 || !is_legal(delta - 1), "{} is already enough", delta - 1);
                }
                Widening::Never => prop_assert!(!is_legal(1_000)),
                Widening::CannotTell => prop_assert!(false, "all values differ"),
            }
        }
    }
}
