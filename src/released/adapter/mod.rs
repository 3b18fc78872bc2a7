//! The types that released versions used for runs and charts, and the functions whose signatures use them.
//!
//! Each function converts its arguments, calls the current code and converts the result. Other code must not use them:
//! the crate's test build marks this module as deprecated and rejects any such use.

#![allow(missing_docs, reason = "the functions that they call have the documentation")]

pub mod campaigns;
pub(crate) mod facts;
pub mod figures;
pub mod files;
pub mod key_histories;
pub mod runs;
pub mod searches;
