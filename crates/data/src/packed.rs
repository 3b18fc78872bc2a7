//! A compact text encoding of numbers, which makes up most of each line of a journal.
//!
//! Each character holds six bits. An integer is stored five bits per character, lowest first, and the sixth bit marks a
//! continuation. Floats round-trip exactly: most are integers, millionths (nanoseconds in ms) or ratios of counts, and
//! are stored as such. Repeated values are run-length encoded.

use dynamo_sim_core::measure::{Metric, MetricValue};

const DIGITS: &[u8; 64] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-_";

/// Separates lists whose lengths are not stored. It is not a digit.
pub(crate) const SECTION_END: char = '.';

/// The number of a float's bits that follow its tag. The top four bits are stored with the tag.
const FLOAT_LOW_BITS: u32 = 60;

/// The tag of an encoded value, stored in the lowest three bits of its first number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    /// A run of metrics that have no value.
    Absent,
    /// A run of repetitions of the previous value.
    Repeat,
    Whole,
    Millionths,
    /// A count of millionths that is decoded by multiplying by 1e-6, which rounds differently from dividing by 1e6.
    ByMillionth,
    /// A numerator, followed by the denominator.
    Ratio,
    Float,
    /// A non-numeric value, stored as its index in [`NON_NUMERIC`].
    Other,
}

const KINDS: [Kind; 8] = [
    Kind::Absent,
    Kind::Repeat,
    Kind::Whole,
    Kind::Millionths,
    Kind::ByMillionth,
    Kind::Ratio,
    Kind::Float,
    Kind::Other,
];

const NON_NUMERIC: [MetricValue; 4] =
    [MetricValue::TooFewSamples, MetricValue::Never, MetricValue::NotJudged, MetricValue::NothingToMeasure];

/// The code, under `Kind::Other`, of a lower bound. The bound's number follows.
const AT_LEAST: u64 = NON_NUMERIC.len() as u64;

/// Encodes numbers as compact text.
#[derive(Clone, Debug, Default)]
pub struct Packer(String);

impl Packer {
    fn digit(&mut self, bits: u64) {
        self.0.push(char::from(DIGITS[(bits % 64) as usize]));
    }

    /// Appends an integer.
    pub fn write_u64(&mut self, mut number: u64) {
        while number >= 32 {
            self.digit(32 | (number % 32));
            number /= 32;
        }
        self.digit(number);
    }

    pub(crate) fn end_section(&mut self) {
        self.0.push(SECTION_END);
    }

    fn tagged(&mut self, kind: Kind, number: u64) {
        self.write_u64(number << 3 | kind as u64);
    }

    /// Appends a metric's value exactly, in a compact form if one applies.
    pub fn write_value(&mut self, value: MetricValue) {
        if let MetricValue::AtLeast(least) = value {
            self.tagged(Kind::Other, AT_LEAST);
            return self.write_value(MetricValue::Number(least));
        }
        let MetricValue::Number(number) = value else {
            let index = NON_NUMERIC.iter().position(|other| *other == value);
            return self.tagged(Kind::Other, index.expect("non-numeric values are listed in NON_NUMERIC") as u64);
        };
        let equals = |float: f64| float.to_bits() == number.to_bits();
        let whole = number as u64;
        let millionths = (number * 1e6).round() as u64;
        // Larger integers would take at least as many characters as a float.
        if whole < 1 << 50 && equals(whole as f64) {
            self.tagged(Kind::Whole, whole);
        } else if millionths < 1 << 50 && equals(millionths as f64 / 1e6) {
            self.tagged(Kind::Millionths, millionths);
        } else if millionths < 1 << 50 && equals(millionths as f64 * 1e-6) {
            self.tagged(Kind::ByMillionth, millionths);
        } else if let Some((numerator, denominator)) = ratio(number) {
            self.tagged(Kind::Ratio, numerator);
            self.write_u64(denominator);
        } else {
            let bits = number.to_bits();
            self.tagged(Kind::Float, bits >> FLOAT_LOW_BITS);
            for shift in (0..FLOAT_LOW_BITS).step_by(6) {
                self.digit(bits >> shift);
            }
        }
    }

    /// Appends values in the order of `vocabulary`, marking the metrics that have no value.
    pub fn write_values(&mut self, vocabulary: &[Metric], values: &[(Metric, MetricValue)]) {
        let mut values = values.iter().peekable();
        let mut last = None;
        let mut pending = (Kind::Absent, 0);
        for metric in vocabulary {
            let value = values.next_if(|(known, _)| known == metric).map(|(_, value)| *value);
            let kind = match value {
                None => Some(Kind::Absent),
                Some(value) if last.is_some_and(|last| is_bit_identical(last, value)) => Some(Kind::Repeat),
                Some(_) => None,
            };
            if pending.1 > 0 && kind != Some(pending.0) {
                self.tagged(pending.0, pending.1);
                pending.1 = 0;
            }
            if let Some(kind) = kind {
                pending = (kind, pending.1 + 1);
            } else if let Some(value) = value {
                self.write_value(value);
                last = Some(value);
            }
        }
        assert!(values.next().is_none(), "values must be in vocabulary order");
        if pending.1 > 0 {
            self.tagged(pending.0, pending.1);
        }
    }

    /// Returns the encoded text, which consists of letters, digits, `-` and `_`.
    pub fn finish(self) -> String {
        self.0
    }
}

/// Returns whether two values are the same to the last bit.
fn is_bit_identical(left: MetricValue, right: MetricValue) -> bool {
    match (left, right) {
        (MetricValue::Number(number), MetricValue::Number(right)) => number.to_bits() == right.to_bits(),
        _ => left == right,
    }
}

/// Finds, by continued fractions, a ratio of integers that equals this float exactly and is shorter to encode.
fn ratio(number: f64) -> Option<(u64, u64)> {
    const MAX_TERM: f64 = (1u64 << 24) as f64;
    let mut previous = (0.0, 1.0);
    let mut current = (1.0, 0.0);
    let mut rest = number;
    while (0.0..MAX_TERM).contains(&rest) {
        let whole = rest.floor();
        (previous, current) = (current, (whole * current.0 + previous.0, whole * current.1 + previous.1));
        if current.0 > MAX_TERM || current.1 > MAX_TERM {
            return None;
        }
        if (current.0 / current.1).to_bits() == number.to_bits() {
            return Some((current.0 as u64, current.1 as u64));
        }
        rest = 1.0 / (rest - whole);
    }
    None
}

/// Decodes the text of a [`Packer`]. Each method returns `None` if the text is malformed.
#[derive(Clone, Debug)]
pub struct Unpacker<'a>(std::slice::Iter<'a, u8>);

impl<'a> Unpacker<'a> {
    pub fn new(text: &'a str) -> Unpacker<'a> {
        Unpacker(text.as_bytes().iter())
    }

    /// Returns whether the whole text has been read.
    pub(crate) fn is_at_end(&self) -> bool {
        self.0.len() == 0
    }

    fn digit(&mut self) -> Option<u64> {
        Some(match *self.0.next()? {
            digit @ b'0'..=b'9' => u64::from(digit - b'0'),
            digit @ b'A'..=b'Z' => u64::from(digit - b'A') + 10,
            digit @ b'a'..=b'z' => u64::from(digit - b'a') + 36,
            b'-' => 62,
            b'_' => 63,
            _ => return None,
        })
    }

    /// Reads an integer.
    pub(crate) fn read_u64(&mut self) -> Option<u64> {
        let mut number = 0u64;
        let mut shift = 0;
        loop {
            let digit = self.digit()?;
            let bits = digit % 32;
            if shift >= u64::BITS || bits << shift >> shift != bits {
                return None;
            }
            number |= bits << shift;
            if digit < 32 {
                return Some(number);
            }
            shift += 5;
        }
    }

    fn tagged(&mut self) -> Option<(Kind, u64)> {
        let number = self.read_u64()?;
        Some((KINDS[(number % 8) as usize], number / 8))
    }

    fn decode_value(&mut self, kind: Kind, number: u64) -> Option<MetricValue> {
        Some(MetricValue::Number(match kind {
            Kind::Absent | Kind::Repeat => return None,
            Kind::Whole => number as f64,
            Kind::Millionths => number as f64 / 1e6,
            Kind::ByMillionth => number as f64 * 1e-6,
            Kind::Ratio => number as f64 / self.read_u64()? as f64,
            Kind::Float => {
                let mut bits = Some(number).filter(|bits| *bits < 16)? << FLOAT_LOW_BITS;
                for shift in (0..FLOAT_LOW_BITS).step_by(6) {
                    bits |= self.digit()? << shift;
                }
                f64::from_bits(bits)
            }
            Kind::Other if number == AT_LEAST => {
                let (kind, number) = self.tagged().filter(|(kind, _)| *kind != Kind::Other)?;
                return self.decode_value(kind, number)?.number().map(MetricValue::AtLeast);
            }
            Kind::Other => return NON_NUMERIC.get(usize::try_from(number).ok()?).copied(),
        }))
    }

    /// Reads a metric's value.
    pub fn read_value(&mut self) -> Option<MetricValue> {
        let (kind, number) = self.tagged()?;
        self.decode_value(kind, number)
    }

    /// Reads the rest of the text as values of the columns in `vocabulary`, omitting absent ones.
    pub fn read_values<C: Clone>(mut self, vocabulary: &[C]) -> Option<Vec<(C, MetricValue)>> {
        let mut values = Vec::with_capacity(vocabulary.len());
        let mut rest = vocabulary;
        while !rest.is_empty() {
            let (kind, number) = self.tagged()?;
            let count = if matches!(kind, Kind::Absent | Kind::Repeat) { usize::try_from(number).ok()? } else { 1 };
            let (columns, after) = rest.split_at_checked(count)?;
            rest = after;
            match kind {
                Kind::Absent => {}
                Kind::Repeat => {
                    let (_, last) = *values.last()?;
                    values.extend(columns.iter().map(|metric| (metric.clone(), last)));
                }
                kind => values.push((columns[0].clone(), self.decode_value(kind, number)?)),
            }
        }
        // A run has dozens of lists with few of the columns, and `compare` holds those of many runs.
        values.shrink_to_fit();
        self.is_at_end().then_some(values)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packed(value: f64) -> String {
        let mut packer = Packer::default();
        packer.write_value(MetricValue::Number(value));
        packer.finish()
    }

    #[test]
    fn numbers_round_trip_exactly() {
        let lengths = [(0.0, 1), (3.0, 1), (98.0, 2), (2.208768, 5), (97.0 / 98.0, 4), (0.1 + 0.2, 11), (1e300, 12)];
        for (number, length) in lengths {
            assert_eq!(packed(number).len(), length, "{number} is {}", packed(number));
        }
        let hard = [-0.0, 5e-324, f64::MAX, f64::INFINITY, -7.0, 1e21, 123_456_789.123_456_79, (1u64 << 50) as f64];
        let fractions = (1..2_000)
            .map(|denominator| 7.0 / f64::from(denominator))
            .chain((1..2_000).map(|ns| f64::from(ns) * 1.7 / 1e6));
        for number in hard.into_iter().chain(lengths.map(|(number, _)| number)).chain(fractions) {
            let text = packed(number);
            let read = Unpacker::new(&text).read_value().and_then(MetricValue::number).map(f64::to_bits);
            assert_eq!(read, Some(number.to_bits()), "{number} is {text}");
        }
        for whole in [0, 31, 32, 1 << 40, u64::MAX] {
            let mut packer = Packer::default();
            packer.write_u64(whole);
            assert_eq!(Unpacker::new(&packer.finish()).read_u64(), Some(whole));
        }
    }

    #[test]
    fn metric_values_round_trip() {
        let vocabulary = Metric::all();
        let values: Vec<(Metric, MetricValue)> = vocabulary
            .iter()
            .enumerate()
            .filter(|(index, _)| index % 7 > 1)
            .map(|(index, metric)| {
                (
                    metric.clone(),
                    if index % 5 == 0 {
                        NON_NUMERIC[index % 4]
                    } else {
                        MetricValue::Number((index / 20 % 3) as f64 / 3.0)
                    },
                )
            })
            .collect();
        let mut packer = Packer::default();
        packer.write_values(&vocabulary, &values);
        let text = packer.finish();
        assert_eq!(Unpacker::new(&text).read_values(&vocabulary), Some(values));
        assert_eq!(Unpacker::new(&text[..text.len() - 1]).read_values(&vocabulary), None);
        assert_eq!(Unpacker::new(&format!("{text}0")).read_values(&vocabulary), None);
        assert_eq!(Unpacker::new("zzzzzzzzzzzzzzzz").read_u64(), None, "more than 64 bits");
    }
}
