//! The source of a scenario that was generated from another scenario.

use std::sync::Arc;

use dynamo_sim_scenario::PolicySet;
use dynamo_sim_scenario::source::Source;

/// A generated scenario text that shares the data files and policies of the scenario it was derived from.
pub(in crate::api) struct DerivedSource {
    pub name: String,
    pub text: String,
    pub parent: Arc<dyn Source + Send>,
}

impl Source for DerivedSource {
    fn name(&self) -> &str {
        &self.name
    }
    fn text(&self) -> &str {
        &self.text
    }
    fn policies(&self) -> PolicySet {
        self.parent.policies()
    }
    fn parsed_files(&self) -> Option<&dynamo_sim_data::files::ParseCache> {
        self.parent.parsed_files()
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        self.parent.file(name)
    }
}
