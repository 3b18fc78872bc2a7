//! Links between endpoints that are not whole regions: overrides for single nodes and clients.
//!
//! There are few of them, so they are searched linearly. Links between whole regions are wires of the map and belong to
//! `topology`.

use std::slice;

use super::config::Config;
use super::path_table::{LocationSet, PathTable};
use super::topology::is_region_link;
use crate::kernel::sampler::SamplerCache;

/// One direction of a link.
#[derive(Clone, Debug)]
pub(super) struct LinkOverride {
    from: LocationSet,
    to: LocationSet,
    delay: Option<u16>,
    loss: Option<f64>,
    duplicate: Option<f64>,
    pipe: Option<u32>,
    fifo: Option<bool>,
}

/// Compiles the links of a configuration that are not wires, in their order.
pub(super) fn compile_overrides(config: &Config, map: &mut PathTable, shared: &SamplerCache) -> Vec<LinkOverride> {
    let mut overrides = Vec::new();
    for rule in config.links.iter().filter(|rule| !is_region_link(rule)) {
        let delay = rule.delay.as_ref().map(|delay| map.add_delay(delay, shared));
        let mut lay = |from, to| {
            let pipe = rule.bandwidth.map(|bandwidth| {
                map.pipes.push(bandwidth);
                map.pipes.len() as u32 - 1
            });
            overrides.push(LinkOverride {
                from: map.locations(from),
                to: map.locations(to),
                delay,
                loss: rule.loss,
                duplicate: rule.duplicate,
                pipe,
                fifo: rule.fifo,
            });
        };
        lay(&rule.from, &rule.to);
        if rule.symmetric {
            lay(&rule.to, &rule.from);
        }
    }
    overrides
}

/// Delays, losses and bandwidth between two spots, without faults.
#[derive(Clone, Copy, Debug)]
pub(super) struct PathProperties<'a> {
    pub hops: &'a [u16],
    pub loss: f64,
    pub duplicate: f64,
    /// Pipes on the path; if empty, the sender's own.
    pub pipes: &'a [u32],
    pub fifo: bool,
}

impl<'a> PathProperties<'a> {
    #[inline(always)]
    pub fn resolve(map: &'a PathTable, overrides: &'a [LinkOverride], from: u32, to: u32) -> PathProperties<'a> {
        let class = map.path_class(from, to);
        let general = map.properties(class);
        let mut terms = PathProperties {
            hops: map.hops(class),
            loss: general.loss,
            duplicate: general.duplicate,
            pipes: &general.pipes,
            fifo: general.fifo,
        };
        for link in overrides.iter().filter(|link| link.from.contains(from) && link.to.contains(to)) {
            terms.hops = link.delay.as_ref().map_or(terms.hops, slice::from_ref);
            terms.pipes = link.pipe.as_ref().map_or(terms.pipes, slice::from_ref);
            terms.loss = link.loss.unwrap_or(terms.loss);
            terms.duplicate = link.duplicate.unwrap_or(terms.duplicate);
            terms.fifo = link.fifo.unwrap_or(terms.fifo);
        }
        terms
    }
}
