//! Describes how quickly nodes learned of faults and membership changes, and which nodes they suspected.

use dynamo_sim_core::measure::humanize::{duration_ms, pluralize, precise_percent, with_commas};
use dynamo_sim_core::measure::{Metric, Stat};

use super::{Clause, DurationValue, TopicMetrics};

const RUNNING_NODE_SUSPICIONS: [Metric; 3] =
    [Metric::SuspicionsCutOff, Metric::SuspicionsDegraded, Metric::SuspicionsHealthy];

pub(super) fn clauses(run: &TopicMetrics) -> Vec<Clause> {
    let suspects_healthy_nodes = run.count(Metric::SuspicionsHealthy) > 0;
    let suspicions = suspicions_clause(run).map(if suspects_healthy_nodes { Clause::Always } else { Clause::IfRoom });
    let clauses = [detection_clause(run), suspicions, false_suspicions_clause(run), dissemination_clause(run)];
    clauses.into_iter().flatten().collect()
}

fn has_fault(run: &TopicMetrics, kind: &str) -> bool {
    run.summary.faults.iter().any(|fault| fault.kind == kind)
}

fn detection_clause(run: &TopicMetrics) -> Option<Clause> {
    let outage = outage_label(has_fault(run, "crash"), has_fault(run, "pause"));
    match run.time(Metric::DetectionLatency(Stat::Mean)) {
        DurationValue::NotMeasured => None,
        DurationValue::Unfinished => {
            Some(Clause::Always(format!("the run ended before all nodes had detected {outage}")))
        }
        DurationValue::Ms(mean) => {
            let noticed = match run.number(Metric::DetectionNoticed) {
                Some(fraction) if fraction < 1.0 => {
                    format!("{outage} was detected by {} of the nodes", precise_percent(fraction))
                }
                _ => format!("{outage} was detected"),
            };
            let longest = run.number(Metric::DetectionLatency(Stat::Max))?;
            if longest == 0.0 {
                return Some(Clause::IfRoom(format!("{noticed} immediately")));
            }
            Some(Clause::IfRoom(format!(
                "{noticed} after {} on average, at most {}",
                duration_ms(mean),
                duration_ms(longest)
            )))
        }
    }
}

fn outage_label(has_crash: bool, has_pause: bool) -> &'static str {
    match (has_crash, has_pause) {
        (true, false) => "a crash",
        (false, true) => "a pause",
        (true, true) | (false, false) => "a crash or pause",
    }
}

fn suspicions_clause(run: &TopicMetrics) -> Option<String> {
    let conditions = [
        (Metric::SuspicionsCrashed, "due to a crash"),
        (Metric::SuspicionsPaused, "due to a pause"),
        (Metric::SuspicionsCutOff, "due to a partition"),
        (Metric::SuspicionsDegraded, "due to a degraded node or link"),
        (Metric::SuspicionsHealthy, "of healthy nodes"),
    ];
    let mut phrases: Vec<String> = Vec::new();
    for (metric, condition) in conditions {
        // Suspicions that began after their fault had ended are already counted under the faults above. So mention them
        // after the last fault, just before the suspicions of healthy nodes.
        if metric == Metric::SuspicionsHealthy
            && let (Some(last), late @ 1..) = (phrases.last_mut(), run.count(Metric::SuspicionsAfterFault))
        {
            *last += &format!(" ({} began after their fault had ended)", with_commas(late));
        }
        match run.number(metric)? as u64 {
            0 => {}
            count if phrases.is_empty() => phrases.push(format!("{} {condition}", pluralize(count, "suspicion"))),
            count => phrases.push(format!("{} {condition}", with_commas(count))),
        }
    }
    if !phrases.is_empty() {
        return Some(phrases.join(", "));
    }
    let had_outage = ["crash", "pause", "cut"].into_iter().any(|kind| has_fault(run, kind));
    had_outage.then(|| "no member suspected another".into())
}

fn false_suspicions_clause(run: &TopicMetrics) -> Option<Clause> {
    // A node that has just come back stays suspected briefly, which is not worth reporting.
    if RUNNING_NODE_SUSPICIONS.into_iter().all(|metric| run.count(metric) == 0) {
        return None;
    }
    match run.time(Metric::DetectionMistake(Stat::Max)) {
        DurationValue::NotMeasured => None,
        DurationValue::Unfinished => Some(Clause::Always("running nodes were still suspected at the end".into())),
        DurationValue::Ms(ms) => {
            Some(Clause::IfRoom(format!("running nodes were suspected for up to {}", duration_ms(ms))))
        }
    }
}

fn dissemination_clause(run: &TopicMetrics) -> Option<Clause> {
    match run.time(Metric::GossipConvergenceTime) {
        DurationValue::NotMeasured => None,
        DurationValue::Unfinished => {
            Some(Clause::Always("the run ended before all running nodes learned of the membership change".into()))
        }
        DurationValue::Ms(ms) => Some(Clause::IfRoom(format!(
            "all running nodes learned of the membership change within {}",
            duration_ms(ms)
        ))),
    }
}
