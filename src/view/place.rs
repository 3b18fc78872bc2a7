//! Phrases that say in which window and for which clients a number was measured.

use crate::check::expectation::Narrow;
use crate::measure::humanize::with_unit;
use crate::results::settings_table::{Column, WindowAndClients};

/// The phrase for a window, for use within a sentence.
pub fn window_words(window: &str) -> String {
    match window {
        "all" => "in the whole run".into(),
        "before" => "before any fault".into(),
        "during" => "during faults".into(),
        "after" => "after the faults".into(),
        name => format!("during {name:?}"),
    }
}

/// Phrases for the window and the clients of a measurement, omitting the whole run and all clients. Names are enclosed
/// in `quotes`.
pub(super) fn place_words(place: &WindowAndClients, quotes: &str) -> Vec<String> {
    let step = place.step.as_ref().map(|step| format!("during {quotes}{step}{quotes}"));
    let window = step.or_else(|| (place.window != "all").then(|| window_words(&place.window)));
    let clients = place.clients.as_ref().map(|clients| match clients.strip_prefix("region:") {
        Some(region) => format!("for region {quotes}{region}{quotes}"),
        None => format!("for {quotes}{clients}{quotes}"),
    });
    window.into_iter().chain(clients).collect()
}

/// Phrases for the parts of a run that a number covers, as used in the labels of figures.
pub(super) fn narrow_words(narrow: &Narrow) -> Vec<String> {
    let parts = [
        narrow.window.as_deref().map(window_words),
        narrow.group().map(|group| format!("for {group}")),
        narrow.region().map(|region| format!("region {region}")),
        narrow.nodes.as_ref().map(|nodes| format!("at {}", nodes.join(" "))),
        narrow.step.as_ref().map(|step| format!("of {step:?}")),
    ];
    parts.into_iter().flatten().collect()
}

/// A note that a count leaves out many events of the `settle` period.
pub(super) fn settle_note(column: &Column) -> Option<String> {
    let mut query = column.query()?;
    let amount = with_unit(column.in_settle?, query.metric.unit());
    let up_to = if column.cells.len() > 1 { "up to " } else { "" };
    query.narrow.window = Some("settle".into());
    Some(format!("{} ends with the load; `{query}` has {up_to}{amount} more", query.metric))
}

/// The labels of the numbers that a topic has asked for, and that are left out because they are zero.
pub(super) fn hidden_zeros(columns: &[Column]) -> Vec<String> {
    let zeros = columns.iter().filter(|column| column.asked && column.is_hidden && column.is_zero());
    let mut labels = Vec::new();
    for query in zeros.filter_map(Column::query) {
        let mut words = vec![query.metric.label().replace(": ", " by ")];
        words.extend(narrow_words(&query.narrow));
        labels.push(words.join(" "));
    }
    labels
}
