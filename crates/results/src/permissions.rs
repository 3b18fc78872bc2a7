//! Passes the permissions of a file or directory on to its replacement or copy.
//!
//! Errors are ignored, because some file systems have no permissions.

use std::fs::{File, Metadata};
#[cfg(unix)]
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};

/// Gives `file` the group and mode of `original`.
#[cfg(unix)]
pub(super) fn copy(original: &Metadata, file: &File) {
    let has_same_group = fchown(file, None, Some(original.gid())).is_ok();
    let _ = file.set_permissions(PermissionsExt::from_mode(mode_for_copy(original, has_same_group)));
}

/// Takes from the group and from other users all access to `file` if they cannot read `source`.
#[cfg(unix)]
pub(super) fn restrict(source: &Metadata, file: &File) {
    let Ok(own) = file.metadata() else { return };
    let allowed = mode_for_copy(source, own.gid() == source.gid());
    let denied: u32 = [0o070, 0o007].into_iter().filter(|class| allowed & class & 0o044 == 0).sum();
    let _ = file.set_permissions(PermissionsExt::from_mode(own.mode() & 0o777 & !denied));
}

/// Returns the mode of `original`. Another group gets no more access than all other users.
#[cfg(unix)]
fn mode_for_copy(original: &Metadata, has_same_group: bool) -> u32 {
    let mode = original.mode() & 0o777;
    if has_same_group { mode } else { mode & (0o707 | (mode & 0o007) << 3) }
}

#[cfg(not(unix))]
pub(super) fn copy(_original: &Metadata, _file: &File) {}

#[cfg(not(unix))]
pub(super) fn restrict(_source: &Metadata, _file: &File) {}
