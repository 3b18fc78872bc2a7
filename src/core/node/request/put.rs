//! Coordinating a write (Dynamo §4.5, §4.6, §5): make the version, write it here and at the other owners or their
//! stand-ins, reply when W have stored it, look after the rest.

use smallvec::SmallVec;

use crate::kernel::ids::{Endpoint, NodeId};
use crate::kernel::mutant::{self, Mutant};
use crate::node::Context;
use crate::node::message::Message;
use crate::node::outputs::Asked;
use crate::node::request::forward::{Arrival, refuse};
use crate::node::request::quorum::{self, Access};
use crate::node::request::tally::{Request, Standing, Target, Work};
use crate::node::request::{Requests, ask, profile, question, set_first_timer, versions};
use crate::protocol::config::Conflicts;
use crate::protocol::marks::Mark;
use crate::protocol::note::Note;
use crate::protocol::operation::{Outcome, RequestId, write_id};
use crate::ring::Placement;
use crate::version::Scheme;

impl Requests {
    pub(super) fn coordinate_put(&mut self, cx: &mut Context, placement: &Placement, from: Endpoint, arrival: Arrival) {
        let Arrival { asked, ref put, .. } = arrival;
        let Asked { op, attempt, key, .. } = asked;
        let profile = profile(cx, asked.profile);
        let segment = cx.commons.keys.segment(key);
        let list = placement.ring.list(segment);
        cx.count_passed_over(list, profile.n);
        let planned = quorum::plan(ask(cx, list, profile, Access::Write), |node| cx.trusts(node));
        let Some((targets, next)) = planned else {
            refuse(cx, from, &arrival, Outcome::TooFewReplicas);
            return;
        };
        let local = versions::held_before_write(cx, key);
        let config = &cx.commons.config;
        if config.coordination.conflicts == Conflicts::Refused && !put.context.covers(&local, config.versioning.scheme)
        {
            cx.stats.refused += 1;
            refuse(cx, from, &arrival, Outcome::Refused);
            return;
        }
        if from.as_node().is_some() {
            // Taken over from a node that may not coordinate it, and that waits to learn this.
            cx.out.send(from, op, attempt, Message::ForwardAck { request: arrival.forwarded, refused: None });
        }
        cx.stats.puts_coordinated += 1;
        let version = versions::make(cx, key, &local, put, write_id(op, attempt));
        versions::reach_marks(cx, key, &local, put, &version);
        let is_owner = targets.iter().any(|target| target.node == cx.id && target.owner.is_none());
        if cx.disk.scheme != Scheme::LastWriteWins && !(is_owner && cx.stores_at_once()) {
            // The table does not tell which counters are used up: this copy is not stored here for good, or waits for
            // storage and may be overtaken by the next write, by a crash or by a failing disk.
            cx.disk.issued.insert(key, version.dot().counter);
        }
        let note = || Note::Coordinated { op, key, version: version.clone(), context: put.context.clone() };
        if op.is_scripted() {
            // Scripts ask who coordinated, whoever listens.
            cx.out.notify(note());
        } else {
            cx.out.note_change(note);
        }
        let gaining = placement.gaining.get(&segment).map(|gaining| {
            let extra = gaining.iter().copied().filter(|&node| !targets.iter().any(|target| target.node == node));
            extra.collect::<SmallVec<[NodeId; 2]>>()
        });
        let count = targets.len();
        let work = Work::Put { version: version.clone() };
        let id = self.open.insert(Request::new(asked, profile.w, cx.now, (targets, next), work));
        // Dynamo §6.1: of the copies in write buffers, so many are written through all the same.
        let durable_copies = cx.commons.config.storage.buffer.map_or(0, |buffer| usize::from(buffer.durable_copies));
        for index in 0..count {
            // This node's own copy may be stored at once, and be all that was waited for.
            let Some(request) = self.open.get_mut(id) else { break };
            let target = request.targets[index];
            let copy = question(id, request, &target, index < durable_copies);
            self.send(cx, target.node, (op, attempt), copy);
        }
        for node in gaining.into_iter().flatten() {
            cx.out.reach(Mark::WriteToFutureOwner);
            let copy = Message::Write { request: id, key, owner: None, durable: false, version: version.clone() };
            self.send(cx, node, (op, attempt), copy);
        }
        if mutant::is(Mutant::M02)
            && let Some(request) = self.open.get_mut(id)
            && !std::mem::replace(&mut request.replied, true)
        {
            cx.out.answer(asked, Message::PutReply { outcome: Outcome::Ok, version: Some(version.clone()) });
        }
        set_first_timer(cx, id, profile.timeout);
    }

    /// A replica's answer to a write coordinated here.
    pub(in crate::node) fn on_write_ack(&mut self, cx: &mut Context, from: NodeId, id: RequestId, stored: bool) {
        let Some(request) = self.open.get_mut(id) else {
            cx.out.reach(self.open.mark_of_stray(id));
            return;
        };
        if request.add(from, stored).is_none() {
            return;
        }
        if mutant::is(Mutant::M01) && stored && from == cx.id {
            request.counted += 1;
        }
        if !request.replied && request.enough() {
            request.replied = true;
            let has_answered = |target: &Target| target.standing == Standing::Answered;
            if cx.out.interest.marks
                && request.targets.iter().any(|target| target.owner.is_some() && target.counts && has_answered(target))
            {
                cx.out.reach(Mark::AckedWithStandIn);
            }
            let Work::Put { version } = &request.work else { return };
            let reply = Message::PutReply { outcome: Outcome::Ok, version: Some(version.clone()) };
            let answered = request.targets.iter().filter(|target| has_answered(target)).map(|target| target.node);
            cx.out.note_answer(|| request.counted_answers(id, answered));
            cx.out.answer(request.asked, reply);
        }
        if !stored {
            self.call_stand_ins(cx, id, Standing::Failed);
        }
        self.close(cx, id);
    }

    /// The write's own timeout: nobody knows whether it has happened.
    pub(super) fn on_put_timeout(&mut self, cx: &mut Context, id: RequestId) {
        let Some(request) = self.open.remove(id).filter(|request| !request.replied) else { return };
        if request.targets.iter().any(|target| target.standing == Standing::Answered) {
            cx.out.reach(Mark::TimedOutThoughStored);
        }
        cx.out.answer(request.asked, Message::PutReply { outcome: Outcome::Timeout, version: None });
    }
}
