//! Fits delays to the percentiles of simulated clusters whose true delays are hidden, then forecasts a third
//! consistency level and hedged reads, for the reference page.

use std::fmt::Write;

use dynamo_sim::Scenario;
use serde_json::Value as Json;

use super::{format_percentages, parse_measurements};

fn with_overrides(scenario: &Scenario, fields: &Json) -> Scenario {
    scenario
        .clone()
        .overrides(fields.as_object().unwrap().iter().map(|(path, value)| (path.clone(), value.to_string())))
}

/// Runs `scenario` with one override and returns the get latency quantiles in milliseconds.
fn quantiles<const N: usize>(scenario: &Scenario, (path, value): (&str, &str), fractions: [f64; N]) -> [f64; N] {
    let table = scenario.clone().set(path, value).unwrap().run().unwrap().file("latency.csv").unwrap();
    let table = String::from_utf8(table).unwrap();
    fractions.map(|fraction| {
        let row = table.lines().find_map(|row| row.strip_prefix(&format!("get,ok,{fraction},"))).unwrap();
        row.split(',').next().unwrap().parse().unwrap()
    })
}

/// Returns a percentile table for a two-minute run, as a load generator would print it.
fn percentile_table(truth: &Scenario, level: &str) -> String {
    let fractions = [0.5, 0.75, 0.9, 0.95, 0.99];
    let rows = fractions.iter().zip(quantiles(&truth.clone().seed(77), ("cluster.replication.r", level), fractions));
    format!(
        "quantile,get_ms,samples\n{}",
        String::from_iter(rows.map(|(fraction, ms)| format!("{fraction},{ms},60000\n")))
    )
}

/// Returns whether `value` lies within 5% of the range of `forecasts`.
pub fn covers(forecasts: &[f64], value: f64) -> bool {
    forecasts.iter().any(|forecast| 0.95 * forecast <= value)
        && forecasts.iter().any(|forecast| 1.05 * forecast >= value)
}

/// Returns the table for the reference page, followed by how many forecasts meet their bounds.
pub fn table() -> String {
    let mut table = String::from(
        "| cluster | P50, P95, P99 at `all` | at `quorum` with hedges | in the range | widest range |\n|---|---|---|---|---|\n",
    );
    let start =
        Scenario::from_text(include_str!("../../data/fit/start.json")).unwrap().set("measure.judge", false).unwrap();
    let (mut met, mut all_covered) = (0, 0);
    for cluster in serde_json::from_str::<Vec<Json>>(include_str!("../../data/fit/clusters.json")).unwrap() {
        let known = with_overrides(&start, &cluster["known"]);
        let truth = with_overrides(&known, &cluster["hidden"]).seed(99);
        let both = parse_measurements(&[
            ("", &percentile_table(&truth, "quorum")),
            ("level:one", &percentile_table(&truth, "one")),
        ]);
        let fit = known.fit(&both, &["network", "network.client", "cluster.storage.read"]).unwrap();
        let (mut errors, mut covered, mut widest) = (Vec::new(), 0, 1.0);
        let range: Json = serde_json::from_str(&fit.range_json(None).unwrap()).unwrap();
        let points = range["sweep"]["axes"][0]["points"].as_array().unwrap();
        for change in [("cluster.replication.r", "all"), ("cluster.reads.hedge", cluster["hedge"].as_str().unwrap())] {
            let simulate = |scenario: &Scenario| quantiles(scenario, change, [0.5, 0.95, 0.99]);
            let fits: Vec<[f64; 3]> =
                points.iter().map(|point| simulate(&with_overrides(&known, &point["set"]))).collect();
            for (index, value) in simulate(&truth).into_iter().enumerate() {
                let forecasts: Vec<f64> = fits.iter().map(|fit| fit[index]).collect();
                errors.push(forecasts[0] / value - 1.0);
                covered += usize::from(covers(&forecasts, value));
                widest = forecasts
                    .iter()
                    .flat_map(|one| forecasts.iter().map(move |other| one / other))
                    .fold(widest, f64::max);
            }
        }
        let (about, [all, hedged]) =
            (cluster["about"].as_str().unwrap(), [&errors[..3], &errors[3..]].map(format_percentages));
        let _ = writeln!(table, "| {about} | {all} | {hedged} | {covered} of 6 | a factor of {widest:.1} |");
        met += usize::from(errors.iter().all(|error| error.abs() <= 0.2));
        all_covered += covered;
    }
    let share = 100.0 * all_covered as f64 / 48.0;
    format!(
        "{table}\nAll six forecasts within 20%: {met} of 8 clusters. In the range: {all_covered} of 48 values ({share:.0}%).\n"
    )
}
