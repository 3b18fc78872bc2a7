//! Classifies the axes of a sweep to determine which settings compete, and names the settings.

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::analysis::{WriteSpread, quorum_overrides, write_spreads};
use dynamo_sim_scenario::spec::{Axis, Spec};
use dynamo_sim_scenario::sweep::original_axis_name;
use dynamo_sim_scenario::{Loaded, build};

use super::load_axis::{LoadPoint, load_axis};
use super::quorum_guarantees::QuorumGuarantees;
use super::replication::{ClientLevels, Replication};

/// The name of the axis that `choose` adds to a scenario without any.
pub const CANDIDATES_AXIS: &str = "nrw";

/// The name of the axis that `fit` writes, and the label of its first point.
pub const FIT_AXIS: &str = "fit";
pub const BEST_FIT_LABEL: &str = "best";

/// Returns whether the `fit` command wrote this axis to list parameter sets that match the measurements equally well.
/// Like the load, these are conditions that the user cannot choose among.
pub fn is_fit_axis(axis: &Axis) -> bool {
    axis.name.0 == FIT_AXIS && axis.points.iter().flatten().any(|point| point.label == BEST_FIT_LABEL)
}

/// The fields that [`CANDIDATES_AXIS`] sets.
pub const QUORUM_PATHS: [&str; 3] = ["cluster.replication.n", "cluster.replication.r", "cluster.replication.w"];

/// What an axis varies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// N, R or W.
    Replication,
    /// The offered load. The operator cannot choose the load, so settings with different loads never compete.
    Load,
    /// Anything else.
    Other,
}

impl Role {
    /// Classifies an axis by the scenario fields that it sets.
    pub fn from_axis(axis: &Axis) -> Role {
        if axis.cases {
            Role::Other
        } else if paths(axis).any(is_replication_path) {
            Role::Replication
        } else if paths(axis).any(is_load_path) {
            Role::Load
        } else {
            Role::Other
        }
    }
}

/// Returns the paths of the fields that an axis sets.
fn paths(axis: &Axis) -> impl Iterator<Item = &str> {
    axis.path.as_deref().into_iter().chain(axis.points.iter().flatten().flat_map(|point| point.set.names()))
}

/// Facts about an axis, computed once. Computing them per setting would take time quadratic in the number of points.
#[derive(Clone, Debug)]
pub struct AxisInfo {
    name: String,
    role: Role,
    sets_only_quorums: bool,
    /// Whether the axis is a given condition, such as load, rather than something to choose.
    is_condition: bool,
    /// Whether the axis varies the faults, the network or the workload. Any design looks better in an easier test.
    varies_environment: bool,
    has_cases: bool,
}

impl AxisInfo {
    /// Classifies each axis.
    pub fn from_axes(axes: &[Axis]) -> Vec<AxisInfo> {
        axes.iter().map(axis_info).collect()
    }
}

fn axis_info(axis: &Axis) -> AxisInfo {
    AxisInfo {
        name: original_axis_name(&axis.name).into(),
        role: Role::from_axis(axis),
        sets_only_quorums: sets_only_quorums(axis) && !axis.cases,
        is_condition: Role::from_axis(axis) == Role::Load || is_fit_axis(axis),
        varies_environment: paths(axis).any(is_environment_path),
        has_cases: axis.cases,
    }
}

/// Returns `None` if there are no client groups, or if one never gives up.
fn longest_timeout_ms(spec: &Spec) -> Option<f64> {
    let mut longest = None;
    for group in &spec.clients {
        let timeout_ms = group.timeout.0?.as_ms() * (f64::from(group.retries) + 1.0);
        longest = Some(timeout_ms.max(longest.unwrap_or(0.0)));
    }
    longest
}

/// A setting, with the name, conditions and guarantees by which it is compared with other settings.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Contender {
    /// The name: `N=3 R=1 W=2`, and `axis=value` for other axes.
    pub name: String,
    /// The setting's values on the load axes, as `axis=value`.
    pub load: String,
    /// The axis values that two settings must share for one to dominate the other: the load, the workload, the
    /// faults, the network and, if any axis varies N, R or W, the values of all remaining axes.
    pub conditions: String,
    /// The guarantees of each client group.
    pub guarantees: Vec<QuorumGuarantees>,
    /// The spread of acknowledged writes if a policy places the replicas, and otherwise empty.
    pub policy_write_spreads: Vec<WriteSpread>,
    /// The longest time for which any client waits for one request, including its retries.
    pub timeout_ms: Option<f64>,
    /// The setting's position on the numeric load axis, if there is one.
    pub load_point: Option<LoadPoint>,
    /// The test case that the setting represents, if any axis has cases.
    pub case: Option<RequiredCase>,
}

/// Says which test case a setting is, and which candidate it tests. A candidate is a group of settings that differ only
/// in their test case, and it must pass all of them.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct RequiredCase {
    /// The setting's labels on the axes that have cases.
    pub label: String,
    /// The setting's values on the remaining axes, which identify the candidate.
    pub candidate_key: String,
    /// The candidate's name.
    pub name: String,
}

impl Contender {
    /// Creates the contender for the setting with these labels, one per axis.
    pub fn new(
        axes: &[AxisInfo],
        labels: &[String],
        replication: Replication,
        guarantees: Vec<QuorumGuarantees>,
    ) -> Contender {
        let [r, w] = replication.labels();
        Contender::with_quorum(axes, labels, [replication.n.to_string(), r, w], guarantees)
    }

    fn with_quorum(
        axes: &[AxisInfo],
        labels: &[String],
        [n, r, w]: [String; 3],
        guarantees: Vec<QuorumGuarantees>,
    ) -> Contender {
        let describe = |is_wanted: &dyn Fn(&AxisInfo) -> bool| {
            let values = axes.iter().zip(labels).filter(|(axis, _)| is_wanted(axis));
            values.map(|(axis, label)| format!("{}={label}", axis.name)).collect::<Vec<_>>().join(" ")
        };
        let quorum =
            if axes.iter().any(|axis| axis.sets_only_quorums) { format!("N={n} R={r} W={w}") } else { String::new() };
        let name = format!("{quorum} {}", describe(&|axis| !axis.sets_only_quorums)).trim().to_string();
        let candidate = format!("{quorum} {}", describe(&|axis| !axis.sets_only_quorums && !axis.has_cases));
        let cases = axes.iter().zip(labels).filter(|(axis, _)| axis.has_cases).map(|(_, label)| label.as_str());
        let case = if axes.iter().any(|axis| axis.has_cases) {
            Some(RequiredCase {
                label: cases.collect::<Vec<_>>().join(" "),
                candidate_key: describe(&|axis| !axis.has_cases),
                name: if candidate.trim().is_empty() { format!("N={n} R={r} W={w}") } else { candidate.trim().into() },
            })
        } else {
            None
        };
        let varies_replication = axes.iter().any(|axis| axis.role == Role::Replication);
        Contender {
            name: if name.is_empty() { format!("N={n} R={r} W={w}") } else { name },
            load: describe(&|axis| axis.is_condition),
            conditions: describe(&|axis| match axis.role {
                Role::Replication => false,
                Role::Load => true,
                Role::Other => varies_replication || axis.is_condition || axis.varies_environment,
            }),
            guarantees,
            policy_write_spreads: Vec::new(),
            timeout_ms: None,
            load_point: None,
            case,
        }
    }

    /// Builds a contender for each setting of a scenario.
    ///
    /// # Errors
    /// Fails if a setting passes validation but cannot be turned into a run configuration.
    pub fn for_all_settings(loaded: &Loaded, seed: u64) -> Result<Vec<Contender>, InputError> {
        let axes = &loaded.base.sweep.axes;
        let mut roles = AxisInfo::from_axes(axes);
        let load = load_axis(axes);
        // If all clients override the N, R or W that an axis sets, every point of the axis would get the same `N=… R=…
        // W=…` name. Name the settings by the axis and its value instead.
        for (index, path) in QUORUM_PATHS.into_iter().enumerate() {
            if let Some(axis) = axes.iter().position(|axis| axis.path.as_deref() == Some(path))
                && loaded.settings.iter().any(|setting| quorum_overrides(&setting.spec)[index].1)
            {
                roles[axis].name = path.into();
                roles[axis].sets_only_quorums = false;
            }
        }
        let is_choice = axes.iter().any(|axis| axis.name.0 == CANDIDATES_AXIS);
        let settings = loaded.settings.iter().map(|setting| {
            let config = build::run_config(&setting.spec, seed, &loaded.files)
                .map_err(|errors| InputError::new(errors.join("\n")))?
                .config;
            let labels: Vec<String> = setting.values.iter().map(|value| value.value.label()).collect();
            let quorum = if is_choice {
                recommended_labels(&setting.spec, &config)
            } else {
                ClientLevels::from_spec(&setting.spec).labels()
            };
            let spreads = write_spreads(&setting.spec, &mut std::iter::once_with(|| config.layout()));
            let mut guarantees = QuorumGuarantees::for_client_groups(&config);
            for (guarantees, group) in guarantees.iter_mut().zip(&setting.spec.clients) {
                guarantees.apply_write_spreads(&spreads, &group.name);
            }
            let mut contender = Contender::with_quorum(&roles, &labels, quorum, guarantees);
            contender.timeout_ms = longest_timeout_ms(&setting.spec);
            if setting.spec.cluster.placement.replicas_policy.is_some() {
                contender.policy_write_spreads = spreads;
            }
            Ok(Contender { load_point: load.and_then(|load| LoadPoint::from_labels(axes, &labels, load)), ..contender })
        });
        settings.collect()
    }

    /// Describes the first guarantee in which this setting is weaker than `other`, if any.
    pub(crate) fn first_weakness(&self, other: &Contender) -> Option<&'static str> {
        self.guarantees.iter().zip(&other.guarantees).find_map(|(guarantees, other)| guarantees.first_weakness(*other))
    }

    /// Returns the largest N of any client group, and the sum of R + W over all groups.
    pub fn cost(&self) -> (u32, u32) {
        let costs = self.guarantees.iter().map(|guarantees| guarantees.cost());
        costs.fold((0, 0), |(replicas, responses), cost| (replicas.max(cost.0), responses + cost.1))
    }
}

/// Returns the cluster's N, R and W as `choose` recommends them. A value that all clients override is shown as `own`,
/// because it was never tested.
fn recommended_labels(spec: &Spec, config: &RunConfig) -> [String; 3] {
    let replication = Replication::cluster_defaults(spec, config);
    let [r, w] = replication.labels();
    let mut quorum = [replication.n.to_string(), r, w];
    let unused = quorum.iter_mut().zip(quorum_overrides(spec)).filter(|(_, (_, is_unused))| *is_unused);
    for (label, _) in unused {
        *label = "own".into();
    }
    quorum
}

/// Returns whether the axis sets only N, R and W and can be labelled by them. Labels that the user wrote are kept.
fn sets_only_quorums(axis: &Axis) -> bool {
    let mut set = axis.points.iter().flatten().flat_map(|point| point.set.names());
    match &axis.path {
        Some(path) => QUORUM_PATHS.contains(&path.as_str()),
        None => axis.name.0 == CANDIDATES_AXIS && set.all(|path| QUORUM_PATHS.contains(&path)),
    }
}

fn is_replication_path(path: &str) -> bool {
    let parts: Vec<&str> = path.split('.').collect();
    matches!(parts[..], [.., "replication"] | [.., "replication", "n" | "r" | "w"] | ["clients", _, "n" | "r" | "w"])
}

fn is_environment_path(path: &str) -> bool {
    let parts: Vec<&str> = path.split('.').collect();
    matches!(
        parts[..],
        ["script" | "chaos" | "failures" | "network", ..] | ["clients", _, "mix" | "keys" | "value_size", ..]
    )
}

fn is_load_path(path: &str) -> bool {
    let parts: Vec<&str> = path.split('.').collect();
    matches!(parts[..], ["clients", _, "arrival" | "count" | "operations" | "fan_out", ..])
}
