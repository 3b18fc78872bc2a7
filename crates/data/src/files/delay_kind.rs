//! Infers from a title or heading whether a table holds one-way delays or round trips.

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct DelayKind {
    pub is_one_way: bool,
    /// Whether the text mentions both kinds, so that `is_one_way` is a guess.
    pub is_ambiguous: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Term {
    OneWay,
    HalfRoundTrip,
    RoundTrip,
    Ping,
}

/// Phrases that explain how to derive one-way delays from the table, which therefore holds round trips.
const CONVERSIONS: [&str; 7] =
    [" halve ", " divide ", " for oneway ", " get oneway ", " is half ", " takes half ", " half these "];

impl DelayKind {
    /// Returns `None` if the text mentions neither kind. If it mentions both, the first is taken as its subject.
    pub(super) fn from_text(text: &str) -> Option<DelayKind> {
        let text = normalize(text);
        let mut terms = terms(&text);
        // In "ping (RTT/2)", ping is only the tool.
        if terms.contains(&Term::HalfRoundTrip) && !terms.contains(&Term::OneWay) {
            terms.retain(|term| *term != Term::Ping);
        }

        let means_one_way = |term: &Term| matches!(term, Term::OneWay | Term::HalfRoundTrip);
        let starts_one_way = means_one_way(terms.first()?);
        let mentions_round_trips = terms.iter().any(|term| *term != Term::OneWay);
        if starts_one_way && CONVERSIONS.iter().any(|phrase| text.contains(phrase)) {
            return Some(DelayKind { is_one_way: !mentions_round_trips, is_ambiguous: true });
        }
        let is_ambiguous = terms.iter().any(|term| means_one_way(term) != starts_one_way);
        Some(DelayKind { is_one_way: starts_one_way, is_ambiguous })
    }
}

/// Returns lower-case words with a space on either side, without filler words, and with each term as one word.
fn normalize(text: &str) -> String {
    let text = text.to_lowercase().replace('/', " over ");
    let words = text.split(|c: char| !c.is_alphanumeric());
    let words: Vec<_> = words.filter(|word| !["", "a", "an", "the", "of", "time", "times"].contains(word)).collect();
    format!(" {} ", words.join(" "))
        .replace("round trip", "roundtrip")
        .replace("one way", "oneway")
        .replace("1 way", "1way")
}

/// Returns the terms of a normalized text in order, except negated ones.
fn terms(text: &str) -> Vec<Term> {
    let words: Vec<_> = text.split_whitespace().collect();
    let mut terms = Vec::new();
    for (index, &word) in words.iter().enumerate() {
        let before = &words[..index];
        let after = &words[index + 1..];
        if before.ends_with(&["not"]) {
            continue;
        }

        if word == "owd" || word.contains("oneway") || word.contains("1way") {
            terms.push(Term::OneWay);
        } else if ["rtt", "rtts"].contains(&word) || word.contains("roundtrip") {
            let is_halved =
                before.ends_with(&["half"]) || matches!(after, ["over", "2", ..] | ["divided", "by", "2" | "two", ..]);
            terms.push(if is_halved { Term::HalfRoundTrip } else { Term::RoundTrip });
        } else if word == "halve" {
            terms.push(Term::RoundTrip);
        } else if word == "ping" {
            terms.push(Term::Ping);
        }
    }
    terms
}
