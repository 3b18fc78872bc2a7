//! Tests the repository's own rules: module layering, naming and wording, and the accuracy of the manual.

mod import_cycles;
mod imports;
mod layers;
mod manual;
mod names;
mod wording;
