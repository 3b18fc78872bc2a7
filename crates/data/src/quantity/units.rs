//! Parses the names of time and size units.

use crate::decimal::Decimal;

const SECOND: u128 = 1_000_000_000;

/// Each time unit's length in nanoseconds, and its names. The first name is used for output.
pub const TIME_UNITS: [(u128, &[&str]); 7] = [
    (1, &["ns", "nsec", "nsecs", "nanos", "nanosecond", "nanoseconds"]),
    (1_000, &["us", "usec", "usecs", "micros", "microsecond", "microseconds"]),
    (1_000_000, &["ms", "msec", "msecs", "millis", "millisec", "millisecond", "milliseconds"]),
    (SECOND, &["s", "sec", "secs", "second", "seconds"]),
    (60 * SECOND, &["min", "mins", "minute", "minutes"]),
    (3_600 * SECOND, &["h", "hr", "hrs", "hour", "hours"]),
    (86_400 * SECOND, &["d", "day", "days"]),
];

/// The symbol, decimal name and binary name of each size prefix, starting at 10^3 and 2^10.
const PREFIXES: [(&str, &str, &str); 5] =
    [("k", "kilo", "kibi"), ("M", "mega", "mebi"), ("G", "giga", "gibi"), ("T", "tera", "tebi"), ("P", "peta", "pebi")];

/// The result of interpreting a word as a unit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ParsedUnit {
    /// The unit's size in nanoseconds or bytes.
    Known(Decimal),
    /// The word may stand for either of these units.
    Ambiguous([String; 2]),
    Unknown,
}

/// How to interpret a lower-case `b`, as in `Mb`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LowercaseB {
    /// In a size, `b` is often written for bytes, although the standard says bits.
    Ambiguous,
    /// In a throughput, `b` means bits if an upper-case prefix shows that the case is deliberate.
    Bits,
    /// In a column name, letter case carries no meaning, so `b` means bytes.
    Bytes,
}

/// Parses a time unit, ignoring case.
pub fn parse_time_unit(word: &str) -> ParsedUnit {
    let word = word.strip_suffix('.').unwrap_or(word);
    if word.eq_ignore_ascii_case("m") {
        return ParsedUnit::Ambiguous(["ms".into(), "min".into()]);
    }
    let found = TIME_UNITS.iter().find(|(_, names)| names.iter().any(|name| name.eq_ignore_ascii_case(word)));
    found.map_or(ParsedUnit::Unknown, |(ns, _)| ParsedUnit::Known(Decimal::whole(*ns)))
}

/// Parses a size unit. `KB` is 1 000 bytes.
pub fn parse_size_unit(word: &str, lowercase_b: LowercaseB) -> ParsedUnit {
    let lower = word.to_ascii_lowercase();
    let prefixed = PREFIXES.iter().zip(1..).find_map(|((symbol, decimal, binary), power)| {
        let decimal_factor = 1000u128.pow(power);
        let binary_factor = 1 << (10 * power);
        let letter = symbol.to_ascii_lowercase();
        let capital = symbol.to_ascii_uppercase();
        let spellings = [
            (decimal.to_string(), decimal_factor, symbol.to_string()),
            (binary.to_string(), binary_factor, format!("{capital}i")),
            (format!("{letter}i"), binary_factor, format!("{capital}i")),
            (letter, decimal_factor, symbol.to_string()),
        ];
        spellings.into_iter().find_map(|(start, factor, symbol)| Some((factor, symbol, lower.strip_prefix(&start)?)))
    });
    let (factor, prefix, rest) = prefixed.unwrap_or((1, String::new(), &lower));
    let bytes = ParsedUnit::Known(Decimal::whole(factor));
    let bits = ParsedUnit::Known(Decimal::whole(factor * 125).shifted(-3));
    let has_capital = word.starts_with(|first: char| first.is_ascii_uppercase());
    match rest {
        "byte" | "bytes" => bytes,
        "bit" | "bits" => bits,
        "b" if word.ends_with('B') || lowercase_b == LowercaseB::Bytes => bytes,
        "b" if has_capital && lowercase_b == LowercaseB::Bits => bits,
        // Nobody writes `mib` for mebibits.
        "b" if !has_capital && prefix.ends_with('i') => bytes,
        "b" => ParsedUnit::Ambiguous([format!("{prefix}B"), format!("{prefix}bit")]),
        "" if lower.len() == 2 => bytes,
        "" if lower.len() == 1 => {
            ParsedUnit::Ambiguous([format!("{prefix}B"), format!("{}iB", prefix.to_ascii_uppercase())])
        }
        _ => ParsedUnit::Unknown,
    }
}
