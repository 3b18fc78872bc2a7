//! Formats the results of `nines` as JSON and CSV.

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::StatusExt;
use dynamo_sim_campaign::nines::{Bias, CrossCheck, EpisodeOptions, Risk, RiskOutcome, SettingRisks};
use dynamo_sim_core::check::ExpectationResult;
use dynamo_sim_core::measure::RiskKind;
use dynamo_sim_data::encoding::round_for_storage;
use dynamo_sim_data::{to_csv, to_strings};
use serde_json::{Value as Json, json};

/// Returns the name of the scenario file that shows a setting's most likely data loss.
pub fn loss_scenario_file_name(row: &SettingRisks) -> String {
    format!("loss-{}.json", row.setting)
}

/// Returns the metrics of a setting that have no confidence interval.
fn point_metrics(row: &SettingRisks) -> [(&'static str, Option<f64>); 4] {
    [
        ("loss.per_year", row.losses_per_year),
        ("loss.size", row.loss_size),
        ("repair.time_ms", row.repair_time.map(|time| time.as_ms())),
        ("repair.bytes_per_second", row.refill_rate),
    ]
}

fn bias_key(bias: Bias) -> &'static str {
    if bias == Bias::UpperBound { "upper_bound" } else { "may_be_low" }
}

/// Returns the key for the bias of a risk's nines, which fall as the risk rises.
fn nines_bias_key(bias: Bias) -> &'static str {
    if bias == Bias::UpperBound { "lower_bound" } else { "may_be_high" }
}

/// Converts a risk to JSON. A count of outages is not a probability, so it gets no `nines` key.
fn risk_json(kind: RiskKind, risk: Risk) -> Json {
    let mut json = json!({ "value": round_for_storage(risk.value), "low": round_for_storage(risk.low), "high": round_for_storage(risk.high) });
    if !kind.is_count() {
        json["nines"] = round_for_storage(risk.nines()).into();
    }
    json
}

/// Converts the risks from simulated episodes to JSON, each with the analytic value that it cross-checks.
fn cross_check_json(check: &CrossCheck) -> Json {
    let entry = |(index, kind): (usize, &RiskKind)| {
        let episodes = check.simulated[index].map(|risk| risk_json(*kind, risk));
        (kind.word(), json!({ "sum": round_for_storage(check.analytic[index]), "episodes": episodes }))
    };
    CrossCheck::KINDS.iter().enumerate().map(entry).collect()
}

fn limit_json(limit: &ExpectationResult) -> Json {
    json!({
        "expectation": limit.expectation, "setting": limit.setting, "text": limit.text,
        "value": limit.value.map(round_for_storage), "verdict": Status::from_verdict(limit.verdict).key(),
        "because": limit.because,
    })
}

/// Returns all results as JSON. `hash` identifies the scenario.
pub fn json(
    name: &str,
    hash: &str,
    goal: &EpisodeOptions,
    rows: &[SettingRisks],
    limits: &[ExpectationResult],
    notices: &[String],
) -> Json {
    let setting = |row: &SettingRisks| {
        let values: Json = row.values.iter().cloned().collect();
        let mut setting = json!({ "setting": row.setting, "values": values, "status": row.status(limits).key() });
        for &kind in RiskKind::ALL {
            setting[kind.word()] = row.risk(kind).map_or(Json::Null, |risk| {
                let mut json = risk_json(kind, risk);
                let cause = row.causes[kind as usize].as_ref();
                json["bias"] = risk.bias.map(bias_key).into();
                json["cause"] =
                    cause.map(|cause| json!({ "name": cause.name, "share": round_for_storage(cause.share) })).into();
                json
            });
        }
        for (metric, value) in point_metrics(row) {
            setting[metric] = value.map(round_for_storage).into();
        }
        setting["check"] = row.cross_check.as_ref().map(cross_check_json).into();
        let CrossCheck { episodes, unfinished, effective_samples: effective, mean_weight, .. } =
            row.cross_check.clone().unwrap_or_default();
        let weight = mean_weight
            .map(|(mean, error)| json!({ "value": round_for_storage(mean), "error": round_for_storage(error) }));
        // These keys are present even without episodes, since existing programs look for them.
        let weight = if row.cross_check.is_some() { weight } else { Some(json!({ "value": null, "error": null })) };
        setting["trust"] = json!({
            "episodes": episodes, "unfinished": unfinished, "effective": effective.floor() as u64,
            "mean_weight": weight, "time_scale": row.time_scale, "doubts": row.inconclusive_reasons,
        });
        setting["notes"] = json!(row.all_notes());
        setting["likeliest_loss"] = row.loss_scenario.as_ref().map(|_| loss_scenario_file_name(row)).into();
        setting
    };
    json!({
        "format": 4, "scenario": name, "scenario_hash": hash, "program": dynamo_sim_results::program(),
        "seed": goal.seed, "precision": goal.precision, "budget": goal.budget,
        "status": SettingRisks::worst_status(rows, limits).key(),
        "expect": limits.iter().map(limit_json).collect::<Vec<_>>(),
        "settings": rows.iter().map(setting).collect::<Vec<_>>(), "notices": notices,
    })
}

/// Returns the estimates as CSV, with one row per metric. An inconclusive estimate has an empty value.
pub fn csv(axes: &[String], rows: &[SettingRisks]) -> Vec<u8> {
    let mut lines = vec![
        [to_strings(&["setting"]), axes.to_vec(), to_strings(&["metric", "value", "low", "high", "value_bias"])]
            .concat(),
    ];
    for row in rows {
        let mut write = |metric: String, numbers: [Option<f64>; 3], bias: Option<&str>| {
            let mut line = vec![row.setting.to_string()];
            line.extend(row.values.iter().map(|(_, value)| value.clone()).chain([metric]));
            line.extend(numbers.map(|number| {
                number
                    .filter(|number| number.is_finite())
                    .map_or(String::new(), |number| json!(round_for_storage(number)).to_string())
            }));
            line.push(bias.unwrap_or_default().into());
            lines.push(line);
        };
        let with_interval =
            |risk: Option<Risk>| risk.map_or([None; 3], |risk| [risk.value, risk.low, risk.high].map(Some));
        for &kind in RiskKind::ALL.iter().filter(|&&kind| row.outcomes[kind as usize] != RiskOutcome::Impossible) {
            let bias = row.risk(kind).and_then(|risk| risk.bias);
            write(kind.word().into(), with_interval(row.risk(kind)), bias.map(bias_key));
            if !kind.is_count() {
                let nines = row.risk(kind).map(|risk| (risk.nines(), risk.nines_interval()));
                let nines = nines.map_or([None; 3], |(value, interval)| [value, interval.0, interval.1].map(Some));
                write(format!("{}.nines", kind.word()), nines, bias.map(nines_bias_key));
            }
        }
        for (kind, risk) in row.cross_check.iter().flat_map(|check| CrossCheck::KINDS.into_iter().zip(check.simulated))
        {
            write(format!("{}.episodes", kind.word()), with_interval(risk), None);
        }
        for (metric, value) in point_metrics(row).into_iter().filter(|(_, value)| value.is_some()) {
            write(metric.into(), [value, None, None], None);
        }
    }
    to_csv(lines)
}
