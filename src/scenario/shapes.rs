//! What the JSON Schema allows at one place of a scenario.

use serde_json::Value as Json;

/// The schemas that may describe a value: several where there is a choice.
#[derive(Clone)]
pub(super) struct Shapes<'a> {
    root: &'a Json,
    pub all: Vec<&'a Json>,
    /// The names of the declared types among them.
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
        if self.all.iter().any(|known| std::ptr::eq(*known, schema)) {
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

    pub fn with(&self, keyword: &'static str) -> impl Iterator<Item = &'a Json> {
        self.all.iter().filter_map(move |shape| shape.get(keyword))
    }

    pub fn fields(&self) -> impl Iterator<Item = (&'a String, &'a Json)> {
        self.with("properties").filter_map(Json::as_object).flatten()
    }

    /// The field that a name means, unless names are free here.
    pub fn field_name(&self, name: &str) -> Option<&'a str> {
        let known = self.fields().map(|(known, _)| known.as_str()).find(|known| known.eq_ignore_ascii_case(name))?;
        if self.with("additionalProperties").any(Json::is_object) {
            return None;
        }
        Some(known)
    }

    pub fn field(&self, name: &str) -> Shapes<'a> {
        let declared = self.with("properties").filter_map(|fields| fields.get(name));
        Shapes::new(self.root, declared.chain(self.with("additionalProperties")))
    }

    pub fn item(&self, number: usize) -> Shapes<'a> {
        let of_tuples = self.with("prefixItems").filter_map(|items| items.get(number));
        Shapes::new(self.root, self.with("items").chain(of_tuples))
    }

    /// What one step of a path leads to: a field, a member of a list, or with `*` any form.
    pub fn step(&self, step: &str) -> Shapes<'a> {
        let inner = self.field(step).all.into_iter().chain(self.item(0).all);
        if step == "*" {
            return Shapes::new(self.root, inner.chain(self.fields().map(|(_, field)| field)));
        }
        Shapes::new(self.root, inner)
    }

    pub fn at(&self, steps: &[String]) -> Shapes<'a> {
        steps.iter().fold(self.clone(), |shapes, step| shapes.step(step))
    }

    /// Whether its fields are forms, of which a value has one.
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

    /// Whether a text may be a name that the user has chosen.
    pub fn takes_names(&self) -> bool {
        self.all.iter().any(|shape| accepts_any_name(shape))
    }
}

fn accepts_any_name(shape: &Json) -> bool {
    let is_listed = shape.get("enum").is_some() || shape.get("anyOf").is_some();
    let begins_with_letter = shape["pattern"].as_str().is_none_or(|pattern| pattern.starts_with("^[A-Za-z]"));
    shape["type"] == "string" && !is_listed && begins_with_letter
}
