//! Tells a file whose line ends were converted, as git does on Windows, from one that was edited.

use std::io::{self, BufRead, BufReader};
use std::path::Path;

use xxhash_rust::xxh3::Xxh3;

use super::untrusted;

/// Whether the file would have this hash if all its lines ended in LF, or all in CRLF.
pub(super) fn are_converted(path: &Path, hash: &str) -> bool {
    ["\n", "\r\n"].iter().any(|end| hash_with(path, end).is_ok_and(|found| found == hash))
}

fn hash_with(path: &Path, end: &str) -> io::Result<String> {
    let (mut file, mut hash, mut line) = (BufReader::new(untrusted::reader(path)?), Xxh3::new(), String::new());
    while file.read_line(&mut line)? > 0 {
        hash.update(line.replace("\r\n", "\n").replace('\n', end).as_bytes());
        line.clear();
    }
    Ok(format!("{:032x}", hash.digest128()))
}
