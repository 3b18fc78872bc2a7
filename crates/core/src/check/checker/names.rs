//! Lazily formatted names for violation messages. Only the first violation of each property is formatted.

use std::cell::RefCell;
use std::fmt;

use super::{Checker, Violations};
use crate::cluster::config::RunConfig;
use crate::cluster::outcome::ViolationSite;
use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId, SessionId};
use crate::version::Dot;

#[derive(Clone, Copy)]
pub(in crate::check) struct DisplayName<'a>(NameResolver<'a>, Subject);

#[derive(Clone, Copy)]
enum Subject {
    Key(KeyId),
    Node(NodeId),
    Session(SessionId),
    Dot(Dot),
    Operation(OpId),
    Write(OpId),
}

impl DisplayName<'_> {
    pub(super) fn add_to_site(self, site: &mut ViolationSite) {
        match self.1 {
            Subject::Key(key) => site.keys.push(key),
            Subject::Node(node) => site.nodes.push(node),
            Subject::Operation(op) => site.operation = Some(op),
            Subject::Write(op) => site.write = Some(op),
            Subject::Session(_) | Subject::Dot(_) => {}
        }
    }
}

impl fmt::Display for DisplayName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let DisplayName(NameResolver { config, recorder }, subject) = *self;
        if let Some(violations) = recorder {
            self.add_to_site(&mut violations.borrow_mut().next_site);
        }
        match subject {
            Subject::Key(key) => f.write_str(&config.keys.name(key)),
            Subject::Node(node) => f.write_str(config.node_names.get(node.index()).map_or("a client", String::as_str)),
            Subject::Dot(dot) => write!(f, "{}:{}", NameResolver::new(config).node(dot.actor.node()), dot.counter),
            Subject::Operation(op) | Subject::Write(op) => {
                write!(f, "{}#{}", NameResolver::new(config).session(op.session()), op.number() / 2)
            }
            Subject::Session(session) => {
                let group_index = config.session_group(session).index();
                if let Some(group) = config.groups.get(group_index) {
                    write!(f, "{}/{}", group.name, session.0 - group.first_session.0 + 1)
                } else if let Some(name) = config.scripted.get(group_index - config.groups.len()) {
                    f.write_str(name)
                } else {
                    write!(f, "session {session}")
                }
            }
        }
    }
}

/// Resolves IDs to their names in a run.
#[derive(Clone, Copy)]
pub(in crate::check) struct NameResolver<'a> {
    config: &'a RunConfig,
    recorder: Option<&'a RefCell<Violations>>,
}

impl<'a> NameResolver<'a> {
    pub(crate) fn new(config: &'a RunConfig) -> NameResolver<'a> {
        NameResolver { config, recorder: None }
    }

    /// Returns a resolver whose names are added to the next violation's site when formatted, so the auditor's checks
    /// need not list their keys and nodes separately.
    pub(crate) fn recording_into(self, violations: &'a RefCell<Violations>) -> NameResolver<'a> {
        NameResolver { recorder: Some(violations), ..self }
    }

    pub(crate) fn operation(self, op: OpId) -> DisplayName<'a> {
        DisplayName(self, Subject::Operation(op))
    }

    pub(crate) fn key(self, key: KeyId) -> DisplayName<'a> {
        DisplayName(self, Subject::Key(key))
    }

    pub(crate) fn node(self, node: NodeId) -> DisplayName<'a> {
        DisplayName(self, Subject::Node(node))
    }

    pub(crate) fn session(self, session: SessionId) -> DisplayName<'a> {
        DisplayName(self, Subject::Session(session))
    }

    pub(crate) fn dot(self, dot: Dot) -> DisplayName<'a> {
        DisplayName(self, Subject::Dot(dot))
    }
}

impl<'a> Checker<'a> {
    pub(super) fn key_name(&self, key: KeyId) -> DisplayName<'a> {
        NameResolver::new(self.config).key(key)
    }

    pub(super) fn node_name(&self, node: NodeId) -> DisplayName<'a> {
        NameResolver::new(self.config).node(node)
    }

    pub(super) fn session_name(&self, session: SessionId) -> DisplayName<'a> {
        NameResolver::new(self.config).session(session)
    }

    pub(super) fn endpoint_name(&self, endpoint: Endpoint) -> DisplayName<'a> {
        match (endpoint.as_node(), endpoint.as_client()) {
            (Some(node), _) => self.node_name(node),
            (None, session) => self.session_name(session.expect("an endpoint is a node or a client")),
        }
    }

    pub(super) fn write_name(&self, op: OpId) -> DisplayName<'a> {
        DisplayName(NameResolver::new(self.config), Subject::Write(op))
    }

    pub(super) fn dot_name(&self, dot: Dot) -> DisplayName<'a> {
        NameResolver::new(self.config).dot(dot)
    }
}
