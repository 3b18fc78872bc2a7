//! Navigates the JSON Schema of scenario files, and builds the version published for editors.

pub(super) mod cursor;
pub(super) mod published;
