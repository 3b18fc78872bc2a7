//! What results record about a user's own metrics. The functions themselves stay with the API, so that stored results
//! need none.

use std::collections::BTreeMap;

use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Direction, Metric, MetricValue, UserName};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The declaration of each metric, by its name without `user.`.
pub type UserMetrics = BTreeMap<String, UserMetricDeclaration>;

/// A user's metric without its function.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct UserMetricDeclaration {
    /// The hash of the function's code.
    pub code: String,
    /// Missing if neither direction is better.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub better: Option<Better>,
}

/// The direction in which a metric improves.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Better {
    Lower,
    Higher,
}

impl UserMetricDeclaration {
    pub fn direction(&self) -> Direction {
        match self.better {
            Some(Better::Lower) => Direction::HigherIsWorse,
            Some(Better::Higher) => Direction::LowerIsWorse,
            None => Direction::Descriptive,
        }
    }
}

/// Returns the query for a declared metric, or `None` if its name is invalid.
pub fn user_query(name: &str) -> Option<Query> {
    Some(Query { metric: Metric::User(UserName::new(name)?), narrow: QueryFilter::default() })
}

/// The value of a user's metric in one run.
#[derive(Clone, PartialEq, Debug)]
pub struct UserReading {
    pub query: Query,
    pub value: MetricValue,
    /// The denominator, if the value is a ratio.
    pub weight: Option<f64>,
}
