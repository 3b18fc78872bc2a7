//! Recognizes the terms that real stores use for features that the simulator does not model.

/// Unsupported terms, grouped by feature, with the start of the error message for each.
const UNSUPPORTED_TERMS: [(&[&str], &str); 6] = [
    (&["serial", "local_serial", "serial_consistency", "cas", "lwt", "if_not_exists"], "lightweight transactions are"),
    (&["ttl", "default_time_to_live"], "expiring values (TTLs) are"),
    (&["batch", "batches"], "batches are"),
    (&["compaction", "gc"], "compaction and garbage collection are"),
    (&["tablets", "shards"], "tablets and shards are"),
    (&["node_confirms"], "Riak's `node_confirms` is"),
];

/// Returns an error message if an unknown field or value names an unsupported feature.
pub(crate) fn unsupported_feature_message(word: &str) -> Option<String> {
    let (_, feature) =
        UNSUPPORTED_TERMS.iter().find(|(words, _)| words.iter().any(|term| term.eq_ignore_ascii_case(word)))?;
    Some(format!("{feature} not modelled (got {word:?}); see docs/reference/gaps.md for all unsupported features"))
}
