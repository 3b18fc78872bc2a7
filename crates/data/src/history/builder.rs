//! Pairs each invocation of a process with its later completion to form an operation.

use std::collections::BTreeMap;

use dynamo_sim_core::check::linear::Operation;

use super::{Call, Effect, Failure, FieldError, History, Object, OperationRecord, Problems};

/// The outcome of an operation, independent of the file format.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Completion {
    /// The operation took effect. The call includes its result.
    Ok(Call),
    /// The operation had no effect, or puts no constraint on the history.
    NoEffect,
    /// The operation may have taken effect, or may do so later.
    Unknown,
}

/// The line of an event, and its process and time.
#[derive(Clone, Copy)]
pub(crate) struct EventInfo {
    pub line: u32,
    pub process: i64,
    pub at_ns: Option<u64>,
}

/// An operation that has been invoked and has not completed.
struct PendingOperation {
    line: u32,
    index: usize,
    is_abandoned: bool,
}

/// Assembles operations from invocation and completion events. Each process has at most one operation in flight.
#[derive(Default)]
pub(crate) struct HistoryBuilder {
    in_flight: BTreeMap<i64, PendingOperation>,
    /// The operations in order of invocation. The slot of an operation that had no effect is `None`.
    operations: Vec<Option<OperationRecord>>,
    void: Vec<OperationRecord>,
    instant: u64,
    /// The number of rejected invocations of each process. Their unmatched completions are not reported as further
    /// problems.
    rejected: BTreeMap<i64, u32>,
}

impl HistoryBuilder {
    /// Records an invocation. `call` is the effect that the operation may have if no completion follows.
    pub(crate) fn invoke(
        &mut self,
        event: EventInfo,
        key: String,
        call: Result<Call, FieldError>,
        problems: &mut Problems,
    ) {
        let EventInfo { line, process, at_ns } = event;
        let call = match call {
            Ok(call) => call,
            Err((field, message)) => return self.reject(process, problems, (line, field, message)),
        };
        if let Some(pending) = self.in_flight.get(&process) {
            let why = if pending.is_abandoned {
                "; after an unknown outcome (:info), a client must continue with a new process number"
            } else {
                ""
            };
            let since =
                format!("process {process} already has an operation in flight, invoked on line {}", pending.line);
            return self.reject(process, problems, (line, "process", format!("{since}{why}")));
        }
        self.instant += 1;
        self.in_flight.insert(process, PendingOperation { line, index: self.operations.len(), is_abandoned: false });
        // The outcome is unknown until the completion is read, and the file may end before that.
        self.operations.push(Some(OperationRecord {
            key,
            client: process.to_string(),
            lines: (line, None),
            at_ns: at_ns.map(|at| (at, None)),
            operation: Operation::open(self.instant, call),
            failure: None,
        }));
    }

    fn reject(&mut self, process: i64, problems: &mut Problems, (line, field, message): (u32, &'static str, String)) {
        *self.rejected.entry(process).or_default() += 1;
        problems.add(line, field, message);
    }

    /// Records the completion of a process's operation. `end` receives the invoked call, and returns the outcome.
    pub(crate) fn complete(
        &mut self,
        event: EventInfo,
        problems: &mut Problems,
        end: impl FnOnce(&Call) -> Result<Completion, FieldError>,
    ) {
        let EventInfo { line, process, at_ns } = event;
        let pending = match self.in_flight.get_mut(&process) {
            Some(pending) if !pending.is_abandoned => pending,
            before => {
                if let Some(rejected) = self.rejected.get_mut(&process).filter(|rejected| **rejected > 0) {
                    *rejected -= 1;
                    return;
                }
                let since = match before {
                    Some(pending) => {
                        format!("its operation from line {} already ended with an unknown outcome", pending.line)
                    }
                    None => "no matching invocation was found".into(),
                };
                return problems.add(line, "process", format!("unexpected completion for process {process}: {since}"));
            }
        };
        let record = self.operations[pending.index].as_mut().expect("an in-flight operation has a record");
        self.instant += 1;
        let completion = end(&record.operation.input).unwrap_or_else(|(field, message)| {
            problems.add(line, field, message);
            Completion::NoEffect
        });
        let failure = |effect| Some(Failure { instant: self.instant, at_ns, effect, error: None });
        match completion {
            Completion::Ok(call) => {
                record.lines.1 = Some(line);
                record.at_ns = record.at_ns.map(|(from, _)| (from, at_ns));
                record.operation = Operation::new(record.operation.invoked, self.instant, call);
            }
            Completion::NoEffect => {
                record.failure = failure(Effect::None);
                self.void.extend(self.operations[pending.index].take());
            }
            Completion::Unknown => {
                record.failure = failure(Effect::Unknown);
                pending.is_abandoned = true;
                return;
            }
        }
        self.in_flight.remove(&process);
    }

    pub(crate) fn finish(mut self, object: Object, mut notices: Vec<String>) -> History {
        if let Some(first) = self.operations.iter().flatten().chain(&self.void).find(|record| ends_before_start(record))
        {
            notices.push(format!(
                "ignoring timestamps and using line order instead, because the operation on line {} ends before it \
                 starts",
                first.lines.0
            ));
            for record in self.operations.iter_mut().flatten().chain(&mut self.void) {
                record.at_ns = None;
                if let Some(failure) = &mut record.failure {
                    failure.at_ns = None;
                }
            }
        }
        let constrains_history =
            |record: &OperationRecord| record.operation.returned.is_some() || !record.operation.input.is_read();
        // Both steps reuse the memory of the list, which may hold millions of records.
        #[expect(clippy::filter_map_identity, reason = "`flatten` would collect into a second list")]
        let mut operations: Vec<_> = self.operations.into_iter().filter_map(|record| record).collect();
        let mut void: Vec<_> = operations.extract_if(.., |record| !constrains_history(record)).collect();
        void.extend(self.void);
        History { object, operations, void, notices, texts: Vec::new() }
    }
}

fn ends_before_start(record: &OperationRecord) -> bool {
    let failed_at = record.failure.as_ref().and_then(|failure| failure.at_ns);
    record.at_ns.is_some_and(|(from, to)| to.or(failed_at).is_some_and(|to| to < from))
}
