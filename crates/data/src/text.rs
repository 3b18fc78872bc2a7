//! Reads and decodes users' input files: scenarios, tables, histogram logs and histories.
//!
//! This module handles compression, encodings, line endings and size limits. Callers parse the resulting text.

use std::borrow::Cow;
use std::io::Read;
use std::path::Path;

use flate2::read::MultiGzDecoder;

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

/// The Windows-1252 characters from 0x80 to 0x9f. All other bytes equal their Unicode code points.
const WINDOWS_1252: [char; 32] = [
    '€', '\u{81}', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\u{8d}', 'Ž', '\u{8f}', '\u{90}', '‘', '’',
    '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\u{9d}', 'ž', 'Ÿ',
];

/// The text of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecodedText {
    /// The text, with its line endings and any UTF-8 byte-order mark intact, since stored hashes cover them.
    /// [`normalize_text`] replaces lone CRs and strips the mark.
    pub text: String,
    /// Set if the encoding is a guess.
    pub notice: Option<String>,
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

/// Decompresses and decodes a file of at most `limit` bytes.
pub fn decode(mut bytes: Vec<u8>, limit: usize) -> Result<DecodedText, InputError> {
    if bytes.len() > limit {
        return Err(too_large(limit));
    }
    if bytes.starts_with(&[0x1f, 0x8b]) {
        let unpacked = read_stream(MultiGzDecoder::new(&bytes[..]), limit);
        bytes = unpacked.map_err(|reason| InputError::new(format!("cannot decompress the gzip file: {reason}")))?;
    }
    if let Some((_, format)) = BINARY_FORMATS.iter().find(|(start, _)| bytes.starts_with(start)) {
        return Err(InputError::new(format!("this file is {format}")));
    }
    // Without a byte-order mark, UTF-16 is detected from the zero bytes in the first two characters.
    let text = match bytes[..] {
        [0xff, 0xfe, 0, 0, ..] => decode_utf32(&bytes[4..], u32::from_le_bytes),
        [0, 0, 0xfe, 0xff, ..] => decode_utf32(&bytes[4..], u32::from_be_bytes),
        [0xff, 0xfe, ..] => decode_utf16(&bytes[2..], u16::from_le_bytes),
        [0xfe, 0xff, ..] => decode_utf16(&bytes[2..], u16::from_be_bytes),
        [1..=0xff, 0, 1..=0xff, 0, ..] => decode_utf16(&bytes, u16::from_le_bytes),
        [0, 1..=0xff, 0, 1..=0xff, ..] => decode_utf16(&bytes, u16::from_be_bytes),
        _ => match String::from_utf8(bytes) {
            Ok(text) => Ok(text),
            Err(error) => return decode_windows_1252(error.as_bytes(), error.utf8_error().valid_up_to()),
        },
    };
    Ok(DecodedText { text: text?, notice: None })
}

fn decode_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, InputError> {
    let (units, rest) = bytes.as_chunks();
    let text: Result<String, _> = char::decode_utf16(units.iter().copied().map(unit)).collect();
    match text {
        Ok(text) if rest.is_empty() => Ok(text),
        _ => Err(InputError::new("the UTF-16 text is corrupt or truncated")),
    }
}

fn decode_utf32(bytes: &[u8], unit: fn([u8; 4]) -> u32) -> Result<String, InputError> {
    let (units, rest) = bytes.as_chunks();
    let text: Option<String> = units.iter().map(|bytes| char::from_u32(unit(*bytes))).collect();
    match text {
        Some(text) if rest.is_empty() => Ok(text),
        _ => Err(InputError::new("the UTF-32 text is corrupt or truncated")),
    }
}

/// Decodes Windows-1252, the default of Excel and Windows PowerShell in western locales. A file that is partly UTF-8 is
/// refused, because one name could then be spelled in two ways.
fn decode_windows_1252(bytes: &[u8], first_invalid: usize) -> Result<DecodedText, InputError> {
    if bytes.contains(&0) {
        return Err(InputError::new("this is not a text file"));
    }
    let line = 1 + bytes[..first_invalid].iter().filter(|byte| **byte == b'\n').count();
    if bytes.utf8_chunks().any(|chunk| !chunk.valid().is_ascii()) {
        let reason = format!("line {line} is not valid UTF-8, but other parts of the file are");
        return Err(InputError::new(reason).hint("save the file as UTF-8"));
    }
    let notice = format!("line {line} is not valid UTF-8, so the file is decoded as Windows-1252");
    Ok(DecodedText { text: bytes.iter().map(windows_1252_character).collect(), notice: Some(notice) })
}

fn windows_1252_character(byte: &u8) -> char {
    match byte {
        0x80..0xa0 => WINDOWS_1252[usize::from(byte - 0x80)],
        _ => char::from(*byte),
    }
}

/// Prepares text for [`str::lines`]: replaces lone CRs and strips byte-order marks, including those in the middle of
/// concatenated files.
pub fn normalize_text(text: &str) -> Cow<'_, str> {
    let text = lone_cr_to_lf(text.trim_start_matches('\u{feff}'));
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
    match text.char_indices().nth(LENGTH) {
        Some((end, _)) => format!("{:?}…", &text[..end]),
        None => format!("{text:?}"),
    }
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
        for text in [TEXT, &marked] {
            assert_eq!(decoded(text.encode_utf16().flat_map(u16::to_le_bytes)).as_deref(), Ok(TEXT));
            assert_eq!(decoded(text.encode_utf16().flat_map(u16::to_be_bytes)).as_deref(), Ok(TEXT));
        }
        assert_eq!(decoded(marked.chars().flat_map(|c| u32::from(c).to_le_bytes())).as_deref(), Ok(TEXT));
        assert_eq!(decoded(gzip(TEXT.as_bytes())).as_deref(), Ok(TEXT));
        let guessed = decode(b"a,\xb5s\n\x80".to_vec(), 100).expect("it is Windows-1252");
        assert_eq!(guessed.text, TEXT);
        assert_eq!(
            guessed.notice.as_deref(),
            Some("line 1 is not valid UTF-8, so the file is decoded as Windows-1252")
        );
    }

    #[test]
    fn rejects_non_text_files_with_reason() {
        let reason = |bytes: &[u8]| decoded(bytes.to_vec()).expect_err("it is refused").to_string();
        assert!(reason(b"PK\x03\x04\x14\0").contains("save the sheet as CSV"));
        assert!(reason(b"\xc3\xa4\n\xe4\n").starts_with("line 2 is not valid UTF-8, but other parts of the file are"));
        assert!(reason(b"\xff\xfea\0b").contains("UTF-16 text is corrupt"));
        assert_eq!(reason(b"\x89PNG\0\0"), "this is not a text file");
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
        assert_eq!(
            normalize_text("\u{feff}a\rb\r\n\u{feff}c\n\rd").lines().collect::<Vec<_>>(),
            ["a", "b", "c", "", "d"]
        );
    }

    #[test]
    fn escapes_control_characters() {
        assert_eq!(escape_control_chars("größe\u{1b}[2J\u{9b}\n"), "größe\\u{1b}[2J\\u{9b}\\n");
    }
}
