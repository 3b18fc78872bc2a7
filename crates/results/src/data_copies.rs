//! Copies of a scenario's data files, stored with its results so that they can be replayed anywhere.

use std::collections::BTreeMap;

use dynamo_sim_scenario::Loaded;

/// Returns the file name for a data file's copy. A scenario may give any path, so only the sanitized last component is
/// kept, and the hash disambiguates equal names.
pub fn copy_name(file: &str, hash: &str) -> String {
    const LENGTH_MAX: usize = 80;
    let base_name = file.rsplit(['/', '\\']).next().unwrap_or(file);
    let sanitize = |c: char| if c.is_ascii_alphanumeric() || "-_.".contains(c) { c } else { '_' };
    format!("data-{hash:.12}-{base_name}").chars().map(sanitize).take(LENGTH_MAX).collect()
}

/// Returns the contents of each copy by file name.
pub fn contents(loaded: &Loaded) -> BTreeMap<String, &[u8]> {
    let hash = |file: &String| format!("{:032x}", loaded.files.hashes[file]);
    loaded.files.raw_bytes.iter().map(|(file, bytes)| (copy_name(file, &hash(file)), &bytes[..])).collect()
}
