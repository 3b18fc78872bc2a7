//! Handles requests for missing keys. They get a valid response, but YCSB times them with the failures, as
//! `READ-FAILED`, or as `READ-NOT_FOUND` if it reports each error separately.

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::Span;

use super::ReturnCounts;
use crate::files::latencies::columns::RawSeries;
use crate::files::latencies::report::Report;

/// Merges the latencies of requests for missing keys into their operation, for example `READ-NOT_FOUND` into `READ`. A
/// series that the user has selected by `tag` stays separate.
pub(super) fn merge_into_operations(
    report: &mut Report,
    returns: &BTreeMap<String, ReturnCounts>,
    min_latency: &mut BTreeMap<String, Span>,
    tag: Option<&str>,
) {
    let names: Vec<_> = report.operations.iter().map(|(name, _)| name.clone()).collect();
    for name in names.iter().filter(|name| Some(name.as_str()) != tag) {
        let Some((operation, status)) = name.rsplit_once('-') else { continue };
        let returns = returns.get(operation.trim_start_matches("Intended-")).copied().unwrap_or_default();
        let Some(index) = report.operations.iter().position(|(existing, _)| existing == name) else { continue };
        let has_missing_keys = returns.not_found > 0 && !names.contains(&format!("{operation}-NOT_FOUND"));
        match status {
            "NOT_FOUND" => {}
            "FAILED" if has_missing_keys && returns.failed == 0 => {}
            "FAILED" if has_missing_keys => {
                let responses = take_all_but_slowest(&mut report.operations[index].1.samples, returns.failed);
                if let Some((_, found)) = report.operations.iter_mut().find(|(existing, _)| existing == operation) {
                    found.samples.extend(responses);
                }
                continue;
            }
            _ => continue,
        }

        let (_, not_found) = report.operations.remove(index);
        let found = report.series_mut(operation).expect("removing an operation has made room for one");
        if not_found.quantiles.is_empty() || !not_found.samples.is_empty() {
            found.samples.extend(not_found.samples);
            continue;
        }

        // Two sets of percentiles cannot be merged. Use those of the requests that found their key or of those that did
        // not, whichever are more numerous.
        let has_fewer_found = found.quantiles.is_empty() || found.count < not_found.count;
        let note = if has_fewer_found && tag.is_none() {
            *found = RawSeries { omits_failures: true, ..not_found };
            match min_latency.remove(name) {
                Some(latency) => min_latency.insert(operation.into(), latency),
                None => min_latency.remove(operation),
            };
            format!(
                "most {operation} requests did not find their key, so the {name} latencies are used; use \
                 `tag:{operation}=FILE` to select the requests that did"
            )
        } else {
            found.omits_failures = true;
            format!(
                "ignoring the {name} latencies (key not found), because their percentiles cannot be merged with \
                 those of {operation}"
            )
        };
        report.notes.push(note);
    }
}

/// Removes and returns all samples but the slowest `failures`. Raw data does not say which requests failed, so the
/// slowest are assumed to have.
fn take_all_but_slowest(samples: &mut Vec<Span>, failures: u64) -> Vec<Span> {
    samples.sort_unstable();
    let responses = samples.len().saturating_sub(failures as usize);
    samples.drain(..responses).collect()
}
