//! A minimal quorum protocol on simcore, for speed comparison. Each session queries three replicas, waits for two, and
//! starts its next operation. Prints the number of completed operations.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, clippy::disallowed_macros, reason = "it is only timed")]

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;

use serde::Serialize;
use simcore::{Event, EventHandler, EventId, Simulation, SimulationContext, cast};

const NODES: u32 = 100;
const SESSIONS: u32 = 200;
const KEYS: u32 = 10_000;
const REPLICAS: u32 = 3;
const QUORUM: u32 = 2;
const MEAN_DELAY_S: f64 = 0.001;
const TIMEOUT_S: f64 = 1.0;
const DURATION_S: f64 = 20.0;

#[derive(Clone, Serialize)]
struct Request {
    operation: u64,
    key: u32,
    is_write: bool,
}

#[derive(Clone, Serialize)]
struct Response {
    operation: u64,
    version: u64,
}

#[derive(Clone, Serialize)]
struct Timeout {}

fn delay(context: &SimulationContext) -> f64 {
    -MEAN_DELAY_S * (1.0 - context.rand()).ln()
}

struct Replica {
    context: SimulationContext,
    versions: HashMap<u32, u64>,
}

impl EventHandler for Replica {
    fn on(&mut self, event: Event) {
        let session = event.src;
        cast!(match event.data {
            Request { operation, key, is_write } => {
                let version = self.versions.entry(key).or_default();
                if is_write {
                    *version = operation.max(*version);
                }
                self.context.emit(Response { operation, version: *version }, session, delay(&self.context));
            }
        })
    }
}

struct Session {
    context: SimulationContext,
    operation: u64,
    responses: u32,
    newest: u64,
    timeout: EventId,
    completed: Rc<Cell<u64>>,
}

impl Session {
    fn begin_operation(&mut self) {
        self.operation += 1;
        self.responses = 0;
        self.newest = 0;

        let key = self.context.gen_range(0..KEYS);
        let request = Request { operation: self.operation, key, is_write: self.context.rand() < 0.5 };
        for offset in 0..REPLICAS {
            self.context.emit(request.clone(), (key + offset) % NODES, delay(&self.context));
        }
        self.timeout = self.context.emit_self(Timeout {}, TIMEOUT_S);
    }

    fn count_response(&mut self, version: u64) {
        self.responses += 1;
        self.newest = self.newest.max(version);
        if self.responses == QUORUM {
            self.context.cancel_event(self.timeout);
            self.completed.set(self.completed.get() + 1);
            self.begin_operation();
        }
    }
}

impl EventHandler for Session {
    fn on(&mut self, event: Event) {
        cast!(match event.data {
            Response { operation, version } => {
                if operation == self.operation {
                    self.count_response(version);
                }
            }
            Timeout {} => {
                self.begin_operation();
            }
        })
    }
}

fn main() {
    let mut simulation = Simulation::new(1);
    // Replicas come first, so that their ids count from 0.
    for number in 0..NODES {
        let name = format!("replica {number}");
        let replica = Replica { context: simulation.create_context(&name), versions: HashMap::new() };
        simulation.add_handler(name, Rc::new(RefCell::new(replica)));
    }

    let completed = Rc::new(Cell::new(0));
    for number in 0..SESSIONS {
        let name = format!("session {number}");
        let context = simulation.create_context(&name);
        let mut session =
            Session { context, operation: 0, responses: 0, newest: 0, timeout: 0, completed: Rc::clone(&completed) };
        session.begin_operation();
        simulation.add_handler(name, Rc::new(RefCell::new(session)));
    }

    while simulation.time() < DURATION_S {
        simulation.steps(1_000);
    }
    println!("{}", completed.get());
}
