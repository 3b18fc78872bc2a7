//! The `example` command: lists the built-in scenarios, or writes one to a file.

use std::io::IsTerminal;
use std::path::PathBuf;

use super::output::{CliError, print_data, print_message, print_paths};
use crate::Scenario;

#[derive(Debug, clap::Args)]
pub(super) struct ExampleArguments {
    /// Example to write; if omitted, the introductory examples are listed
    name: Option<String>,
    /// List all examples, grouped by purpose
    #[arg(long, conflicts_with = "name")]
    all: bool,
    /// Output file; `-` is standard output. Other files that the example needs are written next to it
    /// [default: NAME.json]
    #[arg(short, long, value_name = "FILE", requires = "name")]
    out: Option<PathBuf>,
    /// Overwrite existing files
    #[arg(long, requires = "name")]
    force: bool,
}

/// Lists the examples, or writes one and prints the paths of its files.
pub(super) fn example(arguments: &ExampleArguments) -> Result<u8, CliError> {
    let Some(name) = &arguments.name else { return list_examples(arguments.all) };
    let path = arguments.out.clone().unwrap_or_else(|| PathBuf::from(format!("{name}.json")));
    if path.as_os_str() == "-" {
        let example = Scenario::example(name)?;
        if Scenario::example_has_data(name) {
            print_message("note: this example needs a data file; use `-o FILE` to write both files");
        }
        return print_data(example.source().text().as_bytes());
    }
    print_paths(Scenario::save_example(name, &path, arguments.force)?)?;
    if arguments.out.is_none() && !std::io::stdout().is_terminal() {
        print_message(
            "note: only the file name was printed to standard output; use `-o FILE` to choose the name, or `-o -` \
             to print the scenario",
        );
    }
    print_message(&format!("run it: {}", Scenario::load(path)?.policies(super::load::policies()).command("run")));
    Ok(super::EXIT_OK)
}

fn list_examples(show_all: bool) -> Result<u8, CliError> {
    let examples = Scenario::list_examples();
    let format_group = |(purpose, names): (&str, Vec<&str>)| {
        let find = |name: &&str| examples.iter().find(|example| example.name == *name).cloned();
        format!("{purpose}:\n{}", super::list::format_listings(&names.iter().filter_map(find).collect::<Vec<_>>()))
    };
    let mut groups: Vec<String> =
        Scenario::examples_by_purpose().take(if show_all { usize::MAX } else { 1 }).map(format_group).collect();
    if !show_all {
        groups.push(format!(
            "Run `dynamo-sim example --all` to list all {} examples, grouped by purpose.\n",
            examples.len()
        ));
    }
    print_data(groups.join("\n").as_bytes())
}
