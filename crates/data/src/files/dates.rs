//! Parses timestamps in the formats that logs, databases and spreadsheets use.

use chrono::{FixedOffset, NaiveDate, NaiveTime};

use crate::input_error::InputError;
use crate::text::excerpt;

const DATE_FORMATS: [&str; 7] = ["%Y-%m-%d", "%Y/%m/%d", "%d.%m.%Y", "%d/%b/%Y", "%d-%b-%Y", "%d %B %Y", "%B %d, %Y"];
const TIME_FORMATS: [&str; 4] = ["%I:%M:%S%.f %p", "%I:%M %p", "%H:%M:%S%.f", "%H:%M"];

/// Whether the day or the month comes first in a date such as `05/01/2026`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DateOrder {
    DayFirst,
    MonthFirst,
    Unknown,
}

impl DateOrder {
    /// Infers the order that fits all these cells. If all cells have the same date, the order does not matter.
    pub(super) fn infer(cells: impl Iterator<Item = String>) -> DateOrder {
        let mut first = None;
        let mut is_single_day = true;
        for cell in cells {
            let [day_first, month_first] = [DateOrder::DayFirst, DateOrder::MonthFirst].map(|order| order.split(&cell));
            match (day_first, month_first) {
                (Some((date, _)), Some(_)) => is_single_day &= *first.get_or_insert(date) == date,
                (Some(_), None) => return DateOrder::DayFirst,
                (None, Some(_)) => return DateOrder::MonthFirst,
                (None, None) => break,
            }
        }
        if is_single_day { DateOrder::DayFirst } else { DateOrder::Unknown }
    }

    fn split(self, text: &str) -> Option<(NaiveDate, &str)> {
        split_date(text, if self == DateOrder::MonthFirst { "%m/%d/%Y" } else { "%d/%m/%Y" })
    }
}

/// Splits off a leading date. Requires a four-digit year, because `01/05/26` would otherwise parse as the year 1.
fn split_date<'a>(text: &'a str, format: &str) -> Option<(NaiveDate, &'a str)> {
    NaiveDate::parse_and_remainder(text, format).ok().filter(|(date, _)| chrono::Datelike::year(date) >= 1000)
}

/// Parses a timestamp into nanoseconds since the Unix epoch, assuming UTC if it has no offset. Returns `None` if the
/// text does not begin with a date.
pub(super) fn parse_timestamp(text: &str, order: DateOrder) -> Option<Result<u64, InputError>> {
    let (date, rest) = match order.split(text) {
        Some(_) if order == DateOrder::Unknown => {
            let reason =
                format!("date {} is ambiguous, because either the day or the month may come first", excerpt(text));
            return Some(Err(InputError::new(reason).hint("write dates in the form 2026-05-31")));
        }
        Some(split) => split,
        None => DATE_FORMATS.iter().find_map(|format| split_date(text, format))?,
    };
    let time = rest.trim_start_matches(['T', 't', ' ', ':', ',', '_']).replace(',', ".");
    let ns = parse_time_and_offset(&time)
        .and_then(|(time, offset)| date.and_time(time).and_local_timezone(offset).single()?.timestamp_nanos_opt());
    let error = || {
        InputError::new("invalid timestamp")
            .got(excerpt(text))
            .allowed("a time in 1970 or later, such as 2026-05-31T10:00:00.250+02:00")
    };
    Some(ns.and_then(|ns| u64::try_from(ns).ok()).ok_or_else(error))
}

fn parse_time_and_offset(text: &str) -> Option<(NaiveTime, FixedOffset)> {
    // Spreadsheets leave out the time at midnight.
    let midnight = text.is_empty().then_some((NaiveTime::MIN, ""));
    let (time, zone) = midnight
        .or_else(|| TIME_FORMATS.iter().find_map(|format| NaiveTime::parse_and_remainder(text, format).ok()))?;
    let offset =
        match zone.trim_start().trim_start_matches(['Z', 'z']).trim_start_matches("UTC").trim_start_matches("GMT") {
            "" => FixedOffset::east_opt(0),
            hours if hours.len() == 3 => format!("{hours}00").parse().ok(),
            offset => offset.parse().ok(),
        };
    Some((time, offset?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_common_timestamp_formats() {
        let spellings = "2026-05-01T10:00:00.25Z|2026-05-01 10:00:00,250|2026-05-01T15:30:00.250+05:30|2026-05-01 12:00:00.25+02|\
            2026-05-01 06:00:00.25 -0400|2026/05/01 10:00:00.25 UTC|01.05.2026 10:00:00,25|01/May/2026:10:00:00.25 +0000|\
            1 May 2026 10:00:00.25|May 1, 2026 10:00:00.25 AM|1/5/2026 10:00:00.25";
        for text in spellings.split('|') {
            assert_eq!(parse_timestamp(text, DateOrder::DayFirst), Some(Ok(1_777_629_600_250_000_000)), "{text}");
        }
        assert!(parse_timestamp("2026-05-01 10:00:00 CEST", DateOrder::DayFirst).is_some_and(|result| result.is_err()));
        assert_eq!(parse_timestamp("5ms", DateOrder::DayFirst), None);
    }

    #[test]
    fn infers_date_order_from_all_cells() {
        let order = |dates: [&str; 2]| DateOrder::infer(dates.into_iter().map(String::from));
        assert_eq!(order(["5/12/2026 23:59", "5/13/2026 0:00"]), DateOrder::MonthFirst);
        assert_eq!(order(["12/5/2026 23:59", "13/5/2026 0:00"]), DateOrder::DayFirst);
        assert_eq!(order(["5/1/2026 23:59", "5/2/2026 0:00"]), DateOrder::Unknown);
        assert!(parse_timestamp("5/1/2026 23:59", DateOrder::Unknown).is_some_and(|result| result.is_err()));
    }
}
