//! Writes and reads `distributions.csv`, the histograms of a single run. Sweeps store these in their journal.

use dynamo_sim_campaign::aggregate::{Row, stored_client_subsets};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::measure::{Distribution, Metric, MetricOp, OpClass, RunMetrics, Scope};
use dynamo_sim_data::packed_run::pack_samples;
use dynamo_sim_data::to_csv;

use super::MetricReader;
use crate::error::StoredError;

const FILE: &str = "distributions.csv";

/// Returns the file's name and contents: the samples requested in `row`, and those that runs store by default.
pub(crate) fn build_file(config: &RunConfig, measured: &RunMetrics, row: &Row) -> (&'static str, Vec<u8>) {
    let mut packed_samples = std::collections::BTreeMap::from_iter(row.samples.iter().cloned());
    let clients: Vec<_> = [None].into_iter().chain(stored_client_subsets(config).into_iter().map(Some)).collect();
    let has_failures = measured.value(&Metric::Success(MetricOp::Ops), &Scope::default()).number() != Some(1.0);
    for distribution in Distribution::all() {
        let metric = distribution.p99();
        let clients = match distribution {
            Distribution::LatencyOk(_) | Distribution::LatencySent(_) => continue,
            // Without failures, store only the histogram for all clients. Per-client histograms would double the file
            // size, and would add nothing to the percentiles that are already stored.
            Distribution::Latency(OpClass::Single(MetricOp::Ops)) if !has_failures => &clients[..1],
            Distribution::Latency(_) | Distribution::StaleAge => &clients[..],
            _ => &clients[..1],
        };
        for (window, window_index) in config
            .windows
            .iter()
            .zip(0..)
            .filter(|(_, window_index)| *window_index == 0 || !metric.is_of_the_whole_run())
        {
            for (client, id) in clients.iter().cloned().map(Option::unzip) {
                let samples =
                    measured.samples_of(distribution, &Scope { window: window_index, client: id, ..Scope::default() });
                let narrow = QueryFilter {
                    window: (window_index > 0).then(|| window.name.clone()),
                    client,
                    ..QueryFilter::default()
                };
                packed_samples
                    .extend(samples.map(|samples| (Query { metric: metric.clone(), narrow }, pack_samples(&samples))));
            }
        }
    }
    let rows =
        packed_samples.into_iter().map(|(query, packed)| vec![query.to_string().replacen(".p99", "", 1), packed]);
    (FILE, to_csv([vec!["name".into(), "packed".into()]].into_iter().chain(rows).collect()))
}

impl MetricReader<'_> {
    pub(super) fn read_run_samples(&self) -> Result<Vec<(Query, String)>, StoredError> {
        let mut samples = Vec::new();
        self.for_each_csv_row(FILE, &mut |cells| {
            let &[name, packed] = cells else { return None };
            let (path, rest) = name.split_once(' ').unwrap_or((name, ""));
            samples.extend(format!("{path}.p99 {rest}").parse().ok().map(|query| (query, packed.into())));
            Some(())
        })?;
        Ok(samples)
    }
}
