//! The text and the reports of a comparison.

use dynamo_sim_data::encoding::to_text;
use serde::Serialize;

use super::Changes;
use crate::ci;

impl Changes {
    /// Returns the comparison as the command line prints it, `width` columns wide, with ANSI styles.
    #[cfg(feature = "cli")]
    pub fn text(&self, width: usize) -> String {
        crate::terminal::render_comparison(self, crate::terminal::Verbosity::Summary, width)
    }

    /// Returns the comparison with all rows and replay commands, as `--details` prints it.
    #[cfg(feature = "cli")]
    pub fn details(&self, width: usize) -> String {
        crate::terminal::render_comparison(self, crate::terminal::Verbosity::Details, width)
    }

    /// Returns all fields, the status and the statement as JSON.
    pub fn json(&self) -> String {
        #[derive(Serialize)]
        struct Report<'a> {
            #[serde(flatten)]
            changes: &'a Changes,
            status: dynamo_sim_campaign::Status,
            statement: String,
        }
        to_text(&Report { changes: self, status: self.status(), statement: self.statement() })
    }

    /// Returns a Markdown report for a pull request, with the verdict first.
    pub fn markdown(&self) -> String {
        ci::changes::markdown(self)
    }

    /// Returns a JUnit XML report for CI systems, with a test case for each row.
    pub fn junit(&self) -> String {
        ci::changes::suite(self).to_xml()
    }
}
