//! `example`: lists the scenarios that are part of the program, or writes one.

use std::path::PathBuf;

use super::out::{Stop, may_write, print_data, say};
use crate::report::command::quoted;
use crate::report::run_dir::write_new;
use crate::scenario::errors::suggestion;
use crate::scenario::examples::{find, names};
use crate::scenario::source::Source;

#[derive(Debug, clap::Args)]
pub(super) struct ExampleArguments {
    /// The example to write; without a name, all are listed
    name: Option<String>,
    /// Output file, instead of NAME.json; other files that the example needs are written beside it
    #[arg(short, long, value_name = "FILE", requires = "name")]
    out: Option<PathBuf>,
    /// Overwrite existing files
    #[arg(long, requires = "name")]
    force: bool,
}

/// Lists the examples, or writes one and prints the paths of its files.
pub(super) fn example(arguments: &ExampleArguments) -> Result<u8, Stop> {
    let Some(name) = &arguments.name else { return super::list::examples() };
    let example = find(name).ok_or_else(|| format!("no example {name:?}{}", suggestion(name, names())))?;
    let path = arguments.out.clone().unwrap_or_else(|| PathBuf::from(format!("{name}.json")));
    let mut files = vec![(path.clone(), example.text().as_bytes())];
    files.extend(example.files.iter().map(|(file, bytes)| (path.with_file_name(file), bytes.as_slice())));
    if path.as_os_str() == "-" || files[1..].iter().any(|(other, _)| *other == path) {
        return Err(format!("--out: {} cannot be the name of the scenario", path.display()).into());
    }
    files.iter().try_for_each(|(path, _)| may_write(path, arguments.force))?;
    for (path, bytes) in &files {
        write_new(path, bytes)?;
        print_data(format!("{}\n", path.display()).as_bytes())?;
    }
    say(&format!("run it: dynamo-sim run {}", quoted(&path.to_string_lossy())));
    Ok(super::HELD)
}
