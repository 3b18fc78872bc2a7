//! Writes histograms as an HDR interval log. The encoder is generic, and is optimised only if this crate calls it.

use core::time::Duration;

use dynamo_sim_core::measure::Histogram;
use hdrhistogram::serialization::V2DeflateSerializer;
use hdrhistogram::serialization::interval_log::{IntervalLogWriterBuilder, Tag};

/// Encodes a log with one interval per tagged histogram of nanoseconds. Tags must not contain commas.
pub fn write(comment: &str, start: Duration, length: Duration, histograms: &[(String, &Histogram<11>)]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut serializer = V2DeflateSerializer::new();
    let mut builder = IntervalLogWriterBuilder::new();
    let mut log =
        builder.add_comment(comment).begin_log_with(&mut bytes, &mut serializer).expect("writing to a Vec cannot fail");
    for (tag, histogram) in histograms {
        log.write_histogram(&to_hdr(histogram), start, length, Tag::new(tag)).expect("writing to a Vec cannot fail");
    }
    bytes
}

/// Converts a histogram into an HDR histogram with three significant digits.
fn to_hdr(source: &Histogram<11>) -> hdrhistogram::Histogram<u64> {
    // Readers allocate the whole range, so it exceeds about an hour only if a value does.
    let max = source.range().map_or(0, |(_, max)| max).max(4_000_000_000_000);
    let bounds = hdrhistogram::Histogram::new_with_bounds(1, max, 3);
    let mut histogram = bounds.expect("it is a valid range");
    for (lower_bound, _, count) in source.cells() {
        histogram.record_n(lower_bound, count).expect("the ranges are the same");
    }
    histogram
}
