//! The whole command line with two placement policies: copysets and rendezvous hashing.

mod policies;

fn main() -> std::process::ExitCode {
    policies::policies().main()
}
