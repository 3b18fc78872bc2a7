//! Checks that the field tables in `docs/reference/` agree with the schema.
//!
//! A comment `<!-- fields: Get Put -->` above a table names definitions of the schema. The first cell of each row is a
//! path below at least one of them, and the third cell has the default.

use serde_json::Value;

use super::reference_text;

struct Row<'a> {
    definitions: &'a str,
    path: &'a str,
    default: &'a str,
}

fn rows(text: &str) -> Vec<Row<'_>> {
    let mut rows = Vec::new();
    for table in text.split("<!-- fields: ").skip(1) {
        let (definitions, table) = table.split_once(" -->\n").expect("the comment ends");
        for line in table.lines().take_while(|line| line.starts_with('|')).skip(2) {
            let cells: Vec<&str> = line.split('|').map(str::trim).collect();
            let ["", path, kind, default, meaning, ""] = cells[..] else { panic!("a row has four cells: {line}") };
            assert!(!kind.is_empty() && !meaning.is_empty(), "a row has a type and a meaning: {line}");
            rows.push(Row { definitions, path: path.trim_matches('`'), default });
        }
    }
    rows
}

/// Finds the field `name` of a type, following references, alternatives and list items.
fn field<'a>(definitions: &'a Value, schema: &'a Value, name: &str) -> Option<&'a Value> {
    let referred = schema["$ref"].as_str().map(|target| &definitions[target.trim_start_matches("#/$defs/")]);
    let alternatives = schema["oneOf"].as_array().into_iter().flatten();
    let mut inner = referred.into_iter().chain(alternatives).chain(schema.get("items"));
    schema["properties"].get(name).or_else(|| inner.find_map(|inner| field(definitions, inner, name)))
}

/// Returns the schema fields that a row describes.
fn described_fields<'a>(definitions: &'a Value, row: &Row<'_>) -> Vec<&'a Value> {
    let below = |title: &str| {
        row.path.split('.').try_fold(&definitions[title], |schema, name| field(definitions, schema, name))
    };
    row.definitions.split(' ').filter_map(below).collect()
}

/// Collects every field declared in `schema`, with its path.
fn collect_fields<'a>(schema: &'a Value, path: &str, found: &mut Vec<(String, &'a Value)>) {
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}.{name}");
        collect_fields(field, &path, found);
        found.push((path, field));
    }
    for inner in schema["oneOf"].as_array().into_iter().flatten().chain(schema.get("items")) {
        collect_fields(inner, path, found);
    }
}

#[test]
fn every_schema_field_is_documented() {
    let (schema, text) = (dynamo_sim_scenario::schema(), reference_text());
    let definitions = &schema["$defs"];
    let documented: Vec<&Value> = rows(&text).iter().flat_map(|row| described_fields(definitions, row)).collect();
    let mut fields = Vec::new();
    for (title, definition) in definitions.as_object().expect("the schema has definitions") {
        collect_fields(definition, title, &mut fields);
    }
    assert!(fields.len() > 400, "the schema has {} fields", fields.len());
    // Compare by address, because different fields can have equal schemas.
    fields.retain(|(_, field)| !documented.iter().any(|known| std::ptr::eq(*known, *field)));
    let missing: Vec<String> = fields.into_iter().map(|(path, _)| path).collect();
    assert!(missing.is_empty(), "docs/reference/ has no row for {missing:?}");
}

#[test]
fn documented_fields_exist_with_correct_defaults() {
    let (schema, text) = (dynamo_sim_scenario::schema(), reference_text());
    let mut wrong = Vec::new();
    for row in rows(&text) {
        let fields = described_fields(&schema["$defs"], &row);
        if fields.is_empty() {
            wrong.push(format!("{} is no field of {}", row.path, row.definitions));
        }
        let shown = row.default.split('`').nth(1).and_then(|code| serde_json::from_str::<Value>(code).ok());
        for default in fields.iter().filter_map(|field| field.get("default")) {
            if shown.as_ref() != Some(default) {
                wrong.push(format!("{} of {} defaults to {default}, not {}", row.path, row.definitions, row.default));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
