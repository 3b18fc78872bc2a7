//! The event loop, clients, faults and scripts: the only module that connects the protocol with the simulated network.
//!
//! Clients, script and faults own their state. They share the environment: time, agenda, nodes, network and observers.
pub mod chaos;
mod clients;
mod closing;
mod commands;
pub mod config;
mod connections;
mod cpu;
mod delivery;
mod drain;
mod environment;
mod event;
mod failed_joins;
mod faults;
mod incomplete_changes;
mod inspect;
pub mod inspector;
mod keys;
pub mod known_keys;
mod levels;
pub mod notice;
pub mod observation;
mod observers;
pub mod outcome;
mod packet_loss;
pub mod precomputed;
mod processes;
mod quiescence;
mod reachability;
mod recovery;
mod repairs;
mod replication;
mod sampled_keys;
mod script;
mod series;
mod settling;
mod simulation;
mod slow_disks;
mod streams;
pub mod transcript;
mod transport;
mod views;
mod waits;
mod windows;

pub use drain::LIMIT as DRAIN_LIMIT;
pub use simulation::{Simulation, run};
