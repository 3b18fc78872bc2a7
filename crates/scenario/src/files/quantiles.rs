//! Parses quantile tables, which have a fraction and a value in each row.

use dynamo_sim_data::files::{FileErrors, Parsed, likely_value_columns};
use dynamo_sim_data::quantity::{Dimension, ParseContext};
use dynamo_sim_data::text::excerpt;
use dynamo_sim_data::{Decimal, quantity};

use super::quantile_labels::{QUANTILE_HEADINGS, parse_named_quantile, parse_quantile};
use super::sheet::{Sheet, is_summary, no_rows_error};
use super::table::TableLine;
use crate::spec::{QuantilePoint, Quantity, check_points};
use crate::values::numbers::Fraction;

/// Parses the points of a quantile function.
pub(super) fn read<T: Quantity>(text: &str, dimension: Dimension) -> Result<Parsed<Vec<QuantilePoint<T>>>, FileErrors> {
    let mut sheet = Sheet::parse_numeric(text, 2)?;
    // The output of pandas' `describe` has rows for the count, mean and standard deviation among the quantiles.
    let is_point = |row: &TableLine<'_>| !is_summary(row.cell(0)) || parse_named_quantile(row.cell(0)).is_some();
    let first = sheet.rows().find(is_point).ok_or_else(no_rows_error)?;
    let width = if sheet.headings.is_empty() { first.width() } else { sheet.headings.len() }.max(2);
    let [fraction_column, value_column] = select_columns(&mut sheet, &first, dimension)?;
    let decimal_mark = sheet.detect_decimal_mark(&[fraction_column, value_column]);
    let mut values = sheet.column(value_column, dimension, decimal_mark)?;
    sheet.inherit_unit(&mut values);
    let context = ParseContext { default_unit: None, ..values.context };
    let last = sheet
        .rows()
        .filter(is_point)
        .last()
        .and_then(|row| quantity::parse_number(row.cell(fraction_column), context).ok());
    let has_percent_sign = sheet.headings.get(fraction_column).is_some_and(|heading| heading.text.contains('%'));
    let in_percent = has_percent_sign || last.is_some_and(|last: Decimal| last.times(1) == Ok(100));
    let point = |row: &TableLine<'_>| {
        sheet.check_width(row, width, width)?;
        let fraction =
            parse_quantile(row.cell(fraction_column), context, in_percent).map_err(|error| error.field("fraction"))?;
        values
            .parse_required_amount(row)
            .map(|value| QuantilePoint { at: Fraction(fraction), value: T::of(value) })
            .map_err(|error| error.field("value"))
    };
    let mut points = Vec::new();
    let mut errors = FileErrors::default();
    for row in sheet.rows().filter(is_point) {
        match point(&row) {
            Ok(point) => points.push(point),
            Err(reason) => errors.add(row.line, reason),
        }
    }
    errors.into_result(())?;
    drop_rounded_repeats(&mut points, |point| (point.at.0, point.value));
    check_points(&points).map_err(FileErrors::for_file)?;
    Ok(Parsed { value: points, notices: sheet.notices })
}

/// Keeps only the last of several rows that have the same fraction above 0.99. Tools such as HdrHistogram print
/// fractions ever closer to 1, until they are equal after rounding. Other duplicates are kept, since they reveal that a
/// table has several series.
pub(super) fn drop_rounded_repeats<P: Copy, V: PartialOrd>(rows: &mut Vec<P>, point: impl Fn(&P) -> (f64, V)) {
    const TAIL: f64 = 0.99;
    if rows.first().is_some_and(|first| point(first).0 < TAIL) && rows.is_sorted_by_key(&point) {
        rows.dedup_by(|next, kept| {
            let is_repeat = point(next).0 == point(kept).0 && point(next).0 > TAIL;
            if is_repeat {
                *kept = *next;
            }
            is_repeat
        });
    }
}

/// Returns the indices of the fraction column and the value column.
fn select_columns(
    sheet: &mut Sheet<'_>,
    first: &TableLine<'_>,
    dimension: Dimension,
) -> Result<[usize; 2], FileErrors> {
    let headings = &sheet.headings;
    let is_quantile_heading = |index: &usize| {
        QUANTILE_HEADINGS.contains(&&*headings[*index].name) || headings[*index].unit.as_deref() == Some("%")
    };
    let quantile_column = (0..headings.len()).find(is_quantile_heading);
    let mut candidates = likely_value_columns(headings, first, dimension);
    candidates.retain(|index| Some(*index) != quantile_column);
    match (quantile_column, &candidates[..]) {
        (Some(1), _) if headings.len() == 2 => Ok([1, 0]),
        _ if headings.len() <= 2 => Ok([0, 1]),
        (quantile_column, &[values]) if quantile_column.unwrap_or(0) != values => {
            let [fractions, values] = [quantile_column.unwrap_or(0), values];
            let [left, right] = [fractions, values].map(|index| excerpt(&headings[index].text));
            sheet.notices.push(format!("reading quantiles from columns {left} and {right}"));
            Ok([fractions, values])
        }
        _ => Err(FileErrors::for_line(
            sheet.line,
            format!(
                "cannot tell which of the {} columns to use; name two of them `quantile` and `value`, with a unit \
                 suffix as in `value_ms`",
                headings.len()
            ),
        )),
    }
}

#[cfg(test)]
mod tests {
    use dynamo_sim_core::kernel::Span;

    use super::*;

    fn parse_points(text: &str) -> Result<Vec<(f64, u64)>, FileErrors> {
        let parsed = read::<Span>(text, Dimension::Time)?;
        Ok(parsed.value.iter().map(|point| (point.at.0, point.value.0 / 1_000)).collect())
    }

    #[test]
    fn parses_common_quantile_formats() {
        for text in [
            "0,1ms\n0.999,2.5ms\n1,10ms\n",
            "Latency\n0,1ms\n0.999,2.5ms\n1,10ms\n",
            "0,\t1ms\n0.999,\t2.5ms\n1,\t10ms\n",
            "quantile;latency_ms\n0;1\n0,999;2,5\n1;10\n",
            "latency (us),percentile\n1000,0\n2500,99.9\n10000,100\n",
            ",quantile,latency_ms,samples\n0,0,1,9\n1,0.999,2.5,9\n2,1,10,9\n",
            ",latency_ms\ncount,1000\nmean,2\nstd,1\nmin,1\n99.9%,2.5\nmax,10\n",
            "# q value_ms\n0.0e+00 1.0e+00\n9.989999999999999991e-01 2.5e+00\n1.0e+00 1.0e+01\n",
            "p0 1ms\np999 2.5ms\np100 10ms\n",
        ] {
            assert_eq!(parse_points(text), Ok(vec![(0.0, 1_000), (0.999, 2_500), (1.0, 10_000)]), "{text}");
        }
    }

    #[test]
    fn quantiles_must_span_0_to_1() {
        assert!(parse_points("0,1ms\n0.5,2ms\n").expect_err("it ends early").render("").contains("from 0 to 1"));
        assert!(
            parse_points("0,1ms\n1.5,2ms\n")
                .expect_err("it is too much")
                .render("")
                .starts_with(":2: fraction: invalid fraction")
        );
        assert_eq!(parse_points("q,ms\n0,1\n0.5,\n1,2\n").unwrap_err().render(""), ":3: value: missing value");
    }
}
