//! The public [`Source`] trait. The loader's own trait has further methods, and takes the loader's set of policies.

use std::sync::Arc;

use dynamo_sim_scenario::source::file_stem;
use dynamo_sim_scenario::{PolicySet, source as loader};

use crate::api::Policies;

/// Supplies the text of a scenario and the data files that it references.
pub trait Source: Sync {
    /// Returns the scenario's name for messages: the file name, or `<stdin>`.
    fn name(&self) -> &str;
    /// Returns the scenario's text.
    fn text(&self) -> &str;
    /// Returns whether comments and trailing commas are allowed in the text.
    fn comments(&self) -> bool {
        loader::allows_comments(self.name())
    }
    /// Returns the default name of the experiment, which is the file stem.
    fn stem(&self) -> &str {
        file_stem(self.name())
    }
    /// Returns a notice about anything that had to be guessed while reading the text.
    fn notice(&self) -> Option<&str> {
        None
    }
    /// Returns the policies that the scenario may refer to.
    fn policies(&self) -> Policies {
        Policies::default()
    }
    /// Reads a data file. `name` is relative to the scenario.
    ///
    /// # Errors
    /// Returns the reason why the file cannot be read.
    fn file(&self, name: &str) -> Result<Vec<u8>, String>;
}

/// A user's source, as the loader reads it.
pub(super) struct UserSource<S>(pub S);

impl<S: Source> loader::Source for UserSource<S> {
    fn name(&self) -> &str {
        self.0.name()
    }
    fn text(&self) -> &str {
        self.0.text()
    }
    fn comments(&self) -> bool {
        self.0.comments()
    }
    fn stem(&self) -> &str {
        self.0.stem()
    }
    fn notice(&self) -> Option<&str> {
        self.0.notice()
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        self.0.file(name)
    }
    fn policies(&self) -> PolicySet {
        self.0.policies().0
    }
}

/// The loader's source, as a user reads it.
#[derive(Clone)]
pub(in crate::api) struct SharedSource(pub Arc<dyn loader::Source + Send>);

impl Source for SharedSource {
    fn name(&self) -> &str {
        self.0.name()
    }
    fn text(&self) -> &str {
        self.0.text()
    }
    fn comments(&self) -> bool {
        self.0.comments()
    }
    fn stem(&self) -> &str {
        self.0.stem()
    }
    fn notice(&self) -> Option<&str> {
        self.0.notice()
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        self.0.file(name)
    }
    fn policies(&self) -> Policies {
        Policies(self.0.policies())
    }
}
