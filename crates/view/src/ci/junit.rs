//! Writes JUnit XML.
//!
//! A report contains a failure or an error if and only if the exit status is non-zero. An inconclusive case is
//! therefore an error, because CI systems show skipped cases as green. Reporters require the `time` attribute, which is
//! always 0 so that identical runs produce identical reports.

use dynamo_sim_campaign::StatusExt;
use dynamo_sim_core::check::Verdict;
use std::io;

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::verdicts::{Decision, Omission, OmissionKind};
use dynamo_sim_plot::escaped;
use dynamo_sim_results::program;
use quick_xml::events::attributes::Attribute;
use quick_xml::events::{BytesDecl, BytesText, Event};
use quick_xml::name::QName;
use serde::{Deserialize, Serialize};

use crate::omissions::Explanation;

#[derive(Serialize, Deserialize)]
pub struct Suite {
    pub(super) name: String,
    pub(super) cases: Vec<TestCase>,
    /// Metadata for scripts. CI systems display neither this field nor `output`.
    pub(super) properties: Vec<(String, String)>,
    pub(super) output: String,
}

#[derive(Serialize, Deserialize)]
pub(super) struct TestCase {
    pub name: String,
    /// Replaces `name` next to a verdict, which a name such as `PROPERTY holds` could contradict.
    pub subject: Option<String>,
    /// `None` for a harm, and for a property that was not tested.
    pub status: Option<Status>,
    /// The details of the case. The first line becomes the `message` attribute.
    pub text: String,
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
        match self.status.map(Status::verdict) {
            None => Some("skipped"),
            Some(Verdict::Held) => None,
            Some(Verdict::NotJudged) => Some("error"),
            Some(Verdict::Broken) => Some("failure"),
        }
    }

    fn write(&self, writer: &mut Writer, suite: &str) -> io::Result<()> {
        let attributes = [attribute("classname", suite), attribute("name", &self.name), attribute("time", "0")];
        let element = writer.create_element("testcase").with_attributes(attributes);
        if self.element_name().is_none() && self.text.is_empty() {
            element.write_empty()?;
        } else {
            element.write_inner_content(|writer| self.write_details(writer))?;
        }
        Ok(())
    }

    fn write_details(&self, writer: &mut Writer) -> io::Result<()> {
        let message = attribute("message", self.text.lines().next().unwrap_or(""));
        let element = match self.element_name() {
            None => writer.create_element("system-out"),
            Some("skipped") => {
                writer.create_element("skipped").with_attribute(message).write_empty()?.create_element("system-out")
            }
            Some(name) => writer.create_element(name).with_attribute(message),
        };
        element.write_text_content(text(&self.text))?;
        Ok(())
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

    fn write(&self, writer: &mut Writer) -> io::Result<()> {
        let element = writer.create_element("testsuite").with_attribute(attribute("name", &self.name));
        // The schema of Jenkins' xUnit plugin allows the `skipped` attribute on `<testsuite>`, but not on
        // `<testsuites>`.
        let skipped = attribute("skipped", &self.count("skipped").to_string());
        element.with_attributes(total_attributes(&[self])).with_attribute(skipped).write_inner_content(|writer| {
            writer.create_element("properties").write_inner_content(|writer| self.write_properties(writer))?;
            for case in &self.cases {
                case.write(writer, &self.name)?;
            }
            if !self.output.is_empty() {
                writer.create_element("system-out").write_text_content(text(&self.output))?;
            }
            Ok(())
        })?;
        Ok(())
    }

    fn write_properties(&self, writer: &mut Writer) -> io::Result<()> {
        for (name, value) in [&("program".into(), program())].into_iter().chain(&self.properties) {
            let attributes = [attribute("name", name), attribute("value", value)];
            writer.create_element("property").with_attributes(attributes).write_empty()?;
        }
        Ok(())
    }
}

type Writer = quick_xml::Writer<Vec<u8>>;

pub(super) fn render_document(suites: &[&Suite]) -> String {
    let mut writer = Writer::new_with_indent(Vec::new(), ' ', 2);
    write_document(&mut writer, suites).expect("writing to a Vec cannot fail");
    String::from_utf8(writer.into_inner()).expect("only text was written") + "\n"
}

fn write_document(writer: &mut Writer, suites: &[&Suite]) -> io::Result<()> {
    writer.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    let root = writer.create_element("testsuites").with_attributes(total_attributes(suites));
    root.with_attribute(attribute("name", &program()))
        .write_inner_content(|writer| suites.iter().try_for_each(|suite| suite.write(writer)))?;
    Ok(())
}

fn total_attributes(suites: &[&Suite]) -> [Attribute<'static>; 4] {
    let tests: usize = suites.iter().map(|suite| suite.cases.len()).sum();
    let [failures, errors] =
        ["failure", "error"].map(|kind| suites.iter().map(|suite| suite.count(kind)).sum::<usize>());
    [("tests", tests), ("failures", failures), ("errors", errors), ("time", 0)]
        .map(|(name, number)| attribute(name, &number.to_string()))
}

/// Escapes as figures and pages do. The library's own escaping keeps control characters, which XML cannot hold.
fn attribute(name: &'static str, value: &str) -> Attribute<'static> {
    Attribute { key: QName(name), value: escaped(value).into() }
}

fn text(content: &str) -> BytesText<'static> {
    BytesText::from_escaped(escaped(content))
}
