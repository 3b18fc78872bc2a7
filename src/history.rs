//! Parses, checks and exports operation histories in the native, Jepsen and Porcupine formats. Performs no file I/O.
//!
//! See `docs/reference/histories.md` for the formats and how each represents failed operations.

pub(crate) mod edn_export;
pub mod log;

pub(crate) use dynamo_sim_data::history::MAX_BYTES;
#[doc(inline)]
pub use dynamo_sim_data::history::{
    Call, Effect, Failure, Format, History, Object, OperationRecord, Problems, detect, export, judge, parse, show,
};

/// Consistency checkers for operation histories: linearizability, and regularity of registers.
///
/// A history is a list of operations with their invocation and return times. Check each key's operations separately: a
/// history is linearizable if and only if each key's is.
pub mod linear {
    #[doc(inline)]
    pub use dynamo_sim_core::check::linear::*;
}
