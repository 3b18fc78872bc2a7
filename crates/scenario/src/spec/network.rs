//! The `network` section: delays and losses between nodes and clients (see `docs/reference/network.md`).

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::network::Connections;

use super::super::decode::object;
use super::distribution::{DistSpec, FileRef};
use crate::values::containers::{Mechanism, OrNever, OrUnlimited};
use crate::values::names::Selector;
use crate::values::numbers::Fraction;
use crate::values::scalars::Throughput;

/// The distribution of a link's one-way delay.
pub type Delay = DistSpec<Span>;

object! {
    /// Delays and losses between nodes and clients.
    pub struct Network {
        /// One-way delay between two nodes of a region.
        within_region: Delay = {"lognormal": {"median": "250us", "sigma": 0.4}},
        /// One-way delay between two nodes of a rack. Default: `within_region`.
        within_rack: Option<Delay>,
        /// One-way delay between two regions. Several regions require this field, `round_trips` or `links`.
        between_regions: Option<Delay>,
        /// A table of measured round trips between regions; excludes `between_regions`.
        round_trips: Option<FileRef>,
        /// One-way delay between a client and the nodes of its region. Default: `within_region`.
        client: Option<Delay>,
        /// Overrides for some links.
        links: Vec<Link> = [],
        /// The probability that a message is lost.
        loss: Fraction = 0,
        /// The probability that a message arrives twice.
        duplicate: Fraction = 0,
        /// Outgoing bandwidth per node.
        bandwidth: OrUnlimited<Throughput> = "unlimited",
        /// Whether each link delivers messages in order.
        fifo: bool = false,
        /// Whether messages that nodes send during a network partition are buffered and delivered after it heals, as
        /// with TCP. Otherwise they are lost.
        connections: Mechanism<Connections> = "off",
        /// How often a node tries to re-establish a connection that it has dropped. Its requests wait for that until
        /// they time out.
        reconnect_every: OrNever = "never",
    }
    at_most_one ["between_regions", "round_trips"];
}

object! {
    /// How connections retransmit, and when a stalled connection is dropped along with its buffered messages.
    spells Connections {
        /// A connection is dropped after stalling for this long. The default is close to that of Linux.
        give_up_after: Span = "15min",
        /// Whether a stalled connection is also dropped as soon as one end suspects the other.
        give_up_suspects: bool = false,
        /// Whether randomly lost messages, including those of clients, are retransmitted, so that a loss only adds
        /// delay.
        recovers_losses: bool = false,
        /// Whether the first retransmission timeout is 200 ms plus the mean round trip, as in Linux, instead of 200 ms.
        adds_round_trip: bool = false,
        /// Whether a crash that is not `silent` ends the in-flight client requests at the node. They count as timeouts.
        close_on_crash: bool = false,
    }
}

object! {
    /// Overrides for the links between some nodes or clients.
    pub struct Link {
        /// Two selectors: the ends of the links, in both directions.
        between: Option<Vec<Selector>>,
        /// The senders, in one direction.
        from: Option<Selector>,
        /// The receivers.
        to: Option<Selector>,
        /// The one-way delay.
        delay: Option<Delay>,
        /// The probability that a message is lost.
        loss: Option<Fraction>,
        /// The probability that a message arrives twice.
        duplicate: Option<Fraction>,
        /// The bandwidth of the link.
        bandwidth: Option<OrUnlimited<Throughput>>,
        /// Whether the link delivers messages in order.
        fifo: Option<bool>,
    }
    exactly_one ["between", "from"];
    check check_link;
}

fn check_link(link: &Link, node: &crate::syntax::json::Node, cx: &mut super::super::errors::Errors) {
    if link.from.is_some() != link.to.is_some() {
        cx.error(&node.origin, "`from` and `to` must be set together");
    }
    if link.between.as_ref().is_some_and(|ends| ends.len() != 2) {
        let origin = node.get("between").map_or(&node.origin, |between| &between.origin);
        cx.within("between", |cx| cx.error(origin, "expected exactly two selectors"));
    }
    let is_empty = link.delay.is_none()
        && link.loss.is_none()
        && link.duplicate.is_none()
        && link.bandwidth.is_none()
        && link.fifo.is_none();
    if is_empty {
        cx.error(
            &node.origin,
            "this link has no effect; set at least one of delay, loss, duplicate, bandwidth or fifo",
        );
    }
}
