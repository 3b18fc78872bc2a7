//! The advice of a sweep in `summary.json` and `summary.csv`, and read back from there.

use serde_json::{Number, Value as Json, json};

use crate::campaign::advice::Advice;
use crate::campaign::advice::answer::{Answer, Bound, BoundFit, Fit, SettingFit};
use crate::campaign::advice::evidence::{ALL, BEFORE};
use crate::campaign::advice::frontier::{DominatedSetting, Frontier, TradeOff};
use crate::campaign::advice::harms::{Harm, HarmKind};
use crate::campaign::advice::load_limit::LoadLimit;
use crate::campaign::advice::precision::{LatencyEstimate, Precision, SettingPrecision};
use crate::campaign::advice::wording::significant;

/// Shares of rare harms need significant digits, where other numbers have six decimals.
const DIGITS: usize = 6;

const HARM_COLUMNS: [&str; 6] = ["total", "operations", "runs_with", "fraction", "low", "high"];

fn number(value: f64) -> Json {
    Number::from_f64(significant(value, DIGITS)).map_or(Json::Null, Json::Number)
}

/// Sets `frontier` and `statements` of a summary.
pub(super) fn write_frontier(summary: &mut Json, frontier: Option<&Frontier>) {
    let mut statements: Vec<&String> = Vec::new();
    if let Some(frontier) = frontier {
        let dominated = frontier.dominated.iter();
        let dominated = dominated.map(|one| json!({ "setting": one.setting, "by": one.by, "text": one.text }));
        let trade_offs = frontier.trade_offs.iter();
        let trade_offs = trade_offs.map(|one| json!({ "setting": one.setting, "by": one.by, "text": one.text }));
        summary["frontier"] = json!({
            "of": frontier.of, "window": frontier.window, "best": frontier.best, "dominated": dominated.collect::<Json>(),
            "conclusive": frontier.conclusive, "trade_offs": trade_offs.collect::<Json>(),
            "statements": frontier.statements, "notes": frontier.notes,
        });
        statements.extend(&frontier.statements);
        statements.extend(frontier.dominated.iter().map(|one| &one.text));
        statements.extend(&frontier.notes);
    } else if let Some(fields) = summary.as_object_mut() {
        fields.shift_remove("frontier");
    }
    summary["statements"] = json!(statements);
}

/// Sets `harms`, `answer` and `precision` of a summary.
pub(super) fn write(summary: &mut Json, advice: &Advice) {
    let harm = |harm: &Harm| {
        json!({
            "setting": harm.setting, "kind": harm.kind.key(), "total": harm.total, "operations": harm.operations,
            "runs_with": harm.runs_with, "runs": harm.runs,
            "fraction": number(harm.fraction), "low": number(harm.low), "high": number(harm.high), "text": harm.text(),
        })
    };
    summary["harms"] = advice.harms.iter().map(harm).collect();
    if let Some(answer) = &advice.answer {
        summary["answer"] = answer_json(answer);
    }
    if let Some(precision) = &advice.precision {
        let latency = |one: &LatencyEstimate| {
            let [value, low, high] = [one.value, one.low, one.high].map(number);
            json!({ "metric": one.metric, "window": one.window, "value": value, "low": low, "high": high })
        };
        let setting = |one: &SettingPrecision| {
            let latencies: Json = one.latencies.iter().map(latency).collect();
            json!({ "setting": one.setting, "seeds": one.seeds, "reached": one.reached, "latencies": latencies })
        };
        let settings: Json = precision.settings.iter().map(setting).collect();
        summary["precision"] = json!({ "target": precision.target, "settings": settings });
    }
}

fn answer_json(answer: &Answer) -> Json {
    let bound = |bound: &Bound| {
        json!({
            "text": bound.text, "expectation": bound.expectation, "metric": bound.metric, "window": bound.window,
            "limit": bound.limit, "is_upper": bound.is_upper,
        })
    };
    let verdict = |one: &BoundFit| {
        let [value, low, high] = [one.value, one.low, one.high].map(|value| value.map(number));
        json!({
            "fit": one.fit.key(), "value": value, "low": low, "high": high,
            "violated_runs": one.violated_runs, "note": one.note,
        })
    };
    let setting = |one: &SettingFit| {
        json!({
            "setting": one.setting, "name": one.name, "fit": one.fit.key(), "seeds": one.seeds, "text": one.text,
            "bounds": one.bounds.iter().map(verdict).collect::<Json>(),
        })
    };
    let limit =
        |one: &LoadLimit| json!({ "bound": one.bound, "within": one.within, "beyond": one.beyond, "text": one.text });
    json!({
        "statement": answer.statement, "best": answer.best, "order": answer.order,
        "bounds": answer.bounds.iter().map(bound).collect::<Json>(),
        "settings": answer.settings.iter().map(setting).collect::<Json>(),
        "notes": answer.notes,
        "load_limits": answer.load_limits.iter().map(limit).collect::<Json>(),
    })
}

/// Appends the harms to the rows of `summary.csv`: a header, then a row for each setting.
pub(super) fn append_harms(rows: &mut [Vec<String>], harms: &[Harm]) {
    let share = |share: f64| match significant(share, DIGITS) {
        whole if whole.fract() == 0.0 => format!("{whole}.0"),
        share => share.to_string(),
    };
    let Some((header, rows)) = rows.split_first_mut() else { return };
    for kind in HarmKind::ALL {
        let first = header.len();
        header.extend(HARM_COLUMNS.map(|column| format!("harms.{}.{column}", kind.key())));
        rows.iter_mut().for_each(|row| row.resize(header.len(), String::new()));
        for harm in harms.iter().filter(|harm| harm.kind == kind) {
            let counts = [harm.total, harm.operations, harm.runs_with as u64].map(|count| count.to_string());
            rows[harm.setting][first..]
                .clone_from_slice(&[counts, [harm.fraction, harm.low, harm.high].map(share)].concat());
        }
    }
}

fn list<T>(json: &Json, one: impl Fn(&Json) -> Option<T>) -> Option<Vec<T>> {
    json.as_array()?.iter().map(one).collect()
}

fn text(json: &Json) -> Option<String> {
    json.as_str().map(String::from)
}

fn whole<T: TryFrom<u64>>(json: &Json) -> Option<T> {
    json.as_u64()?.try_into().ok()
}

/// The harms in a summary.
pub fn harms(summary: &Json) -> Vec<Harm> {
    let harm = |json: &Json| {
        Some(Harm {
            setting: whole(&json["setting"])?,
            kind: HarmKind::ALL.into_iter().find(|kind| json["kind"] == kind.key())?,
            total: whole(&json["total"])?,
            operations: whole(&json["operations"])?,
            runs_with: whole(&json["runs_with"])?,
            runs: whole(&json["runs"])?,
            fraction: json["fraction"].as_f64()?,
            low: json["low"].as_f64()?,
            high: json["high"].as_f64()?,
        })
    };
    summary["harms"].as_array().into_iter().flatten().filter_map(harm).collect()
}

/// The frontier in a summary.
pub fn frontier(summary: &Json) -> Option<Frontier> {
    let json = summary.get("frontier")?;
    let dominated = |json: &Json| {
        let (setting, by) = (whole(&json["setting"])?, list(&json["by"], whole)?);
        Some(DominatedSetting { setting, by, text: text(&json["text"]).unwrap_or_default() })
    };
    let trade_off = |json: &Json| {
        Some(TradeOff { setting: whole(&json["setting"])?, by: whole(&json["by"])?, text: text(&json["text"])? })
    };
    Some(Frontier {
        of: list(&json["of"], text)?,
        best: list(&json["best"], whole)?,
        dominated: list(&json["dominated"], dominated)?,
        statements: list(&json["statements"], text).unwrap_or_default(),
        notes: list(&json["notes"], text).unwrap_or_default(),
        window: if json["window"] == BEFORE { BEFORE } else { ALL },
        conclusive: json["conclusive"] != false,
        trade_offs: list(&json["trade_offs"], trade_off).unwrap_or_default(),
    })
}

/// The answer in a summary.
pub fn answer(summary: &Json) -> Option<Answer> {
    let fit = |json: &Json| Fit::ALL.into_iter().find(|fit| json["fit"] == fit.key());
    let bound = |json: &Json| {
        Some(Bound {
            text: text(&json["text"])?,
            expectation: whole(&json["expectation"])?,
            metric: text(&json["metric"]),
            window: text(&json["window"]),
            limit: json["limit"].as_f64(),
            is_upper: json["is_upper"].as_bool()?,
        })
    };
    let verdict = |json: &Json| {
        let [value, low, high] = ["value", "low", "high"].map(|name| json[name].as_f64());
        let (violated_runs, note) = (whole(&json["violated_runs"])?, text(&json["note"])?);
        Some(BoundFit { fit: fit(json)?, value, low, high, violated_runs, note })
    };
    let setting = |json: &Json| {
        Some(SettingFit {
            setting: whole(&json["setting"])?,
            name: text(&json["name"])?,
            fit: fit(json)?,
            seeds: whole(&json["seeds"])?,
            text: text(&json["text"])?,
            bounds: list(&json["bounds"], verdict)?,
        })
    };
    let limit = |json: &Json| {
        let (within, beyond) = (whole(&json["within"]), whole(&json["beyond"]));
        Some(LoadLimit { bound: whole(&json["bound"])?, within, beyond, text: text(&json["text"])? })
    };
    let json = summary.get("answer")?;
    Some(Answer {
        statement: text(&json["statement"])?,
        best: list(&json["best"], whole)?,
        order: text(&json["order"])?,
        bounds: list(&json["bounds"], bound)?,
        settings: list(&json["settings"], setting)?,
        notes: list(&json["notes"], text)?,
        load_limits: list(&json["load_limits"], limit).unwrap_or_default(),
    })
}

/// The precision in a summary.
pub fn precision(summary: &Json) -> Option<Precision> {
    let latency = |json: &Json| {
        let [value, low, high] = ["value", "low", "high"].map(|name| json[name].as_f64());
        let (metric, window) = (text(&json["metric"])?, text(&json["window"])?);
        Some(LatencyEstimate { metric, window, value: value?, low: low?, high: high? })
    };
    let setting = |json: &Json| {
        Some(SettingPrecision {
            setting: whole(&json["setting"])?,
            seeds: whole(&json["seeds"])?,
            reached: json["reached"].as_bool()?,
            latencies: list(&json["latencies"], latency)?,
        })
    };
    let json = summary.get("precision")?;
    Some(Precision { target: json["target"].as_f64()?, settings: list(&json["settings"], setting)? })
}
