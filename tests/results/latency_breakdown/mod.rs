//! Tests of the latency breakdown along the critical path (`--show tail`).

mod components;
mod output;
mod random_scenarios;
mod storage;

use dynamo_sim_core::cluster::{CriticalPaths, Interest, Observation, Observer, RunConfig, Segment};
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::protocol::Outcome;

use crate::common::{Folder, folder};

/// 1,000 gets, each with 2 ms of client network time and 1 ms of disk time. R > 1 adds 4 ms between nodes.
/// For ten of the gets, the disk of n2 takes 31 ms.
const SLOW_DISK: &str = r#"{ "version": 2, "duration": "50s",
  "cluster": { "nodes": 3, "replication": { "r": 3 }, "storage": { "read": "1ms" }, "anti_entropy": "off" },
  "network": { "client": "1ms", "within_region": "2ms" },
  "clients": [ { "name": "web", "arrival": { "open": { "rate": "20/s", "spacing": "even" } }, "mix": { "get": 1 },
    "routing": { "load_balancer": { "among": "n1" } } } ],
  "script": [ { "at": "9990ms", "for": "500ms", "slow": { "nodes": "n2", "storage": 31 } } ] }"#;

fn slow_disk() -> Folder {
    folder(&[("disk.json", SLOW_DISK)])
}

struct PathCollector {
    finder: CriticalPaths,
    paths: Vec<Vec<Segment>>,
}

impl Observer for PathCollector {
    fn interest(&self) -> Interest {
        self.finder.interest()
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        self.finder.observe(now, observation);
        let mut reached = match observation {
            Observation::Finished(finished) if finished.outcome == Outcome::Ok => finished.intended_at,
            Observation::MultiGetEnded(end) if end.outcome == Some(Outcome::Ok) => SimTime(now.0 - end.latency.0),
            _ => return,
        };
        let path = self.finder.latest();
        for segment in path {
            assert_eq!(segment.from, reached, "{path:?}");
            reached = segment.to;
        }
        assert_eq!(reached, now, "{path:?}");
        self.paths.push(path.to_vec());
    }
}

/// Returns the critical path of each successful operation. Asserts that each path covers its latency exactly, and
/// that observing does not change the digest.
fn checked_paths(config: &RunConfig) -> Vec<Vec<Segment>> {
    let mut collector = PathCollector { finder: CriticalPaths::new(config), paths: Vec::new() };
    let digest = dynamo_sim_core::cluster::run(config, &mut [&mut collector]).digest;
    assert_eq!(digest, dynamo_sim_core::cluster::run(config, &mut []).digest);
    collector.paths
}
