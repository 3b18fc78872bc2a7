//! Checks a recorded history for linearizability, key by key, since each key is an independent object.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::check::linear::models::{
    MultiValueCall, MultiValueRegister, Register, RegisterCall, Text, TextCall,
};
use dynamo_sim_core::check::linear::regular::is_regular;
use dynamo_sim_core::check::linear::widening::{Widening, least_widening};
use dynamo_sim_core::check::linear::{HistoryVerdict, Operation, check};

use super::{Call, History, Object, OperationRecord};

/// The verdicts on the operations of one key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeyReport {
    pub key: String,
    /// The number of operations on the key that the verdict depends on.
    pub operations: usize,
    /// Whether the key's operations are linearizable. Indices refer to [`History::operations`].
    pub verdict: HistoryVerdict,
    /// The initial value that would make the register linearizable, if it is not linearizable when it starts empty.
    pub begins_with: Option<i64>,
    /// Whether the key behaves as a regular register. `None` if the values are inconclusive or the object is not a
    /// register.
    pub regular: Option<bool>,
    /// How many nanoseconds earlier reads would have to begin for the register to be atomic. `None` if the file has no
    /// times or the values are inconclusive.
    pub widening_ns: Option<u64>,
}

/// Checks each key of a history for linearizability. Registers start with `initial`, and the search visits at most
/// `budget` states for each key.
pub fn judge(history: &History, initial: Option<i64>, budget: u64) -> Vec<KeyReport> {
    keys(history).into_iter().map(|(key, indices)| check_key(history, key, indices, initial, budget)).collect()
}

/// Checks each key like [`judge`], but each register starts with whichever value explains most of its operations.
pub fn judge_from_any_value(history: &History, budget: u64) -> Vec<KeyReport> {
    let best = |(key, indices): (String, Vec<usize>)| {
        let mut reports = Vec::new();
        for initial in possible_initial_values(history, &key, &indices) {
            let report =
                KeyReport { begins_with: None, ..check_key(history, key.clone(), indices.clone(), initial, budget) };
            if report.verdict.is_legal() {
                return report;
            }
            reports.push(report);
        }
        reports.into_iter().rev().max_by_key(first_illegal_index).expect("a register may begin empty")
    };
    keys(history).into_iter().map(best).collect()
}

fn first_illegal_index(report: &KeyReport) -> usize {
    match report.verdict {
        HistoryVerdict::Illegal { witness, .. } => witness,
        _ => usize::MAX,
    }
}

/// Each key with the indices of its operations.
fn keys(history: &History) -> Vec<(String, Vec<usize>)> {
    let mut indices: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, record) in history.operations.iter().enumerate() {
        indices.entry(&record.key).or_default().push(index);
    }
    indices.into_iter().map(|(key, indices)| (key.to_string(), indices)).collect()
}

/// Returns the initial values worth trying for a register: nil, and each value observed by a call that began before any
/// read or write had returned. No call observes any other initial value, so one such value represents them all.
fn possible_initial_values(history: &History, key: &str, indices: &[usize]) -> BTreeSet<Option<i64>> {
    let calls = || indices.iter().map(|&index| &history.operations[index].operation);
    let first_return = calls().filter(determines_value).filter_map(|call| call.returned).min().unwrap_or(u64::MAX);
    let mut values = BTreeSet::from([None]);
    for call in calls().filter(|call| call.invoked <= first_return) {
        let Call::Register(input) = call.input else { continue };
        let is_initial =
            |value: &i64| last_failed_write(history, key, *value, call.returned.unwrap_or(u64::MAX)).is_none();
        values.insert(observed_value(input).filter(is_initial));
        if !determines_value(&call) {
            values.insert(Some(i64::MIN));
        }
    }
    values
}

/// Returns whether a call determines the register's value. A failed compare-and-set only rules one value out.
fn determines_value(call: &&Operation<Call>) -> bool {
    !matches!(call.input, Call::Register(RegisterCall::Cas { done: false, .. }))
}

fn check_key(history: &History, key: String, indices: Vec<usize>, initial: Option<i64>, budget: u64) -> KeyReport {
    let count = indices.len();
    let indices = without_unobserved_writes(history, indices);
    let operations = indices.iter().map(|&index| &history.operations[index].operation);
    let calls: Vec<Operation<&Call>> = operations.map(|operation| with_input(operation, &operation.input)).collect();
    let verdict = match history.object {
        Object::Register => check_register(initial, &convert_calls(&calls, register), budget),
        Object::Text => check(&Text, &convert_calls(&calls, text), budget),
        Object::Siblings => check(&MultiValueRegister::default(), &convert_calls(&calls, siblings), budget),
    };
    let is_illegal = matches!(verdict, HistoryVerdict::Illegal { .. });
    let can_infer_initial = is_illegal && initial.is_none() && history.object == Object::Register;
    let begins_with = if can_infer_initial {
        infer_initial_value(history, &key, &convert_calls(&calls, register), budget)
    } else {
        None
    };
    let verdict = match verdict {
        HistoryVerdict::Illegal { witness, involved } => HistoryVerdict::Illegal {
            witness: indices[witness],
            involved: involved.into_iter().map(|index| indices[index]).collect(),
        },
        verdict => verdict,
    };
    let is_register = history.object == Object::Register;
    let regular = if is_register { is_regular(initial, &convert_calls(&calls, register)) } else { None };
    let widening_ns = if is_register { widening(history, &indices, initial) } else { None };
    KeyReport { key, operations: count, verdict, begins_with, regular, widening_ns }
}

/// Checks a register. If each value identifies its write, it is linearizable if and only if its reads need no widening.
/// That decides it where a search, which explains a violation better, exceeds its budget or would not take linear time.
fn check_register(initial: Option<i64>, calls: &[Operation<RegisterCall>], budget: u64) -> HistoryVerdict {
    /// Each state of the search holds one bit for every operation of unknown outcome.
    const MAX_OPEN_FOR_SEARCH: usize = 64;
    let search = || check(&Register { initial }, calls, budget);
    let is_cheap = calls.iter().filter(|call| call.returned.is_none()).count() <= MAX_OPEN_FOR_SEARCH;
    let undecided = match is_cheap.then(search) {
        undecided @ (None | Some(HistoryVerdict::Undecided { .. })) => undecided,
        Some(verdict) => return verdict,
    };
    match least_widening(initial, calls) {
        Widening::CannotTell => undecided.unwrap_or_else(search),
        Widening::Enough(0) => HistoryVerdict::Legal,
        Widening::Enough(_) | Widening::Never => blame_first_illegal_read(initial, calls),
    }
}

/// Returns the verdict on a register that is not linearizable, and whose values identify its writes. The writes alone
/// are linearizable and a further read only adds constraints, so bisection finds the first read that is not.
fn blame_first_illegal_read(initial: Option<i64>, calls: &[Operation<RegisterCall>]) -> HistoryVerdict {
    let is_read = |index: &usize| matches!(calls[*index].input, RegisterCall::Read(_));
    let (mut reads, writes): (Vec<usize>, Vec<usize>) = (0..calls.len()).partition(is_read);
    let return_order = |index: usize| (calls[index].returned, index);
    reads.sort_by_key(|&read| return_order(read));
    let legal_count = reads.partition_point(|&last| {
        let so_far = reads.iter().take_while(|&&read| return_order(read) <= return_order(last));
        let part: Vec<_> = writes.iter().chain(so_far).map(|&index| calls[index].clone()).collect();
        least_widening(initial, &part) == Widening::Enough(0)
    });
    let witness = reads[legal_count];
    let earlier_writes = writes.iter().copied().filter(|&write| calls[write].is_before(&calls[witness]));
    let last_write = earlier_writes.max_by_key(|&write| calls[write].invoked);
    HistoryVerdict::Illegal { witness, involved: last_write.into_iter().collect() }
}

/// Drops writes of unknown outcome that cannot explain any response: their value is never read, and they replace no
/// sibling. This preserves the verdict, and each such write could double the search space.
fn without_unobserved_writes(history: &History, mut indices: Vec<usize>) -> Vec<usize> {
    let mut values = BTreeSet::new();
    let mut siblings = BTreeSet::new();
    for &index in &indices {
        match &history.operations[index].operation.input {
            Call::Register(RegisterCall::Read(value)) => _ = values.insert(*value),
            Call::Siblings(MultiValueCall::Read(ids)) => siblings.extend(ids.iter().copied()),
            // A compare and set observes a value without naming it.
            Call::Register(RegisterCall::Cas { .. }) | Call::Text(_) => return indices,
            Call::Register(RegisterCall::Write(_)) | Call::Siblings(MultiValueCall::Write { .. }) => {}
        }
    }
    indices.retain(|&index| {
        let operation = &history.operations[index].operation;
        let is_unobserved = match &operation.input {
            Call::Register(RegisterCall::Write(value)) => !values.contains(value),
            Call::Siblings(MultiValueCall::Write { id, replaces, .. }) => replaces.is_empty() && !siblings.contains(id),
            _ => false,
        };
        operation.returned.is_some() || !is_unobserved
    });
    indices
}

/// Infers a register's initial value: a value that is read but never written, if starting with it makes the history
/// linearizable. A value that a failed write had already sent is excluded, since that write is the likelier source.
fn infer_initial_value(history: &History, key: &str, calls: &[Operation<RegisterCall>], budget: u64) -> Option<i64> {
    let written: BTreeSet<i64> = calls.iter().filter_map(|call| written_value(call.input)).collect();
    let observed_value = calls.iter().filter_map(|call| Some((call.returned?, observed_value(call.input)?)));
    let (returned_at, value) = observed_value.filter(|(_, value)| !written.contains(value)).min()?;
    let is_initial = last_failed_write(history, key, value, returned_at).is_none();
    if is_initial && check_register(Some(value), calls, budget).is_legal() { Some(value) } else { None }
}

/// Returns the value that a call wrote to its register, or may have.
pub(super) fn written_value(call: RegisterCall) -> Option<i64> {
    match call {
        RegisterCall::Write(value) | RegisterCall::Cas { to: value, done: true, .. } => value,
        RegisterCall::Read(_) | RegisterCall::Cas { done: false, .. } => None,
    }
}

/// Returns the value that a call observed in its register.
pub(super) fn observed_value(call: RegisterCall) -> Option<i64> {
    match call {
        RegisterCall::Read(value) | RegisterCall::Cas { from: value, done: true, .. } => value,
        RegisterCall::Write(_) | RegisterCall::Cas { done: false, .. } => None,
    }
}

/// Returns the last write or compare-and-set of `value` that began before the instant `before` and is known to have had
/// no effect.
pub(super) fn last_failed_write<'a>(
    history: &'a History,
    key: &str,
    value: i64,
    before: u64,
) -> Option<&'a OperationRecord> {
    let is_mismatch = |record: &&OperationRecord| {
        matches!(record.operation.input, Call::Register(RegisterCall::Cas { done: false, .. }))
    };
    let failed = history.void.iter().chain(history.operations.iter().filter(is_mismatch));
    let earlier = failed
        .filter(|record| tries_to_write(value, record))
        .filter(|record| record.operation.invoked < before && record.key == key);
    earlier.max_by_key(|record| record.operation.invoked)
}

fn tries_to_write(value: i64, record: &OperationRecord) -> bool {
    match register(&record.operation.input) {
        Some(RegisterCall::Write(sent) | RegisterCall::Cas { to: sent, .. }) => sent == Some(value),
        Some(RegisterCall::Read(_)) | None => false,
    }
}

fn with_input<I, J>(operation: &Operation<I>, input: J) -> Operation<J> {
    Operation { invoked: operation.invoked, returned: operation.returned, input }
}

fn convert_calls<J>(calls: &[Operation<&Call>], convert: impl Fn(&Call) -> Option<J>) -> Vec<Operation<J>> {
    let convert = |call: &Operation<&Call>| {
        with_input(call, convert(call.input).expect("all calls in a history have the same object type"))
    };
    calls.iter().map(convert).collect()
}

fn widening(history: &History, indices: &[usize], initial: Option<i64>) -> Option<u64> {
    let timed = |&index: &usize| {
        let record = &history.operations[index];
        let (invoked, returned) = record.at_ns?;
        // An operation whose completion has no timestamp cannot be placed in time.
        let returned = if record.operation.returned.is_some() { Some(returned?) } else { None };
        Some(Operation { invoked, returned, input: register(&record.operation.input)? })
    };
    let timed: Vec<_> = indices.iter().map(timed).collect::<Option<_>>()?;
    match least_widening(initial, &timed) {
        Widening::Enough(ns) => Some(ns),
        Widening::Never | Widening::CannotTell => None,
    }
}

fn register(call: &Call) -> Option<RegisterCall> {
    if let Call::Register(call) = call { Some(*call) } else { None }
}

/// Returns the call if it operates on a text object.
pub fn text(call: &Call) -> Option<TextCall> {
    if let Call::Text(call) = call { Some(call.clone()) } else { None }
}

fn siblings(call: &Call) -> Option<MultiValueCall> {
    if let Call::Siblings(call) = call { Some(call.clone()) } else { None }
}
