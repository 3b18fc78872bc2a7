//! Navigates the JSON Schema to find what is allowed at a given path of a scenario.

use serde_json::Value as Json;

/// The subschemas that may describe the value at one path. A choice has several.
#[derive(Clone)]
pub(crate) struct SchemaCursor<'a> {
    root: &'a Json,
    pub schemas: Vec<&'a Json>,
    /// The names of the `$defs` types among the subschemas.
    pub types: Vec<&'a str>,
}

impl<'a> SchemaCursor<'a> {
    pub(crate) fn new(root: &'a Json, schemas: impl IntoIterator<Item = &'a Json>) -> SchemaCursor<'a> {
        let mut shapes = SchemaCursor { root, schemas: Vec::new(), types: Vec::new() };
        for schema in schemas {
            shapes.add(schema);
        }
        shapes
    }

    fn add(&mut self, schema: &'a Json) {
        let Json::Object(keywords) = schema else { return };
        if self.schemas.iter().any(|seen| std::ptr::eq(*seen, schema)) {
            return;
        }
        self.schemas.push(schema);
        for (keyword, inner) in keywords {
            match (keyword.as_str(), inner) {
                ("$ref", Json::String(target)) => {
                    let name = target.trim_start_matches("#/$defs/");
                    self.types.push(name);
                    self.add(&self.root["$defs"][name]);
                }
                ("oneOf" | "anyOf", Json::Array(cases)) => cases.iter().for_each(|case| self.add(case)),
                _ => {}
            }
        }
    }

    /// Returns the value of `keyword` in each subschema that has it.
    pub(crate) fn keyword_values(&self, keyword: &'static str) -> impl Iterator<Item = &'a Json> {
        self.schemas.iter().filter_map(move |shape| shape.get(keyword))
    }

    pub(crate) fn fields(&self) -> impl Iterator<Item = (&'a String, &'a Json)> {
        self.keyword_values("properties").filter_map(Json::as_object).flatten()
    }

    /// Returns the declared spelling of the field `name`, or `None` if it is unknown or arbitrary keys are allowed
    /// here.
    pub(crate) fn field_name(&self, name: &str) -> Option<&'a str> {
        let declared = self
            .fields()
            .map(|(declared, _)| declared.as_str())
            .find(|declared| declared.eq_ignore_ascii_case(name))?;
        if self.keyword_values("additionalProperties").any(Json::is_object) {
            return None;
        }
        Some(declared)
    }

    pub(crate) fn field(&self, name: &str) -> SchemaCursor<'a> {
        let declared = self.keyword_values("properties").filter_map(|fields| fields.get(name));
        SchemaCursor::new(self.root, declared.chain(self.keyword_values("additionalProperties")))
    }

    pub(crate) fn item(&self, index: usize) -> SchemaCursor<'a> {
        let tuple_items = self.keyword_values("prefixItems").filter_map(|items| items.get(index));
        SchemaCursor::new(self.root, self.keyword_values("items").chain(tuple_items))
    }

    /// Descends by one path segment: a field, a list item, or `*` for any variant.
    pub(crate) fn descend(&self, segment: &str) -> SchemaCursor<'a> {
        let inner = self.field(segment).schemas.into_iter().chain(self.item(0).schemas);
        if segment == "*" {
            return SchemaCursor::new(self.root, inner.chain(self.fields().map(|(_, field)| field)));
        }
        SchemaCursor::new(self.root, inner)
    }

    pub(crate) fn descend_path(&self, segments: &[String]) -> SchemaCursor<'a> {
        segments.iter().fold(self.clone(), |shapes, segment| shapes.descend(segment))
    }

    /// Returns whether the fields are variants of a choice, of which a value has exactly one.
    pub(crate) fn is_choice(&self) -> bool {
        self.keyword_values("properties").count() > 1
    }

    pub(crate) fn is_type(&self, declared_type: &str) -> bool {
        self.types.contains(&declared_type)
    }

    pub(crate) fn is_percentiles(&self) -> bool {
        self.is_type("PercentilesOfDuration") || self.is_type("PercentilesOfSize")
    }

    pub(crate) fn allowed_keywords(&self) -> impl Iterator<Item = &'a str> {
        let listed = self.keyword_values("enum").filter_map(Json::as_array).flatten();
        listed.chain(self.keyword_values("const")).filter_map(Json::as_str)
    }

    pub(crate) fn has_type(&self, name: &str) -> bool {
        self.keyword_values("type").any(|kind| kind == name || kind[0] == name)
    }

    /// Returns whether a string here may be a user-defined name.
    pub(crate) fn accepts_names(&self) -> bool {
        self.schemas.iter().any(|shape| accepts_any_name(shape))
    }
}

fn accepts_any_name(shape: &Json) -> bool {
    let is_listed = shape.get("enum").is_some() || shape.get("anyOf").is_some();
    let begins_with_letter = shape["pattern"].as_str().is_none_or(|pattern| pattern.starts_with("^[A-Za-z]"));
    shape["type"] == "string" && !is_listed && begins_with_letter
}
