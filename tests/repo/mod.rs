//! The rules of the repository itself: layers, words, and a manual that is true.

mod circles;
mod layers;
mod names;
mod readme;
mod words;
