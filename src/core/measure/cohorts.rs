//! Numbers the combinations of windows, bucket and region in which operations were due.
//!
//! Whoever counts an operation long after its end keeps one word for it: the mask of its windows. With series or regions, that word
//! is the number of a cohort instead, so a run without them needs no more memory.

use std::collections::BTreeMap;

use crate::kernel::ids::GroupId;
use crate::kernel::time::{SimTime, Span};

/// The windows, the bucket, and the region as the clients of a scope.
pub(super) type Cohort = (u64, u32, Option<GroupId>);

#[derive(Clone, Debug)]
pub(crate) struct Cohorts {
    length: Span,
    /// The bucket of the operation that is being observed.
    bucket: u32,
    all: Vec<Cohort>,
    numbers: BTreeMap<Cohort, u64>,
}

impl Cohorts {
    /// Like the empty mask, the number 0 counts nowhere.
    pub fn new(length: Span) -> Cohorts {
        Cohorts { length, bucket: 0, all: vec![(0, u32::MAX, None)], numbers: BTreeMap::new() }
    }

    pub fn on_due(&mut self, at: SimTime) {
        self.bucket = u32::try_from(at.0 / self.length.0).unwrap_or(u32::MAX);
    }

    pub fn bucket(&self) -> u32 {
        self.bucket
    }

    /// The cohort of the operation that is being observed.
    #[inline(never)]
    pub fn intern(&mut self, windows: u64, region: Option<GroupId>) -> u64 {
        let cohort = (windows, self.bucket, region);
        if self.all.last() == Some(&cohort) {
            return self.all.len() as u64 - 1;
        }
        *self.numbers.entry(cohort).or_insert_with(|| {
            self.all.push(cohort);
            self.all.len() as u64 - 1
        })
    }

    pub fn get(&self, number: u64) -> Cohort {
        self.all[number as usize]
    }
}
