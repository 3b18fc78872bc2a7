//! Chooses what the views of a sweep show.

pub(crate) mod metrics;
