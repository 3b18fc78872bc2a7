//! Formats a table as LaTeX. A table too long or too wide for a page is split into several, which needs no extra
//! package.

use std::ops::Range;

use dynamo_sim_data::text::escape_control_chars;
use dynamo_sim_plot::grids::Cell;
use dynamo_sim_plot::table::{Table, TableRow};

use super::caption_paragraphs;

/// With more value columns than this, intervals go below the values so that the table fits on a page.
const MAX_INLINE_INTERVAL_COLUMNS: usize = 3;
/// Headings are wrapped after about this many characters.
const HEADING_WRAP_WIDTH: usize = 14;
/// Page dimensions of the `article` class: the text width, the table lines that fit below the table's heading, and
/// the characters per caption line.
const TEXT_WIDTH_PT: f64 = 345.0;
const PAGE_LINES: usize = 38;
const CAPTION_LINE_CHARS: usize = 70;
const COLUMN_GAP_PT: f64 = 12.0;
/// A table up to this many times the text width is still legible when scaled down to fit.
const MAX_SHRINK_FACTOR: f64 = 1.5;
const MAX_PENDING_FLOATS: usize = 16;

/// Formats `table` as booktabs `tabular` environments that each fit on a page.
///
/// With a caption, each is wrapped in a `table` float and scaled down to the text width. `width` is the text width in
/// pixels, if known.
pub fn latex(table: &Table, has_caption: bool, width: Option<f64>) -> String {
    let caption = escape(&Vec::from_iter(caption_paragraphs(table)).join(" ")).replace(" \\%", "\\,\\%");
    let max_width =
        width.map_or(TEXT_WIDTH_PT, |pixels| pixels * 0.75) * if has_caption { MAX_SHRINK_FACTOR } else { 1.0 };
    let lines =
        PAGE_LINES.saturating_sub(if has_caption { caption.len() / CAPTION_LINE_CHARS } else { 0 }).max(PAGE_LINES / 4);
    let is_stacked =
        table.columns.len() > MAX_INLINE_INTERVAL_COLUMNS || width_pt(table, 0..table.columns.len(), false) > max_width;
    let has_details = table.rows.iter().flat_map(|row| &row.cells).any(|cell| !cell.detail.is_empty());
    let max_rows = if is_stacked && has_details { lines * 4 / 7 } else { lines };
    let rows_per_part = table.rows.len().div_ceil(table.rows.len().div_ceil(max_rows).max(1)).max(1);
    let blocks = split_columns(table, max_width, is_stacked);
    let parts = blocks.iter().flat_map(|columns| {
        table.rows.chunks(rows_per_part).map(move |rows| tabular(table, rows, columns.clone(), is_stacked))
    });
    if !has_caption {
        // A space after the table would shift it off centre.
        return format!(
            "% Needs \\usepackage{{booktabs}}\n{}%\n",
            Vec::from_iter(parts).join("\\par\\medskip\\noindent\n")
        );
    }
    let label = table.name.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    let float = |(index, part): (usize, String)| {
        // LaTeX can defer only a limited number of floats.
        let flush = if index > 0 && index % MAX_PENDING_FLOATS == 0 { "\\clearpage\n" } else { "" };
        let caption = match index {
            0 => format!("\\caption{{{caption}}}\\label{{tab:{label}}}"),
            _ => format!("\\addtocounter{{table}}{{-1}}\\caption{{{} (continued).}}", escape(&table.title)),
        };
        let fitted = format!("\\resizebox{{\\ifdim\\width>\\linewidth\\linewidth\\else\\width\\fi}}{{!}}{{%\n{part}}}");
        format!("{flush}\\begin{{table}}\n\\centering\n{caption}\\smallskip\n{fitted}\n\\end{{table}}\n")
    };
    format!("% Needs \\usepackage{{booktabs,graphicx}}\n{}", String::from_iter(parts.enumerate().map(float)))
}

/// Splits the columns into as few blocks as possible, each of which fits in `max_width` with the row labels.
fn split_columns(table: &Table, max_width: f64, is_stacked: bool) -> Vec<Range<usize>> {
    let mut blocks: Vec<Range<usize>> = Vec::new();
    for column in 0..table.columns.len() {
        match blocks.last_mut().filter(|block| width_pt(table, block.start..column + 1, is_stacked) <= max_width) {
            Some(block) => block.end += 1,
            None => blocks.push(column..column + 1),
        }
    }
    blocks
}

/// Estimates the width of the row labels and `columns` in a 10 pt document.
fn width_pt(table: &Table, columns: Range<usize>, is_stacked: bool) -> f64 {
    let mut width = 0.0;
    for (index, key) in table.label_headings.iter().enumerate() {
        width += column_width_pt(
            key,
            table.rows.iter().map(|row| dynamo_sim_plot::width(&row.labels[index], NORMAL_FONT_PT)),
        );
    }
    for index in columns {
        let cells = table.rows.iter().map(|row| cell_width_pt(&row.cells[index], is_stacked));
        width += column_width_pt(&table.columns[index].heading, cells);
    }
    width
}

// `dynamo_sim_plot::width` measures text in a font that is wider than LaTeX's. These smaller sizes approximate LaTeX's 10 pt text
// and the 7 pt text of the intervals.
const NORMAL_FONT_PT: f64 = 8.8;
const SMALL_FONT_PT: f64 = 6.6;

fn column_width_pt(heading: &str, cells: impl Iterator<Item = f64>) -> f64 {
    let lines = heading_lines(heading);
    let widths = lines.iter().map(|line| dynamo_sim_plot::width(line, NORMAL_FONT_PT)).chain(cells);
    COLUMN_GAP_PT + widths.fold(0.0, f64::max)
}

fn cell_width_pt(cell: &Cell, is_stacked: bool) -> f64 {
    let value = dynamo_sim_plot::width(&cell.text, NORMAL_FONT_PT);
    if is_stacked {
        value.max(dynamo_sim_plot::width(&cell.detail, SMALL_FONT_PT))
    } else {
        value + dynamo_sim_plot::width(&format!("  ({})", cell.detail), SMALL_FONT_PT)
    }
}

/// Formats one `tabular` environment. `is_stacked` puts the intervals below the values.
fn tabular(table: &Table, rows: &[TableRow], columns: Range<usize>, is_stacked: bool) -> String {
    let line = |cells: Vec<String>| format!("{} \\\\\n", cells.join(" & ").trim());
    let format_detail = |cell: &Cell, [open, close]: [&str; 2]| match &cell.detail[..] {
        "" => String::new(),
        detail => format!("{{\\scriptsize {open}{}{close}}}", escape(detail)),
    };
    let mut text = format!(
        "\\begin{{tabular}}{{{}{}}}\n\\toprule\n",
        "l".repeat(table.label_headings.len()),
        "r".repeat(columns.len())
    );
    let keys = table.label_headings.iter().map(|key| format_heading(key, 'l'));
    let headings = table.columns[columns.clone()].iter().map(|column| format_heading(&column.heading, 'r'));
    text += &(line(keys.chain(headings).collect()) + "\\midrule\n");
    for TableRow { labels, cells, .. } in rows {
        let cells = &cells[columns.clone()];
        let labels = labels.iter().map(|label| escape(label));
        let values = cells.iter().map(|cell| escape(&cell.text));
        if !is_stacked {
            let combined = values
                .zip(cells)
                .map(|(value, cell)| format!("{value} {}", format_detail(cell, ["(", ")"])).trim().into());
            text += &line(labels.chain(combined).collect());
        } else if cells.iter().all(|cell| cell.detail.is_empty()) {
            text += &line(labels.chain(values).collect());
        } else {
            text += &line(labels.clone().chain(values).collect()).replace("\\\\\n", "\\\\[-0.7ex]\n");
            text += &line(
                labels.map(|_| String::new()).chain(cells.iter().map(|cell| format_detail(cell, ["", ""]))).collect(),
            );
        }
    }
    text + "\\bottomrule\n\\end{tabular}"
}

/// Wraps a heading at spaces, or at dots if it is a field path.
fn heading_lines(text: &str) -> Vec<String> {
    let is_path = !text.contains(' ');
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_inclusive(if is_path { '.' } else { ' ' }) {
        match lines.last_mut().filter(|line| line.chars().count() + word.trim().chars().count() <= HEADING_WRAP_WIDTH) {
            Some(line) => *line += word,
            None => lines.push(word.into()),
        }
    }
    lines.iter().map(|line| line.trim().into()).collect()
}

fn format_heading(text: &str, alignment: char) -> String {
    match heading_lines(text).iter().map(|line| escape(line)).collect::<Vec<_>>() {
        lines if lines.len() < 2 => lines.concat(),
        lines => format!("\\begin{{tabular}}[b]{{@{{}}{alignment}@{{}}}}{}\\end{{tabular}}", lines.join("\\\\")),
    }
}

/// Characters that pdfLaTeX supports only in math mode, with the names of their commands.
const SYMBOLS: [(&str, &str); 2] = [
    (
        "αβγδεζηθικλμνξπρστυφχψω",
        "alpha beta gamma delta varepsilon zeta eta theta iota kappa lambda mu nu xi pi rho sigma tau upsilon varphi chi psi omega",
    ),
    (
        "ΓΔΘΛΞΠΣΦΨΩ≥≤×∞≈→±µ",
        "Gamma Delta Theta Lambda Xi Pi Sigma Phi Psi Omega geq leq times infty approx rightarrow pm mu",
    ),
];

/// Escapes text so that it works with any LaTeX engine and font encoding.
fn escape(text: &str) -> String {
    // Two hyphens would become one dash.
    String::from_iter(escape_control_chars(text).chars().map(escape_char))
        .replace("--", "-{}-")
        .replace("--", "-{}-")
        .replace('–', "--")
}

fn escape_char(character: char) -> String {
    match character {
        '%' | '&' | '_' | '#' | '$' | '{' | '}' => format!("\\{character}"),
        '\\' => "\\textbackslash{}".into(),
        '~' => "\\textasciitilde{}".into(),
        '^' => "\\textasciicircum{}".into(),
        '<' => "\\textless{}".into(),
        '>' => "\\textgreater{}".into(),
        '|' => "\\textbar{}".into(),
        '"' => "\\texttt{\\char34}".into(),
        '`' => "\\textasciigrave{}".into(),
        // At the start of a row, these would be arguments of the line break before it.
        '[' | ']' | '*' => format!("{{{character}}}"),
        _ => math_symbol(character).unwrap_or(character.into()),
    }
}

fn math_symbol(character: char) -> Option<String> {
    let mut symbols = SYMBOLS.iter().flat_map(|(characters, names)| characters.chars().zip(names.split(' ')));
    let (_, name) = symbols.find(|(candidate, _)| *candidate == character)?;
    Some(format!("$\\{name}$"))
}
