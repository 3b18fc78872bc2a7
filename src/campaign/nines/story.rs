//! The loss of an episode as a scenario of its own.

use super::episode::Loss;
use super::model::{Model, quiet_detector};
use crate::kernel::time::Span;
use crate::scenario::build::failures::Failure;
use crate::scenario::spec::{Mechanism, OrNever, Position, Spec};

/// When the first disk fails.
const BEGIN: Span = Span::from_secs(1);

/// The scenario of a loss in real time; `factor` is the time scale of its episode.
///
/// One key cannot show how long a real volume takes to copy. So a node stays down until the loss, even if its replacement
/// had begun by then and had not yet received the key.
pub fn story(model: &Model<'_>, loss: &Loss, factor: f64) -> Spec {
    let mut spec = Spec { failures: None, ..model.spec.clone() };
    // Nothing in the background changes the outcome, and hours of it would make a trace slow.
    let cluster = &mut spec.cluster;
    (cluster.anti_entropy, cluster.detector) = (Mechanism::Off, quiet_detector());
    cluster.membership.gossip_every = OrNever(None);
    let (first, last) = (loss.failures[0].at, loss.failures[loss.failures.len() - 1].at);
    let unit = if (last - first).0 as f64 * factor >= 100e9 { Span::from_secs(1) } else { Span::from_ms(1) };
    // Half of the longest duration leaves room for the steps that follow.
    let real_ns = |time: Span| ((time - first).0 as f64 * factor).min(Span::MAX.0 as f64 / 2.0);
    let real = |time: Span| BEGIN + unit * (real_ns(time) / unit.0 as f64).round() as u64;
    let in_real_time = |failure: &Failure| {
        let (at, until) = (real(failure.at), real(failure.until()).max(real(last) + BEGIN));
        Failure { at, down_for: until - at, ..*failure }
    };
    let failures: Vec<Failure> = loss.failures.iter().map(in_real_time).collect();
    spec.losing_a_key(Position(model.ranges.all[loss.range].position), &failures)
}
