//! Expands `*` and `?` and removes single quotes in path arguments, which Windows shells leave to the program.
//! For `run` and `check`, also expands a directory to its scenarios.

use std::ffi::OsString;
use std::path::{Component, Path};

/// Replaces each positional argument with the paths that it stands for, if there are any.
pub(super) fn expand(arguments: &[OsString], program: &clap::Command, matches: &clap::ArgMatches) -> Vec<OsString> {
    let mut positionals = Vec::new();
    if let Some((name, sub_matches)) = matches.subcommand()
        && let Some(command) = program.find_subcommand(name)
    {
        for positional in command.get_positionals() {
            positionals.extend(sub_matches.get_raw(positional.get_id().as_str()).unwrap_or_default());
        }
    }

    let mut expanded = Vec::new();
    let takes_directories = matches!(matches.subcommand_name(), Some("run" | "check"));
    for (index, argument) in arguments.iter().enumerate() {
        // `run DIR -o DIR` names the directory twice, and a directory may be named like the command.
        let is_other_argument = arguments[..index].last().is_some_and(|flag| flag == "-o" || flag == "--out")
            || arguments.iter().position(|name| name.to_str() == matches.subcommand_name()) == Some(index);
        let paths = match argument.to_str() {
            _ if is_other_argument || !positionals.contains(&argument.as_os_str()) => Vec::new(),
            Some(text) if takes_directories && Path::new(text).is_dir() => scenarios_in(text),
            Some(text) => matching_paths(text),
            None => Vec::new(),
        };
        if paths.is_empty() {
            expanded.push(argument.clone());
        } else {
            expanded.extend(paths);
        }
    }
    expanded
}

/// Returns the `.json` and `.jsonc` files of a directory in alphabetical order, except hidden ones. Returns none if the
/// directory holds results.
fn scenarios_in(directory: &str) -> Vec<OsString> {
    if Path::new(directory).join("manifest.json").exists() {
        return Vec::new();
    }
    let mut paths = Vec::new();
    for name in crate::sorted_entries(Path::new(directory)).unwrap_or_default() {
        let path = Path::new(directory).join(&name);
        let is_scenario = [".json", ".jsonc"].iter().any(|suffix| name.to_ascii_lowercase().ends_with(suffix));
        if is_scenario && !path.is_dir() && !name.starts_with('.') {
            paths.push(path.into_os_string());
        }
    }
    paths
}

/// Returns the paths that match `argument`, in alphabetical order, or an empty list if it is itself an existing path.
fn matching_paths(argument: &str) -> Vec<OsString> {
    if Path::new(argument).exists() {
        return Vec::new();
    }
    let unquoted = argument.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\''));
    // Brackets are common in Windows file names, and are not wildcards there.
    let pattern = unquoted.unwrap_or(argument).replace('[', "[[]");
    let options = glob::MatchOptions {
        case_sensitive: !cfg!(windows),
        require_literal_separator: true,
        // The `glob` crate's own handling of hidden files panics on names that are not UTF-8.
        require_literal_leading_dot: false,
    };
    let Ok(entries) = glob::glob_with(&pattern, options) else { return Vec::new() };

    let mut paths = Vec::new();
    for entry in entries {
        // Keep an unreadable directory, so that the command reports it.
        let path = entry.unwrap_or_else(|error| error.path().into());
        // Wildcards must not match hidden names. If the path has more components that start with a dot than the pattern
        // does, a wildcard has matched one.
        if count_hidden_names(&path) > count_hidden_names(Path::new(&pattern)) {
            continue;
        }
        // A leading dash would be parsed as an option.
        let path = if path.to_string_lossy().starts_with('-') { Path::new(".").join(path) } else { path };
        paths.push(path.into_os_string());
    }
    paths
}

fn count_hidden_names(path: &Path) -> usize {
    let names = path.components().filter(|component| matches!(component, Component::Normal(_)));
    names.filter(|name| name.as_os_str().to_string_lossy().starts_with('.')).count()
}
