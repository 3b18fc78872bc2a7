//! Tests the released checker of linearizability, `KeyHistories`.

use dynamo_sim::history::linear::models::{MultiValueCall, MultiValueRegister, Register, RegisterCall};
use dynamo_sim::history::linear::online::{Ended, KeyHistories, KeyVerdict, Limits};
use dynamo_sim::history::linear::{HistoryVerdict, Model, Operation, check};
use dynamo_sim::kernel::ids::KeyId;
use proptest::prelude::*;

const KEY: KeyId = KeyId(0);
const SMALL_LIMITS: Limits = Limits { part: 3, part_budget: 5_000, part_max: 1_000, budget: 1_000_000 };

fn verdict_of<M: Model>(checker: KeyHistories<M>) -> KeyVerdict
where
    M::Input: Clone + PartialEq,
{
    checker.finish().remove(0).1
}

/// In one part, the history would exceed `part_max`.
#[test]
fn long_history_is_checked_in_bounded_memory() {
    let mut checker = KeyHistories::new(Register::default(), SMALL_LIMITS);
    for id in 0..1_000 {
        let value = Some(id as i64 / 2);
        checker.began(KEY, id);
        let call = if id % 2 == 0 { RegisterCall::Write(value) } else { RegisterCall::Read(value) };
        checker.ended(KEY, id, Ended::Ok(call));
    }
    checker.began(KEY, 1_000);
    checker.ended(KEY, 1_000, Ended::Ok(RegisterCall::Read(Some(3))));
    assert!(matches!(verdict_of(checker), KeyVerdict::Illegal { witness: 1_000, .. }));
}

#[test]
fn open_write_may_take_effect_after_checkpoint() {
    let run = |reads: &[i64]| {
        let mut checker = KeyHistories::new(Register::default(), SMALL_LIMITS);
        checker.began(KEY, 0);
        checker.wrote(KEY, 0, RegisterCall::Write(Some(77)));
        checker.ended(KEY, 0, Ended::Unknown);
        for (id, &value) in (1..).zip(reads) {
            checker.began(KEY, id);
            let value = (value > 0).then_some(value);
            checker.ended(KEY, id, Ended::Ok(RegisterCall::Read(value)));
        }
        verdict_of(checker)
    };
    assert_eq!(run(&[0, 0, 0, 0, 0, 0, 77]), KeyVerdict::Legal);
    assert!(matches!(run(&[0, 77, 77, 77, 77, 77, 0]), KeyVerdict::Illegal { witness: 7, .. }));
}

#[test]
fn late_write_after_checkpoint_yields_undecided() {
    let mut checker = KeyHistories::new(Register::default(), SMALL_LIMITS);
    checker.began(KEY, 0);
    checker.ended(KEY, 0, Ended::Unknown);
    for id in 1..6 {
        checker.began(KEY, id);
        checker.ended(KEY, id, Ended::Ok(RegisterCall::Write(Some(id as i64))));
    }
    // A long concurrent read might have seen this value before the other writes, but the checkpoint discarded that
    // ordering.
    checker.wrote(KEY, 0, RegisterCall::Write(Some(77)));
    checker.began(KEY, 7);
    checker.ended(KEY, 7, Ended::Ok(RegisterCall::Read(Some(78))));
    assert_eq!(verdict_of(checker), KeyVerdict::Undecided);
}

#[test]
fn only_acknowledged_attempt_is_closed() {
    let write = |id| MultiValueCall::Write { id, replaces: vec![], deletes: false };
    let run = |read: Vec<u64>| {
        let mut checker = KeyHistories::new(MultiValueRegister::default(), SMALL_LIMITS);
        checker.began(KEY, 0);
        checker.wrote(KEY, 0, write(1));
        checker.wrote(KEY, 0, write(2));
        checker.ended(KEY, 0, Ended::Ok(write(2)));
        checker.began(KEY, 1);
        checker.ended(KEY, 1, Ended::Ok(MultiValueCall::Read(read)));
        verdict_of(checker)
    };
    assert_eq!(run(vec![2]), KeyVerdict::Legal);
    assert_eq!(run(vec![1, 2]), KeyVerdict::Legal);
    assert!(matches!(run(vec![1]), KeyVerdict::Illegal { .. }));
}

/// One event of a random history that is fed to both the online and the offline checker.
#[derive(Clone, Debug)]
struct Step {
    client: u8,
    call: u8,
    value: i64,
    unknown: bool,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = (0_u8..3, 0_u8..3, 0_i64..3, prop::bool::weighted(0.1));
    let step = step.prop_map(|(client, call, value, unknown)| Step { client, call, value, unknown });
    prop::collection::vec(step, 1..40)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3000, failure_persistence: None, ..ProptestConfig::default() })]
    #[test]
    fn online_verdict_matches_offline_verdict(steps in steps()) {
        let mut checker = KeyHistories::new(Register { initial: Some(0) }, SMALL_LIMITS);
        let mut history: Vec<Operation<RegisterCall>> = Vec::new();
        let mut in_flight: [Option<usize>; 3] = [None; 3];
        // Responses mostly follow a correct register, so that some histories are legal.
        let mut current = Some(0);
        for (time, step) in (1_u64..).zip(&steps) {
            let client = usize::from(step.client);
            match in_flight[client].take() {
                None => {
                    let call = match step.call {
                        0 => RegisterCall::Write(Some(step.value)),
                        1 => RegisterCall::Read(if step.unknown { Some(step.value) } else { current }),
                        _ => RegisterCall::Cas { from: current, to: Some(step.value), done: true },
                    };
                    current = match call { RegisterCall::Write(to) | RegisterCall::Cas { to, .. } => to, _ => current };
                    in_flight[client] = Some(history.len());
                    checker.began(KEY, history.len() as u64);
                    if !matches!(call, RegisterCall::Read(_)) {
                        checker.wrote(KEY, history.len() as u64, call);
                    }
                    history.push(Operation::open(time, call));
                }
                Some(index) => {
                    let call = history[index].input;
                    let unknown = step.unknown && !matches!(call, RegisterCall::Read(_));
                    checker.ended(KEY, index as u64, if unknown { Ended::Unknown } else { Ended::Ok(call) });
                    if !unknown {
                        history[index].returned = Some(time);
                    }
                }
            }
        }
        // A read that never returned constrains nothing.
        history.retain(|operation| operation.returned.is_some() || !matches!(operation.input, RegisterCall::Read(_)));
        let expected = check(&Register { initial: Some(0) }, &history, u64::MAX);
        match checker.finish().remove(0).1 {
            KeyVerdict::Legal => prop_assert_eq!(expected, HistoryVerdict::Legal),
            KeyVerdict::Illegal { .. } => prop_assert!(!expected.is_legal()),
            KeyVerdict::Undecided => prop_assert!(false, "the budget should suffice"),
        }
    }
}
