//! Tests that correct runs raise no alarm, that the checker's exceptions hide no violation, and that the rare bugs which
//! random seeds have found stay fixed.

use crate::common::{ACCEPT_VOID_STEPS, copy_fixtures, has_all};

fn assert_guarantees_hold(names: &[&str]) {
    let dir = copy_fixtures(&["alarms"]);
    for name in names {
        dir.run_ok(&format!("run {name}.json --set {ACCEPT_VOID_STEPS}"));
    }
}

#[test]
fn owner_in_another_region_is_not_asked_as_stand_in_after_ring_change() {
    assert_guarantees_hold(&["remote-owner-after-join", "remote-owner-after-leave"]);
}

#[test]
fn hints_of_departed_owner_are_not_redirected_on_recovery_if_that_is_off() {
    assert_guarantees_hold(&["hint-of-leaver"]);
}

#[test]
fn not_found_majority_uses_n_at_start_of_read() {
    assert_guarantees_hold(&["not-found-while-n-grows"]);
}

#[test]
fn node_may_shed_either_of_two_copies_of_one_write() {
    assert_guarantees_hold(&["twin-write", "twin-write-2", "twin-write-3"]);
}

#[test]
fn reused_dots_may_hide_a_write_and_prevent_convergence() {
    assert_guarantees_hold(&["dot-reuse", "reused-dot-repair", "reused-dot-divergence"]);
}

#[test]
fn older_copy_of_hint_logged_twice_may_be_sent() {
    assert_guarantees_hold(&["hint-logged-twice"]);
}

#[test]
fn former_owner_may_stand_in_during_one_read() {
    assert_guarantees_hold(&["former-owner-stands-in"]);
}

#[test]
fn extra_copy_for_suspected_pending_owner_is_not_awaited() {
    assert_guarantees_hold(&["suspected-pending-owner"]);
}

#[test]
fn hints_may_follow_the_ring_between_two_changes_of_one_step() {
    assert_guarantees_hold(&["hints-between-ring-changes"]);
}

#[test]
fn clock_that_is_ahead_for_part_of_an_exchange_may_drop_a_tombstone() {
    assert_guarantees_hold(&["clock-returns-during-exchange"]);
}

/// The delete had not seen the write, but its vector clock replaced it at the owners. Only a hint still has the write.
#[test]
fn overwritten_write_that_a_hint_keeps_is_not_stranded() {
    let dir = copy_fixtures(&["alarms"]);
    dir.run_ok("run deleted-write-in-hint-log.json -o out");
    let metrics = &dir.json("out/summary.json")["metrics"];
    assert_eq!([&metrics["lost.writes"], &metrics["lost.stranded"]], [1, 0]);
    assert_guarantees_hold(&["deleted-write-in-hint-log-2"]);
}

/// Bob's write has timestamp 1 s, and the stand-ins hold hints with timestamp 2 s.
#[test]
fn write_older_than_stored_hint_is_lost_to_last_write_wins() {
    let dir = copy_fixtures(&["alarms"]);
    dir.run_ok("run older-hint.json -o out");
    let metrics = &dir.json("out/summary.json")["metrics"];
    assert_eq!([&metrics["lost.last_write_wins"], &metrics["lost.unexplained"]], [1, 0]);
}

/// Five nodes need 20 rounds, which take 200 minutes at one round in ten.
#[test]
#[ignore = "slow"]
fn divergence_is_not_lasting_before_slow_repair_has_had_its_rounds() {
    let dir = copy_fixtures(&["alarms"]);
    let slow_scans = "--set cluster.anti_entropy=off --set cluster.replication.quorum=sloppy \
                      --set cluster.hints.scan_every=1h";
    for (set, settle) in [("", "200min"), (slow_scans, "1200min")] {
        let check = format!(r#"check slow-repair.json --seeds 3 --as-is {set}"#);
        let advice = format!("--set settle={settle}");
        assert!(has_all(&dir.run_ok(&check), &[&advice]), "{check}");
        let check = format!(r#"{check} --set expect=["convergence"]"#);
        dir.run_expecting(&check, 3);
        dir.run_ok(&format!("{check} {advice}"));
    }
}

/// Three stand-ins hold about 550 hints of 100 bytes, and need over ten minutes at 30 bytes per second each.
#[test]
fn throttled_handoff_that_outlasts_the_cool_down_is_inconclusive() {
    let dir = copy_fixtures(&["alarms"]);
    dir.run_expecting("run throttled-hints.json", 3);
    dir.run_ok("run throttled-hints.json --set settle=2h");
}

/// Members gossip with a leaver for only 64 s, and its successors need longer to fetch the keys.
#[test]
fn leaver_follows_a_slow_leave_with_push_gossip() {
    assert_guarantees_hold(&["slow-leave-with-push"]);
}

/// n3 is ready for a joint step when the first of its changes comes into force alone.
#[test]
fn node_keeps_ranges_of_joint_step_that_may_still_complete() {
    assert_guarantees_hold(&["rival-joint-step"]);
}

#[test]
fn request_to_banned_node_may_time_out() {
    assert_guarantees_hold(&["banned-coordinator"]);
}

/// n4 has two vnodes of the key, and the write expires in only one of their queues.
#[test]
fn either_of_two_local_copies_may_expire() {
    assert_guarantees_hold(&["twin-expires"]);
}

/// A delete with a truncated clock replaces the put, and a delete that has seen neither replaces that one.
#[test]
fn former_owner_may_drop_version_whose_truncated_successor_was_replaced() {
    assert_guarantees_hold(&["truncated-successor"]);
}

#[test]
fn late_request_for_hints_may_start_a_new_delivery() {
    assert_guarantees_hold(&["late-hint-request"]);
}

/// The cut ends at 10 ms, but the message that it blocks is due at 150 ms, and stalls the connection until 350 ms.
#[test]
fn connection_may_stall_after_its_partition_has_healed() {
    assert_guarantees_hold(&["stall-after-cut"]);
}

#[test]
fn either_of_two_copies_of_one_read_may_be_the_slow_one() {
    assert_guarantees_hold(&["twin-read-latency"]);
}

/// n7 sees a leave in force, until it learns that an earlier join was complete first.
#[test]
fn node_keeps_announced_ranges_when_a_change_is_pending_again() {
    assert_guarantees_hold(&["leave-pending-again"]);
}

/// The writer's puts become siblings, and a read returns a later one without an earlier one.
#[test]
fn one_writer_that_omits_its_own_writes_is_not_guaranteed_to_be_linearizable() {
    assert_guarantees_hold(&["sibling-puts-of-one-writer"]);
}

#[test]
fn two_copies_of_one_write_may_have_different_deadlines() {
    assert_guarantees_hold(&["twin-deadlines"]);
}

#[test]
fn operation_may_need_more_replicas_than_a_leave_leaves() {
    assert_guarantees_hold(&["short-ring", "short-ring-timeout", "former-owner-as-extra-replica"]);
}

#[test]
fn paused_node_may_report_a_change_late_if_n_was_set_meanwhile() {
    assert_guarantees_hold(&["replicate-while-paused"]);
}

/// The put follows a delete without a tombstone, and so gets the clock of the initial value.
#[test]
fn crash_may_restore_another_value_with_the_same_clock() {
    assert_guarantees_hold(&["restored-equal-clock"]);
}

/// The delete of K times out, and its only tombstone expires. n3 then misses the put, and keeps the initial value.
#[test]
fn failed_delete_does_not_make_a_stale_copy_a_resurrection() {
    let dir = copy_fixtures(&["alarms"]);
    dir.run_ok("run failed-delete.json -o out");
    assert_eq!(dir.json("out/summary.json")["metrics"]["resurrected.lasting"], 0);
}

/// Three members cannot give the four responses that `all` needs, as in Cassandra.
#[test]
fn level_refers_to_an_n_that_exceeds_the_members() {
    let dir = copy_fixtures(&["alarms"]);
    dir.run_ok("run n-above-members.json -o out");
    assert_eq!(dir.json("out/summary.json")["metrics"]["ops.success"], 0.0);
}

/// One message makes n4 send a hint, and then completes a join, which lowers its share of the throttle.
#[test]
fn hint_may_be_charged_at_the_rate_before_a_join() {
    assert_guarantees_hold(&["throttle-share-at-join"]);
}

/// n1 suspects the pending replica n5, and asks it only when its own copy turns out to be that of a former owner.
#[test]
fn redirect_to_a_skipped_pending_replica_does_not_make_the_former_owner_count() {
    assert_guarantees_hold(&["redirect-to-skipped-pending"]);
}

/// A delete replaces the put's only hint, and times out. The owner gets the delete, and has nothing to remove.
#[test]
fn write_that_a_delivered_delete_had_seen_is_not_lost() {
    let dir = copy_fixtures(&["alarms"]);
    dir.run_ok("run delete-of-a-hint.json -o out");
    assert_eq!(dir.json("out/summary.json")["metrics"]["lost.writes"], 0);
}

/// The delete gets the clock {n1: 1} of a put's hint, so the stand-in ignores it. That hint then expires.
#[test]
fn write_with_the_clock_of_a_hint_is_lost_to_a_collision() {
    let dir = copy_fixtures(&["alarms"]);
    dir.run_ok("run equal-clock-in-hint.json -o out");
    assert_eq!(dir.json("out/summary.json")["metrics"]["lost.clock_collision"], 1);
}

/// The owners confirm n4's extra copy. A delete without a tombstone reaches them before n4 drops it.
#[test]
fn owners_may_delete_a_version_after_confirming_its_handover() {
    assert_guarantees_hold(&["deleted-after-handover"]);
}

/// n8's join completes, and a former owner drops a range. n7's earlier join then prevails, and that node is a source.
#[test]
fn node_gets_back_a_dropped_range_before_it_offers_it() {
    assert_guarantees_hold(&["dropped-range-owned-again", "only-copy-owned-again"]);
}

/// Two joins lead to one ring in either order. A write is on all former owners of only one of the two last steps.
#[test]
fn ready_node_is_judged_by_the_step_that_it_took() {
    assert_guarantees_hold(&["ready-by-rival-step"]);
}

/// x0 has missed a write, and offers the range as an owner in a ring that x1 does not use.
#[test]
fn receiver_ignores_a_source_of_a_rival_step() {
    assert_guarantees_hold(&["source-of-rival-step"]);
}

/// n5 names the new owners n7 and n8, and n7 is asked. n4 then names only n7, but W = 3 needs n8 too.
#[test]
fn redirect_falls_back_to_an_owner_that_an_earlier_one_named() {
    assert_guarantees_hold(&["redirects-with-two-views"]);
}

/// n3 waits for the crashed n1, whose leave is announced later, and starts with empty ranges after 30 s.
#[test]
fn receiver_may_give_up_on_an_owner_whose_leave_follows_the_join() {
    assert_guarantees_hold(&["leave-after-join-began"]);
}

/// n1 loses an unflushed delete, and gives its dot to a put. Replicas cannot tell the two apart, and stay different.
#[test]
fn convergence_is_not_guaranteed_if_an_id_outlives_unflushed_writes() {
    assert_guarantees_hold(&["id-reused-after-power-failure"]);
}

/// At the source, v60 replaces v54 and loses to v88. The coordinator of v88 lacked v60, and kept v54 as a sibling.
#[test]
fn merged_clock_may_replace_the_successor_of_a_write_that_it_keeps() {
    assert_guarantees_hold(&["merged-clock-at-source"]);
}

/// Three leaves form one step, which would leave one member for N = 2. The join precedes only the last of them.
#[test]
fn joint_step_includes_a_needed_join_that_precedes_any_of_its_leaves() {
    assert_guarantees_hold(&["join-between-joint-leaves"]);
}

/// A clock hides n2's extra copy at the owner, which is then wiped. No delete explains that n2 drops the last copy.
#[test]
fn only_a_delete_exempts_a_version_from_ownership_kept() {
    copy_fixtures(&["alarms"]).run_expecting("run hidden-write-dropped.json", 1);
}

/// The leave counts on a join that n2 lacks, and leaves two members for W = 3.
#[test]
fn operation_may_fail_while_a_ring_is_shorter_than_its_quorum() {
    assert_guarantees_hold(&["leave-after-lost-join", "leave-before-join-is-known"]);
}

/// n3 awaits a range for one order of two leaves. It then learns that the other order prevails, and needs no range.
#[test]
fn node_may_be_ready_as_soon_as_it_switches_to_a_rival_step() {
    assert_guarantees_hold(&["ready-on-switch-to-rival-step"]);
}

/// The nodes have three members again at 12.5 s, but the client keeps its ring of two until its next poll.
#[test]
fn client_may_keep_a_short_ring_after_the_nodes_have_replaced_it() {
    assert_guarantees_hold(&["short-ring-at-client"]);
}

/// n2 joins without data, and n1 then deletes the only copies of n2's keys.
#[test]
fn cleanup_of_the_only_copy_violates_ownership_kept() {
    copy_fixtures(&["alarms"]).run_expecting("run cleanup-of-only-copy.json", 1);
}

/// Bob's put arrives while n1 coordinates Ann's, and does not descend from it.
#[test]
fn refusal_without_a_fault_violates_availability() {
    let dir = copy_fixtures(&["alarms"]);
    dir.run_ok("run two-puts-at-once.json");
    for field in ["conflicts=refused", "max_siblings=1", r#"admission={"limit":1,"queue":0}"#] {
        let run = format!("run two-puts-at-once.json --set cluster.coordination.{field}");
        dir.run_expecting(&run, 1);
        dir.run_ok(&format!(r#"{run} --set expect=["all"]"#));
    }
}

/// The write cannot go from e1 to w2, but w1 relays it, and the acknowledgement takes the open direction.
#[test]
fn relayed_write_may_reach_a_node_that_its_coordinator_cannot() {
    assert_guarantees_hold(&["relay-around-a-cut"]);
}

/// The clock of v2 hides v1 at the owners, and truncation then removes the entry that shows it. n3 drops v1 after that.
#[test]
fn former_owner_may_drop_version_that_was_hidden_before_a_truncation() {
    assert_guarantees_hold(&["hidden-then-truncated"]);
}

/// n7 has logged a hint twice. The new owners acknowledge the first copy while it is also on its way to the leaver.
#[test]
fn late_ack_of_a_removed_hint_does_not_cover_its_twin() {
    assert_guarantees_hold(&["twin-hint-redirected"]);
}

/// A member that has lost a range refuses it, although a cancelled or empty join has returned the range elsewhere.
#[test]
fn operation_may_fail_until_a_former_owner_learns_of_a_change_without_transfer() {
    assert_guarantees_hold(&["join-cancelled-on-one-node", "range-returned-by-empty-join"]);
}

/// n6 leaves the suspected n2 out of a put. When its own copy is stored, it has lost the key and trusts n2 again.
#[test]
fn own_redirect_may_go_to_an_owner_that_was_suspected_at_the_start() {
    assert_guarantees_hold(&["redirect-to-recovered-owner"]);
}

/// Without gossip, n1 does not learn of its leave and offers nothing. n2 starts with an empty range after 30 s.
#[test]
fn receiver_may_give_up_on_a_healthy_owner_that_is_never_told() {
    assert_guarantees_hold(&["leaver-is-never-told"]);
}
