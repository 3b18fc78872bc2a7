//! Catches panics, so that a bug that affects one run does not stop the others.
//!
//! Commands with several runs catch the panic of each; any other panic is caught in `main`.
#![expect(clippy::disallowed_types, reason = "the hook is the process's, and runs are played side by side")]

use std::any::Any;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind, set_hook};
use std::sync::{Mutex, PoisonError};
use std::thread::{ThreadId, current};

use super::output::print_message;

/// The messages of panics that have not been retrieved yet, by thread.
static PENDING_MESSAGES: Mutex<Vec<(ThreadId, String)>> = Mutex::new(Vec::new());

/// Removes and returns the message of this thread's panic.
fn take_message(pending: &mut Vec<(ThreadId, String)>) -> Option<String> {
    let index = pending.iter().position(|(thread, _)| *thread == current().id())?;
    Some(pending.swap_remove(index).1)
}

/// Installs a panic hook that only stores the message. The code that catches the panic prints it, since it knows the
/// run.
pub(super) fn install_hook() {
    set_hook(Box::new(|info| {
        let text = format_panic(info);
        let mut pending = PENDING_MESSAGES.lock().unwrap_or_else(PoisonError::into_inner);
        // A panic during unwinding aborts the process and cannot be caught, so it is printed here.
        let double_panic =
            take_message(&mut pending).map(|first| format!("{first}, followed by a second panic: {text}"));
        pending.push((current().id(), text));
        drop(pending);
        if let Some(text) = double_panic {
            print_message(&format!("internal error: {text}"));
        }
    }));
}

/// Formats a panic's message and source location.
fn format_panic(info: &PanicHookInfo<'_>) -> String {
    let message = payload_message(info.payload());
    // The location is shortened, since results must not contain paths of this machine.
    let location = info.location().map(|source| {
        let file = source.file().rsplit_once("/src/").map_or(source.file(), |(_, file)| file);
        format!(" ({}:{})", file.trim_start_matches("src/").trim_start_matches("core/"), source.line())
    });
    format!("{message}{}", location.unwrap_or_default())
}

fn payload_message(payload: &(dyn Any + Send)) -> &str {
    let text = payload.downcast_ref::<&str>().copied();
    text.or_else(|| payload.downcast_ref::<String>().map(String::as_str)).unwrap_or("panic with no message")
}

/// Calls `work` and catches any panic.
///
/// # Errors
/// Returns the panic's message and source location.
pub(super) fn catch_panic<T>(work: impl FnOnce() -> T) -> Result<T, String> {
    // A run shares no state, so nothing inconsistent remains.
    catch_unwind(AssertUnwindSafe(work)).map_err(|payload| {
        // For a panic in another thread only the message is available.
        let hook_message = take_message(&mut PENDING_MESSAGES.lock().unwrap_or_else(PoisonError::into_inner));
        let message = payload_message(&*payload);
        // The message of a policy's panic is extended after the hook has seen it, so only the location is taken from
        // the hook.
        let location = hook_message.as_ref().and_then(|text| text.rfind(" (").map(|start| &text[start..]));
        format!("{message}{}", location.unwrap_or_default())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn catch_panic_returns_message() {
        assert_eq!(catch_panic(|| 7), Ok(7));
        let empty: Vec<u8> = Vec::new();
        let error = catch_panic(|| empty[3]).expect_err("there is no fourth");
        assert!(error.contains("index out of bounds"), "{error}");
        assert_eq!(catch_panic(|| -> u8 { panic!("{} is believed", 1) }), Err("1 is believed".into()));
    }
}
