//! Enforces `--max-memory`, or else the container's memory limit, during simulation. An estimate made in advance cannot
//! predict the backlog of an overloaded cluster.

#![expect(clippy::disallowed_types, reason = "memory is the process's, and runs go on side by side")]

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread::{ThreadId, current};

use super::output::{CliError, input_error};

/// The default limit on a run's estimated memory.
const DEFAULT_LIMIT: u64 = 4 << 30;

/// The threads that are currently simulating a run.
static BUSY_THREADS: Mutex<Vec<ThreadId>> = Mutex::new(Vec::new());

/// The peak number of concurrent runs. The peak matters because freed memory is seldom returned to the system.
static PEAK_CONCURRENT_RUNS: AtomicU64 = AtomicU64::new(1);

/// Counts `work` as a run in progress. A nested call on the same thread counts as the same run.
pub(super) fn track_run<T>(work: impl FnOnce() -> T) -> T {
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
pub(super) enum MemoryLimit {
    /// `--max-memory`, for each run in progress.
    Explicit(u64),
    /// The cgroup's limit, for the whole process.
    Container(u64),
    Unknown,
}

impl MemoryLimit {
    pub(super) fn new(max_memory: Option<u64>) -> MemoryLimit {
        let container = || container_limit(&|path| std::fs::read_to_string(path).ok()).map(MemoryLimit::Container);
        max_memory.map(MemoryLimit::Explicit).or_else(container).unwrap_or(MemoryLimit::Unknown)
    }

    /// Returns the limit on a run's estimated memory, above which the run is rejected.
    pub(super) fn per_run(self) -> u64 {
        let default = address_space_limit().map_or(DEFAULT_LIMIT, |bytes| bytes.min(DEFAULT_LIMIT));
        match self {
            MemoryLimit::Explicit(bytes) => bytes,
            MemoryLimit::Container(bytes) => bytes.min(default),
            MemoryLimit::Unknown => default,
        }
    }

    /// Returns an error if the process's peak memory use has exceeded the limit.
    pub(super) fn check(self) -> Result<(), CliError> {
        let (allowed, limit, advice) = match self {
            MemoryLimit::Explicit(bytes) => (
                bytes.saturating_mul(PEAK_CONCURRENT_RUNS.load(Ordering::Relaxed)),
                format!("above --max-memory ({} MiB per concurrent run)", bytes >> 20),
                "Raise --max-memory",
            ),
            // The check stops short of the limit, at which the system would kill the program without a message.
            MemoryLimit::Container(bytes) => {
                (bytes - bytes / 20, format!("near the container's limit of {} MiB", bytes >> 20), "Lower -j")
            }
            MemoryLimit::Unknown => return Ok(()),
        };
        match peak_memory().filter(|&bytes| bytes > allowed) {
            Some(bytes) => input_error(out_of_memory_message(
                &format!("stopped at {} MiB of memory, {limit}", bytes >> 20),
                advice,
            )),
            None => Ok(()),
        }
    }
}

/// Formats an out-of-memory message, with advice on making the run smaller.
pub(super) fn out_of_memory_message(summary: &str, advice: &str) -> String {
    format!(
        "{summary}. {advice}, or make the run smaller. To see what uses the most memory, run `dynamo-sim validate \
         --max-memory 1MiB` (the tiny limit triggers the report). These can also accumulate during a long run: hints \
         for a down node, requests in an overloaded cluster, items in sets, and siblings"
    )
}

/// Returns the lower of the limits set by `ulimit -v` and `ulimit -d`, in bytes. Linux only.
pub(super) fn address_space_limit() -> Option<u64> {
    #[cfg(target_os = "linux")]
    {
        use rustix::process::{Resource, getrlimit};
        [Resource::As, Resource::Data].into_iter().filter_map(|resource| getrlimit(resource).current).min()
    }
    #[cfg(not(target_os = "linux"))]
    None
}

/// Reads a field of Linux's `/proc/self/status`.
pub(super) fn read_proc_status(field: &str) -> Option<String> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    status.lines().find_map(|line| Some(line.strip_prefix(field)?.strip_prefix(':')?.trim().into()))
}

/// Returns the peak resident memory of the process, in bytes.
fn peak_memory() -> Option<u64> {
    Some(read_proc_status("VmHWM")?.strip_suffix("kB")?.trim().parse::<u64>().ok()? << 10)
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

    fn limit_from_files(files: &[(&str, &str)]) -> Option<u64> {
        container_limit(&|path| {
            files.iter().find(|(name, _)| Path::new(name) == path).map(|(_, text)| text.to_string())
        })
    }

    #[test]
    fn container_limit_is_minimum_over_cgroup_ancestors() {
        let job = [("/proc/self/cgroup", "0::/jobs/7\n"), ("/sys/fs/cgroup/jobs/7/memory.max", "max\n")];
        assert_eq!(limit_from_files(&job), None);
        assert_eq!(
            limit_from_files(&[job[0], job[1], ("/sys/fs/cgroup/jobs/memory.max", "536870912\n")]),
            Some(512 << 20)
        );
        let (cgroup_v1, root) =
            (("/proc/self/cgroup", "5:cpu:/\n4:memory:/docker/1f\n"), "/sys/fs/cgroup/memory/memory.limit_in_bytes");
        assert_eq!(limit_from_files(&[cgroup_v1, (root, "1073741824\n")]), Some(1 << 30));
        assert_eq!(limit_from_files(&[cgroup_v1, (root, "9223372036854771712\n")]), None);
        assert_eq!([1 << 30, 8 << 30].map(|bytes| MemoryLimit::Container(bytes).per_run()), [1 << 30, 4 << 30]);
    }
}
