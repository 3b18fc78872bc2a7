//! Link overrides for individual nodes and client groups, applied on top of the path table.
//!
//! Overrides are few, so they are searched linearly. Links between whole regions are handled by `topology`.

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

/// Compiles all links other than region links, in configuration order.
pub(super) fn compile_overrides(config: &Config, paths: &mut PathTable, samplers: &SamplerCache) -> Vec<LinkOverride> {
    let mut overrides = Vec::new();
    for rule in config.links.iter().filter(|rule| !is_region_link(rule)) {
        let delay = rule.delay.as_ref().map(|delay| paths.add_delay(delay, samplers));
        let mut add_direction = |from, to| {
            let pipe = rule.bandwidth.map(|bandwidth| {
                paths.pipes.push(bandwidth);
                paths.pipes.len() as u32 - 1
            });
            overrides.push(LinkOverride {
                from: paths.locations(from),
                to: paths.locations(to),
                delay,
                loss: rule.loss,
                duplicate: rule.duplicate,
                pipe,
                fifo: rule.fifo,
            });
        };
        add_direction(&rule.from, &rule.to);
        if rule.symmetric {
            add_direction(&rule.to, &rule.from);
        }
    }
    overrides
}

/// The fault-free properties of the path between two locations.
#[derive(Clone, Copy, Debug)]
pub(super) struct PathProperties<'a> {
    pub hops: &'a [u16],
    pub loss: f64,
    pub duplicate: f64,
    /// The pipes (bandwidth limits) on the path. If empty, the sender's own limit applies.
    pub pipes: &'a [u32],
    pub fifo: bool,
}

impl<'a> PathProperties<'a> {
    #[inline(always)]
    pub(super) fn resolve(
        paths: &'a PathTable,
        overrides: &'a [LinkOverride],
        from: u32,
        to: u32,
    ) -> PathProperties<'a> {
        let class = paths.path_class(from, to);
        let defaults = paths.properties(class);
        let mut properties = PathProperties {
            hops: paths.hops(class),
            loss: defaults.loss,
            duplicate: defaults.duplicate,
            pipes: &defaults.pipes,
            fifo: defaults.fifo,
        };
        for link in overrides.iter().filter(|link| link.from.contains(from) && link.to.contains(to)) {
            properties.hops = link.delay.as_ref().map_or(properties.hops, slice::from_ref);
            properties.pipes = link.pipe.as_ref().map_or(properties.pipes, slice::from_ref);
            properties.loss = link.loss.unwrap_or(properties.loss);
            properties.duplicate = link.duplicate.unwrap_or(properties.duplicate);
            properties.fifo = link.fifo.unwrap_or(properties.fifo);
        }
        properties
    }
}
