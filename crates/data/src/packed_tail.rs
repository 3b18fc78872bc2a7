//! Packs the sums of critical paths into text for a journal.

use dynamo_sim_core::cluster::Component;
use dynamo_sim_core::kernel::NodeId;
use dynamo_sim_core::measure::{BucketSums, OperationSums};

use crate::packed::{Packer, Unpacker};
use crate::packed_run::is_plausible_count;

/// Packs the sums of one group of operations.
pub fn pack(sums: &OperationSums) -> String {
    let mut packer = Packer::default();
    packer.write_u64(sums.failed);
    for (&index, bucket) in &sums.buckets {
        packer.write_u64(index.into());
        packer.write_u64(bucket.operations);
        packer.write_u64(bucket.dominant_counts().len() as u64);
        for &(component, operations) in bucket.dominant_counts() {
            packer.write_u64(component as u64);
            packer.write_u64(operations);
        }
        packer.write_u64(bucket.component_times().len() as u64);
        for (component, node, time_ns) in bucket.component_times() {
            packer.write_u64(component as u64);
            packer.write_u64(node.map_or(0, |node| u64::from(node.0) + 1));
            packer.write_u64(time_ns);
        }
    }
    packer.finish()
}

/// Reverses [`pack`]. Returns `None` if the text is damaged.
pub fn unpack(text: &str) -> Option<OperationSums> {
    let mut unpacker = Unpacker::new(text);
    let mut sums = OperationSums::default();
    sums.failed = unpack_count(&mut unpacker)?;
    while !unpacker.is_at_end() {
        let index = u16::try_from(unpacker.read_u64()?).ok()?;
        sums.buckets.insert(index, unpack_bucket(&mut unpacker)?);
    }
    Some(sums)
}

fn unpack_bucket(unpacker: &mut Unpacker<'_>) -> Option<BucketSums> {
    let mut bucket = BucketSums::default();
    bucket.operations = unpack_count(unpacker)?;
    for _ in 0..unpacker.read_u64()? {
        bucket.add_dominant(unpack_component(unpacker)?, unpack_count(unpacker)?);
    }
    for _ in 0..unpacker.read_u64()? {
        let component = unpack_component(unpacker)?;
        let node = u32::try_from(unpacker.read_u64()?).ok()?.checked_sub(1).map(NodeId);
        bucket.add_time(component, node, unpacker.read_u64()?);
    }
    Some(bucket)
}

fn unpack_count(unpacker: &mut Unpacker<'_>) -> Option<u64> {
    unpacker.read_u64().filter(|count| is_plausible_count(*count))
}

fn unpack_component(unpacker: &mut Unpacker<'_>) -> Option<Component> {
    Component::ALL.get(usize::try_from(unpacker.read_u64()?).ok()?).copied()
}
