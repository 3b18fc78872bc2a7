//! Tests that a table gives the same run in any CSV dialect, unit and encoding.

use std::io::Write;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use crate::common::data_files::{QUANTILES, ROUND_TRIPS, SAMPLES, TRACE, config_debug_string};

/// A table cell, independent of the dialect.
#[derive(Clone, Debug)]
enum Cell {
    Text(String),
    /// The name of a column of durations.
    Heading(&'static str),
    Microseconds(u32),
    Missing,
}

#[derive(Clone, Debug)]
struct Dialect {
    separator: u8,
    quotes_all: bool,
    has_decimal_comma: bool,
    /// The unit's name and its length in microseconds.
    unit: (&'static str, f64),
    /// A heading template with `N` for the name and `U` for the unit. `None` puts the unit into each cell.
    heading: Option<&'static str>,
    has_exponents: bool,
    missing: &'static str,
    preamble: &'static str,
    has_index: bool,
    line_end: &'static str,
    encoding: &'static str,
}

fn dialect() -> impl Strategy<Value = Dialect> {
    let units = select(vec![("ms", 1e3), ("µs", 1.0), ("s", 1e6), ("Milliseconds", 1e3), ("usec", 1.0)]);
    let headings = select(vec![None, Some("N_U"), Some("N (U)"), Some("N [U]"), Some("N in U")]);
    let preambles = select(vec!["", "\n\n", "Measurements\n\n", "# exported, by \"hand\n# in May\n"]);
    let numbers = (any::<bool>(), units, headings, any::<bool>(), select(vec!["", "-", "NaN", "#N/A"]));
    let file = (select(vec!["\n", "\r\n", "\r"]), select(vec!["utf-8", "marked", "utf-16le", "utf-16be", "gzip"]));
    (select(b",;\t|".to_vec()), any::<bool>(), numbers, preambles, any::<bool>(), file).prop_map(
        |(
            separator,
            quotes_all,
            (has_decimal_comma, unit, heading, has_exponents, missing),
            preamble,
            has_index,
            (line_end, encoding),
        )| Dialect {
            separator,
            quotes_all,
            has_decimal_comma,
            unit,
            heading,
            has_exponents,
            missing,
            preamble,
            has_index,
            line_end,
            encoding,
        },
    )
}

impl Dialect {
    fn format_cell(&self, cell: &Cell) -> String {
        match cell {
            Cell::Text(text) => text.clone(),
            Cell::Heading(name) => self.heading.unwrap_or("N").replace('N', name).replace('U', self.unit.0),
            Cell::Missing => self.missing.into(),
            Cell::Microseconds(us) => {
                let amount = f64::from(*us) / self.unit.1;
                // Avoid exactly three decimals, because the comma in `1,500` could also be a thousands separator.
                let number = if self.has_exponents { format!("{amount:.18e}") } else { format!("{amount:.6}") };
                let number = if self.has_decimal_comma { number.replace('.', ",") } else { number };
                if self.heading.is_some() { number } else { format!("{number} {}", self.unit.0) }
            }
        }
    }

    fn write(&self, rows: &[Vec<Cell>]) -> Vec<u8> {
        let style = if self.quotes_all { csv::QuoteStyle::Always } else { csv::QuoteStyle::Necessary };
        let mut writer = csv::WriterBuilder::new().delimiter(self.separator).quote_style(style).from_writer(Vec::new());
        for (number, row) in rows.iter().enumerate() {
            let index =
                self.has_index.then(|| number.checked_sub(1).map_or("index".into(), |number| number.to_string()));
            writer
                .write_record(index.into_iter().chain(row.iter().map(|cell| self.format_cell(cell))))
                .expect("memory");
        }
        let table = String::from_utf8(writer.into_inner().expect("memory")).expect("it is text");
        let text = format!("{}{table}", self.preamble).replace('\n', self.line_end);
        let marked = format!("\u{feff}{text}");
        match self.encoding {
            "marked" => marked.into(),
            "utf-16le" => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            "utf-16be" => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            "gzip" => {
                let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
                packed.write_all(text.as_bytes()).and_then(|()| packed.finish()).expect("memory")
            }
            _ => text.into(),
        }
    }
}

/// Builds each kind of table from the ascending values `us`, and returns its scenario, cells and canonical text.
fn tables(us: &[u32], keys: &[String]) -> [(&'static str, Vec<Vec<Cell>>, String); 4] {
    use Cell::{Heading, Microseconds, Missing};
    let text = |text: &str| Cell::Text(text.into());
    let with_header =
        |header: Vec<Cell>, rows: &mut dyn Iterator<Item = Vec<Cell>>| std::iter::once(header).chain(rows).collect();
    let samples = with_header(vec![Heading("latency")], &mut us.iter().map(|us| vec![Microseconds(*us)]));
    let fractions = ["0", "10%", "50%", "p90", "99%", "1"].iter().zip(us);
    let quantiles = with_header(
        vec![text("quantile"), Heading("value")],
        &mut fractions.map(|(quantile, us)| vec![text(quantile), Microseconds(*us)]),
    );
    let points = [0.0, 0.1, 0.5, 0.9, 0.99, 1.0].iter().zip(us).map(|(quantile, us)| format!("{quantile},{us}us\n"));
    let operations = us.iter().zip(keys);
    let trace = with_header(
        vec![Heading("at"), text("op"), text("key")],
        &mut operations.clone().map(|(us, key)| vec![Microseconds(*us), text("get"), text(key)]),
    );
    let operations = operations.map(|(us, key)| format!("{us}us,get,\"{}\"\n", key.replace('"', "\"\"")));
    let &[a, b, c, d, e, f] = us else { panic!("there are six values") };
    let trips = vec![
        vec![Heading("rtt"), text("london"), text("tokyo"), text("sydney")],
        vec![text("london"), Missing, Microseconds(a), Microseconds(b)],
        vec![text("tokyo"), Microseconds(c), Missing, Microseconds(d)],
        vec![text("sydney"), Microseconds(e), Microseconds(f), Missing],
    ];
    [
        (SAMPLES, samples, us.iter().map(|us| format!("{us}us\n")).collect()),
        (QUANTILES, quantiles, points.collect()),
        (TRACE, trace, format!("at,op,key\n{}", operations.collect::<String>())),
        (ROUND_TRIPS, trips, format!("us,london,tokyo,sydney\nlondon,,{a},{b}\ntokyo,{c},,{d}\nsydney,{e},{f},\n")),
    ]
}

proptest! {
    #![proptest_config(crate::scenario::fuzz::fuzz_config())]

    #[test]
    fn table_gives_same_run_in_every_dialect(
        dialect in dialect(),
        mut us in vec(1..900_000u32, 6),
        keys in vec("[a-zä#][a-z0-9,;|\" ]{0,5}[a-z0-9]", 6),
        kind in 0..4usize,
    ) {
        us.sort_unstable();
        let (scenario, rows, clean) = &tables(&us, &keys)[kind];
        let written = dialect.write(rows);
        let text = String::from_utf8_lossy(&written).into_owned();
        prop_assert!(config_debug_string(scenario, written) == config_debug_string(scenario, clean.as_str()), "{text}");
    }
}
