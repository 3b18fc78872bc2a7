//! `trace` and `replay`: a single run of a scenario.

use std::io::Write;
use std::path::Path;

use clap::ValueEnum;

use super::export::{ExportArguments, LookArguments, Recorded};
use super::load;
use super::out::{Stop, about, print_styled, say, title, written};
use super::playback;
use super::verify::{self, Twin};
use super::{BROKEN, HELD, assignment};
use crate::campaign::swarm;
use crate::campaign::{Campaign, KeptRuns, expect, play};
use crate::check::exit_status;
use crate::cluster::config::RunConfig;
use crate::kernel::time::SimTime;
use crate::report::command::choices;
use crate::report::playback::is_still;
use crate::report::terminal;
use crate::report::trace::{Asked, Kind, Lines, Style, Trace};
use crate::scenario::errors::suggestion;
use crate::scenario::scalars::parse_duration;
use crate::scenario::source::Source;
use crate::scenario::sweep::{AxisValue, axis_called};
use crate::scenario::{Loaded, Setting, numbers};

/// One run of a scenario.
#[derive(Debug, clap::Args)]
pub(super) struct Which {
    /// Scenario file or name of an example; `-` is standard input. With --chaos and without a file: the built-in profile of `check`
    #[arg(
        required_unless_present = "chaos",
        default_value_if("chaos", "true", swarm::BUILT_IN),
        default_value = "",
        hide_default_value = true
    )]
    file: String,
    /// Use the random faults and settings that `check` draws for this seed
    #[arg(long)]
    pub chaos: bool,
    /// The seed, instead of the scenario's first
    #[arg(long, value_name = "N", value_parser = numbers::parse_seed)]
    pub seed: Option<u64>,
    /// The setting of the sweep, counted from 0
    #[arg(long, value_name = "N")]
    setting: Option<u32>,
    /// The setting with this value on an axis; may be repeated
    #[arg(long = "where", value_name = "AXIS=VALUE", value_parser = assignment)]
    place: Vec<(String, String)>,
    /// Override a field; may be repeated
    #[arg(long, value_name = "PATH=VALUE", value_parser = assignment)]
    pub set: Vec<(String, String)>,
}

/// How a trace is printed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(super) enum TraceFormat {
    /// Human-readable text
    Text,
    /// One JSON object per line
    Json,
    /// A page that plays the run, in a file
    Html,
    /// A sequence diagram of at most 40 messages
    Svg,
    /// The same as pixels
    Png,
    /// The same as text that READMEs and wikis draw
    Mermaid,
    /// Trace events for ui.perfetto.dev
    Perfetto,
    /// The history of the operations for Jepsen's tools
    Edn,
    /// A row for each operation
    Csv,
}

/// Arguments of `trace`.
#[derive(Debug, clap::Args)]
pub(super) struct TraceArguments {
    #[command(flatten)]
    pub which: Which,
    /// Only events of this key; may be repeated
    #[arg(long, value_name = "KEY")]
    pub key: Vec<String>,
    /// Only events of this node; may be repeated
    #[arg(long, value_name = "NODE")]
    pub node: Vec<String>,
    /// Only this operation: a step's name, or an id like `users/2#17`; may be repeated
    #[arg(long, value_name = "OP")]
    pub op: Vec<String>,
    /// From this virtual time on, like `1500ms`
    #[arg(long, value_name = "TIME", value_parser = instant)]
    pub from: Option<SimTime>,
    /// Up to this virtual time
    #[arg(long, value_name = "TIME", value_parser = instant)]
    pub to: Option<SimTime>,
    /// Only lines of these kinds
    #[arg(long, value_name = "KIND,…", value_delimiter = ',', value_parser = Kind::from_name)]
    pub kind: Vec<Kind>,
    /// Also the background (gossip, probes, anti-entropy, transfer) and each message's arrival
    #[arg(long)]
    pub all: bool,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = TraceFormat::Text)]
    format: TraceFormat,
    #[command(flatten)]
    pub looks: LookArguments,
    #[command(flatten)]
    pub export: ExportArguments,
}

/// Arguments of `replay`.
#[derive(Debug, clap::Args)]
pub(super) struct ReplayArguments {
    #[command(flatten)]
    which: Which,
    /// The expected digest
    #[arg(long, value_name = "HEX", value_parser = digest)]
    expect_digest: Option<u128>,
    /// Play the run in two processes and compare them event by event
    #[arg(long)]
    verify: bool,
    /// For the second process of a verification: print one line per event
    #[arg(long, hide = true)]
    stream: bool,
    /// A seed for the other process alone, so that a test sees a difference
    #[arg(long, value_name = "N", hide = true, requires = "verify")]
    other_seed: Option<u64>,
}

fn instant(text: &str) -> Result<SimTime, String> {
    parse_duration(text).map(|span| SimTime::ZERO + span)
}

fn digest(text: &str) -> Result<u128, String> {
    let digits = text.strip_prefix("0x").unwrap_or(text);
    let is_hex = digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    is_hex.then(|| u128::from_str_radix(digits, 16).ok()).flatten().ok_or_else(|| "needs 32 hexadecimal digits".into())
}

/// A run that was chosen.
pub(super) struct Chosen {
    pub source: Box<dyn Source>,
    pub campaign: Campaign,
    /// Index of the setting.
    pub at: usize,
    /// Of the further settings that were asked for, if there may be several.
    pub further: Vec<usize>,
    pub seed: u64,
    pub config: RunConfig,
    notices: Vec<String>,
}

impl Which {
    /// The first run of a scenario file.
    pub fn first(file: &Path) -> Which {
        let file = file.display().to_string();
        Which { file, chaos: false, seed: None, setting: None, place: Vec::new(), set: Vec::new() }
    }

    /// Finds the run.
    pub fn choose(&self) -> Result<Chosen, Stop> {
        self.choose_some(1)
    }

    /// Finds the runs of one seed in at most so many settings.
    pub fn choose_some(&self, most: usize) -> Result<Chosen, Stop> {
        let source = load::open(&self.file)?;
        let (loaded, drawn) = load::load_drawn(&*source, &self.set, self.chaos, self.seed)?;
        let mut further = self.settings_of(&loaded, most).map_err(about(source.name()))?;
        let at = further.remove(0);
        let seed = drawn.or(self.seed).unwrap_or_else(|| loaded.base.sweep.seeds.bounds(loaded.base.seed.0).0);
        let campaign = Campaign::new(loaded, Some((seed, seed))).map_err(about(source.name()))?;
        let (config, more) = campaign.config(at, seed).map_err(about(source.name()))?;
        let own = &campaign.loaded.settings[at].notices;
        let notices = campaign.loaded.notices.iter().chain(own).chain(&more).cloned().collect();
        Ok(Chosen { source, at, further, seed, config, notices, campaign })
    }

    /// The indices of the selected settings: at least one.
    fn settings_of(&self, loaded: &Loaded, most: usize) -> Result<Vec<usize>, String> {
        let settings = &loaded.settings;
        if let Some(number) = self.setting {
            let at = settings.iter().position(|setting| setting.number == number);
            let last = settings.last().map_or(0, |setting| setting.number);
            let at = at.ok_or_else(|| format!("no setting {number} (allowed 0 to {last})"))?;
            let fits = self.place.iter().all(|(axis, value)| is_at(&settings[at], axis, value));
            return if fits { Ok(vec![at]) } else { Err(format!("setting {number} is not where --where says")) };
        }
        for (axis, value) in &self.place {
            let axes = settings[0].values.iter().map(|value| value.axis.as_str());
            if axis_called(axis, axes.clone()).is_none() {
                return Err(format!("unknown axis {axis:?}{}", suggestion(axis, axes)));
            }
            if !settings.iter().any(|setting| is_at(setting, axis, value)) {
                let of_axis = settings.iter().filter_map(|setting| value_on(setting, axis));
                let mut labels: Vec<String> = Vec::new();
                for value in of_axis {
                    if !labels.contains(&value.value.label()) {
                        labels.push(value.value.label());
                    }
                }
                return Err(format!(
                    "no point {value:?} of {axis}{}",
                    suggestion(value, labels.iter().map(String::as_str))
                ));
            }
        }
        let fits = |setting: &&Setting| self.place.iter().all(|(axis, value)| is_at(setting, axis, value));
        let left: Vec<usize> = (0..settings.len()).filter(|at| fits(&&settings[*at])).collect();
        match left.as_slice() {
            [] => Err("no setting is where --where says".into()),
            few if few.len() <= most => Ok(left),
            many => Err(choices(settings, many)),
        }
    }
}

/// Whether a setting is at this point of an axis.
fn is_at(setting: &Setting, axis: &str, value: &str) -> bool {
    value_on(setting, axis).is_some_and(|at| at.value.label() == value)
}

fn value_on<'a>(setting: &'a Setting, axis: &str) -> Option<&'a AxisValue> {
    let axis = axis_called(axis, setting.values.iter().map(|value| value.axis.as_str()))?;
    setting.values.iter().find(|value| value.axis == axis)
}

/// Prints a run event by event.
pub(super) fn trace(arguments: &TraceArguments) -> Result<u8, Stop> {
    let TraceArguments { key, node, op, from, to, kind, all, format, .. } = arguments;
    if let (Some(from), Some(to)) = (from, to)
        && from > to
    {
        return Err(format!("--from {from} is after --to {to}").into());
    }
    if arguments.export.sheet.is_given() && !matches!(format, TraceFormat::Svg | TraceFormat::Png) {
        return Err("--width, --font-size, --no-title and --text go with --format svg and png".to_string().into());
    }
    if *format == TraceFormat::Html {
        return playback::write(arguments);
    }
    let chosen = arguments.which.choose()?;
    if arguments.export.out.is_some() && matches!(format, TraceFormat::Text | TraceFormat::Json) {
        return Err("--out goes with the formats after json; text and json are printed".to_string().into());
    }
    let mut asked = Asked {
        keys: key.clone(),
        nodes: node.clone(),
        ops: op.clone(),
        kinds: kind.clone(),
        from: *from,
        to: *to,
        all: *all,
    };
    if is_still(&chosen.config) {
        say(&format!("{}: there is nothing to play: no clients, and a script that only looks", chosen.source.name()));
        return Ok(HELD);
    }
    let style = match format {
        TraceFormat::Text => Some(Style::Text),
        TraceFormat::Json => Some(Style::Json),
        _ => None,
    };
    if style.is_none() || arguments.looks.is_any() {
        let recorded = Recorded::of(&chosen);
        if arguments.looks.is_any() && !recorded.look_for(&arguments.looks, &mut asked, *format)? {
            return Ok(HELD);
        }
        if style.is_none() {
            return recorded.export(&arguments.export, &asked, *format);
        }
    }
    let style = style.unwrap_or(Style::Text);
    let trace = Trace::new(&chosen.config, &asked, style, &Lines::default()).map_err(about(chosen.source.name()))?;
    let (mut out, mut printed) = (std::io::BufWriter::new(std::io::stdout().lock()), 0u64);
    // What was looked for is shown to its end.
    let played = trace.play(asked.to.unwrap_or(SimTime::MAX), |line| {
        printed += 1;
        writeln!(out, "{line}")
    });
    written(played.and_then(|()| out.flush()))?;
    if printed == 0 {
        say(&format!("{}: nothing of that kind happens in this run", chosen.source.name()));
    }
    Ok(HELD)
}

/// Repeats a run.
pub(super) fn replay(arguments: &ReplayArguments) -> Result<u8, Stop> {
    let chosen = arguments.which.choose()?;
    if arguments.stream {
        return verify::stream(&chosen.config);
    }
    if arguments.verify {
        let twin = Twin {
            file: &arguments.which.file,
            chaos: arguments.which.chaos,
            text: chosen.source.text(),
            seed: arguments.other_seed.unwrap_or(chosen.seed),
            setting: chosen.campaign.loaded.settings[chosen.at].number,
            set: &arguments.which.set,
        };
        let digest = verify::verify(&chosen.config, &twin)?;
        return Ok(digest.map_or(BROKEN, |digest| compare(arguments.expect_digest, digest).unwrap_or(HELD)));
    }
    let Campaign { loaded, expectations, wanted, .. } = &chosen.campaign;
    let setting = loaded.settings[chosen.at].number;
    let mut run = play(&chosen.config, setting, wanted, true);
    chosen.campaign.explain_steps(&mut run);
    let mut judgements = chosen.campaign.evaluate(&KeptRuns::new(wanted, [run.kept()]));
    judgements.retain(|judgement| judgement.setting == setting);
    let properties = expect::looked_at(loaded, expectations, &run);
    let title = title(loaded, &chosen.notices);
    print_styled(&terminal::run(&title, &chosen.config, &run, &judgements, &properties))?;
    let as_expected = arguments.expect_digest.map(|_| HELD);
    Ok(compare(arguments.expect_digest, run.end.digest)
        .or(as_expected)
        .unwrap_or_else(|| exit_status(&judgements, run.has_broken_step())))
}

/// The status if a digest is not the expected one.
fn compare(expected: Option<u128>, digest: u128) -> Option<u8> {
    let expected = expected.filter(|expected| *expected != digest)?;
    say(&format!("the digest is {digest:032x}, expected was {expected:032x}"));
    Some(BROKEN)
}
