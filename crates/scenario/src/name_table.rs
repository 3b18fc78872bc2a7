//! Resolves the names of a scenario's nodes, racks, regions and clients.

use std::collections::{BTreeMap, BTreeSet};

use super::spec::{Action, Cluster, Failures, NodeEntry, NodeSpec, Nodes, Spec};
use super::values::names::{Name, Select, Selector};

/// A node of the scenario: an initial member or a spare.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeInfo {
    /// The node's name.
    pub name: String,
    /// The name of the node's region.
    pub region: String,
    /// The name of the node's rack.
    pub rack: String,
    /// The node's capacity. A node of capacity 0 holds no data and only coordinates.
    pub capacity: f64,
    /// Whether the node is an initial member.
    pub member: bool,
}

/// All nodes, regions, racks and clients that a name can refer to.
#[derive(Clone, Debug, Default)]
pub struct NameTable {
    /// The nodes, by index.
    pub nodes: Vec<NodeInfo>,
    /// The region names.
    pub regions: Vec<String>,
    /// The rack names, each with its region.
    pub racks: Vec<(String, String)>,
    /// The names of the client groups.
    pub groups: Vec<String>,
    /// The names of the scripted clients, sorted.
    pub scripted: Vec<String>,
    /// Inconsistencies among the names, each as a path and a reason.
    pub conflicts: Vec<(String, String)>,
    /// Whether a script step changes the replication factor.
    pub(super) changes_replication: bool,
}

/// The maximum number of nodes in a run.
pub(crate) const MAX_NODES: u64 = 100_000;

impl NameTable {
    /// Collects the names of a scenario.
    pub fn of(spec: &Spec) -> NameTable {
        let cluster = &spec.cluster;
        let mut name_table = NameTable::default();
        let entries: Vec<(String, NodeSpec)> = match &cluster.nodes {
            Nodes::Count(count) => (1..=(*count).min(MAX_NODES as u32))
                .map(|number| (String::new(), default_node_spec(format!("n{number}"), true)))
                .collect(),
            Nodes::List(list) => {
                list.iter().flat_map(|entry| expand_entry(&entry.0)).take(MAX_NODES as usize).collect()
            }
        };
        let members = entries.len();
        let spares = (0..cluster.spares.min(MAX_NODES as u32))
            .map(|number| (String::new(), default_node_spec(format!("n{}", members + 1 + number as usize), false)));
        let entries: Vec<(String, NodeSpec)> = entries.into_iter().chain(spares).collect();

        name_table.regions = cluster.regions.iter().map(|name| name.to_string()).collect();
        let node_regions: Vec<&Name> = entries.iter().filter_map(|(_, node)| node.region.as_ref()).collect();
        // Regions that are assigned to nodes need not also be listed in `cluster.regions`.
        if name_table.regions == ["local"] && !node_regions.is_empty() {
            if entries.iter().all(|(_, node)| node.region.is_some()) {
                name_table.regions.clear();
            }
            for name in &node_regions {
                if !name_table.regions.contains(&name.0) {
                    name_table.regions.push(name.to_string());
                }
            }
        }
        let region_count = name_table.regions.len().max(1);
        let rack_count = cluster.racks.map_or(region_count, |racks| racks.min(MAX_NODES as u32) as usize);
        // Racks are named `r1`, `r2` and so on. Skip a name if some node explicitly places that rack in another region.
        let mut rack_regions: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for (_, node) in &entries {
            if let (Some(rack), Some(region)) = (&node.rack, &node.region) {
                rack_regions.entry(rack).or_default().insert(region);
            }
        }
        let mut names = (1..).map(|number| format!("r{number}"));
        let mut next_free_name = |region: &str| {
            names.find(|name| {
                rack_regions.get(name.as_str()).is_none_or(|regions| regions.iter().all(|other| *other == region))
            })
        };
        name_table.racks = (0..rack_count)
            .filter_map(|rack| name_table.regions.get(rack % region_count))
            .filter_map(|region| Some((next_free_name(region)?, region.clone())))
            .collect();
        let mut region_counts = BTreeMap::new();
        for (index, (path, node)) in entries.iter().enumerate() {
            let (region, rack) = name_table.assign_region_and_rack(index, path, node, &mut region_counts);
            name_table.nodes.push(NodeInfo {
                name: node.name.to_string(),
                region,
                rack,
                capacity: node.capacity,
                member: node.member,
            });
        }
        name_table.groups = spec.clients.iter().map(|group| group.name.to_string()).collect();
        name_table.with_script(spec)
    }

    /// Recomputes the fields that depend on the script.
    pub fn with_script(mut self, spec: &Spec) -> NameTable {
        self.changes_replication = false;
        self.scripted.clear();
        for step in &spec.script {
            self.changes_replication |= matches!(step.action, Action::Replicate(_));
            if let Some(client) = &step.client
                && let Err(index) = self.scripted.binary_search(&client.0)
            {
                self.scripted.insert(index, client.0.clone());
            }
        }
        self
    }

    /// Returns a node's region and rack. Those that it does not specify are assigned round robin.
    fn assign_region_and_rack(
        &mut self,
        index: usize,
        path: &str,
        node: &NodeSpec,
        region_counts: &mut BTreeMap<String, usize>,
    ) -> (String, String) {
        let round_robin = |name_table: &NameTable| {
            name_table.racks.get(index % name_table.racks.len().max(1)).cloned().unwrap_or_default()
        };
        let region = node.region.as_ref().map(|region| region.to_string());
        if let Some(region) = region.as_ref().filter(|region| !self.regions.contains(region)) {
            let hint = dynamo_sim_data::suggestion(region, self.regions.iter().map(String::as_str));
            self.conflicts.push((format!("{path}.region"), format!("unknown region {region:?}{hint}")));
            return (region.clone(), String::new());
        }
        match (&node.rack, region) {
            (None, None) => {
                let (rack, region) = round_robin(self);
                (region, rack)
            }
            (None, Some(region)) => {
                let region_racks: Vec<&String> =
                    self.racks.iter().filter(|(_, rack_region)| *rack_region == region).map(|(rack, _)| rack).collect();
                let assigned = region_counts.entry(region.clone()).or_default();
                let rack = region_racks
                    .get(*assigned % region_racks.len().max(1))
                    .map(|rack| rack.to_string())
                    .unwrap_or_default();
                *assigned += 1;
                (region, rack)
            }
            (Some(rack), region) => {
                let is_match = |(name, rack_region): &&(String, String)| {
                    *name == rack.0 && region.as_ref().is_none_or(|region| region == rack_region)
                };
                if let Some((_, region)) = self.racks.iter().find(is_match) {
                    return (region.clone(), rack.to_string());
                }
                let region = region.unwrap_or_else(|| round_robin(self).1);
                self.racks.push((rack.to_string(), region.clone()));
                (region, rack.to_string())
            }
        }
    }

    /// Returns a copy of `spec` whose `cluster.nodes` lists every node of this table by name, spares included. A node's
    /// rack or region is written only if the cluster has more than one.
    pub fn listed(&self, spec: &Spec) -> Spec {
        let nodes = self.nodes.iter().map(|node| {
            NodeEntry(NodeSpec {
                region: if self.regions.len() > 1 { Some(Name(node.region.clone())) } else { None },
                rack: if self.racks.len() > 1 { Some(Name(node.rack.clone())) } else { None },
                capacity: node.capacity,
                ..default_node_spec(node.name.clone(), node.member)
            })
        });
        let nodes = Nodes::List(nodes.collect());
        Spec { cluster: Cluster { nodes, spares: 0, ..spec.cluster.clone() }, ..spec.clone() }
    }

    /// Returns the index of the node called `name`.
    pub fn node(&self, name: &str) -> Option<usize> {
        self.nodes.iter().position(|node| node.name == name)
    }

    /// Returns the selector prefix `region` or `rack` if a region or rack has this name.
    pub(super) fn selector_prefix(&self, name: &str) -> Option<&'static str> {
        if self.regions.iter().any(|region| region == name) {
            Some("region")
        } else {
            self.racks.iter().any(|(rack, _)| rack == name).then_some("rack")
        }
    }

    /// Returns the index of a scripted client.
    pub(super) fn scripted_client_index(&self, name: &str) -> Option<usize> {
        self.scripted.binary_search_by(|client| client.as_str().cmp(name)).ok()
    }

    /// Returns both nodes if they exist and differ in rack or region.
    pub(crate) fn nodes_if_racks_differ(&self, left: &str, right: &str) -> Option<[&NodeInfo; 2]> {
        let [left, right] = [&self.nodes[self.node(left)?], &self.nodes[self.node(right)?]];
        if (&left.rack, &left.region) == (&right.rack, &right.region) {
            return None;
        }
        Some([left, right])
    }

    /// Iterates over the names of all nodes.
    pub fn node_names(&self) -> impl Iterator<Item = &str> + Clone {
        self.nodes.iter().map(|node| node.name.as_str())
    }

    /// Returns the number of initial members that store data.
    pub fn holders(&self) -> usize {
        self.nodes.iter().filter(|node| node.member && node.capacity > 0.0).count()
    }

    /// Returns the number of initial members in `region` that store data.
    pub fn data_nodes_in(&self, region: &str) -> usize {
        self.nodes.iter().filter(|node| node.member && node.capacity > 0.0 && node.region == region).count()
    }

    /// Returns the indices of the selected nodes, or `None` if they depend on a random choice or on the ring.
    pub fn nodes_of(&self, selector: &Selector) -> Option<BTreeSet<usize>> {
        let mut selected = BTreeSet::new();
        for part in &selector.0 {
            let matching = |predicate: &dyn Fn(&NodeInfo) -> bool| {
                (0..self.nodes.len()).filter(|index| predicate(&self.nodes[*index])).collect::<Vec<_>>()
            };
            selected.extend(match part {
                Select::Node(name) => self.node(name).into_iter().collect(),
                Select::All => (0..self.nodes.len()).collect(),
                Select::Rack(name) => matching(&|node| node.rack == name.0),
                Select::Region(name) => matching(&|node| node.region == name.0),
                Select::Client(_) | Select::Clients => Vec::new(),
                Select::Replicas(_) | Select::Some(..) => return None,
            });
        }
        Some(selected)
    }

    /// Returns the names of the selected client groups and scripted clients.
    pub(crate) fn clients_of<'a>(&'a self, selector: &'a Selector) -> BTreeSet<&'a str> {
        let mut selected = BTreeSet::new();
        for part in &selector.0 {
            match part {
                Select::Client(name) => {
                    selected.insert(name.0.as_str());
                }
                Select::Clients => selected.extend(self.groups.iter().chain(&self.scripted).map(String::as_str)),
                _ => {}
            }
        }
        selected
    }
}

fn default_node_spec(name: String, member: bool) -> NodeSpec {
    NodeSpec { member, ..NodeSpec::new(Name(name)) }
}

/// Expands a node entry into `count` nodes, each with the path of the entry.
fn expand_entry(node: &NodeSpec) -> Vec<(String, NodeSpec)> {
    let path = format!("cluster.nodes.{}", node.name);
    match node.count {
        1 => vec![(path, node.clone())],
        count => (1..=count.min(MAX_NODES as u32))
            .map(|number| {
                (path.clone(), NodeSpec { name: Name(format!("{}{number}", node.name)), count: 1, ..node.clone() })
            })
            .collect(),
    }
}

/// Maps each step name to the index of the first step that has it.
pub(super) fn step_indices(spec: &Spec) -> BTreeMap<&str, usize> {
    let mut indices = BTreeMap::new();
    for (index, name) in
        spec.script.iter().enumerate().filter_map(|(position, step)| Some((position, step.name.as_deref()?)))
    {
        indices.entry(name).or_insert(index);
    }
    indices
}

/// Returns whether `predicate` holds for any action in the script, or any action that `failures` may generate.
pub(crate) fn any_action(spec: &Spec, predicate: impl Fn(&Action) -> bool) -> bool {
    spec.script.iter().any(|step| predicate(&step.action))
        || spec.failures.iter().flat_map(Failures::placeholder_actions).any(|action| predicate(&action))
}

#[cfg(test)]
mod tests {
    use super::super::load;
    use super::super::source::Memory;
    use super::*;

    fn name_table(cluster: &str) -> NameTable {
        let text =
            format!(r#"{{ "version": 1, "cluster": {{ {cluster} }}, "network": {{ "between_regions": "9ms" }} }}"#);
        NameTable::of(&load(&Memory::new("x.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}")).base)
    }

    #[test]
    fn nodes_are_assigned_to_racks_and_racks_to_regions_round_robin() {
        let name_table = name_table(r#""nodes": 4, "spares": 1, "racks": 3, "regions": ["east", "west"]"#);
        let nodes: Vec<(&str, &str, &str)> = name_table
            .nodes
            .iter()
            .map(|node| (node.name.as_str(), node.rack.as_str(), node.region.as_str()))
            .collect();
        assert_eq!(
            nodes,
            [
                ("n1", "r1", "east"),
                ("n2", "r2", "west"),
                ("n3", "r3", "east"),
                ("n4", "r1", "east"),
                ("n5", "r2", "west")
            ]
        );
        assert_eq!((name_table.holders(), name_table.nodes[4].member), (4, false));
    }

    #[test]
    fn explicit_rack_belongs_to_its_nodes_region() {
        let name_table = name_table(
            r#""nodes": ["a", "b", { "name": "c", "region": "west", "rack": "r1" },
                { "name": "d", "region": "east", "rack": "x" }, { "name": "e", "region": "west", "rack": "x" }],
                "regions": ["east", "west"]"#,
        );
        let locations = name_table.nodes.iter().map(|node| format!("{}/{}", node.region, node.rack));
        assert_eq!(locations.collect::<Vec<_>>(), ["east/r2", "west/r3", "west/r1", "east/x", "west/x"]);
    }

    #[test]
    fn selector_is_union_of_terms() {
        let name_table = name_table(r#""nodes": ["A", "B", { "name": "C", "count": 2, "rack": "cold" }]"#);
        let nodes = |parts: &[&str]| {
            let parts =
                parts.iter().map(|part| crate::values::names::parse_select(part).expect("a selector")).collect();
            name_table
                .nodes_of(&Selector(parts))
                .map(|nodes| nodes.into_iter().map(|index| name_table.nodes[index].name.as_str()).collect::<Vec<_>>())
        };
        assert_eq!(nodes(&["rack:cold", "A", "C1"]), Some(vec!["A", "C1", "C2"]));
        assert_eq!(nodes(&["1 of all"]), None, "chance decides");
        assert_eq!(nodes(&["clients"]), Some(vec![]));
    }

    #[test]
    fn regions_are_inferred_from_nodes() {
        let name_table = name_table(
            r#""nodes": [{ "name": "a", "region": "one" }, { "name": "b", "region": "two" }, { "name": "c", "region": "one" }]"#,
        );
        assert_eq!(name_table.regions, ["one", "two"]);
        assert_eq!(name_table.nodes[2].rack, "r1");
    }
}
