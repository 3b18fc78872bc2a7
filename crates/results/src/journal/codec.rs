//! Encodes a run as a line of a journal and decodes it again. Metric values are stored without their names, in the
//! order that the journal's first line lists.

use std::collections::BTreeSet;
use std::sync::Arc;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::aggregate::{Distributions, OperationSubset, Record, Row, stored_window_metrics};
use dynamo_sim_campaign::runs::{Checks, RegionTimeline, RunSeries, RunSummary};
use dynamo_sim_campaign::statistics::{LatencyPool, Population};
use dynamo_sim_core::check::{Property, PropertyResult, Query, Subject};
use dynamo_sim_core::measure::{Distribution, Freshness, Metric, MetricOp, MetricValue, OpClass};
use dynamo_sim_data::packed_run::{
    UnknownValues, Values, is_plausible_count, pack_freshness, pack_latency, pack_series, tag_freshness_samples,
    unpack_freshness, unpack_latency, unpack_metric_values, unpack_series, with_parsed_json,
};
use dynamo_sim_data::{Packer, Unpacker};
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};

use super::header_line::Schema;
use super::layout::Layout;
use super::{facts, formats};

/// The metrics of the lines that this build writes.
#[derive(Clone, Debug)]
struct Vocabulary {
    all: Vec<Metric>,
    windows: Vec<Metric>,
}

/// A stored run's metrics, including those unknown to this build.
#[derive(Debug)]
pub(super) struct StoredRow {
    pub row: Row,
    pub unknown: UnknownValues,
    unknown_in_windows: UnknownValues,
}

pub(super) type StoredValues = (Values, UnknownValues);

impl StoredRow {
    pub(super) fn new(
        columns: StoredValues,
        windows: Vec<(String, StoredValues)>,
        unavailability: Option<f64>,
    ) -> StoredRow {
        let (columns, unknown) = columns;
        let mut unknown_in_windows = Vec::new();
        let window = |(name, (known, unknown)): (String, StoredValues)| {
            unknown_in_windows.extend(unknown);
            (name, known)
        };
        let windows = windows.into_iter().map(window).collect();
        StoredRow { row: Row { columns, windows, unavailability, ..Row::default() }, unknown, unknown_in_windows }
    }
}

/// Encodes and decodes the runs of a campaign as journal lines.
#[derive(Clone, Debug)]
pub struct Codec {
    vocabulary: Arc<Vocabulary>,
    /// The layout of the lines that this build writes.
    pub(super) current_layout: Arc<Layout>,
    /// The layout of the journal that was opened last, cached because the shards of a sweep share it.
    last_layout: Arc<Layout>,
    /// The column names seen so far that this build has no metric for.
    unknown: BTreeSet<String>,
    unknown_in_windows: BTreeSet<String>,
    pub checks: Arc<Checks>,
    settings: usize,
    seeds: (u64, u64),
    /// The interned reasons of inconclusive findings.
    reasons: BTreeSet<&'static str>,
}

impl Codec {
    /// Creates a codec for the runs of `campaign`.
    pub fn for_campaign(campaign: &Campaign) -> Codec {
        Codec::with_checks(Arc::clone(&campaign.checks), campaign.loaded.settings.len(), campaign.seeds)
    }

    fn with_checks(checks: Arc<Checks>, settings: usize, seeds: (u64, u64)) -> Codec {
        let current = Arc::new(Layout::new(Schema::current(Some(&checks))));
        Codec {
            vocabulary: Arc::new(Vocabulary { all: Metric::all(), windows: stored_window_metrics() }),
            last_layout: Arc::clone(&current),
            current_layout: current,
            unknown: BTreeSet::new(),
            unknown_in_windows: BTreeSet::new(),
            checks,
            settings,
            seeds,
            reasons: BTreeSet::new(),
        }
    }

    /// Returns the layout for `schema`, reusing the cached one if it matches.
    pub(super) fn layout(&self, schema: Schema) -> Arc<Layout> {
        if self.last_layout.schema == schema { Arc::clone(&self.last_layout) } else { Arc::new(Layout::new(schema)) }
    }

    /// Returns the layout for `schema`, and caches it for the journal about to be read.
    pub(super) fn open(&mut self, schema: Schema) -> Arc<Layout> {
        self.last_layout = self.layout(schema);
        Arc::clone(&self.last_layout)
    }

    /// Narrows `"all"` in the expectations to the properties that the last journal's build may have checked.
    pub(crate) fn restrict_to_checked_properties(&self, campaign: &mut Campaign) {
        for expectation in &mut campaign.expectations {
            if let Subject::Property { properties, is_all: true, .. } = &mut expectation.subject {
                for asserted in properties.iter_mut() {
                    asserted.retain(|property| self.last_layout.may_have_checked(*property));
                }
            }
        }
        campaign.rebuild_requirements();
    }

    /// Returns a property that the campaign needs but the last journal's runs did not check.
    pub(crate) fn unchecked_property(&self) -> Option<Property> {
        self.checks.properties.iter().copied().find(|property| !self.last_layout.may_have_checked(*property))
    }

    /// Returns the properties in the last journal that this build does not know.
    pub(crate) fn unknown_properties(&self) -> Vec<String> {
        let names = self.last_layout.schema.findings.iter().flatten();
        names.filter(|name| Property::from_name(name).is_none()).cloned().collect()
    }

    /// Returns the columns read so far that this build has no metric for.
    pub(crate) fn unknown_columns(&self) -> Vec<String> {
        self.unknown.iter().cloned().collect()
    }

    /// Returns the per-window columns read so far that this build has no metric for.
    pub(crate) fn unknown_window_columns(&self) -> Vec<String> {
        self.unknown_in_windows.iter().cloned().collect()
    }

    /// Encodes a run as a journal line without its checksum. Empty fields are left out.
    pub fn encode(&self, record: &Record) -> String {
        let Record { summary: kept, row, distributions } = record;
        let vocabulary = &self.vocabulary;
        let mut line = Fields::default();

        line.put("setting", json!(kept.setting));
        line.put("seed", json!(kept.seed));
        line.put("digest", json!(format!("{:032x}", kept.digest)));
        line.put("broken_step", json!(kept.violated_step));
        line.put("failed", json!(kept.failed));
        line.put("answers", pack_to_json(&|packer| kept.values.iter().for_each(|value| packer.write_value(*value))));
        line.put("facts", kept.facts.iter().map(facts::encode).collect());
        line.put("findings", kept.findings.iter().map(encode_finding).collect());

        if !row.columns.is_empty() {
            line.put("columns", pack_to_json(&|packer| packer.write_values(&vocabulary.all, &row.columns)));
        }
        let windows = row.windows.iter().map(|(name, values)| {
            json!([name, pack_to_json(&|packer| packer.write_values(&vocabulary.windows, values))])
        });
        line.put("windows", windows.collect());
        if let Some(fraction) = row.unavailability {
            line.put("unavailability", pack_to_json(&|packer| packer.write_value(MetricValue::Number(fraction))));
        }

        line.put(
            "latency",
            pack_to_json(&|packer| distributions.latency.iter().for_each(|latency| pack_latency(packer, latency))),
        );
        line.put("fresh", pack_to_json(&|packer| pack_freshness(packer, &distributions.freshness)));
        line.put("pools", distributions.pools.iter().map(encode_pool).collect());

        line.put("tail", super::tail::encode(&distributions.tail));
        line.put("groups", json!(row.groups));
        line.put("parts", row.parts.iter().map(|part| self.encode_part(part)).collect());
        line.put("weights", row.weights.iter().map(|part| self.encode_part(part)).collect());
        line.put("asked", row.asked.iter().map(encode_answer).collect());
        line.put("single_weights", row.single_weights.iter().map(encode_answer).collect());
        line.put("samples", row.samples.iter().map(|(query, packed)| json!([query.to_string(), packed])).collect());
        if let Some(series) = &row.series {
            line.put("series", encode_series(series));
        }
        line.put("unrecovered", json!(row.unrecovered));
        line.put("unfinished_times", json!(row.unfinished_times));
        if let Some(timeline) = &row.course {
            line.put("course", json!(timeline));
        }
        Json::Object(line.0).to_string()
    }

    fn encode_part(&self, (part, values): &(OperationSubset, Values)) -> Json {
        json!([part.window, part.clients, pack_to_json(&|packer| packer.write_values(&self.vocabulary.all, values))])
    }

    /// Decodes a line that `encode` produced, or returns `None` if it is not a run of this campaign.
    pub fn decode_current(&mut self, text: &[u8]) -> Option<Record> {
        self.decode(text, &Arc::clone(&self.current_layout))
    }

    /// Decodes a line of a journal with the given layout.
    pub(super) fn decode(&mut self, text: &[u8], layout: &Layout) -> Option<Record> {
        let mut record = None;
        with_parsed_json(text, &mut |json| record = self.decode_record(json, layout));
        record
    }

    pub(super) fn decode_record(&mut self, json: &Json, layout: &Layout) -> Option<Record> {
        let setting = u32::try_from(json["setting"].as_u64()?).ok()?;
        let seed = json["seed"].as_u64().filter(|seed| (self.seeds.0..=self.seeds.1).contains(seed))?;
        let StoredRow { row, unknown, unknown_in_windows } = formats::decode_row(json, layout)?;
        let distributions = formats::decode_distributions(json, layout, &row)?;
        let (answers, facts) = formats::decode_answers_and_facts(json, layout, &self.checks, &row)?;
        let findings = json["findings"].as_array().into_iter().flatten();
        let findings =
            findings.map(|json| self.decode_finding(&formats::upgrade_finding(json, layout))).collect::<Option<_>>()?;
        let kept = RunSummary {
            setting: Some(setting).filter(|setting| (*setting as usize) < self.settings)?,
            seed,
            digest: u128::from_str_radix(json["digest"].as_str()?, 16).ok()?,
            violated_step: formats::decode_violated_step(json, layout),
            checks: Arc::clone(&self.checks),
            values: answers,
            facts,
            findings: layout.findings(&self.checks, findings)?,
            failed: json["failed"].as_str().map(String::from),
        };
        self.unknown.extend(unknown.into_iter().map(|(name, _)| name));
        self.unknown_in_windows.extend(unknown_in_windows.into_iter().map(|(name, _)| name));
        Some(Record { summary: kept, row, distributions })
    }

    /// Decodes a finding. Its reason must be a `&'static str`, so each of the few distinct reasons is leaked once.
    fn decode_finding(&mut self, json: &Json) -> Option<PropertyResult> {
        if json == 0 {
            return Some(PropertyResult::Held);
        }
        if let Some(reason) = json.as_str() {
            let interned = self.reasons.get(reason).copied().unwrap_or_else(|| String::from(reason).leak());
            self.reasons.insert(interned);
            return Some(PropertyResult::NotJudged(interned));
        }
        Some(PropertyResult::Violated { violations: json[0].as_u64()?, example: json[1].as_str()?.to_string() })
    }
}

fn encode_finding(finding: &PropertyResult) -> Json {
    match finding {
        PropertyResult::Held => json!(0),
        PropertyResult::Violated { violations, example } => json!([violations, example]),
        PropertyResult::NotJudged(reason) => json!(reason),
    }
}

pub(super) fn decode_packed_row(json: &Json, layout: &Layout) -> Option<StoredRow> {
    let columns = json["columns"].as_str().map_or(Some(StoredValues::default()), |text| layout.columns.unpack(text));
    let windows = json["windows"].as_array().map_or(&[][..], Vec::as_slice);
    let window =
        |window: &Json| Some((window[0].as_str()?.to_string(), layout.window_columns.unpack(window[1].as_str()?)?));
    let unavailability = match json["unavailability"].as_str() {
        None => None,
        Some(fraction) => Some(Unpacker::new(fraction).read_value()?.number()?),
    };
    let mut stored = StoredRow::new(columns?, windows.iter().map(window).collect::<Option<_>>()?, unavailability);
    stored.row.unrecovered = json["unrecovered"].as_str().map(String::from);
    if !json["unfinished_times"].is_null() {
        stored.row.unfinished_times = Vec::deserialize(&json["unfinished_times"]).ok()?;
    }
    if !json["groups"].is_null() {
        stored.row.groups = Vec::deserialize(&json["groups"]).ok()?;
    }
    if !json["course"].is_null() {
        let timeline = RegionTimeline::deserialize(&json["course"]).ok().filter(RegionTimeline::is_well_formed)?;
        stored.row.course = Some(Box::new(timeline));
    }
    Some(stored)
}

/// Decodes a row together with its subsets, additional metrics and series.
pub(super) fn decode_full_row(json: &Json, layout: &Layout) -> Option<Row> {
    let mut row = formats::decode_row(json, layout)?.row;
    row.parts =
        json["parts"].as_array().into_iter().flatten().map(|json| decode_part(layout, json)).collect::<Option<_>>()?;
    row.asked = decode_by_query(&json["asked"], |text| Unpacker::new(text).read_value())?;
    row.weights = json["weights"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|json| decode_part(layout, json))
        .collect::<Option<_>>()?;
    row.single_weights = decode_by_query(&json["single_weights"], |text| Unpacker::new(text).read_value())?;
    row.samples = decode_by_query(&json["samples"], |text| Some(text.into()))?;
    let visibility = Query { metric: Distribution::Visibility.p99(), narrow: Default::default() };
    row.samples.extend(json["fresh"].as_str().map(|packed| (visibility, tag_freshness_samples(packed))));
    let answers = json["answers"].as_str().and_then(unpack_metric_values).unwrap_or_default();
    row.expected =
        layout.queries.iter().zip(answers).filter_map(|(query, value)| Some((query.clone()?, value))).collect();
    if let series @ Json::Array(_) = &json["series"] {
        let bucket_ns = series[0].as_u64()?;
        let until_ns = series[1].as_u64()?;
        let faults = Vec::deserialize(&series[2]).ok()?;
        let values = decode_by_query(&series[3], |text| unpack_series(text, formats::series_have_weights(layout)))?;
        row.series = Some(Box::new(RunSeries { bucket_ns, until_ns, faults, values }));
    }
    Some(row)
}

fn decode_part(layout: &Layout, json: &Json) -> Option<(OperationSubset, Values)> {
    let [window, clients] = [0, 1].map(|index| json[index].as_str().map(String::from));
    let (values, _) = layout.columns.unpack(json[2].as_str()?)?;
    Some((OperationSubset { window, clients }, values))
}

/// Decodes pairs of a query name and packed values, skipping names that this build does not know.
fn decode_by_query<T, L: FromIterator<(Query, T)>>(pairs: &Json, unpack: impl Fn(&str) -> Option<T>) -> Option<L> {
    let known =
        pairs.as_array().into_iter().flatten().filter_map(|pair| Some((pair[0].as_str()?.parse().ok()?, &pair[1])));
    known.map(|(query, packed)| Some((query, unpack(packed.as_str()?)?))).collect()
}

pub(super) fn decode_packed_distributions(json: &Json, row: &Row) -> Option<Distributions> {
    Some(Distributions {
        freshness: unpack_freshness(json["fresh"].as_str().unwrap_or_default())?,
        tail: super::tail::decode(&json["tail"])?,
        ..decode_packed_latencies(json, row)?
    })
}

pub(super) fn decode_packed_latencies(json: &Json, row: &Row) -> Option<Distributions> {
    let count = |metric: Metric| row.number(&metric).map_or(0, |count| u64::from(count as u32));
    Some(Distributions {
        latency: unpack_latency(json["latency"].as_str().unwrap_or_default())?,
        freshness: Freshness::default(),
        tail: Default::default(),
        unfinished: std::array::from_fn(|kind| count(Metric::Unfinished(MetricOp::ALL[kind]))),
        unfinished_multi_gets: count(Metric::MultiGetUnfinished),
        pools: json["pools"].as_array().into_iter().flatten().map(decode_pool).collect::<Option<_>>()?,
    })
}

/// The fields of a line. Empty ones are left out.
#[derive(Default)]
struct Fields(Map<String, Json>);

impl Fields {
    fn put(&mut self, name: &str, value: Json) {
        let is_empty = value.is_null() || value == "" || value == json!([]);
        if !is_empty {
            self.0.insert(name.into(), value);
        }
    }
}

fn pack_to_json(pack: &dyn Fn(&mut Packer)) -> Json {
    let mut packer = Packer::default();
    pack(&mut packer);
    packer.finish().into()
}

fn encode_answer((query, value): &(Query, MetricValue)) -> Json {
    json!([query.to_string(), pack_to_json(&|packer| packer.write_value(*value))])
}

fn encode_series(series: &RunSeries) -> Json {
    let RunSeries { bucket_ns, until_ns, faults, values } = series;
    let values = values
        .iter()
        .map(|(query, points)| json!([query.to_string(), pack_to_json(&|packer| pack_series(packer, points))]));
    json!([bucket_ns, until_ns, faults, Json::from_iter(values)])
}

fn encode_pool((population, pool): (&Population, &LatencyPool)) -> Json {
    let successes = pack_to_json(&|packer| pack_latency(packer, (&(population.class().index(), 0), &pool.ok)));
    json!([population.window, population.client, population.from_sent, pool.failed, successes])
}

fn decode_pool(json: &Json) -> Option<(Population, LatencyPool)> {
    let ((kind, _), ok) = unpack_latency(json[4].as_str()?)?.pop_first()?;
    let [window, client] = [0, 1].map(|index| json[index].as_str().map(String::from));
    let population = Population {
        window,
        client,
        from_sent: json[2].as_bool()?,
        ..Population::for_all_clients(OpClass::ALL[kind], None)
    };
    Some((population, LatencyPool { ok, failed: json[3].as_u64().filter(|failed| is_plausible_count(*failed))? }))
}

#[cfg(test)]
mod tests {
    use dynamo_sim_campaign::runs::{Backlog, Fact, FactValue, LateWrite};
    use dynamo_sim_core::check::{Opportunities, Query, QueryFilter};
    use dynamo_sim_core::kernel::{SimTime, Span};
    use dynamo_sim_core::measure::{DurationStats, SparseHistogram, Threshold};

    use super::*;

    fn extreme_distributions() -> Distributions {
        let mut stats = DurationStats::<11>::default();
        for ns in [1, 2_000, 2_000, 5_000_000_000, u64::MAX] {
            stats.record(ns);
        }
        let mut freshness = Freshness::default();
        freshness.record(Span(70), SimTime::ZERO, true);
        for read in 0..3 {
            freshness.record(Span(u64::MAX), SimTime::ZERO, read == 1);
        }
        freshness.record_threshold(Threshold::From(Span(1_234_567)), 3);
        freshness.record_threshold(Threshold::Never, 2);
        let ann_puts = Population {
            client: Some("ann".into()),
            from_sent: true,
            ..Population::for_all_clients(MetricOp::Put, Some("down"))
        };
        let pools = [
            (ann_puts, LatencyPool { ok: SparseHistogram::of(&stats), failed: 0 }),
            (
                Population::for_all_clients(MetricOp::Get, Some("down")),
                LatencyPool { ok: SparseHistogram::default(), failed: 3 },
            ),
        ];
        let (latency, pools) = ([((1, 0), SparseHistogram::of(&stats))].into(), pools.into());
        Distributions { latency, freshness, pools, ..Distributions::default() }
    }

    fn extreme_record() -> Record {
        let metric = |path: &str| Metric::from_path(path).expect("a metric");
        let query = |path: &str| Query { metric: metric(path), narrow: QueryFilter::default() };
        let numbers =
            [0.1 + 0.2, 1.0 / 3.0, 5e-324, f64::MAX, -0.0, 1e21, 123_456_789.123_456_79, std::f64::consts::SQRT_2];
        let columns = Metric::all().into_iter().zip(numbers.map(MetricValue::Number)).collect();
        let queries = ["get.count", "convergence.time", "fresh_at(52.15ms)", "lost.writes"];
        let properties = [Property::Regular, Property::Convergence, Property::Linearizable];
        let facts = [
            (Fact::Opportunities, FactValue::Opportunities(Opportunities::ALL)),
            (Fact::LateWrite, FactValue::LateWrite(LateWrite::WithVectorClocks)),
            (Fact::Backlog, FactValue::Backlog(Backlog::Grew(-0.1 - 0.2))),
            (Fact::IsImprecise(query("get.count")), FactValue::IsImprecise(true)),
            (Fact::ValueForBound(query("get.count")), FactValue::ValueForBound(MetricValue::Never)),
            (Fact::ValueForBound(query("put.count")), FactValue::Absent),
            (Fact::Reads(query("fresh_at(52.15ms)")), FactValue::Reads(12)),
        ];
        let requested_facts = facts.iter().map(|(fact, _)| fact.clone()).collect();
        let checks = Arc::new(Checks {
            queries: queries.map(query).into(),
            facts: requested_facts,
            properties: properties.into(),
            ..Checks::default()
        });
        let kept = RunSummary {
            setting: 2,
            seed: 5,
            digest: u128::MAX - 3,
            violated_step: Some("p".into()),
            checks,
            facts: facts.map(|(_, value)| value).into(),
            values: vec![
                MetricValue::TooFewSamples,
                MetricValue::Never,
                MetricValue::NotJudged,
                MetricValue::Number(7.0),
            ],
            findings: vec![
                PropertyResult::Violated { violations: 7, example: "\"quoted\"\nand broken".into() },
                PropertyResult::NotJudged("because"),
                PropertyResult::Held,
            ],
            failed: None,
        };
        let windows = vec![("down".to_string(), vec![(metric("ops.success"), MetricValue::Number(0.1))])];
        Record {
            summary: kept,
            row: Row {
                parts: Default::default(),
                columns,
                windows,
                unavailability: Some(0.1),
                unrecovered: Some("down".into()),
                course: Some(Box::default()),
                ..Row::default()
            },
            distributions: extreme_distributions(),
        }
    }

    #[test]
    fn record_round_trips_bit_for_bit() {
        let record = extreme_record();
        let codec = Codec::with_checks(Arc::clone(&record.summary.checks), 3, (5, 5));
        let line = codec.encode(&record);
        let read = |line: &str, codec: &Codec| codec.clone().decode_current(line.as_bytes());
        let decoded = read(&line, &codec).expect("it is a run of this plan");
        assert_eq!((&decoded.summary, &decoded.row), (&record.summary, &record.row));
        let bits = |record: &Record| -> Vec<Option<u64>> {
            record.row.columns.iter().map(|(_, value)| value.number().map(f64::to_bits)).collect()
        };
        assert_eq!(bits(&decoded), bits(&record), "zero keeps its sign, too");
        assert_eq!(decoded.distributions.latency, record.distributions.latency);
        assert_eq!(decoded.distributions.pools, record.distributions.pools);
        assert!(decoded.distributions.freshness.cells().eq(record.distributions.freshness.cells()));
        assert_eq!(codec.encode(&decoded), line);
        let failed = Record::failed(RunSummary::failed(
            2,
            5,
            &codec.checks,
            "attempt to add with overflow (node/get.rs:7)".into(),
        ));
        let decoded = read(&codec.encode(&failed), &codec).expect("it is a run of this plan");
        assert_eq!((decoded.summary, decoded.row), (failed.summary, failed.row), "a run that failed is one, too");
        // Runs outside the plan are rejected: another setting, another seed, other checks.
        assert!(read(&line, &Codec { settings: 2, ..codec.clone() }).is_none());
        assert!(read(&line, &Codec { seeds: (1, 4), ..codec.clone() }).is_none());
        assert!(read(&line, &Codec::with_checks(Arc::default(), 3, (5, 5))).is_none());
        // Half a line, or a line of something else.
        assert!(read(&line[..line.len() / 2], &codec).is_none() && read("{}\n", &codec).is_none());
        // Damaged numbers are detected, and are never used as indices.
        for (field, damage) in [("columns", "!"), ("answers", "!"), ("latency", "zzzzzzzz"), ("fresh", "zzzzzzzz")] {
            let (original, damaged) = (format!("\"{field}\":\""), format!("\"{field}\":\"{damage}"));
            assert!(
                line.contains(&original) && read(&line.replacen(&original, &damaged, 1), &codec).is_none(),
                "{field}"
            );
        }
    }
}
