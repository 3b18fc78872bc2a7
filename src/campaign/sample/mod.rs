//! What a sampled run cannot say: the numbers that are rough, and the expectations that it cannot judge.

pub(crate) mod rough;
pub(crate) mod rule;
pub(crate) mod verdicts;

pub(crate) use rough::notice;
pub use rough::{Quantity, rough_quantities};
pub use rule::Basis;
