//! Fits delays to two consistency modes of a real Garage cluster and forecasts the third, for the reference page.

use std::fmt::Write;

use dynamo_sim::{ComparedSeries, Scenario};

use super::synthetic_clusters::covers;
use super::{format_percentages, parse_measurements};
use crate::common::{read_table, root};

/// Returns a CSV table of P10, P50 and P90 for gets and puts at each node, plus P99 where about a thousand requests
/// were measured.
fn quantiles(layout: &str, mode: &str) -> String {
    let mut text = String::from("op,client,quantile,latency_ms,samples\n");
    for row in read_table("tests/data/garage/latency.csv") {
        let percents = if layout == "jitter" { &[10, 50, 90, 99][..] } else { &[10, 50, 90] };
        for percent in percents.iter().filter(|_| [&row["layout"], &row["mode"], &row["api"]] == [layout, mode, "k2v"])
        {
            let ms = &row[&format!("p{percent}_ms")];
            let _ = writeln!(text, "{},{},{percent}%,{ms},{}", row["op"], row["coordinator"], row["count"]);
        }
    }
    text
}

fn write_row(table: &mut String, title: &str, series: &[ComparedSeries], op: &str) {
    let matching = || series.iter().filter(|series| series.operation == op);
    let errors = |fraction: f64| {
        let quantiles = matching().flat_map(|series| &series.quantiles).filter(|point| point.fraction == fraction);
        format_percentages(&quantiles.map(|point| point.error()).collect::<Vec<_>>())
    };
    let ([p50, p90, p99], at_a) = ([0.5, 0.9, 0.99].map(errors), matching().next().unwrap().quantiles[1]);
    let _ = writeln!(
        table,
        "| {title} | {op} | {:.1} | {:.1} | {p50} | {p90} | {p99} |",
        at_a.measured_ms, at_a.simulated_ms
    );
}

/// Returns the Garage table and findings for the reference page.
pub fn table() -> String {
    let mut table = String::from(
        "| layout | mode | | measured P50 at a, ms | simulated | P50 at a, b, c | P90 | P99 |\n|---|---|---|---|---|---|---|---|\n",
    );
    let mut findings = String::new();
    let links = ["network.links.0.delay", "network.links.1.delay", "network.links.2.delay"];
    let guess = [("network.client", "250us"), ("cluster.storage.write", "250us")]
        .into_iter()
        .chain(links.map(|link| (link, "30ms")));
    let start = Scenario::load(root().join("scenarios/garage.json")).unwrap();
    let start = start.overrides(guess.chain([("expect", "null")]).map(|(path, value)| (path.into(), value.into())));
    for layout in ["constant", "jitter"] {
        let [consistent, degraded, dangerous] =
            ["consistent", "degraded", "dangerous"].map(|mode| quantiles(layout, mode));
        let both = parse_measurements(&[("", &consistent), ("level:one,write-level:quorum", &degraded)]);
        let fit = start.fit(&both, &[&links[..], &["network.client", "storage"]].concat()).unwrap();
        for (mode, series) in ["consistent", "degraded"].into_iter().zip(fit.series().chunks(6)) {
            ["get", "put"]
                .into_iter()
                .for_each(|op| write_row(&mut table, &format!("{layout} | `{mode}`, fitted"), series, op));
        }
        let forecast = fit.scenario().fit(&parse_measurements(&[("put,level:one", &dangerous)]), &[]).unwrap();
        write_row(&mut table, &format!("{layout} | `dangerous`"), forecast.series(), "put");
        let predicted =
            fit.forecasts().iter().find(|predicted| (predicted.level, predicted.operation) == ("one", "put")).unwrap();
        let ((low, high), at_a) = (predicted.range_ms, forecast.series()[0].quantiles[1].measured_ms);
        let verdict = if covers(&[low, high], at_a) { "has" } else { "misses" };
        let kinds: Vec<String> = fit.warnings().iter().map(|warning| format!("`{}`", warning.kind.name())).collect();
        let kinds =
            kinds.chunk_by(|one, other| one == other).map(|same| same[0].as_str()).collect::<Vec<_>>().join(", ");
        let range = format!("{low:.1} to {high:.1} ms, {verdict} the measured one");
        let _ = writeln!(
            findings,
            "- `{layout}`: the range of the median put under `dangerous`, {range}. Warnings: {kinds}."
        );
    }
    format!("{table}\n{findings}")
}
