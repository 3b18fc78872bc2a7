//! Imports clients from the properties of YCSB's `CoreWorkload`, using its defaults. Options of `import` take
//! precedence.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use dynamo_sim_core::measure::humanize;
use dynamo_sim_core::measure::humanize::{pluralize, precise_percent};
use dynamo_sim_data::InputError;
use dynamo_sim_data::quantity::parse_unambiguous_count;
use dynamo_sim_data::text::excerpt;
use dynamo_sim_scenario::rules::MAX_SESSIONS;
use dynamo_sim_scenario::values::Size;
use serde_json::{Value as Json, json};

use super::clients::DEFAULT_KEY_COUNT;
use super::read::ycsb::Property;
use super::writer::{ScenarioWriter, format_value, to_json};

/// The maximum number of records to simulate as keys. More would take gigabytes of memory, and a run touches only a few
/// of them.
const MAX_RECORDS: u64 = 10_000_000;
/// The maximum number of a file's unused properties that the report names.
const MAX_LISTED: usize = 100;
/// The maximum value of a property such as `readproportion`. YCSB divides proportions by their sum, so they may be
/// given as percentages.
const MAX_PROPORTION: f64 = 100.0;
const DISTRIBUTIONS: [&str; 5] = ["uniform", "zipfian", "latest", "hotspot", "sequential"];

/// Replaces the assumptions about clients with the workload's properties. Each property is either used, listed in the
/// report, or an error.
pub(super) fn write(properties: &[Property], writer: &mut ScenarioWriter) -> Result<(), InputError> {
    if properties.is_empty() {
        return Ok(());
    }
    // As in YCSB, the last value of a property wins.
    let by_name = properties.iter().map(|property| (property.name.as_str(), property)).collect();
    let mut workload = WorkloadImporter { by_name, used: BTreeSet::new(), writer };
    workload.check_class()?;
    workload.write_mix()?;
    workload.write_keys()?;
    workload.write_value_size()?;
    workload.write_load()?;
    workload.write_levels();
    workload.report_unused_properties(properties);
    Ok(())
}

impl Property {
    fn error(&self, reason: &str) -> InputError {
        self.location.locate(InputError::new(reason).field(&self.name).got(excerpt(&self.value)))
    }
}

struct WorkloadImporter<'a> {
    by_name: BTreeMap<&'a str, &'a Property>,
    /// The properties that the import has looked up. The others are reported as unused.
    used: BTreeSet<&'a str>,
    writer: &'a mut ScenarioWriter,
}

impl<'a> WorkloadImporter<'a> {
    fn get(&mut self, name: &str) -> Option<&'a Property> {
        let property = *self.by_name.get(name)?;
        self.used.insert(&property.name);
        Some(property)
    }

    fn value_equals(&mut self, name: &str, value: &str) -> Option<bool> {
        self.get(name).map(|property| property.value.eq_ignore_ascii_case(value))
    }

    /// Returns the file and line of the first of these properties that is set.
    fn source(&self, names: &[&str]) -> String {
        let given = names.iter().find_map(|name| self.by_name.get(name));
        given.map_or("YCSB's default".into(), |property| property.location.to_string())
    }

    fn get_count(&mut self, name: &str, range: RangeInclusive<u64>) -> Result<Option<u64>, InputError> {
        let Some(property) = self.get(name) else { return Ok(None) };
        let error = || property.error("invalid count").allowed(format!("{} to {}", range.start(), range.end()));
        parse_unambiguous_count(&property.value).filter(|count| range.contains(count)).map(Some).ok_or_else(error)
    }

    fn get_number(&mut self, name: &str, default: f64, max: f64) -> Result<f64, InputError> {
        let Some(property) = self.get(name) else { return Ok(default) };
        let number = property.value.parse().ok().filter(|number| (0.0..=max).contains(number));
        number.ok_or_else(|| property.error("invalid number").allowed(format!("0 to {max}")))
    }

    fn report_not_simulated(&mut self, subject: &str, text: &str, names: &[&str]) {
        self.writer.report_not_simulated(subject, text, self.source(names));
    }

    fn report_taken(&mut self, subject: &str, text: String, names: &[&str]) {
        self.writer.report_taken(subject, text, self.source(names));
    }

    fn check_class(&mut self) -> Result<(), InputError> {
        // go-ycsb calls it `core`.
        match self.get("workload").filter(|class| !class.value.ends_with(".CoreWorkload") && class.value != "core") {
            Some(class) => Err(class.error("only YCSB's CoreWorkload is simulated")),
            None => Ok(()),
        }
    }

    fn write_mix(&mut self) -> Result<(), InputError> {
        const NAMES: [&str; 4] =
            ["readproportion", "updateproportion", "insertproportion", "readmodifywriteproportion"];
        if self.get_number("scanproportion", 0.0, MAX_PROPORTION)? > 0.0 {
            let error = self.by_name["scanproportion"].error("scans are not simulated");
            return Err(error.hint("set it to 0; a client group's `fan_out` can read several keys, but not a range"));
        }
        if !self.writer.retract_assumption("share of reads", "clients.app.mix") {
            return Ok(());
        }
        let mut weights = [0.95, 0.05, 0.0, 0.0];
        for (weight, name) in weights.iter_mut().zip(NAMES) {
            *weight = self.get_number(name, *weight, MAX_PROPORTION)?;
        }
        let [read, update, insert, read_modify_write] = weights;
        let total = weights.iter().sum::<f64>();
        if total == 0.0 {
            return Err(self.by_name[NAMES[0]]
                .error("all proportions are 0")
                .hint("set at least one to a positive value"));
        }
        // YCSB's update writes without reading.
        let mix = [("get", read), ("put", update + insert), ("update", read_modify_write)];
        let mix = mix.iter().filter(|(_, weight)| *weight > 0.0);
        let mix = mix.map(|(op, weight)| (*op, (weight / total * 1e9).round() / 1e9));
        self.writer.set("clients.0.mix", mix.clone().map(|(op, fraction)| (op, to_json(&fraction))).collect());
        self.report_taken(
            "mix",
            mix.map(|(op, fraction)| format!("{} {op}s", precise_percent(fraction))).collect::<Vec<_>>().join(", "),
            &NAMES,
        );
        let is_latest = self.value_equals("requestdistribution", "latest") == Some(true);
        if insert > 0.0 {
            let text = if is_latest {
                "the number of keys is fixed, so an insert reuses the oldest key; unlike in YCSB, that key may be \
                 read before the insert is acknowledged"
            } else {
                "an insert is simulated as a put to an existing key, so each key is written more often than in YCSB"
            };
            self.report_not_simulated("new records", text, &["insertproportion"]);
        }
        if update + read_modify_write > 0.0 && insert > 0.0 && is_latest {
            let text = "YCSB mostly updates recently inserted keys, but a simulated update acts like an insert and \
                reuses the oldest key";
            self.report_not_simulated("keys of updates", text, &["requestdistribution"]);
        }
        if self.value_equals("writeallfields", "true") != Some(true) && update + read_modify_write > 0.0 {
            self.report_not_simulated(
                "partial writes",
                "YCSB updates one field, but a simulated put writes all fields",
                &["writeallfields"],
            );
        }
        if self.value_equals("readallfields", "true") == Some(false) {
            self.report_not_simulated(
                "partial reads",
                "YCSB reads one field, but a simulated get reads all fields",
                &["readallfields"],
            );
        }
        Ok(())
    }

    fn write_keys(&mut self) -> Result<(), InputError> {
        self.writer.retract_assumption("keys", "clients.app.keys");
        let distribution = self.get("requestdistribution");
        let name = distribution.map_or("uniform", |property| &property.value);
        let records = self.requested_records(name)?;
        let count = records.map_or(DEFAULT_KEY_COUNT.into(), |count| count.min(MAX_RECORDS));
        if records.is_none() {
            self.writer.report_assumed_field("number of keys", "clients.app.keys", count, "recordcount");
        } else if records != Some(count) {
            self.report_not_simulated(
                "further records",
                &format!("only {} are simulated", pluralize(count, "key")),
                &["recordcount", "insertcount"],
            );
        }
        // Without inserts, the latest record never changes, so `latest` is a fixed Zipf distribution.
        let is_fixed = name == "latest" && self.get_number("insertproportion", 0.0, MAX_PROPORTION)? == 0.0;
        let keys = match name {
            _ if is_fixed || name == "zipfian" => json!({ "zipf": { "count": count } }),
            "hotspot" => self.hot_keys(count)?,
            _ if DISTRIBUTIONS.contains(&name) => json!({ name: { "count": count } }),
            _ => {
                return Err(self.by_name["requestdistribution"]
                    .error("unsupported distribution")
                    .allowed(DISTRIBUTIONS.join(", ")));
            }
        };
        self.writer.set("clients.0.keys", keys);
        if name == "zipfian" {
            self.writer.set("clients.0.scrambled", json!(true));
        }
        let remark = if is_fixed { " (equivalent to zipf, as there are no inserts)" } else { "" };
        self.report_taken(
            "keys",
            format!("{}, `{name}` distribution{remark}", pluralize(count, "key")),
            &["requestdistribution", "insertcount", "recordcount"],
        );
        Ok(())
    }

    /// Returns the number of records that requests choose from, as in `CoreWorkload.init`.
    fn requested_records(&mut self, distribution: &str) -> Result<Option<u64>, InputError> {
        let record_count = self.get_count("recordcount", 0..=i64::MAX as u64)?.filter(|count| *count > 0);
        if distribution == "latest" {
            return Ok(record_count);
        }
        let end = record_count.unwrap_or(i64::MAX as u64);
        let start = self.get_count("insertstart", 0..=end - 1)?.unwrap_or(0);
        Ok(self.get_count("insertcount", 1..=end - start)?.or(record_count.map(|record_count| record_count - start)))
    }

    fn hot_keys(&mut self, count: u64) -> Result<Json, InputError> {
        let hot = (self.get_number("hotspotdatafraction", 0.2, 1.0)? * count as f64) as u64;
        let share = self.get_number("hotspotopnfraction", 0.8, 1.0)?;
        Ok(json!({ "hot": { "count": count, "hot": hot.max(1), "share": to_json(&share) } }))
    }

    fn write_value_size(&mut self) -> Result<(), InputError> {
        if !self.writer.retract_assumption("value size", "clients.app.value_size") {
            return Ok(());
        }
        let fields = self.get_count("fieldcount", 1..=i32::MAX as u64)?.unwrap_or(10);
        let length = self.get_count("fieldlength", 1..=i32::MAX as u64)?.unwrap_or(100);
        let size = to_json(&Size(fields * length));
        let text = format!("{}: {} of {}", format_value(&size), pluralize(fields, "field"), pluralize(length, "byte"));
        self.report_taken("value size", text, &["fieldlength", "fieldcount"]);
        self.writer.set_unless_default("clients.0.value_size", size);
        if self.value_equals("fieldlengthdistribution", "constant") == Some(false) {
            self.report_not_simulated(
                "field lengths",
                "every simulated field has the full `fieldlength`",
                &["fieldlengthdistribution"],
            );
        }
        Ok(())
    }

    /// Writes the sessions and the load from the properties `threadcount` and `target`. These are usually given on
    /// YCSB's command line instead; if the file has neither, the assumed rate is kept.
    fn write_load(&mut self) -> Result<(), InputError> {
        let threads = self.get_count("threadcount", 1..=MAX_SESSIONS.into())?;
        if let Some(threads) = threads {
            self.writer.set("clients.0.count", json!(threads));
            self.report_taken("sessions", threads.to_string(), &["threadcount"]);
        }
        let is_unlimited = self.get("target").is_some_and(|target| matches!(target.value.parse::<f64>(), Ok(..=0.0)));
        let target = if is_unlimited { None } else { self.get_count("target", 0..=i32::MAX as u64)? };
        if threads.or(target).is_none() || !self.writer.retract_assumption("load", "clients.app.arrival.open.rate") {
            self.used.remove("target");
        } else if let Some(target) = target {
            self.writer.set("clients.0.arrival.open.rate", json!(format!("{target}/s")));
            self.report_taken("load", format!("{target}/s in total"), &["target"]);
            let text = "YCSB's threads slow down when the store is slow, but simulated clients keep the rate, with \
                random arrival times";
            self.report_not_simulated("pacing", text, &["target"]);
        } else {
            self.writer.set("clients.0.arrival", json!("closed"));
            self.report_taken(
                "load",
                "closed loop: each session waits for a response before its next request".into(),
                &["threadcount"],
            );
        }
        Ok(())
    }

    fn write_levels(&mut self) {
        // The defaults of `CassandraCQLClient` and `ScyllaCQLClient`.
        let (default_level, reason) = match self.get("scylla.local_dc").filter(|name| !name.value.is_empty()) {
            Some(_) => {
                let text =
                    "only affects the default consistency levels; use `clients.app.location` to place the clients";
                self.report_not_simulated("local data centre", text, &["scylla.local_dc"]);
                ("local_quorum", "as in YCSB with scylla.local_dc")
            }
            None => ("quorum", "the default on YCSB's main branch; YCSB 0.17.0 uses ONE"),
        };
        for (side, field, option) in [("read", "r", "--level"), ("write", "w", "--write-level")] {
            let subject = format!("{side} level");
            let path = format!("cluster.replication.{field}");
            if !self.writer.retract_assumption(&subject, &path) {
                continue;
            }
            let names = ["cassandra", "scylla"].map(|binding| format!("{binding}.{side}consistencylevel"));
            if let Some(level) = names.iter().find_map(|name| self.get(name)) {
                self.writer.set(&path, json!(level.value.to_lowercase()));
                self.writer.report_taken(&subject, level.value.to_lowercase(), &level.location);
            } else {
                self.writer.set(&path, json!(default_level));
                self.writer.report_assumed_field(&subject, &path, format!("{default_level}, {reason}"), option);
            }
        }
    }

    /// Reports unused and overridden properties by name only, since a value may be a password or an address.
    fn report_unused_properties(&mut self, properties: &[Property]) {
        for name in ["operationcount", "maxexecutiontime"] {
            if self.get(name).is_some() {
                self.report_not_simulated(name, "the scenario's `duration` sets the length of a run", &[name]);
            }
        }
        let is_replaced = |property: &&Property| self.by_name[property.name.as_str()].value != property.value;
        for file_properties in properties.chunk_by(|left, right| left.location.file == right.location.file) {
            let (replaced, mut unused): (Vec<_>, Vec<_>) = file_properties.iter().partition(is_replaced);
            unused.retain(|property| !self.used.contains(property.name.as_str()));
            for (subject, list) in [("set again later", replaced), ("unused properties", unused)] {
                if let Some(first) = list.first() {
                    let names =
                        humanize::truncated_list(list.iter().map(|property| property.name.as_str()), MAX_LISTED);
                    self.writer.report_not_simulated(subject, names, &first.location);
                }
            }
        }
    }
}
