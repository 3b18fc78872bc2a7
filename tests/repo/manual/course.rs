//! Checks the answers in `docs/course.md` by running its commands. Unlike the page's console output, these expected
//! values are never regenerated.

use super::read_page;
use crate::common::{combined_output, folder, one_line};

/// Returns the words after the first occurrence of `marker`.
fn words_after<'a>(text: &'a str, marker: &str) -> Vec<&'a str> {
    text.split_once(marker).unwrap_or_else(|| panic!("no {marker:?} in {text}")).1.split_whitespace().collect()
}

#[test]
#[ignore = "slow"]
fn exercise_answers_match_calculated_values() {
    let (course, workspace) = (read_page("docs/course.md"), folder(&[]));
    let outputs = course.split("<summary>Answer</summary>").skip(1).map(|answer| {
        let command = answer.lines().find_map(|line| line.strip_prefix("$ dynamo-sim ")).expect("it has one");
        one_line(&combined_output(&workspace.run(&command.replace('\'', ""))))
    });
    let [ring, quorums, clocks, hints, trees, gossip, tail] = &Vec::from_iter(outputs)[..] else { panic!("seven") };
    let number = |text: &str, marker: &str, index: usize| words_after(text, marker)[index].parse::<f64>().expect(text);
    assert!(ring.contains("got [A, B, C]"), "{ring}");
    assert!(
        words_after(quorums, " 5 3 2 ")[0].ends_with('%') && words_after(quorums, " 5 4 2 ")[0] == "never",
        "{quorums}"
    );
    assert!(clocks.contains("r2 get cart: D4") && !clocks.contains("D3"), "{clocks}");
    assert_eq!(number(hints, "ok, after", 0), 1.0 + 100.0 + 2.0 + 1.0);
    assert_eq!(number(trees, "✓ anti_entropy.hashes", 0), 2.0 * 16.0);
    // Push-pull gossip needs log3 n + log2 ln n rounds, plus a constant (Doerr and Kostrygin). For n = 1024 that is
    // 9.1.
    assert!((number(gossip, "push_pull 1024", 0) - 9.1).abs() < 1.0, "{gossip}");
    let before = one_line(&workspace.run_ok("sweep slowest-replica --seeds 1"));
    assert_eq!(number(tail, "P99.9 ms", 5), number(&before, "P99.9 ms", 5));
    assert!((number(tail, "P99.9 ms", 8) - (2.0 * number(&before, "P99.9 ms", 8) - 2.0)).abs() < 1.0, "{tail}");
}
