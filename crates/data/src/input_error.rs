//! An error in a file, an option or a request, stored as the parts of its message.
//!
//! The code that detects the error gives the reason, and each caller adds the part of the location that it knows. The
//! errors of a scenario's own text are collected in `scenario::errors` of the crate `dynamo-sim`.

use std::fmt;

use super::suggestions::spelling_hint;

/// An input error, displayed as `file:line: field: reason (got …, expected …); hint`. Unset parts are omitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InputError(Box<Parts>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Parts {
    file: Option<String>,
    line: Option<u32>,
    /// Fields, columns or options, the innermost first.
    fields: Vec<String>,
    reason: Reason,
    got: Option<String>,
    allowed: Option<String>,
    hint: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Reason {
    Ambiguous { what: String, readings: [String; 2] },
    OverLimit { limit: usize, unit: &'static str },
    Unknown { kind: &'static str, name: String },
    Other(String),
}

impl InputError {
    pub fn new(reason: impl Into<String>) -> InputError {
        InputError::from_reason(Reason::Other(reason.into()))
    }

    /// Returns an error for input with two possible meanings. `readings` are unambiguous spellings of both.
    pub fn ambiguous(what: String, readings: [String; 2]) -> InputError {
        InputError::from_reason(Reason::Ambiguous { what, readings })
    }

    pub fn over_limit(limit: usize, unit: &'static str) -> InputError {
        InputError::from_reason(Reason::OverLimit { limit, unit })
    }

    /// Returns an error for a name that is not among the `known` names of its kind.
    pub fn unknown<'a>(kind: &'static str, name: &str, known: impl IntoIterator<Item = &'a str>) -> InputError {
        InputError::from_reason(Reason::Unknown { kind, name: name.into() }).suggest(name, known)
    }

    fn from_reason(reason: Reason) -> InputError {
        let fields = Vec::new();
        InputError(Box::new(Parts { file: None, line: None, fields, reason, got: None, allowed: None, hint: None }))
    }

    pub fn in_file(mut self, file: &str) -> InputError {
        self.0.file = Some(file.into());
        self
    }

    /// Sets the one-based line number, which is displayed only with a file name.
    pub fn on_line(mut self, line: u32) -> InputError {
        self.0.line = Some(line);
        self
    }

    /// Adds the name of the field, column or option that encloses those already named.
    pub fn field(mut self, field: impl Into<String>) -> InputError {
        self.0.fields.push(field.into());
        self
    }

    /// Removes and returns the outermost field, for a caller that has another name for it.
    pub fn take_field(&mut self) -> Option<String> {
        self.0.fields.pop()
    }

    pub fn got(mut self, got: impl Into<String>) -> InputError {
        self.0.got = Some(got.into());
        self
    }

    pub fn allowed(mut self, allowed: impl Into<String>) -> InputError {
        self.0.allowed = Some(allowed.into());
        self
    }

    pub fn hint(mut self, hint: impl Into<String>) -> InputError {
        self.0.hint = Some(hint.into());
        self
    }

    /// Adds a hint with the nearest known name, or with all known names if none is near.
    pub fn suggest<'a>(self, name: &str, known: impl IntoIterator<Item = &'a str>) -> InputError {
        self.hint(spelling_hint(name, &mut known.into_iter()))
    }

    pub fn is_ambiguous(&self) -> bool {
        matches!(self.0.reason, Reason::Ambiguous { .. })
    }
}

impl fmt::Display for InputError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Parts { file, line, fields, reason, got, allowed, hint } = &*self.0;
        match (file, line) {
            (Some(file), Some(line)) => write!(f, "{file}:{line}: ")?,
            (Some(file), None) => write!(f, "{file}: ")?,
            (None, _) => {}
        }
        for field in fields.iter().rev() {
            write!(f, "{field}: ")?;
        }
        match reason {
            Reason::Ambiguous { what, readings: [left, right] } => {
                write!(f, "{what} is ambiguous; write {left:?} or {right:?}")?
            }
            Reason::OverLimit { limit, unit } => write!(f, "the input exceeds the limit of {limit} {unit}")?,
            Reason::Unknown { kind, name } => write!(f, "unknown {kind} {name:?}")?,
            Reason::Other(text) => f.write_str(text)?,
        }
        match (got, allowed) {
            (Some(got), Some(allowed)) => write!(f, " (got {got}, expected {allowed})")?,
            (Some(got), None) => write!(f, " (got {got})")?,
            (None, Some(allowed)) => write!(f, " (expected {allowed})")?,
            (None, None) => {}
        }
        hint.iter().try_for_each(|hint| write!(f, "; {hint}"))
    }
}

impl std::error::Error for InputError {}

impl From<std::io::Error> for InputError {
    fn from(error: std::io::Error) -> InputError {
        InputError::new(error.to_string())
    }
}

/// Supports the released functions whose error type is `String`.
impl From<InputError> for String {
    fn from(error: InputError) -> String {
        error.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn displays_parts_in_fixed_order() {
        let error = InputError::new("invalid count").hint("check the row").allowed("0 to 255").got("-1");
        assert_eq!(
            error.field("east").on_line(7).field("replication").in_file("a.cql").to_string(),
            "a.cql:7: replication: east: invalid count (got -1, expected 0 to 255); check the row"
        );
    }

    #[test]
    fn omits_unset_parts() {
        assert_eq!(
            InputError::over_limit(9, "lines").in_file("a").to_string(),
            "a: the input exceeds the limit of 9 lines"
        );
        assert_eq!(InputError::unknown("node", "n9", ["n1"]).to_string(), "unknown node \"n9\"; did you mean `n1`?");
    }
}
