//! The bucket boundaries of time series. Observers are notified when each bucket ends, and again when its last
//! operation has finished.

use std::collections::BTreeSet;

use crate::cluster::clients::Clients;
use crate::cluster::environment::Environment;
use crate::cluster::event::{Event, MeasurementEvent};
use crate::cluster::observation::Observation;
use crate::kernel::time::SimTime;

pub(crate) struct SeriesClock {
    until: SimTime,
    /// The event queue sequence number of the first boundary. Later boundaries reuse it so that they precede
    /// simultaneous events, as the boundaries of user-defined windows do.
    boundary_seq: u64,
    /// The buckets that have started and may still have running or queued operations.
    undrained: Vec<u32>,
    /// The event count at which the running and queued operations are next scanned. With a long backlog, scanning at
    /// every boundary would take quadratic time.
    next_scan_at_event: u64,
}

impl SeriesClock {
    /// Schedules the first boundary. Returns `None` if the run records no series.
    pub(crate) fn begin(env: &mut Environment<'_>) -> Option<SeriesClock> {
        let until = env.config.series_until()?;
        if !env.interest.totals {
            return None;
        }
        let boundary_seq = env.event_queue.schedule(SimTime::ZERO, Event::Measure(MeasurementEvent::SeriesBoundary));
        Some(SeriesClock { until, boundary_seq, undrained: Vec::new(), next_scan_at_event: 0 })
    }

    #[cold]
    pub(crate) fn on_boundary(&mut self, env: &mut Environment<'_>, clients: &Clients) {
        let bucket_width = env.config.measure.bucket.0;
        env.observe_boundary(|totals| Observation::SeriesBoundary { totals });
        if env.event_count >= self.next_scan_at_event {
            self.next_scan_at_event = env.event_count;
            let due_times = clients.due_times().inspect(|_| self.next_scan_at_event += 4);
            let busy_buckets: BTreeSet<u32> = due_times.map(|due_at| (due_at.0 / bucket_width) as u32).collect();
            for bucket in self.undrained.extract_if(.., |bucket| !busy_buckets.contains(bucket)) {
                env.observe(&Observation::SeriesDrained { bucket });
            }
        }
        if env.now < self.until {
            self.undrained.push((env.now.0 / bucket_width) as u32);
            let next = SimTime(env.now.0.saturating_add(bucket_width)).min(self.until);
            env.event_queue.reschedule_with_seq(
                next,
                self.boundary_seq,
                Event::Measure(MeasurementEvent::SeriesBoundary),
            );
        }
    }
}
