//! Files written by released versions. `tests/released` has one archive per version.

#![expect(clippy::disallowed_types, reason = "the archives are unpacked once for all tests")]

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use flate2::read::GzDecoder;

use super::entries;

/// Returns the path of an unpacked file or folder, such as `be0eea6/run`. Tests must not modify it.
pub fn released_path(path: impl AsRef<Path>) -> PathBuf {
    static UNPACKED: LazyLock<PathBuf> = LazyLock::new(unpack);
    UNPACKED.join(path)
}

/// Unpacks the archives into a folder named after their hash, so later test runs reuse it until an archive changes.
fn unpack() -> PathBuf {
    let mut archives = entries("tests/released");
    archives.retain(|path| path.extension().is_some_and(|ending| ending == "gz"));
    let mut hasher = DefaultHasher::new();
    archives.iter().for_each(|path| fs::read(path).expect("it is listed").hash(&mut hasher));
    let parent = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let folder = parent.join(format!("released-{:016x}", hasher.finish()));
    if !folder.exists() {
        fs::create_dir_all(parent).expect("the build's folder is writable");
        let fresh = tempfile::tempdir_in(parent).expect("the build's folder is writable");
        for path in archives {
            let bytes = GzDecoder::new(File::open(&path).expect("it is listed"));
            tar::Archive::new(bytes).unpack(&fresh).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        }
        // Another process may have unpacked them first.
        assert!(fs::rename(&fresh, &folder).is_ok() || folder.exists(), "{}", folder.display());
    }
    folder
}
