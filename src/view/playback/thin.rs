//! Thins out a run that is too large for a page. Background messages are dropped first, unless they were lost. Then the
//! messages furthest from any anomaly are dropped, so that the page still shows what went wrong.

use crate::kernel::time::{SimTime, Span};
use crate::network::TrafficClass;
use crate::trace::recording::{FindKind, Message, Recording};

/// Limits on the number of messages in a page.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// With more messages than this, background messages are left out.
    pub whole: usize,
    /// The largest number of messages that are kept.
    pub most: usize,
}

impl Limits {
    /// The limits for a page of 24 MB. A message takes about 8 bytes, plus 4 for its share of operations and versions.
    pub fn for_recording(recording: &Recording) -> Limits {
        let room = 24_000_000_usize.saturating_sub(4 * recording.messages.len());
        Limits { whole: 1_000_000, most: room / 8 }
    }
}

/// The indices of the messages that a page includes.
#[derive(Debug)]
pub(super) struct MessageSelection {
    pub messages: Vec<usize>,
    /// What is left out, in words; empty if nothing is.
    pub left_out: String,
}

/// Selects the messages for a page among those sent between `from` and `to`.
pub(super) fn select_messages(
    recording: &Recording,
    (from, to): (SimTime, SimTime),
    limits: Limits,
) -> MessageSelection {
    let recorded = &recording.messages;
    let begins = recorded.partition_point(|message| message.sent < from);
    let ends = recorded.partition_point(|message| message.sent <= to);
    let mut messages: Vec<usize> = (begins..ends).collect();
    let part =
        if messages.len() < recorded.len() { "Only messages sent between --from and --to are shown." } else { "" };
    if messages.len() <= limits.whole {
        return MessageSelection { messages, left_out: part.into() };
    }
    let mut left_out = format!("The run has {} messages, so background traffic is omitted", messages.len());
    messages.retain(|at| is_of_clients(&recorded[*at]) || recorded[*at].end.is_lost());
    if messages.len() > limits.most {
        messages.select_nth_unstable_by_key(limits.most, |at| {
            (distance_to_nearest_anomaly(recording, recorded[*at].sent), *at)
        });
        messages.truncate(limits.most);
        messages.sort_unstable();
        left_out.push_str(&format!(", as are all but the {} messages closest to an anomaly", limits.most));
    }
    left_out.push_str("; use --from and --to to see a shorter period in full. ");
    left_out.push_str(part);
    MessageSelection { messages, left_out: left_out.trim_end().into() }
}

fn is_of_clients(message: &Message) -> bool {
    !matches!(message.leg.class(), TrafficClass::Gossip | TrafficClass::AntiEntropy | TrafficClass::Transfer)
}

/// The time from `at` to the nearest anomaly. The slowest operations, which end the list of finds, do not count.
fn distance_to_nearest_anomaly(recording: &Recording, at: SimTime) -> Span {
    let slowest = recording.finds.iter().rev().take_while(|find| find.kind == FindKind::Slowest).count();
    let finds = &recording.finds[..recording.finds.len() - slowest];
    let next = finds.partition_point(|find| find.at < at);
    let around = [next.checked_sub(1), Some(next)].into_iter().flatten().filter_map(|place| finds.get(place));
    around.map(|find| find.at.since(at).max(at.since(find.at))).min().unwrap_or(Span::MAX)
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
        let all = (SimTime::ZERO, SimTime::MAX);
        let count = recording.messages.len();
        let kept_of = |whole, most| select_messages(&recording, all, Limits { whole, most });
        let whole = kept_of(count, count);
        assert_eq!((whole.messages.len(), whole.left_out.as_str()), (count, ""));
        let stale = recording.finds.first().expect("a read is stale").at;
        let rest = select_messages(&recording, (stale, SimTime::MAX), Limits { whole: count, most: count });
        assert!(rest.messages.len() < count && rest.left_out.starts_with("Only messages sent between"), "{rest:?}");
        let shorter = select_messages(&recording, (stale, SimTime::MAX), Limits { whole: count - 1, most: count });
        assert_eq!(shorter.messages, rest.messages, "a shorter period is shown in full");
        let foreground = kept_of(count - 1, count);
        let is_background = |at: &usize| !is_of_clients(&recording.messages[*at]);
        let (background, lost): (Vec<usize>, Vec<usize>) =
            (0..count).filter(is_background).partition(|at| !recording.messages[*at].end.is_lost());
        assert!(!background.is_empty() && !lost.is_empty(), "there is gossip, and some of it is lost");
        assert!(background.iter().all(|at| !foreground.messages.contains(at)));
        assert!(lost.iter().all(|at| foreground.messages.contains(at)));
        let few = kept_of(0, 5);
        assert_eq!(few.messages.len(), 5);
        let far = |at: &usize| recording.messages[*at].sent.since(stale) > Span::from_ms(20);
        assert!(!few.messages.iter().any(far), "{few:?}");
        assert!(few.left_out.contains("all but the 5"), "{}", few.left_out);
    }
}
