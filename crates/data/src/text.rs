//! Reads and decodes users' input files: scenarios, tables, histogram logs and histories.
//!
//! This module handles compression, encodings, line endings and size limits. Callers parse the resulting text.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::io::Read;
use std::path::Path;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use flate2::read::MultiGzDecoder;
use xxhash_rust::xxh3::Xxh3;

use super::input_error::InputError;

/// The maximum length of an input line, in bytes.
const MAX_LINE_BYTES: usize = 64 << 20;

/// The magic bytes of binary formats that are often mistaken for text, each with advice for the user.
const BINARY_FORMATS: [(&[u8], &str); 8] = [
    (b"PK\x03\x04", "a spreadsheet or a zip archive; save the sheet as CSV, or extract the archive"),
    (b"\xd0\xcf\x11\xe0", "an Excel workbook; save the sheet as CSV"),
    (b"PAR1\x15", "in Parquet format; export it with `to_csv`"),
    (b"\x93NUMPY", "a NumPy array; export it with `savetxt`"),
    (b"\x28\xb5\x2f\xfd", "compressed with zstd; decompress it, or use gzip"),
    (b"\xfd7zXZ", "compressed with xz; decompress it, or use gzip"),
    (b"BZh91AY", "compressed with bzip2; decompress it, or use gzip"),
    (b"{\\rtf", "rich text (RTF); save it as plain text"),
];

/// The byte-order mark.
pub const MARK: &str = "\u{feff}";

/// The text of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecodedText {
    /// The text, with its line endings, and without a byte-order mark.
    pub text: String,
    has_utf8_mark: bool,
}

impl DecodedText {
    /// Returns the hash that results store for a data file. It covers a UTF-8 mark, and counts CRLF as LF.
    pub fn hash(&self) -> u128 {
        let mut hasher = Xxh3::new();
        if self.has_utf8_mark {
            hasher.update(MARK.as_bytes());
        }
        hasher.update(crlf_to_lf(&self.text).as_bytes());
        hasher.digest128()
    }
}

impl From<&str> for DecodedText {
    fn from(text: &str) -> DecodedText {
        decode_lossy(text.as_bytes()).0
    }
}

/// Reads a file of at most `limit` bytes.
///
/// Only regular files are opened, because a named pipe without a writer would block forever. Paths under `/dev` are
/// exempt, for the shell's `<(…)`.
pub fn read_file(path: &Path, limit: usize) -> Result<Vec<u8>, InputError> {
    let meta = std::fs::metadata(path)?;
    if meta.is_dir() {
        return Err(InputError::new("is a directory"));
    }
    if !meta.is_file() && !path.starts_with("/dev") {
        return Err(InputError::new("this is not a regular file").hint("use `-` to read from standard input"));
    }
    if meta.len() > limit as u64 {
        return Err(InputError::new(format!(
            "the file is {} MB, which exceeds the limit of {} MiB",
            meta.len() / 1_000_000,
            limit >> 20
        )));
    }
    read_stream(std::fs::File::open(path)?, limit)
}

/// Reads a stream to its end, failing as soon as the stream or one of its lines is too long.
pub fn read_stream(mut reader: impl Read, limit: usize) -> Result<Vec<u8>, InputError> {
    const CHUNK: u64 = 1 << 20;
    let mut bytes = Vec::new();
    let mut line_bytes = 0;
    loop {
        let count = reader.by_ref().take(CHUNK).read_to_end(&mut bytes)?;
        if count == 0 {
            return Ok(bytes);
        }
        if bytes.len() > limit {
            return Err(too_large(limit));
        }
        let chunk = &bytes[bytes.len() - count..];
        line_bytes = if chunk.contains(&b'\n') || chunk.contains(&b'\r') { 0 } else { line_bytes + count };
        if line_bytes > MAX_LINE_BYTES {
            return Err(InputError::new(format!("a line is longer than the limit of {} MiB", MAX_LINE_BYTES >> 20)));
        }
    }
}

fn too_large(limit: usize) -> InputError {
    InputError::new(format!("the input exceeds the limit of {} MiB", limit >> 20))
}

/// Decompresses and decodes a file of at most `limit` bytes. It must be UTF-8, or UTF-16 with a byte-order mark.
pub fn decode(bytes: Vec<u8>, limit: usize) -> Result<DecodedText, InputError> {
    let bytes = decompress(bytes, limit)?;
    if let Some((_, format)) = BINARY_FORMATS.iter().find(|(start, _)| bytes.starts_with(start)) {
        return Err(InputError::new(format!("this file is {format}")));
    }

    if let Some(line) = find_ascii_in_utf16(&bytes) {
        return Err(InputError::new(format!("the file is UTF-16, but continues in another encoding from line {line}"))
            .hint("join the parts in an editor, and save the file as UTF-8"));
    }

    let (decoded, is_malformed) = decode_lossy(&bytes);
    let first_invalid = if decoded.text.chars().take(2).any(|c| c == '\0') {
        // UTF-32, and UTF-16 without a mark, can be well-formed in the wrong encoding.
        Some(0)
    } else if is_malformed {
        decoded.text.find(char::REPLACEMENT_CHARACTER)
    } else {
        None
    };
    let Some(offset) = first_invalid else { return Ok(decoded) };
    let line = 1 + lone_cr_to_lf(&decoded.text[..offset]).matches('\n').count();
    Err(InputError::new(format!("line {line} is not valid UTF-8 text")).hint("save the file as UTF-8"))
}

/// Returns the line of a UTF-16 file at which ASCII text was appended. Such text is well-formed UTF-16, so it would pass
/// as a line of Chinese characters.
fn find_ascii_in_utf16(bytes: &[u8]) -> Option<usize> {
    const MIN_BYTES: usize = 32;
    // A rule of box-drawing characters repeats the same two bytes.
    const MIN_DISTINCT_BYTES: usize = 8;
    Encoding::for_bom(bytes).filter(|(encoding, _)| *encoding != UTF_8)?;
    let is_text = |byte: &u8| byte.is_ascii_graphic() || byte.is_ascii_whitespace();
    let offset = bytes
        .windows(MIN_BYTES)
        .position(|part| part.iter().all(is_text) && BTreeSet::from_iter(part).len() >= MIN_DISTINCT_BYTES)?;
    Some(1 + decode_lossy(&bytes[..offset + 2]).0.text.matches('\n').count())
}

/// Decodes text, replacing malformed sequences, and returns whether there were any.
fn decode_lossy(bytes: &[u8]) -> (DecodedText, bool) {
    let (text, _, is_malformed) = UTF_8.decode(bytes);
    (DecodedText { text: text.into_owned(), has_utf8_mark: bytes.starts_with(MARK.as_bytes()) }, is_malformed)
}

fn decompress(bytes: Vec<u8>, limit: usize) -> Result<Vec<u8>, InputError> {
    if bytes.len() > limit {
        return Err(too_large(limit));
    }
    if !bytes.starts_with(&[0x1f, 0x8b]) {
        return Ok(bytes);
    }
    read_stream(MultiGzDecoder::new(&bytes[..]), limit)
        .map_err(|reason| InputError::new(format!("cannot decompress the gzip file: {reason}")))
}

/// Converts a data file that a release before 0.17 stored, in an encoding that is now refused, to UTF-8. Returns the
/// reading that has the stored `hash`, if there is one.
pub fn convert_stored(bytes: Vec<u8>, limit: usize, hash: u128) -> Option<Vec<u8>> {
    let bytes = decompress(bytes, limit).ok()?;
    let readings = [WINDOWS_1252, UTF_16LE, UTF_16BE].map(|encoding| encoding.decode_without_bom_handling(&bytes).0);
    // The library has no UTF-32. Such files were accepted only with a mark, which is the first unit.
    let utf32 = [u32::from_le_bytes, u32::from_be_bytes]
        .map(|unit| bytes.as_chunks().0.iter().skip(1).filter_map(|bytes| char::from_u32(unit(*bytes))).collect());
    let text = readings.into_iter().chain(utf32).find(|text| DecodedText::from(&**text).hash() == hash)?;
    Some(text.into_owned().into_bytes())
}

/// Prepares text for [`str::lines`]: replaces lone CRs, and removes the byte-order marks that concatenating files leaves
/// at the start of lines.
pub fn normalize_text(text: &str) -> Cow<'_, str> {
    let text = lone_cr_to_lf(text);
    if text.contains("\n\u{feff}") { text.replace("\n\u{feff}", "\n").into() } else { text }
}

/// Replaces each lone CR by LF, which preserves all byte offsets.
pub fn lone_cr_to_lf(text: &str) -> Cow<'_, str> {
    if text.split('\r').skip(1).all(|after| after.starts_with('\n')) {
        return text.into();
    }
    text.split("\r\n").map(|part| part.replace('\r', "\n")).collect::<Vec<_>>().join("\r\n").into()
}

/// Replaces each CRLF with LF.
pub fn crlf_to_lf(text: &str) -> Cow<'_, str> {
    if text.contains('\r') { text.replace("\r\n", "\n").into() } else { text.into() }
}

/// [`str::contains`] for a whole file. The method would be compiled into its caller, which may not be optimised.
#[inline(never)]
pub fn contains(text: &str, part: &str) -> bool {
    text.contains(part)
}

/// [`str::to_ascii_lowercase`] for a whole file, for the same reason as [`contains`].
#[inline(never)]
pub fn ascii_lowercase(text: &str) -> String {
    text.to_ascii_lowercase()
}

/// Returns an error if the text has more than `limit` lines.
pub fn check_line_count(text: &str, limit: usize) -> Result<(), InputError> {
    if text.len() > limit && text.lines().nth(limit).is_some() {
        return Err(InputError::over_limit(limit, "lines"));
    }
    Ok(())
}

/// Escapes control characters, as in `\u{1b}`, so that a terminal does not interpret them.
pub fn escape_control_chars(text: &str) -> Cow<'_, str> {
    if !text.contains(char::is_control) {
        return text.into();
    }
    let escape = |c: char| if c.is_control() { c.escape_default().to_string() } else { c.to_string() };
    text.chars().map(escape).collect::<String>().into()
}

/// Quotes and truncates user input for an error message.
pub fn excerpt(text: &str) -> String {
    const LENGTH: usize = 60;
    let end = text.char_indices().nth(LENGTH).map_or(text.len(), |(end, _)| end);
    // This reveals invisible characters, which may be the error. Unlike `Debug`, it leaves combining marks alone.
    let escaped = text[..end].escape_debug().to_string().replace("\\'", "'");
    format!("\"{escaped}\"{}", if end < text.len() { "…" } else { "" })
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn decoded(bytes: impl IntoIterator<Item = u8>) -> Result<String, InputError> {
        decode(bytes.into_iter().collect(), 1 << 20).map(|text| text.text)
    }

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        packed.write_all(bytes).expect("there is room");
        packed.finish().expect("there is room")
    }

    #[test]
    fn decodes_all_supported_encodings() {
        const TEXT: &str = "a,µs\n€";
        let marked = format!("\u{feff}{TEXT}");
        assert_eq!(decoded(marked.bytes()).as_deref(), Ok(TEXT));
        assert_eq!(decoded(marked.encode_utf16().flat_map(u16::to_le_bytes)).as_deref(), Ok(TEXT));
        assert_eq!(decoded(marked.encode_utf16().flat_map(u16::to_be_bytes)).as_deref(), Ok(TEXT));
        assert_eq!(decoded(gzip(TEXT.as_bytes())).as_deref(), Ok(TEXT));
        assert_eq!(decoded("a\u{fffd}".bytes()).as_deref(), Ok("a\u{fffd}"));
    }

    #[test]
    fn rejects_other_encodings_with_line() {
        let unmarked_utf16: Vec<u8> = "a,b".encode_utf16().flat_map(u16::to_le_bytes).collect();
        let utf32: Vec<u8> = "\u{feff}a,b".chars().flat_map(|c| u32::from(c).to_le_bytes()).collect();
        let files: [(&[u8], u32); 6] = [
            (b"a\r\nb\r\n\xb5s", 3),
            (b"a\rb\r\xb5s", 3),
            (b"\xc3\xa4\n\xe4\n", 2),
            (b"\xff\xfea\0\n\0b", 2),
            (&unmarked_utf16, 1),
            (&utf32, 1),
        ];
        for (bytes, line) in files {
            let reason = decoded(bytes.to_vec()).expect_err("it is refused").to_string();
            assert_eq!(reason, format!("line {line} is not valid UTF-8 text; save the file as UTF-8"));
        }
    }

    #[test]
    fn converts_stored_file_only_if_hash_matches() {
        let hash = xxhash_rust::xxh3::xxh3_128("5µs\n".as_bytes());
        assert_eq!(convert_stored(b"5\xb5s\r\n".to_vec(), 100, hash), Some("5µs\r\n".into()));
        assert_eq!(convert_stored(b"5\0\xb5\0s\0\n\0".to_vec(), 100, hash), Some("5µs\n".into()));
        let utf32 = "\u{feff}5µs\n".chars().flat_map(|c| u32::from(c).to_be_bytes()).collect();
        assert_eq!(convert_stored(utf32, 100, hash), Some("5µs\n".into()));
        assert_eq!(convert_stored(b"6\xb5s\r\n".to_vec(), 100, hash), None);
    }

    #[test]
    fn rejects_non_text_files_with_reason() {
        let reason = |bytes: &[u8]| decoded(bytes.to_vec()).expect_err("it is refused").to_string();
        assert!(reason(b"PK\x03\x04\x14\0").contains("save the sheet as CSV"));
        assert!(reason(&gzip(b"a,b\n")[..20]).starts_with("cannot decompress the gzip file"));
        assert!(reason(&gzip(&vec![b'\n'; 2 << 20])).ends_with("exceeds the limit of 1 MiB"));
    }

    #[test]
    fn stops_reading_at_line_length_limit() {
        let read = read_stream(std::io::repeat(b'x'), 1 << 30);
        assert_eq!(read.expect_err("it has no end").to_string(), "a line is longer than the limit of 64 MiB");
    }

    #[test]
    fn normalizes_all_line_endings() {
        assert_eq!(normalize_text("a\rb\r\n\u{feff}c\n\rd").lines().collect::<Vec<_>>(), ["a", "b", "c", "", "d"]);
    }

    #[test]
    fn escapes_control_characters() {
        assert_eq!(escape_control_chars("größe\u{1b}[2J\u{9b}\n"), "größe\\u{1b}[2J\\u{9b}\\n");
    }
}
