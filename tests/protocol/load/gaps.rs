//! Documented differences from real stores. A change of one must also change its page.

use super::{field, passes};

#[test]
fn a_late_response_repairs_two_empty_vnodes() {
    passes(&field("two-not-found-then-the-object"));
}

#[test]
fn a_node_remembers_its_counter_after_a_remove() {
    passes(&field("one-clock-two-values"));
}
