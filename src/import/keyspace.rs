//! Chooses the keyspace and table to simulate, and imports their replication, tombstone grace period, speculative retry
//! and read repair.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};

use super::ImportOptions;
use super::read::Contents;
use super::read::schema::{Object, OptionValue, Statement, Verb};
use super::topology::Topology;
use super::writer::{Writer, listed, time};
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::scenario::errors::spelling_hint;
use crate::scenario::files::nodetool::Subject;
use crate::scenario::files::nodetool::from_percent;
use crate::scenario::files::paste::SourceLine;
use crate::scenario::input_error::InputError;
use crate::scenario::quantity::parse_unambiguous_count;
use crate::scenario::scalars::parse_duration;

/// The replication of a keyspace.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Copies {
    /// SimpleStrategy.
    Simple(u32),
    /// NetworkTopologyStrategy with one factor for all data centres.
    PerDataCentre(u32),
    /// NetworkTopologyStrategy with a factor for each data centre, by its name in the files.
    Named(Vec<(String, u32)>),
}

type Options<'a> = BTreeMap<&'a str, &'a (SourceLine, OptionValue)>;

/// The chosen keyspace and table, with their options after all statements are applied.
pub(super) struct Schema<'a> {
    pub keyspace: Option<&'a str>,
    pub table: Option<&'a str>,
    of_keyspace: Options<'a>,
    of_table: Options<'a>,
    counter: Option<&'a SourceLine>,
}

/// A mention of a keyspace, or of one of its tables, in the imported files.
struct Mention<'a> {
    keyspace: &'a str,
    table: Option<&'a str>,
    place: &'a SourceLine,
}

/// Returns whether the store or its vendor's tools create this keyspace.
fn is_internal(keyspace: &str) -> bool {
    const OF_SYSTEM: &str = "auth auth_v2 distributed distributed_everywhere schema traces views virtual_schema backups \
                             replicated_keys cluster_metadata metrics accord";
    let is_system = keyspace.strip_prefix("system_").is_some_and(|rest| OF_SYSTEM.split(' ').any(|name| name == rest));
    keyspace == "system" || is_system || keyspace.starts_with("dse_")
}

/// Returns the keyspaces that hold no application data: those of operator tools and load tests, and those that are
/// replicated to every node or to only one.
fn keyspaces_of_tools(contents: &Contents) -> BTreeSet<&str> {
    const NAMES: &str = "OpsCenter reaper_db HiveMetaStore solr_admin cfs cfs_archive dsefs data_endpoint_auth \
                         stargate_system keyspace1 scylla_bench";
    // Match by table, since Reaper's keyspace may have any name, and an application's may be called `audit` like
    // ScyllaDB's.
    let is_tool_table =
        |keyspace: &str, table: &str| table == "repair_run" || (keyspace, table) == ("audit", "audit_log");
    let is_special = |(key, class): &(String, String)| {
        key == "class" && ["EverywhereStrategy", "LocalStrategy"].iter().any(|suffix| class.ends_with(suffix))
    };
    let names = contents.statements.iter().filter_map(|statement| {
        match (&statement.object, statement.options.get("replication")) {
            (Object::Keyspace(name), Some((_, OptionValue::Map(entries)))) if entries.iter().any(is_special) => {
                Some(name.as_str())
            }
            (Object::Table { keyspace, name }, _) if is_tool_table(keyspace, name) => Some(keyspace.as_str()),
            _ => None,
        }
    });
    names.chain(NAMES.split(' ')).collect()
}

/// Applies the statements about a keyspace or table. Returns the resulting options, and the location of a counter
/// column.
fn applied<'a>(
    statements: impl Iterator<Item = &'a Statement>,
    writer: &mut Writer,
) -> (Options<'a>, Option<&'a SourceLine>) {
    let mut merged = Options::new();
    let mut counter = None;
    let mut created = None::<&SourceLine>;
    for Statement { verb, options, has_counter, place: location, .. } in statements {
        match (verb, created) {
            (Verb::CreateIfNotExists, Some(first)) => {
                writer.leave_out("IF NOT EXISTS", format!("it does nothing after {first}"), location);
                continue;
            }
            (Verb::Create, Some(first)) => {
                writer.leave_out("earlier CREATE", format!("{location} replaces it"), first);
                merged = Options::new();
                counter = None;
                created = Some(location);
            }
            (Verb::Create | Verb::CreateIfNotExists, None) => created = Some(location),
            (Verb::Drop, _) => (merged, counter, created) = (Options::new(), None, None),
            (Verb::Alter, _) => {}
        }
        merged.extend(options.iter().map(|(name, option)| (name.as_str(), option)));
        counter = counter.or(has_counter.then_some(location));
    }
    (merged, counter)
}

impl<'a> Schema<'a> {
    /// Chooses the keyspace and the table to import, preferring a table that has measured latencies.
    pub fn choose(
        contents: &'a Contents,
        options: &ImportOptions,
        writer: &mut Writer,
    ) -> Result<Schema<'a>, InputError> {
        let mut mentions: Vec<Mention<'_>> = Vec::new();
        for table in contents.histograms.iter().filter(|table| table.read.is_some() || table.write.is_some()) {
            if let Subject::Storage(Some((keyspace, name))) = &table.subject {
                mentions.push(Mention { keyspace, table: Some(name), place: &table.place });
            }
        }
        let declared: Vec<Mention<'_>> = contents
            .statements
            .iter()
            .filter(|statement| statement.verb != Verb::Drop)
            .map(|statement| match &statement.object {
                Object::Keyspace(name) => Mention { keyspace: name, table: None, place: &statement.place },
                Object::Table { keyspace, name } => Mention { keyspace, table: Some(name), place: &statement.place },
            })
            .collect::<Vec<_>>();
        // Latencies of a table that the schema does not have must not hide the schema.
        let known: BTreeSet<_> = declared.iter().map(|declaration| (declaration.keyspace, declaration.table)).collect();
        mentions.retain(|mention| known.is_empty() || known.contains(&(mention.keyspace, mention.table)));
        mentions.extend(declared);
        let (wanted_keyspace, wanted_table) = match options.table.as_deref().and_then(|table| table.split_once('.')) {
            Some((keyspace, table)) => (Some(keyspace), Some(table)),
            None => (options.keyspace.as_deref(), options.table.as_deref()),
        };
        let with_wanted_table: BTreeSet<&str> = mentions
            .iter()
            .filter(|mention| mention.table.is_some() && mention.table == wanted_table)
            .map(|mention| mention.keyspace)
            .collect();
        let mut keyspaces: Vec<(&str, &SourceLine)> =
            mentions.iter().map(|mention| (mention.keyspace, mention.place)).collect();
        keyspaces.retain(|(name, _)| !name.is_empty() && (wanted_keyspace.is_some() || !is_internal(name)));
        if wanted_keyspace.is_none() && keyspaces.iter().any(|(name, _)| with_wanted_table.contains(name)) {
            keyspaces.retain(|(name, _)| with_wanted_table.contains(name));
        }
        let tool_keyspaces = keyspaces_of_tools(contents);
        sort::by_key(&mut keyspaces, |(name, _)| tool_keyspaces.contains(name));
        let keyspace = pick("keyspace", &keyspaces, wanted_keyspace, writer)?;
        let is_inside = |name: &str| name.is_empty() || Some(name) == keyspace;
        let tables: Vec<(&str, &SourceLine)> = mentions
            .iter()
            .filter(|mention| is_inside(mention.keyspace))
            .filter_map(|mention| Some((mention.table?, mention.place)))
            .collect();
        let table = pick("table", &tables, wanted_table, writer)?;
        let statements_about = |is_chosen: &dyn Fn(&Object) -> bool| {
            contents.statements.iter().filter(|statement| is_chosen(&statement.object)).collect::<Vec<_>>()
        };
        let keyspace_statements =
            statements_about(&|object| matches!(object, Object::Keyspace(name) if Some(name.as_str()) == keyspace));
        let table_statements = statements_about(
            &|object| matches!(object, Object::Table { keyspace, name } if is_inside(keyspace) && Some(name.as_str()) == table),
        );
        let (keyspace_options, _) = applied(keyspace_statements.into_iter(), writer);
        let (table_options, counter) = applied(table_statements.into_iter(), writer);
        Ok(Schema { keyspace, table, of_keyspace: keyspace_options, of_table: table_options, counter })
    }

    /// Returns the replication from the first source that gives it: the option, the keyspace, or the nodes' ownership.
    pub fn copies(
        &self,
        topology: &Topology<'_>,
        options: &ImportOptions,
        writer: &mut Writer,
    ) -> Result<Copies, InputError> {
        let declared = match self.of_keyspace.get("replication") {
            Some((location, value)) => Some((
                replication(value, topology, location, writer)
                    .map_err(|error| location.locate(error.field("replication")))?,
                location,
            )),
            None => None,
        };
        if let Some(count) = options.copies {
            let resolved = match declared {
                Some((Copies::Named(named), _)) => {
                    Copies::Named(named.into_iter().map(|(name, _)| (name, count)).collect())
                }
                _ => Copies::PerDataCentre(count),
            };
            writer.take("copies", resolved.text(), "--copies");
            return Ok(resolved);
        }
        if let Some((resolved, location)) = declared {
            writer.take("copies", resolved.text(), location);
            return Ok(resolved);
        }
        if let Some((resolved, location)) = topology.copies_by_shares() {
            if topology.may_show_system_shares() {
                let text = format!("{}, from the shares of nodes without data", resolved.text());
                writer.assume_field("copies", "cluster.replication.n", text, "--copies, or the schema");
            } else {
                writer.take("copies", format!("{}, from the sum of the shares", resolved.text()), location);
            }
            return Ok(resolved);
        }
        let fewest = topology.fewest_members().or(options.nodes).unwrap_or(3);
        let resolved = Copies::PerDataCentre(fewest.clamp(1, 3));
        writer.assume_field("copies", "cluster.replication.n", resolved.text(), "--copies, or the schema");
        Ok(resolved)
    }

    /// Writes the options of the table.
    pub fn write_table(&self, writer: &mut Writer) -> Result<(), InputError> {
        for (name, (location, value)) in self.of_keyspace.iter().chain(&self.of_table) {
            let invalid = |allowed: &str| location.error("wrong value").field(*name).allowed(allowed);
            let text = match value {
                OptionValue::Plain(text) => text.to_lowercase(),
                OptionValue::Map(entries) => entries.iter().map(|(key, value)| format!("{key}={value};")).collect(),
            };
            let is_set = text.parse::<f64>().is_ok_and(|number| number > 0.0);
            match *name {
                "gc_grace_seconds" => {
                    let seconds: u32 =
                        parse_unambiguous_count(&text).ok_or_else(|| invalid("a whole number of seconds"))?;
                    let grace = time(Span(u64::from(seconds) * 1_000_000_000));
                    writer.take_field("grace of tombstones", "cluster.deletes.tombstone.keep", grace.clone(), location);
                    // The grace period also limits the lifetime of hints.
                    if seconds == 0 {
                        writer.set("cluster.hints", json!("off"))
                    } else {
                        writer.change("cluster.hints.ttl", grace)
                    }
                }
                "speculative_retry" => {
                    let hedge = hedge(&text)
                        .ok_or_else(|| invalid("99p, 10ms, MIN(99p,50ms), MAX(99p,5ms), ALWAYS or NEVER"))?;
                    writer.take("speculative retry", &text, location);
                    writer.change("cluster.reads.hedge", hedge);
                }
                "read_repair" if text == "blocking" => writer.take("read repair", text, location),
                "read_repair" if text == "none" => {
                    writer.take_field("read repair", "cluster.read_repair", json!("off"), location)
                }
                "read_repair" => return Err(invalid("BLOCKING or NONE")),
                "read_repair_chance" | "dclocal_read_repair_chance" if is_set => {
                    writer.leave_out(
                        name,
                        format!("{text} of the reads also repair replicas that the level does not need"),
                        location,
                    );
                }
                "default_time_to_live" if is_set => writer.leave_out(name, "values do not expire here", location),
                "durable_writes" if text == "false" => writer.leave_out(name, "writes without a commit log", location),
                "tablets" if !text.contains("enabled=false") => writer.leave_out(name, TABLETS, location),
                "tombstone_gc" if !text.contains("mode=timeout") => {
                    writer.leave_out(name, "tombstones are removed after the grace period here", location);
                }
                _ if ["replication", "gc_grace_seconds", "speculative_retry", "read_repair"].iter().any(|known| {
                    known.len().abs_diff(name.len()) <= 2 && (1..=2).contains(&strsim::osa_distance(known, name))
                }) =>
                {
                    writer.leave_out("not understood", format!("the option {name}"), location);
                }
                _ => {}
            }
        }
        if let Some(location) = self.counter {
            writer.leave_out(
                "counter",
                "last write wins does not describe counters; plain values are simulated",
                location,
            );
        }
        Ok(())
    }
}

pub(super) const TABLETS: &str = "tablets do not follow the ring; copies are placed by tokens here";

/// Returns the requested name, or else the first candidate, and reports the choice.
fn pick<'a>(
    kind: &str,
    candidates: &[(&'a str, &SourceLine)],
    wanted: Option<&str>,
    writer: &mut Writer,
) -> Result<Option<&'a str>, InputError> {
    let option = format!("--{kind}");
    let mut seen = BTreeSet::new();
    let names: Vec<&str> = candidates.iter().map(|(name, _)| *name).filter(|name| seen.insert(*name)).collect();
    match (wanted, &names[..]) {
        (Some(wanted), _) => {
            let found = names
                .iter()
                .find(|name| **name == wanted)
                .or(names.iter().find(|name| name.eq_ignore_ascii_case(wanted)));
            let unknown = || {
                let reason = format!("the files have no {kind} {wanted:?}");
                InputError::new(reason).field(&option).suggest(wanted, names.iter().copied())
            };
            writer.take(kind, found.ok_or_else(unknown)?, &option);
            return Ok(found.copied());
        }
        (None, []) => {}
        (None, [only]) => writer.take(kind, only, candidates[0].1),
        (None, [first, others @ ..]) => writer.assume(kind, format!("{first}, and not {}", listed(others)), &option),
    }
    Ok(names.first().copied())
}

fn replication(
    value: &OptionValue,
    topology: &Topology<'_>,
    location: &SourceLine,
    writer: &mut Writer,
) -> Result<Copies, InputError> {
    let OptionValue::Map(entries) = value else { return Err(InputError::new("needs a map with 'class'")) };
    if entries.len() > 256 {
        return Err(InputError::new("more than 255 data centres"));
    }
    let class = entries.iter().find(|(key, _)| key == "class").and_then(|(_, class)| class.rsplit('.').next());
    let mut named = Vec::new();
    let mut default_factor = None;
    for (key, text) in entries.iter().filter(|(key, _)| key != "class") {
        if let Some(list) = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            let racks: BTreeSet<&str> = list.split(',').filter(|rack| !rack.is_empty()).collect();
            if !racks.is_empty() && racks != topology.racks(key) {
                let text =
                    format!("the copies of {key} are only in {}; here all of its racks hold data", listed(&racks));
                writer.leave_out("list of racks", text, location);
            }
            named.push((key.clone(), racks.len() as u32));
            continue;
        }
        let (total, transient) = text.split_once('/').unwrap_or((text, "0"));
        let count = parse_unambiguous_count::<u8>(total)
            .ok_or_else(|| InputError::new("not a replication factor").field(key).allowed("0 to 255"))?;
        if transient.trim() != "0" {
            writer.leave_out(
                "transient replicas",
                format!("all {count} replicas of {key} are full ones here"),
                location,
            );
        }
        if key == "replication_factor" {
            default_factor = Some(u32::from(count))
        } else {
            named.push((key.clone(), u32::from(count)))
        }
    }
    match (class, default_factor) {
        (Some("SimpleStrategy"), Some(count)) => Ok(Copies::Simple(count)),
        (Some("NetworkTopologyStrategy"), Some(count)) if named.is_empty() => Ok(Copies::PerDataCentre(count)),
        (Some("NetworkTopologyStrategy"), _) if !named.is_empty() => {
            let known = topology.data_centres();
            for name in known
                .iter()
                .filter(|name| named.iter().all(|(named_centre, _)| named_centre != *name))
                .collect::<Vec<_>>()
            {
                named.extend(default_factor.map(|count| (name.to_string(), count)));
            }
            if let Some(count) = default_factor
                && known.is_empty()
            {
                let text = format!("{count} in every other data centre; add `nodetool status`, which names them");
                writer.leave_out("replication_factor", text, location);
            }
            named.retain(|(_, count)| *count > 0);
            // Output that names no data centre belongs to the keyspace's only data centre.
            if let ([""], [(_, count)]) = (&known[..], &named[..]) {
                return Ok(Copies::PerDataCentre(*count));
            }
            match named.iter().find(|(name, _)| !known.is_empty() && !known.contains(&name.as_str())) {
                Some((name, _)) => {
                    Err(InputError::new(format!("nodetool shows no data centre {name:?}")).hint(format!(
                        "{}. Are the files of one cluster, and is the output whole?",
                        spelling_hint(name, &mut known.into_iter())
                    )))
                }
                None if named.is_empty() => Err(InputError::new("no data centre has a copy")),
                None => Ok(Copies::Named(named)),
            }
        }
        _ => Err(InputError::new(
            "needs SimpleStrategy with replication_factor, or NetworkTopologyStrategy with a factor",
        )
        .hint("--keyspace chooses another keyspace")),
    }
}

impl Copies {
    fn text(&self) -> String {
        match self {
            Copies::Simple(count) => format!("{count} in all, whatever the racks and data centres"),
            Copies::PerDataCentre(count) => format!("{count} in each data centre"),
            Copies::Named(named) => listed(named.iter().map(|(name, count)| format!("{count} in {name}"))),
        }
    }

    /// Returns the largest number of replicas that a data centre may have to hold.
    pub fn most(&self) -> u32 {
        match self {
            Copies::Simple(count) | Copies::PerDataCentre(count) => *count,
            Copies::Named(named) => named.iter().map(|(_, count)| *count).max().unwrap_or(0),
        }
    }
}

/// Converts a lowercase `speculative_retry` value into `cluster.reads.hedge`.
fn hedge(text: &str) -> Option<Json> {
    let text = text.replace(' ', "");
    match text.strip_suffix(')').and_then(|call| call.split_once('(')) {
        Some((function, arguments)) => {
            let bound = [("min", "at_most"), ("max", "at_least")].into_iter().find(|(name, _)| *name == function)?.1;
            let (left, right) = arguments.split_once(',')?;
            let percentile = percentile(left).or(percentile(right))?;
            let delay = delay(left).or(delay(right))?;
            Some(json!({ "percentile": percentile, bound: delay }))
        }
        None if text == "none" || text == "never" => Some(json!("never")),
        None if text == "always" => Some(json!("always")),
        None => percentile(&text).map(|percentile| json!({ "percentile": percentile })).or(delay(&text)),
    }
}

fn delay(text: &str) -> Option<Json> {
    if !text.ends_with("ms") {
        return None;
    }
    parse_duration(text).ok().map(time)
}

fn percentile(text: &str) -> Option<f64> {
    let percent: f64 = text.strip_suffix("percentile").or(text.strip_suffix('p'))?.parse().ok()?;
    if percent > 0.0 && percent < 100.0 { Some(from_percent(percent)) } else { None }
}
