//! Counts and times as the messages of the checks write them.

use crate::kernel::time::{SimTime, Span};
use crate::measure::number::plain;

const SECOND_NS: u64 = 1_000_000_000;
const MINUTE_NS: u64 = 60 * SECOND_NS;

/// A count and a noun with a regular plural: `1 hint`, `2 hints`.
pub fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// How often: `once`, `2 times`.
pub fn times(count: u64) -> String {
    if count == 1 { "once".into() } else { format!("{count} times") }
}

/// An instant, rounded down to the microsecond that a trace shows: `8.25 ms`, `27.318204 s`, `31 min 4.5 s`.
pub fn instant(at: SimTime) -> String {
    let ns = at.0 - at.0 % 1_000;
    let seconds = |ns: u64| format!("{} s", plain(Span(ns).as_secs()));
    match ns {
        _ if ns < SECOND_NS => format!("{} ms", plain(Span(ns).as_ms())),
        _ if ns < 10 * MINUTE_NS => seconds(ns),
        _ if ns.is_multiple_of(MINUTE_NS) => format!("{} min", ns / MINUTE_NS),
        _ => format!("{} min {}", ns / MINUTE_NS, seconds(ns % MINUTE_NS)),
    }
}

/// A length of time with three significant digits: `1.23 ms`, `45.6 s`, `31 min`.
pub fn length(span: Span) -> String {
    let (value, unit) = match span.0 {
        ns if ns < SECOND_NS => (span.as_ms(), "ms"),
        ns if ns < 10 * MINUTE_NS => (span.as_secs(), "s"),
        _ => (span.as_secs() / 60.0, "min"),
    };
    let scale = [1.0, 10.0, 1e2, 1e3, 1e4, 1e5].into_iter().find(|scale| value * scale >= 100.0).unwrap_or(1e6);
    format!("{} {unit}", plain((value * scale).round() / scale))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_is_singular() {
        assert_eq!([0, 1, 2].map(|count| counted(count, "hint")), ["0 hints", "1 hint", "2 hints"]);
        assert_eq!([1, 2].map(times), ["once", "2 times"]);
    }

    #[test]
    fn times_have_the_unit_that_fits() {
        let instants = [0, 8_250_999, 27_318_204_417, 31 * MINUTE_NS, 31 * MINUTE_NS + 4_500_000_000];
        let shown = instants.map(|ns| instant(SimTime(ns)));
        assert_eq!(shown, ["0 ms", "8.25 ms", "27.318204 s", "31 min", "31 min 4.5 s"]);
        let shown = [0, 12_345, 1_234_567, 45_649_000_000, 31 * MINUTE_NS].map(|ns| length(Span(ns)));
        assert_eq!(shown, ["0 ms", "0.0123 ms", "1.23 ms", "45.6 s", "31 min"]);
    }
}
