//! Chooses the keyspace and table to simulate, and imports their replication, tombstone grace period, speculative retry
//! and read repair.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::quantity::parse_unambiguous_count;
use dynamo_sim_data::{InputError, spelling_hint};
use dynamo_sim_scenario::files::{HistogramKind, SourceLine, percent_to_fraction};
use dynamo_sim_scenario::values::parse_duration;
use serde_json::{Value as Json, json};

use super::ImportOptions;
use super::read::Contents;
use super::read::schema::{Object, OptionValue, Statement, Verb};
use super::topology::Topology;
use super::writer::{ScenarioWriter, duration_json, format_list};

/// The replication of a keyspace.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Replication {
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
    keyspace_options: Options<'a>,
    table_options: Options<'a>,
    counter: Option<&'a SourceLine>,
}

/// A mention of a keyspace, or of one of its tables, in the imported files.
struct Mention<'a> {
    keyspace: &'a str,
    table: Option<&'a str>,
    location: &'a SourceLine,
}

/// Returns whether the store or its vendor's tools create this keyspace.
fn is_internal(keyspace: &str) -> bool {
    const SYSTEM_SUFFIXES: &str = "auth auth_v2 distributed distributed_everywhere schema traces views virtual_schema backups \
                             replicated_keys cluster_metadata metrics accord";
    let is_system =
        keyspace.strip_prefix("system_").is_some_and(|rest| SYSTEM_SUFFIXES.split(' ').any(|name| name == rest));
    keyspace == "system" || is_system || keyspace.starts_with("dse_")
}

/// Returns the keyspaces that hold no application data: those of operator tools and load tests, and those that are
/// replicated to every node or to only one.
fn non_application_keyspaces(contents: &Contents) -> BTreeSet<&str> {
    const NAMES: &str = "OpsCenter reaper_db HiveMetaStore solr_admin cfs cfs_archive dsefs data_endpoint_auth \
                         stargate_system keyspace1 scylla_bench";
    // Recognise these tools by their tables rather than by keyspace name. The keyspace of the repair tool Reaper may
    // have any name, and an application's keyspace may be called `audit`, like that of ScyllaDB's audit log.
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

/// Applies the statements about a keyspace or table. Returns the resulting options, and the location of the statement
/// that declares a counter column, if any.
fn apply_statements<'a>(
    statements: impl Iterator<Item = &'a Statement>,
    writer: &mut ScenarioWriter,
) -> (Options<'a>, Option<&'a SourceLine>) {
    let mut merged = Options::new();
    let mut counter = None;
    let mut created = None::<&SourceLine>;
    for Statement { verb, options, has_counter, location, .. } in statements {
        match (verb, created) {
            (Verb::CreateIfNotExists, Some(first)) => {
                writer.report_not_simulated(
                    "IF NOT EXISTS",
                    format!("ignored, because the statement at {first} already creates the object"),
                    location,
                );
                continue;
            }
            (Verb::Create, Some(first)) => {
                writer.report_not_simulated(
                    "earlier CREATE",
                    format!("replaced by the statement at {location}"),
                    first,
                );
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
    pub(crate) fn choose(
        contents: &'a Contents,
        options: &ImportOptions,
        writer: &mut ScenarioWriter,
    ) -> Result<Schema<'a>, InputError> {
        let mut mentions: Vec<Mention<'_>> = Vec::new();
        for table in contents.histograms.iter().filter(|table| table.read.is_some() || table.write.is_some()) {
            if let HistogramKind::Storage(Some((keyspace, name))) = &table.kind {
                mentions.push(Mention { keyspace, table: Some(name), location: &table.location });
            }
        }
        let declared: Vec<Mention<'_>> = contents
            .statements
            .iter()
            .filter(|statement| statement.verb != Verb::Drop)
            .map(|statement| match &statement.object {
                Object::Keyspace(name) => Mention { keyspace: name, table: None, location: &statement.location },
                Object::Table { keyspace, name } => {
                    Mention { keyspace, table: Some(name), location: &statement.location }
                }
            })
            .collect::<Vec<_>>();
        // If there is a schema, ignore measured tables that it does not declare. Otherwise such a table would be
        // chosen, and the schema would go unused.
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
            mentions.iter().map(|mention| (mention.keyspace, mention.location)).collect();
        keyspaces.retain(|(name, _)| !name.is_empty() && (wanted_keyspace.is_some() || !is_internal(name)));
        if wanted_keyspace.is_none() && keyspaces.iter().any(|(name, _)| with_wanted_table.contains(name)) {
            keyspaces.retain(|(name, _)| with_wanted_table.contains(name));
        }
        let tool_keyspaces = non_application_keyspaces(contents);
        keyspaces.sort_by_key(|(name, _)| tool_keyspaces.contains(name));
        let keyspace = select_name("keyspace", &keyspaces, wanted_keyspace, writer)?;
        let is_inside = |name: &str| name.is_empty() || Some(name) == keyspace;
        let tables: Vec<(&str, &SourceLine)> = mentions
            .iter()
            .filter(|mention| is_inside(mention.keyspace))
            .filter_map(|mention| Some((mention.table?, mention.location)))
            .collect();
        let table = select_name("table", &tables, wanted_table, writer)?;
        let statements_about = |is_chosen: &dyn Fn(&Object) -> bool| {
            contents.statements.iter().filter(|statement| is_chosen(&statement.object)).collect::<Vec<_>>()
        };
        let keyspace_statements =
            statements_about(&|object| matches!(object, Object::Keyspace(name) if Some(name.as_str()) == keyspace));
        let table_statements = statements_about(
            &|object| matches!(object, Object::Table { keyspace, name } if is_inside(keyspace) && Some(name.as_str()) == table),
        );
        let (keyspace_options, _) = apply_statements(keyspace_statements.into_iter(), writer);
        let (table_options, counter) = apply_statements(table_statements.into_iter(), writer);
        Ok(Schema { keyspace, table, keyspace_options, table_options, counter })
    }

    /// Returns the replication from the first source that gives it: the option, the keyspace, or the nodes' ownership.
    pub(crate) fn resolve_replication(
        &self,
        topology: &Topology<'_>,
        options: &ImportOptions,
        writer: &mut ScenarioWriter,
    ) -> Result<Replication, InputError> {
        let declared = match self.keyspace_options.get("replication") {
            Some((location, value)) => Some((
                parse_replication(value, topology, location, writer)
                    .map_err(|error| location.locate(error.field("replication")))?,
                location,
            )),
            None => None,
        };
        if let Some(count) = options.copies {
            let resolved = match declared {
                Some((Replication::Named(named), _)) => {
                    Replication::Named(named.into_iter().map(|(name, _)| (name, count)).collect())
                }
                _ => Replication::PerDataCentre(count),
            };
            writer.report_taken("copies", resolved.describe(), "--copies");
            return Ok(resolved);
        }
        if let Some((resolved, location)) = declared {
            writer.report_taken("copies", resolved.describe(), location);
            return Ok(resolved);
        }
        if let Some((resolved, location)) = topology.infer_replication() {
            if topology.may_show_system_shares() {
                let text = format!(
                    "{}, inferred from ownership percentages; the nodes are nearly empty, and nodetool shows a system \
                     keyspace if there is no user keyspace",
                    resolved.describe()
                );
                writer.report_assumed_field("copies", "cluster.replication.n", text, "--copies, or the schema");
            } else {
                writer.report_taken(
                    "copies",
                    format!("{}, inferred from the sum of the ownership percentages", resolved.describe()),
                    location,
                );
            }
            return Ok(resolved);
        }
        let fewest = topology.min_member_count().or(options.nodes).unwrap_or(3);
        let resolved = Replication::PerDataCentre(fewest.clamp(1, 3));
        writer.report_assumed_field("copies", "cluster.replication.n", resolved.describe(), "--copies, or the schema");
        Ok(resolved)
    }

    /// Writes the options of the table.
    pub(crate) fn write_table(&self, writer: &mut ScenarioWriter) -> Result<(), InputError> {
        for (name, (location, value)) in self.keyspace_options.iter().chain(&self.table_options) {
            let invalid = |allowed: &str| location.error("invalid value").field(*name).allowed(allowed);
            let text = match value {
                OptionValue::Plain(text) => text.to_lowercase(),
                OptionValue::Map(entries) => entries.iter().map(|(key, value)| format!("{key}={value};")).collect(),
            };
            let is_set = text.parse::<f64>().is_ok_and(|number| number > 0.0);
            match *name {
                "gc_grace_seconds" => {
                    let seconds: u32 =
                        parse_unambiguous_count(&text).ok_or_else(|| invalid("a whole number of seconds"))?;
                    let grace = duration_json(Span(u64::from(seconds) * 1_000_000_000));
                    writer.set_and_report(
                        "grace of tombstones",
                        "cluster.deletes.tombstone.keep",
                        grace.clone(),
                        location,
                    );
                    // The grace period also limits the lifetime of hints.
                    if seconds == 0 {
                        writer.set("cluster.hints", json!("off"))
                    } else {
                        writer.set_unless_default("cluster.hints.ttl", grace)
                    }
                }
                "speculative_retry" => {
                    let hedge = parse_hedge(&text)
                        .ok_or_else(|| invalid("99p, 10ms, MIN(99p,50ms), MAX(99p,5ms), ALWAYS or NEVER"))?;
                    writer.report_taken("speculative retry", &text, location);
                    writer.set_unless_default("cluster.reads.hedge", hedge);
                }
                "read_repair" if text == "blocking" => writer.report_taken("read repair", text, location),
                "read_repair" if text == "none" => {
                    writer.set_and_report("read repair", "cluster.read_repair", json!("off"), location)
                }
                "read_repair" => return Err(invalid("BLOCKING or NONE")),
                "read_repair_chance" | "dclocal_read_repair_chance" if is_set => {
                    writer.report_not_simulated(
                        name,
                        format!("read repair of replicas beyond the consistency level, with probability {text}"),
                        location,
                    );
                }
                "default_time_to_live" if is_set => {
                    writer.report_not_simulated(name, "simulated values never expire", location)
                }
                "durable_writes" if text == "false" => {
                    writer.report_not_simulated(name, "writes that bypass the commit log", location)
                }
                "tablets" if !text.contains("enabled=false") => {
                    writer.report_not_simulated(name, TABLETS_NOTE, location)
                }
                "tombstone_gc" if !text.contains("mode=timeout") => {
                    writer.report_not_simulated(
                        name,
                        "the simulation removes tombstones after the grace period",
                        location,
                    );
                }
                _ if ["replication", "gc_grace_seconds", "speculative_retry", "read_repair"].iter().any(|known| {
                    known.len().abs_diff(name.len()) <= 2 && (1..=2).contains(&strsim::osa_distance(known, name))
                }) =>
                {
                    writer.report_not_simulated("not understood", format!("option {name}"), location);
                }
                _ => {}
            }
        }
        if let Some(location) = self.counter {
            writer.report_not_simulated(
                "counter",
                "counters do not use last-write-wins; plain values are simulated instead",
                location,
            );
        }
        Ok(())
    }
}

pub(super) const TABLETS_NOTE: &str = "the simulation places replicas on the token ring, not by tablets";

/// Returns the requested name, or else the first candidate, and reports the choice.
fn select_name<'a>(
    kind: &str,
    candidates: &[(&'a str, &SourceLine)],
    wanted: Option<&str>,
    writer: &mut ScenarioWriter,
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
                let reason = format!("{kind} {wanted:?} not found in the input files");
                InputError::new(reason).field(&option).suggest(wanted, names.iter().copied())
            };
            writer.report_taken(kind, found.ok_or_else(unknown)?, &option);
            return Ok(found.copied());
        }
        (None, []) => {}
        (None, [only]) => writer.report_taken(kind, only, candidates[0].1),
        (None, [first, others @ ..]) => {
            writer.report_assumed(kind, format!("{first}, chosen over {}", format_list(others)), &option)
        }
    }
    Ok(names.first().copied())
}

fn parse_replication(
    value: &OptionValue,
    topology: &Topology<'_>,
    location: &SourceLine,
    writer: &mut ScenarioWriter,
) -> Result<Replication, InputError> {
    let OptionValue::Map(entries) = value else { return Err(InputError::new("expected a map with a 'class' key")) };
    if entries.len() > 256 {
        return Err(InputError::new("at most 255 data centres are supported"));
    }
    let class = entries.iter().find(|(key, _)| key == "class").and_then(|(_, class)| class.rsplit('.').next());
    let mut named = Vec::new();
    let mut default_factor = None;
    for (key, text) in entries.iter().filter(|(key, _)| key != "class") {
        if let Some(list) = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            let racks: BTreeSet<&str> = list.split(',').filter(|rack| !rack.is_empty()).collect();
            if !racks.is_empty() && racks != topology.racks(key) {
                let text = format!(
                    "{key} has replicas only in {}, but the simulation uses all of its racks",
                    format_list(&racks)
                );
                writer.report_not_simulated("list of racks", text, location);
            }
            named.push((key.clone(), racks.len() as u32));
            continue;
        }
        let (total, transient) = text.split_once('/').unwrap_or((text, "0"));
        let count = parse_unambiguous_count::<u8>(total)
            .ok_or_else(|| InputError::new("invalid replication factor").field(key).allowed("0 to 255"))?;
        if transient.trim() != "0" {
            writer.report_not_simulated(
                "transient replicas",
                format!("{key}: all {count} replicas are simulated as full replicas"),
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
        (Some("SimpleStrategy"), Some(count)) => Ok(Replication::Simple(count)),
        (Some("NetworkTopologyStrategy"), Some(count)) if named.is_empty() => Ok(Replication::PerDataCentre(count)),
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
                let text = format!(
                    "{count} in each data centre that the keyspace does not name; add `nodetool status` output to \
                     simulate them"
                );
                writer.report_not_simulated("replication_factor", text, location);
            }
            named.retain(|(_, count)| *count > 0);
            // If the `nodetool` output names no data centre and the keyspace has exactly one, assume that they are the
            // same.
            if let ([""], [(_, count)]) = (&known[..], &named[..]) {
                return Ok(Replication::PerDataCentre(*count));
            }
            match named.iter().find(|(name, _)| !known.is_empty() && !known.contains(&name.as_str())) {
                Some((name, _)) => Err(InputError::new(format!("data centre {name:?} is not in the nodetool output"))
                    .hint(format!(
                        "check that the output is complete and that all files come from the same cluster; {}",
                        spelling_hint(name, &mut known.into_iter())
                    ))),
                None if named.is_empty() => Err(InputError::new("no data centre has any replicas")),
                None => Ok(Replication::Named(named)),
            }
        }
        _ => Err(InputError::new("expected SimpleStrategy or NetworkTopologyStrategy with a replication factor")
            .hint("use --keyspace to select another keyspace")),
    }
}

impl Replication {
    fn describe(&self) -> String {
        match self {
            Replication::Simple(count) => format!("{count} in total, ignoring racks and data centres"),
            Replication::PerDataCentre(count) => format!("{count} in each data centre"),
            Replication::Named(named) => format_list(named.iter().map(|(name, count)| format!("{count} in {name}"))),
        }
    }

    /// Returns the largest number of replicas that a data centre may have to hold.
    pub(crate) fn max_factor(&self) -> u32 {
        match self {
            Replication::Simple(count) | Replication::PerDataCentre(count) => *count,
            Replication::Named(named) => named.iter().map(|(_, count)| *count).max().unwrap_or(0),
        }
    }
}

/// Converts a lowercase `speculative_retry` value into `cluster.reads.hedge`.
fn parse_hedge(text: &str) -> Option<Json> {
    let text = text.replace(' ', "");
    match text.strip_suffix(')').and_then(|call| call.split_once('(')) {
        Some((function, arguments)) => {
            let bound = [("min", "at_most"), ("max", "at_least")].into_iter().find(|(name, _)| *name == function)?.1;
            let (left, right) = arguments.split_once(',')?;
            let percentile = parse_percentile(left).or(parse_percentile(right))?;
            let delay = parse_delay(left).or(parse_delay(right))?;
            Some(json!({ "percentile": percentile, bound: delay }))
        }
        None if text == "none" || text == "never" => Some(json!("never")),
        None if text == "always" => Some(json!("always")),
        None => parse_percentile(&text).map(|percentile| json!({ "percentile": percentile })).or(parse_delay(&text)),
    }
}

fn parse_delay(text: &str) -> Option<Json> {
    if !text.ends_with("ms") {
        return None;
    }
    parse_duration(text).ok().map(duration_json)
}

fn parse_percentile(text: &str) -> Option<f64> {
    let percent: f64 = text.strip_suffix("percentile").or(text.strip_suffix('p'))?.parse().ok()?;
    if percent > 0.0 && percent < 100.0 { Some(percent_to_fraction(percent)) } else { None }
}
