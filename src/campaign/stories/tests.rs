//! Pruning must not change the fewest faults that violate a property.

use super::{Answer, Limits, Scope, Search};
use crate::campaign::plan::Campaign;
use crate::scenario::source::Memory;
use crate::scenario::swarm::{Additions, Swarm};

/// The fewest faults for each goal, and the number of stories.
fn fewest(file: &str, faults: u32, prunes: bool) -> (Vec<Option<u32>>, u64) {
    let source = Memory::new("a.json", file);
    let swarm = Swarm::read(&source, &[], Additions::Chaos).unwrap();
    let campaign = Campaign::without_nines(swarm.loaded(1).unwrap(), None).unwrap();
    let (_, draft) = swarm.draft(1).unwrap().combinations().next().unwrap();
    let scope = Scope::new(&campaign, &swarm, (&campaign.loaded.settings[0], draft), &source).unwrap();
    let mut search = Search::new(&scope, Limits { faults, stories: u64::MAX });
    search.prunes = prunes;
    let searched = search.run(&|jobs, play, _| Some(jobs.iter().map(play).collect())).unwrap().unwrap();
    let faults = searched.answers.iter().map(|answer| match answer {
        Answer::Violated { story, .. } => Some(story.faults()),
        Answer::Survived(_) => None,
        Answer::NotTested(why) => panic!("{why}"),
    });
    (faults.collect(), searched.stories)
}

#[test]
fn pruned_stories_find_the_same_fewest_faults_as_all_stories() {
    let (lost, own) = ("no_lost_acknowledged_writes", "read_your_writes");
    let cases = [
        (own, "strict", [2, 1, 2], r#"["crash", "cut", "pause", "link"]"#, "before_ack", 1),
        (own, "strict", [2, 1, 2], r#"["wipe"]"#, "before_ack", 1),
        (own, "strict", [3, 2, 2], r#"["crash"]"#, "10s", 1),
        (own, "sloppy", [2, 1, 2], r#"["cut", "pause"]"#, "before_ack", 1),
        (own, "sloppy", [2, 1, 2], r#"["link"]"#, "before_ack", 1),
        (lost, "strict", [2, 1, 1], r#"["crash", "cut", "link"]"#, "10s", 2),
        (lost, "strict", [3, 1, 1], r#"["cut", "wipe"]"#, "before_ack", 2),
        (lost, "sloppy", [2, 1, 1], r#"["link", "wipe"]"#, "before_ack", 2),
    ];
    let (mut violated, mut stories) = (0, [0, 0]);
    for (property, quorum, [n, r, w], chaos, flush, faults) in &cases {
        let file = format!(
            r#"{{ "version": 2, "duration": "10s", "chaos": {chaos}, "expect": ["{property}"],
            "cluster": {{ "nodes": 3, "replication": {{ "n": {n}, "r": {r}, "w": {w}, "quorum": "{quorum}" }},
              "storage": {{ "flush": "{flush}" }}, "read_repair": "off" }},
            "clients": [{{ "arrival": "closed", "mix": {{ "get": 1, "put": 1 }} }}] }}"#
        );
        let [pruned, all] = [true, false].map(|prunes| fewest(&file, *faults, prunes));
        assert_eq!(pruned.0, all.0, "{file}");
        violated += usize::from(all.0[0].is_some());
        stories = [stories[0] + pruned.1, stories[1] + all.1];
    }
    assert!((1..cases.len()).contains(&violated), "some cases must fail, and some must not: {violated}");
    assert!(2 * stories[0] < stories[1], "{stories:?}");
}
