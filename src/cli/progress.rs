//! The progress line on standard error. It is redrawn on a terminal, and written to a log once a minute. A separate
//! thread writes the line, so it also appears while the work reports nothing.

#![expect(clippy::disallowed_types, clippy::disallowed_methods, reason = "people wait by the wall clock")]

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use super::output::write_stderr_line;
use crate::duration_ms;

const TICK_INTERVAL: Duration = Duration::from_millis(100);
/// How long the output must have been silent before the line appears: on a terminal, and in a log.
const SILENCE_BEFORE_PROGRESS: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(60)];

/// A snapshot of the progress of the current work.
#[derive(Clone, Debug, Default)]
pub(super) struct ProgressState {
    /// The name of the current phase. A new name restarts the estimate of the time left.
    pub phase: &'static str,
    pub text: String,
    /// The completed fraction of the work, from 0 to 1.
    pub fraction: f64,
    /// Whether the work may finish before `fraction` reaches 1.
    pub may_end_early: bool,
}

struct ProgressLine {
    started_at: Instant,
    state: ProgressState,
    /// The elapsed time and completed fraction at the first update of the current phase.
    phase_start: (Duration, f64),
    /// The elapsed time at which anything was last printed, or `Duration::MAX` while printing.
    last_output_at: Duration,
    /// The line on a terminal, while it is visible.
    bar: Option<ProgressBar>,
}

/// `None` while the progress line is disabled.
static PROGRESS_LINE: Mutex<Option<ProgressLine>> = Mutex::new(None);

fn lock_progress_line() -> MutexGuard<'static, Option<ProgressLine>> {
    PROGRESS_LINE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts the thread that draws the line. It also calls `on_tick` at every tick.
pub(super) fn start(on_tick: impl Fn() + Send + 'static) {
    let (state, phase_start) = Default::default();
    *lock_progress_line() = Some(ProgressLine {
        started_at: Instant::now(),
        state,
        phase_start,
        last_output_at: Duration::ZERO,
        bar: None,
    });
    // A terminal that cannot redraw a line, as with `TERM=dumb`, gets the lines of a log.
    let is_terminal = !ProgressDrawTarget::stderr().is_hidden();
    // If no thread can be spawned, the work continues without a progress line.
    let _ = std::thread::Builder::new().spawn(move || {
        loop {
            std::thread::sleep(TICK_INTERVAL);
            on_tick();
            if let Some(meter) = lock_progress_line().as_mut() {
                meter.tick(is_terminal);
            }
        }
    });
}

/// Clears and disables the progress line.
pub(super) fn stop() {
    with_line_cleared(|| ());
    *lock_progress_line() = None;
}

/// Disables the progress line if `stream` is a terminal, where it would disturb typed input or streamed output.
pub(super) fn stop_if_terminal(stream: &impl std::io::IsTerminal) {
    if stream.is_terminal() {
        stop();
    }
}

pub(super) fn update(state: ProgressState) {
    if let Some(meter) = &mut *lock_progress_line() {
        if meter.state.phase != state.phase || state.fraction < meter.phase_start.1 {
            meter.phase_start = (meter.started_at.elapsed(), state.fraction);
        }
        meter.state = state;
    }
}

/// Clears the progress line and calls `print`. The line returns after another period of silence.
pub(super) fn with_line_cleared<T>(print: impl FnOnce() -> T) -> T {
    if let Some(meter) = &mut *lock_progress_line() {
        if let Some(bar) = meter.bar.take() {
            bar.finish_and_clear();
        }
        meter.last_output_at = Duration::MAX;
    }
    let result = print();
    if let Some(meter) = lock_progress_line().as_mut() {
        meter.last_output_at = meter.started_at.elapsed();
    }
    result
}

impl ProgressLine {
    fn tick(&mut self, is_terminal: bool) {
        let now = self.started_at.elapsed();
        if now.saturating_sub(self.last_output_at) < SILENCE_BEFORE_PROGRESS[usize::from(!is_terminal)] {
            return;
        }
        let line = format_line(&self.state, self.phase_start, now);
        if is_terminal {
            self.bar.get_or_insert_with(new_bar).set_message(line);
        } else {
            self.last_output_at = now;
            write_stderr_line(&line);
        }
    }
}

/// Returns a line that is cut to the width of the terminal.
fn new_bar() -> ProgressBar {
    ProgressBar::no_length().with_style(ProgressStyle::with_template("{wide_msg}").expect("the template is valid"))
}

/// Formats the progress line, extrapolating the time left from the rate since the start of the phase.
fn format_line(state: &ProgressState, (start_time, start_fraction): (Duration, f64), now: Duration) -> String {
    let format_seconds = |seconds: f64| duration_ms(seconds.ceil() * 1e3);
    let text = if state.text.is_empty() { "working" } else { &state.text };
    let line = format!("{text}; {} so far", format_seconds(now.as_secs() as f64));
    if state.fraction <= start_fraction || state.fraction >= 1.0 {
        return line;
    }
    let remaining_seconds =
        (now - start_time).as_secs_f64() * (1.0 - state.fraction) / (state.fraction - start_fraction);
    format!(
        "{line}, {} {} left",
        if state.may_end_early { "at most" } else { "about" },
        format_seconds(remaining_seconds)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_left_uses_rate_since_phase_start() {
        let seconds = Duration::from_secs;
        let state_at = |fraction| ProgressState { text: "5 of 8 runs".into(), fraction, ..ProgressState::default() };
        // A resumed sweep was half done at its first update after 2 s, and has done another eighth in 4 s.
        assert_eq!(
            format_line(&state_at(0.625), (seconds(2), 0.5), seconds(6)),
            "5 of 8 runs; 6 s so far, about 12 s left"
        );
        assert_eq!(format_line(&state_at(0.5), (seconds(2), 0.5), seconds(6)), "5 of 8 runs; 6 s so far");
        assert_eq!(format_line(&ProgressState::default(), Default::default(), seconds(3)), "working; 3 s so far");
    }
}
