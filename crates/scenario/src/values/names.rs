//! Validated names, and selectors that refer to nodes and clients.

use std::borrow::Borrow;
use std::fmt;
use std::ops::Deref;

use serde_json::{Value as Json, json};

use crate::decode::{Decode, Definitions, from_text, wrong};
use crate::errors::Errors;
use crate::syntax::json::{Node, Value};

/// An identifier of at most 64 characters: a letter followed by letters, digits, `_` and `-`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Name(pub String);

impl Deref for Name {
    type Target = str;
    fn deref(&self) -> &str {
        &self.0
    }
}

impl Borrow<str> for Name {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Parses a name, or returns why it is invalid.
pub fn parse_name(text: &str) -> Result<Name, String> {
    let is_valid = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_' || byte == b'-')
        && text.len() <= 64;
    if is_valid {
        return Ok(Name(text.to_string()));
    }
    let truncated: String = text.chars().take(80).collect();
    Err(format!(
        "invalid name {truncated:?}: expected a letter followed by letters, digits, _ or -, at most 64 characters \
         in total"
    ))
}

impl Decode for Name {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        from_text(node, cx, "invalid name", "a string", parse_name)
    }
    fn encode(&self) -> Json {
        json!(self.0)
    }
    fn schema(defs: &mut Definitions) -> Json {
        defs.text("Name", "^[A-Za-z][A-Za-z0-9_-]{0,63}$", "A name.")
    }
}

/// A set of nodes or clients: the union of its terms.
#[derive(Clone, Debug, PartialEq)]
pub struct Selector(pub Vec<Select>);

/// One term of a selector.
#[derive(Clone, Debug, PartialEq)]
pub enum Select {
    /// `n3`: the node with that name.
    Node(Name),
    /// `all`: every node, spares included.
    All,
    /// `rack:r1`: the nodes in that rack. In `cut` and `link`, also the clients there.
    Rack(Name),
    /// `region:east`: the nodes in that region. In `cut` and `link`, also the clients there.
    Region(Name),
    /// `replicas:K`: the first N nodes in the key's initial preference list.
    Replicas(String),
    /// `client:alice`: a client group or a scripted client.
    Client(Name),
    /// `clients`: all clients.
    Clients,
    /// `2 of rack:r1`: this many nodes of the inner selector, chosen at random from the seed.
    Some(u32, Box<Select>),
}

/// The maximum nesting depth of `2 of …`.
const MAX_SELECTOR_DEPTH: usize = 16;

/// Parses one term of a selector, or returns why it is invalid.
pub(crate) fn parse_select(text: &str) -> Result<Select, String> {
    let to_name = |rest: &str| parse_name(rest).map_err(|message| format!("{message} (in the selector {text:?})"));
    if text.matches(" of ").nth(MAX_SELECTOR_DEPTH).is_some() {
        return Err(format!("a selector may contain `of` at most {MAX_SELECTOR_DEPTH} times"));
    }
    if let Some((count, inner)) = text.split_once(" of ") {
        let count = count.trim().parse::<u32>().ok().filter(|count| *count > 0);
        let Some(count) = count else {
            return Err(format!(
                "invalid selector {text:?}: expected a count of at least 1 before `of`, as in \"2 of rack:r1\""
            ));
        };
        return Ok(Select::Some(count, Box::new(parse_select(inner.trim())?)));
    }
    let kind = text.split_once(':').map(|(kind, rest)| (kind.to_ascii_lowercase(), rest));
    Ok(match kind.as_ref().map(|(kind, rest)| (kind.as_str(), *rest)) {
        Some(("rack", rest)) => Select::Rack(to_name(rest)?),
        Some(("region", rest)) => Select::Region(to_name(rest)?),
        Some(("client", rest)) => Select::Client(to_name(rest)?),
        Some(("replicas", rest)) if !rest.is_empty() => Select::Replicas(rest.to_string()),
        Some((kind, _)) => {
            let hint = dynamo_sim_data::suggestion(kind, ["rack", "region", "replicas", "client"]);
            return Err(format!("invalid selector {text:?}{hint}"));
        }
        None => match text {
            "all" => Select::All,
            "clients" => Select::Clients,
            name => Select::Node(to_name(name)?),
        },
    })
}

impl fmt::Display for Select {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Select::Node(name) => write!(f, "{name}"),
            Select::All => write!(f, "all"),
            Select::Rack(name) => write!(f, "rack:{name}"),
            Select::Region(name) => write!(f, "region:{name}"),
            Select::Replicas(key) => write!(f, "replicas:{key}"),
            Select::Client(name) => write!(f, "client:{name}"),
            Select::Clients => write!(f, "clients"),
            Select::Some(count, inner) => write!(f, "{count} of {inner}"),
        }
    }
}

impl Decode for Selector {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let items = match &node.value {
            Value::Text(_) => std::slice::from_ref(node),
            Value::List(list) => list.as_slice(),
            _ => {
                return wrong(
                    node,
                    cx,
                    "invalid selector",
                    "a string such as \"n3\" or \"rack:r1\", or a list of such strings",
                );
            }
        };
        let part =
            |item| from_text(item, cx, "invalid selector", "a string such as \"n3\" or \"rack:r1\"", parse_select);
        // All parts are parsed first, so that every error is reported.
        let parts: Vec<Option<Select>> = items.iter().map(part).collect();
        parts.into_iter().collect::<Option<_>>().map(Selector)
    }
    fn encode(&self) -> Json {
        match self.0.as_slice() {
            [only] => json!(only.to_string()),
            parts => json!(parts.iter().map(Select::to_string).collect::<Vec<_>>()),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        defs.define("Selector", &|_| {
            json!({ "description": "A selector of nodes or clients, or a list of selectors.",
                "oneOf": [{ "type": "string" }, { "type": "array", "items": { "type": "string" } }] })
        })
    }
}
