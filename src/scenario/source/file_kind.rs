//! Distinguishes scenarios from other JSON files by their top-level fields.

use crate::scenario::syntax::json::Node;

/// Returns whether `tree` is a results summary or manifest.
pub(crate) fn is_result_file(tree: &Node) -> bool {
    let has = |field: &str| tree.get(field).is_some();
    has("format") && (has("scenario") || has("scenario_hash")) && !has("version")
}

/// Returns whether a file is a JSON object with at least one scenario field. It need not be valid, since a base may be
/// incomplete. If the file has a syntax error, only its first field is considered.
#[cfg(feature = "cli")]
pub(crate) fn looks_like_scenario(path: &std::path::Path) -> bool {
    use crate::scenario::errors::Errors;
    use crate::scenario::source::{Disk, Source};
    use crate::scenario::syntax::json::{self, Value};

    // Reading a pipe or a terminal would block.
    if !path.is_file() {
        return false;
    }
    let Ok(source) = Disk::open(&path.to_string_lossy()) else { return false };
    let names = match json::parse(source.text(), true, &mut Errors::default()).map(|tree| tree.value) {
        Some(Value::Map(entries)) => entries.into_iter().map(|entry| entry.name).collect(),
        Some(_) => Vec::new(),
        None => Vec::from_iter(first_field(source.text())),
    };

    let schema = crate::scenario::shared_schema();
    let fields = &schema["$defs"]["Spec"]["properties"];
    names.iter().any(|name| fields.get(name.to_ascii_lowercase()).is_some())
}

/// Returns the name of the first field if the text starts like a JSON object, without scanning the rest.
#[cfg(feature = "cli")]
fn first_field(text: &str) -> Option<String> {
    use jsonc_parser::Scanner;
    use jsonc_parser::tokens::Token;

    let mut scanner = Scanner::new(text.trim_start_matches('\u{feff}'), &Default::default());
    let mut tokens = std::iter::from_fn(|| scanner.scan().ok().flatten())
        .filter(|token| !matches!(token, Token::CommentLine(_) | Token::CommentBlock(_)));
    match (tokens.next()?, tokens.next()?) {
        (Token::OpenBrace, Token::String(name)) => Some(name.into()),
        (Token::OpenBrace, Token::Word(name)) => Some(name.into()),
        _ => None,
    }
}
