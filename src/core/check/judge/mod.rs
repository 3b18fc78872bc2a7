//! The judge: an observer that knows what really happened and compares it with what clients, replicas and clocks say.
//!
//! It observes every write with the context that its client sent, every change of every replica and every answer. From
//! these it derives the true causality (`ghost`), what each session has seen (`operations`), what each replica holds
//! (`holdings`, `replicas`) and which faults are active (`conditions`); at the end it judges the final state (`ending`). It cannot
//! touch the run. Its memory does not grow with the number of operations, except for histories, which are kept on
//! request.

mod answers;
mod batches;
mod conditions;
mod ending;
mod exchanges;
mod ghost;
mod holdings;
mod items;
mod known;
mod linear;
mod names;
mod operations;
mod past;
mod per_key;
mod readiness;
mod replicas;
mod views;
mod violations;
mod vulnerable;
mod widening;

use crate::check::properties::Property;
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{Interest, Observation, Observer};
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::prefetch::RecentKeys;
use crate::kernel::time::SimTime;
use crate::measure::judged::Judged;
use crate::protocol::config::Deletes;
use crate::protocol::note::Note;
use crate::protocol::operation::Outcome;
use crate::version::Scheme;

use answers::Answers;
use batches::Batches;
use conditions::Conditions;
use exchanges::SentKeys;
use ghost::Ghost;
use holdings::Replicas;
use linear::Linear;
use operations::{Sessions, is_definite};
use readiness::Readiness;
use replicas::Divergence;
use views::KnownViews;
pub use violations::Violations;
use vulnerable::Vulnerable;
use widening::Widenings;

/// The entry at an index of a table that grows as needed.
#[inline(always)]
fn entry_of<T: Default>(table: &mut Vec<T>, index: usize) -> &mut T {
    if index >= table.len() {
        grow(table, index + 1);
    }
    &mut table[index]
}

#[cold]
fn grow<T: Default>(table: &mut Vec<T>, len: usize) {
    table.resize_with(len, T::default);
}

/// Observations that cost extra.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Wants {
    /// Every message, to check that cuts hold.
    pub messages: bool,
    /// Every answer of a replica, to check that it is counted for the right request.
    pub answers: bool,
    /// Histories of keys, to check that they are linearizable.
    pub histories: bool,
    /// Histories of keys, to measure by how much operations must be widened to make them atomic.
    pub widening: bool,
}

/// How much a judge keeps at the moment: what is over must be forgotten, or long runs would need ever more memory.
#[derive(Clone, Copy, Default, Debug)]
pub struct Kept {
    /// Writes of a key that nothing acknowledged has replaced: the most of any key.
    pub standing: usize,
    /// Chains of acknowledged writes of a key that lack durable copies: the most of any key.
    pub vulnerable: usize,
    /// Faults that are over, while such writes wait for copies.
    pub recovering: usize,
}

/// The judge of one run.
pub struct Judge<'a> {
    config: &'a RunConfig,
    /// The time of what it observes.
    now: SimTime,
    scheme: Scheme,
    /// Whether tombstones expire.
    tombstones_go: bool,
    recent_keys: Option<RecentKeys<3>>,
    ghost: Ghost,
    sessions: Sessions,
    replicas: Replicas,
    divergence: Divergence,
    vulnerable: Vulnerable,
    conditions: Conditions,
    batches: Batches,
    sent_keys: SentKeys,
    answers: Answers,
    known_views: KnownViews,
    readiness: Readiness,
    found: Violations,
    numbers: Judged,
    linear: Option<Linear>,
    widenings: Option<Widenings>,
    wants: Wants,
}

impl<'a> Judge<'a> {
    /// A judge of a run that begins.
    pub fn new(config: &'a RunConfig, wants: Wants) -> Judge<'a> {
        let windows = config.windows.len().max(1);
        let groups = config.groups.len() + config.scripted.len();
        Judge {
            config,
            now: SimTime::ZERO,
            scheme: config.node.versioning.scheme,
            tombstones_go: config.node.deletes != (Deletes::Tombstone { keep: None }),
            recent_keys: RecentKeys::new(config.keys.count()),
            ghost: Ghost::new(config.keys.preloaded()),
            sessions: Sessions::default(),
            replicas: Replicas::new(config),
            divergence: Divergence::default(),
            vulnerable: Vulnerable::default(),
            conditions: Conditions::new(config),
            batches: Batches::default(),
            sent_keys: SentKeys::default(),
            answers: Answers::default(),
            known_views: KnownViews::new(config),
            readiness: Readiness::default(),
            found: Violations::default(),
            numbers: Judged::new(windows, groups),
            linear: wants.histories.then(|| Linear::of_run(config)),
            widenings: wants.widening.then(Widenings::default),
            wants,
        }
    }

    /// The violations and the metrics that only the judge can compute.
    pub fn finish(mut self) -> (Violations, Judged) {
        self.finish_histories();
        (self.found, self.numbers)
    }

    /// How much it keeps at the moment.
    pub fn kept(&self) -> Kept {
        Kept {
            standing: self.ghost.all_touched().map(|(_, ghost)| ghost.standing.len()).max().unwrap_or(0),
            vulnerable: self.replicas.all_exposed().map(<[_]>::len).max().unwrap_or(0),
            recovering: self.vulnerable.recovering.len(),
        }
    }

    /// Adds a violation at this time; `example` describes the first one of a property.
    #[cold]
    fn violated(&mut self, property: Property, example: impl FnOnce() -> String) {
        self.found.add(property, || format!("at {} {}", self.now, example()));
    }

    fn on_note(&mut self, node: NodeId, note: &Note, nodes: Inspector<'_>) {
        self.is_running(node, note);
        match note {
            Note::Coordinated { op, key, version, context } => {
                self.on_coordinated(node, (*op, *key), version, context, nodes);
                self.drops_the_oldest(node, *key, version);
            }
            Note::Answered { op, attempt, key, outcome: Outcome::Ok, version, profile } => {
                self.on_answered(node, (*op, *attempt), (*key, *profile), version.as_ref(), nodes);
            }
            Note::Answered { op, attempt, outcome, .. } if is_definite(*outcome) => self.sessions.refuse(*op, *attempt),
            Note::Applied { key, version, by } => {
                self.on_applied(node, *key, (version, *by), nodes);
            }
            Note::Removed { key } => {
                self.on_given_up(node, *key);
                self.on_removed(node, *key, false, nodes);
            }
            Note::Reaped { key } => self.on_removed(node, *key, true, nodes),
            Note::Replied { to, op, attempt, request } => {
                self.answers.given(node, *to, (*op, *attempt, *request));
            }
            Note::Counted { op, attempt, request, from, need } => {
                self.on_counted(node, (*op, *attempt, *request), from, *need);
            }
            Note::ViewChanged => {
                self.conditions.last_change = self.now;
                self.on_view(node, nodes);
            }
            Note::Denied { number } => self.on_denied(node, *number),
            Note::Suspected { peer } => {
                self.conditions.suspected.entry((node, *peer)).or_insert(self.now);
                self.on_opinion(node, *peer, nodes);
            }
            Note::Trusted { peer } => {
                self.conditions.suspected.remove(&(node, *peer));
                self.on_opinion(node, *peer, nodes);
            }
            Note::Ready { to } => self.on_ready(node, *to, nodes),
            Note::HandingOver { keys } => self.batches.hands_over(node, keys),
            Note::KeysExchanged { to, op, begun_at, keys } => {
                self.on_keys_exchanged((node, *to), (*op, *begun_at), keys, nodes);
            }
            Note::ExchangeOver { with, op } => self.sent_keys.over(self.now, node, *with, *op),
            Note::Flushed { key } => self.on_flushed(*key, nodes),
            Note::RepairSent { key, version, .. } => self.on_repair_sent(node, *key, version),
            Note::HintStored { key, version, .. } => self.on_hint_stored(node, *key, version, nodes),
            Note::HintsSent { owner, to, hints } if owner == to => self.batches.sends_hints(node, *owner, hints),
            Note::HintDelivered { owner, key, redirected, version } => {
                self.on_hint_delivered(node, *owner, (*key, version, *redirected), nodes);
                self.replicas.set_hints(*key, nodes.of(node));
            }
            Note::HintDropped { key, expired: true, .. } => self.on_hint_expired(node, *key, nodes),
            _ => {}
        }
    }
}

impl Observer for Judge<'_> {
    fn interest(&self) -> Interest {
        Interest {
            operations: true,
            notes: true,
            changes: true,
            faults: true,
            totals: true,
            messages: self.wants.messages,
            answers: self.wants.answers,
            ..Interest::default()
        }
    }

    fn prefetch(&self, key: KeyId) {
        if self.recent_keys.is_some() {
            self.ghost.prefetch(key);
            self.replicas.keys.prefetch(key);
        }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        self.now = now;
        match *observation {
            Observation::FirstValue { key, version } => self.on_first_value(key, version),
            Observation::Started { op, group, windows, kind, key, part, .. } => {
                self.on_started((op, kind, part), key, (windows, group));
            }
            Observation::Finished(finished) => self.on_finished(finished),
            Observation::Node { node, note, nodes } => self.on_note(node, note, nodes),
            Observation::Placed { placement, nodes } => {
                self.on_placed(placement, nodes);
                self.on_step(placement, nodes);
            }
            Observation::Sent { header, fate, .. } => self.on_sent(header, fate),
            Observation::Arrived { header, sent_at, end, .. } => self.on_arrived(header, sent_at, end),
            Observation::FaultBegins { step } => self.on_fault(step, true),
            Observation::FaultEnds { step } => self.on_fault(step, false),
            Observation::Down { node, crashed, nodes } => {
                if crashed {
                    self.known_views.forgets(node);
                }
                self.on_view(node, nodes);
                self.on_process(node, (false, crashed), nodes)
            }
            Observation::Up { node, nodes } => {
                self.on_view(node, nodes);
                self.on_process(node, (true, false), nodes);
            }
            Observation::DataLost { node, crash, nodes } => self.on_data_lost(node, crash, nodes),
            Observation::Bucket { .. } => self.numbers.divergent_by_bucket.push(self.divergence.keys),
            Observation::Over(ending) => self.at_the_end(ending),
            Observation::StepBegins { .. }
            | Observation::WindowOpens { .. }
            | Observation::WindowCloses { .. }
            | Observation::LoadWindow { .. } => {}
        }
    }
}
