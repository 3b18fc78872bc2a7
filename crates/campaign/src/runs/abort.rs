//! Reasons for work on valid input to end early.

/// The reason why work ended without a result.
#[derive(Debug)]
pub enum Abort {
    Stopped,
    Panic(String),
}
