//! Derives the version 2 default of `peer_timeout`, which is long enough for a healthy replica to respond in time.

use crate::cluster::notice::NoticeKind;
use crate::kernel::time::Span;
use crate::scenario::errors::Errors;
use crate::scenario::files::Files;
use crate::scenario::overrides::paths;
use crate::scenario::source::Source;
use crate::scenario::spec::{OrNever, Spec};
use crate::scenario::syntax::json::{Node, Value};
use crate::scenario::{Setting, build, rules};

const PATH: &str = "cluster.coordination.peer_timeout";
const MIN_TIMEOUT: Span = Span::from_ms(100);
const ROUNDING_STEP: Span = Span::from_ms(50);

/// Returns whether neither the file nor its store sets the field. `tree` must include the store's defaults.
pub(crate) fn is_omitted(tree: &Node) -> bool {
    paths::get(tree, PATH).is_none_or(|node| node.value == Value::Null)
}

impl Spec {
    /// Sets a derived peer timeout to four times the P99 of the slowest delay between nodes. The scenario must be
    /// valid, and its data files must have been read.
    pub(crate) fn derive_peer_timeout(&mut self, files: &Files) {
        if !self.derives_peer_timeout {
            return;
        }
        let Some(p99) = build::slowest_delay(self, files, 0.99) else {
            return;
        };
        // Take four times the P99 and round it up to `ROUNDING_STEP`. The P99 is first rounded to whole microseconds,
        // so that floating-point error cannot turn 4 × 25 ms into 150 ms.
        let timeout = ((p99.min(1e17) / 1e3).round() as u64 * 4_000).next_multiple_of(ROUNDING_STEP.0);
        let coordination = &mut self.cluster.coordination;
        // Cap at half the request timeout, which leaves the other half for a stand-in to respond.
        let limits = coordination.timeout.0.into_iter().chain(coordination.write_timeout()).map(|span| span.0 / 2);
        coordination.peer_timeout = OrNever(Some(Span(limits.fold(timeout, u64::min)).max(MIN_TIMEOUT)));
    }

    /// Like [`Spec::derive_peer_timeout`], for a scenario that has only been decoded. Does nothing if it is invalid.
    pub(crate) fn check_and_derive_peer_timeout(&mut self, tree: &Node, source: &dyn Source) {
        if !self.derives_peer_timeout {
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
            self.derive_peer_timeout(&files);
        }
    }
}

/// Adds a notice with the derived timeouts, unless they all equal the minimum.
pub(crate) fn add_notice(settings: &[Setting], cx: &mut Errors) {
    let derived = settings.iter().filter(|setting| setting.spec.derives_peer_timeout);
    let timeouts = derived.filter_map(|setting| setting.spec.cluster.coordination.peer_timeout.0);
    match timeouts.clone().min().zip(timeouts.max()) {
        Some((min, max)) if min < max => {
            cx.notice(format!("{PATH}: the default varies between settings, from {min} to {max}"))
        }
        Some((_, timeout)) if timeout != MIN_TIMEOUT => {
            cx.notice_of_kind(
                NoticeKind::DerivedDefault,
                &format!("{PATH} defaults to {timeout}, based on the delays between nodes"),
            );
        }
        _ => {}
    }
}

/// Describes a change in the derived timeout between two compared scenarios, which no explicit edit accounts for.
pub(crate) fn describe_change([old, new]: [&Spec; 2]) -> Option<String> {
    let (before, after) = old.cluster.coordination.peer_timeout.0.zip(new.cluster.coordination.peer_timeout.0)?;
    if !old.derives_peer_timeout && !new.derives_peer_timeout || before == after {
        return None;
    }
    Some(format!(
        "{PATH} changed from {before} to {after}; in scenario format version 2, its default is derived from the \
         delays between nodes"
    ))
}
