//! The words for when and for whom a number was measured.

use crate::results::settings_table::Place;

/// A window within a sentence.
pub fn window_words(window: &str) -> String {
    match window {
        "all" => "in the whole run".into(),
        "before" => "before any fault".into(),
        "during" => "during faults".into(),
        "after" => "after the faults".into(),
        name => format!("during {name:?}"),
    }
}

/// Its window unless that is the whole run, and its clients unless they are all. Names stand between `quotes`.
pub(super) fn place_words(place: &Place, quotes: &str) -> Vec<String> {
    let step = place.step.as_ref().map(|step| format!("during {quotes}{step}{quotes}"));
    let window = step.or_else(|| (place.window != "all").then(|| window_words(&place.window)));
    let clients = place.clients.as_ref().map(|clients| match clients.strip_prefix("region:") {
        Some(region) => format!("for region {quotes}{region}{quotes}"),
        None => format!("for {quotes}{clients}{quotes}"),
    });
    window.into_iter().chain(clients).collect()
}
