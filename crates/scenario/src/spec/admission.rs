//! Admission control at coordinators (see `docs/reference/cluster.md`).

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::RequestAdmission;

use super::super::decode::object;
use crate::values::containers::{OrNever, OrUnlimited};

object! {
    /// Limits the requests that a coordinator admits. A rejected request fails as `no_coordinator`.
    pub struct AdmissionLimits {
        /// The maximum number of requests that a node coordinates concurrently, each until its reply. Others queue in
        /// order.
        limit: OrUnlimited<u32> = "unlimited",
        /// A request is rejected if this many are already queued.
        queue: OrUnlimited<u32> = "unlimited",
        /// The maximum time from a request's arrival to its reply. `coordination.timeout` starts only at its admission.
        timeout: OrNever = "never",
    }
}

impl AdmissionLimits {
    pub const NONE: AdmissionLimits =
        AdmissionLimits { limit: OrUnlimited(None), queue: OrUnlimited(None), timeout: OrNever(None) };

    /// Returns the maximum time from a request's arrival to its reply, or `None` if it is unbounded. `timeout` is the
    /// coordinator's timeout, which starts only at admission and so does not cover time in the queue.
    pub(crate) fn max_latency(&self, timeout: Option<Span>) -> Option<Span> {
        let may_wait = self.limit.0.is_some() && self.queue.0 != Some(0);
        if may_wait { self.timeout.0 } else { timeout.or(self.timeout.0) }
    }

    pub(crate) fn to_config(&self) -> RequestAdmission {
        let mut config = RequestAdmission::default();
        config.limit = self.limit.0;
        config.queue = self.queue.0;
        config.timeout = self.timeout.0;
        config
    }
}
