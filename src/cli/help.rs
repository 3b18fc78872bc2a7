//! The parts of `--help` that clap does not generate: command groups and usage examples.

use std::fmt::Write;

/// The commands grouped by purpose, in the order in which a newcomer needs them.
const COMMAND_GROUPS: &[(&str, &[&str])] = &[
    ("Scenarios", &["example", "list", "validate", "schema"]),
    ("Your cluster", &["import", "fit", "drill"]),
    ("Runs", &["run", "sweep", "choose", "merge", "predict", "nines"]),
    ("Results", &["plot", "report"]),
    ("Tests", &["check", "compare", "shrink", "history"]),
    ("One run in detail", &["trace", "replay"]),
    ("Other", &["completions", "help"]),
];

/// Examples of the three main use cases, shown at the top of the help.
const INTRO_EXAMPLES: &str = "  dynamo-sim run tour                     simulate a scenario
  dynamo-sim check mine.json --seeds 100  test it under random faults
  dynamo-sim sweep curves                 try all N, R and W …
  dynamo-sim plot results/curves          … and draw the curves";

pub(super) const REPLAY: &str = "\
Examples:
  dynamo-sim replay results/quickstart/run-1                   a stored run
  dynamo-sim replay results/curves/sweep                       all runs and metrics of a sweep
  dynamo-sim replay results/curves/sweep --setting 4 --seed 2  one of its runs
  dynamo-sim replay mine.json --seed 7 --verify                run twice to check determinism

Exit status: 0 if the replay matches the stored results or --expect-digest, 1 if it differs.";

pub(super) const RUN: &str = "\
Examples:
  dynamo-sim run quickstart                               an example
  dynamo-sim run mine.json --seeds 1..20                  a file, twenty seeds
  dynamo-sim run suite/*.json                             several files, one report
  dynamo-sim run mine.json --set cluster.replication.r=1  override one field";

pub(super) const SWEEP: &str = "\
Examples:
  dynamo-sim sweep nrw-tradeoff --dry-run  show the planned runs and their cost
  dynamo-sim sweep nrw-tradeoff            run all settings with all seeds
  dynamo-sim sweep nrw-tradeoff --resume   continue after an interruption";

pub(super) const CHOOSE: &str = "\
Examples:
  dynamo-sim choose mine.json --require 'get.latency.p999<20ms' --require 'stale.fraction<0.1%'
  dynamo-sim choose mine.json --require 'ops.success in down>=99.9%' --by put.latency.p99
  dynamo-sim choose results/mine/sweep --require 'stale.fraction<1%'   without simulating
  dynamo-sim choose slo.json --budget 40   use the file's expectations as bounds

Exit status: 0 if some setting meets the bounds, 1 if all fail, 3 if undecided.";

pub(super) const NINES: &str = "\
Examples:
  dynamo-sim nines tokens-and-repair                      an example with eight settings
  dynamo-sim nines racks-and-regions                      correlated failures
  dynamo-sim nines mine.json --precision 10%              also simulate data loss, to 10% error
  dynamo-sim nines mine.json --set failures.disk.afr=0.1  less reliable disks";

pub(super) const IMPORT: &str = "\
Examples:
  dynamo-sim import cassandra.yaml schema.cql status.txt   any subset, in any order
  dynamo-sim import session.txt --level one --rate 5000/s  a pasted terminal session
  nodetool ring shop | dynamo-sim import - -o shop.json";

pub(super) const FIT: &str = "\
A LABEL adds comma-separated details that a file lacks: get or put, level:LEVEL,
write-level:LEVEL, rate:RATE, client:NAME, tag:TAG, column:NAME, unit:us.

Examples:
  dynamo-sim fit cluster.json --measured proxy.txt                 compare without fitting
  dynamo-sim fit cluster.json --measured proxy.txt --free network  fit only network delays
  dynamo-sim fit mine.json --measured quorum.txt --measured level:one=one.txt --free network,storage";

pub(super) const DRILL: &str = "\
Drills: node-down, node-killed, node-pause, node-slow, rolling-restart, rack-down, region-down,
region-cut, streaming, add-node, replace-node, long-outage; only if named: double-load, hot-key.

Examples:
  dynamo-sim drill cluster.json                      run all applicable drills
  dynamo-sim drill cluster.json region-down=10min    run one drill for 10 minutes
  dynamo-sim drill cluster.json --write drills.json  save a scenario for `sweep` or `choose`";

pub(super) const CHECK: &str = "\
Examples:
  dynamo-sim check                                       random clusters and faults
  dynamo-sim check mine.json --seeds 1..200              a file, with random faults
  dynamo-sim check mine.json --format junit > check.xml  for a CI system";

pub(super) const COMPARE: &str = "\
Examples:
  dynamo-sim sweep mine.json --seeds 80 -o old
  dynamo-sim sweep mine.json --seeds 80 -o new --set cluster.replication.r=1
  dynamo-sim compare old new

Exit status: 1 if anything is worse, otherwise 3 if anything is undecided, otherwise 0.";

pub(super) const PLOT: &str = "\
Examples:
  dynamo-sim plot results/nrw-tradeoff/sweep                 the main figures
  dynamo-sim plot results/quickstart/run-1 --figure latency  a single figure
  dynamo-sim plot results/nrw-tradeoff/sweep --y get.latency.p99 --x r";

pub(super) const TRACE: &str = "\
Examples:
  dynamo-sim trace one-write                              one line per event
  dynamo-sim trace quickstart --stale --from 20s          stale reads and the writes they missed
  dynamo-sim trace one-write --format svg -o picture.svg  a sequence diagram";

pub(super) const COMPLETIONS: &str = "\
To load completions in every new shell, add this line:
  bash  ~/.bashrc                   eval \"$(dynamo-sim completions bash)\"
  zsh   ~/.zshrc, after compinit    source <(dynamo-sim completions zsh)
  fish  ~/.config/fish/config.fish  dynamo-sim completions fish | source";

/// Returns `command` with a help text that lists its subcommands in groups.
pub(super) fn with_command_groups(command: clap::Command) -> clap::Command {
    let header = *command.get_styles().get_header();
    let literal = *command.get_styles().get_literal();
    let mut text = format!("{{about-with-newline}}\n{INTRO_EXAMPLES}\n\n{{usage-heading}} {{usage}}\n");
    for (group, members) in COMMAND_GROUPS {
        let _ = writeln!(text, "\n{header}{group}:{header:#}");
        for member in *members {
            let about = command.find_subcommand(member).and_then(clap::Command::get_about);
            let about = about.map_or("Print this message or the help of a command".into(), ToString::to_string);
            let _ = writeln!(text, "  {literal}{member:11}{literal:#}  {about}");
        }
    }
    let _ = write!(text, "\n{header}Options:{header:#}\n{{options}}");
    text.push_str("\n\nFor the manual, see docs/README.md in the source tree.");
    command.help_template(text)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::super::Arguments;
    use super::*;

    #[test]
    fn each_command_is_in_one_group_and_fits_one_line() {
        let command = Arguments::command();
        let mut declared: Vec<&str> = command.get_subcommands().map(clap::Command::get_name).chain(["help"]).collect();
        let mut listed: Vec<&str> = COMMAND_GROUPS.iter().flat_map(|(_, members)| members.iter().copied()).collect();
        declared.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, declared);
        let help = super::with_command_groups(command).render_help().to_string();
        let long_lines: Vec<&str> = help.lines().filter(|line| line.chars().count() > 100).collect();
        assert!(long_lines.is_empty(), "{long_lines:#?}");
    }
}
