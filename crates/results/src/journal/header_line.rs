//! The first line of a journal: its format, the provenance of its runs, and the names of the values in later lines.

use dynamo_sim_campaign::aggregate::stored_window_metrics;
use dynamo_sim_campaign::runs::{Checks, Fact, UserMetrics};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::Metric;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use xxhash_rust::xxh3::xxh3_64;

use crate::error::Cause;
use crate::manifest::SamplingRule;
use crate::provenance::{DataHashes, FIRST_RELEASE, Header, Provenance, SECOND_RELEASE, sanitize_for_terminal};

/// The released journal formats. A format also fixes how distributions are stored: the histogram cells, and the
/// numbering of operations and outcomes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Debug)]
pub(super) enum Format {
    /// Lines name their metrics and have no checksum.
    One = 1,
    /// Lines are packed and have a checksum. The metrics are identified only by a hash of their names.
    Five = 5,
    /// Lines as in format 5. The first line has all names, the build and the data files.
    /// Later builds of version 0.2.0 also store the operation counts of windows.
    Six = 6,
    /// Adds the latencies of windows and groups, and any fault that outlasted the load.
    Seven = 7,
    /// Adds an optional timeline by region.
    Eight = 8,
    /// Adds the run's notices, and stale reads of writes from other regions, to the timeline.
    Nine = 9,
    /// Adds each client group, multi-gets and notice kinds.
    Ten = 10,
    /// Adds the client-visible metrics of each window, group and region.
    Eleven = 11,
    /// Adds counts and more windows for each group and region, explicitly requested metrics, and series.
    Twelve = 12,
    /// Adds the data for pooling metrics over runs: weights, requested histograms, and failures in series.
    Thirteen = 13,
    /// Stores a run's facts and ineffective faults under their own names.
    Fourteen = 14,
    /// Histograms hold times beyond 4,000 s, and are kept per group, region and phase.
    Fifteen = 15,
    /// Adds the elapsed time of durations that had not ended.
    Sixteen = 16,
    /// Adds an optional latency breakdown, and notice subjects.
    Seventeen = 17,
    /// Adds a coordinator's pause and a second read round to the latency breakdown.
    Eighteen = 18,
    /// Adds the opportunities that a run had to violate the properties of mechanisms.
    Nineteen = 19,
    /// Adds the exact ages of reads, and the user's metrics.
    Twenty = 20,
}

/// The names of the values in a journal's lines, in storage order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Schema {
    pub format: Format,
    pub columns: Vec<String>,
    pub window_columns: Vec<String>,
    /// The queries that expectations use, whose values a line stores as `answers`; `None` if the journal does not name
    /// them.
    pub answers: Option<Vec<String>>,
    /// The other facts that verdicts need; `None` if the journal does not name them.
    pub facts: Option<Vec<String>>,
    /// The properties that expectations use, whose results a line stores as `findings`; `None` if the journal does not
    /// name them.
    pub findings: Option<Vec<String>>,
}

impl Schema {
    /// Returns the schema that this build writes. It names the answers, facts and findings if `checks` is given.
    pub(super) fn current(checks: Option<&Checks>) -> Schema {
        Schema {
            format: Format::Twenty,
            columns: Metric::all().iter().map(Metric::column).collect(),
            window_columns: stored_window_metrics().iter().map(Metric::column).collect(),
            answers: checks.map(|checks| checks.queries.iter().map(query_name).collect()),
            facts: checks.map(|checks| checks.facts.iter().map(fact_name).collect()),
            findings: checks.map(|checks| checks.properties.iter().map(|property| property.name().into()).collect()),
        }
    }

    /// Creates the schema of a format whose first line does not name its values.
    fn from_released_columns(format: Format, columns: &str, window_columns: &str) -> Schema {
        Schema {
            format,
            columns: split_words(columns),
            window_columns: split_words(window_columns),
            answers: None,
            facts: None,
            findings: None,
        }
    }

    /// Returns the hash by which format 5 identifies its metrics.
    fn hash(&self) -> String {
        format!("{:016x}", xxh3_64([&self.columns[..], &self.window_columns].concat().join(" ").as_bytes()))
    }

    /// For formats that store no property names, returns all properties of that release, in its order.
    pub(super) fn released_properties(&self) -> Option<Vec<String>> {
        match self.format {
            Format::One => Some(split_words(include_str!("released/1-properties.txt"))),
            Format::Five => Some(split_words(include_str!("released/5-properties.txt"))),
            _ => None,
        }
    }
}

fn split_words(text: &str) -> Vec<String> {
    text.split_whitespace().map(String::from).collect()
}

/// Returns the stored name of a query, such as `get.success window=down`.
pub(super) fn query_name(query: &Query) -> String {
    let QueryFilter { window, client, nodes, step } = &query.narrow;
    let nodes = nodes.as_ref().map(|nodes| nodes.join(","));
    let parts = [("window", window), ("client", client), ("nodes", &nodes), ("step", step)];
    let parts = parts.into_iter().filter_map(|(part, name)| Some(format!(" {part}={}", name.as_ref()?)));
    std::iter::once(query.metric.to_string()).chain(parts).collect()
}

/// Returns the stored name of a fact, such as `is_rough get.success window=down`.
pub(super) fn fact_name(fact: &Fact) -> String {
    match fact {
        Fact::Opportunities => "opportunities".into(),
        Fact::LateWrite => "late_write".into(),
        Fact::Doubts(None) => "doubts".into(),
        Fact::Doubts(Some(query)) => format!("doubts {}", query_name(query)),
        Fact::Ceiling(query) => format!("ceiling {}", query_name(query)),
        Fact::Backlog => "backlog".into(),
        Fact::IsImprecise(query) => format!("is_rough {}", query_name(query)),
        Fact::ValueForBound(query) => format!("for_bound {}", query_name(query)),
        Fact::Reads(query) => format!("reads {}", query_name(query)),
        Fact::LimitOpportunity(query) => format!("opportunity {}", query_name(query)),
    }
}

/// The inverse of [`query_name`].
pub(super) fn parse_query_name(name: &str) -> Option<Query> {
    let replacements =
        [(" window=", " in "), (" client=", " of "), (" nodes=", " at "), (" step=", " of "), (",", " ")];
    let query: Query =
        replacements.into_iter().fold(name.to_string(), |text, (old, new)| text.replace(old, new)).parse().ok()?;
    if query_name(&query) != name.replace(" window=all", "") {
        return None;
    }
    Some(query)
}

/// The contents of a journal's first line.
#[derive(Clone, Debug)]
pub(super) struct HeaderLine {
    pub provenance: Provenance,
    pub schema: Schema,
}

impl HeaderLine {
    pub(super) fn to_json(&self) -> Json {
        let HeaderLine { provenance: Provenance { header, mark, data, sampling, recorded, user_metrics, .. }, schema } =
            self;
        let mut json = json!({
            "journal": schema.format as u8,
            "scenario_hash": header.scenario_hash,
            "program": header.program,
            "build": mark,
            "data": data,
            "seeds": [header.seeds.0, header.seeds.1],
            "shard": header.shard.map(|(number, count)| [number, count]),
            "answers": schema.answers,
            "facts": schema.facts,
            "findings": schema.findings,
            "columns": schema.columns,
            "window_columns": schema.window_columns,
        });
        if !recorded.is_empty() {
            json["recorded"] = json!(recorded);
        }
        if !user_metrics.is_empty() {
            json["user_metrics"] = json!(user_metrics);
        }
        if let Some(sampling) = SamplingRule::from_sampling(*sampling, None) {
            json["sampling"] = json!(sampling);
        }
        json
    }

    /// # Errors
    /// Fails if the line is not a journal header, or has an unknown format.
    pub(super) fn parse(json: &Json) -> Result<HeaderLine, Cause> {
        let header = parse_header(json).ok_or(Cause::NotAJournal)?;
        let program = sanitize_for_terminal(&header.program);
        let (schema, mark) = match json["journal"].as_u64().ok_or(Cause::NotAJournal)? {
            // Format 1 has no checksum, so finding one means that the format number is corrupt.
            1 if json.get("xxh3").is_none() => (Schema::from_released_columns(Format::One, "", ""), FIRST_RELEASE),
            5 => {
                let columns = include_str!("released/5-columns.txt");
                let schema =
                    Schema::from_released_columns(Format::Five, columns, include_str!("released/5-window-columns.txt"));
                if json["metrics"] != schema.hash() {
                    return Err(Cause::UnknownMetrics { program });
                }
                (schema, SECOND_RELEASE)
            }
            format @ 6..=20 => {
                let schema = parse_named_schema(
                    json,
                    [
                        Format::Six,
                        Format::Seven,
                        Format::Eight,
                        Format::Nine,
                        Format::Ten,
                        Format::Eleven,
                        Format::Twelve,
                        Format::Thirteen,
                        Format::Fourteen,
                        Format::Fifteen,
                        Format::Sixteen,
                        Format::Seventeen,
                        Format::Eighteen,
                        Format::Nineteen,
                        Format::Twenty,
                    ][format as usize - 6],
                );
                schema.zip(json["build"].as_str()).ok_or(Cause::NotAJournal)?
            }
            format => return Err(Cause::UnsupportedJournalFormat { program, format }),
        };
        let data = DataHashes::deserialize(&json["data"]).ok();
        let sampling = SamplingRule::decode_sampling(SamplingRule::deserialize(&json["sampling"]).ok().as_ref());
        let recorded = Vec::deserialize(&json["recorded"]).unwrap_or_default();
        let user_metrics = UserMetrics::deserialize(&json["user_metrics"]).unwrap_or_default();
        let provenance = Provenance { mark: mark.into(), recorded, user_metrics, data, sampling, ..header.into() };
        Ok(HeaderLine { provenance, schema })
    }
}

fn parse_header(json: &Json) -> Option<Header> {
    let pair = |json: &Json| Some((json.get(0)?.as_u64()?, json.get(1)?.as_u64()?));
    let shard = match &json["shard"] {
        Json::Null => None,
        shard => {
            let (number, count) = pair(shard).filter(|(number, count)| (1..=*count).contains(number))?;
            Some((u32::try_from(number).ok()?, u32::try_from(count).ok()?))
        }
    };
    Some(Header {
        scenario_hash: json["scenario_hash"].as_str()?.to_string(),
        program: json["program"].as_str()?.to_string(),
        seeds: pair(&json["seeds"])?,
        shard,
    })
}

fn parse_named_schema(json: &Json, format: Format) -> Option<Schema> {
    let names = |field: &str| json[field].as_array()?.iter().map(|name| name.as_str().map(String::from)).collect();
    Some(Schema {
        format,
        columns: names("columns")?,
        window_columns: names("window_columns")?,
        answers: names("answers"),
        facts: names("facts"),
        findings: names("findings"),
    })
}
