//! Builds the shell commands that repeat a run.

use std::path::Path;

use super::manifest::ManifestFile;
use crate::scenario::Setting;
use crate::scenario::swarm::{Additions, BUILT_IN};
use crate::scenario::sweep::describe;

/// The command that reproduces what `check` found with a seed.
pub fn of_seed(file: &str, additions: Additions, set: &[(String, String)], seed: u64) -> String {
    match additions {
        Additions::Expectation => check_of_seed(file, additions, set, seed),
        Additions::Chaos => format!("dynamo-sim run{} --chaos --seed {seed}{}", argument(file), assignments(set)),
    }
}

/// The command that checks one seed. Unlike `run`, it shows every harm and cannot be blocked by earlier results.
pub(crate) fn check_of_seed(file: &str, additions: Additions, set: &[(String, String)], seed: u64) -> String {
    let as_is = if additions == Additions::Expectation { " --as-is" } else { "" };
    format!("dynamo-sim check{}{as_is} --seeds {seed}..{seed}{}", argument(file), assignments(set))
}

/// The command that shrinks the failure which `check` found with a seed.
pub(crate) fn shrink_of_seed(file: &str, additions: Additions, set: &[(String, String)], seed: u64) -> String {
    let chaos = if additions == Additions::Chaos { " --chaos" } else { "" };
    format!("dynamo-sim shrink{}{chaos} --seed {seed}{}", argument(file), assignments(set))
}

/// The command that repeats a stored run. Results record the hash of their policies, and not the file.
pub(crate) fn replay(directory: &Path, manifest: &ManifestFile, setting: Option<usize>, seed: u64) -> String {
    let policies = if manifest.policies.is_empty() { "" } else { " --policies FILE" };
    let setting = setting.map_or(String::new(), |setting| format!(" --setting {setting}"));
    // The closing slash tells a directory from an example of the same name.
    let directory = if directory.as_os_str().is_empty() { "DIR".into() } else { directory.join("") };
    format!("dynamo-sim{policies} replay {}{setting} --seed {seed}", quoted(&directory.to_string_lossy()))
}

fn argument(file: &str) -> String {
    if file == BUILT_IN { String::new() } else { format!(" {}", quoted(file)) }
}

/// The `--set` options of the command line.
pub fn assignments(set: &[(String, String)]) -> String {
    set.iter().map(|(path, value)| format!(" --set {}", quoted(&format!("{path}={value}")))).collect()
}

/// A path or an assignment as one argument of a shell command.
pub fn quoted(word: &str) -> String {
    // A leading dash would be parsed as an option.
    if word.starts_with('-') && word != "-" {
        return quoted(&format!("./{word}"));
    }
    if cfg!(windows) { quoted_for_windows(word) } else { quoted_for_unix(word) }
}

/// `cmd` knows only double quotes. Text that a shell would interpret within those gets the single quotes of PowerShell.
fn quoted_for_windows(word: &str) -> String {
    if !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "-_./=:+".contains(c)) {
        return word.to_string();
    }
    if !word.contains(|c: char| c.is_control() || "\"$`%!“”„".contains(c)) {
        // A backslash would escape the closing quote, and a slash ends a directory just as well.
        return match word.strip_suffix('\\') {
            Some(directory) => format!("\"{directory}/\""),
            None => format!("\"{word}\""),
        };
    }

    let mut text = String::from("'");
    for c in word.chars() {
        // PowerShell takes each of these for a single quote.
        if "'‘’‚‛".contains(c) {
            text.push(c);
        }
        text.push(c);
    }
    text + "'"
}

fn quoted_for_unix(word: &str) -> String {
    if word.contains(|c: char| c.is_control() && !c.is_ascii_whitespace()) {
        let escaped =
            |byte: u8| if byte.is_ascii_alphanumeric() { char::from(byte).into() } else { format!("\\{byte:03o}") };
        return format!("$'{}'", word.bytes().map(escaped).collect::<String>());
    }
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./=,:@+".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_string();
    }
    format!("'{}'", word.replace('\'', "'\\''"))
}

/// The message that asks the user to choose one of the settings whose indices are in `many`.
pub fn choices(settings: &[Setting], many: &[usize]) -> String {
    const SHOWN: usize = 12;
    let mut text = format!("{} settings; choose one with --setting or --where:", many.len());
    for setting in many.iter().take(SHOWN).map(|at| &settings[*at]) {
        text.push_str(&format!("\n  --setting {}  {}", setting.number, describe(&setting.values)));
    }
    if many.len() > SHOWN {
        text.push_str(&format!("\n  … and {} more", many.len() - SHOWN));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn on_windows_a_path_has_double_quotes_unless_a_shell_would_expand_it() {
        for (word, argument) in [
            ("a.json", "a.json"),
            (r"results\my cart\run-1", r#""results\my cart\run-1""#),
            (r"results\sweep\", r#""results\sweep/""#),
            ("get.latency.p99<5ms", r#""get.latency.p99<5ms""#),
            ("ann's $HOME", "'ann''s $HOME'"),
            (r#"chaos=["crash"]"#, r#"'chaos=["crash"]'"#),
        ] {
            assert_eq!(quoted_for_windows(word), argument);
        }
    }
}
