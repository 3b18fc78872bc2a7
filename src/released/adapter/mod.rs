//! The shapes in which released versions asked for runs and returned them, and the functions that have these shapes.
//!
//! Each converts its arguments, calls today's code and converts the result. Nothing else may use them: the crate's own
//! test build marks this module as deprecated, and refuses such a use.

#![allow(missing_docs, reason = "the functions that they call have the documentation")]

pub mod campaigns;
pub(crate) mod facts;
pub mod files;
pub mod runs;
pub mod searches;
