//! Lists the possible causes of a harm in a scenario, each with the `--set` overrides that remove it.
//!
//! A candidate is only a hypothesis. It is reported once `experiments` has shown that its overrides remove the harm.

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::harms::CheckHarmKind::*;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{CoveragePoint, Deletes, Flush, JoinMode, Outcome, Quorum, RepairMode, StampClock};
use dynamo_sim_core::version::MergeRule;
use dynamo_sim_core::workload::ContextRule;
use dynamo_sim_scenario::analysis::{QuorumOverride, ReplicationFactors};
use dynamo_sim_scenario::spec::{ClientGroup, Data, Mechanism, Spec, Versioning};
use dynamo_sim_scenario::{Decode, NameTable, Store};

use super::narrow_fixes::{Aim, level_changes, strict_groups};

/// Pairs of a scenario path and a value, as `--set` takes them.
pub type Overrides = Vec<(String, String)>;

/// A possible cause of a harm.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct CandidateCause {
    pub description: String,
    /// The overrides that remove this cause.
    pub overrides: Overrides,
    /// Smaller changes that may be enough, the narrowest first.
    pub narrower: Vec<Overrides>,
}

impl CandidateCause {
    pub(crate) fn new(description: &str, overrides: Overrides) -> CandidateCause {
        CandidateCause { description: description.into(), overrides, narrower: Vec::new() }
    }

    /// Combines several candidates into one that removes all their causes.
    pub(crate) fn combine<'a>(candidates: impl IntoIterator<Item = &'a CandidateCause>) -> CandidateCause {
        let (descriptions, overrides): (Vec<&str>, Vec<Overrides>) = candidates
            .into_iter()
            .map(|candidate| (candidate.description.as_str(), candidate.overrides.clone()))
            .unzip();
        CandidateCause::new(&descriptions.join("; and "), overrides.concat())
    }
}

/// Returns the configuration weaknesses that can lead to a harm. `affected` are the groups whose requests are
/// involved, the likeliest first. `is_reached` says whether any run reached a coverage point.
pub(crate) fn configuration_weaknesses(
    kind: CheckHarmKind,
    spec: &Spec,
    affected: &[&ClientGroup],
    is_reached: &dyn Fn(CoveragePoint) -> bool,
) -> Vec<CandidateCause> {
    let cluster = &spec.cluster;
    let affects_reads = matches!(kind, StaleReads | OwnWritesMissed | ReturningDeletes);
    let affects_writes =
        affects_reads || matches!(kind, LostWrites | UnreachableWrites | ShadowedWrites | MaskedWrites | LostItems);
    let is_stalled = matches!(kind, Divergence | ReturningDeletes | LostInitialValues);
    let is_failure = kind == FailedOperations;
    let versioning_cause = match cluster.versioning {
        Versioning::LastWriteWins(_) => {
            "last-write-wins keeps the write with the higher timestamp, regardless of causal order"
        }
        Versioning::NewestSibling => "nodes keep only the newer of two concurrent writes",
        _ => "vector clocks can mistake a concurrent write for an older one",
    };
    let plain = |(applies, description, overrides): (bool, &str, Overrides)| {
        (applies && !overrides.is_empty()).then(|| CandidateCause::new(description, overrides))
    };
    let before_levels = [
        (affects_writes, "writes within one tick of the clock get the same timestamp", finer_timestamps(spec)),
        (affects_writes, "a retried write takes effect a second time", no_retries(spec)),
        (!is_failure, "nodes join without receiving existing data", joins_with_data(spec)),
    ];
    let mut levels = Vec::new();
    if affects_writes {
        let aim = if affects_reads { Aim::FreshReads } else { Aim::DurableWrites };
        let minority = quorum_levels(spec, |responses, n| 2 * responses <= n);
        let description = "reads or writes wait for less than a majority of all replicas";
        levels.extend(with_narrower(description, minority, level_changes(spec, affected, aim)));
        let description = "the quorum is sloppy, so stand-ins respond in place of owners";
        levels.extend(with_narrower(description, strict_quorums(spec), strict_groups(spec, affected)));
    } else if is_failure {
        let mut narrower = level_changes(spec, affected, Aim::FewerFailures);
        let beyond_majority = quorum_levels(spec, |responses, n| responses > n / 2 + 1);
        levels.extend(if beyond_majority.is_empty() {
            let widest = narrower.pop().unwrap_or_default();
            with_narrower("reads or writes wait for replicas in other regions", widest, narrower)
        } else {
            with_narrower("reads or writes wait for more replicas than a majority requires", beyond_majority, narrower)
        });
    }
    let after_levels = [
        (kind == ReturningDeletes, "clients merge sets by union, which restores removed items", or_set_merges(spec)),
        (matches!(kind, LostItems | ReturningDeletes), "clients keep only one sibling", lossless_merges(spec)),
        (affects_writes || kind == Divergence, "tombstones are discarded", permanent_tombstones(spec, is_reached)),
        (affects_writes, versioning_cause, dotted_versions(spec)),
        (!is_failure && is_reached(CoveragePoint::UnflushedLost), "nodes lose unflushed writes", durable_writes(spec)),
        (is_stalled, "anti-entropy (repair) is off", enable_anti_entropy(spec)),
        (
            !is_failure && cluster.hints == Mechanism::Off,
            "hinted handoff is off",
            single_override("cluster.hints", "on"),
        ),
        (!is_failure && !is_like_cassandra(spec), "hints expire or are dropped", permanent_hints(is_reached)),
        (
            affects_reads && cluster.read_repair == Mechanism::Off,
            "read repair is off",
            single_override("cluster.read_repair", "on"),
        ),
        (is_failure, "requests queue for storage or CPU", unlimited_capacity(spec)),
        (spec.network.loss.0 > 0.0, "the network drops messages", single_override("network.loss", "0")),
    ];
    before_levels
        .into_iter()
        .filter_map(plain)
        .chain(levels)
        .chain(after_levels.into_iter().filter_map(plain))
        .collect()
}

fn with_narrower(description: &str, overrides: Overrides, mut narrower: Vec<Overrides>) -> Option<CandidateCause> {
    narrower.retain(|change| *change != overrides);
    (!overrides.is_empty()).then(|| CandidateCause { narrower, ..CandidateCause::new(description, overrides) })
}

/// Returns the hypothesis that timeouts are too short. It is tested only if operations fail without any fault.
/// Otherwise a longer timeout could simply outlast a fault, and the timeout would be blamed for what the fault caused.
pub(super) fn short_timeouts(spec: &Spec) -> CandidateCause {
    let client_timeouts =
        spec.clients.iter().flat_map(|group| single_override(&format!("clients.{}.timeout", group.name), "1min"));
    let overrides = client_timeouts.chain(single_override("cluster.coordination.timeout", "1min")).collect();
    CandidateCause::new("healthy nodes take longer to respond than the timeout allows", overrides)
}

/// Returns the hypothesis that a read returns a value before a quorum has it.
pub(crate) fn late_read_repair(spec: &Spec) -> Option<CandidateCause> {
    let is_blocking = spec.cluster.read_repair.as_on()?.mode == RepairMode::Blocking;
    let overrides = single_override("cluster.read_repair.mode", "blocking");
    (!is_blocking).then(|| CandidateCause::new("reads do not wait for read repair", overrides))
}

fn single_override(path: &str, value: &str) -> Overrides {
    vec![(path.into(), value.into())]
}

fn override_if(is_needed: bool, path: &str, value: &str) -> Overrides {
    if is_needed { single_override(path, value) } else { Vec::new() }
}

/// Returns overrides that set R or W to `quorum` wherever `differs(responses waited for, N)` is true.
fn quorum_levels(spec: &Spec, differs: fn(u32, u32) -> bool) -> Overrides {
    let replicas = ReplicationFactors::new(spec, &NameTable::of(spec));
    let mut changes = Overrides::new();
    let mut add = |quorums: QuorumOverride, path: &str, is_used: [bool; 2]| {
        let sides =
            [("r", quorums.r), ("w", quorums.w)].into_iter().zip(replicas.required_responses(quorums)).zip(is_used);
        for (((side, (count, level)), answers), is_used) in sides {
            let path = if count.is_some() || level.is_some() { path } else { "cluster.replication" };
            let change = (format!("{path}.{side}"), "quorum".to_string());
            if is_used && differs(answers.count, replicas.replica_counts(quorums.n).n) && !changes.contains(&change) {
                changes.push(change);
            }
        }
    };
    for group in &spec.clients {
        for quorums in QuorumOverride::all_from_group(group) {
            add(quorums, &format!("clients.{}", group.name), [true, group.writes()]);
        }
    }
    if spec.script.iter().any(|step| step.action.operation().is_some()) {
        add(QuorumOverride::default(), "", [true; 2]);
    }
    // Remove the group's list of levels too, or its policy would keep choosing among them.
    for path in
        spec.clients.iter().filter(|group| group.levels.is_some()).map(|group| format!("clients.{}.", group.name))
    {
        changes.extend(override_if(
            changes.iter().any(|(changed, _)| changed.starts_with(&path)),
            &format!("{path}levels"),
            "null",
        ));
    }
    changes
}

pub(crate) fn finer_timestamps(spec: &Spec) -> Overrides {
    let Versioning::LastWriteWins(stamps) = &spec.cluster.versioning else { return Vec::new() };
    override_if(stamps.tick > Span(1_000), "cluster.versioning.last_write_wins.tick", "1us")
}

pub(crate) fn no_retries(spec: &Spec) -> Overrides {
    // A client's timestamp stays the same when it retries.
    if matches!(&spec.cluster.versioning, Versioning::LastWriteWins(stamps) if stamps.clock == StampClock::Client) {
        return Vec::new();
    }
    // An attempt that failed for another reason has had no effect.
    let retries_timeouts = |group: &&ClientGroup| group.retries > 0 && group.retry_rule.on.contains(&Outcome::Timeout);
    let groups = spec.clients.iter().filter(|group| group.writes()).filter(retries_timeouts);
    groups.flat_map(|group| single_override(&format!("clients.{}.retries", group.name), "0")).collect()
}

pub(crate) fn whole_clocks(spec: &Spec) -> Overrides {
    let has_vector_clocks = matches!(spec.cluster.versioning, Versioning::VectorClock(_));
    override_if(has_vector_clocks, "cluster.versioning.vector_clock.max_entries", "unlimited")
}

pub(crate) fn joins_with_data(spec: &Spec) -> Overrides {
    override_if(spec.cluster.transfer.joins == JoinMode::Empty, "cluster.transfer.joins", "with_data")
}

/// Returns whether the scenario models Cassandra or ScyllaDB. They have only last-write-wins, and their hints expire
/// with their tombstones.
fn is_like_cassandra(spec: &Spec) -> bool {
    spec.expanded_store.is_some_and(|store| store != Store::Riak3)
}

fn strict_quorums(spec: &Spec) -> Overrides {
    let groups = spec.clients.iter().filter(|group| group.quorum == Some(Quorum::Sloppy));
    let mut changes =
        override_if(spec.cluster.replication.quorum == Quorum::Sloppy, "cluster.replication.quorum", "strict");
    changes.extend(groups.flat_map(|group| single_override(&format!("clients.{}.quorum", group.name), "strict")));
    changes
}

fn or_set_merges(spec: &Spec) -> Overrides {
    let groups = spec.clients.iter().filter(|group| group.data == Data::Set(MergeRule::SetUnion));
    groups.flat_map(|group| single_override(&format!("clients.{}.data.set.merge", group.name), "or_set")).collect()
}

fn lossless_merges(spec: &Spec) -> Overrides {
    let changes = spec.clients.iter().flat_map(|group| match group.data {
        Data::Set(MergeRule::SetNewest) => single_override(&format!("clients.{}.data.set.merge", group.name), "or_set"),
        Data::Counter(MergeRule::CounterNewest) => {
            single_override(&format!("clients.{}.data.counter.merge", group.name), "sum")
        }
        _ => Vec::new(),
    });
    changes.collect()
}

fn permanent_tombstones(spec: &Spec, is_reached: &dyn Fn(CoveragePoint) -> bool) -> Overrides {
    match spec.cluster.deletes {
        Deletes::Remove => single_override("cluster.deletes", "tombstone"),
        Deletes::Tombstone { .. } => {
            override_if(is_reached(CoveragePoint::TombstoneReaped), "cluster.deletes.tombstone.keep", "forever")
        }
    }
}

fn dotted_versions(spec: &Spec) -> Overrides {
    // Don't try dotted versions if some clients write without a context: each such write would remain as a sibling, and
    // the run would take very long.
    let is_blind = spec.clients.iter().any(|group| group.write_context() == Some(ContextRule::None));
    let is_possible = !is_blind && !is_like_cassandra(spec);
    override_if(
        is_possible && !matches!(spec.cluster.versioning, Versioning::Dotted(_)),
        "cluster.versioning",
        "dotted",
    )
}

fn durable_writes(spec: &Spec) -> Overrides {
    let storage = &spec.cluster.storage;
    let flush = override_if(storage.flush != Flush::BeforeAck, "cluster.storage.flush", "before_ack");
    [flush, override_if(storage.buffer != Mechanism::Off, "cluster.storage.buffer", "off")].concat()
}

/// Returns overrides that enable anti-entropy. The interval aims at twenty rounds during `settle`, which the guarantee
/// of convergence assumes.
fn enable_anti_entropy(spec: &Spec) -> Overrides {
    let is_off = spec.cluster.anti_entropy.as_on().is_none_or(|repair| repair.every.is_none());
    let every = Span((spec.settle.0 / 20).clamp(Span::from_secs(1).0 / 10, Span::from_secs(60).0));
    override_if(is_off, "cluster.anti_entropy", &format!(r#"{{"every":{}}}"#, every.encode_node().to_json()))
}

fn permanent_hints(is_reached: &dyn Fn(CoveragePoint) -> bool) -> Overrides {
    let ttl = override_if(is_reached(CoveragePoint::HintExpired), "cluster.hints.ttl", "never");
    [ttl, override_if(is_reached(CoveragePoint::HintDropped), "cluster.hints.max_per_node", "unlimited")].concat()
}

fn unlimited_capacity(spec: &Spec) -> Overrides {
    let storage = &spec.cluster.storage;
    let takes_time = [&storage.read, &storage.write].iter().any(|time| time.encode() != Span::ZERO.encode());
    let workers = override_if(takes_time && storage.workers.0.is_some(), "cluster.storage.workers", "unlimited");
    let has_write_workers = storage.write_workers.as_ref().is_some_and(|workers| workers.0.is_some());
    let write_workers = override_if(takes_time && has_write_workers, "cluster.storage.write_workers", "unlimited");
    let throughput = override_if(storage.throughput.0.is_some(), "cluster.storage.throughput", "unlimited");
    let admission = override_if(
        spec.cluster.coordination.admission.limit.0.is_some(),
        "cluster.coordination.admission.limit",
        "unlimited",
    );
    [workers, write_workers, throughput, admission, override_if(spec.cluster.cpu != Span::ZERO, "cluster.cpu", "0s")]
        .concat()
}
