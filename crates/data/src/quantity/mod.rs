//! Parses numbers with units, for scenarios, options and tables.
//!
//! Any unambiguous spelling is accepted. An ambiguous one is rejected with both interpretations, and an error never
//! suggests a different quantity. Arithmetic is decimal, so there is no intermediate rounding.

mod numeral;
mod units;

use std::borrow::Cow;

pub use numeral::{DecimalMark, Numeral};
pub use units::{LowercaseB, ParsedUnit, TIME_UNITS, parse_size_unit, parse_time_unit};

use super::decimal::Decimal;
use super::input_error::InputError;
use super::text::excerpt;

pub const DURATION_SYNTAX: &str = "a number with the unit ns, us, ms, s, min, h or d, such as \"5ms\"";
pub const RATE_SYNTAX: &str = "a number per us, ms, s, min, h or d, such as \"2000/s\"";
pub const SIZE_SYNTAX: &str = "a number with the unit B, kB, MB, GB, TB, KiB, MiB, GiB or TiB, such as \"4kB\"";
pub const THROUGHPUT_SYNTAX: &str = "a size per second, such as \"10MB/s\" or \"1Gbit/s\"";

/// Words that a rate may use for the events that it counts.
const EVENT_WORDS: [&str; 11] =
    ["", "op", "ops", "operations", "req", "reqs", "requests", "queries", "events", "reads", "writes"];

/// An error from parsing a quantity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QuantityError {
    /// The text has these two possible interpretations.
    Ambiguous([String; 2]),
    /// The text is a number without a unit.
    MissingUnit,
    UnknownUnit,
    Negative,
    NotANumber,
}

impl QuantityError {
    /// Builds the user-facing error for text that should be a `kind`, such as a duration.
    pub fn to_input_error(&self, text: &str, kind: &str, allowed: &str) -> InputError {
        let reason = match self {
            QuantityError::Ambiguous(readings) => return InputError::ambiguous(excerpt(text), readings.clone()),
            QuantityError::MissingUnit => format!("a {kind} needs a unit"),
            QuantityError::UnknownUnit => "unknown unit".into(),
            QuantityError::Negative => format!("a {kind} must not be negative"),
            QuantityError::NotANumber => format!("invalid {kind}"),
        };
        InputError::new(reason).got(excerpt(text)).allowed(allowed)
    }
}

/// The context needed to parse a quantity, such as the unit from a column heading.
#[derive(Clone, Copy, Debug, Default)]
pub struct ParseContext {
    pub decimal_mark: DecimalMark,
    /// The nanoseconds or bytes per unit, for a number written without a unit.
    pub default_unit: Option<Decimal>,
    /// Whether the text is a measurement, which a program may have printed from a float.
    pub is_measured: bool,
}

/// The physical dimension of a quantity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dimension {
    Time,
    Size,
}

impl Dimension {
    /// Parses a quantity into nanoseconds or bytes.
    pub fn parse(self, text: &str, context: ParseContext) -> Result<Decimal, QuantityError> {
        let text = normalize_ascii(text);
        match self {
            Dimension::Time => parse_duration(&text, context),
            Dimension::Size => parse_with_unit(&text, context, |word| parse_size_unit(word, LowercaseB::Ambiguous)),
        }
    }

    /// Builds the user-facing error for text that [`Dimension::parse`] rejected.
    pub fn to_input_error(self, error: &QuantityError, text: &str) -> InputError {
        match self {
            Dimension::Time => error.to_input_error(text, "duration", DURATION_SYNTAX),
            Dimension::Size => error.to_input_error(text, "size", SIZE_SYNTAX),
        }
    }
}

/// Trims the text, and replaces typographic and full-width characters with their ASCII equivalents.
pub fn normalize_ascii(text: &str) -> Cow<'_, str> {
    let text = text.trim();
    if text.is_ascii() {
        return text.into();
    }
    text.chars().map(normalize_char).collect::<String>().into()
}

fn normalize_char(c: char) -> char {
    match c {
        '\u{ff01}'..='\u{ff5e}' => char::from((u32::from(c) - 0xfee0) as u8),
        // The micro sign, and the Greek mu in both cases.
        '\u{b5}' | '\u{3bc}' | '\u{39c}' => 'u',
        '−' => '-',
        '’' => '\'',
        c if c.is_whitespace() => ' ',
        c => c,
    }
}

/// Parses the leading number, and returns it with the remaining text.
fn parse_leading_number(text: &str, context: ParseContext) -> Result<(Decimal, &str), QuantityError> {
    let (numeral, rest) = Numeral::parse_prefix(text).ok_or(QuantityError::NotANumber)?;
    let value = if context.is_measured {
        numeral.shortest_value(context.decimal_mark)
    } else {
        numeral.value(context.decimal_mark)
    };
    let value = value.map_err(|readings| QuantityError::Ambiguous(readings.map(|number| format!("{number}{rest}"))))?;
    if numeral.is_negative && !(context.is_measured && value.digits == 0) {
        return Err(QuantityError::Negative);
    }
    Ok((value, rest))
}

/// Parses a unitless number or a percentage.
pub fn parse_number(text: &str, context: ParseContext) -> Result<Decimal, QuantityError> {
    match parse_leading_number(&normalize_ascii(text), context)? {
        (number, "") => Ok(number),
        (number, "%") => Ok(number.shifted(-2)),
        _ => Err(QuantityError::NotANumber),
    }
}

/// Parses an integer in any notation: `1000000`, `1e6`, `1_000_000`, `20.0`. `mark` disambiguates `1,000` and `1.000`.
pub fn parse_count<T: TryFrom<u128>>(text: &str, mark: DecimalMark) -> Result<T, QuantityError> {
    // Fast path: traces contain millions of plain integers.
    let whole = match text.parse::<u64>() {
        Ok(plain) => Some(plain.into()),
        Err(_) => {
            let number = parse_number(text, ParseContext { decimal_mark: mark, ..ParseContext::default() })?;
            if text.contains('%') { None } else { number.times(1).ok() }
        }
    };
    whole.and_then(|whole| T::try_from(whole).ok()).ok_or(QuantityError::NotANumber)
}

/// Parses an integer when the decimal mark is unknown, so `1.000` is rejected.
pub fn parse_unambiguous_count<T: TryFrom<u128>>(text: &str) -> Option<T> {
    parse_count(text, DecimalMark::Mixed).ok()
}

fn parse_with_unit(
    text: &str,
    context: ParseContext,
    unit: impl Fn(&str) -> ParsedUnit,
) -> Result<Decimal, QuantityError> {
    let (number, word) = parse_leading_number(text, context)?;
    if word.is_empty() {
        // Zero is the same in every unit.
        return context
            .default_unit
            .map(|unit| number.product(unit))
            .or((number.digits == 0).then_some(number))
            .ok_or(QuantityError::MissingUnit);
    }
    match unit(word) {
        ParsedUnit::Known(unit) => Ok(number.product(unit)),
        ParsedUnit::Ambiguous(units) => {
            let amount = text[..text.len() - word.len()].trim_end();
            Err(QuantityError::Ambiguous(units.map(|unit| format!("{amount}{unit}"))))
        }
        ParsedUnit::Unknown => Err(QuantityError::UnknownUnit),
    }
}

/// Parses a simple or compound duration: `1h 30min`, `1m30s`, `00:01:30`, `2 days 00:01:30`.
fn parse_duration(text: &str, context: ParseContext) -> Result<Decimal, QuantityError> {
    parse_with_unit(text, context, parse_time_unit).or_else(|error| match error {
        QuantityError::UnknownUnit => parse_compound_duration(text).unwrap_or(Err(error)),
        error => Err(error),
    })
}

fn parse_compound_duration(mut text: &str) -> Option<Result<Decimal, QuantityError>> {
    if let Some((first, second)) = text.split_once(':')
        && [first, second].iter().all(|part| part.parse::<u8>().is_ok())
    {
        return Some(Err(QuantityError::Ambiguous([format!("{first}h{second}min"), format!("{first}min{second}s")])));
    }
    let mut sum = Decimal::whole(0);
    let mut previous_unit = u128::MAX;
    while !text.is_empty() {
        if let Some(clock) = clock(text)
            && previous_unit >= TIME_UNITS[6].0
        {
            return Some(Ok(sum.sum(clock)));
        }
        let (number, rest) = parse_leading_number(text, ParseContext::default()).ok()?;
        let (word, rest) = rest.split_at(rest.bytes().take_while(u8::is_ascii_alphabetic).count());
        // Next to other units, `m` can only be minutes.
        let ParsedUnit::Known(unit) = parse_time_unit(if word == "m" { "min" } else { word }) else { return None };
        (unit.digits < previous_unit).then_some(())?;
        sum = sum.sum(number.product(unit));
        previous_unit = unit.digits;
        text = rest.trim_start_matches([' ', ',']);
        if !text.chars().next().is_none_or(|next| next.is_ascii_digit()) {
            return None;
        }
    }
    Some(Ok(sum))
}

/// Parses `h:mm:ss`, with optional fractional seconds, into nanoseconds.
fn clock(text: &str) -> Option<Decimal> {
    let (hours, rest) = text.split_once(':')?;
    let (minutes, seconds) = rest.split_once(':')?;
    let minutes =
        u128::from(hours.parse::<u32>().ok()?) * 60 + u128::from(minutes.parse::<u8>().ok().filter(|m| *m < 60)?);
    let mark = if seconds.contains(',') { DecimalMark::Comma } else { DecimalMark::Point };
    let (seconds, _) = parse_leading_number(seconds, ParseContext { decimal_mark: mark, ..ParseContext::default() })
        .ok()
        .filter(|(_, rest)| rest.is_empty())?;
    if seconds.floor() >= 60 {
        return None;
    }
    Some(Decimal::whole(minutes * 60).sum(seconds).shifted(9))
}

/// Splits `10MB/s` and `10 MB per second` into the amount and the unit of time in nanoseconds.
fn split_per_time(text: &str) -> Result<(&str, u128), QuantityError> {
    let (amount, time) = text.split_once('/').or_else(|| text.split_once(" per ")).ok_or(QuantityError::NotANumber)?;
    match parse_time_unit(time.trim()) {
        ParsedUnit::Known(unit) => Ok((amount.trim_end(), unit.digits)),
        ParsedUnit::Ambiguous(units) => Err(QuantityError::Ambiguous(units.map(|unit| format!("{amount}/{unit}")))),
        ParsedUnit::Unknown => Err(QuantityError::UnknownUnit),
    }
}

/// Returns a function that appends `rest` to both readings of an ambiguous amount.
fn append_to_readings(rest: &str) -> impl Fn(QuantityError) -> QuantityError {
    move |error| match error {
        QuantityError::Ambiguous(readings) => QuantityError::Ambiguous(readings.map(|reading| reading + rest)),
        error => error,
    }
}

/// Parses a rate into a number of events and the period in nanoseconds.
pub fn parse_rate(text: &str) -> Result<(Decimal, u128), QuantityError> {
    let text = normalize_ascii(text);
    let lower = text.to_ascii_lowercase();
    let abbreviated = ["rps", "qps", "tps", "iops", "hz"].iter().find_map(|unit| lower.strip_suffix(unit));
    let (amount, period) =
        abbreviated.map_or_else(|| split_per_time(&text), |amount| Ok((&text[..amount.len()], TIME_UNITS[3].0)))?;
    let (number, word) =
        parse_leading_number(amount, ParseContext::default()).map_err(append_to_readings(&text[amount.len()..]))?;
    let prefixed = [('k', 3), ('K', 3), ('M', 6)]
        .into_iter()
        .find_map(|(prefix, power)| Some((word.strip_prefix(prefix)?, power)));
    let (counted, power) = prefixed.unwrap_or((word, 0));
    let is_known = EVENT_WORDS.iter().any(|known| known.eq_ignore_ascii_case(counted.trim())) && period > 1;
    if is_known { Ok((number.shifted(power), period)) } else { Err(QuantityError::UnknownUnit) }
}

/// Parses a throughput into a number of bytes and the period in nanoseconds.
pub fn parse_throughput(text: &str) -> Result<(Decimal, u128), QuantityError> {
    let text = normalize_ascii(text);
    // `mbps` is megabits in every letter case; only `MBps` is megabytes, and `MBPS` could be either.
    let spelled_out = [("bps", "bit/s"), ("Bps", "B/s")]
        .iter()
        .find_map(|(short, long)| Some(text.strip_suffix(short)?.to_string() + long));
    let text =
        spelled_out.or_else(|| Some(text.strip_suffix("BPS")?.to_ascii_lowercase() + "b/s")).map_or(text, Cow::Owned);
    let (amount, period) = split_per_time(&text)?;
    let bytes = parse_with_unit(amount, ParseContext::default(), |word| parse_size_unit(word, LowercaseB::Bits));
    Ok((bytes.map_err(append_to_readings(&text[amount.len()..]))?, period))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_all_parse_to(spellings: &str, expected: u128, read: impl Fn(&str) -> Result<Decimal, QuantityError>) {
        for text in spellings.split('|') {
            assert_eq!(read(text).map(|amount| amount.times(1)), Ok(Ok(expected)), "{text}");
        }
    }

    fn time(text: &str) -> Result<Decimal, QuantityError> {
        Dimension::Time.parse(text, ParseContext::default())
    }

    fn size(text: &str) -> Result<Decimal, QuantityError> {
        Dimension::Size.parse(text, ParseContext::default())
    }

    fn per_second(
        read: fn(&str) -> Result<(Decimal, u128), QuantityError>,
    ) -> impl Fn(&str) -> Result<Decimal, QuantityError> {
        move |text| read(text).map(|(amount, period)| Decimal::whole(amount.shifted(9).floor() / period))
    }

    #[test]
    fn equivalent_spellings_parse_equally() {
        assert_all_parse_to(
            "500us|500µs|500 μs|500\u{a0}US|0,5ms|.5 msec|5e-4s|５００ｕｓ|500 microseconds",
            500_000,
            time,
        );
        assert_all_parse_to(
            "90s|1.5min|1m30s|1 min 30 sec|0:01:30|0 days 00:01:30.000|90 Seconds",
            90_000_000_000,
            time,
        );
        assert_all_parse_to("0|0.0|0s", 0, time);
        assert_all_parse_to("2kB|2KB|2 kB|2000B|2000 bytes|2e3B|16kbit|2 kilobytes|0.002MB", 2_000, size);
        assert_all_parse_to("2KiB|2kib|2Ki|2 kibibytes", 2_048, size);
        assert_all_parse_to("1TB|1000GB", 1_000_000_000_000, size);
        assert_all_parse_to(
            "2000/s|2e3/s|2000 / sec|2k/s|2/ms|2000 ops/s|2000rps|2 kHz|120000 per minute",
            2_000,
            per_second(parse_rate),
        );
        let link = "12.5MB/s|100Mb/s|100 Mbit/s|100Mbps|100mbps|0.1Gb/s|12.5MBps|750MB/min";
        assert_all_parse_to(link, 12_500_000, per_second(parse_throughput));
    }

    #[test]
    fn ambiguous_input_reports_both_interpretations() {
        let both = |left: &str, right: &str| Some(QuantityError::Ambiguous([left.into(), right.into()]));
        assert_eq!(time("5m").err(), both("5ms", "5min"));
        assert_eq!(time("1,500 ms").err(), both("1500ms", "1.5ms"));
        assert_eq!(time("1:30").err(), both("1h30min", "1min30s"));
        assert_eq!(size("7G").err(), both("7GB", "7GiB"));
        assert_eq!(size("4k").err(), both("4kB", "4KiB"));
        assert_eq!(size("10mb").err(), both("10MB", "10Mbit"));
        assert_eq!(size("10Mb").err(), both("10MB", "10Mbit"));
        assert_eq!(parse_throughput("10mb/s").err(), both("10MB/s", "10Mbit/s"));
        assert_eq!(parse_throughput("10MBPS").err(), both("10MB/s", "10Mbit/s"));
        assert_eq!(parse_rate("5/m").err(), both("5/ms", "5/min"));
        assert_eq!(parse_rate("1,500/s").err(), both("1500/s", "1.5/s"));
    }

    #[test]
    fn parses_counts_in_any_notation() {
        for text in "20000000|2.0E7|2e+07|20000000.00|20_000_000|20,000,000|20.000.000| 20 000 000".split('|') {
            assert_eq!(parse_unambiguous_count(text), Some(20_000_000_u32), "{text}");
        }
        for text in ["1.5", "-1", "100%", "1.000", "1,000", "5e9", "1e999", "3ms", ""] {
            assert_eq!(parse_unambiguous_count::<u32>(text), None, "{text}");
        }
    }

    #[test]
    fn rejects_invalid_quantities() {
        for text in ["5ps", "5y", "5s5s", "1s 5min", "1min 5", "1min-5s", "0:61:00", "5kB", "5 ms ms"] {
            assert_eq!(time(text), Err(QuantityError::UnknownUnit), "{text}");
        }
        assert_eq!(
            [time("5"), time("-5s"), time("ms")],
            [QuantityError::MissingUnit, QuantityError::Negative, QuantityError::NotANumber].map(Err)
        );
        assert_eq!(
            (size("5ms"), parse_rate("5MB/s").err()),
            (Err(QuantityError::UnknownUnit), Some(QuantityError::UnknownUnit))
        );
    }
}
