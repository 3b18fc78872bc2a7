//! Collects the modelling assumptions that are reported with a case table.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use std::io;

use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_core::measure::humanize::{pluralize, with_commas};
use dynamo_sim_core::protocol::DiskFate;
use dynamo_sim_data::encoding::{is_default, rounded_option};
use dynamo_sim_scenario::Setting;
use dynamo_sim_scenario::spec::{Action, Arrival, ClientGroup, KeyChoice};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::max_over_runs;

/// The assumptions about workload and resources that the results of the cases depend on.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct CaseAssumptions {
    /// A description of each client group's keys, such as `10,000 keys, equally likely`.
    pub keys: Vec<String>,
    /// The utilization of the busiest disk or CPU in the fault-free case. It is 0 if requests use neither, and
    /// null if there is no such case.
    #[serde(serialize_with = "rounded_option")]
    pub utilization: Option<f64>,
    /// Whether any clients are closed-loop, and so send nothing while they wait for a response.
    pub closed_clients: bool,
    /// Whether data is streamed between nodes without using disk time.
    pub free_streams: bool,
    /// Whether some clients learn immediately which nodes a fault makes unreachable. This and the next field
    /// exist since format 14.
    #[serde(default, skip_serializing_if = "is_default")]
    pub failures_known_at_once: bool,
    /// Whether crashed nodes lose their unflushed writes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub loses_unflushed_writes: bool,
}

impl CaseAssumptions {
    /// Collects the assumptions behind the cases of one candidate configuration.
    pub(super) fn from_cases(cases: &[&Setting], aggregate: &Aggregate) -> io::Result<CaseAssumptions> {
        let spec = &cases[0].spec;
        let mut keys: Vec<String> = spec.clients.iter().map(describe_keys).collect();
        keys.dedup();
        let fault_free = cases.iter().find(|case| case.spec.script.is_empty());
        let mut utilization = None;
        if let Some(fault_free) = fault_free {
            let utilizations =
                max_over_runs(aggregate, fault_free.number, [Metric::CpuUtilization, Metric::StorageUtilization])?;
            utilization = Some(utilizations.into_iter().flatten().fold(0.0, f64::max));
        }

        let mut changes_membership = false;
        let mut loses_nodes = false;
        let mut loses_unflushed_writes = false;
        for step in cases.iter().flat_map(|case| &case.spec.script) {
            let action = &step.action;
            changes_membership |= action.disturbs() && !action.is_fault();
            loses_nodes |= action.is_outage();
            loses_unflushed_writes |=
                matches!(action, Action::Crash(crash) if crash.written_disk == Some(DiskFate::TailLost));
        }

        Ok(CaseAssumptions {
            keys,
            utilization,
            closed_clients: spec.clients.iter().any(|group| matches!(group.arrival, Arrival::Closed(_))),
            free_streams: changes_membership && spec.cluster.storage.throughput.0.is_none(),
            failures_known_at_once: loses_nodes && spec.clients.iter().any(ClientGroup::detects_failures_immediately),
            loses_unflushed_writes,
        })
    }
}

fn describe_keys(group: &ClientGroup) -> String {
    let keys = || pluralize(group.keys.count().unwrap_or(0), "key");
    match (&group.arrival, &group.keys) {
        (Arrival::Trace(_), _) => "keys from a trace".into(),
        (_, KeyChoice::Uniform(_) | KeyChoice::Sequential(_)) => format!("{}, uniform", keys()),
        (_, KeyChoice::Zipf(zipf)) if group.scrambled => format!("{}, scrambled Zipf {}", keys(), zipf.exponent),
        (_, KeyChoice::Zipf(zipf) | KeyChoice::Latest(zipf)) => format!("{}, Zipf {}", keys(), zipf.exponent),
        (_, KeyChoice::Hot(hot)) => format!("{}, {} of them hot", keys(), with_commas(hot.hot.into())),
        (_, KeyChoice::New) => "new keys".into(),
        (_, KeyChoice::Only(names)) => pluralize(names.len(), "key"),
    }
}
