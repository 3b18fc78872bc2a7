//! `history`: reading the histories that other tools have recorded.

mod encodings;
mod failed_operations;
mod foreign_formats;
