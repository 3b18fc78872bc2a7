//! The `chaos` section: random faults generated from the seed (see `docs/reference/chaos.md`).

use dynamo_sim_core::cluster::Class;
use dynamo_sim_core::kernel::Span;

use super::super::decode::{object, words};
use super::distribution::DistSpec;
use crate::errors::Errors;
use crate::syntax::json::{Node, Origin, Value};
use crate::values::containers::{Mechanism, OneOrMany};
use crate::values::names::Selector;
use crate::values::numbers::Fraction;

object! {
    /// Random faults, generated from the seed.
    pub struct Chaos {
        /// Faults may begin from this time. Default: `warmup`.
        from: Option<Span>,
        /// All faults are healed at this time. Default: `duration`.
        to: Option<Span>,
        /// The probability that a fault class occurs in a run at all.
        present: Fraction = 0.5,
        /// The maximum number of nodes that are crashed, paused or wiped at the same time. Faults that exceed it are
        /// skipped.
        down_at_once: u32 = 1,
        /// Crashes and restarts.
        crash: Mechanism<ChaosCrash> = {},
        /// Paused processes.
        pause: Mechanism<ChaosPause> = {},
        /// Slow nodes.
        slow: Mechanism<ChaosSlow> = {},
        /// Network partitions.
        cut: Mechanism<ChaosCut> = {},
        /// Degraded links.
        link: Mechanism<ChaosLink> = {},
        /// Clock offsets.
        skew: Mechanism<ChaosSkew> = "off",
        /// Data loss.
        wipe: Mechanism<ChaosWipe> = "off",
        /// Nodes join.
        join: Mechanism<ChaosAdmin> = "off",
        /// Members leave.
        leave: Mechanism<ChaosAdmin> = "off",
    }
}

impl Chaos {
    /// The fault classes that are enabled by default. All others are in `OPT_IN_CLASSES`.
    pub(crate) const DEFAULT_CLASSES: [&str; 5] = ["crash", "pause", "slow", "cut", "link"];
    pub(crate) const OPT_IN_CLASSES: [&str; 4] = ["skew", "wipe", "join", "leave"];

    /// Returns the names of the enabled fault classes.
    pub fn enabled_class_names(&self) -> Vec<&'static str> {
        let json = crate::decode::Decode::encode(self);
        let is_on = |name: &&str| {
            if json[*name].is_null() { Chaos::DEFAULT_CLASSES.contains(name) } else { json[*name] != "off" }
        };
        Chaos::DEFAULT_CLASSES.into_iter().chain(Chaos::OPT_IN_CLASSES).filter(is_on).collect()
    }

    /// Returns a notice listing the default classes that a file does not mention, if it explicitly enables another
    /// default class. Its author probably expects the unmentioned classes to be off.
    pub(crate) fn implicit_classes_notice(tree: &Node) -> Option<String> {
        let chaos = tree.get("chaos")?;
        Chaos::DEFAULT_CLASSES.iter().find(|class| is_enabled_in_file(chaos, class))?;
        let implicit: Vec<_> = Chaos::DEFAULT_CLASSES.into_iter().filter(|class| chaos.get(class).is_none()).collect();
        let explicit = [&Chaos::DEFAULT_CLASSES[..], &Chaos::OPT_IN_CLASSES]
            .concat()
            .into_iter()
            .filter(|class| is_enabled_in_file(chaos, class));
        let explicit = explicit.map(|class| format!("{class:?}")).collect::<Vec<_>>().join(", ");
        // A user who configures the fields of a class may mistake them for a model of real failures.
        let has_fields = Chaos::DEFAULT_CLASSES
            .iter()
            .any(|class| chaos.get(class).is_some_and(|node| matches!(node.value, Value::Map(_))));
        let (field, rates_hint) = if has_fields {
            ("faults", ". To model real failure rates, use `failures` and `dynamo-sim nines`")
        } else {
            ("chaos", "")
        };
        if implicit.is_empty() {
            return None;
        }
        Some(format!(
            "these fault classes are also enabled by default: {}; use \"{field}\": [{explicit}] to disable \
             them{rates_hint}",
            implicit.join(", ")
        ))
    }

    /// Returns the enabled fault classes.
    pub fn classes(&self) -> Vec<ChaosClass<'_>> {
        let mut classes = Vec::new();
        macro_rules! class {
            ($($name:ident: $($field:ident $json:literal),+;)+) => { $(
                if let Mechanism::On(class) = &self.$name {
                    classes.push((stringify!($name), &class.among, vec![$( ($json, &class.$field) ),+]));
                }
            )+ };
        }
        class! {
            crash: every "every", for_ "for";
            pause: every "every", for_ "for";
            slow: every "every", for_ "for";
            cut: every "every", for_ "for";
            link: every "every", for_ "for";
            skew: every "every", for_ "for", by "by";
            wipe: every "every";
            join: every "every";
            leave: every "every";
        }
        classes
    }
}

fn is_enabled_in_file(chaos: &Node, class: &str) -> bool {
    chaos.get(class).is_some_and(|node| {
        (node.as_text() == Some("on") || matches!(node.value, Value::Map(_)))
            && matches!(node.origin, Origin::File { .. })
    })
}

/// A fault class: its name, the selector of its targets, and its duration distributions by field name.
pub type ChaosClass<'a> = (&'static str, &'a Selector, Vec<(&'static str, &'a DistSpec<Span>)>);

object! {
    /// Random crashes and restarts.
    pub struct ChaosCrash {
        /// The time from one fault to the next.
        every: DistSpec<Span> = {"exponential": {"mean": "10s"}},
        /// How long a fault lasts.
        for_ "for": DistSpec<Span> = {"exponential": {"mean": "3s"}},
        /// The nodes that may be affected.
        among: Selector = "all",
        /// Relative weights of the effects of a crash on the disk.
        disk: DiskWeights = {"kept": 1},
        /// The fraction of crashes that are clean shutdowns, which the process announces.
        announced: Fraction = 0,
        /// What one crash takes down, or a list of equally likely choices. A rack, region or cluster may exceed
        /// `down_at_once`.
        scope: OneOrMany<CrashScope> = "node",
    }
}

words! {
    /// What one random crash takes down.
    pub enum CrashScope {
        /// One node.
        Node = "node",
        /// All nodes of a rack.
        Rack = "rack",
        /// All nodes of a region.
        Region = "region",
        /// All nodes.
        Cluster = "cluster",
    }
}

object! {
    /// Relative weights of the effects of a crash on the disk.
    pub struct DiskWeights {
        /// Everything is kept.
        kept: f64 = 0,
        /// Unflushed writes are lost.
        tail_lost: f64 = 0,
        /// Everything is lost.
        lost: f64 = 0,
    }
}

object! {
    /// Random process pauses.
    pub struct ChaosPause {
        /// The time from one fault to the next.
        every: DistSpec<Span> = {"exponential": {"mean": "10s"}},
        /// How long a fault lasts.
        for_ "for": DistSpec<Span> = {"exponential": {"mean": "3s"}},
        /// The nodes that may be affected.
        among: Selector = "all",
    }
}

object! {
    /// Random slowdowns of nodes.
    pub struct ChaosSlow {
        /// The time from one fault to the next.
        every: DistSpec<Span> = {"exponential": {"mean": "10s"}},
        /// How long a fault lasts.
        for_ "for": DistSpec<Span> = {"exponential": {"mean": "3s"}},
        /// The nodes that may be affected.
        among: Selector = "all",
        /// Multiplies service times.
        storage: f64 = 10,
        /// Multiplies message delays.
        network: f64 = 10,
    }
}

object! {
    /// Random network partitions.
    pub struct ChaosCut {
        /// The time from one fault to the next.
        every: DistSpec<Span> = {"exponential": {"mean": "10s"}},
        /// How long a fault lasts.
        for_ "for": DistSpec<Span> = {"exponential": {"mean": "3s"}},
        /// The nodes that may be affected.
        among: Selector = "all",
        /// Relative weights of the shapes of a network partition.
        shapes: ShapeWeights = {},
    }
}

object! {
    /// Relative weights of the shapes of a network partition.
    pub struct ShapeWeights {
        /// The nodes are split into two halves.
        halves: f64 = 1,
        /// One node is isolated from the rest.
        isolate: f64 = 1,
        /// Only one direction is blocked.
        one_way: f64 = 1,
        /// Two halves, and one node that reaches both.
        bridge: f64 = 1,
        /// Every node reaches a majority, and no two reach the same one.
        majorities_ring: f64 = 1,
    }
}

object! {
    /// Random message loss, duplication and delay.
    pub struct ChaosLink {
        /// The time from one fault to the next.
        every: DistSpec<Span> = {"exponential": {"mean": "10s"}},
        /// How long a fault lasts.
        for_ "for": DistSpec<Span> = {"exponential": {"mean": "3s"}},
        /// The nodes that may be affected.
        among: Selector = "all",
        /// The probability that a message is lost.
        loss: Fraction = 0.05,
        /// The probability that a message arrives twice.
        duplicate: Fraction = 0.02,
        /// Multiplies delays.
        slower: Option<f64>,
        /// Added to delays.
        extra: Option<DistSpec<Span>>,
    }
}

object! {
    /// Random clock offsets.
    pub struct ChaosSkew {
        /// The time from one fault to the next.
        every: DistSpec<Span> = {"exponential": {"mean": "10s"}},
        /// How long a fault lasts.
        for_ "for": DistSpec<Span> = {"exponential": {"mean": "3s"}},
        /// The nodes and clients that may be affected. If clients timestamp their writes, `"all"` includes them.
        among: Selector = "all",
        /// The offset, ahead or behind.
        by: DistSpec<Span> = {"exponential": {"mean": "100ms"}},
    }
}

object! {
    /// Random data loss.
    pub struct ChaosWipe {
        /// The time from one fault to the next.
        every: DistSpec<Span> = {"exponential": {"mean": "10s"}},
        /// The nodes that may be affected.
        among: Selector = "all",
        /// The fraction of a node's data that is lost.
        fraction: Fraction = 1,
    }
}

object! {
    /// Random joins or leaves.
    pub struct ChaosAdmin {
        /// The time from one fault to the next.
        every: DistSpec<Span> = {"exponential": {"mean": "10s"}},
        /// The nodes that may be affected.
        among: Selector = "all",
    }
}

object! {
    /// Lets the faults of `chaos` come in episodes, and follow racks and regions.
    pub struct FaultSearch {
        /// The fields of `chaos` that the search must follow exactly, such as `"present"` or `"crash.every"`.
        fixed: Vec<String> = [],
        /// Whether some partitions separate a region's nodes from the other nodes and from all client groups.
        cuts_off_clients: bool = false,
        /// Whether all wipes of a run hit one member, which the seed chooses, instead of those in `chaos.wipe.among`.
        wipes_one_node: bool = false,
    }
    check check_fixed_fields;
}

impl FaultSearch {
    pub(crate) const PRESENT: &str = "present";
    pub(crate) const DISKS: &str = "crash.disk";
    pub(crate) const SHAPES: &str = "cut.shapes";

    pub(crate) fn rate_field(class: Class) -> String {
        format!("{}.every", class.name())
    }

    pub(crate) fn duration_field(class: Class) -> String {
        format!("{}.for", class.name())
    }

    /// Returns the fields of `chaos` from which a search departs unless they are fixed.
    pub fn fields() -> Vec<String> {
        let others = [FaultSearch::PRESENT, FaultSearch::DISKS, FaultSearch::SHAPES].map(String::from);
        let durations = Class::ALL.into_iter().filter(|class| class.has_duration()).map(FaultSearch::duration_field);
        others.into_iter().chain(Class::ALL.map(FaultSearch::rate_field)).chain(durations).collect()
    }

    pub fn fixes(&self, field: &str) -> bool {
        self.fixed.iter().any(|fixed| fixed == field)
    }
}

fn check_fixed_fields(search: &FaultSearch, node: &Node, cx: &mut Errors) {
    let fields = FaultSearch::fields();
    if let Some(unknown) = search.fixed.iter().find(|field| !fields.contains(field)) {
        cx.error(&node.origin, format!("`fixed` cannot list {unknown:?}; use any of {}", fields.join(", ")));
    }
}
