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
pub(crate) mod critical_path;
mod ending;
mod environment;
mod event;
mod faults;
pub(crate) mod inspector;
mod intervals;
mod keys;
pub(crate) mod known_keys;
mod membership;
pub(crate) mod notice;
pub(crate) mod observation;
mod observers;
pub(crate) mod outcome;
pub(crate) mod precomputed;
mod quiescence;
pub(crate) mod script;
mod simulation;
pub mod transcript;
mod transport;

pub use chaos::{Candidates, Class, Domains, FaultStream, Occurrence};
pub use config::{
    Action, ContextSource, ExpectedVersion, Fault, FaultFacts, Inspect, MeasurementConfig, MessageOverride,
    MessageOverrides, RollingTurn, RunConfig, ScriptedKind, ScriptedOp, Step, StepExpect, StepTrigger, StreamingConfig,
    Window, WindowSpan, WipeScope,
};
pub use critical_path::{Component, ComponentExt, CriticalPaths, Segment, time_by_component};
pub use ending::drain::MAX_DRAIN_TIME as DRAIN_LIMIT;
pub use inspector::{Inspector, NodeInspector};
pub use known_keys::{InitialValue, KeyPosition, KnownKeys, Literal};
pub use notice::{Doubt, Notice, NoticeKind, NoticeSeverity, NoticeSubject, texts};
pub use observation::{FinishedOperation, Header, Interest, NodeStep, Observation, Observer, Reception, ResendKind};
pub use outcome::{FaultResult, MembershipChangeResult, RecoveryResult, RunOutcome, StepResult};
pub use precomputed::Precomputed;
pub use script::step_outcomes::step_notice;
pub use simulation::{Simulation, run};
pub use transcript::TranscriptEntry;
