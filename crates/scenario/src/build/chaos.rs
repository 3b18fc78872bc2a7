//! Generates random faults from the `chaos` section and the seed. Their steps follow those of the script.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::cluster::{
    Action, Candidates, Class, Domains, Fault, FaultStream, Notice, NoticeKind, Occurrence, Step, chaos as to,
};
use dynamo_sim_core::kernel::{Dist, GroupId, NodeId, SimTime, Span};
use dynamo_sim_core::network::Degrade;
use dynamo_sim_core::protocol::{DiskFate, StampClock};

use super::Builder;
use super::selectors::SelectedEndpoint;
use crate::files::Files;
use crate::spec::{self as from, CrashScope, DistSpec, FaultSearch};
use crate::values::names::{Select, Selector};

/// Returns whether `chaos.down_at_once` suppresses a fault for any of `seeds`.
pub fn suppresses_faults(spec: &from::Spec, seeds: &[u64], files: &Files) -> bool {
    seeds.iter().any(|seed| {
        let mut builder = Builder::new(spec, *seed, files);
        // Build the client groups too. The largest N limits how many nodes may leave, and a group may have a larger N
        // than the cluster.
        builder.register_keys();
        builder.register_cluster_quorums();
        builder.build_groups();
        let config = spec.chaos.as_ref().and_then(|chaos| builder.build_chaos_config(chaos));
        config.and_then(|config| builder.sample_faults(&config)).is_some_and(|faults| faults.skipped > 0)
    })
}

impl Builder<'_> {
    /// Samples the faults of the run. Returns `None` if there would be too many.
    fn sample_faults(&mut self, config: &to::ChaosConfig) -> Option<to::DrawnFaults> {
        let members = self.initial_members();
        let spares =
            (0..self.name_table.nodes.len() as u32).map(NodeId).filter(|node| !members.contains(node)).collect();
        let n = self.profiles.iter().map(|profile| u32::from(profile.n)).max().unwrap_or(0);
        let nodes = Candidates { members, spares, seeds: self.seed_nodes(), n };
        let search = self.spec.fault_search.as_ref().map(|search| self.build_search(search));
        to::draw_with_search(config, self.seed, &nodes, search.as_ref())
    }

    fn build_search(&self, spec: &FaultSearch) -> to::Search {
        let mut search = to::Search::default();
        search.has_fixed_presence = spec.fixes(FaultSearch::PRESENT);
        search.has_fixed_disks = spec.fixes(FaultSearch::DISKS);
        search.has_fixed_shapes = spec.fixes(FaultSearch::SHAPES);
        [search.fixed_rates, search.fixed_durations] = [FaultSearch::rate_field, FaultSearch::duration_field]
            .map(|field| Class::ALL.into_iter().filter(|class| spec.fixes(&field(*class))).collect());
        search.domains = vec![self.domains(CrashScope::Rack), self.domains(CrashScope::Region)];
        search.domains.retain(|domains| domains.len() > 1);
        search.domains.dedup();
        if spec.cuts_off_clients {
            search.regions = self.domains(CrashScope::Region);
            search.clients = (0..self.spec.clients.len() as u16).map(GroupId).collect();
        }
        search
    }

    /// Divides all nodes, including spares, into the domains of `scope`.
    fn domains(&self, scope: CrashScope) -> Domains {
        let mut domains: BTreeMap<(&str, &str), Vec<NodeId>> = BTreeMap::new();
        for (index, node) in self.name_table.nodes.iter().enumerate() {
            let key = match scope {
                CrashScope::Node => (node.name.as_str(), ""),
                CrashScope::Rack => (node.region.as_str(), node.rack.as_str()),
                CrashScope::Region => (node.region.as_str(), ""),
                CrashScope::Cluster => ("", ""),
            };
            domains.entry(key).or_default().push(NodeId(index as u32));
        }
        domains.into_values().collect()
    }

    fn build_scope(&self, scope: CrashScope) -> to::Scope {
        match scope {
            CrashScope::Node => to::Scope::Node,
            CrashScope::Rack | CrashScope::Region | CrashScope::Cluster => to::Scope::Domain(self.domains(scope)),
        }
    }

    /// Builds the chaos steps for this seed.
    pub(super) fn build_chaos_steps(&mut self) -> Vec<Step> {
        let Some(chaos) = &self.spec.chaos else { return Vec::new() };
        let Some(config) = self.build_chaos_config(chaos) else { return Vec::new() };
        let Some(mut faults) = self.sample_faults(&config) else {
            self.record_error(
                "chaos",
                format!("this run would have more than {} faults; increase `every`", to::DRAWS_MAX),
            );
            return Vec::new();
        };
        if faults.skipped > 0 {
            self.notices.push(Notice::new(
                NoticeKind::FieldEffect,
                format!(
                    "chaos.down_at_once: skipped {} of the crashes, pauses and wipes generated with seed {} because \
                 they overlapped other faults; raise this limit above {} to allow more overlap",
                    faults.skipped, self.seed, config.down_at_once
                ),
            ));
        }
        if let (Some(skew), Some(skew_spec)) = (&config.skew, chaos.skew.as_on()) {
            self.skew_clients(&mut faults.steps, &skew.occurs, skew_spec.among.0 == [Select::All]);
        }
        for step in &mut faults.steps {
            self.send_leave_to_leaver(&mut step.action);
        }
        faults.steps
    }

    /// Adds a random client group to each clock skew step. The group is one of those listed in `chaos.skew.among`. If
    /// that is `all` (`targets_all`), it is one of those that timestamp their own writes.
    fn skew_clients(&self, steps: &mut [Step], occurrence: &Occurrence, targets_all: bool) {
        let versioning = &self.spec.cluster.versioning;
        let mut groups = occurrence.clients.clone();
        if targets_all && matches!(versioning, from::Versioning::LastWriteWins(lww) if lww.clock == StampClock::Client)
        {
            let writers = self
                .spec
                .clients
                .iter()
                .map(|group| group.writes() || group.is_trace())
                .chain(self.name_table.scripted.iter().map(|_| true));
            groups.extend(writers.enumerate().filter(|(_, writes)| *writes).map(|(index, _)| GroupId(index as u16)));
        }
        let mut stream = FaultStream::SkewedClients.stream(self.seed);
        if !groups.is_empty() {
            for step in steps.iter_mut() {
                let Action::Fault(Fault::Skew { nodes, clients, .. }) = &mut step.action else { continue };
                clients.push(groups[stream.below(groups.len() as u64) as usize]);
                if !targets_all && occurrence.among.is_none() {
                    nodes.clear();
                }
            }
        }
    }

    /// Builds the chaos configuration, or returns `None` if the section has errors.
    fn build_chaos_config(&mut self, chaos: &from::Chaos) -> Option<to::ChaosConfig> {
        let errors_before = self.errors.len();
        let from = chaos.from.unwrap_or(self.spec.warmup);
        let to = chaos.to.or(self.spec.duration).unwrap_or(from);
        let config = to::ChaosConfig {
            from: SimTime(from.0),
            to: SimTime(to.0),
            present: chaos.present.0,
            down_at_once: chaos.down_at_once,
            crash: chaos.crash.as_on().map(|crash| to::Crash {
                occurs: self.build_occurrence("crash", &crash.every, Some(&crash.for_), &crash.among),
                announced: crash.announced.0,
                scopes: crash.scope.as_slice().iter().map(|scope| self.build_scope(*scope)).collect(),
                disk: vec![
                    (DiskFate::Kept, crash.disk.kept),
                    (DiskFate::TailLost, crash.disk.tail_lost),
                    (DiskFate::Lost, crash.disk.lost),
                ],
            }),
            pause: chaos
                .pause
                .as_on()
                .map(|pause| self.build_occurrence("pause", &pause.every, Some(&pause.for_), &pause.among)),
            slow: chaos.slow.as_on().map(|slow| to::Slow {
                occurs: self.build_occurrence("slow", &slow.every, Some(&slow.for_), &slow.among),
                storage: slow.storage,
                network: slow.network,
            }),
            cut: chaos.cut.as_on().map(|cut| to::NetworkPartition {
                occurs: self.build_occurrence("cut", &cut.every, Some(&cut.for_), &cut.among),
                shapes: vec![
                    (to::Shape::Halves, cut.shapes.halves),
                    (to::Shape::Isolate, cut.shapes.isolate),
                    (to::Shape::OneWay, cut.shapes.one_way),
                    (to::Shape::Bridge, cut.shapes.bridge),
                    (to::Shape::MajoritiesRing, cut.shapes.majorities_ring),
                ],
            }),
            link: chaos.link.as_on().map(|link| to::Link {
                occurs: self.build_occurrence("link", &link.every, Some(&link.for_), &link.among),
                degrade: Degrade {
                    loss: link.loss.0,
                    duplicate: link.duplicate.0,
                    slower: link.slower.unwrap_or(1.0),
                    extra: link
                        .extra
                        .as_ref()
                        .map_or(Dist::Constant(0), |extra| self.build_dist("chaos.link.extra", extra)),
                },
            }),
            skew: chaos.skew.as_on().map(|skew| to::Skew {
                occurs: self.build_occurrence("skew", &skew.every, Some(&skew.for_), &skew.among),
                by: self.build_dist("chaos.skew.by", &skew.by),
            }),
            wipe: chaos.wipe.as_on().map(|wipe| {
                let mut occurs = self.build_occurrence("wipe", &wipe.every, None, &wipe.among);
                if self.spec.fault_search.as_ref().is_some_and(|search| search.wipes_one_node) {
                    occurs.among = Some(self.choose_wiped_member());
                }
                to::Wipe { occurs, fraction: wipe.fraction.0 }
            }),
            join: chaos.join.as_on().map(|join| self.build_occurrence("join", &join.every, None, &join.among)),
            leave: chaos.leave.as_on().map(|leave| self.build_occurrence("leave", &leave.every, None, &leave.among)),
        };
        (self.errors.len() == errors_before).then_some(config)
    }

    /// Selects the only member that a search wipes. Faults are drawn before the run, when nobody knows how long a
    /// repair will take, so wiping a second node could destroy a key's last copy in any configuration.
    fn choose_wiped_member(&mut self) -> Vec<NodeId> {
        let nodes = (0..self.name_table.nodes.len() as u32).map(NodeId);
        let spares: BTreeSet<SelectedEndpoint> =
            nodes.filter(|node| !self.name_table.nodes[node.index()].member).map(SelectedEndpoint::Node).collect();
        let any_node = Selector(vec![Select::Some(1, Box::new(Select::All))]);
        self.resolve_endpoints_excluding("chaos.wipe.among", &any_node, &spares).nodes
    }

    fn build_occurrence(
        &mut self,
        class: &str,
        every: &DistSpec<Span>,
        duration: Option<&DistSpec<Span>>,
        among: &Selector,
    ) -> Occurrence {
        let every = self.build_dist(&format!("chaos.{class}.every"), every);
        if every.mean() < 1.0 && every.compile().is_zero() {
            self.record_error(&format!("chaos.{class}.every"), "must be greater than 0");
        }
        // With "all", each fault class picks its own eligible nodes: a spare, for example, has no data to lose.
        let (among, clients) = match among.0[..] {
            [Select::All] => (None, Vec::new()),
            // The sampler always picks a node for a skew. If only clients are selected, let it pick any node:
            // `skew_clients` removes that node again.
            _ if class == "skew" && among.0.iter().all(|term| matches!(term, Select::Client(_) | Select::Clients)) => {
                (None, self.resolve_selector("chaos.skew.among", among).1)
            }
            _ => {
                let (nodes, clients) = self.resolve_nodes_and_clients(&format!("chaos.{class}.among"), among);
                (Some(nodes), clients)
            }
        };
        Occurrence {
            every,
            lasts: duration.map_or_else(
                || Occurrence::default().lasts,
                |duration| self.build_dist(&format!("chaos.{class}.for"), duration),
            ),
            among,
            clients,
        }
    }
}
