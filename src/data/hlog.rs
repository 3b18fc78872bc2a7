//! Writes histograms as an HDR interval log. The encoder is generic, and is optimised only if this crate calls it.

use core::time::Duration;

use hdrhistogram::serialization::V2DeflateSerializer;
use hdrhistogram::serialization::interval_log::{IntervalLogWriterBuilder, Tag};

use crate::measure::histogram::Histogram;

/// One interval for each tagged histogram of nanoseconds. No tag has a comma.
pub fn write(comment: &str, from: Duration, length: Duration, all: &[(String, &Histogram<11>)]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut serializer = V2DeflateSerializer::new();
    let mut builder = IntervalLogWriterBuilder::new();
    let mut log =
        builder.add_comment(comment).begin_log_with(&mut bytes, &mut serializer).expect("memory does not fail");
    for (tag, histogram) in all {
        log.write_histogram(&hdr(histogram), from, length, Tag::new(tag)).expect("memory does not fail");
    }
    bytes
}

/// Converts a histogram into an HDR histogram with three significant digits.
fn hdr(ours: &Histogram<11>) -> hdrhistogram::Histogram<u64> {
    // Readers allocate the whole range, so it exceeds about an hour only if a value does.
    let greatest = ours.range().map_or(0, |(_, greatest)| greatest).max(4_000_000_000_000);
    let bounds = hdrhistogram::Histogram::new_with_bounds(1, greatest, 3);
    let mut histogram = bounds.expect("it is a valid range");
    for (least, _, count) in ours.cells() {
        histogram.record_n(least, count).expect("the ranges are the same");
    }
    histogram
}
