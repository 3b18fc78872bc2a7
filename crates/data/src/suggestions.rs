//! Spelling suggestions for unknown names.

const MAX_NAME_LEN: usize = 200;

/// Returns the known name closest to `name`, if it is close enough to be a likely typo.
pub fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    nearest_dyn(name, &mut known.into_iter())
}

/// The names that real stores use for settings, each with this program's name. Edit distance would not find these.
const SYNONYMS: [(&str, &str); 10] = [
    ("rf", "n"),
    ("replication_factor", "n"),
    ("replicas", "n"),
    ("n_val", "n"),
    ("read_consistency", "r"),
    ("write_consistency", "w"),
    ("num_tokens", "per_node"),
    ("vnodes", "per_node"),
    ("disk_loss", "wipe"),
    ("conflict_resolution", "versioning"),
];

fn nearest_dyn<'a>(name: &str, known: &mut dyn Iterator<Item = &'a str>) -> Option<&'a str> {
    // Comparing a name of megabytes would take minutes, and no known name is that long.
    if name.len() > MAX_NAME_LEN {
        return None;
    }
    let lower = name.to_lowercase();
    let mut best: Option<(usize, &str)> = None;
    for candidate in known {
        if SYNONYMS.contains(&(&lower, candidate)) {
            return Some(candidate);
        }
        let limit = (candidate.chars().count().max(name.chars().count()) / 3).max(1);
        let other = candidate.to_lowercase();
        // The distance is at least the difference in length, which is far cheaper to find.
        if lower.chars().count().abs_diff(other.chars().count()) > limit {
            continue;
        }
        let distance = strsim::damerau_levenshtein(&lower, &other);
        if distance <= limit && best.is_none_or(|(best_distance, _)| distance < best_distance) {
            best = Some((distance, candidate));
        }
    }
    best.map(|(_, candidate)| candidate)
}

/// Returns `; did you mean X?` if a known name is close, and otherwise lists the known names.
pub fn suggestion<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    format!("; {}", spelling_hint(name, &mut known.into_iter()))
}

pub fn spelling_hint(name: &str, known: &mut dyn Iterator<Item = &str>) -> String {
    let all: Vec<&str> = known.collect();
    match (nearest(name, all.iter().copied()), all.len()) {
        (Some(near), _) => format!("did you mean `{near}`?"),
        (None, 0) => "none are known".to_string(),
        (None, 1..=24) => format!("known: {}", all.join(", ")),
        (None, count) => format!("known: {} … {} ({count} in total)", all[..3].join(", "), all[count - 1]),
    }
}
