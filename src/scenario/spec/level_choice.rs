//! The `levels` field of a client group: the consistency levels from which a policy chooses for each request.

use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, object, words_schema, wrong};
use super::super::errors::Errors;
use super::super::json::Node;
use super::levels::{Level, NAMED, WrittenAnswers};
use super::policy::NamedPolicy;
use crate::protocol::policy::ConsistencyLevel;

object! {
    /// Lets a policy choose the consistency level of each request.
    pub struct LevelChoice {
        /// The counts or named levels that a read may use. Default: the group's R.
        r: Option<Vec<ListedLevel>>,
        /// The counts or named levels that a write may use. Default: the group's W.
        w: Option<Vec<ListedLevel>>,
        /// The policy.
        by: NamedPolicy,
    }
    check check_lists;
}

fn check_lists(choice: &LevelChoice, node: &Node, cx: &mut Errors) {
    for (field, list) in [("r", &choice.r), ("w", &choice.w)] {
        let problem = match list.as_deref() {
            Some([]) => "needs at least one level",
            Some(levels) if levels.len() > 255 => "has more than 255 levels",
            _ => continue,
        };
        cx.within(field, |cx| cx.error(&node.get(field).unwrap_or(node).origin, problem));
    }
}

/// A response count or consistency level that a policy may choose.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ListedLevel(pub Option<u32>, pub Option<Level>);

/// The level that a policy sees when a level is written as a list of requirements instead of a name.
const UNNAMED: ConsistencyLevel = ConsistencyLevel::Named("other");

impl ListedLevel {
    /// Returns the consistency level in the form that is passed to a policy.
    pub fn name(self) -> ConsistencyLevel {
        let named = NAMED.iter().find(|(_, need)| self.1 == Some(Level::single(need.count, need.of)));
        let count = if self.1.is_none() { self.0.map(ConsistencyLevel::Count) } else { None };
        count.or(named.map(|(name, _)| ConsistencyLevel::Named(name))).unwrap_or(UNNAMED)
    }
}

impl Decode for ListedLevel {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let WrittenAnswers(count, level) = WrittenAnswers::decode(node, cx)?;
        let candidate = Some(ListedLevel(count, level)).filter(|candidate| candidate.name() != UNNAMED);
        candidate
            .or_else(|| wrong(node, cx, "not a level that a policy can name", "a count, or a name like \"quorum\""))
    }
    fn encode(&self) -> Json {
        WrittenAnswers(self.0, self.1).encode()
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [u8::schema(defs), words_schema(&NAMED.map(|(word, _)| word))] })
    }
}
