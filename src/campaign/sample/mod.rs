//! What a sampled run cannot say: the numbers that are rough, and the expectations that it cannot judge.

mod rough;
pub(crate) mod verdicts;

pub(crate) use rough::notice;
pub use rough::{Quantity, rough_quantities};
