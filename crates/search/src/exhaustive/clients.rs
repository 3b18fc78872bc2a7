//! The clients of an execution, which behave like those of the scenario's client groups.

use dynamo_sim_core::workload::{Failover, LoadBalancingStrategy, ReplicaOrder};
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::spec::{Among, CandidateLevel, ClientGroup, Data, Location, Reach, Routing, Spec};

use super::schedules::Session;

/// The sessions of a group that are in one region and use one pair of levels.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Role {
    pub group: ClientGroup,
    /// The indices of the nodes that the role's requests may go to.
    pub contacts: Vec<usize>,
    /// The regions whose sessions behave like this.
    pub regions: Vec<String>,
}

/// The roles that write and read the key of an execution.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Clients {
    pub writer: Role,
    /// The role of the second writing session; `None` if it is the first writer's.
    pub other_writer: Option<Role>,
    /// `None` if the writers are the readers, so that a session can read its own writes.
    pub other_reader: Option<Role>,
    /// Whether there is a second writing session.
    pub has_second_writer: bool,
    /// Whether any session sticks to one node.
    pub has_sticky_session: bool,
    /// Whether values are sets, to which updates add items.
    pub uses_sets: bool,
}

impl Role {
    /// Returns whether requests go only to owners of the key.
    pub(super) fn is_ring_aware(&self) -> bool {
        matches!(self.group.routing, Routing::RingAware(_))
    }

    /// Returns whether a session switches to another node only if its usual one is down.
    pub(super) fn is_sticky(&self) -> bool {
        match &self.group.routing {
            Routing::LoadBalancer(balancer) => balancer.pick == LoadBalancingStrategy::Sticky,
            Routing::RingAware(polling) => polling.order == ReplicaOrder::List,
            Routing::ClientDriven(_) => false,
        }
    }

    /// Returns whether requests go to another region while all local nodes are down.
    pub(super) fn fails_over(&self) -> bool {
        matches!(&self.group.routing, Routing::LoadBalancer(balancer) if balancer.among == Among::Near && balancer.failover == Failover::Nearest)
    }

    /// Returns the roles of a group: one for each of its regions and each level that a policy may choose.
    fn for_group(group: &ClientGroup, first_session: u32, names: &NameTable) -> Vec<Role> {
        let regions: Vec<Option<&String>> = match &group.location {
            Location::Nowhere => vec![None],
            Location::Region(region) => vec![Some(&region.0)],
            Location::Rack(rack) => {
                vec![names.racks.iter().find(|(name, _)| *name == rack.0).map(|(_, region)| region)]
            }
            Location::Spread => {
                let sessions = first_session as usize..;
                let regions = names.regions.len().max(1);
                sessions
                    .take(regions.min(group.count as usize))
                    .map(|index| names.regions.get(index % regions))
                    .collect()
            }
        };
        let levels_or = |list: Option<&Vec<CandidateLevel>>, default| list.cloned().unwrap_or(vec![default]);
        let reads = levels_or(
            group.levels.as_ref().and_then(|levels| levels.r.as_ref()),
            CandidateLevel(group.r, group.read_level),
        );
        let writes = levels_or(
            group.levels.as_ref().and_then(|levels| levels.w.as_ref()),
            CandidateLevel(group.w, group.write_level),
        );
        let mut roles: Vec<Role> = Vec::new();
        for region in regions {
            let contacts = contactable_nodes(group, region, names);
            for (&CandidateLevel(r, read_level), &CandidateLevel(w, write_level)) in
                reads.iter().flat_map(|read| writes.iter().map(move |write| (read, write)))
            {
                let group = ClientGroup { r, read_level, w, write_level, ..group.clone() };
                match roles.iter_mut().find(|role| role.group == group && role.contacts == contacts) {
                    Some(role) => role.regions.extend(region.cloned()),
                    None => {
                        roles.push(Role { group, contacts: contacts.clone(), regions: Vec::from_iter(region.cloned()) })
                    }
                }
            }
        }
        roles
    }
}

fn contactable_nodes(group: &ClientGroup, region: Option<&String>, names: &NameTable) -> Vec<usize> {
    let is_near = match &group.routing {
        Routing::LoadBalancer(balancer) => match &balancer.among {
            Among::Of(selector) => {
                return names.nodes_of(selector).map_or_else(|| (0..names.nodes.len()).collect(), Vec::from_iter);
            }
            Among::Near => true,
        },
        Routing::RingAware(polling) | Routing::ClientDriven(polling) => polling.among == Reach::Near,
    };
    let is_eligible = |index: &usize| !is_near || region.is_none_or(|region| names.nodes[*index].region == *region);
    let near: Vec<_> = (0..names.nodes.len()).filter(is_eligible).collect();
    if near.is_empty() { (0..names.nodes.len()).collect() } else { near }
}

impl Clients {
    /// Returns every combination of a writing role, optionally another role that writes its keys, and optionally
    /// another role that reads them.
    pub(super) fn combinations(spec: &Spec, names: &NameTable) -> Vec<Clients> {
        let mut combinations = Vec::new();
        for groups in spec.groups_by_shared_keys() {
            let roles: Vec<_> =
                groups.iter().flat_map(|group| Role::for_group(group, first_session(spec, group), names)).collect();
            for writer in roles.iter().filter(|role| role.group.writes()) {
                let is_other_session = |role: &Role| role.group.name != writer.group.name || writer.group.count > 1;
                for other_writer in
                    optional_roles(&roles, &|role| role != writer && role.group.writes() && is_other_session(role))
                {
                    for other_reader in optional_roles(&roles, &|role| role != writer && role.group.reads()) {
                        let any = |predicate: fn(&Role) -> bool| {
                            [Some(writer), other_writer, other_reader].into_iter().flatten().any(predicate)
                        };
                        combinations.push(Clients {
                            writer: writer.clone(),
                            other_writer: other_writer.cloned(),
                            other_reader: other_reader.cloned(),
                            has_second_writer: other_writer.is_some() || writer.group.count > 1,
                            has_sticky_session: any(Role::is_sticky),
                            uses_sets: any(|role| role.group.updates() || !matches!(role.group.data, Data::Blob(_))),
                        });
                    }
                }
            }
        }
        combinations
    }

    pub(super) fn role(&self, session: Session) -> &Role {
        match (session, &self.other_writer, &self.other_reader) {
            (Session::Ben, Some(role), _) | (Session::Cleo, _, Some(role)) => role,
            _ => &self.writer,
        }
    }

    pub(super) fn roles(&self) -> [&Role; 3] {
        Session::ALL.map(|session| self.role(session))
    }

    /// Returns whether an operation of `session` may begin while one of the first writer is in flight. A group's
    /// `one_at_a_time` prevents that only within the group.
    pub(super) fn may_overlap(&self, session: Session) -> bool {
        let first = &self.writer.group;
        let group = &self.role(session).group;
        group.name != first.name || !first.one_at_a_time && (first.count > 1 || first.may_overlap())
    }
}

fn first_session(spec: &Spec, group: &ClientGroup) -> u32 {
    spec.clients.iter().take_while(|other| other.name != group.name).map(|other| other.count).sum()
}

/// Returns the choices for an optional role: `None`, then each role that satisfies `predicate`.
fn optional_roles<'a>(roles: &'a [Role], predicate: &dyn Fn(&Role) -> bool) -> Vec<Option<&'a Role>> {
    [None].into_iter().chain(roles.iter().filter(|role| predicate(role)).map(Some)).collect()
}
