//! Formats the names of nodes, clients, keys and operations for traces, and parses the names that a user gives.

use dynamo_sim_core::cluster::{Action, RunConfig};
use dynamo_sim_core::kernel::quote;
use dynamo_sim_core::kernel::{Endpoint, KeyId, NodeId, OpId, SessionId};
use dynamo_sim_core::workload::Routing;

use crate::input_error::InputError;

/// Formats and parses names, using the configuration of one run.
#[derive(Clone, Copy, Debug)]
pub struct TraceFormatter<'a> {
    pub config: &'a RunConfig,
}

/// An operation as the user identified it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum OpSelector {
    /// By the index of the script step that performs it.
    Step(u32),
    /// By its client and number.
    Op(OpId),
}

/// Returns the ID of the operation that a request belongs to. The get and the put of an update have IDs that differ in
/// the lowest bit.
pub fn parent_op(op: OpId) -> OpId {
    OpId(op.0 & !1)
}

/// Makes text safe to print on one line: quotes and escapes it if it is empty or has whitespace or control characters.
pub fn quote_if_needed(text: &str) -> String {
    if !text.is_empty() && !text.contains(|c: char| c.is_control() || c.is_whitespace()) {
        return text.to_string();
    }
    quote(text)
}

/// Returns the names of all client groups, with scripted clients last.
pub fn group_names(config: &RunConfig) -> impl Iterator<Item = &str> {
    config.groups.iter().map(|group| group.name.as_str()).chain(config.scripted.iter().map(String::as_str))
}

/// Returns the name of a step in results: its own name, or else `step-` and its index.
pub fn step_name(config: &RunConfig, step: u32) -> String {
    let named = config.steps.get(step as usize).and_then(|step| step.name.clone());
    let first = config.steps.get(step as usize).and_then(|step| step.turn).map_or(step, |turn| turn.first_step);
    named.unwrap_or_else(|| format!("step-{first}"))
}

impl TraceFormatter<'_> {
    /// Returns the name of a node. A coordinator embedded in the clients (client-driven routing) is named after their
    /// group.
    pub fn node(&self, node: NodeId) -> String {
        if let Some(name) = self.config.node_names.get(node.index()) {
            return name.clone();
        }
        let is_client_driven = |routing: &Routing| matches!(routing, Routing::ClientDriven { .. });
        let mut client_driven = self.config.groups.iter().filter(|group| is_client_driven(&group.routing));
        client_driven
            .nth(node.index() - self.config.node_names.len())
            .map_or(node.to_string(), |group| group.name.clone())
    }

    pub fn nodes(&self, nodes: &[NodeId]) -> String {
        nodes.iter().map(|node| self.node(*node)).collect::<Vec<_>>().join(", ")
    }

    /// Returns the name of a session: `users/2` is the second session of the group `users`. A scripted client has only
    /// one session, and goes by its own name.
    pub fn session(&self, session: SessionId) -> String {
        let groups = &self.config.groups;
        let after = groups.partition_point(|group| group.first_session <= session);
        if let Some(group) = after.checked_sub(1).map(|index| &groups[index])
            && session.0 < group.first_session.0 + group.sessions
        {
            return [&group.name, "/", &(session.0 - group.first_session.0 + 1).to_string()].concat();
        }
        let scripted = session.0 - self.first_scripted();
        self.config.scripted.get(scripted as usize).map_or(session.to_string(), |name| name.clone())
    }

    fn first_scripted(&self) -> u32 {
        self.config.groups.last().map_or(0, |group| group.first_session.0 + group.sessions)
    }

    pub fn endpoint(&self, end: Endpoint) -> String {
        match (end.as_node(), end.as_client()) {
            (Some(node), _) => self.node(node),
            (None, Some(session)) => self.session(session),
            (None, None) => unreachable!("an end is a node or a client"),
        }
    }

    /// Returns the name of a key, escaped for printing on one line.
    pub fn key(&self, key: KeyId) -> String {
        quote_if_needed(&self.raw_key(key))
    }

    /// Returns the unescaped name of a key. Keys that clients create during the run are named by their number.
    pub fn raw_key(&self, key: KeyId) -> String {
        self.config.keys.name(key)
    }

    pub fn step(&self, step: u32) -> String {
        step_name(self.config, step)
    }

    /// Returns the name of an operation, such as `users/2#17`, or the name of its step if it is scripted.
    pub fn op(&self, op: OpId, step: Option<u32>) -> String {
        match step {
            Some(step) => self.step(step),
            None => [&self.session(op.session()), "#", &(op.number() / 2).to_string()].concat(),
        }
    }

    /// Returns the column widths needed for the longest name of a client, of a node and of an operation.
    pub fn column_widths(&self) -> [usize; 3] {
        let config = self.config;
        let longest = |names: &mut dyn Iterator<Item = usize>| names.max().unwrap_or(0);
        let sessions = config.groups.iter().map(|group| group.name.chars().count() + 1 + digits(group.sessions));
        let scripted = config.scripted.iter().map(|name| name.chars().count());
        let steps = (0..config.steps.len() as u32).map(|step| self.step(step).chars().count());
        [
            longest(&mut sessions.clone().chain(scripted)),
            longest(&mut config.node_names.iter().map(|name| name.chars().count())),
            longest(&mut sessions.map(|width| width + 4).chain(steps)),
        ]
    }

    pub fn parse_key(&self, name: &str) -> Result<KeyId, InputError> {
        let keys = &self.config.keys;
        if let Some(key) = keys.id(name) {
            return Ok(key);
        }
        let generated = name.strip_prefix("new-").and_then(|digits| u32::from_str_radix(digits, 16).ok());
        match generated {
            Some(number) if number >= keys.count() => Ok(KeyId(number)),
            _ => {
                // Limit the candidates for a spelling suggestion, since there may be a million keys.
                let known: Vec<String> = keys.names().take(10_000).collect();
                Err(InputError::unknown("key", name, known.iter().map(String::as_str)))
            }
        }
    }

    pub fn parse_node(&self, name: &str) -> Result<NodeId, InputError> {
        let names = &self.config.node_names;
        let index = names.iter().position(|node| node == name);
        index
            .map(|index| NodeId(index as u32))
            .ok_or_else(|| InputError::unknown("node", name, names.iter().map(String::as_str)))
    }

    /// Parses the name of an operation: a step's name, or `client/session#number`.
    pub fn parse_op(&self, name: &str) -> Result<OpSelector, InputError> {
        let config = self.config;
        let no_operation = || {
            InputError::new("invalid operation name").got(format!("{name:?}")).allowed("a name such as \"users/2#17\"")
        };
        if let Some((client, number)) = name.split_once('#') {
            let number = number.parse::<u32>().ok().filter(|number| *number < 1 << 31).ok_or_else(no_operation)?;
            let (client, session) = match client.split_once('/') {
                Some((client, session)) => (client, session.parse::<u32>().ok()),
                None => (client, Some(1)),
            };
            if let Some(group) = config.groups.iter().find(|group| group.name == client) {
                let Some(session) = session.filter(|session| (1..=group.sessions).contains(session)) else {
                    return Err(InputError::new(format!(
                        "unknown session in {name:?}; {client} has sessions 1 to {}",
                        group.sessions
                    )));
                };
                return Ok(OpSelector::Op(OpId::of_session(
                    SessionId(group.first_session.0 + session - 1),
                    2 * number,
                )));
            }
            if let Some(index) = config.scripted.iter().position(|scripted| scripted == client) {
                return Ok(OpSelector::Op(OpId::scripted(SessionId(self.first_scripted() + index as u32), 2 * number)));
            }
            let clients = config.groups.iter().map(|group| &group.name).chain(&config.scripted).map(String::as_str);
            return Err(InputError::unknown("client", client, clients));
        }
        let is_operation = |step: &u32| matches!(config.steps[*step as usize].action, Action::Operation(_));
        let steps = (0..config.steps.len() as u32).filter(is_operation);
        let steps: Vec<(u32, String)> = steps.map(|step| (step, self.step(step))).collect();
        match steps.iter().find(|(_, known)| known == name) {
            Some((step, _)) => Ok(OpSelector::Step(*step)),
            None if steps.is_empty() => Err(no_operation()),
            None => Err(InputError::unknown("operation", name, steps.iter().map(|(_, known)| known.as_str()))),
        }
    }
}

fn digits(number: u32) -> usize {
    number.checked_ilog10().unwrap_or(0) as usize + 1
}
