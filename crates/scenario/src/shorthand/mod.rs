//! Expands the short forms and alternative spellings that scenario files may use.
//!
//! `normalize` uses the schema to normalise letter case and short forms before decoding, so no other code handles them.

pub(crate) mod aliases;
pub(crate) mod normalize;
pub(crate) mod short_forms;
