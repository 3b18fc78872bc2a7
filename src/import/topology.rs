//! Imports regions, racks, nodes and tokens from `nodetool ring` or `status`, or else from a manifest.
//!
//! Nodes are named `n1`, `n2` and so on in order of data centre and address, so `status` and `ring` give the same
//! names.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value as Json, json};

use super::ImportOptions;
use super::keyspace::Copies;
use super::mechanisms::setting;
use super::read::Contents;
use super::read::nodes::{NodeRow, NodeTable, State};
use super::read::settings::{Setting, SettingValue};
use super::shares::ROUNDING;
use super::writer::{Writer, encoded, listed, shown};
use crate::kernel::sort;
use crate::measure::humanize::{pluralize, round_significant};
use crate::scenario::files::paste::SourceLine;
use crate::scenario::input_error::InputError;
use crate::scenario::scalars::Size;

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

const TOKEN_CHOICE: &str = "cluster.placement.tokens";

/// The token allocation that the settings ask for.
enum Allocation<'a> {
    /// No complete configuration file was given, so the store's default applies.
    Preset,
    Set(&'a Setting),
    /// The complete configuration file at this location does not ask for token allocation.
    None(&'a SourceLine),
}

fn allocation(contents: &Contents) -> Allocation<'_> {
    let names = ["allocate_tokens_for_local_replication_factor", "allocate_tokens_for_keyspace"];
    let complete_file = contents.settings.iter().find(|settings| settings.is_whole);
    let absent = complete_file.map_or(Allocation::Preset, |settings| Allocation::None(&settings.place));
    names.into_iter().find_map(|name| setting(contents, name)).map_or(absent, Allocation::Set)
}

impl<'a> Topology<'a> {
    pub fn from_contents(contents: &'a Contents, writer: &mut Writer) -> Result<Topology<'a>, InputError> {
        let ring_nodes = nodes(&contents.ring, true, writer)?;
        let status_nodes = nodes(&contents.status, false, writer)?;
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
            writer.leave_out(
                "tokens",
                "the ring lacks rows, so its tokens are not used; paste all of it",
                &table.place,
            );
        }
        let uses_ring = !ring_nodes.is_empty() && (is_complete || status_nodes.is_empty());
        let mut nodes = if uses_ring { ring_nodes } else { status_nodes };
        sort::by_key(&mut nodes, |node| (&node.row.data_centre, numeric_order(&node.row.address)));
        match contents.declared.first() {
            Some(_) if nodes.is_empty() => nodes = self::nodes(&contents.declared, false, writer)?,
            Some(table) => {
                writer.leave_out("nodes of the manifest", "those that nodetool shows are used", &table.place)
            }
            None => {}
        }
        if let Some(node) = nodes.iter().find(|node| node.table.has_gap) {
            writer.leave_out("missing rows", "only the nodes that are shown are simulated", &node.table.place);
        }
        let has_tokens =
            !nodes.is_empty() && (is_complete || !uses_ring) && nodes.iter().all(|node| !node.tokens.is_empty());
        Ok(Topology { nodes, has_tokens, token_counts, regions: Vec::new() })
    }

    /// Returns the names of the data centres in the files.
    pub fn data_centres(&self) -> Vec<&'a str> {
        let mut seen = BTreeSet::new();
        self.nodes.iter().map(|node| node.row.data_centre.as_str()).filter(|name| seen.insert(*name)).collect()
    }

    /// Returns the racks of a data centre, by their names in the files.
    pub fn racks(&self, data_centre: &str) -> BTreeSet<&'a str> {
        let members = self.nodes.iter().filter(|node| node.row.data_centre == data_centre);
        members.map(|node| node.row.rack.as_str()).collect()
    }

    fn members(&self) -> impl Iterator<Item = &Node<'a>> {
        self.nodes.iter().filter(|node| node.row.state != State::Joining)
    }

    /// Returns the number of members in the smallest data centre.
    pub fn fewest_members(&self) -> Option<u32> {
        let count = |name: &str| self.members().filter(|node| node.row.data_centre == name).count() as u32;
        self.data_centres().into_iter().map(count).min()
    }

    /// Infers the replication factor from effective ownership, which sums to it in each data centre, or across the
    /// cluster under SimpleStrategy.
    pub fn copies_by_shares(&self) -> Option<(Copies, &'a SourceLine)> {
        let table = self.nodes.first()?.table;
        // Unless ownership is effective, it sums to one replica whatever the keyspace.
        let total = self.copies_in(None).filter(|factor| *factor > 1 || *factor == 1 && table.is_effective)?;
        let named = self.data_centres().into_iter().map(|name| Some((name.to_string(), self.copies_in(Some(name))?)));
        let replication = match named.collect::<Option<Vec<_>>>() {
            Some(named) if named.iter().all(|(_, count)| *count == named[0].1) => Copies::PerDataCentre(named[0].1),
            Some(named) => Copies::Named(named.into_iter().filter(|(_, count)| *count > 0).collect()),
            None => Copies::Simple(total),
        };
        Some((replication, &table.place))
    }

    fn copies_in(&self, name: Option<&str>) -> Option<u32> {
        let nodes = self.members().filter(|node| name.is_none_or(|name| node.row.data_centre == name));
        let shares: Vec<f64> = nodes.map(|node| node.row.owns).collect::<Option<_>>()?;
        let sum: f64 = shares.iter().sum();
        let factor = (sum / 100.0).round();
        if (sum - 100.0 * factor).abs() <= ROUNDING * shares.len() as f64 { Some(factor as u32) } else { None }
    }

    /// Returns whether the ownership may be that of `system_traces`. If there is no user keyspace, nodetool shows that
    /// keyspace, which has two replicas, and each node then holds a few hundred kilobytes.
    pub fn may_show_system_shares(&self) -> bool {
        let shares: f64 = self.members().filter_map(|node| node.row.owns).sum();
        shares < 250.0 && self.members().all(|node| node.row.load.is_some_and(|bytes| bytes < 1e6))
    }

    /// Names the regions, and assumes nodes if the files show none.
    pub fn complete(
        &mut self,
        replication: &Copies,
        options: &ImportOptions,
        writer: &mut Writer,
    ) -> Result<(), InputError> {
        let names = match replication {
            Copies::Named(named) if self.nodes.is_empty() => named.iter().map(|(name, _)| name.as_str()).collect(),
            _ => self.data_centres(),
        };
        let mut taken = BTreeSet::new();
        self.regions = names.iter().map(|name| (name.to_string(), self.name(name, "dc", &mut taken))).collect();
        if self.regions.iter().any(|(name, _)| !name.is_empty()) {
            writer.set("cluster.regions", self.regions.iter().map(|(_, region)| region.as_str()).collect());
        }
        match (self.nodes.first(), options.nodes) {
            (Some(node), Some(_)) => {
                return Err(InputError::new(format!("{} already gives the nodes", node.table.place)).field("--nodes"));
            }
            (Some(_), None) => self.write_nodes(writer),
            (None, given) => {
                let per_data_centre = given.unwrap_or(replication.most().max(3));
                writer.set("cluster.nodes", json!(u64::from(per_data_centre) * self.regions.len().max(1) as u64));
                let option = if given.is_some() { "--nodes" } else { "--nodes, or nodetool status" };
                writer.choose(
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
    fn name(&self, given: &str, kind: &str, taken: &mut BTreeSet<String>) -> String {
        let numbers = given.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty()).count();
        let is_address =
            numbers >= 4 || given.contains("::") || self.nodes.iter().any(|node| node.row.address == given);
        let sanitize = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' };
        let base: String = given.chars().map(sanitize).collect();
        let base = match base.trim_matches('-') {
            base if is_address || base.is_empty() => kind.to_string(),
            base if base.starts_with(|first: char| first.is_ascii_alphabetic()) => shortened(base),
            base => shortened(&format!("{kind}-{base}")),
        };
        let numbered = (2..).map(|number| format!("{base}-{number}"));
        std::iter::once(base.clone()).chain(numbered).find(|name| taken.insert(name.clone())).unwrap_or_default()
    }

    pub fn region(&self, data_centre: &str) -> &str {
        self.regions.iter().find(|(name, _)| name == data_centre).map_or("", |(_, region)| region)
    }

    fn write_nodes(&self, writer: &mut Writer) {
        let racks: BTreeSet<(&str, &str)> =
            self.nodes.iter().map(|node| (&*node.row.data_centre, &*node.row.rack)).collect();
        // A rack's name is only unique within its data centre, but `rack:a` would select all racks of that name.
        let is_shared = racks.iter().map(|(_, rack)| rack).collect::<BTreeSet<_>>().len() < racks.len();
        let mut taken = BTreeSet::new();
        let mut names = BTreeMap::new();
        for &(data_centre, rack) in &racks {
            let rack_name = self.name(rack, "rack", &mut if is_shared { BTreeSet::new() } else { taken.clone() });
            let short = match rack_name.strip_prefix("rack-") {
                Some(rest) if !rack.starts_with("rack-") => rest,
                _ => &rack_name,
            };
            let wanted =
                if is_shared { shortened(&format!("{}-{short}", self.region(data_centre))) } else { rack_name.clone() };
            let numbered = (2..).map(|number| format!("{wanted}-{number}"));
            let name = std::iter::once(wanted.clone()).chain(numbered).find(|name| taken.insert(name.clone()));
            names.insert((data_centre, rack), name.unwrap_or_default());
        }
        let entry = |(index, node): (usize, &Node<'_>)| {
            let NodeRow { data_centre, rack, state, .. } = node.row;
            let mut entry = json!({ "name": node_name(index) });
            if self.regions.len() > 1 {
                entry["region"] = json!(self.region(data_centre));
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
        let order = if has_addresses { "their addresses" } else { "the manifest" };
        for (data_centre, region) in &self.regions {
            let members: Vec<usize> =
                (0..self.nodes.len()).filter(|index| self.nodes[*index].row.data_centre == *data_centre).collect();
            let racks = listed(names.iter().filter(|((centre, _), _)| centre == data_centre).map(|(_, name)| name));
            let nodes = pluralize(members.len(), "node");
            let text = format!("{nodes} from {} on, in the order of {order}; racks {racks}", node_name(members[0]));
            writer.take(&format!("region {region}"), text, &self.nodes[members[0]].table.place);
        }
        type Test = fn(&NodeRow) -> bool;
        let states: [(&str, &str, Test); 3] = [
            ("down", "up here; a `crash` step takes a node down", |row| row.is_down),
            ("joining", "no member here; a `join` step adds a node", |row| row.state == State::Joining),
            ("leaving or moving", "a normal member here", |row| matches!(row.state, State::Leaving | State::Moving)),
        ];
        for (state, remark, has_state) in states {
            let members: Vec<usize> = (0..self.nodes.len()).filter(|index| has_state(self.nodes[*index].row)).collect();
            if let Some(Node { row, table, .. }) = members.first().map(|first| &self.nodes[*first]) {
                let text = format!("{}: {remark}", listed(members.iter().map(|index| node_name(*index))));
                writer.leave_out(state, text, SourceLine { line: row.line, ..table.place.clone() });
            }
        }
    }

    /// Writes the replication factor, the partitioner and the tokens.
    pub fn write(&self, replication: &Copies, contents: &Contents, writer: &mut Writer) -> Result<(), InputError> {
        let n = match replication {
            Copies::Simple(count) => json!(count),
            Copies::Named(named)
                if named.len() < self.regions.len() || named.iter().any(|(_, count)| *count != named[0].1) =>
            {
                json!({ "per_region": Map::from_iter(named.iter().map(|(name, count)| (self.region(name).into(), json!(count)))) })
            }
            Copies::Named(_) | Copies::PerDataCentre(_) => json!({ "per_region": replication.most() }),
        };
        writer.change("cluster.replication.n", n);
        if let Copies::Simple(_) = replication {
            writer.change("cluster.placement.spread", json!("nodes"));
        }
        let mut is_random = self.nodes.iter().flat_map(|node| &node.tokens).any(|token| *token > i128::from(i64::MAX));
        match setting(contents, "partitioner").map(|setting| (&setting.value, &setting.place)) {
            Some((SettingValue::Word(name), location)) if name == "Murmur3Partitioner" && is_random => {
                let error = location.error("the tokens of the ring are too large for it").field("partitioner");
                return Err(error.hint("are the files of one cluster?"));
            }
            Some((SettingValue::Word(name), location))
                if name == "Murmur3Partitioner" || name == "RandomPartitioner" =>
            {
                is_random = name == "RandomPartitioner";
                writer.take("partitioner", name, location);
            }
            Some((_, location)) => {
                writer.leave_out("partitioner", "keys are hashed here, so they spread evenly", location)
            }
            None => {}
        }
        if is_random {
            writer.change("cluster.placement.hash", json!("md5"));
        }
        if self.has_tokens {
            self.write_tokens(is_random, writer)
        } else {
            self.write_token_count(contents, writer)
        }
        Ok(())
    }

    fn write_tokens(&self, is_random: bool, writer: &mut Writer) {
        // RandomPartitioner's token range is half as long as the simulator's.
        let position = |token: &i128| {
            if is_random { json!(format!("0x{:032x}", (*token as u128) << 1)) } else { json!(*token as i64) }
        };
        let entry =
            |(index, node): (usize, &Node<'_>)| (node_name(index), node.tokens.iter().map(position).collect::<Json>());
        writer.set("cluster.ring", json!({ "tokens": Map::from_iter(self.nodes.iter().enumerate().map(entry)) }));
        let count: usize = self.nodes.iter().map(|node| node.tokens.len()).sum();
        let scaled = if is_random { ", scaled from the range of RandomPartitioner" } else { "" };
        writer.take("tokens", format!("all {count} of the ring{scaled}"), &self.nodes[0].table.place);
    }

    fn write_token_count(&self, contents: &Contents, writer: &mut Writer) {
        const PATH: &str = "cluster.ring.random_tokens.per_node";
        Self::write_allocation(contents, writer);
        let from_settings =
            ["num_tokens", "initial_token"].into_iter().find_map(|name| match setting(contents, name)? {
                found @ Setting { value: SettingValue::Count(count), .. } => Some((*count, &found.place)),
                _ => None,
            });
        let implicit = contents.settings.iter().find(|settings| settings.is_whole).map(|settings| (1, &settings.place));
        let from_status = self
            .token_counts
            .iter()
            .max()
            .zip(self.nodes.first())
            .map(|(max_count, node)| (u64::from(*max_count), &node.table.place));
        match from_status.or(from_settings).or(implicit) {
            Some((count, location)) => {
                writer.take("tokens", format!("{count} for each node"), location);
                writer.change(PATH, json!(count));
                if self.token_counts.iter().any(|tokens| u64::from(*tokens) != count) {
                    writer.leave_out(
                        "unequal tokens",
                        "all nodes get the largest number; add `nodetool ring`",
                        location,
                    );
                }
            }
            None => writer.assume("tokens", format!("{} for each node", writer.default(PATH)), "nodetool ring"),
        }
    }

    /// Reports how tokens are positioned when `nodetool ring` has not supplied them.
    pub fn report_token_positions(&self, are_fitted: bool, contents: &Contents, writer: &mut Writer) {
        if self.has_tokens {
            return;
        }
        let is_allocated = matches!(allocation(contents), Allocation::Preset | Allocation::Set(_));
        let description = if are_fitted {
            "made up to give the printed shares"
        } else if is_allocated && writer.default(TOKEN_CHOICE) == "allocated" {
            "allocated for 3 copies"
        } else {
            "random"
        };
        writer.assume_field("positions of tokens", "cluster.ring", description, "nodetool ring");
        let unsupported = match allocation(contents) {
            Allocation::Set(found) if !matches!(found.value, SettingValue::Count(3)) => Some(found),
            Allocation::Set(_) if writer.default(TOKEN_CHOICE) == "allocated" => None,
            Allocation::Set(found) => Some(found),
            Allocation::Preset | Allocation::None(_) => setting(contents, "initial_token"),
        };
        if let Some(found) = unsupported
            && !are_fitted
        {
            writer.leave_out(
                "token allocation",
                "the real tokens may be more even or less; add `nodetool ring`",
                &found.place,
            );
        }
    }

    /// Writes the token allocation. Cassandra allocates tokens only if its settings ask for it, as the shipped ones do.
    fn write_allocation(contents: &Contents, writer: &mut Writer) {
        match allocation(contents) {
            _ if writer.default(TOKEN_CHOICE) != "allocated" => {}
            Allocation::None(location) => {
                writer.take("token allocation", "none", location);
                writer.set(TOKEN_CHOICE, json!("random"));
            }
            Allocation::Set(found @ Setting { value: SettingValue::Count(3), .. }) => {
                writer.take("token allocation", "for 3 copies", &found.place)
            }
            Allocation::Set(_) | Allocation::Preset => {}
        }
    }

    /// Returns each member's printed ownership in per cent, and the table's location; `None` unless all are printed.
    pub fn printed_shares(&self) -> Option<(Vec<f64>, &'a SourceLine)> {
        Some((self.members().map(|node| node.row.owns).collect::<Option<_>>()?, &self.nodes.first()?.table.place))
    }

    /// Writes the size of one copy of the data. A node whose load is not shown counts as the mean of its data centre.
    pub fn write_data(&self, replication: &Copies, writer: &mut Writer) {
        let groups: Vec<(Option<&str>, u32)> = match replication {
            Copies::Simple(count) => vec![(None, *count)],
            Copies::PerDataCentre(count) => self.data_centres().into_iter().map(|name| (Some(name), *count)).collect(),
            Copies::Named(named) => named.iter().map(|(name, count)| (Some(name.as_str()), *count)).collect(),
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
            let size = encoded(&Size(round_significant(bytes / copy_count as f64, 3) as u64));
            let text = format!("{} in each copy, from the Load of all keyspaces", shown(&size));
            writer.take("data", text, &self.nodes[0].table.place);
            writer.set("cluster.data", size);
        }
    }
}

const NODES_MAX: usize = 4_096;
const REGIONS_MAX: usize = 256;

/// Shortens a name to leave room for a numeric suffix. Long names tend to differ at their ends, so the middle is cut.
fn shortened(name: &str) -> String {
    if name.len() <= 58 { name.into() } else { format!("{}-{}", &name[..16], &name[name.len() - 41..]) }
}

/// Returns a sort key by which `10.0.0.9` comes before `10.0.0.10`.
fn numeric_order(address: &str) -> Vec<(usize, &[u8])> {
    let runs = address.as_bytes().chunk_by(|left, right| left.is_ascii_digit() == right.is_ascii_digit());
    runs.map(|run| (if run[0].is_ascii_digit() { run.len() } else { 0 }, run)).collect()
}

fn node_name(index: usize) -> String {
    format!("n{}", index + 1)
}

/// Collects the nodes of `tables`. If a data centre appears more than once, its first table is used.
fn nodes<'a>(tables: &'a [NodeTable], is_ring: bool, writer: &mut Writer) -> Result<Vec<Node<'a>>, InputError> {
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
            writer.leave_out(
                "repeated output",
                "this data centre was shown before; the first table is used",
                &table.place,
            );
        }
        if let Some(row) = fresh.iter().find(|row| row.has_remark) {
            writer.leave_out(
                "remarks",
                "words after a rack are no part of its name",
                SourceLine { line: row.line, ..table.place.clone() },
            );
        }
        for row in fresh {
            if row.token_count == Some(0) {
                let location = SourceLine { line: row.line, ..table.place.clone() };
                writer.leave_out("node without tokens", "it holds no data, and gets no name", location);
                continue;
            }
            // In `status` each row is a node, even if all addresses were replaced by one word.
            let known = *by_address.entry((&row.data_centre, &row.address)).or_insert(nodes.len());
            let index = if is_ring { known } else { nodes.len() };
            if index == NODES_MAX || first_tables.len() > REGIONS_MAX {
                return Err(table.place.error(format!("more than {NODES_MAX} nodes or {REGIONS_MAX} data centres")));
            }
            if index == nodes.len() {
                nodes.push(Node { row, table, tokens: Vec::new() });
            }
            let Some(token) = row.token else { continue };
            match owners.insert(token, index) {
                None => nodes[index].tokens.push(token),
                Some(owner) if owner == index => {}
                Some(_) => {
                    let location = SourceLine { line: row.line, ..table.place.clone() };
                    return Err(location.error("another node has this token too").field("Token"));
                }
            }
        }
    }
    Ok(nodes)
}
