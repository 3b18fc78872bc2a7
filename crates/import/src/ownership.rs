//! Finds tokens that reproduce the ownership shares that `nodetool` prints, and compares those shares with the
//! scenario's.

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::{NodeId, Purpose, Stream, pow};
use dynamo_sim_core::ring::{Config, Layout, Ring, RingKind, shares_any};
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::Loaded;
use dynamo_sim_scenario::analysis::ReplicationFactors;
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::files::SourceLine;
use dynamo_sim_scenario::spec::TokenChoice;
use serde_json::{Map, Value as Json, json};

use super::writer::{ScenarioWriter, format_list};

/// The maximum rounding error of a printed share, in percentage points.
pub(super) const ROUNDING_ERROR: f64 = 0.0501;

/// The maximum number of tokens per node to place explicitly. With more, random tokens are nearly even, and the list
/// would be too long for a file.
const MAX_TOKENS_PER_NODE: u32 = 64;
const MAX_TOKENS: usize = 1 << 14;

/// The ring of a scenario, with the ownership shares that `nodetool` printed for its members.
pub(super) struct Ownership<'a> {
    /// The printed share of each member, in per cent.
    printed: &'a [f64],
    config: Config,
    per_region: Vec<u32>,
    names: Vec<String>,
    /// The number of replicas that the printed shares count.
    replicas: u32,
}

impl<'a> Ownership<'a> {
    /// Returns `None` unless each member has a printed share and holds data.
    ///
    /// # Errors
    /// Returns an error if no run can be built from the scenario.
    pub(crate) fn new(loaded: &Loaded, printed: &'a [f64]) -> Result<Option<Ownership<'a>>, InputError> {
        // Build the ring with random tokens. Allocation would turn them into an explicit list, which `fit_tokens` could
        // not tell from tokens that the files supply.
        let spec = &mut loaded.settings[0].spec.clone();
        spec.cluster.placement.tokens = TokenChoice::Random;
        let built = run_config(spec, 1, &loaded.files).map_err(|errors| InputError::new(errors.join("\n")))?;
        let per_region = ReplicationFactors::new(spec, &built.world).per_region;
        let config = built.config.ring;
        let replicas = if printed.iter().sum::<f64>() < 150.0 { 1 } else { config.replicas };
        let holds_data = |node: &NodeId| config.nodes[node.index()].capacity > 0.0;
        let is_complete =
            printed.len() == config.initial_members.len() && config.initial_members.iter().all(holds_data);
        Ok(is_complete.then_some(Ownership { printed, config, per_region, names: built.config.node_names, replicas }))
    }

    fn build_ring(&self, config: Config) -> (Layout, Ring) {
        // If the printed shares count only the first owner of each range, ignore the per-region replica counts, because
        // that owner may be in any region.
        let layout = Layout::new(config).with_copies_per_region(if self.replicas == 1 && self.config.replicas > 1 {
            &[]
        } else {
            &self.per_region
        });
        let ring = layout.initial_ring(&self.config.initial_members);
        (layout, ring)
    }

    /// Returns each member's share of the scenario's ring, in per cent.
    fn simulated_shares(&self) -> Vec<f64> {
        let (layout, ring) = self.build_ring(self.config.clone());
        shares_any(&layout, &ring, self.replicas).into_iter().map(|share| 100.0 * share).collect()
    }

    fn matches_printed(&self, shares: &[f64], tolerance: f64) -> bool {
        shares.iter().zip(self.printed).all(|(share, printed)| (share - printed).abs() <= tolerance)
    }

    /// Returns a `cluster.ring` with explicit tokens that reproduce the printed shares, to replace random tokens that
    /// do not.
    pub(crate) fn fit_tokens(&self) -> Option<Json> {
        let RingKind::RandomTokens { per_node } = self.config.kind else { return None };
        if per_node > MAX_TOKENS_PER_NODE || per_node as usize * self.printed.len() > MAX_TOKENS {
            return None;
        }
        let random = self.simulated_shares();
        let is_same_keyspace = (random.iter().sum::<f64>() - self.printed.iter().sum::<f64>()).abs() < 50.0;
        if !is_same_keyspace || self.matches_printed(&random, ROUNDING_ERROR) {
            return None;
        }
        let owners = self.token_owners(per_node);
        let mut tokens = vec![Vec::new(); self.names.len()];
        let mut end = 0.0;
        for (index, (owner, length)) in owners.iter().zip(self.fit_range_lengths(&owners)).enumerate() {
            // Positions are rounded to millionths of a degree to keep the file short. No two tokens get the same
            // position.
            end += length;
            let position = (end * (360e6 - 1.0 - owners.len() as f64)) as usize + index;
            tokens[owner.index()].push(json!(format!("{}.{:06}deg", position / 1_000_000, position % 1_000_000)));
        }
        let named = self.names.iter().cloned().zip(tokens).filter(|(_, tokens)| !tokens.is_empty());
        Some(json!({ "tokens": Map::from_iter(named.map(|(name, node_tokens)| (name, Json::Array(node_tokens)))) }))
    }

    /// Returns the owners of all tokens in ring order. Racks alternate, and the nodes of each rack come in random
    /// order.
    fn token_owners(&self, per_node: u32) -> Vec<NodeId> {
        let mut racks: BTreeMap<u32, Vec<NodeId>> = BTreeMap::new();
        for &node in &self.config.initial_members {
            racks.entry(self.config.nodes[node.index()].rack).or_default().push(node);
        }
        let mut stream = Stream::new(1, Purpose::Placement, 0);
        let mut owners = Vec::new();
        for _ in 0..per_node {
            let mut round = Vec::new();
            for nodes in racks.values_mut() {
                if per_node > 1 {
                    stream.shuffle(nodes);
                }
                round.extend(
                    nodes.iter().enumerate().map(|(index, node)| ((index as f64 + 0.5) / nodes.len() as f64, *node)),
                );
            }
            round.sort_by(|left, right| left.0.total_cmp(&right.0));
            owners.extend(round.into_iter().map(|(_, node)| node));
        }
        owners
    }

    /// Fits the length of the range that ends at each token, as a fraction of the ring, by iterative scaling. The
    /// replicas of a range follow from the order of `owners`.
    fn fit_range_lengths(&self, owners: &[NodeId]) -> Vec<f64> {
        const MAX_WORK: usize = 1 << 20;
        let mut tokens: BTreeMap<NodeId, Vec<u128>> = BTreeMap::new();
        for (owner, index) in owners.iter().zip(1..) {
            tokens.entry(*owner).or_default().push(index);
        }
        let members = &self.config.initial_members;
        let (layout, ring) = self.build_ring(Config { kind: RingKind::Tokens(tokens), ..self.config.clone() });
        let mut replicas: Vec<Vec<usize>> = Vec::new();
        for token in 1..=owners.len() as u128 {
            let nodes = ring.replicas_of(layout.segment_of(token), self.replicas);
            replicas.push(nodes.iter().filter_map(|node| members.binary_search(node).ok()).collect());
        }

        let mut lengths = vec![1.0 / owners.len() as f64; owners.len()];
        for _ in 0..(MAX_WORK / owners.len()).min(3_000) {
            let mut shares = vec![0.0; members.len()];
            for (nodes, length) in replicas.iter().zip(&lengths) {
                for node in nodes {
                    shares[*node] += 100.0 * length;
                }
            }
            if self.matches_printed(&shares, 0.004) {
                break;
            }
            let factor = |(share, printed): (&f64, &f64)| {
                pow(printed.max(ROUNDING_ERROR) / share.max(1e-9), 1.0 / f64::from(self.replicas))
            };
            let factors: Vec<f64> = shares.iter().zip(self.printed).map(factor).collect();
            for (nodes, length) in replicas.iter().zip(&mut lengths) {
                *length *= nodes.iter().map(|node| factors[*node]).product::<f64>();
            }
            let sum: f64 = lengths.iter().sum();
            for length in &mut lengths {
                *length /= sum;
            }
        }
        lengths
    }

    /// Reports whether the scenario's ring has the printed shares.
    pub(crate) fn report_comparison(&self, are_fitted: bool, location: &SourceLine, writer: &mut ScenarioWriter) {
        let shares = self.simulated_shares();
        let name = |node: &NodeId| &self.names[node.index()];
        let text = format_list(
            self.config.initial_members.iter().zip(&shares).map(|(node, share)| format!("{} {share:.2}%", name(node))),
        );
        if self.matches_printed(&shares, if are_fitted { 2.0 * ROUNDING_ERROR } else { ROUNDING_ERROR }) {
            writer.report_taken("shares", format!("{text}, matching the ownership in the nodetool output"), location);
        } else {
            let hint = if are_fitted {
                "add `nodetool ring` output"
            } else {
                "check whether that output is for another keyspace or replication strategy, or lacks rows"
            };
            writer.report_not_simulated(
                "shares",
                format!("the simulated ownership ({text}) differs from the nodetool output; {hint}"),
                location,
            );
        }
    }
}
