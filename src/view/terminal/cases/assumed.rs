//! The sentences below the table of cases: the assumptions that decide its numbers, and what is left to do.

use super::{bytes, percent, rough, time};
use crate::kernel::time::Span;
use crate::measure::wording::{count, counted, list};
use crate::protocol::config::Deletes;
use crate::scenario::Loaded;
use crate::scenario::build::sample::keys_per_counted;
use crate::scenario::spec::{Action, Arrival, ClientGroup, KeyChoice, Spec};

/// The writes that got no hint, and how often repairs must run for no delete among them to be undone.
pub(super) fn repair(spec: &Spec, past_window: Option<f64>) -> Option<String> {
    // The successor of a node gets them with its ranges.
    let is_succeeded = spec.script.iter().any(|step| matches!(step.action, Action::Replace(_) | Action::Leave(_)));
    let writes = rough(past_window.filter(|writes| *writes > 0.0 && !is_succeeded)?);
    let outage = spec.script.iter().filter_map(|step| step.for_).max().unwrap_or(Span::ZERO).as_secs();
    let deadline = match spec.cluster.deletes {
        Deletes::Tombstone { keep: Some(keep), .. } if keep.as_secs() <= outage => {
            format!("; tombstones last {}, so deleted data can return", time(keep.as_secs()))
        }
        Deletes::Tombstone { keep: Some(keep), .. } => {
            let (left, keep) = (time(keep.as_secs() - outage), time(keep.as_secs()));
            format!(" within {left} (tombstones last {keep})")
        }
        Deletes::Tombstone { keep: None, .. } | Deletes::Remove => String::new(),
    };
    Some(format!("{writes} writes got no hint and need a repair{deadline}"))
}

/// What the cases without latencies stand for. `samples` are the cases with their samples.
pub(super) fn sampled(loaded: &Loaded, samples: &[(&Spec, u64)]) -> String {
    let sampled = || samples.iter().filter(|(_, sample)| *sample > 1);
    let (Some((spec, least)), Some((_, most))) = (sampled().min_by_key(|one| one.1), sampled().max_by_key(|one| one.1))
    else {
        return String::new();
    };
    let part = if least == most { count(*least) } else { format!("{} to {}", count(*least), count(*most)) };
    let counted = spec.clients.iter().filter_map(|group| group.keys.count()).max();
    let keys = counted.map(|keys| f64::from(keys) * keys_per_counted(spec, &loaded.files));
    let size =
        spec.cluster.data.zip(keys).map(|(data, keys)| format!(" of {} in {} keys", bytes(data.0 as f64), rough(keys)));
    format!(" Rows without P99 simulate 1 in {part}{}, and miss brief failures.", size.unwrap_or_default())
}

fn keys(group: &ClientGroup) -> String {
    let keys = || counted(group.keys.count().unwrap_or(0), "key");
    match (&group.arrival, &group.keys) {
        (Arrival::Trace(_), _) => "the keys of a trace".into(),
        (_, KeyChoice::Uniform(_) | KeyChoice::Sequential(_)) => format!("{}, equally likely", keys()),
        (_, KeyChoice::Zipf(law) | KeyChoice::Latest(law)) => format!("{}, Zipf {}", keys(), law.exponent),
        (_, KeyChoice::Hot(hot)) => format!("{}, {} of them hot", keys(), count(hot.hot.into())),
        (_, KeyChoice::New) => "new keys".into(),
        (_, KeyChoice::Only(names)) => counted(names.len(), "key"),
    }
}

/// `busiest` is the utilization of the busiest disk or CPU without faults.
pub(super) fn assumed(spec: &Spec, samples: &[(&Spec, u64)], busiest: Option<f64>) -> String {
    let mut all: Vec<String> = spec.clients.iter().map(keys).collect();
    all.dedup();
    let mut parts = vec![format!("{} (decides stale reads)", list(all.iter().map(String::as_str), 2))];
    parts.push(match busiest {
        Some(share) => format!("the busiest node is {} in use (decides P99)", percent(share)),
        None if samples.iter().any(|(spec, _)| spec.script.is_empty()) => "requests take no disk or CPU time".into(),
        None => "the file's service times (decide P99)".into(),
    });
    if spec.clients.iter().any(|group| matches!(group.arrival, Arrival::Closed(_))) {
        parts.push("closed clients send nothing while they wait, which hides stalls".into());
    }
    let moves =
        |(spec, _): &(&Spec, u64)| spec.script.iter().any(|step| step.action.disturbs() && !step.action.is_fault());
    if samples.iter().any(moves) && spec.cluster.storage.throughput.0.is_none() {
        parts.push("streams cost no disk time (`cluster.storage.throughput`)".into());
    }
    format!("Assumed: {}; warm caches, no compaction, no full disk.", parts.join("; "))
}
