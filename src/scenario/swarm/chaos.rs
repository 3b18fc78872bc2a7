//! Samples the frequency, length and severity of faults around their defaults, for the fields of `chaos` that the user
//! leaves unset.

use super::Swarm;
use super::draws::Draws;
use crate::kernel::time::Span;
use crate::scenario::decode::Decode;
use crate::scenario::json::Node;
use crate::scenario::spec::{Chaos, DiskWeights, DistSpec, Fraction, Mechanism, ShapeWeights};

/// Disk weights that make half of the crashes power failures. A process crash loses no write that has reached the
/// operating system, so a store that never flushes would pass a check with only such crashes.
pub(crate) const CRASHES: DiskWeights = DiskWeights { kept: 1.0, tail_lost: 1.0, lost: 0.0 };

/// The sampled value of one `chaos` field. It can be written into a file or applied to an already decoded scenario.
pub(super) enum Drawn {
    /// The interval between faults of the named class.
    Every(&'static str, DistSpec<Span>),
    For(&'static str, DistSpec<Span>),
    Disks,
    SlowStorage(u64),
    SlowNetwork(u64),
    Loss(Fraction),
    Duplicate(Fraction),
    Shapes(ShapeWeights),
    DownAtOnce(u64),
}

impl Swarm<'_> {
    /// Samples the unset fields of `chaos`. `sampler` holds the values that the built-in profile has already sampled.
    pub(super) fn draw_chaos(&self, sampler: &Draws, chaos: &Chaos) -> Vec<Drawn> {
        // If the run is too short for the default rates, its faults come sooner and are shorter.
        let chaos_ms = sampler.chaos_for.as_ms();
        let mean_interval = (chaos_ms / 3.0).min(10_000.0);
        let mean_length = (chaos_ms / 10.0).min(3_000.0);
        let percent = |field, min, max| Fraction(sampler.between(field, min, max) as f64 / 100.0);
        let mut values = Vec::new();
        for (class, is_on) in classes(chaos) {
            if !sampler.get::<Mechanism<Node>>(&format!("chaos.{class}")).map_or(is_on, |value| value != Mechanism::Off)
            {
                continue;
            }
            values.push(Drawn::Every(class, sampler.around(&format!("{class}.every"), mean_interval)));
            if !matches!(class, "wipe" | "join" | "leave") {
                values.push(Drawn::For(class, sampler.around(&format!("{class}.for"), mean_length)));
            }
            match class {
                "crash" if self.draws_disks() => values.push(Drawn::Disks),
                "slow" => values.extend([
                    Drawn::SlowStorage(sampler.between("slow.storage", 2, 30)),
                    Drawn::SlowNetwork(sampler.between("slow.network", 2, 30)),
                ]),
                "link" => values.extend([
                    Drawn::Loss(percent("link.loss", 1, 30)),
                    Drawn::Duplicate(percent("link.duplicate", 0, 10)),
                ]),
                "cut" => values.push(Drawn::Shapes(shapes(sampler))),
                _ => {}
            }
        }
        values.push(Drawn::DownAtOnce(sampler.between("down_at_once", 1, 2)));
        values.retain(|value| {
            let path = value.path();
            !sampler.drawn.iter().any(|(earlier, _)| *earlier == path) && !self.is_set(&path) && !self.draft.says(&path)
        });
        values
    }
}

impl Drawn {
    pub fn path(&self) -> String {
        match self {
            Drawn::Every(class, _) => format!("chaos.{class}.every"),
            Drawn::For(class, _) => format!("chaos.{class}.for"),
            Drawn::Disks => "chaos.crash.disk".into(),
            Drawn::SlowStorage(_) => "chaos.slow.storage".into(),
            Drawn::SlowNetwork(_) => "chaos.slow.network".into(),
            Drawn::Loss(_) => "chaos.link.loss".into(),
            Drawn::Duplicate(_) => "chaos.link.duplicate".into(),
            Drawn::Shapes(_) => "chaos.cut.shapes".into(),
            Drawn::DownAtOnce(_) => "chaos.down_at_once".into(),
        }
    }

    pub fn encode(&self) -> Node {
        match self {
            Drawn::Every(_, time) | Drawn::For(_, time) => time.encode_node(),
            Drawn::Disks => CRASHES.encode_node(),
            Drawn::SlowStorage(number) | Drawn::SlowNetwork(number) | Drawn::DownAtOnce(number) => number.encode_node(),
            Drawn::Loss(fraction) | Drawn::Duplicate(fraction) => fraction.encode_node(),
            Drawn::Shapes(weights) => weights.encode_node(),
        }
    }

    pub fn apply(&self, chaos: &mut Chaos) {
        macro_rules! set {
            ($class:ident.$field:ident = $value:expr) => {
                if let Mechanism::On(class) = &mut chaos.$class {
                    class.$field = $value;
                }
            };
        }
        macro_rules! set_time {
            ($field:ident of $name:ident = $time:ident; $($class:ident)+) => {{
                $( if *$name == stringify!($class) {
                    set!($class.$field = $time.clone());
                } )+
            }};
        }
        match self {
            Drawn::Every(name, time) => set_time!(every of name = time; crash pause slow cut link skew wipe join leave),
            Drawn::For(name, time) => set_time!(for_ of name = time; crash pause slow cut link skew),
            Drawn::Disks => set!(crash.disk = CRASHES),
            Drawn::SlowStorage(factor) => set!(slow.storage = *factor as f64),
            Drawn::SlowNetwork(factor) => set!(slow.network = *factor as f64),
            Drawn::Loss(fraction) => set!(link.loss = *fraction),
            Drawn::Duplicate(fraction) => set!(link.duplicate = *fraction),
            Drawn::Shapes(weights) => set!(cut.shapes = weights.clone()),
            Drawn::DownAtOnce(nodes) => chaos.down_at_once = *nodes as u32,
        }
    }
}

/// Returns each fault class and whether the scenario enables it.
fn classes(chaos: &Chaos) -> [(&'static str, bool); 9] {
    [
        ("crash", chaos.crash.as_on().is_some()),
        ("pause", chaos.pause.as_on().is_some()),
        ("slow", chaos.slow.as_on().is_some()),
        ("cut", chaos.cut.as_on().is_some()),
        ("link", chaos.link.as_on().is_some()),
        ("skew", chaos.skew.as_on().is_some()),
        ("wipe", chaos.wipe.as_on().is_some()),
        ("join", chaos.join.as_on().is_some()),
        ("leave", chaos.leave.as_on().is_some()),
    ]
}

/// Samples the weights of the partition shapes. At least one weight is positive.
fn shapes(sampler: &Draws) -> ShapeWeights {
    let weight = |shape: &str| [0.0, 1.0, 3.0][sampler.stream(&format!("cut.{shape}")).below(3) as usize];
    let [halves, isolate, one_way, bridge, majorities_ring] =
        ["halves", "isolate", "one_way", "bridge", "majorities_ring"].map(weight);
    let all_zero = halves + isolate + one_way + bridge + majorities_ring == 0.0;
    ShapeWeights { halves: if all_zero { 1.0 } else { halves }, isolate, one_way, bridge, majorities_ring }
}
