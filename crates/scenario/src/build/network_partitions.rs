//! Resolves the endpoint groups of network partitions and link faults. No endpoint is in two groups of a `between`
//! list, whether it is listed or chosen at random.

use std::collections::BTreeSet;

use dynamo_sim_core::kernel::GroupId;
use dynamo_sim_core::network::{EndpointSet, PartitionSpec};

use super::Builder;
use super::selectors::SelectedEndpoint;
use crate::spec::Location;
use crate::values::names::Selector;

impl Builder<'_> {
    /// Resolves the directed links that a cut or a link fault affects.
    pub(super) fn build_cut(
        &mut self,
        path: &str,
        between: &Option<Vec<Selector>>,
        from: &Option<Selector>,
        to: &Option<Selector>,
    ) -> PartitionSpec {
        match (between, from, to) {
            (Some(groups), ..) => PartitionSpec::Between(self.disjoint_groups(path, groups)),
            (None, Some(from), Some(to)) => PartitionSpec::OneWay {
                from: self.resolve_endpoints(&format!("{path}.from"), from),
                to: self.resolve_endpoints(&format!("{path}.to"), to),
            },
            (None, ..) => unreachable!("`from` and `to` go together"),
        }
    }

    /// Resolves selectors into disjoint groups. Random selectors choose among the endpoints that no other group has.
    fn disjoint_groups(&mut self, path: &str, groups: &[Selector]) -> Vec<EndpointSet> {
        let mut taken: BTreeSet<SelectedEndpoint> = BTreeSet::new();
        for (index, group) in groups.iter().enumerate() {
            taken.extend(self.fixed_endpoints(&format!("{path}.between.{index}"), group));
        }
        let mut sets: Vec<EndpointSet> = Vec::new();
        for (index, group) in groups.iter().enumerate() {
            let group_path = format!("{path}.between.{index}");
            let set = self.resolve_endpoints_excluding(&group_path, group, &taken);
            taken.extend(set.nodes.iter().map(|&node| SelectedEndpoint::Node(node)));
            taken.extend(set.groups.iter().map(|&group| SelectedEndpoint::Group(group)));
            if let Some((first, name)) = sets
                .iter()
                .enumerate()
                .find_map(|(first, other)| Some((first, self.find_common_endpoint(&set, other)?)))
            {
                self.record_error(
                    &group_path,
                    format!("{name} is also in {path}.between.{first}; the groups must not overlap"),
                );
            }
            sets.push(set);
        }
        sets
    }

    /// Returns the name of an endpoint that is in both sets, if any.
    fn find_common_endpoint(&self, left: &EndpointSet, right: &EndpointSet) -> Option<String> {
        if let Some(node) = (0..self.name_table.nodes.len())
            .find(|&node| self.set_contains_node(left, node) && self.set_contains_node(right, node))
        {
            return Some(self.name_table.nodes[node].name.clone());
        }
        if let Some(region) = left.regions.iter().find(|region| right.regions.contains(region)) {
            return Some(self.name_table.regions[*region as usize].clone());
        }
        let groups = self.name_table.groups.iter().chain(&self.name_table.scripted).enumerate();
        groups.map(|(index, name)| (GroupId(index as u16), name)).find_map(|(group, name)| {
            let in_left = left.groups.contains(&group);
            let in_right = right.groups.contains(&group);
            let in_both = match (in_left, in_right) {
                (true, true) => true,
                (true, false) => self.set_overlaps_group(right, group),
                (false, true) => self.set_overlaps_group(left, group),
                (false, false) => false,
            };
            in_both.then(|| name.clone())
        })
    }

    fn set_contains_node(&self, set: &EndpointSet, node: usize) -> bool {
        let region = self.region_index(&self.name_table.nodes[node].region);
        set.nodes.iter().any(|member| member.index() == node)
            || region.is_some_and(|region| set.regions.contains(&region))
    }

    /// Returns whether some clients of `group` are in the regions of `set`.
    fn set_overlaps_group(&self, set: &EndpointSet, group: GroupId) -> bool {
        let Some(spec) = self.spec.clients.get(group.index()) else { return false };
        let has_region = |region: &str| self.region_index(region).is_some_and(|region| set.regions.contains(&region));
        match &spec.location {
            Location::Spread => !set.regions.is_empty(),
            Location::Nowhere => false,
            Location::Region(name) => has_region(name),
            Location::Rack(name) => {
                self.name_table.racks.iter().any(|(rack, region)| *rack == name.0 && has_region(region))
            }
        }
    }
}
