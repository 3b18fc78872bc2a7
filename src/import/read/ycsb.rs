//! The properties of a YCSB workload file, which Java reads as `name=value`, `name: value` or `name value`.

use std::collections::BTreeSet;

use crate::scenario::files::paste::{Paste, Place, Role};
use crate::scenario::files::ycsb_workload::{sign, split};

#[derive(Clone, Debug)]
pub struct Property {
    pub name: String,
    pub value: String,
    pub place: Place,
}

/// The properties in the order of their lines. Other outputs may stand in the same text, so a line counts only between
/// the prompts around a sign of YCSB, and only with `=` or the separator of such a sign.
pub(super) fn read(paste: &mut Paste<'_>) -> Vec<Property> {
    let (mut found, indices) = (Vec::new(), Vec::from_iter(0..paste.lines.len()));
    for output in indices.split(|at| paste.lines[*at].role == Role::Prompt) {
        let unused = || output.iter().copied().filter(|at| paste.lines[*at].role == Role::Unused);
        let separators: BTreeSet<char> = unused().filter_map(|at| sign(&paste.lines[at].text)).collect();
        for at in unused().filter(|_| !separators.is_empty()) {
            let parts = split(&paste.lines[at].text).filter(|(_, own, _)| *own == '=' || separators.contains(own));
            found.extend(parts.map(|(name, _, value)| Property {
                name: name.into(),
                value: value.into(),
                place: paste.place(at),
            }));
        }
    }
    found.iter().for_each(|property| paste.lines[property.place.line - 1].role = Role::Used);
    found
}
