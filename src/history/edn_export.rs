//! Exports a run's history and faults in Jepsen's EDN format.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::{Observer, RunConfig};
use dynamo_sim_data::InputError;
use dynamo_sim_data::narration::TraceFormatter;
use dynamo_sim_trace::recording::{Recording, SpanKind};

use crate::history::export::{Nemesis, to_edn_with};
use crate::history::log::HistoryLog;
use crate::history::{Format, parse};

/// Exports the full history of every key that the `selected` operations touch, because a partial history cannot be
/// checked.
///
/// # Errors
/// Fails if the recorded history cannot be parsed.
pub(crate) fn export_edn(
    recording: &Recording,
    config: &RunConfig,
    selected: &BTreeSet<u32>,
) -> Result<String, InputError> {
    let names = TraceFormatter { config };
    let mut log = HistoryLog::new(config, Vec::new());
    {
        let mut observers: [&mut dyn Observer; 1] = [&mut log];
        dynamo_sim_core::cluster::run(config, &mut observers);
    }
    let bytes = log.finish()?;
    let text = String::from_utf8(bytes).map_err(|error| InputError::new(error.to_string()))?;
    let mut history =
        parse(&text, Some(Format::Jsonl)).map_err(|problems| InputError::new(problems.text("history")))?;
    let keys: BTreeSet<String> =
        selected.iter().map(|index| names.raw_key(recording.operations[*index as usize].key)).collect();
    history.operations.retain(|operation| keys.contains(&operation.key));
    history.void.retain(|operation| keys.contains(&operation.key));
    let faults = recording.spans.iter().filter_map(|span| match span.kind {
        SpanKind::Fault(step) => Some((span, names.action(&config.steps[step as usize].action))),
        _ => None,
    });
    let mut faults: Vec<Nemesis> = faults
        .flat_map(|(span, description)| {
            let stop = span.has_ended.then(|| Nemesis { at_ns: span.to.0, begins: false, what: description.clone() });
            std::iter::once(Nemesis { at_ns: span.from.0, begins: true, what: description }).chain(stop)
        })
        .collect();
    faults.sort_by_key(|fault| fault.at_ns);
    Ok(to_edn_with(&history, &faults))
}
