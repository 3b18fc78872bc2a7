//! Selects the messages of a run that is too large for a page.
//!
//! Background messages are omitted first, unless they were lost. Then the messages furthest from any anomaly are
//! omitted, so that the page still shows what went wrong.

use crate::kernel::time::{SimTime, Span};
use crate::network::TrafficClass;
use crate::trace::recording::{FindKind, Message, Recording};

/// Limits on the number of messages in a page.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// With more messages than this, background messages are omitted.
    pub whole: usize,
    /// The maximum number of messages to keep.
    pub most: usize,
}

impl Limits {
    /// Returns the limits for a 24 MB page. A message takes about 8 bytes, plus 4 for its share of operations and
    /// versions.
    pub fn for_recording(recording: &Recording) -> Limits {
        let available_bytes = 24_000_000_usize.saturating_sub(4 * recording.messages.len());
        Limits { whole: 1_000_000, most: available_bytes / 8 }
    }
}

/// The indices of the messages that a page includes.
#[derive(Debug)]
pub(super) struct MessageSelection {
    pub messages: Vec<usize>,
    /// A note on what was omitted, or empty if nothing was.
    pub left_out: String,
}

/// Selects the messages for a page among those sent between `from` and `to`.
pub(super) fn select_messages(
    recording: &Recording,
    (from, to): (SimTime, SimTime),
    limits: Limits,
) -> MessageSelection {
    let recorded = &recording.messages;
    let start = recorded.partition_point(|message| message.sent < from);
    let end = recorded.partition_point(|message| message.sent <= to);
    let mut messages: Vec<usize> = (start..end).collect();
    let range_note =
        if messages.len() < recorded.len() { "Only messages sent between --from and --to are shown." } else { "" };
    if messages.len() <= limits.whole {
        return MessageSelection { messages, left_out: range_note.into() };
    }
    let mut omission_note = format!("The run has {} messages, so background traffic is omitted", messages.len());
    messages.retain(|index| is_of_clients(&recorded[*index]) || recorded[*index].end.is_lost());
    if messages.len() > limits.most {
        messages.select_nth_unstable_by_key(limits.most, |index| {
            (distance_to_nearest_anomaly(recording, recorded[*index].sent), *index)
        });
        messages.truncate(limits.most);
        messages.sort_unstable();
        omission_note.push_str(&format!(", as are all but the {} messages closest to an anomaly", limits.most));
    }
    omission_note.push_str("; use --from and --to to see a shorter period in full. ");
    omission_note.push_str(range_note);
    MessageSelection { messages, left_out: omission_note.trim_end().into() }
}

fn is_of_clients(message: &Message) -> bool {
    !matches!(message.leg.class(), TrafficClass::Gossip | TrafficClass::AntiEntropy | TrafficClass::Transfer)
}

/// Returns the time from `at` to the nearest anomaly. The slowest operations, which are listed last, do not count.
fn distance_to_nearest_anomaly(recording: &Recording, at: SimTime) -> Span {
    let slowest = recording.finds.iter().rev().take_while(|find| find.kind == FindKind::Slowest).count();
    let finds = &recording.finds[..recording.finds.len() - slowest];
    let next = finds.partition_point(|find| find.at < at);
    let neighbours = [next.checked_sub(1), Some(next)].into_iter().flatten().filter_map(|index| finds.get(index));
    neighbours.map(|find| find.at.since(at).max(at.since(find.at))).min().unwrap_or(Span::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::{build::run_config, load, source::Memory};
    use crate::trace::recording::record;

    #[test]
    fn background_messages_are_dropped_first_and_anomalies_are_kept() {
        let text = include_str!("../../../scenarios/ce-3-sloppy-stale-after-ack.json");
        let loaded = load(&Memory::new("ce-3.json", text), &[]).expect("the scenario is right");
        let built = run_config(&loaded.settings[0].spec, 1, &loaded.files).expect("it makes a run");
        let (recording, _) = record(&built.config);
        let full_range = (SimTime::ZERO, SimTime::MAX);
        let count = recording.messages.len();
        let select = |background_threshold, max_messages| {
            select_messages(&recording, full_range, Limits { whole: background_threshold, most: max_messages })
        };
        let whole = select(count, count);
        assert_eq!((whole.messages.len(), whole.left_out.as_str()), (count, ""));
        let stale = recording.finds.first().expect("a read is stale").at;
        let rest = select_messages(&recording, (stale, SimTime::MAX), Limits { whole: count, most: count });
        assert!(rest.messages.len() < count && rest.left_out.starts_with("Only messages sent between"), "{rest:?}");
        let shorter = select_messages(&recording, (stale, SimTime::MAX), Limits { whole: count - 1, most: count });
        assert_eq!(shorter.messages, rest.messages, "a shorter period is shown in full");
        let foreground = select(count - 1, count);
        let is_background = |index: &usize| !is_of_clients(&recording.messages[*index]);
        let (background, lost): (Vec<usize>, Vec<usize>) =
            (0..count).filter(is_background).partition(|index| !recording.messages[*index].end.is_lost());
        assert!(!background.is_empty() && !lost.is_empty(), "there is gossip, and some of it is lost");
        assert!(background.iter().all(|index| !foreground.messages.contains(index)));
        assert!(lost.iter().all(|index| foreground.messages.contains(index)));
        let few = select(0, 5);
        assert_eq!(few.messages.len(), 5);
        let far = |index: &usize| recording.messages[*index].sent.since(stale) > Span::from_ms(20);
        assert!(!few.messages.iter().any(far), "{few:?}");
        assert!(few.left_out.contains("all but the 5"), "{}", few.left_out);
    }
}
