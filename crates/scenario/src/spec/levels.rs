//! Per-region replication factors and consistency levels (see `docs/stores.md`).

pub(crate) use dynamo_sim_core::protocol::Level;
use dynamo_sim_core::protocol::{Count, Need, PendingReplicaPolicy, Scope};
use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, decode_word_or, object, words, words_schema, wrong};
use super::super::errors::Errors;
use crate::syntax::json::{Node, Value};
use crate::values::containers::Map;

/// The number of replicas of a key in each region.
#[derive(Clone, Debug, PartialEq)]
pub enum PerRegion {
    /// Every region has this many replicas.
    Each(u32),
    /// Replica counts by region name. Unlisted regions have no replicas.
    Named(Map<u32>),
}

impl PerRegion {
    /// Returns the replica count for each of `regions`.
    pub(crate) fn counts_for(&self, regions: &[String]) -> Vec<u32> {
        let count_in = |region: &String| match self {
            PerRegion::Each(count) => *count,
            PerRegion::Named(counts) => counts.get(region).copied().unwrap_or(0),
        };
        regions.iter().map(count_in).collect()
    }
}

impl Decode for PerRegion {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => Map::decode(node, cx).map(PerRegion::Named),
            _ => u32::decode(node, cx).map(PerRegion::Each),
        }
    }
    fn encode(&self) -> Json {
        match self {
            PerRegion::Each(count) => count.encode(),
            PerRegion::Named(counts) => counts.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [u32::schema(defs), Map::<u32>::schema(defs)] })
    }
}

object! {
    /// A replication factor for each region, as in Cassandra's `NetworkTopologyStrategy`.
    pub struct RegionalCopies {
        /// The number of replicas in every region, or a map from region name to that number.
        per_region: PerRegion,
    }
}

/// The file representation of N: a total, or per-region counts. Their sum is computed once the regions are known.
#[derive(Clone, Debug)]
pub(crate) struct ReplicationFactorRepr(pub u32, pub Option<PerRegion>);

impl PartialEq for ReplicationFactorRepr {
    fn eq(&self, other: &Self) -> bool {
        self.1 == other.1 && (self.1.is_some() || self.0 == other.0)
    }
}

impl Decode for ReplicationFactorRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => {
                RegionalCopies::decode(node, cx).map(|regional| ReplicationFactorRepr(0, Some(regional.per_region)))
            }
            _ => u32::decode(node, cx).map(|n| ReplicationFactorRepr(n, None)),
        }
    }
    fn encode(&self) -> Json {
        self.1.clone().map_or_else(|| self.0.encode(), |per_region| RegionalCopies { per_region }.encode())
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [u32::schema(defs), RegionalCopies::schema(defs)] })
    }
}

const COUNT_KEYWORDS: [(&str, Count); 2] = [("quorum", Count::Quorum), ("all", Count::All)];

impl Decode for Count {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Number(_) => u8::decode(node, cx).map(Count::Number),
            _ => decode_word_or(node, &COUNT_KEYWORDS, "a count", cx),
        }
    }
    fn encode(&self) -> Json {
        match self {
            Count::Number(count) => count.encode(),
            Count::Quorum => json!("quorum"),
            Count::All => json!("all"),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [u8::schema(defs), words_schema(&COUNT_KEYWORDS.map(|(word, _)| word))] })
    }
}

object! {
    /// A required number of responses from a set of nodes.
    spells Need {
        /// The required responses: a number, or a `"quorum"` or `"all"` of the replicas that `of` covers.
        count: Count,
        /// Which responses count: those from any node; from the coordinator's region; from each region separately; from
        /// owners but not stand-ins; or, for writes, hints as well.
        of: Scope = "any",
    }
}

/// Cassandra's named consistency levels.
pub(super) const NAMED_LEVELS: [(&str, Need); 9] = [
    ("one", Need { count: Count::Number(1), of: Scope::Any }),
    ("two", Need { count: Count::Number(2), of: Scope::Any }),
    ("three", Need { count: Count::Number(3), of: Scope::Any }),
    ("quorum", Need { count: Count::Quorum, of: Scope::Any }),
    ("all", Need { count: Count::All, of: Scope::Any }),
    ("local_one", Need { count: Count::Number(1), of: Scope::Local }),
    ("local_quorum", Need { count: Count::Quorum, of: Scope::Local }),
    ("each_quorum", Need { count: Count::Quorum, of: Scope::EachRegion }),
    ("any", Need { count: Count::Number(1), of: Scope::HintsToo }),
];

/// The file representation of a [`Need`]: a count, a level name or an object.
#[derive(Clone, Copy, Debug, PartialEq)]
struct NeedRepr(Need);

impl Decode for NeedRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let find_named =
            |text: &str| NAMED_LEVELS.iter().find(|(word, _)| word.eq_ignore_ascii_case(text)).map(|(_, need)| *need);
        let need = match &node.value {
            Value::Number(_) => Need { count: Count::Number(u8::decode(node, cx)?), of: Scope::Any },
            Value::Text(text) => find_named(text).or_else(|| decode_word_or(node, &NAMED_LEVELS, "a count", cx))?,
            Value::Map(_) => Need::decode(node, cx)?,
            _ => {
                return wrong(
                    node,
                    cx,
                    "invalid consistency level",
                    "a count, a name such as \"quorum\" or a {\"count\", \"of\"} object",
                );
            }
        };
        Some(NeedRepr(need))
    }
    fn encode(&self) -> Json {
        NAMED_LEVELS.iter().find(|(_, need)| *need == self.0).map_or_else(|| self.0.encode(), |(word, _)| json!(word))
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [u8::schema(defs), words_schema(&NAMED_LEVELS.map(|(word, _)| word)), Need::schema(defs)] })
    }
}

impl Decode for Level {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let needs = match node.value {
            Value::List(_) => Vec::<NeedRepr>::decode(node, cx)?,
            _ => vec![NeedRepr::decode(node, cx)?],
        };
        let level = Level::new(&needs.iter().map(|need| need.0).collect::<Vec<_>>());
        level.or_else(|| {
            wrong(
                node,
                cx,
                "invalid consistency level",
                &format!("a list of 1 to {} requirements", Level::MAX_REQUIREMENTS),
            )
        })
    }
    fn encode(&self) -> Json {
        match self.requirements().map(NeedRepr).collect::<Vec<_>>() {
            needs if needs.len() == 1 => needs[0].encode(),
            list => list.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        defs.define("Level", &|defs| {
            let mut cases = NeedRepr::schema(defs);
            let list = json!({ "type": "array", "items": cases, "minItems": 1, "maxItems": Level::MAX_REQUIREMENTS });
            cases["oneOf"].as_array_mut().expect("a need has several spellings").push(list);
            cases["description"] = json!(
                "A count, the name of a consistency level, a requirement, or a list of requirements that must \
                     all be met."
            );
            cases
        })
    }
}

/// The file representation of R or W: a count or a level. A level's count is computed once the replica counts are
/// known.
#[derive(Clone, Copy, Debug)]
pub(crate) struct QuorumSizeRepr<T>(pub T, pub Option<Level>);

impl<T: PartialEq> PartialEq for QuorumSizeRepr<T> {
    fn eq(&self, other: &Self) -> bool {
        self.1 == other.1 && (self.1.is_some() || self.0 == other.0)
    }
}

impl<T: Decode + Default> Decode for QuorumSizeRepr<T> {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match &node.value {
            Value::Text(text) if text.starts_with(|first: char| first.is_ascii_digit()) => {}
            Value::Text(_) | Value::Map(_) | Value::List(_) => {
                return Level::decode(node, cx).map(|level| QuorumSizeRepr(T::default(), Some(level)));
            }
            _ => {}
        }
        T::decode(node, cx).map(|count| QuorumSizeRepr(count, None))
    }
    fn absent() -> Option<Self> {
        T::absent().map(|count| QuorumSizeRepr(count, None))
    }
    fn encode(&self) -> Json {
        self.1.map_or_else(|| self.0.encode(), |level| level.encode())
    }
    fn schema(defs: &mut Definitions) -> Json {
        Level::schema(defs)
    }
}

words! {
    Scope { Any = "any", Local = "local", EachRegion = "each_region", Owners = "owners", HintsToo = "hints_too" }
    PendingReplicaPolicy { Ignore = "ignore", Add = "add" }
}
