//! The answers of the course, from its own commands. Unlike the outputs that it shows, these are never renewed.

use super::page;
use crate::common::{folder, one_line, printed};

/// The words after the first place where `mark` stands.
fn after<'a>(text: &'a str, mark: &str) -> Vec<&'a str> {
    text.split_once(mark).unwrap_or_else(|| panic!("no {mark:?} in {text}")).1.split_whitespace().collect()
}

#[test]
#[ignore = "slow"]
fn each_exercise_has_the_answer_that_arithmetic_gives() {
    let (course, place) = (page("docs/course.md"), folder(&[]));
    let outputs = course.split("<summary>Answer</summary>").skip(1).map(|answer| {
        let command = answer.lines().find_map(|line| line.strip_prefix("$ dynamo-sim ")).expect("it has one");
        one_line(&printed(&place.run(&command.replace('\'', ""))))
    });
    let [ring, quorums, clocks, hints, trees, gossip, tail] = &Vec::from_iter(outputs)[..] else { panic!("seven") };
    let number = |text: &str, mark: &str, at: usize| after(text, mark)[at].parse::<f64>().expect(text);
    assert!(ring.contains("got [A, B, C]"), "{ring}");
    assert!(after(quorums, " 5 3 2 ")[0].ends_with('%') && after(quorums, " 5 4 2 ")[0] == "never", "{quorums}");
    assert!(clocks.contains("r2 get cart: D4") && !clocks.contains("D3"), "{clocks}");
    assert_eq!(number(hints, "ok, after", 0), 1.0 + 100.0 + 2.0 + 1.0);
    assert_eq!(number(trees, "✓ anti_entropy.hashes", 0), 2.0 * 16.0);
    // Doerr and Kostrygin: log3 n + log2 ln n, which is 9.1, up to a constant.
    assert!((number(gossip, "push_pull 1024", 0) - 9.1).abs() < 1.0, "{gossip}");
    let before = one_line(&place.ok("sweep slowest-replica --seeds 1"));
    assert_eq!(number(tail, "P99.9 ms", 5), number(&before, "P99.9 ms", 5));
    assert!((number(tail, "P99.9 ms", 8) - (2.0 * number(&before, "P99.9 ms", 8) - 2.0)).abs() < 1.0, "{tail}");
}
