//! The playback page, which animates a run: a space-time diagram, the ring, and the versions of a key.
//!
//! `trace::recording` records the state at each moment. The page only looks that state up and derives nothing, so it
//! cannot disagree with the nodes. Like the HTML report, the page is self-contained.

mod encoder;
mod initial_view;
mod lanes;
mod mechanisms;
mod message_selection;
mod overview;
mod runs;
mod tokens;
mod versions;
mod visibility;

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_data::{InputError, deflate_base64};
use dynamo_sim_scenario::sweep::AxisValue;
use dynamo_sim_scenario::values::duration_text;
use dynamo_sim_trace::Violation;
use dynamo_sim_trace::recording::Recording;
use encoder::RunEncoder;
pub use mechanisms::record_mechanisms;
use message_selection::MessageLimits;
pub use runs::{SeedRuns, is_idle, page, record_run, simulate_seed};
use serde_json::{Value as Json, json};
pub use visibility::VisibilityProbe;

use super::html::Page;

const BODY: &str = include_str!("body.html");
const STYLE: &str = concat!(include_str!("colours.css"), include_str!("playback.css"));
/// The page's scripts, in dependency order.
const SCRIPTS: [&str; 16] = [
    include_str!("decode.js"),
    include_str!("model.js"),
    include_str!("words.js"),
    include_str!("scale.js"),
    include_str!("paint.js"),
    include_str!("rates.js"),
    include_str!("lanes.js"),
    include_str!("space.js"),
    include_str!("strip.js"),
    include_str!("tokens.js"),
    include_str!("ring.js"),
    include_str!("versions.js"),
    include_str!("moment.js"),
    include_str!("player.js"),
    include_str!("visibility.js"),
    include_str!("start.js"),
];

/// The time range and the key with which a page opens.
#[derive(Clone, Copy, Debug, Default)]
pub struct InitialView<'a> {
    /// The time range to show. Messages sent outside it are left out.
    pub time_range: Option<(SimTime, SimTime)>,
    /// The name of the key to show first. If absent, the page chooses a key.
    pub key: Option<&'a str>,
}

/// Encodes one run for the page.
///
/// # Errors
/// Fails if the run does not have the key, or ends before the time range begins.
pub(crate) fn encode_run(
    config: &RunConfig,
    recording: &Recording,
    violation: Option<&Violation>,
    opening: &InitialView<'_>,
) -> Result<Json, InputError> {
    if let Some((from, _)) = opening.time_range
        && from > recording.end
    {
        let [from, end] = [from, recording.end].map(|time| duration_text(time.since(SimTime::ZERO)));
        return Err(InputError::new(format!("--from {from} is after the end of the run at {end}")));
    }
    let time_range = opening.time_range.unwrap_or((SimTime::ZERO, SimTime::MAX));
    let selection = message_selection::select_messages(recording, time_range, MessageLimits::for_recording(recording));
    let encoder = RunEncoder::new(config, recording);
    let key_number = |name: &str| {
        let key = encoder.names.parse_key(name)?;
        encoder.key_number(key).ok_or_else(|| InputError::new(format!("the run has no events for key {name}")))
    };
    let find = violation.map_or_else(
        || initial_view::default_highlight(recording),
        |found| initial_view::anomaly_for_violation(recording, found),
    );
    // The page opens at an anomaly and its key, unless the caller gave a key or a time range.
    let violated = if find.is_none() || opening.time_range.is_some() { violation } else { None };
    let key = opening.key.map(key_number).transpose()?.or_else(|| encoder.key_number(*violated?.keys.first()?));
    let mut data = encoder.encode(&selection);
    data["opens"] = json!({
        "stretch": opening.time_range.map(|(from, to)| [encoder.ticks(from), encoder.ticks(to.min(recording.end))]),
        "key": key,
        "find": find,
        "at": violated.filter(|_| opening.key.is_none()).map(|violation| encoder.ticks(violation.at)),
    });
    Ok(data)
}

/// Packs one seed's runs, one per setting. Runs of neighbouring settings are similar, so they are compressed together.
/// A single run is left as it is.
pub fn pack_runs(runs: Vec<Json>) -> Json {
    if runs.len() == 1 { json!(runs) } else { json!(deflate_base64(json!(runs).to_string().as_bytes())) }
}

/// The contents of a playback page.
#[derive(Debug)]
pub struct PlaybackPage<'a> {
    pub name: &'a str,
    pub about: &'a str,
    pub seeds: &'a [u64],
    /// The axis values of each setting.
    pub settings: Vec<&'a [AxisValue]>,
    /// The index of the setting shown first.
    pub initial_setting: usize,
    /// For each seed, its runs as packed by [`pack_runs`].
    pub runs: Vec<Json>,
    /// The t-visibility of each setting over many more runs; empty unless the script measures when a write becomes
    /// visible.
    pub visibility: Vec<Json>,
}

impl PlaybackPage<'_> {
    /// Renders the complete page.
    pub fn render(self) -> String {
        let values = |axis_values: &&[AxisValue]| {
            axis_values.iter().map(|choice| json!([choice.axis, choice.value.label()])).collect::<Json>()
        };
        let data = json!({
            "name": self.name, "about": self.about, "seeds": self.seeds.iter().map(u64::to_string).collect::<Vec<_>>(),
            "settings": self.settings.iter().map(values).collect::<Json>(), "runs": self.runs,
            "opens": self.initial_setting, "visibility": self.visibility,
        });
        let title = match self.seeds {
            [seed] => format!("{} – seed {seed}", self.name),
            seeds => format!("{} – {} seeds", self.name, seeds.len()),
        };
        Page { title: &title, style: STYLE, body: BODY.into(), data: data.to_string(), scripts: &SCRIPTS }.render()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_is_self_contained() {
        crate::html::assert_self_contained(&SCRIPTS, STYLE, BODY);
    }
}
