//! The `list` command: prints the available scenarios, metrics or coverage points with one-line descriptions.

use std::path::Path;

use super::output::{CliError, print_data};
use crate::{Listing, Scenario, escape_data};

/// Lists the scenarios in `directory`. It defaults to `scenarios`, or to the examples if that does not exist.
pub(super) fn list(directory: Option<&str>) -> Result<u8, CliError> {
    match directory.or(Some("scenarios").filter(|default| Path::new(default).is_dir())) {
        Some(directory) => print(&Scenario::list_with(directory, super::load::policies())?),
        None => print(&Scenario::list_examples()),
    }
}

/// Prints the metrics by topic.
pub(super) fn list_metrics() -> Result<u8, CliError> {
    let mut sections = Vec::new();
    for (heading, listings) in crate::metrics_by_topic() {
        let entries: String = format_listings(&listings).split_inclusive('\n').flat_map(|line| ["  ", line]).collect();
        sections.push(format!("{heading}\n{entries}"));
    }
    sections.push(
        "`--show` and `plot --y` accept a metric name, or one of the first six headings to select its main metrics.\n"
            .into(),
    );
    sections.push("They also accept `tail`, which breaks latency down into queues, network and timeouts.\n".into());
    print_data(sections.join("\n").as_bytes())
}

/// Prints one line per listing.
pub(super) fn print(listings: &[Listing]) -> Result<u8, CliError> {
    print_data(format_listings(listings).as_bytes())
}

/// Formats the listings as aligned lines of name and description.
pub(super) fn format_listings(listings: &[Listing]) -> String {
    let width = listings.iter().map(|listing| listing.name.chars().count()).max().unwrap_or(0);
    let format_line =
        |Listing { name, about }: &Listing| format!("{name:width$}  {about}").trim_end().to_string() + "\n";
    escape_data(&listings.iter().map(format_line).collect::<String>())
}
