//! Helpers that run scripts in generated pages, using headless Chromium without network access.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value as Json, json};

use crate::common::folder;

/// Returns the JSON data embedded in a page.
pub fn embedded_data(html: &str) -> Json {
    const BEGIN: &str = "<script type=\"application/json\" id=\"data\">";
    let begin = html.find(BEGIN).expect("a page has data") + BEGIN.len();
    let end = begin + html[begin..].find("</script>").expect("the data end");
    serde_json::from_str(&html[begin..end]).expect("they are JSON")
}

fn find_browser() -> PathBuf {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let names = ["chromium", "chromium-browser", "google-chrome"];
    let mut candidates = std::env::split_paths(&path).flat_map(|folder| names.map(|name| folder.join(name)));
    candidates.find(|candidate| candidate.is_file()).expect("Chromium is in PATH")
}

/// A script that is inserted before all others, and collects errors, warnings, blocked loads and alerts in `wrong`.
const ERROR_COLLECTOR: &str = r#"<script>
window.wrong = [];
addEventListener("error", (event) => wrong.push(String(event.message)));
addEventListener("unhandledrejection", (event) => wrong.push(String(event.reason)));
addEventListener("securitypolicyviolation", (event) => wrong.push(`loads ${event.blockedURI}`));
console.error = (...all) => wrong.push(all.join(" "));
console.warn = console.error;
window.alert = () => wrong.push("alert");
</script>"#;

/// Returns a copy of a page that runs `script` at its end, and then `report`, which finds the JSON outcome in `said`.
fn inject_script(html: &str, script: &str, report: &str) -> String {
    let script = format!(
        "<script>(async () => {{ let outcome; try {{ outcome = await (async () => {{ {script} }})(); }} catch (error) {{ wrong.push(String(error.stack)); }}\n\
         const said = JSON.stringify({{ wrong, outcome }}); {report} }})();</script></body>"
    );
    let html = html.replacen("<meta name=\"viewport\"", &format!("{ERROR_COLLECTOR}<meta name=\"viewport\""), 1);
    let (before, after) = html.rsplit_once("</body>").expect("a page has a body");
    format!("{before}{script}{after}")
}

/// A script that replaces the body of the document with the outcome.
const SHOW_OUTCOME: &str = "document.body.replaceChildren(Object.assign(document.createElement('pre'), { id: 'outcome', textContent: said }));";

/// Runs `script` at the end of a copy of the page, and returns its result.
pub fn eval_in_page(html: &str, script: &str, options: &[&str]) -> Json {
    let folder = folder(&[]);
    unwrap_outcome(&render_in_browser(folder.path(), &inject_script(html, script, SHOW_OUTCOME), options))
}

/// Runs the script in several pages with one browser, since a browser takes longer to start than to show a page.
pub fn eval_in_pages(pages: &[String], script: &str) -> Vec<Json> {
    let folder = folder(&[]);
    let mut frames = String::new();
    for (number, html) in pages.iter().enumerate() {
        let report = format!("parent.postMessage([{number}, said], '*');");
        fs::write(folder.path().join(format!("{number}.html")), inject_script(html, script, &report))
            .expect("it can be written");
        frames.push_str(&format!("<iframe src=\"{number}.html\" width=\"1200\" height=\"900\"></iframe>"));
    }
    let collect = "const all = []; addEventListener('message', ({ data: [number, text] }) => { all[number] = text; \
        if (Object.keys(all).length < COUNT) return; const said = JSON.stringify(all); SHOW });";
    let collect = collect.replace("COUNT", &pages.len().to_string()).replace("SHOW", SHOW_OUTCOME);
    let results = render_in_browser(
        folder.path(),
        &format!("<!doctype html><body><script>{collect}</script>{frames}</body>"),
        &[],
    );
    let results: Vec<String> = serde_json::from_value(results).expect("a list of texts");
    results.iter().map(|result| unwrap_outcome(&serde_json::from_str(result).expect("it is JSON"))).collect()
}

/// Asserts that the page reported no errors, and returns the script's result.
fn unwrap_outcome(result: &Json) -> Json {
    assert_eq!(result["wrong"], json!([]), "nothing goes wrong");
    result["outcome"].clone()
}

/// Loads a document in the browser, and parses the outcome from its final DOM.
fn render_in_browser(folder: &Path, html: &str, options: &[&str]) -> Json {
    let copy = folder.join("copy.html");
    fs::write(&copy, html).expect("it can be written");
    let profile = format!("--user-data-dir={}", folder.join("profile").display());
    let dump = Command::new(find_browser())
        .args(["--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--proxy-server=127.0.0.1:9"])
        .args(["--window-size=1200,900", "--virtual-time-budget=3000", profile.as_str()])
        .args(options)
        .arg("--dump-dom")
        .arg(format!("file://{}", copy.display()))
        .output()
        .expect("the browser starts");
    let dom = String::from_utf8_lossy(&dump.stdout);
    let begin =
        dom.find("<pre id=\"outcome\">").unwrap_or_else(|| panic!("{dom}\n{}", String::from_utf8_lossy(&dump.stderr)));
    let outcome = &dom[begin + "<pre id=\"outcome\">".len()..];
    let outcome = outcome.split("</pre>").next().expect("it ends");
    let outcome = outcome.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&");
    serde_json::from_str(&outcome).expect("it is JSON")
}
