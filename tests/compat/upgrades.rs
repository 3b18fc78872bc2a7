//! Tests how a new build handles results of an earlier build in its output directory.

use dynamo_sim::{BUILD, Results};

use crate::common::{copy, entries, folder};

#[test]
#[ignore = "slow"]
fn results_of_another_build_are_moved_aside_intact() {
    for (release, build_id) in [("be0eea6", "be0eea6"), ("1b82a3f", "1b82a3f"), ("c970450", "76d99bb3ae42")] {
        let workspace = folder(&[]);
        copy(&crate::common::released_path(release), workspace.path());
        for (command, out) in [
            ("run stored.json --set sweep=null --history", "run"),
            ("run stored.json", "sweep"),
            ("sweep stored.json --shard 1/2 --resume", "shard-1-of-2"),
        ] {
            let (before, aside) = (workspace.files(out), format!("earlier/{out}-{build_id}"));
            workspace.assert_exit(
                &format!("{command} -o {out}"),
                0,
                &["contained results from", &format!("moved them to {aside}")],
            );
            assert_eq!(
                (workspace.files(&aside), &workspace.json(&format!("{out}/manifest.json"))["build"]),
                (before, &BUILD.into())
            );
        }
        assert_eq!(Results::open_all(workspace.join("earlier")).expect("they open").len(), 2);
        assert!(!workspace.assert_exit("run stored.json -o sweep", 0, &[]).contains("contained results"));
        workspace.assert_exit("run stored.json --set duration=1s -o shard-2-of-2", 4, &[build_id, "--force"]);
        assert_eq!(entries(workspace.join("earlier")).len(), 3, "another scenario moves nothing");
    }
}
