//! What counts as a fault of a scenario, and not as its configuration.

use super::spec::{Link, Spec, Step};

fn is_lossy(link: &&Link) -> bool {
    [link.loss, link.duplicate].iter().flatten().any(|chance| chance.0 > 0.0)
}

impl Spec {
    /// The scenario without its [faults](Spec::faults).
    pub(crate) fn healthy(&self) -> Spec {
        let mut healthy = Spec { chaos: None, failures: None, ..self.clone() };
        healthy.script.retain(|step| !step.action.disturbs());
        (healthy.network.loss.0, healthy.network.duplicate.0) = (0.0, 0.0);
        healthy.network.links.iter_mut().for_each(|link| (link.loss, link.duplicate) = (None, None));
        healthy
    }

    /// A value that is equal for two scenarios with the same faults, whatever their names.
    pub(crate) fn faults(&self) -> impl PartialEq + use<> {
        let (network, steps) = (&self.network, self.script.iter().filter(|step| step.action.disturbs()));
        let steps = steps.map(|step| Step { name: None, expect: None, ..step.clone() });
        let links = network.links.iter().filter(is_lossy);
        let links = links.map(|link| Link { delay: None, bandwidth: None, fifo: None, ..link.clone() });
        let by_chance = (self.chaos.clone(), self.failures.clone(), network.loss, network.duplicate);
        (Vec::from_iter(steps), Vec::from_iter(links), by_chance)
    }
}
