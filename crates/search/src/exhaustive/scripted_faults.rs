//! Adds the kinds of a scenario's own faults to its `chaos`. The search replaces the script, so it would otherwise pass
//! without trying the very fault that the scenario is about.

use dynamo_sim_core::protocol::DiskFate;
use dynamo_sim_scenario::spec::{Action, Chaos, ChaosCrash, ChaosLink, Crash, DiskWeights, Mechanism, Spec};
use dynamo_sim_scenario::{Decode, defaults};

/// Enables each kind of fault that occurs in the `script` or `failures` of `spec`, and that the search can try.
pub(super) fn enable_scripted_faults(chaos: &mut Chaos, spec: &Spec) {
    for step in &spec.script {
        enable_kind_of(&step.action, chaos);
    }
    for action in spec.failures.iter().flat_map(|failures| failures.placeholder_actions()) {
        enable_kind_of(&action, chaos);
    }
}

fn enable_kind_of(action: &Action, chaos: &mut Chaos) {
    match action {
        Action::Crash(crash) => enable_crash(crash, chaos),
        Action::Wipe(_) => enable(&mut chaos.wipe),
        Action::Pause(_) => enable(&mut chaos.pause),
        Action::Cut(_) => enable(&mut chaos.cut),
        Action::Skew(_) => enable(&mut chaos.skew),
        Action::Join(_) => enable(&mut chaos.join),
        Action::Link(link) if link.loss.is_some_and(|loss| loss.0 > 0.0) => {
            enable(&mut chaos.link);
            if let Mechanism::On(class) = &mut chaos.link
                && class.loss.0 == 0.0
            {
                class.loss = defaults::<ChaosLink>().loss;
            }
        }
        _ => {}
    }
}

fn enable<T: Decode>(class: &mut Mechanism<T>) {
    if class.as_on().is_none() {
        *class = Mechanism::On(defaults());
    }
}

fn enable_crash(crash: &Crash, chaos: &mut Chaos) {
    let mut class: ChaosCrash = match &chaos.crash {
        Mechanism::On(class) => class.clone(),
        Mechanism::Off => ChaosCrash { disk: DiskWeights { kept: 0.0, tail_lost: 0.0, lost: 0.0 }, ..defaults() },
    };
    // A clean shutdown flushes its writes.
    let weight = match crash.disk() {
        DiskFate::TailLost if !crash.announced => &mut class.disk.tail_lost,
        DiskFate::Kept | DiskFate::TailLost => &mut class.disk.kept,
        DiskFate::Lost => &mut class.disk.lost,
    };
    *weight = weight.max(1.0);
    chaos.crash = Mechanism::On(class);
}
