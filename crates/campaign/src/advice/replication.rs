//! Resolves and labels a setting's N, R, W and consistency levels for tables and advice.

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::protocol::{Level, Quorum, QuorumSettings};
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::analysis::{QuorumOverride, ReplicationFactors, RequiredResponses, quorums};
use dynamo_sim_scenario::spec::{ClientGroup, Spec};

use super::quorum_guarantees::Overlap;

/// The separator between differing client levels in a label, as in `W=1&quorum`.
pub const LEVEL_SEPARATOR: &str = "&";

/// The effective N, R and W of a setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Replication {
    /// The number of replicas of a key.
    pub n: u8,
    /// The number of responses that a read waits for.
    pub r: u8,
    /// The number of responses that a write waits for.
    pub w: u8,
    /// Whether the quorum is strict or sloppy.
    pub quorum: Quorum,
    /// The initial number of members.
    pub nodes: usize,
    /// The consistency levels of reads and of writes, where they are not plain counts.
    pub levels: [Option<Level>; 2],
    /// Which reads are guaranteed to overlap with which writes.
    pub overlap: Overlap,
}

impl Replication {
    /// Returns the N, R and W of operations that do not override them.
    pub fn of(config: &RunConfig) -> Replication {
        Replication::from_profile(&config.node.profiles[0], &config.node.per_region, config.ring.initial_members.len())
    }

    /// Returns the N, R and W that a setting's clients use.
    pub fn for_setting(spec: &Spec, config: &RunConfig) -> Replication {
        ClientLevels::from_spec(spec).replication(config.ring.initial_members.len())
    }

    /// Returns a setting's default N, R and W, with the consistency levels as the scenario names them. A run
    /// configuration keeps only the count of a level such as `quorum`.
    pub(crate) fn cluster_defaults(spec: &Spec, config: &RunConfig) -> Replication {
        let declared = &spec.cluster.replication;
        Replication { levels: [declared.read_level, declared.write_level], ..Replication::of(config) }
    }

    pub fn from_profile(profile: &QuorumSettings, per_region: &[u32], nodes: usize) -> Replication {
        let QuorumSettings { n, r, w, quorum, read_level, write_level, .. } = *profile;
        let levels = [read_level, write_level];
        let overlap = Overlap::from_quorums(profile, per_region);
        Replication { n, r, w, quorum, nodes, levels, overlap }
    }

    /// Returns the labels of R and W: level names or counts.
    pub fn labels(&self) -> [String; 2] {
        [quorums::level_label(self.r.into(), self.levels[0]), quorums::level_label(self.w.into(), self.levels[1])]
    }
}

/// Formats N as operators write it: `3 per region` if several regions have the same number of replicas.
pub fn replica_count_label(n: u8, per_region: &[u32]) -> String {
    match per_region {
        [first, _, ..]
            if per_region.iter().all(|count| count == first) && per_region.iter().sum::<u32>() == u32::from(n) =>
        {
            format!("{first} per region")
        }
        _ => n.to_string(),
    }
}

/// Returns whether a client group reads, and whether it writes.
pub(super) fn reads_and_writes(group: &ClientGroup) -> [bool; 2] {
    [group.reads(), group.writes()]
}

/// The levels at which a setting's client groups read and write. The cluster's default levels count only if a group
/// inherits them, or if no group reads or writes.
pub struct ClientLevels {
    /// The largest N of any group.
    n: u8,
    /// Sloppy if any group uses a sloppy quorum.
    quorum: Quorum,
    pub per_region: Vec<u32>,
    /// The levels of reads and of writes, in the order of the groups. Neither list is empty.
    sides: [Vec<UsedLevel>; 2],
}

#[derive(Clone, Copy, PartialEq)]
struct UsedLevel {
    answers: RequiredResponses,
    /// The count that the scenario sets, which `dw` may exceed.
    declared_count: u32,
    /// The level as the scenario names it, even if it amounts to a count.
    declared: Option<Level>,
    /// Whether the level is the cluster's default rather than the group's own. This keeps the two from being merged
    /// when they happen to be equal, so that each value of an axis gets its own label.
    is_inherited: bool,
}

impl ClientLevels {
    pub fn from_spec(spec: &Spec) -> ClientLevels {
        let cluster = &spec.cluster.replication;
        let replicas = ReplicationFactors::new(spec, &NameTable::of(spec));
        let sides = [0, 1].map(|side| {
            let resolve = |quorums: QuorumOverride| {
                let (count, level) = [quorums.r, quorums.w][side];
                let is_inherited = count.is_none() && level.is_none();
                let declared = if is_inherited { [cluster.read_level, cluster.write_level][side] } else { level };
                let declared_count = replicas.declared_responses(quorums)[side].count;
                UsedLevel {
                    answers: replicas.required_responses(quorums)[side],
                    declared_count,
                    declared,
                    is_inherited,
                }
            };
            let groups = spec.clients.iter().filter(|group| reads_and_writes(group)[side]);
            let mut distinct = Vec::new();
            for level in groups.flat_map(QuorumOverride::all_from_group).map(resolve) {
                if !distinct.contains(&level) {
                    distinct.push(level);
                }
            }
            if distinct.is_empty() { vec![resolve(QuorumOverride::default())] } else { distinct }
        });
        let n = spec.clients.iter().map(|group| group.n.unwrap_or(cluster.n)).max().unwrap_or(cluster.n);
        let quorums = spec.clients.iter().map(|group| group.quorum.unwrap_or(cluster.quorum));
        let quorum = quorums.max_by_key(|quorum| *quorum == Quorum::Sloppy).unwrap_or(cluster.quorum);
        ClientLevels { n: n as u8, quorum, per_region: replicas.per_region, sides }
    }

    /// Returns the combined N, R and W. If groups differ, R and W are those that wait for the fewest responses.
    pub fn replication(&self, nodes: usize) -> Replication {
        let weakest =
            |side: &Vec<UsedLevel>| *side.iter().min_by_key(|level| level.declared_count).expect("it has one");
        let levels = self.sides.each_ref().map(weakest);
        let [r, w] = levels.map(|level| level.declared_count as u8);
        let levels = levels.map(|level| level.declared);
        Replication { n: self.n, r, w, quorum: self.quorum, nodes, levels, overlap: self.overlap() }
    }

    /// Returns the labels of N, R and W: `2`, `quorum`, or `1&quorum` if groups differ.
    pub fn labels(&self) -> [String; 3] {
        let [r, w] = self.sides.each_ref().map(|side| {
            let labels: Vec<String> =
                side.iter().map(|level| quorums::level_label(level.declared_count, level.declared)).collect();
            if labels.iter().all(|label| *label == labels[0]) {
                labels[0].clone()
            } else {
                labels.join(LEVEL_SEPARATOR)
            }
        });
        [replica_count_label(self.n, &self.per_region), r, w]
    }

    /// Returns the weakest overlap of any group's reads with any group's writes.
    pub fn overlap(&self) -> Overlap {
        let [reads, writes] = &self.sides;
        let occurs = |overlap: &Overlap| {
            reads
                .iter()
                .any(|read| writes.iter().any(|write| self.pair_overlap(read.answers, write.answers) == *overlap))
        };
        [Overlap::None, Overlap::WithinRegion].into_iter().find(occurs).unwrap_or(Overlap::Always)
    }

    fn pair_overlap(&self, read: RequiredResponses, write: RequiredResponses) -> Overlap {
        let counts = QuorumSettings::new((self.n, read.count as u8, write.count as u8), self.quorum, None);
        Overlap::from_quorums(
            &QuorumSettings { read_level: read.level, write_level: write.level, ..counts },
            &self.per_region,
        )
    }
}
