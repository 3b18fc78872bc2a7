//! Finds the script steps that are part of normal operation, and so were in effect while latencies were measured.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_scenario::spec::{Spec, Step};

/// Returns the script's timed pauses, and its slowdowns that repeat or last for the whole run.
pub fn background_stalls(spec: &Spec) -> Vec<Step> {
    spec.script.iter().filter(|step| is_background_stall(spec, step)).cloned().collect()
}

fn is_background_stall(spec: &Spec, step: &Step) -> bool {
    let Some(facts) = step.action.facts() else { return false };
    if facts.pauses() {
        step.at.is_some() && step.for_.is_some()
    } else {
        facts.slows_disk() && (step.at.is_some() && step.repeat.is_some() || lasts_whole_run(step, spec))
    }
}

fn lasts_whole_run(step: &Step, spec: &Spec) -> bool {
    step.for_.is_none() && step.at.is_some_and(|at| at <= spec.warmup)
}

/// Returns the time after which the script's pattern of repeating steps recurs, such as 12 s for steps every 4 s and 6
/// s. Returns the whole duration after the warmup if there is no such period. Batches measure whole periods, since a
/// partial period has too many or too few pauses.
pub(super) fn script_period(spec: &Spec) -> Span {
    let end = spec.duration.map_or(0, |duration| duration.0);
    let measured_ns = end.saturating_sub(spec.warmup.0).max(1);
    let combine = |period: u64, step: &Step| {
        let start = step.at?.0;
        let repeat = step.repeat.as_ref()?;
        let every = repeat.every.0.max(1);
        let is_steady = start <= spec.warmup.0.saturating_add(every)
            && start.saturating_add(every.saturating_mul(repeat.times.into())) >= end;
        let mut divisor = period;
        let mut remainder = every;
        while remainder > 0 {
            (divisor, remainder) = (remainder, divisor % remainder);
        }
        (period / divisor).checked_mul(every).filter(|multiple| is_steady && *multiple <= measured_ns)
    };
    Span(spec.script.iter().filter(|step| !lasts_whole_run(step, spec)).try_fold(1, combine).unwrap_or(measured_ns))
}

#[cfg(test)]
mod tests {
    use dynamo_sim_scenario::load;
    use dynamo_sim_scenario::source::Memory;

    use super::*;

    #[test]
    fn period_is_lcm_of_steady_pauses_or_whole_run() {
        let seconds = |repeats: &[(u32, u32)]| {
            let step = |(every, times): &(u32, u32)| {
                let repeat = format!(r#""repeat": {{ "every": "{every}s", "times": {times} }}"#);
                format!(r#"{{ "at": "1s", "for": "5ms", {repeat}, "pause": {{ "nodes": "n{every}" }} }}"#)
            };
            let script = repeats.iter().map(step).collect::<Vec<_>>().join(",");
            let text =
                format!(r#"{{ "version": 1, "duration": "60s", "cluster": {{ "nodes": 6 }}, "script": [{script}] }}"#);
            script_period(&load(&Memory::new("a.json", &text), &[]).expect("a scenario").base).as_secs()
        };
        assert_eq!([seconds(&[(4, 15), (6, 10)]), seconds(&[(4, 15), (6, 3)])], [12.0, 60.0]);
    }
}
