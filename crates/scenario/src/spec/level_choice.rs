//! The `levels` field of a client group: the consistency levels from which a policy chooses for each request.

use dynamo_sim_core::protocol::ConsistencyLevel;
use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, object, words_schema, wrong};
use super::super::errors::Errors;
use super::levels::{Level, NAMED_LEVELS, QuorumSizeRepr};
use super::policy::NamedPolicy;
use crate::syntax::json::Node;

object! {
    /// Lets a policy choose the consistency level of each request.
    pub struct LevelChoice {
        /// The counts or named levels that a read may use. Default: the group's R.
        r: Option<Vec<CandidateLevel>>,
        /// The counts or named levels that a write may use. Default: the group's W.
        w: Option<Vec<CandidateLevel>>,
        /// The policy.
        by: NamedPolicy,
    }
    check check_level_lists;
}

fn check_level_lists(choice: &LevelChoice, node: &Node, cx: &mut Errors) {
    for (field, list) in [("r", &choice.r), ("w", &choice.w)] {
        let problem = match list.as_deref() {
            Some([]) => "must list at least one consistency level",
            Some(levels) if levels.len() > 255 => "must list at most 255 consistency levels",
            _ => continue,
        };
        cx.within(field, |cx| cx.error(&node.get(field).unwrap_or(node).origin, problem));
    }
}

/// A response count or consistency level that a policy may choose.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CandidateLevel(pub Option<u32>, pub Option<Level>);

/// The level that a policy sees when a level is written as a list of requirements instead of a name.
const UNNAMED_LEVEL: ConsistencyLevel = ConsistencyLevel::Named("other");

impl CandidateLevel {
    /// Returns the consistency level in the form that is passed to a policy.
    pub fn consistency_level(self) -> ConsistencyLevel {
        let named = NAMED_LEVELS.iter().find(|(_, need)| self.1 == Some(Level::single(need.count, need.of)));
        let count = if self.1.is_none() { self.0.map(ConsistencyLevel::Count) } else { None };
        count.or(named.map(|(name, _)| ConsistencyLevel::Named(name))).unwrap_or(UNNAMED_LEVEL)
    }
}

impl Decode for CandidateLevel {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let QuorumSizeRepr(count, level) = QuorumSizeRepr::decode(node, cx)?;
        let candidate =
            Some(CandidateLevel(count, level)).filter(|candidate| candidate.consistency_level() != UNNAMED_LEVEL);
        candidate.or_else(|| {
            wrong(node, cx, "unsupported consistency level for a policy", "a count or a name such as \"quorum\"")
        })
    }
    fn encode(&self) -> Json {
        QuorumSizeRepr(self.0, self.1).encode()
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [u8::schema(defs), words_schema(&NAMED_LEVELS.map(|(word, _)| word))] })
    }
}
