//! Maps the values stored in a journal to this build's metrics and properties, which may differ.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use dynamo_sim_campaign::aggregate::Row;
use dynamo_sim_campaign::runs::{Checks, FactValue};
use dynamo_sim_core::check::{Property, PropertyResult, Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, MetricValue};
use dynamo_sim_data::packed_run::{JournalColumn, JournalColumns};
use serde_json::Value as Json;

use super::formats_to_13::is_fact;
use super::header_line::{Schema, fact_name, parse_query_name, query_name};

const NOT_CHECKED: PropertyResult =
    PropertyResult::NotJudged("the build that simulated the run did not check this property");
const NOT_NAMED: PropertyResult =
    PropertyResult::NotJudged("a property did not pass, but the stored run does not record which one");

/// A journal's schema, resolved against this build's metrics.
#[derive(Clone, Debug)]
pub(super) struct Layout {
    pub schema: Schema,
    pub columns: JournalColumns,
    pub window_columns: JournalColumns,
    /// The queries that expectations use; `None` for a name that is not a metric in this build.
    pub queries: Vec<Option<Query>>,
    /// All metrics of this build, by path and by column name.
    metrics: BTreeMap<String, Metric>,
    released_properties: Option<Vec<String>>,
}

impl Layout {
    pub(super) fn new(schema: Schema) -> Layout {
        let names = |metric: Metric| [(metric.to_string(), metric.clone()), (metric.column(), metric)];
        let metrics = Metric::all().into_iter().flat_map(names).collect();
        let released_properties = schema.released_properties();
        let answered = schema
            .answers
            .iter()
            .flatten()
            .map(|name| parse_query_name(name).filter(|query| !is_fact(query)))
            .collect();
        let resolve_columns =
            |names: &[String]| JournalColumns::new(names.iter().map(|name| resolve_column(&metrics, name)).collect());
        let columns = resolve_columns(&schema.columns);
        let window_columns = resolve_columns(&schema.window_columns);
        Layout { schema, queries: answered, columns, window_columns, metrics, released_properties }
    }

    pub(super) fn column(&self, name: &str) -> JournalColumn {
        resolve_column(&self.metrics, name)
    }

    /// Returns the stored answers in the order of `wanted`, or `None` if they do not fit this journal's schema.
    pub(super) fn answers(
        &self,
        wanted: &BTreeSet<Query>,
        stored: Vec<MetricValue>,
        row: &Row,
    ) -> Option<Vec<MetricValue>> {
        let Some(names) = &self.schema.answers else {
            // Positions match, because queries are sorted and released metrics keep their order.
            if stored.len() == wanted.len() {
                return Some(stored);
            }
            let is_released = self.released_properties.is_some();
            return is_released.then(|| wanted.iter().map(|query| answer_from_row(query, row)).collect());
        };
        if names.len() != stored.len() {
            return None;
        }
        let answers = wanted.iter().map(|query| match self.answer_index(names, query) {
            Some(index) => stored[index],
            None => answer_from_row(query, row),
        });
        Some(answers.collect())
    }

    fn answer_index(&self, names: &[String], query: &Query) -> Option<usize> {
        let index = index_of(names, &query_name(query));
        // Some metrics are now measured per window on request. Builds before format 13 ignored the window for these,
        // and stored the value under the whole-run name.
        if index.is_none() && (self.schema.format as u8) < 13 && query.metric.has_windows_on_request() {
            let whole_run = Query { narrow: QueryFilter { window: None, ..query.narrow.clone() }, ..query.clone() };
            return index_of(names, &query_name(&whole_run));
        }
        index
    }

    /// Returns a line's facts in the order of `wanted`, or `None` if they do not fit this journal's schema.
    pub(super) fn facts(&self, wanted: &Checks, line: &Json) -> Option<Vec<FactValue>> {
        let stored = line["facts"].as_array().map_or(&[][..], Vec::as_slice);
        let names = self.schema.facts.as_ref();
        if names.map_or(wanted.facts.len(), Vec::len) != stored.len() {
            return None;
        }

        let mut values = Vec::new();
        for (position, fact) in wanted.facts.iter().enumerate() {
            let index = match names {
                Some(names) => index_of(names, &fact_name(fact)),
                None => Some(position),
            };
            values.push(match index {
                Some(index) => super::facts::decode(fact, &stored[index])?,
                None => FactValue::NotStored,
            });
        }
        Some(values)
    }

    /// Returns the stored findings in the order of `wanted`, or `None` if they do not fit this journal's schema.
    pub(super) fn findings(&self, wanted: &Checks, stored: Vec<PropertyResult>) -> Option<Vec<PropertyResult>> {
        match (&self.schema.findings, &self.released_properties) {
            (Some(names), _) if names.len() != stored.len() => None,
            (Some(names), _) => {
                let indices = wanted.properties.iter().map(|property| index_of(names, property.name()));
                Some(indices.map(|index| index.map_or(NOT_CHECKED, |index| stored[index].clone())).collect())
            }
            (None, Some(released)) => {
                let wanted: Vec<&str> = wanted.properties.iter().map(|property| property.name()).collect();
                Some(match_positional_findings(released, &wanted, &stored))
            }
            (None, None) => (stored.len() == wanted.properties.len()).then_some(stored),
        }
    }

    /// Returns whether the build that wrote the journal may have checked `property`.
    pub(super) fn may_have_checked(&self, property: Property) -> bool {
        let names = self.schema.findings.as_ref().or(self.released_properties.as_ref());
        names.is_none_or(|names| names.iter().any(|name| name == property.name()))
    }
}

/// Returns a finding for each `wanted` property, given findings that an old release `stored` without names.
///
/// `released` lists that release's properties in storage order, but it stored findings only for those that the scenario
/// requested. If the scenario requested `"all"` guaranteed properties, the release may have checked more or fewer than
/// this build does. A property then has several possible positions in `stored`, and is inconclusive unless the findings
/// at all of them are `Held`.
fn match_positional_findings(released: &[String], wanted: &[&str], stored: &[PropertyResult]) -> Vec<PropertyResult> {
    let shared: Vec<usize> = (0..released.len()).filter(|index| wanted.contains(&released[*index].as_str())).collect();
    let positions = |rank: usize| -> RangeInclusive<usize> {
        let extra = stored.len().saturating_sub(shared.len());
        let missing = shared.len().saturating_sub(stored.len());
        let others_before = shared[rank] - rank;
        let others_after = (released.len() - shared.len()) - others_before;
        (rank + extra.saturating_sub(others_after)).saturating_sub(missing)..=rank + extra.min(others_before)
    };
    let finding = |name: &&str| {
        let Some(rank) = shared.iter().position(|index| released[*index] == *name) else { return NOT_CHECKED };
        let candidates: Vec<&PropertyResult> = positions(rank).filter_map(|index| stored.get(index)).collect();
        match candidates[..] {
            [] => NOT_CHECKED,
            [only] if stored.len() >= shared.len() => only.clone(),
            _ if candidates.iter().all(|finding| **finding == PropertyResult::Held) => PropertyResult::Held,
            _ => NOT_NAMED,
        }
    };
    wanted.iter().map(finding).collect()
}

fn index_of(names: &[String], name: &str) -> Option<usize> {
    names.iter().position(|known| known == name)
}

fn resolve_column(metrics: &BTreeMap<String, Metric>, name: &str) -> JournalColumn {
    match metrics.get(name) {
        Some(metric) => JournalColumn::Known(metric.clone()),
        None => JournalColumn::Unknown(name.into()),
    }
}

/// Looks up a query in a row's columns, which cover only the whole run.
fn answer_from_row(query: &Query, row: &Row) -> MetricValue {
    match row.columns.iter().find(|(metric, _)| *metric == query.metric) {
        Some((_, value)) if query.narrow == QueryFilter::default() => *value,
        _ => MetricValue::NotJudged,
    }
}

#[cfg(test)]
mod tests {
    use dynamo_sim_core::check::PropertyResult::Held;

    use super::*;

    #[test]
    fn finding_with_ambiguous_position_is_inconclusive() {
        let released = ["a", "b", "c", "d", "e"].map(String::from);
        let violated = || PropertyResult::Violated { violations: 1, example: String::new() };
        // The release checked `a` and `d`. This build also wants `new`, which the release did not have.
        assert_eq!(
            match_positional_findings(&released, &["a", "new", "d"], &[Held, violated()]),
            [Held, NOT_CHECKED, violated()]
        );
        // Four findings for three properties: the release also checked `b` or `d`, so `c` is second or third.
        assert_eq!(
            match_positional_findings(&released, &["a", "c", "e"], &[Held, violated(), Held, Held]),
            [Held, NOT_NAMED, Held]
        );
        assert_eq!(
            match_positional_findings(&released, &["a", "c", "e"], &[violated(), Held, Held, Held]),
            [violated(), Held, Held]
        );
        // Two findings for three properties: the release skipped one, so the violation may belong to `c` or `e`.
        assert_eq!(
            match_positional_findings(&released, &["a", "c", "e"], &[Held, violated()]),
            [Held, NOT_NAMED, NOT_NAMED]
        );
    }
}
