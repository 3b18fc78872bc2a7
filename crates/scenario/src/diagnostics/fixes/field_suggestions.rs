//! Searches the schema for "did you mean" suggestions for an unknown field name.

use dynamo_sim_data::nearest;

use crate::metrics::synonyms::synonyms;
use crate::syntax::schema_cursor::SchemaCursor;

/// Placeholder path segment for a new list item or, under `clients`, the first client group.
pub(super) const LIST_ITEM: &str = "#";

/// Sections that reuse field names from elsewhere with a different meaning. The search never enters or leaves them.
const ISOLATED_SECTIONS: [&str; 5] = ["script", "chaos", "failures", "expect", "show"];

/// Returns candidate paths for the unknown field `name` in the object at `parent`, most likely first: synonyms in that
/// object, `name` nested below it, synonyms and `name` elsewhere, and finally a similar spelling.
pub(super) fn candidate_paths(root: &SchemaCursor<'_>, parent: &[String], name: &str) -> Vec<Vec<String>> {
    let is_isolated = parent.first().is_some_and(|section| ISOLATED_SECTIONS.contains(&section.as_str()));
    let (absolute, relative): (Vec<&str>, Vec<&str>) = synonyms(name).partition(|synonym| synonym.starts_with('/'));
    let mut candidates = find_paths(root, parent, &[&[name], &relative[..]].concat(), 1);
    if !is_isolated {
        candidates.extend(absolute.iter().map(|path| path[1..].split('.').map(String::from).collect()));
    }
    candidates.extend(find_paths(root, parent, &[name], 5));
    if let Some((_, grandparent)) = parent.split_last() {
        candidates.extend(find_paths(root, parent, &relative, 2));
        candidates.extend(find_paths(root, grandparent, &relative, usize::from(!grandparent.is_empty())));
    }
    // Don't suggest a cluster-wide field for something set on a single node.
    let is_node_override = parent.len() > 2 && parent[1] == "nodes";
    if !is_node_override {
        for length in (usize::from(is_isolated)..parent.len()).rev() {
            let found = find_paths(root, &parent[..length], &[name], if is_isolated { 1 } else { 3 });
            // Many mechanisms have a field with one of these names, so a match elsewhere is probably unrelated.
            let is_generic = ["every", "mode", "window", "wait", "throttle", "count", "name"].contains(&name);
            if !is_generic {
                candidates.extend(found);
            }
        }
    }
    let similar = nearest(name, root.descend_path(parent).fields().map(|(field, _)| field.as_str()));
    if let Some(field) = similar
        && name.len() > 3
    {
        candidates.push([parent, &[field.into()]].concat());
    }
    let mut seen = std::collections::BTreeSet::new();
    candidates.retain(|path| seen.insert(path.clone()));
    candidates
}

fn find_paths(root: &SchemaCursor<'_>, start: &[String], names: &[&str], depth: usize) -> Vec<Vec<String>> {
    let found = find_relative_paths(root.descend_path(start), names, depth);
    found.into_iter().map(|rest| [start, &rest].concat()).collect()
}

/// Searches up to `depth` levels below `start` for fields named in `names`. Returns relative paths, shortest first.
fn find_relative_paths(start: SchemaCursor<'_>, names: &[&str], depth: usize) -> Vec<Vec<String>> {
    let mut level = vec![(Vec::<String>::new(), start)];
    let mut found = Vec::new();
    for _ in 0..depth {
        let mut next = Vec::new();
        for (path, cursor) in &level {
            let child_path = |segment: &str| [&path[..], &[segment.into()]].concat();
            found.extend(names.iter().filter_map(|name| cursor.field_name(name)).map(child_path));
            for (field, _) in cursor.fields().filter(|(field, _)| !ISOLATED_SECTIONS.contains(&field.as_str())) {
                next.push((child_path(field), cursor.field(field)));
            }
            if cursor.item(0).is_type("ClientGroup") {
                next.push((child_path(LIST_ITEM), cursor.item(0)));
            }
        }
        next.retain(|(_, cursor)| !cursor.types.iter().any(|name| name.starts_with("DistSpec")));
        level = next;
    }
    found
}
