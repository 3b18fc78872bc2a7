//! Samples the frequency, length and severity of faults around their defaults, for the fields of `chaos` that the user
//! leaves unset.

use dynamo_sim_core::kernel::Span;

use super::Swarm;
use super::sampler::FieldSampler;
use crate::Draft;
use crate::decode::Decode;
use crate::spec::{Chaos, DiskWeights, DistSpec, FaultSearch, Fraction, Mechanism, ShapeWeights, Spec};
use crate::syntax::json::Node;

/// Disk weights that make half of the crashes power failures, which lose unflushed writes. A mere process crash loses
/// no write that has reached the operating system, so without power failures a store that never flushes would pass.
pub const CRASH_DISK_WEIGHTS: DiskWeights = DiskWeights { kept: 1.0, tail_lost: 1.0, lost: 0.0 };

/// The sampled value of one `chaos` field. It can be written into a file or applied to an already decoded scenario.
pub(super) enum ChaosValue {
    /// The interval between faults of the named class.
    Interval(&'static str, DistSpec<Span>),
    Duration(&'static str, DistSpec<Span>),
    DiskWeights,
    SlowStorage(u64),
    SlowNetwork(u64),
    Loss(Fraction),
    Duplicate(Fraction),
    Shapes(ShapeWeights),
    DownAtOnce(u64),
}

/// Returns the fields of `chaos` that the user has set in any setting, and that a search must therefore follow.
pub(super) fn fixed_fields(draft: &Draft<'_>, is_built_in: bool, sweeps_chaos: bool) -> Vec<String> {
    let mut fields: Vec<(String, bool)> = FaultSearch::fields().into_iter().map(|field| (field, false)).collect();
    let mut mark_given = |draft: &Draft<'_>| {
        for (field, is_fixed) in &mut fields {
            *is_fixed |= draft.says(&format!("chaos.{field}"));
        }
    };
    mark_given(draft);
    if sweeps_chaos {
        draft.combinations().for_each(|(_, setting)| mark_given(&setting));
    }
    // The built-in profile chooses the classes of each run itself.
    fields.retain(|(field, is_fixed)| *is_fixed || is_built_in && field == FaultSearch::PRESENT);
    fields.into_iter().map(|(field, _)| field).collect()
}

pub(super) fn has_wipes(spec: &Spec) -> bool {
    spec.chaos.as_ref().is_some_and(|chaos| chaos.wipe.as_on().is_some())
}

/// Returns whether the user has set the rate or the targets of wipes in any setting.
pub(super) fn specifies_wipes(draft: &Draft<'_>, sweeps_chaos: bool) -> bool {
    let is_given = |draft: &Draft<'_>| draft.says("chaos.wipe.every") || draft.says("chaos.wipe.among");
    is_given(draft) || sweeps_chaos && draft.combinations().any(|(_, setting)| is_given(&setting))
}

impl Swarm<'_> {
    /// Samples the unset fields of `chaos`. `sampler` holds the values that the built-in profile has already sampled.
    pub(super) fn sample_chaos(&self, sampler: &FieldSampler, chaos: &Chaos) -> Vec<ChaosValue> {
        let mut values = self.sample_all_fields(sampler, chaos);
        values.retain(|value| {
            let path = value.path();
            let is_left_alone = matches!(value, ChaosValue::DiskWeights) && !self.chooses_disk_weights();
            !is_left_alone && !sampler.values.iter().any(|(earlier, _)| *earlier == path) && !self.is_given(&path)
        });
        values
    }

    /// Samples every field that `check` chooses for the enabled classes, including those that the user has set.
    pub(super) fn sample_all_fields(&self, sampler: &FieldSampler, chaos: &Chaos) -> Vec<ChaosValue> {
        // If the run is too short for the default rates, its faults come sooner and are shorter.
        let chaos_ms = sampler.chaos_duration.as_ms();
        let mean_interval = (chaos_ms / 3.0).min(10_000.0);
        let mean_length = (chaos_ms / 10.0).min(3_000.0);
        let percent = |field, min, max| Fraction(sampler.int_in_range(field, min, max) as f64 / 100.0);
        let max_loss = if self.search.is_some() { 90 } else { 30 };
        let mut values = Vec::new();
        for (class, is_on) in fault_classes(chaos) {
            if !sampler.get::<Mechanism<Node>>(&format!("chaos.{class}")).map_or(is_on, |value| value != Mechanism::Off)
            {
                continue;
            }
            values.push(ChaosValue::Interval(
                class,
                sampler.exponential_around(&format!("{class}.every"), mean_interval),
            ));
            if !matches!(class, "wipe" | "join" | "leave") {
                values.push(ChaosValue::Duration(
                    class,
                    sampler.exponential_around(&format!("{class}.for"), mean_length),
                ));
            }
            match class {
                "crash" => values.push(ChaosValue::DiskWeights),
                "slow" => values.extend([
                    ChaosValue::SlowStorage(sampler.int_in_range("slow.storage", 2, 30)),
                    ChaosValue::SlowNetwork(sampler.int_in_range("slow.network", 2, 30)),
                ]),
                "link" => values.extend([
                    ChaosValue::Loss(percent("link.loss", 1, max_loss)),
                    ChaosValue::Duplicate(percent("link.duplicate", 0, 10)),
                ]),
                "cut" => values.push(ChaosValue::Shapes(sample_cut_shapes(sampler))),
                _ => {}
            }
        }
        // Episodes choose for themselves whether one node is down or two.
        let min_down = if self.search.is_some() { 2 } else { 1 };
        values.push(ChaosValue::DownAtOnce(sampler.int_in_range("down_at_once", min_down, 2)));
        values
    }
}

impl ChaosValue {
    pub(super) fn path(&self) -> String {
        match self {
            ChaosValue::Interval(class, _) => format!("chaos.{class}.every"),
            ChaosValue::Duration(class, _) => format!("chaos.{class}.for"),
            ChaosValue::DiskWeights => "chaos.crash.disk".into(),
            ChaosValue::SlowStorage(_) => "chaos.slow.storage".into(),
            ChaosValue::SlowNetwork(_) => "chaos.slow.network".into(),
            ChaosValue::Loss(_) => "chaos.link.loss".into(),
            ChaosValue::Duplicate(_) => "chaos.link.duplicate".into(),
            ChaosValue::Shapes(_) => "chaos.cut.shapes".into(),
            ChaosValue::DownAtOnce(_) => "chaos.down_at_once".into(),
        }
    }

    pub(super) fn encode(&self) -> Node {
        match self {
            ChaosValue::Interval(_, time) | ChaosValue::Duration(_, time) => time.encode_node(),
            ChaosValue::DiskWeights => CRASH_DISK_WEIGHTS.encode_node(),
            ChaosValue::SlowStorage(number) | ChaosValue::SlowNetwork(number) | ChaosValue::DownAtOnce(number) => {
                number.encode_node()
            }
            ChaosValue::Loss(fraction) | ChaosValue::Duplicate(fraction) => fraction.encode_node(),
            ChaosValue::Shapes(weights) => weights.encode_node(),
        }
    }

    pub(super) fn apply(&self, chaos: &mut Chaos) {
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
            ChaosValue::Interval(name, time) => {
                set_time!(every of name = time; crash pause slow cut link skew wipe join leave)
            }
            ChaosValue::Duration(name, time) => set_time!(for_ of name = time; crash pause slow cut link skew),
            ChaosValue::DiskWeights => set!(crash.disk = CRASH_DISK_WEIGHTS),
            ChaosValue::SlowStorage(factor) => set!(slow.storage = *factor as f64),
            ChaosValue::SlowNetwork(factor) => set!(slow.network = *factor as f64),
            ChaosValue::Loss(fraction) => set!(link.loss = *fraction),
            ChaosValue::Duplicate(fraction) => set!(link.duplicate = *fraction),
            ChaosValue::Shapes(weights) => set!(cut.shapes = weights.clone()),
            ChaosValue::DownAtOnce(nodes) => chaos.down_at_once = *nodes as u32,
        }
    }
}

/// Returns each fault class and whether the scenario enables it.
fn fault_classes(chaos: &Chaos) -> [(&'static str, bool); 9] {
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

/// Samples a weight for each shape of network partition. At least one weight is positive.
fn sample_cut_shapes(sampler: &FieldSampler) -> ShapeWeights {
    let weight = |shape: &str| [0.0, 1.0, 3.0][sampler.stream(&format!("cut.{shape}")).below(3) as usize];
    let [halves, isolate, one_way, bridge, majorities_ring] =
        ["halves", "isolate", "one_way", "bridge", "majorities_ring"].map(weight);
    let all_zero = halves + isolate + one_way + bridge + majorities_ring == 0.0;
    ShapeWeights { halves: if all_zero { 1.0 } else { halves }, isolate, one_way, bridge, majorities_ring }
}
