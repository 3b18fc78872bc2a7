//! The HTML report of a run or a sweep, built from its result files.
//!
//! Figures are drawn by `plot` and are visible without JavaScript. The script only adds mouse and keyboard interaction.

mod data;
mod numbers;

use dynamo_sim_plot::figure::Figure;
use dynamo_sim_plot::{Drawing, escaped, key_elements, marks};
use dynamo_sim_results::reader::Results;
use dynamo_sim_results::{StoredError, program};

use super::html::{Page, fill_template};

const BODY: &str = include_str!("body.html");
const STYLE: &str = include_str!("page.css");
/// The page's scripts, in dependency order.
const SCRIPTS: [&str; 5] = [
    include_str!("numbers.js"),
    include_str!("chart.js"),
    include_str!("chooser.js"),
    include_str!("cases.js"),
    include_str!("page.js"),
];

/// The width of a drawing on a phone, in pixels.
const PHONE_WIDTH: f64 = 420.0;

/// Renders the HTML report of a run or a sweep, with an optional link to the playback page. If there are `leading`
/// figures, the others are collapsed.
pub fn render_report(
    results: &Results,
    leading: &[Drawing],
    figures: &[Drawing],
    left_out: &[String],
    playback: Option<&str>,
) -> Result<String, StoredError> {
    let mut data = data::page_data(results)?;
    let entries = numbers::add_cells(&mut data, results);
    data["build"] = results.build().to_string().into();
    data["made_by"] = program().into();
    data["omissions"] = results
        .omissions()
        .into_iter()
        .chain(left_out.iter().map(|reason| format!("{reason}.")))
        .reduce(|text, next| format!("{text} {next}"))
        .into();
    data["playback"] = playback.into();
    let title = format!("{} – {}", data["name"].as_str().unwrap_or("results"), data["title"].as_str().unwrap_or(""));
    let [mut figures_html, others] =
        [leading, figures].map(|drawings| drawings.iter().map(figure_html).collect::<String>());
    figures_html += &if leading.is_empty() || figures.is_empty() {
        others
    } else {
        format!("<details id=\"more-figures\"><summary>More figures</summary>\n{others}</details>\n")
    };
    data["figures_lead"] = (!leading.is_empty()).into();
    let body = fill_template(BODY, &[("marks", marks()), ("figures", figures_html)]);
    Ok(Page { title: &title, style: STYLE, body, data: entries.encode_with(data), scripts: &SCRIPTS }.render())
}

/// Renders a figure as HTML, with its title and notes.
fn figure_html(figure: &Drawing) -> String {
    let caption = figure.caption();
    let class = if matches!(figure, Drawing::Chart(_)) { "chart" } else { "chart scorecard" };
    let [name, title, about] = [caption.name, caption.title, caption.subtitle].map(escaped);
    // The scorecard must be fully visible on a phone, where the wide version would scroll.
    let narrow = if caption.name == "scorecard" {
        Some(format!("<div class=\"narrow\">{}</div>\n", figure.svg_element_with_width(PHONE_WIDTH)))
    } else {
        None
    };
    let narrow = narrow.unwrap_or_default();
    let key = if let Drawing::Chart(chart) = figure { key_html(chart) } else { String::new() };
    let notes: String = caption.notes.iter().map(|note| format!("<li>{}</li>", escaped(note))).collect();
    format!(
        "<figure class=\"{class}\" id=\"figure-{name}\" data-figure=\"{name}\">\n<h3>{title}</h3>\n<p class=\"about\">{about}</p>\n\
         <div class=\"plot\">{}</div>\n{narrow}{key}<ul class=\"notes\">{notes}</ul>\n</figure>\n",
        figure.svg_element()
    )
}

/// Renders the key to a chart's intervals. Other drawings contain theirs.
fn key_html(chart: &Figure) -> String {
    let entry = |(symbol, text): (String, String)| format!("<span>{symbol}{}</span>", escaped(&text));
    let entries: String = key_elements(chart).into_iter().map(entry).collect();
    if entries.is_empty() { entries } else { format!("<p class=\"interval-key\">{entries}</p>\n") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_is_self_contained() {
        crate::html::assert_self_contained(&SCRIPTS, STYLE, BODY);
    }
}
