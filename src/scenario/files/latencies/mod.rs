//! Measured latencies of whole requests: `nodetool proxyhistograms`, an HdrHistogram log, samples or quantiles.

mod columns;

use columns::{Cells, QuantileRow};

use super::{Parsed, Wrong, histogram_log};
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::scenario::input_error::InputError;
use crate::scenario::operator::histograms::{Percentiles, Subject};
use crate::scenario::operator::read_histograms;
use crate::scenario::scalars::parse_duration;
use crate::scenario::text::{excerpt, plain};
use crate::workload::OpKind;

/// The kinds of content that [`read`] recognises.
pub const FORMATS: &str = "the output of nodetool proxyhistograms, an HdrHistogram log, a table of samples such as \
                           `get_ms`, or of quantiles such as `quantile,get_ms,put_ms`";

/// Where requests are timed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Vantage {
    /// From the intended start to the response.
    Client,
    /// From the arrival at the node to its response.
    Coordinator,
}

/// The measured latencies of one kind of request.
#[derive(Clone, Debug, PartialEq)]
pub struct Series {
    /// The file.
    pub source: String,
    /// `None` if neither the file nor its label says it.
    pub kind: Option<OpKind>,
    /// The group of clients; `None` for all.
    pub client: Option<String>,
    /// Where the requests were timed.
    pub vantage: Vantage,
    /// Fractions with their latencies, ascending; at least one.
    pub points: Vec<(f64, Span)>,
    /// The slowest request, if it is known.
    pub max: Option<Span>,
    /// The number of requests, if it is known.
    pub count: Option<u64>,
}

/// What the user says about a file that does not say it itself.
#[derive(Clone, Debug, Default)]
pub struct Label {
    kind: Option<OpKind>,
    client: Option<String>,
    tag: Option<String>,
    unit: Option<Span>,
}

impl Label {
    /// Reads words with commas between them, such as `get,client:east`.
    ///
    /// # Errors
    /// A word is unknown.
    pub fn parse(text: &str) -> Result<Label, InputError> {
        let mut label = Label::default();
        for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            let wrong = || {
                InputError::new(format!("{part:?} is no label"))
                    .allowed("get, put, update, delete, client:NAME, tag:TAG, unit:us")
            };
            match part.split_once(':') {
                Some(("client", name)) => label.client = Some(name.into()),
                Some(("tag", tag)) => label.tag = Some(tag.into()),
                Some(("unit", name)) => label.unit = Some(unit(name).ok_or_else(wrong)?),
                _ => label.kind = Some(kind(part).ok_or_else(wrong)?),
            }
        }
        Ok(label)
    }
}

/// The name of an operation in results.
pub const fn word(kind: OpKind) -> &'static str {
    match kind {
        OpKind::Get => "get",
        OpKind::Put => "put",
        OpKind::Update => "update",
        OpKind::Delete => "delete",
    }
}

fn kind(word: &str) -> Option<OpKind> {
    match word.to_lowercase().as_str() {
        "get" | "read" => Some(OpKind::Get),
        "put" | "write" | "insert" | "set" => Some(OpKind::Put),
        "update" => Some(OpKind::Update),
        "delete" => Some(OpKind::Delete),
        _ => None,
    }
}

fn unit(name: &str) -> Option<Span> {
    parse_duration(&format!("1{name}")).ok()
}

/// The quantiles that are taken from samples, and from a table that has more than these.
const FRACTIONS: [f64; 9] = [0.1, 0.25, 0.5, 0.75, 0.9, 0.95, 0.98, 0.99, 0.999];

/// Reads the series of a file, and says which of its parts were skipped.
///
/// # Errors
/// The file is none of the [`FORMATS`], or is damaged.
pub fn read(file: &str, text: &str, label: &Label) -> Result<Parsed<Vec<Series>>, Wrong> {
    let text = &*plain(text);
    let tables = read_histograms(file, text)?;
    let mut found = Found { file, label, series: Vec::new(), notes: Vec::new() };
    let is_log = histogram_log::is_log(text);
    if label.tag.is_some() && !is_log || label.unit.is_some() && !tables.is_empty() {
        return Err(Wrong::of_file("the label does not fit: only a log has tags, and nodetool prints its own unit"));
    }
    if let Some(first) = tables.first() {
        if tables.iter().all(|table| table.subject != Subject::Requests) {
            let hint = "`dynamo-sim import` takes it, and fit takes `nodetool proxyhistograms`";
            let error = first.place.error("tablehistograms times one replica's storage, not whole requests");
            return Err(error.hint(hint).into());
        }
        for table in tables.iter().filter(|table| table.subject == Subject::Requests) {
            found.percentiles(OpKind::Get, table.read.as_ref());
            found.percentiles(OpKind::Put, table.write.as_ref());
        }
    } else if is_log {
        found.log(text)?;
    } else {
        found.table(text)?;
    }
    let Found { mut series, notes, .. } = found;
    series.retain(|series| label.kind.is_none_or(|kind| series.kind == Some(kind)));
    if series.is_empty() {
        let notes: String = notes.iter().take(3).map(|note| format!("; {note}")).collect();
        return Err(Wrong::of_file(format!("it has no latencies of {}s{notes}", label.kind.map_or("request", word))));
    }
    Ok(Parsed { value: series, notices: notes.iter().map(|note| format!("{file}: {note}")).collect() })
}

struct Found<'a> {
    file: &'a str,
    label: &'a Label,
    series: Vec<Series>,
    notes: Vec<String>,
}

impl Found<'_> {
    fn add(&mut self, kind: Option<OpKind>, points: Vec<(f64, Span)>, max: Option<Span>) -> &mut Series {
        let (source, client) = (self.file.into(), self.label.client.clone());
        let kind = kind.or(self.label.kind);
        self.series.push(Series { source, kind, client, vantage: Vantage::Client, points, max, count: None });
        self.series.last_mut().expect("it was just added")
    }

    fn percentiles(&mut self, kind: OpKind, column: Option<&Percentiles>) {
        if let Some(Percentiles { points, max, .. }) = column {
            self.add(Some(kind), points.clone(), *max).vantage = Vantage::Coordinator;
        }
    }

    fn samples(&mut self, kind: Option<OpKind>, mut values: Vec<Span>) -> Result<&mut Series, Wrong> {
        sort::ascending(&mut values);
        let count = values.len() as f64;
        // A quantile with fewer than ten samples beyond it is mostly noise.
        let fractions = FRACTIONS.into_iter().filter(|fraction| count * fraction.min(1.0 - fraction) > 9.999);
        let points = fractions.map(|fraction| (fraction, values[(fraction * count).ceil() as usize - 1]));
        let points: Vec<(f64, Span)> = points.filter(|(_, value)| value.0 > 0).collect();
        if points.is_empty() {
            return Err(Wrong::of_file(format!("{count} samples (allowed at least 20, and not all 0)")));
        }
        let series = self.add(kind, points, values.last().copied());
        series.count = Some(values.len() as u64);
        Ok(series)
    }

    fn log(&mut self, text: &str) -> Result<(), Wrong> {
        let label = self.label;
        let log = histogram_log::read(text)?;
        if let Some(tag) = label.tag.as_ref().filter(|tag| !log.tagged.contains_key(*tag)) {
            let error = InputError::new(format!("no tag {tag:?}"));
            return Err(error.suggest(tag, log.tagged.keys().map(String::as_str)).into());
        }
        let is_alone = log.tagged.len() == 1 || label.tag.is_some();
        for (tag, values) in log.tagged.iter().filter(|(tag, _)| label.tag.as_ref().is_none_or(|own| own == *tag)) {
            let kind = kind(tag.trim_end_matches(".ok"));
            if kind.is_none() && !is_alone {
                self.notes.push(format!("the tag {} is skipped; `get,tag:TAG=FILE` reads a tag as gets", excerpt(tag)));
                continue;
            }
            if label.unit.is_none() && log.doubt_unit(values).is_some() {
                return Err(Wrong::of_file(
                    "the log may not be in nanoseconds; name its unit: unit:us=FILE or unit:ns=FILE",
                ));
            }
            let factor = label.unit.map_or(1, |unit| unit.0);
            let scaled = values.expanded().into_iter().map(|value| Span(value.saturating_mul(factor).min(Span::MAX.0)));
            self.samples(kind, scaled.collect())?;
        }
        Ok(())
    }

    fn table(&mut self, text: &str) -> Result<(), Wrong> {
        let unknown = || Wrong::of_file(format!("no latencies are recognised in it; fit reads {FORMATS}"));
        let table = columns::read(text, self.label.unit)?.ok_or_else(unknown)?;
        self.notes.extend(table.notices);
        for Cells { kind, client, samples, quantiles, count } in table.value {
            let series =
                if samples.is_empty() { self.quantiles(kind, quantiles)? } else { self.samples(kind, samples)? };
            series.client = client.or(series.client.take());
            series.count = series.count.or(count);
        }
        Ok(())
    }

    fn quantiles(&mut self, kind: Option<OpKind>, mut rows: Vec<QuantileRow>) -> Result<&mut Series, Wrong> {
        sort::by(&mut rows, |one, other| one.fraction.total_cmp(&other.fraction));
        if let Some(pair) =
            rows.windows(2).find(|pair| pair[0].fraction == pair[1].fraction || pair[0].value > pair[1].value)
        {
            let wrong = if pair[0].fraction == pair[1].fraction {
                "repeats the quantile"
            } else {
                "is faster than the lower quantile"
            };
            return Err(Wrong::of_line(pair[1].line, format!("this {wrong} in line {}", pair[0].line)));
        }
        let max = rows.last().filter(|row| row.fraction == 1.0).map(|row| row.value);
        rows.retain(|row| (0.01..=0.999).contains(&row.fraction) && row.value.0 > 0);
        let mut points: Vec<(f64, Span)> = rows.iter().map(|row| (row.fraction, row.value)).collect();
        if points.len() > FRACTIONS.len() {
            let next = |fraction: f64| points[points.partition_point(|point| point.0 < fraction).min(points.len() - 1)];
            points = FRACTIONS.map(next).into();
            points.dedup();
        }
        if points.is_empty() {
            return Err(Wrong::of_file("no quantile from P1 to P99.9 has a latency above 0"));
        }
        Ok(self.add(kind, points, max))
    }
}
