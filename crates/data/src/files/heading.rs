//! Splits a column heading into a name and a unit, as in `latency_ms`, `Latency (ms)`, `latencyMs` or
//! `latency in milliseconds`.

use crate::decimal::Decimal;
use crate::input_error::InputError;
use crate::quantity::{Dimension, LowercaseB, ParsedUnit, normalize_ascii, parse_size_unit, parse_time_unit};
use crate::text::excerpt;

/// Longer cells are treated as prose rather than column names.
const MAX_HEADING_LENGTH: usize = 200;

/// Words that mark a column as holding the measured durations.
const DURATION_WORDS: [&str; 8] = ["value", "latency", "lat", "delay", "rtt", "duration", "elapsed", "response"];
const SIZE_WORDS: [&str; 3] = ["value", "size", "length"];

/// A column heading, split into a name and a unit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Heading {
    /// The heading as the file writes it.
    pub text: String,
    /// The heading's words without the unit, in lower case and joined by `_`.
    pub name: String,
    /// A unit word of any dimension, or else the text in brackets.
    pub unit: Option<String>,
}

impl Heading {
    pub fn new(text: &str) -> Heading {
        if text.len() > MAX_HEADING_LENGTH {
            return Heading { text: text.into(), ..Heading::default() };
        }
        let plain = normalize_ascii(text);
        let bracketed =
            plain.split_once(['(', '[']).and_then(|(before, rest)| Some((before, rest.split_once([')', ']'])?)));
        let mut words = bracketed.map_or_else(
            || split_words(&plain),
            |(before, (_, after))| [split_words(before), split_words(after)].concat(),
        );
        let inner = bracketed.map(|(_, (inner, _))| inner.trim());
        let in_brackets = inner
            .filter(|inner| !inner.contains('/'))
            .and_then(|inner| split_words(inner).into_iter().rfind(|word| is_unit(word)));
        let unit = in_brackets.or_else(|| take_unit(&mut words, !plain.contains(' '))).or(inner);
        Heading { text: text.into(), name: words.join("_").to_lowercase(), unit: unit.map(str::to_string) }
    }

    /// Parses a title or comment, keeping the unit only if it is stated explicitly: `RTT (s)`, `measured in seconds`.
    pub(crate) fn from_prose(text: &str) -> Heading {
        let heading = Heading::new(text);
        let is_stated = |unit: &String| {
            // "in the US" names no unit, nor does "operation(s)".
            let after = |before: &str| normalize_ascii(text).contains(&format!("{before}{unit}"));
            unit != "US" && [" in ", "(in ", " (", "[", "_", ": "].into_iter().any(after)
        };
        Heading { unit: heading.unit.clone().filter(is_stated), ..heading }
    }

    /// Returns whether the heading consists only of a unit.
    pub(crate) fn is_bare_unit(&self) -> bool {
        self.name.is_empty() && self.unit.as_deref().is_some_and(is_unit)
    }

    /// Returns whether a word of the column's name suggests measurements of this dimension.
    pub(crate) fn suggests_dimension(&self, dimension: Dimension) -> bool {
        let names: &[&str] = if dimension == Dimension::Time { &DURATION_WORDS } else { &SIZE_WORDS };
        let is_code = self.name.ends_with("_code") || self.name.ends_with("_status");
        !is_code && self.name.split('_').any(|word| names.contains(&word))
    }

    /// Returns whether the heading has a unit, or the name of a measurement.
    pub(crate) fn is_quantity(&self) -> bool {
        self.unit.as_deref().is_some_and(is_unit)
            || self.suggests_dimension(Dimension::Time)
            || self.suggests_dimension(Dimension::Size)
    }

    /// Interprets the heading's unit as a unit of time or of size.
    pub(crate) fn parse_unit(&self, dimension: Dimension) -> ParsedUnit {
        match (&self.unit, dimension) {
            (None, _) => ParsedUnit::Unknown,
            (Some(word), Dimension::Time) => parse_time_unit(word),
            (Some(word), Dimension::Size) => parse_size_unit(word, LowercaseB::Bytes),
        }
    }

    /// Returns the nanoseconds or bytes per unit, for numbers written without a unit. A guessed unit adds a notice.
    pub fn unit_factor(&self, dimension: Dimension, notices: &mut Vec<String>) -> Result<Option<Decimal>, InputError> {
        let column = excerpt(&self.text);
        match self.parse_unit(dimension) {
            ParsedUnit::Known(factor) => {
                let strict_unit = self.unit.as_deref().map(|word| parse_size_unit(word, LowercaseB::Ambiguous));
                if let (Dimension::Size, Some(ParsedUnit::Ambiguous([bytes, bits]))) = (dimension, strict_unit) {
                    notices
                        .push(format!("interpreting the unit of column {column} as {bytes}; for bits, write {bits}"));
                }
                Ok(Some(factor))
            }
            ParsedUnit::Ambiguous(units) => {
                Err(InputError::ambiguous(format!("the unit of {column}"), units.map(String::from)))
            }
            ParsedUnit::Unknown => Ok(None),
        }
    }
}

/// Returns whether a word could be a time unit, a size unit or `%`.
pub fn is_unit(word: &str) -> bool {
    word.len() < 16
        && (word == "%"
            || parse_time_unit(word) != ParsedUnit::Unknown
            || parse_size_unit(word, LowercaseB::Bytes) != ParsedUnit::Unknown)
}

/// Splits text into words. A camel-case unit suffix, as in `latencyMs` or `p50Ms`, becomes a separate word.
fn split_words(text: &str) -> Vec<&str> {
    let words = text.split(|c: char| !c.is_alphanumeric() && !matches!(c, '%' | '\'')).filter(|word| !word.is_empty());
    let mut words: Vec<&str> = words.collect();
    if let Some(last) = words.last().copied().filter(|last| !is_unit(last))
        && let Some(hump) =
            (1..last.len()).filter(|index| is_camel_hump(last, index)).find(|index| is_unit(&last[*index..]))
    {
        words.pop();
        words.extend([&last[..hump], &last[hump..]]);
    }
    words
}

fn is_camel_hump(word: &str, index: &usize) -> bool {
    matches!(word.as_bytes()[index - 1..], [b'a'..=b'z', b'A'..=b'Z', ..] | [b'0'..=b'9', b'A'..=b'Z', b'a'..=b'z', ..])
}

/// Removes the unit from the words of a name and returns it. A unit that is also an ordinary word or letter counts only
/// in the position where units usually stand.
fn take_unit<'a>(words: &mut Vec<&'a str>, is_identifier: bool) -> Option<&'a str> {
    let is_unit_at = |index: usize| {
        let word = words[index].to_ascii_lowercase();
        let before = index.checked_sub(1).map(|before| words[before].to_ascii_lowercase()).unwrap_or_default();
        let is_last = index + 1 == words.len();
        match word.as_str() {
            _ if before == "per" || !is_unit(words[index]) => false,
            _ if before == "in" => true,
            "us" => is_last && (is_identifier || index < 2),
            "s" | "%" => is_last || index > 0 && is_identifier,
            "min" | "hour" | "day" | "minute" => is_last && index > 0,
            letter if letter.len() == 1 => is_last && index > 0,
            _ => true,
        }
    };
    let index = (0..words.len()).rfind(|index| is_unit_at(*index))?;
    let unit = words.remove(index);
    if index > 0 && words[index - 1].eq_ignore_ascii_case("in") {
        words.remove(index - 1);
    }
    Some(unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_unit_in_common_heading_styles() {
        let spellings = "latency_ms|LATENCY_MS|Latency (ms)|latency[ms]|latencyMs|Latency in ms|latency/ms|latency.ms|\
            latency（ms）|Latency (avg, ms)|ms_latency|latency_ms (avg)";
        for text in spellings.split('|') {
            let heading = Heading::new(text);
            let millisecond = ParsedUnit::Known(Decimal::whole(1_000_000));
            assert_eq!((&heading.name[..], heading.parse_unit(Dimension::Time)), ("latency", millisecond), "{text}");
        }
    }

    #[test]
    fn ignores_words_that_resemble_units() {
        for text in ["min", "t", "us_east", "measured by us", "ops_per_s", "ann's", "day"] {
            assert_eq!(Heading::new(text).unit, None, "{text}");
        }
        for text in ["measured in US", "operation(s)", "timeout was 5 s"] {
            assert_eq!(Heading::from_prose(text).unit, None, "{text}");
        }
        assert_eq!(Heading::from_prose("Round trips in seconds, May 2026").unit.as_deref(), Some("seconds"));
    }
}
