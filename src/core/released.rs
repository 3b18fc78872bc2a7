//! The names that released versions had. New code uses the items that these point to.
//!
//! Each module here is re-exported, hidden, by the module that had the names.

pub mod root {
    pub mod history {
        pub use crate::staleness;
        pub use crate::workload::OpKind;
    }
}

pub mod measure {
    pub use crate::measure::models::{scene, wars};
}

pub mod wars {
    pub use crate::measure::models::wars::simulate as play;
}

pub mod tally {
    pub use crate::measure::tally::DurationStats as Spread;
}

pub mod network {
    pub use crate::network::EndpointSet as EndSet;
}

pub mod node {
    pub use crate::node::shared as commons;
}

pub mod shared {
    pub use crate::node::shared::Shared as Commons;
}

pub mod outputs {
    pub use crate::node::outputs::{BackgroundTimer as Wake, RequestHeader as Asked};
}

pub mod slots {
    pub use crate::node::request::slots::INCARNATIONS_MAX as LIVES_MAX;
}

pub mod protocol {
    pub use crate::protocol::{coverage as marks, node_event as note};
}

pub mod config {
    pub use crate::protocol::config::{QuorumSettings as Profile, QuorumSettingsId as ProfileId};
}

pub mod coverage {
    pub use crate::protocol::coverage::{Coverage as Marks, CoveragePoint as Mark};
}

pub mod node_event {
    pub use crate::protocol::node_event::NodeEvent as Note;
}

pub mod siblings {
    pub use crate::version::siblings::ClockScope as Whole;
}

#[doc(hidden)]
impl crate::cluster::Simulation<'_> {
    pub fn play(&mut self) {
        self.simulate();
    }

    pub fn commons(&mut self) -> &mut crate::node::shared::Shared {
        self.shared()
    }
}

#[doc(hidden)]
impl crate::node::shared::Shared {
    pub fn luck(&self, op: crate::kernel::ids::OpId) -> u64 {
        self.draw_key(op)
    }
}

#[doc(hidden)]
impl crate::cluster::config::RunConfig {
    pub fn slow_read(&self, percentile: f64, messages: u32) -> crate::kernel::time::Span {
        self.slow_read_of(&self.groups, percentile, messages)
    }
}
