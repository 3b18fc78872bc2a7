//! `trace --format html`: a page that plays a run, or the runs of a few settings side by side.

use serde_json::Value as Json;

use super::out::{Stop, about, print_data, say};
use super::plan::{parallel_map, pool};
use super::trace::{TraceArguments, Which};
use crate::campaign::Campaign;
use crate::kernel::time::SimTime;
use crate::report::command::choices;
use crate::report::playback::{Opening, Runs, Visibility, played, recorded, together};
use crate::report::results::RunFiles;
use crate::report::run_dir::write_new;

/// Settings that a page may have, if none was chosen.
const SETTINGS: usize = 12;
/// The same if the script asks when a write is seen.
const SETTINGS_ASKED: usize = 256;
/// Seeds of which a page has the runs, if the script asks when a write is seen.
const SEEDS: u64 = 20;
/// Seeds that are counted.
const COUNTED: u64 = 2_000;

/// Writes the page, and prints its path.
pub(super) fn write(arguments: &TraceArguments) -> Result<u8, Stop> {
    let TraceArguments { which, key, node, op, from, to, kind, all, looks, export, .. } = arguments;
    let filters =
        [("--node", !node.is_empty()), ("--op", !op.is_empty()), ("--kind", !kind.is_empty()), ("--all", *all)];
    if let Some((name, _)) = filters.iter().find(|(_, is_given)| *is_given) {
        return Err(format!("{name} does not go with --format html: the page has all events").into());
    }
    if looks.is_any() {
        let why =
            "--stale, --lost, --failed, --conflicts and --slowest do not go with --format html: the page finds them";
        return Err(why.to_string().into());
    }
    if key.len() > 1 {
        return Err("a page opens with one --key; others are chosen there".to_string().into());
    }
    let chosen = which.choose_some(SETTINGS_ASKED)?;
    let (loaded, source) = (&chosen.campaign.loaded, chosen.source.name());
    let settings: Vec<usize> = std::iter::once(chosen.at).chain(chosen.further.iter().copied()).collect();
    let is_asked = Visibility::of(&chosen.config).is_some();
    if !is_asked && settings.len() > SETTINGS {
        return Err(about(source)(choices(&loaded.settings, &settings)));
    }
    let stretch = (from.is_some() || to.is_some()).then(|| (from.unwrap_or(SimTime::ZERO), to.unwrap_or(SimTime::MAX)));
    let opening = Opening { stretch, key: key.first().map(String::as_str) };
    let (first, last) = if which.seed.is_some() || which.chaos || !is_asked {
        (chosen.seed, chosen.seed)
    } else {
        loaded.base.sweep.seeds.bounds(loaded.base.seed.0)
    };
    let seeds: Vec<u64> = (first..=last.min(first.saturating_add(SEEDS - 1))).collect();
    if is_asked {
        let runs = COUNTED * settings.len() as u64;
        say(&format!("{source}: plays {runs} runs to count their stale reads"));
    }
    let campaign = &chosen.campaign;
    let played = |seed: &u64| played(campaign, &settings, *seed, &opening);
    let pool = pool(None)?;
    let runs: Result<Vec<Json>, String> = parallel_map(&pool, &seeds, played);
    let runs = runs.map_err(about(source))?;
    let asked = if is_asked { &settings[..] } else { &[] };
    let visibility: Result<Vec<Json>, String> = parallel_map(&pool, asked, |at| visibility(campaign, *at));
    let visibility = visibility.map_err(about(source))?;
    // The page opens with the setting that the file has without its sweep.
    let own = settings.iter().position(|at| loaded.settings[*at].spec.cluster == loaded.base.cluster);
    let values = settings.iter().map(|at| &loaded.settings[*at].values[..]).collect();
    let page = Runs {
        name: &loaded.name,
        about: &loaded.about,
        seeds: &seeds,
        settings: values,
        opens: own.unwrap_or(0),
        runs,
        visibility,
    };
    let is_one_of_many = settings.len() == 1 && loaded.settings.len() > 1;
    let number = if is_one_of_many { format!("-{}", loaded.settings[chosen.at].number) } else { String::new() };
    let path = export.out.clone().unwrap_or_else(|| format!("{}{number}-{}.html", loaded.name, chosen.seed).into());
    write_new(&path, page.page().as_bytes())?;
    print_data(format!("{}\n", path.display()).as_bytes())
}

/// The page that plays the run of a directory of results once more.
///
/// # Errors
/// If the scenario cannot be read any more, needs files that are not there, or gives another run than it did.
pub(super) fn again(run: &RunFiles) -> Result<String, Stop> {
    let file = run.path.join("scenario.json");
    let text = |value: &Json| value.as_str().unwrap_or_default().to_string();
    let set = run.manifest["set"].as_object().into_iter().flatten();
    let mut which = Which::first(&file);
    which.set = set.map(|(path, value)| (path.clone(), text(value))).collect();
    which.seed = run.summary["seed"].as_u64();
    let chosen = which.choose()?;
    let opening = Opening { stretch: None, key: None };
    let (played, _, digest) = recorded(&chosen.config, &opening).map_err(about(chosen.source.name()))?;
    if run.summary["digest"] != format!("{digest:032x}") {
        let why = "the scenario beside these results plays another run: another build has made them, or `--chaos`, whose runs `trace --chaos --seed N --format html` plays";
        return Err(about(&run.path.display().to_string())(why.into()));
    }
    let (name, about) = (text(&run.summary["scenario"]), &chosen.campaign.loaded.about);
    let setting = &chosen.campaign.loaded.settings[chosen.at];
    let (seeds, settings, runs) = ([chosen.seed], vec![&setting.values[..]], vec![together(vec![played])]);
    Ok(Runs { name: &name, about, seeds: &seeds, settings, opens: 0, runs, visibility: Vec::new() }.page())
}

/// How soon the write of a script is seen in a setting.
fn visibility(campaign: &Campaign, setting: usize) -> Result<Json, String> {
    let first = campaign.seeds.0;
    let config = |seed: u64| campaign.config(setting, seed).map(|(config, _)| config);
    let of_first = config(first)?;
    let asked = Visibility::of(&of_first)
        .ok_or("only some of these settings ask when a write is seen; --where or --setting chooses among them")?;
    let counts = asked.count(first..first.saturating_add(COUNTED), config)?;
    Ok(asked.data(&of_first, COUNTED, &counts))
}
