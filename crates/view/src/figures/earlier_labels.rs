//! Converts figure labels from their earlier wording, so that existing `--rename` and `--style` rules keep working.

use super::common::{parse_metric, uppercase_first};

/// The name and an earlier label of each metric whose label has changed, as `scripts/released_labels.py` writes them.
const RELEASED_LABELS: &str = include_str!("released_labels.tsv");

/// Pairs of an earlier phrase and the current one. They are phrases rather than whole labels, because figures add
/// statistics, units and qualifiers. The longest match wins, so a row can override a more general one, or map a phrase
/// to itself to protect it.
const PHRASES: &[(&str, &str)] = &[
    // Terms that occur in many labels.
    ("copies", "replicas"),
    ("share", "fraction"),
    // Metric labels.
    ("agreement of views", "ring view agreement"),
    ("copies at the ack", "replica count at ack"),
    ("copies sent needlessly", "redundant replicas sent"),
    ("copies with a new owner", "total replicas moved"),
    ("deleted items that came back to stay", "permanently resurrected items"),
    ("deleted items that returned", "resurrected items"),
    ("detect a crash", "detect an outage"),
    ("effects of faults", "times a fault took effect"),
    ("failures in faults", "failures during faults"),
    ("fewest copies", "minimum replica count"),
    ("for a move", "for transfers"),
    ("from sending", "from send time"),
    ("just after their fault", "just after a fault"),
    ("keys behind", "keys out of sync"),
    ("keys sent although equal", "sent keys already in sync"),
    ("keys sent needlessly", "redundant keys sent"),
    ("lowest agreement of views", "minimum ring view agreement"),
    ("most hints held", "peak hints per node"),
    ("outages of gets a year", "get outages per year"),
    ("outages of puts a year", "put outages per year"),
    ("real operations per simulated one", "sampling factor"),
    ("refreshes of a stale ring", "stale ring refreshes"),
    ("rings", "distinct ring views"),
    ("rounds until every node knows", "rounds to converge"),
    ("shadowed writes among the lost ones", "lost writes that were shadowed"),
    ("size of the siblings of a read", "sibling size per read"),
    ("that know the last change", "with the latest ring view"),
    ("time until every node knows", "gossip convergence time"),
    ("until N copies", "to full replication"),
    ("utilization of admission", "admission slot utilization"),
    ("who is up", "node liveness"),
    ("widening for atomicity", "delta-atomicity staleness"),
    ("writes below N copies", "under-replicated writes"),
    // Column headings of topics.
    ("begun after their fault", "suspicions after a fault"),
    ("copies moved", "fraction of replicas moved"),
    ("of copies moved", "of replicas moved"),
    ("/ copies moved", "/ replicas moved"),
    ("keys not needed", "redundant keys sent"),
    ("nodes that detected it", "nodes detecting an outage"),
    ("not made: no room", "dropped: store full"),
    ("not made: past window", "skipped: past hint window"),
    ("replaced by newer", "replaced by newer hints"),
    ("time to move", "time to move data"),
    ("time to move data", "time to move data"),
    ("until all know a change", "gossip convergence time"),
    // Axes, legends, qualifiers and remarks.
    ("always overlap", "quorums always overlap"),
    ("writes always overlap", "writes always overlap"),
    ("beyond it", "beyond this line"),
    ("breaks here", "load limit"),
    ("highest node", "max node"),
    ("in all runs", "pooled across runs"),
    ("may not overlap", "quorums may not overlap"),
    ("of \"", "for step \""),
    ("of the runs", "across runs"),
    ("overlap is no guarantee", "quorum overlap does not guarantee fresh reads"),
    ("share that fails", "failure rate"),
    ("take this one", "recommended"),
    ("that are slower", "above this latency"),
    ("too few to draw", "too few stale reads to plot"),
    // Titles.
    ("against", "vs."),
    ("balance of the ring against the size of its metadata", "ring balance vs. metadata size"),
    ("chance to lose", "chance of losing"),
    ("healthy latency", "fault-free latency"),
    ("load of each node", "load per node"),
    ("share of time in which reads lack their quorum", "share of time without a read quorum"),
    ("share of time in which writes lack their quorum", "share of time without a write quorum"),
    ("the run over time", "run timeline"),
    ("what clients get in", "client impact of"),
    ("without and with", "with and without"),
];

/// Replaces the earlier phrases in `label` with the current ones. This may also change a label that is still current,
/// or a name from the scenario, so callers must try `label` itself first.
pub(super) fn to_current_wording(label: &str) -> String {
    let mut converted = String::new();
    let mut offset = 0;
    while let Some(next) = label[offset..].chars().next() {
        let matches = PHRASES.iter().filter(|(earlier, _)| has_phrase_at(label, offset, earlier));
        let Some(&(earlier, current)) = matches.max_by_key(|(earlier, _)| earlier.len()) else {
            converted.push(next);
            offset += next.len_utf8();
            continue;
        };

        // Figures capitalize the first letter of most labels.
        if next.is_uppercase() {
            converted.push_str(&uppercase_first(current));
        } else {
            converted.push_str(current);
        }
        offset += earlier.len();
    }
    converted
}

/// Returns what `label` is called now, for each metric whose released label it begins with. Releases have given one
/// label to different metrics. Metrics whose names have a variable part are left to [`PHRASES`].
pub(super) fn from_released_label(label: &str) -> impl Iterator<Item = String> {
    RELEASED_LABELS.lines().filter_map(move |row| {
        let (name, earlier) = row.split_once('\t').filter(|(_, earlier)| has_phrase_at(label, 0, earlier))?;
        Some(uppercase_first(&parse_metric(name)?.figure_label()) + &to_current_wording(&label[earlier.len()..]))
    })
}

/// Returns whether `phrase` occurs as whole words at byte `offset`. Case is ignored, as it is by `--style`.
fn has_phrase_at(label: &str, offset: usize, phrase: &str) -> bool {
    let end = offset + phrase.len();
    let Some(text) = label.get(offset..end) else { return false };
    text.eq_ignore_ascii_case(phrase) && !is_inside_word(label, offset) && !is_inside_word(label, end)
}

fn is_inside_word(label: &str, offset: usize) -> bool {
    label[..offset].ends_with(char::is_alphabetic) && label[offset..].starts_with(char::is_alphabetic)
}

#[cfg(test)]
mod tests {
    use super::{RELEASED_LABELS, to_current_wording};
    use crate::figures::common::{append_unit, metric_label, metric_name, uppercase_first};
    use crate::figures::edits::parse_rename_rule;

    #[test]
    fn earlier_metric_labels_convert_to_current_labels() {
        for (earlier, path) in [
            ("Fewest copies at the end", "copies.end_min"),
            ("Mean copies at the ack", "copies.at_ack.mean"),
            ("Copies sent / copies moved", "movement.ratio"),
            ("Share of copies moved", "movement.reassigned"),
            ("Mean size of the siblings of a read (bytes)", "siblings.bytes.mean"),
        ] {
            assert_eq!(to_current_wording(earlier), metric_label(path));
        }
    }

    #[test]
    fn rename_accepts_every_released_label() {
        for (name, earlier) in RELEASED_LABELS.lines().map(|row| row.split_once('\t').unwrap()) {
            let name = if earlier.contains("{op}") { name.replacen("{}", "get", 1) } else { name.into() };
            let earlier = uppercase_first(&earlier.replace("{stat}", "mean").replace("{op}", "get"));
            let column = super::parse_metric(&name.replace("{}", "mean")).expect(&name).column();
            let earlier = append_unit((earlier, metric_name(&column).1));
            let rule = parse_rename_rule(&format!("{earlier}=Mine"), &[metric_label(&column)]);
            assert_eq!(rule.map(|(old, _)| old), Some(metric_label(&column)), "{earlier}");
        }
    }

    #[test]
    fn conversion_keeps_variable_parts_and_capitalization() {
        for (earlier, current) in [
            ("take this one", "recommended"),
            ("Copies moved", "Fraction of replicas moved"),
            ("Share of gets that are slower", "Fraction of gets above this latency"),
            ("p99 time until n copies", "p99 time to full replication"),
            ("Effects of faults, of \"crash\"", "Times a fault took effect, for step \"crash\""),
            ("beyond it, R+W≤N", "beyond this line, R+W≤N"),
            ("beyond it, reads and writes always overlap", "beyond this line, reads and writes always overlap"),
        ] {
            assert_eq!(to_current_wording(earlier), current);
        }
    }

    #[test]
    fn parts_of_words_are_not_converted() {
        assert_eq!(to_current_wording("shared strings"), "shared strings");
    }

    #[test]
    fn rename_tries_earlier_wording_last() {
        let rule = |old: &str| Some((old.to_string(), "Rate".to_string()));
        assert_eq!(parse_rename_rule("Share=Rate", &["Fraction".to_string()]), rule("Fraction"));
        assert_eq!(parse_rename_rule("Share=Rate", &["Fraction".to_string(), "Share".to_string()]), rule("Share"));
    }
}
