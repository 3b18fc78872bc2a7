//! Options, executor trait and random streams for simulating episodes.

use std::ops::Range;

use dynamo_sim_core::cluster::FaultStream;
use dynamo_sim_core::kernel::Stream;

use super::episode::Episode;
use crate::runs::abort::Abort;

/// The maximum number of episodes per setting.
pub const MAX_EPISODES: u64 = 1 << 32;

/// Options for checking the analytic estimate with simulated episodes.
#[derive(Clone, Copy, Debug)]
pub struct EpisodeOptions {
    /// Whether to simulate episodes at all.
    pub simulate_episodes: bool,
    /// The target half-width of the 95 % interval, relative to the value.
    pub precision: f64,
    /// The maximum number of episodes per setting.
    pub budget: u64,
    /// The seed for the ring and the episodes.
    pub seed: u64,
}

/// An executor of episodes, sequential or parallel.
pub trait EpisodeRunner: Sync {
    /// Calls `episode` for each of `numbers`, and returns the results in order.
    ///
    /// # Errors
    /// Fails if the work is aborted.
    fn run(&self, numbers: Range<u64>, episode: &(dyn Fn(u64) -> Episode + Sync)) -> Result<Vec<Episode>, Abort>;

    /// Returns whether the work was aborted, in which case episodes in progress should stop.
    fn is_stopped(&self) -> bool;
}

/// Returns the random stream of an episode. Series 0 is for the pilots, which measure repair times.
pub(super) fn episode_stream(seed: u64, series: u64, episode: u64) -> Stream {
    FaultStream::Episode { series, episode }.stream(seed)
}
