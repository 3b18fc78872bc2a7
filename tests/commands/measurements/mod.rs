//! What users have measured gives the right model.

mod delays;
mod figures;
mod histories;
mod levels;
mod percentiles;
mod reports;
mod stores;

use crate::common::{Folder, copy_of};

fn inputs() -> Folder {
    copy_of(&["measurements"])
}
