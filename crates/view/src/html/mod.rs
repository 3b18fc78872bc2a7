//! A self-contained HTML document, which embeds its data, script and style.
//!
//! Data is embedded as JSON, which the document's script renders as text, so nothing in a scenario can become markup.
//! The content security policy forbids loading any resource.

use dynamo_sim_plot::escaped;

const DOCUMENT: &str = include_str!("document.html");
/// The style sheet that all pages share.
const STYLE: &str = include_str!("base.css");
/// The DOM helpers that the scripts of all pages use.
const SCRIPT: &str = include_str!("dom.js");

/// The parts that differ from page to page.
pub(super) struct Page<'a> {
    pub title: &'a str,
    pub style: &'a str,
    /// The markup of the body, in which all text from users must already be escaped.
    pub body: String,
    /// The JSON text that the scripts see as `DATA`.
    pub data: String,
    /// The page's scripts, in dependency order.
    pub scripts: &'a [&'a str],
}

impl Page<'_> {
    /// Renders the complete document.
    pub(crate) fn render(self) -> String {
        let parts = [
            ("title", escaped(self.title)),
            ("style", [STYLE, self.style].concat()),
            ("body", self.body),
            ("data", escape_for_script(&self.data)),
            ("script", [SCRIPT, &self.scripts.concat()].concat()),
        ];
        fill_template(DOCUMENT, &parts)
    }
}

/// Replaces each `{{name}}` in the template. Inserted text is not scanned again, since a scenario may contain
/// `{{data}}`.
pub(super) fn fill_template(template: &str, parts: &[(&str, String)]) -> String {
    let mut pieces = template.split("{{");
    let mut text = pieces.next().unwrap_or_default().to_string();
    for piece in pieces {
        let (name, rest) = piece.split_once("}}").expect("what the template opens it closes");
        let (_, part) = parts.iter().find(|(part, _)| *part == name).expect("the template has known names only");
        text.push_str(part);
        text.push_str(rest);
    }
    text
}

/// Escapes `<` in JSON, so that the JSON can neither close its script element nor begin a comment.
fn escape_for_script(json: &str) -> String {
    json.replace('<', "\\u003c")
}

/// Panics if a page's script, style or body closes its enclosing element, turns text into markup, or loads a resource.
#[cfg(test)]
pub(super) fn assert_self_contained(scripts: &[&str], style: &str, body: &str) {
    for part in [SCRIPT].iter().chain(scripts) {
        assert!(!part.contains("</") && !part.contains("<!--") && !part.contains("innerHTML"));
    }
    for part in [SCRIPT, STYLE, DOCUMENT, style, body].iter().chain(scripts) {
        let addresses = part.replace("http://www.w3.org/2000/svg", "");
        assert!(!addresses.contains("http") || addresses.contains("http-equiv"), "only its own parts");
        assert!(!part.contains("@import") && !part.contains("url(//") && !part.contains("src="));
    }
    let size = style.len() + body.len() + scripts.iter().map(|part| part.len()).sum::<usize>();
    assert!(size < 200_000, "{size} bytes");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_in_inserted_text_are_not_expanded() {
        let parts = [("a", "{{b}}".to_string()), ("b", "x".to_string())];
        assert_eq!(fill_template("1 {{a}} 2 {{b}} 3", &parts), "1 {{b}} 2 x 3");
    }

    #[test]
    fn embedded_text_cannot_close_its_element() {
        let text = escape_for_script(&serde_json::json!({ "about": "</script><!-- <script>" }).to_string());
        assert!(!text.contains('<'), "{text}");
        let parsed: serde_json::Value = serde_json::from_str(&text).expect("it is still JSON");
        assert_eq!(parsed["about"], "</script><!-- <script>");
        assert_eq!(escaped("<b title=\"x\">&"), "&lt;b title=&quot;x&quot;&gt;&amp;");
    }
}
