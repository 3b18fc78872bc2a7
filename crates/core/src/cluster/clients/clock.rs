//! The clock of a client group, which timestamps its writes if `last_write_wins.clock` is `client`.

use crate::kernel::time::SimTime;
use crate::protocol::config::Versioning;

#[derive(Clone, Copy, Debug)]
pub(in crate::cluster) struct ClientClock {
    /// What the clock reads at the start of the run, unless it is skewed.
    origin: SimTime,
    /// How far the clock is ahead of the true time, in nanoseconds. It is negative if the clock is behind.
    pub offset_ns: i64,
    /// The number of writes that took their timestamp from this clock while it was skewed.
    pub skewed_timestamps: u64,
    /// The lowest timestamp that the group's driver may generate next.
    next_at_least: u64,
}

impl ClientClock {
    pub(in crate::cluster) fn new(origin: SimTime) -> ClientClock {
        ClientClock { origin, offset_ns: 0, skewed_timestamps: 0, next_at_least: 0 }
    }

    /// Returns the timestamp of a write that is sent at the true time `now`. The coordinator rounds it down to a tick.
    pub(super) fn timestamp(&mut self, now: SimTime, versioning: &Versioning) -> SimTime {
        self.skewed_timestamps += u64::from(self.offset_ns != 0);
        let clock = (now.0 + self.origin.0).saturating_add_signed(self.offset_ns);
        if !versioning.has_driver_timestamps() {
            return SimTime(clock);
        }
        let stamp = (clock / versioning.tick * versioning.tick).max(self.next_at_least);
        self.next_at_least = stamp.saturating_add(versioning.tick);
        SimTime(stamp)
    }
}
