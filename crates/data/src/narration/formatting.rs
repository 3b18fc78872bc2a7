//! Formats values, versions, messages and faults for the lines of a trace.

use std::fmt::Write;

use dynamo_sim_core::cluster::{Action, Fault, WipeScope};
use dynamo_sim_core::kernel::{ActorId, KeyId, NodeId, SimTime, Span};
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::network::{DropReason, EndpointSet, PartitionSpec};
use dynamo_sim_core::node::{
    ExchangeMessage, GossipMessage, LeftoverMessage, Message, ReadPart, ReconciliationMessage, RelayedWrite,
    TransferMessage,
};
use dynamo_sim_core::protocol::{Admin, DiskFate, FailingAccess, GossipMode, Outcome, StampClock, Task, operation_of};
use dynamo_sim_core::version::{Scheme, Value, Version};

use super::names::{TraceFormatter, quote_if_needed};

/// The maximum number of items that a list names. Further items are only counted.
const MAX_LISTED: usize = 6;

/// Formats an instant in milliseconds, with microsecond precision.
pub fn format_instant(at: SimTime) -> String {
    format!("{}.{:03}", at.0 / 1_000_000, at.0 / 1_000 % 1_000)
}

/// Formats a trace line: the time, two cells padded to their widths, and the text.
pub fn format_trace_line(at: SimTime, cells: [(&str, usize); 2], text: &str) -> String {
    let mut line = String::with_capacity(80 + text.len());
    let _ = write!(line, "{:>7}.{:03} ms  ", at.0 / 1_000_000, at.0 / 1_000 % 1_000);
    for (cell, width) in cells {
        line.push_str(cell);
        line.extend(std::iter::repeat_n(' ', width.saturating_sub(cell.chars().count()) + 2));
    }
    line.push_str(text);
    line.truncate(line.trim_end().len());
    line
}

/// Formats a duration in milliseconds, with microsecond precision.
pub fn format_duration(span: Span) -> String {
    let ns = span.0 % 1_000_000;
    if ns == 0 {
        return format!("{} ms", span.0 / 1_000_000);
    }
    format!("{}.{:03} ms", span.0 / 1_000_000, ns / 1_000)
}

pub fn join_truncated(items: impl ExactSizeIterator<Item = String>, separator: &str) -> String {
    let count = items.len();
    let mut text = items.take(MAX_LISTED).collect::<Vec<_>>().join(separator);
    if count > MAX_LISTED {
        text.push_str(&format!("{separator}… {} more", count - MAX_LISTED));
    }
    text
}

/// Formats an operation's outcome.
pub fn format_outcome(outcome: Outcome) -> String {
    outcome.word().replace('_', " ")
}

/// Returns a human-readable label for why a message was dropped.
pub fn drop_reason_label(reason: DropReason) -> &'static str {
    match reason {
        DropReason::Chance => "random loss",
        DropReason::Cut | DropReason::Script => drop_reason_keyword(reason),
    }
}

/// Returns a machine-readable keyword for why a message was dropped.
pub fn drop_reason_keyword(reason: DropReason) -> &'static str {
    match reason {
        DropReason::Chance => "chance",
        DropReason::Cut => "cut",
        DropReason::Script => "script",
    }
}

fn is_initial(value: &Value) -> bool {
    matches!(value, Value::Blob(number) if number >> 63 == 1)
}

impl TraceFormatter<'_> {
    /// Formats a value for JSON and CSV data fields, whose spelling is stable because programs compare it.
    pub fn export_value(&self, value: &Value) -> String {
        if is_initial(value) { "first value".into() } else { self.value(value) }
    }

    /// Formats a version for JSON and CSV data fields.
    pub fn export_version(&self, version: &Version) -> String {
        format!("{} {}", self.export_value(version.value()), self.clock(version))
    }

    pub fn value(&self, value: &Value) -> String {
        let text = |number: u32| self.config.texts.get(number as usize);
        match value {
            Value::Tombstone => "deleted".into(),
            Value::Blob(_) if is_initial(value) => "initial value".into(),
            Value::Blob(number) => format!("#{number}"),
            Value::Text(number) => text(*number).map_or_else(|| format!("#{number}"), |text| quote_if_needed(text)),
            Value::Set(_) => {
                let mut list = String::with_capacity(80);
                list.push('[');
                for (nth, item) in (0..MAX_LISTED).map_while(|nth| value.nth_item(nth)).enumerate() {
                    list.push_str(if nth == 0 { "" } else { ", " });
                    match text(item) {
                        Some(text) => list.push_str(&quote_if_needed(text)),
                        None => _ = write!(list, "#{item}"),
                    }
                }
                if value.count() > MAX_LISTED {
                    let _ = write!(list, ", … {} more", value.count() - MAX_LISTED);
                }
                list + "]"
            }
            Value::Counter(_) => value.total().to_string(),
        }
    }

    /// Formats a node and its epoch: `A`, or `A'1` after it has lost its disk.
    pub fn actor(&self, actor: ActorId) -> String {
        match actor.epoch() {
            0 => self.node(actor.node()),
            epoch => format!("{}'{epoch}", self.node(actor.node())),
        }
    }

    fn timestamp(&self, version: &Version) -> String {
        let stamp = self.config.timestamp_of(version);
        format!("{}{}", if stamp < 0 { "-" } else { "" }, format_instant(SimTime(stamp.unsigned_abs())))
    }

    /// Formats what distinguishes a version from others of its key: a vector clock, a dot, or a timestamp and its
    /// issuer.
    pub fn version_id(&self, version: &Version) -> String {
        let dot = version.dot();
        match self.config.node.versioning.scheme {
            Scheme::VectorClock { .. } => format!("{{{}}}", self.entries(version)),
            Scheme::Dotted => format!("{}:{}", self.actor(dot.actor), dot.counter),
            Scheme::LastWriteWins => match self.config.node.versioning.stamp {
                StampClock::Lamport => format!("stamped {} by {}", version.stamp(), self.actor(dot.actor)),
                StampClock::Client if !version.is_initial() => {
                    let client = self.session(operation_of(version.write()).session());
                    format!("stamped {} by {client}", self.timestamp(version))
                }
                StampClock::Node | StampClock::Wall | StampClock::Client => {
                    format!("stamped {} by {}", self.timestamp(version), self.actor(dot.actor))
                }
            },
        }
    }

    fn entries(&self, version: &Version) -> String {
        let mut text = String::with_capacity(12 * version.clock().len());
        for entry in version.clock().entries() {
            let _ = write!(
                text,
                "{}{}: {}",
                if text.is_empty() { "" } else { ", " },
                self.actor(entry.actor),
                entry.counter
            );
        }
        text
    }

    /// Formats a version's identity, followed by its causal context if the version is dotted.
    fn clock(&self, version: &Version) -> String {
        let identity = self.version_id(version);
        match self.config.node.versioning.scheme {
            Scheme::Dotted if !version.clock().entries().is_empty() => {
                [&identity, " after {", &self.entries(version), "}"].concat()
            }
            _ => identity,
        }
    }

    /// Formats a version's value and clock.
    pub fn version(&self, version: &Version) -> String {
        [&self.value(version.value()), " ", &self.clock(version)].concat()
    }

    pub fn versions(&self, versions: &[Version]) -> String {
        if versions.is_empty() {
            return "not found".into();
        }
        join_truncated(versions.iter().map(|version| self.version(version)), " | ")
    }

    /// Formats the causal context of a write, introduced by `prefix`. Empty if there is no context, or under
    /// last-write-wins, which ignores it.
    pub fn context(&self, context: &[Version], prefix: &str) -> String {
        match (self.config.node.versioning.scheme, context) {
            (Scheme::LastWriteWins, _) => String::new(),
            (_, []) => String::new(),
            _ => {
                let clocks = context.iter().map(|version| self.clock(version));
                format!(", {prefix} {}", join_truncated(clocks, " | "))
            }
        }
    }

    fn keys(&self, keys: impl ExactSizeIterator<Item = KeyId>) -> String {
        join_truncated(keys.map(|key| self.key(key)), ", ")
    }

    fn key_and_version(&self, key: KeyId, version: &Version) -> String {
        [&self.key(key), " = ", &self.version(version)].concat()
    }

    /// Describes a message. `key` is the key of its operation, for responses that do not carry one.
    pub fn message(&self, message: &Message, key: Option<KeyId>) -> String {
        let name = |key: KeyId| self.key(key);
        let key_suffix = key.map_or(String::new(), |key| [" ", &name(key)].concat());
        match message {
            Message::Get { key, .. } => format!("get {}", name(*key)),
            Message::Put { key, put, forwarded, .. } => {
                let what = match &put.value {
                    Value::Tombstone => format!("delete {}", name(*key)),
                    value => format!("put {} = {}", name(*key), self.value(value)),
                };
                let prefix = if *forwarded == dynamo_sim_core::protocol::RequestId::NONE { "" } else { "forwards: " };
                format!("{prefix}{what}{}", self.context(&put.context, "context"))
            }
            Message::Poll { .. } => "poll for a coordinator".into(),
            Message::PollAck { busy_queue: None, .. } => "available as coordinator".into(),
            Message::PollAck { busy_queue: Some(length), .. } => format!("busy, with a queue of {length}"),
            Message::Announcement { .. } => "announces that it is up".into(),
            Message::ForwardAck { .. } => "forwarded write ack".into(),
            Message::GetReply { outcome: Outcome::Ok, siblings, .. } => {
                format!("response: {}", self.versions(siblings))
            }
            Message::PutReply { outcome: Outcome::Ok, version } => {
                let version = version.as_ref().map_or(String::new(), |version| format!(", {}", self.version(version)));
                format!("response: ok{version}")
            }
            Message::GetReply { outcome, .. } | Message::PutReply { outcome, .. } => {
                format!("response: {}", format_outcome(*outcome))
            }
            Message::Read { key, part: ReadPart::Data, .. } => format!("read request {}", name(*key)),
            Message::Read { key, part: ReadPart::Digest, .. } => format!("digest request {}", name(*key)),
            Message::Read { key, part: ReadPart::DataAfterMismatch, .. } => {
                format!("read request {}, second round", name(*key))
            }
            Message::ReadReply { siblings: Some(siblings), part: ReadPart::Digest, .. } => {
                format!("digest response{key_suffix}: hash of {}", self.versions(siblings))
            }
            Message::Relay(relay) => self.relay(relay),
            Message::Reap { key, .. } => format!("all owners have the tombstone for {}", name(*key)),
            Message::Refused(_) => "connection refused".into(),
            Message::Closed => "connection closed".into(),
            Message::ShuttingDown { .. } => "is shutting down".into(),
            Message::ReadReply { siblings: Some(siblings), .. } => {
                format!("read response{key_suffix}: {}", self.versions(siblings))
            }
            Message::ReadReply { siblings: None, .. } => format!("read response{key_suffix}: {}", self.storage_error()),
            Message::Write { key, owner, durable, version, .. } => {
                let owner = owner.map_or(String::new(), |owner| format!(", as a hint for {}", self.node(owner)));
                let durable = if *durable { ", written through to disk" } else { "" };
                format!("write request {}{owner}{durable}", self.key_and_version(*key, version))
            }
            Message::WriteAck { stored: true, .. } => format!("write ack{key_suffix}"),
            Message::WriteAck { stored: false, .. } => {
                format!("write response{key_suffix}: not stored due to a {}", self.storage_error())
            }
            Message::NotOwner { .. } => format!("redirect{key_suffix}: no longer owns this range"),
            Message::Repair { key, owner, .. } => {
                let owner = owner.map_or(String::new(), |owner| format!(", as a hint for {}", self.node(owner)));
                format!("read repair {} = {}{owner}", name(*key), self.versions(message.repaired()))
            }
            Message::RepairAck { .. } => format!("read repair ack{key_suffix}"),
            Message::Hints { hints, .. } | Message::HintsOffer { hints, .. } => {
                let verb = if matches!(message, Message::Hints { .. }) { "delivers" } else { "offers" };
                let each = hints.iter().map(|(key, version)| self.key_and_version(*key, version));
                format!("{verb} {}: {}", pluralize(hints.len(), "hint"), join_truncated(each, ", "))
            }
            Message::HintsWanted { wanted, .. } => format!("requests {}", pluralize(wanted.len(), "hint")),
            Message::HintsAck { .. } => "hints ack".into(),
            Message::HintsCall { .. } => "has restarted, requests its hints".into(),
            Message::NoHints { .. } => "no more hints to deliver".into(),
            Message::Exchange(exchange) => format!("anti-entropy: {}", self.exchange(exchange)),
            Message::Reconciliation(message) => format!("anti-entropy: {}", self.reconciliation(message)),
            Message::Transfer(transfer) => format!("transfer: {}", self.transfer(transfer)),
            Message::Gossip(gossip) => format!("gossip: {}", self.gossip(gossip)),
            Message::Probe { .. } => "probe".into(),
            Message::ProbeAck => "probe ack".into(),
            Message::InProgress { .. } => "keep-alive: still processing a batch of hints or keys".into(),
            Message::Heartbeat { .. } => "heartbeat".into(),
            Message::Counters { answers: false, .. } => "heartbeat digest".into(),
            Message::CountersAck { .. } => "sends newer heartbeats, requests those it lacks".into(),
            Message::Counters { answers: true, .. } => "requested heartbeats".into(),
        }
    }

    /// Returns the possible causes of a storage failure, since a response does not say which one applied.
    fn storage_error(&self) -> &'static str {
        if self.config.node.storage.queue.limit.is_some() { "full queue or disk error" } else { "disk error" }
    }

    fn relay(&self, relay: &RelayedWrite) -> String {
        let nodes = join_truncated(relay.recipients.iter().map(|copy| self.node(copy.node)), ", ");
        let others = if relay.recipients.len() > 1 { format!(", for {nodes}") } else { String::new() };
        format!(
            "write request {} from {}{others}",
            self.key_and_version(relay.key, &relay.version),
            self.node(relay.coordinator)
        )
    }

    pub fn exchange(&self, exchange: &ExchangeMessage) -> String {
        match exchange {
            ExchangeMessage::Roots(roots) => format!("root hashes of {}", pluralize(roots.len(), "range")),
            ExchangeMessage::Children { level, branches, .. } => {
                let nodes: usize = branches.iter().map(|branch| branch.nodes.len()).sum();
                format!("differences in {} at level {level}", pluralize(nodes, "tree node"))
            }
            ExchangeMessage::Leaves { leaves, .. } => {
                format!("differences in {}", pluralize(leaves.len(), "leaf range"))
            }
            ExchangeMessage::Keys { items, .. } => {
                let each =
                    items.iter().map(|(key, versions)| format!("{} = {}", self.key(*key), self.versions(versions)));
                format!("sends {}: {}", pluralize(items.len(), "key"), join_truncated(each, ", "))
            }
            ExchangeMessage::Taken { .. } => "ack".into(),
            ExchangeMessage::Want(keys) if keys.is_empty() => "requests the remaining keys".into(),
            ExchangeMessage::Want(keys) => format!("requests {}", self.keys(keys.iter().copied())),
            ExchangeMessage::Done => "done".into(),
        }
    }

    pub fn reconciliation(&self, message: &ReconciliationMessage) -> String {
        match message {
            ReconciliationMessage::Offer { ranges, .. } => format!("offers {}", pluralize(ranges.len(), "range")),
            ReconciliationMessage::Accept(ranges) => format!("accepts {}", pluralize(ranges.len(), "range")),
            ReconciliationMessage::Policy(message) => {
                let text = format!("policy message {}, {}", message.number(), pluralize(message.payload.len(), "byte"));
                match message.wanted.as_slice() {
                    [] => text,
                    keys => format!("{text}, requests {}", self.keys(keys.iter().copied())),
                }
            }
        }
    }

    fn transfer(&self, transfer: &TransferMessage) -> String {
        match transfer {
            TransferMessage::Offer { segments, .. } => format!("offers {}", pluralize(segments.len(), "range")),
            TransferMessage::Confirm { segments, .. } => format!("requests {}", pluralize(segments.len(), "range")),
            TransferMessage::OnTheWay { segments, .. } => {
                format!("{} in progress", pluralize(segments.len(), "range"))
            }
            TransferMessage::Batch { keys, done, .. } => {
                let completed = if done.is_empty() {
                    String::new()
                } else {
                    format!(", completing {}", pluralize(done.len(), "range"))
                };
                format!("sends {}{completed}", pluralize(keys.len(), "key"))
            }
            TransferMessage::Ack { .. } => "ack".into(),
            TransferMessage::Leftover(LeftoverMessage::Show { keys, .. }) => {
                format!("offers {}", pluralize(keys.len(), "leftover key"))
            }
            TransferMessage::Leftover(LeftoverMessage::Want { keys, .. }) if keys.is_empty() => {
                "has all offered keys".into()
            }
            TransferMessage::Leftover(LeftoverMessage::Want { keys, .. }) => {
                format!("requests {}", pluralize(keys.len(), "key"))
            }
            TransferMessage::Leftover(LeftoverMessage::Give { keys, .. }) => {
                format!("sends {}", pluralize(keys.len(), "requested key"))
            }
        }
    }

    fn gossip(&self, gossip: &GossipMessage) -> String {
        match gossip {
            GossipMessage::Tell { mode: GossipMode::PushPull, .. } => "sends its view (push-pull)".into(),
            GossipMessage::Tell { mode: GossipMode::Push, .. } => "sends its view (push)".into(),
            GossipMessage::Tell { mode: GossipMode::Pull, .. } => "requests the peer's view (pull)".into(),
            GossipMessage::Answer { .. } => "replies with its view".into(),
            GossipMessage::Rumours { rumours, .. } => format!("sends {}", pluralize(rumours.len(), "liveness update")),
        }
    }

    pub fn command(&self, command: Admin) -> String {
        match command {
            Admin::Join(node) => format!("{} joins", self.node(node)),
            Admin::Leave(node) => format!("{} leaves", self.node(node)),
            Admin::Replace { old, new } => {
                format!("{} replaces {}", self.node(new), self.node(old))
            }
        }
    }

    /// Describes a script step. Empty for an operation, which has its own trace lines.
    pub fn action(&self, action: &Action) -> String {
        match action {
            Action::Operation(_) => String::new(),
            Action::Inspect(_) => "inspects the state".into(),
            Action::Fault(fault) => self.fault(fault),
            Action::Cleanup(nodes) => format!("cleanup of {}", self.nodes(nodes)),
            Action::Repair { nodes, with: None } => format!("repair of {}", self.nodes(nodes)),
            Action::Repair { nodes, with: Some(with) } => {
                format!("repair of {} with {}", self.nodes(nodes), self.nodes(with))
            }
            Action::Replicate { n, .. } => format!("sets N to {n}"),
            Action::Restart(nodes) => format!("restarts {}", self.nodes(nodes)),
            Action::Admin { command, options, .. } if options.prefers_leaver => self.command(*command),
            Action::Admin { command, via, .. } => {
                format!("{}, command sent to {}", self.command(*command), self.node(*via))
            }
            Action::Run { task, node, with } => {
                let task = match task {
                    Task::Gossip => "gossips",
                    Task::AntiEntropy => "starts anti-entropy",
                    Task::Hints => "scans its hints",
                };
                let with = with.map_or(String::new(), |with| format!(" with {}", self.node(with)));
                format!("{} {task}{with}", self.node(*node))
            }
        }
    }

    fn fault(&self, fault: &Fault) -> String {
        let node_list = |nodes: &[NodeId]| join_truncated(nodes.iter().map(|node| self.node(*node)), ", ");
        match fault {
            Fault::Crash { nodes, disk, announced, silent } => {
                let disk = match disk {
                    DiskFate::Kept => "",
                    DiskFate::TailLost => ", unflushed writes lost",
                    DiskFate::Lost => ", disk lost",
                };
                let what = if *announced {
                    "shutdown"
                } else if *silent {
                    "power failure"
                } else {
                    "crash"
                };
                format!("{what} of {}{disk}", node_list(nodes))
            }
            Fault::Wipe { nodes, what } => {
                let what = match what {
                    WipeScope::Keys(keys) => self.keys(keys.iter().copied()),
                    WipeScope::Fraction(share) => format!("{}% of the keys", share * 100.0),
                    WipeScope::All => "all data".into(),
                };
                format!("{} {} {what}", node_list(nodes), if nodes.len() == 1 { "loses" } else { "lose" })
            }
            Fault::Pause { nodes } => format!("pause of {}", node_list(nodes)),
            Fault::Slow { nodes, storage, network } => {
                format!("{} slow{}{}", node_list(nodes), slowdown("storage", *storage), slowdown("network", *network))
            }
            Fault::DiskError { nodes, on, chance } => {
                let on = match on {
                    FailingAccess::Read => "reads",
                    FailingAccess::Write => "writes",
                    FailingAccess::Both => "reads and writes",
                };
                format!(
                    "disk errors on {}: {}% of {on} fail",
                    node_list(nodes),
                    dynamo_sim_core::measure::humanize::round_significant(chance * 100.0, 10)
                )
            }
            Fault::Skew { nodes, clients, by } => {
                let groups: Vec<&String> =
                    self.config.groups.iter().map(|group| &group.name).chain(&self.config.scripted).collect();
                let clients = clients.iter().map(|group| groups[group.index()].clone());
                let targets: Vec<String> = nodes.iter().map(|node| self.node(*node)).chain(clients).collect();
                let ahead = if *by < 0 { "behind" } else { "ahead" };
                format!(
                    "clock of {} is {} {ahead}",
                    join_truncated(targets.into_iter(), ", "),
                    format_duration(Span(by.unsigned_abs()))
                )
            }
            Fault::Cut(cuts) => {
                let each = cuts.iter().map(|cut| format!("cut {}", self.cut_endpoints(cut)));
                join_truncated(each, " and ")
            }
            Fault::Link { ends, degrade } => {
                // Rounding removes the binary error of the product, as in 28.000000000000004.
                let percent = |fraction: f64| (fraction * 1e12).round() / 1e10;
                let mut effects = Vec::new();
                if degrade.loss > 0.0 {
                    effects.push(format!("loses {}%", percent(degrade.loss)));
                }
                if degrade.duplicate > 0.0 {
                    effects.push(format!("duplicates {}%", percent(degrade.duplicate)));
                }
                if degrade.slower != 1.0 {
                    effects.push(format!("{} times slower", degrade.slower));
                }
                let effects = if effects.is_empty() { "slower".into() } else { effects.join(", ") };
                format!("link {}: {effects}", self.cut_endpoints(ends))
            }
            Fault::Load(load) => {
                let percent = dynamo_sim_core::measure::humanize::round_significant(load.hot_key_fraction * 100.0, 10);
                let hot_key = if percent > 0.0 { format!(", with {percent}% on one key") } else { String::new() };
                format!("load multiplied by {}{hot_key}", load.factor)
            }
        }
    }

    fn cut_endpoints(&self, cut: &PartitionSpec) -> String {
        match cut {
            PartitionSpec::Between(sets) => {
                let sets = sets.iter().map(|set| self.set(set)).collect::<Vec<_>>();
                format!("between {}", sets.join(" | "))
            }
            PartitionSpec::OneWay { from, to } => format!("from {} to {}", self.set(from), self.set(to)),
        }
    }

    fn set(&self, set: &EndpointSet) -> String {
        let groups: Vec<&str> = super::names::group_names(self.config).collect();
        let regions = set.regions.iter().filter_map(|region| self.config.region_names.get(*region as usize).cloned());
        let clients = set.groups.iter().filter_map(|group| groups.get(group.index()).map(|name| name.to_string()));
        let nodes = set.nodes.iter().map(|node| self.node(*node));
        let all: Vec<String> = regions.chain(nodes).chain(clients).collect();
        join_truncated(all.into_iter(), ", ")
    }
}

fn slowdown(what: &str, times: f64) -> String {
    match times {
        1.0 => String::new(),
        times => format!(", {what} {times} times slower"),
    }
}
