//! The time windows that the outcome table distinguishes.

use dynamo_sim_core::check::QueryFilter;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Window {
    #[serde(rename = "all")]
    Whole,
    Before,
    During,
    After,
    /// `During` and `After` combined. Stored only under the `phases` key of a summary.
    #[serde(skip_deserializing)]
    #[schemars(skip)]
    FromFault,
}

impl Window {
    pub const PHASES: [Window; 3] = [Window::Before, Window::During, Window::After];

    pub const fn key(self) -> &'static str {
        match self {
            Window::Whole => "all",
            Window::Before => "before",
            Window::During => "during",
            Window::After => "after",
            Window::FromFault => "from_fault",
        }
    }

    /// Returns the query filter for this window and these clients.
    pub fn to_filter(self, clients: &str) -> QueryFilter {
        let window = if self != Window::Whole { Some(self.key().into()) } else { None };
        let client = if clients != super::ALL_CLIENTS { Some(clients.into()) } else { None };
        QueryFilter { window, client, ..QueryFilter::default() }
    }
}
