//! Reads the files that operators of Cassandra and ScyllaDB have, as they are saved or pasted.
//!
//! A file is recognised by its content and may hold several outputs, such as a whole terminal session. No error and
//! no public field repeats an address or a password.

pub mod histograms;
pub mod nodes;
mod paste;
pub mod schema;
pub mod settings;

use std::fmt;

use histograms::Histograms;
use nodes::{NodeTable, NodeTables};
use paste::Paste;
use schema::Statement;
use settings::Settings;

use super::input_error::InputError;

/// The kinds of content that [`Contents::add`] recognises.
pub const FORMATS: &str = "cassandra.yaml or scylla.yaml; CQL that creates keyspaces and tables; the output of nodetool \
                           status, ring, tablehistograms and proxyhistograms";

const CONFIGURATIONS_MAX: usize = 256;

/// A line of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The name of the file.
    pub file: String,
    /// The line, from 1.
    pub line: usize,
}

impl Place {
    /// Says that an error is here.
    pub fn locate(&self, error: InputError) -> InputError {
        error.in_file(&self.file).on_line(self.line as u32)
    }

    pub fn error(&self, reason: impl Into<String>) -> InputError {
        self.locate(InputError::new(reason))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// What some files contain, in the order of the files.
#[derive(Clone, Debug, Default)]
pub struct Contents {
    /// The configuration files.
    pub settings: Vec<Settings>,
    /// The statements about keyspaces and tables.
    pub statements: Vec<Statement>,
    /// The tables of `nodetool status`, one for each data centre.
    pub status: Vec<NodeTable>,
    /// The tables of `nodetool ring`.
    pub ring: Vec<NodeTable>,
    /// The tables of `nodetool tablehistograms` and `proxyhistograms`.
    pub histograms: Vec<Histograms>,
}

impl Contents {
    /// Adds the contents of a file.
    ///
    /// # Errors
    /// The file has nothing that is recognised, or something in it is damaged.
    pub fn add(&mut self, file: &str, text: &str) -> Result<(), InputError> {
        let found = read(file, text)?;
        if found.is_empty() {
            return Err(InputError::new("nothing in it is recognised")
                .in_file(file)
                .hint(format!("import reads {FORMATS}")));
        }
        self.settings.extend(found.settings);
        self.statements.extend(found.statements);
        self.status.extend(found.status);
        self.ring.extend(found.ring);
        self.histograms.extend(found.histograms);
        if self.settings.len() > CONFIGURATIONS_MAX {
            let reason = format!("more than {CONFIGURATIONS_MAX} configuration files");
            return Err(InputError::new(reason).in_file(file).hint("that of one node is enough"));
        }
        Ok(())
    }

    fn is_empty(&self) -> bool {
        let tables = self.status.len() + self.ring.len() + self.histograms.len();
        self.settings.is_empty() && self.statements.is_empty() && tables == 0
    }
}

/// Each reader marks the lines that it has used. YAML comes last, since it is what lies between them.
fn read(file: &str, text: &str) -> Result<Contents, InputError> {
    let mut paste = Paste::new(file, text)?;
    let histograms = histograms::read(&mut paste)?;
    let NodeTables { status, ring } = nodes::read(&mut paste)?;
    let statements = schema::read(&mut paste)?;
    let settings = settings::read(&paste)?;
    Ok(Contents { settings, statements, status, ring, histograms })
}

/// A number as `nodetool` prints it, with a decimal comma in some locales.
fn number(word: &str) -> Option<f64> {
    word.replace(',', ".").parse().ok()
}

/// Without the rounding 99.9 % would not be 0.999.
pub(super) fn from_percent(percent: f64) -> f64 {
    (percent * 1e6).round() / 1e8
}

/// Only the tables of percentiles in a text.
pub(super) fn read_histograms(file: &str, text: &str) -> Result<Vec<Histograms>, InputError> {
    // A table of samples may have more lines than a paste.
    if text.contains("Percentile") { histograms::read(&mut Paste::new(file, text)?) } else { Ok(Vec::new()) }
}
