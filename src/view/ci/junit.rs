//! The writer of JUnit XML.
//!
//! A report has a failure or an error exactly if the exit status is not 0. An inconclusive case is therefore an error: CI
//! systems show a skipped one as green. Reporters need `time`, which is 0 so that equal runs give equal reports.

use crate::campaign::verdicts::checklist::{Excuse, Omission};
use std::fmt::Write;

use crate::campaign::Status;
use crate::campaign::verdicts::ruling::Decision;
use crate::encoding::record;
use crate::plot::escaped;
use crate::results::provenance::program;

record! {
    pub(crate) struct Suite {
        pub(super) name: String,
        pub(super) cases: Vec<TestCase>,
        /// Metadata for scripts, like `output`. CI systems display neither field.
        pub(super) properties: Vec<(String, String)>,
        pub(super) output: String,
    }
}

record! {
    pub(super) struct TestCase {
        pub name: String,
        /// Replaces `name` beside a verdict, where a name such as `PROPERTY holds` would contradict it.
        pub subject: Option<String>,
        /// `None` for a harm, and for a property that was not tested.
        pub status: Option<Status>,
        /// The details of the case. The first line becomes the `message` attribute.
        pub text: String,
    }
}

impl TestCase {
    /// The name must stay the same from build to build, so that a CI system can say since when the case fails.
    pub fn new(name: &str, status: Status, text: &str) -> TestCase {
        TestCase { name: name.into(), subject: None, status: Some(status), text: text.into() }
    }

    /// Makes a test case from a verdict. An untested verdict becomes a skipped case.
    pub fn judged(name: &str, decision: Option<Decision>, text: &str) -> TestCase {
        let status = decision.and_then(Decision::status);
        TestCase { name: name.into(), subject: None, status, text: text.into() }
    }

    /// A harm neither passes nor fails, so it is a skipped case. Its name, too, must not change with its count.
    pub fn harm(name: &str, text: &str) -> TestCase {
        TestCase { name: format!("harm: {name}"), subject: None, status: None, text: text.into() }
    }

    /// What has no verdict is a skipped case, or an error if it makes the result inconclusive.
    pub fn omitted(omission: &Omission) -> TestCase {
        let status = if omission.excuse == Excuse::None { Some(Status::Inconclusive) } else { None };
        TestCase { name: format!("not judged: {}", omission.what), subject: None, status, text: omission.predicate() }
    }

    /// What to call the case beside its verdict.
    pub fn label(&self) -> &str {
        self.subject.as_ref().unwrap_or(&self.name)
    }

    fn element(&self) -> Option<&'static str> {
        match self.status {
            None => Some("skipped"),
            Some(Status::Passed) => None,
            Some(Status::Inconclusive) => Some("error"),
            Some(Status::Violated | Status::Failed) => Some("failure"),
        }
    }
}

impl Suite {
    pub(super) fn new(name: &str, cases: Vec<TestCase>) -> Suite {
        Suite { name: name.into(), cases, properties: Vec::new(), output: String::new() }
    }

    /// Adds what has no verdict. If that alone makes the `status` inconclusive, it is an error.
    pub(super) fn with_omissions(mut self, omissions: &[Omission], status: Status) -> Suite {
        let is_the_cause = status == Status::Inconclusive && self.count("error") == 0;
        self.cases.extend(omissions.iter().map(|omission| match omission.excuse {
            Excuse::Design if is_the_cause => TestCase { status: Some(status), ..TestCase::omitted(omission) },
            _ => TestCase::omitted(omission),
        }));
        self
    }

    pub fn xml(&self) -> String {
        document(&[self])
    }

    fn count(&self, element: &str) -> usize {
        self.cases.iter().filter(|case| case.element() == Some(element)).count()
    }

    fn element(&self) -> String {
        let suite = escaped(&self.name);
        let totals = totals(&[self]);
        let skipped = self.count("skipped");
        let mut out = String::new();
        // The schema of Jenkins' xUnit allows `skipped` only on a single suite.
        let _ = writeln!(out, "  <testsuite name=\"{suite}\" {totals} skipped=\"{skipped}\">\n    <properties>");
        for (name, value) in [&("program".into(), program())].into_iter().chain(&self.properties) {
            let _ = writeln!(out, r#"      <property name="{}" value="{}"/>"#, escaped(name), escaped(value));
        }
        out.push_str("    </properties>\n");
        for case in &self.cases {
            let _ = write!(out, r#"    <testcase classname="{suite}" name="{}" time="0""#, escaped(&case.name));
            let message = escaped(case.text.lines().next().unwrap_or(""));
            let text = escaped(&case.text);
            let body = match case.element() {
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

pub(super) fn document(suites: &[&Suite]) -> String {
    let root = format!(r#"<testsuites {} name="{}">"#, totals(suites), program());
    let elements: String = suites.iter().map(|suite| suite.element()).collect();
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{root}\n{elements}</testsuites>\n")
}

fn totals(suites: &[&Suite]) -> String {
    let case_count: usize = suites.iter().map(|suite| suite.cases.len()).sum();
    let [failures, errors] =
        ["failure", "error"].map(|kind| suites.iter().map(|suite| suite.count(kind)).sum::<usize>());
    format!(r#"tests="{case_count}" failures="{failures}" errors="{errors}" time="0""#)
}
