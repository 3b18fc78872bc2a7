//! Classifies a column of a latency table by its heading.

use dynamo_sim_core::workload::OpKind;

use super::keywords::{parse_op_kind, ycsb_name_in_heading, ycsb_operation};
use crate::files::heading::{Heading, is_unit};
use crate::files::quantile_labels::parse_named_quantile;
use crate::quantity::{Dimension, ParsedUnit};

/// Words that mark a column as something other than a latency. `SUMMARY_WORDS` mark statistics that do not describe the
/// latency distribution well enough.
const NON_LATENCY_WORDS: &str = "timeout limit threshold sla slo target deadline count ops rate throughput size errors retries think sleep pacing backoff";
const SUMMARY_WORDS: &str = "mean avg average min max std stddev stdev sd sum mid midpoint";

/// Numbers that are percentiles even without a `p`.
const COMMON_PERCENTILES: &str = "50 75 90 95 98 99 99.9 999 0.5 0.75 0.9 0.95 0.98 0.99 0.999";

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum ColumnContent {
    /// Individual latencies, or quantiles whose fractions are in another column.
    Values,
    /// Each row holds the quantile at this fraction.
    Percentile(f64),
    /// A mean, an extreme, or the middle of a bucket.
    Summary,
    Other,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct ColumnRole {
    pub content: ColumnContent,
    pub kind: Option<OpKind>,
}

impl ColumnRole {
    pub(super) fn from_heading(heading: &Heading) -> ColumnRole {
        let words = split_words(&heading.text);
        let has = |word_list: &str| words.iter().any(|word| is_one_of(word, word_list));
        let percentile = (0..words.len()).find_map(|index| percentile(&words, index));
        let has_other_unit =
            heading.unit.as_deref().is_some_and(is_unit) && heading.parse_unit(Dimension::Time) == ParsedUnit::Unknown;
        let content = match percentile {
            _ if has(NON_LATENCY_WORDS) || has_other_unit => ColumnContent::Other,
            Some(fraction) => ColumnContent::Percentile(fraction),
            None if has(SUMMARY_WORDS) => ColumnContent::Summary,
            None => ColumnContent::Values,
        };
        if let Some(kind) = ycsb_name_in_heading(&heading.text).map(ycsb_operation) {
            return ColumnRole { content: if kind.is_some() { content } else { ColumnContent::Other }, kind };
        }
        // A plural such as `reads` names an operation only next to a percentile. Otherwise the column is a count.
        let singular =
            |word: &String| if percentile.is_some() { word.strip_suffix('s').and_then(parse_op_kind) } else { None };
        ColumnRole { content, kind: words.iter().find_map(|word| parse_op_kind(word).or_else(|| singular(word))) }
    }
}

pub(super) fn is_one_of(word: &str, word_list: &str) -> bool {
    word_list.split(' ').any(|listed| listed.eq_ignore_ascii_case(word))
}

/// Splits a heading into lower-case words and numbers: `readP99_9Ms` gives read, p, 99.9 and ms.
pub(super) fn split_words(text: &str) -> Vec<String> {
    let chars: Vec<char> = text.chars().take(200).collect();
    let mut words = Vec::<String>::new();
    let mut last = ' ';
    for (index, &c) in chars.iter().enumerate() {
        let is_point =
            last.is_ascii_digit() && "._,".contains(c) && chars.get(index + 1).is_some_and(char::is_ascii_digit);
        let continues_word = last.is_ascii_digit() && c.is_ascii_digit()
            || last.is_alphabetic() && c.is_alphabetic() && !(last.is_lowercase() && c.is_uppercase());
        match words.last_mut() {
            Some(word) if is_point => {
                word.push('.');
                continue;
            }
            Some(word) if continues_word => word.extend(c.to_lowercase()),
            _ if c.is_alphanumeric() || c == '%' => words.push(c.to_lowercase().collect()),
            _ => {}
        }
        last = c;
    }
    words
}

/// Returns the quantile named by the word at `index`.
fn percentile(words: &[String], index: usize) -> Option<f64> {
    let word = words[index].as_str();
    if is_one_of(word, "median med") {
        return Some(0.5);
    }
    let is_marked = index > 0 && is_one_of(&words[index - 1], "p q pct percentile quantile")
        || words.get(index + 1).is_some_and(|after| is_one_of(after, "th % p pct percentile"));
    let fraction = if word.starts_with("0.") {
        word.parse().ok()
    } else {
        parse_named_quantile(&format!("p{word}")).map(|quantile| quantile.to_f64())
    };
    fraction.filter(|fraction| *fraction <= 1.0 && (is_marked || is_one_of(word, COMMON_PERCENTILES)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_percentile_in_common_heading_styles() {
        let spellings =
            "read_p99.9_ms|readP99_9Ms|Reads 99.9th percentile|read 99,9%|p999 read (us)|read{quantile=\"0.999\"}";
        for text in spellings.split('|') {
            let expected = ColumnRole { content: ColumnContent::Percentile(0.999), kind: Some(OpKind::Get) };
            assert_eq!(ColumnRole::from_heading(&Heading::new(text)), expected, "{text}");
        }
        let content = |text: &str| ColumnRole::from_heading(&Heading::new(text)).content;
        assert_eq!(
            ["app1_read_ms", "read_timeout_ms", "avg_ms"].map(content),
            [ColumnContent::Values, ColumnContent::Other, ColumnContent::Summary]
        );
    }
}
