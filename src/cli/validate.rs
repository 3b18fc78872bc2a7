//! The `validate` command: reports the errors and notices of scenario files.

use super::output::{CliError, print_data, print_message};
use super::{EXIT_OK, load};
use crate::pluralize;

/// Checks a scenario without simulating it.
pub(super) fn validate(file: &str, overrides: &[(String, String)], expand: bool) -> Result<u8, CliError> {
    let scenario = load::open(file, overrides, None)?;
    let plan = scenario.validate()?;
    if expand {
        print_data(scenario.expanded()?.as_bytes())?;
    }
    let mut idle_axes = plan.idle_axis_warnings();
    idle_axes.retain(|notice| !plan.notices().contains(notice));
    for notice in plan.notices().iter().chain(&idle_axes).chain(&plan.sample_warnings()) {
        print_message(&format!("{file}: note: {notice}"));
    }
    print_message(&format!(
        "{file}: valid, {}, {}",
        pluralize(plan.setting_count(), "setting"),
        pluralize(plan.seeds().count(), "seed")
    ));
    Ok(EXIT_OK)
}
