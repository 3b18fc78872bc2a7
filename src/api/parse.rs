//! Parsers for values in the syntax of scenario files and the command line.
//!
//! # Examples
//!
//! ```
//! use dynamo_sim::parse;
//!
//! assert_eq!(parse::duration("1.5s")?.as_millis(), 1500);
//! assert_eq!(parse::size("4GiB")?, 4 << 30);
//! assert_eq!(parse::count("1e6")?, 1_000_000);
//! # Ok::<(), dynamo_sim::Error>(())
//! ```

use core::time::Duration;

use dynamo_sim_data::suggestion;
use dynamo_sim_scenario::metrics::requirement;
use dynamo_sim_scenario::values::{numbers, scalars};

use super::{Error, EventKind, Property, Seeds};

/// Parses a duration such as `1500ms`.
///
/// # Errors
///
/// Returns [`Error::Input`] if the text is not a valid duration.
pub fn duration(text: &str) -> Result<Duration, Error> {
    scalars::parse_duration(text).map(|span| Duration::from_nanos(span.0)).map_err(Error::input)
}

/// Parses a number of bytes such as `4GiB`.
///
/// # Errors
///
/// Returns [`Error::Input`] if the text is not a valid size.
pub fn size(text: &str) -> Result<u64, Error> {
    scalars::parse_size(text).map(|size| size.0).map_err(Error::input)
}

/// Parses a fraction from 0 to 1, such as `0.02` or `2%`.
///
/// # Errors
///
/// Returns [`Error::Input`] if the text is not a number in that range.
pub fn share(text: &str) -> Result<f64, Error> {
    requirement::parse_fraction(text).map_err(Error::input)
}

/// Parses a whole number such as `1000000`, `1e6` or `1_000_000`.
///
/// # Errors
///
/// Returns [`Error::Input`] if the text is not a non-negative whole number that fits into a `u64`.
pub fn count(text: &str) -> Result<u64, Error> {
    numbers::parse_count(text).map_err(Error::input)
}

/// Parses a non-negative number such as `0.5`, `0,5` or `50%`.
///
/// # Errors
///
/// Returns [`Error::Input`] if the text is not such a number.
pub fn number(text: &str) -> Result<f64, Error> {
    numbers::parse_number(text).map_err(Error::input)
}

/// Parses a seed, in decimal or in hexadecimal with `0x`.
///
/// # Errors
///
/// Returns [`Error::Input`] if the text is not a non-negative whole number that fits into a `u64`.
pub fn seed(text: &str) -> Result<u64, Error> {
    numbers::parse_seed(text).map_err(Error::input)
}

/// Parses a count of seeds, or `first..last` with both ends included.
///
/// # Errors
///
/// Returns [`Error::Input`] if a number is invalid, if the count is zero, or if the range is reversed.
pub fn seeds(text: &str) -> Result<Seeds, Error> {
    numbers::parse_seeds(text).map_err(Error::input)
}

/// Parses the name of a property, such as `convergence`.
///
/// # Errors
///
/// Returns [`Error::Input`] if there is no such property.
pub fn property(name: &str) -> Result<Property, Error> {
    let names = Property::ALL.iter().map(|property| property.name());
    Property::from_name(name).ok_or_else(|| Error::input(format!("unknown property{}", suggestion(name, names))))
}

/// Parses a kind of trace event, such as `hints`.
///
/// # Errors
///
/// Returns [`Error::Input`] if there is no such kind.
pub fn event_kind(name: &str) -> Result<EventKind, Error> {
    EventKind::from_name(name).map_err(Error::input)
}
