//! Builds the operations of scripted clients, including their session, coordinator and source of randomness.

use dynamo_sim_core::cluster::{ContextSource, MessageOverrides, ScriptedKind, ScriptedOp};
use dynamo_sim_core::kernel::{OpId, SessionId, Span};
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::version::MergeRule;

use super::Builder;
use crate::analysis::quorums::QuorumOverride;
use crate::spec as from;

/// The default timeout of a scripted client, equal to that of other clients.
pub const DEFAULT_CLIENT_TIMEOUT: Span = Span::from_secs(2);

impl Builder<'_> {
    pub(super) fn build_operation(&mut self, path: &str, step: &from::Step) -> ScriptedOp {
        let action_path = format!("{path}.{}", step.action.name());
        let operation = step.action.operation().expect("the step is an operation");
        let context = operation.context.map(|context| match context {
            from::PutContext::Rule(rule) => ContextSource::Rule(*rule),
            from::PutContext::Step(name) => ContextSource::Step(self.step_index(name)),
        });
        let kind = match (&step.action, context) {
            (from::Action::Put(put), Some(context)) => {
                ScriptedKind::Put { value: self.texts.intern_literal(&put.value), context }
            }
            (_, Some(context)) => ScriptedKind::Delete { context },
            (from::Action::Update(update), None) => self.build_update(update),
            (_, None) => ScriptedKind::Get,
        };
        ScriptedOp {
            session: self.scripted_session(step),
            kind,
            key: self.key_id(operation.key),
            via: operation.via.as_ref().map(|via| self.node_id(via)),
            profile: self.register_quorums(&action_path, QuorumOverride::from_operation(&operation)),
            timeout: operation.timeout.map_or(Some(DEFAULT_CLIENT_TIMEOUT), |timeout| timeout.0),
            fates: self.build_fates(&operation),
            draws: step.draws.as_ref().and_then(|draws| self.resolve_draws(&format!("{path}.draws"), draws)),
        }
    }

    fn build_update(&mut self, update: &from::Update) -> ScriptedKind {
        let mut items = |items: &Option<from::ItemValue>| match items {
            Some(items) => items.as_slice().iter().map(|item| self.texts.intern(item)).collect(),
            None => Vec::new(),
        };
        ScriptedKind::Update {
            add: items(&update.add),
            remove: items(&update.remove),
            merge: match update.merge {
                None | Some(from::UpdateMerge::Union) => MergeRule::SetUnion,
                Some(from::UpdateMerge::OrSet) => MergeRule::SetOrSet,
                Some(from::UpdateMerge::Newest) => MergeRule::SetNewest,
                Some(from::UpdateMerge::First) => MergeRule::BlobFirst,
                Some(from::UpdateMerge::Sum) => MergeRule::CounterSum,
            },
            policy: self.resolve_plugin(&self.files.policies.merges, update.merge_policy.as_ref()),
        }
    }

    /// Returns the session of the step's client. Scripted sessions are numbered after those of the groups.
    fn scripted_session(&self, step: &from::Step) -> SessionId {
        let first = self.first_sessions.last().expect("there is always one after the last group").0;
        let name = step.client.as_ref().expect("an operation has a client");
        let index = self.name_table.scripted_client_index(name).expect("a client exists by being named");
        SessionId(first + index as u32)
    }

    fn build_fates(&self, operation: &from::Operation<'_>) -> MessageOverrides {
        let mut legs = Vec::new();
        for (name, fates) in operation.legs.iter().flat_map(from::Map::iter) {
            let leg = Leg::named(name).expect("the leg is known");
            match fates {
                from::LegFates::All(fate) => legs.push((leg, None, *fate)),
                from::LegFates::ByNode(nodes) => {
                    legs.extend(nodes.iter().map(|(node, fate)| (leg, Some(self.node_id(node)), *fate)));
                }
            }
        }
        MessageOverrides { reaches: operation.reaches.as_ref().map(|nodes| self.node_ids(nodes)), legs }
    }

    /// Resolves a step's `draws` field to the request whose random values it reuses.
    ///
    /// `users/2#17` is operation 17, counted from 0, of the second session of `users`. A scenario derived from another
    /// may no longer have that group. It can use `session 7#17` instead, which means the seventh session across all
    /// groups of the original.
    fn resolve_draws(&mut self, path: &str, text: &str) -> Option<OpId> {
        let parsed = parse_request_ref(text).and_then(|RequestRef { scope, session, number }| {
            let session = session.checked_sub(1)?;
            let first_scripted = self.first_sessions.last().expect("there is always one after the last group").0;
            Some(match scope {
                SessionScope::Session => OpId::of_session(SessionId(session), number),
                SessionScope::ScriptedSession => OpId::scripted(SessionId(session), number),
                SessionScope::Client(name) => match self.spec.clients.iter().position(|group| group.name.0 == name) {
                    Some(group) if session < self.spec.clients[group].count => {
                        OpId::of_session(SessionId(self.first_sessions[group].0 + session), number)
                    }
                    Some(_) => return None,
                    None => {
                        let index = self.name_table.scripted_client_index(name)?;
                        // A scripted client is one session.
                        if session != 0 {
                            return None;
                        }
                        OpId::scripted(SessionId(first_scripted + index as u32), number)
                    }
                },
            })
        });
        if parsed.is_none() {
            self.record_error(
                path,
                format!(
                    "invalid operation reference {text:?}: expected a group, a session (from 1) and an operation \
                 number, such as \"users/2#17\", or a session numbered across all groups, such as \"session 7#17\""
                ),
            );
        }
        parsed
    }
}

/// A parsed reference to the request whose random values a step reuses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct RequestRef<'a> {
    scope: SessionScope<'a>,
    /// The 1-based session number.
    session: u32,
    /// The request number. An operation may consist of two requests, so operation 17 has the numbers 34 and 35.
    number: u32,
}

/// The set of sessions that a session number indexes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum SessionScope<'a> {
    /// The sessions of the named group, or the single session of a scripted client.
    Client(&'a str),
    /// The sessions of all groups in file order, possibly those of the scenario that this one was derived from.
    Session,
    /// The sessions of scripted clients, which are numbered after the sessions of the groups.
    ScriptedSession,
}

/// Parses `users/2#17`, `session 7#17` or `scripted 7#17`. The suffix `.2` selects the operation's second request.
fn parse_request_ref(text: &str) -> Option<RequestRef<'_>> {
    let (session, number) = text.split_once('#')?;
    let (number, second) = match number.strip_suffix(".2") {
        Some(number) => (number, 1),
        None => (number, 0),
    };
    // Leave room for the number of the second request.
    let number = number.parse::<u32>().ok().filter(|number| *number < (1 << 31) - 1)?;
    let (scope, session) = match session.split_once(' ') {
        Some(("session", session)) => (SessionScope::Session, session),
        Some(("scripted", session)) => (SessionScope::ScriptedSession, session),
        Some(_) => return None,
        None => {
            let (name, session) = session.split_once('/')?;
            (SessionScope::Client(name), session)
        }
    };
    // Session ids have 30 bits.
    let session = session.parse().ok().filter(|session| *session < 1 << 30)?;
    Some(RequestRef { scope, session, number: 2 * number + second })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_request_references() {
        let request_ref = |scope, session, number| Some(RequestRef { scope, session, number });
        assert_eq!(parse_request_ref("users/2#17"), request_ref(SessionScope::Client("users"), 2, 34));
        assert_eq!(parse_request_ref("users/2#17.2"), request_ref(SessionScope::Client("users"), 2, 35));
        assert_eq!(parse_request_ref("session 7#0"), request_ref(SessionScope::Session, 7, 0));
        assert_eq!(parse_request_ref("scripted 7#1.2"), request_ref(SessionScope::ScriptedSession, 7, 3));
        for invalid in
            ["users#17", "users/2", "users/b#1", "users/2#-1", "users/2#4294967295", "session #1", "7#1", "users/2#1.3"]
        {
            assert_eq!(parse_request_ref(invalid), None, "{invalid}");
        }
    }
}
