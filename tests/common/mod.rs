//! What tests share: running the program, temporary folders, reading files, and building runs from scenarios.

mod dice;
mod file_run;
mod files;
mod invocation;
mod messages;
mod process;
mod program;
mod released;
mod scenarios;
mod searches;

pub use dice::Dice;
pub use file_run::*;
pub use files::*;
pub use invocation::*;
pub use messages::*;
pub use process::*;
pub use program::*;
pub use released::*;
pub use scenarios::*;
pub use searches::*;
