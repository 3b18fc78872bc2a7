//! Lists the changes of levels and quorums that affect fewer requests than a change of the whole cluster.

use dynamo_sim_core::protocol::Quorum;
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::analysis::{QuorumOverride, ReplicationFactors};
use dynamo_sim_scenario::spec::{ClientGroup, Spec};

use super::Overrides;

/// The number of groups that are changed one by one.
const MAX_GROUPS: usize = 3;

/// What a change of levels is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Aim {
    FreshReads,
    DurableWrites,
    FewerFailures,
}

/// Returns changes of R or W for the `affected` groups, the narrowest first: the nearest level before the next, and one
/// side of one group before all of them.
pub(super) fn level_changes(spec: &Spec, affected: &[&ClientGroup], aim: Aim) -> Vec<Overrides> {
    let is_raised = aim != Aim::FewerFailures;
    let replicas = ReplicationFactors::new(spec, &NameTable::of(spec));
    // Each level with the number of replicas of which it needs a majority.
    let mut levels = vec![("quorum", replicas.replica_counts(None).n)];
    if replicas.per_region.len() > 1 {
        let smallest = replicas.per_region.iter().copied().filter(|count| *count > 0).min().unwrap_or(0);
        levels.insert(usize::from(!is_raised), ("local_quorum", smallest));
    }

    let responses = |group: &ClientGroup| replicas.required_responses(QuorumOverride::from_group(group));
    let fewest_r = affected.iter().filter(|group| group.reads()).map(|group| responses(group)[0].count).min();
    let fewest_w = affected.iter().filter(|group| group.writes()).map(|group| responses(group)[1].count).min();

    let mut changes = Vec::new();
    for (level, among) in levels {
        let count = among / 2 + 1;
        let mut together = Overrides::new();
        for group in affected.iter().filter(|group| group.levels.is_none()).take(MAX_GROUPS) {
            let own = QuorumOverride::from_group(group);
            let [r, w] = responses(group);
            let sides = [("r", own.r, r, group.reads(), fewest_w), ("w", own.w, w, group.writes(), fewest_r)];
            for (side, own, current, is_used, opposite) in sides {
                let is_nearer = if is_raised { count > current.count } else { count < current.count };
                if is_used && is_nearer {
                    let is_shared = spec.clients.len() == 1 && own == (None, None);
                    let path = if is_shared { "cluster.replication".into() } else { format!("clients.{}", group.name) };
                    let change = (format!("{path}.{side}"), level.to_string());
                    // Quorums that need not overlap could pass some seeds by luck.
                    let may_overlap = opposite.is_none_or(|opposite| count + opposite > among);
                    if may_overlap || aim != Aim::FreshReads {
                        changes.push(vec![change.clone()]);
                    }
                    together.push(change);
                }
            }
        }
        // One group's reads overlap with another's writes, whatever the first group writes or the second reads.
        if aim == Aim::FreshReads && together.len() > 2 {
            for read in &together {
                let Some(reader) = read.0.strip_suffix(".r") else { continue };
                let is_other_writer = |path: &str| path.strip_suffix(".w").is_some_and(|writer| writer != reader);
                let writes = together.iter().filter(|(path, _)| is_other_writer(path));
                changes.extend(writes.map(|write| vec![read.clone(), write.clone()]));
            }
        }
        if together.len() > 1 {
            changes.push(together);
        }
    }
    changes
}

/// Returns the change that gives only the `affected` groups a strict quorum, unless there are no others.
pub(super) fn strict_groups(spec: &Spec, affected: &[&ClientGroup]) -> Vec<Overrides> {
    let is_sloppy = |group: &&&ClientGroup| group.quorum.unwrap_or(spec.cluster.replication.quorum) == Quorum::Sloppy;
    let sloppy = affected.iter().filter(is_sloppy);
    let change = Overrides::from_iter(sloppy.map(|group| (format!("clients.{}.quorum", group.name), "strict".into())));
    if change.is_empty() || affected.len() == spec.clients.len() { Vec::new() } else { vec![change] }
}
