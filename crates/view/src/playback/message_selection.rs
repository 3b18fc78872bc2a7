//! Selects the messages of a run that is too large for a page.
//!
//! Background messages are omitted first, unless they were lost. Then the messages furthest from any anomaly are
//! omitted, so that the page still shows what went wrong.

use dynamo_sim_core::kernel::{SimTime, Span};
use dynamo_sim_core::network::TrafficClass;
use dynamo_sim_trace::recording::{HighlightKind, Message, Recording};

/// Limits on the number of messages in a page.
#[derive(Clone, Copy, Debug)]
pub(super) struct MessageLimits {
    /// With more messages than this, background messages are omitted.
    pub background_threshold: usize,
    /// The maximum number of messages to keep.
    pub max_messages: usize,
}

impl MessageLimits {
    /// Returns the limits for a 24 MB page. A message takes about 8 bytes, plus 4 for its share of operations and
    /// versions.
    pub(super) fn for_recording(recording: &Recording) -> MessageLimits {
        let available_bytes = 24_000_000_usize.saturating_sub(4 * recording.messages.len());
        MessageLimits { background_threshold: 1_000_000, max_messages: available_bytes / 8 }
    }
}

/// The indices of the messages that a page includes.
#[derive(Debug)]
pub(super) struct MessageSelection {
    pub messages: Vec<usize>,
    /// A note on what was omitted, or empty if nothing was.
    pub omission_note: String,
}

/// Selects the messages for a page among those sent between `from` and `to`.
pub(super) fn select_messages(
    recording: &Recording,
    (from, to): (SimTime, SimTime),
    limits: MessageLimits,
) -> MessageSelection {
    let recorded = &recording.messages;
    let start = recorded.partition_point(|message| message.sent_at < from);
    let end = recorded.partition_point(|message| message.sent_at <= to);
    let mut messages: Vec<usize> = (start..end).collect();
    let range_note =
        if messages.len() < recorded.len() { "Only messages sent between --from and --to are shown." } else { "" };
    if messages.len() <= limits.background_threshold {
        return MessageSelection { messages, omission_note: range_note.into() };
    }
    let mut omission_note = format!("The run has {} messages, so background traffic is omitted", messages.len());
    messages.retain(|index| is_foreground(&recorded[*index]) || recorded[*index].status.is_lost());
    if messages.len() > limits.max_messages {
        messages.select_nth_unstable_by_key(limits.max_messages, |index| {
            (distance_to_nearest_anomaly(recording, recorded[*index].sent_at), *index)
        });
        messages.truncate(limits.max_messages);
        messages.sort_unstable();
        omission_note.push_str(&format!(", as are all but the {} messages closest to an anomaly", limits.max_messages));
    }
    omission_note.push_str("; use --from and --to to see a shorter period in full. ");
    omission_note.push_str(range_note);
    MessageSelection { messages, omission_note: omission_note.trim_end().into() }
}

fn is_foreground(message: &Message) -> bool {
    !matches!(message.leg.class(), TrafficClass::Gossip | TrafficClass::AntiEntropy | TrafficClass::Transfer)
}

/// Returns the time from `at` to the nearest anomaly. The slowest operations, which are listed last, do not count.
fn distance_to_nearest_anomaly(recording: &Recording, at: SimTime) -> Span {
    let slowest = recording.highlights.iter().rev().take_while(|find| find.kind == HighlightKind::Slowest).count();
    let finds = &recording.highlights[..recording.highlights.len() - slowest];
    let next = finds.partition_point(|find| find.at < at);
    let neighbours = [next.checked_sub(1), Some(next)].into_iter().flatten().filter_map(|index| finds.get(index));
    neighbours.map(|find| find.at.since(at).max(at.since(find.at))).min().unwrap_or(Span::MAX)
}

#[cfg(test)]
mod tests {
    use dynamo_sim_scenario::build::run_config;
    use dynamo_sim_scenario::load;
    use dynamo_sim_scenario::source::Memory;
    use dynamo_sim_trace::recording::record;

    use super::*;

    #[test]
    fn background_messages_are_dropped_first_and_anomalies_are_kept() {
        let text = include_str!("../../../../scenarios/ce-3-sloppy-stale-after-ack.json");
        let loaded = load(&Memory::new("ce-3.json", text), &[]).expect("the scenario is right");
        let built = run_config(&loaded.settings[0].spec, 1, &loaded.files).expect("it makes a run");
        let (recording, _) = record(&built.config);
        let full_range = (SimTime::ZERO, SimTime::MAX);
        let count = recording.messages.len();
        let select = |background_threshold, max_messages| {
            select_messages(&recording, full_range, MessageLimits { background_threshold, max_messages })
        };
        let whole = select(count, count);
        assert_eq!((whole.messages.len(), whole.omission_note.as_str()), (count, ""));
        let stale = recording.highlights.first().expect("a read is stale").at;
        let rest = select_messages(
            &recording,
            (stale, SimTime::MAX),
            MessageLimits { background_threshold: count, max_messages: count },
        );
        assert!(
            rest.messages.len() < count && rest.omission_note.starts_with("Only messages sent between"),
            "{rest:?}"
        );
        let shorter = select_messages(
            &recording,
            (stale, SimTime::MAX),
            MessageLimits { background_threshold: count - 1, max_messages: count },
        );
        assert_eq!(shorter.messages, rest.messages, "a shorter period is shown in full");
        let foreground = select(count - 1, count);
        let is_background = |index: &usize| !is_foreground(&recording.messages[*index]);
        let (background, lost): (Vec<usize>, Vec<usize>) =
            (0..count).filter(is_background).partition(|index| !recording.messages[*index].status.is_lost());
        assert!(!background.is_empty() && !lost.is_empty(), "there is gossip, and some of it is lost");
        assert!(background.iter().all(|index| !foreground.messages.contains(index)));
        assert!(lost.iter().all(|index| foreground.messages.contains(index)));
        let few = select(0, 5);
        assert_eq!(few.messages.len(), 5);
        let far = |index: &usize| recording.messages[*index].sent_at.since(stale) > Span::from_ms(20);
        assert!(!few.messages.iter().any(far), "{few:?}");
        assert!(few.omission_note.contains("all but the 5"), "{}", few.omission_note);
    }
}
