//! Reads the HdrHistogram interval logs that load generators write, in the V0, V1 and V2 encodings.
//!
//! The `hdrhistogram` crate reads only V2, and allocates as much as a header requests. This decoder stores only
//! non-empty buckets.

use std::collections::BTreeMap;
use std::io::Read;

use base64::Engine;
use base64::alphabet::STANDARD;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};
use dynamo_sim_core::kernel::Span;
use flate2::read::ZlibDecoder;

use super::FileErrors;
use super::samples::{SampleFile, SampleSet};
use crate::input_error::InputError;

/// The maximum number of values kept per histogram. Larger histograms are downsampled.
const MAX_REPRESENTATIVES: u64 = 1 << 16;

const MAX_TAGS: usize = 1_024;
/// The limit on non-empty buckets, summed over all tags.
const MAX_BUCKETS: usize = 1 << 22;
/// The limits on the decompressed bytes of one histogram, and of the whole log.
const MAX_HISTOGRAM_BYTES: usize = 16 << 20;
const MAX_LOG_BYTES: usize = 256 << 20;

/// The cookies of the encodings V0, V1 and V2, plain and compressed, without the bits that give the size of a count.
const PLAIN_COOKIES: [u64; 3] = [0x1c84_9308, 0x1c84_9301, 0x1c84_9303];
const COMPRESSED_COOKIES: [u64; 3] = [0x1c84_9309, 0x1c84_9302, 0x1c84_9304];
const WORD_SIZE_BITS: u64 = 0xf0;

/// Returns whether the text is a histogram log rather than a table. All cookies share a Base64 prefix.
pub fn is_log(text: &str) -> bool {
    let first_lines = text.lines().filter(|line| !line.trim().is_empty() && !is_comment(line)).take(2);
    first_lines.into_iter().any(|line| {
        let encoded = fields(line).next_back().unwrap_or("");
        is_legend(line) || encoded.len() > 20 && (encoded.starts_with("HIST") || encoded.starts_with("DHIST"))
    })
}

/// Reads a log, and merges the histograms that have the same tag.
pub fn read(text: &str) -> Result<SampleFile, FileErrors> {
    let mut log = Log::default();
    for (number, line) in (1..).zip(text.lines()) {
        if !line.trim().is_empty() && !is_comment(line) && !is_legend(line) {
            log.add(line).map_err(|error| error.on_line(number))?;
        }
    }
    log.histograms.retain(|_, histogram| histogram.count > 0);
    if log.histograms.is_empty() {
        return Err(FileErrors::for_file("the histogram log contains no values"));
    }
    let tagged = log.histograms.into_iter().map(|(tag, histogram)| (tag.to_string(), histogram.representatives()));
    Ok(SampleFile {
        sets: tagged.collect(),
        is_histogram_log: true,
        is_in_microseconds: text.starts_with("#[Logging for: "),
    })
}

/// The midpoint and count of each non-empty bucket.
pub type BucketCounts = Vec<(u64, u64)>;

/// Returns each tag's merged histogram without downsampling, or `None` if the log is corrupt.
pub fn buckets_by_tag(text: &str) -> Option<Vec<(&str, BucketCounts)>> {
    let mut log = Log::default();
    text.lines().filter(|line| !is_comment(line) && !is_legend(line)).try_for_each(|line| log.add(line)).ok()?;
    Some(log.histograms.into_iter().map(|(tag, histogram)| (tag, histogram.counts.into_iter().collect())).collect())
}

fn corrupt_error() -> InputError {
    InputError::new("the histogram is corrupt or truncated")
}

fn is_comment(line: &str) -> bool {
    line.trim_start_matches([' ', '"']).starts_with('#')
}

fn is_legend(line: &str) -> bool {
    line.trim_start_matches([' ', '"']).starts_with("StartTimestamp")
}

/// Splits a log entry into fields. The numeric fields are unused, so decimal commas do no harm.
fn fields(line: &str) -> impl DoubleEndedIterator<Item = &str> {
    line.split([',', ';', '\t']).map(|field| field.trim().trim_matches('"')).filter(|field| !field.is_empty())
}

#[derive(Default)]
struct Log<'a> {
    histograms: BTreeMap<&'a str, Histogram>,
    bucket_count: usize,
    byte_count: usize,
}

impl<'a> Log<'a> {
    fn add(&mut self, line: &'a str) -> Result<(), InputError> {
        let tag = line.trim_start_matches([' ', '"']).strip_prefix("Tag=");
        let tag = tag.map_or("", |rest| rest.split([',', '"']).next().unwrap_or(rest));
        let encoded = fields(line).next_back().unwrap_or("");
        if encoded.starts_with("DHIST") {
            return Err(InputError::new("histograms of floating-point values (DoubleHistogram) are not supported"));
        }
        let bytes = if encoded.starts_with("HIST") { decode_base64(encoded) } else { None };
        let bytes = decompress(bytes.ok_or_else(|| InputError::new("invalid HdrHistogram log entry"))?)?;
        self.byte_count += bytes.len();
        if self.byte_count > MAX_LOG_BYTES {
            let reason = format!("the decompressed histograms exceed the limit of {} MiB", MAX_LOG_BYTES >> 20);
            return Err(InputError::new(reason));
        }
        if self.histograms.len() == MAX_TAGS && !self.histograms.contains_key(tag) {
            return Err(InputError::over_limit(MAX_TAGS, "tags"));
        }
        let mut decoder = CountDecoder::new(&bytes).ok_or_else(corrupt_error)?;
        let new = || Histogram { buckets: decoder.buckets, counts: BTreeMap::new(), count: 0 };
        let histogram = self.histograms.entry(tag).or_insert_with(new);
        while let Some((value, count)) = decoder.next_bucket()? {
            histogram.count = histogram
                .count
                .checked_add(count)
                .ok_or_else(|| InputError::new("the histogram's counts add up to more than 2^64"))?;
            let bucket_total = histogram.counts.entry(histogram.buckets.midpoint(value)).or_insert(0);
            self.bucket_count += usize::from(*bucket_total == 0);
            *bucket_total += count;
            if self.bucket_count > MAX_BUCKETS {
                return Err(InputError::over_limit(MAX_BUCKETS, "distinct values"));
            }
        }
        Ok(())
    }
}

/// The merged histograms of one tag, at the precision of the first.
struct Histogram {
    buckets: BucketLayout,
    /// The count of each bucket, keyed by the bucket's midpoint.
    counts: BTreeMap<u64, u64>,
    count: u64,
}

impl Histogram {
    /// Returns all values, or [`MAX_REPRESENTATIVES`] with the same quantiles.
    fn representatives(&self) -> SampleSet {
        let total = u128::from(self.count);
        let kept = u128::from(self.count.min(MAX_REPRESENTATIVES));
        let mut values = SampleSet::default();
        let mut cumulative = 0;
        let mut taken = 0;
        for (&value, &count) in &self.counts {
            cumulative += u128::from(count);
            // The i-th kept value is the quantile (i + 1/2) / `kept`.
            let target = (2 * cumulative * kept / total).div_ceil(2);
            if target > taken {
                values.amounts.push(value);
                values.weights.push((target - taken) as u32);
                taken = target;
            }
        }
        values
    }
}

/// A histogram's bucket layout: 2^(`half_bits` + 1) buckets of the smallest width, then 2^`half_bits` per doubling.
#[derive(Clone, Copy)]
struct BucketLayout {
    /// The base-2 logarithm of the smallest bucket width.
    unit_bits: u32,
    half_bits: u32,
}

impl BucketLayout {
    fn new(digits: u64, lowest: u64) -> Option<BucketLayout> {
        let exact_below = 2 * 10u64.pow(u32::try_from(digits).ok().filter(|digits| *digits <= 5)?);
        let buckets =
            BucketLayout { unit_bits: lowest.checked_ilog2()?, half_bits: exact_below.next_power_of_two().ilog2() - 1 };
        (buckets.unit_bits + buckets.half_bits < 63).then_some(buckets)
    }

    /// Returns a bucket's lower bound, or `None` if it exceeds the longest duration.
    fn lower_bound(self, index: u64) -> Option<u64> {
        let doublings = u32::try_from((index >> self.half_bits).saturating_sub(1)).ok().filter(|count| *count < 64)?;
        let steps = u128::from(index - (u64::from(doublings) << self.half_bits));
        u64::try_from(steps << doublings << self.unit_bits).ok().filter(|value| *value <= Span::MAX.0)
    }

    /// Returns the midpoint of the bucket that contains `value`.
    fn midpoint(self, value: u64) -> u64 {
        let width = 1 << value.checked_ilog2().unwrap_or(0).saturating_sub(self.half_bits).max(self.unit_bits);
        value / width * width + width / 2
    }
}

/// A cursor over the encoded counts of one histogram.
struct CountDecoder<'a> {
    buckets: BucketLayout,
    /// The size of a count in bytes; `None` in V2, whose counts have variable length.
    word_size: Option<usize>,
    rest: &'a [u8],
    index: u64,
}

impl<'a> CountDecoder<'a> {
    fn new(mut bytes: &'a [u8]) -> Option<CountDecoder<'a>> {
        let cookie = read_be(&mut bytes, 4)?;
        let version = PLAIN_COOKIES.iter().position(|known| *known == cookie & !WORD_SIZE_BITS)?;
        let [length, offset] = if version == 0 { [0, 0] } else { [read_be(&mut bytes, 4)?, read_be(&mut bytes, 4)?] };
        let buckets = BucketLayout::new(read_be(&mut bytes, 4)?, read_be(&mut bytes, 8)?)?;
        // V0 stores the total count here; V1 and V2 store a floating-point conversion factor.
        let _highest = read_be(&mut bytes, 8)?;
        let factor = read_be(&mut bytes, 8)?;
        if version > 0 {
            if offset != 0 || factor != 1f64.to_bits() {
                return None;
            }
            bytes = bytes.get(..usize::try_from(length).ok()?)?;
        }
        let word_size = if version < 2 { Some((cookie & WORD_SIZE_BITS) as usize >> 4) } else { None };
        matches!(word_size, None | Some(2 | 4 | 8)).then_some(CountDecoder {
            buckets,
            word_size,
            rest: bytes,
            index: 0,
        })
    }

    /// Returns the lower bound and count of the next non-empty bucket.
    fn next_bucket(&mut self) -> Result<Option<(u64, u64)>, InputError> {
        while !self.rest.is_empty() {
            let (count, covered) = match self.word_size {
                Some(size) => (read_be(&mut self.rest, size).ok_or_else(corrupt_error)?, 1),
                // The sign is the lowest bit, and a negative number is a run of empty buckets.
                None => match read_varint(&mut self.rest).ok_or_else(corrupt_error)? {
                    zigzag if zigzag % 2 == 0 => (zigzag / 2, 1),
                    zigzag => (0, zigzag / 2 + 1),
                },
            };
            let index = self.index;
            self.index = index.checked_add(covered).ok_or_else(corrupt_error)?;
            if count > 0 {
                return Ok(Some((self.buckets.lower_bound(index).ok_or_else(corrupt_error)?, count)));
            }
        }
        Ok(None)
    }
}

/// Consumes a big-endian number of `size` bytes.
fn read_be(bytes: &mut &[u8], size: usize) -> Option<u64> {
    Some(bytes.split_off(..size)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

/// Consumes a LEB128 varint whose ninth byte carries a full eight bits.
fn read_varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..56).step_by(7) {
        let byte = *bytes.split_off_first()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    Some(number | u64::from(*bytes.split_off_first()?) << 56)
}

fn decompress(bytes: Vec<u8>) -> Result<Vec<u8>, InputError> {
    let mut rest = &bytes[..];
    if !COMPRESSED_COOKIES.contains(&(read_be(&mut rest, 4).ok_or_else(corrupt_error)? & !WORD_SIZE_BITS)) {
        return Ok(bytes);
    }
    let mut plain = Vec::new();
    let decoder = ZlibDecoder::new(rest.get(4..).ok_or_else(corrupt_error)?);
    decoder.take(MAX_HISTOGRAM_BYTES as u64 + 1).read_to_end(&mut plain).map_err(|_| corrupt_error())?;
    if plain.len() > MAX_HISTOGRAM_BYTES {
        let reason = format!("the decompressed histogram exceeds the limit of {} MiB", MAX_HISTOGRAM_BYTES >> 20);
        return Err(InputError::new(reason));
    }
    Ok(plain)
}

/// Decodes a log's Base64 payload. Truncated input yields its complete bytes, so that the histogram decoder can report
/// the error.
pub fn decode_base64(text: &str) -> Option<Vec<u8>> {
    const LENIENT: GeneralPurpose = GeneralPurpose::new(&STANDARD, NO_PAD.with_decode_allow_trailing_bits(true));
    let digits = match text.trim_end_matches('=').as_bytes() {
        // A lone digit after the last group of four holds no whole byte.
        [groups @ .., last] if groups.len() % 4 == 0 && STANDARD.as_str().as_bytes().contains(last) => groups,
        digits => digits,
    };
    LENIENT.decode(digits).ok()
}

#[cfg(test)]
mod tests {
    use hdrhistogram::serialization::V2DeflateSerializer;
    use hdrhistogram::serialization::interval_log::{IntervalLogWriterBuilder, Tag};
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    type Reference = hdrhistogram::Histogram<u64>;

    fn encode_log<'a>(histograms: impl IntoIterator<Item = (Option<&'a str>, &'a Reference)>) -> String {
        let (mut text, mut serializer) = (Vec::new(), V2DeflateSerializer::new());
        let mut log = IntervalLogWriterBuilder::new().begin_log_with(&mut text, &mut serializer).expect("memory");
        let second = std::time::Duration::from_secs(1);
        for (tag, histogram) in histograms {
            log.write_histogram(histogram, second, second, tag.and_then(Tag::new)).expect("memory");
        }
        String::from_utf8(text).expect("a log is text")
    }

    fn histogram() -> impl Strategy<Value = Reference> {
        let values = vec(((0..40u32, any::<u64>()), prop_oneof![1..4u64, 1..100_000u64]), 1..12);
        (0..=3u8, prop_oneof![Just(1), 1..5_000u64], values).prop_map(|(digits, lowest, values)| {
            let mut histogram = Reference::new_with_bounds(lowest, 1 << 40, digits).expect("the bounds are possible");
            for ((bits, value), count) in values {
                histogram.record_n(value % (1 << bits), count).expect("it is within the bounds");
            }
            histogram
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        #[test]
        fn decoded_values_match_hdrhistogram_crate(histograms in vec(histogram(), 1..4)) {
            let mut sum = histograms[0].clone();
            sum.auto(true);
            histograms[1..].iter().for_each(|other| sum.add(other).expect("it grows"));
            let (mut expected, mut cumulative, kept) = (Vec::new(), 0, sum.len().min(MAX_REPRESENTATIVES));
            for bucket in sum.iter_recorded() {
                cumulative += bucket.count_since_last_iteration();
                while (2 * expected.len() as u64 + 1) * sum.len() <= 2 * cumulative * kept {
                    expected.push(sum.median_equivalent(bucket.value_iterated_to()));
                }
            }
            let log = encode_log(histograms.iter().map(|histogram| (None, histogram)));
            prop_assert!(is_log(&log));
            prop_assert!(read(&log).expect("a log").sets[""].expanded() == expected);
        }
    }

    #[test]
    fn separates_histograms_by_tag_up_to_limit() {
        let mut histogram = Reference::new(1).expect("one digit");
        histogram.record(7).expect("it is small");
        let entry = encode_log([(Some("put"), &histogram)]);
        let log = |tags: usize| (0..tags).map(|tag| entry.replace("put", &tag.to_string())).collect::<String>();
        assert_eq!(read(&log(200)).expect("a log").by_tag(Some("199")).map(SampleSet::expanded), Ok(vec![7]));
        assert_eq!(
            read(&log(1_025)).expect_err("too many").render("a"),
            "a:1025: the input exceeds the limit of 1024 tags"
        );
    }

    #[test]
    fn decodes_fixed_width_v0_and_v1_counts() {
        let common = [&2u32.to_be_bytes()[..], &1u64.to_be_bytes(), &1_000u64.to_be_bytes()].concat();
        let counts = [0, 0, 0, 3, 0, 0, 0, 1];
        let v0 = [&0x1c84_9328u32.to_be_bytes()[..], &common, &4u64.to_be_bytes(), &counts].concat();
        let v1 = [&0x1c84_9321u32.to_be_bytes()[..], &[0, 0, 0, 8, 0, 0, 0, 0], &common, &1f64.to_be_bytes(), &counts]
            .concat();
        for bytes in [v0, v1] {
            let mut encoded = CountDecoder::new(&bytes).expect("a histogram");
            assert_eq!([(); 3].map(|()| encoded.next_bucket()), [Ok(Some((1, 3))), Ok(Some((3, 1))), Ok(None)]);
        }
    }
}
