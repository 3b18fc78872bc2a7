//! Names in the examples of violations. They are spelled only when they are shown, which only the first violation of a
//! property is.

use std::cell::RefCell;
use std::fmt;

use super::{Judge, Violations};
use crate::cluster::config::RunConfig;
use crate::cluster::outcome::ViolationSite;
use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId, SessionId};
use crate::version::Dot;

#[derive(Clone, Copy)]
pub(in crate::check) struct DisplayName<'a>(NameResolver<'a>, Named);

#[derive(Clone, Copy)]
enum Named {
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
            Named::Key(key) => site.keys.push(key),
            Named::Node(node) => site.nodes.push(node),
            Named::Operation(op) => site.operation = Some(op),
            Named::Write(op) => site.write = Some(op),
            Named::Session(_) | Named::Dot(_) => {}
        }
    }
}

impl fmt::Display for DisplayName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let DisplayName(NameResolver { config, noted_in }, named) = *self;
        if let Some(violations) = noted_in {
            self.add_to_site(&mut violations.borrow_mut().next_site);
        }
        match named {
            Named::Key(key) => f.write_str(&config.keys.name(key)),
            Named::Node(node) => f.write_str(config.node_names.get(node.index()).map_or("a client", String::as_str)),
            Named::Dot(dot) => write!(f, "{}:{}", NameResolver::new(config).node(dot.actor.node()), dot.counter),
            Named::Operation(op) | Named::Write(op) => {
                write!(f, "{}#{}", NameResolver::new(config).session(op.session()), op.number() / 2)
            }
            Named::Session(session) => {
                let place = config.session_group(session).index();
                if let Some(group) = config.groups.get(place) {
                    write!(f, "{}/{}", group.name, session.0 - group.first_session.0 + 1)
                } else if let Some(name) = config.scripted.get(place - config.groups.len()) {
                    f.write_str(name)
                } else {
                    write!(f, "session {session}")
                }
            }
        }
    }
}

/// The names of a run.
#[derive(Clone, Copy)]
pub(in crate::check) struct NameResolver<'a> {
    config: &'a RunConfig,
    noted_in: Option<&'a RefCell<Violations>>,
}

impl<'a> NameResolver<'a> {
    pub fn new(config: &'a RunConfig) -> NameResolver<'a> {
        NameResolver { config, noted_in: None }
    }

    /// Names that become part of the site of the next violation when they are formatted. This spares each of the auditor's
    /// many checks a list of the keys and nodes in its message.
    pub fn recording_into(self, violations: &'a RefCell<Violations>) -> NameResolver<'a> {
        NameResolver { noted_in: Some(violations), ..self }
    }

    pub fn operation(self, op: OpId) -> DisplayName<'a> {
        DisplayName(self, Named::Operation(op))
    }

    pub fn key(self, key: KeyId) -> DisplayName<'a> {
        DisplayName(self, Named::Key(key))
    }

    pub fn node(self, node: NodeId) -> DisplayName<'a> {
        DisplayName(self, Named::Node(node))
    }

    pub fn session(self, session: SessionId) -> DisplayName<'a> {
        DisplayName(self, Named::Session(session))
    }

    pub fn dot(self, dot: Dot) -> DisplayName<'a> {
        DisplayName(self, Named::Dot(dot))
    }
}

impl<'a> Judge<'a> {
    pub(super) fn key_name(&self, key: KeyId) -> DisplayName<'a> {
        NameResolver::new(self.config).key(key)
    }

    pub(super) fn node_name(&self, node: NodeId) -> DisplayName<'a> {
        NameResolver::new(self.config).node(node)
    }

    pub(super) fn session_name(&self, session: SessionId) -> DisplayName<'a> {
        NameResolver::new(self.config).session(session)
    }

    pub(super) fn endpoint_name(&self, end: Endpoint) -> DisplayName<'a> {
        match (end.as_node(), end.as_client()) {
            (Some(node), _) => self.node_name(node),
            (None, session) => self.session_name(session.expect("an endpoint is a node or a client")),
        }
    }

    pub(super) fn write_name(&self, op: OpId) -> DisplayName<'a> {
        DisplayName(NameResolver::new(self.config), Named::Write(op))
    }

    pub(super) fn dot_name(&self, dot: Dot) -> DisplayName<'a> {
        NameResolver::new(self.config).dot(dot)
    }
}
