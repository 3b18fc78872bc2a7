//! How soon the nodes learnt of faults and of changes, and whom they suspected.

use super::{RunNumbers, Time};
use crate::measure::Metric;
use crate::measure::metrics::Stat;
use crate::measure::wording::{count, counted, duration};

const RUNNING: [Metric; 3] = [Metric::SuspicionsCutOff, Metric::SuspicionsDegraded, Metric::SuspicionsHealthy];

pub(super) fn clauses(run: &RunNumbers) -> Vec<String> {
    [detection(run), suspicions(run), mistakes(run), dissemination(run)].into_iter().flatten().collect()
}

fn has_fault(run: &RunNumbers, kind: &str) -> bool {
    run.summary.faults.iter().any(|fault| fault.kind == kind)
}

fn detection(run: &RunNumbers) -> Option<String> {
    match run.time(Metric::DetectionLatency(Stat::Mean)) {
        Time::NotMeasured => None,
        Time::Unfinished => {
            let outage = outage_words(has_fault(run, "crash"), has_fault(run, "pause"));
            Some(format!("the run ended before all nodes had noticed {outage}"))
        }
        Time::Ms(mean) => {
            let outage =
                outage_words(run.count(Metric::SuspicionsCrashed) > 0, run.count(Metric::SuspicionsPaused) > 0);
            let longest = run.number(Metric::DetectionLatency(Stat::Max))?;
            if longest == 0.0 {
                return Some(format!("{outage} was noticed at once"));
            }
            Some(format!("{outage} was noticed after {} on average, at most {}", duration(mean), duration(longest)))
        }
    }
}

fn outage_words(has_crash: bool, has_pause: bool) -> &'static str {
    match (has_crash, has_pause) {
        (true, false) => "a crash",
        (false, true) => "a pause",
        (true, true) | (false, false) => "a crash or pause",
    }
}

fn suspicions(run: &RunNumbers) -> Option<String> {
    let conditions = [
        (Metric::SuspicionsCrashed, "crashed"),
        (Metric::SuspicionsPaused, "paused"),
        (Metric::SuspicionsCutOff, "cut-off"),
        (Metric::SuspicionsDegraded, "slow or badly linked"),
        (Metric::SuspicionsHealthy, "healthy"),
    ];
    let mut phrases = Vec::new();
    for (metric, condition) in conditions {
        match run.number(metric)? as u64 {
            0 => {}
            number if phrases.is_empty() => {
                phrases.push(format!("{} of {condition} nodes", counted(number, "suspicion")))
            }
            number => phrases.push(format!("{} of {condition} ones", count(number))),
        }
    }
    if !phrases.is_empty() {
        return Some(phrases.join(", "));
    }
    let had_occasion = ["crash", "pause", "cut"].into_iter().any(|kind| has_fault(run, kind));
    had_occasion.then(|| "no member suspected another".into())
}

fn mistakes(run: &RunNumbers) -> Option<String> {
    // A node that has just come back is suspected for a moment longer, which is no news.
    if RUNNING.into_iter().all(|metric| run.count(metric) == 0) {
        return None;
    }
    match run.time(Metric::DetectionMistake(Stat::Max)) {
        Time::NotMeasured => None,
        Time::Unfinished => Some("running nodes were still suspected at the end".into()),
        Time::Ms(ms) => Some(format!("running nodes were suspected for up to {}", duration(ms))),
    }
}

fn dissemination(run: &RunNumbers) -> Option<String> {
    match run.time(Metric::GossipConvergenceTime) {
        Time::NotMeasured => None,
        Time::Unfinished => Some("the run ended before all running nodes knew of the change".into()),
        Time::Ms(ms) => Some(format!("all running nodes knew of the change after {}", duration(ms))),
    }
}
