//! Tests for `history`, which checks histories recorded by other tools.

mod encodings;
mod failed_operations;
mod foreign_formats;
