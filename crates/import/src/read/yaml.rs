//! Finds YAML among other lines, and parses it into a tree with line numbers.
//!
//! An alias shares the node of its anchor, so a small text cannot expand into a large tree.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use dynamo_sim_data::InputError;
use dynamo_sim_scenario::files::{Line, LineKind, Paste, SourceLine};
use saphyr_parser::{Event, Parser, ScalarStyle};

const MAX_DEPTH: usize = 100;

/// The maximum total number of entries that the merge keys (`<<`) of a text may copy.
const MAX_MERGED_ENTRIES: usize = 1 << 16;

#[derive(Default)]
pub(super) struct Node {
    /// The zero-based line number.
    pub line: usize,
    value: Value,
    depth: usize,
}

#[derive(Default)]
enum Value {
    #[default]
    Null,
    Text(String),
    List(Vec<Rc<Node>>),
    Map(Vec<Entry>),
}

#[derive(Clone)]
pub(super) struct Entry {
    pub key: String,
    pub line: usize,
    pub node: Rc<Node>,
}

impl Node {
    pub(super) fn from_text(text: &str, line: usize) -> Rc<Node> {
        Rc::new(Node { line, value: Value::Text(text.into()), depth: 0 })
    }

    pub(super) fn is_null(&self) -> bool {
        matches!(self.value, Value::Null)
    }

    pub(super) fn as_text(&self) -> Option<&str> {
        if let Value::Text(text) = &self.value { Some(text) } else { None }
    }

    /// Returns the items of a list, or an empty slice for any other node.
    pub(super) fn items(&self) -> &[Rc<Node>] {
        if let Value::List(items) = &self.value { items } else { &[] }
    }

    /// Returns the entries of a map, or an empty slice for any other node.
    pub(super) fn entries(&self) -> &[Entry] {
        if let Value::Map(entries) = &self.value { entries } else { &[] }
    }

    /// Returns the value at a slash-separated path of keys, unless it is null. If a key is repeated, its last value
    /// wins.
    pub(super) fn get(&self, path: &str) -> Option<&Node> {
        let node = path.split('/').try_fold(self, |node, key| {
            node.entries().iter().rfind(|entry| entry.key == key).map(|entry| &*entry.node)
        });
        node.filter(|node| !node.is_null())
    }

    pub(super) fn text_at(&self, path: &str) -> Option<&str> {
        self.get(path)?.as_text()
    }
}

/// A range of lines of a paste, and the documents parsed from it.
pub(super) type Block = (Range<usize>, Vec<Rc<Node>>);

/// Parses the YAML blocks among the unused lines that have a wanted top-level key, ignoring the text around them.
pub(super) fn find_blocks(paste: &Paste<'_>, is_wanted: &dyn Fn(&str) -> bool) -> Result<Vec<Block>, InputError> {
    let mut found = Vec::new();
    let mut first = 0;
    for block in paste.lines.split(|line| line.kind != LineKind::Unused) {
        if let Some((lines, text)) = extract_block(block, is_wanted) {
            let lines = first + lines.start..first + lines.end;
            found.push((lines.clone(), parse(&text, &|line| paste.location(lines.start + line))?));
        }
        first += block.len() + 1;
    }
    Ok(found)
}

/// Returns the key that a line begins with, and its indentation.
fn leading_key(line: &Line) -> Option<(&str, usize)> {
    let content = line.text.trim_start();
    let key = content.split_once(':')?.0.trim_end().trim_matches(['"', '\'']);
    let is_name = !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    is_name.then_some((key, line.text.len() - content.len()))
}

/// Returns the lines from the first top-level key to the end of the last, and their dedented text.
fn extract_block(block: &[Line], is_wanted: &dyn Fn(&str) -> bool) -> Option<(Range<usize>, String)> {
    let indent =
        block.iter().filter_map(leading_key).filter(|(key, _)| is_wanted(key)).map(|(_, indent)| indent).min()?;
    let is_top = |line: &Line| leading_key(line).is_some_and(|(_, depth)| depth == indent);
    let first = block.iter().position(is_top)?;
    let last = block.iter().rposition(is_top)?;
    let end = last + 1 + block[last + 1..].iter().take_while(|line| continues_block(indent, line)).count();
    let lines = block[first..end].iter().map(|line| match line.text.trim_start() {
        "..." | "…" => "",
        content => line.text.get(indent.min(line.text.len() - content.len())..).unwrap_or(content),
    });
    Some((first..end, lines.collect::<Vec<_>>().join("\n")))
}

fn continues_block(indent: usize, line: &Line) -> bool {
    let content = line.text.trim_start();
    content.is_empty()
        || line.text.len() - content.len() > indent
        || content.starts_with(['-', '#']) && !content.starts_with("--")
}

/// Parses a text into its documents. `locate` maps a line number to its source location.
pub(super) fn parse(text: &str, locate: &dyn Fn(usize) -> SourceLine) -> Result<Vec<Rc<Node>>, InputError> {
    // The line, anchor and children so far of each open collection.
    let mut open: Vec<(usize, usize, Vec<Rc<Node>>)> = Vec::new();
    let mut documents = Vec::new();
    let mut anchors = BTreeMap::<usize, Rc<Node>>::new();
    let mut merged = 0;
    for event in Parser::new_from_str(text) {
        let (event, span) = event.map_err(|error| {
            let error =
                locate(error.marker().line().saturating_sub(1)).error(format!("invalid YAML: {}", error.info()));
            if text.contains("{{") {
                error.hint("if this is a template, render it first, for example with `helm template`")
            } else {
                error
            }
        })?;
        let line = span.start.line().saturating_sub(1);
        let (anchor, node) = match event {
            Event::Scalar(text, style, anchor, _) => {
                let is_null =
                    text.is_empty() || style == ScalarStyle::Plain && ["~", "null", "Null", "NULL"].contains(&&*text);
                (anchor, if is_null { Rc::new(Node { line, ..Node::default() }) } else { Node::from_text(&text, line) })
            }
            Event::Alias(anchor) => (0, anchors.get(&anchor).cloned().unwrap_or_default()),
            Event::MappingStart(anchor, ..) | Event::SequenceStart(anchor, ..) => {
                open.push((line, anchor, Vec::new()));
                continue;
            }
            Event::MappingEnd | Event::SequenceEnd => {
                let (line, anchor, nodes) = open.pop().unwrap_or_default();
                let depth = 1 + nodes.iter().map(|node| node.depth).max().unwrap_or(0);
                let value = if event == Event::MappingEnd {
                    Value::Map(map_entries(&nodes, &mut merged))
                } else {
                    Value::List(nodes)
                };
                if depth > MAX_DEPTH || merged > MAX_MERGED_ENTRIES {
                    return Err(locate(line).error(format!(
                        "the YAML exceeds the limit of {MAX_DEPTH} nesting levels or {MAX_MERGED_ENTRIES} \
                             merged keys"
                    )));
                }
                (anchor, Rc::new(Node { line, value, depth }))
            }
            _ => continue,
        };
        anchors.insert(anchor, node.clone());
        open.last_mut().map_or(&mut documents, |(_, _, nodes)| nodes).push(node);
    }
    Ok(documents)
}

/// Pairs the keys and values of a map. Merged entries come first, so that the map's own entries override them.
fn map_entries(nodes: &[Rc<Node>], merged: &mut usize) -> Vec<Entry> {
    let mut entries = Vec::new();
    let mut own_entries = Vec::new();
    for pair in nodes.as_chunks::<2>().0 {
        match pair[0].as_text().unwrap_or("") {
            "<<" => {
                for map in pair[1].items().iter().rev().chain([&pair[1]]) {
                    *merged += 1 + map.entries().len();
                    if *merged > MAX_MERGED_ENTRIES {
                        return entries;
                    }
                    entries.extend_from_slice(map.entries());
                }
            }
            key => own_entries.push(Entry {
                key: key.chars().take(200).collect(),
                line: pair[0].line,
                node: pair[1].clone(),
            }),
        }
    }
    entries.extend(own_entries);
    entries
}
