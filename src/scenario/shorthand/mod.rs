//! Expands the short forms and alternative spellings that scenario files may use.

pub(crate) mod normalize;
pub(crate) mod short_forms;
