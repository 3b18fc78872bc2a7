//! How many episodes are simulated, who runs them, and from which random streams.

use std::ops::Range;

use super::episode::Episode;
use crate::campaign::runs::abort::Abort;
use crate::kernel::rng::{Purpose, Stream};

/// The first random stream ID for episodes, above those that `chaos` and the failures of ordinary runs use.
const STREAMS: u64 = 1 << 60;

/// The most episodes for one setting.
pub const BUDGET_MAX: u64 = 1 << 32;

/// Options for checking the analytic estimate with simulated episodes.
#[derive(Clone, Copy, Debug)]
pub struct Goal {
    /// Whether to simulate episodes at all.
    pub has_check: bool,
    /// Half of the 95 % interval, as a share of the value.
    pub precision: f64,
    /// The most episodes for a setting.
    pub budget: u64,
    /// The seed from which the ring and the episodes are drawn.
    pub seed: u64,
}

/// An executor of episodes, sequential or parallel.
pub trait Runner: Sync {
    /// Calls `episode` for each of `numbers`, and returns the results in order.
    ///
    /// # Errors
    /// The work was aborted.
    fn run(&self, numbers: Range<u64>, episode: &(dyn Fn(u64) -> Episode + Sync)) -> Result<Vec<Episode>, Abort>;

    /// Whether the work was aborted, so that episodes in progress should stop.
    fn is_stopped(&self) -> bool;
}

/// The random stream of an episode. Series 0 is for the pilots, which measure repair times.
pub(super) fn stream(seed: u64, series: u64, episode: u64) -> Stream {
    Stream::new(seed, Purpose::Chaos, STREAMS | series << 40 | episode)
}
