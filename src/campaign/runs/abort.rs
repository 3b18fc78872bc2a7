//! The ways in which work ends early although its input is right.

/// Why some work has no result.
#[derive(Debug)]
pub(crate) enum Abort {
    Stopped,
    Panic(String),
}
