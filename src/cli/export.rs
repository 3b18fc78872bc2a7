//! `trace` where the whole run has to be known: operations that a reader looks for, figures, and files for other programs.

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use super::out::{Stop, about, print_data, say};
use super::plot::SheetArguments;
use super::trace::{Chosen, TraceFormat, Which};
use crate::check::expectation::Subject;
use crate::report::diagram::Diagram;
use crate::report::exports::{edn, operations, perfetto};
use crate::report::plot::Sheet;
use crate::report::recording::{FindKind, Recording, record};
use crate::report::run_dir::write_new;
use crate::report::trace::{Asked, Looks};

/// Operations that a reader looks for.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Find operations")]
pub(super) struct LookArguments {
    /// Reads that missed an acknowledged write, with the writes that they missed
    #[arg(long, conflicts_with = "op")]
    stale: bool,
    /// Acknowledged writes that were lost, with what took their place
    #[arg(long, conflicts_with = "op")]
    lost: bool,
    /// Operations that failed
    #[arg(long, conflicts_with = "op")]
    failed: bool,
    /// Writes that became siblings, with those beside them
    #[arg(long, conflicts_with = "op")]
    conflicts: bool,
    /// The N slowest operations that succeeded
    #[arg(long, value_name = "N", conflicts_with = "op", value_parser = clap::value_parser!(u32).range(1..))]
    slowest: Option<u32>,
}

/// Where figures and files go, and what figures are drawn for.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Figures and files")]
pub(super) struct ExportArguments {
    /// Output file, instead of standard output; for the formats after `json`. A page has NAME-SEED.html without it
    #[arg(short, long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    #[command(flatten)]
    pub sheet: SheetArguments,
}

impl LookArguments {
    fn kinds(&self) -> Vec<FindKind> {
        let all = [
            (self.stale, FindKind::StaleRead),
            (self.lost, FindKind::LostWrite),
            (self.failed, FindKind::Failure),
            (self.conflicts, FindKind::Conflict),
        ];
        all.into_iter().filter(|(is_asked, _)| *is_asked).map(|(_, kind)| kind).collect()
    }

    pub fn is_any(&self) -> bool {
        self.slowest.is_some() || !self.kinds().is_empty()
    }
}

/// Draws the run of a scenario, and says where it is or why there is none.
pub(super) fn draw(scenario: &Path, picture: &Path) -> Result<String, Stop> {
    let chosen = Which::first(scenario).choose()?;
    let drawn = Recorded::of(&chosen).diagram(&Asked::default()).and_then(|diagram| {
        diagram.svg(&chosen.campaign.loaded.name, &Sheet { width: diagram.width(), ..Sheet::default() })
    });
    match drawn {
        Ok(svg) => write_new(picture, &svg)?,
        Err(why) => return Ok(format!("no diagram: {why}")),
    }
    Ok(format!("its diagram is {}", picture.display()))
}

/// A run that was played, and its name.
pub(super) struct Recorded<'a> {
    chosen: &'a Chosen,
    recording: Recording,
}

impl Recorded<'_> {
    pub fn of(chosen: &Chosen) -> Recorded<'_> {
        Recorded { chosen, recording: record(&chosen.config).0 }
    }

    /// Narrows a trace to what was looked for; false if there is nothing of it. A diagram has room for one.
    pub fn look_for(&self, looks: &LookArguments, asked: &mut Asked, format: TraceFormat) -> Result<bool, Stop> {
        let name = self.chosen.source.name();
        let is_figure = matches!(format, TraceFormat::Svg | TraceFormat::Png | TraceFormat::Mermaid);
        let most = if is_figure { 1 } else { usize::MAX };
        let looks = Looks { kinds: looks.kinds(), slowest: looks.slowest.unwrap_or(0) as usize, most };
        let found = asked.look_for(&looks, &self.recording, &self.chosen.config).map_err(about(name))?;
        say(&format!("{name}: {}", found.as_deref().unwrap_or("there is no such operation in this run")));
        Ok(found.is_some())
    }

    /// Writes the run in a format that other programs read.
    pub fn export(&self, arguments: &ExportArguments, asked: &Asked, format: TraceFormat) -> Result<u8, Stop> {
        if format == TraceFormat::Png && arguments.out.is_none() && std::io::stdout().is_terminal() {
            return Err("--out names the file for the picture".to_string().into());
        }
        let bytes = self.bytes(arguments, asked, format).map_err(about(self.chosen.source.name()))?;
        match &arguments.out {
            Some(path) => {
                write_new(path, &bytes)?;
                print_data(format!("{}\n", path.display()).as_bytes())
            }
            None => print_data(&bytes),
        }
    }

    /// The diagram marks violations of the properties that the scenario has expectations about in this setting.
    fn diagram(&self, asked: &Asked) -> Result<Diagram, String> {
        let Chosen { campaign, at, config, .. } = self.chosen;
        let number = campaign.loaded.settings[*at].number;
        let mut named = BTreeSet::new();
        for expectation in &campaign.expectations {
            if let Subject::Property { properties, .. } = &expectation.subject
                && let Some(place) = expectation.settings.iter().position(|setting| *setting == number)
            {
                named.extend(&properties[place]);
            }
        }
        Diagram::of(&self.recording, config, asked, named)
    }

    fn bytes(&self, arguments: &ExportArguments, asked: &Asked, format: TraceFormat) -> Result<Vec<u8>, String> {
        let (recording, config) = (&self.recording, &self.chosen.config);
        let messages = || asked.messages(recording, config);
        let diagram = || self.diagram(asked);
        let sheet = |diagram: &Diagram| arguments.sheet.sheet(diagram.width(), None);
        let title = &self.chosen.campaign.loaded.name;
        Ok(match format {
            TraceFormat::Svg => diagram().and_then(|diagram| diagram.svg(title, &sheet(&diagram)?))?,
            TraceFormat::Png => diagram().and_then(|diagram| diagram.png(title, &sheet(&diagram)?))?,
            TraceFormat::Mermaid => diagram()?.mermaid().into_bytes(),
            TraceFormat::Perfetto => {
                perfetto(recording, config, (&messages()?, &asked.operations(recording, config)?)).into_bytes()
            }
            TraceFormat::Edn => edn(recording, config, &asked.operations(recording, config)?)?.into_bytes(),
            TraceFormat::Csv => operations(recording, config, &asked.operations(recording, config)?),
            TraceFormat::Text | TraceFormat::Json => unreachable!("these are written while the run goes on"),
            TraceFormat::Html => unreachable!("a page may have several runs"),
        })
    }
}
