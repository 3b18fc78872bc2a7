//! Expands the short forms and alternative spellings that scenario files may use.
//!
//! `normalize` uses the schema to normalise letter case and short forms before decoding. Overrides and `extends`
//! resolve `aliases` first, because they match fields by name.

pub(crate) mod aliases;
pub(crate) mod normalize;
pub(crate) mod short_forms;
