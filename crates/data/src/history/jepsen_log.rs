//! Extracts a history from Jepsen's `jepsen.log`, where the rows of `history.txt` are prefixed with a time, a thread
//! and a logger, and interleaved with other log output.

use dynamo_sim_core::measure::humanize::pluralize;

use super::{History, Problems, is_remark, jepsen};

/// The loggers that record operations, in older and newer Jepsen versions.
const LOGGERS: [&str; 2] = ["jepsen.util", "jepsen.print"];

/// Splits a log line into the text before the logger's name and the message after it.
pub(super) fn split_log_line(line: &str) -> Option<(&str, &str)> {
    let (before, after) = LOGGERS.iter().find_map(|logger| line.split_once(logger))?;
    let message = after.strip_prefix(':').or_else(|| after.trim_start().strip_prefix("- ")).unwrap_or(after);
    // An EDN map may name the logger in a stack trace.
    if before.contains('{') && !before.contains("INFO") {
        return None;
    }
    Some((before, message.trim_start()))
}

/// Returns the `history.txt` row in a log line, if the line logs an event.
pub(super) fn event_row(line: &str) -> Option<&str> {
    split_log_line(line).map(|(_, message)| message).filter(|message| jepsen::is_row(message))
}

/// Returns whether a line has a level and one of Jepsen's loggers.
pub(super) fn is_log_line(line: &str) -> bool {
    line.contains("jepsen.") && line.split_whitespace().take(4).any(|word| ["INFO", "WARN"].contains(&word))
}

pub(super) fn parse(text: &str, problems: &mut Problems) -> History {
    let mut rows = Vec::new();
    let mut skipped = 0;
    for (number, line) in (1_u32..).zip(text.lines()).filter(|(_, line)| !is_remark(line)) {
        // A pasted row may have lost its prefix.
        match event_row(line).or_else(|| jepsen::is_row(line).then_some(line)) {
            Some(row) => rows.push((number, row)),
            None => skipped += 1,
        }
    }
    if rows.is_empty() {
        problems.add(1, "", "this Jepsen log contains no operations; use the history.edn in the same directory");
    }
    let mut history = jepsen::parse_rows(rows.into_iter(), problems);
    history.notices.extend(skipped_lines_notice(skipped));
    history
}

pub(super) fn skipped_lines_notice(count: u32) -> Option<String> {
    if count > 0 { Some(format!("skipped {} without an event", pluralize(count, "log line"))) } else { None }
}
