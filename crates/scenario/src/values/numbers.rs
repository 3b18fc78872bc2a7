//! Parses and decodes unitless numbers: factors, fractions, counts and seeds.

use std::ops::{Range, RangeInclusive};

use dynamo_sim_data::quantity::{ParseContext, QuantityError};
use dynamo_sim_data::{InputError, quantity};
use serde_json::{Value as Json, json};

use crate::decode::{Decode, Definitions, wrong};
use crate::errors::Errors;
use crate::syntax::json::{Node, Value};

const PERCENTAGE_PATTERN: &str = "^[0-9]+(\\.[0-9]+)? ?%$";

/// Parses a non-negative number in any supported notation, or a percentage.
pub fn parse_number(text: &str) -> Result<f64, InputError> {
    let number = quantity::parse_number(text, ParseContext::default());
    number.map(|number| number.to_f64()).map_err(|error| error.to_input_error(text, "number", "a non-negative number"))
}

/// Parses an integer in any supported notation: `1000000`, `1e6`, `1_000_000`, `20.0`.
pub fn parse_count(text: &str) -> Result<u64, InputError> {
    let count = quantity::parse_count(text, quantity::DecimalMark::Unknown);
    count.map_err(|error| error.to_input_error(text, "count", "an integer from 0 to 2^64−1"))
}

/// Records an error for a value that should be a JSON number.
fn reject_non_number<T>(node: &Node, cx: &mut Errors, problem: &str, allowed: &str) -> Option<T> {
    match node.as_text().map(|text| (text, quantity::parse_number(text, ParseContext::default()))) {
        Some((text, Err(QuantityError::Ambiguous([left, right])))) => {
            cx.refuse(&node.origin, format!("{text:?} is ambiguous; write {left} or {right}"))
        }
        Some((text, Ok(_))) if !text.contains('%') => wrong(node, cx, problem, &format!("{allowed} without quotes")),
        _ => wrong(node, cx, problem, allowed),
    }
}

/// Decodes a number or percentage. Rejects negative and non-finite values.
fn decode_number(node: &Node, cx: &mut Errors, allowed: &str) -> Option<f64> {
    let Value::Number(text) = &node.value else {
        let percentage = node.as_text().filter(|text| text.contains('%')).and_then(|text| parse_number(text).ok());
        return percentage.or_else(|| reject_non_number(node, cx, "invalid number", allowed));
    };
    let mut reject = |problem: &str| cx.refuse(&node.origin, format!("{problem}: expected {allowed}, got {text}"));
    match text.parse::<f64>() {
        Ok(value) if !value.is_finite() => reject("number too large"),
        Ok(value) if value.is_sign_negative() => reject("a minus sign is not allowed"),
        Ok(value) => Some(value),
        Err(_) => wrong(node, cx, "invalid number", allowed),
    }
}

/// A non-negative number, such as a factor or a weight.
impl Decode for f64 {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        decode_number(node, cx, "a non-negative number")
    }
    fn encode(&self) -> Json {
        // Write integers without a decimal point.
        if self.fract() == 0.0 && *self < 1e15 { json!(*self as u64) } else { json!(self) }
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "type": ["number", "string"], "minimum": 0, "pattern": PERCENTAGE_PATTERN })
    }
}

/// A number from 0 to 1.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub struct Fraction(pub f64);

impl Decode for Fraction {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let value = decode_number(node, cx, "a fraction from 0 to 1")?;
        if value > 1.0 {
            let hint = if (2.0..=100.0).contains(&value) && node.as_text().is_none() {
                format!("; did you mean {}?", value / 100.0)
            } else {
                String::new()
            };
            return cx.refuse(&node.origin, format!("must be a fraction between 0 and 1, got {}{hint}", node.brief()));
        }
        Some(Fraction(value))
    }
    fn encode(&self) -> Json {
        self.0.encode()
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "type": ["number", "string"], "minimum": 0, "maximum": 1, "pattern": PERCENTAGE_PATTERN })
    }
}

fn decode_integer(node: &Node, cx: &mut Errors, max: u64) -> Option<u64> {
    let allowed = if max == u64::MAX {
        "an integer from 0 to 2^64−1".to_string()
    } else {
        format!("an integer from 0 to {max}")
    };
    let Value::Number(text) = &node.value else { return reject_non_number(node, cx, "invalid count", &allowed) };
    match quantity::parse_number(text, ParseContext::default()).map(|number| number.times(1)) {
        Ok(Ok(value)) if value <= u128::from(max) => Some(value as u64),
        Ok(Ok(_)) => wrong(node, cx, "number too large", &allowed),
        _ => wrong(node, cx, "invalid count", &allowed),
    }
}

/// A small count.
impl Decode for u8 {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        decode_integer(node, cx, u64::from(u8::MAX)).map(|value| value as u8)
    }
    fn encode(&self) -> Json {
        json!(self)
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "type": "integer", "minimum": 0, "maximum": u8::MAX })
    }
}

/// A count.
impl Decode for u32 {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        decode_integer(node, cx, u64::from(u32::MAX)).map(|value| value as u32)
    }
    fn encode(&self) -> Json {
        json!(self)
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "type": "integer", "minimum": 0, "maximum": u32::MAX })
    }
}

/// A count that may be large.
impl Decode for u64 {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        decode_integer(node, cx, u64::MAX)
    }
    fn encode(&self) -> Json {
        json!(self)
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "type": "integer", "minimum": 0 })
    }
}

/// A random seed, written as a number or a hexadecimal string `0x…`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Seed(pub u64);

/// Parses a decimal seed, or a hexadecimal one with the prefix `0x`.
pub fn parse_seed(text: &str) -> Result<u64, String> {
    let value = match text.trim().strip_prefix("0x").or_else(|| text.trim().strip_prefix("0X")) {
        Some(digits) if digits.starts_with('+') => None,
        Some(digits) => u64::from_str_radix(digits, 16).ok(),
        None => match quantity::parse_number(text, ParseContext::default()) {
            Err(error @ QuantityError::Ambiguous(_)) => return Err(error.to_input_error(text, "seed", "").into()),
            _ => parse_count(text).ok(),
        },
    };
    value.ok_or_else(|| format!("invalid seed: expected an integer from 0 to 2^64−1, got {text:?}"))
}

impl Decode for Seed {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let (Value::Number(text) | Value::Text(text)) = &node.value else {
            return wrong(node, cx, "invalid seed", "an integer from 0 to 2^64−1");
        };
        parse_seed(text).map(Seed).map_err(|message| cx.error(&node.origin, message)).ok()
    }
    fn encode(&self) -> Json {
        json!(self.0)
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "oneOf": [{ "type": "integer", "minimum": 0 }, { "type": "string", "pattern": "^0x[0-9a-fA-F]+$" }] })
    }
}

/// The seeds to simulate: a count or an inclusive range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Seeds {
    /// A number of consecutive seeds, starting at the scenario's `seed`.
    Count(u64),
    /// The first and last seed, inclusive.
    Range(u64, u64),
}

impl Seeds {
    /// Returns the first and last seed. `base` is the scenario's seed, at which a count starts.
    pub fn bounds(self, base: u64) -> (u64, u64) {
        match self {
            Seeds::Count(count) => (base, base.saturating_add(count.saturating_sub(1))),
            Seeds::Range(first, last) => (first, last),
        }
    }

    /// Returns the number of seeds.
    pub fn count(self) -> u64 {
        match self {
            Seeds::Count(count) => count,
            Seeds::Range(first, last) => (last - first).saturating_add(1),
        }
    }
}

/// Parses a count, or a range written as `first..last` or `first-last`.
pub fn parse_seeds(text: &str) -> Result<Seeds, String> {
    // The hyphens in `-3` and `10e-1` are signs, not range separators.
    let hyphenated = text.split_once('-').filter(|(first, _)| parse_seed(first).is_ok());
    let Some((first, last)) = text.split_once("..").or(hyphenated) else {
        return match parse_seed(text)? {
            0 => Err("the number of seeds must be at least 1, got 0".into()),
            count => Ok(Seeds::Count(count)),
        };
    };
    // Strip extra dots from `last`, or `1...5` would be read as 1 to `.5`.
    let first = parse_seed(first)?;
    let last = parse_seed(last.trim_start_matches(['.', '=']))?;
    if first > last {
        return Err(format!("the range {text:?} is reversed; did you mean \"{last}..{first}\"?"));
    }
    Ok(Seeds::Range(first, last))
}

impl Decode for Seeds {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let (Value::Number(text) | Value::Text(text)) = &node.value else {
            return wrong(node, cx, "invalid seeds", "a count or a range such as \"1..20\"");
        };
        parse_seeds(text).map_err(|message| cx.error(&node.origin, message)).ok()
    }
    fn encode(&self) -> Json {
        match self {
            Seeds::Count(count) => json!(count),
            Seeds::Range(first, last) => json!(format!("{first}..{last}")),
        }
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "oneOf": [{ "type": "integer", "minimum": 1 }, { "type": "string", "pattern": "^[0-9]+\\.\\.[0-9]+$" }] })
    }
}

impl From<u64> for Seeds {
    fn from(count: u64) -> Seeds {
        Seeds::Count(count)
    }
}

impl From<RangeInclusive<u64>> for Seeds {
    fn from(range: RangeInclusive<u64>) -> Seeds {
        Seeds::Range(*range.start(), *range.end())
    }
}

impl From<Range<u64>> for Seeds {
    fn from(range: Range<u64>) -> Seeds {
        if range.is_empty() { Seeds::Count(0) } else { Seeds::Range(range.start, range.end - 1) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_a_count_or_a_range() {
        assert_eq!(parse_seeds("1..20").map(|seeds| (seeds.count(), seeds.bounds(7))), Ok((20, (1, 20))));
        assert_eq!(parse_seeds("20").map(|seeds| (seeds.count(), seeds.bounds(7))), Ok((20, (7, 26))));
        assert!(parse_seeds("10..5").is_err() && parse_seeds("0").is_err() && parse_seeds("a..b").is_err());
        assert_eq!(parse_seed("0xff"), Ok(255));
    }
}
