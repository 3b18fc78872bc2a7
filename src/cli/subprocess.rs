//! Re-executes the current command in a child process, so that the parent survives if the child runs out of memory or
//! is killed.

#![expect(clippy::disallowed_types, reason = "the command line is a property of the process")]

use std::ffi::OsString;
use std::io;
use std::process::{Command, ExitStatus, Output, Stdio};
use std::sync::OnceLock;

use super::output::CliError;
use super::{EXIT_BAD_INPUT, EXIT_INTERNAL_ERROR, EXIT_INTERRUPTED, memory, signals};

/// The environment variable that tells a child process which part of the command to execute.
const TASK_ENV_VAR: &str = "DYNAMO_SIM_TASK";

/// The task of a child that executes the entire command.
const WHOLE_COMMAND_TASK: &str = "whole";

/// The executable (`None` for the current one) and arguments that start this command again.
static COMMAND: OnceLock<(Option<OsString>, Vec<OsString>)> = OnceLock::new();

/// Records how this process was started. The first of the `arguments` is the program name.
pub(super) fn init(launcher: Option<(OsString, Vec<OsString>)>, arguments: &[OsString]) {
    let (executable, leading) = launcher.unzip();
    let child_arguments = leading.into_iter().flatten().chain(arguments.iter().skip(1).cloned());
    COMMAND.get_or_init(|| (executable, child_arguments.collect()));
    #[cfg(target_os = "linux")]
    if current_task().is_some() {
        // A parent that is killed cannot forward the signal, so the kernel is asked to kill this child with it.
        let _ = rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL));
    }
}

/// Returns the task assigned to this process, or `None` if it is not a child process.
#[allow(clippy::disallowed_methods, reason = "it selects a part of the command, and changes no result")]
pub(super) fn current_task() -> Option<String> {
    std::env::var(TASK_ENV_VAR).ok()
}

/// Returns the list that came with the task. Each item has its own variable, since the length of one is limited.
#[allow(clippy::disallowed_methods, reason = "it selects a part of the command, and changes no result")]
pub(super) fn task_items() -> Vec<String> {
    (0..).map_while(|index| std::env::var(item_variable(index)).ok()).collect()
}

fn item_variable(index: usize) -> String {
    format!("{TASK_ENV_VAR}_{index}")
}

/// Returns a command that starts the current executable. On Linux this works even after a rebuild replaced the file.
pub(super) fn current_exe_command() -> io::Result<Command> {
    let path = std::env::current_exe()?;
    // Prefer the real path to `/proc/self/exe`: it gives the child the right process name, and works under an emulator.
    Ok(Command::new(if cfg!(target_os = "linux") && !path.exists() { "/proc/self/exe".into() } else { path }))
}

/// Runs `task` in a child process and waits for it, forwarding signals to the child.
pub(super) fn run(task: &str, items: &[String], stdout: Stdio) -> io::Result<Output> {
    let (executable, arguments) = COMMAND.get().ok_or(io::ErrorKind::NotFound)?;
    let child = executable
        .as_ref()
        .map(Command::new)
        .map_or_else(current_exe_command, Ok)?
        .args(arguments)
        .env(TASK_ENV_VAR, task)
        .envs(items.iter().enumerate().map(|(index, item)| (item_variable(index), item)))
        .stdout(stdout)
        .spawn()?;
    signals::forward_signals_to(Some(child.id()));
    let result = child.wait_with_output();
    signals::forward_signals_to(None);
    result
}

/// Runs the command in a child process if `ulimit` restricts the address space. At that limit, a failed allocation
/// aborts a process without warning, so a parent is needed to explain the abort. Returns `None` if this process should
/// do the work itself.
pub(super) fn run_in_child_if_limited() -> Option<Result<u8, CliError>> {
    if memory::address_space_limit().is_none() || current_task().is_some() {
        return None;
    }
    signals::set_deferred(true);
    super::progress::stop();
    let Ok(Output { status, .. }) = run(WHOLE_COMMAND_TASK, &[], Stdio::inherit()) else {
        signals::set_deferred(false);
        return None;
    };
    Some(status.code().and_then(|code| u8::try_from(code).ok()).ok_or_else(|| termination_error(status)))
}

/// Returns an error that explains why a child process terminated without reporting one.
pub(super) fn termination_error(status: ExitStatus) -> CliError {
    const SIGABRT: i32 = 6;
    const SIGKILL: i32 = 9;
    #[cfg(unix)]
    let signal = std::os::unix::process::ExitStatusExt::signal(&status);
    #[cfg(not(unix))]
    let signal = None;
    let (status, message) = match (signal, memory::address_space_limit()) {
        _ if signals::is_stop_requested() => (EXIT_INTERRUPTED as u8, "interrupted".into()),
        (Some(SIGABRT), Some(bytes)) => {
            let limit = format!("stopped at the `ulimit` memory limit of {} MiB", bytes >> 20);
            (EXIT_BAD_INPUT, memory::out_of_memory_message(&limit, "Raise that limit, lower -j if the command has it"))
        }
        (Some(SIGKILL), _) => {
            (EXIT_BAD_INPUT, "killed by the operating system, possibly for exceeding a memory or CPU time limit".into())
        }
        _ => (EXIT_INTERNAL_ERROR, format!("the child process exited unexpectedly ({status})")),
    };
    CliError { status, message }
}
