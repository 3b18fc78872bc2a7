//! Shared test helpers for running the program, creating temporary folders, reading files and loading scenarios.

pub mod advice;
pub mod data_files;
mod file_run;
mod files;
mod invocation;
mod messages;
mod process;
mod program;
mod random;
mod released;
mod scenarios;
mod search_size;

pub use file_run::*;
pub use files::*;
pub use invocation::*;
pub use messages::*;
pub use process::*;
pub use program::*;
pub use random::TestRng;
pub use released::*;
pub use scenarios::*;
pub use search_size::*;
