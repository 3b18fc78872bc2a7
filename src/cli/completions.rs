//! The `completions` command: generates shell completion scripts for commands, options and their values.

use clap::builder::PossibleValuesParser;
use clap::{Arg, Command, ValueHint};
use clap_complete::Shell;

use super::output::{CliError, print_data};
use crate::{EventKind, FitOptions, Property, Scenario, field_paths, figure_names, metric_paths};

/// Prints the completion script for `shell`.
pub(super) fn print(shell: Shell, command: Command) -> Result<u8, CliError> {
    // The bash generator treats the hyphen in the name as a separator of subcommands, which breaks all completions.
    const PLACEHOLDER_NAME: &str = "dynamosim";
    let mut command = command.mut_subcommands(|command| command.mut_args(with_completion_values));
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, PLACEHOLDER_NAME, &mut script);
    let script = String::from_utf8(script).expect("a script is text");
    // clap writes repeated positional arguments as `'*::…` for zsh, which then stops completing options after the first
    // file name. A single colon avoids that.
    let script = script.replace(PLACEHOLDER_NAME, "dynamo-sim").replace("\n'*::", "\n'*:");
    print_data(script.as_bytes())
}

/// Adds completion candidates to an argument. They are only for the script, not for parsing: most options accept other
/// values too, or reject them with a better hint.
fn with_completion_values(argument: Arg) -> Arg {
    let values: Vec<String> = match argument.get_id().as_str() {
        // `ValueHint::Other` stops the shell from appending a space after `PATH=`, where the value follows directly.
        "set" => {
            let fields = field_paths().into_iter().map(|field| field + "=");
            return argument.value_parser(possible_values(fields)).value_hint(ValueHint::Other);
        }
        "x" | "y" => metric_paths().into_iter().filter(|name| !name.contains('(')).collect(),
        "figure" => figure_names().map(String::from).collect(),
        "level" | "write_level" => super::import::CONSISTENCY_LEVELS.map(String::from).into(),
        "store" => ["cassandra", "scylladb"].map(String::from).into(),
        "free" => FitOptions::delay_names().map(String::from).collect(),
        "name" => Scenario::examples().map(String::from).collect(),
        "property" => Property::ALL.iter().map(|property| property.name().to_string()).collect(),
        "kind" => EventKind::ALL.iter().map(|kind| kind.name().to_string()).collect(),
        _ => return argument,
    };
    argument.value_parser(possible_values(values))
}

/// Leaks the values, because clap needs `'static` names. The program ends right after printing the script.
fn possible_values(values: impl IntoIterator<Item = String>) -> PossibleValuesParser {
    values.into_iter().map(|value| &*value.leak()).collect::<Vec<&'static str>>().into()
}
