//! The rules of the repository itself: layers, words, and a manual that is true.

mod import_cycles;
mod layers;
mod manual;
mod names;
mod wording;
