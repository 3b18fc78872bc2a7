//! Interns cohorts: the combinations of windows, bucket and region in which operations were due.
//!
//! Code that counts an operation long after it ends stores one word for it, normally its window mask. With series or
//! regions, that word holds a cohort ID instead, so other runs need no extra memory.

use std::collections::BTreeMap;

use crate::kernel::ids::GroupId;
use crate::kernel::time::{SimTime, Span};

/// A window mask, a bucket index, and a region encoded as in `Scope::client`.
pub(super) type Cohort = (u64, u32, Option<GroupId>);

#[derive(Clone, Debug)]
pub(crate) struct Cohorts {
    bucket_length: Span,
    /// The bucket of the operation being observed.
    bucket: u32,
    cohorts: Vec<Cohort>,
    ids: BTreeMap<Cohort, u64>,
}

impl Cohorts {
    /// Creates the table. ID 0, like the empty mask, counts nowhere.
    pub(super) fn new(bucket_length: Span) -> Cohorts {
        Cohorts { bucket_length, bucket: 0, cohorts: vec![(0, u32::MAX, None)], ids: BTreeMap::new() }
    }

    pub(super) fn on_due(&mut self, due_at: SimTime) {
        self.bucket = u32::try_from(due_at.0 / self.bucket_length.0).unwrap_or(u32::MAX);
    }

    pub(super) fn bucket(&self) -> u32 {
        self.bucket
    }

    /// Returns the cohort ID of the operation being observed.
    #[inline(never)]
    pub(super) fn intern(&mut self, windows: u64, region: Option<GroupId>) -> u64 {
        let cohort = (windows, self.bucket, region);
        if self.cohorts.last() == Some(&cohort) {
            return self.cohorts.len() as u64 - 1;
        }
        *self.ids.entry(cohort).or_insert_with(|| {
            self.cohorts.push(cohort);
            self.cohorts.len() as u64 - 1
        })
    }

    pub(super) fn get(&self, id: u64) -> Cohort {
        self.cohorts[id as usize]
    }
}
