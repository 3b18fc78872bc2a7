//! The faults that executions may have: the kinds that `chaos` enables, at the nodes that it selects.

use dynamo_sim_core::kernel::NodeId;
use dynamo_sim_core::protocol::DiskFate;
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::generate::FaultKind;
use dynamo_sim_scenario::spec::{Chaos, ClientGroup, Select, Selector, Spec};

/// A bit set of fault kinds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct FaultKindSet(u32);

impl FaultKindSet {
    /// An extra bit for a wipe, in which a node loses its disk but keeps running. It is needed because
    /// [`FaultKind::LostDisk`] in a node's set means a crash that loses the disk.
    const WIPE: FaultKindSet = FaultKindSet(1 << FaultKind::ALL.len());

    pub const fn single(kind: FaultKind) -> FaultKindSet {
        FaultKindSet(1 << kind as u32)
    }

    pub const fn contains(self, kind: FaultKind) -> bool {
        self.0 >> kind as u32 & 1 == 1
    }

    pub const fn union(self, other: FaultKindSet) -> FaultKindSet {
        FaultKindSet(self.0 | other.0)
    }

    pub(super) const fn has_wipe(self) -> bool {
        self.0 & FaultKindSet::WIPE.0 != 0
    }

    pub(super) const fn has_crash(self, disk: DiskFate) -> bool {
        self.contains(match disk {
            DiskFate::Kept => FaultKind::Crash,
            DiskFate::TailLost => FaultKind::PowerFailure,
            DiskFate::Lost => FaultKind::LostDisk,
        })
    }
}

/// The fault kinds allowed at each node.
#[derive(Clone, Debug)]
pub(super) struct AllowedFaults {
    by_node: Vec<FaultKindSet>,
    /// All allowed kinds, including those that affect only clients.
    pub all_kinds: FaultKindSet,
    /// The groups whose clocks may be skewed.
    skewed_groups: Vec<String>,
}

impl AllowedFaults {
    pub(super) fn new(spec: &Spec, chaos: &Chaos, names: &NameTable) -> AllowedFaults {
        use FaultKind::*;
        let skewed_groups =
            spec.clients.iter().filter(|group| may_skew(chaos, group)).map(|group| group.name.0.clone()).collect();
        let mut faults = AllowedFaults {
            by_node: vec![FaultKindSet::default(); names.nodes.len()],
            all_kinds: FaultKindSet::default(),
            skewed_groups,
        };
        let mut add = |kind: FaultKindSet, among: &Selector| {
            let takes_down =
                kind.has_wipe() || [Crash, PowerFailure, Pause, LostDisk].iter().any(|fault| kind.contains(*fault));
            if chaos.present.0 > 0.0 && !(takes_down && chaos.down_at_once == 0) {
                faults.all_kinds = faults.all_kinds.union(kind);
                let nodes = names.nodes_of(among).unwrap_or_else(|| (0..names.nodes.len()).collect());
                for node in nodes {
                    faults.by_node[node] = faults.by_node[node].union(kind);
                }
            }
        };
        if let Some(crash) = chaos.crash.as_on() {
            let weights = [(Crash, crash.disk.kept), (PowerFailure, crash.disk.tail_lost), (LostDisk, crash.disk.lost)];
            for (kind, _) in weights.into_iter().filter(|(_, weight)| *weight > 0.0) {
                add(FaultKindSet::single(kind), &crash.among);
            }
        }
        // A connection that retransmits turns a lost message into a late one.
        let can_lose_messages = spec.network.connections.as_on().is_none_or(|rules| !rules.recovers_losses);
        let others = [
            (FaultKindSet::single(Pause), chaos.pause.as_on().map(|class| &class.among)),
            (FaultKindSet::single(Cut), chaos.cut.as_on().map(|class| &class.among)),
            (
                FaultKindSet::single(Link),
                chaos.link.as_on().filter(|link| can_lose_messages && link.loss.0 > 0.0).map(|class| &class.among),
            ),
            (FaultKindSet::WIPE, chaos.wipe.as_on().map(|class| &class.among)),
            (FaultKindSet::single(Skew), chaos.skew.as_on().map(|class| &class.among)),
        ];
        for (kind, among) in others {
            if let Some(among) = among {
                add(kind, among);
            }
        }
        faults
    }

    /// Returns the allowed kinds as a report names them, with a wipe counted as a lost disk.
    pub(super) fn reported_kinds(&self) -> FaultKindSet {
        let wipe =
            if self.all_kinds.has_wipe() { FaultKindSet::single(FaultKind::LostDisk) } else { FaultKindSet::default() };
        FaultKindSet(self.all_kinds.0 & !FaultKindSet::WIPE.0).union(wipe)
    }

    pub(super) fn may_skew(&self, group: &ClientGroup) -> bool {
        self.all_kinds.contains(FaultKind::Skew) && self.skewed_groups.contains(&group.name.0)
    }

    pub(super) fn for_node(&self, node: NodeId) -> FaultKindSet {
        self.by_node[node.index()]
    }

    /// Returns the spares that may join.
    pub(super) fn joiners(chaos: &Chaos, names: &NameTable) -> Vec<NodeId> {
        let join = if chaos.present.0 > 0.0 { chaos.join.as_on() } else { None };
        let Some(join) = join else { return Vec::new() };
        let selected = names.nodes_of(&join.among);
        let may_join =
            |node: &usize| !names.nodes[*node].member && selected.as_ref().is_none_or(|nodes| nodes.contains(node));
        (0..names.nodes.len()).filter(may_join).map(|node| NodeId(node as u32)).collect()
    }
}

fn may_skew(chaos: &Chaos, group: &ClientGroup) -> bool {
    let selects_group = |part: &Select| matches!(part, Select::Clients) || *part == Select::Client(group.name.clone());
    chaos.skew.as_on().is_some_and(|skew| skew.among.0 == [Select::All] || skew.among.0.iter().any(selects_group))
}
