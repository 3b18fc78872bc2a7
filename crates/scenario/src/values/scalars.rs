//! Parses and decodes values with units: durations, rates, sizes, throughputs and ring positions.
//!
//! Durations, sizes and positions are exact: they use decimal arithmetic on integers, never `f64`.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::quantity::{
    DURATION_SYNTAX, Dimension, ParseContext, RATE_SYNTAX, SIZE_SYNTAX, THROUGHPUT_SYNTAX, TIME_UNITS,
};
use dynamo_sim_data::text::excerpt;
use dynamo_sim_data::{Decimal, Inexact, InputError, quantity};
use serde_json::{Value as Json, json};

use super::containers::OrUnlimited;
use crate::decode::{Decode, Definitions, from_text, wrong};
use crate::errors::Errors;
use crate::syntax::json::{Node, Value};

/// The patterns that the schema offers to editors. [`quantity`] accepts more spellings.
const NUMBER_PATTERN: &str = "[0-9]+(\\.[0-9]+)?([eE][+-]?[0-9]+)? ?";
const TIME_UNIT_PATTERN: &str = "(ns|us|ms|s|min|h|d|µs|sec)";
const SIZE_UNIT_PATTERN: &str = "B|kB|MB|GB|KiB|MiB|GiB|KB|TB|TiB";

/// Parses a duration and rounds it to nanoseconds, or returns why it is invalid.
pub fn parse_duration(text: &str) -> Result<Span, String> {
    Ok(try_parse_duration(text)?)
}

pub(crate) fn try_parse_duration(text: &str) -> Result<Span, InputError> {
    let parsed = Dimension::Time.parse(text, ParseContext::default());
    let exact = parsed.map_err(|error| Dimension::Time.to_input_error(&error, text))?;
    match nearest_integer(exact) {
        0 if exact.digits > 0 => {
            Err(InputError::new("duration too short").got(excerpt(text)).allowed("0s, or at least 1ns"))
        }
        ns if ns <= u128::from(Span::MAX.0) => Ok(Span(ns as u64)),
        _ => Err(InputError::new("duration too long").got(excerpt(text)).allowed("at most 292 years")),
    }
}

/// Rounds half up.
fn nearest_integer(number: Decimal) -> u128 {
    let first_decimal = number.shifted(1).floor() % 10;
    number.floor().saturating_add(u128::from(number.scale > 0 && first_decimal >= 5))
}

/// Formats `amount` exactly, in the largest unit that does not exceed it. `units` are powers of ten, largest first.
fn format_decimal(amount: u64, units: &[(u64, &str)], zero_unit: &str) -> String {
    let Some((unit, name)) = units.iter().find(|(unit, _)| amount >= *unit) else { return format!("0{zero_unit}") };
    let whole = amount / unit;
    let rest = amount % unit;
    if rest == 0 {
        return format!("{whole}{name}");
    }
    let digits = unit.ilog10() as usize;
    let fraction = format!("{rest:0digits$}");
    format!("{whole}.{}{name}", fraction.trim_end_matches('0'))
}

/// Formats a duration exactly, in the most readable unit.
pub fn duration_text(span: Span) -> String {
    format_decimal(span.0, &[(1_000_000_000, "s"), (1_000_000, "ms"), (1_000, "us"), (1, "ns")], "s")
}

fn format_size(bytes: u64) -> String {
    let binary = [(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")];
    match binary.into_iter().find(|(unit, _)| bytes > 0 && bytes.is_multiple_of(*unit) && !bytes.is_multiple_of(1_000))
    {
        Some((unit, name)) => format!("{}{name}", bytes / unit),
        None => format_decimal(bytes, &[(1_000_000_000, "GB"), (1_000_000, "MB"), (1_000, "kB"), (1, "B")], "B"),
    }
}

fn whole_bytes(bytes: Decimal, text: &str) -> Result<u64, InputError> {
    match bytes.times(1).map(u64::try_from) {
        Ok(Ok(bytes)) => Ok(bytes),
        Err(Inexact::Fraction) => Err(InputError::new("must be a whole number of bytes").got(excerpt(text))),
        _ => Err(InputError::new("value too large").got(excerpt(text)).allowed("less than 2^64 B")),
    }
}

impl Decode for Span {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        if let Value::Number(text) = &node.value {
            // Zero needs no unit.
            return parse_duration(text).ok().or_else(|| wrong(node, cx, "missing unit", DURATION_SYNTAX));
        }
        from_text(node, cx, "invalid duration", DURATION_SYNTAX, parse_duration)
    }
    fn encode(&self) -> Json {
        json!(duration_text(*self))
    }
    fn schema(defs: &mut Definitions) -> Json {
        let description = "A duration: a number and a unit.";
        defs.text("Duration", &format!("^{NUMBER_PATTERN}{TIME_UNIT_PATTERN}$"), description)
    }
}

/// A duration that may have a minus sign, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SignedSpan(pub i64);

impl Decode for SignedSpan {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.as_text().and_then(|text| text.trim_start().strip_prefix(['-', '−'])) {
            Some(rest) => {
                from_text(node, cx, "", "", |_| parse_duration(rest).map(|span| SignedSpan(-(span.0 as i64))))
            }
            None => Span::decode(node, cx).map(|span| SignedSpan(span.0 as i64)),
        }
    }
    fn encode(&self) -> Json {
        let sign = if self.0 < 0 { "-" } else { "" };
        json!(format!("{sign}{}", duration_text(Span(self.0.unsigned_abs()))))
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "type": "string", "pattern": format!("^-?{NUMBER_PATTERN}{TIME_UNIT_PATTERN}$") })
    }
}

/// Events per unit of time: `"0.183/ms"`.
#[derive(Clone, Copy, Debug)]
pub struct Rate {
    /// The number of events.
    pub events: f64,
    /// The period in which the events occur.
    pub per: Span,
}

/// `60/min` equals `1/s`. Only 14 significant digits are compared, because unit conversion rounds the rest.
impl PartialEq for Rate {
    fn eq(&self, other: &Rate) -> bool {
        format!("{:.13e}", self.per_second()) == format!("{:.13e}", other.per_second())
    }
}

impl Rate {
    /// Returns the number of events per second.
    pub fn per_second(self) -> f64 {
        self.events * 1e9 / self.per.0 as f64
    }
}

/// Parses a rate, or returns why it is invalid.
pub fn parse_rate(text: &str) -> Result<Rate, String> {
    Ok(try_parse_rate(text)?)
}

pub(crate) fn try_parse_rate(text: &str) -> Result<Rate, InputError> {
    let (events, per) = quantity::parse_rate(text).map_err(|error| error.to_input_error(text, "rate", RATE_SYNTAX))?;
    if events.digits == u128::MAX {
        return Err(InputError::new("value too large").got(excerpt(text)));
    }
    Ok(Rate { events: events.to_f64(), per: Span(per as u64) })
}

impl Decode for Rate {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        from_text(node, cx, "invalid rate", RATE_SYNTAX, parse_rate)
    }
    fn encode(&self) -> Json {
        let unit = TIME_UNITS.iter().find(|(ns, _)| *ns == u128::from(self.per.0)).expect("a rate is per unit");
        json!(format!("{}/{}", self.events, unit.1[0]))
    }
    fn schema(defs: &mut Definitions) -> Json {
        defs.text(
            "Rate",
            &format!("^{NUMBER_PATTERN}/(us|ms|s|min|h|d|µs|sec)$"),
            "A rate: a number, a slash and a time unit.",
        )
    }
}

/// A size in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Size(pub u64);

/// Parses a size, or returns why it is invalid.
pub fn parse_size(text: &str) -> Result<Size, String> {
    Ok(try_parse_size(text)?)
}

pub(crate) fn try_parse_size(text: &str) -> Result<Size, InputError> {
    let bytes = Dimension::Size.parse(text, ParseContext::default());
    whole_bytes(bytes.map_err(|error| Dimension::Size.to_input_error(&error, text))?, text).map(Size)
}

impl Decode for Size {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        from_text(node, cx, "invalid size", SIZE_SYNTAX, parse_size)
    }
    fn encode(&self) -> Json {
        json!(format_size(self.0))
    }
    fn schema(defs: &mut Definitions) -> Json {
        defs.text("Size", &format!("^{NUMBER_PATTERN}({SIZE_UNIT_PATTERN})$"), "A size: a number and a unit.")
    }
}

/// A throughput in bytes per second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Throughput(pub u64);

/// Parses a throughput, rounded to whole bytes per second.
pub(crate) fn parse_throughput(text: &str) -> Result<Throughput, InputError> {
    let (bytes, per) = quantity::parse_throughput(text)
        .map_err(|error| error.to_input_error(text, "throughput", THROUGHPUT_SYNTAX))?;
    match whole_bytes(Decimal::whole(bytes.shifted(9).floor().saturating_add(per / 2) / per), text)? {
        0 => Err(InputError::new("must be at least 1B/s").got(excerpt(text))),
        bytes => Ok(Throughput(bytes)),
    }
}

impl Decode for Throughput {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        from_text(node, cx, "invalid throughput", THROUGHPUT_SYNTAX, |text| Ok(parse_throughput(text)?))
    }
    fn encode(&self) -> Json {
        json!(format!("{}/s", format_size(self.0)))
    }
    fn schema(defs: &mut Definitions) -> Json {
        defs.text(
            "Throughput",
            &format!("^{NUMBER_PATTERN}({SIZE_UNIT_PATTERN}|kbit|Mbit|Gbit|Mb|Gb)/s$"),
            "A size per second.",
        )
    }
}

/// A limit in bytes per second, in the core crate's representation, or `"unlimited"`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Throttle(pub Option<f64>);

impl Decode for Throttle {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        OrUnlimited::<Throughput>::decode(node, cx).map(|limit| Throttle(limit.0.map(|bytes| bytes.0 as f64)))
    }
    fn encode(&self) -> Json {
        OrUnlimited(self.0.map(|bytes| Throughput(bytes as u64))).encode()
    }
    fn schema(defs: &mut Definitions) -> Json {
        OrUnlimited::<Throughput>::schema(defs)
    }
}

/// One of the 2^128 positions on the ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position(pub u128);

/// Parses a ring position from degrees (rounded down) or from 32 hexadecimal digits.
pub(crate) fn parse_position(text: &str) -> Result<Position, String> {
    let invalid = || {
        format!(
            "invalid ring position: expected degrees in [0, 360) followed by deg, or 0x followed by 32 hex digits, \
             got {text:?}"
        )
    };
    if let Some(hex) = text.strip_prefix("0x") {
        let exact = hex.len() == 32 && hex.bytes().all(|byte| byte.is_ascii_hexdigit());
        return if exact { u128::from_str_radix(hex, 16).map(Position).map_err(|_| invalid()) } else { Err(invalid()) };
    }
    let (number, unit) = Decimal::split(text).ok_or_else(invalid)?;
    let divisor = 10u128.checked_pow(number.scale).and_then(|power| power.checked_mul(360)).ok_or_else(invalid)?;
    if !["deg", "°"].contains(&&*unit.trim().to_ascii_lowercase()) || number.digits >= divisor {
        return Err(invalid());
    }
    // floor(digits · 2^128 / divisor), one bit at a time: the quotient has 128 bits because
    // digits < divisor, and the remainder is doubled without overflow while it is below 2^127.
    if divisor > 1 << 126 {
        return Err(invalid());
    }
    let mut remainder = number.digits;
    let mut position = 0u128;
    for _ in 0..128 {
        remainder <<= 1;
        position <<= 1;
        if remainder >= divisor {
            remainder -= divisor;
            position |= 1;
        }
    }
    Ok(Position(position))
}

impl Decode for Position {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        from_text(
            node,
            cx,
            "invalid ring position",
            "degrees such as \"95deg\", or 0x followed by 32 hex digits",
            parse_position,
        )
    }
    fn encode(&self) -> Json {
        json!(format!("{:#034x}", self.0))
    }
    fn schema(defs: &mut Definitions) -> Json {
        defs.text("Position", "^([0-9]+(\\.[0-9]+)?deg|0x[0-9a-fA-F]{32})$", "A position on the ring.")
    }
}

/// A token: a position on the ring, or a token number of Cassandra's Murmur3 partitioner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Token(pub Position);

impl Decode for Token {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let Value::Number(text) = &node.value else { return Position::decode(node, cx).map(Token) };
        let Ok(token) = text.parse::<i64>() else {
            return wrong(node, cx, "invalid token", "an integer from −2^63 to 2^63−1");
        };
        // A token has 64 bits and a position 128. Put the token in the high half and set all low bits, so that it owns
        // every key whose hash begins with it.
        Some(Token(Position(u128::from(token as u64) << 64 | u128::from(u64::MAX))))
    }
    fn encode(&self) -> Json {
        self.0.encode()
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [Position::schema(defs), { "type": "integer" }] })
    }
}

impl Decode for bool {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Bool(value) => Some(value),
            _ => wrong(node, cx, "invalid type", "true or false without quotes"),
        }
    }
    fn encode(&self) -> Json {
        json!(self)
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "type": "boolean" })
    }
}

impl Decode for String {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        from_text(node, cx, "invalid type", "a string", |text| Ok(text.to_string()))
    }
    fn encode(&self) -> Json {
        json!(self)
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "type": "string" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_exact() {
        assert_eq!(parse_duration("2302.6us"), Ok(Span(2_302_600)));
        assert_eq!(parse_duration("0.1s"), Ok(Span::from_ms(100)));
        assert_eq!(parse_duration("106751d").map(|span| span.0), Ok(106_751 * 86_400_000_000_000));
        // The last nanosecond that fits, and the one after it.
        assert_eq!(parse_duration("9223372036854775807ns"), Ok(Span::MAX));
        assert!(parse_duration("9223372036854775808ns").is_err());
        assert_eq!(parse_duration("9223372036.854775807s"), Ok(Span::MAX));
        // Through a float this would be 9007199254740992.
        assert_eq!(parse_duration("9007199254740.993us"), Ok(Span(9_007_199_254_740_993)));
    }

    #[test]
    fn durations_format_exactly_and_compactly() {
        for (ns, text) in [(0, "0s"), (1, "1ns"), (1_500, "1.5us"), (20_000_001, "20.000001ms"), (3_000_000_000, "3s")]
        {
            assert_eq!(duration_text(Span(ns)), text);
            assert_eq!(parse_duration(text), Ok(Span(ns)));
        }
        assert_eq!(parse_duration(&duration_text(Span::MAX)), Ok(Span::MAX));
    }

    #[test]
    fn error_never_suggests_a_different_quantity() {
        assert_eq!(parse_duration("5m"), Err("\"5m\" is ambiguous; write \"5ms\" or \"5min\"".into()));
        for input in ["500ps", "300y", "5 mss", "", "ms"] {
            assert!(!parse_duration(input).expect_err(input).contains("did you mean"));
        }
    }

    #[test]
    fn numeric_token_parses_as_murmur3_token() {
        let token = |text: &str| {
            let node = Node::new(Value::Number(text.into()), crate::syntax::json::Origin::Nowhere);
            Token::decode(&node, &mut Errors::default()).map(|token| token.0.0)
        };
        assert_eq!(token("0"), Some(0xffff_ffff_ffff_ffff));
        assert_eq!(token("-1"), Some(u128::MAX));
        assert_eq!(token("-9223372036854775808"), Some(0x8000_0000_0000_0000_ffff_ffff_ffff_ffff));
        assert_eq!((token("9223372036854775808"), token("0.5")), (None, None));
    }

    #[test]
    fn parses_sizes_rates_and_positions() {
        assert_eq!((parse_size("1.5kB"), parse_size("2MiB")), (Ok(Size(1_500)), Ok(Size(2 << 20))));
        assert!(parse_size("1.5B").is_err() && parse_size("1e30B").is_err());
        assert_eq!(["100Mb/s", "1GB/h"].map(parse_throughput), [12_500_000, 277_778].map(Throughput).map(Ok));
        assert_eq!(parse_rate("0.183/ms").map(|rate| (rate.events, rate.per)), Ok((0.183, Span::from_ms(1))));
        assert!(parse_rate("5/m").is_err() && parse_rate("5").is_err());
        assert_eq!(parse_position("90deg"), Ok(Position(1 << 126)));
        assert_eq!(parse_position("180.0deg"), Ok(Position(1 << 127)));
        assert_eq!(parse_position("0x0000000000000000000000000000000f"), Ok(Position(15)));
        assert!(
            parse_position("360deg").is_err() && parse_position("0x0f").is_err() && parse_position("-1deg").is_err()
        );
    }
}
