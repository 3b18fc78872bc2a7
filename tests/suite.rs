//! All integration tests except the mutant tests, in one binary so that it is built once and keeps all cores busy.
//!
//! `cargo test drill::` runs the tests of one module.

#![allow(unreachable_pub, reason = "a test program exports nothing")]

mod api;
mod checker;
mod cli;
mod commands;
mod common;
mod compat;
mod data_files;
mod expectations;
mod html;
mod protocol;
mod repo;
mod results;
mod scenario;
mod terminal;
mod validation;
