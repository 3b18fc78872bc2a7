//! Builds the shell commands that reproduce a run.

use std::path::Path;

use dynamo_sim_scenario::Setting;
use dynamo_sim_scenario::generate::{Additions, BUILT_IN};
use dynamo_sim_scenario::sweep::describe;

use super::manifest::ManifestFile;

/// Returns the command that reproduces what `check` found with `seed`.
pub fn of_seed(file: &str, additions: Additions, set: &[(String, String)], seed: u64) -> String {
    match additions {
        Additions::Expectation => check_command(file, additions, set, seed),
        Additions::Chaos => {
            format!("dynamo-sim run{} --chaos --seed {seed}{}", scenario_argument(file), assignments(set))
        }
    }
}

/// Returns the `check` command for one seed. Unlike `run`, that command shows every harm, and never refuses to start
/// because of existing results.
pub fn check_command(file: &str, additions: Additions, set: &[(String, String)], seed: u64) -> String {
    let as_is = if additions == Additions::Expectation { " --as-is" } else { "" };
    format!("dynamo-sim check{}{as_is} --seeds {seed}..{seed}{}", scenario_argument(file), assignments(set))
}

/// Returns the command that shrinks the failure `check` found with `seed`.
pub fn shrink_command(file: &str, additions: Additions, set: &[(String, String)], seed: u64) -> String {
    let chaos = if additions == Additions::Chaos { " --chaos" } else { "" };
    format!("dynamo-sim shrink{}{chaos} --seed {seed}{}", scenario_argument(file), assignments(set))
}

/// Returns the command that replays a stored run. If the run used policies, the command has the placeholder `FILE` for
/// their path, since results record only their hashes.
pub fn replay_command(directory: &Path, manifest: &ManifestFile, setting: Option<usize>, seed: u64) -> String {
    let policies = if manifest.policies.is_empty() { "" } else { " --policies FILE" };
    let setting = setting.map_or(String::new(), |setting| format!(" --setting {setting}"));
    // The trailing slash distinguishes a directory from an example of the same name.
    let directory = if directory.as_os_str().is_empty() { "DIR".into() } else { directory.join("") };
    format!("dynamo-sim{policies} replay {}{setting} --seed {seed}", quoted(&directory.to_string_lossy()))
}

fn scenario_argument(file: &str) -> String {
    if file == BUILT_IN { String::new() } else { format!(" {}", quoted(file)) }
}

/// Formats overrides as `--set` options.
pub fn assignments(set: &[(String, String)]) -> String {
    set.iter().map(|(path, value)| format!(" --set {}", quoted(&format!("{path}={value}")))).collect()
}

/// Quotes a path or assignment as a single shell argument.
pub fn quoted(word: &str) -> String {
    // A leading dash would be parsed as an option.
    if word.starts_with('-') && word != "-" {
        return quoted(&format!("./{word}"));
    }
    if cfg!(windows) { quote_for_windows(word) } else { quote_for_unix(word) }
}

/// Quotes `word` with double quotes, the only kind that `cmd` supports. If a shell would expand part of `word` inside
/// double quotes, uses PowerShell's single quotes instead.
fn quote_for_windows(word: &str) -> String {
    if !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "-_./=:+".contains(c)) {
        return word.to_string();
    }
    if !word.contains(|c: char| c.is_control() || "\"$`%!“”„".contains(c)) {
        // A trailing backslash would escape the closing quote, so use the equivalent slash.
        return match word.strip_suffix('\\') {
            Some(directory) => format!("\"{directory}/\""),
            None => format!("\"{word}\""),
        };
    }

    let mut text = String::from("'");
    for c in word.chars() {
        // PowerShell treats all of these as single quotes.
        if "'‘’‚‛".contains(c) {
            text.push(c);
        }
        text.push(c);
    }
    text + "'"
}

fn quote_for_unix(word: &str) -> String {
    if word.contains(|c: char| c.is_control() && !c.is_ascii_whitespace()) {
        let escaped =
            |byte: u8| if byte.is_ascii_alphanumeric() { char::from(byte).into() } else { format!("\\{byte:03o}") };
        return format!("$'{}'", word.bytes().map(escaped).collect::<String>());
    }
    // `shlex` would also quote `=` and `,`, which most overrides contain and which are harmless in an argument.
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./=,:@+".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_string();
    }
    shlex::try_quote(word).expect("a NUL is a control character").into_owned()
}

/// Formats a message asking the user to choose among the settings at `indices`.
pub fn choices(settings: &[Setting], indices: &[usize]) -> String {
    const SHOWN: usize = 12;
    let mut text = format!("found {} settings; choose one with --setting or --where:", indices.len());
    for setting in indices.iter().take(SHOWN).map(|index| &settings[*index]) {
        text.push_str(&format!("\n  --setting {}  {}", setting.number, describe(&setting.values)));
    }
    if indices.len() > SHOWN {
        text.push_str(&format!("\n  … and {} more", indices.len() - SHOWN));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unix_shell_reads_quoted_word_unchanged() {
        for word in ["", "r=1,2", "my cart", "ann's $HOME", r#"a\b "c" ^!"#, "größe\n"] {
            assert_eq!(shlex::split(&quote_for_unix(word)), Some(vec![word.to_string()]));
        }
        assert_eq!(["r=1,2", r#"chaos=["crash"]"#].map(quote_for_unix), ["r=1,2", r#"'chaos=["crash"]'"#]);
    }

    #[test]
    fn windows_uses_double_quotes_unless_shell_would_expand() {
        for (word, argument) in [
            ("a.json", "a.json"),
            (r"results\my cart\run-1", r#""results\my cart\run-1""#),
            (r"results\sweep\", r#""results\sweep/""#),
            ("get.latency.p99<5ms", r#""get.latency.p99<5ms""#),
            ("ann's $HOME", "'ann''s $HOME'"),
            (r#"chaos=["crash"]"#, r#"'chaos=["crash"]'"#),
        ] {
            assert_eq!(quote_for_windows(word), argument);
        }
    }
}
