//! Parses, checks and exports histories of operations, in this program's format and those of Jepsen and Porcupine.
//! Nothing here opens a file.
//!
//! `docs/reference/histories.md` describes the formats and what each says of operations that failed.

pub mod log;
pub(crate) mod with_faults;

pub(crate) use dynamo_sim_data::history::MAX_BYTES;
#[doc(inline)]
pub use dynamo_sim_data::history::{
    Call, Effect, Failure, Format, History, Object, OperationRecord, Problems, detect, export, judge, parse, show,
};

#[doc(inline)]
pub use crate::check::linear;
#[doc(hidden)]
pub use crate::released::history::*;
