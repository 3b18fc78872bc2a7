//! The names of units of time and size.

use crate::decimal::Decimal;

const SECOND: u128 = 1_000_000_000;

/// Nanoseconds of each unit of time, with its names. The first is the one that files are written with.
pub const TIME_UNITS: [(u128, &[&str]); 7] = [
    (1, &["ns", "nsec", "nsecs", "nanos", "nanosecond", "nanoseconds"]),
    (1_000, &["us", "usec", "usecs", "micros", "microsecond", "microseconds"]),
    (1_000_000, &["ms", "msec", "msecs", "millis", "millisec", "millisecond", "milliseconds"]),
    (SECOND, &["s", "sec", "secs", "second", "seconds"]),
    (60 * SECOND, &["min", "mins", "minute", "minutes"]),
    (3_600 * SECOND, &["h", "hr", "hrs", "hour", "hours"]),
    (86_400 * SECOND, &["d", "day", "days"]),
];

/// Symbol, decimal name and binary name of the prefixes of sizes, from 10^3 and 2^10 on.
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

/// What a small `b` means, as in `Mb`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LowercaseB {
    /// In a size, people write it for bytes although the standard says bits.
    Ambiguous,
    /// In a throughput it is bits, if the prefix is a capital and so shows that case was meant.
    Bits,
    /// In a column name, letter case carries no meaning, so `b` means bytes.
    Bytes,
}

/// A unit of time, in any letter case.
pub fn parse_time_unit(word: &str) -> ParsedUnit {
    let word = word.strip_suffix('.').unwrap_or(word);
    if word.eq_ignore_ascii_case("m") {
        return ParsedUnit::Ambiguous(["ms".into(), "min".into()]);
    }
    let found = TIME_UNITS.iter().find(|(_, names)| names.iter().any(|name| name.eq_ignore_ascii_case(word)));
    found.map_or(ParsedUnit::Unknown, |(ns, _)| ParsedUnit::Known(Decimal::whole(*ns)))
}

/// A unit of size. `KB` is 1 000 bytes.
pub fn parse_size_unit(word: &str, small_b: LowercaseB) -> ParsedUnit {
    let lower = word.to_ascii_lowercase();
    let prefixed = PREFIXES.iter().zip(1..).find_map(|((symbol, decimal, binary), power)| {
        let of_ten = 1000u128.pow(power);
        let of_two = 1 << (10 * power);
        let letter = symbol.to_ascii_lowercase();
        let capital = symbol.to_ascii_uppercase();
        let spellings = [
            (decimal.to_string(), of_ten, symbol.to_string()),
            (binary.to_string(), of_two, format!("{capital}i")),
            (format!("{letter}i"), of_two, format!("{capital}i")),
            (letter, of_ten, symbol.to_string()),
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
        "b" if word.ends_with('B') || small_b == LowercaseB::Bytes => bytes,
        "b" if has_capital && small_b == LowercaseB::Bits => bits,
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
