//! The CI reports of `compare`.

use dynamo_sim_compare::ChangeVerdictExt;
use dynamo_sim_compare::{Change, ChangeVerdict, ComparisonReport};
use dynamo_sim_core::measure::humanize::pluralize;

use super::markdown::status_emoji;
use super::{Markdown, Suite, TestCase};
use crate::comparison::{
    change_cells, comparison_heading, comparison_verdict, partition_rows, prefix_with_setting, replay_commands,
};
use crate::omissions::describe_omissions;

const HEADER: [&str; 4] = ["measure", "old", "new", "verdict"];

pub fn comparison_markdown(changes: &ComparisonReport) -> String {
    let mut page = Markdown::new(changes.status(), &comparison_verdict(changes));
    page.paragraph(&comparison_heading(changes, 6));
    let (changed, unchanged) = partition_rows(changes);
    page.table(HEADER, changed.iter().map(|row| cells_with_emoji(row)));
    page.code(&replay_commands(&changed).take(3).collect::<Vec<_>>().join("\n"));
    changes.caveat().inspect(|text| page.paragraph(text));
    page.list(describe_omissions(&changes.left_out).iter().chain(&changes.notes));
    if !unchanged.is_empty() {
        let summary = format!("{} with no observed change", pluralize(unchanged.len(), "row"));
        page.collapsible(&summary, |page| page.table(HEADER, unchanged.into_iter().map(change_cells)));
    }
    page.finish()
}

fn cells_with_emoji(row: &Change) -> [String; 4] {
    let [name, old, new, verdict] = change_cells(row);
    // A row that has merely changed gets no check mark, which would seem to approve of a higher cost.
    let has_verdict = row.verdict != ChangeVerdict::Changed;
    [name, old, new, if has_verdict { format!("{} {verdict}", status_emoji(row.verdict.status())) } else { verdict }]
}

pub fn comparison_suite(changes: &ComparisonReport) -> Suite {
    let mut cases: Vec<TestCase> = changes.rows.iter().map(test_case).collect();
    if cases.is_empty() {
        cases.push(TestCase::new("compare", changes.status(), &changes.statement()));
    }
    let others = changes
        .also_changed
        .iter()
        .map(change_cells)
        .map(|[name, old, new, _]| format!("also changed: {name} {old} → {new}"));
    let lines = [comparison_heading(changes, usize::MAX)]
        .into_iter()
        .chain(others)
        .chain(changes.caveat())
        .chain(changes.notes.clone());
    let suite =
        Suite::new(&format!("compare {}", changes.new), cases).with_omissions(&changes.left_out, changes.status());
    Suite { output: Vec::from_iter(lines).join("\n"), ..suite }
}

fn test_case(row: &Change) -> TestCase {
    let [_, old, new, verdict] = change_cells(row);
    let lost = row.lost_guarantee.as_ref().map_or(String::new(), |guarantee| format!(": {guarantee}"));
    let text = format!("{old} → {new}: {verdict}{lost}\n{}", row.replay.as_deref().unwrap_or(""));
    TestCase::new(&prefix_with_setting(row, &row.measure), row.verdict.status(), text.trim_end())
}
