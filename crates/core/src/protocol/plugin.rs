//! Holds users' policies: as factories in a configuration, and as instances in a run. A policy that panics or returns
//! an invalid result ends the run, with an error that names the policy.
//!
//! Each run creates its own policies, so a configuration holds only a policy's name, parameters and constructor. The
//! `Source` that supplies a scenario's text also supplies its policies. Request counting, heartbeats and timers stay in
//! the core, so the auditor works with any policy. `python/src/policy` implements the policy traits for Python classes.

use std::any::Any;
use std::fmt;
use std::panic::{AssertUnwindSafe, RefUnwindSafe, UnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;

use super::policy::PolicyContext;
use crate::kernel::rng::Stream;
use crate::kernel::time::SimTime;

/// The prefix of every error message that blames a policy.
const FAILURE_PREFIX: &str = "policy `";

/// A user's policy with its parameters, from which runs make instances.
pub struct Plugin<T: ?Sized> {
    name: Arc<str>,
    /// The policy's parameters as text. Closures cannot be compared, so plugins are compared by name and parameters.
    parameters: Arc<str>,
    make: Arc<dyn Fn() -> Box<T> + Send + Sync>,
}

impl<T: ?Sized> Plugin<T> {
    /// Creates a plugin from the factory `make`, which must give equal instances for equal names and parameters.
    pub fn new(name: &str, parameters: &str, make: impl Fn() -> Box<T> + Send + Sync + 'static) -> Plugin<T> {
        Plugin { name: name.into(), parameters: parameters.into(), make: Arc::new(make) }
    }

    pub(crate) fn identity(&self) -> (&str, &str) {
        (&self.name, &self.parameters)
    }

    /// Calls `query` on a temporary instance of the policy, to read one of its properties before the run.
    pub fn inspect<R>(&self, query: impl FnOnce(&T) -> R) -> R {
        run_guarded(&self.name, || query(&(self.make)()))
    }

    /// Calls a policy that must be a pure function on two new instances, each with a copy of `draws`. Fails if it
    /// panics or the results differ.
    pub(crate) fn call_pure<R: PartialEq>(
        &self,
        draws: &Stream,
        call: impl Fn(&mut T, &mut PolicyContext) -> R,
    ) -> Result<R, String> {
        let context = || PolicyContext { now: SimTime::ZERO, draws: draws.clone() };
        let (first, second) = catch_policy_panic(&self.name, || {
            let mut instances = ((self.make)(), (self.make)());
            (call(&mut instances.0, &mut context()), call(&mut instances.1, &mut context()))
        })?;
        if first != second {
            return Err(self.failure(
                "returned two different results for the same arguments; take randomness only from the context, and \
                 keep no state between calls",
            ));
        }
        Ok(first)
    }

    /// Formats an error message that blames this policy for `reason`.
    pub(crate) fn failure(&self, reason: &str) -> String {
        failure_message(&self.name, reason)
    }

    pub(crate) fn instantiate(&self, draws: Stream) -> PolicyInstance<T> {
        PolicyInstance::new(&self.name, run_guarded(&self.name, || (self.make)()), draws)
    }
}

/// An instance of a user's policy during a run, with its own random stream.
pub(crate) struct PolicyInstance<T: ?Sized> {
    name: Box<str>,
    policy: Box<T>,
    context: PolicyContext,
}

impl<T: ?Sized> PolicyInstance<T> {
    pub(crate) fn new(name: &str, policy: Box<T>, draws: Stream) -> PolicyInstance<T> {
        PolicyInstance { name: name.into(), policy, context: PolicyContext { now: SimTime::ZERO, draws } }
    }

    pub(crate) fn call<R>(&mut self, now: SimTime, call: impl FnOnce(&mut T, &mut PolicyContext) -> R) -> R {
        self.context.now = now;
        catch_policy_panic(&self.name, || call(&mut self.policy, &mut self.context))
            .unwrap_or_else(|message| self.end(&message))
    }

    /// Ends the run because the policy has returned an invalid result, which `reason` describes.
    pub(crate) fn fail(&self, reason: &str) -> ! {
        self.end(&failure_message(&self.name, reason))
    }

    #[cold]
    fn end(&self, message: &str) -> ! {
        end_run(format!("{message}, at {:.6} s of virtual time", self.context.now().as_secs_f64()))
    }
}

/// The panic payload of [`fail_policy`]: the policy's own description of its failure.
struct Reason(String);

/// Ends the run from within a policy or its constructor, as a panic does, but prints nothing. In the error message,
/// `reason` follows the name of the policy, so it should read like "has no model for this key".
pub fn fail_policy(reason: &str) -> ! {
    resume_unwind(Box::new(Reason(reason.into())))
}

/// Formats an error message that blames the policy `name` for `reason`.
pub fn failure_message(name: &str, reason: &str) -> String {
    format!("{FAILURE_PREFIX}{name}` {reason}")
}

/// Whether the message of a panic blames a policy, and not the simulator.
pub fn is_policy_failure(message: &str) -> bool {
    message.starts_with(FAILURE_PREFIX)
}

/// Runs `work`, which calls the policy `name`, and catches any panic.
///
/// # Errors
/// If `work` panics, returns the panic's message, prefixed with the name of the policy.
pub fn catch_policy_panic<R>(name: &str, work: impl FnOnce() -> R) -> Result<R, String> {
    // Asserting unwind safety is sound, because an instance is never used again after it has panicked.
    catch_unwind(AssertUnwindSafe(work)).map_err(|payload| match payload.downcast_ref() {
        Some(Reason(reason)) => failure_message(name, reason),
        None => failure_message(name, &format!("panicked: {}", message(&*payload))),
    })
}

fn run_guarded<R>(name: &str, work: impl FnOnce() -> R) -> R {
    catch_policy_panic(name, work).unwrap_or_else(|message| end_run(message))
}

/// Unwinds to the caller of the run with a policy's failure. It skips the panic hook, which has already reported any
/// panic of the policy with its location.
pub(crate) fn end_run(message: String) -> ! {
    resume_unwind(Box::new(message))
}

fn message(payload: &(dyn Any + Send)) -> &str {
    let text = payload.downcast_ref::<&str>().copied();
    text.or_else(|| payload.downcast_ref::<String>().map(String::as_str)).unwrap_or("no message")
}

// A plugin can be reused after a panic, because the next run creates its own instances of the policy.
impl<T: ?Sized> RefUnwindSafe for Plugin<T> {}
impl<T: ?Sized> UnwindSafe for Plugin<T> {}

// The following traits are implemented by hand, because deriving them would require `T` to implement them too.
impl<T: ?Sized> Clone for Plugin<T> {
    fn clone(&self) -> Plugin<T> {
        Plugin { name: self.name.clone(), parameters: self.parameters.clone(), make: self.make.clone() }
    }
}

impl<T: ?Sized> PartialEq for Plugin<T> {
    fn eq(&self, other: &Plugin<T>) -> bool {
        self.identity() == other.identity()
    }
}

impl<T: ?Sized> Eq for Plugin<T> {}

impl<T: ?Sized> fmt::Debug for Plugin<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Plugin").field(&self.name).field(&self.parameters).finish()
    }
}

impl<T: ?Sized> fmt::Debug for PolicyInstance<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Instance").field(&self.name).finish()
    }
}
