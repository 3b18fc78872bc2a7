//! Writes Markdown in the dialect of GitHub and GitLab. All text is escaped, so it never becomes markup.

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::StatusExt;
use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_data::text::escape_control_chars;
use dynamo_sim_results::program;

use super::junit::TestCase;

/// The size limit of one table, list or code block, in bytes. A report has at most six blocks, and GitHub allows 65,536
/// characters in a comment.
const MAX_BLOCK_BYTES: usize = 9_000;
/// The maximum number of characters in one cell or paragraph.
const MAX_TEXT_CHARS: usize = 600;

/// A builder for a Markdown report.
pub(super) struct Markdown(String);

impl Markdown {
    pub(super) fn new(status: Status, verdict: &str) -> Markdown {
        Markdown(format!("### {} {}\n\n", status_emoji(status), escape_inline(verdict, "|")))
    }

    /// Starts a report that has no verdict, and therefore no status symbol.
    pub(super) fn without_verdict(heading: &str) -> Markdown {
        Markdown(format!("### {}\n\n", escape_inline(heading, "|")))
    }

    pub(super) fn paragraph(&mut self, text: &str) {
        self.0 += &format!("{}\n\n", escape_line(text));
    }

    pub(super) fn list(&mut self, items: impl IntoIterator<Item: AsRef<str>>) {
        self.block("", items.into_iter().map(|item| format!("- {}", escape_line(item.as_ref()))).collect(), "");
    }

    pub(super) fn table<const N: usize>(&mut self, header: [&str; N], rows: impl IntoIterator<Item = [String; N]>) {
        let row = |cells: [String; N]| format!("| {} |", cells.map(|cell| escape_inline(&cell, "\\|")).join(" | "));
        let header_lines = format!("{}\n|{}\n", row(header.map(String::from)), "---|".repeat(N));
        self.block(&header_lines, rows.into_iter().map(row).collect(), "");
    }

    /// Adds a table of numbers, followed by a paragraph that explains its intervals.
    #[cfg(feature = "cli")]
    pub(super) fn number_table(&mut self, table: &dynamo_sim_plot::table::Table) {
        let (header_lines, rows) = crate::table_files::markdown_lines(table);
        self.block(&header_lines, rows, "");
        self.paragraph(&[std::slice::from_ref(&table.subtitle), &table.notes].concat().join(" "));
    }

    /// Adds a table of the test cases that did not pass, violations first.
    pub(super) fn problem_table(&mut self, cases: &[TestCase]) {
        let mut problems: Vec<_> = cases.iter().filter_map(|case| Some((case.status?, case))).collect();
        problems.retain(|(status, _)| *status != Status::Passed);
        problems.sort_by_key(|(status, _)| std::cmp::Reverse(*status));
        let row = |(status, case): (Status, &TestCase)| {
            [
                format!("{} {status}", status_emoji(status)),
                case.label().into(),
                case.text.lines().next().unwrap_or("").into(),
            ]
        };
        self.table(["verdict", "of", "why"], problems.into_iter().map(row));
    }

    pub(super) fn code(&mut self, text: &str) {
        let fence = code_fence(text, 3);
        let lines = text.lines().map(|line| escape_control_chars(line).into()).collect();
        self.block(&format!("{fence}text\n"), lines, &format!("{fence}\n"));
    }

    /// Adds the commands that write regression tests, if there are any.
    pub(super) fn test_commands(&mut self, commands: &[String]) {
        if !commands.is_empty() {
            self.paragraph(super::TEST_ADVICE);
            self.code(&commands.join("\n"));
        }
    }

    /// Adds a collapsed `<details>` section. The summary is raw HTML, so it must not contain a user's text.
    pub(super) fn collapsible(&mut self, summary: &str, content: impl FnOnce(&mut Markdown)) {
        self.0 += &format!("<details><summary>{summary}</summary>\n\n");
        content(self);
        self.0 += "</details>\n\n";
    }

    /// Returns the report, which ends with an empty line so that another report can be appended.
    pub(super) fn finish(self) -> String {
        format!("{}<sub>{}</sub>\n\n", self.0, program())
    }

    /// Adds as many lines as fit into [`MAX_BLOCK_BYTES`]. Adds nothing if there are no lines.
    fn block(&mut self, header: &str, lines: Vec<String>, footer: &str) {
        let mut size = header.len() + footer.len();
        let fits = |line: &&String| {
            size += line.len() + 1;
            size <= MAX_BLOCK_BYTES
        };
        let shown = lines.iter().take_while(fits).count();
        if shown > 0 {
            self.0 += &format!("{header}{}\n{footer}\n", lines[..shown].join("\n"));
        }
        if shown < lines.len() {
            self.0 += &format!(
                "… and {}; use `--format json` for the full results.\n\n",
                pluralize(lines.len() - shown, "more line")
            );
        }
    }
}

pub(super) fn status_emoji(status: Status) -> &'static str {
    match status.verdict() {
        Verdict::Held => "✅",
        Verdict::NotJudged => "⚠️",
        Verdict::Broken => "❌",
    }
}

/// Returns a code fence that is longer than any run of backticks in `text`.
fn code_fence(text: &str, min_length: usize) -> String {
    "`".repeat(text.split(|c| c != '`').map(|run| run.len() + 1).fold(min_length, usize::max))
}

/// Escapes text for the start of a line, where it could begin a list, a rule or a GitLab quick action.
pub(crate) fn escape_line(text: &str) -> String {
    let mut text = escape_inline(text, "|");
    let rest = text.trim_start_matches(|c: char| c.is_ascii_digit());
    if rest.starts_with(['-', '+', '/']) || rest.starts_with(". ") || rest.starts_with(") ") {
        text.insert(text.len() - rest.len(), '\\');
    }
    text
}

/// Escapes all markup in `text`. `pipe` replaces `|` within code spans, since tables need it escaped.
pub(crate) fn escape_inline(text: &str, pipe: &str) -> String {
    let text = escape_control_chars(text);
    let (kept, rest) = text.split_at(text.char_indices().nth(MAX_TEXT_CHARS).map_or(text.len(), |(end, _)| end));
    kept.split_whitespace().map(|word| escape_word(pipe, word)).collect::<Vec<_>>().join(" ")
        + if rest.is_empty() { "" } else { " …" }
}

fn escape_word(pipe: &str, word: &str) -> String {
    // GitHub recognizes mentions, references, URLs, emoji and formulas even if they are escaped, but never in code
    // spans.
    let bare = word.trim_end_matches([':', '!']);
    if bare.contains(['@', '#', '$', ':', '!']) || bare.to_lowercase().contains("www.") {
        let fence = code_fence(bare, 1);
        return format!("{fence} {} {fence}{}", bare.replace('|', pipe), &word[bare.len()..]);
    }
    word.chars().flat_map(|c| "\\`*_[]<>&~|{".contains(c).then_some('\\').into_iter().chain([c])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_markup() {
        assert_eq!(escape_inline("<b>*a*|[b](c)\nd", "\\|"), r"\<b\>\*a\*\|\[b\](c)\\nd");
        assert_eq!(escape_inline("@all: #1 a|`:x", "\\|"), r"` @all `: ` #1 ` `` a\|`:x ``");
        assert_eq!(["1. a", "/close", "1.5 ms"].map(escape_line), [r"1\. a", r"\/close", "1.5 ms"]);
        let mut page = Markdown(String::new());
        page.code("```\n# a");
        assert_eq!(page.0, "````text\n```\n# a\n````\n\n");
    }

    #[test]
    fn truncates_long_table_with_note() {
        let mut page = Markdown(String::new());
        // The header has 12 bytes and each row 10, so (9,000 - 12) / 10 = 898 rows fit in `MAX_BLOCK_BYTES`.
        page.table(["a"], vec![["12345".to_string()]; 1_000]);
        assert!(page.0.matches("12345").count() == 898 && page.0.contains("and 102 more lines"), "{}", page.0);
    }
}
