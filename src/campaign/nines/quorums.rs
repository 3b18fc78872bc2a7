//! Whether the owners of a range that are running can answer a read or a write.

use crate::cluster::config::RunConfig;

/// What reads and writes at the cluster's R and W need.
#[derive(Clone, Debug)]
pub struct Quorums {
    copies: usize,
    needs: [usize; 2],
}

impl Quorums {
    pub fn of(config: &RunConfig) -> Quorums {
        let profile = &config.node.profiles[0];
        Quorums { copies: config.node.n.into(), needs: [profile.r.into(), profile.w.into()] }
    }

    /// Reads and writes need so many answers.
    #[cfg(test)]
    pub fn of_counts(copies: usize, need: usize) -> Quorums {
        Quorums { copies, needs: [need; 2] }
    }

    /// So many failed owners of a range stop both reads and writes.
    pub fn depth(&self) -> usize {
        self.copies + 1 - self.needs[0].min(self.needs[1])
    }

    /// The shares of a range's reads and of its writes that lack their quorum while these nodes are down.
    pub fn lacking(&self, owners: &[usize], down: &[usize]) -> [f64; 2] {
        let running = owners.iter().filter(|owner| !down.contains(owner)).count();
        self.needs.map(|need| if running < need { 1.0 } else { 0.0 })
    }
}
