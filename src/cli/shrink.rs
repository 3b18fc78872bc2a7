//! `shrink`: reduces a failing run to the smallest scenario with the same failure.

use std::path::{Path, PathBuf};

use super::HELD;
use super::export;
use super::out::{Stop, about, is_heard_by_a_person, may_write, say, say_again};
use super::plan::{parallel_map, pool};
use super::trace::{Chosen, Which};
use crate::campaign::shrink::search::judge_by;
use crate::campaign::shrink::{self, Case, Shrunk, Size, script};
use crate::check::properties::Property;
use crate::report::run_dir::write_new;
use crate::scenario::spec::Spec;

/// Arguments of `shrink`.
#[derive(Debug, clap::Args)]
pub(super) struct ShrinkArguments {
    #[command(flatten)]
    which: Which,
    /// The violated property, instead of the first broken expectation
    #[arg(long, value_name = "NAME", value_parser = property)]
    property: Option<Property>,
    /// Maximum number of runs
    #[arg(long, value_name = "N", default_value_t = 3_000)]
    budget: u64,
    /// Number of parallel runs; does not affect the result
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
    /// Output file, instead of NAME-SEED-PROPERTY.json
    #[arg(short, long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Overwrite an existing file
    #[arg(long)]
    force: bool,
}

fn property(name: &str) -> Result<Property, String> {
    Property::from_name(name).ok_or_else(|| {
        let hint = crate::scenario::errors::suggestion(name, Property::ALL.iter().map(|property| property.name()));
        format!("no such property{hint}")
    })
}

/// Shrinks a failing run and writes the scenario.
pub(super) fn shrink(arguments: &ShrinkArguments) -> Result<u8, Stop> {
    let Chosen { source, campaign, at, seed, .. } = arguments.which.choose()?;
    let loaded = &campaign.loaded;
    let source = &*source;
    let start = loaded.settings[at].spec.single(seed);
    let of_seed = |reason: String| about(source.name())(format!("seed {seed}: {reason}"));
    let (target, start) = shrink::find(source, &start, arguments.property).map_err(of_seed)?;
    let case = Case::new(source, target, &start).expect("it was found broken");
    let name = format!("{}-{seed}-{}.json", loaded.name, case.short(&start));
    let path = arguments.out.clone().unwrap_or_else(|| PathBuf::from(name));
    // Before the search, which takes long.
    may_write(&path, arguments.force)?;
    let picture = path.with_extension("svg");
    if picture == path {
        return Err(format!("{}: the scenario needs another name; its diagram gets this one", path.display()).into());
    }
    may_write(&picture, arguments.force)?;
    let pool = pool(arguments.jobs).map_err(about(source.name()))?;
    let mut judge = |candidates: &[String]| {
        let one = |text: &String| case.verdict(text);
        judge_by(pool.current_num_threads(), candidates, |some| parallel_map(&pool, some, one))
    };
    let heard = is_heard_by_a_person();
    let mut progress = |runs: u64, best: &Spec| {
        if heard {
            let (operations, faults) = script::counts(best);
            say_again(&format!("{runs} runs, {operations} operations and {faults} faults written out"));
        }
    };
    let result = shrink::shrink(&case, &start, arguments.budget, &mut judge, &mut progress);
    if heard {
        say_again("");
    }
    let shrunk = result.map_err(of_seed)?;
    let text = with_files_from(&shrunk.spec, source.name(), &path).to_string();
    write_new(&path, text.as_bytes())?;
    let drawn = export::draw(&path, &picture)?;
    say(&format!("{}; {drawn}", summary(&shrunk, &path)));
    Ok(HELD)
}

/// Adjusts the paths in a scenario to its new directory.
fn with_files_from(spec: &Spec, from: &str, to: &Path) -> Spec {
    let parent = |path: &Path| std::path::absolute(path).ok().and_then(|path| path.parent().map(Path::to_path_buf));
    match (parent(Path::new(from)), parent(to)) {
        (Some(from), Some(to)) if from != to => spec.with_files_in(&from),
        _ => spec.clone(),
    }
}

fn summary(shrunk: &Shrunk, path: &Path) -> String {
    let Shrunk { broken, example, before, after, runs, is_smallest, .. } = shrunk;
    let row =
        |what: &str, number: fn(&Size) -> String| format!("  {what:<11}{:>10} -> {}\n", number(before), number(after));
    let mut text = format!("{broken} still breaks: {example}\n");
    text.push_str(&row("nodes", |size| size.nodes.to_string()));
    text.push_str(&row("operations", |size| size.operations.to_string()));
    text.push_str(&row("faults", |size| size.faults.to_string()));
    text.push_str(&row("duration", |size| crate::scenario::scalars::duration_text(size.duration)));
    if shrunk.spec.digest.is_some() {
        text.push_str(
            "the failure depends on random draws, which another build may not repeat; the file names its digest\n",
        );
    }
    let end = if *is_smallest { "nothing more could go" } else { "the budget is spent" };
    text.push_str(&format!("{runs} runs, {end}; written to {}", path.display()));
    text
}
