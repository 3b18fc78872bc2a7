//! Steps: what happens at a set time (`docs/reference/script.md`).

use serde_json::{Value as Json, json};

use super::super::containers::{Map, OrNever};
use super::super::decode::{Decode, Definitions, Field, Fields, decoded, from_text, object, words};
use super::super::errors::Errors;
use super::super::json::Node;
use super::super::names::{Name, parse_name};
use super::cluster::ItemValue;
use super::distribution::DistSpec;
use super::faults::*;
use super::outcome::{StepExpect, check_expect};
use crate::kernel::time::Span;
use crate::network::Leg;
use crate::protocol::config::Quorum;
use crate::workload::config::ContextRule;

object! {
    /// One thing at one time.
    pub struct Step {
        /// To refer to it.
        name: Option<Name>,
        /// When.
        at: Option<Span>,
        /// After this earlier step's operation is answered or has timed out, or its fault ends.
        after: Option<Name>,
        /// So much later, with `after`.
        plus: Option<DistSpec<Span>>,
        /// How long a fault lasts; default: to the end of the run, a crash until `restart`.
        for_ "for": Option<Span>,
        /// A fault again and again.
        repeat: Option<Repeat>,
        /// A scripted client; it exists by being named.
        client: Option<Name>,
        /// The operation whose chance delays it has, `users/2#17`.
        draws: Option<String>,
        /// What must come out.
        expect: Option<StepExpect>,
    }
    exactly_one ["at", "after"];
    one_form action: Action;
    check check_step;
}

/// What an action is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum ActionKind {
    /// A client asks for it.
    Operation,
    /// Something goes wrong.
    Fault,
    /// An administrator changes the members.
    Command,
    /// A look inside, a restart, a round of background work.
    Other,
}

macro_rules! actions {
    ($( $(#[doc = $doc:literal])+ $field:ident => $variant:ident($ty:ty), $kind:ident; )+) => {
        /// What a step does: each form is a field of the step.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Action { $( $(#[doc = $doc])+ $variant($ty), )+ }

        impl Action {
            /// The fields, one of which a step has.
            pub(in crate::scenario) const NAMES: &[&str] = &[$( stringify!($field) ),+];

            fn decode_form(fields: &Fields<'_>, cx: &mut Errors) -> Option<Action> {
                let mut action = None;
                $( if let Some(Some(fields)) = fields.get::<Option<$ty>>(stringify!($field), None, cx) {
                    action = action.or(Some(Action::$variant(fields)));
                } )+
                action
            }

            fn encode_form(&self, fields: &mut serde_json::Map<String, Json>) {
                let value = match self { $( Action::$variant(fields) => fields.encode(), )+ };
                fields.insert(self.name().to_string(), value);
            }

            const FIELDS: &[Field] = &[$( Field::of::<Option<$ty>>(stringify!($field), &[$($doc),+], None) ),+];

            /// The field's name.
            pub fn name(&self) -> &'static str {
                match self { $( Action::$variant(_) => stringify!($field), )+ }
            }

            fn kind(&self) -> ActionKind {
                match self { $( Action::$variant(_) => ActionKind::$kind, )+ }
            }
        }
    };
}

actions! {
    /// Reads.
    get => Get(Get), Operation;
    /// Writes.
    put => Put(Put), Operation;
    /// Deletes.
    delete => Delete(Delete), Operation;
    /// Gets, merges, puts.
    update => Update(Update), Operation;
    /// Looks inside, changes nothing.
    inspect => Inspect(Inspect), Other;
    /// Processes die.
    crash => Crash(Crash), Fault;
    /// Crashed processes start again.
    restart => Restart(NodesOnly), Other;
    /// Data is lost.
    wipe => Wipe(Wipe), Fault;
    /// Processes stop, then go on.
    pause => Pause(NodesOnly), Fault;
    /// Nodes are slow.
    slow => Slow(Slow), Fault;
    /// Disks answer with errors.
    disk_error => DiskError(DiskError), Fault;
    /// Clocks are wrong.
    skew => Skew(Skew), Fault;
    /// Nothing passes.
    cut => Cut(Cut), Fault;
    /// Messages suffer.
    link => Link(LinkFault), Fault;
    /// A node becomes a member.
    join => Join(Admin), Command;
    /// A node is a member no more.
    leave => Leave(Admin), Command;
    /// A node takes another's place.
    replace => Replace(Replace), Command;
    /// One background round now.
    run => Run(RunTask), Other;
}

impl Step {
    /// A step without a name, at a set time.
    pub fn at(at: Span, action: Action) -> Step {
        Step {
            name: None,
            at: Some(at),
            after: None,
            plus: None,
            for_: None,
            repeat: None,
            client: None,
            draws: None,
            expect: None,
            action,
        }
    }
}

/// What operations have in common, as the file says it.
pub struct Operation<'a> {
    /// Of which key.
    pub key: &'a String,
    /// The node that the client contacts.
    pub via: &'a Option<Name>,
    /// How far down the list it goes.
    pub n: &'a Option<u32>,
    /// Answers it waits for.
    pub r: &'a Option<u32>,
    /// Acks it waits for.
    pub w: &'a Option<u32>,
    /// Whether stand-ins take part.
    pub quorum: &'a Option<Quorum>,
    /// Until the client gives up.
    pub timeout: &'a Option<OrNever>,
    /// Requests to all other nodes are lost.
    pub reaches: &'a Option<Vec<Name>>,
    /// Exact fates of its messages.
    pub legs: &'a Option<Legs>,
    /// What it carries, if it only writes.
    pub context: Option<&'a PutContext>,
}

impl Action {
    /// The operation, if a client does it.
    pub fn operation(&self) -> Option<Operation<'_>> {
        Some(match self {
            Action::Get(Get { key, via, r, n, quorum, timeout, reaches, legs }) => {
                Operation { key, via, n, r, w: &None, quorum, timeout, reaches, legs, context: None }
            }
            Action::Put(Put { key, via, w, n, quorum, timeout, reaches, legs, context, .. })
            | Action::Delete(Delete { key, via, w, n, quorum, timeout, reaches, legs, context }) => {
                Operation { key, via, n, r: &None, w, quorum, timeout, reaches, legs, context: Some(context) }
            }
            Action::Update(Update { key, via, r, w, timeout, .. }) => {
                let (reaches, legs) = (&None, &None);
                Operation { key, via, n: &None, r, w, quorum: &None, timeout, reaches, legs, context: None }
            }
            _ => return None,
        })
    }

    /// The keys that it names, apart from selectors.
    pub fn keys(&self) -> &[String] {
        match self {
            Action::Inspect(inspect) => inspect.key.as_slice(),
            Action::Wipe(wipe) => wipe.keys.as_deref().unwrap_or_default(),
            _ => self.operation().map_or(&[], |operation| std::slice::from_ref(operation.key)),
        }
    }

    /// Whether a client does it.
    pub fn is_operation(&self) -> bool {
        self.kind() == ActionKind::Operation
    }

    /// Whether it is something that goes wrong.
    pub fn is_fault(&self) -> bool {
        self.kind() == ActionKind::Fault
    }

    /// Whether it is a fault or an administrator's command, which disturbs a cluster as faults do.
    pub fn disturbs(&self) -> bool {
        matches!(self.kind(), ActionKind::Fault | ActionKind::Command)
    }

    /// Whether it may last: a fault that has an end.
    pub fn may_last(&self) -> bool {
        self.is_fault() && !matches!(self, Action::Wipe(_))
    }
}

fn check_step(step: &Step, node: &Node, cx: &mut Errors) {
    let action = &step.action;
    let origin = |name: &str| node.get(name).map_or(&node.origin, |field| &field.origin);
    let mut misplaced = |name: &str, given: bool, reason: &str| {
        if given {
            cx.within(name, |cx| cx.error(origin(name), format!("{reason} (the action is `{}`)", action.name())));
        }
    };
    misplaced("for", step.for_.is_some() && !action.may_last(), "only a fault that lasts has an end");
    misplaced("repeat", step.repeat.is_some() && !action.is_fault(), "only a fault is repeated");
    misplaced("client", step.client.is_some() && !action.is_operation(), "only an operation has a client");
    misplaced("draws", step.draws.is_some() && !action.is_operation(), "only an operation has draws");
    let may_expect = action.is_operation() || matches!(action, Action::Inspect(_));
    misplaced("expect", step.expect.is_some() && !may_expect, "only an operation or an inspect has an answer");
    if step.plus.is_some() && step.after.is_none() {
        cx.within("plus", |cx| cx.error(origin("plus"), "goes with `after`"));
    }
    if action.is_operation() && step.client.is_none() {
        cx.error(&node.origin, format!("field `client` is missing: `{}` is an operation", action.name()));
    }
    if let Some(expect) = &step.expect {
        check_expect(expect, action, node, cx);
    }
}

object! {
    /// A fault again and again.
    pub struct Repeat {
        /// From one beginning to the next.
        every: Span,
        /// How often in all.
        times: u32,
    }
}

object! {
    /// A read.
    pub struct Get {
        /// Of which key.
        key: String,
        /// The node that the client contacts.
        via: Option<Name>,
        /// Answers it waits for.
        r: Option<u32>,
        /// How far down the list it goes.
        n: Option<u32>,
        /// Whether stand-ins take part.
        quorum: Option<Quorum>,
        /// Until the client gives up.
        timeout: Option<OrNever>,
        /// Requests to all other nodes are lost.
        reaches: Option<Vec<Name>>,
        /// Exact fates of its messages.
        legs: Option<Legs>,
    }
    check check_legs, of legs;
}

object! {
    /// A write.
    pub struct Put {
        /// Of which key.
        key: String,
        /// What is written.
        value: ItemValue,
        /// The node that the client contacts.
        via: Option<Name>,
        /// Acks it waits for.
        w: Option<u32>,
        /// How far down the list it goes.
        n: Option<u32>,
        /// Whether stand-ins take part.
        quorum: Option<Quorum>,
        /// Until the client gives up.
        timeout: Option<OrNever>,
        /// Requests to all other nodes are lost.
        reaches: Option<Vec<Name>>,
        /// Exact fates of its messages.
        legs: Option<Legs>,
        /// What it carries; default: what the client saw last.
        context: PutContext = "last_seen",
    }
    check check_legs, of legs;
}

object! {
    /// A delete.
    pub struct Delete {
        /// Of which key.
        key: String,
        /// The node that the client contacts.
        via: Option<Name>,
        /// Acks it waits for.
        w: Option<u32>,
        /// How far down the list it goes.
        n: Option<u32>,
        /// Whether stand-ins take part.
        quorum: Option<Quorum>,
        /// Until the client gives up.
        timeout: Option<OrNever>,
        /// Requests to all other nodes are lost.
        reaches: Option<Vec<Name>>,
        /// Exact fates of its messages.
        legs: Option<Legs>,
        /// What it carries; default: what the client saw last.
        context: PutContext = "last_seen",
    }
    check check_legs, of legs;
}

fn check_legs(legs: &Option<Legs>, node: &Node, cx: &mut Errors) {
    for name in legs.iter().flat_map(Map::names) {
        if Leg::named(name).is_none() {
            let place = node.get("legs").unwrap_or(node);
            let hint = super::super::errors::suggestion(name, Leg::ALL.iter().map(|leg| leg.name()));
            cx.within("legs", |cx| cx.within(name, |cx| cx.error(&place.origin, format!("unknown leg{hint}"))));
        }
    }
}

object! {
    /// Get, merge, put.
    pub struct Update {
        /// Of which key.
        key: String,
        /// Items that come into the set.
        add: Option<ItemValue>,
        /// Items that go out of the set.
        remove: Option<ItemValue>,
        /// How siblings become one.
        merge: Option<UpdateMerge>,
        /// The node that the client contacts.
        via: Option<Name>,
        /// Answers its get waits for.
        r: Option<u32>,
        /// Acks its put waits for.
        w: Option<u32>,
        /// Until the client gives up.
        timeout: Option<OrNever>,
    }
    exactly_one ["add", "remove"];
}

words! {
    /// How siblings become one in an update.
    pub enum UpdateMerge {
        /// All items.
        Union = "union",
        /// All items but those that were removed knowingly.
        OrSet = "or_set",
        /// The newest sibling.
        Newest = "newest",
        /// The first sibling.
        First = "first",
        /// What each added.
        Sum = "sum",
    }
}

/// What a scripted write carries.
#[derive(Clone, Debug, PartialEq)]
pub enum PutContext {
    /// As groups of clients do.
    Rule(ContextRule),
    /// The context that came back with this step's answer.
    Step(Name),
}

impl Decode for PutContext {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        const ALLOWED: &str = "\"last_seen\", \"last_read\", \"none\" or the name of a step";
        from_text(node, cx, "not a context", ALLOWED, |text| match decoded(&json!(text)) {
            Some(rule) => Ok(PutContext::Rule(rule)),
            None => parse_name(text).map(PutContext::Step),
        })
    }
    fn encode(&self) -> Json {
        match self {
            PutContext::Rule(rule) => rule.encode(),
            PutContext::Step(name) => name.encode(),
        }
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "type": "string" })
    }
}

object! {
    /// A look inside.
    pub struct Inspect {
        /// At a key.
        key: Option<String>,
        /// At a node.
        node: Option<Name>,
    }
    exactly_one ["key", "node"];
}
