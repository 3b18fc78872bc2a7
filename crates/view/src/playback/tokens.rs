//! Encodes the ring's tokens and the positions of the keys for the playback page.

use dynamo_sim_core::ring::RingKind;
use dynamo_sim_data::ColumnEncoding::{Delta, Plain, SignedDelta};
use dynamo_sim_data::encode_table;
use serde_json::{Value as Json, json};

use super::encoder::RunEncoder;

impl RunEncoder<'_> {
    pub(super) fn encode_tokens(&self) -> Json {
        let Some(tokens) = &self.recording.tokens else { return json!({ "kind": "modulo" }) };
        let changes = tokens
            .changes
            .iter()
            .map(|change| [self.ticks(change.at), i64::from(change.token.0), self.lane_plus_one(change.owner)]);
        let mut json = encode_table([("at", Delta), ("token", SignedDelta), ("owner", Plain)], changes);
        json["angle"] =
            encode_table([("angle", SignedDelta)], tokens.positions().map(|position| [angle(position)]))["angle"]
                .take();
        let keys = self.keys.keys().map_while(|key| tokens.key_positions.get(key.index()));
        let keys = keys.map(|&position| [angle(position), i64::from(tokens.first_token(position).0)]);
        let mut keys = encode_table([("angle", Plain), ("first", Plain)], keys);
        json["keyAngle"] = keys["angle"].take();
        json["keyFirst"] = keys["first"].take();
        json["kind"] = json!(match self.config.ring.kind {
            _ if self.config.ring.has_vnodes() && self.config.node.per_region.is_empty() => "vnodes",
            RingKind::EqualPartitions { .. } | RingKind::Owners(_) => "partitions",
            RingKind::RandomTokensOverPartitions { .. } => "tokensOverPartitions",
            _ => "tokens",
        });
        json
    }
}

/// Converts a ring position to hundredths of a degree. The page finds a key's replicas by token number rather than by
/// angle, so rounding cannot change them.
pub(super) fn angle(position: u128) -> i64 {
    (((position >> 64) * 36_000 + (1 << 63)) >> 64) as i64
}
