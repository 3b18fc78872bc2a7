//! Tests that the reference lists the catalogue of notices, and that each kind has a case that raises it.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::NoticeKind;
use serde_json::Value as Json;

use crate::common::{assert_golden, combined_output, folder, read, read_json};

#[test]
fn reference_lists_the_catalogue() {
    let mut page = read("docs/reference/notices.md");
    for (marker, table) in ["<!-- doubts -->\n", "<!-- notes -->\n"].into_iter().zip(NoticeKind::reference_tables()) {
        let start = page.find(marker).unwrap() + marker.len();
        let end = start + page[start..].find("<!-- end -->").unwrap();
        page.replace_range(start..end, &table);
    }
    assert_golden("docs/reference/notices.md", &page, "UPDATE_GOLDEN=1 cargo test notice_catalogue::");
}

#[test]
fn names_are_unique() {
    assert!(NoticeKind::all().all(|kind| NoticeKind::from_name(kind.name()) == Some(kind)));
}

/// Each case has the names that it raises, the overrides of the base scenario, and the commands if they are not `run`.
#[test]
#[ignore = "slow"]
fn each_kind_has_a_case() {
    let table = read_json("tests/data/notices.json");
    let mut unraised: BTreeSet<_> =
        NoticeKind::DOUBTS.iter().chain(NoticeKind::NOTES).map(|kind| kind.name()).collect();
    // Only a bug in the simulator raises this. The tests in `mutants/` seed one.
    unraised.remove(NoticeKind::WrongGuarantee.name());

    for case in table["cases"].as_array().unwrap() {
        let folder = folder(&[("x.json", &table["base"].to_string())]);
        let mut output = String::new();
        for arguments in case["commands"].as_array().map_or(&[Json::from("run x.json")][..], Vec::as_slice) {
            let arguments = arguments.as_str().unwrap();
            let mut command = folder.command(&format!("{arguments} --format json"));
            for (path, value) in case["set"].as_object().into_iter().flatten().filter(|_| arguments.contains("x.json"))
            {
                command.args(["--set", &format!("{path}={value}")]);
            }
            output = combined_output(&command.output().unwrap());
        }
        for name in case["raises"].as_array().unwrap().iter().filter_map(Json::as_str) {
            // A doubt that no notice reports is named in the verdict.
            if output.contains(&format!(r#""{name}": ["#)) || output.contains(&format!(r#"\"accept\": \"{name}\""#)) {
                unraised.remove(name);
            }
        }
    }
    assert!(unraised.is_empty(), "no case raises {unraised:?}");
}
