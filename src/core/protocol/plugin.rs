//! Policies in a configuration and in a run. Whatever goes wrong in one ends the run with the policy's name.

use std::any::Any;
use std::fmt;
use std::panic::{AssertUnwindSafe, RefUnwindSafe, UnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;

use super::policy::PolicyContext;
use crate::kernel::rng::Stream;
use crate::kernel::time::SimTime;

/// How the message of every failure of a policy begins.
const FAILURE: &str = "policy `";

/// A user's policy with its parameters, from which runs make instances.
pub struct Plugin<T: ?Sized> {
    name: Arc<str>,
    /// The parameters as a text, which tells configurations apart.
    parameters: Arc<str>,
    make: Arc<dyn Fn() -> Box<T> + Send + Sync>,
}

impl<T: ?Sized> Plugin<T> {
    /// `make` must give equal instances for equal names and parameters.
    pub fn new(name: &str, parameters: &str, make: impl Fn() -> Box<T> + Send + Sync + 'static) -> Plugin<T> {
        Plugin { name: name.into(), parameters: parameters.into(), make: Arc::new(make) }
    }

    /// Asks a new instance something before the run.
    pub fn ask<R>(&self, question: impl FnOnce(&T) -> R) -> R {
        guarded(&self.name, || question(&(self.make)()))
    }

    pub(crate) fn start(&self, draws: Stream) -> Instance<T> {
        Instance::new(&self.name, guarded(&self.name, || (self.make)()), draws)
    }
}

/// A policy in a run.
pub(crate) struct Instance<T: ?Sized> {
    name: Box<str>,
    policy: Box<T>,
    context: PolicyContext,
}

impl<T: ?Sized> Instance<T> {
    pub fn new(name: &str, policy: Box<T>, draws: Stream) -> Instance<T> {
        Instance { name: name.into(), policy, context: PolicyContext { now: SimTime::ZERO, draws } }
    }

    pub fn call<R>(&mut self, now: SimTime, call: impl FnOnce(&mut T, &mut PolicyContext) -> R) -> R {
        self.context.now = now;
        attempt(&self.name, || call(&mut self.policy, &mut self.context)).unwrap_or_else(|message| self.end(&message))
    }

    /// Ends the run because of what the policy has returned.
    pub fn fail(&self, what: &str) -> ! {
        self.end(&failure(&self.name, what))
    }

    #[cold]
    fn end(&self, message: &str) -> ! {
        resume_unwind(Box::new(format!("{message}, at {:.6} s of virtual time", self.context.now().as_secs_f64())))
    }
}

/// What a policy says of its own failure.
struct Reason(String);

/// Ends the run from within a policy or its constructor, as a panic does, but prints nothing. In the error, `what` follows
/// the name of the policy: "has no model for this key".
pub fn fail_policy(what: &str) -> ! {
    resume_unwind(Box::new(Reason(what.into())))
}

/// The message that a policy has done something wrong.
pub fn failure(name: &str, what: &str) -> String {
    format!("{FAILURE}{name}` {what}")
}

/// Whether the message of a panic blames a policy, and not the simulator.
pub fn is_failure(message: &str) -> bool {
    message.starts_with(FAILURE)
}

/// Catches a panic of a policy.
///
/// # Errors
/// The message, with the name of the policy.
pub fn attempt<R>(name: &str, work: impl FnOnce() -> R) -> Result<R, String> {
    // Nobody uses the instance after its panic.
    catch_unwind(AssertUnwindSafe(work)).map_err(|payload| match payload.downcast_ref() {
        Some(Reason(what)) => failure(name, what),
        None => failure(name, &format!("panicked: {}", message(&*payload))),
    })
}

fn guarded<R>(name: &str, work: impl FnOnce() -> R) -> R {
    // The panic hook has seen the policy's panic, with its place, and is not called again.
    attempt(name, work).unwrap_or_else(|message| resume_unwind(Box::new(message)))
}

fn message(payload: &(dyn Any + Send)) -> &str {
    let text = payload.downcast_ref::<&str>().copied();
    text.or_else(|| payload.downcast_ref::<String>().map(String::as_str)).unwrap_or("no message")
}

// A configuration serves the next run after a panic: that run makes its own instances.
impl<T: ?Sized> RefUnwindSafe for Plugin<T> {}
impl<T: ?Sized> UnwindSafe for Plugin<T> {}

// Derived, these would ask the same of the trait.
impl<T: ?Sized> Clone for Plugin<T> {
    fn clone(&self) -> Plugin<T> {
        Plugin { name: self.name.clone(), parameters: self.parameters.clone(), make: self.make.clone() }
    }
}

impl<T: ?Sized> PartialEq for Plugin<T> {
    fn eq(&self, other: &Plugin<T>) -> bool {
        self.name == other.name && self.parameters == other.parameters
    }
}

impl<T: ?Sized> Eq for Plugin<T> {}

impl<T: ?Sized> fmt::Debug for Plugin<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Plugin").field(&self.name).field(&self.parameters).finish()
    }
}

impl<T: ?Sized> fmt::Debug for Instance<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Instance").field(&self.name).finish()
    }
}
