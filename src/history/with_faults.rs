//! The history of a run as Jepsen's tools read it, with its faults.

use std::collections::BTreeSet;

use crate::cluster::config::RunConfig;
use crate::cluster::observation::Observer;
use crate::history::export::{Nemesis, to_edn_with};
use crate::history::log::HistoryLog;
use crate::history::{Format, parse};
use crate::kernel::sort;
use crate::scenario::input_error::InputError;
use crate::trace::recording::{Recording, SpanKind};
use dynamo_sim_data::narration::names::TraceFormatter;

/// Exports the whole history of every key that the `chosen` operations touch, since part of a key's history could not
/// be checked.
///
/// # Errors
/// The run's own history cannot be parsed.
pub(crate) fn edn(recording: &Recording, config: &RunConfig, chosen: &BTreeSet<u32>) -> Result<String, InputError> {
    let names = TraceFormatter { config };
    let mut log = HistoryLog::new(config, Vec::new());
    {
        let mut observers: [&mut dyn Observer; 1] = [&mut log];
        crate::cluster::run(config, &mut observers);
    }
    let bytes = log.finish()?;
    let text = String::from_utf8(bytes).map_err(|error| InputError::new(error.to_string()))?;
    let mut history =
        parse(&text, Some(Format::Jsonl)).map_err(|problems| InputError::new(problems.text("history")))?;
    let keys: BTreeSet<String> =
        chosen.iter().map(|index| names.raw_key(recording.operations[*index as usize].key)).collect();
    history.operations.retain(|recorded| keys.contains(&recorded.key));
    history.void.retain(|recorded| keys.contains(&recorded.key));
    let faults = recording.spans.iter().filter_map(|span| match span.what {
        SpanKind::Fault(step) => Some((span, names.action(&config.steps[step as usize].action))),
        _ => None,
    });
    let mut faults: Vec<Nemesis> = faults
        .flat_map(|(span, what)| {
            let stop = span.has_ended.then(|| Nemesis { at_ns: span.to.0, begins: false, what: what.clone() });
            std::iter::once(Nemesis { at_ns: span.from.0, begins: true, what }).chain(stop)
        })
        .collect();
    sort::by_key(&mut faults, |fault| fault.at_ns);
    Ok(to_edn_with(&history, &faults))
}
