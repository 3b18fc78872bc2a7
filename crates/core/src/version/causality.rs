//! Decides whether one version is an ancestor of another, or the two conflict (Dynamo §4.4).
//!
//! The paper's rule is [`Clock::compare`](super::Clock::compare). This file applies it to versions, and adds the orders
//! of Riak's dotted version vectors and of Cassandra's last write wins.

use super::{Order, Scheme, Version};
use crate::kernel::mutant::{self, Mutant};

/// The causal order of two versions of a key.
///
/// Vector clocks are compared entry by entry: an absent entry counts as 0, and times are ignored. Equal clocks give
/// [`Order::Equal`] even for different writes, and a replica then keeps the version that it has. Compare
/// [`Version::write`] to detect that case.
///
/// With dotted version vectors, `a` comes before `b` if `a`'s dot is in `b`'s causal past. Last write wins orders all
/// versions, so none are concurrent.
#[inline(always)]
pub fn order(a: &Version, b: &Version, scheme: Scheme) -> Order {
    match scheme {
        _ if a.same(b) => Order::Equal,
        // This is a fast path, since timestamps nearly always differ. A preloaded value is older than any write,
        // whatever its timestamp.
        Scheme::LastWriteWins if a.0.stamp < b.0.stamp && !b.is_initial() => Order::Before,
        Scheme::LastWriteWins if a.0.stamp > b.0.stamp && !a.is_initial() => Order::After,
        _ => order_slow_path(a, b, scheme),
    }
}

/// Whether [`order`] gives [`Order::Equal`] or [`Order::After`].
#[inline(always)]
pub(crate) fn equals_or_supersedes(a: &Version, b: &Version, scheme: Scheme) -> bool {
    match scheme {
        // A key can have thousands of dotted siblings, so only the required direction is checked.
        Scheme::Dotted => a.0.dot == b.0.dot || a.has_seen(b.0.dot),
        _ => matches!(order(a, b, scheme), Order::Equal | Order::After),
    }
}

#[inline(never)]
fn order_slow_path(a: &Version, b: &Version, scheme: Scheme) -> Order {
    match scheme {
        Scheme::VectorClock { .. } => match a.0.clock.compare(&b.0.clock) {
            Order::Before if b.keeps(a) => Order::Concurrent,
            Order::After if a.keeps(b) => Order::Concurrent,
            order => order,
        },
        Scheme::Dotted if a.0.dot == b.0.dot => Order::Equal,
        Scheme::Dotted => match (b.has_seen(a.0.dot), a.has_seen(b.0.dot)) {
            (true, false) => Order::Before,
            (false, true) => Order::After,
            (false, false) => Order::Concurrent,
            // Two versions can each have seen the other only if a dot was issued twice, by a node that lost its disk
            // and kept its id.
            (true, true) => Order::Equal,
        },
        Scheme::LastWriteWins => {
            if mutant::is(Mutant::TIE_KEEPS_FIRST_ARRIVAL) && a.0.stamp == b.0.stamp {
                return Order::Equal;
            }
            match a.cmp_by_age(b) {
                std::cmp::Ordering::Less => Order::Before,
                std::cmp::Ordering::Equal => Order::Equal,
                std::cmp::Ordering::Greater => Order::After,
            }
        }
    }
}
