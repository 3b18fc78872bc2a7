//! A run as a script of its faults and requests.
//!
//! Clients wait for responses, so removing any fault from a run shifts all later requests, and a violation vanishes by
//! chance. In a script, each request keeps its time, its node and its random delays.

use std::collections::BTreeSet;
use std::rc::Rc;

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::{KeyId, OpId, SimTime, Span};
use dynamo_sim_scenario::build::{build_run_config, expand_failures, key_position};
use dynamo_sim_scenario::rules;
use dynamo_sim_scenario::spec::{Position, Spec};

use super::script_events::{ScriptEvent, StepLog};
use super::{Examiner, FirstViolation};
use crate::shrink::case::{Candidate, is_seen_on_the_way};
use crate::shrink::record::Recorder;
use crate::shrink::{faults, requests, retries, script};

/// A run with its faults as steps, and the requests that it made.
#[derive(Clone)]
pub(super) struct Recording {
    /// The scenario with its client groups.
    pub base: Spec,
    pub original: Rc<Candidate>,
    pub requests: Recorder,
    /// The key of the violation, and its position on the ring.
    pub key: (KeyId, Position),
    pub violated_at: Option<SimTime>,
}

/// A script of some of a run's steps and requests.
#[derive(Clone)]
pub struct Replay {
    pub(super) recording: Rc<Recording>,
    pub(super) removed_steps: BTreeSet<usize>,
    /// The operations of the client groups that the script repeats, each with the IDs of its requests.
    pub(super) operations: Vec<Vec<OpId>>,
    /// Whether a write that contacts several nodes is sent by a client group. Otherwise it goes to one of them.
    pub(super) keeps_retries: bool,
    /// Whether the removal of every step has been tried.
    pub(super) is_reduced: bool,
    /// Whether the told requests take their original course. Otherwise a fault may stand for another.
    pub(super) has_same_events: bool,
}

impl Replay {
    /// Records the run of `spec`, and keeps what precedes `violation`.
    pub(super) fn record(examiner: &Examiner<'_>, spec: &Spec, violation: &FirstViolation) -> Option<Replay> {
        let mut base = spec.clone();
        let mut original = examiner.prepare(&base.to_string())?;
        if base.failures.is_some() {
            base = expand_failures(&base, base.seed.0, &original.loaded.files).ok()?.spec;
            original = examiner.prepare(&base.to_string())?;
        }
        let mut recorder = Recorder::default();
        let end = examiner.observe(&original.built.config, &mut recorder)?;
        recorder.pin_draws(&mut base);
        let base = faults::without_turns(&faults::without_chaos(&base, &original.built), &original.built, &end);
        let mut base = faults::merge_restarts_into_crashes(&base);

        let until = violation.at.unwrap_or(SimTime::MAX);
        base = script::without_steps(&base, &script::step_indices(&base, |step| step.at > Some(Span(until.0))));
        let is_over = examiner.symptom.property.map_or(examiner.symptom.is_failure(), is_seen_on_the_way);
        if is_over && (violation.at.is_some() || !examiner.symptom.is_failure()) {
            (base.settle, base.measure.until_settled) = (Span::ZERO, false);
        }
        let key = violation.key?;
        let name = original.built.config.keys.name(key);
        let position = key_position(&base, &original.loaded.files, &name)?;
        // A step would send a request that no node took to any node.
        let requests = recorder.select(|request| request.began_at <= until && request.via.is_some());
        let recording = Rc::new(Recording {
            base,
            original: Rc::new(original),
            requests,
            key: (key, position),
            violated_at: violation.at,
        });
        Some(Replay {
            recording,
            removed_steps: BTreeSet::new(),
            operations: Vec::new(),
            keeps_retries: false,
            is_reduced: false,
            has_same_events: false,
        })
    }

    /// Returns the same faults and requests with the cluster, network and client settings of `changed`.
    pub(super) fn with_settings_of(&self, changed: &Spec) -> Replay {
        let mut replay = self.clone();
        let base = &mut Rc::make_mut(&mut replay.recording).base;
        Spec { cluster: base.cluster, network: base.network, clients: base.clients, .. } = changed.clone();
        replay
    }

    /// Returns the scenario with the remaining steps, and with its client groups.
    fn base(&self) -> Spec {
        script::without_steps(&self.recording.base, &self.removed_steps)
    }

    /// Returns the script; `None` if its clients do something that a script cannot.
    pub fn spec(&self) -> Option<Spec> {
        let Recording { original, requests, key, .. } = &*self.recording;
        let kept = BTreeSet::from_iter(self.operations.iter().flatten());
        let requests = requests.select(|request| kept.contains(&request.op));
        if self.keeps_retries {
            retries::with_retrying_groups(&self.base(), &original.built, &requests, *key)
        } else {
            Some(script::without_unused_keys(&requests::without_clients(&self.base(), &original.built, &requests)?))
        }
    }

    /// Returns the configuration of the script's run; `None` if there is no valid script.
    pub(super) fn config(&self) -> Option<RunConfig> {
        self.build(&self.spec()?)
    }

    /// Builds a run directly. Printing and parsing a script would take several times as long as running it.
    fn build(&self, spec: &Spec) -> Option<RunConfig> {
        let files = &self.recording.original.loaded.files;
        rules::is_valid(spec).then(|| build_run_config(spec, spec.seed.0, files).ok())?
    }

    /// Returns every fault and administrative step of the script, or `None` if it is not known which are needed.
    pub(super) fn events(&self, examiner: &Examiner<'_>) -> Option<Vec<ScriptEvent>> {
        if !self.is_reduced {
            return None;
        }
        // The groups stay, so that a fault names them as the user's file does.
        let mut spec = self.base();
        if spec.script.iter().all(|step| step.action.is_operation()) {
            return Some(Vec::new());
        }
        spec.clients.iter_mut().for_each(|group| group.operations.0 = Some(1));
        let config = self.build(&spec)?;
        let mut log = StepLog::default();
        let end = examiner.observe(&config, &mut log)?;
        Some(log.events(&config, &end))
    }
}
