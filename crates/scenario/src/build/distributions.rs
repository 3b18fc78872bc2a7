//! Builds and validates the distributions of a run, including those loaded from data files.

use dynamo_sim_core::kernel::{Dist, Span};
use dynamo_sim_core::network::{Delay, Leg};
use dynamo_sim_data::InputError;

use super::Builder;
use crate::distributions::{DistTables, build_dist};
use crate::files::Files;
use crate::spec::{DistSpec, Quantity};
use crate::values::scalars::Size;

/// A quantity whose distributions can be read from data files.
pub(super) trait FileQuantity: Quantity {
    /// Returns the parsed files that hold this kind of quantity.
    fn tables(files: &Files) -> &DistTables<Self>;
}

impl FileQuantity for Span {
    fn tables(files: &Files) -> &DistTables<Span> {
        &files.durations
    }
}

impl FileQuantity for Size {
    fn tables(files: &Files) -> &DistTables<Size> {
        &files.sizes
    }
}

/// Builds a representative duration distribution. For a per-leg delay, this is the one for read requests.
pub fn representative_dist(spec: &DistSpec<Span>, files: &Files) -> Result<Dist, InputError> {
    build_dist(spec, Some(Leg::ReadRequest), (&files.durations, &files.durations))
}

/// Builds and validates a distribution. Error messages start with `path`, before any file name.
pub(super) fn build_checked_dist<T: FileQuantity>(
    path: &str,
    spec: &DistSpec<T>,
    leg: Option<Leg>,
    files: &Files,
) -> Result<Dist, InputError> {
    let dist = build_dist(spec, leg, (T::tables(files), &files.durations))
        .map_err(|error| InputError::new(error).field(path))?;
    dist.check().map_err(|reason| InputError::new(reason).field(path))?;
    Ok(dist)
}

impl Builder<'_> {
    /// Builds a distribution that has no legs. On an error, records it and returns a constant.
    pub(super) fn build_dist<T: FileQuantity>(&mut self, path: &str, spec: &DistSpec<T>) -> Dist {
        self.dist_or_placeholder(build_checked_dist(path, spec, None, self.files))
    }

    /// Builds a network delay, with a distribution for each leg.
    pub(super) fn build_delay(&mut self, path: &str, spec: &DistSpec<Span>) -> Delay {
        Delay {
            legs: Leg::ALL.map(|leg| self.dist_or_placeholder(build_checked_dist(path, spec, Some(leg), self.files))),
        }
    }

    fn dist_or_placeholder(&mut self, dist: Result<Dist, InputError>) -> Dist {
        match dist {
            Ok(dist) => dist,
            Err(error) => {
                let reason = error.to_string();
                // The legs of a delay usually have the same error, which is reported once.
                if !self.errors.contains(&reason) {
                    self.errors.push(reason);
                }
                Dist::Constant(0)
            }
        }
    }
}
