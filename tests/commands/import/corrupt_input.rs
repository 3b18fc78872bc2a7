//! In every input format, a corrupted or prefixed line is read, listed as ignored, or refused with its line number.

use dynamo_sim::{InputFile, Measurements};

use super::{PROXY, RING, SCHEMA, STATUS, TABLE, YAML, try_import};

/// The model and what is listed as left out, or the error.
type Reading = Result<(String, Vec<String>), String>;

type Reader = fn(&str) -> Reading;

fn imported(text: &str) -> Reading {
    let import = try_import(&[text], |_| ())?;
    Ok((import.scenario_json().into(), import.not_simulated().iter().map(|own| format!("{own:?}")).collect()))
}

fn measured(text: &str) -> Reading {
    let all = Measurements::default().with("", &InputFile::from_text("f", text)).map_err(|error| error.to_string())?;
    Ok(format!("{all:?}")
        .split_once("notes:")
        .map(|(series, notes)| (series.into(), notes.split("\"f: ").map(String::from).collect()))
        .unwrap())
}

const SAMPLES: [(&str, Reader); 12] = [
    (YAML, imported),
    (SCHEMA, imported),
    (STATUS, imported),
    (RING, imported),
    (TABLE, imported),
    (include_str!("../../data/import/files/scylla-operator.yaml"), imported),
    (include_str!("../../data/import/k8ssandra-two-documents.yaml"), imported),
    (PROXY, measured),
    (include_str!("../../data/fit/files/stress.txt"), measured),
    (include_str!("../../data/fit/files/latte.txt"), measured),
    (include_str!("../../data/import/ycsb-summary.txt"), measured),
    (include_str!("../../data/import/percentiles-across.csv"), measured),
];

/// Versions of a line, each with whether it still says the same.
fn damaged(line: &str) -> Vec<(String, bool)> {
    let signs: Vec<(usize, char)> = line.char_indices().filter(|(_, sign)| !sign.is_whitespace()).collect();
    let garbled = (0..4).filter_map(|third| signs.get(third * signs.len().saturating_sub(1) / 3));
    let garbled = garbled.map(|(at, sign)| (format!("{}x{}", &line[..*at], &line[at + sign.len_utf8()..]), false));
    let decorated = [format!("{line}  <-- see here"), format!("=> {line}"), format!("**{line}**")];
    garbled.chain(decorated.map(|own| (own, true))).collect()
}

/// Checks every so many lines of all samples.
fn assert_accounted_for(stride: usize) {
    let mut wrong = Vec::new();
    for (sample, read) in SAMPLES {
        let (lines, (clean, usual)) = (sample.lines().collect::<Vec<_>>(), read(sample).unwrap());
        for (at, line) in lines.iter().enumerate().skip(stride / 2).step_by(stride).filter(|(_, line)| !line.is_empty())
        {
            let with = |own: &str| read(&[&lines[..at], &[own], &lines[at + 1..]].concat().join("\n"));
            let dropped = with("");
            for (own, says_the_same) in damaged(line) {
                let fault = match with(&own) {
                    Err(error) if error.strip_prefix("f:").is_some_and(|rest| rest.starts_with(char::is_numeric)) => {
                        continue;
                    }
                    Err(error) if error.starts_with("f:") && dropped.is_err() => continue,
                    Err(error) => format!("no line in {error:?}"),
                    Ok((model, listed)) if model == clean || listed.iter().any(|own| !usual.contains(own)) => continue,
                    Ok((model, _)) if dropped.as_ref().is_ok_and(|own| own.0 == model) => "dropped in silence".into(),
                    Ok(_) if says_the_same => "misread".into(),
                    Ok(_) => continue,
                };
                wrong.push(format!("{own:?}: {fault}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "slow"]
fn corrupting_every_seventh_input_line_never_makes_import_drop_or_misread_it_silently() {
    assert_accounted_for(7);
}

#[test]
#[ignore = "too slow for CI: takes half a minute"]
fn corrupting_any_input_line_never_makes_import_drop_or_misread_it_silently() {
    assert_accounted_for(1);
}
