//! The fields of the whole schema that an unknown name may stand for.

use crate::scenario::errors::nearest;
use crate::scenario::shapes::Shapes;
use crate::scenario::synonyms::synonyms;

/// The step of a path that stands for a new member of a list, or for the first group of clients.
pub(super) const MEMBER: &str = "#";

/// Sections whose fields have names in common with others, and another meaning. A search does not enter or leave them.
const CLOSED: [&str; 5] = ["script", "chaos", "failures", "expect", "show"];

/// The paths that `name` may mean in the object at `above`, the likeliest first: synonyms in that object, the name
/// itself below it, synonyms and the name elsewhere, and last a similar spelling.
pub(super) fn meant(root: &Shapes<'_>, above: &[String], name: &str) -> Vec<Vec<String>> {
    let is_closed = above.first().is_some_and(|section| CLOSED.contains(&section.as_str()));
    let (absolute, relative): (Vec<&str>, Vec<&str>) = synonyms(name).partition(|synonym| synonym.starts_with('/'));
    let mut places = paths_below(root, above, &[&[name], &relative[..]].concat(), 1);
    if !is_closed {
        places.extend(absolute.iter().map(|path| path[1..].split('.').map(String::from).collect()));
    }
    places.extend(paths_below(root, above, &[name], 5));
    if let Some((_, outer)) = above.split_last() {
        places.extend(paths_below(root, above, &relative, 2));
        places.extend(paths_below(root, outer, &relative, usize::from(!outer.is_empty())));
    }
    // What is said of one node is not meant for all.
    let is_of_a_node = above.len() > 2 && above[1] == "nodes";
    if !is_of_a_node {
        for length in (usize::from(is_closed)..above.len()).rev() {
            let found = paths_below(root, &above[..length], &[name], if is_closed { 1 } else { 3 });
            // A name that many mechanisms have belongs to the one in which it stands.
            let is_common = ["every", "mode", "window", "wait", "throttle", "count", "name"].contains(&name);
            if !is_common {
                places.extend(found);
            }
        }
    }
    let similar = nearest(name, root.at(above).fields().map(|(field, _)| field.as_str()));
    if let Some(field) = similar
        && name.len() > 3
    {
        places.push([above, &[field.into()]].concat());
    }
    let mut seen = std::collections::BTreeSet::new();
    places.retain(|place| seen.insert(place.clone()));
    places
}

fn paths_below(root: &Shapes<'_>, start: &[String], names: &[&str], depth: usize) -> Vec<Vec<String>> {
    let found = below(root.at(start), names, depth);
    found.into_iter().map(|rest| [start, &rest].concat()).collect()
}

/// The relative paths of the fields with one of these names, down to `depth` steps, the shortest first.
fn below(start: Shapes<'_>, names: &[&str], depth: usize) -> Vec<Vec<String>> {
    let mut level = vec![(Vec::<String>::new(), start)];
    let mut found = Vec::new();
    for _ in 0..depth {
        let mut next = Vec::new();
        for (path, shapes) in &level {
            let to = |step: &str| [&path[..], &[step.into()]].concat();
            found.extend(names.iter().filter_map(|name| shapes.field_name(name)).map(to));
            for (field, _) in shapes.fields().filter(|(field, _)| !CLOSED.contains(&field.as_str())) {
                next.push((to(field), shapes.field(field)));
            }
            if shapes.item(0).is("ClientGroup") {
                next.push((to(MEMBER), shapes.item(0)));
            }
        }
        next.retain(|(_, shapes)| !shapes.types.iter().any(|name| name.starts_with("DistSpec")));
        level = next;
    }
    found
}
