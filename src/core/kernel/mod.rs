//! The kernel: virtual time, the event queue, random draws, distributions, mathematics, the digest.
//!
//! All modules above are deterministic because this one is: integer time, a total order of events, randomness as a
//! function of the seed and a key, and transcendental functions from one portable library.

pub mod agenda;
pub(crate) mod by_session;
pub mod digest;
pub mod dist;
pub mod ids;
pub mod map;
pub mod math;
pub mod mutant;
pub(crate) mod per_key;
pub(crate) mod prefetch;
pub mod queue;
pub mod rng;
pub(crate) mod sampler;
pub mod shared_samples;
pub mod sort;
pub mod time;
pub(crate) mod timers;
pub mod weights;
