//! Parses the CQL statements that create, alter and drop keyspaces and tables.
//!
//! Only names and options are kept. All other statements are skipped, and so is the text between statements.

use std::collections::BTreeMap;

use dynamo_sim_data::InputError;
use dynamo_sim_scenario::files::{LineKind, Paste, SourceLine};

/// The target of a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Object {
    /// A keyspace.
    Keyspace(String),
    /// A table; its keyspace is empty if neither the statement nor a `USE` names it.
    Table { keyspace: String, name: String },
}

/// The value of an option.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OptionValue {
    /// A string without its quotes, a number or a word.
    Plain(String),
    /// A map, in source order. A list within it is written as `[a,b]`.
    Map(Vec<(String, String)>),
}

/// The kind of a statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    Create,
    CreateIfNotExists,
    Alter,
    Drop,
}

/// A `CREATE`, `ALTER` or `DROP` statement.
#[derive(Clone, Debug)]
pub struct Statement {
    /// The location of the statement's first line.
    pub location: SourceLine,
    pub verb: Verb,
    pub object: Object,
    /// Whether a column is a counter.
    pub has_counter: bool,
    /// The options after `WITH`, by lowercase name.
    pub options: BTreeMap<String, (SourceLine, OptionValue)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Token {
    /// A keyword, name or number, in lower case.
    Word(String),
    /// A string literal, or a name in double quotes.
    Quoted(String),
    Symbol(char),
}

type NamedOption = (String, (SourceLine, OptionValue));

/// The tokens of one statement, each with the index of its line.
type Tokens = Vec<(Token, usize)>;

pub(super) fn read(paste: &mut Paste<'_>) -> Result<Vec<Statement>, InputError> {
    let mut statements = Vec::new();
    let mut current_keyspace = String::new();
    let mut index = 0;
    while index < paste.lines.len() {
        let line = &paste.lines[index];
        if line.kind != LineKind::Unused || !(begins_statement(&line.text) || line.text.trim_start().starts_with("/*"))
        {
            index += 1;
            continue;
        }
        let (statement_tokens, end) = tokenize(paste, index)?;
        for line in &mut paste.lines[index..end] {
            line.kind = LineKind::Used;
        }
        for tokens in statement_tokens.split(|(token, _)| *token == Token::Symbol(';')) {
            statements.extend(Parser { paste, tokens }.parse_statement(&mut current_keyspace)?);
        }
        index = end;
    }
    Ok(statements)
}

fn begins_statement(line: &str) -> bool {
    let words: Vec<String> = line.split_whitespace().take(3).map(str::to_lowercase).collect();
    match &words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["create" | "alter" | "drop", "keyspace" | "schema" | "table" | "columnfamily", ..] => true,
        ["use", name] => name.ends_with(';'),
        ["use", name, next] => name.ends_with(';') || *next == ";",
        _ => false,
    }
}

/// Returns whether a line begins with a YAML key. A cassandra-stress profile embeds CQL in YAML, and there the next key
/// ends a statement.
fn is_yaml_key(line: &str) -> bool {
    line.trim_start()
        .split_once(':')
        .is_some_and(|(key, _)| !key.is_empty() && key.chars().all(|c| c.is_alphanumeric() || c == '_'))
}

/// Splits lines into tokens, up to a line that ends a statement. Returns them with the index of the next line.
fn tokenize(paste: &Paste<'_>, first: usize) -> Result<(Tokens, usize), InputError> {
    let mut lexer = Lexer::default();
    let mut index = first;
    let is_in_yaml = paste.lines[..first]
        .iter()
        .rev()
        .find(|line| !line.text.trim().is_empty())
        .is_some_and(|line| is_yaml_key(&line.text));
    while let Some(line) = paste.lines.get(index) {
        let is_open = lexer.closer.is_some();
        let has_ended = !is_open && lexer.tokens.last().is_none_or(|(token, _)| *token == Token::Symbol(';'));
        // A final semicolon is often lost in copying, so also stop where another statement or other content begins.
        if index > first
            && (has_ended
                || line.kind != LineKind::Unused
                || !is_open
                    && (begins_statement(&line.text)
                        || is_in_yaml && (is_yaml_key(&line.text) || line.text.starts_with('#'))))
        {
            break;
        }
        // cqlsh prints dots before the continuation lines of a statement.
        lexer.push_line(line.text.trim_start().strip_prefix("...").unwrap_or(&line.text), index);
        index += 1;
    }
    match lexer.closer {
        Some(closer) => Err(paste
            .location(lexer.opened_at)
            .error(format!("unterminated string or comment; expected a closing {closer}"))),
        None => Ok((lexer.tokens, index)),
    }
}

#[derive(Default)]
struct Lexer {
    tokens: Tokens,
    /// The delimiter that closes the string or comment currently open.
    closer: Option<&'static str>,
    opened_at: usize,
    quoted: String,
}

impl Lexer {
    fn push_line(&mut self, mut rest: &str, index: usize) {
        const PAIRS: [(&str, &str); 4] = [("'", "'"), ("\"", "\""), ("$$", "$$"), ("/*", "*/")];
        while let Some(first) = rest.chars().next() {
            if let Some(closer) = self.closer {
                let Some((inside, after)) = rest.split_once(closer) else { return self.quoted.push_str(rest) };
                self.quoted.push_str(inside);
                rest = after;
                if closer.len() == 1 && after.starts_with(closer) {
                    self.quoted.push_str(closer);
                    rest = &after[1..];
                    continue;
                }
                let text = std::mem::take(&mut self.quoted);
                if closer != "*/" {
                    self.tokens.push((Token::Quoted(text), self.opened_at));
                }
                self.closer = None;
            } else if rest.starts_with("--") || rest.starts_with("//") {
                return;
            } else if let Some((opener, closer)) = PAIRS.iter().find(|(opener, _)| rest.starts_with(opener)) {
                self.closer = Some(*closer);
                self.opened_at = index;
                rest = &rest[opener.len()..];
            } else if first.is_alphanumeric() || first == '-' {
                let is_number = first.is_ascii_digit() || first == '-';
                let is_part = |next: char| next.is_alphanumeric() || next == '_' || is_number && ".-".contains(next);
                let (word, after) = rest.split_at(rest.find(|next| !is_part(next)).unwrap_or(rest.len()));
                self.tokens.push((Token::Word(word.to_lowercase()), index));
                rest = after;
            } else {
                if !first.is_whitespace() {
                    self.tokens.push((Token::Symbol(first), index));
                }
                rest = &rest[first.len_utf8()..];
            }
        }
    }
}

struct Parser<'a> {
    paste: &'a Paste<'a>,
    tokens: &'a [(Token, usize)],
}

impl Parser<'_> {
    fn parse_statement(mut self, current_keyspace: &mut String) -> Result<Option<Statement>, InputError> {
        let Some((_, first)) = self.tokens.first() else { return Ok(None) };
        let location = self.paste.location(*first);
        if self.eat_keyword("use") {
            *current_keyspace = self.parse_value().unwrap_or_default();
            return Ok(None);
        }
        let verbs = [("create", Verb::Create), ("alter", Verb::Alter), ("drop", Verb::Drop)];
        let Some((_, mut verb)) = verbs.into_iter().find(|(word, _)| self.eat_keyword(word)) else { return Ok(None) };
        let is_keyspace = self.eat_keyword("keyspace") || self.eat_keyword("schema");
        if !is_keyspace && !self.eat_keyword("table") && !self.eat_keyword("columnfamily") {
            return Ok(None);
        }
        if self.eat_keyword("if") {
            verb = if self.eat_keyword("not") { Verb::CreateIfNotExists } else { verb };
            self.eat_keyword("exists");
        }
        let mut name = || self.parse_value().ok_or_else(|| location.error("expected a keyspace or table name"));
        let first_name = name()?;
        let object = if is_keyspace {
            Object::Keyspace(first_name)
        } else if self.eat_symbol('.') {
            Object::Table { keyspace: first_name, name: self.parse_value().unwrap_or_default() }
        } else {
            Object::Table { keyspace: current_keyspace.clone(), name: first_name }
        };
        let has_counter =
            self.skip_columns().ok_or_else(|| location.error("the column list has no closing parenthesis"))?;
        let mut options = BTreeMap::new();
        let mut has_more = self.eat_keyword("with");
        while has_more {
            options.extend(self.parse_option(&location)?);
            has_more = self.eat_keyword("and");
        }
        // Tolerate leftover tokens, since prose may follow a statement that has lost its semicolon. But an `=` among
        // them indicates an option that was not parsed.
        if let Some((_, index)) = self.tokens.first()
            && self.tokens.iter().any(|token| token.0 == Token::Symbol('='))
        {
            return Err(self
                .paste
                .location(*index)
                .error("cannot parse this option")
                .hint("check for a missing WITH or AND"));
        }
        Ok(Some(Statement { location, verb, object, has_counter, options }))
    }

    /// Skips the columns, if there are any. Returns whether one is a counter, or `None` if the list has no end.
    fn skip_columns(&mut self) -> Option<bool> {
        if !self.eat_symbol('(') {
            return Some(false);
        }
        let mut depth = 1;
        let mut has_counter = false;
        while depth > 0 {
            // Match `counter` only after another word, where it is a column's type. A column may also be named
            // `counter`.
            has_counter |= matches!(self.tokens, [(Token::Word(_) | Token::Quoted(_), _), (Token::Word(kind), _), ..] if kind == "counter");
            let ((token, _), rest) = self.tokens.split_first()?;
            depth += i32::from(*token == Token::Symbol('(')) - i32::from(*token == Token::Symbol(')'));
            self.tokens = rest;
        }
        Some(has_counter)
    }

    /// Parses one option. Returns `None` for a clause without a value, such as `CLUSTERING ORDER BY (…)`.
    fn parse_option(&mut self, statement: &SourceLine) -> Result<Option<NamedOption>, InputError> {
        let [(Token::Word(name), index), (Token::Symbol('='), _), rest @ ..] = self.tokens else {
            if self.tokens.is_empty() {
                return Err(statement
                    .error("the statement ends after WITH or AND")
                    .hint("check whether it is truncated"));
            }
            let location = self.paste.location(self.tokens[0].1);
            if !self.eat_keyword("clustering") && !self.eat_keyword("compact") {
                return Err(location.error("cannot parse this option").allowed("`name = value`"));
            }
            // The clause also ends at `=`, so that a missing AND is reported.
            let is_end =
                |token: &Token| matches!(token, Token::Word(word) if word == "and") || *token == Token::Symbol('=');
            let end = self.tokens.iter().position(|(token, _)| is_end(token));
            self.tokens = &self.tokens[end.unwrap_or(self.tokens.len())..];
            return Ok(None);
        };
        self.tokens = rest;
        let location = self.paste.location(*index);
        let value = if self.eat_symbol('{') {
            self.parse_map().map(OptionValue::Map)
        } else {
            self.parse_value().map(OptionValue::Plain)
        };
        match value {
            Some(value) => Ok(Some((name.clone(), (location, value)))),
            None => Err(location
                .error("truncated or invalid value")
                .field(name)
                .allowed("a single value or {'key': value, …}")),
        }
    }

    fn parse_map(&mut self) -> Option<Vec<(String, String)>> {
        let mut entries = Vec::new();
        while !self.eat_symbol('}') {
            let key = self.parse_value()?;
            if !self.eat_symbol(':') {
                return None;
            }
            // ScyllaDB accepts a list of racks in place of a replication factor.
            let value = if self.eat_symbol('[') {
                let racks =
                    Vec::from_iter(std::iter::from_fn(|| self.parse_value().inspect(|_| _ = self.eat_symbol(','))));
                self.eat_symbol(']').then(|| format!("[{}]", racks.join(",")))?
            } else {
                self.parse_value()?
            };
            entries.push((key, value));
            self.eat_symbol(',');
        }
        Some(entries)
    }

    fn parse_value(&mut self) -> Option<String> {
        let [(Token::Word(text) | Token::Quoted(text), _), rest @ ..] = self.tokens else { return None };
        self.tokens = rest;
        Some(text.clone())
    }

    fn eat_keyword(&mut self, word: &str) -> bool {
        self.eat(&Token::Word(word.into()))
    }

    fn eat_symbol(&mut self, symbol: char) -> bool {
        self.eat(&Token::Symbol(symbol))
    }

    fn eat(&mut self, wanted: &Token) -> bool {
        let is_next = self.tokens.first().is_some_and(|(token, _)| token == wanted);
        self.tokens = &self.tokens[usize::from(is_next)..];
        is_next
    }
}
