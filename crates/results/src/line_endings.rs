//! Undoes line-ending conversion, such as git performs on Windows.

use std::io::{self, BufRead, BufReader};
use std::path::Path;

use xxhash_rust::xxh3::Xxh3;

use super::untrusted;

/// Returns the line ending with which the file matches `hash`.
pub(super) fn detect_original(path: &Path, hash: &str) -> Option<&'static str> {
    ["\n", "\r\n"].into_iter().find(|end| hash_with_line_ending(path, end).is_ok_and(|found| found == hash))
}

/// Converts all line endings in `text` to `end`.
pub(super) fn convert(text: &str, end: &str) -> String {
    text.replace("\r\n", "\n").replace('\n', end)
}

/// Converts a journal line's CRLF back to LF. Returns the number of bytes removed.
pub(super) fn restore_line(line: &mut Vec<u8>) -> u64 {
    let is_converted = line.ends_with(b"\r\n");
    if is_converted {
        line.remove(line.len() - 2);
    }
    is_converted.into()
}

fn hash_with_line_ending(path: &Path, end: &str) -> io::Result<String> {
    let mut file = BufReader::new(untrusted::reader(path)?);
    let mut hash = Xxh3::new();
    let mut line = String::new();
    while file.read_line(&mut line)? > 0 {
        hash.update(convert(&line, end).as_bytes());
        line.clear();
    }
    Ok(format!("{:032x}", hash.digest128()))
}
