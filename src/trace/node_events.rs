//! Lines about node events: storage, hints, suspicions, membership.

use serde_json::{Value as Json, json};

use super::filter::{Kind, LineTags};
use super::line::Line;
use super::{At, SuspicionBatch, Trace};
use crate::cluster::inspector::{Inspected, Inspector};
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::time::Span;
use crate::measure::humanize::pluralize;
use crate::protocol::node_event::{AdmissionEvent, AppliedBy, NodeEvent};
use crate::protocol::operation::operation_of;
use crate::version::Version;
use dynamo_sim_data::narration::formatting::{format_duration, format_outcome, join_truncated};

/// The operation that made a version; `None` for an initial value.
pub(super) fn op_of(version: &Version) -> Option<OpId> {
    let write = version.write();
    (write.0 >> 63 == 0).then(|| operation_of(write))
}

fn by(by: AppliedBy) -> (&'static str, &'static str) {
    match by {
        AppliedBy::Write => ("write", ""),
        AppliedBy::ReadRepair => ("read_repair", ", by read repair"),
        AppliedBy::Hint => ("hint", ", by hinted handoff"),
        AppliedBy::AntiEntropy => ("anti_entropy", ", by anti-entropy"),
        AppliedBy::Transfer => ("transfer", ", by range transfer"),
    }
}

impl Trace<'_> {
    pub(super) fn on_node_event(&mut self, at: At, event: &NodeEvent, nodes: Inspector<'_>) {
        match event {
            NodeEvent::Applied { key, version, by } => self.on_applied(at, *key, version, *by, nodes),
            NodeEvent::Coordinated { op, key, version, context } => {
                self.on_coordinated(at, (*op, *key), version, context)
            }
            NodeEvent::HintStored { owner, key, version, replaced, by_read_repair } => {
                self.on_hint_stored(at, (*owner, *key), version, *replaced, *by_read_repair);
            }
            NodeEvent::HintDelivered { owner, key, redirected, .. } => {
                let how = if *redirected {
                    "delivers its hint to the current owners instead of"
                } else {
                    "has delivered its hint to"
                };
                self.on_hint_gone(at, (*owner, *key), ("hint_delivered", how), ("redirected", json!(redirected)));
            }
            NodeEvent::HintDropped { owner, key, expired, .. } => {
                let (how, why) = if *expired {
                    ("DROPS an expired hint for", "expired")
                } else {
                    ("DROPS a hint (the hint store is full) for", "full")
                };
                self.on_hint_gone(at, (*owner, *key), ("hint_dropped", how), ("why", json!(why)));
            }
            NodeEvent::WaitsForHints { of } => self.on_recovery(at, "waits_for_hints", of),
            NodeEvent::WaitedForHints { without } => self.on_recovery(at, "waited_for_hints", without),
            NodeEvent::Suspected { peer } | NodeEvent::NotYetHeard { peer } => self.on_detector(at, *peer, true),
            NodeEvent::Trusted { peer } => self.on_detector(at, *peer, false),
            NodeEvent::Answered { op, key, outcome: how, .. } => {
                let about = LineTags::new(Kind::Operations, "answered").detail(true).key(*key).op(Some(*op));
                self.emit_node_line(at, about, |_| {
                    (format!("responds to the client: {}", format_outcome(*how)), vec![("outcome", json!(how.word()))])
                });
            }
            NodeEvent::Removed { key } => self.on_removed(at, *key, ("removed", "removes")),
            NodeEvent::CleanedUp { key } => self.on_removed(at, *key, ("cleaned_up", "cleans up")),
            NodeEvent::Hedged { op, key, to } => self.on_hedged(at, (*op, *key), *to),
            NodeEvent::Shed { from, op, key, expired_after, .. } => {
                self.on_shed(at, (*op, *key), *from, *expired_after)
            }
            NodeEvent::Admission { op, key, step } => self.on_admission(at, (*op, *key), *step),
            NodeEvent::DigestsDiffer { op, key } => self.on_digests_differ(at, *op, *key),
            NodeEvent::HintPastWindow { owner, key, .. } => {
                let how = "makes NO hint, because the window has passed, for";
                self.on_hint_gone(at, (*owner, *key), ("hint_dropped", how), ("why", json!("window")));
            }
            NodeEvent::Reaped { key } => self.on_removed(at, *key, ("reaped", "removes the tombstone of")),
            NodeEvent::WrittenOut { key } => self.on_flushed(at, Some(*key)),
            NodeEvent::Flushed { .. } => self.on_flushed(at, None),
            NodeEvent::RepairSent { to, key, version } => self.on_repair(at, *to, *key, version),
            NodeEvent::DiskFailed => self.emit_node_line(at, LineTags::new(Kind::Faults, "disk_failed"), |_| {
                ("has a disk error, for which it shuts down".into(), Vec::new())
            }),
            NodeEvent::QuietWork(work) => self.on_quiet_work(at, *work),
            NodeEvent::CommandAnnounced { command } => self.command = Some(*command),
            NodeEvent::ViewChanged => self.on_view(at, nodes),
            NodeEvent::ChangeInPlace { change } => self.on_change_in_place(at, *change),
            NodeEvent::RangeArrived { keys, bytes } => self.on_range_arrived(at, (*keys).into(), *bytes),
            NodeEvent::Replied { to, op, .. } if *to == at.1 => self.on_own_answer(at, *op, nodes),
            // Messages and membership changes have their own lines.
            NodeEvent::HintsSent { .. }
            | NodeEvent::HandingOver { .. }
            | NodeEvent::KeysExchanged { .. }
            | NodeEvent::ExchangeOver { .. }
            | NodeEvent::RepairOver { .. }
            | NodeEvent::Ready { .. }
            | NodeEvent::Denied { .. } => {}
            // The trace is not interested in these.
            NodeEvent::Waited { .. }
            | NodeEvent::Reached(_)
            | NodeEvent::Served { .. }
            | NodeEvent::Gathered { .. }
            | NodeEvent::Replied { .. }
            | NodeEvent::Counted { .. } => {}
        }
    }

    /// A coordinator that is a replica answers itself without a message. For a write that is a detail, since another
    /// line says that it is stored.
    fn on_own_answer(&mut self, at: At, op: OpId, nodes: Inspector<'_>) {
        let Some((key, node)) = self.recent.key_of_read(op).zip(nodes.get(at.1)) else {
            let about = LineTags::new(Kind::Messages, "own_ack").detail(true).op(Some(op));
            return self.emit_node_line(at, about, |_| ("counts its own copy".into(), Vec::new()));
        };
        let about = LineTags::new(Kind::Messages, "own_answer").key(key).op(Some(op));
        let style = self.style;
        self.emit_node_line(at, about, |names| {
            let hints = node.hints().iter_key(key).next().map_or("", |_| ", and its hints");
            let versions = || node.versions(key).iter().map(|version| names.export_version(version)).collect();
            // The answer of a fallback vnode is not what the node has as an owner.
            let may_stand_in = names.config.ring.has_vnodes() && node.suspects().next().is_some();
            let how = if may_stand_in { " from one of its vnodes; as an owner it has" } else { ":" };
            let text = format!("answers itself{how} {}{hints}", names.versions(node.versions(key)));
            (text, style.fields(|| vec![("versions", versions())]))
        });
    }

    fn on_range_arrived(&mut self, at: At, keys: u64, bytes: u64) {
        self.emit_node_line(at, LineTags::new(Kind::Membership, "range_arrived").detail(true), |_| {
            let text = format!(
                "has received a range: {}, {}",
                pluralize(keys as usize, "key"),
                pluralize(bytes as usize, "byte")
            );
            (text, vec![("keys_moved", json!(keys)), ("bytes", json!(bytes))])
        });
    }

    fn on_hedged(&mut self, at: At, (op, key): (OpId, KeyId), to: NodeId) {
        self.emit_node_line(at, LineTags::new(Kind::Messages, "hedged").key(key).op(Some(op)).node(to), |names| {
            let to = names.node(to);
            (format!("speculative retry: also asks {to} for {}", names.key(key)), vec![("to", json!(to))])
        });
    }

    fn on_shed(&mut self, at: At, (op, key): (OpId, KeyId), from: NodeId, expired_after: Option<Span>) {
        let event = if expired_after.is_some() { "expired_in_queue" } else { "queue_full" };
        self.emit_node_line(at, LineTags::new(Kind::Storage, event).key(key).op(Some(op)), |names| {
            let from = names.node(from);
            let key = names.key(key);
            let text = match expired_after {
                Some(Span::ZERO) => format!("drops the request of {from} for {key}: its deadline has passed"),
                Some(waited) => {
                    format!("drops the request of {from} for {key} after {} in its queue", format_duration(waited))
                }
                None => format!("refuses the request of {from} for {key}: its queue is full"),
            };
            (text, vec![("from", json!(from))])
        });
    }

    fn on_admission(&mut self, at: At, (op, key): (OpId, KeyId), step: AdmissionEvent) {
        let (event, what) = match step {
            AdmissionEvent::Queued { ahead } => {
                ("awaits_admission", format!("waits for admission, with {ahead} before it"))
            }
            AdmissionEvent::Admitted { waited } => {
                ("admitted", format!("is admitted after {}", format_duration(waited)))
            }
            AdmissionEvent::Expired { waited } => {
                ("not_admitted", format!("is refused after {} without admission", format_duration(waited)))
            }
            AdmissionEvent::Stopping => ("not_admitted", "is refused: the node is shutting down".into()),
            _ => ("not_admitted", "is refused: the admission queue is full".into()),
        };
        self.emit_node_line(at, LineTags::new(Kind::Operations, event).key(key).op(Some(op)), |names| {
            (format!("the request for {} {what}", names.key(key)), Vec::new())
        });
    }

    fn on_digests_differ(&mut self, at: At, op: OpId, key: KeyId) {
        self.emit_node_line(at, LineTags::new(Kind::Messages, "digests_differ").key(key).op(Some(op)), |names| {
            (format!("the digests of {} differ: asks for the values", names.key(key)), Vec::new())
        });
    }

    fn on_removed(&mut self, at: At, key: KeyId, (event, how): (&'static str, &str)) {
        let about = LineTags::new(Kind::Storage, event).key(key);
        self.emit_node_line(at, about, |names| (format!("{how} {}", names.key(key)), Vec::new()));
    }

    fn on_coordinated(&mut self, at: At, (op, key): (OpId, KeyId), version: &Version, context: &[Version]) {
        let about = LineTags::new(Kind::Storage, "coordinated").key(key).op(Some(op));
        let style = self.style;
        self.emit_node_line(at, about, |names| {
            let name = names.key(key);
            let is = names.version(version);
            let replaces = names.context(context, "replaces");
            (
                format!("coordinates the write: {name} = {is}{replaces}"),
                style.fields(|| vec![("version", json!(names.export_version(version)))]),
            )
        });
    }

    fn on_flushed(&mut self, at: At, key: Option<KeyId>) {
        let mut about = LineTags::new(Kind::Storage, "flushed").detail(true);
        about.keys.extend(key);
        self.emit_node_line(at, about, |names| {
            let written_out = |key| format!("has written {} from its buffer to disk", names.key(key));
            (key.map_or("has flushed all its data to disk".into(), written_out), Vec::new())
        });
    }

    fn on_change_in_place(&mut self, at: At, change: u32) {
        let what = self.changes.get(&change).cloned().unwrap_or_else(|| format!("change {change}"));
        self.emit_node_line(at, LineTags::new(Kind::Membership, "change_in_place"), |_| {
            (format!("has completed: {what}"), vec![("change", json!(change))])
        });
    }

    fn on_hint_stored(
        &mut self,
        at: At,
        (owner, key): (NodeId, KeyId),
        version: &Version,
        replaced: u32,
        by_read_repair: bool,
    ) {
        let op = op_of(version);
        if let Some(op) = op {
            self.recent.stored(op, at.1);
        }
        self.emit_node_line(at, LineTags::new(Kind::Hints, "hint_stored").key(key).op(op).node(owner), |names| {
            let name = names.key(key);
            let is = names.version(version);
            let owner = names.node(owner);
            let older = match replaced {
                0 => String::new(),
                replaced => format!(", replacing {}", pluralize(replaced, "older one")),
            };
            let (source, how) = by(if by_read_repair { AppliedBy::ReadRepair } else { AppliedBy::Write });
            let fields = vec![
                ("owner", json!(owner)),
                ("version", json!(names.export_version(version))),
                ("replaced", json!(replaced)),
                ("by", json!(source)),
            ];
            (format!("stores a hint for {owner}: {name} = {is}{how}{older}"), fields)
        });
    }

    /// A stand-in has deleted a hint.
    fn on_hint_gone(
        &mut self,
        at: At,
        (owner, key): (NodeId, KeyId),
        (event, how): (&'static str, &str),
        field: (&'static str, Json),
    ) {
        self.emit_node_line(at, LineTags::new(Kind::Hints, event).key(key).node(owner), |names| {
            let name = names.key(key);
            let owner = names.node(owner);
            (format!("{how} {owner}: {name}"), vec![("owner", json!(owner)), field])
        });
    }

    fn on_repair(&mut self, at: At, to: NodeId, key: KeyId, version: &Version) {
        // A repair of another node is a message, with a line of its own.
        let about = LineTags::new(Kind::Repair, "repair_sent").detail(to != at.1).key(key).node(to);
        self.emit_node_line(at, about.op(op_of(version)), |names| {
            let name = names.key(key);
            let is = names.version(version);
            let to = names.node(to);
            (
                format!("repairs {to}: {name} = {is}"),
                vec![("to", json!(to)), ("version", json!(names.export_version(version)))],
            )
        });
    }

    /// Reports that a restarted node begins or stops waiting for hints.
    fn on_recovery(&mut self, at: At, event: &'static str, others: &[NodeId]) {
        let mut about = LineTags::new(Kind::Hints, event);
        about.nodes.extend(others.iter().copied());
        self.emit_node_line(at, about, |names| {
            let others = others.iter().map(|other| names.node(*other));
            let list = join_truncated(others.clone(), ", ");
            let text = match (event, others.len()) {
                ("waits_for_hints", _) => format!("serves no reads yet: {list} may hold hints for it"),
                (_, 0) => "serves reads again: it has received its hints".into(),
                _ => format!("serves reads again: timed out waiting for hints from {list}"),
            };
            (text, vec![("others", others.collect())])
        });
    }

    fn on_detector(&mut self, at: At, peer: NodeId, suspects: bool) {
        let (now, node) = at;
        let event = if suspects { "suspected" } else { "trusted" };
        let about = LineTags::new(Kind::Detector, event).node(node).node(peer);
        if !self.wants(now, &about) {
            return;
        }
        let who = self.names.node(node);
        let peer = self.names.node(peer);
        let text = if suspects { format!("suspects {peer}") } else { format!("trusts {peer} again") };
        let fields = vec![("node", json!(who)), ("peer", json!(peer))];
        if !self.gathers {
            self.emit_line(now, &about, who, None, (text, fields));
            return;
        }
        let is_same =
            |gathered: &SuspicionBatch| (gathered.at, gathered.suspects) == (at, suspects) && self.held.is_none();
        if !self.gathered.as_ref().is_some_and(is_same) {
            self.flush();
            let line = Line { at: now, kind: about.kind, event, who, op: None, text, fields };
            self.gathered = Some(SuspicionBatch { at, suspects, line, peers: Vec::new() });
        }
        if let Some(gathered) = &mut self.gathered {
            gathered.peers.push(peer);
        }
    }

    fn on_applied(&mut self, at: At, key: KeyId, version: &Version, applied_by: AppliedBy, nodes: Inspector<'_>) {
        let op = op_of(version);
        if let Some(op) = op {
            self.recent.stored(op, at.1);
        }
        let style = self.style;
        self.emit_node_line(at, LineTags::new(Kind::Storage, "applied").key(key).op(op), |names| {
            let name = names.key(key);
            let is = names.version(version);
            let held = nodes.get(at.1).map_or(&[][..], |node| node.versions(key));
            let beside: Vec<Version> = held.iter().filter(|held| *held != version).cloned().collect();
            let (word, how) = by(applied_by);
            let mut text = format!("stores {name} = {is}{how}");
            let mut fields =
                style.fields(|| vec![("by", json!(word)), ("version", json!(names.export_version(version)))]);
            if !beside.is_empty() {
                text.push_str(&format!(", concurrent with {}", names.versions(&beside)));
                fields.extend(
                    style.fields(|| vec![("beside", beside.iter().map(|held| names.export_version(held)).collect())]),
                );
            }
            (text, fields)
        });
    }

    fn on_view(&mut self, at: At, nodes: Inspector<'_>) {
        let Some(view) = nodes.get(at.1).map(Inspected::view) else { return };
        let old = std::mem::replace(&mut self.views[at.1.index()], view.clone());
        if old.difference(view).theirs == 0 {
            return;
        }
        let initial = self.names.config.ring.initial_members.len() as u32;
        let mut news = Vec::new();
        let mut announces = false;
        let mut members = 0;
        for number in view.numbers().filter(|number| !old.contains(*number)) {
            if number < initial {
                members += 1;
                continue;
            }
            if !self.changes.contains_key(&number) {
                // A new change: this node announces a command that it received, or its own readiness.
                let what = match self.command.take() {
                    Some(command) => self.names.command(command),
                    None => format!("{} has received all its new ranges", self.names.node(at.1)),
                };
                self.changes.insert(number, what);
                announces = true;
            }
            news.push(self.changes[&number].clone());
        }
        if members > 0 {
            news.insert(0, pluralize(members, "member"));
        }
        self.emit_node_line(at, LineTags::new(Kind::Membership, "view_changed"), |_| {
            let word = if announces { "announces" } else { "learns" };
            (format!("{word}: {}", news.join("; ")), vec![("news", json!(news))])
        });
    }
}
