//! Groups settings into candidates. The points of an axis marked `cases` are test cases that must all pass, so settings
//! that differ only on such axes form one candidate, which is rated by its worst case.

use std::collections::BTreeMap;

use super::axes::Contender;

/// Groups the setting numbers by candidate, in order. Without cases, each setting is its own candidate.
pub fn group_by_candidate(contenders: &[Contender]) -> Vec<Vec<usize>> {
    let mut candidates = Vec::<Vec<usize>>::new();
    let mut indices = BTreeMap::new();
    for (setting, contender) in contenders.iter().enumerate() {
        let index = contender
            .case
            .as_ref()
            .map_or(candidates.len(), |case| *indices.entry(&case.candidate_key).or_insert(candidates.len()));
        if index == candidates.len() {
            candidates.push(Vec::new());
        }
        candidates[index].push(setting);
    }
    candidates
}
