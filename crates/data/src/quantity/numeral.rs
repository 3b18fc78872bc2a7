//! Parses numerals with a decimal point or comma, thousands separators and an exponent.

use crate::decimal::Decimal;

/// Bounds the significant digits kept in a fraction, so that multiplying by the nanoseconds in a day still fits in 128
/// bits.
const DIGITS_LIMIT: u128 = 10u128.pow(23);

/// The decimal mark that neighbouring numbers use. It decides what `1,500` and `1.500` mean.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DecimalMark {
    /// Nothing is known: `1.500` is 1.5, and `1,500` is ambiguous.
    #[default]
    Unknown,
    Point,
    Comma,
    /// Both marks occur, so both spellings are ambiguous.
    Mixed,
}

impl DecimalMark {
    /// Combines the evidence of two numbers about the decimal mark.
    pub fn merge(self, other: DecimalMark) -> DecimalMark {
        match (self, other) {
            (known, DecimalMark::Unknown) | (DecimalMark::Unknown, known) => known,
            _ if self == other => self,
            _ => DecimalMark::Mixed,
        }
    }
}

/// The roles that the points and commas of a numeral can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    /// The numeral has no point or comma.
    Plain,
    /// This character is the decimal mark, whether it occurs or not; the other one separates thousands.
    Decimal(char),
    /// This character occurs once, before three digits.
    Either(char),
}

/// A number as written, before its decimal mark is resolved.
#[derive(Clone, Copy, Debug)]
pub struct Numeral<'a> {
    pub is_negative: bool,
    mantissa: &'a str,
    exponent: Option<i32>,
    shape: Shape,
}

impl<'a> Numeral<'a> {
    /// Splits a text into its leading number and the rest, without the spaces between them.
    pub(crate) fn parse_prefix(text: &'a str) -> Option<(Numeral<'a>, &'a str)> {
        let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
        let (mantissa, rest) = unsigned.split_at(mantissa_length(unsigned.as_bytes()));
        let (exponent, rest) = split_exponent(rest).map_or((None, rest), |(exponent, rest)| (Some(exponent), rest));
        let shape = match shape(mantissa)? {
            Shape::Either(mark) if exponent.is_some() => Shape::Decimal(mark),
            shape => shape,
        };
        Some((Numeral { is_negative: text.starts_with('-'), mantissa, exponent, shape }, rest.trim_start()))
    }

    /// Returns the decimal mark that this numeral implies.
    pub fn decimal_mark(&self) -> DecimalMark {
        match self.shape {
            Shape::Decimal('.') => DecimalMark::Point,
            Shape::Decimal(_) => DecimalMark::Comma,
            Shape::Plain | Shape::Either(_) => DecimalMark::Unknown,
        }
    }

    /// Returns whether the numeral's value under this decimal mark differs from its value under an unknown mark.
    pub(crate) fn depends_on_mark(&self, mark: DecimalMark) -> bool {
        self.shape == Shape::Either(',') || self.shape == Shape::Either('.') && mark == DecimalMark::Comma
    }

    /// Returns the absolute value, or both interpretations if the numeral is ambiguous.
    pub fn value(&self, mark: DecimalMark) -> Result<Decimal, [String; 2]> {
        let decimal_mark = match (self.shape, mark) {
            (Shape::Decimal(known), _) => known,
            (Shape::Plain, _) | (_, DecimalMark::Point) | (Shape::Either('.'), DecimalMark::Unknown) => '.',
            (_, DecimalMark::Comma) => ',',
            (Shape::Either(either), _) => {
                let fraction = self.mantissa.replace(either, ".");
                let fraction = fraction.trim_end_matches('0').trim_end_matches('.');
                return Err([self.mantissa.replace(either, ""), fraction.into()]);
            }
        };
        let (whole, fraction) = self.mantissa.split_once(decimal_mark).unwrap_or((self.mantissa, ""));
        let mut number = Decimal { digits: 0, scale: 0 };
        let push = |digits: u128, digit: u8| digits.saturating_mul(10).saturating_add(u128::from(digit - b'0'));
        number.digits = whole.bytes().filter(u8::is_ascii_digit).fold(0, push);
        for digit in fraction.trim_end_matches('0').bytes().filter(u8::is_ascii_digit) {
            if number.digits < DIGITS_LIMIT {
                number = Decimal { digits: push(number.digits, digit), scale: number.scale + 1 };
            }
        }
        Ok(number.shifted(self.exponent.unwrap_or(0)))
    }

    /// Returns the unsigned value rounded to its shortest form, for a number that a program may have printed from a
    /// float: NumPy writes 0.3 as `2.999999999999999889e-01`.
    pub(crate) fn shortest_value(&self, mark: DecimalMark) -> Result<Decimal, [String; 2]> {
        let exact = self.value(mark)?;
        if self.exponent.is_none() || exact.digits < 10u128.pow(15) {
            return Ok(exact);
        }
        let shortest = format!("{:e}", exact.to_f64());
        Numeral::parse_prefix(&shortest).map_or(Ok(exact), |(numeral, _)| numeral.value(DecimalMark::Point))
    }
}

/// Returns the length of the leading digits, with the marks and separators between them.
fn mantissa_length(bytes: &[u8]) -> usize {
    let digits = |from: usize| bytes[from..].iter().take_while(|byte| byte.is_ascii_digit()).count();
    let mut length = digits(0);
    let mut has_mark = false;
    let has_groups = (1..=3).contains(&length) && bytes[0] != b'0';
    while let Some(&next) = bytes.get(length) {
        let following = digits(length + 1);
        let belongs = match next {
            b'.' => following > 0 || length > 0 && !has_mark,
            b',' | b'_' => following > 0 && length > 0,
            b' ' | b'\'' => following == 3 && has_groups && !has_mark,
            _ => false,
        };
        if !belongs {
            break;
        }
        has_mark |= matches!(next, b'.' | b',');
        length += 1 + following;
    }
    length
}

fn split_exponent(text: &str) -> Option<(i32, &str)> {
    let signed = text.strip_prefix(['e', 'E'])?;
    let unsigned = signed.strip_prefix(['+', '-']).unwrap_or(signed);
    let (digits, rest) = unsigned.split_at(unsigned.bytes().take_while(u8::is_ascii_digit).count());
    // Beyond the range of floats, all exponents have the same effect.
    let size = digits.parse::<i32>().map_or(999, |size| size.min(999));
    if digits.is_empty() {
        return None;
    }
    Some((if signed.starts_with('-') { -size } else { size }, rest))
}

/// Classifies the points and commas in a mantissa. Returns `None` for non-numbers such as dates and IP addresses.
fn shape(mantissa: &str) -> Option<Shape> {
    let Some(last) = mantissa.bytes().rposition(|byte| matches!(byte, b'.' | b',')) else {
        return (!mantissa.is_empty()).then_some(Shape::Plain);
    };
    let (mark, other) = if mantissa.as_bytes()[last] == b'.' { ('.', ',') } else { (',', '.') };
    let whole = &mantissa[..last];
    if whole.contains(mark) {
        is_grouped(mantissa, mark).then_some(Shape::Decimal(other))
    } else if whole.contains(other) {
        is_grouped(whole, other).then_some(Shape::Decimal(mark))
    } else if is_grouped(mantissa, mark) {
        Some(Shape::Either(mark))
    } else {
        Some(Shape::Decimal(mark))
    }
}

/// Returns whether the digits are in groups of thousands. Indian lakhs have inner groups of two.
fn is_grouped(digits: &str, separator: char) -> bool {
    let mut groups = digits.split(separator);
    let is_group =
        |group: &str, min_len| (min_len..=3).contains(&group.len()) && group.bytes().all(|b| b.is_ascii_digit());
    groups.next().is_some_and(|first| is_group(first, 1) && !first.starts_with('0'))
        && groups.next_back().is_some_and(|last| is_group(last, 3))
        && groups.all(|inner| is_group(inner, 2))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(text: &str, mark: DecimalMark) -> Option<Result<f64, [String; 2]>> {
        let (numeral, _) = Numeral::parse_prefix(text).filter(|(_, rest)| rest.is_empty())?;
        Some(numeral.shortest_value(mark).map(Decimal::to_f64))
    }

    #[test]
    fn parses_common_number_formats() {
        let spellings = "1234.5|1234,5|1,234.5|1.234,5|1 234,5|1'234.50|1_234.5|+1.2345e3|1,2345E+03|12345e-1|01234.5";
        for text in spellings.split('|') {
            assert_eq!(value(text, DecimalMark::Unknown), Some(Ok(1234.5)), "{text}");
        }
        for (text, number) in
            [(".5", 0.5), ("5.", 5.0), ("0,500", 0.5), ("1.234.567", 1234567.0), ("12,34,567", 1234567.0)]
        {
            assert_eq!(value(text, DecimalMark::Unknown), Some(Ok(number)), "{text}");
        }
        assert_eq!(value("2.999999999999999889e-01", DecimalMark::Unknown), Some(Ok(0.3)));
    }

    #[test]
    fn decimal_mark_resolves_three_digit_ambiguity() {
        let both = Some(Err(["1500".to_string(), "1.5".to_string()]));
        assert_eq!(
            [DecimalMark::Unknown, DecimalMark::Mixed].map(|mark| value("1,500", mark)),
            [both.clone(), both.clone()]
        );
        assert_eq!(
            [DecimalMark::Point, DecimalMark::Comma].map(|mark| value("1,500", mark)),
            [Some(Ok(1500.0)), Some(Ok(1.5))]
        );
        assert_eq!(
            [DecimalMark::Unknown, DecimalMark::Comma].map(|mark| value("1.500", mark)),
            [Some(Ok(1.5)), Some(Ok(1500.0))]
        );
        assert_eq!(value("1.500", DecimalMark::Mixed), both);
    }

    #[test]
    fn rejects_dates_and_addresses() {
        for text in ["", "-", ".", "e5", "1.2.3", "01.05.2026", "10.0.0.1", "1,2,3", "1,23.5", "1 23", "0 500", "1e"] {
            assert_eq!(value(text, DecimalMark::Unknown), None, "{text}");
        }
    }
}
