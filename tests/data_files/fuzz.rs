//! Fuzzes the file parsers for panics. Valid inputs are mutated at random, and accepted mutants are mutated further.
//!
//! Each parser gets the same few thousand inputs in every `cargo test`. `scripts/fuzz-readers.sh` sets `FUZZ_SECONDS`
//! and `FUZZ_SEED` to try others.

use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};

use dynamo_sim::History;
use dynamo_sim_scenario::files::Files;
use dynamo_sim_scenario::source::Memory;
use dynamo_sim_scenario::spec::{Fraction, Position, Rate, Seeds, SignedSpan, Size, Spec, Throughput};
use dynamo_sim_scenario::{Errors, Node, Origin, decoded};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::common::data_files::{QUANTILES, ROUND_TRIPS, SAMPLES, TRACE, fixture_file};
use crate::common::{entries, read};

/// The fragments that mutations insert, separated by `¦`.
const INSERTIONS: &str = ",¦;¦\t¦|¦ ¦\n¦\r¦\"¦'¦#¦//¦#_¦##Inf¦\\¦\\u¦{¦}¦[¦]¦(¦)¦:¦-¦+¦.¦_¦/¦%¦e¦e-999¦E99¦0¦1,500¦1.500¦\
    99999999999999999999999999999999999999999¦18446744073709551615¦9223372036854775807¦µs¦ms¦m¦min¦d¦kB¦Mb¦bps¦ per ¦ in ¦\
    NaN¦nil¦Total¦sep=¦\u{feff}¦\u{a0}¦５¦−¦ß¦𝄞¦:fail¦:cas¦2026-05-01¦1/2/2026 ¦10:00:00¦Z¦Tag=a,¦london¦\0";

struct Fuzzer {
    seed: u64,
    draws: u64,
    insertions: Vec<&'static str>,
}

impl Fuzzer {
    fn below(&mut self, limit: usize) -> usize {
        self.draws += 1;
        (xxh3_64_with_seed(&self.draws.to_le_bytes(), self.seed) % limit as u64) as usize
    }

    fn mutate(&mut self, input: &mut Vec<u8>, other: &[u8]) {
        let from = self.below(input.len() + 1);
        let longest = if self.below(8) == 0 { 60 } else { 3 };
        let to = (from + self.below(longest)).min(input.len());
        let start = self.below(other.len() + 1);
        let new = match self.below(8) {
            0 => Vec::new(),
            1 => vec![self.below(256) as u8; to - from],
            2 => other[start..].iter().take(self.below(40)).copied().collect(),
            3 => input[from..to].repeat(self.below(40)),
            _ => {
                let piece = self.below(self.insertions.len());
                self.insertions[piece].into()
            }
        };
        input.splice(from..to, new);
    }
}

/// Fuzzes a parser with mutations of `seeds`. `accepts` runs it and returns whether it accepted the input.
#[expect(clippy::disallowed_types, clippy::disallowed_methods, reason = "a script says how long to try")]
fn fuzz(name: &str, seeds: &[Vec<u8>], inputs: usize, accepts: impl Fn(&[u8]) -> bool) {
    let number = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().expect("a number"));
    let (seconds, start) = (number("FUZZ_SECONDS"), std::time::Instant::now());
    let mut fuzzer =
        Fuzzer { seed: number("FUZZ_SEED").unwrap_or(1), draws: 0, insertions: INSERTIONS.split('¦').collect() };
    let (mut corpus, mut count, mut accepted) = ([seeds, seeds].concat(), 0, 0);
    while seconds.map_or(count < inputs, |seconds| start.elapsed().as_secs() < seconds) {
        let mut input = corpus[fuzzer.below(corpus.len())].clone();
        for _ in 0..=fuzzer.below(3) {
            let other = fuzzer.below(corpus.len());
            fuzzer.mutate(&mut input, &corpus[other]);
        }
        let Ok(is_accepted) = catch_unwind(AssertUnwindSafe(|| accepts(&input))) else {
            panic!("{name} panicked on b\"{}\"", input.escape_ascii());
        };
        count += 1;
        accepted += usize::from(is_accepted);
        if is_accepted && input.len() < 2_000 {
            corpus[seeds.len() + fuzzer.below(seeds.len())] = input;
        }
    }
    writeln!(std::io::stderr(), "{name}: {count} inputs, {accepted} accepted, no panic").expect("it can be written");
    assert!(accepted > count / 100 && accepted < count, "the damage is neither always fatal nor always harmless");
}

fn fixture_files(is_wanted: impl Fn(&str) -> bool) -> Vec<Vec<u8>> {
    let names =
        entries("tests/data/input").into_iter().filter_map(|path| Some(path.file_name()?.to_str()?.to_string()));
    names.filter(|name| is_wanted(name)).map(|name| fixture_file(&name)).collect()
}

fn parse_spec(scenario: &str) -> Spec {
    let mut file: serde_json::Value = serde_json::from_str(scenario).expect("it is JSON");
    file["version"] = 2.into();
    decoded(&file).expect("it is a scenario")
}

fn is_readable(spec: &Spec, data: &[u8]) -> bool {
    let source = Memory { files: [("data".to_string(), data.to_vec())].into(), ..Memory::default() };
    let mut errors = Errors::default();
    Files::default().read(&mut spec.clone(), &Node::empty_map(Origin::Nowhere), &source, &mut errors);
    errors.is_empty()
}

#[test]
fn fuzzed_csv_tables_cause_no_panic() {
    let mut seeds = fixture_files(|name| name.ends_with(".csv"));
    seeds.extend(
        [
            "Title\n\nquantile;latency\n;ms\nmin;1\np99;2,5\n100%;1.000,5\nTotal;3\n",
            "from to rtt_us\n---- -- ---\nlondon tokyo 5\nlondon sydney 6\ntokyo sydney 7\n",
            "| Time | Op | Key | sizeKb |\n|--|--|--|--|\n| 1/13/2026 1:00 PM | del | '=x | 2 |\n",
        ]
        .map(Vec::from),
    );
    let looped = TRACE.replace("\"data\"", "\"data\", \"loop\": \"1s\", \"speed\": 3");
    let specs = [SAMPLES, QUANTILES, TRACE, &looped, ROUND_TRIPS].map(parse_spec);
    fuzz("tables", &seeds, 600, |data| specs.iter().filter(|spec| is_readable(spec, data)).count() > 0);
}

#[test]
fn fuzzed_quantities_do_not_panic_and_round_trip() {
    let seeds =
        "-1.5ms|1h 30min|2 days 00:01:30,5|1 234,5e-3 µs|2k ops/s|100Mbps|1.5 GiB per hour|4KB|99.9%|1e3..0xff|95.5deg";
    fuzz("quantities", &seeds.split('|').map(Vec::from).collect::<Vec<_>>(), 10_000, |bytes| {
        let text = serde_json::Value::from(String::from_utf8_lossy(bytes));
        // A value that parses must survive encoding and parsing again.
        fn is_readable<T: dynamo_sim_scenario::Decode + std::fmt::Debug>(text: &serde_json::Value) -> bool {
            decoded::<T>(text)
                .inspect(|value| assert_eq!(decoded::<T>(&value.encode()).as_ref(), Some(value)))
                .is_some()
        }
        let parsed = decoded::<Rate>(&text).is_some() | decoded::<Fraction>(&text).is_some();
        let kinds = [
            is_readable::<SignedSpan>,
            is_readable::<Size>,
            is_readable::<Throughput>,
            is_readable::<Seeds>,
            is_readable::<Position>,
        ];
        kinds.iter().fold(parsed, |any, is_read| any | is_read(&text))
    });
}

#[test]
fn fuzzed_history_files_cause_no_panic() {
    let mut seeds = fixture_files(|name| [".edn", ".txt", ".log"].iter().any(|end| name.ends_with(end)));
    seeds.push(read("tests/data/samples/history-2.jsonl").into());
    seeds.push(
        br#"[#a.b{:process 0 :type :invoke :f :cas :value [k ["\u00e4" \a]] :time 1e3 :x #{##NaN (1N)}}]"#.into(),
    );
    fuzz("histories", &seeds, 4_000, |bytes| {
        History::from_bytes("h", bytes.into(), None).map(|history| (history.edn(), history.check().text())).is_ok()
    });
}

fn base64(bytes: &[u8]) -> String {
    const DIGITS: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let digits = |group: &[u8]| {
        let bits = group.iter().fold(0, |bits, byte| bits << 8 | usize::from(*byte)) << (8 * (3 - group.len()));
        (0..=group.len()).map(move |digit| char::from(DIGITS[bits >> (18 - 6 * digit) & 63]))
    };
    bytes.chunks(3).flat_map(digits).collect()
}

#[test]
fn fuzzed_hdr_histogram_logs_cause_no_panic() {
    let bounds = [&3u32.to_be_bytes()[..], &1u64.to_be_bytes(), &u64::MAX.to_be_bytes(), &1f64.to_be_bytes()].concat();
    let counts = [0xff, 0x7f, 2, 4, 0x81, 0x80, 1, 6].repeat(5);
    let encoded = |cookie: u32| [&cookie.to_be_bytes()[..], &[0, 0, 0, 24, 0, 0, 0, 0], &bounds, &counts].concat();
    let v0 = [&0x1c84_9348u32.to_be_bytes()[..], &bounds, &counts].concat();
    let seeds = [
        encoded(0x1c84_9313),
        encoded(0x1c84_9321),
        v0,
        fixture_file("counts.hlog"),
        fixture_file("ycsb-shaped-2ms.hdr"),
    ];
    let spec = parse_spec(&SAMPLES.replace(
        r#"{ "samples": { "file": "data" } }"#,
        r#"{ "scaled": { "by": 1, "of": { "samples": { "file": "data" } } } }"#,
    ));
    // Mutations of the text mostly fail the checksum, so histograms are also mutated before they are encoded.
    fuzz("histogram logs", &seeds, 3_000, |bytes| match bytes.first() {
        Some(b'#') => is_readable(&spec, bytes),
        _ => {
            is_readable(&spec, format!("0.0,1.0,1.0,{}\n0.0,1.0,1.0,{}\n", base64(bytes), base64(&seeds[0])).as_bytes())
        }
    });
}
