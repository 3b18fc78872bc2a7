//! Trace lines about node events: storage, hints, failure detection and membership.

use dynamo_sim_core::cluster::{Inspector, NodeInspector};
use dynamo_sim_core::kernel::{KeyId, NodeId, OpId, Span};
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::protocol::{AdmissionEvent, AppliedBy, NodeEvent, operation_of};
use dynamo_sim_core::version::Version;
use dynamo_sim_data::narration::{format_duration, format_outcome, join_truncated};
use serde_json::{Value as Json, json};

use super::filter::{Kind, LineTags};
use super::line::Line;
use super::{EventSite, SuspicionBatch, Trace};

/// Returns the operation that created a version, or `None` for an initial value.
pub(super) fn writing_operation(version: &Version) -> Option<OpId> {
    let write = version.write();
    (write.0 >> 63 == 0).then(|| operation_of(write))
}

/// Returns the JSON keyword and the text suffix for the mechanism that applied a version.
pub(super) fn applied_by_labels(applied_by: AppliedBy) -> (&'static str, &'static str) {
    match applied_by {
        AppliedBy::Write => ("write", ""),
        AppliedBy::ReadRepair => ("read_repair", ", by read repair"),
        AppliedBy::Hint => ("hint", ", by hinted handoff"),
        AppliedBy::AntiEntropy => ("anti_entropy", ", by anti-entropy"),
        AppliedBy::Transfer => ("transfer", ", by range transfer"),
    }
}

impl Trace<'_> {
    pub(super) fn on_node_event(&mut self, site: EventSite, event: &NodeEvent, nodes: Inspector<'_>) {
        match event {
            NodeEvent::Applied { key, version, by } => self.on_applied(site, *key, version, *by, nodes),
            NodeEvent::Coordinated { op, key, version, context } => {
                self.on_coordinated(site, (*op, *key), version, context)
            }
            NodeEvent::HintStored { owner, key, version, replaced, by_read_repair } => {
                self.on_hint_stored(site, (*owner, *key), version, *replaced, *by_read_repair);
            }
            NodeEvent::HintDelivered { owner, key, redirected, .. } => {
                let action = if *redirected {
                    "delivers its hint to the current owners instead of the departed node"
                } else {
                    "delivered its hint to"
                };
                self.on_hint_ended(site, (*owner, *key), ("hint_delivered", action), ("redirected", json!(redirected)));
            }
            NodeEvent::HintDropped { owner, key, expired, .. } => {
                let (action, reason) = if *expired {
                    ("DROPS an expired hint for", "expired")
                } else {
                    ("DROPS a hint (the hint store is full) for", "full")
                };
                self.on_hint_ended(site, (*owner, *key), ("hint_dropped", action), ("why", json!(reason)));
            }
            NodeEvent::WaitsForHints { of: holders } => self.on_hint_wait(site, "waits_for_hints", holders),
            NodeEvent::WaitedForHints { without: pending } => self.on_hint_wait(site, "waited_for_hints", pending),
            NodeEvent::Suspected { peer } | NodeEvent::NotYetHeard { peer } => {
                self.on_suspicion_changed(site, *peer, true)
            }
            NodeEvent::Trusted { peer } => self.on_suspicion_changed(site, *peer, false),
            NodeEvent::Answered { op, key, outcome, .. } => {
                let tags = LineTags::new(Kind::Operations, "answered").detail(true).key(*key).op(Some(*op));
                self.emit_node_line(site, tags, |_| {
                    (
                        format!("responds to the client: {}", format_outcome(*outcome)),
                        vec![("outcome", json!(outcome.word()))],
                    )
                });
            }
            NodeEvent::Removed { key } => self.on_removed(site, *key, ("removed", "removes")),
            NodeEvent::CleanedUp { key } => self.on_removed(site, *key, ("cleaned_up", "cleans up")),
            NodeEvent::Hedged { op, key, to } => self.on_hedged(site, (*op, *key), *to),
            NodeEvent::Shed { from, op, key, expired_after, .. } => {
                self.on_shed(site, (*op, *key), *from, *expired_after)
            }
            NodeEvent::Admission { op, key, step } => self.on_admission(site, (*op, *key), *step),
            NodeEvent::DigestsDiffer { op, key } => self.on_digest_mismatch(site, *op, *key),
            NodeEvent::HintPastWindow { owner, key, .. } => {
                let action = "stores NO hint (the hint window has passed) for";
                self.on_hint_ended(site, (*owner, *key), ("hint_dropped", action), ("why", json!("window")));
            }
            NodeEvent::Reaped { key } => self.on_removed(site, *key, ("reaped", "removes the tombstone of")),
            NodeEvent::WrittenOut { key } => self.on_flushed(site, Some(*key)),
            NodeEvent::Flushed { .. } => self.on_flushed(site, None),
            NodeEvent::RepairSent { to, key, version } => self.on_repair_sent(site, *to, *key, version),
            NodeEvent::DiskFailed => self.emit_node_line(site, LineTags::new(Kind::Faults, "disk_failed"), |_| {
                ("shuts down because of a disk error".into(), Vec::new())
            }),
            NodeEvent::QuietWork(work) => self.on_trace_detail(site, *work),
            NodeEvent::CommandAnnounced { command } => self.pending_command = Some(*command),
            NodeEvent::ViewChanged => self.on_view_changed(site, nodes),
            NodeEvent::ChangeInPlace { change } => self.on_change_completed(site, *change),
            NodeEvent::RangeArrived { keys, bytes } => self.on_range_arrived(site, (*keys).into(), *bytes),
            NodeEvent::Replied { to, op, .. } if *to == site.1 => self.on_local_response(site, *op, nodes),
            // Messages and membership changes have their own lines.
            NodeEvent::HintsSent { .. }
            | NodeEvent::HandingOver { .. }
            | NodeEvent::KeysExchanged { .. }
            | NodeEvent::ExchangeOver { .. }
            | NodeEvent::KeysNamed { .. }
            | NodeEvent::PeersChosen { .. }
            | NodeEvent::RepairOver { .. }
            | NodeEvent::Ready { .. }
            | NodeEvent::Denied { .. } => {}
            // These events are not traced.
            NodeEvent::Waited { .. }
            | NodeEvent::HintNotNeeded { .. }
            | NodeEvent::Reached(_)
            | NodeEvent::Served { .. }
            | NodeEvent::Gathered { .. }
            | NodeEvent::Replied { .. }
            | NodeEvent::Counted { .. } => {}
        }
    }

    /// Reports that a coordinator which is also a replica responded to itself, without a message. For a write this is
    /// only a detail, because another line shows that it was stored.
    fn on_local_response(&mut self, site: EventSite, op: OpId, nodes: Inspector<'_>) {
        let Some((key, node)) = self.recent.read_key(op).zip(nodes.get(site.1)) else {
            let tags = LineTags::new(Kind::Messages, "own_ack").detail(true).op(Some(op));
            return self.emit_node_line(site, tags, |_| ("counts its local replica's response".into(), Vec::new()));
        };
        let tags = LineTags::new(Kind::Messages, "own_answer").key(key).op(Some(op));
        let style = self.style;
        self.emit_node_line(site, tags, |names| {
            let hints = node.hints().iter_key(key).next().map_or("", |_| ", plus its hints");
            let versions = || node.versions(key).iter().map(|version| names.export_version(version)).collect();
            // A fallback vnode's response can differ from what the node stores as an owner.
            let may_stand_in = names.config.ring.has_vnodes() && node.suspects().next().is_some();
            let qualifier = if may_stand_in { " (possibly as a stand-in); its own replica holds" } else { ":" };
            let text = format!("reads locally{qualifier} {}{hints}", names.versions(node.versions(key)));
            (text, style.json_fields(|| vec![("versions", versions())]))
        });
    }

    fn on_range_arrived(&mut self, site: EventSite, keys: u64, bytes: u64) {
        self.emit_node_line(site, LineTags::new(Kind::Membership, "range_arrived").detail(true), |_| {
            let text =
                format!("received a range: {}, {}", pluralize(keys as usize, "key"), pluralize(bytes as usize, "byte"));
            (text, vec![("keys_moved", json!(keys)), ("bytes", json!(bytes))])
        });
    }

    fn on_hedged(&mut self, site: EventSite, (op, key): (OpId, KeyId), to: NodeId) {
        self.emit_node_line(site, LineTags::new(Kind::Messages, "hedged").key(key).op(Some(op)).node(to), |names| {
            let to = names.node(to);
            (format!("speculative retry: also asks {to} for {}", names.key(key)), vec![("to", json!(to))])
        });
    }

    fn on_shed(&mut self, site: EventSite, (op, key): (OpId, KeyId), from: NodeId, expired_after: Option<Span>) {
        let event = if expired_after.is_some() { "expired_in_queue" } else { "queue_full" };
        self.emit_node_line(site, LineTags::new(Kind::Storage, event).key(key).op(Some(op)), |names| {
            let from = names.node(from);
            let key = names.key(key);
            let text = match expired_after {
                Some(Span::ZERO) => format!("drops the request from {from} for {key}: deadline exceeded"),
                Some(waited) => {
                    format!("drops the request from {from} for {key} after {} in the queue", format_duration(waited))
                }
                None => format!("refuses the request from {from} for {key}: the queue is full"),
            };
            (text, vec![("from", json!(from))])
        });
    }

    fn on_admission(&mut self, site: EventSite, (op, key): (OpId, KeyId), step: AdmissionEvent) {
        let (event, description) = match step {
            AdmissionEvent::Queued { ahead } => {
                ("awaits_admission", format!("waits for admission, with {ahead} ahead in the queue"))
            }
            AdmissionEvent::Admitted { waited } => {
                ("admitted", format!("is admitted after {}", format_duration(waited)))
            }
            AdmissionEvent::Expired { waited } => {
                ("not_admitted", format!("is refused after waiting {} for admission", format_duration(waited)))
            }
            AdmissionEvent::Stopping => ("not_admitted", "is refused: the node is shutting down".into()),
            AdmissionEvent::QueueFull => ("not_admitted", "is refused: the admission queue is full".into()),
        };
        self.emit_node_line(site, LineTags::new(Kind::Operations, event).key(key).op(Some(op)), |names| {
            (format!("the request for {} {description}", names.key(key)), Vec::new())
        });
    }

    fn on_digest_mismatch(&mut self, site: EventSite, op: OpId, key: KeyId) {
        self.emit_node_line(site, LineTags::new(Kind::Messages, "digests_differ").key(key).op(Some(op)), |names| {
            (format!("digest mismatch for {}: requests the full values", names.key(key)), Vec::new())
        });
    }

    fn on_removed(&mut self, site: EventSite, key: KeyId, (event, action): (&'static str, &str)) {
        let tags = LineTags::new(Kind::Storage, event).key(key);
        self.emit_node_line(site, tags, |names| (format!("{action} {}", names.key(key)), Vec::new()));
    }

    fn on_coordinated(&mut self, site: EventSite, (op, key): (OpId, KeyId), version: &Version, context: &[Version]) {
        let tags = LineTags::new(Kind::Storage, "coordinated").key(key).op(Some(op));
        let style = self.style;
        self.emit_node_line(site, tags, |names| {
            let name = names.key(key);
            let version_text = names.version(version);
            let replaces = names.context(context, "replaces");
            (
                format!("coordinates the write: {name} = {version_text}{replaces}"),
                style.json_fields(|| vec![("version", json!(names.export_version(version)))]),
            )
        });
    }

    fn on_flushed(&mut self, site: EventSite, key: Option<KeyId>) {
        let mut tags = LineTags::new(Kind::Storage, "flushed").detail(true);
        tags.keys.extend(key);
        self.emit_node_line(site, tags, |names| {
            let written_out = |key| format!("flushed {} from its buffer to disk", names.key(key));
            (key.map_or("flushed all its data to disk".into(), written_out), Vec::new())
        });
    }

    fn on_change_completed(&mut self, site: EventSite, change: u32) {
        let description = self.change_descriptions.get(&change).cloned().unwrap_or_else(|| format!("change {change}"));
        self.emit_node_line(site, LineTags::new(Kind::Membership, "change_in_place"), |_| {
            (format!("membership change complete: {description}"), vec![("change", json!(change))])
        });
    }

    fn on_hint_stored(
        &mut self,
        site: EventSite,
        (owner, key): (NodeId, KeyId),
        version: &Version,
        replaced: u32,
        by_read_repair: bool,
    ) {
        let op = writing_operation(version);
        if let Some(op) = op {
            self.recent.record_stored(op, site.1);
        }
        self.emit_node_line(site, LineTags::new(Kind::Hints, "hint_stored").key(key).op(op).node(owner), |names| {
            let name = names.key(key);
            let version_text = names.version(version);
            let owner = names.node(owner);
            let replaced_suffix = match replaced {
                0 => String::new(),
                replaced => format!(", replacing {}", pluralize(replaced, "older hint")),
            };
            let (source, source_suffix) =
                applied_by_labels(if by_read_repair { AppliedBy::ReadRepair } else { AppliedBy::Write });
            let fields = vec![
                ("owner", json!(owner)),
                ("version", json!(names.export_version(version))),
                ("replaced", json!(replaced)),
                ("by", json!(source)),
            ];
            (format!("stores a hint for {owner}: {name} = {version_text}{source_suffix}{replaced_suffix}"), fields)
        });
    }

    /// Reports that a hint was delivered, dropped, or not created.
    fn on_hint_ended(
        &mut self,
        site: EventSite,
        (owner, key): (NodeId, KeyId),
        (event, action): (&'static str, &str),
        field: (&'static str, Json),
    ) {
        self.emit_node_line(site, LineTags::new(Kind::Hints, event).key(key).node(owner), |names| {
            let name = names.key(key);
            let owner = names.node(owner);
            (format!("{action} {owner}: {name}"), vec![("owner", json!(owner)), field])
        });
    }

    fn on_repair_sent(&mut self, site: EventSite, to: NodeId, key: KeyId, version: &Version) {
        // A repair of another node is a message, which has its own line.
        let tags = LineTags::new(Kind::Repair, "repair_sent").detail(to != site.1).key(key).node(to);
        self.emit_node_line(site, tags.op(writing_operation(version)), |names| {
            let name = names.key(key);
            let version_text = names.version(version);
            let to = names.node(to);
            (
                format!("repairs {to}: {name} = {version_text}"),
                vec![("to", json!(to)), ("version", json!(names.export_version(version)))],
            )
        });
    }

    /// Reports that a restarted node begins or stops waiting for hints.
    fn on_hint_wait(&mut self, site: EventSite, event: &'static str, others: &[NodeId]) {
        let mut tags = LineTags::new(Kind::Hints, event);
        tags.nodes.extend(others.iter().copied());
        self.emit_node_line(site, tags, |names| {
            let others = others.iter().map(|other| names.node(*other));
            let list = join_truncated(others.clone(), ", ");
            let text = match (event, others.len()) {
                ("waits_for_hints", _) => format!("does not serve reads yet: {list} may hold hints for it"),
                (_, 0) => "serves reads again: received its hints".into(),
                _ => format!("serves reads again: timed out waiting for hints from {list}"),
            };
            (text, vec![("others", others.collect())])
        });
    }

    fn on_suspicion_changed(&mut self, site: EventSite, peer: NodeId, suspects: bool) {
        let (now, node) = site;
        let event = if suspects { "suspected" } else { "trusted" };
        let tags = LineTags::new(Kind::Detector, event).node(node).node(peer);
        if !self.is_shown(now, &tags) {
            return;
        }
        let actor = self.names.node(node);
        let peer = self.names.node(peer);
        let text = if suspects { format!("suspects {peer}") } else { format!("no longer suspects {peer}") };
        let fields = vec![("node", json!(actor)), ("peer", json!(peer))];
        if !self.merges_lines {
            self.emit_line(now, &tags, actor, None, (text, fields));
            return;
        }
        let is_same_batch = |batch: &SuspicionBatch| {
            (batch.site, batch.is_suspicion) == (site, suspects) && self.deferred_line.is_none()
        };
        if !self.suspicion_batch.as_ref().is_some_and(is_same_batch) {
            self.flush();
            let line = Line { at: now, kind: tags.kind, event, actor, op: None, text, fields };
            self.suspicion_batch = Some(SuspicionBatch { site, is_suspicion: suspects, line, peers: Vec::new() });
        }
        if let Some(batch) = &mut self.suspicion_batch {
            batch.peers.push(peer);
        }
    }

    fn on_applied(
        &mut self,
        site: EventSite,
        key: KeyId,
        version: &Version,
        applied_by: AppliedBy,
        nodes: Inspector<'_>,
    ) {
        let op = writing_operation(version);
        if let Some(op) = op {
            self.recent.record_stored(op, site.1);
        }
        let style = self.style;
        self.emit_node_line(site, LineTags::new(Kind::Storage, "applied").key(key).op(op), |names| {
            let name = names.key(key);
            let version_text = names.version(version);
            let held = nodes.get(site.1).map_or(&[][..], |node| node.versions(key));
            let concurrent: Vec<Version> = held.iter().filter(|held| *held != version).cloned().collect();
            let (source, source_suffix) = applied_by_labels(applied_by);
            let mut text = format!("stores {name} = {version_text}{source_suffix}");
            let mut fields =
                style.json_fields(|| vec![("by", json!(source)), ("version", json!(names.export_version(version)))]);
            if !concurrent.is_empty() {
                text.push_str(&format!(", concurrent with {}", names.versions(&concurrent)));
                fields.extend(style.json_fields(|| {
                    vec![("beside", concurrent.iter().map(|held| names.export_version(held)).collect())]
                }));
            }
            (text, fields)
        });
    }

    fn on_view_changed(&mut self, site: EventSite, nodes: Inspector<'_>) {
        let Some(view) = nodes.get(site.1).map(NodeInspector::view) else { return };
        let old = std::mem::replace(&mut self.views[site.1.index()], view.clone());
        if old.difference(view).theirs == 0 {
            return;
        }
        let initial_count = self.names.config.ring.initial_members.len() as u32;
        let mut new_changes = Vec::new();
        let mut announces = false;
        let mut new_members = 0;
        for number in view.numbers().filter(|number| !old.contains(*number)) {
            if number < initial_count {
                new_members += 1;
                continue;
            }
            if !self.change_descriptions.contains_key(&number) {
                // A new change: this node announces a command that it received, or its own readiness.
                let description = match self.pending_command.take() {
                    Some(command) => self.names.command(command),
                    None => format!("{} has received all its new ranges", self.names.node(site.1)),
                };
                self.change_descriptions.insert(number, description);
                announces = true;
            }
            new_changes.push(self.change_descriptions[&number].clone());
        }
        if new_members > 0 {
            new_changes.insert(0, pluralize(new_members, "member"));
        }
        self.emit_node_line(site, LineTags::new(Kind::Membership, "view_changed"), |_| {
            let action = if announces { "announces" } else { "learns" };
            (format!("{action}: {}", new_changes.join("; ")), vec![("news", json!(new_changes))])
        });
    }
}
