//! Generates a client session's sequence of operations. Their start times come from `arrivals`.
//!
//! Every sample is a function of (seed, purpose, session, operation number), so a session needs no generator state and
//! takes 16 bytes. Changing the mix does not change the keys, changing the keys does not change the sizes, and
//! responses change nothing unless they restart an update.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::{GroupId, SessionId};
use crate::kernel::rng::{Keyed, Purpose};
use crate::kernel::sampler::Sampler;
use crate::kernel::time::Span;
use crate::version::VALUE_BYTES_MAX;

use super::config::{GroupConfig, OperationKind, Trace, TraceRow};
use super::keys::{KeyChooser, KeySelection};
use super::mix::OperationMix;

/// The random number source for one operation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OperationRng {
    keyed: Keyed,
    operation: u64,
}

impl OperationRng {
    /// Creates the source for a session's `number`-th operation.
    pub(crate) const fn new(keyed: Keyed, session: SessionId, number: u32) -> OperationRng {
        OperationRng { keyed, operation: (session.0 as u64) << 32 | number as u64 }
    }

    /// Returns 64 random bits. `draw_index` distinguishes several draws for one purpose.
    #[inline]
    pub(crate) fn bits(self, purpose: Purpose, draw_index: u64) -> u64 {
        self.keyed.bits(purpose, self.operation, draw_index)
    }

    /// Returns an integer in [0, bound), with a bias below bound / 2^64.
    #[inline]
    pub(crate) fn below(self, purpose: Purpose, draw_index: u64, bound: u64) -> u64 {
        scale_to_range(self.bits(purpose, draw_index), bound)
    }
}

/// Maps 64 random bits monotonically to an integer in [0, bound).
#[inline]
pub(crate) fn scale_to_range(bits: u64, bound: u64) -> u64 {
    ((u128::from(bits) * u128::from(bound)) >> 64) as u64
}

/// The state that the sessions of a group share.
#[derive(Clone, Debug)]
pub(crate) struct GroupState {
    pub keys: KeyChooser,
    mix: OperationMix,
    value_size: Sampler,
    read_after: Sampler,
}

impl GroupState {
    /// Creates a group's initial state.
    ///
    /// # Panics
    /// If a distribution is invalid, or all operation weights are 0.
    pub(crate) fn new(config: &GroupConfig) -> GroupState {
        GroupState {
            keys: KeyChooser::new(&config.keys, config.first_key),
            mix: OperationMix::new(&config.mix),
            value_size: config.value_size.compile(),
            read_after: config.read_after.compile(),
        }
    }
}

/// The sampled parameters of an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct PlannedOperation {
    /// The operation's index within its session, from 0.
    pub number: u32,
    pub kind: OperationKind,
    pub key: KeySelection,
    /// The minimum size of a written value in bytes; 0 for reads and deletes.
    pub size: u32,
    /// Random bits that choose the item to `remove`; 0 for other kinds.
    pub item_selector: u64,
}

/// The operation generator of one client.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Session {
    keyed: Keyed,
    id: SessionId,
    operation_count: u32,
}

impl Session {
    /// Creates session `id` for the given seed.
    pub(crate) const fn new(seed: u64, id: SessionId) -> Session {
        Session { keyed: Keyed::new(seed), id, operation_count: 0 }
    }

    /// Samples the next operation.
    pub(crate) fn next_operation(&mut self, group: &mut GroupState) -> PlannedOperation {
        let (number, rng) = self.next_rng();
        let kind = group.mix.choose(rng.bits(Purpose::Mix, 0));
        let key = group.keys.pick(rng, kind != OperationKind::Get);
        let size = match kind {
            OperationKind::Get | OperationKind::Delete => 0,
            OperationKind::Update | OperationKind::Remove | OperationKind::Put | OperationKind::WriteThenRead => {
                clamp_size(group.value_size.sample(rng.bits(Purpose::ValueSize, 0)))
            }
        };
        PlannedOperation { number, kind, key, size, item_selector: sample_item_selector(kind, rng) }
    }

    /// Samples an additional get of a multi-get.
    pub(crate) fn next_get(&mut self, group: &mut GroupState) -> PlannedOperation {
        let (number, rng) = self.next_rng();
        PlannedOperation {
            number,
            kind: OperationKind::Get,
            key: group.keys.pick(rng, false),
            size: 0,
            item_selector: 0,
        }
    }

    /// Allocates the next operation number, for a restarted update.
    pub(crate) fn next_operation_number(&mut self) -> u32 {
        self.next_rng().0
    }

    /// Plans the operation for a trace row.
    pub(crate) fn operation_from_trace(
        &mut self,
        trace: &Trace,
        row: u32,
        id: GroupId,
        group: &GroupState,
    ) -> PlannedOperation {
        let (number, rng) = self.next_rng();
        let TraceRow { key, size, operation: kind, .. } = trace.rows[row as usize];
        // A size missing from the trace is sampled per row, independently of the session.
        let entity = u64::from(id.0) << 32 | u64::from(row);
        let sample_size = || clamp_size(group.value_size.sample(self.keyed.bits(Purpose::ValueSize, entity, 2)));
        let size = match kind {
            OperationKind::Get | OperationKind::Delete => 0,
            _ => size.unwrap_or_else(sample_size),
        };
        PlannedOperation {
            number,
            kind,
            key: KeySelection::Existing(trace.keys[key as usize]),
            size,
            item_selector: sample_item_selector(kind, rng),
        }
    }

    /// Returns the delay between a `write_then_read`'s write response and its read.
    pub(crate) fn read_back_delay(&self, operation: u32, group: &GroupState) -> Span {
        // Think times use draw index 0 of the same purpose.
        Span(group.read_after.sample(self.rng(operation).bits(Purpose::Think, 1)))
    }

    fn next_rng(&mut self) -> (u32, OperationRng) {
        let number = self.operation_count;
        self.operation_count = number.checked_add(1).expect("a session starts fewer than 2^32 operations");
        (number, self.rng(number))
    }

    fn rng(&self, operation: u32) -> OperationRng {
        OperationRng::new(self.keyed, self.id, operation)
    }
}

fn sample_item_selector(kind: OperationKind, rng: OperationRng) -> u64 {
    if kind == OperationKind::Remove { rng.bits(Purpose::Item, 0) } else { 0 }
}

fn clamp_size(size: u64) -> u32 {
    size.min(VALUE_BYTES_MAX) as u32
}

#[cfg(test)]
pub(super) mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::kernel::dist::Dist;
    use crate::kernel::ids::KeyId;
    use crate::kernel::time::SimTime;
    use crate::protocol::config::QuorumSettingsId;
    use crate::version::MergeRule;
    use crate::workload::config::{
        Arrival, ContextRule, Data, Failover, KeyDistribution, LoadBalancingStrategy, Routing,
    };

    /// Returns a closed-loop group of four sessions with no think time.
    pub(in crate::workload) fn group() -> GroupConfig {
        GroupConfig {
            name: "users".to_string(),
            sessions: 4,
            first_session: SessionId(10),
            start: SimTime::ZERO,
            stop: SimTime(10_000_000_000),
            operations: None,
            arrival: Arrival::Closed { think: Dist::Constant(0) },
            keys: KeyDistribution::Zipf { count: 1000, exponent: 0.99 },
            first_key: KeyId(0),
            preload: true,
            mix: vec![(OperationKind::Get, 0.9), (OperationKind::Update, 0.1)],
            read_after: Dist::Constant(0),
            data: Data::Set(MergeRule::SetUnion),
            value_size: Dist::Uniform { min: 10, max: 1000 },
            context: ContextRule::LastSeen,
            routing: Routing::LoadBalancer {
                among: None,
                pick: LoadBalancingStrategy::Random,
                failover: Failover::Nearest,
            },
            profile: QuorumSettingsId(0),
            levels: None,
            timeout: None,
            merge: None,
            retries: 0,
            driver: Default::default(),
            one_at_a_time: false,
            trace_overlaps: false,
            fan_out: None,
        }
    }

    fn plan(config: &GroupConfig, seed: u64, session: u32, count: usize) -> Vec<PlannedOperation> {
        let mut group = GroupState::new(config);
        let mut session = Session::new(seed, SessionId(session));
        (0..count).map(|_| session.next_operation(&mut group)).collect()
    }

    #[test]
    fn operations_are_numbered_and_deterministic() {
        let planned = plan(&group(), 1, 10, 2000);
        assert!(planned.iter().enumerate().all(|(n, planned)| planned.number == n as u32));
        let reads = planned.iter().filter(|planned| planned.kind == OperationKind::Get).count() as f64;
        assert!((reads - 1800.0).abs() < 4.5 * (2000.0f64 * 0.09).sqrt(), "nine of ten are reads: {reads}");
        assert!(planned.iter().all(|planned| (planned.size == 0) == (planned.kind == OperationKind::Get)));
        assert_eq!(planned, plan(&group(), 1, 10, 2000));
        assert_ne!(planned, plan(&group(), 2, 10, 2000), "a different seed should give different operations");
        assert_ne!(planned, plan(&group(), 1, 11, 2000), "a different session should give different operations");
    }

    #[test]
    fn mix_keys_and_sizes_are_independent() {
        let planned = plan(&group(), 1, 10, 500);
        let all_writes = plan(&GroupConfig { mix: vec![(OperationKind::Put, 1.0)], ..group() }, 1, 10, 500);
        assert!(planned.iter().zip(&all_writes).all(|(a, b)| a.key == b.key));
        assert!(planned.iter().zip(&all_writes).all(|(a, b)| a.size == 0 || a.size == b.size), "sizes stay as well");
        let other_keys = plan(&GroupConfig { keys: KeyDistribution::Uniform { count: 5 }, ..group() }, 1, 10, 500);
        assert!(planned.iter().zip(&other_keys).all(|(a, b)| (a.kind, a.size) == (b.kind, b.size)));
        let other_sizes = plan(&GroupConfig { value_size: Dist::Constant(1), ..group() }, 1, 10, 500);
        assert!(planned.iter().zip(&other_sizes).all(|(a, b)| (a.kind, a.key) == (b.kind, b.key)));
    }

    #[test]
    fn sessions_are_independent() {
        let config = group();
        let mut shared_state = GroupState::new(&config);
        let mut a = Session::new(1, SessionId(10));
        let mut b = Session::new(1, SessionId(11));
        let interleaved: Vec<PlannedOperation> = (0..100)
            .map(|_| {
                b.next_operation(&mut shared_state);
                a.next_operation(&mut shared_state)
            })
            .collect();
        assert_eq!(interleaved, plan(&config, 1, 10, 100));
    }

    #[test]
    fn trace_rows_are_planned_as_recorded() {
        let mut session = Session::new(1, SessionId(0));
        let row = |size, operation| TraceRow { at: Span(5), key: 1, client: None, size, operation };
        let rows =
            vec![row(Some(77), OperationKind::Put), row(Some(77), OperationKind::Get), row(None, OperationKind::Put)];
        let keys = Arc::new([KeyId(3), KeyId(8)]);
        let trace = Trace { rows: Arc::new(rows), keys, offset: 0, speed: 1.0, period: None };
        let state = GroupState::new(&GroupConfig { value_size: Dist::Constant(500), ..group() });
        let planned = [0, 1, 2].map(|row| session.operation_from_trace(&trace, row, GroupId(0), &state));
        assert_eq!((planned[0].kind, planned[0].key), (OperationKind::Put, KeySelection::Existing(KeyId(8))));
        assert_eq!(planned.map(|planned| (planned.number, planned.size)), [(0, 77), (1, 0), (2, 500)]);
    }

    #[test]
    fn read_back_delay_has_configured_mean() {
        let config = GroupConfig { read_after: Dist::Exponential { mean: 1e6 }, ..group() };
        let group = GroupState::new(&config);
        let session = Session::new(1, SessionId(0));
        let sum: f64 = (0..10_000).map(|operation| session.read_back_delay(operation, &group).0 as f64).sum();
        assert!((sum / 1e4 - 1e6).abs() < 4.5 * 1e6 / 100.0, "the mean is 1 ms: {}", sum / 1e4);
    }
}
