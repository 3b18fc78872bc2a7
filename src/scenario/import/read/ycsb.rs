//! The properties of a YCSB workload file, which Java reads as `name=value`, `name: value` or `name value`.

use std::collections::BTreeSet;

use super::Place;
use super::paste::{Paste, Role};

/// The properties by which a workload is recognised.
const SIGNS: &str = "recordcount operationcount threadcount requestdistribution readproportion updateproportion \
                     insertproportion readmodifywriteproportion scanproportion fieldcount fieldlength \
                     cassandra.readconsistencylevel cassandra.writeconsistencylevel scylla.readconsistencylevel \
                     scylla.writeconsistencylevel";

#[derive(Clone, Debug)]
pub struct Property {
    pub name: String,
    pub value: String,
    pub place: Place,
}

/// The name, the separator and the value in a line.
fn split(line: &str) -> Option<(&str, char, &str)> {
    let line = line.trim();
    let end = line.find(|c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c))?;
    let (name, rest) = Some(line.split_at(end)).filter(|(name, _)| name.starts_with(char::is_alphabetic))?;
    match rest.trim_start().chars().next()? {
        separator @ ('=' | ':') => Some((name, separator, rest.trim_start()[1..].trim_start())),
        _ => rest.starts_with(char::is_whitespace).then(|| (name, ' ', rest.trim_start())),
    }
}

/// The separator of a line by which a workload is recognised.
fn sign(line: &str) -> Option<char> {
    let (name, separator, value) = split(line)?;
    let is_class = name == "workload" && value.contains(".ycsb.");
    (is_class || SIGNS.split(' ').any(|sign| sign == name)).then_some(separator)
}

pub fn is_workload<'a>(mut lines: impl Iterator<Item = &'a str>) -> bool {
    lines.any(|line| sign(line).is_some())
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
