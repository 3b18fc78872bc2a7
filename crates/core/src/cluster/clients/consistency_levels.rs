//! Lets a user-supplied policy choose the consistency level of each request.

use core::time::Duration;

use crate::cluster::environment::Environment;
use crate::cluster::observation::Observation;
use crate::kernel::ids::{GroupId, OpId};
use crate::kernel::map::Map;
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::time::SimTime;
use crate::protocol::plugin::PolicyInstance;
use crate::protocol::policy::{ConsistencyLevel, Levels, Request, RequestKind, RequestResult};
use crate::workload::OpKind;
use crate::workload::config::LevelPolicyConfig;

use super::Clients;
use super::operation::PendingOperation;

/// The policy that chooses consistency levels for one group of clients, and its outstanding requests.
pub(super) struct LevelChooser {
    config: LevelPolicyConfig,
    policy: PolicyInstance<dyn Levels>,
    /// The consistency level of each outstanding request, and the time at which the level was chosen.
    outstanding: Map<OpId, (ConsistencyLevel, SimTime)>,
}

impl LevelChooser {
    pub(super) fn new(config: &LevelPolicyConfig, group: GroupId, seed: u64) -> LevelChooser {
        let policy = config.policy.instantiate(Stream::new(seed, Purpose::Levels, group.0.into()));
        LevelChooser { config: config.clone(), policy, outstanding: Map::default() }
    }
}

impl Clients {
    /// Asks the group's policy for the consistency level of a request that is about to be sent. A hedge, or a resend
    /// after a refused connection, keeps the level of the original request.
    #[cold]
    pub(super) fn choose_level(&mut self, env: &mut Environment<'_>, slot: usize) {
        let op = &mut self.operations[slot];
        let chooser = self.groups.get_mut(op.group.index()).and_then(|group| group.level_chooser.as_deref_mut());
        let Some(LevelChooser { config, policy, outstanding }) =
            chooser.filter(|chooser| chooser.outstanding.get(&op.op).is_none())
        else {
            return;
        };
        let request = policy_request(op, config);
        let is_write = !op.is_read();
        let level = policy.call(env.now, |policy, cx| policy.level(cx, &request));
        let Some(index) = request.among.iter().position(|listed| *listed == level) else {
            policy.fail(&format!(
                "returned consistency level `{level}`, which the client group's `levels` does not list for {} \
                 operations",
                request.op.name()
            ))
        };
        op.profile = config.profiles[usize::from(is_write)][index];
        outstanding.insert(op.op, (level, env.now));
        if env.interest.operations {
            env.observe_due(op.intended_at, op.windows);
            let PendingOperation { op, group, key, windows, .. } = *op;
            env.observe(&Observation::LevelChosen { op, group, key, windows, is_write, level });
        }
    }

    /// Reports the outcome and latency of a request to the policy that chose its level. A request and its hedge count
    /// as one.
    #[cold]
    pub(super) fn report_to_level_policy(&mut self, now: SimTime, slot: usize, ok: bool) {
        let op = &self.operations[slot];
        let chooser = self.groups.get_mut(op.group.index()).and_then(|group| group.level_chooser.as_deref_mut());
        let Some(LevelChooser { config, policy, outstanding }) = chooser else { return };
        let (level, sent_at) = outstanding.remove(&op.op).expect("every request of the group has a level");
        let result = RequestResult {
            request: policy_request(op, config),
            level,
            ok,
            latency: Duration::from_nanos(now.since(sent_at).0),
        };
        policy.call(now, |policy, cx| policy.on_result(cx, &result));
    }
}

fn policy_request<'a>(op: &PendingOperation, config: &'a LevelPolicyConfig) -> Request<'a> {
    Request {
        op: match op.metric_kind().0 {
            OpKind::Get => RequestKind::Get,
            OpKind::Put | OpKind::Update => RequestKind::Put,
            OpKind::Delete => RequestKind::Delete,
        },
        key: op.key.0,
        session: op.session().0,
        attempt: op.retry_count,
        among: &config.candidates[usize::from(!op.is_read())],
    }
}
