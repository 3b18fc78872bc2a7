//! Classifies faults as an operator would, and suggests how to add each kind to a check.

use dynamo_sim_core::cluster::Fault;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::DiskFate;

use super::Swarm;
use super::chaos::CRASH_DISK_WEIGHTS;
use crate::decode::Decode;
use crate::spec::{Chaos, CrashScope, Select};

/// A kind of fault that a check may try.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum FaultKind {
    Crash,
    PowerFailure,
    Pause,
    Slow,
    Cut,
    Link,
    LostDisk,
    Skew,
    MembershipChange,
    DiskError,
}

use FaultKind::*;
use serde::{Deserialize, Serialize};

impl FaultKind {
    pub const ALL: [FaultKind; 10] =
        [Crash, PowerFailure, Pause, Slow, Cut, Link, LostDisk, Skew, MembershipChange, DiskError];

    /// Classifies a fault by its effect. `check` uses the kind to count faults and to report which ones caused a
    /// failure, so every fault needs one. Returns `None` for a load change, which `check` does not count as a fault.
    pub fn from_fault(fault: &Fault) -> Option<FaultKind> {
        let facts = fault.facts();
        let kinds = [
            (fault.destroys_durable_data(), LostDisk),
            (matches!(fault, Fault::Crash { disk: DiskFate::TailLost, announced: false, .. }), PowerFailure),
            (facts.crashes(), Crash),
            (facts.pauses(), Pause),
            (facts.fails_disk(), DiskError),
            (facts.slows_disk(), Slow),
            (facts.blocks_messages(), Cut),
            (facts.affects_messages(), Link),
            (facts.skews_clocks, Skew),
        ];
        kinds.into_iter().find(|(applies, _)| *applies).map(|(_, kind)| kind)
    }

    /// Returns whether this kind of fault can destroy data even while no client is active.
    pub const fn loses_data(self) -> bool {
        matches!(self, PowerFailure | LostDisk)
    }

    /// Returns the name used in JSON output.
    pub const fn key(self) -> &'static str {
        match self {
            Crash => "crash",
            PowerFailure => "power_failure",
            Pause => "pause",
            Slow => "slow",
            Cut => "cut",
            Link => "link",
            LostDisk => "lost_disk",
            Skew => "skew",
            MembershipChange => "membership_change",
            DiskError => "disk_error",
        }
    }

    /// Returns the name used in prose.
    pub const fn label(self) -> &'static str {
        match self {
            Crash => "crashes",
            PowerFailure => "power failures",
            Pause => "pauses",
            Slow => "slow nodes",
            Cut => "network cuts",
            Link => "bad links",
            LostDisk => "lost disks",
            Skew => "clock skew",
            MembershipChange => "joins and leaves",
            DiskError => "disk errors",
        }
    }

    /// Returns the label for exhaustive checks, which try some kinds only in a restricted form, such as a single join.
    pub const fn exhaustive_label(self) -> &'static str {
        match self {
            Cut => "partitions",
            Link => "single lost messages, disconnected nodes",
            MembershipChange => "a join",
            other => other.label(),
        }
    }
}

/// Advice on how to make a check exercise a kind of fault.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Remedy {
    /// The scenario can generate the fault, but these seeds did not.
    MoreSeeds,
    /// Run the check without `--as-is`.
    WithoutAsIs,
    /// Command-line options to add.
    Options(String),
    /// A step to add to the script.
    Step(String),
    /// The user must write steps in the script. Random faults are unavailable, for example because the scenario has no
    /// clients or no time for faults.
    CustomSteps,
    /// Values of `chaos.from` and `chaos.to`.
    ChaosInterval(String, String),
    /// A value of `chaos.crash.scope`.
    CrashScope(CrashScope),
    /// The drill of this name exercises the fault.
    Drill(&'static str),
    /// The fault occurred, but could have no effect.
    NoEffect(FaultKind),
    /// There is no link to cut.
    MoreNodes,
}

impl Swarm<'_> {
    /// Suggests how to add a kind of fault that occurred in no run.
    pub fn remedy(&self, kind: FaultKind) -> Remedy {
        let is_default = matches!(kind, Crash | PowerFailure | Pause | Slow | Cut | Link);
        if matches!(kind, Cut | Link) && self.members.len() < 2 {
            return Remedy::MoreNodes;
        }
        // Wipes of every node would in the end destroy all copies in any cluster. Two copies should survive those of one.
        let wipe_one_node =
            format!(r#"--set 'chaos.wipe={{"among":"{}"}}'"#, self.members.first().map_or("all", |name| name));
        let enable_option = match kind {
            PowerFailure => r#"--set 'chaos.crash={"disk":{"tail_lost":1}}'"#,
            Crash => "--set chaos.crash=on",
            Pause => "--set chaos.pause=on",
            Slow => "--set chaos.slow=on",
            Cut => "--set chaos.cut=on",
            Link => "--set chaos.link=on",
            LostDisk => &wipe_one_node,
            Skew => "--set chaos.skew=on",
            MembershipChange if self.has_spares => "--set chaos.join=on --set chaos.leave=on",
            MembershipChange => "--set cluster.spares=1 --set chaos.join=on --set chaos.leave=on",
            DiskError => return self.step_remedy(r#""disk_error": { "nodes": "all", "on": "both", "chance": 0.1 }"#),
        };
        let Some(chaos) = &self.chaos else {
            return match kind {
                _ if !self.has_clients || self.chaos_duration == Span::ZERO => Remedy::CustomSteps,
                _ if is_default && self.is_fault_free => Remedy::WithoutAsIs,
                PowerFailure if !self.chooses_disk_weights() => Remedy::Options(enable_option.into()),
                _ if is_default => Remedy::Options("--set chaos=on".into()),
                _ => Remedy::Options(enable_option.into()),
            };
        };

        let mut options = Vec::new();
        if chaos.down_at_once == 0 && matches!(kind, Crash | PowerFailure | Pause | LostDisk) {
            options.push("--set chaos.down_at_once=1");
        }
        if chaos.present.0 == 0.0 {
            options.push("--set chaos.present=1");
        }
        if !self.is_enabled(chaos, kind) {
            options.push(enable_option);
        }
        if options.is_empty() { Remedy::MoreSeeds } else { Remedy::Options(options.join(" ")) }
    }

    /// Suggests how to take down all nodes of a rack, a region or the cluster together.
    pub fn remedy_for_outage(&self, scope: CrashScope) -> Remedy {
        let chaos = self.chaos.as_ref().filter(|chaos| chaos.down_at_once > 0 && chaos.present.0 > 0.0);
        let crash = chaos.and_then(|chaos| chaos.crash.as_on()).filter(|crash| crash.among.0 == [Select::All]);
        match (crash.filter(|_| self.chaos_duration > Span::ZERO), scope) {
            (Some(crash), _) if crash.scope.as_slice().contains(&scope) => Remedy::MoreSeeds,
            (Some(_), _) => Remedy::CrashScope(scope),
            (None, CrashScope::Rack) => Remedy::Drill("rack-down"),
            (None, CrashScope::Region) => Remedy::Drill("region-down"),
            (None, _) => self.step_remedy(r#""crash": { "nodes": "all", "disk": "tail_lost" }"#),
        }
    }

    /// Suggests how to make network partitions last until the failure detector notices them.
    pub fn remedy_for_long_cut(&self, detection: Span) -> Remedy {
        let seconds = (1.5 * detection.as_secs()) as u64 + 1;
        let is_short = self.chaos_duration < Span::from_secs(2 * seconds);
        let extension = (self.chaos_start.as_secs() as u64 + 3 * seconds, is_short);
        let duration = if let (end, true) = extension { format!(" --set duration={end}s") } else { String::new() };
        match self.chaos {
            Some(_) => Remedy::Options(format!("--set chaos.cut.for={seconds}s{duration}")),
            None => Remedy::CustomSteps,
        }
    }

    /// Suggests how to make faults occur while a client group is active.
    pub fn remedy_for_time(&self, start: Span, stop: Option<Span>) -> Remedy {
        let text = |span: Span| span.encode_node().as_text().unwrap_or_default().to_string();
        let to = stop.into_iter().chain(self.duration).min().filter(|to| self.chaos.is_some() && *to > start);
        to.map_or(Remedy::CustomSteps, |to| Remedy::ChaosInterval(text(start), text(to)))
    }

    /// Suggests a step that starts in the middle of the fault interval and lasts for a tenth of it.
    fn step_remedy(&self, action: &str) -> Remedy {
        if !self.has_clients || self.chaos_duration == Span::ZERO {
            return Remedy::CustomSteps;
        }
        let [start, duration] = [self.chaos_start + Span(self.chaos_duration.0 / 2), Span(self.chaos_duration.0 / 10)]
            .map(|span| span.encode_node().to_json());
        Remedy::Step(format!(r#"{{ "at": {start}, "for": {duration}, {action} }}"#))
    }

    fn is_enabled(&self, chaos: &Chaos, kind: FaultKind) -> bool {
        let disk = chaos
            .crash
            .as_on()
            .map(|crash| if self.chooses_disk_weights() { &CRASH_DISK_WEIGHTS } else { &crash.disk });
        match kind {
            Crash => disk.is_some_and(|disk| disk.kept > 0.0),
            PowerFailure => disk.is_some_and(|disk| disk.tail_lost > 0.0),
            Pause => chaos.pause.as_on().is_some(),
            Slow => chaos.slow.as_on().is_some(),
            Cut => chaos.cut.as_on().is_some(),
            Link => chaos.link.as_on().is_some(),
            LostDisk => {
                !self.lost_disk_expectations.is_empty()
                    || chaos.wipe.as_on().is_some()
                    || disk.is_some_and(|disk| disk.lost > 0.0)
            }
            Skew => chaos.skew.as_on().is_some(),
            MembershipChange => {
                chaos.join.as_on().is_some() && self.has_spares || chaos.leave.as_on().is_some() && self.may_shrink
            }
            DiskError => false,
        }
    }
}
