//! What users have measured gives the right model.

mod percentiles;

use crate::common::{Folder, copy_of};

fn inputs() -> Folder {
    copy_of(&["measurements"])
}
