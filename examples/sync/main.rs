//! The whole command line with two set reconciliation policies and one for choosing peers.

mod policies;

fn main() -> std::process::ExitCode {
    policies::policies().main()
}
