//! Finds which scenario fields the axes of a stored sweep vary. Axis names are arbitrary, so the paths must be read
//! from the stored scenario.

use dynamo_sim_scenario::Draft;
use dynamo_sim_scenario::source::Memory;
use dynamo_sim_scenario::sweep::original_axis_name;

use super::reader::SweepFiles;

impl SweepFiles {
    /// Returns whether `axis` sets only fields named `field`.
    pub fn axis_varies(&self, axis: &str, field: &str) -> bool {
        let source = Memory::new("scenario.jsonc", &self.scenario);
        let base = Draft::read(&source, self.origin.overrides()).ok().and_then(|draft| draft.decode_base());
        base.iter()
            .flat_map(|base| &base.sweep.axes)
            .filter(|declared| declared.name.0 == original_axis_name(axis))
            .any(|axis| {
                let point_paths = axis.points.iter().flatten().flat_map(|point| point.set.iter()).map(|(path, _)| path);
                let paths: Vec<_> = point_paths.chain(axis.path.as_deref()).collect();
                !paths.is_empty() && paths.iter().all(|path| path.rsplit('.').next() == Some(field))
            })
    }
}
