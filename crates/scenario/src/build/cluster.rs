//! Builds the protocol and ring configuration from the `cluster` section.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{Plugin, config as to};
use dynamo_sim_core::ring;
use dynamo_sim_core::version::Scheme;

use super::Builder;
use crate::analysis::quorums::{QuorumOverride, ReplicationFactors};
use crate::policies::Registry;
use crate::spec as from;

impl Builder<'_> {
    /// Registers the cluster-wide N, R and W as the quorum settings with id 0.
    pub(super) fn register_cluster_quorums(&mut self) {
        self.register_quorums("cluster.replication", QuorumOverride::default());
    }

    /// Returns the replication factor of each region, or an empty vector unless replication is per region.
    pub(super) fn replicas_per_region(&self) -> Vec<u32> {
        ReplicationFactors::new(self.spec, &self.name_table).per_region
    }

    /// Returns the id of the quorum settings of a group or a step. Equal settings share an id.
    pub(super) fn register_quorums(&mut self, path: &str, overrides: QuorumOverride) -> to::QuorumSettingsId {
        let cluster = &self.spec.cluster;
        let [r, w] = ReplicationFactors::new(self.spec, &self.name_table).required_responses(overrides);
        let profile = to::QuorumSettings {
            n: self.checked_u8(path, "n", overrides.n.unwrap_or(cluster.replication.n)),
            r: self.checked_u8(path, "r", r.count),
            w: self.checked_u8(path, "w", w.count),
            quorum: overrides.quorum.unwrap_or(cluster.replication.quorum),
            timeout: cluster.coordination.timeout.0,
            put_timeout: cluster.coordination.write_timeout(),
            read_level: r.level,
            write_level: w.level,
        };
        let index = self.profiles.iter().position(|existing| *existing == profile).unwrap_or_else(|| {
            self.profiles.push(profile);
            self.profiles.len() - 1
        });
        match u16::try_from(index) {
            Ok(index) => to::QuorumSettingsId(index),
            Err(_) => {
                self.record_error(path, "too many distinct combinations of n, r and w: the limit is 65,536");
                to::QuorumSettingsId(0)
            }
        }
    }

    /// Builds the configuration shared by all nodes. Call this last, because client groups and steps register further
    /// quorum settings.
    pub(super) fn build_node_config(&mut self) -> to::Config {
        let cluster = &self.spec.cluster;
        let replication = &cluster.replication;
        let policies = &self.files.policies;
        let detector_policy = if matches!(cluster.detector, to::Detector::Policy { .. }) {
            cluster.detector_policy.as_ref()
        } else {
            None
        };
        let detection = self.resolve_plugin(&policies.detectors, detector_policy);
        let period =
            detection.as_ref().map(|policy| Span(policy.inspect(|detector| detector.period()).as_nanos() as u64));
        to::Config {
            seed: self.seed,
            n: self.checked_u8("cluster.replication", "n", replication.n),
            per_region: self.replicas_per_region(),
            pending: replication.pending,
            reads: cluster.reads,
            selection: self.resolve_plugin(&policies.selections, cluster.order_policy.as_ref()),
            profiles: self.profiles.clone(),
            stand_in_acks: replication.stand_in_acks,
            own_ack: replication.own_ack,
            versioning: build_versioning(&cluster.versioning),
            coordination: to::Coordination {
                write_coordinator: cluster.coordination.write_coordinator,
                peer_timeout: cluster.coordination.peer_timeout.0,
                conflicts: cluster.coordination.conflicts,
                unavailable: cluster.coordination.unavailable,
                suspects: cluster.coordination.suspects,
                remote_writes: cluster.coordination.remote_writes,
                crashed_peers: cluster.coordination.crashed_peers,
                own_copy: cluster.coordination.own_copy,
                admission: cluster.coordination.admission.to_config(),
                propagates_deadline: cluster.coordination.propagates_deadline,
                writes_fail_fast: cluster.coordination.writes_fail_fast,
                max_siblings: cluster.coordination.max_siblings.0,
                busy_queue: cluster.coordination.busy_queue.0,
                any_needs_copy: cluster.coordination.any_needs_copy,
            },
            hints: cluster.hints.as_on().copied(),
            hints_in_flight: cluster.hints_in_flight,
            read_repair: cluster.read_repair.as_on().map(|repair| to::ReadRepair {
                mode: repair.mode,
                wait: repair.wait,
                chance: repair.chance,
                stand_ins: repair.stand_ins,
            }),
            anti_entropy: cluster.anti_entropy.as_on().copied().or_else(|| self.scripted_anti_entropy()),
            reconciliation: self.resolve_plugin(&policies.reconciliations, cluster.reconciliation_policy()),
            anti_entropy_peers: self.resolve_plugin(&policies.peer_selections, cluster.pairs_policy()),
            membership: self.build_membership(),
            gossip_peers: self.resolve_plugin(&policies.peer_selections, cluster.membership.peers_policy.as_ref()),
            detector: period.map_or(cluster.detector, |every| to::Detector::Policy { every }),
            detection,
            transfer: cluster.transfer,
            moves_bulk: false,
            deletes: cluster.deletes,
            storage: self.build_storage(),
            cpu: cluster.cpu,
            capacity: self.name_table.nodes.iter().map(|node| node.capacity).collect(),
        }
    }

    /// Looks up `policy`, if there is one, in `registry`. Records an error if it is unknown.
    pub(super) fn resolve_plugin<T: ?Sized + 'static>(
        &mut self,
        registry: &Registry<T>,
        policy: Option<&from::NamedPolicy>,
    ) -> Option<Plugin<T>> {
        let plugin = registry.plugin(policy?);
        if plugin.is_none() {
            self.record_error(&policy?.variant_name(), "unknown policy");
        }
        plugin
    }

    fn build_membership(&mut self) -> to::Membership {
        let membership = &self.spec.cluster.membership;
        to::Membership {
            gossip_every: membership.gossip_every.0,
            mode: membership.mode,
            fan_out: membership.fan_out,
            rounds: membership.rounds,
            seeds: self.seed_nodes(),
            replaced_nodes: membership.replaced_nodes,
            commands: membership.commands,
            rules: membership.rules,
            after_restart: membership.after_restart,
            admits_clients_after: membership.admits_clients_after,
            drain_timeout: membership.drain_timeout,
            replacement_wait: membership.replacement_wait,
            just_started: membership.just_started,
            redirects_hints: membership.redirects_hints,
            handoff_ticks: membership
                .handoff_ticks
                .as_on()
                .map(|ticks| to::HandoffTicks::new(ticks.every, ticks.partitions)),
        }
    }

    fn build_storage(&mut self) -> to::Storage {
        let storage = &self.spec.cluster.storage;
        let [_, write_workers] = storage.read_write_workers();
        to::Storage {
            read: self.build_dist("cluster.storage.read", &storage.read),
            write: self.build_dist("cluster.storage.write", &storage.write),
            workers: storage.workers.0,
            workers_per_partition: storage.workers_per == from::WorkersPer::Partition,
            stages: (storage.workers_per == from::WorkersPer::Stage).then(|| to::Stages::new(write_workers)),
            queue: storage.queue,
            flush: storage.flush,
            buffer: storage.buffer.as_on().copied(),
            cache: storage.cache.as_on().map(|cache| to::Cache {
                count: cache.count,
                hit: self.build_dist("cluster.storage.cache.hit", &cache.hit),
            }),
            background: storage.background,
            throughput: bytes_per_second(&storage.throughput),
            stops_on_error: storage.stops_on_error,
            keys_in_memory: storage.keys_in_memory,
            reads_before_writes: storage.reads_before_writes,
        }
    }

    /// Builds the ring configuration, and the user's placement if there is one.
    pub(super) fn build_placement(&self) -> Result<(ring::Config, Option<ring::CustomPlacement>), String> {
        let config = self.build_ring_config();
        let placement = &self.spec.cluster.placement;
        let custom = match (&placement.replicas_policy, &placement.replicas) {
            (Some(policy), _) => {
                let plugin = self.files.policies.placements.plugin(policy);
                ring::CustomPlacement::from_policy(
                    plugin.ok_or_else(|| format!("unknown policy {:?}", policy.name.0))?,
                    &config,
                )?
            }
            (None, from::ReplicaSource::Ring) => return Ok((config, None)),
            (None, from::ReplicaSource::Sets(sets)) => {
                ring::CustomPlacement::from_lists(sets.iter().map(|set| self.node_ids(set)).collect())
            }
            (None, from::ReplicaSource::File(file)) => return Err(format!("{file} has not been loaded")),
        };
        Ok((ring::Config { kind: custom.ring_kind(), ..config }, Some(custom)))
    }

    /// Builds the configuration of the standard ring, which must satisfy all preconditions for constructing a ring.
    pub(super) fn build_ring_config(&self) -> ring::Config {
        let cluster = &self.spec.cluster;
        let nodes = self.name_table.nodes.iter().map(|node| ring::NodeSpec {
            capacity: node.capacity,
            rack: self.rack_index(&node.region, &node.rack).unwrap_or(0),
            region: self.region_index(&node.region).unwrap_or(0),
        });
        let nodes: Vec<ring::NodeSpec> = nodes.collect();
        let config = ring::Config {
            kind: self.ring_kind(),
            nodes,
            hash: cluster.placement.hash,
            boundary: cluster.placement.boundary,
            spread: cluster.placement.spread,
            by_capacity: cluster.placement.by_capacity,
            replicas: cluster.replication.n,
            seed: self.seed,
            initial_members: self.initial_members(),
        };
        match cluster.placement.tokens {
            from::TokenChoice::Random => config,
            from::TokenChoice::Allocated => ring::with_allocated_tokens(config),
        }
    }

    fn ring_kind(&self) -> ring::RingKind {
        match &self.spec.cluster.ring {
            from::Ring::RandomTokens(tokens) => ring::RingKind::RandomTokens { per_node: tokens.per_node },
            from::Ring::RandomTokensOverPartitions(tokens) => {
                ring::RingKind::RandomTokensOverPartitions { per_node: tokens.per_node, partitions: tokens.partitions }
            }
            from::Ring::EqualPartitions(equal) => ring::RingKind::EqualPartitions {
                by: match equal.partitions {
                    Some(count) => ring::PartitionCount::Partitions(count),
                    None => ring::PartitionCount::PerNode(equal.per_node.unwrap_or(32)),
                },
                assignment: equal.assignment,
            },
            from::Ring::Tokens(tokens) => {
                let node_tokens = |(name, positions): (&str, &Vec<from::Token>)| {
                    (self.node_id(name), positions.iter().map(|token| token.0.0).collect())
                };
                ring::RingKind::Tokens(tokens.iter().map(node_tokens).collect())
            }
            from::Ring::Owners(owners) => ring::RingKind::Owners(self.node_ids(owners)),
            from::Ring::Modulo => ring::RingKind::Modulo,
        }
    }

    pub(super) fn region_index(&self, name: &str) -> Option<u32> {
        self.name_table.regions.iter().position(|region| region == name).map(|index| index as u32)
    }

    /// Returns the index of a rack among the racks of all regions.
    pub(super) fn rack_index(&self, region: &str, name: &str) -> Option<u32> {
        self.name_table
            .racks
            .iter()
            .position(|(rack, rack_region)| rack == name && rack_region == region)
            .map(|index| index as u32)
    }
}

fn build_versioning(versioning: &from::Versioning) -> to::Versioning {
    let base = to::Versioning {
        scheme: Scheme::Dotted,
        new_id_after_wipe: true,
        stamp: to::StampClock::Node,
        tick: 1,
        follows_context: false,
    };
    match versioning {
        from::Versioning::VectorClock(clock) => to::Versioning {
            scheme: Scheme::VectorClock { next: clock.next, max_entries: clock.max_entries.0 },
            new_id_after_wipe: clock.new_id_after_wipe,
            ..base
        },
        from::Versioning::Dotted(dotted) => to::Versioning { new_id_after_wipe: dotted.new_id_after_wipe, ..base },
        from::Versioning::NewestSibling => {
            to::Versioning { scheme: Scheme::LastWriteWins, stamp: to::StampClock::Wall, follows_context: true, ..base }
        }
        from::Versioning::LastWriteWins(lww) => to::Versioning {
            scheme: Scheme::LastWriteWins,
            stamp: lww.clock,
            // A tick of 0 would cause a division by zero.
            tick: lww.tick.0.max(1),
            ..base
        },
    }
}

/// Returns the limit in bytes per second, or `None` if unlimited.
pub(super) fn bytes_per_second(throughput: &from::OrUnlimited<from::Throughput>) -> Option<f64> {
    throughput.0.map(|throughput| throughput.0 as f64)
}
