//! The paths and names that released versions had. New code uses the modules that these point to.

pub use crate::campaign::{Campaign, Kept, Played, Wanted, expect, shrink};
pub use crate::history::log as history_log;
pub use crate::plot::{self, figure};
pub use crate::results::{command, provenance, reader as results, tables};
pub use crate::view::{figures, junit, page, playback};
pub use play::play;
pub use run_dir::{Manifest, May, OutputError, RunDir};

pub mod histories {
    pub use crate::history::{OperationRecord as Recorded, *};
}

pub mod journal {
    pub use crate::results::{journal::*, provenance::Header};
}

/// The root exports this as `node`.
pub mod node {
    pub use dynamo_sim_core::node::*;

    pub mod membership {
        pub use super::members::gossip::GossipMessage;
        pub use crate::ring::{Placement, View, agreement};
    }

    pub mod placement {
        pub use crate::ring::Placement;
    }
}

pub mod ongoing {
    pub use crate::results::ongoing::{OpenSweep as Ongoing, *};
}

pub mod play {
    pub use crate::campaign::{Campaign, play::*};
}

#[cfg(feature = "cli")]
pub mod predict {
    pub use crate::campaign::predict::{Numbers, Row, Wish, metrics};
    pub use crate::view::predict::*;
}

pub mod run_dir {
    pub use crate::results::files::{OutputError, pretty, sorted_entries, write_new};
    pub use crate::results::provenance::program;
    pub use crate::results::run_dir::{OverwritePolicy as May, PartialFile as Partial, StoredResults as Written, *};
}

pub mod seeds {
    pub use crate::campaign::seeds::{Broken, Outcome, Row, Seeds, Seen};
    pub use crate::view::seeds::*;
}

pub mod single {
    pub use crate::results::single::{SingleRun as Single, *};
}

pub mod summary {
    pub use crate::results::summary::{RunDescription as About, *};
}

pub mod sweep {
    pub use super::journal;
    pub use crate::campaign::fold::{Cells, Distributions, Folded, OUTCOMES, Record, Values, headline};
    pub use crate::campaign::statistics;
    pub use crate::results::sweep::*;

    pub mod files {
        pub use crate::campaign::Replication;
        pub use crate::results::{sweep::*, tables::axes};
    }

    pub mod frontier {
        pub use crate::campaign::{fold::Numbers, frontier::*};
    }
}

pub mod trace {
    pub use crate::trace::{TraceFilter as Asked, *};
}
