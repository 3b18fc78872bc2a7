//! Parses `cassandra.yaml` and `scylla.yaml`, accepting the setting names of Cassandra 4.1 and of earlier releases.
//!
//! Values are kept only for the settings in `KNOWN_SETTINGS` and the seeds, so passwords never leave this module.

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::InputError;
use dynamo_sim_data::quantity::parse_unambiguous_count;
use dynamo_sim_scenario::files::{LineKind, Paste, SourceLine};

use super::Contents;
use super::yaml::{self, Entry};

/// The value of a setting.
#[derive(Clone, Debug, PartialEq)]
pub enum SettingValue {
    /// A duration.
    Duration(Span),
    /// A count, or bytes per second.
    Count(u64),
    /// A floating-point number.
    Number(f64),
    /// A boolean.
    Bool(bool),
    /// A word, or a class without its package.
    Word(String),
}

/// A setting as it appears in a file.
#[derive(Clone, Debug)]
pub struct Setting {
    /// The setting's name in the file, which may be its name before Cassandra 4.1.
    pub key: String,
    /// The location of the setting's line.
    pub location: SourceLine,
    pub value: SettingValue,
}

/// One configuration file.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The location of the configuration's first line.
    pub location: SourceLine,
    /// The settings by their names in Cassandra 4.1.
    pub values: BTreeMap<&'static str, Setting>,
    /// The addresses of the seed nodes. They only identify nodes, and are never printed.
    pub seeds: Option<(Vec<String>, SourceLine)>,
    /// The keys that would affect behaviour but are not simulated.
    pub unsimulated: Vec<(String, SourceLine)>,
    /// Whether the file is complete rather than an excerpt, so that an omitted setting has Cassandra's own default.
    pub is_complete: bool,
    /// The line of a setting that only ScyllaDB has.
    pub scylladb: Option<SourceLine>,
    /// The line of a setting that was added in Cassandra 5.0.
    pub cassandra_5: Option<SourceLine>,
    /// The store that the file points to otherwise, and where.
    pub named_store: Option<(StoreName, SourceLine)>,
}

/// A store, as a path or a comment names it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StoreName {
    Cassandra,
    ScyllaDb,
}

impl StoreName {
    /// Returns the store that `text` names, unless it names both.
    fn find_in(text: &str) -> Option<StoreName> {
        let text = text.to_lowercase();
        match (text.contains("cassandra"), text.contains("scylla")) {
            (true, false) => Some(StoreName::Cassandra),
            (false, true) => Some(StoreName::ScyllaDb),
            (true, true) | (false, false) => None,
        }
    }
}

/// The format of a setting's value.
#[derive(Clone, Copy)]
enum ValueFormat {
    /// A duration with a unit.
    Duration,
    Milliseconds,
    /// A size with a unit, taken as per second whether or not `/s` follows.
    Rate,
    /// A bare number, in units of this many bytes per second.
    RateIn(u64),
    Count,
    /// A list of tokens, of which only the count is kept.
    Tokens,
    Number,
    Bool,
    Word,
    /// How the commit log is flushed.
    SyncMode,
}

/// A setting's name and value format in Cassandra 4.1, and its older name and format, if any.
type KnownSetting = (&'static str, ValueFormat, Option<(&'static str, ValueFormat)>);

const KNOWN_SETTINGS: [KnownSetting; 29] = [
    ("native_transport_max_threads", ValueFormat::Count, None),
    ("native_transport_timeout", ValueFormat::Duration, None),
    ("auto_bootstrap", ValueFormat::Bool, None),
    ("read_request_timeout", ValueFormat::Duration, Some(("read_request_timeout_in_ms", ValueFormat::Milliseconds))),
    ("write_request_timeout", ValueFormat::Duration, Some(("write_request_timeout_in_ms", ValueFormat::Milliseconds))),
    ("internode_timeout", ValueFormat::Bool, Some(("cross_node_timeout", ValueFormat::Bool))),
    ("hinted_handoff_enabled", ValueFormat::Word, None),
    ("max_hint_window", ValueFormat::Duration, Some(("max_hint_window_in_ms", ValueFormat::Milliseconds))),
    (
        "hinted_handoff_throttle",
        ValueFormat::Rate,
        Some(("hinted_handoff_throttle_in_kb", ValueFormat::RateIn(1 << 10))),
    ),
    ("endpoint_snitch", ValueFormat::Word, None),
    ("dynamic_snitch", ValueFormat::Bool, None),
    (
        "dynamic_snitch_update_interval",
        ValueFormat::Duration,
        Some(("dynamic_snitch_update_interval_in_ms", ValueFormat::Milliseconds)),
    ),
    (
        "dynamic_snitch_reset_interval",
        ValueFormat::Duration,
        Some(("dynamic_snitch_reset_interval_in_ms", ValueFormat::Milliseconds)),
    ),
    ("dynamic_snitch_badness_threshold", ValueFormat::Number, None),
    ("phi_convict_threshold", ValueFormat::Number, None),
    ("partitioner", ValueFormat::Word, None),
    ("num_tokens", ValueFormat::Count, None),
    ("initial_token", ValueFormat::Tokens, None),
    ("allocate_tokens_for_local_replication_factor", ValueFormat::Count, None),
    ("allocate_tokens_for_keyspace", ValueFormat::Word, None),
    ("concurrent_reads", ValueFormat::Count, None),
    ("concurrent_writes", ValueFormat::Count, None),
    ("commitlog_sync", ValueFormat::SyncMode, None),
    ("commitlog_sync_period", ValueFormat::Duration, Some(("commitlog_sync_period_in_ms", ValueFormat::Milliseconds))),
    (
        "stream_throughput_outbound",
        ValueFormat::Rate,
        Some(("stream_throughput_outbound_megabits_per_sec", ValueFormat::RateIn(125_000))),
    ),
    ("disk_failure_policy", ValueFormat::Word, None),
    ("enable_tablets", ValueFormat::Bool, None),
    ("tablets_mode_for_new_keyspaces", ValueFormat::Word, None),
    (
        "commitlog_sync_group_window",
        ValueFormat::Duration,
        Some(("commitlog_sync_group_window_in_ms", ValueFormat::Milliseconds)),
    ),
];

/// Name prefixes of settings that would affect behaviour but are not simulated.
const UNSIMULATED_PREFIXES: &str = "auto_hints_cleanup auto_repair back_pressure_enabled cache_hit_rate_read_balancing \
    commit_failure_policy compaction_throughput enable_repair_based_node_ops entire_sstable_ \
    failure_detector_timeout hint_window_persistent hinted_handoff_disabled_datacenters hints_flush_period \
    inter_dc_stream_throughput inter_dc_tcp_nodelay internode_compression join_ring max_concurrent_requests_per_shard \
    max_hinted_handoff_concurrency max_hints_delivery_threads max_hints_size_per_host cql_start_time \
    native_transport_max_requests native_transport_rate_limiting native_transport_queue_max otc_coalescing_strategy \
    row_cache_size stream_entire_sstables stream_io_throughput transfer_hints_on_decommission";

const SCYLLADB_ONLY: [&str; 8] = [
    "api_address",
    "api_port",
    "api_ui_dir",
    "developer_mode",
    "enable_tablets",
    "murmur3_partitioner_ignore_msb_bits",
    "tablets_mode_for_new_keyspaces",
    "workdir",
];

const CASSANDRA_5_ONLY: [&str; 7] = [
    "cidr_authorizer",
    "commitlog_disk_access_mode",
    "crypto_provider",
    "default_compaction",
    "dynamic_data_masking_enabled",
    "sai_options",
    "storage_compatibility_mode",
];

/// A file that has all these keys counts as complete, not as an excerpt.
const COMPLETE_FILE_KEYS: [&str; 3] = ["seed_provider", "partitioner", "commitlog_sync"];

/// Reads the YAML that the other readers have left.
pub(super) fn read(paste: &mut Paste<'_>, contents: &mut Contents) -> Result<(), InputError> {
    for (lines, documents) in yaml::find_blocks(paste, &is_setting)? {
        let locate = |line: usize| paste.location(lines.start + line);
        for document in documents {
            let mut found = parse_settings(document.entries(), locate(document.line), &locate)?;
            found.named_store = found.named_store.or_else(|| store_in_name_or_heading(paste));
            contents.settings.push(found);
            // Cassandra would refuse a key that is misspelled, or indented by mistake.
            let is_inner = |entry: &&Entry| !entry.key.ends_with("_options");
            let inner = document.entries().iter().filter(is_inner).flat_map(|entry| entry.node.entries());
            let misplaced = inner.filter(|entry| lookup(&entry.key).is_some());
            let misspelled = document.entries().iter().filter(|entry| is_misspelled(&entry.key));
            contents.unrecognised_lines.extend(misplaced.chain(misspelled).map(|entry| locate(entry.line)));
        }
        for line in &mut paste.lines[lines] {
            line.kind = LineKind::Used;
        }
    }
    Ok(())
}

/// Returns the store in the name of the file, or else in the comment on its first line.
fn store_in_name_or_heading(paste: &Paste<'_>) -> Option<(StoreName, SourceLine)> {
    let heading = paste.lines.first()?.text.trim_start().strip_prefix('#');
    let location = paste.location(0);
    let name = location.file.rsplit(['/', '\\']).next()?;
    let store = StoreName::find_in(name).or_else(|| StoreName::find_in(heading?))?;
    Some((store, location))
}

/// Returns the store that a setting points to: by a name that only Cassandra 4.1 and later have, or by a directory.
fn store_in_entry(entry: &Entry) -> Option<StoreName> {
    if KNOWN_SETTINGS.iter().any(|(name, _, old)| *name == entry.key && old.is_some()) {
        return Some(StoreName::Cassandra);
    }
    if !entry.key.ends_with("_directory") && !entry.key.ends_with("_directories") {
        return None;
    }
    let mut paths = entry.node.as_text().into_iter().chain(entry.node.items().iter().filter_map(|item| item.as_text()));
    paths.find_map(StoreName::find_in)
}

/// Returns whether this YAML key shows that the text around it is `cassandra.yaml` or `scylla.yaml`.
pub(super) fn is_setting(key: &str) -> bool {
    affects_model(key)
        || ["cluster_name", "seed_provider"].contains(&key)
        || SCYLLADB_ONLY.contains(&key)
        || CASSANDRA_5_ONLY.contains(&key)
}

fn is_unsimulated(key: &str) -> bool {
    UNSIMULATED_PREFIXES.split(' ').any(|prefix| key.starts_with(prefix))
}

/// Returns whether a setting is relevant to the model.
pub(super) fn affects_model(key: &str) -> bool {
    lookup(key).is_some() || is_unsimulated(key)
}

/// Returns whether a setting accepts true or false.
pub(super) fn is_boolean(key: &str) -> bool {
    matches!(lookup(key), Some((_, ValueFormat::Bool) | ("hinted_handoff_enabled", _)))
}

/// Returns whether an unknown key is one edit away from a known one, or contains one among other words.
pub(super) fn is_misspelled(key: &str) -> bool {
    let names = || KNOWN_SETTINGS.iter().flat_map(|(name, _, old)| old.map(|(old, _)| old).into_iter().chain([*name]));
    let is_near = |name: &str| name.len().abs_diff(key.len()) <= 1 && strsim::osa_distance(name, key) <= 1;
    lookup(key).is_none() && (names().any(is_near) || key.split_whitespace().any(|word| lookup(word).is_some()))
}

fn lookup(key: &str) -> Option<(&'static str, ValueFormat)> {
    KNOWN_SETTINGS.iter().find_map(|&(name, kind, old)| match old {
        _ if name == key => Some((name, kind)),
        Some((old, kind)) if old == key => Some((name, kind)),
        _ => None,
    })
}

/// Extracts the settings from the YAML entries of a configuration that begins at `start`.
pub(super) fn parse_settings(
    entries: &[Entry],
    start: SourceLine,
    locate: &dyn Fn(usize) -> SourceLine,
) -> Result<Settings, InputError> {
    let mut values: BTreeMap<&'static str, Setting> = BTreeMap::new();
    let given = || entries.iter().filter(|entry| !entry.node.is_null());
    for Entry { key, line, node } in given() {
        let Some((name, kind)) = lookup(key) else { continue };
        let text = node.as_text().unwrap_or("[…]");
        let location = locate(*line);
        let value = parse_value(kind, text.trim())
            .map_err(|allowed| location.error("invalid value").field(key).allowed(allowed))?;
        // If a key is repeated, its last value wins, as in Cassandra.
        if let Some(other) = values.insert(name, Setting { key: key.clone(), location: location.clone(), value })
            && other.key != *key
        {
            let reason =
                format!("{key} and {} on line {} are two names for the same setting", other.key, other.location.line);
            return Err(location.error(reason).hint("remove one of them"));
        }
    }
    let line_of = |wanted: &str| entries.iter().find(|entry| entry.key == wanted).map(|entry| entry.line);
    Ok(Settings {
        location: start,
        values,
        seeds: parse_seeds(entries, locate),
        unsimulated: given()
            .filter(|entry| is_unsimulated(&entry.key))
            .map(|entry| (entry.key.clone(), locate(entry.line)))
            .collect(),
        is_complete: COMPLETE_FILE_KEYS.iter().all(|key| line_of(key).is_some()),
        scylladb: SCYLLADB_ONLY.iter().find_map(|key| line_of(key)).map(locate),
        cassandra_5: CASSANDRA_5_ONLY.iter().find_map(|key| line_of(key)).map(locate),
        named_store: entries.iter().find_map(|entry| Some((store_in_entry(entry)?, locate(entry.line)))),
    })
}

/// Returns the addresses in the `seeds` parameter of `seed_provider`, and their location.
fn parse_seeds(entries: &[Entry], locate: &dyn Fn(usize) -> SourceLine) -> Option<(Vec<String>, SourceLine)> {
    let provider = entries.iter().rfind(|entry| entry.key == "seed_provider")?.node.items().first()?;
    let seeds = provider.get("parameters")?.items().iter().find_map(|parameter| parameter.get("seeds"))?;
    let hosts = seeds.as_text()?.split(',').map(str::trim).filter(|host| !host.is_empty());
    Some((hosts.map(String::from).collect(), locate(seeds.line)))
}

/// Parses a setting's value. The error describes the values that are allowed.
fn parse_value(kind: ValueFormat, text: &str) -> Result<SettingValue, &'static str> {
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
    let time = |ns: Option<u64>| ns.filter(|ns| *ns <= Span::MAX.0).map(|ns| SettingValue::Duration(Span(ns)));
    match kind {
        ValueFormat::Duration => {
            time(parse_amount(text, &TIMES)).ok_or("an integer with the unit d, h, m, s, ms, us or ns, such as 5000ms")
        }
        ValueFormat::Milliseconds => {
            time(parse_amount(text, &[("", 1_000_000)])).ok_or("a whole number of milliseconds, without a unit")
        }
        ValueFormat::Rate => parse_amount(text.trim_end_matches("/s"), &SIZES)
            .map(SettingValue::Count)
            .ok_or("an integer with the unit B, KiB, MiB or GiB"),
        ValueFormat::RateIn(bytes) => {
            parse_amount(text, &[("", bytes)]).map(SettingValue::Count).ok_or("a whole number, without a unit")
        }
        ValueFormat::Count => {
            parse_unambiguous_count::<u32>(text).map(|count| SettingValue::Count(count.into())).ok_or("a whole number")
        }
        ValueFormat::Tokens => Ok(SettingValue::Count(text.split(',').count() as u64)),
        ValueFormat::Number => {
            let number = text.parse::<f64>().ok().filter(|number| number.is_finite() && *number >= 0.0);
            number.map(SettingValue::Number).ok_or("a non-negative number")
        }
        ValueFormat::Bool => parse_bool(text).map(SettingValue::Bool).ok_or("true or false"),
        ValueFormat::SyncMode if !["periodic", "batch", "group"].contains(&text) => Err("periodic, batch or group"),
        ValueFormat::Word if text.contains(' ') && !text.contains(',') => Err("one word"),
        ValueFormat::Word | ValueFormat::SyncMode => {
            let word = || SettingValue::Word(text.rsplit('.').next().unwrap_or(text).into());
            Ok(parse_bool(text).map_or_else(word, SettingValue::Bool))
        }
    }
}

/// Parses a boolean. Cassandra reads YAML 1.1, which has more words for true and false.
fn parse_bool(text: &str) -> Option<bool> {
    match text.to_lowercase().as_str() {
        "true" | "yes" | "on" => Some(true),
        "false" | "no" | "off" => Some(false),
        _ => None,
    }
}

/// Parses a whole number and multiplies it by its unit. Cassandra's units differ from a scenario's: its `m` is a
/// minute.
fn parse_amount(text: &str, units: &[(&str, u64)]) -> Option<u64> {
    let (digits, unit) = text.split_at(text.find(|next: char| !next.is_ascii_digit()).unwrap_or(text.len()));
    let (_, factor) = units.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit.trim_start()))?;
    digits.parse::<u64>().ok()?.checked_mul(*factor)
}
