//! The textual form of scenarios: JSON parsing, path lookup, hashing and navigation of the schema.

pub mod hashing;
pub(crate) mod json;
pub(crate) mod path_lookup;
pub(crate) mod schema_cursor;
