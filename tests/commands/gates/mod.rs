//! In CI, a healthy project is green and a broken one is red.

mod comparisons;
mod doubts;
mod endings;
mod generated_tests;
mod harmful_edits;
mod project;
mod questions;
mod regression_tests;
mod required;
mod stories;
mod uneventful;

use crate::common::{Folder, copy_of};

fn inputs() -> Folder {
    copy_of(&["gates"])
}
