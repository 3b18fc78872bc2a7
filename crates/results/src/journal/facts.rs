//! Encodes the value of a fact in a journal line. A fact is something other than a metric that a verdict needs to know
//! about a run, such as whether its queues kept growing. The journal's first line names the facts.

use dynamo_sim_campaign::runs::{Backlog, Fact, FactValue, LateWrite, LimitOpportunity, Need};
use dynamo_sim_core::check::Opportunities;
use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::measure::MetricValue;
use dynamo_sim_data::{Packer, Unpacker};
use serde_json::{Value as Json, json};

/// The values that are stored as keywords.
const KEYWORDS: [(FactValue, &str); 7] = [
    (FactValue::Absent, "absent"),
    (FactValue::NotStored, "not_stored"),
    (FactValue::LateWrite(LateWrite::None), "no_late_write"),
    (FactValue::LateWrite(LateWrite::Some), "late_write"),
    (FactValue::LateWrite(LateWrite::WithVectorClocks), "late_write_with_vector_clocks"),
    (FactValue::Backlog(Backlog::ClosedLoop), "closed_clients"),
    (FactValue::Backlog(Backlog::Unknown), "unknown_backlog"),
];

pub(super) fn encode(value: &FactValue) -> Json {
    match *value {
        FactValue::Opportunities(opportunities) => opportunities.to_bits().into(),
        FactValue::Backlog(Backlog::Grew(requests)) => pack_value(MetricValue::Number(requests)),
        FactValue::IsImprecise(is_rough) => is_rough.into(),
        FactValue::ValueForBound(value) => pack_value(value),
        FactValue::Reads(count) | FactValue::Ceiling(count) => count.into(),
        FactValue::Doubts(doubts) => doubts.iter().map(NoticeKind::name).collect(),
        FactValue::LimitOpportunity(LimitOpportunity::Given) => true.into(),
        FactValue::LimitOpportunity(LimitOpportunity::Prevented(need)) => json!({ "prevented": need.key() }),
        FactValue::LimitOpportunity(LimitOpportunity::Missing(need)) => json!({ "missing": need.key() }),
        FactValue::LateWrite(_) | FactValue::Backlog(_) | FactValue::Absent | FactValue::NotStored => {
            KEYWORDS.iter().find(|(known, _)| known == value).map(|(_, word)| *word).into()
        }
    }
}

/// Packs a value to keep every bit of a float, and wraps it in an array to distinguish it from a keyword.
fn pack_value(value: MetricValue) -> Json {
    let mut packer = Packer::default();
    packer.write_value(value);
    json!([packer.finish()])
}

/// Returns `None` if `json` is not a valid value for `fact`.
pub(super) fn decode(fact: &Fact, json: &Json) -> Option<FactValue> {
    let packed = || Unpacker::new(json[0].as_str()?).read_value();
    Some(match fact {
        _ if json.is_string() => KEYWORDS.iter().find(|(_, word)| json == word)?.0,
        Fact::Opportunities => FactValue::Opportunities(Opportunities::from_bits(json.as_u64()?.try_into().ok()?)),
        Fact::Backlog => FactValue::Backlog(Backlog::Grew(packed()?.number()?)),
        Fact::IsImprecise(_) => FactValue::IsImprecise(json.as_bool()?),
        Fact::ValueForBound(_) => FactValue::ValueForBound(packed()?),
        Fact::Reads(_) => FactValue::Reads(json.as_u64()?),
        Fact::Ceiling(_) => FactValue::Ceiling(json.as_u64()?),
        Fact::Doubts(_) => {
            let kinds = json.as_array()?.iter().map(|name| NoticeKind::from_name(name.as_str()?));
            FactValue::Doubts(kinds.collect::<Option<_>>()?)
        }
        Fact::LimitOpportunity(_) => {
            let need = |field: &str| Need::ALL.into_iter().find(|need| json[field] == need.key());
            let lack =
                need("prevented").map(LimitOpportunity::Prevented).or(need("missing").map(LimitOpportunity::Missing));
            FactValue::LimitOpportunity(if *json == true { LimitOpportunity::Given } else { lack? })
        }
        Fact::LateWrite => return None,
    })
}
