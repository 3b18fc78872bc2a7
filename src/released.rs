//! Aliases that preserve the paths and names of released versions. New code should use their targets.
//!
//! Except for `adapter` and `shapes`, each module is named after the module that re-exports its contents.

#![allow(deprecated, reason = "these are the released entry points")]

#[cfg_attr(test, deprecated = "today's code has today's types; only released functions convert")]
pub(crate) mod adapter;
pub(crate) mod shapes;

pub mod campaign {
    pub use self::play::{Kept, KeptRuns, Played, Wanted, play};
    pub use self::play::{Kept as RunSummary, Played as RunResult, Wanted as Checks, play as simulate};
    pub use super::adapter::campaigns::run;
    pub use crate::campaign::predict::ladder;
    pub use crate::campaign::verdicts::expect;
    pub use crate::measure::buckets;
    pub use crate::scenario::generate::swarm;

    pub mod fold {
        pub use crate::campaign::aggregate::{Aggregate as Folded, *};
        pub use crate::measure::buckets::SparseHistogram as Cells;
        pub use crate::released::adapter::runs::KeptRecord as Record;
    }

    pub mod frontier {
        pub use crate::campaign::advice::frontier::{DominatedSetting as Dominated, *};
    }

    pub mod play {
        pub use crate::campaign::RunSummaries as KeptRuns;
        pub use crate::campaign::runs::names::{group_names, scope, step_name};
        pub use crate::released::adapter::runs::{Kept, Played, Wanted, play, play_watched, rehearse};
    }

    pub mod simulate {
        pub use super::play::{play as simulate, play_watched as simulate_observed, rehearse};
    }

    pub mod seeds {
        pub use crate::campaign::check::{SeedResult as Seen, Violation as Broken, *};
        pub use crate::released::adapter::searches::Play;
    }
}

pub mod edit {
    pub use crate::campaign::predict::ladder as rungs;
    pub use crate::campaign::shrink::{faults, record, requests as operations, script as steps};
}

pub mod expect {
    pub use super::adapter::runs::looked_at;
    pub use crate::campaign::verdicts::expect::Inspection as Looked;
}

pub mod history {
    pub use crate::{staleness, workload::OpKind};
}

pub mod online {
    pub use super::adapter::key_histories::{Ended, KeyHistories, Limits};
    pub use crate::check::linear::KeyVerdict;
}

pub mod paths {
    pub use crate::scenario::syntax::json::nearest_place;
}

pub mod predict {
    pub use super::adapter::searches::{PlayEach, predictions};
    pub use crate::campaign::predict::{Comparison as Simulate, PredictionOptions as Wish};
}

pub mod results {
    pub use super::root::report::single;
}

pub mod scenario {
    pub use crate::scenario::analysis::guarantees as properties;
    pub use crate::scenario::distributions::visit;
    pub use crate::scenario::generate::{edit, swarm};
    pub use crate::scenario::memory_estimate as needs;
    pub use crate::scenario::overrides::paths;
    pub use crate::scenario::syntax::json;
    pub use crate::scenario::values::{containers, names, numbers, scalars};

    pub mod world {
        pub use crate::scenario::name_table::{NameTable as World, *};
    }
}

pub mod shrink {
    pub use crate::campaign::shrink::ShrinkResult as Shrunk;
}

pub mod shrink_case {
    pub use super::adapter::searches::{Ran, broken_step};
    pub use crate::campaign::shrink::case::Candidate as Ready;
}

pub mod statistics {
    pub use crate::campaign::statistics::{MedianInterval as Middle, median_interval as middle};
}

pub mod view {
    pub use crate::view::check_format as seeds;
}

/// Methods cannot be aliased, so each old name forwards to the new one.
mod methods {
    use crate::check::Property;
    use crate::check::assumptions::Guarantee;
    use crate::kernel::time::SimTime;
    use crate::scenario::spec::Spec;
    use crate::trace::Trace;

    impl Spec {
        pub fn standing(&self, property: Property) -> Guarantee {
            self.guarantee(property)
        }
    }

    impl Trace<'_> {
        pub fn play<E>(self, until: SimTime, each: impl FnMut(String) -> Result<(), E>) -> Result<(), E> {
            self.simulate(until, each)
        }
    }
}

pub mod root {
    pub mod check {
        pub use crate::history::linear;
        pub use dynamo_sim_core::check::*;
    }

    pub mod kernel {
        pub use dynamo_sim_core::kernel::*;

        pub mod sort {
            pub fn ascending<T: Ord>(items: &mut [T]) {
                items.sort();
            }

            pub fn by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
                items.sort_by_key(key);
            }

            pub fn by<T>(items: &mut [T], compare: impl Fn(&T, &T) -> std::cmp::Ordering) {
                items.sort_by(compare);
            }
        }
    }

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

    pub mod report {
        pub use crate::campaign::verdicts::expect;
        pub use crate::campaign::{Campaign, Kept, Played, Wanted, shrink};
        pub use crate::history::log as history_log;
        pub use crate::released::adapter::runs::play;
        pub use crate::results::{command, provenance, reader as results, tables};
        pub use crate::view::playback;
        pub use plot::figure;
        pub use run_dir::{Manifest, May, OutputError, RunDir};

        pub mod figures {
            pub use crate::released::adapter::figures::{against, all};
            pub use crate::view::figures::*;
        }

        pub mod page {
            pub use crate::released::adapter::figures::{page, page_beside};
        }

        pub mod plot {
            pub use crate::plot::*;
            #[cfg(not(target_family = "wasm"))]
            pub use crate::released::adapter::figures::png;
            pub use crate::released::adapter::figures::{element, height, svg};

            pub mod figure {
                pub use crate::plot::figure::*;
                pub use crate::released::adapter::figures::{Figure, Panel, Point, Series};
            }
        }

        pub mod histories {
            pub use crate::history::{OperationRecord as Recorded, *};
        }

        pub mod journal {
            pub use crate::released::adapter::files::read;
            pub use crate::results::{journal::*, provenance::Header};
        }

        pub mod junit {
            pub use crate::view::ci::check::junit;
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
            pub use crate::results::run_dir::{
                OverwritePolicy as May, PartialFile as Partial, StoredResults as Written, *,
            };
        }

        pub mod seeds {
            pub use crate::campaign::seeds::{Broken, Outcome, Row, Seeds, Seen};
            pub use crate::view::check_format::*;
        }

        pub mod single {
            pub use crate::released::adapter::files::Single;
        }

        pub mod summary {
            pub use crate::released::adapter::files::summary;
            pub use crate::results::summary::run_summary::{RunDescription as About, *};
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
    }
}

#[doc(hidden)]
impl crate::campaign::check::Outcome {
    pub fn marks_broken(&self) -> &[crate::protocol::coverage::CoveragePoint] {
        self.coverage_broken()
    }
}
