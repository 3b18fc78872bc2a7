//! The `validate` command: reports the errors and notices of scenario files.

use super::out::{Stop, print_data, say};
use super::{HELD, load};
use crate::pluralize;

/// Checks a scenario without simulating it.
pub(super) fn validate(file: &str, overrides: &[(String, String)], expand: bool) -> Result<u8, Stop> {
    let scenario = load::open(file, overrides, None)?;
    let plan = scenario.validate()?;
    if expand {
        print_data(scenario.expanded()?.as_bytes())?;
    }
    for notice in plan.notices() {
        say(&format!("{file}: note: {notice}"));
    }
    say(&format!(
        "{file}: valid, {}, {}",
        pluralize(plan.setting_count(), "setting"),
        pluralize(plan.seeds().count(), "seed")
    ));
    Ok(HELD)
}
