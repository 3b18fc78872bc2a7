//! The frequency, length and severity of faults that a seed draws around their defaults, for the fields of `chaos` that
//! the user leaves unset.

use super::Swarm;
use super::draws::Draws;
use crate::kernel::time::Span;
use crate::scenario::decode::Decode;
use crate::scenario::json::Node;
use crate::scenario::spec::{Chaos, DiskWeights, DistSpec, Fraction, Mechanism, ShapeWeights};

/// Half of the crashes are power failures. A process that dies loses no write that the operating system has, so such
/// crashes alone would pass a store that never flushes.
pub(crate) const CRASHES: DiskWeights = DiskWeights { kept: 1.0, tail_lost: 1.0, lost: 0.0 };

/// The drawn value of one field. It can be written into a file, or set in a scenario that is decoded already.
pub(super) enum Drawn {
    /// With the name of its class.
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
    /// `draws` has what the built-in profile has drawn before.
    pub(super) fn draw_chaos(&self, draws: &Draws, chaos: &Chaos) -> Vec<Drawn> {
        // If the run is too short for the default rates, its faults come sooner and are shorter.
        let chaos_for = draws.chaos_for.as_ms();
        let every = (chaos_for / 3.0).min(10_000.0);
        let lasts = (chaos_for / 10.0).min(3_000.0);
        let percent = |field, least, most| Fraction(draws.between(field, least, most) as f64 / 100.0);
        let mut all = Vec::new();
        for (class, is_on) in classes(chaos) {
            if !draws.get::<Mechanism<Node>>(&format!("chaos.{class}")).map_or(is_on, |drawn| drawn != Mechanism::Off) {
                continue;
            }
            all.push(Drawn::Every(class, draws.around(&format!("{class}.every"), every)));
            if !matches!(class, "wipe" | "join" | "leave") {
                all.push(Drawn::For(class, draws.around(&format!("{class}.for"), lasts)));
            }
            match class {
                "crash" if self.draws_disks() => all.push(Drawn::Disks),
                "slow" => all.extend([
                    Drawn::SlowStorage(draws.between("slow.storage", 2, 30)),
                    Drawn::SlowNetwork(draws.between("slow.network", 2, 30)),
                ]),
                "link" => all.extend([
                    Drawn::Loss(percent("link.loss", 1, 30)),
                    Drawn::Duplicate(percent("link.duplicate", 0, 10)),
                ]),
                "cut" => all.push(Drawn::Shapes(shapes(draws))),
                _ => {}
            }
        }
        all.push(Drawn::DownAtOnce(draws.between("down_at_once", 1, 2)));
        all.retain(|drawn| {
            let path = drawn.path();
            !draws.drawn.iter().any(|(earlier, _)| *earlier == path) && !self.is_set(&path) && !self.draft.says(&path)
        });
        all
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
            Drawn::Loss(share) | Drawn::Duplicate(share) => share.encode_node(),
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
            Drawn::Loss(share) => set!(link.loss = *share),
            Drawn::Duplicate(share) => set!(link.duplicate = *share),
            Drawn::Shapes(weights) => set!(cut.shapes = weights.clone()),
            Drawn::DownAtOnce(nodes) => chaos.down_at_once = *nodes as u32,
        }
    }
}

/// The classes of faults, and whether a scenario has them.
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

/// Weights of the shapes of cuts, at least one of them above 0.
fn shapes(draws: &Draws) -> ShapeWeights {
    let weight = |shape: &str| [0.0, 1.0, 3.0][draws.stream(&format!("cut.{shape}")).below(3) as usize];
    let [halves, isolate, one_way, bridge, majorities_ring] =
        ["halves", "isolate", "one_way", "bridge", "majorities_ring"].map(weight);
    let is_none = halves + isolate + one_way + bridge + majorities_ring == 0.0;
    ShapeWeights { halves: if is_none { 1.0 } else { halves }, isolate, one_way, bridge, majorities_ring }
}
