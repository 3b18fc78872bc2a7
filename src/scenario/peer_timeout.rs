//! The default of `peer_timeout` in version 2, which is long enough that a healthy replica does not miss it.

use super::errors::Errors;
use super::files::Files;
use super::json::{Node, Value};
use super::source::Source;
use super::spec::{OrNever, Spec};
use super::{Setting, build, paths, rules};
use crate::cluster::notice::NoticeKind;
use crate::kernel::time::Span;

const PATH: &str = "cluster.coordination.peer_timeout";
const SHORTEST: Span = Span::from_ms(100);
const STEP: Span = Span::from_ms(50);

/// Whether neither the file nor its store sets the field. `tree` has the defaults of the store.
pub(super) fn is_omitted(tree: &Node) -> bool {
    paths::get(tree, PATH).is_none_or(|node| node.value == Value::Null)
}

impl Spec {
    /// Sets a peer timeout that follows the delays to four times the P99 of the slowest one. The scenario must keep
    /// the rules between fields, and its files must have been read.
    pub(crate) fn derive_peer_timeout(&mut self, files: &Files) {
        if !self.derives_peer_timeout {
            return;
        }
        let Some(p99) = build::slowest_delay(self, files, 0.99) else {
            return;
        };
        // Whole microseconds, so that a rounding error does not lift a P99 of 25 ms to the next step.
        let wanted = ((p99.min(1e17) / 1e3).round() as u64 * 4_000).next_multiple_of(STEP.0);
        let coordination = &mut self.cluster.coordination;
        // The other half is left for a stand-in to answer in.
        let halves = coordination.timeout.0.into_iter().chain(coordination.timeout_of_puts()).map(|span| span.0 / 2);
        coordination.peer_timeout = OrNever(Some(Span(halves.fold(wanted, u64::min)).max(SHORTEST)));
    }

    /// As [`Spec::derive_peer_timeout`], for a scenario that has only been decoded. An invalid one stays as it is.
    pub(super) fn check_and_derive_peer_timeout(&mut self, tree: &Node, source: &dyn Source) {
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

/// Names the derived timeouts, unless they are all the usual one.
pub(super) fn add_notice(settings: &[Setting], cx: &mut Errors) {
    let derived = settings.iter().filter(|setting| setting.spec.derives_peer_timeout);
    let timeouts = derived.filter_map(|setting| setting.spec.cluster.coordination.peer_timeout.0);
    match timeouts.clone().min().zip(timeouts.max()) {
        Some((least, most)) if least < most => {
            cx.notice(format!("{PATH}: its default differs between the settings, from {least} to {most}"))
        }
        Some((_, only)) if only != SHORTEST => {
            cx.notice_of_kind(
                NoticeKind::DerivedDefault,
                &format!("{PATH} is {only}, to suit the delays between nodes"),
            );
        }
        _ => {}
    }
}

/// A sentence for a comparison in which the default has changed the timeout, although no edit names it.
pub(crate) fn change([old, new]: [&Spec; 2]) -> Option<String> {
    let (before, after) = old.cluster.coordination.peer_timeout.0.zip(new.cluster.coordination.peer_timeout.0)?;
    if !old.derives_peer_timeout && !new.derives_peer_timeout || before == after {
        return None;
    }
    Some(format!("{PATH} went from {before} to {after}; in version 2 its default follows the delays"))
}
