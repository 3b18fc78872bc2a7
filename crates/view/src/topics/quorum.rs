//! Describes how often stand-ins were used and reads repaired replicas.

use dynamo_sim_core::measure::Metric;
use dynamo_sim_core::measure::humanize::{pluralize, precise_percent, with_commas};

use super::{Clause, TopicMetrics};

pub(super) fn clauses(run: &TopicMetrics) -> Vec<Clause> {
    let mut clauses = Vec::new();
    if let Some(fraction) = run.number(Metric::StandInsFraction)
        && fraction > 0.0
    {
        let mut text = format!("{} took part in {} of all requests", run.terms.stand_ins, precise_percent(fraction));
        if let Some(during) = run.number_during_faults(Metric::StandInsFraction)
            && during > fraction
        {
            text += &format!(" ({} during faults)", precise_percent(during));
        }
        clauses.push(Clause::IfRoom(text));
    }
    let repairs = run.count(Metric::ReadRepairTotal);
    if repairs > 0 {
        let mut text = pluralize(repairs, "read repair");
        let to_stand_ins = run.count(Metric::ReadRepairTotalToStandIns);
        if to_stand_ins > 0 && !run.is_brief {
            text += &format!(" ({} to {})", with_commas(to_stand_ins), run.terms.stand_ins);
        }
        clauses.push(Clause::IfRoom(text));
    }
    clauses
}
