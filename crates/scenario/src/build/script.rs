//! Builds the steps of the `script` section, including their faults and admin commands.

use dynamo_sim_core::cluster::{StepTrigger, config as to};
use dynamo_sim_core::kernel::{Dist, NodeId, SimTime};
use dynamo_sim_core::network::{Degrade, PartitionSpec};
use dynamo_sim_core::protocol::{Admin, AntiEntropy, Command, Pairs, ScriptedChoices, Task};

use super::Builder;
use crate::decode::defaults;
use crate::spec as from;
use crate::values::names::Name;

impl Builder<'_> {
    /// Builds all steps of the script, in file order.
    pub(super) fn build_script(&mut self) -> Vec<to::Step> {
        let spec = self.spec;
        spec.script.iter().enumerate().map(|(index, step)| self.build_step(index, step)).collect()
    }

    fn build_step(&mut self, index: usize, step: &from::Step) -> to::Step {
        let name = step.name.as_ref().map(|name| name.to_string());
        let path = format!("script.{}", name.clone().unwrap_or_else(|| index.to_string()));
        let when = match &step.after {
            None => StepTrigger::At(SimTime(step.at.expect("a step is `at` a time or `after` another").0)),
            Some(after) => {
                let awaited = self.step_index(after);
                let plus =
                    step.plus.as_ref().map_or(Dist::Constant(0), |plus| self.build_dist(&format!("{path}.plus"), plus));
                if step.awaits_recovery {
                    StepTrigger::Recovered { step: awaited, plus }
                } else {
                    StepTrigger::After { step: awaited, plus }
                }
            }
        };
        let action = self.build_action(&path, step);
        let expect = step.expect.as_ref().map(|expect| self.build_expectation(&format!("{path}.expect"), step, expect));
        to::Step {
            name,
            when,
            lasts: step.for_.map(|duration| Dist::Constant(duration.0)),
            repeat: step.repeat.as_ref().map(|repeat| (repeat.every, repeat.times)),
            turn: None,
            picks: step.picks.as_ref().map(|picks| Box::new(self.build_choices(picks))),
            action,
            expect,
        }
    }

    fn build_choices(&self, spec: &from::Picks) -> ScriptedChoices {
        let mut picks = ScriptedChoices::default();
        picks.read_order = self.node_ids(&spec.asks);
        picks.forward_order = self.node_ids(&spec.forwards_to);
        picks.read_repair = spec.read_repair;
        picks
    }

    /// Returns an anti-entropy configuration without periodic rounds if a step starts an exchange. `"off"` disables
    /// only the rounds: a step can still start an exchange, just as an operator can run a repair.
    pub(super) fn scripted_anti_entropy(&self) -> Option<AntiEntropy> {
        self.spec.script.iter().any(starts_anti_entropy).then(|| AntiEntropy { every: None, ..defaults() })
    }

    fn repairs_all_pairs(&self) -> bool {
        self.spec.cluster.anti_entropy.as_on().is_some_and(|repair| repair.pairs == Pairs::All)
    }

    /// Returns the index of the step called `name`.
    pub(super) fn step_index(&self, name: &Name) -> u32 {
        self.step_indices[name.0.as_str()] as u32
    }

    fn build_action(&mut self, path: &str, step: &from::Step) -> to::Action {
        let action = &step.action;
        let action_path = format!("{path}.{}", action.name());
        match action {
            from::Action::Get(_) | from::Action::Put(_) | from::Action::Delete(_) | from::Action::Update(_) => {
                to::Action::Operation(self.build_operation(path, step))
            }
            from::Action::Inspect(inspect) => to::Action::Inspect(match &inspect.key {
                Some(key) => to::Inspect::Key(self.key_id(key)),
                None => to::Inspect::Node(self.node_id(inspect.node.as_ref().expect("a key or a node is inspected"))),
            }),
            from::Action::Restart(restart) => {
                to::Action::Restart(self.resolve_nodes(&format!("{action_path}.nodes"), &restart.nodes))
            }
            from::Action::Cleanup(cleanup) => {
                to::Action::Cleanup(self.resolve_nodes(&format!("{action_path}.nodes"), &cleanup.nodes))
            }
            from::Action::Join(admin) => {
                let node = self.node_id(&admin.node);
                // Riak has no seeds: the command on a joining node names the member to contact.
                if self.spec.expanded_store == Some(from::Store::Riak3) && admin.via.as_ref() == Some(&admin.node) {
                    return self.build_admin_action(step, Admin::Join(node), &None);
                }
                self.build_admin_action(step, Admin::Join(node), &admin.via)
            }
            from::Action::Leave(admin) => {
                let node = self.node_id(&admin.node);
                self.build_admin_action(step, Admin::Leave(node), &admin.via)
            }
            from::Action::Replace(replace) => {
                let old = self.node_id(&replace.node);
                let new = self.node_id(&replace.with);
                self.build_admin_action(step, Admin::Replace { old, new }, &replace.via)
            }
            from::Action::Repair(repair) => to::Action::Repair {
                nodes: self.resolve_nodes(&format!("{action_path}.nodes"), &repair.nodes),
                with: repair.with.as_ref().map(|with| self.resolve_nodes(&format!("{action_path}.with"), with)),
            },
            from::Action::Replicate(replicate) => {
                let (n, per_region) = replicate.replica_counts(&self.name_table.regions);
                to::Action::Replicate { n: self.checked_u8(&action_path, "n", n), per_region }
            }
            from::Action::Run(run) if run.task == Task::AntiEntropy && self.repairs_all_pairs() => to::Action::Repair {
                nodes: vec![self.node_id(&run.node)],
                with: run.with.as_ref().map(|with| vec![self.node_id(with)]),
            },
            from::Action::Run(run) => to::Action::Run {
                task: run.task,
                node: self.node_id(&run.node),
                with: run.with.as_ref().map(|with| self.node_id(with)),
            },
            _ => {
                let fault = self.build_fault(&action_path, action);
                debug_assert_eq!(Some(fault.facts()), action.facts(), "a fault has the facts of its action");
                to::Action::Fault(fault)
            }
        }
    }

    fn build_fault(&mut self, action_path: &str, action: &from::Action) -> to::Fault {
        let path = format!("{action_path}.nodes");
        match action {
            from::Action::Crash(crash) => to::Fault::Crash {
                nodes: self.resolve_nodes(&path, &crash.nodes),
                disk: crash.disk(),
                announced: crash.announced,
                silent: crash.silent,
            },
            from::Action::Wipe(wipe) => to::Fault::Wipe {
                nodes: self.resolve_nodes(&path, &wipe.nodes),
                what: match (&wipe.keys, wipe.fraction) {
                    (Some(keys), _) => to::WipeScope::Keys(keys.iter().map(|key| self.key_id(key)).collect()),
                    (None, Some(fraction)) => to::WipeScope::Fraction(fraction.0),
                    (None, None) => to::WipeScope::All,
                },
            },
            from::Action::Pause(pause) => to::Fault::Pause { nodes: self.resolve_nodes(&path, &pause.nodes) },
            from::Action::Slow(slow) => to::Fault::Slow {
                nodes: self.resolve_nodes(&path, &slow.nodes),
                storage: slow.storage,
                network: slow.network,
            },
            from::Action::DiskError(error) => to::Fault::DiskError {
                nodes: self.resolve_nodes(&path, &error.nodes),
                on: error.on,
                chance: error.chance.0,
            },
            from::Action::Skew(skew) => {
                let (nodes, clients) = self.resolve_selector(&path, &skew.nodes);
                to::Fault::Skew { nodes, clients, by: skew.by.0 }
            }
            from::Action::Cut(cut) => {
                let mut links = self.build_cut(action_path, &cut.between, &cut.from, &cut.to);
                if let PartitionSpec::Between(sides) = &mut links {
                    self.add_unassigned_nodes(sides);
                }
                to::Fault::Cut(vec![links])
            }
            from::Action::Link(link) => to::Fault::Link {
                ends: self.build_cut(action_path, &link.between, &link.from, &link.to),
                degrade: Degrade {
                    loss: link.loss.map_or(0.0, |loss| loss.0),
                    duplicate: link.duplicate.map_or(0.0, |duplicate| duplicate.0),
                    slower: link.slower.unwrap_or(1.0),
                    extra: link
                        .extra
                        .as_ref()
                        .map_or(Dist::Constant(0), |extra| self.build_dist(&format!("{action_path}.extra"), extra)),
                },
            },
            from::Action::Load(load) => to::Fault::Load(to::Load { factor: load.factor, hot_key_fraction: load.hot.0 }),
            from::Action::Get(_)
            | from::Action::Put(_)
            | from::Action::Delete(_)
            | from::Action::Update(_)
            | from::Action::Inspect(_)
            | from::Action::Restart(_)
            | from::Action::Join(_)
            | from::Action::Leave(_)
            | from::Action::Replace(_)
            | from::Action::Run(_)
            | from::Action::Cleanup(_)
            | from::Action::Repair(_)
            | from::Action::Replicate(_) => unreachable!("{} is no fault", action.name()),
        }
    }

    /// Builds an admin command issued at `via`. By default it is issued at the leaver if the store runs it there, and
    /// otherwise at the first node that it does not affect, trying seed nodes before other members.
    fn build_admin_action(&self, step: &from::Step, command: Admin, via: &Option<Name>) -> to::Action {
        let mut options = to::AdminOptions::default();
        options.ignored = self.node_ids(step.ignore_dead_nodes.as_deref().unwrap_or_default());
        let membership = &self.spec.cluster.membership;
        if matches!(command, Admin::Replace { .. }) && membership.rules.rules(Command::Replacement).runs_on_new_node() {
            options.takes_any_member = via.is_none();
            options.needs_seed = membership.seeds.as_ref().is_some_and(|seeds| !seeds.is_empty());
        }
        if let Some(via) = via {
            return to::Action::Admin { command, via: self.node_id(via), options };
        }
        let affected = match command {
            Admin::Join(node) | Admin::Leave(node) => [node, node],
            Admin::Replace { old, new } => [old, new],
        };
        let mut candidates = self.seed_nodes();
        candidates.extend(self.initial_members());
        let is_free = |node: &&NodeId| !affected.contains(node) && !options.ignored.contains(node);
        let via = candidates.iter().find(is_free).or(candidates.first()).copied().unwrap_or(NodeId(0));
        let mut action = to::Action::Admin { command, via, options };
        self.send_leave_to_leaver(&mut action);
        action
    }

    /// Sends a leave to the node that leaves, if the store runs the command there.
    pub(super) fn send_leave_to_leaver(&self, action: &mut to::Action) {
        if let to::Action::Admin { command: Admin::Leave(leaver), via, options } = action
            && self.spec.cluster.membership.rules.rules(Command::Decommission).runs_on_leaver()
        {
            *via = *leaver;
            options.prefers_leaver = true;
        }
    }

    /// Returns the id of a key named in the script. Every such key has one.
    pub(super) fn key_id(&self, name: &str) -> dynamo_sim_core::kernel::KeyId {
        self.keys.id(name).expect("every key of the script was numbered")
    }
}

fn starts_anti_entropy(step: &from::Step) -> bool {
    match &step.action {
        from::Action::Run(run) => run.task == Task::AntiEntropy,
        other => matches!(other, from::Action::Repair(_)),
    }
}
