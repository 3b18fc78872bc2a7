//! Background child processes. None outlives its test, and no test depends on their speed.

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "real processes take real time")]

use std::io::Read;
use std::process::{Child, Command, Output};
use std::time::{Duration, Instant};

/// Tests wait for states that take a fraction of a second, so only a hang reaches this limit.
const HANG_TIMEOUT: Duration = Duration::from_secs(60);

/// Polls until `is_reached` returns true. `state` describes the condition in the timeout message.
#[track_caller]
pub fn wait_until(state: &str, mut is_reached: impl FnMut() -> bool) {
    let began_at = Instant::now();
    while !is_reached() {
        assert!(began_at.elapsed() < HANG_TIMEOUT, "waited in vain until {state}");
        std::thread::sleep(Duration::from_millis(2));
    }
}

/// A child process that is killed on drop, including when an assertion fails.
pub struct Process {
    pub child: Child,
    command_line: String,
}

impl Process {
    /// Spawns `command` with default signal dispositions, regardless of how the tests were started.
    pub fn start(command: &mut Command) -> Process {
        #[cfg(unix)]
        reset_signals_of_children();
        Process { child: command.spawn().expect("the program starts"), command_line: format!("{command:?}") }
    }

    pub fn has_ended(&mut self) -> bool {
        self.child.try_wait().expect("it is our child").is_some()
    }

    /// Sends a signal such as `INT`, unless the process has ended.
    #[cfg(unix)]
    pub fn signal(&mut self, name: &str) {
        // Use the shell's built-in `kill`, because minimal containers have no `kill` binary.
        assert!(self.has_ended() || shell_succeeds(&format!("kill -{name} {}", self.child.id())));
    }

    /// Waits for the process to exit, and returns the output from the pipes that the test has not taken.
    #[track_caller]
    pub fn output(mut self) -> Output {
        drop(self.child.stdin.take());
        let readers = [read_in_background(self.child.stdout.take()), read_in_background(self.child.stderr.take())];
        wait_until(&format!("{} ends", self.command_line), || self.has_ended());
        let [stdout, stderr] = readers.map(|reader| reader.join().expect("the pipe is readable"));
        Output { status: self.child.wait().expect("it has ended"), stdout, stderr }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Drains `pipe` on a separate thread, so that the child does not block on a full pipe.
fn read_in_background(pipe: Option<impl Read + Send + 'static>) -> std::thread::JoinHandle<Vec<u8>> {
    std::thread::spawn(move || {
        let mut bytes = Vec::new();
        if let Some(mut pipe) = pipe {
            pipe.read_to_end(&mut bytes).expect("the pipe is readable");
        }
        bytes
    })
}

/// Ensures that child processes do not inherit ignored signals.
///
/// `nohup`, and `&` in a script, start the tests with some signals ignored. Children inherit that, but not handlers.
/// Each ignored signal therefore gets a no-op handler, so the test process itself still survives it.
#[cfg(unix)]
fn reset_signals_of_children() {
    use std::sync::{Once, atomic::AtomicBool};

    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

    static RESET: Once = Once::new();
    static NEVER_READ: AtomicBool = AtomicBool::new(false);
    RESET.call_once(|| {
        for signal in [SIGHUP, SIGINT, SIGTERM] {
            let is_ignored = shell_succeeds(&format!("kill -{signal} $$"));
            if is_ignored {
                signal_hook::flag::register(signal, &NEVER_READ).expect("the signal can be handled");
            }
        }
    });
}

#[cfg(unix)]
fn shell_succeeds(line: &str) -> bool {
    Command::new("sh").args(["-c", line]).status().expect("a shell starts").success()
}
