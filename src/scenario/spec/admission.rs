//! The limits of a coordinator (`docs/reference/cluster.md`).

use super::super::containers::{OrNever, OrUnlimited};
use super::super::decode::object;
use crate::kernel::time::Span;
use crate::protocol::config::RequestAdmission;

object! {
    /// How many requests a coordinator takes on. A request that it refuses fails as `no_coordinator`.
    pub struct AdmissionLimits {
        /// The most requests that a node coordinates at a time, each until its reply. Others wait in order.
        limit: OrUnlimited<u32> = "unlimited",
        /// A request is refused if so many already wait.
        queue: OrUnlimited<u32> = "unlimited",
        /// The longest time from a request's arrival to its reply. `coordination.timeout` counts from its admission.
        timeout: OrNever = "never",
    }
}

impl AdmissionLimits {
    pub(crate) const NONE: AdmissionLimits =
        AdmissionLimits { limit: OrUnlimited(None), queue: OrUnlimited(None), timeout: OrNever(None) };

    /// The longest time from a request's arrival to its reply, if it has `timeout` once it is admitted.
    pub(crate) fn longest_stay(&self, timeout: Option<Span>) -> Option<Span> {
        let may_wait = self.limit.0.is_some() && self.queue.0 != Some(0);
        if may_wait { self.timeout.0 } else { timeout.or(self.timeout.0) }
    }

    pub(crate) fn config(&self) -> RequestAdmission {
        let mut config = RequestAdmission::default();
        config.limit = self.limit.0;
        config.queue = self.queue.0;
        config.timeout = self.timeout.0;
        config
    }
}
