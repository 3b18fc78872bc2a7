//! Trace lines about internal work of a node that metrics count but that sends no message of its own, such as a skipped
//! anti-entropy round. They are shown only if the filter's `all` is set.

use dynamo_sim_core::protocol::TraceDetail;
use serde_json::json;

use super::filter::{Kind, LineTags};
use super::{EventSite, Trace};

impl Trace<'_> {
    pub(super) fn on_trace_detail(&mut self, site: EventSite, work: TraceDetail) {
        match work {
            TraceDetail::StandInAsked { op, key, stand_in, owner, is_write } => {
                let tags = LineTags::new(Kind::Messages, "stand_in_asked").key(key).op(Some(op)).node(stand_in);
                self.emit_node_line(site, tags.detail(true), |names| {
                    let stand_in = names.node(stand_in);
                    let owner = names.node(owner);
                    let operation = if is_write { "put" } else { "get" };
                    let fields =
                        vec![("to", json!(stand_in)), ("owner", json!(owner)), ("operation", json!(operation))];
                    (format!("contacts {stand_in} as a stand-in for {owner}"), fields)
                });
            }
            TraceDetail::RoundSkipped => {
                let tags = LineTags::new(Kind::Background, "round_skipped");
                self.emit_node_line(site, tags.detail(true), |_| ("anti-entropy: skips a round".into(), Vec::new()));
            }
            TraceDetail::HashesCompared { with, hashes } => {
                let tags = LineTags::new(Kind::Background, "hashes_compared").node(with);
                self.emit_node_line(site, tags.detail(true), |names| {
                    let peer = names.node(with);
                    let fields = vec![("peer", json!(peer)), ("hashes", json!(hashes))];
                    let noun = if hashes == 1 { "hash" } else { "hashes" };
                    (format!("anti-entropy: compares {hashes} {noun} with {peer}"), fields)
                });
            }
            TraceDetail::KeyAlreadyInSync { key } => {
                let tags = LineTags::new(Kind::Background, "key_was_equal").key(key);
                self.emit_node_line(site, tags.detail(true), |names| {
                    (format!("anti-entropy: already has these versions of {}", names.key(key)), Vec::new())
                });
            }
        }
    }
}
