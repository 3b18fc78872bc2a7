//! What many seeds came to, as the XML of JUnit that CI systems read.
//!
//! A test case is a property, an expectation or a step: its name stays the same from build to build, so that a CI system
//! can say since when it fails. The seeds that broke it stand in the text of the failure, each with its command.
//!
//! The report has a failure or an error exactly if the exit status is not 0. An inconclusive case is therefore an error:
//! CI systems show a skipped one as green.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::check::Report;
use crate::campaign::seeds::{CheckHarm, Outcome, Seeds, is_over_seeds};
use crate::check::Verdict;
use crate::check::expectation::{Expectation, Subject};
use crate::measure::wording::counted;
use crate::plot::escaped;
use crate::protocol::marks::Mark;

/// The number of seeds that are listed of one test case.
const SHOWN: usize = 20;

/// What came of a test case.
#[derive(Default)]
struct Case {
    /// What broke it: a line about each run.
    broken: Vec<String>,
    /// Why it was not judged, if it was not.
    open: Option<String>,
}

/// The report. `replay` gives the command that plays a seed again.
pub fn junit(
    seeds: &Seeds,
    scenario: &str,
    expectations: &[Expectation],
    outcome: &Outcome,
    replay: impl Fn(u64) -> String,
) -> String {
    xml(scenario, &cases(seeds, expectations, outcome, replay), &[], "")
}

/// The same with the harms of a user's file. They are no test cases, since they would have to be green or red.
pub(crate) fn junit_with_harms(report: &Report<'_>) -> String {
    let cases = cases(report.seeds, report.expectations, report.outcome, report.replay);
    xml(report.name, &cases, report.harms, &report.survey_text())
}

/// The report of a check that could not be carried out.
pub(crate) fn junit_of_error(scenario: &str, why: &str) -> String {
    xml(scenario, &BTreeMap::from([("check".into(), Case { broken: Vec::new(), open: Some(why.into()) })]), &[], "")
}

fn xml(scenario: &str, cases: &BTreeMap<String, Case>, harms: &[CheckHarm], output: &str) -> String {
    let count = |is: fn(&Case) -> bool| cases.values().filter(|case| is(case)).count();
    let (failures, errors) = (count(|case| !case.broken.is_empty()), count(Case::is_error));
    let (suite, all) = (escaped(scenario), cases.len());
    let totals = format!("tests=\"{all}\" failures=\"{failures}\" errors=\"{errors}\" skipped=\"0\"");
    let mut out = format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites {totals}>\n");
    let _ = writeln!(out, "  <testsuite name=\"{suite}\" {totals}>");
    if !harms.is_empty() {
        out.push_str("    <properties>\n");
        for CheckHarm { kind, setting, runs_with, runs, .. } in harms {
            let setting = if setting.is_empty() { String::new() } else { format!(" ({})", escaped(setting)) };
            let (key, runs) = (kind.key(), counted(*runs, "run"));
            let _ = writeln!(out, "      <property name=\"{key}{setting}\" value=\"in {runs_with} of {runs}\"/>");
        }
        out.push_str("    </properties>\n");
    }
    for (name, case) in cases {
        let _ = write!(out, "    <testcase classname=\"{suite}\" name=\"{}\"", escaped(name));
        if let Some(first) = case.broken.first() {
            let (first, more) = (escaped(first.lines().next().unwrap_or("")), case.broken.len().saturating_sub(SHOWN));
            let _ = write!(out, ">\n      <failure message=\"{first}\">");
            case.broken.iter().take(SHOWN).for_each(|line| out.push_str(&format!("{}\n", escaped(line))));
            if more > 0 {
                let _ = writeln!(out, "and {more} more");
            }
            out.push_str("</failure>\n    </testcase>\n");
        } else if let Some(because) = &case.open {
            let (first, all) = (escaped(because.lines().next().unwrap_or("")), escaped(because));
            let _ = write!(out, ">\n      <error message=\"{first}\">{all}</error>\n    </testcase>\n");
        } else {
            out.push_str("/>\n");
        }
    }
    if !output.is_empty() {
        let _ = writeln!(out, "    <system-out>{}</system-out>", escaped(output));
    }
    out + "  </testsuite>\n</testsuites>\n"
}

impl Case {
    fn is_error(&self) -> bool {
        self.broken.is_empty() && self.open.is_some()
    }
}

fn cases(
    seeds: &Seeds,
    expectations: &[Expectation],
    outcome: &Outcome,
    replay: impl Fn(u64) -> String,
) -> BTreeMap<String, Case> {
    let mut cases: BTreeMap<String, Case> = BTreeMap::new();
    for (property, _) in seeds.rows.iter().filter(|(_, row)| row.asserted > 0) {
        cases.entry(property.name().into()).or_default();
    }
    let of_metrics = expectations.iter().filter(|one| matches!(one.subject, Subject::Metric { .. }));
    for expectation in of_metrics.filter(|one| !is_over_seeds(one)) {
        (0..expectation.settings.len()).for_each(|place| _ = cases.entry(expectation.text(place)).or_default());
    }
    for (what, (runs, because)) in &seeds.unjudged {
        cases.entry(what.clone()).or_default().open =
            Some(format!("inconclusive in {}: {because}", counted(*runs, "run")));
    }
    for failure in &seeds.failures {
        let setting = if failure.setting.is_empty() { String::new() } else { format!(" ({})", failure.setting) };
        for broken in &failure.broken {
            let line = format!("seed {}{setting}: {}\n  {}", failure.seed, broken.example, replay(failure.seed));
            cases.entry(broken.what.clone()).or_default().broken.push(line);
        }
    }
    for judgement in &outcome.judgements {
        let case = cases.entry(judgement.text.clone()).or_default();
        match judgement.verdict {
            Verdict::Held => {}
            Verdict::Broken => case.broken.push(format!("setting {}: {}", judgement.setting, judgement.because)),
            Verdict::NotJudged => case.open = Some(format!("inconclusive: {}", judgement.because)),
        }
    }
    let never = |mark: &Mark| format!("coverage point {} was not reached: {}", mark.name(), mark.about());
    if !outcome.marks_broken().is_empty() {
        cases.entry("marks".into()).or_default().broken = outcome.marks_broken().iter().map(never).collect();
    }
    cases
}
