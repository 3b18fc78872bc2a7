//! What is to be played, as Python says it, and how it is refused.

use std::path::Path;

use pyo3::prelude::*;

use dynamo_sim::campaign::swarm;
use dynamo_sim::campaign::{Campaign, Replication};
use dynamo_sim::scenario::errors::{Errors, Problem};
use dynamo_sim::scenario::json::Origin;
use dynamo_sim::scenario::numbers::{self, Seeds};
use dynamo_sim::scenario::source::{Disk, Memory, Source};
use dynamo_sim::scenario::{self, Loaded};

use crate::raised;

/// A scenario and what was asked of it: name, text and the directory of the files that it names; what was set; seeds; and
/// how many bytes a run may need.
#[derive(FromPyObject)]
pub struct What((String, String, String), pub Vec<(String, String)>, Option<String>, u64);

/// Why something cannot be played.
pub enum Wrong {
    Scenario(Errors),
    Other(String),
}

impl From<Errors> for Wrong {
    fn from(errors: Errors) -> Wrong {
        Wrong::Scenario(errors)
    }
}

impl From<String> for Wrong {
    fn from(why: String) -> Wrong {
        Wrong::Other(why)
    }
}

impl Wrong {
    /// Raises `dynamo_sim.ScenarioError` with line, column, path and message of each problem.
    pub fn raise(self, py: Python<'_>) -> PyErr {
        let one = |problem: &Problem| {
            let place = match problem.origin {
                Origin::File { line, column, .. } => (Some(line), Some(column)),
                _ => (None, None),
            };
            (place.0, place.1, problem.path.clone(), problem.message.clone())
        };
        let (text, problems) = match &self {
            Wrong::Scenario(errors) => (errors.to_string(), errors.problems().iter().map(one).collect()),
            Wrong::Other(why) => (why.clone(), Vec::new()),
        };
        raised(py, "ScenarioError", (text, problems))
    }
}

impl What {
    pub fn source(&self) -> Result<Box<dyn Source>, Wrong> {
        let (name, text, directory) = &self.0;
        if name == swarm::BUILT_IN {
            return Ok(Box::new(swarm::built_in()));
        }
        // An empty directory stands for the example of this name.
        if let Some(example) = scenario::examples::find(name).filter(|_| directory.is_empty()) {
            return Ok(Box::new(Memory { text: text.clone(), ..example }));
        }
        Ok(Box::new(Disk::of(name, text.clone().into_bytes(), Path::new(directory))?))
    }

    pub fn name(&self) -> &str {
        &self.0.0
    }

    pub fn directory(&self) -> &Path {
        Path::new(&self.0.2)
    }

    pub fn seeds(&self) -> Result<Option<Seeds>, Wrong> {
        Ok(self.2.as_deref().map(numbers::parse_seeds).transpose()?)
    }

    /// The scenario, unless its runs need too much memory.
    pub fn affordable(&self, loaded: Loaded) -> Result<Loaded, Wrong> {
        match loaded.settings.iter().map(|setting| &setting.needs).max_by_key(|needs| needs.bytes) {
            Some(most) if most.bytes > self.3 => Err(most.said.clone().into()),
            _ => Ok(loaded),
        }
    }

    pub fn campaign(&self, source: &dyn Source) -> Result<Campaign, Wrong> {
        let loaded = self.affordable(scenario::load(source, &self.1)?)?;
        let seeds = self.seeds()?.map(|seeds| seeds.bounds(loaded.base.seed.0));
        Ok(Campaign::new(loaded, seeds)?)
    }

    /// The campaign with N, R and W of its settings and its notices.
    pub fn planned(&self) -> Result<(Campaign, Vec<Replication>, Vec<String>), Wrong> {
        let campaign = self.campaign(&*self.source()?)?;
        let (replication, notices) = campaign.first_runs()?;
        Ok((campaign, replication, notices))
    }

    /// The only run, or the one of this setting with the first seed; with `chaos` as `check` plays it. Returns the place
    /// of the setting too.
    pub fn one(&self, source: &dyn Source, chaos: bool, setting: Option<usize>) -> Result<(Campaign, usize), Wrong> {
        let campaign = if chaos {
            let seed = self.seeds()?.map(|seeds| seeds.bounds(0).0);
            let (loaded, seed) = swarm::load(source, &self.1, seed)?;
            Campaign::new(self.affordable(loaded)?, Some((seed, seed)))?
        } else {
            self.campaign(source)?
        };
        let count = campaign.loaded.settings.len();
        match setting.or((count == 1).then_some(0)) {
            Some(at) if at < count => Ok((campaign, at)),
            Some(at) => Err(format!("no setting {at} (allowed 0 to {})", count - 1).into()),
            None => Err(format!("{count} settings: choose one with `setting`").into()),
        }
    }
}
