//! `cassandra.yaml` and `scylla.yaml`, under the names of Cassandra 4.1 and those before it.
//!
//! Only the settings of the table below are kept, so passwords and addresses never leave this file.

use std::collections::BTreeMap;

use saphyr_parser::{Event, Parser, ScalarStyle};

use super::Place;
use super::paste::{Line, Paste, Role};
use crate::kernel::time::Span;
use crate::scenario::input_error::InputError;

/// The value of a setting.
#[derive(Clone, Debug, PartialEq)]
pub enum SettingValue {
    /// A duration.
    Time(Span),
    /// A count, or bytes per second.
    Count(u64),
    /// A number with a fraction.
    Number(f64),
    /// A switch.
    Switch(bool),
    /// A word, or a class without its package.
    Word(String),
}

/// A setting as a file has it.
#[derive(Clone, Debug)]
pub struct Setting {
    /// Its name in the file, which may be the old one.
    pub key: String,
    /// Its line.
    pub place: Place,
    /// Its value.
    pub value: SettingValue,
}

/// One configuration file.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Its first line.
    pub place: Place,
    /// The settings by their names in Cassandra 4.1.
    pub values: BTreeMap<&'static str, Setting>,
    /// Whether it seems to be a whole file, in which a setting that is left out has its default.
    pub is_whole: bool,
    /// The line of a setting that only ScyllaDB has.
    pub scylladb: Option<Place>,
}

#[derive(Clone, Copy)]
enum Kind {
    /// With a unit.
    Duration,
    Milliseconds,
    /// A size with a unit, which is per second with or without `/s`.
    Rate,
    /// A bare number of so many bytes.
    RateIn(u64),
    Count,
    /// A list of tokens, which is counted.
    Tokens,
    Number,
    Switch,
    Word,
}

/// The name in Cassandra 4.1, how its value is written, and the same for the name before it.
type Known = (&'static str, Kind, Option<(&'static str, Kind)>);

const KNOWN: [Known; 25] = [
    ("read_request_timeout", Kind::Duration, Some(("read_request_timeout_in_ms", Kind::Milliseconds))),
    ("write_request_timeout", Kind::Duration, Some(("write_request_timeout_in_ms", Kind::Milliseconds))),
    ("internode_timeout", Kind::Switch, Some(("cross_node_timeout", Kind::Switch))),
    ("hinted_handoff_enabled", Kind::Word, None),
    ("max_hint_window", Kind::Duration, Some(("max_hint_window_in_ms", Kind::Milliseconds))),
    ("hinted_handoff_throttle", Kind::Rate, Some(("hinted_handoff_throttle_in_kb", Kind::RateIn(1 << 10)))),
    ("endpoint_snitch", Kind::Word, None),
    ("dynamic_snitch", Kind::Switch, None),
    (
        "dynamic_snitch_update_interval",
        Kind::Duration,
        Some(("dynamic_snitch_update_interval_in_ms", Kind::Milliseconds)),
    ),
    (
        "dynamic_snitch_reset_interval",
        Kind::Duration,
        Some(("dynamic_snitch_reset_interval_in_ms", Kind::Milliseconds)),
    ),
    ("dynamic_snitch_badness_threshold", Kind::Number, None),
    ("phi_convict_threshold", Kind::Number, None),
    ("partitioner", Kind::Word, None),
    ("num_tokens", Kind::Count, None),
    ("initial_token", Kind::Tokens, None),
    ("allocate_tokens_for_local_replication_factor", Kind::Count, None),
    ("allocate_tokens_for_keyspace", Kind::Word, None),
    ("concurrent_reads", Kind::Count, None),
    ("concurrent_writes", Kind::Count, None),
    ("commitlog_sync", Kind::Word, None),
    ("commitlog_sync_period", Kind::Duration, Some(("commitlog_sync_period_in_ms", Kind::Milliseconds))),
    (
        "stream_throughput_outbound",
        Kind::Rate,
        Some(("stream_throughput_outbound_megabits_per_sec", Kind::RateIn(125_000))),
    ),
    ("enable_tablets", Kind::Switch, None),
    ("tablets_mode_for_new_keyspaces", Kind::Word, None),
    ("commitlog_sync_group_window", Kind::Duration, Some(("commitlog_sync_group_window_in_ms", Kind::Milliseconds))),
];

const OF_SCYLLADB: [&str; 8] = [
    "api_address",
    "api_port",
    "api_ui_dir",
    "developer_mode",
    "enable_tablets",
    "murmur3_partitioner_ignore_msb_bits",
    "tablets_mode_for_new_keyspaces",
    "workdir",
];

/// A file with all of these is no excerpt.
const OF_WHOLE_FILES: [&str; 3] = ["seed_provider", "partitioner", "commitlog_sync"];

/// A key of the top level.
struct Entry {
    key: String,
    /// Counted from 0.
    line: usize,
    /// `None` for null.
    value: Option<String>,
}

pub(super) fn read(paste: &Paste<'_>) -> Result<Vec<Settings>, InputError> {
    let (mut found, mut first) = (Vec::new(), 0);
    for block in paste.lines.split(|line| line.role != Role::Unused) {
        if let Some((skipped, text)) = document(block) {
            let place = |line: usize| paste.place(first + skipped + line);
            found.push(settings(&entries(&text, &place)?, &place)?);
        }
        first += block.len() + 1;
    }
    Ok(found)
}

fn known(key: &str) -> Option<(&'static str, Kind)> {
    KNOWN.iter().find_map(|&(name, kind, old)| match old {
        _ if name == key => Some((name, kind)),
        Some((old, kind)) if old == key => Some((name, kind)),
        _ => None,
    })
}

/// The key that a line begins with, and its indentation.
fn key(line: &Line) -> Option<(&str, usize)> {
    let own = line.text.trim_start();
    let key = own.split_once(':')?.0.trim_end().trim_matches(['"', '\'']);
    let is_name = !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    is_name.then_some((key, line.text.len() - own.len()))
}

/// The YAML in some lines, without the notes around it and the indentation of all its lines, and the number of lines
/// before it. `None` if it has no known setting.
fn document(block: &[Line]) -> Option<(usize, String)> {
    let is_known = |key: &str| known(key).is_some() || key == "cluster_name" || OF_SCYLLADB.contains(&key);
    let indent = block.iter().filter_map(key).filter(|(key, _)| is_known(key)).map(|(_, indent)| indent).min()?;
    let is_top = |line: &Line| key(line).is_some_and(|(_, own)| own == indent);
    let (first, last) = (block.iter().position(is_top)?, block.iter().rposition(is_top)?);
    let is_inner = |line: &&Line| {
        let own = line.text.trim_start();
        own.is_empty() || line.text.len() - own.len() > indent || own.starts_with(['-', '#']) && !own.starts_with("--")
    };
    let end = last + 1 + block[last + 1..].iter().take_while(is_inner).count();
    let lines = block[first..end].iter().map(|line| match line.text.trim_start() {
        "..." | "…" => "",
        own => line.text.get(indent.min(line.text.len() - own.len())..).unwrap_or(own),
    });
    Some((first, lines.collect::<Vec<_>>().join("\n")))
}

/// The entries of the top level. Aliases of collections are never expanded, so a small text stays small.
fn entries(text: &str, place: &dyn Fn(usize) -> Place) -> Result<Vec<Entry>, InputError> {
    let (mut entries, mut anchors) = (Vec::new(), BTreeMap::new());
    let (mut depth, mut key) = (0, None::<(String, usize)>);
    for event in Parser::new_from_str(text) {
        let (event, span) = event.map_err(|error| {
            place(error.marker().line().saturating_sub(1)).error(format!("not valid YAML: {}", error.info()))
        })?;
        let level = depth;
        let scalar = match event {
            Event::Scalar(text, style, anchor, _) => {
                let is_null = style == ScalarStyle::Plain && ["~", "null", "Null", "NULL"].contains(&&*text);
                let value = (!is_null && !text.is_empty()).then(|| text.into_owned());
                anchors.insert(anchor, value.clone());
                value
            }
            Event::Alias(anchor) => anchors.get(&anchor).cloned().flatten(),
            Event::MappingStart(..) | Event::SequenceStart(..) => {
                depth += 1;
                Some("[…]".into())
            }
            Event::MappingEnd | Event::SequenceEnd => {
                depth -= 1;
                continue;
            }
            _ => continue,
        };
        if level == 1 {
            match key.take() {
                Some((key, line)) => entries.push(Entry { key, line, value: scalar }),
                None => key = Some((scalar.unwrap_or_default(), span.start.line().saturating_sub(1))),
            }
        }
    }
    Ok(entries)
}

fn settings(entries: &[Entry], place: &dyn Fn(usize) -> Place) -> Result<Settings, InputError> {
    let mut values: BTreeMap<&'static str, Setting> = BTreeMap::new();
    for Entry { key, line, value: text } in entries {
        let (Some((name, kind)), Some(text)) = (known(key), text) else { continue };
        let place = place(*line);
        let value =
            value(kind, text.trim()).map_err(|allowed| place.error("wrong value").field(key).allowed(allowed))?;
        // Of a key that is repeated the last counts, as in Cassandra.
        if let Some(other) = values.insert(name, Setting { key: key.clone(), place: place.clone(), value })
            && other.key != *key
        {
            let reason = format!("{key} and {} in line {} are one setting", other.key, other.place.line);
            return Err(place.error(reason).hint("keep one"));
        }
    }
    let line_of = |wanted: &str| entries.iter().find(|entry| entry.key == wanted).map(|entry| entry.line);
    Ok(Settings {
        place: place(0),
        values,
        is_whole: OF_WHOLE_FILES.iter().all(|key| line_of(key).is_some()),
        scylladb: OF_SCYLLADB.iter().find_map(|key| line_of(key)).map(place),
    })
}

/// The error is what would be allowed.
fn value(kind: Kind, text: &str) -> Result<SettingValue, &'static str> {
    const S: u64 = 1_000_000_000;
    const TIMES: [(&str, u64); 8] = [
        ("d", 86_400 * S),
        ("h", 3_600 * S),
        ("m", 60 * S),
        ("s", S),
        ("ms", 1_000_000),
        ("us", 1_000),
        ("µs", 1_000),
        ("ns", 1),
    ];
    const SIZES: [(&str, u64); 4] = [("B", 1), ("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30)];
    let time = |ns: Option<u64>| ns.filter(|ns| *ns <= Span::MAX.0).map(|ns| SettingValue::Time(Span(ns)));
    match kind {
        Kind::Duration => time(amount(text, &TIMES)).ok_or("a whole number and d, h, m, s, ms, us or ns, like 5000ms"),
        Kind::Milliseconds => {
            time(amount(text, &[("", 1_000_000)])).ok_or("a whole number of milliseconds, without a unit")
        }
        Kind::Rate => amount(text.trim_end_matches("/s"), &SIZES)
            .map(SettingValue::Count)
            .ok_or("a whole number and B, KiB, MiB or GiB"),
        Kind::RateIn(bytes) => {
            amount(text, &[("", bytes)]).map(SettingValue::Count).ok_or("a whole number, without a unit")
        }
        Kind::Count => text.parse::<u32>().map(|count| SettingValue::Count(count.into())).map_err(|_| "a whole number"),
        Kind::Tokens => Ok(SettingValue::Count(text.split(',').count() as u64)),
        Kind::Number => {
            let number = text.parse::<f64>().ok().filter(|number| number.is_finite() && *number >= 0.0);
            number.map(SettingValue::Number).ok_or("a number of at least 0")
        }
        Kind::Switch => switch(text).map(SettingValue::Switch).ok_or("true or false"),
        Kind::Word => {
            let word = || SettingValue::Word(text.rsplit('.').next().unwrap_or(text).into());
            Ok(switch(text).map_or_else(word, SettingValue::Switch))
        }
    }
}

/// Cassandra reads YAML 1.1, which has more words for true and false.
fn switch(text: &str) -> Option<bool> {
    match text.to_lowercase().as_str() {
        "true" | "yes" | "on" => Some(true),
        "false" | "no" | "off" => Some(false),
        _ => None,
    }
}

/// A whole number times its unit. Cassandra's units are not a scenario's: its `m` is a minute.
fn amount(text: &str, units: &[(&str, u64)]) -> Option<u64> {
    let (digits, unit) = text.split_at(text.find(|next: char| !next.is_ascii_digit()).unwrap_or(text.len()));
    let (_, factor) = units.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit.trim_start()))?;
    digits.parse::<u64>().ok()?.checked_mul(*factor)
}
