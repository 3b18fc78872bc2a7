//! The event loop, clients, faults and scripts: the only module that connects the protocol with the simulated network.
//!
//! Clients, script and faults each own their state. They share an `Environment`: the time, event queue, nodes, network
//! and observers.
//!
//! | subject | submodules |
//! |---|---|
//! | input | [`config`], [`known_keys`], [`precomputed`] |
//! | event loop | `simulation`, `environment`, `event`, `quiescence`, `ending` |
//! | messages and CPU queues | `transport`, `cpu` |
//! | workload | `clients`, `keys` |
//! | scripted and random events | `script`, `faults`, [`chaos`], `membership` |
//! | observation | [`observation`], [`inspector`], `observers`, `intervals`, [`critical_path`] |
//! | results | [`outcome`], [`transcript`], [`notice`] |
pub mod chaos;
mod clients;
pub mod config;
mod cpu;
pub mod critical_path;
mod ending;
mod environment;
mod event;
mod faults;
pub mod inspector;
mod intervals;
mod keys;
pub mod known_keys;
mod membership;
pub mod notice;
pub mod observation;
mod observers;
pub mod outcome;
pub mod precomputed;
mod quiescence;
pub(crate) mod script;
mod simulation;
pub mod transcript;
mod transport;

pub use ending::drain::MAX_DRAIN_TIME as DRAIN_LIMIT;
pub use simulation::{Simulation, run};
