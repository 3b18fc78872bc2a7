//! Advice for concepts that other tools express with one word, and that this format expresses with several fields.

/// Each entry has space-separated keywords, a description, the path of the target object, and the fields to write.
const IDIOMS: [(&str, &str, &str, &str); 13] = [
    (
        "pr",
        "reads that wait for 2 replicas, including 1 primary",
        "cluster.replication",
        r#""r": [2, { "count": 1, "of": "owners" }]"#,
    ),
    (
        "pw",
        "writes that wait for 2 replicas, including 1 primary",
        "cluster.replication",
        r#""w": [2, { "count": 1, "of": "owners" }]"#,
    ),
    ("notfound_ok", "`notfound_ok: false`", "cluster.reads", r#""not_found": "waits""#),
    ("replay_rate handoff_rate", "the hinted handoff rate", "cluster.hints", r#""throttle": "1MB/s""#),
    (
        "rolling rolling_restart rolling_upgrade",
        "a rolling restart",
        "script.0",
        r#""crash": "all", "for": "5s", "in_turn": {}"#,
    ),
    ("think think_time", "closed-loop clients", "clients.0", r#""arrival": { "closed": { "think": "10ms" } }"#),
    ("ramp spike burst surge sine diurnal", "a change in load", "script.0", r#""for": "5s", "load": { "factor": 3 }"#),
    ("crdt crdts or_set orset cart", "mergeable sets", "clients.0", r#""data": { "set": { "merge": "or_set" } }"#),
    ("graceful drain", "a clean restart", "script.0", r#""for": "5s", "crash": { "nodes": "n1", "announced": true }"#),
    ("backoff", "retries with backoff", "clients.0", r#""retries": { "times": 3, "backoff": { "base": "10ms" } }"#),
    ("increment counter", "a counter", "clients.0", r#""data": "counter", "mix": { "get": 1, "update": 1 }"#),
    ("power_loss power_failure", "a power failure", "script.0", r#""crash": { "nodes": "all", "disk": "tail_lost" }"#),
    (
        "between_regions",
        "a delay between two specific regions",
        "network",
        r#""links": [{ "between": ["region:us", "region:eu"], "delay": "40ms" }]"#,
    ),
];

pub(super) fn advice_for(word: &str) -> Option<String> {
    let (_, description, object, fields) =
        IDIOMS.iter().find(|(words, ..)| words.split(' ').any(|keyword| keyword == word))?;
    let object = object.strip_suffix(".0").map_or(format!("`{object}`"), |list| format!("an entry of `{list}`"));
    Some(format!("for {description}, write `{fields}` in {object}"))
}

#[cfg(test)]
mod tests {
    use crate::load;
    use crate::source::Memory;

    #[test]
    fn each_idiom_loads() {
        let text = r#"{ "version": 2, "duration": "1min", "cluster": { "nodes": 4, "regions": ["us", "eu"] },
            "network": { "between_regions": "1ms" }, "clients": [{ "rate": "1/s" }], "script": [null] }"#;
        for (_, _, object, fields) in super::IDIOMS {
            let fields: serde_json::Map<_, _> = serde_json::from_str(&format!("{{{fields}}}")).unwrap();
            let mut overrides: Vec<_> =
                fields.iter().map(|(name, value)| (format!("{object}.{name}"), value.to_string())).collect();
            if object == "script.0" {
                overrides.push(("script.0.at".into(), "1s".into()));
            }
            load(&Memory::new("a.json", text), &overrides).unwrap_or_else(|errors| panic!("{errors}"));
        }
    }
}
