//! What a sampled run cannot say: the numbers that are rough, and the expectations that it cannot judge.

mod rough;
pub(crate) mod verdicts;

pub use rough::{Quantity, rough_quantities};
pub(crate) use rough::{calls_rough, notice};
