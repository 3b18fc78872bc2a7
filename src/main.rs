//! The `dynamo-sim` executable. All logic is in the library.

use std::process::ExitCode;

fn main() -> ExitCode {
    dynamo_sim::cli::main()
}
