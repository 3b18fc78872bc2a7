//! Corrupts one line of an input file, or adds text around it. Tests that the reader of every format then parses the
//! line, lists it as ignored, or rejects it with its line number.

use dynamo_sim::{InputFile, Measurements};

use super::{PROXY, RING, SCHEMA, STATUS, TABLE, YAML, try_import};

/// The parsed model and the items listed as ignored, or the error.
type ParseResult = Result<(String, Vec<String>), String>;

type Reader = fn(&str) -> ParseResult;

fn read_import(text: &str) -> ParseResult {
    let import = try_import(&[text], |_| ())?;
    Ok((import.scenario_json().into(), import.not_simulated().iter().map(|finding| format!("{finding:?}")).collect()))
}

fn read_measurements(text: &str) -> ParseResult {
    let all = Measurements::default().with("", &InputFile::from_text("f", text)).map_err(|error| error.to_string())?;
    Ok(format!("{all:?}")
        .split_once("notes:")
        .map(|(series, notes)| (series.into(), notes.split("\"f: ").map(String::from).collect()))
        .unwrap())
}

const SAMPLES: [(&str, Reader); 12] = [
    (YAML, read_import),
    (SCHEMA, read_import),
    (STATUS, read_import),
    (RING, read_import),
    (TABLE, read_import),
    (include_str!("../../data/import/files/scylla-operator.yaml"), read_import),
    (include_str!("../../data/import/k8ssandra-two-documents.yaml"), read_import),
    (PROXY, read_measurements),
    (include_str!("../../data/fit/files/stress.txt"), read_measurements),
    (include_str!("../../data/fit/files/latte.txt"), read_measurements),
    (include_str!("../../data/import/ycsb-summary.txt"), read_measurements),
    (include_str!("../../data/import/percentiles-across.csv"), read_measurements),
];

/// Returns corrupted variants of `line`, each with whether its meaning is unchanged.
fn corruptions(line: &str) -> Vec<(String, bool)> {
    let chars: Vec<(usize, char)> = line.char_indices().filter(|(_, character)| !character.is_whitespace()).collect();
    let garbled = (0..4).filter_map(|third| chars.get(third * chars.len().saturating_sub(1) / 3));
    let garbled = garbled
        .map(|(offset, character)| (format!("{}x{}", &line[..*offset], &line[offset + character.len_utf8()..]), false));
    let decorated = [format!("{line}  <-- see here"), format!("=> {line}"), format!("**{line}**")];
    garbled.chain(decorated.map(|variant| (variant, true))).collect()
}

/// Corrupts every `stride`-th line of each sample, and asserts that none is silently dropped or misread.
fn assert_corruption_handled(stride: usize) {
    let mut wrong = Vec::new();
    for (sample, read) in SAMPLES {
        let (lines, (clean, usual)) = (sample.lines().collect::<Vec<_>>(), read(sample).unwrap());
        for (index, line) in
            lines.iter().enumerate().skip(stride / 2).step_by(stride).filter(|(_, line)| !line.is_empty())
        {
            let read_with =
                |replacement: &str| read(&[&lines[..index], &[replacement], &lines[index + 1..]].concat().join("\n"));
            let dropped = read_with("");
            for (variant, keeps_meaning) in corruptions(line) {
                let fault = match read_with(&variant) {
                    Err(error) if error.strip_prefix("f:").is_some_and(|rest| rest.starts_with(char::is_numeric)) => {
                        continue;
                    }
                    Err(error) if error.starts_with("f:") && dropped.is_err() => continue,
                    Err(error) => format!("no line in {error:?}"),
                    Ok((model, listed)) if model == clean || listed.iter().any(|note| !usual.contains(note)) => {
                        continue;
                    }
                    Ok((model, _)) if dropped.as_ref().is_ok_and(|parsed| parsed.0 == model) => {
                        "dropped in silence".into()
                    }
                    Ok(_) if keeps_meaning => "misread".into(),
                    Ok(_) => continue,
                };
                wrong.push(format!("{variant:?}: {fault}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "slow"]
fn corrupting_every_seventh_line_is_never_silent() {
    assert_corruption_handled(7);
}

#[test]
#[ignore = "too slow for CI: takes half a minute"]
fn corrupting_any_line_is_never_silent() {
    assert_corruption_handled(1);
}
