//! Handles the `regression` field, which marks a generated test and limits what it inherits from its base scenario.

pub(crate) mod groups;
pub(crate) mod overrides;
mod requests;

use serde_json::{Value as Json, json};
use xxhash_rust::xxh3::xxh3_128;

use crate::decode::Decode;
use crate::name_table::NameTable;
use crate::spec::{Digest, Spec};

pub const FIELD: &str = "regression";

/// The fields that describe the system under test. All others describe the base's own experiment.
pub(crate) const INHERITED_FIELDS: [&str; 7] =
    ["version", "store", "cluster", "network", "addresses", "untested", "accept"];

/// The `network` fields that a test with its own `within_region` does not inherit, since they would change its timing.
pub(crate) const DELAY_FIELDS: [&str; 6] =
    ["within_region", "within_rack", "between_regions", "round_trips", "client", "links"];

/// Returns the fields that a regression test inherits from `base`. `target` is the complete scenario that the test
/// should produce once it is merged with `base`.
pub fn inherited_fields(base: &Json, target: &Json) -> Json {
    let mut fields = base.as_object().cloned().unwrap_or_default();
    fields.retain(|name, _| INHERITED_FIELDS.contains(&name.as_str()));

    let delay = &target["network"]["within_region"];
    let has_own_delays = !delay.is_null() && *delay != base["network"]["within_region"];
    if has_own_delays && let Some(Json::Object(network)) = fields.get_mut("network") {
        network.retain(|name, _| !DELAY_FIELDS.contains(&name.as_str()));
    }
    fields.into()
}

impl Spec {
    /// Hashes the member nodes and the settings that place them on the ring. The result is stored in users' tests.
    pub fn ring_digest(&self) -> Digest {
        let mut parts = vec![self.cluster.ring.encode(), self.cluster.placement.encode()];
        for node in NameTable::of(self).nodes.iter().filter(|node| node.member) {
            parts.push(json!([node.name, node.region, node.rack, node.capacity]));
        }
        Digest(xxh3_128(Json::from(parts).to_string().as_bytes()))
    }

    /// Returns whether this is a regression test that needs a different ring to reproduce its failure.
    pub fn requires_different_ring(&self) -> bool {
        let required_ring = self.regression.as_ref().and_then(|test| test.ring);
        required_ring.is_some_and(|digest| digest != self.ring_digest())
    }
}
