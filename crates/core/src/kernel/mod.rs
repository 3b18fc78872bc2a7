//! The simulation kernel: virtual time, the event queue, random numbers, distributions, portable maths and the run
//! digest.
//!
//! Higher layers derive their determinism from this module: time is an integer, events are totally ordered, randomness
//! is a function of the seed and a key, and transcendental functions come from one portable library.

pub mod digest;
pub mod dist;
pub mod event_queue;
pub mod ids;
pub(crate) mod key_map;
pub mod map;
pub mod math;
pub mod mutant;
pub mod name_set;
pub(crate) mod prefetch;
pub mod queue;
pub mod rng;
pub(crate) mod sampler;
pub mod samples;
pub(crate) mod session_map;
pub(crate) mod sort;
pub mod time;
pub(crate) mod timers;
pub mod weights;
