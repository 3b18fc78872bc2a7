//! `distributions.csv`: the histograms of a single run, which a sweep has in its journal.

use dynamo_sim_data::packed_run::pack_samples;

use super::Numbers;
use crate::campaign::aggregate::Row;
use crate::campaign::aggregate::parts::stored_clients;
use crate::check::expectation::{Narrow, Query};
use crate::cluster::config::RunConfig;
use crate::measure::metrics::{Distribution, Metric, MetricOp, OpClass};
use crate::measure::{Measured, Scope};
use crate::results::error::StoredError;
use crate::results::tables::csv;

const FILE: &str = "distributions.csv";

/// The name and the content of the file, with the samples that `row` was asked for and those that runs store unasked.
pub(in crate::results) fn file(config: &RunConfig, measured: &Measured, row: &Row) -> (&'static str, Vec<u8>) {
    let mut all = std::collections::BTreeMap::from_iter(row.samples.iter().cloned());
    let clients: Vec<_> = [None].into_iter().chain(stored_clients(config).into_iter().map(Some)).collect();
    let has_failures = measured.value(&Metric::Success(MetricOp::Ops), &Scope::default()).number() != Some(1.0);
    for distribution in Distribution::all() {
        let metric = distribution.p99();
        let clients = match distribution {
            Distribution::LatencyOk(_) | Distribution::LatencySent(_) => continue,
            // By clients it would double the file, and it differs from the stored percentiles only where failures rank last.
            Distribution::Latency(OpClass::Single(MetricOp::Ops)) if !has_failures => &clients[..1],
            Distribution::Latency(_) | Distribution::StaleAge => &clients[..],
            _ => &clients[..1],
        };
        for (window, number) in
            config.windows.iter().zip(0..).filter(|(_, number)| *number == 0 || !metric.is_of_the_whole_run())
        {
            for (client, id) in clients.iter().cloned().map(Option::unzip) {
                let samples =
                    measured.samples_of(distribution, &Scope { window: number, client: id, ..Scope::default() });
                let narrow = Narrow { window: (number > 0).then(|| window.name.clone()), client, ..Narrow::default() };
                all.extend(samples.map(|samples| (Query { metric: metric.clone(), narrow }, pack_samples(&samples))));
            }
        }
    }
    let rows = all.into_iter().map(|(query, packed)| vec![query.to_string().replacen(".p99", "", 1), packed]);
    (FILE, csv([vec!["name".into(), "packed".into()]].into_iter().chain(rows).collect()))
}

impl Numbers<'_> {
    pub(super) fn samples_of_run(&self) -> Result<Vec<(Query, String)>, StoredError> {
        let mut all = Vec::new();
        self.each_line(FILE, &mut |cells| {
            let &[name, packed] = cells else { return None };
            let (path, rest) = name.split_once(' ').unwrap_or((name, ""));
            all.extend(format!("{path}.p99 {rest}").parse().ok().map(|query| (query, packed.into())));
            Some(())
        })?;
        Ok(all)
    }
}
