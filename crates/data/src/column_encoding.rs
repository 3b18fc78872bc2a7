//! Encodes tables of integers for HTML pages, column by column. A long column becomes deflated varints in base64, and a
//! short column a plain list.
//!
//! Each column uses the form that makes its numbers smallest; `decode.js` reverses the encoding.

use std::io::Write;

use base64::prelude::{BASE64_STANDARD, Engine};
use dynamo_sim_core::kernel::{KeyId, Map};
use dynamo_sim_core::version::{Version, WriteId};
use flate2::Compression;
use flate2::write::DeflateEncoder;
use serde_json::{Value as Json, json};

/// Columns up to this length are plain lists, because compressing them would cost more space and time than it saves.
const MAX_PLAIN_LEN: usize = 500;

/// How the numbers of a column are transformed before they are encoded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ColumnEncoding {
    /// Non-negative numbers, unchanged.
    Plain,
    /// Numbers that may be negative.
    Signed,
    /// Deltas from the previous number, none of them negative.
    Delta,
    /// Deltas from the previous number, which may be negative.
    SignedDelta,
}

impl ColumnEncoding {
    const fn name(self) -> &'static str {
        match self {
            ColumnEncoding::Plain => "plain",
            ColumnEncoding::Signed => "signed",
            ColumnEncoding::Delta => "rising",
            ColumnEncoding::SignedDelta => "walking",
        }
    }
}

/// A column that is being filled.
#[derive(Debug)]
struct Column {
    encoding: ColumnEncoding,
    last: i64,
    codes: Vec<u64>,
}

impl Column {
    const fn new(encoding: ColumnEncoding) -> Column {
        Column { encoding, last: 0, codes: Vec::new() }
    }

    fn push(&mut self, number: i64) {
        let delta = number - std::mem::replace(&mut self.last, number);
        self.codes.push(match self.encoding {
            ColumnEncoding::Plain => number as u64,
            ColumnEncoding::Delta => delta as u64,
            ColumnEncoding::Signed => zigzag(number),
            ColumnEncoding::SignedDelta => zigzag(delta),
        });
    }

    fn packed(&self) -> Json {
        if self.codes.len() <= MAX_PLAIN_LEN {
            return json!([self.encoding.name(), self.codes]);
        }
        let mut bytes = Vec::with_capacity(self.codes.len());
        for code in &self.codes {
            write_varint(*code, &mut bytes);
        }
        json!([self.encoding.name(), deflate_base64(&bytes)])
    }
}

/// Zigzag-encodes a signed integer, in the order 0, -1, 1, -2 and so on.
const fn zigzag(number: i64) -> u64 {
    (number << 1 ^ number >> 63) as u64
}

/// Appends a LEB128 varint: seven bits per byte, lowest first, with the high bit marking continuation.
fn write_varint(mut code: u64, bytes: &mut Vec<u8>) {
    while code > 0x7f {
        bytes.push(code as u8 | 0x80);
        code >>= 7;
    }
    bytes.push(code as u8);
}

/// Appends a row. Not generic, so that it is optimised regardless of the calling crate.
#[inline(never)]
fn push_row(columns: &mut [Column], row: &[i64]) {
    for (column, number) in columns.iter_mut().zip(row) {
        column.push(*number);
    }
}

/// The numbers by which an HTML page refers to versions of values.
#[derive(Default)]
pub struct VersionNumbers(Map<(KeyId, WriteId, u64), i64>);

impl VersionNumbers {
    pub fn insert(&mut self, key: KeyId, version: &Version, number: i64) {
        self.0.insert((key, version.write(), version.hash()), number);
    }

    pub fn get(&self, key: KeyId, version: &Version) -> Option<i64> {
        self.0.get(&(key, version.write(), version.hash())).copied()
    }

    /// Returns the page's numbers for these versions, relative to `origin`. Versions without a number are skipped.
    pub fn relative_to(&self, origin: i64, key: KeyId, versions: &[Version]) -> Vec<i64> {
        versions.iter().filter_map(|version| Some(self.get(key, version)? - origin)).collect()
    }
}

/// Encodes rows of numbers as named columns.
pub fn encode_table<const N: usize>(
    columns: [(&str, ColumnEncoding); N],
    rows: impl Iterator<Item = [i64; N]>,
) -> Json {
    let mut filled = columns.map(|(_, encoding)| Column::new(encoding));
    for row in rows {
        push_row(&mut filled, &row);
    }
    columns.iter().zip(&filled).map(|((name, _), column)| ((*name).to_string(), column.packed())).collect()
}

/// Encodes one list of numbers per row, as the lists' lengths and their concatenated numbers.
pub fn encode_lists<I: IntoIterator<Item = i64>>(encoding: ColumnEncoding, rows: impl Iterator<Item = I>) -> Json {
    let mut counts = Column::new(ColumnEncoding::Plain);
    let mut items = Column::new(encoding);
    for row in rows {
        let mut count = 0;
        for item in row {
            items.push(item);
            count += 1;
        }
        counts.push(count);
    }
    json!([counts.packed(), items.packed()])
}

/// Encodes strings, and replaces each line feed in them by a space.
pub fn encode_strings(texts: impl Iterator<Item = String>) -> Json {
    let lines: Vec<String> = texts.map(|text| text.replace('\n', " ")).collect();
    if lines.len() <= MAX_PLAIN_LEN { json!(lines) } else { json!(deflate_base64(lines.join("\n").as_bytes())) }
}

/// Deflates the bytes and encodes them in Base64. The highest compression level would take four times as long to save
/// only 2 %.
pub fn deflate_base64(bytes: &[u8]) -> String {
    let mut deflated = DeflateEncoder::new(Vec::new(), Compression::new(4));
    let written = deflated.write_all(bytes).and_then(|()| deflated.finish());
    BASE64_STANDARD.encode(written.expect("writing to a Vec cannot fail"))
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use flate2::read::DeflateDecoder;

    use super::*;
    use crate::files::histogram_log::decode_base64;

    fn bytes(text: &Json) -> Vec<u8> {
        let packed = decode_base64(text.as_str().expect("a text")).expect("it is base64");
        let mut bytes = Vec::new();
        DeflateDecoder::new(&packed[..]).read_to_end(&mut bytes).expect("it is deflated");
        bytes
    }

    #[test]
    fn short_columns_are_lists_and_long_columns_are_varints() {
        let rows = [[1_000, 300, -1, 70], [1_001, 0, 2, 69]];
        let columns = [
            ("at", ColumnEncoding::Delta),
            ("lane", ColumnEncoding::Plain),
            ("by", ColumnEncoding::Signed),
            ("of", ColumnEncoding::SignedDelta),
        ];
        let short = encode_table(columns, rows.into_iter());
        let expected = json!({ "at": ["rising", [1_000, 1]], "lane": ["plain", [300, 0]], "by": ["signed", [1, 4]], "of": ["walking", [140, 1]] });
        assert_eq!(short, expected);
        let long = encode_table(columns, rows.into_iter().cycle().take(MAX_PLAIN_LEN + 1));
        assert_eq!(bytes(&long["lane"][1])[..4], [0xac, 0x02, 0, 0xac]);
        assert_eq!(bytes(&long["by"][1])[..3], [1, 4, 1]);
    }

    #[test]
    fn encodes_list_lengths_and_replaces_line_feeds() {
        let lists = encode_lists(ColumnEncoding::Plain, [vec![5, 6], vec![], vec![7]].into_iter());
        assert_eq!(lists, json!([["plain", [2, 0, 1]], ["plain", [5, 6, 7]]]));
        assert_eq!(encode_strings(["a".to_string(), "b\nc".to_string()].into_iter()), json!(["a", "b c"]));
        let many = encode_strings((0..=MAX_PLAIN_LEN).map(|number| number.to_string()));
        assert!(bytes(&many).starts_with(b"0\n1\n2\n"));
    }
}
