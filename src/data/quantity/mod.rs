//! The one reader of numbers with units, for scenarios, options and tables.
//!
//! Every spelling with one meaning is read. One with two meanings is refused with both, and a message never suggests
//! another quantity. Arithmetic is decimal, so nothing is rounded on the way.

mod numeral;
mod units;

use std::borrow::Cow;

pub use numeral::{DecimalMark, Numeral};
pub use units::{SmallB, TIME_UNITS, Unit, of_size, of_time};

use super::decimal::Decimal;
use super::input_error::InputError;
use super::text::excerpt;

pub const DURATION: &str = "a decimal and a unit ns us ms s min h d, like \"5ms\"";
pub const RATE: &str = "a decimal, / and a unit us ms s min h d, like \"2000/s\"";
pub const SIZE: &str = "a decimal and a unit B kB MB GB TB KiB MiB GiB TiB, like \"4kB\"";
pub const THROUGHPUT: &str = "a size per second, like \"10MB/s\" or \"1Gbit/s\"";

/// Words that a rate may use for the events that it counts.
const EVENTS: [&str; 11] =
    ["", "op", "ops", "operations", "req", "reqs", "requests", "queries", "events", "reads", "writes"];

/// Why a text is not a quantity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The text has these two readings.
    Ambiguous([String; 2]),
    /// The text is a number without a unit.
    NoUnit,
    UnknownUnit,
    Negative,
    NotANumber,
}

impl Refusal {
    /// The error for a text that should be a `kind`, such as a duration.
    pub fn error(&self, text: &str, kind: &str, allowed: &str) -> InputError {
        let what = match self {
            Refusal::Ambiguous(readings) => return InputError::ambiguous(excerpt(text), readings.clone()),
            Refusal::NoUnit => format!("a {kind} needs a unit"),
            Refusal::UnknownUnit => "unknown unit".into(),
            Refusal::Negative => format!("a {kind} has no sign"),
            Refusal::NotANumber => format!("not a {kind}"),
        };
        InputError::new(what).got(excerpt(text)).allowed(allowed)
    }
}

/// The information from around a text, such as a column heading, that is needed to parse it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Context {
    pub mark: DecimalMark,
    /// The nanoseconds or bytes per unit, for a number written without a unit.
    pub unit: Option<Decimal>,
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
    /// The amount in nanoseconds or bytes.
    pub fn read(self, text: &str, context: Context) -> Result<Decimal, Refusal> {
        let text = ascii(text);
        match self {
            Dimension::Time => duration(&text, context),
            Dimension::Size => with_unit(&text, context, |word| of_size(word, SmallB::Ambiguous)),
        }
    }

    /// The error for a text that [`Dimension::read`] has refused.
    pub fn error(self, refusal: &Refusal, text: &str) -> InputError {
        match self {
            Dimension::Time => refusal.error(text, "duration", DURATION),
            Dimension::Size => refusal.error(text, "size", SIZE),
        }
    }
}

/// The trimmed text with plain characters in place of typographic and full-width ones.
pub fn ascii(text: &str) -> Cow<'_, str> {
    let text = text.trim();
    if text.is_ascii() {
        return text.into();
    }
    text.chars().map(plain_character).collect::<String>().into()
}

fn plain_character(c: char) -> char {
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

/// The leading number of a text, and the rest.
fn leading(text: &str, context: Context) -> Result<(Decimal, &str), Refusal> {
    let (numeral, rest) = Numeral::split(text).ok_or(Refusal::NotANumber)?;
    let value = if context.is_measured { numeral.measured_value(context.mark) } else { numeral.value(context.mark) };
    let value = value.map_err(|readings| Refusal::Ambiguous(readings.map(|number| format!("{number}{rest}"))))?;
    if numeral.is_negative && !(context.is_measured && value.digits == 0) {
        return Err(Refusal::Negative);
    }
    Ok((value, rest))
}

/// A number without a unit, or a percentage.
pub fn number(text: &str, context: Context) -> Result<Decimal, Refusal> {
    match leading(&ascii(text), context)? {
        (number, "") => Ok(number),
        (number, "%") => Ok(number.shifted(-2)),
        _ => Err(Refusal::NotANumber),
    }
}

/// A whole number in any spelling: `1000000`, `1e6`, `1_000_000`, `20.0`. The mark decides what `1,000` and `1.000` mean.
pub fn count<T: TryFrom<u128>>(text: &str, mark: DecimalMark) -> Result<T, Refusal> {
    // Traces have millions of plain ones.
    let whole = match text.parse::<u64>() {
        Ok(plain) => Some(plain.into()),
        Err(_) => {
            let number = number(text, Context { mark, ..Context::default() })?;
            if text.contains('%') { None } else { number.times(1).ok() }
        }
    };
    whole.and_then(|whole| T::try_from(whole).ok()).ok_or(Refusal::NotANumber)
}

/// A count in a file that does not show its decimal mark, so `1.000` is none.
pub fn unambiguous_count<T: TryFrom<u128>>(text: &str) -> Option<T> {
    count(text, DecimalMark::Mixed).ok()
}

fn with_unit(text: &str, context: Context, unit: impl Fn(&str) -> Unit) -> Result<Decimal, Refusal> {
    let (number, word) = leading(text, context)?;
    if word.is_empty() {
        // Zero is the same in every unit.
        return context
            .unit
            .map(|unit| number.product(unit))
            .or((number.digits == 0).then_some(number))
            .ok_or(Refusal::NoUnit);
    }
    match unit(word) {
        Unit::Known(unit) => Ok(number.product(unit)),
        Unit::Ambiguous(units) => {
            let amount = text[..text.len() - word.len()].trim_end();
            Err(Refusal::Ambiguous(units.map(|unit| format!("{amount}{unit}"))))
        }
        Unit::Unknown => Err(Refusal::UnknownUnit),
    }
}

/// One number with its unit, or several parts: `1h 30min`, `1m30s`, `00:01:30`, `2 days 00:01:30`.
fn duration(text: &str, context: Context) -> Result<Decimal, Refusal> {
    with_unit(text, context, of_time).or_else(|refusal| match refusal {
        Refusal::UnknownUnit => compound(text).unwrap_or(Err(refusal)),
        refusal => Err(refusal),
    })
}

fn compound(mut text: &str) -> Option<Result<Decimal, Refusal>> {
    if let Some((first, second)) = text.split_once(':')
        && [first, second].iter().all(|part| part.parse::<u8>().is_ok())
    {
        return Some(Err(Refusal::Ambiguous([format!("{first}h{second}min"), format!("{first}min{second}s")])));
    }
    let mut sum = Decimal::whole(0);
    let mut larger = u128::MAX;
    while !text.is_empty() {
        if let Some(clock) = clock(text)
            && larger >= TIME_UNITS[6].0
        {
            return Some(Ok(sum.sum(clock)));
        }
        let (number, rest) = leading(text, Context::default()).ok()?;
        let (word, rest) = rest.split_at(rest.bytes().take_while(u8::is_ascii_alphabetic).count());
        // Next to other units, `m` can only be minutes.
        let Unit::Known(unit) = of_time(if word == "m" { "min" } else { word }) else { return None };
        (unit.digits < larger).then_some(())?;
        sum = sum.sum(number.product(unit));
        larger = unit.digits;
        text = rest.trim_start_matches([' ', ',']);
        if !text.chars().next().is_none_or(|next| next.is_ascii_digit()) {
            return None;
        }
    }
    Some(Ok(sum))
}

/// `h:mm:ss`, with a fraction of a second or without.
fn clock(text: &str) -> Option<Decimal> {
    let (hours, rest) = text.split_once(':')?;
    let (minutes, seconds) = rest.split_once(':')?;
    let minutes =
        u128::from(hours.parse::<u32>().ok()?) * 60 + u128::from(minutes.parse::<u8>().ok().filter(|m| *m < 60)?);
    let mark = if seconds.contains(',') { DecimalMark::Comma } else { DecimalMark::Point };
    let (seconds, _) =
        leading(seconds, Context { mark, ..Context::default() }).ok().filter(|(_, rest)| rest.is_empty())?;
    if seconds.floor() >= 60 {
        return None;
    }
    Some(Decimal::whole(minutes * 60).sum(seconds).shifted(9))
}

/// Splits `10MB/s` and `10 MB per second` into the amount and the unit of time in nanoseconds.
fn per_time(text: &str) -> Result<(&str, u128), Refusal> {
    let (amount, time) = text.split_once('/').or_else(|| text.split_once(" per ")).ok_or(Refusal::NotANumber)?;
    match of_time(time.trim()) {
        Unit::Known(unit) => Ok((amount.trim_end(), unit.digits)),
        Unit::Ambiguous(units) => Err(Refusal::Ambiguous(units.map(|unit| format!("{amount}/{unit}")))),
        Unit::Unknown => Err(Refusal::UnknownUnit),
    }
}

/// Returns a function that appends `rest` to both readings of an ambiguous amount.
fn followed_by(rest: &str) -> impl Fn(Refusal) -> Refusal {
    move |refusal| match refusal {
        Refusal::Ambiguous(readings) => Refusal::Ambiguous(readings.map(|reading| reading + rest)),
        refusal => refusal,
    }
}

/// Parses a rate into a number of events and the period in nanoseconds.
pub fn rate(text: &str) -> Result<(Decimal, u128), Refusal> {
    let text = ascii(text);
    let lower = text.to_ascii_lowercase();
    let abbreviated = ["rps", "qps", "tps", "iops", "hz"].iter().find_map(|unit| lower.strip_suffix(unit));
    let (amount, per) =
        abbreviated.map_or_else(|| per_time(&text), |amount| Ok((&text[..amount.len()], TIME_UNITS[3].0)))?;
    let (number, word) = leading(amount, Context::default()).map_err(followed_by(&text[amount.len()..]))?;
    let prefixed = [('k', 3), ('K', 3), ('M', 6)]
        .into_iter()
        .find_map(|(prefix, power)| Some((word.strip_prefix(prefix)?, power)));
    let (counted, power) = prefixed.unwrap_or((word, 0));
    let is_known = EVENTS.iter().any(|known| known.eq_ignore_ascii_case(counted.trim())) && per > 1;
    if is_known { Ok((number.shifted(power), per)) } else { Err(Refusal::UnknownUnit) }
}

/// Parses a throughput into a number of bytes and the period in nanoseconds.
pub fn throughput(text: &str) -> Result<(Decimal, u128), Refusal> {
    let text = ascii(text);
    // `mbps` is megabits in every letter case; only `MBps` is megabytes, and `MBPS` could be either.
    let spelled_out = [("bps", "bit/s"), ("Bps", "B/s")]
        .iter()
        .find_map(|(short, long)| Some(text.strip_suffix(short)?.to_string() + long));
    let text =
        spelled_out.or_else(|| Some(text.strip_suffix("BPS")?.to_ascii_lowercase() + "b/s")).map_or(text, Cow::Owned);
    let (amount, per) = per_time(&text)?;
    let bytes = with_unit(amount, Context::default(), |word| of_size(word, SmallB::Bits));
    Ok((bytes.map_err(followed_by(&text[amount.len()..]))?, per))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn all_are(spellings: &str, expected: u128, read: impl Fn(&str) -> Result<Decimal, Refusal>) {
        for text in spellings.split('|') {
            assert_eq!(read(text).map(|amount| amount.times(1)), Ok(Ok(expected)), "{text}");
        }
    }

    fn time(text: &str) -> Result<Decimal, Refusal> {
        Dimension::Time.read(text, Context::default())
    }

    fn size(text: &str) -> Result<Decimal, Refusal> {
        Dimension::Size.read(text, Context::default())
    }

    fn per_second(read: fn(&str) -> Result<(Decimal, u128), Refusal>) -> impl Fn(&str) -> Result<Decimal, Refusal> {
        move |text| read(text).map(|(amount, per)| Decimal::whole(amount.shifted(9).floor() / per))
    }

    #[test]
    fn every_spelling_of_a_quantity_has_the_same_value() {
        all_are("500us|500µs|500 μs|500\u{a0}US|0,5ms|.5 msec|5e-4s|５００ｕｓ|500 microseconds", 500_000, time);
        all_are("90s|1.5min|1m30s|1 min 30 sec|0:01:30|0 days 00:01:30.000|90 Seconds", 90_000_000_000, time);
        all_are("0|0.0|0s", 0, time);
        all_are("2kB|2KB|2 kB|2000B|2000 bytes|2e3B|16kbit|2 kilobytes|0.002MB", 2_000, size);
        all_are("2KiB|2kib|2Ki|2 kibibytes", 2_048, size);
        all_are("1TB|1000GB", 1_000_000_000_000, size);
        all_are(
            "2000/s|2e3/s|2000 / sec|2k/s|2/ms|2000 ops/s|2000rps|2 kHz|120000 per minute",
            2_000,
            per_second(rate),
        );
        let link = "12.5MB/s|100Mb/s|100 Mbit/s|100Mbps|100mbps|0.1Gb/s|12.5MBps|750MB/min";
        all_are(link, 12_500_000, per_second(throughput));
    }

    #[test]
    fn a_spelling_with_two_readings_is_refused_with_both() {
        let both = |left: &str, right: &str| Some(Refusal::Ambiguous([left.into(), right.into()]));
        assert_eq!(time("5m").err(), both("5ms", "5min"));
        assert_eq!(time("1,500 ms").err(), both("1500ms", "1.5ms"));
        assert_eq!(time("1:30").err(), both("1h30min", "1min30s"));
        assert_eq!(size("7G").err(), both("7GB", "7GiB"));
        assert_eq!(size("4k").err(), both("4kB", "4KiB"));
        assert_eq!(size("10mb").err(), both("10MB", "10Mbit"));
        assert_eq!(size("10Mb").err(), both("10MB", "10Mbit"));
        assert_eq!(throughput("10mb/s").err(), both("10MB/s", "10Mbit/s"));
        assert_eq!(throughput("10MBPS").err(), both("10MB/s", "10Mbit/s"));
        assert_eq!(rate("5/m").err(), both("5/ms", "5/min"));
        assert_eq!(rate("1,500/s").err(), both("1500/s", "1.5/s"));
    }

    #[test]
    fn a_count_is_a_whole_number_in_any_spelling() {
        for text in "20000000|2.0E7|2e+07|20000000.00|20_000_000|20,000,000|20.000.000| 20 000 000".split('|') {
            assert_eq!(unambiguous_count(text), Some(20_000_000_u32), "{text}");
        }
        for text in ["1.5", "-1", "100%", "1.000", "1,000", "5e9", "1e999", "3ms", ""] {
            assert_eq!(unambiguous_count::<u32>(text), None, "{text}");
        }
    }

    #[test]
    fn what_is_no_quantity_is_refused() {
        for text in ["5ps", "5y", "5s5s", "1s 5min", "1min 5", "1min-5s", "0:61:00", "5kB", "5 ms ms"] {
            assert_eq!(time(text), Err(Refusal::UnknownUnit), "{text}");
        }
        assert_eq!(
            [time("5"), time("-5s"), time("ms")],
            [Refusal::NoUnit, Refusal::Negative, Refusal::NotANumber].map(Err)
        );
        assert_eq!((size("5ms"), rate("5MB/s").err()), (Err(Refusal::UnknownUnit), Some(Refusal::UnknownUnit)));
    }
}
