//! Nines as JSON and CSV.

use serde_json::{Value as Json, json};

use crate::campaign::nines::{Finding, Goal, Harm, Row};
use crate::results::tables::{self, texts};

/// Six significant digits. Files have six decimals elsewhere, which would leave nothing of these numbers.
fn rounded(value: f64) -> f64 {
    format!("{value:.5e}").parse().expect("a number is read as it is written")
}

/// The name of the file with the likeliest loss of a setting.
pub fn story_file(row: &Row) -> String {
    format!("loss-{}.json", row.setting)
}

/// The numbers of a setting that have no interval.
fn plain_numbers(row: &Row) -> [(&'static str, Option<f64>); 3] {
    [
        ("loss.per_year", row.losses_per_year),
        ("loss.size", row.loss_size),
        ("repair.time_ms", row.repair_time.map(|time| time.as_ms())),
    ]
}

/// All results. `hash` identifies the scenario.
pub fn json(name: &str, hash: &str, goal: &Goal, rows: &[Row], notices: &[String]) -> Json {
    let setting = |row: &Row| {
        let values: Json = row.values.iter().cloned().collect();
        let mut setting = json!({ "setting": row.setting, "values": values, "status": row.status().key() });
        for harm in Harm::ALL {
            setting[harm.metric()] = row.risk(harm).map_or(Json::Null, |risk| {
                let [value, low, high, nines] = [risk.value, risk.low, risk.high, risk.nines()].map(rounded);
                json!({ "value": value, "low": low, "high": high, "nines": nines })
            });
        }
        for (metric, value) in plain_numbers(row) {
            setting[metric] = value.map(rounded).into();
        }
        let weight = row.mean_weight.map(|(mean, error)| json!({ "value": rounded(mean), "error": rounded(error) }));
        setting["trust"] = json!({
            "episodes": row.episodes, "unfinished": row.unfinished, "effective": row.effective.floor() as u64,
            "mean_weight": weight, "time_scale": row.time_scale, "doubts": row.doubts,
        });
        setting["notes"] = json!(row.notes);
        setting["likeliest_loss"] = row.story.as_ref().map(|_| story_file(row)).into();
        setting
    };
    json!({
        "format": 1, "scenario": name, "scenario_hash": hash, "program": crate::results::provenance::program(),
        "seed": goal.seed, "precision": goal.precision, "budget": goal.budget,
        "status": Row::worst_status(rows).key(),
        "settings": rows.iter().map(setting).collect::<Vec<_>>(), "notices": notices,
    })
}

/// A row for each number. The value of an inconclusive one is empty.
pub fn csv(axes: &[String], rows: &[Row]) -> Vec<u8> {
    let mut lines = vec![[texts(&["setting"]), axes.to_vec(), texts(&["metric", "value", "low", "high"])].concat()];
    for row in rows {
        let mut write = |metric: String, numbers: [Option<f64>; 3]| {
            let mut line = vec![row.setting.to_string()];
            line.extend(row.values.iter().map(|(_, value)| value.clone()).chain([metric]));
            line.extend(
                numbers.map(|number| number.map_or(String::new(), |number| json!(rounded(number)).to_string())),
            );
            lines.push(line);
        };
        for harm in Harm::ALL.into_iter().filter(|&harm| row.findings[harm as usize] != Finding::Impossible) {
            let risk = row.risk(harm);
            write(harm.metric().into(), risk.map_or([None; 3], |risk| [risk.value, risk.low, risk.high].map(Some)));
            let nines = risk.map(|risk| (risk.nines(), risk.nines_interval()));
            write(
                format!("{}.nines", harm.metric()),
                nines.map_or([None; 3], |(at, ends)| [at, ends.0, ends.1].map(Some)),
            );
        }
        for (metric, value) in plain_numbers(row).into_iter().filter(|(_, value)| value.is_some()) {
            write(metric.into(), [value, None, None]);
        }
    }
    tables::csv(lines)
}
