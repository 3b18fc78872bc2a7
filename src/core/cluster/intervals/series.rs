//! The buckets of series over time. Observers learn where each one ends, and when its last operation has ended.

use std::collections::BTreeSet;

use crate::cluster::clients::Clients;
use crate::cluster::environment::Environment;
use crate::cluster::event::{Event, MeasurementEvent};
use crate::cluster::observation::Observation;
use crate::kernel::time::SimTime;

pub(crate) struct SeriesClock {
    until: SimTime,
    /// The number of the first boundary in the agenda. All later ones reuse it, so that they precede simultaneous
    /// events, as the ends of written windows do.
    rank: u64,
    /// The buckets that have begun, and whose operations may not all have ended.
    undrained: Vec<u32>,
    /// The count of events at which the operations in progress are searched again. With a long backlog, a search at
    /// each boundary would take quadratic time.
    next_search: u64,
}

impl SeriesClock {
    /// `None` if the run records no series.
    pub fn begin(env: &mut Environment<'_>) -> Option<SeriesClock> {
        let until = env.config.series_until()?;
        if !env.interest.totals {
            return None;
        }
        let rank = env.event_queue.schedule(SimTime::ZERO, Event::Measure(MeasurementEvent::SeriesBoundary));
        Some(SeriesClock { until, rank, undrained: Vec::new(), next_search: 0 })
    }

    #[cold]
    pub fn on_boundary(&mut self, env: &mut Environment<'_>, clients: &Clients) {
        let length = env.config.measure.bucket.0;
        env.observe_boundary(|totals| Observation::SeriesBoundary { totals });
        if env.event_count >= self.next_search {
            self.next_search = env.event_count;
            let due = clients.due_times().inspect(|_| self.next_search += 4);
            let busy: BTreeSet<u32> = due.map(|at| (at.0 / length) as u32).collect();
            for bucket in self.undrained.extract_if(.., |bucket| !busy.contains(bucket)) {
                env.observe(&Observation::SeriesDrained { bucket });
            }
        }
        if env.now < self.until {
            self.undrained.push((env.now.0 / length) as u32);
            let next = SimTime(env.now.0.saturating_add(length)).min(self.until);
            env.event_queue.reschedule_with_seq(next, self.rank, Event::Measure(MeasurementEvent::SeriesBoundary));
        }
    }
}
