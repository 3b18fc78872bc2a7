//! Packs the sums of critical paths into text for a journal.

use dynamo_sim_core::cluster::critical_path::Component;
use dynamo_sim_core::kernel::ids::NodeId;
use dynamo_sim_core::measure::tail::{BucketSums, OperationSums};

use crate::packed::{Packer, Unpacker};
use crate::packed_run::is_count;

/// Packs the sums of one group of operations.
pub fn pack(sums: &OperationSums) -> String {
    let mut packer = Packer::default();
    packer.whole(sums.failed);
    for (&index, bucket) in &sums.buckets {
        packer.whole(index.into());
        packer.whole(bucket.operations);
        packer.whole(bucket.largest().len() as u64);
        for &(component, operations) in bucket.largest() {
            packer.whole(component as u64);
            packer.whole(operations);
        }
        packer.whole(bucket.times().len() as u64);
        for (component, node, time_ns) in bucket.times() {
            packer.whole(component as u64);
            packer.whole(node.map_or(0, |node| u64::from(node.0) + 1));
            packer.whole(time_ns);
        }
    }
    packer.text()
}

/// Reverses [`pack`]. Returns `None` if the text is damaged.
pub fn unpack(text: &str) -> Option<OperationSums> {
    let mut unpacker = Unpacker::new(text);
    let mut sums = OperationSums::default();
    sums.failed = unpack_count(&mut unpacker)?;
    while !unpacker.is_over() {
        let index = u16::try_from(unpacker.whole()?).ok()?;
        sums.buckets.insert(index, unpack_bucket(&mut unpacker)?);
    }
    Some(sums)
}

fn unpack_bucket(unpacker: &mut Unpacker<'_>) -> Option<BucketSums> {
    let mut bucket = BucketSums::default();
    bucket.operations = unpack_count(unpacker)?;
    for _ in 0..unpacker.whole()? {
        bucket.add_largest(unpack_component(unpacker)?, unpack_count(unpacker)?);
    }
    for _ in 0..unpacker.whole()? {
        let component = unpack_component(unpacker)?;
        let node = u32::try_from(unpacker.whole()?).ok()?.checked_sub(1).map(NodeId);
        bucket.add_time(component, node, unpacker.whole()?);
    }
    Some(bucket)
}

fn unpack_count(unpacker: &mut Unpacker<'_>) -> Option<u64> {
    unpacker.whole().filter(|count| is_count(*count))
}

fn unpack_component(unpacker: &mut Unpacker<'_>) -> Option<Component> {
    Component::ALL.get(usize::try_from(unpacker.whole()?).ok()?).copied()
}
