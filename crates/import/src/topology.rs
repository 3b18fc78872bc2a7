//! Imports regions, racks, nodes and tokens from `nodetool ring` or `status`, or else from a manifest.
//!
//! Nodes are named `n1`, `n2` and so on in order of data centre and address, so `status` and `ring` give the same
//! names.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::measure::humanize::{pluralize, round_significant};
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::files::SourceLine;
use dynamo_sim_scenario::values::Size;
use serde_json::{Map, Value as Json, json};

use super::ImportOptions;
use super::keyspace::Replication;
use super::mechanisms::find_setting;
use super::ownership::ROUNDING_ERROR;
use super::read::Contents;
use super::read::nodes::{NodeRow, NodeTable, State};
use super::read::settings::{Setting, SettingValue};
use super::writer::{ScenarioWriter, format_list, format_value, to_json};

/// A node with the first row that shows it.
struct Node<'a> {
    row: &'a NodeRow,
    table: &'a NodeTable,
    tokens: Vec<i128>,
}

#[derive(Default)]
pub(super) struct Topology<'a> {
    /// Empty if neither `nodetool` output nor a manifest gives the nodes.
    nodes: Vec<Node<'a>>,
    /// Whether all tokens of the ring are known.
    pub has_tokens: bool,
    /// The token count of each node, from `nodetool status`.
    token_counts: Vec<u32>,
    /// Pairs of a data centre's name in the files and its region's name in the scenario.
    pub regions: Vec<(String, String)>,
}

const TOKEN_PLACEMENT_PATH: &str = "cluster.placement.tokens";

/// The token allocation that the settings ask for.
enum Allocation<'a> {
    /// No complete configuration file was given, so the store's default applies.
    StoreDefault,
    Configured(&'a Setting),
    /// The complete configuration file at this location does not ask for token allocation.
    Disabled(&'a SourceLine),
}

fn token_allocation(contents: &Contents) -> Allocation<'_> {
    let names = ["allocate_tokens_for_local_replication_factor", "allocate_tokens_for_keyspace"];
    let complete_file = contents.settings.iter().find(|settings| settings.is_complete);
    let absent = complete_file.map_or(Allocation::StoreDefault, |settings| Allocation::Disabled(&settings.location));
    names.into_iter().find_map(|name| find_setting(contents, name)).map_or(absent, Allocation::Configured)
}

impl<'a> Topology<'a> {
    pub(crate) fn from_contents(
        contents: &'a Contents,
        writer: &mut ScenarioWriter,
    ) -> Result<Topology<'a>, InputError> {
        let ring_nodes = collect_nodes(&contents.ring, true, writer)?;
        let status_nodes = collect_nodes(&contents.status, false, writer)?;
        super::repeated_nodes::check(status_nodes.iter().map(|node| (node.row, node.table)))?;
        let token_counts: Vec<u32> = status_nodes.iter().filter_map(|node| node.row.token_count).collect();
        let tokens = |nodes: &[Node<'_>]| nodes.iter().map(|node| node.tokens.len()).sum::<usize>();
        let is_truncated = |table: &NodeTable| {
            table.has_gap || table.last_token.is_some_and(|last| table.rows.iter().all(|row| row.token != Some(last)))
        };
        let is_complete = !contents.ring.iter().any(is_truncated)
            && ring_nodes.len() >= status_nodes.len()
            && tokens(&ring_nodes) >= token_counts.iter().map(|count| *count as usize).sum();
        if let Some(table) = contents.ring.first()
            && !is_complete
        {
            writer.report_not_simulated(
                "tokens",
                "ignored, because the `nodetool ring` output is incomplete; paste the complete output",
                &table.location,
            );
        }
        let uses_ring = !ring_nodes.is_empty() && (is_complete || status_nodes.is_empty());
        let mut nodes = if uses_ring { ring_nodes } else { status_nodes };
        nodes.sort_by_key(|node| (&node.row.data_centre, natural_sort_key(&node.row.address)));
        match contents.manifest_nodes.first() {
            Some(_) if nodes.is_empty() => nodes = self::collect_nodes(&contents.manifest_nodes, false, writer)?,
            Some(table) => writer.report_not_simulated(
                "nodes of the manifest",
                "the nodes listed by nodetool are used instead",
                &table.location,
            ),
            None => {}
        }
        if let Some(node) = nodes.iter().find(|node| node.table.has_gap) {
            writer.report_not_simulated("missing rows", "only the listed nodes are simulated", &node.table.location);
        }
        let has_tokens =
            !nodes.is_empty() && (is_complete || !uses_ring) && nodes.iter().all(|node| !node.tokens.is_empty());
        Ok(Topology { nodes, has_tokens, token_counts, regions: Vec::new() })
    }

    /// Returns the names of the data centres in the files.
    pub(crate) fn data_centres(&self) -> Vec<&'a str> {
        let mut seen = BTreeSet::new();
        self.nodes.iter().map(|node| node.row.data_centre.as_str()).filter(|name| seen.insert(*name)).collect()
    }

    /// Returns the racks of a data centre, by their names in the files.
    pub(crate) fn racks(&self, data_centre: &str) -> BTreeSet<&'a str> {
        let members = self.nodes.iter().filter(|node| node.row.data_centre == data_centre);
        members.map(|node| node.row.rack.as_str()).collect()
    }

    /// Returns the scenario's name for the first node whose address matches.
    pub(crate) fn find_node(&self, matches: impl Fn(&str) -> bool) -> Option<String> {
        self.nodes.iter().position(|node| matches(&node.row.address)).map(node_name)
    }

    fn members(&self) -> impl Iterator<Item = &Node<'a>> {
        self.nodes.iter().filter(|node| node.row.state != State::Joining)
    }

    /// Returns the number of members in the smallest data centre.
    pub(crate) fn min_member_count(&self) -> Option<u32> {
        let count = |name: &str| self.members().filter(|node| node.row.data_centre == name).count() as u32;
        self.data_centres().into_iter().map(count).min()
    }

    /// Infers the replication factor from the `Owns (effective)` column. Its values add up to 100 % per replica, so 300
    /// % means a factor of 3. That holds in each data centre, or across the cluster under SimpleStrategy.
    pub(crate) fn infer_replication(&self) -> Option<(Replication, &'a SourceLine)> {
        let table = self.nodes.first()?.table;
        if self.nodes.iter().any(|node| node.table.has_gap) {
            return None;
        }
        // A plain `Owns` column always adds up to 100 %, so trust a factor of 1 only if the header says `(effective)`.
        let total = self.infer_factor(None).filter(|factor| *factor > 1 || *factor == 1 && table.is_effective)?;
        let named =
            self.data_centres().into_iter().map(|name| Some((name.to_string(), self.infer_factor(Some(name))?)));
        let replication = match named.collect::<Option<Vec<_>>>() {
            Some(named) if named.iter().all(|(_, count)| *count == named[0].1) => {
                Replication::PerDataCentre(named[0].1)
            }
            Some(named) => Replication::Named(named.into_iter().filter(|(_, count)| *count > 0).collect()),
            None => Replication::Simple(total),
        };
        Some((replication, &table.location))
    }

    fn infer_factor(&self, name: Option<&str>) -> Option<u32> {
        let nodes = self.members().filter(|node| name.is_none_or(|name| node.row.data_centre == name));
        let shares: Vec<f64> = nodes.map(|node| node.row.owns).collect::<Option<_>>()?;
        let sum: f64 = shares.iter().sum();
        let factor = (sum / 100.0).round();
        if (sum - 100.0 * factor).abs() <= ROUNDING_ERROR * shares.len() as f64 { Some(factor as u32) } else { None }
    }

    /// Returns whether the printed shares may describe the keyspace `system_traces`, which `nodetool` shows if there is
    /// no user keyspace. The signs are at most two replicas, and only a few hundred kilobytes on each node.
    pub(crate) fn may_show_system_shares(&self) -> bool {
        let shares: f64 = self.members().filter_map(|node| node.row.owns).sum();
        shares < 250.0 && self.members().all(|node| node.row.load.is_some_and(|bytes| bytes < 1e6))
    }

    /// Names the regions, and writes them and the nodes. If the files show no nodes, their number comes from `--nodes`
    /// or is assumed.
    pub(crate) fn write_regions_and_nodes(
        &mut self,
        replication: &Replication,
        options: &ImportOptions,
        writer: &mut ScenarioWriter,
    ) -> Result<(), InputError> {
        let names = match replication {
            Replication::Named(named) if self.nodes.is_empty() => named.iter().map(|(name, _)| name.as_str()).collect(),
            _ => self.data_centres(),
        };
        let mut taken = BTreeSet::new();
        self.regions = names.iter().map(|name| (name.to_string(), self.unique_name(name, "dc", &mut taken))).collect();
        if self.regions.iter().any(|(name, _)| !name.is_empty()) {
            writer.set("cluster.regions", self.regions.iter().map(|(_, region)| region.as_str()).collect());
        }
        match (self.nodes.first(), options.nodes) {
            (Some(node), Some(_)) => {
                return Err(InputError::new(format!(
                    "cannot be used, because {} already lists the nodes",
                    node.table.location
                ))
                .field("--nodes"));
            }
            (Some(_), None) => self.write_nodes(writer),
            (None, given) => {
                let per_data_centre = given.unwrap_or(replication.max_factor().max(3));
                writer.set("cluster.nodes", json!(u64::from(per_data_centre) * self.regions.len().max(1) as u64));
                let option = if given.is_some() { "--nodes" } else { "--nodes, or nodetool status" };
                writer.report_given_or_assumed(
                    given.is_some(),
                    "nodes",
                    "cluster.nodes",
                    format!("{per_data_centre} in each data centre, in one rack"),
                    option,
                );
            }
        }
        Ok(())
    }

    /// Derives a name that is valid in scenarios, is not yet taken, and is not an address.
    fn unique_name(&self, given: &str, kind: &str, taken: &mut BTreeSet<String>) -> String {
        let numbers = given.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty()).count();
        let is_address =
            numbers >= 4 || given.contains("::") || self.nodes.iter().any(|node| node.row.address == given);
        let sanitize = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' };
        let base: String = given.chars().map(sanitize).collect();
        let base = match base.trim_matches('-') {
            base if is_address || base.is_empty() => kind.to_string(),
            base if base.starts_with(|first: char| first.is_ascii_alphabetic()) => shorten_name(base),
            base => shorten_name(&format!("{kind}-{base}")),
        };
        let numbered = (2..).map(|number| format!("{base}-{number}"));
        std::iter::once(base.clone()).chain(numbered).find(|name| taken.insert(name.clone())).unwrap_or_default()
    }

    pub(crate) fn region_name(&self, data_centre: &str) -> &str {
        self.regions.iter().find(|(name, _)| name == data_centre).map_or("", |(_, region)| region)
    }

    fn write_nodes(&self, writer: &mut ScenarioWriter) {
        let racks: BTreeSet<(&str, &str)> =
            self.nodes.iter().map(|node| (&*node.row.data_centre, &*node.row.rack)).collect();
        // A rack's name is only unique within its data centre, but `rack:a` would select all racks of that name.
        let is_shared = racks.iter().map(|(_, rack)| rack).collect::<BTreeSet<_>>().len() < racks.len();
        let mut taken = BTreeSet::new();
        let mut names = BTreeMap::new();
        for &(data_centre, rack) in &racks {
            let rack_name =
                self.unique_name(rack, "rack", &mut if is_shared { BTreeSet::new() } else { taken.clone() });
            let short = match rack_name.strip_prefix("rack-") {
                Some(rest) if !rack.starts_with("rack-") => rest,
                _ => &rack_name,
            };
            let wanted = if is_shared {
                shorten_name(&format!("{}-{short}", self.region_name(data_centre)))
            } else {
                rack_name.clone()
            };
            let numbered = (2..).map(|number| format!("{wanted}-{number}"));
            let name = std::iter::once(wanted.clone()).chain(numbered).find(|name| taken.insert(name.clone()));
            names.insert((data_centre, rack), name.unwrap_or_default());
        }
        let entry = |(index, node): (usize, &Node<'_>)| {
            let NodeRow { data_centre, rack, state, .. } = node.row;
            let mut entry = json!({ "name": node_name(index) });
            if self.regions.len() > 1 {
                entry["region"] = json!(self.region_name(data_centre));
            }
            entry["rack"] = json!(names[&(data_centre.as_str(), rack.as_str())]);
            if *state == State::Joining {
                entry["member"] = json!(false);
            }
            entry
        };
        writer.set("cluster.nodes", self.nodes.iter().enumerate().map(entry).collect());
        let has_addresses = self.nodes.iter().all(|node| !node.row.address.is_empty());
        if has_addresses {
            let address = |(index, node): (usize, &Node<'_>)| (node_name(index), json!(node.row.address));
            writer.set("addresses", Map::from_iter(self.nodes.iter().enumerate().map(address)).into());
        }
        let order = if has_addresses { "address" } else { "manifest" };
        for (data_centre, region) in &self.regions {
            let members: Vec<usize> =
                (0..self.nodes.len()).filter(|index| self.nodes[*index].row.data_centre == *data_centre).collect();
            let racks =
                format_list(names.iter().filter(|((centre, _), _)| centre == data_centre).map(|(_, name)| name));
            let nodes = pluralize(members.len(), "node");
            let first = node_name(members[0]);
            let has_racks = members.iter().any(|index| !self.nodes[*index].row.rack.is_empty());
            if !has_racks && has_addresses {
                writer.report_assumed(
                    &format!("racks of {region}"),
                    "one rack",
                    "nodetool status with its Rack column",
                );
            }
            let text = match members.len() {
                _ if !has_racks && has_addresses => format!("{nodes}, named from {first} in {order} order"),
                1 => format!("{nodes}, named {first}; rack: {racks}"),
                _ => format!("{nodes}, named from {first} in {order} order; racks: {racks}"),
            };
            writer.report_taken(&format!("region {region}"), text, &self.nodes[members[0]].table.location);
        }
        type RowPredicate = fn(&NodeRow) -> bool;
        let states: [(&str, &str, RowPredicate); 3] = [
            ("down", "simulated as up; use a `crash` step to take a node down", |row| row.is_down),
            ("joining", "not a ring member in the simulation; use a `join` step to add a node", |row| {
                row.state == State::Joining
            }),
            ("leaving or moving", "simulated in the normal state", |row| {
                matches!(row.state, State::Leaving | State::Moving)
            }),
        ];
        for (state, remark, has_state) in states {
            let members: Vec<usize> = (0..self.nodes.len()).filter(|index| has_state(self.nodes[*index].row)).collect();
            if let Some(Node { row, table, .. }) = members.first().map(|first| &self.nodes[*first]) {
                let text = format!("{}: {remark}", format_list(members.iter().map(|index| node_name(*index))));
                writer.report_not_simulated(state, text, SourceLine { line: row.line, ..table.location.clone() });
            }
        }
    }

    /// Writes the replication factor, the partitioner and the tokens.
    pub(crate) fn write_placement(
        &self,
        replication: &Replication,
        contents: &Contents,
        writer: &mut ScenarioWriter,
    ) -> Result<(), InputError> {
        let n = match replication {
            Replication::Simple(count) => json!(count),
            Replication::Named(named)
                if named.len() < self.regions.len() || named.iter().any(|(_, count)| *count != named[0].1) =>
            {
                json!({ "per_region": Map::from_iter(named.iter().map(|(name, count)| (self.region_name(name).into(), json!(count)))) })
            }
            Replication::Named(_) | Replication::PerDataCentre(_) => json!({ "per_region": replication.max_factor() }),
        };
        writer.set_unless_default("cluster.replication.n", n);
        if let Replication::Simple(_) = replication {
            writer.set_unless_default("cluster.placement.spread", json!("nodes"));
        }
        let mut is_random = self.nodes.iter().flat_map(|node| &node.tokens).any(|token| *token > i128::from(i64::MAX));
        match find_setting(contents, "partitioner").map(|setting| (&setting.value, &setting.location)) {
            Some((SettingValue::Word(name), location)) if name == "Murmur3Partitioner" && is_random => {
                let error =
                    location.error("the ring's tokens are too large for Murmur3Partitioner").field("partitioner");
                return Err(error.hint("check that all files come from the same cluster"));
            }
            Some((SettingValue::Word(name), location))
                if name == "Murmur3Partitioner" || name == "RandomPartitioner" =>
            {
                is_random = name == "RandomPartitioner";
                writer.report_taken("partitioner", name, location);
            }
            Some((_, location)) => writer.report_not_simulated(
                "partitioner",
                "the simulation hashes keys, so they are spread evenly",
                location,
            ),
            None => {}
        }
        if is_random {
            writer.set_unless_default("cluster.placement.hash", json!("md5"));
        }
        if self.has_tokens {
            self.write_tokens(is_random, writer)
        } else {
            self.write_token_count(contents, writer)
        }
        Ok(())
    }

    fn write_tokens(&self, is_random: bool, writer: &mut ScenarioWriter) {
        // RandomPartitioner's token range is half as long as the simulator's.
        let position = |token: &i128| {
            if is_random { json!(format!("0x{:032x}", (*token as u128) << 1)) } else { json!(*token as i64) }
        };
        let entry =
            |(index, node): (usize, &Node<'_>)| (node_name(index), node.tokens.iter().map(position).collect::<Json>());
        writer.set("cluster.ring", json!({ "tokens": Map::from_iter(self.nodes.iter().enumerate().map(entry)) }));
        let count: usize = self.nodes.iter().map(|node| node.tokens.len()).sum();
        let scaled = if is_random { ", scaled from the range of RandomPartitioner" } else { "" };
        writer.report_taken("tokens", format!("all {count} from the ring{scaled}"), &self.nodes[0].table.location);
    }

    fn write_token_count(&self, contents: &Contents, writer: &mut ScenarioWriter) {
        const PATH: &str = "cluster.ring.random_tokens.per_node";
        Self::write_allocation(contents, writer);
        let from_settings =
            ["num_tokens", "initial_token"].into_iter().find_map(|name| match find_setting(contents, name)? {
                found @ Setting { value: SettingValue::Count(count), .. } => Some((*count, &found.location)),
                _ => None,
            });
        let implicit =
            contents.settings.iter().find(|settings| settings.is_complete).map(|settings| (1, &settings.location));
        let from_status = self
            .token_counts
            .iter()
            .max()
            .zip(self.nodes.first())
            .map(|(max_count, node)| (u64::from(*max_count), &node.table.location));
        match from_status.or(from_settings).or(implicit) {
            Some((count, location)) => {
                writer.report_taken("tokens", format!("{count} per node"), location);
                writer.set_unless_default(PATH, json!(count));
                if self.token_counts.iter().any(|tokens| u64::from(*tokens) != count) {
                    writer.report_not_simulated(
                        "unequal tokens",
                        "all simulated nodes get the highest token count; add `nodetool ring` output",
                        location,
                    );
                }
            }
            None => {
                writer.report_assumed("tokens", format!("{} per node", writer.store_default(PATH)), "nodetool ring")
            }
        }
    }

    /// Reports how tokens are positioned when `nodetool ring` has not supplied them.
    pub(crate) fn report_token_positions(&self, are_fitted: bool, contents: &Contents, writer: &mut ScenarioWriter) {
        if self.has_tokens {
            return;
        }
        let is_allocated = matches!(token_allocation(contents), Allocation::StoreDefault | Allocation::Configured(_));
        let description = if are_fitted {
            "generated to match the reported ownership"
        } else if is_allocated && writer.store_default(TOKEN_PLACEMENT_PATH) == "allocated" {
            "chosen to balance ownership at replication factor 3"
        } else {
            "random"
        };
        writer.report_assumed_field("positions of tokens", "cluster.ring", description, "nodetool ring");
        let unsupported = match token_allocation(contents) {
            Allocation::Configured(found) if !matches!(found.value, SettingValue::Count(3)) => Some(found),
            Allocation::Configured(_) if writer.store_default(TOKEN_PLACEMENT_PATH) == "allocated" => None,
            Allocation::Configured(found) => Some(found),
            Allocation::StoreDefault | Allocation::Disabled(_) => find_setting(contents, "initial_token"),
        };
        if let Some(found) = unsupported
            && !are_fitted
        {
            writer.report_not_simulated(
                "token allocation",
                "the real ring may be more or less balanced than the simulated one; add `nodetool ring` output",
                &found.location,
            );
        }
    }

    /// Writes whether tokens are allocated for balance or chosen at random. Cassandra allocates them only if
    /// `cassandra.yaml` asks for it, as the default file does.
    fn write_allocation(contents: &Contents, writer: &mut ScenarioWriter) {
        match token_allocation(contents) {
            _ if writer.store_default(TOKEN_PLACEMENT_PATH) != "allocated" => {}
            Allocation::Disabled(location) => {
                writer.report_taken("token allocation", "none", location);
                writer.set(TOKEN_PLACEMENT_PATH, json!("random"));
            }
            Allocation::Configured(found @ Setting { value: SettingValue::Count(3), .. }) => {
                writer.report_taken("token allocation", "for replication factor 3", &found.location)
            }
            Allocation::Configured(_) | Allocation::StoreDefault => {}
        }
    }

    /// Returns each member's printed ownership in per cent, and the table's location; `None` unless all are printed.
    pub(crate) fn printed_shares(&self) -> Option<(Vec<f64>, &'a SourceLine)> {
        Some((self.members().map(|node| node.row.owns).collect::<Option<_>>()?, &self.nodes.first()?.table.location))
    }

    /// Writes the size of one copy of the data. A node whose load is not shown counts as the mean of its data centre.
    pub(crate) fn write_data_size(&self, replication: &Replication, writer: &mut ScenarioWriter) {
        let groups: Vec<(Option<&str>, u32)> = match replication {
            Replication::Simple(count) => vec![(None, *count)],
            Replication::PerDataCentre(count) => {
                self.data_centres().into_iter().map(|name| (Some(name), *count)).collect()
            }
            Replication::Named(named) => named.iter().map(|(name, count)| (Some(name.as_str()), *count)).collect(),
        };
        let mut bytes = 0.0;
        let mut copy_count = 0;
        for (name, count) in groups {
            let members = || self.members().filter(|node| name.is_none_or(|name| node.row.data_centre == name));
            let loads: Vec<f64> = members().filter_map(|node| node.row.load).collect();
            if !loads.is_empty() {
                bytes += loads.iter().sum::<f64>() / loads.len() as f64 * members().count() as f64;
                copy_count += members().count().min(count as usize);
            }
        }
        if copy_count > 0 && bytes >= copy_count as f64 {
            let size = to_json(&Size(round_significant(bytes / copy_count as f64, 3) as u64));
            let text =
                format!("{} before replication, from the Load column, which covers all keyspaces", format_value(&size));
            writer.report_taken("data", text, &self.nodes[0].table.location);
            writer.set("cluster.data", size);
        }
    }
}

const MAX_NODES: usize = 4_096;
const MAX_REGIONS: usize = 256;

/// Shortens a name to leave room for a numeric suffix. Long names tend to differ at their ends, so the middle is cut.
fn shorten_name(name: &str) -> String {
    if name.len() <= 58 { name.into() } else { format!("{}-{}", &name[..16], &name[name.len() - 41..]) }
}

/// Returns a sort key by which `10.0.0.9` comes before `10.0.0.10`.
fn natural_sort_key(address: &str) -> Vec<(usize, &[u8])> {
    let runs = address.as_bytes().chunk_by(|left, right| left.is_ascii_digit() == right.is_ascii_digit());
    runs.map(|run| (if run[0].is_ascii_digit() { run.len() } else { 0 }, run)).collect()
}

fn node_name(index: usize) -> String {
    format!("n{}", index + 1)
}

/// Collects the nodes of `tables`. If a data centre appears more than once, its first table is used.
fn collect_nodes<'a>(
    tables: &'a [NodeTable],
    is_ring: bool,
    writer: &mut ScenarioWriter,
) -> Result<Vec<Node<'a>>, InputError> {
    let mut nodes: Vec<Node<'a>> = Vec::new();
    let mut first_tables = BTreeMap::new();
    let mut by_address = BTreeMap::new();
    let mut owners = BTreeMap::new();
    for (table_index, table) in tables.iter().enumerate() {
        let (fresh, repeated): (Vec<&NodeRow>, Vec<&NodeRow>) = table
            .rows
            .iter()
            .partition(|row| *first_tables.entry(&row.data_centre).or_insert(table_index) == table_index);
        if !repeated.is_empty() {
            writer.report_not_simulated(
                "repeated output",
                "this data centre is listed more than once; the first listing is used",
                &table.location,
            );
        }
        if let Some(row) = fresh.iter().find(|row| row.has_remark) {
            writer.report_not_simulated(
                "remarks",
                "text after the rack name is ignored",
                SourceLine { line: row.line, ..table.location.clone() },
            );
        }
        for row in fresh {
            if row.token_count == Some(0) {
                let location = SourceLine { line: row.line, ..table.location.clone() };
                writer.report_not_simulated(
                    "node without tokens",
                    "omitted from the scenario, because the node owns no data",
                    location,
                );
                continue;
            }
            // In `status` each row is a node, even if all addresses were replaced by one word.
            let known = *by_address.entry((&row.data_centre, &row.address)).or_insert(nodes.len());
            let index = if is_ring { known } else { nodes.len() };
            if index == MAX_NODES || first_tables.len() > MAX_REGIONS {
                return Err(table.location.error(format!(
                    "the cluster exceeds the limit of {MAX_NODES} nodes or {MAX_REGIONS} data centres"
                )));
            }
            if index == nodes.len() {
                nodes.push(Node { row, table, tokens: Vec::new() });
            }
            let Some(token) = row.token else { continue };
            match owners.insert(token, index) {
                None => nodes[index].tokens.push(token),
                Some(owner) if owner == index => {}
                Some(_) => {
                    let location = SourceLine { line: row.line, ..table.location.clone() };
                    return Err(location.error("another node has the same token").field("Token"));
                }
            }
        }
    }
    Ok(nodes)
}
