//! The name of a user's own metric, which also declares its unit.

use std::collections::BTreeSet;

use super::Unit;
use super::path_parts::PathPart;

const MAX_LENGTH: usize = 64;

/// The endings that declare a unit. Those of `Unit::suffix` are the same, so a name is also its column's name.
const UNIT_ENDINGS: [(&str, Unit); 4] =
    [("_ms", Unit::Ms), ("_bytes", Unit::Bytes), ("_per_s", Unit::PerSecond), ("_fraction", Unit::Fraction)];

/// `NAME` in `user.NAME`.
///
/// Names are interned behind a thin pointer. Runs hold thousands of metrics, which thus stay small and need no drop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UserName(&'static String);

impl UserName {
    /// Returns `None` unless `name` is a letter followed by letters, digits and `_`, with at most 64 characters.
    pub fn new(name: &str) -> Option<UserName> {
        #[expect(clippy::disallowed_types, reason = "interning changes no result")]
        static NAMES: std::sync::Mutex<BTreeSet<&'static String>> = std::sync::Mutex::new(BTreeSet::new());

        let is_valid = name.len() <= MAX_LENGTH
            && name.starts_with(|first: char| first.is_ascii_alphabetic())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        if !is_valid {
            return None;
        }
        let name = name.to_string();
        let mut names = NAMES.lock().expect("nothing panics while it holds the lock");
        let interned = names.get(&name).copied().unwrap_or_else(|| Box::leak(Box::new(name)));
        names.insert(interned);
        Some(UserName(interned))
    }

    /// Returns the name without `user.`.
    pub fn as_str(self) -> &'static str {
        self.0
    }

    /// Returns the name without its unit ending, and that unit.
    fn split_unit(self) -> (&'static str, Unit) {
        let split = |(ending, unit): (&str, Unit)| Some((self.as_str().strip_suffix(ending)?, unit));
        UNIT_ENDINGS.into_iter().find_map(split).unwrap_or((self.as_str(), Unit::Ratio))
    }

    pub(super) fn unit(self) -> Unit {
        self.split_unit().1
    }

    pub(super) fn label(self) -> String {
        let (stem, unit) = self.split_unit();
        if unit == Unit::Fraction { self.as_str() } else { stem }.replace('_', " ")
    }
}

impl PathPart for UserName {
    const PLACE: &'static str = "<name>";
    fn parse(text: &str) -> Option<Self> {
        UserName::new(text)
    }
    fn text(&self) -> String {
        self.0.clone()
    }
    fn in_files() -> Vec<Self> {
        Vec::new()
    }
}
