//! Enforces `--max-memory`, or else the container's memory limit, during simulation. An estimate made in advance cannot
//! predict the backlog of an overloaded cluster.

#![expect(clippy::disallowed_types, reason = "memory is the process's, and runs go on side by side")]

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread::{ThreadId, current};

use super::out::{Stop, refuse};

/// The default limit on a run's estimated memory.
const DEFAULT: u64 = 4 << 30;

/// The threads that are currently simulating a run.
static BUSY_THREADS: Mutex<Vec<ThreadId>> = Mutex::new(Vec::new());

/// The peak number of concurrent runs. The peak matters because freed memory is seldom returned to the system.
static PEAK_CONCURRENT_RUNS: AtomicU64 = AtomicU64::new(1);

/// Counts `work` as a run in progress. A nested call on the same thread counts as the same run.
pub(super) fn count_as_run<T>(work: impl FnOnce() -> T) -> T {
    let lock_busy_threads = || BUSY_THREADS.lock().unwrap_or_else(PoisonError::into_inner);
    let thread = current().id();
    let mut threads = lock_busy_threads();
    let is_new = !threads.contains(&thread);
    if is_new {
        threads.push(thread);
    }
    PEAK_CONCURRENT_RUNS.fetch_max(threads.len() as u64, Ordering::Relaxed);
    drop(threads);
    let result = work();
    if is_new {
        lock_busy_threads().retain(|other| *other != thread);
    }
    result
}

/// A memory limit in bytes, and its source.
#[derive(Clone, Copy)]
pub(super) enum Limit {
    /// `--max-memory`, for each run in progress.
    Given(u64),
    /// The cgroup's limit, for the whole process.
    Container(u64),
    Unknown,
}

impl Limit {
    pub fn new(max_memory: Option<u64>) -> Limit {
        let container = || container_limit(&|path| std::fs::read_to_string(path).ok()).map(Limit::Container);
        max_memory.map(Limit::Given).or_else(container).unwrap_or(Limit::Unknown)
    }

    /// Returns the limit on a run's estimated memory, above which the run is rejected.
    pub fn per_run(self) -> u64 {
        let default = address_space().map_or(DEFAULT, |bytes| bytes.min(DEFAULT));
        match self {
            Limit::Given(bytes) => bytes,
            Limit::Container(bytes) => bytes.min(default),
            Limit::Unknown => default,
        }
    }

    /// Returns an error if the process's peak memory use has exceeded the limit.
    pub fn check(self) -> Result<(), Stop> {
        let (allowed, limit, advice) = match self {
            Limit::Given(bytes) => (
                bytes.saturating_mul(PEAK_CONCURRENT_RUNS.load(Ordering::Relaxed)),
                format!("above --max-memory ({} MiB for each run in progress)", bytes >> 20),
                "Raise --max-memory",
            ),
            // The check stops short of the limit, at which the system would kill the program without a message.
            Limit::Container(bytes) => {
                (bytes - bytes / 20, format!("near the container's limit of {} MiB", bytes >> 20), "Lower -j")
            }
            Limit::Unknown => return Ok(()),
        };
        match peak().filter(|&bytes| bytes > allowed) {
            Some(bytes) => {
                refuse(out_of_memory_message(&format!("stopped at {} MiB of memory, {limit}", bytes >> 20), advice))
            }
            None => Ok(()),
        }
    }
}

/// Formats an out-of-memory message, with advice on making the run smaller.
pub(super) fn out_of_memory_message(summary: &str, advice: &str) -> String {
    format!(
        "{summary}. {advice}, or make the run smaller: `dynamo-sim validate --max-memory 1MiB` names its largest part. Hints \
         for a node that is down, the requests of an overloaded cluster, sets and siblings also grow with its length"
    )
}

/// Returns the lower of the limits set by `ulimit -v` and `ulimit -d`, in bytes. Linux only.
pub(super) fn address_space() -> Option<u64> {
    #[cfg(target_os = "linux")]
    {
        use rustix::process::{Resource, getrlimit};
        [Resource::As, Resource::Data].into_iter().filter_map(|resource| getrlimit(resource).current).min()
    }
    #[cfg(not(target_os = "linux"))]
    None
}

/// Reads a field of Linux's `/proc/self/status`.
pub(super) fn process_status(field: &str) -> Option<String> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    status.lines().find_map(|line| Some(line.strip_prefix(field)?.strip_prefix(':')?.trim().into()))
}

/// Returns the peak resident memory of the process, in bytes.
fn peak() -> Option<u64> {
    Some(process_status("VmHWM")?.strip_suffix("kB")?.trim().parse::<u64>().ok()? << 10)
}

/// Returns the lowest memory limit of the process's cgroup and its ancestors. Supports cgroups v1 and v2.
fn container_limit(read: &dyn Fn(&Path) -> Option<String>) -> Option<u64> {
    let groups = read(Path::new("/proc/self/cgroup"))?;
    let limits = groups.lines().filter_map(|line| {
        let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
        let (root, file) = match controllers {
            "" => ("/sys/fs/cgroup", "memory.max"),
            _ if controllers.split(',').any(|controller| controller == "memory") => {
                ("/sys/fs/cgroup/memory", "memory.limit_in_bytes")
            }
            _ => return None,
        };
        // A container may see its own group as the root.
        let files = Path::new(group.trim_start_matches('/'))
            .ancestors()
            .map(|ancestor| Path::new(root).join(ancestor).join(file));
        files.filter_map(|file| read(&file)?.trim().parse::<u64>().ok()).min()
    });
    // Version 1 writes "no limit" as a number just below 2^63.
    limits.min().filter(|bytes| *bytes < 1 << 62)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(files: &[(&str, &str)]) -> Option<u64> {
        container_limit(&|path| {
            files.iter().find(|(name, _)| Path::new(name) == path).map(|(_, text)| text.to_string())
        })
    }

    #[test]
    fn the_limit_of_a_container_is_the_lowest_above_the_process() {
        let job = [("/proc/self/cgroup", "0::/jobs/7\n"), ("/sys/fs/cgroup/jobs/7/memory.max", "max\n")];
        assert_eq!(limit(&job), None);
        assert_eq!(limit(&[job[0], job[1], ("/sys/fs/cgroup/jobs/memory.max", "536870912\n")]), Some(512 << 20));
        let (cgroup_v1, root) =
            (("/proc/self/cgroup", "5:cpu:/\n4:memory:/docker/1f\n"), "/sys/fs/cgroup/memory/memory.limit_in_bytes");
        assert_eq!(limit(&[cgroup_v1, (root, "1073741824\n")]), Some(1 << 30));
        assert_eq!(limit(&[cgroup_v1, (root, "9223372036854771712\n")]), None);
        assert_eq!([1 << 30, 8 << 30].map(|bytes| Limit::Container(bytes).per_run()), [1 << 30, 4 << 30]);
    }
}
