//! The write buffer (Dynamo §6.1): "each write operation is stored in the buffer and gets periodically written to
//! storage by a writer thread".
//!
//! A write takes no time if its object is already buffered or the buffer has room. The writer cycles through the dirty
//! objects in key order, and writes one at a time as a background storage task. A crash loses the objects that are not
//! yet written (see `replica`). When the buffer is full, writes go directly to storage.

use std::ops::Bound;

use crate::kernel::ids::KeyId;
use crate::node::Context;
use crate::node::state::UndoLog;
use crate::node::storage::queue::{BackgroundTask, Job, JobWork};
use crate::protocol::config::Flush;
use crate::protocol::node_event::NodeEvent;
use crate::version::Siblings;

/// The state of the thread that drains the write buffer to disk. A crash loses this state along with the buffer.
#[derive(Debug, Default)]
pub(crate) struct BufferWriter {
    /// Whether the writer is active: its next step is scheduled, or one of its disk writes is in progress.
    pub is_active: bool,
    /// The key that is being written to disk, with the versions that it had when the disk write began.
    pub(super) writing: Option<(KeyId, Siblings)>,
    /// The key that the writer chose last. The writer continues with the next higher key.
    last_key: Option<KeyId>,
}

/// Whether a write buffer with capacity `count` accepts a write of `key`: the key is already buffered, or there is
/// room.
pub(crate) fn has_room_for(buffered: &UndoLog, key: KeyId, count: u32) -> bool {
    buffered.len() < count as usize || buffered.contains_key(&key)
}

/// Starts writing the next dirty object to disk. If the buffer is empty, the writer goes idle.
pub(crate) fn on_timer(cx: &mut Context) {
    let buffered = &cx.disk.buffered;
    let last_key = cx.memory.buffer_writer.last_key;
    let next = last_key.and_then(|last_key| buffered.range((Bound::Excluded(last_key), Bound::Unbounded)).next());
    let Some((&key, _)) = next.or_else(|| buffered.first_key_value()) else {
        cx.memory.buffer_writer.is_active = false;
        return;
    };
    cx.memory.buffer_writer.last_key = Some(key);
    cx.memory.buffer_writer.writing = Some((key, Siblings::from(cx.disk.table.get(key))));
    let op = cx.next_background_op();
    let work = JobWork::Background { task: BackgroundTask::BufferWriter, writes: true, objects: 1 };
    let done = cx.submit(Job { from: cx.id, op, attempt: 0, work });
    debug_assert!(done.is_none(), "storage with a buffer takes time");
}

/// Writes out the whole buffer on a clean shutdown.
pub(crate) fn on_shutdown(cx: &mut Context) {
    while let Some((key, _)) = cx.disk.buffered.pop_first() {
        cx.out.record_change(|| NodeEvent::WrittenOut { key });
    }
}

/// Handles the end of the writer's disk write: removes the object from the buffer, and starts on the next one.
pub(crate) fn on_written(cx: &mut Context) {
    let (key, written) = cx.memory.buffer_writer.writing.take().expect("the writer has one disk write in progress");
    // A direct write, a wipe or a cleanup may have taken the key out of the buffer meanwhile.
    if let Some(before) = cx.disk.buffered.remove(&key) {
        if let Flush::Every(_) = cx.shared.config.storage.flush {
            // The object is on disk but not yet flushed, so a crash that loses unflushed writes can still undo it.
            cx.disk.unflushed.entry(key).or_insert(before);
        }
        if !written.same(cx.disk.table.get(key)) {
            // The key was updated during the disk write, so it stays dirty. Only the versions in `written` are on disk.
            cx.disk.buffered.insert(key, written);
        }
        cx.out.record_change(|| NodeEvent::WrittenOut { key });
    }
    on_timer(cx);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::dist::Dist;
    use crate::kernel::time::SimTime;
    use crate::kernel::time::Span;
    use crate::node::message::Message;
    use crate::node::outputs::Output;
    use crate::node::testing::{TestCluster, config};
    use crate::protocol::config::{Buffer, Config, Deletes, QuorumSettingsId, Storage};
    use crate::protocol::disk::DiskFate;
    use crate::protocol::node_event::AppliedBy;
    use crate::version::Value;

    fn buffered(count: u32, durable_copies: u8, flush: Flush) -> Config {
        let mut config = config(1);
        config.storage = Storage {
            write: Dist::Constant(10_000_000),
            buffer: Some(Buffer { count, durable_copies }),
            flush,
            ..config.storage
        };
        config
    }

    /// Writes a value that supersedes all versions of `key` on the only node.
    fn put(world: &mut TestCluster, key: KeyId, value: u64) {
        let context = world.versions(0, key);
        world.put(0, key, value, context);
    }

    fn value(world: &TestCluster, key: KeyId) -> Option<u64> {
        world.versions(0, key).first().map(|version| match version.value() {
            Value::Blob(value) => *value,
            other => panic!("a blob was written, not {other:?}"),
        })
    }

    /// Creates a cluster of one node, and `keys` keys that this node owns.
    fn world(config: Config, keys: u32) -> (TestCluster, Vec<KeyId>) {
        let mut world = TestCluster::new(config, 1, 1);
        let keys = world.add_keys(keys);
        (world, keys)
    }

    #[test]
    fn buffered_writes_are_instant_but_volatile_until_written() {
        for (after_ms, persisted) in [(5, 0), (15, 1), (25, 2), (35, 3)] {
            let (mut world, keys) = world(buffered(10, 0, Flush::BeforeAck), 3);
            for &key in &keys {
                put(&mut world, key, 1);
            }
            world.run_for(Span::ZERO);
            assert_eq!(world.replies.len(), 3, "all have been answered at once");
            world.run_for(Span::from_ms(after_ms));
            world.crash(0, DiskFate::Kept);
            assert_eq!(world.nodes[0].table().len(), persisted, "after {after_ms} ms");
        }
    }

    #[test]
    fn a_full_buffer_makes_writes_wait_for_storage() {
        let (mut world, keys) = world(buffered(2, 0, Flush::BeforeAck), 4);
        for &key in &keys {
            put(&mut world, key, 1);
            world.run_for(Span::from_us(1));
        }
        assert_eq!(world.replies.len(), 2, "a full buffer takes no third object");
        put(&mut world, keys[1], 2);
        assert_eq!(world.replies.len(), 3, "a buffered key can still be overwritten");
        world.run_for(Span::from_ms(80));
        assert_eq!(world.replies.len(), 5);
        assert!(world.replies[3].0 >= SimTime(20_000_000), "the writer was before it in the queue");
        world.crash(0, DiskFate::Kept);
        assert_eq!(world.nodes[0].table().len(), 4, "the writer has written the others too");
    }

    #[test]
    fn reads_of_buffered_objects_do_not_wait_for_storage() {
        let mut config = buffered(10, 0, Flush::BeforeAck);
        config.storage.read = Dist::Constant(5_000_000);
        let (mut world, keys) = world(config, 2);
        put(&mut world, keys[0], 1);
        world.send_request(0, Message::Get { key: keys[0], profile: QuorumSettingsId(0) });
        assert_eq!((world.replies.len(), world.nodes[0].stats.cache_hits), (2, 1));
        world.send_request(0, Message::Get { key: keys[1], profile: QuorumSettingsId(0) });
        assert_eq!(world.replies.len(), 2);
    }

    #[test]
    fn durable_write_waits_for_disk_and_survives_crash() {
        let (mut world, keys) = world(buffered(10, 1, Flush::BeforeAck), 1);
        put(&mut world, keys[0], 1);
        world.run_for(Span::from_ms(9));
        assert!(world.replies.is_empty());
        world.run_for(Span::from_ms(1));
        assert_eq!(world.replies.len(), 1);
        world.crash(0, DiskFate::Kept);
        assert_eq!(value(&world, keys[0]), Some(1));
    }

    #[test]
    fn an_update_during_the_disk_write_of_its_key_is_not_durable() {
        let (mut world, keys) = world(buffered(10, 0, Flush::BeforeAck), 1);
        put(&mut world, keys[0], 1);
        world.run_for(Span::from_ms(5));
        put(&mut world, keys[0], 2);
        world.run_for(Span::from_ms(7));
        assert_eq!(value(&world, keys[0]), Some(2));
        world.crash(0, DiskFate::Kept);
        assert_eq!(value(&world, keys[0]), Some(1), "the disk write began with value 1");
    }

    #[test]
    fn written_but_unflushed_object_is_lost_with_disk_tail() {
        let flushes = |world: &TestCluster| {
            world.node_events.iter().filter(|(.., node_event)| matches!(node_event, NodeEvent::Flushed { .. })).count()
        };
        for (fate, expected) in [(DiskFate::Kept, Some(2)), (DiskFate::TailLost, Some(1))] {
            let (mut world, keys) = world(buffered(10, 0, Flush::Every(Span::from_ms(100))), 1);
            put(&mut world, keys[0], 1);
            while flushes(&world) < 2 {
                world.run_for(Span::from_ms(1));
            }
            // The second flush has made value 1 durable. Value 2 reaches the disk in 10 ms, and is flushed 90 ms later.
            put(&mut world, keys[0], 2);
            world.run_for(Span::from_ms(40));
            world.crash(0, fate);
            assert_eq!(value(&world, keys[0]), expected, "{fate:?}");
        }
        // A flush does not make writes durable that are still in the write buffer.
        let (mut world, keys) = world(buffered(10, 0, Flush::Every(Span::from_ms(8))), 1);
        put(&mut world, keys[0], 1);
        world.run_for(Span::from_ms(9));
        world.crash(0, DiskFate::Kept);
        assert_eq!(value(&world, keys[0]), None);
    }

    #[test]
    fn a_buffered_write_that_an_expired_tombstone_removes_is_not_reported_as_on_disk() {
        let deletes = Deletes::kept_for(Some(Span::from_ms(1)));
        let (mut world, keys) = world(Config { deletes, ..buffered(10, 0, Flush::BeforeAck) }, 1);
        put(&mut world, keys[0], 1);
        world.run_for(Span::from_ms(5));
        let expired = world.version(0, &world.versions(0, keys[0]), Value::Tombstone);
        let outputs = world.outputs(0, |cx| {
            cx.out.interest.changes = true;
            cx.apply_from(keys[0], &expired, AppliedBy::ReadRepair);
        });
        let is_reaped_first = matches!(
            outputs[..],
            [Output::Note(NodeEvent::Reaped { .. }), Output::Note(NodeEvent::WrittenOut { .. }), ..]
        );
        assert!(is_reaped_first, "{outputs:?}");
    }

    #[test]
    fn writer_idles_when_buffer_is_empty() {
        let (mut world, keys) = world(buffered(10, 0, Flush::BeforeAck), 5);
        for &key in &keys {
            put(&mut world, key, 1);
        }
        world.run_for(Span::from_ms(100));
        assert_eq!(world.nodes[0].stats.background_done, 5);
        put(&mut world, keys[0], 2);
        world.run_for(Span::from_ms(100));
        assert_eq!(world.nodes[0].stats.background_done, 6);
        world.crash(0, DiskFate::Kept);
        assert_eq!(value(&world, keys[0]), Some(2));
    }

    #[test]
    fn clock_of_write_lost_in_crash_is_not_reused() {
        let mut config = buffered(10, 0, Flush::BeforeAck);
        (config.n, config.profiles) = (2, vec![crate::protocol::config::QuorumSettings { n: 2, ..config.profiles[0] }]);
        let mut world = TestCluster::new(config, 2, 2);
        let key = world.add_keys(1)[0];
        world.put(0, key, 1, Siblings::new());
        world.run_for(Span::from_ms(3));
        world.crash(0, DiskFate::Kept);
        assert!(world.versions(0, key).is_empty() && world.versions(1, key).len() == 1);
        world.restart(0);
        world.put(0, key, 2, Siblings::new());
        world.run_for(Span::from_ms(50));
        let values: Vec<&Value> =
            world.nodes[1].versions(key).iter().map(crate::version::Version::value).collect::<Vec<_>>();
        assert_eq!(values, [&Value::Blob(1), &Value::Blob(2)], "both are there, as siblings");
    }
}
