//! Imports the settings of `cassandra.yaml`: timeouts, hints, the snitch, the failure detector, workers and the commit
//! log.

use std::collections::BTreeSet;

use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_scenario::Store;
use dynamo_sim_scenario::values::Throughput;
use serde_json::{Value as Json, json};

use super::keyspace::TABLETS_NOTE;
use super::read::Contents;
use super::read::settings::{Setting, SettingValue};
use super::writer::{ScenarioWriter, duration_json, format_list, to_json};

/// Settings that map to one field each: the setting's name, its subject in the import report, and the field's path.
const SETTING_FIELDS: [(&str, &str, &str); 10] = [
    ("read_request_timeout", "read timeout", "cluster.coordination.timeout.get"),
    ("write_request_timeout", "write timeout", "cluster.coordination.timeout.put"),
    ("max_hint_window", "hint window", "cluster.hints.window"),
    ("dynamic_snitch_badness_threshold", "snitch badness", "cluster.reads.order.latency.badness"),
    ("dynamic_snitch_update_interval", "snitch update", "cluster.reads.order.latency.every"),
    ("dynamic_snitch_reset_interval", "snitch reset", "cluster.reads.order.latency.reset"),
    ("phi_convict_threshold", "phi threshold", "cluster.detector.phi.threshold"),
    ("concurrent_reads", "read workers", "cluster.storage.workers"),
    ("native_transport_max_threads", "requests at a time", "cluster.coordination.admission.limit"),
    ("native_transport_timeout", "timeout from arrival", "cluster.coordination.admission.timeout"),
];

/// Returns whether a setting is for a mechanism that the ScyllaDB model does not have.
fn is_cassandra_only(name: &str) -> bool {
    ["dynamic_snitch", "phi_", "concurrent_", "hinted_handoff_throttle", "native_transport_", "disk_failure_"]
        .iter()
        .any(|prefix| name.starts_with(prefix))
}

/// Returns a setting from the first file that has it.
pub(super) fn find_setting<'a>(contents: &'a Contents, name: &str) -> Option<&'a Setting> {
    contents.settings.iter().find_map(|settings| settings.values.get(name))
}

pub(super) fn write(contents: &Contents, writer: &mut ScenarioWriter) {
    let is_scylladb = writer.store == Store::ScyllaDb6;
    let get = |name: &str| if is_scylladb && is_cassandra_only(name) { None } else { find_setting(contents, name) };
    let is_off = |name: &str| get(name).filter(|setting| setting.value == SettingValue::Bool(false));
    let is_word = |name: &str, word: &str| get(name).filter(|setting| setting.value == SettingValue::Word(word.into()));
    let simple_snitch = is_word("endpoint_snitch", "SimpleSnitch");
    if let Some(found) = is_off("hinted_handoff_enabled") {
        writer.set_and_report("hints", "cluster.hints", json!("off"), &found.location);
    }
    if let Some(found) = is_off("auto_bootstrap") {
        writer.set_and_report("joining nodes", "cluster.transfer.joins", json!("empty"), &found.location);
    }
    if let Some(policy) = is_word("disk_failure_policy", "best_effort") {
        let text = "with this disk_failure_policy, a real node stops using a failed disk and responds without its \
             data, but a simulated node stops entirely";
        writer.report_not_simulated("best_effort", text, &policy.location);
    }
    if let Some(found) = is_word("disk_failure_policy", "ignore") {
        writer.report_taken("stop at a disk error", "no, because disk_failure_policy is `ignore`", &found.location);
        writer.set_unless_default("cluster.storage.stops_on_error", json!(false));
    }
    if let Some(found) = is_off("dynamic_snitch") {
        let order = if simple_snitch.is_some() { "list" } else { "nearest" };
        writer.set_and_report("order of replicas", "cluster.reads.order", json!(order), &found.location);
    } else if let Some(found) = simple_snitch {
        let text = "this snitch ranks replicas in ring order, but a simulated coordinator prefers itself and its rack";
        writer.report_not_simulated("SimpleSnitch", text, &found.location);
    }
    for (name, subject, path) in SETTING_FIELDS {
        if let Some(found) = get(name) {
            writer.set_and_report(subject, path, setting_json(found), &found.location);
        }
    }
    if !is_scylladb {
        write_workers(contents, writer);
    }
    if writer.store == Store::Cassandra41 {
        write_admission_timeout(contents, writer);
    }
    if let Some(found) = get("native_transport_timeout")
        && writer.store == Store::Cassandra50
    {
        writer.set_unless_default("cluster.membership.drain_timeout", setting_json(found));
    }
    if let Some(found) = get("hinted_handoff_throttle") {
        let rate = throughput_json(found);
        writer.report_taken("hint throttle", super::writer::format_value(&rate), &found.location);
        writer.set_unless_default(
            "cluster.hints.throttle",
            if rate == "unlimited" { rate } else { json!({ "shared": rate }) },
        );
    }
    if let Some(found) = get("stream_throughput_outbound") {
        writer.set_and_report("streaming", "cluster.transfer.throttle", throughput_json(found), &found.location);
    }
    let group = is_word("commitlog_sync", "group");
    if let Some(found) = is_word("commitlog_sync", "batch").or(group) {
        writer.set_and_report("commit log flush", "cluster.storage.flush", json!("before_ack"), &found.location);
        if let Some(found) = group {
            writer.report_not_simulated(
                "group commit",
                "the wait for a group commit is simulated only if the storage latencies include it",
                &found.location,
            );
        }
    } else if let Some(found) = get("commitlog_sync_period") {
        writer.set_and_report("commit log flush", "cluster.storage.flush", setting_json(found), &found.location);
    }
    if let Some(found) = is_off("internode_timeout")
        && !is_scylladb
    {
        writer.set_and_report(
            "deadlines at replicas",
            "cluster.coordination.propagates_deadline",
            json!(false),
            &found.location,
        );
    }
    if let Some(found) = get("hinted_handoff_enabled").filter(|found| matches!(found.value, SettingValue::Word(_))) {
        writer.report_not_simulated(&found.key, "the simulation enables hints in all data centres", &found.location);
    }
    let tablets = ["enable_tablets", "tablets_mode_for_new_keyspaces"].into_iter().find_map(get);
    if let Some(found) = tablets.filter(|found| is_off(&found.key).or(is_word(&found.key, "disabled")).is_none()) {
        writer.report_not_simulated("tablets", TABLETS_NOTE, &found.location);
    }
    report_unused(contents, writer);
}

/// Writes the number of write workers. A scenario defaults to as many as for reads, whereas Cassandra's two settings
/// are independent.
fn write_workers(contents: &Contents, writer: &mut ScenarioWriter) {
    let default_workers = writer.store_default("cluster.storage.workers");
    let [reads, writes] = ["concurrent_reads", "concurrent_writes"].map(|name| find_setting(contents, name));
    let [read_workers, write_worker_count] =
        [reads, writes].map(|found| found.map_or(default_workers.clone(), setting_json));
    if let Some(found) = writes {
        writer.report_taken("write workers", &write_worker_count, &found.location);
    }
    if write_worker_count != read_workers {
        writer.set_unless_default("cluster.storage.write_workers", write_worker_count);
    }
}

/// Disables the admission timeout for old configuration files. `native_transport_timeout` was added in Cassandra 4.1.6,
/// so a file that uses setting names from before 4.1 most likely comes from a version without that timeout.
fn write_admission_timeout(contents: &Contents, writer: &mut ScenarioWriter) {
    const PATH: &str = "cluster.coordination.admission.timeout";
    let mut all_settings = contents.settings.iter().flat_map(|settings| &settings.values);
    let old = if find_setting(contents, "native_transport_timeout").is_none() {
        all_settings.find(|(name, found)| found.key != **name)
    } else {
        None
    };
    if let Some((_, found)) = old {
        writer.set_unless_default(PATH, json!("never"));
        let text = format!(
            "none for requests arriving at a coordinator, because the old setting name {} suggests Cassandra before \
             4.1.6, which added native_transport_timeout",
            found.key
        );
        writer.report_assumed_field("timeout from arrival", PATH, text, &format!("--set {PATH}=12s"));
    }
}

/// Reports the unused settings: those that the model has no mechanism for, and those that another file overrides.
fn report_unused(contents: &Contents, writer: &mut ScenarioWriter) {
    for settings in &contents.settings {
        let cassandra_only =
            settings.values.iter().filter(|(name, _)| writer.store == Store::ScyllaDb6 && is_cassandra_only(name));
        let cassandra_only: Vec<&Setting> = cassandra_only.map(|(_, found)| found).collect();
        if let Some(first) = cassandra_only.first() {
            let text = format!(
                "the ScyllaDB model ignores {}",
                format_list(cassandra_only.iter().map(|setting| &setting.key))
            );
            writer.report_not_simulated("Cassandra's settings", text, &first.location);
        }
        for (name, found) in &settings.values {
            if let Some(first) = find_setting(contents, name).filter(|first| first.value != found.value) {
                writer.report_not_simulated(
                    &found.key,
                    format!("differs between files; all simulated nodes use the value at {}", first.location),
                    &found.location,
                );
            }
        }
    }
    let unsimulated = || contents.settings.iter().flat_map(|settings| &settings.unsimulated);
    if let Some((_, location)) = unsimulated().next() {
        let keys: BTreeSet<&str> = unsimulated().map(|(key, _)| key.as_str()).collect();
        writer.report_not_simulated("other settings", truncated_list(keys, 40), location);
    }
    if contents.settings.iter().all(|settings| settings.values.is_empty()) {
        writer.report_assumed("timeouts and hints", "the store's defaults", "cassandra.yaml");
    }
}

fn setting_json(setting: &Setting) -> Json {
    match &setting.value {
        SettingValue::Duration(span) => duration_json(*span),
        SettingValue::Count(count) => json!(count),
        SettingValue::Number(number) => to_json(number),
        SettingValue::Bool(switch) => json!(switch),
        SettingValue::Word(word) => json!(word),
    }
}

/// Converts a throughput setting, where 0 means unlimited, as in Cassandra.
fn throughput_json(setting: &Setting) -> Json {
    match setting.value {
        SettingValue::Count(bytes @ 1..) => to_json(&Throughput(bytes)),
        _ => json!("unlimited"),
    }
}
