//! Separates the faults of a scenario from its configuration.

use crate::spec::{Link, Spec};

fn is_lossy(link: &&Link) -> bool {
    [link.loss, link.duplicate].iter().flatten().any(|chance| chance.0 > 0.0)
}

impl Spec {
    /// Returns the scenario without faults and without the script's membership commands.
    pub fn without_faults(&self) -> Spec {
        let mut healthy = Spec { chaos: None, fault_search: None, failures: None, ..self.clone() };
        healthy.script.retain(|step| !step.action.disturbs());
        healthy.network.loss.0 = 0.0;
        healthy.network.duplicate.0 = 0.0;
        for link in &mut healthy.network.links {
            link.loss = None;
            link.duplicate = None;
        }
        healthy
    }

    /// Returns an opaque value for comparing the random (unscripted) faults of two scenarios.
    pub fn random_faults_key(&self) -> impl PartialEq + use<> {
        let network = &self.network;
        let links = network.links.iter().filter(is_lossy);
        let links = links.map(|link| Link { delay: None, bandwidth: None, fifo: None, ..link.clone() });
        let chaos = (self.chaos.clone(), self.fault_search.clone());
        let random_faults = (chaos, self.failures.clone(), network.loss, network.duplicate);
        (Vec::from_iter(links), random_faults)
    }
}
