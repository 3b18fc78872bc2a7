//! Builds the client groups from the `clients` section. Each group is a set of identical sessions.

use dynamo_sim_core::kernel::{KeyId, SimTime};
use dynamo_sim_core::workload::config as to;

use super::Builder;
use crate::analysis::quorums::{QuorumOverride, ReplicationFactors};
use crate::files::TimedTrace;
use crate::spec as from;

impl Builder<'_> {
    /// Builds all client groups, in file order.
    pub(super) fn build_groups(&mut self) -> Vec<to::GroupConfig> {
        let spec = self.spec;
        spec.clients.iter().enumerate().map(|(index, group)| self.build_group(index, group)).collect()
    }

    fn build_group(&mut self, index: usize, group: &from::ClientGroup) -> to::GroupConfig {
        let path = format!("clients.{}", group.name);
        let stop = group.stop.or(self.spec.duration).map_or(SimTime::MAX, |stop| SimTime(stop.0));
        let arrival = self.build_arrival(&path, group);
        let weakest = self.weakest_quorums(group);
        to::GroupConfig {
            name: group.name.to_string(),
            sessions: group.count,
            first_session: self.first_sessions[index],
            start: SimTime(group.start.0),
            // A group does not outlive the run.
            stop: stop.min(self.spec.duration.map_or(SimTime::MAX, |duration| SimTime(duration.0))),
            operations: group.operations.0,
            keys: self.build_key_choice(&arrival, group),
            arrival,
            first_key: self.first_key(group),
            preload: group.preload,
            mix: operation_weights(&group.mix),
            read_after: self.build_dist(&format!("{path}.read_after"), &group.read_after),
            data: group.data,
            merge: self.resolve_plugin(&self.files.policies.merges, group.merge_policy.as_ref()),
            value_size: self.build_dist(&format!("{path}.value_size"), &group.value_size),
            context: group.context,
            routing: self.build_routing(&path, &group.routing),
            profile: self.register_quorums(&path, weakest),
            levels: self.build_level_policy(&path, group, weakest),
            timeout: group.timeout.0,
            retries: u32::from(self.checked_u8(&path, "retries", group.retries)),
            driver: build_driver(group),
            one_at_a_time: group.one_at_a_time,
            trace_overlaps: group.trace_overlaps == Some(true),
            fan_out: group.fan_out,
        }
    }

    /// Returns the group's quorum settings whose R and W require the fewest responses.
    fn weakest_quorums(&self, group: &from::ClientGroup) -> QuorumOverride {
        let replicas = ReplicationFactors::new(self.spec, &self.name_table);
        let counts = |quorums: &QuorumOverride| replicas.required_responses(*quorums).map(|responses| responses.count);
        QuorumOverride::all_from_group(group).into_iter().min_by_key(counts).expect("no list of levels is empty")
    }

    fn build_level_policy(
        &mut self,
        path: &str,
        group: &from::ClientGroup,
        weakest: QuorumOverride,
    ) -> Option<to::LevelPolicyConfig> {
        let policy = self.resolve_plugin(&self.files.policies.levels, Some(&group.levels.as_ref()?.by))?;
        let per_level = QuorumOverride::per_level(group);
        let replication = &self.spec.cluster.replication;
        let replicas = ReplicationFactors::new(self.spec, &self.name_table);
        let name = |side: usize, quorums: &QuorumOverride| match [quorums.r, quorums.w][side] {
            (None, None) => from::CandidateLevel(
                Some(replicas.required_responses(*quorums)[side].count),
                [replication.read_level, replication.write_level][side],
            )
            .consistency_level(),
            (count, level) => from::CandidateLevel(count, level).consistency_level(),
        };
        let candidates = [0, 1].map(|side| per_level[side].iter().map(|quorums| name(side, quorums)).collect());
        let reads = per_level[0]
            .iter()
            .map(|quorums| self.register_quorums(path, QuorumOverride { r: quorums.r, ..weakest }))
            .collect();
        let writes = per_level[1]
            .iter()
            .map(|quorums| self.register_quorums(path, QuorumOverride { w: quorums.w, ..weakest }))
            .collect();
        Some(to::LevelPolicyConfig { policy, candidates, profiles: [reads, writes] })
    }

    fn build_arrival(&mut self, path: &str, group: &from::ClientGroup) -> to::Arrival {
        match &group.arrival {
            from::Arrival::Open(open) => to::Arrival::Open {
                rate: open.rate.events / open.rate.per.0 as f64,
                spacing: open.spacing,
                phases: open
                    .phases
                    .iter()
                    .map(|phase| to::Phase {
                        from: SimTime(phase.from.0),
                        lasts: Some(phase.for_),
                        every: phase.every,
                        factor: phase.factor,
                    })
                    .collect(),
            },
            from::Arrival::Closed(closed) => {
                to::Arrival::Closed { think: self.build_dist(&format!("{path}.arrival.closed.think"), &closed.think) }
            }
            from::Arrival::Trace(trace) => {
                let recorded = &self.files.traces[&trace.file];
                let keys = recorded.keys.iter().map(|key| self.keys.id(key).unwrap_or(KeyId(0)));
                to::Arrival::Trace(TimedTrace::new(recorded, group).to_workload(trace, keys.collect()))
            }
        }
    }

    fn build_key_choice(&self, arrival: &to::Arrival, group: &from::ClientGroup) -> to::KeyDistribution {
        if let to::Arrival::Trace(trace) = arrival {
            let mut keys = trace.keys.to_vec();
            keys.sort_unstable();
            return to::KeyDistribution::Only(keys);
        }
        let count = u64::from(group.keys.count().unwrap_or(0));
        match &group.keys {
            from::KeyChoice::Uniform(_) => to::KeyDistribution::Uniform { count },
            from::KeyChoice::Zipf(keys) if group.scrambled => {
                to::KeyDistribution::ScrambledZipf { count, exponent: keys.exponent }
            }
            from::KeyChoice::Zipf(keys) => to::KeyDistribution::Zipf { count, exponent: keys.exponent },
            from::KeyChoice::Latest(keys) => to::KeyDistribution::Latest { count, exponent: keys.exponent },
            from::KeyChoice::Hot(keys) => to::KeyDistribution::Hot { count, hot: keys.hot.into(), share: keys.share.0 },
            from::KeyChoice::Sequential(_) => to::KeyDistribution::Sequential { count },
            from::KeyChoice::New => to::KeyDistribution::New,
            from::KeyChoice::Only(names) => {
                to::KeyDistribution::Only(names.iter().filter_map(|name| self.keys.id(name)).collect())
            }
        }
    }

    fn build_routing(&mut self, path: &str, routing: &from::Routing) -> to::Routing {
        match routing {
            from::Routing::LoadBalancer(balancer) => to::Routing::LoadBalancer {
                among: match &balancer.among {
                    from::Among::Near => None,
                    from::Among::Of(selector) => {
                        Some(self.resolve_nodes(&format!("{path}.routing.load_balancer.among"), selector))
                    }
                },
                pick: balancer.pick,
                failover: balancer.failover,
            },
            from::Routing::RingAware(polling) => to::Routing::RingAware { poll: polling.poll },
            from::Routing::ClientDriven(polling) => to::Routing::ClientDriven { poll: polling.poll },
        }
    }
}

fn build_driver(group: &from::ClientGroup) -> to::Driver {
    use from::Routing::{ClientDriven, RingAware};
    to::Driver {
        stays_local: matches!(&group.routing, RingAware(ring) | ClientDriven(ring) if ring.among == from::Reach::Near),
        order: match &group.routing {
            RingAware(ring) | ClientDriven(ring) => ring.order,
            from::Routing::LoadBalancer(_) => to::ReplicaOrder::Random,
        },
        avoids_slow_replicas: matches!(
            &group.failures_known,
            from::FailuresKnown::ByEffects(effects) if effects.driver == from::DriverKind::Java4
        ),
        reconnect: match &group.failures_known {
            from::FailuresKnown::AtOnce => None,
            from::FailuresKnown::ByEffects(driver) => Some(driver.reconnect),
        },
        unresponsive_limits: match &group.failures_known {
            from::FailuresKnown::AtOnce => to::UnresponsiveLimits::default(),
            from::FailuresKnown::ByEffects(effects) => effects.driver.unresponsive_limits(group.timeout.0),
        },
        retry: group.retry_rule.clone(),
        hedge: group.hedge,
        resends_gets: group.resends_gets(),
        resends_puts: group.resends_puts(),
    }
}

/// Returns the operation kinds that have a positive weight, with their weights.
fn operation_weights(mix: &from::Mix) -> Vec<(to::OperationKind, f64)> {
    let weights = [
        (to::OperationKind::Get, mix.get),
        (to::OperationKind::Update, mix.update),
        (to::OperationKind::Remove, mix.remove),
        (to::OperationKind::Put, mix.put),
        (to::OperationKind::Delete, mix.delete),
        (to::OperationKind::WriteThenRead, mix.write_then_read),
    ];
    weights.into_iter().filter(|(_, weight)| *weight > 0.0).collect()
}
