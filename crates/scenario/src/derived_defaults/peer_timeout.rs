//! Derives the defaults of `peer_timeout` and of read repair's `wait`, which are long enough for a healthy replica to
//! respond in time.

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::kernel::Span;

use crate::errors::Errors;
use crate::files::Files;
use crate::source::Source;
use crate::spec::{Coordination, OrNever, Spec};
use crate::syntax::json::Node;
use crate::values::containers::Mechanism;
use crate::{Setting, build, rules};

const PATH: &str = "cluster.coordination.peer_timeout";
const ROUNDING_STEP: Span = Span::from_ms(50);

impl Spec {
    /// Sets the derived timeouts to four times the P99 of the slowest delay between nodes. The scenario must be valid,
    /// and its data files must have been read.
    pub fn derive_timeouts(&mut self, files: &Files) {
        if !self.derives_timeouts() {
            return;
        }
        let Some(p99) = build::slowest_delay(self, files, 0.99) else {
            return;
        };
        // Take four times the P99 and round it up to `ROUNDING_STEP`. The P99 is first rounded to whole microseconds,
        // so that floating-point error cannot turn 4 × 25 ms into 150 ms.
        let timeout = ((p99.min(1e17) / 1e3).round() as u64 * 4_000).next_multiple_of(ROUNDING_STEP.0);
        if let Mechanism::On(repair) = &mut self.cluster.read_repair
            && repair.derives_wait
        {
            repair.wait = Span(timeout).max(Coordination::MIN_PEER_TIMEOUT);
        }

        let coordination = &mut self.cluster.coordination;
        if !coordination.derives_peer_timeout {
            return;
        }
        // Cap at half the request timeout, which leaves the other half for a stand-in to respond.
        let limits = coordination.timeout.0.into_iter().chain(coordination.write_timeout()).map(|span| span.0 / 2);
        coordination.peer_timeout =
            OrNever(Some(Span(limits.fold(timeout, u64::min)).max(Coordination::MIN_PEER_TIMEOUT)));
    }

    fn derives_timeouts(&self) -> bool {
        self.cluster.coordination.derives_peer_timeout
            || matches!(&self.cluster.read_repair, Mechanism::On(repair) if repair.derives_wait)
    }

    /// Like [`Spec::derive_timeouts`], for a scenario that has only been decoded. Does nothing if it is invalid.
    pub(crate) fn check_and_derive_timeouts(&mut self, tree: &Node, source: &dyn Source) {
        if !self.derives_timeouts() {
            return;
        }
        let mut errors = Errors::default();
        let mut files = Files::default();
        rules::check(self, tree, &mut errors);
        if errors.is_empty() {
            files.read_distributions(self, tree, source, &mut errors);
            files.read_round_trips(self, tree, source, &mut errors);
        }
        if errors.is_empty() {
            self.derive_timeouts(&files);
        }
    }
}

/// Adds a notice with the derived timeouts, unless they all equal the minimum.
pub(crate) fn add_notice(settings: &[Setting], cx: &mut Errors) {
    let coordinations = settings.iter().map(|setting| &setting.spec.cluster.coordination);
    let derived = coordinations.filter(|coordination| coordination.derives_peer_timeout);
    let timeouts = derived.filter_map(|coordination| coordination.peer_timeout.0);
    match timeouts.clone().min().zip(timeouts.max()) {
        Some((min, max)) if min < max => cx.notice(
            NoticeKind::FieldEffect,
            format!("{PATH}: the default varies between settings, from {min} to {max}"),
        ),
        Some((_, timeout)) if timeout != Coordination::MIN_PEER_TIMEOUT => {
            cx.notice(
                NoticeKind::DerivedDefault,
                format!("{PATH} defaults to {timeout}, based on the delays between nodes"),
            );
        }
        _ => {}
    }
}

/// Describes a change in the derived timeout between two compared scenarios, which no explicit edit accounts for.
pub fn describe_change(specs: [&Spec; 2]) -> Option<String> {
    let [old, new] = specs.map(|spec| &spec.cluster.coordination);
    let (before, after) = old.peer_timeout.0.zip(new.peer_timeout.0)?;
    if !old.derives_peer_timeout && !new.derives_peer_timeout || before == after {
        return None;
    }
    Some(format!("{PATH} changed from {before} to {after}; its default is derived from the delays between nodes"))
}
