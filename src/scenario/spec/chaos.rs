//! Faults drawn from the seed (`docs/reference/chaos.md`).

use super::super::containers::Mechanism;
use super::super::decode::object;
use super::super::json::{Node, Origin, Value};
use super::super::names::Selector;
use super::super::numbers::Fraction;
use super::distribution::DistSpec;
use crate::kernel::time::Span;

object! {
    /// Random faults, drawn from the seed.
    pub struct Chaos {
        /// Faults may begin from this time. Default: `warmup`.
        from: Option<Span>,
        /// All faults are healed at this time. Default: `duration`.
        to: Option<Span>,
        /// The probability that a class occurs in a run at all.
        present: Fraction = 0.5,
        /// The most nodes that are crashed, paused or wiped at the same time. Faults beyond it are skipped.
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
    /// The classes of faults that are on by default, and the others.
    pub(crate) const USUAL: [&str; 5] = ["crash", "pause", "slow", "cut", "link"];
    pub(crate) const ON_REQUEST: [&str; 4] = ["skew", "wipe", "join", "leave"];

    /// The names of the classes that are on.
    pub(crate) fn classes_on(&self) -> Vec<&'static str> {
        let written = crate::scenario::decode::Decode::encode(self);
        let is_on =
            |name: &&str| if written[*name].is_null() { Chaos::USUAL.contains(name) } else { written[*name] != "off" };
        Chaos::USUAL.into_iter().chain(Chaos::ON_REQUEST).filter(is_on).collect()
    }

    /// A notice for a file that switches classes on which are on anyway: its author expects the others to be off.
    pub(crate) fn unnamed_classes(tree: &Node) -> Option<String> {
        let chaos = tree.get("chaos")?;
        Chaos::USUAL.iter().find(|class| is_switched_on_in_file(chaos, class))?;
        let unnamed: Vec<_> = Chaos::USUAL.into_iter().filter(|class| chaos.get(class).is_none()).collect();
        let named = [&Chaos::USUAL[..], &Chaos::ON_REQUEST]
            .concat()
            .into_iter()
            .filter(|class| is_switched_on_in_file(chaos, class));
        let named = named.map(|class| format!("{class:?}")).collect::<Vec<_>>().join(", ");
        // Whoever gives a class its fields may take them for a model of real failures.
        let has_fields =
            Chaos::USUAL.iter().any(|class| chaos.get(class).is_some_and(|node| matches!(node.value, Value::Map(_))));
        let (field, rates) = if has_fields {
            ("faults", ". For real rates of failure, use `failures` and `dynamo-sim nines`")
        } else {
            ("chaos", "")
        };
        if unnamed.is_empty() {
            return None;
        }
        Some(format!("also on by default: {}; \"{field}\": [{named}] draws no others{rates}", unnamed.join(", ")))
    }

    /// The classes of faults that are enabled.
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

fn is_switched_on_in_file(chaos: &Node, class: &str) -> bool {
    chaos.get(class).is_some_and(|node| {
        (node.as_text() == Some("on") || matches!(node.value, Value::Map(_)))
            && matches!(node.origin, Origin::File { .. })
    })
}

/// A class of faults: its name, the selector of its targets, and its durations by field name.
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
        /// Weights of what a crash does to the disk.
        disk: DiskWeights = {"kept": 1},
        /// The share of crashes that are clean shutdowns, which the process announces.
        announced: Fraction = 0,
    }
}

object! {
    /// Weights of what a crash leaves on disk.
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
        /// Weights of the shapes of a cut.
        shapes: ShapeWeights = {},
    }
}

object! {
    /// Weights of the shapes of a cut.
    pub struct ShapeWeights {
        /// One half is cut from the other.
        halves: f64 = 1,
        /// One node is cut from the rest.
        isolate: f64 = 1,
        /// Only one direction is cut.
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
        /// The nodes and clients that may be affected. Where clients stamp their writes, `"all"` includes them.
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
        /// The share of a node's data that is lost.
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
