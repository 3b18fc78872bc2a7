//! Checks whether the read quorums of one client group intersect the write quorums of another.
//!
//! Clients are assumed to use coordinators in their own region, so an overlap here is weaker than a guarantee.

use super::{QuorumOverride, QuorumRequirement, QuorumRequirements, ReplicationFactors, client_region};
use crate::name_table::NameTable;
use crate::spec::{ClientGroup, Spec};

/// When read and write quorums are certain to intersect, ordered from weakest to strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Overlap {
    None,
    /// Only if the reader and the writer are in the same region.
    WithinRegion,
    Always,
}

/// The quorums of one client group. Groups with equal values have the same overlaps.
#[derive(PartialEq, Eq)]
pub struct GroupQuorums {
    reads: Vec<QuorumRequirement>,
    writes: Vec<QuorumRequirement>,
    /// An index into [`Quorums::key_sets`].
    key_set: Option<usize>,
}

impl GroupQuorums {
    pub fn has_local_reads(&self) -> bool {
        self.reads.iter().any(|read| read.has_scope(super::Scope::Local))
    }
}

/// The quorums of a scenario's client groups.
pub struct Quorums<'a> {
    spec: &'a Spec,
    names: NameTable,
    /// The sets of groups that share keys.
    key_sets: Vec<Vec<&'a ClientGroup>>,
}

impl<'a> Quorums<'a> {
    pub fn new(spec: &'a Spec) -> Quorums<'a> {
        Quorums { spec, names: NameTable::of(spec), key_sets: spec.groups_by_shared_keys() }
    }

    pub fn for_group(&self, group: &ClientGroup) -> GroupQuorums {
        let location = client_region(group, &self.names);
        let region = self.names.regions.iter().position(|name| Some(name.as_str()) == location);
        let region = region.map(|index| index as u32);
        let mut requirements = self.requirements(Vec::new(), Vec::new());
        for overrides in QuorumOverride::all_from_group(group) {
            if group.reads() {
                requirements.add_read(overrides, region);
            }
            if group.writes() {
                requirements.add_write(overrides, region);
            }
        }
        let key_set = self.key_sets.iter().position(|groups| groups.iter().any(|other| other.name == group.name));
        GroupQuorums { reads: requirements.reads, writes: requirements.writes, key_set }
    }

    /// Returns how the quorums of two groups overlap, or `None` if `reader` reads nothing that `writer` writes.
    pub fn overlap(&self, reader: &GroupQuorums, writer: &GroupQuorums) -> Option<Overlap> {
        if reader.reads.is_empty() || writer.writes.is_empty() || reader.key_set != writer.key_set {
            return None;
        }
        let requirements = self.requirements(reader.reads.clone(), writer.writes.clone());
        if requirements.intersect(&requirements.reads, &requirements.writes) {
            return Some(Overlap::Always);
        }

        let mut overlap = Overlap::None;
        for region in 0..requirements.replicas.region_count {
            let reads = in_region(&requirements.reads, region);
            let writes = in_region(&requirements.writes, region);
            if reads.is_empty() || writes.is_empty() {
                continue;
            }
            if !requirements.intersect(&reads, &writes) {
                return Some(Overlap::None);
            }
            overlap = Overlap::WithinRegion;
        }
        Some(overlap)
    }

    fn requirements(&self, reads: Vec<QuorumRequirement>, writes: Vec<QuorumRequirement>) -> QuorumRequirements<'a> {
        QuorumRequirements { replicas: ReplicationFactors::new(self.spec, &self.names), reads, writes }
    }
}

/// Restricts quorum requirements to the clients in one region.
fn in_region(requirements: &[QuorumRequirement], region: u32) -> Vec<QuorumRequirement> {
    let applicable =
        requirements.iter().filter(|requirement| requirement.region.is_none() || requirement.region == Some(region));
    applicable.map(|requirement| QuorumRequirement { region: Some(region), ..*requirement }).collect()
}
