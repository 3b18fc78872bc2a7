//! Navigates the JSON Schema to find what is allowed at a given path of a scenario.

use serde_json::Value as Json;

/// The subschemas that may describe the value at one path. A choice has several.
#[derive(Clone)]
pub(super) struct Shapes<'a> {
    root: &'a Json,
    pub all: Vec<&'a Json>,
    /// The names of the `$defs` types among the subschemas.
    pub types: Vec<&'a str>,
}

impl<'a> Shapes<'a> {
    pub fn new(root: &'a Json, schemas: impl IntoIterator<Item = &'a Json>) -> Shapes<'a> {
        let mut shapes = Shapes { root, all: Vec::new(), types: Vec::new() };
        for schema in schemas {
            shapes.add(schema);
        }
        shapes
    }

    fn add(&mut self, schema: &'a Json) {
        let Json::Object(keywords) = schema else { return };
        if self.all.iter().any(|seen| std::ptr::eq(*seen, schema)) {
            return;
        }
        self.all.push(schema);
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
    pub fn with(&self, keyword: &'static str) -> impl Iterator<Item = &'a Json> {
        self.all.iter().filter_map(move |shape| shape.get(keyword))
    }

    pub fn fields(&self) -> impl Iterator<Item = (&'a String, &'a Json)> {
        self.with("properties").filter_map(Json::as_object).flatten()
    }

    /// Returns the declared spelling of the field `name`, or `None` if it is unknown or arbitrary keys are allowed
    /// here.
    pub fn field_name(&self, name: &str) -> Option<&'a str> {
        let declared = self
            .fields()
            .map(|(declared, _)| declared.as_str())
            .find(|declared| declared.eq_ignore_ascii_case(name))?;
        if self.with("additionalProperties").any(Json::is_object) {
            return None;
        }
        Some(declared)
    }

    pub fn field(&self, name: &str) -> Shapes<'a> {
        let declared = self.with("properties").filter_map(|fields| fields.get(name));
        Shapes::new(self.root, declared.chain(self.with("additionalProperties")))
    }

    pub fn item(&self, index: usize) -> Shapes<'a> {
        let tuple_items = self.with("prefixItems").filter_map(|items| items.get(index));
        Shapes::new(self.root, self.with("items").chain(tuple_items))
    }

    /// Descends by one path segment: a field, a list item, or `*` for any variant.
    pub fn step(&self, segment: &str) -> Shapes<'a> {
        let inner = self.field(segment).all.into_iter().chain(self.item(0).all);
        if segment == "*" {
            return Shapes::new(self.root, inner.chain(self.fields().map(|(_, field)| field)));
        }
        Shapes::new(self.root, inner)
    }

    pub fn at(&self, segments: &[String]) -> Shapes<'a> {
        segments.iter().fold(self.clone(), |shapes, segment| shapes.step(segment))
    }

    /// Returns whether the fields are variants of a choice, of which a value has exactly one.
    pub fn is_choice(&self) -> bool {
        self.with("properties").count() > 1
    }

    pub fn is(&self, declared_type: &str) -> bool {
        self.types.contains(&declared_type)
    }

    pub fn is_percentiles(&self) -> bool {
        self.is("PercentilesOfDuration") || self.is("PercentilesOfSize")
    }

    pub fn allowed_words(&self) -> impl Iterator<Item = &'a str> {
        let listed = self.with("enum").filter_map(Json::as_array).flatten();
        listed.chain(self.with("const")).filter_map(Json::as_str)
    }

    pub fn has_type(&self, name: &str) -> bool {
        self.with("type").any(|kind| kind == name || kind[0] == name)
    }

    /// Returns whether a string here may be a user-defined name.
    pub fn takes_names(&self) -> bool {
        self.all.iter().any(|shape| accepts_any_name(shape))
    }
}

fn accepts_any_name(shape: &Json) -> bool {
    let is_listed = shape.get("enum").is_some() || shape.get("anyOf").is_some();
    let begins_with_letter = shape["pattern"].as_str().is_none_or(|pattern| pattern.starts_with("^[A-Za-z]"));
    shape["type"] == "string" && !is_listed && begins_with_letter
}
