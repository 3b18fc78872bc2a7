//! Writes JUnit XML.
//!
//! A report contains a failure or an error if and only if the exit status is non-zero. An inconclusive case is
//! therefore an error, because CI systems show skipped cases as green. Reporters require the `time` attribute, which is
//! always 0 so that identical runs produce identical reports.

use crate::campaign::verdicts::checklist::{Omission, OmissionKind};
use crate::omissions::Explanation;
use std::fmt::Write;

use crate::campaign::Status;
use crate::campaign::verdicts::decision::Decision;
use crate::encoding::record;
use crate::plot::escaped;
use crate::results::provenance::program;

record! {
    pub struct Suite {
        pub(super) name: String,
        pub(super) cases: Vec<TestCase>,
        /// Metadata for scripts. CI systems display neither this field nor `output`.
        pub(super) properties: Vec<(String, String)>,
        pub(super) output: String,
    }
}

record! {
    pub(super) struct TestCase {
        pub name: String,
        /// Replaces `name` next to a verdict, which a name such as `PROPERTY holds` could contradict.
        pub subject: Option<String>,
        /// `None` for a harm, and for a property that was not tested.
        pub status: Option<Status>,
        /// The details of the case. The first line becomes the `message` attribute.
        pub text: String,
    }
}

impl TestCase {
    /// Creates a test case. `name` must be stable across builds, so that CI systems can tell when it started failing.
    pub(super) fn new(name: &str, status: Status, text: &str) -> TestCase {
        TestCase { name: name.into(), subject: None, status: Some(status), text: text.into() }
    }

    /// Creates a test case from a verdict. An untested verdict becomes a skipped case.
    pub(super) fn from_decision(name: &str, decision: Option<Decision>, text: &str) -> TestCase {
        let status = decision.and_then(Decision::status);
        TestCase { name: name.into(), subject: None, status, text: text.into() }
    }

    /// Creates a skipped case for a harm, which neither passes nor fails. `name` must not depend on the harm's count.
    pub(super) fn harm(name: &str, text: &str) -> TestCase {
        TestCase { name: format!("harm: {name}"), subject: None, status: None, text: text.into() }
    }

    /// Creates a skipped case for an omission, or an error if the omission makes the result inconclusive.
    pub(super) fn from_omission(omission: &Omission) -> TestCase {
        let status = if omission.excuse == OmissionKind::Unexcused { Some(Status::Inconclusive) } else { None };
        TestCase { name: format!("not judged: {}", omission.what), subject: None, status, text: omission.explanation() }
    }

    /// Returns the name to display next to the verdict.
    pub(super) fn label(&self) -> &str {
        self.subject.as_ref().unwrap_or(&self.name)
    }

    fn element_name(&self) -> Option<&'static str> {
        match self.status {
            None => Some("skipped"),
            Some(Status::Passed) => None,
            Some(Status::Inconclusive) => Some("error"),
            Some(Status::Violated | Status::Failed) => Some("failure"),
            _ => unreachable!("every variant is listed"),
        }
    }
}

impl Suite {
    pub(super) fn new(name: &str, cases: Vec<TestCase>) -> Suite {
        Suite { name: name.into(), cases, properties: Vec::new(), output: String::new() }
    }

    /// Adds a case for each omission, which is a requested check that got no verdict. Checks that the command cannot
    /// evaluate by design are normally skipped cases. They become errors if `status` is inconclusive and no other case
    /// is an error.
    pub(super) fn with_omissions(mut self, omissions: &[Omission], status: Status) -> Suite {
        let are_sole_cause = status == Status::Inconclusive && self.count("error") == 0;
        self.cases.extend(omissions.iter().map(|omission| match omission.excuse {
            OmissionKind::Unsupported if are_sole_cause => {
                TestCase { status: Some(status), ..TestCase::from_omission(omission) }
            }
            _ => TestCase::from_omission(omission),
        }));
        self
    }

    pub fn to_xml(&self) -> String {
        render_document(&[self])
    }

    fn count(&self, element: &str) -> usize {
        self.cases.iter().filter(|case| case.element_name() == Some(element)).count()
    }

    fn render_element(&self) -> String {
        let suite = escaped(&self.name);
        let totals = total_attributes(&[self]);
        let skipped = self.count("skipped");
        let mut out = String::new();
        // The schema of Jenkins' xUnit plugin allows the `skipped` attribute on `<testsuite>`, but not on
        // `<testsuites>`.
        let _ = writeln!(out, "  <testsuite name=\"{suite}\" {totals} skipped=\"{skipped}\">\n    <properties>");
        for (name, value) in [&("program".into(), program())].into_iter().chain(&self.properties) {
            let _ = writeln!(out, r#"      <property name="{}" value="{}"/>"#, escaped(name), escaped(value));
        }
        out.push_str("    </properties>\n");
        for case in &self.cases {
            let _ = write!(out, r#"    <testcase classname="{suite}" name="{}" time="0""#, escaped(&case.name));
            let message = escaped(case.text.lines().next().unwrap_or(""));
            let text = escaped(&case.text);
            let body = match case.element_name() {
                None if text.is_empty() => None,
                None => Some(format!("<system-out>{text}</system-out>")),
                Some("skipped") => Some(format!(r#"<skipped message="{message}"/><system-out>{text}</system-out>"#)),
                Some(element) => Some(format!(r#"<{element} message="{message}">{text}</{element}>"#)),
            };
            out += &body.map_or("/>\n".into(), |body| format!(">\n      {body}\n    </testcase>\n"));
        }
        if !self.output.is_empty() {
            let _ = writeln!(out, "    <system-out>{}</system-out>", escaped(&self.output));
        }
        out + "  </testsuite>\n"
    }
}

pub(super) fn render_document(suites: &[&Suite]) -> String {
    let root = format!(r#"<testsuites {} name="{}">"#, total_attributes(suites), program());
    let elements: String = suites.iter().map(|suite| suite.render_element()).collect();
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{root}\n{elements}</testsuites>\n")
}

fn total_attributes(suites: &[&Suite]) -> String {
    let case_count: usize = suites.iter().map(|suite| suite.cases.len()).sum();
    let [failures, errors] =
        ["failure", "error"].map(|kind| suites.iter().map(|suite| suite.count(kind)).sum::<usize>());
    format!(r#"tests="{case_count}" failures="{failures}" errors="{errors}" time="0""#)
}
