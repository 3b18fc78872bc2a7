//! How result files store the types of the core.

use serde_json::json;

use crate::check::Verdict;
use crate::check::expectation::BoundKind;
use crate::cluster::critical_path::Component;
use crate::encoding::{Encoded, Json, SchemaMismatch, keyed};
use crate::measure::metrics::Unit;
use crate::measure::sync::SyncState;
use crate::protocol::config::Quorum;

impl Encoded for Verdict {
    const HAS_NULL: bool = true;

    fn encode(&self) -> Json {
        match self {
            Verdict::Held => true.into(),
            Verdict::Broken => false.into(),
            Verdict::NotJudged => Json::Null,
        }
    }

    fn decode(json: &Json) -> Result<Verdict, SchemaMismatch> {
        Ok(match Option::decode(json)? {
            Some(true) => Verdict::Held,
            Some(false) => Verdict::Broken,
            None => Verdict::NotJudged,
        })
    }

    fn schema() -> Json {
        json!({ "type": ["boolean", "null"] })
    }
}

const UNITS: [Unit; 7] =
    [Unit::Count, Unit::Fraction, Unit::Ms, Unit::Bytes, Unit::PerSecond, Unit::PerOp, Unit::Ratio];

keyed!(Unit, UNITS, Unit::name);
keyed!(Quorum, [Quorum::Strict, Quorum::Sloppy], quorum_key);

const fn quorum_key(quorum: Quorum) -> &'static str {
    match quorum {
        Quorum::Strict => "strict",
        Quorum::Sloppy => "sloppy",
    }
}

keyed!(Component, Component::ALL, Component::name);
keyed!(SyncState, [SyncState::CaughtUp, SyncState::CatchingUp, SyncState::Stalled], SyncState::as_str);
keyed!(
    BoundKind,
    [BoundKind::Below, BoundKind::AtMost, BoundKind::Above, BoundKind::AtLeast, BoundKind::Equals],
    BoundKind::word
);

// `Frontier::window` is the only `&'static str` in result files, so any such string is decoded as a window name.
keyed!(&'static str, ["all", "before"], std::convert::identity::<&str>);
