//! Pretty-prints scenarios as JSON: values that fit stay on one line, and each script step starts a new line.

use std::fmt;

use serde_json::Value as Json;

use crate::decode::Decode;
use crate::spec::Spec;

/// The maximum line width.
const MAX_WIDTH: usize = 120;

/// Formats the scenario as a file without default values. Parsing that text gives the same scenario.
impl fmt::Display for Spec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format_pretty(&self.encode()))
    }
}

/// Formats an object, with a trailing newline.
pub fn format_pretty(tree: &Json) -> String {
    let mut text = String::from("{\n");
    let fields = tree.as_object().expect("a scenario is an object");
    for (index, (name, value)) in fields.iter().enumerate() {
        let name = format!("  {}: ", Json::from(name.as_str()));
        text.push_str(&name);
        write_value(&mut text, value, 2, name.chars().count() + 1);
        text.push_str(if index + 1 < fields.len() { ",\n" } else { "\n" });
    }
    text + "}\n"
}

/// Formats a value on a single line.
pub(crate) fn format_inline(value: &Json) -> String {
    match value {
        Json::Array(list) => format!("[{}]", list.iter().map(format_inline).collect::<Vec<_>>().join(", ")),
        Json::Object(fields) if fields.is_empty() => "{}".into(),
        Json::Object(fields) => {
            let fields =
                fields.iter().map(|(name, value)| format!("{}: {}", Json::from(name.as_str()), format_inline(value)));
            format!("{{ {} }}", fields.collect::<Vec<_>>().join(", "))
        }
        other => other.to_string(),
    }
}

/// Writes a value that starts at `column`. Continuation lines are indented by at least `indent`.
fn write_value(text: &mut String, value: &Json, indent: usize, column: usize) {
    let one_line = format_inline(value);
    let are_objects = |list: &[Json]| !list.is_empty() && list.iter().all(Json::is_object);
    let fits = column + one_line.chars().count() < MAX_WIDTH;
    let item_indent = " ".repeat(indent + 2);
    match value {
        Json::Array(list) if are_objects(list) && (list.len() > 1 || !fits) => {
            text.push_str("[\n");
            for (index, item) in list.iter().enumerate() {
                text.push_str(&item_indent);
                write_value(text, item, indent + 2, indent + 2);
                text.push_str(if index + 1 < list.len() { ",\n" } else { "\n" });
            }
            text.push_str(&format!("{}]", " ".repeat(indent)));
        }
        _ if fits => text.push_str(&one_line),
        Json::Array(list) => {
            let items: Vec<(String, &Json)> = list.iter().map(|item| (String::new(), item)).collect();
            write_wrapped(text, "[", &items, "]", indent, column);
        }
        Json::Object(fields) => {
            let items: Vec<(String, &Json)> =
                fields.iter().map(|(name, value)| (format!("{}: ", Json::from(name.as_str())), value)).collect();
            write_wrapped(text, "{ ", &items, " }", indent, column);
        }
        _ => text.push_str(&one_line),
    }
}

/// Writes `items` between `open` and `close`, with as many per line as fit.
fn write_wrapped(text: &mut String, open: &str, items: &[(String, &Json)], close: &str, indent: usize, column: usize) {
    text.push_str(open);
    let mut cursor = column + open.len();
    for (index, (name, value)) in items.iter().enumerate() {
        let width = name.chars().count() + format_inline(value).chars().count() + 2;
        if index > 0 {
            text.push(',');
            if cursor + 1 + width > MAX_WIDTH {
                text.push_str(&format!("\n{}", " ".repeat(indent + 2)));
                cursor = indent + 2;
            } else {
                text.push(' ');
                cursor += 1;
            }
        }
        text.push_str(name);
        write_value(text, value, indent + 2, cursor + name.chars().count());
        cursor += width;
    }
    text.push_str(close);
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn long_steps_wrap_and_short_steps_stay_inline() {
        let long = "x".repeat(70);
        let tree = json!({
            "version": 1,
            "cluster": { "nodes": ["A", "B"], "hints": "off" },
            "script": [
                { "at": "1s", "crash": { "nodes": "A" } },
                { "at": "2s", "client": "ann", "put": { "key": "K", "value": long }, "draws": "session 1#2" },
            ],
        });
        let lines = format_pretty(&tree);
        let expected = format!(
            r#"{{
  "version": 1,
  "cluster": {{ "nodes": ["A", "B"], "hints": "off" }},
  "script": [
    {{ "at": "1s", "crash": {{ "nodes": "A" }} }},
    {{ "at": "2s", "client": "ann",
      "put": {{ "key": "K", "value": "{long}" }},
      "draws": "session 1#2" }}
  ]
}}
"#
        );
        assert_eq!(lines, expected);
        assert_eq!(serde_json::from_str::<Json>(&lines).expect("it is JSON"), tree);
        assert!(lines.lines().all(|line| line.chars().count() <= MAX_WIDTH), "{lines}");
    }
}
