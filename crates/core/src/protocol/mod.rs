//! The vocabulary of the protocol: its configuration, commands to nodes, and what nodes report. Plain values without
//! behaviour, so that the modules that measure or check a run do not depend on `node`.
//!
//! | file | content |
//! |---|---|
//! | `config` | the configuration of the protocol |
//! | `membership_rules` | how each store carries out each membership command |
//! | `policy`, `plugin` | the traits that users may implement, and how a run holds their code |
//! | `admin`, `disk` | commands to a node, and faults of its disk |
//! | `operation` | ids of requests and writes, and outcomes of operations |
//! | `node_event`, `coverage`, `stats` | reports to observers: node events, coverage points, running totals |

pub mod admin;
pub mod config;
pub mod coverage;
pub mod disk;
pub mod level;
pub mod membership_rules;
pub mod node_event;
pub mod operation;
mod placement;
pub mod plugin;
pub mod policy;
pub mod scripted_choices;
pub mod stats;
