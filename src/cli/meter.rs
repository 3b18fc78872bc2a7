//! The progress line on standard error. It is redrawn on a terminal, and written to a log once a minute. A separate
//! thread writes the line, so it also appears while the work reports nothing.

#![expect(clippy::disallowed_types, clippy::disallowed_methods, reason = "people wait by the wall clock")]

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::out::{is_stderr_a_terminal, replace_status_line, write_line};
use crate::duration_ms;

const TICK: Duration = Duration::from_millis(100);
/// How long nothing must have been printed before the line appears, on a terminal and in a log.
const SILENCE_BEFORE_PROGRESS: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(60)];

/// How far some work has come.
#[derive(Clone, Debug, Default)]
pub(super) struct Reading {
    /// The name of the current phase. A new name restarts the estimate of the time left.
    pub phase: &'static str,
    pub text: String,
    /// The completed fraction of the work, from 0 to 1.
    pub share: f64,
    /// Whether the work may end before its share is 1.
    pub may_end_early: bool,
}

struct Meter {
    began: Instant,
    reading: Reading,
    /// The time and the completed fraction at the first reading of the current phase.
    first: (Duration, f64),
    /// When anything was last printed.
    spoke_at: Duration,
    is_on_screen: bool,
}

/// `None` while nothing is to be shown.
static METER: Mutex<Option<Meter>> = Mutex::new(None);

fn meter() -> MutexGuard<'static, Option<Meter>> {
    METER.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts the thread that draws the line. `also` is called at every tick.
pub(super) fn start(also: impl Fn() + Send + 'static) {
    let (reading, first) = Default::default();
    *meter() = Some(Meter { began: Instant::now(), reading, first, spoke_at: Duration::ZERO, is_on_screen: false });
    let is_terminal = is_stderr_a_terminal();
    // If no thread can be spawned, the work goes on without progress.
    let _ = std::thread::Builder::new().spawn(move || {
        loop {
            std::thread::sleep(TICK);
            also();
            if let Some(meter) = meter().as_mut() {
                meter.tick(is_terminal);
            }
        }
    });
}

/// Shows no progress from now on.
pub(super) fn stop() {
    with_line_cleared(|| ());
    *meter() = None;
}

/// Turns progress off if `stream` is a terminal, where the line would disturb typed input or streamed output.
pub(super) fn stop_if(stream: &impl std::io::IsTerminal) {
    if stream.is_terminal() {
        stop();
    }
}

pub(super) fn show(reading: Reading) {
    if let Some(meter) = &mut *meter() {
        if meter.reading.phase != reading.phase || reading.share < meter.first.1 {
            meter.first = (meter.began.elapsed(), reading.share);
        }
        meter.reading = reading;
    }
}

/// Clears the progress line and calls `print`. The line returns after another period of silence.
pub(super) fn with_line_cleared<T>(print: impl FnOnce() -> T) -> T {
    if let Some(meter) = &mut *meter() {
        if std::mem::take(&mut meter.is_on_screen) {
            replace_status_line("");
        }
        meter.spoke_at = Duration::MAX;
    }
    let result = print();
    if let Some(meter) = meter().as_mut() {
        meter.spoke_at = meter.began.elapsed();
    }
    result
}

impl Meter {
    fn tick(&mut self, is_terminal: bool) {
        let now = self.began.elapsed();
        if now.saturating_sub(self.spoke_at) < SILENCE_BEFORE_PROGRESS[usize::from(!is_terminal)] {
            return;
        }
        let line = line(&self.reading, self.first, now);
        if is_terminal {
            self.is_on_screen = true;
            replace_status_line(&line);
        } else {
            self.spoke_at = now;
            write_line(&line);
        }
    }
}

fn line(reading: &Reading, (since, from): (Duration, f64), now: Duration) -> String {
    let whole = |seconds: f64| duration_ms(seconds.ceil() * 1e3);
    let text = if reading.text.is_empty() { "working" } else { &reading.text };
    let line = format!("{text}; {} so far", whole(now.as_secs() as f64));
    if reading.share <= from || reading.share >= 1.0 {
        return line;
    }
    let left = (now - since).as_secs_f64() * (1.0 - reading.share) / (reading.share - from);
    format!("{line}, {} {} left", if reading.may_end_early { "at most" } else { "about" }, whole(left))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_is_estimated_from_the_rate_since_the_first_reading() {
        let seconds = Duration::from_secs;
        let at = |share| Reading { text: "5 of 8 runs".into(), share, ..Reading::default() };
        // A resumed sweep was half done at its first reading after 2 s, and has done another eighth in 4 s.
        assert_eq!(line(&at(0.625), (seconds(2), 0.5), seconds(6)), "5 of 8 runs; 6 s so far, about 12 s left");
        assert_eq!(line(&at(0.5), (seconds(2), 0.5), seconds(6)), "5 of 8 runs; 6 s so far");
        assert_eq!(line(&Reading::default(), Default::default(), seconds(3)), "working; 3 s so far");
    }
}
