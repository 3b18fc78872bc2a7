//! Models disk throughput. All workers of a node share one pipe, which transfers their bytes in FIFO order.

use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::message::Message;
use crate::node::storage::queue::{BackgroundTask, JobWork};
use crate::version::Version;

impl Context<'_> {
    /// Reserves bandwidth for the access in `slot`, and returns the time until its transfer completes. `slowdown` is
    /// the factor by which this disk is slower than configured.
    #[inline(never)]
    pub(super) fn reserve_bandwidth(&mut self, slot: u32, slowdown: f64) -> Span {
        let bytes = self.bytes_of(slot);
        if bytes == 0 {
            return Span::ZERO;
        }
        let transfer_ns = (self.shared.config.storage.transfer_ns(bytes as f64) * slowdown).round() as u64;
        self.stats.pipe_busy = self.stats.pipe_busy.saturating_add(transfer_ns);
        if self.out.interest.steps {
            self.memory.storage.record_transfer_start(slot);
        }
        let free_at = &mut self.memory.storage.bandwidth_free_at;
        let wait = free_at.0.saturating_sub(self.now.0);
        let time = Span(wait.saturating_add(transfer_ns)).min(Span::MAX);
        *free_at = self.now + time;
        time
    }

    fn bytes_of(&self, slot: u32) -> u64 {
        let sum = |versions: &[Version]| versions.iter().map(|version| u64::from(version.size())).sum();
        let (job, access) = self.memory.storage.in_service(slot);
        match &job.work {
            // A digest is computed from the whole value, so it reads as many bytes.
            JobWork::Request(Message::Read { key, .. }) => sum(&self.disk.local_versions(*key)),
            JobWork::Request(Message::Write { version, .. }) => version.size().into(),
            JobWork::Request(repair @ Message::Repair { .. }) => sum(repair.repaired()),
            JobWork::Request(Message::Hints { hints, .. }) if self.memory.storage.stores_hints_at_once => {
                hints.iter().map(|(_, version)| u64::from(version.size())).sum()
            }
            JobWork::Request(Message::Hints { hints, .. }) => {
                hints.get(access as usize).map_or(0, |(_, version)| version.size().into())
            }
            JobWork::Background { task: BackgroundTask::BufferWriter, .. } => {
                let (_, versions) = self.memory.buffer_writer.writing.as_ref().expect("the writer has chosen a key");
                sum(versions)
            }
            // Transfers and anti-entropy have throttles, and `cluster::membership::streaming_load` charges streams of
            // real size.
            JobWork::Request(_) | JobWork::Background { .. } => 0,
        }
    }
}
