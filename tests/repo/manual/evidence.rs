//! Checks that the evidence table matches the reference pages, and that the README matches the table.

use super::read_page;

/// Returns the cells of each table row in `text`, without emphasis and markers.
fn rows(text: &str) -> Vec<Vec<String>> {
    let cell = |cell: &str| cell.replace(['*', '●'], "").trim().to_string();
    text.lines().filter_map(|line| line.strip_prefix('|')).map(|line| line.split('|').map(cell).collect()).collect()
}

fn section<'a>(text: &'a str, heading: &str) -> &'a str {
    let (_, rest) = text.split_once(heading).expect("the page has the heading");
    rest.split("\n#").next().unwrap_or_default()
}

/// Formats the sums of two columns as "34 of 42", over the rows that have counts in both.
fn format_agreement<'a>(rows: impl IntoIterator<Item = &'a Vec<String>>, today: usize, measures: usize) -> String {
    let counts = |row: &Vec<String>| Some((row.get(today)?.parse::<u32>().ok()?, row[measures].parse::<u32>().ok()?));
    let (agreeing, all) = rows.into_iter().filter_map(counts).fold((0, 0), |sum, row| (sum.0 + row.0, sum.1 + row.1));
    format!("{agreeing} of {all}")
}

#[test]
fn evidence_table_matches_reference_pages() {
    let (cassandra, riak) = (read_page("results/reference/cassandra.md"), read_page("results/reference/riak.md"));
    let table = rows(&read_page("docs/evidence.md"));
    let [_, _, healthy, stress, faults, independent, riak_row, ..] = &table[..] else { panic!("five rows: {table:?}") };

    let latency = rows(section(&cassandra, "## Latency and staleness"));
    let healthy_summary = |percentile: &str| {
        let named = latency.iter().filter(|row| row[0].ends_with(&format!("short runs: {percentile}")));
        format!("{percentile}: {}", format_agreement(named, 4, 1))
    };
    let experiments = latency.iter().filter(|row| row[0].starts_with('['));
    let (long, stressed): (Vec<_>, Vec<_>) = experiments.partition(|row| row[0].starts_with("[`tail`]"));
    let short = ["P50", "P99", "P99.9"].map(healthy_summary).join("; ");
    assert_eq!(healthy[1], format!("{short}; in long runs: {}", format_agreement(long, 4, 1)));
    assert_eq!(stress[1], format_agreement(stressed, 4, 1));
    let with_faults = rows(section(&cassandra, "## Faults"));
    let (predicted, corrected): (Vec<_>, Vec<_>) = with_faults.iter().partition(|row| row[0].contains("no correction"));
    assert_eq!(faults[1], format_agreement(corrected, 4, 2));
    assert_eq!(independent[1], format_agreement(predicted, 4, 2));
    assert_eq!(riak_row[1], format_agreement(&rows(&riak), 2, 0));

    let readme = read_page("README.md");
    let [p99, p999] = ["P99", "P99.9"].map(|name| healthy_summary(name).replace(&format!("{name}: "), ""));
    let worst = stress[3].split_once(": ").expect("a miss has numbers").1.replace(", ", " for a real ");
    for headline in [&p99, &p999, &independent[1], &worst] {
        assert!(section(&readme, "## Evidence and limits").contains(headline), "the README lacks {headline}");
    }

    for (row, reference) in [
        (healthy, &cassandra),
        (stress, &cassandra),
        (faults, &cassandra),
        (independent, &cassandra),
        (riak_row, &riak),
    ] {
        let (_, numbers) = row[3].split_once(": ").expect("a miss has numbers");
        let numbers: Vec<_> = numbers.split(", ").filter_map(|number| number.split(' ').next()).collect();
        let [simulated, real] = numbers[..] else { panic!("two numbers: {numbers:?}") };
        let is_gap = reference.contains(&format!("real {real}, simulated {simulated} ("));
        // A range may follow the simulated value.
        let is_missed = |line: &str| ["*", " ("].iter().any(|end| line.contains(&format!("**{simulated}{end}")));
        let has_both = |line: &str| line.contains(&format!("| {real} |")) && is_missed(line);
        assert!(is_gap || reference.lines().any(has_both), "{}", row[3]);
    }
}
