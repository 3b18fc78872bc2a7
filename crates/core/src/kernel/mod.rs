//! The simulation kernel: virtual time, the event queue, random numbers, distributions, portable maths and the run
//! digest.
//!
//! Higher layers derive their determinism from this module: time is an integer, events are totally ordered, randomness
//! is a function of the seed and a key, and transcendental functions come from one portable library.

pub(crate) mod digest;
pub(crate) mod dist;
pub(crate) mod event_queue;
pub(crate) mod ids;
pub(crate) mod key_map;
pub(crate) mod map;
pub mod math;
pub mod mutant;
pub(crate) mod name_set;
pub(crate) mod prefetch;
pub(crate) mod queue;
mod quoting;
pub(crate) mod rng;
pub(crate) mod sampler;
pub(crate) mod samples;
pub(crate) mod session_map;
pub(crate) mod sort;
pub(crate) mod time;
pub(crate) mod timers;
pub(crate) mod weights;

pub use digest::{ContextHash, Digest};
pub use dist::{Dist, Sampler, VALUE_MAX};
pub use event_queue::{Due, EventQueue};
pub use ids::{ActorId, Endpoint, GroupId, KeyId, NodeId, OpId, SegmentId, SessionId};
pub use map::Map;
pub use math::{beta_p_inverse, exp, exp_m1, ln, ln_1p, normal_cdf, normal_density, normal_quantile, pow, sqrt};
pub use mutant::{CaughtBy, Mutant};
pub use name_set::NameSet;
pub use queue::Queue;
pub use quoting::quote;
pub use rng::{Keyed, Purpose, Stream, derive};
pub use samples::SortedSamples;
pub use time::{SimTime, Span};
pub use weights::Stratum;
