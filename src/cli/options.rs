//! Options that several commands share.

use std::fmt;
use std::ops::RangeInclusive;
use std::path::PathBuf;

use super::out::{Stop, say};
use super::{assignment, count};
use crate::{Existing, Scenario};

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(super) struct Jobs {
    /// Number of parallel runs; does not affect the results
    #[arg(id = "jobs", short = 'j', long = "jobs", value_name = "N", value_parser = count::<u16>(1..=u16::MAX.into()))]
    pub count: Option<u16>,
}

/// Options for commands that simulate a scenario and write a result directory.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct ResultOptions {
    /// Output directory [default: results/NAME/…]
    #[arg(short, long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// Override a field; may be repeated
    #[arg(long, value_name = "PATH=VALUE", value_parser = assignment)]
    pub set: Vec<(String, String)>,
    #[command(flatten)]
    pub axes: Axes,
    /// Overwrite existing results
    #[arg(long)]
    pub force: bool,
    /// Print only errors and the output requested by --format
    #[arg(short, long)]
    pub quiet: bool,
}

impl ResultOptions {
    pub fn existing(&self) -> Existing {
        if self.force { Existing::Overwrite } else { Existing::Refuse }
    }
}

#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct Axes {
    /// Sweep a field over these values, like r=1,2,3; may be repeated
    #[arg(long, value_name = "PATH=A,B,C", value_parser = assignment)]
    pub axis: Vec<(String, String)>,
}

impl Axes {
    pub fn apply(&self, scenario: Scenario) -> Result<Scenario, Stop> {
        let (scenario, note) = scenario.with_axes(&self.axis)?;
        note.inspect(|note| say(note));
        Ok(scenario)
    }
}

#[derive(Debug, Default, clap::Args)]
pub(super) struct Where {
    /// Select only the settings with this value on an axis; may be repeated
    #[arg(long = "where", value_name = "AXIS=VALUE", value_parser = assignment)]
    points: Vec<(String, String)>,
}

#[derive(Debug, Default, clap::Args)]
pub(super) struct Show {
    /// Also show a topic (ring, quorum, clocks, hints, merkle, gossip, tail) or a metric from `list --metrics`, like
    /// 'ops.success in cut of region:ap'; may be repeated
    #[arg(id = "show", long = "show", value_name = "METRIC", value_delimiter = ',')]
    pub names: Vec<String>,
}

impl Show {
    pub fn apply(&self, scenario: Scenario) -> Result<Scenario, Stop> {
        Ok(self.names.iter().try_fold(scenario, |scenario, name| scenario.show(name))?)
    }
}

impl Where {
    pub fn apply(&self, scenario: Scenario) -> Result<Scenario, Stop> {
        let (scenario, note) = scenario.narrowed(&self.points)?;
        note.inspect(|note| say(note));
        Ok(scenario)
    }
}

/// Returns the `--quiet` option for commands that always print their result, where it only suppresses progress.
pub(super) fn no_progress() -> clap::Arg {
    clap::arg!(-q --quiet "Show no progress")
}

/// An invalid option value. clap adds the option and the value to the message.
#[derive(Debug)]
pub(super) enum ValueError {
    NoCount(crate::Error),
    Outside(RangeInclusive<u64>),
    NoAssignment,
    NoDigest,
}

impl fmt::Display for ValueError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ValueError::NoCount(error) => error.fmt(f),
            ValueError::Outside(allowed) => write!(f, "must be from {} to {}", allowed.start(), allowed.end()),
            ValueError::NoAssignment => f.write_str("needs the form path=value, like cluster.replication.r=3"),
            ValueError::NoDigest => f.write_str("needs 32 hexadecimal digits"),
        }
    }
}

impl std::error::Error for ValueError {}
