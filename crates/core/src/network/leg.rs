//! Message legs. A leg is the purpose of a message, and is all that the network knows about its contents.
//!
//! The legs include the four of the WARS model (write request, acknowledgement, read request, response: Bailis et al.,
//! "Probabilistically Bounded Staleness", §5.1). Delays and counters are kept per leg.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

/// The purpose of a message. The discriminants must not change, because they key each message's random samples.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[repr(u8)]
pub enum Leg {
    /// From a client to the node it contacts.
    ClientRequest = 0,
    /// The response to the client.
    ClientResponse = 1,
    /// From the contacted node to the coordinator, and the response.
    Forward = 2,
    /// From the coordinator to a replica: W of the WARS model.
    WriteRequest = 3,
    /// The replica's acknowledgement: A.
    WriteAck = 4,
    /// From the coordinator to a replica: R.
    ReadRequest = 5,
    /// The replica's response: S.
    ReadResponse = 6,
    /// A newer version for a stale replica (Dynamo §5).
    ReadRepair = 7,
    /// A hinted write handed to its owner, and its acknowledgement (Dynamo §4.6).
    Hint = 8,
    /// Merkle trees, keys and versions exchanged by anti-entropy (Dynamo §4.7).
    AntiEntropy = 9,
    /// Ranges moved by a membership change (Dynamo §4.9).
    Transfer = 10,
    /// Membership views (Dynamo §4.8).
    Gossip = 11,
    /// Heartbeats, and probes of suspected nodes (Dynamo §4.8.3).
    Probe = 12,
}

impl Leg {
    /// The number of legs.
    pub const COUNT: usize = 13;

    /// All legs, in index order.
    pub const ALL: [Leg; Leg::COUNT] = [
        Leg::ClientRequest,
        Leg::ClientResponse,
        Leg::Forward,
        Leg::WriteRequest,
        Leg::WriteAck,
        Leg::ReadRequest,
        Leg::ReadResponse,
        Leg::ReadRepair,
        Leg::Hint,
        Leg::AntiEntropy,
        Leg::Transfer,
        Leg::Gossip,
        Leg::Probe,
    ];

    /// Returns the index into a table of [`Leg::COUNT`] entries.
    pub const fn index(self) -> usize {
        self as usize
    }

    /// Returns the name used in scenarios and results.
    pub const fn name(self) -> &'static str {
        match self {
            Leg::ClientRequest => "client_request",
            Leg::ClientResponse => "client_response",
            Leg::Forward => "forward",
            Leg::WriteRequest => "write_request",
            Leg::WriteAck => "write_ack",
            Leg::ReadRequest => "read_request",
            Leg::ReadResponse => "read_response",
            Leg::ReadRepair => "read_repair",
            Leg::Hint => "hint",
            Leg::AntiEntropy => "anti_entropy",
            Leg::Transfer => "transfer",
            Leg::Gossip => "gossip",
            Leg::Probe => "probe",
        }
    }

    /// Looks up a leg by name.
    pub fn named(name: &str) -> Option<Leg> {
        Leg::ALL.into_iter().find(|leg| leg.name() == name)
    }

    /// Returns the traffic class under which this leg is reported.
    pub const fn class(self) -> TrafficClass {
        match self {
            Leg::ClientRequest
            | Leg::ClientResponse
            | Leg::Forward
            | Leg::WriteRequest
            | Leg::WriteAck
            | Leg::ReadRequest
            | Leg::ReadResponse => TrafficClass::Foreground,
            Leg::Hint => TrafficClass::Hint,
            Leg::ReadRepair => TrafficClass::ReadRepair,
            Leg::AntiEntropy => TrafficClass::AntiEntropy,
            // Failure detection is reported with the membership protocol.
            Leg::Gossip | Leg::Probe => TrafficClass::Gossip,
            Leg::Transfer => TrafficClass::Transfer,
        }
    }
}

/// A class of traffic in reports.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[repr(u8)]
pub enum TrafficClass {
    Foreground = 0,
    Hint = 1,
    ReadRepair = 2,
    AntiEntropy = 3,
    Gossip = 4,
    Transfer = 5,
}

impl TrafficClass {
    /// The number of traffic classes.
    pub const COUNT: usize = 6;

    /// All classes, in index order.
    pub const ALL: [TrafficClass; TrafficClass::COUNT] = [
        TrafficClass::Foreground,
        TrafficClass::Hint,
        TrafficClass::ReadRepair,
        TrafficClass::AntiEntropy,
        TrafficClass::Gossip,
        TrafficClass::Transfer,
    ];

    /// Returns the index into a table of [`TrafficClass::COUNT`] entries.
    pub const fn index(self) -> usize {
        self as usize
    }

    /// Returns the name used in results.
    pub const fn name(self) -> &'static str {
        match self {
            TrafficClass::Foreground => "foreground",
            TrafficClass::Hint => "hint",
            TrafficClass::ReadRepair => "read_repair",
            TrafficClass::AntiEntropy => "anti_entropy",
            TrafficClass::Gossip => "gossip",
            TrafficClass::Transfer => "transfer",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leg_indices_and_names_round_trip() {
        for (index, leg) in Leg::ALL.into_iter().enumerate() {
            assert_eq!(leg.index(), index);
            assert_eq!(Leg::named(leg.name()), Some(leg));
        }
        assert_eq!(Leg::named("letter"), None);
    }

    #[test]
    fn every_class_matches_its_index_and_has_a_leg() {
        for (index, class) in TrafficClass::ALL.into_iter().enumerate() {
            assert_eq!(class.index(), index);
            assert!(Leg::ALL.into_iter().any(|leg| leg.class() == class), "{} has no leg", class.name());
        }
        assert_eq!(Leg::Probe.class(), TrafficClass::Gossip);
    }
}
