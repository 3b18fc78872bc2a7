//! Options that several commands share.

use std::fmt;
use std::ops::RangeInclusive;
use std::path::PathBuf;

use super::output::{CliError, print_message};
use super::{count_parser, parse_assignment};
use crate::{Existing, Scenario};

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(super) struct JobsOption {
    /// Number of parallel runs; does not affect the results
    #[arg(id = "jobs", short = 'j', long = "jobs", value_name = "N", value_parser = count_parser::<u16>(1..=u16::MAX.into()))]
    pub count: Option<u16>,
}

/// Options for commands that simulate a scenario and write a result directory.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct ResultOptions {
    /// Output directory [default: results/NAME/…]
    #[arg(short, long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// Override a field; may be repeated
    #[arg(long, value_name = "PATH=VALUE", value_parser = parse_assignment)]
    pub set: Vec<(String, String)>,
    #[command(flatten)]
    pub axes: AxisOptions,
    /// Overwrite existing results
    #[arg(long)]
    pub force: bool,
    /// Print only errors and the output requested by --format
    #[arg(short, long)]
    pub quiet: bool,
}

impl ResultOptions {
    pub(super) fn existing(&self) -> Existing {
        if self.force { Existing::Overwrite } else { Existing::Refuse }
    }
}

#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct AxisOptions {
    /// Sweep a field over these values, like r=1,2,3; may be repeated
    #[arg(long, value_name = "PATH=A,B,C", value_parser = parse_assignment)]
    pub axis: Vec<(String, String)>,
}

impl AxisOptions {
    pub(super) fn apply(&self, scenario: Scenario) -> Result<Scenario, CliError> {
        let (scenario, note) = scenario.with_axes(&self.axis)?;
        note.inspect(|note| print_message(note));
        Ok(scenario)
    }
}

#[derive(Debug, Default, clap::Args)]
pub(super) struct SettingFilter {
    /// Select only the settings with this value on an axis; may be repeated
    #[arg(long = "where", value_name = "AXIS=VALUE", value_parser = parse_assignment)]
    points: Vec<(String, String)>,
}

#[derive(Debug, Default, clap::Args)]
pub(super) struct ShowOptions {
    /// Also show a topic (ring, quorum, clocks, hints, merkle, gossip, tail) or a metric from `list --metrics`, like
    /// 'ops.success in cut of region:ap'; may be repeated
    #[arg(id = "show", long = "show", value_name = "METRIC", value_delimiter = ',')]
    pub names: Vec<String>,
}

impl ShowOptions {
    pub(super) fn apply(&self, scenario: Scenario) -> Result<Scenario, CliError> {
        Ok(self.names.iter().try_fold(scenario, |scenario, name| scenario.show(name))?)
    }
}

impl SettingFilter {
    pub(super) fn apply(&self, scenario: Scenario) -> Result<Scenario, CliError> {
        let (scenario, note) = scenario.filter_settings(&self.points)?;
        note.inspect(|note| print_message(note));
        Ok(scenario)
    }
}

/// Returns the `--quiet` option for commands that always print their result, where it only suppresses progress.
pub(super) fn quiet_arg() -> clap::Arg {
    clap::arg!(-q --quiet "Do not show progress")
}

/// An invalid option value. clap adds the option and the value to the message.
#[derive(Debug)]
pub(super) enum ValueError {
    InvalidCount(crate::Error),
    OutOfRange(RangeInclusive<u64>),
    InvalidAssignment,
    InvalidDigest,
}

impl fmt::Display for ValueError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ValueError::InvalidCount(error) => error.fmt(f),
            ValueError::OutOfRange(allowed) => write!(f, "must be between {} and {}", allowed.start(), allowed.end()),
            ValueError::InvalidAssignment => f.write_str("expected path=value, such as cluster.replication.r=3"),
            ValueError::InvalidDigest => f.write_str("expected 32 hexadecimal digits"),
        }
    }
}

impl std::error::Error for ValueError {}
