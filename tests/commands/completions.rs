//! Tests the `completions` scripts in real bash, fish and zsh shells.

use std::process::Command;

use crate::common::{Folder, PROGRAM, folder};

/// Calls bash's completion function with the words of a line. Only the first call generates the script.
const BASH: &str = r#"
[[ -e script.bash ]] || "$1" completions bash > script.bash; source ./script.bash
IFS=' ' read -ra COMP_WORDS <<< "$2"
[[ "$2" == *' ' ]] && COMP_WORDS+=('')
COMP_CWORD=$(( ${#COMP_WORDS[@]} - 1 ))
function=$(complete -p dynamo-sim)
function=${function#*-F } function=${function%% *}
"$function" dynamo-sim "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD - 1]}" 2> /dev/null
printf '<%s>\n' "${COMPREPLY[@]}"
"#;

const FISH: &str = r#"
$argv[1] completions fish | source
complete -C $argv[2] | string replace -r '\t.*' '' | string replace -r '(.*)' '<$1>'
"#;

/// Types a line and a tab into a pseudo-terminal, and prints the candidates passed to zsh's `compadd`.
///
/// The line is not cleared with Ctrl-U: before the line editor has started, the terminal itself would obey that key.
const ZSH: &str = r#"
zmodload zsh/zpty
zpty shell zsh -f -i
zpty -w shell "PROMPT= LISTMAX=10000; bindkey -e; autoload -Uz compinit && compinit -u -D; source <('$1' completions zsh)"
zpty -w shell 'compadd() {
  local -a hits
  [[ " $* " == *" -"[OAD]" "* ]] || { builtin compadd -A hits "$@"; print -l -- "<"${^hits}">" }
  builtin compadd "$@"
}'
zpty -w shell "print REA''DY"
zpty -r shell out '*READY*'
zpty -w -n shell "$2"$'\t'
zpty -w -n shell $'\C-a\C-k'"print DO''NE"$'\n'
zpty -r shell out '*DONE*'
print -r -- $out
"#;

/// Returns the shell's completions for the last word of `line`.
fn completion_candidates(folder: &Folder, shell: &str, line: &str) -> Vec<String> {
    let mut command = Command::new(shell);
    match shell {
        "bash" => command.current_dir(folder.path()).args(["--norc", "-c", BASH, "bash"]),
        "fish" => command.args(["--no-config", "-c", FISH]),
        _ => command.args(["-f", "-c", ZSH, "zsh"]),
    };
    let output = command.args([PROGRAM, line]).output().unwrap_or_else(|error| panic!("{shell}: {error}"));
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let words = text.split('<').skip(1).filter_map(|rest| Some(rest.split_once('>')?.0.to_string()));
    words.collect()
}

#[track_caller]
fn assert_completes(shell: &str) {
    let folder = folder(&[]);
    for (line, expected, unexpected) in [
        ("dynamo-sim sw", "sweep", "run"),
        ("dynamo-sim run --qu", "--quiet", "--seeds"),
        ("dynamo-sim check --format ju", "junit", "json"),
        ("dynamo-sim run quickstart --set cluster.replication.", "cluster.replication.r=", "cluster.nodes="),
        ("dynamo-sim plot results --y get.latency.p99", "get.latency.p99", "put.latency.p99"),
        ("dynamo-sim plot results --figure trade-off-", "trade-off-get", "latency"),
        ("dynamo-sim example quick", "quickstart", "chaos"),
    ] {
        // The generator for fish omits the values of positional arguments.
        if (shell, expected) == ("fish", "quickstart") {
            continue;
        }
        let words = completion_candidates(&folder, shell, line);
        let has = |word: &str| words.iter().any(|candidate| candidate == word);
        assert!(has(expected) && !has(unexpected), "{shell} offers for `{line}`: {words:?}");
    }
}

#[test]
#[cfg_attr(not(unix), ignore = "needs a shell")]
fn bash_completes_after_a_subcommand() {
    assert_completes("bash");
}

#[test]
#[ignore = "needs fish"]
fn fish_completes_after_a_subcommand() {
    assert_completes("fish");
}

#[test]
#[ignore = "needs zsh"]
fn zsh_completes_after_a_subcommand() {
    assert_completes("zsh");
}
