//! The event loop, clients, faults and scripts: the only module that connects the protocol with the simulated network.
//!
//! Clients, script and faults own their state. They share the environment: time, agenda, nodes, network and observers.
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
