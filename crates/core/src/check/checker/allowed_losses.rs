//! Decides which causes of write loss a configuration permits. `final_state` reports any other loss as unexplained.

use crate::cluster::config::{Action, ContextSource, RunConfig, ScriptedKind, Step};
use crate::measure::metrics::LossCause;
use crate::protocol::config::{Flush, LeftoverPolicy, ReplacedNodePolicy};
use crate::version::{NextCounter, Scheme};

/// Returns whether `run` permits losses from `cause`. Fault causes are only recorded if the fault occurred.
pub(super) fn is_allowed(cause: LossCause, run: &RunConfig) -> bool {
    let config = &run.node;
    let scheme = config.versioning.scheme;
    let forgets_deletes = config.deletes.are_forgotten();
    let may_collide = scheme != Scheme::Dotted || !config.versioning.new_id_after_wipe || has_foreign_context(run);
    match cause {
        LossCause::Unexplained => false,
        LossCause::LastWriteWins => scheme == Scheme::LastWriteWins,
        LossCause::Tombstone => may_collide || forgets_deletes,
        LossCause::ClockCollision => may_collide,
        LossCause::Truncation => matches!(
            scheme,
            Scheme::VectorClock { max_entries: Some(_), .. } | Scheme::VectorClock { next: NextCounter::Merged, .. }
        ),
        LossCause::HintExpired => {
            forgets_deletes
                || !config.membership.redirects_hints
                || config.hints.is_some_and(|hints| hints.ttl.is_some())
        }
        LossCause::Unflushed => config.storage.flush != Flush::BeforeAck || config.storage.buffer.is_some(),
        LossCause::NeverStored => config.profiles.iter().any(|profile| profile.copies_at_ack() == 0),
        LossCause::Banned => config.membership.replaced_nodes == ReplacedNodePolicy::Banned,
        LossCause::Stranded => may_strand_writes(run),
        LossCause::StandInCrash | LossCause::DiskLoss | LossCause::Cleanup => true,
    }
}

/// Returns whether the configuration lacks a mechanism to move writes from some non-owners to the owners.
fn may_strand_writes(run: &RunConfig) -> bool {
    let config = &run.node;
    let sends_all_hints = config.hints.is_some_and(|hints| hints.scan_every.is_some() && !hints.deliver.may_stall());
    !sends_all_hints
        || !config.membership.redirects_hints
        || config.transfer.leftovers == LeftoverPolicy::Kept
        || config.profiles.iter().any(|profile| profile.n > config.n)
        || run.steps.iter().any(|step| matches!(step.action, Action::Replicate { .. }))
}

/// Returns whether a scripted write carries another key's context.
fn has_foreign_context(run: &RunConfig) -> bool {
    let key_of = |step: &Step| if let Action::Operation(operation) = &step.action { Some(operation.key) } else { None };
    run.steps.iter().any(|step| {
        let Action::Operation(write) = &step.action else { return false };
        let (ScriptedKind::Put { context, .. } | ScriptedKind::Delete { context }) = &write.kind else { return false };
        matches!(context, ContextSource::Step(source) if key_of(&run.steps[*source as usize]) != Some(write.key))
    })
}
