//! The rules for reading a scenario that have changed between releases, although the file format has not.
//!
//! A stored scenario must give its original runs, so its reader selects the dialect of the release that stored it.

use std::sync::Arc;

use super::Source;
use crate::policies::PolicySet;

/// The rules by which a scenario's overrides, axes and defaults are interpreted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Dialect {
    pub short_forms: ShortFormRule,
    /// Whether a local write level selects the `write_coordinator` that it needs. Otherwise a sweep skips the setting.
    pub(crate) derives_write_coordinator: bool,
    /// Whether `on` keeps the existing settings of a mechanism. Otherwise it resets them.
    pub(crate) keeps_switched_settings: bool,
    /// Whether the default of read repair's `wait` follows the network. Otherwise it is 100 ms.
    pub(crate) derives_repair_wait: bool,
}

/// What a short form in an override or axis replaces.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ShortFormRule {
    /// Only the field that it abbreviates.
    Field,
    /// The whole object.
    Object,
    /// The whole object in an axis of a version 1 file, and only the field elsewhere.
    ObjectInVersion1Axes,
}

impl Dialect {
    /// The dialect of this release.
    pub const CURRENT: Dialect = Dialect {
        short_forms: ShortFormRule::ObjectInVersion1Axes,
        derives_write_coordinator: true,
        keeps_switched_settings: true,
        derives_repair_wait: true,
    };

    /// Returns the dialect of the release with this major and minor version.
    pub fn from_release(version: &[u32]) -> Dialect {
        let fixed_wait = Dialect { derives_repair_wait: false, ..Dialect::CURRENT };
        let resetting = Dialect { keeps_switched_settings: false, ..fixed_wait };
        match version {
            [0, ..11] => Dialect { short_forms: ShortFormRule::Object, derives_write_coordinator: false, ..resetting },
            [0, 11] => Dialect { short_forms: ShortFormRule::Field, ..resetting },
            [0, 12 | 13] => resetting,
            [0, 14..=17] => fixed_wait,
            _ => Dialect::CURRENT,
        }
    }
}

/// A source that is read in another dialect. It returns the scenario's own text, because the dialect also determines
/// how base files are merged.
pub struct InDialect {
    pub source: Arc<dyn Source + Send>,
    pub dialect: Dialect,
}

impl Source for InDialect {
    fn name(&self) -> &str {
        self.source.name()
    }
    fn text(&self) -> &str {
        match self.source.bases() {
            Some(Ok(bases)) => &bases.files[0].1,
            Some(Err(_)) | None => self.source.text(),
        }
    }
    fn comments(&self) -> bool {
        self.source.comments()
    }
    fn stem(&self) -> &str {
        self.source.stem()
    }
    fn notice(&self) -> Option<&str> {
        self.source.notice()
    }
    fn policies(&self) -> PolicySet {
        self.source.policies()
    }
    fn dialect(&self) -> Dialect {
        self.dialect
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        self.source.file(name)
    }
}
