//! Changes the client load during a run: applies the script's `load` steps, and stops the clients early once the
//! cluster has recovered.

use crate::cluster::config::Load;
use crate::cluster::environment::Environment;
use crate::cluster::event::Event;
use crate::kernel::ids::{GroupId, SessionId};
use crate::kernel::rng::{Keyed, Purpose, unit};
use crate::workload::config::KeyDistribution;
use crate::workload::keys::KeySelection;
use crate::workload::session::{OperationRng, PlannedOperation};

use super::Clients;

/// The index of the random draw that decides whether an operation targets the hot key. It is large enough not to
/// collide with the draws for ordinary keys.
const HOT_KEY_DRAW_INDEX: u64 = 1 << 40;

impl Clients {
    /// Applies a new load from now on, and reschedules the arrivals of open-loop groups. `None` restores the scenario's
    /// normal load.
    pub(crate) fn set_load(&mut self, env: &mut Environment<'_>, load: Option<Load>) {
        let factor = |load: Option<Load>| load.map_or(1.0, |load| load.factor);
        let old_factor = factor(self.load);
        let new_factor = factor(load);
        self.load = load;
        if new_factor == old_factor || env.now >= self.stop_at {
            return;
        }
        for (index, (group, config)) in self.groups.iter_mut().zip(&env.config.groups).enumerate() {
            if let Some(at) = group.set_rate_factor(config, env.now, new_factor) {
                env.event_queue.schedule(at, Event::Arrival(GroupId(index as u16)));
            }
        }
    }

    /// Stops the arrival of new operations. Operations in progress continue.
    pub(crate) fn stop(&mut self, env: &Environment<'_>) {
        self.stop_at = env.now;
        self.groups.iter_mut().for_each(super::GroupRuntime::cancel_arrival);
    }

    /// Chooses an operation's key while a `load` step is active. A fraction `load.hot_key_fraction` of operations
    /// target the hot key, which is the group's first key.
    #[cold]
    pub(super) fn choose_key_under_load(
        load: Load,
        env: &mut Environment<'_>,
        session: SessionId,
        planned: PlannedOperation,
    ) -> KeySelection {
        env.load_step_operations += 1;
        let group = &env.config.groups[env.transport.session_group(session).index()];
        let bits = OperationRng::new(Keyed::new(env.config.seed), session, planned.number)
            .bits(Purpose::Key, HOT_KEY_DRAW_INDEX);
        match &group.keys {
            _ if unit(bits) >= load.hot_key_fraction => planned.key,
            KeyDistribution::New => planned.key,
            KeyDistribution::Only(keys) => KeySelection::Existing(keys[0]),
            _ => KeySelection::Existing(group.first_key),
        }
    }
}
