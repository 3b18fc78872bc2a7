//! Formats scenarios for people: as readable JSON, and as descriptions of script steps.

pub mod pretty_print;
pub mod step_descriptions;
