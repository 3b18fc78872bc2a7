//! Formats scenarios for people: as readable JSON, and as descriptions of script steps.

pub(crate) mod pretty_print;
pub(crate) mod step_descriptions;
