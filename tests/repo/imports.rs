//! Finds the paths that a Rust file refers to, for the tests of layers and cycles.

use std::path::PathBuf;

use crate::common::{entries, read, root};

/// The segments of a path.
pub type Segments = Vec<String>;

/// Returns the names of the folders in `crates/`.
pub fn inner_crates() -> Vec<String> {
    entries(root().join("crates")).iter().map(|folder| folder.file_name().unwrap().display().to_string()).collect()
}

/// Expands a `use` tree into paths: `a::{b, c::d}` yields `a::b` and `a::c::d`. Aliases are dropped.
fn expand_use_tree(tree: &str) -> Vec<Segments> {
    let mut open = vec![Segments::new()];
    let mut path = Segments::new();
    let mut paths = Vec::new();
    let spaced = tree.replace("::", " ").replace('{', " { ").replace('}', " } ").replace(',', " , ");
    let mut tokens = spaced.split_whitespace();
    while let Some(token) = tokens.next() {
        match token {
            "{" => open.push(path.clone()),
            "," | "}" => {
                if path.len() > open.last().unwrap().len() {
                    paths.push(path.clone());
                }
                open.truncate(open.len() - usize::from(token == "}"));
                path.clone_from(open.last().unwrap());
            }
            "as" => _ = tokens.next(),
            segment => path.push(segment.into()),
        }
    }
    if !path.is_empty() {
        paths.push(path);
    }
    paths
}

/// The paths in a file, excluding its comments and tests.
#[derive(Default)]
pub struct Paths {
    /// Private imports, and paths in expressions that start at a crate or at `super`.
    pub used: Vec<Segments>,
    /// Imports with a visibility.
    pub exported: Vec<Segments>,
}

impl Paths {
    pub fn of(text: &str) -> Paths {
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        let mut paths = Paths::default();
        let mut rest = String::new();
        let mut lines = code.lines().map(|line| line.split("//").next().unwrap().trim());
        while let Some(line) = lines.next() {
            match line.split_once("use ") {
                Some((visibility @ ("" | "pub " | "pub(crate) " | "pub(super) "), start)) => {
                    let mut tree = start.to_string();
                    while !tree.contains(';') {
                        tree += lines.next().unwrap();
                    }
                    let list = if visibility.is_empty() { &mut paths.used } else { &mut paths.exported };
                    list.extend(expand_use_tree(tree.split(';').next().unwrap()));
                }
                _ => rest += &format!(" {}", line.replace("pub(in crate", "")),
            }
        }

        let words = rest.split(|c: char| !c.is_alphanumeric() && !"_:".contains(c));
        let is_path = |word: &&str| {
            word.split_once("::").is_some_and(|(start, _)| {
                ["crate", "super", "std"].contains(&start) || start.starts_with("dynamo_sim_")
            })
        };
        paths.used.extend(words.filter(is_path).flat_map(expand_use_tree));
        paths
    }

    pub fn all(self) -> Vec<Segments> {
        [self.used, self.exported].concat()
    }
}

/// Returns the file of a module of an inner crate, such as `["core", "kernel"]`.
pub fn module_file(module: &[String]) -> Option<PathBuf> {
    let (name, inner) = module.split_first()?;
    let path = inner.iter().fold(root().join("crates").join(name).join("src"), |path, segment| path.join(segment));
    [path.with_extension("rs"), path.join("mod.rs"), path.join("lib.rs")].into_iter().find(|file| file.is_file())
}

/// Follows the re-exports of a crate's own items: `["core", "kernel", "Span"]` is defined as
/// `["core", "kernel", "time", "Span"]`.
pub fn definition(path: &[String]) -> Segments {
    let depth = (1..=path.len()).take_while(|depth| module_file(&path[..*depth]).is_some()).count();
    let (module, rest) = path.split_at(depth);
    let (Some(file), Some(name)) = (module_file(module), rest.first()) else { return path.to_vec() };
    let is_from_child = |export: &Segments| module_file(&[module, &export[..1]].concat()).is_some();
    let exports = Paths::of(&read(file)).exported;
    match exports.iter().find(|export| export.last() == Some(name) && is_from_child(export)) {
        Some(export) => definition(&[module, export, &rest[1..]].concat()),
        None => path.to_vec(),
    }
}

#[test]
fn scanner_finds_nested_imports_and_expression_paths() {
    let text = "//! crate::a\nuse crate::b::{c as z,\n d::{e, f}};\npub use j::k;\n\
                fn g() { super::h::i(dynamo_sim_core::l); }";
    let paths = Paths::of(text);
    let joined = |paths: &[Segments]| Vec::from_iter(paths.iter().map(|path| path.join(" ")));
    assert_eq!(joined(&paths.used), ["crate b c", "crate b d e", "crate b d f", "super h i", "dynamo_sim_core l"]);
    assert_eq!(joined(&paths.exported), ["j k"]);
}

#[test]
fn exports_are_followed_to_their_definitions() {
    let path = ["core", "kernel", "Span", "ZERO"].map(String::from);
    assert_eq!(definition(&path), ["core", "kernel", "time", "Span", "ZERO"]);
}
