//! What a choice of N, R and W promises and costs, and which choices `choose` tries.
//!
//! Durability enters a comparison here, by configuration, since no affordable number of seeds would show it.

use crate::cluster::config::RunConfig;
use crate::protocol::config::{Profile, Quorum};

/// What a group of clients gets from its replication settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Promise {
    /// N.
    pub copies: u32,
    /// R.
    pub read_answers: u32,
    /// W: the copies that a write has when it is acknowledged.
    pub write_acks: u32,
    /// Whether every read asks a replica that has acknowledged the last write, by the counts alone: quorums that meet only
    /// within a region do not count.
    pub overlaps: bool,
}

impl Promise {
    /// Of the operations with this profile.
    pub fn of(profile: &Profile) -> Promise {
        let [copies, read_answers, write_acks] = [profile.n, profile.r, profile.copies_at_ack()].map(u32::from);
        let overlaps = profile.quorum == Quorum::Strict && read_answers + write_acks > copies;
        Promise { copies, read_answers, write_acks, overlaps }
    }

    /// One for each group of clients, which may have an R and a W of its own.
    pub fn of_clients(config: &RunConfig) -> Vec<Promise> {
        let profiles = config.groups.iter().map(|group| usize::from(group.profile.0));
        let profiles = profiles.chain(config.groups.is_empty().then_some(0));
        profiles.map(|profile| Promise::of(&config.node.profiles[profile])).collect()
    }

    /// What it lacks of another promise, if anything.
    pub fn shortfall(self, other: Promise) -> Option<&'static str> {
        match self {
            _ if self.copies < other.copies => Some("has fewer copies"),
            _ if self.write_acks < other.write_acks => Some("has fewer copies at the acknowledgement"),
            _ if other.overlaps && !self.overlaps => Some("has no overlapping quorums"),
            _ => None,
        }
    }

    /// Copies, then answers waited for.
    pub fn cost(self) -> (u32, u32) {
        (self.copies, self.read_answers + self.write_acks)
    }
}

/// The N, R and W that `choose` tries on a cluster of so many nodes, besides the scenario's own, in ascending order.
///
/// N is 2, 3, 5 or the scenario's; one copy would win every scenario without a lost disk. R and W are 1, 2, a majority
/// or N, and wait for no more answers than an overlap needs, unless both are majorities.
pub fn candidates(own: [u32; 3], nodes: u32) -> Vec<[u32; 3]> {
    let mut all = std::collections::BTreeSet::from([own]);
    for n in [2, 3, 5, own[0]].into_iter().filter(|n| *n <= nodes) {
        let majority = n / 2 + 1;
        let counts = [1, n.min(2), majority, n];
        let pairs = counts.into_iter().flat_map(|r| counts.map(|w| [n, r, w]));
        all.extend(pairs.filter(|[_, r, w]| r + w <= n + 1 || [*r, *w] == [majority; 2]));
    }
    all.into_iter().collect()
}

/// The levels of reads and writes that `choose` tries where each of so many regions has its own copies.
pub fn levels(regions: usize) -> Vec<[&'static str; 2]> {
    let (reads, writes): (&[&str], &[&str]) = match regions {
        0 | 1 => (&["one", "quorum", "all"], &["one", "quorum", "all"]),
        _ => (&["local_one", "local_quorum", "quorum"], &["local_one", "local_quorum", "quorum", "each_quorum"]),
    };
    reads.iter().flat_map(|read| writes.iter().map(|write| [*read, *write])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn candidates_fit_the_cluster_and_include_the_scenarios_own() {
        let of_three = [[3, 1, 1], [3, 1, 2], [3, 1, 3], [3, 2, 1], [3, 2, 2], [3, 3, 1], [3, 3, 3]];
        let of_two = [[2, 1, 1], [2, 1, 2], [2, 2, 1], [2, 2, 2]];
        assert_eq!(candidates([3, 3, 3], 4), [&of_two[..], &of_three].concat());
        assert_eq!(candidates([1, 1, 1], 1), [[1, 1, 1]]);
        assert_eq!(candidates([3, 2, 2], 10).len(), 21);
    }
}
