//! Models the load that streaming a real volume of data puts on nodes. The simulated keys only represent that data, so
//! their own messages and disk accesses would cost almost nothing. Instead, the rate of each stream is subtracted from
//! the throughput of the disk and the link.

use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;

use crate::cluster::config::StreamingConfig;
use crate::cluster::environment::Environment;
use crate::cluster::event::Event;

/// How often the load of streaming is recomputed during a membership change.
const POLL_INTERVAL: Span = Span::from_ms(500);

/// Starts polling the streams of a membership change, if disk or network throughput is limited and no poll is scheduled
/// yet.
pub(crate) fn start_polling(env: &mut Environment<'_>) {
    let has_limit = env.config.bulk.is_some_and(|streaming| streaming.max_rate(env.config.network.bandwidth).is_some());
    if has_limit && !std::mem::replace(&mut env.is_polling_streams, true) {
        env.schedule(Span::ZERO, Event::StreamPoll);
    }
}

/// Reduces each node's disk speed and bandwidth by the throughput that its streams use. If `is_active` is false,
/// restores both and stops polling.
pub(crate) fn poll(env: &mut Environment<'_>, is_active: bool) {
    let streaming = env.config.bulk.expect("polling requires a streaming config");
    let bandwidth = env.config.network.bandwidth;
    let receivers = |node: usize| {
        if is_active && env.processes.is_up(NodeId(node as u32)) {
            env.nodes[node].transfers().receivers().collect()
        } else {
            Vec::new()
        }
    };
    let receivers: Vec<Vec<NodeId>> = (0..env.node_count).map(receivers).collect();
    let (rate, limit) =
        streaming.rate.zip(streaming.max_rate(bandwidth)).expect("a throughput limit implies a streaming rate");
    for (node, flow) in compute_flows(&receivers, rate, limit).into_iter().enumerate() {
        let hardware = &mut env.nodes[node].hardware;
        let streaming_disk_fraction = streaming
            .disk
            .map_or(0.0, |disk| ((flow.sent + flow.received) / disk).min(StreamingConfig::MAX_THROUGHPUT_FRACTION));
        hardware.slow_down_storage(hardware.storage_fault, 1.0 / (1.0 - streaming_disk_fraction));
        hardware.stream_stretch = flow.slowdown;
        if let Some(bandwidth) = bandwidth {
            env.transport.network.set_bandwidth(NodeId(node as u32), bandwidth - flow.sent);
        }
    }
    env.is_polling_streams = is_active;
    if is_active {
        env.schedule(POLL_INTERVAL, Event::StreamPoll);
    }
}

/// The rates at which a node sends and receives streamed data, in bytes per second.
#[derive(Clone, Copy, PartialEq, Debug)]
struct Flow {
    sent: f64,
    received: f64,
    /// The factor by which the node's sending is slowed down because a receiver is saturated; 1 at full speed.
    slowdown: f64,
}

/// Computes the streaming rates of each node. `receivers[node]` lists the receiver of each stream that the node sends.
/// A node's streams share `rate` equally, and no node receives more than `limit`.
fn compute_flows(receivers: &[Vec<NodeId>], rate: f64, limit: f64) -> Vec<Flow> {
    let mut offered = vec![0.0; receivers.len()];
    for targets in receivers {
        for receiver in targets {
            offered[receiver.index()] += rate / targets.len() as f64;
        }
    }
    let mut flows = vec![Flow { sent: 0.0, received: 0.0, slowdown: 1.0 }; receivers.len()];
    for (node, targets) in receivers.iter().enumerate().filter(|(_, targets)| !targets.is_empty()) {
        let slowdown = targets.iter().map(|receiver| offered[receiver.index()] / limit).fold(1.0, f64::max);
        flows[node].sent = rate / slowdown;
        flows[node].slowdown = slowdown;
        for receiver in targets {
            flows[receiver.index()].received += rate / slowdown / targets.len() as f64;
        }
    }
    flows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saturated_receiver_throttles_its_senders() {
        let receivers = [vec![NodeId(2)], vec![NodeId(2)], Vec::new()];
        let unthrottled = compute_flows(&receivers, 30.0, 90.0);
        assert_eq!((unthrottled[0].sent, unthrottled[0].slowdown, unthrottled[2].received), (30.0, 1.0, 60.0));
        let throttled = compute_flows(&receivers, 90.0, 90.0);
        assert_eq!((throttled[0].sent, throttled[0].slowdown, throttled[2].received), (45.0, 2.0, 90.0));
    }
}
